// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Saves the dataset of a server that cannot do so itself. Redis writes to its working directory, so
 * once that is deleted, it cannot save even if one of that name is created. It can still send a
 * snapshot to a replica, and the agent takes that place.
 */
#include "agents/redis/agent/redis.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/redis/empty_sync.h"
#include "lib/redis/snapshot.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>

constexpr int LINK_MS = 2000;
constexpr int LINK_POLL_MS = 10;
#define PAUSE_MS     "86400000" /* The pause ends with the process. */
#define RESCUED_FILE "rescued.rdb"

static int config_set(struct redis_view *view, struct deadline deadline, const char *name,
                      const char *value)
{
    return redis_command_args(view->client, deadline, nullptr, "CONFIG", "SET", name, value);
}

/*
 * A replica sends no snapshot while its link is down. Links it to the agent, which keeps its
 * position. Returns the link's descriptor, which the caller closes, or -errno.
 */
static int link_to_agent(const struct redis_server *server, struct redis_view *view,
                         struct deadline deadline)
{
    int port = 0, link;
    cleanup_close int listener = redis_empty_sync_listen(&port);
    cleanup_free char *port_text = xasprintf("%d", port);

    if (listener < 0)
        return listener;
    if (server->uses_tls)
        (void)config_set(view, deadline, "tls-replication", "no");
    (void)redis_command_args(view->client, deadline, nullptr, "REPLICAOF", REDIS_EMPTY_SYNC_HOST,
                             port_text);
    link = redis_empty_sync_accept(listener, deadline);
    while (link >= 0 && redis_view_refresh(view, deadline) == 0 && !view->info.link_up)
        if (!deadline_sleep(deadline, LINK_POLL_MS))
            break;
    return link;
}

/* Returns a descriptor to close after the download, or -1. */
static int prepare_server(const struct redis_server *server, struct redis_view *view,
                          struct deadline deadline)
{
    int link;

    (void)redis_command_args(view->client, deadline, nullptr, "CLIENT", "PAUSE", PAUSE_MS, "WRITE");
    (void)config_set(view, deadline, "repl-diskless-sync", "yes");
    (void)config_set(view, deadline, "repl-diskless-sync-delay", "0");
    if (view->info.role != REDIS_ROLE_REPLICA)
        return -1;
    link = link_to_agent(server, view, deadline_min(deadline, deadline_in(LINK_MS)));
    /* A server that has never replicated has no position to lose. */
    if (link < 0)
        (void)redis_command_args(view->client, deadline, nullptr, "REPLICAOF", "NO", "ONE");
    return link;
}

static bool keep_downloading(const struct redis_snapshot *snapshot, void *data)
{
    return true;
}

/* Downloads the dataset into a file of the open directory. Returns 0 or -errno. */
static int download(const struct redis_server *server, int directory, const char *name,
                    const struct privileges *user, struct deadline deadline)
{
    struct redis_endpoint endpoint = server->endpoint;
    cleanup_privileges struct privileges before = privileges_assume(user);
    cleanup_free char *partial = xasprintf("%s.partial", name), *problem = nullptr;
    cleanup_close int fd =
        openat(directory, partial, O_WRONLY | O_CREAT | O_TRUNC | O_NONBLOCK | O_CLOEXEC, 0600);
    struct redis_snapshot snapshot = {.fd = fd, .on_progress = keep_downloading};
    int rc;

    if (fd < 0)
        return -errno;
    if (server->credentials.replication_password) {
        endpoint.username = server->credentials.replication_username;
        endpoint.password = server->credentials.replication_password;
    }
    rc = redis_snapshot_download(&endpoint, deadline, &snapshot, &problem);
    if (rc) {
        log_error("cannot download the dataset: %s", problem);
        (void)unlinkat(directory, partial, 0);
        return rc;
    }
    if (fsync(fd) < 0 || renameat(directory, partial, directory, name) < 0 || fsync(directory) < 0)
        return -errno;
    return 0;
}

/*
 * Returns a descriptor of the configured data directory, or -1. Other users can edit redis.conf, so
 * root creates only the distribution's directory.
 */
static int open_data_dir(const struct redis_server *server, const char *path)
{
    const char *user = server_user(server->params->user, server->binary);
    cleanup_free char *usual = xasprintf("/var/lib/%s", product_of(server->binary)->name);

    if (str_eq(path, usual))
        server_make_dir(usual, user, 0750);

    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *parent = xasprintf("%s/..", path);
    cleanup_close int parent_fd = -1;

    (void)dir_make(path, 0750);
    parent_fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (parent_fd >= 0)
        (void)fsync(parent_fd);
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int save_in_data_dir(const struct redis_server *server, struct deadline deadline)
{
    cleanup_strlist struct strlist settings = {};
    cleanup_close int directory = -1;

    if (!server->conf)
        return -ENOENT;
    redis_data_configured(server, &settings);
    directory = open_data_dir(server, strlist_lookup(&settings, "dir"));
    if (directory < 0)
        return -ENOENT;
    return download(server, directory, strlist_lookup(&settings, "dbfilename"), &server->privileges,
                    deadline);
}

static int save_in_state_dir(const struct redis_server *server, struct deadline deadline)
{
    const char *path = server->context->state_dir;
    cleanup_close int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = directory < 0 ? -errno : download(server, directory, RESCUED_FILE, nullptr, deadline);

    if (rc)
        log_error("the dataset of this server could not be saved: %s", strerror(-rc));
    else
        log_error("the dataset was saved to %s/" RESCUED_FILE "; repair the data directory, and "
                  "replace the files there by that one, as the server's RDB file",
                  path);
    return rc;
}

int redis_rescue_dataset(const struct redis_server *server, struct redis_view *view,
                         struct deadline deadline)
{
    cleanup_close int link = -1;

    log_error("the server cannot save to its data directory; downloading its dataset");
    /* It has reported the final position, and would detach the server from the agent. */
    if (redis_server_is_watched(server))
        (void)helper_terminate(server->context);
    link = prepare_server(server, view, deadline);
    return save_in_data_dir(server, deadline) == 0 ? 0 : save_in_state_dir(server, deadline);
}
