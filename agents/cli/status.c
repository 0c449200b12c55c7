// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha status, the default: can clients write, and is anything to be done? The first line and
 * the exit code are those of a monitoring plugin. redis-ha metrics: the same for Prometheus. The
 * loop of --watch is here. judge.c makes the verdict, and print.c prints it.
 */
#include "cli/support/cli.h"

#include "cli/judge.h"
#include <string.h>

#define PACEMAKER_MS 3000
#define REFRESH_MS   2000
#define BARRED_S     2 /* a change of the primary that takes longer may be barred by rules */

/* The worst comes first, as the first line is all that some read. DOWN is worse than UNKNOWN. */
static int rank(enum verdict_state state)
{
    return state == VERDICT_DOWN ? VERDICT_UNKNOWN + 1 : (int)state;
}

static size_t find_worst(const struct gathered *gathered, const struct verdict *verdicts)
{
    size_t worst = 0;

    for (size_t i = 1; i < gathered->count; i++) {
        if (rank(verdicts[i].state) > rank(verdicts[worst].state))
            worst = i;
    }
    return worst;
}

/* The first way of clients that is not where it belongs, if nothing else tells why. */
static bool find_way(const struct facts *facts, const char *primary, struct simulate_goal *wish)
{
    for (const struct facts_endpoint *way = facts->endpoints;
         way < facts->endpoints + facts->endpoint_count; way++) {
        bool is_astray =
            *way->node ? way->follows_role && !str_eq(way->node, primary) : !*way->failed;

        if (is_astray && way->is_sure && !way->disabled) {
            *wish = (struct simulate_goal){.resource = way->id,
                                           .node = way->follows_role ? primary : NULL,
                                           .keeps_ties = true};
            return true;
        }
    }
    return false;
}

/* What is missing, and why is not known yet: the role of primary, Redis on a node, or a way. Else
 * whether bans would leave the role a place after a failure. */
static bool find_wish(const struct facts *facts, struct simulate_goal *wish)
{
    const struct facts_node *primary = facts_primary(facts);
    bool is_heard = facts->watch == FACTS_ANSWERS;
    bool waits = is_heard && facts->report.state == REPORT_BLOCKED;

    *wish = (struct simulate_goal){.resource = facts->resource};
    if (facts->disabled || !facts->managed || !facts->quorate || *facts->locked_by)
        return false;
    if (!primary && !waits)
        return !is_heard || facts_no_primary_s(facts) > BARRED_S;
    for_each_node (node, facts)
        if (!wish->node && node->has_redis && node->online && !node->standby && !node->runs &&
            !node->leaves && !*node->redis_trouble.why && (!waits || node->redis.awaited))
            wish->node = node->name;
    if (wish->node || !primary)
        return wish->node;
    if (find_way(facts, primary->name, wish))
        return true;
    wish->lost = primary->name;
    return facts->has_bans;
}

static void gather_and_judge(const char *resource, struct gathered *gathered,
                             struct verdict *verdicts)
{
    gather(resource, GATHER_WATCH_MS, PACEMAKER_MS, gathered);
    for (size_t i = 0; i < gathered->count; i++) {
        struct facts *facts = gathered->facts[i];
        struct simulate_goal wish;

        if (gathered->monitor && *facts->resource && find_wish(facts, &wish))
            pacemaker_add_plan(gathered->monitor, &wish, deadline_in(PACEMAKER_MS), facts);
        judge(facts, &verdicts[i]);
    }
}

static void show(const struct gathered *gathered, const struct verdict *verdicts, bool all)
{
    size_t worst = find_worst(gathered, verdicts);
    bool several = gathered->count > 1;

    print_headline(stdout, &verdicts[worst], several ? gathered->facts[worst]->resource : "");
    for (size_t i = 0; i < gathered->count; i++) {
        if (i != worst)
            print_headline(stdout, &verdicts[i], gathered->facts[i]->resource);
    }
    if (several)
        printf("\n  More of one: redis-ha --resource %s\n", gathered->facts[worst]->resource);
    else if (!all)
        print_details(stdout, gathered->facts[0], &verdicts[0]);
    for (size_t i = 0; all && i < gathered->count; i++)
        print_all(stdout, gathered->facts[i]);
}

/* The collector's directory usually belongs to its own user, who could replace it with a link. */
static int write_metrics(const char *path, const char *text)
{
    const char *name;
    cleanup_close int directory = cli_open_parent(path, &name);
    int rc;

    if (directory < 0)
        return CLI_NOT_DONE;
    rc = file_write_atomic(text_format("/proc/self/fd/%d/%s", directory, name), text, 0644);
    return rc ? cli_refuse("%s: %s", path, strerror(-rc)) : CLI_DONE;
}

int cli_metrics(const struct cli_args *words)
{
    cleanup_gathered struct gathered gathered = {0};
    struct verdict verdicts[GATHER_MAX] = {0};
    const char *path = strlist_lookup(&words->options, "output");
    cleanup_free char *text = NULL;
    size_t size;
    FILE *out;

    out = open_memstream(&text, &size);
    if (!out)
        abort();
    gather_and_judge(NULL, &gathered, verdicts);
    print_metrics(out, gathered.facts, verdicts, gathered.count);
    if (fclose(out))
        abort();
    if (path)
        return write_metrics(path, text);
    fputs(text, stdout);
    return CLI_DONE;
}

static int look(const struct cli_args *words)
{
    cleanup_gathered struct gathered gathered = {0};
    struct verdict verdicts[GATHER_MAX] = {0};

    gather_and_judge(words->resource, &gathered, verdicts);
    if (strlist_lookup(&words->options, "watch"))
        fputs(isatty(STDOUT_FILENO) ? "\033[H\033[J" : "\n", stdout);
    if (strlist_lookup(&words->options, "json")) {
        for (size_t i = 0; i < gathered.count; i++) {
            fputs(i ? ", " : gathered.count > 1 ? "{\"resources\": [" : "", stdout);
            print_json(stdout, gathered.facts[i], &verdicts[i]);
        }
        puts(gathered.count > 1 ? "]}" : "");
    } else {
        show(&gathered, verdicts, strlist_lookup(&words->options, "all"));
    }
    fflush(stdout);
    return (int)verdicts[find_worst(&gathered, verdicts)].state;
}

int cli_print_state(const char *resource, int64_t settle_ms)
{
    struct deadline deadline = deadline_in(settle_ms);
    bool is_settled;
    int code;

    do {
        cleanup_gathered struct gathered gathered = {0};
        struct verdict verdict = {0};

        gather_and_judge(resource, &gathered, &verdict);
        is_settled = verdict.state == VERDICT_OK || !deadline_sleep(deadline, REFRESH_MS / 4);
        if (is_settled)
            print_headline(stdout, &verdict, "");
        code = rank(verdict.state) > rank(VERDICT_DEGRADED) ? CLI_FAILED : CLI_DONE;
    } while (!is_settled);
    return code;
}

int cli_status(const struct cli_args *words)
{
    int code;

    do {
        text_free_all();
        code = look(words);
    } while (strlist_lookup(&words->options, "watch") && !ferror(stdout) &&
             deadline_sleep(deadline_in(INT64_MAX), REFRESH_MS));
    return code;
}
