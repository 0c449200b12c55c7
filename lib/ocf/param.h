// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Agent parameters. Each agent has one table that defines the name, type, default, range and
 * documentation of every parameter. Parsed values are stored in a struct that the agent defines.
 */
#ifndef RHA_LIB_OCF_PARAM_H
#define RHA_LIB_OCF_PARAM_H

#include <stddef.h>
#include <stdint.h>

/* The comments give the C type of the field and the accepted syntax. */
enum param_type {
    PARAM_STRING,    /* const char *: one line, or NULL if there is no value and no default. */
    PARAM_PATH,      /* const char *: an absolute path. */
    PARAM_HOST_PORT, /* const char *: see parse_host_port(). */
    PARAM_INTEGER,   /* int64_t: a decimal number. */
    PARAM_BOOLEAN,   /* bool: see parse_bool(). */
    PARAM_MS,        /* int64_t, in milliseconds: see parse_duration(). */
    PARAM_SECONDS,   /* int64_t, in seconds: see parse_duration(). */
    PARAM_BYTES,     /* int64_t, in bytes: see parse_size(). */
};

/* A table ends with an entry whose name is NULL. */
struct param {
    const char *name;
    enum param_type type;
    size_t offset;                   /* Offset of the field in the agent's struct. */
    const char *default_text;        /* Fixed default, parsed like a value, or NULL. */
    const char *default_description; /* Description of a default that is computed at run time. */
    const char *default_typical;     /* Typical value of such a default, for tools, or NULL. */
    int64_t min, max;                /* Inclusive range of a number, in the unit of the field. */
    bool zero_disables;              /* The value 0 is valid too, although it is below `min`. */
    const char *unique_group;        /* OCF unique-group, or NULL. */
    bool required; /* This is only advertised. The agent must check that there is a value. */
    bool reloadable;
    const char *shortdesc;
    const char *longdesc;
};

/* Returns the value of the named parameter, or NULL if it is not set. */
typedef const char *param_source(const char *name, void *data);

/*
 * Parses all parameters from `source` into *values, which the caller must have zeroed. Strings are
 * not copied. A missing, empty or invalid value is replaced by the default.
 *
 * Returns 0 if all values are valid. Returns -ESTALE if only reloadable parameters are invalid;
 * these may change while the server runs, so they do not identify it. Otherwise returns -EINVAL. On
 * failure *problem describes the first invalid value, and the caller frees it.
 */
[[nodiscard]] int params_parse(const struct param *table, void *values, param_source *source,
                               void *data, char **problem);

/*
 * Parses a boolean as Pacemaker does: yes/no, y/n, true/false, on/off or 1/0, ignoring case.
 * Returns 0 or -EINVAL.
 */
[[nodiscard]] int parse_bool(const char *text, bool *value);

/*
 * Formats the parameter's value in *values. An unset string or path yields "". The caller frees the
 * result.
 */
char *param_text(const struct param *param, const void *values);

/*
 * Describes the allowed values, such as "1 to 65535", for messages and documentation. The caller
 * frees the result.
 */
char *param_expected(const struct param *param);
/* Returns the content type for OCF meta-data: "string", "integer" or "boolean". */
const char *param_ocf_type(const struct param *param);

#endif
