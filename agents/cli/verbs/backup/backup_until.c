// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An AOF reaches back to its last rewrite, and has the times at which this node's server executed
 * the writes. A gap in those timestamps cannot be seen in the file.
 */
#include "agents/cli/verbs/backup/backup_until.h"

#include "lib/base/fd.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/scratch/aof_copy.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define ELSEWHERE "Another node's may reach further back; otherwise use an older backup"

/* ---- Times ---- */

/* The result can be given to --until. */
static const char *format_local(int64_t time_s)
{
    time_t time = (time_t)time_s;
    struct tm local = {};
    char text[64] = "";

    (void)strftime(text, sizeof(text), "%F %T %z", localtime_r(&time, &local));
    return text_format("%s", text);
}

/* Reads a date and a time, or a time of today. Returns the rest of the text, or NULL. */
static const char *read_fields(const char *text, struct tm *fields)
{
    static const char *const formats[] = {"%F %T", "%FT%T", "%F %R", "%FT%R", "%T", "%R"};
    time_t now = time(nullptr);

    for (size_t i = 0; i < ARRAY_SIZE(formats); i++) {
        const char *rest;

        (void)localtime_r(&now, fields);
        fields->tm_sec = 0;
        rest = strptime(text, formats[i], fields);
        if (rest)
            return rest + strspn(rest, " \t\r\n");
    }
    return nullptr;
}

static bool has_fields(const struct tm *a, const struct tm *b)
{
    return a->tm_mon == b->tm_mon && a->tm_mday == b->tm_mday && a->tm_hour == b->tm_hour &&
           a->tm_min == b->tm_min;
}

/* Returns 0 if the clocks never showed that time, with daylight saving time or without. */
static int64_t local_time(const struct tm *fields, bool is_summer)
{
    struct tm normal = *fields;
    time_t time;

    normal.tm_isdst = is_summer;
    time = mktime(&normal);
    return time > 0 && normal.tm_isdst == is_summer && has_fields(&normal, fields) ? time : 0;
}

/* Returns 0 unless `zone` is an offset such as "+01:00", "Z" or "UTC". */
static int64_t time_in_zone(const struct tm *fields, const char *zone)
{
    struct tm normal = *fields, offset = {};
    const char *rest = str_eq(zone, "UTC") ? "" : strptime(zone, "%z", &offset);
    time_t time = timegm(&normal);

    return rest && !*rest && has_fields(&normal, fields) ? time - offset.tm_gmtoff : 0;
}

const char *until_parse(const char *text, struct aof_cut *cut)
{
    struct tm fields = {};
    const char *zone = read_fields(text, &fields);
    int64_t summer_s = zone && !*zone ? local_time(&fields, true) : 0;

    if (strcasecmp(text, "flush") == 0)
        return nullptr;
    if (zone)
        cut->until_s = *zone ? time_in_zone(&fields, zone) : local_time(&fields, false);
    if (cut->until_s && summer_s)
        return text_format("the clocks showed that time twice; give '%s' or '%s'",
                           format_local(summer_s), format_local(cut->until_s));
    if (summer_s)
        cut->until_s = summer_s;
    if (cut->until_s <= 0)
        return text_format("expected `flush`, or a time such as '%.19s'",
                           format_local(time(nullptr)));
    if (cut->until_s > time(nullptr))
        return text_format("that is in the future; it is now %s", format_local(time(nullptr)));
    return nullptr;
}

/* ---- The cut ---- */

static const char *find_aof(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_strlist struct strlist settings = {};
    const char *manifest, *single;
    struct stat status;

    redis_data_configured(server, &settings);
    manifest = text_own(redis_stored_manifest(&settings));
    single = text_format("%s/%s", strlist_lookup(&settings, "dir"),
                         strlist_lookup(&settings, "appendfilename"));
    if (stat(manifest, &status) == 0)
        return manifest;
    return stat(single, &status) == 0 ? single : nullptr;
}

/*
 * Returns true if the AOF has all writes until a moment ago. After a full sync, the manifest lists
 * the old files until the new ones are complete, and INFO shows that like any other rewrite.
 */
static bool is_aof_current(const struct dump *dump, const struct facts *facts)
{
    const struct facts_node *here = facts_find(facts, facts->here);
    struct redis_info info = {};

    if (!here || (here != facts_primary(facts) && !facts_is_replicating(here)))
        return false;
    if (dump_query_info(&dump->server.endpoint, &info) || !info.aof_enabled)
        return false;
    return !info.aof_rewriting && !info.aof_rewrite_scheduled && !info.loading;
}

static const char *check_flush(const struct aof_cut *cut)
{
    if (cut->is_found)
        return nullptr;
    if (!cut->snapshot_s)
        return "this node's AOF has no FLUSHALL or FLUSHDB. " ELSEWHERE;
    return text_format("this node's AOF has no FLUSHALL or FLUSHDB since its last rewrite, at "
                       "%s. " ELSEWHERE,
                       format_local(cut->snapshot_s));
}

static const char *check_time(const struct aof_cut *cut, const struct dump *dump, bool is_current)
{
    int64_t earliest_s = aof_cut_earliest_s(cut);
    bool is_stamped = redis_conf_equals(dump->server.conf, "aof-timestamp-enabled", "yes");

    if (!earliest_s && is_stamped)
        return "this node's AOF has no timestamp since its last rewrite. " ELSEWHERE;
    if (!earliest_s || (!cut->is_found && !is_stamped))
        return "this node's AOF has no timestamps for that time. For the future, run:\n"
               "redis-ha cli CONFIG SET aof-timestamp-enabled yes && redis-ha sync --save\n"
               "`--until flush` needs none";
    if (cut->until_s < earliest_s)
        return text_format("the earliest time that this node's AOF reaches is '%s'. " ELSEWHERE,
                           format_local(earliest_s));
    if (!cut->is_found && !is_current)
        return "this node's AOF ends before that time, and may lack writes, because its server is "
               "down, disconnected or rewriting it. Use another node, or try again";
    return nullptr;
}

/* ---- The file ---- */

static const char *copy_result(const struct dump *dump, const char *directory, int fd)
{
    cleanup_close int result = scratch_open_result(dump, directory);
    struct progress progress = progress_begin("Writing the backup");
    struct stat status;

    if (result < 0 || fstat(result, &status) < 0)
        return text_format("%s has no readable RDB file", directory);
    return dump_copy(dump, &(struct dump_copy){.from = result,
                                               .to = fd,
                                               .size = status.st_size,
                                               .progress = &progress,
                                               .total = status.st_size});
}

static const char *convert(const struct dump *dump, bool is_current, struct aof_copy *copy,
                           const char *directory, struct aof_cut *cut)
{
    const char *problem = aof_copy_write(copy, dump, directory, cut);
    struct scratch_result result;

    if (!problem && cut->is_damaged && !(cut->until_s && cut->is_found))
        return text_format("this node's AOF is damaged %s before its end. Use another node",
                           format_bytes((int64_t)copy->torn_bytes));
    if (!problem && copy->torn_bytes)
        printf("Note: the last %s of the AOF cannot be read, and are not counted.\n",
               format_bytes((int64_t)copy->torn_bytes));
    if (!problem)
        problem = cut->until_s ? check_time(cut, dump, is_current) : check_flush(cut);
    if (problem)
        return problem;
    if (!cut->is_found)
        cut->position = cut->end;
    result = aof_copy_convert(copy, dump, cut->position);
    if (!dump->should_continue(dump->data))
        return DUMP_INTERRUPTED;
    return result.outcome == SCRATCH_LOADED
               ? nullptr
               : text_format("Redis cannot convert the AOF: %s", result.reason);
}

const char *until_write(const struct dump *dump, const struct facts *facts, struct aof_cut *cut,
                        int fd)
{
    const struct redis_server *server = &dump->server;
    cleanup_aof_copy struct aof_copy copy = {};
    bool is_current = is_aof_current(dump, facts);
    const char *path, *problem, *directory;

    if (!server->conf)
        return server->conf_problem;
    path = redis_conf_equals(server->conf, "appendonly", "yes") ? find_aof(server) : nullptr;
    if (!path)
        return "--until needs an append-only file (AOF), and this node has none";
    printf("Source: the AOF of %s%s.\n", facts->here,
           is_current ? "" : ", which is not known to have the latest writes");
    problem = aof_copy_open(&copy, path, &server->privileges);
    if (problem)
        return text_format("this node's AOF cannot be read: %s", problem);
    problem = scratch_make_directory(dump, "backup", aof_copy_space(&copy), &directory);
    if (!problem)
        problem = convert(dump, is_current, &copy, directory, cut);
    if (!problem)
        problem = copy_result(dump, directory, fd);
    scratch_remove_directory(server, directory);
    return problem;
}

/* ---- What it lacks ---- */

static const char *format_writes(uint64_t count, const char *kind)
{
    return text_format("%s %s write%s", format_number(count), kind, count == 1 ? "" : "s");
}

static const char *format_moment(int64_t time_s)
{
    return time_s ? text_format(" at %s", format_local(time_s)) : "";
}

void until_describe(const struct facts *facts, const struct aof_cut *cut)
{
    uint64_t omitted = cut->end.writes - cut->position.writes;

    if (cut->until_s)
        printf("It has the writes that %s had before %s, and omits %s.\n", facts->here,
               format_local(cut->until_s), format_writes(omitted, "later"));
    else if (cut->is_in_transaction)
        printf("It omits the transaction or script with the %s%s, and all that follows: %s.\n",
               cut->flush, format_moment(cut->position.time_s),
               format_writes(omitted - 1, "other"));
    else
        printf("It omits the %s%s, and %s.\n", cut->flush, format_moment(cut->position.time_s),
               format_writes(omitted - 1, "later"));
    if (cut->until_s && cut->position.last_write_s)
        printf("Its last write is of %s. A replica that lagged at that time has received some "
               "writes later.\n",
               format_local(cut->position.last_write_s));
    if (cut->earlier_flushes)
        printf("Note: it still has the effect of %s earlier flush%s, the last of them%s.\n",
               format_number(cut->earlier_flushes), cut->earlier_flushes == 1 ? "" : "es",
               cut->earlier_flush_s ? format_moment(cut->earlier_flush_s) : " at an unknown time");
}
