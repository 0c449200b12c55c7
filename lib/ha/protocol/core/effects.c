// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the list of effects that the caller of protocol_event() executes.
 */
#include "lib/ha/protocol/core/core.h"

#include <string.h>

/*
 * Appends an effect and returns it, so that the caller can fill in its arguments. No event produces
 * PROTOCOL_EFFECTS_MAX effects; any beyond that limit would be discarded.
 */
struct protocol_effect *protocol_add_effect(struct protocol *p, enum protocol_effect_kind kind)
{
    static struct protocol_effect overflow;
    struct protocol_effects *effects = p->effects;
    struct protocol_effect *effect = &overflow;

    if (effects->count < PROTOCOL_EFFECTS_MAX)
        effect = &effects->effect[effects->count++];
    memset(effect, 0, sizeof(*effect));
    effect->kind = kind;
    return effect;
}

/* Appends a command for the local server and gives it the next sequence number. */
struct protocol_effect *protocol_add_command(struct protocol *p, enum protocol_effect_kind kind,
                                             uint32_t node)
{
    struct protocol_effect *effect = protocol_add_effect(p, kind);

    effect->order = ++p->commands.last;
    effect->node = node;
    return effect;
}

/* Requests a PROTOCOL_EVENT_WAKE no later than `at_ms`. A time in the past is ignored. */
void protocol_wake_at(struct protocol *p, uint64_t at_ms)
{
    if (at_ms > p->now_ms && at_ms < p->effects->wake_ms)
        p->effects->wake_ms = at_ms;
}

/* Replies to the resource agent's pending request with 0 or a negative errno value. */
void protocol_reply(struct protocol *p, int result, bool to_promote)
{
    struct protocol_effect *effect = protocol_add_effect(p, PROTOCOL_EFFECT_REPLY);

    effect->result = result;
    effect->to_promote = to_promote;
}
