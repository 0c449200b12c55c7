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
#include "lib/redis/client_list.h"
#include "lib/redis/log_line.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define QUOTATION  ">>> '"
#define PANIC      "Guru Meditation: "
#define RDB_ERROR  "Internal error in RDB reading " /* The server then runs its checker. */
#define ASSERTION  "==> "
#define NOT_LOADED " failed to load: "
#define DOWNLOADER "Replica bio thread: " /* This receives a full sync in Valkey 9. */
constexpr int RECENT_S = 70;              /* A replica retries a full sync every 30 seconds. */
constexpr int TAIL_BYTES = 16384;
constexpr int BUFFER_LIMIT_MIN_MB = 64;
constexpr int MESSAGE_MAX = 90; /* Pacemaker keeps only 128 characters of an exit reason. */

/* The relevant parts of the log of a server that has exited. The pointers refer to the log text. */
struct exit_log {
    char *last;             /* The last message, or NULL if that is no error. */
    bool last_is_logged;    /* It is an entry of the log, and not other output. */
    char *previous_warning; /* The last logged error before it, or NULL. */
    char *panic;            /* What precedes a crash report or an RDB check, or NULL. */
    pid_t panic_pid;
    bool is_config_error;
    int line_number; /* The number of the rejected configuration line, or 0. */
    char *line;      /* The text of that line, or NULL. */
    char *unclaimed; /* The name of a directive that no module has claimed, or NULL. */
};

/* Returns the cause in an error after which the server logs a report and exits, or NULL. */
static char *find_panic(char *error)
{
    if (str_starts(error, PANIC))
        return error + strlen(PANIC);
    if (str_starts(error, ASSERTION) && strstr(error, " is not true"))
        return error + strlen(ASSERTION);
    return str_starts(error, RDB_ERROR) || strstr(error, " crashed by signal: ") ? error : nullptr;
}

/* Keeps the first panic of the latest process, because the report of one may cause another. */
static void track_panic(struct exit_log *parsed, const struct redis_log_line *entry)
{
    if (entry->level == REDIS_LOG_PLAIN)
        return;
    if (entry->pid != parsed->panic_pid || strstr(entry->message, " is starting "))
        parsed->panic = nullptr;
    if (entry->level == REDIS_LOG_ERROR && !parsed->panic) {
        parsed->panic = find_panic(entry->message);
        parsed->panic_pid = entry->pid;
    }
}

static void parse_line(struct exit_log *parsed, char *line)
{
    struct redis_log_line entry = redis_log_line_parse(line);
    char *message = entry.message;
    size_t length = strlen(message);

    if (sscanf(message, "Reading the configuration file, at line %d", &parsed->line_number) == 1)
        return;
    track_panic(parsed, &entry);
    if (str_starts(message, "*** FATAL")) {
        parsed->is_config_error = !strstr(message, "AOF MANIFEST");
    } else if (entry.level == REDIS_LOG_PLAIN && str_starts(message, QUOTATION) &&
               length > strlen(">>> ''")) {
        message[length - 1] = '\0';
        parsed->line = message + strlen(QUOTATION);
    } else if (str_starts(message, QUOTATION)) {
        parsed->unclaimed = message + strlen(QUOTATION);
        parsed->unclaimed[strcspn(parsed->unclaimed, " '")] = '\0';
    } else if (message[strspn(message, " \r")]) {
        if (parsed->last && parsed->last_is_logged)
            parsed->previous_warning = parsed->last;
        parsed->last = entry.level == REDIS_LOG_NOTICE ? nullptr : message;
        parsed->last_is_logged = entry.level == REDIS_LOG_ERROR;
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
    if (ends_with(text, "aborting") || ends_with(text, "aborting.") ||
        ends_with(text, "AOF loading aborted"))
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
    /* "Connection with master lost." gives no cause, and Valkey's summaries follow the cause. */
    if (ends_with(text, " lost.") || ends_with(text, " sync metadata") ||
        ends_with(text, " sync payload"))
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

bool redis_log_is_auth_error(const char *error)
{
    return error && strstr(error, "AUTH");
}

/* Returns true if the server has got past the step of a sync that had failed. */
static bool outdates_error(const char *text, const char *error)
{
    if (!error)
        return false;
    if (strstr(text, "sync: Finished with success") ||
        str_starts(text, "Successful partial resync"))
        return true;
    if (strstr(text, " replied to PING"))
        return str_starts(error, "Error condition on socket");
    return str_starts(text, "Full resync from ") && redis_log_is_auth_error(error);
}

char *redis_log_link_error(char *log)
{
    static const char detached[] = " " REDIS_DETACHED_HOST ":" REDIS_DETACHED_PORT;
    static const char retired[] = " " REDIS_DETACHED_HOST ":" REDIS_RETIRED_PORT;
    const char *error = nullptr, *previous_warning = nullptr;
    bool is_detached = false;
    char *state = nullptr;

    for (char *line = strtok_r(log, "\n", &state); line; line = strtok_r(nullptr, "\n", &state)) {
        struct redis_log_line entry = redis_log_line_parse(line);
        bool is_warning = entry.level == REDIS_LOG_ERROR;
        const char *text = entry.message;

        if (str_starts(text, DOWNLOADER))
            text += strlen(DOWNLOADER);
        if (str_starts(text, QUOTATION))
            continue;
        if (strstr(text, "onnecting to ")) {
            /* A detached replica logs a refused connection every second, which is expected. */
            is_detached = ends_with(text, detached) || ends_with(text, retired);
        } else if (outdates_error(text, error)) {
            error = nullptr;
        } else if (is_warning && !is_detached && is_replication_error(text)) {
            /* If an RDB file cannot be loaded, the cause is in the preceding line. */
            bool has_earlier_cause = previous_warning && str_starts(text, "Failed trying to load");

            error = has_earlier_cause ? previous_warning : text;
        }
        previous_warning = is_warning ? text : nullptr;
    }
    return error ? xstrdup(shorten(error)) : nullptr;
}

/*
 * Matches "Client id=9 ... flags=S ... omem=1048600 ... scheduled to be closed ASAP for overcoming
 * of output buffer limits." Returns the bytes in the buffer if the client is a replica, or else 0.
 */
static int64_t overflowed_replica_buffer(char *message)
{
    struct client_entry client;

    if (!strstr(message, "output buffer limits"))
        return 0;
    client = client_entry_parse(message);
    return client_has_flag(&client, CLIENT_REPLICA) ? client.reply_bytes : 0;
}

char *redis_log_aborted_sync(const char *log, time_t now, int64_t memory)
{
    int64_t buffer_bytes = 0, limit_mb = BUFFER_LIMIT_MIN_MB;
    cleanup_free char *limit = nullptr;

    for (const char *line = log, *end; (end = strchr(line, '\n')); line = end + 1) {
        cleanup_free char *text = xstrndup(line, (size_t)(end - line));
        struct redis_log_line entry = redis_log_line_parse(text);
        int64_t bytes = overflowed_replica_buffer(entry.message);

        if (bytes && entry.time_s + RECENT_S > now)
            buffer_bytes = bytes;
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
    if (parsed.panic && !parsed.is_config_error)
        return xstrdup(parsed.panic);
    if (!parsed.last)
        return nullptr;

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
                                           "type or opcode",
                                           "Compressed RDB stream from",
                                           "RDB stream envelope",
                                           REDIS_LOG_AOF_COMMAND_ERROR,
                                           "the truncated file is not the last file",
                                           "isn't the last AOF file",
                                           "found in RDB file",
                                           "redis-check-aof",
                                           "valkey-check-aof",
                                           "' reading the append only file",
                                           "Invalid AOF manifest",
                                           "empty AOF manifest",
                                           "The AOF manifest file contains",
                                           "Unable to obtain the AOF file"};
    /* These begin Redis's advice on a repair, its notice of the exit, or a client's data. */
    static const char *const endings[] = {" make a backup", ". You can", "; ",
                                          ", with args beginning with"};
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
    for (size_t length = strlen(text); length && strchr(":. ", text[length - 1]);)
        text[--length] = '\0';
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
