// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha switchover [NODE]: a planned change of the primary.
 *
 * The command waits until the target keeps up, and then only asks redis-watch to raise the target's
 * promotion score. Pacemaker demotes the primary, which pauses writes until the target has the last
 * one, and promotes the target. redis-watch cancels the switchover if the pause takes too long, and
 * the request expires by itself, so there is nothing to undo if the command is interrupted.
 *
 * Everything that is printed has been read back from redis-watch or from the servers.
 */
#include "agents/cli/facts/facts.h"
#include "agents/cli/render/render.h"
#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/promotion/catch_up.h"
#include "agents/cli/verbs/promotion/replica_lag.h"
#include "agents/cli/verbs/promotion/target_check.h"
#include "agents/cli/verbs/safeguards/preflight.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

#define DEMOTE_MS (PROTOCOL_SWITCHOVER_MS + 2000) /* The request has expired after this time. */
constexpr int PROMOTE_MS = 60000; /* A script may delay the pause, and Pacemaker the promotion. */
/* The first replica gets this long to connect to the new primary. */
constexpr int REPLICA_MS = 10000;
constexpr int ALL_REPLICAS_MS = 2000; /* The others get this much longer before they are listed. */
/* The virtual IP must move, or its new constraints take effect. */
constexpr int ENDPOINT_MS = 10000;
/* After a cancellation, Pacemaker promotes the same primary again. */
constexpr int SETTLE_MS = 10000;
constexpr int POLL_MS = 20;

struct switchover {
    struct report *report;
    struct maintenance_lock *lock; /* The lock of a rolling restart, or NULL. */
    uint32_t canceled_before;      /* The report's count of cancellations before the request. */
    bool is_verbose;               /* Prints every step, rather than one line at the end. */
    /* These are copies, because each query overwrites the report. */
    const char *from, *to;
    uint64_t target_since_s; /* This changes if the target's replication link is interrupted. */
    /* The lag before the switchover, indexed like report->nodes. Valid for connected replicas. */
    struct replica_lag lags[NODES_MAX];
    struct target_check checks[NODES_MAX]; /* Indexed in the same way. */
    bool is_unfit[NODES_MAX]; /* It lacks writes, or its promotion worsens a finding. */
    enum target_risk accepted_risk;
    unsigned preflight_flags;
    bool is_verified; /* Nothing is known or left unchecked that could cost data on the target. */
    const char *differences; /* How the target differs from the primary, or "". */
};

/* ---- Choosing the target ---- */

static bool is_connected_replica(const struct report_node *node)
{
    if (node->presence != REPORT_PRESENT || node->is_hung)
        return false;
    return node->status == PROTOCOL_STATUS_REPLICA;
}

static bool is_eligible(const struct report_node *node)
{
    if (node->gate.state == GATE_FAILED || node->path.is_unfit_as_primary)
        return false;
    if (node->vote == REPORT_VOTE_WRITING_AOF)
        return false;
    return is_connected_replica(node) && node->priority != 0;
}

static const struct replica_lag *lag_of(const struct switchover *run,
                                        const struct report_node *node)
{
    return &run->lags[node - run->report->nodes];
}

static void measure_lags(struct switchover *run)
{
    const struct report *report = run->report;
    struct lag_meter meter;

    lag_meter_open(&meter, report->resource);
    for_each_node (node, report) {
        if (is_connected_replica(node))
            run->lags[node - report->nodes] = lag_measure(&meter, report, node, 0);
    }
    lag_meter_close(&meter);
}

static const struct target_check *check_of(const struct switchover *run,
                                           const struct report_node *node)
{
    return &run->checks[node - run->report->nodes];
}

static void check_targets(struct switchover *run, const struct preflight *preflight)
{
    for_each_node (node, run->report) {
        size_t index = (size_t)(node - run->report->nodes);

        if (!is_eligible(node))
            continue;
        run->checks[index] = target_check(run->report, node);
        run->is_unfit[index] =
            run->checks[index].risk == TARGET_INCOMPLETE ||
            preflight_objects(preflight, &(struct change){.promoted = node->name});
    }
}

static bool is_unfit(const struct switchover *run, const struct report_node *node)
{
    return run->is_unfit[node - run->report->nodes];
}

/* Prefers a safe target, and then ranks as a failover does: by data, priority and name. */
static bool is_better_target(const struct switchover *run, const struct report_node *a,
                             const struct report_node *b)
{
    int64_t lag_a = lag_rank(lag_of(run, a)), lag_b = lag_rank(lag_of(run, b));

    if (is_unfit(run, a) != is_unfit(run, b))
        return !is_unfit(run, a);
    if (check_of(run, a)->risk != check_of(run, b)->risk)
        return check_of(run, a)->risk < check_of(run, b)->risk;
    if (!check_of(run, a)->unknown != !check_of(run, b)->unknown)
        return !check_of(run, a)->unknown;
    if (lag_a != lag_b)
        return lag_a < lag_b;
    if (a->priority != b->priority)
        return a->priority < b->priority;
    return strcmp(a->name, b->name) < 0;
}

/* Returns the most up-to-date eligible replica, or NULL if none is eligible. */
static const struct report_node *find_best_target(const struct switchover *run)
{
    const struct report_node *best = nullptr;

    for_each_node (node, run->report) {
        if (!is_eligible(node))
            continue;
        if (!best || is_better_target(run, node, best))
            best = node;
    }
    return best;
}

static int refuse_target(const struct switchover *run, const struct report_node *node)
{
    const struct report_node *best = find_best_target(run);
    const char *since = "", *alternative = "";

    if (node->presence == REPORT_PRESENT && node->priority == 0)
        return cli_refuse("%s has `replica-priority 0`, so it is never promoted.", node->name);
    if (is_connected_replica(node) && node->gate.state == GATE_FAILED)
        return cli_refuse(
            "redis-gate on %s has failed, so clients could not write there. See redis-ha status.",
            node->name);
    if (is_connected_replica(node) && node->vote == REPORT_VOTE_WRITING_AOF)
        return cli_refuse("%s is still writing its AOF. Try again when it has finished.",
                          node->name);
    if (is_connected_replica(node) && node->path.is_unfit_as_primary)
        return cli_refuse("port %d is blocked on %s, or was a moment ago, so clients could not "
                          "write there. See redis-ha status.",
                          node->path.port, node->name);
    if (node->since_s)
        since = text_format(" (since %s)", format_time(node->since_s, (uint64_t)time(nullptr)));
    if (best && !is_unfit(run, best))
        alternative =
            text_format("\nTo promote %s instead (%s), run:\nredis-ha switchover %s", best->name,
                        lag_describe(lag_of(run, best)), shell_quoted(best->name));
    return cli_refuse("%s is not replicating from %s%s, so it cannot take over without losing "
                      "writes.%s",
                      node->name, run->report->primary, since, alternative);
}

static int refuse_unfit(const struct switchover *run, const struct report_node *node)
{
    const struct report_node *best = find_best_target(run);
    const char *alternative = "";

    if (!is_unfit(run, best))
        alternative = text_format("To promote %s instead, run:\nredis-ha switchover %s\n",
                                  best->name, shell_quoted(best->name));
    return cli_refuse("promoting %s would make the problem above worse.\n%s"
                      "To accept the problem, run:\nredis-ha switchover %s --force",
                      node->name, alternative, shell_quoted(node->name));
}

/* Selects the node `name`, or the best replica if that is NULL. Returns an exit code. */
static int choose_target(struct switchover *run, const char *name)
{
    const struct report *report = run->report;
    cleanup_preflight struct preflight preflight = {};
    const struct report_node *target;

    if (report->state != REPORT_HAS_PRIMARY || !*report->primary)
        return cli_refuse("there is no primary to switch over from. See redis-ha status.");
    if (str_eq(name, report->primary)) {
        printf("%s is already the primary.\n", name);
        return CLI_NOT_DONE;
    }
    if (name && !report_find(report, name))
        return cli_refuse_node(report, name);

    preflight_open(&preflight, report->resource, &(struct change){.promoted = CHANGE_ANY_NODE});
    check_targets(run, &preflight);
    measure_lags(run);
    target = name ? report_find(report, name) : find_best_target(run);
    if (!target)
        return cli_refuse("%s has no connected replica that can be promoted. See redis-ha status.",
                          report->primary);
    if (!is_eligible(target))
        return refuse_target(run, target);
    if (target_accept(check_of(run, target), target->name, run->accepted_risk))
        return CLI_NOT_DONE;
    fflush(stdout);
    if (!preflight_decide(&preflight, &(struct change){.promoted = target->name},
                          run->preflight_flags))
        return refuse_unfit(run, target);
    run->is_verified =
        !check_of(run, target)->unknown && preflight_vouches_for(&preflight, target->name);
    run->from = text_format("%s", report->primary);
    run->to = text_format("%s", target->name);
    run->target_since_s = target->since_s;
    run->differences = target_all_differences(check_of(run, target));
    return CLI_DONE;
}

/* ---- Output ---- */

/* Describes a node that is not a connected replica of the primary. */
static const char *describe_non_replica(const struct report_node *node)
{
    if (node->presence == REPORT_OFFLINE)
        return "offline";
    if (node->presence == REPORT_SILENT)
        return "redis-watch is not running or does not respond";
    if (node->is_hung)
        return "Redis does not respond";
    if (node->status == PROTOCOL_STATUS_SYNCING)
        return "full sync in progress";
    return "not replicating";
}

static void print_plan(const struct switchover *run)
{
    const struct replica_lag *lag = lag_of(run, report_find(run->report, run->to));

    printf("%s is the primary. Switchover target: %s (%s).\n", run->from, run->to,
           lag_describe(lag));
    for_each_node (node, run->report) {
        if (str_eq(node->name, run->from) || str_eq(node->name, run->to))
            continue;
        if (is_connected_replica(node))
            printf("  %s: %s%s%s%s\n", node->name, lag_describe(lag_of(run, node)),
                   check_of(run, node)->risk == TARGET_SAFE ? "" : ", differs from the primary",
                   is_unfit(run, node) ? ", not fit to be the primary (see redis-ha check)" : "",
                   node->priority == 0 ? ", replica-priority 0" : "");
        else
            printf("  %s: %s\n", node->name, describe_non_replica(node));
    }
    if (lag_rank(lag) > 0)
        printf("Note: %s must catch up first. Writes continue in the meantime.\n", run->to);
    fflush(stdout);
}

/* Prints an event with the time at which this command observed it. */
static void print_event(const struct switchover *run, const char *node, const char *event)
{
    struct timespec now;

    if (!run->is_verbose)
        return;
    clock_gettime(CLOCK_REALTIME, &now);
    printf("%s.%03ld  %s %s\n", format_time((uint64_t)now.tv_sec, (uint64_t)now.tv_sec),
           now.tv_nsec / 1000000, node, event);
    fflush(stdout);
}

static void print_replicas(const struct switchover *run, struct lag_meter *meter)
{
    const struct report *report = run->report;

    printf("%s is now the primary.\n", run->to);
    for_each_node (node, report) {
        struct replica_lag lag;

        if (str_eq(node->name, run->to))
            continue;
        if (!is_connected_replica(node) || !cli_is_replicating(report, node)) {
            printf("  %s: %s\n", node->name, describe_non_replica(node));
            continue;
        }
        lag = lag_measure(meter, report, node, 0);
        printf("  %s: %s\n", node->name, lag_describe(&lag));
    }
}

/* ---- Conditions for cli_wait() ---- */

static bool has_stopped_writes(const struct report *report, const char *from)
{
    return !str_eq(report->primary, from) || !cli_accepts_writes(report);
}

static bool is_promoted_again(const struct report *report, const char *unused)
{
    return cli_accepts_writes(report) && !report->awaits_promote;
}

static bool accepts_writes(const struct report *report, const char *unused)
{
    return cli_accepts_writes(report);
}

/* Returns true if no other running server has yet to connect to the primary `to`. */
static bool has_all_replicas(const struct report *report, const char *to)
{
    for_each_node (node, report) {
        bool is_running = node->presence == REPORT_PRESENT && node->status != PROTOCOL_STATUS_DOWN;

        if (str_eq(node->name, to) || !is_running)
            continue;
        if (!cli_is_replicating(report, node))
            return false;
    }
    return true;
}

/* Returns true if the primary `to` has a replica, or if no other server is running. */
static bool has_replica_if_possible(const struct report *report, const char *to)
{
    for_each_node (node, report) {
        if (cli_is_replicating(report, node))
            return true;
    }
    return has_all_replicas(report, to);
}

/*
 * Returns true if clients can reach the new primary. Only then does redis-watch record the downtime
 * of the promotion.
 */
static bool is_reachable_for_clients(const struct report *report, const char *to)
{
    const struct report_promotion *promotion = facts_last_promotion(report);

    return str_eq(promotion->to, to) && promotion->downtime_ms != 0;
}

/* ---- The switchover ---- */

static int fail_other_primary(const struct switchover *run)
{
    return cli_fail(true, "%s is the primary instead of %s. Run the switchover again.",
                    run->report->primary, run->to);
}

/* Waits for the replicas and the client endpoints of the new primary. Returns an exit code. */
static int wait_until_complete(struct switchover *run)
{
    struct report *report = run->report;

    if (!str_eq(report->primary, run->to))
        return fail_other_primary(run);
    if (!cli_wait(report, REPLICA_MS, run->to, has_replica_if_possible))
        return cli_fail(true,
                        "%s accepts writes, but no replica is connected to it. If %s failed now, "
                        "writes would be lost. See redis-ha status.",
                        run->to, run->to);
    if (!cli_wait(report, ENDPOINT_MS, run->to, is_reachable_for_clients))
        return cli_fail(true,
                        "%s was promoted, but clients may not be able to reach it. See redis-ha "
                        "status.",
                        run->to);
    if (facts_last_promotion(report)->lost != 0)
        return cli_fail(true,
                        "%s is the primary, but the last writes to %s may be lost. See redis-ha "
                        "history.",
                        run->to, run->from);
    return CLI_DONE;
}

/* Confirms that the target is still the primary, and lists its replicas. Returns an exit code. */
static int confirm_and_list_replicas(struct switchover *run)
{
    struct report *report = run->report;
    const struct report_node *target;
    struct lag_meter meter;
    bool is_primary;

    (void)cli_wait(report, ALL_REPLICAS_MS, run->to, has_all_replicas);
    target = report_find(report, run->to);
    is_primary = str_eq(report->primary, run->to) && target;

    lag_meter_open(&meter, report->resource);
    if (is_primary && lag_meter_contradicts_primary(&meter, target))
        is_primary = false;
    if (is_primary)
        print_replicas(run, &meter);
    lag_meter_close(&meter);
    if (!is_primary)
        return cli_fail(true, "%s was promoted, but is no longer the primary. See redis-ha status.",
                        run->to);
    return CLI_DONE;
}

static int verify_and_report(struct switchover *run)
{
    const char *downtime;
    int rc = wait_until_complete(run);

    if (rc)
        return rc;
    downtime = format_duration(facts_last_promotion(run->report)->downtime_ms);
    if (!run->is_verbose) {
        printf("%s takes over from %s: write downtime %s\n", run->to, run->from, downtime);
        return CLI_DONE;
    }
    rc = confirm_and_list_replicas(run);
    if (rc)
        return rc;
    if (run->is_verified && !*run->differences)
        printf("Done. Write downtime was %s, and nothing was lost.\n", downtime);
    else
        printf("Done. Write downtime was %s, and %s has received every write.\n", downtime,
               run->to);
    if (!run->is_verified)
        printf("Warning: it is not confirmed that %s keeps all keys. See redis-ha check.\n",
               run->to);
    if (*run->differences)
        printf("Warning: %s does not run with the configuration of %s: %s.\n"
               "If users or settings differ, copy those of %s with:\nredis-ha sync --from %s\n",
               run->to, run->from, run->differences, run->from, shell_quoted(run->from));
    return CLI_DONE;
}

/* Explains why the primary was not demoted: the target failed, or else Pacemaker did not agree. */
static int refuse_not_demoted(const struct switchover *run)
{
    const struct report_node *target;
    const char *cause;
    bool stayed_eligible;

    if (!cli_query_report(run->report->resource, run->report))
        return CLI_NOT_DONE;
    target = report_find(run->report, run->to);
    stayed_eligible = target && is_eligible(target) && target->since_s == run->target_since_s;
    if (!stayed_eligible)
        return cli_refuse("replication to %s was interrupted, so %s is still the primary.", run->to,
                          run->from);
    cause = preflight_explain_blocked_promotion(run->report->resource, run->to);
    if (cause)
        return cli_refuse("Pacemaker did not move the primary role away from %s.\n%s\n"
                          "See redis-ha status.",
                          run->from, cause);
    return cli_refuse("Pacemaker did not move the primary role away from %s. A constraint may "
                      "prevent it:\n%s",
                      run->from, for_default_tool("pcs constraint --full", "crm configure show"));
}

static bool was_canceled(const struct switchover *run)
{
    const struct report *report = run->report;

    return report->canceled_switchovers > run->canceled_before &&
           str_eq(report->primary, run->from);
}

/* Returns true once the primary has stopped accepting writes or has canceled the switchover. */
static bool wait_for_demotion(struct switchover *run)
{
    struct deadline deadline = deadline_in(DEMOTE_MS);

    while (!has_stopped_writes(run->report, run->from) && !was_canceled(run)) {
        if (!deadline_sleep(deadline, POLL_MS))
            return false;
        (void)report_query(run->report->resource, REPORT_NOW, deadline, run->report);
    }
    return true;
}

/* Confirms that everything is as it was before a switchover that redis-watch has canceled. */
static int refuse_canceled(const struct switchover *run)
{
    bool is_settled = cli_wait(run->report, SETTLE_MS, nullptr, is_promoted_again);

    if (!is_settled || !str_eq(run->report->primary, run->from))
        return cli_fail(true,
                        "%s fell behind and the switchover was canceled, but Pacemaker has not "
                        "confirmed %s as the primary. See redis-ha status.",
                        run->to, run->from);
    /* Pacemaker restarts a virtual IP that is colocated with the primary. */
    if (!cli_wait_writable(run->report->resource, ENDPOINT_MS))
        return cli_fail(true,
                        "%s fell behind and the switchover was canceled, but clients cannot reach "
                        "%s again yet. See redis-ha status.",
                        run->to, run->from);
    return cli_refuse("%s fell behind at the last moment, so the switchover was canceled. %s is "
                      "still the primary and accepts writes. Try again.",
                      run->to, run->from);
}

/*
 * Requests the switchover and waits until it is complete. Pacemaker may restart the previous
 * primary after demoting it. If that is the local server, the local redis-watch is gone for a
 * second, which cli_wait() tolerates.
 */
static int switch_over(struct switchover *run)
{
    struct report *report = run->report;
    /* Only root may make the request, and another user should not have to wait to learn that. */
    int rc = geteuid() ? cli_refuse("a switchover requires root.")
                       : catch_up_wait(report, run->to, run->lock);
    const char *error;

    if (rc)
        return rc;
    run->canceled_before = report->canceled_switchovers;
    error = cli_watch_request(report->resource, CLI_REQUEST_SWITCHOVER, run->to);
    if (error)
        return cli_refuse("%s", error);
    if (!wait_for_demotion(run))
        return refuse_not_demoted(run);
    if (!was_canceled(run))
        print_event(run, run->from, "has stopped accepting writes");
    if (!cli_wait(report, PROMOTE_MS, nullptr, accepts_writes)) {
        if (!cli_query_report(report->resource, report))
            return CLI_FAILED;
        return cli_fail(true, "no server accepts writes. See redis-ha status.");
    }
    if (was_canceled(run))
        return refuse_canceled(run);
    print_event(run, report->primary, "accepts writes");
    return verify_and_report(run);
}

int cli_switch_to_best_replica(struct maintenance_lock *lock, bool is_forced, bool *other_took_over)
{
    struct report *report = &lock->report;
    struct switchover run = {.report = report,
                             .lock = lock,
                             .preflight_flags =
                                 PREFLIGHT_REPEATED | (is_forced ? PREFLIGHT_FORCED : 0),
                             .accepted_risk = is_forced ? TARGET_TOO_SMALL : TARGET_DIFFERS};
    int rc = choose_target(&run, nullptr);

    *other_took_over = false;
    if (rc)
        return rc;
    rc = switch_over(&run);
    if (rc == CLI_FAILED && cli_accepts_writes(report))
        *other_took_over = !str_eq(report->primary, run.to);
    return rc;
}

int cli_switchover(const struct cli_args *args)
{
    struct report report;
    struct switchover run = {.report = &report, .is_verbose = true, .differences = ""};
    bool is_forced = strlist_lookup(&args->options, "force");
    int rc;

    if (!cli_query_report(args->resource, &report) || cli_require_active(&report))
        return CLI_NOT_DONE;
    if (is_forced) {
        run.accepted_risk = TARGET_TOO_SMALL;
        run.preflight_flags = PREFLIGHT_FORCED;
    }
    rc = choose_target(&run, args->operand);
    if (rc)
        return rc;
    print_plan(&run);
    if (!strlist_lookup(&args->options, "dry-run"))
        return switch_over(&run);
    puts("This was a dry run. Nothing was changed.");
    return CLI_DONE;
}
