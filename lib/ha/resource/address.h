// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines the address at which other nodes connect to this node's server. In order of
 * precedence, it is the node attribute `<resource>-address`, the parameter `address`, or the
 * address of Corosync's link 0.
 */
#ifndef RHA_LIB_HA_RESOURCE_ADDRESS_H
#define RHA_LIB_HA_RESOURCE_ADDRESS_H

#include "lib/corosync/nodes.h"
#include "lib/ocf/ocf.h"

/*
 * Writes this node's IP address to `out`. `param` is the value of the parameter, or NULL. Outside a
 * cluster the default is 127.0.0.1. The call may wait for Pacemaker and Corosync, so a recurring
 * monitor must not use it.
 *
 * Returns 0 on success, -ENOTCONN if the address has to come from Corosync and Corosync is not
 * running (as on a remote node), or another -errno. On failure `out` is unchanged, and *problem is
 * a message that the caller frees.
 */
[[nodiscard]] int node_address(const struct ocf_context *context, const char *param, char *out,
                               size_t size, char **problem);

#endif
