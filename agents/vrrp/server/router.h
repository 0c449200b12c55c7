// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The virtual router (RFC 5798) as it is configured on this node. `start` derives it from the
 * parameters and saves it, so that vrrp-watch and `stop` use the same values even if the parameters
 * or the interfaces have changed since.
 */
#ifndef RHA_VRRP_SERVER_ROUTER_H
#define RHA_VRRP_SERVER_ROUTER_H

#include "agents/vrrp/server/params.h"
#include "lib/ocf/ocf.h"
#include <net/if.h>
#include <netinet/in.h>

/*
 * An IPv4 advertisement with a lower TTL has passed a router, and is ignored (RFC 5798, 5.1.1.3).
 * With IPv6, keepalived sends the default hop limit, but no router forwards a link-local source.
 */
#define VRRP_TTL 255

struct router {
    int family;
    char ip[INET6_ADDRSTRLEN];
    int prefix_length;
    char nic[IF_NAMESIZE];
    char source[INET6_ADDRSTRLEN]; /* This node's own address, which sends the advertisements. */
    int id;
    int priority;
};

/* Fills in what follows from the parameters alone. On failure it sets the exit reason. */
enum ocf_exit router_parse(const struct vrrp_params *params, struct router *router);
/* Fills in everything but the priority. On failure it sets the exit reason. */
enum ocf_exit router_resolve(const struct vrrp_params *params, struct router *router);

/* These return 0 or -errno. Saving NULL removes the file, after which loading returns -ENOENT. */
[[nodiscard]] int router_save(const struct ocf_context *context, const struct router *router);
[[nodiscard]] int router_load(const struct ocf_context *context, struct router *router);

/* Removes the virtual IP from the interface if it is there. Returns 0 or -errno. */
[[nodiscard]] int router_remove_address(const struct router *router);

/* Returns true if the interface is up and has a carrier. */
bool router_has_carrier(const struct router *router);

/* Returns the size in bytes of an address of the router's family. */
static inline size_t router_address_size(const struct router *router)
{
    return router->family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
}

#endif
