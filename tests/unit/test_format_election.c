// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ties every field of the election's messages and heartbeats to its bytes.
 */
#include "format_samples.h"

#include "agents/redis/watch/cluster/datagram.h"

#define MAGIC_AND_VERSION "52480b"
#define LENGTH(hex)       FIXED(hex) /* Of the whole frame */
#define FLAG(name)        BOOLEAN("0", name)

#define RECORD struct redis_message
static const struct piece state_sample[] = {
    FIXED(MAGIC_AND_VERSION),
    VALUE("01", kind, REDIS_MESSAGE_STATE),
    LENGTH("bd01"),
    VALUE("0a3139322e302e322e3131", address.host, "192.0.2.11"),
    VALUE("1280", address.port, 0x8012),
    VALUE("13000000000000000000000000000000000000000000000000000000000000ff",
          key.byte, [0] = 0x13, [31] = 0xff),
    VALUE("05", state.server, MEMBER_SERVER_RESPONDING),
    OR("04", state.server, MEMBER_SERVER_LOADING),
    OR("03", state.server, MEMBER_SERVER_HUNG),
    OR("02", state.server, MEMBER_SERVER_STOPPED),
    OR("01", state.server, MEMBER_SERVER_GONE),
    OR("00", state.server, MEMBER_SERVER_UNKNOWN),
    VALUE("02", state.role, MEMBER_ROLE_PRIMARY),
    OR("01", state.role, MEMBER_ROLE_REPLICA),
    OR("00", state.role, MEMBER_ROLE_UNKNOWN),
    VALUE("03", state.link, MEMBER_LINK_UP),
    OR("02", state.link, MEMBER_LINK_SYNCING),
    OR("01", state.link, MEMBER_LINK_DOWN),
    OR("00", state.link, MEMBER_LINK_UNKNOWN),
    VALUE("1700000000000080", state.epoch, 0x8000000000000017),
    VALUE("18000000000000000000000000000000000000ff", state.replid.byte, [0] = 0x18, [19] = 0xff),
    VALUE("1900000000000080", state.offset, 0x8000000000000019),
    VALUE("1a000080", state.priority, 0x8000001a),
    VALUE("1b00000000000080", state.memory_capacity, 0x800000000000001b),
    FLAG(state.final),
    FLAG(state.writable),
    FLAG(state.live),
    FLAG(state.exact),
    FLAG(state.empty),
    FLAG(state.eligible),
    FLAG(state.full),
    FLAG(state.files_missing),
    FLAG(state.has_failed_gate),
    FLAG(state.is_busy),
    FLAG(state.has_load_errors),
    FLAG(state.rejects_replicas),
    VALUE("2800000000000080", state.ring, 0x8000000000000028),
    VALUE("2900000000000080", state.claim, 0x8000000000000029),
    VALUE("2a00000000000080", state.ended, 0x800000000000002a),
    VALUE("2b000080", state.suspect, 0x8000002b),
    VALUE("02", state.suspect_answers, MEMBER_ANSWER_NO),
    OR("01", state.suspect_answers, MEMBER_ANSWER_YES),
    OR("00", state.suspect_answers, MEMBER_ANSWER_UNKNOWN),
    VALUE("2d000080", state.move_to, 0x8000002d),
    FLAG(state.current),
    FLAG(state.knows_history),
    FLAG(state.yields),
    FLAG(state.forced),
    FLAG(state.early),
    FLAG(state.switchover_target),
    FLAG(state.promote_requested),
    FLAG(state.moving),
    VALUE("3600000000000080", state.newest.epoch, 0x8000000000000036),
    VALUE("37000000000000000000000000000000000000ff",
          state.newest.replid.byte, [0] = 0x37, [19] = 0xff),
    VALUE("3800000000000080", state.newest.begin, 0x8000000000000038),
    VALUE("39000080", state.newest.primary, 0x80000039),
    VALUE("3a000080", state.newest.from, 0x8000003a),
    VALUE("3b00000000000080", state.newest.parent, 0x800000000000003b),
    VALUE("3c00000000000080", state.newest.given_up, 0x800000000000003c),
    FLAG(state.newest.is_durable),
    VALUE("02", state.newest.proof, REDIS_PROOF_MISSING),
    OR("01", state.newest.proof, REDIS_PROOF_GIVEN),
    OR("00", state.newest.proof, REDIS_PROOF_NOT_NEEDED),
    IMPLIED(state.newest.servers.count, 2),
    FIXED("02"),
    VALUE("40000080", state.newest.servers.node[0], 0x80000040),
    VALUE("41000080", state.newest.servers.node[1], 0x80000041),
    VALUE("4200000000000080", state.vote.ended, 0x8000000000000042),
    VALUE("4300000000000080", state.vote.accepted.epoch, 0x8000000000000043),
    VALUE("4400000000000080", state.vote.accepted.offset, 0x8000000000000044),
    VALUE("46000080", state.vote.request, 0x80000046),
    FLAG(state.vote.is_valid),
    FLAG(state.vote.is_open),
    FLAG(state.vote.is_intact),
    FLAG(state.vote.has_position),
    FLAG(state.vote.had_data),
    FLAG(state.vote.has_rejected_writes),
    FLAG(state.vote.lacks_fsync),
    FLAG(state.vote.is_on_disk),
    FLAG(state.vote.has_watermark),
    VALUE("4f000080", state.vote.answers[0], 0x8000004f),
    VALUE("50000080", state.vote.answers[1], 0x80000050),
    IMPLIED(state.holder_count, 2),
    FIXED("02"),
    VALUE("52000080", state.holders[0].node, 0x80000052),
    VALUE("5300000000000080", state.holders[0].epoch, 0x8000000000000053),
    FLAG(state.holders[0].written_off),
    VALUE("55000080", state.holders[1].node, 0x80000055),
    VALUE("5600000000000080", state.holders[1].epoch, 0x8000000000000056),
    FLAG(state.holders[1].written_off),
    VALUE("5880", state.reachability.targets.port[PATH_SERVER], 0x8058),
    VALUE("5980", state.reachability.targets.port[PATH_GATE], 0x8059),
    VALUE("5a80", state.reachability.targets.port[PATH_FRONTEND], 0x805a),
    VALUE("5b80", state.reachability.targets.port[PATH_FRONTEND + 1], 0x805b),
    VALUE("5c80", state.reachability.targets.port[PATH_VIP], 0x805c),
    VALUE("5d80", state.reachability.targets.port[PATH_VIP + 1], 0x805d),
    VALUE("0a3139322e302e322e3231", state.reachability.targets.frontend, "192.0.2.21"),
    VALUE("0a3139322e302e322e3130", state.reachability.targets.vip, "192.0.2.10"),
    FLAG(state.reachability.targets.has_open_gate),
    VALUE("01", state.reachability.excused, PATH_BIT(PATH_SERVER)),
    OR("02", state.reachability.excused, PATH_BIT(PATH_GATE)),
    OR("04", state.reachability.excused, PATH_BIT(PATH_FRONTEND)),
    OR("08", state.reachability.excused, PATH_BIT(PATH_FRONTEND + 1)),
    OR("10", state.reachability.excused, PATH_BIT(PATH_VIP)),
    OR("20", state.reachability.excused, PATH_BIT(PATH_VIP + 1)),
    OR("40", state.reachability.excused, PATH_BIT(PATH_TO_PRIMARY)),
    OR("80", state.reachability.excused, PATH_BIT(PATH_TO_REPLICAS)),
    VALUE("62", state.reachability.blocked, 0x62),
    VALUE("63", state.reachability.unfit, 0x63),
    FLAG(state.reachability.is_unfit_as_primary),
    FLAG(state.reachability.is_isolated),
    IMPLIED(state.reachability.result_count, 2),
    FIXED("02"),
    VALUE("67000080", state.reachability.results[0].node, 0x80000067),
    VALUE("6880", state.reachability.results[0].reached, 0x8068),
    VALUE("6980", state.reachability.results[0].failed, 0x8069),
    VALUE("6a000080", state.reachability.results[1].node, 0x8000006a),
    VALUE("6b80", state.reachability.results[1].reached, 0x806b),
    VALUE("6c80", state.reachability.results[1].failed, 0x806c),
    VALUE("6d00000000000080", state.heartbeat.session, 0x800000000000006d),
    VALUE("6e00000000000080", state.heartbeat.sequence, 0x800000000000006e),
    VALUE("6f00000000000080", state.heartbeat.armed_epoch, 0x800000000000006f),
    FLAG(state.heartbeat.allows_interim_ring),
    VALUE("7100000000000080", state.route.serial, 0x8000000000000071),
    VALUE("02", state.route.state, ROUTE_OPEN),
    OR("01", state.route.state, ROUTE_DRAINING),
    OR("00", state.route.state, ROUTE_NONE),
    VALUE("7380", state.route.gate_port, 0x8073),
    VALUE("02", state.reachability.targets.clients, CLIENTS_BY_LOAD_BALANCER),
    OR("01", state.reachability.targets.clients, CLIENTS_BY_VRRP),
    OR("00", state.reachability.targets.clients, CLIENTS_BY_PACEMAKER),
    VALUE("76", state.other_primaries, 0x76),
    VALUE("a100000000000080", state.newest.resumption.epoch, 0x80000000000000a1),
    VALUE("a200000000000080", state.newest.resumption.from.epoch, 0x80000000000000a2),
    VALUE("a300000000000080", state.newest.resumption.from.offset, 0x80000000000000a3),
    VALUE("a400000000000080", state.disconnected.offset, 0x80000000000000a4),
    VALUE("a580", state.disconnected.holders, 0x80a5),
    FLAG(state.awaits_disk),
    FLAG(state.has_synced),
    FLAG(state.has_prediction),
    VALUE("b1000080", state.upstream, 0x800000b1),
    VALUE("b2000080", state.newest.upstream, 0x800000b2),
    FLAG(state.newest.is_final),
    FLAG(state.is_at_work),
    FLAG(state.vote.may_lack_tail),
    FLAG(state.vote.has_retracted),
    FLAG(state.newest.trusts_retraction),
    VALUE("b380", state.route.announced_port, 0x80b3),
    {},
};
#undef RECORD

#define RECORD struct redis_message
static const struct piece tick_sample[] = {
    FIXED(MAGIC_AND_VERSION),
    VALUE("02", kind, REDIS_MESSAGE_TICK),
    LENGTH("0e00"),
    VALUE("7400000000000080", tick_ms, 0x8000000000000074),
    {},
};
#undef RECORD

#define RECORD struct redis_message
static const struct piece request_sample[] = {
    FIXED(MAGIC_AND_VERSION),
    VALUE("03", kind, REDIS_MESSAGE_GIVE_UP),
    OR("04", kind, REDIS_MESSAGE_FORCE),
    OR("05", kind, REDIS_MESSAGE_MOVE),
    LENGTH("0a00"),
    VALUE("75000080", node, 0x80000075),
    {},
};
#undef RECORD

#define RECORD struct redis_heartbeat
static const struct piece heartbeat_sample[] = {
    FIXED(MAGIC_AND_VERSION),
    FIXED("00"),
    LENGTH("5f00"),
    VALUE("a1000080", from, 0x800000a1),
    VALUE("a200000000000080", session, 0x80000000000000a2),
    VALUE("a300000000000080", to_session, 0x80000000000000a3),
    VALUE("a400000000000080", number, 0x80000000000000a4),
    VALUE("a500000000000080", sent_ms, 0x80000000000000a5),
    VALUE("a600000000000080", echo_ms, 0x80000000000000a6),
    VALUE("a700000000000080", granted_epoch, 0x80000000000000a7),
    VALUE("a800000000000080", acknowledged, 0x80000000000000a8),
    VALUE("a900000000000080", interim_ring, 0x80000000000000a9),
    FLAG(wants_reply),
    VALUE("00", has_entered, false),
    VALUE("aa000080", missed, 0x800000aa),
    VALUE("ab000080", missed_by, 0x800000ab),
    VALUE("ac00000000000080", idle_offset, 0x80000000000000ac),
    FLAG(has_resigned),
    FLAG(receives_large),
    FLAG(holds_vip),
    {},
};
#undef RECORD

static char *write_message(const void *record)
{
    uint8_t bytes[SAMPLE_SIZE];

    return to_hex(bytes, redis_message_encode(record, bytes, sizeof(bytes)));
}

static bool read_message(const char *wire, void *record)
{
    uint8_t bytes[SAMPLE_SIZE] = {};
    size_t length = from_hex(wire, bytes);

    return redis_message_decode(bytes, length, record) == (int)length;
}

static char *write_heartbeat(const void *record)
{
    uint8_t bytes[SAMPLE_SIZE];

    return to_hex(bytes, redis_heartbeat_encode(record, bytes, sizeof(bytes)));
}

static bool read_heartbeat(const char *wire, void *record)
{
    uint8_t bytes[SAMPLE_SIZE] = {};
    size_t length = from_hex(wire, bytes);

    return redis_heartbeat_decode(bytes, length, record) == (int)length;
}

static void datagram_is_sender_heartbeat_and_code(void **unused)
{
    static const struct redis_heartbeat_key key = {{1, 2, 3}};
    static const char code[] = "fc3ceeb6d71f65ddd543a7e853ea36988556545324bf21892900a81bc6397a70";
    cleanup_free char *written = nullptr, *expected = nullptr;
    struct datagram datagram = {};
    uint8_t bytes[DATAGRAM_LARGE_SIZE];
    char heartbeat[SAMPLE_SIZE];

    assemble(heartbeat_sample, nullptr, &datagram.heartbeat, heartbeat);
    written = to_hex(bytes, datagram_write(&datagram, &key, bytes));
    expected = xasprintf("a1000080%s%s", heartbeat, code);
    assert_string_equal(written, expected);
}

static void state_follows_the_heartbeat_in_an_interim_ring(void **unused)
{
    struct redis_heartbeat heartbeat = {.state.offset = 7};
    const struct redis_message message = {.kind = REDIS_MESSAGE_STATE, .state = heartbeat.state};
    cleanup_free char *state = write_message(&message), *written = nullptr;
    char header[SAMPLE_SIZE];

    assemble(heartbeat_sample, nullptr, &heartbeat, header);
    heartbeat.has_entered = true;
    written = write_heartbeat(&heartbeat);
    assert_string_equal(written + strlen(header), state);
}

static void state_of_release_3_1_0_ends_earlier(void **unused)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE,
                                    .state = {.newest.is_final = true, .is_at_work = true}};
    uint8_t bytes[SAMPLE_SIZE];
    int length = redis_message_encode(&message, bytes, sizeof(bytes)) - 6;

    bytes[4] = (uint8_t)length;
    bytes[5] = (uint8_t)(length >> 8);
    assert_int_equal(redis_message_decode(bytes, (size_t)length, &message), length);
    assert_true(message.state.newest.is_final);
    assert_false(message.state.is_at_work);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BINARY_TEST(state, struct redis_message, message),
        BINARY_TEST(tick, struct redis_message, message),
        BINARY_TEST(request, struct redis_message, message),
        BINARY_TEST(heartbeat, struct redis_heartbeat, heartbeat),
        cmocka_unit_test(datagram_is_sender_heartbeat_and_code),
        cmocka_unit_test(state_of_release_3_1_0_ends_earlier),
        cmocka_unit_test(state_follows_the_heartbeat_in_an_interim_ring),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
