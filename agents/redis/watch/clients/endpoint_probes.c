// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs endpoint probes and collects the results of all nodes.
 *
 * Every node probes when a round is requested, and a few seconds after a promotion. The coordinator
 * and the proxy nodes also probe once a minute. A probe connects as a client would, but sends no
 * password. Addresses in other nodes' results are only passed on to redis-ha and are never
 * connected to. While Corosync is stalled, a round consists of this node's probes alone.
 *
 * Any machine can claim a virtual IP, so redis-inspect makes the connections, without privileges.
 */
#include "agents/redis/watch/clients/endpoint_probes.h"

#include "agents/redis/watch/clients/addresses.h"
#include "agents/redis/watch/clients/local_vips.h"
#include "agents/redis/watch/core/stall.h"
#include "config.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/interfaces.h"
#include <errno.h>
#include <string.h>
#include <time.h>

/* The wire format of the request for a probe round. */
#define ROUND_REQUEST_KEYWORD "redis-ha-probe"
#define ROUND_REQUEST_FORMAT  ROUND_REQUEST_KEYWORD " 1 %s"

constexpr int PERIODIC_PROBE_MS = 60000;
constexpr int FIRST_DISCOVERY_MS = 1000;
/* It also gives the VIPs time to move after a promotion. */
constexpr int DISCOVERY_INTERVAL_MS = 5000;
constexpr int PROBE_TIMEOUT_MS = 1500; /* This tolerates one lost SYN, which is resent after 1 s. */
/* Corosync counts as stalled if our request takes longer. */
constexpr int REQUEST_TIMEOUT_MS = 250;
#define ROUND_TIMEOUT_MS (REPORT_PROBE_MS - 200)

static_assert(CLIENT_ENDPOINTS_MAX <= INSPECT_TARGETS_MAX, "One request covers all endpoints.");

/* Probes that run at the same time. The worker owns this while it is busy. */
struct batch {
    struct unprivileged inspector;
    struct strlist request;
    size_t count;
    struct endpoint *endpoints[CLIENT_ENDPOINTS_MAX];
    int results[CLIENT_ENDPOINTS_MAX];
};

struct endpoint_probes {
    struct watch *watch;
    struct endpoint_list endpoints;
    struct local_vips local_vips;

    /* Discovery. */
    struct worker *worker;
    struct loop_timer *discovery_timer;
    struct endpoint_discovery discovery; /* This belongs to the worker's thread while it runs. */

    /* This node's probes. */
    bool is_probe_due;        /* This node probes after the next discovery. */
    int64_t next_periodic_ms; /* When the coordinator probes next. */
    struct worker *probe_worker;
    struct batch batch;
    bool has_failed; /* The last call of redis-inspect has failed, so the results are unknown. */

    /* The current round. */
    struct loop_timer *round_timer;
    struct loop_timer *request_timer; /* It runs until Corosync delivers a request. */
    bool is_local_round;
    int awaited_nodes; /* Unsolicited results make this negative. */
    probe_round_fn *on_done;
};

static void on_results(struct endpoint_probes *probes, const struct report *results);

/* ---- This node's probes ---- */

/*
 * Sends the probe results to the other nodes. HAProxy may have ports for other services, so only
 * those where Redis has responded are sent.
 */
static void send_results(struct endpoint_probes *probes)
{
    const struct ocf_context *context = &probes->watch->context;
    struct report results = {};
    cleanup_free char *text = nullptr;

    snprintf(results.resource, sizeof(results.resource), "%.63s", context->instance);
    snprintf(results.node, sizeof(results.node), "%s", context->node);
    for (size_t i = 0; !probes->has_failed && i < probes->endpoints.count; i++) {
        const struct endpoint *endpoint = &probes->endpoints.endpoint[i];
        struct report_endpoint_probe *result;

        if (!endpoint->is_direct && !endpoint->probe.last_success_s)
            continue;
        result = &results.endpoints[results.endpoint_count++];
        *result = endpoint->probe;
        memcpy(result->node, results.node, sizeof(results.node));
    }
    if (probes->is_local_round || stall_is_in_progress(probes->watch->protocol)) {
        probes->is_local_round = false;
        probes->awaited_nodes = 1;
        on_results(probes, &results);
        return;
    }
    text = report_write(&results);
    (void)helper_group_send(probes->watch->helper_group, text); /* The round has a timeout. */
}

/* Returns the positive errno to report for the result of a connection, or 0 for success. */
static int probe_error(const struct endpoint *endpoint, int rc)
{
    /* An HAProxy that has no primary closes the connection, possibly during the TLS handshake. */
    if (rc == -EKEYREJECTED && !endpoint->is_direct)
        return ECONNRESET;
    /* A server that rejects the client has responded. */
    return redis_client_was_refused(rc) ? 0 : -rc;
}

static enum inspect_transport transport_of(const struct endpoint_probes *probes,
                                           const struct endpoint *endpoint)
{
    if (!probes->watch->server.uses_tls)
        return INSPECT_PLAINTEXT;
    if (endpoint->is_direct)
        return INSPECT_ANONYMOUS_TLS;
    if (endpoint->is_plaintext)
        return INSPECT_PLAINTEXT;
    return probes->watch->proxy_owner ? INSPECT_ANONYMOUS_TLS : INSPECT_TLS;
}

/* Records the result of a connection. Returns true if it is to be repeated without TLS. */
static bool record_result(const struct endpoint_probes *probes, struct endpoint *endpoint, int rc)
{
    struct report_endpoint_probe *probe = &endpoint->probe;

    probe->error = probe_error(endpoint, rc);
    /* This node's certificate is at fault, so the endpoint's state is unknown. */
    if (rc == -ENOKEY)
        probe->last_success_s = 0;
    if (!probe->error) {
        /* A connection to a local VIP does not prove that clients can reach it. */
        if (!endpoint->is_direct || !address_is_local(probe->host))
            probe->last_success_s = (uint64_t)time(nullptr);
        return false;
    }
    if (probe->last_success_s)
        return false;
    /* Until a frontend has responded, probes alternate between TLS and plaintext. */
    endpoint->is_plaintext =
        !endpoint->is_direct && transport_of(probes, endpoint) != INSPECT_PLAINTEXT;
    return endpoint->is_plaintext && rc != -ETIMEDOUT;
}

static int run_batch(void *data)
{
    struct batch *batch = &((struct endpoint_probes *)data)->batch;

    return inspect_probe(&batch->inspector, &batch->request, batch->count, batch->results);
}

static void start_batch(struct endpoint_probes *probes);

static void on_batch_done(void *data, int rc)
{
    struct endpoint_probes *probes = data;
    struct batch *batch = &probes->batch;
    size_t repeated = 0;

    strlist_wipe(&batch->request);
    if (rc && !probes->has_failed)
        log_warning("redis-inspect could not probe the client endpoints: %s", strerror(-rc));
    probes->has_failed = rc;
    for (size_t i = 0; !rc && i < batch->count; i++) {
        if (record_result(probes, batch->endpoints[i], batch->results[i]))
            batch->endpoints[repeated++] = batch->endpoints[i];
    }
    batch->count = repeated;
    start_batch(probes);
}

static bool has_cib_changed(const struct endpoint_probes *probes)
{
    return cib_change_stamp() != probes->endpoints.cib_stamp;
}

/* Probes the endpoints of the batch, or sends the results if there are none left. */
static void start_batch(struct endpoint_probes *probes)
{
    struct inspect_target targets[CLIENT_ENDPOINTS_MAX];
    struct batch *batch = &probes->batch;

    if (!batch->count) {
        local_vips_update(&probes->local_vips); /* The results show which ports lead to Redis. */
        send_results(probes);
        /* A switchover begins with a round, and its target must know a new virtual IP. */
        if (has_cib_changed(probes))
            loop_timer_start(probes->discovery_timer, 0);
        return;
    }
    for (size_t i = 0; i < batch->count; i++) {
        const struct endpoint *endpoint = batch->endpoints[i];

        targets[i] = (struct inspect_target){.host = endpoint->probe.host,
                                             .port = endpoint->probe.port,
                                             .transport = transport_of(probes, endpoint)};
    }
    inspect_request_probes(targets, batch->count, &probes->watch->server.tls_files,
                           PROBE_TIMEOUT_MS, &batch->request);
    (void)worker_start(probes->probe_worker, run_batch, on_batch_done);
}

static void probe_all(struct endpoint_probes *probes)
{
    struct batch *batch = &probes->batch;

    if (worker_busy(probes->probe_worker))
        return;
    for (size_t i = 0; i < probes->endpoints.count; i++) {
        if (!endpoint_is_other_service(&probes->endpoints.endpoint[i]))
            batch->endpoints[batch->count++] = &probes->endpoints.endpoint[i];
    }
    start_batch(probes);
}

/* ---- Discovery ---- */

/* Adopts the discovered endpoints, keeping earlier results. Returns true if one of them is new. */
static bool adopt_endpoints(struct endpoint_probes *probes)
{
    struct endpoint_list *found = &probes->discovery.found;
    bool has_new = false;

    for (size_t i = 0; i < found->count; i++) {
        struct endpoint *endpoint = &found->endpoint[i];
        const struct endpoint *known = endpoint_list_find(&probes->endpoints, &endpoint->probe);
        bool may_bind = endpoint->may_bind, is_generated = endpoint->is_generated;
        enum report_port_use use = endpoint->probe.use;

        if (known)
            *endpoint = *known;
        else
            has_new = true;
        endpoint->may_bind = may_bind;
        endpoint->is_generated = is_generated;
        endpoint->probe.use = use;
    }
    probes->endpoints = *found;
    return has_new;
}

static void publish_discovery(struct endpoint_probes *probes)
{
    const struct strlist *foreign = &probes->discovery.vips.foreign;
    const char *haproxy = probes->endpoints.haproxy;
    struct report *report = &probes->watch->diagnostics;

    report->foreign_count = 0;
    for (size_t i = 0; i < foreign->count && i < ARRAY_SIZE(report->foreign); i++)
        snprintf(report->foreign[report->foreign_count++], sizeof(report->foreign[0]), "%s",
                 foreign->item[i]);
    memcpy(report->haproxy, haproxy, sizeof(report->haproxy));
}

static int run_discovery(void *data)
{
    struct endpoint_probes *probes = data;

    return endpoint_discovery_run(&probes->discovery, probes->watch);
}

static void on_discovery_done(void *data, int rc)
{
    struct endpoint_probes *probes = data;
    bool should_probe = probes->is_probe_due;

    cluster_settings_apply(&probes->discovery.settings, probes->watch);
    if (rc || worker_busy(probes->probe_worker))
        return;
    if (adopt_endpoints(probes))
        should_probe = true;
    probes->is_probe_due = false;
    publish_discovery(probes);
    local_vips_update(&probes->local_vips);
    if (should_probe)
        probe_all(probes);
}

static bool may_endpoints_have_changed(const struct endpoint_probes *probes)
{
    if (!probes->endpoints.count)
        return true;
    /* A foreign address becomes a client endpoint when the operator adds it to redis.conf. */
    if (probes->discovery.vips.foreign.count)
        return true;
    return has_cib_changed(probes);
}

/*
 * Starts the discovery of endpoints when it is due. No event reports a change in the CIB, or an
 * HAProxy that has started or changed its ports.
 */
static void on_discovery_timer(void *data)
{
    struct endpoint_probes *probes = data;
    bool is_period_over = clock_ms() >= probes->next_periodic_ms;

    loop_timer_start(probes->discovery_timer, DISCOVERY_INTERVAL_MS);
    if (worker_busy(probes->worker))
        return;
    if (is_period_over) {
        probes->next_periodic_ms = clock_ms() + PERIODIC_PROBE_MS;
        if (probes->watch->proxy_owner || protocol_is_coordinator(probes->watch->protocol))
            probes->is_probe_due = true;
    }
    endpoint_discovery_prepare(&probes->discovery, probes->watch);
    if (is_period_over || probes->is_probe_due || may_endpoints_have_changed(probes))
        (void)worker_start(probes->worker, run_discovery, on_discovery_done);
}

/* ---- Rounds ---- */

static void start_round(struct endpoint_probes *probes, bool is_local)
{
    struct watch *watch = probes->watch;

    loop_timer_stop(probes->request_timer);
    probes->is_local_round = is_local;
    watch->diagnostics.endpoint_count = 0;
    probes->awaited_nodes = 0;
    for_each_with_proxies (watch->protocol, m)
        probes->awaited_nodes += m->in_group;
    probe_all(probes);
}

/* A node that sends no heartbeats may have stalled the ring. Old results must not pass as new. */
static void on_request_timeout(void *probes)
{
    start_round(probes, true);
}

static void finish_round(void *data)
{
    struct endpoint_probes *probes = data;
    probe_round_fn *on_done = probes->on_done;

    loop_timer_stop(probes->round_timer);
    probes->on_done = nullptr;
    if (on_done)
        on_done(probes->watch);
}

/* Replaces a node's earlier results. */
static void on_results(struct endpoint_probes *probes, const struct report *results)
{
    struct report *stored = &probes->watch->diagnostics;
    size_t count = 0;

    for (size_t i = 0; i < stored->endpoint_count; i++) {
        if (!str_eq(stored->endpoints[i].node, results->node))
            stored->endpoints[count++] = stored->endpoints[i];
    }
    for (size_t i = 0; i < results->endpoint_count && count < ARRAY_SIZE(stored->endpoints); i++)
        stored->endpoints[count++] = results->endpoints[i];
    stored->endpoint_count = count;
    if (--probes->awaited_nodes == 0)
        finish_round(probes);
}

void endpoint_probes_on_new_primary(struct endpoint_probes *probes)
{
    local_vips_check_arrival(&probes->local_vips);
    probes->is_probe_due = true;
    loop_timer_start(probes->discovery_timer,
                     probes->endpoints.count ? DISCOVERY_INTERVAL_MS : FIRST_DISCOVERY_MS);
}

static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct endpoint_probes *probes = data;
    const char *resource = probes->watch->context.instance;
    struct report results;

    if (request_matches(text, ROUND_REQUEST_KEYWORD, resource))
        start_round(probes, false);
    else if (report_read(text, &results) == 0 && str_eq(results.resource, resource))
        on_results(probes, &results);
}

void endpoint_probes_request(struct endpoint_probes *probes, probe_round_fn *on_done)
{
    cleanup_free char *request = xasprintf(ROUND_REQUEST_FORMAT, probes->watch->context.instance);
    int rc;

    probes->on_done = on_done;
    loop_timer_start(probes->round_timer, ROUND_TIMEOUT_MS);
    if (stall_is_in_progress(probes->watch->protocol)) {
        start_round(probes, true);
        return;
    }
    rc = helper_group_send(probes->watch->helper_group, request);
    loop_timer_start(probes->request_timer, rc ? 0 : REQUEST_TIMEOUT_MS);
}

static void on_addresses_changed(void *local_vips)
{
    local_vips_update(local_vips);
}

struct endpoint_probes *endpoint_probes_open(struct watch *watch)
{
    struct endpoint_probes *probes = xcalloc(1, sizeof(*probes));
    int rc;

    probes->watch = watch;
    probes->local_vips = (struct local_vips){.watch = watch, .endpoints = &probes->endpoints};
    probes->discovery.found.cib_stamp = -1;
    rc = address_monitor_open(watch, on_addresses_changed, &probes->local_vips,
                              &watch->address_monitor);
    if (rc)
        log_warning("cannot monitor IP addresses: %s; clients will not be disconnected when a "
                    "virtual IP moves",
                    strerror(-rc));
    probes->worker = worker_new(watch->loop, probes);
    probes->probe_worker = worker_new(watch->loop, probes);
    probes->batch.inspector.program = INSPECT_PROGRAM;
    probes->discovery_timer = loop_timer_new(watch->loop, on_discovery_timer, probes);
    probes->request_timer = loop_timer_new(watch->loop, on_request_timeout, probes);
    probes->round_timer = loop_timer_new(watch->loop, finish_round, probes);
    loop_timer_start(probes->discovery_timer, FIRST_DISCOVERY_MS);
    helper_group_subscribe(watch->helper_group, ROUND_REQUEST_KEYWORD, on_message, probes);
    helper_group_subscribe(watch->helper_group, REPORT_MAGIC, on_message, probes);
    return probes;
}
