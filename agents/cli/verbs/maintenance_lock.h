// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The maintenance lock of `restart` and `restore`.
 */
#ifndef RHA_CLI_VERBS_MAINTENANCE_LOCK_H
#define RHA_CLI_VERBS_MAINTENANCE_LOCK_H

#include "cli/facts.h"
#include "cli/support/cli.h"

/*
 * To stop servers of a resource one operator at a time has hold of it: by a constraint, which keeps
 * Redis off the nodes that he wants. It ends by itself, a minute after its last renewal, so servers
 * come back even if this command is killed.
 */
struct maintenance_lock {
    struct report report; /* the last one that was asked for */
    /* The next two take effect at the next lock_ban(). */
    bool bans_promotion_only;  /* Redis may run on the banned nodes, but not be promoted there. */
    const char *expression_id; /* An ID in the constraint for agents to find; NULL: the default. */
    bool ignores_signals;      /* If set, lock_keep_alive() is true even after a signal. */
    bool tolerates_paused_primary; /* If set, lock_wait_replicating() does not wait for writes. */
    /* The rest is hold.c's. */
    char clone[REPORT_NAME_SIZE];
    bool on_others;
    const char *node;
    int64_t renewed_ms; /* 0: there is no constraint */
};

/*
 * Returns an exit code, and says why it is not CLI_DONE. No server is touched yet. From here on
 * INT, TERM and HUP do not end this process: lock_keep_alive() tells of them.
 */
int lock_begin(struct maintenance_lock *hold, const char *resource);
/* These are the two parts of lock_begin(), for a caller that has checked the facts itself. They
 * need no local redis-watch. lock_acquire() returns an exit code and prints the reason. */
int lock_acquire(struct maintenance_lock *hold, const struct facts *facts);
void catch_interrupts(void);
/* If that fails the constraint ends by itself. */
void lock_release(struct maintenance_lock *hold);

/* Keeps Redis off `node`, or off all others if `on_others`. NULL is a node that there is not: Redis
 * may run everywhere, or nowhere. `node` stays the caller's. False: somebody else has hold now, or
 * Pacemaker gives no answer. */
bool lock_ban(struct maintenance_lock *hold, bool on_others, const char *node);
/* The same, and waits until the servers there have ended. */
bool lock_stop_servers(struct maintenance_lock *hold, bool on_others, const char *node);
/* Until the server there follows, as long as it gives a sign of life. False: in vain. `name` must
 * not be part of the report, which is asked for anew. */
bool lock_wait_replicating(struct maintenance_lock *hold, const char *name);
/* Runs one of Pacemaker's tools. 0, -errno or its exit code. */
int run_pacemaker_tool(const char *const *argv);
/* To be called at least each 30 s. False: this process was asked to end. */
bool lock_keep_alive(struct maintenance_lock *hold);
/* Calls lock_keep_alive(), and has the signature of a callback. */
bool lock_keep_alive_callback(void *hold);

#endif
