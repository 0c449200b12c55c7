// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The way to this node's redis-watch. It has two sockets: one tells all that it knows, to whoever
 * is in the group haclient; the other takes root's orders. Also finds the resource where --resource
 * is not given, and prints "Not done:" for all verbs.
 */
#include "cli/cli.h"

#include "config.h"
#include "redis/companion.h"
#include <glob.h>
#include <string.h>

#define ASK_MS  5000
#define LOOK_MS 20
#define FOLDER  RHA_RUN_DIR "/" REPORT_FOLDER "/"

int cli_end_because(bool changed, const char *why)
{
    fprintf(stderr, "%s%s\n", changed ? "Not done yet: " : "Not done: ", why);
    return changed ? CLI_WRONG : CLI_NOT_DONE;
}

struct words cli_resources(void)
{
    struct words names = {0};
    glob_t sockets = {0};

    (void)glob(FOLDER "*.sock", 0, NULL, &sockets);
    for (size_t i = 0; i < sockets.gl_pathc; i++) {
        const char *name = sockets.gl_pathv[i] + strlen(FOLDER);

        words_add(&names, strndup(name, strlen(name) - strlen(".sock")));
    }
    globfree(&sockets);
    return names;
}

const char *cli_find_resource(void)
{
    static struct words names; /* it ends with the program */

    names = cli_resources();
    if (names.count == 1)
        return names.word[0];
    if (names.count)
        fprintf(stderr, "redis-ha: there are several resources: %s. Add --resource ID.\n",
                kept(words_join((const char *const *)names.word, " ", " ")));
    else
        fprintf(stderr, "redis-ha: no redis-watch runs here%s on a node that runs Redis.\n",
                geteuid() == 0 ? ". Ask" : ", as far as this user can see. Ask as root, or");
    return NULL;
}

const char *cli_order(const char *resource, const char *order, const char *node)
{
    const struct ocf_context context = companion_context("redis", resource, "");
    char line[CALLERS_LINE];
    int rc = companion_exchange(&context, phrase("%s %s", order, node), deadline_in(ASK_MS), line);

    if (rc)
        return phrase("redis-watch gives no answer here: %s", strerror(-rc));
    if (str_starts(line, "done"))
        return NULL;
    return phrase("%s", line + (str_starts(line, "refused ") ? strlen("refused ") : 0));
}

bool cli_ask_report(const char *resource, struct report *report)
{
    int rc = report_ask(resource, REPORT_NOW, deadline_in(ASK_MS), report);

    if (rc)
        fprintf(stderr, "redis-ha: the redis-watch of %s gives no answer here: %s\n", resource,
                strerror(-rc));
    return rc == 0;
}

bool cli_wait(struct report *report, int64_t ms, const char *node,
              bool (*is_so)(const struct report *report, const char *node))
{
    struct deadline deadline = deadline_in(ms);

    while (!is_so(report, node)) {
        if (!deadline_pause(deadline, LOOK_MS))
            return false;
        (void)report_ask(report->resource, REPORT_NOW, deadline, report); /* else once more */
    }
    return true;
}

bool cli_follows(const struct report *report, const struct report_node *node)
{
    const struct report_node *primary = report_find(report, report->primary);

    return primary && node->presence == REPORT_HEARD && node->status == PROTOCOL_STATUS_REPLICA &&
           node->epoch == primary->epoch;
}

bool cli_takes_writes(const struct report *report)
{
    const struct report_node *primary = report_find(report, report->primary);

    return primary && primary->status == PROTOCOL_STATUS_PRIMARY;
}
