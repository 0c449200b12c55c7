// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads /proc/meminfo and the memory controller of cgroup v2 or v1.
 */
#include "lib/process/memory.h"

#include "lib/base/util.h"
#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#define TEXT_MAX 65536

static const struct hierarchy {
    const char *marker; /* This precedes the group's path in /proc/self/cgroup. */
    const char *root, *limit_file;
    const char *usage_key; /* This line of memory.stat counts memory that cannot be reclaimed. */
} hierarchies[] = {
    {"::", "/sys/fs/cgroup", "memory.max", "anon "},
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes", "total_rss "},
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

/* Returns the smallest headroom of this process's group and its ancestors. */
static int64_t cgroup_headroom(const struct hierarchy *hierarchy, const char *groups)
{
    const char *group = strstr(groups, hierarchy->marker);
    cleanup_free char *directory = NULL;
    int64_t headroom = INT64_MAX;

    if (!group)
        return headroom;
    group += strlen(hierarchy->marker);
    directory = xasprintf("%s%.*s", hierarchy->root, (int)strcspn(group, "\n"), group);
    while (str_starts(directory, hierarchy->root)) {
        int64_t limit = read_number(directory, hierarchy->limit_file, "");
        int64_t used = read_number(directory, "memory.stat", hierarchy->usage_key);

        if (limit >= 0)
            headroom = MIN(headroom, MAX(limit - MAX(used, 0), 0));
        *strrchr(directory, '/') = '\0';
    }
    return headroom;
}

int64_t memory_available(void)
{
    int64_t kilobytes = read_number("/proc", "meminfo", "MemAvailable:");
    int64_t available = kilobytes * 1024;
    cleanup_free char *groups = NULL;

    if (kilobytes < 0)
        return -1;
    if (file_read("/proc/self/cgroup", TEXT_MAX, &groups) < 0)
        return available;
    for (size_t i = 0; i < ARRAY_SIZE(hierarchies); i++) {
        int64_t headroom = cgroup_headroom(&hierarchies[i], groups);

        available = MIN(available, headroom);
    }
    return available;
}
