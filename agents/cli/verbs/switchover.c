// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha switchover [NODE]: the watches raise that server's score, and Pacemaker moves the role.
 * Nothing is left of it, and nothing has to be undone should this command be interrupted. Without
 * NODE, and for `restart`, find_best() here chooses the replica.
 */
#include "cli/facts.h"
#include "cli/support/cli.h"

#include <string.h>
#include <time.h>

#define GIVE_MS   (PROTOCOL_MOVE_MS + 2000) /* for Pacemaker to follow, or to be found not to */
#define MOVE_MS   60000 /* once writes are paused: a replica may have to catch up */
#define FOLLOW_MS 10000 /* for a replica to follow the new primary */
#define COME_MS   10000 /* for the clients' address to follow, or for its new rules to be seen */

static bool is_ready(const struct report_node *node)
{
    return node->presence == REPORT_PRESENT && node->status == PROTOCOL_STATUS_REPLICA &&
           !node->hangs && node->priority;
}

/* As it would be chosen after a crash. NULL: nobody is ready. */
static const struct report_node *find_best(const struct report *report)
{
    const struct report_node *best = NULL;

    for_each_node (node, report) {
        if (!is_ready(node))
            continue;
        if (!best || node->priority < best->priority ||
            (node->priority == best->priority && strcmp(node->name, best->name) < 0))
            best = node;
    }
    return best;
}

static int refuse_target(const struct report *report, const struct report_node *node)
{
    const struct report_node *best = find_best(report);

    if (!node->priority)
        return cli_refuse("%s has `replica-priority 0`, so it never leads.", node->name);
    return cli_refuse("%s is not linked to %s (since %s), so writes would be lost.%s", node->name,
                      report->primary, format_time(node->since_s, (uint64_t)time(NULL)),
                      best ? text_format("\n%s is ready:  redis-ha switchover %s", best->name,
                                         shell_quoted(best->name))
                           : "");
}

/* 0: the role can move to *node. */
static int find_target(const struct report *report, const char *name,
                       const struct report_node **node)
{
    if (report->state != REPORT_HAS_PRIMARY || !*report->primary)
        return cli_refuse("there is no primary to move from. See redis-ha status.");
    *node = name ? report_find(report, name) : find_best(report);
    if (!*node)
        return name ? cli_refuse("%s runs no Redis.", name)
                    : cli_refuse("no replica is linked to %s.", report->primary);
    if (str_eq((*node)->name, report->primary)) {
        printf("%s is the primary already.\n", report->primary);
        return CLI_NOT_DONE;
    }
    return is_ready(*node) ? CLI_DONE : refuse_target(report, *node);
}

/* With the time at which this was seen. */
static void tell(const char *node, const char *text)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    printf("%s.%03ld  %s %s\n", format_time((uint64_t)now.tv_sec, (uint64_t)now.tv_sec),
           now.tv_nsec / 1000000, node, text);
    fflush(stdout);
}

/* ---- what is waited for ---- */

static bool has_paused(const struct report *report, const char *node)
{
    return !str_eq(report->primary, node) || !cli_accepts_writes(report);
}

static bool is_over(const struct report *report, const char *node)
{
    return cli_accepts_writes(report);
}

/* Or there is no server that could. */
static bool is_followed(const struct report *report, const char *to)
{
    bool could = false;

    for_each_node (node, report) {
        if (cli_is_replicating(report, node))
            return true;
        could |= !str_eq(node->name, to) && node->presence == REPORT_PRESENT &&
                 node->status != PROTOCOL_STATUS_DOWN;
    }
    return !could;
}

/* It is noted when clients can write again. */
static bool has_come(const struct report *report, const char *to)
{
    return facts_last_change(report)->downtime_ms;
}

/* ---- all ---- */

static int finish(struct report *report, const char *from, const char *to, bool in_steps)
{
    const char *off;

    if (in_steps)
        tell(report->primary, "takes writes");
    if (!str_eq(report->primary, to))
        return cli_end(true, "%s leads, and not %s. Ask again.", report->primary, to);
    if (!cli_wait(report, FOLLOW_MS, to, is_followed))
        return cli_end(true,
                       "%s takes writes, and no replica follows it. If %s crashed now, writes "
                       "would be lost. See redis-ha status.",
                       to, to);
    if (!cli_wait(report, COME_MS, to, has_come))
        return cli_end(true, "%s takes writes, but clients may not reach it. See redis-ha status.",
                       to);
    off = format_duration(facts_last_change(report)->downtime_ms);
    if (facts_last_change(report)->lost != 0)
        return cli_end(true,
                       "%s is the primary, but %s failed before it had handed over. Its last "
                       "writes may be lost. See redis-ha history.",
                       to, from);
    if (in_steps)
        printf("Done. Writes were off for %s, nothing was lost.\n", off);
    else
        printf("%s takes over from %s: writes were off for %s\n", to, from, off);
    return CLI_DONE;
}

/* Explains why the primary has not moved: the target failed, or else Pacemaker did not agree. */
static int refuse_unmoved(struct report *report, const char *from, const char *to,
                          uint64_t ready_since_s)
{
    const struct report_node *target;

    if (!cli_query_report(report->resource, report))
        return CLI_NOT_DONE;
    target = report_find(report, to);
    if (!target || !is_ready(target) || target->since_s != ready_since_s)
        return cli_refuse("replication to %s was interrupted, so %s is still the primary.", to,
                          from);
    return cli_refuse("Pacemaker keeps the role on %s. A rule may hold it there:\n"
                      "pcs constraint --full",
                      from);
}

/* Pacemaker demotes the primary, which pauses writes and hands them over. Perhaps it starts that
 * server again too: then the redis-watch here may be gone for a second. */
static int move(struct report *report, const char *node, bool in_steps)
{
    const char *from = text_format("%s", report->primary), *to = text_format("%s", node);
    uint64_t ready_since_s = report_find(report, node)->since_s;
    const char *why = cli_watch_request(report->resource, "move", node);

    if (why)
        return cli_refuse("%s", why);
    if (!cli_wait(report, GIVE_MS, from, has_paused))
        return refuse_unmoved(report, from, to, ready_since_s);
    if (in_steps)
        tell(from, "pauses writes");
    if (!cli_wait(report, MOVE_MS, from, is_over))
        return cli_query_report(report->resource, report)
                   ? cli_end(true, "nobody takes writes. See redis-ha status.")
                   : CLI_FAILED;
    return finish(report, from, to, in_steps);
}

int cli_switch_to_best_replica(struct report *report, bool *other_took_over)
{
    const struct report_node *node = NULL;
    const char *target;
    int rc = find_target(report, NULL, &node);

    *other_took_over = false;
    if (rc)
        return rc;
    target = text_format("%s", node->name); /* The next report overwrites `node`. */
    rc = move(report, target, false);
    *other_took_over =
        rc == CLI_FAILED && cli_accepts_writes(report) && !str_eq(report->primary, target);
    return rc;
}

int cli_switchover(const struct cli_args *words)
{
    const struct report_node *node = NULL;
    struct report report;
    int rc = cli_query_report(words->resource, &report) ? find_target(&report, words->name, &node)
                                                        : CLI_NOT_DONE;

    if (rc)
        return rc;
    printf("%s is the primary. %s follows it and has everything.\n", report.primary, node->name);
    fflush(stdout);
    return strlist_lookup(&words->options, "dry-run") ? CLI_DONE : move(&report, node->name, true);
}
