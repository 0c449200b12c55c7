// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes <haproxy>-status. When the primary is lost or returns, each HAProxy notices that at a
 * different time. If Pacemaker saw those changes one by one, it would move the virtual IP to
 * whichever node happens to be "up". So attrd holds a change back until the nodes agree, and then
 * writes all values in one update of the CIB. A node that remains alone with its value is reported
 * when the dampening expires.
 */
#include "agents/haproxy/server/status.h"

#include "lib/base/str.h"
#include "lib/pacemaker/cib.h"

/*
 * This covers the interval of HAProxy's health checks, by default 2 s, and that of our polls. It is
 * the same in both directions, because changing it makes attrd write the values that it holds.
 */
constexpr int AGREEMENT_MS = 5000;

int haproxy_status_set_now(const char *name, const char *value, struct deadline deadline)
{
    return attr_set_dampened(name, value, 0, deadline);
}

/*
 * The value is always written with dampening first. Otherwise attrd would write the values of the
 * other nodes before this one, and two nodes that change together could each wait for the other.
 */
int haproxy_status_propose(const char *name, const char *value, struct deadline deadline,
                           unsigned *dampening_ms)
{
    const char *opposite = str_eq(value, "up") ? "degraded" : "up";
    bool nodes_disagree;
    int rc = attr_set_dampened(name, value, AGREEMENT_MS, deadline);

    *dampening_ms = AGREEMENT_MS;
    if (rc)
        return rc;
    /* If the query fails, the value still reaches the CIB when the dampening expires. */
    if (attr_is_anywhere(name, opposite, deadline, &nodes_disagree) || nodes_disagree)
        return 0;
    *dampening_ms = 0;
    return haproxy_status_set_now(name, value, deadline);
}

int haproxy_status_set_together(const char *name, const char *value, struct deadline deadline)
{
    unsigned dampening_ms;

    return haproxy_status_propose(name, value, deadline, &dampening_ms);
}

/*
 * The CIB is read first, because once it has this value, attrd may be holding a later change on
 * which the nodes are about to agree.
 */
int haproxy_status_release(const char *node, const char *name, const char *value,
                           struct deadline deadline)
{
    cleanup_free char *in_cib = nullptr;
    int rc = attr_get(node, name, deadline, &in_cib);

    if (rc || str_eq(in_cib, value))
        return rc;
    return haproxy_status_set_now(name, value, deadline);
}
