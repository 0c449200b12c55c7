// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha sync: copies the run-time users and settings of one server, the source, to the others.
 *
 * Nothing tells which server is right: after a failover or a restart, the primary may lack a user
 * or have a retired password. A first pass therefore finds the changes that cannot be taken back or
 * that alter who can log in, and the second makes only those that the operator has confirmed.
 *
 * With --save, all nodes test the edits of their files before any server is changed, and make them
 * once all servers match.
 *
 * redis-inspect talks to the servers, without privileges; see inspect/sync.c.
 */
#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/maintenance/sync_save.h"
#include "agents/cli/verbs/safeguards/preflight.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/scratch/dump.h"

#include <string.h>
#include <unistd.h>

constexpr int TARGET_MS = 120000;   /* This is ample for copying tens of thousands of users. */
constexpr int REPLY_MAX = 16 << 20; /* In bytes. */

struct sync {
    struct dump dump;
    struct report report;
    bool is_dry_run, saves;
    bool is_all_confirmed;
    struct strlist to_confirm; /* The lines that describe the changes which need confirmation. */
    const char *primary_name, *source_name;
    struct report_node source;
    struct unprivileged inspector;
    struct sync_save_result saved;
    bool has_changed;   /* A server was changed, or may have been. */
    bool is_incomplete; /* A difference remains, or something could not be compared. */
};

/* ---- One target ---- */

static void add_flag(struct strlist *request, const char *name, bool is_set)
{
    if (is_set)
        strlist_add(request, xasprintf("%s=1", name));
}

static void describe_target(const struct sync *run, const struct report_node *node,
                            struct strlist *request)
{
    const struct report_comparison *comparison = &node->comparison;
    const char *prefix = text_format("%s: ", node->name);

    add_flag(request, INSPECT_SYNC_IS_PRIMARY, str_eq(node->name, run->primary_name));
    add_flag(request, INSPECT_SYNC_WAS_COMPARED,
             *comparison->primary && comparison->unknown != REPORT_UNKNOWN_ALL);
    add_flag(request, INSPECT_SYNC_ALL_CONFIRMED, run->is_all_confirmed);
    for (size_t i = 0; i < run->to_confirm.count; i++) {
        const char *line = run->to_confirm.item[i];

        if (str_starts(line, prefix))
            strlist_add(request, xasprintf(INSPECT_SYNC_LINE "=%s", line + strlen(prefix)));
    }
}

/* Has redis-inspect take a step, and appends its lines. Returns NULL, or why it could not. */
static const char *take_step(struct sync *run, const char *step, const struct report_node *node,
                             struct strlist *lines)
{
    struct redis_endpoint target = dump_endpoint(&run->dump, node);
    cleanup_secrets struct strlist request = {};
    cleanup_strlist struct strlist reply = {};
    const char *problem;
    int rc;

    inspect_request_sync(&target, run->source.host, run->source.port, step, &request);
    if (!str_eq(run->source_name, run->primary_name))
        strlist_add(&request, xasprintf(INSPECT_SYNC_LABEL "=%s", run->source_name));
    describe_target(run, node, &request);
    rc = unprivileged_call(&run->inspector, &request, deadline_in(TARGET_MS), &reply);
    if (str_eq(step, INSPECT_STEP_COPY) && (rc || strlist_lookup(&reply, INSPECT_SYNC_CHANGED)))
        run->has_changed = true;
    if (rc)
        return text_format("redis-inspect has failed: %s", strerror(-rc));
    if (strlist_lookup(&reply, INSPECT_SYNC_INCOMPLETE))
        run->is_incomplete = true;
    for (size_t i = 0; i < reply.count; i++) {
        if (str_starts(reply.item[i], INSPECT_SYNC_LINE "="))
            strlist_add(lines, xasprintf("%s: %s", node->name, strchr(reply.item[i], '=') + 1));
    }
    problem = strlist_lookup(&reply, INSPECT_SYNC_SOURCE_PROBLEM);
    return problem ? text_format("cannot query Redis on %s: %s", run->source_name, problem)
                   : nullptr;
}

/* Collects the changes that need confirmation. The second pass reports any problem. */
static void survey_target(struct sync *run, const struct report_node *node)
{
    if (report_has_dataset(node))
        (void)take_step(run, INSPECT_STEP_SURVEY, node, &run->to_confirm);
}

static void print_problem(struct sync *run, const char *node, const char *problem)
{
    printf("%s: %s\n", node, problem);
    run->is_incomplete = true;
}

static void sync_target(struct sync *run, const struct report_node *node)
{
    cleanup_strlist struct strlist lines = {};
    const char *error;

    /* Any user of that node could be listening on the port of a server that is down. */
    if (!report_has_dataset(node)) {
        print_problem(run, node->name, "skipped: Redis is down, loading or not responding");
        return;
    }
    if (node->comparison.has_rejected_writes)
        print_problem(run, node->name, "its dataset lacks rejected writes; see redis-ha status");
    error =
        take_step(run, run->is_dry_run ? INSPECT_STEP_DRY_RUN : INSPECT_STEP_COPY, node, &lines);
    for (size_t i = 0; i < lines.count; i++)
        puts(lines.item[i]);
    if (error)
        print_problem(run, node->name, error);
}

/* ---- The whole run ---- */

static bool are_all_compared(const struct report *report, const char *unused)
{
    for_each_node (node, report) {
        if (cli_is_replicating(report, node) && !*node->comparison.primary)
            return false;
    }
    return true;
}

static void visit_targets(struct sync *run,
                          void (*visit)(struct sync *run, const struct report_node *node))
{
    for_each_node (node, &run->report) {
        if (!str_eq(node->name, run->source_name))
            visit(run, node);
    }
}

static bool has_same_primary(struct sync *run)
{
    return cli_query_report(run->dump.context.instance, &run->report) &&
           str_eq(run->report.primary, run->primary_name);
}

/* Returns an exit code, which is CLI_DONE if the changes may be made. */
static int confirm(struct sync *run)
{
    const struct report_node *source;
    int rc;

    visit_targets(run, survey_target);
    if (!run->to_confirm.count)
        return CLI_DONE;
    for (size_t i = 0; i < run->to_confirm.count; i++)
        puts(run->to_confirm.item[i]);
    printf("What is deleted or overwritten may be the last copy, and a password that only %s has\n"
           "may be a retired one. If another server is right, use `redis-ha sync --from NODE`.\n",
           run->source_name);
    fflush(stdout);
    if (!isatty(STDIN_FILENO))
        return cli_refuse("there is no terminal to confirm these changes on. Nothing was changed.\n"
                          "To accept them, repeat the command with --yes.");
    rc = cli_confirm("sync");
    if (rc)
        return rc;
    if (!has_same_primary(run))
        return cli_refuse("%s may no longer be the primary. Nothing was changed.",
                          run->primary_name);
    /* Any user of that node could be listening for the password by now. */
    source = report_find(&run->report, run->source_name);
    if (!source || !report_has_dataset(source))
        return cli_refuse("Redis on %s has stopped responding. Nothing was changed.",
                          run->source_name);
    return CLI_DONE;
}

static int save(struct sync *run)
{
    cleanup_gathered struct gathered gathered = {};
    bool is_complete = sync_save_write(&run->report, run->source_name, &run->saved);

    run->has_changed |= run->saved.has_changed;
    /* The status would otherwise show the differences until the next self-checks. */
    gather(run->report.resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    gather_selfchecks(gathered.facts[0]);
    if (!is_complete)
        return cli_fail(run->has_changed, "not every node has saved its files. Fix the cause "
                                          "above, and run the command again.");
    return CLI_DONE;
}

static int conclude(struct sync *run)
{
    if (run->is_dry_run) {
        if (run->saves)
            (void)sync_save_try(&run->report, run->source_name, true);
        puts("This was a dry run. Nothing was changed.");
        return CLI_DONE;
    }
    if (run->has_changed && !run->saves)
        puts("Note: redis.conf and the ACL file were not changed. A server that restarts returns "
             "to what\nits files say. To change those too, add --save.");
    fflush(stdout);
    if (run->is_incomplete)
        return cli_fail(run->has_changed, "not every server matches %s%s. See above.",
                        run->source_name, run->saves ? ", so no file was changed" : "");
    if (run->saves && save(run))
        return run->has_changed ? CLI_FAILED : CLI_NOT_DONE;
    cli_wait_for_no_difference(&run->report);
    if (!has_same_primary(run))
        return cli_fail(run->has_changed, "%s may no longer be the primary. See redis-ha status.",
                        run->primary_name);
    printf("Done. All servers have the users and settings of %s.\n", run->source_name);
    if (run->saves)
        printf("So do their files%s.\n",
               run->saved.has_left ? ", except for what is listed above as not changed" : "");
    return CLI_DONE;
}

/* Reads the server on `from`, or the primary if that is NULL. Returns an exit code. */
static int open_source(struct sync *run, const char *from)
{
    const struct report_node *primary = report_find(&run->report, run->report.primary);
    const struct report_node *source = from ? report_find(&run->report, from) : primary;
    const char *error;

    if (from && !source)
        return cli_refuse_node(&run->report, from);
    if (run->report.state != REPORT_HAS_PRIMARY || !primary || !report_has_dataset(primary))
        return cli_refuse("there is no primary. See redis-ha status.");
    if (!report_has_dataset(source))
        return cli_refuse("Redis on %s is down, loading or not responding.", source->name);
    run->primary_name = text_format("%s", primary->name);
    run->source_name = text_format("%s", source->name);
    run->source = *source; /* The report is read again. */
    error = take_step(run, INSPECT_STEP_READ, source, &run->to_confirm);
    if (error)
        return cli_refuse("%s.", error);
    printf("Copying from %s, %s.\n", source->name, source == primary ? "the primary" : "a replica");
    return CLI_DONE;
}

static int sync_all(struct sync *run, const char *from)
{
    int rc;

    (void)cli_wait(&run->report, CLI_COMPARISON_MS, nullptr, are_all_compared);
    rc = open_source(run, from);
    if (rc)
        return rc;
    if (run->saves && !run->is_dry_run && !sync_save_try(&run->report, run->source_name, false))
        return refuse_unchanged("not every node can save its files");
    if (!run->is_dry_run && !run->is_all_confirmed && confirm(run))
        return CLI_NOT_DONE;
    visit_targets(run, sync_target);
    return conclude(run);
}

int cli_sync(const struct cli_args *args)
{
    struct sync run = {
        .inspector = {.program = cli_helper_program("redis-inspect"), .reply_max = REPLY_MAX},
        .is_dry_run = strlist_lookup(&args->options, "dry-run"),
        .saves = strlist_lookup(&args->options, "save"),
        .is_all_confirmed = strlist_lookup(&args->options, "yes")};
    int rc;

    if (!cli_query_report(args->resource, &run.report))
        return CLI_NOT_DONE;
    rc = cli_open_dump(&run.dump, args->resource);
    if (rc)
        return rc;
    (void)preflight_allows(args->resource, &(struct change){.copies_settings = true}, 0);
    rc = sync_all(&run, strlist_lookup(&args->options, "from"));
    strlist_clear(&run.to_confirm);
    unprivileged_close(&run.inspector);
    redis_server_close(&run.dump.server);
    return rc;
}
