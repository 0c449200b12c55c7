// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the backup with `maxmemory`. A restore restarts every server, so the limit that counts
 * is the one in each node's redis.conf. A replica ignores its limit, but only until it is promoted.
 */
#include "agents/cli/verbs/backup/restore.h"

#include "agents/cli/rules/rules.h"
#include <sys/param.h>

/* Returns the bytes that the backup needs. Without a scratch server, this is an estimate. */
static int64_t memory_needed(const struct restore *run)
{
    if (run->scratch.outcome == SCRATCH_LOADED)
        return run->scratch.memory;
    return MAX(run->backup.summary.memory, run->backup.summary.size);
}

static const char *describe_policy(const char *policy)
{
    if (str_starts(policy, "allkeys-"))
        return "evict restored keys";
    if (str_starts(policy, "volatile-"))
        return "evict restored keys that have a TTL, and then reject writes";
    return "reject writes";
}

/* Prints a warning and returns true if the backup exceeds the node's limit. */
static bool exceeds_limit(const struct restore *run, const struct facts_node *node)
{
    const char *setting = facts_selfcheck(node)->maxmemory;
    int64_t limit = redis_conf_parse_size(setting);

    if (!setting)
        printf("Warning:  It is unknown whether the dataset fits within maxmemory on %s.\n",
               node->name);
    if (!limit || memory_needed(run) <= limit)
        return false;
    printf("Warning:  The dataset (%s%s) exceeds maxmemory on %s (%s).\n"
           "          As the primary, that server would %s.\n",
           run->scratch.outcome == SCRATCH_LOADED ? "" : "about ", format_bytes(memory_needed(run)),
           node->name, format_bytes(limit),
           describe_policy(facts_selfcheck(node)->maxmemory_policy));
    return true;
}

int restore_check_memory(const struct restore *run)
{
    bool fits = true;

    for_each_node (node, run->facts) {
        if (restore_includes(run, node) && exceeds_limit(run, node))
            fits = false;
    }
    if (fits || run->is_forced)
        return CLI_DONE;
    return cli_refuse(
        "the backup (%s in memory) exceeds maxmemory. Nothing was changed.\n"
        "Raise `maxmemory` to at least %s in redis.conf on the nodes that are listed "
        "above, and run\nthe restore again. To accept the consequences instead, add --force.",
        format_bytes(memory_needed(run)), rules_maxmemory_for((uint64_t)memory_needed(run)));
}

void restore_report_memory(const struct restore *run)
{
    struct redis_info info = {};

    if (dump_query_info(&run->dump.server.endpoint, &info))
        return;
    if (info.evicted_keys)
        printf("Warning: %s has reached maxmemory, and has evicted %s so far. They are still in "
               "%s.\n",
               run->facts->here, format_keys((uint64_t)info.evicted_keys), run->source);
    if (redis_info_is_out_of_memory(&info))
        printf("Warning: %s rejects writes until you raise maxmemory or delete keys.\n",
               run->facts->here);
}
