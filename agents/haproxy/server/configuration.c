// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the parts of HAProxy's configuration that the agent needs before HAProxy runs, builds the
 * command line, and validates the configuration.
 */
#include "agents/haproxy/server/configuration.h"

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/preamble.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_files.h"
#include "lib/process/run.h"
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>

void haproxy_command_line(const struct haproxy_server *server, const char *mode,
                          const char *preamble, const char *backends, struct strlist *argv)
{
    const char *const files[] = {preamble, server->params->config, server->params->extra_config,
                                 backends};

    /* Some sections, such as `program`, are only valid with -W. */
    strlist_append(argv, server->binary, "-W", mode, nullptr);
    for (size_t i = 0; i < ARRAY_SIZE(files); i++)
        strlist_add_pair(argv, "-f", files[i]);
}

/* ---- files ---- */

/* Adds the files that a parameter names. Returns 0, or -errno with *problem set. */
static int list_files(const char *parameter, const char *path, struct strlist *files,
                      char **problem)
{
    int rc = haproxy_expand_path(path, files);

    if (rc)
        *problem = xasprintf("%s: \"%s\": %s; expected a file, or a directory with *.cfg files",
                             parameter, path, strerror(-rc));
    return rc;
}

static int list_all_files(const struct haproxy_params *params, struct strlist *files,
                          char **problem)
{
    int rc = list_files("config", params->config, files, problem);

    if (rc || !params->extra_config)
        return rc;
    return list_files("extra_config", params->extra_config, files, problem);
}

char *haproxy_config_checksum(const struct haproxy_params *params)
{
    cleanup_strlist struct strlist files = {};
    cleanup_free char *problem = nullptr;
    uint64_t hash = STR_HASH_START;
    int rc = list_all_files(params, &files, &problem);

    for (size_t i = 0; !rc && i < files.count; i++) {
        cleanup_free char *text = nullptr;

        rc = file_read(files.item[i], HAPROXY_FILE_LIMIT, &text);
        if (!rc)
            hash = str_hash(str_hash(hash, files.item[i]), text);
    }
    return rc ? nullptr : xasprintf("%016" PRIx64, hash);
}

bool haproxy_config_has_changed(const struct haproxy_server *server)
{
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(server->context->run_dir);
    cleanup_free char *on_disk = haproxy_config_checksum(server->params);

    return instance.checksum && on_disk && !str_eq(instance.checksum, on_disk);
}

/* ---- lines ---- */

/* Searches all of the user's files like haproxy_search_files(), or says why they are not found. */
static char *search_lines(const struct haproxy_params *params, haproxy_line_fn fn, void *data)
{
    cleanup_strlist struct strlist files = {};
    char *problem = nullptr;

    if (list_all_files(params, &files, &problem))
        return problem;
    return haproxy_search_files(&files, fn, data);
}

void haproxy_config_sections(const struct haproxy_params *params, struct haproxy_sections *sections)
{
    cleanup_strlist struct strlist files = {};
    cleanup_free char *problem = nullptr;

    if (list_all_files(params, &files, &problem) == 0)
        haproxy_sections_add_files(sections, &files);
}

/* Returns the generated backends that a reload would load. The caller frees them. */
static struct backends *next_backends(const struct haproxy_server *server,
                                      const struct haproxy_sections *sections)
{
    struct backends *backends = backends_load(server->context->run_dir);

    backends_declare(backends, sections);
    return backends;
}

void haproxy_add_generated_sections(const struct haproxy_server *server,
                                    struct haproxy_sections *sections)
{
    cleanup_free struct backends *backends = next_backends(server, sections);
    cleanup_free char *generated = backends_format(backends);

    haproxy_sections_add_text(sections, generated);
}

/* Returns the path of the socket, PID file or chroot directory that a line names, or NULL. */
static const char *path_in_line(const struct strlist *line)
{
    static const char *const keywords[] = {"bind", "pidfile", "chroot", nullptr};
    char *const *token = line->item;

    if (str_eq(token[0], "stats") && str_eq(token[1], "socket"))
        return token[2];
    return str_is_one_of(token[0], keywords) ? token[1] : nullptr;
}

/*
 * Creates the directory for a path of the form /run/a/b, unix@/run/a/b or /run/a/b,level,admin.
 * Paths with variables are skipped, since only HAProxy can expand them.
 */
static char *make_directory(const struct strlist *line, void *data)
{
    const char *path = path_in_line(line);
    cleanup_free char *directory = nullptr;
    const char *end;

    if (!path || strchr(path, '$'))
        return nullptr;
    end = strrchr(path, '/');
    if (!end)
        return nullptr;
    if (str_eq(line->item[0], "chroot"))
        end = path + strlen(path);
    if (str_starts(path, "unix@"))
        path += strlen("unix@");
    directory = xstrndup(path, (size_t)(end - path));
    server_make_run_dir(directory, nullptr);
    return nullptr;
}

void haproxy_create_run_directories(const struct haproxy_params *params)
{
    free(search_lines(params, make_directory, nullptr));
}

/*
 * Reports a `bind` line that uses an unset variable. `data` lists the variables that are set, and a
 * setenv line adds to it. HAProxy itself sets those that begin with HAPROXY_.
 */
static char *find_unset_variable(const struct strlist *line, void *data)
{
    char *const *token = line->item;
    struct strlist *variables = data;

    if (line->count < 2)
        return nullptr;
    if (str_eq(token[0], "setenv") || str_eq(token[0], "presetenv"))
        strlist_assign(variables, xasprintf("%s=", token[1]));
    if (!str_eq(token[0], "bind"))
        return nullptr;
    for (const char *at = token[1]; (at = strchr(at, '$'));) {
        size_t length = 0;

        at += at[1] == '{' ? 2 : 1;
        while (isalnum((unsigned char)at[length]) || at[length] == '_')
            length++;
        cleanup_free char *name = xstrndup(at, length);
        bool has_default = at[length] == '-';

        if (!*name || has_default || str_starts(name, "HAPROXY_"))
            continue;
        if (!strlist_lookup(variables, name))
            return xasprintf("%s is not set in environment; this line would bind all addresses",
                             name);
    }
    return nullptr;
}

/* ---- validation by HAProxy ---- */

/*
 * Extracts the message from "[ALERT] (123) : config : parsing [FILE:LINE] : ...". HAProxy quotes
 * parts of the rejected line, which may contain a password, as in `tcp-check send AUTH PASSWORD`.
 * So the message is truncated at the first quote, unless it names a certificate file.
 */
static char *alert_text(const char *line)
{
    const char *text = strstr(line, ") : ");
    const char *key_mismatch = strstr(line, "inconsistencies between private key and certificate");
    size_t length, shown;

    if (key_mismatch)
        return xasprintf("%.*s", (int)strcspn(key_mismatch, "\r\n\"<`"), key_mismatch);
    text = text ? text + strlen(") : ") : line;
    if (str_starts(text, "config : "))
        text += strlen("config : ");
    length = strcspn(text, "\r\n");
    shown = strcspn(text, "\r\n'\"<`");
    return xasprintf("%.*s%s", (int)shown, text, shown < length ? "(see haproxy -c)" : "");
}

/* HAProxy's alert does not say which warning has made it refuse a file with `zero-warning`. */
static char *describe_fatal_warning(const char *output)
{
    const char *warning = strstr(output, "[WARNING]");
    cleanup_free char *text = alert_text(warning ? warning : "see haproxy -c");

    return xasprintf("zero-warning: %s", text);
}

char *haproxy_alert(const char *output, pid_t pid)
{
    for (const char *line = output; line && *line; line = strchr(line, '\n')) {
        cleanup_free char *text = nullptr;
        const char *parenthesis;

        line += strspn(line, "\n");
        parenthesis = str_starts(line, "[ALERT]") ? strchr(line, '(') : nullptr;
        if (!parenthesis)
            continue;
        if (pid && strtol(parenthesis + 1, nullptr, 10) != pid)
            continue;
        text = alert_text(line);
        if (str_starts(text, "Some warnings were found"))
            return describe_fatal_warning(output);
        if (!strstr(text, "Continuing.") && !strstr(text, " in logger #")) /* These are harmless. */
            return steal_pointer(&text);
    }
    return nullptr;
}

/*
 * Returns true if the output reports an unresolvable name. HAProxy resolves host names while
 * parsing. The error differs for `server` and `bind` lines.
 */
static bool is_resolver_failure(const char *output)
{
    return strstr(output, "could not resolve address") || strstr(output, "invalid address: '");
}

/* Returns the descriptor of a file in memory, or -errno. */
static int make_memory_file(const char *text)
{
    int fd = memfd_create("generated.cfg", MFD_CLOEXEC), error;

    if (fd >= 0 && dprintf(fd, "%s", text) >= 0)
        return fd;
    error = errno;
    cleanup_closep(&fd);
    return -error;
}

/*
 * Runs `haproxy -c` with everything that a start would load. The generated files are passed in
 * memory, because a validation must change nothing.
 */
static int run_check(const struct haproxy_server *server, const char *preamble,
                     const char *backends, struct run_result *result)
{
    cleanup_close int first = make_memory_file(preamble), last = make_memory_file(backends);
    cleanup_free char *first_path = xasprintf("/proc/self/fd/%d", first);
    const struct run_options options = {.environment = &server->environment,
                                        .deadline = server->context->deadline,
                                        .is_server = true,
                                        .input = last,
                                        .inherited = first};
    cleanup_strlist struct strlist argv = {};

    if (first < 0 || last < 0)
        return first < 0 ? first : last;
    haproxy_command_line(server, "-c", first_path, "/proc/self/fd/0", &argv);
    return run_program_as(&options, (const char *const *)argv.item, result);
}

static int check_with_generated(const struct haproxy_server *server, char **problem)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *backends = nullptr;
    cleanup_free char *preamble = nullptr, *generated = nullptr;
    cleanup_run struct run_result result = {};
    int rc;

    haproxy_config_sections(server->params, &sections);
    backends = next_backends(server, &sections);
    preamble = preamble_format(server, &sections, backends);
    generated = backends_format(backends);
    rc = run_check(server, preamble, generated, &result);
    if (rc) {
        *problem = xasprintf("Could not run `%s -c`: %s", server->binary, strerror(-rc));
        return rc;
    }
    if (result.exit_code == 0)
        return 0;
    *problem = haproxy_alert(result.output, 0);
    if (*problem)
        return is_resolver_failure(result.output) ? -EAGAIN : -EINVAL;
    /* Without an alert, HAProxy was killed or could not start at all. */
    *problem = xasprintf("`%s -c -f %s` exited with status %d%s", server->binary,
                         server->params->config, result.exit_code, server_audit_hint());
    return -EIO;
}

int haproxy_config_check(const struct haproxy_server *server, char **problem)
{
    cleanup_strlist struct strlist files = {}, variables = {};
    int rc = list_all_files(server->params, &files, problem);

    if (rc)
        return rc;
    for (size_t i = 0; i < server->environment.count; i++) {
        const char *assignment = server->environment.item[i];

        if (!strchr(assignment, '=')) {
            *problem =
                xasprintf("environment: \"%s\" is not NAME=VALUE; quote values that contain spaces",
                          assignment);
            return -EINVAL;
        }
        strlist_add(&variables, xstrdup(assignment));
    }
    rc = check_with_generated(server, problem);
    if (rc)
        return rc;
    *problem = search_lines(server->params, find_unset_variable, &variables);
    return *problem ? -EINVAL : 0;
}
