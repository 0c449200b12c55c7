// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * On a replica of a durable epoch, answers the requests of the primary's gate. A request names an
 * offset, and the answer says up to where the local watermark confirms it. If the watermark has
 * that offset already, the server is not queried: that the node has not ended the epoch shows what
 * a link shows without disks.
 */
#ifndef RHA_REDIS_GATE_RESPONDER_H
#define RHA_REDIS_GATE_RESPONDER_H

#include "agents/redis/gate/channel.h"
#include "agents/redis/gate/writer.h"

#define RESPONDER_PEERS_MAX 8 /* This many authenticated gates can be connected. */

struct gate_responder;

/*
 * The arguments must outlive the responder. Connections that have not authenticated yet take at
 * most `descriptors`.
 */
struct gate_responder *gate_responder_open(struct event_base *base,
                                           const struct barrier_orders *orders,
                                           struct gate_writer *writer, size_t descriptors);
void gate_responder_close(struct gate_responder *responder);

/* Sets the key for new connections. */
void gate_responder_configure(struct gate_responder *responder, const uint8_t key[GATE_KEY_SIZE]);

/* Returns true, and keeps a duplicate of the socket, if its unread input is another gate's. */
bool gate_responder_adopt(struct gate_responder *responder, int fd);

/* Sends the answers that are due. This must be called after each gate_writer_update(). */
void gate_responder_update(struct gate_responder *responder);

#endif
