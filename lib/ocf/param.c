// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses and validates agent parameters, and describes invalid values.
 */
#include "lib/ocf/param.h"

#include "lib/base/str.h"
#include "lib/base/units.h"
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

/*
 * Longer values are truncated in messages, because Pacemaker shows only 128 bytes of an exit
 * reason.
 */
constexpr int DISPLAY_MAX = 48;

/* The description of each type and, for numeric types, of its units. */
static const struct type {
    const char *description, *units; /* `units` is NULL for types that are not numeric. */
} types[] = {
    [PARAM_STRING] = {.description = "text without control characters"},
    [PARAM_PATH] = {.description = "an absolute path"},
    [PARAM_HOST_PORT] = {.description = "HOST:PORT or [IPV6]:PORT"},
    [PARAM_BOOLEAN] = {.description = "true or false"},
    [PARAM_INTEGER] = {"", ""},
    [PARAM_MS] = {" milliseconds", ", or with a unit such as s or min"},
    [PARAM_SECONDS] = {" whole seconds", ", or with a unit such as min or h"},
    [PARAM_BYTES] = {" bytes", ", or with a unit such as kb or mb"},
};

/* The spellings are those of crm_str_to_boolean() in Pacemaker's lib/common/strings.c. */
int parse_bool(const char *text, bool *value)
{
    static const char *const spellings[][2] = {
        {"false", "true"}, {"no", "yes"}, {"off", "on"}, {"n", "y"}, {"0", "1"},
    };

    for (size_t i = 0; text && i < ARRAY_SIZE(spellings); i++) {
        for (int truth = 0; truth < 2; truth++) {
            if (strcasecmp(text, spellings[i][truth]) == 0) {
                *value = truth;
                return 0;
            }
        }
    }
    return -EINVAL;
}

static int convert_number(const char *text, enum param_type type, int64_t *value)
{
    if (type == PARAM_INTEGER)
        return parse_int64(text, INT64_MIN, INT64_MAX, value);
    if (type == PARAM_BYTES)
        return parse_size(text, value);
    return parse_duration(text, type == PARAM_MS ? TIME_MS : TIME_S, value);
}

/* Parses a number with an optional unit suffix and no whitespace. Returns 0, -EINVAL or -ERANGE. */
static int parse_number(const char *text, const struct param *param, int64_t *field)
{
    int64_t total;
    int rc = convert_number(text, param->type, &total);

    if (rc)
        return rc;

    bool is_disabled = param->zero_disables && total == 0;

    if (!is_disabled && (total < param->min || total > param->max))
        return -ERANGE;
    *field = total;
    return 0;
}

static int parse_string(const char *text, bool is_path, void *field)
{
    if (is_path && *text != '/')
        return -EINVAL;
    /* A newline in a value could inject a line into a configuration file that we generate. */
    for (const char *c = text; *c; c++)
        if (iscntrl((unsigned char)*c))
            return -EINVAL;
    *(const char **)field = text;
    return 0;
}

/* Stores one value. Returns 0, or a negative errno value without changing the field. */
static int parse_value(const struct param *param, const char *text, void *values)
{
    void *field = (char *)values + param->offset;

    if (types[param->type].units)
        return parse_number(text, param, field);
    if (param->type == PARAM_BOOLEAN)
        return parse_bool(text, field);
    if (param->type == PARAM_HOST_PORT &&
        !parse_host_port(text, (char[HOST_PORT_SIZE]){}, &(int){}))
        return -EINVAL;
    return parse_string(text, param->type == PARAM_PATH, field);
}

char *param_expected(const struct param *param)
{
    const struct type *type = &types[param->type];
    const char *zero = param->zero_disables ? "0, or " : "";

    if (!type->units)
        return xstrdup(type->description);
    if (param->max == INT64_MAX)
        return xasprintf("%s%" PRId64 "%s or more%s", zero, param->min, type->description,
                         type->units);
    return xasprintf("%s%" PRId64 " to %" PRId64 "%s%s", zero, param->min, param->max,
                     type->description, type->units);
}

/*
 * Prepares a value for a one-line message. Control characters become '?', and a long value is
 * truncated at a UTF-8 character boundary. The caller frees the result.
 */
static char *format_for_display(const char *text)
{
    size_t length = strnlen(text, DISPLAY_MAX + 1);
    bool is_truncated = length > DISPLAY_MAX;
    char *display;

    if (is_truncated) {
        length = DISPLAY_MAX;
        while (length > 0 && ((unsigned char)text[length] & 0xc0) == 0x80)
            length--;
    }
    display = xasprintf("%.*s%s", (int)length, text, is_truncated ? "..." : "");
    for (char *c = display; *c; c++)
        if (iscntrl((unsigned char)*c))
            *c = '?';
    return display;
}

static char *describe_invalid_value(const struct param *param, const char *text)
{
    cleanup_free char *display = format_for_display(text);
    cleanup_free char *expected = param_expected(param);

    return xasprintf("%s: \"%s\" is not valid; expected %s", param->name, display, expected);
}

int params_parse(const struct param *table, void *values, param_source *source, void *data,
                 char **problem)
{
    int rc = 0;

    *problem = nullptr;
    for (const struct param *param = table; param->name; param++) {
        const char *text = source(param->name, data);

        if (param->default_text)
            (void)parse_value(param, param->default_text, values);
        if (str_is_empty(text) || !parse_value(param, text, values))
            continue;
        if (!*problem)
            *problem = describe_invalid_value(param, text);
        if (!param->reloadable)
            rc = -EINVAL;
        else if (rc == 0)
            rc = -ESTALE;
    }
    return rc;
}

char *param_text(const struct param *param, const void *values)
{
    const void *field = (const char *)values + param->offset;
    const char *text;

    if (types[param->type].units)
        return xasprintf("%" PRId64, *(const int64_t *)field);
    if (param->type == PARAM_BOOLEAN)
        return xstrdup(*(const bool *)field ? "true" : "false");
    text = *(const char *const *)field;
    return xstrdup(text ? text : "");
}

/* Durations and sizes are advertised as strings, because a value such as "2s" is not an integer. */
const char *param_ocf_type(const struct param *param)
{
    if (param->type == PARAM_INTEGER)
        return "integer";
    if (param->type == PARAM_BOOLEAN)
        return "boolean";
    return "string";
}
