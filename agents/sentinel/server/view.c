// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses Sentinel's replies and chooses the value of <sentinel>-status. Sentinel returns lists as
 * alternating fields and values, and each entry begins with the field `name`.
 */
#include "agents/sentinel/server/sentinel.h"

#include <limits.h>
#include <string.h>

#define HOST_CHARACTERS "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.:-_%"

/*
 * Returns true if the host is safe to use. The host is passed on in hello messages and attributes,
 * so it must not contain separators.
 */
static bool is_valid_host(const char *host, size_t size)
{
    return strlen(host) < size && host[strspn(host, HOST_CHARACTERS)] == '\0';
}

static void read_field(struct sentinel_entry *entry, const char *field, const char *value)
{
    int64_t number = 0;
    bool is_number = parse_int64(value, 0, INT64_MAX, &number) == 0;

    if (str_eq(field, "ip") && is_valid_host(value, sizeof(entry->host)))
        snprintf(entry->host, sizeof(entry->host), "%s", value);
    else if (str_eq(field, "port") && number <= 65535)
        entry->port = (int)number;
    else if (str_eq(field, "config-epoch") && is_number)
        entry->epoch = (uint64_t)number;
    else if (str_eq(field, "num-other-sentinels") && number < INT_MAX)
        entry->other_sentinels = (int)number;
    else if (str_eq(field, "last-hello-message") && is_number)
        entry->hello_age_ms = number;
    else if (str_eq(field, "runid"))
        snprintf(entry->run_id, sizeof(entry->run_id), "%s", value);
    else if (str_eq(field, "flags")) {
        entry->is_sdown = strstr(value, "s_down");
        entry->is_odown = strstr(value, "o_down");
    }
}

size_t sentinel_entries_read(const struct strlist *reply, struct sentinel_entry *entries,
                             size_t max)
{
    size_t count = 0;

    for (size_t i = 0; i + 1 < reply->count; i += 2) {
        const char *field = reply->item[i], *value = reply->item[i + 1];

        if (str_eq(field, "name")) {
            if (count == max)
                break;
            entries[count] = (struct sentinel_entry){.hello_age_ms = INT64_MAX};
            snprintf(entries[count++].name, sizeof(entries->name), "%s", value ? value : "");
        } else if (count && field && value) {
            read_field(&entries[count - 1], field, value);
        }
    }
    return count;
}

void sentinel_quorum_read(const char *reply, struct sentinel_view *view)
{
    int usable;

    view->has_quorum = str_starts(reply, "OK ");
    view->usable = sscanf(reply, "%*15s %d usable", &usable) == 1 && usable > 0 ? usable : 0;
}

const char *sentinel_status(const struct sentinel_view *view)
{
    if (view->is_tilt)
        return "tilt";
    if (!view->has_quorum)
        return "no-quorum";
    if (view->primary.is_odown)
        return "odown";
    return view->primary.is_sdown ? "sdown" : "ok";
}
