// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Defines the variables that the templates in cli/templates can use.
 */
#include "agents/cli/verbs/setup/plan.h"

#include "agents/cli/rules/rules.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/template.h"
#include "lib/base/units.h"
#include "lib/ha/redis_resource/messages/gate_status.h"
#include "lib/ha/text/format.h"
#include "lib/redis/conf_password.h"
#include <inttypes.h>
#include <sys/param.h>

#define ASSUMED_MAXMEMORY (INT64_C(1) << 30)
#define ASSUMED_MEMORY    (INT64_C(8) << 30)
constexpr int REPLICA_BUFFER_MIN_MB = 256; /* This is the default of Redis. */

const char *plan_server_name(const struct plan *plan)
{
    return products[plan->product].name;
}

/* ---- Profiles ---- */

/* The defaults of the Ansible role repeat this table. */
static const struct plan_profile profiles[] = {
    {.name = PLAN_SIMPLEST_PROFILE},
    {"fast", .fast_failover = true, .vrrp = true},
    {PLAN_DEFAULT_PROFILE, .fast_failover = true, .vrrp = true, .synchronous = true, .aof = true},
};

/* Returns true if clients have an address at which HAProxy could serve them. */
static bool has_front(const struct plan *plan)
{
    if (plan->second)
        return plan->has.haproxy;
    return plan->vip.ip || plan->has.vip || plan->wants_load_balancer;
}

bool plan_apply_profile(struct plan *plan, const char *name)
{
    /* Replacing the agent of a virtual IP would take that down. */
    bool keeps_vip = plan->has.vip && !plan->has.vrrp;

    for (size_t i = 0; i < ARRAY_SIZE(profiles); i++) {
        if (!str_eq(profiles[i].name, name))
            continue;
        plan->profile = profiles[i];
        plan->profile.vrrp &= !plan->wants_load_balancer && !plan->second && !keeps_vip;
        if (has_front(plan) && !plan->declines_haproxy)
            plan->wants_haproxy = plan->requests_haproxy = true;
        plan->wants_sentinel = true;
        plan->wants_fast_failover |= profiles[i].fast_failover;
        plan->wants_vrrp |= plan->profile.vrrp;
        plan->wants_synchronous |= profiles[i].synchronous;
        return true;
    }
    return false;
}

/* An operator who chooses `standard` for its guarantees must not be left with those of `fast`. */
static bool has_unrequested_fast_failover(const struct plan *plan)
{
    if (plan->has.vrrp && !plan->wants_vrrp)
        return true;
    return plan->has.node_down_after && !plan->wants_fast_failover;
}

const char *plan_profile_obstacle(const struct plan *plan)
{
    if (!plan->profile.name)
        return nullptr;
    if (!plan->second && has_unrequested_fast_failover(plan))
        return "has neither fast failover nor VRRP, but the cluster uses at least one, and setup "
               "removes nothing";
    if (!plan->profile.fast_failover)
        return nullptr;
    if (plan->declines_haproxy)
        return "includes HAProxy, so it cannot be combined with --no-haproxy";
    if (has_front(plan))
        return nullptr;
    return plan->second ? "puts a --second Redis behind the HAProxy of the first, but the cluster "
                          "has none. Add it first, with --haproxy"
                        : "needs a virtual IP, such as --address 192.0.2.10/24, or --load-balancer";
}

/* ---- What is missing ---- */

bool plan_adds_haproxy(const struct plan *plan)
{
    return plan->wants_haproxy && !plan->has.haproxy;
}

bool plan_replaces_haproxy_config(const struct plan *plan)
{
    return plan->requests_haproxy && plan->outdated_config && !plan->second;
}

const char *plan_haproxy_config(const struct plan *plan)
{
    if (plan->haproxy_config)
        return plan->haproxy_config;
    if (!plan->has.haproxy && plan->has.other_services)
        return "/etc/haproxy/redis.cfg";
    return "/etc/haproxy/haproxy.cfg";
}

bool plan_adds_readers(const struct plan *plan)
{
    return plan->readers.ip && !plan->has.readers;
}

bool plan_adds_fencing(const struct plan *plan)
{
    return !plan->has.redis && !plan->has.fencing;
}

bool plan_changes_requires(const struct plan *plan)
{
    return plan->wants_fast_failover && plan->waits_for_fencing[0];
}

static bool adds_sentinel(const struct plan *plan)
{
    return plan->wants_sentinel && !plan->has.sentinel;
}

static bool adds_vip(const struct plan *plan)
{
    return plan->vip.ip && !plan->has.vip;
}

/*
 * Returns true if the plan moves the virtual IP to HAProxy. Once an earlier run has added HAProxy
 * to every node, the virtual IP can leave the primary.
 */
static bool moves_vip_to_haproxy(const struct plan *plan)
{
    if (!plan->wants_haproxy || !plan->has.haproxy)
        return false;
    return plan->vip.ip && plan->has.vip_on_primary;
}

/* Cluster properties affect every resource, so they are set only in an otherwise unused cluster. */
static bool sets_properties(const struct plan *plan)
{
    bool is_shared = plan->has.other_services || plan->has.custom_properties;

    return !plan->has.redis && !is_shared;
}

bool plan_sets_load_threshold(const struct plan *plan)
{
    return plan->wants_fast_failover && sets_properties(plan) && !plan->has.load_threshold;
}

/*
 * Returns true if HAProxy and Redis use the same port. In a new cluster, HAProxy takes port 6379 of
 * the virtual IP, and Redis that of its own node. A second Redis follows the first.
 */
static bool shares_port(const struct plan *plan)
{
    if (plan_extends_haproxy(plan))
        return plan->front.shared_ip;
    return plan_adds_haproxy(plan) && plan->vip.ip && !plan->has.redis;
}

/* Returns true if clients will depend on a virtual IP that Pacemaker moves with the primary. */
static bool has_vip_on_primary(const struct plan *plan)
{
    if (plan->declines_haproxy)
        return true;
    if (adds_vip(plan))
        return !plan->wants_haproxy;
    return plan->has.endpoint_on_primary && !moves_vip_to_haproxy(plan);
}

size_t plan_count_servers(const struct plan *plan)
{
    size_t server_count = 0;

    for (size_t i = 0; i < plan->nodes.count; i++) {
        if (!plan->is_voter[i] && !plan->is_proxy[i] && !plan->has.ban[i])
            server_count++;
    }
    return server_count;
}

const char *plan_node_down_after_obstacle(const struct plan *plan)
{
    if (plan_count_servers(plan) < 3)
        return "it needs three or more Redis servers";
    if (has_vip_on_primary(plan))
        return "without HAProxy, clients wait until Pacemaker moves the virtual IP";
    return nullptr;
}

bool plan_sets_node_down_after(const struct plan *plan)
{
    if (!plan->wants_fast_failover || plan->has.node_down_after)
        return false;
    return !plan_node_down_after_obstacle(plan);
}

bool plan_sets_down_after(const struct plan *plan)
{
    return plan_sets_node_down_after(plan) && !plan->has.down_after;
}

bool plan_is_same_duration(const char *a, const char *b)
{
    int64_t a_ms, b_ms;

    if (parse_duration(a, TIME_MS, &a_ms) || parse_duration(b, TIME_MS, &b_ms))
        return false;
    return a_ms == b_ms;
}

bool plan_sets_sentinel_down_after(const struct plan *plan)
{
    if (plan->has.sentinel)
        return plan_sets_down_after(plan) && !plan->has.sentinel_down_after;
    return plan_sets_down_after(plan) ||
           plan_is_same_duration(plan->has.down_after, PLAN_DOWN_AFTER);
}

const char *plan_synchronous_obstacle(const struct plan *plan)
{
    bool uses_haproxy = plan->wants_haproxy || plan->has.haproxy;

    if (plan_count_servers(plan) < SYNCHRONOUS_SERVERS_MIN)
        return "needs at least three Redis servers, and a voter does not count. With fewer, the "
               "failure of any one would stop all writes";
    if (plan->second && !plan_extends_haproxy(plan))
        return "needs a --second Redis to be behind the HAProxy of the first";
    if (!uses_haproxy || plan->declines_haproxy)
        return "needs HAProxy, because only HAProxy sends clients through redis-gate. Use "
               "--haproxy";
    if (has_vip_on_primary(plan))
        return "needs the virtual IP behind HAProxy, because clients of a virtual IP on the "
               "primary bypass redis-gate. Move it first, with --haproxy and --address";
    if (plan_sets_synchronous(plan) && plan->outdated_config && !plan->requests_haproxy)
        return "needs an haproxy.cfg with generated backends, because its own servers would "
               "bypass redis-gate. Replace it first, with --haproxy";
    return nullptr;
}

/* Returns true for a new asynchronous resource. An existing one keeps its operator's choice. */
static bool sets_startup_wait(const struct plan *plan)
{
    return !plan->has.redis && !plan->wants_synchronous;
}

bool plan_sets_synchronous(const struct plan *plan)
{
    return plan->wants_synchronous && !plan->has.synchronous;
}

bool plan_lacks_aof(const struct plan *plan)
{
    return plan->has.redis && plan->profile.aof && !plan->has_aof;
}

bool plan_lacks_gate_only(const struct plan *plan)
{
    bool is_synchronous =
        plan->wants_synchronous || (plan->has.synchronous && plan->wants_sentinel);

    if (!plan->has.redis || plan->has.gate_only)
        return false;
    return is_synchronous && (plan->wants_sentinel || plan->has.sentinel);
}

/*
 * Only one resource can decide the fence race. A second priority could cancel that of the first
 * Redis or of another service.
 */
static bool may_decide_fence_race(const struct plan *plan)
{
    return plan->has_fence_race && !plan->second && !plan->fence_race.rival;
}

bool plan_sets_priority(const struct plan *plan)
{
    return may_decide_fence_race(plan) && !plan->fence_race.has_priority;
}

bool plan_sets_fencing_delay(const struct plan *plan)
{
    return may_decide_fence_race(plan) && !plan->fence_race.has_delay && !plan->has.other_services;
}

/* The other programs follow redis.conf. `redis-ha password` needs the files on a proxy node. */
static bool needs_certificates(const struct plan *plan)
{
    return !plan->has.redis || (plan_adds_haproxy(plan) && plan_count_proxies(plan));
}

const char *plan_tls_obstacle(const struct plan *plan)
{
    bool is_for_existing_redis = plan->wants_tls && plan->has.redis;

    if (is_for_existing_redis && plan->existing_tls == PLAN_TLS_OFF)
        return "--tls: the existing Redis runs without TLS, and setup does not convert it, because "
               "all servers and clients must change together. See \"Convert a running cluster\" in "
               "docs/security.md";
    if (is_for_existing_redis && plan->existing_tls == PLAN_TLS_UNKNOWN)
        return "--tls: redis.conf cannot be read on this node, so it is unknown whether Redis uses "
               "TLS. Run this command on a node that runs Redis";
    if (plan->existing_tls == PLAN_TLS_OTHER_FILES && !plan->wants_tls && needs_certificates(plan))
        return "the existing Redis uses TLS, but not with the files in " PLAN_TLS_DIR
               ". Pass its CA, certificate and key with --tls";
    return nullptr;
}

bool plan_uses_tls(const struct plan *plan)
{
    return needs_certificates(plan) && (plan->wants_tls || plan->existing_tls == PLAN_TLS_ON);
}

bool plan_installs_certificates(const struct plan *plan)
{
    return plan->wants_tls && needs_certificates(plan);
}

bool plan_is_needed(const struct plan *plan)
{
    bool adds_service = !plan->has.redis || adds_sentinel(plan) || plan_adds_haproxy(plan);
    bool changes_vip = adds_vip(plan) || moves_vip_to_haproxy(plan) || plan_adds_readers(plan);
    bool changes_failover = plan_changes_requires(plan) || plan_sets_node_down_after(plan);
    bool changes_fencing = plan_sets_priority(plan) || plan_sets_fencing_delay(plan);

    return adds_service || changes_vip || changes_failover || changes_fencing ||
           plan_sets_synchronous(plan);
}

/* ---- Template variables ---- */

static void add_sections(const struct plan *plan, struct strlist *variables)
{
    bool moves_vip = moves_vip_to_haproxy(plan);

    template_add_flag(variables, "adds_fencing", plan_adds_fencing(plan));
    template_add_flag(variables, "sets_properties", sets_properties(plan));
    template_add_flag(variables, "adds_redis", !plan->has.redis);
    template_add_flag(variables, "adds_sentinel", adds_sentinel(plan));
    template_add_flag(variables, "adds_haproxy", plan_adds_haproxy(plan));
    template_add_flag(variables, "replaces_haproxy_config",
                      plan_replaces_haproxy_config(plan) && !plan->has_config_directory);
    template_add_flag(variables, "adds_readers", plan_adds_readers(plan));
    template_add_flag(variables, "adds_vip", adds_vip(plan) && !moves_vip && !plan->wants_vrrp);
    template_add_flag(variables, "adds_vrrp", adds_vip(plan) && plan->wants_vrrp);
    template_add_flag(variables, "moves_vip_to_haproxy", moves_vip);
    template_add_flag(variables, "uses_haproxy", plan->wants_haproxy);
    template_add_flag(variables, "shares_port", shares_port(plan));
    template_add_flag(variables, "binds_own_addresses",
                      shares_port(plan) && !plan_count_proxies(plan));
    template_add_flag(variables, "has_proxies", plan_count_proxies(plan) > 0);
    template_add_flag(variables, "uses_load_balancer", plan->wants_load_balancer);
    template_add_flag(variables, "aof", plan->profile.aof);
    template_add_flag(variables, "is_opt_in", plan->has.opt_in);
    template_add_flag(variables, "is_second", plan->second);
    template_add_flag(variables, "creates_user", plan->binary && !plan->has.redis);
    template_add_flag(variables, "is_first", !plan->second && !plan->has.redis);
    template_add_flag(variables, "replaces_haproxy_unit",
                      plan_adds_haproxy(plan) && !plan->has.other_services);
    template_add_flag(variables, "installs_redis_conf", plan->second || !plan->has.redis);
}

static void add_nodes(const struct plan *plan, struct strlist *variables)
{
    for (size_t i = 0; i < plan->nodes.count; i++) {
        const struct node *node = &plan->nodes.node[i];

        template_add(variables, "node", shell_quoted(node->name));
        if (plan->is_proxy[i]) {
            template_add(variables, "proxy", shell_quoted(node->name));
            continue;
        }
        if (plan->is_voter[i] || plan->has.ban[i])
            template_add(variables, "optional_server", shell_quoted(node->name));
        if (plan_count_proxies(plan))
            template_add(variables, "not_proxy", shell_quoted(node->name));
        else if (plan->is_voter[i] || plan->has.ban[i])
            template_add(variables, "node_without_redis", shell_quoted(node->name));
        if (plan->is_voter[i]) {
            template_add(variables, "voter", shell_quoted(node->name));
            continue;
        }
        template_add(variables, "server_address", node->address);
    }
}

static void add_ids(struct strlist *variables, const char *name, const struct plan_ids *ids)
{
    template_add(variables, name, ids->primitive);
    template_add(variables, text_format("%s_clone", name), ids->clone);
}

static void add_virtual_ip(struct strlist *variables, const char *name, const char *id,
                           const struct plan_address *address)
{
    const char *netmask = "";

    if (!address->ip)
        return;
    if (address->prefix_length)
        netmask = text_format(" cidr_netmask=%s", address->prefix_length);
    template_add(variables, name, id);
    template_add(variables, text_format("%s_address", name), address->ip);
    template_add(variables, text_format("%s_parameters", name),
                 text_format("ip=%s%s", address->ip, netmask));
}

/*
 * Adds the template variables for paths and ports. The first Redis uses the distribution's paths
 * and port. A second one needs its own.
 */
static void add_instance(const struct plan *plan, struct strlist *variables)
{
    const char *server = plan_server_name(plan), *second = plan->second;

    template_add(variables, "server", server);
    template_add(variables, "port", text_format("%d", plan_client_port(plan)));
    template_add(variables, "server_port", text_format("%d", plan_server_port(plan)));
    if (!second) {
        template_add(variables, "config_name", server);
        template_add(variables, "data_name", server);
        template_add(variables, "log_name", text_format("%s-server", server));
        return;
    }
    template_add(variables, "config_name", second);
    template_add(variables, "data_name", text_format("%s-%s", server, second));
    template_add(variables, "log_name", second);
}

static void add_extension(const struct plan *plan, struct strlist *variables)
{
    int port = plan->second_port;

    if (!plan_extends_haproxy(plan))
        return;
    template_add_flag(variables, "extends_haproxy", true);
    template_add(variables, "writes_port", text_format("%d", port + WRITES_PORT_OFFSET));
    template_add(variables, "reads_port", text_format("%d", port + READS_PORT_OFFSET));
    template_add(variables, "replication_port", text_format("%d", port + UPSTREAM_PORT_OFFSET));
    template_add(variables, "reload_token", plan->front.reload_token);
    if (plan->front.shared_ip)
        template_add(variables, "shared_ip", plan->front.shared_ip);
}

/* The user is given along with a program, because the agents' default depends on that program. */
static const char *program_parameters(const struct plan *plan, const char *binary)
{
    const char *user = plan->has.redis ? plan->existing_user : plan_server_name(plan);

    if (!binary)
        return "";
    if (!user)
        return text_format(" binary=%s", shell_quoted(binary));
    return text_format(" binary=%s user=%s", shell_quoted(binary), shell_quoted(user));
}

/* Adds the parameters of Redis and Sentinel for which the agents' defaults do not apply. */
static void add_parameters(const struct plan *plan, struct strlist *variables)
{
    const char *server = plan_server_name(plan), *second = plan->second;
    const char *redis = program_parameters(plan, plan->binary);
    const char *sentinel = program_parameters(plan, plan->sentinel_binary);

    if (second || plan->binary)
        redis = text_format("%s config=/etc/%s/%s.conf", redis, server, second ? second : server);
    if (second)
        sentinel =
            text_format("%s redis=%s port=%d", sentinel, second, plan_second_sentinel_port(plan));
    if (plan->binary && !plan->has.redis)
        template_add(variables, "program", shell_quoted(plan->binary));
    if (plan->sentinel_binary)
        template_add(variables, "program", shell_quoted(plan->sentinel_binary));
    template_add(variables, "redis_parameters", redis);
    template_add(variables, "sentinel_parameters", sentinel);
}

/* Adds what install.sh verifies on a node, and the attribute with which it reports success. */
static void add_installation(const struct plan *plan, struct strlist *variables)
{
    const char *const *programs = products[plan->product].programs;
    const char *server = plan->binary ? plan->binary : programs[PROGRAM_SERVER];
    const char *sentinel =
        plan->sentinel_binary ? plan->sentinel_binary : programs[PROGRAM_SENTINEL];
    const char *resource = plan->has.redis ? plan->haproxy.primitive : plan->redis.primitive;

    template_add(variables, "documentation", PLAN_DOCUMENTATION);
    if (!plan->has.redis)
        template_add(variables, "required_on_server", shell_quoted(server));
    if (adds_sentinel(plan))
        template_add(variables, "required_on_server", shell_quoted(sentinel));
    if (plan->tracks_installation)
        template_add(variables, "installation", text_format("%s-installed", resource));
}

/*
 * A second Redis shares the memory with the first, and only the operator can divide that. A limit
 * below an existing dataset would evict keys or reject writes, so a node that may have data gets
 * none either. install.sh repeats the test for files on each node.
 */
bool plan_sets_default_maxmemory(const struct plan *plan)
{
    bool is_new = !plan->has.redis && !plan->second && !plan->may_have_data;

    return is_new && !plan->maxmemory && plan->memory > 0;
}

/* Without a limit, the backlog is sized for a modest one, because the operator may add it later. */
static void add_memory(const struct plan *plan, struct strlist *variables)
{
    int64_t memory = plan->memory ? plan->memory : ASSUMED_MEMORY;
    int64_t limit = MIN(rules_maxmemory(memory), ASSUMED_MAXMEMORY);
    int64_t buffer_mb = MAX(memory / 8 >> 20, REPLICA_BUFFER_MIN_MB);

    if (plan_sets_default_maxmemory(plan)) {
        template_add(variables, "default_maxmemory",
                     text_format("%" PRId64 "mb", rules_maxmemory(memory) >> 20));
        template_add(variables, "memory", format_bytes(memory));
        buffer_mb = redis_usable_memory(memory) / 8 >> 20;
    }
    if (plan->maxmemory) {
        limit = plan->maxmemory;
        template_add(variables, "maxmemory", text_format("%" PRId64, limit));
    }
    template_add(variables, "maxmemory_policy",
                 plan->maxmemory_policy ? plan->maxmemory_policy : "noeviction");
    template_add(variables, "backlog_size", rules_backlog_size(limit));
    template_add(variables, "replica_buffer", text_format("%" PRId64 "mb", buffer_mb));
}

/* These keep our resources from clashing with what else the cluster runs. */
static void add_coexistence(const struct plan *plan, struct strlist *variables)
{
    static const char overrides[] = " is-managed=true maintenance=false target-role=Started";
    bool is_shared = plan->has.other_services;

    template_add(variables, "haproxy_config", shell_quoted(plan_haproxy_config(plan)));
    template_add(variables, "haproxy_socket_name", is_shared ? "redis" : "admin");
    template_add(variables, "haproxy_parameters",
                 is_shared ? " config=/etc/haproxy/redis.cfg" : "");
    template_add(variables, "meta_overrides", plan->has.blocking_defaults ? overrides : "");
}

static void add_fast_failover(const struct plan *plan, struct strlist *variables)
{
    static const char down_after[] = " down_after=" PLAN_DOWN_AFTER;
    bool is_wanted = plan->wants_fast_failover;
    bool sets_timeout = plan_sets_node_down_after(plan);
    bool sets_sentinel = plan_sets_sentinel_down_after(plan);

    template_add_flag(variables, "is_fast_failover", is_wanted);
    template_add_flag(variables, "updates_node_down_after", sets_timeout && plan->has.redis);
    template_add(variables, "node_down_after",
                 sets_timeout ? " node_down_after=" PLAN_NODE_DOWN_AFTER : "");
    template_add(variables, "down_after", plan_sets_down_after(plan) ? down_after : "");
    template_add(variables, "sentinel_down_after", sets_sentinel ? down_after : "");
    template_add_flag(variables, "updates_sentinel", sets_sentinel && plan->has.sentinel);
    template_add_flag(variables, "sets_load_threshold", plan_sets_load_threshold(plan));
    template_add(variables, "requires", is_wanted ? " requires=quorum" : "");
    template_add(variables, "meta_requires", is_wanted ? " meta requires=quorum" : "");
    for (size_t i = 0; is_wanted && plan->waits_for_fencing[i]; i++)
        template_add(variables, "waits_for_fencing", shell_quoted(plan->waits_for_fencing[i]));
}

void plan_list_reloaded(const struct plan *plan, struct strlist *ids)
{
    if (plan->has.redis && (plan_sets_node_down_after(plan) || plan_sets_synchronous(plan)))
        strlist_append(ids, shell_quoted(plan->redis.primitive), nullptr);
    if (plan->has.sentinel && plan_sets_sentinel_down_after(plan))
        strlist_append(ids, shell_quoted(plan->sentinel.primitive), nullptr);
    if (plan_extends_haproxy(plan))
        strlist_append(ids, shell_quoted(plan->haproxy.primitive), nullptr);
}

static void add_reloaded(const struct plan *plan, struct strlist *variables)
{
    cleanup_strlist struct strlist ids = {};

    plan_list_reloaded(plan, &ids);
    for (size_t i = 0; i < ids.count; i++)
        template_add(variables, "reloaded", ids.item[i]);
}

static void add_synchronous(const struct plan *plan, struct strlist *variables)
{
    bool is_set = plan_sets_synchronous(plan);
    const char *parameters =
        plan->has.redis
            ? " synchronous=true"
            : text_format(" synchronous=true gate_only=true gate_port=%d", plan_client_port(plan));

    template_add_flag(variables, "updates_synchronous", is_set && plan->has.redis);
    template_add_flag(variables, "has_gate", is_set && !plan->has.redis);
    template_add(variables, "synchronous", is_set ? parameters : "");
    template_add_flag(variables, "sets_startup_wait", sets_startup_wait(plan));
    template_add(variables, "startup_wait",
                 sets_startup_wait(plan) ? " startup_wait=" PLAN_STARTUP_WAIT : "");
}

static void add_fence_race(const struct plan *plan, struct strlist *variables)
{
    bool sets_priority = plan_sets_priority(plan);

    template_add(variables, "priority", sets_priority ? " priority=1" : "");
    template_add_flag(variables, "updates_priority", sets_priority && plan->has.redis);
    if (plan_sets_fencing_delay(plan))
        template_add(variables, "fencing_delay",
                     text_format("%" PRId64 "s", fence_race_suggested_delay_s(&plan->fence_race)));
}

static void add_tls(const struct plan *plan, struct strlist *variables)
{
    template_add_flag(variables, "uses_tls", plan_uses_tls(plan));
    template_add_flag(variables, "installs_certificates", plan_installs_certificates(plan));
}

/* Adds the password as it is, for an auth file, for redis.conf, and as a rule. It may be NULL. */
static void add_password(struct strlist *variables, const char *owner, const char *password)
{
    cleanup_secret char *line = nullptr, *quoted = nullptr, *rule = nullptr;

    if (!password)
        return;
    line = credentials_password_line(password);
    quoted = redis_conf_quote(password);
    rule = redis_password_rule(password);
    template_add(variables, text_format("%s_password", owner), password);
    template_add(variables, text_format("%s_line", owner), line);
    template_add(variables, text_format("%s_quoted", owner), quoted);
    template_add(variables, text_format("%s_hash", owner), rule);
}

static void add_users(const struct plan_passwords *passwords, struct strlist *variables)
{
    cleanup_secret char *monitor =
        passwords->admin ? redis_monitor_password(passwords->admin) : nullptr;

    add_password(variables, "client", passwords->client);
    add_password(variables, "admin", passwords->admin);
    add_password(variables, "monitor", monitor);
    template_add(variables, "client_restrictions", CLIENT_RESTRICTIONS);
    template_add(variables, "admin_rules", ADMIN_RULES);
    template_add(variables, "monitor_rules", MONITOR_RULES);
}

const char *plan_render(const struct plan *plan, const char *template,
                        const struct plan_passwords *passwords, FILE *out)
{
    cleanup_secrets struct strlist variables = {};

    add_sections(plan, &variables);
    add_nodes(plan, &variables);
    add_ids(&variables, "redis", &plan->redis);
    add_ids(&variables, "sentinel", &plan->sentinel);
    add_ids(&variables, "haproxy", &plan->haproxy);
    add_virtual_ip(&variables, "vip", plan->vip_id, &plan->vip);
    add_virtual_ip(&variables, "readers", plan->readers_id, &plan->readers);
    add_instance(plan, &variables);
    add_extension(plan, &variables);
    add_parameters(plan, &variables);
    add_installation(plan, &variables);
    add_memory(plan, &variables);
    add_coexistence(plan, &variables);
    add_fast_failover(plan, &variables);
    add_synchronous(plan, &variables);
    add_reloaded(plan, &variables);
    add_fence_race(plan, &variables);
    add_tls(plan, &variables);
    if (passwords)
        add_users(passwords, &variables);
    return template_render(template, &variables, out);
}
