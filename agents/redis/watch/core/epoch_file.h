// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The text of the epoch file. The history shares the file with the protocol's record, so that a
 * failover needs no second sync.
 */
#ifndef RHA_REDIS_WATCH_CORE_EPOCH_FILE_H
#define RHA_REDIS_WATCH_CORE_EPOCH_FILE_H

#include "agents/redis/watch/core/past_names.h"

struct epoch_file {
    struct protocol_record protocol;
    struct history_record history;
    struct past_names names;
};

/* Returns the text, which the caller frees. */
char *epoch_file_write(const struct epoch_file *file);

/*
 * Parses the text. Returns 0 on success, -EPROTONOSUPPORT for another version of the format, or
 * -EBADMSG if a line is malformed or the text is truncated. On failure, `*file` is empty.
 */
[[nodiscard]] int epoch_file_read(const char *text, struct epoch_file *file);

/* Reads and parses the file at `path`. Returns 0, one of those errors, or another -errno. */
[[nodiscard]] int epoch_file_load(const char *path, struct epoch_file *file);

#endif
