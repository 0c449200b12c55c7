// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha force-promote NODE: promotes a server when the election cannot, because a node or a file
 * with newer data is missing or the datasets cannot be compared. All other nodes then replace their
 * data with NODE's. So the command shows every dataset first, and the operator confirms each loss
 * by the name of its node, which cannot be typed out of habit.
 */
#include "agents/cli/render/render.h"
#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/safeguards/preflight.h"

#include "config.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/pacemaker/cib.h"
#include <string.h>
#include <unistd.h>

constexpr int WATCH_START_MS = 3000; /* A new redis-watch needs this long to discover its peers. */
constexpr int ELECTION_MS = 15000;   /* An election that is in progress may succeed without help. */
constexpr int PROMOTION_MS = 60000;  /* redis-watch honors a forced promotion for this long. */
constexpr int SETTLE_MS = 5000;      /* Replicas and client endpoints need this long to switch. */
constexpr int POLL_MS = 200;
constexpr int WATCH_MS = 5000;

/* What the operator is shown and asked to confirm. */
struct promotion {
    const struct facts *facts;
    const struct facts_node *target;
    bool gives_up[NODES_MAX]; /* The nodes that may lose data, indexed like facts->nodes. */
};

#define for_each_loser(node, promotion)                                                            \
    for_each_node (node, (promotion)->facts)                                                       \
        if ((promotion)->gives_up[node - (promotion)->facts->nodes])

/* ---- Is a forced promotion possible? ---- */

/*
 * Refuses to continue while a node is unclean. Pacemaker promotes nothing while a node that may
 * still accept writes has not been fenced.
 */
static int require_no_unclean_node(void)
{
    cleanup_cluster_status struct cluster_status *monitor = nullptr;
    const char *node;

    if (cluster_status_query(deadline_in(CLI_PACEMAKER_MS), &monitor))
        return cli_refuse("Pacemaker cannot be queried, because %s. Use another node.",
                          tool_failure());
    node = text_own(
        cluster_status_text(monitor, "/all/pacemaker-result/nodes/node[@unclean='true']/@name"));
    if (!node)
        return CLI_DONE;
    return cli_refuse("%s has not been fenced and may still accept writes.\n"
                      "Make sure that it is powered off, then run:\n"
                      "%s %s",
                      node, for_default_tool("pcs stonith confirm", "crm node clearstate"),
                      shell_quoted(node));
}

static int require_watch_on(const char *resource, const char *node)
{
    struct deadline deadline = deadline_in(WATCH_START_MS);
    const char *error;

    while ((error = cli_watch_request(resource, CLI_REQUEST_IS_RUNNING, node))) {
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_refuse("%s", error);
    }
    return CLI_DONE;
}

/* Returns true if `name` is the primary only until a replica has its data, and refuses writes. */
static bool is_interim_primary(const struct report *report, const char *name)
{
    const struct report_node *node = report_find(report, name);

    return node && node->is_interim && str_eq(report->primary, name);
}

/* Gathers the facts once no election is in progress. The caller clears them in any case. */
static int gather_settled(const char *resource, struct gathered *gathered)
{
    struct deadline deadline = deadline_in(ELECTION_MS);

    for (;;) {
        const struct facts *facts;

        gather(resource, WATCH_MS, CLI_PACEMAKER_MS, gathered);
        facts = gathered->facts[0];
        if (facts->watch != FACTS_RESPONDED)
            return cli_refuse("redis-watch does not respond on this node. See redis-ha status.");
        if (facts->report.state == REPORT_NO_QUORUM)
            return cli_refuse("this node has no quorum. Start more nodes, or use another node.");
        if (gathered->cluster && facts->report.state != REPORT_ELECTING)
            return cli_require_active(&facts->report);
        if (!gathered->cluster && deadline_passed(deadline))
            return cli_refuse("%s.", facts_pacemaker_problem(facts));
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_refuse("the cluster is not waiting for a decision about data. See redis-ha "
                              "status for why there is no primary.");
        gathered_clear(gathered);
    }
}

/*
 * Refuses to continue while an awaited server is unsupervised. A server without its redis-watch may
 * be accepting writes, and nothing can make it stop.
 */
static int require_no_unwatched_server(const struct facts *facts)
{
    for_each_node (node, facts) {
        bool is_unwatched = node->runs && node->redis.presence != REPORT_PRESENT;

        if (is_unwatched && node->redis.awaited)
            return cli_refuse("Redis is running on %s, but its redis-watch does not respond.\n"
                              "Pacemaker restarts redis-watch at its next monitor. If that fails, "
                              "see\n" RHA_RUN_DIR "/redis/%s/watch.log there, or stop that node.",
                              node->name, facts->resource);
    }
    return CLI_DONE;
}

/* ---- What would be lost? ---- */

/*
 * Files that are missing on the target are not overwritten by anybody, so they need a confirmation
 * of their own only where the operator would otherwise not be asked at all.
 */
static void find_losses(struct promotion *promotion)
{
    const struct facts *facts = promotion->facts;
    const struct facts_node *target = promotion->target;
    bool others_lose = false;

    for_each_node (node, facts) {
        if (node == target || !node->has_redis)
            continue;
        if (report_may_lose_data(&node->redis, &target->redis)) {
            promotion->gives_up[node - facts->nodes] = true;
            others_lose = true;
        }
    }
    if (!others_lose)
        promotion->gives_up[target - facts->nodes] = target->redis.dataset.files_missing;
}

static const char *describe_loss(const struct report_node *node, const struct report_node *target)
{
    const char *keys = format_keys(node->keys);

    if (!report_has_dataset(node))
        return "cannot be inspected and may have newer data. It is overwritten when it rejoins.";
    if (node->dataset.files_missing)
        return text_format("has %s, but its data files held newer data than that.", keys);
    if (node->keys > target->keys)
        return text_format("has %s, which is MORE than %s has.", keys, target->name);
    return text_format("has %s, with writes that %s may lack.", keys, target->name);
}

static void show_losses(const struct promotion *promotion)
{
    const struct facts *facts = promotion->facts;
    const struct report_node *target = &promotion->target->redis;
    const struct report_node *best = report_find_most_data(&facts->report);
    bool has_losses = false;

    printf("This promotes %s with %s%s. All other nodes will replace their data with it.\n",
           target->name, target->keys ? "" : "an EMPTY database of ", format_keys(target->keys));
    print_datasets(stdout, facts, promotion->gives_up);
    putchar('\n');
    for_each_node (node, facts) {
        bool is_listed = promotion->gives_up[node - facts->nodes] ||
                         (node == promotion->target && target->dataset.files_missing);

        if (!is_listed)
            continue;
        printf("%s  %s %s\n", has_losses ? "" : "This data will be lost permanently:\n", node->name,
               describe_loss(&node->redis, target));
        has_losses = true;
    }
    if (!has_losses)
        printf("No other node has data that %s lacks.\n", target->name);
    else if (best && report_has_more_data(best, target) && best->keys)
        printf("\n%s has more data (%s). To keep that instead, run:\n  %s\n", best->name,
               format_keys(best->keys), force_promote_command(facts, best->name));
    if (target->priority == 0)
        printf("Note: %s has replica-priority 0, and will accept writes nevertheless. Move the "
               "role\naway afterwards with redis-ha switchover.\n",
               target->name);
    putchar('\n');
    fflush(stdout);
}

/* ---- The operator's confirmation ---- */

static int refuse_without_terminal(const struct promotion *promotion)
{
    const char *command = force_promote_command(promotion->facts, promotion->target->name);

    for_each_loser (node, promotion)
        command = text_format("%s --give-up %s", command, shell_quoted(node->name));
    return cli_refuse("this would discard data, and there is no terminal to confirm it on.\n"
                      "Nothing was changed. To accept the losses listed above, run:\n%s",
                      command);
}

static int confirm_losses(const struct promotion *promotion, const struct strlist *options)
{
    for_each_loser (node, promotion) {
        char input[2 * NODE_NAME_SIZE] = "";

        if (strlist_contains(options, text_format("give-up=%s", node->name)))
            continue;
        if (!isatty(STDIN_FILENO))
            return refuse_without_terminal(promotion);
        printf("Type %s to give up its data: ", node->name);
        fflush(stdout);
        if (fgets(input, sizeof(input), stdin))
            input[strcspn(input, "\r\n")] = '\0';
        else
            putchar('\n');
        if (!str_eq(input, node->name))
            return cli_refuse("confirmation did not match. Aborted; nothing was changed.");
    }
    return CLI_DONE;
}

/* Returns true if the operator has seen, and accepted, what `node` would lose now. */
static bool is_loss_confirmed(const struct promotion *promotion, const struct report_node *node)
{
    for_each_loser (shown, promotion) {
        if (!str_eq(shown->name, node->name))
            continue;
        if (!report_has_dataset(node))
            return true;
        return report_has_dataset(&shown->redis) && node->keys <= shown->redis.keys &&
               node->offset <= shown->redis.offset;
    }
    return false;
}

static bool still_has_dataset(const struct report_node *now, const struct report_node *shown)
{
    if (!report_has_dataset(now))
        return false;
    return now->keys >= shown->keys && now->dataset.offset >= shown->dataset.offset;
}

/*
 * Refuses to continue if the cluster changed while the operator was deciding, which can take
 * minutes. A server may have crashed, or a node may have returned.
 */
static int require_unchanged(const struct promotion *promotion, const struct report *now)
{
    const struct report_node *shown = &promotion->target->redis;
    const struct report_node *target = report_find(now, shown->name);

    if (!str_eq(now->primary, promotion->facts->report.primary))
        return cli_refuse("the primary has changed in the meantime. See redis-ha status.");
    if (!target || !still_has_dataset(target, shown))
        return cli_refuse("Redis on %s does not respond, or has less data than shown above.\n"
                          "Nothing was changed. See redis-ha status.",
                          shown->name);
    for_each_node (node, now) {
        if (node != target && report_may_lose_data(node, target) &&
            !is_loss_confirmed(promotion, node))
            return cli_refuse("the data on %s has changed since it was shown above.\n"
                              "Nothing was changed. See redis-ha status.",
                              node->name);
    }
    return CLI_DONE;
}

/* ---- The promotion ---- */

/*
 * Writes off the absent node that the cluster is waiting for, if the operator has confirmed its
 * loss. The report names one such node at a time. A refusal is retried at the next poll.
 */
static void give_up_awaited_node(const struct promotion *promotion, const struct report *report)
{
    for_each_node (node, report) {
        bool is_absent = node->presence != REPORT_PRESENT;

        if (node->awaited && is_absent && is_loss_confirmed(promotion, node))
            (void)cli_watch_request(report->resource, CLI_REQUEST_GIVE_UP, node->name);
    }
}

/*
 * Forces the promotion and waits for the result. The target is forced before any node is written
 * off. In the other order the election could promote another server in between, whose data the
 * operator did not choose.
 */
static int promote(const struct promotion *promotion, struct report *report)
{
    const char *resource = promotion->facts->resource, *target = promotion->target->name;
    struct deadline deadline = deadline_in(PROMOTION_MS);
    const char *error = cli_watch_request(resource, CLI_REQUEST_FORCE, target);

    if (error)
        return cli_refuse("%s", error);
    while (!cli_accepts_writes(report)) {
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_fail(true, "%s does not accept writes yet. See redis-ha status.", target);
        (void)report_query(resource, REPORT_NOW, deadline, report); /* It is retried on failure. */
        give_up_awaited_node(promotion, report);
    }
    if (!str_eq(report->primary, target))
        return cli_fail(true, "%s has become the primary instead of %s. See redis-ha status.",
                        report->primary, target);
    printf("%s is now the primary, with %s.\n", target,
           format_keys(report_find(report, target)->keys));
    /* The state is UNKNOWN until HAProxy's attribute arrives, which is dampened. */
    (void)cli_wait_writable(resource, CLI_SETTLE_MS);
    return cli_print_state(resource, SETTLE_MS);
}

static int force(struct facts *facts, const char *name, const struct strlist *options)
{
    struct promotion promotion = {.facts = facts, .target = facts_find(facts, name)};
    struct report report;

    if (!promotion.target)
        return cli_refuse_node(&facts->report, name);
    if (!report_has_dataset(&promotion.target->redis))
        return cli_refuse("Redis on %s does not respond, or is still loading its data. See "
                          "redis-ha status.",
                          name);
    if (require_no_unwatched_server(facts))
        return CLI_NOT_DONE;
    /* This verb is the last resort, so nothing is a reason to refuse it. */
    (void)preflight_allows(facts->resource, &(struct change){.promoted = name}, PREFLIGHT_FORCED);
    find_losses(&promotion);
    show_losses(&promotion);
    if (confirm_losses(&promotion, options))
        return CLI_NOT_DONE;
    if (!cli_query_report(facts->resource, &report) || require_unchanged(&promotion, &report))
        return CLI_NOT_DONE;
    return promote(&promotion, &report);
}

int cli_force_promote(const struct cli_args *args)
{
    cleanup_gathered struct gathered gathered = {};
    const char *resource = args->resource, *name = args->operand;
    const struct report *report;
    bool is_other_primary;

    if (!name)
        return cli_refuse("name the node to promote. redis-ha status suggests one.");
    if (require_no_unclean_node())
        return CLI_NOT_DONE;
    if (!resource)
        resource = cli_find_resource();
    if (!resource || require_watch_on(resource, name) || gather_settled(resource, &gathered))
        return CLI_NOT_DONE;
    report = &gathered.facts[0]->report;
    is_other_primary = *report->primary && !str_eq(report->primary, name);
    if (is_other_primary && !cli_accepts_writes(report))
        return cli_refuse("%s is the primary, but does not accept writes. See redis-ha status.",
                          report->primary);
    if (is_other_primary)
        return cli_refuse("%s is the primary.\n"
                          "To move the role: redis-ha switchover %s\n"
                          "To go back to a backup: redis-ha restore FILE",
                          report->primary, shell_quoted(name));
    if (report->state == REPORT_HAS_PRIMARY && !is_interim_primary(report, name)) {
        printf("%s is already the primary.\n", name);
        return CLI_DONE;
    }
    return force(gathered.facts[0], name, &args->options);
}
