// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests node attributes without a cluster, using Pacemaker's real tools and scripts that imitate
 * the output of other releases. tests/cluster covers a running cluster.
 */
#include "lib/ha/resource/state_file.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/cluster_status.h"
#include "lib/pacemaker/effective.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <sched.h>

#include "server_run.h"

/* Installs a fake tool with a fixed response. It records its arguments in a file, one per line. */
static void install_fake_tool(const char *name, const char *output, int code)
{
    cleanup_free char *path = scratch_path(name), *response = xasprintf("%s.out", path);
    cleanup_free char *text =
        xasprintf("#!/bin/sh\nprintf '%%s\\n' \"$@\" >> %s/arguments\n/bin/cat %s\nexit %d\n",
                  scratch_dir, response, code);

    assert_int_equal(file_write_atomic(path, text, 0755), 0);
    assert_int_equal(file_write_atomic(response, output, 0644), 0);
}

static void assert_arguments(const char *expected)
{
    cleanup_free char *text = scratch_text("arguments");

    assert_string_equal(text, expected);
}

static void assert_attribute(int expected, const char *value)
{
    cleanup_free char *got = nullptr;

    assert_int_equal(attr_get("n1", "x", test_deadline(), &got), expected);
    if (value)
        assert_string_equal(got, value);
    else
        assert_null(got);
}

static int use_fake_tools(void **state)
{
    setenv("PATH", scratch_dir, 1);
    return scratch_empty(state);
}

static int use_system_tools(void **state)
{
    return setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1);
}

/* Since Pacemaker 3.0.1, a write is retried for 15 s, and then fails with a generic code. */
static bool write_is_undelivered(const char *value)
{
    int rc = attr_set("rha-test", value, deadline_in(CIB_QUERY_MS));

    return rc == -ENOTCONN || rc == -ETIMEDOUT || rc == -EREMOTEIO;
}

static void missing_cluster_is_reported(void **state)
{
    bool found;

    /* A private network namespace hides the sockets of any running cluster. */
    if (geteuid() != 0 || unshare(CLONE_NEWNET) || access("/usr/sbin/attrd_updater", X_OK))
        skip();
    assert_true(write_is_undelivered("1"));
    assert_true(write_is_undelivered(nullptr));
    assert_int_equal(attr_is_anywhere("rha-test", "1", test_deadline(), &found), -ENOTCONN);
    assert_attribute(-ENOTCONN, nullptr);
}

static void retrying_tool_does_not_use_up_the_action(void **state)
{
    cleanup_free char *tool = scratch_path("attrd_updater");
    const struct ocf_context context = {.action = "stop",
                                        .in_cluster = true,
                                        .run_dir = scratch_dir,
                                        .deadline = deadline_in(10000)};

    assert_int_equal(file_write_atomic(tool, "#!/bin/sh\nexec /bin/sleep 15\n", 0755), 0);
    attribute_publish(&context, "x", nullptr);
    assert_false(deadline_passed(context.deadline));
}

static void missing_tools_say_nothing_about_the_cluster(void **state)
{
    assert_int_equal(attr_set("x", "1", test_deadline()), -ENOEXEC);
    assert_int_equal(attr_set("x", nullptr, test_deadline()), -ENOEXEC);
    assert_attribute(-ENOEXEC, nullptr);
    assert_string_equal(tool_failure(), "cibadmin cannot be run: No such file or directory");
}

static void value_is_passed_as_one_argument(void **state)
{
    install_fake_tool("attrd_updater", "", 0);
    assert_int_equal(attr_set("master-redis", ATTR_MINUS_INFINITY, test_deadline()), 0);
    assert_arguments("--name=master-redis\n--update=-INFINITY\n--delay=0\n");
    assert_int_equal(attr_set("master-redis", nullptr, test_deadline()), 0);
    assert_arguments("--name=master-redis\n--update=-INFINITY\n--delay=0\n"
                     "--name=master-redis\n--delete\n--delay=0\n");
}

static void dampening_is_set_with_the_value(void **state)
{
    install_fake_tool("attrd_updater", "", 0);
    assert_int_equal(attr_set_dampened("x", "up", 5000, test_deadline()), 0);
    assert_arguments("--name=x\n--update-both=up\n--delay=5000ms\n");
}

static void value_is_found_on_any_node(void **state)
{
    bool found;

    install_fake_tool("attrd_updater",
                      "name=\"x\" host=\"up\" value=\"down\"\n"
                      "name=\"x\" host=\"n2\" value=\"degraded\"\n",
                      0);
    assert_int_equal(attr_is_anywhere("x", "degraded", test_deadline(), &found), 0);
    assert_true(found);
    assert_int_equal(attr_is_anywhere("x", "up", test_deadline(), &found), 0);
    assert_false(found);
}

static void reply_in_an_unknown_format_is_reported(void **state)
{
    bool found;

    install_fake_tool("attrd_updater", "x on n1: up\n", 0);
    assert_int_equal(attr_is_anywhere("x", "up", test_deadline(), &found), -EBADMSG);
    assert_string_equal(tool_failure(), "attrd_updater printed output that cannot be parsed");
}

static void increment_syntax_is_rejected(void **state)
{
    install_fake_tool("attrd_updater", "", 0);
    assert_int_equal(attr_set("x", "value++", test_deadline()), -EINVAL);
    assert_int_equal(attr_set("x", "value+=2", test_deadline()), -EINVAL);
    assert_arguments("");
}

static void permanent_value_is_written_for_any_node(void **state)
{
    install_fake_tool("crm_attribute", "", 0);
    assert_int_equal(attr_set_permanent("n2", "redis-epoch", "-1", test_deadline()), 0);
    assert_arguments("--node=n2\n--name=redis-epoch\n--lifetime=forever\n--update=-1\n");
}

/* The configuration precedes the node status in the CIB. */
static void permanent_value_takes_precedence(void **state)
{
    install_fake_tool(
        "cibadmin",
        "<xpath-query>\n  <nvpair id=\"nodes-1-x\" name=\"x\" value=\"10.0.0.1\"/>\n"
        "  <nvpair id=\"status-1-x\" name=\"x\" value=\"10.0.0.2\"/>\n</xpath-query>\n",
        0);
    assert_attribute(0, "10.0.0.1");
    install_fake_tool("cibadmin", "<nvpair id=\"status-1-x\" name=\"x\" value=\"10.0.0.2\"/>\n", 0);
    assert_attribute(0, "10.0.0.2");
}

static void unset_value_is_not_an_error(void **state)
{
    static const int codes[] = {68, 78, 105};

    for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
        install_fake_tool("cibadmin", "Call cib_query failed (-6): No such device or address\n",
                          codes[i]);
        assert_attribute(0, nullptr);
        install_fake_tool("attrd_updater", "Could not delete x\n", codes[i]);
        assert_int_equal(attr_set("x", nullptr, test_deadline()), 0);
    }
}

static void other_nodes_are_counted(void **state)
{
    size_t count;

    install_fake_tool("cibadmin",
                      "<xpath-query>\n  <nvpair id=\"a\" name=\"x\" value=\"replica\"/>\n"
                      "  <nvpair id=\"b\" name=\"x\" value=\"primary\"/>\n</xpath-query>\n",
                      0);
    assert_int_equal(attr_count_others("n1", "x", "down", test_deadline(), &count), 0);
    assert_int_equal(count, 2);
}

/*
 * Pacemaker uses the host name if corosync's list has no name. The XML is from cibadmin 2.1.5 and
 * includes a remote node.
 */
static void unnamed_node_gets_its_name_from_the_cib(void **state)
{
    struct nodes nodes = {.count = 3,
                          .node = {{.id = 1, .name = "fd00::1", .address = "fd00::1", true},
                                   {.id = 2, .name = "two", .address = "fd00::2"},
                                   {.id = 3, .name = "fd00::3", .address = "fd00::3", true}}};

    install_fake_tool("cibadmin",
                      "<nodes>\n"
                      "  <node id=\"2\" uname=\"n2\"/>\n"
                      "  <node id=\"1\" uname=\"n1\">\n"
                      "    <instance_attributes id=\"nodes-1\">\n"
                      "      <nvpair id=\"nodes-1-standby\" name=\"standby\" value=\"on\"/>\n"
                      "    </instance_attributes>\n"
                      "  </node>\n"
                      "  <node type=\"remote\" id=\"r3\" uname=\"r3\"/>\n"
                      "</nodes>\n",
                      0);
    assert_int_equal(cib_name_nodes(&nodes, test_deadline()), 0);
    assert_string_equal(nodes.node[0].name, "n1");
    assert_string_equal(nodes.node[1].name, "two");
    assert_string_equal(nodes.node[2].name, "fd00::3"); /* This node has never joined. */
    assert_true(nodes_lack_names(&nodes));
    assert_ptr_equal(nodes_find(&nodes, "n1"), &nodes.node[0]);
    assert_ptr_equal(nodes_find(&nodes, "fd00::1"), &nodes.node[0]);
}

static void assert_last_failure(const char *output, const char *expected)
{
    cleanup_free char *cause = nullptr;

    install_fake_tool("cibadmin", output, 0);
    assert_int_equal(cib_last_failure("n1", "redis", test_deadline(), &cause), 0);
    assert_true(str_starts(cause, expected));
}

static void last_failure_is_its_reason_or_else_its_key(void **state)
{
    assert_last_failure("<lrm_rsc_op operation_key='k' exit-reason='a &lt; b > c'/>", "a < b > c");
    assert_last_failure("<lrm_rsc_op exit-reason='' operation_key='key'/>", "key");
    assert_last_failure("<lrm_rsc_op operation_key='key'/>", "key");
    assert_last_failure("<lrm_rsc_op operation_key='k' exit-reason='truncated \xe2\x82'/>",
                        "truncated ");
}

static void warnings_may_surround_the_xml(void **state)
{
    install_fake_tool("cibadmin", "warning: a\n<nvpair value=\"1\"/>\nwarning: b\n", 0);
    assert_attribute(0, "1");
    install_fake_tool("cibadmin", "warning: a\n", 0);
    assert_attribute(-EBADMSG, nullptr);
}

static void fencer_is_read(void **state)
{
    bool is_pending;
    int count;

    install_fake_tool("stonith_admin",
                      "<r><fence_event status='failed'/><fence_event status='pending'/></r>", 0);
    assert_int_equal(fencing_is_pending("n1", test_deadline(), &is_pending), 0);
    assert_true(is_pending);
    assert_int_equal(fencing_count_devices("n1", test_deadline(), &count), -EBADMSG);
    install_fake_tool("stonith_admin", "<r><list count='2'/><status code='0'/></r>", 0);
    assert_int_equal(fencing_is_pending("n1", test_deadline(), &is_pending), 0);
    assert_false(is_pending);
    assert_int_equal(fencing_count_devices("n1", test_deadline(), &count), 0);
    assert_int_equal(count, 2);
}

/* crm_mon succeeds with this output while Pacemaker starts, or if it cannot read the CIB. */
static void missing_status_is_not_an_empty_cluster(void **state)
{
    cleanup_free char *program = scratch_path(EFFECTIVE_PROGRAM);
    cleanup_cluster_status struct cluster_status *cluster = nullptr;

    effective_set_program(program);
    install_fake_tool(EFFECTIVE_PROGRAM, "<configuration/>", 0);
    install_fake_tool("crm_mon",
                      "<pacemaker-result><pacemakerd state='starting_daemons'/>"
                      "<status code='0' message='OK'/></pacemaker-result>",
                      0);
    assert_int_equal(cluster_status_query(test_deadline(), &cluster), -ENOTCONN);
    assert_null(cluster);
    assert_true(str_starts(tool_failure(), "crm_mon "));
    install_fake_tool("crm_mon", "<pacemaker-result><summary/></pacemaker-result>", 0);
    assert_int_equal(cluster_status_query(test_deadline(), &cluster), 0);
}

static void failure_is_distinguished_from_absence(void **state)
{
    install_fake_tool("cibadmin", "", 4); /* Access is denied. */
    assert_attribute(geteuid() == 0 ? -EREMOTEIO : -EACCES, nullptr);
    install_fake_tool("cibadmin", "", 124);
    assert_attribute(-ETIMEDOUT, nullptr);
    install_fake_tool("attrd_updater", "", 1);
    assert_int_equal(attr_set("x", "1", test_deadline()), -EREMOTEIO);
    assert_int_equal(attr_set("x", nullptr, test_deadline()), -EREMOTEIO);
}

int main(void)
{
#define WITH_FAKE_TOOLS(test)                                                                      \
    cmocka_unit_test_setup_teardown(test, use_fake_tools, use_system_tools)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(missing_cluster_is_reported, use_system_tools),
        WITH_FAKE_TOOLS(retrying_tool_does_not_use_up_the_action),
        WITH_FAKE_TOOLS(missing_tools_say_nothing_about_the_cluster),
        WITH_FAKE_TOOLS(value_is_passed_as_one_argument),
        WITH_FAKE_TOOLS(dampening_is_set_with_the_value),
        WITH_FAKE_TOOLS(value_is_found_on_any_node),
        WITH_FAKE_TOOLS(reply_in_an_unknown_format_is_reported),
        WITH_FAKE_TOOLS(increment_syntax_is_rejected),
        WITH_FAKE_TOOLS(permanent_value_is_written_for_any_node),
        WITH_FAKE_TOOLS(permanent_value_takes_precedence),
        WITH_FAKE_TOOLS(unset_value_is_not_an_error),
        WITH_FAKE_TOOLS(other_nodes_are_counted),
        WITH_FAKE_TOOLS(unnamed_node_gets_its_name_from_the_cib),
        WITH_FAKE_TOOLS(last_failure_is_its_reason_or_else_its_key),
        WITH_FAKE_TOOLS(warnings_may_surround_the_xml),
        WITH_FAKE_TOOLS(fencer_is_read),
        WITH_FAKE_TOOLS(missing_status_is_not_an_empty_cluster),
        WITH_FAKE_TOOLS(failure_is_distinguished_from_absence),
    };

    return cmocka_run_group_tests_name("attr", tests, scratch_make, scratch_remove);
}
