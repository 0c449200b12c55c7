// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Describes the local HAProxy, and polls it.
 */
#include "agents/haproxy/server/server.h"

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/str.h"
#include "lib/process/run.h"
#include <errno.h>

char *haproxy_socket(const struct ocf_context *context)
{
    return xasprintf("%s/stats.sock", context->run_dir);
}

/*
 * Pacemaker's environment is not inherited, so that HAProxy gets the same variables whether the
 * agent or haproxy-watch starts it.
 */
void haproxy_server_open(struct haproxy_server *server, const struct ocf_context *context,
                         const struct haproxy_params *params)
{
    *server = (struct haproxy_server){.context = context, .params = params};
    server->binary = params->binary ? params->binary : run_find_program("haproxy");
    strlist_add(&server->environment, xstrdup("PATH=/usr/sbin:/usr/bin:/sbin:/bin"));
    if (params->environment)
        strlist_split(params->environment, &server->environment);
    server->global_config = xasprintf("%s/haproxy.cfg", context->run_dir);
    server->backends_config = xasprintf("%s/" BACKENDS_FILE, context->run_dir);
    server->log_path = xasprintf("%s/haproxy.log", context->run_dir);
    server->socket = haproxy_socket(context);
}

void haproxy_server_close(struct haproxy_server *server)
{
    strlist_clear(&server->environment);
    free(server->global_config);
    free(server->backends_config);
    free(server->log_path);
    free(server->socket);
    free(server->service_problem);
}

/*
 * Returns the reason why clients cannot connect to a healthy HAProxy, or NULL. The caller frees it.
 */
static char *find_connectivity_problem(const struct haproxy_server *server)
{
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(server->context->run_dir);

    if (instance.unbound_vip)
        return xasprintf("HAProxy does not listen on the virtual IP %s; use `bind :::PORT v4v6`",
                         instance.unbound_vip);
    return server->judgment.verdict >= VIP_BLOCKED ? xstrdup(server->judgment.reason) : nullptr;
}

int haproxy_poll(struct haproxy_server *server, struct deadline deadline, const char *last)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_free char *reply = nullptr;
    bool is_pending, stays_degraded;
    int rc = haproxy_request(server->socket, "show info;show stat", deadline, &reply);

    if (rc)
        return rc;
    server->worker = haproxy_worker_pid(reply);
    if (!server->worker)
        return -EAGAIN;
    rc = haproxy_stat_read(reply, &stat);
    if (rc)
        return rc;
    server->limit = haproxy_limit_reached(reply, &stat);
    free(server->service_problem);
    server->service_problem = haproxy_service_problem(&stat, server->params->backend, &is_pending);
    server->judgment = vip_judgment_read(server->context->run_dir);
    server->is_unreachable = false;
    if (!server->service_problem) {
        server->service_problem = find_connectivity_problem(server);
        server->is_unreachable = server->service_problem != nullptr;
    }
    stays_degraded = is_pending && str_eq(last, "degraded");
    server->status = server->service_problem || stays_degraded ? "degraded" : "up";
    return 0;
}
