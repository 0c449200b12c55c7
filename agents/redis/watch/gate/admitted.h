// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The addresses that the nodes have announced (lib/ha/routing/address_announcer.h). Those of an
 * absent node are kept, and so is one that its node has just given up: a virtual IP is used by its
 * next holder before that can announce it. This does no I/O. Times are in milliseconds.
 */
#ifndef RHA_REDIS_WATCH_GATE_ADMITTED_H
#define RHA_REDIS_WATCH_GATE_ADMITTED_H

#include "lib/base/strlist.h"
#include <netinet/in.h>
#include <stdint.h>

#define ADMITTED_GRACE_MS 60000

/* All zero is empty. */
struct admitted {
    size_t count;
    struct admitted_address {
        char host[INET6_ADDRSTRLEN];
        uint32_t node;
        int64_t given_up_ms; /* When its node first omitted it, or 0. */
    } *address;
};

void admitted_clear(struct admitted *admitted);

/* Adds one address of a node. Anything but a numeric address is ignored. */
void admitted_add(struct admitted *admitted, uint32_t node, const char *host);

/* Records the untrusted list of all addresses that a node has now, separated by spaces. */
void admitted_announce(struct admitted *admitted, uint32_t node, const char *list, int64_t now_ms);

/* Forgets the addresses that were given up ADMITTED_GRACE_MS ago. */
void admitted_expire(struct admitted *admitted, int64_t now_ms);

#endif
