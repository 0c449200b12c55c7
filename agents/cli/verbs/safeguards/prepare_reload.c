// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha prepare-reload: asks the monitors to replace the results of probes that have found a
 * resource running (lib/ha/resource/last_failure.h), and waits until they are gone. A request that
 * a killed command leaves behind applies to no later probe.
 */
#include "agents/cli/verbs/safeguards/prepare_reload.h"

#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/safeguards/maintenance_lock.h"
#include "lib/base/str.h"
#include "lib/ha/resource/last_failure.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <string.h>
#include <unistd.h>

constexpr int WAIT_MS = 60000;
constexpr int POLL_MS = 500;
#define PRIMITIVES "//primitive[@provider='redis-ha']"

/* The requests that have been made. Both lists have an item for each. */
struct requests {
    struct strlist nodes, attributes;
};

static const char *failure_text(int rc)
{
    return text_format("%s", *tool_failure() ? tool_failure() : strerror(-rc));
}

static const char *request_on_node(const char *resource, const char *node, const char *call,
                                   struct requests *requests)
{
    const char *attribute = text_format(LAST_FAILURE_REQUEST, resource);
    bool is_managed;
    int rc = cib_is_managed(node, resource, deadline_in(CLI_PACEMAKER_MS), &is_managed);

    if (rc)
        return failure_text(rc);
    if (!is_managed)
        return text_format("%s is in maintenance or unmanaged on %s", resource, node);
    strlist_append(&requests->nodes, node, nullptr);
    strlist_append(&requests->attributes, attribute, nullptr);
    rc = attr_set_permanent(node, attribute, call, deadline_in(CLI_PACEMAKER_MS));
    return rc ? failure_text(rc) : nullptr;
}

static const char *request_replacement(const char *resource, struct requests *requests)
{
    cleanup_strlist struct strlist nodes = {}, calls = {};
    int rc = cib_find_probes(resource, deadline_in(CLI_PACEMAKER_MS), &nodes, &calls);
    const char *problem = rc ? failure_text(rc) : nullptr;

    for (size_t i = 0; !problem && i < nodes.count; i++)
        problem = request_on_node(resource, nodes.item[i], calls.item[i], requests);
    return problem;
}

static const char *await_replacement(const char *resource, struct deadline deadline)
{
    for (;;) {
        cleanup_strlist struct strlist nodes = {}, calls = {};
        int rc = cib_find_probes(resource, deadline_in(CLI_PACEMAKER_MS), &nodes, &calls);

        if (rc)
            return failure_text(rc);
        if (!nodes.count)
            return nullptr;
        if (!deadline_sleep(deadline, POLL_MS))
            return text_format("no monitor of %s on %s has responded; check that one is "
                               "configured, and that the node has this release",
                               resource, nodes.item[0]);
    }
}

const char *prepare_reload(const char *const *resources, struct deadline deadline)
{
    struct requests requests = {};
    const char *problem = nullptr;

    for (size_t i = 0; !problem && resources[i]; i++)
        problem = request_replacement(resources[i], &requests);
    for (size_t i = 0; !problem && requests.nodes.count && resources[i]; i++)
        problem = await_replacement(resources[i], deadline);
    for (size_t i = 0; i < requests.nodes.count; i++)
        (void)attr_set_permanent(requests.nodes.item[i], requests.attributes.item[i], nullptr,
                                 deadline_in(CLI_PACEMAKER_MS));
    strlist_clear(&requests.nodes);
    strlist_clear(&requests.attributes);
    return problem;
}

int cli_prepare_reload(const struct cli_args *args)
{
    const char *id = args->operand;
    const char *path =
        id ? text_format(PRIMITIVES "[ancestor-or-self::*[@id='%s']][@type!='vrrp']/@id", id)
           : PRIMITIVES "[@type!='vrrp']/@id";
    cleanup_strlist struct strlist ids = {};
    const char *problem;
    int rc = 0;

    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    if (!id || !strchr(id, '\''))
        rc = effective_values(path, deadline_in(CLI_PACEMAKER_MS), &ids);
    if (rc)
        return cli_refuse("cannot read the cluster's configuration: %s", failure_text(rc));
    if (!ids.count)
        return cli_refuse("the cluster has no Redis, Sentinel or HAProxy resource%s.",
                          id ? text_format(" '%s'", id) : "");
    /* The probes of a cleanup may still be to come. A cluster that stays busy is no obstacle. */
    (void)run_pacemaker_tool(
        (const char *const[]){"crm_resource", "--wait", "--timeout=8", nullptr});
    problem = prepare_reload((const char *const *)ids.item, deadline_in(WAIT_MS));
    if (problem)
        return cli_refuse("%s. A changed parameter may cause a restart.", problem);
    printf("A changed reloadable parameter will not restart %s.\n",
           text_own(strlist_join((const char *const *)ids.item, ", ", " or ")));
    return CLI_DONE;
}
