// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Waits for the target of a switchover for as long as its lag shrinks fast enough. This only keeps
 * a hopeless switchover from starting; redis-watch enforces the time limit of the pause.
 */
#include "agents/cli/verbs/promotion/catch_up.h"

#include "agents/cli/verbs/promotion/replica_lag.h"

constexpr int CATCH_UP_MS = 120000; /* The longest wait. */
constexpr int RATE_MS = 15000;      /* The progress is judged over periods of this length. */
constexpr int PRINT_MS = 2000;
constexpr int POLL_MS = 50;
/* A lag that is small but does not vanish is accepted after this many measurements in a row. */
constexpr int STEADY_COUNT = 3;

struct catch_up {
    struct report *report;
    const char *from, *to;
    struct deadline deadline;
    struct lag_meter meter;
    struct replica_lag lag; /* The latest measurement. */
    int close_count;        /* Consecutive measurements in which the target was close. */
    int64_t printed_ms;
    int64_t period_ms, period_bytes; /* The start of the present period, and the lag then. */
};

/* Measures the lag, and returns true if a pause would now be short. */
static bool measure(struct catch_up *run, const struct report_node *target)
{
    run->lag = lag_measure(&run->meter, run->report, target, PROTOCOL_CLOSE_MS);
    /* If the servers cannot be queried, only lag that redis-watch has noticed is waited for. */
    if (run->lag.source == LAG_REPORTED || run->lag.source == LAG_UNKNOWN)
        return target->lag_s <= 0;
    run->close_count = run->lag.is_close ? run->close_count + 1 : 0;
    return run->lag.keeps_up || run->close_count >= STEADY_COUNT;
}

static void print_progress(struct catch_up *run, const struct report_node *target)
{
    const char *age = "";

    if (run->printed_ms && clock_ms() < run->printed_ms + PRINT_MS)
        return;
    if (!run->printed_ms)
        printf("Waiting for %s to catch up. %s still accepts writes.\n", run->to, run->from);
    if (target->lag_s > 0)
        age = text_format(" (%s)", format_age((uint64_t)target->lag_s));
    printf("  %s: %s%s\n", run->to, lag_describe(&run->lag), age);
    fflush(stdout);
    run->printed_ms = clock_ms();
}

/* Returns why the target will not catch up before the deadline, or NULL if it may. */
static const char *judge_progress(struct catch_up *run)
{
    int64_t elapsed_ms = clock_ms() - run->period_ms;
    int64_t gained = run->period_bytes - run->lag.bytes;
    double needed_ms;

    if (run->period_ms && elapsed_ms < RATE_MS)
        return nullptr;
    if (run->period_ms) {
        if (gained <= 0)
            return text_format("has not reduced its lag in %s",
                               format_age((uint64_t)elapsed_ms / 1000));
        needed_ms = (double)run->lag.bytes / (double)gained * (double)elapsed_ms;
        if (needed_ms > (double)deadline_left_ms(run->deadline))
            return text_format("would need another %s", format_age((uint64_t)(needed_ms / 1000)));
    }
    run->period_ms = clock_ms();
    run->period_bytes = run->lag.bytes;
    return nullptr;
}

static int refuse_lag(const struct catch_up *run, const char *reason)
{
    return cli_refuse("%s is %s behind, and %s. %s is still the primary, and writes were not "
                      "paused.\nReduce the write load or repair the replication link, and try "
                      "again.",
                      run->to, format_bytes(run->lag.bytes), reason, run->from);
}

static int wait_for_target(struct catch_up *run, struct maintenance_lock *lock)
{
    for (;;) {
        const struct report_node *target = report_find(run->report, run->to);
        const char *reason;

        if (!str_eq(run->report->primary, run->from))
            return cli_refuse("%s is no longer the primary. See redis-ha status.", run->from);
        if (!target || target->is_hung || !cli_is_replicating(run->report, target))
            return cli_refuse("replication to %s was interrupted, so %s is still the primary.",
                              run->to, run->from);
        if (measure(run, target))
            return CLI_DONE;
        print_progress(run, target);
        reason = judge_progress(run);
        if (reason)
            return refuse_lag(run, reason);
        if (!deadline_sleep(run->deadline, POLL_MS))
            return refuse_lag(run, "has not caught up in time");
        if (lock && !lock_keep_alive(lock))
            return cli_refuse("interrupted. %s is still the primary.", run->from);
        if (!cli_query_report(run->report->resource, run->report))
            return CLI_NOT_DONE;
    }
}

int catch_up_wait(struct report *report, const char *to, struct maintenance_lock *lock)
{
    struct catch_up run = {.report = report,
                           .from = text_format("%s", report->primary),
                           .to = to,
                           .deadline = deadline_in(CATCH_UP_MS)};
    int rc;

    lag_meter_open(&run.meter, text_format("%s", report->resource));
    rc = wait_for_target(&run, lock);
    lag_meter_close(&run.meter);
    if (rc == CLI_DONE && run.printed_ms) {
        printf("%s has caught up.\n", to);
        fflush(stdout);
    }
    return rc;
}
