// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The datagram that carries a heartbeat: the sender's node ID in four little-endian bytes, the
 * encoded heartbeat, and an HMAC-SHA-256 of both under the sender's key. Only the node ID is read
 * before that code has been verified. The protocol rejects replays by their session and number.
 *
 * A heartbeat that has a state message is followed by as much of the display record as fits, and
 * the code covers that too. This module does no I/O.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_DATAGRAM_H
#define RHA_REDIS_WATCH_CLUSTER_DATAGRAM_H

#include "lib/ha/redis_resource/messages/display.h"

#define DATAGRAM_SIZE 1232 /* The largest UDP payload that IPv6 never has to fragment. */
/* A large copy is longer than that, and is padded with zeros up to this size at most. */
#define DATAGRAM_LARGE_SIZE 2048

struct datagram {
    struct redis_heartbeat heartbeat;
    bool has_display;
    struct display_record display;
    size_t large_size; /* Bytes to which it is padded when it is written, or 0. */
};

/* Encodes and signs a heartbeat. Returns its length, -ENOSPC, or -EIO if libcrypto fails. */
[[nodiscard]] int datagram_write(const struct datagram *datagram,
                                 const struct redis_heartbeat_key *key,
                                 uint8_t bytes[DATAGRAM_LARGE_SIZE]);

/* Returns the node that untrusted bytes claim to be from, or 0 if they are too short. */
uint32_t datagram_sender(const uint8_t *bytes, size_t length);

/*
 * Verifies untrusted bytes with the key of their sender, and decodes them. Returns 0 on success,
 * -EACCES if the code is wrong or the key is all zero, or an error of redis_heartbeat_decode().
 */
[[nodiscard]] int datagram_read(const uint8_t *bytes, size_t length,
                                const struct redis_heartbeat_key *key, struct datagram *datagram);

/* Derives a key for another purpose, which cannot sign heartbeats. A zero key gives none. */
void datagram_derive_key(const struct redis_heartbeat_key *key, const char *purpose,
                         uint8_t derived[sizeof(key->byte)]);

#endif
