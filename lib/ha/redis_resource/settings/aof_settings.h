// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings of Redis and Valkey that bear on the append-only file (AOF), on loading it or on
 * full syncs, and what the cluster does about each. A watermark says that the AOF has all writes up
 * to an offset, and that the next start loads them. No setting may make that false.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_AOF_SETTINGS_H
#define RHA_LIB_HA_REDIS_RESOURCE_SETTINGS_AOF_SETTINGS_H

#include "lib/ha/redis_resource/settings/server.h"

enum aof_treatment {
    AOF_HARMLESS, /* Any value will do. */
    AOF_TRACKED,  /* It selects the files or their databases, which each start compares. */
    AOF_OWN_SYNC, /* With this value the server syncs each write, and needs no gate for that. */
    AOF_REFUSED,  /* The server does not load its own files, so it is not started. */
    /* The others are overridden. */
    AOF_STRICT_LOAD,  /* This applies while the server loads an AOF that has a watermark. */
    AOF_SYNCHRONOUS,  /* This applies to an AOF in synchronous mode. */
    AOF_PREVENTS_GAP, /* This applies to any AOF. With another value, a full sync leaves a gap. */
};

struct aof_setting {
    const char *name;
    enum aof_treatment treatment;
    const char *value;    /* The value that the cluster needs, or NULL. */
    const char *fallback; /* The server's default if that is another value, or NULL. */
};

extern const struct aof_setting aof_settings[]; /* The last row has no name. */
#define for_each_aof_setting(setting)                                                              \
    for (const struct aof_setting *setting = aof_settings; (setting)->name; (setting)++)

/* Returns true if the cluster keeps this setting at its value on a server that has an AOF. */
bool aof_setting_is_enforced(const struct aof_setting *setting, bool is_synchronous);

/* Returns true if a running server may differ from redis.conf in this setting for that reason. */
bool aof_setting_is_overridden(const char *name);

/* Returns the value that redis.conf results in if the cluster needs another, and otherwise NULL. */
const char *aof_setting_conflict(const struct aof_setting *setting, const struct redis_conf *conf);

/* Returns true if a reply to CONFIG GET has the value of each AOF_OWN_SYNC setting. */
bool aof_settings_sync_each_write(const struct strlist *reply);

/* Returns true unless the server runs as root, whose files redis-gate may not be able to read. */
bool aof_gate_can_sync(const struct redis_server *server);

/* Returns true if redis.conf has an AOF, to which the gate or the server would sync each write. */
bool aof_settings_are_durable(const struct redis_server *server);

/* Returns OCF_SUCCESS, or sets an exit reason that names a refused setting of redis.conf. */
enum ocf_exit aof_settings_validate(const struct redis_server *server);

/*
 * Appends the options that override redis.conf for a server of a promotable clone that has an AOF.
 * `is_strict` says that it loads one that has a watermark.
 */
void aof_settings_override(const struct redis_server *server, bool is_strict,
                           struct strlist *options);

/* ---- Gaps. These functions use a file in the state directory, and log a failure. ---- */

enum aof_gap {
    AOF_GAP_UNKNOWN, /* The server's settings have not been watched. */
    AOF_GAP_NONE,
    AOF_GAP_POSSIBLE, /* The AOF may lack the writes that arrived during a full sync. */
};

/* Returns the recorded state. Without a record, a gap is possible if redis.conf would cause one. */
enum aof_gap aof_gap_load(const struct redis_server *server);

/* Records AOF_GAP_NONE or AOF_GAP_POSSIBLE. Returns 0 or -errno. */
[[nodiscard]] int aof_gap_save(const struct ocf_context *context, enum aof_gap gap);

/*
 * Returns true if the AOF that a start finds may have a gap below the node's watermark. The first
 * start also creates the record, because the server then runs with the overrides.
 */
bool aof_gap_check(const struct redis_server *server, bool has_watermark);

#endif
