// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The directory of `redis-ha backup`: file names, the unfinished file, and retention. Another user
 * may own the directory, and other nodes and clusters may write to it at the same time.
 */
#ifndef RHA_CLI_VERBS_BACKUP_BACKUP_DIR_H
#define RHA_CLI_VERBS_BACKUP_BACKUP_DIR_H

#include "agents/cli/facts/facts.h"
#include "lib/ha/scratch/dump.h"

struct backup_dir {
    int fd;
    int file;         /* The new backup. */
    const char *name; /* Its name, once it is published. */
    /* The remaining fields are private. */
    const char *prefix, *suffix; /* All of this resource's backups begin and end with these. */
    const char *work_name;       /* The private subdirectory with the unfinished file. */
    int work;
};

/*
 * Opens or creates the directory, and creates the empty file. The caller must hold this node's
 * backup lock, and calls backup_dir_close() in any case. Returns NULL or the problem.
 */
const char *backup_dir_open(struct backup_dir *dir, const char *path, const struct facts *facts);

/*
 * Gives the file its name, durably and with mode 0600. With `is_rebuilt`, that is one which
 * retention neither counts nor deletes. Returns 0 or -errno.
 */
[[nodiscard]] int backup_dir_publish(struct backup_dir *dir, const struct rdb_summary *summary,
                                     bool is_rebuilt);

struct retention {
    size_t deleted;
    size_t spared; /* Old backups that remain because the newer ones are much smaller. */
    size_t failed; /* Old backups that could not be deleted. */
};

/*
 * Deletes each backup of this resource that has `keep` newer ones with at least half its keys and
 * half its size. The published file is never deleted.
 */
struct retention backup_dir_prune(const struct backup_dir *dir, size_t keep);

/* Removes the file unless it was published. */
void backup_dir_close(struct backup_dir *dir);

#endif
