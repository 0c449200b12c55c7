// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha check: what would fail on the day it is needed, on all nodes. Asks every node by the
 * companions' group on the bus (common/redis/selfcheck.c), and this one by itself, since no
 * redis-watch may run here. The checks are in check_node.c and check_cluster.c.
 */
#include "cli/check.h"

#include "cli/judge.h"
#include "cli/save_fit.h"
#include "cli/support/cli.h"
#include "common/announcement.h"
#include "common/redis/report.h"
#include "common/risk.h"
#include "lib/corosync/cpg_group.h"
#include "lib/loop/loop.h"
#include "lib/process/run.h"
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define ANSWERS_MS   (SELFCHECK_MS + 1000)
#define PACEMAKER_MS 15000 /* nobody waits for this verb in a hurry */

struct asking {
    struct loop *loop;
    struct cpg_group *group;
    struct check *check;
    time_t begun;
};

/* Those that run no redis-watch cannot answer. */
static bool can_answer(const struct facts *facts, const struct facts_node *node)
{
    /* Without a local redis-watch, only Pacemaker knows where the others run. */
    bool has_watch =
        facts->watch == FACTS_ANSWERS ? node->redis.presence == REPORT_PRESENT : node->runs;

    return node->has_redis && (str_eq(node->name, facts->here) || (node->online && has_watch));
}

static void end_if_all_told(const struct asking *asking)
{
    const struct facts *facts = asking->check->facts;

    for_each_node (node, facts)
        if (can_answer(facts, node) && !asking->check->told[node - facts->nodes].count)
            return;
    loop_stop(asking->loop);
}

/* It was written between the question and now. */
static void compare_clocks(const struct asking *asking, struct strlist *told)
{
    const char *clock = strlist_lookup(told, "clock");
    int64_t theirs = clock ? strtoll(clock, NULL, 10) : 0, now = (int64_t)time(NULL);
    int64_t off = theirs < asking->begun ? asking->begun - theirs : theirs > now ? theirs - now : 0;

    if (clock)
        strlist_assign(told, xasprintf("clock-off=%" PRId64, off));
}

static void take_answer(const struct asking *asking, const void *bytes, size_t length)
{
    const struct facts *facts = asking->check->facts;
    cleanup_strlist struct strlist told = {0};
    char name[SELFCHECK_NODE_SIZE];
    const struct facts_node *node;

    if (!selfcheck_read(bytes, length, facts->resource, name, &told))
        return;
    node = facts_find((struct facts *)facts, name);
    if (!node || !node->has_redis || asking->check->told[node - facts->nodes].count)
        return; /* what runs no Redis needs none of it */
    compare_clocks(asking, &told);
    asking->check->told[node - facts->nodes] = told;
    told = (struct strlist){0};
    end_if_all_told(asking);
}

static void ask_others(void *data, struct cpg_group_member self)
{
    const struct asking *asking = data;
    cleanup_free char *question = xasprintf(SELFCHECK_QUESTION, asking->check->facts->resource);

    (void)cpg_group_send(asking->group, question,
                         strlen(question)); /* else they have not answered */
}

static void message_came(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    take_answer(data, bytes, length);
}

static void here_told(void *data, const char *answer)
{
    take_answer(data, answer, strlen(answer));
}

/* ---- all ---- */

/* Whether Pacemaker would promote another server. */
static void lose_primary(const struct gathered *gathered)
{
    struct facts *facts = gathered->facts[0];
    const struct facts_node *primary = facts_primary(facts);
    struct simulate_goal wish = {.resource = facts->resource,
                                 .lost = primary ? primary->name : NULL};

    pacemaker_add_plan(gathered->monitor, &wish, deadline_in(PACEMAKER_MS), facts);
}

static void end(void *data)
{
    loop_stop(data);
}

static void ask_all(struct check *check)
{
    static const struct cpg_group_events events = {.up = ask_others, .message = message_came};
    static struct asking asking; /* it ends with the program */

    asking = (struct asking){.check = check, .loop = loop_new(), .begun = time(NULL)};
    loop_timer_start(loop_timer_new(asking.loop, end, asking.loop), ANSWERS_MS);
    asking.group = cpg_group_open(asking.loop, HELPER_CPG_GROUP, &events, &asking);
    (void)selfcheck_start(worker_new(asking.loop, &asking), check->facts->resource,
                          check->facts->here, here_told);
    loop_run(asking.loop);
}

int cli_check(const struct cli_args *words)
{
    static struct check check;
    static struct gathered gathered; /* until the program has ended: a thread may still read it */
    struct verdict verdict;
    bool is_fenced;

    if (geteuid() != 0)
        return cli_refuse("ask as root: passwords and configurations are looked at.");
    gather(words->resource, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    if (!gathered.monitor)
        return cli_refuse("Pacemaker gives no answer here. See redis-ha, or ask another node.");
    if (gathered.count > 1)
        return cli_refuse("there are several resources. Add --resource ID. Their names: redis-ha");
    if (!*gathered.facts[0]->resource)
        return cli_refuse("this cluster has no such ocf:redis-ha:redis.");
    judge(gathered.facts[0], &verdict);
    check.outage = verdict.state == VERDICT_DOWN ? verdict.headline : NULL;
    lose_primary(&gathered);
    check.facts = gathered.facts[0];
    check.monitor = gathered.monitor;
    (void)cluster_risk(deadline_in(PACEMAKER_MS), &check.risk, &is_fenced);
    ask_all(&check);
    check.all = strlist_lookup(&words->options, "all");
    return check_judge(&check, check_of_node, check_of_cluster, stdout) ? 1 : 0;
}

/* ---- The precondition of `restart` and `restore` ---- */

/* Prints why the server on that node cannot be stopped safely. Returns false if it can. */
static bool print_save_problem(const struct check *check, const struct facts_node *node)
{
    const char *resource = check->facts->resource;
    struct save_fit fit = save_fit_evaluate(&check->told[node - check->facts->nodes],
                                            save_fit_stop_timeout_ms(check->monitor, resource));
    const char *problem = save_fit_problem(&fit);
    const char *remedy = save_fit_remedy(&fit, resource, check_redis_cli(check, node));

    if (!problem)
        return false;
    fprintf(stderr, "%s: %s\n", node->name, problem);
    if (remedy)
        fprintf(stderr, "  Run on %s:\n    %s\n", node->name, remedy);
    return true;
}

struct save_query {
    const char *resource;
    const char *node; /* NULL selects all nodes. */
};

static bool is_selected(const struct save_query *query, const struct facts_node *node)
{
    return save_fit_applies(node) && (!query->node || str_eq(node->name, query->node));
}

/* Returns EXIT_SUCCESS if every selected server can save in time. */
static int query_save_fits(const void *data)
{
    /* These are static because a thread may still read them when this function has returned. */
    static struct check check;
    static struct gathered gathered;
    const struct save_query *query = data;
    bool any_selected = false;
    int result = EXIT_SUCCESS;

    gather(query->resource, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    if (!gathered.monitor) {
        fputs("Pacemaker does not respond, so the stop timeout is not known.\n", stderr);
        return EXIT_FAILURE;
    }
    check.facts = gathered.facts[0];
    check.monitor = gathered.monitor;
    for_each_node (node, check.facts)
        any_selected |= is_selected(query, node);
    if (!any_selected)
        return EXIT_SUCCESS;

    ask_all(&check);
    for_each_node (node, check.facts) {
        if (is_selected(query, node) && print_save_problem(&check, node))
            result = EXIT_FAILURE;
    }
    return result;
}

/*
 * The nodes are queried in a child process, because a CPG connection lasts as long as its process.
 * The caller may run for hours, and corosync would queue the group's messages for it all that time.
 */
bool cli_save_fits(const char *resource, const char *node)
{
    const struct save_query query = {.resource = resource, .node = node};
    int rc = run_function(query_save_fits, &query);

    if (rc < 0)
        fprintf(stderr, "Cannot query the nodes: %s\n", strerror(-rc));
    return rc == EXIT_SUCCESS;
}

int cli_require_save_fits(const char *resource)
{
    if (cli_save_fits(resource, NULL))
        return CLI_DONE;
    return cli_refuse("Redis may be unable to save its dataset within the stop timeout. No server "
                      "was stopped, and nothing was changed.");
}

/* Returns EXIT_FAILURE if a node reports refused certificates. `data` is the resource's name. */
static int query_certificates(const void *data)
{
    /* These are static for the same reason as in query_save_fits(). */
    static struct check check;
    static struct gathered gathered;
    int result = EXIT_SUCCESS;

    gather(data, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    check.facts = gathered.facts[0];
    check.monitor = gathered.monitor;
    ask_all(&check);
    for_each_node (node, check.facts) {
        const char *refusal = check_told(&check, node, "certificate-unfit");

        if (str_is_empty(refusal))
            continue;
        fprintf(stderr, "%s: %s\n", node->name, refusal);
        result = EXIT_FAILURE;
    }
    return result;
}

int cli_require_accepted_certificates(const char *resource)
{
    int rc = run_function(query_certificates, resource);

    if (rc == EXIT_SUCCESS)
        return CLI_DONE;
    if (rc < 0)
        return cli_refuse("cannot query the nodes: %s", strerror(-rc));
    return cli_refuse("a restarted server would load certificates that were refused. No server was "
                      "stopped.\nCorrect the files, or use --force to restart anyway.");
}
