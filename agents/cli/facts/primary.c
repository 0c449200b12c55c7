// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Contacts the primary as a client would. The cluster's own view can be seconds old: it takes
 * down_after to notice a hang, and no state message arrives while Corosync is stalled.
 */
#include "agents/cli/facts/private.h"

#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/helper.h"
#include "lib/redis/conf_password.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

constexpr int CONNECT_MS = 250;
#define TEST_KEY "redis-ha:write-check"
constexpr int WRITE_MS = 300;
/* The second attempt outlasts the pause of a switchover, and a slow command of another client. */
constexpr int RETRY_WRITE_MS = 1000;
/* With less than this below maxmemory, or 1% of it, a client's buffers can cause an OOM error. */
#define MEMORY_MARGIN (INT64_C(1) << 20)

/* Connects without a password. Returns the result of redis_client_open(), or 0 if not tried. */
static int probe(const struct report *report, struct deadline deadline)
{
    const struct report_node *primary = report_find(report, report->primary);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    if (!primary || !*primary->host)
        return 0;
    return redis_client_open(&(struct redis_endpoint){.host = primary->host, .port = primary->port},
                             deadline_min(deadline, deadline_in(CONNECT_MS)), &client, &problem);
}

static bool is_response(int rc)
{
    switch (-rc) {
    case ETIMEDOUT:
    case ECONNREFUSED:
    case EHOSTUNREACH:
    case ENETUNREACH:
        return false;
    default: /* Any other error is a response, for example from a server that requires TLS. */
        return true;
    }
}

bool gather_probe_primary(const struct report *report, struct deadline deadline)
{
    return is_response(probe(report, deadline));
}

void gather_contact_primary(struct facts *facts, struct deadline deadline)
{
    int rc = probe(&facts->report, deadline);

    facts->reaches_primary = is_response(rc);
    facts->write = rc == -EUSERS ? WRITE_MAXCLIENTS : WRITE_NOT_TESTED;
}

static enum facts_write classify_error(const char *error)
{
    if (str_starts(error, "OOM "))
        return WRITE_OOM;
    if (str_starts(error, "MISCONF "))
        return WRITE_MISCONF;
    if (str_starts(error, "NOREPLICAS "))
        return WRITE_NOREPLICAS;
    if (str_starts(error, "READONLY "))
        return WRITE_READONLY;
    /* A client has created the key. Redis checks its type only after it has accepted a write. */
    if (str_starts(error, "WRONGTYPE "))
        return WRITE_ACCEPTED;
    /* These errors concern our own user, and say nothing about other clients. */
    if (redis_error_is_permanent(error))
        return WRITE_NOT_TESTED;
    return WRITE_REJECTED;
}

static bool is_near_maxmemory(struct redis_client *client)
{
    cleanup_strlist struct strlist reply = {};
    struct redis_info info;

    if (redis_command_info(client, deadline_in(WRITE_MS), &reply) < 0)
        return false;
    if (redis_info_parse(reply.item[0], &info) < 0 || info.memory_limit <= 0)
        return false;
    return info.memory_used - info.memory_not_counted >
           info.memory_limit - MAX(MEMORY_MARGIN, info.memory_limit / 100);
}

/* Returns true if redis.conf lets the applications' user write everything, as `setup` does. */
static bool permits_applications(const struct redis_conf *conf)
{
    cleanup_strlist struct strlist rules = {}, restrictions = {};
    const char *rule;

    strlist_split(CLIENT_RESTRICTIONS, &restrictions);
    for (size_t i = 1; conf && (rule = redis_conf_argument(conf, "user", i)); i++) {
        if (*rule == '-' && !strlist_contains(&restrictions, rule))
            return false;
        if (strchr("+~", *rule) || str_eq(rule, "on"))
            strlist_add(&rules, xstrdup(rule));
    }
    return strlist_contains(&rules, "on") && strlist_contains(&rules, "~*") &&
           strlist_contains(&rules, "+@all");
}

/* Returns true if the server has no user that applications could have instead of `default`. */
static bool has_only_our_users(struct redis_client *client)
{
    cleanup_strlist struct strlist users = {};

    if (redis_command_args(client, deadline_in(WRITE_MS), &users, "ACL", "USERS") < 0)
        return false;
    for (size_t i = 0; i < users.count; i++) {
        const char *user = users.item[i];

        if (!str_eq(user, "default") && !str_eq(user, ADMIN_USER) && !str_eq(user, MONITOR_USER))
            return false;
    }
    return true;
}

/*
 * Returns why the user `default` cannot write at all, or NULL. That it may not write our key says
 * nothing about those of the applications. Redis 6 has no ACL DRYRUN, and replies with an error.
 */
static const char *find_denial(struct redis_client *client)
{
    cleanup_strlist struct strlist user = {}, verdict = {};
    struct deadline deadline = deadline_in(WRITE_MS);

    if (redis_command_args(client, deadline, &user, "ACL", "GETUSER", "default") == 0 &&
        strlist_contains(&user, "off"))
        return "the user `default` is off.";
    if (redis_command_args(client, deadline, &verdict, "ACL", "DRYRUN", "default", "SET", TEST_KEY,
                           "") == 0 &&
        verdict.count && strstr(verdict.item[0], " command"))
        return "the user `default` may not run SET.";
    return nullptr;
}

/* Our own user may write where theirs may not. */
static bool denies_applications(struct facts *facts, struct redis_client *client)
{
    const char *denial = facts->permits_applications ? find_denial(client) : nullptr;

    if (!denial || !has_only_our_users(client))
        return false;
    COPY_TEXT(facts->write_error, denial);
    return true;
}

/* Returns true if the user `default` has none of the passwords that redis.conf gives it. */
static bool lacks_configured_password(const struct redis_conf *conf, struct redis_client *client)
{
    cleanup_strlist struct strlist rules = {}, user = {};

    redis_conf_password_rules(conf, &rules);
    if (!rules.count)
        return false;
    if (redis_command_args(client, deadline_in(WRITE_MS), &user, "ACL", "GETUSER", "default") < 0)
        return false;
    for (size_t i = 0; i < rules.count; i++) {
        if (strlist_contains(&user, rules.item[i] + strlen("#")))
            return false;
    }
    return !strlist_contains(&user, "nopass");
}

/* Our own user may log in where theirs may not. */
static bool locks_out_applications(const struct facts *facts, const struct redis_conf *conf,
                                   struct redis_client *client)
{
    return facts->permits_applications && lacks_configured_password(conf, client) &&
           has_only_our_users(client);
}

/* In a cluster with one password, our login is that of the applications. */
static bool is_login_of_applications(const struct redis_endpoint *endpoint)
{
    return endpoint->password && (!endpoint->username || str_eq(endpoint->username, "default"));
}

/*
 * Performs a test write on the primary. SETRANGE with an empty value changes nothing, but is
 * rejected or paused like any other write.
 */
static enum facts_write attempt_write(struct facts *facts, const struct redis_conf *conf,
                                      const struct redis_endpoint *endpoint, int64_t timeout_ms)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, deadline_in(timeout_ms), &client, &problem);
    enum facts_write result = WRITE_ACCEPTED;

    if (rc == -EUSERS)
        return WRITE_MAXCLIENTS;
    if (rc == -EACCES && is_login_of_applications(endpoint) && strstr(problem, "WRONGPASS"))
        return WRITE_WRONG_PASSWORD;
    if (rc < 0)
        return rc == -ECONNRESET ? WRITE_INTERRUPTED : WRITE_NOT_TESTED;
    rc =
        redis_command_args(client, deadline_in(timeout_ms), nullptr, "SETRANGE", TEST_KEY, "0", "");
    if (rc == -EREMOTEIO) {
        COPY_TEXT(facts->write_error, redis_client_error_text(client));
        result = classify_error(facts->write_error);
    } else if (rc < 0) {
        return rc == -ETIMEDOUT ? WRITE_BLOCKED : WRITE_INTERRUPTED;
    }
    if (result == WRITE_ACCEPTED && denies_applications(facts, client))
        return WRITE_DENIED;
    if (result == WRITE_ACCEPTED && locks_out_applications(facts, conf, client))
        return WRITE_WRONG_PASSWORD;
    if (result == WRITE_ACCEPTED)
        facts->is_near_maxmemory = is_near_maxmemory(client);
    return result;
}

static void test_write_at(struct facts *facts, const struct redis_conf *conf,
                          const struct redis_endpoint *endpoint)
{
    facts->write = attempt_write(facts, conf, endpoint, WRITE_MS);
    if (facts->write != WRITE_BLOCKED)
        return;
    facts->write = attempt_write(facts, conf, endpoint, RETRY_WRITE_MS);
    /* The server has stopped responding altogether since the first connection. */
    if (facts->write == WRITE_NOT_TESTED)
        facts->reaches_primary = false;
}

/*
 * Returns true if the primary's own redis-watch, which has verified the server's process, reports
 * it as responding. Otherwise any user of that node could be listening on its port. That can still
 * be so between the death of the server and the arrival of the next state message. Only TLS closes
 * this gap.
 */
static bool is_confirmed_by_its_node(const struct report *report, const struct report_node *primary)
{
    if (report->state != REPORT_HAS_PRIMARY || primary->presence != REPORT_PRESENT)
        return false;
    if (primary->is_hung)
        return false;
    return primary->status == PROTOCOL_STATUS_PRIMARY || primary->status == PROTOCOL_STATUS_PAUSED;
}

void gather_test_write(struct facts *facts)
{
    const struct report_node *primary = report_find(&facts->report, facts->report.primary);
    struct ocf_context context = helper_context("redis", facts->resource, "");
    struct redis_params params = {};
    cleanup_redis_server struct redis_server server = {};
    struct redis_endpoint endpoint;

    if (!primary || !*primary->host || !facts->reaches_primary)
        return;
    /* A proxy node has no redis.conf that says how to connect safely. */
    if (facts_are_from_proxy(facts))
        return;
    context.deadline = deadline_in(CONNECT_MS);
    /* Only root can read the parameters and the password. */
    if (geteuid() != 0 || helper_params_read(&context, redis_param_table, &params) < 0)
        return;
    redis_server_open(&server, &context, &params);
    facts->lacks_persistence = server.conf && !redis_conf_is_persistent(server.conf);
    facts->permits_applications = permits_applications(server.conf);
    endpoint = server.endpoint;
    if (!str_eq(primary->name, facts->report.node)) {
        if (!is_confirmed_by_its_node(&facts->report, primary))
            return;
        endpoint.host = primary->host;
        endpoint.port = primary->port;
        endpoint.unix_path = nullptr;
        endpoint.user = nullptr; /* The owner of a process on another machine cannot be checked. */
    }
    test_write_at(facts, server.conf, &endpoint);
}
