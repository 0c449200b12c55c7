// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha sync: copies the run-time users and settings of one server, the source, to the others.
 *
 * Nothing tells which server is right: after a failover or a restart, the primary may lack a user
 * or have a retired password. A first pass therefore finds the changes that cannot be taken back or
 * that alter who can log in, and the second makes only those that the operator has confirmed.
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
    bool is_all_confirmed;
    struct strlist to_confirm; /* The lines that describe the changes which need confirmation. */
    const char *primary_name, *source_name;
    struct redis_endpoint source_endpoint;
    struct running_config source;
    size_t changes;
    bool is_incomplete; /* A difference remains, or something could not be compared. */
};

struct target {
    const struct report_node *node;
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
    return config->has_refused_login ? "it rejects the password that this node has" : NULL;
}

/* ---- The users of the cluster itself ---- */

/* Returns a replication setting of the target, or NULL if it is not set. */
static const char *replication_setting(const struct target *target, const char *name)
{
    const char *value = strlist_lookup(&target->config.settings, name);

    return str_is_empty(value) ? NULL : value;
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

/* Returns true if the source's users let the target connect for replication. */
static bool allows_replication(const struct sync *run, const struct target *target)
{
    struct redis_endpoint endpoint = run->source_endpoint;
    const char *user = replication_setting(target, "masteruser"), *problem;
    cleanup_strlist struct strlist reply = {0};

    endpoint.username = user;
    endpoint.password = replication_setting(target, "masterauth");
    if (dump_command(&endpoint, (const char *const[]){"REPLCONF", "capa", "eof", NULL}, NULL,
                     &problem) < 0)
        return false;
    /* Redis 6 has no such command, and our user need not be allowed to run it. */
    if (dump_command(
            &run->source_endpoint,
            (const char *const[]){"ACL", "DRYRUN", user_or_default(user), "PSYNC", "?", "-1", NULL},
            &reply, &problem) < 0)
        return true;
    return str_eq(reply.item[0], "OK");
}

/*
 * Returns true if the source accepts the password of the target's node, which may not be ours. A
 * comparison proves that for the primary. For another source, masterauth stands in for it if it
 * belongs to the same user, and allows_replication() tries that.
 */
static bool allows_daemons(const struct sync *run, const struct target *target)
{
    const struct report_comparison *comparison = &target->node->comparison;
    const char *user = user_or_default(target->endpoint.username);
    const char *actual = running_config_user(&target->config, user);
    const char *wanted = running_config_user(&run->source, user);

    if (str_eq(run->source_name, run->primary_name))
        return *comparison->primary && comparison->unknown != REPORT_UNKNOWN_ALL;
    if (str_eq(user, user_or_default(replication_setting(target, "masteruser"))))
        return true;
    return actual && wanted && user_rules_have_same_login(actual, wanted);
}

/* Returns true if the daemons and replication would work with the source's users. */
static bool can_copy_own_users(const struct sync *run, const struct target *target)
{
    struct redis_server source = {.endpoint = run->source_endpoint};
    cleanup_free char *missing = NULL;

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
        return "that could lock out redis-watch or replication";
    if (!is_on_both || difference->is_harmful)
        return NULL;
    if (!running_config_prints_same_rules(&target->config, &run->source))
        return "finish the upgrade first";
    return NULL;
}

/* Returns why copying a setting could lose the target's data, or NULL if it could not. */
static const char *find_data_risk(const struct sync *run, const struct target *target,
                                  const char *name, const char *value)
{
    const char *limit = strlist_lookup(&run->source.settings, "maxmemory");
    bool exceeds_limit = limit && atoll(limit) && atoll(limit) < target->config.memory_used;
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
    return NULL;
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
    if (str_eq(name, "protected-mode") && str_eq(value, "no"))
        return NULL;
    if (str_starts(name, "tls-") || str_eq(name, "protected-mode") || str_eq(name, "requirepass"))
        return "that could lock out redis-watch or replication";
    if (str_eq(name, "databases"))
        return "change it in redis.conf, and restart the server";
    return find_data_risk(run, target, name, value);
}

/*
 * Returns true if a change may destroy the last copy of something, or let in a password or a user
 * that was revoked. The output shows any other value that is overwritten.
 */
static bool needs_confirmation(const struct sync *run, const struct target *target,
                               const struct difference *difference)
{
    const char *name = difference->name, *actual, *wanted;

    if (difference->is_surplus)
        return true;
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
static void build_command(const struct sync *run, const struct target *target,
                          const struct difference *difference, struct strlist *command)
{
    const char *name = difference->name;
    cleanup_secret char *rules = xstrdup(running_config_user(&run->source, name));
    char *state = NULL;

    if (difference->subject == DIFFERENCE_SETTING) {
        strlist_append(command, "CONFIG", "SET", name, strlist_lookup(&run->source.settings, name),
                       NULL);
        return;
    }
    if (!rules) {
        strlist_append(command, "ACL", "DELUSER", name, NULL);
        return;
    }
    strlist_append(command, "ACL", "SETUSER", name, NULL);
    add_reset(running_config_user(&target->config, name), rules, command);
    for (char *rule = strtok_r(rules, " ", &state); rule; rule = strtok_r(NULL, " ", &state))
        strlist_add(command, xstrdup(rule));
}

/* Returns NULL on success, else the reason. */
static const char *copy(const struct sync *run, const struct target *target,
                        const struct difference *difference)
{
    cleanup_strlist struct strlist command = {0};
    int rc;

    build_command(run, target, difference, &command);
    rc = redis_command(target->client, deadline_in(REPLY_MS), NULL,
                       (const char *const *)command.item);
    if (rc != -EREMOTEIO)
        return rc ? strerror(-rc) : NULL;
    if (redis_error_is_permanent(redis_client_error_text(target->client)))
        return text_format("the cluster's user may not run %s %s", command.item[0],
                           command.item[1]);
    if (difference->subject == DIFFERENCE_SETTING)
        return "the server refuses; change it in redis.conf, and restart the server";
    return "the server does not accept these rules";
}

static bool is_deletion(const struct sync *run, const struct difference *difference)
{
    return difference->subject == DIFFERENCE_USER &&
           !running_config_user(&run->source, difference->name);
}

/* Returns the line that announces a change. */
static const char *describe_plan(const struct sync *run, const struct target *target,
                                 const struct difference *difference)
{
    const char *action = needs_confirmation(run, target, difference) ? "overwritten" : "copied";

    return text_format("%s: %s: would be %s", target->node->name, difference->text,
                       is_deletion(run, difference) ? "deleted" : action);
}

static bool is_allowed(const struct sync *run, const struct target *target,
                       const struct difference *difference)
{
    return run->is_all_confirmed || !needs_confirmation(run, target, difference) ||
           strlist_contains(&run->to_confirm, describe_plan(run, target, difference));
}

/* ---- One target ---- */

static void print_problem(struct sync *run, const char *node, const char *problem)
{
    printf("%s: %s\n", node, problem);
    run->is_incomplete = true;
}

/* Returns the number of differences that were not copied. */
static size_t copy_all(struct sync *run, const struct target *target)
{
    const char *node = target->node->name;
    size_t skipped = 0;

    for_each_difference(difference, &target->differences)
    {
        const char *obstacle = find_obstacle(run, target, difference);

        if (!obstacle && run->is_dry_run) {
            puts(describe_plan(run, target, difference));
            continue;
        }
        if (!obstacle && !is_allowed(run, target, difference))
            obstacle = "this difference is new, and needs confirmation; run the command again";
        if (!obstacle)
            obstacle = copy(run, target, difference);
        if (obstacle) {
            print_problem(run, node, text_format("%s: NOT copied: %s", difference->text, obstacle));
            skipped++;
            continue;
        }
        printf("%s: %s: %s\n", node, difference->text,
               is_deletion(run, difference) ? "deleted" : "copied");
        run->changes++;
    }
    return skipped;
}

/* Compares the servers again. Only the `skipped` differences should be left. */
static void read_back(struct sync *run, const struct target *target, size_t skipped)
{
    cleanup_running_config struct running_config config = {0};
    cleanup_differences struct differences list = {0};
    const char *error = read_server(&target->endpoint, &config), *node = target->node->name;
    size_t count = 0;

    if (error) {
        print_problem(run, node, text_format("the result cannot be read back: %s", error));
        return;
    }
    differences_find(&config, &run->source, target->endpoint.username, &list);
    for_each_difference(difference, &list) count++;
    if (count <= skipped)
        return;
    for_each_difference(difference, &list)
        print_problem(run, node, text_format("still differs: %s", difference->text));
}

/* Connects to a server and compares it with the source. Returns NULL, or the reason of a failure.
 */
static const char *target_open(const struct sync *run, struct target *target)
{
    const char *error;
    char *problem = NULL;

    /* Any user of that node could be listening on the port of a server that is down. */
    if (!report_has_dataset(target->node))
        return "Redis is down, loading or not responding";
    target->is_primary = str_eq(target->node->name, run->primary_name);
    target->endpoint = dump_endpoint(&run->dump, target->node);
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
static void survey_target(struct sync *run, const struct report_node *node)
{
    cleanup_target struct target target = {.node = node};

    if (target_open(run, &target))
        return;
    for_each_difference(difference, &target.differences)
    {
        if (!find_obstacle(run, &target, difference) &&
            needs_confirmation(run, &target, difference))
            strlist_add(&run->to_confirm, xstrdup(describe_plan(run, &target, difference)));
    }
}

static void sync_target(struct sync *run, const struct report_node *node)
{
    cleanup_target struct target target = {.node = node};
    const char *error = target_open(run, &target);
    size_t skipped;

    if (error) {
        print_problem(run, node->name, text_format("skipped: %s", error));
        return;
    }
    if (target.differences.unknown)
        print_problem(run, node->name,
                      text_format("its %s are unknown: the cluster's user needs `+info +config|get "
                                  "+acl|list` on all servers",
                                  format_unknown_parts(target.differences.unknown)));
    if (node->comparison.has_rejected_writes)
        print_problem(run, node->name, "its dataset lacks rejected writes; see redis-ha status");
    if (!target.differences.first) {
        printf("%s: no differences found\n", node->name);
        return;
    }
    skipped = copy_all(run, &target);
    if (!run->is_dry_run)
        read_back(run, &target, skipped);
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

static void visit_targets(struct sync *run,
                          void (*visit)(struct sync *run, const struct report_node *node))
{
    for_each_node (node, &run->report) {
        if (!str_eq(node->name, run->source_name))
            visit(run, node);
    }
}

static bool has_same_primary(struct sync *run)
{
    return cli_query_report(run->dump.context.instance, &run->report) &&
           str_eq(run->report.primary, run->primary_name);
}

/* Returns an exit code, which is CLI_DONE if the changes may be made. */
static int confirm(struct sync *run)
{
    char line[32];

    visit_targets(run, survey_target);
    if (!run->to_confirm.count)
        return CLI_DONE;
    for (size_t i = 0; i < run->to_confirm.count; i++)
        puts(run->to_confirm.item[i]);
    printf("What is deleted or overwritten may be the last copy, and a password that only %s has\n"
           "may be a retired one. If another server is right, use `redis-ha sync --from NODE`.\n",
           run->source_name);
    fflush(stdout);
    if (!isatty(STDIN_FILENO))
        return cli_refuse("there is no terminal to confirm these changes on. Nothing was changed.\n"
                          "To accept them, repeat the command with --yes.");
    fputs("Type \"sync\" to continue: ", stdout);
    fflush(stdout);
    if (!fgets(line, sizeof(line), stdin) || !str_eq(strtok(line, "\r\n"), "sync"))
        return cli_refuse("Confirmation did not match. Aborted; nothing was changed.");
    if (!has_same_primary(run))
        return cli_refuse("%s may no longer be the primary. Nothing was changed.",
                          run->primary_name);
    return CLI_DONE;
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
        return cli_fail(run->changes > 0, "not every server matches %s. See above.",
                        run->source_name);
    /* A status right after this command should not show what has just been fixed. */
    (void)cli_wait(&run->report, REPORT_MS, NULL, shows_no_difference);
    if (!has_same_primary(run))
        return cli_fail(run->changes > 0, "%s may no longer be the primary. See redis-ha status.",
                        run->primary_name);
    printf("Done. All servers have the users and settings of %s.\n", run->source_name);
    return CLI_DONE;
}

/* Reads the server on `from`, or the primary if that is NULL. Returns an exit code. */
static int open_source(struct sync *run, const char *from)
{
    const struct report_node *primary = report_find(&run->report, run->report.primary);
    const struct report_node *source = from ? report_find(&run->report, from) : primary;
    const char *error;

    if (from && !source)
        return cli_refuse(
            "--from: \"%s\" is not a Redis node; expected a node that redis-ha status "
            "lists.",
            from);
    if (run->report.state != REPORT_HAS_PRIMARY || !primary || !report_has_dataset(primary))
        return cli_refuse("there is no primary. See redis-ha status.");
    if (!report_has_dataset(source))
        return cli_refuse("Redis on %s is down, loading or not responding.", source->name);
    run->primary_name = text_format("%s", primary->name);
    run->source_name = text_format("%s", source->name);
    run->source_endpoint = dump_endpoint(&run->dump, source);
    run->source_endpoint.host = text_format("%s", source->host); /* The report is read again. */
    error = read_server(&run->source_endpoint, &run->source);
    if (error)
        return cli_refuse("cannot query Redis on %s: %s.", source->name, error);
    run->source.label = source == primary ? NULL : run->source_name;
    printf("Copying from %s, %s.\n", source->name, source == primary ? "the primary" : "a replica");
    return CLI_DONE;
}

static int sync_all(struct sync *run, const char *from)
{
    int rc;

    (void)cli_wait(&run->report, REPORT_MS, NULL, are_all_compared);
    rc = open_source(run, from);
    if (!rc && !run->is_dry_run && !run->is_all_confirmed)
        rc = confirm(run);
    if (rc)
        return rc;
    visit_targets(run, sync_target);
    return conclude(run);
}

int cli_sync(const struct cli_args *args)
{
    struct sync run = {.is_dry_run = strlist_lookup(&args->options, "dry-run"),
                       .is_all_confirmed = strlist_lookup(&args->options, "yes")};
    int rc;

    if (!cli_query_report(args->resource, &run.report))
        return CLI_NOT_DONE;
    rc = dump_open(&run.dump, args->resource);
    if (rc)
        return rc;
    rc = sync_all(&run, strlist_lookup(&args->options, "from"));
    strlist_clear(&run.to_confirm);
    running_config_clear(&run.source);
    redis_server_close(&run.dump.server);
    return rc;
}
