// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * TLS on a socket that does not block, whatever hiredis has of it.
 */
#ifndef RHA_LIB_REDIS_TLS_H
#define RHA_LIB_REDIS_TLS_H

#include "lib/redis/client.h"
#include "lib/redis/conf.h"

struct redis_tls;

/* Reads the certificates. 0; -ENOTSUP: OpenSSL is not installed; -ENOKEY: see redis_tls_problem.
 * *tls is set in any case, and freed by the caller. */
int redis_tls_new(const struct redis_tls_files *files, struct redis_tls **tls);
/* `fd` is connected to the server, and stays the caller's. 0 or -errno. */
int redis_tls_begin(struct redis_tls *tls, int fd);
/* NULL-safe. */
void redis_tls_free(struct redis_tls *tls);

/*
 * How many bytes went or came, at most 16 KiB. 0: nothing can be done before the server has
 * written, or, if *wants_write is true then, takes more; -EKEYREJECTED: one side does not accept
 * the other's certificate; -EPROTO: what answers speaks no TLS; -ECONNRESET: the server has closed
 * the connection; -errno. What was not sent has to be sent first next time.
 */
ssize_t redis_tls_send(struct redis_tls *tls, const char *bytes, size_t length, bool *wants_write);
ssize_t redis_tls_receive(struct redis_tls *tls, char *bytes, size_t size, bool *wants_write);

/* When the certificate ends that the server has shown: seconds since 1970. 0: none yet. NULL-safe.
 */
uint64_t redis_tls_certificate_expiry(const struct redis_tls *tls);
/* What went wrong, "" where nothing did. NULL-safe. */
const char *redis_tls_problem(const struct redis_tls *tls);

/* ---- building blocks for the test handshakes of tls_check.h ---- */

enum redis_tls_side {
    REDIS_TLS_SERVER,
    REDIS_TLS_VERIFYING_SERVER,
    REDIS_TLS_CLIENT, /* It completes the handshake with any server; see redis_tls_distrust(). */
    REDIS_TLS_VERIFYING_CLIENT,
    REDIS_TLS_ANY_CA_CLIENT, /* It verifies everything except that it knows the server's CA. */
};
#define REDIS_TLS_FINGERPRINT_SIZE 41

/* Use this instead of redis_tls_begin(). Returns 0 or -errno. */
int redis_tls_begin_test(struct redis_tls *tls, int fd, enum redis_tls_side side);
/* Advances the handshake. Returns 1 once it is complete, and otherwise as redis_tls_send(). */
int redis_tls_handshake(struct redis_tls *tls, bool *wants_write);
/*
 * Closes the session. Returns 0 while the server's reaction is pending, -EKEYREJECTED if it has
 * rejected our certificate, and 1 otherwise.
 */
int redis_tls_shutdown(struct redis_tls *tls, bool *wants_write);
/* Returns a static text that says why the peer's certificate failed verification, or NULL. */
const char *redis_tls_distrust(const struct redis_tls *tls);
/* Adds the issuer of each certificate that the server has sent. */
void redis_tls_peer_issuers(const struct redis_tls *tls, struct strlist *issuers);
/* Writes the SHA-1 fingerprint of the peer's certificate in hexadecimal, or "" if there is none. */
void redis_tls_peer_fingerprint(const struct redis_tls *tls,
                                char fingerprint[REDIS_TLS_FINGERPRINT_SIZE]);

/* ---- what redis.conf says of it, for a client of that server ---- */

/* The files that the server itself uses as a client, as a replica does, unless others are given:
 * each may be NULL. `is_shown_to_clients`: with its certificate as a server. `conf` may be NULL,
 * too; `user` is who can write it, and has to outlive `files`. Freed by redis_tls_files_clear. */
void redis_tls_files_find(const struct redis_conf *conf, const struct privileges *user,
                          const char *ca_file, const char *cert_file, const char *key_file,
                          bool is_shown_to_clients, struct redis_tls_files *files);
void redis_tls_files_clear(struct redis_tls_files *files);

/*
 * OpenSSL and redis-cli open files by themselves, and would wait for ever at a FIFO. So they get a
 * copy in memory: of the file, and of the CA certificates in the folder. Either may be NULL.
 * Returns the copy's descriptor, the caller's. *copy is its path, for this process and those that
 * it starts, until the descriptor is closed. -errno: *problem says why. The caller frees both
 * texts.
 */
int redis_tls_copy(const struct privileges *user, const char *file, const char *directory,
                   char **copy, char **problem);

#endif
