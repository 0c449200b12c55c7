// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-selfcheck RESOURCE NODE prints what only this node can find out about itself, as one line
 * NAME=VALUE per fact. selfcheck.def lists them. Steps that may hang come last, because the program
 * is killed after SELFCHECK_MS.
 */
#include "agents/redis/selfcheck/private.h"

#include "agents/redis/selfcheck/persist.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/corosync/votes.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/messages/config_save.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/redis_resource/running/config_history.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/tls_copies.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/resource/versions.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/memory.h"
#include "lib/process/run.h"
#include "lib/process/sandbox.h"
#include "lib/redis/tls_check.h"
#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>

constexpr int PEER_MS = 1200; /* A lost SYN is retransmitted after a second. */
constexpr int TOOL_MS = 2000;

/* ---- The machine ---- */

static void report_machine(void)
{
    int64_t overcommit = kernel_setting("vm/overcommit_memory");
    cleanup_free char *cpuinfo = nullptr;

    SELFCHECK_PRINT(clock_s, time(nullptr));
    SELFCHECK_PRINT(memory_bytes, memory_limit(getpid()));
    if (overcommit >= 0)
        SELFCHECK_PRINT(overcommit, overcommit);
    if (file_read("/proc/cpuinfo", 1 << 24, &cpuinfo) == 0 && strstr(cpuinfo, " hypervisor"))
        SELFCHECK_PRINT(is_virtual, true);
}

/*
 * Returns true if a unit with this MainPID is known to run no server of a Redis resource. An active
 * unit without one, such as that of an init script, may run any.
 */
static bool is_unmanaged(const struct ocf_context *context, const char *main_pid, bool is_active)
{
    struct proc_id id;
    int64_t pid;

    if (!main_pid || parse_int64(main_pid, 0, INT32_MAX, &pid))
        return false;
    if (!pid)
        return !is_active;
    return proc_identify((pid_t)pid, &id) == 0 && !server_is_managed(context, &id);
}

/*
 * Reports a unit if it is enabled or active. `block` has one line per property. The value is the
 * unit's state, or "unmanaged" if it is running and can be stopped without harm to the cluster.
 */
static void report_unit(const struct ocf_context *context, const char *block)
{
    cleanup_strlist struct strlist unit = {};
    const char *id, *state, *file;

    strlist_split(block, &unit);
    id = strlist_lookup(&unit, "Id");
    state = strlist_lookup(&unit, "ActiveState");
    file = strlist_lookup(&unit, "UnitFileState");
    if (!id || !state || !file || str_eq(file, "masked"))
        return;
    if (!str_starts(file, "enabled") && !str_eq(state, "active"))
        return;

    bool is_stopped = str_eq(state, "inactive") || str_eq(state, "failed");

    if (!is_stopped &&
        is_unmanaged(context, strlist_lookup(&unit, "MainPID"), str_eq(state, "active")))
        state = "unmanaged";
    SELFCHECK_PRINT(unit_state, state, .subject = text_format("%.*s", (int)strcspn(id, "."), id));
}

/* Returns true if systemctl is missing or has refused because this machine has another init. */
static bool lacks_systemd(int rc, const struct run_result *result)
{
    if (access("/run/systemd/system", F_OK) == 0) /* This is the test of sd_booted(3). */
        return false;
    return rc == -ENOENT || (!rc && strstr(result->output, "booted with systemd"));
}

/* Asks for the units of all services that Pacemaker may manage. Returns what run_program() does. */
static int query_units(struct run_result *result)
{
    cleanup_strlist struct strlist argv = {};

    strlist_append(&argv, "systemctl", "show", "--property=Id,ActiveState,UnitFileState,MainPID",
                   nullptr);
    for_each_product (product)
        strlist_append(&argv, product->server_units[0], product->server_units[1],
                       product->sentinel_unit, nullptr);
    strlist_append(&argv, "haproxy", nullptr);
    return run_program((const char *const *)argv.item, deadline_in(TOOL_MS), result);
}

static void report_units(const struct ocf_context *context)
{
    cleanup_run struct run_result result = {};
    int rc = query_units(&result);
    char *block;

    if (!rc && !result.exit_code && strstr(result.output, "ActiveState=")) {
        for (const char *rest = result.output; (block = str_paragraph(&rest)); free(block))
            report_unit(context, block);
        return;
    }
    if (lacks_systemd(rc, &result))
        return;
    if (rc || result.exit_code)
        SELFCHECK_PRINT(units_failure, text_own(run_describe_failure("systemctl", rc, &result)));
    else
        SELFCHECK_PRINT(units_failure, "systemctl printed output that cannot be parsed");
}

/* ---- The installed programs ---- */

static void report_program(enum software software, const char *program,
                           const struct privileges *user)
{
    const char *version = text_own(software_query_version(software, program, user));

    if (version)
        SELFCHECK_PRINT(version, version, .subject = software_name(software));
}

/* Returns the parameter `binary` of a resource whose run directory matches, or NULL if none. */
static const char *configured_binary(const char *pattern)
{
    const char *binary = nullptr;
    glob_t files = {};

    (void)glob(text_format("%s/watch.params", pattern), 0, nullptr, &files);
    for (size_t i = 0; !binary && i < files.gl_pathc; i++)
        binary = text_own(helper_params_value(files.gl_pathv[i], "binary"));
    globfree(&files);
    return binary;
}

/* `haproxy` is the ID of that resource, or empty. Only the VRRP agent creates its directory. */
static void report_programs(const char *haproxy)
{
    report_program(SOFTWARE_PACEMAKER, nullptr, nullptr);
    report_program(SOFTWARE_HAPROXY,
                   configured_binary(text_format(HAPROXY_RUN_DIRS "%s", *haproxy ? haproxy : "*")),
                   nullptr);
    if (access(RHA_RUN_DIR "/vrrp", F_OK) == 0)
        report_program(SOFTWARE_KEEPALIVED, configured_binary(RHA_RUN_DIR "/vrrp/*"), nullptr);
}

/* ---- The running server ---- */

static void report_version(const char *info)
{
    static const char *const names[] = {"\nvalkey_version:", "\nredis_version:"};
    const char *found = nullptr;

    for (size_t i = 0; !found && i < ARRAY_SIZE(names); i++) {
        found = strstr(info, names[i]);
        if (found)
            SELFCHECK_PRINT(server_version,
                            text_format("%.*s", (int)strcspn(found + strlen(names[i]), "\r\n"),
                                        found + strlen(names[i])));
    }
}

static void report_persistence(struct redis_client *client, const struct redis_info *info)
{
    cleanup_strlist struct strlist reply = {};

    if (redis_command_args(client, deadline_in(RESPONSE_MS), &reply, "CONFIG", "GET", "save") == 0)
        SELFCHECK_PRINT(persists, info->aof_enabled || !str_is_empty(redis_field(&reply, "save")));
}

static void report_running_bind(struct redis_client *client)
{
    cleanup_strlist struct strlist reply = {};

    if (redis_command_args(client, deadline_in(RESPONSE_MS), &reply, "CONFIG", "GET", "bind") == 0)
        SELFCHECK_PRINT(running_bind, redis_field(&reply, "bind"));
}

static void report_default_user(struct redis_client *client)
{
    cleanup_secrets struct strlist user = {};
    int is_admin = redis_default_user_is_admin(client, deadline_in(RESPONSE_MS));

    if (is_admin < 0 ||
        redis_command_args(client, deadline_in(RESPONSE_MS), &user, "ACL", "GETUSER", "default"))
        return;
    SELFCHECK_PRINT(default_is_admin, is_admin && strlist_contains(&user, "on"));
}

static const char *find_drift(const struct redis_server *server, struct redis_client *client,
                              const struct redis_info *info)
{
    const struct redis_view view = {
        .client = client, .state = info->loading ? REDIS_LOADING : REDIS_REPLICA, .info = *info};

    return text_own(redis_data_changes(server, &view));
}

static void report_running_server(const struct redis_server *server, bool is_background,
                                  struct server_state *state)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    cleanup_strlist struct strlist reply = {};
    struct redis_info info;
    int rc = redis_client_open(&server->endpoint, deadline_in(RESPONSE_MS), &client, &problem);

    if (!rc)
        rc = redis_command_info(client, deadline_in(RESPONSE_MS), &reply);
    /* A slow server may still have settings that a restart would revert. */
    if (rc == -ETIMEDOUT)
        SELFCHECK_PRINT(comparison_failure, "the query has timed out");
    if (rc || redis_info_parse(reply.item[0], &info) < 0) {
        report_save_without_login(server);
        return;
    }
    report_version(reply.item[0]);
    SELFCHECK_PRINT(used_bytes, info.memory_used);
    SELFCHECK_PRINT(limit_bytes, info.memory_limit);
    report_persistence(client, &info);
    report_save(server, client, &info);
    report_running_bind(client);
    report_running_settings(client, deadline_in(RESPONSE_MS));
    report_misread_output(client, reply.item[0], deadline_in(RESPONSE_MS));
    state->responds = true;
    state->drift_reason = find_drift(server, client, &info);
    SELFCHECK_PRINT(drift_reason, state->drift_reason);
    SELFCHECK_PRINT(permission_reason,
                    text_own(redis_missing_permission(server, deadline_in(RESPONSE_MS))));
    if (!is_background)
        report_default_user(client);
    /* Listing thousands of clients delays all, and with gate_only can only lead to a warning. */
    if (is_background && server->params->gate_only)
        return;
    if (server->params->synchronous && info.role != REDIS_ROLE_REPLICA)
        report_direct_clients(server, client, deadline_in(RESPONSE_MS));
}

/* ---- redis.conf ---- */

static void report_disk(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    const char *dir = redis_conf_value(server->conf, "dir");
    struct statvfs disk;

    if (dir && *dir == '/' && statvfs(dir, &disk) == 0)
        SELFCHECK_PRINT(disk_free_bytes, (int64_t)disk.f_bavail * disk.f_frsize,
                        .disk_bytes = (int64_t)disk.f_blocks * disk.f_frsize, .disk_dir = dir);
}

/* Reports what the kernel lacks for the sandbox, if that is turned on. */
static void report_sandbox(const struct redis_server *server)
{
    if (server->params->sandbox)
        SELFCHECK_PRINT(sandbox_lacks, text_format("%s%s", sandbox_has_seccomp() ? "" : "seccomp ",
                                                   sandbox_has_landlock() ? "" : "landlock"));
}

static const char *configured(const struct redis_server *server, const char *name,
                              const char *default_value)
{
    const char *value = redis_conf_value(server->conf, name);

    return value ? value : default_value;
}

static void report_settings(const struct redis_server *server)
{
    SELFCHECK_PRINT(config_file, server->config);
    SELFCHECK_PRINT(cli, product_client(product_of(server->binary)));
    if (server->credentials.username && !str_eq(server->credentials.username, ADMIN_USER))
        SELFCHECK_PRINT(has_own_user, true);
    if (str_eq(server->auth_file, ADMIN_AUTH_FILE))
        SELFCHECK_PRINT(has_admin_auth, true);
    SELFCHECK_PRINT(user, server_user(server->params->user, server->binary));
    SELFCHECK_PRINT(port, server->port);
    SELFCHECK_PRINT(priority, server->priority);
    SELFCHECK_PRINT(min_replicas, server->min_replicas);
    if (server->priority != 0 && redis_conf_equals(server->conf, "replica-priority", "0"))
        SELFCHECK_PRINT(rewritten_priority, 0);
    if (server->min_replicas != 1 &&
        redis_conf_equals(server->conf, "min-replicas-to-write", "1") &&
        !redis_conf_equals(server->conf, "min-replicas-max-lag", "0"))
        SELFCHECK_PRINT(rewritten_min_replicas, 1);
    /* Clients would notice if these differed between nodes. */
    SELFCHECK_PRINT(maxmemory, configured(server, "maxmemory", "0"));
    SELFCHECK_PRINT(maxmemory_policy, configured(server, "maxmemory-policy", "noeviction"));
    SELFCHECK_PRINT(databases, configured(server, "databases", "16"));
    SELFCHECK_PRINT(durable, aof_settings_are_durable(server));
    report_sandbox(server);
    report_disk(server);
}

/* ---- The other servers, and HAProxy ---- */

/* Converts the result of a connection attempt to its keyword in the self-check format. */
static const char *peer_result(int rc)
{
    if (rc == -EACCES)
        return "auth-failed";
    if (rc == -ECONNREFUSED)
        return "closed";
    return rc == 0 || redis_client_was_refused(rc) ? "open" : "silent";
}

/*
 * Connects to every other server with the credentials that a replica would use. A server that its
 * own node does not confirm is skipped, because another program could be waiting for the password.
 */
static void report_peers(const struct redis_server *server, const struct report *report)
{
    for_each_node (peer, report) {
        const struct redis_endpoint endpoint = {
            .host = peer->host,
            .port = peer->port,
            .username = server->credentials.replication_username,
            .password = server->credentials.replication_password,
            .tls = server->uses_tls ? &server->tls_files : nullptr,
        };
        cleanup_free char *problem = nullptr;
        cleanup_redis_client struct redis_client *client = nullptr;
        int rc;

        if (!*peer->host || str_eq(peer->name, report->node) || !report_has_dataset(peer))
            continue;
        rc = redis_client_open(&endpoint, deadline_in(PEER_MS), &client, &problem);
        SELFCHECK_PRINT(peer_result, peer_result(rc), .peer_host = peer->host,
                        .peer_port = peer->port, .subject = peer->name);
    }
}

/* Reports each backend in which haproxy-watch has found a problem. */
static void report_haproxy_backends(void)
{
    glob_t run_dirs = {};

    (void)glob(HAPROXY_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &run_dirs);
    for (size_t i = 0; i < run_dirs.gl_pathc; i++) {
        const char *run_dir = run_dirs.gl_pathv[i], *name = run_dir + strlen(HAPROXY_RUN_DIRS);
        cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics =
            haproxy_diagnostics_read(run_dir);

        if (diagnostics.mixed)
            SELFCHECK_PRINT(mixed_haproxy, name, .mixed_backend = diagnostics.mixed);
        if (diagnostics.not_holding)
            SELFCHECK_PRINT(not_holding_haproxy, name,
                            .not_holding_backend = diagnostics.not_holding);
    }
    globfree(&run_dirs);
}

/* ---- Certificates ---- */

/* Returns why the files on disk are faulty, or NULL. The caller frees the text. */
static char *test_certificates(const struct redis_server *server, const struct proc_id *process)
{
    cleanup_tls_renewal struct tls_renewal renewal = {};
    struct tls_test test = {.server = &renewal.server, .client = &renewal.client};
    char *problem = nullptr;

    tls_renewal_open(&renewal, server->conf, &server->privileges, server->endpoint.host,
                     server->endpoint.port);
    renewal.loaded_ca_file = redis_tls_ca_copy(server->context, &renewal.client);
    test.verifies_client = renewal.verifies_client;
    /* A restart would not wait for the files to settle. */
    if (tls_renewal_check(&renewal, (int64_t)proc_age_ms(process), &problem) == TLS_SETTLING)
        (void)tls_test_locally(&test, &problem);
    return problem;
}

static void report_refused_certificates(const struct redis_server *server)
{
    char *refusal = certificate_refusals(server->context->run_dir);
    struct proc_id process;

    /* redis-watch may not be running, or may not have tested the files yet. */
    if (!refusal && server->uses_tls && server_recorded(server->context, &process) == PROC_ALIVE)
        refusal = test_certificates(server, &process);
    SELFCHECK_PRINT(certificate_problem, text_own(refusal));
}

/* ---- The whole self-check ---- */

static void report_from_watch(const struct report *report)
{
    if (report->certificate_s)
        SELFCHECK_PRINT(certificate_end_s, (int64_t)report->certificate_s,
                        .certificate_file = report->certificate);
    if (report->ticks_since_s)
        SELFCHECK_PRINT(ticks_observed_s, time(nullptr) - (int64_t)report->ticks_since_s,
                        .ticks_late_ms = report->late_ms);
    if (*report->obstacle)
        SELFCHECK_PRINT(early_promotion_obstacle, report->obstacle);
}

/* Also reads the node list, which is left empty if that fails. */
static void report_corosync(struct nodes *nodes)
{
    bool is_connected[NODES_MAX];
    struct votes votes;
    int rc = nodes_read(nodes);

    if (!rc)
        rc = votes_read(nodes, &votes);
    if (rc) {
        SELFCHECK_PRINT(corosync_failure,
                        text_format("the query of Corosync failed: %s", strerror(-rc)));
        nodes->count = 0;
        return;
    }
    SELFCHECK_PRINT(ring_change_ms, nodes->ring_change_ms, .token_ms = nodes->token_ms);
    SELFCHECK_PRINT(split_brain_setting, votes_split_brain_setting(&votes));
    SELFCHECK_PRINT(quorum, votes.quorum);
    for (size_t i = 0; i < nodes->count; i++)
        SELFCHECK_PRINT(votes, votes.node[i], .subject = nodes->node[i].name);
    rc = nodes_connected(nodes, is_connected);
    if (rc == 0 || rc == -ENOTSUP)
        SELFCHECK_PRINT(knows_link_state, rc == 0);
}

/* Reports how many devices the local fencer has for each other node. It may have to ask them. */
static void report_fence_devices(const struct nodes *nodes, const char *here,
                                 struct deadline deadline)
{
    for (size_t i = 0; i < nodes->count; i++) {
        const char *name = nodes->node[i].name;
        int count;

        if (!*name || str_eq(name, here))
            continue;
        if (fencing_count_devices(name, deadline, &count)) {
            SELFCHECK_PRINT(fence_failure, tool_failure());
            return;
        }
        SELFCHECK_PRINT(fence_devices, count, .subject = name);
    }
}

static void report_storage(const struct redis_server *server)
{
    const char *dir = RHA_STATE_DIR;
    int rc = dir_test_storage(dir);

    if (!rc && server->conf) {
        dir = redis_conf_data_dir(server->conf);
        rc = redis_data_test_storage(server);
    }
    if (rc)
        SELFCHECK_PRINT(storage_problem, text_format("%s: %s", dir, strerror(-rc)));
}

static void report_redis(struct dump *dump, bool is_background)
{
    const struct redis_server *server = &dump->server;
    struct report report = {};
    struct server_state state = {};
    struct nodes nodes;

    config_history_load(&dump->context, &state.history);
    if (server->conf)
        report_settings(server);
    report_running_server(server, is_background, &state);
    if (report_query(dump->context.instance, REPORT_NOW, deadline_in(RESPONSE_MS), &report) < 0)
        report.node_count = 0;
    report_refused_certificates(server);
    report_from_watch(&report);
    report_haproxy_limits(report.haproxy, dump->context.instance);
    report_haproxy_backends();
    if (!report_start(dump, &state) && state.responds)
        report_run_time_changes(server, &state);
    strlist_clear(&state.history);
    report_corosync(&nodes);
    report_units(&dump->context);
    report_peers(server, &report);
    report_gate_ports(&report, PEER_MS);
    report_fence_devices(&nodes, dump->context.node, deadline_in(TOOL_MS));
    report_addresses(deadline_in(TOOL_MS));
    report_storage(server);
    /* These come last, because they run several programs and can only lead to a warning. */
    report_program(SOFTWARE_REDIS, server->binary, &server->privileges);
    report_programs(report.haproxy);
}

static void report_run_directory(void)
{
    struct statvfs disk;

    if (statvfs(RHA_RUN_DIR, &disk) == 0 && disk.f_blocks)
        SELFCHECK_PRINT(run_free_bytes,
                        disk.f_files && !disk.f_ffree ? 0 : (int64_t)disk.f_bfree * disk.f_frsize);
}

static void report_proxy(const struct ocf_context *context)
{
    struct report report = {};
    struct nodes nodes;

    (void)report_query(context->instance, REPORT_NOW, deadline_in(RESPONSE_MS), &report);
    SELFCHECK_PRINT(certificate_problem, text_own(certificate_refusals(context->run_dir)));
    report_haproxy_limits(report.haproxy, context->instance);
    report_haproxy_backends();
    report_corosync(&nodes);
    report_units(context);
    report_gate_ports(&report, PEER_MS);
    report_fence_devices(&nodes, context->node, deadline_in(TOOL_MS));
    report_addresses(deadline_in(TOOL_MS));
    report_programs(report.haproxy);
}

int main(int argc, char **argv)
{
    bool is_background = argc == 4 && str_eq(argv[3], SELFCHECK_BACKGROUND_OPTION);
    bool is_save = argc == 6 && str_eq(argv[3], CONFIG_SAVE_OPTION);
    struct dump dump = {};

    if (argc != 3 && !is_background && !is_save) {
        fputs("Usage: redis-selfcheck RESOURCE NODE [" SELFCHECK_BACKGROUND_OPTION "]\n"
              "       redis-selfcheck RESOURCE NODE " CONFIG_SAVE_OPTION " STEP SOURCE\n"
              "This program is run by redis-watch and `redis-ha check`.\n",
              stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    ocf_complete_path();
    (void)setvbuf(stdout, nullptr, _IOLBF, 0);
    if (is_save)
        return persist_config(argv[1], argv[5], str_eq(argv[4], CONFIG_SAVE_WRITE));
    dump.context = helper_context("redis", argv[1], argv[2]);
    dump.context.deadline = deadline_in(SELFCHECK_MS);
    SELFCHECK_PRINT(package_version, PACKAGE_VERSION);
    report_machine();
    report_run_directory();
    report_outdated_programs(argv[1]);
    /* Corosync may hang, so it is not asked this early where a server has been started. */
    if (!server_has_record(&dump.context) && votes_local_is_proxy()) {
        report_proxy(&dump.context);
    } else if (helper_params_read(&dump.context, redis_param_table, &dump.params) == 0) {
        redis_server_open(&dump.server, &dump.context, &dump.params);
        report_redis(&dump, is_background);
        redis_server_close(&dump.server);
    } else {
        report_start_unverified("the parameters of the resource cannot be read");
    }
    SELFCHECK_PRINT(is_complete, true);
    return 0;
}
