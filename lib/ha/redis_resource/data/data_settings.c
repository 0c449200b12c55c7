// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the settings of one table from redis.conf or from the running server.
 */
#include "lib/ha/redis_resource/data/data_settings.h"

#include "lib/ha/redis_resource/data/file_conflicts.h"
#include "lib/ha/redis_resource/running/probe.h"

constexpr int CONFIG_GET_MS = 500;

static const struct setting {
    const char *key;
    const char *fallback; /* The default of Redis. */
    unsigned int effects;
} file_settings[] = {
    {"dir", nullptr, LOCATES_RDB | LOCATES_AOF},
    {"dbfilename", "dump.rdb", LOCATES_RDB},
    {"appendonly", "no", SELECTS_FORMAT},
    {"appendfilename", "appendonly.aof", LOCATES_AOF},
    {"appenddirname", "appendonlydir", LOCATES_AOF},
    {"databases", "16", 0},
};

/* Returns the value that a setting will have at the next start. The caller frees it. */
static char *configured_value(const struct redis_server *server, const struct setting *setting)
{
    const char *value = redis_conf_value(server->conf, setting->key);
    char *directory;

    if (str_eq(setting->key, "appendonly"))
        return xstrdup(redis_conf_equals(server->conf, "appendonly", "yes") ? "yes" : "no");
    /* Redis refuses to start with such a value, which must not spoil the record. */
    if (str_eq(setting->key, "databases") && value && !str_matches(value, "^[0-9]+$"))
        return xstrdup(setting->fallback);
    if (!str_eq(setting->key, "dir"))
        return xstrdup(value ? value : setting->fallback);
    directory = realpath(redis_conf_data_dir(server->conf), nullptr);
    return directory ? directory : xstrdup(redis_conf_data_dir(server->conf));
}

void redis_data_configured(const struct redis_server *server, struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    for (size_t i = 0; i < ARRAY_SIZE(file_settings); i++) {
        cleanup_free char *value = configured_value(server, &file_settings[i]);

        strlist_assign(settings, xasprintf("%s=%s", file_settings[i].key, value));
    }
    redis_add_auxiliary_files(server, settings);
}

bool redis_data_query(const struct redis_server *server, const struct redis_view *view,
                      struct strlist *running)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(CONFIG_GET_MS));

    for (size_t i = 0; i < ARRAY_SIZE(file_settings); i++) {
        const char *key = file_settings[i].key, *value;
        cleanup_strlist struct strlist reply = {};

        if (redis_command_args(view->client, deadline, &reply, "CONFIG", "GET", key))
            return false;
        /* Redis 6 does not have appenddirname. */
        value = redis_field(&reply, key);
        if (str_eq(key, "dir") && str_is_empty(value))
            return false;
        if (value)
            strlist_assign(running, xasprintf("%s=%s", key, value));
    }
    return true;
}

char *redis_data_find_change(const struct strlist *recorded, const struct strlist *configured,
                             unsigned int effects)
{
    for (size_t i = 0; i < ARRAY_SIZE(file_settings); i++) {
        const char *key = file_settings[i].key, *value = strlist_lookup(recorded, key);

        if (!(file_settings[i].effects & effects))
            continue;
        if (value && !str_eq(value, strlist_lookup(configured, key)))
            return xasprintf("%s %s", key, value);
    }
    return nullptr;
}
