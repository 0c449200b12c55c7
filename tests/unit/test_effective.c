// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares our reading of many configurations with that of the installed Pacemaker. Redis runs on a
 * node in standby, so the scheduler plans a stop, which shows its timeout and its parameters.
 */
#include "agents/cli/facts/facts.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/resource/risk.h"
#include "tests/unit/cib_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <crm/crm.h>
#include <malloc.h>

#define SOON deadline_in(60000)

/* clang-format off */
#define AGENT             "class='ocf' provider='redis-ha' type='redis'"
#define PAIR(name, value) "<nvpair name='" name "' value='" value "'/>"
#define SET(kind, attributes, content) \
    "<" kind "_attributes " attributes ">" content "</" kind "_attributes>"
#define META(content)       SET("meta", "", content)
#define PARAMS(content)     SET("instance", "", content)
#define PROPERTIES(content) "<cluster_property_set>" content "</cluster_property_set>"
#define RULE(expression)    "<rule score='INFINITY'><" expression "/></rule>"
#define OPS(content)        "<operations>" content "</operations>"
#define STOP(attributes, content) "<op name='stop' interval='0' " attributes ">" content "</op>"
#define STOP_IN(timeout)    OPS(STOP("timeout='" timeout "'", ""))
#define TEMPLATE(content) \
    .agent = "template='t'", .others = "<template id='t' " AGENT ">" content "</template>"
#define OTHER(content) \
    "<primitive id='other' class='ocf' provider='heartbeat' type='IPaddr2'>" content "</primitive>"

#define SYNCHRONOUS    PAIR("synchronous", "Yes")
#define ASYNCHRONOUS   PAIR("synchronous", "false")
#define QUORUM         PAIR("requires", "Quorum")
#define UNMANAGED      PAIR("is-managed", "false")
#define TIMEOUT(value) PAIR("timeout", value)
#define PAST           RULE("date_expression operation='lt' end='2020-01-01'")
#define PRESENT        RULE("date_expression operation='gt' start='2020-01-01'")
#define FOR(type)      RULE("rsc_expression class='ocf' provider='redis-ha' type='" type "'")
#define DURING(action) RULE("op_expression name='" action "'")
#define WHERE(name, value) RULE("expression attribute='" name "' operation='eq' value='" value "'")
#define ANY_VERSION    nullptr /* The answer depends on the version of Pacemaker. */

struct example {
    const char *name, *answer;
    /* These are pieces of the CIB. All are optional. */
    const char *schema, *properties, *node, *transient, *others, *clone, *group, *agent, *own;
    const char *constraints, *defaults, *op_defaults;
};

static const struct example examples[] = {
    {"nothing is set", "20000", .own = ""},
    {"plain values", "600000 synchronous quorum",
     .own = PARAMS(SYNCHRONOUS) META(QUORUM) STOP_IN("600s")},
    {"an old schema", "600000 synchronous", .schema = "pacemaker-2.10",
     TEMPLATE(PARAMS(SYNCHRONOUS) STOP_IN("600"))},

    {"a template", "600000 synchronous quorum",
     TEMPLATE(PARAMS(SYNCHRONOUS) META(QUORUM) STOP_IN("10min"))},
    {"values of both a template and its primitive", ANY_VERSION,
     TEMPLATE(PARAMS(SYNCHRONOUS)), .own = PARAMS(ASYNCHRONOUS)},
    {"an operation replaces that of the template", "20000",
     TEMPLATE(STOP_IN("1h")), .own = OPS(STOP("", ""))},
    {"a stop cannot be disabled", "9000",
     TEMPLATE(STOP_IN("1h")), .own = OPS(STOP("enabled='false' timeout='9'", ""))},
    {"other operations of a template remain", "3600000",
     TEMPLATE(STOP_IN("1h")), .own = OPS("<op name='start' interval='0' timeout='9'/>")},
    {"values of the clone", "20000 synchronous quorum", .clone = PARAMS(SYNCHRONOUS) META(QUORUM)},
    {"a group precedes its clone", "20000 synchronous",
     .clone = PARAMS(ASYNCHRONOUS), .group = PARAMS(SYNCHRONOUS)},
    {"a clone without instances", "20000 synchronous",
     .clone = META(PAIR("clone-max", "0")), .own = PARAMS(SYNCHRONOUS)},
    {"an unmanaged clone", "unmanaged", .clone = META(UNMANAGED)},
    {"a clone precedes the defaults", "20000",
     .defaults = META(UNMANAGED), .clone = META(PAIR("is-managed", "on"))},
    {"an invalid boolean", "unmanaged", .own = META(PAIR("is-managed", "ture"))},

    /* Pacemaker 3.0.0 does not follow the references of a cloned primitive. */
    {"a shared set", ANY_VERSION,
     .others = OTHER(SET("meta", "id='s'", UNMANAGED)), .own = SET("meta", "id-ref='s'", "")},
    {"a shared value", "20000 synchronous", .clone = PARAMS("<nvpair id-ref='s'/>"),
     .others = OTHER(PARAMS("<nvpair id='s' name='synchronous' value='Yes'/>"))},
    {"shared operations", "7000", .own = "<operations id-ref='s'/>",
     .others = OTHER("<operations id='s'>" STOP("timeout='7'", "") "</operations>")},
    {"scores", "3600000",
     .own = SET("instance", "score='1'", SYNCHRONOUS) SET("instance", "score='2'", ASYNCHRONOUS),
     .op_defaults = SET("meta", "score='1'", TIMEOUT("5")) SET("meta", "score='2'", TIMEOUT("1h"))},
    {"equal scores", ANY_VERSION, .own = PARAMS(SYNCHRONOUS) PARAMS(ASYNCHRONOUS),
     .op_defaults = META(TIMEOUT("1h")) META(TIMEOUT("5m"))},
    {"scores in an operation", ANY_VERSION, .own = OPS(STOP("",
         SET("meta", "score='1'", TIMEOUT("5")) SET("meta", "score='2'", TIMEOUT("7"))))},
    {"equal scores in an operation", ANY_VERSION,
     .own = OPS(STOP("", META(TIMEOUT("5")) META(TIMEOUT("7"))))},

    {"defaults of another agent", "20000",
     .defaults = META(FOR("haproxy") QUORUM), .op_defaults = META(FOR("haproxy") TIMEOUT("600"))},
    {"defaults of the template's agent", "600000 quorum", TEMPLATE(""),
     .defaults = META(FOR("redis") QUORUM), .op_defaults = META(FOR("redis") TIMEOUT("600"))},
    {"defaults of single actions", "7000",
     .op_defaults = META(DURING("monitor") TIMEOUT("5")) META(DURING("stop") TIMEOUT("7"))},
    {"rules for the past", "20000", .properties = PROPERTIES(PAST PAIR("maintenance-mode", "true")),
     .defaults = META(PAST PAIR("maintenance", "true")), .op_defaults = META(PAST TIMEOUT("5"))},
    {"a rule for the present", "unmanaged",
     .properties = PROPERTIES(PRESENT PAIR("maintenance-mode", "true"))},
    {"a node in maintenance", "unmanaged", .transient = PARAMS(PAIR("maintenance", "true"))},
    {"a rule for another node", "20000", .own = PARAMS(WHERE("#uname", "n2") SYNCHRONOUS)},
    {"a rule on a transient attribute", "20000 synchronous",
     .transient = PARAMS(PAIR("site", "a")), .own = PARAMS(WHERE("site", "a") SYNCHRONOUS)},
    {"operation defaults of one node", ANY_VERSION,
     .op_defaults = META(WHERE("#uname", "n1") TIMEOUT("5"))},

    {"an operation's attribute comes first", "9000",
     .own = OPS(STOP("timeout='9'", META(TIMEOUT("7")))), .op_defaults = META(TIMEOUT("5"))},
    {"its meta attributes come next", "7000",
     .own = OPS(STOP("", META(TIMEOUT("7")))), .op_defaults = META(TIMEOUT("5"))},
    {"milliseconds", "1500", .own = STOP_IN("1500ms")},
    {"a long unit", ANY_VERSION, .own = STOP_IN("2 minutes")},
    {"ISO 8601 is not valid in a timeout", "20000", .own = STOP_IN("PT2M30S")},
    {"an invalid timeout", "20000", .own = STOP_IN("soon"), .op_defaults = META(TIMEOUT("5"))},
};
/* clang-format on */

static const char *piece(const char *text)
{
    return text ? text : "";
}

static void write_cib(const struct example *example)
{
    const char *redis = text_format("<primitive id='redis' %s>%s</primitive>",
                                    example->agent ? example->agent : AGENT, piece(example->own));
    const char *member =
        example->group ? text_format("<group>%s%s</group>", example->group, redis) : redis;
    const char *content = text_format(
        "<configuration><crm_config>%s</crm_config><nodes><node id='1' uname='n1'>%s%s</node>"
        "<node id='2' uname='n2'/></nodes><resources>%s"
        "<primitive id='fence' class='stonith' type='fence_ipmilan'/>"
        "<clone id='redis-clone'>%s%s</clone></resources><constraints>%s</constraints>"
        "<rsc_defaults>%s</rsc_defaults><op_defaults>%s</op_defaults></configuration><status>"
        "<node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='down'/>"
        "<node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>"
        "<transient_attributes>%s</transient_attributes><lrm><lrm_resources>"
        "<lrm_resource id='redis' " AGENT "><lrm_rsc_op operation_key='redis_start_0' "
        "operation='start' call-id='1' rc-code='0' op-status='0' interval='0' "
        "transition-key='1:1:0:00000000-0000-0000-0000-000000000000'/>"
        "</lrm_resource></lrm_resources></lrm></node_state></status>",
        piece(example->properties), PARAMS(PAIR("standby", "on")), piece(example->node),
        piece(example->others), piece(example->clone), member, piece(example->constraints),
        piece(example->defaults), piece(example->op_defaults), piece(example->transient));

    assert_int_equal(cib_file_write(example->schema ? example->schema : "none", content), 0);
}

static const char *format_answer(long long stop_ms, bool is_synchronous, bool requires_quorum)
{
    return text_format("%lld%s%s", stop_ms, is_synchronous ? " synchronous" : "",
                       requires_quorum ? " quorum" : "");
}

static void read_facts(struct facts *facts)
{
    cleanup_cluster_status struct cluster_status *cluster = nullptr;

    *facts = (struct facts){.resource = "redis", .watch = FACTS_ABSENT};
    if (cluster_status_query(SOON, &cluster))
        fail_msg("%s", tool_failure());
    pacemaker_add_facts(cluster, facts);
    pacemaker_add_config(cluster, facts);
}

static const char *our_answer(void)
{
    struct facts facts;
    const char *answer;
    bool is_managed;

    assert_int_equal(cib_is_managed("n1", "redis", SOON, &is_managed), 0);
    if (!is_managed)
        return "unmanaged";
    read_facts(&facts);
    answer =
        format_answer(facts.config.stop_timeout_ms, facts.wants_synchronous, facts.requires_quorum);
    facts_clear(&facts);
    return answer;
}

#define PLANNED_STOP "//action_set/rsc_op[@operation='stop']/attributes"

static const char *pacemakers_answer(void)
{
    static const char *const argv[] = {"crm_resource", "--resource=redis:0", "--meta",
                                       "--get-parameter=requires", nullptr};
    cleanup_cluster_status struct cluster_status *plan = nullptr, *actions = nullptr;
    cleanup_free char *cib = scratch_text("cib.xml"), *requirement = nullptr, *timeout = nullptr;
    xmlDoc *graph = nullptr;

    (void)run_tool(argv, SOON, &requirement);
    assert_int_equal(simulate(scratch_dir, cib, SOON, &plan, &graph), 0);
    actions = (struct cluster_status *)graph;
    timeout = cluster_status_text(actions, PLANNED_STOP "/@CRM_meta_timeout");
    if (!timeout)
        return "unmanaged";
    return format_answer(atoll(timeout),
                         cluster_status_has(actions, PLANNED_STOP "[@synchronous='Yes']"),
                         strstr(piece(requirement), "Quorum"));
}

static void agrees_with_pacemaker(void **state)
{
    const struct example *example = *state;
    const char *ours;

    write_cib(example);
    ours = our_answer();
    assert_string_equal(ours, pacemakers_answer());
    if (example->answer)
        assert_string_equal(ours, example->answer);
}

/* clang-format off */
static const struct example indirect = {
    .agent = "template='t'",
    .others = "<template id='t' " AGENT ">" META(PAIR("priority", "+INFINITY"))
              OPS("<op name='promote' interval='0'/>") "</template>"
              "<group id='g'>" PARAMS(WHERE("#uname", "n1") PAIR("ip", "192.0.2.1"))
              PARAMS(WHERE("#uname", "n2") PAIR("ip", "192.0.2.2")) OTHER("") "</group>"
              "<template id='d' class='stonith' type='fence_apc'>"
              PARAMS(PAIR("pcmk_delay_base", "n1:0;n2:1min")) "</template>"
              "<clone>" META(PAIR("globally-unique", "true")) "<primitive template='d'/></clone>"
              "<bundle><podman image='i'/><network control-port='3121'/>"
              "<primitive id='bundled' " AGENT "/></bundle>",
    .group = "",
    .node = PARAMS(PAST PAIR("redis-address", "old")) PARAMS(PAIR("redis-address", "new")),
    .properties = PROPERTIES(PAST PAIR("priority-fencing-delay", "5"))
                  PROPERTIES(PAIR("priority-fencing-delay", "PT2M"))
                  PROPERTIES(PAIR("no-quorum-policy", "Ignore")),
    .constraints = "<rsc_colocation rsc='g' with-rsc='redis-clone' score='INFINITY'/>",
    .defaults = META(PAIR("clone-max", "2") PAIR("target-role", "stopped")),
    .op_defaults = META(DURING("promote") PAIR("on-fail", "demote")),
};
/* clang-format on */

static void check_sees_indirect_values(void **unused)
{
    struct facts facts;

    write_cib(&indirect);
    read_facts(&facts);
    assert_true(facts.config.ignores_quorum);
    assert_true(facts.config.promote_demotes_on_failure);
    assert_true(facts.config.fence_race.has_priority);
    assert_int_equal(facts.config.fence_race.delay_s, 120);
    assert_int_equal(facts.config.fence_race.device_delay_s, 60);
    facts_clear(&facts);
}

static void agents_see_indirect_values(void **unused)
{
    cleanup_strlist struct strlist ids = {}, all = {}, on_n2 = {};
    cleanup_free char *address = nullptr;
    bool is_disabled;

    write_cib(&indirect);
    assert_int_equal(effective_values("//primitive[@type='redis']/@id", SOON, &ids), 0);
    assert_int_equal(ids.count, 2);
    assert_int_equal(cib_addresses_of("redis", false, SOON, &all), 0);
    assert_int_equal(all.count, 2);
    assert_int_equal(cib_addresses_on("n2", "redis", SOON, &on_n2), 0);
    assert_int_equal(on_n2.count, 1);
    assert_string_equal(on_n2.item[0], "192.0.2.2");
    assert_int_equal(cib_node_attribute("n1", "redis-address", SOON, &address), 0);
    assert_string_equal(address, "new");
    assert_int_equal(cib_is_disabled("redis", SOON, &is_disabled), 0);
    assert_true(is_disabled);
    assert_int_equal(gate_count_possible_servers("redis", 3, SOON), 2);
}

static void an_ipv6_address_has_one_spelling(void **unused)
{
    static const struct example example = {
        .others = OTHER(PARAMS(PAIR("ip", "2001:DB8:0::0010"))),
        .constraints = "<rsc_colocation rsc='other' with-rsc='redis-clone' score='INFINITY'/>",
    };
    cleanup_strlist struct strlist addresses = {};

    write_cib(&example);
    assert_int_equal(cib_addresses_of("redis", false, SOON, &addresses), 0);
    assert_int_equal(addresses.count, 1);
    assert_string_equal(addresses.item[0], "2001:db8::10");
}

/* Returns a piece of XML `count` times, with a number for each `#`. The caller frees the text. */
static char *numbered(const char *xml, int count)
{
    char *text = nullptr;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    assert_non_null(out);
    for (int i = 0; i < count; i++) {
        for (const char *cursor = xml; *cursor; cursor++) {
            if (*cursor == '#')
                fprintf(out, "%d", i);
            else
                fputc(*cursor, out);
        }
    }
    assert_int_equal(fclose(out), 0);
    return text;
}

/* clang-format off */
#define ADDRESS(id) \
    "<primitive id='" id "' class='ocf' provider='heartbeat' type='IPaddr2'>" \
    PARAMS(PAIR("ip", id)) "</primitive>"
#define COLOCATE(one, other, attributes) \
    "<rsc_colocation rsc='" one "' with-rsc='" other "' " attributes "/>"
#define ENDPOINTS \
    "<group id='both'>" ADDRESS("first") ADDRESS("second") "</group>" \
    ADDRESS("reversed") ADDRESS("apart") ADDRESS("in-set")
#define ENDPOINT_CONSTRAINTS \
    "<rsc_colocation score='1'><resource_set><resource_ref id='in-set'/></resource_set>" \
    "<resource_set role='Promoted'><resource_ref id='redis-clone'/></resource_set></rsc_colocation>" \
    COLOCATE("apart", "redis-clone", "score='-INFINITY'") \
    COLOCATE("redis", "reversed", "score='1'") \
    COLOCATE("both", "redis-clone", "score='1' with-rsc-role='Promoted'")
/* clang-format on */

static void assert_addresses(bool to_primary, const char *expected)
{
    cleanup_strlist struct strlist addresses = {};
    cleanup_free char *text = nullptr;

    assert_int_equal(cib_addresses_of("redis", to_primary, SOON, &addresses), 0);
    text = strlist_join((const char *const *)addresses.item, " ", " ");
    assert_string_equal(text, expected);
}

static void endpoints_are_found_among_many_resources(void **unused)
{
    cleanup_free char *pairs = numbered(ADDRESS("a#") ADDRESS("b#"), 300);
    cleanup_free char *colocations = numbered(COLOCATE("a#", "b#", "score='1'"), 300);
    cleanup_free char *others = xasprintf("%s" ENDPOINTS, pairs);
    cleanup_free char *constraints = xasprintf("%s" ENDPOINT_CONSTRAINTS, colocations);

    write_cib(&(struct example){.others = others, .constraints = constraints});
    assert_addresses(false, "first second reversed in-set");
    assert_addresses(true, "first second in-set");
}

static void a_ban_is_found_among_many_constraints(void **unused)
{
    const struct simulate_goal goal = {.resource = "other", .node = "n1"};
    cleanup_free char *harmless = numbered("<rsc_location rsc='other' node='n1' score='#'/>", 300);
    cleanup_free char *constraints =
        xasprintf("%s<rsc_location id='ban' rsc='other' node='n1' score='-INFINITY'/>", harmless);
    cleanup_strlist struct strlist ids = {};
    bool will_run;

    write_cib(&(struct example){.properties = PROPERTIES(PAIR("stonith-enabled", "false")),
                                .node = SET("instance", "score='1'", PAIR("standby", "off")),
                                .others = OTHER(""),
                                .constraints = constraints});
    assert_int_equal(simulate_find_constraints(&goal, SOON, &will_run, &ids), 0);
    assert_false(will_run);
    assert_int_equal(ids.count, 1);
    assert_string_equal(ids.item[0], "ban");
}

static void fencing_is_relied_on_only_where_it_is_certain(void **unused)
{
    static const struct example cases[] = {
        {.answer = "fenced", .defaults = META(FOR("haproxy") QUORUM)},
        {.answer = "fenced", .properties = PROPERTIES(PAIR("no-quorum-policy", "ignore"))},
        {.answer = "quorum", TEMPLATE(META(QUORUM))},
        {.answer = "", .others = OTHER(META(QUORUM))},
        {.answer = "", .properties = PROPERTIES(PAIR("stonith-enabled", "No"))},
        {.answer = "", .properties = PROPERTIES(PAST PAIR("stonith-enabled", "false"))},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct cluster_risk risk;

        write_cib(&cases[i]);
        (void)cluster_risk("redis", SOON, &risk); /* It goes on to ask Corosync. */
        free(risk.reason);
        assert_int_equal(risk.is_fenced, str_eq(cases[i].answer, "fenced"));
        assert_int_equal(risk.requires_quorum, str_eq(cases[i].answer, "quorum"));
    }
}

static void what_cannot_be_determined_is_unknown(void **unused)
{
    cleanup_cluster_status struct cluster_status *cluster = nullptr;
    cleanup_strlist struct strlist values = {};

    /* Pacemaker ignores this resource. A missing template would crash the library of 3.0.3. */
    write_cib(&(struct example){.agent = "class='lsb' type='redis'",
                                .clone = META(PAIR("promotable", "true"))});
    assert_int_equal(cluster_status_query(SOON, &cluster), 0);
    assert_int_equal(pacemaker_stop_timeout_ms(cluster, "redis"), -1);
    assert_int_not_equal(effective_values("//primitive[", SOON, &values), 0);
    assert_int_equal(scratch_empty(nullptr), 0);
    assert_int_not_equal(effective_values("//primitive/@id", SOON, &values), 0);
    assert_non_null(strstr(tool_failure(), "the CIB cannot be read"));
}

static size_t heap_after_reads(int count)
{
    for (int i = 0; i < count; i++) {
        xmlNode *root = cib_connection_read(nullptr, true);

        assert_non_null(root);
        xmlFreeDoc(root->doc);
    }
    return mallinfo2().uordblks;
}

/* redis-watch reads the CIB every second. With Pacemaker 3, each read could leak kilobytes. */
static void reading_the_cib_leaks_nothing(void **unused)
{
    size_t before;

    write_cib(&(struct example){});
    crm_log_preinit(PACEMAKER_CLIENT, 0, nullptr); /* A CIB in a file needs the schemas. */
    before = heap_after_reads(20);
    assert_in_range(heap_after_reads(100), 0, before + 10000);
}

int main(void)
{
    static const struct CMUnitTest others[] = {
        cmocka_unit_test(check_sees_indirect_values),
        cmocka_unit_test(agents_see_indirect_values),
        cmocka_unit_test(an_ipv6_address_has_one_spelling),
        cmocka_unit_test(endpoints_are_found_among_many_resources),
        cmocka_unit_test(a_ban_is_found_among_many_constraints),
        cmocka_unit_test(fencing_is_relied_on_only_where_it_is_certain),
        cmocka_unit_test(what_cannot_be_determined_is_unknown),
        cmocka_unit_test(reading_the_cib_leaks_nothing),
    };
    struct CMUnitTest tests[ARRAY_SIZE(examples) + ARRAY_SIZE(others)];

    for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
        tests[i] = (struct CMUnitTest){.name = examples[i].name,
                                       .test_func = agrees_with_pacemaker,
                                       .initial_state = (void *)&examples[i]};
    memcpy(tests + ARRAY_SIZE(examples), others, sizeof(others));
    /* crm_node takes the name of the local node from here. */
    setenv("OCF_RESKEY_CRM_meta_on_node", "n1", 1);
    return cmocka_run_group_tests(tests, cib_file_setup, scratch_remove);
}
