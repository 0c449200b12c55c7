// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connects the protocol to Corosync. It joins the CPG group of this resource's watches, and turns
 * messages, membership changes, quorum changes and link states into events.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_MEMBERSHIP_H
#define RHA_REDIS_WATCH_CLUSTER_MEMBERSHIP_H

#include "agents/redis/watch/core/watch.h"
#include "lib/corosync/cpg_group.h"

struct membership *membership_open(struct watch *watch);

/* Returns the ring in which the previous watch on this node knew of every promotion, or 0. */
uint64_t membership_read_persisted_ring(const struct watch *watch);

/* Persists that ring for the next watch. It must be called after each event. */
void membership_update(struct membership *membership);

/* Sends the protocol's outgoing state message to all watches, and retries if Corosync is busy. */
void membership_send_state(struct membership *membership);

/*
 * Sends an operator's request to all watches. `kind` is REDIS_MESSAGE_GIVE_UP, _FORCE or _MOVE.
 * Returns 0 on success, or a negative errno if it was not sent.
 */
[[nodiscard]] int membership_send_request(struct membership *membership,
                                          enum redis_message_kind kind, uint32_t node);

/* Starts reading the state of the links. The result is delivered as PROTOCOL_EVENT_LINKS. */
void membership_poll_links(struct membership *membership);

/* Sends a message, followed by `display` unless that is NULL. Returns 0 or a negative errno. */
[[nodiscard]] int send_protocol_message(struct cpg_group *group,
                                        const struct redis_message *message,
                                        const struct display_record *display);

#endif
