// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Judges whether the local node can be reached, from the connections that the other nodes try to
 * open to it. The primary role and the virtual IP (VIP) both follow this one judgment.
 *
 * A path is blocked if at least two nodes fail on it and none succeeds. That makes the node unfit
 * only if another node is free of the fault, so nothing moves when all have it. The node's own view
 * counts in two cases: a lost carrier is certain, and a port that is merely busy is excused.
 *
 * A proxy node is observed by all nodes, and compared with the other proxy nodes. What it observes
 * never counts against a member, so that it cannot move the primary.
 * docs/dev/architecture.md gives the reasons.
 */
#include "lib/ha/protocol/policy/policy.h"

#include <sys/param.h>

constexpr int OBSERVERS_MIN = 2; /* A single observer cannot determine which side has failed. */
constexpr int CONFIRM_MS = 2000; /* This exceeds the time by which two nodes' reports can differ. */
/* Time at fault is forgiven this many times more slowly than it adds up. */
constexpr int DECAY = 4;
#define PENALTY_MAX (DECAY * (CONFIRM_MS + PROTOCOL_PROBE_TIMEOUT_MS))
/* A node that has lost a job must then be reached for this long. */
constexpr int COOLDOWN_MS = 10000;
constexpr int EXPIRY_MS = 60000; /* A verdict ends after this long without evidence either way. */
constexpr int STALL_MS = 300;    /* After a longer stall of the ring, reports may be out of date. */
/* While a probe fails, a working ring delivers a report this often. */
constexpr int REPORT_MS = 900;
/* The time from a fault to the verdict, which waits for the observer whose probe comes last. */
#define DETECTION_MS (PROTOCOL_PROBE_INTERVAL_MS + PROTOCOL_PROBE_TIMEOUT_MS + CONFIRM_MS)

#define for_each_peer_report(p, m)                                                                 \
    for_each_with_proxies (p, m)                                                                   \
        if (m->fresh && !is_self(p, m) && is_observer(p, m))

/* The number of probes that have had each result. */
struct tally {
    unsigned reached, failed;
};

/* Returns true if the reports of `m` count in the judgment of the local node. */
static bool is_observer(const struct protocol *p, const struct protocol_member *m)
{
    return !protocol_is_proxy(p, m) || protocol_runs_on_proxy(p);
}

/* ---- This node's probes of the others ---- */

/*
 * Returns what the probes of `m` prove. A refusal comes from the node's kernel, unless something
 * listens on that port. Firewalls need not admit the nodes to the clients' network, so a failure
 * counts only on a path that has been seen to work.
 */
static struct redis_probe_result interpret(struct protocol *p, const struct protocol_member *m,
                                           const struct path_probes *probes)
{
    unsigned listening = PATHS_VIP;
    unsigned failed_before = redis_probe_result_for(&p->outgoing.reachability, m->id).failed;

    if (m->last.server == MEMBER_SERVER_RESPONDING)
        listening |= PATH_BIT(PATH_SERVER);
    if (m->last.reachability.targets.has_open_gate)
        listening |= PATH_BIT(PATH_GATE);
    p->reachability.verified |= probes->accepted | (probes->refused & PATHS_FRONTEND);

    unsigned verified = p->reachability.verified | failed_before;
    unsigned rejected = probes->refused & listening & verified;
    unsigned dropped = probes->unanswered & (verified | PATHS_BACKEND);

    return (struct redis_probe_result){
        .node = m->id,
        .reached = (uint16_t)(probes->accepted | (probes->refused & ~listening)),
        .failed = (uint16_t)(rejected | dropped),
    };
}

/* Records the local observations, and the results that the next state message reports. */
void protocol_on_connectivity(struct protocol *p, const struct connectivity *connectivity)
{
    struct redis_reachability *state = &p->reachability.state;

    p->reachability.local = connectivity->local;
    state->targets = connectivity->targets;
    state->excused = (uint8_t)connectivity->local.excused;
    state->result_count = 0;
    for (size_t i = 0; i < connectivity->peer_count; i++) {
        const struct path_probes *probes = &connectivity->peers[i];
        const struct protocol_member *m = protocol_find_node(p, probes->node);

        if (!m || !m->in_group)
            continue;
        state->results[state->result_count++] = interpret(p, m, probes);
    }
    if (protocol_reports_failure(state))
        p->reachability.probe_failed_ms = p->now_ms;
}

bool protocol_reports_failure(const struct redis_reachability *state)
{
    for (size_t i = 0; i < state->result_count; i++) {
        if (state->results[i].failed)
            return true;
    }
    return false;
}

/* Amid packet loss, a success must not stand for longer than a failure does. */
uint32_t protocol_probe_interval_ms(const struct protocol *p)
{
    uint64_t failed_ms = p->reachability.probe_failed_ms;

    if (failed_ms && !has_elapsed(p, failed_ms, CONFIRM_MS))
        return PROTOCOL_PROBE_TIMEOUT_MS;
    return PROTOCOL_PROBE_INTERVAL_MS;
}

/*
 * Only the node that has a job shows whether the VIP or the gate can be reached there. After such a
 * path has cost a node its job, it must therefore work somewhere before it can move the job again.
 */
static void require_new_verification(struct protocol *p)
{
    unsigned unfit = 0;

    for_each_with_proxies (p, m)
        if (m->in_group)
            unfit |= m->last.reachability.unfit & (PATHS_VIP | PATH_BIT(PATH_GATE));
    p->reachability.verified &= ~(unfit & ~p->reachability.unfit_anywhere);
    p->reachability.unfit_anywhere = unfit;
}

/* ---- The evidence ---- */

static void add_result(struct tally *tally, const struct protocol_member *from,
                       const struct protocol_member *to, unsigned paths)
{
    struct redis_probe_result result = redis_probe_result_for(&from->last.reachability, to->id);

    if (result.failed & paths)
        tally->failed++;
    else if (result.reached & paths)
        tally->reached++;
}

/* Counts the other nodes' probes of `target`. Those of the local node are never evidence. */
static struct tally tally_probes_of(const struct protocol *p, const struct protocol_member *target,
                                    unsigned paths)
{
    struct tally tally = {};

    for_each_peer_report (p, m)
        add_result(&tally, m, target, paths);
    return tally;
}

static bool holds_vip(const struct protocol *p)
{
    return *p->reachability.state.targets.vip;
}

/* Returns the path by which a node without the VIP shows whether it could serve `path`. */
static enum redis_path without_vip(enum redis_path path)
{
    return PATH_BIT(path) & PATHS_VIP ? path - PATH_VIP + PATH_FRONTEND : path;
}

/* Returns true if the other nodes see no such fault on some node, and none at its server. */
static bool has_healthy_peer(const struct protocol *p, enum redis_path path)
{
    unsigned paths = PATH_BIT(path) | PATH_BIT(without_vip(path)) | PATH_BIT(PATH_SERVER);

    for_each_peer_report (p, m) {
        struct tally tally = tally_probes_of(p, m, paths);

        if (protocol_is_proxy(p, m) != protocol_runs_on_proxy(p))
            continue;
        if (!(m->last.reachability.unfit & paths) && (tally.reached || !tally.failed))
            return true;
    }
    return false;
}

/* What the latest reports say about one path of the local node. */
struct evidence {
    struct tally tally;
    bool is_blocked;
    bool works_elsewhere;
};

/* Weighs the other nodes' connections to the local one. */
static struct evidence weigh_inbound(const struct protocol *p, enum redis_path path)
{
    bool is_frontend = PATH_BIT(path) & PATHS_FRONTEND;
    enum redis_path probed = holds_vip(p) ? path : without_vip(path);
    struct evidence evidence = {.tally = tally_probes_of(p, local_member(p), PATH_BIT(probed))};

    /* Clients connect to the VIP, so the holder's own address does not matter while that works. */
    if (is_frontend && holds_vip(p))
        evidence.tally.reached +=
            tally_probes_of(p, local_member(p), PATH_BIT(path - PATH_FRONTEND + PATH_VIP)).reached;
    if (probed != path || (p->reachability.local.excused & PATH_BIT(path)))
        return evidence;
    evidence.is_blocked = !evidence.tally.reached && evidence.tally.failed >= OBSERVERS_MIN;
    evidence.works_elsewhere = evidence.tally.failed && has_healthy_peer(p, path);
    return evidence;
}

static bool is_reached_by_proxy(const struct protocol *p, const struct protocol_member *target)
{
    struct tally tally = {};

    for_each_proxy (p, m)
        if (m->fresh && !is_self(p, m))
            add_result(&tally, m, target, PATHS_BACKEND);
    return tally.reached;
}

/*
 * Weighs the local node's connections to the primary, which its HAProxy needs, or to all other
 * servers, which its gate needs. A failure counts if a third node reaches the same target.
 */
static struct evidence weigh_outbound(const struct protocol *p, enum redis_path path)
{
    bool is_to_primary = path == PATH_TO_PRIMARY;
    bool is_needed =
        is_to_primary ? !protocol_is_primary(p) : p->reachability.state.targets.port[PATH_GATE];
    unsigned paths = is_to_primary ? PATHS_BACKEND : PATH_BIT(PATH_SERVER);
    struct evidence evidence = {.tally.reached = !is_needed};

    for_each_peer_report (p, m) {
        if (!is_needed || (is_to_primary && m != protocol_writable_primary(p)))
            continue;
        add_result(&evidence.tally, local_member(p), m, paths & ~m->last.reachability.excused);
        if (evidence.tally.failed && tally_probes_of(p, m, paths).reached)
            evidence.works_elsewhere = true;
    }
    evidence.is_blocked = evidence.works_elsewhere && !evidence.tally.reached;
    /* Only another proxy node could take over the clients of this one. */
    if (evidence.works_elsewhere && protocol_runs_on_proxy(p))
        evidence.works_elsewhere = is_reached_by_proxy(p, protocol_writable_primary(p));
    return evidence;
}

/* ---- The verdict ---- */

/* Returns the paths that a primary needs. */
static unsigned primary_paths(const struct protocol *p)
{
    unsigned paths = PATHS_BACKEND | PATH_BIT(PATH_TO_REPLICAS);

    return p->reachability.local.vip_follows_primary ? paths | PATHS_CLIENT : paths;
}

/* Returns true if the local node has a job that needs this path. */
static bool has_job(const struct protocol *p, enum redis_path path)
{
    /* Pacemaker stops a colocated VIP before it demotes, which must not end the verdict. */
    if (primary_paths(p) & ~PATHS_VIP & PATH_BIT(path))
        return protocol_is_primary(p);
    return holds_vip(p) || p->reachability.state.targets.clients == CLIENTS_BY_LOAD_BALANCER;
}

/* Tracks a condition in *since_ms, and returns true once it has lasted for `duration_ms`. */
static bool has_lasted(const struct protocol *p, uint64_t *since_ms, bool condition,
                       uint64_t duration_ms)
{
    if (!condition)
        *since_ms = 0;
    else if (!*since_ms)
        *since_ms = p->now_ms;
    return condition && has_elapsed(p, *since_ms, duration_ms);
}

/* Returns true if the last probe of `m` has failed. The local node observes its outbound paths. */
static bool has_failed(const struct protocol *p, const struct protocol_member *m,
                       enum redis_path path, const struct evidence *evidence)
{
    if (path >= PATHS_PROBED)
        return is_self(p, m) && evidence->is_blocked;
    return m->fresh &&
           (redis_probe_result_for(&m->last.reachability, p->config.self).failed & PATH_BIT(path));
}

/*
 * Adds up each observer's time at fault, so that a lossy or flapping path is caught too, and
 * returns true if it is enough. An outbound path has only one observer, so it must fail most of the
 * time.
 */
static bool is_fault_confirmed(struct protocol *p, enum redis_path path,
                               const struct evidence *evidence)
{
    uint64_t elapsed_ms = MIN(p->now_ms - p->reachability.judged_ms, PROTOCOL_PROBE_INTERVAL_MS);
    bool is_inbound = path < PATHS_PROBED;
    unsigned convinced = 0;

    for_each_with_proxies (p, m) {
        struct protocol_observation *seen = &p->reachability.path[path].observer[m - p->member];

        if (!is_observer(p, m))
            continue;
        if (p->reachability.local.excused & PATH_BIT(path))
            seen->penalty = 0;
        else if (seen->was_at_fault)
            seen->penalty = (uint16_t)MIN(seen->penalty + DECAY * elapsed_ms, PENALTY_MAX);
        else
            seen->penalty -= (uint16_t)MIN(seen->penalty, (is_inbound ? 1 : DECAY) * elapsed_ms);
        seen->was_at_fault = evidence->works_elsewhere && has_failed(p, m, path, evidence);
        convinced += seen->was_at_fault && seen->penalty >= DECAY * CONFIRM_MS;
    }
    return evidence->is_blocked && convinced >= (is_inbound ? OBSERVERS_MIN : 1);
}

static bool has_recovered(const struct protocol *p, enum redis_path path, bool is_reached)
{
    const struct protocol_path *state = &p->reachability.path[path];

    if (!is_reached)
        return has_elapsed(p, state->failed_ms, EXPIRY_MS);
    if (!state->had_job)
        return true;
    /* A stateful firewall passes a probe now and then, which must not interrupt the move. */
    return has_elapsed(p, state->failed_ms, has_job(p, path) ? CONFIRM_MS : COOLDOWN_MS);
}

/*
 * Returns true if newer reports may be held up, such as the success after a short fault. The ring
 * is probed only while a heartbeat is late, so other stalls show only in the age of the reports.
 */
static bool reports_are_outdated(const struct protocol *p)
{
    bool expects_reports =
        find_with_proxies(p, m, m->fresh && protocol_reports_failure(&m->last.reachability));
    bool has_recent_report =
        find_with_proxies(p, m, m->fresh && !has_elapsed(p, m->last_ms, REPORT_MS));

    return (expects_reports && !has_recent_report) || protocol_ring_is_stalled(p, STALL_MS);
}

/* Updates the verdict on one path, and returns true if it is blocked. */
static bool judge_path(struct protocol *p, enum redis_path path, bool has_evidence)
{
    struct protocol_path *state = &p->reachability.path[path];
    struct evidence evidence = {};

    if (has_evidence)
        evidence = path < PATHS_PROBED ? weigh_inbound(p, path) : weigh_outbound(p, path);

    if (evidence.tally.failed && !evidence.tally.reached)
        state->failed_ms = p->now_ms;
    if (is_fault_confirmed(p, path, &evidence)) {
        state->is_unfit = true;
        state->had_job = state->had_job || has_job(p, path);
    } else if (state->is_unfit && has_recovered(p, path, evidence.tally.reached)) {
        state->is_unfit = false;
        state->had_job = false;
    }
    return has_lasted(p, &state->blocked_ms, evidence.is_blocked, state->is_unfit ? 0 : CONFIRM_MS);
}

/* Updates the verdict. This runs after each probe round, snapshot and state message. */
void protocol_judge_reachability(struct protocol *p)
{
    struct redis_reachability *state = &p->reachability.state;
    unsigned no_carrier = p->reachability.local.no_carrier;
    unsigned blocked = no_carrier, unfit = no_carrier;
    bool has_evidence = protocol_quorate(p) && !reports_are_outdated(p);

    require_new_verification(p);
    for (enum redis_path path = 0; path < PATHS; path++) {
        if (judge_path(p, path, has_evidence))
            blocked |= PATH_BIT(path);
        if (p->reachability.path[path].is_unfit)
            unfit |= PATH_BIT(path);
    }
    p->reachability.judged_ms = p->now_ms;
    state->blocked = (uint8_t)blocked;
    state->unfit = (uint8_t)unfit;
    state->is_unfit_as_primary = unfit & primary_paths(p);

    /* The wait lets other nodes report that they have lost their carrier too. */
    p->reachability.must_hand_over =
        has_lasted(p, &p->reachability.unfit_ms, state->is_unfit_as_primary, PROTOCOL_WAIT_MS);
    if (!state->is_unfit_as_primary)
        p->reachability.outage_ms = 0;
    else if (!p->reachability.outage_ms)
        p->reachability.outage_ms = no_carrier ? 1 : DETECTION_MS;
}

unsigned protocol_failing_paths(const struct protocol *p)
{
    unsigned paths = 0;

    for_each_peer_report (p, m)
        paths |= redis_probe_result_for(&m->last.reachability, p->config.self).failed;
    for (enum redis_path path = 0; path < PATHS; path++)
        if (find_with_proxies(p, m, p->reachability.path[path].observer[m - p->member].penalty))
            paths |= PATH_BIT(path);
    return paths;
}

/*
 * Returns true while the local VIP is reached, or its failure can lead to a verdict. That needs
 * enough observers that were not broken already. Two servers never have those, and would only delay
 * VRRP's takeover.
 */
static bool is_vip_observed(const struct protocol *p)
{
    struct tally tally = tally_probes_of(p, local_member(p), PATHS_VIP);

    if (tally.reached)
        return p->record.holder_count > OBSERVERS_MIN;
    if (tally.failed < OBSERVERS_MIN)
        return false;
    if (has_healthy_peer(p, PATH_VIP))
        return true;
    return !find_with_proxies(p, m, m->fresh && (m->last.reachability.unfit & PATHS_CLIENT));
}

enum vip_verdict protocol_vip_verdict(const struct protocol *p)
{
    const struct redis_reachability *state = &p->reachability.state;

    if (state->unfit & PATHS_HOLDER)
        return VIP_UNFIT;
    if (holds_vip(p))
        return is_vip_observed(p) ? VIP_OBSERVED : VIP_UNJUDGED;
    /* The primary's HAProxy still has a server then, which must not attract the VIP. */
    for_each_peer_report (p, m)
        if ((state->blocked & PATHS_BACKEND) && (m->last.reachability.blocked & PATHS_VIP))
            return VIP_BLOCKED;
    return VIP_UNJUDGED;
}
