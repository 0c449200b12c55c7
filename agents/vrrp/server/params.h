// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:vrrp.
 */
#ifndef RHA_VRRP_SERVER_PARAMS_H
#define RHA_VRRP_SERVER_PARAMS_H

#include "lib/ocf/param.h"

/* A parameter that is not set is NULL or 0. */
struct vrrp_params {
    const char *ip, *cidr_netmask, *nic;
    int64_t router_id;
    const char *haproxy;
    const char *binary;
};

extern const struct param vrrp_param_table[];

#endif
