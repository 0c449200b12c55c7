// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests how the XML of crm_mon and the CIB are read into facts.
 */
#include "agents/cli/facts/facts.h"
#include "tests/unit/cib_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <errno.h>

#define NODE(name, on)                                                                             \
    "<node name='" name "' online='" on "' standby='false' unclean='false' type='member'/>"
#define SERVER(role, name)                                                                         \
    "<resource id='redis' role='" role "' active='true' managed='true'><node name='" name          \
    "'/></resource>"

/* The monitor on n1 is degraded. That on n2 has recovered, and that on n4 is of a previous role. */
#define MONITOR(call, rc, second)                                                                  \
    "<operation_history call='" call "' rc='" rc "' interval='3000ms' "                            \
    "last-rc-change='Tue Dec 22 18:40:" second " 2026'/>"
#define HISTORY(name, monitors)                                                                    \
    "<node name='" name                                                                            \
    "'><resource_history id='redis'><operation_history call='5' rc='0'/>" monitors                 \
    "</resource_history></node>"
#define PAST                                                                                       \
    "<failures><failure node='n1' op_key='redis_monitor_3000' exitreason='no "                     \
    "&amp;apos;x&amp;apos;'/><failure node='n2' op_key='lb_start_0' exitreason='nc is not "        \
    "installed'/></failures>"                                                                      \
    "<fence_history><fence_event target='n5' status='pending'/>"                                   \
    "<fence_event target='n5' status='failed'/><fence_event target='n4' status='success'/>"        \
    "<fence_event target='n4' status='failed'/></fence_history><node_history>" HISTORY(            \
        "n1", MONITOR("9", "0", "10") MONITOR("9", "190", "13"))                                   \
        HISTORY("n2", MONITOR("9", "190", "13") MONITOR("9", "0", "16"))                           \
            HISTORY("n4", MONITOR("3", "190", "13")) "</node_history>"

/*
 * Redis runs on n1 and is promoted on n2. It is banned from n3 and excluded from n4. n5 is offline.
 */
static const char status[] =
    "<pacemaker-result><summary><current_dc present='true' with_quorum='true'/>"
    "<cluster_options maintenance-mode='false'/></summary><nodes>" NODE("n1", "true")
        NODE("n2", "true") NODE("n3", "true") NODE("n4", "true")
            NODE("n5", "false") "</nodes><resources><clone id='cache'>" SERVER("Unpromoted", "n1")
                SERVER("Promoted", "n2") "<resource id='redis' role='Stopped' "
                                         "active='false' managed='true'/></clone>"
                                         "<resource id='vip' role='Started' "
                                         "active='true'><node name='n2'/></resource>"
                                         "<resource id='other' role='Started' "
                                         "active='true'><node "
                                         "name='n1'/></resource></resources>"
                                         "<node_attributes><node name='n1'><attribute "
                                         "name='redis-status' "
                                         "value='replica'/>"
                                         "<attribute name='watcher-status' "
                                         "value='ok'/></node>"
                                         "<node name='n2'><attribute name='redis-status' "
                                         "value='primary'/>"
                                         "<attribute name='master-redis' "
                                         "value='1000'/></node><node name='n4'><attribute "
                                         "name='redis-status' "
                                         "value='down'/></node></node_attributes>" PAST
                                         "</pacemaker-result>";

#define ADDRESS(id, ip)                                                                            \
    "<primitive id='" id "' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes>" \
    "<nvpair name='ip' value='" ip "'/></instance_attributes></primitive>"

static const char configuration[] =
    "<configuration><nodes><node uname='n1'><instance_attributes><nvpair name='redis-backup' "
    "value='90'/></instance_attributes></node><node uname='n5'><instance_attributes><nvpair "
    "name='redis-backup' value='100'/></instance_attributes></node></nodes><resources><clone "
    "id='cache'><primitive id='redis' class='ocf' provider='redis-ha' "
    "type='redis'/></clone><clone id='watchers'><primitive id='watcher' class='ocf' "
    "provider='redis-ha' "
    "type='sentinel'><instance_attributes><nvpair name='redis' value='cache'/>"
    "</instance_attributes></primitive></clone>" ADDRESS("vip", "192.0.2.10") ADDRESS(
        "other",
        "192.0.2.99") "<group id='cloud'><primitive id='lb' class='ocf' provider='heartbeat' "
                      "type='azure-lb'/></group>"
                      "</resources><constraints><rsc_colocation rsc='cloud' with-rsc='redis' "
                      "with-rsc-role='Master'/>"
                      "<rsc_colocation rsc='other' with-rsc='cache' with-rsc-role='Unpromoted'/>"
                      "<rsc_colocation><resource_set role='Promoted'><resource_ref "
                      "id='cache'/></resource_set>"
                      "<resource_set><resource_ref id='vip'/></resource_set></rsc_colocation>"
                      "<rsc_colocation><resource_set><resource_ref id='cache'/><resource_ref "
                      "id='other'/></resource_set></rsc_colocation>"
                      "<rsc_location id='location-4' rsc='cache' node='n4' score='-INFINITY'/>"
                      "<rsc_location id='cli-ban-3' rsc='cache' node='n3' score='-INFINITY'/>"
                      "</constraints></configuration>";

static void read_facts(struct facts *facts)
{
    cleanup_cluster_status struct cluster_status *cluster = nullptr;

    *facts = (struct facts){.resource = "redis", .watch = FACTS_ABSENT};
    assert_int_equal(cib_file_status(status, configuration, &cluster), 0);
    pacemaker_add_facts(cluster, facts);
}

static void roles_and_attributes_are_read_per_node(void **unused)
{
    struct facts facts;

    read_facts(&facts);
    assert_true(facts.quorate && facts.managed && !facts.disabled);
    assert_string_equal(facts.clone, "cache");
    assert_string_equal(facts.sentinel.clone, "watchers");
    assert_int_equal(facts.node_count, 5);
    assert_string_equal(facts_primary(&facts)->name, "n2");
    assert_true(facts_find(&facts, "n2")->promoted && !facts_find(&facts, "n1")->promoted);
    assert_string_equal(facts_find(&facts, "n2")->score, "1000");
    assert_string_equal(facts_find(&facts, "n1")->sentinel.status, "ok");
    assert_false(facts_find(&facts, "n5")->online);
    assert_int_equal(facts.backup_s, 100);
}

/* A ban is temporary, whereas any other location constraint is meant to stay. */
static void redis_is_expected_unless_permanently_excluded(void **unused)
{
    struct facts facts;

    read_facts(&facts);
    assert_true(facts_find(&facts, "n1")->has_redis && facts_find(&facts, "n3")->has_redis);
    assert_false(facts_find(&facts, "n4")->has_redis);
    assert_string_equal(facts_role(&facts, facts_find(&facts, "n3")), "down");
}

static void any_resource_colocated_with_the_primary_is_an_endpoint(void **unused)
{
    struct facts facts;

    read_facts(&facts);
    assert_int_equal(facts.endpoint_count, 2);
    assert_string_equal(facts.endpoints[0].ip, "192.0.2.10");
    assert_string_equal(facts.endpoints[0].node, "n2");
    assert_string_equal(facts.endpoints[1].id, "lb");
    assert_string_equal(facts.endpoints[1].node, "");
    assert_string_equal(facts.endpoints[1].failed_action, "start");
    assert_string_equal(facts.endpoints[1].failed_node, "n2");
    assert_string_equal(facts.endpoints[1].failure_reason, "nc is not installed");
}

static void a_degraded_result_ends_when_its_monitor_succeeds(void **unused)
{
    struct facts facts;

    read_facts(&facts);
    assert_true(facts_find(&facts, "n1")->redis_failure.is_degraded);
    assert_string_equal(facts_find(&facts, "n1")->redis_failure.reason, "no 'x'");
    assert_false(facts_find(&facts, "n2")->redis_failure.is_degraded);
    assert_false(facts_find(&facts, "n4")->redis_failure.is_degraded);
}

static void the_last_attempt_to_fence_counts(void **unused)
{
    struct facts facts;

    read_facts(&facts);
    assert_true(facts_find(&facts, "n5")->fencing_failed);
    assert_false(facts_find(&facts, "n4")->fencing_failed);
}

/* Returns true if a crash is still given as a cause after this action, at this fail count. */
static bool blames_crash(const char *action, int fail_count)
{
    cleanup_free char *xml = xasprintf(
        "<pacemaker-result><nodes>" NODE(
            "n1", "true") "</nodes><node_history><node name='n1'>"
                          "<resource_history id='redis' migration-threshold='5' fail-count='%d'>"
                          "<operation_history call='12' task='%s' "
                          "rc='0'/></resource_history></node></node_history>"
                          "<failures><failure node='n1' op_key='redis_monitor_1000' call='9' "
                          "exitcode='9' "
                          "exitreason='died'/></failures></pacemaker-result>",
        fail_count, action);
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

    assert_int_equal(cib_file_status(xml, configuration, &cluster), 0);
    pacemaker_add_facts(cluster, &facts);
    return str_eq(facts_find(&facts, "n1")->redis_failure.reason, "died");
}

static void a_recovered_crash_is_not_reported(void **unused)
{
    assert_false(blames_crash("demote", 1));
    assert_false(blames_crash("promote", 1));
    assert_false(blames_crash("stop", 1));
    assert_true(blames_crash("stop", 5));
    assert_true(blames_crash("notify", 1));
}

/* A remedy may be run on a node that has only the other resource. */
static void a_second_resource_anywhere_requires_a_selector(void **unused)
{
    static const char two[] = "<configuration><resources>"
                              "<primitive id='redis' class='ocf' provider='redis-ha' type='redis'/>"
                              "<primitive id='queue' class='ocf' provider='redis-ha' type='redis'/>"
                              "</resources></configuration>";
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    struct facts facts;

    read_facts(&facts);
    assert_false(facts.is_one_of_several);
    facts = (struct facts){.resource = "redis", .watch = FACTS_ABSENT};
    assert_int_equal(cib_file_status(status, two, &cluster), 0);
    pacemaker_add_facts(cluster, &facts);
    assert_true(facts.is_one_of_several);
}

static bool finds_stopped_read_only_ip(const char *is_active, const char *attribute)
{
    cleanup_free char *xml = xasprintf("<pacemaker-result><resources><resource id='readers' "
                                       "active='%s'/></resources></pacemaker-result>",
                                       is_active);
    cleanup_free char *cib = xasprintf(
        "<configuration><resources><primitive id='redis' class='ocf' provider='redis-ha' "
        "type='redis'/>%s"
        "</resources><constraints><rsc_location rsc='readers'><rule><expression attribute='%s' "
        "value='replica'/></rule></rsc_location></constraints></configuration>",
        ADDRESS("readers", "192.0.2.20"), attribute);
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

    assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
    pacemaker_add_facts(cluster, &facts);
    return str_eq(facts.stopped_read_only_ip.ip, "192.0.2.20");
}

static void a_read_only_ip_is_recognized_by_its_rule(void **unused)
{
    assert_true(finds_stopped_read_only_ip("false", "redis-status"));
    assert_false(finds_stopped_read_only_ip("true", "redis-status"));
    assert_false(finds_stopped_read_only_ip("false", "queue-status"));
}

static void invalid_xml_is_rejected(void **unused)
{
    struct cluster_status *cluster = nullptr;

    assert_int_equal(cluster_status_parse("crm_mon: not connected", configuration, &cluster),
                     -EBADMSG);
    assert_int_equal(cluster_status_parse(status, "", &cluster), -EBADMSG);
    assert_null(cluster);
}

/* Returns the facts of n1 after one failure, in a cluster with a disabled fence device. */
static struct facts_node read_n1(const char *operation, const char *reason,
                                 const char *fenced_hosts)
{
    cleanup_free char *xml =
        xasprintf("<pacemaker-result><nodes><node name='n1' online='true' type='member'/></nodes>"
                  "<resources><resource id='pdu' target_role='Stopped'/></resources><failures>"
                  "<failure node='n1' op_key='%s' exitcode='7' "
                  "exitreason='%s'/></failures></pacemaker-result>",
                  operation, reason);
    cleanup_free char *cib =
        xasprintf("<configuration><resources><primitive id='redis' class='ocf' provider='redis-ha' "
                  "type='redis'/>"
                  "<primitive id='pdu' class='stonith' type='fence_apc'><instance_attributes>"
                  "<nvpair name='pcmk_host_map' value='%s'/></instance_attributes></primitive>"
                  "</resources></configuration>",
                  fenced_hosts);
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

    assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
    pacemaker_add_facts(cluster, &facts);
    return facts.nodes[0];
}

static void truncated_reason_ends_at_a_word(void **unused)
{
    cleanup_free char *reason = xasprintf("%0115d permission d", 0);
    cleanup_free char *expected = xasprintf("%0115d ...", 0);
    struct facts_node node = read_n1("redis_monitor_1000", reason, "");

    assert_string_equal(node.redis_failure.reason, expected);
}

/* Since 3.0.2, Pacemaker keeps the whole reason. */
static void longer_reason_is_cut_only_if_it_does_not_fit(void **unused)
{
    cleanup_free char *complete = xasprintf("%0115d permission denied", 0);
    cleanup_free char *too_long = xasprintf("%0150d %0*d", 0, FACTS_TEXT_SIZE, 0);
    cleanup_free char *expected = xasprintf("%0150d ...", 0);
    struct facts_node node = read_n1("redis_monitor_1000", complete, "");

    assert_string_equal(node.redis_failure.reason, complete);
    node = read_n1("redis_monitor_1000", too_long, "");
    assert_string_equal(node.redis_failure.reason, expected);
}

static void only_whole_ids_match(void **unused)
{
    static const char *const foreign[] = {"redis_vip_monitor_10000", "redis_start_monitor_0",
                                          "redis_monitor_start_0", "redis2_monitor_1000"};

    for (size_t i = 0; i < ARRAY_SIZE(foreign); i++) {
        struct facts_node node = read_n1(foreign[i], "gone", "n10:1;n11:2");

        assert_false(node.has_past_failure);
        assert_string_equal(node.redis_failure.reason, "");
        assert_string_equal(node.disabled_device, "");
    }

    struct facts_node node = read_n1("redis:0_monitor_1000", "gone", "n10:1;n1:2");

    assert_true(node.has_past_failure);
    assert_string_equal(node.redis_failure.reason, "gone");
    assert_string_equal(node.disabled_device, "pdu");
}

#define PARAM(name, value) "<nvpair name='" name "' value='" value "'/>"
#define PRIMITIVE(id, params)                                                                      \
    "<primitive id='" id "' class='stonith' type='fence_apc'><instance_attributes>" params         \
    "</instance_attributes></primitive>"
#define DEVICE(id, params) "<resources>" PRIMITIVE(id, params) "</resources>"
#define LEVEL(id, target, devices)                                                                 \
    "<fencing-topology><fencing-level id='" id "' " target " devices='" devices                    \
    "'/></fencing-topology>"
#define OWN_AND_OTHER                                                                              \
    "<resources>" PRIMITIVE("own", PARAM("pcmk_host_list", "n1"))                                  \
        PRIMITIVE("other", PARAM("pcmk_host_list", "n2")) "</resources>"
#define WATCHDOG(timeout)                                                                          \
    "<crm_config><cluster_property_set>" PARAM("have-watchdog", "true")                            \
        PARAM("stonith-watchdog-timeout", timeout) "</cluster_property_set></crm_config>"

static void a_node_is_covered_as_pacemaker_would_decide(void **unused)
{
    static const struct {
        bool is_covered;
        const char *configuration;
    } cases[] = {
        {true, DEVICE("a", "")},
        {true, DEVICE("a", PARAM("pcmk_host_list", "n2, N1;n3"))},
        {false, DEVICE("a", PARAM("pcmk_host_list", "n10 n1.example.org"))},
        {true, DEVICE("a", PARAM("pcmk_host_map", "n2:2,3;n1=4"))},
        {false, DEVICE("a", PARAM("pcmk_host_map", "n2:n1;n3:x,n1"))},
        {true, DEVICE("a", PARAM("pcmk_host_map", "n2:2") PARAM("pcmk_host_list", "n1"))},
        {true, DEVICE("a", PARAM("pcmk_host_list", "n2") PARAM("pcmk_host_check", "none"))},
        {false, DEVICE("a", PARAM("pcmk_host_check", "static-list"))},
        {true, OWN_AND_OTHER LEVEL("l", "target='n2'", "other")},
        {false, OWN_AND_OTHER LEVEL("l", "target='n1'", "other")},
        {false, OWN_AND_OTHER LEVEL("l", "target-pattern='^n[0-9]'", "own,deleted")},
        {true, OWN_AND_OTHER LEVEL("l", "target='n1'", "other") LEVEL("m", "target='n1'", "own")},
        {true, WATCHDOG("10s")},
        {false, WATCHDOG("0")},
        {true, "<resources><template id='t' class='stonith' type='fence_apc'/><primitive id='a' "
               "template='t'/>"
               "</resources>"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *cib =
            xasprintf("<configuration>%s</configuration>", cases[i].configuration);
        cleanup_cluster_status struct cluster_status *cluster = nullptr;
        struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

        assert_int_equal(cib_file_status("<pacemaker-result><nodes><node name='n1' "
                                         "type='member'/></nodes></pacemaker-result>",
                                         cib, &cluster),
                         0);
        pacemaker_add_facts(cluster, &facts);
        if (facts.nodes[0].lacks_fence_device == cases[i].is_covered)
            fail_msg("%s", cases[i].configuration);
    }
}

#define FAILED_PDU "<node name='n1'><resource_history id='pdu' fail-count='1000000'/></node>"

static void a_fence_device_that_is_being_moved_is_not_stopped(void **unused)
{
    static const struct {
        const char *resources, *history, *constraints;
        bool is_stopped;
    } cases[] = {
        {"<resource id='pdu' active='false' managed='true' failed='false'/>", "", "", false},
        {"<resource id='pdu' active='false' target_role='Stopped'/>", "", "", true},
        {"<resource id='pdu' active='false' target_role='stopped'/>", "", "", true},
        {"<resource id='pdu' active='false' target_role='started'/>", "", "", false},
        {"<resource id='pdu' active='false' managed='false'/>", "", "", true},
        {"<resource id='pdu' active='true' failed='true'/>", "", "", true},
        {"<resource id='pdu' active='false'/>", FAILED_PDU, "", true},
        {"<resource id='pdu' active='false'/>", "", "<rsc_location rsc='pdu'/>", true},
        {"<resource id='pdu' active='false'/>", "", "<rsc_location rsc='other'/>", false},
        {"<resource id='pdu' active='false'/>", "", "<rsc_location rsc-pattern='p'/>", true},
        {"<resource id='pdu' active='false'/>", "", "<rsc_colocation rsc='pdu'/>", true},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *xml = xasprintf("<pacemaker-result><resources>%s</resources>"
                                           "<node_history>%s</node_history></pacemaker-result>",
                                           cases[i].resources, cases[i].history);
        cleanup_free char *cib =
            xasprintf("<configuration>%s<constraints>%s</constraints></configuration>",
                      DEVICE("pdu", ""), cases[i].constraints);
        cleanup_cluster_status struct cluster_status *cluster = nullptr;
        struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

        assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
        pacemaker_add_config(cluster, &facts);
        assert_int_equal(facts.config.stopped_devices.count, cases[i].is_stopped);
        facts_clear(&facts);
    }
}

/* crm_mon shows no history for a node on which nothing has ever run, such as n3. */
static void a_voter_does_not_hide_a_stopped_fence_device(void **unused)
{
    static const char xml[] = "<pacemaker-result><nodes>" NODE("n1", "true")
        NODE("n3", "true") "</nodes><node_history>" HISTORY("n1", "") FAILED_PDU
        "</node_history></pacemaker-result>";
    static const char cib[] = "<configuration>" DEVICE("pdu", "") "</configuration>";
    cleanup_cluster_status struct cluster_status *cluster = nullptr;

    assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
    for (int is_voter = 0; is_voter <= 1; is_voter++) {
        struct facts facts = {.resource = "redis", .watch = FACTS_ABSENT};

        pacemaker_add_facts(cluster, &facts);
        facts_find(&facts, "n3")->has_redis = !is_voter;
        pacemaker_add_config(cluster, &facts);
        assert_int_equal(facts.config.stopped_devices.count, is_voter);
        facts_clear(&facts);
    }
}

#define BAN_RULE(attributes, body)                                                                 \
    "<rsc_location id='l' rsc='lbs'><rule id='r' score='-INFINITY' " attributes ">" body           \
    "</rule></rsc_location>"
#define TERM(id, attribute, operation, value)                                                      \
    "<expression id='" id "' attribute='" attribute "' operation='" operation "' value='" value    \
    "'/>"
#define MANUAL_BAN                                                                                 \
    "<rsc_location id='cli-ban-lbs-on-n1' rsc='lbs' role='Started' node='n1' score='-INFINITY'/>"

static void a_service_is_excluded_only_by_what_the_operator_has_fixed(void **unused)
{
    static const char xml[] = "<pacemaker-result><nodes>" NODE("n1", "true") NODE(
        "n2",
        "true") "</nodes>"
                "<node_attributes><node name='n1'><attribute name='lb-status' value='down'/></node>"
                "</node_attributes></pacemaker-result>";
    static const struct {
        bool is_excluded, has_proxy;
        const char *constraint;
    } cases[] = {
        {false, true, ""},
        {true, false, "<rsc_location id='l' rsc='lbs' node='n1' score='-INFINITY'/>"},
        {false, false, "<rsc_location id='l' rsc='lbs' node='n2' score='-INFINITY'/>"},
        {true, false,
         "<rsc_location id='l' node='n1' score='-INFINITY'><resource_set id='s'>"
         "<resource_ref id='lbs'/></resource_set></rsc_location>"},
        {false, false, MANUAL_BAN},
        {true, true, MANUAL_BAN},
        {true, false,
         BAN_RULE("boolean-op='or'",
                  TERM("a", "#uname", "eq", "n0") TERM("b", "#uname", "eq", "n1"))},
        {false, false,
         BAN_RULE("", TERM("a", "#uname", "ne", "n0") TERM("b", "#uname", "ne", "n1"))},
        {true, false, BAN_RULE("", TERM("a", "job", "ne", "proxy"))},
        {false, false, BAN_RULE("", TERM("a", "pingd", "ne", "1"))},
        {false, true,
         BAN_RULE("", TERM("a", "#uname", "eq",
                           "n1") "<date_expression id='d' operation='lt' end='2100-01-01'/>")},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_free char *cib = xasprintf(
            "<configuration><nodes><node uname='n2'><instance_attributes>" PARAM(
                "job", "proxy") "</instance_attributes></node></nodes><resources>"
                                "<primitive id='redis' class='ocf' provider='redis-ha' "
                                "type='redis'/><clone id='lbs'>"
                                "<primitive id='lb' class='ocf' provider='redis-ha' "
                                "type='haproxy'/></clone>"
                                "</resources><constraints>%s</constraints></configuration>",
            cases[i].constraint);
        cleanup_cluster_status struct cluster_status *cluster = nullptr;
        struct facts facts = {.resource = "redis",
                              .watch = FACTS_ABSENT,
                              .node_count = 1,
                              .nodes = {{.name = "n2", .is_proxy = cases[i].has_proxy}}};

        assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
        pacemaker_add_facts(cluster, &facts);
        if (!str_eq(facts_find(&facts, "n1")->haproxy.status, cases[i].is_excluded ? "" : "down"))
            fail_msg("case %zu: %s", i, cases[i].constraint);
        assert_int_equal(facts_find(&facts, "n2")->has_redis, !cases[i].has_proxy);
    }
}

static const char *sentinel_of(const char *resource, int port)
{
    static const char xml[] =
        "<pacemaker-result><node_attributes><node name='n1'>"
        "<attribute name='first-master' "
        "value='192.0.2.11:6379'/></node></node_attributes></pacemaker-result>";
    static const char cib[] =
        "<configuration><resources>"
        "<primitive id='redis' class='ocf' provider='redis-ha' type='redis'/>"
        "<primitive id='cache' class='ocf' provider='redis-ha' type='redis'/>"
        "<primitive id='queue' class='ocf' provider='redis-ha' type='redis'/>"
        "<primitive id='first' class='ocf' provider='redis-ha' type='sentinel'/>"
        "<primitive id='second' class='ocf' provider='redis-ha' "
        "type='sentinel'><instance_attributes>" PARAM(
            "redis", "cache") "</instance_attributes></primitive></resources></configuration>";
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    struct facts facts = {.report = {.node_count = 1, .nodes = {{.port = port}}}};

    snprintf(facts.resource, sizeof(facts.resource), "%s", resource);
    assert_int_equal(cib_file_status(xml, cib, &cluster), 0);
    pacemaker_add_facts(cluster, &facts);
    return text_format("%s", facts.sentinel.id);
}

static void a_sentinel_belongs_to_one_of_several_resources(void **unused)
{
    assert_string_equal(sentinel_of("redis", 6379), "first");
    assert_string_equal(sentinel_of("cache", 6390), "second");
    assert_string_equal(sentinel_of("queue", 6400), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(roles_and_attributes_are_read_per_node),
        cmocka_unit_test(redis_is_expected_unless_permanently_excluded),
        cmocka_unit_test(any_resource_colocated_with_the_primary_is_an_endpoint),
        cmocka_unit_test(a_degraded_result_ends_when_its_monitor_succeeds),
        cmocka_unit_test(the_last_attempt_to_fence_counts),
        cmocka_unit_test(a_recovered_crash_is_not_reported),
        cmocka_unit_test(only_whole_ids_match),
        cmocka_unit_test(truncated_reason_ends_at_a_word),
        cmocka_unit_test(longer_reason_is_cut_only_if_it_does_not_fit),
        cmocka_unit_test(a_node_is_covered_as_pacemaker_would_decide),
        cmocka_unit_test(a_fence_device_that_is_being_moved_is_not_stopped),
        cmocka_unit_test(a_voter_does_not_hide_a_stopped_fence_device),
        cmocka_unit_test(a_second_resource_anywhere_requires_a_selector),
        cmocka_unit_test(a_read_only_ip_is_recognized_by_its_rule),
        cmocka_unit_test(a_service_is_excluded_only_by_what_the_operator_has_fixed),
        cmocka_unit_test(a_sentinel_belongs_to_one_of_several_resources),
        cmocka_unit_test(invalid_xml_is_rejected),
    };

    return cmocka_run_group_tests(tests, cib_file_setup, scratch_remove);
}
