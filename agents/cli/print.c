// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints `status`: its colours, its width, the table of nodes and that of --all. What the eye meets
 * first comes first: the state, the table with `>` before the node that it is about, then why, and
 * what to do.
 */
#include "cli/judge.h"

#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define WIDTH       80
#define STATE_WIDTH 10 /* of the state's word in the first line */
#define LABEL_WIDTH 10

void print_headline(FILE *out, const struct verdict *verdict, const char *name)
{
    static const char *const colours[] = {"\033[32m", "\033[33m", "\033[31m", "\033[35m"};
    const char *word = verdict_names[verdict->state];
    bool colour = isatty(fileno(out));

    fprintf(out, "%s%s%s%*s%s%s%s\n", colour ? colours[verdict->state] : "", word,
            colour ? "\033[0m" : "", STATE_WIDTH - (int)strlen(word), "", name, *name ? ": " : "",
            verdict->headline);
    if (verdict->below)
        fprintf(out, "%*s%s\n", STATE_WIDTH, "", verdict->below);
    if (verdict->lost) {
        fprintf(out, "%-*s", STATE_WIDTH, "Lost");
        print_wrapped(out, verdict->lost, STATE_WIDTH);
    }
}

void print_wrapped(FILE *out, const char *text, int indent)
{
    int column = indent;

    while (*text) {
        bool is_command = str_starts(text, COMMAND);
        int length;

        text += is_command ? strlen(COMMAND) : 0;
        length = (int)strcspn(text, is_command ? "\n" : " \n");
        if (column > indent && column + 1 + length > WIDTH) {
            fprintf(out, "\n%*s", indent, "");
            column = indent;
        }
        column += fprintf(out, "%s%.*s", column > indent ? " " : "", length, text);
        text += length;
        if (*text == '\n') {
            fprintf(out, "\n%*s", indent, "");
            column = indent;
        }
        text += *text != '\0';
    }
    fputc('\n', out);
}

/* ---- a row for each node ---- */

/* What is not as it should be is in capitals, and so is the primary. */
static const char *capitals(const char *word)
{
    static const char *const words[][2] = {
        {"primary", "PRIMARY"}, {"down", "DOWN"}, {"offline", "OFFLINE"}, {"syncing", "SYNCING"}};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (str_eq(words[i][0], word))
            return words[i][1];
    }
    return word;
}

static void print_link(FILE *out, const struct facts *facts, const struct facts_node *node,
                       bool is_about)
{
    const char *link = facts_link(facts, node);
    uint64_t since_s = node->redis.since_s;

    fprintf(out, "%-7s  %8s  %s", link ? capitals(link) : "-",
            format_bytes(facts_lag_bytes(facts, node)), format_time(since_s, facts->now_s));
    if (is_about && since_s && facts->now_s < since_s + 3600)
        fprintf(out, "  (%s)", format_age(facts->now_s - since_s));
}

static void print_links(FILE *out, const struct facts *facts, const bool *is_about)
{
    int width = facts_names_width(facts);

    fprintf(out, "\n  %-*s  %-7s  LINK       BEHIND  SINCE\n", width, "NODE", "ROLE");
    for_each_node (node, facts) {
        bool is_marked = is_about[node - facts->nodes];

        if (!node->has_redis)
            continue;
        fprintf(out, "%c %-*s  %-7s  ", is_marked ? '>' : ' ', width, node->name,
                capitals(facts_role(facts, node)));
        print_link(out, facts, node, is_marked);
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

void print_datasets(FILE *out, const struct facts *facts, const bool *is_about)
{
    static const char row[] = "%c %-*s  %-7s  %11s  %-*s  %s\n", position[] = "EPOCH:OFFSET";
    int name_width = facts_names_width(facts), position_width = (int)strlen(position);

    for_each_node (node, facts)
        position_width = MAX(position_width, (int)strlen(format_position(&node->redis)));
    fputc('\n', out);
    fprintf(out, row, ' ', name_width, "NODE", "ROLE", "KEYS", position_width, position,
            "DATA AS OF");
    for_each_node (node, facts) {
        const struct report_node *server = &node->redis;
        bool is_known = report_has_dataset(server);

        if (!node->has_redis)
            continue;
        fprintf(
            out, row, is_about[node - facts->nodes] ? '>' : ' ', name_width, node->name,
            capitals(facts_role(facts, node)), is_known ? format_number(server->keys) : "unknown",
            position_width, format_position(server),
            is_known && server->until_s ? format_time(server->until_s, facts->now_s) : "unknown");
    }
}

/* ---- a column for each node ---- */

static const char *const titles[] = {
    "",          "Pacemaker", "score",    "redis-watch", "Redis",          "follows", "link",
    "promotion", "offset",    "priority", "Sentinel",    "Sentinel names", "HAProxy"};

struct column {
    const char *cells[ARRAY_SIZE(titles)];
    int width; /* as narrow as its words allow: five nodes fit into 80 columns */
};

static const char *name_pacemakers_view(const struct facts_node *node)
{
    if (!node->is_listed || !node->online)
        return node->is_listed ? "offline" : "not asked";
    return node->promoted ? "Promoted" : node->has_redis ? "Unpromoted" : "online";
}

static const char *name_followed(const struct facts *facts, const struct facts_node *node)
{
    if (node->redis.status == PROTOCOL_STATUS_PRIMARY ||
        node->redis.status == PROTOCOL_STATUS_PAUSED)
        return "itself";
    return facts_is_replicating(node) ? facts->report.primary : "nobody";
}

static void fill(const struct facts *facts, const struct facts_node *node, struct column *column)
{
    const struct report_node *redis = &node->redis;
    bool is_heard = redis->presence == REPORT_PRESENT && node->is_heard;
    const char *const cells[] = {
        node->name,
        name_pacemakers_view(node),
        node->score,
        node->has_redis ? is_heard ? "heard" : "silent" : "",
        node->has_redis ? report_status_names[redis->status] : "",
        name_followed(facts, node),
        node->has_redis ? facts_link(facts, node) : "",
        text_format("%" PRIu64, redis->epoch),
        text_format("%" PRIu64, redis->offset),
        text_format("%" PRIu32, redis->priority),
        node->sentinel,
        node->named,
        node->haproxy,
    };

    for (size_t i = 0; i < ARRAY_SIZE(cells); i++) {
        column->cells[i] = str_is_empty(cells[i]) ? "-" : cells[i];
        column->width = MAX(column->width, (int)strlen(column->cells[i]));
    }
}

void print_all(FILE *out, const struct facts *facts)
{
    struct column columns[FACTS_NODES_MAX] = {0};

    for (size_t i = 0; i < facts->node_count; i++)
        fill(facts, &facts->nodes[i], &columns[i]);
    for (size_t row = 0; row < ARRAY_SIZE(titles); row++) {
        fprintf(out, "\n  %-14s", titles[row]);
        for (size_t i = 0; i < facts->node_count; i++)
            fprintf(out, "  %-*s", i + 1 < facts->node_count ? columns[i].width : 0,
                    columns[i].cells[row]);
    }
    if (facts->backup_s)
        fprintf(out, "\n\n  Last backup: %s (%s ago)", format_time(facts->backup_s, facts->now_s),
                format_age(facts->now_s - facts->backup_s));
    fprintf(out, "\n\n  redis-ha-agents %s, Pacemaker %s\n", PACKAGE_VERSION,
            *facts->version ? facts->version : "not asked");
}

/* ---- all ---- */

/* In the order in which it was said. A blank line parts sentences from what has a label. */
static void print_said(FILE *out, const struct verdict *verdict)
{
    const char *before = NULL;

    for (size_t i = 0; i < verdict->said_count; i++) {
        const char *label = verdict->said[i].label;
        int width = *label ? LABEL_WIDTH : 0;

        if (!before || !*before != !*label)
            fputc('\n', out);
        fprintf(out, "  %-*s", width, str_eq(label, before) ? "" : label);
        print_wrapped(out, verdict->said[i].text, 2 + width);
        before = label;
    }
}

void print_details(FILE *out, const struct facts *facts, const struct verdict *verdict)
{
    if (verdict->table == VERDICT_LINKS)
        print_links(out, facts, verdict->is_about);
    else if (verdict->table == VERDICT_DATA)
        print_datasets(out, facts, verdict->is_about);
    print_said(out, verdict);
}
