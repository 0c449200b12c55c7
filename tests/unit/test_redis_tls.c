// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests both clients over TLS, against a real server that requires client certificates.
 */
#include "lib/redis/async.h"
#include "lib/redis/tls.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define PASSWORD "secret-of-the-test"
#define LARGE    (4 * 1024 * 1024)
#define LONG_MS  50000 /* A timeout that is never reached. */

static int port;
static pid_t server;
static char *socket_path, *value;

/* --- self-signed certificates --- */

static void run_openssl(const char *const *argv)
{
    int status;

    assert_true(waitpid(server_spawn(argv), &status, 0) > 0);
    assert_int_equal(status, 0);
}

/* Creates NAME.crt and NAME.key. The key is encrypted unless `password` is NULL. */
static struct redis_tls_files certificate(const char *name, const char *password)
{
    cleanup_free char *crt = xasprintf("%s/%s.crt", scratch_dir, name);
    cleanup_free char *key = xasprintf("%s/%s.key", scratch_dir, name);
    cleanup_free char *pass = xasprintf("pass:%s", password ? password : "");
    const char *const argv[] = {"openssl",
                                "req",
                                "-x509",
                                "-newkey",
                                "ec",
                                "-pkeyopt",
                                "ec_paramgen_curve:P-256",
                                "-subj",
                                "/CN=test",
                                "-keyout",
                                key,
                                "-out",
                                crt,
                                "-passout",
                                pass,
                                password ? nullptr : "-nodes",
                                nullptr};

    run_openssl(argv);
    return (struct redis_tls_files){.ca_file = xstrdup(crt),
                                    .cert_file = xstrdup(crt),
                                    .key_file = xstrdup(key),
                                    .key_password = password ? xstrdup(password) : nullptr};
}

/* --- the server --- */

static struct redis_tls_files trusted;

static int group_set_up(void **state)
{
    if (scratch_make(state))
        return -1;
    signal(SIGPIPE, SIG_IGN);
    socket_path = scratch_path("socket");
    value = xcalloc(1, LARGE + 1);
    memset(value, 'x', LARGE);
    trusted = certificate("right", nullptr);
    port = port_free();
    return 0;
}

static int group_tear_down(void **state)
{
    redis_tls_files_clear(&trusted);
    free(socket_path);
    free(value);
    return scratch_remove(state);
}

static int start_server(void **state)
{
    cleanup_free char *number = xasprintf("%d", port);

    server = redis_spawn(socket_path, "--tls-port", number, "--tls-cert-file", trusted.cert_file,
                         "--tls-key-file", trusted.key_file, "--tls-ca-cert-file", trusted.ca_file,
                         "--requirepass", PASSWORD, nullptr);
    return 0;
}

static int stop_server(void **state)
{
    server_kill(server);
    return 0;
}

static struct redis_endpoint endpoint_with(const struct redis_tls_files *files)
{
    return (struct redis_endpoint){
        .host = "127.0.0.1", .port = port, .password = PASSWORD, .tls = files};
}

/* --- the blocking client --- */

static void assert_rejected(const struct redis_tls_files *files, int expected,
                            const char *expected_reason)
{
    const struct redis_endpoint endpoint = endpoint_with(files);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), expected);
    if (!strstr(problem, expected_reason))
        fail_msg("%s; expected %s", problem, expected_reason);
}

static void assert_accepted(const struct redis_tls_files *files)
{
    const struct redis_endpoint endpoint = endpoint_with(files);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
}

static void probe_does_not_load_the_system_authorities(void **state)
{
    struct redis_tls_files files = {.cert_file = trusted.cert_file, .key_file = trusted.key_file};

    assert_int_equal(setenv("SSL_CERT_FILE", trusted.ca_file, 1), 0);
    assert_accepted(&files);
    files.trusts_no_ca = true;
    assert_rejected(&files, -EKEYREJECTED, "the server's certificate");
    assert_int_equal(unsetenv("SSL_CERT_FILE"), 0);
}

static void replaced_authorities_apply_to_the_next_connection(void **state)
{
    cleanup_free char *path = scratch_path("authorities");
    struct redis_tls_files files = trusted, other = certificate("replacement", nullptr);

    files.ca_file = path;
    assert_int_equal(link(trusted.ca_file, path), 0);
    assert_accepted(&files);
    assert_accepted(&files);
    assert_int_equal(rename(other.ca_file, path), 0);
    assert_rejected(&files, -EKEYREJECTED, "the server's certificate");
    redis_tls_files_clear(&other);
}

static void large_values_round_trip(void **state)
{
    const struct redis_endpoint endpoint = endpoint_with(&trusted);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    cleanup_strlist struct strlist reply = {};

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(
        redis_command_args(client, test_deadline(), nullptr, "SET", "key", value, nullptr), 0);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "GET", "key"), 0);
    assert_string_equal(reply.item[0], value);
    server_freeze(server);
    assert_int_equal(redis_command_args(client, deadline_in(50), nullptr, "PING", nullptr),
                     -ETIMEDOUT);
}

static void untrusted_certificates_are_explained(void **state)
{
    struct redis_tls_files other = certificate("other", nullptr), untrusted = other, half = trusted;

    assert_rejected(&other, -EKEYREJECTED, "the server's certificate: self-signed");
    untrusted.ca_file = trusted.ca_file;
    assert_rejected(&untrusted, -EKEYREJECTED, "our certificate");
    assert_rejected(&(struct redis_tls_files){.ca_file = trusted.ca_file}, -EKEYREJECTED,
                    "our certificate");
    half.key_file = other.key_file;
    assert_rejected(&half, -ENOKEY, other.key_file);
    half.ca_file = "/nowhere/ca.crt";
    assert_rejected(&half, -ENOKEY, "/nowhere/ca.crt");
    redis_tls_files_clear(&other);
}

static void encrypted_key_requires_its_password(void **state)
{
    struct redis_tls_files locked = certificate("locked", PASSWORD);
    char *authority = locked.ca_file;

    locked.ca_file = trusted.ca_file;
    /* The key was loaded, but the certificate is untrusted. */
    assert_rejected(&locked, -EKEYREJECTED, "our certificate");
    free(steal_pointer(&locked.key_password));
    assert_rejected(&locked, -ENOKEY, locked.key_file);
    locked.ca_file = authority;
    redis_tls_files_clear(&locked);
}

/* --- the asynchronous client --- */

static struct loop *loop;
static struct {
    struct redis_async *connection;
    size_t length;
    int down_rc;
    char down_text[256];
} seen;

static void on_reply(void *data, const struct redis_reply *reply)
{
    seen.length = reply->text ? strlen(reply->text) : 0;
    if (seen.length == LARGE)
        kill(server, SIGTERM);
}

static void on_up(void *data)
{
    assert_int_equal(redis_async_command_args(seen.connection, LONG_MS, on_reply, nullptr, "SET",
                                              "key", value, nullptr),
                     0);
    assert_int_equal(redis_async_command_args(seen.connection, LONG_MS, on_reply, nullptr, "GET",
                                              "key", nullptr),
                     0);
}

static void on_down(void *data, int rc, const char *text)
{
    seen.down_rc = rc;
    snprintf(seen.down_text, sizeof(seen.down_text), "%s", text);
    loop_stop(loop);
}

static void run_until_down(const struct redis_tls_files *files)
{
    static const struct redis_async_events events = {on_up, on_down};
    const struct redis_endpoint endpoint = endpoint_with(files);

    memset(&seen, 0, sizeof(seen));
    if (!loop)
        loop = loop_new();
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, nullptr, &seen.connection),
                     0);
    loop_run(loop);
    redis_async_free(seen.connection);
}

static void async_client_supports_tls(void **state)
{
    struct redis_tls_files other = certificate("another", nullptr);

    run_until_down(&other);
    assert_int_equal(seen.down_rc, -EKEYREJECTED);
    assert_non_null(strstr(seen.down_text, "self-signed"));
    free(other.key_file);
    other.key_file = xstrdup("/nowhere/key");
    run_until_down(&other);
    assert_int_equal(seen.down_rc, -ENOKEY);
    assert_string_equal(seen.down_text, "TLS: /nowhere/key: No such file or directory");
    redis_tls_files_clear(&other);
    run_until_down(&trusted); /* The reply callback stops the server, which ends the loop. */
    assert_int_equal(seen.length, LARGE);
    assert_int_equal(seen.down_rc, -ECONNRESET);
}

int main(void)
{
#define TLS_TEST(f) cmocka_unit_test_setup_teardown(f, start_server, stop_server)
    const struct CMUnitTest tests[] = {
        TLS_TEST(large_values_round_trip),
        TLS_TEST(untrusted_certificates_are_explained),
        TLS_TEST(probe_does_not_load_the_system_authorities),
        TLS_TEST(replaced_authorities_apply_to_the_next_connection),
        TLS_TEST(encrypted_key_requires_its_password),
        TLS_TEST(async_client_supports_tls),
    };

    return cmocka_run_group_tests_name("redis_tls", tests, group_set_up, group_tear_down);
}
