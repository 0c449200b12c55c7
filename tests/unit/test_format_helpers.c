// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ties every field of the messages between the helper daemons to its bytes. Those of sentinel-feed
 * are in test_sentinel_feed.c.
 */
#include "format_samples.h"

#include "lib/ha/redis_resource/messages/selfcheck.h"
#include "lib/ha/routing/route.h"

#define cpg_group_send      capture_message
#define keepalived_set_peer ignore_peer
#include "agents/vrrp/watch/group.c"

/* ---- Routes ---- */

#define RECORD struct route
static const struct piece route_sample[] = {
    FIXED("redis-ha-route 1"),
    VALUE(" resource=redis", resource, "redis"),
    VALUE(" epoch=1001", epoch, 1001),
    VALUE(" serial=1002", serial, 1002),
    VALUE(" max-clients=1006", max_clients, 1006),
    VALUE(" announced-port=1007", announced_port, 1007),
    VALUE(" standby=1", is_standby, true),
    OR("", is_standby, false),
    VALUE(" state=open\nprimary", state, ROUTE_OPEN),
    OR(" state=draining\nprimary", state, ROUTE_DRAINING),
    OR(" state=none\nreplica", state, ROUTE_NONE),
    IMPLIED(count, 2),
    VALUE(" node=n1", server[0].node, "n1"),
    VALUE(" host=192.0.2.11", server[0].host, "192.0.2.11"),
    VALUE(" port=1003", server[0].port, 1003),
    VALUE(" stale=0", server[0].is_stale, 0),
    FIXED("\nreplica"),
    VALUE(" node=n2", server[1].node, "n2"),
    VALUE(" host=2001:db8::12", server[1].host, "2001:db8::12"),
    VALUE(" port=1004", server[1].port, 1004),
    BOOLEAN(" stale=", server[1].is_stale),
    VALUE(" incomplete=1", server[1].is_incomplete, true),
    OR("", server[1].is_incomplete, false),
    FIXED("\ngate"),
    VALUE(" port=1005", gate_port, 1005),
    FIXED("\n"),
    {},
};
#undef RECORD

static char *write_route(const void *record)
{
    return route_write(record);
}

static bool read_route(const char *wire, void *record)
{
    return route_read(wire, strlen(wire), record) == 0;
}

#define RECORD struct route_receipt
static const struct piece receipt_sample[] = {
    FIXED("redis-ha-routed 1"),
    VALUE(" resource=redis", resource, "redis"),
    BOOLEAN(" can-drain=", can_drain),
    VALUE(" serial=1006", serial, 1006),
    {},
};
#undef RECORD

static char *write_receipt(const void *record)
{
    return route_receipt_write(record);
}

static bool read_receipt(const char *wire, void *record)
{
    return route_receipt_read(wire, record);
}

/* ---- The group of vrrp-watch ---- */

static uint8_t sent[SAMPLE_SIZE];
static size_t sent_length;

int capture_message(struct cpg_group *cpg, const void *bytes, size_t length)
{
    memcpy(sent, bytes, length);
    sent_length = length;
    return 0;
}

int ignore_peer(const struct keepalived *keepalived, uint32_t node, const char *source)
{
    return 0;
}

static void ignore_change(void *data)
{
}

static const struct keepalived server = {.router.family = AF_INET};
static struct vrrp_view known;
static struct vrrp_group vrrp = {.keepalived = &server, .view = &known, .on_change = ignore_change};

static void receive(const void *bytes, size_t length)
{
    known = (struct vrrp_view){.peer_count = 1, .peers[0].node = 2};
    on_message(&vrrp, (struct cpg_group_member){.node = 2}, bytes, length);
}

#define RECORD struct vrrp_member
static const struct piece vrrp_state_sample[] = {
    FIXED("S"),
    NODE_NAME("", "name", name, "n2"),
    VALUE(" source=192.0.2.12", source, "192.0.2.12"),
    VALUE(" fitness=full", fitness, FITNESS_FULL),
    OR(" fitness=degraded", fitness, FITNESS_DEGRADED),
    OR(" fitness=none", fitness, FITNESS_NONE),
    BOOLEAN(" holds=", holds),
    VALUE(" hears=1007", hears, 1007),
    VALUE(" verdict=observed", verdict, VIP_OBSERVED),
    OR(" verdict=unjudged", verdict, VIP_UNJUDGED),
    OR(" verdict=blocked", verdict, VIP_BLOCKED),
    OR(" verdict=unfit", verdict, VIP_UNFIT),
    {},
};
#undef RECORD

static char *write_vrrp_state(const void *record)
{
    known.self = *(const struct vrrp_member *)record;
    *vrrp.sent_state = '\0';
    send_state(&vrrp);
    return strndup((const char *)sent, sent_length);
}

static bool read_vrrp_state(const char *wire, void *record)
{
    receive(wire, strlen(wire));
    *(struct vrrp_member *)record = known.peers[0];
    return known.peers[0].reported_ms;
}

#define RECORD struct connection
static const struct piece vrrp_opened_sample[] = {
    FIXED("2b"),
    VALUE("c0000263000000000000000000000000", client, 192, 0, 2, 99),
    VALUE("9c40", client_port, 0x9c, 0x40),
    VALUE("18eb", server_port, 0x18, 0xeb),
    {},
};
#undef RECORD

static char *write_vrrp_opened(const void *record)
{
    vrrp.local.count = vrrp.replicated.count = 0;
    connections_add(&vrrp.local, record);
    send_difference(&vrrp, MESSAGE_OPENED, &vrrp.local, &vrrp.replicated);
    return to_hex(sent, (int)sent_length);
}

static bool read_vrrp_opened(const char *wire, void *record)
{
    receive(sent, from_hex(wire, sent));
    *(struct connection *)record = vrrp.replicated.item[0];
    return vrrp.replicated.count == 1;
}

static void vrrp_connections_are_closed_and_reset(void **unused)
{
    static const char messages[][1 + sizeof(struct connection)] = {"0", "+a", "+b", "-a", "0"};
    static const size_t counts[] = {0, 1, 2, 1, 0};

    for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
        receive(messages[i], sizeof(messages[i]));
        assert_int_equal(vrrp.replicated.count, counts[i]);
    }
}

/* ---- Self-checks and witnesses ---- */

static void selfcheck_has_resource_node_and_facts(void **unused)
{
    static const char sample[] = "redis-ha-checked 1 none n1\ndisk=7\n\n";
    cleanup_free char *request = xasprintf(SELFCHECK_REQUEST, "none", 9);
    cleanup_free char *result = selfcheck_run("none", "n1", true);
    cleanup_strlist struct strlist facts = {};
    char node[NODE_NAME_SIZE], written[SAMPLE_SIZE] = "";
    FILE *out = fmemopen(written, sizeof(written), "w");

    assert_string_equal(request, "redis-ha-check 1 none 9\n");
    assert_true(request_matches(request, SELFCHECK_COMMAND, "none"));
    assert_true(str_starts(result, "redis-ha-checked 1 none n1\n"));
    assert_true(selfcheck_read(sample, strlen(sample), "none", node, &facts));
    assert_string_equal(node, "n1");
    selfcheck_write(out, "none", node, &facts);
    fclose(out);
    assert_string_equal(written, sample);
}

static struct selfcheck *parse_selfcheck(const char *lines)
{
    cleanup_free char *message = xasprintf("redis-ha-checked 1 none n1\n%s", lines);
    cleanup_strlist struct strlist facts = {};
    char node[NODE_NAME_SIZE];

    assert_true(selfcheck_read(message, strlen(message), "none", node, &facts));
    return selfcheck_parse(&facts);
}

static void selfcheck_lines_have_words_and_subjects(void **unused)
{
    struct selfcheck *list = parse_selfcheck(
        "peer.n2.example=closed ::1 6379 later\ndisk=7 9 /d\nstart=no such file\nlater=1\nend=\n");
    const struct selfcheck *own = selfcheck_about(list, nullptr);
    const struct selfcheck *peer = selfcheck_about(list, "n2.example");

    assert_int_equal(own->disk_free_bytes, 7);
    assert_int_equal(own->disk_bytes, 9);
    assert_string_equal(own->disk_dir, "/d");
    assert_string_equal(own->start_problem, "no such file");
    assert_true(own->is_complete);
    assert_string_equal(peer->peer_result, "closed");
    assert_string_equal(peer->peer_host, "::1");
    assert_int_equal(peer->peer_port, 6379);
    selfcheck_free(list);
}

static void unknown_fact_is_neither_zero_nor_empty(void **unused)
{
    struct selfcheck *list = parse_selfcheck("overcommit=0\nshared=\nsaves=perhaps\n");
    const struct selfcheck *own = selfcheck_about(list, nullptr);

    assert_true(selfcheck_knows(own, SELFCHECK_FACT(overcommit)));
    assert_true(selfcheck_knows(own, SELFCHECK_FACT(shared_file)));
    assert_false(selfcheck_knows(own, SELFCHECK_FACT(persists)));
    assert_int_equal(own->persists, -1);
    assert_null(own->start_problem);
    assert_int_equal(selfcheck_about(list, "n2")->fence_devices, -1);
    assert_false(selfcheck_about(nullptr, nullptr)->is_complete);
    selfcheck_free(list);
}

static void selfcheck_numbers_are_bounded(void **unused)
{
    struct selfcheck *list = parse_selfcheck("memory=9223372036854775807\n"
                                             "clock-ahead-min=-9223372036854775808\n"
                                             "disk=7 9223372036854775807 /d\n");

    assert_true(list->memory_bytes == SELFCHECK_NUMBER_MAX);
    assert_true(list->clock_ahead_min_s == -SELFCHECK_NUMBER_MAX);
    assert_true(list->disk_bytes == SELFCHECK_NUMBER_MAX);
    assert_int_equal(list->disk_free_bytes, 7);
    selfcheck_free(list);
}

static void witness_has_host_and_port(void **unused)
{
    cleanup_free char *message = xasprintf(WITNESS_MESSAGE, "192.0.2.11", 6379);
    char host[256];
    int port;

    assert_string_equal(HELPER_CPG_GROUP, "redis-ha-3/helpers");
    assert_string_equal(message, "redis-ha-witness 1 192.0.2.11 6379");
    assert_int_equal(sscanf(message, WITNESS_MESSAGE_SCAN, host, &port), 2);
    assert_string_equal(host, "192.0.2.11");
    assert_int_equal(port, 6379);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEXT_TEST(route, struct route),
        TEXT_TEST(receipt, struct route_receipt),
        TEXT_TEST(vrrp_state, struct vrrp_member),
        BINARY_TEST(vrrp_opened, struct connection, vrrp_opened),
        cmocka_unit_test(vrrp_connections_are_closed_and_reset),
        cmocka_unit_test(selfcheck_has_resource_node_and_facts),
        cmocka_unit_test(selfcheck_lines_have_words_and_subjects),
        cmocka_unit_test(unknown_fact_is_neither_zero_nor_empty),
        cmocka_unit_test(selfcheck_numbers_are_bounded),
        cmocka_unit_test(witness_has_host_and_port),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
