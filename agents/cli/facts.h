// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * All that a verb can know of one Redis resource, from the node where it is asked: what its
 * redis-watch tells (common/redis/report.h), what Pacemaker tells, and whether the primary answers.
 */
#ifndef RHA_CLI_FACTS_H
#define RHA_CLI_FACTS_H

#include "cli/text/format.h"
#include "common/redis/report.h"
#include "lib/pacemaker/cluster_status.h"

#define FACTS_NODES_MAX     REDIS_NODES_MAX
#define FACTS_ENDPOINTS_MAX 16
#define FACTS_WHY_SIZE      160
#define FACTS_WAY_HERE      "docs/how-to/migrate-from-heartbeat.md moves it to these agents while clients write."

/* Why one of those who were asked tells nothing. */
enum facts_source {
    FACTS_ANSWERS,
    FACTS_ABSENT,  /* it does not run here */
    FACTS_SILENT,  /* it gave no answer in time */
    FACTS_REFUSED, /* this user may not ask */
};

/* What crm_mon tells of a resource on a node. */
struct facts_trouble {
    char why[FACTS_WHY_SIZE]; /* its last failure there; "" */
    bool lasts;               /* its monitor still calls it degraded, */
    int every_s;              /* and runs so often */
    char resource[REPORT_NAME_SIZE];
};

struct facts_node {
    char name[REPORT_NAME_SIZE];
    bool has_redis;           /* it runs Redis, did or should; else it only votes */
    bool is_heard;            /* by the node that was asked */
    struct report_node redis; /* its status may be Pacemaker's attribute alone */
    /* By Pacemaker. */
    bool is_listed, online, standby, unclean;
    bool is_red;                               /* its health, where Pacemaker goes by that */
    bool joins, leaves;                        /* the cluster: it is starting, or stopping */
    bool runs, promoted;                       /* Redis there */
    bool fencing_failed;                       /* the last attempt did */
    char device[REPORT_NAME_SIZE];             /* would fence it, but all are disabled; "" */
    char sentinel[16], haproxy[16], score[16]; /* values of the node's attributes; "" */
    char named[REPORT_NAME_SIZE]; /* the node that its Sentinel names as the primary; "" */
    struct facts_trouble redis_trouble, sentinel_trouble, haproxy_trouble;
};

/* What Pacemaker places with the primary, or with HAProxy: clients come that way. */
struct facts_endpoint {
    char id[REPORT_NAME_SIZE];
    char ip[REPORT_NAME_SIZE];   /* "": no address that can be tried */
    char node[REPORT_NAME_SIZE]; /* "": it is nowhere, as far as Pacemaker knows */
    bool is_sure;                /* and Pacemaker does know */
    bool follows_role;           /* else HAProxy */
    bool disabled, unmanaged;
    char lock[REPORT_NAME_SIZE]; /* the node for which shutdown-lock keeps it; "" */
    char failed[FACTS_WHY_SIZE]; /* its last failure: "start on n1"; "" */
    char why[FACTS_WHY_SIZE];    /* of that; "" */
};

/* Why Pacemaker does not start Redis on a node, promotes nobody, or keeps a way of clients from
 * its place: its scheduler was asked. */
struct facts_plan {
    bool is_known;
    char way[REPORT_NAME_SIZE];    /* that is meant in the place of Redis; "" */
    char node[REPORT_NAME_SIZE];   /* where Redis is missing; "": the role of primary is */
    bool is_for_loss;              /* or would be, if the primary were lost */
    bool comes;                    /* all the same: it is about to */
    char rules[FACTS_WHY_SIZE];    /* constraints without which it would, as they are typed; "" */
    char ahead[REPORT_NAME_SIZE];  /* by the first of them Redis needs this resource; "" */
    bool ahead_is_off;             /* and it runs nowhere, since */
    bool ahead_is_disabled;        /* somebody has switched it off */
    bool may_follow;               /* it could be placed by the primary as well */
    char asks[REPORT_NAME_SIZE];   /* the node attribute at which the first of them looks; "" */
    char pinger[REPORT_NAME_SIZE]; /* the ping resource that sets it, to 0 on some node; "" */
    char pinged[FACTS_WHY_SIZE];   /* its host_list */
};

struct facts {
    char resource[REPORT_NAME_SIZE];  /* "": there is none */
    char heartbeat[REPORT_NAME_SIZE]; /* a resource of ocf:heartbeat:redis; "" */
    char haproxy[REPORT_NAME_SIZE];   /* the resource that leads to it; "" */
    char loose[REPORT_NAME_SIZE];     /* HAProxy's clone, if it is unmanaged or disabled; "" */
    bool loose_is_disabled;
    char haproxy_file[FACTS_WHY_SIZE];   /* its parameter `config`; "" */
    char check_says[2 * FACTS_WHY_SIZE]; /* that HAProxy's FAILED_CHECK_FILE on this node; "" */
    char locked_by[REPORT_NAME_SIZE];    /* the node where `restart` or `restore` is at work; "" */
#define LOCK_OWNER_ID "%s-restart-by-"   /* with that node's name: the id of its date (hold.c) */
    /* The clones of Redis and of its Sentinels, as Pacemaker has them; "": not known. */
    char clone[REPORT_NAME_SIZE], sentinel[REPORT_NAME_SIZE];
    char here[REPORT_NAME_SIZE]; /* the node that was asked */
    bool is_one_of_several;      /* This node has other Redis resources: verbs need --resource. */
    uint64_t now_s;
    enum facts_source watch, pacemaker;
    bool in_cluster, corosync_runs; /* a corosync.conf is here; its daemon runs */
    bool reaches_primary;           /* an answer came from its server just now */
    bool has_tried;                 /* the nodes have tried the clients' ways just now */
    bool keeps_nothing;   /* on disk, by redis.conf here. Looked for after all keys were lost */
    struct report report; /* empty unless `watch` is FACTS_ANSWERS */
    /* By Pacemaker. led: it has a DC; maintained: the whole cluster is in maintenance mode;
     * disabled: nobody is to run Redis. */
    bool led, quorate, managed, maintained, disabled;
    /* The node whose failed primary Pacemaker leaves alone because of on-fail, or "". */
    char unrecovered[REPORT_NAME_SIZE];
    bool has_bans; /* a constraint keeps the role of primary off some node, or may */
    /* A node that is in maintenance, and Redis or its HAProxy if that is; "". */
    char maintained_node[REPORT_NAME_SIZE], maintained_id[REPORT_NAME_SIZE];
    char version[REPORT_NAME_SIZE]; /* of Pacemaker; "" */
    uint64_t backup_s;              /* when the last backup was made; 0: never, or not known */
    size_t node_count;
    struct facts_node nodes[FACTS_NODES_MAX]; /* by name */
    struct facts_plan plan;
    size_t endpoint_count;
    struct facts_endpoint endpoints[FACTS_ENDPOINTS_MAX];
    /* These virtual IPs are colocated with the primary, but are not configured for Redis. */
    size_t foreign_count;
    struct facts_foreign {
        char id[REPORT_NAME_SIZE], ip[REPORT_NAME_SIZE];
    } foreign[REPORT_FOREIGN_MAX];
};

/* NULL: there is no such node. */
struct facts_node *facts_find(struct facts *facts, const char *name);
const struct facts_node *facts_primary(const struct facts *facts);
/* For how long nobody has led, or been here after an outage of all. */
uint64_t facts_no_primary_s(const struct facts *facts);
/* The last promotion. If there is none it has no time, and nothing of it is known. */
const struct report_promotion *facts_last_change(const struct report *report);
/* Whether it follows the primary, and has all but the last moment. */
bool facts_is_replicating(const struct facts_node *node);
size_t facts_count_linked(const struct facts *facts); /* replicas that do */
/* How many bytes it lacks of what the primary has; -1: not known, or it leads. */
int64_t facts_lag_bytes(const struct facts *facts, const struct facts_node *node);
/* primary, replica, waits, down or offline. */
const char *facts_role(const struct facts *facts, const struct facts_node *node);
/* Of a replica: up, down or syncing; else NULL. */
const char *facts_link(const struct facts *facts, const struct facts_node *node);
int facts_names_width(const struct facts *facts); /* of a table's first column */

/* ---- gather.c: asks all who know something ---- */

#define GATHER_MAX 64 /* Redis resources of one cluster */

struct gathered {
    size_t count; /* at least 1: where no resource is known, its facts have no name */
    struct facts *facts[GATHER_MAX];
    struct cluster_status *monitor; /* NULL: Pacemaker tells nothing */
};

/* `resource` NULL: all that there are. Each redis-watch gets `watch_ms`, Pacemaker's tools get
 * `pacemaker_ms`: on a busy machine they take a second. */
void gather(const char *resource, int64_t watch_ms, int64_t pacemaker_ms,
            struct gathered *gathered);
#define GATHER_WATCH_MS 200 /* a healthy one answers at once */
/*
 * Opens one connection to the primary, for a fraction of a second at most. Returns false if the
 * server does not respond, and true if it does or if the report has no address to try.
 */
bool gather_probe_primary(const struct report *report, struct deadline deadline);
void gathered_clear(struct gathered *gathered);
#define cleanup_gathered __attribute__((cleanup(gathered_clear)))

/* ---- pacemaker.c: what Pacemaker's view has of one Redis resource ---- */

/* Fills in what Pacemaker knows of `facts->resource`; the report must be there already. */
void pacemaker_add_facts(const struct cluster_status *monitor, struct facts *facts);
/* Fills in `facts->plan`. */
void pacemaker_add_plan(const struct cluster_status *monitor, const struct simulate_goal *wish,
                        struct deadline deadline, struct facts *facts);
/* The ids of every ocf:redis-ha:redis of the cluster. The caller clears them. */
struct strlist pacemaker_resources(const struct cluster_status *monitor);

/* There is something at these paths if fencing is switched off, and if a watchdog fences. */
#define PACEMAKER_UNFENCED                                                                         \
    "/all/pacemaker-result/summary/cluster_options"                                                \
    "[@stonith-enabled='false' or @fencing-enabled='false']"
#define PACEMAKER_WATCHDOG                                                                         \
    "/all/configuration/crm_config//nvpair[@name='have-watchdog' and @value='true']"

/* Of ocf:heartbeat:redis. */
#define PACEMAKER_HEARTBEAT                                                                        \
    "/all/configuration//primitive[@provider='heartbeat' and @type='redis']/@id"

/* What commands call a resource: its clone, else itself. */
const char *pacemaker_clone(const struct cluster_status *monitor, const char *id);
/* The resource's parameter; NULL: not given. */
const char *pacemaker_param(const struct cluster_status *monitor, const char *resource,
                            const char *name);

#endif
