// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha restart: a rolling restart. The replicas go first, then a switchover, then the previous
 * primary. Pacemaker stops and starts each server, under the maintenance lock. The other resources
 * follow if an update has replaced their programs; see updates.c.
 *
 * A server is stopped only while it is a replica of a primary that has just responded, so the
 * dataset always stays in memory on another node. Each step is verified, and anything unexpected
 * stops the run. That includes a failover or a lost node, which reduce redundancy.
 */
#include "agents/cli/verbs/safeguards/maintenance_lock.h"

#include "agents/cli/render/render.h"
#include "agents/cli/support/restart_progress.h"
#include "agents/cli/verbs/maintenance/node_command.h"
#include "agents/cli/verbs/maintenance/updates.h"
#include "agents/cli/verbs/safeguards/preflight.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/resource/state_file.h"
#include "lib/pacemaker/cib.h"
#include <string.h>

constexpr int RESUME_MS = 60 * 60 * 1000; /* A later run resumes an earlier one for this long. */
/* A failed run waits this long for a failover before it reports. */
constexpr int FAILOVER_MS = 20000;
constexpr int PROBE_MS = 2000; /* A healthy primary may pause this long, for example to fork. */
constexpr int GATE_MS = 5000;
constexpr int POLL_MS = 100;
constexpr int SWITCHOVER_ATTEMPTS = 3;

struct restart {
    struct maintenance_lock lock;
    const char *command;       /* The value of --run, or "". */
    const char *only;          /* The node that was named, or NULL for all nodes. */
    bool is_forced;            /* --force */
    bool only_updated;         /* --updated */
    bool starts_over;          /* --no-resume */
    struct updates updates;    /* With --updated, what needed a restart at the start. */
    bool is_repair;            /* `only` cannot replicate, so the primary may refuse writes. */
    const char *progress_path; /* This file has the command, then one line per node of `done`. */
    struct strlist done;       /* The nodes that this run, or the one that it resumes, completed. */
    struct strlist offline;    /* The nodes that were offline at the start. */
    const char *unfinished;    /* The node whose restart has begun but is not complete, or NULL. */
    uint64_t last_promotion_s; /* The time of the last promotion before this run. */
    int switchovers;           /* The number of attempts so far. */
    bool changed;              /* A server may have been stopped, or the primary moved. */
    bool has_reached_services; /* All servers are done. */
    const char *failure;       /* Why the run stopped early, or NULL. */
};

/* Records why the run stops. Returns false, so that a step can return it. */
static bool fail(struct restart *run, const char *reason)
{
    run->failure = lock_keep_alive(&run->lock) ? reason : "the command was interrupted.";
    return false;
}

/* ---- Resuming an earlier run ---- */

static bool records_progress(const struct restart *run)
{
    return !run->only && !run->only_updated;
}

/* Returns an exit code. */
static int read_progress(struct restart *run)
{
    int rc;

    if (!records_progress(run) || file_age_ms(run->progress_path) > RESUME_MS)
        return CLI_DONE;
    if (run->starts_over) {
        (void)file_remove(run->progress_path);
        return CLI_DONE;
    }
    rc = restart_progress_read(run->progress_path, run->command, &run->done);
    if (rc)
        return cli_refuse("%s %s. Nothing was changed. Use --no-resume to restart all nodes.",
                          run->progress_path, text_own(state_file_problem(rc)));
    for (size_t i = 0; i < run->done.count; i++)
        printf("%s: skipped, restarted by the previous run\n", run->done.item[i]);
    return CLI_DONE;
}

static void record_done(struct restart *run, const char *node)
{
    int rc;

    strlist_add(&run->done, xstrdup(node));
    run->unfinished = nullptr;
    if (!records_progress(run))
        return;
    rc = restart_progress_write(run->progress_path, run->command, &run->done);
    if (rc)
        fprintf(stderr, "Warning: cannot write %s: %s. Another run would restart %s again.\n",
                run->progress_path, strerror(-rc), node);
}

/* ---- The order of the nodes ---- */

static bool is_pending(const struct restart *run, const struct report_node *node)
{
    if (run->only_updated && !updates_include(&run->updates, node->name, run->lock.report.resource))
        return false;
    return !strlist_contains(&run->done, node->name) &&
           (!run->only || str_eq(run->only, node->name));
}

static bool any_pending(const struct restart *run)
{
    for_each_node (node, &run->lock.report) {
        if (is_pending(run, node))
            return true;
    }
    return false;
}

static bool is_due(const struct restart *run, const struct report_node *node)
{
    return node->presence != REPORT_OFFLINE && is_pending(run, node);
}

/*
 * Returns true for a running replica that cannot connect, or is too old for its full sync. Its
 * restart may be the remedy.
 */
static bool is_due_and_stuck(const struct restart *run, const struct report_node *node)
{
    const struct report *report = &run->lock.report;
    const struct report_node *primary = report_find(report, report->primary);

    if (!is_due(run, node) || node->presence != REPORT_PRESENT)
        return false;
    if (node->status == PROTOCOL_STATUS_SYNCING)
        return primary && facts_is_incompatible(node, primary);
    return node->status == PROTOCOL_STATUS_DISCONNECTED;
}

/* Returns an online replica that must be replicating before the run continues, or NULL. */
static const struct report_node *find_missing_replica(const struct restart *run)
{
    const struct report *report = &run->lock.report;

    for_each_node (node, report) {
        if (node->presence == REPORT_OFFLINE || str_eq(node->name, report->primary))
            continue;
        if (!cli_is_replicating(report, node) && !is_due_and_stuck(run, node))
            return node;
    }
    return nullptr;
}

/*
 * Returns the next node to restart. Stuck replicas go first, and the primary goes last.
 * Returns NULL if no node is due.
 */
static const struct report_node *find_next(const struct restart *run)
{
    const struct report *report = &run->lock.report;
    const struct report_node *next = nullptr;

    for_each_node (node, report) {
        if (is_due_and_stuck(run, node))
            return node;
        if (is_due(run, node) && (!next || str_eq(next->name, report->primary)))
            next = node;
    }
    return next;
}

/* ---- Verification ---- */

/* Returns the failure of a primary or a node since the run began, or NULL if there was none. */
static const char *find_incident(const struct restart *run, const struct report *report)
{
    if (report->state == REPORT_NO_QUORUM)
        return text_format("%s has lost quorum.", report->node);
    for (size_t i = 0; i < report->promotion_count; i++) {
        const struct report_promotion *promotion = &report->promotions[i];
        bool is_planned =
            promotion->cause == REDIS_CAUSE_MOVED || promotion->cause == REDIS_CAUSE_RECONFIGURED;

        if (promotion->when_s > run->last_promotion_s && (!is_planned || promotion->lost))
            return text_format(
                "there was a failover to %s during the restart (%s). `redis-ha history` "
                "shows whether writes were lost.",
                promotion->to, format_cause(promotion));
    }
    for_each_node (node, report) {
        if (node->presence == REPORT_OFFLINE && !strlist_contains(&run->offline, node->name))
            return text_format("%s went offline during the restart.", node->name);
    }
    return nullptr;
}

/* Stops the run because a server is not replicating, with the best explanation that is known. */
static bool fail_not_replicating(struct restart *run, const char *name, const char *what)
{
    cleanup_gathered struct gathered gathered = {};
    const struct facts_node *node;
    const char *incident;

    gather(run->lock.report.resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    incident = find_incident(run, &gathered.facts[0]->report);
    node = facts_find(gathered.facts[0], name);
    if (incident)
        return fail(run, incident);
    if (node && node->standby)
        return fail(run, text_format("%s is in standby, so Redis does not run there.", name));
    if (node && !facts_is_replicating(node) && *node->redis_failure.reason)
        return fail(run, text_format("Redis on %s %s: %s", name, what, node->redis_failure.reason));
    return fail(run, text_format("Redis on %s %s.", name, what));
}

/* Waits until every online replica replicates. An earlier run may have left one stopped. */
static bool wait_for_replicas(struct restart *run)
{
    struct report *report = &run->lock.report;

    if (!cli_query_report(report->resource, report))
        return fail(run, "the state of the cluster is not known on this node.");
    for (;;) {
        const char *incident = find_incident(run, report), *name;
        const struct report_node *missing = find_missing_replica(run);

        if (incident)
            return fail(run, incident);
        if (!missing)
            return true;
        name = text_format("%s", missing->name); /* The next report overwrites `missing`. */
        if (missing->status == PROTOCOL_STATUS_SYNCING) {
            printf("%s: waiting for its full sync\n", name);
            fflush(stdout);
        }

        /* Pacemaker may have given up on that server. */
        if (missing->presence == REPORT_SILENT || missing->status == PROTOCOL_STATUS_DOWN)
            (void)run_pacemaker_tool((const char *const[]){"crm_resource", "--cleanup",
                                                           "--resource", run->lock.clone, "--node",
                                                           name, nullptr});
        if (!lock_wait_replicating(&run->lock, name))
            return fail_not_replicating(run, name, "is not replicating from the primary");
    }
}

/*
 * Returns true if the state of the primary allows the restart to continue. A primary may refuse
 * writes precisely because it lacks the replica that is being repaired.
 */
static bool is_primary_usable(const struct restart *run)
{
    const struct report *report = &run->lock.report;

    if (cli_accepts_writes(report))
        return true;
    /* Without its upstream, a standby may have the only copies of the data. */
    if (report->state == REPORT_STANDBY)
        return cli_has_upstream_state(report, UPSTREAM_READY);
    return run->is_repair && report->state == REPORT_HAS_PRIMARY;
}

/*
 * Verifies that another server has the dataset right now. The cluster notices a dead or hung
 * primary only after seconds, so the primary itself has to respond, as the last step before the
 * stop.
 */
static bool verify_other_copy(struct restart *run, const char *name)
{
    struct deadline deadline = deadline_in(PROBE_MS);
    struct report *report = &run->lock.report;

    do {
        const char *incident;

        if (!cli_query_report(report->resource, report))
            return fail(run, "the state of the cluster is not known on this node.");
        incident = find_incident(run, report);
        if (incident)
            return fail(run, incident);
        if (str_eq(report->primary, name))
            return fail(
                run, text_format("%s has just become the primary, so it was not stopped.", name));
        if (is_primary_usable(run) && gather_probe_primary(report, deadline))
            return true;
    } while (deadline_sleep(deadline, POLL_MS));
    return fail(run, text_format("the primary does not respond or refuses writes. %s may have "
                                 "the only up-to-date copy, so it was not stopped.",
                                 name));
}

/* Runs the preflight for the restart of one node, or of all with CHANGE_ANY_NODE. */
static bool passes_preflight(const struct restart *run, const char *name, unsigned flags)
{
    const struct report *report = &run->lock.report;
    bool includes_primary = str_eq(name, CHANGE_ANY_NODE) || str_eq(name, report->primary);
    const struct change change = {.restarted = name,
                                  .promoted = includes_primary ? CHANGE_ANY_NODE : nullptr,
                                  .runs_command = *run->command,
                                  .is_rolling_restart = true};

    return preflight_allows(report->resource, &change,
                            flags | (run->is_forced ? PREFLIGHT_FORCED : 0));
}

/* A disk may have filled up, or a file have been edited, since the check at the start. */
static bool verify_still_safe(struct restart *run, const char *name)
{
    if (!run->changed || passes_preflight(run, name, PREFLIGHT_REPEATED))
        return true;
    return fail(run, "a restart would make the problem above worse, so no further server was "
                     "stopped.");
}

/* Returns false if synchronous mode needs this server in order to confirm writes. */
static bool is_dispensable(const struct report *report, const char *name)
{
    const struct report_node *primary = report_find(report, report->primary);
    const struct report_node *node = report_find(report, name);

    if (!primary || !node || primary->gate.state != GATE_OPEN)
        return true;
    if (node != primary && (!cli_is_replicating(report, node) || node->vote > REPORT_VOTE_JOINING))
        return true;
    return primary->gate.linked > primary->gate.required;
}

/* The gate needs a moment to count a replica that has just been restarted. */
static bool verify_dispensable(struct restart *run, const char *name)
{
    struct report *report = &run->lock.report;
    const char *id = text_format("%s", shell_quoted(report->resource));

    if (cli_wait(report, GATE_MS, name, is_dispensable))
        return true;
    return fail(
        run,
        text_format(
            "without %s, too few replicas would confirm writes. Bring the other servers back "
            "first, or turn synchronous mode off:\n" RELOAD_COMMAND("%s", "synchronous", "false"),
            name, id, id));
}

/*
 * Checks that the node is online and its server has stopped. A server also disappears from
 * Pacemaker's status if its node is partitioned and still runs it.
 */
static bool verify_stopped(struct restart *run, const char *name)
{
    cleanup_gathered struct gathered gathered = {};
    const struct facts_node *node;
    bool is_known;

    gather(run->lock.report.resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    node = facts_find(gathered.facts[0], name);
    if (!gathered.cluster)
        return fail(run, text_format("it is not known whether Redis on %s has stopped: %s.", name,
                                     facts_pacemaker_problem(gathered.facts[0])));
    is_known = node && node->online;
    if (!is_known || node->runs)
        return fail(run,
                    text_format("Pacemaker does not confirm that Redis on %s has stopped.", name));
    return true;
}

/* ---- One server ---- */

static void print_step(const char *node, const char *step, int64_t begun_ms)
{
    printf("%s: %s (%s)\n", node, step, format_duration((uint64_t)(clock_ms() - begun_ms)));
    fflush(stdout);
}

static bool stop_server(struct restart *run, const char *name)
{
    int64_t begun_ms;

    if (!verify_other_copy(run, name))
        return false;
    if (!lock_keep_alive(&run->lock))
        return fail(run, nullptr);
    begun_ms = clock_ms();
    run->changed = true;
    run->unfinished = name;
    if (!lock_stop_servers(&run->lock, LOCK_BAN_NODE, name))
        return fail(run, text_format("%s.", unless_tool_failed(text_format(
                                                "Pacemaker did not stop Redis on %s", name))));
    if (!verify_stopped(run, name))
        return false;
    print_step(name, "stopped", begun_ms);
    return true;
}

/* Returns false if the command may still be running. Otherwise sets *succeeded. */
static bool run_command(struct restart *run, const char *name, bool *succeeded)
{
    int64_t begun_ms = clock_ms();
    struct node_command_result result = node_command_run(&run->lock, run->command);

    if (result.outcome == NODE_COMMAND_CONTINUES) {
        print_step(name, "command continues, and Redis starts when it has ended", begun_ms);
        return fail(run, nullptr);
    }
    if (result.outcome == NODE_COMMAND_UNKNOWN) {
        print_step(name, text_format("result of the command unknown, %s", result.error), begun_ms);
        run->failure = lock_indefinite_advice(run->lock.report.resource, name);
        return false;
    }
    *succeeded = result.outcome == NODE_COMMAND_DONE;
    print_step(name, *succeeded ? "command done" : text_format("command failed, %s", result.error),
               begun_ms);
    return true;
}

static bool start_server(struct restart *run, const char *name)
{
    int64_t begun_ms = clock_ms();

    if (!lock_ban(&run->lock, LOCK_BAN_NODE, nullptr))
        return fail(run, text_format("the change that lets Redis on %s start was not made: %s. "
                                     "The constraint expires within a minute.",
                                     name, tool_failure()));
    if (!lock_wait_replicating(&run->lock, name))
        return fail_not_replicating(run, name, "is not replicating after its restart");
    if (str_eq(run->lock.report.primary, name))
        print_step(name, "started, and has been promoted", begun_ms);
    else
        print_step(name,
                   text_format("started, replicates from %s", *run->lock.report.primary
                                                                  ? run->lock.report.primary
                                                                  : "the upstream"),
                   begun_ms);
    return true;
}

static bool restart_replica(struct restart *run, const char *name)
{
    bool command_succeeded = true;

    if (!stop_server(run, name))
        return false;
    if (*run->command && !run_command(run, name, &command_succeeded))
        return false;
    if (!start_server(run, name))
        return false;
    if (!command_succeeded)
        return fail(run, text_format("the command failed on %s. Redis runs there again.", name));
    record_done(run, name);
    return true;
}

/* Returns true if the run can continue, which may be with another attempt. */
static bool switch_over(struct restart *run, const char *name)
{
    const char *incident;
    bool other_took_over;
    int rc;

    if (!lock_keep_alive(&run->lock))
        return fail(run, nullptr);
    printf("%s: is the primary, switching over\n", name);
    fflush(stdout);
    rc = cli_switch_to_best_replica(&run->lock, run->is_forced, &other_took_over);
    fflush(stdout);
    if (rc != CLI_NOT_DONE)
        run->changed = true;
    incident = find_incident(run, &run->lock.report);
    if (incident)
        return fail(run, incident);
    if (rc == CLI_DONE || (other_took_over && ++run->switchovers < SWITCHOVER_ATTEMPTS))
        return true;
    return fail(
        run, text_format("the switchover from %s failed, so Redis was not stopped there.", name));
}

/* ---- The whole run ---- */

/*
 * Restarts a single broken replica. The other replicas are not waited for, because they may need a
 * repair of their own.
 */
static bool repair_replica(struct restart *run)
{
    const char *incident;

    run->lock.tolerates_paused_primary = true;
    if (!restart_replica(run, run->only))
        return false;
    incident = find_incident(run, &run->lock.report);
    return incident ? fail(run, incident) : true;
}

static bool restart_all(struct restart *run)
{
    if (run->is_repair)
        return repair_replica(run);
    while (wait_for_replicas(run)) {
        const struct report_node *next = find_next(run);
        const char *name;
        bool is_primary, succeeded;

        if (!next)
            return true;
        name = text_format("%s", next->name); /* The next report overwrites `next`. */
        is_primary = str_eq(name, run->lock.report.primary);

        if (!verify_dispensable(run, name))
            return false;
        if (!verify_still_safe(run, name))
            return false;
        succeeded = is_primary ? switch_over(run, name) : restart_replica(run, name);
        if (!succeeded)
            return false;
    }
    return false;
}

static int require_ssh(struct restart *run)
{
    const struct report *report = &run->lock.report;

    for_each_node (node, report) {
        const char *error = is_due(run, node) ? node_command_test(&run->lock, node->name) : nullptr;

        if (error)
            return cli_refuse("`ssh %s` failed, %s\n"
                              "Without ssh, run this on one node after the other, %s last:\n"
                              "%s && redis-ha restart NODE",
                              node->name, error, report->primary, run->command);
    }
    return CLI_DONE;
}

/* Checks the preconditions and changes nothing. Returns an exit code. */
static int prepare(struct restart *run)
{
    const struct report *report = &run->lock.report;
    const struct report_node *named = run->only ? report_find(report, run->only) : nullptr;

    if (run->only && !named && !run->only_updated)
        return cli_refuse_node(report, run->only);
    if (named && named->presence == REPORT_OFFLINE)
        return cli_refuse("%s is offline.", run->only);
    run->is_repair = named && is_due_and_stuck(run, named);
    if (!is_primary_usable(run))
        return cli_refuse("%s. See redis-ha status.",
                          report->state == REPORT_STANDBY
                              ? "no server could replicate from the upstream afterwards"
                              : "no primary accepts writes");

    run->last_promotion_s = facts_last_promotion(report)->when_s;
    for_each_node (node, report) {
        if (node->presence == REPORT_OFFLINE)
            strlist_add(&run->offline, xstrdup(node->name));
    }
    run->progress_path = text_own(restart_progress_path(report->resource));
    return read_progress(run);
}

/* Runs the preflight, and checks that --run can reach the nodes. Returns an exit code. */
static int require_restartable(struct restart *run)
{
    if (!any_pending(run))
        return CLI_DONE;
    if (!passes_preflight(run, run->only ? run->only : CHANGE_ANY_NODE, 0))
        return cli_refuse("a restart would make the problem above worse. No server was stopped.\n"
                          "With --force the servers are restarted anyway.");
    return *run->command ? require_ssh(run) : CLI_DONE;
}

/*
 * Skips offline nodes, or fails if --run was given. An offline node starts a new server when it
 * returns, but it has missed the command of --run.
 */
static bool account_for_offline_nodes(struct restart *run)
{
    for_each_node (node, &run->lock.report) {
        if (!is_pending(run, node))
            continue;
        if (*run->command)
            return fail(
                run, text_format("%s is offline, so the command did not run there.", node->name));
        printf("%s: skipped, the node is offline\n", node->name);
    }
    return true;
}

/* This comes after all servers, because the command of --run may have updated these programs. */
static bool restart_services(struct restart *run)
{
    cleanup_updates struct updates left = {};
    const char *problem =
        updates_restart_services(&run->lock, run->only, run->is_forced, &left, &run->changed);

    if (problem)
        return fail(run, problem);
    for (size_t i = 0; run->only_updated && i < left.nodes.count; i++) {
        if (strlist_contains(&run->done, left.nodes.item[i]))
            return fail(run,
                        text_format("Redis on %s still runs a replaced file after its restart.",
                                    left.nodes.item[i]));
    }
    return true;
}

static void print_nodes(const char *label, const struct strlist *nodes)
{
    if (nodes->count)
        fprintf(stderr, "  %-15s%s\n", label, text_join(nodes, ", "));
}

/*
 * Prints what to do after a failure. Another run can start a failed server on any node but this
 * one, where it needs redis-watch.
 */
static void print_action(const struct restart *run)
{
    const struct report *report = &run->lock.report;
    const char *otherwise =
        run->has_reached_services ? ", fix the cause, and run `redis-ha restart --updated`" : "";
    struct report current;

    if (report_query(report->resource, REPORT_NOW, deadline_in(PROBE_MS), &current) == 0) {
        fprintf(stderr, "  %-15sSee `redis-ha status`%s.\n", "Action",
                any_pending(run) ? ", fix the cause, and run this command again" : otherwise);
        return;
    }
    fprintf(stderr, "  %-15sFix the cause, and let Pacemaker start Redis on this node:\n",
            "Action");
    fprintf(stderr, "  %-15s  %s resource cleanup %s\n", "", for_default_tool("pcs", "crm"),
            shell_quoted(run->lock.clone));
    fprintf(stderr, "  %-15sWhen Redis runs here, run this command again.\n", "Follow-up");
}

/* Prints how far the run got and whether clients can write now. Returns the exit code. */
static int report_failure(struct restart *run)
{
    struct report *report = &run->lock.report;
    struct deadline deadline = deadline_in(FAILOVER_MS);
    cleanup_strlist struct strlist untouched = {};
    int rc;

    fflush(stdout);
    rc = cli_fail(run->changed, "%s", run->failure);
    for_each_node (node, report) {
        if (is_pending(run, node) && !str_eq(node->name, run->unfinished))
            strlist_add(&untouched, xstrdup(node->name));
    }
    print_nodes("Restarted", &run->done);
    if (run->unfinished)
        fprintf(stderr, "  %-15s%s\n", "Incomplete", run->unfinished);
    print_nodes("Not restarted", &untouched);
    print_action(run);

    while (lock_keep_alive(&run->lock) &&
           !report_query(report->resource, REPORT_NOW, deadline, report)) {
        if (cli_accepts_writes(report) || !deadline_sleep(deadline, POLL_MS))
            break;
    }
    (void)cli_print_state(report->resource, 0);
    return rc;
}

static int run_with_lock(struct restart *run)
{
    int rc = prepare(run);
    bool is_complete = false;

    if (rc)
        return rc;
    /*
     * Taking over the lock of a killed run starts the server that it had stopped. That server
     * cannot report the size of its dataset until it is up.
     */
    if (run->is_repair || wait_for_replicas(run)) {
        rc = require_restartable(run);
        if (rc)
            return rc;
        is_complete = restart_all(run) && account_for_offline_nodes(run);
    }
    run->has_reached_services = is_complete && !run->is_repair;
    if (run->has_reached_services)
        is_complete = restart_services(run);
    lock_release(&run->lock);
    if (records_progress(run) && (is_complete || !any_pending(run)))
        (void)file_remove(run->progress_path);
    if (!is_complete)
        return report_failure(run);
    return cli_print_state(run->lock.report.resource, CLI_SETTLE_MS);
}

static int run_on_server(struct restart *run, const char *resource)
{
    int rc = lock_begin(&run->lock, resource);

    return rc ? rc : run_with_lock(run);
}

static int run_on_voter(struct restart *run)
{
    int rc = lock_acquire(&run->lock, run->updates.gathered.facts[0]);

    if (rc)
        return rc;
    catch_interrupts();
    if (!restart_services(run))
        return cli_fail(run->changed, "%s", run->failure);
    lock_release(&run->lock);
    return cli_print_state(run->lock.report.resource, CLI_SETTLE_MS);
}

/*
 * The lock changes the CIB, so it is taken only if there is something to restart, or if it exists
 * already. A program that the lock of a killed run keeps stopped is not among the updated ones.
 */
static int run_for_updates(struct restart *run, const char *resource, bool is_dry_run)
{
    const struct updates *updates = &run->updates;
    const char *problem, *owner;

    if (*run->command)
        return cli_refuse("--updated cannot be combined with --run.");
    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    problem = updates_find(resource, run->only, &run->updates);
    owner = updates->gathered.facts[0]->locked_by;
    if (problem)
        return cli_refuse("%s", problem);
    if ((updates->nodes.count || *owner) && !is_dry_run)
        return updates->is_voter ? run_on_voter(run) : run_on_server(run, resource);
    for (size_t i = 0; i < updates->nodes.count; i++)
        printf("%s %s\n", updates->nodes.item[i], updates->resources.item[i]);
    if (!is_dry_run)
        puts("Nothing to restart.");
    updates_print_notes(updates);
    return CLI_DONE;
}

int cli_restart(const struct cli_args *args)
{
    const char *command = strlist_lookup(&args->options, "run");
    bool is_dry_run = strlist_lookup(&args->options, "dry-run");
    struct restart run = {.command = command ? command : "",
                          .only = args->operand,
                          .is_forced = strlist_lookup(&args->options, "force"),
                          .only_updated = strlist_lookup(&args->options, "updated"),
                          .starts_over = strlist_lookup(&args->options, "no-resume")};
    int rc;

    if (run.only_updated)
        rc = run_for_updates(&run, args->resource, is_dry_run);
    else if (is_dry_run)
        rc = cli_refuse("--dry-run requires --updated.");
    else if (cli_require_server("restart"))
        rc = CLI_NOT_DONE;
    else
        rc = run_on_server(&run, args->resource);
    lock_release(&run.lock);
    updates_clear(&run.updates);
    strlist_clear(&run.done);
    strlist_clear(&run.offline);
    return rc;
}
