// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses the output of INFO. A field that is missing from the output is 0, false or "", unless its
 * comment gives another default.
 */
#ifndef RHA_LIB_REDIS_INFO_H
#define RHA_LIB_REDIS_INFO_H

#include "lib/base/sizes.h"
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define REDIS_REPLID_SIZE  41
#define REDIS_MAX_REPLICAS 32

/*
 * The sections that we read. Never send INFO without a section: that includes a line for each
 * distinct error code, and up to Redis 7.2 the scripts of clients can add any number of those.
 *
 * Since Redis 7.0, one command takes several sections. An older server rejects that with
 * REDIS_INFO_REJECTION, and gets one command for each section, all in one write so that it serves
 * no other client in between. It lists its modules only in "modules", to which newer servers add
 * the statistics of each module.
 */
#define REDIS_INFO_SECTIONS                                                                        \
    "server", "clients", "memory", "persistence", "stats", "replication", "cluster", "keyspace"
#define REDIS_INFO_COMMAND         "INFO", REDIS_INFO_SECTIONS, "module_list"
#define REDIS_INFO_SINGLE_SECTIONS REDIS_INFO_SECTIONS, "modules"
#define REDIS_INFO_REJECTION       "ERR syntax error"

enum redis_role {
    REDIS_ROLE_UNKNOWN,
    REDIS_ROLE_PRIMARY, /* role:master */
    REDIS_ROLE_REPLICA, /* role:slave */
};

struct redis_replica_info { /* One slaveN line. */
    bool online;
    int64_t lag_s; /* Seconds since its last acknowledgement; default -1. */
};

struct redis_info {
    /* Server */
    bool is_sentinel; /* redis_mode:sentinel */
    char run_id[REDIS_REPLID_SIZE];
    pid_t process_id;
    int port; /* tcp_port */
    bool is_cluster_enabled;
    /* Memory */
    int64_t memory;             /* used_memory_rss, in bytes. */
    int64_t memory_used;        /* used_memory */
    int64_t memory_not_counted; /* mem_not_counted_for_evict, which maxmemory ignores. */
    int64_t memory_limit;       /* maxmemory, or 0 if unlimited. */
    int64_t system_memory;      /* total_system_memory */
    char eviction[32];          /* maxmemory_policy */
    /* Clients */
    int max_clients; /* maxclients */
    /* Persistence */
    bool loading, aof_enabled;
    int64_t loading_bytes, loaded_bytes; /* loading_total_bytes and loading_loaded_bytes */
    /* After a full resynchronization, the AOF is stale until it has been rewritten. */
    bool aof_rewriting, aof_rewrite_scheduled;
    int64_t aof_size, aof_base_size; /* aof_current_size and aof_base_size, in bytes. */
    int64_t aof_buffered; /* aof_buffer_length: the bytes that are written before the reply. */
    char aof_rewrite_status[8], aof_write_status[8]; /* "ok" or "err". */
    char rdb_save_status[8];
    bool rdb_saving;
    int64_t changes; /* rdb_changes_since_last_save */
    /* rdb_last_save_time, a Unix time that is initially the server's start time. */
    int64_t rdb_saved_s;
    int64_t rdb_last_duration_s;    /* rdb_last_bgsave_time_sec; default -1. */
    int64_t rdb_current_duration_s; /* rdb_current_bgsave_time_sec; default -1. */
    int64_t aof_last_duration_s;    /* aof_last_rewrite_time_sec; -1 before the first. */
    /* Stats */
    int64_t forks;      /* total_forks; default -1, as before Redis 6.2. */
    int64_t full_syncs; /* sync_full */
    int64_t evicted_keys;
    int64_t replication_input; /* total_net_repl_input_bytes, since Redis 7.0. */
    int64_t errors;            /* total_error_replies */
    int64_t unexpected_errors; /* unexpected_error_replies, such as those to the primary. */
    /* Replication */
    enum redis_role role;
    char replid[REDIS_REPLID_SIZE];
    char replid2[REDIS_REPLID_SIZE]; /* master_replid2, the previous replication ID. */
    int64_t replid2_offset;          /* second_repl_offset, where `replid` took over from it. */
    int64_t offset;                  /* master_repl_offset; default -1. */
    int64_t replica_offset;          /* slave_repl_offset; default -1. */
    int64_t received_offset;         /* slave_read_repl_offset */
    bool has_backlog; /* repl_backlog_active. Writes advance the offset only if this is set. */
    /* repl_backlog_first_byte_offset, repl_backlog_histlen and repl_backlog_size */
    int64_t backlog_start, backlog_length, backlog_size;
    char primary_host[HOST_SIZE]; /* master_host of a replica. */
    int primary_port;
    bool link_up, sync_in_progress;
    bool is_read_only;    /* slave_read_only */
    int64_t sync_bytes;   /* master_sync_total_bytes, which is -1 until the transfer begins. */
    int64_t synced_bytes; /* master_sync_read_bytes */
    int64_t link_down_s;  /* master_link_down_since_seconds; -1 if missing or never connected. */
    int64_t last_io_s;    /* master_last_io_seconds_ago; default -1. */
    size_t replica_count; /* Number of entries in `replicas`. */
    struct redis_replica_info replicas[REDIS_MAX_REPLICAS];
    /* Keyspace */
    int64_t keys;           /* Total over all databases. */
    int highest_database;   /* The last one that has keys. */
    bool has_volatile_keys; /* At least one key has a TTL. */
};

/* Appends the reply for one section to *text, which is reallocated. Either may be NULL. */
void redis_info_append(char **text, const char *section);
/* Parses INFO output. Returns 0, or -EINVAL if `text` is NULL or contains no known field. */
[[nodiscard]] int redis_info_parse(const char *text, struct redis_info *info);
/*
 * Returns the name of a field that has an unexpected value, or that is needed but missing. Returns
 * NULL if there is none. `text` must have all of REDIS_INFO_SECTIONS. The name is not freed.
 */
const char *redis_info_find_misread(const char *text);
/* Returns true if the server, as a primary, would reject writes with an OOM error. */
bool redis_info_is_out_of_memory(const struct redis_info *info);
/*
 * For a server that was started from an AOF, returns true if it has rejected commands of that file.
 * The counter also has the errors of replication, but a server without a backlog has had none.
 */
bool redis_info_has_load_errors(const struct redis_info *info);
/* Returns the replication offset of the server's dataset, or -1 if it is unknown. */
int64_t redis_info_offset(const struct redis_info *info);
/*
 * Returns true for a replica that has no keys and no replication history. It is either new, or has
 * discarded its dataset for a full resynchronization that did not complete. Its replication IDs and
 * master_repl_offset then still describe the old dataset. A dataset emptied by FLUSHALL does not
 * count, because that command is part of the history.
 *
 * This relies on behavior observed in Redis 6.2 to 8.8 and in Valkey: INFO reports
 * slave_repl_offset:1 without a replication stream, and the backlog is discarded with the dataset.
 * A primary clears replid2 when it creates a new backlog.
 */
bool redis_info_has_no_data(const struct redis_info *info);

/* What redis_info_hide_rejected_sync() remembers about a server. It is initially all zero. */
struct redis_sync_request {
    bool is_pending, was_rejected;
    int64_t replication_input;
};

/*
 * Clears sync_in_progress if the primary rejects the server's requests, as it does without a login.
 * Valkey 9 shows each of them as a sync until it sends the next, a second later. Call this for
 * every INFO, since it takes two to tell. The result holds until a transfer begins.
 */
void redis_info_hide_rejected_sync(struct redis_sync_request *request, struct redis_info *info);

#endif
