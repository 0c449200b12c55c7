// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files of crm-examples/ are what `redis-ha setup` prints for their nodes, to the letter. Where
 * one differs, the text as it is printed now is in the file that the failure names.
 */
#include "cli/verbs/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/util.h"
#include <string.h>

#define EXAMPLE_MAX 65536
#define PASSWORD    "change-me"

static struct plan plan;
static char *text;
static size_t size;

/* Three nodes as in the examples. */
static int begin(void **state)
{
    plan = (struct plan){.nodes.count = 3, .address = "192.0.2.10"};
    for (int i = 0; i < 3; i++) {
        snprintf(plan.nodes.node[i].name, sizeof(plan.nodes.node[i].name), "n%d", i + 1);
        snprintf(plan.nodes.node[i].address, sizeof(plan.nodes.node[i].address), "192.0.2.1%d",
                 i + 1);
    }
    return 0;
}

static int end(void **state)
{
    free(steal_pointer(&text));
    return 0;
}

static char *read_example(const char *name)
{
    const char *source = getenv("srcdir");
    cleanup_free char *path = xasprintf("%s/crm-examples/%s", source ? source : ".", name);
    char *example = NULL;

    return file_read(path, EXAMPLE_MAX, &example) == 0 ? example : xstrdup("");
}

static const char *print(void)
{
    cleanup_free char *whole =
        read_example(plan.crmsh ? "three-nodes/cluster.crm" : "three-nodes/cluster.pcs.sh");
    cleanup_free char *smallest =
        read_example(plan.crmsh ? "smallest/redis.crm" : "smallest/redis.sh");
    cleanup_free char *readers =
        read_example(plan.crmsh ? "smallest/readers.crm" : "smallest/readers.sh");
    FILE *out = open_memstream(&text, &size);

    plan_print(&plan, whole, smallest, readers, out);
    fclose(out);
    return text;
}

static const char *print_file(const char *example, const char *password)
{
    FILE *out = open_memstream(&text, &size);

    plan_print_file(&plan, example, password, out);
    fclose(out);
    return text;
}

static void assert_is_example(const char *name)
{
    cleanup_free char *example = read_example(name);
    cleanup_free char *path = xasprintf("%s.new", strrchr(name, '/') + 1);

    if (str_eq(text, example))
        return;
    (void)file_write_atomic(path, text, 0644);
    fail_msg("crm-examples/%s is not what redis-ha setup prints: see %s", name, path);
}

static void test_the_smallest_cluster_for_pcs(void **state)
{
    print();
    assert_is_example("smallest/redis.sh");
}

static void test_the_smallest_cluster_for_crmsh(void **state)
{
    plan.crmsh = true;
    print();
    assert_is_example("smallest/redis.crm");
}

static void test_the_whole_for_pcs(void **state)
{
    plan.haproxy = plan.sentinel = true;
    print();
    assert_is_example("three-nodes/cluster.pcs.sh");
}

static void test_the_whole_for_crmsh(void **state)
{
    plan.haproxy = plan.sentinel = plan.crmsh = true;
    print();
    assert_is_example("three-nodes/cluster.crm");
}

static void test_an_address_for_readers_is_added(void **state)
{
    strcpy(plan.readers, "192.0.2.20");
    plan.has.redis = plan.has.address = true;
    assert_true(plan_is_needed(&plan));
    print();
    assert_is_example("smallest/readers.sh");
    end(state);
    plan.crmsh = true;
    print();
    assert_is_example("smallest/readers.crm");
    plan.has.readers = true;
    assert_false(plan_is_needed(&plan));
}

static void test_the_files_of_a_node(void **state)
{
    static const char *const names[] = {"three-nodes/auth", "three-nodes/redis.conf",
                                        "three-nodes/haproxy.cfg"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        cleanup_free char *example = read_example(names[i]);

        assert_true(*example);
        print_file(example, PASSWORD);
        assert_is_example(names[i]);
        end(state);
    }
}

static void test_haproxy_has_the_servers_that_there_are(void **state)
{
    cleanup_free char *example = read_example("three-nodes/haproxy.cfg");

    plan.only_votes[2] = true;
    print_file(example, PASSWORD);
    assert_non_null(strstr(text, "    server n1 192.0.2.11:6379 check\n"
                                 "    server n2 192.0.2.12:6379 check\n"));
    assert_null(strstr(text, "192.0.2.13"));
    assert_non_null(strstr(text, "nbsrv(reads) lt 2"));
}

static void test_a_password_may_be_any_text(void **state)
{
    assert_string_equal(print_file("requirepass \"change-me\"\n", "a\"b\\c d"),
                        "requirepass \"a\\\"b\\\\c d\"\n");
    end(state);
    assert_string_equal(print_file("password change-me\n", "a\"b\\c d"), "password a\"b\\c d\n");
}

static void test_valkey_has_its_own_places(void **state)
{
    plan.valkey = true;
    assert_string_equal(
        print_file("dir /var/lib/redis\nlogfile /var/log/redis/redis-server.log\n", PASSWORD),
        "dir /var/lib/valkey\nlogfile /var/log/valkey/valkey-server.log\n");
}

static void test_haproxy_is_added_and_the_address_freed_later(void **state)
{
    plan.haproxy = true;
    plan.has.redis = plan.has.address = plan.has.follows_primary = true;
    assert_true(plan_is_needed(&plan));
    assert_non_null(strstr(print(), "create haproxy "));
    assert_null(strstr(text, "create redis "));
    assert_null(strstr(text, "floating-ip"));
    end(state);
    plan.has.haproxy = true;
    assert_true(plan_is_needed(&plan));
    assert_null(strstr(print(), "create"));
    assert_non_null(strstr(text, "constraint delete floating-ip-place floating-ip-order\n"));
    assert_non_null(strstr(text, "add floating-ip with haproxy-clone id=floating-ip-place\n"));
    plan.has.follows_primary = false;
    assert_false(plan_is_needed(&plan));
}

static void test_a_node_that_only_votes(void **state)
{
    plan.only_votes[2] = true;
    assert_non_null(strstr(print(), "constraint location redis-clone avoids n3\n"));
    end(state);
    plan.crmsh = true;
    assert_non_null(strstr(print(), "location redis-not-on-n3 redis-clone -inf: n3\n"));
}

/* What crmsh loads replaces what has the same id. */
static void test_a_second_redis_leaves_what_the_first_has(void **state)
{
    strlist_append(&plan.words, " redis-clone", " cache-clone", " redis", " cache", NULL);
    plan.crmsh = plan.only_votes[2] = plan.has.opt_in = true;
    assert_non_null(strstr(print(), "\nlocation cache-not-on-n3 cache-clone -inf: n3\n"));
    assert_non_null(strstr(text, "\nlocation places-of-cache-clone cache-clone rule "));
    assert_null(strstr(text, "redis-clone"));
    strlist_clear(&plan.words);
}

static void test_a_cluster_has_to_be_told_where_redis_may_run(void **state)
{
    plan.has.opt_in = plan.haproxy = true;
    assert_non_null(strstr(print(),
                           " constraint location redis-clone rule id=places-of-redis-clone "
                           "score=0 '#kind' eq cluster\n"));
    assert_non_null(strstr(text, " location haproxy-clone rule "));
    assert_non_null(strstr(text, " location floating-ip rule id=places-of-floating-ip "));
    assert_null(strstr(text, "sentinel"));
    end(state);
    plan.crmsh = true;
    assert_non_null(strstr(print(), "\nlocation places-of-redis-clone redis-clone rule 0: "
                                    "#kind eq cluster\n"));
}

static void test_haproxy_has_a_file_of_its_own_beside_others(void **state)
{
    plan.has.services = true;
    assert_string_equal(print_file("/etc/haproxy/haproxy.cfg /run/haproxy/admin.sock\n", PASSWORD),
                        "/etc/haproxy/redis.cfg /run/haproxy/redis.sock\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_smallest_cluster_for_pcs),
        TEST(test_the_smallest_cluster_for_crmsh),
        TEST(test_the_whole_for_pcs),
        TEST(test_the_whole_for_crmsh),
        TEST(test_an_address_for_readers_is_added),
        TEST(test_the_files_of_a_node),
        TEST(test_haproxy_has_the_servers_that_there_are),
        TEST(test_a_password_may_be_any_text),
        TEST(test_valkey_has_its_own_places),
        TEST(test_haproxy_is_added_and_the_address_freed_later),
        TEST(test_a_node_that_only_votes),
        TEST(test_a_second_redis_leaves_what_the_first_has),
        TEST(test_a_cluster_has_to_be_told_where_redis_may_run),
        TEST(test_haproxy_has_a_file_of_its_own_beside_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
