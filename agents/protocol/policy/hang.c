// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server counts as hung only if two witnesses agree: its own redis-watch, and either another
 * redis-watch or a Sentinel on another node. redis-watch allows for loading and slow commands
 * before it reports any silence.
 */
#include "protocol/policy/policy.h"

/* Returns true if a Sentinel or another node has probed the local server with this result. */
static bool witness_reports(const struct protocol *p, enum member_answer answer)
{
    if (p->witness.sentinel == answer)
        return true;
    for_each_member (p, m) {
        if (is_self(p, m) || !m->has_reported)
            continue;
        if (m->last.suspect == p->config.self && m->last.suspect_answers == answer)
            return true;
    }
    return false;
}

/*
 * Decides whether a server that has been silent for `silent_ms` is hung. That costs a primary its
 * role and excludes a replica from the ranking, so a second witness is required: the fault may be
 * in our own connection. For the same reason, the verdict is revoked when witnesses reach the
 * server again.
 */
void protocol_detect_hang(struct protocol *p, uint64_t silent_ms)
{
    bool confirmed = witness_reports(p, MEMBER_ANSWER_NO);

    if (p->server.state == MEMBER_SERVER_HUNG) {
        if (!confirmed && witness_reports(p, MEMBER_ANSWER_YES))
            protocol_set_hung(p, false);
        return;
    }
    if (has_exited(p->server.state))
        return;
    if (confirmed && silent_ms >= p->config.down_after_ms)
        protocol_set_hung(p, true);
}

/* Records our probe of the server on `suspect`, or, if that is 0, Sentinel's view of ours. */
void protocol_on_witness(struct protocol *p, uint32_t suspect, enum member_answer answer)
{
    if (!suspect) {
        p->witness.sentinel = answer;
        return;
    }
    p->witness.node = suspect;
    p->witness.answer = answer;
}

/* Returns the first peer that reports its own server as unresponsive, or 0. */
static uint32_t find_suspect(const struct protocol *p)
{
    for_each_member (p, m) {
        if (is_self(p, m))
            continue;
        if (m->has_reported && m->last.suspect == m->id)
            return m->id;
    }
    return 0;
}

/* Acts as the second witness by probing a peer's suspect server every PROTOCOL_RETRY_MS. */
void protocol_reconcile_witness(struct protocol *p)
{
    uint32_t suspect = find_suspect(p);

    if (p->witness.node != suspect)
        p->witness.answer = MEMBER_ANSWER_UNKNOWN;
    else if (!suspect || !has_elapsed(p, p->witness.probed_ms, PROTOCOL_RETRY_MS))
        return;
    p->witness.node = suspect;
    p->witness.probed_ms = p->now_ms;
    if (suspect)
        protocol_add_effect(p, PROTOCOL_EFFECT_PING_SUSPECT)->node = suspect;
}
