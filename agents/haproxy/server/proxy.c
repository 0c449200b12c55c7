// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameter files show which daemons exist, so they outlast a restart of haproxy-watch.
 */
#include "agents/haproxy/server/proxy.h"

#include "agents/haproxy/server/backends.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/corosync/votes.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/proxy_watch.h"
#include <glob.h>
#include <string.h>

constexpr int ACTION_MS = 5000; /* The timeout for starting or stopping one daemon. */

static const struct param owner_table[] = {
    {.name = PROXY_WATCH_OWNER, .type = PARAM_STRING},
    {},
};

static struct ocf_context redis_context(const struct ocf_context *haproxy, const char *run_dir)
{
    return (struct ocf_context){.agent = "redis",
                                .instance = run_dir + strlen(REDIS_RUN_DIRS),
                                .node = haproxy->node,
                                .in_cluster = true,
                                .params_valid = true,
                                .run_dir = run_dir,
                                .deadline = deadline_in(ACTION_MS)};
}

/* The daemon of a server is left to its agent. */
static void ensure_running(const struct ocf_context *haproxy, const char *resource)
{
    cleanup_free char *run_dir = xasprintf(REDIS_RUN_DIRS "%s", resource);
    const struct ocf_context redis = redis_context(haproxy, run_dir);
    cleanup_free char *owner = proxy_watch_owner(&redis);
    char line[REQUEST_LINE_SIZE];

    if (owner ? helper_ping(&redis, line) : helper_is_running(&redis))
        return;
    if (server_has_record(&redis) || !votes_local_is_proxy())
        return;
    (void)dir_make(REDIS_RUN_DIRS, 0700);
    (void)dir_make(run_dir, 0700);
    helper_launch(&redis, owner_table, &haproxy->instance,
                  "this node gets no route while Corosync is stalled");
}

static void stop_all_but(const struct ocf_context *haproxy, const struct strlist *resources)
{
    glob_t directories = {};

    (void)glob(REDIS_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        const struct ocf_context redis = redis_context(haproxy, directories.gl_pathv[i]);
        cleanup_free char *owner = proxy_watch_owner(&redis);

        if (str_eq(owner, haproxy->instance) && !strlist_contains(resources, redis.instance))
            (void)helper_terminate(&redis);
    }
    globfree(&directories);
}

void proxy_watches_update(const struct ocf_context *haproxy)
{
    cleanup_free struct backends *backends = backends_load(haproxy->run_dir);
    cleanup_strlist struct strlist resources = {};

    for_each_backend (backend, backends) {
        if (strlist_contains(&resources, backend->resource) || strchr(backend->resource, '/'))
            continue;
        strlist_add(&resources, xstrdup(backend->resource));
        ensure_running(haproxy, backend->resource);
    }
    stop_all_but(haproxy, &resources);
}

void proxy_watches_stop(const struct ocf_context *haproxy)
{
    stop_all_but(haproxy, &(struct strlist){});
}
