// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One request is served at a time. Any other gets no reply, and changes nothing on this node.
 */
#include "agents/redis/watch/monitor/config_saves.h"

#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/config_save.h"
#include <string.h>

struct config_saves {
    struct watch *watch;
    struct worker *worker;
    /* The worker owns these while it is busy. */
    struct config_save_request request;
    char *reply;
};

/* This runs on the worker's thread. */
static int run(void *data)
{
    struct config_saves *saves = data;
    const struct ocf_context *context = &saves->watch->context;

    saves->reply = config_save_run(context->instance, context->node, &saves->request);
    return 0;
}

static void on_done(void *data, int rc)
{
    struct config_saves *saves = data;
    cleanup_free char *reply = steal_pointer(&saves->reply);

    if (!rc)
        rc = helper_group_send(saves->watch->helper_group, reply);
    if (rc)
        log_warning("could not reply to redis-ha sync --save: %s", strerror(-rc));
}

static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct config_saves *saves = data;

    if (worker_busy(saves->worker) ||
        !config_save_read_request(text, saves->watch->context.instance, &saves->request))
        return;
    if (str_eq(saves->request.step, CONFIG_SAVE_WRITE))
        log_notice("saving the users and settings of the running servers, for redis-ha sync");
    (void)worker_start(saves->worker, run, on_done);
}

struct config_saves *config_saves_open(struct watch *watch)
{
    struct config_saves *saves = xcalloc(1, sizeof(*saves));

    saves->watch = watch;
    saves->worker = worker_new(watch->loop, saves);
    helper_group_subscribe(watch->helper_group, CONFIG_SAVE_COMMAND, on_message, saves);
    return saves;
}
