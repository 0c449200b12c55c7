// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A gate that has exited or hangs is replaced at once. If that fails or happens too often, the
 * status is GATE_FAILED until a later attempt succeeds.
 */
#include "agents/redis/watch/gate/supervisor.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/watermark.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/route.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/listeners.h"
#include "lib/process/ports.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>

constexpr int RESPONSE_MS = 300;
constexpr int HUNG_POLLS = 3; /* A gate that uses no CPU is hung after this many failed polls. */
constexpr int SPINNING_POLLS = 25; /* This limit applies to a gate that uses CPU time. */
constexpr int START_MS = 3000;
constexpr int STOP_MS = 1000;
constexpr int CIB_MS = 1000;
constexpr int RETRY_MS = 10000;
constexpr int STARTS_WINDOW_MS = 30000;
/* An HAProxy restarts and reports its backends within this time. */
constexpr int POSTPONE_MS = 30000;

/* This file in the state directory exists from the start of the mode until it is turned off. */
#define ACCEPTED_FILE "synchronous"
/* This one exists while the mode has not begun because of an HAProxy's own backends. */
#define POSTPONED_FILE "synchronous-postponed"

void gate_supervisor_open(struct gate_supervisor *supervisor, const struct ocf_context *context)
{
    *supervisor = (struct gate_supervisor){.context = context, .reservation = -1};
}

static void forget_mode(const struct ocf_context *context)
{
    (void)state_file_write(context->state_dir, ACCEPTED_FILE, nullptr);
    (void)state_file_write(context->state_dir, POSTPONED_FILE, nullptr);
    (void)state_file_write(context->state_dir, WATERMARK_FILE, nullptr);
}

int gate_supervisor_stop(struct gate_supervisor *supervisor)
{
    int rc = gate_terminate(supervisor->context, deadline_in(STOP_MS));

    forget_mode(supervisor->context);
    cleanup_closep(&supervisor->reservation);
    gate_supervisor_open(supervisor, supervisor->context);
    return rc;
}

/* ---- Starting ---- */

/* Records why no gate is running, and postpones the next attempt. */
PRINTF(3, 4)
static void give_up(struct gate_supervisor *supervisor, enum gate_state state, const char *format,
                    ...)
{
    struct gate_status status = {.state = state, .port = supervisor->status.port};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(status.problem, sizeof(status.problem), format, arguments);
    va_end(arguments);
    if (!str_eq(status.problem, supervisor->status.problem))
        log_error("redis-gate is not running: %s", status.problem);
    supervisor->status = status;
    supervisor->retry_ms = clock_ms() + RETRY_MS;
}

/* If the CIB does not respond, the mode begins, and such an HAProxy keeps it from being on. */
static bool has_bypassing_haproxy(const char *resource)
{
    cleanup_free char *path =
        xasprintf("//node/transient[contains(@name, '" OWN_BACKENDS_ATTRIBUTE "')]"
                  "[contains(concat(' ', @value), ' %s:')]/@name",
                  resource);
    cleanup_strlist struct strlist found = {};

    (void)effective_values(path, deadline_in(CIB_MS), &found);
    return found.count;
}

/*
 * Returns true if an HAProxy that has had its own backends may only be restarting, alone or with
 * the whole cluster. It has no attribute meanwhile, and could not start again once the mode has
 * begun.
 */
static bool awaits_haproxy(struct gate_supervisor *supervisor)
{
    cleanup_free char *postponed = state_file_read(supervisor->context->state_dir, POSTPONED_FILE);

    if (postponed && !supervisor->begin_ms)
        supervisor->begin_ms = clock_ms() + POSTPONE_MS;
    return clock_ms() < supervisor->begin_ms;
}

/* Returns false if the mode must not begin. Once it has, a change of the layout does not end it. */
static bool accept_layout(struct gate_supervisor *supervisor, const struct gate_task *task)
{
    const struct ocf_context *context = supervisor->context;
    cleanup_free char *accepted = state_file_read(context->state_dir, ACCEPTED_FILE);

    if (accepted)
        return true;
    if (!task->is_in_use &&
        gate_count_possible_servers(context->instance, task->nodes, deadline_in(CIB_MS)) <
            SYNCHRONOUS_SERVERS_MIN) {
        give_up(supervisor, GATE_REFUSED,
                "with fewer than %d servers, any one failure would stop all writes",
                SYNCHRONOUS_SERVERS_MIN);
        return false;
    }
    if (!task->is_in_use && has_bypassing_haproxy(context->instance)) {
        give_up(supervisor, GATE_REFUSED, "an HAProxy has backends that would bypass it");
        (void)state_file_write(context->state_dir, POSTPONED_FILE, "");
        supervisor->begin_ms = clock_ms() + POSTPONE_MS;
        return false;
    }
    if (!task->is_in_use && awaits_haproxy(supervisor)) {
        supervisor->status = (struct gate_status){.state = GATE_OFF};
        supervisor->retry_ms = clock_ms() + RETRY_MS;
        return false;
    }
    (void)state_file_write(context->state_dir, POSTPONED_FILE, nullptr);
    (void)state_file_write(context->state_dir, ACCEPTED_FILE, "");
    return true;
}

static int reserve_port(struct gate_supervisor *supervisor, int port)
{
    if (supervisor->reservation < 0)
        supervisor->reservation = port_reserve(port);
    return supervisor->reservation < 0 ? supervisor->reservation : 0;
}

/*
 * Returns 0 if the port is ours alone at the addresses of a command line. The reservation does not
 * keep root's programs off it, which lets HAProxy have it at the virtual IP.
 */
static int check_addresses(const struct strlist *argv, int port)
{
    struct proc_id owner;

    for (size_t i = GATE_FIRST_ADDRESS; i < argv->count; i++) {
        bool is_any = str_eq(argv->item[i], "0.0.0.0") || str_eq(argv->item[i], "::");

        if (listener_owner(nullptr, is_any ? nullptr : argv->item[i], port, nullptr, &owner) !=
            -ENOENT)
            return -EADDRINUSE;
    }
    return 0;
}

/* Builds the command line. Returns false if the server's addresses are not known yet. */
static bool make_command_line(const struct gate_supervisor *supervisor,
                              const struct gate_task *task, struct strlist *argv)
{
    cleanup_listeners struct listeners listeners = {};

    if (!task->server_pid || listeners_read(&listeners))
        return false;
    listeners_keep(&listeners, task->server_pid);
    strlist_add(argv, xstrdup(GATE_PROGRAM));
    strlist_add(argv, gate_path(supervisor->context, "sock"));
    strlist_add(argv, xasprintf("%u", task->uid));
    strlist_add(argv, xasprintf("%u", task->gid));
    strlist_add(argv, xasprintf("%d", task->port));
    for (size_t i = 0; i < listeners.count; i++) {
        if (listeners.listener[i].port == task->server_port)
            strlist_add(argv, xstrdup(listeners.listener[i].address));
    }
    return argv->count > GATE_FIRST_ADDRESS;
}

/* Starts the process and waits for its first status. Returns 0, -ESRCH if it exits, or -errno. */
static int launch(struct gate_supervisor *supervisor, const struct gate_task *task,
                  const struct strlist *argv, const char *log)
{
    cleanup_close int watermark = task->passes_through
                                      ? open("/dev/null", O_RDONLY | O_CLOEXEC)
                                      : watermark_open(supervisor->context->state_dir, true);
    const struct proc_spec spec = {.argv = (const char *const *)argv->item,
                                   .changes_user = true,
                                   .input = watermark,
                                   .log_path = log};
    cleanup_free char *record = gate_path(supervisor->context, "process");
    struct deadline deadline = deadline_in(START_MS);
    struct proc_id process;
    int rc = watermark < 0 ? watermark : proc_start(&spec, &process);

    if (rc)
        return rc;
    rc = proc_save(record, &process);
    while (!rc &&
           gate_request(supervisor->context, &task->settings, deadline, &supervisor->status)) {
        if (proc_check(&process) == PROC_GONE)
            rc = -ESRCH;
        else if (!deadline_sleep(deadline, 2))
            rc = -ETIMEDOUT;
    }
    if (rc) {
        (void)proc_kill(&process, deadline_in(STOP_MS));
        return rc;
    }
    log_notice("started redis-gate on port %d, pid %d", task->port, (int)process.pid);
    supervisor->pid = process.pid;
    return 0;
}

static void start(struct gate_supervisor *supervisor, const struct gate_task *task, const char *log)
{
    cleanup_strlist struct strlist argv = {};
    bool has_addresses;
    int rc;

    supervisor->status.port = task->port;
    if (task->passes_through)
        forget_mode(supervisor->context);
    else if (!accept_layout(supervisor, task))
        return;
    has_addresses = make_command_line(supervisor, task, &argv);
    rc = reserve_port(supervisor, task->port);
    if (!rc)
        rc = check_addresses(&argv, task->port);
    if (rc) {
        give_up(supervisor, GATE_FAILED, "cannot use gate_port %d: %s", task->port, strerror(-rc));
        return;
    }
    if (rate_limit_reached(&supervisor->starts, GATE_STARTS_MAX, STARTS_WINDOW_MS)) {
        give_up(supervisor, GATE_FAILED, "it failed %d times within %d s; see %s", GATE_STARTS_MAX,
                STARTS_WINDOW_MS / 1000, log);
        return;
    }
    if (!has_addresses) {
        supervisor->status = (struct gate_status){.state = GATE_STARTING, .port = task->port};
        return;
    }
    rate_limit_record(&supervisor->starts);
    supervisor->failed_polls = 0;
    watermark_keep_unreadable(supervisor->context->state_dir);
    rc = launch(supervisor, task, &argv, log);
    if (rc == -ESRCH)
        give_up(supervisor, GATE_FAILED, "it exited at startup; see %s", log);
    else if (rc)
        give_up(supervisor, GATE_FAILED, "cannot start %s: %s", argv.item[0], strerror(-rc));
}

/* ---- Polling ---- */

static bool is_suitable(const struct gate_status *gate, const struct gate_task *task)
{
    /* A gate of release 3.1.0 relays no readers. */
    if (task->is_gate_only && !gate->passes_through && !gate->syncs_aof)
        return false;
    return gate->port == task->port && gate->passes_through == task->passes_through;
}

/* Polls the gate. Returns false if it has to be replaced. */
static bool poll_gate(struct gate_supervisor *supervisor, const struct gate_task *task,
                      const struct proc_id *process)
{
    uint64_t before_ns = supervisor->cpu_time_ns;
    int rc = gate_request(supervisor->context, &task->settings, deadline_in(RESPONSE_MS),
                          &supervisor->status);

    if (!rc) {
        supervisor->failed_polls = 0;
        return is_suitable(&supervisor->status, task);
    }
    /* Polls are counted instead of time, so that a pause of the machine is not taken for a hang. */
    supervisor->failed_polls++;
    supervisor->cpu_time_ns = proc_sched_time_ns(process);
    if (supervisor->failed_polls >= HUNG_POLLS || supervisor->status.state == GATE_OFF)
        supervisor->status = (struct gate_status){.state = GATE_STARTING, .port = task->port};
    if (supervisor->failed_polls <
        (supervisor->cpu_time_ns == before_ns ? HUNG_POLLS : SPINNING_POLLS))
        return true;
    log_error("redis-gate (pid %d) does not respond: %s", (int)process->pid, strerror(-rc));
    return false;
}

void gate_supervisor_check(struct gate_supervisor *supervisor, const struct gate_task *task)
{
    cleanup_free char *log = gate_path(supervisor->context, "log");
    struct proc_id process;

    supervisor->pid = 0;
    /* What has kept one kind of gate from starting need not concern the other. */
    if (task->passes_through != supervisor->passes_through)
        supervisor->retry_ms = 0;
    supervisor->passes_through = task->passes_through;
    if (clock_ms() < supervisor->retry_ms)
        return;
    server_log_trim(log);
    if (gate_find(supervisor->context, &process)) {
        (void)reserve_port(supervisor, task->port);
        if (poll_gate(supervisor, task, &process)) {
            supervisor->pid = process.pid;
            return;
        }
        /* If the mode cannot begin, the clients of a passing gate keep it. */
        if (task->is_gate_only && supervisor->status.passes_through && !task->passes_through &&
            !accept_layout(supervisor, task))
            return;
        /* A process that survives this keeps its port, which makes the start fail. */
        (void)gate_terminate(supervisor->context, deadline_in(STOP_MS));
    } else if (supervisor->status.state >= GATE_STANDBY) {
        log_error("redis-gate exited unexpectedly; see %s", log);
    }
    start(supervisor, task, log);
}
