// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server is queried as soon as the barrier needs it, and otherwise a few times per second. A
 * query that achieves nothing counts as a miss, and repeated misses slow the
 * next one down. That covers a lagging replica, a busy script, and a MONITOR client, for which each
 * query would produce another reply to hold.
 */
#include "agents/redis/gate/poller.h"

#include "agents/redis/gate/query.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/login.h"
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/param.h>

constexpr int IDLE_US = 200000;
constexpr int FREE_MISSES = 4; /* This many misses cause no delay. */
constexpr int MISS_US = 250;   /* Each further one adds this to the delay of a query. */
constexpr int DELAY_MAX_US = 10000;
constexpr int FAILURE_US = 5000; /* Each failure in a row adds this to the delay of a connection. */
constexpr int REPLICA_TIMEOUT_US = 1500000; /* redis-watch detects a hang of the local server. */
constexpr int SLOW_REPLY_US = 1000000;
constexpr int REFUSED_US = 3000000; /* redis-watch has this long to supply new credentials. */

struct server {
    struct gate_poller *poller;
    struct query query;
    char host[INET6_ADDRSTRLEN];
    int port; /* 0 if there is no such server. */
    uint8_t key[GATE_KEY_SIZE];
    int64_t offset;
    int64_t misses, failures;
};

struct gate_poller {
    struct barrier *barrier;
    struct gate_relay *relay;
    struct gate_writer *writer;
    struct event *timer;
    struct strlist settings;
    struct privileges owner; /* Only the user ID is used. */
    struct server local, replica[BARRIER_REPLICAS_MAX];
    uint64_t activity;        /* The relay's activity at the last update. */
    int64_t refused_since_us; /* When the local server began to refuse us, or 0. */
    bool is_configured, is_server_down;
    int server_pid; /* The last one that was known, or 0. */
};

/* ---- Results ---- */

static void record_result(struct server *server, const struct barrier_position *position)
{
    server->failures = server->query.state == QUERY_CLOSED ? server->failures + 1 : 0;
    if (position && position->offset != server->offset) {
        server->offset = position->offset;
        server->misses = 0;
    } else {
        server->misses++;
    }
}

/* Returns false for a success, and for the results that a busy or stopped server causes. */
static bool is_refusal(int rc)
{
    return rc && rc != -EBUSY && rc != -ECONNREFUSED;
}

static void on_local_result(void *data, int rc, const struct barrier_position *position)
{
    struct server *server = data;
    struct gate_poller *poller = server->poller;
    bool was_stalled = poller->barrier->is_stalled;

    record_result(server, position);
    poller->is_server_down = rc == -ECONNREFUSED;
    if (!is_refusal(rc))
        poller->refused_since_us = 0;
    else if (!poller->refused_since_us)
        poller->refused_since_us = clock_us();
    gate_writer_on_position(poller->writer, position, server->query.started_us);
    if (rc == -EBUSY || clock_us() - server->query.started_us >= SLOW_REPLY_US)
        barrier_on_primary_delay(poller->barrier, clock_us());
    if (rc == -EBUSY)
        return;

    if (barrier_on_primary(poller->barrier, position, clock_us())) {
        log_notice("closing all clients: %s",
                   rc ? server->query.problem : "the server's role or replication ID has changed");
        gate_relay_update(poller->relay);
        gate_relay_disconnect_all(poller->relay);
    } else if (poller->barrier->is_stalled && !was_stalled) {
        log_error("closing all clients: too few servers make progress");
    } else if (was_stalled && !poller->barrier->is_stalled) {
        log_notice("accepting clients again: the servers make progress");
    }
    if (poller->barrier->has_session && poller->barrier->orders.is_durable)
        gate_writer_request_known(poller->writer, poller->barrier->written.offset);
    gate_relay_update(poller->relay);
}

static void on_replica_result(void *data, int rc, const struct barrier_position *position)
{
    struct server *server = data;
    struct gate_poller *poller = server->poller;
    size_t index = (size_t)(server - poller->replica);

    record_result(server, position);
    if (position && server->query.is_to_gate)
        barrier_on_confirmation(poller->barrier, index, position->offset);
    else
        barrier_on_replica(poller->barrier, index, position);
    if (poller->barrier->replica[index].offset >= poller->barrier->written.offset)
        server->misses = 0; /* It may confirm reads. */
}

/* ---- Connections ---- */

static void log_in_to(struct server *server)
{
    struct gate_poller *poller = server->poller;
    cleanup_login struct login login = {};
    struct redis_endpoint endpoint;

    login_open(&login, &poller->settings);
    endpoint = login_endpoint(&login, server->host, server->port, false);
    /* The connection keeps this pointer, so it cannot refer to the login. */
    poller->owner = login.owner;
    if (server == &poller->local)
        endpoint.user = &poller->owner;
    query_connect(&server->query, &endpoint);
}

static void connect_to(struct server *server)
{
    const struct gate_poller *poller = server->poller;

    if (server != &poller->local && poller->barrier->orders.is_durable)
        query_connect_gate(&server->query, server->host, server->port, server->key);
    else
        log_in_to(server);
}

static void disconnect_from(struct server *server)
{
    query_close(&server->query, -ECANCELED);
    server->query.problem[0] = '\0';
    server->failures = 0;
    server->misses = 0;
}

/* ---- Timing ---- */

/* Returns the time of the server's next connection attempt, query or timeout. */
static int64_t due_time(const struct server *server, bool is_needed)
{
    int64_t started_us = server->query.started_us;

    switch (server->query.state) {
    case QUERY_CLOSED:
        return started_us + MIN((server->failures - 1) * FAILURE_US, IDLE_US);
    case QUERY_IDLE:
        return started_us +
               (is_needed ? MIN((server->misses - FREE_MISSES) * MISS_US, DELAY_MAX_US) : IDLE_US);
    default:
        if (server == &server->poller->local)
            return INT64_MAX;
        return MAX(started_us, server->poller->barrier->worked_us) + REPLICA_TIMEOUT_US;
    }
}

static void send_query(struct server *server)
{
    struct gate_poller *poller = server->poller;

    if (server == &poller->local)
        barrier_ask_primary(poller->barrier);
    else
        barrier_ask_replica(poller->barrier, (size_t)(server - poller->replica));
    if (server->query.is_to_gate)
        query_request(&server->query, (struct recorder_mark){poller->barrier->orders.epoch,
                                                             poller->barrier->written.offset});
    else
        query_send(&server->query, poller->barrier->orders.is_durable);
}

/* Takes the server's next step if it is due. Returns the time of the next check. */
static int64_t advance(struct server *server, bool is_needed, int64_t now_us)
{
    if (now_us < due_time(server, is_needed))
        return due_time(server, is_needed);
    if (server->query.state == QUERY_CLOSED) {
        connect_to(server);
    } else if (server->query.state != QUERY_IDLE) {
        query_close(&server->query, -ETIMEDOUT);
    } else {
        if (!is_needed)
            server->misses = 0;
        send_query(server);
    }
    /* A result that has arrived already may have changed what is needed of any server. */
    return server->query.state == QUERY_PENDING ? due_time(server, is_needed) : now_us;
}

static int64_t advance_local(struct gate_poller *poller, int64_t now_us)
{
    uint64_t activity = gate_relay_activity(poller->relay);
    bool needs_position = gate_writer_needs_position(poller->writer);
    bool is_needed = needs_position || barrier_needs_primary(poller->barrier) ||
                     gate_relay_has_waiting_clients(poller->relay);

    if (activity != poller->activity || needs_position)
        poller->local.misses = 0;
    poller->activity = activity;
    return poller->local.port ? advance(&poller->local, is_needed, now_us) : INT64_MAX;
}

static int64_t advance_replica(struct gate_poller *poller, size_t index, int64_t now_us)
{
    struct server *server = &poller->replica[index];

    if (server->port && poller->barrier->has_session)
        return advance(server, barrier_needs_replica(poller->barrier, index), now_us);
    disconnect_from(server);
    return INT64_MAX;
}

void gate_poller_update(struct gate_poller *poller)
{
    int64_t now_us = clock_us(), next_us = advance_local(poller, now_us);

    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++) {
        int64_t due_us = advance_replica(poller, i, now_us);

        next_us = MIN(next_us, due_us);
    }
    (void)evtimer_add(poller->timer, &(struct timeval){.tv_usec = MIN(next_us - now_us, IDLE_US)});
}

/* The timer only ends the wait for events. */
static void on_timer(evutil_socket_t fd, short what, void *data)
{
}

/* ---- Settings and status ---- */

/* Applies "HOST PORT". Anything else removes the server. */
static void set_address(struct server *server, const char *address)
{
    char host[sizeof(server->host)] = "";
    int port = 0;

    (void)sscanf(address, "%45s %5d", host, &port);
    if (port == server->port && str_eq(host, server->host))
        return;
    disconnect_from(server);
    memcpy(server->host, host, sizeof(host));
    server->port = port;
}

/* The child of a crashed server keeps our connection open for as long as it is saving. */
static void set_process(struct gate_poller *poller, int pid)
{
    if (!pid)
        return;
    if (poller->server_pid && pid != poller->server_pid)
        disconnect_from(&poller->local);
    poller->server_pid = pid;
}

static_assert(BARRIER_REPLICAS_MAX == GATE_REPLICAS_MAX, "The barrier has a slot for each.");

static void apply_orders(struct gate_poller *poller, const struct gate_settings *values)
{
    struct barrier_orders orders = {
        .ended = values->ended,
        .epoch = values->epoch,
        .is_durable = values->is_durable,
        .has_abandoned_aof = values->has_abandoned_aof,
        .awaits_work = values->awaits_work,
        .closes_readers = values->closes_readers,
        .required = values->required,
        .on_disk = values->on_disk,
    };
    bool had_readers = poller->barrier->has_read_session;

    snprintf(orders.replid, sizeof(orders.replid), "%s", values->replid);
    if (orders.epoch > poller->barrier->orders.epoch) {
        poller->local.misses = 0;
        for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++) /* An answer is valid for one epoch. */
            disconnect_from(&poller->replica[i]);
    }
    if (barrier_configure(poller->barrier, &orders)) {
        log_notice("closing all clients: %s",
                   had_readers ? "the replica is stale" : "the epoch has ended");
        gate_relay_update(poller->relay);
        gate_relay_disconnect_all(poller->relay);
    }
}

void gate_poller_configure(struct gate_poller *poller, const struct gate_settings *values,
                           struct strlist *settings)
{
    strlist_clear(&poller->settings);
    poller->settings = *settings;
    *settings = (struct strlist){};

    set_process(poller, values->server_pid);
    /* A gate never changes its kind, so no request can make one stop holding replies. */
    if (values->passes_through && !poller->is_configured)
        barrier_pass_through(poller->barrier);
    poller->is_configured = true;
    if (!poller->barrier->passes_through)
        apply_orders(poller, values);
    set_address(&poller->local, values->server);
    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++) {
        set_address(&poller->replica[i], values->replica[i]);
        memcpy(poller->replica[i].key, values->replica_key[i], GATE_KEY_SIZE);
    }
}

int gate_poller_server_port(const struct gate_poller *poller)
{
    return poller->local.port;
}

bool gate_poller_is_server_down(const struct gate_poller *poller)
{
    return poller->is_server_down;
}

static enum gate_state current_state(const struct gate_poller *poller)
{
    int64_t refused_us = poller->local.query.started_us - poller->refused_since_us;

    if (poller->refused_since_us && refused_us >= REFUSED_US)
        return GATE_FAILED;
    if (!poller->barrier->has_session)
        return GATE_STANDBY;
    return poller->barrier->is_stalled ? GATE_STALLED : GATE_OPEN;
}

void gate_poller_describe(const struct gate_poller *poller, struct gate_status *status)
{
    const struct server *server = &poller->local;

    for (size_t i = 0; i < BARRIER_REPLICAS_MAX && !*server->query.problem; i++)
        server = &poller->replica[i];
    if (*server->query.problem)
        snprintf(status->problem, sizeof(status->problem), "cannot query %s: %.98s", server->host,
                 server->query.problem);
    status->state = current_state(poller);
    status->passes_through = poller->barrier->passes_through;
    status->required = (uint32_t)poller->barrier->orders.required;
    status->ended = poller->barrier->orders.ended;
    status->released_epoch = poller->barrier->released_epoch;
    status->released_offset = (uint64_t)poller->barrier->released_offset;
    status->linked = (uint32_t)barrier_linked_replicas(poller->barrier);
}

static void server_init(struct server *server, struct gate_poller *poller, struct event_base *base,
                        query_fn done)
{
    *server =
        (struct server){.poller = poller, .query = {.base = base, .done = done, .data = server}};
}

struct gate_poller *gate_poller_open(struct event_base *base, struct barrier *barrier,
                                     struct gate_relay *relay, struct gate_writer *writer)
{
    struct gate_poller *poller = xcalloc(1, sizeof(*poller));

    poller->barrier = barrier;
    poller->relay = relay;
    poller->writer = writer;
    poller->timer = evtimer_new(base, on_timer, nullptr);
    if (!poller->timer)
        abort();
    server_init(&poller->local, poller, base, on_local_result);
    for (size_t i = 0; i < BARRIER_REPLICAS_MAX; i++)
        server_init(&poller->replica[i], poller, base, on_replica_result);
    return poller;
}

void gate_poller_close(struct gate_poller *poller)
{
    gate_poller_configure(poller, &(struct gate_settings){}, &(struct strlist){});
    event_free(poller->timer);
    free(poller);
}
