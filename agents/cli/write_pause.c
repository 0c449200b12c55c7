// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * CLIENT UNPAUSE is never sent, because it would also end a pause of redis-watch, which prevents
 * split-brain. CLIENT PAUSE cannot shorten such a pause.
 */
#include "cli/write_pause.h"

#include <pthread.h>
#include <stdatomic.h>

#define PAUSE_MS   3000
#define PAUSE_TEXT "3000"
#define RENEW_MS   200
#define ANSWER_MS  2000

struct write_pause {
    struct redis_endpoint endpoint;
    struct redis_client *client;
    pthread_t thread;
    _Atomic int64_t until_ms; /* Writes are paused at least until this clock_ms(). */
    atomic_bool had_gap, is_closing;
};

static bool renew(struct write_pause *pause)
{
    struct deadline deadline = deadline_in(ANSWER_MS);
    cleanup_free char *problem = NULL;
    int64_t sent_ms;

    if (!pause->client)
        (void)redis_client_open(&pause->endpoint, deadline, &pause->client, &problem);
    sent_ms = clock_ms();
    if (redis_ask_words(pause->client, deadline, NULL, "CLIENT", "PAUSE", PAUSE_TEXT, "WRITE")) {
        redis_client_close(&pause->client);
        return false;
    }
    if (pause->until_ms && clock_ms() > pause->until_ms)
        pause->had_gap = true;
    pause->until_ms = sent_ms + PAUSE_MS;
    return true;
}

static void *keep_renewing(void *data)
{
    struct write_pause *pause = data;

    while (!pause->is_closing) {
        (void)renew(pause);
        (void)deadline_pause(deadline_in(RENEW_MS), RENEW_MS);
    }
    return NULL;
}

struct write_pause *write_pause_open(const struct redis_endpoint *endpoint)
{
    struct write_pause *pause = xcalloc(1, sizeof(*pause));

    pause->endpoint = *endpoint;
    if (renew(pause) && pthread_create(&pause->thread, NULL, keep_renewing, pause) == 0)
        return pause;
    redis_client_close(&pause->client);
    free(pause);
    return NULL;
}

bool write_pause_is_intact(const struct write_pause *pause)
{
    return clock_ms() < pause->until_ms && !pause->had_gap;
}

bool write_pause_close(struct write_pause **pause)
{
    bool had_gap;

    if (!*pause)
        return false;
    (*pause)->is_closing = true;
    pthread_join((*pause)->thread, NULL);
    had_gap = (*pause)->had_gap;
    redis_client_close(&(*pause)->client);
    free(steal_pointer(pause));
    return had_gap;
}
