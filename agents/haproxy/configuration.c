// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads of HAProxy's configuration what the agent must know before HAProxy runs; all else is asked
 * of HAProxy. Makes its command line, for a start and for a check.
 */
#include "haproxy/haproxy.h"
#include "lib/process/run.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define FILE_LIMIT (16 * 1024 * 1024)

void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          struct strlist *argv)
{
    const char *const files[] = {str_eq(mode, "-c") ? NULL : server->own_file,
                                 server->params->config, server->params->extra_config};

    /* Some sections (program) are an error without -W. */
    strlist_append(argv, server->binary, "-W", mode, NULL);
    for (size_t i = 0; i < ARRAY_SIZE(files); i++)
        strlist_add_pair(argv, "-f", files[i]);
}

/* ---- files ---- */

/* HAProxy sorts them by bytes, as alphasort() does without a locale. */
static int is_config_name(const struct dirent *entry)
{
    return fnmatch("*.cfg", entry->d_name, FNM_PERIOD) == 0;
}

/* 0, or -errno with *problem. */
static int list_files(const char *parameter, const char *path, struct strlist *files,
                      char **problem)
{
    struct dirent **entries = NULL;
    struct stat st;
    int count = 0, rc = stat(path, &st) < 0 ? -errno : 0;

    if (!rc && S_ISREG(st.st_mode))
        strlist_add(files, xstrdup(path));
    else if (!rc)
        rc = (count = scandir(path, &entries, is_config_name, alphasort)) < 0 ? -errno : 0;
    if (!rc && !S_ISREG(st.st_mode) && !count)
        rc = -EINVAL;
    for (int i = 0; i < count; i++) {
        strlist_add(files, xasprintf("%s/%s", path, entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
    if (rc)
        *problem = xasprintf("%s: \"%s\": %s; expected a file, or a folder that has *.cfg",
                             parameter, path, strerror(-rc));
    return rc;
}

static int list_all_files(const struct haproxy_params *params, struct strlist *files,
                          char **problem)
{
    int rc = list_files("config", params->config, files, problem);

    return rc || !params->extra_config
               ? rc
               : list_files("extra_config", params->extra_config, files, problem);
}

/* FNV-1a, 64 bits (Fowler, Noll, Vo): to see a change, not to keep off an attacker. */
static uint64_t mix(uint64_t hash, const char *text)
{
    for (; *text; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return (hash ^ 0xff) * UINT64_C(0x100000001b3);
}

char *haproxy_config_print(const struct haproxy_params *params)
{
    cleanup_strlist struct strlist files = {0};
    cleanup_free char *problem = NULL;
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    int rc = list_all_files(params, &files, &problem);

    for (size_t i = 0; !rc && i < files.count; i++) {
        cleanup_free char *text = NULL;

        rc = file_read(files.item[i], FILE_LIMIT, &text);
        if (!rc)
            hash = mix(mix(hash, files.item[i]), text);
    }
    return rc ? NULL : xasprintf("%016" PRIx64, hash);
}

/* ---- lines ---- */

/* Called for each line that has at least one word. Returning a text ends the search. */
typedef char *(*line_fn)(const struct strlist *line, void *data);

/* NULL, or FILE:LINE and that text. Caller frees. */
static char *search_lines(const struct haproxy_params *params, line_fn fn, void *data)
{
    cleanup_strlist struct strlist files = {0};
    char *found = NULL;

    (void)list_all_files(params, &files, &found);
    for (size_t i = 0; !found && i < files.count; i++) {
        cleanup_free char *text = NULL;
        char *line, *rest = file_read(files.item[i], FILE_LIMIT, &text) ? NULL : text;

        for (int number = 1; !found && (line = strsep(&rest, "\n")); number++) {
            cleanup_strlist struct strlist words = {0};
            cleanup_free char *said = NULL;
            const char *at = line;
            char *word;

            while ((word = shell_next_word(&at, true)))
                strlist_add(&words, word);
            said = words.count ? fn(&words, data) : NULL;
            found = said ? xasprintf("%s:%d: %s", files.item[i], number, said) : NULL;
        }
    }
    return found;
}

static char *add_to_sections(const struct strlist *line, void *sections)
{
    haproxy_sections_add_line(sections, line);
    return NULL;
}

void haproxy_config_sections(const struct haproxy_params *params, struct haproxy_sections *sections)
{
    free(search_lines(params, add_to_sections, sections));
}

/* Of /run/a/b, unix@/run/a/b and /run/a/b,level,admin. A variable in it only HAProxy knows. */
static char *make_directory(const struct strlist *line, void *data)
{
    char *const *word = line->item;
    bool is_stats = str_eq(word[0], "stats") && str_eq(word[1], "socket");
    const char *path = is_stats ? word[2] : word[1], *end = path ? strrchr(path, '/') : NULL;
    cleanup_free char *directory = NULL;

    if (!end || strchr(path, '$'))
        return NULL;
    if (str_eq(word[0], "chroot"))
        end = path + strlen(path);
    else if (!is_stats && !str_eq(word[0], "pidfile") && !str_eq(word[0], "bind"))
        return NULL;
    path += str_starts(path, "unix@") ? strlen("unix@") : 0;
    directory = strndup(path, (size_t)(end - path));
    server_make_run_dir(directory, NULL);
    return NULL;
}

void haproxy_config_directories(const struct haproxy_params *params)
{
    free(search_lines(params, make_directory, NULL));
}

/* `data`: the variables that are set; a line may add one. HAProxy sets those with its own name. */
static char *find_unset(const struct strlist *line, void *data)
{
    char *const *word = line->item;
    struct strlist *set = data;

    if (line->count < 2)
        return NULL;
    if (str_eq(word[0], "setenv") || str_eq(word[0], "presetenv"))
        strlist_assign(set, xasprintf("%s=", word[1]));
    if (!str_eq(word[0], "bind"))
        return NULL;
    for (const char *at = word[1]; (at = strchr(at, '$'));) {
        size_t length = 0;

        at += at[1] == '{' ? 2 : 1;
        while (isalnum((unsigned char)at[length]) || at[length] == '_')
            length++;
        cleanup_free char *name = strndup(at, length);
        if (*name && at[length] != '-' && !str_starts(name, "HAPROXY_") &&
            !strlist_lookup(set, name))
            return xasprintf("%s is not set (environment); this line would listen at all addresses",
                             name);
    }
    return NULL;
}

/* ---- what HAProxy says of it ---- */

/*
 * "[ALERT]    (123) : config : parsing [FILE:LINE] : ..." HAProxy quotes words of the line that it
 * refuses, and a password may be one of them, as in a `tcp-check send AUTH PASSWORD`. So the text
 * ends where a quote begins, but for the name of a certificate's file.
 */
static char *alert_text(const char *line)
{
    const char *text = strstr(line, ") : ");
    const char *pair = strstr(line, "inconsistencies between private key and certificate");
    size_t length, shown;

    if (pair)
        return xasprintf("%.*s", (int)strcspn(pair, "\r\n"), pair);
    text = text ? text + strlen(") : ") : line;
    if (str_starts(text, "config : "))
        text += strlen("config : ");
    length = strcspn(text, "\r\n");
    shown = strcspn(text, "\r\n'\"<`");
    return xasprintf("%.*s%s", (int)shown, text,
                     shown < length ? "... (see haproxy -c -f FILE)" : "");
}

char *haproxy_alert(const char *output, pid_t pid)
{
    for (const char *line = output; line && *line; line = strchr(line, '\n')) {
        cleanup_free char *text = NULL;
        const char *open;

        line += strspn(line, "\n");
        open = str_starts(line, "[ALERT]") ? strchr(line, '(') : NULL;
        if (!open || (pid && strtol(open + 1, NULL, 10) != pid))
            continue;
        text = alert_text(line);
        if (!strstr(text, "Continuing.")) /* HAProxy does */
            return steal_pointer(&text);
    }
    return NULL;
}

/* HAProxy looks up names while it reads. It says so in other words of a server than of a `bind`. */
static bool lacks_a_name(const char *output)
{
    return strstr(output, "could not resolve address") || strstr(output, "invalid address: '");
}

static int run_check(const struct haproxy_server *server, char **problem)
{
    const struct run_options how = {.environment = &server->environment,
                                    .deadline = server->context->deadline};
    cleanup_strlist struct strlist argv = {0};
    cleanup_run struct run_result result = {0};
    int rc;

    haproxy_command_line(server, "-c", &argv);
    rc = run_program_as(&how, (const char *const *)argv.item, &result);
    if (rc)
        *problem = xasprintf("`%s -c` could not be run: %s", server->binary, strerror(-rc));
    else if (result.exit_code != 0 && (*problem = haproxy_alert(result.output, 0)))
        rc = lacks_a_name(result.output) ? -EAGAIN : -EINVAL;
    else if (result.exit_code != 0) { /* it was killed, or could not begin */
        rc = -EIO;
        *problem = xasprintf("`%s -c -f %s` exits with %d", server->binary, server->params->config,
                             result.exit_code);
    }
    return rc;
}

int haproxy_config_check(const struct haproxy_server *server, char **problem)
{
    cleanup_strlist struct strlist files = {0}, set = {0};
    int rc = list_all_files(server->params, &files, problem);

    for (size_t i = 0; !rc && i < server->environment.count; i++) {
        const char *word = server->environment.item[i];

        if (!strchr(word, '=')) {
            *problem =
                xasprintf("environment: \"%s\" is not NAME=VALUE; quote a value with blanks", word);
            rc = -EINVAL;
        }
        strlist_add(&set, xstrdup(word));
    }
    if (!rc)
        rc = run_check(server, problem);
    if (!rc && (*problem = search_lines(server->params, find_unset, &set)))
        rc = -EINVAL;
    return rc;
}
