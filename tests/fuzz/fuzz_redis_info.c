// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the INFO parser. It must not read past the input, and every string in the result must be
 * terminated within its field.
 */
#include "fuzz.h"

#include "lib/redis/info.c"

static void check_text(const char *text, size_t size)
{
    if (!memchr(text, '\0', size))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size);
    struct redis_info info;

    if (!accepted("info", redis_info_parse(text, &info) == 0))
        return 0;
    for (size_t i = 0; i < ARRAY_SIZE(info_fields); i++)
        if (info_fields[i].type == FIELD_TEXT)
            check_text((const char *)&info + info_fields[i].offset, info_fields[i].size);
    if (info.replica_count > REDIS_MAX_REPLICAS || info.keys < 0)
        abort();
    return 0;
}
