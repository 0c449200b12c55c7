// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Every result is stored when the group delivers it, the local one too. This module does not
 * interpret the facts, so `status` and `check` cannot come to different conclusions.
 */
#include "watch/monitor/selfchecks.h"

#include "lib/base/log.h"
#include "watch/core/node_map.h"
#include <string.h>

#define FIRST_MS 15000 /* The node's other resources have started by then. */
#define RETRY_MS 15000

enum run_kind {
    RUN_NONE,
    RUN_BACKGROUND,
    RUN_COMPLETE,
};

struct result {
    struct strlist facts;
    int64_t received_ms;
};

struct selfchecks {
    struct watch *watch;
    struct cpg_group *group;
    struct loop_timer *timer;
    struct worker *worker;
    enum run_kind running;
    bool owes_complete_run; /* It was requested during a run in the background. */
    char *message;          /* The last local result. The worker owns it while it is busy. */
    int64_t finished_ms;    /* When that was first sent, or 0. */
    struct result results[NODES_MAX]; /* Indexed like watch->nodes. */
};

/* ---- The results ---- */

static bool is_valid(const struct result *result)
{
    return result->facts.count && clock_ms() - result->received_ms < SELFCHECK_EXPIRY_MS;
}

static void store(struct selfchecks *selfchecks, uint32_t node, const char *text)
{
    cleanup_strlist struct strlist facts = {0};
    char name[SELFCHECK_NODE_SIZE];
    int index = node_map_index(selfchecks->watch->node_map, node);

    if (index < 0 ||
        !selfcheck_read(text, strlen(text), selfchecks->watch->context.instance, name, &facts))
        return;
    strlist_assign(&facts, xstrdup(SELFCHECK_BACKGROUND "=1"));
    strlist_clear(&selfchecks->results[index].facts);
    selfchecks->results[index] = (struct result){.facts = facts, .received_ms = clock_ms()};
    facts = (struct strlist){0};
}

char *selfchecks_format(const struct selfchecks *selfchecks)
{
    const struct watch *watch = selfchecks->watch;
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        abort();
    for (size_t i = 0; i < watch->nodes.count; i++) {
        if (is_valid(&selfchecks->results[i]))
            selfcheck_write(out, watch->context.instance, watch->nodes.node[i].name,
                            &selfchecks->results[i].facts);
    }
    if (fclose(out))
        abort();
    return text;
}

/* ---- The local self-check ---- */

static int send_result(const struct selfchecks *selfchecks, bool is_background)
{
    cleanup_free char *text =
        xasprintf("%s%s", selfchecks->message, is_background ? "\n" SELFCHECK_BACKGROUND "=1" : "");
    int rc = cpg_group_send(selfchecks->group, text, strlen(text));

    if (rc)
        log_info("could not send the result of the self-check: %s", strerror(-rc));
    return rc;
}

static void start(struct selfchecks *selfchecks, enum run_kind kind);

/* This runs on the worker's thread. */
static int run(void *data)
{
    struct selfchecks *selfchecks = data;
    const struct ocf_context *context = &selfchecks->watch->context;

    free(selfchecks->message);
    selfchecks->message =
        selfcheck_run(context->instance, context->node, selfchecks->running == RUN_BACKGROUND);
    return 0;
}

static void on_done(void *data, int rc)
{
    struct selfchecks *selfchecks = data;

    if (!rc)
        rc = send_result(selfchecks, selfchecks->running == RUN_BACKGROUND);
    selfchecks->running = RUN_NONE;
    selfchecks->finished_ms = rc ? 0 : clock_ms();
    loop_timer_start(selfchecks->timer, rc ? RETRY_MS : SELFCHECK_INTERVAL_MS);
    if (selfchecks->owes_complete_run)
        start(selfchecks, RUN_COMPLETE);
}

static void start(struct selfchecks *selfchecks, enum run_kind kind)
{
    if (selfchecks->running == RUN_NONE) {
        selfchecks->running = kind;
        selfchecks->owes_complete_run = false;
        (void)worker_start(selfchecks->worker, run, on_done);
    } else if (kind == RUN_COMPLETE && selfchecks->running == RUN_BACKGROUND) {
        selfchecks->owes_complete_run = true;
    }
}

static void on_timer(void *data)
{
    start(data, RUN_BACKGROUND);
}

static void handle_request(struct selfchecks *selfchecks, const char *text)
{
    bool has_result = selfchecks->running == RUN_NONE && selfchecks->finished_ms;
    int max_age_ms;

    if (sscanf(text, "%*s %*s %*s %9d", &max_age_ms) != 1 || max_age_ms <= 0)
        start(selfchecks, RUN_COMPLETE);
    else if (has_result && clock_ms() - selfchecks->finished_ms < max_age_ms)
        (void)send_result(selfchecks, true);
    else
        start(selfchecks, RUN_BACKGROUND);
}

void selfchecks_on_message(struct selfchecks *selfchecks, uint32_t node, const char *text)
{
    if (request_matches(text, SELFCHECK_COMMAND, selfchecks->watch->context.instance))
        handle_request(selfchecks, text);
    else
        store(selfchecks, node, text);
}

struct selfchecks *selfchecks_open(struct watch *watch, struct cpg_group *group)
{
    struct selfchecks *selfchecks = xcalloc(1, sizeof(*selfchecks));

    selfchecks->watch = watch;
    selfchecks->group = group;
    selfchecks->worker = worker_new(watch->loop, selfchecks);
    selfchecks->timer = loop_timer_new(watch->loop, on_timer, selfchecks);
    loop_timer_start(selfchecks->timer, FIRST_MS);
    return selfchecks;
}
