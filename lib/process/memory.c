// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads /proc/meminfo and the memory controller of cgroup v2 or v1.
 */
#include "lib/process/memory.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/base/strlist.h"
#include "lib/process/proc.h"
#include <dirent.h>
#include <string.h>
#include <sys/param.h>

constexpr int TEXT_MAX = 65536;
/* A process that only reaches code for the first time has fewer major faults than this. */
constexpr int FAULTS_MIN = 4;
constexpr int FAULT_INTERVAL_MS = 50;

static const struct memory_hierarchy {
    const char *marker; /* This precedes the group's path in /proc/PID/cgroup. */
    const char *root, *limit_file;
    const char *throttle_file; /* Above this limit, processes are slowed down. It may be NULL. */
    const char *usage_key;   /* This line of memory.stat counts memory that cannot be reclaimed. */
    const char *events_file; /* It has the line "oom_kill". */
} hierarchies[] = {
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes", nullptr, "total_rss ",
     "memory.oom_control"},
    {"0::", "/sys/fs/cgroup", "memory.max", "memory.high", "anon ", "memory.events"},
};

/* Returns the number on the first line that begins with `key`, or -1 if there is none. */
static int64_t read_number(const char *directory, const char *file, const char *key)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, file);
    cleanup_free char *text = nullptr;
    char *rest, *line;

    if (file_read(path, TEXT_MAX, &text) < 0)
        return -1;
    rest = text;
    while ((line = strsep(&rest, "\n"))) {
        if (!str_starts(line, key))
            continue;
        line += strlen(key);
        line += strspn(line, " \t");
        return parse_leading(line, INT64_MAX);
    }
    return -1;
}

void memory_find_group(pid_t pid, struct memory_group *group)
{
    cleanup_free char *path = xasprintf("/proc/%d/cgroup", (int)pid);
    cleanup_free char *groups = nullptr;

    *group = (struct memory_group){};
    if (file_read(path, TEXT_MAX, &groups) < 0)
        return;
    for (size_t i = 0; i < ARRAY_SIZE(hierarchies) && !group->hierarchy; i++) {
        const char *name = strstr(groups, hierarchies[i].marker);

        if (!name)
            continue;
        name += strlen(hierarchies[i].marker);
        group->hierarchy = &hierarchies[i];
        snprintf(group->directory, sizeof(group->directory), "%s%.*s", hierarchies[i].root,
                 (int)strcspn(name, "\n"), name);
    }
}

/*
 * Adds the directories of a cgroup and of its ancestors, innermost first. Some may not exist,
 * because a container sees only a subtree.
 */
static void list_directories(const struct memory_group *group, struct strlist *directories)
{
    cleanup_free char *directory = xstrdup(group->directory);

    while (group->hierarchy && str_starts(directory, group->hierarchy->root)) {
        strlist_append(directories, directory, nullptr);
        *strrchr(directory, '/') = '\0';
    }
}

/* Returns the bytes at which the kernel begins to slow a cgroup down, or -1 if there are none. */
static int64_t read_throttle(const struct memory_hierarchy *hierarchy, const char *directory)
{
    return hierarchy->throttle_file ? read_number(directory, hierarchy->throttle_file, "") : -1;
}

/* Returns the lower of a cgroup's own limits, or -1 if it has none. */
static int64_t read_limit(const struct memory_hierarchy *hierarchy, const char *directory)
{
    int64_t limit = read_number(directory, hierarchy->limit_file, "");
    int64_t throttle = read_throttle(hierarchy, directory);

    return limit < 0 || throttle < 0 ? MAX(limit, throttle) : MIN(limit, throttle);
}

int64_t memory_available(void)
{
    cleanup_strlist struct strlist directories = {};
    int64_t kilobytes = read_number("/proc", "meminfo", "MemAvailable:");
    int64_t available = kilobytes * 1024;
    struct memory_group group;

    if (kilobytes < 0)
        return -1;
    memory_find_group(getpid(), &group);
    if (!group.hierarchy)
        return available;
    list_directories(&group, &directories);
    for (size_t i = 0; i < directories.count; i++) {
        int64_t limit = read_limit(group.hierarchy, directories.item[i]);
        int64_t used = read_number(directories.item[i], "memory.stat", group.hierarchy->usage_key);

        if (limit >= 0)
            available = MIN(available, MAX(limit - MAX(used, 0), 0));
    }
    return available;
}

int64_t memory_group_limit(const struct memory_group *group)
{
    cleanup_strlist struct strlist directories = {};
    int64_t smallest = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);

    if (!group->hierarchy)
        return smallest;
    list_directories(group, &directories);
    for (size_t i = 0; i < directories.count; i++) {
        int64_t limit = read_limit(group->hierarchy, directories.item[i]);

        if (limit > 0)
            smallest = MIN(smallest, limit);
    }
    return smallest;
}

int64_t memory_group_oom_kills(const struct memory_group *group)
{
    cleanup_strlist struct strlist directories = {};

    list_directories(group, &directories);
    for (size_t i = 0; i < directories.count; i++) {
        int64_t count =
            read_number(directories.item[i], group->hierarchy->events_file, "oom_kill ");

        if (count >= 0)
            return count;
    }
    return read_number("/proc", "vmstat", "oom_kill ");
}

int64_t memory_limit(pid_t pid)
{
    struct memory_group group;

    memory_find_group(pid, &group);
    return memory_group_limit(&group);
}

int64_t memory_limit_of_program(const char *name)
{
    cleanup_closedir DIR *proc = opendir("/proc");
    const struct dirent *entry;

    while (proc && (entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10);
        struct proc_id id;

        if (pid <= 0 || proc_identify(pid, &id) || !proc_is_owned_by(&id, 0))
            continue;
        if (str_starts(basename(id.exe), name))
            return memory_limit(pid);
    }
    return memory_limit(getpid());
}

int64_t memory_swapped(pid_t pid)
{
    cleanup_free char *directory = xasprintf("/proc/%d", (int)pid);
    int64_t kilobytes = read_number(directory, "status", "VmSwap:");

    return kilobytes < 0 ? -1 : kilobytes * 1024;
}

/* ---- Waiting for memory ---- */

/*
 * Returns true if a cgroup is full while its OOM killer is off, or above its throttling limit. The
 * page cache does not count for that, because a stalled disk fills it with dirty pages.
 */
static bool is_held_back(const struct memory_group *group)
{
    cleanup_strlist struct strlist directories = {};

    list_directories(group, &directories);
    for (size_t i = 0; i < directories.count; i++) {
        const char *directory = directories.item[i];
        int64_t throttle = read_throttle(group->hierarchy, directory);

        if (throttle >= 0 &&
            read_number(directory, "memory.stat", group->hierarchy->usage_key) >= throttle)
            return true;
        if (read_number(directory, group->hierarchy->events_file, "under_oom ") > 0)
            return true;
    }
    return false;
}

/*
 * A thread that waits for a stalled disk completes no faults. The kernel's memory pressure is no
 * evidence: it covers other processes, and rises when their pages cannot be written to that disk.
 */
bool memory_is_awaited(const struct proc_id *id, const struct memory_group *group,
                       struct memory_sample *last)
{
    struct memory_sample before = *last;
    int64_t faults_min;

    *last = (struct memory_sample){.taken_ms = clock_ms(), .major_faults = proc_major_faults(id)};
    faults_min = MAX(FAULTS_MIN, (last->taken_ms - before.taken_ms) / FAULT_INTERVAL_MS);
    if (before.taken_ms && last->major_faults - before.major_faults >= faults_min)
        return true;
    return proc_awaits_disk(id) && is_held_back(group);
}
