// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the asynchronous client: connecting, closing, commands and malformed replies. The peer is a
 * real server on a Unix socket, or a fake one that sends everything at once. Events are recorded in
 * order in one string, and a timer fails a test whose loop is never stopped.
 */
#include "lib/redis/async.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define GUARD_MS 60000
#define LONG_MS  50000 /* A timeout that is never reached. */
#define PASSWORD "secret-of-the-test"

static struct loop *loop;
static struct loop_timer *guard;
static struct redis_async *connection;
static pid_t server;
static char *socket_path;

static struct {
    char text[256]; /* The events so far, in order. */
    int down_rc;
    char down_text[128];
    bool stop_on_up, stop_on_down, free_on_up, free_on_down;
} seen;

static void record(const char *what)
{
    strncat(seen.text, what, sizeof(seen.text) - strlen(seen.text) - 1);
}

static void on_guard_timeout(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", seen.text);
}

static void on_up(void *data)
{
    record("up ");
    if (seen.free_on_up)
        redis_async_free(steal_pointer(&connection));
    if (seen.stop_on_up)
        loop_stop(loop);
}

static void on_down(void *data, int rc, const char *text)
{
    record("down ");
    seen.down_rc = rc;
    snprintf(seen.down_text, sizeof(seen.down_text), "%s", text);
    if (seen.free_on_down)
        redis_async_free(steal_pointer(&connection));
    if (seen.stop_on_down)
        loop_stop(loop);
}

static const struct redis_async_events events = {on_up, on_down};

/* --- server --- */

static void start_server(void)
{
    server = redis_spawn(socket_path, "--requirepass", PASSWORD, nullptr);
}

static void stop_server(void)
{
    if (server > 0)
        server_kill(server);
    server = 0;
}

static void server_restart(void)
{
    stop_server();
    start_server();
}

static int group_set_up(void **state)
{
    if (scratch_make(state))
        return -1;
    signal(SIGPIPE, SIG_IGN); /* ocf_main() does the same. */
    socket_path = scratch_path("socket");
    start_server();
    return 0;
}

static int group_tear_down(void **state)
{
    stop_server();
    free(socket_path);
    return scratch_remove(state);
}

static int set_up(void **state)
{
    memset(&seen, 0, sizeof(seen));
    if (!loop)
        loop = loop_new();
    guard = loop_timer_new(loop, on_guard_timeout, nullptr);
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int tear_down(void **state)
{
    if (server > 0)
        kill(server, SIGCONT);
    redis_async_free(steal_pointer(&connection));
    loop_timer_free(guard);
    return 0;
}

#define ASYNC_TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

/* --- connection --- */

static void open_with(const char *password, int64_t deadline_ms)
{
    const struct redis_endpoint endpoint = {.unix_path = socket_path, .password = password};

    assert_int_equal(redis_async_open(loop, &endpoint, deadline_ms, &events, nullptr, &connection),
                     0);
}

static void open_and_wait(void)
{
    seen.stop_on_up = true;
    open_with(PASSWORD, LONG_MS);
    loop_run(loop);
    assert_string_equal(seen.text, "up ");
    seen.text[0] = '\0';
}

/* --- commands --- */

/*
 * Records the reply and then acts on `data`: "." continues, "!" stops the loop, and "x" also frees
 * the connection.
 */
static void on_reply(void *data, const struct redis_reply *reply)
{
    char line[64];
    const char *what = data;

    if (reply->rc)
        snprintf(line, sizeof(line), "%d%.8s ", reply->rc, reply->text ? reply->text : "");
    else if (reply->elements->count > 1)
        snprintf(line, sizeof(line), "[%zu %s] ", reply->elements->count, reply->text);
    else
        snprintf(line, sizeof(line), "%.40s ", reply->text ? reply->text : "nil");
    record(line);
    if (*what == 'x')
        redis_async_free(steal_pointer(&connection));
    if (*what != '.')
        loop_stop(loop);
}

static int send_command(const char *what, int64_t deadline_ms, const char *a, const char *b,
                        const char *c)
{
    return redis_async_command_args(connection, deadline_ms, on_reply, (void *)what, a, b, c,
                                    nullptr);
}

/* --- opening --- */

static void connecting_times_out(void **state)
{
    seen.stop_on_down = true;
    server_freeze(server); /* The kernel accepts the connection, but the greeting gets no reply. */
    open_with(PASSWORD, 50);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), -ENOTCONN);
    loop_run(loop);
    assert_string_equal(seen.text, "down ");
    assert_int_equal(seen.down_rc, -ETIMEDOUT);
}

static void wrong_password_is_rejected_and_not_leaked(void **state)
{
    seen.stop_on_down = true;
    open_with("wrong-" PASSWORD, LONG_MS);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EACCES);
    assert_null(strstr(seen.down_text, PASSWORD));
    redis_async_free(steal_pointer(&connection));
    open_with(nullptr, LONG_MS);
    loop_run(loop);
    assert_string_equal(seen.text, "down down ");
    assert_int_equal(seen.down_rc, -EACCES);
}

/*
 * The refusal is reported immediately, with the reason unless the server closed the connection
 * before our first command.
 */
static void maxclients_is_reported(void **state)
{
    const struct redis_endpoint endpoint = {.unix_path = socket_path, .password = PASSWORD};
    struct deadline deadline = deadline_in(GUARD_MS);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    assert_int_equal(redis_client_open(&endpoint, deadline, &client, &problem), 0);
    assert_int_equal(
        redis_command_args(client, deadline, nullptr, "CONFIG", "SET", "maxclients", "1", nullptr),
        0);
    seen.stop_on_down = true;
    do {
        redis_async_free(steal_pointer(&connection));
        open_with(PASSWORD, LONG_MS);
        loop_run(loop);
    } while (seen.down_rc == -ECONNRESET);
    assert_int_equal(seen.down_rc, -EUSERS);
    assert_int_equal(redis_command_args(client, deadline, nullptr, "CONFIG", "SET", "maxclients",
                                        "100", nullptr),
                     0);
}

static void missing_server_is_reported_asynchronously(void **state)
{
    const struct redis_endpoint none = {.unix_path = "/nonexistent/socket"};
    const struct redis_endpoint refused = {.host = "127.0.0.1", .port = 1};
    const struct redis_endpoint name = {.host = "localhost", .port = 1};

    seen.stop_on_down = seen.free_on_down = true;
    assert_int_equal(redis_async_open(loop, &none, LONG_MS, &events, nullptr, &connection), 0);
    assert_string_equal(seen.text, "");
    loop_run(loop);
    assert_int_equal(seen.down_rc, -ENOENT);
    assert_int_equal(redis_async_open(loop, &refused, LONG_MS, &events, nullptr, &connection), 0);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -ECONNREFUSED);
    assert_string_equal(seen.text, "down down ");
    assert_int_equal(redis_async_open(loop, &name, LONG_MS, &events, nullptr, &connection),
                     -EINVAL);
    assert_null(connection);
}

/* A socket belongs to the file system user ID of the thread that created it. */
static void nothing_is_sent_to_another_users_server(void **state)
{
    const struct privileges nobody = {.uid = 65534, .gid = 65534}, ours = {.uid = 1, .gid = 1};
    const struct redis_endpoint endpoint = {
        .host = "127.0.0.1", .port = port_free(), .password = PASSWORD, .user = &ours};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    cleanup_close int listener = -1, theirs = -1;
    struct privileges before;
    char byte;

    if (geteuid() != 0)
        skip();
    before = privileges_assume(&nobody);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    privileges_restore(&before);
    address.sin_port = htons((uint16_t)endpoint.port);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(listener, 1), 0);
    seen.stop_on_down = true;
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, nullptr, &connection), 0);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EPERM);
    theirs = accept(listener, nullptr, nullptr);
    assert_int_equal(recv(theirs, &byte, 1, 0), 0);
}

/* --- closing --- */

static void disconnect_is_reported_after_pending_commands(void **state)
{
    open_and_wait();
    seen.stop_on_down = true;
    /* An error reply does not close the connection. */
    assert_int_equal(send_command(".", LONG_MS, "CLIENT", "KILL", "TYPE"), 0);
    server_freeze(server);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), 0);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), 0);
    kill(server, SIGKILL);
    loop_run(loop);
    assert_non_null(strstr(seen.text, "-104 -104 down "));
    assert_int_equal(seen.down_rc, -ECONNRESET);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), -ENOTCONN);
    server_restart();
}

static void non_redis_peer_is_reported(void **state)
{
    cleanup_free char *path = scratch_path("web");
    const struct redis_endpoint endpoint = {.unix_path = path};
    cleanup_close int listener = unix_listen(path);
    cleanup_close int peer = -1;
    static const char bytes[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

    seen.stop_on_down = true;
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, nullptr, &connection), 0);
    peer = accept(listener, nullptr, nullptr);
    assert_int_equal(write(peer, bytes, sizeof(bytes) - 1), sizeof(bytes) - 1);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EPROTO);
}

static void connection_can_be_freed_in_any_callback(void **state)
{
    open_and_wait();
    /* Free it in a reply callback, with another command pending. */
    assert_int_equal(send_command("x", LONG_MS, "PING", nullptr, nullptr), 0);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "PONG ");

    seen.text[0] = '\0';
    open_and_wait();
    server_freeze(server);
    /* Free it on a timeout, with another command pending. */
    assert_int_equal(send_command("x", 10, "PING", nullptr, nullptr), 0);
    assert_int_equal(send_command(".", 10, "PING", nullptr, nullptr), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "-110 ");
    kill(server, SIGCONT);

    seen.text[0] = '\0';
    seen.free_on_up = true;
    open_with(PASSWORD, LONG_MS); /* Free it in the `up` callback. */
    loop_run(loop);
    assert_string_equal(seen.text, "up ");
    assert_null(connection);

    open_with(PASSWORD, LONG_MS); /* Free it before any event. */
    redis_async_free(steal_pointer(&connection));
}

static void connection_can_be_freed_during_disconnect(void **state)
{
    open_and_wait();
    server_freeze(server);
    assert_int_equal(send_command("x", LONG_MS, "PING", nullptr, nullptr), 0);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), 0);
    kill(server, SIGKILL);
    loop_run(loop);
    assert_string_equal(seen.text, "-104 ");
    server_restart();
}

/* --- commands --- */

static void replies_arrive_in_order(void **state)
{
    open_and_wait();
    assert_int_equal(send_command(".", LONG_MS, "SET", "k", "v w"), 0);
    assert_int_equal(send_command(".", LONG_MS, "GET", "k", nullptr), 0);
    assert_int_equal(send_command(".", LONG_MS, "GET", "none", nullptr), 0);
    assert_int_equal(send_command(".", LONG_MS, "RPUSH", "l", "x"), 0);
    assert_int_equal(send_command(".", LONG_MS, "NONSENSE", "a", nullptr), 0);
    assert_int_equal(
        redis_async_command_args(connection, LONG_MS, nullptr, nullptr, "PING", nullptr), 0);
    assert_int_equal(send_command("!", LONG_MS, "CONFIG", "GET", "save"), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "OK v w nil 1 -121ERR unkn [2 save] ");
}

static void pending_commands_are_limited(void **state)
{
    int count = 0;

    open_and_wait();
    while (send_command(".", LONG_MS, "PING", nullptr, nullptr) == 0)
        count++;
    assert_int_equal(count, REDIS_ASYNC_PENDING_MAX);
    assert_int_equal(send_command(".", LONG_MS, "PING", nullptr, nullptr), -EBUSY);
}

/*
 * While the server is stopped, commands time out one by one. After it resumes, their late replies
 * are discarded, and a new command gets its own reply.
 */
static void hung_server_causes_timeouts(void **state)
{
    open_and_wait();
    server_freeze(server);
    assert_int_equal(send_command("!", 60, "ECHO", "second", nullptr), 0);
    assert_int_equal(send_command("!", 20, "ECHO", "first", nullptr), 0);
    while (strlen(seen.text) < strlen("-110 -110 "))
        loop_run(loop);
    assert_string_equal(seen.text, "-110 -110 ");
    seen.text[0] = '\0';
    kill(server, SIGCONT);
    assert_int_equal(send_command("!", LONG_MS, "ECHO", "third", nullptr), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "third ");
}

/* --- malformed replies --- */

#define GREETED "+PONG\r\n"

static void up(void *data)
{
    record("up ");
}

static void connect_to_fake_server(const char *bytes)
{
    static const struct redis_async_events fake_events = {up, on_down};
    cleanup_free char *path = scratch_path("hostile");
    const struct redis_endpoint endpoint = {.unix_path = path};
    cleanup_close int listener = unix_listen(path);
    cleanup_close int peer = -1;

    seen.stop_on_down = true;
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &fake_events, nullptr, &connection),
                     0);
    peer = accept(listener, nullptr, nullptr);
    assert_int_equal(write(peer, bytes, strlen(bytes)), strlen(bytes));
    shutdown(peer, SHUT_WR);
    loop_run(loop);
    redis_async_free(steal_pointer(&connection));
    unlink(path);
}

static void unsolicited_reply_closes_the_connection(void **state)
{
    static const char *const replies[] = {"+OK\r\n", ":1\r\n",  "$-1\r\n",     "$1\r\na\r\n",
                                          "*0\r\n",  "*-1\r\n", "*1\r\n:1\r\n"};

    for (size_t i = 0; i < ARRAY_SIZE(replies); i++) {
        cleanup_free char *bytes = xasprintf(GREETED "%s", replies[i]);

        memset(&seen, 0, sizeof(seen));
        connect_to_fake_server(bytes);
        assert_string_equal(seen.text, "up down ");
        assert_int_equal(seen.down_rc, -EPROTO);
    }
}

static void oversized_string_fails_only_its_command(void **state)
{
    open_and_wait();
    assert_int_equal(redis_async_command_args(connection, LONG_MS, nullptr, nullptr, "SETRANGE",
                                              "big", "20000000", "x"),
                     0);
    assert_int_equal(send_command(".", LONG_MS, "GET", "big", nullptr), 0);
    assert_int_equal(send_command("!", LONG_MS, "PING", nullptr, nullptr), 0);
    seen.stop_on_down = true;
    loop_run(loop);
    assert_non_null(strstr(seen.text, "PONG"));
    assert_null(strstr(seen.text, "down"));
}

/* hiredis would allocate all elements up front. */
static void oversized_array_closes_the_connection(void **state)
{
    connect_to_fake_server("*2147483647\r\n");
    assert_string_equal(seen.text, "down ");
    assert_int_equal(seen.down_rc, -EPROTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ASYNC_TEST(connecting_times_out),
        ASYNC_TEST(wrong_password_is_rejected_and_not_leaked),
        ASYNC_TEST(maxclients_is_reported),
        ASYNC_TEST(missing_server_is_reported_asynchronously),
        ASYNC_TEST(nothing_is_sent_to_another_users_server),
        ASYNC_TEST(disconnect_is_reported_after_pending_commands),
        ASYNC_TEST(non_redis_peer_is_reported),
        ASYNC_TEST(connection_can_be_freed_in_any_callback),
        ASYNC_TEST(connection_can_be_freed_during_disconnect),
        ASYNC_TEST(replies_arrive_in_order),
        ASYNC_TEST(pending_commands_are_limited),
        ASYNC_TEST(hung_server_causes_timeouts),
        ASYNC_TEST(unsolicited_reply_closes_the_connection),
        ASYNC_TEST(oversized_string_fails_only_its_command),
        ASYNC_TEST(oversized_array_closes_the_connection),
    };

    return cmocka_run_group_tests_name("redis_async", tests, group_set_up, group_tear_down);
}
