// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The client side of the local redis-watch, which has two sockets. The status socket serves its
 * report to root and the group haclient, and the control socket accepts commands from root.
 */
#include "agents/cli/support/cli.h"

#include "config.h"
#include "lib/base/socket.h"
#include "lib/ha/scratch/dump.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <glob.h>
#include <string.h>

constexpr int REQUEST_MS = 5000;
constexpr int RING_PROBE_MS = 1000;
constexpr int STALL_MS = 2500; /* A shorter stall only delays a verb. */
constexpr int POLL_MS = 20;

/* A reply on the control socket begins with one of these keywords. */
#define REPLY_ACCEPTED "done"
#define REPLY_REFUSED  "refused "

int cli_print_failure(bool changed, const char *reason)
{
    fflush(stdout);
    fprintf(stderr, "%s%s\n", changed ? "Not completed: " : "Not done: ", reason);
    return changed ? CLI_FAILED : CLI_NOT_DONE;
}

int cli_open_dump(struct dump *dump, const char *resource)
{
    int rc = dump_open(dump, resource);

    if (rc)
        return cli_refuse("the parameters of %s cannot be read on this node: %s", resource,
                          strerror(-rc));
    return CLI_DONE;
}

/*
 * Returns true if the socket was left by a deleted resource. A socket outlives its redis-watch. If
 * nothing listens on it, only the CIB can tell a deleted resource from one that is merely stopped
 * on this node.
 */
static bool is_socket_of_deleted_resource(const char *path, const char *resource)
{
    cleanup_close int fd = fd_unix_connect(path);
    cleanup_strlist struct strlist configured = {};

    if (fd != -ECONNREFUSED)
        return false;
    if (cib_resources_of("redis", deadline_in(CIB_QUERY_MS), &configured) < 0)
        return false;
    return !strlist_contains(&configured, resource);
}

struct strlist cli_local_resources(void)
{
    struct strlist names = {};
    glob_t sockets = {};

    (void)glob(REPORT_SOCKET_DIRECTORY "*.sock", 0, nullptr, &sockets);
    for (size_t i = 0; i < sockets.gl_pathc; i++) {
        const char *name = sockets.gl_pathv[i] + strlen(REPORT_SOCKET_DIRECTORY);
        cleanup_free char *resource = xstrndup(name, strlen(name) - strlen(".sock"));

        if (!is_socket_of_deleted_resource(sockets.gl_pathv[i], resource))
            strlist_add(&names, steal_pointer(&resource));
    }
    globfree(&sockets);
    return names;
}

const char *cli_find_resource(void)
{
    static struct strlist names; /* The result must stay valid until the program exits. */

    names = cli_local_resources();
    if (names.count == 1)
        return names.item[0];
    if (names.count)
        fprintf(stderr,
                "redis-ha: there are several resources: %s. Select one with --resource ID.\n",
                text_join(&names, " "));
    else if (geteuid() == 0)
        fputs("redis-ha: redis-watch is not running on this node. Use a node that runs Redis.\n",
              stderr);
    else
        fputs("redis-ha: no redis-watch is visible to this user. Run the command as root, on a "
              "node that runs Redis.\n",
              stderr);
    return nullptr;
}

const char *cli_watch_request(const char *resource, const char *command, const char *node)
{
    const struct ocf_context context = helper_context("redis", resource, "");
    char reply[REQUEST_LINE_SIZE];
    int rc = helper_request(&context, text_format("%s %s", command, node), deadline_in(REQUEST_MS),
                            reply);

    if (rc)
        return text_format("redis-watch does not respond on this node: %s", strerror(-rc));
    if (str_starts(reply, REPLY_ACCEPTED))
        return nullptr;
    if (str_starts(reply, REPLY_REFUSED))
        return text_format("%s", reply + strlen(REPLY_REFUSED));
    return text_format("%s", reply);
}

/* Returns true, and fills in the report, if the local redis-watch is that of a proxy node. */
static bool query_proxy_report(const char *resource, struct report *report)
{
    if (report_query(resource, REPORT_NOW, deadline_in(RING_PROBE_MS), report) < 0)
        return false;
    for (size_t i = 0; i < report->proxy_count; i++) {
        if (str_eq(report->proxies[i].name, report->node))
            return true;
    }
    return false;
}

static const char *suggest_server(const struct report *report)
{
    if (*report->primary)
        return report->primary;
    for_each_node (node, report) {
        if (node->presence == REPORT_PRESENT)
            return node->name;
    }
    return report->node_count ? report->nodes[0].name : nullptr;
}

int cli_require_server(const char *verb)
{
    cleanup_strlist struct strlist resources = cli_local_resources();
    struct report report;
    const char *server;

    if (!resources.count || !query_proxy_report(resources.item[0], &report))
        return CLI_DONE;
    server = suggest_server(&report);
    return cli_refuse("%s is a proxy node. Run `redis-ha %s` on a server%s%s.", report.node, verb,
                      server ? ", such as " : "", server ? server : "");
}

static bool reports_stall(const struct report *report)
{
    for_each_node (node, report) {
        if (node->peer.stalls_ring)
            return true;
    }
    for (size_t i = 0; i < report->proxy_count; i++) {
        if (report->proxies[i].peer.stalls_ring)
            return true;
    }
    return false;
}

static bool is_ring_stalled(const struct strlist *resources)
{
    for (size_t i = 0; i < resources->count; i++) {
        const struct ocf_context context = helper_context("redis", resources->item[i], "");
        char reply[REQUEST_LINE_SIZE];
        int rc = helper_request(&context, "ring 0", deadline_in(RING_PROBE_MS), reply);
        struct report report;

        free((char *)context.run_dir);
        free((char *)context.state_dir);
        if (rc == 0 && str_starts(reply, REPLY_ACCEPTED))
            return str_starts(reply, REPLY_ACCEPTED " changing");
        /* The redis-watch of a proxy node does not know that request. */
        if (rc != -ETIMEDOUT && query_proxy_report(resources->item[i], &report))
            return reports_stall(&report);
    }
    return false;
}

int cli_require_ring(void)
{
    cleanup_strlist struct strlist resources = cli_local_resources();
    struct deadline deadline = deadline_in(STALL_MS);

    while (is_ring_stalled(&resources)) {
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_refuse("Corosync is stalled. Nothing was changed.\nRun `redis-ha status`, "
                              "and try again when "
                              "Corosync has formed a new membership.");
    }
    return CLI_DONE;
}

const char *cli_node_name(const char *name)
{
    cleanup_strlist struct strlist resources = cli_local_resources();
    const char *match = name;
    struct report report;

    for (size_t i = 0; i < resources.count; i++) {
        if (report_query(resources.item[i], REPORT_NOW, deadline_in(RING_PROBE_MS), &report))
            continue;
        if (report_find(&report, name))
            return name;
        for_each_node (node, &report) {
            if (strcasecmp(node->name, name) == 0)
                match = text_format("%s", node->name);
        }
    }
    return match;
}

const char *cli_no_such_resource(void)
{
    cleanup_strlist struct strlist configured = {};

    if (cib_resources_of("redis", deadline_in(CIB_QUERY_MS), &configured) || !configured.count)
        return "this cluster has no such ocf:redis-ha:redis resource";
    return text_format("this cluster has no such ocf:redis-ha:redis resource, but only %s",
                       format_list(&configured));
}

int cli_refuse_node(const struct report *report, const char *name)
{
    cleanup_strlist struct strlist names = {};

    for_each_node (node, report)
        strlist_append(&names, node->name, nullptr);
    return cli_refuse("%s does not run Redis. Its nodes are %s.", name, format_list(&names));
}

bool cli_query_report(const char *resource, struct report *report)
{
    int rc = report_query(resource, REPORT_NOW, deadline_in(REQUEST_MS), report);
    cleanup_strlist struct strlist others = {};

    if (!rc)
        return true;
    fprintf(stderr, "redis-ha: the redis-watch of %s does not respond on this node: %s\n", resource,
            strerror(-rc));
    others = cli_local_resources();
    if (others.count && !strlist_contains(&others, resource))
        fprintf(stderr, "This node runs only %s.\n", format_list(&others));
    return false;
}

bool cli_wait(struct report *report, int64_t timeout_ms, const char *node,
              bool (*condition)(const struct report *report, const char *node))
{
    struct deadline deadline = deadline_in(timeout_ms);

    while (!condition(report, node)) {
        if (!deadline_sleep(deadline, POLL_MS))
            return false;
        /* A failed query leaves the report unchanged and is retried. */
        (void)report_query(report->resource, REPORT_NOW, deadline, report);
    }
    return true;
}

static bool shows_no_difference(const struct report *report, const char *unused)
{
    for_each_node (node, report) {
        for (size_t i = 0; i < REPORT_GROUPS; i++) {
            if (node->comparison.groups[i].count)
                return false;
        }
    }
    return true;
}

void cli_wait_for_no_difference(struct report *report)
{
    (void)cli_wait(report, CLI_COMPARISON_MS, nullptr, shows_no_difference);
}

int cli_confirm(const char *word)
{
    char line[32];
    bool has_input;

    printf("Type \"%s\" to continue: ", word);
    fflush(stdout);
    has_input = fgets(line, sizeof(line), stdin);
    if (!has_input || !isatty(STDIN_FILENO))
        putchar('\n');
    fflush(stdout);
    if (has_input && str_eq(strtok(line, "\r\n"), word))
        return CLI_DONE;
    return cli_refuse(
        "Confirmation did not match. Aborted; nothing was changed.%s",
        has_input || isatty(STDIN_FILENO) ? "" : "\nA script can pass the word on standard input.");
}

int cli_require_active(const struct report *report)
{
    if (report->state != REPORT_STANDBY)
        return CLI_DONE;
    return refuse_unchanged(
        "this cluster is a standby, so it has no primary; see redis-ha take-over --help");
}

bool cli_has_upstream_state(const struct report *report, enum upstream_state state)
{
    for_each_node (node, report)
        if (node->upstream.state == state)
            return true;
    return false;
}

bool cli_is_replicating(const struct report *report, const struct report_node *node)
{
    const struct report_node *primary = report_find(report, report->primary);

    if (node->presence != REPORT_PRESENT || node->status != PROTOCOL_STATUS_REPLICA)
        return false;
    if (report->state == REPORT_STANDBY)
        return node->epoch && node->epoch == report->standby.epoch;
    return primary && node->epoch == primary->epoch;
}

bool cli_accepts_writes(const struct report *report)
{
    const struct report_node *primary = report_find(report, report->primary);

    return primary && primary->status == PROTOCOL_STATUS_PRIMARY;
}
