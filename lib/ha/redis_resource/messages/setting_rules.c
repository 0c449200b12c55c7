// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides which settings must be equal on all servers, which differences harm clients, and which
 * values may be shown. docs/runbooks/operations.md lists the same for operators.
 */
#include "lib/ha/redis_resource/messages/differences.h"

#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/redis/conf.h"
#include <fnmatch.h>
#include <string.h>

static bool matches_any(const char *name, const char *const *patterns)
{
    for (; *patterns; patterns++) {
        if (fnmatch(*patterns, name, 0) == 0)
            return true;
    }
    return false;
}
#define matches(name, ...) matches_any(name, (const char *const[]){__VA_ARGS__, nullptr})

bool setting_is_of_process(const char *name)
{
    return matches(name, "daemonize", "supervised", "syslog-*", "*cpulist", "io-threads*",
                   "*proc-title*", "oom-score-adj*", "ignore-warnings");
}

static bool is_per_node(const char *name)
{
    bool is_address = matches(name, "bind*", "port", "tls-port", "unixsocket*", "*announce*",
                              "rdma-*", "socket-mark-id", "availability-zone", "cluster-*");
    bool is_path = matches(name, "dir", "*filename", "appenddirname", "aclfile", "logfile",
                           "pidfile", "tls-*-file", "tls-*-file-pass", "tls-*-dir");
    bool is_upstream = matches(name, "replicaof", "masterauth", "masteruser");

    return is_address || is_path || setting_is_of_process(name) || is_upstream;
}

/* See apply_settings() in watch/monitor/poller.c, and watch/server/commands.c. */
bool setting_is_set_by_watch(const char *name)
{
    return matches(name, "replica-lazy-flush", "repl-backlog-ttl", "replica-priority",
                   "min-replicas-*", "replica-announced");
}

bool setting_has_cluster_default(const char *name)
{
    return matches(name, "crash-memcheck-enabled", "replica-ignore-disk-write-errors");
}

/* Redis 6.2 shows some names with "slave" only. */
bool setting_is_alias(const char *name, const struct running_config *config)
{
    cleanup_free char *canonical = redis_conf_canonical_key(name);

    if (str_eq(name, canonical))
        return false;
    return matches(name, "*slave*") || strlist_lookup(&config->settings, canonical);
}

bool setting_is_shared(const char *name)
{
    return !is_per_node(name) && !setting_is_set_by_watch(name) &&
           !setting_has_cluster_default(name) && !aof_setting_is_overridden(name);
}

static bool has_value(const struct running_config *config, const char *name, const char *value)
{
    return str_eq(strlist_lookup(&config->settings, name), value);
}

/* Compares two limits, which may end in "%". 0 means unlimited, and an unknown one may be lower. */
static bool is_lower_limit(const char *actual, const char *wanted)
{
    int64_t limit = parse_leading(actual, INT64_MAX), needed = parse_leading(wanted, INT64_MAX);

    return limit != 0 && (needed <= 0 || limit < needed);
}

/* Returns true if two eviction policies choose among the same keys: none, volatile ones, or all. */
static bool evicts_same_keys(const char *a, const char *b)
{
    return strncmp(a, b, strcspn(a, "-")) == 0;
}

/* Protected mode applies only if the default user needs no password. */
static bool lacks_default_password(const struct running_config *config)
{
    for (size_t i = 0; i < config->users.count; i++) {
        if (str_starts(config->users.item[i], "default "))
            return strstr(config->users.item[i], " nopass") != nullptr;
    }
    return has_value(config, "requirepass", "");
}

/* Returns true if `text` lacks one of the groups of `size` words that `other` has. */
static bool lacks_words(const char *text, const char *other, size_t size)
{
    cleanup_strlist struct strlist words = {}, wanted = {};

    strlist_split(text, &words);
    strlist_split(other, &wanted);
    for (size_t i = 0; i + size <= wanted.count; i += size) {
        bool is_found = false;

        for (size_t j = 0; j + size <= words.count; j += size)
            is_found |= str_eq(words.item[j], wanted.item[i]) &&
                        str_eq(words.item[j + size - 1], wanted.item[i + size - 1]);
        if (!is_found)
            return true;
    }
    return false;
}

/*
 * Returns true if a server must not lose this value in a restart, although another server may do
 * without it: it persists more of its writes, or clients connect through it.
 */
static bool is_harmful_to_revert(const char *name, const char *configured, const char *running,
                                 const struct running_config *files)
{
    bool has_aof = has_value(files, "appendonly", "yes");

    if (str_eq(name, "appendfsync"))
        return has_aof && (str_eq(running, "always") || str_eq(configured, "no"));
    if (str_eq(name, "no-appendfsync-on-rewrite"))
        return has_aof && str_eq(configured, "yes");
    if (str_eq(name, "save"))
        return !has_aof && lacks_words(configured, running, 2);
    if (str_eq(name, "replica-read-only"))
        return str_eq(configured, "no");
    if (str_eq(name, "bind"))
        return !strchr(configured, '*') && lacks_words(configured, running, 1);
    if (matches(name, "port", "tls-port"))
        return !str_eq(running, "0");
    return matches(name, "dir", "dbfilename", "tls-*-file", "tls-*-dir", "tls-protocols",
                   "tls-cipher*");
}

bool setting_is_harmful(const char *name, const struct running_config *replica,
                        const struct running_config *primary)
{
    const char *actual = strlist_lookup(&replica->settings, name);
    const char *wanted = strlist_lookup(&primary->settings, name);

    if (replica->is_of_files && is_harmful_to_revert(name, actual, wanted, replica))
        return true;
    if (matches(name, "maxmemory", "maxmemory-clients", "maxclients", "databases",
                "proto-max-bulk-len", "client-query-buffer-limit"))
        return is_lower_limit(actual, wanted);
    /* One policy deletes keys that the other keeps, and the other rejects writes instead. */
    if (str_eq(name, "maxmemory-policy"))
        return !has_value(replica, "maxmemory", "0") && !evicts_same_keys(actual, wanted);
    if (str_eq(name, "replica-ignore-maxmemory"))
        return !has_value(replica, "maxmemory", "0") && str_eq(actual, "no");
    if (str_eq(name, "appendonly"))
        return str_eq(actual, "no");
    if (str_eq(name, "save"))
        return !*actual && has_value(replica, "appendonly", "no");
    if (str_eq(name, "protected-mode"))
        return str_eq(actual, "yes") && lacks_default_password(replica);
    if (str_eq(name, "tls-auth-clients"))
        return str_eq(actual, "yes") && !has_value(replica, "tls-port", "0");
    return str_eq(name, "requirepass");
}

bool setting_is_printable(const char *name, const char *value)
{
    const char *unit = value + strspn(value, "-0123456789");
    bool is_number = !*unit || (unit != value && matches(unit, "[kmgKMG]", "[kmgKMG][bB]"));

    /* The settings of a module have a dot in their names, and may contain anything. */
    if (matches(name, "*.*", "*pass*", "*auth", "*secret*", "*token*", "*seed*", "*-key"))
        return false;
    if (is_number || str_eq(value, "yes") || str_eq(value, "no"))
        return true;
    return matches(name, "maxmemory-*", "appendfsync", "save", "loglevel", "notify-keyspace-events",
                   "client-output-buffer-limit", "repl-diskless-load", "acl-pubsub-default",
                   "tls-auth-clients", "tls-protocols", "enable-*", "shutdown-on-*");
}
