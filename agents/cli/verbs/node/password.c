// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha password: one step of a password change on this node.
 *
 * A step first checks everything, and then changes the files before the running programs. A program
 * that restarts at any moment therefore comes back in the same state or in the next one. Each part
 * compares before it changes, so repeating a step completes it.
 *
 * One node changes at a time, so the command needs neither SSH nor a channel for secrets. Every
 * password that any node logs in with is always accepted by every server and by its files.
 *
 *     Step    Requires                                Changes, in this order       Attribute
 *     add     No node has switched in another change  Record, redis.conf, Redis    `old` last
 *     use     All nodes have the attribute, and all   redis.conf, Redis, the auth  `switching`,
 *             servers accept the password             files, the daemons           `new` last
 *     finish  No node has another value, and all      redis.conf, Redis, record    Deleted first
 *             servers replicate with the password
 *
 * - The record has both passwords. It lies beside `auth`, so that a node which joins gets it too.
 * - Every step takes the password, so that a `finish` which comes too early is refused, instead of
 *   canceling the change. Canceling needs no step of its own.
 * - The attribute is permanent, because a voter has no redis-watch to ask, and may be offline. It
 *   is a keyword, because even a hash would allow offline guessing.
 * - There is no lock across nodes, so a tool can run a step on all at once. Two operators must not
 *   finish and cancel a change at the same moment.
 * - With --admin, the monitor user's password is a hash of the administrator's, so that all nodes
 *   agree on it. A conversion is such a change too, because it needs the same order across the
 *   nodes. Its `use` also reopens the replication link.
 */
#include "agents/cli/verbs/node/password.h"

#include "agents/cli/render/render.h"
#include "agents/cli/support/given_password.h"
#include "lib/base/untrusted.h"
#include "lib/redis/conf_password.h"
#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* ---- What the files say ---- */

/* Returns the stage in which a node uses this password, or NULL if it is not part of the change. */
static const char *stage_for(const struct password_run *run, const char *password)
{
    if (str_eq(password, run->change.old))
        return STAGE_OLD;
    return str_eq(password, run->change.new) ? STAGE_NEW : nullptr;
}

static bool uses_only(const struct password_run *run, const char *password)
{
    return run->in_use.count == 1 && str_eq(run->in_use.item[0], password);
}

static bool needs_no_password(const struct password_run *run)
{
    return !run->in_use.count && !run->node.self->has_redis;
}

static bool is_conversion(const struct password_run *run)
{
    return str_eq(run->change.old, PASSWORD_UNCONVERTED);
}

static const char *find_obstacle(const struct password_run *run)
{
    if (run->node.facts->is_one_of_several)
        return "the cluster has several Redis resources, which may share the files with the "
               "password. See \"Change a password by hand\" in docs/security.md";
    if (run->obstacle)
        return run->obstacle;
    if (!run->in_use.count && !needs_no_password(run))
        return "no file on this node has the current password";
    for (size_t i = 0; i < run->in_use.count; i++) {
        bool is_expected =
            run->change.old ? stage_for(run, run->in_use.item[i]) != nullptr : i == 0;

        if (!is_expected && run->owner == OWNER_ADMIN)
            return "masteruser and masterauth in redis.conf do not match " ADMIN_AUTH_FILE
                   ". Copy both files from another node. If redis.conf has no masteruser, you can "
                   "instead delete the other file, restart this node's Redis, and take all steps "
                   "here";
        if (!is_expected)
            return "the files on this node have different passwords; expected the same in "
                   "requirepass, masterauth and each auth file";
    }
    return run->owner == OWNER_ADMIN ? nullptr : password_check_haproxy(run);
}

/* Clients may depend on a password that somebody has added by hand. */
static const char *find_third_password(const struct password_run *run)
{
    cleanup_secrets struct strlist rules = {}, known = {};
    const char *problem = password_query_server(run, &rules);

    if (problem || is_conversion(run)) /* The user is then of our own making. */
        return problem;
    if (run->has_config && run->owner != OWNER_ADMIN)
        redis_conf_password_rules(run->node.server.conf, &rules);
    strlist_add(&known, redis_password_rule(run->given));
    strlist_add(&known, redis_password_rule(run->in_use.item[0]));
    if (run->change.old) {
        strlist_add(&known, redis_password_rule(run->change.old));
        strlist_add(&known, redis_password_rule(run->change.new));
    }
    for (size_t i = 0; i < rules.count; i++) {
        if (!strlist_contains(&known, rules.item[i]))
            return "the user has a further password. To remove it, run `redis-ha password finish` "
                   "with the current one";
    }
    return nullptr;
}

/* ---- The steps ---- */

static void add_rules(struct password_rules *rules, const char *password)
{
    cleanup_secret char *monitor = redis_monitor_password(password);

    if (str_eq(password, PASSWORD_UNCONVERTED))
        return;
    strlist_add(&rules->owner, redis_password_rule(password));
    strlist_add(&rules->monitor, redis_password_rule(monitor));
}

/* Tests the redis.conf that logs in with `own`, and accepts `first` and `second`, if there is one.
 */
static const char *try_config(const struct password_run *run, const char *own, const char *first,
                              const char *second, bool restricts)
{
    struct password_rules rules = {};
    const char *problem;

    add_rules(&rules, first);
    if (second)
        add_rules(&rules, second);
    problem = run->has_config ? password_try_config(run, own, &rules, restricts) : nullptr;
    strlist_wipe(&rules.owner);
    strlist_wipe(&rules.monitor);
    return problem;
}

/* Returns true if a change from the password `old` ends by restricting the default user. */
static bool ends_restricted(const struct password_run *run, const char *old)
{
    return str_eq(old, PASSWORD_UNCONVERTED) ||
           (run->owner == OWNER_ADMIN && password_default_is_admin(run));
}

/* The server then logs in with `own`, and accepts either that alone, or both of the change. */
static const char *configure_server(struct password_run *run, const char *own, bool accepts_both)
{
    struct password_rules rules = {};
    const char *problem;

    add_rules(&rules, accepts_both ? run->change.old : own);
    if (accepts_both)
        add_rules(&rules, run->change.new);
    problem = run->has_config ? password_write_config(run, own, &rules) : nullptr;
    if (!problem && run->node.self->has_redis)
        problem = password_update_server(run, own, &rules);
    strlist_wipe(&rules.owner);
    strlist_wipe(&rules.monitor);
    return problem;
}

/* A redis.conf that replicates as the administrator needs that user's auth file to start. */
static const char *switch_login(struct password_run *run)
{
    const char *problem = is_conversion(run) ? password_write_auth_files(run) : nullptr;

    if (!problem)
        problem = configure_server(run, run->given, true);
    if (problem)
        return problem;
    return is_conversion(run) ? password_relink_server(run) : password_write_auth_files(run);
}

static const char *restrict_clients(struct password_run *run)
{
    const char *problem = run->has_config ? password_restrict_config(run) : nullptr;

    if (!problem)
        problem = password_restrict_server(run);
    if (!problem && password_default_is_admin(run))
        return "the default user may still run administrative commands. Look for a selector in its "
               "rules, in the server and in redis.conf";
    return problem;
}

/* A conversion cannot be canceled, so the restrictions of its last step are tested now. */
static const char *begin_change(struct password_run *run)
{
    const char *own = run->in_use.item[0], *problem;

    if (run->change.old && !uses_only(run, run->change.old))
        return "another change is in progress on this node. Finish that first";
    problem = password_may_add(run);
    if (!problem)
        problem = try_config(run, own, own, run->given, ends_restricted(run, own));
    return problem ? problem : password_write_change(run, own, run->given);
}

static const char *step_add(struct password_run *run)
{
    const char *own = run->in_use.item[0], *problem = find_third_password(run);
    bool is_unfinished = run->change.old && str_eq(run->stage, STAGE_SWITCHING);

    if (problem || (!run->change.old && uses_only(run, run->given)))
        return problem;
    if (stage_for(run, run->given))
        problem = try_config(run, own, run->change.old, run->change.new,
                             ends_restricted(run, run->change.old));
    else
        problem = begin_change(run);
    if (!problem)
        problem = configure_server(run, own, true);
    if (problem || is_unfinished)
        return problem;
    return password_publish_stage(run, uses_only(run, own) ? stage_for(run, own) : STAGE_SWITCHING);
}

static const char *step_use(struct password_run *run)
{
    const char *stage = stage_for(run, run->given), *problem;
    bool is_switch = !uses_only(run, run->given);

    if (!stage && is_switch)
        return "this node does not have that password. Run `redis-ha password add` on every node";
    if (!stage)
        return password_update_daemons(run);
    problem = find_third_password(run);
    if (!problem && is_switch)
        problem = password_may_use(run);
    if (!problem)
        problem = try_config(run, run->given, run->change.old, run->change.new, false);
    if (!problem && is_switch)
        problem = password_publish_stage(run, STAGE_SWITCHING);
    if (!problem)
        problem = switch_login(run);
    if (!problem)
        problem = password_update_daemons(run);
    return problem ? problem : password_publish_stage(run, stage);
}

/* The servers' users have differed until the last node has finished. */
static void await_comparison(const struct password_run *run)
{
    const struct facts *facts = run->node.facts;
    struct report report;

    for_each_node (node, facts) {
        if (node != run->node.self && password_stage_of(run, node))
            return;
    }
    if (!report_query(facts->resource, REPORT_NOW, deadline_in(PASSWORD_REPLY_MS), &report))
        cli_wait_for_no_difference(&report);
}

/* The attribute goes first, so that no node returns to a password which is being removed here. */
static const char *step_finish(struct password_run *run)
{
    const char *problem;
    bool restricts;

    if (!uses_only(run, run->given))
        return "this node does not use that password. Run `redis-ha password use` on every node";
    problem = password_may_finish(run, stage_for(run, run->given));
    restricts = ends_restricted(run, run->change.old);
    if (!problem && restricts)
        problem = password_check_replicas(run);
    if (!problem)
        problem = try_config(run, run->given, run->given, nullptr, restricts);
    if (!problem)
        problem = password_update_daemons(run);
    if (!problem)
        problem = password_publish_stage(run, nullptr);
    if (!problem)
        problem = configure_server(run, run->given, false);
    if (!problem && restricts)
        problem = restrict_clients(run);
    if (problem || !run->change.old)
        return problem;
    problem = password_write_change(run, nullptr, nullptr);
    if (!problem)
        await_comparison(run);
    return problem;
}

static const struct step {
    const char *name;
    const char *(*take)(struct password_run *run); /* NULL if the step changes nothing. */
    const char *result;
} steps[] = {
    {"check", nullptr, nullptr},
    {"add", step_add, "accepts this password. When all nodes do, take the step `use`"},
    {"use", step_use, "uses this password. When all nodes and clients do, take the step `finish`"},
    {"finish", step_finish, "has no other password than this one"},
};

/* ---- The command ---- */

static const char *read_password(struct password_run *run)
{
    const char *user = run->owner == OWNER_ADMIN ? ADMIN_USER : "default";
    const char *problem = given_password_read(STANDARD_INPUT, user, &run->given);

    return problem ? text_format("standard input: %s", problem) : nullptr;
}

/* The lock lasts until the process exits. */
static const char *lock_directory(void)
{
    cleanup_free char *component = nullptr;
    int fd = untrusted_open_directory(AUTH_DIRECTORY);

    if (fd < 0)
        return text_format("cannot open " AUTH_DIRECTORY ": %s", strerror(-fd));
    if (untrusted_find_component(AUTH_DIRECTORY, &component))
        return "a user other than root can change " AUTH_DIRECTORY;
    if (flock(fd, LOCK_EX | LOCK_NB) == 0)
        return nullptr;
    if (errno == EWOULDBLOCK)
        return "another `redis-ha password` is running on this node";
    return text_format("cannot lock " AUTH_DIRECTORY ": %s", strerror(errno));
}

static const char *run_step(struct password_run *run, const struct step *step, const char *resource)
{
    const char *problem = read_password(run);

    if (!problem && geteuid() != 0)
        problem = "run this command as root";
    if (!problem && step->take)
        problem = lock_directory();
    if (!problem)
        problem = local_node_open(&run->node, resource);
    if (!problem)
        problem = password_read_files(run);
    if (problem)
        return problem;
    /* A password that is to stay as it is need not be changeable. */
    if (!step->take && !run->change.old && strlist_contains(&run->in_use, run->given))
        return nullptr;
    problem = find_obstacle(run);
    if (problem || !step->take)
        return problem;
    if (!run->node.facts->quorate)
        return "this node has no quorum, so the state of the others is not known";
    run->stage = password_stage_of(run, run->node.self);
    if (needs_no_password(run))
        return password_publish_stage(run, step->take == step_finish ? nullptr : STAGE_NONE);
    return step->take(run);
}

static void print_result(const struct password_run *run, const struct step *step, bool is_json)
{
    bool has_switched = step->take == step_use && !needs_no_password(run);
    bool is_in_use = has_switched || strlist_contains(&run->in_use, run->given);
    const char *name = run->node.self->name;

    if (is_json)
        print_json(stdout, json_pack("{sb, sb, sb}", "changed", run->has_changed, "in_use",
                                     is_in_use, "in_progress", run->change.old != nullptr));
    else if (needs_no_password(run))
        printf("%s has neither a server nor a file with the password.\n", name);
    else if (step->take)
        printf("%s %s %s.\n", run->has_changed ? "Done." : "Nothing to do.", name, step->result);
    else
        printf("The files of %s %s this password. %s change is in progress there.\n", name,
               is_in_use ? "use" : "do not use", run->change.old ? "A" : "No");
}

int cli_password(const struct cli_args *args)
{
    const struct step *step = nullptr;
    struct password_run run = {};
    const char *problem;
    int rc = CLI_DONE;

    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        if (str_eq(args->operand, steps[i].name))
            step = &steps[i];
    }
    if (!step) /* The operand is not repeated, since it could be a password. */
        return cli_refuse("expected the step add, use, finish or check, and the password on "
                          "standard input.");
    run.owner = strlist_lookup(&args->options, "admin") ? OWNER_ADMIN : OWNER_SHARED;
    problem = run_step(&run, step, args->resource);
    if (problem)
        rc = cli_fail(run.has_changed, "%s.\n%s", problem,
                      run.has_changed ? "Fix that, and repeat this command."
                                      : "Nothing was changed.");
    else
        print_result(&run, step, strlist_lookup(&args->options, "json"));
    secret_free(run.given);
    secret_free(run.change.old);
    secret_free(run.change.new);
    strlist_wipe(&run.in_use);
    strlist_clear(&run.auth_files);
    local_node_close(&run.node);
    return rc;
}
