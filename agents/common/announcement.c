// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An announcement is text, with a header and one line per server:
 *
 *     redis-ha-leader 1 RESOURCE 0 EPOCH
 *     leads NODE HOST PORT
 *     led NODE HOST PORT
 *     other NODE HOST PORT
 *     gate PORT
 *
 * The last line is present only in synchronous mode. Unknown lines and extra fields are ignored, so
 * that a later release can add them.
 */
#include "common/announcement.h"

#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define VERSION 1

/* These keywords give the role of a server. They are part of the wire format of release 1.0.0. */
#define KEYWORD_PRIMARY          "leads"
#define KEYWORD_PREVIOUS_PRIMARY "led"
#define KEYWORD_OTHER            "other"

#define GATE_PREFIX "gate "

static bool is_printable(char c)
{
    return c >= ' ' && c <= '~';
}

static bool is_valid_name(const char *text)
{
    for (const char *c = text; *c; c++) {
        if (*c == ' ' || !is_printable(*c))
            return false;
    }
    return *text != '\0';
}

static const char *role_keyword(const struct announcement *announcement, size_t index)
{
    if (index == 0)
        return KEYWORD_PRIMARY;
    return index == announcement->previous ? KEYWORD_PREVIOUS_PRIMARY : KEYWORD_OTHER;
}

int announcement_write(const struct announcement *announcement, char *bytes, size_t size)
{
    int length = snprintf(bytes, size, "redis-ha-leader %d %s 0 %" PRIu64 "\n", VERSION,
                          announcement->resource, announcement->epoch);

    if (!is_valid_name(announcement->resource))
        return -EINVAL;
    for (size_t i = 0; i < announcement->count && (size_t)length < size; i++) {
        const struct announced_server *server = &announcement->server[i];

        if (!is_valid_name(server->node) || !is_valid_name(server->host))
            return -EINVAL;
        length += snprintf(bytes + length, size - (size_t)length, "%s %s %s %d\n",
                           role_keyword(announcement, i), server->node, server->host, server->port);
    }
    if (announcement->gate_port && (size_t)length < size)
        length += snprintf(bytes + length, size - (size_t)length, GATE_PREFIX "%d\n",
                           announcement->gate_port);
    return (size_t)length < size ? length : -ENOSPC;
}

static int parse_header(const char *line, struct announcement *announcement)
{
    int version;

    if (!line || sscanf(line, "redis-ha-leader %d", &version) != 1)
        return -EBADMSG;
    if (version != VERSION)
        return -EPROTONOSUPPORT;
    if (sscanf(line, "%*s %*s %255s %*u %" SCNu64, announcement->resource, &announcement->epoch) !=
        2)
        return -EBADMSG;
    return announcement->epoch <= ANNOUNCEMENT_EPOCH_MAX ? 0 : -EBADMSG;
}

static int parse_server(const char *line, struct announcement *announcement)
{
    struct announced_server *server = &announcement->server[announcement->count];
    char keyword[8] = "", port[8];
    bool is_primary, is_previous;
    int64_t number;

    (void)sscanf(line, "%7s", keyword);
    is_primary = str_eq(keyword, KEYWORD_PRIMARY);
    is_previous = str_eq(keyword, KEYWORD_PREVIOUS_PRIMARY);
    if (!is_primary && !is_previous && !str_eq(keyword, KEYWORD_OTHER))
        return 0;

    /* There is exactly one primary, and it comes first. */
    if (is_primary != (announcement->count == 0))
        return -EBADMSG;
    if (announcement->count == ANNOUNCEMENT_SERVERS_MAX)
        return -EBADMSG;
    if (sscanf(line, "%*s %255s %255s %7s", server->node, server->host, port) != 3)
        return -EBADMSG;
    if (parse_int64(port, 1, 65535, &number))
        return -EBADMSG;

    if (is_previous)
        announcement->previous = announcement->count;
    server->port = (int)number;
    announcement->count++;
    return 0;
}

static int parse_gate(const char *line, struct announcement *announcement)
{
    char port[8];
    int64_t number;

    if (sscanf(line, GATE_PREFIX "%7s", port) != 1 || parse_int64(port, 1, 65535, &number))
        return -EBADMSG;
    announcement->gate_port = (int)number;
    return 0;
}

static bool is_text(const char *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] != '\n' && !is_printable(bytes[i]))
            return false;
    }
    return true;
}

int announcement_read(const void *bytes, size_t length, struct announcement *announcement)
{
    char text[ANNOUNCEMENT_MAX + 1];
    char *rest = text, *line;
    int rc;

    *announcement = (struct announcement){.previous = ANNOUNCEMENT_SERVERS_MAX};
    if (length > ANNOUNCEMENT_MAX || !is_text(bytes, length))
        return -EBADMSG;
    memcpy(text, bytes, length);
    text[length] = '\0';

    rc = parse_header(strsep(&rest, "\n"), announcement);
    if (rc)
        return rc;
    while ((line = strsep(&rest, "\n"))) {
        rc = str_starts(line, GATE_PREFIX) ? parse_gate(line, announcement)
                                           : parse_server(line, announcement);
        if (rc)
            return rc;
    }
    return announcement->count ? 0 : -EBADMSG;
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

static struct announcement *find_cached(struct announcement_cache *cache, const char *resource)
{
    for (size_t i = 0; i < cache->count; i++) {
        if (str_eq(cache->latest[i].resource, resource))
            return &cache->latest[i];
    }
    return NULL;
}

const struct announcement *announcement_receive(struct announcement_cache *cache, const void *bytes,
                                                size_t length)
{
    struct announcement received, *entry;

    /* The group also carries other kinds of messages. */
    if (announcement_read(bytes, length, &received))
        return NULL;

    /* A stalled Corosync can deliver an announcement after another server has been promoted. */
    entry = find_cached(cache, received.resource);
    if (entry && received.epoch <= entry->epoch)
        return NULL;
    if (!entry) {
        if (cache->count == ANNOUNCEMENT_RESOURCES_MAX)
            return NULL;
        entry = &cache->latest[cache->count++];
    }
    *entry = received;
    return entry;
}
