// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the request server with well-behaved and misbehaving clients, and the agent's ping.
 */
#include "lib/loop/loop.h"

#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/ha/resource/helper.h"
#include "lib/process/proc.h"
#include "scratch.h"
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define GUARD_MS 60000 /* Fails a test whose loop is never stopped. */
#define TAG      7

static struct loop *loop;
static struct loop_timer *guard, *turn;
static struct request_server *server;
static char *path, events[256];

static void on_guard_timeout(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", events);
}

static void on_turn_timer(void *data)
{
    loop_stop(loop);
}

static void record(const char *label, const char *line)
{
    snprintf(events + strlen(events), sizeof(events) - strlen(events), "%s(%s) ", label, line);
}

static void first(void *data, struct request *request, const char *line)
{
    record("first", line);
    request_set_tag(request, TAG);
    if (str_eq(line, "ping")) {
        request_reply(request, "done");
        loop_stop(loop);
    }
}

static int set_up(void **state)
{
    events[0] = '\0';
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int listen_in_scratch(void **state)
{
    loop = loop_new();
    guard = loop_timer_new(loop, on_guard_timeout, nullptr);
    turn = loop_timer_new(loop, on_turn_timer, nullptr);
    if (scratch_make(state))
        return -1;
    path = xasprintf("%s/sock", scratch_dir);
    return request_server_open(loop, path, first, nullptr, &server);
}

static int connect_client(const char *text)
{
    int fd = fd_unix_connect(path);

    assert_true(fd >= 0);
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
    return fd;
}

static void fragmented_request_is_served_and_trailing_data_ignored(void **state)
{
    int fd = connect_client("pi");
    char reply[8] = "";

    assert_int_equal(send(fd, "ng\nmore\n", 8, MSG_NOSIGNAL), 8);
    loop_run(loop);
    assert_string_equal(events, "first(ping) ");
    assert_int_equal(recv(fd, reply, sizeof(reply) - 1, 0), 5);
    assert_string_equal(reply, "done\n");
    close(fd);
}

static void pending_request_is_dropped_on_extra_data(void **state)
{
    int fd = connect_client("query\n"), other;

    other = connect_client("ping\n");
    loop_run(loop);
    close(other);
    assert_non_null(request_find(server, TAG));
    assert_int_equal(send(fd, "more\n", 5, MSG_NOSIGNAL), 5);
    other = connect_client("ping\n");
    loop_run(loop);
    assert_string_equal(events, "first(query) first(ping) first(ping) ");
    assert_null(request_find(server, TAG));
    close(fd);
    close(other);
}

static void idle_clients_do_not_block_others(void **state)
{
    int silent[20], fd;

    for (size_t i = 0; i < ARRAY_SIZE(silent); i++) {
        silent[i] = fd_unix_connect(path);
        if (silent[i] < 0) { /* The listen backlog is full. */
            assert_int_equal(silent[i], -EAGAIN);
            loop_timer_start(turn, 1);
            loop_run(loop);
            silent[i] = fd_unix_connect(path);
            assert_true(silent[i] >= 0);
        }
    }
    loop_timer_start(turn, 1);
    loop_run(loop);
    fd = connect_client("ping\n");
    loop_run(loop);
    assert_string_equal(events, "first(ping) ");
    close(fd);
    for (size_t i = 0; i < ARRAY_SIZE(silent); i++)
        close(silent[i]);
}

/* Misses the first ping while it uses the CPU, and answers the second. */
static void answer_second_ping(int listener)
{
    struct pollfd pending = {.fd = listener, .events = POLLIN};
    char request[16];

    scratch_forget();
    alarm(GUARD_MS / 1000);
    for (int i = 0; i < 2; i++) {
        while (poll(&pending, 1, 0) < 1)
            continue;

        int fd = accept(listener, nullptr, nullptr);

        if (i == 1 && recv(fd, request, sizeof(request), 0) > 0)
            (void)send(fd, "done\n", strlen("done\n"), MSG_NOSIGNAL);
    }
    _exit(0);
}

static void busy_helper_gets_a_second_ping(void **state)
{
    struct ocf_context context = {
        .agent = "redis", .run_dir = scratch_dir, .deadline = deadline_in(GUARD_MS)};
    cleanup_free char *socket_path = helper_path(&context, "sock");
    cleanup_free char *process_path = helper_path(&context, "process");
    cleanup_close int listener = fd_unix_listen(socket_path, 2);
    char line[REQUEST_LINE_SIZE];
    struct proc_id id;
    pid_t pid = fork();

    assert_true(listener >= 0 && pid >= 0);
    if (!pid)
        answer_second_ping(listener);
    assert_int_equal(proc_identify(pid, &id), 0);
    assert_int_equal(proc_save(process_path, &id), 0);

    bool responds = helper_ping(&context, line);

    kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    unlink(socket_path);
    assert_true(responds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(fragmented_request_is_served_and_trailing_data_ignored, set_up),
        cmocka_unit_test_setup(pending_request_is_dropped_on_extra_data, set_up),
        cmocka_unit_test_setup(idle_clients_do_not_block_others, set_up),
        cmocka_unit_test(busy_helper_gets_a_second_ping),
    };
    return cmocka_run_group_tests(tests, listen_in_scratch, scratch_remove);
}
