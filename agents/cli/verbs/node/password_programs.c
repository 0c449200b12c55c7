// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * No program is restarted or reloaded, so no client loses its connection. An error reply may quote
 * a password or its hash, and is therefore never shown.
 *
 * Pacemaker may turn a reload of HAProxy into a restart. A program that does not confirm the
 * password counts as a failure. After an edit by hand, it is the monitor that has redis-watch
 * reread the password, once it has logged in with it.
 */
#include "agents/cli/verbs/node/password.h"

#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/stats.h"
#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/redis/client_list.h"
#include "lib/redis/conf_password.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

constexpr int DAEMONS_MS = 60000; /* Several of Sentinel's monitors run in this time. */
constexpr int POLL_MS = 100;
#define HAPROXY_VARIABLE "proc.password"
/* In bytes. The command that sets it must fit into a buffer. */
constexpr int HAPROXY_PASSWORD_MAX = 512;
#define TLS_DIRECTORY "/etc/redis-tls" /* `setup` installs the certificates here. */

/* ---- Redis ---- */

static bool is_setting(struct redis_client *client, const char *name, const char *value)
{
    cleanup_secrets struct strlist reply = {};

    if (redis_command_args(client, deadline_in(PASSWORD_REPLY_MS), &reply, "CONFIG", "GET", name))
        return false;
    return str_eq(redis_field(&reply, name), value);
}

/* `shared` is the password to use for OWNER_SHARED. Otherwise the login is that of the agent. */
static const char *connect_locally(const struct password_run *run, const char *shared,
                                   struct redis_client **client)
{
    struct redis_endpoint endpoint = run->node.server.endpoint;
    cleanup_free char *problem = nullptr;

    if (run->owner == OWNER_SHARED)
        endpoint.password = shared;
    if (redis_client_open(&endpoint, deadline_in(PASSWORD_REPLY_MS), client, &problem))
        return text_format("cannot log in to Redis on this node: %s", problem);
    return nullptr;
}

/*
 * In the flattened reply, the hashes lie between the fields "passwords" and "commands". Returns 0,
 * -ENOENT if there is no such user, or another negative errno value.
 */
static int query_rules(struct redis_client *client, const char *user, struct strlist *rules)
{
    cleanup_secrets struct strlist reply = {};
    bool is_hash = false;
    int rc =
        redis_command_args(client, deadline_in(PASSWORD_REPLY_MS), &reply, "ACL", "GETUSER", user);

    if (rc)
        return rc;
    for (size_t i = 0; i < reply.count && !str_eq(reply.item[i], "commands"); i++) {
        if (is_hash && reply.item[i])
            strlist_add(rules, xasprintf("#%s", reply.item[i]));
        is_hash |= str_eq(reply.item[i], "passwords");
    }
    return is_hash ? 0 : -ENOENT;
}

const char *password_query_server(const struct password_run *run, struct strlist *rules)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    const char *problem;
    int rc;

    if (!run->node.self->has_redis)
        return nullptr;
    problem = connect_locally(run, run->in_use.item[0], &client);
    if (problem)
        return problem;
    rc = query_rules(client, run->owner == OWNER_ADMIN ? ADMIN_USER : "default", rules);
    return rc && rc != -ENOENT ? "ACL GETUSER fails on this node's Redis" : nullptr;
}

static bool has_rules(struct redis_client *client, const char *user, const struct strlist *rules)
{
    cleanup_secrets struct strlist actual = {};

    if (query_rules(client, user, &actual) || actual.count != rules->count)
        return false;
    for (size_t i = 0; i < rules->count; i++) {
        if (!strlist_contains(&actual, rules->item[i]))
            return false;
    }
    return true;
}

/* Fills in the command that gives a user these passwords, and `permissions` if it is new. */
static void format_setuser(struct redis_client *client, const char *user, const char *permissions,
                           const struct strlist *rules, struct strlist *command)
{
    cleanup_secrets struct strlist actual = {};

    strlist_append(command, "ACL", "SETUSER", user, "resetpass", nullptr);
    if (permissions && query_rules(client, user, &actual) == -ENOENT)
        strlist_split(text_format("on %s", permissions), command);
    for (size_t i = 0; i < rules->count; i++)
        strlist_add(command, xstrdup(rules->item[i]));
}

/* CONFIG REWRITE would save a stale `requirepass`, and the agent would then log in with that. */
static bool needs_requirepass(struct redis_client *client, const char *own)
{
    return !is_setting(client, "requirepass", own) && !is_setting(client, "requirepass", "");
}

static bool has_upstream_login(struct redis_client *client)
{
    return is_setting(client, "masteruser", UPSTREAM_LOCKED_USER);
}

/* In a standby, redis-watch sets the login for each link. */
static bool replicates_as_admin(const struct password_run *run, const char *own)
{
    return !run->node.redis_params.upstream && !str_eq(own, PASSWORD_UNCONVERTED);
}

bool password_is_used(const struct password_run *run, struct redis_client *client,
                      const char *password)
{
    if (run->owner == OWNER_CLIENTS)
        return true;
    if (run->owner == OWNER_SHARED && has_upstream_login(client))
        return !needs_requirepass(client, password);
    if (run->owner == OWNER_ADMIN && !replicates_as_admin(run, password))
        return true;
    if (run->owner == OWNER_ADMIN && !is_setting(client, "masteruser", ADMIN_USER))
        return false;
    return is_setting(client, "masterauth", password);
}

static bool is_server_updated(const struct password_run *run, struct redis_client *client,
                              const char *own, const struct password_rules *rules)
{
    if (!password_is_used(run, client, own))
        return false;
    if (run->owner == OWNER_ADMIN)
        return has_rules(client, ADMIN_USER, &rules->owner) &&
               has_rules(client, MONITOR_USER, &rules->monitor);
    return has_rules(client, "default", &rules->owner) && !needs_requirepass(client, own);
}

/*
 * Setting `requirepass` drops the user's other passwords, so they are restored before any other
 * client is served. A server at maxmemory would refuse a transaction.
 */
static void send_default_user(const struct password_run *run, struct redis_client *client,
                              const char *own, const struct strlist *rules)
{
    const char *const requirepass[] = {"CONFIG", "SET", "requirepass", own, nullptr};
    struct deadline deadline = deadline_in(PASSWORD_REPLY_MS);
    cleanup_secrets struct strlist user = {};

    format_setuser(client, "default", nullptr, rules, &user);
    if (redis_command(client, deadline, nullptr, (const char *const *)user.item))
        return;
    if (needs_requirepass(client, own))
        (void)redis_command_after(client, deadline, requirepass, (const char *const *)user.item);
    if (run->owner == OWNER_SHARED && !has_upstream_login(client))
        (void)redis_command_args(client, deadline, nullptr, "CONFIG", "SET", "masterauth", own);
}

static void send_admin(const struct password_run *run, struct redis_client *client, const char *own,
                       const struct password_rules *rules)
{
    const char *const name[] = {"CONFIG", "SET", "masteruser", ADMIN_USER, nullptr};
    const char *const password[] = {"CONFIG", "SET", "masterauth", own, nullptr};
    struct deadline deadline = deadline_in(PASSWORD_REPLY_MS);
    cleanup_secrets struct strlist admin = {}, monitor = {};

    format_setuser(client, ADMIN_USER, ADMIN_RULES, &rules->owner, &admin);
    format_setuser(client, MONITOR_USER, MONITOR_RULES, &rules->monitor, &monitor);
    if (redis_command(client, deadline, nullptr, (const char *const *)admin.item) ||
        redis_command(client, deadline, nullptr, (const char *const *)monitor.item))
        return;
    if (replicates_as_admin(run, own))
        (void)redis_command_after(client, deadline, name, password);
}

const char *password_update_server(struct password_run *run, const char *own,
                                   const struct password_rules *rules)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    const char *problem = connect_locally(run, own, &client);

    if (problem || is_server_updated(run, client, own, rules))
        return problem;
    run->has_changed = true;
    if (run->owner == OWNER_ADMIN)
        send_admin(run, client, own, rules);
    else
        send_default_user(run, client, own, &rules->owner);
    if (is_server_updated(run, client, own, rules))
        return nullptr;
    return "Redis on this node does not confirm its passwords. It must respond, and let the "
           "cluster's user run ACL and CONFIG";
}

/* ---- The conversion ---- */

/* Sends a command to the local server, if this node has one. */
static const char *run_locally(const struct password_run *run, const char *command,
                               struct strlist *reply)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist words = {};
    const char *problem;

    if (!run->node.self->has_redis)
        return nullptr;
    problem = connect_locally(run, nullptr, &client);
    if (problem)
        return problem;
    strlist_split(command, &words);
    if (redis_command(client, deadline_in(PASSWORD_REPLY_MS), reply,
                      (const char *const *)words.item))
        return text_format("`%s` fails on this node's Redis", command);
    return nullptr;
}

/* The replica reconnects at once, and continues from the primary's backlog. */
const char *password_relink_server(const struct password_run *run)
{
    return run->node.redis_params.upstream ? nullptr
                                           : run_locally(run, "CLIENT KILL TYPE master", nullptr);
}

bool password_default_is_admin(const struct password_run *run)
{
    cleanup_redis_client struct redis_client *client = nullptr;

    if (!run->node.self->has_redis || connect_locally(run, nullptr, &client))
        return false;
    return redis_default_user_is_admin(client, deadline_in(PASSWORD_REPLY_MS)) > 0;
}

const char *password_check_replicas(const struct password_run *run)
{
    cleanup_strlist struct strlist reply = {};
    const char *problem = run_locally(run, "CLIENT LIST TYPE replica", &reply);
    char *rest = reply.count ? reply.item[0] : nullptr;
    struct client_entry replica;

    while (!problem && client_list_next(&rest, &replica)) {
        if (replica.misread)
            problem = text_format("the users of the replicas are unknown: the field `%s` of CLIENT "
                                  "LIST was not understood",
                                  replica.misread);
        else if (str_eq(replica.user, "default"))
            problem = text_format("the replica at %s is logged in as the default user, and would "
                                  "lose its link. If it belongs to this cluster, repeat the step "
                                  "`use` on its node. Otherwise give it another user",
                                  replica.address);
    }
    return problem;
}

const char *password_restrict_server(struct password_run *run)
{
    run->has_changed = true;
    return run_locally(run, "ACL SETUSER default " CLIENT_RESTRICTIONS, nullptr);
}

/* ---- HAProxy ---- */

static bool haproxy_config_has(const struct password_run *run, const char *text)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    if (!*run->node.facts->haproxy.id)
        return false;
    haproxy_config_sections(&run->node.haproxy_params, &sections);
    for (const struct haproxy_section *section = sections.first; section; section = section->next) {
        for_each_line (line, section) {
            cleanup_secret char *words = strlist_join((const char *const *)line->item, " ", " ");
            bool is_relevant = str_starts(words, "tcp-check send") || str_starts(words, "set-var ");

            if (is_relevant && strcasestr(words, text))
                return true;
        }
    }
    return false;
}

bool password_find_proxy_tls(const struct password_run *run, struct redis_tls_files *files)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    haproxy_config_sections(&run->node.haproxy_params, &sections);
    for (const struct haproxy_section *section = sections.first; section; section = section->next) {
        for_each_line (line, section) {
            if (files->ca_file || !strlist_contains(line, "check-ssl"))
                continue;
            for (size_t i = 0; i + 1 < line->count; i++) {
                if (str_eq(line->item[i], "ca-file"))
                    str_replace(&files->ca_file, line->item[i + 1]);
                else if (str_eq(line->item[i], "crt"))
                    str_replace(&files->cert_file, line->item[i + 1]);
            }
        }
    }
    if (!files->ca_file && access(TLS_DIRECTORY "/ca.crt", F_OK) == 0) {
        str_replace(&files->ca_file, TLS_DIRECTORY "/ca.crt");
        str_replace(&files->cert_file, TLS_DIRECTORY "/redis.crt");
    }
    if (files->cert_file) {
        /* HAProxy takes the key from this file if the certificate's own has none. */
        const char *key = text_format("%s.key", files->cert_file);

        files->key_file = xstrdup(access(key, F_OK) == 0 ? key : files->cert_file);
    }
    return files->ca_file;
}

static bool haproxy_reads_auth_file(const struct password_run *run)
{
    for (size_t i = 0; i < run->auth_files.count; i++) {
        if (haproxy_config_has(run, text_format(HAPROXY_VARIABLE " str(password),map(%s)",
                                                run->auth_files.item[i])))
            return true;
    }
    return false;
}

/* A map has no quoting, and loses the blanks around a value. */
static bool haproxy_can_read(const char *password)
{
    size_t length = strlen(password);

    return credentials_is_literal(password) && !strchr(" \t", password[length - 1]) &&
           length <= HAPROXY_PASSWORD_MAX;
}

const char *password_check_haproxy(const struct password_run *run)
{
    bool reads_auth_file = haproxy_reads_auth_file(run);

    if (reads_auth_file && !haproxy_can_read(run->given))
        return text_format("the health checks in %s log in, so the password cannot have a space or "
                           "a tab at either end, a line break, or more than %d bytes. The "
                           "generated backends need no password; see docs/haproxy.md",
                           run->node.haproxy_params.config, HAPROXY_PASSWORD_MAX);
    if (reads_auth_file || !haproxy_config_has(run, "AUTH"))
        return nullptr;
    return text_format("the health checks in %s would be locked out; expected them to use "
                       "`set-var " HAPROXY_VARIABLE " str(password),map(" CLIENT_AUTH_FILE ")`",
                       run->node.haproxy_params.config);
}

/* HAProxy shows a dot for each byte that is not printable ASCII. */
static bool haproxy_shows(const char *socket, const char *password)
{
    cleanup_secret char *shown = xstrdup(password), *expected = nullptr, *reply = nullptr;

    for (char *c = shown; *c; c++) {
        if ((unsigned char)*c < ' ' || (unsigned char)*c > '~')
            *c = '.';
    }
    expected = xasprintf("value=<%s>\n", shown);
    if (haproxy_request(socket, "get var " HAPROXY_VARIABLE, deadline_in(PASSWORD_REPLY_MS),
                        &reply))
        return false;
    return strstr(reply, expected);
}

/* Sets the variable that a start reads from the file, even if the two values look the same. */
static bool update_haproxy(struct password_run *run)
{
    cleanup_free char *socket = haproxy_socket(&run->node.haproxy_context);
    cleanup_secret char *encoded = xcalloc(3 * strlen(run->given) + 1, 1);
    cleanup_secret char *command = nullptr, *reply = nullptr;

    if (run->owner == OWNER_ADMIN || !haproxy_reads_auth_file(run))
        return true;
    if (!haproxy_shows(socket, run->given))
        run->has_changed = true;
    for (size_t i = 0; run->given[i]; i++)
        snprintf(encoded + 3 * i, 4, "%%%02x", (unsigned char)run->given[i]);
    command =
        xasprintf("experimental-mode on; set var " HAPROXY_VARIABLE " str(%s),url_dec", encoded);
    if (haproxy_request(socket, command, deadline_in(PASSWORD_REPLY_MS), &reply))
        return false;
    return haproxy_shows(socket, run->given);
}

/* ---- All daemons ---- */

static const char *update_watch(const struct password_run *run)
{
    char reply[REQUEST_LINE_SIZE];
    const char *request = run->owner == OWNER_ADMIN ? "admin-password" : "password";
    int rc =
        helper_request(&run->node.redis_context, request, deadline_in(PASSWORD_REPLY_MS), reply);

    if (rc)
        return text_format("redis-watch does not respond: %s", strerror(-rc));
    return str_eq(reply, "done") ? nullptr : text_format("redis-watch replies: %s", reply);
}

static bool has_sentinel_updated(const struct password_run *run)
{
    cleanup_sentinel_redis struct sentinel_redis redis = {};
    cleanup_secret char *monitor = redis_monitor_password(run->given);

    sentinel_redis_read(&run->node.sentinel, &redis);
    if (run->owner == OWNER_CLIENTS && redis.credentials.username)
        return true;
    return str_eq(redis.credentials.password, run->owner == OWNER_ADMIN ? monitor : run->given) &&
           sentinel_has_credentials(&run->node.sentinel, &redis);
}

static const char *try_daemons(struct password_run *run)
{
    const struct local_node *node = &run->node;
    const char *problem = node->self->has_redis ? update_watch(run) : nullptr;

    if (problem)
        return problem;
    if (local_node_runs(node, &node->haproxy_context) && !update_haproxy(run))
        return "HAProxy does not confirm that it has the password";
    if (local_node_runs(node, &node->sentinel_context) && !has_sentinel_updated(run))
        return "Sentinel is not known to have the password. Its monitor passes that on, so the "
               "resource must not be in maintenance mode";
    return nullptr;
}

const char *password_update_daemons(struct password_run *run)
{
    struct deadline deadline = deadline_in(DAEMONS_MS);
    const char *problem;

    do {
        problem = try_daemons(run);
    } while (problem && deadline_sleep(deadline, POLL_MS));
    return problem;
}
