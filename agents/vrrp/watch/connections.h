// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sets of client connections to the virtual IP, and their source in the kernel.
 */
#ifndef RHA_VRRP_WATCH_CONNECTIONS_H
#define RHA_VRRP_WATCH_CONNECTIONS_H

#include "agents/vrrp/server/router.h"

#define CONNECTIONS_MAX 65536 /* Any further connections are not tracked. */

/* This is also the wire format. All fields are in network byte order. */
struct connection {
    uint8_t client[16]; /* An IPv4 address is followed by zeros. */
    uint8_t client_port[2], server_port[2];
};

/* The items are sorted and distinct. Untouched pages of the array use no memory. */
struct connections {
    size_t count;
    struct connection item[CONNECTIONS_MAX];
};

void connections_add(struct connections *set, const struct connection *connection);
void connections_remove(struct connections *set, const struct connection *connection);

/* Stores up to `capacity` items that are in `set` but not in `other`, and returns their number. */
size_t connections_subtract(const struct connections *set, const struct connections *other,
                            struct connection *result, size_t capacity);

/* Replaces *set with the established TCP connections to the virtual IP. Returns 0 or -errno. */
[[nodiscard]] int connections_read(const struct router *router, struct connections *set);

#endif
