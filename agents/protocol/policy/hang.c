// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server hangs if two witnesses say so: its own watch, and another one, or a Sentinel elsewhere.
 * watch/server.c says how long a server may be silent while it loads or works at a slow command.
 */
#include "protocol/policy/policy.h"

/* Another watch, or a Sentinel, has looked at our server, and found this. */
static bool another_says(const struct protocol *p, enum member_answer answer)
{
    return p->witness.sentinel == answer ||
           find_member(p, m,
                       m->has_reported && !is_self(p, m) && m->last.suspect == p->config.self &&
                           m->last.suspect_answers == answer);
}

/*
 * No answer. That takes a primary's role away, and a replica out of the ranks, so a second witness
 * must have found the same: the watch's own connection may be what is ill. It must find the same
 * as long as that stands, too, for the server may have come back while our connection has not.
 */
void protocol_judge_silence(struct protocol *p, uint64_t silent_ms)
{
    bool second = another_says(p, MEMBER_ANSWER_NO);
    bool alive = p->server.state != MEMBER_SERVER_GONE && p->server.state != MEMBER_SERVER_STOPPED;

    if (p->server.state == MEMBER_SERVER_HUNG) {
        if (!second && another_says(p, MEMBER_ANSWER_YES))
            protocol_hangs(p, false);
    } else if (alive && silent_ms >= p->config.down_after_ms && second) {
        protocol_hangs(p, true);
    }
}

void protocol_witness(struct protocol *p, uint32_t of, enum member_answer answer)
{
    if (!of) {
        p->witness.sentinel = answer;
        return;
    }
    p->witness.node = of;
    p->witness.answer = answer;
}

/* Somebody's watch gets no answer from its server: look from here. */
void protocol_settle_witness(struct protocol *p)
{
    const struct protocol_member *ill =
        find_member(p, m, !is_self(p, m) && m->has_reported && m->last.suspect == m->id);
    uint32_t node = ill ? ill->id : 0;

    if (p->witness.node != node)
        p->witness.answer = MEMBER_ANSWER_UNKNOWN;
    else if (!node || p->now_ms < p->witness.asked_ms + PROTOCOL_RETRY_MS)
        return;
    p->witness.node = node;
    p->witness.asked_ms = p->now_ms;
    if (node)
        protocol_add(p, PROTOCOL_EFFECT_PING_SUSPECT)->node = node;
}
