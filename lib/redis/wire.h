// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A non-blocking connection that queues commands and parses replies. Both the blocking and the
 * asynchronous client are built on it.
 */
#ifndef RHA_LIB_REDIS_WIRE_H
#define RHA_LIB_REDIS_WIRE_H

#include "lib/redis/client.h"
#include <hiredis/hiredis.h>

struct redis_wire { /* The reader points to this struct, so it must not be moved. */
    int fd;
    struct redis_tls *tls; /* NULL without TLS. */
    const struct privileges *user;
    bool is_connected;
    bool wants_write;    /* Output is waiting for the socket to become writable. */
    char *out;           /* Output buffer. */
    size_t length, sent; /* Bytes in `out`, and how many of them have been sent. */
    redisReader *reader;
    redisReplyObjectFunctions create, guarded;
    size_t size, elements; /* Bytes and elements of the incoming reply so far. */
    size_t to_skip;        /* The bytes of a discarded reply that have not arrived yet. */
};

/*
 * Starts connecting and queues the greeting, which is AUTH, or PING without a password. Pass the
 * first reply to redis_wire_check_greeting(). The host may be a name only if `resolve` is true.
 * Returns 0, -EAGAIN if the backlog of the Unix socket is full, or an error of redis_client_open().
 * The caller must always call redis_wire_close().
 */
[[nodiscard]] int redis_wire_open(struct redis_wire *wire, const struct redis_endpoint *endpoint,
                                  bool resolve);
/* Takes ownership of a non-blocking socket that a peer has connected to, and sends no greeting. */
void redis_wire_adopt(struct redis_wire *wire, int fd);
void redis_wire_close(struct redis_wire *wire);

/* Queues a command, given as a NULL-terminated array. */
void redis_wire_queue(struct redis_wire *wire, const char *const *argv);
/* Returns the poll events to wait for before calling redis_wire_pump(). */
short redis_wire_events(const struct redis_wire *wire);
/*
 * Sends as much as possible and receives once. Returns 0, -EPERM without sending anything if the
 * listening process belongs to another user, or another negative errno value if the connection has
 * failed.
 */
[[nodiscard]] int redis_wire_pump(struct redis_wire *wire);
/*
 * Works like redis_wire_pump(), but returns the received bytes instead of parsing them. Returns
 * their number, 0 if none have arrived, or -errno.
 */
[[nodiscard]] ssize_t redis_wire_transfer(struct redis_wire *wire, char *bytes, size_t size);
/*
 * Appends the next complete reply, if there is one, to *elements. Arrays are flattened depth first,
 * and nil or an empty array yields NULL. Returns 0, -EREMOTEIO for an error reply, whose text is
 * the only element, or -EPROTO if the reply is malformed or too large. A single string that is too
 * large counts as an error reply.
 */
[[nodiscard]] int redis_wire_reply(struct redis_wire *wire, struct strlist *elements);
/* Describes a connection error. The string is valid until the connection is closed. */
const char *redis_wire_problem(const struct redis_wire *wire, int rc);

/* Classifies an error reply. `text` is NULL if there was none. */
enum redis_error redis_error_of(const char *text);
/*
 * Interprets the error reply to the greeting, which is NULL if there was none. Returns 0 if the
 * connection is usable, -EACCES if the password is wrong or missing, or -EUSERS if the server has
 * reached maxclients.
 */
[[nodiscard]] int redis_wire_check_greeting(bool has_password, const char *text);

#endif
