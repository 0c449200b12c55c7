// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests renewed certificates with real TLS handshakes before a program loads them. Redis, Sentinel
 * and HAProxy all use these tests. The functions read files, and some connect to a server, so they
 * must not run on an event loop.
 *
 * Only a running server knows which client certificates it accepts. A renewal is detected by
 * comparing the files' ctime with the age of the process, so no state has to be kept. An expired
 * certificate causes no restart, which would disconnect clients that are still being served. The
 * servers read the operator's paths, so a restart loads even files that were refused.
 */
#ifndef RHA_LIB_REDIS_TLS_CHECK_H
#define RHA_LIB_REDIS_TLS_CHECK_H

#include "lib/redis/tls.h"

/* Files are not used until this long after a change, because copying several takes seconds. */
#define TLS_SETTLE_MS 10000

/* ---- Handshakes ---- */

struct tls_test {
    const struct redis_tls_files *server, *client;
    bool verifies_client; /* The server requires a client certificate. */
    /*
     * If this is not NULL, the client tolerates a CA that it does not know. In that case the issuer
     * of each certificate in the server's chain is added here, in the form "/O=Example/CN=CA".
     */
    struct strlist *unknown_issuers;
};

/*
 * Performs a handshake between a server and a client inside this process. Returns 0, -ENOKEY if a
 * file cannot be loaded, -EKEYREJECTED if one side rejects the other, or another -errno. On failure
 * *problem names the file and the reason; the caller frees it.
 */
[[nodiscard]] int tls_test_locally(const struct tls_test *test, char **problem);

/* This is the outcome of a handshake with a running server. */
struct tls_peer {
    char *verify_error; /* Why we do not accept the server's certificate, or NULL. */
    char *rejection;    /* Why the server does not accept ours, or NULL. */
    bool has_expired;
    char fingerprint[REDIS_TLS_FINGERPRINT_SIZE];
};
void tls_peer_clear(struct tls_peer *peer);
#define cleanup_tls_peer __attribute__((cleanup(tls_peer_clear)))

/*
 * Performs a handshake with the server at a numeric address and sends no application data. Returns
 * 0 if *peer holds a verdict, -EPROTO if the server does not speak TLS, -ENOKEY if the files cannot
 * be loaded, or another -errno if the server was not reached. The caller clears *peer in any case.
 */
[[nodiscard]] int tls_test_server(const struct redis_tls_files *client, const char *host, int port,
                                  struct deadline deadline, struct tls_peer *peer);

/* ---- Certificate renewal for Redis and Sentinel ---- */

struct tls_renewal {
    struct redis_tls_files server, client; /* The files that it uses in each role. */
    bool verifies_client;
    char *host; /* The running server listens here. */
    int port;
    char *loaded_ca_file; /* A copy of the CAs that it has loaded, or NULL if there is none. */
};

enum tls_renewal_state {
    TLS_UNCHANGED, /* The server has loaded the files that are on disk. */
    TLS_SETTLING,  /* A file has just changed, and others may follow. */
    TLS_READY,     /* The new files have passed the tests. */
    TLS_REFUSED,
};

/* Copies the settings from `conf`. `user` opens the files and must outlive *renewal. */
void tls_renewal_open(struct tls_renewal *renewal, const struct redis_conf *conf,
                      const struct privileges *user, const char *host, int port);
void tls_renewal_close(struct tls_renewal *renewal);
#define cleanup_tls_renewal __attribute__((cleanup(tls_renewal_close)))

/*
 * Tests the files if one has changed since the server loaded them, `loaded_ms` milliseconds ago.
 * This takes about two seconds at most. With TLS_REFUSED, *problem is set; the caller frees it.
 */
enum tls_renewal_state tls_renewal_check(const struct tls_renewal *renewal, int64_t loaded_ms,
                                         char **problem);

#endif
