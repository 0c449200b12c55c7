// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Looks up the addresses of the local network interfaces, and reports when they change.
 */
#ifndef RHA_LIB_PROCESS_INTERFACES_H
#define RHA_LIB_PROCESS_INTERFACES_H

#include "lib/base/strlist.h"
#include <netinet/in.h>

/* Appends the numeric addresses from which this machine can connect to others beyond its link. */
void addresses_list(struct strlist *addresses);

/* Returns true if the numeric address is currently assigned to a local interface. */
bool address_is_local(const char *address);
/*
 * Returns true if there are interfaces in the address's subnet, and all of them are down or have no
 * carrier.
 */
bool address_has_no_carrier(const char *address);
/* Returns the prefix length of the smallest local subnet that has the address, or -1. */
int address_prefix_length(const char *address);
/*
 * Writes a local address in the subnet of `address` that is not in the NULL-terminated list
 * `excluded`, preferring the one that was assigned first. Returns false, and writes nothing, if
 * there is none.
 */
bool address_find_in_subnet(const char *address, const char *const *excluded,
                            char found[INET6_ADDRSTRLEN]);

/*
 * Returns a non-blocking rtnetlink(7) socket that receives a message whenever an address or a link
 * changes, or a negative errno value. The caller closes it.
 */
[[nodiscard]] int address_events_open(void);

typedef void address_event_fn(void *data, const char *address, bool is_removed);

/* Reads from that socket once, and calls `visit` for each address that was added or removed. */
void address_events_read(int fd, address_event_fn *visit, void *data);

#endif
