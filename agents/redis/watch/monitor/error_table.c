// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sentinel's INFO includes the whole table, and Sentinel repeats that request ten times a second
 * until it has a reply. Once one reply takes longer than that, the requests pile up, and the server
 * stalls until it counts as hung. Only CONFIG RESETSTAT empties the table.
 */
#include "agents/redis/watch/monitor/error_table.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include <errno.h>

#define ENTRIES_MAX 10000 /* The server lists this many within a few milliseconds. */

struct error_table {
    struct watch *watch;
    void (*take_snapshot)(struct snapshots *snapshots);
    int64_t counted_errors; /* total_error_replies when the entries were last requested. */
    bool is_reset_rejected; /* The table may now grow, so it is not requested any more. */
};

static void on_reset_reply(void *data, const struct redis_reply *reply)
{
    struct error_table *table = data;

    if (reply->rc != -EREMOTEIO || !redis_error_is_permanent(reply->text))
        return;
    table->is_reset_rejected = true;
    log_error("could not reset the statistics; run CONFIG RESETSTAT yourself: %s", reply->text);
}

static bool is_too_large(const struct redis_reply *reply)
{
    size_t lines = 0;

    if (reply->rc)
        return str_eq(reply->text, REDIS_TOO_LARGE_ERROR);
    for (const char *c = reply->text; c && *c; c++)
        lines += *c == '\n';
    return lines > ENTRIES_MAX;
}

static void on_entries_reply(void *data, const struct redis_reply *reply)
{
    struct error_table *table = data;
    struct watch *watch = table->watch;

    if (!is_too_large(reply))
        return;
    log_warning("clients have caused more than %d distinct error codes, which slow down INFO; "
                "sending CONFIG RESETSTAT",
                ENTRIES_MAX);
    /* All three leave in one write, so the reset cannot hide a rejected write of a replica. */
    table->take_snapshot(watch->snapshots);
    (void)commands_send(watch->commands, on_reset_reply, table, COMMAND("CONFIG", "RESETSTAT"));
    table->take_snapshot(watch->snapshots);
}

void error_table_update(struct error_table *table, const struct redis_info *info)
{
    if (info->errors < table->counted_errors) /* The server has restarted or was reset. */
        table->counted_errors = 0;
    if (table->is_reset_rejected || info->errors - table->counted_errors < ENTRIES_MAX)
        return;
    table->counted_errors = info->errors;
    (void)commands_send(table->watch->commands, on_entries_reply, table,
                        COMMAND("INFO", "errorstats"));
}

struct error_table *error_table_open(struct watch *watch,
                                     void (*take_snapshot)(struct snapshots *snapshots))
{
    struct error_table *table = xcalloc(1, sizeof(*table));

    table->watch = watch;
    table->take_snapshot = take_snapshot;
    return table;
}
