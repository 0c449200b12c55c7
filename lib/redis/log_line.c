// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * serverLogRaw() writes one of these forms. Redis has only the first.
 *
 *   7:M 01 Jan 2026 10:00:00.000 # MESSAGE
 *   pid=7 role=primary timestamp="2026-01-01T10:00:00.000+01:00" level=warning message="MESSAGE"
 *   {"pid":7,"role":"primary","timestamp":"1767258000000","level":"warning","message":"MESSAGE"}
 *
 * A signal handler writes "7:signal-handler (1767258000) MESSAGE", whatever the format.
 */
#include "lib/redis/log_line.h"

#include "lib/base/str.h"
#include <limits.h>
#include <string.h>

constexpr int STAMP_SIZE = 40;
constexpr int LEVEL_SIZE = 10;

/* What precedes the message. */
struct prefix {
    char pid[10], stamp[STAMP_SIZE], level[LEVEL_SIZE];
    int length; /* This stays 0 unless all of it has matched. */
};

static time_t parse_time(const char *stamp)
{
    struct tm when = {.tm_isdst = -1};
    const char *rest;
    int64_t ms;
    long offset_s;

    if (parse_int64(stamp, 0, INT64_MAX, &ms) == 0)
        return ms / 1000;
    if (strptime(stamp, "%d %b %Y %T", &when))
        return mktime(&when);
    rest = strptime(stamp, "%FT%T", &when);
    if (!rest || !strptime(rest + strspn(rest, ".0123456789"), "%z", &when))
        return 0;
    offset_s = when.tm_gmtoff;
    return timegm(&when) - offset_s;
}

static bool parse_legacy(const char *line, struct prefix *prefix)
{
    int start = 0;

    if (sscanf(line, "%9[0-9]:signal-handler (%*[0-9]) %n", prefix->pid, &prefix->length) == 1 &&
        prefix->length)
        return true;
    if (sscanf(line, "%9[0-9]:%*1[XCSM] %n", prefix->pid, &start) != 1 || !start)
        return false;
    /* The timestamp has one word or four, and the level is a sign of its own. */
    for (int i = start; i < start + STAMP_SIZE && line[i]; i++) {
        if (line[i] != ' ' || !line[i + 1] || !strchr(".-*#", line[i + 1]))
            continue;
        snprintf(prefix->stamp, sizeof(prefix->stamp), "%.*s", i - start, line + start);
        strcpy(prefix->level, line[i + 1] == '#' ? "warning" : "notice");
        prefix->length = line[i + 2] ? i + 3 : i + 2;
        return true;
    }
    return false;
}

/* The server has replaced the quotes in the message. */
static bool parse_logfmt(char *line, struct prefix *prefix)
{
    if (sscanf(line, "pid=%9[0-9] role=%*s timestamp=\"%39[^\"]\" level=%9s message=\"%n",
               prefix->pid, prefix->stamp, prefix->level, &prefix->length) != 3 ||
        !prefix->length)
        return false;
    *strchrnul(line + prefix->length, '"') = '\0';
    return true;
}

/* Decodes a JSON string in place. The server escapes only controls, which become spaces. */
static void unescape(char *text)
{
    char *out = text;

    while (*text && *text != '"') {
        char c = *text++;

        if (c == '\\' && *text) {
            c = *text++;
            if (c == 'u')
                text += strnlen(text, strlen("001b"));
            if (!strchr("\"\\/", c))
                c = ' ';
        }
        *out++ = c;
    }
    *out = '\0';
}

static bool parse_json(char *line, struct prefix *prefix)
{
    if (sscanf(line,
               "{\"pid\":%9[0-9],\"role\":\"%*[^\"]\",\"timestamp\":\"%39[^\"]\","
               "\"level\":\"%9[^\"]\",\"message\":\"%n",
               prefix->pid, prefix->stamp, prefix->level, &prefix->length) != 3 ||
        !prefix->length)
        return false;
    unescape(line + prefix->length);
    return true;
}

/* Up to version 7.0, the banner has the level of errors. Advice on the kernel always has. */
static bool is_part_of_every_start(const char *message)
{
    static const char *const beginnings[] = {
        "oO0OoO0OoO0Oo ",     "Redis version=",  "Configuration loaded",
        "Server initialized", "Sentinel ID is ", "WARNING"};

    for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++) {
        if (str_starts(message, beginnings[i]))
            return true;
    }
    return false;
}

struct redis_log_line redis_log_line_parse(char *line)
{
    struct prefix prefix = {};
    struct redis_log_line parsed = {.level = REDIS_LOG_PLAIN, .message = line};
    int64_t pid;

    if (!parse_legacy(line, &prefix) && !parse_logfmt(line, &prefix) && !parse_json(line, &prefix))
        return parsed;
    if (parse_int64(prefix.pid, 0, INT_MAX, &pid) == 0)
        parsed.pid = (pid_t)pid;
    parsed.time_s = parse_time(prefix.stamp);
    parsed.message = line + prefix.length + strspn(line + prefix.length, " ");
    parsed.level = str_eq(prefix.level, "warning") && !is_part_of_every_start(parsed.message)
                       ? REDIS_LOG_ERROR
                       : REDIS_LOG_NOTICE;
    return parsed;
}
