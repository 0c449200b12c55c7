// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Every result is stored when the group delivers it, the local one too. This module does not
 * interpret the facts, so `status` and `check` cannot come to different conclusions.
 */
#include "agents/redis/watch/monitor/selfchecks.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/base/log.h"
#include <string.h>

constexpr int FIRST_MS = 15000; /* The node's other resources have started by then. */
constexpr int RETRY_MS = 15000;

/* One kind of self-check. A complete one never waits for one that runs in the background. */
struct runner {
    struct selfchecks *selfchecks;
    struct worker *worker;
    bool is_background;
    char *message; /* The worker owns this while it is busy. */
};

struct result {
    struct strlist facts;
    int64_t received_ms;
};

struct selfchecks {
    struct watch *watch;
    struct loop_timer *timer;
    struct runner background, complete;
    char *message;                    /* The last local result, or NULL. */
    int64_t finished_ms;              /* When that check finished. */
    struct result results[NODES_MAX]; /* Indexed like watch->nodes. */
};

/* ---- The results ---- */

static bool is_valid(const struct result *result)
{
    return result->facts.count && clock_ms() - result->received_ms < SELFCHECK_EXPIRY_MS;
}

static void store(struct selfchecks *selfchecks, uint32_t node, const char *text)
{
    cleanup_strlist struct strlist facts = {};
    char name[NODE_NAME_SIZE];
    int index = node_map_index(selfchecks->watch->node_map, node);

    if (index < 0 ||
        !selfcheck_read(text, strlen(text), selfchecks->watch->context.instance, name, &facts))
        return;
    strlist_assign(&facts, xstrdup(SELFCHECK_BACKGROUND "=1"));
    strlist_clear(&selfchecks->results[index].facts);
    selfchecks->results[index] = (struct result){.facts = facts, .received_ms = clock_ms()};
    facts = (struct strlist){};
}

char *selfchecks_format(const struct selfchecks *selfchecks)
{
    const struct watch *watch = selfchecks->watch;
    char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    for (size_t i = 0; i < watch->nodes.count; i++) {
        if (is_valid(&selfchecks->results[i]))
            selfcheck_write(out, watch->context.instance, watch->nodes.node[i].name,
                            &selfchecks->results[i].facts);
    }
    xclose_memstream(out);
    return text;
}

/* ---- The local self-check ---- */

static int send_result(const struct selfchecks *selfchecks, bool is_background)
{
    cleanup_free char *text =
        xasprintf("%s%s", selfchecks->message, is_background ? "\n" SELFCHECK_BACKGROUND "=1" : "");
    int rc = helper_group_send(selfchecks->watch->helper_group, text);

    if (rc)
        log_info("could not send the result of the self-check: %s", strerror(-rc));
    return rc;
}

/* This runs on the worker's thread. */
static int run(void *data)
{
    struct runner *runner = data;
    const struct ocf_context *context = &runner->selfchecks->watch->context;

    runner->message = selfcheck_run(context->instance, context->node, runner->is_background);
    return 0;
}

static void on_done(void *data, int rc)
{
    struct runner *runner = data;
    struct selfchecks *selfchecks = runner->selfchecks;

    if (!rc) {
        free(selfchecks->message);
        selfchecks->message = steal_pointer(&runner->message);
        selfchecks->finished_ms = clock_ms();
        rc = send_result(selfchecks, runner->is_background);
    }
    loop_timer_start(selfchecks->timer, rc ? RETRY_MS : SELFCHECK_INTERVAL_MS);
}

/* If such a check is running already, its result serves this purpose too. */
static void start(struct runner *runner)
{
    (void)worker_start(runner->worker, run, on_done);
}

static void on_timer(void *background)
{
    start(background);
}

static void handle_request(struct selfchecks *selfchecks, const char *text)
{
    int max_age_ms;

    if (sscanf(text, "%*s %*s %*s %9d", &max_age_ms) != 1 || max_age_ms <= 0)
        start(&selfchecks->complete);
    else if (selfchecks->message && clock_ms() - selfchecks->finished_ms < max_age_ms)
        (void)send_result(selfchecks, true);
    else if (!worker_busy(selfchecks->complete.worker))
        start(&selfchecks->background);
}

/* Handles a request, or a result, whose keyword begins with that of the request. */
static void on_message(void *data, struct cpg_group_member from, const char *text)
{
    struct selfchecks *selfchecks = data;

    if (request_matches(text, SELFCHECK_COMMAND, selfchecks->watch->context.instance))
        handle_request(selfchecks, text);
    else
        store(selfchecks, from.node, text);
}

static void open_runner(struct selfchecks *selfchecks, struct runner *runner, bool is_background)
{
    *runner = (struct runner){.selfchecks = selfchecks,
                              .worker = worker_new(selfchecks->watch->loop, runner),
                              .is_background = is_background};
}

struct selfchecks *selfchecks_open(struct watch *watch)
{
    struct selfchecks *selfchecks = xcalloc(1, sizeof(*selfchecks));

    selfchecks->watch = watch;
    open_runner(selfchecks, &selfchecks->background, true);
    open_runner(selfchecks, &selfchecks->complete, false);
    selfchecks->timer = loop_timer_new(watch->loop, on_timer, &selfchecks->background);
    loop_timer_start(selfchecks->timer, FIRST_MS);
    helper_group_subscribe(watch->helper_group, SELFCHECK_COMMAND, on_message, selfchecks);
    return selfchecks;
}
