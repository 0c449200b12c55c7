// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state files of a Redis resource that describe its server and its role. See also
 * docs/dev/formats.md.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_STATE_FILES_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_STATE_FILES_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/state_file.h"

/*
 * This file in the state directory has the file settings with which the server last ran, as
 * KEY=VALUE lines. The server's user controls these values, so root must not trust them as paths.
 * There are five more keys:
 *   newest  "aof" or "rdb", whichever has all writes
 *   extent  "BASE LAST SIZE" of the append-only files (struct redis_extent)
 *   ended   "saved" after a clean shutdown, otherwise "no"
 *   twins   Identifies an RDB file and an AOF that a clean shutdown has left with the same data
 *   damaged The sequence number of a watermark whose extent the last start has not loaded
 */
#define REDIS_DATA_FILE "data"

/* Returns true if the pairs from REDIS_DATA_FILE show that the server saved its data and exited. */
static inline bool redis_data_had_clean_shutdown(const struct strlist *recorded)
{
    return str_eq(strlist_lookup(recorded, "ended"), "saved");
}

/* This file in the run directory has a struct redis_stored. */
#define REDIS_STARTUP_FILE "startup"

/* Returns true if the agent's last role change was a promotion. */
bool redis_is_promoted(const struct redis_server *server);
/* Returns the number of other Redis resources that Pacemaker has promoted on this node. */
size_t redis_count_other_primaries(const struct ocf_context *context);
/* Records a role change. A failure is logged. */
void redis_set_promoted(const struct redis_server *server, bool is_promoted);

/*
 * Records whether redis-watch has made the server the primary ahead of Pacemaker, and whether that
 * is only a read-only interim primary. A failure is logged.
 */
void redis_set_promoted_early(const struct redis_server *server, bool is_early, bool is_interim);

/* How to reach the local server. The members are as in struct redis_server, or empty. */
struct redis_saved_endpoint {
    char address[HOST_SIZE], local[HOST_SIZE];
    int port;
    bool uses_tls;
    char config[PATH_MAX], auth_file[PATH_MAX];
};

/*
 * Reads what redis_save_endpoint() has saved. Returns false, with all zeros, if there is nothing.
 */
bool redis_read_endpoint(const char *run_dir, struct redis_saved_endpoint *saved);

/*
 * Saves the server's endpoint, the paths of its credentials and the user's replication settings for
 * other programs. Returns 0 or -errno. A failure is logged.
 */
[[nodiscard]] int redis_save_endpoint(const struct redis_server *server);

/* Returns false if the server of a clone was adopted and its endpoint has yet to be saved. */
bool redis_has_saved_endpoint(const struct redis_server *server);

/* Loads the saved address and port. `local` is loaded only between `start` and `stop`. */
void redis_load_endpoint(struct redis_server *server);

/*
 * Returns true if redis-watch has made the server the primary ahead of Pacemaker. This remains true
 * for a read-only interim primary after Pacemaker has promoted it, since it may have to stay
 * read-only. Only redis-watch uses this.
 */
bool redis_was_promoted_early(const struct redis_server *server);

/*
 * Returns true if a promotion, early or not, was recorded for the process that is running now. A
 * record can outlive its process, because a demotion first restarts a crashed primary.
 */
bool redis_process_was_primary(const struct redis_server *server);

/*
 * Returns true if the process was started before this resource's last server saved its data and
 * exited. Such a process has stale data, and would overwrite the newer files with it.
 */
bool redis_process_is_outdated(const struct ocf_context *context, const struct proc_id *id);

/*
 * Sets `priority` and `min_replicas` to the values that the user configured for replica-priority
 * (default 100) and min-replicas-to-write (default 0).
 */
void redis_load_user_settings(struct redis_server *server);

/*
 * Returns how often the server has crashed in the last ten minutes. After repeated crashes a
 * demotion no longer restarts it and leaves the recovery to Pacemaker.
 */
size_t redis_crashes_count(const struct redis_server *server);

/* Records a crash that was just detected, and returns the new count. */
size_t redis_crashes_add(const struct redis_server *server);

void redis_crashes_clear(const struct redis_server *server);

/*
 * Returns the exit reason for a crash loop, or NULL if there are too few crashes. The caller frees
 * it.
 */
char *redis_crashes_reason(size_t crashes);

#endif
