// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The upstream is not ours, so only redis-inspect talks to it, on behalf of a worker thread.
 *
 * Redis reconnects by itself, and would copy an upstream that has restarted empty before any poll
 * could prevent that. An established link therefore gets a user name that no server accepts.
 */
#include "agents/redis/watch/server/upstream.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

constexpr int PROBE_TIMEOUT_MS = 3000;
constexpr int PROBE_MS = 1000;
constexpr int EAGER_PROBE_MS = 200; /* This applies while the server is about to attach. */
constexpr int REQUEST_MS = 15000;   /* A test's result and the operator's consent last this long. */
#define MESSAGE_PREFIX "redis-ha-upstream 1 %s "

/* The regular probe, or a test. The worker owns all of this while it is busy. */
struct job {
    struct upstream *upstream;
    struct worker *worker;
    struct unprivileged inspector;
    struct strlist request;
    struct upstream_status status;
    int64_t began_ms;
};

struct upstream {
    struct watch *watch;
    char *prefix; /* Of the requests for this resource. */
    struct loop_timer *probe_timer, *test_timer;
    struct job probe, test;
    bool is_probe_awaited;       /* Another one must follow the probe that is in progress. */
    uint32_t id;                 /* The configured upstream, as in struct protocol_config. */
    struct redis_replid emptied; /* The last stream that has seemed to lack our data. */
    int64_t accepted_until_ms;
    uint64_t sample_offset; /* The lag is the time that the server takes to reach this offset. */
    int64_t sample_ms, last_lag_ms;
};

bool upstream_is_source_of(const struct upstream *upstream, const struct redis_info *info)
{
    char host[HOST_PORT_SIZE];
    int port;

    return parse_host_port(upstream->watch->params.upstream, host, &port) &&
           str_eq(info->primary_host, host) && info->primary_port == port;
}

void upstream_on_info(struct upstream *upstream, const struct redis_info *info)
{
    if (!upstream_is_source_of(upstream, info) || (!info->link_up && info->synced_bytes <= 0))
        return;
    commands_lock_upstream_link(upstream->watch->commands);
    upstream->accepted_until_ms = 0;
}

/* ---- Probes and tests ---- */

/* This runs on the worker's thread. */
static int examine(void *data)
{
    struct job *job = data;

    return job->request.count ? inspect_upstream(&job->inspector, &job->request, &job->status) : 0;
}

/* `login` is read again each time, so that a new password needs no reload. */
static void prepare_job(struct job *job, struct upstream_login *login, const char *address,
                        const char *auth_file, uint64_t test_id)
{
    const struct redis_server *server = &job->upstream->watch->server;

    job->began_ms = clock_ms();
    job->status = (struct upstream_status){.test_id = test_id, .state = UPSTREAM_UNUSABLE};
    snprintf(job->status.address, sizeof(job->status.address), "%s", address);
    upstream_login_close(login);
    if (upstream_login_open(login, server, address, auth_file))
        inspect_request_upstream(&server->endpoint, login, test_id, PROBE_TIMEOUT_MS,
                                 &job->request);
    else
        snprintf(job->status.problem, sizeof(job->status.problem), "%s", login->problem);
}

static void finish_job(struct job *job, int rc)
{
    struct upstream_status *status = &job->status;

    strlist_wipe(&job->request);
    if (rc)
        snprintf(status->problem, sizeof(status->problem), "redis-inspect has failed: %s",
                 strerror(-rc));
    if (status->is_compatible &&
        protocol_is_own_stream(job->upstream->watch->protocol, &status->replid))
        status->state = UPSTREAM_OWN_STANDBY;
}

static void publish(struct watch *watch)
{
    watch->history.needs_send = PROTOCOL_SEND_NOW;
    watch_signal_event(watch, PROTOCOL_EVENT_WAKE);
}

/* The result is a lower bound, because the server is seen only once for each probe. */
static void measure_lag(struct upstream *upstream, struct upstream_status *status)
{
    if (!status->lag_bytes)
        upstream->last_lag_ms = 0;
    if (status->lag_bytes && status->offset - status->lag_bytes < upstream->sample_offset) {
        status->lag_s =
            (uint64_t)MAX(upstream->last_lag_ms, clock_ms() - upstream->sample_ms) / 1000;
        return;
    }
    if (status->lag_bytes && upstream->sample_offset)
        upstream->last_lag_ms = MAX(upstream->probe.began_ms - PROBE_MS - upstream->sample_ms, 0);
    status->lag_s = (uint64_t)upstream->last_lag_ms / 1000;
    upstream->sample_offset = status->offset;
    upstream->sample_ms = clock_ms();
}

/* The local server may be empty itself, so the others count too. */
static bool has_shrunk(const struct watch *watch, const struct upstream_status *status)
{
    const struct protocol *p = watch->protocol;

    return find_member(p, m,
                       !protocol_is_replaced(p, m->last.epoch) &&
                           history_of(&watch->history, p, m)->display.keys > 2 * status->keys);
}

/* Writers soon refill an emptied server, so the verdict lasts as long as its replication ID. */
static bool was_emptied(struct upstream *upstream, const struct upstream_status *status)
{
    if (status->lacks_history || !status->keys || has_shrunk(upstream->watch, status))
        upstream->emptied = status->replid;
    return redis_replid_equal(&upstream->emptied, &status->replid);
}

static void report_probe(struct upstream *upstream, struct upstream_status *status)
{
    struct watch *watch = upstream->watch;
    struct upstream_status *shown = &watch->history.display.upstream;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_UPSTREAM,
                                   .at_ms = (uint64_t)upstream->probe.began_ms};

    event.upstream = (struct upstream_probe){
        .upstream = upstream->id,
        .is_usable = status->state == UPSTREAM_READY,
        .has_retired = status->state == UPSTREAM_RETIRED,
        .was_emptied = status->state == UPSTREAM_READY && was_emptied(upstream, status),
        .is_accepted = clock_ms() < upstream->accepted_until_ms,
        .replid = status->replid,
        .replid2 = status->replid2,
        .offset = status->offset,
        .replid2_offset = status->replid2_offset};
    if (*status->problem && !str_eq(status->problem, shown->problem))
        log_notice("cannot replicate from the upstream %s: %s", status->address, status->problem);
    measure_lag(upstream, status);
    *shown = *status;
    watch_event(watch, &event);
    if (protocol_upstream_has_lost_data(watch->protocol))
        shown->state = UPSTREAM_LOST_DATA;
    publish(watch);
}

static void on_probed(void *data, int rc)
{
    struct job *job = data;
    struct upstream *upstream = job->upstream;
    const struct watch *watch = upstream->watch;
    bool is_eager;

    finish_job(job, rc);
    if (str_eq(job->status.address, watch->params.upstream))
        report_probe(upstream, &job->status);
    is_eager = watch->history.display.upstream.state == UPSTREAM_READY &&
               !watch->protocol->server.snapshot.upstream;
    if (upstream->is_probe_awaited)
        loop_timer_start(upstream->probe_timer, 0);
    else
        loop_timer_start(upstream->probe_timer, is_eager ? EAGER_PROBE_MS : PROBE_MS);
}

static void start_probe(void *data)
{
    struct upstream *upstream = data;
    const struct redis_params *params = &upstream->watch->params;
    struct job *job = &upstream->probe;

    upstream->is_probe_awaited = worker_busy(job->worker);
    if (upstream->is_probe_awaited)
        return;
    if (!upstream->id) {
        unprivileged_close(&job->inspector);
        upstream_login_close(&upstream->watch->upstream_login);
        return;
    }
    prepare_job(job, &upstream->watch->upstream_login, params->upstream, params->upstream_auth_file,
                0);
    (void)worker_start(job->worker, examine, on_probed);
}

static void on_tested(void *data, int rc)
{
    struct job *job = data;

    finish_job(job, rc);
    unprivileged_close(&job->inspector);
    job->upstream->watch->history.display.tested = job->status;
    loop_timer_start(job->upstream->test_timer, REQUEST_MS);
    publish(job->upstream->watch);
}

static void on_test_expired(void *watch)
{
    ((struct watch *)watch)->history.display.tested = (struct upstream_status){};
}

static void start_test(struct job *job, const char *arguments)
{
    cleanup_upstream_login struct upstream_login login = {};
    char address[HOST_PORT_SIZE];
    uint64_t id;
    int end = 0;

    if (sscanf(arguments, UPSTREAM_REQUEST_TEST " %" SCNu64 " %263s %n", &id, address, &end) != 2)
        return;
    if (worker_busy(job->worker) || id == job->status.test_id)
        return;
    prepare_job(job, &login, address, arguments[end] ? arguments + end : nullptr, id);
    (void)worker_start(job->worker, examine, on_tested);
}

/* ---- Requests and events ---- */

int upstream_send_request(struct upstream *upstream, const char *arguments)
{
    cleanup_free char *text = xasprintf("%s%s", upstream->prefix, arguments);

    return helper_group_send(upstream->watch->helper_group, text);
}

static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct upstream *upstream = data;

    text += strlen(upstream->prefix);
    if (str_eq(text, UPSTREAM_REQUEST_ACCEPT))
        upstream->accepted_until_ms = clock_ms() + REQUEST_MS;
    if (str_starts(text, UPSTREAM_REQUEST_TEST))
        start_test(&upstream->test, text);
    else
        start_probe(upstream);
}

void upstream_update(struct upstream *upstream)
{
    struct watch *watch = upstream->watch;
    struct upstream_status *shown = &watch->history.display.upstream;
    bool may_be_attached = watch->params.upstream ||
                           protocol_newest_timeline(watch->protocol)->upstream ||
                           watch->protocol->server.snapshot.upstream == PROTOCOL_UPSTREAM;

    if (may_be_attached)
        commands_expect_upstream_link(watch->commands);
    if (upstream->id == watch->protocol->config.upstream)
        return;
    upstream->id = watch->protocol->config.upstream;
    *shown = (struct upstream_status){};
    if (upstream->id) {
        snprintf(shown->address, sizeof(shown->address), "%s", watch->params.upstream);
        log_notice("the cluster is a standby of %s, so no server is promoted", shown->address);
    } else {
        log_notice("the cluster is no longer a standby");
    }
    loop_timer_start(upstream->probe_timer, 0);
}

static void open_job(struct upstream *upstream, struct job *job)
{
    job->upstream = upstream;
    job->worker = worker_new(upstream->watch->loop, job);
    job->inspector.program = INSPECT_PROGRAM;
}

struct upstream *upstream_open(struct watch *watch)
{
    struct upstream *upstream = xcalloc(1, sizeof(*upstream));

    upstream->watch = watch;
    upstream->prefix = xasprintf(MESSAGE_PREFIX, watch->context.instance);
    upstream->probe_timer = loop_timer_new(watch->loop, start_probe, upstream);
    upstream->test_timer = loop_timer_new(watch->loop, on_test_expired, watch);
    open_job(upstream, &upstream->probe);
    open_job(upstream, &upstream->test);
    helper_group_subscribe(watch->helper_group, upstream->prefix, on_message, upstream);
    return upstream;
}
