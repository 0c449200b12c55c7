// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the interface for a virtual IP, and removes an address that keepalived has left behind.
 */
#include "agents/vrrp/server/router.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/vrrp.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/ioctl.h>

/* ---- Parameters ---- */

static int family_of(const char *ip)
{
    return strchr(ip, ':') ? AF_INET6 : AF_INET;
}

static const uint8_t *bytes_of(const struct sockaddr *address)
{
    size_t offset = address->sa_family == AF_INET ? offsetof(struct sockaddr_in, sin_addr)
                                                  : offsetof(struct sockaddr_in6, sin6_addr);

    return (const uint8_t *)address + offset;
}

/* Returns the prefix length that a number or an IPv4 netmask stands for, or 0 if it is invalid. */
static int parse_prefix_length(const struct router *router, const char *text)
{
    struct in_addr mask;
    uint32_t host_bits;
    int64_t length;

    if (parse_int64(text, 1, 8 * (int64_t)router_address_size(router), &length) == 0)
        return (int)length;
    if (router->family != AF_INET || inet_pton(AF_INET, text, &mask) != 1)
        return 0;
    host_bits = ~ntohl(mask.s_addr);
    return host_bits & (host_bits + 1) ? 0 : __builtin_popcount(mask.s_addr);
}

/* Returns the prefix length of the entry's network if that contains `ip`, and otherwise 0. */
static int matching_prefix_length(const struct ifaddrs *entry, const uint8_t *ip, size_t size)
{
    const uint8_t *own = bytes_of(entry->ifa_addr), *mask = bytes_of(entry->ifa_netmask);
    int length = 0;

    for (size_t i = 0; i < size; i++) {
        if ((own[i] ^ ip[i]) & mask[i])
            return 0;
        length += __builtin_popcount(mask[i]);
    }
    return length;
}

/* Returns true for an address of the right family, other than the virtual IP, on `nic` if set. */
static bool is_own_address(const struct ifaddrs *entry, const struct router *router,
                           const uint8_t *ip, const char *nic)
{
    if (!entry->ifa_addr || entry->ifa_addr->sa_family != router->family)
        return false;
    if (nic && if_nametoindex(entry->ifa_name) != if_nametoindex(nic))
        return false;
    return memcmp(bytes_of(entry->ifa_addr), ip, router_address_size(router)) != 0;
}

/*
 * Sets the interface and the source address, if there are any. Returns the prefix length of the
 * most specific network that contains the virtual IP, or 0.
 *
 * The source must not be another virtual IP. The kernel lists an interface's primary IPv4 address
 * first, and its link-local IPv6 address, which RFC 5798 prescribes, last.
 */
static int find_interface(const struct ifaddrs *list, const uint8_t *ip, const char *nic,
                          struct router *router)
{
    const struct ifaddrs *best = nullptr;
    int best_length = nic ? -1 : 0;

    for (const struct ifaddrs *entry = list; entry; entry = entry->ifa_next) {
        int length;

        if (!is_own_address(entry, router, ip, nic))
            continue;
        length = matching_prefix_length(entry, ip, router_address_size(router));
        if (length > best_length) {
            best = entry;
            best_length = length;
        }
    }
    /* The round trip turns a label such as eth0:1 into the name of its interface. */
    if (!best || !if_indextoname(if_nametoindex(best->ifa_name), router->nic))
        return 0;
    for (const struct ifaddrs *entry = best; entry; entry = entry->ifa_next) {
        if (router->family == AF_INET6 && is_own_address(entry, router, ip, router->nic))
            best = entry;
    }
    inet_ntop(router->family, bytes_of(best->ifa_addr), router->source, sizeof(router->source));
    return best_length;
}

static enum ocf_exit resolve_interface(const char *nic, const uint8_t *ip, struct router *router)
{
    struct ifaddrs *list;
    int length;

    if (nic && !if_nametoindex(nic))
        return ocf_fail(OCF_ERR_INSTALLED, "nic: this node has no interface \"%s\"", nic);
    if (getifaddrs(&list) < 0)
        return ocf_fail(OCF_ERR_GENERIC, "Could not list the interfaces: %s", strerror(errno));
    length = find_interface(list, ip, nic, router);
    freeifaddrs(list);
    if (!*router->source && nic)
        return ocf_fail(OCF_ERR_GENERIC, "nic: %s needs an address of its own to send VRRP", nic);
    if (!*router->source)
        return ocf_fail(OCF_ERR_GENERIC,
                        "ip: no interface has another address in the network of %s; correct it, "
                        "or set nic",
                        router->ip);
    if (!router->prefix_length)
        router->prefix_length = length ? length : 8 * (int)router_address_size(router);
    return OCF_SUCCESS;
}

enum ocf_exit router_parse(const struct vrrp_params *params, struct router *router)
{
    const char *text = params->ip ? params->ip : "";
    uint8_t ip[sizeof(struct in6_addr)];

    *router = (struct router){.family = family_of(text), .id = (int)params->router_id};
    if (inet_pton(router->family, text, ip) != 1)
        return ocf_fail(OCF_ERR_CONFIGURED,
                        "ip: \"%s\" is invalid; expected an address such as 192.0.2.10", text);
    inet_ntop(router->family, ip, router->ip, sizeof(router->ip));
    if (!router->id)
        router->id = ip[router_address_size(router) - 1];
    if (!router->id)
        router->id = UINT8_MAX;
    if (params->cidr_netmask) {
        router->prefix_length = parse_prefix_length(router, params->cidr_netmask);
        if (!router->prefix_length)
            return ocf_fail(OCF_ERR_CONFIGURED,
                            "cidr_netmask: \"%s\" is invalid; expected a prefix length such as 24",
                            params->cidr_netmask);
    }
    return OCF_SUCCESS;
}

enum ocf_exit router_resolve(const struct vrrp_params *params, struct router *router)
{
    enum ocf_exit outcome = router_parse(params, router);
    uint8_t ip[sizeof(struct in6_addr)];

    if (outcome)
        return outcome;
    (void)inet_pton(router->family, router->ip, ip);
    return resolve_interface(params->nic, ip, router);
}

/* ---- The state file ---- */

static const struct field router_fields[] = {
    FIELD("ip", struct router, ip, .is_required = true),
    FIELD("prefix-length", struct router, prefix_length, .is_required = true),
    FIELD("nic", struct router, nic, .is_required = true),
    FIELD("source", struct router, source, .is_required = true),
    FIELD("id", struct router, id, .is_required = true),
    FIELD("priority", struct router, priority, .is_required = true),
    {},
};

int router_save(const struct ocf_context *context, const struct router *router)
{
    if (!router)
        return state_file_write(context->run_dir, VRRP_ROUTER_FILE, nullptr);
    return state_record_write(context->run_dir, VRRP_ROUTER_FILE, router_fields, router);
}

int router_load(const struct ocf_context *context, struct router *router)
{
    cleanup_free char *text = state_file_read(context->run_dir, VRRP_ROUTER_FILE);

    *router = (struct router){};
    if (!text)
        return -ENOENT;
    if (fields_parse(text, router_fields, router))
        return -EINVAL;
    router->family = family_of(router->ip);
    return 0;
}

/* ---- The interface ---- */

int router_remove_address(const struct router *router)
{
    size_t attribute_size = RTA_LENGTH(router_address_size(router));
    struct {
        struct nlmsghdr header;
        struct ifaddrmsg address;
        struct rtattr attribute;
        struct in6_addr ip;
    } request = {
        .header = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(sizeof(struct ifaddrmsg) + attribute_size),
                   .nlmsg_type = RTM_DELADDR,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK},
        .address = {.ifa_family = (uint8_t)router->family,
                    .ifa_prefixlen = (uint8_t)router->prefix_length,
                    .ifa_index = if_nametoindex(router->nic)},
        .attribute = {.rta_len = (uint16_t)attribute_size, .rta_type = IFA_LOCAL},
    };
    struct {
        struct nlmsghdr header;
        int error;
    } reply;
    cleanup_close int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    inet_pton(router->family, router->ip, &request.ip);
    if (fd < 0 || send(fd, &request, request.header.nlmsg_len, 0) < 0)
        return -errno;
    /* The kernel has replied by the time that send() returns. */
    if (recv(fd, &reply, sizeof(reply), MSG_DONTWAIT) < 0)
        return -errno;
    if (reply.error == -EADDRNOTAVAIL || reply.error == -ENODEV || reply.error == -ENXIO)
        return 0;
    return reply.error;
}

bool router_has_carrier(const struct router *router)
{
    cleanup_close int fd = socket(router->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {};

    memcpy(request.ifr_name, router->nic, sizeof(request.ifr_name));
    return ioctl(fd, SIOCGIFFLAGS, &request) == 0 && (request.ifr_flags & IFF_RUNNING);
}
