// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as the log of a Redis that ended, or has no link: each reason is one line.
 */
#include "replay.h"

#include "common/redis/log_parser.h"
#include "lib/base/util.h"

static bool is_line(const char *reason)
{
    return !reason || !strchr(reason, '\n');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *log = strndup((const char *)data, size), *again = xstrdup(log);
    cleanup_free char *cut =
        redis_log_aborted_sync(log, 0, (int64_t)size); /* at 0 all was lately */
    cleanup_free char *trouble = redis_log_link_error(again), *reason = NULL;
    bool in_config;

    reason = redis_log_exit_reason(log, "/dev/null", NULL, &in_config);
    if (!is_line(cut) || !is_line(trouble) || !is_line(reason) || (!reason && in_config))
        abort();
    return 0;
}
