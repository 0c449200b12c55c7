// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The node list of a real corosync, alone in name spaces of its own; without root there is none.
 */
#include "lib/corosync/votes.h"
#include "lib/pacemaker/cib.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include "server_run.h"

static bool alone; /* in name spaces of our own */

static const char hosts[] = "127.0.0.1 localhost\n"
                            "127.0.0.2 second.example\n";

/* The middle one, which is this node, is named by a name that resolves; the last has no name. */
static const char config[] = "totem {\n"
                             "    version: 2\n"
                             "    cluster_name: test\n"
                             "    transport: knet\n"
                             "    crypto_cipher: none\n"
                             "    crypto_hash: none\n"
                             "    ip_version: ipv4\n"
                             "}\n"
                             "nodelist {\n"
                             "    node {\n"
                             "        ring0_addr: 192.0.2.1\n"
                             "        name: n1\n"
                             "        nodeid: 11\n"
                             "    }\n"
                             "    node {\n"
                             "        ring0_addr: second.example\n"
                             "        name: n2\n"
                             "        nodeid: 12\n"
                             "    }\n"
                             "    node {\n"
                             "        ring0_addr: 192.0.2.3\n"
                             "        nodeid: 13\n"
                             "    }\n"
                             "}\n"
                             "quorum {\n"
                             "    provider: corosync_votequorum\n"
                             "}\n"
                             "logging {\n"
                             "    to_stderr: yes\n"
                             "    to_syslog: no\n"
                             "}\n";

static bool loopback_up(void)
{
    struct ifreq request = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    cleanup_close int fd = socket(AF_INET, SOCK_DGRAM, 0);

    return ioctl(fd, SIOCSIFFLAGS, &request) == 0;
}

/* Network for corosync's sockets, mounts for its files: nothing of it is seen outside. */
static bool leave_the_machine(void)
{
    static const char *const directories[] = {"/dev/shm", "/run", "/var/lib/corosync"};

    /* The name is what corosync finds itself by, where the address is given as one. */
    if (unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS) ||
        sethostname("n2", strlen("n2")) || mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL))
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
        if (mount("test", directories[i], "tmpfs", 0, NULL))
            return false;
    return loopback_up();
}

static int set_up(void **state)
{
    cleanup_free char *path = NULL;

    if (scratch_make(state))
        return -1;
    alone = geteuid() == 0 && leave_the_machine();
    if (!alone)
        return 0;
    path = scratch_path("hosts");
    return file_write_atomic(path, hosts, 0644) || mount(path, "/etc/hosts", "none", MS_BIND, NULL);
}

static int tear_down(void **state)
{
    return scratch_remove(state);
}

static pid_t corosync_spawn(const char *text, struct nodes *nodes)
{
    cleanup_free char *path = scratch_path("corosync.conf");
    const char *const argv[] = {"corosync", "-f", "-c", path, NULL};
    pid_t pid;

    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(nodes_read(nodes) == 0);
    nodes_resolve(nodes);
    return pid;
}

/* As an administrator removes a node while the cluster runs. */
static void first_node_remove(void)
{
    static const char *const argv[] = {"corosync-cfgtool", "-R", NULL};
    cleanup_free char *path = scratch_path("corosync.conf"), *text = xstrdup(config);
    char *node = strstr(text, "    node {"), *next = strstr(node + 1, "    node {");
    int status;

    memmove(node, next, strlen(next) + 1);
    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    assert_int_equal(waitpid(server_spawn(argv), &status, 0) > 0, true);
    assert_int_equal(status, 0);
}

/* corosync has looked the name up when it started. */
static void names_are_known_while_dns_is_away(void)
{
    struct nodes nodes;

    assert_int_equal(umount("/etc/hosts"), 0);
    assert_int_equal(nodes_read(&nodes), 0);
    assert_string_equal(nodes.node[nodes.local].address, "127.0.0.2");
    assert_string_equal(nodes.node[nodes.local].name, "n2");
}

static void without_corosync_there_is_no_list(void **state)
{
    struct nodes nodes = {.count = 7};

    if (!alone)
        skip();
    assert_int_equal(nodes_read(&nodes), -ENOTCONN);
    assert_int_equal(nodes.count, 0);
    assert_int_equal(nodes.local, SIZE_MAX);
}

static void list_is_corosyncs(void **state)
{
    struct nodes nodes;
    pid_t pid;

    if (!alone)
        skip();
    pid = corosync_spawn(config, &nodes);
    assert_int_equal(nodes.count, 3);
    assert_int_equal(nodes_find(&nodes, "n1")->id, 11);
    assert_string_equal(nodes_find(&nodes, "n1")->address, "192.0.2.1");
    assert_int_equal(nodes_find(&nodes, "n2")->id, 12);
    assert_string_equal(nodes_find(&nodes, "n2")->address, "127.0.0.2");
    assert_ptr_equal(nodes_find(&nodes, "n2"), &nodes.node[nodes.local]);
    assert_int_equal(nodes_find(&nodes, "192.0.2.3")->id, 13);
    assert_true(nodes_find(&nodes, "192.0.2.3")->is_unnamed);
    assert_false(nodes_find(&nodes, "n2")->is_unnamed);
    assert_string_equal(nodes_find(&nodes, "192.0.2.3")->address, "192.0.2.3");
    first_node_remove();
    wait_for(nodes_read(&nodes) == 0 && nodes.count == 2);
    assert_null(nodes_find(&nodes, "n1"));
    names_are_known_while_dns_is_away();
    server_kill(pid);
    assert_int_equal(nodes_read(&nodes), -ENOTCONN);
}

static void node_is_found_by_its_whole_name(void **state)
{
    struct nodes nodes = {.count = 2, .node = {{.name = "n1"}, {.name = "n10", .id = 10}}};

    assert_int_equal(nodes_find(&nodes, "n10")->id, 10);
    assert_null(nodes_find(&nodes, "n"));
    assert_null(nodes_find(&nodes, "N1"));
    assert_null(nodes_find(&nodes, ""));
    nodes.count = 1;
    assert_null(nodes_find(&nodes, "n10"));
}

/* Pacemaker calls a node by its host name where corosync's list has no name. What cibadmin 2.1.5
 * said, with a remote node. */
static void a_node_without_a_name_has_pacemakers(void **state)
{
    struct nodes nodes = {.count = 3,
                          .node = {{.id = 1, .name = "fd00::1", .address = "fd00::1", true},
                                   {.id = 2, .name = "two", .address = "fd00::2"},
                                   {.id = 3, .name = "fd00::3", .address = "fd00::3", true}}};

    cib_names_read("<xpath-query>\n"
                   "  <node id=\"2\" uname=\"n2\"/>\n"
                   "  <node id=\"1\" uname=\"n1\">\n"
                   "    <instance_attributes id=\"nodes-1\">\n"
                   "      <nvpair id=\"nodes-1-standby\" name=\"standby\" value=\"on\"/>\n"
                   "    </instance_attributes>\n"
                   "  </node>\n"
                   "  <node type=\"remote\" id=\"r3\" uname=\"r3\"/>\n"
                   "</xpath-query>\n",
                   &nodes);
    assert_string_equal(nodes.node[0].name, "n1");
    assert_string_equal(nodes.node[1].name, "two");
    assert_string_equal(nodes.node[2].name, "fd00::3"); /* it was never in the cluster */
    assert_true(nodes_lack_names(&nodes));
    assert_ptr_equal(nodes_find(&nodes, "n1"), &nodes.node[0]);
    assert_ptr_equal(nodes_find(&nodes, "fd00::1"), &nodes.node[0]);
}

#define VOTEQUORUM "provider: corosync_votequorum\n"
#define DEVICE(votes, algorithm)                                                                   \
    VOTEQUORUM "device {\nmodel: net\n" votes "net {\nalgorithm: " algorithm "\n}\n}\n"

struct quorum_case {
    size_t nodes;
    const char *quorum;    /* the content of that section of corosync.conf */
    const char *last_node; /* further settings of the last node, which corosync never meets */
    uint32_t smallest;
    const char *split_by;
};

static pid_t spawn_quorum_case(const struct quorum_case *test, struct nodes *nodes)
{
    cleanup_free char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    fprintf(out, "%.*snodelist {\n", (int)(strstr(config, "nodelist") - config), config);
    for (size_t i = 1; i <= test->nodes; i++)
        fprintf(out, "node {\nname: n%zu\nnodeid: %zu\nring0_addr: %s.%zu\n%s}\n", i, i,
                i == 2 ? "127.0.0" : "192.0.2", i, i == test->nodes ? test->last_node : "");
    fprintf(out, "}\nquorum {\n%s}\n%s", test->quorum, strstr(config, "logging"));
    fclose(out);
    return corosync_spawn(text, nodes);
}

static void assert_quorum(const struct nodes *nodes, uint32_t smallest, const char *split_by)
{
    struct votes votes;

    wait_for(votes_read(nodes, &votes) == 0 && votes_smallest_quorum(&votes) == smallest);
    assert_true(str_eq(votes_split_by(&votes), split_by));
}

static void quorum_figures_are_votequorums(void **state)
{
    static const struct quorum_case cases[] = {
        {3, VOTEQUORUM, "", 2, NULL},
        {4, VOTEQUORUM, "", 3, NULL},
        {2, VOTEQUORUM "two_node: 1\n", "", 1, "two nodes"},
        {2, DEVICE("votes: 1\n", "ffsplit"), "", 1, NULL},
        {4, DEVICE("votes: 1\n", "ffsplit"), "", 2, NULL},
        {3, DEVICE("", "lms"), "", 1, NULL},
        {3, VOTEQUORUM, "quorum_votes: 3\n", 1, NULL},
        {4, VOTEQUORUM, "quorum_votes: 0\n", 2, NULL},
        {4, VOTEQUORUM "auto_tie_breaker: 1\n", "", 2, NULL},
        {5, VOTEQUORUM "last_man_standing: 1\n", "", 2, "last_man_standing"},
        {3, "", "", 0, NULL},
    };

    if (!alone)
        skip();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct nodes nodes;
        pid_t pid = spawn_quorum_case(&cases[i], &nodes);

        assert_quorum(&nodes, cases[i].smallest, cases[i].split_by);
        server_kill(pid);
    }
}

static void expected_votes_can_change_at_run_time(void **state)
{
    static const char *const argv[] = {"corosync-quorumtool", "-e", "1", NULL};
    struct nodes nodes;
    pid_t pid;

    if (!alone)
        skip();
    pid = spawn_quorum_case(&(struct quorum_case){3, VOTEQUORUM, "", 0, NULL}, &nodes);
    assert_quorum(&nodes, 2, NULL);
    assert_true(waitpid(server_spawn(argv), NULL, 0) > 0);
    assert_quorum(&nodes, 1, "a low expected_votes");
    server_kill(pid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_without_a_name_has_pacemakers),
        cmocka_unit_test(node_is_found_by_its_whole_name),
        cmocka_unit_test(without_corosync_there_is_no_list),
        cmocka_unit_test(quorum_figures_are_votequorums),
        cmocka_unit_test(expected_votes_can_change_at_run_time),
        cmocka_unit_test(list_is_corosyncs),
    };

    return cmocka_run_group_tests_name("nodes", tests, set_up, tear_down);
}
