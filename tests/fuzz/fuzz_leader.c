// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what companions say to each other. News of a new primary and reports are written and
 * read again as the same; what would be told to Sentinel of another one has no other words in it.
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
    static struct announcement news, again;
    int length;

    check_peer(data, size);
    check_report(data, size);
    if (announcement_read(data, size, &news))
        return 0;
    length = announcement_write(&news, bytes, sizeof(bytes));
    if (length == -ENOSPC) /* names as long as the message */
        return 0;
    if (length < 0 || announcement_read(bytes, (size_t)length, &again) ||
        again.count != news.count || again.previous != news.previous || again.epoch != news.epoch ||
        news.epoch > ANNOUNCEMENT_EPOCH_MAX)
        abort();
    return 0;
}
