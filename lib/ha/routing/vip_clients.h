// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Drains the clients that are connected to this node's HAProxy through a virtual IP that moves.
 * Addresses are numeric.
 *
 * haproxy-watch does this when the kernel reports the removal, because IPaddr2 gives no earlier
 * sign, and a standby may stop redis-watch before the address. Clients are closed at once, although
 * one that reconnects before the next holder responds waits a second for its SYN to be repeated.
 * With a later close, every command in the gap would fail, whereas libraries replace a closed
 * connection without an error.
 *
 * Drained sockets have no TCP_USER_TIMEOUT. It ends the retransmissions without a reset, so a
 * client with half a reply would wait forever.
 */
#ifndef RHA_LIB_HA_ROUTING_VIP_CLIENTS_H
#define RHA_LIB_HA_ROUTING_VIP_CLIENTS_H

#include "lib/base/clock.h"
#include "lib/loop/loop.h"

/* Blocks until all clients of the address are idle, but for half a second at most. */
void vip_clients_await_lull(const char *address, struct deadline deadline);

/*
 * Ends the requests of all clients of the address. Each gets the replies that are pending, and is
 * then closed. A blocked command is canceled. This does not block, and may be repeated.
 */
void vip_clients_drain(const char *address);

/* Resets the drained clients that still wait for a reply, unless the address has returned. */
void vip_clients_reset(const char *address);

/*
 * Drains the clients of every address that is removed from this node, and destroys the closed
 * sockets of every address that is added. This continues until the process exits.
 */
void vip_clients_monitor(struct loop *loop);

#endif
