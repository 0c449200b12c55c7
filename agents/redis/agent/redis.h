// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The internal interfaces of the Redis agent, grouped by the file that implements them.
 *
 * In all of them, `view` is the latest probe of the server and `watch` is the status that its
 * redis-watch has reported. A function that returns an OCF error code has set the exit reason.
 */
#ifndef RHA_REDIS_AGENT_REDIS_H
#define RHA_REDIS_AGENT_REDIS_H

#include "lib/ha/redis_resource/messages/watch_client.h"
#include "lib/ha/redis_resource/running/log_parser.h"
#include "lib/ha/redis_resource/running/probe.h"

/* ---- start.c ---- */

/*
 * Starts the server without waiting for it and stores its process in *id. The previous process
 * must have released its port (see proc_is_dying()). Once redis_probe() finds the server
 * responding, redis_set_replication_credentials() must be called.
 */
enum ocf_exit redis_launch(const struct redis_server *server, struct proc_id *id);

/* Brings back an AOF that the last server has skipped, or sets the exit reason. It has exited. */
enum ocf_exit redis_unhide_aof(const struct redis_server *server);

/* Asks redis-watch, before it is stopped, whether a launch that follows may skip the AOF. */
void redis_remember_source(const struct redis_server *server);

/*
 * Waits until the previous process has released the port, starts the server, and waits until it
 * responds; it may still be loading then. *view is updated. An unusable server is stopped again.
 */
enum ocf_exit redis_launch_and_wait(const struct redis_server *server, struct deadline deadline,
                                    struct redis_view *view);

/*
 * Returns advice if the log shows that the server exited because of corrupt data files, which it
 * may only notice after loading for a while. Returns NULL otherwise, and also if the resource has
 * no replicas to resynchronize from. The caller frees the text.
 */
char *redis_corruption_advice(const struct redis_server *server);

/* Returns the exit reason if the data directory rejects a write, or NULL. The caller frees it. */
char *redis_storage_reason(const struct redis_server *server);

/*
 * Returns the end of the server's log, or of its output if it has no log file. The caller frees it.
 */
char *redis_log_tail(const struct redis_server *server);

/*
 * Sets the replication credentials from auth_file, which every new process needs because redis.conf
 * does not have them. They are sent with CONFIG SET, since any user can read a command line. A
 * failure is logged.
 */
void redis_set_replication_credentials(const struct redis_server *server, struct redis_view *view,
                                       struct deadline deadline);

/* ---- stop.c ---- */

/*
 * Stops the process in `view` before the action times out, escalating from SHUTDOWN to SIGTERM and
 * SIGKILL. Returns OCF_SUCCESS if it has exited, or is dying at the deadline (see
 * proc_terminate()).
 */
enum ocf_exit redis_shutdown(const struct redis_server *server, struct redis_view *view);

/* ---- rescue.c ---- */

/*
 * Saves the dataset of a connected server that cannot save it, as the RDB file of the configured
 * directory or else in the state directory. This ends redis-watch, and the server must be
 * stopped afterwards. Returns 0 or -errno, and logs a failure.
 */
[[nodiscard]] int redis_rescue_dataset(const struct redis_server *server, struct redis_view *view,
                                       struct deadline deadline);

/* ---- crash_report.c ---- */

/*
 * A monitor calls this when it finds the promoted server crashed or hung. It waits until
 * redis-watch has decided how Pacemaker is to learn of that, and never returns REDIS_FAILURE_WAIT.
 */
enum redis_failure_advice redis_crash_await_advice(const struct redis_server *server);

/* Records that a monitor is about to report the failure of the process in `view`. */
void redis_crash_set_reported(const struct redis_server *server, const struct redis_view *view);

/*
 * A demotion calls this when it has restarted the crashed process in `view`. Unless a monitor has
 * reported that crash, it is left for redis_crash_pending_reason().
 */
void redis_crash_set_recovered(const struct redis_server *server, const struct redis_view *view);

/*
 * Returns the exit reason with which the monitor is to report such a crash once the role has moved,
 * or NULL if nothing is due. The caller frees it.
 */
char *redis_crash_pending_reason(const struct redis_server *server,
                                 const struct redis_watch_status *watch);

/* Adds that crash to the fail count. If this fails, the crash remains pending. */
void redis_crash_count_pending(const struct redis_server *server);

/* ---- past_failure.c ---- */

/* These record a successful start and a successful promotion. */
void redis_past_failure_on_start(const struct redis_server *server);
void redis_past_failure_on_promote(const struct redis_server *server);

/*
 * Returns the exit reason of a degraded result that is to replace a recovered failure in
 * Pacemaker's history, or NULL if none is due. The caller frees it.
 */
char *redis_past_failure_reason(const struct redis_server *server);

/* ---- role.c ---- */

/*
 * These implement the actions for a server in any state. If the server has a redis-watch, the role
 * change is delegated to it.
 */
enum ocf_exit redis_promote_server(const struct redis_server *server, struct redis_view *view);
enum ocf_exit redis_demote_server(const struct redis_server *server,
                                  const struct redis_watch_status *watch, struct redis_view *view);

/*
 * Makes the server of a plain resource a primary if it is a detached replica, as it is with the
 * example redis.conf. Pacemaker never runs `promote` for such a resource. A retired server stays a
 * replica, because a cluster has taken over its writes.
 */
enum ocf_exit redis_promote_plain(const struct redis_server *server, struct redis_view *view);

/*
 * Demotes a crashed primary by restarting it as a detached replica. Pacemaker then proceeds to
 * promote another server instead of recovering this one first.
 *
 * A server that cannot be started, or that crashes repeatedly, stays down. If redis-watch is
 * running, the result is still OCF_SUCCESS, and a later monitor reports the failure. Otherwise it
 * is OCF_NOT_RUNNING.
 */
enum ocf_exit redis_demote_crashed(const struct redis_server *server,
                                   const struct redis_watch_status *watch, struct redis_view *view);

/*
 * Kills a hung primary and then calls redis_demote_crashed(). If it were left running, it would
 * execute the writes queued in its sockets when it resumes.
 */
enum ocf_exit redis_demote_hung(const struct redis_server *server,
                                const struct redis_watch_status *watch, struct redis_view *view);

/* ---- monitor_result.c ---- */

/* Everything that the result of a monitor depends on. The caller owns the pointers. */
struct redis_monitor_input {
    enum redis_mode mode;
    int port;
    int64_t down_after_ms;
    bool is_probe;
    bool promoted; /* The agent's last role change was a promotion. */
    const struct redis_view *view;
    const struct redis_watch_status *watch;
    int64_t unresponsive_ms;       /* How long the server has not responded. */
    bool link_lost;                /* A replica's link has been down beyond the grace period. */
    size_t crashes;                /* The number of recent crashes, if the server has crashed. */
    const char *corruption_advice; /* Its data files or their directory are unusable, or NULL. */
    const char *write_error;       /* Why a primary rejected the test write, or NULL. */
    const char *save_error;        /* Why the server cannot save its data, or NULL. */
    /*
     * From redis_log_link_error() for a replica or redis_log_aborted_sync() for a primary, or NULL.
     */
    const char *log;
};

/*
 * Returns the exit code. *reason is the exit reason, which the caller frees, or NULL if it has
 * none.
 */
enum ocf_exit redis_monitor_result(const struct redis_monitor_input *input, char **reason);

/*
 * Returns true if the server's role differs from Pacemaker's because of an early promotion. This
 * must not be reported as a failure, which would restart the server. The promotion score will make
 * Pacemaker catch up.
 */
bool redis_role_change_is_pending(const struct redis_monitor_input *input);

/* ---- monitor.c ---- */

/* Runs a monitor or a probe, and returns its exit code. */
enum ocf_exit redis_monitor_server(const struct redis_server *server, struct redis_view *view);

/* Works like last_failure_correct(), but adds no degraded result around a ring change. */
enum ocf_exit redis_finish_monitor(const struct ocf_context *context, enum ocf_exit result);

/* ---- status_without_watch.c ---- */

/*
 * Publishes the node attribute `<redis>-status` and a promotion score that prevents a promotion.
 * The agent does this only while redis-watch, which has better information, is not running.
 */
void redis_status_publish(const struct redis_server *server, const struct redis_view *view);

/* Publishes the status `down` and removes the promotion score. */
void redis_status_publish_stopped(const struct redis_server *server);

/*
 * Returns true if the replica has recently received traffic from its primary. The limit is stricter
 * at OCF_CHECK_LEVEL 10.
 */
bool redis_has_link(const struct redis_server *server, const struct redis_info *info);

#endif
