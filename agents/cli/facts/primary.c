// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Contacts the primary as a client would. The cluster's own view can be seconds old: it takes
 * down_after to notice a hang, and no state message arrives while Corosync is stalled.
 */
#include "cli/facts/private.h"

#include "common/helper.h"
#include "common/redis/server.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <sys/param.h>

#define CONNECT_MS 250
#define WRITE_MS   300
/* The second attempt outlasts the pause of a switchover, and a slow command of another client. */
#define RETRY_WRITE_MS 1000
/* With less than this below maxmemory, or 1 % of it, a client's buffers can cause an OOM error. */
#define MEMORY_MARGIN (INT64_C(1) << 20)

bool gather_probe_primary(const struct report *report, struct deadline deadline)
{
    const struct report_node *primary = report_find(report, report->primary);
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;

    if (!primary || !*primary->host)
        return true;
    switch (
        -redis_client_open(&(struct redis_endpoint){.host = primary->host, .port = primary->port},
                           deadline_min(deadline, deadline_in(CONNECT_MS)), &client, &problem)) {
    case ETIMEDOUT:
    case ECONNREFUSED:
    case EHOSTUNREACH:
    case ENETUNREACH:
        return false;
    default: /* Any other error is a response, for example from a server that requires TLS. */
        return true;
    }
}

static enum facts_write classify_error(const char *error)
{
    if (str_starts(error, "OOM "))
        return WRITE_OOM;
    if (str_starts(error, "MISCONF "))
        return WRITE_MISCONF;
    if (str_starts(error, "NOREPLICAS "))
        return WRITE_NOREPLICAS;
    /* These errors concern our own user or key, and say nothing about other clients. */
    if (redis_error_is_permanent(error) || str_starts(error, "WRONGTYPE "))
        return WRITE_NOT_TESTED;
    return WRITE_REJECTED;
}

static bool is_near_maxmemory(struct redis_client *client)
{
    cleanup_strlist struct strlist reply = {0};
    struct redis_info info;

    if (redis_command_args(client, deadline_in(WRITE_MS), &reply, "INFO") < 0)
        return false;
    if (redis_info_parse(reply.item[0], &info) < 0 || info.memory_limit <= 0)
        return false;
    return info.memory_used - info.memory_not_counted >
           info.memory_limit - MAX(MEMORY_MARGIN, info.memory_limit / 100);
}

/* SETRANGE with an empty value changes nothing, but is rejected or paused like any other write. */
static enum facts_write attempt_write(struct facts *facts, const struct redis_endpoint *endpoint,
                                      int64_t timeout_ms)
{
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    int rc = redis_client_open(endpoint, deadline_in(timeout_ms), &client, &problem);

    if (rc < 0)
        return WRITE_NOT_TESTED;
    rc = redis_command_args(client, deadline_in(timeout_ms), NULL, "SETRANGE",
                            "redis-ha:write-check", "0", "");
    if (rc == 0) {
        facts->is_near_maxmemory = is_near_maxmemory(client);
        return WRITE_ACCEPTED;
    }
    if (rc != -EREMOTEIO)
        return rc == -ETIMEDOUT ? WRITE_BLOCKED : WRITE_NOT_TESTED;
    COPY_TEXT(facts->write_error, redis_client_error_text(client));
    return classify_error(facts->write_error);
}

static void test_write_at(struct facts *facts, const struct redis_endpoint *endpoint)
{
    facts->write = attempt_write(facts, endpoint, WRITE_MS);
    if (facts->write != WRITE_BLOCKED)
        return;
    facts->write = attempt_write(facts, endpoint, RETRY_WRITE_MS);
    /* The server has stopped responding altogether since the first connection. */
    if (facts->write == WRITE_NOT_TESTED)
        facts->reaches_primary = false;
}

void gather_test_write(struct facts *facts)
{
    const struct report_node *primary = report_find(&facts->report, facts->report.primary);
    struct ocf_context context = helper_context("redis", facts->resource, "");
    struct redis_params params = {0};
    cleanup_redis_server struct redis_server server = {0};
    struct redis_endpoint endpoint;

    if (!primary || !*primary->host || !facts->reaches_primary)
        return;
    context.deadline = deadline_in(CONNECT_MS);
    /* Only root can read the parameters and the password. */
    if (geteuid() != 0 || helper_params_read(&context, redis_param_table, &params) < 0)
        return;
    redis_server_open(&server, &context, &params);
    facts->lacks_persistence = server.conf && !redis_conf_is_persistent(server.conf);
    endpoint = server.endpoint;
    if (!str_eq(primary->name, facts->report.node)) {
        endpoint.host = primary->host;
        endpoint.port = primary->port;
        endpoint.unix_path = NULL;
        endpoint.user = NULL; /* The owner of a process on another machine cannot be checked. */
    }
    test_write_at(facts, &endpoint);
}
