// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the INFO parser with real servers in every role, with Valkey's output, and with malicious
 * input.
 */
#include "lib/redis/info.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

/* --- real servers --- */

static struct redis_info info_of(const char *socket)
{
    struct redis_endpoint endpoint = {.unix_path = socket};
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    cleanup_strlist struct strlist reply = {};
    struct redis_info info;

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(redis_command_info(client, test_deadline(), &reply), 0);
    assert_int_equal(redis_info_parse(reply.item[0], &info), 0);
    assert_true(info.is_sentinel || !redis_info_find_misread(reply.item[0]));
    return info;
}

static void run_command(const char *socket, const char *const *argv)
{
    struct redis_endpoint endpoint = {.unix_path = socket};
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(redis_command(client, test_deadline(), nullptr, argv), 0);
}

static void primary_is_parsed(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock");
    const char *const set[] = {"SET", "key", "value", nullptr};
    pid_t pid = redis_spawn(socket, "--replica-priority", "7", nullptr);
    struct redis_info info;

    run_command(socket, set);
    info = info_of(socket);
    assert_int_equal(info.role, REDIS_ROLE_PRIMARY);
    assert_int_equal(info.process_id, pid);
    assert_false(info.is_sentinel);
    assert_false(info.loading);
    assert_false(info.aof_enabled);
    assert_int_equal(strlen(info.run_id), 40);
    assert_int_equal(strlen(info.replid), 40);
    assert_true(info.offset >= 0);
    assert_true(info.replica_offset == -1);
    assert_int_equal(info.replica_count, 0);
    assert_string_equal(info.primary_host, "");
    assert_true(info.keys == 1);
    server_kill(pid);
}

static void client_errors_are_not_requested(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock");
    struct redis_endpoint endpoint = {.unix_path = socket};
    pid_t pid = redis_spawn(socket, nullptr);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    cleanup_strlist struct strlist reply = {};

    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(redis_command_args(client, test_deadline(), nullptr, "EVAL",
                                        "return redis.error_reply('job42 failed')", "0"),
                     -EREMOTEIO);
    assert_int_equal(redis_command_info(client, test_deadline(), &reply), 0);
    assert_null(strstr(reply.item[0], "job42"));
    assert_non_null(strstr(reply.item[0], "# Modules"));
    server_kill(pid);
}

static void out_of_memory_is_detected(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock");
    const char *const limit[] = {"CONFIG", "SET", "maxmemory", "100000", nullptr};
    const char *const evict[] = {"CONFIG", "SET", "maxmemory-policy", "allkeys-lru", nullptr};
    pid_t pid = redis_spawn(socket, nullptr);
    struct redis_info info = info_of(socket);

    assert_false(redis_info_is_out_of_memory(&info));
    run_command(socket, limit);
    info = info_of(socket);
    assert_true(redis_info_is_out_of_memory(&info));
    assert_int_equal(info.memory_limit, 100000);
    run_command(socket, evict);
    info = info_of(socket);
    assert_false(redis_info_is_out_of_memory(&info));
    server_kill(pid);
}

/* A paused or demoted cache can be above its limit, but would evict keys for the next write. */
static void a_cache_with_keys_to_evict_is_not_out_of_memory(void **state)
{
#define FULL_CACHE "used_memory:101\nmaxmemory:100\nmaxmemory_policy:volatile-lru\n"
    struct redis_info info;

    assert_int_equal(redis_info_parse(FULL_CACHE "db0:keys=9,expires=0,avg_ttl=0\n", &info), 0);
    assert_true(redis_info_is_out_of_memory(&info));
    assert_int_equal(redis_info_parse(FULL_CACHE "db0:keys=9,expires=5,avg_ttl=7\n", &info), 0);
    assert_false(redis_info_is_out_of_memory(&info));
}

static void replication_is_parsed_on_both_sides(void **state)
{
    cleanup_free char *first = scratch_path("a.sock"), *second = scratch_path("b.sock");
    cleanup_free char *port = xasprintf("%d", port_free()), *own = xasprintf("%d", port_free());
    const char *const detach[] = {"REPLICAOF", "127.0.0.1", "1", nullptr};
    const char *const set[] = {"SET", "key", "value", nullptr};
    pid_t primary = redis_spawn(first, "--port", port, "--appendonly", "yes", nullptr);
    pid_t replica = redis_spawn(second, "--port", own, "--replicaof", "127.0.0.1", port,
                                "--replica-priority", "7", nullptr);
    struct redis_info info;

    wait_for(info_of(second).link_up);
    run_command(first, set);
    wait_for(info_of(second).replica_offset == info_of(first).offset);
    info = info_of(second);
    assert_int_equal(info.role, REDIS_ROLE_REPLICA);
    assert_string_equal(info.primary_host, "127.0.0.1");
    assert_int_equal(info.primary_port, strtol(port, nullptr, 10));
    assert_false(info.sync_in_progress);
    assert_true(info.last_io_s >= 0);
    assert_true(info.link_down_s == -1);
    assert_string_equal(info.replid, info_of(first).replid);
    wait_for(info_of(first).replica_count == 1 && info_of(first).replicas[0].online);
    info = info_of(first);
    assert_true(info.aof_enabled && !info.aof_rewriting && !info.aof_rewrite_scheduled);
    assert_string_equal(info.aof_rewrite_status, "ok");
    assert_string_equal(info.aof_write_status, "ok");
    run_command(second, detach);
    wait_for(!info_of(second).link_up);
    assert_true(info_of(second).link_down_s >= 0);
    server_kill(replica);
    server_kill(primary);
}

/* The replica loads a full sync directly from the socket, and the sync is interrupted. */
static void replica_has_no_data_after_a_failed_full_sync(void **state)
{
    cleanup_free char *first = scratch_path("a.sock"), *second = scratch_path("b.sock");
    cleanup_free char *port = xasprintf("%d", port_free());
    const char *const flush[] = {"FLUSHALL", nullptr};
    const char *const fill[] = {"DEBUG", "POPULATE", "100000", nullptr};
    const char *const change_replid[] = {"DEBUG", "CHANGE-REPL-ID", nullptr};
    const char *const drop[] = {"CLIENT", "KILL", "TYPE", "replica", nullptr};
    const char *const promote[] = {"REPLICAOF", "NO", "ONE", nullptr};
    const char *const detach[] = {"REPLICAOF", "127.0.0.1", "1", nullptr};
    /* At 1 ms per key, the sync is still running when the primary is killed. */
    pid_t primary = redis_spawn(first, "--port", port, "--enable-debug-command", "yes",
                                "--shutdown-timeout", "0", "--repl-diskless-sync-delay", "0",
                                "--rdb-key-save-delay", "1000", nullptr);
    pid_t replica =
        redis_spawn(second, "--replicaof", "127.0.0.1", port, "--repl-diskless-load", "on-empty-db",
                    "--loading-process-events-interval-bytes", "1024", nullptr);
    struct redis_info info;

    wait_for(info_of(second).link_up);
    run_command(first, flush);
    wait_for(info_of(second).replica_offset == info_of(first).offset);
    info = info_of(second);
    assert_false(redis_info_has_no_data(&info));

    run_command(first, fill);
    run_command(first, change_replid);
    run_command(first, drop);
    wait_for(info_of(second).loading);
    kill(primary, SIGTERM);
    wait_for(!info_of(second).loading);
    info = info_of(second);
    assert_true(info.offset > 1);
    assert_true(redis_info_has_no_data(&info));

    run_command(second, promote);
    run_command(second, detach);
    info = info_of(second);
    assert_true(redis_info_has_no_data(&info));
    server_kill(replica);
    server_kill(primary);
}

static void missing_size_or_position_is_named(void **state)
{
    static const char *const names[] = {"aof_current_size",
                                        "aof_base_size",
                                        "aof_buffer_length",
                                        "aof_rewrite_scheduled",
                                        "repl_backlog_first_byte_offset",
                                        "master_last_io_seconds_ago"};
    cleanup_free char *socket = scratch_path("redis.sock"), *problem = nullptr;
    pid_t pid =
        redis_spawn(socket, "--appendonly", "yes", "--replicaof", "127.0.0.1", "1", nullptr);
    struct redis_endpoint endpoint = {.unix_path = socket};
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist reply = {};

    wait_for(info_of(socket).aof_enabled);
    assert_int_equal(redis_client_open(&endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(redis_command_info(client, test_deadline(), &reply), 0);
    server_kill(pid);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        cleanup_free char *text = xstrdup(reply.item[0]);

        *strstr(text, names[i]) = '_';
        assert_true(str_eq(redis_info_find_misread(text), names[i]));
    }
}

static void loading_is_detected(void **state)
{
    cleanup_free char *socket = scratch_path("redis.sock");
    const char *const fill[] = {"DEBUG", "POPULATE", "5000", nullptr};
    const char *const save[] = {"SAVE", nullptr};
    pid_t pid = redis_spawn(socket, "--enable-debug-command", "yes", nullptr);

    run_command(socket, fill);
    run_command(socket, save);
    server_kill(pid);
    /* At 10 ms per key, loading outlasts the test's queries. */
    pid = redis_spawn(socket, "--key-load-delay", "10000",
                      "--loading-process-events-interval-bytes", "1024", nullptr);
    assert_true(info_of(socket).loading);
    assert_int_equal(info_of(socket).role, REDIS_ROLE_PRIMARY);
    server_kill(pid);
}

static void sentinel_is_detected(void **state)
{
    cleanup_free char *config = scratch_path("sentinel.conf"), *socket = scratch_path("s.sock");
    cleanup_free char *text = xasprintf("port 0\nunixsocket %s\ndir %s\n", socket, scratch_dir);
    const char *const argv[] = {"redis-sentinel", config, nullptr};
    struct redis_endpoint endpoint = {.unix_path = socket};
    pid_t pid;

    assert_int_equal(file_write_atomic(config, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(redis_responds(&endpoint));
    assert_true(info_of(socket).is_sentinel);
    assert_int_equal(info_of(socket).role, REDIS_ROLE_UNKNOWN);
    assert_int_equal(info_of(socket).process_id, pid);
    server_kill(pid);
}

/* --- fixed input --- */

static void valkey_server_mode_is_parsed(void **state)
{
    struct redis_info info;

    assert_int_equal(redis_info_parse("redis_version:7.2.4\r\nserver_mode:sentinel\r\n", &info), 0);
    assert_true(info.is_sentinel);
    assert_int_equal(redis_info_parse("redis_version:7.0.15\nredis_mode:standalone\n", &info), 0);
    assert_false(info.is_sentinel);
}

static void missing_fields_keep_their_defaults(void **state)
{
    struct redis_info info;

    assert_int_equal(redis_info_parse("role:master\n", &info), 0);
    assert_true(info.offset == -1 && info.replica_offset == -1);
    assert_true(info.link_down_s == -1 && info.last_io_s == -1);
    assert_int_equal(info.process_id, 0);
    assert_int_equal(redis_info_parse("role:sleeping\nloading:0\n", &info), 0);
    assert_int_equal(info.role, REDIS_ROLE_UNKNOWN);
}

static void other_text_is_rejected(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "\r\n\r\n",
                                      "# Server\r\n",
                                      "PONG\r\n",
                                      "HTTP/1.1 400 Bad Request\r\nserver: x\r\n",
                                      ":\n::\nrole\nrole:\n",
                                      "role:master" /* The line is not terminated. */};
    struct redis_info info;

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
        if (redis_info_parse(bad[i], &info) != -EINVAL)
            fail_msg("accepted as INFO: \"%s\"", bad[i]);
}

static void truncated_numbers_are_ignored(void **state)
{
    static const char text[] = "role:master\r\nmaster_repl_offset:123456\r\n";
    struct redis_info info;

    for (size_t length = 0; length < sizeof(text); length++) {
        /* An exact allocation lets the sanitizer detect an overrun. */
        cleanup_free char *copy = xcalloc(1, length + 1);
        int rc;

        memcpy(copy, text, length);
        rc = redis_info_parse(copy, &info);
        assert_int_equal(rc, length < sizeof("role:master\r") ? -EINVAL : 0);
        if (rc == 0)
            assert_true(info.offset == (length < sizeof(text) - 1 ? -1 : 123456));
    }
}

static void invalid_values_are_ignored(void **state)
{
    static const char text[] = "role:slave\n"
                               "master_repl_offset:99999999999999999999999\n"
                               "slave_repl_offset: 5\n"
                               "process_id:4294967297\n"
                               "loading:2\n"
                               "aof_enabled:yes\n"
                               "master_replid:"
                               "000000000000000000000000000000000000000000000000000000000000\n"
                               "run_id:0000000000000000000000000000000000000000\n"
                               "db0:keys=9223372036854775807,expires=0\n"
                               "db1:keys=1,expires=0\n"
                               "db2:expires=3,keys=3\n"
                               "dbx:keys=3\n"
                               "db:keys=3\n";
    struct redis_info info;

    assert_int_equal(redis_info_parse(text, &info), 0);
    assert_true(info.offset == -1 && info.replica_offset == -1);
    assert_int_equal(info.process_id, 0);
    assert_false(info.loading || info.aof_enabled);
    assert_string_equal(info.replid, "");
    assert_int_equal(strlen(info.run_id), 40);
    assert_true(info.keys == INT64_MAX);
}

static void replica_list_is_limited(void **state)
{
    cleanup_free char *text = xcalloc(1, 1 << 16);
    struct redis_info info;

    strcpy(text, "connected_slaves:40\r\n");
    for (int i = 0; i < 40; i++)
        sprintf(text + strlen(text), "slave%d:ip=fd00::%d,port=%d,state=%s,offset=%d,lag=1\r\n", i,
                i, 6000 + i, i % 2 ? "online" : "wait_bgsave", i);
    strcat(text, "slave_read_only:1\r\nslaves:ip=9\r\n");
    assert_int_equal(redis_info_parse(text, &info), 0);
    assert_int_equal(info.replica_count, REDIS_MAX_REPLICAS);
    assert_true(info.replicas[31].online);
    assert_false(info.replicas[30].online);
    assert_int_equal(redis_info_parse("slave0:ip=10.0.0.1,,=,port=x,state\n", &info), 0);
    assert_int_equal(info.replica_count, 1);
}

static void what_is_not_understood_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"\nrole:master\r\n", "run_id"},
        {"\nrole:primary\r\n", "role"},
        {"\nmaster_repl_offset:0x10\r\n", "master_repl_offset"},
        {"\nmaster_link_status:online\r\n", "master_link_status"},
        {"\nslave0:ip=a,port=1,status=online,lag=0\r\n", "slaveN"},
        {"\ndb0:count=3\r\n", "dbN"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
        assert_string_equal(redis_info_find_misread(cases[i][0]), cases[i][1]);
}

static bool is_syncing(struct redis_sync_request *request, int size, int input)
{
    cleanup_free char *text = xasprintf("master_sync_in_progress:1\nmaster_sync_total_bytes:%d\n"
                                        "total_net_repl_input_bytes:%d\n",
                                        size, input);
    struct redis_info info;

    assert_int_equal(redis_info_parse(text, &info), 0);
    redis_info_hide_rejected_sync(request, &info);
    return info.sync_in_progress;
}

static void rejected_request_is_no_sync(void **state)
{
    constexpr int error_bytes = sizeof("-NOAUTH Authentication required.");
    struct redis_sync_request request = {};

    assert_true(is_syncing(&request, -1, 5000));
    assert_true(is_syncing(&request, -1, 5001));
    assert_false(is_syncing(&request, -1, 5001 + error_bytes));
    assert_false(is_syncing(&request, -1, 5001 + error_bytes));
    assert_true(is_syncing(&request, 0, 6000));
    assert_true(is_syncing(&request, -1, 7000));
}

static void parts_of_a_value_are_found_in_any_order(void **state)
{
    struct redis_info info;

    assert_int_equal(redis_info_parse("slave0:lag=2,state=online\ndb0:expires=1,keys=3\n", &info),
                     0);
    assert_true(info.replicas[0].online);
    assert_int_equal(info.replicas[0].lag_s, 2);
    assert_int_equal(info.keys, 3);
    assert_true(info.has_volatile_keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(primary_is_parsed, scratch_empty),
        cmocka_unit_test_setup(client_errors_are_not_requested, scratch_empty),
        cmocka_unit_test_setup(out_of_memory_is_detected, scratch_empty),
        cmocka_unit_test_setup(replication_is_parsed_on_both_sides, scratch_empty),
        cmocka_unit_test_setup(replica_has_no_data_after_a_failed_full_sync, scratch_empty),
        cmocka_unit_test_setup(missing_size_or_position_is_named, scratch_empty),
        cmocka_unit_test_setup(loading_is_detected, scratch_empty),
        cmocka_unit_test_setup(sentinel_is_detected, scratch_empty),
        cmocka_unit_test(a_cache_with_keys_to_evict_is_not_out_of_memory),
        cmocka_unit_test(valkey_server_mode_is_parsed),
        cmocka_unit_test(missing_fields_keep_their_defaults),
        cmocka_unit_test(other_text_is_rejected),
        cmocka_unit_test(truncated_numbers_are_ignored),
        cmocka_unit_test(invalid_values_are_ignored),
        cmocka_unit_test(replica_list_is_limited),
        cmocka_unit_test(what_is_not_understood_is_named),
        cmocka_unit_test(rejected_request_is_no_sync),
        cmocka_unit_test(parts_of_a_value_are_found_in_any_order),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests_name("redis_info", tests, scratch_make, scratch_remove);
}
