// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An append-only file (AOF) begins with a snapshot in the RDB format. Since Redis 7, the later
 * writes are in other files, which only a manifest lists.
 */
#include "lib/ha/scratch/omission.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* A diskless transfer ends with this many hex digits. `redis-cli --rdb -` cannot remove them. */
constexpr int END_MARK_BYTES = 40;
constexpr int FRAME_TRAILER_BYTES =
    8; /* An end mark and a checksum, which the checker has verified. */

#define PART_OF_AOF                                                                                \
    "it is a part of an append-only file (AOF), and without its manifest it is unknown whether "   \
    "other files have more writes. Restore the whole directory"

static const char *check_rest(int fd, const struct rdb_summary *summary)
{
    int64_t length = summary->size - summary->end;
    char rest[END_MARK_BYTES + 1] = "";

    if (!length || (summary->is_compressed && length <= FRAME_TRAILER_BYTES))
        return nullptr;
    if (pread(fd, rest, END_MARK_BYTES, summary->end) < 0)
        return text_format("it cannot be read: %s", strerror(errno));
    if (length == END_MARK_BYTES && strspn(rest, "0123456789abcdef") == END_MARK_BYTES)
        return nullptr;
    if (rdb_file_begins_at(fd, summary->end))
        return text_format("it has several RDB files, and only the first would be loaded. The "
                           "second begins at byte %lld",
                           (long long)summary->end);
    return text_format("its RDB data ends at byte %lld of %lld, and the rest would be ignored",
                       (long long)summary->end, (long long)summary->size);
}

/* A replica may turn the RDB file of a full sync into a base file, which only its name shows. */
const char *omission_find_in_name(const char *path)
{
    return str_matches(path, "\\.[0-9]+\\.(base\\.(rdb|aof)|incr\\.aof)$") ? PART_OF_AOF : nullptr;
}

const char *omission_find(int fd, const struct rdb_summary *summary)
{
    const char *problem = check_rest(fd, summary);

    return !problem && summary->is_aof_base ? PART_OF_AOF : problem;
}
