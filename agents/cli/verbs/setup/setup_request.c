// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses the operator's request, and validates it against the cluster.
 */
#include "agents/cli/verbs/setup/setup_request.h"

#include "agents/cli/verbs/setup/plan_layout.h"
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
    return CLI_DONE;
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

/*
 * Returns true if the plan should include HAProxy. HAProxy is the default behind the virtual IP of
 * a new cluster.
 */
static bool wants_haproxy(const struct plan *plan, const struct cli_args *args)
{
    bool is_new_cluster = !plan->second && !plan->has.redis;

    if (strlist_lookup(&args->options, "haproxy"))
        return true;
    if (strlist_lookup(&args->options, "no-haproxy"))
        return false;
    if (plan->wants_vrrp || plan->wants_load_balancer)
        return true;
    return is_new_cluster && plan->vip.ip;
}

static int validate_readers(const struct plan *plan)
{
    /* Behind HAProxy, Redis may be bound to its node's own address only. See plan.c. */
    bool is_behind_haproxy = plan->wants_haproxy || (plan->has.haproxy && !plan->second);

    if (!plan->readers.ip)
        return CLI_DONE;
    if (str_eq(plan->readers.ip, plan->vip.ip))
        return cli_refuse("--readers: expected a different address from that of --address.");
    if (is_behind_haproxy)
        return cli_refuse("--readers cannot be combined with HAProxy. Send reads to port 6381, "
                          "which falls back to the primary.");
    return CLI_DONE;
}

/* Names an option in an error, with the profile if the operator may not have typed the option. */
static const char *option_label(const struct plan *plan, const char *option, bool is_in_profile)
{
    if (!is_in_profile)
        return option;
    return text_format("%s (part of --profile %s)", option, plan->profile.name);
}

/* Refuses --fast-failover unless at most one side of a network partition can run resources. */
static int validate_fast_failover(const struct plan *plan, const struct votes *votes)
{
    const char *option = option_label(plan, "--fast-failover", plan->profile.fast_failover);
    const char *split = votes_split_brain_setting(votes);
    size_t voting_count = votes_count_voting(votes);

    if (!plan->wants_fast_failover)
        return CLI_DONE;
    if (voting_count < 3)
        return cli_refuse("%s needs at least three nodes, one of which may be a "
                          "--voter. With two nodes, only fencing prevents split-brain.",
                          option);
    if (plan->has.quorum_ignored)
        return cli_refuse("%s cannot be combined with no-quorum-policy=ignore, "
                          "because a partitioned node would keep its resources. Set "
                          "no-quorum-policy=demote first.",
                          option);
    if (split)
        return cli_refuse("%s cannot be combined with %s, because both sides of a "
                          "network partition could have quorum.",
                          option, split);
    if (2 * (size_t)votes_smallest_quorum(votes) <= voting_count)
        return cli_refuse("%s needs every quorum to include more than half of the "
                          "nodes. A quorum device, auto_tie_breaker or quorum_votes allows fewer "
                          "in this cluster.",
                          option);
    return CLI_DONE;
}

static int validate_vrrp(const struct plan *plan)
{
    const char *option = option_label(plan, "--vrrp", plan->profile.vrrp);

    if (!plan->wants_vrrp)
        return CLI_DONE;
    if (plan->second || !plan->wants_haproxy)
        return cli_refuse("%s cannot be combined with %s, because only HAProxy lets any node "
                          "hold the virtual IP.",
                          option, plan->second ? "--second" : "--no-haproxy");
    if (!plan_count_proxies(plan) && !run_find_program("keepalived"))
        return cli_refuse("%s needs keepalived. Install that package on every node.", option);
    if (plan->has.vip && !plan->has.vrrp)
        return cli_refuse(
            "%s: the cluster already has the virtual IP %s, which uses IPaddr2. To replace it, "
            "see \"Change from IPaddr2 to VRRP\" in the documentation.",
            option, plan->vip_id);
    if (!plan->vip.ip && !plan->has.vrrp)
        return cli_refuse("%s needs a virtual IP, such as --address 192.0.2.10/24.", option);
    return CLI_DONE;
}

/* A gate does not count, because it keeps running for a moment after the mode was turned off. */
static bool is_port_in_use(int port)
{
    struct proc_id owner;
    int rc = listener_owner(nullptr, nullptr, port, nullptr, &owner);

    if (rc)
        return rc == -ESRCH;
    return !proc_runs_binary(&owner, GATE_PROGRAM);
}

static int validate_extension(const struct plan *plan)
{
    int ports[PLAN_SECOND_PORTS_MAX];
    size_t count = plan_extends_haproxy(plan) ? plan_second_ports(plan, ports) : 0;

    if (plan_extension_obstacle(plan))
        return cli_refuse("--second: %s.", plan_extension_obstacle(plan));
    for (size_t i = 0; i < count; i++) {
        if (is_port_in_use(ports[i]))
            return cli_refuse("--second: it would need port %d, which is in use on this node; "
                              "expected another port.",
                              ports[i]);
    }
    return CLI_DONE;
}

static int validate_synchronous(const struct plan *plan)
{
    const char *option = option_label(plan, "--synchronous", plan->profile.synchronous);
    const char *obstacle = plan_synchronous_obstacle(plan);

    if (!plan->wants_synchronous)
        return CLI_DONE;
    if (obstacle)
        return cli_refuse("%s %s.", option, obstacle);
    if (plan->gate_port > UINT16_MAX)
        return cli_refuse("%s: the default port of redis-gate would be %d. Set the "
                          "parameter gate_port of %s to an unused port first.",
                          option, plan->gate_port, plan->redis.primitive);
    if (plan_sets_synchronous(plan) && is_port_in_use(plan->gate_port))
        return cli_refuse("%s: redis-gate needs port %d, which is in use on this node. "
                          "Free it, or set the parameter gate_port of the Redis resource before "
                          "you use this option.",
                          option, plan->gate_port);
    return CLI_DONE;
}

int setup_make_plan(struct plan *plan, const struct cli_args *args)
{
    const char *profile = strlist_lookup(&args->options, "profile");
    struct votes votes;

    if (read_nodes(&plan->nodes) || read_votes(plan, &votes))
        return CLI_NOT_DONE;
    if (parse_second(plan, args) || parse_nodes(&plan->nodes, args, "voter", plan->is_voter) ||
        parse_nodes(&plan->nodes, args, "proxy", plan->is_proxy))
        return CLI_NOT_DONE;
    if (parse_address(plan, args, "address", &plan->vip) ||
        parse_address(plan, args, "readers", &plan->readers))
        return CLI_NOT_DONE;
    if (setup_survey_cluster(plan))
        return CLI_NOT_DONE;

    plan->uses_crmsh = strlist_lookup(&args->options, "crmsh");
    plan->wants_sentinel = strlist_lookup(&args->options, "sentinel");
    plan->wants_vrrp = strlist_lookup(&args->options, "vrrp");
    plan->wants_load_balancer = strlist_lookup(&args->options, "load-balancer");
    plan->wants_haproxy = wants_haproxy(plan, args);
    plan->requests_haproxy = strlist_lookup(&args->options, "haproxy");
    plan->declines_haproxy = strlist_lookup(&args->options, "no-haproxy");
    plan->wants_fast_failover = strlist_lookup(&args->options, "fast-failover");
    plan->wants_synchronous = strlist_lookup(&args->options, "synchronous");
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
    if (plan_profile_obstacle(plan))
        return cli_refuse("--profile %s %s.", profile, plan_profile_obstacle(plan));
    if (validate_fast_failover(plan, &votes) || validate_vrrp(plan))
        return CLI_NOT_DONE;
    if (validate_extension(plan) || validate_synchronous(plan))
        return CLI_NOT_DONE;
    return validate_readers(plan);
}
