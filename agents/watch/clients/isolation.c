// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A primary that no other machine reaches. corosync may still hear its node, by a second link, so
 * nobody would take over, and clients would wait for ever. Its server then counts as silent here,
 * and the protocol replaces it if another watch has no answer either (policy/hang.c).
 *
 * Its replicas have to be silent, and no write may have come since. All nodes then try each other's
 * servers: others come through, and none to this one or from here. A firewall between the nodes
 * that lets clients through moves nothing, since they write. Nobody has to be asked where the
 * kernel says that the server's interface has lost its carrier.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"

#define SETTLE_MS 1500  /* for what was on its way when the replicas fell silent */
#define SURE_MS   3000  /* from then on, until the nodes are asked */
#define AGAIN_MS  10000 /* between two such questions */
#define REST_S    600   /* between two primaries that are replaced for silence */

static struct {
    int64_t cut_ms;   /* since when no replica has been heard; 0: one is */
    int64_t changes;  /* of the data, at the last look */
    bool is_written;  /* they have become more since: clients come through */
    int64_t asked_ms; /* the nodes */
    pid_t pid;        /* the server that counts as silent */
    int64_t until_ms; /* until then */
} alone;

static void judge(struct watch *watch, bool is_cut_off)
{
    const struct redis_timeline *newest = protocol_newest_timeline(&watch->protocol);
    bool is_second =
        newest->cause == REDIS_CAUSE_HUNG && watch->protocol.unix_s < newest->unix_s + REST_S;

    if (!is_cut_off || !alone.cut_ms || !protocol_is_primary(&watch->protocol) || is_second ||
        alone.is_written)
        return;
    log_error(
        "no other machine reaches the server here, and no client writes: another has to lead");
    alone.pid = watch->process.pid;
    alone.until_ms = clock_ms() + AGAIN_MS;
    watch->heard_ms = alone.cut_ms;
    watch_disconnect(watch);
}

void watch_alone_note(struct watch *watch, const struct redis_info *info, bool is_followed)
{
    const struct protocol *p = &watch->protocol;
    int64_t now = clock_ms();
    size_t others = 0;
    int64_t settle_ms = watch->is_unplugged ? 1 : SETTLE_MS; /* nothing is on its way */

    if (!protocol_is_primary(p) || (is_followed && !watch->is_unplugged)) {
        alone.cut_ms = 0;
        return;
    }
    if (!alone.cut_ms)
        alone.cut_ms = now;
    alone.is_written =
        now >= alone.cut_ms + settle_ms && (alone.is_written || info->changes > alone.changes);
    alone.changes = info->changes;
    /* If corosync went by the same cable, the lease is over by then. */
    if (watch->is_unplugged && now > alone.cut_ms + PROTOCOL_LEASE_MS &&
        protocol_accepts_writes(p)) {
        alone.cut_ms -= p->config.down_after_ms;
        judge(watch, true);
        return;
    }
    for_each_member (p, m)
        others += m->in_group && m->id != p->config.self;
    if (others < 2 || alone.is_written || now < alone.cut_ms + SURE_MS ||
        now < alone.asked_ms + AGAIN_MS)
        return;
    alone.asked_ms = now;
    watch_ways_ask(watch, judge);
}

bool watch_is_alone(const struct watch *watch)
{
    return watch->process.pid == alone.pid && clock_ms() < alone.until_ms;
}
