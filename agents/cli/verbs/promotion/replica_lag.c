// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The primary is always queried before the replica. A replica that has reached that offset has
 * every write that the primary had accepted when the measurement began.
 */
#include "agents/cli/verbs/promotion/replica_lag.h"

#include "lib/ha/redis_resource/settings/loader.h"
#include <sys/param.h>
#include <unistd.h>

/* A replica keeps up if it reaches the primary's offset within this time. */
constexpr int IN_FLIGHT_MS = 100;
constexpr int POLL_MS = 10;

void lag_meter_open(struct lag_meter *meter, const char *resource)
{
    *meter = (struct lag_meter){};
    /* Only root can read the credentials. */
    meter->can_query = geteuid() == 0 && dump_open(&meter->dump, resource) == 0;
}

void lag_meter_close(struct lag_meter *meter)
{
    redis_server_close(&meter->dump.server);
}

static bool query(const struct lag_meter *meter, const struct report_node *node,
                  struct redis_info *info)
{
    struct redis_endpoint endpoint;

    if (!meter->can_query || !*node->host)
        return false;
    endpoint = dump_endpoint(&meter->dump, node);
    return dump_query_info(&endpoint, info) == 0;
}

static struct replica_lag lag_from_report(const struct report_node *primary,
                                          const struct report_node *replica)
{
    uint64_t reached = MIN(replica->offset, primary->offset);

    if (replica->epoch != primary->epoch || !replica->offset)
        return (struct replica_lag){.source = LAG_UNKNOWN};
    return (struct replica_lag){.source = LAG_REPORTED,
                                .bytes = (int64_t)(primary->offset - reached)};
}

static bool reaches_offset(const struct lag_meter *meter, const struct report_node *replica,
                           int64_t offset, int64_t timeout_ms)
{
    struct deadline deadline = deadline_in(timeout_ms);
    struct redis_info info = {};

    while (deadline_sleep(deadline, POLL_MS) && query(meter, replica, &info)) {
        if (redis_info_offset(&info) >= offset)
            return true;
    }
    return false;
}

struct replica_lag lag_measure(struct lag_meter *meter, const struct report *report,
                               const struct report_node *replica, int64_t close_ms)
{
    const struct report_node *primary = report_find(report, report->primary);
    struct redis_info primary_info = {}, replica_info = {};
    struct replica_lag lag = {.source = LAG_MEASURED};

    if (!primary)
        return (struct replica_lag){.source = LAG_UNKNOWN};
    if (!query(meter, primary, &primary_info)) {
        meter->can_query = false; /* Otherwise each replica would cost another timeout. */
        return lag_from_report(primary, replica);
    }
    if (!query(meter, replica, &replica_info))
        return lag_from_report(primary, replica);
    if (!replica_info.link_up || !str_eq(replica_info.replid, primary_info.replid))
        return (struct replica_lag){.source = LAG_DISCONNECTED};
    if (primary_info.offset < 0 || redis_info_offset(&replica_info) < 0)
        return (struct replica_lag){.source = LAG_UNKNOWN};

    lag.bytes = MAX(primary_info.offset - redis_info_offset(&replica_info), 0);
    lag.keeps_up =
        lag.bytes == 0 || reaches_offset(meter, replica, primary_info.offset, IN_FLIGHT_MS);
    lag.is_close = lag.keeps_up;
    if (!lag.is_close && close_ms > IN_FLIGHT_MS)
        lag.is_close = reaches_offset(meter, replica, primary_info.offset, close_ms - IN_FLIGHT_MS);
    return lag;
}

bool lag_meter_contradicts_primary(struct lag_meter *meter, const struct report_node *node)
{
    struct redis_info info = {};

    if (query(meter, node, &info))
        return info.role != REDIS_ROLE_PRIMARY;
    meter->can_query = false;
    return false;
}

int64_t lag_rank(const struct replica_lag *lag)
{
    if (lag->source == LAG_UNKNOWN || lag->source == LAG_DISCONNECTED)
        return INT64_MAX;
    return lag->keeps_up ? 0 : lag->bytes;
}

const char *lag_describe(const struct replica_lag *lag)
{
    switch (lag->source) {
    case LAG_MEASURED:
        if (lag->bytes == 0)
            return "caught up, replication lag 0 B";
        return text_format("replication lag %s", format_bytes(lag->bytes));
    case LAG_REPORTED:
        return text_format("replication lag %s when last reported", format_bytes(lag->bytes));
    case LAG_DISCONNECTED:
        return "not replicating";
    case LAG_UNKNOWN:
        break;
    }
    return "replication lag unknown";
}
