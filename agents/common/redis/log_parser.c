// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds in what a server wrote why it ended at its start, or has no link. A line that Redis refuses
 * is told on its output: "at line 4", ">>> 'the line'", and last what is wrong with it. Everything
 * else goes to the log, where the last line may only say that Redis ends. Also advises on full
 * copies that the primary's output buffer limit cuts off.
 */
#include "common/redis/log_parser.h"

#include "common/redis/probe.h"
#include "findings/findings.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define LATELY_S 70 /* a replica tries again each half minute */
#define LEAST_MB 64
#define TELLABLE 90 /* characters: Pacemaker keeps 128 of a reason */

struct last_words {
    char *last, *before; /* before: the last warning ahead of it; NULL: there is none */
    bool is_warning;     /* `last` is one */
    bool refused;        /* the configuration */
    int number;          /* of the line that was refused; 0: none was named */
    char *line;
};

/* "123:M 01 Jan 2026 10:00:00.000 # text": the text. `#` is the level of warnings. */
static char *without_stamp(char *line, bool *is_warning)
{
    char level = ' ';
    int text = 0;

    if (sscanf(line, "%*d:%*c %*d %*3s %*d %*s %c %n", &level, &text) < 1 || text == 0)
        text = 0;
    *is_warning = level == '#';
    return line + text;
}

static void take_line(struct last_words *words, char *line)
{
    size_t length = strlen(line);

    if (sscanf(line, "Reading the configuration file, at line %d", &words->number) == 1)
        return;
    if (str_starts(line, "*** FATAL")) {
        words->refused = true;
    } else if (str_starts(line, ">>> '") && length > strlen(">>> ''")) {
        line[length - 1] = '\0';
        words->line = line + strlen(">>> '");
    } else if (line[strspn(line, " \r")]) {
        if (words->is_warning)
            words->before = words->last;
        words->last = without_stamp(line, &words->is_warning);
    }
}

static bool ends_with(const char *text, const char *end)
{
    size_t length = strlen(text), end_length = strlen(end);

    return length >= end_length && str_eq(text + length - end_length, end);
}

static bool says_only_that_it_ends(const char *text)
{
    return ends_with(text, "aborting") || ends_with(text, "aborting.") ||
           (ends_with(text, "xiting.") && !strstr(text, ": "));
}

/* Redis quotes a rule of the user, and not always the wrong one: it may be the password. */
static void hide_password(char *text)
{
    static const char *const ahead[] = {" declaration '", " operation '"};

    for (size_t i = 0; i < ARRAY_SIZE(ahead); i++) {
        char *quote = strstr(text, ahead[i]), *end = NULL;

        if (!quote || strchr("+-", quote[strlen(ahead[i])]))
            continue;
        quote += strlen(ahead[i]) - strlen(" '");
        for (char *next = quote; (next = strstr(next, "': ")); next++)
            end = next;
        if (end)
            memmove(quote, end + 1, strlen(end + 1) + 1);
        else
            *quote = '\0';
    }
}

/* Such a line ends with the system's words for the error. */
static bool passes_by(const char *text)
{
    for (int error = 1; error <= EHWPOISON; error++)
        if (ends_with(text, strerror(error)))
            return ocf_fault(-error) == OCF_ERR_GENERIC;
    return false;
}

/* "Aborting Redis startup because of ACL errors: FILE:LINE: what. WARNING: ...": from FILE on. */
static char *acl_error(char *text)
{
    static const char ahead[] = "because of ACL errors: ";
    char *error = strstr(text, ahead), *end;

    if (!error)
        return NULL;
    error += strlen(ahead);
    end = strstr(error, ". WARNING");
    if (end)
        *end = '\0';
    return error;
}

/* That it was lost is no reason. */
static bool is_of_link(const char *text)
{
    return !ends_with(text, " lost.") &&
           (strcasestr(text, "master") || strcasestr(text, "primary") || strcasestr(text, "sync"));
}

char *redis_log_link_error(char *log)
{
    static const char nowhere[] = " " REDIS_NOWHERE_HOST ":" REDIS_NOWHERE_PORT;
    const char *last = NULL, *before = NULL, *end; /* before: the line ahead, if a warning */
    bool follows_nobody = false;                   /* and so is refused each second */
    char *state = NULL;

    for (char *line = strtok_r(log, "\n", &state); line; line = strtok_r(NULL, "\n", &state)) {
        bool is_warning;
        const char *text = without_stamp(line, &is_warning);
        const char *nobody = strstr(text, nowhere);

        if (strstr(text, "onnecting to "))
            follows_nobody = nobody && !nobody[strlen(nowhere)];
        else if (is_warning && !follows_nobody && is_of_link(text))
            last = before && str_starts(text, "Failed trying to load") ? before : text;
        before = is_warning ? text : NULL;
    }
    /* "Write error ... needed for MASTER <-> REPLICA synchronization: No space left on device" */
    end = last && strlen(last) > TELLABLE ? strstr(last, ": ") : NULL;
    if (end && str_eq(end, ": short write"))
        end = ": no space left on its disk";
    return last ? xstrdup(end ? end + 2 : last) : NULL;
}

/* "123:M 01 Jan 2026 10:00:00.000 # text"; 0: it has another form. */
static time_t time_of(const char *line)
{
    const char *stamp = strchr(line, ' ');
    struct tm when = {.tm_isdst = -1};

    return stamp && strptime(stamp + 1, "%d %b %Y %T", &when) ? mktime(&when) : 0;
}

/* Such a line describes the client: "# Client id=9 ... flags=S ... omem=1048600 ... scheduled to be
 * closed ASAP for overcoming of output buffer limits." */
char *redis_log_aborted_sync(const char *log, time_t now, int64_t memory)
{
    int64_t text_own = 0, wanted = LEAST_MB;

    for (const char *line = log, *end; (end = strchr(line, '\n')); line = end + 1) {
        cleanup_free char *text = strndup(line, (size_t)(end - line));
        const char *used = strstr(text, " omem=");

        if (used && strstr(text, " flags=S ") && strstr(text, "output buffer limits") &&
            time_of(text) + LATELY_S > now)
            (void)sscanf(used, " omem=%" SCNd64, &text_own);
    }
    if (!text_own)
        return NULL;
    while (wanted < text_own >> 19 || wanted < memory >> 20) /* twice what it kept */
        wanted *= 2;

    cleanup_free char *megabytes = xasprintf("%" PRId64, wanted);

    return finding_reason(FINDING_FULL_SYNC_ABORTED, "mb", megabytes);
}

char *redis_log_exit_reason(char *log, const char *config, const struct privileges *privileges,
                            bool *in_config)
{
    cleanup_free char *file = NULL;
    struct last_words words = {0};
    char *state = NULL, *error;

    for (char *line = strtok_r(log, "\n", &state); line; line = strtok_r(NULL, "\n", &state))
        take_line(&words, line);
    *in_config = false;
    if (!words.last)
        return NULL;
    hide_password(words.last);
    error = acl_error(words.last);
    *in_config = (words.refused || error) && !passes_by(words.last);
    if (error)
        return xstrdup(error);
    if (words.refused && !words.line)
        return xasprintf("%s: %s", config, words.last);
    if (words.refused) {
        file = redis_conf_file_of(config, privileges, words.number, words.line);
        return xasprintf("%s line %d: %s", file, words.number, words.last);
    }
    if (words.before && says_only_that_it_ends(words.last))
        return xasprintf("%s; %s", words.before, words.last);
    return xstrdup(words.last);
}
