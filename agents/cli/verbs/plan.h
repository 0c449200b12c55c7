// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A cluster as `redis-ha setup` plans it. Its configuration of Pacemaker and the files of its nodes
 * are the examples of crm-examples/, with other nodes and names in them, and without what is there
 * already.
 */
#ifndef RHA_CLI_VERBS_PLAN_H
#define RHA_CLI_VERBS_PLAN_H

#include "cli/facts.h"
#include "lib/corosync/nodes.h"

#define PLAN_DEVICE "DEVICE" /* stands where the operator has to name a fence device */

struct plan {
    struct nodes nodes;         /* with numbers as addresses */
    bool only_votes[NODES_MAX]; /* the node runs no Redis */
    char address[64];           /* for clients, without its length; "": none */
    char readers[64];           /* the same for those who only read */
    bool haproxy, sentinel;
    bool crmsh;
    bool valkey;     /* instead of Redis */
    char second[64]; /* the name of another Redis beside the one that is there; "": that one */
    int port;        /* of it */
    /* What Pacemaker has already. */
    struct {
        bool redis, sentinel, haproxy, address, readers;
        bool follows_primary; /* the address */
        bool fencing;         /* or somebody has decided against it */
        bool others;          /* services, or properties that somebody has chosen */
        bool services;        /* of others: haproxy.cfg may be theirs, so ours is redis.cfg */
        bool opt_in;          /* nothing runs where no constraint allows it */
    } has;
    /* What stands in the examples' configuration of Pacemaker, and behind each what stands here. */
    struct strlist words;
};

/* Whether HAProxy is wanted, and not there. */
bool plan_adds_haproxy(const struct plan *plan);
/* The same of the readers' address. */
bool plan_adds_readers(const struct plan *plan);
/* Whether the operator has to name fence devices. */
bool plan_lacks_fencing(const struct plan *plan);
/* Whether Pacemaker lacks anything of it. */
bool plan_is_needed(const struct plan *plan);

/* For pcs or for crmsh, as the examples are: `whole` has HAProxy and Sentinel, in `smallest`
 * the address follows the primary, and `readers` has theirs. */
void plan_print(const struct plan *plan, const char *whole, const char *smallest,
                const char *readers, FILE *out);
/* The example of a file, with this plan's nodes and that password in it. */
void plan_print_file(const struct plan *plan, const char *example, const char *password, FILE *out);
/* The script that puts the files where they belong; for Redis that is there, only HAProxy's. */
void plan_print_install(const struct plan *plan, FILE *out);

#endif
