// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the parser for server replies, including nested arrays and false sizes.
 */
#include "fuzz.h"

#include "lib/redis/wire.c"

/* Parses the next reply. Returns false if there is none or it is rejected. */
static bool parse_next_reply(struct redis_wire *wire)
{
    cleanup_strlist struct strlist elements = {};
    int rc = redis_wire_reply(wire, &elements);

    if (elements.count > ELEMENTS_MAX || (rc == -EREMOTEIO && !redis_error_of(elements.item[0])))
        abort();
    return accepted("reply", elements.count > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct redis_wire wire = {.fd = -1};

    reader_new(&wire);
    redisReaderFeed(wire.reader, (const char *)data, size);
    while (parse_next_reply(&wire))
        ;
    redis_wire_close(&wire);
    return 0;
}
