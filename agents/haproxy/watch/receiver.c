// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A change starts a pass at once. Further passes follow at growing intervals, which covers a failed
 * pass, and anything that has changed HAProxy without the agent.
 */
#include "agents/haproxy/watch/receiver.h"

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/watch/writer.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/corosync/cpg_group.h"
#include "lib/ha/routing/address_announcer.h"
#include "lib/ha/routing/relay.h"
#include <string.h>
#include <sys/param.h>

constexpr int FIRST_INTERVAL_MS = 125;
/* After a handover, slow clients have this long to read what the previous primary sent them. */
constexpr int FINISH_MS = 10000;

struct receiver {
    struct attr_manager *attributes;
    struct cpg_group *group;
    struct address_announcer *announcer;
    struct loop_timer *timer;
    struct worker *worker;
    int64_t changed_ms; /* When a route last changed. */
    bool has_news;      /* That was after the last pass began. */
    bool has_warned;    /* The passes are failing, and the log says so. */
    bool needs_reload;
    bool is_outdone;
    struct route_table routes;
    struct resource_state { /* These are indexed like `routes`. */
        char finishing[ROUTE_NAME_SIZE];
        int64_t finish_by_ms;
        struct route_receipt receipt;
        bool is_receipt_sent;
    } resource[ROUTE_RESOURCES_MAX];

    struct writer writer; /* The worker's thread owns this during a pass. */
};

/* ---- Reporting ---- */

static void send_receipt(struct receiver *receiver, size_t index)
{
    const struct writer_resource *result = &receiver->writer.resource[index];
    struct resource_state *state = &receiver->resource[index];
    struct route_receipt *receipt = &state->receipt;
    uint64_t serial =
        result->applied.state == ROUTE_DRAINING ? result->applied.serial : receipt->serial;
    cleanup_free char *text = nullptr;

    if (state->is_receipt_sent && serial == receipt->serial &&
        result->routes_writes == receipt->can_drain)
        return;
    memcpy(receipt->resource, result->applied.resource, sizeof(receipt->resource));
    receipt->serial = serial;
    receipt->can_drain = result->routes_writes;
    text = route_receipt_write(receipt);
    state->is_receipt_sent = cpg_group_send(receiver->group, text, strlen(text)) == 0;
}

static void publish_list(const struct receiver *receiver, const char *suffix,
                         const struct strlist *list)
{
    cleanup_free char *name = xasprintf("%s%s", receiver->writer.context->instance, suffix);
    cleanup_free char *value = strlist_join((const char *const *)list->item, " ", " ");

    attr_manager_set(receiver->attributes, name, *value ? value : nullptr, 0);
}

static void report_pass(struct receiver *receiver)
{
    const struct writer *writer = &receiver->writer;
    cleanup_strlist struct strlist gated = {}, gated_reads = {}, own = {};

    for (size_t i = 0; i < writer->routes.count; i++) {
        const struct writer_resource *result = &writer->resource[i];

        send_receipt(receiver, i);
        if (result->is_gated && !route_table_is_abandoned(&receiver->routes, i, clock_ms())) {
            strlist_add(&gated, xstrdup(result->applied.resource));
            if (route_gates_readers(&writer->routes.route[i]))
                strlist_add(&gated_reads, xstrdup(result->applied.resource));
        }
        if (*result->own_backend)
            strlist_add(&own, xasprintf("%s:%s", result->applied.resource, result->own_backend));
    }
    publish_list(receiver, GATED_ATTRIBUTE, &gated);
    publish_list(receiver, GATED_READS_ATTRIBUTE, &gated_reads);
    publish_list(receiver, OWN_BACKENDS_ATTRIBUTE, &own);
}

/* ---- Passes ---- */

static int run_pass(void *data)
{
    struct receiver *receiver = data;

    return writer_apply(&receiver->writer);
}

static void on_pass_done(void *data, int rc)
{
    struct receiver *receiver = data;
    int64_t quiet_ms = clock_ms() - receiver->changed_ms;
    int64_t interval_ms = MIN(MAX(quiet_ms, FIRST_INTERVAL_MS), RECEIVER_INTERVAL_MS);
    bool keeps_failing = rc && receiver->writer.is_settled;

    receiver->needs_reload = !rc && receiver->writer.needs_reload;
    if (!rc)
        report_pass(receiver);
    if (keeps_failing && !receiver->has_warned)
        log_warning("cannot apply the route to HAProxy: %s", strerror(-rc));
    receiver->has_warned = keeps_failing;
    loop_timer_start(receiver->timer, receiver->has_news ? 0 : interval_ms);
}

static void start_pass(void *data)
{
    struct receiver *receiver = data;
    struct writer *writer = &receiver->writer;

    if (worker_busy(receiver->worker))
        return;
    receiver->has_news = false;
    writer->is_settled = clock_ms() >= receiver->changed_ms + RECEIVER_INTERVAL_MS;
    writer->readiness.is_outdone = receiver->is_outdone;
    route_table_copy(&writer->routes, &receiver->routes);
    for (size_t i = 0; i < receiver->routes.count; i++) {
        struct resource_state *state = &receiver->resource[i];

        if (clock_ms() >= state->finish_by_ms)
            *state->finishing = '\0';
        memcpy(writer->resource[i].finishing, state->finishing, sizeof(state->finishing));
    }
    (void)worker_start(receiver->worker, run_pass, on_pass_done);
}

static void on_news(struct receiver *receiver)
{
    receiver->changed_ms = clock_ms();
    receiver->has_news = true;
    start_pass(receiver);
}

/* ---- Messages ---- */

/*
 * Returns true if `next` shows that a draining primary has completed its handover, and so has
 * closed its clients. If its node had been lost instead, the serial would not have changed.
 */
static bool has_handed_over(const struct route *known, const struct route *next)
{
    if (!known || known->state != ROUTE_DRAINING || next->epoch < known->epoch)
        return false;
    return next->epoch > known->epoch ||
           (next->state == ROUTE_NONE && next->serial > known->serial);
}

static void handle_route(void *data, const void *bytes, size_t length)
{
    struct receiver *receiver = data;
    const struct route *known;
    struct route route;

    if (route_read(bytes, length, &route))
        return;
    known = route_table_find(&receiver->routes, route.resource);
    if (has_handed_over(known, &route)) {
        struct resource_state *state = &receiver->resource[known - receiver->routes.route];

        memcpy(state->finishing, route_primary(known)->node, sizeof(state->finishing));
        state->finish_by_ms = clock_ms() + FINISH_MS;
    } else if (known && known->state == ROUTE_OPEN) {
        struct resource_state *state = &receiver->resource[known - receiver->routes.route];

        /* The role has returned to that node, which has new clients. */
        if (str_eq(state->finishing, route_primary(known)->node))
            state->finish_by_ms = 0;
    }
    if (route_table_update(&receiver->routes, &route, clock_ms()))
        on_news(receiver);
}

static bool is_message(const void *bytes, size_t length, const char *text)
{
    return length == strlen(text) && memcmp(bytes, text, length) == 0;
}

static void on_relayed(void *receiver, const void *bytes, size_t length)
{
    if (is_message(bytes, length, RELAY_READINESS_NEWS) ||
        is_message(bytes, length, RELAY_WORKER_NEWS))
        on_news(receiver);
    else
        handle_route(receiver, bytes, length);
}

static void on_message(void *receiver, struct cpg_group_member from, const void *bytes,
                       size_t length)
{
    handle_route(receiver, bytes, length);
}

/* Each redis-watch has forgotten the receipts. This also happens at every run of `redis-ha`. */
static void repeat_receipts(void *data)
{
    struct receiver *receiver = data;

    for (size_t i = 0; i < receiver->routes.count; i++)
        receiver->resource[i].is_receipt_sent = false;
    address_announcer_repeat(receiver->announcer);
    start_pass(receiver);
}

static void on_membership(void *data, const uint32_t *nodes, size_t count)
{
    repeat_receipts(data);
}

static int send_addresses(void *data, const char *text)
{
    const struct receiver *receiver = data;

    return cpg_group_send(receiver->group, text, strlen(text));
}

bool receiver_needs_reload(const struct receiver *receiver)
{
    return receiver->needs_reload;
}

void receiver_set_outdone(struct receiver *receiver, bool is_outdone)
{
    if (receiver->is_outdone == is_outdone)
        return;
    receiver->is_outdone = is_outdone;
    on_news(receiver);
}

struct receiver *receiver_open(struct loop *loop, const struct ocf_context *context,
                               const struct haproxy_params *params, struct attr_manager *attributes)
{
    static const struct cpg_group_events events = {
        .message = on_message, .members = on_membership, .dropped = repeat_receipts};
    struct receiver *receiver = xcalloc(1, sizeof(*receiver));
    cleanup_free struct backends *saved = backends_load(context->run_dir);

    route_table_copy(&receiver->routes, &saved->routes);
    receiver->attributes = attributes;
    receiver->writer.context = context;
    receiver->writer.params = params;
    receiver->worker = worker_new(loop, receiver);
    receiver->timer = loop_timer_new(loop, start_pass, receiver);
    receiver->announcer = address_announcer_open(loop, send_addresses, receiver);
    receiver->group = cpg_group_open(loop, HELPER_CPG_GROUP, &events, receiver);
    relay_listen(loop, context->run_dir, on_relayed, receiver);
    on_news(receiver);
    return receiver;
}
