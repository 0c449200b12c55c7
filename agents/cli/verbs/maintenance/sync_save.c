// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The messages are described in lib/ha/redis_resource/messages/config_save.h.
 */
#include "agents/cli/verbs/maintenance/sync_save.h"

#include "agents/cli/support/group_request.h"
#include "lib/ha/redis_resource/messages/config_save.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/text/format.h"
#include <string.h>

constexpr int MARGIN_MS = 2000;

struct step {
    const struct report *report;
    struct config_save_request request;
    struct strlist replies[NODES_MAX]; /* Indexed like the nodes of the report. */
};

static struct strlist *reply_of(struct step *step, const struct report_node *node)
{
    return &step->replies[node - step->report->nodes];
}

/* Stores a message if it is a node's reply. Returns true in that case. */
static bool store(struct step *step, const char *text)
{
    cleanup_strlist struct strlist pairs = {};
    const struct report_node *node;
    char name[NODE_NAME_SIZE];

    if (!config_save_read_reply(text, step->report->resource, &step->request, name, &pairs))
        return false;
    node = report_find(step->report, name);
    if (!node || reply_of(step, node)->count)
        return false;
    strlist_append(&pairs, "", nullptr); /* Even an empty reply is one. */
    *reply_of(step, node) = pairs;
    pairs = (struct strlist){};
    return true;
}

static bool on_message(void *data, const char *text, FILE *out)
{
    struct step *step = data;

    if (store(step, text))
        fprintf(out, "%s\n\n", text);
    for_each_node (node, step->report) {
        if (!reply_of(step, node)->count)
            return true;
    }
    return false;
}

static void step_take(struct step *step, const char *name, const char *source)
{
    cleanup_free char *request = nullptr, *replies = nullptr;
    struct progress progress = progress_start();
    const char *rest;

    snprintf(step->request.step, sizeof(step->request.step), "%s", name);
    snprintf(step->request.source, sizeof(step->request.source), "%s", source);
    if (random_hex(step->request.id, sizeof(step->request.id)))
        return;
    request = config_save_write_request(step->report->resource, &step->request);
    rest = replies =
        group_request(request, CONFIG_SAVE_MS + MARGIN_MS, &progress, on_message, step);
    for (char *reply; (reply = str_paragraph(&rest)); free(reply))
        (void)store(step, reply + strspn(reply, "\n"));
}

static void step_clear(struct step *step)
{
    for (size_t i = 0; i < ARRAY_SIZE(step->replies); i++)
        strlist_clear(&step->replies[i]);
}
#define cleanup_step __attribute__((cleanup(step_clear)))

static void print_values(const struct strlist *reply, const char *name, const char *prefix)
{
    cleanup_strlist struct strlist values = {};

    strlist_lookup_all(reply, name, &values);
    for (size_t i = 0; i < values.count; i++)
        printf("%s%s\n", prefix, values.item[i]);
}

/* Returns why the node has not finished the step, or NULL. */
static const char *find_problem(const struct strlist *reply)
{
    if (!reply->count)
        return "its redis-watch has not replied; it may be busy with this command, or too old";
    if (strlist_lookup(reply, CONFIG_SAVE_DONE))
        return nullptr;
    if (strlist_lookup(reply, CONFIG_SAVE_PROBLEM))
        return strlist_lookup(reply, CONFIG_SAVE_PROBLEM);
    return "redis-selfcheck has not finished";
}

/* After a restart of some servers, only the others still know that an edit is the operator's. */
static const char *find_reverted_edit(struct step *step, const struct strlist *reply)
{
    for_each_node (other, step->report) {
        cleanup_strlist struct strlist pending = {};

        strlist_lookup_all(reply_of(step, other), CONFIG_SAVE_PENDING, &pending);
        for (size_t i = 0; i < pending.count; i++) {
            if (strlist_contains(reply, text_format(CONFIG_SAVE_EDITED "=%s", pending.item[i])))
                return text_format(
                    "its files would get the running value of %s, but those of %s "
                    "have an edit of it. Apply that with redis-ha restart, or undo it",
                    pending.item[i], other->name);
        }
    }
    return nullptr;
}

static bool are_all_running(const struct report *report)
{
    bool is_complete = true;

    for_each_node (node, report) {
        if (report_has_dataset(node))
            continue;
        printf("%s: cannot save: Redis is down, loading or not responding\n", node->name);
        is_complete = false;
    }
    return is_complete;
}

bool sync_save_try(const struct report *report, const char *source, bool shows_edits)
{
    cleanup_step struct step step = {.report = report};
    bool is_possible = true;

    if (!are_all_running(report))
        return false;
    step_take(&step, CONFIG_SAVE_TRY, source);
    for_each_node (node, report) {
        const struct strlist *reply = reply_of(&step, node);
        const char *problem = find_problem(reply);

        if (!problem)
            problem = find_reverted_edit(&step, reply);
        if (shows_edits || problem)
            print_values(reply, CONFIG_SAVE_LINE, text_format("%s: ", node->name));
        if (problem)
            printf("%s: cannot save: %s\n", node->name, problem);
        else if (shows_edits && !strlist_lookup(reply, CONFIG_SAVE_LINE))
            printf("%s: its files need no edit\n", node->name);
        is_possible &= !problem;
    }
    return is_possible;
}

bool sync_save_write(const struct report *report, const char *source,
                     struct sync_save_result *result)
{
    cleanup_step struct step step = {.report = report};
    bool is_complete = true;

    step_take(&step, CONFIG_SAVE_WRITE, source);
    for_each_node (node, report) {
        const struct strlist *reply = reply_of(&step, node);
        const char *problem = find_problem(reply);
        bool has_saved = strlist_lookup(reply, CONFIG_SAVE_CHANGED);
        bool is_unknown = problem && !strlist_lookup(reply, CONFIG_SAVE_PROBLEM);

        if (!problem)
            print_values(reply, CONFIG_SAVE_LINE, text_format("%s: ", node->name));
        print_values(reply, CONFIG_SAVE_CHANGED, text_format("%s: saved ", node->name));
        if (is_unknown)
            printf("%s: it is unknown whether its files were saved: %s\n", node->name, problem);
        else if (problem)
            printf("%s: no %sfile was saved: %s\n", node->name, has_saved ? "other " : "", problem);
        else if (!has_saved)
            printf("%s: its files need no edit\n", node->name);
        result->has_changed |= has_saved || is_unknown;
        result->has_left |= strlist_lookup(reply, CONFIG_SAVE_LEFT) != nullptr;
        is_complete &= !problem;
    }
    return is_complete;
}
