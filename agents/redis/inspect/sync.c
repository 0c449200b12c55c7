// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of `redis-ha sync` that talks to the servers. Each request concerns one target.
 *
 * An error reply may quote a password hash or a value, so none is reported. What remains different
 * is determined by comparing the servers again.
 */
#include "agents/redis/inspect/sync.h"

#include "lib/ha/redis_resource/messages/differences.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/text/format.h"
#include <errno.h>
#include <string.h>

constexpr int REPLY_MS = 5000;
#define LOCKOUT "that could lock out redis-watch or replication"

struct sync {
    const struct strlist *request;
    struct strlist *reply;
    bool is_dry_run;
    struct redis_endpoint source_endpoint;
    struct running_config source;
    size_t changes;
    bool is_incomplete; /* A difference remains, or something could not be compared. */
};

struct target {
    bool is_primary;
    struct redis_endpoint endpoint;
    struct redis_client *client;
    struct running_config config;
    struct differences differences;
    bool keeps_own_users; /* The source's definitions would lock out the cluster itself. */
};

static void target_close(struct target *target)
{
    redis_client_close(&target->client);
    running_config_clear(&target->config);
    differences_clear(&target->differences);
}
#define cleanup_target __attribute__((cleanup(target_close)))

/* Returns NULL on success, else the reason. */
static const char *read_server(const struct redis_endpoint *endpoint, struct running_config *config)
{
    int rc = running_config_read(endpoint, deadline_in(REPLY_MS), config);

    if (rc)
        return rc == -EREMOTEIO ? "it is busy or loading" : strerror(-rc);
    return config->has_refused_login ? "it rejects the password that this node has" : nullptr;
}

/* Sends a command over a connection of its own. Returns 0 or -errno. */
static int send_once(const struct redis_endpoint *endpoint, const char *const *command,
                     struct strlist *reply)
{
    struct deadline deadline = deadline_in(REPLY_MS);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);

    return rc ? rc : redis_command(client, deadline, reply, command);
}

/* ---- The users of the cluster itself ---- */

/* Returns a replication setting of the target, or NULL if it is not set. */
static const char *replication_setting(const struct target *target, const char *name)
{
    const char *value = strlist_lookup(&target->config.settings, name);

    return str_is_empty(value) ? nullptr : value;
}

static const char *user_or_default(const char *name)
{
    return name ? name : "default";
}

static bool is_own_user(const struct target *target, const char *name)
{
    return str_eq(name, user_or_default(target->endpoint.username)) ||
           str_eq(name, user_or_default(replication_setting(target, "masteruser")));
}

static bool has_role(const struct running_config *config, const char *user, const char *role)
{
    return user_rules_have_role(running_config_user(config, user_or_default(user)), role);
}

/*
 * Returns true if a change of the role could take permissions from the cluster itself. Those of its
 * users are only known to be enough with the roles that they have on the source.
 */
static bool must_keep_role(const struct sync *run, const struct target *target, const char *role)
{
    const char *const users[] = {target->endpoint.username,
                                 replication_setting(target, "masteruser")};

    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        if (has_role(&target->config, users[i], role) &&
            (target->keeps_own_users || !has_role(&run->source, users[i], role)))
            return true;
    }
    return false;
}

/* Returns true if the source's users let the target connect for replication. */
static bool allows_replication(const struct sync *run, const struct target *target)
{
    struct redis_endpoint endpoint = run->source_endpoint;
    const char *user = replication_setting(target, "masteruser");
    cleanup_strlist struct strlist reply = {};

    endpoint.username = user;
    endpoint.password = replication_setting(target, "masterauth");
    if (send_once(&endpoint, (const char *const[]){"REPLCONF", "capa", "eof", nullptr}, nullptr) <
        0)
        return false;
    /* Redis 6 has no such command, and our user need not be allowed to run it. */
    if (send_once(&run->source_endpoint,
                  (const char *const[]){"ACL", "DRYRUN", user_or_default(user), "PSYNC", "?", "-1",
                                        nullptr},
                  &reply) < 0)
        return true;
    return reply.count > 0 && str_eq(reply.item[0], "OK");
}

/*
 * Returns true if the source accepts the password of the target's node, which may not be ours. A
 * comparison proves that for the primary. For another source, masterauth stands in for it if it
 * belongs to the same user, and allows_replication() tries that.
 */
static bool allows_daemons(const struct sync *run, const struct target *target)
{
    const char *user = user_or_default(target->endpoint.username);
    const char *actual = running_config_user(&target->config, user);
    const char *wanted = running_config_user(&run->source, user);

    if (!run->source.label)
        return strlist_lookup(run->request, INSPECT_SYNC_WAS_COMPARED);
    if (str_eq(user, user_or_default(replication_setting(target, "masteruser"))))
        return true;
    return actual && wanted && user_rules_have_same_login(actual, wanted);
}

/* Returns true if the daemons and replication would work with the source's users. */
static bool can_copy_own_users(const struct sync *run, const struct target *target)
{
    struct redis_server source = {.endpoint = run->source_endpoint};
    cleanup_free char *missing = nullptr;

    if (!allows_daemons(run, target))
        return false;
    missing = redis_missing_permission(&source, deadline_in(REPLY_MS));
    return !missing && allows_replication(run, target);
}

/* ---- One difference ---- */

static bool has_setting(const struct target *target, const char *name, const char *value)
{
    return str_eq(strlist_lookup(&target->config.settings, name), value);
}

static const char *find_user_obstacle(const struct sync *run, const struct target *target,
                                      const struct difference *difference)
{
    bool is_on_both = running_config_user(&target->config, difference->name) &&
                      running_config_user(&run->source, difference->name);

    if (target->keeps_own_users && is_own_user(target, difference->name))
        return LOCKOUT;
    if (!is_on_both || difference->is_harmful)
        return nullptr;
    if (!running_config_prints_same_rules(&target->config, &run->source))
        return "finish the upgrade first";
    return nullptr;
}

/* Returns why copying a setting could lose the target's data, or NULL if it could not. */
static const char *find_data_risk(const struct sync *run, const struct target *target,
                                  const char *name, const char *value)
{
    const char *setting = strlist_lookup(&run->source.settings, "maxmemory");
    int64_t limit = parse_leading(setting, INT64_MAX);
    /* A limit that cannot be parsed may be too low. */
    bool exceeds_limit = setting && limit != 0 && limit < target->config.memory_used;
    bool is_memory_limit = str_eq(name, "maxmemory") || str_eq(name, "maxmemory-policy");

    if (str_eq(name, "appendonly") && str_eq(value, "no"))
        return "this command does not turn the append-only file off";
    if (str_eq(name, "save") && !*value && !has_setting(target, "appendonly", "yes"))
        return "this command does not turn snapshots off";
    if (str_eq(name, "replica-ignore-maxmemory") && str_eq(value, "no"))
        return "the replica would evict keys by itself";
    if (is_memory_limit && target->is_primary && exceeds_limit)
        return "the primary would evict keys or reject writes, because its dataset is larger";
    if (is_memory_limit && has_setting(target, "replica-ignore-maxmemory", "no"))
        return "the replica would evict keys; set `replica-ignore-maxmemory yes` there first";
    return nullptr;
}

/* Returns why a difference must not be copied, or NULL if it may. */
static const char *find_obstacle(const struct sync *run, const struct target *target,
                                 const struct difference *difference)
{
    const char *name = difference->name;
    const char *value = strlist_lookup(&run->source.settings, name);

    if (difference->subject == DIFFERENCE_VERSION)
        return "install the same version on all nodes";
    if (difference->subject == DIFFERENCE_MODULE)
        return "correct `loadmodule` in redis.conf, and restart the server";
    if (difference->subject == DIFFERENCE_USER)
        return find_user_obstacle(run, target, difference);
    if (difference->subject == DIFFERENCE_ROLE)
        return must_keep_role(run, target, name) ? LOCKOUT : nullptr;
    if (difference->subject == DIFFERENCE_OTHER_ACL)
        return "compare those lines, and copy them by hand";
    if (str_eq(name, "protected-mode") && str_eq(value, "no"))
        return nullptr;
    if (str_starts(name, "tls-") || str_eq(name, "protected-mode") || str_eq(name, "requirepass"))
        return LOCKOUT;
    if (str_eq(name, "databases"))
        return "change it in redis.conf, and restart the server";
    return find_data_risk(run, target, name, value);
}

/* Beside an administrator, the default user is restricted on purpose. */
static bool is_restricted_user(const struct target *target, const struct difference *difference)
{
    if (!running_config_user(&target->config, ADMIN_USER))
        return false;
    if (difference->subject == DIFFERENCE_ROLE)
        return has_role(&target->config, "default", difference->name);
    return difference->subject == DIFFERENCE_USER && str_eq(difference->name, "default");
}

static bool is_deletion(const struct sync *run, const struct difference *difference)
{
    if (difference->subject == DIFFERENCE_ROLE)
        return !running_config_role(&run->source, difference->name);
    return difference->subject == DIFFERENCE_USER &&
           !running_config_user(&run->source, difference->name);
}

/*
 * Returns true if a change may destroy the last copy of something, or let in a password or a user
 * that was revoked. The output shows any other value that is overwritten.
 */
static bool needs_confirmation(const struct sync *run, const struct target *target,
                               const struct difference *difference)
{
    const char *name = difference->name, *actual, *wanted;

    if (difference->is_surplus || is_restricted_user(target, difference))
        return true;
    if (difference->subject == DIFFERENCE_ROLE)
        return is_deletion(run, difference);
    if (difference->subject == DIFFERENCE_USER) {
        actual = running_config_user(&target->config, name);
        wanted = running_config_user(&run->source, name);
        return actual && (!wanted || !user_rules_have_same_login(actual, wanted));
    }
    actual = strlist_lookup(&target->config.settings, name);
    wanted = strlist_lookup(&run->source.settings, name);
    return !*wanted || !setting_is_printable(name, actual);
}

/*
 * Adds the rules that clear a user. Only `reset` covers whatever a release has added. But it also
 * sets the flag sanitize-payload, which a user of Redis 7.0 or older need not have. Redis 6 has no
 * selectors.
 */
static void add_user_reset(const struct target *target, const char *name, const char *wanted,
                           struct strlist *command)
{
    const char *actual = running_config_user(&target->config, name);

    if (!running_config_has_old_acl(&target->config) || strstr(wanted, "sanitize-payload")) {
        strlist_append(command, "reset", nullptr);
        return;
    }
    strlist_append(command, "resetpass", "resetkeys", "resetchannels", "-@all", nullptr);
    if (actual && strstr(actual, " ("))
        strlist_append(command, "clearselectors", nullptr);
}

/* Builds the command that removes a difference. The server applies all of its rules or none. */
static void build_command(const struct sync *run, const struct target *target,
                          const struct difference *difference, struct strlist *command)
{
    const char *name = difference->name;
    bool is_role = difference->subject == DIFFERENCE_ROLE;

    if (difference->subject == DIFFERENCE_SETTING) {
        strlist_append(command, "CONFIG", "SET", name, strlist_lookup(&run->source.settings, name),
                       nullptr);
    } else if (is_deletion(run, difference)) {
        strlist_append(command, "ACL", is_role ? "DELROLE" : "DELUSER", name, nullptr);
    } else if (is_role) {
        /* A role does not accept `reset`. */
        strlist_append(command, "ACL", "SETROLE", name, nullptr);
        strlist_split_at_spaces("resetkeys resetchannels alldbs -@all clearselectors", command);
        strlist_split_at_spaces(running_config_role(&run->source, name), command);
    } else {
        strlist_append(command, "ACL", "SETUSER", name, nullptr);
        add_user_reset(target, name, running_config_user(&run->source, name), command);
        strlist_split_at_spaces(running_config_user(&run->source, name), command);
    }
}

/* Returns NULL on success, else the reason. */
static const char *copy(const struct sync *run, const struct target *target,
                        const struct difference *difference)
{
    cleanup_strlist struct strlist command = {};
    int rc;

    build_command(run, target, difference, &command);
    rc = redis_command(target->client, deadline_in(REPLY_MS), nullptr,
                       (const char *const *)command.item);
    if (rc != -EREMOTEIO)
        return rc ? strerror(-rc) : nullptr;
    if (redis_error_is_permanent(redis_client_error_text(target->client)))
        return text_format("the cluster's user may not run %s %s", command.item[0],
                           command.item[1]);
    if (difference->subject == DIFFERENCE_SETTING)
        return "the server refuses; change it in redis.conf, and restart the server";
    return is_deletion(run, difference) ? "the server refuses to delete it"
                                        : "the server does not accept these rules";
}

/* Returns the line that announces a change. */
static const char *describe_plan(const struct sync *run, const struct target *target,
                                 const struct difference *difference)
{
    const char *action = needs_confirmation(run, target, difference) ? "overwritten" : "copied";

    if (is_restricted_user(target, difference))
        return text_format("%s, and a wider one may make applications administrators: would be %s",
                           difference->text, action);
    return text_format("%s: would be %s", difference->text,
                       is_deletion(run, difference) ? "deleted" : action);
}

static bool is_allowed(const struct sync *run, const struct target *target,
                       const struct difference *difference)
{
    const char *line = describe_plan(run, target, difference);

    return strlist_lookup(run->request, INSPECT_SYNC_ALL_CONFIRMED) ||
           !needs_confirmation(run, target, difference) ||
           strlist_contains(run->request, text_format(INSPECT_SYNC_LINE "=%s", line));
}

/* ---- One target ---- */

static void add_line(struct sync *run, const char *line)
{
    strlist_add(run->reply, xasprintf(INSPECT_SYNC_LINE "=%s", line));
}

static void add_problem(struct sync *run, const char *problem)
{
    add_line(run, problem);
    run->is_incomplete = true;
}

/* Returns the number of differences that were not copied. */
static size_t copy_all(struct sync *run, const struct target *target)
{
    size_t skipped = 0;

    for_each_difference(difference, &target->differences)
    {
        const char *obstacle = find_obstacle(run, target, difference);

        if (!obstacle && run->is_dry_run) {
            add_line(run, describe_plan(run, target, difference));
            continue;
        }
        if (!obstacle && !is_allowed(run, target, difference))
            obstacle = "this difference is new, and needs confirmation; run the command again";
        if (!obstacle)
            obstacle = copy(run, target, difference);
        if (obstacle) {
            add_problem(run, text_format("%s: NOT copied: %s", difference->text, obstacle));
            skipped++;
            continue;
        }
        add_line(run, text_format("%s: %s", difference->text,
                                  is_deletion(run, difference) ? "deleted" : "copied"));
        run->changes++;
    }
    return skipped;
}

/* Compares the servers again. Only the `skipped` differences should be left. */
static void read_back(struct sync *run, const struct target *target, size_t skipped)
{
    cleanup_running_config struct running_config config = {};
    cleanup_differences struct differences list = {};
    const char *error = read_server(&target->endpoint, &config);
    size_t count = 0;

    if (error) {
        add_problem(run, text_format("the result cannot be read back: %s", error));
        return;
    }
    differences_find(&config, &run->source, target->endpoint.username, &list);
    for_each_difference(difference, &list) count++;
    if (count <= skipped)
        return;
    for_each_difference(difference, &list)
        add_problem(run, text_format("still differs: %s", difference->text));
}

/* Connects to a server and compares it with the source. Returns NULL, or why that failed. */
static const char *target_open(const struct sync *run, struct target *target)
{
    const char *error;
    char *problem = nullptr;

    target->is_primary = strlist_lookup(run->request, INSPECT_SYNC_IS_PRIMARY);
    error = read_server(&target->endpoint, &target->config);
    if (error)
        return error;
    differences_find(&target->config, &run->source, target->endpoint.username,
                     &target->differences);
    target->keeps_own_users = target->differences.first && !can_copy_own_users(run, target);
    (void)redis_client_open(&target->endpoint, deadline_in(REPLY_MS), &target->client, &problem);
    return text_own(problem);
}

/* Collects the changes that need confirmation. The second pass reports any problem. */
static void survey_target(struct sync *run, const struct redis_endpoint *endpoint)
{
    cleanup_target struct target target = {.endpoint = *endpoint};

    if (target_open(run, &target))
        return;
    for_each_difference(difference, &target.differences)
    {
        if (!find_obstacle(run, &target, difference) &&
            needs_confirmation(run, &target, difference))
            add_line(run, describe_plan(run, &target, difference));
    }
}

static void sync_target(struct sync *run, const struct redis_endpoint *endpoint)
{
    cleanup_target struct target target = {.endpoint = *endpoint};
    const char *error = target_open(run, &target);
    size_t skipped;

    if (error) {
        add_problem(run, text_format("skipped: %s", error));
        return;
    }
    if (target.differences.unknown)
        add_problem(run,
                    text_format("its %s are unknown: the cluster's user needs `+info +config|get "
                                "+acl|list` on all servers",
                                format_unknown_parts(target.differences.unknown)));
    if (!target.differences.first) {
        add_line(run, "no differences found");
        return;
    }
    skipped = copy_all(run, &target);
    if (!run->is_dry_run)
        read_back(run, &target, skipped);
}

/* ---- The request ---- */

void sync_serve(const struct strlist *request, const struct redis_endpoint *source,
                const struct redis_endpoint *target, struct strlist *reply)
{
    const char *step = strlist_lookup(request, INSPECT_SYNC_STEP);
    struct sync run = {.request = request,
                       .reply = reply,
                       .is_dry_run = str_eq(step, INSPECT_STEP_DRY_RUN),
                       .source_endpoint = *source};
    const char *error = read_server(source, &run.source);

    run.source.label = strlist_lookup(request, INSPECT_SYNC_LABEL);
    if (error)
        strlist_add(reply, xasprintf(INSPECT_SYNC_SOURCE_PROBLEM "=%s", error));
    else if (str_eq(step, INSPECT_STEP_SURVEY))
        survey_target(&run, target);
    else if (run.is_dry_run || str_eq(step, INSPECT_STEP_COPY))
        sync_target(&run, target);
    if (run.changes)
        strlist_append(reply, INSPECT_SYNC_CHANGED "=1", nullptr);
    if (run.is_incomplete)
        strlist_append(reply, INSPECT_SYNC_INCOMPLETE "=1", nullptr);
    running_config_clear(&run.source);
    text_free_all();
}
