// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the node list and votes against a real corosync in private namespaces, which requires root.
 */
#include "lib/corosync/votes.h"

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

static bool is_isolated; /* The test runs in private namespaces. */

static const char hosts[] = "127.0.0.1 localhost\n"
                            "127.0.0.2 second.example\n";

/*
 * The second node is the local one, and its address is a resolvable name. The last node has no
 * name.
 */
static const char config[] = "totem {\n"
                             "    version: 2\n"
                             "    cluster_name: test\n"
                             "    transport: knet\n"
                             "    crypto_cipher: aes256\n"
                             "    crypto_hash: sha256\n"
                             "    keyfile: /run/authkey\n"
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

/* Isolates corosync's sockets and files in private network, IPC and mount namespaces. */
static bool enter_namespaces(void)
{
    static const char *const directories[] = {"/dev/shm", "/run", "/var/lib/corosync"};

    /* corosync identifies the local node by its host name if the address is a name. */
    if (unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS) ||
        sethostname("n2", strlen("n2")) || mount("none", "/", "none", MS_REC | MS_PRIVATE, nullptr))
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
        if (mount("test", directories[i], "tmpfs", 0, nullptr))
            return false;
    return loopback_up() && file_write_bytes("/run/authkey", (char[256]){1}, 256, 0400) == 0;
}

static int set_up(void **state)
{
    cleanup_free char *path = nullptr;

    if (scratch_make(state))
        return -1;
    is_isolated = geteuid() == 0 && enter_namespaces();
    if (!is_isolated)
        return 0;
    path = scratch_path("hosts");
    return file_write_atomic(path, hosts, 0644) ||
           mount(path, "/etc/hosts", "none", MS_BIND, nullptr);
}

static int tear_down(void **state)
{
    return scratch_remove(state);
}

static pid_t corosync_spawn(const char *text, struct nodes *nodes)
{
    cleanup_free char *path = scratch_path("corosync.conf");
    const char *const argv[] = {"corosync", "-f", "-c", path, nullptr};
    pid_t pid;

    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(nodes_read(nodes) == 0);
    nodes_resolve(nodes);
    return pid;
}

/* Removes a node at run time, as an administrator would. */
static void remove_first_node(void)
{
    static const char *const argv[] = {"corosync-cfgtool", "-R", nullptr};
    cleanup_free char *path = scratch_path("corosync.conf"), *text = xstrdup(config);
    char *node = strstr(text, "    node {"), *next = strstr(node + 1, "    node {");
    int status;

    memmove(node, next, strlen(next) + 1);
    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    assert_int_equal(waitpid(server_spawn(argv), &status, 0) > 0, true);
    assert_int_equal(status, 0);
}

/* corosync resolved the name at startup. */
static void assert_addresses_without_dns(void)
{
    struct nodes nodes;

    assert_int_equal(umount("/etc/hosts"), 0);
    assert_int_equal(nodes_read(&nodes), 0);
    assert_string_equal(nodes.node[nodes.local].address, "127.0.0.2");
    assert_string_equal(nodes.node[nodes.local].name, "n2");
}

static void missing_corosync_is_reported(void **state)
{
    struct nodes nodes = {.count = 7};

    if (!is_isolated)
        skip();
    assert_int_equal(nodes_read(&nodes), -ENOTCONN);
    assert_int_equal(nodes.count, 0);
    assert_int_equal(nodes.local, SIZE_MAX);
}

static void node_list_matches_corosync(void **state)
{
    struct nodes nodes;
    pid_t pid;

    if (!is_isolated)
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
    remove_first_node();
    wait_for(nodes_read(&nodes) == 0 && nodes.count == 2);
    assert_null(nodes_find(&nodes, "n1"));
    assert_addresses_without_dns();
    server_kill(pid);
    assert_int_equal(nodes_read(&nodes), -ENOTCONN);
}

static void node_is_found_by_its_full_name(void **state)
{
    struct nodes nodes = {.count = 2, .node = {{.name = "n1"}, {.name = "n10", .id = 10}}};

    assert_int_equal(nodes_find(&nodes, "n10")->id, 10);
    assert_null(nodes_find(&nodes, "n"));
    assert_null(nodes_find(&nodes, "N1"));
    assert_null(nodes_find(&nodes, ""));
    nodes.count = 1;
    assert_null(nodes_find(&nodes, "n10"));
}

#define VOTEQUORUM "provider: corosync_votequorum\n"
#define DEVICE(votes, algorithm)                                                                   \
    VOTEQUORUM "device {\nmodel: net\n" votes "net {\nalgorithm: " algorithm "\n}\n}\n"

struct quorum_case {
    size_t nodes;
    const char *quorum;    /* The contents of the quorum section of corosync.conf. */
    const char *last_node; /* Extra settings for the last node, which never joins. */
    uint32_t smallest;
    const char *split_by;
};

static pid_t spawn_quorum_case(const struct quorum_case *test, struct nodes *nodes)
{
    cleanup_free char *text = nullptr;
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
    assert_true(str_eq(votes_split_brain_setting(&votes), split_by));
}

static void quorum_settings_match_votequorum(void **state)
{
    static const struct quorum_case cases[] = {
        {3, VOTEQUORUM, "", 2, nullptr},
        {4, VOTEQUORUM, "", 3, nullptr},
        {2, VOTEQUORUM "two_node: 1\n", "", 1, "two nodes"},
        {2, DEVICE("votes: 1\n", "ffsplit"), "", 1, nullptr},
        {4, DEVICE("votes: 1\n", "ffsplit"), "", 2, nullptr},
        {3, DEVICE("", "lms"), "", 1, nullptr},
        {3, VOTEQUORUM, "quorum_votes: 3\n", 1, nullptr},
        {4, VOTEQUORUM, "quorum_votes: 0\n", 2, nullptr},
        {4, VOTEQUORUM "auto_tie_breaker: 1\n", "", 2, nullptr},
        {5, VOTEQUORUM "last_man_standing: 1\n", "", 2, "last_man_standing"},
        {3, "", "", 0, nullptr},
    };

    if (!is_isolated)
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
    static const char *const argv[] = {"corosync-quorumtool", "-e", "1", nullptr};
    struct nodes nodes;
    pid_t pid;

    if (!is_isolated)
        skip();
    pid = spawn_quorum_case(&(struct quorum_case){3, VOTEQUORUM, "", 0, nullptr}, &nodes);
    assert_quorum(&nodes, 2, nullptr);
    assert_true(waitpid(server_spawn(argv), nullptr, 0) > 0);
    assert_quorum(&nodes, 1, "a low expected_votes");
    server_kill(pid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(node_is_found_by_its_full_name),
        cmocka_unit_test(missing_corosync_is_reported),
        cmocka_unit_test(quorum_settings_match_votequorum),
        cmocka_unit_test(expected_votes_can_change_at_run_time),
        cmocka_unit_test(node_list_matches_corosync),
    };

    return cmocka_run_group_tests_name("nodes", tests, set_up, tear_down);
}
