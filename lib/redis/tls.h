// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * TLS for non-blocking sockets, independent of the TLS support in hiredis.
 */
#ifndef RHA_LIB_REDIS_TLS_H
#define RHA_LIB_REDIS_TLS_H

#include "lib/redis/client.h"
#include "lib/redis/conf.h"

struct redis_tls;

/*
 * Creates a TLS context and loads the certificates. Returns 0, -ENOTSUP if OpenSSL is not
 * installed, or -ENOKEY if a file is unusable (see redis_tls_problem()). *tls is always set, and
 * the caller frees it.
 */
[[nodiscard]] int redis_tls_new(const struct redis_tls_files *files, struct redis_tls **tls);
/*
 * Starts a client session on a connected socket, which the caller still owns. Returns 0 or a
 * negative errno value.
 */
[[nodiscard]] int redis_tls_begin(struct redis_tls *tls, int fd);
/* Frees the TLS state. NULL is ignored. */
void redis_tls_free(struct redis_tls *tls);

/*
 * These functions transfer up to 16 KiB and return the number of bytes. They return 0 if the socket
 * must first become readable, or writable if *wants_write was set. Data that was not sent must be
 * sent first in the next call.
 *
 * Errors are -EKEYREJECTED if either side rejects the other's certificate, -EPROTO if the peer does
 * not speak TLS, -ECONNRESET if it closed the connection, or another negative errno value.
 */
[[nodiscard]] ssize_t redis_tls_send(struct redis_tls *tls, const char *bytes, size_t length,
                                     bool *wants_write);
[[nodiscard]] ssize_t redis_tls_receive(struct redis_tls *tls, char *bytes, size_t size,
                                        bool *wants_write);

/*
 * Returns the expiry of the peer's certificate as a Unix time, or 0 if there is none yet or `tls`
 * is NULL.
 */
uint64_t redis_tls_certificate_expiry(const struct redis_tls *tls);
/* Describes the last error. Returns "" if there was none or `tls` is NULL. */
const char *redis_tls_problem(const struct redis_tls *tls);

/* ---- Building blocks for the test handshakes in tls_check.h ---- */

enum redis_tls_side {
    REDIS_TLS_SERVER,
    REDIS_TLS_VERIFYING_SERVER,
    /* It completes the handshake with any server; see redis_tls_verify_error(). */
    REDIS_TLS_CLIENT,
    REDIS_TLS_VERIFYING_CLIENT,
    REDIS_TLS_ANY_CA_CLIENT, /* It verifies everything except that it knows the server's CA. */
};
#define REDIS_TLS_FINGERPRINT_SIZE 41

/* Use this instead of redis_tls_begin(). Returns 0 or -errno. */
[[nodiscard]] int redis_tls_begin_test(struct redis_tls *tls, int fd, enum redis_tls_side side);
/* Advances the handshake. Returns 1 once it is complete, and otherwise as redis_tls_send(). */
[[nodiscard]] int redis_tls_handshake(struct redis_tls *tls, bool *wants_write);
/*
 * Closes the session. Returns 0 while the server's reaction is pending, -EKEYREJECTED if it has
 * rejected our certificate, and 1 otherwise.
 */
[[nodiscard]] int redis_tls_shutdown(struct redis_tls *tls, bool *wants_write);
/* Returns a static text that says why the peer's certificate failed verification, or NULL. */
const char *redis_tls_verify_error(const struct redis_tls *tls);
/* Adds the issuer of each certificate that the server has sent. */
void redis_tls_peer_issuers(const struct redis_tls *tls, struct strlist *issuers);
/* Writes the SHA-1 fingerprint of the peer's certificate in hexadecimal, or "" if there is none. */
void redis_tls_peer_fingerprint(const struct redis_tls *tls,
                                char fingerprint[REDIS_TLS_FINGERPRINT_SIZE]);

/* ---- Client settings derived from redis.conf ---- */

/* The TLS settings that have a path, which may be relative to the server's directory. */
#define REDIS_TLS_PATH_SETTINGS                                                                    \
    "tls-cert-file", "tls-key-file", "tls-client-cert-file", "tls-client-key-file",                \
        "tls-alt-cert-file", "tls-alt-key-file", "tls-ca-cert-file", "tls-ca-cert-dir",            \
        "tls-dh-params-file"

/*
 * Determines the TLS files for a client of the server that `conf` describes. By default these are
 * the files that the server itself uses as a client, for example for replication. With
 * `use_server_certificate`, its server certificate is used instead. `ca_file`, `cert_file` and
 * `key_file` override the defaults unless they are NULL.
 *
 * `conf` may be NULL. `user` is the user who can write the configuration and must outlive *files.
 * The caller frees *files with redis_tls_files_clear().
 */
void redis_tls_files_find(const struct redis_conf *conf, const struct privileges *user,
                          const char *ca_file, const char *cert_file, const char *key_file,
                          bool use_server_certificate, struct redis_tls_files *files);
void redis_tls_files_clear(struct redis_tls_files *files);
#define cleanup_tls_files __attribute__((cleanup(redis_tls_files_clear)))

/*
 * Copies a file, and the CA certificates in a directory, into an in-memory file. Either may be
 * NULL. OpenSSL and redis-cli get such a copy because they open files themselves and would block
 * forever on a FIFO.
 *
 * Returns a descriptor that the caller closes. Until then, this process and its children can open
 * the path *copy. On failure, returns a negative errno value and sets *problem. The caller frees
 * both strings.
 */
[[nodiscard]] int redis_tls_copy(const struct privileges *user, const char *file,
                                 const char *directory, char **copy, char **problem);
/* Returns the text of such a copy, or NULL on failure. The caller frees it. */
char *redis_tls_read(const struct privileges *user, const char *file, const char *directory);
/* Does the same for the certificate chain followed by its key. The text is a secret. */
char *redis_tls_read_identity(const struct redis_tls_files *files);

#endif
