// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Uses the input as a message from a helper daemon. Announcements and reports that parse must
 * survive a round trip. The fields of a Sentinel peer must not contain separators, since they are
 * passed on.
 */
#include "replay.h"

#include "common/redis/report.h"
#define main feed_main
#include "sentinel/feed.c"
#undef main

static void check_peer(const uint8_t *data, size_t size)
{
    static const struct feed feed = {.context = {.instance = "sentinel"}};
    struct peer peer;

    if (read_peer(&feed, data, size, &peer) &&
        (peer.port < 1 || peer.port > 65535 || strpbrk(peer.host, ", \r\n") ||
         strpbrk(peer.id, ", \r\n") || strpbrk(peer.key, " \r\n")))
        abort();
}

static void check_report(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *first = NULL, *second = NULL;
    static struct report report;

    if (report_read(text, &report))
        return;
    first = report_write(&report);
    if (report_read(first, &report))
        abort();
    second = report_write(&report);
    if (!str_eq(first, second))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char bytes[ANNOUNCEMENT_MAX];
    static struct announcement announcement, again;
    int length;

    check_peer(data, size);
    check_report(data, size);
    if (announcement_read(data, size, &announcement))
        return 0;
    length = announcement_write(&announcement, bytes, sizeof(bytes));
    /* Names that fill the whole input may not fit when they are written again. */
    if (length == -ENOSPC)
        return 0;
    if (length < 0 || announcement_read(bytes, (size_t)length, &again) ||
        again.count != announcement.count || again.previous != announcement.previous ||
        again.epoch != announcement.epoch || announcement.epoch > ANNOUNCEMENT_EPOCH_MAX)
        abort();
    return 0;
}
