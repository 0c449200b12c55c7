// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "This server leads from now on": what the redis-watch of a new primary says to the companions of
 * all nodes, in a group of their own on the bus. Whoever sits there hears it, without a Redis
 * beside it too. It is said once for each promotion, as soon as the server takes writes, or holds
 * them back for the few milliseconds until it may. Pure.
 */
#ifndef RHA_COMMON_ANNOUNCEMENT_H
#define RHA_COMMON_ANNOUNCEMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HELPER_CPG_GROUP           "redis-ha/leaders"
#define ANNOUNCEMENT_SERVERS_MAX   32
#define ANNOUNCEMENT_RESOURCES_MAX 32   /* redis resources */
#define ANNOUNCEMENT_MAX           8192 /* bytes of a message */
#define ANNOUNCEMENT_NAME_SIZE     256
/* A ring's number and the time in seconds give lower epochs. One near the end of its type would
 * leave none to any later primary. */
#define ANNOUNCEMENT_EPOCH_MAX (1ULL << 50)
/* HOST and PORT: a sentinel-feed says in that group, each second, that its Sentinel has no answer
 * from that primary. */
#define WITNESS_MESSAGE      "redis-ha-witness 1 %s %d"
#define WITNESS_MESSAGE_SCAN "redis-ha-witness 1 %255s %d"

struct announced_server {
    char node[ANNOUNCEMENT_NAME_SIZE];
    char host[ANNOUNCEMENT_NAME_SIZE]; /* an address, or a name */
    int port;
};

struct announcement {
    char resource[ANNOUNCEMENT_NAME_SIZE];
    uint64_t epoch; /* of the promotion: a later one has a higher one */
    size_t count;
    size_t previous; /* index of who led before; ANNOUNCEMENT_SERVERS_MAX: nobody, or it is not
                        known */
    struct announced_server
        server[ANNOUNCEMENT_SERVERS_MAX]; /* all of the resource; the first one leads */
};

/* The number of bytes; -EINVAL: a name is empty, or has what no name has; -ENOSPC. */
int announcement_write(const struct announcement *news, char *bytes, size_t size);
/* Takes bytes from anybody. 0; -EPROTONOSUPPORT: another version's; -EBADMSG. All names are
 * printable and have no spaces, and no epoch is above ANNOUNCEMENT_EPOCH_MAX. */
int announcement_read(const void *bytes, size_t length, struct announcement *news);

/*
 * The redis-watch of a primary sends a resignation when its server has exited or become a replica.
 * Release 1.0.0 neither sends nor reads this message. The caller frees the text.
 */
char *resignation_write(const char *resource, uint64_t epoch);
/* Parses untrusted bytes. Returns false if they are not a resignation. */
bool resignation_read(const void *bytes, size_t length, char resource[ANNOUNCEMENT_NAME_SIZE],
                      uint64_t *epoch);

/* The last promotion of each redis resource, as a companion has heard of it. */
struct announcement_cache {
    size_t count;
    struct announcement news[ANNOUNCEMENT_RESOURCES_MAX];
};
/* Takes bytes from anybody. NULL: they tell of no later promotion. */
const struct announcement *announcement_receive(struct announcement_cache *known, const void *bytes,
                                                size_t length);

#endif
