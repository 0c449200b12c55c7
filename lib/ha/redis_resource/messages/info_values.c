// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Copies the displayed fields out of a reply to INFO, without interpreting them.
 */
#include "lib/ha/redis_resource/messages/info_values.h"

#include <string.h>

#define ROW(field)     FIELD(#field, struct info_values, field, .omits_zero = true),
#define EXTRACT(field) extract(info, "\n" #field ":", values->field);

const struct field info_values_fields[] = {INFO_VALUES(ROW, ROW){}};

static void extract(const char *info, const char *prefix, char value[INFO_VALUE_SIZE])
{
    const char *line = strstr(info, prefix);
    const char *text = line ? line + strlen(prefix) : "";
    size_t length = strcspn(text, "\r\n");

    snprintf(value, INFO_VALUE_SIZE, "%.*s", length < INFO_VALUE_SIZE ? (int)length : 0, text);
}

void info_values_extract(const char *info, struct info_values *values)
{
    INFO_VALUES(EXTRACT, EXTRACT)
}
