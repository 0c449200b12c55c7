// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks the elected primary of each Redis resource for haproxy-watch. This module does no I/O.
 *
 * The primary's redis-watch announces its promotion, repeats that whenever the membership of the
 * CPG group changes, and resigns when its server loses the role. A redis-watch that dies or whose
 * node is lost cannot resign. So after a membership change a primary is unconfirmed until the next
 * announcement, and if none comes, Pacemaker's node attributes decide.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include <string.h>

/* Node attributes lag behind a failover and can be missing for a moment after a partition. */
#define AGREEING_POLLS 2
/* An attribute that outlasts a resignation by this many polls (ten seconds) is not stale. */
#define CONTRADICTING_POLLS 5

static struct haproxy_primary *find(struct haproxy_primaries *all, const char *resource)
{
    for (size_t i = 0; i < all->count; i++)
        if (str_eq(all->primary[i].announcement.resource, resource))
            return &all->primary[i];
    return NULL;
}

static struct haproxy_primary *find_or_add(struct haproxy_primaries *all, const char *resource)
{
    struct haproxy_primary *primary = find(all, resource);

    if (primary || all->count == ARRAY_SIZE(all->primary))
        return primary;
    primary = &all->primary[all->count++];
    *primary = (struct haproxy_primary){.announcement.previous = ANNOUNCEMENT_SERVERS_MAX,
                                        .state = PRIMARY_UNKNOWN};
    snprintf(primary->announcement.resource, sizeof(primary->announcement.resource), "%s",
             resource);
    return primary;
}

/* Returns the node's server, which is added if necessary, or NULL if there is no room. */
static struct announced_server *server_of(struct announcement *announcement, const char *node)
{
    struct announced_server *server = announcement->server;

    for (; server < announcement->server + announcement->count; server++)
        if (str_eq(server->node, node))
            return server;
    if (announcement->count == ANNOUNCEMENT_SERVERS_MAX)
        return NULL;
    announcement->count++;
    *server = (struct announced_server){0};
    snprintf(server->node, sizeof(server->node), "%s", node);
    return server;
}

void haproxy_primaries_restore(struct haproxy_primaries *all, char *list)
{
    struct blocked_server listed;

    while (blocked_next(&list, &listed)) {
        int port;
        cleanup_free char *host = haproxy_split_address(listed.address, &port);

        if (!host || str_eq(listed.node, BLOCKED_NO_NODE))
            continue;

        struct haproxy_primary *primary = find_or_add(all, listed.resource);
        struct announced_server *server =
            primary ? server_of(&primary->announcement, listed.node) : NULL;

        if (!server)
            continue;
        snprintf(server->host, sizeof(server->host), "%s", host);
        server->port = port;
    }
}

struct haproxy_primary *haproxy_primaries_announce(struct haproxy_primaries *all,
                                                   const struct announcement *announcement)
{
    struct haproxy_primary *primary = find_or_add(all, announcement->resource);

    /* A message can be delayed in a stalled Corosync until another server has been promoted. */
    if (!primary || announcement->epoch < primary->announcement.epoch)
        return NULL;

    bool is_repetition = primary->state == PRIMARY_ELECTED &&
                         announcement->epoch == primary->announcement.epoch &&
                         str_eq(announcement->server[0].node, primary->announcement.server[0].node);
    bool has_same_gate = announcement->gate_port == primary->announcement.gate_port;

    *primary =
        (struct haproxy_primary){.announcement = *announcement,
                                 .state = PRIMARY_ELECTED,
                                 .is_confirmed = true,
                                 .was_announced = true,
                                 .drain_until_ms = is_repetition ? primary->drain_until_ms : 0,
                                 .finish_by_ms = primary->finish_by_ms};
    return is_repetition && has_same_gate ? NULL : primary;
}

struct haproxy_primary *haproxy_primaries_drain(struct haproxy_primaries *all, const char *resource,
                                                uint64_t epoch, int64_t until_ms)
{
    struct haproxy_primary *primary = find(all, resource);

    if (!primary || primary->state != PRIMARY_ELECTED || epoch < primary->announcement.epoch)
        return NULL;
    primary->drain_until_ms = until_ms;
    return primary;
}

struct haproxy_primary *haproxy_primaries_resign(struct haproxy_primaries *all,
                                                 const char *resource, uint64_t epoch)
{
    struct haproxy_primary *primary = find(all, resource);

    if (!primary || epoch < primary->announcement.epoch)
        return NULL;
    primary->state = PRIMARY_NONE;
    primary->is_confirmed = false;
    primary->has_resigned = true;
    primary->contradicting_polls = 0;
    primary->agreeing_polls = 0;
    return primary;
}

void haproxy_primaries_unconfirm(struct haproxy_primaries *all, bool may_have_missed_messages)
{
    for (struct haproxy_primary *primary = all->primary; primary < all->primary + all->count;
         primary++) {
        primary->is_confirmed = false;
        primary->agreeing_polls = 0;
        if (may_have_missed_messages)
            primary->has_resigned = false;
    }
}

bool haproxy_primary_is_settled(const struct haproxy_primary *primary)
{
    if (primary->is_confirmed)
        return true;
    return primary->agreeing_polls >= AGREEING_POLLS && !primary->contradicting_polls;
}

static void elect(struct haproxy_primary *primary, const char *node)
{
    struct announced_server *server = server_of(&primary->announcement, node);
    struct announced_server first = primary->announcement.server[0];

    if (!server)
        return;
    /*
     * The stored epoch belongs to another primary, possibly of a deleted resource with the same
     * name.
     */
    if (primary->state != PRIMARY_ELECTED || server != primary->announcement.server)
        primary->announcement.epoch = 0;
    primary->announcement.server[0] = *server;
    *server = first;
    primary->announcement.previous = ANNOUNCEMENT_SERVERS_MAX;
    primary->state = PRIMARY_ELECTED;
}

/*
 * Discards a resignation that the attribute keeps contradicting. Right after a resignation the
 * attribute is stale: a successor would have announced itself.
 */
static void expire_resignation(struct haproxy_primary *primary, bool exists, const char *node)
{
    bool is_contradicted = primary->has_resigned && exists && node;

    primary->contradicting_polls = is_contradicted ? primary->contradicting_polls + 1 : 0;
    if (exists && primary->contradicting_polls < CONTRADICTING_POLLS)
        return;
    primary->has_resigned = false;
    primary->contradicting_polls = 0;
}

static void record_poll(struct haproxy_primary *primary, bool exists, const char *node)
{
    enum primary_state state = PRIMARY_NONE;

    if (primary->is_confirmed)
        return;
    expire_resignation(primary, exists, node);
    if (!exists)
        state = PRIMARY_RESOURCE_DELETED;
    else if (node && !primary->has_resigned)
        state = PRIMARY_ELECTED;
    if (state != PRIMARY_ELECTED)
        node = "";
    if (state != primary->polled_state || !str_eq(node, primary->polled_node))
        primary->agreeing_polls = 0;
    primary->polled_state = state;
    snprintf(primary->polled_node, sizeof(primary->polled_node), "%s", node);
    if (primary->agreeing_polls < AGREEING_POLLS)
        primary->agreeing_polls++;
    if (primary->agreeing_polls < AGREEING_POLLS)
        return;
    if (state == PRIMARY_RESOURCE_DELETED)
        primary->announcement.epoch = 0;
    if (state == PRIMARY_ELECTED)
        elect(primary, node);
    else
        primary->state = state;
}

bool haproxy_primary_polled(struct haproxy_primary *primary, bool exists, const char *node)
{
    enum primary_state previous_state = primary->state;
    struct announced_server previous = primary->announcement.server[0];

    record_poll(primary, exists, node);
    return primary->state != previous_state ||
           !str_eq(primary->announcement.server[0].node, previous.node);
}
