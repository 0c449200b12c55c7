// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restarts the cluster from a dataset on this node, for a restore and for its rollback. Pacemaker
 * starts and stops the servers, and the result is read back from the servers themselves.
 *
 * The run ID ties all checks to the process that loaded the dataset. If that process exits, the
 * attempt has failed, whatever its successor contains.
 */
#include "agents/cli/verbs/backup/restore.h"

#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/text/progress.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <time.h>

constexpr int POLL_MS = 100;
constexpr int CIB_POLL_MS = 1000;
constexpr int IDLE_MS = 40000; /* A step fails after this time without any sign of progress. */
constexpr int PROMOTE_MS = 60000;
constexpr int FORCE_MS = 3000; /* `force` alone normally takes effect within this time. */
constexpr int LONGEST_MS = 60 * 60 * 1000;
constexpr int FULL_SYNCS = 4; /* A replica that needs more attempts than this will not succeed. */

struct start {
    struct restore *run;
    const char *here;
    char run_id[REDIS_REPLID_SIZE]; /* The local server's run ID; "" until it has responded. */
    struct redis_info local;        /* Its last INFO. */
    bool responds;                  /* That INFO is from the last poll. */
};

bool restore_includes(const struct restore *run, const struct facts_node *node)
{
    return str_eq(node->name, run->facts->here) || strlist_contains(&run->replicas, node->name);
}

/* ---- Stopping ---- */

static const char *save_server(struct restore *run, const struct facts_node *node)
{
    struct redis_endpoint endpoint = dump_endpoint(&run->dump, &node->redis);
    struct deadline deadline = deadline_in(LONGEST_MS);
    struct redis_info info = {};
    struct progress progress;
    const char *problem;

    if (dump_query_info(&endpoint, &info) || info.loading || !info.keys)
        return nullptr;
    progress = progress_begin(text_format("Saving the in-memory dataset of %s", node->name));
    if (dump_command(&endpoint, (const char *const[]){"BGSAVE", nullptr}, nullptr, &problem))
        return problem;
    for (;;) {
        if (dump_query_info(&endpoint, &info))
            return "it does not respond";
        if (!info.rdb_saving)
            break;
        if (!lock_keep_alive(&run->lock))
            return DUMP_INTERRUPTED;
        if (!deadline_sleep(deadline, POLL_MS))
            return "the save did not finish in time";
        progress_update(&progress, -1, -1);
    }
    return str_eq(info.rdb_save_status, "ok") ? nullptr : "the save failed; see the server's log";
}

const char *restore_save_volatile_servers(struct restore *run)
{
    if (redis_conf_is_persistent(run->dump.server.conf))
        return nullptr;
    for_each_node (node, run->facts) {
        const char *problem = node->runs ? save_server(run, node) : nullptr;

        if (problem)
            return text_format("Redis on %s cannot save its dataset: %s", node->name, problem);
    }
    return nullptr;
}

const char *restore_stop_servers(struct restore *run)
{
    (void)progress_begin("Stopping Redis on all nodes");
    run->lock.bans_promotion_only = false;
    if (lock_stop_servers(&run->lock, LOCK_BAN_ALL_EXCEPT, nullptr))
        return nullptr;
    return lock_keep_alive(&run->lock) ? unless_tool_failed("Pacemaker did not stop all servers")
                                       : DUMP_INTERRUPTED;
}

/* ---- The local server ---- */

/* Polls the local server. Returns NULL if the attempt can continue. */
static const char *poll_local(struct start *start)
{
    struct redis_info info = {};
    int rc = dump_query_info(&start->run->dump.server.endpoint, &info);
    bool has_exited = rc ? rc == -ECONNREFUSED : !str_eq(info.run_id, start->run_id);

    if (!lock_keep_alive(&start->run->lock))
        return DUMP_INTERRUPTED;
    if (*start->run_id && has_exited)
        return text_format("Redis on %s exited unexpectedly; see its log", start->here);
    start->responds = !rc;
    if (start->responds) {
        start->local = info;
        memcpy(start->run_id, info.run_id, sizeof(start->run_id));
    }
    return nullptr;
}

static const char *explain_failed_start(const struct start *start)
{
    cleanup_gathered struct gathered gathered = {};
    const struct facts_node *node;

    gather(start->run->facts->resource, GATHER_WATCH_MS, IDLE_MS, &gathered);
    node = facts_find(gathered.facts[0], start->here);
    if (node && *node->redis_failure.reason)
        return text_format("Redis on %s did not start: %s", start->here,
                           node->redis_failure.reason);
    return text_format("Redis on %s did not start", start->here);
}

/* Returns the call ID of the failed start that Pacemaker has recorded for this node, or NULL. */
static const char *find_failed_start(const struct start *start)
{
    cleanup_cluster_status struct cluster_status *monitor = nullptr;

    if (cluster_status_query(deadline_in(IDLE_MS), &monitor))
        return nullptr;
    return text_own(cluster_status_text(
        monitor, "/all/pacemaker-result/failures/failure[@node='%s'][@op_key='%s_start_0']/@call",
        start->here, start->run->facts->resource));
}

static const char *load_local(struct start *start, const struct dataset *dataset)
{
    struct maintenance_lock *lock = &start->run->lock;
    struct progress progress = progress_begin(text_format("Starting Redis on %s", start->here));
    struct deadline limit = deadline_in(LONGEST_MS), deadline = deadline_in(IDLE_MS);
    struct deadline next_query = deadline_in(CIB_POLL_MS);
    const char *old_failure = find_failed_start(start);

    /* Pacemaker may have given up on servers that could not load their old files. */
    (void)run_pacemaker_tool(
        (const char *const[]){"crm_resource", "--cleanup", "--resource", lock->clone, nullptr});
    if (!lock_ban(lock, LOCK_BAN_ALL_EXCEPT, start->here))
        return text_format("the constraint cannot be updated in the CIB: %s", tool_failure());
    for (;;) {
        const char *problem = poll_local(start);

        if (problem)
            return problem;
        if (start->responds && !start->local.loading)
            break;
        if (start->responds)
            deadline = deadline_min(limit, deadline_in(IDLE_MS));
        if (!start->responds && deadline_passed(next_query)) {
            const char *failure = find_failed_start(start);

            if (failure && !str_eq(failure, old_failure))
                return explain_failed_start(start);
            next_query = deadline_in(CIB_POLL_MS);
        }
        if (!deadline_sleep(deadline, POLL_MS))
            return explain_failed_start(start);
        progress_update(&progress, start->local.loading ? start->local.loaded_bytes : -1,
                        start->local.loading_bytes);
    }
    if (start->local.keys < dataset->min_keys || start->local.keys > dataset->summary.keys)
        return text_format("Redis on %s loaded %s, but the file has %s", start->here,
                           format_keys((uint64_t)start->local.keys),
                           format_keys((uint64_t)dataset->summary.keys));
    return nullptr;
}

/*
 * Stops the election from waiting for stopped nodes. A node that was down when the others stopped
 * assumes that the last primary may still be running, and waits for it even after `force`.
 * Pacemaker has confirmed that it is stopped.
 */
static void give_up_stopped_nodes(const struct report *report)
{
    for_each_node (node, report) {
        if (node->awaited && node->presence == REPORT_SILENT)
            (void)cli_watch_request(report->resource, CLI_REQUEST_GIVE_UP, node->name);
    }
}

static bool is_promoted(const struct start *start)
{
    const struct report *report = &start->run->lock.report;

    return report->state == REPORT_HAS_PRIMARY && str_eq(report->primary, start->here) &&
           start->local.role == REDIS_ROLE_PRIMARY;
}

static const char *promote_local(struct start *start)
{
    struct restore *run = start->run;
    struct report *report = &run->lock.report;
    struct deadline deadline = deadline_in(PROMOTE_MS), force_deadline = deadline_in(FORCE_MS);
    struct progress progress = progress_start();

    do {
        const char *problem = poll_local(start);

        if (problem)
            return problem;
        progress_update(&progress, -1, -1);
        if (report_query(run->facts->resource, REPORT_NOW, deadline, report))
            continue;
        /* A server above maxmemory will not accept writes, however long this waits. */
        if (is_promoted(start) &&
            (cli_accepts_writes(report) || redis_info_is_out_of_memory(&start->local)))
            return nullptr;
        if (report->state == REPORT_HAS_PRIMARY)
            continue;
        if (deadline_passed(force_deadline))
            give_up_stopped_nodes(report);
        run->was_promotion_requested = true;
        (void)cli_watch_request(run->facts->resource, CLI_REQUEST_FORCE, start->here);
    } while (deadline_sleep(deadline, POLL_MS));
    if (is_promoted(start))
        return text_format("Redis on %s was promoted, but does not accept writes", start->here);
    return text_format("Redis on %s was not promoted", start->here);
}

/* ---- The replicas ---- */

/*
 * Relaxes the constraint so that the replicas start. The other nodes may start, but not be
 * promoted: they do not have the dataset yet. If there is no complete backup of a primary, their
 * files may be the only copy of the previous data, or be damaged, so their agents set them aside.
 */
static const char *start_replicas(struct start *start)
{
    struct restore *run = start->run;

    if ((!run->previous.path || run->may_lack_writes) && !run->lock.expression_id) {
        const char *request =
            text_format(SET_ASIDE_REQUEST "%lld", run->facts->resource, (long long)time(nullptr));

        if (set_aside_mark_done(&run->dump.server, request))
            return text_format("no file can be written in %s", run->dump.context.state_dir);
        run->lock.expression_id = request;
    }
    run->lock.bans_promotion_only = true;
    return lock_ban(&run->lock, LOCK_BAN_ALL_EXCEPT, start->here)
               ? nullptr
               : text_format("the constraint cannot be updated in the CIB: %s", tool_failure());
}

/* Returns the directory to which the node has moved its files for this restore, or NULL. */
static const char *query_set_aside_directory(const struct restore *run, const char *node)
{
    const char *prefix = text_format("%s:", run->lock.expression_id);
    cleanup_free char *value = nullptr;

    (void)attr_get(node, text_format(SET_ASIDE_ATTRIBUTE, run->facts->resource),
                   deadline_in(IDLE_MS), &value);
    return value && str_starts(value, prefix) ? text_format("%s", value + strlen(prefix)) : nullptr;
}

void restore_report_replica_files(struct restore *run, FILE *out)
{
    struct deadline deadline = deadline_in(IDLE_MS);

    if (!run->lock.expression_id)
        return;
    for (size_t i = 0; i < run->replicas.count; i++) {
        const char *node = run->replicas.item[i], *directory;

        do {
            directory = query_set_aside_directory(run, node);
        } while (!directory && lock_keep_alive(&run->lock) &&
                 deadline_sleep(deadline, CIB_POLL_MS));
        if (directory)
            fprintf(out, "Any previous data files of %s are in %s.\n", node, directory);
        else
            fprintf(out,
                    "Warning: %s did not confirm that it kept its previous data files. A full sync "
                    "overwrites them.\n",
                    node);
    }
}

enum sync_state {
    SYNC_IDLE,
    SYNC_IN_PROGRESS,
    SYNC_COMPLETE
};

/*
 * Returns the progress of a replica's full sync. A replica takes the primary's replication ID only
 * after it has loaded the primary's dataset.
 */
static enum sync_state poll_replica(const struct start *start, const char *name, int64_t offset)
{
    const struct report *report = &start->run->lock.report;
    const struct report_node *node = report_find(report, name);
    struct redis_endpoint endpoint;
    struct redis_info info = {};

    if (!node || node->presence != REPORT_PRESENT)
        return SYNC_IDLE;
    endpoint = dump_endpoint(&start->run->dump, node);
    if (dump_query_info(&endpoint, &info))
        return SYNC_IDLE;
    if (info.loading || info.sync_in_progress)
        return SYNC_IN_PROGRESS;
    if (!info.link_up)
        return start->local.rdb_saving ? SYNC_IN_PROGRESS : SYNC_IDLE;
    if (str_eq(info.replid, start->local.replid) && redis_info_offset(&info) >= offset &&
        cli_is_replicating(report, node))
        return SYNC_COMPLETE;
    return SYNC_IDLE;
}

/* Adds the replicas that lack the dataset to *missing. Returns true if one of them progresses. */
static bool poll_replicas(struct start *start, int64_t offset, struct strlist *missing)
{
    struct restore *run = start->run;
    bool is_progressing = false;

    (void)report_query(run->facts->resource, REPORT_NOW, deadline_in(IDLE_MS), &run->lock.report);
    for (size_t i = 0; i < run->replicas.count; i++) {
        enum sync_state state = poll_replica(start, run->replicas.item[i], offset);

        if (state != SYNC_COMPLETE)
            strlist_add(missing, xstrdup(run->replicas.item[i]));
        if (state == SYNC_IN_PROGRESS)
            is_progressing = true;
    }
    return is_progressing;
}

static const char *explain_sync_timeout(const struct start *start, const struct strlist *missing)
{
    if (!missing->count)
        return text_format("Redis on %s does not respond", start->here);
    return text_format("%s did not synchronize", format_list(missing));
}

/* Shows the replica that has the most left to receive or to load. */
static void show_slowest(const struct report *report, struct progress *progress)
{
    struct load_progress slowest = {};

    for_each_node (node, report) {
        const struct load_progress *own = &node->progress;

        if (own->done < own->total && own->total - own->done > slowest.total - slowest.done)
            slowest = *own;
    }
    progress_update(progress, slowest.total ? (int64_t)slowest.done : -1, (int64_t)slowest.total);
}

static const char *wait_for_replicas(struct start *start)
{
    struct progress progress = progress_begin("Waiting for the replicas to synchronize");
    struct deadline limit = deadline_in(LONGEST_MS), deadline = deadline_in(IDLE_MS);
    int64_t offset = start->local.offset;
    int64_t max_syncs = FULL_SYNCS * (int64_t)start->run->facts->node_count;

    for (;;) {
        cleanup_strlist struct strlist missing = {};
        bool is_progressing = poll_replicas(start, offset, &missing);
        const char *problem = poll_local(start);

        if (problem)
            return problem;
        if (start->local.role != REDIS_ROLE_PRIMARY)
            return text_format("Redis on %s was demoted", start->here);
        if (start->responds && !missing.count)
            return nullptr;
        if (is_progressing && start->local.full_syncs <= max_syncs)
            deadline = deadline_min(limit, deadline_in(IDLE_MS));
        if (!deadline_sleep(deadline, POLL_MS))
            return explain_sync_timeout(start, &missing);
        show_slowest(&start->run->lock.report, &progress);
    }
}

/* ---- Synchronous mode ---- */

/*
 * Adds the servers that are yet to confirm writes to *pending. Returns true if one of them is
 * writing its AOF. A server that its settings keep from confirming is not waited for.
 */
static bool poll_votes(const struct start *start, struct strlist *pending)
{
    bool is_progressing = false;

    for_each_node (node, &start->run->lock.report) {
        struct redis_endpoint endpoint = dump_endpoint(&start->run->dump, node);
        bool is_local = str_eq(node->name, start->here), is_writing;
        bool is_expected = node->vote != REPORT_VOTE_COUNTS && node->vote != REPORT_VOTE_NO_FSYNC;
        struct redis_info info = {};

        if (!is_local && !(is_expected && strlist_contains(&start->run->replicas, node->name)))
            continue;
        is_writing = !dump_query_info(&endpoint, &info) && (info.aof_rewriting || info.rdb_saving);
        if (is_expected || is_writing)
            strlist_add(pending, xstrdup(node->name));
        is_progressing |= is_writing;
    }
    return is_progressing;
}

/* All servers have the dataset by now, so nothing that happens here is a reason to roll back. */
static void wait_for_votes(const struct start *start)
{
    struct restore *run = start->run;
    struct progress progress = progress_begin("Waiting for the servers to confirm writes");
    struct deadline limit = deadline_in(LONGEST_MS), deadline = deadline_in(IDLE_MS);

    for (;;) {
        cleanup_strlist struct strlist pending = {};

        if (report_query(run->facts->resource, REPORT_NOW, deadline, &run->lock.report))
            strlist_add(&pending, xstrdup(start->here));
        else if (poll_votes(start, &pending))
            deadline = deadline_min(limit, deadline_in(IDLE_MS));
        if (!pending.count)
            return;
        if (!lock_keep_alive(&run->lock) || !deadline_sleep(deadline, POLL_MS)) {
            printf("Warning: writes are not confirmed by %s yet. See redis-ha status.\n",
                   format_list(&pending));
            return;
        }
        progress_update(&progress, -1, -1);
    }
}

/* ---- All steps ---- */

static const char *describe_writes(const struct report *report)
{
    if (!cli_accepts_writes(report))
        return ", but rejects writes because of maxmemory";
    return report->quorum_servers ? ". Writes wait until a majority has the dataset"
                                  : " and accepts writes";
}

const char *restore_start_servers(struct restore *run, const struct dataset *dataset)
{
    struct start start = {.run = run, .here = run->facts->here};
    const char *run_dir = run->dump.context.run_dir, *problem;

    run->was_promoted = false;
    /* Only the history depends on this file, so a failure does not stop the restore. */
    (void)state_file_write(run_dir, RESTORE_FILE,
                           text_format(RESTORE_PAUSED_FIELD "=%" PRId64 "\n", run->paused_ms));
    problem = load_local(&start, dataset);
    if (!problem)
        problem = promote_local(&start);
    (void)state_file_write(run_dir, RESTORE_FILE, nullptr);
    if (problem)
        return problem;
    run->was_promoted = true;
    /* Clients write from now on, and a lost SSH session is no reason to discard their writes. */
    (void)signal(SIGHUP, SIG_IGN);
    printf("%s is primary%s.\n", start.here, describe_writes(&run->lock.report));
    problem = start_replicas(&start);
    if (!problem)
        problem = wait_for_replicas(&start);
    if (!problem && run->lock.report.quorum_servers && run->replicas.count)
        wait_for_votes(&start);
    return problem;
}
