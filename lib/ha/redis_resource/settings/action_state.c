// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pacemaker runs one action of a resource at a time, but an operator can force another beside it.
 * Each change therefore rereads the record under a lock.
 */
#include "lib/ha/redis_resource/settings/action_state.h"

#include "lib/ha/redis_resource/settings/server.h"
#include <inttypes.h>

#define ACTIONS_FILE "actions"

#define OPTIONAL(name, member) FIELD(name, struct action_state, member, .omits_zero = true)
#define TIMER(name, condition)                                                                     \
    FIELD(name, struct action_state, timers[condition].subject),                                   \
        OPTIONAL(name "-since-ms", timers[condition].since_ms)

static const struct field action_fields[] = {
    OPTIONAL("unpromoted-since-start", flags[REDIS_FLAG_STARTED]),
    OPTIONAL("check-history", flags[REDIS_FLAG_CHECK_HISTORY]),
    OPTIONAL("restart", flags[REDIS_FLAG_RESTART]),
    OPTIONAL("overrides", flags[REDIS_FLAG_OVERRIDES]),
    OPTIONAL("unloadable", flags[REDIS_FLAG_UNLOADABLE]),
    OPTIONAL("deposed", flags[REDIS_FLAG_DEPOSED]),
    OPTIONAL("has-run", flags[REDIS_FLAG_HAS_RUN]),
    OPTIONAL("load-errors", incomplete_run),
    TIMER("link-down", REDIS_CONDITION_LINK_DOWN),
    TIMER("unresponsive", REDIS_CONDITION_UNRESPONSIVE),
    TIMER("dying", REDIS_CONDITION_DYING),
    OPTIONAL("source-ms", source_ms),
    OPTIONAL("reported-crash", reported_crash),
    OPTIONAL("pending-crash", pending_crash),
    FIELD("credentials", struct action_state, credentials, .is_verbatim = true),
    FIELD_LIST("reason", struct action_state, reasons, reason_count),
    {},
};

struct action_state action_state_read(const struct ocf_context *context)
{
    struct action_state state = {};

    (void)state_record_read(context->run_dir, ACTIONS_FILE, action_fields, &state);
    return state;
}

void action_state_clear(struct action_state *state)
{
    fields_free(action_fields, state);
}

struct state_edit action_state_edit(const struct ocf_context *context, struct action_state *state)
{
    *state = (struct action_state){};
    return state_record_edit(context->run_dir, ACTIONS_FILE, action_fields, state);
}

bool redis_flag_is_set(const struct redis_server *server, enum redis_flag flag)
{
    cleanup_action_state struct action_state state = action_state_read(server->context);

    return state.flags[flag];
}

void redis_flag_set(const struct redis_server *server, enum redis_flag flag, bool value)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    state.flags[flag] = value;
    (void)state_edit_commit(&edit);
}

int64_t condition_duration_ms(const struct ocf_context *context, enum redis_condition condition,
                              const char *subject)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(context, &state);
    struct condition_timer *timer = &state.timers[condition];
    int64_t now = clock_ms();
    int rc;

    if (!str_eq(timer->subject, subject)) {
        str_replace(&timer->subject, subject);
        timer->since_ms = now;
    }
    rc = state_edit_commit(&edit);
    return rc ? rc : now - timer->since_ms;
}

void condition_end(const struct ocf_context *context, enum redis_condition condition)
{
    struct action_state state;
    struct state_edit edit = action_state_edit(context, &state);

    str_replace(&state.timers[condition].subject, nullptr);
    state.timers[condition].since_ms = 0;
    (void)state_edit_commit(&edit);
}

/* Returns the slot of the monitor with this prefix, or a new one. The last slot is shared. */
static char **find_reason(struct action_state *state, const char *prefix)
{
    for (size_t i = 0; i < state->reason_count; i++) {
        if (str_starts(state->reasons[i], prefix))
            return &state->reasons[i];
    }
    if (state->reason_count < ACTION_REASONS_MAX)
        state->reason_count++;
    return &state->reasons[state->reason_count - 1];
}

bool redis_reason_needs_reset(const struct redis_server *server, const char *reason)
{
    cleanup_free char *prefix = xasprintf("%" PRId64 ":", server->context->interval_ms);
    cleanup_free char *entry =
        reason ? xasprintf("%s%" PRIx64, prefix, str_hash(STR_HASH_START, reason)) : nullptr;
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);
    char **slot = find_reason(&state, prefix);
    bool is_replaced = entry && str_starts(*slot, prefix) && !str_eq(*slot, entry);

    /* Without a reason, the last entry takes over the slot. */
    str_replace(slot, entry ? entry : state.reasons[--state.reason_count]);
    return state_edit_commit(&edit) == 0 && is_replaced;
}
