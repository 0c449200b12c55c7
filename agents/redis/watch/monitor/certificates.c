// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the local server load renewed certificates, once they have passed the handshake tests of
 * lib/redis/tls_check.h. Existing connections stay open. A refused renewal is tested again at each
 * poll, since a certificate can become valid later.
 */
#include "agents/redis/watch/monitor/certificates.h"

#include "agents/redis/watch/pacemaker/attributes.h"
#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/tls_copies.h"
#include "lib/ha/resource/state_file.h"
#include "lib/redis/tls_check.h"
#include <string.h>

constexpr int POLL_INTERVAL_MS = 2000;
constexpr int HANDSHAKE_TIMEOUT_MS = 2000;

struct certificate_monitor {
    struct watch *watch;
    struct worker *worker;
    struct loop_timer *timer;
    bool has_warning;             /* The warning attribute mentions a refused renewal. */
    int64_t load_sent_ms;         /* When the last reload command was sent, or 0. */
    int64_t loaded_ms;            /* The same, once the server has confirmed it. */
    struct redis_tls_copies sent; /* These are saved when the server confirms that it has them. */

    /* These belong to the worker's thread while it runs. */
    struct privileges privileges;
    struct tls_renewal renewal;
    int64_t loaded_ago_ms;
    enum tls_renewal_state state;
    char *problem;
    struct redis_tls_copies tested;
    bool is_usable_now; /* The new files can connect to the server before it has loaded them. */
};

static bool can_connect_with(const struct tls_renewal *renewal)
{
    cleanup_tls_peer struct tls_peer peer = {};
    int rc = tls_test_server(&renewal->client, renewal->host, renewal->port,
                             deadline_in(HANDSHAKE_TIMEOUT_MS), &peer);

    return !rc && !peer.verify_error && !peer.rejection;
}

/*
 * Tests renewed certificates. This runs on a thread, because the files may be on a slow file
 * system.
 */
static int check_renewal(void *data)
{
    struct certificate_monitor *monitor = data;
    const struct watch *watch = monitor->watch;
    struct tls_renewal *renewal = &monitor->renewal;

    renewal->loaded_ca_file = redis_tls_ca_copy(&watch->context, &renewal->client);
    monitor->state = tls_renewal_check(renewal, monitor->loaded_ago_ms, &monitor->problem);
    if (monitor->state == TLS_UNCHANGED)
        redis_tls_ensure_copies(&watch->context, &renewal->client);
    if (monitor->state == TLS_READY) {
        redis_tls_copies_read(&watch->context, &renewal->client, &monitor->tested);
        monitor->is_usable_now = can_connect_with(renewal);
    }
    return 0;
}

/* Logs and records why new certificates were rejected. `problem` is NULL if nothing is refused. */
static void report_refusal(const struct watch *watch, const char *problem)
{
    cleanup_free char *previous = state_file_read(watch->context.run_dir, CERTIFICATE_REFUSAL_FILE);

    if (problem && !str_eq(problem, previous))
        log_error("Redis keeps its previous certificates: %s", problem);
    (void)state_file_write(watch->context.run_dir, CERTIFICATE_REFUSAL_FILE, problem);
}

static void on_loaded(void *data, const struct redis_reply *reply)
{
    struct certificate_monitor *monitor = data;
    struct watch *watch = monitor->watch;

    if (reply->rc) {
        cleanup_free char *problem = xasprintf("Redis could not load the files: %s",
                                               reply->text ? reply->text : strerror(-reply->rc));

        report_refusal(watch, problem);
        return;
    }
    (void)redis_tls_copies_save(&watch->context, &monitor->sent);
    redis_tls_use_copies(&watch->server);
    monitor->loaded_ms = monitor->load_sent_ms;
    report_refusal(watch, nullptr);
    log_notice("Redis has loaded its new certificates");
    /* Reconnecting shows the new certificate's expiry date. */
    commands_disconnect(watch->commands);
}

static void load_files(struct certificate_monitor *monitor)
{
    struct watch *watch = monitor->watch;
    const struct redis_tls_files *files = &monitor->renewal.server;
    /* Setting any TLS file makes the server reload all of them. */
    const char *const load[] = {"CONFIG",       "SET",           "tls-cert-file", files->cert_file,
                                "tls-key-file", files->key_file, nullptr};

    redis_tls_copies_clear(&monitor->sent);
    monitor->sent = monitor->tested;
    monitor->tested = (struct redis_tls_copies){};
    if (commands_send(watch->commands, on_loaded, monitor, load) == 0)
        monitor->load_sent_ms = clock_ms();
    else if (monitor->is_usable_now) /* Our previous client certificate may have expired. */
        (void)redis_tls_copies_save(&watch->context, &monitor->sent);
}

static void on_renewal_checked(void *data, int rc)
{
    struct certificate_monitor *monitor = data;
    struct watch *watch = monitor->watch;
    cleanup_free char *problem = steal_pointer(&monitor->problem);

    if (rc)
        return;
    redis_tls_use_copies(&watch->server);
    if (monitor->state == TLS_UNCHANGED || monitor->state == TLS_REFUSED)
        report_refusal(watch, problem);
    if (monitor->state == TLS_READY)
        load_files(monitor);
}

static void start_check(struct certificate_monitor *monitor)
{
    const struct watch *watch = monitor->watch;
    const struct redis_server *server = &watch->server;
    int64_t age_ms = (int64_t)proc_age_ms(&watch->local.process);

    if (monitor->loaded_ms && clock_ms() - monitor->loaded_ms < age_ms)
        age_ms = clock_ms() - monitor->loaded_ms;
    monitor->loaded_ago_ms = age_ms;
    monitor->privileges = server->privileges;
    tls_renewal_close(&monitor->renewal);
    tls_renewal_open(&monitor->renewal, server->conf, &monitor->privileges, server->endpoint.host,
                     server->endpoint.port);
    (void)worker_start(monitor->worker, check_renewal, on_renewal_checked);
}

static void on_timer(void *data)
{
    struct certificate_monitor *monitor = data;
    struct watch *watch = monitor->watch;
    cleanup_free char *refusal = certificate_refusals(watch->context.run_dir);
    bool uses_tls = watch->server.uses_tls && watch->server.conf;

    if (refusal || monitor->has_warning)
        attributes_set_warning(watch->attributes, WARNING_CERTIFICATES, refusal);
    monitor->has_warning = refusal != nullptr;
    if (!uses_tls)
        report_refusal(watch, nullptr);
    else if (watch->local.process.pid && !worker_busy(monitor->worker))
        start_check(monitor);
    loop_timer_start(monitor->timer, POLL_INTERVAL_MS);
}

struct certificate_monitor *certificate_monitor_open(struct watch *watch)
{
    struct certificate_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->worker = worker_new(watch->loop, monitor);
    monitor->timer = loop_timer_new(watch->loop, on_timer, monitor);
    loop_timer_start(monitor->timer, POLL_INTERVAL_MS);
    return monitor;
}
