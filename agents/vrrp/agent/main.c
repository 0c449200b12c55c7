// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The actions of ocf:redis-ha:vrrp. An instance is running if its keepalived is, whether or not it
 * holds the virtual IP. In a cluster, keepalived starts in the FAULT state, and vrrp-watch decides
 * when it may leave it.
 */
#include "agents/vrrp/server/keepalived.h"
#include "lib/base/memory.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/routing/vip_clients.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/interfaces.h"
#include <errno.h>
#include <string.h>

constexpr int POLL_MS = 20;
constexpr int RESTART_MS = 3000; /* The time for vrrp-watch to restart keepalived. */
constexpr int HANDOVER_MS = 300; /* keepalived resigns at once, but then sleeps for a second. */
constexpr int ATTRIBUTE_MS = 2000;
constexpr int PRIORITY_MAX = 250;
constexpr int PRIORITY_RANGE = 240;

static enum ocf_exit check_params(const void *values)
{
    const struct vrrp_params *params = values;
    struct router router;

    if (params->haproxy && strpbrk(params->haproxy, "/*?[\\ "))
        return ocf_fail(OCF_ERR_CONFIGURED, "haproxy: \"%s\" is invalid; expected a resource ID",
                        params->haproxy);
    return router_parse(params, &router);
}

static enum ocf_exit resolve(const struct ocf_context *context, const struct vrrp_params *params,
                             struct keepalived *keepalived)
{
    enum ocf_exit outcome = check_params(params);

    *keepalived = (struct keepalived){.context = context, .binary = keepalived_binary(params)};
    if (outcome)
        return outcome;
    outcome = router_resolve(params, &keepalived->router);
    if (outcome)
        return outcome;
    return server_check_root_program(keepalived->binary, "keepalived");
}

static enum ocf_exit vrrp_validate(const struct ocf_context *context, const void *params)
{
    struct keepalived keepalived;

    return resolve(context, params, &keepalived);
}

/* Without vrrp-watch, the node would ignore quorum and HAProxy, so its absence is a failure. */
static enum ocf_exit ensure_helper(const struct ocf_context *context, const void *params)
{
    cleanup_free char *log = helper_path(context, "log");
    char line[REQUEST_LINE_SIZE];

    if (!context->in_cluster || helper_ping(context, line))
        return OCF_SUCCESS;
    helper_launch(context, vrrp_param_table, params, "this node must not hold the virtual IP");
    if (helper_is_running(context))
        return OCF_SUCCESS;
    (void)keepalived_set_eligible(context, false);
    return ocf_fail(OCF_ERR_GENERIC, "vrrp-watch does not start (log: %s)", log);
}

/* Stops whatever an earlier start has left, including its address. Returns 0 or -errno. */
static int clean_up(const struct ocf_context *context)
{
    struct keepalived keepalived = {.context = context};
    int rc = helper_terminate(context);

    if (rc)
        return rc;
    /* Without that file the address is not ours, and may belong to an IPaddr2 resource. */
    if (router_load(context, &keepalived.router))
        keepalived.router = (struct router){};
    rc = keepalived_stop(&keepalived, HANDOVER_MS, context->deadline);
    if (rc)
        return rc;
    keepalived_clear_peers(context);
    (void)router_save(context, nullptr);
    return 0;
}

static enum ocf_exit vrrp_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_free char *log = keepalived_path(context, "log");
    struct proc_id process;
    enum proc_state state = helper_find_server(context, RESTART_MS, &process);

    /* Another node has the address by now, and Pacemaker may call `stop` late or not at all. */
    if (state == PROC_GONE && server_has_record(context))
        (void)clean_up(context);
    if (state != PROC_ALIVE)
        return server_report_absence(context, state, &process, "keepalived, PID", log);
    server_log_trim(log);
    return context->is_probe ? OCF_SUCCESS : ensure_helper(context, params);
}

/*
 * Spreads the nodes' priorities as far as possible. A lower priority waits a little longer for a
 * silent holder, so that only one node takes over.
 */
static enum ocf_exit choose_priority(const struct ocf_context *context, struct router *router)
{
    struct nodes nodes;
    int rc;

    router->priority = PRIORITY_MAX;
    if (!context->in_cluster)
        return OCF_SUCCESS;
    if (context->is_remote)
        return ocf_fail(OCF_ERR_INSTALLED, "This agent needs Corosync; ban it from remote nodes");
    do
        rc = nodes_read(&nodes);
    while (rc == -EAGAIN && deadline_sleep(context->deadline, POLL_MS));
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not read Corosync's node list: %s", strerror(-rc));
    if (nodes.local < nodes.count)
        router->priority -= (int)(PRIORITY_RANGE * nodes.local / nodes.count);
    return OCF_SUCCESS;
}

static int launch(const struct keepalived *keepalived)
{
    const struct ocf_context *context = keepalived->context;
    int rc = clean_up(context);

    if (rc)
        return rc;
    rc = router_save(context, &keepalived->router);
    if (rc)
        return rc;
    rc = keepalived_set_eligible(context, !context->in_cluster);
    if (rc)
        return rc;
    return keepalived_start(keepalived, context->deadline);
}

static enum ocf_exit vrrp_start(const struct ocf_context *context, const void *params)
{
    cleanup_free char *log = keepalived_path(context, "log");
    struct keepalived keepalived;
    struct proc_id process;
    enum ocf_exit outcome;
    int rc;

    if (helper_find_server(context, RESTART_MS, &process) == PROC_ALIVE)
        return ensure_helper(context, params);
    outcome = resolve(context, params, &keepalived);
    if (outcome)
        return outcome;
    outcome = choose_priority(context, &keepalived.router);
    if (outcome)
        return outcome;
    rc = launch(&keepalived);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not start keepalived: %s (log: %s)%s",
                        rc == -ESRCH ? "it exited" : strerror(-rc), log, server_audit_hint());
    return ensure_helper(context, params);
}

/*
 * Releases the address in a lull, and drains its clients at the same moment. The signal that stops
 * keepalived would take longer, because it passes through the parent process.
 */
static void hand_over(const struct ocf_context *context)
{
    struct router router;

    if (router_load(context, &router) || !address_is_local(router.ip))
        return;
    vip_clients_await_lull(router.ip, context->deadline);
    (void)keepalived_set_eligible(context, false);
    vip_clients_drain(router.ip);
}

static enum ocf_exit vrrp_stop(const struct ocf_context *context, const void *params)
{
    cleanup_free char *attribute = xasprintf("%s-status", context->instance);
    int rc;

    hand_over(context);
    rc = clean_up(context);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not stop keepalived and remove its address: %s",
                        proc_terminate_error(rc));
    server_remove_record(context);
    if (context->in_cluster)
        (void)attr_set(attribute, nullptr,
                       deadline_min(context->deadline, deadline_in(ATTRIBUTE_MS)));
    return OCF_SUCCESS;
}

static const struct ocf_action vrrp_actions[] = {
    {.name = "start", .run = vrrp_start, .needs_valid_params = true, .timeout_s = 20},
    {.name = "stop", .run = vrrp_stop, .timeout_s = 20},
    {.name = "monitor", .run = vrrp_monitor, .timeout_s = 20, .interval_s = 2},
    {.name = "validate-all", .run = vrrp_validate, .needs_valid_params = true, .timeout_s = 10},
    {.name = nullptr},
};

static const struct ocf_agent vrrp_agent = {
    .name = "vrrp",
    .shortdesc = "Manages a virtual IP that fails over with VRRP",
    .longdesc =
        "Runs keepalived as an anonymous clone, so that a virtual IP leaves a lost node in half a "
        "second, without waiting for Corosync or fencing. The nodes exchange VRRPv3 "
        "advertisements (IP protocol 112) by unicast, and must share a network segment. The helper "
        "daemon vrrp-watch lets a node hold the address only while its HAProxy is usable and it "
        "belongs to the majority. It also restarts a failed keepalived, resets the idle clients of "
        "a lost node, and publishes the node attribute <resource>-status (holder, backup, "
        "ineligible, blocked or duplicate). Colocate the clone with that of HAProxy.",
    .params = vrrp_param_table,
    .params_size = sizeof(struct vrrp_params),
    .actions = vrrp_actions,
    .check_params = check_params,
};

int main(int argc, char **argv)
{
    return ocf_main(&vrrp_agent, argc, argv);
}
