// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A remote command outlives its ssh, and only ssh can report its end. So ssh runs in a child that
 * survives this process and its terminal, and the ban does not expire in the meantime.
 */
#include "agents/cli/verbs/maintenance/node_command.h"

#include "lib/base/fd.h"
#include "lib/process/run.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/wait.h>

constexpr int COMMAND_MS = 60 * 60 * 1000;
constexpr int POLL_MS = 100;

struct supervised {
    struct maintenance_lock *lock;
    const char *command;
};

static struct node_command_result make_result(enum node_command_outcome outcome, const char *error)
{
    struct node_command_result result = {.outcome = outcome};

    snprintf(result.error, sizeof(result.error), "%s", error);
    return result;
}

/* Uses batch mode, because nobody would see a prompt. */
static struct node_command_result run_ssh(struct maintenance_lock *lock, const char *node,
                                          const char *command)
{
    const char *const argv[] = {"ssh", "-o", "BatchMode=yes", "--", node, command, nullptr};
    const struct run_options options = {.deadline = deadline_in(COMMAND_MS),
                                        .should_continue = lock_keep_alive_callback,
                                        .data = lock};
    cleanup_run struct run_result ssh = {};
    int rc = run_program_as(&options, argv, &ssh);
    /* These codes mean that ssh has lost its connection (255), or may have been killed. */
    bool may_still_run = ssh.exit_code > 128;

    if (rc)
        return make_result(rc == -ETIMEDOUT ? NODE_COMMAND_UNKNOWN : NODE_COMMAND_FAILED,
                           strerror(-rc));
    if (!ssh.exit_code)
        return make_result(NODE_COMMAND_DONE, "");
    return make_result(may_still_run ? NODE_COMMAND_UNKNOWN : NODE_COMMAND_FAILED,
                       text_format("exit code %d: %s", ssh.exit_code, run_last_line(&ssh)));
}

const char *node_command_test(struct maintenance_lock *lock, const char *node)
{
    struct node_command_result result = run_ssh(lock, node, "true");

    return result.outcome == NODE_COMMAND_DONE ? nullptr : text_format("%s", result.error);
}

/* Runs in the child. If the parent no longer waits for the result, this releases the lock. */
static void supervise(void *data, int to_parent)
{
    const struct supervised *job = data;
    struct maintenance_lock *lock = job->lock;
    struct node_command_result result;

    lock->ignores_signals = true;
    result = run_ssh(lock, lock->node, job->command);
    if (result.outcome != NODE_COMMAND_UNKNOWN)
        (void)lock_set_indefinite(lock, false);
    if (write(to_parent, &result, sizeof(result)) < 0)
        lock_release(lock);
}

/* The child keeps the deadline. */
static struct node_command_result run_supervised(struct maintenance_lock *lock, const char *command)
{
    cleanup_close int from_child = -1;
    pid_t child = run_detached(supervise, &(struct supervised){lock, command}, &from_child);
    struct pollfd readable = {.fd = from_child, .events = POLLIN};
    struct node_command_result result;

    if (child < 0)
        return make_result(NODE_COMMAND_FAILED, strerror(-child));
    while (poll(&readable, 1, POLL_MS) <= 0) {
        if (!lock_keep_alive(lock))
            return make_result(NODE_COMMAND_CONTINUES, "");
    }
    if (read(from_child, &result, sizeof(result)) != sizeof(result))
        result = make_result(NODE_COMMAND_UNKNOWN, "the process that ran ssh was killed");
    (void)waitpid(child, nullptr, 0);
    return result;
}

struct node_command_result node_command_run(struct maintenance_lock *lock, const char *command)
{
    struct node_command_result result =
        lock_set_indefinite(lock, true)
            ? run_supervised(lock, command)
            : make_result(NODE_COMMAND_FAILED, "the constraint cannot be updated in the CIB");

    if (result.outcome == NODE_COMMAND_DONE || result.outcome == NODE_COMMAND_FAILED)
        lock->is_indefinite = false;
    return result;
}
