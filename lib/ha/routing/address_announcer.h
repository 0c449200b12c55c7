// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tells the other nodes which addresses this one has, so that their servers admit it with
 * gate_only. No configuration lists them all: the kernel chooses the source of a connection, and
 * may choose a virtual IP.
 *
 * The message to the CPG group is ADDRESSES_HEADER, followed by numeric addresses with spaces
 * between them. It is sent whatever the parameter is, so that all are known before it is set.
 */
#ifndef RHA_LIB_HA_ROUTING_ADDRESS_ANNOUNCER_H
#define RHA_LIB_HA_ROUTING_ADDRESS_ANNOUNCER_H

#include "lib/loop/loop.h"

#define ADDRESSES_HEADER "redis-ha-addresses 1 "

/* Sends a message to the group. Returns 0, or a negative errno value to be called again later. */
typedef int address_send_fn(void *data, const char *text);

/* Sends the addresses whenever they change, until the process exits. */
struct address_announcer *address_announcer_open(struct loop *loop, address_send_fn *send,
                                                 void *data);

/* Sends them again. This must follow each change of the group. */
void address_announcer_repeat(struct address_announcer *announcer);

#endif
