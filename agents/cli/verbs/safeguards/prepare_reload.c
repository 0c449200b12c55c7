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
#define PRIMITIVE                                                                                  \
    "//primitive[@provider='redis-ha'][@type!='vrrp'][ancestor-or-self::*[@id='%s']]/@id"

static const char *failure_text(int rc)
{
    return text_format("%s", *tool_failure() ? tool_failure() : strerror(-rc));
}

static const char *request_on_node(const char *resource, const char *node, const char *attribute,
                                   const char *call)
{
    bool is_managed;
    int rc = cib_is_managed(node, resource, deadline_in(CLI_PACEMAKER_MS), &is_managed);

    if (rc)
        return failure_text(rc);
    if (!is_managed)
        return text_format("%s is in maintenance or unmanaged on %s", resource, node);
    rc = attr_set_permanent(node, attribute, call, deadline_in(CLI_PACEMAKER_MS));
    return rc ? failure_text(rc) : nullptr;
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

const char *prepare_reload(const char *resource, struct deadline deadline)
{
    const char *attribute = text_format(LAST_FAILURE_REQUEST, resource);
    cleanup_strlist struct strlist nodes = {}, calls = {};
    int rc = cib_find_probes(resource, deadline_in(CLI_PACEMAKER_MS), &nodes, &calls);
    const char *problem = rc ? failure_text(rc) : nullptr;
    size_t asked = 0;

    for (; !problem && asked < nodes.count; asked++)
        problem = request_on_node(resource, nodes.item[asked], attribute, calls.item[asked]);
    if (!problem && asked)
        problem = await_replacement(resource, deadline);
    for (size_t i = 0; i < asked; i++)
        (void)attr_set_permanent(nodes.item[i], attribute, nullptr, deadline_in(CLI_PACEMAKER_MS));
    return problem;
}

int cli_prepare_reload(const struct cli_args *args)
{
    const char *id = args->operand;
    cleanup_strlist struct strlist ids = {};
    const char *problem;
    int rc = 0;

    if (!id)
        return cli_refuse(
            "name the resource that is to be changed: redis-ha prepare-reload RESOURCE");
    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    if (!strchr(id, '\''))
        rc = effective_values(text_format(PRIMITIVE, id), deadline_in(CLI_PACEMAKER_MS), &ids);
    if (rc)
        return cli_refuse("cannot read the cluster's configuration: %s", failure_text(rc));
    if (ids.count != 1)
        return cli_refuse("'%s' does not name one Redis, Sentinel or HAProxy resource.", id);
    /* The probes of a cleanup may still be to come. A cluster that stays busy is no obstacle. */
    (void)run_pacemaker_tool(
        (const char *const[]){"crm_resource", "--wait", "--timeout=8", nullptr});
    problem = prepare_reload(ids.item[0], deadline_in(WAIT_MS));
    if (problem)
        return cli_refuse("%s. A changed parameter may cause a restart.", problem);
    printf("A changed reloadable parameter will not restart %s.\n", ids.item[0]);
    return CLI_DONE;
}
