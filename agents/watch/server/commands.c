// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the local server is told: whom to follow, when to pause writes, min-replicas-to-write and
 * its max-lag. Orders that it refuses for good are noted here. All commands go over one connection,
 * so Redis carries them out in the order in which the protocol gave them.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>

#define ANSWER_MS    60000
#define AGAIN_MS     10000          /* until an order that was refused for good is given again */
#define FORGET_MS    60000          /* until such a server is tried as a primary again */
#define MAX_LAG_S    2              /* min-replicas-max-lag: a replica acknowledges once a second */
#define TEN_YEARS_MS "315360000000" /* a pause that only CLIENT UNPAUSE ends */

int watch_command(const struct watch *watch, redis_reply_fn fn, void *data,
                  const char *const *words)
{
    return watch->is_up ? redis_async_command(watch->connection, ANSWER_MS, fn, data, words)
                        : -ENOTCONN;
}

void watch_config_set(const struct watch *watch, const char *name, const char *value)
{
    (void)watch_command(watch, NULL, NULL,
                        (const char *const[]){"CONFIG", "SET", name, value, NULL});
}

int watch_max_lag_s(const struct watch *watch)
{
    return redis_conf_number(watch->server.conf, "min-replicas-max-lag", 1, MAX_LAG_S, MAX_LAG_S);
}

/* ---- refusals ---- */

/*
 * Orders that the server refuses for good, since an ACL has been changed under it or it was adopted
 * with renamed commands. The protocol would give them again five times a second.
 */
static struct {
    int64_t at_ms[PROTOCOL_EFFECT_DROP_CLIENTS + 1]; /* by kind of order; 0: it was not refused */
    char text[256];                                  /* the server's words, of the last refusal */
} refused;

static void note_refusal(enum protocol_effect_kind kind, const char *text)
{
    if (!str_eq(refused.text, text))
        log_error("the server refuses an order for good; see its users and rename-command: %s",
                  text);
    refused.at_ms[kind] = clock_ms();
    snprintf(refused.text, sizeof(refused.text), "%s", text);
}

void watch_disconnect(struct watch *watch)
{
    redis_async_free(watch->connection);
    watch->connection = NULL;
    watch->is_up = false;
    memset(&refused, 0, sizeof(refused)); /* the next connection is tried anew */
}

static bool was_refused(enum protocol_effect_kind kind, int64_t within_ms)
{
    return refused.at_ms[kind] && clock_ms() < refused.at_ms[kind] + within_ms;
}

/* The protocol kills a server that does not answer when it is to take the role. It gives that order
 * once for each promotion. */
static bool is_to_wait(enum protocol_effect_kind kind)
{
    return kind != PROTOCOL_EFFECT_PROMOTE && was_refused(kind, AGAIN_MS);
}

/* One of the orders up to this kind. */
static bool was_any_refused(enum protocol_effect_kind last, int64_t within_ms)
{
    enum protocol_effect_kind kind = PROTOCOL_EFFECT_SEAL;

    while (kind < last && !was_refused(kind, within_ms))
        kind++;
    return was_refused(kind, within_ms);
}

/* A change of role takes the orders up to RESUME. */
bool watch_refusal_bars(void)
{
    return was_any_refused(PROTOCOL_EFFECT_RESUME, AGAIN_MS);
}

bool watch_refusal_unfits(void)
{
    return was_any_refused(PROTOCOL_EFFECT_RESUME, FORGET_MS);
}

const char *watch_refusal_text(void)
{
    return was_any_refused(PROTOCOL_EFFECT_DROP_CLIENTS, FORGET_MS) ? refused.text : NULL;
}

/* ---- the protocol's orders ---- */

struct order {
    struct watch *watch;
    enum protocol_effect_kind kind;
    uint64_t number; /* 0: not the protocol's, but a sentinel-feed's wish */
};

static void order_answered(void *data, const struct redis_reply *answer)
{
    struct order order = *(struct order *)data;

    free(data);
    if (answer->rc == 0 || answer->rc == -EREMOTEIO) {
        order.watch->heard_ms = clock_ms();
        if (order.number)
            order.watch->order_done = order.number;
    }
    if (answer->rc == -EREMOTEIO && redis_error_is_permanent(answer->text))
        note_refusal(order.kind, answer->text);
    else if (answer->rc && answer->rc != -ECONNRESET) /* connection_down has a line for that */
        log_warning("order %llu was not carried out: %s", (unsigned long long)order.number,
                    answer->rc == -EREMOTEIO ? answer->text : strerror(-answer->rc));
    else if (!answer->rc && order.kind >= PROTOCOL_EFFECT_PAUSE &&
             order.kind <= PROTOCOL_EFFECT_MIN_REPLICAS)
        watch_event(order.watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_CONFIRMED,
                                                          .number = order.number});
}

/* The command that carries out the order; its answer is the order's. `words` end with NULL. */
static void send_order(struct watch *watch, const struct protocol_effect *effect,
                       const char *const *words)
{
    struct order *order = xcalloc(1, sizeof(*order));
    int rc;

    order->watch = watch;
    order->kind = effect->kind;
    order->number = effect->order;
    rc = watch_command(watch, order_answered, order, words);
    if (rc) {
        log_warning("order %llu cannot be given: %s", (unsigned long long)order->number,
                    strerror(-rc));
        free(order);
    }
}

static void send_follow(struct watch *watch, const struct protocol_effect *effect)
{
    const char *node = watch_node_name(watch, effect->node);
    char host[REDIS_HOST_SIZE], port[16];
    int number;

    if (watch_address_of(watch, effect->node, host, &number) < 0) {
        log_error("the address of the server on %s is not known, so it cannot be followed", node);
        return;
    }
    snprintf(port, sizeof(port), "%d", number);
    log_notice("following %s (%s:%s)", node, host, port);
    send_order(watch, effect, (const char *const[]){"REPLICAOF", host, port, NULL});
}

/* No weaker than the user's own settings. */
static void send_min_replicas(struct watch *watch, const struct protocol_effect *effect)
{
    int users = watch->server.min_replicas;
    char replicas[16], max_lag[16];

    snprintf(replicas, sizeof(replicas), "%d",
             (int)effect->number > users ? (int)effect->number : users);
    snprintf(max_lag, sizeof(max_lag), "%d", watch_max_lag_s(watch));
    watch_config_set(watch, "min-replicas-max-lag", max_lag);
    send_order(watch, effect,
               (const char *const[]){"CONFIG", "SET", "min-replicas-to-write", replicas, NULL});
}

void watch_order(struct watch *watch, const struct protocol_effect *effect)
{
    static const struct {
        const char *log, *words[8];
    } orders[] = {
        [PROTOCOL_EFFECT_SEAL] = {"sealing: the server is detached from its primary",
                                  {"REPLICAOF", REDIS_NOWHERE_HOST, REDIS_NOWHERE_PORT}},
        [PROTOCOL_EFFECT_PROMOTE] = {"taking the role of the primary", {"REPLICAOF", "NO", "ONE"}},
        [PROTOCOL_EFFECT_PAUSE] = {"writes are paused", {"CLIENT", "PAUSE", TEN_YEARS_MS, "WRITE"}},
        [PROTOCOL_EFFECT_RESUME] = {"writes go on", {"CLIENT", "UNPAUSE"}},
        [PROTOCOL_EFFECT_DROP_CLIENTS] = {"clients are to connect anew",
                                          {"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"}},
    };

    if (!watch->is_up || is_to_wait(effect->kind))
        return; /* the protocol gives the order again */
    if (effect->kind == PROTOCOL_EFFECT_REPLICATE) {
        send_follow(watch, effect);
    } else if (effect->kind == PROTOCOL_EFFECT_MIN_REPLICAS) {
        send_min_replicas(watch, effect);
    } else {
        log_notice("%s", orders[effect->kind].log);
        send_order(watch, effect, orders[effect->kind].words);
    }
}
