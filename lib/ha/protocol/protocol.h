// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The failover protocol (docs/dev/protocol.md), written as a state machine without I/O, clock or
 * allocation. The caller passes in one event and receives a list of effects. It executes the
 * effects and reports their results as further events.
 *
 * The machine is level-triggered: after every event it compares the actual state with the desired
 * state and requests the difference. An effect that gets lost is therefore requested again.
 *
 * Times ending in _ms are milliseconds on this node's monotonic clock. They leave the node only in
 * ticks and heartbeats, and no node but the sender interprets them. Nodes are identified by their
 * corosync node ID, which is never 0.
 */
#ifndef RHA_LIB_HA_PROTOCOL_PROTOCOL_H
#define RHA_LIB_HA_PROTOCOL_PROTOCOL_H

#include "lib/ha/protocol/core/state.h"

/*
 * Initializes the state machine with a copy of `config`. It requests nothing until it has received
 * PROTOCOL_EVENT_RECORD. It owns no resources, so there is no matching cleanup function.
 */
void protocol_init(struct protocol *protocol, const struct protocol_config *config);

/*
 * Processes one event and overwrites `effects` with what the caller must do, in that order. Neither
 * pointer is retained.
 */
void protocol_event(struct protocol *protocol, const struct protocol_event *event,
                    struct protocol_effects *effects);

/* The remaining inputs have no effects of their own. The next event acts on them. */

/* Records that Pacemaker considers the local server promoted, after a promote action or a probe. */
void protocol_confirm_promotion(struct protocol *protocol);

/* Requests a state message, because the caller has something of its own to send along with it. */
void protocol_request_send(struct protocol *protocol, enum protocol_urgency urgency);

/*
 * Requests a write of the epoch file, because the caller has something of its own to store there.
 */
void protocol_request_write(struct protocol *protocol);

#endif
