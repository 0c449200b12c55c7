// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The display record has the values of one node that the other nodes show to the operator. It is
 * text with NAME=VALUE fields, which redis-watch appends to each state message that it sends. The
 * election never sees it. Times that end in `_s` are Unix times, or 0 if they are unknown.
 *
 * It is no message of its own, because every CPG message makes the token rotate, and a separate one
 * could describe another moment than the state does. A new status requests a state message, whereas
 * a value from INFO waits for the next one.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DISPLAY_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DISPLAY_H

#include "lib/ha/protocol/protocol.h"
#include "lib/ha/redis_resource/messages/info_values.h"
#include "lib/ha/redis_resource/running/oom_kills.h"
#include "lib/ha/redis_resource/settings/upstream.h"

/* The status of a server as it is displayed to the operator. */
enum protocol_status {
    PROTOCOL_STATUS_DOWN,
    PROTOCOL_STATUS_LOADING,
    PROTOCOL_STATUS_PRIMARY,
    PROTOCOL_STATUS_PAUSED,
    PROTOCOL_STATUS_REPLICA,
    PROTOCOL_STATUS_SYNCING,
    PROTOCOL_STATUS_DISCONNECTED,
    PROTOCOL_STATUS_SEALED,
};

/* The reason for a promotion. */
enum redis_cause {
    REDIS_CAUSE_FIRST,   /* There had never been a primary */
    REDIS_CAUSE_STARTED, /* All servers had been down */
    REDIS_CAUSE_MOVED,   /* Planned switchover */
    REDIS_CAUSE_CRASHED, /* The primary crashed */
    REDIS_CAUSE_HUNG,
    REDIS_CAUSE_LOST,         /* The primary's node left the ring */
    REDIS_CAUSE_FORCED,       /* The operator ran force-promote */
    REDIS_CAUSE_STAYED,       /* The same primary continues in a new epoch */
    REDIS_CAUSE_FULL,         /* The primary's disk or memory was full */
    REDIS_CAUSE_DETACHED,     /* The primary was partitioned, or demoted without a successor */
    REDIS_CAUSE_UNREACHABLE,  /* Clients could not reach the primary's node */
    REDIS_CAUSE_KILLED,       /* redis-watch killed a primary that did not pause */
    REDIS_CAUSE_GATE,         /* The primary's gate had failed */
    REDIS_CAUSE_RECONFIGURED, /* The same primary continues with another mode or other servers */
    REDIS_CAUSE_TAKEOVER,     /* The cluster had been a standby */
};
#define REDIS_CAUSE_LAST REDIS_CAUSE_TAKEOVER

/* The keywords of the enumerations. Those of a status are also the node attribute's values. */
extern const char *const report_status_names[PROTOCOL_STATUS_SEALED + 1];
extern const char *const redis_cause_names[REDIS_CAUSE_LAST + 1];
extern const char *const startup_wait_names[STARTUP_WAIT_DISCONNECTED + 1];

/* The last write of an epoch. Whatever the next epoch lacks up to this point is lost. */
struct redis_last_offset {
    uint64_t offset; /* 0 if unknown */
    uint64_t keys;   /* Number of keys at that offset */
    /*
     * These are Unix times on the primary's clock, or 0 if unknown. All writes up to `shared_s`
     * were replicated, and there was no write after `last_s`.
     */
    uint64_t shared_s, last_s;
};

/* The counters of `redis-ha metrics`. They cover the whole cluster, and never decrease. */
struct redis_totals {
    uint64_t epoch; /* The promotions up to this epoch have been counted */
    uint64_t failovers, switchovers;
    uint64_t downtime_ms; /* The sum of all write outages that have ended */
};

/* The circumstances of a promotion, as the new primary saw them. */
struct promotion_details {
    uint64_t epoch;
    uint64_t unix_s; /* If this is unknown, so is the rest */
    enum redis_cause cause;
    uint32_t downtime_ms; /* Write downtime; 0 if unknown */
    bool is_unobserved;   /* The outage began before the new primary's daemon started */
    uint64_t keys;        /* Number of keys at the start */
    uint64_t until_s;     /* The data had all writes up to this time */
    uint64_t oom_limit;   /* The memory of a previous primary that the kernel killed, or 0 */
    /* The promotion is part of `redis-ha restore`, and its cause is REDIS_CAUSE_STARTED. */
    bool is_restore;
};

/*
 * `redis-ha restore` leaves this file in the run directory for the next redis-watch. The field has
 * the clock_ms() at which writes were paused, or 0 if there was no primary.
 */
#define RESTORE_FILE         "restore"
#define RESTORE_PAUSED_FIELD "paused"

/* How far a server has come with a load or a full sync, in bytes. 0 means unknown. */
struct load_progress {
    uint64_t done, total;
};

/* The loss of heartbeats that one node receives. All zero if it is negligible. */
struct packet_loss {
    uint32_t percent; /* Of the worst peer */
    uint32_t suspect; /* The ID of that peer, or of this node if several peers are affected */
};

enum lost_file {
    LOST_FILE_NONE,
    LOST_FILE_AOF,
    LOST_FILE_RDB,
    LOST_FILE_DIRECTORY,
    LOST_FILE_WATERMARK,
    LOST_FILE_WATERMARK_CONTENTS,
    LOST_FILES
};

/* A clause for each, such as "the RDB file is missing". */
extern const char *const lost_file_descriptions[LOST_FILES];

/* The last file that redis-watch has found missing or incomplete within an hour. */
struct file_loss {
    uint64_t since_s;
    enum lost_file file;
    bool is_repaired;
};

extern const struct field file_loss_fields[];

struct display_record {
    enum protocol_status status;
    uint64_t since_s;
    uint64_t served_s; /* When a primary last accepted writes */
    uint64_t until_s;  /* The data has all writes up to this time; 0 while in service */
    uint64_t keys;     /* At the offset in the state message */
    bool killed;       /* Killed by redis-watch (rule 5); no server here has been live since */
    bool uses_tls;
    char haproxy[64];         /* The HAProxy resource of a proxy node; empty on any other */
    uint64_t set_aside_epoch; /* Its files from before this epoch were set aside recently, or 0 */
    uint64_t damaged;         /* See struct redis_stored */
    struct load_progress progress;
    struct file_loss file_loss;
    struct packet_loss loss;
    uint32_t failing_repairs; /* See repairs_failing() */
    int max_clients;          /* The maxclients of the server, or 0 if unknown */
    /* While its gate cannot acknowledge writes, how long clients had waited at first; else 0 */
    uint32_t gate_wait_ms;
    struct protocol_diagnostics diagnostics;
    struct promotion_details promotion; /* Of the newest timeline in the state message */
    uint64_t primary_epoch; /* Last ended epoch of which this server was the primary, or 0 */
    struct redis_last_offset last_offset; /* The last write of that epoch */
    struct redis_totals totals;
    struct oom_kills oom;
    struct info_values info;
    struct upstream_status upstream, tested; /* The last probe, and a recent test */
};

/*
 * Writes as many whole lines of the record as fit into `size` bytes, the most important first.
 * Returns their length. No NUL is written.
 */
size_t display_write(const struct display_record *record, void *bytes, size_t size);

/* Parses untrusted bytes. Returns false if they are malformed, or do not describe the server. */
bool display_read(const void *bytes, size_t length, struct display_record *record);

#endif
