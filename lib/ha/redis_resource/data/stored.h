// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines how recent the data files on this node are, in wall-clock time. The result decides
 * which file a server loads, and shows the operator what each node has after a full outage.
 *
 * `settings` are KEY=VALUE pairs that locate the files, as from redis_data_configured().
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_STORED_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_STORED_H

#include "lib/base/strlist.h"
#include "lib/ha/protocol/protocol.h"
#include "lib/ocf/ocf.h"

struct redis_server;

/* The file that takes the writes during a first rewrite. The argument is `appendfilename`. */
#define REDIS_TEMPORARY_AOF "temp-%s.incr"

/*
 * These return the time up to which the append-only files or the RDB file contain every write, in
 * milliseconds since the Unix epoch, or 0 if there is no such file.
 */
uint64_t redis_stored_in_aof(const struct redis_server *server, const struct strlist *settings);
uint64_t redis_stored_in_rdb(const struct redis_server *server, const struct strlist *settings);

/* Returns the path of the manifest of the append-only files. The caller frees it. */
char *redis_stored_manifest(const struct strlist *settings);

/* The extent of the append-only files. All fields are 0 if there are none. */
struct redis_extent {
    uint64_t base; /* Sequence number of the base file. */
    uint64_t last; /* Sequence number of the last file in the manifest. */
    uint64_t size; /* Total size in bytes. */
};

/* Measures the append-only files. This blocks until they have been flushed to disk. */
struct redis_extent redis_stored_extent(const struct redis_server *server,
                                        const struct strlist *settings);

/* The condition of the data files just before the server was started and began to modify them. */
struct redis_stored {
    bool is_recorded; /* True if the state file exists and is valid. */
    uint64_t until_s; /* The files contain every write up to this time; 0 if there are none. */
    enum protocol_files files;
    bool from_aof;      /* True if the server loads the append-only files. */
    bool from_shutdown; /* It loads an RDB file with the same data, and then enables the AOF. */
    bool skips_aof;     /* It loads empty files in their place. See aof_skip.h. */
    bool follows_boot;  /* The node has written no watermark since it booted. */
    /* These are as in struct info_snapshot. */
    struct quorum_position watermark;
    bool has_loaded_watermark, has_retracted;
    uint64_t damaged; /* The number in SET_ASIDE_DAMAGED_NAME if that directory exists, or 0. */
};

/*
 * Saves the condition of the data files, and of the settings, with which the server is about to
 * start. For a server that the agent did not start, redis_stored_load() returns all zeros.
 */
void redis_stored_save(const struct redis_server *server, const struct redis_stored *stored);
struct redis_stored redis_stored_load(const struct ocf_context *context);

#endif
