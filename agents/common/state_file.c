// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notes that actions leave for each other, and node attributes that an agent writes on a change.
 * The note of a condition is "[SUBJECT ]MS", by the monotonic clock. A boot starts that clock anew
 * and empties the run folder.
 */
#include "common/state_file.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <glob.h>
#include <inttypes.h>
#include <string.h>

#define NOTE_MAX 65536

char *state_file_read(const char *directory, const char *name)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    char *text = NULL;

    return file_read(path, NOTE_MAX, &text) == 0 ? text : NULL;
}

int state_file_write(const char *directory, const char *name, const char *text)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    cleanup_free char *before = state_file_read(directory, name);
    int rc = 0;

    if (!text || !str_eq(text, before))
        rc = text ? file_write_atomic(path, text, 0600) : file_remove(path);
    if (rc)
        log_warning("cannot write %s: %s", path, strerror(-rc));
    return rc;
}

void state_file_read_pairs(const char *directory, const char *name, struct strlist *words)
{
    cleanup_free char *text = state_file_read(directory, name);
    char *rest = text, *line;

    while ((line = strsep(&rest, "\n"))) {
        if (*line)
            strlist_assign(words, xstrdup(line));
    }
}

void state_file_write_pairs(const char *directory, const char *name, const struct strlist *words)
{
    cleanup_free char *text = strlist_join((const char *const *)words->item, "\n", "\n");

    (void)state_file_write(directory, name, text);
}

int64_t condition_duration_ms(const struct ocf_context *context, const char *name,
                              const char *subject)
{
    cleanup_free char *prefix = xasprintf("%s%s", subject, *subject ? " " : "");
    cleanup_free char *noted = state_file_read(context->run_dir, name), *note = NULL;
    int64_t now = clock_ms(), since;

    if (str_starts(noted, prefix) && parse_int64(noted + strlen(prefix), 0, now, &since) == 0)
        return now - since;
    note = xasprintf("%s%" PRId64, prefix, now);
    return state_file_write(context->run_dir, name, note);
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
                (void)file_read(found.gl_pathv[0], NOTE_MAX, &reason);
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
    bool may_differ = context->is_probe || str_eq(context->action, "start") ||
                      str_eq(context->action, "stop"); /* somebody else may have written */
    cleanup_strlist struct strlist written = {0};
    cleanup_free char *now = xasprintf("%s=%s", name, value ? value : "");
    int rc;

    state_file_read_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
    if (!context->in_cluster || (strlist_contains(&written, now) && !may_differ))
        return;
    rc = attr_set(name, value, context->deadline);
    if (rc) {
        log_warning("cannot set node attribute %s (%s); the next monitor will retry", now,
                    strerror(-rc));
        return;
    }
    strlist_assign(&written, steal_pointer(&now));
    state_file_write_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
}
