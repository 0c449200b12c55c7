// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * haproxy-watch blocks every server except the primary. If it is dead or hangs during a failover,
 * the new primary would stay blocked until Pacemaker's next monitor restarts it. So redis-watch
 * checks shortly after each promotion, and unblocks the primary in the local HAProxy if necessary.
 */
#include "watch/routing/haproxy_fallback.h"

#include "common/announcement.h"
#include "common/blocked.h"
#include "common/drain_messages.h"
#include "common/state_file.h"
#include "config.h"
#include "lib/base/log.h"
#include <glob.h>
#include <string.h>

#define DELAY_MS 200 /* A healthy haproxy-watch needs a few milliseconds. */
/* A handover resigns or repeats its drain request within this time. */
#define DRAIN_DELAY_MS     1000
#define HAPROXY_TIMEOUT_MS 1000

struct haproxy_fallback {
    const char *resource;
    struct loop_timer *timer;
    struct worker *worker;
    uint64_t epoch;
    char primary[ANNOUNCEMENT_NAME_SIZE];
    /* This copy of `primary` belongs to the worker's thread. */
    char releasing[ANNOUNCEMENT_NAME_SIZE];
};

/* Unblocks the primary in every local HAProxy. This runs on the worker's thread. */
static int unblock_primary(void *data)
{
    const struct haproxy_fallback *fallback = data;
    glob_t directories = {0};

    (void)glob(HAPROXY_RUN_DIRS "*", GLOB_ONLYDIR, NULL, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        const char *run_dir = directories.gl_pathv[i];

        if (blocked_release(run_dir, fallback->resource, fallback->releasing,
                            deadline_in(HAPROXY_TIMEOUT_MS)) > 0)
            log_warning("haproxy-watch of %s did not react to the promotion, so redis-watch has "
                        "unblocked %s in HAProxy",
                        run_dir + strlen(HAPROXY_RUN_DIRS), fallback->releasing);
    }
    globfree(&directories);
    return 0;
}

static void on_unblocked(void *data, int rc)
{
}

static void on_timer(void *data)
{
    struct haproxy_fallback *fallback = data;

    if (worker_busy(fallback->worker)) {
        loop_timer_start(fallback->timer, DELAY_MS);
        return;
    }
    memcpy(fallback->releasing, fallback->primary, sizeof(fallback->releasing));
    (void)worker_start(fallback->worker, unblock_primary, on_unblocked);
}

/* Returns true if a message is about this resource, and not about an earlier primary. */
static bool is_current(const struct haproxy_fallback *fallback, const struct announcement *message)
{
    return str_eq(message->resource, fallback->resource) && message->epoch >= fallback->epoch;
}

void haproxy_fallback_on_message(struct haproxy_fallback *fallback, const char *text)
{
    struct announcement message;
    uint64_t request;

    if (resignation_read(text, strlen(text), message.resource, &message.epoch)) {
        if (is_current(fallback, &message))
            loop_timer_stop(fallback->timer);
    } else if (sscanf(text, DRAIN_REQUEST_SCAN, message.resource, &message.epoch, &request) == 3) {
        /* A drained primary counts as blocked, and must stay so until it has resigned. */
        if (is_current(fallback, &message) && loop_timer_is_running(fallback->timer))
            loop_timer_start(fallback->timer, DRAIN_DELAY_MS);
    } else if (announcement_read(text, strlen(text), &message) == 0 &&
               is_current(fallback, &message)) {
        fallback->epoch = message.epoch;
        memcpy(fallback->primary, message.server[0].node, sizeof(fallback->primary));
        loop_timer_start(fallback->timer, DELAY_MS);
    }
}

struct haproxy_fallback *haproxy_fallback_open(struct loop *loop, const char *resource)
{
    struct haproxy_fallback *fallback = xcalloc(1, sizeof(*fallback));

    fallback->resource = resource;
    fallback->timer = loop_timer_new(loop, on_timer, fallback);
    fallback->worker = worker_new(loop, fallback);
    return fallback;
}
