// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the parts of HAProxy's configuration that the agent needs before HAProxy runs, builds the
 * command line, and validates the configuration.
 */
#include "agents/haproxy/server/configuration.h"

#include "agents/haproxy/server/alert.h"
#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/preamble.h"
#include "agents/haproxy/server/variables.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_files.h"
#include "lib/process/run.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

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

/* Returns 0, or -EFBIG with *problem set if the agent could not inspect one of the files. */
static int check_sizes(const struct strlist *files, char **problem)
{
    for (size_t i = 0; i < files->count; i++) {
        struct stat status;

        if (stat(files->item[i], &status) == 0 && status.st_size > (off_t)HAPROXY_FILE_LIMIT) {
            *problem = xasprintf("%s is larger than %d MiB; split it into several files",
                                 files->item[i], HAPROXY_FILE_LIMIT >> 20);
            return -EFBIG;
        }
    }
    return 0;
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
        if (rc == -EFBIG) /* Such a file is never loaded, so it counts as a change. */
            rc = 0;
        if (!rc)
            hash = str_hash(str_hash(hash, files.item[i]), text ? text : "too large");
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
    cleanup_strlist struct strlist files = {};
    cleanup_free char *problem = nullptr;

    if (list_all_files(params, &files, &problem) == 0)
        free(haproxy_search_files(&files, make_directory, nullptr));
}

/* ---- validation by HAProxy ---- */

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
    cleanup_strlist struct strlist files = {};
    int rc = list_all_files(server->params, &files, problem);

    if (!rc)
        rc = check_sizes(&files, problem);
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
    }
    rc = check_with_generated(server, problem);
    if (rc)
        return rc;
    *problem = haproxy_find_unset_variable(server, &files);
    return *problem ? -EINVAL : 0;
}
