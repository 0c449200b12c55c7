// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Identifies, inspects and terminates processes, using /proc (see proc(5)). Signals are sent
 * through a pidfd, so that they cannot hit a later process with the same PID.
 */
#include "lib/process/proc.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/process/child.h"
#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

constexpr int POLL_MS = 10; /* Polling interval if pidfds are unavailable. */
constexpr int BUSY_SAMPLE_MS = 100;
/* Time for the remaining threads of a killed process to exit. */
constexpr int THREAD_EXIT_MS = 1000;
constexpr int THREAD_EXIT_POLL_MS = 1;
constexpr int KILL_WAIT_MIN_MS = 300; /* Minimum wait after SIGKILL. */
constexpr int STAT_MAX = 4096;
constexpr int STATUS_MAX = 65536;
#define ID_MAX         (PATH_MAX + 64)
#define DELETED_SUFFIX " (deleted)" /* Suffix that the kernel's d_path() adds to /proc/PID/exe. */
#define FLAG_EXITING   0x4          /* PF_EXITING in the kernel's linux/sched.h. */
#define SIGKILL_MASK   (1ULL << (SIGKILL - 1)) /* The bit for SIGKILL in a signal mask. */

struct stat_line {
    char state;
    unsigned long flags;
    long major_faults;
    long threads;
    uint64_t start_ticks;
};

/*
 * Parses the file stat of one thread, which is the main thread if `pid` names a process. The second
 * field is the command name in parentheses, which may contain any character, so parsing starts at
 * the last closing parenthesis.
 */
static int read_stat(pid_t pid, struct stat_line *line)
{
    cleanup_free char *text = nullptr;
    const char *fields;
    char path[64];
    int rc;

    snprintf(path, sizeof(path), "/proc/%d/task/%d/stat", pid, pid);
    rc = file_read(path, STAT_MAX, &text);
    if (rc)
        return rc == -ENOENT ? -ESRCH : rc;
    fields = strrchr(text, ')');
    if (!fields ||
        sscanf(fields,
               ") %c %*s %*s %*s %*s %*s %lu %*s %*s %ld %*s %*s %*s %*s %*s %*s %*s %ld %*s "
               "%" SCNu64,
               &line->state, &line->flags, &line->major_faults, &line->threads,
               &line->start_ticks) != 5)
        return -EPROTO;
    return line->state == 'Z' || line->state == 'X' ? -ESRCH : 0;
}

/*
 * Works like read_stat(), but treats a zombie as alive while it still has other threads, and waits
 * for them until the deadline.
 *
 * A killed process becomes a zombie when its main thread exits, but its sockets stay open until the
 * last thread has exited. That takes up to 23 ms on a busy machine, and longer with a lot of
 * memory. Meanwhile its port accepts connections without responding, and no other server can bind
 * to it.
 */
static int read_stat_after_threads_exit(pid_t pid, struct deadline deadline, struct stat_line *line)
{
    do {
        int rc;

        line->threads = 0;
        rc = read_stat(pid, line);
        if (rc != -ESRCH || line->threads <= 1)
            return rc;
    } while (deadline_sleep(deadline, THREAD_EXIT_POLL_MS));
    return 0;
}

/* Removes the suffix with which the kernel marks an executable that was replaced or deleted. */
static void strip_deleted_suffix(char *exe)
{
    size_t length = strlen(exe), suffix_length = strlen(DELETED_SUFFIX);

    if (length > suffix_length && str_eq(exe + length - suffix_length, DELETED_SUFFIX))
        exe[length - suffix_length] = '\0';
}

static void read_exe(pid_t pid, char exe[PATH_MAX])
{
    char path[64];
    ssize_t n;

    snprintf(path, sizeof(path), "/proc/%d/exe", pid);
    n = readlink(path, exe, PATH_MAX - 1);
    exe[n > 0 ? n : 0] = '\0';
    strip_deleted_suffix(exe);
}

static int identify(pid_t pid, struct deadline deadline, struct proc_id *id)
{
    struct stat_line line = {};
    int rc;

    *id = (struct proc_id){};
    read_exe(pid, id->exe);
    /*
     * The state is read second, because an exiting process loses its executable link. PID 0 is
     * reported as gone.
     */
    rc = read_stat_after_threads_exit(pid, deadline, &line);
    if (rc)
        return rc;
    id->pid = pid;
    id->start_ticks = line.start_ticks;
    return 0;
}

int proc_identify(pid_t pid, struct proc_id *id)
{
    return identify(pid, deadline_in(THREAD_EXIT_MS), id);
}

uint64_t proc_age_ms(const struct proc_id *id)
{
    struct timespec now;
    uint64_t started_ms = id->start_ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);

    clock_gettime(CLOCK_BOOTTIME, &now);
    uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    return now_ms > started_ms ? now_ms - started_ms : 0;
}

/*
 * Returns 0 if the process is alive, -ESRCH if it is gone, or another negative errno value if that
 * is unknown.
 */
static int proc_probe(const struct proc_id *id, struct deadline deadline)
{
    struct proc_id now;
    int rc = identify(id->pid, deadline, &now);

    if (rc)
        return rc;
    if (now.start_ticks != id->start_ticks)
        return -ESRCH;
    /* If either path could not be read, the PID and start time alone decide. */
    if (str_is_empty(now.exe) || str_is_empty(id->exe))
        return 0;
    return str_eq(now.exe, id->exe) ? 0 : -ESRCH;
}

/*
 * Reads whether a thread has SIGKILL pending or is dumping core. In both cases it will never run
 * its own code again, even if it is blocked in the kernel.
 */
static void read_kill_status(pid_t tid, bool *killed, bool *dumps_core)
{
    cleanup_free char *text = nullptr;
    const char *pending;
    char path[64];

    *killed = *dumps_core = false;
    snprintf(path, sizeof(path), "/proc/%d/status", tid);
    if (file_read(path, STATUS_MAX, &text) < 0)
        return;
    pending = strstr(text, "\nSigPnd:\t");
    *killed = pending && strtoull(strchr(pending, '\t'), nullptr, 16) & SIGKILL_MASK;
    *dumps_core = strstr(text, "\nCoreDumping:\t1\n");
}

/* A pending signal and a core dump precede the exit, so they must be checked first. */
bool proc_is_dying(const struct proc_id *id)
{
    struct stat_line line = {};
    bool killed, dumps_core;
    int rc;

    read_kill_status(id->pid, &killed, &dumps_core);
    rc = read_stat(id->pid, &line);
    if (line.start_ticks != id->start_ticks)
        return false;
    if (rc) /* The other threads of a zombie may still hold its memory. */
        return line.threads > 1;
    return killed || dumps_core || line.flags & FLAG_EXITING;
}

static bool thread_is_stuck(pid_t tid)
{
    struct stat_line line;
    bool killed, dumps_core;

    read_kill_status(tid, &killed, &dumps_core);
    return killed && read_stat(tid, &line) == 0 && !(line.flags & FLAG_EXITING);
}

bool proc_is_stuck(const struct proc_id *id)
{
    const struct dirent *entry;
    cleanup_closedir DIR *threads = nullptr;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/task", id->pid);
    if (!proc_is_dying(id))
        return false;
    threads = opendir(path);
    while (threads && (entry = readdir(threads)))
        if (thread_is_stuck((pid_t)strtol(entry->d_name, nullptr, 10))) /* "." and ".." yield 0. */
            return true;
    return false;
}

bool proc_awaits_disk(const struct proc_id *id)
{
    struct stat_line line;

    return read_stat(id->pid, &line) == 0 && line.start_ticks == id->start_ticks &&
           line.state == 'D';
}

int64_t proc_major_faults(const struct proc_id *id)
{
    struct stat_line line;

    return read_stat(id->pid, &line) ? 0 : line.major_faults;
}

uint64_t proc_written_bytes(const struct proc_id *id)
{
    static const char key[] = "\nwrite_bytes:";
    cleanup_free char *path = xasprintf("/proc/%d/task/%d/io", id->pid, id->pid), *text = nullptr;
    const char *line = file_read(path, STAT_MAX, &text) < 0 ? nullptr : strstr(text, key);

    return line ? strtoull(line + strlen(key), nullptr, 10) : 0;
}

uint64_t proc_sched_time_ns(const struct proc_id *id)
{
    cleanup_free char *text = nullptr;
    uint64_t running_ns, runnable_ns;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/schedstat", id->pid);
    if (file_read(path, STAT_MAX, &text) < 0)
        return 0;
    if (sscanf(text, "%" SCNu64 " %" SCNu64, &running_ns, &runnable_ns) != 2)
        return 0;
    return running_ns + runnable_ns;
}

/* The kernel adds a wait to the time only when it ends, so the current one shows in the state. */
bool proc_is_busy(const struct proc_id *id, uint64_t before_ns, int64_t elapsed_ms)
{
    struct stat_line line;

    if (read_stat(id->pid, &line) == 0 && line.state == 'R')
        return true;
    return proc_sched_time_ns(id) >= before_ns + (uint64_t)elapsed_ms * 1000000 / 2;
}

bool proc_sample_busy(const struct proc_id *id)
{
    uint64_t before_ns = proc_sched_time_ns(id);

    (void)deadline_sleep(deadline_in(BUSY_SAMPLE_MS), BUSY_SAMPLE_MS);
    return proc_is_busy(id, before_ns, BUSY_SAMPLE_MS);
}

enum proc_state proc_check(const struct proc_id *id)
{
    int rc = proc_probe(id, deadline_in(THREAD_EXIT_MS));

    if (rc == 0)
        return PROC_ALIVE;
    return rc == -ESRCH ? PROC_GONE : PROC_UNKNOWN;
}

bool proc_runs_binary(const struct proc_id *id, const char *binary)
{
    cleanup_free char *resolved = nullptr;

    if (str_is_empty(id->exe) || str_is_empty(binary))
        return false;
    resolved = realpath(binary, nullptr);
    return str_eq(id->exe, resolved ? resolved : binary);
}

/*
 * /proc/PID is owned by the effective user of the process, even when the files in it are owned by
 * root; see proc(5).
 */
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

size_t proc_children(pid_t pid, pid_t *children, size_t capacity)
{
    cleanup_free char *path = xasprintf("/proc/%d/task/%d/children", (int)pid, (int)pid);
    cleanup_free char *text = nullptr;
    size_t count = 0;

    if (file_read(path, STATUS_MAX, &text) < 0)
        return 0;
    for (char *rest = text; count < capacity; count++) {
        pid_t child = (pid_t)strtol(rest, &rest, 10);

        if (child == 0)
            break;
        children[count] = child;
    }
    return count;
}

bool proc_has_open_file(pid_t pid, const char *pattern)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_closedir DIR *dir = opendir(directory);
    const struct dirent *entry;

    while (dir && (entry = readdir(dir))) {
        char path[PATH_MAX];
        ssize_t length = readlinkat(dirfd(dir), entry->d_name, path, sizeof(path) - 1);

        path[length > 0 ? length : 0] = '\0';
        if (fnmatch(pattern, path, 0) == 0)
            return true;
    }
    return false;
}

int proc_find_descriptor(pid_t pid, int fd, int guess)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_free char *name = xasprintf("%d", guess);
    cleanup_closedir DIR *dir = opendir(directory);
    struct stat own, other;

    if (!dir || fstat(fd, &own) < 0)
        return errno == ENOENT ? -ESRCH : -errno;
    for (;;) {
        const struct dirent *entry;
        int rc = fstatat(dirfd(dir), name, &other, 0) < 0 ? -errno : 0;

        if (!rc && other.st_dev == own.st_dev && other.st_ino == own.st_ino)
            return (int)strtol(name, nullptr, 10);
        if (rc == -EACCES)
            return rc;
        entry = readdir(dir);
        if (!entry)
            return -ENOENT;
        str_replace(&name, entry->d_name);
    }
}

bool proc_has_lost_directory(pid_t pid)
{
    cleanup_free char *link = xasprintf("/proc/%d/cwd", (int)pid);
    char path[PATH_MAX] = "";
    struct stat own, named;

    if (readlink(link, path, sizeof(path) - 1) < 0)
        return false;
    if (stat(path, &named) < 0)
        return errno == ENOENT;
    return stat(link, &own) == 0 && (own.st_dev != named.st_dev || own.st_ino != named.st_ino);
}

int proc_save(const char *path, const struct proc_id *id)
{
    cleanup_free char *text = xasprintf("%d %" PRIu64 " %s\n", id->pid, id->start_ticks, id->exe);

    return file_write_atomic(path, text, 0600);
}

int proc_load(const char *path, struct proc_id *id)
{
    cleanup_free char *text = nullptr;
    int offset = 0, rc;
    size_t length;

    *id = (struct proc_id){};
    rc = file_read(path, ID_MAX, &text);
    if (rc)
        return rc;
    if (!isdigit((unsigned char)text[0]))
        return -EINVAL;
    /* The path may contain spaces, so only its position is scanned. */
    if (sscanf(text, "%d %" SCNu64 "%n", &id->pid, &id->start_ticks, &offset) != 2)
        return -EINVAL;
    if (id->pid <= 0 || text[offset] != ' ')
        return -EINVAL;
    length = strcspn(text + offset + 1, "\n");
    if (length >= PATH_MAX || text[offset + 1 + length] != '\n')
        return -EINVAL;
    memcpy(id->exe, text + offset + 1, length);
    return 0;
}

static int wait_for_exit(const struct proc_id *id, struct deadline deadline)
{
    cleanup_close int pidfd = pidfd_of(id->pid);
    int rc;

    /* The identity is checked after opening the pidfd, which might refer to a reused PID. */
    do
        rc = proc_probe(id, deadline);
    while (!rc && pidfd < 0 && deadline_sleep(deadline, POLL_MS));
    if (rc)
        return rc == -ESRCH ? 0 : rc;
    return pidfd < 0 ? -ETIMEDOUT : fd_wait(pidfd, POLLIN, deadline);
}

int proc_wait_gone(const struct proc_id *id, struct deadline deadline)
{
    int rc = wait_for_exit(id, deadline);

    return rc == -ETIMEDOUT && proc_is_stuck(id) ? -EBUSY : rc;
}

int proc_signal(const struct proc_id *id, int signal)
{
    cleanup_close int pidfd = pidfd_of(id->pid);
    int rc = proc_probe(id, deadline_in(0));

    if (rc)
        return rc;
    /* valgrind or a seccomp filter may support pidfd_open but not pidfd_send_signal. */
    rc = pidfd < 0 ? -ENOSYS : pidfd_kill(pidfd, signal);
    if (rc != -ENOSYS)
        return rc;
    return kill(id->pid, signal) ? -errno : 0;
}

/* Sends `signal` unless it is 0, and then returns the result of proc_wait_gone(). */
static int signal_and_wait(const struct proc_id *id, int signal, struct deadline deadline)
{
    int rc = signal ? proc_signal(id, signal) : 0;

    if (rc)
        return rc == -ESRCH ? 0 : rc;
    return proc_wait_gone(id, deadline);
}

int proc_terminate(const struct proc_id *id, int signal, int64_t grace_ms, struct deadline deadline)
{
    int rc = signal_and_wait(id, signal, deadline_min(deadline, deadline_in(grace_ms)));

    if (rc != -ETIMEDOUT && rc != -EBUSY)
        return rc;
    /*
     * SIGKILL is sent even after the deadline, because killing a server late is better than leaving
     * it running.
     */
    if (deadline_left_ms(deadline) < KILL_WAIT_MIN_MS)
        deadline = deadline_in(KILL_WAIT_MIN_MS);
    rc = signal_and_wait(id, SIGKILL, deadline);
    if (rc != -ETIMEDOUT)
        return rc;
    return proc_is_dying(id) ? 0 : -ETIMEDOUT;
}

const char *proc_terminate_error(int rc)
{
    if (rc == -EBUSY)
        return "the process was killed but hangs in the kernel; check its disk";
    return strerror(-rc);
}

int proc_kill(const struct proc_id *id, struct deadline deadline)
{
    int rc = proc_signal(id, SIGKILL);

    while (rc == 0 && !proc_is_dying(id) && proc_check(id) != PROC_GONE) {
        if (!deadline_sleep(deadline, THREAD_EXIT_POLL_MS))
            rc = -ETIMEDOUT;
    }
    return rc == -ESRCH ? 0 : rc;
}

int proc_arguments(pid_t pid, struct strlist *arguments)
{
    cleanup_free char *path = xasprintf("/proc/%d/cmdline", (int)pid);
    cleanup_fclose FILE *file = fopen(path, "re");
    cleanup_free char *argument = nullptr;
    size_t size = 0;

    if (!file)
        return -errno;
    while (getdelim(&argument, &size, '\0', file) > 0)
        strlist_add(arguments, xstrdup(argument));
    return ferror(file) ? -EIO : 0;
}
