// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Relays each client over a connection of its own to the local server. Requests pass as far as the
 * barrier's window allows, and replies when it has released them. No byte is ever inspected.
 */
#ifndef RHA_REDIS_GATE_RELAY_H
#define RHA_REDIS_GATE_RELAY_H

#include "agents/redis/gate/core/barrier.h"
#include "lib/ha/redis_resource/messages/gate_status.h"
#include <event2/event.h>

struct gate_relay;

/* Starts a connection to the server for a client. Returns a non-blocking socket or -errno. */
typedef int (*gate_connect_fn)(void *data, int client_fd);

/* Returns true if the first input on a socket shows that it is no client's. It is then closed. */
typedef bool (*gate_divert_fn)(void *data, int fd);

/* Returns the places that readers leave free, so that the primary's gate can always connect. */
static inline size_t gate_relay_spare(size_t clients_max)
{
    return clients_max / 8;
}

/* `base` and `barrier` must outlive the relay. Further clients beyond `clients_max` are closed. */
struct gate_relay *gate_relay_open(struct event_base *base, struct barrier *barrier,
                                   size_t clients_max, gate_connect_fn connect,
                                   gate_divert_fn divert, void *data);
void gate_relay_close(struct gate_relay *relay);

/*
 * Takes ownership of a client's non-blocking socket. The client waits up to BARRIER_LIMIT_US for a
 * session, because a promotion may not have been noticed yet. On a replica, it is connected or
 * diverted when it first sends something.
 */
void gate_relay_add(struct gate_relay *relay, int client_fd);
/* Returns true if a client's request waits for a query of the server. */
bool gate_relay_has_waiting_clients(const struct gate_relay *relay);

/* Sends the replies that have been released, and admits or closes waiting clients. */
void gate_relay_update(struct gate_relay *relay);

/*
 * Discards all held replies and closes all connections to the server. Each client is closed once it
 * has received what had been released.
 */
void gate_relay_disconnect_all(struct gate_relay *relay);

/* Returns a number that changes whenever a request or a large reply is read. */
uint64_t gate_relay_activity(const struct gate_relay *relay);

/* Sets the fields of *status that are about clients and their replies. */
void gate_relay_describe(const struct gate_relay *relay, struct gate_status *status);

#endif
