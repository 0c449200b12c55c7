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

static const struct memory_hierarchy {
    const char *marker; /* This precedes the group's path in /proc/PID/cgroup. */
    const char *root, *limit_file;
    const char *usage_key;   /* This line of memory.stat counts memory that cannot be reclaimed. */
    const char *events_file; /* It has the line "oom_kill". */
} hierarchies[] = {
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes", "total_rss ",
     "memory.oom_control"},
    {"0::", "/sys/fs/cgroup", "memory.max", "anon ", "memory.events"},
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
        line += strspn(line, " ");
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
        int64_t limit = read_number(directories.item[i], group.hierarchy->limit_file, "");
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
        int64_t limit = read_number(directories.item[i], group->hierarchy->limit_file, "");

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
