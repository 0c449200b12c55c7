// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * INFO, line by line, by a table of the fields that matter. A line counts only with its line end: a
 * number whose last digits are missing would be a wrong one. Also: whether a server is out of
 * memory.
 */
#include "lib/redis/info.h"

#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

enum field_type {
    FIELD_TEXT, /* a value that does not fit is left out: half a path is a wrong one */
    FIELD_INT,
    FIELD_INT64,
    FIELD_BOOL, /* 0 or 1 */
};

struct field {
    const char *name;
    enum field_type type;
    size_t offset, size;
};

/* A member's place. */
#define IN(member) offsetof(struct redis_info, member), sizeof(((struct redis_info *)0)->member)

static const struct field info_fields[] = {
    {"run_id", FIELD_TEXT, IN(run_id)},
    {"process_id", FIELD_INT, IN(process_id)},
    {"used_memory_rss", FIELD_INT64, IN(memory)},
    {"used_memory", FIELD_INT64, IN(memory_used)},
    {"mem_not_counted_for_evict", FIELD_INT64, IN(memory_not_counted)},
    {"maxmemory", FIELD_INT64, IN(memory_limit)},
    {"maxmemory_policy", FIELD_TEXT, IN(eviction)},
    {"loading", FIELD_BOOL, IN(loading)},
    {"aof_enabled", FIELD_BOOL, IN(aof_enabled)},
    {"aof_rewrite_in_progress", FIELD_BOOL, IN(aof_rewriting)},
    {"aof_rewrite_scheduled", FIELD_BOOL, IN(aof_rewrite_due)},
    {"aof_last_bgrewrite_status", FIELD_TEXT, IN(aof_rewrite_status)},
    {"aof_last_write_status", FIELD_TEXT, IN(aof_write_status)},
    {"rdb_last_bgsave_status", FIELD_TEXT, IN(rdb_save_status)},
    {"rdb_bgsave_in_progress", FIELD_BOOL, IN(rdb_saving)},
    {"rdb_last_save_time", FIELD_INT64, IN(rdb_saved_s)},
    {"rdb_last_bgsave_time_sec", FIELD_INT64, IN(rdb_last_duration_s)},
    {"rdb_current_bgsave_time_sec", FIELD_INT64, IN(rdb_current_duration_s)},
    {"total_forks", FIELD_INT64, IN(forks)},
    {"sync_full", FIELD_INT64, IN(full_syncs)},
    {"rdb_changes_since_last_save", FIELD_INT64, IN(changes)},
    {"master_replid", FIELD_TEXT, IN(replid)},
    {"master_replid2", FIELD_TEXT, IN(replid2)},
    {"second_repl_offset", FIELD_INT64, IN(replid2_offset)},
    {"master_repl_offset", FIELD_INT64, IN(offset)},
    {"slave_repl_offset", FIELD_INT64, IN(replica_offset)},
    {"repl_backlog_active", FIELD_BOOL, IN(has_backlog)},
    {"master_host", FIELD_TEXT, IN(primary_host)},
    {"master_port", FIELD_INT, IN(primary_port)},
    {"master_sync_in_progress", FIELD_BOOL, IN(sync_in_progress)},
    {"master_link_down_since_seconds", FIELD_INT64, IN(link_down_s)},
    {"master_last_io_seconds_ago", FIELD_INT64, IN(last_io_s)},
};

static bool field_set(const struct field *field, struct redis_info *info, const char *value)
{
    void *to = (char *)info + field->offset;
    int64_t number;

    switch (field->type) {
    case FIELD_TEXT:
        if (strlen(value) >= field->size)
            return false;
        strcpy(to, value);
        return true;
    case FIELD_INT:
        if (parse_int64(value, INT_MIN, INT_MAX, &number))
            return false;
        *(int *)to = (int)number;
        return true;
    case FIELD_INT64:
        return parse_int64(value, INT64_MIN, INT64_MAX, to) == 0;
    case FIELD_BOOL:
        if (parse_int64(value, 0, 1, &number))
            return false;
        *(bool *)to = number == 1;
        return true;
    }
    return false;
}

/* "slave0", "db12": the prefix and digits only. */
static bool is_numbered(const char *key, const char *prefix)
{
    int64_t number;

    return str_starts(key, prefix) && parse_int64(key + strlen(prefix), 0, INT_MAX, &number) == 0;
}

/* ip=10.0.0.2,port=6379,state=online,offset=42,lag=0 */
static bool replica_add(struct redis_info *info, const char *value)
{
    struct redis_replica_info replica = {.online = strstr(value, ",state=online,"), .lag_s = -1};
    const char *lag = strstr(value, ",lag=");

    if (lag)
        (void)sscanf(lag, ",lag=%" SCNd64, &replica.lag_s);
    if (info->replica_count < REDIS_MAX_REPLICAS)
        info->replicas[info->replica_count++] = replica;
    return true;
}

/* keys=3,expires=0,avg_ttl=0 */
static bool keys_add(struct redis_info *info, char *value)
{
    const char *part = strsep(&value, ",");
    int64_t keys, sum;

    if (!str_starts(part, "keys=") || parse_int64(part + strlen("keys="), 0, INT64_MAX, &keys) ||
        __builtin_add_overflow(info->keys, keys, &sum))
        return false;
    info->keys = sum;
    return true;
}

/* True: the field is known, and its value can be. */
static bool line_take(struct redis_info *info, const char *key, char *value)
{
    if (str_eq(key, "role")) {
        info->role = str_eq(value, "master")  ? REDIS_ROLE_PRIMARY
                     : str_eq(value, "slave") ? REDIS_ROLE_REPLICA
                                              : REDIS_ROLE_UNKNOWN;
        return info->role != REDIS_ROLE_UNKNOWN;
    }
    if (str_eq(key, "redis_mode") || str_eq(key, "server_mode")) { /* Valkey 8 */
        info->is_sentinel = str_eq(value, "sentinel");
        return true;
    }
    if (str_eq(key, "master_link_status")) {
        info->link_up = str_eq(value, "up");
        return true;
    }
    if (is_numbered(key, "slave"))
        return replica_add(info, value);
    if (is_numbered(key, "db"))
        return keys_add(info, value);
    for (size_t i = 0; i < ARRAY_SIZE(info_fields); i++)
        if (str_eq(key, info_fields[i].name))
            return field_set(&info_fields[i], info, value);
    return false;
}

int redis_info_parse(const char *text, struct redis_info *info)
{
    cleanup_free char *copy = xstrdup(text ? text : "");
    size_t taken = 0;
    char *end;

    *info = (struct redis_info){
        .rdb_last_duration_s = -1,
        .rdb_current_duration_s = -1,
        .forks = -1,
        .offset = -1,
        .replica_offset = -1,
        .link_down_s = -1,
        .last_io_s = -1,
    };
    for (char *line = copy; (end = strchr(line, '\n')); line = end + 1) {
        char *value = line;
        const char *key;

        *end = '\0';
        if (end > line && end[-1] == '\r')
            end[-1] = '\0';
        key = strsep(&value, ":");
        if (value && line_take(info, key, value))
            taken++;
    }
    return taken > 0 ? 0 : -EINVAL;
}

/* Redis evicts before it answers INFO, so what is still too much stays. */
bool redis_info_is_out_of_memory(const struct redis_info *info)
{
    return info->memory_limit > 0 && !str_starts(info->eviction, "allkeys-") &&
           info->memory_used - info->memory_not_counted > info->memory_limit;
}

int64_t redis_info_offset(const struct redis_info *info)
{
    return info->role == REDIS_ROLE_REPLICA && info->replica_offset >= 0 ? info->replica_offset
                                                                         : info->offset;
}

bool redis_info_has_no_data(const struct redis_info *info)
{
    bool has_no_stream = info->replica_offset == 1 && info->offset != 1;
    /* As a primary for a moment it took master_repl_offset for its own. */
    bool has_led = info->replica_offset >= 0 && info->replid2_offset > 0 && !info->has_backlog;

    return !info->keys && (has_no_stream || has_led);
}
