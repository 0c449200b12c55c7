// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Uses the input as a Redis log. Every reason that is extracted from it must be a single line.
 */
#include "fuzz.h"

#include "lib/base/memory.h"
#include "lib/ha/redis_resource/running/log_parser.h"

static bool is_line(const char *reason)
{
    return !reason || !strchr(reason, '\n');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *log = strndup((const char *)data, size), *again = xstrdup(log);
    /* With a current time of 0, every log line counts as recent. */
    cleanup_free char *advice = redis_log_aborted_sync(log, 0, (int64_t)size);
    cleanup_free char *link_error = redis_log_link_error(again), *reason = nullptr;
    bool in_config;

    reason = redis_log_exit_reason(log, "/dev/null", nullptr, &in_config);
    accepted("aborted-sync", advice);
    accepted("link-error", link_error);
    accepted("exit-reason", reason);
    if (!is_line(advice) || !is_line(link_error) || !is_line(reason) || (!reason && in_config))
        abort();
    return 0;
}
