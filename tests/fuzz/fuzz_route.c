// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Uses the input as a message from a helper daemon. Routes, receipts and reports that parse
 * must survive a round trip. The fields of a Sentinel peer must not contain separators, since they
 * are passed on.
 */
#include "fuzz.h"

#include "lib/ha/redis_resource/messages/report.h"
#define main feed_main
int feed_main(int argc, char **argv);
#include "agents/sentinel/watch/main.c"
#undef main

static void check_peer(const uint8_t *data, size_t size)
{
    static const struct feed feed = {.context = {.instance = "sentinel"}};
    struct peer peer;

    if (accepted("peer", read_peer(&feed, data, size, &peer)) &&
        (peer.port < 1 || peer.port > 65535 || strpbrk(peer.host, ", \r\n") ||
         strpbrk(peer.id, ", \r\n") || strpbrk(peer.key, " \r\n")))
        abort();
}

static void check_report(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *first = nullptr,
                      *second = nullptr;
    static struct report report;

    if (!accepted("report", report_read(text, &report) == 0))
        return;
    first = report_write(&report);
    if (report_read(first, &report))
        abort();
    second = report_write(&report);
    if (!str_eq(first, second))
        abort();
}

static void check_receipt(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *written = nullptr;
    struct route_receipt receipt, again;

    if (!accepted("receipt", route_receipt_read(text, &receipt)))
        return;
    written = route_receipt_write(&receipt);
    if (!route_receipt_read(written, &again) || !str_eq(again.resource, receipt.resource) ||
        again.serial != receipt.serial || again.can_drain != receipt.can_drain)
        abort();
}

static void check_route(const uint8_t *data, size_t size)
{
    static struct route route, again;
    cleanup_free char *text = nullptr;

    if (!accepted("route", route_read(data, size, &route) == 0))
        return;
    text = route_write(&route);
    /* Names that fill the whole input may not fit when they are written again. */
    if (!text && size > ROUTE_MESSAGE_MAX / 2)
        return;
    if (!text || route_read(text, strlen(text), &again) || route.epoch > ROUTE_EPOCH_MAX ||
        memcmp((const void *)&again, (const void *)&route, sizeof(route)) != 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_peer(data, size);
    check_report(data, size);
    check_receipt(data, size);
    check_route(data, size);
    return 0;
}
