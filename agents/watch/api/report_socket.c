// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What redis-ha is told (common/redis/report.h), at a socket of its own: root and the group
 * haclient may ask there, and nothing can be changed by it.
 */
#include "watch/core/watch.h"

#include "config.h"
#include "lib/base/log.h"
#include <errno.h>
#include <grp.h>
#include <string.h>
#include <sys/stat.h>

#define READERS "haclient"

static struct request_server *callers;

/* ---- the report ---- */

static void name_node(const struct watch *watch, uint32_t id, char name[REPORT_NAME_SIZE])
{
    const struct node *node = watch_find_node(&watch->nodes, id);

    if (node)
        snprintf(name, REPORT_NAME_SIZE, "%.63s", node->name);
    else if (id)
        snprintf(name, REPORT_NAME_SIZE, "%u", id);
}

/* Also fills in the reason, and `absent`: the node that all wait for, if it is one. */
static enum report_state find_state(const struct watch *watch, const struct protocol_member *leader,
                                    enum rank_reason *reason, uint32_t *absent)
{
    const struct protocol *p = &watch->protocol;
    uint32_t missing = protocol_quorate(p) ? protocol_missing_watch(p) : 0;
    char why[REQUEST_LINE_SIZE / 2];

    *reason = RANK_REASON_HOLDER_ABSENT;
    *absent = missing;
    if (!protocol_quorate(p))
        return REPORT_NO_QUORUM;
    if (leader)
        return !leader->last.writable && missing ? REPORT_BLOCKED : REPORT_HAS_PRIMARY;
    if (watch_state(watch, why, sizeof(why)) != REDIS_WATCH_NO_PRIMARY)
        return REPORT_ELECTING;
    *absent = protocol_newest_timeline(p)->primary;
    if (!p->election.in_progress) /* its node is on, and its watch tells nothing */
        return REPORT_BLOCKED;
    *reason = p->election.rank.reason;
    if (*reason != RANK_REASON_LAG)
        *absent = *reason == RANK_REASON_UNRELATED_DATA ? 0 : p->election.rank.about;
    return p->election.rank.verdict == RANK_BLOCKED ? REPORT_BLOCKED : REPORT_ELECTING;
}

/* Whether its data would be lost if another one led. */
static bool is_awaited(const struct report *report, const struct protocol_member *m,
                       uint32_t absent)
{
    if (report->state != REPORT_BLOCKED)
        return false;
    return absent ? m->id == absent : m->in_group && m->fresh && !m->last.empty;
}

static void add_node(struct watch *watch, const struct protocol_member *m, struct report *report,
                     uint32_t absent)
{
    struct report_node *node = &report->nodes[report->node_count++];
    bool is_here = m->id == watch->protocol.config.self;
    /* The last word of our own may wait for a ring to stand. */
    const struct redis_state_message *last = is_here ? &watch->protocol.outgoing : &m->last;

    name_node(watch, m->id, node->name);
    watch_describe_server(m, last, node);
    node->since_s = m->in_ring ? last->display.since_s : m->left_s;
    if (!node->since_s && str_eq(node->name, report->primary)) /* the watch there is younger */
        node->since_s = protocol_newest_timeline(&watch->protocol)->unix_s;
    node->until_s = last->display.until_s;
    node->awaited = is_awaited(report, m, absent);
    (void)watch_address_of(watch, m->id, node->host, &node->port);
}

/* A node that only votes has no watch, and no data on record. */
static bool has_redis(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_holder *held = protocol_find_holder(p, m->id);

    return m->has_state || (held->node && !held->written_off);
}

/*
 * Returns the bytes of writes that a promotion lost at least, or -1 if that is unknown. Only a
 * handover proves that nothing was lost: a primary that fails cannot report its last writes.
 */
static int64_t find_lost(const struct protocol_record *record, size_t at)
{
    uint64_t lost = history_lost(record, at);

    if (lost)
        return (int64_t)lost;
    return report_is_handover(record->timelines[at].cause) ? 0 : -1;
}

static void add_promotion(const struct watch *watch, size_t at, struct report *report)
{
    const struct redis_timeline *timeline = &watch->protocol.record.timelines[at];
    struct report_promotion *promotion = &report->promotions[report->promotion_count++];

    name_node(watch, timeline->primary, promotion->to);
    name_node(watch, timeline->from, promotion->from);
    promotion->when_s = timeline->unix_s;
    promotion->cause = timeline->cause;
    promotion->downtime_ms = timeline->downtime_ms;
    promotion->lost = find_lost(&watch->protocol.record, at);
    promotion->keys = timeline->keys;
    promotion->until_s = timeline->until_s;
    if (!at)
        return;
    promotion->keys_before = timeline[-1].last_offset.keys;
    promotion->last_s = timeline[-1].last_offset.last_s;
}

static void make_report(struct watch *watch, struct report *report)
{
    const struct protocol *p = &watch->protocol;
    const struct protocol_member *leader = protocol_writable_primary(p);
    uint32_t absent;

    *report = watch->known;
    snprintf(report->resource, sizeof(report->resource), "%.63s", watch->context.instance);
    snprintf(report->node, sizeof(report->node), "%.63s", watch->context.node);
    report->state = find_state(watch, leader, &report->reason, &absent);
    report->down_since_s = watch->history.writer && !watch->history.off ? 0 : history_served_s(p);
    report->saw_end = watch->history.lost_ms;
    name_node(watch, leader ? leader->id : 0, report->primary);
    snprintf(report->successor, sizeof(report->successor), "%.63s", watch_successor(watch));
    for_each_member (p, m)
        if (has_redis(p, m) || m->id == absent)
            add_node(watch, m, report, absent);
    for (size_t i = 0; i < p->record.timeline_count; i++)
        add_promotion(watch, i, report);
}

static void answer(struct watch *watch, struct request *caller)
{
    cleanup_free char *text = NULL;
    struct report report;

    make_report(watch, &report);
    text = report_write(&report);
    request_reply(caller, text);
}

#define WAITS 1 /* the mark of a caller */

static void ways_tried(struct watch *watch, bool is_cut_off)
{
    struct request *caller;

    while ((caller = request_find(callers, WAITS)))
        answer(watch, caller);
}

static void line_came(void *data, struct request *caller, const char *line)
{
    if (!str_starts(line, REPORT_PROBE)) {
        answer(data, caller);
        return;
    }
    request_set_tag(caller, WAITS);
    watch_ways_ask(data, ways_tried);
}

/* ---- open and close ---- */

static int let_in(const char *path, gid_t group, mode_t mode)
{
    return chown(path, 0, group) < 0 || chmod(path, mode) < 0 ? -errno : 0;
}

/* Without that group, root alone may ask. */
static void let_readers_in(const char *directory, const char *path)
{
    const struct group *group = getgrnam(READERS);
    int rc = group ? let_in(RHA_RUN_DIR, group->gr_gid, 0710) : -ENOENT;

    if (!rc)
        rc = let_in(directory, group->gr_gid, 0750);
    if (!rc)
        rc = let_in(path, group->gr_gid, 0660);
    if (rc)
        log_warning("the group " READERS " cannot use redis-ha: %s", strerror(-rc));
}

void watch_report_open(struct watch *watch)
{
    cleanup_free char *directory = xasprintf("%s/%s", RHA_RUN_DIR, REPORT_DIRECTORY);
    cleanup_free char *path = xasprintf("%s/%s.sock", directory, watch->context.instance);
    int rc = dir_make(directory, 0700);

    if (!rc)
        rc = request_server_open(watch->loop, path, line_came, watch, &callers);
    if (rc)
        log_warning("redis-ha cannot ask here: %s: %s", path, strerror(-rc));
    else
        let_readers_in(directory, path);
}
