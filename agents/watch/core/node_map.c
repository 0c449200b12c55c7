// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The cluster's nodes: their names, and where their servers of this resource are. When they are
 * others, the watch begins anew.
 */
#include "watch/core/watch.h"

#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>

#define READ_MS 5000 /* between two looks at the list, and for one */

static struct worker *reader; /* which hangs with corosync */
static struct nodes now;      /* its own, while it reads */
static struct votes votes;    /* It belongs to the reader as well. */
static struct loop_timer *look;
static struct redis_address told[NODES_MAX]; /* in the order of watch.nodes */

const struct node *watch_find_node(const struct nodes *nodes, uint32_t id)
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (nodes->node[i].id == id)
            return &nodes->node[i];
    }
    return NULL;
}

const char *watch_node_name(const struct watch *watch, uint32_t id)
{
    static char number[16];
    const struct node *node = watch_find_node(&watch->nodes, id);

    if (node)
        return node->name;
    if (id == WATCH_STRANGER)
        return "a foreign server";
    snprintf(number, sizeof(number), "node %u", id);
    return number;
}

void watch_node_told(struct watch *watch, uint32_t id, const struct redis_address *address)
{
    const struct node *node = watch_find_node(&watch->nodes, id);

    if (node && *address->host)
        told[node - watch->nodes.node] = *address;
}

int watch_address_of(const struct watch *watch, uint32_t id, char host[REDIS_HOST_SIZE], int *port)
{
    const struct node *node = watch_find_node(&watch->nodes, id);
    const struct redis_address *address;

    if (!node)
        return -ENOENT;
    address = &told[node - watch->nodes.node];
    snprintf(host, REDIS_HOST_SIZE, "%s", *address->host ? address->host : node->address);
    *port = *address->host ? (int)address->port : watch->server.port;
    return 0;
}

/* By the name of its node too: a server that was in use before the cluster may follow it so. */
uint32_t watch_node_at(const struct watch *watch, const char *host, int port)
{
    for (size_t i = 0; i < watch->nodes.count; i++) {
        const struct node *node = &watch->nodes.node[i];
        char its_host[REDIS_HOST_SIZE];
        int its_port;

        if (watch_address_of(watch, node->id, its_host, &its_port) == 0 && its_port == port &&
            (str_eq(its_host, host) || address_is_name_of(host, node->name)))
            return node->id;
    }
    return WATCH_STRANGER;
}

/* ---- changes ---- */

static int read_run(void *data)
{
    const struct watch *watch = data;
    int rc = nodes_read(&now);

    if (!rc)
        rc = votes_read(&now, &votes);
    return rc || !nodes_lack_names(&watch->nodes) ? rc : cib_name_nodes(&now, deadline_in(READ_MS));
}

/*
 * Who is in the cluster decides what a majority is, and who may be waited for. After any change the
 * watch begins anew, which costs some milliseconds.
 */
static void read_done(void *data, int rc)
{
    struct watch *watch = data;
    bool same =
        now.count == watch->nodes.count && votes_smallest_quorum(&votes) == watch->smallest_quorum;

    for (size_t i = 0; same && i < now.count; i++) {
        const struct node *node = watch_find_node(&watch->nodes, now.node[i].id);

        same = node && (now.node[i].is_unnamed || str_eq(node->name, now.node[i].name));
    }
    if (rc || same)
        return;
    log_notice("the nodes or the quorum have changed (%zu nodes): redis-watch restarts", now.count);
    watch->begins_anew = true;
    loop_stop(watch->loop);
}

/* Nothing tells of a node that is off and was taken out of the cluster. */
static void look_again(void *data)
{
    watch_nodes_look();
}

void watch_nodes_look(void)
{
    (void)worker_start(reader, read_run, read_done);
    loop_timer_start(look, READ_MS);
}

void watch_nodes_open(struct watch *watch)
{
    reader = worker_new(watch->loop, watch);
    look = loop_timer_new(watch->loop, look_again, watch);
    loop_timer_start(look, READ_MS);
}
