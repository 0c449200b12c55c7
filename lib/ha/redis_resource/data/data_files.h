// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks where the server keeps its data, so that a restart loads the most recent files.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_DATA_FILES_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_DATA_FILES_H

#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ocf/ocf.h"
#include <time.h>

struct redis_info;
struct redis_server;
struct redis_view;

/*
 * Runs the checks that precede a start: no other server uses the same files, and no newer data is
 * left in a previous location. It then selects the file to load, and appends any options that this
 * requires to *options. Returns OCF_SUCCESS, or sets an exit reason that names the setting to
 * change. With `has_source`, a primary has all that the files have, so they need not be loaded.
 */
enum ocf_exit redis_data_prepare(const struct redis_server *server, bool has_source,
                                 struct strlist *options);

/* Returns true if the last server has skipped an AOF that is still there. See aof_skip.h. */
bool redis_data_is_hidden(const struct redis_server *server);

/* Deletes or restores that AOF. Neither a server nor a gate may be running. Returns 0 or -errno. */
[[nodiscard]] int redis_data_unhide(const struct redis_server *server);

/*
 * Returns true if a server that was started from an AOF has rejected commands of it, and has not
 * been refilled since. CONFIG RESETSTAT clears the server's own count, so the first program that
 * sees the errors records them for all others.
 */
bool redis_data_track_load_errors(const struct redis_server *server, const struct redis_info *info);

/* This is the same for any server, and is false unless it has finished loading. */
bool redis_data_has_load_errors(const struct redis_server *server, const struct redis_view *view);

/* Returns true if a server that was started from its shutdown's RDB file may still lack its AOF. */
bool redis_data_awaits_aof(const struct redis_server *server);

/* Returns true if the AOF of a connected server is seen to lack a file or some of its writes. */
bool redis_data_has_incomplete_aof(const struct redis_server *server,
                                   const struct redis_view *view);

/* Returns true if the next start may load an AOF. */
bool redis_data_uses_aof(const struct redis_server *server);

/*
 * Tests a write to the data directory as the server's user. Returns -EIO, -EROFS or 0. The result
 * is also 0 without a redis.conf, and for a lack of space, which has findings of its own.
 */
[[nodiscard]] int redis_data_test_storage(const struct redis_server *server);

/*
 * Applies the persistence settings of redis.conf that the start has overridden, once the server has
 * a complete dataset. A failure is logged, and the next monitor retries.
 */
void redis_data_end_overrides(const struct redis_server *server, const struct redis_view *view);

/*
 * Records for the next start that the server is running and where it keeps its data, which CONFIG
 * SET may have changed. This must be called before the server is shut down.
 */
void redis_data_record(const struct redis_server *server, const struct redis_view *view);

/*
 * Records that the server has exited after a shutdown that was requested at `requested`. `view` is
 * the last probe before the shutdown.
 */
void redis_data_record_shutdown(const struct redis_server *server, const struct redis_view *view,
                                time_t requested);

/*
 * Checks whether a restart would change the server's port, data location or persistence mode.
 * Returns a message with the first such setting and its current value, which the caller frees, or
 * NULL if none was found. It also calls redis_data_record().
 */
char *redis_data_changes(const struct redis_server *server, const struct redis_view *view);

/* Calls redis_find_file_conflict() with the current settings of redis.conf. */
char *redis_data_find_conflict(const struct redis_server *server, bool may_be_shared);

#endif
