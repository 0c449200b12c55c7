// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parsing, the meta-data and the man page of ocf:redis-ha:vrrp are all derived from this table.
 */
#include "agents/vrrp/server/params.h"

#define OFFSET(name) offsetof(struct vrrp_params, name)

const struct param vrrp_param_table[] = {
    {
        .name = "ip",
        .type = PARAM_STRING,
        .offset = OFFSET(ip),
        .required = true,
        .default_description = "none; this parameter is required",
        .unique_group = "ip",
        .shortdesc = "Virtual IP",
        .longdesc = "The IPv4 or IPv6 address that clients connect to, such as 192.0.2.10.",
    },
    {
        .name = "cidr_netmask",
        .type = PARAM_STRING,
        .offset = OFFSET(cidr_netmask),
        .default_description = "that of the node's own address in the same network",
        .shortdesc = "Prefix length",
        .longdesc = "The prefix length of the address, such as 24. For IPv4, a netmask such as "
                    "255.255.255.0 is accepted too.",
    },
    {
        .name = "nic",
        .type = PARAM_STRING,
        .offset = OFFSET(nic),
        .default_description = "the interface whose network contains the address",
        .shortdesc = "Network interface",
        .longdesc = "The interface that gets the address and carries the VRRP advertisements. It "
                    "needs an address of its own, of the same IP version.",
    },
    {
        .name = "router_id",
        .type = PARAM_INTEGER,
        .offset = OFFSET(router_id),
        .min = 1,
        .max = 255,
        .default_description = "the last byte of the address, or 255 if that is 0",
        .shortdesc = "Virtual router ID",
        .longdesc = "The VRRP virtual router ID. Advertisements are sent only to the cluster's "
                    "nodes, so it has to differ only from that of other VRRP instances on them.",
    },
    {
        .name = "haproxy",
        .type = PARAM_STRING,
        .offset = OFFSET(haproxy),
        .default_description = "the node's HAProxy resource, if there is one",
        .shortdesc = "HAProxy resource behind the address",
        .longdesc = "The ID of the ocf:redis-ha:haproxy primitive that must be usable on the node "
                    "that holds the address. Set this if the cluster has several.",
    },
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = OFFSET(binary),
        .default_description = "the installed keepalived",
        .shortdesc = "keepalived executable",
        .longdesc = "Absolute path of keepalived, version 2.2.7 or later. Set this only if it is "
                    "installed in a non-standard location.",
    },
    {.name = nullptr},
};
