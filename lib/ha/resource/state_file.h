// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each action is a separate process, so an agent keeps its state in files, one per fact. The run
 * directory is empty after a boot, whereas the state directory is persistent.
 *
 * A file may have been written by another release. New fields and lines must therefore be added at
 * the end, and readers must ignore those that they do not know.
 */
#ifndef RHA_COMMON_STATE_FILE_H
#define RHA_COMMON_STATE_FILE_H

#include "lib/base/strlist.h"
#include "lib/ocf/ocf.h"

/* Returns the contents of the file, or NULL if it cannot be read. The caller frees the text. */
char *state_file_read(const char *directory, const char *name);

/*
 * Replaces the file atomically, or removes it if `text` is NULL. A file that already has this text
 * is left untouched and keeps its modification time. Returns 0 or -errno. A failure is logged.
 */
int state_file_write(const char *directory, const char *name, const char *text);

/* Does the same for lines that each end in a newline. An empty list removes the file. */
int state_file_write_lines(const char *directory, const char *name, const struct strlist *lines);

/* These read and write a file of KEY=VALUE lines. Reading adds to *pairs. */
void state_file_read_pairs(const char *directory, const char *name, struct strlist *pairs);
void state_file_write_pairs(const char *directory, const char *name, const struct strlist *pairs);

/*
 * Records that the condition `name` is true now, and returns for how many milliseconds it has been.
 * The first call returns 0, or -errno if the time cannot be saved. `subject` identifies what the
 * condition applies to, such as a run ID, and may be empty; a different subject restarts the timer.
 * When the condition ends, the caller must remove the file `name` from the run directory.
 */
int64_t condition_duration_ms(const struct ocf_context *context, const char *name,
                              const char *subject);

/*
 * This file in the run directory caches the values of attribute_publish() as NAME=VALUE lines. An
 * agent must remove it when its helper daemon takes over the attributes.
 */
#define ATTRIBUTES_FILE "attributes"

/*
 * Sets a transient attribute of this node, or deletes it if `value` is NULL. An unchanged value is
 * not written again, because each write runs a program and updates the CIB on every node. Outside a
 * cluster this does nothing. A failure is logged, and the next monitor retries.
 */
void attribute_publish(const struct ocf_context *context, const char *name, const char *value);
/* Works like attribute_publish(), but writes with `set`, which returns 0 or -errno. */
typedef int attribute_setter(const char *name, const char *value, struct deadline deadline);
void attribute_publish_with(const struct ocf_context *context, const char *name, const char *value,
                            attribute_setter *set);

/* This file in any resource's run directory says why its renewed certificates were refused. */
#define CERTIFICATE_REFUSAL_FILE "certificate-refusal"

/*
 * Returns one line that names the programs on this node that have refused renewed certificates, and
 * the first reason, or NULL. It covers every HAProxy and Sentinel, and the Redis resource with the
 * run directory `redis_run_dir`. The caller frees the text.
 */
char *certificate_refusals(const char *redis_run_dir);

/* The following files are in the run directory of an HAProxy resource. */
#define HAPROXY_RUN_DIRS RHA_RUN_DIR "/haproxy/"

/* haproxy-watch lists here the Redis resources that HAProxy routes to. */
#define SERVED_RESOURCES_FILE "serves"

/* haproxy-watch names here a write backend of the user's that does not hold new connections. */
#define NOT_HOLDING_FILE "not-holding"

/*
 * haproxy-watch saves here the result of a health check that has marked the primary DOWN. The first
 * field is the check status, which begins with L4 if the connection failed (see section 9.1 of the
 * HAProxy management guide).
 */
#define FAILED_CHECK_FILE "fails"

#endif
