// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A connection to a Redis or a Sentinel on the loop: commands and their answers with deadlines. A
 * server that hangs does not delay the loop.
 */
#ifndef RHA_LIB_REDIS_ASYNC_H
#define RHA_LIB_REDIS_ASYNC_H

#include "lib/loop/loop.h"
#include "lib/redis/client.h"

#define REDIS_ASYNC_PENDING_MAX 256 /* commands that have no answer yet */

struct redis_async;

/* Each may ask, or free the connection. */
struct redis_async_events {
    /* Connected, and the password was accepted, or the server is loading or busy. NULL: that is all
     * that was to be known, so `down` comes now, with 0. */
    void (*up)(void *data);
    /*
     * The connection has ended: called once, after the answers of all commands. It can only be
     * freed now. Before `up`: -ECONNREFUSED, -ENOENT and the like: nobody is there; -ETIMEDOUT: not
     * up by the deadline; -EACCES: password refused or wanted; -EUSERS: maxclients; -EKEYREJECTED,
     * -ENOKEY, -ENOTSUP: TLS, as redis_client_open has them. At any time:
     * -ECONNRESET: the server closed the connection or is gone; -EPROTO: what answers is not a
     * Redis. `text` says more, or is ""; it has no secret, and lives as long as the call.
     */
    void (*down)(void *data, int rc, const char *text);
};

/*
 * Begins to connect. The endpoint need not outlive the call. Nothing is called before this returns;
 * also a refusal that is known at once is told by `down`. 0; -EINVAL: `host` is a name, and to look
 * it up would block; -errno. On failure *connection is NULL.
 */
int redis_async_open(struct loop *loop, const struct redis_endpoint *endpoint, int64_t deadline_ms,
                     const struct redis_async_events *events, void *data,
                     struct redis_async **connection);
/* Closes the connection. Nothing is called any more, not even for commands without an answer.
 * NULL-safe. */
void redis_async_free(struct redis_async *connection);

/* When the certificate ends that the server has shown: seconds since 1970. 0: the connection is
 * plain. */
uint64_t redis_async_certificate_expiry(const struct redis_async *connection);

struct redis_reply { /* lives as long as the call */
    /*
     * 0; -EREMOTEIO: an error reply; -ETIMEDOUT: no answer by the deadline, and a
     * later one is dropped; -ECONNRESET: the connection ended. After the last two nobody knows
     * whether the command was carried out.
     */
    int rc;
    const char *text; /* the first word; NULL for nil, an empty list, and without a reply */
    const struct strlist *words; /* of the reply, as redis_command has it; never NULL */
};
/* On the loop, exactly once a command. May ask, may free the connection. */
typedef void (*redis_reply_fn)(void *data, const struct redis_reply *answer);

/*
 * Sends one command, whose last word has a NULL behind it. Commands are answered in their order,
 * also after a deadline that passed. `fn` may be NULL. 0; -ENOTCONN: not up; -EBUSY:
 * REDIS_ASYNC_PENDING_MAX commands have no answer.
 */
int redis_async_command(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                        void *data, const char *const *words);
/* The same with words as arguments. */
#define redis_async_command_args(connection, deadline_ms, fn, data, ...)                           \
    redis_async_command(connection, deadline_ms, fn, data, (const char *const[]){__VA_ARGS__, NULL})

#endif
