// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads HAProxy's configuration in the order in which HAProxy does.
 */
#include "lib/ha/routing/haproxy_files.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

/*
 * Selects the configuration files of a directory. HAProxy loads these files in byte order, which is
 * how alphasort() sorts in the C locale.
 */
static int is_config_name(const struct dirent *entry)
{
    return fnmatch("*.cfg", entry->d_name, FNM_PERIOD) == 0;
}

int haproxy_expand_path(const char *path, struct strlist *files)
{
    struct dirent **entries = nullptr;
    struct stat st;
    int count;

    if (stat(path, &st) < 0)
        return -errno;
    if (S_ISREG(st.st_mode)) {
        strlist_add(files, xstrdup(path));
        return 0;
    }
    count = scandir(path, &entries, is_config_name, alphasort);
    if (count < 0)
        return -errno;
    for (int i = 0; i < count; i++) {
        strlist_add(files, xasprintf("%s/%s", path, entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
    return count ? 0 : -EINVAL;
}

void haproxy_split_line(const char *line, struct strlist *tokens)
{
    char *token;

    while ((token = shell_next_word(&line, true))) {
        strlist_add(tokens, token);
        if (tokens->count == 1 && (str_eq(token, ".if") || str_eq(token, ".elif"))) {
            strlist_append(tokens, line, nullptr);
            return;
        }
    }
}

char *haproxy_search_text(const char *name, const char *text, haproxy_line_fn fn, void *data)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line, *found = nullptr;

    for (int number = 1; !found && (line = strsep(&rest, "\n")); number++) {
        cleanup_strlist struct strlist tokens = {};
        cleanup_free char *output = nullptr;

        haproxy_split_line(line, &tokens);
        output = tokens.count ? fn(&tokens, data) : nullptr;
        found = output ? xasprintf("%s:%d: %s", name, number, output) : nullptr;
    }
    return found;
}

char *haproxy_search_files(const struct strlist *files, haproxy_line_fn fn, void *data)
{
    char *found = nullptr;

    for (size_t i = 0; !found && i < files->count; i++) {
        cleanup_free char *text = nullptr;

        if (file_read(files->item[i], HAPROXY_FILE_LIMIT, &text) == 0)
            found = haproxy_search_text(files->item[i], text, fn, data);
    }
    return found;
}
