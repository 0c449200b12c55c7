// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha setup: generates the configuration for a new cluster, or for what an existing one lacks.
 *
 * The Pacemaker configuration goes to standard output, the files for the nodes to ./files, and the
 * instructions to standard error. The cluster itself is not changed.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/rules/rules.h"
#include "agents/cli/verbs/setup/haproxy_file.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "agents/cli/verbs/setup/setup_passwords.h"
#include "agents/cli/verbs/setup/setup_programs.h"
#include "agents/cli/verbs/setup/setup_second.h"
#include "agents/cli/verbs/setup/setup_survey.h"
#include "agents/cli/verbs/setup/setup_tls.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/corosync/votes.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/interfaces.h"
#include "lib/process/listeners.h"
#include "lib/process/run.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#define OUTPUT_DIR   "files"
#define TEMPLATE_DIR RHA_DATA_DIR "/templates"
constexpr int SYSTEMCTL_MS = 5000;
constexpr int TEMPLATE_MAX = 65536;
constexpr int SECOND_NAME_MAX = 55; /* This leaves room for the suffixes of the resource IDs. */

/* ---- The operator's request ---- */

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

/* Builds the plan from the options and the state of the cluster. Returns an exit code. */
static int make_plan(struct plan *plan, const struct cli_args *args)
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

/* ---- The generated files ---- */

/* Fills in the template `name`. Returns an exit code. The caller frees *text in any case. */
static int render(const struct plan *plan, const char *name, const struct plan_passwords *passwords,
                  char **text)
{
    const char *path = text_format(TEMPLATE_DIR "/%s.tmpl", name), *problem;
    cleanup_free char *template = nullptr;
    int rc = file_read(path, TEMPLATE_MAX, &template);
    size_t size;
    FILE *out;

    if (rc)
        return cli_refuse("%s: %s", path, strerror(-rc));
    out = xopen_memstream(text, &size);
    problem = plan_render(plan, template, passwords, out);
    xclose_memstream(out);
    return problem ? cli_refuse("%s: %s.", path, problem) : CLI_DONE;
}

static int write_file(const struct plan *plan, const char *name,
                      const struct plan_passwords *passwords)
{
    const char *path = text_format(OUTPUT_DIR "/%s", name);
    cleanup_secret char *text = nullptr;
    int rc = render(plan, name, passwords, &text);

    if (rc)
        return rc;
    rc = file_write_atomic(path, text, 0600);
    return rc ? cli_refuse("%s: %s", path, strerror(-rc)) : CLI_DONE;
}

static bool is_writable_by_others(const struct stat *status)
{
    return status->st_mode & (S_IWGRP | S_IWOTH);
}

/* Returns true if only root can replace the working directory, or what root creates in it. */
static bool is_working_directory_safe(void)
{
    cleanup_free char *working_directory = getcwd(nullptr, 0), *component = nullptr;

    return working_directory && untrusted_find_component(working_directory, &component) == 0;
}

/*
 * Creates the output directory and checks its permissions. Root will run a script from this
 * directory, so no other user may modify or replace it.
 */
static int make_output_directory(void)
{
    struct stat status;
    int rc;

    if (!is_working_directory_safe())
        return cli_refuse(
            "other users can write to the current directory or one of its parents. "
            "Run this command in a directory that only root controls, such as /root.");
    rc = dir_make(OUTPUT_DIR, 0700);
    if (rc)
        return cli_refuse("./" OUTPUT_DIR ": %s", strerror(-rc));
    if (lstat(OUTPUT_DIR, &status) < 0)
        return cli_refuse("./" OUTPUT_DIR ": %s", strerror(errno));
    if (!S_ISDIR(status.st_mode) || status.st_uid != 0 || is_writable_by_others(&status))
        return cli_refuse("./" OUTPUT_DIR " is not a directory that only root can modify. Delete "
                          "it, or run this command in another directory.");
    return CLI_DONE;
}

static int write_redis_files(const struct plan *plan, const struct plan_passwords *passwords)
{
    /* A second Redis shares the auth files of the first. */
    if (!plan->second &&
        (write_file(plan, "auth", passwords) || write_file(plan, "admin-auth", passwords)))
        return CLI_NOT_DONE;
    return write_file(plan, "redis.conf", passwords);
}

static bool needs_files(const struct plan *plan)
{
    return !plan->has.redis || plan_adds_haproxy(plan);
}

/* Writes the successor of this node's haproxy.cfg, and sets *lost_lines. Returns an exit code. */
static int write_haproxy_replacement(const struct plan *plan, const char **lost_lines)
{
    cleanup_free char *generated = nullptr;
    const char *merged;
    int rc;

    if (render(plan, "haproxy.cfg", nullptr, &generated))
        return CLI_NOT_DONE;
    merged = haproxy_file_merge(generated, plan->outdated_config);
    *lost_lines = haproxy_file_lost_lines(merged, plan->outdated_config);
    rc = file_write_atomic(OUTPUT_DIR "/haproxy.cfg", merged, 0600);
    return rc ? cli_refuse(OUTPUT_DIR "/haproxy.cfg: %s", strerror(-rc)) : CLI_DONE;
}

static int write_certificates(const struct setup_tls *tls)
{
    for (int file = 0; file < SETUP_TLS_FILES; file++) {
        const char *path = text_format(OUTPUT_DIR "/%s", setup_tls_name(file));
        int rc = file_write_atomic(path, tls->pem[file], 0600);

        if (rc)
            return cli_refuse("%s: %s", path, strerror(-rc));
    }
    return CLI_DONE;
}

static int write_files(const struct plan *plan, const struct setup_tls *tls,
                       const struct plan_passwords *passwords, const char **lost_lines)
{
    if (make_output_directory())
        return CLI_NOT_DONE;
    if (plan_installs_certificates(plan) && write_certificates(tls))
        return CLI_NOT_DONE;
    if (plan_replaces_haproxy_config(plan) && write_haproxy_replacement(plan, lost_lines))
        return CLI_NOT_DONE;
    if (!plan->has.redis && write_redis_files(plan, passwords))
        return CLI_NOT_DONE;
    if (plan_adds_haproxy(plan) && write_file(plan, "haproxy.cfg", nullptr))
        return CLI_NOT_DONE;
    if (plan_extends_haproxy(plan) && write_file(plan, "haproxy-second.cfg", nullptr))
        return CLI_NOT_DONE;
    return write_file(plan, "install.sh", nullptr);
}

/* ---- The instructions ---- */

/* Returns the shell-quoted name of the file that standard output goes to, or a suggested name. */
static const char *output_file_name(const struct plan *plan)
{
    char path[PATH_MAX] = "";
    struct stat status;
    bool is_file = fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode);

    if (is_file && readlink("/proc/self/fd/1", path, sizeof(path) - 1) > 0)
        return shell_quoted(basename(path));
    return plan->uses_crmsh ? "redis.crm" : "redis.sh";
}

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

/*
 * Pacemaker restarts a resource instead of reloading it while the result of a probe that
 * found it running is on record.
 */
static void print_probe_step(const char *service, const char *id, int *step)
{
    print_step(
        step,
        text_format("So that Pacemaker does not restart %s, run on one node: cibadmin "
                    "--delete-all --force --xpath "
                    "\"//lrm_rsc_op[@id='%s_last_failure_0'][@operation='monitor'][@interval='0']"
                    "[@rc-code='0' or @rc-code='8']\"",
                    service, id));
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

    if (updates_timeout || updates_mode)
        print_probe_step("Redis", redis, step);
    if (plan_extends_haproxy(plan))
        print_probe_step("HAProxy", plan->haproxy.primitive, step);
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
    const char *heartbeats;

    if (!plan->second)
        return firewalld_rule(family, "service name=redis-ha");
    heartbeats =
        firewalld_rule(family, text_format("port port=%d protocol=udp", plan->second_port));
    if (!plan->wants_synchronous)
        return heartbeats;
    return text_format(
        "%s %s", heartbeats,
        firewalld_rule(family, text_format("port port=%d protocol=tcp", plan->gate_port)));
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

static bool is_firewalld_running(void)
{
    static const char *const argv[] = {"systemctl", "is-active", "firewalld", nullptr};
    cleanup_run struct run_result result = {};

    return run_program(argv, deadline_in(SYSTEMCTL_MS), &result) == 0 && result.exit_code == 0;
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
    if (plan->profile.fsync_always && plan->has.redis)
        fputs(
            "The profile needs `appendonly yes` and `appendfsync always` on every running server. "
            "Verify that\nwith CONFIG GET, because setup has read only this node's default "
            "redis.conf.\n",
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
          "  " PLAN_DOCUMENTATION "/how-to/setup.md#before-production\n",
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

static void print_steps(const struct plan *plan, const char *lost_lines)
{
    const char *file = output_file_name(plan);
    int step = 0;

    if (plan_replaces_haproxy_config(plan))
        print_replacement_steps(plan, lost_lines, &step);
    if (!plan_is_needed(plan))
        return;
    if (is_firewalld_running())
        print_step(&step,
                   text_format("On every node with firewalld, run: %s", firewalld_command(plan)));
    if (needs_files(plan))
        print_step(&step, "Copy the directory ./" OUTPUT_DIR " to /root on every node, and run "
                          "there: sh " OUTPUT_DIR "/install.sh");
    if (plan_adds_fencing(plan))
        print_step(&step, text_format("Review %s, and replace each " PLAN_DEVICE
                                      " with your fence device.",
                                      file));
    if (plan_adds_readers(plan) && plan->has.redis)
        print_step(&step, text_format("Make sure that redis.conf contains `bind * -::*` on every "
                                      "node, so that Redis listens on %s.",
                                      plan->readers.ip));
    print_load_steps(plan, file, &step);
    if (plan_adds_haproxy(plan) && plan->has.vip_on_primary)
        print_step(&step, "Switch your clients to ports 6380 and 6381 of the virtual IP. Port 6379 "
                          "keeps working until you run\n   this setup command again, which lets "
                          "the virtual IP run on other nodes than the primary.");
    if (plan_installs_certificates(plan))
        print_step(&step, "On every node, delete the copies of the secrets: rm -r " OUTPUT_DIR);
    else if (!plan->has.redis)
        print_step(&step, "On every node, delete the copies of the passwords: rm -r " OUTPUT_DIR);
}

int cli_setup(const struct cli_args *args)
{
    struct plan plan = {};
    cleanup_setup_tls struct setup_tls tls = {};
    cleanup_setup_passwords struct plan_passwords passwords = {};
    cleanup_free char *configuration = nullptr;
    const char *lost_lines = "";
    bool has_files;

    if (make_plan(&plan, args) || setup_require_server_version(&plan))
        return CLI_NOT_DONE;
    if (setup_tls_choose(&plan, strlist_lookup(&args->options, "tls"), &tls) ||
        setup_require_tls_support(&plan))
        return CLI_NOT_DONE;
    if (setup_passwords_choose(&plan, strlist_lookup(&args->options, "client-auth"), OUTPUT_DIR,
                               &passwords))
        return CLI_NOT_DONE;
    plan.tracks_installation = needs_files(&plan);
    has_files = needs_files(&plan) || plan_replaces_haproxy_config(&plan);
    if (!plan_is_needed(&plan) && !has_files && strlist_lookup(&args->options, "if-needed"))
        return CLI_DONE;
    if (!plan_is_needed(&plan) && !has_files)
        return cli_refuse("nothing to add; the cluster already has everything that was requested.");
    if (plan_is_needed(&plan) &&
        render(&plan, plan.uses_crmsh ? "cluster.crm" : "cluster.pcs", nullptr, &configuration))
        return CLI_NOT_DONE;
    if (has_files && write_files(&plan, &tls, &passwords, &lost_lines))
        return CLI_NOT_DONE;
    fputs(configuration ? configuration : "", stdout);
    if (fflush(stdout) || ferror(stdout))
        return cli_refuse("cannot write to standard output: %s", strerror(errno));
    print_steps(&plan, lost_lines);
    print_nodes(&plan.nodes);
    if (plan_is_needed(&plan))
        print_notes(&plan);
    setup_warn_of_old_programs(&plan);
    warn_of_foreign_subnet(&plan, plan.vip.ip);
    warn_of_foreign_subnet(&plan, plan.readers.ip);
    if (!plan.has.redis && !passwords.client)
        fputs(
            "Warning: Applications need no password, and protected mode is off. Anyone who reaches "
            "the ports\ncan read, change and delete all data.\n",
            stderr);
    return CLI_DONE;
}
