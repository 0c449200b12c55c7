// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * All probes of a round start together. Nothing is ever sent on a connection, so an address in
 * another node's state message cannot be used to deliver data.
 */
#include "agents/redis/watch/clients/path_prober.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/process/ports.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

struct attempt {
    struct path_prober *prober;
    struct path_probes *result;
    enum redis_path path;
    int fd;
    struct loop_watch *waiter; /* NULL unless the attempt is in progress. */
};

struct path_prober {
    struct watch *watch;
    struct loop_timer *timer; /* It ends the round in progress, and starts the next. */
    int64_t started_ms;
    int64_t drops[PATHS_PROBED]; /* The last results of port_drops() for the local paths. */
    int64_t overflows;           /* The last result of listen_overflows(). */
    size_t pending;
    size_t peer_count;
    struct path_probes peers[PATH_PEERS_MAX];
    struct attempt attempts[PATH_PEERS_MAX][PATHS_PROBED];
};

int path_address(const struct watch *watch, const struct protocol_member *m, enum redis_path path,
                 char host[HOST_SIZE])
{
    const struct redis_probe_targets *targets = &m->last.reachability.targets;
    int unused;

    if (PATH_BIT(path) & PATHS_CLIENT)
        snprintf(host, HOST_SIZE, "%s", path < PATH_VIP ? targets->frontend : targets->vip);
    else if (node_map_get_address(watch->node_map, m->id, host, &unused))
        *host = '\0';
    return *host ? targets->port[path] : 0;
}

/* Returns the paths on which other nodes fail for a reason that is not in the network. */
static unsigned find_excused_paths(struct path_prober *prober)
{
    const struct watch *watch = prober->watch;
    const struct protocol *p = watch->protocol;
    unsigned failing = protocol_failing_paths(p), excused = 0;
    int64_t overflows = failing ? listen_overflows() : prober->overflows;
    bool has_overflowed = overflows != prober->overflows;

    prober->overflows = overflows;
    for (enum redis_path path = 0; path < PATHS_PROBED; path++) {
        char host[HOST_SIZE];
        int port = path_address(watch, &p->member[p->self], path, host);
        int64_t drops;

        if (!port || !(failing & PATH_BIT(path)))
            continue;
        drops = port_drops(host, port);
        if (drops < 0 ? path >= PATH_VIP : has_overflowed && drops != prober->drops[path])
            excused |= PATH_BIT(path);
        prober->drops[path] = drops;
    }
    return excused;
}

static void finish_round(struct path_prober *prober)
{
    struct watch *watch = prober->watch;
    struct connectivity *connectivity = &watch->connectivity;

    connectivity->targets.port[PATH_SERVER] = watch->proxy_owner ? 0 : (uint16_t)watch->server.port;
    connectivity->local.excused = find_excused_paths(prober);
    connectivity->peer_count = prober->peer_count;
    memcpy(connectivity->peers, prober->peers, sizeof(prober->peers));
    watch_signal_connectivity(watch);
    loop_timer_start(prober->timer,
                     prober->started_ms + protocol_probe_interval_ms(watch->protocol) - clock_ms());
}

/* Records the result of an attempt. An error such as a lack of descriptors proves nothing. */
static void record_result(const struct attempt *attempt, int rc)
{
    switch (-rc) {
    case 0:
        attempt->result->accepted |= PATH_BIT(attempt->path);
        break;
    case ECONNREFUSED:
    case ECONNRESET:
        attempt->result->refused |= PATH_BIT(attempt->path);
        break;
    case EINPROGRESS:
    case ETIMEDOUT:
    case EHOSTUNREACH:
    case EHOSTDOWN:
    case ENETUNREACH:
    case ENETDOWN:
    case ENOPROTOOPT:
    case EACCES:
    case EPERM:
    case EINVAL: /* This is the error of a blackhole route. */
        attempt->result->unanswered |= PATH_BIT(attempt->path);
        break;
    default:
        break;
    }
}

static void end_attempt(void *data)
{
    struct attempt *attempt = data;

    if (!attempt->waiter)
        return;
    loop_watch_free(steal_pointer(&attempt->waiter));
    record_result(attempt, port_probe_finish(attempt->fd));
    if (--attempt->prober->pending == 0)
        finish_round(attempt->prober);
}

static void start_attempt(struct attempt *attempt, const struct protocol_member *m)
{
    const struct watch *watch = attempt->prober->watch;
    char host[HOST_SIZE];
    int port = path_address(watch, m, attempt->path, host);

    /* While two nodes hold the VIP, each would only connect to itself. */
    if (!port || str_eq(host, watch->connectivity.targets.vip))
        return;
    attempt->fd = port_probe_start(host, port);
    if (attempt->fd < 0)
        record_result(attempt, attempt->fd);
    else if (loop_watch_new(watch->loop, attempt->fd, POLLOUT, end_attempt, attempt,
                            &attempt->waiter))
        close(attempt->fd);
    else
        attempt->prober->pending++;
}

static void start_round(struct path_prober *prober)
{
    const struct protocol *p = prober->watch->protocol;

    prober->started_ms = clock_ms();
    prober->peer_count = 0;
    for_each_with_proxies (p, m) {
        size_t i = prober->peer_count;

        if (!m->in_group || m->id == p->config.self || i == PATH_PEERS_MAX)
            continue;
        prober->peers[prober->peer_count++] = (struct path_probes){.node = m->id};
        for (enum redis_path path = 0; path < PATHS_PROBED; path++) {
            prober->attempts[i][path] =
                (struct attempt){.prober = prober, .result = &prober->peers[i], .path = path};
            start_attempt(&prober->attempts[i][path], m);
        }
    }
    if (prober->pending)
        loop_timer_start(prober->timer, PROTOCOL_PROBE_TIMEOUT_MS);
    else
        finish_round(prober);
}

static void on_timer(void *data)
{
    struct path_prober *prober = data;

    if (!prober->pending) {
        start_round(prober);
        return;
    }
    for (size_t i = 0; i < prober->peer_count; i++) {
        for (enum redis_path path = 0; path < PATHS_PROBED; path++)
            end_attempt(&prober->attempts[i][path]);
    }
}

struct path_prober *path_prober_open(struct watch *watch)
{
    struct path_prober *prober = xcalloc(1, sizeof(*prober));

    prober->watch = watch;
    prober->timer = loop_timer_new(watch->loop, on_timer, prober);
    loop_timer_start(prober->timer, 0);
    return prober;
}
