// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The plan of `redis-ha setup`: what the operator has requested, and what the cluster already has.
 * These functions are pure. They decide what is missing, and fill in the templates accordingly.
 */
#ifndef RHA_CLI_VERBS_SETUP_PLAN_H
#define RHA_CLI_VERBS_SETUP_PLAN_H

#include "agents/cli/facts/fence_race.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/redis_resource/settings/upstream.h"
#include "lib/ha/resource/product.h"
#include <stdio.h>

/* The templates contain this where the operator must specify a fence device. */
#define PLAN_DEVICE "DEVICE"
/* The port on which HAProxy tells a load balancer whether it is ready. */
#define PLAN_READY_PORT 6382
/* This leaves room for the ports of 50 Redis resources. */
#define PLAN_PORTS_MAX 256
/* The most primitives that serve one Redis, including its virtual IPs. */
#define PLAN_PRIMITIVES_MAX 16
/* The value of node_down_after that --fast-failover sets, in milliseconds. */
#define PLAN_NODE_DOWN_AFTER "1000"
/* The down_after that goes with it. Sentinel gets it too, because half would raise false alarms. */
#define PLAN_DOWN_AFTER "1000"
/* The certificates are installed here. The templates name this directory too. */
#define PLAN_TLS_DIR "/etc/redis-tls"
/* The package installs the documentation here. */
#define PLAN_DOCUMENTATION RHA_DOC_DIR "/docs"

struct plan_address {
    const char *ip;            /* NULL if this virtual IP was not requested. */
    const char *prefix_length; /* NULL if IPaddr2 is to determine it. */
};

/* The IDs that a resource has, or will have, in the CIB. */
struct plan_ids {
    const char *primitive, *clone;
};

/* A new Redis resource gets this profile unless another is named. */
#define PLAN_DEFAULT_PROFILE "durable"
/* This one can be built in every cluster. */
#define PLAN_SIMPLEST_PROFILE "standard"

/* A profile is shorthand for options. Every profile also includes Sentinel. */
struct plan_profile {
    const char *name;
    bool fast_failover, vrrp, synchronous;
    bool aof; /* redis.conf has `appendonly yes`. */
};

enum plan_tls {
    PLAN_TLS_UNKNOWN, /* There is no such Redis, or its redis.conf cannot be read on this node. */
    PLAN_TLS_OFF,
    PLAN_TLS_ON,          /* It uses the files in PLAN_TLS_DIR. */
    PLAN_TLS_OTHER_FILES, /* The user of Redis may control these, so root must not load them. */
};

struct plan_port {
    int number;
    const char *owner; /* The ID of a resource. */
};

/* The existing HAProxy and its virtual IP, which a second Redis can share with the first. */
struct plan_front {
    bool has_vip;
    const char *shared_ip; /* The virtual IP, if HAProxy serves the first Redis's own port on it. */
    bool is_slow;          /* HAProxy waits for fencing, or its virtual IP does not use VRRP. */
    const char *reload_token;               /* A value that the parameter does not have yet. */
    struct plan_port ports[PLAN_PORTS_MAX]; /* These are taken or reserved. */
    size_t port_count;
};

/* The plan does not own its strings. */
struct plan {
    struct nodes nodes;       /* Their addresses are numeric. */
    bool is_voter[NODES_MAX]; /* The node provides a quorum vote, but does not run Redis. */
    bool is_proxy[NODES_MAX]; /* The node runs HAProxy and the virtual IP, and no other does. */

    struct plan_profile profile; /* All zero if none was requested for an existing Redis. */
    bool has_default_profile;    /* The operator has named none. */
    struct plan_address vip;     /* The virtual IP for clients. */
    struct plan_address readers; /* The read-only virtual IP. */
    bool wants_haproxy, wants_sentinel;
    bool requests_haproxy;    /* The operator has given --haproxy or a profile. */
    bool declines_haproxy;    /* The operator has given --no-haproxy. */
    bool wants_fast_failover; /* Our resources get requires=quorum. */
    bool wants_vrrp;          /* The virtual IP is a clone of ocf:redis-ha:vrrp. */
    bool wants_load_balancer; /* HAProxy answers /ready, and there is no virtual IP. */
    bool wants_synchronous;   /* Redis gets synchronous=true. */
    bool wants_tls;           /* The operator has given --tls. */
    bool uses_crmsh;          /* The output is for crmsh instead of pcs. */
    bool tracks_installation; /* The scripts name the nodes on which install.sh has not run. */
    enum product_id product;  /* It gives its name to the user and the directories. */
    const char *second; /* The name of an additional Redis resource, or NULL for the first one. */
    int second_port;
    int gate_port; /* The port that an existing Redis's gate has or would have. It may exceed 65535.
                    */

    /* The programs of new resources. NULL leaves the choice to the agent. */
    const char *binary, *sentinel_binary;
    /* The parameters of this Redis if it exists, or else of the first one. NULL if not set. */
    const char *existing_binary, *existing_user;
    enum plan_tls existing_tls;

    /* The memory of this node, and the settings in its current redis.conf. */
    int64_t memory, maxmemory;    /* In bytes; 0 if unknown or not set. */
    const char *maxmemory_policy; /* NULL if it is not set. */
    bool may_have_data;           /* This node has data files, or a server that may have keys. */
    bool runs_unused_server;      /* The distribution's unit is running, and has no keys. */
    bool has_aof;                 /* That file has `appendonly yes`. */

    /* The existing HAProxy. Its parameters are NULL if they are not set. */
    const char *haproxy_config, *haproxy_backend;
    const char *outdated_config; /* This node's configuration, if it has no generated backends. */
    bool has_config_directory;   /* That text is from the files of a directory. */
    bool lacks_readiness;        /* This node has a configuration, and that cannot answer /ready. */

    struct plan_front front; /* It is set only for a second Redis. */

    bool can_split;      /* Both sides of a network partition can be quorate. */
    bool has_fence_race; /* There are two nodes, and no third vote. */
    struct fence_race fence_race;

    struct plan_ids redis, sentinel, haproxy;
    const char *vip_id, *readers_id;

    /* The IDs of our existing primitives that wait for fencing, up to the first NULL. */
    const char *waits_for_fencing[PLAN_PRIMITIVES_MAX + 1];

    /* What the CIB already contains. */
    struct {
        bool redis, sentinel, haproxy, vip, readers;
        bool vrrp;                /* The virtual IP is a clone of ocf:redis-ha:vrrp. */
        bool vip_on_primary;      /* The virtual IP is colocated with the primary. */
        bool endpoint_on_primary; /* That or any other client endpoint is colocated with it. */
        bool node_down_after;     /* Redis has that parameter, and it is not 0. */
        const char *down_after;   /* That parameter of Redis, or NULL. */
        bool sentinel_down_after; /* Sentinel has one of its own. */
        bool synchronous;         /* Redis has synchronous=true. */
        bool gate_only;           /* It has gate_only=true. */
        bool ban[NODES_MAX];      /* A constraint keeps Redis off that node. */
        bool no_vote[NODES_MAX];  /* Corosync gives that node no vote. */
        bool proxy[NODES_MAX];    /* It has no vote, and the first Redis is banned from it. */
        bool maintenance_mode;    /* The whole cluster is in it. */
        bool quorum_device;       /* Corosync has one. */
        bool fencing;             /* Fencing is configured, or was deliberately disabled. */
        bool custom_properties;   /* A cluster property that setup would set already has a value. */
        bool quorum_ignored;      /* The cluster has no-quorum-policy=ignore. */
        bool quorum_freezes;      /* The cluster has no-quorum-policy=freeze. */
        bool load_threshold;      /* An administrator has set that cluster property. */
        bool other_services;      /* These may own haproxy.cfg, so our file is called redis.cfg. */
        bool opt_in;              /* A resource runs only where a constraint allows it. */
        bool blocking_defaults;   /* Resource defaults keep new resources stopped or unmanaged. */
    } has;
};

/*
 * Adds the options of a profile to the plan, which must have the survey and the single options.
 * Returns false if no profile has that name.
 */
bool plan_apply_profile(struct plan *plan, const char *name);
/* Returns why the result would not be the requested profile, or NULL. */
const char *plan_profile_obstacle(const struct plan *plan);

/* Returns "redis" or "valkey", which is the name of a new server's user and directories. */
const char *plan_server_name(const struct plan *plan);
/* Returns true if HAProxy was requested and does not exist yet. */
bool plan_adds_haproxy(const struct plan *plan);
/* Returns true if HAProxy was requested, and exists with a file that lacks generated backends. */
bool plan_replaces_haproxy_config(const struct plan *plan);
/* Returns the path of the configuration that HAProxy has, or will have. */
const char *plan_haproxy_config(const struct plan *plan);
/* Returns true if a read-only virtual IP was requested and does not exist yet. */
bool plan_adds_readers(const struct plan *plan);
/* Returns true if the output contains fence devices that the operator must fill in. */
bool plan_adds_fencing(const struct plan *plan);
/* Returns true if the output sets the cluster property load-threshold. */
bool plan_sets_load_threshold(const struct plan *plan);
/* Returns true if existing resources are to get requires=quorum. */
bool plan_changes_requires(const struct plan *plan);
/* Returns the number of nodes that will run Redis. */
size_t plan_count_servers(const struct plan *plan);
/* Returns why node_down_after would not speed up a failover in this cluster, or NULL. */
const char *plan_node_down_after_obstacle(const struct plan *plan);
/* Returns true if the new or existing Redis resource is to get node_down_after. */
bool plan_sets_node_down_after(const struct plan *plan);
/* These do the same for down_after, of Redis and of Sentinel. An operator's value is kept. */
bool plan_sets_down_after(const struct plan *plan);
bool plan_sets_sentinel_down_after(const struct plan *plan);
/* Returns true if two values of a parameter in milliseconds are valid and equal, as 1000 and 1s. */
bool plan_is_same_duration(const char *a, const char *b);
/* Returns why synchronous mode would not work in this cluster, or NULL. */
const char *plan_synchronous_obstacle(const struct plan *plan);
/* Returns true if the new or existing Redis resource is to get synchronous=true. */
bool plan_sets_synchronous(const struct plan *plan);
/* These return true if an existing Redis needs that setting, which the operator must add. */
bool plan_lacks_aof(const struct plan *plan);
bool plan_lacks_gate_only(const struct plan *plan);

#define PLAN_STARTUP_WAIT "300" /* Seconds. */

/* Returns true if redis.conf gets a maxmemory that is derived from this node's memory. */
bool plan_sets_default_maxmemory(const struct plan *plan);
/* Returns true if the output gives Redis a priority, so that its primary wins a fence race. */
bool plan_sets_priority(const struct plan *plan);
/* Returns true if the output sets the cluster property priority-fencing-delay. */
bool plan_sets_fencing_delay(const struct plan *plan);
/* Returns why the result would use TLS only in part, or NULL. */
const char *plan_tls_obstacle(const struct plan *plan);
/* Returns true if the new Redis or HAProxy is to use TLS. */
bool plan_uses_tls(const struct plan *plan);
/* Returns true if the operator's certificates are among the files for the nodes. */
bool plan_installs_certificates(const struct plan *plan);
/* Returns true if Pacemaker's configuration lacks anything that was requested. */
bool plan_is_needed(const struct plan *plan);

struct plan_passwords {
    char *client; /* NULL if applications need none. */
    char *admin;  /* NULL if the cluster logs in like the applications. */
};

/*
 * Prints a template of cli/templates, filled in for this plan. `passwords` may be NULL if the
 * template contains none. Returns NULL or the problem, as template_render() does.
 */
const char *plan_render(const struct plan *plan, const char *template,
                        const struct plan_passwords *passwords, FILE *out);

/* Appends the shell-quoted IDs of the existing resources whose parameters the plan changes. */
void plan_list_reloaded(const struct plan *plan, struct strlist *ids);

#endif
