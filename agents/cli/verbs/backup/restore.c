// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha restore FILE: replaces the dataset on all nodes.
 *
 *   1. Check the cluster, copy the file, and prove that it loads. Ask the operator.
 *   2. Pause writes, and take a verified backup from the primary.
 *   3. Stop all servers, start the local one from the file, and promote it.
 *   4. Start the replicas, and confirm that they have the dataset.
 *
 * A failure in step 1 or 2 changes nothing. After a failure in step 3 or 4, the same two steps are
 * repeated with the backup from step 2.
 *
 * - Without the pause, the writes between the snapshot and the stop would be in no file.
 * - A rollback is a restore, so only one code path starts the cluster from a file, and it does not
 *   depend on what the other nodes saved.
 * - No other node can be promoted until it has the dataset. If the restored server crashes, no
 *   replica accepts writes that the rollback would discard.
 * - Without a complete backup, the agents set their files aside, since this command cannot access
 *   other nodes' disks. It asks them only after the promotion, and names the nodes that do not
 *   confirm, because a start proceeds if its query of the CIB fails.
 * - A disabled resource is enabled only during the restore, or it would serve the data that are
 *   about to be replaced. Bans and standby are never overridden.
 */
#include "agents/cli/verbs/backup/restore.h"

#include "agents/cli/render/render.h"
#include "agents/cli/support/write_pause.h"
#include "agents/cli/verbs/backup/dump_cluster.h"
#include "agents/cli/verbs/safeguards/preflight.h"
#include "agents/redis/watch/core/state_check.h"
#include "lib/base/fd.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/scratch/startable.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>

constexpr int SCHEDULER_MS = 30000;
constexpr int POLL_MS = 200;

/* ---- The cluster ---- */

/*
 * Returns the ID of a constraint that bans Redis from the node, or NULL. `role` is an XPath
 * condition on the constraint.
 */
static const char *find_ban(const struct restore *run, const char *node, const char *role)
{
    return text_own(
        cluster_status_text(run->gathered.cluster,
                            "/all/configuration/constraints/rsc_location[@rsc='%s' or @rsc='%s']"
                            "[@node='%s' and @score='-INFINITY'][%s]/@id",
                            run->facts->resource, run->facts->clone, node, role));
}

static bool cannot_start(const struct restore *run, const struct facts_node *node)
{
    return node->redis.status == PROTOCOL_STATUS_DOWN &&
           cluster_status_has(
               run->gathered.cluster,
               "/all/pacemaker-result/failures/failure[@node='%s'][@op_key='%s_start_0']",
               node->name, run->facts->resource);
}

/*
 * Returns true if the restore waits for this node. While there is a primary, a server that is
 * stopped or cannot start is not waited for.
 */
static bool must_receive_dataset(const struct restore *run, const struct facts_node *node)
{
    if (str_eq(node->name, run->facts->here) || !node->online || node->standby)
        return false;
    if (run->primary)
        return node->runs && !cannot_start(run, node);
    return node->has_redis && !find_ban(run, node->name, "not(@role) or @role='Started'");
}

static void read_cluster(struct restore *run, const char *resource)
{
    gathered_clear(&run->gathered);
    gather(resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &run->gathered);
    run->facts = run->gathered.facts[0];
    run->primary = facts_primary(run->facts);
}

/* Returns why Pacemaker would not start and promote Redis on this node, or NULL. */
static const char *find_local_obstacle(const struct restore *run)
{
    const struct facts *facts = run->facts;
    const struct facts_node *here = facts_find(run->gathered.facts[0], facts->here);
    const struct simulate_goal goal = {
        .resource = facts->resource, .node = facts->here, .promotes = true};
    const char *ban = find_ban(run, facts->here, "true()");
    cleanup_strlist struct strlist constraints = {};
    bool will_start = false;

    if (!here || !here->online)
        return "it is not online";
    if (here->standby)
        return "it is in standby";
    if (ban)
        return text_format("constraint %s forbids it", ban);
    if (simulate_find_constraints(&goal, deadline_in(SCHEDULER_MS), &will_start, &constraints))
        fprintf(stderr, "Warning: it is not known whether constraints let %s be promoted. %s\n",
                facts->here, tool_failure());
    for (size_t i = 0; i < constraints.count; i++) {
        /* lock_acquire() deals with the constraint of another restore or restart. */
        if (!str_eq(constraints.item[i], text_format("%s-restart", facts->resource)))
            return text_format("constraint %s forbids it", constraints.item[i]);
    }
    return nullptr;
}

static bool is_replicating(const struct restore *run, const struct facts_node *node)
{
    struct redis_endpoint endpoint = dump_endpoint(&run->dump, &node->redis);
    struct redis_info info = {};

    return !dump_query_info(&endpoint, &info) &&
           (info.link_up || info.sync_in_progress || info.loading);
}

/*
 * Refuses to continue if a replica cannot receive the dataset. A replica that cannot synchronize
 * would cause a rollback after clients have written to the restored dataset. A link that is only
 * being reestablished gets some time.
 */
static int check_replicas(struct restore *run)
{
    struct redis_endpoint endpoint = dump_endpoint(&run->dump, &run->primary->redis);
    struct deadline deadline = deadline_in(CLI_SETTLE_MS);
    struct redis_info info = {};

    if (dump_query_info(&endpoint, &info))
        return refuse_unchanged("the primary %s does not respond to this node", run->primary->name);
    for_each_node (node, run->facts) {
        if (node == run->primary || !strlist_contains(&run->replicas, node->name))
            continue;
        while (!is_replicating(run, node)) {
            if (!deadline_sleep(deadline, POLL_MS))
                return cli_refuse("replica %s is unreachable or its replication link is down, so "
                                  "it would not receive the backup. Nothing was changed.\n"
                                  "Fix that, or leave the node out and run the restore again:\n"
                                  "%s node standby %s",
                                  node->name, for_default_tool("pcs", "crm"),
                                  shell_quoted(node->name));
        }
    }
    return CLI_DONE;
}

/* Verifies that the restore can finish, and determines the replicas. Returns an exit code. */
static int check_cluster(struct restore *run, unsigned preflight_flags)
{
    const struct change change = {.restarted = CHANGE_ANY_NODE, .promoted = run->facts->here};
    const struct facts *facts = run->facts;
    const char *obstacle;

    if (!run->gathered.cluster)
        return refuse_unchanged("%s", facts_pacemaker_problem(facts));
    if (!facts->quorate)
        return refuse_unchanged("this node has no quorum");
    if (!facts->managed)
        return refuse_unchanged("Redis is currently not managed by Pacemaker; see redis-ha status");
    if (*facts->upstream)
        return refuse_unchanged("this cluster is a standby of %s; run redis-ha take-over first",
                                facts->upstream);
    strlist_clear(&run->replicas);
    for_each_node (node, facts) {
        if (node->unclean)
            return refuse_unchanged("%s has not been fenced; see redis-ha status", node->name);
        if (must_receive_dataset(run, node))
            strlist_add(&run->replicas, xstrdup(node->name));
    }
    obstacle = find_local_obstacle(run);
    if (obstacle)
        return refuse_unchanged("%s cannot become primary, because %s. Change that, or run the "
                                "restore on another node",
                                facts->here, obstacle);
    obstacle = startable_find_obstacle(&run->dump, facts->here,
                                       facts_find(run->gathered.facts[0], facts->here)->runs);
    if (obstacle)
        return refuse_unchanged("Redis would not start on %s: %s. Fix that, or run the restore on "
                                "another node",
                                facts->here, obstacle);
    dump_locate_servers(&run->dump, run->gathered.facts[0]);
    if (run->primary && check_replicas(run) != CLI_DONE)
        return CLI_NOT_DONE;
    if (run->is_forced)
        preflight_flags |= PREFLIGHT_FORCED;
    if (!preflight_allows(facts->resource, &change, preflight_flags))
        return cli_refuse("a restore would make the problem above worse. No server was stopped, "
                          "and nothing was changed.\nWith --force the file is restored anyway.");
    return CLI_DONE;
}

static int set_target_role(const char *id, const char *role)
{
    return run_pacemaker_tool((const char *const[]){"crm_resource", "--resource", id, "--meta",
                                                    "--set-parameter", "target-role",
                                                    "--parameter-value", role, "--force", nullptr});
}

/*
 * Removes the resource's target-role, and overrides one that comes from elsewhere, such as the
 * defaults. The constraint keeps the servers stopped while the resource is being enabled.
 */
static const char *enable_resource(const struct restore *run)
{
    const char *id = run->facts->resource, *clone = run->facts->clone;
    const char *const levels[] = {clone, id};
    int rc = cib_delete_meta(id, "target-role", deadline_in(CLI_PACEMAKER_MS));

    for (size_t i = 0; !rc; i++) {
        bool is_disabled;

        if (cib_is_disabled(id, deadline_in(CLI_PACEMAKER_MS), &is_disabled))
            break;
        if (!is_disabled)
            return nullptr;
        if (i == ARRAY_SIZE(levels))
            return text_format("%s cannot be enabled: its target-role remains Stopped", clone);
        rc = set_target_role(levels[i], "Started");
    }
    return text_format("%s cannot be enabled: %s", clone, tool_failure());
}

static void disable_resource(const struct restore *run)
{
    if (cib_delete_meta(run->facts->resource, "target-role", deadline_in(CLI_PACEMAKER_MS)) ||
        set_target_role(run->facts->clone, "Stopped"))
        fprintf(stderr, "Warning: %s could not be disabled again: %s.\n", run->facts->clone,
                tool_failure());
}

/* ---- Step 1: the file and the confirmation ---- */

/* The scratch server may not run, and does not have the settings of the other nodes. */
static const char *find_missing_databases(const struct restore *run)
{
    int64_t last = run->backup.summary.last_database;

    for_each_node (node, run->facts) {
        const char *setting = facts_selfcheck(node)->databases;
        int64_t count;

        if (!restore_includes(run, node) || !setting || parse_int64(setting, 1, INT32_MAX, &count))
            continue;
        if (count <= last)
            return text_format("it has keys in database %lld, but redis.conf on %s has `databases "
                               "%s`",
                               (long long)last, node->name, setting);
    }
    return nullptr;
}

static int prove_file_loads(struct restore *run)
{
    const char *problem = restore_stage_backup(run);

    if (!problem) {
        gather_selfchecks(run->gathered.facts[0]);
        problem = find_missing_databases(run);
    }
    if (problem)
        return refuse_unchanged("%s cannot be restored: %s", run->source, problem);
    if (!run->is_converted)
        run->scratch = scratch_load(&run->dump, run->staging_dir, &run->backup.summary);
    if (!lock_keep_alive(&run->lock))
        return refuse_unchanged(DUMP_INTERRUPTED);
    if (run->scratch.outcome == SCRATCH_FAILED)
        return cli_refuse("Redis cannot load %s with the settings in %s. Nothing was changed.\n"
                          "Redis reported: %s",
                          run->source, run->dump.server.config, run->scratch.reason);
    if (run->scratch.outcome == SCRATCH_LOADED)
        run->backup.min_keys = MIN(run->backup.min_keys, run->scratch.keys);
    return CLI_DONE;
}

static void describe_backup(const struct restore *run)
{
    const struct rdb_summary *summary = &run->backup.summary;
    const struct scratch_result *scratch = &run->scratch;

    printf("Backup:   %s, saved at %s\n", format_keys((uint64_t)summary->keys),
           summary->saved_s ? format_utc((uint64_t)summary->saved_s) : "an unknown time");
    if (scratch->outcome != SCRATCH_LOADED) {
        printf("Warning:  It is not verified that Redis can load the file: %s.\n", scratch->reason);
        return;
    }
    if (scratch->keys < summary->keys)
        printf("Note:     %s will remain, because the others have expired.\n",
               format_keys((uint64_t)scratch->keys));
}

static void describe_cluster(const struct restore *run)
{
    const struct facts_node *here = facts_find(run->gathered.facts[0], run->facts->here);
    bool has_primary = run->primary;

    if (!has_primary)
        puts("Current:  There is no primary. The existing data files will be kept.");
    for_each_node (node, run->facts) {
        struct redis_endpoint endpoint = dump_endpoint(&run->dump, &node->redis);
        bool is_shown = has_primary ? node == run->primary : node->runs;
        struct redis_info info = {};

        if (is_shown && dump_query_info(&endpoint, &info) == 0 && !info.loading)
            printf("Current:  %s on %s\n", format_keys((uint64_t)info.keys), node->name);
        else if (is_shown)
            printf("Current:  an unknown number of keys on %s\n", node->name);
        if (node->has_redis && !restore_includes(run, node))
            printf("Note:     Redis is down on %s. Its data will be overwritten when it rejoins.\n",
                   node->name);
    }
    if (has_primary && cannot_start(run, here))
        printf("Warning:  Redis failed to start on this node: %s\n"
               "          Unless its data files are the cause, run the restore on another node.\n",
               here->redis_failure.reason);
    if (run->facts->disabled)
        printf("Note:     %s is disabled. The restore will enable it.\n", run->facts->clone);
}

static int ask_for_confirmation(const struct restore *run)
{
    putchar('\n');
    describe_backup(run);
    if (restore_check_memory(run) != CLI_DONE)
        return CLI_NOT_DONE;
    describe_cluster(run);
    printf("This replaces the dataset of %s on all nodes. All writes since the backup are lost.\n",
           run->facts->resource);
    return cli_confirm("restore");
}

/* ---- Step 2: the backup for a rollback ---- */

/*
 * Backs up the primary's current dataset. The backup is complete if the same primary has had its
 * writes paused all the time.
 */
static const char *back_up_primary(struct restore *run, struct write_pause **pause)
{
    struct redis_endpoint endpoint = dump_endpoint(&run->dump, &run->primary->redis);
    struct redis_info before = {}, after = {};
    const char *name = run->primary->name, *problem;

    printf("Pausing writes on %s to back up the current dataset.\n", name);
    run->paused_ms = clock_ms();
    *pause = write_pause_open(&endpoint, false);
    if (!*pause || dump_query_info(&endpoint, &before))
        return text_format("%s does not respond, or refuses to pause writes", name);
    problem = restore_download_previous(run);
    if (problem)
        return problem;
    /* These saves only let the cluster recover by itself if this command is killed. */
    problem = restore_save_volatile_servers(run);
    if (problem)
        printf("Warning: %s.\n", problem);
    if (dump_query_info(&endpoint, &after) || after.role != REDIS_ROLE_PRIMARY ||
        !str_eq(after.replid, before.replid))
        return text_format("%s failed or was demoted during the backup", name);
    if (!write_pause_is_intact(*pause) || after.keys != run->previous.summary.keys)
        return text_format("writes on %s did not stay paused, so the backup may be incomplete",
                           name);
    return nullptr;
}

static const char *secure_current_data(struct restore *run, struct write_pause **pause)
{
    const char *problem = restore_make_kept_dir(run);

    if (problem)
        return problem;
    problem = run->primary ? back_up_primary(run, pause) : restore_save_volatile_servers(run);
    if (problem)
        return problem;
    return lock_keep_alive(&run->lock) ? nullptr : DUMP_INTERRUPTED;
}

/* ---- Steps 3 and 4, and their rollback ---- */

static void report_kept_files(struct restore *run, FILE *out)
{
    const char *here = run->facts->here;

    if (run->previous.path)
        fprintf(out, "The previous dataset (%s) was saved to %s on %s.\n",
                format_keys((uint64_t)run->previous.summary.keys), run->previous.path, here);
    if (run->may_lack_writes)
        fprintf(out,
                "Warning: that file may lack the last writes, because it is not confirmed that "
                "they stayed paused.\nIf persistence is on, the data files of %s have them.\n",
                run->primary->name);
    if (!run->previous.path || run->may_lack_writes)
        fprintf(out, "Any previous data files of %s are in %s.\n", here, run->kept_dir);
    restore_report_replica_files(run, out);
}

static void stop_pausing(struct restore *run, struct write_pause **pause)
{
    if (write_pause_close(pause))
        run->may_lack_writes = true;
}

/*
 * Prints the command that promotes another node. No new epoch has begun, so the other nodes can
 * continue with the files that they saved. They wait for this node, however, and only a running
 * redis-watch can make them stop waiting.
 */
static void advise_promoting_another_node(const struct restore *run)
{
    const char *here = run->facts->here, *other = run->primary->name;

    if (str_eq(other, here))
        other = run->replicas.item[0];
    fprintf(stderr,
            "The other nodes start from their own files, which were not replaced, but they wait "
            "for %s.\nTo serve the previous dataset without it, run this on %s:\n"
            "redis-ha force-promote %s --resource %s\n",
            here, other, shell_quoted(other), shell_quoted(run->facts->resource));
}

static void roll_back_to_previous(struct restore *run, struct write_pause **pause)
{
    bool accepted_writes = run->was_promoted;
    const char *problem;

    if (accepted_writes)
        run->paused_ms = clock_ms();
    problem = restore_stop_servers(run);
    stop_pausing(run, pause);
    run->was_promoted = false;
    if (!problem)
        problem = restore_install_previous(run);
    if (!problem)
        problem = restore_start_servers(run, &run->previous);
    fflush(stdout);
    if (!problem)
        fputs("Rolled back: the cluster serves the previous dataset.\n", stderr);
    else if (run->was_promoted)
        fprintf(stderr, "Rolled back: %s was promoted with the previous dataset, but %s.\n",
                run->facts->here, problem);
    else
        fprintf(stderr, "The rollback failed: %s.\n", problem);
    if (accepted_writes)
        fprintf(stderr, "Writes that were made to the restored dataset were discarded.\n");
    report_kept_files(run, stderr);
    if (problem && !run->was_promotion_requested && run->replicas.count)
        advise_promoting_another_node(run);
    else if (problem)
        fprintf(stderr,
                "Check redis-ha status. If the previous dataset is not served, run:\n"
                "redis-ha restore %s\n",
                shell_quoted(run->previous.path));
}

/*
 * Puts the previous data files back, if that is safe. Without a backup of a primary, the old files
 * can go back only until a new epoch may have begun. After that a full sync would overwrite them,
 * so they are safer where they are.
 */
static void roll_back_to_old_files(struct restore *run)
{
    const char *problem;

    if (run->was_promoted) {
        fprintf(stderr,
                "%s was promoted with the restored dataset, but replication is not confirmed.\n"
                "There was no primary before, so there is no dataset to roll back to.\n",
                run->facts->here);
        report_kept_files(run, stderr);
        return;
    }
    problem = restore_stop_servers(run);
    if (!problem && run->was_promotion_requested)
        problem = "the promotion had already been requested";
    if (!problem)
        problem = restore_reinstall_old_files(run);
    if (run->facts->disabled)
        disable_resource(run);
    fflush(stdout);
    if (!problem) {
        fputs("Rolled back: the previous data files are in place again.\n", stderr);
        return;
    }
    fprintf(stderr, "The previous data files were not put back: %s.\n", problem);
    report_kept_files(run, stderr);
}

static const char *activate_backup(struct restore *run, struct write_pause **pause)
{
    const char *problem = restore_stop_servers(run);

    if (problem)
        return problem;
    stop_pausing(run, pause);
    problem = restore_install_backup(run);
    if (!problem && run->facts->disabled)
        problem = enable_resource(run);
    if (problem)
        return problem;
    return restore_start_servers(run, &run->backup);
}

static void report_success(struct restore *run)
{
    const char *here = run->facts->here;

    if (run->replicas.count)
        printf("Restore complete: %s serves the backup, and it is replicated to %s.\n", here,
               format_list(&run->replicas));
    else
        printf("Restore complete: %s serves the backup. No replica is running.\n", here);
    restore_report_memory(run);
    report_kept_files(run, stdout);
}

static int replace_dataset(struct restore *run)
{
    struct write_pause *pause = nullptr;
    const char *problem = secure_current_data(run, &pause);

    if (problem) {
        (void)write_pause_close(&pause);
        restore_discard_previous(run);
        return refuse_unchanged("the current dataset cannot be backed up: %s", problem);
    }
    /* This is printed now, because the operator needs it if the command is killed. */
    if (run->previous.path)
        report_kept_files(run, stdout);
    else
        printf("The data files of %s will be moved to %s.\n", run->facts->here, run->kept_dir);
    problem = activate_backup(run, &pause);
    if (!problem) {
        report_success(run);
        return CLI_DONE;
    }
    fflush(stdout);
    fprintf(stderr, "Restore failed: %s.\n", problem);
    run->lock.ignores_signals = true;
    if (run->previous.path)
        roll_back_to_previous(run, &pause);
    else
        roll_back_to_old_files(run);
    return CLI_FAILED;
}

/* ---- The command ---- */

/* Performs the restore. The cluster is read again, because the confirmation can take minutes. */
static int run_confirmed(struct restore *run)
{
    const char *resource = text_format("%s", run->facts->resource);
    bool had_primary = run->primary, was_disabled = run->facts->disabled;
    int rc;

    read_cluster(run, resource);
    rc = check_cluster(run, PREFLIGHT_REPEATED);
    if (rc)
        return rc;
    if (had_primary != (run->primary != nullptr) || was_disabled != run->facts->disabled)
        return refuse_unchanged("the state of the cluster has changed; run the command again");
    rc = lock_acquire(&run->lock, run->facts);
    if (rc)
        return rc;
    rc = replace_dataset(run);
    lock_release(&run->lock);
    if (rc != CLI_NOT_DONE)
        (void)cli_print_state(resource, CLI_SETTLE_MS);
    return rc;
}

static int run_restore(struct restore *run)
{
    const struct redis_server *server = &run->dump.server;
    const char *lock_path = text_format("%s/restore.lock", run->dump.context.state_dir);
    cleanup_close int lock_fd = open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const char *unusable;
    int rc;

    if (lock_fd < 0 || flock(lock_fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? cli_refuse("another restore is running on this node.")
                                    : cli_refuse("%s: %s", lock_path, strerror(errno));
    if (!server->conf || server->auth_problem)
        return refuse_unchanged("%s", server->conf ? server->auth_problem : server->conf_problem);
    unusable = text_own(redis_find_unusable_state(&run->dump.context));
    if (unusable) {
        (void)finding_parse_reason(unusable, nullptr, &unusable);
        return refuse_unchanged("%s; see redis-ha status", unusable);
    }
    rc = check_cluster(run, 0);
    if (rc)
        return rc;
    catch_interrupts();
    rc = prove_file_loads(run);
    if (!rc)
        rc = ask_for_confirmation(run);
    if (!rc)
        rc = run_confirmed(run);
    restore_remove_temporary_files(run);
    return rc;
}

int cli_restore(const struct cli_args *args)
{
    struct restore run = {.source = args->operand,
                          .is_forced = strlist_lookup(&args->options, "force")};
    int rc;

    if (!args->operand)
        return cli_refuse("specify the file to restore.");
    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    run.dump.should_continue = lock_keep_alive_callback;
    run.dump.data = &run.lock;
    read_cluster(&run, args->resource);
    rc = dump_open_gathered(&run.dump, &run.gathered);
    if (!rc)
        rc = run_restore(&run);
    redis_server_close(&run.dump.server);
    strlist_clear(&run.replicas);
    gathered_clear(&run.gathered);
    return rc;
}
