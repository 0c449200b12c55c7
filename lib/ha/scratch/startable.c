// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A running server keeps the settings of its last start, so redis.conf may have been broken since.
 */
#include "lib/ha/scratch/startable.h"

#include "lib/base/fd.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/port.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/process/listeners.h"
#include <errno.h>
#include <libgen.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

constexpr int VALIDATE_MS = 10000;

const char *startable_validate(const struct redis_server *server)
{
    char *reason = nullptr;

    ocf_capture_reasons(&reason);
    (void)redis_server_validate(server);
    ocf_capture_reasons(nullptr);
    return text_own(reason);
}

static const char *validate(struct dump *dump, const char *node)
{
    cleanup_free char *problem = nullptr;

    dump->context.node = text_format("%s", node);
    dump->context.deadline = deadline_in(VALIDATE_MS);
    if (redis_server_locate(&dump->server, &problem))
        return text_format("%s", problem);
    return startable_validate(&dump->server);
}

/* Binds a socket to the address on any free port, without listening. Returns NULL or the error. */
static const char *try_bind(const char *address)
{
    const struct addrinfo hints = {.ai_family = strchr(address, ':') ? AF_INET6 : AF_INET,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = nullptr;
    int rc = getaddrinfo(address, "0", &hints, &found);
    cleanup_close int fd = -1;

    if (rc)
        return gai_strerror(rc);
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    rc = fd < 0 || bind(fd, found->ai_addr, found->ai_addrlen) < 0 ? errno : 0;
    freeaddrinfo(found);
    if (!rc || rc == EAFNOSUPPORT)
        return nullptr; /* Redis skips an address family that the kernel lacks. */
    return strerror(rc);
}

/*
 * Returns a message if an address in `bind` is unusable, or NULL. Redis exits if it cannot bind to
 * an address, unless that address begins with "-".
 */
static const char *check_addresses(const struct redis_server *server)
{
    const char *address;

    for (size_t i = 0; (address = redis_conf_argument(server->conf, "bind", i)); i++) {
        bool is_required = *address && *address != '-' && !strchr(address, '*');
        const char *error = is_required ? try_bind(address) : nullptr;

        if (error)
            return text_format("it cannot bind to %s, which %s lists: %s", address, server->config,
                               error);
    }
    return nullptr;
}

static const char *check_port(const struct redis_server *server, bool is_running)
{
    int port = redis_port_of_start(server);
    bool is_own_port = is_running && port == server->port;
    struct proc_id owner;

    if (!is_own_port && listener_owner(nullptr, server->address, port, nullptr, &owner) == 0)
        return text_format("process %d listens on port %d", (int)owner.pid, port);
    return nullptr;
}

static bool is_created_by_agent(const struct redis_server *server, const char *directory)
{
    if (str_starts(directory, "/var/run/"))
        directory += strlen("/var");
    return str_eq(directory, product_run_dir(server_user(server->params->user, server->binary),
                                             server->binary));
}

/* Verifies that Redis's user can write, or else create, the file that a setting names. */
static const char *check_writable(const struct redis_server *server, const char *setting)
{
    const char *user = server_user(server->params->user, server->binary);
    cleanup_free char *path = redis_conf_path(server->conf, setting);
    cleanup_free char *copy = nullptr;
    const char *directory;
    int rc;

    if (!path || str_starts(path, "/dev/"))
        return nullptr;
    copy = xstrdup(path);
    directory = dirname(copy);
    if (is_created_by_agent(server, directory))
        return nullptr;
    /* Redis replaces an existing socket, so only the directory matters for that. */
    rc = str_eq(setting, "unixsocket") ? -ENOENT : server_user_access(user, path, W_OK);
    if (rc == -ENOENT)
        rc = server_user_access(user, directory, W_OK | X_OK);
    return rc ? text_format("user %s cannot write the %s %s: %s", user, setting, path,
                            strerror(-rc))
              : nullptr;
}

const char *startable_check_system(const struct redis_server *server, bool is_running)
{
    const char *obstacle = check_addresses(server);

    if (!obstacle)
        obstacle = check_port(server, is_running);
    if (!obstacle)
        obstacle = check_writable(server, "logfile");
    if (!obstacle)
        obstacle = check_writable(server, "unixsocket");
    return obstacle;
}

const char *startable_find_obstacle(struct dump *dump, const char *node, bool is_running)
{
    const char *obstacle = validate(dump, node);

    return obstacle ? obstacle : startable_check_system(&dump->server, is_running);
}
