// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Proves that an RDB file loads, by starting a scratch server with the real redis.conf and modules.
 * The server runs as Redis's user, with no TCP port, pidfile, log file, replication or persistence.
 * It is killed afterwards, and also if this process dies.
 */
#ifndef RHA_LIB_HA_SCRATCH_SCRATCH_H
#define RHA_LIB_HA_SCRATCH_SCRATCH_H

#include "lib/ha/scratch/dump.h"

#define SCRATCH_RDB    "dump.rdb"
#define SCRATCH_AOF    "scratch.aof"
#define SCRATCH_SOCKET "socket"

enum scratch_outcome {
    SCRATCH_LOADED,
    SCRATCH_FAILED,
    SCRATCH_NOT_VERIFIED, /* The test could not be carried out, usually for lack of memory. */
};

struct scratch_result {
    enum scratch_outcome outcome;
    const char *reason;  /* Why the outcome is not SCRATCH_LOADED. It need not be freed. */
    int64_t keys;        /* The keys that were loaded and have not expired. */
    int64_t memory;      /* The bytes that then counted towards maxmemory. */
    int64_t load_errors; /* The commands of an append-only file that the server has rejected. */
};

/* `directory` belongs to Redis's user and contains only SCRATCH_RDB, which `summary` describes. */
struct scratch_result scratch_load(const struct dump *dump, const char *directory,
                                   const struct rdb_summary *summary);

/*
 * `directory` has SCRATCH_AOF instead, whose first snapshot `base` describes. The server loads
 * that, and saves it as SCRATCH_RDB. `has_data` is false if the AOF is empty.
 */
struct scratch_result scratch_convert(const struct dump *dump, const char *directory,
                                      const struct rdb_summary *base, bool has_data);

/* Opens that file as Redis's user, for reading. Returns a descriptor or -errno. */
[[nodiscard]] int scratch_open_result(const struct dump *dump, const char *directory);

/* What Redis has made of its files. A list is empty if the scratch server did not show it. */
struct scratch_config {
    bool has_started;        /* Redis has accepted the files, even if the agent would not. */
    struct strlist command;  /* The command line, whose options override the files. */
    struct strlist info;     /* The reply to INFO. */
    struct strlist users;    /* The reply to ACL LIST. */
    struct strlist settings; /* The reply to CONFIG GET, as names and values in turn. */
};

void scratch_config_clear(struct scratch_config *config);
#define cleanup_scratch_config __attribute__((cleanup(scratch_config_clear)))

/*
 * Starts a scratch server in an empty temporary directory, to see whether Redis accepts redis.conf,
 * the credentials and the commands that the agent and replicas need. Takes two seconds at most, and
 * prints nothing. It fills *config, which must be zeroed, and which the caller clears.
 */
struct scratch_result scratch_test_config(const struct dump *dump, struct scratch_config *config);
/* Does that up to three times, because the server may be too slow on a busy machine. */
struct scratch_result scratch_try_config(const struct dump *dump, struct scratch_config *config);

/*
 * Works likewise, but has the server load an append-only file with a transaction of ordinary
 * writes. `load_errors` is valid if the outcome is SCRATCH_LOADED.
 */
struct scratch_result scratch_test_replay(const struct dump *dump);

/*
 * Creates an empty directory for `purpose` in the data directory, and sets *path even on failure.
 * Returns NULL, or the problem, such as that fewer than `size` bytes are free. Neither is freed.
 */
const char *scratch_make_directory(const struct dump *dump, const char *purpose, int64_t size,
                                   const char **path);
/*
 * Creates a directory of root's in /tmp, for copies of the configuration that a scratch server is
 * to read. Returns NULL and sets *path, or returns the problem. Neither is freed.
 */
const char *scratch_make_trial_directory(const char **path);
/* Removes a directory as Redis's user, with any files that a module has created there. */
void scratch_remove_directory(const struct redis_server *server, const char *directory);

#endif
