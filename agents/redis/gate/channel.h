// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A connection from the gate of a durable epoch's primary to that of a replica. It uses the
 * replica's port for clients, so that no firewall has to change.
 *
 * Each side first sends a greeting with a random number. All further lines have an HMAC-SHA-256
 * that depends on the replica's key, on both greetings, on the direction and on the number of the
 * line. A line is thus valid only once. The two sides take turns, so no send has to wait.
 */
#ifndef RHA_REDIS_GATE_CHANNEL_H
#define RHA_REDIS_GATE_CHANNEL_H

#include "agents/redis/gate/core/recorder.h"
#include "lib/ha/redis_resource/messages/gate_settings.h"

#define CHANNEL_LINE_MAX 512

/* The owner may read the first three fields. */
struct channel {
    int fd;
    bool is_established; /* Both greetings have been exchanged. */
    uint64_t lines;      /* The lines so far, in both directions. */
    uint8_t key[GATE_KEY_SIZE];
    size_t length;
    char input[CHANNEL_LINE_MAX];
};

/* Returns true if the unread input of a socket begins like a greeting. */
bool channel_is_greeting(int fd);

/* Takes ownership of a non-blocking socket. With a key that is all zero, nothing can be sent. */
void channel_open(struct channel *channel, int fd, const uint8_t key[GATE_KEY_SIZE]);
void channel_close(struct channel *channel);

/* These send the primary's greeting, and a request or its answer. They return 0 or -errno. */
[[nodiscard]] int channel_greet(struct channel *channel);
[[nodiscard]] int channel_send(struct channel *channel, struct recorder_mark mark);

/*
 * Reads from the socket, and answers the primary's greeting. Returns 0 if it has set *mark, -EAGAIN
 * if none has arrived, -EKEYREJECTED if the line is not authentic, or another -errno.
 */
[[nodiscard]] int channel_receive(struct channel *channel, struct recorder_mark *mark);

#endif
