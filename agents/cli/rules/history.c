// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports the last promotion for an hour, if it was a failover, lost data or took long.
 */
#include "agents/cli/rules/private.h"

#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include <sys/param.h>
#include <time.h>

constexpr int RECENT_S = 3600;

static bool is_failover(const struct report_promotion *promotion)
{
    switch (promotion->cause) {
    case REDIS_CAUSE_CRASHED:
    case REDIS_CAUSE_HUNG:
    case REDIS_CAUSE_LOST:
    case REDIS_CAUSE_DETACHED:
    case REDIS_CAUSE_UNREACHABLE:
    case REDIS_CAUSE_KILLED:
        return true;
    default:
        return false;
    }
}

static bool has_known_loss(const struct report_promotion *promotion)
{
    return promotion->lost > 0 || promotion_emptied_database(promotion);
}

/*
 * Returns the time of a backup that is worth restoring, or NULL. A backup has some of the lost
 * writes if it is newer than the data that is left.
 */
static const char *useful_backup(const struct facts *facts, const struct report_promotion *last)
{
    bool is_dated = last->until_s || promotion_emptied_database(last);

    if (!has_known_loss(last) || !is_dated)
        return nullptr;
    if (facts->backup_s <= last->until_s || facts->backup_s >= last->when_s)
        return nullptr;
    return format_time(facts->backup_s, facts->now_s);
}

/*
 * Returns the node that may still have the lost writes, or NULL. The previous primary keeps its
 * last writes until it comes back as a replica.
 */
static const char *holder_of_lost_writes(const struct facts *facts,
                                         const struct report_promotion *last)
{
    const struct facts_node *previous = facts_find(facts, last->from);

    if (!previous || previous->redis.presence != REPORT_OFFLINE)
        return nullptr;
    return previous->redis.epoch < facts_primary(facts)->redis.epoch ? previous->name : nullptr;
}

static void describe_loss(struct finding *finding, const struct facts *facts,
                          const struct report_promotion *last)
{
    if (last->until_s)
        finding_set(finding, "complete_until", format_time(last->until_s, facts->now_s));
    else
        finding_set(finding, "is_undated", finding_flag(true));
    if (!has_known_loss(last)) {
        finding_set(finding, last->lost == 0 ? "is_lossless" : "is_loss_unknown",
                    finding_flag(true));
        return;
    }
    finding_set(finding, "is_loss_known", finding_flag(true), "holder",
                holder_of_lost_writes(facts, last));
    if (promotion_emptied_database(last))
        finding_set(finding, "lost_keys", format_keys(last->keys_before));
    else
        finding_set(finding, "lost_bytes", format_bytes(last->lost));
}

/*
 * Formats a time for --since. journalctl takes local time. The minute is rounded down, so that the
 * cause is included.
 */
static const char *journal_time(uint64_t time_s)
{
    time_t time = (time_t)time_s;
    struct tm local = {};
    char text[32] = "";

    if (localtime_r(&time, &local))
        (void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &local);
    return text_format("%s", text);
}

static void report_promotion(const struct facts *facts, const struct report_promotion *last,
                             struct findings *findings)
{
    bool began_earlier = is_failover(last) || promotion_was_slow(last);
    uint64_t began_s = last->when_s - (began_earlier ? last->downtime_ms / 1000 : 0);
    const char *backup = promotion_emptied_database(last) ? nullptr : useful_backup(facts, last);
    bool is_resolved = !backup && findings_state(findings) == SERVICE_OK &&
                       !findings_find(findings, FINDING_PROMOTION_UNPROVEN, nullptr) &&
                       !last->oom_limit;
    struct finding *finding = findings_add(findings, FINDING_RECENT_FAILOVER, last->from);

    finding_set(finding, is_failover(last) ? "is_failover" : "is_other", finding_flag(true));
    finding_set(finding, "ago", format_age(facts->now_s - MIN(last->when_s, facts->now_s)),
                "change", format_role_change(last));
    finding_set(finding, "time", format_time(last->when_s, facts->now_s), "cause",
                format_cause(last));
    if (is_failover(last) && !last->oom_limit)
        finding_set(finding, "journal_since", journal_time(began_s));
    finding_set(finding, "backup", backup, "is_resolved", finding_flag(is_resolved));
    if (last->downtime_ms)
        finding_set(finding, "downtime", format_downtime(last));
    if (promotion_is_proven_for_gate_only(last))
        finding_set(finding, "is_proven", finding_flag(true));
    else
        describe_loss(finding, facts, last);
}

/* A connected replica has the primary's keys, but they may have been counted a moment later. */
static bool has_more_keys_than_primary(const struct facts *facts, const struct facts_node *node)
{
    if (facts_is_replicating(node))
        return false;
    return report_has_dataset(&node->redis) && node->redis.keys > facts_primary(facts)->redis.keys;
}

static void report_empty_database(const struct facts *facts, const struct report_promotion *last,
                                  struct findings *findings)
{
    bool was_chosen =
        last->is_restore || last->cause == REDIS_CAUSE_FORCED || last->cause == REDIS_CAUSE_MOVED;
    const char *holders = list_nodes(facts, has_more_keys_than_primary);

    findings_add(findings, FINDING_DATABASE_EMPTIED, nullptr, "time",
                 format_time(last->when_s, facts->now_s), "backup", useful_backup(facts, last),
                 "holders", holders, "is_accident", finding_flag(!was_chosen && !*holders),
                 "no_persistence", finding_flag(!was_chosen && facts->lacks_persistence));
}

/* A later promotion does not bring those writes back, so it does not end this finding. */
static void report_unproven(const struct facts *facts, struct findings *findings)
{
    for (size_t i = facts->report.promotion_count; i-- > 0;) {
        const struct report_promotion *promotion = &facts->report.promotions[i];

        if (promotion->proof != REDIS_PROOF_MISSING || facts->now_s >= promotion->when_s + RECENT_S)
            continue;
        findings_add(findings, FINDING_PROMOTION_UNPROVEN, nullptr, "candidate", promotion->to,
                     "time", format_time(promotion->when_s, facts->now_s));
        return;
    }
}

static void report_files_set_aside(const struct facts *facts, struct findings *findings)
{
    for_each_node (node, facts) {
        if (node->redis.set_aside_epoch)
            findings_add(findings, FINDING_FILES_SET_ASIDE, node->name, "directory",
                         text_format(SET_ASIDE_EPOCH_NAME, node->redis.set_aside_epoch));
        if (node->redis.damaged)
            findings_add(findings, FINDING_AOF_DAMAGED, node->name, "directory",
                         text_format(SET_ASIDE_DAMAGED_NAME, node->redis.damaged));
    }
}

void rule_recent_promotion(const struct facts *facts, struct findings *findings)
{
    const struct report_promotion *last = facts_last_promotion(&facts->report);

    report_unproven(facts, findings);
    report_files_set_aside(facts, findings);
    while (last->cause == REDIS_CAUSE_RECONFIGURED && last > facts->report.promotions)
        last--;
    if (!facts_active_primary(facts) || !last->when_s || facts->now_s >= last->when_s + RECENT_S)
        return;
    if (promotion_emptied_database(last))
        report_empty_database(facts, last, findings);
    if (last->is_restore)
        return;
    if (is_failover(last) || has_known_loss(last) || promotion_was_slow(last))
        report_promotion(facts, last, findings);
}
