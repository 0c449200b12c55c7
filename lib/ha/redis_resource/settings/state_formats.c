// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The formats leave room for what a later release may add: more lines, and more values at the end
 * of a line. See docs/dev/formats.md.
 */
#include "lib/ha/redis_resource/settings/state_formats.h"

#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/settings/state_files.h"

#define NUMBER    "-?[0-9]+"
#define HEX       "[0-9a-f]+"
#define ADDITIONS "( [^\n]*)?\n"

static const struct data_key {
    const char *name, *pattern;
    bool is_required;
} data_keys[] = {
    {"dir", "^", true},
    {"dbfilename", "^", true},
    {"appendonly", "^(yes|no)$", true},
    {"appendfilename", "^", true},
    {"appenddirname", "^", true},
    {"databases", "^[0-9]+$", true},
    {"newest", "^(aof|rdb)$", false},
    {"extent", "^[0-9]+ [0-9]+ [0-9]+( |$)", false},
    {"ended", "^(saved|no)$", false},
    {"damaged", "^[0-9]+$", false},
    {"booted", "^[0-9]+$", false},
};

static bool is_data(const char *text)
{
    cleanup_strlist struct strlist pairs = {};

    if (!str_matches(text, "^([a-z][a-z0-9_-]*=[^\n]*(\n|$))+$"))
        return false;
    state_pairs_parse(text, &pairs);
    for (size_t i = 0; i < ARRAY_SIZE(data_keys); i++) {
        const char *value = strlist_lookup(&pairs, data_keys[i].name);

        if (value ? !str_matches(value, data_keys[i].pattern) : data_keys[i].is_required)
            return false;
    }
    /* These follow the settings, so a file with neither is truncated. */
    return strlist_lookup(&pairs, "newest") || strlist_lookup(&pairs, "ended");
}

static bool is_number(const char *text)
{
    return str_matches(text, "^" NUMBER ADDITIONS);
}

static bool is_rejected_writes(const char *text)
{
    return str_matches(text, "^" HEX " " NUMBER " " HEX " " NUMBER " " NUMBER " " NUMBER ADDITIONS);
}

static bool is_request(const char *text)
{
    return str_matches(text, "^[^ \n]+-restart-set-aside-[0-9]+$");
}

/* Only the existence of such a file has a meaning, but it must be readable. */
static bool is_flag(const char *text)
{
    return true;
}

static const struct format {
    const char *name;
    state_file_validator *is_valid;
} formats[] = {
    {REDIS_DATA_FILE, is_data},
    {"rejected-writes", is_rejected_writes},
    {"priority", is_number},
    {"min-replicas", is_number},
    {"set-aside", is_request},
    {"synchronous", is_flag},
    {"synchronous-postponed", is_flag},
};

int redis_state_check(const struct ocf_context *context, const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(formats); i++) {
        if (str_eq(formats[i].name, name))
            return state_file_check(context->state_dir, name, formats[i].is_valid);
    }
    abort();
}

char *redis_state_reason(const struct ocf_context *context, const char *name, int error)
{
    cleanup_free char *path = xasprintf("%s/%s", context->state_dir, name);
    cleanup_free char *problem = state_file_problem(error);

    return finding_reason(FINDING_STATE_FILE_UNUSABLE, "file", name, "path", path, "problem",
                          problem);
}

char *redis_state_find_problem(const struct ocf_context *context)
{
    for (size_t i = 0; i < ARRAY_SIZE(formats); i++) {
        int rc = redis_state_check(context, formats[i].name);

        if (rc)
            return redis_state_reason(context, formats[i].name, rc);
    }
    return nullptr;
}
