// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Server processes: started as a daemon, recognised again, stopped for sure. Pids are used again,
 * and a pid file can outlive its process. So a process is known by its pid, its start time and its
 * executable together. A zombie counts as gone, and so does a process that runs another program
 * now.
 */
#ifndef RHA_LIB_PROCESS_PROC_H
#define RHA_LIB_PROCESS_PROC_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include "lib/base/util.h"
#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

struct proc_id {
    pid_t pid;
    uint64_t start_ticks; /* /proc/PID/stat field 22: clock ticks since boot */
    char exe[PATH_MAX];   /* the program's path at its start; "" where it could not be read */
};

enum proc_state {
    PROC_ALIVE,
    PROC_GONE,
    PROC_UNKNOWN, /* could not find out: treat the process as neither alive nor gone */
};

/* Reads the identity of a running process: 0, -ESRCH (gone or a zombie), -errno. */
int proc_identify(pid_t pid, struct proc_id *id);
enum proc_state proc_check(const struct proc_id *id);
/*
 * True: the process runs no code any more, though it is not gone. It was killed, and the kernel
 * writes its core dump, gives back its memory, which takes 34 ms a GB, or still waits for a disk.
 * It closes the process's sockets only after that, so its port is taken meanwhile, and who connects
 * there gets no answer. proc_check() says PROC_ALIVE then, or waits up to a second.
 */
bool proc_is_dying(const struct proc_id *id);
/*
 * True: the process was killed and has not begun to exit. If that lasts for PROC_STUCK_MS, it waits
 * for a disk that hangs, or its cgroup is frozen.
 */
bool proc_is_stuck(const struct proc_id *id);
#define PROC_STUCK_MS 2000
/* How long its first thread has run, or waited for a processor, in nanoseconds; 0: not known. */
uint64_t proc_work_ns(const struct proc_id *id);
/* Milliseconds since the process was started, as exact as a clock tick (10 ms). */
uint64_t proc_age_ms(const struct proc_id *id);
/* True: the process runs this program, or the one that an upgrade replaced at that path. Symbolic
 * links are resolved. */
bool proc_runs_binary(const struct proc_id *id, const char *binary);

/* True: the process runs with the rights of root or of that user. */
bool proc_is_owned_by(const struct proc_id *id, uid_t user);

/* True: that folder is its working directory. */
bool proc_has_cwd(const struct proc_id *id, const char *directory);

/* The children of its first thread, oldest first: how many there are, `most` at most. 0 also if
 * they could not be found out. */
size_t proc_children(pid_t pid, pid_t *children, size_t most);

/* Keeps a process in a file, "PID TICKS EXE\n", for the next action. Both: 0 or -errno. Loading:
 * -ENOENT: there is no file; -EINVAL: the file is not understood. */
int proc_save(const char *path, const struct proc_id *id);
int proc_load(const char *path, struct proc_id *id);

struct proc_spec {
    const char *const *argv; /* argv[0] is the program's path */
    /* Runs as this user, with its groups, and can never get more rights; what it writes is its own
     * (umask 077). NULL: as we are. */
    const char *user;
    uint64_t capabilities; /* that it keeps of root's, a bit each (capabilities(7)); 0: all */
    const char *dir;       /* working directory; NULL: "/" */
    const char *log_path;  /* standard output and error are appended here; NULL: /dev/null */
    uint64_t nofile;       /* RLIMIT_NOFILE to set, as far as allowed; 0: left alone */
    /* All of it; NULL: ours without the cluster's variables (OCF_*, HA_*, PCMK_*) and those of
     * systemd's supervision. */
    const struct strlist *environment;
};

/*
 * Starts a server, and returns as soon as its program runs. The server has a session of its own,
 * and the caller is not its parent. It gets no descriptor of ours, /dev/null as standard input,
 * and signals as in a fresh process. 0; -EPERM: only root may start a program as another user;
 * -ENOENT: no such program or user; -ESRCH: the program ended at once (its log says why); -errno of
 * whatever else failed.
 */
int proc_start(const struct proc_spec *spec, struct proc_id *id);
/* Runs another program in this process, with no signal blocked. The pid stays the same. Returns
 * only if that fails: -errno. */
int proc_exec(const char *path, char *const *argv);

/* Waits for the end of a process. 0: it is gone; -EBUSY: it is stuck, which is not waited for;
 * -ETIMEDOUT; -errno. */
int proc_wait_gone(const struct proc_id *id, struct deadline deadline);
/* Sends a signal to that process, and never to a later one with its pid. 0; -ESRCH: it is gone;
 * -errno. */
int proc_signal(const struct proc_id *id, int signal);
/*
 * Ends a process: sends the signal `first` (0: none), waits `grace_ms`, then kills the process and
 * waits until the deadline, but at least 300 ms. 0: it is gone, or exiting when the deadline
 * passed; -EBUSY: it is stuck; -ETIMEDOUT; -errno.
 */
int proc_terminate(const struct proc_id *id, int first, int64_t grace_ms, struct deadline deadline);
/* What proc_terminate() returned, in words for an exit reason. */
const char *proc_terminate_error(int rc);
/* Kills a process, and returns as soon as it is dying or gone: 0; -ETIMEDOUT; -errno. */
int proc_kill(const struct proc_id *id, struct deadline deadline);

/* The words that a process was started with. Adds to *words; 0 or -errno. */
int proc_arguments(pid_t pid, struct strlist *words);

#endif
