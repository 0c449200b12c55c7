// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each action is a separate process, so an agent keeps its state in files. The run directory is
 * empty after a boot, whereas the state directory is persistent. docs/dev/formats.md lists
 * every file.
 *
 * Facts with one writer and one lifetime share a record of NAME=VALUE fields. A file stays apart if
 * its age or existence has a meaning, if keepalived, HAProxy or OpenSSL reads it, or if it is a
 * list whose names are data, such as one line for each node.
 */
#ifndef RHA_LIB_HA_RESOURCE_STATE_FILE_H
#define RHA_LIB_HA_RESOURCE_STATE_FILE_H

#include "lib/base/fields.h"
#include "lib/base/strlist.h"
#include "lib/ocf/ocf.h"

/* Returns the contents of the file, or NULL if it cannot be read. The caller frees the text. */
char *state_file_read(const char *directory, const char *name);

/*
 * Checks a short persistent file. Returns 0 if it is missing, or if it is text that `is_valid`
 * accepts. Returns -EBADMSG if it is not, and another -errno if it cannot be read.
 */
typedef bool state_file_validator(const char *text);
[[nodiscard]] int state_file_check(const char *directory, const char *name,
                                   state_file_validator *is_valid);

/*
 * Returns what to say after the path of a file that has failed with -errno `error`, such as "is
 * damaged". -EPROTONOSUPPORT stands for another version of its format. The caller frees the text.
 */
char *state_file_problem(int error);

/*
 * Replaces the file atomically, or removes it if `text` is NULL. A file that already has this text
 * is left untouched and keeps its modification time. Returns 0 or -errno. A failure is logged.
 */
[[nodiscard]] int state_file_write(const char *directory, const char *name, const char *text);

/*
 * These read and write a file of KEY=VALUE lines. Parsing and reading add to *pairs.
 * Writing turns a line break in a value into a space, and returns 0 or -errno, which is logged.
 */
void state_pairs_parse(const char *text, struct strlist *pairs);
void state_file_read_pairs(const char *directory, const char *name, struct strlist *pairs);
[[nodiscard]] int state_file_write_pairs(const char *directory, const char *name,
                                         const struct strlist *pairs);

/* Parses a file into an initialized record. Returns false if it is missing or malformed. */
bool state_record_read(const char *directory, const char *name, const struct field *table,
                       void *record);
/* Works like state_file_write(), for a record that is always written as a whole. */
[[nodiscard]] int state_record_write(const char *directory, const char *name,
                                     const struct field *table, const void *record);

/* A change to some fields of a record in the run directory. The members are private. */
struct state_edit {
    char *path, *before;
    int fd;
    const struct field *table;
    void *record;
};

/*
 * Locks the file against other edits, such as those of a forced action, and parses it into an
 * initialized record. The caller changes that, and calls state_edit_commit() without waiting for
 * anything. A lock that is held for a second is ignored, so that a frozen process cannot fail a
 * stop. Readers need none, because the file is replaced atomically.
 */
struct state_edit state_record_edit(const char *directory, const char *name,
                                    const struct field *table, void *record);
/*
 * Writes the record if it has changed, unlocks the file, and frees the record's strings. A record
 * that does not grow can be written to a full file system. Returns 0 or -errno. A failure is
 * logged.
 */
[[nodiscard]] int state_edit_commit(struct state_edit *edit);

/*
 * This file in the run directory caches the values of attribute_publish() as NAME=VALUE lines. An
 * agent must remove it when its helper daemon takes over the attributes.
 */
#define ATTRIBUTES_FILE "attributes"

/*
 * Sets a transient attribute of this node, or deletes it if `value` is NULL. An unchanged value is
 * not written again, because each write runs a program and updates the CIB on every node. Outside a
 * cluster this does nothing. A failure is logged, and the next monitor retries.
 *
 * Workaround for Pacemaker 3.0.1 and later (ipc_attrd.c): attrd_updater retries for 15 s without
 * attrd, so it gets only a share of the action's time.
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

#define HAPROXY_RUN_DIRS RHA_RUN_DIR "/haproxy/"
#define REDIS_RUN_DIRS   RHA_RUN_DIR "/redis/"

#endif
