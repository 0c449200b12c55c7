// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of redis-selfcheck that says which virtual IPs this node could serve.
 */
#ifndef RHA_AGENTS_REDIS_SELFCHECK_ADDRESSES_H
#define RHA_AGENTS_REDIS_SELFCHECK_ADDRESSES_H

#include "lib/base/clock.h"

/*
 * Prints "subnet.IP" for each virtual IP of the cluster. Its value is "address" if an interface has
 * another address in that subnet, "route" if there is only a route without a gateway, and otherwise
 * "none". For each parameter `nic`, "interface.NAME" is 1 if that interface exists, or else 0.
 */
void report_addresses(struct deadline deadline);

#endif
