// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Who a process is, how much it works, and its end. Facts come from /proc (proc(5)). Signals go
 * through a pidfd, so that none reaches a later process with the same pid.
 */
#include "lib/process/proc.h"

#include "lib/process/child.h"
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define POLL_MS       10   /* how often to look where there is no pidfd */
#define ENDING_MS     1000 /* for the last threads of a process that was killed */
#define ENDING_PAUSE  1
#define KILL_LEAST_MS 300 /* from a KILL to the end */
#define STAT_MAX      4096
#define STATUS_MAX    65536
#define ID_MAX        (PATH_MAX + 64)
#define DELETED       " (deleted)"            /* in /proc/PID/exe, d_path() */
#define FLAG_EXITING  0x4                     /* PF_EXITING of the kernel's linux/sched.h */
#define KILLED        (1ULL << (SIGKILL - 1)) /* in a mask of signals */

struct stat_line {
    char state;
    unsigned long flags;
    long threads;
    uint64_t start_ticks;
};

/* The second field is the program's name in brackets, with any characters in it: so what counts
 * comes after the last bracket. */
static int stat_read(pid_t pid, struct stat_line *line)
{
    cleanup_free char *text = NULL;
    const char *fields;
    char path[64];
    int rc;

    snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    rc = file_read(path, STAT_MAX, &text);
    if (rc)
        return rc == -ENOENT ? -ESRCH : rc;
    fields = strrchr(text, ')');
    if (!fields ||
        sscanf(fields,
               ") %c %*s %*s %*s %*s %*s %lu %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %ld %*s "
               "%" SCNu64,
               &line->state, &line->flags, &line->threads, &line->start_ticks) != 4)
        return -EPROTO;
    return line->state == 'Z' || line->state == 'X' ? -ESRCH : 0;
}

/*
 * A killed process is a zombie as soon as its first thread has ended, but its sockets stay open
 * until the last thread has: up to 23 ms on a busy machine, longer if it has much memory. Until
 * then its port takes connections that nobody answers, and no other server can listen there. So a
 * process is gone with its last thread, which is waited for until the deadline.
 */
static int stat_read_ended(pid_t pid, struct deadline deadline, struct stat_line *line)
{
    int rc = 0;

    do {
        line->threads = 0;
        rc = stat_read(pid, line);
    } while (rc == -ESRCH && line->threads > 1 && deadline_sleep(deadline, ENDING_PAUSE));
    return rc == -ESRCH && line->threads > 1 ? 0 : rc;
}

/* The kernel notes that the file was replaced or removed. */
static void exe_trim(char *exe)
{
    size_t length = strlen(exe), note = strlen(DELETED);

    if (length > note && str_eq(exe + length - note, DELETED))
        exe[length - note] = '\0';
}

static void exe_read(pid_t pid, char exe[PATH_MAX])
{
    char path[64];
    ssize_t n;

    snprintf(path, sizeof(path), "/proc/%d/exe", pid);
    n = readlink(path, exe, PATH_MAX - 1);
    exe[n > 0 ? n : 0] = '\0';
    exe_trim(exe);
}

static int identify(pid_t pid, struct deadline deadline, struct proc_id *id)
{
    struct stat_line line = {0};
    int rc;

    *id = (struct proc_id){0};
    exe_read(pid, id->exe);
    /* Afterwards: one that is ending has no program any more. There is no process 0. */
    rc = stat_read_ended(pid, deadline, &line);
    if (rc)
        return rc;
    id->pid = pid;
    id->start_ticks = line.start_ticks;
    return 0;
}

int proc_identify(pid_t pid, struct proc_id *id)
{
    return identify(pid, deadline_in(ENDING_MS), id);
}

uint64_t proc_age_ms(const struct proc_id *id)
{
    struct timespec now;
    uint64_t started_ms = id->start_ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);

    clock_gettime(CLOCK_BOOTTIME, &now);
    uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    return now_ms > started_ms ? now_ms - started_ms : 0;
}

/* 0: that process lives; -ESRCH: gone; -errno: could not find out. */
static int proc_probe(const struct proc_id *id, struct deadline deadline)
{
    struct proc_id now;
    int rc = identify(id->pid, deadline, &now);

    if (rc)
        return rc;
    if (now.start_ticks != id->start_ticks)
        return -ESRCH;
    /* Unreadable on either side proves nothing: pid and start time decide then. */
    if (!str_is_empty(now.exe) && !str_is_empty(id->exe) && !str_eq(now.exe, id->exe))
        return -ESRCH;
    return 0;
}

/* A thread whose SIGKILL has come runs no code of its own any more, whatever the kernel has it wait
 * for. */
static void status_read(pid_t tid, bool *killed, bool *dumps_core)
{
    cleanup_free char *text = NULL;
    const char *pending;
    char path[64];

    *killed = *dumps_core = false;
    snprintf(path, sizeof(path), "/proc/%d/status", tid);
    if (file_read(path, STATUS_MAX, &text) < 0)
        return;
    pending = strstr(text, "\nSigPnd:\t");
    *killed = pending && strtoull(strchr(pending, '\t'), NULL, 16) & KILLED;
    *dumps_core = strstr(text, "\nCoreDumping:\t1\n");
}

/* The signal and the core dump come before the exit, so they are looked for first. */
bool proc_is_dying(const struct proc_id *id)
{
    struct stat_line line = {0};
    bool killed, dumps_core;
    int rc;

    status_read(id->pid, &killed, &dumps_core);
    rc = stat_read(id->pid, &line);
    if (line.start_ticks != id->start_ticks)
        return false;
    if (rc) /* a zombie, whose other threads may still hold its memory */
        return line.threads > 1;
    return killed || dumps_core || line.flags & FLAG_EXITING;
}

static bool thread_is_stuck(pid_t tid)
{
    struct stat_line line;
    bool killed, dumps_core;

    status_read(tid, &killed, &dumps_core);
    return killed && stat_read(tid, &line) == 0 && !(line.flags & FLAG_EXITING);
}

bool proc_is_stuck(const struct proc_id *id)
{
    const struct dirent *entry;
    cleanup_closedir DIR *threads = NULL;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/task", id->pid);
    threads = proc_is_dying(id) ? opendir(path) : NULL;
    while (threads && (entry = readdir(threads)))
        if (thread_is_stuck((pid_t)strtol(entry->d_name, NULL, 10))) /* 0: no thread */
            return true;
    return false;
}

uint64_t proc_work_ns(const struct proc_id *id)
{
    cleanup_free char *text = NULL;
    uint64_t ran, waited;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/schedstat", id->pid);
    return file_read(path, STAT_MAX, &text) == 0 &&
                   sscanf(text, "%" SCNu64 " %" SCNu64, &ran, &waited) == 2
               ? ran + waited
               : 0;
}

enum proc_state proc_check(const struct proc_id *id)
{
    int rc = proc_probe(id, deadline_in(ENDING_MS));

    if (rc == 0)
        return PROC_ALIVE;
    return rc == -ESRCH ? PROC_GONE : PROC_UNKNOWN;
}

bool proc_runs_binary(const struct proc_id *id, const char *binary)
{
    cleanup_free char *resolved = NULL;

    if (str_is_empty(id->exe) || str_is_empty(binary))
        return false;
    resolved = realpath(binary, NULL);
    return str_eq(id->exe, resolved ? resolved : binary);
}

/* The folder belongs to whose rights the process has (proc(5)), also where its files are root's. */
bool proc_is_owned_by(const struct proc_id *id, uid_t user)
{
    struct stat st;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d", id->pid);
    return stat(path, &st) == 0 && (st.st_uid == 0 || st.st_uid == user);
}

bool proc_has_cwd(const struct proc_id *id, const char *directory)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/cwd", id->pid);
    return file_is_same(path, directory);
}

size_t proc_children(pid_t pid, pid_t *children, size_t most)
{
    cleanup_free char *path = xasprintf("/proc/%d/task/%d/children", (int)pid, (int)pid);
    cleanup_free char *text = NULL;
    size_t count = 0;

    (void)file_read(path, 65536, &text);
    for (char *rest = text; rest && count < most && (pid = (pid_t)strtol(rest, &rest, 10));)
        children[count++] = pid;
    return count;
}

int proc_save(const char *path, const struct proc_id *id)
{
    cleanup_free char *text = xasprintf("%d %" PRIu64 " %s\n", id->pid, id->start_ticks, id->exe);

    return file_write_atomic(path, text, 0600);
}

int proc_load(const char *path, struct proc_id *id)
{
    cleanup_free char *text = NULL;
    int read_to = 0, rc;
    size_t length;

    *id = (struct proc_id){0};
    rc = file_read(path, ID_MAX, &text);
    if (rc)
        return rc;
    /* "%n" is the place of the path, which may hold blanks. */
    if (!isdigit((unsigned char)text[0]) ||
        sscanf(text, "%d %" SCNu64 "%n", &id->pid, &id->start_ticks, &read_to) != 2 ||
        id->pid <= 0 || text[read_to] != ' ')
        return -EINVAL;
    length = strcspn(text + read_to + 1, "\n");
    if (length >= PATH_MAX || text[read_to + 1 + length] != '\n')
        return -EINVAL;
    memcpy(id->exe, text + read_to + 1, length);
    exe_trim(id->exe); /* a build of before has left it there */
    return 0;
}

static int wait_for_end(const struct proc_id *id, struct deadline deadline)
{
    cleanup_close int pidfd = pidfd_of(id->pid);
    int rc;

    /* After the handle was opened: it may be that of a later process with the same pid. */
    do
        rc = proc_probe(id, deadline);
    while (!rc && pidfd < 0 && deadline_sleep(deadline, POLL_MS));
    if (rc)
        return rc == -ESRCH ? 0 : rc;
    return pidfd < 0 ? -ETIMEDOUT : fd_wait(pidfd, POLLIN, deadline);
}

int proc_wait_gone(const struct proc_id *id, struct deadline deadline)
{
    struct deadline turn;
    bool stuck;
    int rc;

    do {
        stuck = proc_is_stuck(id);
        turn = deadline_in(PROC_STUCK_MS);
        rc = wait_for_end(id, deadline_min(deadline, turn));
        if (rc == -ETIMEDOUT && stuck && deadline_passed(turn) && proc_is_stuck(id))
            rc = -EBUSY;
    } while (rc == -ETIMEDOUT && !deadline_passed(deadline));
    return rc;
}

int proc_signal(const struct proc_id *id, int signal)
{
    cleanup_close int pidfd = pidfd_of(id->pid);
    int rc = proc_probe(id, deadline_in(0));

    if (rc)
        return rc;
    /* valgrind or a seccomp filter may know only one of the two calls. */
    rc = pidfd < 0 ? -ENOSYS : pidfd_kill(pidfd, signal);
    if (rc != -ENOSYS)
        return rc;
    return kill(id->pid, signal) ? -errno : 0;
}

/* A signal and some time to end, as proc_wait_gone(). */
static int signal_and_wait(const struct proc_id *id, int signal, struct deadline deadline)
{
    int rc = signal ? proc_signal(id, signal) : 0;

    if (rc)
        return rc == -ESRCH ? 0 : rc;
    return proc_wait_gone(id, deadline);
}

int proc_terminate(const struct proc_id *id, int first, int64_t grace_ms, struct deadline deadline)
{
    int rc = signal_and_wait(id, first, deadline_min(deadline, deadline_in(grace_ms)));

    if (rc != -ETIMEDOUT)
        return rc;
    /* Also past the deadline: a server that is killed late is better than one that runs on.
     */
    if (deadline_left_ms(deadline) < KILL_LEAST_MS)
        deadline = deadline_in(KILL_LEAST_MS);
    rc = signal_and_wait(id, SIGKILL, deadline);
    return rc == -ETIMEDOUT && proc_is_dying(id) && !proc_is_stuck(id) ? 0 : rc;
}

const char *proc_terminate_error(int rc)
{
    return rc == -EBUSY ? "it was killed and hangs in the kernel; see its disk" : strerror(-rc);
}

int proc_kill(const struct proc_id *id, struct deadline deadline)
{
    int rc = proc_signal(id, SIGKILL);

    while (rc == 0 && !proc_is_dying(id) && proc_check(id) != PROC_GONE) {
        if (!deadline_sleep(deadline, ENDING_PAUSE))
            rc = -ETIMEDOUT;
    }
    return rc == -ESRCH ? 0 : rc;
}

/* Each word in the file ends with a NUL. */
int proc_arguments(pid_t pid, struct strlist *words)
{
    cleanup_free char *path = xasprintf("/proc/%d/cmdline", (int)pid);
    cleanup_fclose FILE *file = fopen(path, "re");
    cleanup_free char *word = NULL;
    size_t size = 0;

    if (!file)
        return -errno;
    while (getdelim(&word, &size, '\0', file) > 0)
        strlist_add(words, xstrdup(word));
    return ferror(file) ? -EIO : 0;
}
