// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An asynchronous Redis and Sentinel client for the event loop. Every command has a timeout, and a
 * hung server never delays the loop.
 */
#ifndef RHA_LIB_REDIS_ASYNC_H
#define RHA_LIB_REDIS_ASYNC_H

#include "lib/loop/loop.h"
#include "lib/redis/client.h"

#define REDIS_ASYNC_PENDING_MAX 256 /* Limit on commands that await a reply. */

struct redis_async;

/* Both callbacks may send commands or free the connection. */
struct redis_async_events {
    /*
     * Called when the server has accepted the credentials, or has reported that it is loading or
     * busy. If this is NULL, the connection is only a probe, and `down` is called with 0 instead.
     */
    void (*up)(void *data);
    /*
     * Called once when the connection has closed, after the callbacks of all pending commands. The
     * connection can then only be freed. `text` gives details or is "". It contains no secret and
     * is valid only during the call.
     *
     * Before `up`, `rc` is one of the errors of redis_client_open(). At any time it can be
     * -ECONNRESET if the server closed the connection, or -EPROTO if the peer is not a Redis
     * server.
     */
    void (*down)(void *data, int rc, const char *text);
};

/*
 * Starts connecting. `endpoint` need not outlive the call. No callback runs before this function
 * returns, and even an immediate refusal is reported through `down`. Returns 0, -EINVAL if the host
 * is a name, since resolving it would block, or another negative errno value. On failure
 * *connection is NULL.
 */
[[nodiscard]] int redis_async_open(struct loop *loop, const struct redis_endpoint *endpoint,
                                   int64_t timeout_ms, const struct redis_async_events *events,
                                   void *data, struct redis_async **connection);
/*
 * Closes and frees the connection. No more callbacks run, not even for pending commands. NULL is
 * ignored.
 */
void redis_async_free(struct redis_async *connection);

/* Returns true if the TCP connection is established, which even a stalled server allows. */
bool redis_async_is_established(const struct redis_async *connection);

/* Returns the expiry of the server's certificate as a Unix time, or 0 without TLS. */
uint64_t redis_async_certificate_expiry(const struct redis_async *connection);

/* The result of a command. It is valid only during the callback. */
struct redis_reply {
    /*
     * 0 on success, -EREMOTEIO for an error reply, -ETIMEDOUT if there was no reply in time (a late
     * one is discarded), or -ECONNRESET if the connection closed. In the last two cases it is
     * unknown whether the command was executed.
     */
    int rc;
    const char *text; /* The first element, or NULL for nil, an empty array or no reply. */
    const struct strlist *elements; /* All elements, as for redis_command(). This is never NULL. */
};
/* Called on the loop exactly once per command. It may send commands or free the connection. */
typedef void (*redis_reply_fn)(void *data, const struct redis_reply *reply);

/*
 * Sends a command, given as a NULL-terminated array. Replies are matched to commands in order, even
 * after a timeout. `fn` may be NULL. Returns 0, -ENOTCONN if the connection is not up, or -EBUSY if
 * REDIS_ASYNC_PENDING_MAX commands are pending.
 */
[[nodiscard]] int redis_async_command(struct redis_async *connection, int64_t timeout_ms,
                                      redis_reply_fn fn, void *data, const char *const *argv);
/* Returns true if that many more commands can be pending. */
bool redis_async_has_room(const struct redis_async *connection, size_t count);
/* Works like redis_async_command(), with the command as variable arguments. */
#define redis_async_command_args(connection, timeout_ms, fn, data, ...)                            \
    redis_async_command(connection, timeout_ms, fn, data,                                          \
                        (const char *const[]){__VA_ARGS__, nullptr})

#endif
