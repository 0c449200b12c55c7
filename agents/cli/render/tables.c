// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the tables of nodes. A `>` marks the nodes that the findings are about.
 */
#include "agents/cli/render/render.h"
#include "lib/ha/redis_resource/messages/dataset.h"

#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

/* A marked node also shows the age of its state, if that is less than this. */
constexpr int SHOW_AGE_S = 3600;

/* Returns the name to display. The primary and all abnormal states are in capitals for emphasis. */
static const char *display_name(const char *value)
{
    static const char *const names[][2] = {{"primary", "PRIMARY"},
                                           {"down", "DOWN"},
                                           {"offline", "OFFLINE"},
                                           {"syncing", "SYNCING"},
                                           {"waits", "waiting"}};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (str_eq(names[i][0], value))
            return names[i][1];
    }
    return value ? value : "-";
}

/* ---- One row per node ---- */

static bool is_unknown(const struct facts *facts, const struct facts_node *node)
{
    return facts_lacks_watch(node) && node != facts_primary(facts);
}

static const char *display_role(const struct facts *facts, const struct facts_node *node)
{
    return is_unknown(facts, node) ? "UNKNOWN" : display_name(facts_role(facts, node));
}

void print_replication(FILE *out, const struct facts *facts, const bool *is_marked)
{
    static const char row[] = "%c %-*s  %-7s  %-7s  %8s  %s";
    int width = node_column_width(facts);

    fputc('\n', out);
    fprintf(out, row, ' ', width, "NODE", "ROLE", "LINK", "LAG", "SINCE\n");
    for_each_node (node, facts) {
        bool has_mark = is_marked[node - facts->nodes];
        uint64_t since_s = is_unknown(facts, node) ? 0 : node->redis.since_s;

        if (!node->has_redis)
            continue;
        fprintf(out, row, has_mark ? '>' : ' ', width, node->name, display_role(facts, node),
                display_name(facts_link(facts, node)), format_bytes(facts_lag_bytes(facts, node)),
                format_time(since_s, facts->now_s));
        if (has_mark && since_s && facts->now_s - since_s < SHOW_AGE_S)
            fprintf(out, "  (%s)", format_age(facts->now_s - since_s));
        fputc('\n', out);
    }
}

static const char *format_position(const struct report_node *node)
{
    if (!report_has_dataset(node))
        return "unknown";
    if (!node->dataset.epoch)
        return node->keys ? "unknown" : "none";
    return text_format("%" PRIu64 ":%s%" PRIu64, node->dataset.epoch,
                       node->dataset.is_exact ? "" : "~", node->dataset.offset);
}

void print_datasets(FILE *out, const struct facts *facts, const bool *is_marked)
{
    static const char row[] = "%c %-*s  %-7s  %11s  %-*s  %s\n", position[] = "EPOCH:OFFSET";
    int name_width = node_column_width(facts), position_width = (int)strlen(position);

    for_each_node (node, facts)
        position_width = MAX(position_width, (int)strlen(format_position(&node->redis)));
    fputc('\n', out);
    fprintf(out, row, ' ', name_width, "NODE", "ROLE", "KEYS", position_width, position,
            "DATA AS OF");
    for_each_node (node, facts) {
        const struct report_node *server = &node->redis;
        const char *keys = "unknown", *as_of = "unknown";

        if (!node->has_redis)
            continue;
        if (report_has_dataset(server)) {
            keys = format_number(server->keys);
            if (server->until_s)
                as_of = format_time(server->until_s, facts->now_s);
        }
        fprintf(out, row, is_marked[node - facts->nodes] ? '>' : ' ', name_width, node->name,
                display_role(facts, node), keys, position_width, format_position(server), as_of);
    }
}

void print_proxies(FILE *out, const struct facts *facts, const bool *is_marked)
{
    static const char row[] = "%c %-*s  %-7s  %-8s  %s\n";
    int width = node_column_width(facts);
    bool has_title = false;

    for_each_node (node, facts) {
        const char *address = "-";

        if (!node->is_proxy)
            continue;
        if (!has_title) {
            fputc('\n', out);
            fprintf(out, row, ' ', width, "NODE", "ROLE", "HAPROXY", "VIRTUAL IP");
        }
        has_title = true;
        for_each_endpoint (endpoint, facts) {
            if (facts_holds_address(node, endpoint))
                address =
                    *address == '-' ? endpoint->ip : text_format("%s %s", address, endpoint->ip);
        }
        fprintf(out, row, is_marked[node - facts->nodes] ? '>' : ' ', width, node->name, "proxy",
                display_name(facts_proxy_state(facts, node)), address);
    }
}

/* ---- One column per node ---- */

static const char *const row_titles[] = {
    "",      "Pacemaker", "score",    "redis-watch", "Redis",          "replica of", "link",
    "epoch", "offset",    "priority", "Sentinel",    "Sentinel names", "HAProxy"};

struct column {
    const char *cells[ARRAY_SIZE(row_titles)];
    int width; /* As narrow as the cells allow, so that five nodes fit in 80 columns. */
};

static const char *pacemaker_role(const struct facts_node *node)
{
    if (!node->in_cib)
        return "unknown";
    if (!node->online)
        return "offline";
    if (node->promoted)
        return "Promoted";
    return node->has_redis ? "Unpromoted" : "online";
}

static const char *watch_presence(const struct facts *facts, const struct facts_node *node)
{
    if (!node->has_redis && !node->is_proxy)
        return nullptr;
    if (facts->watch != FACTS_RESPONDED || (!node->in_report && !node->is_proxy))
        return "silent";
    return node->redis.presence == REPORT_PRESENT ? "responds" : "silent";
}

static struct column make_column(const struct facts *facts, const struct facts_node *node)
{
    const struct report_node *server = &node->redis;
    struct column column = {
        .cells = {
            node->name,
            pacemaker_role(node),
            node->score,
            watch_presence(facts, node),
            node->has_redis ? report_status_names[server->status] : nullptr,
            facts_is_replicating(node) ? facts->report.primary : nullptr,
            node->has_redis ? facts_link(facts, node) : nullptr,
            node->in_report ? text_format("%" PRIu64, server->epoch) : nullptr,
            node->in_report ? text_format("%" PRIu64, server->offset) : nullptr,
            node->in_report ? text_format("%" PRIu32, server->priority) : nullptr,
            node->sentinel.status,
            node->sentinel_primary,
            node->haproxy.status,
        }};

    for (size_t i = 0; i < ARRAY_SIZE(column.cells); i++) {
        if (str_is_empty(column.cells[i]))
            column.cells[i] = "-";
        column.width = MAX(column.width, (int)strlen(column.cells[i]));
    }
    return column;
}

void print_all_facts(FILE *out, const struct facts *facts)
{
    struct column columns[NODES_MAX];

    for (size_t i = 0; i < facts->node_count; i++)
        columns[i] = make_column(facts, &facts->nodes[i]);
    for (size_t row = 0; row < ARRAY_SIZE(row_titles); row++) {
        fprintf(out, "\n  %-14s", row_titles[row]);
        for (size_t i = 0; i < facts->node_count; i++) {
            bool is_last = i + 1 == facts->node_count;

            fprintf(out, "  %-*s", is_last ? 0 : columns[i].width, columns[i].cells[row]);
        }
    }
    if (facts->backup_s)
        fprintf(out, "\n\n  Last backup: %s (%s ago)", format_time(facts->backup_s, facts->now_s),
                format_age(facts->now_s - facts->backup_s));
    fprintf(out, "\n\n  redis-ha-agents %s, Pacemaker %s\n", PACKAGE_VERSION,
            *facts->version ? facts->version : "unknown");
}
