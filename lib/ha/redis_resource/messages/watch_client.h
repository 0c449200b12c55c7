// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent's interface to redis-watch, the helper daemon of each instance of a promotable clone.
 * Requests go over a socket in the run directory. Requests and replies are single lines:
 *
 *   Request                           Reply
 *   ping                              done STATE [REASON]
 *   reload                            done | refused REASON
 *   password                          done
 *   promote MS, demote MS, stop MS    done | refused REASON    (MS is the time limit)
 *   failure INTERVAL_MS               done ADVICE
 *   ring RECENT_MS                    done changing | done stable
 *   recovery                          done urgent | done
 *   source                            done present | done
 *
 * The same socket serves `give-up NODE`, `force NODE`, `move NODE` and `runs NODE` from redis-ha,
 * and `drop`, which sentinel-feed sends after another server has been promoted.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_WATCH_CLIENT_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_WATCH_CLIENT_H

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/helper.h"

#define REDIS_WATCH_EPOCHS "epochs" /* A file in the state directory. */

/* What redis-watch knows about the local server in addition to what a probe shows. */
enum redis_watch_state {
    REDIS_WATCH_NONE,       /* redis-watch is not running or does not respond. */
    REDIS_WATCH_OK,         /* There is nothing to report. */
    REDIS_WATCH_MOVING,     /* There is briefly no primary. */
    REDIS_WATCH_PAUSED,     /* The server is a primary whose writes have been paused for a while. */
    REDIS_WATCH_NO_PRIMARY, /* There has been no primary for a while. */
    REDIS_WATCH_ELECTED,    /* A server has been elected, but Pacemaker has not promoted it yet. */
    REDIS_WATCH_HUNG,       /* Two witnesses get no response, and the server may be killed. */
    REDIS_WATCH_DEPOSED,    /* The server is a primary whose epoch has ended. */
    /* The server permanently rejects a required command. redis-watch may not be running. */
    REDIS_WATCH_REJECTING,
    /*
     * An early promotion is in progress. Until Pacemaker catches up, the monitor reports the role
     * that Pacemaker assigned, regardless of the server's actual role.
     */
    REDIS_WATCH_EARLY,
    REDIS_WATCH_STATES
};

/* The keywords for these states in the reply to `ping`. */
extern const char *const redis_watch_state_names[REDIS_WATCH_STATES];

struct redis_watch_status {
    enum redis_watch_state state;
    char reason[REQUEST_LINE_SIZE]; /* Text for an exit reason, which may be empty. */
};

/* Queries the status. This does not start redis-watch. */
void redis_watch_query(const struct redis_server *server, struct redis_watch_status *status);

/*
 * Queries the status, after starting redis-watch if it is not running or replacing it if it does
 * not respond. A failure is logged and results in REDIS_WATCH_NONE.
 *
 * If the server rejects a required command, redis-watch is not started, because it would terminate
 * a primary that it cannot pause. The state is then REDIS_WATCH_REJECTING.
 */
void redis_watch_ensure_running(const struct redis_server *server,
                                struct redis_watch_status *status);

/* What a monitor is to do when it finds the promoted server crashed or hung. */
enum redis_failure_advice {
    REDIS_FAILURE_MOVING, /* The promotion score has dropped, so Pacemaker is moving the role. */
    REDIS_FAILURE_WAIT,   /* Query again in a moment. */
    REDIS_FAILURE_REPORT, /* Report the failure now. */
    REDIS_FAILURE_SKIP,   /* Leave the report to the monitor whose on-fail is to apply. */
    REDIS_FAILURE_ADVICES
};
extern const char *const redis_failure_advice_names[REDIS_FAILURE_ADVICES];

/*
 * Requests advice for the running monitor. Returns REDIS_FAILURE_MOVING if redis-watch does not
 * respond by the deadline.
 */
enum redis_failure_advice redis_watch_query_failure(const struct redis_server *server,
                                                    struct deadline deadline);

/*
 * Returns true if Corosync's ring is stalled, or has changed within the last `recent_ms`. This can
 * take half a second. Returns false if redis-watch does not respond or does not know the request.
 */
bool redis_watch_is_ring_changing(const struct ocf_context *context, int64_t recent_ms);

/*
 * Returns true if clients cannot write, and another node's server has crashed or hangs. Returns
 * false if redis-watch does not respond by the deadline.
 */
bool redis_watch_is_recovery_urgent(const struct redis_server *server, struct deadline deadline);

/* Returns protocol_has_source(), or false if redis-watch does not respond at once. */
bool redis_watch_has_source(const struct redis_server *server);

enum redis_watch_reply {
    REDIS_WATCH_DONE,
    REDIS_WATCH_REFUSED,
    REDIS_WATCH_ABSENT, /* redis-watch is not running or does not respond. */
};

/*
 * Requests the action "promote" or "demote", and waits until redis-watch has completed it. *reason
 * is NULL with REDIS_WATCH_DONE, and otherwise a message that the caller frees.
 */
enum redis_watch_reply redis_watch_request(const struct redis_server *server, const char *action,
                                           char **reason);

/* Makes a running redis-watch reload if the parameters or the server's endpoint have changed. */
void redis_watch_reload(const struct redis_server *server);

/*
 * Makes a running redis-watch reread the password if its files have changed, so that it and
 * redis-gate have the new one before the old one is removed. Call this only after the server has
 * accepted the password in these files.
 */
void redis_watch_update_password(const struct redis_server *server);

/* Lets redis-watch hand over the primary role and persist the last offset before a shutdown. */
void redis_watch_announce_stop(const struct redis_server *server, enum redis_watch_state state);

#endif
