// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An address has an entry for each node that has it, as with a bridge that exists on all of them.
 */
#include "agents/redis/watch/gate/admitted.h"

#include "lib/base/memory.h"
#include "lib/base/str.h"
#include "lib/corosync/nodes.h"
#include <stdio.h>

void admitted_clear(struct admitted *admitted)
{
    free(admitted->address);
    *admitted = (struct admitted){};
}

static struct admitted_address *find(struct admitted *admitted, uint32_t node, const char *host)
{
    for (size_t i = 0; i < admitted->count; i++) {
        if (admitted->address[i].node == node && str_eq(admitted->address[i].host, host))
            return &admitted->address[i];
    }
    return nullptr;
}

void admitted_add(struct admitted *admitted, uint32_t node, const char *host)
{
    cleanup_free char *canonical = address_canonical(host);
    struct admitted_address *entry = find(admitted, node, canonical);

    if (!address_is_numeric(host))
        return;
    if (!entry) {
        admitted->address = xreallocarray(admitted->address, admitted->count + 1, sizeof(*entry));
        entry = &admitted->address[admitted->count++];
    }
    *entry = (struct admitted_address){.node = node};
    snprintf(entry->host, sizeof(entry->host), "%s", canonical);
}

void admitted_announce(struct admitted *admitted, uint32_t node, const char *list, int64_t now_ms)
{
    cleanup_strlist struct strlist hosts = {};

    for (size_t i = 0; i < admitted->count; i++) {
        if (admitted->address[i].node == node && !admitted->address[i].given_up_ms)
            admitted->address[i].given_up_ms = now_ms;
    }
    strlist_split(list, &hosts);
    for (size_t i = 0; i < hosts.count; i++)
        admitted_add(admitted, node, hosts.item[i]);
}

void admitted_expire(struct admitted *admitted, int64_t now_ms)
{
    size_t kept = 0;

    for (size_t i = 0; i < admitted->count; i++) {
        int64_t given_up_ms = admitted->address[i].given_up_ms;

        if (!given_up_ms || now_ms < given_up_ms + ADMITTED_GRACE_MS)
            admitted->address[kept++] = admitted->address[i];
    }
    admitted->count = kept;
}
