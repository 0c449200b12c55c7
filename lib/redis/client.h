// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A client of Redis and Sentinel that waits for each answer, with a deadline on each call. SIGPIPE
 * must be ignored, as ocf_main does.
 */
#ifndef RHA_LIB_REDIS_CLIENT_H
#define RHA_LIB_REDIS_CLIENT_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include "lib/base/strlist.h"
#include "lib/base/util.h"
#include <stdbool.h>
#include <stddef.h>

/* How a client speaks TLS. Each may be NULL. */
struct redis_tls_files {
    char *ca_file, *ca_dir; /* who may sign a server's certificate; neither: the system's CAs */
    char *cert_file, *key_file, *key_password;    /* the client's own certificate */
    const struct privileges *ca_user, *cert_user; /* whose rights open them; NULL: ours */
};

struct redis_endpoint {
    const char *host;                  /* address; unused where unix_path is given */
    int port;                          /* 0: the server has no TCP port */
    const char *unix_path;             /* NULL: TCP */
    const char *username;              /* NULL: AUTH with the password alone */
    const char *password;              /* NULL: no AUTH */
    const struct redis_tls_files *tls; /* NULL: plain */
    /* Nothing is sent unless the server is on this machine, and runs as this user or as root. NULL:
     * it may be anybody's. */
    const struct privileges *user;
};

struct redis_client;

/*
 * Connects, and sends AUTH if the endpoint has a password, else PING.
 *   0: the server answers, if only that it is loading or busy, or needs no password
 *   -ECONNREFUSED, -ENOENT and the like: nobody is there
 *   -ETIMEDOUT: no answer by the deadline
 *   -EACCES: the server refuses us (password refused or wanted, protected mode)
 *   -EPERM: another user's process listens there
 *   -EUSERS: the server has no connection left (maxclients)
 *   -EPROTO: what answers is not a Redis
 *   -EKEYREJECTED: TLS: one side does not accept the other's certificate
 *   -ENOTSUP: TLS is wanted, and OpenSSL is not installed
 *   -ENOKEY: TLS: the files of `tls` cannot be used
 *   -EINVAL: an endpoint without address
 * On failure *client is NULL, and *problem says where and what, without the password (caller
 * frees).
 */
int redis_client_open(const struct redis_endpoint *endpoint, struct deadline deadline,
                      struct redis_client **client, char **problem);
void redis_client_close(struct redis_client **client); /* which is NULL then */
#define cleanup_redis_client __attribute__((cleanup(redis_client_close)))
/* True: redis_client_open failed with `rc`, and yet a server was there and answered. */
bool redis_client_was_refused(int rc);

enum redis_error {
    REDIS_ERROR_NONE,
    REDIS_ERROR_LOADING, /* alive */
    REDIS_ERROR_BUSY,    /* alive, in a long script */
    REDIS_ERROR_NOAUTH,  /* alive: NOAUTH, WRONGPASS, NOPERM, DENIED */
    REDIS_ERROR_OTHER,
};

/* The error reply to the last command, and its text without the words that were sent. "": the last
 * command had no error reply. Owned by the client; NULL-safe. */
enum redis_error redis_client_error(const struct redis_client *client);
const char *redis_client_error_text(const struct redis_client *client);
/* The server will never take that command of this user: an ACL forbids it, or it has no such name.
 */
static inline bool redis_error_is_permanent(const char *text)
{
    return str_starts(text, "NOPERM ") || str_starts(text, "ERR unknown command");
}

/*
 * Sends one command, whose last word has a NULL behind it, and waits for its reply. It is put
 * into *reply, which is empty, or NULL: a list is flattened, depth first; nil and an empty list are
 * a word NULL. 0; -EREMOTEIO: an error reply; -ETIMEDOUT, -ECONNRESET, -EPROTO: the connection is
 * of no more use, and *reply is empty; -ENOTCONN: `client` is NULL.
 */
int redis_command(struct redis_client *client, struct deadline deadline, struct strlist *reply,
                  const char *const *words);
/* The same with words as arguments: redis_command_args(c, d, &reply, "CONFIG", "GET", "dir"). */
#define redis_command_args(client, deadline, reply, ...)                                           \
    redis_command(client, deadline, reply, (const char *const[]){__VA_ARGS__, NULL})
/* The word after `field` in a reply of field/value pairs; NULL where it is not there. */
const char *redis_field(const struct strlist *reply, const char *field);

#endif
