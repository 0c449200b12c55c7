// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * No program is restarted or reloaded, so no client loses its connection. An error reply may quote
 * a password or its hash, and is therefore never shown.
 */
#include "agents/cli/verbs/node/password.h"

#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/stats.h"
#include <string.h>

#define DAEMONS_MS       60000 /* Several of Sentinel's monitors run in this time. */
#define POLL_MS          100
#define HAPROXY_VARIABLE "proc.password"
#define TLS_DIRECTORY    "/etc/redis-tls" /* `setup` installs the certificates here. */

/* ---- Redis ---- */

bool password_is_setting(struct redis_client *client, const char *name, const char *value)
{
    cleanup_secrets struct strlist reply = {0};

    if (redis_command_args(client, deadline_in(PASSWORD_REPLY_MS), &reply, "CONFIG", "GET", name))
        return false;
    return str_eq(redis_field(&reply, name), value);
}

static const char *connect_locally(const struct password_run *run, const char *password,
                                   struct redis_client **client)
{
    struct redis_endpoint endpoint = run->node.server.endpoint;
    cleanup_free char *problem = NULL;

    endpoint.password = password;
    if (redis_client_open(&endpoint, deadline_in(PASSWORD_REPLY_MS), client, &problem))
        return text_format("cannot log in to Redis on this node: %s", problem);
    return NULL;
}

/* In the flattened reply, the hashes lie between the fields "passwords" and "commands". */
static bool query_rules(struct redis_client *client, struct strlist *rules)
{
    cleanup_secrets struct strlist reply = {0};
    bool is_hash = false;

    if (redis_command_args(client, deadline_in(PASSWORD_REPLY_MS), &reply, "ACL", "GETUSER",
                           "default"))
        return false;
    for (size_t i = 0; i < reply.count && !str_eq(reply.item[i], "commands"); i++) {
        if (is_hash && reply.item[i])
            strlist_add(rules, xasprintf("#%s", reply.item[i]));
        is_hash |= str_eq(reply.item[i], "passwords");
    }
    return is_hash;
}

const char *password_query_server(const struct password_run *run, struct strlist *rules)
{
    cleanup_redis_client struct redis_client *client = NULL;
    const char *problem;

    if (!run->node.self->has_redis)
        return NULL;
    problem = connect_locally(run, run->in_use.item[0], &client);
    if (problem)
        return problem;
    return query_rules(client, rules) ? NULL : "ACL GETUSER fails on this node's Redis";
}

/* CONFIG REWRITE would save a stale `requirepass`, and the agent would then log in with that. */
static bool needs_requirepass(struct redis_client *client, const char *own)
{
    return !password_is_setting(client, "requirepass", own) &&
           !password_is_setting(client, "requirepass", "");
}

static bool has_upstream_login(struct redis_client *client)
{
    return password_is_setting(client, "masteruser", UPSTREAM_LOCKED_USER);
}

bool password_is_used(struct redis_client *client, const char *password)
{
    if (has_upstream_login(client))
        return !needs_requirepass(client, password);
    return password_is_setting(client, "masterauth", password);
}

static bool is_server_updated(struct redis_client *client, const char *own,
                              const struct strlist *rules)
{
    cleanup_secrets struct strlist actual = {0};

    if (!query_rules(client, &actual) || actual.count != rules->count)
        return false;
    for (size_t i = 0; i < rules->count; i++) {
        if (!strlist_contains(&actual, rules->item[i]))
            return false;
    }
    return password_is_used(client, own) && !needs_requirepass(client, own);
}

/*
 * Setting `requirepass` drops the user's other passwords, so they are restored before any other
 * client is served. A server at maxmemory would refuse a transaction.
 */
static void send_passwords(struct redis_client *client, const char *own,
                           const struct strlist *rules)
{
    const char *const requirepass[] = {"CONFIG", "SET", "requirepass", own, NULL};
    struct deadline deadline = deadline_in(PASSWORD_REPLY_MS);
    cleanup_secrets struct strlist user = {0};

    strlist_split("ACL SETUSER default resetpass", &user);
    for (size_t i = 0; i < rules->count; i++)
        strlist_add(&user, xstrdup(rules->item[i]));
    if (redis_command(client, deadline, NULL, (const char *const *)user.item))
        return;
    if (needs_requirepass(client, own))
        (void)redis_command_after(client, deadline, requirepass, (const char *const *)user.item);
    if (!has_upstream_login(client))
        (void)redis_command_args(client, deadline, NULL, "CONFIG", "SET", "masterauth", own);
}

const char *password_update_server(struct password_run *run, const char *own,
                                   const struct strlist *rules)
{
    cleanup_redis_client struct redis_client *client = NULL;
    const char *problem = connect_locally(run, own, &client);

    if (problem || is_server_updated(client, own, rules))
        return problem;
    run->has_changed = true;
    send_passwords(client, own, rules);
    if (is_server_updated(client, own, rules))
        return NULL;
    return "Redis on this node does not confirm its passwords. It must respond, and let the "
           "default user run ACL and CONFIG";
}

/* ---- HAProxy ---- */

static bool haproxy_config_has(const struct password_run *run, const char *text)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {0};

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
    cleanup_haproxy_sections struct haproxy_sections sections = {0};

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

const char *password_check_haproxy(const struct password_run *run)
{
    if (haproxy_reads_auth_file(run) || !haproxy_config_has(run, "AUTH"))
        return NULL;
    return text_format("the health checks in %s would be locked out; expected them to use "
                       "`set-var " HAPROXY_VARIABLE " str(password),map(" PASSWORD_DIRECTORY
                       "/auth)`",
                       run->node.haproxy_params.config);
}

/* HAProxy shows a dot for each byte that is not printable ASCII. */
static bool haproxy_shows(const char *socket, const char *password)
{
    cleanup_secret char *expected = xasprintf("value=<%s>\n", password), *reply = NULL;

    for (char *c = expected; *c; c++) {
        if ((unsigned char)*c > '~')
            *c = '.';
    }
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
    cleanup_secret char *command = NULL, *reply = NULL;

    if (!haproxy_reads_auth_file(run))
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
    int rc =
        helper_request(&run->node.redis_context, "password", deadline_in(PASSWORD_REPLY_MS), reply);

    if (rc)
        return text_format("redis-watch does not respond: %s", strerror(-rc));
    return str_eq(reply, "done") ? NULL : text_format("redis-watch replies: %s", reply);
}

static bool has_sentinel_updated(const struct password_run *run)
{
    cleanup_sentinel_redis struct sentinel_redis redis = {0};

    sentinel_redis_read(&run->node.sentinel, &redis);
    return str_eq(redis.credentials.password, run->given) &&
           sentinel_has_credentials(&run->node.sentinel, &redis);
}

static const char *try_daemons(struct password_run *run)
{
    const struct local_node *node = &run->node;
    const char *problem = node->self->has_redis ? update_watch(run) : NULL;

    if (problem)
        return problem;
    if (local_node_runs(node, &node->haproxy_context) && !update_haproxy(run))
        return "HAProxy does not confirm that it has the password";
    if (local_node_runs(node, &node->sentinel_context) && !has_sentinel_updated(run))
        return "Sentinel is not known to have the password. Its monitor passes that on, so the "
               "resource must not be in maintenance mode";
    return NULL;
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
