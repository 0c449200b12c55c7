// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What an agent's actions leave for each other, since each is a process of its own: a file for each
 * fact. The run folder is emptied by a boot, the state folder lasts. Another release may have
 * written it: new words and lines come last, and are skipped by whoever does not know them.
 */
#ifndef RHA_COMMON_STATE_FILE_H
#define RHA_COMMON_STATE_FILE_H

#include "lib/base/strlist.h"
#include "lib/ocf/ocf.h"

/* NULL: there is no such note. Caller frees. */
char *state_file_read(const char *directory, const char *name);
/* NULL removes the note. One that has this text already keeps its time. 0 or -errno, which is
 * logged. */
int state_file_write(const char *directory, const char *name, const char *text);
/* The same for lines KEY=VALUE. Reading adds to *words. */
void state_file_read_pairs(const char *directory, const char *name, struct strlist *words);
void state_file_write_pairs(const char *directory, const char *name, const struct strlist *words);

/*
 * The condition `name` applies now: returns for how many milliseconds it has, 0 at first sight, or
 * -errno if the time could not be noted. `subject` is what the condition is about, such as one
 * process's run id, or ""; for another subject the time begins anew. Whoever finds that the
 * condition has ended removes the note of that name from the run folder.
 */
int64_t condition_duration_ms(const struct ocf_context *context, const char *name,
                              const char *subject);

/*
 * Sets this node's transient attribute, or clears it for NULL, unless that value was written last:
 * each write starts a program here and updates the CIB on every node. What was written is noted in
 * the run folder, NAME=VALUE. Whoever leaves the writing to a companion removes that note.
 * Does nothing without a cluster. A failure is logged, and the next monitor tries again.
 */
#define ATTRIBUTES_FILE "attributes"
void attribute_publish(const struct ocf_context *context, const char *name, const char *value);

/* This file in any resource's run directory says why its renewed certificates were refused. */
#define CERTIFICATE_REFUSAL_FILE "certificate-refusal"
/*
 * Returns one line that names the programs on this node that have refused renewed certificates, and
 * the first reason, or NULL. It covers every HAProxy and Sentinel, and the Redis resource with the
 * run directory `redis_run_dir`. The caller frees the text.
 */
char *certificate_refusals(const char *redis_run_dir);

/* Notes in HAProxy's run folder. */
#define HAPROXY_RUN_DIRS RHA_RUN_DIR "/haproxy/"
/* haproxy-watch: the Redis resources to which it leads. */
#define SERVED_RESOURCES_FILE "serves"
/* haproxy-watch: what a check says that takes the primary for down. Its result is the first word,
 * and begins with L4 if no connection came about (HAProxy's management guide, 9.1). */
#define FAILED_CHECK_FILE "fails"
/* redis-watch: "MS WHY". Clients do not reach this node, which holds until that clock_ms(). */
#define UNREACHABLE_FILE "cut-off"

#endif
