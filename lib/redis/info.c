// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses INFO line by line, using a table of the fields that we need. An unterminated last line is
 * ignored, because a truncated number would be wrong.
 */
#include "lib/redis/info.h"

#include "lib/base/str.h"
#include <errno.h>
#include <limits.h>
#include <stdckdint.h>
#include <string.h>

/* A number beyond this is ignored, so that callers can add and subtract a few without overflow. */
#define NUMBER_MAX (INT64_C(1) << 60)
/* A primary that prepares a transfer sends one byte a second. An error reply has more than this. */
constexpr int KEEPALIVE_BYTES_MAX = 20;

enum field_type {
    FIELD_TEXT, /* A value that does not fit is ignored rather than truncated. */
    FIELD_INT,
    FIELD_INT64,
    FIELD_BOOL, /* "0" or "1". */
};

struct field {
    const char *name;
    enum field_type type;
    size_t offset, size;
};

/* Expands to the offset and size of a member. */
#define MEMBER(member) offsetof(struct redis_info, member), sizeof(((struct redis_info *)0)->member)

static const struct field info_fields[] = {
    {"run_id", FIELD_TEXT, MEMBER(run_id)},
    {"process_id", FIELD_INT, MEMBER(process_id)},
    {"tcp_port", FIELD_INT, MEMBER(port)},
    {"cluster_enabled", FIELD_BOOL, MEMBER(is_cluster_enabled)},
    {"slave_read_only", FIELD_BOOL, MEMBER(is_read_only)},
    {"total_system_memory", FIELD_INT64, MEMBER(system_memory)},
    {"maxclients", FIELD_INT, MEMBER(max_clients)},
    {"used_memory_rss", FIELD_INT64, MEMBER(memory)},
    {"used_memory", FIELD_INT64, MEMBER(memory_used)},
    {"mem_not_counted_for_evict", FIELD_INT64, MEMBER(memory_not_counted)},
    {"maxmemory", FIELD_INT64, MEMBER(memory_limit)},
    {"maxmemory_policy", FIELD_TEXT, MEMBER(eviction)},
    {"loading", FIELD_BOOL, MEMBER(loading)},
    {"loading_total_bytes", FIELD_INT64, MEMBER(loading_bytes)},
    {"loading_loaded_bytes", FIELD_INT64, MEMBER(loaded_bytes)},
    {"aof_enabled", FIELD_BOOL, MEMBER(aof_enabled)},
    {"aof_rewrite_in_progress", FIELD_BOOL, MEMBER(aof_rewriting)},
    {"aof_rewrite_scheduled", FIELD_BOOL, MEMBER(aof_rewrite_scheduled)},
    {"aof_current_size", FIELD_INT64, MEMBER(aof_size)},
    {"aof_base_size", FIELD_INT64, MEMBER(aof_base_size)},
    {"aof_buffer_length", FIELD_INT64, MEMBER(aof_buffered)},
    {"aof_last_bgrewrite_status", FIELD_TEXT, MEMBER(aof_rewrite_status)},
    {"aof_last_write_status", FIELD_TEXT, MEMBER(aof_write_status)},
    {"rdb_last_bgsave_status", FIELD_TEXT, MEMBER(rdb_save_status)},
    {"rdb_bgsave_in_progress", FIELD_BOOL, MEMBER(rdb_saving)},
    {"rdb_last_save_time", FIELD_INT64, MEMBER(rdb_saved_s)},
    {"rdb_last_bgsave_time_sec", FIELD_INT64, MEMBER(rdb_last_duration_s)},
    {"rdb_current_bgsave_time_sec", FIELD_INT64, MEMBER(rdb_current_duration_s)},
    {"aof_last_rewrite_time_sec", FIELD_INT64, MEMBER(aof_last_duration_s)},
    {"total_forks", FIELD_INT64, MEMBER(forks)},
    {"evicted_keys", FIELD_INT64, MEMBER(evicted_keys)},
    {"total_net_repl_input_bytes", FIELD_INT64, MEMBER(replication_input)},
    {"total_error_replies", FIELD_INT64, MEMBER(errors)},
    {"sync_full", FIELD_INT64, MEMBER(full_syncs)},
    {"rdb_changes_since_last_save", FIELD_INT64, MEMBER(changes)},
    {"master_replid", FIELD_TEXT, MEMBER(replid)},
    {"master_replid2", FIELD_TEXT, MEMBER(replid2)},
    {"second_repl_offset", FIELD_INT64, MEMBER(replid2_offset)},
    {"master_repl_offset", FIELD_INT64, MEMBER(offset)},
    {"slave_repl_offset", FIELD_INT64, MEMBER(replica_offset)},
    {"slave_read_repl_offset", FIELD_INT64, MEMBER(received_offset)},
    {"repl_backlog_active", FIELD_BOOL, MEMBER(has_backlog)},
    {"repl_backlog_first_byte_offset", FIELD_INT64, MEMBER(backlog_start)},
    {"repl_backlog_histlen", FIELD_INT64, MEMBER(backlog_length)},
    {"repl_backlog_size", FIELD_INT64, MEMBER(backlog_size)},
    {"unexpected_error_replies", FIELD_INT64, MEMBER(unexpected_errors)},
    {"master_host", FIELD_TEXT, MEMBER(primary_host)},
    {"master_port", FIELD_INT, MEMBER(primary_port)},
    {"master_sync_in_progress", FIELD_BOOL, MEMBER(sync_in_progress)},
    {"master_sync_total_bytes", FIELD_INT64, MEMBER(sync_bytes)},
    {"master_sync_read_bytes", FIELD_INT64, MEMBER(synced_bytes)},
    {"master_link_down_since_seconds", FIELD_INT64, MEMBER(link_down_s)},
    {"master_last_io_seconds_ago", FIELD_INT64, MEMBER(last_io_s)},
};

static bool set_field(const struct field *field, struct redis_info *info, const char *value)
{
    void *target = (char *)info + field->offset;
    int64_t number;

    switch (field->type) {
    case FIELD_TEXT:
        if (strlen(value) >= field->size)
            return false;
        strcpy(target, value);
        return true;
    case FIELD_INT:
        if (parse_int64(value, INT_MIN, INT_MAX, &number))
            return false;
        *(int *)target = (int)number;
        return true;
    case FIELD_INT64:
        return parse_int64(value, -NUMBER_MAX, NUMBER_MAX, target) == 0;
    case FIELD_BOOL:
        if (parse_int64(value, 0, 1, &number))
            return false;
        *(bool *)target = number == 1;
        return true;
    }
    return false;
}

/* Returns true if `key` is the prefix followed by a number, such as "slave0" or "db12". */
static bool is_numbered(const char *key, const char *prefix, int64_t *number)
{
    return str_starts(key, prefix) && parse_int64(key + strlen(prefix), 0, INT_MAX, number) == 0;
}

/* Returns the text that follows "NAME=" in a value with several such parts, or NULL. */
static const char *find_part(const char *value, const char *name)
{
    for (const char *part = value; part; part = strchr(part, ',')) {
        part += *part == ',';
        if (str_starts(part, name) && part[strlen(name)] == '=')
            return part + strlen(name) + 1;
    }
    return nullptr;
}

/* Returns the number in such a part, or -1 if there is none. */
static int64_t find_number(const char *value, const char *name)
{
    const char *part = find_part(value, name);
    cleanup_free char *digits = part ? xasprintf("%.*s", (int)strcspn(part, ","), part) : nullptr;
    int64_t number;

    return parse_int64(digits, 0, INT64_MAX, &number) ? -1 : number;
}

/* Parses a value such as "ip=10.0.0.2,port=6379,state=online,offset=42,lag=0". */
static bool add_replica(struct redis_info *info, const char *value)
{
    const char *state = find_part(value, "state");
    struct redis_replica_info replica = {
        .online = str_eq(state, "online") || str_starts(state, "online,"),
        .lag_s = find_number(value, "lag"),
    };

    if (info->replica_count < REDIS_MAX_REPLICAS)
        info->replicas[info->replica_count++] = replica;
    return state && find_part(value, "lag");
}

/* Parses a value such as "keys=3,expires=0,avg_ttl=0". */
static bool add_keys(struct redis_info *info, int database, const char *value)
{
    int64_t keys = find_number(value, "keys"), sum;

    if (keys < 0 || ckd_add(&sum, info->keys, keys))
        return false;
    info->keys = sum;
    info->highest_database = database;
    if (find_number(value, "expires") > 0)
        info->has_volatile_keys = true;
    return true;
}

static enum redis_role parse_role(const char *value)
{
    if (str_eq(value, "master"))
        return REDIS_ROLE_PRIMARY;
    if (str_eq(value, "slave"))
        return REDIS_ROLE_REPLICA;
    return REDIS_ROLE_UNKNOWN;
}

/* Stores one field, and sets *is_valid. Returns a static name, or NULL for an unknown field. */
static const char *parse_field(struct redis_info *info, const char *key, const char *value,
                               bool *is_valid)
{
    int64_t number;

    *is_valid = true;
    if (str_eq(key, "role")) {
        info->role = parse_role(value);
        *is_valid = info->role != REDIS_ROLE_UNKNOWN;
        return "role";
    }
    if (str_eq(key, "redis_mode") || str_eq(key, "server_mode")) { /* Valkey 8 uses server_mode. */
        info->is_sentinel = str_eq(value, "sentinel");
        return "redis_mode";
    }
    if (str_eq(key, "master_link_status")) {
        info->link_up = str_eq(value, "up");
        *is_valid = info->link_up || str_eq(value, "down");
        return "master_link_status";
    }
    if (is_numbered(key, "slave", &number)) {
        *is_valid = add_replica(info, value);
        return "slaveN";
    }
    if (is_numbered(key, "db", &number)) {
        *is_valid = add_keys(info, (int)number, value);
        return "dbN";
    }
    for (size_t i = 0; i < ARRAY_SIZE(info_fields); i++) {
        if (str_eq(key, info_fields[i].name)) {
            *is_valid = set_field(&info_fields[i], info, value);
            return info_fields[i].name;
        }
    }
    return nullptr;
}

void redis_info_append(char **text, const char *section)
{
    cleanup_free char *before = *text;

    *text = xasprintf("%s%s", before ? before : "", section ? section : "");
}

/* Returns the number of valid fields, and sets *invalid to the name of another one, if any. */
static size_t parse_lines(const char *text, struct redis_info *info, const char **invalid)
{
    cleanup_free char *copy = xstrdup(text ? text : "");
    size_t parsed = 0;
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
        const char *key, *name;
        bool is_valid;

        *end = '\0';
        if (end > line && end[-1] == '\r')
            end[-1] = '\0';
        key = strsep(&value, ":");
        name = value ? parse_field(info, key, value, &is_valid) : nullptr;
        if (name && is_valid)
            parsed++;
        else if (name)
            *invalid = name;
    }
    return parsed;
}

int redis_info_parse(const char *text, struct redis_info *info)
{
    const char *invalid = nullptr;

    /* A replica counts even if its line is not understood. */
    return parse_lines(text, info, &invalid) > 0 || info->replica_count ? 0 : -EINVAL;
}

static const char *find_missing(const char *text, const char *const *names)
{
    for (; *names; names++) {
        cleanup_free char *line = xasprintf("\n%s:", *names);

        if (!strstr(text, line))
            return *names;
    }
    return nullptr;
}

const char *redis_info_find_misread(const char *text)
{
    /* Every supported server has these, and a default in their place would mislead a decision. */
    // clang-format off
    static const char *const of_all[] = {
        "role", "run_id", "process_id", "used_memory", "maxmemory", "loading", "aof_enabled",
        "aof_rewrite_in_progress", "aof_last_write_status", "rdb_bgsave_in_progress",
        "rdb_changes_since_last_save", "rdb_last_bgsave_status", "unexpected_error_replies",
        "master_replid", "master_replid2", "master_repl_offset", "second_repl_offset",
        "repl_backlog_active", "repl_backlog_first_byte_offset", "repl_backlog_histlen",
        "repl_backlog_size", "aof_rewrite_scheduled", "aof_last_bgrewrite_status",
        "rdb_last_save_time", "maxmemory_policy", "mem_not_counted_for_evict", nullptr};
    static const char *const with_aof[] = {
        "aof_current_size", "aof_base_size", "aof_buffer_length", nullptr};
    static const char *const of_replicas[] = {
        "master_host", "master_port", "master_link_status", "master_sync_in_progress",
        "slave_repl_offset", "master_last_io_seconds_ago", nullptr};
    // clang-format on
    const char *name = find_missing(text, of_all);
    struct redis_info info;

    parse_lines(text, &info, &name);
    if (!name && info.aof_enabled)
        name = find_missing(text, with_aof);
    return !name && info.role == REDIS_ROLE_REPLICA ? find_missing(text, of_replicas) : name;
}

/*
 * An excess alone proves nothing while there are keys to evict. Redis evicts in batches, and not at
 * all while it is paused or a replica.
 */
bool redis_info_is_out_of_memory(const struct redis_info *info)
{
    if (info->memory_limit <= 0 || str_starts(info->eviction, "allkeys-"))
        return false;
    if (str_starts(info->eviction, "volatile-") && info->has_volatile_keys)
        return false;
    return info->memory_used - info->memory_not_counted > info->memory_limit;
}

bool redis_info_has_load_errors(const struct redis_info *info)
{
    return info->unexpected_errors > 0 && !info->has_backlog;
}

int64_t redis_info_offset(const struct redis_info *info)
{
    if (info->role == REDIS_ROLE_REPLICA && info->replica_offset >= 0)
        return info->replica_offset;
    return info->offset;
}

bool redis_info_has_no_data(const struct redis_info *info)
{
    bool has_no_stream = info->replica_offset == 1 && info->offset != 1;
    /* A server that was briefly a primary has adopted the stale master_repl_offset as its own. */
    bool was_primary = info->replica_offset >= 0 && info->replid2_offset > 0 && !info->has_backlog;

    return !info->keys && (has_no_stream || was_primary);
}

void redis_info_hide_rejected_sync(struct redis_sync_request *request, struct redis_info *info)
{
    bool is_pending = info->sync_in_progress && info->sync_bytes < 0;
    bool is_accepted = info->link_up || (info->sync_in_progress && !is_pending);
    int64_t received = info->replication_input - request->replication_input;

    if (is_accepted)
        request->was_rejected = false;
    else if (is_pending && request->is_pending && received > KEEPALIVE_BYTES_MAX)
        request->was_rejected = true;
    request->is_pending = is_pending;
    request->replication_input = info->replication_input;
    if (request->was_rejected)
        info->sync_in_progress = false;
}
