// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the addresses with getifaddrs(3), and their changes with rtnetlink(7).
 */
#include "lib/process/interfaces.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>

/* Returns the position of the address in a socket address. */
static size_t address_offset(int family)
{
    return family == AF_INET6 ? offsetof(struct sockaddr_in6, sin6_addr)
                              : offsetof(struct sockaddr_in, sin_addr);
}

/*
 * Returns true if the interface has this address or, with `by_subnet`, an address in the same
 * subnet.
 */
static bool interface_has(const struct ifaddrs *interface, int family, const uint8_t *address,
                          bool by_subnet)
{
    size_t offset = address_offset(family);
    const uint8_t *assigned = (const uint8_t *)interface->ifa_addr,
                  *mask = (const uint8_t *)interface->ifa_netmask;

    if (!assigned || !mask || interface->ifa_addr->sa_family != family)
        return false;
    for (size_t i = 0; i < (family == AF_INET6 ? 16 : 4); i++)
        if ((assigned[offset + i] ^ address[i]) & (by_subnet ? mask[offset + i] : 0xff))
            return false;
    return true;
}

/* Returns the union of the IFF_* flags of all matching interfaces, or -1 if none matches. */
static int interface_flags(const char *address, bool by_subnet)
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET, flags = -1;
    struct ifaddrs *all = nullptr;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return flags;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next)
        if (interface_has(interface, family, wanted, by_subnet))
            flags = (flags < 0 ? 0 : flags) | (int)interface->ifa_flags;
    freeifaddrs(all);
    return flags;
}

bool address_is_local(const char *address)
{
    return interface_flags(address, false) >= 0;
}

bool address_has_no_carrier(const char *address)
{
    int flags = interface_flags(address, true);

    return flags >= 0 && !(flags & IFF_RUNNING);
}

int address_prefix_length(const char *address)
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET, longest = -1;
    struct ifaddrs *all = nullptr;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return longest;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next) {
        const uint8_t *mask = (const uint8_t *)interface->ifa_netmask;
        int length = 0;

        if (!interface_has(interface, family, wanted, true))
            continue;
        for (size_t i = 0; i < (family == AF_INET6 ? 16 : 4); i++)
            length += __builtin_popcount(mask[address_offset(family) + i]);
        if (length > longest)
            longest = length;
    }
    freeifaddrs(all);
    return longest;
}

bool address_find_in_subnet(const char *address, const char *const *excluded,
                            char found[INET6_ADDRSTRLEN])
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET;
    struct ifaddrs *all = nullptr;
    bool is_found = false;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next) {
        char host[INET6_ADDRSTRLEN] = "";

        if (!interface_has(interface, family, wanted, true))
            continue;
        if (getnameinfo(interface->ifa_addr, sizeof(struct sockaddr_in6), host, sizeof(host),
                        nullptr, 0, NI_NUMERICHOST))
            continue;
        /* The kernel lists the oldest IPv4 address first, and the oldest IPv6 address last. */
        if (str_is_one_of(host, excluded) || (is_found && family == AF_INET))
            continue;
        memcpy(found, host, sizeof(host));
        is_found = true;
    }
    freeifaddrs(all);
    return is_found;
}

void addresses_list(struct strlist *addresses)
{
    struct ifaddrs *all = nullptr;

    if (getifaddrs(&all) < 0)
        return;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next) {
        char host[INET6_ADDRSTRLEN];

        if (!interface->ifa_addr || getnameinfo(interface->ifa_addr, sizeof(struct sockaddr_in6),
                                                host, sizeof(host), nullptr, 0, NI_NUMERICHOST))
            continue;
        /* A link-local address has the name of its interface as a suffix. */
        if (!str_starts(host, "127.") && !str_eq(host, "::1") && !strchr(host, '%'))
            strlist_append(addresses, host, nullptr);
    }
    freeifaddrs(all);
}

int address_events_open(void)
{
    const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
                                       .nl_groups =
                                           RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_LINK};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

    if (fd < 0)
        return -errno;
    return bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) ? close_with_errno(fd) : fd;
}

/*
 * Extracts the address from a netlink message. On a point-to-point interface, IFA_ADDRESS is the
 * peer's address and IFA_LOCAL the local one.
 */
static void parse_address(const struct nlmsghdr *message, char address[INET6_ADDRSTRLEN])
{
    const struct ifaddrmsg *header = NLMSG_DATA(message);
    int left = (int)IFA_PAYLOAD(message);

    *address = '\0';
    for (const struct rtattr *attr = IFA_RTA(header); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        bool is_fallback = attr->rta_type == IFA_ADDRESS && !*address;

        if (attr->rta_type == IFA_LOCAL || is_fallback)
            inet_ntop(header->ifa_family, RTA_DATA(attr), address, INET6_ADDRSTRLEN);
    }
}

/* Returns true if the message only renews the lifetime of an address, as DHCP and SLAAC do. */
static bool is_renewal(const struct nlmsghdr *message)
{
    int left = (int)IFA_PAYLOAD(message);

    for (const struct rtattr *attr = IFA_RTA(NLMSG_DATA(message)); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        const struct ifa_cacheinfo *times = RTA_DATA(attr);

        if (attr->rta_type == IFA_CACHEINFO && RTA_PAYLOAD(attr) >= sizeof(*times))
            return times->tstamp != times->cstamp;
    }
    return false;
}

void address_events_read(int fd, address_event_fn *visit, void *data)
{
    alignas(struct nlmsghdr) char bytes[16384];
    ssize_t length = recv(fd, bytes, sizeof(bytes), 0);
    ssize_t left = length < 0 ? 0 : length; /* An error means that messages were dropped. */

    for (const struct nlmsghdr *message = (const struct nlmsghdr *)bytes; NLMSG_OK(message, left);
         message = NLMSG_NEXT(message, left)) {
        bool is_removed = message->nlmsg_type == RTM_DELADDR;
        char address[INET6_ADDRSTRLEN];

        if (!is_removed && (message->nlmsg_type != RTM_NEWADDR || is_renewal(message)))
            continue;
        parse_address(message, address);
        visit(data, address, is_removed);
    }
}
