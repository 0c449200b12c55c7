// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The server's certificates. It reads their files again if these were replaced. Who is connected
 * stays so. files_renewed() in lib/base/rights.c says whether they were replaced.
 */
#include "watch/watch.h"

#include "lib/base/log.h"
#include "lib/redis/tls.h"
#include <string.h>

#define LOOK_MS 10000

static struct {
    struct worker *worker;
    struct loop_timer *look;
    int64_t told_ms; /* when the server was told to read them; 0: it has those of its start */
    char *refused;   /* why the files of now are not taken; NULL: they are */

    /* The thread's, while it runs. */
    struct rights rights; /* of the server's user, whose files they are */
    struct redis_tls_files files;
    int64_t since_ms;
    char *problem;
} certificates;

/* On a thread: nobody knows what stands at these paths. */
static int look_run(void *data)
{
    return redis_tls_files_renewed(&certificates.files, certificates.since_ms,
                                   &certificates.problem);
}

/* The watch connects anew, as any client will. */
static void loaded(void *data, const struct redis_answer *answer)
{
    if (answer->rc) {
        log_error("the server does not take its new certificates: %s",
                  answer->text ? answer->text : strerror(-answer->rc));
        return;
    }
    log_notice("the server has read its new certificates");
    watch_disconnect(data);
}

/* By one of its settings the server reads all of these files. */
static void look_done(void *data, int rc)
{
    const struct redis_tls_files *files = &certificates.files;
    const char *const words[] = {
        "CONFIG", "SET", "tls-cert-file", files->cert_file, "tls-key-file", files->key_file, NULL};

    if (rc < 0 && !str_eq(certificates.problem, certificates.refused))
        log_error("the server goes on with its former certificates: %s", certificates.problem);
    free(certificates.refused);
    certificates.refused = steal_pointer(&certificates.problem);
    if (rc > 0 && watch_command(data, loaded, data, words) == 0)
        certificates.told_ms = clock_ms();
}

static void look(void *data)
{
    const struct watch *watch = data;

    if (watch->server.speaks_tls && watch->server.conf && watch->is_up &&
        !worker_busy(certificates.worker)) {
        certificates.rights = watch->server.rights;
        certificates.since_ms = certificates.told_ms ? clock_ms() - certificates.told_ms
                                                     : (int64_t)proc_age_ms(&watch->process);
        redis_tls_files_clear(&certificates.files);
        redis_tls_files_find(watch->server.conf, &certificates.rights, NULL, NULL, NULL, true,
                             &certificates.files);
        (void)worker_start(certificates.worker, look_run, look_done);
    }
    loop_timer_start(certificates.look, LOOK_MS);
}

void watch_certificates_open(struct watch *watch)
{
    certificates.worker = worker_new(watch->loop, watch);
    certificates.look = loop_timer_new(watch->loop, look, watch);
    loop_timer_start(certificates.look, LOOK_MS);
}
