// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what Sentinel answers to each question of sentinel-feed: nothing but what an
 * attribute or a hello may hold comes out of it.
 */
#include "replay.h"

#include "lib/redis/async.c"
#include "lib/redis/wire.c"
#include "sentinel/sentinel.h"

static void must(bool holds)
{
    if (!holds)
        abort();
}

static unsigned long seen;

__attribute__((destructor)) static void print_seen(void)
{
    printf("%lu answers came through\n", seen);
}

static void check_entry(const struct sentinel_entry *entry)
{
    must(entry->port >= 0 && entry->port <= 65535 && entry->others >= 0);
    must(strspn(entry->host, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                             ".:-_%") == strlen(entry->host));
    must(memchr(entry->name, '\0', sizeof(entry->name)));
}

/* Each answer as that to every question. */
static void answered(void *data, const struct redis_reply *answer)
{
    struct sentinel_view view = {.usable = 0};
    struct sentinel_entry entries[4];
    size_t count = sentinel_entries_read(answer->words, entries, ARRAY_SIZE(entries));

    seen++;
    must(count <= ARRAY_SIZE(entries));
    for (size_t i = 0; i < count; i++)
        check_entry(&entries[i]);
    if (answer->text)
        sentinel_quorum_read(answer->text, &view);
    must(view.usable >= 0 && *sentinel_status(&view));
}

/* false: there is no other answer. */
static bool answer_next(struct redis_wire *wire)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = redis_wire_reply(wire, &reply);

    if (reply.count)
        tell_answer(&(struct ask){.fn = answered}, rc, &reply);
    return reply.count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct redis_wire wire = {.fd = -1};

    reader_new(&wire);
    redisReaderFeed(wire.reader, (const char *)data, size);
    while (answer_next(&wire))
        ;
    redis_wire_close(&wire);
    return 0;
}
