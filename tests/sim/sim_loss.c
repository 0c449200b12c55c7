// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks that the final primary has every acknowledged write, and counts each one that it lacks.
 *
 * To classify a loss, the check finds the promotion that discarded the write, and examines what the
 * servers had at that moment. The class decides which guarantee applies, but never whether the loss
 * is counted.
 */
#include "sim.h"

#include "lib/ha/protocol/core/core.h"
#include <sys/param.h>

/*
 * An acknowledged write that the final primary lacks. The masks describe the time of `promotion`.
 */
struct loss {
    uint32_t number;
    enum sim_mode mode;
    const struct sim_acknowledgment *acknowledgment;
    const struct sim_promotion *promotion; /* The one that discarded it */
    unsigned in_memory; /* Servers that had received it since their start, or did so later */
    unsigned on_disk;   /* Servers that had it in their files, or had loaded it from there */
    enum sim_loss_class class;
};

/* ---- Recording ---- */

/* Records that a client was told that the write is safe. `holders` is the mask of its servers. */
void loss_record_acknowledgment(struct sim *sim, enum sim_mode mode, uint32_t number,
                                unsigned holders, uint64_t copied_at)
{
    sim->write[number].acknowledgment[mode] =
        (struct sim_acknowledgment){.at = sim->now, .copied_at = copied_at, .holders = holders};
    sim->promotion[sim->write[number].promotion].has_acknowledged |= mode == MODE_GATE;
    sim->totals.mode[mode].acknowledged++;
}

/* Records that the operator has given up a node, and with it its part in all earlier writes. */
void loss_record_write_off(struct sim *sim, int node)
{
    sim->node[node].written_off = true;
    for (uint32_t i = 0; i < sim->write_count; i++)
        sim->write[i].given_up |= 1U << node;
}

/* Records what the daemon on `node` knows as it promotes its server or renews its epoch. */
void loss_record_decision(struct sim *sim, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    struct sim_decision *decision = &sim->node[node].decision;

    *decision = (struct sim_decision){.epoch = p->claim.epoch};
    for_each_member (p, m) {
        if (m->fresh && m->last.server == MEMBER_SERVER_RESPONDING && m->last.final)
            decision->sealed |= 1U << (m->id - 1);
        if (m->last.reachability.is_isolated)
            decision->isolated |= 1U << (m->id - 1);
    }
    startup_on_decision(sim, node);
}

/* Returns true if the election on `node` had the position of `other`, or could have had it. */
static bool takes_part(const struct sim *sim, int other, int node)
{
    const struct protocol *p = &sim->node[node].watch.protocol;
    bool is_excluded = p->interim_ring.lost == (uint32_t)other + 1;

    if (other == node || (check_is_visible(sim, other, node) && !is_excluded))
        return true;
    return sim->node[node].decision.sealed >> other & 1;
}

/* Records the data of all servers when one has become a primary or has renewed its epoch. */
void loss_record_promotion(struct sim *sim, int node, bool by_operator)
{
    if (sim->promotion_count == SIM_PROMOTIONS) {
        sim_violation(sim, "capacity", "there were more than %d promotions", SIM_PROMOTIONS);
        sim->ended = true;
        return;
    }
    struct sim_promotion *promotion = &sim->promotion[sim->promotion_count];

    sim->node[node].server.promotion = sim->promotion_count++;
    *promotion = (struct sim_promotion){.at = sim->now, .node = node, .by_operator = by_operator};
    promotion->sealed_at = sim->node[node].server.sealed_at;
    promotion->epoch = sim->node[node].decision.epoch;
    promotion->is_proven =
        !by_operator && sim->node[node].watch.protocol.claim.timeline.proof == REDIS_PROOF_GIVEN;
    promotion->trusts_retraction = sim->node[node].watch.protocol.claim.timeline.trusts_retraction;
    for (int i = 0; i < sim_servers(sim); i++) {
        const struct sim_node *n = &sim->node[i];
        const struct sim_server *server = &n->server;

        if (server->up)
            promotion->memory[i] = (struct sim_data){server->stream, server->length};
        if (!n->gone && server->disk_stream >= 0 && (!server->up || sim->persistence == SIM_RDB))
            promotion->disk[i] = (struct sim_data){server->disk_stream, server->disk_length};
        if (server->up && !server->live)
            promotion->restarted |= 1U << i;
        if (n->written_off || (server->up && check_is_of_no_epoch(sim, server->stream)))
            promotion->given_up |= 1U << i;
        if (quorum_includes(newest_servers(&sim->node[node].watch.protocol), (uint32_t)i + 1))
            promotion->members |= 1U << i;
        if (!takes_part(sim, i, node))
            promotion->skipped |= 1U << i;
    }
}

/* ---- Classification ---- */

static bool contains(const struct sim *sim, struct sim_data data, uint32_t number)
{
    return data_has(sim, data.stream, data.length, number);
}

static void mark_with_ancestors(const struct sim *sim, int stream, bool *marks)
{
    for (; stream >= 0 && !marks[stream]; stream = sim->stream[stream].parent)
        marks[stream] = true;
}

/* Marks the streams that the cluster has built on. Any other promotion had no consequences. */
static void find_used_streams(const struct sim *sim, int final_stream, bool *is_used)
{
    mark_with_ancestors(sim, final_stream, is_used);
    for (const struct sim_write *w = sim->write; w < sim->write + sim->write_count; w++) {
        bool is_acknowledged = w->acknowledgment[MODE_GATE].at || w->acknowledgment[MODE_WAIT].at;

        if (is_acknowledged && !w->on_manual_primary)
            mark_with_ancestors(sim, w->stream, is_used);
    }
}

/* A frozen node may begin an epoch that has long ended. Its proof covers only earlier ones. */
static bool is_stale(const struct sim_promotion *promotion, const struct sim_promotion *original)
{
    return promotion->is_proven && promotion->epoch < original->epoch &&
           !promotion->has_acknowledged;
}

/* Returns the promotion from which on no primary had the write, or NULL if an earlier one won. */
static const struct sim_promotion *find_promotion(const struct sim *sim, uint32_t number,
                                                  const bool *is_used)
{
    const struct sim_promotion *found = nullptr;

    for (int i = sim->promotion_count - 1; i > sim->write[number].promotion; i--) {
        const struct sim_promotion *promotion = &sim->promotion[i];
        struct sim_data data = promotion->memory[promotion->node];

        if (!is_used[data.stream] ||
            is_stale(promotion, &sim->promotion[sim->write[number].promotion]))
            continue;
        if (contains(sim, data, number))
            break;
        found = promotion;
    }
    return found;
}

static void find_copies(const struct sim *sim, struct loss *loss)
{
    const struct sim_promotion *promotion = loss->promotion;

    if (loss->acknowledgment->copied_at > promotion->at)
        loss->in_memory = loss->acknowledgment->holders;
    for (int i = 0; i < sim_servers(sim); i++) {
        bool is_loaded = contains(sim, promotion->memory[i], loss->number);

        if (is_loaded && !(promotion->restarted >> i & 1))
            loss->in_memory |= 1U << i;
        else if (is_loaded || contains(sim, promotion->disk[i], loss->number))
            loss->on_disk |= 1U << i;
    }
}

static enum sim_loss_class classify(const struct sim *sim, const struct loss *loss)
{
    unsigned copies = loss->in_memory | loss->on_disk;

    if (sim->write[loss->number].on_manual_primary || loss->promotion->by_operator)
        return LOSS_FORCED;
    if (!copies)
        return LOSS_NO_COPY;
    return copies & ~loss->promotion->given_up ? LOSS_COPY_EXISTED : LOSS_FORCED;
}

/* ---- The guarantees ---- */

/* Returns true if at most one fault, of one node or link, had begun at that time. */
static bool follows_single_fault(const struct sim *sim, uint64_t at)
{
    int count = 0;

    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++)
        if (!f->dropped && !f->awaits_promotion && f->at <= at)
            count += fault_is_single(sim, f) ? 1 : 2;
    return count <= 1;
}

/* Returns true if no fault of the schedule destroys data, so that only the cluster can have. */
static bool has_only_delays(const struct sim *sim)
{
    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++)
        if (!f->dropped && !fault_only_delays(f->kind))
            return false;
    return !sim->fencing;
}

/* Returns the invariant of both modes that the loss violates, or NULL. */
static const char *find_violation(const struct sim *sim, const struct loss *loss)
{
    const struct sim_promotion *promotion = loss->promotion;
    uint64_t acknowledged_at = loss->acknowledgment->at;

    if (sim->lossless)
        return "no write is lost";
    if (follows_single_fault(sim, MAX(promotion->at, acknowledged_at)))
        return "write survives a single fault";
    if (loss->class != LOSS_COPY_EXISTED)
        return nullptr;
    if (loss->in_memory & ~promotion->skipped & ~promotion->given_up)
        return "reachable copy survives";
    return nullptr;
}

static bool have_disks_survived(const struct sim *sim)
{
    for (const struct sim_fault *f = sim->fault; f < sim->fault + sim->fault_count; f++) {
        bool loses_files = f->kind == FAULT_OLD_DISK || f->kind == FAULT_RESTART_EMPTY ||
                           fault_outage_victim(sim, f);

        if (!f->dropped && (loses_files || f->kind == FAULT_REPLACE || f->kind == FAULT_GONE))
            return false;
    }
    return true;
}

/* Returns true if the cluster is durable, has all its files, and was never overridden. */
bool loss_must_recover_alone(const struct sim *sim)
{
    return sim_is_durable(sim) && !sim->loss_accepted && have_disks_survived(sim) &&
           !standby_is_in_effect(sim);
}

/*
 * Returns the invariant of synchronous mode that the loss violates, or NULL if it could do no
 * better: an operator decided, or faults had destroyed all copies and the election heard every
 * server.
 */
static const char *find_synchronous_violation(const struct sim *sim, const struct loss *loss)
{
    const struct sim_promotion *promotion = loss->promotion;
    const struct sim_write *write = &sim->write[loss->number];
    unsigned members = (promotion->members | write->members) & ~write->given_up;

    if (promotion->trusts_retraction && write->was_retracted)
        return nullptr;
    if (promotion->is_proven)
        return PROOF_INVARIANT;
    if (loss->class == LOSS_FORCED)
        return nullptr;
    if (sim_is_durable(sim) && (have_disks_survived(sim) || liveness_forbids_operator(sim)))
        return "durable write survives";
    if (loss->class == LOSS_COPY_EXISTED)
        return loss->in_memory ? "promotion waits for a majority" : "copy on disk survives";
    if (has_only_delays(sim))
        return "last copy is not killed";
    return members & promotion->skipped & ~promotion->given_up ? "promotion waits for a majority"
                                                               : nullptr;
}

static void report(struct sim *sim, const char *invariant, const struct loss *loss)
{
    sim_violation(sim, invariant,
                  "write %u, which %s on n%d acknowledged at %.3f s, was lost to the promotion of "
                  "n%d at %.3f s (nodes with it in memory %#x, on disk %#x; skipped %#x)",
                  loss->number, loss->mode == MODE_GATE ? "the gate" : "WAIT",
                  sim->write[loss->number].server + 1, (double)loss->acknowledgment->at / 1e6,
                  loss->promotion->node + 1, (double)loss->promotion->at / 1e6, loss->in_memory,
                  loss->on_disk, loss->promotion->skipped);
}

/* Counts a loss, and reports it if a guarantee forbids it. */
static void judge(struct sim *sim, const struct loss *loss)
{
    struct sim_mode_totals *totals = &sim->totals.mode[loss->mode];
    const char *invariant = find_violation(sim, loss);

    if (loss->mode == MODE_GATE && find_synchronous_violation(sim, loss))
        report(sim, find_synchronous_violation(sim, loss), loss);
    totals->with_loss = 1;
    totals->lost[loss->class].schedules = 1;
    totals->lost[loss->class].writes++;
    if (invariant)
        report(sim, invariant, loss);
}

/* Checks the data of the primary at the end of a schedule. */
void loss_check(struct sim *sim, int primary)
{
    const struct sim_server *server = &sim->node[primary].server;
    bool is_used[SIM_STREAMS] = {false};

    find_used_streams(sim, server->stream, is_used);
    for (uint32_t i = sim->standby.replaced_writes; i < sim->write_count; i++) {
        if (data_has(sim, server->stream, server->length, i))
            continue;
        limit_check_loss(sim, i);
        for (enum sim_mode mode = 0; mode < MODES; mode++) {
            struct loss loss = {
                .number = i, .mode = mode, .acknowledgment = &sim->write[i].acknowledgment[mode]};

            if (!loss.acknowledgment->at)
                continue;
            loss.promotion = find_promotion(sim, i, is_used);
            if (!loss.promotion)
                loss.promotion = &sim->promotion[server->promotion];
            find_copies(sim, &loss);
            loss.class = classify(sim, &loss);
            judge(sim, &loss);
        }
    }
}
