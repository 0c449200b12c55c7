// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy quotes parts of a rejected line, which may contain a password, as in `tcp-check send AUTH
 * PASSWORD`. A message is therefore shown whole only if that line is of a kind that has none.
 * Otherwise it ends at the first quotation other than the name of a tcp-check rule.
 */
#include "agents/haproxy/server/alert.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/ha/routing/haproxy_files.h"
#include <string.h>

#define QUOTES  "'\"<`"
#define KEYWORD "^[a-z][a-z._-]*$"

/* Appends the words of the line that the message names as [FILE:LINE], if it can be read. */
static void read_named_line(const char *message, struct strlist *words)
{
    const char *start = strstr(message, "[/"), *end = start ? strchr(start, ']') : nullptr;
    const char *colon = end ? memrchr(start, ':', (size_t)(end - start)) : nullptr;

    if (!colon)
        return;

    cleanup_free char *path = xstrndup(start + 1, (size_t)(colon - start - 1));
    cleanup_secret char *text = nullptr;
    const char *line;

    if (file_read(path, HAPROXY_FILE_LIMIT, &text))
        return;
    line = text;
    for (int64_t left = parse_leading(colon + 1, INT32_MAX); left > 1 && *line; left--) {
        line = strchrnul(line, '\n');
        line += *line == '\n';
    }

    cleanup_secret char *copy = xstrndup(line, strcspn(line, "\n"));

    haproxy_split_line(copy, words);
}

static bool has_no_secret(const char *message, const struct strlist *line)
{
    static const char *const harmless[] = {
        "backend",         "balance",  "bind",      "chroot",   "default-server",
        "default_backend", "defaults", "errorfile", "frontend", "group",
        "listen",          "log",      "lua-load",  "maxconn",  "mode",
        "nbthread",        "option",   "pidfile",   "retries",  "server",
        "server-template", "timeout",  nullptr};

    /* HAProxy checks the references between its proxies after it has read all lines. */
    if (!line->count)
        return !strchr(message, '[') && str_matches(message, "^([Pp]roxy|frontend|backend) '");
    if (strlist_contains(line, "agent-send") || strlist_contains(line, "httpchk"))
        return false;
    for (size_t i = 0; i < line->count; i++) {
        if (str_matches(line->item[i], ":.*@")) /* This is USER:PASSWORD@HOST. */
            return false;
    }
    if (str_is_one_of(line->item[0], harmless))
        return true;
    /* A password may have slipped onto its own line, so the word must resemble a keyword. */
    if (line->count < 2 || !str_matches(line->item[0], KEYWORD) || !strstr(message, "did you mean"))
        return false;

    cleanup_free char *misspelled = xasprintf("] : unknown keyword '%s' in '", line->item[0]);

    return strstr(message, misspelled);
}

/* Returns the length of the message up to the first quotation that could be a password. */
static size_t safe_length(const char *message, const struct strlist *line)
{
    size_t length = strcspn(message, QUOTES);

    if (has_no_secret(message, line))
        return strlen(message);
    if (line->count < 2 || !str_eq(line->item[0], "tcp-check"))
        return length;

    cleanup_secret char *rule = xasprintf("'%s %s' : ", line->item[0], line->item[1]);

    if (!str_starts(message + length, rule))
        return length;
    length += strlen(rule);
    return length + strcspn(message + length, QUOTES);
}

/* Extracts the message from "[ALERT] (123) : config : parsing [FILE:LINE] : ...". */
static char *alert_text(const char *output)
{
    cleanup_secret char *alert = xstrndup(output, strcspn(output, "\r\n"));
    const char *text = strstr(alert, ") : ");
    const char *key_mismatch = strstr(alert, "inconsistencies between private key and certificate");
    cleanup_secrets struct strlist line = {};
    size_t shown;

    if (key_mismatch)
        return xstrndup(key_mismatch, strcspn(key_mismatch, "\"<`"));
    text = text ? text + strlen(") : ") : alert;
    if (str_starts(text, "config : "))
        text += strlen("config : ");
    read_named_line(text, &line);
    shown = safe_length(text, &line);
    return xasprintf("%.*s%s", (int)shown, text, text[shown] ? "(see haproxy -c)" : "");
}

/* HAProxy's alert does not say which warning has made it refuse a file with `zero-warning`. */
static char *describe_fatal_warning(const char *output)
{
    const char *warning = strstr(output, "[WARNING]");
    cleanup_free char *text = alert_text(warning ? warning : "see haproxy -c");

    return xasprintf("zero-warning: %s", text);
}

char *haproxy_alert(const char *output, pid_t pid)
{
    for (const char *line = output; line && *line; line = strchr(line, '\n')) {
        cleanup_free char *text = nullptr;
        const char *parenthesis;

        line += strspn(line, "\n");
        parenthesis = str_starts(line, "[ALERT]") ? strchr(line, '(') : nullptr;
        if (!parenthesis)
            continue;
        if (pid && strtol(parenthesis + 1, nullptr, 10) != pid)
            continue;
        text = alert_text(line);
        if (str_starts(text, "Some warnings were found"))
            return describe_fatal_warning(output);
        if (!strstr(text, "Continuing.") && !strstr(text, " in logger #")) /* These are harmless. */
            return steal_pointer(&text);
    }
    return nullptr;
}
