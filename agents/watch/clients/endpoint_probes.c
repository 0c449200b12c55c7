// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs endpoint probes and collects the results of all nodes.
 *
 * Every node probes when a round is requested, and a few seconds after a promotion. The coordinator
 * also probes once a minute. A probe connects as a client would, but sends no password. Addresses
 * in other nodes' results are only passed on to redis-ha and are never connected to. While
 * Corosync is stalled, a round consists of this node's probes alone.
 */
#include "watch/clients/endpoint_probes.h"

#include "common/state_file.h"
#include "config.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/sockets.h"
#include "watch/clients/addresses.h"
#include "watch/clients/local_vips.h"
#include "watch/core/node_map.h"
#include "watch/core/stall.h"
#include <errno.h>
#include <string.h>
#include <time.h>

/* The wire format of the request for a probe round. */
#define ROUND_REQUEST_KEYWORD "redis-ha-try"
#define ROUND_REQUEST_FORMAT  ROUND_REQUEST_KEYWORD " 1 %s"

#define PERIODIC_PROBE_MS     60000
#define FIRST_DISCOVERY_MS    1000
#define DISCOVERY_INTERVAL_MS 5000 /* It also gives the VIPs time to move after a promotion. */
#define PROBE_TIMEOUT_MS      1500 /* This tolerates one lost SYN, which is resent after 1 s. */
#define REQUEST_TIMEOUT_MS    250  /* Corosync counts as stalled if our request takes longer. */
#define ROUND_TIMEOUT_MS      (REPORT_PROBE_MS - 200)

struct endpoint_probes {
    struct watch *watch;
    struct cpg_group *group;
    struct endpoint_list endpoints;
    struct local_vips local_vips;

    /* Discovery. */
    struct worker *worker;
    struct loop_timer *discovery_timer;
    struct endpoint_discovery discovery; /* This belongs to the worker's thread while it runs. */

    /* This node's probes. */
    bool is_probe_due;        /* This node probes after the next discovery. */
    int64_t next_periodic_ms; /* When the coordinator probes next. */
    size_t running_probes;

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
    struct report results = {0};
    cleanup_free char *text = NULL;

    snprintf(results.resource, sizeof(results.resource), "%.63s", context->instance);
    snprintf(results.node, sizeof(results.node), "%.63s", context->node);
    for (size_t i = 0; i < probes->endpoints.count; i++) {
        const struct endpoint *endpoint = &probes->endpoints.endpoint[i];
        struct report_endpoint_probe *result;

        if (!endpoint->is_direct && !endpoint->probe.last_success_s)
            continue;
        result = &results.endpoints[results.endpoint_count++];
        *result = endpoint->probe;
        memcpy(result->node, results.node, sizeof(results.node));
    }
    if (probes->is_local_round || stall_is_in_progress(&probes->watch->protocol)) {
        probes->is_local_round = false;
        probes->awaited_nodes = 1;
        on_results(probes, &results);
        return;
    }
    text = report_write(&results);
    (void)cpg_group_send(probes->group, text, strlen(text)); /* The round has a timeout. */
}

static void finish_probe(struct endpoint_probes *probes)
{
    if (--probes->running_probes)
        return;
    local_vips_update(&probes->local_vips); /* The results show which ports lead to Redis. */
    send_results(probes);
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

static void start_probe(struct endpoint_probes *probes, struct endpoint *endpoint);

static void on_probe_done(void *data, int rc, const char *error)
{
    struct endpoint *endpoint = data;
    struct endpoint_probes *probes = endpoint->prober;
    struct report_endpoint_probe *probe = &endpoint->probe;
    bool used_frontend_tls =
        probes->watch->server.uses_tls && !endpoint->is_direct && !endpoint->is_plaintext;

    redis_async_free(steal_pointer(&endpoint->connection));
    probe->error = probe_error(endpoint, rc);
    if (rc ==
        -ENOKEY) /* This node's certificate is at fault, so the endpoint's state is unknown. */
        probe->last_success_s = 0;

    if (!probe->error) {
        /* A connection to a local VIP does not prove that clients can reach it. */
        if (!endpoint->is_direct || !address_is_local(probe->host))
            probe->last_success_s = (uint64_t)time(NULL);
    } else if (!probe->last_success_s) {
        /* Until a frontend has responded, probes alternate between TLS and plaintext. */
        endpoint->is_plaintext = used_frontend_tls;
        if (used_frontend_tls && rc != -ETIMEDOUT)
            start_probe(probes, endpoint);
    }
    finish_probe(probes);
}

static void start_probe(struct endpoint_probes *probes, struct endpoint *endpoint)
{
    static const struct redis_tls_files no_certificates = {.trusts_no_ca = true};
    static const struct redis_async_events events = {.down = on_probe_done};
    const struct watch *watch = probes->watch;
    struct redis_endpoint target = {.host = endpoint->probe.host, .port = endpoint->probe.port};
    int rc;

    if (watch->server.uses_tls) {
        if (endpoint->is_direct)
            target.tls = &no_certificates;
        else if (!endpoint->is_plaintext)
            target.tls = &watch->server.tls_files;
    }
    endpoint->prober = probes;
    rc = redis_async_open(watch->loop, &target, PROBE_TIMEOUT_MS, &events, endpoint,
                          &endpoint->connection);
    probes->running_probes++;
    if (rc)
        on_probe_done(endpoint, rc, "");
}

static void probe_all(struct endpoint_probes *probes)
{
    if (probes->running_probes)
        return;
    probes->running_probes = 1; /* This prevents sending the results before all have started. */
    for (size_t i = 0; i < probes->endpoints.count; i++) {
        if (!endpoint_is_other_service(&probes->endpoints.endpoint[i]))
            start_probe(probes, &probes->endpoints.endpoint[i]);
    }
    finish_probe(probes);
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
        bool may_bind = endpoint->may_bind;

        if (known)
            *endpoint = *known;
        else
            has_new = true;
        endpoint->may_bind = may_bind;
    }
    probes->endpoints = *found;
    return has_new;
}

static void publish_discovery(struct endpoint_probes *probes)
{
    const struct strlist *foreign = &probes->discovery.vips.foreign;
    const char *haproxy = probes->endpoints.haproxy;
    struct report *report = &probes->watch->diagnostics;
    struct watch *watch = probes->watch;

    report->foreign_count = 0;
    for (size_t i = 0; i < foreign->count && i < ARRAY_SIZE(report->foreign); i++)
        snprintf(report->foreign[report->foreign_count++], sizeof(report->foreign[0]), "%s",
                 foreign->item[i]);
    memcpy(report->haproxy, haproxy, sizeof(report->haproxy));
    free(watch->haproxy_run_dir);
    watch->haproxy_run_dir = *haproxy ? xasprintf(HAPROXY_RUN_DIRS "%s", haproxy) : NULL;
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
    if (rc || probes->running_probes)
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
    return cib_change_stamp() != probes->endpoints.cib_stamp;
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
        if (protocol_is_coordinator(&probes->watch->protocol))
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
    for_each_member (&watch->protocol, m)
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
    probes->on_done = NULL;
    if (on_done)
        on_done(probes->watch);
}

/* Replaces a node's earlier results. Those of release 1.1.0 also cover the servers. */
static void on_results(struct endpoint_probes *probes, const struct report *results)
{
    struct watch *watch = probes->watch;
    struct report *stored = &watch->diagnostics;
    size_t count = 0;

    for (size_t i = 0; i < stored->endpoint_count; i++) {
        if (!str_eq(stored->endpoints[i].node, results->node))
            stored->endpoints[count++] = stored->endpoints[i];
    }
    for (size_t i = 0; i < results->endpoint_count && count < ARRAY_SIZE(stored->endpoints); i++) {
        const struct report_endpoint_probe *probe = &results->endpoints[i];
        uint32_t target = node_map_lookup(watch->node_map, probe->host, probe->port);

        if (target == NODE_ID_FOREIGN)
            stored->endpoints[count++] = *probe;
    }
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

void endpoint_probes_on_message(struct endpoint_probes *probes, const char *text)
{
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
    if (stall_is_in_progress(&probes->watch->protocol)) {
        start_round(probes, true);
        return;
    }
    rc = cpg_group_send(probes->group, request, strlen(request));
    loop_timer_start(probes->request_timer, rc ? 0 : REQUEST_TIMEOUT_MS);
}

static void on_addresses_changed(void *local_vips)
{
    local_vips_update(local_vips);
}

struct endpoint_probes *endpoint_probes_open(struct watch *watch, struct cpg_group *group)
{
    struct endpoint_probes *probes = xcalloc(1, sizeof(*probes));
    int rc;

    probes->watch = watch;
    probes->group = group;
    probes->local_vips = (struct local_vips){.watch = watch, .endpoints = &probes->endpoints};
    probes->discovery.found.cib_stamp = -1;
    rc = address_monitor_open(watch, on_addresses_changed, &probes->local_vips,
                              &watch->address_monitor);
    if (rc)
        log_warning("cannot monitor IP addresses: %s; clients will not be disconnected when a "
                    "virtual IP moves",
                    strerror(-rc));
    probes->worker = worker_new(watch->loop, probes);
    probes->discovery_timer = loop_timer_new(watch->loop, on_discovery_timer, probes);
    probes->request_timer = loop_timer_new(watch->loop, on_request_timeout, probes);
    probes->round_timer = loop_timer_new(watch->loop, finish_round, probes);
    loop_timer_start(probes->discovery_timer, FIRST_DISCOVERY_MS);
    return probes;
}
