// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the file with the generated backends, and which configurations could bypass the gate.
 */
#include "haproxy_samples.h"

#include "agents/haproxy/server/bypass.h"
#include "scratch.h"
#include <errno.h>

#define WRITES "defaults writes:primary-of:redis from common\n"
#define ALL    WRITES "defaults reads:replicas-of:redis\ndefaults sight:health-of:redis\n"

/* Compares the server lines that a configuration gets for a route. */
static void assert_servers(const char *config, const struct route *route, const char *expected)
{
    cleanup_free struct backends *backends = sample_backends(config, route);
    cleanup_free char *text = backends_format(backends);

    assert_string_equal(strstr(text, "    server "), expected);
}

#define SERVER(n, port, state)                                                                     \
    "    server n" n " 192.0.2.1" n ":" port " check port 6379" state "\n"
#define ENABLED(n)  SERVER(n, "6379", "")
#define DISABLED(n) SERVER(n, "6379", " disabled")

/* ---- The file ---- */

static void only_well_formed_names_declare_a_backend(void **state)
{
    cleanup_free struct backends *backends = sample_backends(
        "defaults\ndefaults common\ndefaults a:primary-of\ndefaults b:leader-of:redis\nbackend "
        "c:primary-of:redis\n" WRITES WRITES "defaults reads:replicas-of:cache\n",
        nullptr);

    assert_int_equal(backends->count, 2);
    assert_int_equal(backends_find(backends, "reads")->kind, BACKEND_REPLICAS);
    assert_true(backends_route_writes(backends, "redis"));
    assert_false(backends_route_writes(backends, "cache"));
}

static void a_read_port_that_falls_back_on_the_primary_is_no_write_port(void **state)
{
    const char *config =
        ALL "frontend w\nbind :6380\nenabled\ndefault_backend writes\n"
            "frontend r\nbind :6381\nuse_backend writes if none\n"
            "default_backend reads\nfrontend h\nbind :6382\ndefault_backend sight\n";
    cleanup_free struct backends *backends = sample_backends(config, nullptr);
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_strlist struct strlist all = {}, writes = {}, reads = {};

    haproxy_sections_add_text(&sections, config);
    backends_list_ports(backends, &sections, PORTS_FOR_CLIENTS, &all);
    backends_list_ports(backends, &sections, PORTS_FOR_WRITES, &writes);
    assert_int_equal(all.count, 2);
    assert_string_equal(all.item[1], "6381=redis");
    assert_int_equal(writes.count, 1);
    assert_string_equal(writes.item[0], "6380=redis");
    backends_list_ports(backends, &sections, PORTS_FOR_READS, &reads);
    assert_int_equal(reads.count, 1);
    assert_string_equal(reads.item[0], "6381=redis");
}

static void writes_are_enabled_only_for_the_primary_of_an_open_route(void **state)
{
    struct route route = sample_route();

    assert_servers(WRITES, &route, ENABLED("2") DISABLED("1") DISABLED("3"));
    route.state = ROUTE_DRAINING;
    assert_servers(WRITES, &route, DISABLED("2") DISABLED("1") DISABLED("3"));
    route.state = ROUTE_NONE;
    assert_servers(WRITES, &route, DISABLED("2") DISABLED("1") DISABLED("3"));
}

static void only_writes_use_the_port_of_the_gate(void **state)
{
    struct route route = sample_route();

    route.gate_port = 16379;
    route.server[2].is_stale = true;
    assert_servers(WRITES, &route,
                   SERVER("2", "16379", "") SERVER("1", "16379", " disabled")
                       SERVER("3", "16379", " disabled"));
    assert_servers("defaults r:replicas-of:redis", &route,
                   DISABLED("2") ENABLED("1") DISABLED("3"));
    assert_servers("defaults h:health-of:redis", &route, ENABLED("2") DISABLED("1") DISABLED("3"));
}

static void with_gate_only_readers_use_the_gates_unless_those_pass_through(void **state)
{
    struct route route = sample_route();

    route.announced_port = 16379;
    assert_servers("defaults r:replicas-of:redis", &route, DISABLED("2") ENABLED("1") ENABLED("3"));
    route.gate_port = 16379;
    assert_servers("defaults r:replicas-of:redis", &route,
                   "    server n2 192.0.2.12:16379 check port 16379 disabled\n"
                   "    server n1 192.0.2.11:16379 check port 16379\n"
                   "    server n3 192.0.2.13:16379 check port 16379\n");
}

static void readiness_survives_a_reload_and_is_no_backend_of_a_resource(void **state)
{
    cleanup_free struct backends *backends = sample_backends("defaults ready:readiness\n", nullptr);

    assert_int_equal(backends->count, 0);
    for (int is_ready = 0; is_ready <= 1; is_ready++) {
        backends->is_ready = is_ready;

        cleanup_free char *text = backends_format(backends);
        cleanup_free struct backends *loaded = backends_parse(text);

        assert_string_equal(loaded->readiness, "ready");
        assert_int_equal(loaded->is_ready, is_ready);
        assert_int_equal(strstr(text, " disabled\n") == nullptr, is_ready);
    }
}

static void a_backend_without_a_route_has_a_disabled_placeholder(void **state)
{
    assert_servers(WRITES, nullptr, "    server unassigned 127.0.0.1:1 check port 1 disabled\n");
}

static void names_and_hosts_cannot_inject_directives(void **state)
{
    struct route route = sample_route();

    strcpy(route.server[0].node, "n2.a-b#\"$X;\\/");
    strcpy(route.server[0].host, "2001:db8::12");
    strcpy(route.server[1].host, "n1.example");
    strcpy(route.server[2].host, "192.0.2.13#");
    assert_servers(WRITES, &route, "    server n2.a-b___X___ 2001:db8::12:6379 check port 6379\n");
}

static void assert_saved_and_loaded(const struct backends *saved)
{
    cleanup_free struct backends *loaded = nullptr;
    cleanup_free char *before = backends_format(saved), *after = nullptr;

    assert_int_equal(backends_save(scratch_dir, saved), 0);
    loaded = backends_load(scratch_dir);
    after = backends_format(loaded);
    assert_int_equal(loaded->count, saved->count);
    assert_int_equal(loaded->routes.count, saved->routes.count);
    assert_string_equal(after, before);
}

static void routes_and_backends_are_read_back(void **state)
{
    struct route route = sample_route();
    cleanup_free struct backends *backends = sample_backends(ALL, &route);

    strcpy(route.resource, "undeclared");
    strcpy(route.server[1].node, "#backend\"");
    strcpy(route.server[1].host, "2001:db8::11");
    route.state = ROUTE_NONE;
    route.gate_port = 16379;
    assert_non_null(route_table_update(&backends->routes, &route, 0));
    assert_saved_and_loaded(backends);
}

static void the_file_of_the_largest_cluster_is_read_back(void **state)
{
    cleanup_free struct backends *backends = xcalloc(1, sizeof(*backends));
    struct route route = sample_route();

    for (route.count = 0; route.count < REDIS_MEMBERS_MAX; route.count++) {
        struct route_server *server = &route.server[route.count];

        snprintf(server->node, sizeof(server->node), "redis-%zu.production.example.org",
                 route.count);
        snprintf(server->host, sizeof(server->host), "2001:db8:1111:2222::%zu", route.count);
        server->port = 6379;
    }
    for (; backends->count < BACKENDS_MAX; backends->count++) {
        struct backend *backend = &backends->backend[backends->count];

        snprintf(route.resource, sizeof(route.resource), "redis%zu",
                 backends->count % ROUTE_RESOURCES_MAX);
        snprintf(backend->name, sizeof(backend->name), "backend%zu", backends->count);
        strcpy(backend->resource, route.resource);
        (void)route_table_update(&backends->routes, &route, 0);
    }
    assert_saved_and_loaded(backends);
}

static void a_missing_file_has_no_routes(void **state)
{
    cleanup_free struct backends *backends = backends_load(scratch_dir);

    assert_int_equal(backends->count + backends->routes.count, 0);
}

static void the_lock_has_one_holder(void **state)
{
    int lock = backends_lock(scratch_dir, deadline_in(0));

    assert_true(lock >= 0);
    assert_int_equal(backends_lock(scratch_dir, deadline_in(0)), -ETIMEDOUT);
    close(lock);
    lock = backends_lock(scratch_dir, deadline_in(0));
    assert_true(lock >= 0);
    close(lock);
}

/* ---- Bypasses ---- */

#define OWN(line) "listen own\n" line "\n"

static bool is_refused(const char *running, const char *config, int gate_port)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *loaded = nullptr;
    cleanup_free char *reason = nullptr;
    struct route route = sample_route();

    route.gate_port = gate_port;
    loaded = sample_backends(running, &route);
    haproxy_sections_add_text(&sections, config);
    reason = bypass_check_config(loaded, &sections);
    assert_true(!reason || strstr(reason, "backend=own"));
    return reason;
}

static void own_servers_are_refused_only_in_synchronous_mode(void **state)
{
    assert_false(is_refused(ALL, OWN("server a 192.0.2.11:6379 check"), 0));
    assert_true(is_refused(ALL, OWN("server a 192.0.2.11:6379 check"), 16379));
    assert_false(is_refused(ALL, ALL, 16379));
}

static void a_proxy_of_the_resource_is_judged_by_the_port(void **state)
{
    static const char *const bypasses[] = {
        OWN("server a 198.51.100.1:6379"), OWN("server a [2001:db8::1]:6379"),
        OWN("server a 192.0.2.11"),        OWN("server a 192.0.2.11:${PORT}"),
        OWN("server a 192.0.2.11:-1"),     OWN("server a 192.0.2.11:+1"),
        OWN("server a /run/redis.sock"),   OWN("server-template a 3 198.51.100.1:6379"),
        OWN("dispatch 192.0.2.11:6379")};

    for (size_t i = 0; i < ARRAY_SIZE(bypasses); i++) {
        cleanup_free char *both = xasprintf(WRITES "%s", bypasses[i]);

        if (!is_refused(WRITES, bypasses[i], 16379) || !is_refused("", both, 16379))
            fail_msg("accepted a bypass: %s", bypasses[i]);
    }
    assert_false(is_refused(WRITES, WRITES OWN("server n1 192.0.2.11:80"), 16379));
    assert_false(is_refused(WRITES, WRITES "peers own\nserver n1\n", 16379));
}

static void any_other_proxy_is_judged_by_the_address_or_the_name(void **state)
{
    assert_true(is_refused("", OWN("server a 192.0.2.11:6379"), 16379));
    assert_true(is_refused("", OWN("server N1 198.51.100.1:6379"), 16379));
    assert_false(is_refused("", OWN("server a 198.51.100.1:6379"), 16379));
    assert_false(is_refused("", OWN("server n1 /run/web.sock"), 16379));
}

static void an_address_counts_before_a_name_in_any_notation(void **state)
{
    struct route route = sample_route();

    strcpy(route.server[2].host, "2001:db8::13");
    assert_ptr_equal(bypass_identify(&route, "n2", "[2001:db8:0::13]:6379"), &route.server[2]);
    assert_null(bypass_identify(&route, "n2", "[2001:db8::13]:6380"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_well_formed_names_declare_a_backend, scratch_empty),
        cmocka_unit_test(a_read_port_that_falls_back_on_the_primary_is_no_write_port),
        cmocka_unit_test_setup(writes_are_enabled_only_for_the_primary_of_an_open_route,
                               scratch_empty),
        cmocka_unit_test_setup(only_writes_use_the_port_of_the_gate, scratch_empty),
        cmocka_unit_test_setup(with_gate_only_readers_use_the_gates_unless_those_pass_through,
                               scratch_empty),
        cmocka_unit_test_setup(a_backend_without_a_route_has_a_disabled_placeholder, scratch_empty),
        cmocka_unit_test_setup(readiness_survives_a_reload_and_is_no_backend_of_a_resource,
                               scratch_empty),
        cmocka_unit_test_setup(names_and_hosts_cannot_inject_directives, scratch_empty),
        cmocka_unit_test_setup(routes_and_backends_are_read_back, scratch_empty),
        cmocka_unit_test_setup(the_file_of_the_largest_cluster_is_read_back, scratch_empty),
        cmocka_unit_test_setup(a_missing_file_has_no_routes, scratch_empty),
        cmocka_unit_test_setup(the_lock_has_one_holder, scratch_empty),
        cmocka_unit_test_setup(own_servers_are_refused_only_in_synchronous_mode, scratch_empty),
        cmocka_unit_test_setup(a_proxy_of_the_resource_is_judged_by_the_port, scratch_empty),
        cmocka_unit_test_setup(any_other_proxy_is_judged_by_the_address_or_the_name, scratch_empty),
        cmocka_unit_test_setup(an_address_counts_before_a_name_in_any_notation, scratch_empty),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
