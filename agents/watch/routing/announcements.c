// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Says to the companions of all nodes that the server here leads from now on
 * (common/announcement.h): once for each promotion, when it has the role. Writes wait in it until
 * they are allowed. Only if redis.conf asks for replicas it would refuse them before: then it says
 * so when it has those. It says so again when somebody came or went, for whoever has not heard it.
 *
 * When the server loses the role, this module sends a resignation, so that HAProxy stops trusting
 * that address.
 *
 * It hears `redis-ha check`, and other nodes' sentinel-feeds that get no answer from this server.
 */
#include "watch/core/watch.h"

#include "common/announcement.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include <errno.h>
#include <string.h>

#define AGAIN_MS 5 /* until the server is asked again, or a refused message is offered again */
/* For a replica. After that clients are better off here all the same: elsewhere nobody can write.
 */
#define PATIENCE_MS 500

static struct {
    struct cpg_group *group;
    struct loop_timer *again;
    uint64_t epoch;   /* of the last promotion here */
    uint32_t from;    /* node of who led before that; 0: nobody */
    int64_t since_ms; /* when that was, as long as it has not been said; 0: it has */
    bool is_due_again;
    uint64_t announced; /* The epoch that was last announced, or 0 after a resignation. */
    struct haproxy_fallback *fallback;
    struct worker *selfcheck;
} leader;

static void add_server(const struct watch *watch, uint32_t node, struct announcement *news)
{
    struct announced_server *server = &news->server[news->count];

    snprintf(server->node, sizeof(server->node), "%s", watch_node_name(watch, node));
    news->count += watch_address_of(watch, node, server->host, &server->port) == 0;
}

/* `from` 0: nobody's clients have to move. 0 or -errno of cpg_group_send. */
static int say(const struct watch *watch, uint64_t epoch, uint32_t from)
{
    struct announcement news = {.epoch = epoch, .previous = ANNOUNCEMENT_SERVERS_MAX};
    uint32_t self = watch->protocol.config.self;
    char bytes[ANNOUNCEMENT_MAX];
    int length;

    snprintf(news.resource, sizeof(news.resource), "%s", watch->context.instance);
    add_server(watch, self, &news);
    for (size_t i = 0; i < watch->nodes.count && news.count < ANNOUNCEMENT_SERVERS_MAX; i++) {
        uint32_t node = watch->nodes.node[i].id;

        if (node == self)
            continue;
        if (node == from)
            news.previous = news.count;
        add_server(watch, node, &news);
    }
    length = announcement_write(&news, bytes, sizeof(bytes));
    if (length < 0)
        return length;

    int rc = cpg_group_send(leader.group, bytes, (size_t)length);

    if (!rc)
        leader.announced = epoch;
    return rc;
}

/* For want of replicas (min-replicas-to-write): ours, or the user's. */
static bool refuses_writes(const struct protocol *p)
{
    return p->server.snapshot.lacks_replicas ||
           (p->replicas.value > 0 && !p->server.snapshot.replicas);
}

static void say_when_due(struct watch *watch)
{
    int rc = -EAGAIN;

    if (!leader.since_ms)
        return;
    if (!refuses_writes(&watch->protocol) || clock_ms() >= leader.since_ms + PATIENCE_MS)
        rc = say(watch, leader.epoch, leader.from);
    if (rc == -EAGAIN) {
        loop_timer_start(leader.again, AGAIN_MS);
        return;
    }
    leader.since_ms = 0;
    if (rc)
        log_warning("no HAProxy is told that this server leads: %s", strerror(-rc));
}

static void say_again(struct watch *watch)
{
    const struct protocol_member *primary = protocol_writable_primary(&watch->protocol);
    const struct redis_timeline *newest = protocol_newest_timeline(&watch->protocol);

    if (!leader.is_due_again || leader.since_ms || !primary || newest->primary != primary->id)
        return;
    if (primary->id != watch->protocol.config.self || say(watch, newest->epoch, 0) != -EAGAIN)
        leader.is_due_again = false;
}

/* A lost connection or a slow reply does not mean that the server has lost its role. */
static void resign_if_deposed(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    bool is_replica = p->server.answered && !protocol_is_primary(p);
    bool has_exited = !watch->process.pid && !protocol_is_primary(p);
    cleanup_free char *text = NULL;

    if (!leader.announced || !(is_replica || has_exited))
        return;
    text = resignation_write(watch->context.instance, leader.announced);
    if (cpg_group_send(leader.group, text, strlen(text)) == 0)
        leader.announced = 0;
}

static void try_again(void *data)
{
    struct watch *watch = data;

    if (refuses_writes(&watch->protocol))
        (void)watch_snapshot_ask(watch); /* the answer comes as an event */
    say_when_due(watch);
}

void watch_leader_update(struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (p->role.is == PROTOCOL_PERSISTING && newest->epoch == p->claim.epoch &&
        !protocol_is_interim_primary(p) && newest->epoch != leader.epoch) {
        leader.epoch = newest->epoch;
        leader.from = newest->from;
        leader.since_ms = clock_ms();
    }
    if (!protocol_is_primary(p))
        leader.since_ms = 0;
    resign_if_deposed(watch);
    say_when_due(watch);
    /* HAProxy blocks a primary that was not announced, so retry as long as it accepts writes. */
    if (protocol_accepts_writes(p) && !leader.since_ms && leader.announced != newest->epoch)
        leader.is_due_again = true;
    say_again(watch);
}

static void group_changed(void *data, const uint32_t *nodes, size_t count)
{
    struct watch *watch = data;

    leader.is_due_again = true;
    say_again(watch);
}

/* The Sentinel of another node. */
static void hear_witness(struct watch *watch, const char *text)
{
    char host[REDIS_HOST_SIZE];
    int port;

    if (sscanf(text, WITNESS_MESSAGE_SCAN, host, &port) == 2 && port == watch->server.port &&
        str_eq(host, watch->server.address))
        watch_witness_heard(watch);
}

/* `redis-ha check` asks on whatever node (common/redis/selfcheck.c). */
static void selfcheck_done(void *data, const char *answer)
{
    int rc = cpg_group_send(leader.group, answer, strlen(answer));

    if (rc)
        log_info("redis-ha check gets no answer: %s", strerror(-rc));
}

static void message_came(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct watch *watch = data;
    cleanup_free char *text = strndup(bytes, length);

    if (from.node != watch->protocol.config.self)
        hear_witness(watch, text);
    watch_ways_hear(watch, text);
    haproxy_fallback_on_message(leader.fallback, text);
    if (request_matches(text, SELFCHECK_WORD, watch->context.instance))
        (void)selfcheck_start(leader.selfcheck, watch->context.instance, watch->context.node,
                              selfcheck_done); /* who asks while one is under way gets that one */
}

void watch_leader_open(struct watch *watch)
{
    static const struct cpg_group_events events = {.message = message_came,
                                                   .members = group_changed};

    leader.again = loop_timer_new(watch->loop, try_again, watch);
    leader.selfcheck = worker_new(watch->loop, watch);
    leader.fallback = haproxy_fallback_open(watch->loop, watch->context.instance);
    leader.group = cpg_group_open(watch->loop, HELPER_CPG_GROUP, &events, watch);
    watch_ways_open(watch, leader.group);
}
