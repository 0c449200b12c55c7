// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Both clients by TLS, against a real server that wants a certificate of its clients.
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
#define LONG_MS  50000 /* a deadline that is not to pass */

static int port;
static pid_t server;
static char *socket_path, *value;

/* --- certificates: each vouches for itself --- */

static void run_openssl(const char *const *argv)
{
    int status;

    assert_true(waitpid(server_spawn(argv), &status, 0) > 0);
    assert_int_equal(status, 0);
}

/* NAME.crt and NAME.key; `password` NULL: the key is not encrypted. */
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
                                password ? NULL : "-nodes",
                                NULL};

    run_openssl(argv);
    return (struct redis_tls_files){.ca_file = xstrdup(crt),
                                    .cert_file = xstrdup(crt),
                                    .key_file = xstrdup(key),
                                    .key_password = password ? xstrdup(password) : NULL};
}

/* --- the server --- */

static struct redis_tls_files right;

static int all_begin(void **state)
{
    if (scratch_make(state))
        return -1;
    signal(SIGPIPE, SIG_IGN);
    socket_path = scratch_path("socket");
    value = xcalloc(1, LARGE + 1);
    memset(value, 'x', LARGE);
    right = certificate("right", NULL);
    port = port_free();
    return 0;
}

static int all_end(void **state)
{
    redis_tls_files_clear(&right);
    free(socket_path);
    free(value);
    return scratch_remove(state);
}

static int server_begin(void **state)
{
    cleanup_free char *number = xasprintf("%d", port);

    server = redis_spawn(socket_path, "--tls-port", number, "--tls-cert-file", right.cert_file,
                         "--tls-key-file", right.key_file, "--tls-ca-cert-file", right.ca_file,
                         "--requirepass", PASSWORD, NULL);
    return 0;
}

static int server_end(void **state)
{
    server_kill(server);
    return 0;
}

static struct redis_endpoint endpoint_with(const struct redis_tls_files *files)
{
    return (struct redis_endpoint){
        .host = "127.0.0.1", .port = port, .password = PASSWORD, .tls = files};
}

/* --- the client that waits --- */

static void refused(const struct redis_tls_files *files, int expected, const char *why)
{
    const struct redis_endpoint endpoint = endpoint_with(files);
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;

    assert_int_equal(redis_client_open(&endpoint, patience(), &client, &problem), expected);
    if (!strstr(problem, why))
        fail_msg("%s; expected %s", problem, why);
}

static void large_values_go_and_come(void **state)
{
    const struct redis_endpoint endpoint = endpoint_with(&right);
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    cleanup_strlist struct strlist reply = {0};

    assert_int_equal(redis_client_open(&endpoint, patience(), &client, &problem), 0);
    assert_int_equal(redis_command_args(client, patience(), NULL, "SET", "key", value, NULL), 0);
    assert_int_equal(redis_command_args(client, patience(), &reply, "GET", "key"), 0);
    assert_string_equal(reply.item[0], value);
    server_freeze(server);
    assert_int_equal(redis_command_args(client, deadline_in(50), NULL, "PING", NULL), -ETIMEDOUT);
}

static void who_is_not_trusted_is_told_why(void **state)
{
    struct redis_tls_files other = certificate("other", NULL), stranger = other, half = right;

    refused(&other, -EKEYREJECTED, "the server's certificate: self-signed");
    stranger.ca_file = right.ca_file;
    refused(&stranger, -EKEYREJECTED, "our certificate");
    refused(&(struct redis_tls_files){.ca_file = right.ca_file}, -EKEYREJECTED, "our certificate");
    half.key_file = other.key_file;
    refused(&half, -ENOKEY, other.key_file);
    half.ca_file = "/nowhere/ca.crt";
    refused(&half, -ENOKEY, "/nowhere/ca.crt");
    redis_tls_files_clear(&other);
}

static void an_encrypted_key_needs_its_password(void **state)
{
    struct redis_tls_files locked = certificate("locked", PASSWORD);
    char *authority = locked.ca_file;

    locked.ca_file = right.ca_file;
    refused(&locked, -EKEYREJECTED, "our certificate"); /* but it was read */
    free(steal_pointer(&locked.key_password));
    refused(&locked, -ENOKEY, locked.key_file);
    locked.ca_file = authority;
    redis_tls_files_clear(&locked);
}

/* --- the one on the loop --- */

static struct loop *loop;
static struct {
    struct redis_async *connection;
    size_t length;
    int down_rc;
    char down_text[256];
} seen;

static void answered(void *data, const struct redis_reply *answer)
{
    seen.length = answer->text ? strlen(answer->text) : 0;
    if (seen.length == LARGE)
        kill(server, SIGTERM);
}

static void came_up(void *data)
{
    assert_int_equal(redis_async_command_args(seen.connection, LONG_MS, answered, NULL, "SET",
                                              "key", value, NULL),
                     0);
    assert_int_equal(
        redis_async_command_args(seen.connection, LONG_MS, answered, NULL, "GET", "key", NULL), 0);
}

static void went_down(void *data, int rc, const char *text)
{
    seen.down_rc = rc;
    snprintf(seen.down_text, sizeof(seen.down_text), "%s", text);
    loop_stop(loop);
}

static void run_until_down(const struct redis_tls_files *files)
{
    static const struct redis_async_events events = {came_up, went_down};
    const struct redis_endpoint endpoint = endpoint_with(files);

    memset(&seen, 0, sizeof(seen));
    if (!loop)
        loop = loop_new();
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, NULL, &seen.connection),
                     0);
    loop_run(loop);
    redis_async_free(seen.connection);
}

static void the_loop_has_it_too(void **state)
{
    struct redis_tls_files other = certificate("another", NULL);

    run_until_down(&other);
    assert_int_equal(seen.down_rc, -EKEYREJECTED);
    assert_non_null(strstr(seen.down_text, "self-signed"));
    free(other.key_file);
    other.key_file = xstrdup("/nowhere/key");
    run_until_down(&other);
    assert_int_equal(seen.down_rc, -ENOKEY);
    assert_string_equal(seen.down_text, "TLS: /nowhere/key: No such file or directory");
    redis_tls_files_clear(&other);
    run_until_down(&right); /* until the server ends, which its answer brings about */
    assert_int_equal(seen.length, LARGE);
    assert_int_equal(seen.down_rc, -ECONNRESET);
}

int main(void)
{
#define TLS_TEST(f) cmocka_unit_test_setup_teardown(f, server_begin, server_end)
    const struct CMUnitTest tests[] = {
        TLS_TEST(large_values_go_and_come),
        TLS_TEST(who_is_not_trusted_is_told_why),
        TLS_TEST(an_encrypted_key_needs_its_password),
        TLS_TEST(the_loop_has_it_too),
    };

    return cmocka_run_group_tests_name("redis_tls", tests, all_begin, all_end);
}
