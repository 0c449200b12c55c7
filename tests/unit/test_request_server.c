// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Who asks a companion, and who talks on.
 */
#include "lib/loop/loop.h"

#include "lib/base/util.h"
#include "scratch.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define GUARD_MS 60000 /* a loop that nobody stops */
#define ASKS     7

static struct loop *loop;
static struct loop_timer *guard, *turn;
static struct request_server *callers;
static char *path, heard[256];

static void guard_passed(void *data)
{
    fail_msg("the loop was not stopped; so far: %s", heard);
}

static void turn_ends(void *data)
{
    loop_stop(loop);
}

static void note(const char *word, const char *line)
{
    snprintf(heard + strlen(heard), sizeof(heard) - strlen(heard), "%s(%s) ", word, line);
}

static void first(void *data, struct request *caller, const char *line)
{
    note("first", line);
    request_set_tag(caller, ASKS);
    if (str_eq(line, "answer me")) {
        request_reply(caller, "done");
        loop_stop(loop);
    }
}

static int begin(void **state)
{
    heard[0] = '\0';
    loop_timer_start(guard, GUARD_MS);
    return 0;
}

static int listen_in_scratch(void **state)
{
    loop = loop_new();
    guard = loop_timer_new(loop, guard_passed, NULL);
    turn = loop_timer_new(loop, turn_ends, NULL);
    if (scratch_make(state))
        return -1;
    path = xasprintf("%s/sock", scratch_dir);
    return request_server_open(loop, path, first, NULL, &callers);
}

static int call(const char *text)
{
    int fd = fd_unix_connect(path);

    assert_true(fd >= 0);
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
    return fd;
}

static void a_line_in_pieces_is_answered_and_what_follows_is_not_heard(void **state)
{
    int fd = call("ans");
    char answer[8] = "";

    assert_int_equal(send(fd, "wer me\nmore\n", 12, MSG_NOSIGNAL), 12);
    loop_run(loop);
    assert_string_equal(heard, "first(answer me) ");
    assert_int_equal(recv(fd, answer, sizeof(answer) - 1, 0), 5);
    assert_string_equal(answer, "done\n");
    close(fd);
}

static void one_that_waits_is_left_when_it_talks_on(void **state)
{
    int fd = call("ask\n"), other;

    other = call("answer me\n");
    loop_run(loop);
    close(other);
    assert_non_null(request_find(callers, ASKS));
    assert_int_equal(send(fd, "more\n", 5, MSG_NOSIGNAL), 5);
    other = call("answer me\n");
    loop_run(loop);
    assert_string_equal(heard, "first(ask) first(answer me) first(answer me) ");
    assert_null(request_find(callers, ASKS));
    close(fd);
    close(other);
}

static void who_says_nothing_keeps_nobody_out(void **state)
{
    int silent[20], fd;

    for (size_t i = 0; i < ARRAY_SIZE(silent); i++) {
        silent[i] = fd_unix_connect(path);
        if (silent[i] < 0) { /* as many as may wait to be let in */
            assert_int_equal(silent[i], -EAGAIN);
            loop_timer_start(turn, 1);
            loop_run(loop);
            silent[i] = fd_unix_connect(path);
            assert_true(silent[i] >= 0);
        }
    }
    loop_timer_start(turn, 1);
    loop_run(loop);
    fd = call("answer me\n");
    loop_run(loop);
    assert_string_equal(heard, "first(answer me) ");
    close(fd);
    for (size_t i = 0; i < ARRAY_SIZE(silent); i++)
        close(silent[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_line_in_pieces_is_answered_and_what_follows_is_not_heard, begin),
        cmocka_unit_test_setup(one_that_waits_is_left_when_it_talks_on, begin),
        cmocka_unit_test_setup(who_says_nothing_keeps_nobody_out, begin),
    };
    return cmocka_run_group_tests(tests, listen_in_scratch, scratch_remove);
}
