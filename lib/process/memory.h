// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines how much memory a process may use, and whether the kernel has killed or stalled one
 * for lack of it. The limits of a cgroup include the one above which it is throttled (MemoryHigh).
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

/* The memory cgroup of a process. It can still be read after that process has ended. */
struct memory_group {
    const struct memory_hierarchy *hierarchy; /* NULL stands for the whole machine. */
    char directory[PATH_MAX];
};

void memory_find_group(pid_t pid, struct memory_group *group);

/* Returns what memory_limit() would now return for a process of that cgroup. */
int64_t memory_group_limit(const struct memory_group *group);

/*
 * Returns how many processes of the cgroup, or else of the machine, the OOM killer has killed, or
 * -1 if that is unknown. The count rises before the victim gets its signal.
 */
int64_t memory_group_oom_kills(const struct memory_group *group);

/* Returns the bytes of a process that are in swap, or -1 if that is unknown. */
int64_t memory_swapped(pid_t pid);

/* The counters at the previous call of memory_is_awaited(). It is zeroed before the first. */
struct memory_sample {
    int64_t taken_ms, major_faults;
};

/*
 * Returns true if the main thread of a process of that cgroup is seen to wait for memory: it keeps
 * reading pages back from a disk, or it is blocked while memory that cannot be reclaimed fills its
 * cgroup.
 */
struct proc_id;
bool memory_is_awaited(const struct proc_id *id, const struct memory_group *group,
                       struct memory_sample *last);

#endif
