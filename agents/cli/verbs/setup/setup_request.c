// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses the operator's request, and validates it against the cluster.
 */
#include "agents/cli/verbs/setup/setup_request.h"

#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/setup_address.h"
#include "agents/cli/verbs/setup/setup_files.h"
#include "agents/cli/verbs/setup/setup_programs.h"
#include "agents/cli/verbs/setup/setup_second.h"
#include "agents/cli/verbs/setup/setup_survey.h"
#include "lib/corosync/votes.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/listeners.h"
#include "lib/process/run.h"
#include <errno.h>
#include <string.h>

constexpr int SECOND_NAME_MAX = 55; /* This leaves room for the suffixes of the resource IDs. */

static int read_nodes(struct nodes *nodes)
{
    int rc = nodes_read(nodes);

    if (!rc && cib_name_nodes(nodes, deadline_in(CLI_PACEMAKER_MS)))
        return cli_refuse("the names of the nodes cannot be determined: %s", tool_failure());
    if (rc == -ENOTCONN)
        return cli_refuse(
            "Corosync is not running on this node. Create or start the cluster first.");
    if (rc)
        return cli_refuse("the nodes of the cluster cannot be determined: %s", strerror(-rc));
    nodes_resolve(nodes);
    return CLI_DONE;
}

static bool is_valid_address(const struct plan_address *address)
{
    int64_t max_length = strchr(address->ip, ':') ? 128 : 32, length;

    if (!address_is_numeric(address->ip))
        return false;
    return !address->prefix_length ||
           parse_int64(address->prefix_length, 1, max_length, &length) == 0;
}

/* Parses the value IP or IP/BITS of `option`, if that was given. Returns an exit code. */
static int parse_address(const struct plan *plan, const struct cli_args *args, const char *option,
                         struct plan_address *address)
{
    const char *value = strlist_lookup(&args->options, option), *slash;

    if (!value)
        return CLI_DONE;
    slash = strchr(value, '/');
    address->ip = text_own(address_canonical(text_format("%.*s", (int)strcspn(value, "/"), value)));
    address->prefix_length = slash ? slash + 1 : nullptr;
    if (!is_valid_address(address))
        return cli_refuse("--%s: expected an unused address, such as 192.0.2.10/24.", option);
    for (size_t i = 0; i < plan->nodes.count; i++) {
        const struct node *node = &plan->nodes.node[i];

        if (str_eq(node->address, address->ip))
            return cli_refuse("--%s: %s belongs to node %s; expected an unused address.", option,
                              address->ip, node->name);
    }
    return CLI_DONE;
}

/* Parses the value NAME:PORT of --second, if that was given. Returns an exit code. */
static int parse_second(struct plan *plan, const struct cli_args *args)
{
    const char *value = strlist_lookup(&args->options, "second");
    bool has_valid_name;
    size_t length;
    int64_t port;

    if (!value)
        return CLI_DONE;
    length = strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789-");
    has_valid_name = length > 0 && length <= SECOND_NAME_MAX && value[length] == ':';
    if (!has_valid_name || parse_int64(value + length + 1, 1, 65535, &port))
        return cli_refuse("--second: expected a name and an unused port, such as cache:6390.");
    plan->second = text_format("%.*s", (int)length, value);
    plan->second_port = (int)port;
    return setup_validate_second_name(plan->second);
}

static int mark_node(const struct nodes *nodes, const char *option, const char *name, bool *marks)
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (str_eq(nodes->node[i].name, name)) {
            marks[i] = true;
            return CLI_DONE;
        }
    }
    return cli_refuse("--%s: Corosync has no node named %s.", option, name);
}

/* Sets the element of `marks` for each node that the repeatable `option` names. */
static int parse_nodes(const struct nodes *nodes, const struct cli_args *args, const char *option,
                       bool *marks)
{
    const char *prefix = text_format("%s=", option);

    for (size_t i = 0; i < args->options.count; i++) {
        const char *item = args->options.item[i];

        if (str_starts(item, prefix) && mark_node(nodes, option, item + strlen(prefix), marks))
            return CLI_NOT_DONE;
    }
    return CLI_DONE;
}

static int read_votes(struct plan *plan, struct votes *votes)
{
    int rc = votes_read(&plan->nodes, votes);

    if (rc)
        return cli_refuse("Corosync's quorum settings cannot be read: %s", strerror(-rc));
    for (size_t i = 0; i < plan->nodes.count; i++)
        plan->has.no_vote[i] = votes_is_proxy(votes, i);
    plan->has.quorum_device = votes->device > 0;
    plan->can_split = votes_split_brain_setting(votes);
    plan->has_fence_race = plan->nodes.count == 2 && plan->can_split;
    return CLI_DONE;
}

/* ---- What cannot be built. Each function returns a sentence, or NULL. ---- */

static const char *readers_obstacle(const struct plan *plan)
{
    /* Behind HAProxy, Redis may be bound to its node's own address only. See plan.c. */
    bool is_behind_haproxy = plan->wants_haproxy || (plan->has.haproxy && !plan->second);

    if (!plan->readers.ip)
        return nullptr;
    if (str_eq(plan->readers.ip, plan->vip.ip))
        return text_format("--readers: expected a different address from that of --address.");
    if (is_behind_haproxy)
        return text_format("--readers cannot be combined with HAProxy. Send reads to port 6381, "
                           "which falls back to the primary.");
    return nullptr;
}

static const char *profile_label(const struct plan *plan)
{
    return text_format(plan->has_default_profile ? "the default profile, %s" : "--profile %s",
                       plan->profile.name);
}

/* Names an option in an error, with the profile if the operator may not have typed the option. */
static const char *option_label(const struct plan *plan, const char *option, bool is_in_profile)
{
    if (!is_in_profile)
        return option;
    return text_format("%s (part of %s)", option, profile_label(plan));
}

/* --fast-failover needs at most one side of a network partition to be able to run resources. */
static const char *fast_failover_obstacle(const struct plan *plan, const struct votes *votes)
{
    const char *option = option_label(plan, "--fast-failover", plan->profile.fast_failover);
    const char *split = votes_split_brain_setting(votes);
    size_t voting_count = votes_count_voting(votes);

    if (!plan->wants_fast_failover)
        return nullptr;
    if (voting_count < 3)
        return text_format("%s needs at least three nodes, one of which may be a "
                           "--voter. With two nodes, only fencing prevents split-brain.",
                           option);
    if (plan->has.quorum_ignored)
        return text_format("%s cannot be combined with no-quorum-policy=ignore, "
                           "because a partitioned node would keep its resources. Set "
                           "no-quorum-policy=demote first.",
                           option);
    if (split)
        return text_format("%s cannot be combined with %s, because both sides of a "
                           "network partition could have quorum.",
                           option, split);
    if (2 * (size_t)votes_smallest_quorum(votes) <= voting_count)
        return text_format("%s needs every quorum to include more than half of the "
                           "nodes. A quorum device, auto_tie_breaker or quorum_votes allows fewer "
                           "in this cluster.",
                           option);
    return nullptr;
}

static const char *vrrp_obstacle(const struct plan *plan)
{
    const char *option = option_label(plan, "--vrrp", plan->profile.vrrp);

    if (!plan->wants_vrrp)
        return nullptr;
    if (plan->second || !plan->wants_haproxy)
        return text_format("%s cannot be combined with %s, because only HAProxy lets any node "
                           "hold the virtual IP.",
                           option, plan->second ? "--second" : "--no-haproxy");
    if (!plan_count_proxies(plan) && !run_find_program("keepalived"))
        return text_format("%s needs keepalived. Install that package on every node.", option);
    if (plan->has.vip && !plan->has.vrrp)
        return text_format(
            "%s: the cluster already has the virtual IP %s, which uses IPaddr2. To replace it, "
            "see \"Change from IPaddr2 to VRRP\" in docs/setup.md.",
            option, plan->vip_id);
    if (!plan->vip.ip && !plan->has.vrrp)
        return text_format("%s needs a virtual IP, such as --address 192.0.2.10/24.", option);
    return nullptr;
}

/* A gate does not count, because it keeps running for a moment after the mode was turned off. */
static bool is_port_in_use_at(const char *host, int port)
{
    struct proc_id owner;
    int rc = listener_owner(nullptr, host, port, nullptr, &owner);

    if (rc)
        return rc == -ESRCH;
    return !proc_runs_binary(&owner, GATE_PROGRAM);
}

static bool is_port_in_use(int port)
{
    return is_port_in_use_at(nullptr, port);
}

/* HAProxy may have the same port at the virtual IP. */
static bool is_gate_port_in_use(const struct plan *plan)
{
    for (size_t i = 0; i < plan->nodes.count; i++) {
        const char *address = plan->nodes.node[i].address;

        if (address_is_numeric(address) && is_port_in_use_at(address, plan->gate_port))
            return true;
    }
    return is_port_in_use_at("127.0.0.1", plan->gate_port);
}

static const char *extension_obstacle(const struct plan *plan)
{
    int ports[PLAN_SECOND_PORTS_MAX];
    size_t count = plan_extends_haproxy(plan) ? plan_second_ports(plan, ports) : 0;

    if (plan_extension_obstacle(plan))
        return text_format("--second: %s.", plan_extension_obstacle(plan));
    for (size_t i = 0; i < count; i++) {
        if (is_port_in_use(ports[i]))
            return text_format("--second: it would need port %d, which is in use on this node; "
                               "expected another port.",
                               ports[i]);
    }
    return nullptr;
}

/* install.sh stops the server that the distribution's package has started. */
static const char *new_ports_obstacle(const struct plan *plan, const char *option)
{
    if (is_port_in_use(plan_client_port(plan)) && !plan->runs_unused_server)
        return text_format("%s needs port %d for redis-gate, but a server listens there on this "
                           "node. Stop it, or see \"Migrate from standalone Sentinel\" in "
                           "docs/migration.md to keep it running.",
                           option, plan_client_port(plan));
    if (is_port_in_use(plan_server_port(plan)))
        return text_format("%s needs port %d for Redis, which is in use on this node.", option,
                           plan_server_port(plan));
    return nullptr;
}

static const char *synchronous_obstacle(const struct plan *plan)
{
    const char *option = option_label(plan, "--synchronous", plan->profile.synchronous);
    const char *obstacle = plan_synchronous_obstacle(plan);

    if (!plan->wants_synchronous)
        return nullptr;
    if (obstacle)
        return text_format("%s %s.", option, obstacle);
    if (!plan->has.redis)
        return plan->second ? nullptr : new_ports_obstacle(plan, option);
    if (plan->gate_port > UINT16_MAX)
        return text_format("%s: the default port of redis-gate would be %d. Set the "
                           "parameter gate_port of %s to an unused port first.",
                           option, plan->gate_port, plan->redis.primitive);
    if (plan_sets_synchronous(plan) && is_gate_port_in_use(plan))
        return text_format("%s: redis-gate needs port %d, which is in use on this node. "
                           "Free it, or set the parameter gate_port of the Redis resource before "
                           "you use this option.",
                           option, plan->gate_port);
    return nullptr;
}

static const char *find_obstacle(const struct plan *plan, const struct votes *votes)
{
    const char *obstacle;

    if (plan_profile_obstacle(plan))
        return text_format("%s%s %s.", profile_label(plan), plan->has_default_profile ? "," : "",
                           plan_profile_obstacle(plan));
    obstacle = extension_obstacle(plan);
    if (!obstacle)
        obstacle = synchronous_obstacle(plan);
    if (!obstacle)
        obstacle = fast_failover_obstacle(plan, votes);
    if (!obstacle)
        obstacle = vrrp_obstacle(plan);
    return obstacle ? obstacle : readers_obstacle(plan);
}

/* ---- The request ---- */

static void read_options(struct plan *plan, const struct cli_args *args)
{
    plan->uses_crmsh = strlist_lookup(&args->options, "crmsh");
    plan->wants_sentinel = strlist_lookup(&args->options, "sentinel");
    plan->wants_vrrp = strlist_lookup(&args->options, "vrrp");
    plan->wants_load_balancer = strlist_lookup(&args->options, "load-balancer");
    plan->requests_haproxy = strlist_lookup(&args->options, "haproxy");
    plan->declines_haproxy = strlist_lookup(&args->options, "no-haproxy");
    plan->wants_haproxy =
        plan->requests_haproxy ||
        (!plan->declines_haproxy && (plan->wants_vrrp || plan->wants_load_balancer));
    plan->wants_fast_failover = strlist_lookup(&args->options, "fast-failover");
    plan->wants_synchronous = strlist_lookup(&args->options, "synchronous");
}

/* Returns the operator's options as they would be typed, without --profile. */
static const char *format_options(const struct cli_args *args)
{
    const char *text = "";

    for (size_t i = 0; i < args->options.count; i++) {
        const char *item = args->options.item[i], *value = strchr(item, '=') + 1;

        if (!str_starts(item, "profile="))
            text = text_format("%s --%.*s%s%s", text, (int)(value - 1 - item), item,
                               *value ? " " : "", *value ? shell_quoted(value) : "");
    }
    return text;
}

/* Sets *weaker to the plan for the operator's options with the simplest profile. */
static void weaken(struct plan *weaker, const struct plan *plan, const struct cli_args *args,
                   bool omits_haproxy)
{
    *weaker = *plan;
    read_options(weaker, args);
    weaker->declines_haproxy |= omits_haproxy;
    weaker->has_default_profile = false;
    (void)plan_apply_profile(weaker, PLAN_SIMPLEST_PROFILE);
}

/*
 * Refuses a new durable Redis. The alternative is tried first, so that it is offered only if it
 * works. Otherwise what keeps it from working has to be solved in any case.
 */
static int refuse_durable(const struct plan *plan, const struct cli_args *args,
                          const struct votes *votes, const char *obstacle)
{
    cleanup_free struct plan *weaker = xcalloc(1, sizeof(*weaker));
    bool must_decline = false;

    weaken(weaker, plan, args, false);
    /* A second Redis need not be behind the HAProxy of the first. */
    if (find_obstacle(weaker, votes) && plan->second && !plan->declines_haproxy) {
        must_decline = true;
        weaken(weaker, plan, args, true);
    }
    if (find_obstacle(weaker, votes)) {
        weaken(weaker, plan, args, false);
        return cli_refuse("%s", find_obstacle(weaker, votes));
    }
    return cli_refuse("%s\n"
                      "With the profile " PLAN_SIMPLEST_PROFILE ", %s can lose acknowledged "
                      "writes. To accept that, run:\n"
                      "redis-ha setup%s%s --profile " PLAN_SIMPLEST_PROFILE " >%s",
                      obstacle,
                      weaker->wants_synchronous ? "a power failure of all nodes"
                                                : "a failover or a power failure",
                      format_options(args), must_decline ? " --no-haproxy" : "",
                      setup_output_file_name(plan));
}

int setup_make_plan(struct plan *plan, const struct cli_args *args)
{
    const char *profile = strlist_lookup(&args->options, "profile"), *obstacle;
    struct votes votes;

    if (read_nodes(&plan->nodes) || read_votes(plan, &votes))
        return CLI_NOT_DONE;
    if (parse_second(plan, args) || parse_nodes(&plan->nodes, args, "voter", plan->is_voter) ||
        parse_nodes(&plan->nodes, args, "proxy", plan->is_proxy))
        return CLI_NOT_DONE;
    if (parse_address(plan, args, "address", &plan->vip) ||
        parse_address(plan, args, "readers", &plan->readers))
        return CLI_NOT_DONE;
    if (setup_survey_cluster(plan) || setup_validate_new_addresses(plan))
        return CLI_NOT_DONE;

    read_options(plan, args);
    plan->has_default_profile = !profile && !plan->has.redis;
    if (plan->has_default_profile)
        profile = PLAN_DEFAULT_PROFILE;
    if (profile && !plan_apply_profile(plan, profile))
        return cli_refuse("--profile: \"%s\"; expected standard, fast or durable.", profile);
    if (plan_load_balancer_obstacle(plan))
        return cli_refuse("--load-balancer %s.", plan_load_balancer_obstacle(plan));
    if (plan_proxy_obstacle(plan))
        return cli_refuse("%s.", plan_proxy_obstacle(plan));
    if (setup_choose_programs(plan, strlist_lookup(&args->options, "binary")))
        return CLI_NOT_DONE;
    if (setup_validate_second(plan))
        return CLI_NOT_DONE;
    setup_survey_node(plan);
    obstacle = find_obstacle(plan, &votes);
    if (obstacle && plan->profile.aof && !plan->has.redis)
        return refuse_durable(plan, args, &votes, obstacle);
    return obstacle ? cli_refuse("%s", obstacle) : CLI_DONE;
}
