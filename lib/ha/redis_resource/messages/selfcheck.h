// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha` runs on one node, but needs facts that each node can only determine for itself. Every
 * redis-watch runs redis-selfcheck periodically and on request, and sends the result to the CPG
 * group of the helper daemons (lib/ha/routing/route.h):
 *
 *     redis-ha-checked 1 RESOURCE NODE
 *     NAME=VALUE
 *
 * Unknown names are ignored, so that a later release can add more.
 *
 * selfcheck.def lists the facts. Each is a line of its own, so that a check that is killed still
 * reports what it has found. They are no node attributes, because those could carry only a
 * selection, which would have to follow every new rule, and each change would start a transition.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_SELFCHECK_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_SELFCHECK_H

#include "lib/base/fields.h"
#include "lib/corosync/nodes.h"
#include <time.h>

#define SELFCHECK_PROGRAM    (RHA_LIBEXEC_DIR "/redis-selfcheck")
#define SELFCHECK_OUTPUT_MAX 7000 /* In bytes. A CPG message is limited to 8192. */

#define SELFCHECK_MS 4000 /* The time limit for redis-selfcheck. */
/* This leaves time for collecting the metrics within the five minutes that are promised. */
#define SELFCHECK_INTERVAL_MS 210000
#define SELFCHECK_EXPIRY_MS   300000

/*
 * The request to the group. Its arguments are the resource, and the age in milliseconds up to which
 * an earlier result will do. An age of 0, or none, asks for a complete check that starts now.
 */
#define SELFCHECK_COMMAND "redis-ha-check"
#define SELFCHECK_REQUEST SELFCHECK_COMMAND " 1 %s %d\n"
/* Every result but that of such a check has this fact. */
#define SELFCHECK_BACKGROUND "background"
/* This option makes redis-selfcheck omit the tests that clients might notice. */
#define SELFCHECK_BACKGROUND_OPTION "--background"

/* This request to the status socket returns the last result of every node, as paragraphs. */
#define SELFCHECK_STORED "selfchecks"

/* A number that is further from zero is read as this bound. In bytes, it is 72 PB. */
#define SELFCHECK_NUMBER_MAX (INT64_C(1) << 56)

/* A fact whose name has this prefix is the running server's value of that setting. */
#define SELFCHECK_SETTING "setting."

/*
 * The facts about a node, or those that it reports about one subject. A text is NULL if it is
 * unknown, and a number is negative. A number that answers a question is otherwise 0 or 1. A bool
 * is false unless the node has confirmed it.
 */
struct selfcheck {
    const char *subject; /* NULL for the node itself. */
    struct selfcheck *next;
#define FACT(type, member, ...) type member;
#include "lib/ha/redis_resource/messages/selfcheck.def"
#undef FACT
};

extern const struct field selfcheck_fields[];

/* Identifies a fact for the functions below. */
#define SELFCHECK_FACT(member) offsetof(struct selfcheck, member)

/*
 * Prints the line of one fact to standard output. A NULL text prints as empty. The other words of
 * the line, and its subject, may follow: SELFCHECK_PRINT(votes, 1, .subject = "n1").
 */
#define SELFCHECK_PRINT(member, ...)                                                               \
    selfcheck_print(&(struct selfcheck){.member = __VA_ARGS__}, SELFCHECK_FACT(member))
void selfcheck_print(const struct selfcheck *check, size_t fact);

/*
 * Converts the result of selfcheck_read() to a list of records, which is NULL if that is empty. A
 * malformed value is unknown. The caller releases the list with selfcheck_free().
 */
struct selfcheck *selfcheck_parse(const struct strlist *facts);
void selfcheck_free(struct selfcheck *list);

/* Returns the record of a subject. If the list has none, all facts in the result are unknown. */
const struct selfcheck *selfcheck_about(const struct selfcheck *list, const char *subject);
bool selfcheck_knows(const struct selfcheck *check, size_t fact);

/* Returns true if `text` is the request "COMMAND 1 RESOURCE". Any further fields are ignored. */
bool request_matches(const char *text, const char *command, const char *resource);

/*
 * Runs redis-selfcheck for at most SELFCHECK_MS, and returns its result as a message, which the
 * caller frees. After a timeout, that has the facts that were printed so far.
 */
char *selfcheck_run(const char *resource, const char *node, bool is_background);

/*
 * Parses untrusted bytes and adds the NAME=VALUE pairs to *facts. Returns false if the message is
 * not a result for that resource.
 */
bool selfcheck_read(const void *bytes, size_t length, const char *resource,
                    char node[NODE_NAME_SIZE], struct strlist *facts);

/*
 * Adds the bounds of how far the node's clock is ahead of the local one. The node read its clock at
 * some time between `started` and now.
 */
void selfcheck_add_clock_bounds(struct strlist *facts, time_t started);

/* Writes what selfcheck_read() has parsed as a paragraph, which that function can parse again. */
void selfcheck_write(FILE *out, const char *resource, const char *node,
                     const struct strlist *facts);

#endif
