// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-inspect serves the requests of lib/ha/redis_resource/messages/inspect.h. They come from
 * root and are trusted, unlike anything that a server sends.
 *
 * It does not run as the Redis user, who could stop it, and whose files it could then write. It
 * stays running, because loading OpenSSL would cost more than a comparison. redis-watch has one
 * process for each job, so a probe never waits for a comparison, and the one that talks to
 * strangers has no password. Only worker threads call it, so no failover waits for it.
 */
#include "agents/redis/inspect/files.h"
#include "agents/redis/inspect/sync.h"
#include "agents/redis/inspect/upstream.h"
#include "lib/ha/redis_resource/messages/differences.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/settings/login.h"
#include "lib/redis/async.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

struct address {
    char host[HOST_SIZE];
    int port, transport;
};

/* A malformed address has no port, so a connection to it fails with -EINVAL. */
static struct address parse_address(const char *text)
{
    struct address address = {};

    if (text)
        (void)sscanf(text, "%255s %d %d", address.host, &address.port, &address.transport);
    return address;
}

/* Without a valid timeout, this returns -1, so that every wait fails at once. */
static int64_t timeout_of(const struct strlist *request)
{
    return parse_leading(strlist_lookup(request, INSPECT_TIMEOUT), INT64_MAX);
}

/* ---- Comparing ---- */

static int read_server(const struct login *login, const char *server, bool is_local,
                       struct deadline deadline, struct running_config *config)
{
    struct address address = parse_address(server);
    struct redis_endpoint endpoint = login_endpoint(login, address.host, address.port, is_local);

    return running_config_read(&endpoint, deadline, config);
}

static uint32_t checksum_of_acl(const struct running_config *config)
{
    uint64_t hash = STR_HASH_START;

    for (size_t i = 0; i < config->users.count; i++)
        hash = str_hash(hash, config->users.item[i]);
    for (size_t i = 0; i < config->roles.count; i++)
        hash = str_hash(hash, config->roles.item[i]);
    return (uint32_t)(hash >> 32);
}

static void compare(const struct strlist *request, const struct login *login, struct strlist *reply)
{
    struct deadline deadline = deadline_in(timeout_of(request));
    cleanup_running_config struct running_config replica = {}, primary = {};
    cleanup_differences struct differences list = {};
    struct inspect_comparison result = {};

    result.error =
        read_server(login, strlist_lookup(request, INSPECT_PRIMARY), false, deadline, &primary);
    if (!result.error)
        result.error = read_server(login, strlist_lookup(request, INSPECT_REPLICA),
                                   strlist_lookup(request, LOGIN_OWNER), deadline, &replica);
    if (!result.error) {
        differences_find(&replica, &primary, login->endpoint.username, &list);
        differences_summarize(&list, &result.summary);
        result.users_checksum = checksum_of_acl(&replica);
        result.can_load_dataset = !result.summary.groups[REPORT_GROUP_MODULES].count &&
                                  !differences_have_harmful_setting(&list, "databases");
        result.is_too_small = differences_have_harmful_setting(&list, "maxmemory") &&
                              parse_leading(strlist_lookup(&replica.settings, "maxmemory"),
                                            INT64_MAX) < primary.memory_used;
    }
    inspect_write_comparison(&result, reply);
}

static void compare_with_files(const struct strlist *request, const struct login *login,
                               struct strlist *reply)
{
    cleanup_running_config struct running_config running = {.label = "the running server"};
    cleanup_running_config struct running_config source = {.label = running.label};
    const char *source_address = strlist_lookup(request, INSPECT_PRIMARY);
    struct deadline deadline = deadline_in(timeout_of(request));
    int rc = read_server(login, strlist_lookup(request, INSPECT_SERVER),
                         strlist_lookup(request, LOGIN_OWNER), deadline, &running);
    bool has_files = !strlist_lookup(request, INSPECT_FILES_UNUSABLE);

    if (!rc && source_address)
        rc = read_server(login, source_address, false, deadline, &source);
    if (running.has_refused_login || (!rc && source_address && (running.unknown | source.unknown)))
        rc = -EACCES;
    /* The scratch server was too slow to list its users, or the files no longer allow that. */
    if (!rc && has_files && running.users.count && !strlist_lookup(request, INSPECT_FILES_USER))
        rc = -ENODATA;
    strlist_add(reply, xasprintf(INSPECT_ERROR "=%d", -rc));
    if (rc)
        return;
    if (source_address)
        files_plan_edits(request, &running, &source, reply);
    else if (has_files)
        files_compare(request, &running, reply);
    else
        files_find_changes(request, &running, reply);
}

static void copy(const struct strlist *request, const struct login *login, struct strlist *reply)
{
    struct address from = parse_address(strlist_lookup(request, INSPECT_PRIMARY));
    struct address to = parse_address(strlist_lookup(request, INSPECT_REPLICA));
    struct redis_endpoint source = login_endpoint(login, from.host, from.port, false);
    struct redis_endpoint target = login_endpoint(login, to.host, to.port, false);

    sync_serve(request, &source, &target, reply);
}

static void examine_upstream(const struct strlist *request, const struct login *login,
                             struct strlist *reply)
{
    struct address from = parse_address(strlist_lookup(request, INSPECT_PRIMARY));
    struct address to = parse_address(strlist_lookup(request, INSPECT_REPLICA));
    struct redis_endpoint local =
        login_endpoint(login, to.host, to.port, strlist_lookup(request, LOGIN_OWNER));
    struct redis_endpoint upstream = login_endpoint(login, from.host, from.port, false);
    struct redis_endpoint as_replica = upstream;
    struct upstream_status status = {};

    upstream.username = strlist_lookup(request, INSPECT_UPSTREAM_USER);
    upstream.password = strlist_lookup(request, INSPECT_UPSTREAM_PASSWORD);
    as_replica.username = strlist_lookup(request, INSPECT_REPLICATION_USER);
    as_replica.password = strlist_lookup(request, INSPECT_REPLICATION_PASSWORD);
    upstream_examine(&upstream, strlist_lookup(request, INSPECT_TEST) ? &as_replica : nullptr,
                     &local, deadline_in(timeout_of(request)), &status);
    fields_to_list(upstream_status_fields, &status, reply);
}

/* ---- Commands ---- */

static void add_lines(const char *text, struct strlist *reply)
{
    while (text && *text) {
        size_t length = strcspn(text, "\r\n");

        strlist_add(reply, xasprintf(INSPECT_LINE "=%.*s", (int)length, text));
        text += length + strspn(text + length, "\r\n");
    }
    strlist_add(reply, xstrdup(INSPECT_LINE "="));
}

static int send_command(struct redis_client *client, const struct strlist *command,
                        struct deadline deadline, struct strlist *reply)
{
    cleanup_strlist struct strlist result = {};
    int rc = command->count
                 ? redis_command(client, deadline, &result, (const char *const *)command->item)
                 : redis_command_info(client, deadline, &result);

    if (rc)
        strlist_add(reply,
                    xasprintf(INSPECT_LINE "=%s",
                              rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc)));
    else
        add_lines(result.count ? result.item[0] : nullptr, reply);
    return rc;
}

static void run_command(const struct strlist *request, const struct login *login,
                        struct strlist *reply)
{
    static struct redis_client *client;
    struct deadline deadline = deadline_in(timeout_of(request));
    struct address address = parse_address(strlist_lookup(request, INSPECT_SERVER));
    struct redis_endpoint endpoint = login_endpoint(login, address.host, address.port, false);
    cleanup_strlist struct strlist command = {};
    cleanup_free char *problem = nullptr;
    int rc = client ? 0 : redis_client_open(&endpoint, deadline, &client, &problem);

    strlist_lookup_all(request, INSPECT_ARGUMENT, &command);
    if (rc)
        strlist_add(reply, xasprintf(INSPECT_LINE "=%s", problem));
    else
        rc = send_command(client, &command, deadline, reply);
    strlist_add(reply, xasprintf(INSPECT_ERROR "=%d", -rc));
    if (rc || !strlist_lookup(request, INSPECT_KEEPS))
        redis_client_close(&client);
}

/* ---- Probing ---- */

struct round {
    struct loop *loop;
    size_t running;
};

struct probe {
    struct round *round;
    struct redis_async *connection;
    int rc;
};

static void on_probe_done(void *data, int rc, const char *error)
{
    struct probe *probe = data;

    redis_async_free(steal_pointer(&probe->connection));
    probe->rc = rc;
    if (--probe->round->running == 0)
        loop_stop(probe->round->loop);
}

static void start_probe(struct probe *probe, const struct login *login, const char *target,
                        int64_t timeout_ms)
{
    static const struct redis_tls_files no_certificates = {.trusts_no_ca = true};
    static const struct redis_async_events events = {.down = on_probe_done};
    struct address address = parse_address(target);
    struct redis_endpoint endpoint = {.host = address.host, .port = address.port};

    if (address.transport == INSPECT_TLS)
        endpoint.tls = &login->tls;
    if (address.transport == INSPECT_ANONYMOUS_TLS)
        endpoint.tls = &no_certificates;
    probe->rc = redis_async_open(probe->round->loop, &endpoint, timeout_ms, &events, probe,
                                 &probe->connection);
    if (!probe->rc)
        probe->round->running++;
}

static void probe_all(const struct strlist *request, const struct login *login,
                      struct strlist *reply)
{
    static struct round round; /* A loop lives until the process exits. */
    struct probe probes[INSPECT_TARGETS_MAX];
    size_t count;

    if (!round.loop)
        round.loop = loop_new();
    for (count = 0; count < INSPECT_TARGETS_MAX; count++) {
        cleanup_free char *name = xasprintf(INSPECT_TARGET "%zu", count);
        const char *target = strlist_lookup(request, name);

        if (!target)
            break;
        probes[count] = (struct probe){.round = &round};
        start_probe(&probes[count], login, target, timeout_of(request));
    }
    while (round.running)
        loop_run(round.loop);
    for (size_t i = 0; i < count; i++)
        strlist_add(reply, xasprintf(INSPECT_ERROR "=%d", -probes[i].rc));
}

/* ---- Requests ---- */

static void handle(const struct strlist *request, struct strlist *reply)
{
    const char *task = strlist_lookup(request, INSPECT_TASK);
    cleanup_login struct login login = {};

    login_open(&login, request);
    if (str_eq(task, INSPECT_TASK_COMPARE))
        compare(request, &login, reply);
    else if (str_eq(task, INSPECT_TASK_SYNC))
        copy(request, &login, reply);
    else if (str_eq(task, INSPECT_TASK_UPSTREAM))
        examine_upstream(request, &login, reply);
    else if (str_eq(task, INSPECT_TASK_COMMAND))
        run_command(request, &login, reply);
    else if (str_eq(task, INSPECT_TASK_FILES))
        compare_with_files(request, &login, reply);
    else if (str_eq(task, INSPECT_TASK_PROBE))
        probe_all(request, &login, reply);
}

int main(int argc, char **argv)
{
    if (argc != 1 || isatty(STDIN_FILENO)) {
        fputs("usage: redis-inspect\nThis program is started by redis-watch and redis-ha.\n",
              stderr);
        return 2;
    }
    unprivileged_serve(handle);
}
