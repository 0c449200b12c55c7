// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A scratch server says what the files mean, and redis-inspect finds the lines that they lack. A
 * second scratch server reads the edited copies, which must then lack nothing.
 */
#include "agents/redis/selfcheck/persist.h"

#include "agents/redis/selfcheck/private.h"
#include "lib/ha/redis_resource/messages/config_save.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/running/config_history.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include <string.h>

constexpr int QUERY_MS = 5000;
constexpr size_t SHOWN_MAX = 3500;    /* In bytes. The whole reply has to fit in one message. */
constexpr size_t SUBJECTS_MAX = 1000; /* In bytes, for each of the two lists. */
constexpr int SHOWN_LINE_MAX = 300;

struct persist {
    struct dump dump;
    const char *source; /* "HOST PORT" */
    struct strlist history;
    struct inspect_edits edits;
    struct persist_files files;
};

static const char *find_source(struct persist *run, const char *name)
{
    struct report report;
    const struct report_node *node;
    int rc = report_query(run->dump.context.instance, REPORT_NOW, deadline_in(QUERY_MS), &report);

    if (rc)
        return text_format("redis-watch does not respond: %s", strerror(-rc));
    node = report_find(&report, name);
    /* Any user of that node could be listening on the port of a server that is down. */
    if (!node || !report_has_dataset(node))
        return text_format("Redis on %s is down, loading or not responding", name);
    run->source = text_format("%s %d", node->host, node->port);
    return nullptr;
}

/* `files` has read the present files or their copies. The history is that of the present ones. */
static const char *plan(const struct persist *run, const struct dump *files,
                        struct inspect_edits *edits)
{
    cleanup_unprivileged struct unprivileged inspector = {.program = INSPECT_PROGRAM,
                                                          .reply_max = FILES_REPLY_MAX};
    cleanup_scratch_config struct scratch_config scratch = {};
    cleanup_secrets struct strlist request = {};
    struct scratch_result result;
    int rc;

    if (!files->server.conf)
        return text_format("Redis could not start: %s", files->server.conf_problem);
    result = scratch_try_config(files, &scratch);
    if (result.outcome == SCRATCH_FAILED)
        return text_format("the cluster could not start Redis: %s", result.reason);
    if (result.outcome != SCRATCH_LOADED)
        return text_format("the files cannot be tested: %s", result.reason);
    if (!scratch.settings.count)
        return "the files cannot be tested: the scratch server did not show its settings";
    inspect_request_files(&run->dump.server.endpoint, QUERY_MS, &request);
    strlist_add_value(&request, INSPECT_PRIMARY, run->source);
    describe_next_start(&files->server, &scratch, &request);
    describe_history(run->dump.server.conf, &run->history, &request);
    rc = inspect_plan_edits(&inspector, &request, edits);
    return rc ? text_format("the servers cannot be compared with the files: %s", strerror(-rc))
              : nullptr;
}

static const char *test_copies(const struct persist *run)
{
    cleanup_inspect_edits struct inspect_edits edits = {};
    struct dump copies = run->dump;
    const char *problem;

    copies.params.config = text_format("%s/0", run->files.copies);
    redis_server_open(&copies.server, &copies.context, &copies.params);
    problem = plan(run, &copies, &edits);
    redis_server_close(&copies.server);
    if (problem)
        return text_format("after the edit, %s", problem);
    if (!edits.edited.count)
        return nullptr;
    return text_format("after the edit, %.100s would still differ from the running server",
                       edits.edited.item[0]);
}

static const char *take_step(struct persist *run, const char *source, bool writes)
{
    const struct redis_server *server = &run->dump.server;
    const char *problem = find_source(run, source);

    config_history_load(&run->dump.context, &run->history);
    if (!problem)
        problem = plan(run, &run->dump, &run->edits);
    if (problem || !run->edits.lines.count)
        return problem;
    problem = persist_files_edit(&run->files, server, &run->edits.lines);
    if (!problem)
        problem = persist_files_check(&run->files, server);
    if (!problem)
        problem = persist_files_copy(&run->files, server);
    if (!problem)
        problem = test_copies(run);
    return problem || !writes ? problem : persist_files_write(&run->files);
}

static void print_pair(const char *name, const char *value)
{
    cleanup_free char *line = xstrdup(value);

    str_one_line(line);
    printf("%s=%s\n", name, line);
}

/* The settings are at the end of a list, so a flood of users does not displace them. */
static void print_subjects(const char *name, const struct strlist *subjects)
{
    size_t length = 0;

    for (size_t i = subjects->count; i-- > 0;) {
        length += strlen(name) + strlen("=\n") + strlen(subjects->item[i]);
        if (length <= SUBJECTS_MAX)
            print_pair(name, subjects->item[i]);
    }
}

static void print_lines(const struct persist *run)
{
    cleanup_strlist struct strlist lines = {};
    size_t shown = 0, length = 0;

    persist_files_describe(&run->files, &lines);
    for (size_t i = 0; i < run->edits.left.count; i++)
        strlist_append(&lines, run->edits.left.item[i], nullptr);
    for (; shown < lines.count && length < SHOWN_MAX; shown++) {
        const char *line = lines.item[shown];

        if (strlen(line) > SHOWN_LINE_MAX)
            line = text_format("%.*s ...", SHOWN_LINE_MAX, line);
        print_pair(CONFIG_SAVE_LINE, line);
        length += strlen(CONFIG_SAVE_LINE "=\n") + strlen(line);
    }
    if (shown < lines.count)
        print_pair(CONFIG_SAVE_LINE, text_format("and %zu more lines", lines.count - shown));
}

int persist_config(const char *resource, const char *source, bool writes)
{
    struct persist run = {};
    const char *problem = "the parameters of the resource cannot be read";

    if (dump_open(&run.dump, resource) == 0)
        problem = take_step(&run, source, writes);
    print_pair(problem ? CONFIG_SAVE_PROBLEM : CONFIG_SAVE_DONE, problem ? problem : "1");
    if (run.edits.left.count)
        print_pair(CONFIG_SAVE_LEFT, "1");
    print_subjects(CONFIG_SAVE_EDITED, &run.edits.edited);
    print_subjects(CONFIG_SAVE_PENDING, &run.edits.pending);
    print_lines(&run);
    persist_files_close(&run.files);
    strlist_clear(&run.history);
    inspect_edits_clear(&run.edits);
    redis_server_close(&run.dump.server);
    return problem ? EXIT_FAILURE : EXIT_SUCCESS;
}
