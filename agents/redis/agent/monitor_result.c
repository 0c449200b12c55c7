// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Maps the state of the server to the exit code and the exit reason of a monitor. It does no I/O.
 *
 * Where two codes are given, the second applies to the primary.
 *
 *     Stopped, or a foreign server responds      7; 9 after a crash of the primary
 *     Unresponsive for down_after                1 or 9; 190 or 191 while redis-watch spares it
 *     Rejects our login, at maxclients, or TLS   190 or 191, because the server is alive
 *     Loading, or busy with a script             0 or 8
 *     Replica                                    0; 190 without a link, or if it cannot save
 *     Primary                                    8; 191 if it cannot save, or rejects writes
 *     Unknown                                    1 or 9
 */
#include "agents/redis/agent/redis.h"

#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include <string.h>

static enum ocf_exit running_code(bool is_promoted)
{
    return is_promoted ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
}

static enum ocf_exit degraded_code(bool is_promoted)
{
    return is_promoted ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
}

static enum ocf_exit stopped_result(const struct redis_monitor_input *input, char **reason)
{
    if (!input->view->crashed || input->is_probe)
        return OCF_NOT_RUNNING;
    if (input->corruption_advice)
        *reason = xstrdup(input->corruption_advice);
    else
        *reason = redis_crashes_reason(input->crashes);
    if (*reason)
        return OCF_NOT_RUNNING;
    *reason = xasprintf("the server (pid %d) exited unexpectedly; check the Redis and kernel logs",
                        (int)input->view->process.pid);
    return input->promoted ? OCF_FAILED_PROMOTED : OCF_NOT_RUNNING;
}

/*
 * Returns the result for a server that cannot be queried. The agent cannot query a server that
 * rejects its connection, so the last known role is reported. This is not a failure: clients are
 * still being served, and a restart could lose unsaved data.
 */
static enum ocf_exit inaccessible_result(const struct redis_monitor_input *input, bool is_promoted,
                                         char **reason)
{
    if (input->is_probe)
        return running_code(is_promoted);
    if (input->view->state == REDIS_FULL) {
        cleanup_free char *port = xasprintf("%d", input->port);

        *reason = finding_reason(FINDING_MAXCLIENTS_REACHED, "port", port);
    } else {
        *reason = xasprintf("the server on port %d: %s", input->port, input->view->problem);
    }
    return degraded_code(is_promoted);
}

/*
 * Returns the exit reason for a failed full sync. `log` is the last replication warning in the
 * replica's log. The caller frees the reason.
 */
static char *sync_failure_reason(const char *detail, const char *log)
{
    if (strstr(log, "RDB format version"))
        return finding_reason(FINDING_RDB_VERSION_UNSUPPORTED, "log", log);
    return finding_reason(FINDING_FULL_SYNC_FAILED, "log", log, "detail", detail);
}

/*
 * Returns the exit reason for a lost replication link. `log` is as above, or NULL if there is no
 * such warning. The caller frees the reason.
 */
static char *link_down_reason(const struct redis_info *info, const char *log)
{
    cleanup_free char *address = xasprintf("%s:%d", info->primary_host, info->primary_port);

    if (log && strstr(log, "RDB format version"))
        return finding_reason(FINDING_RDB_VERSION_UNSUPPORTED, "log", log);
    if (redis_log_is_auth_error(log))
        return finding_reason(FINDING_REPLICA_AUTH_FAILED, "address", address, "log", log);
    return finding_reason(FINDING_REPLICA_LINK_DOWN, "address", address, "log", log);
}

/*
 * Returns the exit reason for a rejected write. `error` is the server's reply to the test write.
 * The caller frees the reason.
 */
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

/* Explains why a replica is not replicating. The caller frees the reason. */
static char *replication_failure_reason(const struct redis_monitor_input *input)
{
    const struct redis_info *info = &input->view->info;
    const char *detail = input->watch->reason;
    bool watch_reports_sync_failure = *detail && input->watch->state == REDIS_WATCH_OK;

    if (watch_reports_sync_failure && input->log)
        return sync_failure_reason(detail, input->log);
    if (redis_is_detached(info))
        return xstrdup(*detail ? detail : "this replica is detached: there is no primary yet");
    /* Valkey 9 shows a request that was rejected as a sync in progress until it sends the next. */
    if (info->sync_in_progress && (info->sync_bytes >= 0 || !redis_log_is_auth_error(input->log)))
        return xasprintf("full sync from %s:%d in progress", info->primary_host,
                         info->primary_port);
    if (info->link_up)
        return xasprintf("no traffic from the primary %s:%d; check the primary and the network",
                         info->primary_host, info->primary_port);
    return link_down_reason(info, input->log);
}

static enum ocf_exit replica_result(const struct redis_monitor_input *input, char **reason)
{
    if (input->save_error)
        *reason = xstrdup(input->save_error);
    else if (input->link_lost && input->watch->state != REDIS_WATCH_ELECTED)
        *reason = replication_failure_reason(input);
    if (*reason)
        return OCF_DEGRADED;
    /* The Promoted monitor expects another code, so Pacemaker lists this result as a failure. */
    if (input->promoted && !input->is_probe)
        *reason = xstrdup("this server is no longer the primary; it has become a replica");
    return OCF_SUCCESS;
}

static enum ocf_exit primary_result(const struct redis_monitor_input *input, char **reason)
{
    bool is_promoted = input->mode != REDIS_MODE_PLAIN;

    if (input->watch->state == REDIS_WATCH_DEPOSED) {
        *reason = xasprintf("%s; this server does not accept writes", input->watch->reason);
        return OCF_FAILED_PROMOTED;
    }
    if (input->watch->state == REDIS_WATCH_PAUSED)
        *reason = xasprintf("writes are paused: %s", input->watch->reason);
    else if (input->save_error)
        *reason = xstrdup(input->save_error);
    else if (input->write_error)
        *reason = write_failure_reason(input->write_error);
    else if (input->log)
        *reason = xstrdup(input->log);
    return *reason ? degraded_code(is_promoted) : running_code(is_promoted);
}

/* Returns true if the server does not respond to the agent, but redis-watch spares it. */
static bool is_spared(const struct redis_monitor_input *input)
{
    if (input->view->state != REDIS_UNRESPONSIVE)
        return false;
    return input->watch->state != REDIS_WATCH_NONE && input->watch->state != REDIS_WATCH_HUNG;
}

static enum ocf_exit failure_result(const struct redis_monitor_input *input, char **reason)
{
    const struct redis_view *view = input->view;
    const char *problem = view->problem ? view->problem : "no response";

    if (redis_view_has_timed_out(view)) {
        if (input->unresponsive_ms < input->down_after_ms &&
            input->watch->state != REDIS_WATCH_HUNG)
            return running_code(input->promoted);
        *reason = xasprintf("the server (pid %d) did not respond within %lld ms (down_after)",
                            (int)view->process.pid, (long long)input->down_after_ms);
    } else if (view->state == REDIS_UNRESPONSIVE) {
        *reason =
            xasprintf("the server (pid %d) is unreachable: %s", (int)view->process.pid, problem);
    } else {
        *reason = xasprintf("the server on port %d is %s: %s", input->port,
                            redis_state_names[view->state], problem);
    }
    if (is_spared(input))
        return degraded_code(input->promoted);
    return input->promoted ? OCF_FAILED_PROMOTED : OCF_ERR_GENERIC;
}

bool redis_role_change_is_pending(const struct redis_monitor_input *input)
{
    bool is_primary = input->view->state == REDIS_PRIMARY;

    if (input->is_probe || input->watch->state != REDIS_WATCH_EARLY)
        return false;
    return input->promoted != is_primary;
}

/*
 * Returns true if the server rejects a command that redis-watch needs. The next role change of such
 * a server would fail, so the monitor warns about it in advance.
 */
static bool rejects_required_command(const struct redis_monitor_input *input)
{
    if (input->is_probe || input->watch->state != REDIS_WATCH_REJECTING)
        return false;
    return redis_state_is_alive(input->view->state);
}

/* Returns the role to report for a server that does not reveal its own. */
static bool is_assumed_promoted(const struct redis_monitor_input *input)
{
    if (input->mode == REDIS_MODE_PLAIN)
        return false;
    return input->promoted || redis_view_is_loading_primary(input->view);
}

enum ocf_exit redis_monitor_result(const struct redis_monitor_input *input, char **reason)
{
    bool is_promoted = is_assumed_promoted(input);

    *reason = nullptr;
    if (redis_role_change_is_pending(input))
        return running_code(input->promoted);
    if (rejects_required_command(input)) {
        *reason = xstrdup(input->watch->reason);
        return degraded_code(is_promoted || input->view->state == REDIS_PRIMARY);
    }

    switch (input->view->state) {
    case REDIS_STOPPED:
        return stopped_result(input, reason);
    case REDIS_FOREIGN:
        return OCF_NOT_RUNNING;
    case REDIS_LOADING:
    case REDIS_BUSY:
        return running_code(is_promoted);
    case REDIS_FULL:
    case REDIS_UNTRUSTED:
    case REDIS_ACCESS_DENIED:
        return inaccessible_result(input, is_promoted, reason);
    case REDIS_REPLICA:
        return replica_result(input, reason);
    case REDIS_PRIMARY:
        return primary_result(input, reason);
    case REDIS_UNRESPONSIVE:
    case REDIS_UNKNOWN:
        return failure_result(input, reason);
    }
    return OCF_ERR_GENERIC;
}
