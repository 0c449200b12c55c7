// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha history: lists the promotions that redis-watch has recorded, newest first.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/render/render.h"
#include <string.h>
#include <sys/param.h>

constexpr int LOAD_MS = 5000; /* A redis-watch that has just started needs the CIB first. */
#define ROW "%-12s  %-*s  %*s  %*s  %s\n"

static void print_table(const struct report *report)
{
    int width = (int)strlen("PRIMARY"), downtime_width = (int)strlen("DOWNTIME");
    int loss_width = (int)strlen("LOST");

    for (size_t i = 0; i < report->promotion_count; i++) {
        width = MAX(width, (int)strlen(format_role_change(&report->promotions[i])));
        downtime_width = MAX(downtime_width, (int)strlen(format_downtime(&report->promotions[i])));
        loss_width = MAX(loss_width, (int)strlen(format_loss(&report->promotions[i])));
    }
    printf(ROW, "TIME", width, "PRIMARY", downtime_width, "DOWNTIME", loss_width, "LOST", "CAUSE");
    for (size_t i = report->promotion_count; i-- > 0;) {
        const struct report_promotion *promotion = &report->promotions[i];
        const char *warning =
            promotion->proof == REDIS_PROOF_MISSING ? "; acknowledged writes may be lost" : "";

        /* Formatting the time relative to the next day puts a date in every row. */
        printf(ROW, format_time(promotion->when_s, promotion->when_s + DAY_S), width,
               format_role_change(promotion), downtime_width, format_downtime(promotion),
               loss_width, format_loss(promotion),
               text_format("%s%s", format_cause(promotion), warning));
    }
}

static void print_limit_of_proofs(const struct report *report)
{
    for (size_t i = 0; i < report->promotion_count; i++) {
        if (!promotion_is_proven_for_gate_only(&report->promotions[i]))
            continue;
        printf(
            "\n\"%s\": every write that redis-gate acknowledged has survived. Writes to Redis's\n"
            "own port may be lost. With gate_only, only programs on the nodes can reach that.\n",
            format_loss(&report->promotions[i]));
        return;
    }
}

static void print_oom_kill(const struct report_node *node, const char *victim, uint64_t when_s)
{
    if (when_s)
        printf("%s  The kernel on %s killed %s for lack of memory (limit: %s).\n",
               format_time(when_s, when_s + DAY_S), node->name, victim,
               format_bytes((int64_t)node->oom.limit));
}

/* Most kills cause no promotion, so each node's latest ones follow the table. */
static void print_oom_kills(const struct report *report)
{
    bool has_kills = false;

    for_each_node (node, report) {
        if (node->oom.limit && !has_kills)
            putchar('\n');
        has_kills = has_kills || node->oom.limit;
        print_oom_kill(node, "Redis", node->oom.server_s);
        print_oom_kill(node, "a fork of Redis", node->oom.fork_s);
    }
    if (has_kills)
        puts("Add memory, or reduce the dataset. `redis-ha check` shows whether a save fits.");
}

static const char *cause_keyword(const struct report_promotion *promotion)
{
    if (promotion->is_restore)
        return "restore";
    if (promotion->cause == REDIS_CAUSE_FIRST && *promotion->from)
        return nullptr;
    return redis_cause_names[promotion->cause];
}

static json_t *history_to_json(const struct report *report)
{
    json_t *history = json_object(), *promotions;

    object_add_text(history, "resource", report->resource);
    promotions = object_add_array(history, "promotions");
    for (size_t i = report->promotion_count; i-- > 0;) {
        const struct report_promotion *promotion = &report->promotions[i];
        json_t *is_proven = json_boolean(promotion->proof == REDIS_PROOF_GIVEN);
        json_t *object = json_object();

        object_add_text(object, "when", format_utc(promotion->when_s));
        object_add_text(object, "from", promotion->from);
        object_add_text(object, "to", promotion->to);
        object_add_number(object, "writes_off_ms",
                          promotion->downtime_ms ? (int64_t)promotion->downtime_ms : -1);
        object_add_number(object, "lost_bytes", promotion->lost);
        object_add_text(object, "why", cause_keyword(promotion));
        object_add_number(object, "oom_limit",
                          promotion->oom_limit ? (int64_t)promotion->oom_limit : -1);
        json_object_set_new(object, "proven",
                            promotion->proof == REDIS_PROOF_NOT_NEEDED ? json_null() : is_proven);
        json_array_append_new(promotions, object);
    }
    return history;
}

static bool has_history(const struct report *report, const char *node)
{
    return report->has_totals;
}

int cli_history(const struct cli_args *args)
{
    struct report report;

    if (!cli_query_report(args->resource, &report))
        return CLI_NOT_DONE;
    if (!cli_wait(&report, LOAD_MS, nullptr, has_history))
        return cli_refuse(
            "redis-watch has not loaded the history yet. Try again, or use another node.");
    if (strlist_lookup(&args->options, "json")) {
        print_json(stdout, history_to_json(&report));
        return CLI_DONE;
    }
    print_table(&report);
    print_limit_of_proofs(&report);
    print_oom_kills(&report);
    return CLI_DONE;
}
