// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * If Corosync does not answer, the caller proceeds. That is safe, because the two releases share no
 * CPG group, and each treats the other's nodes like nodes whose daemon is down.
 */
#include "lib/ha/resource/old_release.h"

#include "lib/base/util.h"
#include "lib/corosync/cpg_lookup.h"

/* Every redis-watch, haproxy-watch and sentinel-feed of 2.0.0 is a member of this group. */
#define OLD_GROUP  "redis-ha/leaders"
#define TIMEOUT_MS 1000

char *old_release_find(struct deadline deadline)
{
    char *node = NULL;

    (void)cpg_lookup_member(OLD_GROUP, deadline, &node);
    return node;
}

char *old_release_conflict(void)
{
    cleanup_free char *node = old_release_find(deadline_in(TIMEOUT_MS));

    if (!node)
        return NULL;
    return xasprintf("release 2.0.0 runs on %s, and this one cannot run beside it; stop the "
                     "cluster and upgrade all nodes",
                     node);
}

enum ocf_exit old_release_check(const struct ocf_context *context)
{
    cleanup_free char *conflict = context->in_cluster ? old_release_conflict() : NULL;

    /* This code bars only the local node. OCF_ERR_CONFIGURED would stop the old release too. */
    return conflict ? ocf_fail(OCF_ERR_INSTALLED, "%s", conflict) : OCF_SUCCESS;
}
