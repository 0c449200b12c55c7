// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fills in the templates, and writes them to a directory that only root can modify.
 */
#include "agents/cli/verbs/setup/setup_files.h"

#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/setup/haproxy_file.h"
#include "agents/cli/verbs/setup/plan_layout.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEMPLATE_DIR RHA_DATA_DIR "/templates"
constexpr int TEMPLATE_MAX = 65536;

int setup_render(const struct plan *plan, const char *name, const struct plan_passwords *passwords,
                 char **text)
{
    const char *path = text_format(TEMPLATE_DIR "/%s.tmpl", name), *problem;
    cleanup_free char *template = nullptr;
    int rc = file_read(path, TEMPLATE_MAX, &template);
    size_t size;
    FILE *out;

    if (rc)
        return cli_refuse("%s: %s", path, strerror(-rc));
    out = xopen_memstream(text, &size);
    problem = plan_render(plan, template, passwords, out);
    xclose_memstream(out);
    return problem ? cli_refuse("%s: %s.", path, problem) : CLI_DONE;
}

const char *setup_output_file_name(const struct plan *plan)
{
    char path[PATH_MAX] = "";
    struct stat status;
    bool is_file = fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode);

    if (is_file && readlink("/proc/self/fd/1", path, sizeof(path) - 1) > 0)
        return shell_quoted(basename(path));
    return plan->uses_crmsh ? "redis.crm" : "redis.sh";
}

static int write_file(const struct plan *plan, const char *name,
                      const struct plan_passwords *passwords)
{
    const char *path = text_format(OUTPUT_DIR "/%s", name);
    cleanup_secret char *text = nullptr;
    int rc = setup_render(plan, name, passwords, &text);

    if (rc)
        return rc;
    rc = file_write_atomic(path, text, 0600);
    return rc ? cli_refuse("%s: %s", path, strerror(-rc)) : CLI_DONE;
}

static bool is_writable_by_others(const struct stat *status)
{
    return status->st_mode & (S_IWGRP | S_IWOTH);
}

/* Returns true if only root can replace the working directory, or what root creates in it. */
static bool is_working_directory_safe(void)
{
    cleanup_free char *working_directory = getcwd(nullptr, 0), *component = nullptr;

    return working_directory && untrusted_find_component(working_directory, &component) == 0;
}

/*
 * Creates the output directory and checks its permissions. Root will run a script from this
 * directory, so no other user may modify or replace it.
 */
static int make_output_directory(void)
{
    struct stat status;
    int rc;

    if (!is_working_directory_safe())
        return cli_refuse(
            "other users can write to the current directory or one of its parents. "
            "Run this command in a directory that only root controls, such as /root.");
    rc = dir_make(OUTPUT_DIR, 0700);
    if (rc)
        return cli_refuse("./" OUTPUT_DIR ": %s", strerror(-rc));
    if (lstat(OUTPUT_DIR, &status) < 0)
        return cli_refuse("./" OUTPUT_DIR ": %s", strerror(errno));
    if (!S_ISDIR(status.st_mode) || status.st_uid != 0 || is_writable_by_others(&status))
        return cli_refuse("./" OUTPUT_DIR " is not a directory that only root can modify. Delete "
                          "it, or run this command in another directory.");
    return CLI_DONE;
}

static int write_redis_files(const struct plan *plan, const struct plan_passwords *passwords)
{
    /* A second Redis shares the auth files of the first. */
    if (!plan->second &&
        (write_file(plan, "auth", passwords) || write_file(plan, "admin-auth", passwords)))
        return CLI_NOT_DONE;
    return write_file(plan, "redis.conf", passwords);
}

bool setup_needs_files(const struct plan *plan)
{
    return !plan->has.redis || plan_adds_haproxy(plan);
}

/* Writes the successor of this node's haproxy.cfg, and sets *lost_lines. Returns an exit code. */
static int write_haproxy_replacement(const struct plan *plan, const char **lost_lines)
{
    cleanup_free char *generated = nullptr;
    const char *merged;
    int rc;

    if (setup_render(plan, "haproxy.cfg", nullptr, &generated))
        return CLI_NOT_DONE;
    merged = haproxy_file_merge(generated, plan->outdated_config);
    *lost_lines = haproxy_file_lost_lines(merged, plan->outdated_config);
    rc = file_write_atomic(OUTPUT_DIR "/haproxy.cfg", merged, 0600);
    return rc ? cli_refuse(OUTPUT_DIR "/haproxy.cfg: %s", strerror(-rc)) : CLI_DONE;
}

static int write_certificates(const struct setup_tls *tls)
{
    for (int file = 0; file < SETUP_TLS_FILES; file++) {
        const char *path = text_format(OUTPUT_DIR "/%s", setup_tls_name(file));
        int rc = file_write_atomic(path, tls->pem[file], 0600);

        if (rc)
            return cli_refuse("%s: %s", path, strerror(-rc));
    }
    return CLI_DONE;
}

int setup_write_files(const struct plan *plan, const struct setup_tls *tls,
                      const struct plan_passwords *passwords, const char **lost_lines)
{
    if (make_output_directory())
        return CLI_NOT_DONE;
    if (plan_installs_certificates(plan) && write_certificates(tls))
        return CLI_NOT_DONE;
    if (plan_replaces_haproxy_config(plan) && write_haproxy_replacement(plan, lost_lines))
        return CLI_NOT_DONE;
    if (!plan->has.redis && write_redis_files(plan, passwords))
        return CLI_NOT_DONE;
    if (plan_adds_haproxy(plan) && write_file(plan, "haproxy.cfg", nullptr))
        return CLI_NOT_DONE;
    if (plan_extends_haproxy(plan) && write_file(plan, "haproxy-second.cfg", nullptr))
        return CLI_NOT_DONE;
    return write_file(plan, "install.sh", nullptr);
}
