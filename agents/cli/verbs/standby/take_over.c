// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha take-over: ends standby mode.
 *
 *   1. The upstream retires. A plain server is made to; a cluster has done so after `follow`.
 *   2. redis-watch records its last offset, and enough servers reach that.
 *   3. The parameter is removed, and the usual election follows.
 *
 * --force skips the first two steps.
 */
#include "agents/cli/facts/facts.h"
#include "agents/cli/verbs/safeguards/preflight.h"
#include "agents/cli/verbs/standby/site.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/running/own_clients.h"
#include "lib/ha/redis_resource/running/probe.h"

constexpr int RETIREMENT_MS = 2000; /* Only some servers of a cluster may have retired so far. */
constexpr int FINAL_MS = 5000;
constexpr int PROBE_MS = 250;
/* A durable server needs its AOF, which a full sync has discarded. */
constexpr int AOF_MS = 600000;

#define ARGV(...) ((const char *const[]){__VA_ARGS__, nullptr})

/* ---- The servers ---- */

/* The failure of one of these servers would then lose nothing, unless no other runs. */
static bool are_enough(const struct report *report, size_t count)
{
    size_t running = 0;

    for_each_node (node, report)
        running += site_runs(node);
    return count && (count >= running || 2 * count > report->node_count);
}

static bool is_complete(const struct report_node *node)
{
    return site_runs(node) && !node->comparison.has_rejected_writes &&
           node->vote != REPORT_VOTE_WRITING_AOF;
}

static bool have_caught_up(struct site *site, const struct redis_info *source)
{
    size_t count = 0;

    for_each_node (node, &site->report) {
        struct redis_endpoint endpoint = dump_endpoint(&site->dump, node);

        count += is_complete(node) && site_has_stream(site, &endpoint, source);
    }
    return are_enough(&site->report, count);
}

static size_t count_last_write(const struct report *report, const char *replid)
{
    char retired[REDIS_REPLID_DIGITS + 1];
    size_t count = 0;

    if (!str_eq(redis_replid_format(&report->standby.retired, retired), replid))
        return 0;
    for_each_node (node, report)
        count += is_complete(node) && node->dataset.epoch == report->standby.epoch;
    return count;
}

static bool have_last_write(const struct report *report, const char *replid)
{
    return are_enough(report, count_last_write(report, replid));
}

static bool await_last_write(struct site *site, const struct redis_info *retired)
{
    struct deadline deadline = deadline_in(FINAL_MS);

    do {
        (void)cli_watch_request(site->resource, UPSTREAM_REQUEST, UPSTREAM_REQUEST_PROBE);
        if (cli_wait(&site->report, PROBE_MS, retired->replid, have_last_write))
            return true;
    } while (deadline_sleep(deadline, SITE_POLL_MS));
    /* A retired server accepts no replica, so the others can catch up only with the winner. */
    return count_last_write(&site->report, retired->replid);
}

static bool have_written_aofs(const struct report *report, const char *unused)
{
    for_each_node (node, report)
        if (cli_is_replicating(report, node) && node->vote == REPORT_VOTE_WRITING_AOF)
            return false;
    return true;
}

/*
 * An upstream can put any command into its stream, and a user that it creates or changes would
 * outlive the link. Returns NULL, or which users differ from the files. *unknown gets a node that
 * could not say.
 */
static const char *find_foreign_users(const struct site *site, const char **unknown)
{
    cleanup_gathered struct gathered gathered = {};

    gather_for_rules(site->resource, SITE_CLUSTER_MS, &gathered);
    gather_selfchecks(gathered.facts[0]);
    for_each_node (node, gathered.facts[0]) {
        const char *users = facts_selfcheck(node)->changed_users;

        if (!users)
            users = facts_selfcheck(node)->unsaved_users;
        if (!users && node->in_report && site_runs(&node->redis))
            *unknown = text_format("%s", node->name);
        if (!str_is_empty(users))
            return text_format("these ACL users on %s are not as its files define them, and may be "
                               "the upstream's work: %s. Delete them, or correct the files, or "
                               "restart that server with redis-ha restart",
                               node->name, shell_quoted(users));
    }
    return nullptr;
}

static int check_users(const struct site *site, bool is_forced)
{
    const char *unknown = nullptr, *problem = find_foreign_users(site, &unknown);

    if (problem)
        return refuse_unchanged("%s", problem);
    if (unknown && !is_forced)
        return refuse_unchanged("the ACL users on %s are not known; see redis-ha check", unknown);
    if (unknown)
        printf("Warning:   The ACL users on %s are not known. The upstream may have added some.\n",
               unknown);
    return CLI_DONE;
}

/* ---- A plain upstream ---- */

/* Every Sentinel subscribes to the servers that it monitors. */
static int check_no_sentinels(struct site *site)
{
    const char *reply;
    const char *problem = site_command(site, ARGV("CLIENT", "LIST", "TYPE", "pubsub"), &reply);
    cleanup_free char *text = problem ? nullptr : xstrdup(reply);
    struct client_entry client;

    if (problem)
        return refuse_unchanged("it is unknown whether Sentinels manage %s: %s", site->upstream,
                                problem);
    for (char *rest = text; client_list_next(&rest, &client);) {
        if (client.misread)
            return refuse_unchanged("it is unknown whether Sentinels manage %s: the field `%s` of "
                                    "CLIENT LIST was not understood",
                                    site->upstream, client.misread);
        if (client_is_sentinel(&client))
            return refuse_unchanged("Sentinels still manage %s, and would promote one of its "
                                    "replicas. Stop them, or run SENTINEL REMOVE on each",
                                    site->upstream);
    }
    return CLI_DONE;
}

static void advise_against_restart(const struct site *site)
{
    printf("After a restart, %s would accept writes again. Disable its service or resource,\n"
           "or end its redis.conf with: replicaof " REDIS_DETACHED_HOST " " REDIS_RETIRED_PORT "\n",
           site->upstream);
}

/* No other run of this command can have relied on a server that has remained writable. */
static int undo_retirement(struct site *site)
{
    const char *problem = site_command(site, ARGV("REPLICAOF", "NO", "ONE"), nullptr);

    if (problem)
        return cli_fail(true, "%s is a writable replica now, and rejects REPLICAOF NO ONE: %s.",
                        site->upstream, problem);
    return refuse_unchanged("%s has `replica-read-only no`, and would keep accepting writes",
                            site->upstream);
}

/* Only the operator lets a retired server resume, because another node may be taking over. */
static int verify_retirement(struct site *site, const char *error)
{
    struct redis_info info;

    if (site_query_info(site, &site->login.endpoint, &info))
        return cli_fail(true, "it is unknown whether %s accepts writes. Run the command again.",
                        site->upstream);
    if (!redis_has_retired(&info))
        return refuse_unchanged("%s has not stopped accepting writes: %s", site->upstream,
                                error ? error : "something else has changed its role");
    if (!info.is_read_only)
        return undo_retirement(site);
    if (await_last_write(site, &info))
        return CLI_DONE;
    return cli_fail(true,
                    "%s has stopped accepting writes, but no server of a standby is known to have "
                    "the last. See redis-ha status. "
                    "If this cluster is still a standby, and nobody else is taking over, send that "
                    "server REPLICAOF NO ONE, and try again.",
                    site->upstream);
}

static int retire_server(struct site *site)
{
    struct write_pause *pause;
    const char *problem;
    int rc;

    if (check_no_sentinels(site))
        return CLI_NOT_DONE;
    printf("%s will refuse all writes from now on, and this cluster will accept them.\n",
           site->upstream);
    if (site_confirm(site, "take-over"))
        return CLI_NOT_DONE;
    site_prepare_reload(site);
    if (!cli_query_report(site->resource, &site->report))
        return CLI_NOT_DONE;
    if (site->report.state != REPORT_STANDBY)
        return refuse_unchanged("this cluster is no longer a standby; see redis-ha status");
    pause = site_pause(site, &site->login.endpoint, have_caught_up, &problem);
    if (!pause)
        return refuse_unchanged("%s, so writes continue on %s", problem, site->upstream);
    problem =
        site_command(site, ARGV("REPLICAOF", REDIS_DETACHED_HOST, REDIS_RETIRED_PORT), nullptr);
    rc = verify_retirement(site, problem);
    (void)write_pause_close(&pause);
    if (rc)
        (void)site_command(site, ARGV("CLIENT", "UNPAUSE"), nullptr);
    return rc;
}

static int stop_server(struct site *site)
{
    bool has_retired = site->tested.state == UPSTREAM_RETIRED;
    int rc;

    if (!has_retired && !site->tested.is_primary)
        return refuse_unchanged(
            "%s is a replica, so it cannot stop the writes. Follow its primary first",
            site->upstream);
    rc = has_retired ? verify_retirement(site, nullptr) : retire_server(site);
    if (rc)
        return rc;
    (void)site_command(site, ARGV("CLIENT", "UNPAUSE"),
                       nullptr); /* Waiting writers get READONLY. */
    advise_against_restart(site);
    return CLI_DONE;
}

/* ---- Another cluster ---- */

static int await_cluster(struct site *site)
{
    struct deadline deadline = deadline_in(RETIREMENT_MS);
    struct redis_info info;

    while (site_query_info(site, &site->login.endpoint, &info) || !redis_has_retired(&info))
        if (!deadline_sleep(deadline, SITE_POLL_MS))
            return refuse_unchanged("the cluster at %s has not handed over. Run redis-ha follow "
                                    "there first, with the address of this cluster",
                                    site->upstream);
    if (!await_last_write(site, &info))
        return refuse_unchanged("no server is known to have the last write of %s. If this cluster "
                                "is still a standby, and nobody else is taking over, run redis-ha "
                                "take-over --force on that site to resume there",
                                site->upstream);
    return CLI_DONE;
}

static int stop_upstream(struct site *site)
{
    const struct change change = {.promoted = CHANGE_ANY_NODE};
    int rc = site_test(site, site->upstream, site->auth_file);

    if (rc)
        return rc;
    if (!site->tested.has_responded)
        return refuse_unchanged("the upstream may still accept writes, and cannot be asked: "
                                "%s.\nIf it is lost, add --force",
                                site->tested.problem);
    if (site->tested.state == UPSTREAM_OWN_STANDBY)
        return refuse_unchanged("this cluster has handed over to %s, which may take over at any "
                                "time. If it certainly will not, add --force",
                                site->upstream);
    if (report_find(&site->report, site->report.node)->upstream.state == UPSTREAM_LOST_DATA)
        return refuse_unchanged("%s seems to have lost its data; see redis-ha status",
                                site->upstream);
    if (site_check_memory(site))
        return CLI_NOT_DONE;
    if (!preflight_allows(site->resource, &change, 0))
        return refuse_unchanged("a takeover would make the problem above worse");
    if (!have_written_aofs(&site->report, nullptr))
        puts("Waiting until the servers have written their AOFs.");
    if (!cli_wait(&site->report, AOF_MS, nullptr, have_written_aofs))
        return refuse_unchanged("a server has not written its AOF; see redis-ha status");
    rc = site->tested.is_cluster ? await_cluster(site) : stop_server(site);
    if (!rc)
        printf("%s has stopped accepting writes, and this cluster has all of them.\n",
               site->upstream);
    return rc;
}

/* ---- A lost upstream ---- */

static int confirm_loss(struct site *site)
{
    const struct report_node *best = report_find_most_data(&site->report);
    const struct upstream_status *upstream = best ? &best->upstream : nullptr;

    if (!best)
        return refuse_unchanged("a server is loading its data, or all are down, syncing, or have "
                                "just rejected a command; see redis-ha status");
    (void)preflight_allows(site->resource, &(struct change){.promoted = CHANGE_ANY_NODE},
                           PREFLIGHT_FORCED);
    printf("Best data: %s on %s\n", format_keys(best->keys), best->name);
    if (best->dataset.epoch < site->report.standby.replacing_epoch)
        puts("Warning:   That may be the dataset from before redis-ha follow.");
    if (best->until_s)
        printf("Loss:      Writes to the upstream since %s may be lost.\n",
               format_utc(best->until_s));
    else
        puts("Loss:      Writes that have not arrived here are lost. Their number is unknown.");
    if (upstream->exceeds_memory)
        puts("Warning:   The dataset exceeds maxmemory, so keys will be evicted or writes "
             "rejected.");
    if (upstream->state == UPSTREAM_READY || upstream->state == UPSTREAM_LOST_DATA)
        printf("Warning:   %s responds, and will keep accepting writes.\n", upstream->address);
    puts("Nothing stops an upstream that comes back. Make sure that no client can reach it.");
    return site_confirm(site, "take-over");
}

/* Data that the upstream was to replace comes back only if the operator names its node. */
static const char *force_election(const struct site *site)
{
    const struct report *report = &site->report;
    const struct report_node *best = report_find_most_data(report);

    if (!best || best->dataset.epoch < report->standby.replacing_epoch)
        return "no running server is known to have the data of the upstream";
    for_each_node (node, report)
        if (node->presence != REPORT_PRESENT)
            (void)cli_watch_request(site->resource, CLI_REQUEST_GIVE_UP, node->name);
    return cli_watch_request(site->resource, CLI_REQUEST_FORCE, best->name);
}

/* ---- The promotion ---- */

static bool accepts_writes(const struct report *report, const char *unused)
{
    return cli_accepts_writes(report);
}

static bool is_decided(const struct report *report, const char *unused)
{
    return cli_accepts_writes(report) ||
           (report->state == REPORT_BLOCKED && report->reason != RANK_REASON_AOF_INCOMPLETE);
}

static int promote(struct site *site, bool is_forced)
{
    const char *problem = site->upstream ? site_set_parameter(site, "upstream", nullptr) : nullptr;
    struct report *report = &site->report;
    const char *unknown = nullptr;

    if (!problem && is_forced && cli_wait(report, SITE_CLUSTER_MS, nullptr, is_decided) &&
        report->state == REPORT_BLOCKED && report->standby.epoch)
        problem = force_election(site);
    if (!problem && !cli_wait(report, SITE_CLUSTER_MS, nullptr, accepts_writes))
        problem = "no server has been promoted";
    if (!problem && site->auth_file)
        problem = site_set_parameter(site, "upstream_auth_file", nullptr);
    if (problem)
        return cli_fail(true, "%s. See redis-ha status.", problem);
    printf("Takeover complete: %s is the primary. Send the clients to this cluster.\n",
           report->primary);
    /* The link was open until now. */
    problem = find_foreign_users(site, &unknown);
    if (problem)
        return cli_fail(true, "%s.", problem);
    return cli_print_state(site->resource, CLI_SETTLE_MS);
}

/* Returns true if an earlier run may have removed the parameter. */
static bool has_begun(const struct report *report)
{
    enum redis_cause cause = facts_last_promotion(report)->cause;

    if (report->standby.epoch || report->state == REPORT_STANDBY)
        return true;
    return cause == REDIS_CAUSE_TAKEOVER || cause == REDIS_CAUSE_FORCED;
}

int cli_take_over(const struct cli_args *args)
{
    cleanup_site struct site site = {};
    bool is_forced = strlist_lookup(&args->options, "force");
    int rc = site_open(&site, args);

    if (rc)
        return rc;
    if (!site.upstream && !has_begun(&site.report))
        return refuse_unchanged("this cluster is not a standby");
    if (site.upstream && check_users(&site, is_forced))
        return CLI_NOT_DONE;
    if (is_forced && !*site.report.primary)
        rc = confirm_loss(&site);
    else if (!is_forced && site.upstream)
        rc = stop_upstream(&site);
    return rc ? rc : promote(&site, is_forced);
}
