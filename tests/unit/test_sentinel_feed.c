// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the commands that sentinel-feed sends after a promotion, and when it has the previous
 * primary's clients disconnected. Sentinel, the CPG group and redis-watch are simulated.
 */
#include "lib/corosync/cpg_group.h"
#include "lib/ha/routing/route.h"
#include "lib/redis/async.h"

#define redis_async_command record_command
#define fd_unix_connect     record_disconnect
#define cpg_group_send      record_message
#define main                feed_main
int feed_main(int argc, char **argv);
static int record_command(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                          void *data, const char *const *elements);
static int record_disconnect(const char *path);
static int record_message(struct cpg_group *group, const void *bytes, size_t length);
#define monitoring_end               record_removal
#define monitoring_begin             record_monitor
#define sentinel_applied_was_removed was_removed
#include "agents/sentinel/watch/main.c"
#undef main

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#define KEY   "0123456789abcdef0123456789abcdef01234567"
#define HELLO "PUBLISH __sentinel__:hello "

static char sent[4096]; /* All commands except queries. */
static int disconnects;

static int record_command(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                          void *data, const char *const *elements)
{
    cleanup_free char *line = strlist_join(elements, " ", " ");

    if (str_starts(line, "PUBLISH ") || str_starts(line, "SENTINEL RESET "))
        snprintf(sent + strlen(sent), sizeof(sent) - strlen(sent), "%s\n", line);
    return 0;
}

static int record_disconnect(const char *path)
{
    assert_string_equal(path, RHA_RUN_DIR "/redis/redis/watch.sock");
    disconnects++;
    errno = ENOENT;
    return -1;
}

static bool is_removed;

void record_removal(const struct sentinel_server *server, struct redis_async *sentinel)
{
    is_removed = true;
    snprintf(sent + strlen(sent), sizeof(sent) - strlen(sent), "REMOVE\n");
}

void record_monitor(const struct sentinel_server *server, struct redis_async *sentinel,
                    const char *host, int port, int other_sentinels)
{
    snprintf(sent + strlen(sent), sizeof(sent) - strlen(sent), "MONITOR %s %d\n", host, port);
}

bool was_removed(const char *run_dir)
{
    return is_removed;
}

static char last_message[256];

static int record_message(struct cpg_group *group, const void *bytes, size_t length)
{
    snprintf(last_message, sizeof(last_message), "%.*s", (int)length, (const char *)bytes);
    return 0;
}

static struct feed feed;

/* Simulates a reply in which Sentinel reports that primary and one peer. */
static void sentinel_reports(const char *host, const char *epoch)
{
    char *items[] = {"name",         "mymaster",   "ip",     (char *)host,          "port",
                     "6379",         "flags",      "master", "num-other-sentinels", "1",
                     "config-epoch", (char *)epoch};
    const struct strlist elements = {.item = items, .count = ARRAY_SIZE(items)};

    *sent = '\0';
    on_masters_reply(&feed, &(struct redis_reply){.elements = &elements});
}

static void deliver(const char *text)
{
    on_message(&feed, (struct cpg_group_member){.node = 2}, text, strlen(text));
}

static int setup(void **state)
{
    static struct loop *loop;
    static struct loop_timer *timer; /* The loop does not run, so this never fires. */

    if (!loop) {
        loop = loop_new();
        timer = loop_timer_new(loop, poll_sentinel, &feed);
    }
    feed = (struct feed){.poll_timer = timer, .is_connected = true, .is_introduced = true};
    feed.context = (struct ocf_context){
        .instance = "sentinel", .node = "n1", .run_dir = "/none", .state_dir = "/none"};
    feed.params.master_name = "mymaster";
    feed.server = (struct sentinel_server){
        .context = &feed.context, .params = &feed.params, .redis = "redis"};
    feed.sentinel = (struct redis_async *)&feed; /* This is never dereferenced. */
    disconnects = 0;
    is_removed = false;
    return 0;
}

#define PROMOTION                                                                                  \
    "redis-ha-route 1 resource=redis epoch=7 serial=1 state=open\n"                                \
    "primary node=n2 host=192.0.2.12 port=6379\n"                                                  \
    "replica node=n1 host=192.0.2.11 port=6379 stale=0\n"

static void a_promotion_is_sent_in_the_name_of_a_peer(void **state)
{
    deliver("redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " KEY " " KEY);
    assert_int_equal(feed.peer_count, 1);
    feed.peers[0].since_ms -= PEER_READY_MS;
    deliver(PROMOTION);
    sentinel_reports("192.0.2.11", "3");
    assert_string_equal(sent, HELLO "192.0.2.12,26379," KEY ",0,mymaster,192.0.2.12,6379,7\n" HELLO
                                    "192.0.2.12,26379," KEY ",7,mymaster,192.0.2.12,6379,7\n");
    assert_int_equal(disconnects, 0);
    feed.tasks[0].notified_ms--;
    sentinel_reports("192.0.2.11", "3"); /* An immediate repetition is suppressed. */
    assert_string_equal(sent, "");
    feed.tasks[0].notified_ms -= POLL_MS;
    sentinel_reports("192.0.2.11", "3");
    assert_non_null(strstr(sent, "192.0.2.12,6379,7"));
}

static void a_placeholder_is_used_without_peers(void **state)
{
    deliver(PROMOTION);
    sentinel_reports("n1.example", "3");
    assert_non_null(strstr(sent, ",7,mymaster,n2,6379,7\nSENTINEL RESET mymaster\n"));
}

static void clients_are_disconnected_twice(void **state)
{
    deliver("redis-ha-route 1 resource=redis epoch=3 serial=1 state=open\n"
            "primary node=n1 host=192.0.2.11 port=6379\n");
    deliver(PROMOTION);
    sentinel_reports("192.0.2.11", "3");
    feed.tasks[0].notified_ms--;
    for (int i = 0; i < 3; i++)
        sentinel_reports("192.0.2.12", "7");
    assert_int_equal(disconnects, 1);
    feed.tasks[0].notified_ms -= POLL_MS;
    for (int i = 0; i < 3; i++)
        sentinel_reports("192.0.2.12", "7");
    assert_int_equal(disconnects, 2);
    deliver(PROMOTION); /* A repeated route has no effect. */
    sentinel_reports("192.0.2.12", "7");
    assert_int_equal(disconnects, 2);
}

static void sentinel_keeps_its_primary_while_the_route_is_closed(void **state)
{
    deliver(PROMOTION);
    deliver("redis-ha-route 1 resource=redis epoch=8 serial=0 state=none\n"
            "replica node=n1 host=192.0.2.11 port=6379 stale=0\n");
    sentinel_reports("192.0.2.12", "7");
    assert_string_equal(sent, "");
    assert_int_equal(disconnects, 0);
}

#define GATE_ONLY_PROMOTION(port)                                                                  \
    "redis-ha-route 1 resource=redis epoch=7 serial=2 announced-port=" port " state=open\n"        \
    "primary node=n2 host=192.0.2.12 port=6379\n"

static void sentinel_follows_gate_only_within_an_epoch(void **state)
{
    deliver(PROMOTION);
    deliver(GATE_ONLY_PROMOTION("16379"));
    sentinel_reports("192.0.2.12", "7");
    assert_true(str_starts(sent, "REMOVE\nMONITOR 192.0.2.12 6379\n" HELLO));
    assert_non_null(strstr(sent, ",7,mymaster,192.0.2.12,16379,7\n"));
}

static void sentinel_reports_nothing(void)
{
    *sent = '\0';
    on_masters_reply(&feed, &(struct redis_reply){.elements = &(struct strlist){}});
}

static void sentinel_names_no_gate_in_a_minority(void **state)
{
    deliver(PROMOTION);
    on_minority(&feed, "", 0);
    sentinel_reports("192.0.2.12", "7");
    assert_string_equal(sent, "");

    deliver(GATE_ONLY_PROMOTION("6379"));
    feed.minority_until_ms = clock_ms() + 60000;
    sentinel_reports("192.0.2.12", "7");
    assert_string_equal(sent, "REMOVE\n");
    feed.minority_until_ms = feed.known.heard_ms[0];
    sentinel_reports_nothing();
    assert_string_equal(sent, ""); /* No route has arrived since. */
    feed.minority_until_ms--;
    sentinel_reports_nothing();
    assert_true(str_starts(sent, "MONITOR 192.0.2.12 6379\n" HELLO));
}

static void a_peer_that_leaves_the_group_is_removed(void **state)
{
    const uint32_t other = 3;

    deliver("redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " KEY " " KEY);
    on_membership(&feed, &other, 1);
    assert_int_equal(feed.peer_count, 0);
}

/* Runs a probe. If it sends a hello, Sentinel reports that age for the last one it accepted. */
static void probe(const char *epoch, const char *hello_age_ms)
{
    char *items[] = {"name", KEY, "last-hello-message", (char *)hello_age_ms};
    const struct strlist elements = {.item = items, .count = ARRAY_SIZE(items)};

    sentinel_reports("192.0.2.12", epoch);
    *sent = '\0';
    feed.probe_ms -= PROBE_MS;
    probe_sentinel(&feed);
    if (*sent)
        on_probe_reply(&feed, &(struct redis_reply){.elements = &elements});
}

static void another_epoch_or_a_discarded_hello_means_out_of_sync(void **state)
{
    static const char *const failures[][2] = {
        {"3", "0"}, {"9", "0"}, {"7", "600000"}, {"7", "never"}, {"7", nullptr}};

    deliver("redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " KEY " " KEY);
    feed.peers[0].since_ms -= PEER_READY_MS;
    deliver(PROMOTION);
    for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
        for (int count = 0; count < PROBE_FAILURES; count++) {
            assert_false(feed.view.is_out_of_sync);
            probe(failures[i][0], failures[i][1]);
        }
        assert_true(feed.view.is_out_of_sync);
        probe("7", "0");
        assert_false(feed.view.is_out_of_sync);
    }
}

#define ID           "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define INTRODUCTION "redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " ID " " KEY

static void an_introduction_keeps_its_fields(void **state)
{
    deliver(INTRODUCTION " later");
    assert_string_equal(feed.peers[0].host, "192.0.2.12");
    assert_int_equal(feed.peers[0].port, 26379);
    assert_string_equal(feed.peers[0].id, ID);
    assert_string_equal(feed.peers[0].key, KEY);

    feed.server.self = (struct sentinel_identity){.address = "192.0.2.12", .id = ID, .key = KEY};
    feed.params.port = 26379;
    introduce_self(&feed);
    assert_string_equal(last_message, INTRODUCTION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(an_introduction_keeps_its_fields, setup),
        cmocka_unit_test_setup(a_promotion_is_sent_in_the_name_of_a_peer, setup),
        cmocka_unit_test_setup(a_placeholder_is_used_without_peers, setup),
        cmocka_unit_test_setup(clients_are_disconnected_twice, setup),
        cmocka_unit_test_setup(sentinel_keeps_its_primary_while_the_route_is_closed, setup),
        cmocka_unit_test_setup(sentinel_follows_gate_only_within_an_epoch, setup),
        cmocka_unit_test_setup(sentinel_names_no_gate_in_a_minority, setup),
        cmocka_unit_test_setup(a_peer_that_leaves_the_group_is_removed, setup),
        cmocka_unit_test_setup(another_epoch_or_a_discarded_hello_means_out_of_sync, setup),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
