// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The text of INFO as a struct. A field that the text does not have keeps the value that its
 * comment names, else 0, false or "".
 */
#ifndef RHA_LIB_REDIS_INFO_H
#define RHA_LIB_REDIS_INFO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define REDIS_REPLID_SIZE  41
#define REDIS_HOST_SIZE    256
#define REDIS_MAX_REPLICAS 32

enum redis_role {
    REDIS_ROLE_UNKNOWN,
    REDIS_ROLE_PRIMARY, /* role:master */
    REDIS_ROLE_REPLICA, /* role:slave */
};

struct redis_replica_info { /* a slaveN line */
    bool online;
    int64_t lag_s; /* since its last acknowledgement; -1: not told */
};

struct redis_info {
    /* Server */
    bool is_sentinel; /* redis_mode:sentinel */
    char run_id[REDIS_REPLID_SIZE];
    pid_t process_id;
    /* Memory */
    int64_t memory;             /* used_memory_rss, bytes */
    int64_t memory_used;        /* used_memory */
    int64_t memory_not_counted; /* mem_not_counted_for_evict: a part of it that does not count */
    int64_t memory_limit;       /* maxmemory; 0: none */
    char eviction[32];          /* maxmemory_policy */
    /* Persistence */
    bool loading, aof_enabled;
    bool aof_rewriting, aof_rewrite_due; /* after a full resync the file is old until a rewrite */
    char aof_rewrite_status[8], aof_write_status[8]; /* "ok", "err"; "" */
    char rdb_save_status[8];
    bool rdb_saving;
    int64_t changes;     /* rdb_changes_since_last_save */
    int64_t rdb_saved_s; /* rdb_last_save_time, of the day; at first when the server was started */
    int64_t rdb_last_duration_s;    /* rdb_last_bgsave_time_sec; -1 */
    int64_t rdb_current_duration_s; /* rdb_current_bgsave_time_sec; -1 */
    /* Stats */
    int64_t forks;      /* total_forks; -1 before Redis 6.2 */
    int64_t full_syncs; /* sync_full */
    /* Replication */
    enum redis_role role;
    char replid[REDIS_REPLID_SIZE];
    char replid2[REDIS_REPLID_SIZE];    /* master_replid2: whose data it goes on from */
    int64_t replid2_offset;             /* second_repl_offset: where it began to; -1 */
    int64_t offset;                     /* master_repl_offset; -1 */
    int64_t replica_offset;             /* slave_repl_offset; -1 */
    bool has_backlog;                   /* repl_backlog_active: offsets count what is written */
    char primary_host[REDIS_HOST_SIZE]; /* of a replica */
    int primary_port;
    bool link_up, sync_in_progress;
    int64_t link_down_s;  /* master_link_down_since_seconds; -1: not told or never up */
    int64_t last_io_s;    /* master_last_io_seconds_ago; -1 */
    size_t replica_count; /* slaveN lines read */
    struct redis_replica_info replicas[REDIS_MAX_REPLICAS];
    /* Keyspace */
    int64_t keys; /* of all databases */
};

/* 0; -EINVAL: not one known field, so this is no INFO; also for NULL. */
int redis_info_parse(const char *text, struct redis_info *info);
/* As a primary it refuses writes for want of memory (OOM). */
bool redis_info_is_out_of_memory(const struct redis_info *info);
/* The offset up to which the server holds data; -1: not told. */
int64_t redis_info_offset(const struct redis_info *info);
/*
 * A replica without keys that holds no part of any stream: it is new, or has dropped its data for a
 * copy that has not come. Its replication ids and master_repl_offset are then still those of
 * before. FLUSHALL is a part of the stream, and does not count. Source: INFO says
 * slave_repl_offset:1 without a primary's stream, and the backlog goes with the data, as seen in
 * Redis 6.2 to 8.8 and in Valkey. A primary forgets its former id when it gets a backlog again.
 */
bool redis_info_has_no_data(const struct redis_info *info);

#endif
