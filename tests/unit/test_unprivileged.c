// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests calls to an unprivileged program, which is this one if its standard input is a socket and
 * it has no other environment than the minimal one.
 */
#include "lib/process/unprivileged.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define MARKER "RHA_TEST_SECRET"

static struct unprivileged child;

/* Sends a size and a text as they are, as a program that was taken over could. */
static void send_raw(uint32_t size, const char *text)
{
    if (write(STDIN_FILENO, &size, sizeof(size)) < 0 || write(STDIN_FILENO, text, strlen(text)) < 0)
        _exit(1);
    pause();
}

static void handle(const struct strlist *request, struct strlist *reply)
{
    const char *command = request->item[0];

    if (str_eq(command, "exit"))
        _exit(0);
    if (str_eq(command, "hang"))
        send_raw(2, "x");
    if (str_eq(command, "oversize"))
        send_raw(UNPRIVILEGED_REPLY_MAX + 1, "");
    if (str_eq(command, "escape"))
        send_raw(4, "\x1b[2J");
    strlist_add(reply, xasprintf("%s root=%d secret=%d", command, !geteuid(), !!getenv(MARKER)));
}

static int call(const char *command, struct deadline deadline)
{
    cleanup_strlist struct strlist request = {}, reply = {};
    int rc;

    strlist_append(&request, command, nullptr);
    rc = unprivileged_call(&child, &request, deadline, &reply);
    assert_int_equal(reply.count, rc ? 0 : 1);
    if (!rc)
        assert_string_equal(reply.item[0], "a?b root=0 secret=0");
    return rc;
}

static void one_process_serves_many_requests(void **state)
{
    pid_t pid;

    assert_int_equal(call("a\nb", test_deadline()), 0);
    pid = child.process.pid;
    assert_int_equal(call("a\nb", test_deadline()), 0);
    assert_int_equal(child.process.pid, pid);
}

static void assert_replaced_after(const char *command, struct deadline deadline, int error)
{
    struct proc_id process;

    assert_int_equal(call("a\nb", test_deadline()), 0);
    process = child.process;
    assert_int_equal(call(command, deadline), error);
    assert_int_equal(proc_wait_gone(&process, test_deadline()), 0);
}

static void a_program_that_misbehaves_is_killed_and_replaced(void **state)
{
    assert_replaced_after("exit", test_deadline(), -ECONNRESET);
    assert_replaced_after("oversize", test_deadline(), -EBADMSG);
    assert_replaced_after("escape", test_deadline(), -EBADMSG);
    assert_replaced_after("hang", deadline_in(50), -ETIMEDOUT);
}

static void a_program_that_was_killed_meanwhile_costs_no_request(void **state)
{
    assert_int_equal(call("a\nb", test_deadline()), 0);
    assert_int_equal(proc_terminate(&child.process, SIGKILL, 0, test_deadline()), 0);
    assert_int_equal(call("a\nb", test_deadline()), 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_process_serves_many_requests),
        cmocka_unit_test(a_program_that_misbehaves_is_killed_and_replaced),
        cmocka_unit_test(a_program_that_was_killed_meanwhile_costs_no_request),
    };
    cleanup_free char *program = realpath(argv[0], nullptr);
    struct stat input;
    int failed;

    if (!getenv("PWD") && fstat(STDIN_FILENO, &input) == 0 && S_ISSOCK(input.st_mode))
        unprivileged_serve(handle);
    setenv(MARKER, "1", 1);
    child.program = program;
    failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    unprivileged_close(&child);
    return failed;
}
