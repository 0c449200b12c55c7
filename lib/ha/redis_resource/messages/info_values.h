// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The fields of each server's INFO that `redis-ha status --json` shows as they are.
 *
 * To add one from a section that lib/redis/info.h lists:
 *
 * 1. Add it to INFO_VALUES.
 * 2. Add a sample value to INFO_LINE in tests/unit/test_format_status.c.
 * 3. Describe the key in docs/interfaces.md.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_INFO_VALUES_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_INFO_VALUES_H

#include "lib/base/fields.h"

/* Each entry is NUMBER(field) or TEXT(field). The name of the field is also its JSON key. */
// clang-format off
#define INFO_VALUES(NUMBER, TEXT)                                                                  \
    NUMBER(maxmemory) TEXT(redis_version) TEXT(valkey_version) NUMBER(used_memory)                 \
    TEXT(maxmemory_policy) NUMBER(rdb_last_save_time) TEXT(rdb_last_bgsave_status)
// clang-format on

#define INFO_VALUE_SIZE       128
#define INFO_VALUES_EXPIRY_MS 7000 /* A node sends its values at least every five seconds. */

#define INFO_VALUE_MEMBER(field) char field[INFO_VALUE_SIZE];

/* A value is empty if it is unknown. */
struct info_values {
    INFO_VALUES(INFO_VALUE_MEMBER, INFO_VALUE_MEMBER)
};

extern const struct field info_values_fields[];

/* Takes the values from a reply to INFO. One that is missing or does not fit becomes unknown. */
void info_values_extract(const char *info, struct info_values *values);

#endif
