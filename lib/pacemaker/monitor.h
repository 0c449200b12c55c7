// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pacemaker's view of the cluster and its configuration, for programs that live for a moment. It is
 * what crm_mon and cibadmin print, put together and asked by XPath:
 *
 *     /all/pacemaker-result/...   crm_mon: nodes, resources, node_attributes, failures
 *     /all/configuration/...      the CIB's part of that name
 */
#ifndef RHA_LIB_PACEMAKER_MONITOR_H
#define RHA_LIB_PACEMAKER_MONITOR_H

#include "lib/base/util.h"
#include "lib/base/words.h"

struct monitor;

/* 0; -ENOTCONN: Pacemaker does not run here, or this user may not ask it; -ETIMEDOUT; -errno. */
int monitor_ask(struct deadline deadline, struct monitor **monitor);
/* The same from what the two tools have printed. 0; -EBADMSG: that is no XML. */
int monitor_parse(const char *status, const char *configuration, struct monitor **monitor);
void monitor_free(struct monitor **monitor); /* NULL-safe */
#define cleanup_monitor __attribute__((cleanup(monitor_free)))

/* Adds every attribute that the path leads to, in the order of the document, to `texts`, which may
 * be NULL. Takes the path over. Returns how many there are. */
int monitor_find(const struct monitor *monitor, struct words *texts, char *path);
/* Whether the path leads to anything. */
#define monitor_has(monitor, ...) (monitor_find(monitor, NULL, xasprintf(__VA_ARGS__)) > 0)
/* Every attribute that it leads to. The caller clears them. */
#define monitor_all(monitor, ...)                                                                  \
    ({                                                                                             \
        struct words texts_ = {0};                                                                 \
        (void)monitor_find(monitor, &texts_, xasprintf(__VA_ARGS__));                              \
        texts_;                                                                                    \
    })
/* The first of them; NULL: none. Caller frees. */
#define monitor_text(monitor, ...)                                                                 \
    ({                                                                                             \
        cleanup_words struct words all_ = monitor_all(monitor, __VA_ARGS__);                       \
        all_.count ? xstrdup(*all_.word) : NULL;                                                   \
    })

/* ---- which constraints keep a resource from running, or from being promoted ---- */

struct simulate_wish {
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
int simulate_blame(const struct simulate_wish *wish, struct deadline deadline, bool *comes,
                   struct words *ids);

#endif
