// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The OCF code and the reason that a monitor answers with. One function for each group of states.
 */
#include "redis/redis.h"

#include "common/redis/state_files.h"
#include "findings/findings.h"
#include <string.h>

static enum ocf_exit judge_stopped(const struct redis_monitor_input *found, char **reason)
{
    if (!found->view->crashed || found->is_probe)
        return OCF_NOT_RUNNING;
    *reason = found->damage ? xstrdup(found->damage) : redis_crashes_reason(found->crashes);
    if (*reason)
        return OCF_NOT_RUNNING;
    *reason = xasprintf("the server (pid %d) exited unexpectedly; check the Redis and kernel logs",
                        (int)found->view->process.pid);
    return found->promoted ? OCF_FAILED_PROMOTED : OCF_NOT_RUNNING;
}

/* The role cannot be asked for, so the last known one counts. */
static enum ocf_exit judge_by_last_role(const struct redis_monitor_input *found, bool leads,
                                        char **reason)
{
    if (found->is_probe)
        return leads ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
    if (found->view->state == REDIS_FULL) {
        cleanup_free char *port = xasprintf("%d", found->port);

        *reason = finding_reason(FINDING_MAXCLIENTS_REACHED, "port", port);
    } else {
        *reason = xasprintf("the server on port %d: %s", found->port, found->view->problem);
    }
    return leads ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
}

/* `log` is the last replication warning in the replica's log. The caller frees the reason. */
static char *sync_failure_reason(const char *detail, const char *log)
{
    if (strstr(log, "RDB format version"))
        return finding_reason(FINDING_RDB_VERSION_UNSUPPORTED, "log", log);
    return finding_reason(FINDING_FULL_SYNC_FAILED, "log", log, "detail", detail);
}

/* `log` is as above, or NULL if there is no such warning. The caller frees the reason. */
static char *link_down_reason(const struct redis_info *info, const char *log)
{
    cleanup_free char *address = xasprintf("%s:%d", info->primary_host, info->primary_port);

    if (log && strstr(log, "RDB format version"))
        return finding_reason(FINDING_RDB_VERSION_UNSUPPORTED, "log", log);
    if (log && strstr(log, "AUTH"))
        return finding_reason(FINDING_REPLICA_AUTH_FAILED, "address", address, "log", log);
    return finding_reason(FINDING_REPLICA_LINK_DOWN, "address", address, "log", log);
}

/* `error` is the server's reply to the test write. The caller frees the reason. */
static char *write_failure_reason(const char *error)
{
    /* If only the agent's user is rejected, clients may still be able to write. */
    if (redis_error_is_permanent(error))
        return xasprintf("the write path could not be checked: %s", error);
    if (str_starts(error, "OOM "))
        return finding_reason(FINDING_WRITES_REJECTED_OOM, "error", error);
    if (str_starts(error, "NOREPLICAS "))
        return finding_reason(FINDING_WRITES_REJECTED_NOREPLICAS, "error", error);
    return finding_reason(FINDING_WRITES_REJECTED, "error", error);
}

static enum ocf_exit judge_replica(const struct redis_monitor_input *found, char **reason)
{
    const struct redis_info *info = &found->view->info;
    const char *why = found->word->reason;

    if (found->unsaved) {
        *reason = xstrdup(found->unsaved);
        return OCF_DEGRADED;
    }
    if (!found->unlinked || found->word->state == REDIS_WATCH_CHOSEN)
        return OCF_SUCCESS;
    if (*why && found->log && found->word->state == REDIS_WATCH_OK)
        *reason = sync_failure_reason(why, found->log);
    else if (redis_is_detached(info))
        *reason = xstrdup(*why ? why : "this replica is detached: there is no primary yet");
    else if (info->sync_in_progress)
        *reason =
            xasprintf("full sync from %s:%d in progress", info->primary_host, info->primary_port);
    else if (info->link_up)
        *reason = xasprintf("no traffic from the primary %s:%d; check the primary and the network",
                            info->primary_host, info->primary_port);
    else
        *reason = link_down_reason(info, found->log);
    return OCF_DEGRADED;
}

static enum ocf_exit judge_primary(const struct redis_monitor_input *found, char **reason)
{
    bool plain = found->mode == REDIS_MODE_PLAIN;

    if (found->word->state == REDIS_WATCH_DEPOSED) {
        *reason = xasprintf("%s; this server does not accept writes", found->word->reason);
        return OCF_FAILED_PROMOTED;
    }
    if (found->word->state == REDIS_WATCH_PAUSED)
        *reason = xasprintf("writes are paused: %s", found->word->reason);
    else if (found->unsaved)
        *reason = xstrdup(found->unsaved);
    else if (found->refusal)
        *reason = write_failure_reason(found->refusal);
    else if (found->log)
        *reason = xstrdup(found->log);
    else
        return plain ? OCF_SUCCESS : OCF_RUNNING_PROMOTED;
    return plain ? OCF_DEGRADED : OCF_DEGRADED_PROMOTED;
}

/* This agent gets no answer, but the watch has heard of no second witness that gets none either. */
static bool is_only_witness(const struct redis_monitor_input *found)
{
    return found->view->state == REDIS_SILENT && found->word->state != REDIS_WATCH_NONE &&
           found->word->state != REDIS_WATCH_HUNG;
}

static enum ocf_exit judge_failure(const struct redis_monitor_input *found, char **reason)
{
    const struct redis_view *view = found->view;
    const char *problem = view->problem ? view->problem : "no response";
    bool no_answer = view->state == REDIS_SILENT && view->timed_out;

    if (no_answer && found->silent_ms < found->down_after_ms &&
        found->word->state != REDIS_WATCH_HUNG)
        return found->promoted ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
    if (no_answer)
        *reason = xasprintf("the server (pid %d) did not respond within %lld ms (down_after)",
                            (int)view->process.pid, (long long)found->down_after_ms);
    else if (view->state == REDIS_SILENT)
        *reason =
            xasprintf("the server (pid %d) is unreachable: %s", (int)view->process.pid, problem);
    else
        *reason = xasprintf("the server on port %d is %s: %s", found->port,
                            redis_state_names[view->state], problem);
    if (is_only_witness(found))
        return found->promoted ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
    return found->promoted ? OCF_FAILED_PROMOTED : OCF_ERR_GENERIC;
}

bool redis_role_will_follow(const struct redis_monitor_input *found)
{
    return !found->is_probe && found->word->state == REDIS_WATCH_EARLY &&
           found->promoted == (found->view->state != REDIS_PRIMARY);
}

/* No change of the role will succeed, so that is told before there is one. */
static bool is_barred(const struct redis_monitor_input *found)
{
    return found->word->state == REDIS_WATCH_REJECTING && !found->is_probe &&
           redis_state_is_alive(found->view->state);
}

enum ocf_exit redis_monitor_result(const struct redis_monitor_input *found, char **reason)
{
    bool leads = found->mode != REDIS_MODE_PLAIN &&
                 (found->promoted || redis_view_is_loading_primary(found->view));

    *reason = NULL;
    if (redis_role_will_follow(found))
        return found->promoted ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
    if (is_barred(found)) {
        *reason = xstrdup(found->word->reason);
        return leads || found->view->state == REDIS_PRIMARY ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
    }

    switch (found->view->state) {
    case REDIS_STOPPED:
        return judge_stopped(found, reason);
    case REDIS_FOREIGN:
        return OCF_NOT_RUNNING;
    case REDIS_LOADING:
    case REDIS_BUSY:
        return leads ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
    case REDIS_FULL:
    case REDIS_UNTRUSTED:
    case REDIS_REFUSING: /* its clients are served, and a restart may cost what is in memory only */
        return judge_by_last_role(found, leads, reason);
    case REDIS_REPLICA:
        return judge_replica(found, reason);
    case REDIS_PRIMARY:
        return judge_primary(found, reason);
    case REDIS_SILENT:
    case REDIS_UNKNOWN:
        return judge_failure(found, reason);
    }
    return OCF_ERR_GENERIC;
}
