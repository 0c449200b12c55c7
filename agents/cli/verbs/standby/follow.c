// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha follow HOST:PORT: makes the cluster a standby. Every node tests the upstream first.
 *
 * If the upstream is this cluster's own standby, this is the first half of a swap. A sealed server
 * accepts no replica, so that standby must have the last write before the primary is demoted.
 */
#include "agents/cli/verbs/safeguards/maintenance_lock.h"
#include "agents/cli/verbs/standby/site.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/text/progress.h"
#include "lib/redis/password_input.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NO_SERVER REDIS_DETACHED_HOST ":3" /* Ports 1 and 2 mark a sealed server. */
constexpr int POLL_MS = 200;
constexpr int SYNC_MS = 6 * 3600000;

struct follow {
    struct site site;
    const char *address, *auth_file;
};

/* ---- The tests ---- */

/* Returns the replication port if the operator has named another port of a cluster, or else 0. */
static int find_replication_port(const struct site *site)
{
    /* The ports for clients follow that of the gate if that is in front of the server. */
    const int bases[] = {site->tested.server_port - GATE_PORT_OFFSET, site->tested.server_port,
                         REDIS_PORT};
    int port = site->login.endpoint.port;

    for (size_t i = 0; site->tested.is_cluster && i < ARRAY_SIZE(bases); i++)
        if (port >= bases[i] && port < bases[i] + UPSTREAM_PORT_OFFSET)
            return bases[i] + UPSTREAM_PORT_OFFSET;
    return 0;
}

static int query_node(const struct site *site, const struct report_node *node,
                      struct redis_info *info)
{
    struct redis_endpoint endpoint;

    if (!site_runs(node))
        return -1;
    endpoint = dump_endpoint(&site->dump, node);
    return dump_query_info(&endpoint, info);
}

static bool is_own_server(const struct site *site)
{
    struct redis_info info;

    for_each_node (node, &site->report)
        if (!query_node(site, node, &info) &&
            str_starts(info.run_id, text_format("%016" PRIx64, site->tested.run)))
            return true;
    return false;
}

/*
 * The servers take a valid auth file literally, and the upstream decides whether that was meant.
 * Returns a line that says what is doubtful about this node's file, or an empty string.
 */
static const char *describe_doubt(const struct follow *run)
{
    __attribute__((cleanup(credentials_clear))) struct credentials given = {};
    cleanup_free char *problem = nullptr;

    if (!run->auth_file)
        return "";
    if (!run->site.login.credentials.replication_password)
        return text_format("\nNote: %s has no password. A line that begins with # is a comment, "
                           "unless you put `password` before it.",
                           run->auth_file);
    if (password_input_read_protected(run->auth_file, &given, &problem))
        return "";
    return text_format("\nNote: %s.", problem);
}

static int check_results(const struct follow *run)
{
    const struct site *site = &run->site;

    for_each_node (node, &site->report) {
        const struct upstream_status *tested = &node->tested;

        if (site_runs(node) && tested->state == UPSTREAM_UNUSABLE)
            return cli_refuse("%s cannot replicate from %s%s: %s. Nothing was changed.%s",
                              node->name, run->address,
                              site->dump.server.uses_tls ? " with TLS" : "", tested->problem,
                              tested->has_responded ? "" : describe_doubt(run));
    }
    if (site->tested.state == UPSTREAM_RETIRED)
        return refuse_unchanged("%s no longer accepts writes or replicas", run->address);
    return site_check_memory(site);
}

/* Even the test logs in, so a mistyped address must be noticed before it. */
static int confirm_login(const struct follow *run)
{
    const struct site *site = &run->site;
    cleanup_upstream_login struct upstream_login login = {};
    bool is_in_use =
        str_eq(run->address, site->upstream) && str_eq(run->auth_file, site->auth_file);

    if (!upstream_login_open(&login, &site->dump.server, run->address, run->auth_file))
        return refuse_unchanged("%s", login.problem);
    if (is_in_use || site->is_confirmed || !login.credentials.replication_password)
        return CLI_DONE;
    if (run->auth_file)
        printf("To test %s, every node will send it the password in %s.\n", run->address,
               run->auth_file);
    else
        printf("To test %s, every node will send it this cluster's password for the user %s.\n"
               "To send another one, use --auth-file.\n",
               run->address, login.credentials.username ? login.credentials.username : "default");
    puts("Continue only if you trust that server: while it is followed, it can run any command "
         "here.");
    return site_confirm(site, "follow");
}

static int test_upstream(struct follow *run)
{
    struct site *site = &run->site;
    int rc = confirm_login(run), port;

    if (!rc)
        rc = site_test(site, run->address, run->auth_file);
    if (rc)
        return rc;
    if (is_own_server(site))
        return refuse_unchanged("%s leads to this cluster itself", run->address);
    port = find_replication_port(site);
    if (port) {
        printf("%s can lead to the primary of a cluster, so its replication port %d is used.\n",
               run->address, port);
        run->address = text_format("%.*s:%d", (int)(strrchr(run->address, ':') - run->address),
                                   run->address, port);
        rc = site_test(site, run->address, run->auth_file);
    }
    return rc ? rc : check_results(run);
}

/* The parameters change one at a time, and no upstream may be sent the password of another. */
static const char *set_parameters(struct follow *run)
{
    bool has_new_login = !str_eq(run->auth_file, run->site.auth_file);
    bool has_new_address = !str_eq(run->address, run->site.upstream);
    const char *problem = nullptr;

    if (has_new_login && has_new_address && run->site.upstream)
        problem = site_set_parameter(&run->site, "upstream", NO_SERVER);
    if (!problem && has_new_login)
        problem = site_set_parameter(&run->site, "upstream_auth_file", run->auth_file);
    if (!problem && has_new_address)
        problem = site_set_parameter(&run->site, "upstream", run->address);
    return problem;
}

/* ---- The first half of a swap ---- */

static bool has_standby_caught_up(struct site *site, const struct redis_info *source)
{
    return site_has_stream(site, &site->login.endpoint, source);
}

static bool has_handed_over(struct site *site)
{
    struct redis_info info;

    if (report_query(site->resource, REPORT_NOW, deadline_in(POLL_MS), &site->report) ||
        site->report.state != REPORT_STANDBY)
        return false;
    for_each_node (node, &site->report)
        if (!query_node(site, node, &info) && redis_has_retired(&info))
            return has_standby_caught_up(site, &info);
    return site->report.standby.epoch; /* The other site has taken over already. */
}

/* A change restarts the monitors, which would hold up the next one if they met the pause. */
static const char *set_auth_file_early(struct site *site, const char *path)
{
    static const char *const wait[] = {"crm_resource", "--wait", "--timeout=5", nullptr};
    const char *problem;

    if (str_eq(path, site->auth_file))
        return nullptr;
    problem = site_set_parameter(site, "upstream_auth_file", path);
    site->auth_file = path;
    (void)run_pacemaker_tool(wait);
    return problem;
}

static int stop_writes(struct follow *run, struct write_pause **pause)
{
    struct site *site = &run->site;
    static struct report_node primary; /* The pause points to its address. */
    struct redis_endpoint endpoint;
    const char *problem, *previous_file = site->auth_file;

    printf("%s is a standby of this cluster. This cluster will stop accepting writes, and\n"
           "follow it once it has taken over. Until then, neither accepts writes.\n",
           run->address);
    if (site_confirm(site, "follow"))
        return CLI_NOT_DONE;
    site_prepare_reload(site);
    if (!cli_query_report(site->resource, &site->report) || !*site->report.primary)
        return refuse_unchanged("there is no primary that could hand over; see redis-ha status");
    primary = *report_find(&site->report, site->report.primary);
    endpoint = dump_endpoint(&site->dump, &primary);
    problem = set_auth_file_early(site, run->auth_file);
    if (!problem)
        *pause = site_pause(site, &endpoint, has_standby_caught_up, &problem);
    if (*pause)
        return CLI_DONE;
    (void)set_auth_file_early(site, previous_file);
    return refuse_unchanged("%s, so writes continue here", problem);
}

/*
 * Writes never resume by themselves once a server may have retired, or both sites could have some.
 */
static int hand_over(struct follow *run)
{
    struct site *site = &run->site;
    struct write_pause *pause = nullptr;
    struct deadline deadline;
    const char *problem;

    if (!site->upstream && stop_writes(run, &pause))
        return CLI_NOT_DONE;
    problem = set_parameters(run);
    deadline = deadline_in(SITE_CLUSTER_MS);
    while (!problem && !has_handed_over(site))
        if (!deadline_sleep(deadline, SITE_POLL_MS))
            problem = text_format("it is not confirmed that %s has the last write", run->address);
    (void)write_pause_close(&pause);
    if (problem)
        return cli_fail(
            true,
            "%s. See redis-ha status on both sites.\n"
            "To resume here, make sure that the other site has not taken over, and run:\n"
            "redis-ha take-over --force",
            problem);
    printf("This cluster has stopped accepting writes, and %s has all of them.\nNow run this %s\n",
           run->address,
           site->tested.is_cluster ? "on the other site:\nredis-ha take-over"
                                   : "on that server:\nREPLICAOF NO ONE");
    return CLI_DONE;
}

/* ---- Replacing the dataset ---- */

static void describe_replacement(const struct follow *run)
{
    const struct site *site = &run->site;
    char fork[REDIS_REPLID_DIGITS + 1];
    struct redis_info info;

    printf("Upstream: %s (%s in memory) on %s\n", format_keys(site->tested.keys),
           format_bytes((int64_t)site->tested.memory), run->address);
    redis_replid_format(&site->tested.replid2, fork);
    for_each_node (node, &site->report) {
        if (query_node(site, node, &info) || info.loading) {
            printf("Current:  an unknown number of keys on %s\n", node->name);
            continue;
        }
        printf("Current:  %s on %s", format_keys((uint64_t)info.keys), node->name);
        if (str_eq(info.replid, fork) &&
            redis_info_offset(&info) > (int64_t)site->tested.replid2_offset)
            printf(", with %s of writes that the upstream lacks",
                   format_bytes(redis_info_offset(&info) - (int64_t)site->tested.replid2_offset));
        putchar('\n');
    }
    printf("This replaces the dataset of %s on all nodes. Each first saves what it would lose.\n"
           "The cluster then refuses writes until you run redis-ha take-over.\n",
           site->resource);
}

/* Returns a running server that has no complete copy of the tested upstream yet, or NULL. */
static const struct report_node *find_unlinked(const struct follow *run)
{
    const struct report *report = &run->site.report;

    for_each_node (node, report) {
        bool is_linked = report->state == REPORT_STANDBY && cli_is_replicating(report, node) &&
                         str_eq(node->upstream.address, run->address) && node->upstream.has_lag;

        if (is_linked && node->vote == REPORT_VOTE_WRITING_AOF)
            return node;
        if (!is_linked && (site_runs(node) || str_eq(node->name, report->node)))
            return node;
    }
    return nullptr;
}

static int wait_for_links(struct follow *run)
{
    struct deadline limit = deadline_in(SYNC_MS), deadline = deadline_in(SITE_CLUSTER_MS);
    struct progress progress = progress_begin("Waiting for the servers to replicate");
    struct site *site = &run->site;
    const struct report_node *node;
    struct redis_info info;

    while ((node = find_unlinked(run))) {
        bool is_saving = !query_node(site, node, &info) &&
                         (info.rdb_current_duration_s > 1 || info.aof_rewriting);

        if (is_saving || node->progress.done)
            deadline = deadline_min(limit, deadline_in(SITE_CLUSTER_MS));
        progress_update(&progress, node->progress.done ? (int64_t)node->progress.done : -1,
                        node->progress.total ? (int64_t)node->progress.total : -1);
        if (!deadline_sleep(deadline, POLL_MS))
            return cli_fail(true,
                            "the parameter upstream is set, but %s does not replicate yet. "
                            "It keeps trying; see redis-ha status.",
                            node->name);
        (void)report_query(site->resource, REPORT_NOW, deadline, &site->report);
    }
    return CLI_DONE;
}

static void report_saved_data(const struct site *site)
{
    const struct redis_conf *conf = site->dump.server.conf;
    const char *name = conf ? redis_conf_value(conf, "dbfilename") : nullptr;
    const char *path =
        text_format("%s/" SET_ASIDE_EPOCH_NAME "/%s", conf ? redis_conf_data_dir(conf) : "",
                    site->report.standby.replacing_epoch, name ? name : "dump.rdb");

    if (access(path, F_OK) == 0)
        printf("The previous dataset was saved to %s on %s.\n", path, site->report.node);
}

static int replace_dataset(struct follow *run)
{
    struct site *site = &run->site;
    bool must_accept = cli_has_upstream_state(&site->report, UPSTREAM_LOST_DATA);
    const char *problem;
    int rc;

    if (must_accept || !str_eq(run->address, site->upstream)) {
        describe_replacement(run);
        if (site_confirm(site, "follow"))
            return CLI_NOT_DONE;
    }
    problem = set_parameters(run);
    if (!problem && must_accept && str_eq(run->address, site->upstream))
        problem = cli_watch_request(site->resource, UPSTREAM_REQUEST, UPSTREAM_REQUEST_ACCEPT);
    if (problem)
        return cli_fail(true, "%s. Run the command again.", problem);
    rc = wait_for_links(run);
    report_saved_data(site);
    return rc ? rc : cli_print_state(site->resource, CLI_SETTLE_MS);
}

static int run_follow(struct follow *run, const struct cli_args *args)
{
    int rc = site_open(&run->site, args);

    if (rc)
        return rc;
    if (!run->auth_file && str_eq(run->address, run->site.upstream))
        run->auth_file = run->site.auth_file;
    rc = test_upstream(run);
    if (rc)
        return rc;
    return run->site.tested.state == UPSTREAM_OWN_STANDBY ? hand_over(run) : replace_dataset(run);
}

static bool is_stream(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode);
}

int cli_follow(const struct cli_args *args)
{
    struct follow run = {.address = args->operand,
                         .auth_file = strlist_lookup(&args->options, "auth-file")};
    char host[HOST_PORT_SIZE];
    int port, rc;

    if (!parse_host_port(run.address, host, &port))
        return cli_refuse("'%s' is not a valid upstream; expected HOST:PORT or [IPV6]:PORT.",
                          run.address ? run.address : "");
    if (run.auth_file && (*run.auth_file != '/' || strchr(run.auth_file, '\n')))
        return cli_refuse(
            "--auth-file %s: expected the full path of a file on every server's node.",
            run.auth_file);
    if (run.auth_file && is_stream(run.auth_file))
        return cli_refuse("--auth-file %s is a pipe or a device; expected a file on every server's "
                          "node, because each reads it for as long as it follows.",
                          run.auth_file);
    rc = run_follow(&run, args);
    site_close(&run.site);
    return rc;
}
