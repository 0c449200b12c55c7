// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What one action of the Redis agent leaves for the following ones, until the next boot. Functions
 * that change it log a failure.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_ACTION_STATE_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_ACTION_STATE_H

#include "lib/ha/resource/state_file.h"

#define ACTION_REASONS_MAX 32

enum redis_flag {
    /* The server has not been promoted since the last start action. */
    REDIS_FLAG_STARTED,
    /* Pacemaker's history no longer has that start, but may have the failure that caused it. */
    REDIS_FLAG_CHECK_HISTORY,
    /* A crashed or killed server is to be restarted as soon as its port is free. */
    REDIS_FLAG_RESTART,
    /* The start has overridden settings of redis.conf until the server has loaded its data. */
    REDIS_FLAG_OVERRIDES,
    /* The last server has exited because it could not load an AOF that has a watermark. */
    REDIS_FLAG_UNLOADABLE,
    /* redis-watch has taken the role from a server that had not failed, and may have killed it. */
    REDIS_FLAG_DEPOSED,
    /* A server has been started since the node booted, so no power failure has intervened. */
    REDIS_FLAG_HAS_RUN,
    REDIS_FLAGS
};

/* These conditions are timed across actions. */
enum redis_condition {
    REDIS_CONDITION_LINK_DOWN,
    REDIS_CONDITION_UNRESPONSIVE,
    REDIS_CONDITION_DYING,
    REDIS_CONDITIONS
};

struct action_state {
    bool flags[REDIS_FLAGS];
    struct condition_timer {
        char *subject;    /* NULL while the condition is false. */
        int64_t since_ms; /* On the monotonic clock. */
    } timers[REDIS_CONDITIONS];
    int64_t source_ms;    /* When a stop last found redis_watch_has_source() true. */
    char *reported_crash; /* The pid of the last primary whose failure a monitor has reported. */
    char *pending_crash;  /* The pid of a primary whose crash is not in the fail count yet. */
    char *credentials;    /* The file_stamp() of the files that redis-watch was asked to read. */
    char *incomplete_run; /* The run ID of the last server that has had load errors. */
    /* The exit reason of each degraded monitor, as "INTERVAL:HASH". */
    char *reasons[ACTION_REASONS_MAX];
    size_t reason_count;
};

/* Returns the state, in which anything that is not recorded is 0 or NULL. The caller clears it. */
struct action_state action_state_read(const struct ocf_context *context);
void action_state_clear(struct action_state *state);
#define cleanup_action_state __attribute__((cleanup(action_state_clear)))

/* Initializes *state, and begins a change as state_record_edit() does. */
struct state_edit action_state_edit(const struct ocf_context *context, struct action_state *state);

struct redis_server;

bool redis_flag_is_set(const struct redis_server *server, enum redis_flag flag);
void redis_flag_set(const struct redis_server *server, enum redis_flag flag, bool value);

/*
 * Records that the condition is true now, and returns for how many milliseconds it has been. The
 * first call returns 0, or -errno if the time cannot be saved. `subject` identifies what the
 * condition applies to, such as a run ID; a different subject restarts the timer.
 */
[[nodiscard]] int64_t condition_duration_ms(const struct ocf_context *context,
                                            enum redis_condition condition, const char *subject);
void condition_end(const struct ocf_context *context, enum redis_condition condition);

/*
 * Saves the exit reason of this recurring monitor, which is NULL if it has none. Returns true if it
 * replaces a different reason. Pacemaker records a new reason only when the exit code changes, so
 * the caller must then report one success in between.
 */
bool redis_reason_needs_reset(const struct redis_server *server, const char *reason);

#endif
