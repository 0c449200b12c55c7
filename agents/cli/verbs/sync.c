// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha sync: copies the primary's run-time users and settings to the replicas.
 *
 * An error reply may quote a password hash or a value, so none is printed. What remains different
 * is determined by comparing the servers again.
 */
#include "cli/support/cli.h"
#include "cli/support/dump.h"
#include "common/redis/differences.h"

#include <errno.h>
#include <string.h>

#define REPLY_MS  5000
#define REPORT_MS 10000 /* Each redis-watch compares its server again within this time. */

struct sync {
    struct dump dump;
    struct report report;
    bool is_dry_run;
    const char *primary_name;
    struct redis_endpoint primary_endpoint;
    struct running_config primary;
    size_t changes;
    bool is_incomplete; /* A difference remains, or something could not be compared. */
};

struct replica {
    const struct report_node *node;
    struct redis_endpoint endpoint;
    struct redis_client *client;
    struct running_config config;
    bool keeps_own_users; /* The primary's definitions would lock out the cluster itself. */
};

static void replica_close(struct replica *replica)
{
    redis_client_close(&replica->client);
    running_config_clear(&replica->config);
}
#define cleanup_replica __attribute__((cleanup(replica_close)))

/* Returns NULL on success, else the reason. */
static const char *read_server(const struct redis_endpoint *endpoint, struct running_config *config)
{
    int rc = running_config_read(endpoint, deadline_in(REPLY_MS), config);

    if (rc)
        return rc == -EREMOTEIO ? "it is busy or loading" : strerror(-rc);
    return config->has_refused_login ? "it rejects the password that this node has" : NULL;
}

/* ---- The users of the cluster itself ---- */

/* Returns a replication setting of the replica, or NULL if it is not set. */
static const char *replication_setting(const struct replica *replica, const char *name)
{
    const char *value = strlist_lookup(&replica->config.settings, name);

    return str_is_empty(value) ? NULL : value;
}

static const char *user_or_default(const char *name)
{
    return name ? name : "default";
}

static bool is_own_user(const struct replica *replica, const char *name)
{
    return str_eq(name, user_or_default(replica->endpoint.username)) ||
           str_eq(name, user_or_default(replication_setting(replica, "masteruser")));
}

/* Returns true if the primary's users let this replica connect for replication. */
static bool allows_replication(const struct sync *run, const struct replica *replica)
{
    struct redis_endpoint endpoint = run->primary_endpoint;
    const char *user = replication_setting(replica, "masteruser"), *problem;
    cleanup_strlist struct strlist reply = {0};

    endpoint.username = user;
    endpoint.password = replication_setting(replica, "masterauth");
    if (dump_command(&endpoint, (const char *const[]){"REPLCONF", "capa", "eof", NULL}, NULL,
                     &problem) < 0)
        return false;
    /* Redis 6 has no such command, and our user need not be allowed to run it. */
    if (dump_command(
            &run->primary_endpoint,
            (const char *const[]){"ACL", "DRYRUN", user_or_default(user), "PSYNC", "?", "-1", NULL},
            &reply, &problem) < 0)
        return true;
    return str_eq(reply.item[0], "OK");
}

/*
 * Returns true if the daemons and replication would work with the primary's users. A comparison
 * proves that the primary accepts the password of the replica's node, which may not be ours.
 */
static bool can_copy_own_users(const struct sync *run, const struct replica *replica)
{
    const struct report_comparison *comparison = &replica->node->comparison;
    struct redis_server primary = {.endpoint = run->primary_endpoint};
    cleanup_free char *missing = NULL;

    if (!*comparison->primary || comparison->unknown == REPORT_UNKNOWN_ALL)
        return false;
    missing = redis_missing_permission(&primary, deadline_in(REPLY_MS));
    return !missing && allows_replication(run, replica);
}

/* ---- One difference ---- */

static bool has_setting(const struct replica *replica, const char *name, const char *value)
{
    return str_eq(strlist_lookup(&replica->config.settings, name), value);
}

static const char *find_user_obstacle(const struct sync *run, const struct replica *replica,
                                      const struct difference *difference)
{
    bool is_on_both = running_config_user(&replica->config, difference->name) &&
                      running_config_user(&run->primary, difference->name);

    if (replica->keeps_own_users && is_own_user(replica, difference->name))
        return "that could lock out redis-watch or replication";
    if (!is_on_both || difference->is_harmful)
        return NULL;
    if (!running_config_prints_same_rules(&replica->config, &run->primary))
        return "finish the upgrade first";
    return NULL;
}

/* Returns why copying a setting could lose the replica's data, or NULL if it could not. */
static const char *find_data_risk(const struct replica *replica, const char *name,
                                  const char *value)
{
    bool is_memory_limit = str_eq(name, "maxmemory") || str_eq(name, "maxmemory-policy");

    if (str_eq(name, "appendonly") && str_eq(value, "no"))
        return "this command does not turn the append-only file off";
    if (str_eq(name, "save") && !*value && !has_setting(replica, "appendonly", "yes"))
        return "this command does not turn snapshots off";
    if (str_eq(name, "replica-ignore-maxmemory") && str_eq(value, "no"))
        return "the replica would evict keys by itself";
    if (is_memory_limit && has_setting(replica, "replica-ignore-maxmemory", "no"))
        return "the replica would evict keys; set `replica-ignore-maxmemory yes` there first";
    return NULL;
}

/* Returns why a difference must not be copied, or NULL if it may. */
static const char *find_obstacle(const struct sync *run, const struct replica *replica,
                                 const struct difference *difference)
{
    const char *name = difference->name;
    const char *value = strlist_lookup(&run->primary.settings, name);

    if (difference->subject == DIFFERENCE_VERSION)
        return "install the same version on all nodes";
    if (difference->subject == DIFFERENCE_MODULE)
        return "correct `loadmodule` in redis.conf, and restart the server";
    if (difference->subject == DIFFERENCE_USER)
        return find_user_obstacle(run, replica, difference);
    if (str_eq(name, "protected-mode") && str_eq(value, "no"))
        return NULL;
    if (str_starts(name, "tls-") || str_eq(name, "protected-mode") || str_eq(name, "requirepass"))
        return "that could lock out redis-watch or replication";
    if (str_eq(name, "databases"))
        return "change it in redis.conf, and restart the server";
    return find_data_risk(replica, name, value);
}

/*
 * Adds the rules that clear a user. `reset` also sets the flag sanitize-payload, which a user of
 * Redis 7.0 or older need not have. Redis 6 has no selectors.
 */
static void add_reset(const char *actual, const char *wanted, struct strlist *command)
{
    if (strstr(wanted, "sanitize-payload")) {
        strlist_append(command, "reset", NULL);
        return;
    }
    strlist_append(command, "resetpass", "resetkeys", "resetchannels", "-@all", NULL);
    if (actual && strstr(actual, " ("))
        strlist_append(command, "clearselectors", NULL);
}

/* Builds the command that removes a difference. ACL SETUSER applies all of its rules or none. */
static void build_command(const struct sync *run, const struct replica *replica,
                          const struct difference *difference, struct strlist *command)
{
    const char *name = difference->name;
    cleanup_secret char *rules = xstrdup(running_config_user(&run->primary, name));
    char *state = NULL;

    if (difference->subject == DIFFERENCE_SETTING) {
        strlist_append(command, "CONFIG", "SET", name, strlist_lookup(&run->primary.settings, name),
                       NULL);
        return;
    }
    if (!rules) {
        strlist_append(command, "ACL", "DELUSER", name, NULL);
        return;
    }
    strlist_append(command, "ACL", "SETUSER", name, NULL);
    add_reset(running_config_user(&replica->config, name), rules, command);
    for (char *rule = strtok_r(rules, " ", &state); rule; rule = strtok_r(NULL, " ", &state))
        strlist_add(command, xstrdup(rule));
}

/* Returns NULL on success, else the reason. */
static const char *copy(const struct sync *run, const struct replica *replica,
                        const struct difference *difference)
{
    cleanup_strlist struct strlist command = {0};
    int rc;

    build_command(run, replica, difference, &command);
    rc = redis_command(replica->client, deadline_in(REPLY_MS), NULL,
                       (const char *const *)command.item);
    if (rc != -EREMOTEIO)
        return rc ? strerror(-rc) : NULL;
    if (redis_error_is_permanent(redis_client_error_text(replica->client)))
        return text_format("the cluster's user may not run %s %s", command.item[0],
                           command.item[1]);
    if (difference->subject == DIFFERENCE_SETTING)
        return "the server refuses; change it in redis.conf, and restart the server";
    return "the server does not accept the primary's rules";
}

static const char *describe_action(const struct sync *run, const struct difference *difference)
{
    bool is_deletion = difference->subject == DIFFERENCE_USER &&
                       !running_config_user(&run->primary, difference->name);

    if (is_deletion)
        return run->is_dry_run ? "would be deleted" : "deleted";
    return run->is_dry_run ? "would be copied" : "copied";
}

/* ---- One replica ---- */

static void print_problem(struct sync *run, const char *node, const char *problem)
{
    printf("%s: %s\n", node, problem);
    run->is_incomplete = true;
}

/* Returns the number of differences that were not copied. */
static size_t copy_all(struct sync *run, const struct replica *replica,
                       const struct differences *list)
{
    const char *node = replica->node->name;
    size_t skipped = 0;

    for_each_difference(difference, list)
    {
        const char *obstacle = find_obstacle(run, replica, difference);

        if (!obstacle && !run->is_dry_run)
            obstacle = copy(run, replica, difference);
        if (obstacle) {
            print_problem(run, node, text_format("%s: NOT copied: %s", difference->text, obstacle));
            skipped++;
            continue;
        }
        printf("%s: %s: %s\n", node, difference->text, describe_action(run, difference));
        run->changes++;
    }
    return skipped;
}

/* Compares the servers again. Only the `skipped` differences should be left. */
static void read_back(struct sync *run, const struct replica *replica, size_t skipped)
{
    cleanup_running_config struct running_config config = {0};
    cleanup_differences struct differences list = {0};
    const char *error = read_server(&replica->endpoint, &config), *node = replica->node->name;
    size_t count = 0;

    if (error) {
        print_problem(run, node, text_format("the result cannot be read back: %s", error));
        return;
    }
    differences_find(&config, &run->primary, replica->endpoint.username, &list);
    for_each_difference(difference, &list) count++;
    if (count <= skipped)
        return;
    for_each_difference(difference, &list)
        print_problem(run, node, text_format("still differs: %s", difference->text));
}

/* Returns NULL on success, else the reason. */
static const char *replica_open(const struct sync *run, struct replica *replica)
{
    const char *error;
    char *problem = NULL;

    /* Any user of that node could be listening on the port of a server that is down. */
    if (!report_has_dataset(replica->node))
        return "Redis is down, loading or not responding";
    replica->endpoint = dump_endpoint(&run->dump, replica->node);
    error = read_server(&replica->endpoint, &replica->config);
    if (error)
        return error;
    (void)redis_client_open(&replica->endpoint, deadline_in(REPLY_MS), &replica->client, &problem);
    return text_own(problem);
}

static void sync_replica(struct sync *run, const struct report_node *node)
{
    cleanup_replica struct replica replica = {.node = node};
    cleanup_differences struct differences list = {0};
    const char *error = replica_open(run, &replica);
    size_t skipped;

    if (error) {
        print_problem(run, node->name, text_format("skipped: %s", error));
        return;
    }
    differences_find(&replica.config, &run->primary, replica.endpoint.username, &list);
    if (list.unknown)
        print_problem(run, node->name,
                      text_format("its %s are unknown: the cluster's user needs `+info +config|get "
                                  "+acl|list` on all servers",
                                  format_unknown_parts(list.unknown)));
    if (node->comparison.has_rejected_writes)
        print_problem(run, node->name, "its dataset lacks rejected writes; see redis-ha status");
    if (!list.first) {
        printf("%s: no differences found\n", node->name);
        return;
    }
    replica.keeps_own_users = !can_copy_own_users(run, &replica);
    skipped = copy_all(run, &replica, &list);
    if (!run->is_dry_run)
        read_back(run, &replica, skipped);
}

/* ---- The whole run ---- */

static bool are_all_compared(const struct report *report, const char *unused)
{
    for_each_node (node, report) {
        if (cli_is_replicating(report, node) && !*node->comparison.primary)
            return false;
    }
    return true;
}

static bool shows_no_difference(const struct report *report, const char *unused)
{
    for_each_node (node, report) {
        for (size_t i = 0; i < REPORT_GROUPS; i++) {
            if (node->comparison.groups[i].count)
                return false;
        }
    }
    return true;
}

static int conclude(struct sync *run)
{
    if (run->is_dry_run) {
        puts("This was a dry run. Nothing was changed.");
        return CLI_DONE;
    }
    if (run->changes)
        puts("Note: redis.conf and the ACL file were not changed. A server that restarts returns "
             "to what\nits files say, so make the same changes there on every node.");
    fflush(stdout);
    if (run->is_incomplete)
        return cli_fail(run->changes > 0, "not every replica matches the primary. See above.");
    /* A status right after this command should not show what has just been fixed. */
    (void)cli_wait(&run->report, REPORT_MS, NULL, shows_no_difference);
    if (!cli_query_report(run->dump.context.instance, &run->report) ||
        !str_eq(run->report.primary, run->primary_name))
        return cli_fail(run->changes > 0, "%s may no longer be the primary. See redis-ha status.",
                        run->primary_name);
    printf("Done. The replicas have the users and settings of %s.\n", run->primary_name);
    return CLI_DONE;
}

static int sync_all(struct sync *run)
{
    const struct report_node *primary;
    const char *error;

    (void)cli_wait(&run->report, REPORT_MS, NULL, are_all_compared);
    primary = report_find(&run->report, run->report.primary);
    if (run->report.state != REPORT_HAS_PRIMARY || !primary || !report_has_dataset(primary))
        return cli_refuse("there is no primary to copy from. See redis-ha status.");
    run->primary_name = text_format("%s", primary->name);
    run->primary_endpoint = dump_endpoint(&run->dump, primary);
    error = read_server(&run->primary_endpoint, &run->primary);
    if (error)
        return cli_refuse("cannot query the primary on %s: %s.", primary->name, error);

    printf("%s is the primary.\n", primary->name);
    for_each_node (node, &run->report) {
        if (node != primary)
            sync_replica(run, node);
    }
    return conclude(run);
}

int cli_sync(const struct cli_args *args)
{
    struct sync run = {.is_dry_run = strlist_lookup(&args->options, "dry-run")};
    int rc;

    if (!cli_query_report(args->resource, &run.report))
        return CLI_NOT_DONE;
    rc = dump_open(&run.dump, args->resource);
    if (rc)
        return rc;
    rc = sync_all(&run);
    running_config_clear(&run.primary);
    redis_server_close(&run.dump.server);
    return rc;
}
