// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ties every field of the requests between the programs of one node to its text. They can be of
 * different releases, because a daemon outlives an upgrade of the package. The gate's reply is a
 * line of the report, in test_format_status.c.
 */
#include "format_samples.h"

#include "agents/redis/gate/poller.c"
#include "agents/redis/watch/cluster/heartbeats.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/gate/settings.h"
#include "lib/ha/redis_resource/messages/inspect.h"

static char *join(const struct strlist *list)
{
    return strlist_join((const char *const *)list->item, "\n", "\n");
}

static struct strlist split(const char *text)
{
    cleanup_free char *copy = xstrdup(text);
    struct strlist list = {};

    for (char *rest = copy; rest;)
        strlist_add(&list, xstrdup(strsep(&rest, "\n")));
    return list;
}

/* ---- redis-gate ---- */

struct gate_request {
    int pid;
    struct redis_address server, replica;
    struct privileges owner;
    char username[16], password[16], manifest[16];
    bool needs_sync;
    uint8_t key[2][GATE_KEY_SIZE];
    struct protocol_gate_orders orders;
};

#define RECORD struct gate_request
static const struct piece gate_sample[] = {
    VALUE("server=127.0.0.1", server.host, "127.0.0.1"),
    VALUE(" 1008", server.port, 1008),
    VALUE("\nserver-pid=1016", pid, 1016),
    VALUE("\nended=1009", orders.ended, 1009),
    VALUE("\nepoch=1010", orders.epoch, 1010),
    VALUE("\nreplid=f3000000000000000000000000000000000000ff",
          orders.replid.byte, [0] = 0xf3, [19] = 0xff),
    BOOLEAN("\ndurable=", orders.is_durable),
    BOOLEAN("\naof-abandoned=", orders.has_abandoned_aof),
    VALUE("\nawaits-work=1", orders.awaits_work, true),
    OR("", orders.awaits_work, false),
    VALUE("\nrequired=1012", orders.required, 1012),
    VALUE("\non-disk=1014", orders.on_disk, 1014),
    VALUE("\nmanifest=/a\t.manifest", manifest, "/a\t.manifest"),
    VALUE("\nneeds-sync=1", needs_sync, true),
    OR("", needs_sync, false),
    VALUE("\nkey=f400000000000000000000000000000000000000000000000000000000000000", key[0], 0xf4),
    VALUE("\nreplica1=192.0.2.12", replica.host, "192.0.2.12"),
    VALUE(" 1013", replica.port, 1013),
    VALUE("\nkey1=f500000000000000000000000000000000000000000000000000000000000000", key[1], 0xf5),
    VALUE("\nowner=1015", owner.uid, 1015),
    VALUE("\nusername=agent", username, "agent"),
    VALUE("\npassword=secret", password, "secret"),
    {},
};
#undef RECORD

static const struct gate_request *gate_being_written;

/* This replaces the derivation, whose result no sample could choose. */
void heartbeats_gate_key(struct heartbeats *heartbeats, uint32_t node, uint8_t key[GATE_KEY_SIZE])
{
    memcpy(key, gate_being_written->key[node == 2], GATE_KEY_SIZE);
}

static char *write_gate(const void *record)
{
    static struct protocol protocol = {.member_count = 1, .member[0].id = 2};
    static struct watch watch = {.protocol = &protocol, .nodes = {.count = 1, .node[0].id = 2}};
    const struct gate_request *sample = record;
    struct protocol_gate_orders orders = sample->orders;
    cleanup_strlist struct strlist settings = {};

    if (!watch.loop) {
        watch.loop = loop_new();
        watch.node_map = node_map_open(&watch);
    }
    watch.server.endpoint = (struct redis_endpoint){.host = sample->server.host,
                                                    .port = (int)sample->server.port,
                                                    .user = &sample->owner,
                                                    .username = sample->username,
                                                    .password = sample->password};
    gate_being_written = sample;
    watch.params.synchronous = true;
    watch.local.process.pid = sample->pid;
    watch.local.syncs_aof = !sample->needs_sync;
    strcpy(watch.local.aof_manifest, sample->manifest);
    protocol.member[0].last.reachability.targets.port[PATH_GATE] = (uint16_t)sample->replica.port;
    orders.replica[1] = 2;
    node_map_set_address(watch.node_map, 2, &sample->replica);
    gate_settings_collect(&watch, &orders, &settings);
    return join(&settings);
}

static bool read_gate(const char *wire, void *record)
{
    struct gate_request *read = record;
    struct barrier barrier = {};
    struct event_base *base = event_base_new();
    struct gate_poller *poller = gate_poller_open(base, &barrier, nullptr, nullptr);
    struct gate_settings values = {};
    struct strlist settings = split(wire);
    struct login login;

    assert_int_equal(fields_from_list(&settings, gate_setting_fields, &values), 0);
    gate_poller_configure(poller, &values, &settings);
    strcpy(read->manifest, values.manifest);
    read->needs_sync = values.needs_sync;
    memcpy(read->key[0], values.key, GATE_KEY_SIZE);
    memcpy(read->key[1], poller->replica[1].key, GATE_KEY_SIZE);
    login_open(&login, &poller->settings);
    strcpy(read->server.host, poller->local.host);
    strcpy(read->replica.host, poller->replica[1].host);
    strcpy(read->username, login.endpoint.username);
    strcpy(read->password, login.endpoint.password);
    read->server.port = (uint32_t)poller->local.port;
    read->replica.port = (uint32_t)poller->replica[1].port;
    read->pid = poller->server_pid;
    read->owner.uid = login.owner.uid;
    read->orders.ended = barrier.orders.ended;
    read->orders.epoch = barrier.orders.epoch;
    read->orders.is_durable = barrier.orders.is_durable;
    read->orders.has_abandoned_aof = values.has_abandoned_aof;
    read->orders.awaits_work = values.awaits_work;
    read->orders.required = (uint32_t)barrier.orders.required;
    read->orders.on_disk = (uint64_t)barrier.orders.on_disk;
    login_close(&login);
    gate_poller_close(poller);
    event_base_free(base);
    return redis_replid_parse(barrier.orders.replid, &read->orders.replid) == 0;
}

/* ---- redis-inspect ---- */

#define RECORD struct inspect_comparison
static const struct piece comparison_sample[] = {
    VALUE("error=5", error, -5),
    VALUE("\nunknown=6", summary.unknown, 6),
    BOOLEAN("\ncan-load=", can_load_dataset),
    BOOLEAN("\ntoo-small=", is_too_small),
    VALUE("\nusers=1016", users_checksum, 1016),
    VALUE("\ncount0=1017", summary.groups[REPORT_GROUP_MODULES].count, 1017),
    VALUE("\ntext0=modules", summary.groups[REPORT_GROUP_MODULES].text, "modules"),
    VALUE("\ncount1=1018", summary.groups[REPORT_GROUP_USERS].count, 1018),
    VALUE("\ntext1=users", summary.groups[REPORT_GROUP_USERS].text, "users"),
    VALUE("\ncount2=1019", summary.groups[REPORT_GROUP_SETTINGS].count, 1019),
    VALUE("\ntext2=settings", summary.groups[REPORT_GROUP_SETTINGS].text, "settings"),
    VALUE("\ncount3=1020", summary.groups[REPORT_GROUP_HARMLESS].count, 1020),
    VALUE("\ntext3=harmless", summary.groups[REPORT_GROUP_HARMLESS].text, "harmless"),
    VALUE("\ncount4=1021", summary.groups[REPORT_GROUP_SURPLUS].count, 1021),
    VALUE("\ntext4=surplus", summary.groups[REPORT_GROUP_SURPLUS].text, "surplus"),
    {},
};
#undef RECORD

static char *write_comparison(const void *record)
{
    cleanup_strlist struct strlist reply = {};

    inspect_write_comparison(record, &reply);
    return join(&reply);
}

static bool read_comparison(const char *wire, void *record)
{
    cleanup_strlist struct strlist reply = split(wire);

    return inspect_read_comparison(&reply, record);
}

static void expect_request(struct strlist *request, const char *expected)
{
    cleanup_free char *text = join(request);

    strlist_clear(request);
    assert_string_equal(text, expected);
}

static void inspect_requests_keep_their_fields(void **unused)
{
    static const struct inspect_target targets[] = {
        {.host = "a", .port = 7, .transport = INSPECT_PLAINTEXT},
        {.host = "b", .port = 8, .transport = INSPECT_ANONYMOUS_TLS}};
    const struct redis_endpoint replica = {.host = "b", .port = 8};
    struct strlist request = {};

    inspect_request_comparison(&replica, "a", 7, 9, &request);
    expect_request(&request, "task=compare\ntimeout-ms=9\nprimary=a 7\nreplica=b 8");
    inspect_request_sync(&replica, "a", 7, INSPECT_STEP_COPY, &request);
    expect_request(&request, "task=sync\nstep=copy\nprimary=a 7\nreplica=b 8");
    inspect_request_probes(targets, ARRAY_SIZE(targets), nullptr, 9, &request);
    expect_request(&request, "task=probe\ntimeout-ms=9\ntarget0=a 7 0\ntarget1=b 8 2");
    assert_string_equal(LOGIN_AUTHORITIES " " LOGIN_IDENTITY " " LOGIN_KEY_PASSWORD,
                        "authorities identity key-password");
}

/* ---- The agent's requests to redis-watch ---- */

static void replies_keep_their_keywords(void **unused)
{
    static const char *const states[REDIS_WATCH_STATES] = {
        [REDIS_WATCH_OK] = "ok",           [REDIS_WATCH_MOVING] = "moving",
        [REDIS_WATCH_PAUSED] = "paused",   [REDIS_WATCH_NO_PRIMARY] = "no-primary",
        [REDIS_WATCH_ELECTED] = "elected", [REDIS_WATCH_HUNG] = "hung",
        [REDIS_WATCH_DEPOSED] = "deposed", [REDIS_WATCH_REJECTING] = "rejecting",
        [REDIS_WATCH_EARLY] = "early",
    };
    static const char *const advice[REDIS_FAILURE_ADVICES] = {
        [REDIS_FAILURE_MOVING] = "moving",
        [REDIS_FAILURE_WAIT] = "wait",
        [REDIS_FAILURE_REPORT] = "report",
        [REDIS_FAILURE_SKIP] = "skip",
    };

    for (size_t i = REDIS_WATCH_OK; i < ARRAY_SIZE(states); i++)
        assert_true(str_eq(redis_watch_state_names[i], states[i]));
    for (size_t i = 0; i < ARRAY_SIZE(advice); i++)
        assert_true(str_eq(redis_failure_advice_names[i], advice[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEXT_TEST(gate, struct gate_request),
        TEXT_TEST(comparison, struct inspect_comparison),
        cmocka_unit_test(inspect_requests_keep_their_fields),
        cmocka_unit_test(replies_keep_their_keywords),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
