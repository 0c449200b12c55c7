// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests against a real server what redis-watch accepts as the confirmation of a command, and as a
 * response to a witness's PING.
 */
#include "agents/redis/watch/core/helper_group.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/witness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define TIMEOUT_MS 60000
#define ORDER      7
#define PEER_NODE  2

static const struct protocol machine;
static struct watch watch = {.protocol = &machine};
static pid_t server;

/* This replaces the module, which would join the group of a cluster that runs on this machine. */
void helper_group_subscribe(struct helper_group *group, const char *prefix, helper_message_fn *fn,
                            void *data)
{
}
static uint64_t confirmed;
static enum member_answer ping_result;

static void record_event(struct watch *data, struct protocol_event *event)
{
    assert_ptr_equal(data, &watch);
    if (event->kind == PROTOCOL_EVENT_WITNESS) {
        assert_int_equal(event->suspect, PEER_NODE);
        ping_result = event->answer;
    } else {
        assert_int_equal(event->kind, PROTOCOL_EVENT_CONFIRMED);
        confirmed = event->number;
    }
    loop_stop(watch.loop);
}

static void on_timeout(void *data)
{
    fail_msg("the loop was not stopped");
}

static void on_connected(void *data)
{
    watch.local.is_connected = true;
    loop_stop(watch.loop);
}

static void on_disconnected(void *data, int rc, const char *text)
{
    loop_stop(watch.loop);
}

static int setup(void **state)
{
    static const struct redis_async_events events = {on_connected, on_disconnected};
    cleanup_free char *path = nullptr, *port = nullptr;

    if (scratch_make(state))
        return -1;
    path = scratch_path("socket");
    watch.server.port = port_free();
    port = xasprintf("%d", watch.server.port);
    server = redis_spawn(path, "--port", port, nullptr);
    watch.dispatch = record_event;
    watch.loop = loop_new();
    watch.node_map = node_map_open(&watch);
    watch.commands = commands_open(&watch);
    watch.witness = witness_open(&watch);
    loop_timer_start(loop_timer_new(watch.loop, on_timeout, nullptr), TIMEOUT_MS);
    assert_int_equal(redis_async_open(watch.loop, &(struct redis_endpoint){.unix_path = path},
                                      TIMEOUT_MS, &events, nullptr, &watch.local.connection),
                     0);
    loop_run(watch.loop);
    return 0;
}

static int teardown(void **state)
{
    commands_disconnect(watch.commands);
    if (server > 0)
        server_kill(server);
    return scratch_remove(state);
}

static void send_pause(uint64_t order)
{
    confirmed = 0;
    commands_execute(watch.commands,
                     &(struct protocol_effect){.kind = PROTOCOL_EFFECT_PAUSE, .order = order});
}

static void on_last_reply(void *data, const struct redis_reply *reply)
{
    str_replace(data, reply->elements->item[reply->elements->count - 1]);
    loop_stop(watch.loop);
}

/* Returns true if the last element of the reply contains the text. */
static bool replies_with(const char *const *command, const char *text)
{
    cleanup_free char *reply = nullptr;

    assert_int_equal(commands_send(watch.commands, on_last_reply, &reply, command), 0);
    loop_run(watch.loop);
    return strstr(reply, text);
}

static void a_sealed_server_that_serves_no_stale_data_writes_its_files(void **state)
{
    commands_config_set(watch.commands, "replica-serve-stale-data", "no");
    assert_true(replies_with(COMMAND("REPLICAOF", "127.0.0.1", "1"), "OK"));
    assert_int_equal(commands_save(watch.commands), 0);
    wait_for(!replies_with(COMMAND("INFO", "persistence"), "rdb_last_bgsave_time_sec:-1"));
    commands_rewrite_aof(watch.commands, nullptr, nullptr);
    wait_for(!replies_with(COMMAND("INFO", "persistence"), "aof_last_rewrite_time_sec:-1"));
    assert_true(replies_with(COMMAND("CONFIG", "GET", "replica-serve-stale-data"), "no"));
    assert_true(replies_with(COMMAND("REPLICAOF", "NO", "ONE"), "OK"));
}

static void a_rejected_setting_is_logged_once(void **state)
{
    cleanup_free char *path = scratch_path("stderr"), *log = nullptr;
    cleanup_close int saved = dup(STDERR_FILENO), fd = creat(path, 0600);

    dup2(fd, STDERR_FILENO);
    commands_config_set(watch.commands, "setting-of-another-release", "1");
    commands_config_set(watch.commands, "replica-priority", "none");
    commands_config_set(watch.commands, "replica-priority", "none");
    (void)replies_with(COMMAND("PING"), "PONG");
    dup2(saved, STDERR_FILENO);
    assert_int_equal(file_read(path, 4096, &log), 0);
    assert_true(str_matches(log, "^[^\n]*rejected[^\n]*replica-priority[^\n]*\n$"));
}

/* This matters because a server that counts as paused is not killed when its lease expires. */
static void only_a_reply_confirms_a_pause(void **state)
{
    send_pause(ORDER);
    loop_run(watch.loop);
    assert_int_equal(confirmed, ORDER);

    server_freeze(server);
    send_pause(ORDER + 1);
    server_kill(server);
    server = 0;
    loop_run(watch.loop);
    assert_int_equal(confirmed, 0);
    assert_int_equal(watch.local.completed_order, ORDER);
}

/* Pings a peer. Until a peer advertises its address, it is assumed to use the local port. */
static enum member_answer ping_peer(int port, const char *address)
{
    struct node *node = &watch.nodes.node[0];

    watch.nodes.count = 1;
    watch.server.port = port;
    node->id = PEER_NODE;
    snprintf(node->address, sizeof(node->address), "%s", address);
    witness_ping(watch.witness, PEER_NODE);
    loop_run(watch.loop);
    return ping_result;
}

static void a_server_that_rejects_the_client_counts_as_responding(void **state)
{
    int port = watch.server.port, other = port_free();
    struct sockaddr_in silent = {.sin_family = AF_INET, .sin_port = htons((uint16_t)other)};
    cleanup_close int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(ping_peer(port, "127.0.0.1"), MEMBER_ANSWER_YES);
    assert_int_equal(ping_peer(other, "127.0.0.1"), MEMBER_ANSWER_NO);
    assert_int_equal(bind(fd, (struct sockaddr *)&silent, sizeof(silent)), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(ping_peer(other, "127.0.0.1"), MEMBER_ANSWER_NO);
    assert_int_equal(ping_peer(port, "a.name"), MEMBER_ANSWER_UNKNOWN);
    commands_config_set(watch.commands, "requirepass", "secret");
    assert_int_equal(ping_peer(port, "127.0.0.1"), MEMBER_ANSWER_YES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sealed_server_that_serves_no_stale_data_writes_its_files),
        cmocka_unit_test(a_rejected_setting_is_logged_once),
        cmocka_unit_test(a_server_that_rejects_the_client_counts_as_responding),
        cmocka_unit_test(only_a_reply_confirms_a_pause),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
