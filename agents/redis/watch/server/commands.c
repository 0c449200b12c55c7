// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Translates the protocol's orders into Redis commands.
 *
 * A server can reject an order permanently, because its ACL was changed or because it was adopted
 * with renamed commands. The protocol would repeat such an order five times a second, so this
 * module remembers rejections and limits the retries.
 */
#include "agents/redis/watch/server/commands.h"

#include "agents/redis/watch/core/node_map.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/running/probe.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

constexpr int REPLY_TIMEOUT_MS = 60000;
constexpr int REJECTION_RETRY_MS = 10000;  /* The delay before a rejected order is sent again. */
constexpr int REJECTION_EXPIRY_MS = 60000; /* The server is not promoted for this long. */
constexpr int MAX_LAG_S = 2;               /* A replica acknowledges once a second. */
#define TEN_YEARS_MS "315360000000"        /* Only CLIENT UNPAUSE ends a pause of this length. */

constexpr int REPL_TIMEOUT_S = 60; /* The default of Redis, which suits its default ping period. */
constexpr int PINGS_TO_TIMEOUT = 3;

/* The replication settings that the local server has. */
enum link_settings {
    SETTINGS_UNKNOWN,
    SETTINGS_OWN,
    SETTINGS_UPSTREAM,
    SETTINGS_LOCKED,
};

struct commands {
    enum link_settings settings;
    uint64_t attachments; /* The number of orders to replicate from the upstream so far. */
    struct watch *watch;
    int64_t rejected_ms[PROTOCOL_EFFECT_DROP_CLIENTS + 1]; /* By kind of order; 0 if never. */
    char rejection[256];                                   /* The latest error message. */
    char *logged_rejection; /* The same for commands that are no orders, or NULL. */
};

/* An order whose reply is outstanding. */
struct pending_order {
    struct commands *commands;
    enum protocol_effect_kind kind;
    uint64_t number;      /* 0 if sentinel-feed requested it, rather than the protocol. */
    uint64_t attachments; /* That count before this order. */
};

/* Returns true for the reply to CONFIG SET with a setting that this release does not have. */
static bool is_unknown_setting(const char *error)
{
    return str_starts(error, "ERR Unknown option") || str_starts(error, "ERR Unsupported CONFIG");
}

/* Takes the replies that no module reads. Some commands are repeated with each poll. */
static void log_rejection(void *data, const struct redis_reply *reply)
{
    struct commands *commands = data;

    if (reply->rc != -EREMOTEIO || is_unknown_setting(reply->text))
        return;
    if (!str_eq(commands->logged_rejection, reply->text))
        log_warning("Redis has rejected a command: %s", reply->text);
    str_replace(&commands->logged_rejection, reply->text);
}

int commands_send(struct commands *commands, redis_reply_fn on_reply, void *data,
                  const char *const *argv)
{
    const struct local_server *local = &commands->watch->local;

    if (!local->is_connected)
        return -ENOTCONN;
    if (!on_reply)
        return redis_async_command(local->connection, REPLY_TIMEOUT_MS, log_rejection, commands,
                                   argv);
    return redis_async_command(local->connection, REPLY_TIMEOUT_MS, on_reply, data, argv);
}

void commands_config_set(struct commands *commands, const char *name, const char *value)
{
    (void)commands_send(commands, nullptr, nullptr, COMMAND("CONFIG", "SET", name, value));
}

/* ---- Saves ---- */

/* Without room for all three commands, the setting would stay changed. */
static bool should_repeat_while_stale(const struct commands *commands,
                                      const struct redis_reply *reply)
{
    const struct local_server *local = &commands->watch->local;

    return redis_error_is_stale(reply->text) && local->is_connected &&
           redis_async_has_room(local->connection, 3);
}

/*
 * Repeats a command that the sealed server has rejected for REDIS_SERVE_STALE. The commands leave
 * in one write, so no other client sees the setting change.
 */
static void repeat_while_stale(struct commands *commands, redis_reply_fn on_reply, void *data,
                               const char *command)
{
    commands_config_set(commands, REDIS_SERVE_STALE, "yes");
    (void)commands_send(commands, on_reply, data, COMMAND(command));
    commands_config_set(commands, REDIS_SERVE_STALE, "no");
}

static void on_save_reply(void *commands, const struct redis_reply *reply)
{
    if (should_repeat_while_stale(commands, reply))
        repeat_while_stale(commands, nullptr, nullptr, "BGSAVE");
    else
        log_rejection(commands, reply);
}

int commands_save(struct commands *commands)
{
    return commands_send(commands, on_save_reply, commands, COMMAND("BGSAVE"));
}

struct pending_rewrite {
    struct commands *commands;
    redis_reply_fn on_reply;
    void *data;
};

/* An ACL user need not have BGREWRITEAOF. Turning the AOF off and on also rewrites it. */
static void on_rewrite_reply(void *data, const struct redis_reply *reply)
{
    cleanup_free struct pending_rewrite *rewrite = data;

    if (reply->rc == -EREMOTEIO && redis_error_is_permanent(reply->text)) {
        commands_config_set(rewrite->commands, "appendonly", "no");
        (void)commands_send(rewrite->commands, rewrite->on_reply, rewrite->data,
                            COMMAND("CONFIG", "SET", "appendonly", "yes"));
    } else if (should_repeat_while_stale(rewrite->commands, reply)) {
        repeat_while_stale(rewrite->commands, rewrite->on_reply, rewrite->data, "BGREWRITEAOF");
    } else if (rewrite->on_reply) {
        rewrite->on_reply(rewrite->data, reply);
    } else {
        log_rejection(rewrite->commands, reply);
    }
}

void commands_rewrite_aof(struct commands *commands, redis_reply_fn on_reply, void *data)
{
    struct pending_rewrite *rewrite = xcalloc(1, sizeof(*rewrite));

    *rewrite = (struct pending_rewrite){commands, on_reply, data};
    if (commands_send(commands, on_rewrite_reply, rewrite, COMMAND("BGREWRITEAOF")))
        free(rewrite);
}

int commands_max_lag_s(const struct commands *commands)
{
    return redis_conf_number(commands->watch->server.conf, "min-replicas-max-lag", 1, MAX_LAG_S,
                             MAX_LAG_S);
}

void commands_disconnect(struct commands *commands)
{
    struct local_server *local = &commands->watch->local;

    redis_async_free(steal_pointer(&local->connection));
    local->is_connected = false;
    memset(commands->rejected_ms, 0, sizeof(commands->rejected_ms));
    commands->rejection[0] = '\0';
}

/* ---- Rejected orders ---- */

static void record_rejection(struct commands *commands, enum protocol_effect_kind kind,
                             const char *error)
{
    if (!str_eq(commands->rejection, error))
        log_error("Redis rejects a required command; check its ACL and rename-command: %s", error);
    commands->rejected_ms[kind] = clock_ms();
    snprintf(commands->rejection, sizeof(commands->rejection), "%s", error);
}

static bool was_rejected(const struct commands *commands, enum protocol_effect_kind kind,
                         int64_t within_ms)
{
    return commands->rejected_ms[kind] && clock_ms() < commands->rejected_ms[kind] + within_ms;
}

/* Checks every kind of order up to `last`. A role change needs those up to RESUME. */
static bool was_any_rejected(const struct commands *commands, enum protocol_effect_kind last,
                             int64_t within_ms)
{
    for (enum protocol_effect_kind kind = PROTOCOL_EFFECT_SEAL; kind <= last; kind++) {
        if (was_rejected(commands, kind, within_ms))
            return true;
    }
    return false;
}

/*
 * Returns true if the command was rejected too recently to be retried. PROMOTE is never suppressed.
 * The protocol issues it only once per promotion, and kills a server that does not respond to it.
 */
static bool is_retry_too_soon(const struct commands *commands, enum protocol_effect_kind kind)
{
    return kind != PROTOCOL_EFFECT_PROMOTE && was_rejected(commands, kind, REJECTION_RETRY_MS);
}

bool commands_role_change_is_blocked(const struct commands *commands)
{
    return was_any_rejected(commands, PROTOCOL_EFFECT_RESUME, REJECTION_RETRY_MS);
}

bool commands_server_is_eligible(const struct commands *commands)
{
    return !was_any_rejected(commands, PROTOCOL_EFFECT_RESUME, REJECTION_EXPIRY_MS);
}

const char *commands_last_rejection(const struct commands *commands)
{
    if (!was_any_rejected(commands, PROTOCOL_EFFECT_DROP_CLIENTS, REJECTION_EXPIRY_MS))
        return nullptr;
    return commands->rejection;
}

/* ---- The login for replication ---- */

static void set_login(struct commands *commands, enum link_settings settings, const char *user,
                      const char *password)
{
    commands->settings = settings;
    commands_config_set(commands, "masteruser", user ? user : "");
    commands_config_set(commands, "masterauth", password ? password : "");
}

static void set_repl_timeout(struct commands *commands, int minimum_s)
{
    int own_s = redis_conf_number(commands->watch->server.conf, "repl-timeout", 1, INT32_MAX,
                                  REPL_TIMEOUT_S);
    cleanup_free char *value = xasprintf("%d", MAX(own_s, minimum_s));

    commands_config_set(commands, "repl-timeout", value);
}

/* Since Redis 8.0, a full sync has a second connection. Other servers reject this setting. */
static void allow_rdb_channel(struct commands *commands, bool is_allowed)
{
    bool is_off = redis_conf_equals(commands->watch->server.conf, "repl-rdb-channel", "no");

    commands_config_set(commands, "repl-rdb-channel", is_allowed && !is_off ? "yes" : "no");
}

static void use_upstream_settings(struct commands *commands)
{
    const struct upstream_status *status = &commands->watch->history.display.upstream;
    const struct credentials *login = &commands->watch->upstream_login.credentials;

    set_login(commands, SETTINGS_UPSTREAM, login->replication_username,
              status->needs_password ? login->replication_password : nullptr);
    set_repl_timeout(commands, MAX(REPL_TIMEOUT_S, PINGS_TO_TIMEOUT * status->ping_period_s));
    /* The address of a replica may be a proxy that sends each connection to another one. */
    allow_rdb_channel(commands, status->is_primary);
}

static void restore_own_settings(struct commands *commands)
{
    const struct credentials *own = &commands->watch->server.credentials;

    if (commands->settings < SETTINGS_UPSTREAM)
        return;
    set_login(commands, SETTINGS_OWN, own->replication_username, own->replication_password);
    set_repl_timeout(commands, 0);
    allow_rdb_channel(commands, true);
}

/* ---- Orders ---- */

static bool needs_confirmation(enum protocol_effect_kind kind)
{
    return kind >= PROTOCOL_EFFECT_PAUSE && kind <= PROTOCOL_EFFECT_MIN_REPLICAS;
}

static void on_order_reply(void *data, const struct redis_reply *reply)
{
    struct pending_order order = *(struct pending_order *)data;
    struct watch *watch = order.commands->watch;
    bool is_error_reply = reply->rc == -EREMOTEIO;

    free(data);
    if (reply->rc == 0 || is_error_reply) {
        watch->local.last_response_ms = clock_ms();
        if (order.number)
            watch->local.completed_order = order.number;
    }
    if (reply->rc == 0) {
        /* Until now, the server might have sent its own password to the upstream. */
        if (order.kind <= PROTOCOL_EFFECT_PROMOTE &&
            order.attachments == order.commands->attachments)
            restore_own_settings(order.commands);
        if (needs_confirmation(order.kind))
            watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_CONFIRMED,
                                                        .number = order.number});
    } else if (is_error_reply && redis_error_is_permanent(reply->text)) {
        record_rejection(order.commands, order.kind, reply->text);
    } else if (reply->rc != -ECONNRESET) { /* The poller logs a lost connection. */
        log_warning("command %" PRIu64 " failed: %s", order.number,
                    is_error_reply ? reply->text : strerror(-reply->rc));
    }
}

/* Sends the command whose reply completes the order. */
static void send_order(struct commands *commands, const struct protocol_effect *effect,
                       const char *const *argv)
{
    struct pending_order *order = xcalloc(1, sizeof(*order));
    int rc;

    order->commands = commands;
    order->kind = effect->kind;
    order->number = effect->order;
    order->attachments = commands->attachments;
    if (effect->kind == PROTOCOL_EFFECT_REPLICATE && effect->node == PROTOCOL_UPSTREAM)
        commands->attachments++;
    rc = commands_send(commands, on_order_reply, order, argv);
    if (rc) {
        log_warning("could not send command %" PRIu64 ": %s", order->number, strerror(-rc));
        free(order);
    }
}

/* Redis sends the user name only if it has a password too. */
void commands_lock_upstream_link(struct commands *commands)
{
    const char *password = commands->watch->upstream_login.credentials.replication_password;

    if (commands->settings == SETTINGS_UPSTREAM)
        set_login(commands, SETTINGS_LOCKED, UPSTREAM_LOCKED_USER,
                  password ? password : UPSTREAM_LOCKED_USER);
}

void commands_expect_upstream_link(struct commands *commands)
{
    if (commands->settings == SETTINGS_UNKNOWN || !commands->watch->local.is_connected)
        commands->settings = SETTINGS_UPSTREAM;
}

static void send_replicaof(struct commands *commands, const struct protocol_effect *effect)
{
    struct node_map *map = commands->watch->node_map;
    const char *node = node_map_name(map, effect->node);
    char host[HOST_SIZE], port_text[16];
    int port;

    if (effect->node == PROTOCOL_UPSTREAM) {
        const struct upstream_login *login = &commands->watch->upstream_login;

        use_upstream_settings(commands);
        node = "the upstream";
        snprintf(host, sizeof(host), "%.255s", login->host);
        port = login->endpoint.port;
    } else if (node_map_get_address(map, effect->node, host, &port) < 0) {
        log_error("cannot replicate from %s: the address of its server is unknown", node);
        return;
    }
    snprintf(port_text, sizeof(port_text), "%d", port);
    log_notice("replicating from %s (%s:%s)", node, host, port_text);
    send_order(commands, effect, COMMAND("REPLICAOF", host, port_text));
}

/* Sets min-replicas-to-write and its maximum lag, never less strictly than redis.conf does. */
static void send_min_replicas(struct commands *commands, const struct protocol_effect *effect)
{
    int configured = commands->watch->server.min_replicas;
    int requested = (int)effect->number;
    char replicas[16], max_lag[16];

    snprintf(replicas, sizeof(replicas), "%d", requested > configured ? requested : configured);
    snprintf(max_lag, sizeof(max_lag), "%d", commands_max_lag_s(commands));
    commands_config_set(commands, "min-replicas-max-lag", max_lag);
    send_order(commands, effect, COMMAND("CONFIG", "SET", "min-replicas-to-write", replicas));
}

void commands_execute(struct commands *commands, const struct protocol_effect *effect)
{
    static const struct {
        const char *log_message;
        const char *argv[8];
    } fixed_orders[] = {
        [PROTOCOL_EFFECT_SEAL] = {"sealing the server: detaching it from its primary",
                                  {"REPLICAOF", REDIS_DETACHED_HOST, REDIS_DETACHED_PORT}},
        [PROTOCOL_EFFECT_PROMOTE] = {"promoting the server to primary", {"REPLICAOF", "NO", "ONE"}},
        [PROTOCOL_EFFECT_PAUSE] = {"pausing writes", {"CLIENT", "PAUSE", TEN_YEARS_MS, "WRITE"}},
        [PROTOCOL_EFFECT_RESUME] = {"resuming writes", {"CLIENT", "UNPAUSE"}},
        [PROTOCOL_EFFECT_DROP_CLIENTS] = {"disconnecting clients so that they reconnect",
                                          {"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"}},
    };

    if (!commands->watch->local.is_connected || is_retry_too_soon(commands, effect->kind))
        return;
    if (effect->kind == PROTOCOL_EFFECT_REPLICATE) {
        send_replicaof(commands, effect);
    } else if (effect->node == PROTOCOL_UPSTREAM) {
        log_notice("this server has the last write of the cluster; another site may take over");
        send_order(commands, effect, COMMAND("REPLICAOF", REDIS_DETACHED_HOST, REDIS_RETIRED_PORT));
    } else if (effect->kind == PROTOCOL_EFFECT_MIN_REPLICAS) {
        send_min_replicas(commands, effect);
    } else {
        log_notice("%s", fixed_orders[effect->kind].log_message);
        send_order(commands, effect, fixed_orders[effect->kind].argv);
    }
}

void commands_close_clients(struct commands *commands, enum protocol_effect_kind kind,
                            bool includes_subscribers)
{
    if (was_rejected(commands, kind, REJECTION_EXPIRY_MS))
        return;
    (void)commands_send(commands, nullptr, nullptr, COMMAND("CLIENT", "KILL", "TYPE", "normal"));
    /* With RESP3, a subscriber can also write and block. */
    if (includes_subscribers)
        (void)commands_send(commands, nullptr, nullptr,
                            COMMAND("CLIENT", "KILL", "TYPE", "pubsub"));
}

struct commands *commands_open(struct watch *watch)
{
    struct commands *commands = xcalloc(1, sizeof(*commands));

    commands->watch = watch;
    return commands;
}
