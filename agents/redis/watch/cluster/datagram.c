// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Signs and verifies heartbeats.
 */
#include "agents/redis/watch/cluster/datagram.h"

#include "lib/base/hmac.h"
#include <endian.h>
#include <errno.h>
#include <sys/param.h>

#define SENDER_SIZE sizeof(uint32_t)
#define CODE_SIZE   HMAC_SIZE

static_assert(SENDER_SIZE + REDIS_HEARTBEAT_SIZE + CODE_SIZE <= DATAGRAM_SIZE,
              "A heartbeat must fit into one datagram.");

int datagram_write(const struct datagram *datagram, const struct redis_heartbeat_key *key,
                   uint8_t bytes[DATAGRAM_LARGE_SIZE])
{
    uint32_t sender = htole32(datagram->heartbeat.from);
    int length =
        redis_heartbeat_encode(&datagram->heartbeat, bytes + SENDER_SIZE, REDIS_HEARTBEAT_SIZE);
    size_t signed_length;

    if (length < 0)
        return length;
    memcpy(bytes, &sender, SENDER_SIZE);
    signed_length = SENDER_SIZE + (size_t)length;
    if (datagram->has_display)
        signed_length += display_write(&datagram->display, bytes + signed_length,
                                       DATAGRAM_SIZE - CODE_SIZE - signed_length);
    if (datagram->large_size > DATAGRAM_SIZE) {
        memset(bytes + signed_length, 0, DATAGRAM_LARGE_SIZE - signed_length);
        signed_length = MIN(datagram->large_size, DATAGRAM_LARGE_SIZE) - CODE_SIZE;
    }
    if (!hmac_compute(key->byte, bytes, signed_length, bytes + signed_length))
        return -EIO;
    return (int)(signed_length + CODE_SIZE);
}

uint32_t datagram_sender(const uint8_t *bytes, size_t length)
{
    uint32_t sender;

    if (length < SENDER_SIZE + CODE_SIZE)
        return 0;
    memcpy(&sender, bytes, SENDER_SIZE);
    return le32toh(sender);
}

void datagram_derive_key(const struct redis_heartbeat_key *key, const char *purpose,
                         uint8_t derived[sizeof(key->byte)])
{
    if (hmac_has_key(key->byte))
        (void)hmac_compute(key->byte, purpose, strlen(purpose), derived);
}

static bool is_authentic(const uint8_t *bytes, size_t length, const struct redis_heartbeat_key *key)
{
    uint8_t code[CODE_SIZE];

    if (!hmac_has_key(key->byte))
        return false;
    if (!hmac_compute(key->byte, bytes, length - CODE_SIZE, code))
        return false;
    return hmac_equal(code, bytes + length - CODE_SIZE, CODE_SIZE);
}

int datagram_read(const uint8_t *bytes, size_t length, const struct redis_heartbeat_key *key,
                  struct datagram *datagram)
{
    uint32_t sender = datagram_sender(bytes, length);
    int rc;

    if (!sender || !is_authentic(bytes, length, key))
        return -EACCES;
    bytes += SENDER_SIZE;
    length -= SENDER_SIZE + CODE_SIZE;
    rc = redis_heartbeat_decode(bytes, length, &datagram->heartbeat);
    if (rc < 0)
        return rc;
    datagram->heartbeat.is_large = SENDER_SIZE + length + CODE_SIZE > DATAGRAM_SIZE;
    datagram->has_display = datagram->heartbeat.has_entered &&
                            display_read(bytes + rc, length - (size_t)rc, &datagram->display);
    return datagram->heartbeat.from == sender ? 0 : -EBADMSG;
}
