// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * sentinel-feed INSTANCE NODE is the helper daemon of ocf:redis-ha:sentinel. It informs the local
 * Sentinel of the primary and of the other Sentinels, and maintains the node attributes. It also
 * has the previous primary's clients disconnected, and notifies redis-watch when Sentinel considers
 * the primary down.
 *
 * Promotions arrive as routes (lib/ha/routing/route.h). They are passed on in a hello
 * message, the way Sentinels inform each other. Sentinel adopts the address in a hello if its epoch
 * is higher than its own. Every node uses the epoch of the promotion, so an older message can never
 * undo a newer one. That epoch begins with Corosync's ring number, so it far exceeds Sentinel's own
 * counter. A Sentinel that misses a promotion learns of it from a peer within two seconds.
 *
 * Sentinel is polled once a second. The replies provide the node attributes, and show whether a
 * promotion still has to be passed on.
 */
#include "agents/sentinel/server/applied.h"
#include "agents/sentinel/server/sentinel.h"
#include "agents/sentinel/watch/monitoring.h"
#include "config.h"
#include "lib/base/log.h"
#include "lib/base/socket.h"
#include "lib/corosync/cpg_group.h"
#include "lib/corosync/votes.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/repair.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/route.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/loop/loop.h"
#include "lib/redis/async.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>

constexpr int RESPONSE_MS = 1000; /* A Sentinel that takes longer to respond is unreachable. */
constexpr int POLL_MS = 1000;
constexpr int RECONNECT_MS = 200;
constexpr int NODES_MS = 5000;     /* The minimum interval between reads of Corosync's node list. */
constexpr int PEER_READY_MS = 500; /* The time for a new peer to learn our key and authorize it. */
/* Once immediately, and once when all Sentinels have switched. */
constexpr int DISCONNECT_ROUNDS = 2;
constexpr int PROBE_MS = 5000;    /* The interval between runs of probe_sentinel(). */
constexpr int PROBE_FAILURES = 3; /* Sentinel is out of sync after this many failures in a row. */

/*
 * The attribute manager collects changes for this long before it writes them to the CIB. Most
 * changes occur during a failover, when every CIB update makes Pacemaker restart its transition,
 * sometimes after a delay of one second.
 */
constexpr int DAMPEN_MS = 2000;

/* Another Sentinel of this resource. */
struct peer {
    uint32_t node; /* The Corosync node ID. */
    int64_t since_ms;
    char host[HOST_SIZE];
    int port;
    char id[SENTINEL_SECRET_SIZE], key[SENTINEL_SECRET_SIZE];
};

/* The progress of applying the latest promotion of one Redis resource. */
struct task {
    int64_t notified_ms;  /* When Sentinel was last notified, or 0. */
    int disconnects_left; /* Remaining rounds of disconnecting the local server's clients. */
};

struct feed {
    struct ocf_context context;
    struct sentinel_params params;
    struct sentinel_server server;
    struct loop *loop;
    struct loop_timer *poll_timer;
    struct attr_manager *manager;
    struct cpg_group *group;
    struct redis_async *sentinel; /* NULL between connection attempts. */
    bool is_connected, is_unreachable;
    struct sentinel_view view;
    struct route_table known;
    struct task tasks[ROUTE_RESOURCES_MAX]; /* Indexed like `known`. */
    struct strlist protected_names; /* What forbid_demotion() has sent on this connection. */

    size_t peer_count;
    struct peer peers[NODES_MAX];               /* One for each other node in the CPG group. */
    struct repair surplus_peers, stale_address; /* Each of these is removed by a reset. */
    struct repair wrong_port;
    int retired_port;              /* That of the gates if gate_only has been turned off, or 0. */
    struct sentinel_entry removed; /* What Sentinel named before it had to forget that. */
    int64_t minority_until_ms;     /* When the last notification of redis-watch expires. */
    bool is_introduced;            /* Our introduction has been sent. */

    int64_t probe_ms; /* When the last probe began. */
    int failed_probes;

    struct worker *worker; /* Queries Corosync, which may block. */
    struct nodes nodes;    /* The worker owns these two while it runs. */
    struct votes votes;
    int64_t nodes_ms;
};

static void poll_sentinel(void *data);

/* ---- addresses ---- */

/* Finds a server by its address or its node's name, and by its own port or its gate's. */
static const struct route_server *find_server(const struct route *route, const char *host, int port)
{
    for (const struct route_server *s = route->server; s < route->server + route->count; s++) {
        bool has_port = s->port == port || route_announced_port(route, s) == port;

        if (has_port && (str_eq(s->host, host) || address_is_name_of(host, s->node)))
            return s;
    }
    return nullptr;
}

/* Returns the latest route of the resource behind master_name that had a primary, or NULL. */
static const struct route *own_route(const struct feed *feed)
{
    return route_table_find(&feed->known, feed->server.redis);
}

static bool names_gates(const struct feed *feed)
{
    return own_route(feed) && own_route(feed)->announced_port;
}

static const char *address_of(const struct feed *feed, const struct sentinel_entry *primary)
{
    for (size_t i = 0; i < feed->known.count; i++) {
        const struct route_server *server =
            find_server(&feed->known.route[i], primary->host, primary->port);

        if (server)
            return server->host;
    }
    return primary->host;
}

/* ---- node attributes ---- */

static void publish(struct feed *feed, const char *suffix, const char *value)
{
    cleanup_free char *name = xasprintf("%s-%s", feed->context.instance, suffix);

    attr_manager_set(feed->manager, name, value, DAMPEN_MS);
}

static void publish_unreachable(struct feed *feed, const char *reason)
{
    if (!feed->is_unreachable)
        log_info("Sentinel does not respond: %s", reason);
    feed->is_unreachable = true;
    publish(feed, "status", "unreachable");
}

static void publish_view(struct feed *feed)
{
    const struct sentinel_view *view = &feed->view;
    bool is_known = *view->primary.host && view->primary.port;
    const char *host = address_of(feed, &view->primary);
    cleanup_free char *primary = is_known ? xasprintf("%s:%d", host, view->primary.port) : nullptr;
    cleanup_free char *usable = view->usable ? xasprintf("%d", view->usable) : nullptr;

    feed->is_unreachable = false;
    publish(feed, "status", sentinel_status(view));
    publish(feed, "master", primary);
    publish(feed, "sentinels", usable);
    publish(feed, "out-of-sync", view->is_out_of_sync ? "true" : nullptr);
    /* A gate is also silent while it lacks replicas, so that is no sign of a hang. */
    if (is_known && view->primary.is_sdown && !view->is_tilt && !names_gates(feed)) {
        cleanup_free char *text = xasprintf(WITNESS_MESSAGE, host, view->primary.port);

        (void)cpg_group_send(feed->group, text, strlen(text));
    }
}

/* ---- passing promotions to Sentinel ---- */

static void on_command_reply(void *data, const struct redis_reply *reply)
{
    if (reply->rc)
        log_warning("Could not send the peers or the primary to Sentinel: %s",
                    reply->text ? reply->text : strerror(-reply->rc));
}

static bool is_peer_ready(const struct peer *peer)
{
    return clock_ms() >= peer->since_ms + PEER_READY_MS;
}

/* Returns a peer in whose name a hello can be sent, or NULL if there is none. */
static const struct peer *find_sender(const struct feed *feed)
{
    for (size_t i = feed->peer_count; i > 0; i--)
        if (is_peer_ready(&feed->peers[i - 1]))
            return &feed->peers[i - 1];
    return nullptr;
}

/*
 * Sends a hello in the name of `sender`. Sentinel also connects to a sender that it does not know.
 */
static void publish_hello(struct feed *feed, const struct peer *sender, uint64_t current_epoch,
                          const struct sentinel_entry *primary)
{
    cleanup_free char *hello =
        xasprintf("%s,%d,%s,%" PRIu64 ",%s,%s,%d,%" PRIu64, sender->host, sender->port, sender->id,
                  current_epoch, primary->name, primary->host, primary->port, primary->epoch);

    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_command_reply, feed, "PUBLISH",
                                   "__sentinel__:hello", hello);
}

static void reset_sentinel(struct feed *feed, const struct sentinel_entry *primary)
{
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_command_reply, feed, "SENTINEL",
                                   "RESET", primary->name);
}

/* Returns true if an outdated entry should be removed now. That repeats while it comes back. */
static bool is_reset_due(struct feed *feed, struct repair *repair, bool is_present)
{
    if (is_present)
        return repair_try(repair, &feed->context, REPAIR_SENTINEL);
    repair_not_needed(repair, &feed->context, REPAIR_SENTINEL);
    return false;
}

/*
 * Informs Sentinel of the new primary. Sentinel only accepts a new primary from another Sentinel.
 * If there is no peer, a placeholder is used and then removed again.
 *
 * When Sentinel sees a higher current epoch, it writes its configuration to disk before it
 * processes the primary. To keep the disk out of the failover, that epoch is sent in a second
 * hello.
 */
static void announce_primary(struct feed *feed, const struct sentinel_entry *before,
                             const struct route *route)
{
    static const struct peer placeholder = {
        .host = "127.0.0.1", .port = 1, .id = "ffffffffffffffffffffffffffffffffffffffff"};
    const struct peer *sender = find_sender(feed);
    const struct route_server *promoted = route_primary(route);
    struct sentinel_entry primary = *before;

    if (!sender)
        sender = &placeholder;
    primary.epoch = route->epoch;
    primary.port = route_announced_port(route, promoted);
    snprintf(primary.host, sizeof(primary.host), "%s",
             address_is_numeric(before->host) ? promoted->host : promoted->node);
    publish_hello(feed, sender, 0, &primary);
    publish_hello(feed, sender, primary.epoch, &primary);
    if (sender == &placeholder)
        reset_sentinel(feed, &primary);
    log_notice("Notified Sentinel that %s is at %s:%d, epoch %" PRIu64, primary.name, primary.host,
               primary.port, primary.epoch);
}

/*
 * Disconnects the clients of the local server. Clients that reconnected to the previous primary
 * while Sentinel still reported it may stay there forever, although it rejects their writes. So
 * redis-watch is asked to disconnect them once Sentinel reports the new primary. Sentinel does the
 * same after a failover of its own.
 */
static void disconnect_clients(const struct route *route)
{
    static const char request[] = "drop\n";
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/redis/%s/watch.sock", route->resource);
    cleanup_close int fd = fd_unix_connect(path);

    if (fd < 0 || send(fd, request, strlen(request), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        log_warning("Could not disconnect the clients of the local server: %s", strerror(errno));
}

/* Returns the latest promotion that applies to a monitored primary, or NULL if none is known. */
static const struct route *find_route(const struct feed *feed, const struct sentinel_entry *primary)
{
    if (str_eq(primary->name, feed->params.master_name))
        return own_route(feed);
    for (size_t i = 0; i < feed->known.count; i++) {
        if (find_server(&feed->known.route[i], primary->host, primary->port))
            return &feed->known.route[i];
    }
    return nullptr;
}

/*
 * Takes the next step in applying a promotion to one monitored primary. Returns true if Sentinel
 * was notified and should be polled again. `now_ms` is the same for all entries of one reply, so
 * that several names for the same resource are all updated.
 */
static bool apply_promotion(struct feed *feed, const struct sentinel_entry *primary, int64_t now_ms)
{
    const struct route *route = find_route(feed, primary);
    struct task *task;
    bool was_just_notified, is_first_round;

    if (!route)
        return false;
    task = &feed->tasks[route - feed->known.route];
    was_just_notified = task->notified_ms < now_ms && now_ms < task->notified_ms + POLL_MS;
    if (primary->epoch < route->epoch) {
        if (was_just_notified)
            return false;
        announce_primary(feed, primary, route);
        task->notified_ms = now_ms;
        return true;
    }
    if (!task->disconnects_left)
        return false;
    is_first_round = task->disconnects_left == DISCONNECT_ROUNDS;
    if (is_first_round || !was_just_notified) {
        disconnect_clients(route);
        task->disconnects_left--;
    }
    return false;
}

/*
 * Keeps Sentinel from reconfiguring the servers of an additional primary. The agent cannot do that,
 * because only a route shows that they belong to a resource of this cluster.
 */
static void forbid_demotion(struct feed *feed, const struct sentinel_entry *primary)
{
    cleanup_strlist struct strlist arguments = {};

    if (str_eq(primary->name, feed->params.master_name) || !find_route(feed, primary))
        return;
    if (strlist_contains(&feed->protected_names, primary->name))
        return;
    strlist_append(&feed->protected_names, primary->name, nullptr);
    strlist_append(&arguments, "SENTINEL", "SET", primary->name, nullptr);
    strlist_split(SENTINEL_NO_DEMOTION, &arguments);
    (void)redis_async_command(feed->sentinel, RESPONSE_MS, on_command_reply, feed,
                              (const char *const *)arguments.item);
}

/* ---- the other Sentinels ---- */

static void introduce_peers(struct feed *feed, const struct sentinel_entry *primary)
{
    for (size_t i = 0; i < feed->peer_count; i++)
        if (is_peer_ready(&feed->peers[i]))
            publish_hello(feed, &feed->peers[i], 0, primary);
}

static void authorize_peers(struct feed *feed)
{
    cleanup_free char *command =
        xasprintf("ACL SETUSER " SENTINEL_PEERS "%s", feed->server.self.peer_keys);
    cleanup_strlist struct strlist arguments = {};

    strlist_split(command, &arguments);
    if (feed->is_connected)
        (void)redis_async_command(feed->sentinel, RESPONSE_MS, on_command_reply, feed,
                                  (const char *const *)arguments.item);
}

/* Saves the keys for Sentinel's next start, when peers connect before this daemon is running. */
static void save_peer_keys(struct feed *feed)
{
    char *keys = feed->server.self.peer_keys;
    size_t length = 0, size = sizeof(feed->server.self.peer_keys);
    int rc;

    for (size_t i = 0; i < feed->peer_count && length < size; i++)
        length += (size_t)snprintf(keys + length, size - length, " >%s", feed->peers[i].key);
    rc = sentinel_identity_write(&feed->server);
    if (rc)
        log_warning("Could not save the keys of the other Sentinels: %s", strerror(-rc));
    authorize_peers(feed);
}

/*
 * Announces the local Sentinel to the other nodes. Our Sentinels ignore hello messages on the
 * monitored servers (see file.c), so they cannot discover each other. Instead, each daemon sends
 * "redis-ha-sentinel 1 RESOURCE HOST PORT ID KEY" to the CPG group. Later versions may append
 * fields.
 */
static void introduce_self(struct feed *feed)
{
    const struct sentinel_identity *self = &feed->server.self;
    cleanup_free char *text =
        xasprintf("redis-ha-sentinel 1 %s %s %d %s %s", feed->context.instance, self->address,
                  (int)feed->params.port, self->id, self->key);

    feed->is_introduced = *self->address && !cpg_group_send(feed->group, text, strlen(text));
}

static bool is_hex(const char *text)
{
    return strlen(text) == SENTINEL_SECRET_SIZE - 1 &&
           strspn(text, "0123456789abcdef") == SENTINEL_SECRET_SIZE - 1;
}

/* Parses untrusted input. Returns true if it introduces another Sentinel of this resource. */
static bool read_peer(const struct feed *feed, const void *bytes, size_t length, struct peer *peer)
{
    cleanup_free char *text = xstrndup(bytes, length);
    char resource[256], port[8];
    int64_t number;

    if (!text || sscanf(text, "redis-ha-sentinel 1 %255s %255[0-9a-fA-F.:] %7s %40s %40s", resource,
                        peer->host, port, peer->id, peer->key) != 5)
        return false;
    if (parse_int64(port, 1, 65535, &number))
        return false;
    peer->port = (int)number;
    if (!is_hex(peer->id) || !is_hex(peer->key))
        return false;
    return str_eq(resource, feed->context.instance) && !str_eq(peer->id, feed->server.self.id);
}

static struct peer *find_peer(struct feed *feed, uint32_t node)
{
    for (size_t i = 0; i < feed->peer_count; i++)
        if (feed->peers[i].node == node)
            return &feed->peers[i];
    return nullptr;
}

/* Records a peer's introduction. Returns false if the message is something else. */
static bool receive_peer(struct feed *feed, uint32_t node, const void *bytes, size_t length)
{
    struct peer received = {.node = node, .since_ms = clock_ms()};
    struct peer *peer = find_peer(feed, node);

    if (!read_peer(feed, bytes, length, &received))
        return false;
    if (peer && str_eq(peer->key, received.key)) {
        received.since_ms = peer->since_ms;
        *peer = received;
        return true;
    }
    if (!peer) {
        if (feed->peer_count == NODES_MAX)
            return true;
        peer = &feed->peers[feed->peer_count++];
    }
    *peer = received;
    save_peer_keys(feed);
    return true;
}

static void on_dropped(void *data)
{
    ((struct feed *)data)->is_introduced = false;
}

static void on_membership(void *data, const uint32_t *nodes, size_t count)
{
    struct feed *feed = data;
    size_t kept = 0;

    for (size_t i = 0; i < feed->peer_count; i++) {
        size_t k = 0;

        while (k < count && nodes[k] != feed->peers[i].node)
            k++;
        if (k < count)
            feed->peers[kept++] = feed->peers[i];
    }
    feed->peer_count = kept;
    introduce_self(feed);
}

/* ---- Sentinels of removed nodes ---- */

static int count_nodes(void *data)
{
    struct feed *feed = data;
    int rc = nodes_read(&feed->nodes);

    return rc ? rc : votes_read(&feed->nodes, &feed->votes);
}

/*
 * Resets Sentinel if it has more peers than there are voting nodes. Each has at most one Sentinel,
 * so any surplus belongs to removed nodes. SENTINEL RESET drops all peers, and the live ones are
 * reintroduced immediately.
 */
static void on_nodes_counted(void *data, int rc)
{
    struct feed *feed = data;
    const struct sentinel_entry *primary = &feed->view.primary;

    if (rc || !feed->is_connected || primary->is_sdown)
        return;
    if (!is_reset_due(feed, &feed->surplus_peers,
                      primary->other_sentinels >= (int)votes_count_voting(&feed->votes)))
        return;
    log_notice("Resetting Sentinel to drop the Sentinels of removed nodes");
    reset_sentinel(feed, primary);
    introduce_peers(feed, primary);
}

/*
 * Starts counting the nodes if a peer is unreachable. Sentinel never removes a peer by itself, and
 * dead peers count towards the required majority.
 */
static void check_for_removed_nodes(struct feed *feed)
{
    int64_t now = clock_ms();

    if (feed->view.primary.other_sentinels < feed->view.usable) {
        repair_not_needed(&feed->surplus_peers, &feed->context, REPAIR_SENTINEL);
        return;
    }
    if (now < feed->nodes_ms + NODES_MS)
        return;
    feed->nodes_ms = now;
    (void)worker_start(feed->worker, count_nodes, on_nodes_counted);
}

/* ---- detecting a Sentinel that is out of sync ---- */

/* Records the result of a probe. `problem` is NULL if it succeeded. */
static void finish_probe(struct feed *feed, const char *problem)
{
    feed->failed_probes = problem ? feed->failed_probes + 1 : 0;
    feed->view.is_out_of_sync = feed->failed_probes >= PROBE_FAILURES;
    if (problem && feed->failed_probes == PROBE_FAILURES)
        log_warning("Sentinel is out of sync: %s", problem);
}

/* Sentinel replies to a hello even if it discards it, but then does not record its time. */
static void on_probe_reply(void *data, const struct redis_reply *reply)
{
    struct feed *feed = data;
    struct sentinel_entry peers[SENTINEL_ENTRIES_MAX];
    int64_t probe_age_ms = clock_ms() - feed->probe_ms + 1; /* Both clocks are rounded. */
    bool was_accepted = false;
    size_t count;

    if (reply->rc)
        return;
    count = sentinel_entries_read(reply->elements, peers, ARRAY_SIZE(peers));
    for (size_t i = 0; i < count; i++)
        was_accepted |= peers[i].hello_age_ms <= probe_age_ms;
    finish_probe(feed, was_accepted ? nullptr : "it ignores our hello messages");
}

/*
 * Tests whether Sentinel would accept the next promotion. If its epoch is lower than the cluster's,
 * it has ignored the last one, and if it is higher, it may treat the next one as outdated. The
 * right epoch may also have come from a peer, so a hello that changes nothing is sent as well.
 */
static void probe_sentinel(struct feed *feed)
{
    const struct sentinel_entry *primary = &feed->view.primary;
    const struct route *route = find_route(feed, primary);
    const struct peer *sender = find_sender(feed);

    if (!route || clock_ms() < feed->probe_ms + PROBE_MS)
        return;
    feed->probe_ms = clock_ms();
    if (primary->epoch != route->epoch) {
        finish_probe(feed, primary->epoch < route->epoch
                               ? "it has not accepted the last promotion"
                               : "its epoch is higher than that of the last promotion");
        return;
    }
    if (!sender) {
        finish_probe(feed, nullptr);
        return;
    }
    publish_hello(feed, sender, 0, primary);
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_probe_reply, feed, "SENTINEL",
                                   "SENTINELS", primary->name);
}

/* ---- the name of a gate ---- */

static bool is_in_minority(const struct feed *feed)
{
    return clock_ms() < feed->minority_until_ms;
}

static void remove_name(struct feed *feed, const char *reason)
{
    log_notice("Removing %s from Sentinel, because %s", feed->params.master_name, reason);
    feed->removed = feed->view.primary;
    monitoring_end(&feed->server, feed->sentinel);
}

/* Sentinel begins with the address that it had, so that its subscribers hear of another. */
static void restore_name(struct feed *feed, const struct route *route)
{
    struct sentinel_entry *before = &feed->removed;

    if (!*before->host) {
        snprintf(before->name, sizeof(before->name), "%s", feed->params.master_name);
        snprintf(before->host, sizeof(before->host), "%s", route_primary(route)->host);
        before->port = route_announced_port(route, route_primary(route));
    }
    monitoring_begin(&feed->server, feed->sentinel, before->host, before->port,
                     (int)feed->peer_count);
    announce_primary(feed, before, route);
}

/*
 * Keeps Sentinel from naming a gate that its node may no longer know to be the primary's, and has
 * it follow a change of gate_only.
 */
static void review_name(struct feed *feed)
{
    const struct sentinel_entry *primary = &feed->view.primary;
    const struct route *route = own_route(feed);
    bool has_wrong_port;

    if (!route)
        return;
    if (!*primary->name) {
        bool is_current = feed->known.heard_ms[route - feed->known.route] > feed->minority_until_ms;

        if (is_current && sentinel_applied_was_removed(feed->context.run_dir))
            restore_name(feed, route);
        return;
    }
    if (is_in_minority(feed) && names_gates(feed)) {
        remove_name(feed, "this node is in a minority");
        return;
    }
    has_wrong_port = primary->epoch == route->epoch &&
                     primary->port != route_announced_port(route, route_primary(route));
    if (!is_reset_due(feed, &feed->wrong_port, has_wrong_port))
        return;
    remove_name(feed, "its port has changed");
    restore_name(feed, route);
}

/* ---- polling Sentinel ---- */

static void on_masters_reply(void *data, const struct redis_reply *reply)
{
    struct feed *feed = data;
    struct sentinel_entry entries[SENTINEL_ENTRIES_MAX];
    size_t count =
        reply->rc ? 0 : sentinel_entries_read(reply->elements, entries, ARRAY_SIZE(entries));
    int64_t now_ms = clock_ms();
    bool was_notified = false;

    feed->view.primary = (struct sentinel_entry){.port = 0};
    for (size_t i = 0; i < count; i++) {
        if (str_eq(entries[i].name, feed->params.master_name))
            feed->view.primary = entries[i];
        was_notified |= apply_promotion(feed, &entries[i], now_ms);
        forbid_demotion(feed, &entries[i]);
        if (entries[i].other_sentinels < (int)feed->peer_count)
            introduce_peers(feed, &entries[i]);
    }
    if (!reply->rc)
        review_name(feed);
    if (was_notified)
        poll_sentinel(feed);
}

/* Sentinel may list a server by its own port and by its gate's, of which only one is right. */
static bool is_outdated_replica(const struct feed *feed, const struct sentinel_entry *replica)
{
    const struct route *route = own_route(feed);
    const struct route_server *server =
        route ? find_server(route, replica->host, replica->port) : nullptr;

    if (*replica->run_id && str_eq(replica->run_id, feed->view.primary.run_id))
        return true;
    if (server)
        return replica->port != route_announced_port(route, server);
    return feed->retired_port && replica->port == feed->retired_port;
}

/*
 * Resets Sentinel if it lists a replica at an outdated address, because it never forgets one. After
 * the primary's node changes its address, Sentinel lists the primary as a replica too, and would
 * keep trying to make it replicate from itself.
 */
static void on_replicas_reply(void *data, const struct redis_reply *reply)
{
    struct feed *feed = data;
    const struct sentinel_entry *primary = &feed->view.primary, *outdated = nullptr;
    struct sentinel_entry entries[SENTINEL_ENTRIES_MAX];
    size_t count =
        reply->rc ? 0 : sentinel_entries_read(reply->elements, entries, ARRAY_SIZE(entries));

    for (size_t i = 0; i < count; i++) {
        if (is_outdated_replica(feed, &entries[i]))
            outdated = &entries[i];
    }
    if (!is_reset_due(feed, &feed->stale_address, outdated))
        return;
    log_notice("Resetting Sentinel to drop the outdated address %s:%d", outdated->host,
               outdated->port);
    reset_sentinel(feed, primary);
    introduce_peers(feed, primary);
}

static void on_quorum_reply(void *data, const struct redis_reply *reply)
{
    struct feed *feed = data;

    sentinel_quorum_read(reply->text ? reply->text : "", &feed->view);
}

/* Replies arrive in order, so this one completes a poll. */
static void on_info_reply(void *data, const struct redis_reply *reply)
{
    struct feed *feed = data;

    if (reply->rc) {
        publish_unreachable(feed, strerror(-reply->rc));
        return;
    }
    feed->view.is_tilt = reply->text && strstr(reply->text, "sentinel_tilt:1");
    publish_view(feed);
    check_for_removed_nodes(feed);
    probe_sentinel(feed);
}

static void on_connected(void *data)
{
    struct feed *feed = data;

    feed->is_connected = true;
    authorize_peers(feed);
    poll_sentinel(feed);
}

/* Schedules a reconnection. All outstanding commands have already failed when this is called. */
static void on_disconnected(void *data, int rc, const char *text)
{
    struct feed *feed = data;

    redis_async_free(steal_pointer(&feed->sentinel));
    feed->is_connected = false;
    strlist_clear(&feed->protected_names);
    publish_unreachable(feed, *text ? text : strerror(-rc));
    (void)loop_timer_start(feed->poll_timer, RECONNECT_MS);
}

static void connect_sentinel(struct feed *feed)
{
    static const struct redis_async_events events = {.up = on_connected, .down = on_disconnected};
    const struct redis_endpoint endpoint = sentinel_endpoint(&feed->server);
    cleanup_privileges struct privileges before = privileges_assume(&feed->server.privileges);
    int rc = redis_async_open(feed->loop, &endpoint, RESPONSE_MS, &events, feed, &feed->sentinel);

    if (rc)
        publish_unreachable(feed, strerror(-rc));
}

static void poll_sentinel(void *data)
{
    struct feed *feed = data;

    (void)loop_timer_start(feed->poll_timer, POLL_MS);
    if (!feed->is_introduced)
        introduce_self(feed);
    if (!feed->sentinel)
        connect_sentinel(feed);
    if (!feed->is_connected)
        return;
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_masters_reply, feed, "SENTINEL",
                                   "MASTERS");
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_replicas_reply, feed, "SENTINEL",
                                   "REPLICAS", feed->params.master_name);
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_quorum_reply, feed, "SENTINEL",
                                   "CKQUORUM", feed->params.master_name);
    (void)redis_async_command_args(feed->sentinel, RESPONSE_MS, on_info_reply, feed, "INFO",
                                   "sentinel");
}

/* ---- messages from the CPG group and the local redis-watch ---- */

static bool is_local_primary(const struct feed *feed, const struct route *route)
{
    return str_eq(route_primary(route)->node, feed->context.node);
}

/*
 * Sentinel keeps naming the last primary while there is none, so only a promotion is of interest.
 */
static void handle_route(void *data, const void *bytes, size_t length)
{
    struct feed *feed = data;
    const struct route *known;
    struct route route;
    bool is_promotion, was_primary;
    int previous_port;

    if (route_read(bytes, length, &route) || !route_primary(&route))
        return;
    known = route_table_find(&feed->known, route.resource);
    is_promotion = !known || known->epoch != route.epoch;
    was_primary = known && is_local_primary(feed, known) && !is_local_primary(feed, &route);
    previous_port = known ? known->announced_port : 0;
    known = route_table_update(&feed->known, &route, clock_ms());
    if (!known)
        return;
    if (known == own_route(feed) && known->announced_port != previous_port) {
        feed->retired_port = previous_port;
        (void)loop_timer_start(feed->poll_timer, 0);
    }
    if (!is_promotion)
        return;
    log_info("%s is the primary of %s since epoch %" PRIu64, route_primary(known)->node,
             known->resource, known->epoch);
    feed->tasks[known - feed->known.route] =
        (struct task){.disconnects_left = was_primary ? DISCONNECT_ROUNDS : 0};
    poll_sentinel(feed);
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct feed *feed = data;

    if (!receive_peer(feed, from.node, bytes, length))
        handle_route(feed, bytes, length);
}

static void on_minority(void *data, const void *bytes, size_t length)
{
    struct feed *feed = data;
    bool is_news = !is_in_minority(feed);

    feed->minority_until_ms = clock_ms() + VRRP_MINORITY_EXPIRY_MS;
    if (is_news && names_gates(feed))
        poll_sentinel(feed);
}

/* ---- startup and exit ---- */

static int feed_open(void *data)
{
    static const struct cpg_group_events events = {
        .message = on_message, .members = on_membership, .dropped = on_dropped};
    struct feed *feed = data;
    cleanup_free char *minority = xasprintf("%s/" VRRP_MINORITY_SOCKET, feed->context.run_dir);
    int rc = helper_serve_pings(feed->loop, &feed->context);

    if (!rc)
        rc = relay_listen_at(feed->loop, minority, on_minority, feed);
    if (rc)
        return rc;
    feed->poll_timer = loop_timer_new(feed->loop, poll_sentinel, feed);
    feed->manager = helper_attributes_open(feed->loop, "Sentinel's state");
    feed->worker = worker_new(feed->loop, feed);
    feed->group = cpg_group_open(feed->loop, HELPER_CPG_GROUP, &events, feed);
    relay_listen(feed->loop, feed->context.run_dir, handle_route, feed);
    loop_timer_start(feed->poll_timer, 0);
    return 0;
}

int main(int argc, char **argv)
{
    static struct feed feed;
    int rc;

    if (!helper_init(argc, argv, "sentinel", &feed.context))
        return 2;
    if (helper_params_read(&feed.context, sentinel_param_table, &feed.params) < 0)
        return 1;
    sentinel_server_open(&feed.server, &feed.context, &feed.params);
    rc = helper_run(&feed.loop, feed_open, &feed);
    sentinel_server_close(&feed.server);
    return rc ? 1 : 0;
}
