// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Models corosync: ring formation by token and consensus timeouts, quorum notifications that arrive
 * after queued messages, and knet link status.
 */
#include "sim.h"

#include <string.h>

/* Returns true if corosync is running on the node. */
bool ring_runs(const struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    return node_runs(n) && n->corosync && !n->corosync_stopped;
}

/* Returns true if corosync on the two nodes can communicate in both directions. */
bool ring_connected(const struct sim *sim, int a, int b)
{
    if (a == b)
        return true;
    if ((sim->ring_drops[a] >> b & 1) || (sim->ring_drops[b] >> a & 1))
        return false;
    return ring_runs(sim, a) && ring_runs(sim, b);
}

struct sim_ring *ring_of(struct sim *sim, int node)
{
    for (int i = 0; i < SIM_NODES * 2; i++)
        if (sim->ring[i].id && sim->ring[i].members >> node & 1)
            return &sim->ring[i];
    return nullptr;
}

/* Returns true if all members of the ring run and can communicate with each other. */
static bool is_whole(const struct sim *sim, const struct sim_ring *ring)
{
    unsigned members = ring->members | ring->outcast;

    for (int a = 0; a < sim->nodes; a++)
        for (int b = a; b < sim->nodes; b++) {
            bool are_members = (members >> a & 1) && (members >> b & 1);
            if (are_members && (!ring_runs(sim, a) || !ring_connected(sim, a, b)))
                return false;
        }
    return true;
}

/* Returns true if every node in mask `a` can communicate with every node in mask `b`. */
static bool can_merge(const struct sim *sim, unsigned a, unsigned b)
{
    for (int i = 0; i < sim->nodes; i++)
        for (int j = 0; j < sim->nodes; j++)
            if ((a >> i & 1) && (b >> j & 1) && !ring_connected(sim, i, j))
                return false;
    return true;
}

/* Schedules a membership change at `at`, unless an earlier one is pending. */
static void want_reform(struct sim *sim, uint64_t at)
{
    if (sim->reform_pending && sim->reform_at <= at)
        return;
    sim->reform_pending = true;
    sim->reform_at = at;
    sim_at(sim, at, EV_REFORM, 0)->a = at;
}

/* Records when each link changed. The lowest bit of the time holds the link's state. */
static void record_link_changes(struct sim *sim)
{
    for (int a = 0; a < sim->nodes; a++)
        for (int b = 0; b < sim->nodes; b++) {
            bool now = ring_connected(sim, a, b);
            bool before = sim->link_changed[a][b] & 1;
            if (now != before)
                sim->link_changed[a][b] = (sim->now & ~1ULL) | now;
        }
}

/* Handles the exit of corosync on `node`. Even an immediate restart requires a new ring. */
void ring_leave(struct sim *sim, int node)
{
    struct sim_ring *ring = ring_of(sim, node);

    if (ring) {
        ring->broken_at = 0;
        ring->broken = true;
        want_reform(sim, sim->now + sim->ring_change);
    }
    if (sim->node[node].ring)
        sim->node[node].ring_before = sim->node[node].ring;
    sim->node[node].ring = 0;
    sim->node[node].quorate = sim->node[node].saw_all = false;
    sim->node[node].outbox_count = 0;
    ring_check(sim);
}

/* Resumes a ring whose token was only late, and sends the queued messages. */
static void resume_ring(struct sim *sim, struct sim_ring *ring)
{
    ring->broken = false;
    for (int i = 0; i < sim->nodes; i++)
        if (ring->members >> i & 1) {
            group_flush(sim, i);
            pacemaker_kick(sim, i);
        }
}

/* Detects broken and mergeable rings. This must be called whenever connectivity changes. */
void ring_check(struct sim *sim)
{
    record_link_changes(sim);
    for (int i = 0; i < SIM_NODES * 2; i++) {
        struct sim_ring *ring = &sim->ring[i];
        if (!ring->id)
            continue;
        bool whole = is_whole(sim, ring);
        if (!whole && !ring->broken) {
            ring->broken = true;
            ring->broken_at = sim->now;
            ring->idle_token_until = sim_chance(sim, 50) ? sim->now + sim->token / 5 : 0;
            want_reform(sim, sim->now + sim->ring_change + sim_below(sim, 20 * MS));
        } else if (whole && ring->broken) {
            if (ring->broken_at && sim->now < ring->broken_at + sim->token)
                resume_ring(sim, ring);
            else
                want_reform(sim, sim->now + sim_delay(sim, 200 * MS, 400 * MS));
        }
        for (int j = 0; j < i; j++)
            if (sim->ring[j].id && can_merge(sim, ring->members, sim->ring[j].members))
                want_reform(sim, sim->now + sim_delay(sim, 200 * MS, 400 * MS));
    }
    for (int i = 0; i < sim->nodes; i++)
        if (ring_runs(sim, i) && !ring_of(sim, i))
            want_reform(sim, sim->now + sim_delay(sim, 200 * MS, 400 * MS));
}

/* Returns the mask of the `members` whose daemons are in the CPG group. */
unsigned ring_group(const struct sim *sim, unsigned members)
{
    unsigned group = 0;

    for (int i = 0; i < sim->nodes; i++)
        if ((members >> i & 1) && sim->node[i].watch.running && !sim->node[i].watch.off_group)
            group |= 1U << i;
    return group;
}

/* Reserves a delivery time, no earlier than `earliest`, that keeps a node's events in order. */
uint64_t ring_delivery(struct sim *sim, int node, uint64_t earliest)
{
    struct sim_node *n = &sim->node[node];

    if (earliest <= n->last_delivery)
        earliest = n->last_delivery + 1;
    n->last_delivery = earliest;
    return earliest;
}

static void deliver_ring(struct sim *sim, int node, const struct sim_ring *ring, uint64_t skew)
{
    struct sim_event *event = sim_at(sim, ring_delivery(sim, node, sim->now + skew), EV_RING, node);
    event->a = ring->id;
    event->b = ring->members;
    event->c = sim->node[node].clock_offset; /* Identifies the boot. */
}

static struct sim_ring *free_ring(struct sim *sim)
{
    for (int i = 0; i < SIM_NODES * 2; i++)
        if (!sim->ring[i].id)
            return &sim->ring[i];
    return nullptr;
}

/*
 * Returns a ring ID as corosync does, from a sequence number above all that the members know and
 * the lowest member. Disjoint rings can have the same sequence number but never the same ID.
 */
static uint64_t next_ring(struct sim *sim, unsigned members)
{
    uint64_t sequence = 0;

    for (int i = 0; i < sim->nodes; i++)
        if ((members >> i & 1) && sim->node[i].sequence > sequence)
            sequence = sim->node[i].sequence;
    sequence++;
    for (int i = 0; i < sim->nodes; i++)
        if (members >> i & 1) {
            if (sim_chance(sim, 50))
                sim->node[i].sequence_on_disk = sim->node[i].sequence;
            sim->node[i].sequence = sequence;
        }
    return sequence << 32 | (uint64_t)__builtin_ctz(members) | 0x100;
}

/* Creates a ring and announces it to each member after a random delay. */
static void form(struct sim *sim, unsigned members)
{
    struct sim_ring *ring = free_ring(sim);
    bool skewed = sim_chance(sim, 20);

    *ring = (struct sim_ring){.id = next_ring(sim, members), .members = members};
    for (int i = 0; i < sim->nodes; i++)
        if (members >> i & 1)
            deliver_ring(sim, i, ring, sim_below(sim, skewed ? 300 * MS : 20 * MS));
    sim_trace(sim, -1, "ring %llu forms: members %#x", (unsigned long long)ring->id, members);
}

/* Returns the end of the ring's only broken link that corosync keeps excluding, or -1. */
static int find_outcast(const struct sim *sim, const struct sim_ring *ring)
{
    unsigned members = ring->members | ring->outcast;
    unsigned outcast = members & sim->outcasts, rest = members & ~outcast;
    int links = 0;

    if (__builtin_popcount(outcast) != 1 || __builtin_popcount(rest) != 2 || (ring->outcast & rest))
        return -1;
    for (int i = 0; i < sim->nodes; i++)
        links += (rest >> i & 1) && can_merge(sim, outcast, 1U << i);
    return links == 1 && can_merge(sim, rest, rest) ? __builtin_ctz(outcast) : -1;
}

/*
 * Models what corosync 3.1 was measured to do on three nodes with one broken link. One end gets a
 * ring of its own after every consensus timeout, and nothing at all is delivered to the others.
 */
static bool keeps_looping(struct sim *sim, struct sim_ring *ring)
{
    int outcast = find_outcast(sim, ring);
    struct sim_ring *own;

    if (outcast < 0 || !ring->broken_at)
        return false;
    ring->outcast = 1U << outcast;
    ring->members &= ~ring->outcast;
    sim->excluded |= ring->outcast;
    ring->broken_at = sim->now - sim->token;
    own = ring_of(sim, outcast);
    if (own && own->members == ring->outcast)
        own->id = 0;
    return true;
}

/* Forms new rings from the nodes whose ring is broken or could be larger. */
static void reform(struct sim *sim)
{
    unsigned loose = 0;
    int order[SIM_NODES];

    for (int i = 0; i < SIM_NODES * 2; i++) {
        struct sim_ring *ring = &sim->ring[i];
        if (!ring->id)
            continue;
        bool merges = false;
        for (int j = 0; j < SIM_NODES * 2 && !merges; j++)
            merges =
                j != i && sim->ring[j].id && can_merge(sim, ring->members, sim->ring[j].members);
        for (int n = 0; n < sim->nodes && !merges; n++)
            merges =
                ring_runs(sim, n) && !ring_of(sim, n) && can_merge(sim, ring->members, 1U << n);
        bool due =
            ring->broken && (is_whole(sim, ring) || sim->now >= ring->broken_at + sim->ring_change);
        if (ring->broken && (!due || keeps_looping(sim, ring)))
            want_reform(sim, ring->broken_at + sim->ring_change);
        else if (due || merges) {
            loose |= ring->members;
            ring->id = 0;
        }
    }
    for (int i = 0; i < sim->nodes; i++) {
        if (!ring_of(sim, i))
            loose |= 1U << i;
        order[i] = i;
    }
    for (int i = sim->nodes - 1; i > 0; i--) {
        int j = (int)sim_below(sim, (uint64_t)i + 1), swap = order[i];
        order[i] = order[j];
        order[j] = swap;
    }
    for (int i = 0; i < sim->nodes; i++) {
        unsigned members = 0;
        for (int j = i; j < sim->nodes; j++)
            if ((loose >> order[j] & 1) && ring_runs(sim, order[j]) &&
                can_merge(sim, members, 1U << order[j]))
                members |= 1U << order[j];
        if (members >> order[i] & 1) {
            form(sim, members);
            loose &= ~members;
        }
    }
}

/* Delivers the ring and the group membership to the daemon. */
static void announce_ring(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct protocol_event input = {.kind = PROTOCOL_EVENT_RING};

    if (n->watch.off_group)
        return;
    /* CPG may report that daemons have left before it reports that their nodes have. */
    if (n->watch.protocol.ring.connected && sim_chance(sim, 50)) {
        struct protocol_event left = {.kind = PROTOCOL_EVENT_GROUP};

        watch_members(sim, node, n->group_announced & n->ring_members, &left.members);
        watch_event(sim, node, &left);
    }
    watch_members(sim, node, n->ring_members, &input.members);
    watch_event(sim, node, &input);
    input = (struct protocol_event){.kind = PROTOCOL_EVENT_GROUP};
    watch_members(sim, node, ring_group(sim, n->ring_members), &input.members);
    watch_event(sim, node, &input);
}

/* Breaks the daemon's CPG connection while corosync keeps running. */
void ring_break_group(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];
    struct protocol_event lost = {.kind = PROTOCOL_EVENT_GROUP_LOST};

    bool is_in_group = n->ring && !n->watch.off_group;
    if (!watch_runs(&n->watch) || n->frozen || !is_in_group)
        return;
    n->watch.off_group = true;
    watch_event(sim, node, &lost);
    ring_join_group(sim, node);
}

/* Reconnects a daemon whose CPG connection was broken. */
static void rejoin_group(struct sim *sim, int node)
{
    struct sim_node *n = &sim->node[node];

    if (!n->watch.off_group)
        return;
    n->watch.off_group = false;
    if (!n->ring)
        return;                 /* A ring will be announced later. */
    ring_join_group(sim, node); /* This must precede the daemon's next message. */
    announce_ring(sim, node);
}

/* Returns true if the node's ring has enough votes. The caller applies wait_for_all. */
static bool is_quorate(struct sim *sim, int node)
{
    const struct sim_node *n = &sim->node[node];
    int votes = sim_votes(sim, n->ring_members);

    return sim->device ? votes + device_votes(sim, n->ring) > sim->quorum : votes >= sim->quorum;
}

/* Schedules a quorum notification, after any that are already pending. */
void ring_notify_quorum(struct sim *sim, int node, uint64_t wait, bool quorate)
{
    struct sim_node *n = &sim->node[node];
    uint64_t at = sim->now + wait;

    n->quorum_at = at > n->quorum_at ? at : n->quorum_at + 1;
    struct sim_event *event = sim_at(sim, n->quorum_at, EV_QUORUM, node);
    event->a = n->ring;
    event->b = quorate;
}

/* Installs a new ring on a node. The quorum notification follows separately. */
static void on_ring(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];
    unsigned members = (unsigned)event->b;
    bool is_outdated = event->a <= n->ring || event->c != n->clock_offset;

    if (!n->up || !n->corosync || is_outdated)
        return;
    n->ring_before = n->ring;
    n->ring = event->a;
    n->ring_at = sim->now;
    n->ring_members = members;
    n->quorate = false;            /* Until the notification arrives. */
    group_flush(sim, event->node); /* These must precede the daemon's next message. */
    announce_ring(sim, event->node);
    n->group_announced = ring_group(sim, members);
    for (int i = 0; i < sim->nodes; i++) /* A daemon may have started meanwhile. */
        if (sim->node[i].ring == n->ring && sim->node[i].group_announced != n->group_announced) {
            ring_join_group(sim, event->node);
            break;
        }
    uint64_t wait = sim_chance(sim, 10) ? sim_below(sim, 800 * MS) : sim_below(sim, 50 * MS);
    n->saw_all = n->saw_all || sim_votes(sim, members) == sim->listed;
    bool waits_for_all = !n->saw_all && sim->quorum != sim_majority(sim) && !sim->device;
    ring_notify_quorum(sim, event->node, wait, is_quorate(sim, event->node) && !waits_for_all);
    pacemaker_ring(sim, event->node);
}

/* Applies the ring change that a frozen daemon missed, for the daemon that replaces it. */
void ring_catch_up(struct sim *sim, int node)
{
    const struct sim_ring *ring = ring_of(sim, node);
    struct sim_event event = {.node = node, .c = sim->node[node].clock_offset};

    if (!ring)
        return;
    event.a = ring->id;
    event.b = ring->members;
    on_ring(sim, &event);
}

/*
 * Returns true if `other` came from the same previous ring as `node`. A node that has not learned
 * of the new ring yet counts with its present one.
 */
static bool came_along(const struct sim *sim, int node, int other)
{
    const struct sim_node *n = &sim->node[node], *o = &sim->node[other];

    return n->ring_before && (o->ring == n->ring ? o->ring_before : o->ring) == n->ring_before;
}

/* Delivers a quorum notification, unless its ring has been superseded. */
static void on_quorum(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *n = &sim->node[event->node];
    struct protocol_event input = {.kind = PROTOCOL_EVENT_QUORUM};

    if (!n->up || !n->corosync || n->ring != event->a)
        return;
    n->quorum_ring = n->ring;
    n->quorate = event->b;
    input.ring = event->a;
    input.quorate = event->b;
    input.stayed = 0;
    for (int i = 0; i < sim_voting(sim); i++)
        input.stayed += (n->ring_members >> i & 1) && came_along(sim, event->node, i);
    input.joined = (uint32_t)sim_votes(sim, n->ring_members) - input.stayed;
    sim_trace(sim, event->node, "quorum callback: ring %llu %s", (unsigned long long)event->a,
              input.quorate ? "quorate" : "not quorate");
    watch_event(sim, event->node, &input);
    pacemaker_kick(sim, event->node);
}

/* Removes a node from the running cluster, which may make an existing ring quorate. */
void ring_remove_node(struct sim *sim, int node)
{
    sim->node[node].removed = true;
    loss_record_write_off(sim, node);
    sim_list_nodes(sim, sim->listed - !sim_is_proxy(sim, node));
    for (int i = 0; i < sim->nodes; i++) {
        if (sim->node[i].ring)
            ring_notify_quorum(sim, i, sim_below(sim, 50 * MS), is_quorate(sim, i));
    }
}

/* Reports corosync's link status, which lags by 200 to 600 ms, or by half of a long token. */
static void on_links(struct sim *sim, const struct sim_event *event)
{
    struct protocol_event input = {.kind = PROTOCOL_EVENT_LINKS};
    unsigned connected = 0;

    if (sim->udpu || !ring_runs(sim, event->node))
        return; /* The query fails, or hangs along with corosync. */
    for (int i = 0; i < sim->nodes; i++) {
        uint64_t changed = sim->link_changed[event->node][i];
        uint64_t lag = 200 * MS + (uint64_t)((event->node * 7 + i * 3) % 5) * 100 * MS;
        bool up = changed & 1;
        if (!up && sim->token >= 3 * SECOND)
            lag = sim->token / 2;
        if (i != event->node && (sim->now - (changed & ~1ULL) < lag ? !up : up))
            connected |= 1U << i;
    }
    watch_members(sim, event->node, connected, &input.members);
    input.at_ms = watch_clock(sim, event->node);
    watch_event(sim, event->node, &input);
}

/* Handles an event that concerns corosync. Returns false for any other kind. */
bool ring_event(struct sim *sim, const struct sim_event *event)
{
    switch ((int)event->kind) {
    case EV_MESSAGE:
        group_message(sim, event);
        return true;
    case EV_RING:
        on_ring(sim, event);
        return true;
    case EV_QUORUM:
        on_quorum(sim, event);
        return true;
    case EV_GROUP:
        group_membership(sim, event);
        return true;
    case EV_GROUP_REJOIN:
        rejoin_group(sim, event->node);
        return true;
    case EV_LINKS:
        on_links(sim, event);
        return true;
    case EV_REFORM:
        if (sim->reform_pending && sim->reform_at == event->a) {
            sim->reform_pending = false;
            reform(sim);
            ring_check(sim);
        }
        return true;
    }
    return false;
}
