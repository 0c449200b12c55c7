// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports what the kernel kills or stalls for lack of memory, and checks that maxmemory prevents
 * it.
 */
#include "agents/cli/rules/private.h"

#include <inttypes.h>
#include <sys/param.h>

constexpr int REPORTED_S = 3600;
/* A kill is taken to be the cause of a failure that follows this soon. */
constexpr int EFFECT_S = 120;

/* Two copies of the dataset and a replica buffer of an eighth leave 7 % for fragmentation. */
int64_t rules_maxmemory(int64_t memory)
{
    return redis_usable_memory(memory) * 2 / 5 / MB * MB;
}

const char *rules_maxmemory_for(uint64_t dataset_bytes)
{
    return text_format("%" PRIu64 "mb", (dataset_bytes + dataset_bytes / 4) / MB + 1);
}

/* ---- Kills ---- */

static bool is_in_effect(const struct facts *facts, uint64_t killed_s)
{
    return facts->now_s < killed_s + EFFECT_S;
}

bool awaits_killed_sync(const struct facts *facts, const struct facts_node *node)
{
    const struct facts_node *primary = facts_active_primary(facts);
    enum protocol_status status = node->redis.status;

    if (!primary || node == primary || !is_in_effect(facts, primary->redis.oom.sync_s))
        return false;
    if (node->redis.presence != REPORT_PRESENT || node->redis.is_hung)
        return false;
    return status == PROTOCOL_STATUS_SYNCING || status == PROTOCOL_STATUS_DISCONNECTED ||
           status == PROTOCOL_STATUS_SEALED;
}

/* Returns true if the server has not been in service since the kernel killed it. */
static bool is_down_since_kill(const struct facts *facts, const struct facts_node *node)
{
    uint64_t killed_s = node->redis.oom.server_s;

    if (!killed_s || node == facts_active_primary(facts) || facts_is_replicating(node))
        return false;
    return node->redis.since_s < killed_s + EFFECT_S;
}

void rule_out_of_memory(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    const struct oom_kills *kills = &node->redis.oom;
    const struct finding *failed_save = findings_find(findings, FINDING_SAVE_FAILED, node->name);
    uint64_t last_s = MAX(kills->server_s, kills->fork_s);
    bool is_down = is_down_since_kill(facts, node);
    bool names_server = is_down || last_s == kills->server_s;
    const char *waiting = node == facts_primary(facts) ? list_nodes(facts, awaits_killed_sync) : "";
    struct finding *finding;

    if (!is_down && facts->now_s >= last_s + REPORTED_S)
        return;
    finding = findings_add(findings, FINDING_OUT_OF_MEMORY, node->name, "waiting", waiting);
    finding_set(finding, "victim", names_server ? "Redis" : "a fork of Redis");
    finding_set(finding, "time",
                format_time(names_server ? kills->server_s : last_s, facts->now_s));
    finding_set(finding, "memory", format_bytes((int64_t)kills->limit));
    if (is_down || *waiting)
        finding_escalate(finding, SERVICE_DEGRADED);
    if (failed_save && kills->fork_s >= facts_last_save_s(node))
        finding_escalate(finding, failed_save->state);
}

/* ---- Stalls ---- */

void rule_memory_stall(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    const struct oom_kills *oom = &node->redis.oom;
    bool has_stalled = facts->now_s < oom->stall_s + REPORTED_S;
    struct finding *finding;

    if (!oom->is_stalled && !has_stalled)
        return;
    finding = findings_add(findings, oom->is_stalled ? FINDING_MEMORY_STALL : FINDING_MEMORY_SHORT,
                           node->name);
    finding_set(finding, "memory", format_bytes((int64_t)oom->limit));
    finding_set(finding, "swapped", oom->swapped ? format_bytes((int64_t)oom->swapped) : "");
    finding_set(finding, "time", format_time(oom->stall_s, facts->now_s));
}

/* ---- The limit ---- */

static bool has_room_to_grow(int64_t dataset, int64_t limit)
{
    return dataset <= limit / 5 * 4;
}

/* Returns a maxmemory that suits the smallest server and the largest dataset, or 0 if none does. */
static int64_t suggest_maxmemory(const struct facts *facts)
{
    int64_t usual = INT64_MAX, highest = INT64_MAX, largest_dataset = 0;

    for_each_node (node, facts) {
        if (facts_selfcheck(node)->used_bytes < 0)
            continue;
        usual = MIN(usual, rules_maxmemory(facts_selfcheck(node)->memory_bytes));
        highest = MIN(highest, facts_dataset_capacity(node));
        largest_dataset = MAX(largest_dataset, facts_selfcheck(node)->used_bytes);
    }
    if (has_room_to_grow(largest_dataset, usual))
        return usual;
    return has_room_to_grow(largest_dataset, highest) ? highest : 0;
}

void check_memory(const struct facts *facts, const struct facts_node *node,
                  struct findings *findings)
{
    int64_t memory = facts_selfcheck(node)->memory_bytes;
    int64_t used = facts_selfcheck(node)->used_bytes;
    int64_t limit = facts_selfcheck(node)->limit_bytes;
    int64_t capacity = facts_dataset_capacity(node), suggested = suggest_maxmemory(facts);
    bool lacks_limit = limit == 0 || limit > capacity;
    struct finding *finding;

    if (memory <= 0)
        return;
    if (used > capacity || (lacks_limit && !has_room_to_grow(used, capacity)))
        finding = findings_add(findings, FINDING_MEMORY_LOW, node->name);
    else if (lacks_limit && suggested > 0)
        finding = add_with_setting(facts, node, findings, FINDING_MAXMEMORY_TOO_HIGH, "maxmemory",
                                   text_format("%" PRId64 "mb", suggested / MB));
    else
        return;
    finding_set(finding, "limit", limit ? format_bytes(limit) : "not set");
    finding_set(finding, "size", format_bytes(used), "memory", format_bytes(memory));
}
