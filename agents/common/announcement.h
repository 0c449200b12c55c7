// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The announcement of a new primary. Its redis-watch sends it to a CPG group that the helper
 * daemons of all nodes join, including those on nodes without Redis. It is sent once per promotion,
 * as soon as the server accepts writes or is only queuing them for the last few milliseconds.
 *
 * This module only encodes and decodes messages; it does no I/O.
 */
#ifndef RHA_COMMON_ANNOUNCEMENT_H
#define RHA_COMMON_ANNOUNCEMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HELPER_CPG_GROUP           "redis-ha/leaders"
#define ANNOUNCEMENT_SERVERS_MAX   32
#define ANNOUNCEMENT_RESOURCES_MAX 32   /* Redis resources in one cache. */
#define ANNOUNCEMENT_MAX           8192 /* Size of a message, in bytes. */
#define ANNOUNCEMENT_NAME_SIZE     256

/*
 * Epochs derive from ring numbers and from the time in seconds, so valid ones are far below this
 * limit. An epoch near the end of its type would leave no higher one for later primaries.
 */
#define ANNOUNCEMENT_EPOCH_MAX (1ULL << 50)

/*
 * sentinel-feed sends this message to the same group once per second while its Sentinel gets no
 * response from the primary. The arguments are the primary's host and port.
 */
#define WITNESS_MESSAGE      "redis-ha-witness 1 %s %d"
#define WITNESS_MESSAGE_SCAN "redis-ha-witness 1 %255s %d"

/* A primary whose gate has failed announces this port, which only root could listen on. */
#define ANNOUNCEMENT_CLOSED_PORT 1

struct announced_server {
    char node[ANNOUNCEMENT_NAME_SIZE];
    char host[ANNOUNCEMENT_NAME_SIZE]; /* IP address or host name. */
    int port;
};

struct announcement {
    char resource[ANNOUNCEMENT_NAME_SIZE];
    uint64_t epoch; /* Increases with every promotion. */
    size_t count;
    /* Index of the previous primary, or ANNOUNCEMENT_SERVERS_MAX if none is known. */
    size_t previous;
    /* In synchronous mode, the port to which HAProxy must send clients. Otherwise 0. */
    int gate_port;
    /* All servers of the resource. The first one is the new primary. */
    struct announced_server server[ANNOUNCEMENT_SERVERS_MAX];
};

/*
 * Encodes an announcement. Returns its length in bytes, -EINVAL if a name is empty or contains a
 * space or an unprintable character, or -ENOSPC if the buffer is too small.
 */
int announcement_write(const struct announcement *announcement, char *bytes, size_t size);

/*
 * Parses untrusted bytes. Returns 0 on success, -EPROTONOSUPPORT for another version of the format,
 * or -EBADMSG. On success all names are printable and free of spaces, and the epoch does not exceed
 * ANNOUNCEMENT_EPOCH_MAX.
 */
int announcement_read(const void *bytes, size_t length, struct announcement *announcement);

/*
 * Formats a resignation message. The redis-watch of a primary sends a resignation when its server
 * has exited or become a replica. Release 1.0.0 neither sends nor reads this message. The caller
 * frees the text.
 */
char *resignation_write(const char *resource, uint64_t epoch);
/* Parses untrusted bytes. Returns false if they are not a resignation. */
bool resignation_read(const void *bytes, size_t length, char resource[ANNOUNCEMENT_NAME_SIZE],
                      uint64_t *epoch);

/* The latest announcement that a helper daemon has received for each Redis resource. */
struct announcement_cache {
    size_t count;
    struct announcement latest[ANNOUNCEMENT_RESOURCES_MAX];
};

/*
 * Parses untrusted bytes and stores the announcement in the cache. Returns the cache entry, or NULL
 * if the message is not an announcement, is not newer than the cached one, or the cache is full.
 */
const struct announcement *announcement_receive(struct announcement_cache *cache, const void *bytes,
                                                size_t length);

#endif
