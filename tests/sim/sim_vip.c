// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models the virtual IP with HAProxy, and checks what its clients experience. With VRRP, the real
 * rules of vrrp-watch run against a model of keepalived (RFC 5798 with `nopreempt`). Everything
 * advances in fixed steps, and a CPG message takes one step.
 */
#include "sim.h"

#include <sys/param.h>

#define STEP           (10 * MS)
#define ADVERT         (50 * MS)
#define MASTER_DOWN    (400 * MS)
#define WATCH_POLL     (100 * MS)
#define HAPROXY_POLL   (400 * MS)
#define HAPROXY_FALL   (10 * SECOND)
#define DAMPENING      (5 * SECOND) /* Of haproxy-status, unless redis-watch has caused it */
#define TRANSITION     (1500 * MS)
#define RECOVERY_LIMIT (10 * SECOND)
#define OUTAGE_LIMIT   SECOND

bool vip_is_on(const struct sim *sim, int node)
{
    if (sim->vip.layout == LAYOUT_DIRECT)
        return sim->node[node].promoted && sim->node[node].server.role == MEMBER_ROLE_PRIMARY;
    return (sim_is_proxy(sim, node) || !sim->options.proxies) && sim->router[node].holds;
}

/* Returns the mask of the running nodes that have the address. */
unsigned vip_holders(const struct sim *sim)
{
    unsigned holders = 0;

    for_each_router (sim, i)
        holders |= (unsigned)(node_runs(&sim->node[i]) && vip_is_on(sim, i)) << i;
    return holders;
}

/* Returns true once in each period, at a phase that depends on the node and the seed. */
static bool is_due(const struct sim *sim, int node, uint64_t period)
{
    return (sim->now / STEP + sim->seed * (uint64_t)(2 * node + 1) / 7) % (period / STEP) == 0;
}

static void set_holds(struct sim *sim, int node, bool holds)
{
    if (sim->router[node].holds == holds)
        return;
    sim_trace(sim, node, "%s the virtual IP", holds ? "takes" : "releases");
    sim->router[node].holds = holds;
    sim->router[node].has_news = true;
    if (holds)
        sim->vip.moved_at = sim->now;
}

static bool has_working_ring(struct sim *sim, int node)
{
    const struct sim_ring *ring = ring_of(sim, node);

    return ring && !ring->broken && ring_runs(sim, node);
}

/* ---- HAProxy ---- */

/* Returns true if a new connection through the HAProxy on `node` could write to `server`. */
static bool has_route(const struct sim *sim, int node, int server)
{
    int confirming = 0;

    if (!server_accepts(sim, server) || !network_connects(sim, node, server, SERVICE_REDIS))
        return false;
    if (!sim->vip.uses_gate)
        return true;
    if (sim->now < sim->node[server].disk_stalls_until)
        return false;
    for (int i = 0; i < sim_servers(sim); i++)
        confirming += network_connects(sim, server, i, SERVICE_REDIS) &&
                      (i == server || !(sim->small_packets & (1U << i | 1U << server)));
    return 2 * confirming > sim_servers(sim) && network_connects(sim, node, server, SERVICE_GATE);
}

static void poll_haproxy(struct sim *sim, int node)
{
    struct sim_router *router = &sim->router[node];
    const struct sim_watch *watch = &sim->node[node].watch;

    for (int i = 0; i < sim_servers(sim); i++)
        if (server_accepts(sim, i) && network_connects(sim, node, i, SERVICE_REDIS))
            router->primary_seen_at = sim->now;
    if (watch->running)
        router->view.self.verdict = protocol_vip_verdict(&watch->protocol);

    bool has_primary = sim->now < router->primary_seen_at + HAPROXY_FALL;

    router->haproxy =
        has_primary && router->view.self.verdict < VIP_BLOCKED ? FITNESS_FULL : FITNESS_DEGRADED;
}

/* ---- IPaddr2 ---- */

static void place_address(struct sim *sim)
{
    int holder = -1, best = -1;

    for (int k = 0; k < sim_routers(sim); k++) {
        int i =
            sim_first_router(sim) + (int)((sim->seed + (uint64_t)k) % (uint64_t)sim_routers(sim));

        if (!sim->router[i].is_quorate)
            set_holds(sim, i, false);
        if (!sim->router[i].is_running || !sim->router[i].is_quorate || !has_working_ring(sim, i))
            continue;
        if (sim->router[i].holds)
            holder = i;
        if (best < 0 || sim->router[i].haproxy > sim->router[best].haproxy)
            best = i;
    }
    if (best < 0 || (holder >= 0 && sim->router[holder].haproxy == sim->router[best].haproxy)) {
        sim->vip.misplaced_since = 0;
        return;
    }
    if (!sim->vip.misplaced_since)
        sim->vip.misplaced_since = sim->now;

    bool is_dampened = holder >= 0 && sim->router[holder].view.self.verdict < VIP_BLOCKED;

    if (sim->now < sim->vip.misplaced_since + TRANSITION + (is_dampened ? DAMPENING : 0))
        return;
    for_each_router (sim, i)
        set_holds(sim, i, i == best);
}

/* ---- keepalived ---- */

/* A node with a lower index has a higher priority, and waits less. */
static uint64_t skew(const struct sim *sim, int node)
{
    return ADVERT * (uint64_t)node / (uint64_t)sim->nodes;
}

static void advertise(struct sim *sim, int from, bool resigns)
{
    for_each_router (sim, to) {
        struct sim_router *router = &sim->router[to];

        if (to == from || !network_delivers(sim, from, to, SERVICE_VRRP))
            continue;
        router->adverts |= 1U << from;
        router->resignations = (router->resignations & ~(1U << from)) | (unsigned)resigns << from;
        if (from < to && !resigns)
            set_holds(sim, to, false);
        if (router->down_at)
            router->down_at = sim->now + skew(sim, to) + (resigns ? 0 : MASTER_DOWN);
    }
}

static void run_keepalived(struct sim *sim, int node)
{
    struct sim_router *router = &sim->router[node];

    if (router->eligibility.obstacle) {
        if (router->holds)
            advertise(sim, node, true);
        set_holds(sim, node, false);
        router->down_at = 0;
    } else if (!router->down_at) {
        router->down_at = sim->now + MASTER_DOWN + skew(sim, node);
    } else if (router->holds ? is_due(sim, node, ADVERT) : sim->now >= router->down_at) {
        set_holds(sim, node, true);
        advertise(sim, node, false);
    }
}

/* ---- vrrp-watch ---- */

static struct vrrp_member *find_peer(struct vrrp_view *view, int node)
{
    for_each_peer (peer, view)
        if (peer->node == (uint32_t)node + 1)
            return peer;
    return nullptr;
}

static void apply_group(struct sim *sim, int node, unsigned group)
{
    struct vrrp_view *view = &sim->router[node].view;

    for_each_router (sim, i) {
        struct vrrp_member *peer = find_peer(view, i);

        if (peer && !(group >> i & 1))
            *peer = view->peers[--view->peer_count];
        else if (!peer && i != node && (group >> i & 1))
            view->peers[view->peer_count++] = (struct vrrp_member){.node = (uint32_t)i + 1};
        sim->router[i].must_send |= group >> i & 1; /* All members see a daemon rejoin. */
    }
    sim->router[node].group = group;
}

static void update_group(struct sim *sim, int node)
{
    struct sim_router *router = &sim->router[node];
    struct vrrp_view *view = &router->view;
    unsigned ring = ring_of(sim, node)->members, group = 0;

    for_each_router (sim, i)
        group |= ring & (unsigned)sim->router[i].is_running << i;
    if (group != router->group)
        apply_group(sim, node, group);
    view->is_joined = true;
}

static void send_state(struct sim *sim, int node)
{
    struct sim_router *router = &sim->router[node];

    router->must_send = false;
    router->sent = router->view.self;
    router->sent.reported_ms = (int64_t)(sim->now / MS);
    for_each_router (sim, i) {
        struct vrrp_member *peer =
            router->group >> i & 1 ? find_peer(&sim->router[i].view, node) : nullptr;

        if (!peer)
            continue;
        router->sent.advert_ms = peer->advert_ms;
        *peer = router->sent;
        sim->router[i].has_news = true;
        sim->router[i].must_send |= eligibility_must_answer(&sim->router[i].view, peer);
    }
}

static enum fitness read_fitness(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];

    if (!sim->router[node].is_quorate || n->filter.has_no_address ||
        (n->filter.no_carrier & PATHS_CLIENT))
        return FITNESS_NONE;
    if (watch_runs(&n->watch) && protocol_vetoes_vip(&n->watch.protocol))
        return FITNESS_NONE;
    return sim->router[node].haproxy;
}

static bool has_changed(const struct vrrp_member *a, const struct vrrp_member *b)
{
    return a->fitness != b->fitness || a->verdict != b->verdict || a->holds != b->holds ||
           a->hears != b->hears;
}

static void run_watch(struct sim *sim, int node)
{
    struct sim_router *router = &sim->router[node];
    struct vrrp_view *view = &router->view;
    int64_t now_ms = (int64_t)(sim->now / MS);
    const char *before = router->eligibility.obstacle;
    enum fitness fitness = read_fitness(sim, node);

    if (!router->has_news && fitness == view->self.fitness && !is_due(sim, node, WATCH_POLL))
        return;
    for_each_peer (peer, view)
        if (router->adverts >> (peer->node - 1) & 1)
            peer->advert_ms = router->resignations >> (peer->node - 1) & 1 ? 0 : now_ms;
    router->adverts = 0;
    router->has_news = false;
    view->self.fitness = fitness;
    view->self.holds = router->holds;
    eligibility_track_adverts(view, now_ms);
    eligibility_update(&router->eligibility, view, now_ms);
    if (router->eligibility.obstacle != before)
        sim_trace(sim, node, "VRRP: %s",
                  router->eligibility.obstacle ? router->eligibility.obstacle : "eligible");
    router->must_send |= has_changed(&view->self, &router->sent);
    if (eligibility_is_contested(view) && now_ms >= router->sent.reported_ms + STATE_REPEAT_MS)
        router->must_send = true;
}

static void run_vrrp(struct sim *sim)
{
    unsigned senders = 0;

    for_each_router (sim, i) {
        if (!sim->router[i].is_running || !has_working_ring(sim, i))
            continue;
        update_group(sim, i);
        senders |= (unsigned)sim->router[i].must_send << i;
    }
    for_each_router (sim, i)
        if (senders >> i & 1)
            send_state(sim, i);
    for_each_router (sim, i) {
        if (!sim->router[i].is_running || sim->node[i].frozen)
            continue;
        run_watch(sim, i);
        run_keepalived(sim, i);
    }
}

/* ---- Running the model ---- */

static void reset_router(struct sim *sim, int node, bool is_running)
{
    sim->router[node] = (struct sim_router){.is_running = is_running,
                                            .has_news = true,
                                            .primary_seen_at = sim->now,
                                            .eligibility.is_deferring = true,
                                            .view.self.node = (uint32_t)node + 1};
}

void vip_enable(struct sim *sim)
{
    if (sim->vip.layout == LAYOUT_DIRECT)
        return;
    for_each_router (sim, i)
        reset_router(sim, i, false);
    sim_at(sim, STEP, EV_VIP, 0);
}

void vip_step(struct sim *sim)
{
    for_each_router (sim, i) {
        const struct sim_node *n = &sim->node[i];
        /* One node starts first, so that each of them is the first holder in some schedules. */
        bool is_first =
            (uint64_t)(i - sim_first_router(sim)) == sim->seed % (uint64_t)sim_routers(sim);
        bool should_run = n->up && !n->standby && (is_first || sim->now > 4 * SECOND);

        if (should_run != sim->router[i].is_running)
            reset_router(sim, i, should_run);
        if (!n->ring || n->quorum_ring == n->ring)
            sim->router[i].is_quorate = n->quorate;
        if (should_run && !n->frozen && is_due(sim, i, HAPROXY_POLL))
            poll_haproxy(sim, i);
    }
    if (sim->vip.layout == LAYOUT_VRRP)
        run_vrrp(sim);
    else
        place_address(sim);
    sim_at(sim, sim->now + STEP, EV_VIP, 0);
}

/* ---- The guarantees ---- */

/* Returns true if a new client can write to `server`, whichever holder has answered its ARP. */
bool vip_leads_to(const struct sim *sim, int server)
{
    unsigned holders = vip_holders(sim);
    bool is_served = false;

    for_each_router (sim, i) {
        const struct sim_filter *filter = &sim->node[i].filter;

        if (!(holders >> i & 1) || filter->has_no_address)
            continue;
        if ((filter->in | filter->out | filter->new_in) & SERVICE_CLIENTS)
            return false;
        if (!has_route(sim, i, server))
            return false;
        if (sim->vip.layout == LAYOUT_DIRECT ? i != server : !check_is_routed_to(sim, i, server))
            return false;
        is_served = true;
    }
    return is_served;
}

/* Returns true if one node holds the address, and its clients have just been able to write. */
bool vip_is_settled(const struct sim *sim)
{
    if (sim->vip.layout == LAYOUT_DIRECT)
        return true;
    return __builtin_popcount(vip_holders(sim)) == 1 &&
           sim->now < sim->vip.served_at + OUTAGE_LIMIT;
}

static uint64_t role_moved_at(const struct sim *sim)
{
    const struct sim_promotion *promotion = &sim->promotion[sim->promotion_count - 1];

    while (promotion->adds_server)
        promotion--;
    return promotion->at;
}

/* Checks the clients of the virtual IP during and after a single partial fault. */
static void check_partial_fault(struct sim *sim, const struct sim_fault *fault)
{
    bool had_job =
        fault->node == sim->faulted_primary || (sim->vip.holders_at_fault >> fault->node & 1);
    bool is_everywhere = fault_is_everywhere(fault);
    uint64_t moved_at = role_moved_at(sim);
    uint64_t settled_at = fault->at;

    /* If no node can connect to another's Redis, only the primary's own HAProxy serves clients. */
    bool needs_local_haproxy =
        is_everywhere && (fault->mask & (SERVICE_REDIS | SERVICE_CLIENTS)) == SERVICE_REDIS;

    /* That move ends elsewhere if the fault ends before the holder's HAProxy has noticed. */
    uint64_t end = fault->at + fault->length;
    bool was_overtaken = sim->vip.moved_at >= end &&
                         sim->vip.moved_at < end + HAPROXY_POLL + WATCH_POLL + MASTER_DOWN;

    /* A proxy node has no port that is known to be open, so only a move shows such a firewall. */
    bool rejects_clients = (fault->mask & PARTIAL_REJECTS) && (fault->mask & SERVICE_CLIENTS);
    bool may_try_other_proxy = sim->options.proxies && is_everywhere && rejects_clients &&
                               sim->vip.moved_at < fault->at + RECOVERY_LIMIT;
    bool follows_primary = was_overtaken || vip_is_on(sim, sim->faulted_primary);

    if (!may_try_other_proxy && !(needs_local_haproxy && follows_primary))
        moved_at = MAX(moved_at, sim->vip.moved_at);
    if (had_job && !is_everywhere)
        settled_at += RECOVERY_LIMIT;
    /* A node that corosync loses too is simply lost, and check_heartbeats() has its limits. */
    if (fault_stalls_ring(sim, fault) && (had_job || (sim->udpu && !layout_binds(sim))))
        settled_at = MAX(fault->at, sim->vip.fencing_at) + sim->ring_change + RECOVERY_LIMIT;
    /* A firewall that answers with RST looks like a closed port, until one move has shown it. */
    if (is_everywhere && (fault->mask & (PARTIAL_REJECTS | SERVICE_REDIS)) == PARTIAL_REJECTS)
        settled_at += RECOVERY_LIMIT;
    if (moved_at > settled_at)
        sim_violation(sim, "comes to rest", "the role or the virtual IP has moved");
    if (is_everywhere || sim->now < settled_at)
        return;
    if (sim->now > sim->vip.served_at + OUTAGE_LIMIT)
        sim_violation(sim, "clients can write", "the virtual IP is on the nodes %#x",
                      vip_holders(sim));
}

/* Checks the clients of a scenario with `max_outage`, while its first fault lasts. */
static void check_outage(struct sim *sim)
{
    if (!sim->max_outage || sim->fault[0].phase != FAULT_ACTIVE)
        return;
    if (sim->now > sim->vip.served_at + sim->max_outage)
        sim_violation(sim, "clients can write", "an outage has lasted too long");
    if (__builtin_popcount(vip_holders(sim)) > 1)
        sim_violation(sim, "single holder", "the virtual IP is on the nodes %#x", vip_holders(sim));
}

void check_vip(struct sim *sim)
{
    for (int i = 0; i < sim_servers(sim); i++)
        if (vip_leads_to(sim, i))
            sim->vip.served_at = sim->now;
    if (pacemaker_is_stalled(sim))
        sim->vip.fencing_at = sim->now;
    if (sim->now >= sim->resumes_by && sim->vip.served_at + OUTAGE_LIMIT < sim->resumes_by)
        sim_violation(sim, "clients can write", "writes have not resumed in time");
    check_outage(sim);
    if (sim->healthy_by && sim->now >= sim->healthy_by && !check_is_healthy(sim))
        sim_violation(sim, "redundancy returns", "the cluster has not become healthy in time");
    if (sim->keeps_primary && sim->faults_begun && role_moved_at(sim) > sim->fault[0].at)
        sim_violation(sim, "comes to rest", "the role has moved");
    if (!sim->checks_vip || !check_is_single_failure(sim))
        return;

    const struct sim_fault *fault = check_only_fault(sim);
    bool is_takeover_due = sim->vip.layout == LAYOUT_VRRP && sim->now > fault->at + 600 * MS;

    if (fault_is_partial(fault->kind) && !check_lacks_successor(sim))
        check_partial_fault(sim, fault);
    else if (fault->kind == FAULT_POWER && is_takeover_due && !vip_holders(sim))
        sim_violation(sim, "takeover", "no node holds the virtual IP");
}
