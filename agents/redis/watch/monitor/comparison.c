// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-inspect reads the configuration of both servers, without privileges. A worker thread waits
 * for it, so neither a slow primary nor thousands of users delay the event loop. A result is sent
 * when it changes, and again when a daemon joins the group.
 *
 * Users that only the primary had are gone when it crashes, and all servers then look the same. A
 * replica that lacked them therefore keeps its last result after a failover has promoted it, until
 * its own users change. To notice that, it compares its server with itself.
 *
 * Exchanging digests would save the connection to the primary, but Corosync may be unencrypted, and
 * the digest of a user is a password hash. The interval is long because ACL LIST takes a server up
 * to 15 ms with 5,000 users, CONFIG GET up to 0.4 ms, and TLS two handshakes.
 */
#include "agents/redis/watch/monitor/comparison.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include <string.h>

constexpr int INTERVAL_MS = 8000;
constexpr int IDLE_MS = 500; /* The interval while there is nothing to compare with. */
constexpr int TIMEOUT_MS = 5000;
constexpr int EXPIRY_MS = 30000; /* After failures for this long, the result becomes unknown. */
#define MESSAGE_KEYWORD "redis-ha-compared"

/* The worker owns this while it is busy. */
struct job {
    struct unprivileged inspector;
    struct strlist request;
    char primary[NODE_NAME_SIZE];
    uint64_t run; /* The local server's process. */
    bool is_with_itself;
    struct inspect_comparison result;
};

struct comparison {
    struct watch *watch;
    struct loop_timer *timer;
    struct worker *worker;
    struct job job;
    bool has_failed; /* The last call of redis-inspect has failed, and that was logged. */

    struct report_comparison own;
    uint64_t compared_run; /* The process that `own` describes. */
    int64_t compared_ms;
    bool can_load_dataset;
    uint32_t users_checksum;
    char *sent; /* The last message, or NULL if it must be sent again. */
    struct report_comparison received[NODES_MAX]; /* Indexed like watch->nodes. */
};

/* ---- Messages ---- */

static void publish(struct comparison *comparison)
{
    cleanup_free char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    fprintf(out, MESSAGE_KEYWORD " 1 %s\n", comparison->watch->context.instance);
    report_write_comparison(out, &comparison->own);
    xclose_memstream(out);
    if (str_eq(text, comparison->sent) ||
        helper_group_send(comparison->watch->helper_group, text) < 0)
        return;
    free(comparison->sent);
    comparison->sent = steal_pointer(&text);
}

static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct comparison *comparison = data;
    const char *resource = comparison->watch->context.instance;
    int index = node_map_index(comparison->watch->node_map, from.node);
    cleanup_free char *copy = nullptr;
    char *rest, *line;

    /* `redis-ha check` must not report what has just been fixed. */
    if (request_matches(text, SELFCHECK_COMMAND, resource) && !worker_busy(comparison->worker))
        loop_timer_start(comparison->timer, 0);
    if (index < 0 || !request_matches(text, MESSAGE_KEYWORD, resource))
        return;
    rest = copy = xstrdup(text);
    comparison->received[index] = (struct report_comparison){};
    while ((line = strsep(&rest, "\n")))
        report_read_comparison(line, &comparison->received[index]);
}

static void on_group_changed(void *data)
{
    struct comparison *comparison = data;

    free(steal_pointer(&comparison->sent));
    publish(comparison);
}

struct report_comparison comparison_of(const struct comparison *comparison, uint32_t node)
{
    int index = node_map_index(comparison->watch->node_map, node);

    if (node == comparison->watch->protocol->config.self)
        return comparison->own;
    if (index < 0)
        return (struct report_comparison){};
    return comparison->received[index];
}

void comparison_set_rejected_writes(struct comparison *comparison, bool has_rejected_writes)
{
    if (comparison->own.has_rejected_writes == has_rejected_writes)
        return;
    comparison->own.has_rejected_writes = has_rejected_writes;
    publish(comparison);
}

/* ---- The worker ---- */

static int compare_servers(void *data)
{
    struct job *job = &((struct comparison *)data)->job;

    return inspect_compare(&job->inspector, &job->request, &job->result);
}

/* ---- The loop ---- */

/*
 * Returns the primary if the local server replicates from it and its own node confirms that it
 * responds, or NULL. Otherwise another program could be listening there for the password.
 */
static const struct protocol_member *find_upstream(const struct watch *watch)
{
    const struct protocol *p = watch->protocol;
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (!primary || !primary->fresh || primary->last.server != MEMBER_SERVER_RESPONDING)
        return nullptr;
    if (!watch->local.is_connected || !p->server.answered)
        return nullptr;
    if (p->server.snapshot.link != MEMBER_LINK_UP || p->server.snapshot.upstream != primary->id)
        return nullptr;
    return primary;
}

static void set_result(struct comparison *comparison, struct report_comparison result)
{
    result.has_rejected_writes = comparison->own.has_rejected_writes;
    for (enum report_group group = 0; group < REPORT_GROUP_HARMLESS; group++) {
        const char *text = result.groups[group].text;

        if (*text && !comparison->own.groups[group].count)
            log_warning("the server differs from the primary: %s", text);
    }
    comparison->own = result;
    publish(comparison);
}

static void on_compared(void *data, int rc)
{
    struct comparison *comparison = data;
    struct job *job = &comparison->job;

    loop_timer_start(comparison->timer, INTERVAL_MS);
    strlist_wipe(&job->request);
    if (rc && !comparison->has_failed)
        log_warning("redis-inspect could not compare the servers: %s", strerror(-rc));
    comparison->has_failed = rc;
    if (rc)
        return;
    if (job->result.error) {
        log_debug("could not compare the server with the primary: %s",
                  strerror(-job->result.error));
        return;
    }
    if (job->is_with_itself) {
        if (job->result.users_checksum != comparison->users_checksum)
            set_result(comparison, (struct report_comparison){});
        return;
    }
    comparison->users_checksum = job->result.users_checksum;
    comparison->compared_run = job->run;
    comparison->compared_ms = clock_ms();
    comparison->can_load_dataset = job->result.can_load_dataset;
    memcpy(job->result.summary.primary, job->primary, sizeof(job->primary));
    set_result(comparison, job->result.summary);
}

static void start_job(struct comparison *comparison, const struct protocol_member *primary)
{
    struct watch *watch = comparison->watch;
    struct job *job = &comparison->job;
    char host[HOST_SIZE] = "";
    int port = 0;

    job->run = watch->protocol->server.snapshot.run;
    job->is_with_itself = primary->id == watch->protocol->config.self;
    snprintf(job->primary, sizeof(job->primary), "%s", node_map_name(watch->node_map, primary->id));
    (void)node_map_get_address(watch->node_map, primary->id, host, &port);
    inspect_request_comparison(&watch->server.endpoint, host, port, TIMEOUT_MS, &job->request);
    (void)worker_start(comparison->worker, compare_servers, on_compared);
}

static bool is_result_current(const struct comparison *comparison)
{
    const struct protocol *p = comparison->watch->protocol;

    if (protocol_is_primary(p) || comparison->compared_run != p->server.snapshot.run)
        return false;
    return clock_ms() < comparison->compared_ms + EXPIRY_MS;
}

/* Returns true if a replica has what the local primary lacks, and so reports that itself. */
static bool has_surviving_copy(const struct comparison *comparison)
{
    const struct watch *watch = comparison->watch;

    for (size_t i = 0; i < watch->nodes.count; i++) {
        const struct report_comparison *other = &comparison->received[i];

        if (other->groups[REPORT_GROUP_SURPLUS].count &&
            str_eq(other->primary, watch->context.node))
            return true;
    }
    return false;
}

/* Returns true if the last result names users that a failover has lost, or is about to lose. */
static bool shows_lost_users(const struct comparison *comparison)
{
    const struct protocol *p = comparison->watch->protocol;
    const struct redis_timeline *timeline = protocol_newest_timeline(p);
    enum redis_cause cause = history_newest(&comparison->watch->history, p)->cause;

    if (!comparison->own.groups[REPORT_GROUP_USERS].count ||
        comparison->compared_run != p->server.snapshot.run)
        return false;
    if (!protocol_is_primary(p))
        return !protocol_writable_primary(p);
    /* A rolling restart removes users on purpose, and a forced switchover has shown them. */
    if (timeline->primary == p->config.self && cause == REDIS_CAUSE_MOVED)
        return false;
    return !has_surviving_copy(comparison);
}

static void on_timer(void *data)
{
    struct comparison *comparison = data;
    const struct watch *watch = comparison->watch;
    const struct protocol_member *primary = find_upstream(watch);
    const struct protocol_member *writable = protocol_writable_primary(watch->protocol);
    bool keeps_result = shows_lost_users(comparison);

    if (keeps_result && writable && writable->id == watch->protocol->config.self &&
        watch->local.is_connected)
        primary = writable;
    if (!keeps_result && !is_result_current(comparison))
        set_result(comparison, (struct report_comparison){});
    publish(comparison); /* Corosync may have been busy at the last attempt. */
    if (primary)
        start_job(comparison, primary);
    else
        loop_timer_start(comparison->timer, IDLE_MS);
}

bool comparison_allows_full_sync(const struct comparison *comparison)
{
    if (comparison->watch->params.upstream)
        return comparison->watch->history.display.upstream.state == UPSTREAM_READY;
    return find_upstream(comparison->watch) && is_result_current(comparison) &&
           comparison->can_load_dataset;
}

struct comparison *comparison_open(struct watch *watch)
{
    struct comparison *comparison = xcalloc(1, sizeof(*comparison));

    comparison->watch = watch;
    comparison->job.inspector.program = INSPECT_PROGRAM;
    comparison->worker = worker_new(watch->loop, comparison);
    comparison->timer = loop_timer_new(watch->loop, on_timer, comparison);
    loop_timer_start(comparison->timer, IDLE_MS);
    helper_group_subscribe(watch->helper_group, MESSAGE_KEYWORD, on_message, comparison);
    helper_group_subscribe(watch->helper_group, SELFCHECK_COMMAND, on_message, comparison);
    helper_group_on_change(watch->helper_group, on_group_changed, comparison);
    return comparison;
}
