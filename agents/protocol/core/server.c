// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Our own server: what its INFO says, and what is known of its process. Failed full copies are
 * counted here; role.c delays the next one.
 */
#include "protocol/core/core.h"

/* For a server to end that an agent was to stop. Redis waits up to 10 s for its replicas. */
#define ENDING_MS 15000
#define JUST_MS   20 /* an answer this old is one of now */

/* Its disk may be full. Redis would ask again each second, and the primary fork for it. */
static void note_failed_copy(struct protocol *p, const struct protocol_digest *digest)
{
    const struct protocol_digest *before = &p->server.digest;

    if (digest->link == MEMBER_LINK_UP)
        p->copy.failed = 0;
    if (before->link != MEMBER_LINK_SYNCING || digest->link != MEMBER_LINK_DOWN ||
        before->following != digest->following)
        return;
    if (p->copy.node != digest->following)
        p->copy.failed = 0;
    p->copy.node = digest->following;
    p->copy.tried_ms = p->now_ms;
    p->copy.failed++;
}

/* Does it lead, or follow, so that its data are those of the cluster? */
static void note_live(struct protocol *p, const struct protocol_digest *digest)
{
    uint64_t epoch = protocol_server_epoch(p);
    bool linked = digest->role == MEMBER_ROLE_REPLICA && digest->link == MEMBER_LINK_UP;
    /* One that somebody else started as a primary has only what its disk had. */
    bool leads = digest->role == MEMBER_ROLE_PRIMARY && p->file.loaded &&
                 (epoch || !protocol_newest(p)->epoch);
    /* AOF keeps no replication id, so one that belongs to a timeline came over a link. */
    bool given = digest->from_aof && epoch;

    if (given || linked || leads)
        p->server.live = true;
    p->event.rests = linked || leads;
}

void protocol_digest(struct protocol *p, const struct protocol_digest *digest)
{
    if (!p->server.answered || p->server.digest.run != digest->run) {
        p->event.process = true;
        p->server.stopping = p->server.live = false;
    } else {
        note_failed_copy(p, digest);
    }
    p->event.file = p->event.process || digest->aof != p->server.digest.aof;
    p->server.answered = true;
    p->server.digest = *digest;
    if (digest->order < p->orders.before) /* their answers will never come */
        p->server.digest.order = p->orders.before;
    p->server.digest_ms = p->now_ms;
    p->server.refused_ms = 0;
    p->server.silent = false;
    if (!digest->full)
        p->server.full_ms = 0;
    else if (!p->server.full_ms)
        p->server.full_ms = p->now_ms;
    p->server.state = digest->loading ? MEMBER_SERVER_LOADING : MEMBER_SERVER_ANSWERS;
    if (!digest->loading)
        note_live(p, digest);
}

/*
 * It lives, and does not let us in. A primary goes on as one: as far as its replicas have come, it
 * has come too. Where it has to pause, signals do it.
 */
void protocol_refused(struct protocol *p)
{
    uint64_t since_ms = p->server.refused_ms ? p->server.refused_ms : p->now_ms;
    const struct redis_timeline *newest = protocol_newest(p);
    struct protocol_digest digest = p->server.digest;

    for_each_member (p, m)
        if (m->last.epoch == newest->epoch && m->last.offset > digest.offset)
            digest.offset = m->last.offset;
    if (protocol_leads(p))
        protocol_digest(p, &digest);
    p->server.refused_ms = since_ms;
}

bool protocol_is_shut(const struct protocol *p)
{
    return p->server.refused_ms && p->now_ms >= p->server.refused_ms + PROTOCOL_WAIT_MS &&
           !protocol_leads(p);
}

/* Our server may be a primary that gives this watch no answer, and would carry out on waking what
 * waits in its sockets. It counts as one until it has answered. */
void protocol_server_loaded(struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest(p);
    bool ended = p->server.state == MEMBER_SERVER_GONE || p->server.state == MEMBER_SERVER_STOPPED;

    if (p->server.answered || ended || !p->config.led_before || newest->primary != p->config.self)
        return;
    protocol_digest(p, &(struct protocol_digest){.run = PROTOCOL_UNSEEN,
                                                 .fit = true,
                                                 .role = MEMBER_ROLE_PRIMARY,
                                                 .replid = newest->replid,
                                                 .offset = newest->begin,
                                                 .priority = p->config.priority});
    protocol_refused(p);
}

void protocol_silent(struct protocol *p, uint64_t silent_ms)
{
    p->server.silent = silent_ms * 2 >= p->config.down_after_ms;
}

/* By the word of two witnesses, or of one that says the opposite now. */
void protocol_hangs(struct protocol *p, bool hangs)
{
    p->server.state = hangs                      ? MEMBER_SERVER_HUNG
                      : !p->server.answered      ? MEMBER_SERVER_UNKNOWN
                      : p->server.digest.loading ? MEMBER_SERVER_LOADING
                                                 : MEMBER_SERVER_ANSWERS;
}

void protocol_gone(struct protocol *p)
{
    p->server.state = p->server.stopping ? MEMBER_SERVER_STOPPED : MEMBER_SERVER_GONE;
    p->server.answered = p->server.silent = false;
    p->server.refused_ms = 0;
    p->config.led_before = false; /* whatever is started next has led nobody */
}

void protocol_ask_server(struct protocol *p, uint64_t every_ms)
{
    if (p->now_ms >= p->server.asked_ms + every_ms) {
        p->server.asked_ms = p->now_ms;
        protocol_add(p, PROTOCOL_EFFECT_ASK_SERVER);
    }
}

/*
 * An order that waits in the socket of a server which hangs, or that a script refuses, can only be
 * taken back by killing a server whose memory may be the last copy; so it is given to one that has
 * answered just now.
 */
bool protocol_has_just_answered(struct protocol *p)
{
    if (p->now_ms <= p->server.digest_ms + JUST_MS)
        return true;
    protocol_ask_server(p, JUST_MS);
    return false;
}

void protocol_keep_asking(struct protocol *p, uint64_t every_ms)
{
    protocol_ask_server(p, every_ms);
    protocol_wake(p, p->server.asked_ms + every_ms);
}

void protocol_server_lives(struct protocol *p)
{
    p->server.live = true;
}

void protocol_server_stops(struct protocol *p)
{
    p->server.stopping = true;
}

/* It still answers: the agent died before it had ended the server. */
void protocol_settle_server(struct protocol *p)
{
    uint64_t until_ms = p->handover.deadline_ms + ENDING_MS;

    if (!p->server.stopping || !p->server.answered)
        return;
    if (p->server.digest_ms >= until_ms)
        p->server.stopping = false;
    protocol_wake(p, until_ms);
}
