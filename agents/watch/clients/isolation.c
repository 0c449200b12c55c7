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
#include "watch/clients/isolation.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "watch/clients/endpoint_probes.h"
#include "watch/server/commands.h"

#define SETTLE_MS 1500  /* for what was on its way when the replicas fell silent */
#define SURE_MS   3000  /* from then on, until the nodes are asked */
#define AGAIN_MS  10000 /* between two such questions */
#define REST_S    600   /* between two primaries that are replaced for silence */

struct isolation {
    int64_t cut_ms;   /* since when no replica has been heard; 0: one is */
    int64_t changes;  /* of the data, at the last look */
    bool is_written;  /* they have become more since: clients come through */
    int64_t asked_ms; /* the nodes */
    pid_t pid;        /* the server that counts as silent */
    int64_t until_ms; /* until then */
};

struct isolation *isolation_open(void)
{
    return xcalloc(1, sizeof(struct isolation));
}

static void judge(struct watch *watch, bool is_cut_off)
{
    const struct redis_timeline *newest = protocol_newest_timeline(&watch->protocol);
    bool is_second =
        newest->cause == REDIS_CAUSE_HUNG && watch->protocol.unix_s < newest->unix_s + REST_S;

    if (!is_cut_off || !watch->isolation->cut_ms || !protocol_is_primary(&watch->protocol) ||
        is_second || watch->isolation->is_written)
        return;
    log_error(
        "no other machine reaches the server here, and no client writes: another has to lead");
    watch->isolation->pid = watch->local.process.pid;
    watch->isolation->until_ms = clock_ms() + AGAIN_MS;
    watch->local.last_response_ms = watch->isolation->cut_ms;
    commands_disconnect(watch->commands);
}

void isolation_on_info(struct watch *watch, const struct redis_info *info, bool is_followed)
{
    const struct protocol *p = &watch->protocol;
    int64_t now = clock_ms();
    size_t others = 0;
    int64_t settle_ms = watch->local.has_no_carrier ? 1 : SETTLE_MS; /* nothing is on its way */

    if (!protocol_is_primary(p) || (is_followed && !watch->local.has_no_carrier)) {
        watch->isolation->cut_ms = 0;
        return;
    }
    if (!watch->isolation->cut_ms)
        watch->isolation->cut_ms = now;
    watch->isolation->is_written =
        now >= watch->isolation->cut_ms + settle_ms &&
        (watch->isolation->is_written || info->changes > watch->isolation->changes);
    watch->isolation->changes = info->changes;
    /* If corosync went by the same cable, the lease is over by then. */
    if (watch->local.has_no_carrier && now > watch->isolation->cut_ms + PROTOCOL_LEASE_MS &&
        protocol_accepts_writes(p)) {
        watch->isolation->cut_ms -= p->config.down_after_ms;
        judge(watch, true);
        return;
    }
    for_each_member (p, m)
        others += m->in_group && m->id != p->config.self;
    if (others < 2 || watch->isolation->is_written || now < watch->isolation->cut_ms + SURE_MS ||
        now < watch->isolation->asked_ms + AGAIN_MS)
        return;
    watch->isolation->asked_ms = now;
    endpoint_probes_request(watch->endpoint_probes, judge);
}

bool isolation_is_active(const struct watch *watch)
{
    return watch->local.process.pid == watch->isolation->pid &&
           clock_ms() < watch->isolation->until_ms;
}
