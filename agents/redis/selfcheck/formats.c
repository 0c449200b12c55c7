// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The daemons parse what the server prints, and a new release may print something else. They then
 * go on with less knowledge, so this file tries the same parsers to have that reported.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/base/str.h"
#include "lib/ha/text/format.h"
#include "lib/redis/client_list.h"
#include "lib/redis/info.h"
#include "lib/redis/log_line.h"

/*
 * One line shows the format, so the shortest lists are tried first. CLIENT INFO would need a
 * permission that the documented ACL lacks. An ACL may also forbid CLIENT LIST.
 */
static const char *misread_client_field(struct redis_client *client, struct deadline deadline)
{
    static const char *const types[] = {"master", "replica", "normal"};

    for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
        cleanup_strlist struct strlist reply = {};
        struct client_entry entry;
        char *text;

        if (redis_command_args(client, deadline, &reply, "CLIENT", "LIST", "TYPE", types[i]))
            return nullptr;
        text = reply.item[0];
        if (client_list_next(&text, &entry))
            return entry.misread;
    }
    return "id";
}

static bool has_unknown_log_format(struct redis_client *client, struct deadline deadline)
{
    static const char *const known[] = {REDIS_LOG_FORMATS, nullptr};
    cleanup_strlist struct strlist reply = {};
    const char *format;

    if (redis_command_args(client, deadline, &reply, "CONFIG", "GET", "log-format"))
        return false;
    format = redis_field(&reply, "log-format");
    return format && !str_is_one_of(format, known);
}

void report_misread_output(struct redis_client *client, const char *info, struct deadline deadline)
{
    const char *info_field = redis_info_find_misread(info);
    const char *client_field = misread_client_field(client, deadline);
    cleanup_strlist struct strlist parts = {};

    if (info_field)
        strlist_add(&parts, xasprintf("the field `%s` of INFO", info_field));
    if (client_field)
        strlist_add(&parts, xasprintf("the field `%s` of CLIENT LIST", client_field));
    if (has_unknown_log_format(client, deadline))
        strlist_append(&parts, "its `log-format`", nullptr);
    SELFCHECK_PRINT(misread_output, parts.count ? format_list(&parts) : "");
}
