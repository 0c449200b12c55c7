// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The servers allow no space in the name of a client, user or library, so a client cannot forge a
 * field.
 */
#include "lib/redis/client_list.h"

#include "lib/base/str.h"
#include <stddef.h>
#include <string.h>

#define TEXT(member)   offsetof(struct client_entry, member), false
#define NUMBER(member) offsetof(struct client_entry, member), true

/* Redis 6.2 has all of these. */
static const struct {
    const char *name;
    size_t offset;
    bool is_number;
} fields[] = {
    {"id", TEXT(id)},
    {"addr", TEXT(address)},
    {"laddr", TEXT(local_address)},
    {"name", TEXT(name)},
    {"age", NUMBER(age_s)},
    {"flags", TEXT(flags)},
    {"oll", NUMBER(reply_blocks)},
    {"omem", NUMBER(reply_bytes)},
    {"events", TEXT(events)},
    {"cmd", TEXT(command)},
    {"user", TEXT(user)},
};

struct client_entry client_entry_parse(char *line)
{
    struct client_entry client = {};
    const char *values[ARRAY_SIZE(fields)] = {};

    for (char *value; (value = strsep(&line, " "));) {
        const char *name = strsep(&value, "=");

        if (value && str_eq(name, "cmd"))
            *strchrnul(value, '|') = '\0';
        for (size_t i = 0; value && i < ARRAY_SIZE(fields); i++) {
            if (str_eq(name, fields[i].name))
                values[i] = value;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        void *member = (char *)&client + fields[i].offset;
        bool is_valid = values[i];

        if (fields[i].is_number)
            is_valid = parse_int64(values[i], INT64_MIN, INT64_MAX, member) == 0;
        else
            *(const char **)member = values[i] ? values[i] : "";
        if (!is_valid && !client.misread)
            client.misread = fields[i].name;
    }
    return client;
}

bool client_list_next(char **rest, struct client_entry *client)
{
    if (str_is_empty(*rest))
        return false;
    *client = client_entry_parse(strsep(rest, "\n"));
    return true;
}

bool client_has_flag(const struct client_entry *client, enum client_flag flag)
{
    return strchr(client->flags, (int)flag);
}

bool client_has_pending_reply(const struct client_entry *client)
{
    return client->misread || strchr(client->events, 'w') || client->reply_blocks;
}

bool client_awaits_replicas(const struct client_entry *client)
{
    return client_has_flag(client, CLIENT_BLOCKED) && str_starts(client->command, "wait");
}
