// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * With `rdbcompression lz4` or `zstd`, Valkey 9.2 compresses the whole file. Its header is then
 * "VCS" and one byte each for a version, the codec, a reserve and the kind of stream.
 */
#include "lib/ha/scratch/rdb_file.h"

#include "lib/base/str.h"
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

constexpr int HEADER_SIZE = 7;
constexpr char STREAM_KIND_RDB = 1;

bool rdb_file_begins_at(int fd, int64_t offset)
{
    char header[HEADER_SIZE + 1] = "";

    if (pread(fd, header, HEADER_SIZE, offset) < 0)
        return false;
    if (str_starts(header, "VCS"))
        return header[HEADER_SIZE - 1] == STREAM_KIND_RDB;
    return str_matches(header, "^(REDIS|VALKEY)[0-9]");
}

const char *rdb_file_packer(int fd)
{
    static const struct {
        const char *program, *signature;
        off_t offset;
    } formats[] = {{"gzip", "\x1f\x8b", 0},        {"bzip2", "BZh", 0},
                   {"xz", "\3757zXZ", 0},          {"zstd", "\x28\xb5\x2f\xfd", 0},
                   {"lz4", "\x04\x22\x4d\x18", 0}, {"zip", "PK\3\4", 0},
                   {"tar", "ustar", 257}};

    for (size_t i = 0; i < ARRAY_SIZE(formats); i++) {
        char header[HEADER_SIZE + 1] = "";

        if (pread(fd, header, HEADER_SIZE, formats[i].offset) > 0 &&
            str_starts(header, formats[i].signature))
            return formats[i].program;
    }
    return nullptr;
}

/*
 * The checker prints how far it has read, for the last time at the end of the RDB data. Returns the
 * text that follows that offset, or NULL for another line.
 */
static const char *parse_progress(const char *line, struct rdb_summary *summary)
{
    int64_t offset;
    int length = 0;

    if (sscanf(line, "[logical offset %*d, physical offset %" SCNd64 "] %n", &offset, &length) ==
        1) {
        summary->is_compressed = true;
        summary->end = offset;
    } else if (sscanf(line, "[offset %" SCNd64 "] %n", &offset, &length) != 1) {
        return nullptr;
    } else if (!summary->is_compressed) { /* Its last lines have only the logical offset. */
        summary->end = offset;
    }
    return line + length;
}

static void parse_step(const char *text, struct rdb_summary *summary)
{
    char name[32];
    int64_t number;

    if (sscanf(text, "Selecting DB ID %" SCNd64, &number) == 1)
        summary->last_database = MAX(summary->last_database, number);
    if (sscanf(text, "AUX FIELD %31s = '%" SCNd64, name, &number) != 2 || number < 0)
        return;
    if (str_eq(name, "ctime"))
        summary->saved_s = number;
    else if (str_eq(name, "used-mem"))
        summary->memory = number;
    else if (str_eq(name, "aof-base"))
        summary->is_aof_base = number;
}

bool rdb_summary_parse(char *output, struct rdb_summary *summary)
{
    bool has_keys = false;

    for (char *line; (line = strsep(&output, "\n"));) {
        const char *step = parse_progress(line, summary);
        char name[32];
        int64_t number;

        if (step)
            parse_step(step, summary);
        if (sscanf(line, "[info] %" SCNd64 " %31[a-z ]", &number, name) != 2 || number < 0)
            continue;
        if (str_eq(name, "expires")) {
            summary->volatile_keys = number;
        } else if (str_eq(name, "keys read")) {
            summary->keys = number;
            has_keys = true;
        }
    }
    return has_keys && summary->end > 0;
}
