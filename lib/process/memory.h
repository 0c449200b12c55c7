// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines how much memory a process may use, and whether the kernel has killed one for lack of
 * it.
 */
#ifndef RHA_LIB_PROCESS_MEMORY_H
#define RHA_LIB_PROCESS_MEMORY_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

/*
 * Returns the bytes that can be allocated without swapping and without reaching the limit of one
 * of this process's control groups, or -1 if that is unknown.
 */
int64_t memory_available(void);

/* Returns the smallest of the machine's memory and the limits of a process's cgroups, in bytes. */
int64_t memory_limit(pid_t pid);

/*
 * Does the same for a process of root whose program's name begins with `name`, or for the caller if
 * there is none. This scans all processes.
 */
int64_t memory_limit_of_program(const char *name);

/* The kernel's count of the victims of its OOM killer. It outlasts the process. */
struct oom_counter {
    char path[PATH_MAX];
};

/* Finds the counter of a process's cgroup, or else that of the machine. */
void memory_find_oom_counter(pid_t pid, struct oom_counter *counter);

/* Returns the count, or -1 if it is unknown. It rises before the victim gets its signal. */
int64_t memory_read_oom_counter(const struct oom_counter *counter);

#endif
