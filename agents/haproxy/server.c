// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts, reloads and ends HAProxy's process. HAProxy runs in master-worker mode and in the
 * foreground (-W -db) of a session of its own. So the master's pid is known from the start, SIGUSR2
 * reloads, and what HAProxy says at a start or reload that fails is in its log. Also drains
 * sessions, writes the agent's own `global` section, and chooses `up` or
 * `degraded` for `<haproxy>-status`. configuration.c makes the command line.
 */
#include "haproxy/haproxy.h"

#include "lib/base/log.h"
#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>

#define POLL_MS         20
#define TERM_MS         1000 /* TERM drops all sessions at once: a healthy HAProxy ends sooner */
#define END_MARGIN_MS   2000 /* of an action's time, kept for TERM, KILL and their confirmation */
#define SIGNAL_AGAIN_MS 500

/* ---- what there is ---- */

char *haproxy_socket(const struct ocf_context *context)
{
    return xasprintf("%s/stats.sock", context->run_dir);
}

/* Nothing of Pacemaker's own environment counts: a start by the agent is one by haproxy-watch. */
void haproxy_server_open(struct haproxy_server *server, const struct ocf_context *context,
                         const struct haproxy_params *params)
{
    *server = (struct haproxy_server){.context = context, .params = params};
    server->binary = params->binary ? params->binary : server_find_program("haproxy", NULL);
    strlist_add(&server->environment, xstrdup("PATH=/usr/sbin:/usr/bin:/sbin:/bin"));
    if (params->environment)
        strlist_split(params->environment, &server->environment);
    server->own_file = xasprintf("%s/haproxy.cfg", context->run_dir);
    server->log_path = xasprintf("%s/haproxy.log", context->run_dir);
    server->socket = haproxy_socket(context);
}

void haproxy_server_close(struct haproxy_server *server)
{
    strlist_clear(&server->environment);
    free(server->own_file);
    free(server->log_path);
    free(server->socket);
    free(server->trouble);
}

/* NULL: clients reach this node, as far as a redis-watch here knows. Caller frees. */
static char *find_cut_off(const struct haproxy_server *server)
{
    cleanup_free char *note = state_file_read(server->context->run_dir, UNREACHABLE_FILE);
    char *why;

    return note && strtoll(note, &why, 10) > clock_ms() && *why ? xstrdup(why + 1) : NULL;
}

int haproxy_look(struct haproxy_server *server, struct deadline deadline, const char *last)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_free char *answer = NULL, *unreachable = NULL;
    bool is_unsure;
    int rc = haproxy_ask(server->socket, "show info;show stat", deadline, &answer);

    if (!rc && !(server->worker = haproxy_worker(answer)))
        rc = -EAGAIN;
    if (!rc)
        rc = haproxy_stat_read(answer, &stat);
    if (rc)
        return rc;
    server->limit = haproxy_limit_reached(answer, &stat);
    free(server->trouble);
    server->trouble = haproxy_trouble(&stat, server->params->backend, &is_unsure);
    if (!server->trouble && (unreachable = state_file_read(server->context->run_dir, "unreached")))
        server->trouble =
            xasprintf("clients come to %s, where HAProxy does not listen: write `bind "
                      ":::PORT v4v6`",
                      unreachable);
    if (!server->trouble)
        server->trouble = find_cut_off(server);
    server->status = server->trouble || (is_unsure && str_eq(last, "degraded")) ? "degraded" : "up";
    return 0;
}

/* ---- stop ---- */

/* Workers whose master was killed end by themselves, but not at once; one that hangs does not. */
static int end_remains(const struct haproxy_server *server)
{
    struct proc_id id;
    int rc = 0;

    while (!rc && haproxy_remains(server, &id))
        rc = proc_terminate(&id, 0, 0, server->context->deadline);
    return rc;
}

/*
 * Has HAProxy stop listening, and waits until its sessions have ended and it has, too. HAProxy 2.6
 * can lose that signal: 4 of 10 right after its stats socket answered for the first time. A second
 * one does nothing more than the first.
 */
static int drain_sessions(const struct haproxy_server *server, struct deadline deadline)
{
    int rc;

    do {
        rc = proc_signal(&server->process, SIGUSR1);
        if (!rc)
            rc = proc_wait_gone(&server->process,
                                deadline_min(deadline, deadline_in(SIGNAL_AGAIN_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline));
    return rc;
}

static int end_master(const struct haproxy_server *server)
{
    struct deadline deadline = server->context->deadline;
    int64_t left = deadline_left_ms(deadline);
    struct deadline drained =
        deadline_in(left - (left / 3 < END_MARGIN_MS ? left / 3 : END_MARGIN_MS));
    cleanup_free char *answer = NULL;
    int rc;

    drained = deadline_min(drained, deadline_in(server->params->drain_timeout_s * 1000));
    /* One that hangs has nothing to drain. */
    rc = haproxy_ask(server->socket, "show info",
                     deadline_min(drained, deadline_in(SERVER_RESPONSE_MS)), &answer);
    if (rc != -ETIMEDOUT)
        rc = drain_sessions(server, drained);
    if (!rc || rc == -ESRCH)
        return 0;
    log_notice("what is left after the drain time, or hangs, is ended now");
    return proc_terminate(&server->process, SIGTERM, TERM_MS, deadline);
}

enum ocf_exit haproxy_end(struct haproxy_server *server)
{
    int rc = server->process.pid ? end_master(server) : 0;

    if (!rc)
        rc = end_remains(server);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "HAProxy, master %d, could not be ended: %s",
                        (int)server->process.pid, proc_terminate_error(rc));
    (void)state_file_write(server->context->run_dir, "unreached",
                           NULL); /* a start renews the others */
    (void)state_file_write(server->context->run_dir, "mixed", NULL);
    (void)state_file_write(server->context->run_dir, CERTIFICATE_REFUSAL_FILE, NULL);
    server_forget(server->context);
    return OCF_SUCCESS;
}

/* ---- start ---- */

/* HAProxy's own limit of connections at its stats sockets is 10, which an exporter can use up. */
static int write_own_file(const struct haproxy_server *server)
{
    const char *user = server->params->user;
    const struct passwd *pw = user ? getpwnam(user) : NULL;
    cleanup_free char *ids =
        pw ? xasprintf("    uid %u\n    gid %u\n", pw->pw_uid, pw->pw_gid) : xstrdup("");
    cleanup_free char *startup = NULL, *text = NULL;
    int rc = haproxy_startup_prepare(server, &startup);

    if (rc)
        return rc;
    text = xasprintf("global\n"
                     "    stats socket %s/stats.sock mode 600 level admin\n"
                     "    stats maxconn 100\n"
                     "    mworker-max-reloads %" PRId64 "\n%s%s",
                     server->context->run_dir, server->params->max_old_workers, ids, startup);
    return file_write_atomic(server->own_file, text, 0600);
}

/* 0: a worker that is not `old` answers; -ESRCH: HAProxy has ended; -ETIMEDOUT. */
static int await_worker(struct haproxy_server *server, pid_t old, struct deadline deadline)
{
    do {
        cleanup_free char *answer = NULL;
        int rc = haproxy_ask(server->socket, "show info", deadline, &answer);

        server->worker = rc ? 0 : haproxy_worker(answer);
        if (server->worker && server->worker != old)
            return 0;
        if (proc_check(&server->process) == PROC_GONE)
            return -ESRCH;
    } while (deadline_sleep(deadline, POLL_MS));
    return -ETIMEDOUT;
}

static enum ocf_exit fail_launch(const struct haproxy_server *server, off_t log_from, int rc)
{
    cleanup_free char *said = server_log_since(server->log_path, log_from);
    cleanup_free char *alert = haproxy_alert(said, 0);
    const char *place = alert ? strchr(alert, '[') : NULL;

    /* A floating address comes after HAProxy, or to another node. "Binding [FILE:LINE] for ..." */
    if (place && strstr(alert, strerror(EADDRNOTAVAIL)))
        return ocf_fail(OCF_ERR_GENERIC,
                        "config: %.*s: add `transparent`: the address to bind is not on this node "
                        "now",
                        (int)strcspn(place + 1, "]"), place + 1);
    return ocf_fail(OCF_ERR_GENERIC, "HAProxy %s: %s",
                    rc == -ESRCH ? "ended at once" : "gives no answer after its start",
                    alert ? alert : server->log_path);
}

static enum ocf_exit launch_beside(struct haproxy_server *server, const struct listeners *others)
{
    cleanup_strlist struct strlist argv = {0};
    cleanup_free char *print = haproxy_config_print(server->params), *shared = NULL;
    off_t log_from = server_log_end(server->log_path);
    struct proc_spec spec = {.log_path = server->log_path, .environment = &server->environment};
    int rc = write_own_file(server);

    haproxy_command_line(server, "-db", &argv);
    spec.argv = (const char *const *)argv.item;
    if (!rc)
        rc = proc_start(&spec, &server->process);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "%s could not be started: %s", server->binary,
                        strerror(-rc));
    rc = await_worker(server, 0, deadline_in(deadline_left_ms(server->context->deadline) * 2 / 3));
    if (rc)
        return fail_launch(server, log_from, rc);
    shared = haproxy_shared_port(others);
    if (shared)
        return ocf_fail(OCF_ERR_GENERIC, "%s", shared);
    (void)state_file_write(server->context->run_dir, "configuration", print);
    (void)state_file_write(server->context->run_dir, "refusal", NULL);
    rc = server_record(server->context, &server->process);
    return rc ? ocf_fail(OCF_ERR_GENERIC, "HAProxy's process could not be noted: %s", strerror(-rc))
              : OCF_SUCCESS;
}

enum ocf_exit haproxy_launch(struct haproxy_server *server)
{
    cleanup_free char *stranger = NULL;
    cleanup_listeners struct listeners others = {0};
    enum ocf_exit outcome;

    if (end_remains(server))
        return ocf_fail(OCF_ERR_GENERIC, "what is left of HAProxy could not be ended");
    stranger = haproxy_stranger(server);
    if (stranger)
        return ocf_fail(OCF_ERR_GENERIC, "%s", stranger);
    haproxy_config_directories(server->params);
    (void)listeners_read(&others);
    outcome = launch_beside(server, &others);
    if (outcome)
        (void)end_remains(server);
    return outcome;
}

/* ---- reload ---- */

/*
 * HAProxy 2.6 loses a signal that comes right after a reload: 6 of 12 as soon as the new worker
 * answers, 1 of 12 20 ms later. A signal that HAProxy heard is in its log at once, if that log is
 * ours. 0; -EINVAL: the master gave the new configuration up, *alert says why; -ESRCH: it has
 * ended; -ETIMEDOUT: no new worker answers.
 */
static int reload_and_wait(struct haproxy_server *server, pid_t old, char **alert)
{
    off_t log_from = server_log_end(server->log_path);
    int rc = proc_signal(&server->process, SIGUSR2);

    while (!rc) {
        struct deadline again =
            deadline_min(server->context->deadline, deadline_in(SIGNAL_AGAIN_MS));
        cleanup_free char *said = NULL;

        rc = await_worker(server, old, again);
        if (rc != -ETIMEDOUT)
            return rc;
        said = server_log_since(server->log_path, log_from);
        /* Workers give alerts too, of servers that are down: only the master's own count. */
        if ((*alert = haproxy_alert(said, server->process.pid)))
            return -EINVAL;
        if (!deadline_passed(server->context->deadline))
            rc = log_from && !strstr(said, "Reloading HAProxy")
                     ? proc_signal(&server->process, SIGUSR2)
                     : 0;
    }
    return rc;
}

int haproxy_reload(struct haproxy_server *server, char **problem)
{
    cleanup_free char *print = haproxy_config_print(server->params), *answer = NULL;
    cleanup_free char *write_backends =
        state_file_read(server->context->run_dir, WRITE_BACKENDS_FILE);
    int rc = haproxy_ask(server->socket, "show info", server->context->deadline, &answer);
    pid_t old = rc ? 0 : haproxy_worker(answer);

    if (!rc && old == server->process.pid) {
        *problem =
            xstrdup("HAProxy runs without -W, so it cannot be reloaded; restart the resource");
        return -ENOTSUP;
    }
    if (!rc)
        rc = write_own_file(server);
    if (!rc)
        rc = reload_and_wait(server, old, problem);
    if (rc) /* The previous configuration keeps running. */
        (void)state_file_write(server->context->run_dir, WRITE_BACKENDS_FILE, write_backends);
    if (!rc) {
        (void)state_file_write(server->context->run_dir, "configuration", print);
        (void)state_file_write(server->context->run_dir, "mixed", NULL); /* of the worker before */
    } else if (!*problem) {
        *problem = xasprintf("HAProxy, master %d, could not be reloaded: %s (log: %s)",
                             (int)server->process.pid, strerror(-rc), server->log_path);
    }
    return rc;
}
