// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A node that clients do not reach, though corosync and replication live: as a rule on a network
 * of their own. Such a node gives the clients' address up, and does not get it.
 *
 * - Where the address follows the role, the server counts as one that can take no writes. A
 *   replica relieves it by a planned change, which loses nothing (policy/relief.c).
 * - Where the address follows HAProxy, that calls itself degraded.
 *
 * The kernel's word on a lost carrier is enough. Else all of this has to hold: another node has
 * come to the address since it is here; two find no way to it now, and none does; the primary
 * and HAProxy answer here; no write has come for some seconds. So a firewall between the nodes
 * moves nothing while clients write, and the address moves no further if it never works on the next
 * node either.
 */
#include "watch/clients/reachability.h"

#include "common/state_file.h"
#include "lib/base/log.h"
#include "watch/clients/endpoint_probes.h"
#include <inttypes.h>

#define QUIET_MS  3000  /* without a write, until the nodes are asked */
#define SETTLE_MS 2000  /* after the address has come, until they are */
#define AGAIN_MS  10000 /* between two questions while one of them finds no way */
#define PAUSES_MS 60000 /* between two for no other reason than that clients write seldom */
#define HOLDS_MS  30000 /* the verdict, unless a client or a node comes through */
#define NOTE_MS   2000  /* HAProxy's note, unless it is renewed */
#define REST_S    600   /* between two primaries that are replaced so */

struct reachability {
    int64_t changes;    /* of the data, at the last look */
    int64_t written_ms; /* when they last became more */
    int64_t asked_ms;   /* the nodes */
    int64_t pause_ms;   /* from then on they are asked why writes have paused */
    int64_t until_ms;   /* their verdict holds */
    uint32_t for_ms;    /* see watch_unreachable_ms() */
};

struct reachability *reachability_open(void)
{
    return xcalloc(1, sizeof(struct reachability));
}

static void judge(struct watch *watch, bool is_cut_off)
{
    const struct client_access *clients = &watch->clients;
    const struct redis_timeline *newest = protocol_newest_timeline(&watch->protocol);
    bool is_second = newest->cause == REDIS_CAUSE_UNREACHABLE &&
                     watch->protocol.unix_s < newest->unix_s + REST_S;

    if (clients->vip_was_reachable && clients->failed_nodes >= 2 && clients->primary_responds &&
        !clients->haproxy_is_stalled && !is_second &&
        watch->reachability->written_ms < watch->reachability->asked_ms)
        watch->reachability->until_ms = clock_ms() + HOLDS_MS;
}

/* Each question is a line in some logs. */
static void ask_if_due(struct watch *watch, int64_t now)
{
    const struct client_access *clients = &watch->clients;
    int64_t settled_ms = clients->vip_arrived_ms + SETTLE_MS;
    bool is_quiet = clients->vip_was_reachable && now >= watch->reachability->written_ms + QUIET_MS;
    bool is_new = !clients->vip_was_reachable && now >= settled_ms &&
                  watch->reachability->asked_ms < settled_ms;
    /* The node that tries each minute learns nothing by trying an address of its own. */
    bool has_paused = is_quiet && now >= watch->reachability->pause_ms &&
                      (watch->reachability->written_ms > watch->reachability->asked_ms ||
                       watch_is_coordinator(watch));
    bool is_doubted = is_quiet && clients->failed_nodes && !clients->vip_is_reachable &&
                      now >= watch->reachability->asked_ms + AGAIN_MS;

    if (!clients->vip_arrived_ms || !(is_new || has_paused || is_doubted))
        return;
    if (has_paused)
        watch->reachability->pause_ms = now + PAUSES_MS;
    watch->reachability->asked_ms = now;
    endpoint_probes_request(watch->endpoint_probes, judge);
}

/* What is wrong, and what to do. NULL: nothing. */
static const char *find_trouble(const struct watch *watch, int64_t now)
{
    const struct client_access *clients = &watch->clients;

    if (clients->has_no_carrier)
        return "see to the cable: this node's interface to the clients has no carrier";
    if (now < watch->reachability->until_ms)
        return "see to the network and the firewall: no node reaches the clients' address here";
    return NULL;
}

void reachability_on_info(struct watch *watch, const struct redis_info *info)
{
    const struct client_access *clients = &watch->clients;
    int64_t now = clock_ms(), since_ms;
    cleanup_free char *note = NULL;
    const char *trouble;

    if (info->changes > watch->reachability->changes)
        watch->reachability->written_ms = now;
    watch->reachability->changes = info->changes;
    if (watch->reachability->written_ms == now || clients->vip_is_reachable)
        watch->reachability->until_ms = 0;
    ask_if_due(watch, now);
    trouble = find_trouble(watch, now);
    if (!trouble) {
        watch->reachability->for_ms = 0;
        return;
    }
    /* A write of long ago says nothing of when the way was lost. */
    since_ms = now < watch->reachability->written_ms + AGAIN_MS ? watch->reachability->written_ms
                                                                : watch->reachability->asked_ms;
    if (!watch->reachability->for_ms) {
        watch->reachability->for_ms = clients->has_no_carrier ? 1 : (uint32_t)(now - since_ms);
        log_error("%s", trouble);
    }
    note = xasprintf("%" PRId64 " %s", now + NOTE_MS, trouble);
    if (clients->haproxy_run_dir)
        (void)state_file_write(clients->haproxy_run_dir, UNREACHABLE_FILE, note);
}

uint32_t reachability_outage_ms(const struct watch *watch)
{
    return watch->reachability->for_ms;
}
