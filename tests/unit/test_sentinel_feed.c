// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What sentinel-feed says to its Sentinel after a promotion, and when it sends the clients of the
 * former primary away. Sentinel, the bus and redis-watch are this test.
 */
#include "common/announcement.h"
#include "lib/corosync/cpg_group.h"
#include "lib/redis/async.h"

#define redis_async_command record_ask
#define fd_unix_connect     record_drop
#define main                feed_main
static int record_ask(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                      void *data, const char *const *words);
static int record_drop(const char *path);
#include "sentinel/feed.c"
#undef main

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define KEY   "0123456789abcdef0123456789abcdef01234567"
#define HELLO "PUBLISH __sentinel__:hello "

static char said[4096]; /* all but questions */
static int dropped;

static int record_ask(struct redis_async *connection, int64_t deadline_ms, redis_reply_fn fn,
                      void *data, const char *const *words)
{
    cleanup_free char *line = strlist_join(words, " ", " ");

    if (str_starts(line, "PUBLISH ") || str_starts(line, "SENTINEL RESET "))
        snprintf(said + strlen(said), sizeof(said) - strlen(said), "%s\n", line);
    return 0;
}

static int record_drop(const char *path)
{
    assert_string_equal(path, RHA_RUN_DIR "/redis/redis/watch.sock");
    dropped++;
    errno = ENOENT;
    return -1;
}

static struct feed feed;

/* Sentinel names that primary, and knows one other Sentinel. */
static void names(const char *host, const char *epoch)
{
    char *items[] = {"name",         "mymaster",   "ip",     (char *)host,          "port",
                     "6379",         "flags",      "master", "num-other-sentinels", "1",
                     "config-epoch", (char *)epoch};
    const struct strlist words = {.item = items, .count = ARRAY_SIZE(items)};

    *said = '\0';
    primaries_came(&feed, &(struct redis_reply){.words = &words});
}

static void hear(const char *text)
{
    message_came(&feed, (struct cpg_group_member){.node = 2}, text, strlen(text));
}

static int begin(void **state)
{
    static struct loop_timer *timer; /* which never runs out */

    if (!timer)
        timer = loop_timer_new(loop_new(), ask_sentinel, &feed);
    feed = (struct feed){.ask = timer, .is_up = true, .is_introduced = true};
    feed.context = (struct ocf_context){.instance = "sentinel", .node = "n1", .state_dir = "/none"};
    feed.params.master_name = "mymaster";
    feed.server = (struct sentinel_server){
        .context = &feed.context, .params = &feed.params, .redis = "redis"};
    feed.sentinel = (struct redis_async *)&feed; /* which nobody looks into */
    dropped = 0;
    return 0;
}

#define NEWS "redis-ha-leader 1 redis 0 7\nleads n2 192.0.2.12 6379\nled n1 192.0.2.11 6379\n"

static void another_sentinel_tells_of_the_primary(void **state)
{
    hear("redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " KEY " " KEY);
    assert_int_equal(feed.peer_count, 1);
    feed.peers[0].since_ms -= MEET_MS;
    hear(NEWS);
    names("192.0.2.11", "3");
    assert_string_equal(said, HELLO "192.0.2.12,26379," KEY ",0,mymaster,192.0.2.12,6379,7\n" HELLO
                                    "192.0.2.12,26379," KEY ",7,mymaster,192.0.2.12,6379,7\n");
    assert_int_equal(dropped, 0);
    feed.tasks[0].told_ms--;
    names("192.0.2.11", "3"); /* at once again */
    assert_string_equal(said, "");
    feed.tasks[0].told_ms -= ASK_MS;
    names("192.0.2.11", "3");
    assert_non_null(strstr(said, "192.0.2.12,6379,7"));
}

static void a_lone_one_gets_a_made_up_one(void **state)
{
    hear(NEWS);
    names("n1.example", "3");
    assert_non_null(strstr(said, ",7,mymaster,n2,6379,7\nSENTINEL RESET mymaster\n"));
}

static void clients_are_sent_away_twice(void **state)
{
    hear(NEWS);
    names("192.0.2.11", "3");
    feed.tasks[0].told_ms--;
    for (int i = 0; i < 3; i++)
        names("192.0.2.12", "7");
    assert_int_equal(dropped, 1);
    feed.tasks[0].told_ms -= ASK_MS;
    for (int i = 0; i < 3; i++)
        names("192.0.2.12", "7");
    assert_int_equal(dropped, 2);
    hear(NEWS); /* nothing new */
    names("192.0.2.12", "7");
    assert_int_equal(dropped, 2);
}

static void who_leaves_the_group_is_no_peer(void **state)
{
    const uint32_t other = 3;

    hear("redis-ha-sentinel 1 sentinel 192.0.2.12 26379 " KEY " " KEY);
    members_changed(&feed, &other, 1);
    assert_int_equal(feed.peer_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(another_sentinel_tells_of_the_primary, begin),
        cmocka_unit_test_setup(a_lone_one_gets_a_made_up_one, begin),
        cmocka_unit_test_setup(clients_are_sent_away_twice, begin),
        cmocka_unit_test_setup(who_leaves_the_group_is_no_peer, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
