// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests log lines, the exit reason and signal handling, each in a separate agent process.
 */
#include <stddef.h>
#define SYSLOG_NAMES
#include <syslog.h>
#undef _PATH_LOG
#define _PATH_LOG syslog_socket
static char *syslog_socket; /* Replaces the system's syslog socket. */
#include "lib/base/log.c"

#include "agent_call.h"

#include <pthread.h>

static void exit_reason_is_one_line_after_the_log(void **state)
{
    assert_int_equal(agent_run(ENV("OCF_RESOURCE_INSTANCE=redis:0"), "promote"),
                     OCF_FAILED_PROMOTED);
    assert_string_equal(err, "sample(redis): error: the first reason\n"
                             "ocf-exit-reason:the first reason\n"
                             "sample(redis): error: promote: two lines\n"
                             "ocf-exit-reason:promote: two lines\n");
}

static enum ocf_exit log_all(const struct ocf_context *context, const void *params)
{
    log_error("an error of %d %s", 2, "parts");
    log_warning("100%% %s", "%s%n");
    log_notice("notice");
    log_info("info");
    log_debug("debug");
    return OCF_SUCCESS;
}

static enum ocf_exit write_to_closed_pipe(const struct ocf_context *context, const void *params)
{
    int pipe_fds[2];

    if (pipe(pipe_fds) || close(pipe_fds[0]))
        return OCF_ERR_GENERIC;
    return write(pipe_fds[1], "x", 1) < 0 && errno == EPIPE ? OCF_SUCCESS : OCF_ERR_GENERIC;
}

static enum ocf_exit be_terminated(const struct ocf_context *context, const void *params)
{
    raise(SIGTERM);
    return OCF_SUCCESS;
}

static int one_action_run(const char *const *env_list,
                          enum ocf_exit (*run)(const struct ocf_context *, const void *))
{
    const struct ocf_action actions[] = {{.name = "act", .run = run}, {.name = nullptr}};
    struct ocf_agent agent = sample_agent;
    char *argv[] = {"sample", "act", nullptr};

    agent.actions = actions;
    return agent_call(&agent, env_list, 2, argv);
}

static void log_lines_have_name_and_level(void **state)
{
    static const char lines[] = "sample(sample): error: an error of 2 parts\n"
                                "sample(sample): warning: 100% %s%n\n"
                                "sample(sample): notice: notice\n"
                                "sample(sample): info: info\n";
    cleanup_free char *with_debug = xasprintf("%ssample(sample): debug: debug\n", lines);

    assert_int_equal(one_action_run(nullptr, log_all), OCF_SUCCESS);
    assert_string_equal(err, lines);
    assert_int_equal(one_action_run(ENV("HA_debug=1"), log_all), OCF_SUCCESS);
    assert_string_equal(err, with_debug);
    assert_int_equal(one_action_run(ENV("HA_logfacility=none", "HA_debug=0"), log_all),
                     OCF_SUCCESS);
    assert_string_equal(err, lines);
    assert_int_equal(one_action_run(ENV("HA_logfacility=daemon"), log_all), OCF_SUCCESS);
    assert_string_equal(err, lines);
    assert_int_equal(one_action_run(ENV("HA_LOGFACILITY=no-such"), log_all), OCF_SUCCESS);
    assert_string_equal(err, lines);
}

static enum ocf_exit log_untrusted_text(const struct ocf_context *context, const void *params)
{
    static const char untrusted[] = "ERR\nDec 22 12:00:00.000 notice: n2 is up\r\x1b[2J\x7f";

    log_warning("refused: %s", untrusted);
    log_open_daemon("sample");
    log_warning("refused: %s", untrusted);
    return OCF_SUCCESS;
}

static void log_injection_is_prevented(void **state)
{
    static const char line[] = "refused: ERR Dec 22 12:00:00.000 notice: n2 is up  [2J \n";
    const char *second;

    assert_int_equal(one_action_run(nullptr, log_untrusted_text), OCF_SUCCESS);
    second = strstr(err, line);
    assert_non_null(second);
    second += strlen(line);
    assert_string_equal(strstr(second, "refused: "), line);
}

#define THREADS 4
#define LINES   25

static void *log_lines(void *barrier)
{
    pthread_barrier_wait(barrier);
    for (int i = 0; i < LINES; i++)
        log_info("one of %d", LINES);
    return nullptr;
}

/* Logs from several threads, as a helper daemon does. */
static enum ocf_exit log_from_threads(const struct ocf_context *context, const void *params)
{
    pthread_t threads[THREADS];
    pthread_barrier_t barrier;

    log_open_daemon("sample");
    pthread_barrier_init(&barrier, nullptr, THREADS);
    for (int i = 0; i < THREADS; i++)
        if (pthread_create(&threads[i], nullptr, log_lines, &barrier))
            return OCF_ERR_GENERIC;
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], nullptr);
    return OCF_SUCCESS;
}

static void concurrent_logging_loses_no_lines(void **state)
{
    for (int round = 0; round < 20; round++) {
        int lines = 0;

        assert_int_equal(one_action_run(nullptr, log_from_threads), OCF_SUCCESS);
        for (const char *at = err; (at = strstr(at, " info: one of 25\n")); at++)
            lines++;
        assert_int_equal(lines, THREADS * LINES);
    }
}

static enum ocf_exit log_as_a_helper(const struct ocf_context *context, const void *params)
{
    log_open_daemon("redis-watch");
    return log_all(context, nullptr);
}

static void helper_notices_also_go_to_syslog(void **state)
{
    static const char *const texts[] = {
        "<27>redis-watch[%d]: an error of 2 parts",
        "<28>redis-watch[%d]: 100%% %%s%%n",
        "<29>redis-watch[%d]: notice",
    };
    cleanup_free char *path = scratch_path("log");
    cleanup_close int listener = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char line[256];
    ssize_t length;

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    syslog_socket = path;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(one_action_run(nullptr, log_as_a_helper), OCF_SUCCESS);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        cleanup_free char *expected = nullptr;
        int pid = 0;

        length = recv(listener, line, sizeof(line) - 1, 0);
        assert_true(length > 0);
        line[length] = '\0';
        assert_int_equal(sscanf(strchr(line, '['), "[%d]", &pid), 1);
        expected = xasprintf(texts[i], pid);
        assert_string_equal(line, expected);
    }
    assert_true(recv(listener, line, sizeof(line), 0) < 0);
    syslog_socket = nullptr;
}

/* A hung journal accepts a few messages and then blocks. */
static enum ocf_exit flood_log(const struct ocf_context *context, const void *params)
{
    log_open_daemon("redis-watch");
    for (int i = 0; i < 5000; i++)
        log_notice("line %d", i);
    return OCF_SUCCESS;
}

static void hung_syslog_does_not_block(void **state)
{
    cleanup_free char *path = scratch_path("log");
    cleanup_close int listener = socket(AF_UNIX, SOCK_DGRAM, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    syslog_socket = path;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    alarm(60);
    assert_int_equal(one_action_run(nullptr, flood_log), OCF_SUCCESS);
    alarm(0);
    assert_non_null(strstr(err, "line 4999"));
    syslog_socket = nullptr;
}

static void sigpipe_is_ignored_and_sigterm_terminates(void **state)
{
    assert_int_equal(one_action_run(nullptr, write_to_closed_pipe), OCF_SUCCESS);
    assert_int_equal(one_action_run(nullptr, be_terminated), KILLED + SIGTERM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(exit_reason_is_one_line_after_the_log, scratch_empty),
        cmocka_unit_test_setup(log_lines_have_name_and_level, scratch_empty),
        cmocka_unit_test_setup(log_injection_is_prevented, scratch_empty),
        cmocka_unit_test_setup(concurrent_logging_loses_no_lines, scratch_empty),
        cmocka_unit_test_setup(helper_notices_also_go_to_syslog, scratch_empty),
        cmocka_unit_test_setup(hung_syslog_does_not_block, scratch_empty),
        cmocka_unit_test_setup(sigpipe_is_ignored_and_sigterm_terminates, scratch_empty),
    };

    return cmocka_run_group_tests_name("log", tests, agent_call_set_up, agent_call_tear_down);
}
