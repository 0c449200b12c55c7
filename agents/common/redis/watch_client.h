// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The agent's side of redis-watch, the resident program beside each server of a promotable clone.
 * The agent launches it, ends it, and asks it over a socket in the run folder, one line each way:
 *
 *   ping                               done STATE [WHY]
 *   reload, promote MS, demote MS,     done, or: refused WHY
 *     stop MS (MS: the time there is)
 *   failure INTERVAL_MS                done ADVICE
 *   give-up NODE, force NODE, move NODE, runs NODE   redis-ha's, see watch/agent.c
 *
 *   drop                               the same: sentinel-feed's, after another server was promoted
 */
#ifndef RHA_COMMON_REDIS_WATCH_CLIENT_H
#define RHA_COMMON_REDIS_WATCH_CLIENT_H

#include "common/helper.h"
#include "common/redis/server.h"

#define REDIS_WATCH_EPOCHS "epochs" /* in state_dir */

/* What the watch knows of this node's server that a look at the server does not show. */
enum redis_watch_state {
    REDIS_WATCH_NONE,       /* no watch runs, or it gives no answer */
    REDIS_WATCH_OK,         /* nothing to tell */
    REDIS_WATCH_MOVING,     /* no server leads for the moment */
    REDIS_WATCH_PAUSED,     /* a primary that may take no writes, and not just for a moment */
    REDIS_WATCH_NO_PRIMARY, /* no server leads, and not just for a moment */
    REDIS_WATCH_CHOSEN,     /* a server is to lead, and Pacemaker has yet to promote it */
    REDIS_WATCH_HUNG,       /* two witnesses get no answer from this server */
    REDIS_WATCH_DEPOSED,    /* a primary whose epoch is over */
    REDIS_WATCH_REJECTING,  /* this server refuses a command for good; maybe no watch runs */
    /* The server leads early, and Pacemaker's role follows. Until then the role that Pacemaker gave
     * stands, whatever the server's own role is. */
    REDIS_WATCH_EARLY,
    REDIS_WATCH_STATES
};
extern const char *const redis_watch_state_names[REDIS_WATCH_STATES];

struct redis_watch_status {
    enum redis_watch_state state;
    char reason[REQUEST_LINE_SIZE]; /* an exit reason can end with it; "" if there is nothing to say
                                     */
};
/* Asks a watch that runs; launches none. */
void redis_watch_query(const struct redis_server *server, struct redis_watch_status *word);
/*
 * The same, but launches the watch if it does not run, and kills it first if it gives no answer. A
 * failure is logged, and *word is REDIS_WATCH_NONE. Beside a server that refuses its commands it is
 * not launched, since it stops a primary that it cannot pause: REDIS_WATCH_REJECTING.
 */
void redis_watch_ensure_running(const struct redis_server *server, struct redis_watch_status *word);

/* What a monitor is to do when it finds the promoted server crashed or hung (watch/failure.c). */
enum redis_failure_advice {
    REDIS_FAILURE_MOVING, /* The promotion score has dropped, so Pacemaker is moving the role. */
    REDIS_FAILURE_WAIT,   /* Ask again in a moment. */
    REDIS_FAILURE_REPORT, /* Report the failure now. */
    REDIS_FAILURE_SKIP,   /* Leave the report to the monitor whose on-fail is to apply. */
    REDIS_FAILURE_ADVICES
};
extern const char *const redis_failure_advice_names[REDIS_FAILURE_ADVICES];

/* Asks the watch on behalf of the running monitor. Returns REDIS_FAILURE_MOVING if the watch does
 * not respond by the deadline, or belongs to a release that does not know the request. */
enum redis_failure_advice redis_watch_query_failure(const struct redis_server *server,
                                                    struct deadline deadline);

enum redis_watch_reply {
    REDIS_WATCH_DONE,
    REDIS_WATCH_REFUSED,
    REDIS_WATCH_ABSENT, /* no watch runs, or it gives no answer */
};

/* `promote` or `demote`, which the watch carries out and confirms. *reason (caller frees) is NULL
 * with REDIS_WATCH_DONE. */
enum redis_watch_reply redis_watch_request(const struct redis_server *server, const char *action,
                                           char **reason);
/* Gives a watch that runs the reloadable parameters, and where the server listens, if they have
 * changed. */
void redis_watch_reload(const struct redis_server *server);
/* Before the server is ended: the watch hands the role over and notes the last position. */
void redis_watch_announce_stop(const struct redis_server *server);

#endif
