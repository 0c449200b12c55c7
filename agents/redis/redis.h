// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the actions do with the server, once they have looked at it: a part for each file.
 */
#ifndef RHA_REDIS_REDIS_H
#define RHA_REDIS_REDIS_H

#include "common/redis/log_parser.h"
#include "common/redis/probe.h"
#include "common/redis/watch_client.h"

/* ---- start.c: the start, as a replica wherever somebody else decides who is the primary ---- */

/* The server's own output, in the run folder. Caller frees. */
char *redis_output_path(const struct redis_server *server);

/*
 * Launches the server without waiting for it: redis_probe() gives it a moment to listen, and then
 * redis_set_replication_credentials() is due. The server before it must be gone, not just dying
 * (proc_is_dying). OCF_SUCCESS with the process in *id, else the reason is given.
 */
enum ocf_exit redis_launch(const struct redis_server *server, struct proc_id *id);
/*
 * Launches the server, once the one before it has given back its port, and returns when it answers,
 * loading or not. OCF_SUCCESS with the last look in *view; else the reason is given, and the server
 * was ended again.
 */
enum ocf_exit redis_launch_and_wait(const struct redis_server *server, struct deadline deadline,
                                    struct redis_view *view);

/* What to do with the data of a server that has ended since they are damaged, as its log says;
 * NULL: it does not, or nobody else has them. It may load them for a while before it finds that.
 * Caller frees. */
char *redis_damage(const struct redis_server *server);

/* The end of its log, or of its output where it has none. Caller frees. */
char *redis_log_tail(const struct redis_server *server);

/* Tells the server the replication user of auth_file, which redis.conf does not have. Over the
 * connection, since anybody can read a command line; each new process needs it. A failure is
 * logged. */
void redis_set_replication_credentials(const struct redis_server *server, struct redis_view *view,
                                       struct deadline deadline);

/* ---- stop.c: the end ---- */

/*
 * Ends the process of `view`: by SHUTDOWN, else by TERM, else by KILL, within the action's time.
 * OCF_SUCCESS: it is gone, or dying when that time was up (proc_terminate); else the reason is
 * given.
 */
enum ocf_exit redis_shutdown(const struct redis_server *server, struct redis_view *view);

/* ---- crash_report.c: gets each crash of a primary into Pacemaker's fail count, once ---- */

/*
 * A monitor calls this when it finds the promoted server crashed or hung. It waits until the watch
 * has decided how Pacemaker is to learn of that, and never returns REDIS_FAILURE_WAIT.
 */
enum redis_failure_advice redis_crash_await_advice(const struct redis_server *server);
/* Records that a monitor is about to report the failure of the process in `view`. */
void redis_crash_set_reported(const struct redis_server *server, const struct redis_view *view);
/* A demotion calls this when it has restarted the crashed process in `view`. Unless a monitor has
 * reported that crash, it is left for redis_crash_pending_reason(). */
void redis_crash_set_recovered(const struct redis_server *server, const struct redis_view *view);
/*
 * Returns the exit reason with which the monitor is to report such a crash once the role has moved,
 * or NULL if nothing is due. The caller frees it.
 */
char *redis_crash_pending_reason(const struct redis_server *server,
                                 const struct redis_watch_status *word);
/* Adds that crash to the fail count. If this fails, the crash remains pending. */
void redis_crash_count_pending(const struct redis_server *server);

/* ---- role.c: promotion and demotion, whatever state the server is in. Where a redis-watch stands
 * by (redis_server_is_watched), the role of a server that runs changes by the watch's hand alone
 * ---- */

/* Each returns OCF_SUCCESS, or another code whose reason is given. `view` is the last look at the
 * server, `word` what its watch says of it. */

enum ocf_exit redis_promote_server(const struct redis_server *server, struct redis_view *view);
enum ocf_exit redis_demote_server(const struct redis_server *server,
                                  const struct redis_watch_status *word, struct redis_view *view);

/* Pacemaker promotes no plain resource. Its redis.conf may have it begin as a replica of nobody, as
 * that of the examples does: then it is made the primary. */
enum ocf_exit redis_promote_plain(const struct redis_server *server, struct redis_view *view);

/*
 * A primary that crashed is started again as a replica of nobody: that is the state of a demoted
 * server, so Pacemaker goes on with the promotion of another instead of recovering this one first.
 *
 * If it cannot be started, or crashes repeatedly, it stays down. Returns then
 *   OCF_SUCCESS      a watch runs: another server is promoted first, and the next monitor reports
 *   OCF_NOT_RUNNING  no watch runs
 */
enum ocf_exit redis_demote_crashed(const struct redis_server *server,
                                   const struct redis_watch_status *word, struct redis_view *view);
/* A server that hangs is killed, for it would carry out the writes in its sockets when it wakes.
 * Then as redis_demote_crashed(). */
enum ocf_exit redis_demote_hung(const struct redis_server *server,
                                const struct redis_watch_status *word, struct redis_view *view);

/* ---- monitor_answer.c: what a monitor answers for each state of the server. Pure ---- */

/* All that the answer depends on. Pointers are the caller's. */
struct redis_monitor_input {
    enum redis_mode mode;
    int port;
    int64_t down_after_ms;
    bool is_probe;
    bool promoted; /* the agent's last change of role was a promotion */
    const struct redis_view *view;
    const struct redis_watch_status *word;
    int64_t silent_ms;   /* how long the server has given no answer */
    bool unlinked;       /* of a replica: its link is lost, and not just for a moment */
    size_t crashes;      /* of a server that crashed: how many there were lately */
    const char *damage;  /* what to do with the data of such a server; NULL: nothing */
    const char *refusal; /* of a primary: why it took no write; NULL: it did, or was not tried */
    const char *unsaved; /* why it cannot save its data; NULL: it can */
    /* Of a replica without a link: the last warning about that. Of a primary: what to do, since it
     * cuts off the full copies of replicas. NULL: nothing of that is in the log. */
    const char *log;
};

/* The exit code, with *reason (caller frees), which is NULL for plain success. */
enum ocf_exit redis_monitor_result(const struct redis_monitor_input *findings, char **reason);

/*
 * True if the server leads early, or did: its role is not yet the one that Pacemaker gave it. That
 * is no failure, which would have the server restarted: the promotion score makes Pacemaker's
 * follow.
 */
bool redis_role_will_follow(const struct redis_monitor_input *findings);

/* ---- monitor.c: the work of a monitor and of a probe ---- */

/* `view` is a look at the server just before. Returns the monitor's exit code, its reason given. */
enum ocf_exit redis_monitor_server(const struct redis_server *server, struct redis_view *view);

/* ---- status_without_watch.c: the node attributes by which the cluster sees this server,
 * `<redis>-status` and the promotion score `master-<redis>`. The agent writes them only while no
 * redis-watch does, which knows better ---- */

/* Publishes the status, and a score by which this server is not promoted. */
void redis_status_publish(const struct redis_server *server, const struct redis_view *view);
/* Publishes the status `down`, and removes the score. */
void redis_status_publish_stopped(const struct redis_server *server);

/* The replica has heard from its primary lately. At OCF_CHECK_LEVEL 10 "lately" is stricter. */
bool redis_has_link(const struct redis_server *server, const struct redis_info *info);

#endif
