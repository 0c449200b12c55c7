// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * REPLICAOF sends the error UNBLOCKED to every blocked client, and a demoted primary answers writes
 * with READONLY. Many libraries treat both as fatal, but reconnect after a closed connection. So
 * clients are closed together with the REPLICAOF, after these preparations:
 *
 * - A primary that hands over waits until every HAProxy has applied its draining route, or its
 *   clients would come straight back. It then waits for pending replies, which CLIENT KILL would
 * discard.
 * - A replica checks whether any client is blocked. If it replies in time that none is, its readers
 *   stay connected.
 *
 * A write that waits in the pause before the seal would be closed without a reply, which libraries
 * cannot retry safely. A connection that is closed between two commands is simply replaced. So the
 * pause of a handover is prepared too: HAProxy holds new connections, the primary waits briefly for
 * a lull in its writes, and then pauses and closes its clients at once.
 *
 * All of these have a time limit, and end at once when the protocol issues another order. A primary
 * that gives up its role for safety is not held back at all.
 *
 * Without these preparations, RQ would lose a job whose write waited in the pause. Their price is
 * that a switchover which is canceled during its pause has closed its clients once, and that a
 * server without a lull interrupts the commands in flight. Subscribers stay until the seal.
 *
 * Sentinel closes all clients of each replica that it reconfigures, whereas ours keep their
 * readers. A late reply closes them, because UNBLOCKED does more harm than a reconnection.
 */
#include "agents/redis/watch/routing/drain.h"

#include "agents/redis/watch/gate/mode.h"
#include "agents/redis/watch/monitor/snapshot.h"
#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/routing/route.h"
#include "lib/process/connections.h"
#include "lib/redis/client_list.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

/* A healthy haproxy-watch replies within a few milliseconds. */
constexpr int HAPROXY_WAIT_MS = 200;
/* Slow readers are waited for until the pause has lasted this long. */
constexpr int PAUSE_LIMIT_MS = 800;
constexpr int ROUND_MS = 20; /* The interval between checks for pending replies. */
constexpr int LULL_MS = 4;   /* This long without a write, clients are taken to be idle. */
/* The time limit for finding a lull. It delays only new connections. */
constexpr int LULL_WAIT_MS = 60;
constexpr int HOLD_LIMIT_MS = 150; /* The protocol repeats no order earlier than this. */

enum step {
    STEP_IDLE,
    STEP_ROUTING,  /* Waiting for the receipts of haproxy-watch. */
    STEP_QUERYING, /* Waiting for the server to describe its clients. */
    STEP_FLUSHING, /* Waiting for redis-gate to release its replies. */
    STEP_RESTING,  /* Waiting for the next round. */
    STEP_SAMPLING, /* Waiting to read the offset again, in search of a lull. */
};

struct drain {
    struct watch *watch;
    struct loop_timer *limit_timer, *step_timer;
    /* NODE/PID=SERIAL from the last receipt of each haproxy-watch; empty if it cannot drain. */
    struct strlist receipts;
    int64_t paused_ms;     /* When the latest pause was sent. */
    bool is_pause_ordered; /* The latest order about the pause was not to end it. */
    int64_t drained_ms;    /* When the search for a lull began. */
    /* The latest role change was a seal that closed clients. They may be coming back. */
    bool was_closed_at_seal;

    /* These describe the order that is being held back. */
    enum step step;
    struct protocol_effect order;
    int64_t held_ms; /* When the protocol issued it. */
    bool is_primary;
    bool may_have_blocked_clients;
    int64_t sampled_offset;      /* The offset at the previous sample, or -1. */
    uint64_t request;            /* Identifies the latest query. */
    struct strlist slow_readers; /* The IDs of the clients with pending replies. */
};

/* A query whose reply is outstanding. */
struct query {
    struct drain *drain;
    uint64_t request;
};

/* ---- Sending the order ---- */

static void send_order(struct drain *drain, const struct protocol_effect *order)
{
    if (order->kind == PROTOCOL_EFFECT_PAUSE)
        drain->paused_ms = clock_ms();
    commands_execute(drain->watch->commands, order);
    snapshots_refresh(drain->watch->snapshots); /* An outstanding INFO predates this command. */
}

/*
 * Ends the preparations. Returns false if the order must not be sent any more: the protocol regards
 * it as lost once the connection has been replaced.
 */
static bool stop_holding(struct drain *drain)
{
    drain->step = STEP_IDLE;
    loop_timer_stop(drain->limit_timer);
    loop_timer_stop(drain->step_timer);
    return drain->order.order > drain->watch->protocol->commands.last_before_reconnect;
}

/* Sends the order that was held back. Before a role change, it closes the clients if necessary. */
static void release_order(struct drain *drain)
{
    struct watch *watch = drain->watch;
    bool is_lost = !stop_holding(drain);
    bool must_close =
        drain->is_primary || drain->may_have_blocked_clients || drain->was_closed_at_seal;

    if (drain->slow_readers.count)
        log_warning("closing %zu clients that have not read their replies in time",
                    drain->slow_readers.count);
    strlist_clear(&drain->slow_readers);
    if (is_lost)
        return;
    if (drain->order.kind == PROTOCOL_EFFECT_PAUSE) {
        send_order(drain, &drain->order);
        return;
    }
    if (drain->is_primary)
        log_info("closing all clients after draining for %" PRId64 " ms",
                 clock_ms() - drain->held_ms);
    if (must_close)
        commands_close_clients(watch->commands, drain->order.kind, drain->is_primary);
    drain->was_closed_at_seal = must_close && drain->order.kind == PROTOCOL_EFFECT_SEAL;
    send_order(drain, &drain->order);
}

static void on_limit_timer(void *drain)
{
    release_order(drain);
}

/* ---- Asking the server about its clients ---- */

static void send_query(struct drain *drain, redis_reply_fn on_reply, const char *const *argv)
{
    struct query *query = xcalloc(1, sizeof(*query));

    *query = (struct query){.drain = drain, .request = ++drain->request};
    drain->step = STEP_QUERYING;
    loop_timer_stop(drain->step_timer);
    if (commands_send(drain->watch->commands, on_reply, query, argv) == 0)
        return;
    free(query);
    release_order(drain);
}

/* Frees a query. Returns its module, or NULL if the reply is no longer awaited. */
static struct drain *finish_query(struct query *query)
{
    struct drain *drain = query->drain;
    bool is_awaited = drain->step == STEP_QUERYING && query->request == drain->request;

    free(query);
    return is_awaited ? drain : nullptr;
}

static void on_replica_info(void *query, const struct redis_reply *reply)
{
    struct drain *drain = finish_query(query);

    if (!drain)
        return;
    if (reply->rc == 0 && reply->text)
        drain->may_have_blocked_clients = !strstr(reply->text, "\nblocked_clients:0\r");
    release_order(drain);
}

/*
 * Updates the slow readers from the reply to CLIENT LIST. Reads continue during a pause, so there
 * may always be some pending reply. Only clients that have had one in every round are waited for.
 */
static void update_slow_readers(struct drain *drain, const char *client_list)
{
    cleanup_free char *text = xstrdup(client_list);
    bool is_first_round = !drain->slow_readers.count;
    struct strlist remaining = {};
    struct client_entry client;

    for (char *rest = text; client_list_next(&rest, &client);) {
        if (!client_has_pending_reply(&client))
            continue;
        if (is_first_round || strlist_contains(&drain->slow_readers, client.id))
            strlist_add(&remaining, xstrdup(client.id));
    }
    strlist_clear(&drain->slow_readers);
    drain->slow_readers = remaining;
}

static void on_flushed_before_seal(void *data)
{
    struct drain *drain = data;

    if (drain->step == STEP_FLUSHING)
        release_order(drain);
}

static void on_client_list(void *query, const struct redis_reply *reply)
{
    struct drain *drain = finish_query(query);
    bool must_wait = false;

    if (!drain)
        return;
    if (reply->rc == 0 && reply->text) {
        update_slow_readers(drain, reply->text);
        must_wait = drain->slow_readers.count > 0;
    } else if (reply->rc == -EREMOTEIO) {
        /* CLIENT LIST is optional in the ACL. The kernel's send queues are a coarser measure. */
        must_wait = port_unsent(drain->watch->server.port) > 0;
    }
    /* CLIENT KILL would miss these. Since Redis 7.4, a round accepts only ten, or one with TLS. */
    if (!must_wait && !port_unaccepted(drain->watch->server.port)) {
        drain->step = STEP_FLUSHING;
        gate_mode_flush(drain->watch->gate_mode, on_flushed_before_seal, drain);
        return;
    }
    drain->step = STEP_RESTING;
    loop_timer_start(drain->step_timer, ROUND_MS);
}

static void list_clients(struct drain *drain)
{
    send_query(drain, on_client_list, COMMAND("CLIENT", "LIST", "TYPE", "normal"));
}

/* ---- Closing clients at the pause ---- */

/* Returns true if the primary is known to be paused, and only because of a planned change. */
static bool is_planned_handover(const struct protocol *p)
{
    return protocol_is_paused(p) && p->pause.reasons == PROTOCOL_PAUSE_HANDOVER;
}

/* Returns true if the primary is being paused, and only because of a planned change. */
static bool is_pausing_for_handover(const struct protocol *p)
{
    return p->role.state == PROTOCOL_PAUSING && p->pause.reasons == PROTOCOL_PAUSE_HANDOVER;
}

/* Returns true if any client has a pending reply, or is blocked in WAIT or WAITAOF. */
static bool has_client_awaiting_reply(const char *client_list)
{
    cleanup_free char *text = xstrdup(client_list);
    struct client_entry client;

    for (char *rest = text; client_list_next(&rest, &client);) {
        if (client_awaits_replicas(&client) || client_has_pending_reply(&client))
            return true;
    }
    return false;
}

/* Returns true between the pause of a handover and the order to seal. */
static bool awaits_seal(const struct drain *drain)
{
    return drain->step == STEP_IDLE && is_planned_handover(drain->watch->protocol);
}

static void on_flushed_after_pause(void *data)
{
    struct drain *drain = data;

    if (!awaits_seal(drain))
        return;
    log_info("sending CLIENT KILL TYPE normal; HAProxy holds the new connections");
    commands_close_clients(drain->watch->commands, PROTOCOL_EFFECT_SEAL, false);
}

/*
 * Closes the clients of the server that has just paused. If one of them awaits the reply to an
 * executed write, or if that is unknown, closing is left to the seal, which waits for them.
 */
static void on_paused_client_list(void *data, const struct redis_reply *reply)
{
    struct drain *drain = data;

    if (!awaits_seal(drain))
        return;
    if (reply->rc || !reply->text || has_client_awaiting_reply(reply->text))
        return;
    gate_mode_flush(drain->watch->gate_mode, on_flushed_after_pause, drain);
}

/*
 * Sends the pause. CLIENT KILL follows a round trip later, when the replies to the last writes have
 * been sent. The client list is requested before the snapshot that lets the handover continue.
 */
static void pause_and_close(struct drain *drain)
{
    struct commands *commands = drain->watch->commands;

    if (!stop_holding(drain))
        return;
    drain->paused_ms = clock_ms();
    commands_execute(commands, &drain->order);
    (void)commands_send(commands, on_paused_client_list, drain,
                        COMMAND("CLIENT", "LIST", "TYPE", "normal"));
    snapshots_refresh(drain->watch->snapshots);
}

static void on_offset_sample(void *query, const struct redis_reply *reply)
{
    struct drain *drain = finish_query(query);
    struct redis_info info;

    if (!drain)
        return;
    if (reply->rc || redis_info_parse(reply->text, &info) < 0) {
        release_order(drain);
        return;
    }

    bool is_lull = redis_info_offset(&info) == drain->sampled_offset;
    if (is_lull || clock_ms() >= drain->drained_ms + LULL_WAIT_MS) {
        pause_and_close(drain);
        return;
    }
    drain->sampled_offset = redis_info_offset(&info);
    drain->step = STEP_SAMPLING;
    loop_timer_start(drain->step_timer, LULL_MS);
}

static void sample_offset(struct drain *drain)
{
    send_query(drain, on_offset_sample, COMMAND("INFO", "replication"));
}

/* ---- Waiting for HAProxy ---- */

/* Counts the HAProxy instances that can drain, but have not applied a route with that serial. */
static size_t count_proxies_before(const struct drain *drain, uint64_t serial)
{
    size_t count = 0;

    for (size_t i = 0; i < drain->receipts.count; i++) {
        const char *applied = strchr(drain->receipts.item[i], '=') + 1;

        count += *applied && strtoull(applied, nullptr, 10) < serial;
    }
    return count;
}

static size_t count_undrained(const struct drain *drain)
{
    return count_proxies_before(drain, drain->watch->protocol->route.reported.serial);
}

/* Takes the next step if every HAProxy has been drained. */
static void continue_if_drained(struct drain *drain)
{
    if (drain->step != STEP_ROUTING || count_undrained(drain))
        return;
    drain->drained_ms = clock_ms();
    if (drain->order.kind == PROTOCOL_EFFECT_PAUSE)
        sample_offset(drain);
    else
        list_clients(drain);
}

static void on_step_timer(void *data)
{
    struct drain *drain = data;

    if (drain->step == STEP_SAMPLING) {
        sample_offset(drain);
        return;
    }
    if (drain->step == STEP_ROUTING)
        log_warning("%zu haproxy-watch daemons did not confirm the handover in time",
                    count_undrained(drain));
    list_clients(drain);
}

static void on_receipt(void *data, struct cpg_group_member from, const char *text)
{
    struct drain *drain = data;
    struct route_receipt receipt;
    cleanup_free char *serial = nullptr;

    if (!route_receipt_read(text, &receipt) ||
        !str_eq(receipt.resource, drain->watch->context.instance))
        return;
    serial = receipt.can_drain ? xasprintf("%" PRIu64, receipt.serial) : xstrdup("");
    strlist_assign(&drain->receipts,
                   xasprintf("%" PRIu32 "/%" PRIu32 "=%s", from.node, from.pid, serial));
    continue_if_drained(drain);
}

/* Forgets the known haproxy-watch daemons, which introduce themselves again. */
static void on_group_changed(void *data)
{
    struct drain *drain = data;

    strlist_clear(&drain->receipts);
}

/* ---- Orders ---- */

/* Holds back the pause of a handover, unless there is no HAProxy that could hold the clients. */
static void hold_pause(struct drain *drain, const struct protocol_effect *order)
{
    if (!count_proxies_before(drain, ROUTE_SERIAL_FINAL)) {
        send_order(drain, order);
        return;
    }
    drain->order = *order;
    drain->sampled_offset = -1;
    drain->step = STEP_ROUTING;
    loop_timer_start(drain->limit_timer, HOLD_LIMIT_MS);
    continue_if_drained(drain);
}

static void hold_role_change(struct drain *drain, const struct protocol_effect *order)
{
    const struct protocol *p = drain->watch->protocol;
    int64_t pause_left_ms = drain->paused_ms + PAUSE_LIMIT_MS - clock_ms();

    drain->order = *order;
    drain->held_ms = clock_ms();
    drain->is_primary = protocol_is_primary(p);
    drain->may_have_blocked_clients = true;
    if (!drain->is_primary) {
        loop_timer_start(drain->limit_timer, HOLD_LIMIT_MS);
        send_query(drain, on_replica_info, COMMAND("INFO", "clients"));
    } else if (is_planned_handover(p)) {
        loop_timer_start(drain->limit_timer,
                         pause_left_ms > HAPROXY_WAIT_MS ? pause_left_ms : HAPROXY_WAIT_MS);
        drain->step = STEP_ROUTING;
        loop_timer_start(drain->step_timer, HAPROXY_WAIT_MS);
        continue_if_drained(drain);
    } else {
        release_order(drain);
    }
}

void drain_execute(struct drain *drain, const struct protocol_effect *order)
{
    const struct protocol *p = drain->watch->protocol;
    bool begins_pause = order->kind == PROTOCOL_EFFECT_PAUSE && !drain->is_pause_ordered;

    if (drain->step != STEP_IDLE)
        release_order(drain);
    if (order->kind == PROTOCOL_EFFECT_PAUSE || order->kind == PROTOCOL_EFFECT_RESUME)
        drain->is_pause_ordered = order->kind == PROTOCOL_EFFECT_PAUSE;
    if (order->kind == PROTOCOL_EFFECT_SEAL || order->kind == PROTOCOL_EFFECT_REPLICATE)
        hold_role_change(drain, order);
    else if (begins_pause && is_pausing_for_handover(p))
        hold_pause(drain, order);
    else
        send_order(drain, order);
}

void drain_update(struct drain *drain)
{
    bool holds_pause = drain->step != STEP_IDLE && drain->order.kind == PROTOCOL_EFFECT_PAUSE;

    /* The protocol does not repeat its order when a reason for the pause is added. */
    if (holds_pause && !is_pausing_for_handover(drain->watch->protocol))
        release_order(drain);
}

struct drain *drain_open(struct watch *watch)
{
    struct drain *drain = xcalloc(1, sizeof(*drain));

    drain->watch = watch;
    drain->limit_timer = loop_timer_new(watch->loop, on_limit_timer, drain);
    drain->step_timer = loop_timer_new(watch->loop, on_step_timer, drain);
    helper_group_subscribe(watch->helper_group, RECEIPT_HEADER, on_receipt, drain);
    helper_group_on_change(watch->helper_group, on_group_changed, drain);
    return drain;
}
