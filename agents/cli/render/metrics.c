// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the metrics in Prometheus's text format. A value that is unknown has no sample.
 */
#include "agents/cli/render/render.h"

#include <math.h>

constexpr int LOSS_WINDOW_S = 3600;

static double if_known(bool is_known, double value)
{
    return is_known ? value : NAN;
}

/* ---- One sample per resource ---- */

static double state(const struct view *view)
{
    return findings_state(view->findings);
}

/* A disabled fence device and a constrained failover are about the next failure too. */
static double latent_errors(const struct view *view)
{
    double count = 0;

    for_each_finding (finding, view->findings) {
        bool is_latent = finding_table[finding->id].time == APPLIES_AT_NEXT_FAILURE ||
                         finding->id == FINDING_FENCE_DEVICE_DISABLED ||
                         finding->id == FINDING_FAILOVER_CONSTRAINED;

        count += is_latent && finding_severity(finding) == SEVERITY_ERROR;
    }
    return if_known(
        count > 0 || (view->facts->config.is_known && !facts_lack_selfcheck(view->facts)), count);
}

static double downtime_s(const struct view *view)
{
    uint64_t since_s = view->findings->down_since_s;

    if (view->facts->watch != FACTS_RESPONDED)
        return NAN;
    if (since_s)
        return (double)view->facts->now_s - (double)since_s;
    return if_known(findings_state(view->findings) != SERVICE_DOWN, 0);
}

static double is_standby(const struct view *view)
{
    return if_known(facts_are_current(view->facts),
                    facts_upstream(view->facts) || *view->facts->upstream);
}

static double upstream_links(const struct view *view)
{
    return if_known(facts_upstream(view->facts) && view->facts->watch == FACTS_RESPONDED,
                    (double)facts_count_linked(view->facts));
}

static double upstream_lag_s(const struct view *view)
{
    int64_t lag_s = facts_upstream_lag_s(view->facts);

    return if_known(lag_s >= 0, (double)lag_s);
}

static double last_change_time_s(const struct view *view)
{
    uint64_t when_s = facts_last_promotion(&view->facts->report)->when_s;

    return if_known(when_s, (double)when_s);
}

static double last_change_downtime_s(const struct view *view)
{
    uint32_t downtime_ms = facts_last_promotion(&view->facts->report)->downtime_ms;

    return if_known(downtime_ms, downtime_ms / 1000.0);
}

/* A proxy node may have missed promotions, so it can neither count them nor rule out a loss. */
static bool has_full_history(const struct view *view)
{
    return !facts_are_from_proxy(view->facts);
}

/* Sums the known losses of the last hour, so that a later switchover hides none. */
static double lost_bytes(const struct view *view)
{
    const struct report *report = &view->facts->report;
    bool may_have_lost = false;
    double lost = 0;

    if (!facts_last_promotion(report)->when_s)
        return NAN;
    for (size_t i = 0; i < report->promotion_count; i++) {
        const struct report_promotion *promotion = &report->promotions[i];

        if (view->facts->now_s >= promotion->when_s + LOSS_WINDOW_S)
            continue;
        if (promotion->lost > 0)
            lost += (double)promotion->lost;
        else if (promotion->lost < 0 && *promotion->from)
            may_have_lost = true;
    }
    return if_known(lost > 0 || (!may_have_lost && has_full_history(view)), lost);
}

static double unproven_promotions(const struct view *view)
{
    const struct report *report = &view->facts->report;
    double count = 0;

    for (size_t i = 0; i < report->promotion_count; i++) {
        const struct report_promotion *promotion = &report->promotions[i];

        if (promotion->proof == REDIS_PROOF_MISSING &&
            view->facts->now_s < promotion->when_s + LOSS_WINDOW_S)
            count++;
    }
    return if_known((report->quorum_servers && has_full_history(view)) || count > 0, count);
}

static double failovers(const struct view *view)
{
    const struct report *report = &view->facts->report;

    return if_known(report->has_totals && has_full_history(view), (double)report->totals.failovers);
}

static double switchovers(const struct view *view)
{
    const struct report *report = &view->facts->report;

    return if_known(report->has_totals && has_full_history(view),
                    (double)report->totals.switchovers);
}

static double total_downtime_s(const struct view *view)
{
    const struct report *report = &view->facts->report;

    return if_known(report->has_totals && has_full_history(view),
                    (double)report->totals.downtime_ms / 1000);
}

static double last_backup_time_s(const struct view *view)
{
    return if_known(view->facts->backup_s, (double)view->facts->backup_s);
}

static double certificate_expiry_s(const struct view *view)
{
    return if_known(view->facts->report.certificate_s, (double)view->facts->report.certificate_s);
}

static double is_synchronous(const struct view *view)
{
    enum synchronous_state mode = facts_synchronous(view->facts);

    return if_known(mode != SYNCHRONOUS_UNKNOWN, mode == SYNCHRONOUS_ON);
}

static double servers_not_durable(const struct view *view)
{
    double count = 0;

    for_each_finding (finding, view->findings)
        count += finding->id == FINDING_SERVER_NOT_DURABLE;
    return if_known(facts_want_durable(view->facts) && facts_are_current(view->facts), count);
}

/* ---- One sample for the primary's gate ---- */

static double required_replicas(const struct gate_status *gate)
{
    return gate->required;
}

static double confirming_replicas(const struct gate_status *gate)
{
    return gate->linked;
}

static double gate_clients(const struct gate_status *gate)
{
    return gate->clients;
}

static double oldest_held_s(const struct gate_status *gate)
{
    return (double)gate->oldest_held_us / 1e6;
}

static double holds(const struct gate_status *gate)
{
    return (double)gate->holds;
}

static double held_s(const struct gate_status *gate)
{
    return (double)gate->held_us / 1e6;
}

static double unanswered(const struct gate_status *gate)
{
    return (double)gate->unanswered;
}

/* ---- One sample per node ---- */

static double is_primary(const struct facts *facts, const struct facts_node *node)
{
    return if_known(facts_are_current(facts), node == facts_primary(facts));
}

static double is_linked(const struct facts *facts, const struct facts_node *node)
{
    return if_known(node != facts_primary(facts), facts_is_replicating(node));
}

static double lag_bytes(const struct facts *facts, const struct facts_node *node)
{
    int64_t lag = facts_lag_bytes(facts, node);

    return if_known(lag >= 0, (double)lag);
}

static double lag_s(const struct facts *facts, const struct facts_node *node)
{
    int64_t lag = facts_lag_s(facts, node);

    return if_known(lag >= 0, (double)lag);
}

static double differences(const struct facts *facts, const struct facts_node *node)
{
    int64_t count = facts_count_differences(node);

    return if_known(count >= 0, (double)count);
}

static double disk_syncs(const struct facts *facts, const struct facts_node *node)
{
    const struct gate_status *gate = facts_syncing_gate(node);

    return gate ? (double)gate->syncs : NAN;
}

static double disk_sync_s(const struct facts *facts, const struct facts_node *node)
{
    const struct gate_status *gate = facts_syncing_gate(node);

    return gate ? (double)gate->synced_us / 1e6 : NAN;
}

/* A policy that may evict any key keeps the dataset at maxmemory without rejecting a write. */
static double memory_usage(const struct facts *facts, const struct facts_node *node)
{
    const struct info_values *info = &node->redis.info;
    int64_t limit = parse_leading(info->maxmemory, INT64_MAX);
    int64_t used = parse_leading(info->used_memory, INT64_MAX);

    if (limit > 0 && str_starts(info->maxmemory_policy, "allkeys-"))
        return NAN;
    if (limit <= 0)
        limit = facts_dataset_capacity(node);
    return used >= 0 && limit > 0 ? (double)used / (double)limit : NAN;
}

/* ---- One sample per node and program ---- */

static void print_needed_restarts(FILE *out, const char *name, const struct view *view)
{
    for_each_node (node, view->facts) {
        for (struct facts_program each = {}; facts_next_program(view->facts, node, &each);) {
            if (each.is_known)
                fprintf(out, "%s{resource=\"%s\",node=\"%s\",program=\"%s\",part_of=\"%s\"} %d\n",
                        name, view->facts->resource, node->name, each.name, each.resource,
                        each.is_outdated);
        }
    }
}

/* ---- Samples that carry text ---- */

static void print_findings(FILE *out, const char *name, const struct view *view)
{
    for_each_finding (finding, view->findings) {
        const char *node = finding_arg(finding, "node");

        /* Prometheus rejects a file that has two samples with the same labels. */
        if (findings_find(view->findings, finding->id, node) != finding)
            continue;
        fprintf(out, "%s{resource=\"%s\",id=\"%s\",severity=\"%s\",node=\"%s\"} 1\n", name,
                view->facts->resource, finding_table[finding->id].id,
                finding_severity_names[finding_severity(finding)], node);
    }
}

static const char *first_action(const struct finding *finding, enum remedy_tool tool)
{
    for_each_step (step, finding) {
        const char *text = fill_text(finding, step->text);
        const char *commands = step_commands(finding, step, tool);

        if (step->label == LABEL_ACTION)
            return text_format("%s%s%s", text, *text && *commands ? "\n" : "", commands);
    }
    return "redis-ha";
}

/* Prints a label after the first. Its value is escaped like a JSON string. */
static void print_label(FILE *out, const char *name, const char *text)
{
    json_auto_t *value = text_to_json(text);

    fprintf(out, ",%s=", name);
    json_dumpf(value, out, JSON_ENCODE_ANY);
}

/* Prints the sample that supplies the texts of alerts. */
static void print_alert_texts(FILE *out, const char *name, const struct view *view)
{
    const struct finding *worst = view->findings->first;

    if (findings_state(view->findings) == SERVICE_OK)
        return;
    fprintf(out, "%s{resource=\"%s\"", name, view->facts->resource);
    print_label(out, "says", status_headline(view));
    print_label(out, "cause", fill_text(worst, finding_table[worst->id].text));
    print_label(out, "do_now", first_action(worst, view->tool));
    print_label(out, "finding", finding_table[worst->id].id);
    fputs("} 1\n", out);
}

/* ---- All metrics ---- */

/* Exactly one of the functions is set. */
static const struct metric {
    const char *name, *help;
    bool is_counter;
    double (*of_resource)(const struct view *view);
    double (*of_node)(const struct facts *facts, const struct facts_node *node);
    double (*of_gate)(const struct gate_status *gate);
    void (*print)(FILE *out, const char *name, const struct view *view);
} metrics[] = {
    {"redis_ha_state", "Whether clients can write (0 OK, 1 degraded, 2 down, 3 unknown).",
     .of_resource = state},
    {"redis_ha_latent_errors", "Errors that would take effect at the next failure or restart.",
     .of_resource = latent_errors},
    {"redis_ha_writes_off_seconds",
     "Duration of the current write downtime, or 0 if there is none.", .of_resource = downtime_s},
    {"redis_ha_last_change_time_seconds", "Unix time of the last promotion.",
     .of_resource = last_change_time_s},
    {"redis_ha_last_change_writes_off_seconds",
     "Write downtime of the last promotion. redis-ha history says which kind of bound it is.",
     .of_resource = last_change_downtime_s},
    {"redis_ha_failovers_total", "Promotions in the cluster that were caused by a failure.",
     .is_counter = true, .of_resource = failovers},
    {"redis_ha_switchovers_total", "Planned changes of primary in the cluster.", .is_counter = true,
     .of_resource = switchovers},
    {"redis_ha_write_downtime_seconds_total", "Duration of all write outages that have ended.",
     .is_counter = true, .of_resource = total_downtime_s},
    {"redis_ha_lost_bytes", "Lower bound of the writes that promotions lost in the last hour.",
     .of_resource = lost_bytes},
    {"redis_ha_last_backup_time_seconds", "Unix time of the last redis-ha backup.",
     .of_resource = last_backup_time_s},
    {"redis_ha_certificate_end_time_seconds",
     "Unix time at which the local server's certificate expires.",
     .of_resource = certificate_expiry_s},
    {"redis_ha_standby", "Whether the cluster has an upstream, and so refuses writes.",
     .of_resource = is_standby},
    {"redis_ha_upstream_links", "Servers of a standby that replicate from its upstream.",
     .of_resource = upstream_links},
    {"redis_ha_upstream_lag_seconds",
     "How far the best server of a standby is behind its upstream.", .of_resource = upstream_lag_s},
    {"redis_ha_synchronous", "Whether synchronous mode is on and confirms writes.",
     .of_resource = is_synchronous},
    {"redis_ha_servers_not_durable", "Servers of a durable cluster that do not sync every write.",
     .of_resource = servers_not_durable},
    {"redis_ha_unproven_promotions",
     "Promotions in the last hour that may have lost acknowledged writes.",
     .of_resource = unproven_promotions},
    {"redis_ha_gate_required_replicas", "Replicas that must confirm a write.",
     .of_gate = required_replicas},
    {"redis_ha_gate_confirming_replicas", "Replicas that can confirm a write.",
     .of_gate = confirming_replicas},
    {"redis_ha_gate_clients", "Connections through the primary's gate.", .of_gate = gate_clients},
    {"redis_ha_gate_oldest_held_seconds", "Age of the oldest held reply, or 0 if none is held.",
     .of_gate = oldest_held_s},
    {"redis_ha_gate_holds_total",
     "Held replies that were released. Replies that were read together count once.",
     .is_counter = true, .of_gate = holds},
    {"redis_ha_gate_held_seconds_total",
     "Total time for which released replies were held, which is the added latency.",
     .is_counter = true, .of_gate = held_s},
    {"redis_ha_gate_unanswered_total", "Connections that were closed while a reply was held.",
     .is_counter = true, .of_gate = unanswered},
    {"redis_ha_disk_syncs_total", "Batches of writes that this node's gate has put on disk.",
     .is_counter = true, .of_node = disk_syncs},
    {"redis_ha_disk_sync_seconds_total", "Total time that those syncs have taken.",
     .is_counter = true, .of_node = disk_sync_s},
    {"redis_ha_primary", "Whether this node is the primary.", .of_node = is_primary},
    {"redis_ha_replica_linked", "Whether this replica is connected to the primary.",
     .of_node = is_linked},
    {"redis_ha_replica_behind_bytes", "Replication lag of this replica.", .of_node = lag_bytes},
    {"redis_ha_replica_behind_seconds", "Age of the oldest write that this replica lacks.",
     .of_node = lag_s},
    {"redis_ha_replica_differences",
     "Number of settings, users, modules and versions in which this replica differs.",
     .of_node = differences},
    {"redis_ha_memory_usage_ratio",
     "Used share of maxmemory, or else of what fits the memory. Absent if any key may be evicted.",
     .of_node = memory_usage},
    {"redis_ha_update_needs_restart",
     "Whether this program still runs an executable or library that was replaced.",
     .print = print_needed_restarts},
    {"redis_ha_finding", "A finding of redis-ha status. redis-ha findings ID explains it.",
     .print = print_findings},
    {"redis_ha_says",
     "The first line of redis-ha status, the cause, the action to take, and the finding's ID.",
     .print = print_alert_texts},
};

static void print_resource_sample(FILE *out, const struct metric *metric, const struct view *view)
{
    const struct report *report = &view->facts->report;
    double value = metric->of_resource(view);

    if (isnan(value))
        return;
    fprintf(out, "%s{resource=\"%s\"", metric->name, view->facts->resource);
    if (metric->of_resource == certificate_expiry_s && *report->certificate)
        print_label(out, "file", report->certificate);
    fprintf(out, "} %.15g\n", value);
}

static void print_node_samples(FILE *out, const struct metric *metric, const struct facts *facts)
{
    for_each_node (node, facts) {
        double value = metric->of_node(facts, node);

        if (node->has_redis && !isnan(value))
            fprintf(out, "%s{resource=\"%s\",node=\"%s\"} %.15g\n", metric->name, facts->resource,
                    node->name, value);
    }
}

/* Each gate has counters of its own, so the label makes a new primary start a new series. */
static void print_gate_sample(FILE *out, const struct metric *metric, const struct facts *facts)
{
    const struct gate_status *gate = facts_active_gate(facts);

    if (gate)
        fprintf(out, "%s{resource=\"%s\",node=\"%s\"} %.15g\n", metric->name, facts->resource,
                facts_primary(facts)->name, metric->of_gate(gate));
}

void print_metrics(FILE *out, const struct view *views, size_t count)
{
    for (const struct metric *metric = metrics; metric < metrics + ARRAY_SIZE(metrics); metric++) {
        fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help, metric->name,
                metric->is_counter ? "counter" : "gauge");
        for (const struct view *view = views; view < views + count; view++) {
            if (metric->of_resource)
                print_resource_sample(out, metric, view);
            else if (metric->of_node)
                print_node_samples(out, metric, view->facts);
            else if (metric->of_gate)
                print_gate_sample(out, metric, view->facts);
            else
                metric->print(out, metric->name, view);
        }
    }
}
