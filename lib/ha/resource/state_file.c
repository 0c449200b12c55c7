// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Implements state files, and node attributes that are only written when they change. The file of a
 * condition contains "[SUBJECT ]MS", where MS is the monotonic time at which it began. That clock
 * restarts at boot, but so does the run directory.
 */
#include "lib/ha/resource/state_file.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <glob.h>
#include <inttypes.h>
#include <string.h>

#define STATE_FILE_MAX (4 * 1024 * 1024) /* The largest is the one with the generated backends. */

char *state_file_read(const char *directory, const char *name)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    char *text = NULL;

    return file_read(path, STATE_FILE_MAX, &text) == 0 ? text : NULL;
}

int state_file_write(const char *directory, const char *name, const char *text)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    cleanup_free char *before = state_file_read(directory, name);
    int rc;

    if (text && str_eq(text, before))
        return 0;
    rc = text ? file_write_atomic(path, text, 0600) : file_remove(path);
    if (rc)
        log_warning("cannot write %s: %s", path, strerror(-rc));
    return rc;
}

int state_file_write_lines(const char *directory, const char *name, const struct strlist *lines)
{
    cleanup_free char *text = strlist_join((const char *const *)lines->item, "", "");

    return state_file_write(directory, name, *text ? text : NULL);
}

void state_file_read_pairs(const char *directory, const char *name, struct strlist *pairs)
{
    cleanup_free char *text = state_file_read(directory, name);
    char *rest = text, *line;

    while ((line = strsep(&rest, "\n"))) {
        if (*line)
            strlist_assign(pairs, xstrdup(line));
    }
}

void state_file_write_pairs(const char *directory, const char *name, const struct strlist *pairs)
{
    cleanup_free char *text = strlist_join((const char *const *)pairs->item, "\n", "\n");

    (void)state_file_write(directory, name, text);
}

int64_t condition_duration_ms(const struct ocf_context *context, const char *name,
                              const char *subject)
{
    cleanup_free char *prefix = xasprintf("%s%s", subject, *subject ? " " : "");
    cleanup_free char *saved = state_file_read(context->run_dir, name), *text = NULL;
    int64_t now = clock_ms(), since;

    if (str_starts(saved, prefix) && parse_int64(saved + strlen(prefix), 0, now, &since) == 0)
        return now - since;
    text = xasprintf("%s%" PRId64, prefix, now);
    return state_file_write(context->run_dir, name, text);
}

char *certificate_refusals(const char *redis_run_dir)
{
    const char *const sources[][2] = {{"Redis", redis_run_dir},
                                      {"HAProxy", HAPROXY_RUN_DIRS "*"},
                                      {"Sentinel", RHA_RUN_DIR "/sentinel/*"}};
    cleanup_strlist struct strlist programs = {0};
    cleanup_free char *reason = NULL, *names = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
        cleanup_free char *pattern = xasprintf("%s/" CERTIFICATE_REFUSAL_FILE, sources[i][1]);
        glob_t found = {0};

        if (glob(pattern, 0, NULL, &found) == 0) {
            strlist_add(&programs, xstrdup(sources[i][0]));
            if (!reason)
                (void)file_read(found.gl_pathv[0], STATE_FILE_MAX, &reason);
        }
        globfree(&found);
    }
    if (!reason)
        return NULL;
    str_one_line(reason);
    names = strlist_join((const char *const *)programs.item, ", ", " and ");
    return xasprintf("new certificates refused for %s: %s", names, reason);
}

void attribute_publish(const struct ocf_context *context, const char *name, const char *value)
{
    attribute_publish_with(context, name, value, attr_set);
}

void attribute_publish_with(const struct ocf_context *context, const char *name, const char *value,
                            attribute_setter *set)
{
    /* These actions bypass the cache, because something else may have changed the attribute. */
    bool is_forced =
        context->is_probe || str_eq(context->action, "start") || str_eq(context->action, "stop");
    cleanup_strlist struct strlist written = {0};
    cleanup_free char *pair = xasprintf("%s=%s", name, value ? value : "");
    int rc;

    if (!context->in_cluster)
        return;
    state_file_read_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
    if (!is_forced && strlist_contains(&written, pair))
        return;
    rc = set(name, value, context->deadline);
    if (rc) {
        log_warning("cannot set node attribute %s (%s); the next monitor will retry", pair,
                    strerror(-rc));
        return;
    }
    strlist_assign(&written, steal_pointer(&pair));
    state_file_write_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
}
