// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state that the Redis agent keeps between actions, with one file per fact.
 *
 * The run directory is empty after a boot. Besides the flag files that are defined below, it has:
 *   endpoint        "HOST PORT LOCAL" of this node's server, where LOCAL is the address for local
 *                   connections; also read by the Sentinel agent and sentinel-feed
 *   auth            the paths of auth_file and redis.conf, for the Sentinel agent
 *   credentials     the versions of these files that redis-watch was last asked to read
 *   crashes         the times of recent crashes
 *   crash-reported  the pid of the last primary whose failure a monitor has reported
 *   crash-pending   the pid of a primary whose crash is not in Pacemaker's fail count yet
 *   stored          the age and condition of the data files at startup (stored.h)
 *   last-save       the duration of the last background save (last_save.h)
 *   users           a hash of each ACL user that the files defined when the server started
 *   watch.params    the parameters of redis-watch; the Sentinel agent reads down_after from it
 *   process         the server's process (lib/ha/resource/process.h)
 *
 * The state directory survives a reboot. It has:
 *   priority        the user's replica-priority
 *   min-replicas    the user's min-replicas-to-write
 *   data            the file settings with which the server last ran (data_files.h)
 *   set-aside       the ID of the last request of `redis-ha restore` that this node carried out
 *   rejected-writes whether the dataset is incomplete (watch/monitor/rejected_writes.c)
 */
#ifndef RHA_COMMON_REDIS_STATE_FILES_H
#define RHA_COMMON_REDIS_STATE_FILES_H

#include "lib/ha/redis_resource/data_files.h"
#include "lib/ha/redis_resource/file_conflicts.h"
#include "lib/ha/redis_resource/probe.h"
#include "lib/ha/redis_resource/stored.h"
#include "lib/ha/resource/state_file.h"

#define REDIS_USERS_FILE "users"

/* Flags are files in the run directory. A flag is set if its file exists. */

/* The agent's last role change was a promotion. */
#define REDIS_FLAG_PROMOTED "promoted"
/* The server has not been promoted since the last start action. */
#define REDIS_FLAG_STARTED "unpromoted-since-start"
/* Pacemaker's history no longer has that start, but may still have the failure that caused it. */
#define REDIS_FLAG_CHECK_HISTORY "check-history"
/* A crashed server is to be restarted as soon as its port is free. */
#define REDIS_FLAG_RESTART "restart"
/* The `appendonly` setting of redis.conf is to be applied once the server has loaded its data. */
#define REDIS_FLAG_APPENDONLY "appendonly"
/* redis-watch has made the server the primary, but Pacemaker has not promoted it yet. */
#define REDIS_FLAG_EARLY "early"
/* That server is only a read-only interim primary. The name dates from release 1.0.0. */
#define REDIS_FLAG_INTERIM "mute"
/* The server uses TLS. The Sentinel agent reads this flag too. */
#define REDIS_FLAG_TLS "tls"

bool redis_flag_is_set(const struct redis_server *server, const char *flag);
/* Sets or clears a flag. A failure is logged. */
void redis_flag_set(const struct redis_server *server, const char *flag, bool value);

/*
 * Saves the server's endpoint, the paths of its credentials and the user's replication settings for
 * other programs. Returns 0 or -errno. A failure is logged.
 */
int redis_save_endpoint(const struct redis_server *server);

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
 * Returns true if REDIS_FLAG_PROMOTED or REDIS_FLAG_EARLY was set for the process that is running
 * now. A flag can outlive its process, because a demotion restarts a crashed primary before it
 * clears the flags.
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

/*
 * Returns the exit reason for a crash loop, or NULL if there are too few crashes. The caller frees
 * it.
 */
char *redis_crashes_reason(size_t crashes);

/*
 * Saves the exit reason of this recurring monitor, which is NULL if it has none. Returns true if it
 * replaces a different reason. Pacemaker records a new reason only when the exit code changes, so
 * the caller must then report one success in between.
 */
bool redis_reason_needs_reset(const struct redis_server *server, const char *reason);

#endif
