// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha sync --save` has each node edit its own files. It sends this to the CPG group of the
 * helper daemons, and each redis-watch with a server runs `redis-selfcheck --save` and replies:
 *
 *     redis-ha-save 1 RESOURCE ID STEP SOURCE      redis-ha-saved 1 RESOURCE ID NODE
 *                                                  NAME=VALUE
 *
 * Each node reads the users and settings from the server on SOURCE, so no message has a secret.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_CONFIG_SAVE_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_CONFIG_SAVE_H

#include "lib/base/strlist.h"
#include "lib/corosync/nodes.h"

#define CONFIG_SAVE_MS      20000 /* The time limit for one step on one node. */
#define CONFIG_SAVE_COMMAND "redis-ha-save"
#define CONFIG_SAVE_OPTION  "--save" /* STEP and SOURCE follow it. */

#define CONFIG_SAVE_TRY   "try"   /* This step tests the edits on copies. */
#define CONFIG_SAVE_WRITE "write" /* This one does that again, and then replaces the files. */

/* The names in a reply. */
#define CONFIG_SAVE_CHANGED "changed" /* The path of a file that was replaced. */
#define CONFIG_SAVE_PROBLEM "problem"
#define CONFIG_SAVE_DONE    "done" /* Without this or a problem, the program was killed. */
#define CONFIG_SAVE_LEFT    "left" /* The files differ from the servers in something else. */
/* These lists are truncated to fit. The first two are those of struct inspect_edits. */
#define CONFIG_SAVE_EDITED  "edited"
#define CONFIG_SAVE_PENDING "pending"
#define CONFIG_SAVE_LINE    "line" /* Output for the operator. */

struct config_save_request {
    char id[17]; /* Random hexadecimal digits. */
    char step[8];
    char source[NODE_NAME_SIZE];
};

/* Returns the message, which the caller frees. */
char *config_save_write_request(const char *resource, const struct config_save_request *request);
/* Parses an untrusted message. Returns false unless it is a request for that resource. */
bool config_save_read_request(const char *text, const char *resource,
                              struct config_save_request *request);

/* Takes the step on this node, and returns the reply, which the caller frees. This blocks. */
char *config_save_run(const char *resource, const char *node,
                      const struct config_save_request *request);

/* Parses an untrusted message, and appends its pairs. Returns false unless it answers `request`. */
bool config_save_read_reply(const char *text, const char *resource,
                            const struct config_save_request *request, char node[NODE_NAME_SIZE],
                            struct strlist *pairs);

#endif
