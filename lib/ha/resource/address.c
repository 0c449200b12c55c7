// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Looks up this node's address in Pacemaker's node attributes and in Corosync's node list.
 */
#include "lib/ha/resource/address.h"

#include "lib/base/str.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <string.h>

#define FALLBACK_ADDRESS "127.0.0.1"
constexpr int RETRY_MS = 100;

/*
 * Converts `text` to a numeric address. Host names are resolved here because the helper daemons
 * must not block on DNS.
 */
static int resolve_address(char *out, size_t size, const char *text, char **problem)
{
    char number[256];

    if (strlen(text) >= size || strlen(text) >= sizeof(number)) {
        *problem = xasprintf("address: longer than %zu characters", size - 1);
        return -ENOSPC;
    }
    snprintf(number, sizeof(number), "%s", text);
    if (address_resolve(number, sizeof(number))) {
        *problem =
            xasprintf("address: cannot resolve \"%s\"; check DNS, or use an IP address", text);
        return -EAGAIN;
    }
    snprintf(out, size, "%s", number);
    return 0;
}

/*
 * Reads the node attribute `<resource>-address`. *value is NULL if it is not set. Pacemaker
 * restarts an attribute manager that has exited, so the query is retried for a quarter of the
 * action's time.
 */
static int attribute_address(const struct ocf_context *context, char **value, char **problem)
{
    struct deadline deadline = deadline_in(deadline_left_ms(context->deadline) / 4);
    cleanup_free char *name = xasprintf("%s-address", context->instance);
    int rc;

    do {
        rc = cib_node_attribute(context->node, name, deadline, value);
    } while (rc && deadline_sleep(deadline, RETRY_MS));
    if (!rc)
        return 0;
    *problem = xasprintf("cannot query node attribute %s of %s: %s; check Pacemaker on that node",
                         name, context->node, tool_failure());
    return -EIO;
}

/* Reads this node's address on Corosync's link 0. */
static int link_address(const struct ocf_context *context, char *out, size_t size, char **problem)
{
    struct nodes nodes;
    int rc = nodes_read(&nodes);

    if (!rc && nodes.local >= nodes.count)
        rc = -EADDRNOTAVAIL;
    if (!rc && str_is_empty(nodes.node[nodes.local].address))
        rc = -EADDRNOTAVAIL;
    if (!rc)
        return resolve_address(out, size, nodes.node[nodes.local].address, problem);
    *problem = xasprintf(
        "cannot get this node's address from corosync: %s; set the node attribute %s-address",
        strerror(-rc), context->instance);
    return rc;
}

int node_address(const struct ocf_context *context, const char *param, char *out, size_t size,
                 char **problem)
{
    cleanup_free char *override = nullptr;
    int rc = 0;

    *problem = nullptr;
    if (context->in_cluster)
        rc = attribute_address(context, &override, problem);
    if (rc)
        return rc;
    if (override)
        return resolve_address(out, size, override, problem);
    if (param)
        return resolve_address(out, size, param, problem);
    rc = link_address(context, out, size, problem);
    if (rc && !context->in_cluster) {
        free(steal_pointer(problem));
        snprintf(out, size, FALLBACK_ADDRESS);
        rc = 0;
    }
    return rc;
}
