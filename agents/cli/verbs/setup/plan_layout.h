// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of the plan that says where clients connect: proxy nodes, a load balancer, and a second
 * Redis behind the same HAProxy. These functions are pure.
 */
#ifndef RHA_CLI_VERBS_SETUP_PLAN_LAYOUT_H
#define RHA_CLI_VERBS_SETUP_PLAN_LAYOUT_H

#include "agents/cli/verbs/setup/plan.h"

/* Redis, its gate and its Sentinel have one port each, and HAProxy has three. */
#define PLAN_SECOND_PORTS_MAX 6

/* Returns the number of proxy nodes. All other nodes have a vote. */
size_t plan_count_proxies(const struct plan *plan);
/* Returns true if setup is running on a proxy node. */
bool plan_is_on_proxy(const struct plan *plan);
/* Returns why the proxy nodes, or the nodes without a vote, would not work, or NULL. */
const char *plan_proxy_obstacle(const struct plan *plan);
/* Returns why --load-balancer would not work, or NULL. */
const char *plan_load_balancer_obstacle(const struct plan *plan);

/* Returns true if a second Redis is to be served by the existing HAProxy. */
bool plan_extends_haproxy(const struct plan *plan);
/* Returns why the existing HAProxy cannot serve the second Redis as requested, or NULL. */
const char *plan_extension_obstacle(const struct plan *plan);
/* Lists the ports that a second Redis behind HAProxy would use, and returns their number. */
size_t plan_second_ports(const struct plan *plan, int ports[PLAN_SECOND_PORTS_MAX]);
/* Returns the port of the Sentinel for a second Redis. */
int plan_second_sentinel_port(const struct plan *plan);

/* Returns the port of a new Redis for its clients. With synchronous=true, its gate has that. */
int plan_client_port(const struct plan *plan);
/* Returns the port of a new server itself, which may exceed 65535. */
int plan_server_port(const struct plan *plan);

#endif
