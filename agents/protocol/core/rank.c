// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The rank of sealed servers: newest epoch, then offset, then what leads() lists. Before that: is
 * every position final, and is the newest data here at all. In doubt nobody leads, and the reason
 * says for whom everybody waits.
 */
#include "protocol/core/rank.h"

#include <string.h>

#define for_each_candidate(question, c)                                                            \
    for (const struct rank_candidate *c = (question)->candidate;                                   \
         c < (question)->candidate + (question)->count; c++)
/* The node of the first of which `condition` is true; 0: there is none. */
#define find_node(question, c, condition)                                                          \
    ({                                                                                             \
        uint32_t found_ = 0;                                                                       \
        for_each_candidate (question, c)                                                           \
            if (!found_ && (condition))                                                            \
                found_ = c->node;                                                                  \
        found_;                                                                                    \
    })

/* In this ring, and not half-way through a resync. */
static bool answers(const struct rank_candidate *c)
{
    return c->in_ring && c->has_reported && c->last->server == MEMBER_SERVER_RESPONDING &&
           c->last->link != MEMBER_LINK_SYNCING;
}

/* Holds data that can be counted. */
static bool is_here(const struct rank_candidate *c)
{
    return answers(c) && !c->last->files_missing;
}

/* Somebody whose data we cannot look at now, though its disk or process may have it. */
static bool is_out_of_sight(const struct rank_candidate *c)
{
    return !is_here(c) && c->awaited && !c->written_off;
}

static uint64_t top_epoch(const struct rank_input *question)
{
    uint64_t top = 0;

    for_each_candidate (question, c) {
        if ((answers(c) || is_out_of_sight(c)) && c->epoch > top)
            top = c->epoch;
    }
    return top;
}

static bool in_pool(const struct rank_candidate *c, uint64_t top)
{
    return is_here(c) && c->last->eligible && c->epoch == top;
}

/* Does a lead over b? Never by anything but data first. A primary that is still there stays: a rule
 * of the operator's may hold the role on its node. */
static bool leads(const struct rank_candidate *a, const struct rank_candidate *b)
{
    if (a->last->offset != b->last->offset)
        return a->last->offset > b->last->offset;
    if ((a->last->role == MEMBER_ROLE_PRIMARY) != (b->last->role == MEMBER_ROLE_PRIMARY))
        return a->last->role == MEMBER_ROLE_PRIMARY;
    if (a->last->live != b->last->live) /* a disk may lack the last writes if its node lost power */
        return a->last->live;
    if (!a->last->priority != !b->last->priority)
        return a->last->priority;
    if (a->last->yields != b->last->yields)
        return b->last->yields;
    if (a->last->switchover_target != b->last->switchover_target)
        return a->last->switchover_target;
    if (a->last->full != b->last->full)
        return b->last->full;
    if (a->last->priority != b->last->priority)
        return a->last->priority < b->last->priority;
    int order = strcmp(a->name, b->name);
    return order ? order < 0 : a->node < b->node;
}

/*
 * Rule 2. Every server that could still acknowledge a write to the old primary must be detached
 * before any is ranked; else the one that is ranked second confirms a write that the first does not
 * have. 0, or the node to wait for.
 */
static uint32_t find_unsealed(const struct rank_input *question)
{
    for_each_candidate (question, c) {
        if (!c->in_ring)
            continue;
        /* An empty server whose watch died may have been copied to since. */
        if (!c->has_reported &&
            ((c->awaited && !question->waited) || (c->unwatched && !c->written_off)))
            return c->node;
        if (!c->has_reported)
            continue;
        /* Neither gone nor hung by two witnesses: what is not known yet is waited for. */
        bool unknown = c->last->server == MEMBER_SERVER_UNKNOWN;
        bool hung = c->last->server == MEMBER_SERVER_HUNG && c->last->role != MEMBER_ROLE_PRIMARY;
        if (unknown || (c->last->server == MEMBER_SERVER_RESPONDING && !c->final) ||
            (hung && !question->waited))
            return c->node;
    }
    return 0;
}

/*
 * Without any promotion on record no server's data belongs to the cluster more than another's. Data
 * beats no data; two kinds of data need the operator. 0, or the node that disagrees.
 */
static uint32_t strangers(const struct rank_input *question)
{
    const struct rank_candidate *first = NULL;

    for_each_candidate (question, c) {
        if (!is_here(c) || c->last->empty)
            continue;
        if (first && !redis_replid_equal(&first->last->replid, &c->last->replid))
            return c->node;
        first = c;
    }
    return 0;
}

static const struct rank_candidate *best_of_pool(const struct rank_input *question, uint64_t top)
{
    const struct rank_candidate *best = NULL;
    bool data = find_node(question, c, is_here(c) && !c->last->empty);

    for_each_candidate (question, c) {
        /* Without an epoch and without keys it is an empty newcomer. */
        bool counts = top ? c->last->exact : !c->last->empty || !data;
        if (in_pool(c, top) && counts && (!best || leads(c, best)))
            best = c;
    }
    return best;
}

/* A holder of the newest epoch that cannot be looked at now. 0: all are here or written off. */
static uint32_t absent_holder(const struct rank_input *question, uint64_t top)
{
    return find_node(question, c, is_out_of_sight(c) && c->epoch == top);
}

static bool is_blind(const struct rank_input *question, uint64_t top)
{
    return find_node(question, c, in_pool(c, top) && !c->last->exact);
}

/*
 * AOF gives no offset: among those the last primary is preferred, else nobody unasked. NULL: the
 * positions do not tell.
 */
static const struct rank_candidate *best_of_disks(const struct rank_input *question, uint64_t top)
{
    const struct rank_candidate *best = best_of_pool(question, top), *last = NULL;

    for_each_candidate (question, c)
        if (in_pool(c, top) && c->last_primary)
            last = c;
    /* Of a last primary whose position is known, everybody else's is at most that or told too. */
    if (!is_blind(question, top) || (last && last->last->exact))
        return best;
    /* Somebody whose position is known may have more than the last primary surely had. */
    return last && best && best->last->offset > last->last->offset ? NULL : last;
}

/* A server that has told, or last told, a position above the winner's and is not dead. */
static uint32_t known_ahead(const struct rank_input *question, const struct rank_candidate *best)
{
    for_each_candidate (question, c) {
        if (c == best || !c->last->exact || c->written_off || c->epoch != best->epoch)
            continue;
        bool stopped = c->last->server == MEMBER_SERVER_STOPPED;
        bool silent = c->in_ring && !c->has_reported && c->awaited;
        /* It loads what it stopped with, or its watch has not reached it yet. */
        bool loads =
            c->in_ring && c->has_reported &&
            (c->last->server == MEMBER_SERVER_LOADING || c->last->server == MEMBER_SERVER_UNKNOWN);
        /* Whoever is here and ahead, and still not the best, refuses orders or is being stopped. */
        if ((stopped || silent || loads || is_here(c)) && c->last->offset > best->last->offset)
            return c->node;
    }
    return 0;
}

/* Somebody's disk was known to hold more than the best has (NULL: nobody has such data). */
static uint32_t missing_file(const struct rank_input *question, uint64_t top,
                             const struct rank_candidate *best)
{
    return find_node(question, c,
                     answers(c) && c->last->files_missing && c->epoch == top &&
                         (!best || c->last->offset > best->last->offset));
}

/*
 * Whoever was left behind does not lead before the last primary, which went on and is away: that
 * node, or 0. Where a current server is here, the best has no less than that one.
 */
static uint32_t went_on(const struct rank_input *question, const struct rank_candidate *best)
{
    uint32_t primary = 0;

    for_each_candidate (question, c) {
        if (c->epoch != best->epoch || c->written_off)
            continue;
        if (is_here(c) && c->last->current)
            return 0;
        if (is_out_of_sight(c) && c->last_primary)
            primary = c->node;
    }
    return primary;
}

/* A server of priority 0 leads only to hand its data on, so there must be somebody who can lead. */
static bool has_successor(const struct rank_input *question, const struct rank_candidate *best)
{
    return best->last->priority || find_node(question, c,
                                             answers(c) && c->last->priority &&
                                                 (c->last->eligible || c->last->files_missing));
}

/* Without an epoch an offset says nothing of data of another origin. */
static bool is_same_data(const struct rank_candidate *a, const struct rank_candidate *b)
{
    return a->last->exact && b->last->exact && a->epoch == b->epoch &&
           a->last->offset == b->last->offset &&
           (a->epoch || (a->last->empty && b->last->empty) ||
            redis_replid_equal(&a->last->replid, &b->last->replid));
}

static void decide(const struct rank_input *question, const struct rank_candidate *best,
                   bool forced, struct rank_result *answer)
{
    answer->verdict = RANK_DECIDED;
    answer->winner = (size_t)(best - question->candidate);
    for_each_candidate (question, c)
        if (!forced && in_pool(c, best->epoch) && c->last->priority && is_same_data(c, best))
            answer->score[c - question->candidate] = RANK_SCORE_EQUAL;
    answer->score[answer->winner] = RANK_SCORE_CHOSEN;
}

/* The operator's word, given to one node that is here. */
static const struct rank_candidate *find_forced(const struct rank_input *question)
{
    for_each_candidate (question, c)
        if (answers(c) && c->last->forced)
            return c;
    return NULL;
}

/* Rule 3. Finds the best (NULL: there is none). Why that is not to lead, and whom that is about. */
static enum rank_reason find_objection(const struct rank_input *question,
                                       const struct rank_candidate **found, uint32_t *about)
{
    uint64_t top = top_epoch(question);
    bool live = !top || find_node(question, c, in_pool(c, top) && c->last->live);
    const struct rank_candidate *best =
        live ? best_of_pool(question, top) : best_of_disks(question, top);

    *found = best;
    if (!top && (*about = strangers(question)))
        return RANK_REASON_UNRELATED_DATA;
    if ((*about = question->missing) || (!live && (*about = absent_holder(question, top))))
        return RANK_REASON_HOLDER_ABSENT;
    if ((*about = missing_file(question, top, best)))
        return RANK_REASON_FILES_MISSING;
    if (!best && !live && is_blind(question, top))
        return RANK_REASON_NO_POSITION;
    if (!best)
        *about = absent_holder(question, top);
    if (!best || !has_successor(question, best))
        return RANK_REASON_NO_CANDIDATE;
    if ((*about = known_ahead(question, best)))
        return RANK_REASON_AHEAD;
    if (top && (*about = went_on(question, best)))
        return RANK_REASON_HOLDER_ABSENT;
    return question->max_lag && best->last->offset + question->max_lag < question->primary_offset
               ? RANK_REASON_LAG
               : RANK_REASON_NONE;
}

void rank_candidates(const struct rank_input *question, struct rank_result *answer)
{
    const struct rank_candidate *best = find_forced(question);
    uint32_t unsealed = find_unsealed(question);

    memset(answer, 0, sizeof(*answer));
    for (size_t i = 0; i < question->count; i++)
        answer->score[i] = RANK_SCORE_NEVER;
    if (best && (!unsealed || question->waited)) {
        decide(question, best, true, answer);
    } else if (unsealed) {
        answer->reason = RANK_REASON_NOT_FINAL;
        answer->about = unsealed;
    } else {
        answer->verdict = RANK_BLOCKED;
        answer->reason = find_objection(question, &best, &answer->about);
        if (answer->reason == RANK_REASON_NONE)
            decide(question, best, false, answer);
    }
}
