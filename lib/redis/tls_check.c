// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests renewed certificates with real TLS handshakes. Loading the files proves little: a missing
 * intermediate certificate or a wrong extended key usage only shows when the peer verifies them.
 */
#include "lib/redis/tls_check.h"

#include "lib/base/socket.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

/* A handshake takes three steps, or more if a chain fills the socket. */
constexpr int STEPS_MAX = 100;
constexpr int SERVER_MS = 2000;

static void free_tls(struct redis_tls **tls)
{
    redis_tls_free(*tls);
}
#define cleanup_tls __attribute__((cleanup(free_tls)))

/* ---- Handshakes inside this process ---- */

static int open_side(const struct redis_tls_files *files, int fd, enum redis_tls_side side,
                     struct redis_tls **tls, char **problem)
{
    int rc = redis_tls_new(files, tls);

    if (!rc)
        rc = redis_tls_begin_test(*tls, fd, side);
    if (rc)
        *problem = xstrdup(redis_tls_problem(*tls));
    return rc;
}

static char *describe_failure(const struct tls_test *test, const struct redis_tls *server,
                              const struct redis_tls *client, const struct redis_tls *failed)
{
    if (failed == client && redis_tls_verify_error(client))
        return xasprintf("TLS: %s fails as a server certificate: %s", test->server->cert_file,
                         redis_tls_verify_error(client));
    if (failed == server && redis_tls_verify_error(server))
        return xasprintf("TLS: %s fails as a client certificate: %s", test->client->cert_file,
                         redis_tls_verify_error(server));
    return xasprintf("%s (testing %s)", redis_tls_problem(failed), test->server->cert_file);
}

static int run_handshake(const struct tls_test *test, struct redis_tls *server,
                         struct redis_tls *client, char **problem)
{
    for (int step = 0; step < STEPS_MAX; step++) {
        bool wants_write = false;
        int client_rc = redis_tls_handshake(client, &wants_write);
        int server_rc = client_rc < 0 ? 0 : redis_tls_handshake(server, &wants_write);

        if (client_rc < 0 || server_rc < 0) {
            *problem = describe_failure(test, server, client, client_rc < 0 ? client : server);
            return -EKEYREJECTED;
        }
        if (client_rc && server_rc)
            return 0;
    }
    *problem = xasprintf("TLS: a handshake with %s does not finish", test->server->cert_file);
    return -ETIMEDOUT;
}

int tls_test_locally(const struct tls_test *test, char **problem)
{
    cleanup_close int server_fd = -1, client_fd = -1;
    cleanup_tls struct redis_tls *server = nullptr, *client = nullptr;
    int pair[2], rc;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair)) {
        rc = -errno;
        *problem = xasprintf("TLS: the certificates could not be tested: %s", strerror(-rc));
        return rc;
    }
    server_fd = pair[0];
    client_fd = pair[1];
    rc = open_side(test->server, server_fd,
                   test->verifies_client ? REDIS_TLS_VERIFYING_SERVER : REDIS_TLS_SERVER, &server,
                   problem);
    if (rc)
        return rc;
    rc = open_side(test->client, client_fd,
                   test->unknown_issuers ? REDIS_TLS_ANY_CA_CLIENT : REDIS_TLS_VERIFYING_CLIENT,
                   &client, problem);
    if (rc)
        return rc;
    rc = run_handshake(test, server, client, problem);
    if (!rc && test->unknown_issuers && redis_tls_verify_error(client))
        redis_tls_peer_issuers(client, test->unknown_issuers);
    return rc;
}

/* ---- Handshakes with a running server ---- */

static int connect_to(const char *host, int port, struct deadline deadline)
{
    int fd = fd_tcp_connect(host, port, false), error = 0, rc;
    socklen_t size = sizeof(error);

    if (fd < 0)
        return fd;
    rc = fd_wait(fd, POLLOUT, deadline);
    if (!rc)
        rc = getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) ? -errno : -error;
    if (!rc)
        return fd;
    close(fd);
    return rc;
}

/* Repeats a non-blocking step until it completes. Returns 0 or -errno. */
static int complete(int (*step)(struct redis_tls *, bool *), struct redis_tls *tls, int fd,
                    struct deadline deadline)
{
    while (!deadline_passed(deadline)) {
        bool wants_write = false;
        int rc = step(tls, &wants_write);

        if (rc)
            return rc < 0 ? rc : 0;
        rc = fd_wait(fd, wants_write ? POLLOUT : POLLIN, deadline);
        if (rc)
            return rc;
    }
    return -ETIMEDOUT;
}

int tls_test_server(const struct redis_tls_files *client, const char *host, int port,
                    struct deadline deadline, struct tls_peer *peer)
{
    cleanup_close int fd = connect_to(host, port, deadline);
    cleanup_tls struct redis_tls *tls = nullptr;
    cleanup_free char *problem = nullptr;
    int rc;

    *peer = (struct tls_peer){};
    if (fd < 0)
        return fd;
    rc = open_side(client, fd, REDIS_TLS_CLIENT, &tls, &problem);
    if (rc)
        return rc;
    rc = complete(redis_tls_handshake, tls, fd, deadline);
    /* In TLS 1.3 the server verifies our certificate after our side of the handshake is done. */
    if (!rc)
        rc = complete(redis_tls_shutdown, tls, fd, deadline);
    if (rc && rc != -EKEYREJECTED)
        return rc;
    /* The server may have closed the connection before sending a certificate. */
    if (!redis_tls_certificate_expiry(tls))
        return -EPROTO;
    peer->verify_error = xstrdup(redis_tls_verify_error(tls));
    peer->rejection = rc ? xstrdup(redis_tls_problem(tls)) : nullptr;
    peer->has_expired = redis_tls_certificate_expiry(tls) < (uint64_t)time(nullptr);
    redis_tls_peer_fingerprint(tls, peer->fingerprint);
    return 0;
}

void tls_peer_clear(struct tls_peer *peer)
{
    free(peer->verify_error);
    free(peer->rejection);
    *peer = (struct tls_peer){};
}

/* ---- Redis and Sentinel ---- */

void tls_renewal_open(struct tls_renewal *renewal, const struct redis_conf *conf,
                      const struct privileges *user, const char *host, int port)
{
    redis_tls_files_find(conf, user, nullptr, nullptr, nullptr, true, &renewal->server);
    redis_tls_files_find(conf, user, nullptr, nullptr, nullptr, false, &renewal->client);
    renewal->verifies_client = !redis_conf_equals(conf, "tls-auth-clients", "no");
    renewal->host = xstrdup(host);
    renewal->port = port;
    renewal->loaded_ca_file = nullptr;
}

void tls_renewal_close(struct tls_renewal *renewal)
{
    redis_tls_files_clear(&renewal->server);
    redis_tls_files_clear(&renewal->client);
    free(steal_pointer(&renewal->host));
    free(steal_pointer(&renewal->loaded_ca_file));
}

static int64_t youngest_file_ms(const struct tls_renewal *renewal)
{
    const char *const paths[] = {renewal->server.cert_file, renewal->server.key_file,
                                 renewal->server.ca_file,   renewal->server.ca_dir,
                                 renewal->client.cert_file, renewal->client.key_file};

    return files_min_age_ms(paths, ARRAY_SIZE(paths), renewal->server.cert_user);
}

/*
 * Returns a copy of `files` that trusts only `ca_file`. The result borrows its strings from both
 * arguments.
 */
static struct redis_tls_files with_ca(struct redis_tls_files files, char *ca_file)
{
    files.ca_file = ca_file;
    files.ca_dir = nullptr;
    files.ca_user = nullptr;
    return files;
}

/*
 * Returns true if the loaded CAs reject the new certificate. New files can fit each other and still
 * lock the server out, because peers and clients may trust only the CAs that it has loaded so far.
 * There is nothing to lose, though, if those CAs do not verify the running certificate either, for
 * example because it has expired.
 */
static bool is_unknown_to_loaded_cas(const struct tls_renewal *renewal)
{
    const struct redis_tls_files server = with_ca(renewal->server, renewal->loaded_ca_file);
    const struct redis_tls_files client = with_ca(renewal->client, renewal->loaded_ca_file);
    const struct tls_test test = {
        .server = &server, .client = &client, .verifies_client = renewal->verifies_client};
    cleanup_tls_peer struct tls_peer running = {};
    cleanup_free char *problem = nullptr;

    if (tls_test_locally(&test, &problem) != -EKEYREJECTED)
        return false;
    if (tls_test_server(&client, renewal->host, renewal->port, deadline_in(SERVER_MS), &running))
        return true;
    return !running.verify_error;
}

/*
 * Returns true if the new files would break trust with the peers. Without a copy of the loaded CAs,
 * the running server stands in for its peers. Trust in one direction has to be enough then, since
 * the running certificate may be the faulty one.
 */
static bool replaces_the_ca_abruptly(const struct tls_renewal *renewal)
{
    cleanup_tls_peer struct tls_peer running = {};

    if (renewal->loaded_ca_file)
        return is_unknown_to_loaded_cas(renewal);
    if (tls_test_server(&renewal->client, renewal->host, renewal->port, deadline_in(SERVER_MS),
                        &running))
        return false;
    return running.verify_error && running.rejection && !running.has_expired;
}

enum tls_renewal_state tls_renewal_check(const struct tls_renewal *renewal, int64_t loaded_ms,
                                         char **problem)
{
    const struct tls_test test = {.server = &renewal->server,
                                  .client = &renewal->client,
                                  .verifies_client = renewal->verifies_client};
    int64_t age_ms = youngest_file_ms(renewal);

    if (!renewal->server.cert_file || age_ms >= loaded_ms)
        return TLS_UNCHANGED;
    if (age_ms < TLS_SETTLE_MS)
        return TLS_SETTLING;
    if (tls_test_locally(&test, problem))
        return TLS_REFUSED;
    if (replaces_the_ca_abruptly(renewal)) {
        *problem = xasprintf(
            "TLS: %s is from another CA; load both CAs with the previous certificate first",
            renewal->server.cert_file);
        return TLS_REFUSED;
    }
    /* A file that changed during the tests has not been tested. */
    return youngest_file_ms(renewal) < TLS_SETTLE_MS ? TLS_SETTLING : TLS_READY;
}
