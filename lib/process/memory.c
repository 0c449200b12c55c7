// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads /proc/meminfo and the memory controller of cgroup v2 or v1.
 */
#include "lib/process/memory.h"

#include "lib/base/strlist.h"
#include "lib/base/util.h"
#include "lib/process/proc.h"
#include <ctype.h>
#include <dirent.h>
#include <string.h>
#include <sys/param.h>

#define TEXT_MAX 65536

static const struct hierarchy {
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
    cleanup_free char *text = NULL;
    char *rest, *line;

    if (file_read(path, TEXT_MAX, &text) < 0)
        return -1;
    rest = text;
    while ((line = strsep(&rest, "\n"))) {
        if (!str_starts(line, key))
            continue;
        line += strlen(key);
        line += strspn(line, " ");
        return isdigit((unsigned char)*line) ? strtoll(line, NULL, 10) : -1;
    }
    return -1;
}

/*
 * Adds the directories of a process's memory cgroup and of its ancestors, innermost first, and
 * returns their hierarchy. Some may not exist, because a container sees only a subtree.
 */
static const struct hierarchy *find_groups(pid_t pid, struct strlist *directories)
{
    cleanup_free char *path = xasprintf("/proc/%d/cgroup", (int)pid);
    cleanup_free char *groups = NULL;

    if (file_read(path, TEXT_MAX, &groups) < 0)
        return NULL;
    for (size_t i = 0; i < ARRAY_SIZE(hierarchies); i++) {
        const struct hierarchy *hierarchy = &hierarchies[i];
        const char *group = strstr(groups, hierarchy->marker);
        cleanup_free char *directory = NULL;

        if (!group)
            continue;
        group += strlen(hierarchy->marker);
        directory = xasprintf("%s%.*s", hierarchy->root, (int)strcspn(group, "\n"), group);
        for (; str_starts(directory, hierarchy->root); *strrchr(directory, '/') = '\0')
            strlist_append(directories, directory, NULL);
        return hierarchy;
    }
    return NULL;
}

int64_t memory_available(void)
{
    cleanup_strlist struct strlist groups = {0};
    const struct hierarchy *hierarchy = find_groups(getpid(), &groups);
    int64_t kilobytes = read_number("/proc", "meminfo", "MemAvailable:");
    int64_t available = kilobytes * 1024;

    if (kilobytes < 0)
        return -1;
    for (size_t i = 0; i < groups.count; i++) {
        int64_t limit = read_number(groups.item[i], hierarchy->limit_file, "");
        int64_t used = read_number(groups.item[i], "memory.stat", hierarchy->usage_key);

        if (limit >= 0)
            available = MIN(available, MAX(limit - MAX(used, 0), 0));
    }
    return available;
}

int64_t memory_limit(pid_t pid)
{
    cleanup_strlist struct strlist groups = {0};
    const struct hierarchy *hierarchy = find_groups(pid, &groups);
    int64_t smallest = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);

    for (size_t i = 0; i < groups.count; i++) {
        int64_t limit = read_number(groups.item[i], hierarchy->limit_file, "");

        if (limit > 0)
            smallest = MIN(smallest, limit);
    }
    return smallest;
}

int64_t memory_limit_of_program(const char *name)
{
    cleanup_closedir DIR *proc = opendir("/proc");
    const struct dirent *entry;

    while (proc && (entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        struct proc_id id;

        if (pid <= 0 || proc_identify(pid, &id) || !proc_is_owned_by(&id, 0))
            continue;
        if (str_starts(basename(id.exe), name))
            return memory_limit(pid);
    }
    return memory_limit(getpid());
}

void memory_find_oom_counter(pid_t pid, struct oom_counter *counter)
{
    cleanup_strlist struct strlist groups = {0};
    const struct hierarchy *hierarchy = find_groups(pid, &groups);

    for (size_t i = 0; i < groups.count; i++) {
        snprintf(counter->path, sizeof(counter->path), "%s/%s", groups.item[i],
                 hierarchy->events_file);
        if (access(counter->path, R_OK) == 0)
            return;
    }
    snprintf(counter->path, sizeof(counter->path), "/proc/vmstat");
}

int64_t memory_read_oom_counter(const struct oom_counter *counter)
{
    return read_number("", counter->path, "oom_kill ");
}
