// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state and the steps of `redis-ha restore`. restore.c has their order.
 *
 * A step returns NULL on success and otherwise the problem, which need not be freed.
 */
#ifndef RHA_CLI_VERBS_BACKUP_RESTORE_H
#define RHA_CLI_VERBS_BACKUP_RESTORE_H

#include "agents/cli/verbs/safeguards/maintenance_lock.h"
#include "lib/ha/scratch/scratch.h"

/* An RDB file in the data directory that the cluster can be started from. */
struct dataset {
    const char *path;
    struct rdb_summary summary;
    int64_t min_keys; /* A server that has loaded the file has at least this many keys. */
};

struct restore {
    bool is_forced;     /* --force */
    const char *source; /* The file that the operator named. */
    struct dump dump;
    struct maintenance_lock lock;
    struct gathered gathered;
    const struct facts *facts;        /* The cluster before anything was stopped. */
    const struct facts_node *primary; /* The primary at that time; NULL if there was none. */
    struct strlist replicas;          /* The other nodes that must receive the dataset. */
    struct scratch_result scratch;
    bool is_converted;       /* `source` is an AOF, so `scratch` is the result of its conversion. */
    struct dataset backup;   /* The private copy of `source`. */
    struct dataset previous; /* The backup of the primary; its path is NULL if there is none. */
    const char *staging_dir; /* It holds the private copy and is removed at the end. */
    const char *kept_dir;    /* It holds the previous dataset, and remains. */
    int64_t paused_ms;       /* The clock_ms() since which clients cannot write, or 0 if unknown. */
    bool was_promotion_requested;
    bool was_promoted;
    bool may_lack_writes; /* The primary may have accepted writes that `previous` lacks. */
};

/* ---- restore_memory.c ---- */

/*
 * Warns about each node whose maxmemory the verified backup exceeds, and then refuses to continue
 * without --force. The self-checks must have been gathered. Returns an exit code.
 */
int restore_check_memory(const struct restore *run);
/* Prints a warning if the restored server has evicted keys or rejects writes. */
void restore_report_memory(const struct restore *run);

/* ---- restore_files.c ---- */

/* Leaves the source's whole dataset in the staging directory, as a verified RDB file. */
const char *restore_stage_backup(struct restore *run);
/* Creates the directory for the previous dataset. */
const char *restore_make_kept_dir(struct restore *run);
/* Downloads the primary's dataset into that directory and verifies it. */
const char *restore_download_previous(struct restore *run);
/* Deletes that download, because the restore was refused. */
void restore_discard_previous(struct restore *run);

/* These three require that the local server is stopped. They keep the files that they replace. */
const char *restore_install_backup(const struct restore *run);
const char *restore_install_previous(const struct restore *run);
const char *restore_reinstall_old_files(const struct restore *run);
#define RESTORE_FAILED_DIR "failed-restore" /* The last two move files to this subdirectory. */

/* Removes the staging directory, and the other directories if they are empty. */
void restore_remove_temporary_files(const struct restore *run);

/* ---- restore_servers.c ---- */

/* Returns true if the node is to receive the dataset. */
bool restore_includes(const struct restore *run, const struct facts_node *node);
/* Has running servers write an RDB file if they are configured to keep data in memory only. */
const char *restore_save_volatile_servers(struct restore *run);
/* Stops Redis on all nodes. */
const char *restore_stop_servers(struct restore *run);
/*
 * Starts the local server from the installed dataset, promotes it, and starts the replicas. It
 * succeeds once all of them are confirmed to have that dataset.
 */
const char *restore_start_servers(struct restore *run, const struct dataset *dataset);
/*
 * Prints where each replica moved its files, if it was asked to. This waits for their replies, so
 * that the request is not withdrawn before they have seen it.
 */
void restore_report_replica_files(struct restore *run, FILE *out);

#endif
