// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The maintenance lock lets one operator at a time stop and start the servers of a resource.
 *
 * The lock is a location constraint, which also bans Redis from the nodes that its owner chooses.
 * It expires a minute after its last renewal, so the servers come back even if the command is
 * killed. Only while an operator's command runs on a node does it not expire.
 */
#ifndef RHA_CLI_VERBS_SAFEGUARDS_MAINTENANCE_LOCK_H
#define RHA_CLI_VERBS_SAFEGUARDS_MAINTENANCE_LOCK_H

#include "agents/cli/facts/facts.h"
#include "agents/cli/support/cli.h"

enum lock_scope {
    LOCK_BAN_NODE,
    LOCK_BAN_ALL_EXCEPT,
};

struct maintenance_lock {
    struct report report; /* The most recent report of the local redis-watch. */

    /* These three take effect at the next lock_ban(). */
    bool bans_promotion_only;  /* Redis may run on the banned nodes, but not be promoted there. */
    const char *expression_id; /* An ID in the constraint for agents to find, or NULL. */
    struct lock_service {
        const char *id, *clone;
    } service; /* If this is set, that resource is banned instead of Redis. */

    bool ignores_signals;          /* If set, lock_keep_alive() is true even after a signal. */
    bool tolerates_paused_primary; /* If set, lock_wait_replicating() does not wait for writes. */

    bool is_indefinite; /* See lock_set_indefinite(). */

    /* The remaining fields are private. */
    char clone[REPORT_NAME_SIZE];
    enum lock_scope scope;
    const char *node;
    int64_t renewed_ms; /* The clock_ms() of the last renewal; 0 if the lock is not held. */
};

/*
 * Verifies that this is root, that the local redis-watch responds and that Pacemaker manages the
 * resource. Then calls lock_acquire() and catch_interrupts(). No server is affected yet. Returns an
 * exit code and prints the reason if it is not CLI_DONE.
 */
int lock_begin(struct maintenance_lock *lock, const char *resource);

/*
 * Acquires the lock, for a caller that has checked the facts itself. This needs no local
 * redis-watch. Returns an exit code and prints the reason if it is not CLI_DONE.
 */
int lock_acquire(struct maintenance_lock *lock, const struct facts *facts);

/* Deletes the constraint if the lock is held. If that fails, the constraint expires by itself. */
void lock_release(struct maintenance_lock *lock);

/* Keeps SIGINT, SIGTERM and SIGHUP from terminating the process. See lock_keep_alive(). */
void catch_interrupts(void);

/*
 * Renews the lock if that is due, so it must be called at least every 30 seconds. Returns false if
 * a signal has asked the process to exit.
 */
bool lock_keep_alive(struct maintenance_lock *lock);
/* Calls lock_keep_alive() and has the signature of a callback. */
bool lock_keep_alive_callback(void *lock);

/*
 * Replaces the previous ban. If `node` is NULL, LOCK_BAN_NODE bans nothing and LOCK_BAN_ALL_EXCEPT
 * bans every node. `node` must stay valid until the next ban. Returns false if another operator has
 * the lock now, or if Pacemaker does not respond.
 */
bool lock_ban(struct maintenance_lock *lock, enum lock_scope scope, const char *node);

/*
 * Removes or restores the expiry of the current ban. An indefinite lock is neither renewed,
 * released nor taken over. Returns false like lock_ban().
 */
bool lock_set_indefinite(struct maintenance_lock *lock, bool is_indefinite);

/* Returns the advice for an indefinite lock that bans `node`. It need not be freed. */
const char *lock_indefinite_advice(const char *resource, const char *node);

/*
 * Calls lock_ban() and waits until Pacemaker has stopped the banned servers. Returns false on an
 * error, a timeout or a signal.
 */
bool lock_stop_servers(struct maintenance_lock *lock, enum lock_scope scope, const char *node);

/*
 * Waits until the server on the node `name` is replicating, and extends the timeout while that
 * server is loading or synchronizing. Returns false on a timeout or a signal. `name` must not point
 * into lock->report, which is refreshed.
 */
bool lock_wait_replicating(struct maintenance_lock *lock, const char *name);

/* Runs a Pacemaker tool, and discards its output. Returns its exit code, or -errno. */
[[nodiscard]] int run_pacemaker_tool(const char *const *argv);
/* Returns `conclusion`, or why the last of Pacemaker's tools has failed if it has. */
const char *unless_tool_failed(const char *conclusion);

#endif
