// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the passes of the writer against a scripted HAProxy.
 */
#define haproxy_request            scripted_request
#define sessions_reset_old_workers record_sweep
#include "agents/haproxy/watch/writer.c"

#include "haproxy_samples.h"
#include "scratch.h"

#define ROW(backend, n, port, status)                                                              \
    backend ",n" n "," status ",2,L7OK,192.0.2.1" n ":" port ",0,,,1\n"
#define WRITES(port, status)                                                                       \
    HEAD ROW("w", "2", port, status) ROW("w", "1", port, "MAINT") ROW("w", "3", port, "MAINT")
#define OWN ROW("own", "2", "6379", "UP")

static struct writer writer;
static struct route *const route = writer.routes.route;
static const char *servers; /* HAProxy shows these, whatever it is told. */
static int worker, commands, listings, sweeps;

int scripted_request(const char *socket_path, const char *request, struct deadline deadline,
                     char **reply)
{
    commands += str_starts(request, "set server ");
    listings += strstr(request, "show sess") != nullptr;
    *reply = xasprintf("\nPid: %d\n%s", worker, servers);
    return 0;
}

int record_sweep(const struct haproxy_server *server, const struct route *applied,
                 const char *finishing)
{
    sweeps++;
    return 0;
}

static int setup(void **state)
{
    static const struct ocf_context context = {.run_dir = scratch_dir};
    static const struct haproxy_params params = {.binary = "haproxy"};
    cleanup_free struct backends *backends =
        sample_backends("defaults w:primary-of:redis", nullptr);

    first_checks_clear(&writer.first_checks);
    memset(&writer, 0, sizeof(writer));
    writer.context = &context;
    writer.params = &params;
    writer.routes.count = 1;
    *route = sample_route();
    servers = WRITES("6379", "UP");
    worker = INT_MAX; /* No process has this ID. */
    commands = listings = sweeps = 0;
    return backends_save(scratch_dir, backends);
}

static void a_route_is_saved_but_not_applied_until_haproxy_shows_it(void **state)
{
    cleanup_free struct backends *saved = nullptr;

    route->state = ROUTE_DRAINING;
    assert_int_equal(writer_apply(&writer), -EAGAIN);
    assert_int_equal(writer.resource[0].applied.serial, 0);
    saved = backends_load(scratch_dir);
    assert_int_equal(route_table_find(&saved->routes, "redis")->state, ROUTE_DRAINING);
    servers = WRITES("6379", "MAINT");
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(writer.resource[0].applied.serial, route->serial);
}

static void a_slow_reload_delays_the_receipt_but_not_the_commands(void **state)
{
    cleanup_close int lock = backends_lock(scratch_dir, deadline_in(0));

    assert_true(lock >= 0);
    assert_int_equal(writer_apply(&writer), -ETIMEDOUT);
    assert_int_equal(writer.resource[0].applied.serial, 0);
    servers = WRITES("6379", "MAINT");
    assert_int_not_equal(writer_apply(&writer), 0);
    assert_true(commands > 0);
}

static void old_workers_are_examined_after_a_change_or_a_reload(void **state)
{
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 1);
    route->server[1].is_stale = true;
    assert_int_equal(writer_apply(&writer), 0);
    worker--;
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 3);
}

/* A node that is lost just after its handover would otherwise keep those clients forever. */
static void old_workers_are_examined_when_the_time_for_last_replies_is_over(void **state)
{
    route->server[1].is_stale = true;
    strcpy(writer.resource[0].finishing, "n1");
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 1);
    *writer.resource[0].finishing = '\0';
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 2);
}

/* The mode begins with an election, and counts as applied before that has ended. */
static void old_workers_are_examined_once_if_a_gate_appears_without_a_primary(void **state)
{
    route->state = ROUTE_NONE;
    servers = WRITES("6379", "MAINT");
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 0);
    route->gate_port = 16379;
    servers = WRITES("16379", "MAINT");
    assert_int_equal(writer_apply(&writer), 0);
    assert_true(writer.resource[0].is_gated);
    assert_int_equal(sweeps, 1);
    route->serial++;
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 1);
}

static void old_workers_of_a_standby_are_examined_too(void **state)
{
    route->state = ROUTE_NONE;
    route->is_standby = true;
    servers = HEAD;
    assert_int_equal(writer_apply(&writer), 0);
    route->server[1].is_stale = true;
    assert_int_equal(writer_apply(&writer), 0);
    assert_int_equal(sweeps, 2);
}

static void a_bypass_that_appears_in_synchronous_mode_is_ended(void **state)
{
    route->gate_port = 16379;
    servers = WRITES("16379", "UP");
    assert_int_equal(writer_apply(&writer), 0);
    assert_true(writer.resource[0].is_gated);
    servers = WRITES("16379", "UP") OWN;
    assert_int_equal(writer_apply(&writer), -EPERM);
}

static void a_bypass_that_predates_the_gate_is_only_reported(void **state)
{
    servers = WRITES("6379", "UP") OWN;
    assert_int_equal(writer_apply(&writer), 0);
    route->gate_port = 16379;
    servers = WRITES("16379", "UP") OWN;
    assert_int_equal(writer_apply(&writer), 0);
    assert_false(writer.resource[0].is_gated);
    assert_string_equal(writer.resource[0].own_backend, "own");
}

/* The requests of sessions.c are not scripted, and fail. */
static void a_promotion_in_own_backends_is_repeated_after_a_failure(void **state)
{
    strcpy(writer.resource[0].primary, "n1");
    servers = WRITES("6379", "UP") OWN ROW("own", "1", "6379", "DOWN");
    assert_int_equal(writer_apply(&writer), -ENOENT);
    assert_int_equal(writer_apply(&writer), -ENOENT);
    assert_int_equal(listings, 2);
    servers = WRITES("6379", "UP") OWN;
    assert_int_equal(writer_apply(&writer), 0);
    assert_string_equal(writer.resource[0].primary, "n2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_route_is_saved_but_not_applied_until_haproxy_shows_it, setup),
        cmocka_unit_test_setup(a_slow_reload_delays_the_receipt_but_not_the_commands, setup),
        cmocka_unit_test_setup(old_workers_are_examined_after_a_change_or_a_reload, setup),
        cmocka_unit_test_setup(old_workers_are_examined_when_the_time_for_last_replies_is_over,
                               setup),
        cmocka_unit_test_setup(old_workers_are_examined_once_if_a_gate_appears_without_a_primary,
                               setup),
        cmocka_unit_test_setup(old_workers_of_a_standby_are_examined_too, setup),
        cmocka_unit_test_setup(a_bypass_that_appears_in_synchronous_mode_is_ended, setup),
        cmocka_unit_test_setup(a_bypass_that_predates_the_gate_is_only_reported, setup),
        cmocka_unit_test_setup(a_promotion_in_own_backends_is_repeated_after_a_failure, setup),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
