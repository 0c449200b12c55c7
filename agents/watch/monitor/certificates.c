// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the local server load renewed certificates, once they have passed the handshake tests of
 * lib/redis/tls_check.h. Existing connections stay open. A refused renewal is tested again at each
 * poll, since a certificate can become valid later.
 */
#include "watch/core/watch.h"

#include "common/state_file.h"
#include "lib/base/log.h"
#include "lib/redis/tls_check.h"
#include <string.h>

#define POLL_MS      2000
#define HANDSHAKE_MS 2000

static struct {
    struct worker *worker;
    struct loop_timer *timer;
    int64_t load_sent_ms;         /* When the server was last told to load the files, or 0. */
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
} certificates;

static bool can_connect_with(const struct tls_renewal *renewal)
{
    cleanup_tls_peer struct tls_peer peer = {0};
    int rc = tls_test_server(&renewal->client, renewal->host, renewal->port,
                             deadline_in(HANDSHAKE_MS), &peer);

    return !rc && !peer.distrust && !peer.rejection;
}

/* This runs on a thread, because the files may be on a slow file system. */
static int check_run(void *data)
{
    const struct watch *watch = data;
    struct tls_renewal *renewal = &certificates.renewal;

    renewal->loaded_ca_file = redis_tls_ca_copy(&watch->context, &renewal->client);
    certificates.state =
        tls_renewal_check(renewal, certificates.loaded_ago_ms, &certificates.problem);
    if (certificates.state == TLS_UNCHANGED)
        redis_tls_ensure_copies(&watch->context, &renewal->client);
    if (certificates.state == TLS_READY) {
        redis_tls_copies_read(&watch->context, &renewal->client, &certificates.tested);
        certificates.is_usable_now = can_connect_with(renewal);
    }
    return 0;
}

/* `problem` is NULL if nothing is refused. */
static void report_refusal(const struct watch *watch, const char *problem)
{
    cleanup_free char *previous = state_file_read(watch->context.run_dir, CERTIFICATE_REFUSAL_FILE);

    if (problem && !str_eq(problem, previous))
        log_error("Redis keeps its previous certificates: %s", problem);
    (void)state_file_write(watch->context.run_dir, CERTIFICATE_REFUSAL_FILE, problem);
}

static void on_loaded(void *data, const struct redis_reply *answer)
{
    struct watch *watch = data;

    if (answer->rc) {
        cleanup_free char *problem = xasprintf("Redis could not load the files: %s",
                                               answer->text ? answer->text : strerror(-answer->rc));

        report_refusal(data, problem);
        return;
    }
    (void)redis_tls_copies_save(&watch->context, &certificates.sent);
    redis_tls_use_copies(&watch->server);
    certificates.loaded_ms = certificates.load_sent_ms;
    report_refusal(data, NULL);
    log_notice("the server has read its new certificates");
    /* Reconnecting shows the new certificate's expiry date. */
    watch_disconnect(data);
}

static void load_files(struct watch *watch)
{
    const struct redis_tls_files *files = &certificates.renewal.server;
    /* Setting any TLS file makes the server reload all of them. */
    const char *const load[] = {
        "CONFIG", "SET", "tls-cert-file", files->cert_file, "tls-key-file", files->key_file, NULL};

    redis_tls_copies_clear(&certificates.sent);
    certificates.sent = certificates.tested;
    certificates.tested = (struct redis_tls_copies){0};
    if (watch_command(watch, on_loaded, watch, load) == 0)
        certificates.load_sent_ms = clock_ms();
    else if (certificates.is_usable_now) /* Our previous client certificate may have expired. */
        (void)redis_tls_copies_save(&watch->context, &certificates.sent);
}

static void check_done(void *data, int rc)
{
    struct watch *watch = data;
    cleanup_free char *problem = steal_pointer(&certificates.problem);

    if (rc)
        return;
    redis_tls_use_copies(&watch->server);
    if (certificates.state == TLS_UNCHANGED || certificates.state == TLS_REFUSED)
        report_refusal(watch, problem);
    if (certificates.state == TLS_READY)
        load_files(watch);
}

static void start_check(const struct watch *watch)
{
    const struct redis_server *server = &watch->server;
    int64_t age_ms = (int64_t)proc_age_ms(&watch->process);

    if (certificates.loaded_ms && clock_ms() - certificates.loaded_ms < age_ms)
        age_ms = clock_ms() - certificates.loaded_ms;
    certificates.loaded_ago_ms = age_ms;
    certificates.privileges = server->privileges;
    tls_renewal_close(&certificates.renewal);
    tls_renewal_open(&certificates.renewal, server->conf, &certificates.privileges,
                     server->endpoint.host, server->endpoint.port);
    (void)worker_start(certificates.worker, check_run, check_done);
}

static void on_timer(void *data)
{
    struct watch *watch = data;
    cleanup_free char *refusal = certificate_refusals(watch->context.run_dir);
    bool uses_tls = watch->server.uses_tls && watch->server.conf;

    watch_risk_set_certificate_refusal(watch, refusal);
    if (!uses_tls)
        report_refusal(watch, NULL);
    else if (watch->process.pid && !worker_busy(certificates.worker))
        start_check(watch);
    loop_timer_start(certificates.timer, POLL_MS);
}

void watch_certificates_open(struct watch *watch)
{
    certificates.worker = worker_new(watch->loop, watch);
    certificates.timer = loop_timer_new(watch->loop, on_timer, watch);
    loop_timer_start(certificates.timer, POLL_MS);
}
