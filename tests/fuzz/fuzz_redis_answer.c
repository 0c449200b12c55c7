// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what a server answers to an agent: lists in lists, and sizes that lie.
 */
#include "replay.h"

#include "lib/redis/wire.c"

/* The next one; false: there is none, or it is refused. */
static bool take(struct redis_wire *wire)
{
    cleanup_strlist struct strlist words = {0};
    int rc = redis_wire_reply(wire, &words);

    if (words.count > ELEMENTS_MAX || (rc == -EREMOTEIO && !redis_error_of(words.item[0])))
        abort();
    return words.count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct redis_wire wire = {.fd = -1};

    reader_new(&wire);
    redisReaderFeed(wire.reader, (const char *)data, size);
    while (take(&wire))
        ;
    redis_wire_close(&wire);
    return 0;
}
