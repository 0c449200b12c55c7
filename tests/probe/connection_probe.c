// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Opens a helper daemon's connections to corosync and to Pacemaker's attribute manager in one event
 * loop. It reads one command per line and prints one event per line, so that a test can observe the
 * connections while those daemons are stopped or killed.
 *
 *     connection_probe GROUP
 *     send TEXT | flood COUNT | links | set NAME VALUE | quit
 */
#include "lib/corosync/cpg_group.h"
#include "lib/corosync/nodes.h"
#include "lib/corosync/quorum.h"
#include "lib/loop/loop.h"
#include "lib/pacemaker/attr_manager.h"

#include "lib/base/str.h"
#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

static struct loop *loop;
static struct cpg_group *group;
static struct worker *links;
static struct attr_manager *attributes;

static void PRINTF(1, 2) print_event(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
    fflush(stdout);
}

static const char *format_nodes(const uint32_t *nodes, size_t count)
{
    static char text[512];
    size_t length = 0;

    text[0] = '\0';
    for (size_t i = 0; i < count && length + 12 < sizeof(text); i++)
        length +=
            (size_t)snprintf(text + length, sizeof(text) - length, "%s%u", i ? "," : "", nodes[i]);
    return text;
}

/* --- CPG group --- */

static void group_up(void *data, struct cpg_group_member self)
{
    print_event("group up node=%u", self.node);
}

static void group_down(void *data, int rc)
{
    print_event("group down rc=%d", rc);
}

static void group_ring(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    print_event("group ring=%llu nodes=%s", (unsigned long long)ring, format_nodes(nodes, count));
}

static void group_members(void *data, const uint32_t *nodes, size_t count)
{
    print_event("group members=%s", format_nodes(nodes, count));
}

static void group_message(void *data, struct cpg_group_member from, const void *bytes,
                          size_t length)
{
    print_event("group message from=%u text=%.*s", from.node, (int)length, (const char *)bytes);
}

/* --- quorum, links --- */

static void quorum_change(void *data, const struct quorum_view *view)
{
    print_event("quorum quorate=%d ring=%llu nodes=%zu", view->quorate,
                (unsigned long long)view->ring, view->count);
}

static void quorum_unknown(void *data, int rc)
{
    print_event("quorum unknown rc=%d", rc);
}

static struct {
    struct nodes nodes;
    bool reachable[NODES_MAX];
} reading;

static int links_run(void *data)
{
    int rc = nodes_read(&reading.nodes);

    if (rc)
        return rc;
    return nodes_connected(&reading.nodes, reading.reachable);
}

static void links_read(void *data, int rc)
{
    uint32_t up[NODES_MAX];
    size_t count = 0;

    for (size_t i = 0; !rc && i < reading.nodes.count; i++) {
        if (reading.reachable[i])
            up[count++] = reading.nodes.node[i].id;
    }
    print_event("links rc=%d up=%s", rc, format_nodes(up, count));
}

static int query_links(void)
{
    return worker_start(links, links_run, links_read);
}

/* --- Pacemaker --- */

static void attributes_down(void *data, int rc)
{
    print_event("attributes down rc=%d", rc);
}

static void attribute_written(void *data, const char *name, const char *value, int rc)
{
    print_event("attributes written %s=%s rc=%d", name, value ? value : "-", rc);
}

/* --- commands --- */

/* Sends messages until the group accepts no more. */
static int flood(size_t count)
{
    size_t sent = 0;
    int rc = 0;

    while (sent < count && (rc = cpg_group_send(group, "flood", 5)) == 0)
        sent++;
    print_event("flood sent=%zu rc=%d", sent, rc);
    return 0;
}

static int quit(void)
{
    loop_stop(loop);
    return 0;
}

static void run_command(const char *line)
{
    char verb[16] = "", first[512] = "", second[64] = "";
    int rc = -EINVAL;

    if (sscanf(line, "%15s %511s %63s", verb, first, second) < 1)
        return;
    if (str_eq(verb, "quit"))
        rc = quit();
    else if (str_eq(verb, "send"))
        rc = cpg_group_send(group, first, strlen(first));
    else if (str_eq(verb, "flood"))
        rc = flood(strtoul(first, nullptr, 10));
    else if (str_eq(verb, "links"))
        rc = query_links();
    else if (str_eq(verb, "set"))
        attr_manager_set(attributes, first, second, 0);
    print_event("did %s rc=%d", verb, rc);
}

static void input_ready(void *data)
{
    static char line[1024];
    static size_t length;
    char byte;

    /* Reading one byte per call is fast enough here and cannot block. */
    if (read(STDIN_FILENO, &byte, 1) != 1) {
        loop_stop(loop);
        return;
    }
    if (byte != '\n') {
        if (length + 1 < sizeof(line))
            line[length++] = byte;
        return;
    }
    line[length] = '\0';
    length = 0;
    run_command(line);
}

int main(int argc, char **argv)
{
    static const struct cpg_group_events cpg_group_events = {.up = group_up,
                                                             .down = group_down,
                                                             .ring = group_ring,
                                                             .members = group_members,
                                                             .message = group_message};
    static const struct quorum_events quorum_events = {.change = quorum_change,
                                                       .unknown = quorum_unknown};
    static const struct attr_manager_events attr_events = {attributes_down, attribute_written};
    struct loop_watch *input;

    if (argc != 2) {
        fprintf(stderr, "usage: %s GROUP\n", argv[0]);
        return 2;
    }
    loop = loop_new();
    if (loop_watch_new(loop, STDIN_FILENO, POLLIN, input_ready, nullptr, &input)) {
        perror(argv[0]);
        return 1;
    }
    quorum_open(loop, &quorum_events, nullptr);
    group = cpg_group_open(loop, argv[1], &cpg_group_events, nullptr);
    links = worker_new(loop, nullptr);
    attributes = attr_manager_open(loop, &attr_events, nullptr);
    loop_run(loop);
    return 0;
}
