// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests ocf_main() as Pacemaker and ocf-tester call it. Each test runs the sample agent in a child
 * process with a given environment, and checks its exit code, output and directories.
 */
#include "agent_call.h"

#define NOBODY 65534

static bool directory_exists(const char *name)
{
    cleanup_free char *path = scratch_path(name);

    return access(path, F_OK) == 0;
}

static void missing_action_prints_usage_and_exits_2(void **state)
{
    char *name_only[] = {"sample", nullptr};
    char *nothing[] = {nullptr};

    assert_int_equal(agent_call(&sample_agent, nullptr, 1, name_only), OCF_ERR_ARGS);
    assert_contains(err, "usage: sample {start|stop|monitor|promote|reload-agent|validate-all|"
                         "meta-data|usage}\n");
    assert_string_equal(out, "");
    assert_int_equal(agent_call(&sample_agent, nullptr, 0, nothing), OCF_ERR_ARGS);
    assert_int_equal(agent_call(&sample_agent, nullptr, 0, nullptr), OCF_ERR_ARGS);
    assert_int_equal(agent_call(&sample_agent, nullptr, 2, name_only), OCF_ERR_ARGS);
}

static void unknown_action_prints_usage_and_exits_3(void **state)
{
    static const char *const names[] = {"star", "starts", "START", " start", "", "notify", nullptr};

    for (size_t i = 0; names[i]; i++) {
        assert_int_equal(agent_run(nullptr, names[i]), OCF_ERR_UNIMPLEMENTED);
        assert_contains(err, "usage: sample {");
        assert_string_equal(out, "");
    }
}

static void extra_arguments_are_ignored(void **state)
{
    char *argv[] = {"sample", "stop", "stop", "please", nullptr};

    assert_int_equal(agent_call(&sample_agent, nullptr, 4, argv), OCF_SUCCESS);
}

static int run_as_nobody(const char *const *env_list, const char *action)
{
    char *argv[] = {"sample", (char *)action, nullptr};
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        child_prepare(env_list);
        if (geteuid() == 0 && (setgid(NOBODY) || setuid(NOBODY)))
            _exit(98);
        run_root = state_root = "/proc/cannot-be-created";
        exit(ocf_main(&sample_agent, 2, argv));
    }
    return child_wait(pid);
}

static void documentation_needs_no_environment_or_root(void **state)
{
    const char *const *bad =
        ENV("OCF_RESOURCE_INSTANCE=a/b", "OCF_RESKEY_port=x", "OCF_RESKEY_CRM_meta_timeout=soon");

    assert_int_equal(run_as_nobody(bad, "meta-data"), OCF_SUCCESS);
    assert_contains(out, "<resource-agent name=\"sample\"");
    assert_string_equal(err, "");
    assert_int_equal(run_as_nobody(bad, "usage"), OCF_SUCCESS);
    assert_contains(out, "usage: sample {");
    assert_string_equal(err, "");
    assert_int_equal(run_as_nobody(bad, "man"), OCF_SUCCESS);
    assert_contains(out, ".TH OCF_REDIS\\-HA_SAMPLE 7");
    assert_string_equal(err, "");
}

static void printing_to_a_full_disk_fails(void **state)
{
    char *argv[] = {"sample", "meta-data", nullptr};
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        redirect(STDERR_FILENO, "err");
        if (!freopen("/dev/full", "w", stdout))
            _exit(97);
        _exit(ocf_main(&sample_agent, 2, argv)); /* exit() would try to flush the output again. */
    }
    assert_int_equal(child_wait(pid), OCF_ERR_GENERIC);
    assert_contains(err,
                    "ocf-exit-reason:cannot write to standard output: No space left on device\n");
}

static void unprivileged_user_can_validate_but_not_start(void **state)
{
    assert_int_equal(run_as_nobody(ENV("OCF_RESKEY_port=7"), "validate-all"), OCF_SUCCESS);
    assert_int_equal(run_as_nobody(ENV("OCF_RESKEY_port=x"), "validate-all"), OCF_ERR_CONFIGURED);
    assert_int_not_equal(run_as_nobody(nullptr, "start"), OCF_SUCCESS);
    assert_contains(err, "ocf-exit-reason:cannot create /proc/cannot-be-created/sample/sample: ");
    /* Stops and probes continue without the directories. */
    assert_int_equal(run_as_nobody(nullptr, "stop"), OCF_SUCCESS);
    assert_int_equal(run_as_nobody(ENV("OCF_RESKEY_CRM_meta_interval=0"), "monitor"), OCF_SUCCESS);
}

static void validation_creates_no_directory(void **state)
{
    assert_int_equal(agent_run(ENV("OCF_RESKEY_port=7"), "validate-all"), OCF_SUCCESS);
    assert_false(directory_exists("run"));
    assert_false(directory_exists("state"));
}

static void instance_has_no_clone_number(void **state)
{
    assert_int_equal(agent_run(ENV("OCF_RESOURCE_INSTANCE=redis:12"), "start"), OCF_SUCCESS);
    assert_contains(out, " instance=redis node=");
    assert_int_equal(agent_run(ENV("OCF_RESOURCE_INSTANCE=my-redis"), "start"), OCF_SUCCESS);
    assert_contains(out, " instance=my-redis node=");
    assert_int_equal(agent_run(nullptr, "start"), OCF_SUCCESS);
    assert_contains(out, " instance=sample node=");
}

static void invalid_instance_name_is_rejected(void **state)
{
    static const char *const bad[] = {"a/b", "/a", "..", ".", "", ":0", "..:0", nullptr};

    for (size_t i = 0; bad[i]; i++) {
        cleanup_free char *variable = xasprintf("OCF_RESOURCE_INSTANCE=%s", bad[i]);

        assert_int_equal(agent_run(ENV(variable), "stop"), OCF_ERR_ARGS);
        assert_contains(err, "ocf-exit-reason:OCF_RESOURCE_INSTANCE: \"");
        assert_string_equal(out, "");
    }
    assert_false(directory_exists("run"));
}

static void directories_are_private_to_root(void **state)
{
    cleanup_free char *run = scratch_path("run/sample/redis");
    cleanup_free char *persistent = scratch_path("state/sample/redis");
    cleanup_free char *parent = scratch_path("run/sample");
    cleanup_free char *expected = xasprintf("run_dir=%s state_dir=%s\n", run, persistent);
    struct stat st;

    assert_int_equal(agent_run(ENV("OCF_RESOURCE_INSTANCE=redis:0"), "start"), OCF_SUCCESS);
    assert_contains(out, expected);
    assert_int_equal(stat(run, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
    assert_int_equal(stat(parent, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
    assert_int_equal(stat(persistent, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
}

static void start_fails_if_a_directory_cannot_be_created(void **state)
{
    cleanup_free char *obstacle = scratch_path("state");

    assert_int_equal(file_write_atomic(obstacle, "", 0600), 0);
    assert_int_equal(agent_run(nullptr, "start"), OCF_ERR_GENERIC);
    assert_contains(err, "/state/sample/sample: Not a directory");
    assert_string_equal(out, "");
    assert_int_equal(agent_run(nullptr, "stop"), OCF_SUCCESS);
    assert_contains(out, "action=stop");
}

static void invalid_parameter_fails_starting_actions(void **state)
{
    const char *const *bad = ENV("OCF_RESKEY_port=abc", "OCF_RESKEY_tls=perhaps");
    const char *const *probe = ENV("OCF_RESKEY_port=abc", "OCF_RESKEY_drain=5");
    static const char *const refused[] = {"start", "promote", "validate-all", nullptr};

    for (size_t i = 0; refused[i]; i++) {
        assert_int_equal(agent_run(bad, refused[i]), OCF_ERR_CONFIGURED);
        assert_contains(err, "\nocf-exit-reason:port: \"abc\" is not valid; expected 1 to 65535\n");
        assert_string_equal(out, "");
    }
    assert_false(directory_exists("run")); /* Nothing was created. */
    assert_int_equal(agent_run(bad, "stop"), OCF_SUCCESS);
    assert_contains(out, "\nport=6379\n");
    assert_contains(err, "warning: stop continues despite an invalid parameter: port: \"abc\"");
    assert_null(strstr(err, "ocf-exit-reason"));
    assert_int_equal(agent_run(probe, "monitor"), OCF_SUCCESS);
    assert_contains(out, "\nport=6379\n");
    assert_contains(out, "\ndrain=5\n");
}

static void invalid_reloadable_parameter_is_a_local_error(void **state)
{
    const char *const *bad = ENV("OCF_RESKEY_down_after=soon", "OCF_RESKEY_tls=");
    const char *const *two_errors = ENV("OCF_RESKEY_down_after=soon", "OCF_RESKEY_tls=perhaps");

    assert_int_equal(agent_run(bad, "start"), OCF_ERR_ARGS);
    assert_contains(err, "\nocf-exit-reason:down_after: \"soon\" is not valid; expected ");
    assert_string_equal(out, "");
    assert_int_equal(agent_run(two_errors, "start"), OCF_ERR_CONFIGURED);
    assert_int_equal(agent_run(bad, "stop"), OCF_SUCCESS);
    assert_contains(out, " valid=0 reloadable=1\n");
    assert_int_equal(agent_run(two_errors, "stop"), OCF_SUCCESS);
    assert_contains(out, " valid=0 reloadable=0\n");
    assert_int_equal(agent_run(nullptr, "stop"), OCF_SUCCESS);
    assert_contains(out, " valid=1 reloadable=1\n");
}

static void invalid_parameter_does_not_stop_a_running_server(void **state)
{
    static const char reload[] = "\nocf-exit-reason:not reloaded, previous settings remain: "
                                 "port: \"abc\" is not valid; expected 1 to 65535\n";
    static const char monitor[] =
        "\nocf-exit-reason:port: \"abc\" is not valid; expected 1 to 65535\n";
    const char *const *bad = ENV("OCF_RESKEY_port=abc", "OCF_RESKEY_CRM_meta_interval=3000");
    const char *const *promoted = ENV("OCF_RESKEY_port=abc", "OCF_RESKEY_CRM_meta_interval=3000",
                                      "OCF_RESKEY_token=promoted");
    const char *const *failed =
        ENV("OCF_RESKEY_port=abc", "OCF_RESKEY_CRM_meta_interval=3000", "OCF_RESKEY_token=failed");

    assert_int_equal(agent_run(bad, "reload-agent"), OCF_SUCCESS);
    assert_contains(err, reload);
    assert_string_equal(out, ""); /* The action did not run. */
    assert_int_equal(agent_run(bad, "monitor"), OCF_DEGRADED);
    assert_contains(out, "\nport=6379\n");
    assert_contains(err, monitor);
    assert_int_equal(agent_run(promoted, "monitor"), OCF_DEGRADED_PROMOTED);
    assert_contains(err, monitor);
    assert_int_equal(agent_run(failed, "monitor"), OCF_ERR_GENERIC);
    assert_null(strstr(err, monitor)); /* The failure takes precedence. */
}

static void valid_parameters_reach_the_action(void **state)
{
    assert_int_equal(
        agent_run(ENV("OCF_RESKEY_port=7000", "OCF_RESKEY_config=/etc/sample.conf",
                      "OCF_RESKEY_down_after=3s", "OCF_RESKEY_tls=yes", "OCF_RESKEY_token="),
                  "start"),
        OCF_SUCCESS);
    assert_contains(out, "\nconfig=/etc/sample.conf\ntoken=\nport=7000\ndown_after=3000\n");
    assert_contains(out, "\ntls=true\n");
    assert_string_equal(err, "");
}

static void context_reflects_the_environment(void **state)
{
    /* A monitor without an interval is a probe. */
    assert_int_equal(agent_run(nullptr, "monitor"), OCF_SUCCESS);
    assert_contains(out, "action=monitor instance=sample node=none cluster=0 clone=0 promotable=0 "
                         "probe=1 interval=0 level=0\n");
    assert_int_equal(agent_run(ENV("OCF_RESKEY_CRM_meta_interval=0"), "monitor"), OCF_SUCCESS);
    assert_contains(out, " probe=1 interval=0 ");
    assert_int_equal(agent_run(ENV("OCF_RESKEY_CRM_meta_interval=0"), "start"), OCF_SUCCESS);
    assert_contains(out, " probe=0 interval=0 ");
}

/* This is how `crm_resource --force-...` calls an agent. */
static void cluster_context_is_restored_for_forced_actions(void **state)
{
    assert_int_equal(agent_run(ENV("OCF_RESKEY_CRM_meta_on_node=n1", "OCF_RESKEY_CRM_meta_clone=2",
                                   "OCF_RESKEY_CRM_meta_promotable=True",
                                   "OCF_RESKEY_CRM_meta_interval=3000", "OCF_CHECK_LEVEL=10"),
                               "monitor"),
                     OCF_SUCCESS);
    assert_contains(out,
                    "action=monitor instance=sample node=n1 cluster=1 clone=1 promotable=1 probe=0 "
                    "interval=3000 level=10\n");
    assert_int_equal(agent_run(nullptr, "start"), OCF_SUCCESS);
    assert_contains(out, "action=start instance=sample node=n1 cluster=1 clone=1 promotable=1 ");
}

static void invalid_numeric_variable_is_logged(void **state)
{
    assert_int_equal(agent_run(ENV("OCF_CHECK_LEVEL=deep", "OCF_RESKEY_CRM_meta_interval=-1",
                                   "OCF_RESKEY_CRM_meta_timeout=0"),
                               "monitor"),
                     OCF_SUCCESS);
    assert_contains(out, " interval=0 level=0\n");
    assert_contains(err, "OCF_CHECK_LEVEL: \"deep\" is not valid and is ignored");
    assert_contains(err, "OCF_RESKEY_CRM_meta_interval: \"-1\" is not valid and is ignored");
    assert_contains(err, "OCF_RESKEY_CRM_meta_timeout: \"0\" is not valid and is ignored");
}

static void promotable_is_read_as_pacemaker_does(void **state)
{
    static const struct {
        const char *variable, *expected;
    } cases[] = {
        {"OCF_RESKEY_CRM_meta_promotable=true", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_promotable=YES", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_promotable=y", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_promotable=on", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_promotable=1", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_promotable=false", " promotable=0 "},
        {"OCF_RESKEY_CRM_meta_promotable=0", " promotable=0 "},
        {"OCF_RESKEY_CRM_meta_promotable=2", " promotable=0 "},
        {"OCF_RESKEY_CRM_meta_promotable=", " promotable=0 "},
        {"OCF_RESKEY_CRM_meta_promoted_max=1", " promotable=1 "},
        {"OCF_RESKEY_CRM_meta_master_max=1", " promotable=1 "},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(agent_run(ENV(cases[i].variable), "start"), OCF_SUCCESS);
        assert_contains(out, cases[i].expected);
    }
}

static void margin_is_a_tenth_within_bounds(void **state)
{
    static const int64_t cases[][2] = {
        {20000, 2000}, {10000, 1000}, {120000, 2000}, {1500, 200}, {300, 150}, {1, 0},
    };
    struct ocf_context context = {.agent = nullptr};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
        assert_int_equal(margin_ms(cases[i][0]), cases[i][1]);
    assert_int_equal(setenv("OCF_RESKEY_CRM_meta_timeout", "3600000", 1), 0);
    read_context(&context, &sample_agent, "start");
    assert_int_equal(unsetenv("OCF_RESKEY_CRM_meta_timeout"), 0);
    assert_true(deadline_left_ms(context.deadline) <= 3598000);
    assert_true(deadline_left_ms(context.deadline) > 20000); /* The default timeout was not used. */
    read_context(&context, &sample_agent, "start");
    assert_true(deadline_left_ms(context.deadline) <= 18000);
    assert_false(deadline_passed(context.deadline));
}

static void transient_errors_map_to_generic_failure(void **state)
{
    static const int missing[] = {EAGAIN, EIO, ENFILE, ENOMEM, ENOTCONN, ETIMEDOUT, ESTALE, ENOSPC};

    for (size_t i = 0; i < ARRAY_SIZE(missing); i++)
        assert_int_equal(ocf_exit_from_errno(-missing[i]), OCF_ERR_GENERIC);
    assert_int_equal(ocf_exit_from_errno(-ENOENT), OCF_ERR_INSTALLED);
    assert_int_equal(ocf_exit_from_errno(-EACCES), OCF_ERR_ARGS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(missing_action_prints_usage_and_exits_2, scratch_empty),
        cmocka_unit_test_setup(unknown_action_prints_usage_and_exits_3, scratch_empty),
        cmocka_unit_test_setup(extra_arguments_are_ignored, scratch_empty),
        cmocka_unit_test_setup(documentation_needs_no_environment_or_root, scratch_empty),
        cmocka_unit_test_setup(printing_to_a_full_disk_fails, scratch_empty),
        cmocka_unit_test_setup(unprivileged_user_can_validate_but_not_start, scratch_empty),
        cmocka_unit_test_setup(validation_creates_no_directory, scratch_empty),
        cmocka_unit_test_setup(instance_has_no_clone_number, scratch_empty),
        cmocka_unit_test_setup(invalid_instance_name_is_rejected, scratch_empty),
        cmocka_unit_test_setup(directories_are_private_to_root, scratch_empty),
        cmocka_unit_test_setup(start_fails_if_a_directory_cannot_be_created, scratch_empty),
        cmocka_unit_test_setup(invalid_parameter_fails_starting_actions, scratch_empty),
        cmocka_unit_test_setup(invalid_reloadable_parameter_is_a_local_error, scratch_empty),
        cmocka_unit_test_setup(invalid_parameter_does_not_stop_a_running_server, scratch_empty),
        cmocka_unit_test_setup(valid_parameters_reach_the_action, scratch_empty),
        cmocka_unit_test_setup(context_reflects_the_environment, scratch_empty),
        cmocka_unit_test_setup(cluster_context_is_restored_for_forced_actions, scratch_empty),
        cmocka_unit_test_setup(invalid_numeric_variable_is_logged, scratch_empty),
        cmocka_unit_test_setup(promotable_is_read_as_pacemaker_does, scratch_empty),
        cmocka_unit_test(margin_is_a_tenth_within_bounds),
        cmocka_unit_test(transient_errors_map_to_generic_failure),
    };

    return cmocka_run_group_tests_name("ocf", tests, agent_call_set_up, agent_call_tear_down);
}
