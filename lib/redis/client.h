// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A blocking Redis and Sentinel client with a deadline on every call. SIGPIPE must be ignored,
 * which ocf_main() does.
 */
#ifndef RHA_LIB_REDIS_CLIENT_H
#define RHA_LIB_REDIS_CLIENT_H

#include "lib/base/clock.h"
#include "lib/base/privileges.h"
#include "lib/base/str.h"
#include "lib/base/strlist.h"
#include <stddef.h>

/* The TLS settings of a client. Each field may be NULL. */
struct redis_tls_files {
    char *ca_file, *ca_dir; /* Trusted CAs. If both are NULL, the system's CAs are used. */
    char *cert_file, *key_file, *key_password; /* The client certificate. */
    /* The users that open these files, or NULL for the current one. */
    const struct privileges *ca_user, *cert_user;
    bool trusts_no_ca; /* Every server is rejected, which is enough to see that it responds. */
};

struct redis_endpoint {
    const char *host;                  /* Ignored if `unix_path` is set. */
    int port;                          /* 0 if the server has no TCP port. */
    const char *unix_path;             /* NULL to use TCP. */
    const char *username;              /* NULL to send only the password with AUTH. */
    const char *password;              /* NULL to skip AUTH. */
    const struct redis_tls_files *tls; /* NULL to connect without TLS. */
    /*
     * If this is set, nothing is sent unless the server is local and runs as this user or as root.
     */
    const struct privileges *user;
};

struct redis_client;

/*
 * Connects and sends AUTH, or PING if the endpoint has no password. Returns:
 *   - 0 if the server responds, even if it is loading or busy or needs no password;
 *   - -ECONNREFUSED, -ENOENT or a similar error if nothing is listening;
 *   - -ETIMEDOUT if there is no response by the deadline;
 *   - -EACCES if the password is wrong or missing, or the server is in protected mode;
 *   - -EPERM if the listening process belongs to another user;
 *   - -EUSERS if the server has reached maxclients;
 *   - -EPROTO if the peer is not a Redis server;
 *   - -EKEYREJECTED if either side rejects the other's TLS certificate;
 *   - -ENOTSUP if TLS is required but OpenSSL is not installed;
 *   - -ENOKEY if the TLS files cannot be used;
 *   - -EINVAL if the endpoint has no address.
 *
 * On failure *client is NULL, and *problem gives the address and the cause, but never the password.
 * The caller frees it.
 */
[[nodiscard]] int redis_client_open(const struct redis_endpoint *endpoint, struct deadline deadline,
                                    struct redis_client **client, char **problem);
void redis_client_close(struct redis_client **client); /* Sets *client to NULL. */
#define cleanup_redis_client __attribute__((cleanup(redis_client_close)))
/* Returns true if this error from redis_client_open() proves that a server is running. */
bool redis_client_was_refused(int rc);

/* This error reply takes the place of a string that is too large to be received. */
#define REDIS_TOO_LARGE_ERROR "ERR the reply is larger than 16 MiB"

enum redis_error {
    REDIS_ERROR_NONE,
    REDIS_ERROR_LOADING, /* The server is alive and loading its dataset. */
    REDIS_ERROR_BUSY,    /* The server is alive and running a long script. */
    REDIS_ERROR_NOAUTH,  /* The server is alive: NOAUTH, WRONGPASS, NOPERM or DENIED. */
    REDIS_ERROR_OTHER,
};

/*
 * These return the class and the text of the last command's error reply, without any echoed
 * arguments. The text is "" if there was no error reply, and is owned by the client. `client` may
 * be NULL.
 */
enum redis_error redis_client_error(const struct redis_client *client);
const char *redis_client_error_text(const struct redis_client *client);
/* Describes the failure `rc` of the last command. The caller does not free the text. */
const char *redis_client_failure(const struct redis_client *client, int rc);
/*
 * Returns true if retrying cannot help, because an ACL forbids the command or the command is
 * unknown.
 */
static inline bool redis_error_is_permanent(const char *text)
{
    return str_starts(text, "NOPERM ") || str_starts(text, "ERR unknown command");
}

#define REDIS_SERVE_STALE "replica-serve-stale-data"
/*
 * Returns true if a replica without a link has rejected the command because REDIS_SERVE_STALE is
 * off. That includes BGSAVE and PING. The server tests for a disk error before that.
 */
static inline bool redis_error_is_stale(const char *text)
{
    return str_starts(text, "MASTERDOWN ");
}

/*
 * Sends a command, given as a NULL-terminated array, and waits for the reply. `reply` must be empty
 * or NULL. Arrays are flattened depth first, and nil or an empty array yields one NULL element.
 *
 * Returns 0 on success, -EREMOTEIO for an error reply, or -ENOTCONN if `client` is NULL. After
 * -ETIMEDOUT, -ECONNRESET or -EPROTO, *reply is empty and the connection is unusable.
 */
[[nodiscard]] int redis_command(struct redis_client *client, struct deadline deadline,
                                struct strlist *reply, const char *const *argv);
/* Takes the command as arguments: redis_command_args(c, d, &reply, "CONFIG", "GET", "dir"). */
#define redis_command_args(client, deadline, reply, ...)                                           \
    redis_command(client, deadline, reply, (const char *const[]){__VA_ARGS__, nullptr})
/*
 * Works like redis_command(), but sends the command `first` in the same write, so that the server
 * executes both without serving another client in between. The reply to `first` is ignored.
 */
[[nodiscard]] int redis_command_after(struct redis_client *client, struct deadline deadline,
                                      const char *const *first, const char *const *argv);
/*
 * Works like redis_command(), but also on a replica without a link that has REDIS_SERVE_STALE off.
 * The setting is then turned on for this command, in one write, so no other client sees that.
 */
[[nodiscard]] int redis_command_even_if_detached(struct redis_client *client,
                                                 struct deadline deadline, struct strlist *reply,
                                                 const char *const *argv);
/*
 * Works like redis_command() for the sections of INFO that info.h lists. On success, `reply` has
 * one element with all of them, which describe the same moment.
 */
[[nodiscard]] int redis_command_info(struct redis_client *client, struct deadline deadline,
                                     struct strlist *reply);
/* Returns the value of `field` in a reply of field/value pairs, or NULL if it is absent. */
const char *redis_field(const struct strlist *reply, const char *field);

#endif
