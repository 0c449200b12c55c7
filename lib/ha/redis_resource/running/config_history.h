// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Where a server differs from its files, this tells which of the two was changed. A restart is
 * meant to apply an edit, but would undo a change at run time.
 *
 * For each setting and ACL user, the history has a checksum of its lines in the files and one of
 * its value in the server. The agent records the former at each start, and each self-check brings
 * both up to date. Some of them cover passwords, so the history must not leave the node.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_CONFIG_HISTORY_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_CONFIG_HISTORY_H

#include "lib/ha/redis_resource/settings/server.h"

enum config_change {
    CONFIG_CHANGE_UNKNOWN, /* Both were changed in an unknown order, or there is no history. */
    CONFIG_CHANGE_IN_SERVER,
    CONFIG_CHANGE_IN_FILES, /* This includes a default that an update of the program has changed. */
};

/* ---- The file in the run directory. A failure to write it is logged. ---- */

/* Starts the history of a server that is about to read its files. */
void config_history_begin(const struct redis_server *server);

/* Appends the lines of the history, of which there are none for a server that was adopted. */
void config_history_load(const struct ocf_context *context, struct strlist *lines);

/* Replaces the lines that were loaded, unless another process has replaced them since. */
void config_history_replace(const struct ocf_context *context, const struct strlist *loaded,
                            const struct strlist *lines);

/* ---- One comparison. These functions access no file. ---- */

struct config_history;

/*
 * `checksums` is the result of redis_conf_checksums() for the files as they are now. Without any,
 * the files cannot be read, and no line counts as edited.
 */
struct config_history *config_history_open(const struct strlist *lines,
                                           const struct strlist *checksums);

/*
 * These record the server's present value, and return what was changed last if it `differs` from
 * the files. `rules` is NULL if the server lacks the user or role. A name that is observed again
 * keeps its first result.
 */
enum config_change config_history_observe_setting(struct config_history *history, const char *name,
                                                  const char *value, bool differs);
enum config_change config_history_observe_user(struct config_history *history, const char *name,
                                               const char *rules, bool differs);
enum config_change config_history_observe_role(struct config_history *history, const char *name,
                                               const char *rules, bool differs);

/* Returns true if the setting has been observed since the server started. */
bool config_history_has_seen_setting(struct config_history *history, const char *name);

/* Keeps what is known about a setting that cannot be compared at the moment. */
void config_history_keep_setting(struct config_history *history, const char *name);

/* Appends the new lines for all that was observed or kept, and frees the history. */
void config_history_close(struct config_history *history, struct strlist *lines);

#endif
