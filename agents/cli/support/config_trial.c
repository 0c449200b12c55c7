// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only Redis knows which lines it accepts, so a scratch server reads the copy. It runs with the
 * program and as the user of each resource that has used the file on this node.
 */
#include "agents/cli/support/config_trial.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/scratch/scratch.h"
#include "lib/ha/scratch/startable.h"
#include "lib/redis/conf_text.h"
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

constexpr int TEXT_MAX = 16 << 20;

struct trial {
    const char *path, *lines;
    bool replaces;    /* The lines are the whole new redis.conf, and not an addition. */
    struct dump dump; /* Its server has read the present files. */
    bool is_resource; /* The agent starts that server, so its demands count too. */
    bool is_acl_file;
    const char *config_copy, *acl_copy;
};

/* ---- The copies ---- */

static const char *write_text(const struct trial *trial, const char *text, const char *copy)
{
    const struct privileges *user = &trial->dump.server.privileges;
    int rc = file_write_unsynced(copy, text, 0400);

    if (!rc && chown(copy, user->uid, user->gid) < 0)
        rc = -errno;
    return rc ? text_format("cannot write a copy for the test to /tmp: %s", strerror(-rc))
              : nullptr;
}

/* Reads a file as Redis's user, who may have replaced it. Returns NULL or the problem. */
static const char *write_copy(const struct trial *trial, const char *original, const char *addition,
                              const char *copy)
{
    const struct privileges *user = &trial->dump.server.privileges;
    cleanup_secret char *text = nullptr, *result = nullptr;
    int rc;

    {
        cleanup_privileges struct privileges before = privileges_assume(user);

        rc = redis_conf_read_text(original, TEXT_MAX, &text, nullptr);
    }
    if (rc == -EILSEQ)
        return text_format("%s " REDIS_CONF_NUL_PROBLEM, original);
    if (rc)
        return text_format("Redis's user cannot read %s: %s", original, strerror(-rc));
    result =
        xasprintf("%s%s%s", text, !*text || text[strlen(text) - 1] == '\n' ? "" : "\n", addition);
    return write_text(trial, result, copy);
}

/* Redis accepts the same lines in an included file as at the end of the main one. */
static const char *write_copies(const struct trial *trial)
{
    const char *config = trial->dump.server.config, *problem, *line;

    if (trial->replaces)
        return write_text(trial, trial->lines, trial->config_copy);
    if (!trial->is_acl_file)
        return write_copy(trial, config, trial->lines, trial->config_copy);
    problem = write_copy(trial, trial->path, trial->lines, trial->acl_copy);
    if (problem)
        return problem;
    line = text_format("aclfile %s\n", trial->acl_copy);
    if (!file_is_same(config, trial->path))
        return write_copy(trial, config, line, trial->config_copy);
    if (file_write_unsynced(trial->config_copy, line, 0444))
        return "cannot write a file for the test to /tmp";
    return nullptr;
}

static const char *with_name(const char *text, const char *copy, const char *name)
{
    const char *found = strstr(text, copy);

    if (!found)
        return text;
    return text_format("%.*s%s%s", (int)(found - text), text, name,
                       with_name(found + strlen(copy), copy, name));
}

/* ---- The tests ---- */

static const char *with_remedy(const char *failure)
{
    if (strstr(failure, "Duplicate user"))
        return text_format("%s\nTo change a user, edit the line that it already has.", failure);
    return text_format("%s\nIf these lines depend on further ones, pipe all of them in one call.",
                       failure);
}

static struct scratch_result start_scratch(const struct dump *dump, bool *has_started)
{
    cleanup_scratch_config struct scratch_config config = {};
    struct scratch_result result = scratch_try_config(dump, &config);

    *has_started = config.has_started;
    return result;
}

/* Returns why Redis itself would not start. Else sets *objection to why the agent would fail. */
static const char *test_start(const struct dump *dump, bool is_resource, const char **objection)
{
    struct scratch_result result;
    const char *obstacle = dump->server.conf_problem;
    bool has_started = false;

    if (!obstacle)
        obstacle = startable_check_system(&dump->server, true);
    if (obstacle)
        return text_format("Redis could not start: %s", obstacle);
    result = start_scratch(dump, &has_started);
    if (result.outcome == SCRATCH_NOT_VERIFIED)
        return text_format("the lines cannot be tested: %s", result.reason);
    if (!has_started)
        return with_remedy(text_format("Redis could not start: %s", result.reason));
    *objection = is_resource ? startable_validate(&dump->server) : nullptr;
    if (is_resource && !*objection)
        *objection = result.reason;
    return nullptr;
}

static const char *test_copies(const struct trial *trial)
{
    struct dump copy = trial->dump;
    const char *problem, *objection = nullptr, *earlier_objection = nullptr;

    copy.params.config = trial->config_copy;
    redis_server_open(&copy.server, &copy.context, &copy.params);
    problem = test_start(&copy, trial->is_resource, &objection);
    redis_server_close(&copy.server);
    if (problem || !objection)
        return problem;
    /* Files that the agent rejects already, perhaps for another file, can be repaired in steps. */
    if (test_start(&trial->dump, true, &earlier_objection) || earlier_objection)
        return nullptr;
    (void)finding_parse_reason(objection, nullptr, &objection);
    return with_remedy(text_format("the cluster could not start Redis: %s", objection));
}

/* The agent's demands are left out, because the auth files may have to change with redis.conf. */
static const char *test_replacement(const struct trial *trial)
{
    struct dump copy = trial->dump;
    struct scratch_result result = {.outcome = SCRATCH_FAILED};
    bool has_started = false;

    copy.params.config = trial->config_copy;
    redis_server_open(&copy.server, &copy.context, &copy.params);
    if (copy.server.conf_problem)
        result.reason = text_format("%s", copy.server.conf_problem);
    else
        result = start_scratch(&copy, &has_started);
    redis_server_close(&copy.server);
    if (has_started)
        return nullptr;
    if (result.outcome == SCRATCH_NOT_VERIFIED)
        return text_format("the edit of %s cannot be tested: %s", trial->path, result.reason);
    /* Redis reports only its first error, so one that it had before hides what the edit does. */
    if (start_scratch(&trial->dump, &has_started).outcome == SCRATCH_FAILED && !has_started)
        return nullptr;
    return text_format("Redis could not start after this change: %s", result.reason);
}

static const char *run_trial(struct trial *trial)
{
    const char *directory, *problem;

    if (!trial->dump.server.binary)
        return "the lines cannot be tested, because neither Redis nor Valkey is installed";
    problem = scratch_make_trial_directory(&directory);
    if (problem)
        return problem;
    trial->config_copy = text_format("%s/config", directory);
    trial->acl_copy = text_format("%s/users", directory);
    problem = write_copies(trial);
    if (!problem)
        problem = trial->replaces ? test_replacement(trial) : test_copies(trial);
    (void)file_remove(trial->config_copy);
    (void)file_remove(trial->acl_copy);
    (void)rmdir(directory);
    if (!problem)
        return nullptr;
    problem = with_name(problem, trial->config_copy, trial->dump.server.config);
    return with_name(problem, trial->acl_copy, trial->path);
}

const char *config_trial_replace(const struct redis_server *server, const char *text)
{
    struct trial trial = {
        .path = server->config,
        .lines = text,
        .replaces = true,
        .dump = {.context = *server->context, .params = *server->params, .server = *server}};

    if (!server->binary || access(server->binary, F_OK) < 0)
        return nullptr;
    trial.dump.context.deadline = deadline_in(DUMP_OPEN_MS);
    return run_trial(&trial);
}

/* ---- The servers that read the file ---- */

/* Runs the trial if the server of `dump` reads the file, and then sets *is_used. */
static const char *try_server(struct trial *trial, bool *is_used)
{
    struct redis_server *server = &trial->dump.server;
    cleanup_free char *aclfile = nullptr;
    const char *problem = nullptr;

    /* This action makes the loader look the user up, and write nothing. */
    trial->dump.context.action = "validate-all";
    trial->dump.context.deadline = deadline_in(DUMP_OPEN_MS);
    redis_server_open(server, &trial->dump.context, &trial->dump.params);
    aclfile = redis_conf_path(server->conf, "aclfile");
    trial->is_acl_file |= aclfile && file_is_same(aclfile, trial->path);
    if (server->config && (file_is_same(server->config, trial->path) ||
                           redis_conf_has_file(server->conf, trial->path))) {
        *is_used = true;
        problem = run_trial(trial);
    }
    redis_server_close(server);
    return problem;
}

static const char *no_parameter(const char *name, void *data)
{
    return nullptr;
}

static struct trial new_trial(const char *path, const char *lines, const char *resource)
{
    struct trial trial = {.path = path, .lines = lines};
    cleanup_free char *problem = nullptr;

    trial.dump.context = helper_context("redis", resource, "");
    (void)text_own((char *)trial.dump.context.run_dir);
    (void)text_own((char *)trial.dump.context.state_dir);
    (void)params_parse(redis_param_table, &trial.dump.params, no_parameter, nullptr, &problem);
    return trial;
}

static const char *try_resource(const char *path, const char *lines, const char *id, bool *is_used)
{
    struct trial trial = new_trial(path, lines, id);
    cleanup_free char *params = helper_path(&trial.dump.context, "params");
    struct redis_saved_endpoint saved;
    bool was_started = redis_read_endpoint(trial.dump.context.run_dir, &saved);

    if (access(params, F_OK) == 0 &&
        helper_params_read(&trial.dump.context, redis_param_table, &trial.dump.params) == 0)
        trial.is_resource = was_started; /* Only then is its address known. */
    else if (*saved.config)
        trial.dump.params.config = saved.config;
    else
        return nullptr;
    return try_server(&trial, is_used);
}

/* Returns the user that a file is private to, or NULL if the default user can read it. */
static const char *find_reader(const char *path)
{
    const char *user = server_user(nullptr, product_default_program(PROGRAM_SERVER));
    const struct passwd *reader;
    const struct group *group;
    struct stat status;

    if (server_user_access(user, path, R_OK) == 0 || stat(path, &status) < 0)
        return nullptr;
    group = getgrgid(status.st_gid);
    reader = status.st_uid || !group ? getpwuid(status.st_uid) : getpwnam(group->gr_name);
    return reader && reader->pw_uid ? text_format("%s", reader->pw_name) : nullptr;
}

/* No resource has run with the file yet. It belongs to the default redis.conf, or stands alone. */
static const char *try_unused(const char *path, const char *lines)
{
    struct trial trial = new_trial(path, lines, "");
    bool is_used = false;
    const char *problem;

    trial.dump.params.user = find_reader(path);
    problem = try_server(&trial, &is_used);
    if (is_used)
        return problem;
    trial.dump.params.config = path;
    trial.is_acl_file = fnmatch("*.acl", path, 0) == 0;
    return try_server(&trial, &is_used);
}

const char *config_trial_append(const char *path, const char *lines)
{
    const char *absolute = text_own(realpath(path, nullptr)), *problem = nullptr;
    glob_t resources = {};
    bool is_used = false;

    if (!absolute)
        return text_format("cannot resolve %s: %s", path, strerror(errno));
    (void)glob(REDIS_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &resources);
    for (size_t i = 0; !problem && i < resources.gl_pathc; i++)
        problem =
            try_resource(absolute, lines, resources.gl_pathv[i] + strlen(REDIS_RUN_DIRS), &is_used);
    globfree(&resources);
    return is_used ? problem : try_unused(absolute, lines);
}
