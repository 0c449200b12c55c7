// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha restart: one server after the other, the primary last, after a lossless move. Pacemaker
 * stops and starts them; hold.c sees to that, and waits for each.
 */
#include "cli/cli.h"

#include "config.h"
#include "lib/process/run.h"
#include <string.h>

#define PACEMAKER_MS 10000
#define COMMAND_MS   (60 * 60 * 1000)
#define GOES_ON_MS   (60 * 60 * 1000) /* what was done before counts for so long */
#define NOTE_MAX     65536
#define SETTLE_MS    10000 /* Sentinels and HAProxies need a moment */
#define MOVES        3     /* a move can fail, and is asked for again */

struct restart {
    struct hold hold;
    const char *command; /* that --run has; "" */
    const char *only;    /* the node that was named; NULL: all */
    const char *former;  /* who led when this began */
    const char *note;    /* the path of a file: the command, then a line for each node of `done` */
    struct words done;   /* nodes whose servers are new */
    bool changed;
    bool has_failed; /* the command */
};

/* ---- what was done before ---- */

static void read_note(struct restart *run)
{
    const char *begin = phrase("%s\n", run->command);
    cleanup_free char *text = NULL;

    if (run->only || file_age_ms(run->note) > GOES_ON_MS ||
        file_read(run->note, NOTE_MAX, &text) < 0 || !str_starts(text, begin))
        return;
    words_split(text + strlen(begin), &run->done);
    for (size_t i = 0; i < run->done.count; i++)
        printf("%-14s was restarted before\n", run->done.word[i]);
}

static void note_done(struct restart *run, const char *node)
{
    words_add(&run->done, xstrdup(node));
    if (!run->only) /* else it is restarted once more */
        (void)file_write_atomic(
            run->note,
            phrase("%s\n%s\n", run->command,
                   kept(words_join((const char *const *)run->done.word, "\n", "\n"))),
            0600);
}

/* ---- who is where ---- */

static bool is_due(const struct restart *run, const struct report_node *node)
{
    return node->presence != REPORT_OFF && !words_have(&run->done, node->name) &&
           (!run->only || str_eq(run->only, node->name));
}

/* A replica that is up, and that the primary refuses: a restart may be its cure. */
static bool is_to_be_cured(const struct restart *run, const struct report_node *node)
{
    return is_due(run, node) && node->presence == REPORT_HEARD &&
           node->status == PROTOCOL_STATUS_DISCONNECTED;
}

/* Somebody else who is here, and neither leads nor follows. NULL: all is well. */
static const struct report_node *find_astray(const struct restart *run)
{
    const struct report *report = &run->hold.report;

    for_each_node (node, report) {
        if (node->presence != REPORT_OFF && !str_eq(node->name, report->primary) &&
            !cli_follows(report, node) && !is_to_be_cured(run, node))
            return node;
    }
    return NULL;
}

/* Who does not follow comes first, and the primary last. NULL: all are done. */
static const struct report_node *find_next(const struct restart *run)
{
    const struct report *report = &run->hold.report;
    const struct report_node *next = NULL;

    for_each_node (node, report) {
        if (is_to_be_cured(run, node))
            return node;
        if (is_due(run, node) && (!next || str_eq(next->name, report->primary)))
            next = node;
    }
    return next;
}

/* ---- one server ---- */

static bool goes_on(void *hold)
{
    return hold_goes_on(hold);
}

/* "n1 is new", "n2 and n3 are old". */
static const char *words_are(const struct words *nodes, const char *what)
{
    return phrase("%s %s %s", kept(words_join((const char *const *)nodes->word, ", ", " and ")),
                  nodes->count == 1 ? "is" : "are", what);
}

/* Where the command has done its work, and where not. Of others than a named node nothing is known.
 */
static const char *words_progress(const struct restart *run)
{
    cleanup_words struct words old = {0};

    for_each_node (node, &run->hold.report) {
        if (!words_have(&run->done, node->name))
            words_add(&old, xstrdup(node->name));
    }
    if (run->only)
        return "Nothing else was touched.";
    return phrase("Nothing else was touched; %s%s.",
                  run->done.count ? phrase("%s, ", words_are(&run->done, "new")) : "",
                  words_are(&old, "old"));
}

/* `what` has happened to it. */
static int end_at(struct restart *run, const char *node, const char *what)
{
    cleanup_gathered struct gathered gathered = {0};
    const struct facts_node *found;
    const char *why;

    putchar('\n');
    fflush(stdout);
    if (!hold_goes_on(&run->hold)) {
        fprintf(stderr, "Interrupted. Redis on %s comes back by itself.\n", node);
        return run->changed ? CLI_WRONG : CLI_NOT_DONE;
    }
    gather(run->hold.report.resource, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    found = facts_find(gathered.facts[0], node);
    why = found && !facts_follows(found) ? found->redis_trouble.why : "";
    fprintf(stderr, "Redis on %s %s%s%s\n", node, what, *why ? ": " : ".", why);
    if (run->has_failed)
        fprintf(stderr, "%s\n", words_progress(run));
    fprintf(stderr, "  Do now    Put that right, and type the same again: it goes on with %s.\n",
            node);
    return run->changed ? CLI_WRONG : CLI_NOT_DONE;
}

/* By the operator's own ssh, with his keys and rights there. It asks no questions, since nobody
 * would see them. NULL: it is done; else why not. */
static const char *run_there(struct restart *run, const char *node, const char *command)
{
    const char *const argv[] = {"ssh", "-o", "BatchMode=yes", "--", node, command, NULL};
    const struct run_how how = {
        .deadline = deadline_in(COMMAND_MS), .goes_on = goes_on, .data = &run->hold};
    cleanup_run struct run_result result = {0};
    int rc = run_program_as(&how, argv, &result);
    const char *why = rc ? strerror(-rc) : NULL;

    if (!rc && result.exit_code)
        why = phrase("%d: %s", result.exit_code, run_last_line(&result));
    return why;
}

static int restart_server(struct restart *run, const char *name)
{
    bool is_former = str_eq(name, run->former);
    const char *why = NULL;
    int64_t begun = clock_ms();

    printf("%-15s", is_former ? name : phrase("%s (replica)", name));
    fflush(stdout);
    run->changed = true;
    if (!hold_stop(&run->hold, false, name))
        return end_at(run, name, "did not stop");
    if (*run->command) {
        int64_t stopped = clock_ms();

        printf("stopped, ");
        fflush(stdout);
        why = run_there(run, name, run->command);
        run->has_failed = why;
        if (why)
            printf("command FAILED with %s, ", why);
        else
            printf("command done (%s), ", words_length((uint64_t)(clock_ms() - stopped)));
    }
    (void)hold_off(&run->hold, false, NULL); /* else that ends by itself */
    if (!hold_wait_back(&run->hold, name))
        return end_at(run, name, "did not come back");
    printf("%-42s%s\n",
           phrase("%s, follows %s%s", *run->command ? "back" : "restarted",
                  run->hold.report.primary, is_former ? "" : " again"),
           words_length((uint64_t)(clock_ms() - begun)));
    if (why)
        return end_at(run, name, "is back, without what the command was to do");
    note_done(run, name);
    fflush(stdout);
    return CLI_DONE;
}

/* ---- all ---- */

/* Before anything is touched. */
static int try_ssh(struct restart *run)
{
    const struct report *report = &run->hold.report;

    for_each_node (node, report) {
        const char *why = is_due(run, node) ? run_there(run, node->name, "true") : NULL;

        if (why)
            return cli_refuse("`ssh %s` fails here with %s\n"
                              "Without it, type on one node after the other, %s last:\n"
                              "%s && redis-ha restart NODE",
                              node->name, why, report->primary, run->command);
    }
    return CLI_DONE;
}

/* All have to be there before the next one is stopped. One that an earlier run has left is started,
 * and Pacemaker tries again where it has given a server up. */
static int gather_all(struct restart *run)
{
    const struct report_node *astray;

    if (!cli_ask_report(run->hold.report.resource, &run->hold.report))
        return run->changed ? CLI_WRONG : CLI_NOT_DONE;
    while ((astray = find_astray(run))) {
        const char *name = phrase("%s", astray->name); /* the report changes */

        if (astray->presence == REPORT_SILENT || astray->status == PROTOCOL_STATUS_DOWN)
            (void)hold_run((const char *const[]){"crm_resource", "--cleanup", "--resource",
                                                 run->hold.clone, "--node", name, NULL});
        if (!hold_wait_back(&run->hold, name))
            return end_at(run, name, "does not follow the primary");
    }
    return CLI_DONE;
}

static int move_role(struct restart *run, int *moves)
{
    int rc = cli_hand_over(&run->hold.report);

    run->changed |= rc != CLI_NOT_DONE;
    if (rc == CLI_WRONG && ++*moves < MOVES)
        return CLI_DONE;
    return rc && run->changed ? CLI_WRONG : rc;
}

static int restart_all(struct restart *run)
{
    const struct report_node *next;
    int rc, moves = 0;

    while (!(rc = gather_all(run)) && (next = find_next(run))) {
        const char *name = phrase("%s", next->name);

        rc = str_eq(name, run->hold.report.primary) ? move_role(run, &moves)
                                                    : restart_server(run, name);
        if (rc)
            return rc;
    }
    return rc;
}

static int begin(struct restart *run)
{
    if (run->only && !report_find(&run->hold.report, run->only))
        return cli_refuse("%s runs no Redis.", run->only);
    if (!cli_takes_writes(&run->hold.report))
        return cli_refuse("nobody takes writes. See redis-ha status.");
    run->former = phrase("%s", run->hold.report.primary);
    run->note = phrase(RHA_STATE_DIR "/redis/%s/restart", run->hold.report.resource);
    if (cli_require_save_fits(run->hold.report.resource))
        return CLI_NOT_DONE;
    read_note(run);
    return *run->command ? try_ssh(run) : CLI_DONE;
}

int cli_restart(const struct cli_words *words)
{
    const char *command = words_value(&words->options, "run");
    struct restart run = {.command = command ? command : "", .only = words->name};
    int rc = hold_begin(&run.hold, words->resource);

    rc = rc ? rc : begin(&run);
    rc = rc ? rc : restart_all(&run);
    hold_end(&run.hold);
    if (!rc && !run.only)
        (void)file_remove(run.note);
    words_clear(&run.done);
    return rc ? rc : cli_tell_state(words->resource, SETTLE_MS);
}
