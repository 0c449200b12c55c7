// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * CLIENT UNPAUSE is never sent, because it would also end a pause of redis-watch, which prevents
 * split-brain. CLIENT PAUSE cannot shorten such a pause.
 */
#include "agents/cli/support/write_pause.h"

#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

constexpr int PAUSE_MS = 3000;
#define PAUSE_TEXT "3000"
constexpr int RENEW_MS = 50;
constexpr int REPLY_MS = 2000;

struct write_pause {
    struct redis_endpoint endpoint;
    struct redis_client *client;
    struct unprivileged inspector; /* If it has a program, it takes the place of the client. */
    pthread_t thread;
    _Atomic int64_t until_ms; /* Writes are paused at least until this clock_ms(). */
    int64_t changes;          /* The server's write counter at the last renewal. */
    atomic_bool had_gap, is_closing;
    atomic_bool
        is_primary_gone; /* The server was demoted or has exited, so it accepts no writes. */
};

static const char *const pause_command[] = {"CLIENT", "PAUSE", PAUSE_TEXT, "WRITE", nullptr};

/* Returns 0 or -errno. */
static int pause_foreign_server(struct write_pause *pause, struct redis_info *info)
{
    cleanup_free char *reply = nullptr, *text = nullptr;
    int rc =
        inspect_command(&pause->inspector, &pause->endpoint, pause_command, true, REPLY_MS, &reply);

    if (!rc)
        rc = inspect_command(&pause->inspector, &pause->endpoint, nullptr, true, REPLY_MS, &text);
    return rc ? rc : redis_info_parse(text, info);
}

/* Returns 0 or -errno. */
static int pause_and_query_info(struct write_pause *pause, struct redis_info *info)
{
    struct deadline deadline = deadline_in(REPLY_MS);
    cleanup_strlist struct strlist reply = {};
    cleanup_free char *problem = nullptr;
    int rc = 0;

    if (!pause->client)
        rc = redis_client_open(&pause->endpoint, deadline, &pause->client, &problem);
    if (rc)
        return rc;
    rc = redis_command(pause->client, deadline, nullptr, pause_command);
    if (rc)
        return rc;
    rc = redis_command_info(pause->client, deadline, &reply);
    if (rc)
        return rc;
    return redis_info_parse(reply.item[0], info);
}

/*
 * Extends the write pause. The write counter reveals a CLIENT UNPAUSE from another client. Only a
 * save makes it decrease.
 */
static bool renew(struct write_pause *pause)
{
    struct redis_info info = {};
    int64_t sent_ms = clock_ms();
    int rc = pause->inspector.program ? pause_foreign_server(pause, &info)
                                      : pause_and_query_info(pause, &info);
    bool is_renewal = pause->until_ms != 0;

    if (is_renewal && clock_ms() > pause->until_ms)
        pause->had_gap = true;
    if (rc) {
        pause->is_primary_gone = rc == -ECONNREFUSED;
        redis_client_close(&pause->client);
        return false;
    }
    if (is_renewal && info.changes > pause->changes)
        pause->had_gap = true;
    pause->changes = info.changes;
    pause->is_primary_gone = info.role != REDIS_ROLE_PRIMARY;
    pause->until_ms = sent_ms + PAUSE_MS;
    return true;
}

static void *keep_renewing(void *data)
{
    struct write_pause *pause = data;

    while (!pause->is_closing && !pause->is_primary_gone) {
        (void)renew(pause);
        (void)deadline_sleep(deadline_in(RENEW_MS), RENEW_MS);
    }
    return nullptr;
}

static void pause_free(struct write_pause *pause)
{
    redis_client_close(&pause->client);
    unprivileged_close(&pause->inspector);
    free(pause);
}

struct write_pause *write_pause_open(const struct redis_endpoint *endpoint, bool is_foreign)
{
    struct write_pause *pause = xcalloc(1, sizeof(*pause));

    pause->endpoint = *endpoint;
    pause->inspector.program = is_foreign ? INSPECT_PROGRAM : nullptr;
    if (renew(pause) && pthread_create(&pause->thread, nullptr, keep_renewing, pause) == 0)
        return pause;
    pause_free(pause);
    return nullptr;
}

bool write_pause_is_intact(const struct write_pause *pause)
{
    return clock_ms() < pause->until_ms && !pause->had_gap && !pause->is_primary_gone;
}

bool write_pause_close(struct write_pause **pause)
{
    bool had_gap;

    if (!*pause)
        return false;
    (*pause)->is_closing = true;
    pthread_join((*pause)->thread, nullptr);
    had_gap = (*pause)->had_gap || (!(*pause)->is_primary_gone && !write_pause_is_intact(*pause));
    pause_free(steal_pointer(pause));
    return had_gap;
}
