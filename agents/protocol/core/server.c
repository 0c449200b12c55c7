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
static void note_failed_copy(struct protocol *p, const struct info_snapshot *snapshot)
{
    const struct info_snapshot *before = &p->server.snapshot;

    if (snapshot->link == MEMBER_LINK_UP)
        p->full_sync.failed = 0;
    if (before->link != MEMBER_LINK_SYNCING || snapshot->link != MEMBER_LINK_DOWN ||
        before->upstream != snapshot->upstream)
        return;
    if (p->full_sync.node != snapshot->upstream)
        p->full_sync.failed = 0;
    p->full_sync.node = snapshot->upstream;
    p->full_sync.tried_ms = p->now_ms;
    p->full_sync.failed++;
}

/* Does it lead, or follow, so that its data are those of the cluster? */
static void note_live(struct protocol *p, const struct info_snapshot *snapshot)
{
    uint64_t epoch = protocol_server_epoch(p);
    bool linked = snapshot->role == MEMBER_ROLE_REPLICA && snapshot->link == MEMBER_LINK_UP;
    /* One that somebody else started as a primary has only what its disk had. */
    bool leads = snapshot->role == MEMBER_ROLE_PRIMARY && p->file.loaded &&
                 (epoch || !protocol_newest_timeline(p)->epoch);
    /* AOF keeps no replication id, so one that belongs to a timeline came over a link. */
    bool given = snapshot->from_aof && epoch;

    if (given || linked || leads)
        p->server.live = true;
    p->event.rests = linked || leads;
}

void protocol_on_snapshot(struct protocol *p, const struct info_snapshot *snapshot)
{
    if (!p->server.answered || p->server.snapshot.run != snapshot->run) {
        p->event.process = true;
        p->server.stopping = p->server.live = false;
    } else {
        note_failed_copy(p, snapshot);
    }
    p->event.file = p->event.process || snapshot->aof != p->server.snapshot.aof;
    p->server.answered = true;
    p->server.snapshot = *snapshot;
    if (snapshot->order < p->orders.before) /* their answers will never come */
        p->server.snapshot.order = p->orders.before;
    p->server.snapshot_ms = p->now_ms;
    p->server.refused_ms = 0;
    p->server.silent = false;
    if (!snapshot->full)
        p->server.full_ms = 0;
    else if (!p->server.full_ms)
        p->server.full_ms = p->now_ms;
    p->server.state = snapshot->loading ? MEMBER_SERVER_LOADING : MEMBER_SERVER_RESPONDING;
    if (!snapshot->loading)
        note_live(p, snapshot);
}

/*
 * It lives, and does not let us in. A primary goes on as one: as far as its replicas have come, it
 * has come too. Where it has to pause, signals do it.
 */
void protocol_refused(struct protocol *p)
{
    uint64_t since_ms = p->server.refused_ms ? p->server.refused_ms : p->now_ms;
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    struct info_snapshot snapshot = p->server.snapshot;

    for_each_member (p, m)
        if (m->last.epoch == newest->epoch && m->last.offset > snapshot.offset)
            snapshot.offset = m->last.offset;
    if (protocol_is_primary(p))
        protocol_on_snapshot(p, &snapshot);
    p->server.refused_ms = since_ms;
}

bool protocol_is_shut(const struct protocol *p)
{
    return p->server.refused_ms && p->now_ms >= p->server.refused_ms + PROTOCOL_WAIT_MS &&
           !protocol_is_primary(p);
}

/* Our server may be a primary that gives this watch no answer, and would carry out on waking what
 * waits in its sockets. It counts as one until it has answered. */
void protocol_server_loaded(struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    bool ended = p->server.state == MEMBER_SERVER_GONE || p->server.state == MEMBER_SERVER_STOPPED;

    if (p->server.answered || ended || !p->config.was_primary || newest->primary != p->config.self)
        return;
    protocol_on_snapshot(p, &(struct info_snapshot){.run = PROTOCOL_UNSEEN,
                                                    .eligible = true,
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
    p->server.state = hangs                        ? MEMBER_SERVER_HUNG
                      : !p->server.answered        ? MEMBER_SERVER_UNKNOWN
                      : p->server.snapshot.loading ? MEMBER_SERVER_LOADING
                                                   : MEMBER_SERVER_RESPONDING;
}

void protocol_gone(struct protocol *p)
{
    p->server.state = p->server.stopping ? MEMBER_SERVER_STOPPED : MEMBER_SERVER_GONE;
    p->server.answered = p->server.silent = false;
    p->server.refused_ms = 0;
    p->config.was_primary = false; /* whatever is started next has led nobody */
}

void protocol_ask_server(struct protocol *p, uint64_t every_ms)
{
    if (p->now_ms >= p->server.asked_ms + every_ms) {
        p->server.asked_ms = p->now_ms;
        protocol_add(p, PROTOCOL_EFFECT_POLL_SERVER);
    }
}

/*
 * An order that waits in the socket of a server which hangs, or that a script refuses, can only be
 * taken back by killing a server whose memory may be the last copy; so it is given to one that has
 * answered just now.
 */
bool protocol_has_just_answered(struct protocol *p)
{
    if (p->now_ms <= p->server.snapshot_ms + JUST_MS)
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
    if (p->server.snapshot_ms >= until_ms)
        p->server.stopping = false;
    protocol_wake(p, until_ms);
}
