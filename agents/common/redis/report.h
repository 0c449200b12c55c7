// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What a redis-watch knows of all servers of its resource, as it tells redis-ha: one text for every
 * verb. Times are those of the day, in seconds; 0: not known. Pure, but for report_query().
 */
#ifndef RHA_COMMON_REDIS_REPORT_H
#define RHA_COMMON_REDIS_REPORT_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include "lib/loop/loop.h"
#include "protocol/protocol.h"

/* In the run folder; it has RESOURCE.sock, for root and haclient. */
#define REPORT_DIRECTORY  "status"
#define REPORT_NAME_SIZE  64
#define REPORT_HOST_SIZE  256
#define REPORT_TEXT_MAX   16384 /* bytes */
#define REPORT_PROBES_MAX 48

enum report_state {
    REPORT_HAS_PRIMARY, /* by `primary`, though it may take no writes now */
    REPORT_ELECTING,    /* somebody is about to lead */
    REPORT_BLOCKED, /* nobody will lead before the nodes that are `awaited` come, or are given up */
    REPORT_NO_QUORUM, /* the node that was asked has no quorum: it knows nothing of the others */
    REPORT_STATES
};

enum report_presence {
    REPORT_OFFLINE, /* corosync does not see the node */
    REPORT_SILENT,  /* the node is there, and its redis-watch tells nothing */
    REPORT_PRESENT,
    REPORT_PRESENCES
};

/* The dataset that a server has in memory. Its number of keys is `keys` of struct report_node. */
struct report_dataset {
    uint64_t epoch, offset; /* Its replication position. An epoch of 0 means that it is unknown. */
    bool is_exact;          /* False for an estimate: an append-only file records no position. */
    bool is_barred;         /* The server rejects the commands of a promotion. */
    /* The node's files had newer data, up to `epoch` and `offset` of struct report_node. */
    bool files_missing;
};

struct report_node {
    char name[REPORT_NAME_SIZE]; /* its number, if it was taken out of the cluster */
    enum report_presence presence;
    enum protocol_status status; /* as it was last heard of, and so is all below */
    uint64_t since_s;            /* of REPORT_OFFLINE: when the node went */
    uint64_t until_s; /* its data have every write until then; 0 also: it leads or follows */
    uint64_t epoch, offset;
    uint32_t priority;           /* lower leads, 0 never */
    char host[REPORT_HOST_SIZE]; /* of its server; "": not known */
    int port;
    bool hangs;      /* its server gives its own watch no answer */
    bool awaited;    /* what it has would be lost if another led */
    uint64_t keys;   /* 0 also: not known */
    bool is_interim; /* it is the primary only until another has its data, and takes no writes */
    struct report_dataset dataset; /* Valid if report_has_dataset(). */
};

struct report_promotion {
    uint64_t when_s;
    char to[REPORT_NAME_SIZE], from[REPORT_NAME_SIZE]; /* from "": nobody had led before */
    enum redis_cause cause;
    uint32_t downtime_ms;       /* how long nobody took writes; 0: not known */
    int64_t lost;               /* bytes of writes that the new primary lacks; -1: not known */
    uint64_t keys, keys_before; /* at its beginning; of the last primary at its end */
    uint64_t until_s, last_s;   /* its data have all writes until then; the last one came then */
};

/* What came of it when a node last tried a floating address as clients do. */
struct report_endpoint_probe {
    char node[REPORT_NAME_SIZE], host[REPORT_NAME_SIZE];
    int port;
    int error;       /* as errno has it; 0: a Redis answered */
    uint64_t open_s; /* when one last did, asked from there; 0: never */
};

#define REPORT_FOREIGN_MAX 16

struct report {
    char resource[REPORT_NAME_SIZE], node[REPORT_NAME_SIZE]; /* `node` was asked */
    enum report_state state;
    enum rank_reason reason; /* of REPORT_BLOCKED */
    uint64_t
        down_since_s; /* since when nobody takes writes; 0: somebody does, or nobody ever did */
    bool saw_end;     /* of writes: the watch did. Else they may have gone on after `off_s` */
    char primary[REPORT_NAME_SIZE]; /* "": nobody leads */
    char
        successor[REPORT_NAME_SIZE]; /* of those that are here, who has the most data; "": nobody */
    size_t node_count;               /* those that run Redis or did; the others only vote */
    struct report_node nodes[REDIS_NODES_MAX];
    size_t promotion_count; /* the latest at the end */
    struct report_promotion promotions[PROTOCOL_TIMELINES];
    size_t endpoint_count;
    struct report_endpoint_probe endpoints[REPORT_PROBES_MAX];
    char haproxy[REPORT_NAME_SIZE]; /* the resource that leads to this one alone; "": not known */
    uint64_t certificate_s;         /* when that of this node's server ends; 0: it has none */
    char certificate[256];          /* its file */
    uint64_t ticks_since_s;         /* since when corosync's ring was seen to turn; 0: never */
    int64_t late_ms;                /* the longest that it took, while no node came or went */
    /* These addresses are colocated with the primary, but are not configured for Redis. */
    size_t foreign_count;
    char foreign[REPORT_FOREIGN_MAX][REPORT_NAME_SIZE];
};

/* Caller frees. */
char *report_write(const struct report *report);
/* 0; -EPROTONOSUPPORT: another version's; -EBADMSG. */
int report_read(const char *text, struct report *report);

/* Of this node's redis-watch. As report_read(); -ETIMEDOUT; -ENOENT or -ECONNREFUSED: none runs.
 * Then *report stays as it was. REPORT_PROBE: once every node has tried the clients' way anew,
 * within REPORT_PROBE_MS at most. */
int report_query(const char *resource, const char *question, struct deadline deadline,
                 struct report *report);
#define REPORT_NOW      "report"
#define REPORT_PROBE    "try"
#define REPORT_PROBE_MS 2000

/* NULL: there is no such node. */
const struct report_node *report_find(const struct report *report, const char *name);

/* Returns true if the previous primary paused writes and handed all of them over. */
bool report_is_handover(enum redis_cause cause);

/* ---- dataset.c: compares the data of servers, for a promotion that the operator forces ---- */

/* Returns true if the node's server responds and has finished loading, so its dataset is known. */
bool report_has_dataset(const struct report_node *node);

/*
 * Returns true if `a` is a better candidate for a forced promotion than `b`. Both must have a
 * dataset. A server with keys always beats an empty one. After that the replication position
 * decides where both have one, then the number of keys, then the role and `replica-priority`.
 */
bool report_has_more_data(const struct report_node *a, const struct report_node *b);

/*
 * Returns the node to suggest for a forced promotion: of those that can be promoted, the one with
 * the most data. Returns NULL if there is none, or while a server that may have more is loading.
 */
const struct report_node *report_find_most_data(const struct report *report);

/*
 * Returns true unless it is certain that `target` has all the data of `node`, including any data in
 * files that are missing there. `target` is another node, and must have a dataset.
 */
bool report_may_lose_data(const struct report_node *node, const struct report_node *target);

/* The words of the attribute <redis>-status. */
extern const char *const report_status_names[];

/* ---- selfcheck.c ---- */

/*
 * What only a node itself can see, for `redis-ha check`, which asks on one node for all of them.
 * The question goes to the companions' group (common/announcement.h). Each redis-watch of the
 * resource answers there, with what the program redis-selfcheck prints on its node:
 *
 *     redis-ha-checked 1 RESOURCE NODE
 *     NAME=VALUE
 *
 * A later version may add names; those that are not known are ignored.
 */
#define SELFCHECK_MS        4000 /* for a node to find all out */
#define SELFCHECK_NODE_SIZE 64
#define SELFCHECK_QUESTION  SELFCHECK_WORD " 1 %s\n" /* RESOURCE */
#define SELFCHECK_WORD      "redis-ha-check"

/* Whether a message is the question "WORD 1 RESOURCE". A later version may add words. */
bool request_matches(const char *text, const char *word, const char *resource);

/* Takes the answer on the loop. `data` is the worker's. */
typedef void selfcheck_fn(void *data, const char *answer);
/* Runs the program on the worker. What it has found out by then is the answer. The names live until
 * then. 0 or -errno of worker_start(). */
int selfcheck_start(struct worker *worker, const char *resource, const char *node,
                    selfcheck_fn *fn);
/* Takes bytes from anybody. False: they are no answer for that resource. */
bool selfcheck_read(const void *bytes, size_t length, const char *resource,
                    char node[SELFCHECK_NODE_SIZE], struct strlist *facts);

#endif
