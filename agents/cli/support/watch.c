// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The way to this node's redis-watch. It has two sockets: one tells all that it knows, to whoever
 * is in the group haclient; the other takes root's orders. Also finds the resource where --resource
 * is not given, and prints "Not done:" for all verbs.
 */
#include "cli/support/cli.h"

#include "common/redis/watch_client.h"
#include "config.h"
#include <glob.h>
#include <string.h>

#define ASK_MS    5000
#define LOOK_MS   20
#define DIRECTORY RHA_RUN_DIR "/" REPORT_DIRECTORY "/"

int cli_end_because(bool changed, const char *why)
{
    fprintf(stderr, "%s%s\n", changed ? "Not done yet: " : "Not done: ", why);
    return changed ? CLI_FAILED : CLI_NOT_DONE;
}

struct strlist cli_resources(void)
{
    struct strlist names = {0};
    glob_t sockets = {0};

    (void)glob(DIRECTORY "*.sock", 0, NULL, &sockets);
    for (size_t i = 0; i < sockets.gl_pathc; i++) {
        const char *name = sockets.gl_pathv[i] + strlen(DIRECTORY);

        strlist_add(&names, strndup(name, strlen(name) - strlen(".sock")));
    }
    globfree(&sockets);
    return names;
}

const char *cli_find_resource(void)
{
    static struct strlist names; /* it ends with the program */

    names = cli_resources();
    if (names.count == 1)
        return names.item[0];
    if (names.count)
        fprintf(stderr, "redis-ha: there are several resources: %s. Add --resource ID.\n",
                text_own(strlist_join((const char *const *)names.item, " ", " ")));
    else
        fprintf(stderr, "redis-ha: no redis-watch runs here%s on a node that runs Redis.\n",
                geteuid() == 0 ? ". Ask" : ", as far as this user can see. Ask as root, or");
    return NULL;
}

const char *cli_watch_request(const char *resource, const char *order, const char *node)
{
    const struct ocf_context context = helper_context("redis", resource, "");
    char line[REQUEST_LINE_SIZE];
    int rc = helper_request(&context, text_format("%s %s", order, node), deadline_in(ASK_MS), line);

    if (rc)
        return text_format("redis-watch gives no answer here: %s", strerror(-rc));
    if (str_starts(line, "done"))
        return NULL;
    return text_format("%s", line + (str_starts(line, "refused ") ? strlen("refused ") : 0));
}

bool cli_query_report(const char *resource, struct report *report)
{
    int rc = report_query(resource, REPORT_NOW, deadline_in(ASK_MS), report);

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
        if (!deadline_sleep(deadline, LOOK_MS))
            return false;
        (void)report_query(report->resource, REPORT_NOW, deadline, report); /* else once more */
    }
    return true;
}

bool cli_is_replicating(const struct report *report, const struct report_node *node)
{
    const struct report_node *primary = report_find(report, report->primary);

    return primary && node->presence == REPORT_PRESENT && node->status == PROTOCOL_STATUS_REPLICA &&
           node->epoch == primary->epoch;
}

bool cli_accepts_writes(const struct report *report)
{
    const struct report_node *primary = report_find(report, report->primary);

    return primary && primary->status == PROTOCOL_STATUS_PRIMARY;
}
