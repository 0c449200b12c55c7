// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * After an outage of all servers, rule 3 waits for each one that may have the newest data. With the
 * parameter startup_wait, a majority of the servers of an asynchronous cluster gives up after that
 * time. It must then know which replicas had been disconnected, so every node records that.
 *
 * The primary's offset dates those records, and the latest one counts. If most daemons are stopped,
 * a majority might include none that knows, so the primary then also writes its record to the CIB.
 *
 * Each daemon counts the time for itself, from its own start. Only the ranking changes, so leases,
 * fencing, missing files and max_lag apply as always. The promotion is recorded as unproven.
 */
#include "lib/ha/protocol/core/core.h"

/* A server counts as disconnected once it has not been current for this long beside a primary. */
constexpr int DISCONNECTED_MS = 2000;

static_assert(REDIS_MEMBERS_MAX <= 16, "struct redis_disconnected has one bit for each holder");

/* A node that only votes has never reported. */
static size_t count_servers(const struct protocol *p)
{
    size_t count = 0;

    for_each_member (p, m)
        count += m->has_state || protocol_find_holder(p, m->id)->node;
    return count;
}

/* ---- Before the outage ---- */

/* Returns the primary if it is known to accept writes in an asynchronous epoch, or NULL. */
static const struct protocol_member *working_primary(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary || !protocol_quorate(p) || newest_servers(p)->count)
        return nullptr;
    return primary->fresh && primary->last.writable ? primary : nullptr;
}

/* Records the servers that the primary works without. A new offset alone is not worth a write. */
static void track_disconnected(struct protocol *p)
{
    const struct protocol_member *primary = working_primary(p);
    unsigned holders = p->record.disconnected.holders;

    if (!primary) {
        memset(p->startup.disconnected_ms, 0, sizeof(p->startup.disconnected_ms));
        return;
    }
    for (size_t i = 0; i < p->record.holder_count; i++) {
        const struct protocol_member *m = protocol_find_member(p, p->record.holders[i].node);
        uint64_t *since_ms = &p->startup.disconnected_ms[i];

        if (m == primary || (m && m->has_reported && m->last.current)) {
            *since_ms = 0;
            holders &= ~(1U << i);
        } else if (!*since_ms) {
            *since_ms = p->now_ms;
            p->startup.changed_offset = primary->last.offset;
        } else if (has_elapsed(p, *since_ms, DISCONNECTED_MS)) {
            holders |= 1U << i;
        }
    }
    if (holders != p->record.disconnected.holders)
        protocol_mark_record_dirty(p);
    if (p->record.disconnected_epoch != primary->last.epoch)
        p->startup.changed_offset = 0;
    p->record.disconnected_epoch = primary->last.epoch;
    p->record.disconnected.offset = primary->last.offset;
    p->record.disconnected.holders = (uint16_t)holders;
}

bool protocol_must_publish_disconnected(const struct protocol *p,
                                        const struct protocol_disconnected *published,
                                        struct protocol_disconnected *now)
{
    size_t observers = 0;

    if (!p->record.disconnected.holders || working_primary(p) != local_member(p))
        return false;
    for_each_member (p, m)
        observers += m->in_group;
    if (2 * observers >= count_servers(p))
        return false;
    *now = (struct protocol_disconnected){.epoch = p->record.disconnected_epoch,
                                          .offset = p->record.disconnected.offset};
    for (size_t i = 0; i < p->record.holder_count; i++)
        if (p->record.disconnected.holders >> i & 1)
            now->node[now->count++] = p->record.holders[i].node;
    /* Only a later offset overrules what the others have seen. */
    if (now->offset <= p->startup.changed_offset)
        return false;
    if (now->count != published->count)
        return true;
    return now->epoch != published->epoch || published->offset <= p->startup.changed_offset;
}

/* ---- After the outage ---- */

void protocol_merge_disconnected(struct protocol_record *record,
                                 const struct protocol_disconnected *published)
{
    const struct protocol_position ours = {.epoch = record->disconnected_epoch,
                                           .offset = record->disconnected.offset};
    const struct protocol_position theirs = {.epoch = published->epoch,
                                             .offset = published->offset};

    if (!protocol_is_before(&ours, &theirs))
        return;
    record->disconnected_epoch = published->epoch;
    record->disconnected = (struct redis_disconnected){.offset = published->offset};
    for (size_t i = 0; i < record->holder_count; i++)
        for (size_t j = 0; j < published->count; j++)
            if (record->holders[i].node == published->node[j])
                record->disconnected.holders |= (uint16_t)(1U << i);
}

/* Returns true if `observer` has seen the last primary work for as long as any node here. */
static bool is_latest_observer(const struct protocol *p, const struct protocol_member *observer)
{
    uint64_t offset = observer->last.disconnected.offset;

    if (observer->last.newest.epoch != newest_epoch(p))
        return false;
    return !find_member(
        p, m, m->last.newest.epoch == newest_epoch(p) && m->last.disconnected.offset > offset);
}

/* Rule 3: returns true if the last primary was working without `node` when it was last seen. */
static bool was_disconnected(const struct protocol *p, uint32_t node)
{
    for_each_member (p, m) {
        for (size_t i = 0; i < m->last.holder_count; i++) {
            bool is_marked = m->last.disconnected.holders >> i & 1;

            if (is_marked && m->last.holders[i].node == node && is_latest_observer(p, m))
                return true;
        }
    }
    return false;
}

/* The last report stands while only the daemon is down. */
static bool is_live(const struct protocol_member *m)
{
    if (!m->in_ring || m->left)
        return false;
    return m->last.live && !has_exited(m->last.server);
}

static bool is_loading(const struct protocol_member *m)
{
    return m->in_ring && !m->left && m->last.server == MEMBER_SERVER_LOADING;
}

bool protocol_follows_outage(const struct protocol *p)
{
    return newest_epoch(p) && !find_member(p, m, is_live(m));
}

/* Returns true if more than half of the servers run. */
static bool has_majority(const struct protocol *p)
{
    size_t running = 0;

    for_each_member (p, m) {
        bool runs =
            m->last.server == MEMBER_SERVER_RESPONDING || m->last.server == MEMBER_SERVER_LOADING;

        running += m->has_reported && runs;
    }
    return 2 * running > count_servers(p);
}

/* A server without its daemon is absent only once protocol_on_port() says so. `m` may be NULL. */
bool protocol_may_run_unwatched(const struct protocol_member *m)
{
    return m && m->in_ring && !m->in_group && !m->left;
}

static bool last_primary_responds(const struct protocol *p)
{
    const struct protocol_member *m = protocol_last_primary(p);

    return protocol_may_run_unwatched(m) && p->witness.node == m->id &&
           p->witness.answer == MEMBER_ANSWER_YES;
}

/* The time counts even without the parameter, so that setting it can end a wait at once. */
void protocol_reconcile_startup(struct protocol *p)
{
    track_disconnected(p);
    p->startup.state = STARTUP_WAIT_OFF;
    p->startup.left_s = 0;
    p->startup.has_expired = false;
    if (!protocol_follows_outage(p) || !has_majority(p))
        p->startup.since_ms = 0;
    else if (!p->startup.since_ms || last_primary_responds(p))
        p->startup.since_ms = p->now_ms;
}

/* No timeout may discard a write that a gate has acknowledged. */
static bool is_wait_limited(const struct protocol *p)
{
    if (p->config.synchronous || newest_servers(p)->count)
        return false;
    return p->config.startup_wait_ms && protocol_follows_outage(p);
}

/* Rule 3: decides an election that has waited for absent servers for startup_wait. */
void protocol_limit_wait(struct protocol *p, struct rank_input *input, struct rank_result *rank)
{
    uint64_t due_ms = p->startup.since_ms + p->config.startup_wait_ms;
    struct rank_result without_absent;

    if (rank->reason != RANK_REASON_HOLDER_ABSENT || !is_wait_limited(p))
        return;
    if (!p->startup.since_ms) {
        p->startup.state = STARTUP_WAIT_MINORITY;
        return;
    }
    /* A daemon that has just started may be about to report a server that is loading. */
    if (find_member(p, m, m->in_group && !m->fresh))
        return;
    if (find_member(p, m, is_loading(m))) {
        p->startup.state = STARTUP_WAIT_LOADING;
        return;
    }
    if (protocol_may_run_unwatched(protocol_last_primary(p)))
        return;
    for (size_t i = 0; i < input->count; i++)
        input->candidate[i].was_disconnected = was_disconnected(p, input->candidate[i].node);
    without_absent = *rank;
    p->startup.state = rank_without_absent(input, newest_epoch(p), &without_absent);
    if (p->startup.state != STARTUP_WAIT_APPLIES)
        return;
    if (p->now_ms < due_ms) {
        p->startup.left_s = (uint32_t)((due_ms - p->now_ms + 999) / 1000);
        protocol_wake_at(p, due_ms);
        return;
    }
    *rank = without_absent;
    p->startup.has_expired = true;
}
