// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files that `redis-ha sync --save` edits. Redis's user may have named them, and a server has
 * chosen the new lines, so root replaces a file only if that gives neither of them more rights.
 */
#include "agents/redis/selfcheck/persist.h"

#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/ha/redis_resource/messages/config_save.h"
#include "lib/ha/redis_resource/messages/differences.h"
#include "lib/ha/scratch/scratch.h"
#include "lib/redis/conf_edit.h"
#include "lib/redis/conf_text.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

constexpr int TEXT_MAX = 16 << 20;
/* This is the first line of templates/ansible.conf.j2 in the role. */
#define ANSIBLE_MARK "# Ansible writes this file from the variable redis_ha_settings."

#define for_each_file(each, files)                                                                 \
    for (struct persist_file *each = (files)->file; each < (files)->file + (files)->count; each++)

/* ---- The new texts ---- */

static bool is_acl_line(const struct strlist *words)
{
    return !strcasecmp(words->item[0], "user") || !strcasecmp(words->item[0], "role");
}

/* Directives such as `include` and `loadmodule` are no settings, and a server never shows them. */
static bool may_be_saved(const struct strlist *words)
{
    static const char *const directives[] = {"include", "loadmodule", "rename-command", nullptr};
    cleanup_free char *key = redis_conf_canonical_key(words->item[0]);

    if (!str_matches(key, "^[a-z0-9][a-z0-9._-]*$") || str_is_one_of(key, directives))
        return false;
    return setting_is_shared(key) || setting_is_of_process(key);
}

static const char *add_edits(struct conf_edit *edit, const struct strlist *edits)
{
    for (size_t i = 0; i < edits->count; i++) {
        cleanup_secrets struct strlist words = {};

        if (redis_conf_split_line(edits->item[i], &words) != REDIS_QUOTING_COMMON || !words.count)
            return "redis-inspect has sent a malformed line";
        if (!may_be_saved(&words) || !conf_edit_add(edit, &words))
            return text_format("a line `%.100s` cannot be written to the files", words.item[0]);
    }
    return nullptr;
}

const char *persist_files_edit(struct persist_files *files, const struct redis_server *server,
                               const struct strlist *edits)
{
    const struct strlist *paths = redis_conf_files(server->conf);
    cleanup_conf_edit struct conf_edit *edit = conf_edit_new(server->conf);
    const char *problem = add_edits(edit, edits);

    if (problem)
        return problem;
    files->file = xcalloc(paths->count, sizeof(*files->file));
    for (; files->count < paths->count; files->count++)
        files->file[files->count].edit =
            (struct file_edit){.path = paths->item[files->count], .directory = -1, .fd = -1};
    for (size_t i = files->count; i-- > 0;) {
        cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
        struct persist_file *file = &files->file[i];
        int rc = redis_conf_read_text(file->edit.path, TEXT_MAX, &file->edit.text, nullptr);

        if (rc)
            return text_format("cannot read %s: %s", file->edit.path, strerror(-rc));
        file->text = conf_edit_apply(edit, i, file->edit.text, &file->changes);
    }
    return nullptr;
}

/* ---- What may be replaced ---- */

/* Returns true if the user may write the file, or can put another in its place. */
static bool is_controlled_by(const struct file_edit *edit, const struct privileges *user)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
    struct stat status, below = {};

    if (faccessat(edit->directory, edit->name, W_OK, AT_EACCESS | AT_SYMLINK_NOFOLLOW) == 0)
        return true;
    for (const char *path = "."; fstatat(edit->directory, path, &status, 0) == 0;
         path = text_format("%s/..", path)) {
        if (status.st_dev == below.st_dev && status.st_ino == below.st_ino)
            break;
        if (!(status.st_mode & S_ISVTX) && faccessat(edit->directory, path, W_OK, AT_EACCESS) == 0)
            return true;
        below = status;
    }
    return false;
}

static bool are_all_of_root(const struct persist_files *files)
{
    for_each_file (file, files) {
        cleanup_free char *component = nullptr;

        if (untrusted_find_component(file->edit.path, &component))
            return false;
    }
    return true;
}

/* Opens the file again, without following a link. */
static const char *check_file(const struct persist_files *files, struct persist_file *file,
                              const struct privileges *user)
{
    cleanup_secret char *text = steal_pointer(&file->edit.text);
    const char *path = file->edit.path, *problem;

    file->edit = file_edit_begin(path);
    problem = file_edit_read(&file->edit, user);
    if (problem)
        return problem;
    if (flock(file->edit.fd, LOCK_EX | LOCK_NB) < 0 || !str_eq(text, file->edit.text))
        return text_format("%s is being edited, or is included twice", path);
    if (file != files->file && !is_controlled_by(&file->edit, user) && !are_all_of_root(files))
        return text_format("only root may change %s, but Redis's user can choose which files are "
                           "read. Make this edit by hand",
                           path);
    if (faccessat(file->edit.directory, ".", W_OK, AT_EACCESS) < 0)
        return text_format("cannot write to the directory of %s: %s", path, strerror(errno));
    return nullptr;
}

const char *persist_files_check(struct persist_files *files, const struct redis_server *server)
{
    const char *problem = nullptr;

    /* A line in any other file would override the variable, or be overridden by it. */
    for_each_file (file, files) {
        if (str_starts(file->edit.text, ANSIBLE_MARK))
            return text_format("the Ansible role manages %s. Put the new lines into its variable "
                               "redis_ha_settings, and run the playbook",
                               file->edit.path);
    }
    for_each_file (file, files) {
        if (!problem && file->changes.count)
            problem = check_file(files, file, &server->privileges);
    }
    return problem;
}

/* ---- Writing ---- */

const char *persist_files_copy(struct persist_files *files, const struct redis_server *server)
{
    const char *problem = scratch_make_trial_directory(&files->copies);
    int rc = 0;

    if (problem)
        return problem;
    for (size_t i = 0; !rc && i < files->count; i++) {
        const char *path = text_format("%s/%zu", files->copies, i);
        cleanup_secret char *text =
            conf_edit_redirect(server->conf, i, files->file[i].text, files->copies);

        rc = file_write_unsynced(path, text, 0400);
        if (!rc && chown(path, server->privileges.uid, server->privileges.gid) < 0)
            rc = -errno;
    }
    return rc ? text_format("cannot write a copy for the test to /tmp: %s", strerror(-rc))
              : nullptr;
}

const char *persist_files_write(const struct persist_files *files)
{
    for_each_file (file, files) {
        bool has_changed = false;
        const char *problem =
            file->changes.count ? file_edit_commit(&file->edit, file->text, &has_changed) : nullptr;
        cleanup_free char *path = xstrdup(file->edit.path);

        str_one_line(path);
        if (has_changed)
            printf(CONFIG_SAVE_CHANGED "=%s\n", path);
        if (problem)
            return problem;
    }
    return nullptr;
}

void persist_files_close(struct persist_files *files)
{
    for_each_file (file, files) {
        if (files->copies)
            (void)file_remove(text_format("%s/%td", files->copies, file - files->file));
        file_edit_close(&file->edit);
        secret_free(file->text);
        strlist_wipe(&file->changes);
    }
    if (files->copies)
        (void)rmdir(files->copies);
    free(files->file);
}

/* ---- Display ---- */

/* Without quoting, as in an ACL file, a password may look like several words, or like none. */
static const char *show_rules(const char *line)
{
    cleanup_secret char *copy = xstrdup(line);
    cleanup_strlist struct strlist shown = {};
    char *state = nullptr;

    for (char *word = strtok_r(copy, " \t", &state); word;
         word = strtok_r(nullptr, " \t", &state)) {
        const char *rule = word + strspn(word, "\"'");

        if (!strchr("><#!", *rule)) {
            strlist_append(&shown, word, nullptr);
            continue;
        }
        strlist_append(&shown, "(password)", nullptr);
        if (strpbrk(word, "\"'")) {
            strlist_append(&shown, "...", nullptr);
            break;
        }
    }
    return text_join(&shown, " ");
}

static const char *show_line(const char *line)
{
    cleanup_secrets struct strlist words = {};
    cleanup_secret char *value = nullptr;

    (void)redis_conf_split_line(line, &words);
    if (!words.count || is_acl_line(&words))
        return show_rules(line);
    value = strlist_join((const char *const *)words.item + 1, " ", " ");
    if (setting_is_printable(text_own(redis_conf_canonical_key(words.item[0])), value))
        return line;
    return text_format("%s (hidden)", words.item[0]);
}

void persist_files_describe(const struct persist_files *files, struct strlist *lines)
{
    for_each_file (file, files) {
        if (file->changes.count)
            strlist_append(lines, file->edit.path, nullptr);
        for (size_t i = 0; i < file->changes.count; i++) {
            const char *change = file->changes.item[i];

            strlist_add(lines, xasprintf("  %c %s", *change, show_line(change + 1)));
        }
    }
}
