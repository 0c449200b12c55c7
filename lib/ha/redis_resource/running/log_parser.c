// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * If Redis rejects a line of its configuration, it prints "at line 4", then ">>> 'the line'", and
 * finally the error to its standard output. All other errors go to the log, whose last line may
 * only say that the server is exiting. Redis 8 takes an unknown directive for a module's setting,
 * and logs ">>> 'name value'" if no module claims it. Either quotation may contain a password.
 */
#include "lib/ha/redis_resource/running/log_parser.h"

#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/resource/process.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define QUOTATION  ">>> '"
#define PANIC      "Guru Meditation: "
#define RDB_ERROR  "Internal error in RDB reading " /* The server then runs its checker. */
#define NOT_LOADED " failed to load: "
constexpr int RECENT_S = 70; /* A replica retries a full sync every 30 seconds. */
constexpr int TAIL_BYTES = 16384;
constexpr int BUFFER_LIMIT_MIN_MB = 64;
constexpr int MESSAGE_MAX = 90; /* Pacemaker keeps only 128 characters of an exit reason. */

/* The relevant parts of the log of a server that has exited. The pointers refer to the log text. */
struct exit_log {
    char *last; /* The last message. */
    bool last_is_warning;
    char *previous_warning; /* The last warning before it, or NULL. */
    char *panic;            /* What precedes a crash report or an RDB check, or NULL. */
    bool is_config_error;
    int line_number; /* The number of the rejected configuration line, or 0. */
    char *line;      /* The text of that line, or NULL. */
    char *unclaimed; /* The name of a directive that no module has claimed, or NULL. */
};

/*
 * Returns the message of a line such as "123:M 01 Jan 2026 10:00:00.000 # message", or the whole
 * line if it has no such prefix. The level `#` marks a warning.
 */
static char *skip_prefix(char *line, bool *is_warning)
{
    char level = ' ';
    int offset = 0;

    (void)sscanf(line, "%*d:%*c %*d %*3s %*d %*s %c %n", &level, &offset);
    *is_warning = level == '#';
    return line + offset;
}

static void parse_line(struct exit_log *parsed, char *line)
{
    size_t length = strlen(line);
    bool is_warning;
    char *message = skip_prefix(line, &is_warning);

    if (sscanf(line, "Reading the configuration file, at line %d", &parsed->line_number) == 1)
        return;
    if (str_starts(message, PANIC))
        parsed->panic = message + strlen(PANIC);
    else if (is_warning && str_starts(message, RDB_ERROR))
        parsed->panic = message;
    else if (strstr(message, " is starting "))
        parsed->panic = nullptr;
    if (str_starts(line, "*** FATAL")) {
        parsed->is_config_error = !strstr(line, "AOF MANIFEST");
    } else if (str_starts(line, QUOTATION) && length > strlen(">>> ''")) {
        line[length - 1] = '\0';
        parsed->line = line + strlen(QUOTATION);
    } else if (is_warning && str_starts(message, QUOTATION)) {
        parsed->unclaimed = message + strlen(QUOTATION);
        parsed->unclaimed[strcspn(parsed->unclaimed, " '")] = '\0';
    } else if (line[strspn(line, " \r")]) {
        if (parsed->last_is_warning)
            parsed->previous_warning = parsed->last;
        parsed->last = message;
        parsed->last_is_warning = is_warning;
    }
}

static bool ends_with(const char *text, const char *suffix)
{
    size_t length = strlen(text), suffix_length = strlen(suffix);

    return length >= suffix_length && str_eq(text + length - suffix_length, suffix);
}

/* Returns true if the message announces the exit without giving its cause. */
static bool is_bare_exit_message(const char *text)
{
    if (ends_with(text, "aborting") || ends_with(text, "aborting."))
        return true;
    if (ends_with(text, "rdb file reading failure.") || ends_with(text, "argument. Exiting."))
        return true;
    return ends_with(text, "xiting.") && !strstr(text, ": ");
}

/*
 * Removes the quoted rule from an ACL error. Redis does not always quote the faulty rule, so it may
 * be the password. Rules that begin with + or - name commands, and are kept.
 */
static void redact_password(char *text)
{
    static const char *const markers[] = {" declaration '", " operation '"};

    for (size_t i = 0; i < ARRAY_SIZE(markers); i++) {
        char *quote = strstr(text, markers[i]), *end = nullptr;

        if (!quote || strchr("+-", quote[strlen(markers[i])]))
            continue;
        quote += strlen(markers[i]) - strlen(" '");
        for (char *next = quote; (next = strstr(next, "': ")); next++)
            end = next;
        if (end)
            memmove(quote, end + 1, strlen(end + 1) + 1);
        else
            *quote = '\0';
    }
}

/* Returns true if the message ends with the strerror() text of an error that may go away. */
static bool is_transient_error(const char *text)
{
    for (int error = 1; error <= EHWPOISON; error++) {
        if (ends_with(text, strerror(error)))
            return ocf_exit_from_errno(-error) == OCF_ERR_GENERIC;
    }
    return false;
}

/*
 * Extracts "FILE:LINE: error" from "Aborting Redis startup because of ACL errors: FILE:LINE: error.
 * WARNING: ...". Returns NULL for any other message.
 */
static char *extract_acl_error(char *text)
{
    static const char marker[] = "because of ACL errors: ";
    char *error = strstr(text, marker), *end;

    if (!error)
        return nullptr;
    error += strlen(marker);
    end = strstr(error, ". WARNING");
    if (end)
        *end = '\0';
    return error;
}

static bool is_replication_error(const char *text)
{
    /* "Connection with master lost." does not give a cause. */
    if (ends_with(text, " lost."))
        return false;
    return strcasestr(text, "master") || strcasestr(text, "primary") || strcasestr(text, "sync");
}

/*
 * Reduces a long message to its cause, as in "Write error ... needed for MASTER <-> REPLICA
 * synchronization: No space left on device".
 */
static const char *shorten(const char *message)
{
    const char *cause = strstr(message, ": ");

    if (strlen(message) <= MESSAGE_MAX || !cause)
        return message;
    cause += strlen(": ");
    return str_eq(cause, "short write") ? "no space left on its disk" : cause;
}

char *redis_log_link_error(char *log)
{
    static const char detached[] = " " REDIS_DETACHED_HOST ":" REDIS_DETACHED_PORT;
    static const char retired[] = " " REDIS_DETACHED_HOST ":" REDIS_RETIRED_PORT;
    const char *error = nullptr, *previous_warning = nullptr;
    bool is_detached = false;
    char *state = nullptr;

    for (char *line = strtok_r(log, "\n", &state); line; line = strtok_r(nullptr, "\n", &state)) {
        bool is_warning;
        const char *text = skip_prefix(line, &is_warning);

        if (str_starts(text, QUOTATION))
            continue;
        if (strstr(text, "onnecting to ")) {
            /* A detached replica logs a refused connection every second, which is expected. */
            is_detached = ends_with(text, detached) || ends_with(text, retired);
        } else if (is_warning && !is_detached && is_replication_error(text)) {
            /* If an RDB file cannot be loaded, the cause is in the preceding line. */
            bool has_earlier_cause = previous_warning && str_starts(text, "Failed trying to load");

            error = has_earlier_cause ? previous_warning : text;
        }
        previous_warning = is_warning ? text : nullptr;
    }
    return error ? xstrdup(shorten(error)) : nullptr;
}

/* Returns the timestamp of a log line, or 0 if it has none. */
static time_t parse_timestamp(const char *line)
{
    const char *stamp = strchr(line, ' ');
    struct tm when = {.tm_isdst = -1};

    if (!stamp || !strptime(stamp + 1, "%d %b %Y %T", &when))
        return 0;
    return mktime(&when);
}

/*
 * Matches "Client id=9 ... flags=S ... omem=1048600 ... scheduled to be closed ASAP for overcoming
 * of output buffer limits." The flag S marks a replica, and omem is the size of its buffer in
 * bytes.
 */
static bool is_replica_buffer_overflow(const char *line)
{
    return strstr(line, " flags=S ") && strstr(line, "output buffer limits");
}

char *redis_log_aborted_sync(const char *log, time_t now, int64_t memory)
{
    int64_t buffer_bytes = 0, limit_mb = BUFFER_LIMIT_MIN_MB;
    cleanup_free char *limit = nullptr;

    for (const char *line = log, *end; (end = strchr(line, '\n')); line = end + 1) {
        cleanup_free char *text = xstrndup(line, (size_t)(end - line));
        const char *omem = strstr(text, " omem=");

        if (!omem || !is_replica_buffer_overflow(text))
            continue;
        if (parse_timestamp(text) + RECENT_S > now)
            (void)sscanf(omem, " omem=%" SCNd64, &buffer_bytes);
    }
    if (!buffer_bytes)
        return nullptr;

    /* The suggested limit is at least twice the buffer that overflowed, and fits the dataset. */
    while (limit_mb < buffer_bytes >> 19 || limit_mb < memory >> 20)
        limit_mb *= 2;
    limit = xasprintf("%" PRId64, limit_mb);
    return finding_reason(FINDING_FULL_SYNC_ABORTED, "mb", limit);
}

char *redis_log_exit_reason(char *log, const char *config, const struct privileges *privileges,
                            bool *in_config)
{
    cleanup_free char *file = nullptr;
    struct exit_log parsed = {};
    char *state = nullptr, *acl_error;

    for (char *line = strtok_r(log, "\n", &state); line; line = strtok_r(nullptr, "\n", &state))
        parse_line(&parsed, line);
    *in_config = false;
    if (!parsed.last)
        return nullptr;
    if (parsed.panic && !parsed.is_config_error)
        return xstrdup(parsed.panic);

    if (parsed.unclaimed && str_starts(parsed.last, "Module Configuration detected")) {
        cleanup_free char *place = redis_conf_place_of(config, privileges, parsed.unclaimed);

        *in_config = true;
        return xasprintf("%s: Bad directive, or its module is not loaded", place);
    }
    redact_password(parsed.last);
    acl_error = extract_acl_error(parsed.last);
    if (parsed.is_config_error || acl_error)
        *in_config = !is_transient_error(parsed.last);
    if (acl_error)
        return xstrdup(acl_error);
    if (parsed.is_config_error) {
        if (!parsed.line)
            return xasprintf("%s: %s", config, parsed.last);
        file = redis_conf_file_of(config, privileges, parsed.line_number, parsed.line);
        return xasprintf("%s line %d: %s", file, parsed.line_number, parsed.last);
    }
    /* Redis names the file twice in this message, which would push the error out of a reason. */
    if (str_starts(parsed.previous_warning, "Module ") &&
        strstr(parsed.previous_warning, NOT_LOADED))
        return xasprintf("module%s", strstr(parsed.previous_warning, NOT_LOADED));
    if (parsed.previous_warning && str_starts(parsed.last, "Failed to configure TLS"))
        return xasprintf("TLS: %s", parsed.previous_warning);
    if (parsed.previous_warning && is_bare_exit_message(parsed.last))
        return xasprintf("%s; %s", parsed.previous_warning, parsed.last);
    return xstrdup(parsed.last);
}

char *redis_log_describe_damage(const char *cause)
{
    static const char *const patterns[] = {"error in RDB",
                                           "rdb file reading failure",
                                           "Wrong signature",
                                           "found in RDB file",
                                           "redis-check-aof",
                                           "valkey-check-aof",
                                           "' reading the append only file",
                                           "Invalid AOF manifest",
                                           "empty AOF manifest",
                                           "The AOF manifest file contains",
                                           "Unable to obtain the AOF file"};
    /* These begin the advice of Redis to repair the file, or its announcement of the exit. */
    static const char *const endings[] = {": make a backup", ". You can", "; "};
    const char *detail = strstr(cause, " -> ");
    bool is_damaged = false;
    char *text;

    for (size_t i = 0; i < ARRAY_SIZE(patterns); i++)
        is_damaged |= strstr(cause, patterns[i]) != nullptr;
    if (!is_damaged || ends_with(cause, strerror(EACCES)))
        return nullptr;
    text = xstrdup(detail ? detail + strlen(" -> ") : cause);
    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        char *end = strstr(text, endings[i]);

        if (end)
            *end = '\0';
    }
    /* The message may quote the damaged bytes, and the CIB accepts only valid UTF-8. */
    for (char *c = text; *c; c++) {
        if (*c < ' ' || *c > '~')
            *c = '?';
    }
    return text;
}

char *redis_output_path(const struct ocf_context *context)
{
    return xasprintf("%s/start.log", context->run_dir);
}

char *redis_log_read_tail(const struct ocf_context *context, const struct privileges *user,
                          const char *logfile)
{
    cleanup_free char *output = redis_output_path(context);
    cleanup_privileges struct privileges before = privileges_assume(logfile ? user : nullptr);
    const char *path = logfile ? logfile : output;
    off_t end = server_log_end(path);

    return server_log_since(path, end > TAIL_BYTES ? end - TAIL_BYTES : 0);
}

bool redis_log_save_lost_its_fork(const char *log)
{
    static const struct {
        const char *text;
        bool lost_fork;
    } failures[] = {
        {"Background saving terminated by signal", true},
        {"Background AOF rewrite terminated by signal", true},
        {" in background: fork: ", true},
        {"Background saving error", false},
        {"Background AOF rewrite terminated with error", false},
    };
    bool lost_fork = false;

    /* Each search begins at the latest failure that has been found so far. */
    for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
        for (const char *found; (found = strstr(log, failures[i].text)); log = found + 1)
            lost_fork = failures[i].lost_fork;
    }
    return lost_fork;
}
