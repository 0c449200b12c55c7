// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-selfcheck RESOURCE NODE: what this node knows of itself, a line NAME=VALUE for each fact
 * (common/redis/selfcheck.c). What may hang comes last. cli/check_node.c judges, and has the words.
 * A setting in tell_settings() is compared between nodes only if look_alike() in
 * cli/check_cluster.c names it. A unit in tell_units() needs a line in look_units() of
 * cli/check_node.c.
 */
#include "cli/facts.h"
#include "common/helper.h"
#include "common/process.h"
#include "common/redis/last_save.h"
#include "common/redis/probe.h"
#include "common/redis/server.h"
#include "common/redis/state_files.h"
#include "common/redis/watch_client.h"
#include "common/state_file.h"
#include "config.h"
#include "lib/corosync/nodes.h"
#include "lib/process/run.h"
#include "lib/redis/tls_check.h"
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#define ANSWER_MS 500
#define PEER_MS   1200 /* a lost SYN is sent again after a second */
#define TOOL_MS   2000

/* Takes the value over. NULL: nothing is wrong. */
static void tell_text(const char *name, char *value)
{
    if (value)
        str_one_line(value);
    printf("%s=%s\n", name, value ? text_own(value) : "");
}
#define tell(name, ...) tell_text(name, xasprintf(__VA_ARGS__))

/* ---- the machine ---- */

static void tell_machine(void)
{
    cleanup_free char *overcommit = NULL;
    cleanup_free char *processor = NULL;

    tell("clock", "%" PRId64, (int64_t)time(NULL));
    tell("memory", "%" PRId64, (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
    if (file_read("/proc/sys/vm/overcommit_memory", 16, &overcommit) == 0)
        tell("overcommit", "%d", atoi(overcommit));
    if (file_read("/proc/cpuinfo", 1 << 24, &processor) == 0 && strstr(processor, " hypervisor"))
        tell("virtual", "1");
}

/* One of systemctl's blocks, a line for each property. */
static void tell_unit(const char *block)
{
    cleanup_strlist struct strlist unit = {0};
    const char *id, *state, *file;

    strlist_split(block, &unit);
    id = strlist_lookup(&unit, "Id");
    state = strlist_lookup(&unit, "ActiveState");
    file = strlist_lookup(&unit, "UnitFileState");
    if (id && state && file && !str_eq(file, "masked") &&
        (str_starts(file, "enabled") || str_eq(state, "active")))
        printf("unit.%.*s=%s\n", (int)strcspn(id, "."), id, state);
}

/* Of what Pacemaker starts. */
static void tell_units(void)
{
    static const char *const ask[] = {"systemctl",
                                      "show",
                                      "--property=Id,ActiveState,UnitFileState",
                                      "redis-server.service",
                                      "redis.service",
                                      "valkey-server.service",
                                      "valkey.service",
                                      "redis-sentinel.service",
                                      "valkey-sentinel.service",
                                      "haproxy.service",
                                      NULL};
    cleanup_run struct run_result result = {0};
    char *block;

    if (run_program(ask, deadline_in(TOOL_MS), &result) == 0 && !result.exit_code)
        for (const char *rest = result.output; (block = str_paragraph(&rest)); free(block))
            tell_unit(block);
}

/* ---- the server that runs ---- */

static void tell_version(const char *info)
{
    static const char *const names[] = {"\nvalkey_version:", "\nredis_version:"};
    const char *found = NULL;

    for (size_t i = 0; !found && i < ARRAY_SIZE(names); i++) {
        found = strstr(info, names[i]);
        if (found)
            tell("same.version", "%.*s", (int)strcspn(found + strlen(names[i]), "\r\n"),
                 found + strlen(names[i]));
    }
}

static void tell_saves(struct redis_client *client, const struct redis_info *info)
{
    cleanup_strlist struct strlist reply = {0};

    if (redis_command_args(client, deadline_in(ANSWER_MS), &reply, "CONFIG", "GET", "save") == 0)
        tell("saves", "%d", info->aof_enabled || !str_is_empty(redis_field(&reply, "save")));
}

/* ---- The save at the next stop (cli/save_fit.c evaluates these facts) ---- */

/* Returns the running server's value of a setting, or NULL if the server does not report it. */
static const char *running_setting(struct redis_client *client, const char *name)
{
    cleanup_strlist struct strlist reply = {0};

    if (redis_command_args(client, deadline_in(ANSWER_MS), &reply, "CONFIG", "GET", name) < 0)
        return NULL;
    return text_own(xstrdup(redis_field(&reply, name)));
}

static bool aof_has_failed(const struct redis_info *info)
{
    return str_eq(info->aof_write_status, "err") || str_eq(info->aof_rewrite_status, "err");
}

/*
 * After a full sync or `appendonly yes`, the append-only file lacks data until it has been
 * rewritten. INFO does not tell that from a routine rewrite, but since Redis 7 only this rewrite
 * collects new writes in a temporary file. With older servers every rewrite counts.
 */
static bool aof_is_incomplete(const struct redis_server *server, struct redis_client *client,
                              const struct redis_info *info)
{
    const char *dir = running_setting(client, "dir");
    const char *subdir = running_setting(client, "appenddirname");
    const char *name = running_setting(client, "appendfilename");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    struct stat file;

    if (!info->aof_rewriting)
        return info->aof_rewrite_due;
    if (!dir || !subdir || !name)
        return true;
    return stat(text_format("%s/%s/temp-%s.incr", dir, subdir, name), &file) == 0 ||
           errno != ENOENT;
}

/* Returns true if a stop has to write the whole dataset. This mirrors send_shutdown() in stop.c. */
static bool stop_needs_save(const struct redis_server *server, struct redis_client *client,
                            const struct redis_info *info)
{
    if (info->aof_enabled)
        return aof_has_failed(info) || aof_is_incomplete(server, client, info);
    return !str_eq(running_setting(client, "save"), "") ||
           (server->conf && redis_conf_is_persistent(server->conf));
}

/* Redis writes the new RDB file before it removes the old one, so it needs that space again. */
static bool lacks_space_for_save(const struct redis_server *server, struct redis_client *client)
{
    const char *dir = running_setting(client, "dir");
    const char *name = running_setting(client, "dbfilename");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    struct statvfs disk;
    struct stat file;

    if (!dir || !name || statvfs(dir, &disk) < 0)
        return false;
    if (stat(text_format("%s/%s", dir, name), &file) < 0)
        file.st_size = 0;
    return (uint64_t)disk.f_bavail * disk.f_frsize <= (uint64_t)file.st_size;
}

static bool save_would_fail(const struct redis_server *server, struct redis_client *client,
                            const struct redis_info *info)
{
    if (info->aof_enabled)
        return aof_has_failed(info);
    return str_eq(info->rdb_save_status, "err") || lacks_space_for_save(server, client);
}

/* Returns a lower bound: the age of a save in progress, or the configured delay for all keys. */
static int64_t least_save_ms(struct redis_client *client, const struct redis_info *info)
{
    const char *delay = running_setting(client, "rdb-key-save-delay");
    int64_t delay_us = delay ? atoi(delay) : 0;

    return MAX(MAX(info->rdb_current_duration_s, 0) * 1000, delay_us * info->keys / 1000);
}

static void report_last_save(const struct redis_server *server, const struct redis_info *info)
{
    struct last_save last = last_save_update(server->context, info);

    if (last.duration_s < 0)
        return;
    tell("save.last-s", "%" PRId64, last.duration_s);
    tell("save.last-bytes", "%" PRId64, last.bytes);
}

static void report_save(const struct redis_server *server, struct redis_client *client,
                        const struct redis_info *info)
{
    tell("save.needed", "%d", stop_needs_save(server, client, info));
    tell("save.fails", "%d", save_would_fail(server, client, info));
    tell("save.least-ms", "%" PRId64, least_save_ms(client, info));
    report_last_save(server, info);
    tell("save.bytes", "%" PRId64, info->memory_used);
}

/*
 * A server may refuse us, for example because redis.conf already has a new password. A restart is
 * the remedy for that, so the size of its process stands in for the size of the dataset.
 */
static void report_save_without_login(const struct redis_server *server)
{
    cleanup_free char *statm = NULL;
    struct proc_id process;
    int64_t pages;

    if (server_recorded(server->context, &process) != PROC_ALIVE ||
        file_read(text_format("/proc/%d/statm", (int)process.pid), 256, &statm) < 0 ||
        sscanf(statm, "%*s %" SCNd64, &pages) != 1)
        return;
    tell("save.needed", "1");
    report_last_save(server, NULL);
    tell("save.bytes", "%" PRId64, pages * sysconf(_SC_PAGESIZE));
}

static void print_running_bind(struct redis_client *client)
{
    cleanup_strlist struct strlist reply = {0};

    if (redis_command_args(client, deadline_in(ANSWER_MS), &reply, "CONFIG", "GET", "bind") == 0)
        tell_text("running-bind", xstrdup(redis_field(&reply, "bind")));
}

static void tell_running(const struct redis_server *server)
{
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    cleanup_strlist struct strlist reply = {0};
    struct redis_info info;

    if (redis_client_open(&server->endpoint, deadline_in(ANSWER_MS), &client, &problem) < 0 ||
        redis_command_args(client, deadline_in(ANSWER_MS), &reply, "INFO") < 0 ||
        redis_info_parse(reply.item[0], &info) < 0) {
        report_save_without_login(server);
        return;
    }
    tell_version(reply.item[0]);
    tell("data", "%" PRId64, info.memory_used);
    tell("limit", "%" PRId64, info.memory_limit);
    tell_saves(client, &info);
    report_save(server, client, &info);
    print_running_bind(client);
    tell_text("restart",
              redis_data_changes(server, &(struct redis_view){.client = client,
                                                              .state = info.loading ? REDIS_LOADING
                                                                                    : REDIS_REPLICA,
                                                              .info = info}));
    tell_text("right", redis_missing_permission(server, deadline_in(ANSWER_MS)));
}

/* ---- redis.conf ---- */

static void tell_disk(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    const char *dir = redis_conf_value(server->conf, "dir");
    struct statvfs disk;

    if (dir && *dir == '/' && statvfs(dir, &disk) == 0)
        tell("disk", "%" PRIu64 " %" PRIu64 " %s", (uint64_t)disk.f_bavail * disk.f_frsize,
             (uint64_t)disk.f_blocks * disk.f_frsize, dir);
}

/* What clients would notice after a failover, with the values that Redis has by itself. */
static void tell_settings(const struct redis_server *server)
{
    static const char *const settings[][2] = {
        {"maxmemory", "0"}, {"maxmemory-policy", "noeviction"}, {"databases", "16"}};

    tell("config", "%s", server->config);
    tell("cli", "%s-cli%s", server_is_valkey(server->binary) ? "valkey" : "redis",
         server->uses_tls ? " --tls" : "");
    tell("port", "%d", server->port);
    tell("priority", "%d", server->priority);
    tell("min-replicas", "%d", server->min_replicas);
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *value = redis_conf_value(server->conf, settings[i][0]);

        tell(text_format("same.%s", settings[i][0]), "%s", value ? value : settings[i][1]);
    }
    tell_disk(server);
}

/* ---- the way to the others ---- */

static const char *name_way(int rc)
{
    if (rc == -EACCES)
        return "refuses";
    if (rc == -ECONNREFUSED)
        return "closed";
    return rc == 0 || redis_client_was_refused(rc) ? "open" : "silent";
}

/* As a replica: by masterauth, or what the auth_file has for it. */
static void tell_peers(const struct redis_server *server, const struct report *report)
{
    for_each_node (peer, report) {
        const struct redis_endpoint endpoint = {
            .host = peer->host,
            .port = peer->port,
            .username = server->credentials.replication_username,
            .password = server->credentials.replication_password,
            .tls = server->uses_tls ? &server->tls_files : NULL,
        };
        cleanup_free char *problem = NULL;
        cleanup_redis_client struct redis_client *client = NULL;
        int rc;

        if (!*peer->host || str_eq(peer->name, report->node))
            continue;
        rc = redis_client_open(&endpoint, deadline_in(PEER_MS), &client, &problem);
        tell(text_format("way.%s", peer->name), "%s %s %d", name_way(rc), peer->host, peer->port);
    }
}

/* HAPROXY BACKEND: haproxy-watch has noted that it leads to replicas too. */
static void tell_mixed(void)
{
    glob_t notes = {0};

    (void)glob(HAPROXY_RUN_DIRS "*/mixed", 0, NULL, &notes);
    for (size_t i = 0; i < notes.gl_pathc; i++) {
        const char *path = notes.gl_pathv[i], *name = path + strlen(HAPROXY_RUN_DIRS);
        cleanup_free char *backend = NULL;

        if (file_read(path, 256, &backend) == 0)
            tell("mixed", "%.*s %s", (int)strcspn(name, "/"), name, backend);
    }
    globfree(&notes);
}

/* ---- its next start ---- */

/* The reason goes to standard error, as an agent's. */
static void tell_start(struct redis_server *server)
{
    cleanup_free char *problem = NULL;

    if (str_eq(server->address, "127.0.0.1") && redis_server_locate(server, &problem) < 0)
        return;
    if (redis_server_validate(server) == OCF_SUCCESS) {
        tell_text("start", redis_data_owner(server, false));
        tell_text("shared", redis_data_owner(server, true));
    } else if (server->auth_error == -EPERM) {
        /* The remedy is chown and chmod, which another user must not be able to redirect. */
        if (path_is_root_controlled(server->params->auth_file))
            tell_text("auth-file", NULL);
    } else if (server->conf &&
               redis_conf_bind(server->conf, server->address) == REDIS_BIND_MISSING) {
        tell("bind", "%s %s", text_own(redis_conf_bind_text(server->conf)), server->address);
    }
}

/* ---- all ---- */

/* Returns why the files on disk are faulty, or NULL. The caller frees the text. */
static char *test_certificates(const struct redis_server *server, const struct proc_id *process)
{
    cleanup_tls_renewal struct tls_renewal renewal = {0};
    struct tls_test test = {.server = &renewal.server, .client = &renewal.client};
    char *problem = NULL;

    tls_renewal_open(&renewal, server->conf, &server->privileges, server->endpoint.host,
                     server->endpoint.port);
    renewal.loaded_ca_file = redis_tls_ca_copy(server->context, &renewal.client);
    test.verifies_client = renewal.verifies_client;
    /* A restart would not wait for the files to settle. */
    if (tls_renewal_check(&renewal, (int64_t)proc_age_ms(process), &problem) == TLS_SETTLING)
        (void)tls_test_locally(&test, &problem);
    return problem;
}

static void tell_refused_certificates(const struct redis_server *server)
{
    char *refusal = certificate_refusals(server->context->run_dir);
    struct proc_id process;

    /* redis-watch may not be running, or may not have tested the files yet. */
    if (!refusal && server->uses_tls && server_recorded(server->context, &process) == PROC_ALIVE)
        refusal = test_certificates(server, &process);
    tell_text("certificate-unfit", refusal);
}

static void tell_redis(const struct ocf_context *context, const struct redis_params *params)
{
    cleanup_redis_server struct redis_server server = {0};
    struct report report = {0};
    struct nodes nodes;

    redis_server_open(&server, context, params);
    if (server.conf)
        tell_settings(&server);
    tell_running(&server);
    if (report_query(context->instance, REPORT_NOW, deadline_in(ANSWER_MS), &report) < 0)
        report.node_count = 0;
    tell_refused_certificates(&server);
    if (report.certificate_s)
        tell("certificate-end", "%" PRIu64 " %s", report.certificate_s, report.certificate);
    if (report.ticks_since_s)
        tell("ticks", "%" PRId64 " %" PRId64, (int64_t)time(NULL) - (int64_t)report.ticks_since_s,
             report.late_ms);
    tell_mixed();
    tell_start(&server);
    if (nodes_read(&nodes) == 0)
        tell("ring-change", "%" PRIu32 " %" PRIu32, nodes.ring_change_ms, nodes.token_ms);
    tell_units();
    tell_peers(&server, &report);
}

int main(int argc, char **argv)
{
    struct redis_params params = {0};
    struct ocf_context context;

    if (argc != 3) {
        fputs("usage: redis-selfcheck RESOURCE NODE\nFor `redis-ha check`.\n", stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    context = helper_context("redis", argv[1], argv[2]);
    context.deadline = deadline_in(SELFCHECK_MS);
    tell("same.redis-ha", "%s", PACKAGE_VERSION);
    tell_machine();
    if (helper_params_read(&context, redis_param_table, &params) == 0)
        tell_redis(&context, &params);
    tell_text("end", NULL);
    return 0;
}
