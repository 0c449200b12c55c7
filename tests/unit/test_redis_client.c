// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the blocking client against real servers: authentication, replies and error classes.
 */
#include "lib/redis/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define SECRET "s3cret-word"

/* The socket of the server that a test started. */
static char *redis_sock;

static int socket_name(void **state)
{
    free(redis_sock);
    redis_sock = scratch_path("redis.sock");
    return scratch_empty(state);
}

static struct redis_client *open_client(const struct redis_endpoint *endpoint)
{
    cleanup_free char *problem = nullptr;
    struct redis_client *client;
    int rc = redis_client_open(endpoint, test_deadline(), &client, &problem);

    if (rc)
        fail_msg("not opened: %s (%s)", problem, strerror(-rc));
    assert_null(problem);
    return client;
}

static struct redis_client *open_plain_client(void)
{
    return open_client(&(struct redis_endpoint){.unix_path = redis_sock});
}

/*
 * Asserts that connecting fails. Returns the problem, which must not contain the password and which
 * the caller frees.
 */
static char *open_expecting_failure(const struct redis_endpoint *endpoint, struct deadline deadline,
                                    int expected)
{
    struct redis_client *client;
    char *problem;

    assert_int_equal(redis_client_open(endpoint, deadline, &client, &problem), expected);
    assert_null(client);
    assert_non_null(problem);
    assert_null(strstr(problem, SECRET));
    return problem;
}

static void assert_reply(struct redis_client *client, const char *expected, const char *one,
                         const char *two, const char *three)
{
    cleanup_strlist struct strlist reply = {};
    cleanup_free char *text = nullptr;

    assert_int_equal(redis_command_args(client, test_deadline(), &reply, one, two, three), 0);
    text = strlist_join((const char *const *)reply.item, "\n", "\n");
    assert_string_equal(text, expected ? expected : "");
    assert_true(expected || !reply.item[0]);
    assert_int_equal(redis_client_error(client), REDIS_ERROR_NONE);
    assert_string_equal(redis_client_error_text(client), "");
}

static void assert_error(struct redis_client *client, enum redis_error error, const char *begin,
                         const char *one, const char *two)
{
    cleanup_strlist struct strlist reply = {};

    assert_int_equal(redis_command_args(client, test_deadline(), &reply, one, two), -EREMOTEIO);
    assert_null(reply.item[0]);
    assert_int_equal(redis_client_error(client), error);
    assert_memory_equal(redis_client_error_text(client), begin, strlen(begin));
}

static int remove_socket(void **state)
{
    free(steal_pointer(&redis_sock));
    return scratch_remove(state);
}

/* --- passwords --- */

static void password_is_checked(void **state)
{
    struct redis_endpoint none = {.unix_path = redis_sock};
    struct redis_endpoint wrong = {.unix_path = redis_sock, .password = SECRET};
    struct redis_endpoint right = {.unix_path = redis_sock, .password = "right"};
    struct redis_endpoint named = {.unix_path = redis_sock, .username = "ada", .password = "hers"};
    struct redis_endpoint fake_server = {
        .unix_path = redis_sock, .username = "eve", .password = SECRET};
    cleanup_free char *wanted = nullptr, *refusal = nullptr, *unknown = nullptr;
    struct redis_client *client;
    pid_t pid = redis_spawn(redis_sock, "--requirepass", "right", "--user", "ada", "on", ">hers",
                            "~*", "+get", nullptr);

    wanted = open_expecting_failure(&none, test_deadline(), -EACCES);
    assert_non_null(strstr(wanted, redis_sock));
    assert_non_null(strstr(wanted, "NOAUTH"));
    refusal = open_expecting_failure(&wrong, test_deadline(), -EACCES);
    assert_non_null(strstr(refusal, "WRONGPASS"));
    unknown = open_expecting_failure(&fake_server, test_deadline(), -EACCES);
    client = open_client(&right);
    assert_reply(client, "PONG", "PING", nullptr, nullptr);
    redis_client_close(&client);
    client = open_client(&named);
    assert_reply(client, nullptr, "GET", "key", nullptr);
    assert_error(client, REDIS_ERROR_NOAUTH, "NOPERM ", "INFO", nullptr);
    redis_client_close(&client);
    server_kill(pid);
}

static void unneeded_password_is_harmless(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock, .password = SECRET};
    struct redis_client *client;
    pid_t pid = redis_spawn(redis_sock, nullptr);

    client = open_client(&endpoint);
    assert_reply(client, "PONG", "PING", nullptr, nullptr);
    redis_client_close(&client);
    server_kill(pid);
}

static void user_without_ping_permission_can_connect(void **state)
{
    struct redis_client *client;
    pid_t pid = redis_spawn(redis_sock, "--user", "default", "on", "nopass", "~*", "+get", "-ping",
                            nullptr);

    client = open_plain_client();
    assert_reply(client, nullptr, "GET", "key", nullptr);
    redis_client_close(&client);
    server_kill(pid);
}

/* --- missing and unresponsive servers --- */

static void tcp_behaves_like_a_unix_socket(void **state)
{
    int port = port_free();
    cleanup_free char *text = xasprintf("%d", port), *where = xasprintf("127.0.0.1:%d", port);
    struct redis_endpoint endpoint = {.host = "127.0.0.1", .port = port};
    struct redis_endpoint named = {.host = "localhost", .port = port};
    cleanup_free char *problem = open_expecting_failure(&endpoint, test_deadline(), -ECONNREFUSED),
                      *late = nullptr;
    struct redis_client *client;
    pid_t pid = redis_spawn(redis_sock, "--port", text, nullptr);

    assert_non_null(strstr(problem, where));
    client = open_client(&endpoint);
    assert_reply(client, "PONG", "PING", nullptr, nullptr);
    redis_client_close(&client);
    client = open_client(&named);
    redis_client_close(&client);
    server_freeze(pid);
    /* The kernel accepts the connection. */
    late = open_expecting_failure(&endpoint, deadline_in(50), -ETIMEDOUT);
    assert_non_null(strstr(late, "timed out waiting for a response"));
    server_kill(pid);
}

static void missing_server_is_distinguished_from_a_timeout(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    struct redis_endpoint nowhere = {.port = 6379}, no_port = {.host = "127.0.0.1"};
    struct redis_endpoint unknown = {.host = "no-such-host.invalid", .port = 6379};
    cleanup_free char *dead = nullptr;
    pid_t pid;

    free(open_expecting_failure(&endpoint, test_deadline(), -ENOENT));
    free(open_expecting_failure(&nowhere, test_deadline(), -EINVAL));
    free(open_expecting_failure(&no_port, test_deadline(), -EINVAL));
    free(open_expecting_failure(&unknown, test_deadline(), -EHOSTUNREACH));
    pid = redis_spawn(redis_sock, nullptr);
    server_kill(pid);
    dead = open_expecting_failure(&endpoint, test_deadline(), -ECONNREFUSED);
    assert_non_null(strstr(dead, redis_sock));
}

static void frozen_server_does_not_outlast_the_deadline(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock, .password = SECRET};
    pid_t pid = redis_spawn(redis_sock, nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();
    cleanup_strlist struct strlist reply = {};
    cleanup_free char *problem = nullptr;
    int rc = 0;

    server_freeze(pid);
    problem = open_expecting_failure(&endpoint, deadline_in(50), -ETIMEDOUT);
    assert_int_equal(redis_command_args(client, deadline_in(50), &reply, "PING"), -ETIMEDOUT);
    assert_int_equal(reply.count, 0);
    /* The late reply must not be mistaken for the reply to another command. */
    kill(pid, SIGCONT);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "GET", "key"),
                     -ECONNRESET);
    /* Fill the backlog, so that connect() itself would block. */
    server_freeze(pid);
    for (int i = 0; i < 1000 && rc == 0; i++) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        memcpy(address.sun_path, redis_sock, strlen(redis_sock) + 1);
        rc = connect(fd, (struct sockaddr *)&address, sizeof(address));
    }
    assert_int_equal(rc, -1);
    assert_int_equal(errno, EAGAIN);
    free(steal_pointer(&problem));
    problem = open_expecting_failure(&endpoint, deadline_in(20), -ETIMEDOUT);
    server_kill(pid);
}

static void deadline_applies_while_data_arrives(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    pid_t flood = unix_flood(redis_sock, "+"), client = fork();
    int status;

    if (client == 0) {
        cleanup_free char *problem = nullptr;
        struct redis_client *none;

        scratch_forget();
        _exit(redis_client_open(&endpoint, deadline_in(FLOOD_DEADLINE_MS), &none, &problem) ==
                      -ETIMEDOUT
                  ? 0
                  : 1);
    }
    assert_int_equal(waitpid(client, &status, 0), client);
    assert_int_equal(status, 0);
    server_kill(flood);
}

static void non_redis_peer_is_reported(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    pid_t pid = unix_fake_server(redis_sock, "HTTP/1.1 400 Bad Request\r\n\r\n", true);
    cleanup_free char *problem = open_expecting_failure(&endpoint, test_deadline(), -EPROTO);

    assert_non_null(strstr(problem, "does not speak the Redis protocol"));
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

static void server_exit_is_reported(void **state)
{
    pid_t pid = redis_spawn(redis_sock, nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();
    cleanup_strlist struct strlist reply = {};

    server_kill(pid);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "PING"), -ECONNRESET);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "PING"), -ECONNRESET);
    assert_int_equal(redis_client_error(client), REDIS_ERROR_NONE);
    assert_int_equal(redis_client_error(nullptr), REDIS_ERROR_NONE);
    assert_string_equal(redis_client_error_text(nullptr), "");
    assert_int_equal(redis_command_args(nullptr, test_deadline(), &reply, "PING"), -ENOTCONN);
    assert_int_equal(reply.count, 0);
}

static void server_with_too_many_clients_is_alive(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    pid_t pid = redis_spawn(redis_sock, "--maxclients", "1", nullptr);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    wait_for(({
        cleanup_free char *refusal = nullptr;

        redis_client_open(&endpoint, test_deadline(), &client, &refusal) == 0;
    }));
    for (int i = 0; i < 100; i++) { /* The refusal may arrive before or after our command. */
        problem = open_expecting_failure(&endpoint, test_deadline(), -EUSERS);
        assert_non_null(strstr(problem, "max number of clients"));
        free(steal_pointer(&problem));
    }
    server_kill(pid);
}

static void early_refusal_is_read(void **state)
{
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    pid_t pid =
        unix_fake_server(redis_sock, "-DENIED Redis is running in protected mode\r\n", false);
    cleanup_free char *problem = open_expecting_failure(&endpoint, test_deadline(), -EACCES);

    assert_non_null(strstr(problem, "DENIED"));
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

/* --- replies --- */

static void replies_are_strings(void **state)
{
    pid_t pid = redis_spawn(redis_sock, nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();

    assert_reply(client, "PONG", "PING", nullptr, nullptr);
    assert_reply(client, "OK", "SET", "a b", "x\r\ny");
    assert_reply(client, "x\r\ny", "GET", "a b", nullptr);
    assert_reply(client, nullptr, "GET", "absent", nullptr);
    assert_reply(client, "1", "RPUSH", "list", "one");
    assert_reply(client, "2", "RPUSH", "list", "");
    assert_reply(client, "maxclients\n10000", "CONFIG", "GET", "maxclients");
    assert_reply(client, "", "CONFIG", "GET", "nothing-like-it");
    assert_int_equal(redis_command_args(client, test_deadline(), nullptr, "PING", nullptr), 0);
    server_kill(pid);
}

static void arrays_are_flattened(void **state)
{
    static const char script[] = "return {1, {'two', {3}}, {}, false, 'four'}";
    pid_t pid = redis_spawn(redis_sock, "--maxclients", "4711", nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();
    cleanup_strlist struct strlist list = {}, config = {}, none = {};

    assert_int_equal(redis_command_args(client, test_deadline(), &list, "EVAL", script, "0"), 0);
    assert_int_equal(list.count, 5);
    assert_string_equal(list.item[0], "1");
    assert_string_equal(list.item[1], "two");
    assert_string_equal(list.item[2], "3");
    assert_null(list.item[3]);
    assert_string_equal(list.item[4], "four");
    assert_int_equal(redis_command_args(client, test_deadline(), &config, "CONFIG", "GET", "m*"),
                     0);
    assert_string_equal(redis_field(&config, "maxclients"), "4711");
    assert_null(redis_field(&config, "4711")); /* A value is not matched as a field name. */
    assert_null(redis_field(&config, "absent"));
    assert_int_equal(redis_command_args(client, test_deadline(), &none, "GET", "absent"), 0);
    assert_null(none.item[0]);
    server_kill(pid);
}

static void large_values_round_trip_up_to_the_limit(void **state)
{
    enum {
        SIZE = 8 * 1024 * 1024
    };
    pid_t pid = redis_spawn(redis_sock, nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();
    cleanup_free char *value = xcalloc(1, SIZE + 1);
    cleanup_strlist struct strlist reply = {};

    for (size_t i = 0; i < SIZE; i++)
        value[i] = (char)('a' + i % 23);
    assert_reply(client, "OK", "SET", "key", value);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "GET", "key"), 0);
    assert_int_equal(strlen(reply.item[0]), SIZE);
    assert_int_equal(memcmp(reply.item[0], value, SIZE), 0);
    assert_reply(client, "16777216", "APPEND", "key", value);
    assert_reply(client, "25165824", "APPEND", "key", value);
    assert_error(client, REDIS_ERROR_OTHER, "ERR the reply is larger", "GET", "key");
    assert_reply(client, "25165824", "STRLEN", "key", nullptr);
    assert_int_equal(redis_command_args(client, test_deadline(), nullptr, "MGET", "key"), -EPROTO);
    server_kill(pid);
}

static void sentinel_is_supported(void **state)
{
    cleanup_free char *config = scratch_path("sentinel.conf");
    cleanup_free char *text = xasprintf("port 0\nunixsocket %s\ndir %s\n"
                                        "sentinel monitor mymaster 127.0.0.1 1 2\n",
                                        redis_sock, scratch_dir);
    const char *const argv[] = {"redis-sentinel", config, nullptr};
    struct redis_endpoint endpoint = {.unix_path = redis_sock};
    struct redis_client *client;
    cleanup_strlist struct strlist list = {};
    pid_t pid;

    assert_int_equal(file_write_atomic(config, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(redis_responds(&endpoint));
    client = open_client(&endpoint);
    assert_int_equal(
        redis_command_args(client, test_deadline(), &list, "SENTINEL", "MASTER", "mymaster"), 0);
    assert_string_equal(redis_field(&list, "name"), "mymaster");
    assert_string_equal(redis_field(&list, "quorum"), "2");
    assert_reply(client, "127.0.0.1\n1", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster");
    redis_client_close(&client);
    server_kill(pid);
}

/* --- error replies --- */

static void errors_are_classified(void **state)
{
    pid_t pid = redis_spawn(redis_sock, nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();

    assert_error(client, REDIS_ERROR_OTHER, "ERR unknown command", "NOSUCH", nullptr);
    /* The connection is still usable, and the error is cleared. */
    assert_reply(client, "PONG", "PING", nullptr, nullptr);
    assert_reply(client, "OK", "SET", "key", "value");
    assert_error(client, REDIS_ERROR_OTHER, "WRONGTYPE ", "LLEN", "key");
    server_kill(pid);
}

static void echoed_arguments_are_removed(void **state)
{
    pid_t pid = redis_spawn(redis_sock, "--rename-command", "AUTH", "", "--rename-command",
                            "CONFIG", "", nullptr);
    cleanup_redis_client struct redis_client *client = open_plain_client();
    struct redis_endpoint endpoint = {.unix_path = redis_sock, .password = SECRET};
    cleanup_free char *problem = nullptr;

    problem = open_expecting_failure(&endpoint, test_deadline(), -EACCES);
    assert_int_equal(redis_command_args(client, test_deadline(), nullptr, "CONFIG", "SET",
                                        "masterauth", SECRET, nullptr),
                     -EREMOTEIO);
    assert_null(strstr(redis_client_error_text(client), SECRET));
    assert_non_null(strstr(redis_client_error_text(client), "unknown command"));
    server_kill(pid);
}

static void busy_server_is_alive(void **state)
{
    pid_t pid = redis_spawn(redis_sock, "--lua-time-limit", "1", nullptr), script;
    struct redis_client *client;

    script = fork();
    if (script == 0) {
        struct redis_client *other = open_plain_client();

        scratch_forget();
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)redis_command_args(other, test_deadline(), nullptr, "EVAL", "while true do end", "0",
                                 nullptr);
        redis_client_close(&other);
        _exit(0);
    }
    client = open_plain_client();
    wait_for(redis_command_args(client, test_deadline(), nullptr, "PING", nullptr) == -EREMOTEIO);
    assert_error(client, REDIS_ERROR_BUSY, "BUSY ", "GET", "key");
    redis_client_close(&client);
    client = open_plain_client(); /* Connecting still succeeds. */
    assert_reply(client, "OK", "SCRIPT", "KILL", nullptr);
    redis_client_close(&client);
    assert_int_equal(waitpid(script, nullptr, 0), script);
    server_kill(pid);
}

static void loading_server_is_alive(void **state)
{
    pid_t pid = redis_spawn(redis_sock, "--enable-debug-command", "yes", nullptr);
    struct redis_endpoint endpoint = {
        .unix_path = redis_sock, .username = "default", .password = SECRET};
    struct redis_client *client = open_plain_client();

    assert_reply(client, "OK", "DEBUG", "POPULATE", "5000");
    assert_reply(client, "OK", "SAVE", nullptr, nullptr);
    redis_client_close(&client);
    server_kill(pid);
    /* At 10 ms per key, loading outlasts the test's queries. */
    pid = redis_spawn(redis_sock, "--key-load-delay", "10000",
                      "--loading-process-events-interval-bytes", "1024", "--requirepass", SECRET,
                      nullptr);
    client = open_client(&endpoint);
    assert_error(client, REDIS_ERROR_LOADING, "LOADING ", "GET", "key:0");
    redis_client_close(&client);
    server_kill(pid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(password_is_checked, socket_name),
        cmocka_unit_test_setup(unneeded_password_is_harmless, socket_name),
        cmocka_unit_test_setup(user_without_ping_permission_can_connect, socket_name),
        cmocka_unit_test_setup(tcp_behaves_like_a_unix_socket, socket_name),
        cmocka_unit_test_setup(missing_server_is_distinguished_from_a_timeout, socket_name),
        cmocka_unit_test_setup(frozen_server_does_not_outlast_the_deadline, socket_name),
        cmocka_unit_test_setup(deadline_applies_while_data_arrives, socket_name),
        cmocka_unit_test_setup(non_redis_peer_is_reported, socket_name),
        cmocka_unit_test_setup(server_exit_is_reported, socket_name),
        cmocka_unit_test_setup(server_with_too_many_clients_is_alive, socket_name),
        cmocka_unit_test_setup(early_refusal_is_read, socket_name),
        cmocka_unit_test_setup(replies_are_strings, socket_name),
        cmocka_unit_test_setup(arrays_are_flattened, socket_name),
        cmocka_unit_test_setup(large_values_round_trip_up_to_the_limit, socket_name),
        cmocka_unit_test_setup(sentinel_is_supported, socket_name),
        cmocka_unit_test_setup(errors_are_classified, socket_name),
        cmocka_unit_test_setup(echoed_arguments_are_removed, socket_name),
        cmocka_unit_test_setup(busy_server_is_alive, socket_name),
        cmocka_unit_test_setup(loading_server_is_alive, socket_name),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests_name("redis_client", tests, scratch_make, remove_socket);
}
