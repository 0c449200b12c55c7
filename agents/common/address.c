// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The address at which other nodes reach this node's server. Asks Pacemaker for the attribute and
 * corosync for its list.
 */
#include "common/address.h"

#include "lib/base/util.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <string.h>

#define FALLBACK_ADDRESS "127.0.0.1"
#define ASK_AGAIN_MS     100

/* The number of a name: companions cannot wait for DNS. */
static int take_address(char *out, size_t size, const char *text, char **problem)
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

/* The attribute `<resource>-address`; *value is NULL if it is not set. An action waits for the
 * attribute manager, which Pacemaker starts again if it ends, but not for all of its time. */
static int attribute_address(const struct ocf_context *context, char **value, char **problem)
{
    struct deadline deadline = deadline_in(deadline_left_ms(context->deadline) / 4);
    cleanup_free char *name = xasprintf("%s-address", context->instance);
    int rc;

    do {
        rc = attr_get(context->node, name, deadline, value);
    } while (rc && deadline_sleep(deadline, ASK_AGAIN_MS));
    if (!rc)
        return 0;
    *problem = xasprintf("cannot query node attribute %s of %s: %s; check Pacemaker on that node",
                         name, context->node, strerror(-rc));
    return -EIO;
}

/* This node's address on corosync's link 0. */
static int link_address(const struct ocf_context *context, char *out, size_t size, char **problem)
{
    struct nodes nodes;
    int rc = nodes_read(&nodes);

    if (!rc && (nodes.local >= nodes.count || str_is_empty(nodes.node[nodes.local].address)))
        rc = -EADDRNOTAVAIL;
    if (!rc)
        return take_address(out, size, nodes.node[nodes.local].address, problem);
    *problem = xasprintf(
        "cannot get this node's address from corosync: %s; set the node attribute %s-address",
        strerror(-rc), context->instance);
    return rc;
}

int node_address(const struct ocf_context *context, const char *param, char *out, size_t size,
                 char **problem)
{
    cleanup_free char *override = NULL;
    int rc = 0;

    *problem = NULL;
    if (context->in_cluster)
        rc = attribute_address(context, &override, problem);
    if (rc)
        return rc;
    if (override || param)
        return take_address(out, size, override ? override : param, problem);
    rc = link_address(context, out, size, problem);
    if (rc && !context->in_cluster) {
        free(steal_pointer(problem));
        snprintf(out, size, FALLBACK_ADDRESS);
        rc = 0;
    }
    return rc;
}
