// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha status` says whether clients can write, and what to do if not. Its first line and its
 * exit code are those of a monitoring plugin. `redis-ha metrics` prints the same for Prometheus.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/render/render.h"
#include "agents/cli/rules/rules.h"
#include "lib/base/file.h"
#include <string.h>

constexpr int STATUS_PACEMAKER_MS = 3000;
constexpr int REFRESH_MS = 2000;
constexpr int SETTLE_POLL_MS = 500;
constexpr int SELFCHECKS_MS = 1000; /* An operator is not kept waiting for longer than this. */
constexpr int FAILOVER_S = 3;       /* A fast failover has ended after this time. */

/* The evaluated state of all selected resources. The arrays are indexed like `gathered.facts`. */
struct status {
    struct gathered gathered;
    struct findings findings[GATHER_MAX];
    struct view views[GATHER_MAX];
    size_t worst; /* The index of the resource in the worst state. */
};

static enum service_state status_state(const struct status *status)
{
    return findings_state(&status->findings[status->worst]);
}

/* Evaluates the facts again, and returns the number of findings that are not OK. */
static size_t count_problems(const struct facts *facts, struct findings *findings)
{
    size_t count = 0;

    findings_clear(findings);
    rules_evaluate(facts, findings);
    findings_reduce_to_status(findings);
    for_each_finding (finding, findings)
        count += finding->state != SERVICE_OK;
    return count;
}

/*
 * Applies the rules of `check` to the last self-checks. The nodes are asked only to confirm a
 * problem, or to fill a gap that would otherwise be reported as OK. An outage is reported at once.
 *
 * Only root can ask them. For a member of haclient, a problem lasts until the next result, and a
 * node without Redis knows nothing of the self-checks. Confirming a problem makes a remedy show at
 * once, and needs no list of the events that invalidate a result.
 *
 * Unlike `check`, this simulates a failover only if a constraint could keep the role off a node.
 */
static void evaluate(struct facts *facts, int64_t wait_ms, struct findings *findings)
{
    size_t known = count_problems(facts, findings), problems;

    /* These cost no time, and may have the cause of an outage and what its remedy needs. */
    gather_stored_selfchecks(facts);
    problems = count_problems(facts, findings);
    if (service_state_is_worse(findings_state(findings), SERVICE_DEGRADED) ||
        facts_ring_is_stalled(facts))
        return;
    if (!problems && facts_lack_selfcheck(facts)) {
        gather_recent_selfchecks(facts, SELFCHECK_INTERVAL_MS, wait_ms);
        problems = count_problems(facts, findings);
    }
    if (problems > known) {
        /*
         * A result counts as recent for twice the wait. For `metrics` that is the period of its
         * timer, so the timers of all nodes together cause one self-check in each period.
         */
        gather_recent_selfchecks(facts, 2 * (int)wait_ms, wait_ms);
        (void)count_problems(facts, findings);
    }
}

/* `wait_ms` limits each wait for the nodes' self-checks. */
static void status_open(struct status *status, const char *resource, enum remedy_tool tool,
                        int64_t wait_ms)
{
    gather_for_rules(resource, STATUS_PACEMAKER_MS, &status->gathered);
    for (size_t i = 0; i < status->gathered.count; i++) {
        evaluate(status->gathered.facts[i], wait_ms, &status->findings[i]);
        status->views[i] = (struct view){
            .facts = status->gathered.facts[i], .findings = &status->findings[i], .tool = tool};
        if (service_state_is_worse(findings_state(&status->findings[i]), status_state(status)))
            status->worst = i;
    }
}

static void status_close(struct status *status)
{
    for (size_t i = 0; i < status->gathered.count; i++)
        findings_clear(&status->findings[i]);
    gathered_clear(&status->gathered);
}
#define cleanup_status __attribute__((cleanup(status_close)))

/*
 * Prints one line for each resource. The worst resource comes first, because some readers see only
 * the first line.
 */
static void print_overview(const struct status *status)
{
    const char *worst = status->views[status->worst].facts->resource;

    print_headline(stdout, &status->views[status->worst], worst);
    for (size_t i = 0; i < status->gathered.count; i++) {
        if (i != status->worst)
            print_headline(stdout, &status->views[i], status->views[i].facts->resource);
    }
    printf("\n  For details, run: redis-ha --resource %s\n", shell_quoted(worst));
}

static void print_as_text(struct status *status, bool shows_all)
{
    bool is_single = status->gathered.count == 1;

    if (is_single)
        print_headline(stdout, &status->views[0], "");
    else
        print_overview(status);
    for (size_t i = 0; (is_single || shows_all) && i < status->gathered.count; i++) {
        status->views[i].shows_all = shows_all;
        print_details(stdout, &status->views[i]);
        if (shows_all)
            print_all_facts(stdout, status->views[i].facts);
    }
}

static void print_as_json(const struct status *status)
{
    json_auto_t *list = json_array();

    for (size_t i = 0; i < status->gathered.count; i++)
        json_array_append_new(list, view_to_json(&status->views[i]));
    if (status->gathered.count > 1)
        print_json(stdout, json_pack("{sO}", "resources", list));
    else
        print_json(stdout, json_incref(json_array_get(list, 0)));
}

static int print_status(const struct cli_args *args, bool clears_screen)
{
    cleanup_status struct status status = {};

    status_open(&status, args->resource, select_remedy_tool(&args->options), SELFCHECKS_MS);
    if (clears_screen)
        fputs(isatty(STDOUT_FILENO) ? "\033[H\033[J" : "\n", stdout);
    if (strlist_lookup(&args->options, "json"))
        print_as_json(&status);
    else
        print_as_text(&status, strlist_lookup(&args->options, "all"));
    fflush(stdout);
    return (int)status_state(&status);
}

int cli_status(const struct cli_args *args)
{
    bool repeats = strlist_lookup(&args->options, "watch");

    for (;;) {
        int code = print_status(args, repeats);

        if (!repeats || ferror(stdout) || !deadline_sleep(deadline_in(INT64_MAX), REFRESH_MS))
            return code;
        text_free_all();
    }
}

bool cli_wait_writable(const char *resource, int64_t timeout_ms)
{
    struct deadline deadline = deadline_in(timeout_ms);

    do {
        cleanup_status struct status status = {};

        status_open(&status, resource, TOOL_PCS, SELFCHECKS_MS);
        if (!service_state_is_worse(status_state(&status), SERVICE_DEGRADED))
            return true;
    } while (deadline_sleep(deadline, SETTLE_POLL_MS));
    return false;
}

int cli_print_state(const char *resource, int64_t settle_ms)
{
    struct deadline deadline = deadline_in(settle_ms);

    for (;;) {
        cleanup_status struct status status = {};

        status_open(&status, resource, TOOL_PCS, SELFCHECKS_MS);
        if (status_state(&status) != SERVICE_OK && deadline_sleep(deadline, SETTLE_POLL_MS))
            continue;
        print_headline(stdout, &status.views[status.worst], "");
        return service_state_is_worse(status_state(&status), SERVICE_DEGRADED) ? CLI_FAILED
                                                                               : CLI_DONE;
    }
}

/*
 * Writes the metrics file atomically. The collector's directory usually belongs to its own user,
 * who could replace it with a link.
 */
static int write_metrics(const char *path, const char *text)
{
    const char *name;
    cleanup_close int directory = cli_open_parent(path, &name);
    int rc;

    if (directory < 0)
        return CLI_NOT_DONE;
    rc = file_write_unsynced(text_format("/proc/self/fd/%d/%s", directory, name), text, 0644);
    if (rc < 0)
        return cli_refuse("cannot write %s: %s", path, strerror(-rc));
    return CLI_DONE;
}

/* Returns true if a resource may be in a failover that is about to end. */
static bool may_be_in_failover(const struct status *status)
{
    for (size_t i = 0; i < status->gathered.count; i++) {
        const struct facts *facts = status->gathered.facts[i];
        uint64_t since_s = status->findings[i].down_since_s;
        bool has_lasted = since_s && facts->now_s > since_s + FAILOVER_S;

        if (facts->watch == FACTS_RESPONDED && !has_lasted &&
            service_state_is_worse(findings_state(&status->findings[i]), SERVICE_DEGRADED))
            return true;
    }
    return false;
}

/*
 * A sample stands until the next run, and raises an alert. So slow nodes get the time to confirm a
 * problem, and an outage that may just have begun is reported only if a second sample shows it too.
 */
static void open_confirmed_status(struct status *status, enum remedy_tool tool)
{
    status_open(status, nullptr, tool, GATHER_SELFCHECKS_MS);
    if (!may_be_in_failover(status))
        return;
    status_close(status);
    *status = (struct status){};
    (void)deadline_sleep(deadline_in(INT64_MAX), FAILOVER_S * INT64_C(1000));
    status_open(status, nullptr, tool, GATHER_SELFCHECKS_MS);
}

int cli_metrics(const struct cli_args *args)
{
    const char *path = strlist_lookup(&args->options, "output");
    cleanup_status struct status status = {};
    cleanup_free char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    open_confirmed_status(&status, select_remedy_tool(&args->options));
    print_metrics(out, status.views, status.gathered.count);
    xclose_memstream(out);
    if (path)
        return write_metrics(path, text);
    fputs(text, stdout);
    return CLI_DONE;
}
