// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Moves the data files of a stopped server into a subdirectory, so that `redis-ha restore` does not
 * overwrite them, or keeps those of a running server there before a full sync. All files are
 * accessed with the privileges of the server's user.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_SET_ASIDE_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_SET_ASIDE_H

#include "lib/ha/redis_resource/settings/server.h"
#include <inttypes.h>

/* The name of the directory, which gets a number appended if it is taken. */
#define SET_ASIDE_NAME "before-restore"

/*
 * The prefix of an element ID in the constraint of `redis-ha restore`; %s is the resource. Such an
 * ID asks every node to set its files aside at its next start, once per ID.
 */
#define SET_ASIDE_REQUEST "%s-restart-set-aside-"

/* A node confirms a request by setting this transient attribute to "ID:DIRECTORY". */
#define SET_ASIDE_ATTRIBUTE "%s-set-aside"

/* Creates a new directory in the data directory. Returns 0 or -errno. The caller frees *path. */
[[nodiscard]] int set_aside_make_directory(const struct redis_server *server, const char *name,
                                           char **path);

/*
 * Moves the RDB file and the append-only files to `directory`, or back from there. Missing files
 * are skipped. Both return 0 or -errno.
 */
[[nodiscard]] int set_aside_files(const struct redis_server *server, const char *directory);
[[nodiscard]] int set_aside_undo(const struct redis_server *server, const char *directory);

/* Moves only the append-only files, to a new directory of that name. Returns 0 or -errno. */
[[nodiscard]] int set_aside_aof(const struct redis_server *server, const char *name);

/* Records that this node has carried out the request with that ID. Returns 0 or -errno. */
[[nodiscard]] int set_aside_mark_done(const struct redis_server *server, const char *request);

/*
 * Carries out a pending request before the server is started. Returns OCF_SUCCESS, or sets the exit
 * reason.
 */
enum ocf_exit set_aside_if_requested(const struct redis_server *server);

/* The directory for the files that a server had before it joined an epoch. */
#define SET_ASIDE_EPOCH_NAME "before-epoch-%" PRIu64

/* That for damaged files. The number is the sequence number of the watermark. */
#define SET_ASIDE_DAMAGED_NAME "damaged-%" PRIu64

/* That for an AOF which was incomplete when its server was stopped. */
#define SET_ASIDE_INCOMPLETE_NAME "incomplete-aof"

/*
 * Keeps the data files in the subdirectory `name`, unless it exists already. They also
 * stay in place. `settings` are the pairs of REDIS_DATA_FILE. Returns 0, -ENODATA if there are no
 * files, or another -errno. This may block for as long as it takes to copy them.
 */
[[nodiscard]] int set_aside_links(const struct privileges *user, const struct strlist *settings,
                                  const char *name);

#endif
