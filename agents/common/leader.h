// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "This server leads from now on": what the redis-watch of a new primary says to the companions of
 * all nodes, in a group of their own on the bus. Whoever sits there hears it, without a Redis
 * beside it too. It is said once for each promotion, as soon as the server takes writes, or holds
 * them back for the few milliseconds until it may. Pure.
 */
#ifndef RHA_COMMON_LEADER_H
#define RHA_COMMON_LEADER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LEADER_GROUP       "redis-ha/leaders"
#define LEADER_SERVERS_MAX 32
#define LEADER_KNOWN_MAX   32   /* redis resources */
#define LEADER_NEWS_MAX    8192 /* bytes of a message */
#define LEADER_NAME_SIZE   256
/* A ring's number and the time in seconds give lower epochs. One near the end of its type would
 * leave none to any later primary. */
#define LEADER_EPOCH_MAX (1ULL << 50)
/* HOST and PORT: a sentinel-feed says in that group, each second, that its Sentinel has no answer
 * from that primary. */
#define LEADER_WITNESS      "redis-ha-witness 1 %s %d"
#define LEADER_WITNESS_READ "redis-ha-witness 1 %255s %d"

struct leader_server {
    char node[LEADER_NAME_SIZE];
    char host[LEADER_NAME_SIZE]; /* an address, or a name */
    int port;
};

struct leader_news {
    char resource[LEADER_NAME_SIZE];
    uint64_t epoch; /* of the promotion: a later one has a higher one */
    size_t count;
    size_t former; /* index of who led before; LEADER_SERVERS_MAX: nobody, or it is not known */
    struct leader_server server[LEADER_SERVERS_MAX]; /* all of the resource; the first one leads */
};

/* The number of bytes; -EINVAL: a name is empty, or has what no name has; -ENOSPC. */
int leader_news_write(const struct leader_news *news, char *bytes, size_t size);
/* Takes bytes from anybody. 0; -EPROTONOSUPPORT: another version's; -EBADMSG. All names are
 * printable and have no spaces, and no epoch is above LEADER_EPOCH_MAX. */
int leader_news_read(const void *bytes, size_t length, struct leader_news *news);

/*
 * The redis-watch of a primary sends a resignation when its server has exited or become a replica.
 * Release 1.0.0 neither sends nor reads this message. The caller frees the text.
 */
char *leader_resignation_write(const char *resource, uint64_t epoch);
/* Parses untrusted bytes. Returns false if they are not a resignation. */
bool leader_resignation_read(const void *bytes, size_t length, char resource[LEADER_NAME_SIZE],
                             uint64_t *epoch);

/* The last promotion of each redis resource, as a companion has heard of it. */
struct leader_known {
    size_t count;
    struct leader_news news[LEADER_KNOWN_MAX];
};
/* Takes bytes from anybody. NULL: they tell of no later promotion. */
const struct leader_news *leader_hear(struct leader_known *known, const void *bytes, size_t length);

#endif
