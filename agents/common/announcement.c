// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The message that names a new primary to all companions, as text, a line for each server:
 *
 *     redis-ha-leader 1 RESOURCE 0 EPOCH
 *     leads NODE HOST PORT
 *     led NODE HOST PORT
 *     other NODE HOST PORT
 *
 * A later version may add words to a line, and lines of other kinds: they are ignored.
 */
#include "common/announcement.h"

#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define VERSION 1

static bool is_name(const char *text)
{
    for (const char *c = text; *c; c++)
        if (*c <= ' ' || *c > '~')
            return false;
    return *text;
}

int announcement_write(const struct announcement *news, char *bytes, size_t size)
{
    int length = snprintf(bytes, size, "redis-ha-leader %d %s 0 %" PRIu64 "\n", VERSION,
                          news->resource, news->epoch);

    if (!is_name(news->resource))
        return -EINVAL;
    for (size_t i = 0; i < news->count && (size_t)length < size; i++) {
        const struct announced_server *server = &news->server[i];
        const char *kind = i == 0 ? "leads" : i == news->previous ? "led" : "other";

        if (!is_name(server->node) || !is_name(server->host))
            return -EINVAL;
        length += snprintf(bytes + length, size - (size_t)length, "%s %s %s %d\n", kind,
                           server->node, server->host, server->port);
    }
    return (size_t)length < size ? length : -ENOSPC;
}

static int read_head(const char *line, struct announcement *news)
{
    int version;

    if (!line || sscanf(line, "redis-ha-leader %d", &version) != 1)
        return -EBADMSG;
    if (version != VERSION)
        return -EPROTONOSUPPORT;
    if (sscanf(line, "%*s %*s %255s %*u %" SCNu64, news->resource, &news->epoch) != 2)
        return -EBADMSG;
    return news->epoch <= ANNOUNCEMENT_EPOCH_MAX ? 0 : -EBADMSG;
}

static int read_server(const char *line, struct announcement *news)
{
    struct announced_server *server = &news->server[news->count];
    char kind[8] = "", port[8];
    int64_t number;

    (void)sscanf(line, "%7s", kind);
    if (!str_eq(kind, "leads") && !str_eq(kind, "led") && !str_eq(kind, "other"))
        return 0;
    if (str_eq(kind, "leads") != (news->count == 0) || news->count == ANNOUNCEMENT_SERVERS_MAX ||
        sscanf(line, "%*s %255s %255s %7s", server->node, server->host, port) != 3 ||
        parse_int64(port, 1, 65535, &number))
        return -EBADMSG;
    if (str_eq(kind, "led"))
        news->previous = news->count;
    server->port = (int)number;
    news->count++;
    return 0;
}

static bool is_text(const char *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (bytes[i] != '\n' && (bytes[i] < ' ' || bytes[i] > '~'))
            return false;
    return true;
}

int announcement_read(const void *bytes, size_t length, struct announcement *news)
{
    char text[ANNOUNCEMENT_MAX + 1];
    char *rest = text, *line;
    int rc;

    *news = (struct announcement){.previous = ANNOUNCEMENT_SERVERS_MAX};
    if (length > ANNOUNCEMENT_MAX || !is_text(bytes, length))
        return -EBADMSG;
    memcpy(text, bytes, length);
    text[length] = '\0';
    rc = read_head(strsep(&rest, "\n"), news);
    while (!rc && (line = strsep(&rest, "\n")))
        if (*line)
            rc = read_server(line, news);
    return !rc && !news->count ? -EBADMSG : rc;
}

char *resignation_write(const char *resource, uint64_t epoch)
{
    return xasprintf("redis-ha-resigned 1 %s %" PRIu64, resource, epoch);
}

bool resignation_read(const void *bytes, size_t length, char resource[ANNOUNCEMENT_NAME_SIZE],
                      uint64_t *epoch)
{
    cleanup_free char *text = strndup(bytes, length);

    return sscanf(text, "redis-ha-resigned 1 %255s %" SCNu64, resource, epoch) == 2;
}

/* A message may have waited in a corosync that stood still, and another server leads by now. */
const struct announcement *announcement_receive(struct announcement_cache *known, const void *bytes,
                                                size_t length)
{
    struct announcement news;
    size_t i = 0;

    if (announcement_read(bytes, length, &news)) /* others talk in that group, too */
        return NULL;
    while (i < known->count && !str_eq(known->news[i].resource, news.resource))
        i++;
    if (i == ANNOUNCEMENT_RESOURCES_MAX || (i < known->count && news.epoch <= known->news[i].epoch))
        return NULL;
    known->count += i == known->count;
    known->news[i] = news;
    return &known->news[i];
}
