// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The connections come from sock_diag(7). Unlike /proc/net/tcp, it leaves out the many sockets in
 * TIME_WAIT, and unlike HAProxy's `show sess`, it covers the workers from before a reload.
 */
#include "agents/vrrp/watch/connections.h"

#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

/* ---- Sets ---- */

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct connection));
}

/* Returns true if the set has the connection. *index is where it is, or where it belongs. */
static bool find(const struct connections *set, const struct connection *connection, size_t *index)
{
    size_t low = 0, high = set->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (compare(&set->item[middle], connection) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *index = low;
    return low < set->count && compare(&set->item[low], connection) == 0;
}

void connections_add(struct connections *set, const struct connection *connection)
{
    size_t i;

    if (find(set, connection, &i) || set->count == CONNECTIONS_MAX)
        return;
    memmove(set->item + i + 1, set->item + i, (set->count - i) * sizeof(*connection));
    set->item[i] = *connection;
    set->count++;
}

void connections_remove(struct connections *set, const struct connection *connection)
{
    size_t i;

    if (!find(set, connection, &i))
        return;
    set->count--;
    memmove(set->item + i, set->item + i + 1, (set->count - i) * sizeof(*connection));
}

size_t connections_subtract(const struct connections *set, const struct connections *other,
                            struct connection *result, size_t capacity)
{
    size_t count = 0, unused;

    for (size_t i = 0; i < set->count && count < capacity; i++) {
        if (!find(other, &set->item[i], &unused))
            result[count++] = set->item[i];
    }
    return count;
}

/* ---- The kernel's sockets ---- */

struct client_search {
    const struct router *router;
    struct in6_addr vip;
    struct connections *set;
};

static void append_if_client(void *data, const struct inet_diag_msg *entry)
{
    const struct client_search *search = data;
    const struct router *router = search->router;
    struct connections *set = search->set;
    const uint32_t *local = entry->id.idiag_src, *remote = entry->id.idiag_dst;
    size_t size = router_address_size(router);
    struct connection connection = {};

    /* A socket that accepts both families has IPv4 addresses in the form ::ffff:a.b.c.d. */
    if (entry->idiag_family != router->family) {
        if (local[0] || local[1] || local[2] != htonl(0xffff))
            return;
        local += 3;
        remote += 3;
    }
    if (memcmp(local, &search->vip, size) != 0 || set->count == CONNECTIONS_MAX)
        return;
    memcpy(connection.client, remote, size);
    memcpy(connection.client_port, &entry->id.idiag_dport, sizeof(connection.client_port));
    memcpy(connection.server_port, &entry->id.idiag_sport, sizeof(connection.server_port));
    set->item[set->count++] = connection;
}

static int append_family(const struct router *router, uint8_t family, struct connections *set)
{
    struct client_search search = {.router = router, .set = set};

    inet_pton(router->family, router->ip, &search.vip);
    return tcp_sockets_visit(family, 1 << TCP_ESTABLISHED, 0, append_if_client, &search);
}

int connections_read(const struct router *router, struct connections *set)
{
    int rc;

    set->count = 0;
    rc = append_family(router, (uint8_t)router->family, set);
    if (router->family == AF_INET)
        (void)append_family(router, AF_INET6, set); /* The kernel may have no IPv6. */
    qsort(set->item, set->count, sizeof(set->item[0]), compare);
    return rc;
}
