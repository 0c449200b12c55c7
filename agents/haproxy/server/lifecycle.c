// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy runs in master-worker mode, in the foreground of its
 * own session (-W -db). That way the master's PID is known from the start, SIGUSR2 triggers a
 * reload, and the errors of a failed start or reload end up in our log file.
 */
#include "agents/haproxy/server/lifecycle.h"

#include "agents/haproxy/server/alert.h"
#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/bypass.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/first_checks.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/ports.h"
#include "agents/haproxy/server/preamble.h"
#include "agents/haproxy/server/reload_guard.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/ha/routing/relay.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

constexpr int POLL_MS = 2; /* A new worker accepts clients before we have set its servers. */
constexpr int FIRST_CHECKS_MS = 5000; /* A start or reload waits this long for their results. */
constexpr int TERM_MS = 1000; /* SIGTERM closes all sessions, so a healthy HAProxy exits sooner. */
/* The part of a stop that is reserved for SIGTERM and SIGKILL. */
constexpr int STOP_MARGIN_MS = 2000;
constexpr int RESIGNAL_MS = 500;

#define NEW_WORKER_NOTICE "Initializing new worker ("

/* ---- stop ---- */

/* Kills the processes that still exist, and waits until they are gone. Returns 0 or -errno. */
static int kill_processes(const struct haproxy_processes *processes, struct deadline deadline)
{
    int rc = 0;

    for (size_t i = 0; !rc && i < processes->count; i++)
        rc = proc_terminate(&processes->id[i], 0, 0, deadline);
    return rc;
}

/*
 * Workers take a while to exit after their master is killed, and a hung worker never does. The
 * search is repeated, because a master may fork a worker before it is killed.
 */
static int kill_leftovers(const struct haproxy_server *server)
{
    struct haproxy_processes leftovers;
    int rc;

    do {
        leftovers = haproxy_list_processes(server);
        rc = kill_processes(&leftovers, server->context->deadline);
        free(leftovers.id);
    } while (!rc && leftovers.count);
    return rc;
}

/*
 * Requests a soft stop and waits until HAProxy has exited. HAProxy 2.6 can lose the signal (4 times
 * out of 10 right after its stats socket first responds), so it is repeated, which is harmless.
 */
static int drain_sessions(const struct haproxy_server *server, struct deadline deadline)
{
    int rc;

    do {
        rc = proc_signal(&server->process, SIGUSR1);
        if (!rc)
            rc = proc_wait_gone(&server->process, deadline_min(deadline, deadline_in(RESIGNAL_MS)));
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline));
    return rc;
}

static int stop_master(const struct haproxy_server *server)
{
    struct deadline deadline = server->context->deadline;
    int64_t remaining_ms = deadline_left_ms(deadline);
    int64_t margin_ms = remaining_ms / 3 < STOP_MARGIN_MS ? remaining_ms / 3 : STOP_MARGIN_MS;
    struct deadline drained = deadline_in(remaining_ms - margin_ms);
    cleanup_free char *reply = nullptr;
    int rc;

    drained = deadline_min(drained, deadline_in(server->params->drain_timeout_s * 1000));
    /* A hung HAProxy cannot drain its sessions. */
    rc = haproxy_request(server->socket, "show info",
                         deadline_min(drained, deadline_in(SERVER_RESPONSE_MS)), &reply);
    if (rc != -ETIMEDOUT)
        rc = drain_sessions(server, drained);
    if (!rc || rc == -ESRCH)
        return 0;
    log_notice("HAProxy is unresponsive or did not drain in time; terminating it");
    return proc_terminate(&server->process, SIGTERM, TERM_MS, deadline);
}

/* Deletes the findings that applied to the previous worker. */
static void forget_backend_findings(const struct haproxy_server *server, bool has_stopped)
{
    struct haproxy_diagnostics diagnostics;
    struct state_edit edit = haproxy_diagnostics_edit(server->context->run_dir, &diagnostics);

    str_replace(&diagnostics.mixed, nullptr);
    if (has_stopped) {
        str_replace(&diagnostics.not_holding, nullptr);
        str_replace(&diagnostics.disobeyed, nullptr);
    }
    (void)state_edit_commit(&edit);
}

enum ocf_exit haproxy_terminate(struct haproxy_server *server)
{
    /*
     * The workers are listed first. When their master dies they begin to exit, and can then no
     * longer be recognized, although their remaining threads keep the listeners open.
     */
    struct haproxy_processes processes = haproxy_list_processes(server);
    int rc = server->process.pid ? stop_master(server) : 0;

    if (!rc)
        rc = kill_processes(&processes, server->context->deadline);
    free(processes.id);
    if (!rc)
        rc = kill_leftovers(server);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not stop HAProxy (PID %d): %s",
                        (int)server->process.pid, proc_terminate_error(rc));
    haproxy_instance_set_unbound_vip(server->context->run_dir, nullptr);
    forget_backend_findings(server, true);
    (void)state_file_write(server->context->run_dir, CERTIFICATE_REFUSAL_FILE, nullptr);
    server_remove_record(server->context);
    return OCF_SUCCESS;
}

/* ---- start ---- */

/*
 * Writes the two generated files for the configuration on disk, unless it would bypass a gate. The
 * caller must hold the lock of backends.h until HAProxy has loaded them. Returns 0, or -errno
 * with *problem set.
 */
static int generate_files(const struct haproxy_server *server, char **problem)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *backends = backends_load(server->context->run_dir);
    cleanup_free char *preamble = nullptr;
    int rc;

    haproxy_config_sections(server->params, &sections);
    *problem = bypass_check_config(backends, &sections);
    if (*problem)
        return -EINVAL;
    backends_declare(backends, &sections);
    preamble = preamble_format(server, &sections, backends);
    rc = file_write_atomic(server->global_config, preamble, 0600);
    if (!rc)
        rc = backends_save(server->context->run_dir, backends);
    if (rc)
        *problem = xasprintf("Could not write to %s: %s", server->context->run_dir, strerror(-rc));
    return rc;
}

/*
 * Waits until a worker other than `old_worker` responds. Returns 0, -ESRCH if HAProxy has exited,
 * or -ETIMEDOUT.
 */
static int await_worker(struct haproxy_server *server, pid_t old_worker, struct deadline deadline)
{
    do {
        cleanup_free char *reply = nullptr;
        int rc = haproxy_request(server->socket, "show info", deadline, &reply);

        server->worker = rc ? 0 : haproxy_worker_pid(reply);
        if (server->worker && server->worker != old_worker)
            return 0;
        if (proc_check(&server->process) == PROC_GONE)
            return -ESRCH;
    } while (deadline_sleep(deadline, POLL_MS));
    return -ETIMEDOUT;
}

static enum ocf_exit report_failed_start(const struct haproxy_server *server, off_t log_offset,
                                         int rc)
{
    cleanup_free char *output = server_log_since(server->log_path, log_offset);
    cleanup_free char *alert = haproxy_alert(output, 0);
    const char *place = alert ? strchr(alert, '[') : nullptr;
    cleanup_free char *conflict = nullptr;

    /*
     * A virtual IP starts after HAProxy, or on another node. HAProxy's alert has the form "Binding
     * [FILE:LINE] for ...".
     */
    if (place && strstr(alert, strerror(EADDRNOTAVAIL)))
        return ocf_fail(
            OCF_ERR_GENERIC,
            "config: %.*s: add `transparent`: the bind address is not assigned to this node",
            (int)strcspn(place + 1, "]"), place + 1);
    if (place && strstr(alert, strerror(EADDRINUSE)) && strrchr(alert, ':'))
        conflict =
            haproxy_port_owner(server, (int)parse_leading(strrchr(alert, ':') + 1, UINT16_MAX));
    if (conflict)
        return ocf_fail(OCF_ERR_GENERIC, "%s (%.*s)", conflict, (int)strcspn(place + 1, "]"),
                        place + 1);
    return ocf_fail(OCF_ERR_GENERIC, "HAProxy %s: %s%s",
                    rc == -ESRCH ? "exited" : "does not respond after startup",
                    alert ? alert : server->log_path, alert ? "" : server_audit_hint());
}

static void set_ports(char **field, const struct backends *backends,
                      const struct haproxy_sections *sections, enum backend_ports wanted)
{
    cleanup_strlist struct strlist pairs = {};
    cleanup_free char *ports = nullptr;

    backends_list_ports(backends, sections, wanted, &pairs);
    ports = strlist_join((const char *const *)pairs.item, " ", " ");
    str_replace(field, *ports ? ports : nullptr);
}

/* Tells redis-watch how clients reach the generated backends. */
static void record_frontends(const struct haproxy_server *server)
{
    cleanup_free struct backends *backends = backends_load(server->context->run_dir);
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    struct haproxy_diagnostics diagnostics;
    struct state_edit edit;

    haproxy_config_sections(server->params, &sections);
    edit = haproxy_diagnostics_edit(server->context->run_dir, &diagnostics);
    set_ports(&diagnostics.ports, backends, &sections, PORTS_FOR_CLIENTS);
    set_ports(&diagnostics.write_ports, backends, &sections, PORTS_FOR_WRITES);
    set_ports(&diagnostics.read_ports, backends, &sections, PORTS_FOR_READS);
    diagnostics.has_readiness = *backends->readiness;
    diagnostics.readiness_port = backends_find_readiness_port(backends, &sections);
    (void)state_edit_commit(&edit);
}

/* Records that HAProxy has loaded the configuration with this checksum. */
static void record_loaded(const struct haproxy_server *server, const char *checksum, bool is_start)
{
    cleanup_free char *services = reload_guard_describe(server);
    struct haproxy_instance instance;
    struct state_edit edit = haproxy_instance_edit(server->context->run_dir, &instance);

    str_replace(&instance.checksum, checksum);
    str_replace(&instance.services, services);
    if (is_start)
        str_replace(&instance.reload_error, nullptr);
    (void)state_edit_commit(&edit);
    record_frontends(server);
}

/*
 * Completes a start or reload. The caller must not hold the lock of backends.h, since a failover
 * would have to wait.
 */
static void follow_new_worker(const struct haproxy_server *server, struct first_checks *checks)
{
    cleanup_free char *socket = xasprintf("%s/" RELAY_SOCKET_NAME, server->context->run_dir);

    relay_send_to(socket, RELAY_WORKER_NEWS, strlen(RELAY_WORKER_NEWS));
    first_checks_follow(checks, server, FIRST_CHECKS_MS);
}

static enum ocf_exit start_master(struct haproxy_server *server, const struct listeners *others)
{
    cleanup_strlist struct strlist argv = {};
    cleanup_free char *checksum = haproxy_config_checksum(server->params), *problem = nullptr;
    cleanup_close int lock = backends_lock(server->context->run_dir, server->context->deadline);
    off_t log_offset = server_log_end(server->log_path);
    struct proc_spec spec = {.log_path = server->log_path, .environment = &server->environment};
    int rc = lock < 0 ? lock : generate_files(server, &problem);

    if (problem)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    haproxy_command_line(server, "-db", server->global_config, server->backends_config, &argv);
    spec.argv = (const char *const *)argv.item;
    if (!rc)
        rc = proc_start(&spec, &server->process);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not start %s: %s", server->binary, strerror(-rc));
    rc = await_worker(server, 0, deadline_in(deadline_left_ms(server->context->deadline) * 2 / 3));
    if (rc)
        return report_failed_start(server, log_offset, rc);
    problem = haproxy_shared_port(server, others);
    if (problem)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    record_loaded(server, checksum, true);
    rc = server_record(server->context, &server->process);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not record HAProxy's PID: %s", strerror(-rc));
    return OCF_SUCCESS;
}

enum ocf_exit haproxy_launch(struct haproxy_server *server)
{
    cleanup_free char *foreign = nullptr;
    cleanup_listeners struct listeners others = {};
    cleanup_first_checks struct first_checks checks = {};
    enum ocf_exit outcome;

    if (kill_leftovers(server))
        return ocf_fail(OCF_ERR_GENERIC,
                        "Could not terminate the processes of a previous HAProxy instance");
    foreign = haproxy_foreign_instance(server);
    if (foreign)
        return ocf_fail(OCF_ERR_GENERIC, "%s", foreign);
    haproxy_create_run_directories(server->params);
    /* Under SELinux, HAProxy may not replace the socket of one that an administrator started. */
    (void)file_remove(server->socket);
    (void)listeners_read(&others);
    first_checks_expect(&checks, server, nullptr);
    outcome = start_master(server, &others);
    if (outcome)
        (void)kill_leftovers(server);
    else
        follow_new_worker(server, &checks);
    return outcome;
}

/* ---- reload ---- */

/*
 * Returns true if the master has given up a reload. An alert alone does not show that, since one is
 * also printed if a log server is missing. The texts are those of 2.4, 2.5 to 3.0, and later.
 */
static bool has_reload_failed(const char *output)
{
    return strstr(output, "in waitpid mode") || strstr(output, "Loading failure") ||
           strstr(output, "Failed to load worker");
}

/*
 * Returns the alert of the process that has read the configuration, which since HAProxy 3.1 is the
 * new worker. The running ones also log alerts, when servers go down. The caller frees the text.
 */
static char *explain_failed_reload(const struct haproxy_server *server, const char *output)
{
    const char *notice = strstr(output, NEW_WORKER_NOTICE);
    pid_t worker = notice ? (pid_t)parse_leading(notice + strlen(NEW_WORKER_NOTICE), INT32_MAX) : 0;
    char *alert = haproxy_alert(output, worker > 0 ? worker : server->process.pid);

    return alert ? alert : xasprintf("HAProxy has rejected the reload (log: %s)", server->log_path);
}

/*
 * Sends the reload signal and waits for the new worker. HAProxy 2.6 loses a signal that arrives
 * right after a reload (6 times out of 12 when the new worker first responds, and once out of 12
 * after 20 ms). It logs a received signal at once, so the signal is repeated until the log shows
 * it.
 *
 * Returns 0, -EINVAL with *alert set if the master rejected the configuration, -ESRCH if it has
 * exited, or -ETIMEDOUT.
 */
static int reload_and_wait(struct haproxy_server *server, pid_t old_worker, char **alert)
{
    off_t log_offset = server_log_end(server->log_path);
    int rc = proc_signal(&server->process, SIGUSR2);

    while (!rc) {
        struct deadline next_signal =
            deadline_min(server->context->deadline, deadline_in(RESIGNAL_MS));
        cleanup_free char *output = nullptr;

        rc = await_worker(server, old_worker, next_signal);
        if (rc != -ETIMEDOUT)
            return rc;
        output = server_log_since(server->log_path, log_offset);
        if (has_reload_failed(output)) {
            *alert = explain_failed_reload(server, output);
            return -EINVAL;
        }
        if (deadline_passed(server->context->deadline))
            return -ETIMEDOUT;

        bool is_signal_lost = log_offset && !strstr(output, "Reloading HAProxy");

        rc = is_signal_lost ? proc_signal(&server->process, SIGUSR2) : 0;
    }
    return rc;
}

/* The caller must hold the lock of backends.h. */
static int replace_worker(struct haproxy_server *server, struct first_checks *checks,
                          char **problem)
{
    cleanup_free char *loaded = state_file_read(server->context->run_dir, BACKENDS_FILE);
    cleanup_free char *reply = nullptr;
    int rc =
        haproxy_request(server->socket, "show info;show stat", server->context->deadline, &reply);
    pid_t old_worker = rc ? 0 : haproxy_worker_pid(reply);

    if (!rc && old_worker == server->process.pid) {
        *problem =
            xstrdup("Cannot reload HAProxy because it runs without -W; restart the resource");
        return -ENOTSUP;
    }
    first_checks_expect(checks, server, reply);
    if (!rc)
        rc = generate_files(server, problem);
    if (!rc)
        rc = reload_and_wait(server, old_worker, problem);
    if (!rc) /* Clients are arriving, so the verdicts come before anything else. */
        first_checks_follow(checks, server, 0);
    if (rc == -EINVAL) /* The previous configuration keeps running. */
        (void)state_file_write(server->context->run_dir, BACKENDS_FILE, loaded);
    return rc;
}

static int reload_with_lock(struct haproxy_server *server, struct first_checks *checks,
                            char **problem)
{
    cleanup_free char *checksum = haproxy_config_checksum(server->params);
    cleanup_close int lock = backends_lock(server->context->run_dir, server->context->deadline);
    int rc = lock < 0 ? lock : replace_worker(server, checks, problem);

    if (!rc) {
        record_loaded(server, checksum, false);
        forget_backend_findings(server, false);
    } else if (!*problem) {
        *problem = xasprintf("Could not reload HAProxy (PID %d): %s (log: %s)",
                             (int)server->process.pid, strerror(-rc), server->log_path);
    }
    return rc;
}

int haproxy_reload(struct haproxy_server *server, char **problem)
{
    cleanup_first_checks struct first_checks checks = {};
    int rc;

    *problem = reload_guard_check(server);
    if (*problem)
        return -EINVAL;
    rc = reload_with_lock(server, &checks, problem);
    if (!rc)
        follow_new_worker(server, &checks);
    return rc;
}
