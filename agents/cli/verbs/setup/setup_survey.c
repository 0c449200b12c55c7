// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The effective configuration is queried with XPath. An expression that contains %s is a printf
 * format.
 */
#include "agents/cli/verbs/setup/setup_survey.h"

#include "agents/cli/facts/facts.h"
#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/setup/haproxy_file.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/setup_tls.h"
#include "lib/base/file.h"
#include "lib/ha/redis_resource/running/oom_kills.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/routing/haproxy_files.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/listeners.h"
#include "lib/process/run.h"
#include "lib/redis/conf.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <glob.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

constexpr int EMPTY_RDB_MAX = 256; /* Bytes. templates/install.sh.tmpl has the same figure. */
constexpr int SERVER_MS = 2000;
constexpr int SYSTEMCTL_MS = 5000;

constexpr int SENTINEL_PORT = 26379;

#define CONFIGURATION "/all/configuration"
#define PROPERTY      CONFIGURATION "/property"

/* A resource of one of our agents. The argument is the agent's name. */
#define IS_OURS      "[@provider='redis-ha' and @type='%s']"
#define OUR_RESOURCE CONFIGURATION "//primitive" IS_OURS

/* The Redis resource whose ID is the argument. */
#define IS_THIS_REDIS "[@provider='redis-ha' and @type='redis' and @id='%s']"

/* A colocation with such a resource, or with the clone or group that contains it. */
#define COLOCATION_WITH(predicate) "//rsc_colocation[id(@with-rsc)" CIB_ITS_PRIMITIVES predicate "]"
#define WITH_HAPROXY               COLOCATION_WITH("[@provider='redis-ha' and @type='haproxy']")

#define IS_VIP "[starts-with(@type, 'IPaddr') or (@provider='redis-ha' and @type='vrrp')]"

/* The ID of a virtual IP that is colocated with such a resource or with HAProxy. */
#define VIP_ID_WITH(predicate)                                                                     \
    CIB_PRIMITIVES_IN("(" WITH_HAPROXY " | " COLOCATION_WITH(predicate) ")/@rsc") IS_VIP "/@id"
#define OUR_VIP_ID   VIP_ID_WITH(IS_OURS)
#define FIRST_VIP_ID VIP_ID_WITH(IS_THIS_REDIS)

/* These two recognize constraints by the IDs that the templates give them. */
#define VIP_COLOCATION(predicate) COLOCATION_WITH(predicate) "[@id = concat(@rsc, '-place')]"
#define READERS_VIP_ID            "//rsc_location[@id = concat(@rsc, '-on-servers')]/@rsc"

/* A resource that manages the IP address in the argument. */
#define RESOURCE_WITH_IP CONFIGURATION "//primitive[param[@name='ip' and @value='%s']]"

/* Any of these three settles the question of fencing. A watchdog needs no fence device. */
#define FENCE_DEVICE     CONFIGURATION "//primitive[@class='stonith']"
#define FENCING_DISABLED PROPERTY "[@name='stonith-enabled']" CIB_IS_FALSE
#define WATCHDOG_FENCING PROPERTY "[@name='stonith-watchdog-timeout' and @number!=0]"

#define QUORUM_POLICY  PROPERTY "[@name='no-quorum-policy' and @keyword='%s']"
#define LOAD_THRESHOLD PROPERTY "[@name='load-threshold']"

#define MAINTENANCE_MODE PROPERTY "[@name='maintenance-mode']" CIB_IS_TRUE
#define OPT_IN_CLUSTER   PROPERTY "[@name='symmetric-cluster']" CIB_IS_FALSE

/* A property that setup would set, and for which an administrator has already chosen a value. */
#define CUSTOM_PROPERTY                                                                            \
    PROPERTY "[@name='no-quorum-policy' or "                                                       \
             "@name='start-failure-is-fatal' or @name='transition-delay']"

/* A default that keeps a resource from running unless it is overridden. Db2's db2cm sets these. */
#define BLOCKING_DEFAULT                                                                           \
    CONFIGURATION "/defaults/meta[@name='is-managed' or @name='maintenance' or "                   \
                  "@name='target-role']"

/* This matches if there is a resource other than fence devices, our agents and our virtual IPs. */
#define IS_FOREIGN "[@class!='stonith' and not(@provider='redis-ha')]"
#define OTHER_SERVICE                                                                              \
    CONFIGURATION "[count(.//primitive" IS_FOREIGN ") > count(id(" OUR_VIP_ID " | " READERS_VIP_ID \
                  ")" IS_FOREIGN ")]"

/* Returns `preferred`, with a number appended if that ID or the ID of its clone is in use. */
static const char *unused_id(const struct cluster_status *cib, const char *preferred)
{
    const char *id = preferred;
    int number = 2;

    while (cluster_status_has(cib, CONFIGURATION "/reserved[@id='%s' or @id='%s-clone']", id, id))
        id = text_format("%s-%d", preferred, number++);
    return id;
}

static struct plan_ids new_ids(const char *primitive)
{
    return (struct plan_ids){primitive, text_format("%s-clone", primitive)};
}

/*
 * Looks for a resource of `agent` that also matches the XPath `predicate`, which may be "". Sets
 * *ids to its IDs and returns true, or sets *ids to unused ones and returns false.
 */
static bool find_resource(const struct cluster_status *cib, const char *agent,
                          const char *predicate, struct plan_ids *ids)
{
    const char *id = text_own(cluster_status_text(cib, OUR_RESOURCE "%s/@id", agent, predicate));

    if (!id) {
        *ids = new_ids(unused_id(cib, agent));
        return false;
    }
    *ids = (struct plan_ids){id, text_format("%s", pacemaker_clone(cib, id))};
    return true;
}

static void survey_settings(struct plan *plan, const struct cluster_status *cib)
{
    plan->has.fencing =
        cluster_status_has(cib, FENCE_DEVICE " | " FENCING_DISABLED " | " WATCHDOG_FENCING);
    plan->has.quorum_ignored = cluster_status_has(cib, QUORUM_POLICY, "ignore");
    plan->has.quorum_freezes = cluster_status_has(cib, QUORUM_POLICY, "freeze");
    plan->has.load_threshold = cluster_status_has(cib, LOAD_THRESHOLD);
    plan->has.maintenance_mode = cluster_status_has(cib, MAINTENANCE_MODE);
    plan->has.opt_in = cluster_status_has(cib, OPT_IN_CLUSTER);
    plan->has.other_services = cluster_status_has(cib, OTHER_SERVICE, "redis");
    plan->has.custom_properties = cluster_status_has(cib, CUSTOM_PROPERTY);
    plan->has.blocking_defaults = cluster_status_has(cib, BLOCKING_DEFAULT);
}

static void survey_first_redis(struct plan *plan, const struct cluster_status *cib)
{
    const char *redis = plan->redis.primitive;
    const char *vip_id = text_own(cluster_status_text(cib, FIRST_VIP_ID, redis));

    plan->has.sentinel = find_resource(cib, "sentinel", "", &plan->sentinel);
    plan->has.vip = vip_id != nullptr;
    plan->has.vrrp = vip_id && cluster_status_has(cib, OUR_RESOURCE "[@id='%s']", "vrrp", vip_id);
    plan->has.vip_on_primary = cluster_status_has(cib, VIP_COLOCATION(IS_THIS_REDIS), redis);
    plan->vip_id = vip_id ? vip_id : unused_id(cib, "floating-ip");
}

/* Describes the existing HAProxy and its virtual IP for a second Redis. */
static void survey_front(struct plan *plan, const struct cluster_status *cib)
{
    const char *haproxy = plan->haproxy.primitive;
    const char *vip_id = text_own(cluster_status_text(cib, OUR_VIP_ID, "haproxy"));
    const char *ip = vip_id ? pacemaker_param(cib, vip_id, "ip") : nullptr;
    const char *token = text_format("added-%s", plan->second);
    bool is_fast = cluster_status_has(
        cib, CONFIGURATION "//primitive[@id='%s'][self::*" CIB_REQUIRES_QUORUM "]", haproxy);
    bool has_slow_vip =
        vip_id && !cluster_status_has(cib, OUR_RESOURCE "[@id='%s']", "vrrp", vip_id);
    bool has_vip_on_primary = cluster_status_has(cib, VIP_COLOCATION(IS_OURS), "redis");

    if (str_eq(token, pacemaker_param(cib, haproxy, "reload_token")))
        token = text_format("%s-again", token);
    plan->front = (struct plan_front){
        .has_vip = vip_id || has_vip_on_primary,
        .shared_ip = ip && address_is_numeric(ip) ? ip : nullptr,
        .is_slow = !is_fast || has_slow_vip || has_vip_on_primary,
        .reload_token = token,
    };
}

/*
 * Finds the existing resources of a second Redis. A second Redis has its own Sentinel and virtual
 * IP, whatever the first one has.
 */
static void survey_second_redis(struct plan *plan, const struct cluster_status *cib)
{
    const char *monitors_it = text_format("[param[@name='redis' and @value='%s']]", plan->second);

    plan->has.redis = cluster_status_has(cib, OUR_RESOURCE "[@id='%s']", "redis", plan->second);
    plan->redis = new_ids(plan->second);
    plan->has.sentinel = find_resource(cib, "sentinel", monitors_it, &plan->sentinel);
    plan->vip_id = text_format("%s-ip", plan->second);
    plan->has.vip = plan->has.redis && pacemaker_param(cib, plan->vip_id, "ip");
    survey_front(plan, cib);
}

/* crmsh would replace whatever else has one of the IDs of a second Redis. */
static int validate_second_ids(const struct plan *plan, const struct cluster_status *cib)
{
    const char *taken;

    if (!plan->second || plan->has.redis)
        return CLI_DONE;
    taken = text_own(
        cluster_status_text(cib, CONFIGURATION "/reserved/@id[.='%s' or .='%s' or .='%s']",
                            plan->second, plan->redis.clone, plan->vip.ip ? plan->vip_id : ""));
    if (taken)
        return cli_refuse("--second: the name %s needs the ID %s, which the cluster uses already; "
                          "expected another name.",
                          plan->second, taken);
    return CLI_DONE;
}

/*
 * Returns the ID of the resource that serves this Redis at the address, or NULL. The first Redis
 * may have several addresses.
 */
static const char *find_vip(const struct plan *plan, const struct cluster_status *cib,
                            const char *ip)
{
    if (plan->second)
        return text_own(
            cluster_status_text(cib, RESOURCE_WITH_IP "[@id='%s']/@id", ip, plan->vip_id));
    return text_own(cluster_status_text(cib, RESOURCE_WITH_IP "[@id = " FIRST_VIP_ID "]/@id", ip,
                                        plan->redis.primitive));
}

/*
 * The script never changes the prefix length of an existing address, so another one would be
 * ignored. Nothing is compared unless the resource has its length as a number.
 */
static int validate_prefix_length(const struct cluster_status *cib, const char *id,
                                  const char *option, const struct plan_address *address)
{
    const char *netmask = pacemaker_param(cib, id, "cidr_netmask");
    int64_t existing, given;

    if (!netmask || !address->prefix_length || parse_int64(netmask, 1, 128, &existing) ||
        parse_int64(address->prefix_length, 1, 128, &given) || given == existing)
        return CLI_DONE;
    return cli_refuse("--%s: the virtual IP %s has the prefix length %s; expected /%s or none.",
                      option, address->ip, netmask, netmask);
}

/* The script never changes an existing address, so another one would be ignored. */
static int validate_address(const struct plan *plan, const struct cluster_status *cib)
{
    const char *existing = plan->has.vip ? pacemaker_param(cib, plan->vip_id, "ip") : nullptr;
    const char *ip = plan->vip.ip;

    if (!ip)
        return CLI_DONE;

    const char *id = find_vip(plan, cib, ip);

    if (id)
        return validate_prefix_length(cib, id, "address", &plan->vip);
    if (existing)
        return cli_refuse("--address: the cluster already has the virtual IP %s. To replace it, "
                          "see \"Change the address\" in docs/setup.md.",
                          existing);
    if (cluster_status_has(cib, RESOURCE_WITH_IP, ip))
        return cli_refuse("--address: another resource uses %s; expected an unused address.", ip);
    return CLI_DONE;
}

static int survey_readers(struct plan *plan, const struct cluster_status *cib)
{
    const char *ip = plan->readers.ip;
    const char *id = plan->second ? text_format("%s-readers-ip", plan->second) : "readers-ip";
    const char *existing =
        text_own(cluster_status_text(cib, RESOURCE_WITH_IP "[@id = " READERS_VIP_ID "]/@id", ip));

    plan->readers_id = unused_id(cib, id);
    plan->has.readers = existing != nullptr;
    if (existing)
        return validate_prefix_length(cib, existing, "readers", &plan->readers);
    if (cluster_status_has(cib, RESOURCE_WITH_IP, ip))
        return cli_refuse("--readers: another resource uses %s; expected an unused address.", ip);
    return CLI_DONE;
}

/* Adds those of the primitives that `path` selects to the plan that lack requires=quorum. */
static void add_waiting_primitives(struct plan *plan, const struct cluster_status *cib,
                                   const char *path)
{
    cleanup_strlist struct strlist ids =
        cluster_status_all(cib, "(%s)[not(self::*" CIB_REQUIRES_QUORUM ")]/@id", path);

    for (size_t i = 0; i < ids.count && i < PLAN_PRIMITIVES_MAX; i++)
        plan->waits_for_fencing[i] = text_format("%s", ids.item[i]);
}

/* Finds the existing primitives that serve this Redis and still wait for fencing. */
static void survey_requires(struct plan *plan, const struct cluster_status *cib)
{
    /* HAProxy serves the first Redis. An ID that is not in use selects nothing. */
    const char *haproxy = plan->second ? "" : plan->haproxy.primitive;
    const char *redis = plan->redis.primitive;
    const char *services =
        text_format(CONFIGURATION "//primitive[@id='%s' or @id='%s' or @id='%s']", redis,
                    plan->sentinel.primitive, haproxy);
    const char *readers =
        text_format("id(//rsc_location[@id = concat(@rsc, '-on-servers')]"
                    "[.//expression/@attribute='%s-status']/@rsc)/self::primitive",
                    redis);
    const char *endpoints = text_format("%s | %s", text_own(cib_endpoints_xpath(redis, true)),
                                        text_own(cib_endpoints_xpath(haproxy, false)));

    /* Another service that is colocated with Redis may well need fencing. */
    add_waiting_primitives(plan, cib,
                           text_format("%s | %s | (%s)" IS_VIP, services, readers, endpoints));
}

static bool is_banned(const struct cluster_status *cib, const char *clone, const char *node)
{
    return cluster_status_has(
        cib,
        CONFIGURATION "//rsc_location[@rsc='%s' and @node='%s' and @score='-INFINITY'][not(@role)]"
                      "[not(starts-with(@id, 'cli-ban-'))]",
        clone, node);
}

/* Recognizes the proxy nodes of an earlier run. plan->redis must still be the first Redis. */
static void survey_proxies(struct plan *plan, const struct cluster_status *cib)
{
    for (size_t i = 0; i < plan->nodes.count; i++) {
        plan->has.proxy[i] =
            plan->has.no_vote[i] && is_banned(cib, plan->redis.clone, plan->nodes.node[i].name);
        plan->is_proxy[i] |= plan->has.proxy[i];
    }
}

/* Finds what decides whether an existing Redis gets node_down_after. */
static void survey_node_down_after(struct plan *plan, const struct cluster_status *cib)
{
    const char *redis = plan->redis.primitive;
    const char *node_down_after = pacemaker_param(cib, redis, "node_down_after");

    plan->has.node_down_after =
        !str_is_empty(node_down_after) && !plan_is_same_duration(node_down_after, "0");
    plan->has.down_after = pacemaker_param(cib, redis, "down_after");
    plan->has.sentinel_down_after = pacemaker_param(cib, plan->sentinel.primitive, "down_after");
    plan->has.endpoint_on_primary = cluster_status_has(cib, "(%s)[param/@name='ip']",
                                                       text_own(cib_endpoints_xpath(redis, true)));
    for (size_t i = 0; i < plan->nodes.count; i++)
        plan->has.ban[i] = is_banned(cib, plan->redis.clone, plan->nodes.node[i].name);
}

/* Returns a parameter of a resource that is a port number, or `fallback` if it is not set. */
static int port_param(const struct cluster_status *cib, const char *resource, const char *name,
                      int fallback)
{
    const char *text = pacemaker_param(cib, resource, name);
    int64_t port;

    return text && parse_int64(text, 1, UINT16_MAX, &port) == 0 ? (int)port : fallback;
}

static bool names_installed_file(const struct redis_conf *conf, const char *key,
                                 enum setup_tls_file file)
{
    return str_eq(redis_conf_value(conf, key),
                  text_format(PLAN_TLS_DIR "/%s", setup_tls_name(file)));
}

/* Reads this node's redis.conf of an existing Redis. Returns NULL if that fails. */
static struct redis_conf *read_conf(const struct plan *plan, const struct cluster_status *cib,
                                    const char *redis)
{
    const char *path = pacemaker_param(cib, redis, "config");
    struct privileges user =
        privileges_of_user(server_user(plan->existing_user, plan->existing_binary));
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_free char *problem = nullptr;

    path = path ? path : redis_config_default();
    if (!path || redis_conf_read(path, &user, &conf, &problem) < 0)
        return nullptr;
    return steal_pointer(&conf);
}

static void add_used_port(struct plan *plan, int port, const char *resource)
{
    struct plan_front *front = &plan->front;

    if (front->port_count < ARRAY_SIZE(front->ports))
        front->ports[front->port_count++] = (struct plan_port){port, text_format("%s", resource)};
}

/* Returns the port of an existing Redis, or 0 if it is not known on this node. */
static int redis_port(const struct plan *plan, const struct cluster_status *cib, const char *redis)
{
    cleanup_redis_conf struct redis_conf *conf = read_conf(plan, cib, redis);
    int port = conf ? redis_conf_number(conf, "port", 0, UINT16_MAX, REDIS_PORT) : 0;

    if (conf && !port)
        port = redis_conf_number(conf, "tls-port", 0, UINT16_MAX, 0);
    return port_param(cib, redis, "port", port);
}

static void survey_synchronous(struct plan *plan, const struct cluster_status *cib)
{
    const char *redis = plan->redis.primitive;
    int port = plan->has.redis ? redis_port(plan, cib, redis) : 0;

    if (!port)
        port = plan_client_port(plan);
    plan->has.synchronous = pacemaker_param_is_true(cib, redis, "synchronous");
    plan->has.gate_only = pacemaker_param_is_true(cib, redis, "gate_only");
    plan->gate_port = port_param(cib, redis, "gate_port", port + GATE_PORT_OFFSET);
}

/*
 * Lists the ports of our resources. Each Redis reserves those of HAProxy and of its gate, even if
 * it has none, because a server cannot see the haproxy.cfg of the proxy nodes.
 */
static void survey_ports(struct plan *plan, const struct cluster_status *cib)
{
    cleanup_strlist struct strlist servers = cluster_status_all(cib, OUR_RESOURCE "/@id", "redis"),
                                   sentinels =
                                       cluster_status_all(cib, OUR_RESOURCE "/@id", "sentinel");

    add_used_port(plan, PLAN_READY_PORT, plan->haproxy.primitive);
    for (size_t i = 0; i < sentinels.count; i++)
        add_used_port(plan, port_param(cib, sentinels.item[i], "port", SENTINEL_PORT),
                      sentinels.item[i]);
    for (size_t i = 0; i < servers.count; i++) {
        const char *redis = servers.item[i];
        int port = redis_port(plan, cib, redis);
        int gate_port = port_param(cib, redis, "gate_port", port + GATE_PORT_OFFSET);

        if (!port)
            continue;
        /* HAProxy's ports follow the lower of the two, which is the one for clients. */
        for (int offset = 0; offset <= UPSTREAM_PORT_OFFSET; offset++)
            add_used_port(plan, MIN(port, gate_port) + offset, redis);
        add_used_port(plan, MAX(port, gate_port), redis);
    }
}

/* Finds out whether an existing Redis uses TLS, by the rules of
 * lib/ha/redis_resource/settings/port.c. */
static enum plan_tls survey_tls(const struct plan *plan, const struct cluster_status *cib,
                                const char *redis)
{
    cleanup_redis_conf struct redis_conf *conf = read_conf(plan, cib, redis);
    int plain_port, tls_port;
    bool is_forced, uses_tls_port;

    if (!conf)
        return PLAN_TLS_UNKNOWN;
    plain_port = redis_conf_number(conf, "port", 0, UINT16_MAX, REDIS_PORT);
    tls_port = redis_conf_number(conf, "tls-port", 0, UINT16_MAX, 0);
    uses_tls_port = tls_port && (!plain_port || port_param(cib, redis, "port", 0) == tls_port);
    is_forced = pacemaker_param_is_true(cib, redis, "tls");
    if (!uses_tls_port && !is_forced)
        return PLAN_TLS_OFF;
    if (names_installed_file(conf, "tls-ca-cert-file", SETUP_TLS_CA) &&
        names_installed_file(conf, "tls-cert-file", SETUP_TLS_CERTIFICATE) &&
        names_installed_file(conf, "tls-key-file", SETUP_TLS_KEY))
        return PLAN_TLS_ON;
    return PLAN_TLS_OTHER_FILES;
}

static void survey_program(struct plan *plan, const struct cluster_status *cib)
{
    struct plan_ids redis = plan->redis;

    if (!plan->has.redis && !find_resource(cib, "redis", "", &redis))
        return;
    plan->existing_binary = pacemaker_param(cib, redis.primitive, "binary");
    plan->existing_user = pacemaker_param(cib, redis.primitive, "user");
    plan->existing_tls = survey_tls(plan, cib, redis.primitive);
}

/* Appends a file, or the *.cfg files of a directory, to *text. Returns 0 or -errno. */
static int read_haproxy_files(const char *path, const char **text, bool *is_directory)
{
    glob_t files = {};
    int rc = 0;

    *is_directory = glob(text_format("%s/*.cfg", path), 0, nullptr, &files) == 0;
    for (size_t i = 0; !rc && i < (*is_directory ? files.gl_pathc : 1); i++) {
        cleanup_free char *part = nullptr;

        rc = file_read(*is_directory ? files.gl_pathv[i] : path, HAPROXY_FILE_LIMIT, &part);
        if (!rc)
            *text = text_format("%s%s\n", *text, part);
    }
    globfree(&files);
    return rc;
}

static int refuse_haproxy_files(const char *path, int rc)
{
    if (rc == -EFBIG)
        return cli_refuse("%s: a file is larger than %d MiB.", path, HAPROXY_FILE_LIMIT >> 20);
    return cli_refuse("%s: %s", path, strerror(-rc));
}

/* Reads this node's configuration of the existing HAProxy. Returns an exit code. */
static int survey_haproxy(struct plan *plan, const struct cluster_status *cib)
{
    const char *id = plan->haproxy.primitive, *text = "", *extra_text = "";
    const char *extra = pacemaker_param(cib, id, "extra_config");
    bool is_directory;
    int rc;

    plan->haproxy_config = pacemaker_param(cib, id, "config");
    plan->haproxy_backend = pacemaker_param(cib, id, "backend");
    /* A file on a server is not the one that the proxy nodes use. */
    if (plan_count_proxies(plan) && !plan_is_on_proxy(plan))
        return CLI_DONE;
    rc = read_haproxy_files(plan_haproxy_config(plan), &text, &plan->has_config_directory);
    if (rc == -ENOENT) /* HAProxy does not run on this node. */
        return CLI_DONE;
    if (rc)
        return refuse_haproxy_files(plan_haproxy_config(plan), rc);
    rc = extra ? read_haproxy_files(extra, &extra_text, &is_directory) : 0;
    if (rc == -EFBIG)
        return refuse_haproxy_files(extra, rc);
    if (!haproxy_file_has_generated_backends(text_format("%s%s", text, extra_text)))
        plan->outdated_config = text;
    if (plan->front.shared_ip && !haproxy_file_binds(text, plan->front.shared_ip, REDIS_PORT))
        plan->front.shared_ip = nullptr;
    plan->lacks_readiness = !haproxy_file_has_readiness(text_format("%s%s", text, extra_text));
    return CLI_DONE;
}

int setup_survey_cluster(struct plan *plan)
{
    cleanup_cluster_status struct cluster_status *cib = nullptr;
    int rc = cluster_status_query(deadline_in(CLI_PACEMAKER_MS), &cib);

    if (rc)
        return cli_refuse("Pacemaker's configuration cannot be read: %s", tool_failure());
    plan->has.redis = find_resource(cib, "redis", "", &plan->redis);
    plan->has.haproxy = find_resource(cib, "haproxy", "", &plan->haproxy);
    if (!plan->has.redis && cluster_status_has(cib, PACEMAKER_HEARTBEAT))
        return cli_refuse(
            "this cluster runs Redis with ocf:heartbeat:redis. To move it to these agents while "
            "clients keep writing, see \"Migrate from ocf:heartbeat:redis\" in docs/migration.md.");
    if (!plan->has.redis && plan->second)
        return cli_refuse("--second: the cluster has no Redis resource yet. Omit this option.");

    survey_settings(plan, cib);
    survey_proxies(plan, cib);
    if (plan->second)
        survey_second_redis(plan, cib);
    else
        survey_first_redis(plan, cib);
    if (validate_second_ids(plan, cib) || validate_address(plan, cib))
        return CLI_NOT_DONE;
    survey_program(plan, cib);
    survey_requires(plan, cib);
    survey_node_down_after(plan, cib);
    survey_synchronous(plan, cib);
    plan->fence_race = pacemaker_fence_race(cib, plan->redis.primitive);
    if (plan->second)
        survey_ports(plan, cib);
    if (plan->has.haproxy && (plan->has.redis || plan->second) && survey_haproxy(plan, cib))
        return CLI_NOT_DONE;
    return plan->readers.ip ? survey_readers(plan, cib) : CLI_DONE;
}

/* Returns true if a directory, or one directly below it, has a file that may hold keys. */
static bool has_data_files(const char *directory)
{
    bool has_data = false;
    struct stat status;
    glob_t found = {};

    (void)glob(text_format("%s/{*.rdb,*.aof,*/*.rdb,*/*.aof}", directory), GLOB_BRACE, nullptr,
               &found);
    for (size_t i = 0; i < found.gl_pathc && !has_data; i++)
        has_data = stat(found.gl_pathv[i], &status) == 0 && status.st_size > EMPTY_RDB_MAX;
    globfree(&found);
    return has_data;
}

/* No password is sent, so only a server like the distribution's can show that it has no keys. */
static bool runs_server_with_keys(int port)
{
    const struct redis_endpoint endpoint = {.host = "127.0.0.1", .port = port};
    struct deadline deadline = deadline_in(SERVER_MS);
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist reply = {};
    cleanup_free char *problem = nullptr;
    struct redis_info info;
    struct proc_id owner;

    if (listener_owner(nullptr, nullptr, port, nullptr, &owner) == -ENOENT)
        return false;
    if (redis_client_open(&endpoint, deadline, &client, &problem) < 0 ||
        redis_command_info(client, deadline, &reply) < 0 ||
        redis_info_parse(reply.item[0], &info) < 0)
        return true;
    return info.keys > 0 || info.loading;
}

/* `conf` is the node's current redis.conf, or NULL. */
static bool may_have_data(const struct plan *plan, const struct redis_conf *conf)
{
    const char *directory = redis_conf_value(conf, "dir");
    int64_t port;

    if (has_data_files(text_format("/var/lib/%s", plan_server_name(plan))))
        return true;
    if (str_starts(directory, "/") && has_data_files(directory))
        return true;
    if (!parse_int64(redis_conf_value(conf, "port"), 1, UINT16_MAX, &port) &&
        runs_server_with_keys((int)port))
        return true;
    return runs_server_with_keys(REDIS_PORT);
}

bool setup_is_unit_active(const char *unit)
{
    const char *const argv[] = {"systemctl", "is-active", unit, nullptr};
    cleanup_run struct run_result result = {};

    return run_program(argv, deadline_in(SYSTEMCTL_MS), &result) == 0 && result.exit_code == 0;
}

/* templates/install.sh.tmpl stops the same units. */
static bool runs_packaged_unit(void)
{
    for_each_product (product) {
        if (setup_is_unit_active(product->name) ||
            setup_is_unit_active(text_format("%s-server", product->name)))
            return true;
    }
    return false;
}

void setup_survey_node(struct plan *plan)
{
    static const char *const policies[] = {"noeviction",      "allkeys-lru",  "allkeys-lfu",
                                           "allkeys-random",  "volatile-lru", "volatile-lfu",
                                           "volatile-random", "volatile-ttl"};
    const char *server = plan_server_name(plan);
    const char *path = plan->second ? text_format("/etc/%s/%s.conf", server, plan->second)
                                    : redis_config_default();
    /* Redis's user may control the file, so nothing is copied from it as text. */
    struct privileges user = privileges_of_user(server);
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_free char *problem = nullptr;

    if (path)
        (void)redis_conf_read(path, &user, &conf, &problem);
    plan->memory = redis_memory_limit();
    plan->may_have_data = !plan->has.redis && may_have_data(plan, conf);
    plan->runs_unused_server =
        !plan->has.redis && !runs_server_with_keys(REDIS_PORT) && runs_packaged_unit();
    if (!conf)
        return;
    plan->has_aof = redis_conf_equals(conf, "appendonly", "yes");
    plan->maxmemory = redis_conf_parse_size(redis_conf_value(conf, "maxmemory"));
    for (size_t i = 0; i < ARRAY_SIZE(policies); i++) {
        if (redis_conf_equals(conf, "maxmemory-policy", policies[i]))
            plan->maxmemory_policy = policies[i];
    }
}
