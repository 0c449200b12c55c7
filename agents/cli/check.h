// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What would fail on the day it is needed: from facts to findings, and their print. Pure.
 */
#ifndef RHA_CLI_CHECK_H
#define RHA_CLI_CHECK_H

#include "cli/facts.h"

#define CHECK_ALL NULL /* in place of a node: the cluster */

enum check_level {
    CHECK_PASSED,
    CHECK_NOTE, /* nothing would fail */
    CHECK_WARNING,
    CHECK_ERROR, /* Redis would be down, or data lost */
    CHECK_LEVELS
};

struct check {
    const struct facts *facts;
    const struct cluster_status *monitor;
    const char *outage; /* redis-ha's first line if clients cannot write; NULL */
    char *risk;         /* common/risk.h */
    struct strlist
        told[FACTS_NODES_MAX]; /* by each node (common/redis/selfcheck.c); empty: nothing */
    bool all;                  /* what passed is told too */
    size_t count, counts[CHECK_LEVELS];
    struct check_block { /* what is told of a node, by its place in facts->nodes, and last of all */
        FILE *out;       /* NULL: it was not looked at */
        char *text;
        size_t size;
    } blocks[FACTS_NODES_MAX + 1];
};

/* Looks at one thing. False: it could not be found out, or does not apply. */
typedef bool check_fn(struct check *check, const struct facts_node *node);

struct check_item {
    const char *title;
    check_fn *look;
};
extern const struct check_item check_of_node[], check_of_cluster[]; /* end with a NULL */

/* Looks at each node, and once at the cluster, and prints what it finds. Returns whether that is
 * anything. */
bool check_judge(struct check *check, const struct check_item *of_node,
                 const struct check_item *of_cluster, FILE *out);

/* ---- between the files of the judgement ---- */

/* `remedy`: commands, to be pasted on that node, of CHECK_ALL on any; NULL: none. What a node tells
 * may be any text, so it stands in them as typed() has it. */
#define check_add(check, node, level, remedy, ...)                                                 \
    check_tell(check, node, level, remedy, text_format(__VA_ARGS__))
void check_tell(struct check *check, const struct facts_node *node, enum check_level level,
                const char *remedy, const char *text);
/* NULL: that node told nothing of it. */
const char *check_told(const struct check *check, const struct facts_node *node, const char *name);
int64_t check_number(const struct check *check, const struct facts_node *node,
                     const char *name); /* -1 */
/* A line at the end of that node's redis.conf, where it counts more than those before. */
#define check_setting(check, node, ...) check_setting_line(check, node, text_format(__VA_ARGS__))
const char *check_setting_line(const struct check *check, const struct facts_node *node,
                               const char *line);
/* Returns the redis-cli command that reaches the server on its own node: "redis-cli -p 6380". */
const char *check_redis_cli(const struct check *check, const struct facts_node *node);
/* The node is to run Redis, and can. */
bool check_is_used(const struct facts_node *node);

#endif
