// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A connection that never waits: commands go out, replies come in. The client that waits and the
 * one on the loop stand on it.
 */
#ifndef RHA_LIB_REDIS_WIRE_H
#define RHA_LIB_REDIS_WIRE_H

#include "lib/redis/client.h"
#include <hiredis/hiredis.h>

struct redis_wire { /* must stay where it is in memory */
    int fd;
    struct redis_tls *tls; /* NULL: plain */
    const struct privileges *user;
    bool is_connected;
    bool wants_write;    /* something is to be sent as soon as the server takes it */
    char *out;           /* commands that are not sent yet */
    size_t length, sent; /* of `out` */
    redisReader *reader;
    redisReplyObjectFunctions create, guarded;
    size_t size, elements; /* of the reply that is coming in */
};

/*
 * Begins to connect, and to greet: AUTH, or PING where there is no password. The first reply is for
 * redis_wire_check_greeting(). `lookup`: the host may be a name. 0; -EINVAL: no address; -EAGAIN:
 * the unix socket's backlog is full; what redis_client_open tells. Closed by redis_wire_close in
 * any case.
 */
int redis_wire_open(struct redis_wire *wire, const struct redis_endpoint *endpoint, bool lookup);
void redis_wire_close(struct redis_wire *wire);

/* Adds a command to what is to be sent. NULL is behind its last word. */
void redis_wire_queue(struct redis_wire *wire, const char *const *words);
/* What to wait for before redis_wire_pump(). */
short redis_wire_events(const struct redis_wire *wire);
/* Sends all that the server takes, and receives once. 0; -EPERM: another user's process listens
 * there, and nothing was sent; -errno: the connection has ended. */
int redis_wire_pump(struct redis_wire *wire);
/* Works like redis_wire_pump(), but returns the received bytes instead of parsing them. Returns
 * their number, 0 if none have arrived, or -errno. */
ssize_t redis_wire_transfer(struct redis_wire *wire, char *bytes, size_t size);
/* Adds the next whole reply to *words: a list flattened, depth first, NULL for nil and an empty
 * list. Nothing is added if none has come. 0; -EREMOTEIO: an error reply, which is the only word;
 * -EPROTO: it is too long, or no reply of Redis. */
int redis_wire_reply(struct redis_wire *wire, struct strlist *words);
/* What the end of the connection with `rc` means, in words. */
const char *redis_wire_problem(const struct redis_wire *wire, int rc);

/* The class of an error reply; NULL: there was none. */
enum redis_error redis_error_of(const char *text);
/* What an error reply to the greeting means, or NULL. 0: the connection may be used; -EACCES: the
 * password was refused, or one is wanted; -EUSERS: maxclients. */
int redis_wire_check_greeting(bool has_password, const char *text);

#endif
