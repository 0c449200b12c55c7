// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Redis's user may have replaced redis.conf, so that file is read with that user's privileges.
 */
#include "agents/cli/verbs/node/password.h"

#include "agents/cli/support/config_trial.h"
#include "lib/base/fields.h"
#include "lib/base/file.h"
#include "lib/ha/scratch/file_edit.h"
#include "lib/redis/conf_password.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define CHANGE_FILE AUTH_DIRECTORY "/password-change"
constexpr int TEXT_MAX = 16 << 20;
#define OWN_USERS                                                                                  \
    "the cluster has an ACL file or logs in with ACL users of its own. See \"Change a "            \
    "password by hand\" in docs/security.md"

static const struct field change_fields[] = {
    FIELD("old", struct password_change, old, .is_required = true, .is_verbatim = true),
    FIELD("new", struct password_change, new, .is_required = true, .is_verbatim = true),
    FIELD("admin", struct password_change, is_admin, .omits_zero = true),
    {},
};

/* ---- Reading ---- */

static void add_in_use(struct password_run *run, const char *password)
{
    if (password && !strlist_contains(&run->in_use, password))
        strlist_add(&run->in_use, xstrdup(password));
}

static void require_replaceable(struct password_run *run, const char *path)
{
    cleanup_file_edit struct file_edit edit = file_edit_begin(path);

    if (!run->obstacle)
        run->obstacle = file_edit_read(&edit, nullptr);
}

/* Applications must not be able to log in as the administrator. */
static void require_different(struct password_run *run, const char *other_password)
{
    if (str_eq(run->given, other_password))
        run->obstacle = "the applications and the administrator would have the same password";
}

/* Returns why the lines that a change rewrites are not all in the main file, or NULL. */
static const char *check_config_text(const struct redis_server *server)
{
    static const char *const keys[] = {"requirepass", "masterauth", "masteruser", "user"};
    static const char *const users[] = {ADMIN_USER, MONITOR_USER};
    cleanup_file_edit struct file_edit edit = file_edit_begin(server->config);
    const char *problem = file_edit_read(&edit, &server->privileges), *included = nullptr;

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (redis_conf_is_included(server->conf, keys[i]))
            included = keys[i];
    }
    for (size_t i = 0; !problem && i < ARRAY_SIZE(users); i++) {
        if (redis_conf_has_user(server->conf, users[i]) &&
            !redis_conf_text_has_user(edit.text, users[i]))
            included = text_format("user %s", users[i]);
    }
    if (!included)
        return problem;
    return text_format("`%s` is in an included file; expected it in %s itself", included,
                       server->config);
}

static void read_config_passwords(struct password_run *run, const struct redis_conf *conf)
{
    const char *clients = redis_conf_default_password(conf);
    const char *replicas = redis_conf_value(conf, "masterauth");
    bool is_admin = redis_conf_value(conf, "masteruser");

    switch (run->owner) {
    case OWNER_SHARED:
        add_in_use(run, clients);
        add_in_use(run, is_admin ? nullptr : replicas);
        break;
    case OWNER_CLIENTS:
        add_in_use(run, clients);
        break;
    case OWNER_ADMIN:
        add_in_use(run, is_admin ? replicas : PASSWORD_UNCONVERTED);
        require_different(run, clients);
        break;
    }
}

static void read_config(struct password_run *run)
{
    const struct redis_server *server = &run->node.server;
    const struct redis_conf *conf = server->conf;
    const char *replication_user = redis_conf_value(conf, "masteruser");
    bool has_other_user =
        replication_user && (run->owner == OWNER_SHARED || !str_eq(replication_user, ADMIN_USER));

    if (!run->has_config && !run->node.self->has_redis)
        return;
    if (!conf) {
        run->obstacle = server->conf_problem ? server->conf_problem : "this node has no redis.conf";
        return;
    }
    read_config_passwords(run, conf);
    if (redis_conf_value(conf, "aclfile") || has_other_user)
        run->obstacle = OWN_USERS;
    if (!run->obstacle)
        run->obstacle = check_config_text(server);
    if (!run->obstacle && run->owner != OWNER_ADMIN && redis_conf_is_passwordless(conf))
        run->obstacle = text_format("%s sets no password that could be changed", server->config);
}

static const char *read_auth_file(struct password_run *run, const char *path)
{
    __attribute__((cleanup(credentials_clear))) struct credentials file = {};
    cleanup_free char *problem = nullptr;
    bool is_admin;
    int rc;

    if (!path || strlist_contains(&run->auth_files, path))
        return nullptr;
    rc = credentials_read(path, &file, &problem);
    if (rc)
        return rc == -ENOENT ? nullptr : text_own(steal_pointer(&problem));
    is_admin = run->owner != OWNER_SHARED && str_eq(file.username, ADMIN_USER);
    if ((file.username || file.replication_username) && !is_admin)
        run->obstacle = OWN_USERS;
    require_replaceable(run, path);
    if (is_admin != (run->owner == OWNER_ADMIN)) {
        require_different(run, file.password);
        return nullptr;
    }
    strlist_add(&run->auth_files, xstrdup(path));
    add_in_use(run, file.password);
    add_in_use(run, file.replication_password);
    if (file.sentinel_password && (strlist_contains(&run->in_use, file.sentinel_password) ||
                                   str_eq(file.sentinel_password, run->given)))
        run->obstacle = text_format("sentinel_password in %s is the same as a Redis password, and "
                                    "would outlive it. Change that line first",
                                    path);
    return nullptr;
}

static const char *read_change(struct password_run *run)
{
    cleanup_secret char *text = nullptr;
    int rc = file_read(CHANGE_FILE, TEXT_MAX, &text);

    if (rc == -ENOENT)
        return nullptr;
    if (!rc)
        rc = fields_parse(text, change_fields, &run->change);
    if (rc)
        return text_format("cannot read " CHANGE_FILE ": %s", strerror(-rc));
    if (run->change.is_admin == (run->owner == OWNER_ADMIN))
        return nullptr;
    run->obstacle =
        text_format("a change %s --admin is in progress on this node. Finish that first",
                    run->change.is_admin ? "with" : "without");
    secret_free(steal_pointer(&run->change.old));
    secret_free(steal_pointer(&run->change.new));
    return nullptr;
}

/* The redis.conf of a voter may be the distribution's, which has nothing of ours. */
static bool has_config(const struct password_run *run)
{
    const struct redis_conf *conf = run->node.server.conf;

    if (!conf)
        return false;
    if (!redis_conf_is_passwordless(conf) || redis_conf_has_user(conf, ADMIN_USER))
        return true;
    return run->owner == OWNER_ADMIN &&
           pacemaker_may_run_on(run->node.gathered.cluster, run->node.facts->resource,
                                run->node.self->name);
}

const char *password_read_files(struct password_run *run)
{
    const char *paths[] = {run->node.redis_params.auth_file, run->node.sentinel_params.auth_file,
                           CLIENT_AUTH_FILE, nullptr};
    bool has_admin_file = access(ADMIN_AUTH_FILE, F_OK) == 0;
    const char *problem = nullptr;

    run->has_config = has_config(run);
    if (run->owner == OWNER_SHARED && has_admin_file &&
        (!run->has_config || redis_conf_has_user(run->node.server.conf, ADMIN_USER)))
        run->owner = OWNER_CLIENTS;
    if (run->owner != OWNER_SHARED)
        paths[ARRAY_SIZE(paths) - 1] = ADMIN_AUTH_FILE;
    read_config(run);
    for (size_t i = 0; !problem && i < ARRAY_SIZE(paths); i++)
        problem = read_auth_file(run, paths[i]);
    if (run->owner == OWNER_ADMIN && !has_admin_file) {
        add_in_use(run, PASSWORD_UNCONVERTED);
        if (run->node.redis_params.auth_file)
            run->obstacle = "the Redis resource has the parameter auth_file, so it would not "
                            "use " ADMIN_AUTH_FILE;
    }
    return problem ? problem : read_change(run);
}

/* ---- Writing ---- */

const char *password_write_change(struct password_run *run, const char *old, const char *new)
{
    cleanup_file_edit struct file_edit edit = file_edit_begin(CHANGE_FILE);
    struct password_change change = {xstrdup(old), xstrdup(new), run->owner == OWNER_ADMIN};
    cleanup_secret char *line = fields_format(change_fields, &change);
    cleanup_secret char *text = xasprintf("%s\n", line);

    fields_free(change_fields, &run->change);
    run->change = change;
    if (change.old)
        return file_edit_commit(&edit, text, &run->has_changed);
    run->has_changed = true;
    if (unlinkat(edit.directory, edit.name, 0) < 0 || fsync(edit.directory) < 0)
        return text_format("cannot delete " CHANGE_FILE ": %s", strerror(errno));
    return nullptr;
}

/* The caller frees the result with secret_free(). */
static char *config_with_admin(const char *text, const char *own,
                               const struct password_rules *rules)
{
    cleanup_secret char *with_admin =
        redis_conf_with_user(text, ADMIN_USER, ADMIN_RULES, &rules->owner);
    cleanup_secret char *with_both =
        redis_conf_with_user(with_admin, MONITOR_USER, MONITOR_RULES, &rules->monitor);

    if (str_eq(own, PASSWORD_UNCONVERTED))
        return steal_pointer(&with_both);
    return redis_conf_with_replication_login(with_both, ADMIN_USER, own);
}

/* The caller frees the result with secret_free(). */
static char *config_with_passwords(const struct password_run *run, const char *text,
                                   const char *own, const struct password_rules *rules)
{
    if (run->owner == OWNER_ADMIN)
        return config_with_admin(text, own, rules);
    return redis_conf_with_passwords(text, run->node.server.conf, own, &rules->owner);
}

const char *password_try_config(const struct password_run *run, const char *own,
                                const struct password_rules *rules, bool restricts)
{
    const struct redis_server *server = &run->node.server;
    cleanup_file_edit struct file_edit edit = file_edit_begin(server->config);
    cleanup_secret char *changed = nullptr, *text = nullptr;
    const char *problem = file_edit_read(&edit, &server->privileges);

    if (problem)
        return problem;
    changed = config_with_passwords(run, edit.text, own, rules);
    text = restricts ? redis_conf_with_restricted_default(changed, server->conf) : xstrdup(changed);
    return str_eq(text, edit.text) ? nullptr : config_trial_replace(server, text);
}

const char *password_write_config(struct password_run *run, const char *own,
                                  const struct password_rules *rules)
{
    const struct redis_server *server = &run->node.server;
    cleanup_file_edit struct file_edit edit = file_edit_begin(server->config);
    cleanup_secret char *text = nullptr;
    const char *problem = file_edit_read(&edit, &server->privileges);

    if (problem)
        return problem;
    text = config_with_passwords(run, edit.text, own, rules);
    return file_edit_commit(&edit, text, &run->has_changed);
}

const char *password_restrict_config(struct password_run *run)
{
    const struct redis_server *server = &run->node.server;
    cleanup_file_edit struct file_edit edit = file_edit_begin(server->config);
    cleanup_secret char *text = nullptr;
    const char *problem = file_edit_read(&edit, &server->privileges);

    if (problem)
        return problem;
    text = redis_conf_with_restricted_default(edit.text, server->conf);
    return file_edit_commit(&edit, text, &run->has_changed);
}

typedef char *auth_edit_fn(const char *text, const char *password);

/* A file that does not exist is created as if it had the text `initial`. */
static const char *write_auth_file(struct password_run *run, const char *path, const char *initial,
                                   auth_edit_fn *change, const char *password)
{
    cleanup_file_edit struct file_edit edit = file_edit_begin(path);
    cleanup_secret char *text = nullptr;
    bool is_new =
        faccessat(edit.directory, edit.name, F_OK, AT_SYMLINK_NOFOLLOW) && errno == ENOENT;
    const char *problem = is_new ? nullptr : file_edit_read(&edit, nullptr);

    if (problem)
        return problem;
    /* The file may have been swapped since credentials_read() checked this. */
    if (edit.status.st_uid != 0 || (edit.status.st_mode & 077))
        return text_format("other users than root can access %s", path);
    text = change(is_new ? initial : edit.text, password);
    return file_edit_commit(&edit, text, &run->has_changed);
}

/* These are the files that may be missing, or that have another password than the owner's. */
static const char *write_admin_files(struct password_run *run)
{
    const char *sentinel_file = run->node.sentinel_params.auth_file;
    const char *clients =
        run->has_config ? redis_conf_default_password(run->node.server.conf) : nullptr;
    cleanup_secret char *initial =
        str_is_empty(clients) ? xstrdup("") : credentials_password_line(clients);
    cleanup_secret char *monitor = redis_monitor_password(run->given);
    const char *problem =
        write_auth_file(run, ADMIN_AUTH_FILE, "username " ADMIN_USER "\npassword -\n",
                        credentials_with_password, run->given);

    if (!problem)
        problem = write_auth_file(run, CLIENT_AUTH_FILE, initial, credentials_with_monitor_password,
                                  monitor);
    if (!problem && sentinel_file && access(sentinel_file, F_OK) == 0)
        problem =
            write_auth_file(run, sentinel_file, "", credentials_with_monitor_password, monitor);
    return problem;
}

const char *password_write_auth_files(struct password_run *run)
{
    const char *problem = run->owner == OWNER_ADMIN ? write_admin_files(run) : nullptr;

    for (size_t i = 0; !problem && i < run->auth_files.count; i++)
        problem = write_auth_file(run, run->auth_files.item[i], "", credentials_with_password,
                                  run->given);
    return problem;
}
