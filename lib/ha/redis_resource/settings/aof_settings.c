// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The table covers Redis up to 8.12 and Valkey up to 9.2, and their development branches as of
 * January 2027. tests/agent/test_aof_settings.py reads it. That test fails if a server has a
 * setting of this kind without a row, and tries each harmless one in a full sync and a crash.
 */
#include "lib/ha/redis_resource/settings/aof_settings.h"

#include "lib/base/log.h"
#include "lib/ha/resource/state_file.h"
#include <ctype.h>
#include <string.h>

#define GAP_FILE "aof-gap"
#define NO_GAP   "none\n"

const struct aof_setting aof_settings[] = {
    /*
     * Valkey takes the RDB file of a full sync as the base of its AOF, but has by then applied the
     * writes that it buffered during the transfer (valkey-io/valkey#5423).
     */
    {"dual-channel-replication-enabled", .treatment = AOF_PREVENTS_GAP, .value = "no"},

    /* The primary's offset runs ahead of its AOF. */
    {"bio-aof-offload-enabled", .treatment = AOF_SYNCHRONOUS, .value = "no"},
    /* Each block of writes gets a header, and cannot be loaded once its torn tail is removed. */
    {"aof-integrity-check", .treatment = AOF_SYNCHRONOUS, .value = "no"},
    /* This has such headers too, and spares a server with damaged files its full sync. */
    {"aof-replication-offset", .treatment = AOF_SYNCHRONOUS, .value = "no"},

    /* The server takes all that follows a damaged length, or any damage, for a torn tail. */
    {"aof-load-truncated", .treatment = AOF_STRICT_LOAD, .value = "no", .fallback = "yes"},
    {"aof-load-corrupt-tail-max-size", .treatment = AOF_STRICT_LOAD, .value = "0"},

    /* Each start replaces the data by this file. No option can unset it. */
    {"preload-file", .treatment = AOF_REFUSED},

    {"appendfsync", .treatment = AOF_OWN_SYNC, .value = "always", .fallback = "everysec"},
    {"no-appendfsync-on-rewrite", .treatment = AOF_OWN_SYNC, .value = "no"},

    {"appenddirname", .treatment = AOF_TRACKED},
    {"appendfilename", .treatment = AOF_TRACKED},
    {"appendonly", .treatment = AOF_TRACKED},
    {"databases", .treatment = AOF_TRACKED},
    {"dbfilename", .treatment = AOF_TRACKED},
    {"dir", .treatment = AOF_TRACKED},

    /* These affect the format of the files, or when they are written. */
    {"aof-disable-auto-gc", .treatment = AOF_HARMLESS},
    {"aof-offload-write-timeout", .treatment = AOF_HARMLESS},
    {"aof-rewrite-cpulist", .treatment = AOF_HARMLESS},
    {"aof-rewrite-incremental-fsync", .treatment = AOF_HARMLESS},
    {"aof-timestamp-enabled", .treatment = AOF_HARMLESS},
    {"aof-use-rdb-preamble", .treatment = AOF_HARMLESS},
    {"auto-aof-rewrite-min-size", .treatment = AOF_HARMLESS},
    {"auto-aof-rewrite-percentage", .treatment = AOF_HARMLESS},
    {"backup-sealed-ttl", .treatment = AOF_HARMLESS},
    {"backupdirname", .treatment = AOF_HARMLESS},
    {"bgsave-cpulist", .treatment = AOF_HARMLESS},
    {"forkless-infrastructure-enabled", .treatment = AOF_HARMLESS},
    {"forkless-policy", .treatment = AOF_HARMLESS},
    {"rdb-key-save-delay", .treatment = AOF_HARMLESS},
    {"rdb-save-incremental-fsync", .treatment = AOF_HARMLESS},
    {"rdbchecksum", .treatment = AOF_HARMLESS},
    {"rdbcompression", .treatment = AOF_HARMLESS},
    {"save", .treatment = AOF_HARMLESS},

    /* These affect loading. */
    {"hash-rdb-load-max-template-entries", .treatment = AOF_HARMLESS},
    {"hash-rdb-load-min-template-entries", .treatment = AOF_HARMLESS},
    {"hash-rdb-load-template-disassembly-threshold", .treatment = AOF_HARMLESS},
    {"key-load-delay", .treatment = AOF_HARMLESS},
    {"loading-process-events-interval-bytes", .treatment = AOF_HARMLESS},
    {"rdb-version-check", .treatment = AOF_HARMLESS},
    {"sanitize-dump-payload", .treatment = AOF_HARMLESS},

    /* These affect replication. */
    {"rdb-del-sync-files", .treatment = AOF_HARMLESS},
    {"repl-backlog-size", .treatment = AOF_HARMLESS},
    {"repl-backlog-ttl", .treatment = AOF_HARMLESS},
    {"repl-compression", .treatment = AOF_HARMLESS},
    {"repl-compression-max-latency", .treatment = AOF_HARMLESS},
    {"repl-disable-tcp-nodelay", .treatment = AOF_HARMLESS},
    {"repl-diskless-load", .treatment = AOF_HARMLESS},
    {"repl-diskless-sync", .treatment = AOF_HARMLESS},
    {"repl-diskless-sync-delay", .treatment = AOF_HARMLESS},
    {"repl-diskless-sync-max-replicas", .treatment = AOF_HARMLESS},
    {"repl-mptcp", .treatment = AOF_HARMLESS},
    {"repl-ping-replica-period", .treatment = AOF_HARMLESS},
    {"repl-rdb-channel", .treatment = AOF_HARMLESS},
    {"repl-throttling-enabled", .treatment = AOF_HARMLESS},
    {"repl-timeout", .treatment = AOF_HARMLESS},
    {"replica-full-sync-buffer-limit", .treatment = AOF_HARMLESS},
    {"replica-lazy-flush", .treatment = AOF_HARMLESS},

    /* With threads, INFO can be ahead of the AOF, which redis-gate allows for. */
    {"io-threads", .treatment = AOF_HARMLESS},
    {"io-threads-always-active", .treatment = AOF_HARMLESS},
    {"io-threads-client-types", .treatment = AOF_HARMLESS},
    {"io-threads-do-reads", .treatment = AOF_HARMLESS},
    {"lookahead", .treatment = AOF_HARMLESS},

    /* A durable server that cannot write its AOF exits or is killed, whatever these are. */
    {"replica-ignore-disk-write-errors", .treatment = AOF_HARMLESS},
    {"stop-writes-on-bgsave-error", .treatment = AOF_HARMLESS},
    /* A server that ignores a rejected write still counts it, and redis-watch reads that count. */
    {"propagation-error-behavior", .treatment = AOF_HARMLESS},

    /* An exit is no worse than a crash. */
    {"shutdown-on-sigint", .treatment = AOF_HARMLESS},
    {"shutdown-on-sigterm", .treatment = AOF_HARMLESS},
    {"shutdown-timeout", .treatment = AOF_HARMLESS},
    {},
};

bool aof_setting_is_enforced(const struct aof_setting *setting, bool is_synchronous)
{
    return setting->treatment == AOF_PREVENTS_GAP ||
           (setting->treatment == AOF_SYNCHRONOUS && is_synchronous);
}

bool aof_setting_is_overridden(const char *name)
{
    for_each_aof_setting (setting)
        if (str_eq(setting->name, name))
            return aof_setting_is_enforced(setting, true);
    return false;
}

const char *aof_setting_conflict(const struct aof_setting *setting, const struct redis_conf *conf)
{
    const char *value = redis_conf_value(conf, setting->name);

    if (!value)
        return setting->fallback;
    return setting->value && redis_conf_equals(conf, setting->name, setting->value) ? nullptr
                                                                                    : value;
}

bool aof_settings_sync_each_write(const struct strlist *reply)
{
    for_each_aof_setting (setting)
        if (setting->treatment == AOF_OWN_SYNC &&
            !str_eq(redis_field(reply, setting->name), setting->value))
            return false;
    return true;
}

bool aof_gate_can_sync(const struct redis_server *server)
{
    return server->privileges.uid != 0;
}

bool aof_settings_are_durable(const struct redis_server *server)
{
    if (!redis_conf_equals(server->conf, "appendonly", "yes"))
        return false;
    if (aof_gate_can_sync(server))
        return true;
    for_each_aof_setting (setting)
        if (setting->treatment == AOF_OWN_SYNC && aof_setting_conflict(setting, server->conf))
            return false;
    return true;
}

/* ---- The start ---- */

/* Returns true if every server puts this name in quotes when it writes its manifest. */
static bool is_quoted_in_manifest(const char *name)
{
    for (const unsigned char *c = (const unsigned char *)name; *c; c++)
        if (!isascii(*c) || !isgraph(*c) || *c == '"')
            return true;
    return false;
}

static enum ocf_exit validate_names(const struct redis_server *server)
{
    static const char *const keys[] = {"appendfilename", "appenddirname"};
    const char *file = redis_conf_value(server->conf, "appendfilename");

    /* Most servers do not quote the apostrophe, but read it as a quote. */
    if (file && strchr(file, '\'') && !is_quoted_in_manifest(file))
        return ocf_fail(OCF_ERR_ARGS,
                        "config: appendfilename \"%s\": expected no apostrophe, with which most "
                        "servers cannot load their AOF (%s)",
                        file, server->config);
    /* The state file with these names has one line for each. */
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *name = redis_conf_value(server->conf, keys[i]);

        if (name && strchr(name, '\n'))
            return ocf_fail(OCF_ERR_ARGS, "config: %s has a line break in %s; expected none",
                            keys[i], server->config);
    }
    return OCF_SUCCESS;
}

enum ocf_exit aof_settings_validate(const struct redis_server *server)
{
    bool keeps_data = server->params->synchronous || redis_conf_is_persistent(server->conf);

    if (server->mode != REDIS_MODE_PROMOTABLE || !keeps_data)
        return OCF_SUCCESS;
    for_each_aof_setting (setting) {
        if (setting->treatment != AOF_REFUSED || !aof_setting_conflict(setting, server->conf))
            continue;
        cleanup_free char *place =
            redis_conf_place_of(server->config, &server->privileges, setting->name);

        return ocf_fail(OCF_ERR_ARGS, "config: %s replaces the data at each start; remove %s",
                        setting->name, place);
    }
    if (!redis_conf_equals(server->conf, "appendonly", "yes"))
        return OCF_SUCCESS;
    return validate_names(server);
}

/* Only a conflict is overridden, because a server exits at an option that it does not know. */
void aof_settings_override(const struct redis_server *server, bool is_strict,
                           struct strlist *options)
{
    for_each_aof_setting (setting) {
        bool is_enforced = aof_setting_is_enforced(setting, server->params->synchronous);
        bool applies = is_enforced || (is_strict && setting->treatment == AOF_STRICT_LOAD);

        if (!applies || !aof_setting_conflict(setting, server->conf))
            continue;
        if (is_enforced)
            log_warning("starting with `%s %s` in spite of %s, to protect the AOF", setting->name,
                        setting->value, server->config);
        strlist_add(options, xasprintf("--%s", setting->name));
        strlist_add(options, xstrdup(setting->value));
    }
}

/* ---- Gaps ---- */

static bool conf_causes_gap(const struct redis_conf *conf)
{
    for_each_aof_setting (setting)
        if (setting->treatment == AOF_PREVENTS_GAP && aof_setting_conflict(setting, conf))
            return true;
    return false;
}

static enum aof_gap read_record(const struct ocf_context *context)
{
    cleanup_free char *text = state_file_read(context->state_dir, GAP_FILE);

    if (!text)
        return AOF_GAP_UNKNOWN;
    return str_eq(text, NO_GAP) ? AOF_GAP_NONE : AOF_GAP_POSSIBLE;
}

enum aof_gap aof_gap_load(const struct redis_server *server)
{
    enum aof_gap gap = read_record(server->context);

    return gap == AOF_GAP_UNKNOWN && conf_causes_gap(server->conf) ? AOF_GAP_POSSIBLE : gap;
}

int aof_gap_save(const struct ocf_context *context, enum aof_gap gap)
{
    return state_file_write(context->state_dir, GAP_FILE,
                            gap == AOF_GAP_NONE ? NO_GAP : "possible\n");
}

bool aof_gap_check(const struct redis_server *server, bool has_watermark)
{
    bool is_possible = has_watermark && aof_gap_load(server) == AOF_GAP_POSSIBLE;

    /* Without a watermark, nothing is claimed beyond what the server loads. */
    (void)aof_gap_save(server->context, is_possible ? AOF_GAP_POSSIBLE : AOF_GAP_NONE);
    return is_possible;
}
