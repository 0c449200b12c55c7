// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The group is joined in a child process, because a CPG connection lasts as long as its process.
 * A verb may run for hours, and Corosync would queue the group's messages for it all that time.
 */
#include "agents/cli/support/group_request.h"

#include "lib/base/memory.h"
#include "lib/ha/routing/route.h"
#include "lib/process/run.h"
#include <string.h>

constexpr int PROGRESS_MS = 250;

struct request {
    const char *text;
    int64_t wait_ms;
    group_message_fn *on_message;
    void *data;
    struct progress *progress;
    struct loop_timer *progress_timer;
    struct loop *loop;
    struct cpg_group *group;
    FILE *out;
};

static void on_group_message(void *data, struct cpg_group_member from, const void *bytes,
                             size_t length)
{
    const struct request *request = data;
    cleanup_free char *text = xstrndup(bytes, length);

    if (!request->on_message(request->data, text, request->out))
        loop_stop(request->loop);
}

static void on_joined(void *data, struct cpg_group_member self)
{
    const struct request *request = data;

    /* If this fails, no node replies. */
    (void)cpg_group_send(request->group, request->text, strlen(request->text));
}

static void on_timeout(void *loop)
{
    loop_stop(loop);
}

static void on_progress_timer(void *data)
{
    const struct request *request = data;

    progress_update(request->progress, -1, -1);
    loop_timer_start(request->progress_timer, PROGRESS_MS);
}

static int collect(const void *data, FILE *out)
{
    static const struct cpg_group_events events = {.up = on_joined, .message = on_group_message};
    /* The thread that connects to Corosync may outlive this function. */
    static struct request request;

    request = *(const struct request *)data;
    request.loop = loop_new();
    request.out = out;
    loop_timer_start(loop_timer_new(request.loop, on_timeout, request.loop), request.wait_ms);
    request.group = cpg_group_open(request.loop, HELPER_CPG_GROUP, &events, &request);
    if (request.progress) {
        request.progress_timer = loop_timer_new(request.loop, on_progress_timer, &request);
        on_progress_timer(&request);
    }
    loop_run(request.loop);
    if (request.progress)
        fflush(stdout); /* This erases a bar. */
    return 0;
}

char *group_request(const char *text, int64_t wait_ms, struct progress *progress,
                    group_message_fn *on_message, void *data)
{
    const struct request request = {.text = text,
                                    .wait_ms = wait_ms,
                                    .progress = progress,
                                    .on_message = on_message,
                                    .data = data};
    char *replies = nullptr;

    (void)run_function_output(collect, &request, GROUP_REPLIES_MAX, &replies);
    return replies ? replies : xstrdup("");
}
