// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ends the server. Gives it as much time as there is to save its data, and keeps enough to kill it.
 */
#include "redis/redis.h"

#include "lib/base/log.h"
#include <errno.h>
#include <signal.h>

#define AGAIN_MS        1000 /* between two requests to end */
#define TERM_GRACE_MS   2000
#define KILL_RESERVE_MS 1500
#define WORKING_MS      30000 /* as redis-watch has it */
#define LOOK_MS         100

static bool tells_its_pid(struct redis_view *view)
{
    return view->client && redis_view_refresh(view, deadline_in(AGAIN_MS)) == 0;
}

/* Whether it is the process to be ended that answers. A connection that was made before may be
 * gone: redis-watch and Sentinel drop all clients of a server that gets another role. */
static bool answers(const struct redis_server *server, struct redis_view *view)
{
    cleanup_free char *problem = NULL;

    if (!tells_its_pid(view)) {
        redis_client_close(&view->client);
        (void)redis_client_open(&server->endpoint, deadline_in(AGAIN_MS), &view->client, &problem);
        if (!tells_its_pid(view))
            return false;
    }
    return view->info.process_id == view->process.pid;
}

/*
 * SHUTDOWN saves as the settings in force say, and SHUTDOWN SAVE in any case: `save` or
 * `appendonly` may have been changed since the start, here or there. Redis refuses it while it
 * writes its first append only file, and takes it, without that file, while the writing has yet to
 * begin.
 *
 *   0       the connection was closed, which is its only good answer; or it is to be sent again
 *   -EIO    the server cannot save, and will not end by TERM either
 *   -errno  it was refused or could not be sent
 */
static int send_shutdown(const struct redis_server *server, struct redis_view *view,
                         struct deadline deadline)
{
    bool saves = !view->info.aof_enabled && server->conf && redis_conf_is_persistent(server->conf);
    int rc;

    if (view->info.aof_rewrite_due && !str_eq(view->info.aof_rewrite_status, "err"))
        return 0;
    rc = redis_command_args(view->client, deadline, NULL, "SHUTDOWN", saves ? "SAVE" : NULL);
    if (rc != -EREMOTEIO)
        return rc == -ECONNRESET || rc == -EPROTO ? 0 : rc;
    log_warning("SHUTDOWN failed: %s", redis_client_error_text(view->client));
    if (!str_starts(redis_client_error_text(view->client), "ERR Errors trying to SHUTDOWN"))
        return rc;
    return view->info.aof_rewriting ? 0 : -EIO;
}

/*
 * Asks again and again, since a request may be refused or get lost. A server in a script takes no
 * command, but TERM, which saves as SHUTDOWN does. 0: the server is gone; -EIO: it cannot save;
 * -ETIMEDOUT; -errno.
 */
static int ask_to_end(const struct redis_server *server, struct redis_view *view,
                      struct deadline deadline)
{
    bool told = false;
    int rc;

    do {
        rc = answers(server, view) ? send_shutdown(server, view, deadline) : -ENOTCONN;
        if (rc == -EIO)
            return rc;
        if (rc && !told)
            log_warning("pid %d does not accept SHUTDOWN; sending SIGTERM", (int)view->process.pid);
        told |= rc != 0;
        if (rc)
            (void)proc_signal(&view->process, SIGTERM);
        rc = proc_wait_gone(&view->process, deadline_min(deadline, deadline_in(AGAIN_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline));
    return rc;
}

/* Of the time that is left, what a server may have before it is killed. */
static int64_t most_ms(struct deadline deadline)
{
    int64_t left = deadline_left_ms(deadline);

    return left - KILL_RESERVE_MS > left / 2 ? left - KILL_RESERVE_MS : left / 2;
}

/* It gives no answer since it carries out a long command, and saves after that. */
static bool works(const struct redis_view *view)
{
    uint64_t before = proc_work_ns(&view->process);

    (void)deadline_sleep(deadline_in(LOOK_MS), LOOK_MS);
    return proc_work_ns(&view->process) - before >= LOOK_MS * 1000000 / 2;
}

/* How long TERM may take. A server that hangs, or cannot save, gets little time. A core dump gets
 * all there is: only KILL cuts it short. */
static int64_t grace_ms(const struct redis_view *view, bool hangs, struct deadline deadline)
{
    int64_t grace = hangs && works(view) ? WORKING_MS : TERM_GRACE_MS, most = most_ms(deadline);

    return view->dying || most < grace ? most : grace;
}

enum ocf_exit redis_shutdown(const struct redis_server *server, struct redis_view *view)
{
    struct deadline deadline = server->context->deadline;
    bool hangs = view->state == REDIS_SILENT && view->timed_out;
    int rc = redis_view_is_stuck(server, view) ? -EBUSY : -ETIMEDOUT;

    if (rc != -EBUSY && !hangs && !view->dying)
        rc = ask_to_end(server, view, deadline_in(most_ms(deadline)));
    view->saved = rc == 0;
    if (rc == -ETIMEDOUT && !hangs && !view->dying)
        log_error("pid %d has not exited within the stop timeout. Writes that it has not saved are "
                  "lost on this node; raise the timeout (see redis-ha check)",
                  (int)view->process.pid);
    if (rc && rc != -EBUSY) {
        if (!view->dying)
            log_warning("pid %d %s; sending SIGTERM, then SIGKILL", (int)view->process.pid,
                        hangs ? "does not respond" : "did not exit");
        rc = proc_terminate(&view->process, SIGTERM, grace_ms(view, hangs, deadline), deadline);
    }
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "stop: cannot terminate pid %d (%s): %s",
                        (int)view->process.pid, server->binary ? server->binary : "the server",
                        proc_terminate_error(rc));
    return OCF_SUCCESS;
}
