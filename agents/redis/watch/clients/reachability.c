// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A verdict is described from the state messages, so all nodes describe it alike.
 */
#include "agents/redis/watch/clients/reachability.h"

#include "agents/redis/watch/clients/path_prober.h"
#include "lib/base/log.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/vip_verdict.h"
#include <string.h>

struct verdict_publisher {
    struct watch *watch;
    unsigned unfit; /* The paths and the flag that were logged last. */
    bool is_isolated;
    struct vip_judgment written;
    int64_t written_ms;
};

/* Returns the path in a non-empty mask that affects clients most directly. */
static enum redis_path most_important(unsigned paths)
{
    if (paths & PATHS_VIP)
        paths &= PATHS_VIP;
    return (enum redis_path)__builtin_ctz(paths);
}

/* Returns the port at which the connections of `m` to other servers fail, or have failed. */
static int outbound_port(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_reachability *state = &m->last.reachability;
    const struct protocol_member *primary = protocol_writable_primary(p);
    unsigned failed = primary ? redis_probe_result_for(state, primary->id).failed : 0;
    bool is_gate = (failed & PATHS_BACKEND) == PATH_BIT(PATH_GATE);

    /* A proxy node has no such ports of its own. */
    if (primary && protocol_is_proxy(p, m))
        state = &primary->last.reachability;
    return state->targets.port[is_gate ? PATH_GATE : PATH_SERVER];
}

/* Returns true if the probes of `m` fail in the network of `path`, and none succeeds there. */
static bool fails_outbound(const struct protocol_member *m, enum redis_path path)
{
    const struct redis_reachability *state = &m->last.reachability;
    unsigned network = PATH_BIT(path) & PATHS_CLIENT ? PATHS_CLIENT : PATHS_BACKEND;
    unsigned reached = 0, failed = 0;

    for (size_t i = 0; i < state->result_count; i++) {
        reached |= state->results[i].reached;
        failed |= state->results[i].failed;
    }
    return (failed & network) && !(reached & network);
}

struct report_path reachability_describe(const struct watch *watch, const struct protocol_member *m)
{
    const struct redis_reachability *state = &m->last.reachability;
    /* Only a load balancer uses a node's own address. A firewall may otherwise close it on all. */
    unsigned unused = state->targets.clients == CLIENTS_BY_LOAD_BALANCER ? 0 : PATHS_FRONTEND;
    unsigned blocked = state->blocked & (state->unfit | ~unused);
    struct report_path result = {.blocked = blocked, .unfit = state->unfit};
    enum redis_path path;

    if (!m->fresh || !(blocked | state->unfit))
        return (struct report_path){};
    result.is_unfit_as_primary = state->is_unfit_as_primary;
    path = most_important(blocked ? blocked : state->unfit);
    result.is_inbound = path < PATHS_PROBED;
    result.is_outbound = !result.is_inbound || fails_outbound(m, path);
    if (result.is_inbound) {
        (void)path_address(watch, m, path, result.host);
        result.port = state->targets.port[path];
    } else {
        result.port = outbound_port(watch->protocol, m);
    }
    return result;
}

/* Explains a verdict on the local node, whose latest state message may not have been delivered. */
static void explain(const struct protocol *p, unsigned paths, char *text, size_t size)
{
    enum redis_path path = most_important(paths);

    if (p->reachability.local.no_carrier & paths)
        snprintf(text, size, "this node's interface has no carrier; check the cable");
    else if (path < PATHS_PROBED)
        snprintf(text, size,
                 "no other node can connect to port %d here; check the network and firewall",
                 p->reachability.state.targets.port[path]);
    else
        snprintf(text, size,
                 "this node cannot connect to port %d of %s; check the network and firewall",
                 outbound_port(p, &p->member[p->self]),
                 path == PATH_TO_PRIMARY ? "the primary" : "the other servers");
}

static void log_changes(struct verdict_publisher *publisher)
{
    const struct protocol *p = publisher->watch->protocol;
    const struct redis_reachability *state = &p->reachability.state;
    unsigned added = state->unfit & ~publisher->unfit;
    char reason[128];

    if (added) {
        explain(p, added, reason, sizeof(reason));
        log_error("%s", reason);
    } else if (publisher->unfit && !state->unfit) {
        log_notice("this node no longer counts as unreachable");
    }
    if (p->isolation.is_isolated && !publisher->is_isolated && protocol_is_primary(p))
        log_error("the local primary is isolated: replication has stopped too, so a failover will "
                  "discard the writes that no replica has");
    publisher->unfit = state->unfit;
    publisher->is_isolated = p->isolation.is_isolated;
}

/* The last notification counts, because every change of the ring precedes the next one. */
static bool lacks_majority(const struct protocol *p)
{
    return (p->ring.quorum_number && !p->ring.quorate) || protocol_is_partitioned(p);
}

void verdict_publisher_update(struct verdict_publisher *publisher)
{
    const struct watch *watch = publisher->watch;
    const struct protocol *p = watch->protocol;
    const struct redis_reachability *state = &p->reachability.state;
    struct vip_judgment judgment = {.verdict = protocol_vip_verdict(p),
                                    .lacks_majority = lacks_majority(p)};
    bool has_changed = judgment.verdict != publisher->written.verdict ||
                       judgment.lacks_majority != publisher->written.lacks_majority;
    bool is_refresh_due = (int64_t)p->now_ms >= publisher->written_ms + VIP_VERDICT_REFRESH_MS;

    log_changes(publisher);
    if (!*watch->diagnostics.haproxy || (!has_changed && !is_refresh_due))
        return;
    publisher->written = judgment;
    publisher->written_ms = (int64_t)p->now_ms;
    memcpy(judgment.vip, state->targets.vip, sizeof(judgment.vip));
    if (judgment.verdict >= VIP_BLOCKED)
        explain(p, judgment.verdict == VIP_UNFIT ? state->unfit & PATHS_HOLDER : state->blocked,
                judgment.reason, sizeof(judgment.reason));
    vip_judgment_write(watch->context.run_dir, watch->diagnostics.haproxy, &judgment);
    if (has_changed)
        relay_send(RELAY_READINESS_NEWS, strlen(RELAY_READINESS_NEWS));
}

struct verdict_publisher *verdict_publisher_open(struct watch *watch)
{
    struct verdict_publisher *publisher = xcalloc(1, sizeof(*publisher));

    publisher->watch = watch;
    /* The previous daemon's verdict stands until this one has had time to reach its own. */
    publisher->written_ms = clock_ms();
    return publisher;
}
