// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the templates of `redis-ha setup`, and the template language. Apart from comments, the
 * files in crm-examples/ must equal what setup generates for their nodes. If one does not, the
 * failure names a file that contains the generated text.
 */
#include "agents/cli/verbs/setup/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka requires setjmp.h, stdarg.h and stddef.h to be included first.
#include <cmocka.h>

#include "agents/cli/verbs/setup/haproxy_file.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/setup_address.h"
#include "agents/cli/verbs/setup/template.h"
#include "lib/base/file.h"
#include "lib/ha/text/format.h"
#include "lib/process/run.h"
#include <string.h>

#define FILE_MAX       65536
#define PASSWORD       "change-me"
#define ADMIN_PASSWORD "change-me-too"

#define assert_contains(text, part) assert_non_null(strstr(text, part))
#define assert_lacks(text, part)    assert_null(strstr(text, part))

static struct plan plan;
static struct plan_passwords passwords;

/* Plans a new cluster with the nodes and IDs of the examples. */
static int set_up(void **state)
{
    passwords = (struct plan_passwords){};
    plan = (struct plan){.nodes.count = 3,
                         .vip = {"192.0.2.10", "24"},
                         .redis = {"redis", "redis-clone"},
                         .sentinel = {"sentinel", "sentinel-clone"},
                         .haproxy = {"haproxy", "haproxy-clone"},
                         .vip_id = "floating-ip",
                         .readers_id = "readers-ip"};
    for (int i = 0; i < 3; i++) {
        struct node *node = &plan.nodes.node[i];

        snprintf(node->name, sizeof(node->name), "n%d", i + 1);
        snprintf(node->address, sizeof(node->address), "192.0.2.1%d", i + 1);
    }
    return 0;
}

static int tear_down(void **state)
{
    text_free_all();
    return 0;
}

static const char *read_source(const char *path)
{
    const char *top = getenv("srcdir");
    char *text = nullptr;

    assert_int_equal(file_read(text_format("%s/%s", top ? top : ".", path), FILE_MAX, &text), 0);
    return text_own(text);
}

static const char *without_comments(const char *text)
{
    const char *result = "";

    while (*text) {
        int length = (int)strcspn(text, "\n");

        if (length > 0 && text[strspn(text, " \t")] != '#')
            result = text_format("%s%.*s\n", result, length, text);
        text += length + (text[length] == '\n');
    }
    return result;
}

static const char *render_with_comments(const char *name, const char *password)
{
    const char *template = read_source(text_format("agents/cli/templates/%s.tmpl", name));
    char *text = nullptr;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    passwords.client = (char *)password;
    assert_null(plan_render(&plan, template, &passwords, out));
    fclose(out);
    return text_own(text);
}

static const char *render(const char *name)
{
    return without_comments(render_with_comments(name, PASSWORD));
}

static const char *cluster_template(void)
{
    return plan.uses_crmsh ? "cluster.crm" : "cluster.pcs";
}

static const char *render_cluster(void)
{
    return render(cluster_template());
}

static void assert_matches_example(const char *template, const char *example)
{
    const char *expected = without_comments(read_source(text_format("crm-examples/%s", example)));
    const char *path = text_format("%s.new", strrchr(example, '/') + 1);

    if (*expected && str_eq(render(template), expected))
        return;
    (void)file_write_atomic(path, render_with_comments(template, PASSWORD), 0644);
    fail_msg("crm-examples/%s is not what redis-ha setup generates: see %s", example, path);
}

static void test_reserved_addresses_of_a_subnet(void **state)
{
    assert_string_equal(setup_reserved_position("192.0.2.0", 24), "first");
    assert_string_equal(setup_reserved_position("192.0.2.255", 24), "last");
    assert_string_equal(setup_reserved_position("192.0.2.64", 26), "first");
    assert_string_equal(setup_reserved_position("192.0.2.7", 30), "last");
    assert_string_equal(setup_reserved_position("2001:db8::", 64), "first");
    assert_null(setup_reserved_position("192.0.2.255", 23));
    assert_null(setup_reserved_position("192.0.3.0", 23));
    assert_null(setup_reserved_position("192.0.2.0", 31));
    assert_null(setup_reserved_position("192.0.2.255", 31));
    assert_null(setup_reserved_position("192.0.2.0", 32));
    assert_null(setup_reserved_position("2001:db8::ffff", 112));
    assert_null(setup_reserved_position("2001:db8::", 127));
}

/* ---- The examples ---- */

static void test_smallest_example_for_pcs(void **state)
{
    assert_matches_example("cluster.pcs", "smallest/redis.sh");
}

static void test_smallest_example_for_crmsh(void **state)
{
    assert_matches_example("cluster.crm", "smallest/redis.crm");
}

static void test_full_example_for_pcs(void **state)
{
    assert_true(plan_apply_profile(&plan, PLAN_DEFAULT_PROFILE));
    assert_matches_example("cluster.pcs", "three-nodes/cluster.pcs.sh");
}

static void test_full_example_for_crmsh(void **state)
{
    assert_true(plan_apply_profile(&plan, PLAN_DEFAULT_PROFILE));
    assert_matches_example("cluster.crm", "three-nodes/cluster.crm");
}

static void test_read_only_vip_is_added(void **state)
{
    plan.readers = (struct plan_address){"192.0.2.20", "24"};
    plan.has.redis = plan.has.vip = true;
    assert_true(plan_is_needed(&plan));
    assert_matches_example("cluster.pcs", "smallest/readers.sh");
    assert_matches_example("cluster.crm", "smallest/readers.crm");
    plan.has.readers = true;
    assert_false(plan_is_needed(&plan));
}

static void test_node_files_match_the_examples(void **state)
{
    assert_true(plan_apply_profile(&plan, PLAN_DEFAULT_PROFILE));
    passwords.admin = (char *)ADMIN_PASSWORD;
    assert_matches_example("auth", "three-nodes/auth");
    assert_matches_example("admin-auth", "three-nodes/admin-auth");
    assert_matches_example("redis.conf", "three-nodes/redis.conf");
    assert_matches_example("haproxy.cfg", "three-nodes/haproxy.cfg");
}

/* ---- Two nodes ---- */

static void test_primary_gets_a_head_start(void **state)
{
    plan.fence_race = (struct fence_race){.device_delay_s = 15};
    plan.has_fence_race = plan.has.custom_properties = true;
    for (int crmsh = 0; crmsh < 2; crmsh++) {
        plan.uses_crmsh = crmsh;
        assert_contains(render_cluster(), " priority-fencing-delay=50s\n");
        assert_contains(render_cluster(), " meta priority=1 ");
    }
}

/* crmsh refuses a file that has two of them. */
static void test_crmsh_gets_one_property_statement(void **state)
{
    plan.uses_crmsh = plan.has_fence_race = true;
    for (int variant = 0; variant < 4; variant++) {
        plan.wants_fast_failover = variant & 1;
        plan.has.custom_properties = variant & 2;
        const char *statement = strstr(render_cluster(), "\nproperty ");

        assert_non_null(statement);
        assert_contains(statement, " priority-fencing-delay=");
        assert_lacks(statement + 1, "\nproperty ");
    }
}

static void test_fence_race_of_other_services_is_left_alone(void **state)
{
    plan.has_fence_race = plan.has.other_services = true;
    assert_lacks(render_cluster(), "priority-fencing-delay");
    assert_contains(render_cluster(), " meta priority=1 ");
    plan.fence_race.rival = "database";
    assert_lacks(render_cluster(), "priority");
}

static size_t count_of(const char *text, const char *part)
{
    size_t count = 0;

    for (text = strstr(text, part); text; text = strstr(text + 1, part))
        count++;
    return count;
}

/* ---- TLS ---- */

static void test_tls_leaves_no_plain_port_and_gives_haproxy_no_secret(void **state)
{
    plan.wants_haproxy = plan.wants_tls = true;
    assert_contains(render("redis.conf"), "\nport 0\ntls-port 6379\ntls-replication yes\n");
    assert_lacks(render("redis.conf"), "\nport 6379");
    assert_lacks(render("haproxy.cfg"), PLAN_TLS_DIR);
    assert_lacks(render("haproxy.cfg"), "/etc/redis-ha/auth");
    assert_contains(render("install.sh"), "-m 640 redis.crt.key " PLAN_TLS_DIR);
}

static void test_additions_follow_the_existing_tls(void **state)
{
    plan.has.redis = plan.wants_haproxy = true;
    plan.existing_tls = PLAN_TLS_ON;
    assert_null(plan_tls_obstacle(&plan));
    assert_lacks(render("install.sh"), PLAN_TLS_DIR);
    plan.existing_tls = PLAN_TLS_OTHER_FILES;
    assert_null(plan_tls_obstacle(&plan));
    plan.is_proxy[2] = true;
    assert_non_null(plan_tls_obstacle(&plan));
    plan.wants_tls = true;
    assert_null(plan_tls_obstacle(&plan));
    plan.existing_tls = PLAN_TLS_OFF;
    assert_non_null(plan_tls_obstacle(&plan));
    plan.existing_tls = PLAN_TLS_UNKNOWN;
    assert_non_null(plan_tls_obstacle(&plan));
}

/* ---- Replacing an existing haproxy.cfg ---- */

static const char *replace_all(const char *text, const char *from, const char *to)
{
    const char *at = strstr(text, from);

    if (!at)
        return text;
    return text_format("%.*s%s%s", (int)(at - text), text, to,
                       replace_all(at + strlen(from), from, to));
}

/* Makes the same edit in an operator's file and in ours. The merged file must then equal ours. */
static void assert_edit_is_kept(const char *from, const char *to)
{
    const char *unedited = read_source("tests/cluster/helpers/own-backends.cfg");
    const char *previous = replace_all(unedited, from, to);
    const char *generated = render_with_comments("haproxy.cfg", nullptr);
    const char *merged = haproxy_file_merge(generated, previous);

    assert_contains(unedited, from);
    assert_string_equal(without_comments(merged),
                        without_comments(replace_all(generated, from, to)));
    assert_string_equal(haproxy_file_lost_lines(merged, previous),
                        haproxy_file_lost_lines(haproxy_file_merge(generated, unedited), unedited));
    assert_true(haproxy_file_has_generated_backends(merged));
    assert_false(haproxy_file_has_generated_backends(previous));
}

static void test_documented_edits_of_haproxy_cfg_are_kept(void **state)
{
    assert_edit_is_kept("#bind 192.0.2.10:", "bind 192.0.2.99:");
    assert_edit_is_kept("bind :::6381 v4v6", "bind 192.0.2.99:6381");
    assert_edit_is_kept("admin.sock", "redis.sock");
}

static void test_other_lines_of_haproxy_cfg_are_reported(void **state)
{
    static const char previous[] = "# A comment\n"
                                   "listen writes\n"
                                   "    bind :6380\n"
                                   "    tcp-check send AUTH\\ secret\\r\\n\n"
                                   "    server n1 192.0.2.11:6379 check\n"
                                   "    server n2 192.0.2.12:6379 check check-ssl\n"
                                   "listen statistics\n"
                                   "    bind :8404\n";
    const char *merged = haproxy_file_merge(render("haproxy.cfg"), previous);

    assert_string_equal(haproxy_file_lost_lines(merged, previous), "2, 4, 6-8");
    assert_contains(merged, "frontend write-port\n    bind :6380\n    default_backend");
    assert_contains(merged, "bind :::6381");
    assert_lacks(merged, "AUTH");
}

static void test_haproxy_cfg_is_replaced_only_on_request(void **state)
{
    plan.has.redis = plan.has.haproxy = plan.has.vip = plan.has.other_services = true;
    plan.redis.primitive = "cache";
    plan.haproxy.primitive = "lb";
    plan.outdated_config = "listen writes\n";
    plan.wants_haproxy = plan.wants_synchronous = true;
    assert_false(plan_replaces_haproxy_config(&plan));
    assert_contains(plan_synchronous_obstacle(&plan), "generated backends");
    plan.requests_haproxy = true;
    assert_null(plan_synchronous_obstacle(&plan));
    assert_contains(render("install.sh"), "file=/etc/haproxy/haproxy.cfg\n");
    plan.haproxy_config = "/etc/lb.cfg";
    assert_contains(render("install.sh"), "file=/etc/lb.cfg\n");
    assert_contains(render("haproxy.cfg"), "writes:primary-of:cache ");
}

/* ---- Profiles ---- */

static void test_standard_profile_equals_its_options(void **state)
{
    const char *expected;

    plan.wants_haproxy = plan.wants_sentinel = true;
    expected = render_cluster();
    set_up(state);
    assert_true(plan_apply_profile(&plan, "standard"));
    assert_string_equal(render_cluster(), expected);
    assert_contains(render("redis.conf"), "\nappendonly no\n");
}

static void test_fast_profile_equals_its_options(void **state)
{
    const char *expected;

    plan.wants_haproxy = plan.wants_sentinel = plan.wants_fast_failover = plan.wants_vrrp = true;
    expected = render_cluster();
    set_up(state);
    assert_true(plan_apply_profile(&plan, "fast"));
    assert_string_equal(render_cluster(), expected);
}

static void test_durable_profile_syncs_every_write(void **state)
{
    assert_true(plan_apply_profile(&plan, "durable"));
    assert_contains(render_cluster(),
                    " node_down_after=1000 synchronous=true gate_only=true gate_port=6379 ");
    assert_contains(render_cluster(), "ocf:redis-ha:vrrp");
    assert_contains(render_cluster(), "ocf:redis-ha:sentinel");
    assert_contains(render("redis.conf"), "\nport 16379\n");
    assert_contains(render("redis.conf"), "\nappendonly yes\nappendfsync everysec\n");
    assert_lacks(render("redis.conf"), "appendonly no");
}

static void test_a_running_cluster_becomes_durable_in_steps(void **state)
{
    plan.has.redis = plan.has.haproxy = plan.has.sentinel = plan.has.vip = true;
    assert_false(plan_apply_profile(&plan, "Durable"));
    assert_true(plan_apply_profile(&plan, "durable"));
    assert_null(plan_profile_obstacle(&plan));
    assert_true(plan_lacks_aof(&plan));
    assert_true(plan_lacks_gate_only(&plan));
    assert_contains(render_cluster(), "resource update redis synchronous=true\n");
    assert_lacks(render_cluster(), "gate_");
    assert_lacks(render_cluster(), "vrrp");
}

static void test_partial_profile_is_refused(void **state)
{
    plan.has.node_down_after = true;
    assert_true(plan_apply_profile(&plan, "standard"));
    assert_contains(plan_profile_obstacle(&plan), "removes nothing");
    assert_true(plan_apply_profile(&plan, "durable"));
    assert_null(plan_profile_obstacle(&plan));
    plan.vip.ip = nullptr;
    assert_contains(plan_profile_obstacle(&plan), "--address");
    plan.second = "cache";
    assert_contains(plan_profile_obstacle(&plan), "--second");
    plan.declines_haproxy = true;
    assert_contains(plan_profile_obstacle(&plan), "--no-haproxy");
}

/* ---- Proxy nodes and load balancers ---- */

/* Adds the nodes p1 and p2 of the five-node example. */
static void add_proxies(void)
{
    for (size_t i = 3; i < 5; i++) {
        struct node *node = &plan.nodes.node[plan.nodes.count++];

        snprintf(node->name, sizeof(node->name), "p%zu", i - 2);
        snprintf(node->address, sizeof(node->address), "192.0.2.1%zu", i + 1);
        plan.is_proxy[i] = plan.has.no_vote[i] = true;
    }
}

static void test_five_node_example(void **state)
{
    add_proxies();
    assert_true(plan_apply_profile(&plan, PLAN_DEFAULT_PROFILE));
    assert_null(plan_proxy_obstacle(&plan));
    assert_matches_example("cluster.pcs", "five-nodes/cluster.pcs.sh");
    assert_matches_example("cluster.crm", "five-nodes/cluster.crm");
    assert_matches_example("haproxy.cfg", "five-nodes/haproxy.cfg");
    /* The example shares redis.conf with three nodes, and so has their addresses in `bind`. */
    assert_contains(render("redis.conf"), "bind * -::*\n");
}

static void test_proxies_are_not_counted_as_servers(void **state)
{
    add_proxies();
    assert_true(plan_apply_profile(&plan, "standard"));
    assert_int_equal(plan_count_servers(&plan), 3);
    plan.is_voter[2] = true;
    assert_null(plan_proxy_obstacle(&plan));
    assert_contains(plan_synchronous_obstacle(&plan), "three Redis servers");
    assert_contains(render_cluster(), " floating-ip n3 -INFINITY resource-discovery=never\n");
    assert_lacks(render_cluster(), "sentinel-clone n3");
}

static void assert_proxy_obstacle(bool *flag, const char *part)
{
    *flag = !*flag;
    assert_non_null(plan_proxy_obstacle(&plan));
    assert_contains(plan_proxy_obstacle(&plan), part);
    *flag = !*flag;
    assert_null(plan_proxy_obstacle(&plan));
}

static void test_bad_proxy_layouts_are_refused(void **state)
{
    add_proxies();
    assert_proxy_obstacle(&plan.has.no_vote[4], "`quorum_votes: 0` to the node section of p2.");
    assert_proxy_obstacle(&plan.is_proxy[3], "node p1 has no vote");
    assert_proxy_obstacle(&plan.is_voter[3], "--voter: p1");
    assert_proxy_obstacle(&plan.is_proxy[2], "three other nodes");
    assert_proxy_obstacle(&plan.declines_haproxy, "--no-haproxy");
    assert_proxy_obstacle(&plan.has.quorum_device, "quorum device");
    assert_proxy_obstacle(&plan.has.redis, "only in a new cluster");
    assert_proxy_obstacle(&plan.has.haproxy, "does not move it");
    plan.vip.ip = nullptr;
    plan.wants_load_balancer = true;
    assert_proxy_obstacle(&plan.wants_load_balancer, "--address");
    plan.nodes.local = 3;
    assert_contains(plan_proxy_obstacle(&plan), "on a server");
}

static void test_load_balancer_replaces_the_vip(void **state)
{
    assert_lacks(render("haproxy.cfg"), "ready");
    plan.vip.ip = nullptr;
    plan.wants_load_balancer = true;
    assert_true(plan_apply_profile(&plan, "durable"));
    assert_null(plan_load_balancer_obstacle(&plan));
    assert_null(plan_profile_obstacle(&plan));
    assert_null(plan_synchronous_obstacle(&plan));
    assert_contains(render_cluster(), " node_down_after=1000 synchronous=true ");
    assert_lacks(render_cluster(), "floating-ip");
    assert_true(haproxy_file_has_readiness(render("haproxy.cfg")));
    assert_contains(render("haproxy.cfg"), "\nfrontend ready-port\n    bind :::6382 ");
    assert_contains(render("redis.conf"), "bind * -::*\n");
}

static void a_bind_line_may_spell_its_address_differently(void **state)
{
    const char *text = "listen writes\n    bind :::6380\n    bind FD00::0100:6379 transparent\n";

    assert_true(haproxy_file_binds(text, "fd00::100", 6379));
    assert_false(haproxy_file_binds(text, "fd00::100", 637));
    assert_false(haproxy_file_binds(text, "fd00::100", 6380));
}

static void test_load_balancer_excludes_virtual_ips(void **state)
{
    plan.wants_load_balancer = plan.lacks_readiness = true;
    assert_contains(plan_load_balancer_obstacle(&plan), "--address");
    plan.vip.ip = nullptr;
    assert_contains(plan_load_balancer_obstacle(&plan), "existing haproxy.cfg");
    plan.has.vip = true;
    assert_contains(plan_load_balancer_obstacle(&plan), "removes nothing");
    plan.readers.ip = "192.0.2.20";
    assert_contains(plan_load_balancer_obstacle(&plan), "--readers");
    plan.wants_vrrp = true;
    assert_contains(plan_load_balancer_obstacle(&plan), "--vrrp");
    plan.declines_haproxy = true;
    assert_contains(plan_load_balancer_obstacle(&plan), "--no-haproxy");
}

/* ---- A second Redis behind HAProxy ---- */

static void plan_second(const char *profile)
{
    plan.second = "cache";
    plan.second_port = 6390;
    plan.redis = (struct plan_ids){"cache", "cache-clone"};
    plan.vip.ip = nullptr;
    plan.has.haproxy = plan.has.fencing = plan.has.custom_properties = true;
    plan.front = (struct plan_front){.has_vip = true,
                                     .shared_ip = "192.0.2.10",
                                     .reload_token = "new",
                                     .ports = {{6382, "haproxy"}},
                                     .port_count = 1};
    assert_true(plan_apply_profile(&plan, profile));
    assert_null(plan_profile_obstacle(&plan));
    assert_null(plan_extension_obstacle(&plan));
}

static void test_second_redis_shares_haproxy_and_the_vip(void **state)
{
    plan_second("durable");
    assert_null(plan_synchronous_obstacle(&plan));
    assert_contains(render_cluster(),
                    "/cache.conf down_after=1000 node_down_after=1000 synchronous=true "
                    "gate_only=true gate_port=6390 meta ");
    assert_contains(render_cluster(), " resource update haproxy reload_token=new\n");
    assert_lacks(render_cluster(), "floating-ip");
    assert_lacks(render_cluster(), "create haproxy");
    assert_contains(render("haproxy-second.cfg"),
                    ":::6391 v4v6 transparent\n    bind 192.0.2.10:6390 transparent\n");
    assert_contains(render("haproxy-second.cfg"), " cache-reads:replicas-of:cache ");
    assert_contains(render("redis.conf"), " -192.0.2.13\nport 16390\n");
    assert_contains(render("redis.conf"), "\nappendonly yes\n");
    plan.front.shared_ip = nullptr;
    assert_lacks(render("haproxy-second.cfg"), "6390");
    assert_contains(render("redis.conf"), "bind * -::*\n");
}

static void test_second_redis_inherits_no_login_from_the_first(void **state)
{
    plan_second("fast");
    plan.existing_tls = PLAN_TLS_ON;
    assert_int_equal(count_of(render("haproxy-second.cfg"), "    tcp-check connect\n"), 2);
    assert_lacks(render("haproxy-second.cfg"), PLAN_TLS_DIR);
}

static void test_second_redis_avoids_the_proxies(void **state)
{
    add_proxies();
    plan.has.proxy[3] = plan.has.proxy[4] = true;
    plan_second("fast");
    assert_null(plan_proxy_obstacle(&plan));
    assert_contains(render_cluster(), " cache-not-on-p2 cache-clone p2 -INFINITY ");
    assert_contains(render_cluster(), " sentinel-not-on-p2 sentinel-clone p2 -INFINITY ");
    assert_contains(render("redis.conf"), "bind * -::*\n");
}

static void test_second_redis_is_refused_where_haproxy_cannot_serve_it(void **state)
{
    plan_second("fast");
    plan.second_port = 6380;
    assert_contains(plan_extension_obstacle(&plan), "port 6382, which is reserved for haproxy");
    plan.second_port = 26390;
    assert_null(plan_extension_obstacle(&plan));
    assert_int_equal(plan_second_sentinel_port(&plan), 26395);
    plan.second_port = 65534;
    assert_contains(plan_extension_obstacle(&plan), "port 65536");
    plan.front.is_slow = true;
    assert_contains(plan_extension_obstacle(&plan), "--profile standard");
    plan.has_config_directory = true;
    assert_contains(plan_extension_obstacle(&plan), "directory");
    plan.outdated_config = "listen writes\n";
    assert_contains(plan_extension_obstacle(&plan), "generated backends");
    assert_false(plan_replaces_haproxy_config(&plan));
    plan.vip.ip = "192.0.2.20";
    assert_contains(plan_extension_obstacle(&plan), "--address");
    plan.has.redis = true;
    assert_contains(plan_extension_obstacle(&plan), "exists already");
}

/* ---- Other plans ---- */

static void test_haproxy_declares_backends_and_lists_no_nodes(void **state)
{
    const char *text;

    plan.is_voter[2] = true;
    text = render("haproxy.cfg");
    assert_contains(text, "\ndefaults writes:primary-of:redis from common\n");
    assert_contains(text, "\ndefaults reads:replicas-of:redis from common\n");
    assert_lacks(text, "\n    server ");
    assert_lacks(text, "192.0.2.11");
    assert_lacks(text, "192.0.2.13");
}

static void test_haproxy_takes_port_6379_of_the_vip_in_a_new_cluster(void **state)
{
    plan.wants_haproxy = plan.is_voter[2] = true;
    assert_contains(render("haproxy.cfg"), "\n    bind 192.0.2.10:6379 transparent\n");
    assert_contains(render("redis.conf"),
                    "bind 127.0.0.1 -::1 -192.0.2.11 -192.0.2.12\nport 6379\n");
    plan.has.redis = true;
    assert_lacks(render("haproxy.cfg"), "192.0.2.10");
}

static void test_password_may_contain_any_characters(void **state)
{
    const char *password = "a\"b\\c {{d}}";

    assert_contains(render_with_comments("redis.conf", password),
                    "\nrequirepass \"a\\\"b\\\\c {{d}}\"\n");
    assert_contains(render_with_comments("auth", password), "\npassword a\"b\\c {{d}}\n");
}

static void test_applications_are_no_administrators(void **state)
{
    passwords.admin = (char *)"of-the-cluster";
    assert_contains(render("redis.conf"), "\nuser default on ~* &* +@all -@admin ");
    assert_contains(render("redis.conf"), "\nmasteruser redis-ha\nmasterauth \"of-the-cluster\"\n");
    assert_contains(render("redis.conf"), "\nprotected-mode yes\n");
    assert_lacks(render("redis.conf"), PASSWORD);
    assert_lacks(render("auth"), passwords.admin);
    assert_string_equal(render("admin-auth"), "username redis-ha\npassword of-the-cluster\n");
    assert_contains(render_with_comments("redis.conf", nullptr), " nopass\n");
    assert_contains(render_with_comments("redis.conf", nullptr), "\nprotected-mode no\n");
    assert_lacks(render_with_comments("auth", nullptr), "\npassword ");
}

static void test_valkey_has_its_own_paths(void **state)
{
    plan.product = PRODUCT_VALKEY;
    assert_contains(render("redis.conf"), "\ndir /var/lib/valkey\n");
    assert_contains(render("redis.conf"), "\nlogfile /var/log/valkey/valkey-server.log\n");
    assert_contains(render("install.sh"), " /etc/valkey/valkey.conf\n");
}

static void test_haproxy_is_added_first_and_the_vip_moved_later(void **state)
{
    const char *text;

    plan.wants_haproxy = true;
    plan.has.redis = plan.has.vip = plan.has.vip_on_primary = true;
    assert_true(plan_is_needed(&plan));
    text = render_cluster();
    assert_contains(text, "create haproxy ");
    assert_lacks(text, "create redis ");
    assert_lacks(text, "floating-ip");
    assert_lacks(render("install.sh"), "redis.conf");

    plan.has.haproxy = true;
    assert_true(plan_is_needed(&plan));
    text = render_cluster();
    assert_lacks(text, "create");
    assert_contains(text, "constraint delete floating-ip-place floating-ip-order\n");
    assert_contains(text, "add floating-ip with haproxy-clone id=floating-ip-place\n");

    plan.has.vip_on_primary = false;
    assert_false(plan_is_needed(&plan));
}

static void test_fast_failover_is_set_on_every_primitive_and_on_no_clone(void **state)
{
    plan.wants_haproxy = true;
    plan.wants_sentinel = true;
    assert_lacks(render_cluster(), "requires");

    plan.wants_fast_failover = true;
    for (int uses_crmsh = 0; uses_crmsh <= 1; uses_crmsh++) {
        plan.uses_crmsh = uses_crmsh;
        assert_int_equal(count_of(render_cluster(), "requires=quorum"), 4);
        assert_contains(render_cluster(), "ocf:redis-ha:redis down_after=1000 node_down_after=1000 "
                                          "startup_wait=300 meta requires=quorum");
        assert_contains(render_cluster(),
                        "/etc/redis-ha/auth down_after=1000 meta requires=quorum");
        assert_contains(render_cluster(), "primary-in-sight meta requires=quorum");
        assert_contains(render_cluster(), "=24 \\\n    meta requires=quorum");
    }
}

static void test_down_after_of_the_operator_is_kept(void **state)
{
    plan.has.redis = plan.has.sentinel = plan.has.haproxy = plan.wants_fast_failover = true;
    plan.has.vip = true;
    assert_contains(render_cluster(), "resource update redis down_after=1000 ");
    assert_contains(render_cluster(), "resource update sentinel down_after=1000\n");
    plan.has.sentinel_down_after = true;
    assert_lacks(render_cluster(), "resource update sentinel");
    plan.has.sentinel_down_after = false;
    plan.has.down_after = "5s";
    assert_lacks(render_cluster(), " down_after");
    plan.has.sentinel = false;
    assert_false(plan_sets_sentinel_down_after(&plan));
    plan.has.down_after = "1sec";
    assert_true(plan_sets_sentinel_down_after(&plan));
}

static void test_fast_failover_is_added_to_existing_resources(void **state)
{
    plan.has.redis = true;
    plan.has.vip = true;
    plan.waits_for_fencing[0] = "redis";
    assert_false(plan_is_needed(&plan));

    plan.wants_fast_failover = true;
    assert_true(plan_is_needed(&plan));
    assert_contains(render_cluster(), "resource meta redis requires=quorum");
}

static void test_node_down_after_needs_three_servers_and_no_vip_on_the_primary(void **state)
{
    plan.wants_fast_failover = true;
    assert_lacks(render_cluster(), "node_down_after");
    plan.wants_haproxy = true;
    assert_contains(render_cluster(), "node_down_after=1000");
    plan.is_voter[2] = true;
    assert_lacks(render_cluster(), "node_down_after");
}

static void test_node_down_after_is_added_but_never_overwritten(void **state)
{
    plan.has.redis = true;
    plan.has.vip = true;
    plan.wants_fast_failover = true;
    assert_true(plan_is_needed(&plan));
    assert_contains(render_cluster(), "resource update redis down_after=1000 node_down_after=1000");

    plan.has.ban[2] = true;
    assert_false(plan_is_needed(&plan));
    plan.has.ban[2] = false;
    plan.has.node_down_after = true;
    assert_false(plan_is_needed(&plan));
}

static void test_synchronous_mode_needs_three_servers_behind_haproxy(void **state)
{
    assert_contains(plan_synchronous_obstacle(&plan), "needs HAProxy");
    plan.has.haproxy = true;
    assert_contains(plan_synchronous_obstacle(&plan), "virtual IP");
    plan.wants_haproxy = true;
    assert_null(plan_synchronous_obstacle(&plan));
    plan.is_voter[2] = true;
    assert_contains(plan_synchronous_obstacle(&plan), "three Redis servers");
}

static void test_synchronous_mode_is_set_on_a_new_or_existing_resource(void **state)
{
    assert_lacks(render_cluster(), "synchronous");
    plan.wants_synchronous = plan.uses_crmsh = true;
    assert_contains(render_cluster(), "ocf:redis-ha:redis synchronous=true");
    plan.uses_crmsh = false;
    assert_contains(render_cluster(), "ocf:redis-ha:redis synchronous=true");

    plan.has.redis = plan.has.vip = true;
    assert_true(plan_is_needed(&plan));
    assert_contains(render_cluster(), "resource update redis synchronous=true");
    plan.has.synchronous = true;
    assert_false(plan_is_needed(&plan));
}

static void test_the_script_goes_on_if_a_reload_cannot_be_prepared(void **state)
{
    /* An alias takes effect from the next line on. */
    static const char stubs[] =
        "alias redis-ha='echo prepare && false' command=echo crm_attribute=:\n";
    cleanup_run struct run_result result = {};

    plan.wants_synchronous = plan.has.redis = plan.has.vip = true;
    assert_int_equal(
        run_program((const char *const[]){"/bin/sh", "-c",
                                          text_format("%s%s", stubs, render_cluster()), nullptr},
                    deadline_in(30000), &result),
        0);
    assert_true(str_matches(result.output, "prepare\nContinuing. The change may restart redis.\n"
                                           "Configuring the cluster: step [0-9]+\n"
                                           "pcs cluster cib-push "));
}

static void test_redis_is_banned_from_voters(void **state)
{
    plan.is_voter[2] = true;
    assert_contains(render_cluster(), "constraint location redis-clone avoids n3\n");
    plan.uses_crmsh = true;
    assert_contains(render_cluster(), "location redis-not-on-n3 redis-clone -inf: n3\n");
}

/* crmsh replaces any object with the same ID, so no ID of the first resource may appear. */
static void test_second_redis_does_not_touch_the_first(void **state)
{
    const char *text;

    plan.second = "cache";
    plan.second_port = 6390;
    plan.redis = (struct plan_ids){"cache", "cache-clone"};
    plan.uses_crmsh = plan.is_voter[2] = plan.has.opt_in = plan.wants_sentinel = true;
    text = render_cluster();
    assert_contains(text, "\nprimitive cache ocf:redis-ha:redis config=/etc/redis/cache.conf ");
    assert_contains(text, " ocf:redis-ha:sentinel redis=cache port=26390 ");
    assert_contains(text, "\nlocation cache-not-on-n3 cache-clone -inf: n3\n");
    assert_contains(text, "\nlocation places-of-cache-clone cache-clone rule ");
    assert_lacks(text, "redis-clone");

    text = render("redis.conf");
    assert_contains(text, "\nport 6390\n");
    assert_contains(text, "\ndir /var/lib/redis-cache\n");
    assert_contains(text, "\nlogfile /var/log/redis/cache.log\n");
    assert_contains(render("install.sh"), " /etc/redis/cache.conf\n");
    assert_lacks(render("install.sh"), "auth");
}

static void test_opt_in_cluster_gets_location_constraints(void **state)
{
    const char *text;

    plan.has.opt_in = plan.wants_haproxy = true;
    text = render_cluster();
    assert_contains(text, " constraint location redis-clone rule id=places-of-redis-clone "
                          "score=0 '#kind' eq cluster\n");
    assert_contains(text, " location haproxy-clone rule ");
    assert_contains(text, " location floating-ip rule id=places-of-floating-ip ");
    assert_lacks(text, "sentinel");
    plan.uses_crmsh = true;
    assert_contains(render_cluster(),
                    "\nlocation places-of-redis-clone redis-clone rule 0: #kind eq cluster\n");
}

static void test_haproxy_has_its_own_files_beside_other_services(void **state)
{
    plan.has.other_services = plan.wants_haproxy = true;
    assert_contains(render("haproxy.cfg"), " /run/haproxy/redis.sock ");
    assert_contains(render("install.sh"), " haproxy.cfg /etc/haproxy/redis.cfg\n");
    assert_contains(render_cluster(), ":haproxy config=/etc/haproxy/redis.cfg ");
    assert_lacks(render_cluster(), "no-quorum-policy");
}

static void test_blocking_defaults_are_overridden(void **state)
{
    plan.has.blocking_defaults = true;
    assert_contains(render_cluster(), " redis-clone meta is-managed=true maintenance=false "
                                      "target-role=Started interleave=true ");
}

/* A later run finds these constraints by the ID of the virtual IP. */
static void test_constraints_are_named_after_a_renamed_vip(void **state)
{
    plan.vip_id = "floating-ip-2";
    assert_contains(render_cluster(), " id=floating-ip-2-place\n");
    assert_contains(render_cluster(), " id=floating-ip-2-order\n");
}

/* ---- The template language ---- */

/* Returns the expansion, or the problem. */
static const char *expand(const char *template)
{
    cleanup_strlist struct strlist variables = {};
    const char *problem;
    char *text = nullptr;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    template_add(&variables, "node", "n1");
    template_add(&variables, "nodes", "other");
    template_add(&variables, "node", "n2");
    template_add_flag(&variables, "on", true);
    template_add_flag(&variables, "off", false);
    problem = template_render(template, &variables, out);
    fclose(out);
    text_own(text);
    return problem ? problem : text;
}

static void test_template_sections(void **state)
{
    assert_string_equal(expand("a{{#node}} {{node}}{{/node}}\n"), "a n1 n2\n");
    assert_string_equal(expand("{{#on}}\n{{#node}}\n{{node}}\n{{/node}}\n{{/on}}\n"), "n1\nn2\n");
    assert_string_equal(expand("{{#off}}{{#node}}{{unset}}{{/node}}{{/off}}b"), "b");
    assert_string_equal(expand("{{^off}}a{{/off}}{{^node}}b{{/node}}"), "a");
}

static void test_template_errors(void **state)
{
    assert_contains(expand("{{unset}}"), "'unset' has no value");
    assert_contains(expand("{{#on}}"), "'on' has no end");
    assert_contains(expand("{{#on}}{{/off}}"), "'off' is misplaced");
    assert_contains(expand("{{on"), "not terminated");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void the_backlog_is_sized_for_the_memory(void **state)
{
    plan.memory = INT64_C(64) << 30;
    assert_contains(render("redis.conf"), "repl-backlog-size 64mb\n");
    assert_contains(render("redis.conf"), "maxmemory 26009mb\nmaxmemory-policy noeviction\n");
    plan.memory = 512 << 20;
    assert_contains(render("redis.conf"), "maxmemory 102mb\nmaxmemory-policy noeviction\n"
                                          "repl-backlog-size 6mb\n"
                                          "client-output-buffer-limit replica 32mb 0 0\n");
    plan.maxmemory_policy = "volatile-ttl";
    assert_contains(render("redis.conf"), "maxmemory 102mb\nmaxmemory-policy volatile-ttl\n");
    plan.may_have_data = true;
    assert_lacks(render("redis.conf"), "maxmemory");
    plan.maxmemory = 64 << 20;
    plan.maxmemory_policy = "allkeys-lru";
    assert_contains(render("redis.conf"),
                    "maxmemory 67108864\nmaxmemory-policy allkeys-lru\nrepl-backlog-size 4mb\n");
    plan.maxmemory = INT64_C(32) << 30;
    assert_contains(render("redis.conf"), "repl-backlog-size 256mb\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_reserved_addresses_of_a_subnet),
        TEST(test_smallest_example_for_pcs),
        TEST(test_smallest_example_for_crmsh),
        TEST(test_full_example_for_pcs),
        TEST(test_full_example_for_crmsh),
        TEST(test_read_only_vip_is_added),
        TEST(test_node_files_match_the_examples),
        TEST(test_primary_gets_a_head_start),
        TEST(test_crmsh_gets_one_property_statement),
        TEST(test_fence_race_of_other_services_is_left_alone),
        TEST(test_tls_leaves_no_plain_port_and_gives_haproxy_no_secret),
        TEST(test_additions_follow_the_existing_tls),
        TEST(test_standard_profile_equals_its_options),
        TEST(test_fast_profile_equals_its_options),
        TEST(test_durable_profile_syncs_every_write),
        TEST(test_a_running_cluster_becomes_durable_in_steps),
        TEST(test_partial_profile_is_refused),
        TEST(test_five_node_example),
        TEST(test_proxies_are_not_counted_as_servers),
        TEST(test_bad_proxy_layouts_are_refused),
        TEST(test_load_balancer_replaces_the_vip),
        TEST(test_load_balancer_excludes_virtual_ips),
        TEST(test_second_redis_shares_haproxy_and_the_vip),
        TEST(test_second_redis_inherits_no_login_from_the_first),
        TEST(test_second_redis_avoids_the_proxies),
        TEST(test_second_redis_is_refused_where_haproxy_cannot_serve_it),
        TEST(test_haproxy_declares_backends_and_lists_no_nodes),
        TEST(test_haproxy_takes_port_6379_of_the_vip_in_a_new_cluster),
        TEST(test_password_may_contain_any_characters),
        TEST(test_applications_are_no_administrators),
        TEST(test_valkey_has_its_own_paths),
        TEST(test_haproxy_is_added_first_and_the_vip_moved_later),
        TEST(test_synchronous_mode_needs_three_servers_behind_haproxy),
        TEST(test_synchronous_mode_is_set_on_a_new_or_existing_resource),
        TEST(test_documented_edits_of_haproxy_cfg_are_kept),
        TEST(test_other_lines_of_haproxy_cfg_are_reported),
        TEST(test_haproxy_cfg_is_replaced_only_on_request),
        TEST(test_the_script_goes_on_if_a_reload_cannot_be_prepared),
        TEST(test_redis_is_banned_from_voters),
        TEST(test_fast_failover_is_set_on_every_primitive_and_on_no_clone),
        TEST(test_down_after_of_the_operator_is_kept),
        TEST(test_fast_failover_is_added_to_existing_resources),
        TEST(test_node_down_after_needs_three_servers_and_no_vip_on_the_primary),
        TEST(test_node_down_after_is_added_but_never_overwritten),
        TEST(test_second_redis_does_not_touch_the_first),
        TEST(test_opt_in_cluster_gets_location_constraints),
        TEST(test_haproxy_has_its_own_files_beside_other_services),
        TEST(test_blocking_defaults_are_overridden),
        TEST(test_constraints_are_named_after_a_renamed_vip),
        TEST(a_bind_line_may_spell_its_address_differently),
        TEST(test_template_sections),
        TEST(test_template_errors),
        TEST(the_backlog_is_sized_for_the_memory),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
