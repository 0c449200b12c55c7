// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts daemons, identifies them later, and stops them reliably.
 *
 * PIDs are reused, and a PID file can outlive its process, so a process is identified by its PID,
 * start time and executable together. A zombie counts as gone, and so does a process that has
 * executed a different program.
 */
#ifndef RHA_LIB_PROCESS_PROC_H
#define RHA_LIB_PROCESS_PROC_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

struct proc_id {
    pid_t pid;
    uint64_t start_ticks; /* Clock ticks since boot (field 22 of /proc/PID/stat). */
    char exe[PATH_MAX];   /* Path of the executable, or "" if it could not be read. */
};

enum proc_state {
    PROC_ALIVE,
    PROC_GONE,
    PROC_UNKNOWN, /* The check failed, so the process may be alive or gone. */
};

/*
 * Reads the identity of a running process. Returns 0, -ESRCH if it is gone or a zombie, or another
 * negative errno value.
 */
[[nodiscard]] int proc_identify(pid_t pid, struct proc_id *id);
enum proc_state proc_check(const struct proc_id *id);
/*
 * Returns true if the process was killed and no longer runs its own code, but still exists. The
 * kernel may be writing its core dump, releasing its memory (34 ms per GB), or waiting for a disk.
 * Its sockets are closed only afterwards, so its port stays in use and clients get no response. In
 * this state proc_check() returns PROC_ALIVE, possibly after waiting for up to a second.
 */
bool proc_is_dying(const struct proc_id *id);
/*
 * Returns true if the process was killed but has not begun to exit. If this lasts, it is blocked
 * on a hung disk or its cgroup is frozen.
 */
bool proc_is_stuck(const struct proc_id *id);
/* Returns true if its main thread is in uninterruptible sleep, which nearly always means I/O. */
bool proc_awaits_disk(const struct proc_id *id);
/* Returns how often the main thread has had to read a page from a disk, or 0 if that is unknown. */
int64_t proc_major_faults(const struct proc_id *id);
/* Returns the bytes that its main thread has written to files on a disk, or 0 if unknown. */
uint64_t proc_written_bytes(const struct proc_id *id);
/*
 * Returns the nanoseconds that the main thread has spent running or waiting for a CPU, or 0 if
 * unknown.
 */
uint64_t proc_sched_time_ns(const struct proc_id *id);
/*
 * Returns true if the main thread is running or waiting for a CPU, or has done so for at least half
 * of the last `elapsed_ms`. `before_ns` is proc_sched_time_ns() at the start of that time.
 */
bool proc_is_busy(const struct proc_id *id, uint64_t before_ns, int64_t elapsed_ms);
/* Sleeps for 100 ms, and returns proc_is_busy() for that time. */
bool proc_sample_busy(const struct proc_id *id);
/* Returns the age of the process in milliseconds, with the resolution of a clock tick (10 ms). */
uint64_t proc_age_ms(const struct proc_id *id);
/*
 * Returns true if the process runs `binary`, or an older version that an upgrade has replaced at
 * the same path. Symbolic links are resolved.
 */
bool proc_runs_binary(const struct proc_id *id, const char *binary);

/* Returns true if the process runs as root or as `user`. */
bool proc_is_owned_by(const struct proc_id *id, uid_t user);

/* Returns true if `directory` is the working directory of the process. */
bool proc_has_cwd(const struct proc_id *id, const char *directory);

/*
 * Stores up to `capacity` children of the main thread, oldest first. Returns their number, which is
 * also 0 if they cannot be determined.
 */
size_t proc_children(pid_t pid, pid_t *children, size_t capacity);

/* Returns true if the process is seen to have a file open whose path matches a glob(7) pattern. */
bool proc_has_open_file(pid_t pid, const char *pattern);

/*
 * Returns a descriptor under which the process has the same file open as our own `fd`, -ENOENT if
 * it has none, or another -errno if that cannot be seen. The search begins with `guess`.
 */
[[nodiscard]] int proc_find_descriptor(pid_t pid, int fd, int guess);

/* Returns true if the working directory of the process is seen to be deleted or mounted over. */
bool proc_has_lost_directory(pid_t pid);

/*
 * These functions persist a process identity between actions, in the format "PID TICKS EXE" with a
 * newline. They return 0 or a negative errno value. proc_load() returns -ENOENT if the file does
 * not exist and -EINVAL if it is malformed.
 */
[[nodiscard]] int proc_save(const char *path, const struct proc_id *id);
[[nodiscard]] int proc_load(const char *path, struct proc_id *id);

struct proc_spec {
    const char *const *argv; /* argv[0] is the path of the program. */
    /*
     * The user to run as, or NULL for the current one. The process gets that user's groups and
     * umask 077.
     */
    const char *user;
    bool changes_user; /* The program starts as root, and switches to another user by itself. */
    int input;         /* Descriptor for standard input, which is not closed, or 0 for /dev/null. */
    uint64_t capabilities; /* Bit mask of root's capabilities to keep, or 0 to keep all. */
    const char *dir;       /* Working directory, or NULL for "/". */
    const char *log_path;  /* File to append standard output and error to, or NULL for /dev/null. */
    uint64_t nofile;       /* RLIMIT_NOFILE, as far as permitted, or 0 to inherit it. */
    int oom_score_adj;     /* 1 to 1000, or 0 to inherit it. A failure to set it is ignored. */
    /*
     * The complete environment. If NULL, a program of another user gets a minimal one. Any other
     * gets ours, without the variables of the cluster (OCF_*, HA_*, PCMK_*) and of systemd.
     */
    const struct strlist *environment;
    const struct sandbox *sandbox; /* This may be NULL. */
};

/*
 * Starts a daemon and returns once its exec has succeeded. The daemon has its own session and is
 * not a child of the caller. It inherits no descriptors, has default signal handling, and can never
 * gain privileges.
 *
 * Returns 0 on success, -EPERM if a caller other than root asks for another user, -ENOENT if the
 * program or user does not exist, -ESRCH if the program exited immediately (see its log), or
 * another negative errno value.
 */
[[nodiscard]] int proc_start(const struct proc_spec *spec, struct proc_id *id);
/*
 * Unblocks all signals and replaces this process with another program, keeping the PID. Returns
 * only on failure, with a negative errno value.
 */
[[nodiscard]] int proc_exec(const char *path, char *const *argv);

/*
 * Waits for a process to exit. Returns 0 once it is gone, -EBUSY if it is stuck at the deadline
 * (see proc_is_stuck()), -ETIMEDOUT, or another negative errno value.
 */
[[nodiscard]] int proc_wait_gone(const struct proc_id *id, struct deadline deadline);
/*
 * Sends a signal to the process and never to a later one with the same PID. Returns 0, -ESRCH if
 * it is gone, or another negative errno value.
 */
[[nodiscard]] int proc_signal(const struct proc_id *id, int signal);
/*
 * Terminates a process. It sends `signal` unless that is 0, waits for `grace_ms`, then sends
 * SIGKILL and waits until the deadline, but for at least 300 ms. Returns 0 if the process is gone
 * or is exiting at the deadline, -EBUSY if it is stuck, -ETIMEDOUT, or another negative errno
 * value.
 */
[[nodiscard]] int proc_terminate(const struct proc_id *id, int signal, int64_t grace_ms,
                                 struct deadline deadline);
/* Describes an error from proc_terminate() for an exit reason. The string is static. */
const char *proc_terminate_error(int rc);
/*
 * Sends SIGKILL and waits until the process is dying or gone. Returns 0, -ETIMEDOUT, or another
 * negative errno value.
 */
[[nodiscard]] int proc_kill(const struct proc_id *id, struct deadline deadline);

/* Appends the command line of a process to *arguments. Returns 0 or a negative errno value. */
[[nodiscard]] int proc_arguments(pid_t pid, struct strlist *arguments);

#endif
