// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The connection on the loop: its opening and its end, commands and published messages, and answers
 * that no Redis gives. A real server on a unix socket, or a peer that says all at once. What
 * happens is noted in one line, in order; a timer ends a loop that nobody stopped.
 */
#include "lib/redis/async.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define GUARD_MS 60000
#define LONG_MS  50000 /* a deadline that is not to pass */
#define PASSWORD "secret-of-the-test"

static struct loop *loop;
static struct loop_timer *guard;
static struct redis_async *connection;
static pid_t server;
static char *socket_path;

static struct {
    char text[256]; /* what happened, in order */
    int down_rc;
    char down_text[128];
    bool stop_on_up, stop_on_down, free_on_up, free_on_down;
} seen;

static void note(const char *what)
{
    strncat(seen.text, what, sizeof(seen.text) - strlen(seen.text) - 1);
}

static void guard_passed(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", seen.text);
}

static void came_up(void *data)
{
    note("up ");
    if (seen.free_on_up)
        redis_async_free(steal_pointer(&connection));
    if (seen.stop_on_up)
        loop_stop(loop);
}

static void went_down(void *data, int rc, const char *text)
{
    note("down ");
    seen.down_rc = rc;
    snprintf(seen.down_text, sizeof(seen.down_text), "%s", text);
    if (seen.free_on_down)
        redis_async_free(steal_pointer(&connection));
    if (seen.stop_on_down)
        loop_stop(loop);
}

static const struct redis_async_events events = {came_up, went_down};

/* --- server --- */

static void server_begin(void)
{
    server = redis_spawn(socket_path, "--requirepass", PASSWORD, NULL);
}

static void server_end(void)
{
    if (server > 0)
        server_kill(server);
    server = 0;
}

static void server_restart(void)
{
    server_end();
    server_begin();
}

static int all_begin(void **state)
{
    if (scratch_make(state))
        return -1;
    signal(SIGPIPE, SIG_IGN); /* as ocf_main does: hiredis writes to sockets that are gone */
    socket_path = scratch_path("socket");
    server_begin();
    return 0;
}

static int all_end(void **state)
{
    server_end();
    free(socket_path);
    return scratch_remove(state);
}

static int test_begin(void **state)
{
    memset(&seen, 0, sizeof(seen));
    if (!loop)
        loop = loop_new();
    guard = loop_timer_new(loop, guard_passed, NULL);
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int test_end(void **state)
{
    if (server > 0)
        kill(server, SIGCONT);
    redis_async_free(steal_pointer(&connection));
    loop_timer_free(guard);
    return 0;
}

#define ASYNC_TEST(f) cmocka_unit_test_setup_teardown(f, test_begin, test_end)

/* --- connection --- */

static void open_with(const char *password, int64_t deadline_ms)
{
    const struct redis_endpoint endpoint = {.unix_path = socket_path, .password = password};

    assert_int_equal(redis_async_open(loop, &endpoint, deadline_ms, &events, NULL, &connection), 0);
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

/* Notes what the answer was, then does what `data` says: "." goes on, "!" stops, "x" frees too. */
static void answered(void *data, const struct redis_reply *answer)
{
    char line[64];
    const char *what = data;

    if (answer->rc)
        snprintf(line, sizeof(line), "%d%.8s ", answer->rc, answer->text ? answer->text : "");
    else if (answer->words->count > 1)
        snprintf(line, sizeof(line), "[%zu %s] ", answer->words->count, answer->text);
    else
        snprintf(line, sizeof(line), "%.40s ", answer->text ? answer->text : "nil");
    note(line);
    if (*what == 'x')
        redis_async_free(steal_pointer(&connection));
    if (*what != '.')
        loop_stop(loop);
}

static int ask(const char *what, int64_t deadline_ms, const char *a, const char *b, const char *c)
{
    return redis_async_command_args(connection, deadline_ms, answered, (void *)what, a, b, c, NULL);
}

/* --- opening --- */

static void a_connection_has_a_deadline(void **state)
{
    seen.stop_on_down = true;
    server_freeze(server); /* the kernel accepts; the greeting has no answer */
    open_with(PASSWORD, 50);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), -ENOTCONN);
    loop_run(loop);
    assert_string_equal(seen.text, "down ");
    assert_int_equal(seen.down_rc, -ETIMEDOUT);
}

static void a_wrong_password_is_refused_and_not_told(void **state)
{
    seen.stop_on_down = true;
    open_with("wrong-" PASSWORD, LONG_MS);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EACCES);
    assert_null(strstr(seen.down_text, PASSWORD));
    redis_async_free(steal_pointer(&connection));
    open_with(NULL, LONG_MS);
    loop_run(loop);
    assert_string_equal(seen.text, "down down ");
    assert_int_equal(seen.down_rc, -EACCES);
}

/* At once, and with the reason, unless it had closed the connection before our first word. */
static void no_connection_left_is_told(void **state)
{
    const struct redis_endpoint endpoint = {.unix_path = socket_path, .password = PASSWORD};
    struct deadline deadline = deadline_in(GUARD_MS);
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;

    assert_int_equal(redis_client_open(&endpoint, deadline, &client, &problem), 0);
    assert_int_equal(
        redis_command_args(client, deadline, NULL, "CONFIG", "SET", "maxclients", "1", NULL), 0);
    seen.stop_on_down = true;
    do {
        redis_async_free(steal_pointer(&connection));
        open_with(PASSWORD, LONG_MS);
        loop_run(loop);
    } while (seen.down_rc == -ECONNRESET);
    assert_int_equal(seen.down_rc, -EUSERS);
    assert_int_equal(
        redis_command_args(client, deadline, NULL, "CONFIG", "SET", "maxclients", "100", NULL), 0);
}

static void nobody_there_is_told_from_the_loop(void **state)
{
    const struct redis_endpoint none = {.unix_path = "/nonexistent/socket"};
    const struct redis_endpoint refused = {.host = "127.0.0.1", .port = 1};
    const struct redis_endpoint name = {.host = "localhost", .port = 1};

    seen.stop_on_down = seen.free_on_down = true;
    assert_int_equal(redis_async_open(loop, &none, LONG_MS, &events, NULL, &connection), 0);
    assert_string_equal(seen.text, "");
    loop_run(loop);
    assert_int_equal(seen.down_rc, -ENOENT);
    assert_int_equal(redis_async_open(loop, &refused, LONG_MS, &events, NULL, &connection), 0);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -ECONNREFUSED);
    assert_string_equal(seen.text, "down down ");
    assert_int_equal(redis_async_open(loop, &name, LONG_MS, &events, NULL, &connection), -EINVAL);
    assert_null(connection);
}

/* The kernel counts a socket as that of whose rights its maker had. */
static void another_users_server_is_sent_nothing(void **state)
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
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, NULL, &connection), 0);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EPERM);
    theirs = accept(listener, NULL, NULL);
    assert_int_equal(recv(theirs, &byte, 1, 0), 0);
}

/* --- ends --- */

static void an_end_is_told_after_what_was_asked(void **state)
{
    open_and_wait();
    seen.stop_on_down = true;
    assert_int_equal(ask(".", LONG_MS, "CLIENT", "KILL", "TYPE"), 0); /* an error, and on */
    server_freeze(server);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), 0);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), 0);
    kill(server, SIGKILL);
    loop_run(loop);
    assert_non_null(strstr(seen.text, "-104 -104 down "));
    assert_int_equal(seen.down_rc, -ECONNRESET);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), -ENOTCONN);
    server_restart();
}

static void what_is_no_redis_is_told(void **state)
{
    cleanup_free char *path = scratch_path("web");
    const struct redis_endpoint endpoint = {.unix_path = path};
    cleanup_close int listener = unix_listen(path);
    cleanup_close int peer = -1;
    static const char words[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

    seen.stop_on_down = true;
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &events, NULL, &connection), 0);
    peer = accept(listener, NULL, NULL);
    assert_int_equal(write(peer, words, sizeof(words) - 1), sizeof(words) - 1);
    loop_run(loop);
    assert_int_equal(seen.down_rc, -EPROTO);
}

static void the_owner_frees_wherever_it_may(void **state)
{
    open_and_wait();
    assert_int_equal(ask("x", LONG_MS, "PING", NULL, NULL), 0); /* in an answer, one behind it */
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "PONG ");

    seen.text[0] = '\0';
    open_and_wait();
    server_freeze(server);
    assert_int_equal(ask("x", 10, "PING", NULL, NULL), 0); /* at a deadline, one behind it */
    assert_int_equal(ask(".", 10, "PING", NULL, NULL), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "-110 ");
    kill(server, SIGCONT);

    seen.text[0] = '\0';
    seen.free_on_up = true;
    open_with(PASSWORD, LONG_MS); /* as soon as it is up */
    loop_run(loop);
    assert_string_equal(seen.text, "up ");
    assert_null(connection);

    open_with(PASSWORD, LONG_MS); /* before anything happened */
    redis_async_free(steal_pointer(&connection));
}

static void the_owner_frees_while_the_server_ends(void **state)
{
    open_and_wait();
    server_freeze(server);
    assert_int_equal(ask("x", LONG_MS, "PING", NULL, NULL), 0);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), 0);
    kill(server, SIGKILL);
    loop_run(loop);
    assert_string_equal(seen.text, "-104 ");
    server_restart();
}

/* --- commands --- */

static void answers_come_in_order(void **state)
{
    open_and_wait();
    assert_int_equal(ask(".", LONG_MS, "SET", "k", "v w"), 0);
    assert_int_equal(ask(".", LONG_MS, "GET", "k", NULL), 0);
    assert_int_equal(ask(".", LONG_MS, "GET", "none", NULL), 0);
    assert_int_equal(ask(".", LONG_MS, "RPUSH", "l", "x"), 0);
    assert_int_equal(ask(".", LONG_MS, "NONSENSE", "a", NULL), 0);
    assert_int_equal(redis_async_command_args(connection, LONG_MS, NULL, NULL, "PING", NULL), 0);
    assert_int_equal(ask("!", LONG_MS, "CONFIG", "GET", "save"), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "OK v w nil 1 -121ERR unkn [2 save] ");
}

static void what_is_pending_is_bounded(void **state)
{
    int count = 0;

    open_and_wait();
    while (ask(".", LONG_MS, "PING", NULL, NULL) == 0)
        count++;
    assert_int_equal(count, REDIS_ASYNC_PENDING_MAX);
    assert_int_equal(ask(".", LONG_MS, "PING", NULL, NULL), -EBUSY);
}

/* A stopped server: deadlines pass one by one; once it runs, late answers go to nobody, and what is
 * asked then gets its own answer, not one of theirs. */
static void a_hang_is_told_by_deadlines(void **state)
{
    open_and_wait();
    server_freeze(server);
    assert_int_equal(ask("!", 60, "ECHO", "second", NULL), 0);
    assert_int_equal(ask("!", 20, "ECHO", "first", NULL), 0);
    while (strlen(seen.text) < strlen("-110 -110 "))
        loop_run(loop);
    assert_string_equal(seen.text, "-110 -110 ");
    seen.text[0] = '\0';
    kill(server, SIGCONT);
    assert_int_equal(ask("!", LONG_MS, "ECHO", "third", NULL), 0);
    loop_run(loop);
    assert_string_equal(seen.text, "third ");
}

/* --- answers that no Redis gives --- */

#define GREETED "+PONG\r\n"

static void up(void *data)
{
    note("up ");
}

static void listen_to(const char *words)
{
    static const struct redis_async_events ends = {up, went_down};
    cleanup_free char *path = scratch_path("hostile");
    const struct redis_endpoint endpoint = {.unix_path = path};
    cleanup_close int listener = unix_listen(path);
    cleanup_close int peer = -1;

    seen.stop_on_down = true;
    assert_int_equal(redis_async_open(loop, &endpoint, LONG_MS, &ends, NULL, &connection), 0);
    peer = accept(listener, NULL, NULL);
    assert_int_equal(write(peer, words, strlen(words)), strlen(words));
    shutdown(peer, SHUT_WR);
    loop_run(loop);
    redis_async_free(steal_pointer(&connection));
    unlink(path);
}

static void an_answer_to_nothing_ends_the_connection(void **state)
{
    static const char *const answers[] = {"+OK\r\n", ":1\r\n",  "$-1\r\n",     "$1\r\na\r\n",
                                          "*0\r\n",  "*-1\r\n", "*1\r\n:1\r\n"};

    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        cleanup_free char *words = xasprintf(GREETED "%s", answers[i]);

        memset(&seen, 0, sizeof(seen));
        listen_to(words);
        assert_string_equal(seen.text, "up down ");
        assert_int_equal(seen.down_rc, -EPROTO);
    }
}

/* hiredis would take memory for all of them at once. */
static void a_list_that_is_too_long_ends_the_connection(void **state)
{
    listen_to("*2147483647\r\n");
    assert_string_equal(seen.text, "down ");
    assert_int_equal(seen.down_rc, -EPROTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ASYNC_TEST(a_connection_has_a_deadline),
        ASYNC_TEST(a_wrong_password_is_refused_and_not_told),
        ASYNC_TEST(no_connection_left_is_told),
        ASYNC_TEST(nobody_there_is_told_from_the_loop),
        ASYNC_TEST(another_users_server_is_sent_nothing),
        ASYNC_TEST(an_end_is_told_after_what_was_asked),
        ASYNC_TEST(what_is_no_redis_is_told),
        ASYNC_TEST(the_owner_frees_wherever_it_may),
        ASYNC_TEST(the_owner_frees_while_the_server_ends),
        ASYNC_TEST(answers_come_in_order),
        ASYNC_TEST(what_is_pending_is_bounded),
        ASYNC_TEST(a_hang_is_told_by_deadlines),
        ASYNC_TEST(an_answer_to_nothing_ends_the_connection),
        ASYNC_TEST(a_list_that_is_too_long_ends_the_connection),
    };

    return cmocka_run_group_tests_name("redis_async", tests, all_begin, all_end);
}
