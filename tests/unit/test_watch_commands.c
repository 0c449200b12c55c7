// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What redis-watch takes for the confirmation of an order, and for an answer to another node's
 * watch. A real server.
 */
#include "watch/core/watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

#define GUARD_MS 60000
#define ORDER    7
#define OTHER    2 /* node */

static struct watch watch;
static pid_t server;
static uint64_t confirmed;
static enum member_answer answer;

static void take_event(struct watch *data, struct protocol_event *event)
{
    assert_ptr_equal(data, &watch);
    if (event->kind == PROTOCOL_EVENT_WITNESS) {
        assert_int_equal(event->of, OTHER);
        answer = event->answer;
    } else {
        assert_int_equal(event->kind, PROTOCOL_EVENT_CONFIRMED);
        confirmed = event->number;
    }
    loop_stop(watch.loop);
}

static void guard_passed(void *data)
{
    fail_msg("the loop was not stopped");
}

static void came_up(void *data)
{
    watch.is_up = true;
    loop_stop(watch.loop);
}

static void went_down(void *data, int rc, const char *text)
{
    loop_stop(watch.loop);
}

static int begin(void **state)
{
    static const struct redis_async_events events = {came_up, went_down};
    cleanup_free char *path = NULL, *port = NULL;

    if (scratch_make(state))
        return -1;
    path = scratch_path("socket");
    watch.server.port = port_free();
    port = xasprintf("%d", watch.server.port);
    server = redis_spawn(path, "--port", port, NULL);
    watch.event = take_event;
    watch.loop = loop_new();
    loop_timer_start(loop_timer_new(watch.loop, guard_passed, NULL), GUARD_MS);
    assert_int_equal(redis_async_open(watch.loop, &(struct redis_endpoint){.unix_path = path},
                                      GUARD_MS, &events, NULL, &watch.connection),
                     0);
    loop_run(watch.loop);
    return 0;
}

static int end(void **state)
{
    watch_disconnect(&watch);
    if (server > 0)
        server_kill(server);
    return scratch_remove(state);
}

static void give_pause(uint64_t order)
{
    confirmed = 0;
    watch_order(&watch, &(struct protocol_effect){.kind = PROTOCOL_EFFECT_PAUSE, .order = order});
}

/* A server that is thought to have paused is neither stopped nor killed when its lease ends. */
static void only_an_answer_confirms_a_pause(void **state)
{
    give_pause(ORDER);
    loop_run(watch.loop);
    assert_int_equal(confirmed, ORDER);

    server_freeze(server);
    give_pause(ORDER + 1);
    server_kill(server);
    server = 0;
    loop_run(watch.loop);
    assert_int_equal(confirmed, 0);
    assert_int_equal(watch.order_done, ORDER);
}

/* It has the same port on each node. */
static enum member_answer ask_witness(int port, const char *address)
{
    struct node *node = &watch.nodes.node[0];

    watch.nodes.count = 1;
    watch.server.port = port;
    node->id = OTHER;
    snprintf(node->address, sizeof(node->address), "%s", address);
    watch_witness_ask(&watch, OTHER);
    loop_run(watch.loop);
    return answer;
}

static void a_server_that_refuses_us_lives(void **state)
{
    int port = watch.server.port, other = port_free();
    struct sockaddr_in silent = {.sin_family = AF_INET, .sin_port = htons((uint16_t)other)};
    cleanup_close int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(ask_witness(port, "127.0.0.1"), MEMBER_ANSWER_YES);
    assert_int_equal(ask_witness(other, "127.0.0.1"), MEMBER_ANSWER_NO);
    assert_int_equal(bind(fd, (struct sockaddr *)&silent, sizeof(silent)), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(ask_witness(other, "127.0.0.1"), MEMBER_ANSWER_NO);
    assert_int_equal(ask_witness(port, "a.name"), MEMBER_ANSWER_UNKNOWN);
    watch_config_set(&watch, "requirepass", "secret");
    assert_int_equal(ask_witness(port, "127.0.0.1"), MEMBER_ANSWER_YES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_refuses_us_lives),
        cmocka_unit_test(only_an_answer_confirms_a_pause),
    };

    return cmocka_run_group_tests(tests, begin, end);
}
