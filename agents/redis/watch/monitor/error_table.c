// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sentinel's INFO includes the whole table, and Sentinel repeats that request ten times a second
 * until it has a reply. Once one reply takes longer than that, the requests pile up, and the server
 * stalls until it counts as hung. Only CONFIG RESETSTAT empties the table.
 *
 * The reset comes too late if a single reply carries hundreds of thousands of errors while
 * Sentinel's request is due. The server then stalls before it reads the reset.
 */
#include "agents/redis/watch/monitor/error_table.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/resource/repair.h"
#include <errno.h>

constexpr int ENTRIES_MAX = 10000; /* The server lists this many within a few milliseconds. */
constexpr int RETRY_MS = 100;
constexpr int DENIED_RETRY_MS = 5000;

struct error_table {
    struct watch *watch;
    void (*take_snapshot)(struct snapshots *snapshots);
    int64_t counted_errors; /* total_error_replies when the entries were last requested, or 0. */
    int64_t reset_due_ms;   /* When a failed reset is repeated, or 0. */
    bool was_denied;        /* The denial has been logged. */
    struct repair retries;
};

static void on_reset_reply(void *data, const struct redis_reply *reply)
{
    struct error_table *table = data;
    bool is_denied = reply->rc == -EREMOTEIO && redis_error_is_permanent(reply->text);

    if (is_denied && !table->was_denied)
        log_error("could not reset the statistics; run CONFIG RESETSTAT yourself: %s", reply->text);
    table->was_denied = is_denied;
    table->reset_due_ms = reply->rc ? clock_ms() + (is_denied ? DENIED_RETRY_MS : RETRY_MS) : 0;
}

static void send_reset(struct error_table *table)
{
    struct watch *watch = table->watch;

    /* This stands if the command cannot be sent, or if its connection is closed meanwhile. */
    table->reset_due_ms = clock_ms() + RETRY_MS;
    /* All three leave in one write, so the reset cannot hide a rejected write of a replica. */
    table->take_snapshot(watch->snapshots);
    (void)commands_send(watch->commands, on_reset_reply, table, COMMAND("CONFIG", "RESETSTAT"));
    table->take_snapshot(watch->snapshots);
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

    if (is_too_large(reply)) {
        log_warning("clients have caused more than %d distinct error codes, which slow down INFO; "
                    "sending CONFIG RESETSTAT",
                    ENTRIES_MAX);
        send_reset(table);
    } else if (reply->rc) {
        table->counted_errors = 0; /* The entries are requested again. */
    }
}

void error_table_update(struct error_table *table, const struct redis_info *info)
{
    if (info->errors < table->counted_errors) { /* The server has restarted or was reset. */
        table->counted_errors = 0;
        table->reset_due_ms = 0;
    }
    if (table->reset_due_ms) {
        /* The table is known to be large, and listing it would only stall the server. */
        if (clock_ms() >= table->reset_due_ms &&
            repair_try(&table->retries, &table->watch->context, REPAIR_ERROR_TABLE))
            send_reset(table);
        return;
    }
    repair_not_needed(&table->retries, &table->watch->context, REPAIR_ERROR_TABLE);
    if (info->errors - table->counted_errors >= ENTRIES_MAX) {
        table->counted_errors = info->errors;
        (void)commands_send(table->watch->commands, on_entries_reply, table,
                            COMMAND("INFO", "errorstats"));
    }
}

struct error_table *error_table_open(struct watch *watch,
                                     void (*take_snapshot)(struct snapshots *snapshots))
{
    struct error_table *table = xcalloc(1, sizeof(*table));

    table->watch = watch;
    table->take_snapshot = take_snapshot;
    return table;
}
