// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the trial that `redis-ha password` gives to its edits of redis.conf, with a real server.
 */
#include "agents/cli/verbs/node/password.h"

#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/redis/conf_password.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define LOGIN "requirepass old-secret\nmasterauth old-secret\n"

static const char *real_server(void)
{
    return run_find_program(text_own(program_name("redis-server")));
}

/* This copy does not know MIGRATE. Like Redis 6.2, it therefore exits on CLIENT_RESTRICTIONS. */
static const char *old_server(void)
{
    const char *path = text_own(scratch_path("old-server"));
    cleanup_close int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0755);
    cleanup_free char *bytes = nullptr;
    struct stat status;

    assert_int_equal(stat(real_server(), &status) || fchmod(fd, 0755), 0);
    assert_int_equal(file_read(real_server(), (size_t)status.st_size, &bytes), 0);
    for (char *name; (name = memmem(bytes, (size_t)status.st_size, "migrate", sizeof("migrate")));)
        *name = 'x';
    assert_int_equal(write(fd, bytes, (size_t)status.st_size), status.st_size);
    return path;
}

static const char *no_parameter(const char *name, void *data)
{
    return nullptr;
}

/* Returns the objection to giving a file the administrator, or NULL. */
static const char *try_edit(const char *binary, const char *text, size_t size, bool restricts)
{
    const char *path = text_own(scratch_path("redis.conf")), *problem;
    struct ocf_context context = {.action = "validate-all",
                                  .instance = "redis",
                                  .run_dir = scratch_dir,
                                  .state_dir = scratch_dir,
                                  .deadline = test_deadline()};
    struct password_run run = {.owner = OWNER_ADMIN};
    struct redis_params *params = &run.node.redis_params;
    struct password_rules rules = {};
    cleanup_close int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    cleanup_free char *invalid = nullptr;

    if (geteuid() != 0)
        skip();
    assert_int_equal(write(fd, text, size), size);
    assert_int_equal(fchmod(fd, 0644) || chmod(scratch_dir, 0755), 0);
    assert_int_equal(params_parse(redis_param_table, params, no_parameter, nullptr, &invalid), 0);
    params->binary = binary;
    params->config = path;
    params->user = "nobody";
    redis_server_open(&run.node.server, &context, params);
    strlist_add(&rules.owner, redis_password_rule("new-secret"));
    strlist_add(&rules.monitor, redis_password_rule("monitor-secret"));
    problem = password_try_config(&run, "new-secret", &rules, restricts);
    strlist_wipe(&rules.owner);
    strlist_wipe(&rules.monitor);
    redis_server_close(&run.node.server);
    assert_memory_equal(text_own(scratch_text("redis.conf")), text, size);
    return problem;
}

static void assert_refusal(const char *problem, const char *cause)
{
    assert_non_null(problem);
    if (!strstr(problem, cause) || strstr(problem, "secret") || strstr(problem, "redis-ha-trial"))
        fail_msg("%s", problem);
}

static void accepted_edits(void **unused)
{
    assert_null(try_edit(real_server(), LOGIN, strlen(LOGIN), true));
    assert_null(try_edit(old_server(), LOGIN, strlen(LOGIN), false));
}

static void edit_that_the_server_rejects(void **unused)
{
    assert_refusal(try_edit(old_server(), LOGIN, strlen(LOGIN), true), "nknown command");
}

static void file_that_could_not_start_before(void **unused)
{
    static const char text[] = LOGIN "maxmemroy 1gb\n";

    assert_null(try_edit(real_server(), text, strlen(text), true));
}

static void node_without_a_server(void **unused)
{
    assert_null(try_edit("/nonexistent/redis-server", LOGIN, strlen(LOGIN), true));
}

static void nul_byte(void **unused)
{
    static const char text[] = LOGIN "# \0\n\nappendonly yes\n";

    assert_refusal(try_edit(real_server(), text, sizeof(text) - 1, false), "NUL byte");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(accepted_edits),
        cmocka_unit_test(edit_that_the_server_rejects),
        cmocka_unit_test(file_that_could_not_start_before),
        cmocka_unit_test(node_without_a_server),
        cmocka_unit_test(nul_byte),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
