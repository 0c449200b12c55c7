// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pacemaker's view of the cluster and its configuration, for programs that live for a moment. It is
 * what crm_mon and cibadmin print, put together and asked by XPath:
 *
 *     /all/pacemaker-result/...   crm_mon: nodes, resources, node_attributes, failures
 *     /all/configuration/...      the CIB's part of that name
 */
#ifndef RHA_LIB_PACEMAKER_CLUSTER_STATUS_H
#define RHA_LIB_PACEMAKER_CLUSTER_STATUS_H

#include "lib/base/strlist.h"
#include "lib/base/util.h"

struct cluster_status;

/* 0; -ENOTCONN: Pacemaker does not run here, or this user may not ask it; -ETIMEDOUT; -errno. */
int cluster_status_query(struct deadline deadline, struct cluster_status **monitor);
/* The same from what the two tools have printed. 0; -EBADMSG: that is no XML. */
int cluster_status_parse(const char *status, const char *configuration,
                         struct cluster_status **monitor);
void cluster_status_free(struct cluster_status **monitor); /* NULL-safe */
#define cleanup_cluster_status __attribute__((cleanup(cluster_status_free)))

/* Adds every attribute that the path leads to, in the order of the document, to `texts`, which may
 * be NULL. Takes the path over. Returns how many there are. */
int cluster_status_find(const struct cluster_status *monitor, struct strlist *texts, char *path);
/* Whether the path leads to anything. */
#define cluster_status_has(monitor, ...)                                                           \
    (cluster_status_find(monitor, NULL, xasprintf(__VA_ARGS__)) > 0)
/* Every attribute that it leads to. The caller clears them. */
#define cluster_status_all(monitor, ...)                                                           \
    ({                                                                                             \
        struct strlist texts_ = {0};                                                               \
        (void)cluster_status_find(monitor, &texts_, xasprintf(__VA_ARGS__));                       \
        texts_;                                                                                    \
    })
/* The first of them; NULL: none. Caller frees. */
#define cluster_status_text(monitor, ...)                                                          \
    ({                                                                                             \
        cleanup_strlist struct strlist all_ = cluster_status_all(monitor, __VA_ARGS__);            \
        all_.count ? xstrdup(*all_.item) : NULL;                                                   \
    })

/* ---- which constraints keep a resource from running, or from being promoted ---- */

struct simulate_goal {
    const char *resource; /* without its clone number */
    const char *node;     /* it is to run there; NULL: it is to be promoted, or at least to run */
    const char *lost;     /* as if the promoted server, on that node, had just died; NULL */
    bool promotes; /* It is to be promoted on `node`, as the only candidate and after a cleanup. */
    bool keeps_ties; /* what ties it to Redis or HAProxy is never blamed */
};

/*
 * Asks its scheduler some ten times, which takes a tenth of a second each.
 * `comes`: Pacemaker will have it run there, or anywhere, by itself. *ids gets the fewest
 * constraints without which the wish would come true, or nearer; none: they are not why. 0;
 * -ENOTCONN: Pacemaker does not run here, or this user may not ask; -ETIMEDOUT; -errno.
 */
int simulate_find_constraints(const struct simulate_goal *wish, struct deadline deadline,
                              bool *comes, struct strlist *ids);

#endif
