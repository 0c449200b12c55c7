// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Stops a Sentinel that is using our port, so that ours can replace it. The process is identified
 * by its listening socket. If it is the main process of a systemd service, the service is stopped,
 * because systemd would otherwise restart it.
 */
#include "agents/sentinel/server/sentinel.h"

#include "lib/base/log.h"
#include "lib/process/listeners.h"
#include "lib/process/run.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <string.h>

/* ---- the primaries that it monitors ---- */

/* Finds the address on which the port is bound. Connecting to 0.0.0.0 or :: reaches this host. */
static void find_address(int port, char host[HOST_SIZE])
{
    cleanup_listeners struct listeners listeners = {};

    (void)listeners_read(&listeners);
    for (size_t i = 0; i < listeners.count; i++)
        if (listeners.listener[i].port == port)
            snprintf(host, 256, "%s", listeners.listener[i].address);
}

/*
 * Sets *names to a comma-separated list, possibly empty, of the primaries that the running Sentinel
 * monitors and ours would not. Returns 0, or -errno with *problem set. The caller frees both.
 */
static int find_extra_primaries(const struct sentinel_server *server,
                                const struct sentinel_redis *redis, const struct redis_conf *config,
                                char **names, char **problem)
{
    bool has_own_tls = redis_conf_number(config, "tls-port", 0, 65535, 0) == server->params->port;
    cleanup_tls_files struct redis_tls_files files = {};
    char host[HOST_SIZE] = "";
    const struct redis_endpoint endpoint = {
        .host = host,
        .port = (int)server->params->port,
        .username = redis->credentials.sentinel_username,
        .password = redis->credentials.sentinel_password,
        .tls = has_own_tls || redis->uses_tls ? &files : nullptr,
        .user = &server->privileges,
    };
    struct sentinel_entry entries[SENTINEL_ENTRIES_MAX];
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist extra = {}, reply = {};
    size_t count;
    int rc;

    redis_tls_files_find(has_own_tls ? config : redis->conf, &server->privileges, nullptr, nullptr,
                         nullptr, false, &files);
    find_address(endpoint.port, host);
    rc = redis_client_open(&endpoint, sentinel_deadline(server), &client, problem);
    if (rc)
        return rc;
    rc = redis_command_args(client, sentinel_deadline(server), &reply, "SENTINEL", "MASTERS");
    if (rc)
        *problem = xstrdup(redis_client_failure(client, rc));
    count = sentinel_entries_read(&reply, entries, ARRAY_SIZE(entries));
    for (size_t i = 0; i < count; i++)
        if (!str_eq(entries[i].name, server->params->master_name) &&
            !strlist_contains(redis_conf_monitored_names(config), entries[i].name))
            strlist_add(&extra, xstrdup(entries[i].name));
    *names = strlist_join((const char *const *)extra.item, ", ", ", ");
    return rc;
}

/* ---- stopping it ---- */

static enum ocf_exit stop_process(const struct sentinel_server *server, const struct proc_id *id)
{
    cleanup_free char *unit = server_unit(id->pid, sentinel_deadline(server));
    const char *const stop[] = {"systemctl", "stop", unit, nullptr};
    cleanup_run struct run_result result = {};

    log_notice("Stopping the running Sentinel (PID %d%s%s) to start this resource's instance",
               (int)id->pid, unit ? ", unit " : "", unit ? unit : "");
    if (unit)
        (void)run_program(stop, server->context->deadline, &result);
    return sentinel_terminate(server, id);
}

/* Returns true if the process runs our executable as our user, and no other resource manages it. */
static bool is_replaceable(const struct sentinel_server *server, const struct proc_id *id)
{
    if (!proc_runs_binary(id, server->binary) || !proc_is_owned_by(id, server->privileges.uid))
        return false;
    return !server_is_claimed(server->context, id);
}

static enum ocf_exit report_query_failure(int port, const char *problem)
{
    return ocf_fail(OCF_ERR_GENERIC,
                    "port %d is in use; stop that Sentinel, or set its sentinel_password in "
                    "auth_file: %s",
                    port, problem);
}

enum ocf_exit sentinel_stop_foreign(const struct sentinel_server *server,
                                    const struct sentinel_redis *redis,
                                    const struct redis_conf *config)
{
    int port = (int)server->params->port;
    cleanup_free char *names = nullptr, *problem = nullptr;
    struct proc_id id;
    bool is_ours;
    int rc = listener_owner(nullptr, nullptr, port, server->binary, &id);

    if (rc == -ENOENT || rc == -ESRCH) /* The port is free, or its owner has just been killed. */
        return OCF_SUCCESS;
    if (rc)
        return report_query_failure(port, strerror(-rc));
    if (!is_replaceable(server, &id))
        return ocf_fail(OCF_ERR_GENERIC, "port %d is in use by PID %d (%s); expected a free port",
                        port, (int)id.pid, id.exe);
    is_ours = id.pid == server->process.pid;
    if (is_ours && *server->self.id) /* It runs with the configuration that we generated. */
        return stop_process(server, &id);
    rc = find_extra_primaries(server, redis, config, &names, &problem);
    if (rc && !is_ours)
        return report_query_failure(port, problem ? problem : strerror(-rc));
    if (!rc && *names)
        return ocf_fail(OCF_ERR_ARGS,
                        "The Sentinel on port %d also monitors %s; expected matching `sentinel "
                        "monitor` lines in the config file",
                        port, names);
    return stop_process(server, &id);
}
