// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha backup DIR: downloads the dataset as a replica would, so no server stops. The file gets
 * its name only after it has been verified and synced. Old backups are deleted last.
 *
 * Every server runs the timer. Electing one node would need a mechanism that can fail, and would
 * leave the only copies there. A backup belongs to root even in another user's directory, because
 * that user must not get the data.
 */
#include "agents/cli/verbs/safeguards/maintenance_lock.h"

#include "agents/cli/verbs/backup/backup_dir.h"
#include "agents/cli/verbs/backup/backup_until.h"
#include "agents/cli/verbs/backup/dump_cluster.h"
#include "lib/base/fd.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

constexpr int KEEP_MAX = 100000;

struct backup {
    const char *path;
    int64_t keep;        /* The value of --keep, or 0 to delete nothing. */
    struct aof_cut *cut; /* NULL without --until. */
    const struct facts *facts;
    struct dump dump;
    struct backup_dir dir;
    struct rdb_summary summary;
};

/* Returns a connected replica, preferably the local one, or NULL if there is none. */
static const struct facts_node *find_replica(const struct facts *facts)
{
    const struct facts_node *best = nullptr;

    for_each_node (node, facts) {
        bool is_usable =
            node != facts_primary(facts) && facts_is_replicating(node) && *node->redis.host;

        if (node->redis.comparison.has_rejected_writes)
            continue;
        if (is_usable && (!best || str_eq(node->name, facts->here)))
            best = node;
    }
    return best;
}

/* Returns NULL or the problem. *is_final is set if another source would not help. */
static const char *copy_from(struct backup *backup, const struct facts_node *source, bool *is_final)
{
    int fd = backup->dir.file;
    const char *problem;

    if (ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0) {
        *is_final = true;
        return text_format("the file cannot be written: %s", strerror(errno));
    }
    problem = dump_download(&backup->dump, &source->redis, fd, is_final);
    if (!problem)
        problem = dump_verify(&backup->dump, fd, &backup->summary);
    if (!backup->dump.should_continue(backup->dump.data))
        *is_final = true;
    return problem;
}

/* Copies the dataset from a replica. The primary is only the fallback, because a snapshot forks. */
static const char *copy_dataset(struct backup *backup)
{
    const struct facts_node *replica = find_replica(backup->facts);
    const struct facts_node *primary = facts_primary(backup->facts);
    bool is_final = false;

    if (replica) {
        int64_t lag = facts_lag_bytes(backup->facts, replica);
        const char *problem;

        printf("Source: replica %s, replication lag %s.\n", replica->name,
               lag < 0 ? "unknown" : format_bytes(lag));
        problem = copy_from(backup, replica, &is_final);
        if (!problem || is_final || !primary)
            return problem;
        printf("Source: primary %s, because %s.\n", primary->name, problem);
    } else {
        printf("Source: primary %s, because no replica is connected.\n", primary->name);
    }
    return copy_from(backup, primary, &is_final);
}

/* The file is named after the moment that it shows, and not after the time of the conversion. */
static const char *rebuild_dataset(struct backup *backup)
{
    const struct aof_cut *cut = backup->cut;
    const char *problem = until_write(&backup->dump, backup->facts, backup->cut, backup->dir.file);

    if (!problem)
        problem = dump_verify(&backup->dump, backup->dir.file, &backup->summary);
    if (cut->until_s || cut->position.time_s)
        backup->summary.saved_s = cut->until_s ? cut->until_s : cut->position.time_s;
    return problem;
}

static void print_backup(const struct backup *backup)
{
    const struct rdb_summary *summary = &backup->summary;

    printf("Verified backup of %s (%s) as of %s:\n%s/%s\n", format_keys((uint64_t)summary->keys),
           format_bytes(summary->size), format_utc((uint64_t)summary->saved_s), backup->path,
           backup->dir.name);
    fflush(stdout);
}

/*
 * Records the time of the backup for `status --all` and the metrics. Every node gets the attribute,
 * because the removal of a node deletes its attributes. Returns NULL or the problem.
 */
static const char *record_backup(const struct backup *backup)
{
    const struct facts *facts = backup->facts;
    const char *name = text_format("%s-backup", facts->resource);
    const char *value = text_format("%" PRId64, backup->summary.saved_s);

    if (facts_ring_is_stalled(facts))
        return "Corosync is stalled";
    for_each_node (node, facts) {
        bool is_member = facts->pacemaker == FACTS_RESPONDED ? node->in_cib : node->in_report;

        if (is_member && attr_set_permanent(node->name, name, value, deadline_in(CLI_PACEMAKER_MS)))
            return tool_failure();
    }
    return nullptr;
}

static void delete_old_backups(const struct backup *backup)
{
    struct retention result = backup_dir_prune(&backup->dir, (size_t)backup->keep);

    printf("Old backups deleted: %zu.\n", result.deleted);
    fflush(stdout);
    if (result.spared)
        fprintf(stderr,
                "Warning: old backups kept because newer ones are empty or much smaller: %zu.\n"
                "If the dataset was meant to shrink, delete them manually.\n",
                result.spared);
    if (result.failed)
        fprintf(stderr, "Warning: old backups that could not be deleted: %zu.\n", result.failed);
}

static int write_backup(struct backup *backup)
{
    const char *problem = backup_dir_open(&backup->dir, backup->path, backup->facts);
    int rc;

    if (!problem)
        problem = backup->cut ? rebuild_dataset(backup) : copy_dataset(backup);
    if (problem)
        return cli_refuse("%s. No backup was written or deleted.", problem);
    if (!backup->summary.saved_s)
        backup->summary.saved_s = time(nullptr);
    rc = backup_dir_publish(&backup->dir, &backup->summary, backup->cut);
    if (rc)
        return cli_refuse("%s/%s: %s. No backup was deleted.", backup->path, backup->dir.name,
                          strerror(-rc));
    print_backup(backup);
    /* It must not count as a recent backup. */
    if (backup->cut) {
        until_describe(backup->facts, backup->cut);
        return CLI_DONE;
    }
    problem = record_backup(backup);
    if (problem)
        fprintf(stderr, "Warning: the time of this backup could not be recorded in the CIB: %s.\n",
                problem);
    if (backup->keep)
        delete_old_backups(backup);
    return CLI_DONE;
}

static int run_backup(struct backup *backup)
{
    const char *state_dir = backup->dump.context.state_dir;
    cleanup_close int lock = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? cli_refuse("another backup is running on this node.")
                                    : cli_refuse("%s: %s", state_dir, strerror(errno));
    if (!backup->cut && !facts_primary(backup->facts) && !find_replica(backup->facts))
        return cli_refuse("there is no primary and no connected replica. See redis-ha status.");
    catch_interrupts();
    rc = write_backup(backup);
    backup_dir_close(&backup->dir);
    return rc;
}

int cli_backup(const struct cli_args *args)
{
    const char *keep = strlist_lookup(&args->options, "keep");
    const char *until = strlist_lookup(&args->options, "until");
    struct aof_cut cut = {};
    const char *problem = until ? until_parse(until, &cut) : nullptr;
    cleanup_gathered struct gathered gathered = {};
    struct maintenance_lock unused_lock = {}; /* It is never acquired, and only reports signals. */
    struct backup backup = {
        .path = args->operand,
        .cut = until ? &cut : nullptr,
        .dump = {.should_continue = lock_keep_alive_callback, .data = &unused_lock}};
    int rc;

    if (!args->operand)
        return cli_refuse("specify the directory for the backup.");
    if (geteuid() != 0)
        return cli_refuse("run this command as root.");
    if (keep && parse_int64(keep, 1, KEEP_MAX, &backup.keep) < 0)
        return cli_refuse("--keep %s: expected the number of backups to keep.", keep);
    if (problem)
        return cli_refuse("--until %s: %s.", shell_quoted(until), problem);
    if (until && keep)
        return cli_refuse("--until deletes no backup, so it cannot be combined with --keep.");
    gather(args->resource, GATHER_WATCH_MS, CLI_PACEMAKER_MS, &gathered);
    backup.facts = gathered.facts[0];
    rc = dump_open_gathered(&backup.dump, &gathered);
    if (!rc) {
        dump_locate_servers(&backup.dump, gathered.facts[0]);
        rc = run_backup(&backup);
    }
    redis_server_close(&backup.dump.server);
    return rc;
}
