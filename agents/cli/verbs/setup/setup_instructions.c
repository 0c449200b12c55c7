// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the steps that put a plan into effect, and what the operator must know about it.
 */
#include "agents/cli/verbs/setup/setup_instructions.h"

#include "agents/cli/rules/rules.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/setup_clients.h"
#include "agents/cli/verbs/setup/setup_files.h"
#include "agents/cli/verbs/setup/setup_programs.h"
#include "agents/cli/verbs/setup/setup_survey.h"
#include "lib/ha/findings/findings.h"
#include "lib/process/interfaces.h"
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

static void print_step(int *number, const char *text)
{
    fprintf(stderr, "%d. %s\n", ++*number, text);
}

/*
 * A file for `crm configure load update` can only replace a resource, not add an attribute. Without
 * --force, and with `crm resource meta`, the attribute would be set on the clone.
 */
static void print_crmsh_requires(const struct plan *plan, int *step)
{
    for (size_t i = 0; plan->waits_for_fencing[i]; i++)
        print_step(step, text_format("On one node, run: crm_resource --force --meta -r %s "
                                     "-p requires -v quorum",
                                     shell_quoted(plan->waits_for_fencing[i])));
}

/* The script for pcs has these commands itself. */
static void print_reload_steps(const struct plan *plan, int *step)
{
    cleanup_strlist struct strlist ids = {};

    plan_list_reloaded(plan, &ids);
    for (size_t i = 0; i < ids.count; i++)
        print_step(step, text_format("On one node, run: redis-ha prepare-reload %s", ids.item[i]));
}

static void print_parameter_step(const char *resource, const char *name, const char *value,
                                 int *step)
{
    print_step(step, text_format("On one node, run: crm_resource -r %s -p %s -v %s",
                                 shell_quoted(resource), name, value));
}

static void print_load_steps(const struct plan *plan, const char *file, int *step)
{
    const char *command = plan->uses_crmsh ? "crm configure load update" : "sh";
    const char *redis = plan->redis.primitive;
    bool updates_timeout = plan->has.redis && plan_sets_node_down_after(plan);
    bool updates_mode = plan->has.redis && plan_sets_synchronous(plan);

    if (plan->uses_crmsh)
        print_reload_steps(plan, step);
    print_step(step, text_format("On one node, run: %s %s", command, file));
    if (!plan->uses_crmsh)
        return;
    if (plan_extends_haproxy(plan))
        print_parameter_step(plan->haproxy.primitive, "reload_token", plan->front.reload_token,
                             step);
    if (plan_changes_requires(plan))
        print_crmsh_requires(plan, step);
    if (plan->has.redis && plan_sets_priority(plan))
        print_step(step, text_format("On one node, run: crm_resource --meta -r %s -p priority -v 1",
                                     shell_quoted(plan->redis.clone)));
    if (updates_timeout)
        print_parameter_step(redis, "node_down_after", PLAN_NODE_DOWN_AFTER, step);
    if (updates_timeout && plan_sets_down_after(plan))
        print_parameter_step(redis, "down_after", PLAN_DOWN_AFTER, step);
    if (plan->has.sentinel && plan_sets_sentinel_down_after(plan))
        print_parameter_step(plan->sentinel.primitive, "down_after", PLAN_DOWN_AFTER, step);
    if (updates_mode)
        print_parameter_step(redis, "synchronous", "true", step);
}

static void print_review_steps(const struct plan *plan, const char *lost_lines, int *step)
{
    const char *path = plan_haproxy_config(plan), *backend = plan->haproxy_backend;
    bool has_backend = !backend || str_eq(backend, "primary-in-sight") ||
                       str_eq(backend, "writes") || str_eq(backend, "reads");

    if (plan->has_config_directory)
        print_step(step, text_format("Put the sections of " OUTPUT_DIR "/haproxy.cfg into the "
                                     "directory %s, in place of those for Redis.",
                                     path));
    else if (*lost_lines)
        print_step(step,
                   text_format("Edit " OUTPUT_DIR "/haproxy.cfg, which lacks these lines of %s: "
                               "%s.\n   Copy those that you still need, including your ports and "
                               "other services, but no servers or health checks of Redis.",
                               path, lost_lines));
    if (!has_backend)
        print_step(step, text_format("In that file, rename primary-in-sight to %s, which the "
                                     "parameter backend of %s names.",
                                     backend, plan->haproxy.primitive));
}

/* The file is made from that of this node, so each node needs its own run. */
static void print_replacement_steps(const struct plan *plan, const char *lost_lines, int *step)
{
    print_review_steps(plan, lost_lines, step);
    if (!plan->has_config_directory)
        print_step(step, "On this node, run: sh " OUTPUT_DIR "/install.sh");
    print_step(step, text_format("Restart HAProxy on this node, which disconnects its clients: "
                                 "crm_resource --restart -r %s -N \"$(crm_node -n)\"",
                                 shell_quoted(plan->haproxy.clone)));
    print_step(
        step, "Repeat `redis-ha setup --haproxy` and these steps on each other node with HAProxy.");
}

/* Prints what keeps this cluster from failing over as quickly as the documentation says. */
static void print_fast_failover_note(const struct plan *plan)
{
    bool has_vip = !plan->wants_load_balancer && !plan_extends_haproxy(plan);

    if (!plan_sets_node_down_after(plan) && !plan->has.node_down_after)
        fprintf(stderr,
                "The failover still waits for Corosync to detect the loss. node_down_after stays "
                "off, because\n%s.\n",
                plan_node_down_after_obstacle(plan));
    if (plan->has.quorum_freezes && has_vip)
        fputs("With no-quorum-policy=freeze, a partitioned node keeps the virtual IP until it is "
              "fenced.\nPrefer no-quorum-policy=demote if your other services allow it.\n",
              stderr);
    if (!plan_sets_load_threshold(plan) && has_vip)
        fputs("On a busy node, the virtual IP still waits for fencing, unless the cluster property"
              "\nload-threshold is 1000%. It affects all resources, so setup has not changed it.\n",
              stderr);
}

static void print_vrrp_note(const struct plan *plan)
{
    if (plan->has_fence_race)
        fputs("With two nodes, both sides of a network partition hold the virtual IP until one is "
              "fenced.\n",
              stderr);
    else if (plan_count_servers(plan) < 3)
        fputs("With two servers, both sides of a network partition hold the virtual IP until "
              "Corosync's timeout.\n",
              stderr);
}

static void print_fence_race_note(const struct plan *plan)
{
    int64_t delay_s = fence_race_suggested_delay_s(&plan->fence_race);

    if (plan_sets_fencing_delay(plan))
        fprintf(stderr,
                "In a network partition, the primary gets a head start of %" PRId64
                " s to fence the other node.\n"
                "The failover of a lost primary takes that much longer.\n",
                delay_s);
    else if (plan->fence_race.rival)
        fprintf(stderr,
                "The resource %s has a priority, so it decides which node survives a network "
                "partition.\n"
                "If that is not the primary's node, its latest writes are lost.\n",
                plan->fence_race.rival);
    else if (!plan->fence_race.delay_s)
        fprintf(stderr,
                "In a network partition, the primary may be fenced and lose its latest writes, "
                "unless the cluster\n"
                "property priority-fencing-delay is %" PRId64
                "s. It affects all resources, so setup has not changed it.\n",
                delay_s);
}

static void print_extension_note(const struct plan *plan)
{
    int port = plan->second_port;

    fprintf(stderr, "HAProxy serves %s on ports %d (writes) and %d (reads)", plan->second,
            port + WRITES_PORT_OFFSET, port + READS_PORT_OFFSET);
    if (plan->front.shared_ip)
        fprintf(stderr, ", and on port %d of the virtual IP", port);
    fputs(".\n", stderr);
    if (plan->wants_sentinel)
        fprintf(stderr, "Its Sentinel listens on port %d.\n", plan_second_sentinel_port(plan));
}

static void print_layout_notes(const struct plan *plan)
{
    if (plan_extends_haproxy(plan))
        print_extension_note(plan);
    if (plan_adds_haproxy(plan) && plan->wants_load_balancer)
        fprintf(stderr,
                "Let the load balancer forward to ports 6380 (writes) and 6381 (reads) of every "
                "%s, and check\nGET /ready on port 6382 every second.\n",
                plan_count_proxies(plan) ? "proxy" : "node");
}

/* Returns the options of firewall-cmd that open what the clients need. */
static const char *firewalld_client_options(const struct plan *plan)
{
    int port = plan->second_port;
    const char *options;

    if (!plan->second)
        return "--add-service=redis-ha-clients";
    options = plan_extends_haproxy(plan)
                  ? text_format("--add-port=%d-%d/tcp", port, port + READS_PORT_OFFSET)
                  : text_format("--add-port=%d/tcp", port);
    if (!plan->wants_sentinel)
        return options;
    return text_format("%s --add-port=%d/tcp", options, plan_second_sentinel_port(plan));
}

static const char *firewalld_rule(const char *family, const char *element)
{
    return text_format("--add-rich-rule=\"rule family=%s source address=$ip %s accept\"", family,
                       element);
}

/* Returns the options of firewall-cmd that open what the node with the address $ip needs. */
static const char *firewalld_node_options(const struct plan *plan, const char *family)
{
    int server_port = plan->has.redis ? plan->second_port : plan_server_port(plan);
    const char *heartbeats;

    if (!plan->second)
        return firewalld_rule(family, "service name=redis-ha");
    heartbeats = firewalld_rule(family, text_format("port port=%d protocol=udp", server_port));
    if (!plan->wants_synchronous)
        return heartbeats;
    return text_format("%s %s", heartbeats,
                       firewalld_rule(family, text_format("port port=%d protocol=tcp",
                                                          plan->second_port + GATE_PORT_OFFSET)));
}

static const char *firewalld_command(const struct plan *plan)
{
    bool is_ipv6 = strchr(plan->nodes.node[0].address, ':');
    const char *addresses = "";

    for (size_t i = 0; i < plan->nodes.count; i++)
        addresses = text_format("%s %s", addresses, shell_quoted(plan->nodes.node[i].address));
    /* With IPv6, the kernel may choose the virtual IP as the source of a connection. */
    if (is_ipv6 && plan->vip.ip && strchr(plan->vip.ip, ':'))
        addresses = text_format("%s %s", addresses, plan->vip.ip);
    return text_format(
        "firewall-cmd --permanent %s && for ip in%s; do firewall-cmd --permanent %s; "
        "done && firewall-cmd --reload",
        firewalld_client_options(plan), addresses,
        firewalld_node_options(plan, is_ipv6 ? "ipv6" : "ipv4"));
}

static void print_memory_note(const struct plan *plan)
{
    char host[HOST_NAME_MAX + 1] = "";

    (void)gethostname(host, sizeof(host) - 1);
    if (plan_sets_default_maxmemory(plan))
        fprintf(stderr,
                "maxmemory is %" PRId64 "mb, for the %s of %s. If a server has less memory, run "
                "setup there.\n",
                rules_maxmemory(plan->memory) >> 20, format_bytes(plan->memory), host);
    else if (plan->may_have_data && !plan->maxmemory)
        fprintf(stderr,
                "maxmemory is not set, because %s may have data. `redis-ha check` will "
                "suggest a value.\n",
                host);
}

static void print_nodes(const struct nodes *nodes)
{
    fputs("\nCorosync nodes:", stderr);
    for (size_t i = 0; i < nodes->count; i++)
        fprintf(stderr, "%s %s %s", i ? "," : "", nodes->node[i].name, nodes->node[i].address);
    fputc('\n', stderr);
}

static void print_notes(const struct plan *plan)
{
    print_memory_note(plan);
    if (plan_uses_tls(plan))
        fputs("Clients must use TLS, and present a certificate from the CA in " PLAN_TLS_DIR
              "/ca.crt.\n",
              stderr);
    if (plan->second)
        fputs("The second instance does not inherit the options of the first. From now on, most "
              "commands need\n--resource. Add it to OPTIONS of redis-ha-backup.service, or "
              "scheduled backups fail.\n",
              stderr);
    print_layout_notes(plan);
    if (plan->profile.fast_failover && plan->has.vip && !plan->has.vrrp)
        fputs(
            "The virtual IP keeps IPaddr2, so if its node is lost, it moves only after Corosync's "
            "timeout.\nSee \"Change from IPaddr2 to VRRP\" in docs/setup.md.\n",
            stderr);
    if (plan->wants_fast_failover)
        print_fast_failover_note(plan);
    if (plan->wants_vrrp)
        print_vrrp_note(plan);
    if (plan->can_split)
        fputs("Two nodes need fencing. Without it, a network partition can cause split-brain: both "
              "nodes\naccept writes, and the writes of one are lost.\n",
              stderr);
    if (plan->has_fence_race)
        print_fence_race_note(plan);
    fputs("Before production, read which ports to open and what your options give up:\n"
          "  " PLAN_DOCUMENTATION "/setup.md#before-production\n",
          stderr);
}

/* This is no error, because the operator may add the parameter `nic` to the script. */
static void warn_of_foreign_subnet(const struct plan *plan, const char *ip)
{
    bool may_hold_it = !plan_count_proxies(plan) || plan_is_on_proxy(plan);
    char neighbor[INET6_ADDRSTRLEN];

    if (ip && may_hold_it && !address_find_in_subnet(ip, (const char *const[]){nullptr}, neighbor))
        fprintf(
            stderr,
            "Warning: No interface of this node is in the subnet of %s, so that virtual IP may\n"
            "not start. Run setup again with an unused address in the nodes' network.\n",
            ip);
}

static void print_aof_steps(const struct plan *plan, int *step)
{
    const char *file =
        plan->second ? text_format(" --file /etc/%s/%s.conf", plan_server_name(plan), plan->second)
                     : "";

    print_step(
        step, text_format("On every server, run: redis-ha append-config 'appendonly yes'%s", file));
    print_step(step, text_format("On one node, run: redis-ha restart --resource %s",
                                 shell_quoted(plan->redis.primitive)));
}

/* The script does not set gate_only, because only the operator knows what the clients can reach. */
static void print_gate_only_steps(const struct plan *plan, int *step)
{
    const char *redis = shell_quoted(plan->redis.primitive);
    cleanup_strlist struct strlist hosts = {};
    bool is_complete = setup_list_direct_clients(plan, &hosts);

    print_step(step, text_format("Let the clients of Sentinel reach TCP port %d of every server's "
                                 "node. The last step closes\n   Redis's own port to all but the "
                                 "nodes, so send any other client of that to this port too.\n"
                                 "   Connected to it now: %s%s.",
                                 plan->gate_port, hosts.count ? format_list(&hosts) : "nobody",
                                 is_complete ? "" : ", but not every server could be asked"));
    if (setup_is_unit_active("firewalld"))
        print_step(step, text_format("On every node with firewalld, run: firewall-cmd --permanent "
                                     "--add-port=%d/tcp && firewall-cmd --reload",
                                     plan->gate_port));
    print_step(step, text_format("On one node, run: " RELOAD_COMMAND("%s", "gate_only", "true"),
                                 redis, redis));
}

static void print_cluster_steps(const struct plan *plan, int *step)
{
    const char *file = setup_output_file_name(plan);

    if (setup_is_unit_active("firewalld"))
        print_step(step,
                   text_format("On every node with firewalld, run: %s", firewalld_command(plan)));
    if (setup_needs_files(plan))
        print_step(step, "Copy the directory ./" OUTPUT_DIR " to /root on every node, and run "
                         "there: sh " OUTPUT_DIR "/install.sh");
    if (plan_adds_fencing(plan))
        print_step(step, text_format("Review %s, and replace each " PLAN_DEVICE
                                     " with your fence device.",
                                     file));
    if (plan_adds_readers(plan) && plan->has.redis)
        print_step(step, text_format("Make sure that redis.conf contains `bind * -::*` on every "
                                     "node, so that Redis listens on %s.",
                                     plan->readers.ip));
    print_load_steps(plan, file, step);
    if (plan_adds_haproxy(plan) && plan->has.vip_on_primary)
        print_step(step, "Switch your clients to ports 6380 and 6381 of the virtual IP. Port 6379 "
                         "keeps working until you run\n   this setup command again, which lets "
                         "the virtual IP run on other nodes than the primary.");
    if (plan_installs_certificates(plan))
        print_step(step, "On every node, delete the copies of the secrets: rm -r " OUTPUT_DIR);
    else if (!plan->has.redis)
        print_step(step, "On every node, delete the copies of the passwords: rm -r " OUTPUT_DIR);
}

static void print_steps(const struct plan *plan, const char *lost_lines)
{
    int step = 0;

    if (plan_replaces_haproxy_config(plan))
        print_replacement_steps(plan, lost_lines, &step);
    if (plan_lacks_aof(plan))
        print_aof_steps(plan, &step);
    if (plan_is_needed(plan))
        print_cluster_steps(plan, &step);
    if (plan_lacks_gate_only(plan))
        print_gate_only_steps(plan, &step);
}

void setup_print_instructions(const struct plan *plan, const struct plan_passwords *passwords,
                              const char *lost_lines)
{
    print_steps(plan, lost_lines);
    print_nodes(&plan->nodes);
    if (plan_is_needed(plan))
        print_notes(plan);
    setup_warn_of_old_programs(plan);
    warn_of_foreign_subnet(plan, plan->vip.ip);
    warn_of_foreign_subnet(plan, plan->readers.ip);
    if (!plan->has.redis && !passwords->client)
        fputs(
            "Warning: Applications need no password, and protected mode is off. Anyone who reaches "
            "the ports\ncan read, change and delete all data.\n",
            stderr);
}
