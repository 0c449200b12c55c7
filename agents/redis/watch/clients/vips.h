// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides which of the virtual IPs that are colocated with the primary belong to Redis. A
 * colocation alone proves nothing: the address may be the public one of a web service.
 *
 * These functions block, so they must run on a worker's thread.
 *
 * `redis-ha` does not decide this itself, because its user may be unable to read redis.conf.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_VIPS_H
#define RHA_REDIS_WATCH_CLIENTS_VIPS_H

#include "agents/redis/watch/core/watch.h"

struct vip_list {
    /* The caller sets these. */
    const char *config; /* The path of redis.conf, or NULL. */
    struct privileges privileges;
    pid_t server; /* 0 if the server is not running. */

    struct strlist colocated, declared; /* vip_list_query() sets these from the CIB. */

    /* vip_list_classify() sorts each colocated address into one of these. */
    struct strlist configured; /* These may be added to `bind`. */
    struct strlist covered;    /* The server already listens on these, through a wildcard. */
    struct strlist foreign;    /* These belong to another service. */
};

/* Reads the resource's addresses from the CIB. Returns 0 on success, or a negative errno. */
[[nodiscard]] int vip_list_query(struct vip_list *vips, const char *resource,
                                 struct deadline deadline);

/* Classifies the colocated addresses according to the current contents of redis.conf. */
void vip_list_classify(struct vip_list *vips);

#endif
