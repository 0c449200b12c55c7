// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ranks sealed servers by epoch, then by offset, then by the criteria in compare() (rule 3).
 * Before that, every position must be final (rule 2) and the newest data must be present. In case
 * of doubt no server wins, and the result names the node that is being waited for.
 */
#include "lib/ha/protocol/core/rank.h"

#include <string.h>
#include <sys/param.h>

#define for_each_candidate(input, c)                                                               \
    for (const struct rank_candidate *c = (input)->candidate;                                      \
         c < (input)->candidate + (input)->count; c++)

/* Evaluates to the node ID of the first candidate that satisfies `condition`, or to 0. */
#define find_node(input, c, condition)                                                             \
    ({                                                                                             \
        uint32_t found_ = 0;                                                                       \
        for_each_candidate (input, c)                                                              \
            if (!found_ && (condition))                                                            \
                found_ = c->node;                                                                  \
        found_;                                                                                    \
    })

/* Returns true if the server is in this ring, responds, and is not in a full sync. */
static bool is_responding(const struct rank_candidate *c)
{
    if (!c->in_ring || !c->has_reported)
        return false;
    return c->last->server == MEMBER_SERVER_RESPONDING && c->last->link != MEMBER_LINK_SYNCING;
}

/* Returns true if the server responds and has actually loaded the data that it reports. */
static bool is_present(const struct rank_candidate *c)
{
    return is_responding(c) && !c->last->files_missing;
}

/* Returns true if the node is known to have data that cannot be examined at the moment. */
static bool is_absent_holder(const struct rank_candidate *c)
{
    if (!c->has_recorded_data || c->written_off)
        return false;
    return !is_present(c);
}

/* Returns the highest epoch of which any node, present or absent, has data. */
static uint64_t top_epoch(const struct rank_input *input)
{
    uint64_t top = 0;

    for_each_candidate (input, c) {
        bool counts = is_responding(c) || is_absent_holder(c);

        if (counts && !c->passed_over && c->epoch > top)
            top = c->epoch;
    }
    return top;
}

/* Rule 3: returns true if the server can be promoted and has data of the epoch `top`. */
static bool is_contender(const struct rank_candidate *c, uint64_t top)
{
    if (c->epoch != top || c->passed_over)
        return false;
    return is_present(c) && c->last->eligible;
}

/* The last primary's AOF also has the last writes of clients that have bypassed its gate. */
static bool may_exceed_watermark(const struct rank_candidate *c)
{
    return c->last_primary && !c->last->live && c->last->newest.is_durable;
}

struct comparison {
    bool is_higher;
    const char *reason; /* Why the lower of the two is lower. */
};

static struct comparison compare(const struct rank_candidate *a, const struct rank_candidate *b)
{
    bool a_is_primary = a->last->role == MEMBER_ROLE_PRIMARY;
    bool b_is_primary = b->last->role == MEMBER_ROLE_PRIMARY;

    if (a->last->offset != b->last->offset)
        return (struct comparison){a->last->offset > b->last->offset,
                                   "it has a lower replication offset"};
    /* An existing primary stays, because a constraint may tie the role to its node. */
    if (a_is_primary != b_is_primary)
        return (struct comparison){a_is_primary, "the other one is primary already"};
    /* Data loaded from disk may lack the last writes if the node lost power. */
    if (a->last->live != b->last->live)
        return (struct comparison){a->last->live, "it has loaded its data from disk"};
    if ((a->last->priority == 0) != (b->last->priority == 0))
        return (struct comparison){a->last->priority != 0, "its replica-priority is 0"};
    if (a->last->reachability.is_unfit_as_primary != b->last->reachability.is_unfit_as_primary)
        return (struct comparison){b->last->reachability.is_unfit_as_primary,
                                   "it lacks a network path that a primary needs"};
    if (a->last->yields != b->last->yields)
        return (struct comparison){b->last->yields, "it has just handed the role over"};
    if (a->last->switchover_target != b->last->switchover_target)
        return (struct comparison){a->last->switchover_target,
                                   "the other one is the target of a switchover"};
    if (a->last->full != b->last->full)
        return (struct comparison){b->last->full,
                                   "its disk or memory is full, or it cannot serve clients"};
    if (may_exceed_watermark(a) != may_exceed_watermark(b))
        return (struct comparison){may_exceed_watermark(a),
                                   "the AOF of the last primary may have more"};
    if (a->last->priority != b->last->priority)
        return (struct comparison){a->last->priority < b->last->priority,
                                   "it has a higher replica-priority number"};
    if (a->last->other_primaries != b->last->other_primaries)
        return (struct comparison){a->last->other_primaries < b->last->other_primaries,
                                   "its node has more primaries of other resources"};

    int by_name = strcmp(a->name, b->name);
    return (struct comparison){by_name ? by_name < 0 : a->node < b->node,
                               "they are equal, and its name comes later"};
}

bool rank_is_higher(const struct rank_candidate *a, const struct rank_candidate *b)
{
    return compare(a, b).is_higher;
}

const char *rank_why_lower(const struct rank_candidate *c, const struct rank_candidate *winner)
{
    if (winner->last->forced)
        return "the operator has forced the promotion";
    if (!is_responding(c))
        return "its server is down, does not report, or is in a full sync";
    if (c->last->files_missing)
        return "it has loaded less than its files once had";
    if (c->passed_over)
        return "it is isolated";
    if (c->epoch < winner->epoch)
        return "its data is of an older epoch";
    if (!c->last->eligible)
        return "it is not eligible for promotion";
    if (c->epoch && !c->last->exact)
        return "its offset is unknown";
    if (!c->epoch && c->last->empty && !winner->last->empty)
        return "it has no data";
    if (c->epoch == winner->epoch && rank_is_higher(winner, c))
        return compare(winner, c).reason;
    return "it ranks higher, but a rule for outages or for synchronous mode excludes it";
}

/* Rule 2: returns true if the server may still acknowledge writes and must be waited for. */
static bool is_unsealed(const struct rank_input *input, const struct rank_candidate *c)
{
    if (!c->in_ring)
        return false;
    if (!c->has_reported) {
        /* Even an empty server may have been synchronized since its daemon died. */
        if (c->unwatched && !c->written_off)
            return true;
        return c->has_recorded_data && !input->grace_expired;
    }
    if (c->last->server == MEMBER_SERVER_RESPONDING)
        return !c->final;
    if (c->last->server == MEMBER_SERVER_HUNG)
        return c->last->role != MEMBER_ROLE_PRIMARY && !input->grace_expired;
    /* A server that is not yet known to be down or hung is waited for until that is known. */
    return c->last->server == MEMBER_SERVER_UNKNOWN;
}

/*
 * Rule 2: returns a node that must be sealed before the ranking, or 0. Otherwise the second-ranked
 * server could acknowledge a write to the old primary that the winner does not have.
 */
static uint32_t find_unsealed(const struct rank_input *input)
{
    return find_node(input, c, is_unsealed(input, c));
}

/*
 * Returns a node whose data has a different origin from another node's, or 0. Before the first
 * promotion no dataset has a better claim than another, so the operator must choose between two of
 * them.
 */
static uint32_t find_unrelated_data(const struct rank_input *input)
{
    const struct rank_candidate *previous = nullptr;

    for_each_candidate (input, c) {
        if (!is_present(c) || c->last->empty)
            continue;
        if (previous && !redis_replid_equal(&previous->last->replid, &c->last->replid))
            return c->node;
        previous = c;
    }
    return 0;
}

/*
 * Rule 3: returns the highest-ranked contender with a known position, or NULL. Before the first
 * promotion, an empty server counts only if all servers are empty.
 */
static const struct rank_candidate *best_contender(const struct rank_input *input, uint64_t top)
{
    const struct rank_candidate *best = nullptr;
    bool any_data = find_node(input, c, is_present(c) && !c->last->empty);

    for_each_candidate (input, c) {
        bool comparable = top ? c->last->exact : !c->last->empty || !any_data;

        if (!is_contender(c, top) || !comparable)
            continue;
        if (!best || rank_is_higher(c, best))
            best = c;
    }
    return best;
}

/* Rule 3: returns an absent node with data of the epoch `top` that is not written off, or 0. */
static uint32_t find_absent_holder(const struct rank_input *input, uint64_t top)
{
    return find_node(input, c, is_absent_holder(c) && c->epoch == top);
}

/* Returns true if the offset of any contender is unknown, as it is after an AOF load. */
static bool has_unknown_offset(const struct rank_input *input, uint64_t top)
{
    return find_node(input, c, is_contender(c, top) && !c->last->exact);
}

/*
 * Rule 3: returns the best server when all have loaded their data from disk, or NULL if that cannot
 * be determined. An append-only file has no offset, so only the last primary can then win without
 * the operator.
 */
static const struct rank_candidate *best_after_restart(const struct rank_input *input, uint64_t top)
{
    const struct rank_candidate *best = best_contender(input, top);
    const struct rank_candidate *last_primary = nullptr;

    if (!has_unknown_offset(input, top))
        return best;
    for_each_candidate (input, c)
        if (is_contender(c, top) && c->last_primary)
            last_primary = c;
    if (!last_primary)
        return nullptr;
    /* No unknown offset can exceed the known offset of the last primary. */
    if (last_primary->last->exact)
        return best;
    /* A server with a known offset may have more than the last primary is certain to have. */
    if (best && best->last->offset > last_primary->last->offset)
        return nullptr;
    return last_primary;
}

/*
 * Returns true if the data that the node last reported still exists, because its server has not
 * crashed. A present server that is ahead but has not won rejects commands or is being stopped.
 */
static bool still_has_reported_data(const struct rank_candidate *c)
{
    if (c->last->server == MEMBER_SERVER_STOPPED || is_present(c))
        return true;
    if (!c->in_ring)
        return false;
    if (!c->has_reported)
        return c->has_recorded_data;
    /* The server is loading what it saved, or its daemon has not connected to it yet. */
    return c->last->server == MEMBER_SERVER_LOADING || c->last->server == MEMBER_SERVER_UNKNOWN;
}

/* Rule 3: returns a node that is known to be ahead of `best`, or 0. */
static uint32_t find_node_ahead(const struct rank_input *input, const struct rank_candidate *best)
{
    for_each_candidate (input, c) {
        if (c == best || c->written_off || c->passed_over)
            continue;
        if (!c->last->exact || c->epoch != best->epoch)
            continue;
        if (c->last->offset > best->last->offset && still_has_reported_data(c))
            return c->node;
    }
    return 0;
}

/*
 * Rule 3: returns true if `c` has load errors, and its AOF may have writes that `best` (may be
 * NULL) lacks. Unless it was stopped cleanly in a known epoch, its offset is only a lower bound.
 */
static bool may_have_unloaded_writes(const struct rank_candidate *c, uint64_t top,
                                     const struct rank_candidate *best)
{
    if (!is_responding(c) || !c->last->has_load_errors || c->epoch != top)
        return false;
    if (best && best->last_primary && !c->last->exact)
        return false;
    if (!best || c->last->offset > best->last->offset)
        return true;
    if (top && c->last->exact)
        return false;
    return !best->last->live;
}

/* Rule 3: returns a node whose missing files had more data than `best` (may be NULL), or 0. */
static uint32_t find_missing_files(const struct rank_input *input, uint64_t top,
                                   const struct rank_candidate *best)
{
    for_each_candidate (input, c) {
        if (!is_responding(c) || !c->last->files_missing || c->last->has_load_errors)
            continue;
        if (c->epoch != top)
            continue;
        if (!best || c->last->offset > best->last->offset)
            return c->node;
    }
    return 0;
}

/*
 * Rule 3: returns the absent last primary if it may have continued long after `best` fell behind,
 * or 0. That is ruled out if a current server is present, since `best` has at least as much.
 */
static uint32_t find_advanced_primary(const struct rank_input *input,
                                      const struct rank_candidate *best)
{
    uint32_t primary = 0;

    for_each_candidate (input, c) {
        if (c->epoch != best->epoch || c->written_off)
            continue;
        if (is_present(c) && c->last->current)
            return 0;
        if (is_absent_holder(c) && c->last_primary && !c->passed_over)
            primary = c->node;
    }
    return primary;
}

/* Returns true if the server could become a writable primary once it has been synchronized. */
static bool can_be_successor(const struct rank_candidate *c)
{
    if (!is_responding(c) || !c->last->priority || c->passed_over)
        return false;
    return c->last->eligible || c->last->files_missing;
}

/*
 * Rule 3: returns true if promoting `best` leads to a writable primary. A server with
 * replica-priority 0 is only an interim primary and needs a successor.
 */
static bool leads_to_writable_primary(const struct rank_input *input,
                                      const struct rank_candidate *best)
{
    return best->last->priority || find_node(input, c, can_be_successor(c));
}

/* Returns true if two servers are known to have identical data. */
static bool has_same_data(const struct rank_candidate *a, const struct rank_candidate *b)
{
    bool both_empty = a->last->empty && b->last->empty;

    if (!a->last->exact || !b->last->exact)
        return false;
    if (a->epoch != b->epoch || a->last->offset != b->last->offset)
        return false;
    if (a->epoch || both_empty)
        return true;
    /* Without an epoch, offsets are comparable only under the same replication ID. */
    return redis_replid_equal(&a->last->replid, &b->last->replid);
}

/* Makes `winner` the result of the ranking. */
static void set_winner(const struct rank_input *input, const struct rank_candidate *winner,
                       struct rank_result *result)
{
    result->verdict = RANK_DECIDED;
    result->winner = (size_t)(winner - input->candidate);
    result->score[result->winner] = RANK_SCORE_CHOSEN;
}

/* Gives RANK_SCORE_EQUAL to the promotable servers that have the same data as `best`. */
static void score_equals(const struct rank_input *input, const struct rank_candidate *best,
                         struct rank_result *result)
{
    for_each_candidate (input, c) {
        bool promotable = is_contender(c, best->epoch) && c->last->priority;

        if (promotable && !c->was_disconnected && has_same_data(c, best))
            result->score[c - input->candidate] = RANK_SCORE_EQUAL;
    }
}

/* Returns the responding server for which the operator has run force-promote, or NULL. */
static const struct rank_candidate *find_forced(const struct rank_input *input)
{
    for_each_candidate (input, c)
        if (is_responding(c) && c->last->forced)
            return c;
    return nullptr;
}

/* Rule 3: returns why the best available server must not be promoted, or RANK_REASON_NONE. */
static enum rank_reason check_best(const struct rank_input *input, uint64_t top,
                                   const struct rank_candidate *best, uint32_t *node)
{
    if (!leads_to_writable_primary(input, best))
        return RANK_REASON_NO_CANDIDATE;
    *node = find_node_ahead(input, best);
    if (*node)
        return RANK_REASON_AHEAD;
    *node = top ? find_advanced_primary(input, best) : 0;
    if (*node)
        return RANK_REASON_HOLDER_ABSENT;
    if (input->max_lag && best->last->offset + input->max_lag < input->primary_offset)
        return RANK_REASON_LAG;
    return RANK_REASON_NONE;
}

/*
 * Rule 3: stores the best server, or NULL, in `*found`. Returns RANK_REASON_NONE if it may be
 * promoted. Otherwise returns the reason and stores the node concerned, or 0, in `*node`.
 */
static enum rank_reason select_winner(const struct rank_input *input,
                                      const struct rank_candidate **found, uint32_t *node)
{
    uint64_t top = top_epoch(input);
    bool all_restarted = top && !find_node(input, c, is_contender(c, top) && c->last->live);
    const struct rank_candidate *best =
        all_restarted ? best_after_restart(input, top) : best_contender(input, top);

    *found = best;
    *node = top ? 0 : find_unrelated_data(input);
    if (*node)
        return RANK_REASON_UNRELATED_DATA;

    *node = input->missing;
    if (!*node && all_restarted)
        *node = find_absent_holder(input, top);
    if (*node)
        return RANK_REASON_HOLDER_ABSENT;

    *node = find_node(input, c, may_have_unloaded_writes(c, top, best));
    if (*node)
        return RANK_REASON_LOAD_ERRORS;

    *node = find_missing_files(input, top, best);
    if (*node)
        return RANK_REASON_FILES_MISSING;

    if (best)
        return check_best(input, top, best, node);
    if (all_restarted && has_unknown_offset(input, top))
        return RANK_REASON_NO_POSITION;
    *node = find_absent_holder(input, top);
    return RANK_REASON_NO_CANDIDATE;
}

void rank_candidates(const struct rank_input *input, struct rank_result *result)
{
    const struct rank_candidate *forced = find_forced(input);
    const struct rank_candidate *best;
    uint32_t unsealed = find_unsealed(input);
    bool may_force = !unsealed || input->grace_expired;

    memset(result, 0, sizeof(*result));
    for (size_t i = 0; i < input->count; i++)
        result->score[i] = RANK_SCORE_NEVER;
    if (forced && may_force) {
        set_winner(input, forced, result);
        return;
    }
    if (unsealed) {
        result->verdict = RANK_WAIT;
        result->reason = RANK_REASON_NOT_FINAL;
        result->node = unsealed;
        return;
    }
    result->reason = select_winner(input, &best, &result->node);
    if (result->reason != RANK_REASON_NONE) {
        result->verdict = RANK_BLOCKED;
        return;
    }
    score_equals(input, best, result);
    set_winner(input, best, result);
}

/*
 * Rule 3: returns the contender that most probably has the newest data, or NULL. Without the last
 * primary, append-only files are compared by the offsets that they are known to have reached.
 */
static const struct rank_candidate *best_by_estimate(const struct rank_input *input, uint64_t top)
{
    const struct rank_candidate *best = best_after_restart(input, top);

    if (best && !best->was_disconnected)
        return best;
    best = nullptr;
    for_each_candidate (input, c)
        if (is_contender(c, top) && !c->was_disconnected && (!best || rank_is_higher(c, best)))
            best = c;
    return best;
}

/* Returns true if `c` had stopped replicating, and yet has more than `best` (may be NULL). */
static bool is_disconnected_and_ahead(const struct rank_candidate *c, uint64_t top,
                                      const struct rank_candidate *best)
{
    if (!is_contender(c, top) || !c->was_disconnected)
        return false;
    return !best || c->last->offset > best->last->offset;
}

enum startup_wait rank_without_absent(struct rank_input *input, uint64_t newest,
                                      struct rank_result *result)
{
    uint64_t top = MAX(top_epoch(input), newest);
    const struct rank_candidate *best = best_by_estimate(input, top);
    uint32_t unused;

    if (best ? best->last->empty : !find_node(input, c, is_responding(c) && !c->last->empty))
        return STARTUP_WAIT_EMPTY;
    if (!find_node(input, c, is_responding(c) && c->epoch == top))
        return STARTUP_WAIT_SUPERSEDED;
    if (find_node(input, c, is_disconnected_and_ahead(c, top, best)))
        return STARTUP_WAIT_DISCONNECTED;

    for (size_t i = 0; i < input->count; i++)
        input->candidate[i].written_off = !is_responding(&input->candidate[i]);
    if (!best || find_node(input, c, may_have_unloaded_writes(c, top, best)))
        return STARTUP_WAIT_OFF;
    if (find_missing_files(input, top, best) || check_best(input, top, best, &unused))
        return STARTUP_WAIT_OFF;
    result->reason = RANK_REASON_NONE;
    result->node = 0;
    score_equals(input, best, result);
    set_winner(input, best, result);
    return STARTUP_WAIT_APPLIES;
}
