// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Every word is quoted, so that a reply has only printable characters, and a value stays one word.
 */
#include "agents/redis/inspect/lines.h"

#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/redis/conf.h"
#include <inttypes.h>
#include <string.h>

constexpr int64_t MEGABYTE = 1 << 20;
constexpr int64_t GIGABYTE = 1 << 30;
constexpr size_t BUFFER_LIMIT_WORDS = 4; /* The class, the two limits, and the time. */
constexpr size_t SAVE_POINT_WORDS = 2;

static void add_line(const char *key, char *const *words, size_t count, struct strlist *reply)
{
    cleanup_secrets struct strlist quoted = {};
    cleanup_secret char *line = nullptr;

    strlist_add(&quoted, redis_conf_quote(key));
    for (size_t i = 0; i < count; i++)
        strlist_add(&quoted, redis_conf_quote(words[i]));
    line = strlist_join((const char *const *)quoted.item, " ", " ");
    strlist_add_value(reply, INSPECT_FILES_LINE, line);
}

/* `rules` is NULL if the server has no such user or role. */
static void add_definition(const char *kind, const char *name, const char *rules,
                           struct strlist *reply)
{
    cleanup_secrets struct strlist words = {};

    strlist_append(&words, name, nullptr);
    strlist_split_at_spaces(rules ? rules : "", &words);
    add_line(kind, words.item, words.count, reply);
}

/* Returns a number of bytes as people write it, and any other value as it is. The caller frees it.
 */
static char *with_unit(const char *name, const char *value)
{
    static const char *const sizes[] = {"auto-aof-rewrite-min-size", "client-output-buffer-limit",
                                        "client-query-buffer-limit", "maxmemory",
                                        "maxmemory-clients",         "proto-max-bulk-len",
                                        "repl-backlog-size",         nullptr};
    int64_t bytes;

    if (!str_is_one_of(name, sizes) || parse_int64(value, 1, INT64_MAX, &bytes) || bytes % MEGABYTE)
        return xstrdup(value);
    return bytes % GIGABYTE ? xasprintf("%" PRId64 "mb", bytes / MEGABYTE)
                            : xasprintf("%" PRId64 "gb", bytes / GIGABYTE);
}

/*
 * Redis 6 takes one save point or class of clients on each line. After an `include`, later versions
 * keep only the last `save` line.
 */
static size_t words_per_line(const struct running_config *server, const char *name, size_t count)
{
    if (str_eq(name, "client-output-buffer-limit"))
        return BUFFER_LIMIT_WORDS;
    return str_eq(name, "save") && str_starts(server->version, "Redis 6.") ? SAVE_POINT_WORDS
                                                                           : count;
}

static void add_setting(const struct running_config *server, const char *name,
                        struct strlist *reply)
{
    const char *value = strlist_lookup(&server->settings, name);
    cleanup_secrets struct strlist parts = {}, words = {};
    size_t count;

    if (str_eq(name, "save") || str_eq(name, "client-output-buffer-limit"))
        strlist_split_at_spaces(value, &parts);
    if (!parts.count)
        strlist_append(&parts, value, nullptr);
    for (size_t i = 0; i < parts.count; i++)
        strlist_add(&words, with_unit(name, parts.item[i]));
    count = words.count == 1 ? 1 : words_per_line(server, name, words.count);
    for (size_t i = 0; i + count <= words.count; i += count)
        add_line(name, words.item + i, count, reply);
}

void lines_add_edit(const struct running_config *server, const struct difference *difference,
                    struct strlist *reply)
{
    const char *name = difference->name;

    if (difference->subject == DIFFERENCE_USER)
        add_definition("user", name, running_config_user(server, name), reply);
    else if (difference->subject == DIFFERENCE_ROLE)
        add_definition("role", name, running_config_role(server, name), reply);
    else
        add_setting(server, name, reply);
}
