// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes Sentinel's replies to sentinel-feed. Every parsed value must be safe to use in a node
 * attribute or a hello message.
 */
#include "fuzz.h"

#include "agents/sentinel/server/sentinel.h"
#include "lib/redis/async.c"
#include "lib/redis/wire.c"

static void check_entry(const struct sentinel_entry *entry)
{
    require(entry->port >= 0 && entry->port <= 65535 && entry->other_sentinels >= 0);
    require(strspn(entry->host, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                ".:-_%") == strlen(entry->host));
    require(memchr(entry->name, '\0', sizeof(entry->name)));
}

/* Passes the reply to all parsers. */
static void on_reply(void *data, const struct redis_reply *reply)
{
    struct sentinel_view view = {.usable = 0};
    struct sentinel_entry entries[4];
    size_t count = sentinel_entries_read(reply->elements, entries, ARRAY_SIZE(entries));

    accepted("entries", count > 0);
    require(count <= ARRAY_SIZE(entries));
    for (size_t i = 0; i < count; i++)
        check_entry(&entries[i]);
    if (reply->text)
        sentinel_quorum_read(reply->text, &view);
    accepted("quorum", view.usable > 0);
    require(view.usable >= 0 && *sentinel_status(&view));
}

/* Returns false if no reply is left. */
static bool process_next_reply(struct redis_wire *wire)
{
    cleanup_strlist struct strlist reply = {};
    int rc = redis_wire_reply(wire, &reply);

    if (reply.count)
        complete_command(&(struct pending_command){.fn = on_reply}, rc, &reply);
    return reply.count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct redis_wire wire = {.fd = -1};

    reader_new(&wire);
    redisReaderFeed(wire.reader, (const char *)data, size);
    while (process_next_reply(&wire))
        ;
    redis_wire_close(&wire);
    return 0;
}
