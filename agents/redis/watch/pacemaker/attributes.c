// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes node attributes through Pacemaker's attribute manager. Each change makes the scheduler run
 * again, which takes 50 ms, so the status is not written while a role change is in progress.
 */
#include "agents/redis/watch/pacemaker/attributes.h"

#include "agents/redis/watch/pacemaker/attribute_repair.h"
#include "agents/redis/watch/pacemaker/markers.h"
#include "lib/pacemaker/cib.h"

constexpr int STATUS_DELAY_MS = 500; /* A status must last this long to be written. */

/* Other resources wait for a failover this long at most, and then for its virtual IP to start. */
constexpr int FAILOVER_WAIT_MS = 15000;
constexpr int AFTER_FAILOVER_MS = 1500;
constexpr int MARK_INTERVAL_MS = 300;

/* In a role change, the scores of two nodes change within 4 ms. One scheduler run handles both. */
constexpr int SCORE_DAMPENING_MS = 8;

struct attributes {
    struct watch *watch;
    struct attr_manager *manager;
    char *score_name, *status_name, *warning_name;
    struct loop_timer *status_timer;
    const char *status; /* The status that was written or is scheduled, or NULL. */
    int64_t status_ms;  /* When it was scheduled. */
    int64_t marked_ms;  /* When MARKER_FAILOVER was last set. */
    char *warnings[WARNING_SOURCE_COUNT];
    struct attribute_repair *repair;
};

void attributes_set_score(struct attributes *attributes, int score)
{
    char value[16];

    if (score <= RANK_SCORE_NEVER)
        snprintf(value, sizeof(value), "%s", ATTR_MINUS_INFINITY);
    else
        snprintf(value, sizeof(value), "%d", score);
    attr_manager_set(attributes->manager, attributes->score_name, value, SCORE_DAMPENING_MS);
}

void attributes_on_membership_change(struct attributes *attributes)
{
    attribute_repair_expect_loss(attributes->repair);
}

/* Returns true if the election has a winner, which Pacemaker has not promoted yet. */
static bool awaits_promote_action(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (p->now_ms >= p->election.since_ms + FAILOVER_WAIT_MS)
        return false;
    if (p->election.in_progress)
        return p->election.rank.verdict == RANK_DECIDED;
    return primary && primary->last.early;
}

static void mark_failover(struct attributes *attributes)
{
    if (!awaits_promote_action(attributes->watch->protocol))
        return;
    if (clock_ms() < attributes->marked_ms + MARK_INTERVAL_MS)
        return;
    attributes->marked_ms = clock_ms();
    marker_set(&attributes->watch->context, MARKER_FAILOVER);
}

bool attributes_must_wait(const struct attributes *attributes, int64_t scheduled_ms)
{
    if (clock_ms() >= scheduled_ms + FAILOVER_WAIT_MS)
        return false;
    return marker_is_set_by_another(&attributes->watch->context, MARKER_FAILOVER,
                                    AFTER_FAILOVER_MS);
}

/* Constraints place the read-only virtual IP by the other values, so only "primary" may wait. */
static bool status_must_wait(const struct attributes *attributes)
{
    if (attributes->status != report_status_names[PROTOCOL_STATUS_PRIMARY])
        return false;
    return attributes_must_wait(attributes, attributes->status_ms);
}

static void on_status_timer(void *data)
{
    struct attributes *attributes = data;
    const struct protocol *p = attributes->watch->protocol;

    if (protocol_role_is_moving(p) || !protocol_is_idle(p) || status_must_wait(attributes)) {
        loop_timer_start(attributes->status_timer, STATUS_DELAY_MS);
        return;
    }
    attr_manager_set(attributes->manager, attributes->status_name, attributes->status, 0);
}

/*
 * Returns true if the first status is not due yet. A new watch publishes no status until it knows
 * the server's state, or has timed out.
 */
static bool awaits_first_status(const struct attributes *attributes)
{
    const struct protocol *p = attributes->watch->protocol;
    uint64_t started_ms = attributes->watch->history.started_ms;

    if (!started_ms)
        return true;
    if (attributes->status || p->server.state != MEMBER_SERVER_UNKNOWN)
        return false;
    return p->now_ms < started_ms + PROTOCOL_FIRST_SCORE_MS;
}

/*
 * Constraints send readers to a "replica". One that has rejected writes needs a full sync first, so
 * it has the status of a server that is waiting for one.
 */
static enum protocol_status published_status(const struct watch *watch)
{
    enum protocol_status status = watch->history.current.status;

    if (status == PROTOCOL_STATUS_REPLICA && watch->protocol->server.snapshot.has_rejected_writes)
        return PROTOCOL_STATUS_SYNCING;
    return status;
}

void attributes_update_status(struct attributes *attributes)
{
    const char *status = report_status_names[published_status(attributes->watch)];

    mark_failover(attributes);
    if (status == attributes->status || awaits_first_status(attributes))
        return;
    loop_timer_start(attributes->status_timer, attributes->status ? STATUS_DELAY_MS : 0);
    attributes->status = status;
    attributes->status_ms = clock_ms();
}

void attributes_set_warning(struct attributes *attributes, enum warning_source source,
                            const char *text)
{
    cleanup_strlist struct strlist parts = {};
    cleanup_free char *value = nullptr;

    str_replace(&attributes->warnings[source], text);
    for (size_t i = 0; i < WARNING_SOURCE_COUNT; i++) {
        if (attributes->warnings[i])
            strlist_add(&parts, xstrdup(attributes->warnings[i]));
    }
    if (parts.count)
        value = strlist_join((const char *const *)parts.item, "; ", "; ");
    attr_manager_set(attributes->manager, attributes->warning_name, value, 0);
}

struct attributes *attributes_open(struct watch *watch)
{
    struct attributes *attributes = xcalloc(1, sizeof(*attributes));
    const char *resource = watch->context.instance;

    attributes->watch = watch;
    attributes->score_name = xasprintf("master-%s", resource);
    attributes->status_name = xasprintf("%s-status", resource);
    attributes->warning_name = xasprintf("%s-warning", resource);
    attributes->status_timer = loop_timer_new(watch->loop, on_status_timer, attributes);
    attributes->manager = helper_attributes_open(watch->loop, "score and status");
    attributes->repair = attribute_repair_open(watch, attributes->manager);
    return attributes;
}
