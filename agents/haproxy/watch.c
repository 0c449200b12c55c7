// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * haproxy-watch, beside each HAProxy of a cluster. It waits for the end of HAProxy and starts it
 * again, in a tenth of a second: Pacemaker takes a second or more, since it moves the floating
 * address meanwhile. It keeps `<haproxy>-status`, and tells HAProxy which Redis leads.
 *
 * It ends when there is nothing to watch any more: an action of the agent ends it before it ends
 * HAProxy, and it ends by itself when it leaves HAProxy to Pacemaker.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/run.h"
#include <errno.h>
#include <string.h>

#define LOOK_MS       1000 /* between two looks */
#define ANSWER_MS     700
#define LOOK_AGAIN_MS 100   /* after one without an answer */
#define HANGS_LOOKS   3     /* so many without an answer */
#define START_MS      10000 /* for a restart */
#define EXIT_MS       1000  /* The CIB may take this long when the program exits. */
#define RESTARTS_MAX  3     /* within */
#define RESTARTS_MS   60000

struct haproxy_watch {
    struct ocf_context context;
    struct loop *loop;
    struct attr_manager *manager;
    struct worker *worker;
    char *status_name;

    /* The thread's. */
    struct haproxy_params params;
    const char *status;                 /* NULL: not known yet */
    struct proc_id answered;            /* the worker that did so last */
    uint64_t work_ns;                   /* of that one, at the last look */
    int silent;                         /* looks without an answer */
    int64_t restarted_ms[RESTARTS_MAX]; /* when, in turn; 0: never */
    size_t restarts;
};

/* ---- on the thread ---- */

static int leave_to_pacemaker(struct haproxy_watch *watch)
{
    const struct ocf_context *context = &watch->context;
    const char *const argv[] = {"crm_resource", "--fail",      "--resource", context->instance,
                                "--node",       context->node, NULL};
    cleanup_run struct run_result result = {0};
    int rc = run_program(argv, context->deadline, &result);

    if (rc || result.exit_code)
        log_warning("Pacemaker could not be told: the next monitor does (%s)",
                    rc ? strerror(-rc) : result.output);
    else
        log_notice("Pacemaker was told, and recovers HAProxy");
    return -ECHILD;
}

/* 0: HAProxy runs again. -errno: it is Pacemaker's now, or the operator's. */
static int start_again(struct haproxy_watch *watch, struct haproxy_server *server)
{
    int64_t *restarted_ms = &watch->restarted_ms[watch->restarts % RESTARTS_MAX];
    bool managed = false;
    int rc;

    watch->context.deadline = deadline_in(START_MS);
    rc = cib_is_managed(watch->context.node, watch->context.instance, watch->context.deadline,
                        &managed);
    if (rc || !managed) {
        log_notice("HAProxy is left alone (%s): Pacemaker is not told",
                   rc ? strerror(-rc) : "maintenance mode");
        return -EPERM;
    }
    if (*restarted_ms && clock_ms() < *restarted_ms + RESTARTS_MS) {
        log_error("HAProxy was started again %d times within a minute", RESTARTS_MAX);
        return leave_to_pacemaker(watch);
    }
    (void)proc_terminate(&server->process, 0, 0, watch->context.deadline); /* it may hang */
    *restarted_ms = clock_ms();
    watch->restarts++;
    watch->silent = 0;
    if (haproxy_launch(server))
        return leave_to_pacemaker(watch);
    log_notice("HAProxy was started again, master %d", (int)server->process.pid);
    return 0;
}

/* One that answers nobody and has done nothing since the last look. Where the machine stood still,
 * or others hold all connections of the stats socket, HAProxy has worked meanwhile. */
static bool hangs(struct haproxy_watch *watch)
{
    uint64_t before = watch->work_ns;

    watch->work_ns = proc_work_ns(&watch->answered);
    watch->silent++;
    return watch->silent >= HANGS_LOOKS && watch->work_ns == before;
}

static int watch_once(struct haproxy_watch *watch, struct haproxy_server *server)
{
    int rc;

    if (server_recorded(server->context, &server->process) == PROC_GONE ||
        proc_wait_gone(&server->process, deadline_in(watch->silent ? LOOK_AGAIN_MS : LOOK_MS)) ==
            0) {
        log_error("HAProxy, master %d, has ended without being stopped", (int)server->process.pid);
        return start_again(watch, server);
    }
    rc = haproxy_look(server, deadline_in(ANSWER_MS), watch->status);
    if (rc && hangs(watch)) {
        log_error("HAProxy, master %d, hangs: %s", (int)server->process.pid, strerror(-rc));
        return start_again(watch, server);
    }
    if (rc)
        return 0;
    watch->silent = 0;
    watch->status = server->status;
    watch->answered = (struct proc_id){.pid = server->worker};
    return 0;
}

static int watch_run(void *data)
{
    struct haproxy_watch *watch = data;
    cleanup_haproxy_server struct haproxy_server server = {0};
    int rc;

    watch->context.deadline = deadline_in(START_MS);
    haproxy_server_open(&server, &watch->context, &watch->params);
    rc = watch_once(watch, &server);
    if (rc)
        attribute_publish(&watch->context, watch->status_name, "down");
    return rc;
}

/* ---- on the loop ---- */

/* Again and again. `rc` is that of the last time. */
static void watch_on(void *data, int rc)
{
    struct haproxy_watch *watch = data;

    if (watch->status && !rc)
        attr_manager_set(watch->manager, watch->status_name, watch->status, 0);
    if (rc)
        loop_stop(watch->loop);
    else
        (void)worker_start(watch->worker, watch_run, watch_on);
}

/* ---- the program ---- */

static int watch_open(void *data)
{
    struct haproxy_watch *watch = data;
    int rc = helper_answer_pings(watch->loop, &watch->context);

    if (rc)
        return rc;
    watch->status_name = xasprintf("%s-status", watch->context.instance);
    watch->manager = helper_attributes_open(watch->loop, watch->status_name);
    haproxy_follow_open(watch->loop, &watch->context, &watch->params);
    watch->worker = worker_new(watch->loop, watch);
    watch_on(watch, 0);
    return 0;
}

/*
 * An operator who stops this program in maintenance mode is taking HAProxy out of the cluster, for
 * example to return to Sentinel. In all other cases the agent stops HAProxy or restarts us.
 */
static void release_servers_if_unmanaged(const struct ocf_context *context)
{
    cleanup_free char *blocked = state_file_read(context->run_dir, BLOCKED_FILE);
    bool is_managed;

    if (!blocked)
        return;
    if (cib_is_managed(context->node, context->instance, deadline_in(EXIT_MS), &is_managed))
        return;
    if (!is_managed)
        haproxy_release_servers(context);
}

int main(int argc, char **argv)
{
    static struct haproxy_watch watch;

    if (!helper_init(argc, argv, "haproxy", &watch.context))
        return 2;
    if (helper_params_read(&watch.context, haproxy_param_table, &watch.params) < 0)
        return 1;
    if (helper_run(&watch.loop, watch_open, &watch))
        return 1;
    release_servers_if_unmanaged(&watch.context);
    return 0;
}
