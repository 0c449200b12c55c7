// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes the local server load renewed certificates, once they have passed the handshake tests of
 * lib/redis/tls_check.h. Existing connections stay open. A refused renewal is tested again at each
 * poll, since a certificate can become valid later.
 */
#include "watch/watch.h"

#include "common/notes.h"
#include "lib/base/log.h"
#include "lib/redis/tls_check.h"
#include <string.h>

#define POLL_MS 2000

static struct {
    struct worker *worker;
    struct loop_timer *timer;
    int64_t load_sent_ms; /* When the server was last told to load the files, or 0. */
    int64_t loaded_ms;    /* The same, once the server has confirmed it. */

    /* These belong to the worker's thread while it runs. */
    struct rights rights;
    struct tls_renewal renewal;
    int64_t loaded_ago_ms;
    enum tls_renewal_state state;
    char *problem;
} certificates;

/* This runs on a thread, because the files may be on a slow file system. */
static int check_run(void *data)
{
    const struct watch *watch = data;
    const struct redis_tls_files *client = &certificates.renewal.client;
    enum tls_renewal_state state =
        tls_renewal_check(&certificates.renewal, certificates.loaded_ago_ms, &certificates.problem);
    bool lacks_copies = state == TLS_UNCHANGED && !redis_tls_has_copies(&watch->context, client);

    if (state == TLS_READY || lacks_copies)
        (void)redis_tls_save_copies(&watch->context, client);
    certificates.state = state;
    return 0;
}

/* `problem` is NULL if nothing is refused. */
static void report_refusal(const struct watch *watch, const char *problem)
{
    cleanup_free char *previous = note_read(watch->context.run_dir, CERTIFICATE_REFUSAL_NOTE);

    if (problem && !str_eq(problem, previous))
        log_error("Redis keeps its previous certificates: %s", problem);
    (void)note_write(watch->context.run_dir, CERTIFICATE_REFUSAL_NOTE, problem);
}

static void on_loaded(void *data, const struct redis_answer *answer)
{
    if (answer->rc) {
        cleanup_free char *problem = xasprintf("Redis could not load the files: %s",
                                               answer->text ? answer->text : strerror(-answer->rc));

        report_refusal(data, problem);
        return;
    }
    certificates.loaded_ms = certificates.load_sent_ms;
    report_refusal(data, NULL);
    log_notice("the server has read its new certificates");
    /* Reconnecting shows the new certificate's expiry date. */
    watch_disconnect(data);
}

static void check_done(void *data, int rc)
{
    struct watch *watch = data;
    const struct redis_tls_files *files = &certificates.renewal.server;
    cleanup_free char *problem = steal_pointer(&certificates.problem);
    /* Setting any TLS file makes the server reload all of them. */
    const char *const load[] = {
        "CONFIG", "SET", "tls-cert-file", files->cert_file, "tls-key-file", files->key_file, NULL};

    if (rc)
        return;
    redis_tls_use_copies(&watch->server);
    if (certificates.state == TLS_UNCHANGED || certificates.state == TLS_REFUSED)
        report_refusal(watch, problem);
    if (certificates.state == TLS_READY && watch_command(watch, on_loaded, watch, load) == 0)
        certificates.load_sent_ms = clock_ms();
}

static void start_check(const struct watch *watch)
{
    const struct redis_server *server = &watch->server;
    int64_t age_ms = (int64_t)proc_age_ms(&watch->process);

    if (certificates.loaded_ms && clock_ms() - certificates.loaded_ms < age_ms)
        age_ms = clock_ms() - certificates.loaded_ms;
    certificates.loaded_ago_ms = age_ms;
    certificates.rights = server->rights;
    tls_renewal_close(&certificates.renewal);
    tls_renewal_open(&certificates.renewal, server->conf, &certificates.rights,
                     server->endpoint.host, server->endpoint.port);
    (void)worker_start(certificates.worker, check_run, check_done);
}

static void on_timer(void *data)
{
    struct watch *watch = data;
    cleanup_free char *refusal = certificate_refusals(watch->context.run_dir);
    bool uses_tls = watch->server.speaks_tls && watch->server.conf;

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
