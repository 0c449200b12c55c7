// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pings the servers that other watches suspect of hanging, and collects reports about the local
 * server from witnesses that are not watches.
 */
#include "agents/redis/watch/server/witness.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/base/log.h"
#include "lib/ha/routing/route.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <stdio.h>

constexpr int PING_TIMEOUT_MS = 300;
/* A sentinel-feed would have repeated its report three times. */
constexpr int REPORT_EXPIRY_MS = 3000;
constexpr int QUERY_INTERVAL_MS = 1000;
constexpr int LOCAL_SERVER = 0; /* Replaces the node ID in a report about the local server. */

struct witness {
    struct watch *watch;
    struct loop_timer *expiry_timer;
    struct redis_async *connection; /* NULL unless a PING is outstanding. */
    uint32_t target;                /* The node of that PING. */
    struct worker *worker;
    int64_t next_query_ms;

    /* These belong to the worker while it is busy. */
    struct protocol_node absent;
    bool is_managed;
};

static void send_result(struct witness *witness, uint32_t node, enum member_answer result,
                        enum protocol_port port)
{
    watch_event(witness->watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_WITNESS,
                                                         .suspect = node,
                                                         .answer = result,
                                                         .port = port});
}

static void set_local_result(struct witness *witness, enum member_answer result)
{
    if (result == witness->watch->protocol->witness.sentinel)
        return;
    if (result == MEMBER_ANSWER_NO)
        log_notice("a second witness reports that the local server does not respond");
    else
        log_notice("the second witness no longer reports the local server as unresponsive");
    send_result(witness, LOCAL_SERVER, result, PROTOCOL_PORT_OPEN);
}

static void on_report_expired(void *witness)
{
    set_local_result(witness, MEMBER_ANSWER_UNKNOWN);
}

/* Records that a second witness gets no response from the local server. */
static void report_unresponsive(struct witness *witness)
{
    loop_timer_start(witness->expiry_timer, REPORT_EXPIRY_MS);
    set_local_result(witness, MEMBER_ANSWER_NO);
}

/* Handles a sentinel-feed's report that its Sentinel gets no response from a server. */
static void on_report(void *data, struct cpg_group_member from, const char *text)
{
    struct witness *witness = data;
    const struct watch *watch = witness->watch;
    char host[HOST_SIZE];
    int port;

    if (from.node == watch->protocol->config.self ||
        sscanf(text, WITNESS_MESSAGE_SCAN, host, &port) != 2)
        return;
    if (port == watch->server.port && str_eq(host, watch->server.address))
        report_unresponsive(witness);
}

static enum member_answer classify_ping(int rc)
{
    switch (rc) {
    case 0:
        return MEMBER_ANSWER_YES;
    /* This node is short of resources, or has only a host name for the target. */
    case -EAGAIN:
    case -EMFILE:
    case -ENFILE:
    case -ENOMEM:
    case -EINVAL:
        return MEMBER_ANSWER_UNKNOWN;
    default:
        return redis_client_was_refused(rc) ? MEMBER_ANSWER_YES : MEMBER_ANSWER_NO;
    }
}

/* This runs on the worker's thread. */
static int query_managed(void *data)
{
    struct witness *witness = data;

    return cib_is_managed(witness->absent.name, witness->watch->context.instance,
                          deadline_in(CIB_WORKER_QUERY_MS), &witness->is_managed);
}

static void on_query_done(void *data, int rc)
{
    struct witness *witness = data;

    if (!rc && witness->is_managed)
        send_result(witness, witness->absent.id, MEMBER_ANSWER_NO, PROTOCOL_PORT_CLOSED);
}

/*
 * Reports a server that has no daemon and refuses connections. An unmanaged one may be running
 * behind a firewall, since no monitor restarts its daemon.
 */
static void report_closed_if_managed(struct witness *witness, uint32_t node)
{
    if (find_member(witness->watch->protocol, m, m->id == node && m->in_group))
        return;
    if (worker_busy(witness->worker) || clock_ms() < witness->next_query_ms)
        return;
    witness->next_query_ms = clock_ms() + QUERY_INTERVAL_MS;
    witness->absent.id = node;
    snprintf(witness->absent.name, sizeof(witness->absent.name), "%s",
             node_map_name(witness->watch->node_map, node));
    (void)worker_start(witness->worker, query_managed, on_query_done);
}

static void on_ping_done(void *data, int rc, const char *error)
{
    struct witness *witness = data;
    enum member_answer result = classify_ping(rc);
    bool is_unreachable = result == MEMBER_ANSWER_NO && witness->connection &&
                          !redis_async_is_established(witness->connection);

    if (rc == -ECONNREFUSED)
        report_closed_if_managed(witness, witness->target);
    redis_async_free(steal_pointer(&witness->connection));
    if (witness->target != witness->watch->protocol->config.self)
        send_result(witness, witness->target, result,
                    is_unreachable ? PROTOCOL_PORT_UNREACHABLE : PROTOCOL_PORT_OPEN);
    else if (result == MEMBER_ANSWER_NO)
        report_unresponsive(witness);
}

void witness_ping(struct witness *witness, uint32_t node)
{
    static const struct redis_async_events events = {.down = on_ping_done};
    static const struct redis_tls_files no_certificates = {.trusts_no_ca = true};
    const struct watch *watch = witness->watch;
    char host[HOST_SIZE];
    struct redis_endpoint endpoint = {.host = host,
                                      .tls = watch->server.uses_tls ? &no_certificates : nullptr};
    int rc;

    if (witness->connection)
        return;
    if (node_map_get_address(watch->node_map, node, host, &endpoint.port) < 0)
        return;
    witness->target = node;
    rc = redis_async_open(watch->loop, &endpoint, PING_TIMEOUT_MS, &events, witness,
                          &witness->connection);
    if (rc)
        on_ping_done(witness, rc, "");
}

void witness_ping_local_if_needed(struct witness *witness)
{
    const struct protocol *p = witness->watch->protocol;

    if (!find_member(p, m, m->in_group && m->id != p->config.self))
        witness_ping(witness, p->config.self);
}

struct witness *witness_open(struct watch *watch)
{
    struct witness *witness = xcalloc(1, sizeof(*witness));

    witness->watch = watch;
    witness->worker = worker_new(watch->loop, witness);
    witness->expiry_timer = loop_timer_new(watch->loop, on_report_expired, witness);
    helper_group_subscribe(watch->helper_group, WITNESS_HEADER, on_report, witness);
    return witness;
}
