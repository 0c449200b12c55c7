// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads crm_mon's failed actions, and decides which of them still matter. crm_mon lists a failure
 * until it is cleaned up, so the operation history has to show whether it is over.
 */
#include "agents/cli/facts/private.h"

#include "lib/ha/resource/last_failure.h"
#include "lib/ocf/ocf.h"
#include <string.h>
#include <time.h>

constexpr int EXIT_REASON_MAX = 128; /* Pacemaker before 3.0.2 keeps this many bytes. */

#define FAILURES STATUS "/failures/failure"
/* Takes a node and a resource. */
#define HISTORY STATUS "/node_history/node[@name='%s']/resource_history[@id='%s']/operation_history"
/* Takes a resource. */
#define MONITOR_OPS CIB_PRIMITIVE "/action[@name='monitor']"

/* Splits the text at its last underscore, and returns what followed, or "" if there is none. */
static const char *split_last_part(char *text)
{
    char *separator = strrchr(text, '_');

    if (!separator)
        return "";
    *separator = '\0';
    return separator + 1;
}

/*
 * Parses an operation key into *failure. An operation key is RESOURCE_ACTION_INTERVAL. The
 * resource's ID may contain underscores, so the key is split from its end. Comparing a prefix would
 * mistake `redis_vip` for `redis`.
 */
static void parse_operation_key(const char *text, struct failed_action *failure)
{
    char *key = xstrdup(text);

    failure->interval_ms = (int)parse_leading(split_last_part(key), INT32_MAX);
    failure->action = split_last_part(key);
    if (str_eq(failure->action, "to") || str_eq(failure->action, "from")) {
        const char *direction = failure->action;

        failure->action = text_format("%s_%s", split_last_part(key), direction);
    }
    key[strcspn(key, ":")] = '\0';
    failure->resource = text_own(key);
}

struct failed_actions failed_actions_read(const struct cluster_status *cluster)
{
    cleanup_strlist struct strlist keys = cluster_status_column(cluster, FAILURES, "op_key");
    cleanup_strlist struct strlist nodes = cluster_status_column(cluster, FAILURES, "node");
    cleanup_strlist struct strlist reasons = cluster_status_column(cluster, FAILURES, "exitreason");
    cleanup_strlist struct strlist calls = cluster_status_column(cluster, FAILURES, "call");
    cleanup_strlist struct strlist codes = cluster_status_column(cluster, FAILURES, "exitcode");
    struct failed_actions actions = {.count = keys.count};

    actions.items = xcalloc(actions.count + 1, sizeof(*actions.items));
    for (size_t i = 0; i < actions.count; i++) {
        struct failed_action *failure = &actions.items[i];

        parse_operation_key(keys.item[i], failure);
        failure->node = text_format("%s", nodes.item[i]);
        failure->reason = text_format("%s", reasons.item[i]);
        failure->call = (int)parse_leading(calls.item[i], INT32_MAX);
        failure->exit_code = (int)parse_leading(codes.item[i], INT32_MAX);
    }
    return actions;
}

void failed_actions_clear(struct failed_actions *actions)
{
    free(actions->items);
    *actions = (struct failed_actions){};
}

const struct failed_action *failed_actions_last(const struct failed_actions *actions,
                                                const char *resource)
{
    for (size_t i = actions->count; i > 0; i--) {
        if (str_eq(actions->items[i - 1].resource, resource))
            return &actions->items[i - 1];
    }
    return nullptr;
}

static bool is_failure_of(const struct failed_action *failure, const char *resource,
                          const char *node)
{
    return str_eq(failure->resource, resource) && str_eq(failure->node, node);
}

/*
 * Returns true if the result is only degraded. crm_mon lists degraded results among the failures,
 * although the resource is running.
 */
static bool is_degraded_result(const struct failed_action *failure)
{
    return failure->exit_code >= OCF_DEGRADED;
}

/* Returns when the first operation at that XPath got its current result, or 0 if there is none. */
static time_t result_time(const struct cluster_status *cluster, const char *operation)
{
    const char *text = xpath_text(cluster, "%s/@last-rc-change", operation);
    struct tm when = {.tm_isdst = -1};

    if (!text || !strptime(text, "%a %b %d %T %Y", &when))
        return 0;
    return mktime(&when);
}

/*
 * Returns the interval of a monitor whose current result is degraded, or -1 if there is none. The
 * history also keeps degraded results that are over, because the same monitor has succeeded since
 * or because the role has changed.
 */
static int degraded_interval_ms(const struct cluster_status *cluster, const char *resource,
                                const char *node)
{
    const char *degraded = text_format(
        HISTORY "[@rc='190' or @rc='191'][not(@call < ../operation_history[not(@interval)]/@call)]",
        node, resource);
    const char *interval = xpath_text(cluster, "%s/@interval", degraded);
    const char *succeeded;

    if (!interval)
        return -1;
    succeeded =
        text_format(HISTORY "[@interval='%s'][@rc='0' or @rc='8']", node, resource, interval);
    if (result_time(cluster, degraded) < result_time(cluster, succeeded))
        return -1;
    return (int)parse_leading(interval, INT32_MAX); /* It ends in "ms". */
}

static bool succeeded_later(const struct cluster_status *cluster,
                            const struct failed_action *failure, const char *action)
{
    return cluster_status_has(cluster, HISTORY "[@task='%s' and @rc='0' and @call > %d]",
                              failure->node, failure->resource, action, failure->call);
}

static bool is_primary_crash(const struct failed_action *failure)
{
    return str_eq(failure->action, "monitor") && failure->exit_code == OCF_FAILED_PROMOTED;
}

/*
 * Returns true if the resource has recovered from the failure. Pacemaker recovers from a crash of
 * the primary by a demotion. The history keeps only the last action, so a later promotion or stop
 * counts too, unless that stop can be the result of the crash.
 */
static bool is_recovered(const struct cluster_status *cluster, const struct failed_action *failure)
{
    bool stays_stopped;

    if (succeeded_later(cluster, failure, "start"))
        return true;
    if (!is_primary_crash(failure))
        return false;
    if (succeeded_later(cluster, failure, "demote") || succeeded_later(cluster, failure, "promote"))
        return true;
    stays_stopped =
        cluster_status_has(cluster,
                           HISTORY "/parent::*[@fail-count >= @migration-threshold] | " MONITOR_OPS
                                   "[@on-fail='stop']",
                           failure->node, failure->resource, failure->resource);
    return !stays_stopped && succeeded_later(cluster, failure, "stop");
}

/*
 * Returns an unrecovered failure, or NULL. A failed start explains best why a resource is not
 * running. Otherwise the last failure counts.
 */
static const struct failed_action *find_unresolved(const struct cluster_status *cluster,
                                                   const struct failed_actions *actions,
                                                   const char *resource, const char *node)
{
    const struct failed_action *start = nullptr, *last = nullptr;

    for (size_t i = 0; i < actions->count; i++) {
        const struct failed_action *failure = &actions->items[i];

        if (!is_failure_of(failure, resource, node) || is_degraded_result(failure))
            continue;
        if (is_recovered(cluster, failure))
            continue;
        last = failure;
        if (str_eq(failure->action, "start"))
            start = failure;
    }
    return start && *start->reason ? start : last;
}

/* Our probes never return this code, so it is Pacemaker's. It does not list that as a failure. */
static bool lacks_agent(const struct cluster_status *cluster, const char *resource,
                        const char *node)
{
    return cluster_status_has(cluster, HISTORY "[@task='probe' and @rc='%d']", node, resource,
                              OCF_ERR_INSTALLED);
}

static const char *monitor_reason(const struct failed_actions *actions, const char *resource,
                                  const char *node, int interval_ms)
{
    for (size_t i = 0; i < actions->count; i++) {
        const struct failed_action *failure = &actions->items[i];

        if (is_failure_of(failure, resource, node) && failure->interval_ms == interval_ms)
            return failure->reason;
    }
    return nullptr;
}

/* Ends a reason that Pacemaker or our buffer has truncated at a word, and marks the omission. */
static void mark_truncation(char *reason)
{
    size_t length = strlen(reason);
    bool is_truncated = length == EXIT_REASON_MAX || length == FACTS_TEXT_SIZE - 1;
    char *space = is_truncated ? memrchr(reason, ' ', length - 3) : nullptr;

    if (space && !(*reason == '[' && strchr(reason, ']') > space))
        memcpy(space, " ...", sizeof(" ..."));
}

struct facts_failure failed_actions_current(const struct cluster_status *cluster,
                                            const struct failed_actions *actions,
                                            const char *resource, const char *node)
{
    int interval_ms = degraded_interval_ms(cluster, resource, node);
    const char *reason = monitor_reason(actions, resource, node, interval_ms);
    struct facts_failure current = {.is_degraded =
                                        interval_ms > 0 && !str_starts(reason, LAST_FAILURE_TAG),
                                    .interval_s = (interval_ms + 999) / 1000};
    const struct failed_action *failure = find_unresolved(cluster, actions, resource, node);

    if (current.is_degraded) {
        COPY_TEXT(current.reason, reason);
    } else if (lacks_agent(cluster, resource, node)) {
        COPY_TEXT(current.reason, "the package redis-ha-agents is not installed");
        current.is_not_installed = true;
    } else if (failure) {
        COPY_TEXT(current.reason, failure->reason);
        current.is_not_installed = failure->exit_code == OCF_ERR_INSTALLED;
    }
    mark_truncation(current.reason);
    return current;
}

bool failed_actions_may_restart(const struct cluster_status *cluster,
                                const struct failed_actions *actions, const char *resource,
                                const char *node)
{
    for (size_t i = 0; i < actions->count; i++) {
        const struct failed_action *failure = &actions->items[i];

        if (!is_failure_of(failure, resource, node) || !str_eq(failure->action, "monitor"))
            continue;
        if (is_degraded_result(failure))
            continue;
        if (!is_primary_crash(failure))
            return true;
        /* With on-fail=demote, the demotion has settled the failure. */
        if (cluster_status_has(
                cluster, MONITOR_OPS "[@role='Promoted' or @role='Master'][not(@on-fail='demote')]",
                resource))
            return true;
    }
    return false;
}
