// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the replies of HAProxy's stats socket. Parsing must stay within the input, and no command
 * that results from it may contain a line break.
 */
#include "replay.h"

#include "haproxy/haproxy.h"
#include "lib/base/util.h"

static const struct announcement announcement = {
    .resource = "redis",
    .epoch = 7,
    .count = 3,
    .previous = 1,
    .server = {{"n2", "192.0.2.12", 6379}, {"n1", "192.0.2.11", 6379}, {"n3", "192.0.2.13", 6379}}};

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void check_clients(const char *reply, const struct strlist *to_disconnect)
{
    cleanup_free char *copy = xstrdup(reply);
    char *rest = copy;
    struct haproxy_client client;

    while (haproxy_route_next_client(&rest, to_disconnect, &client))
        require(client.fd >= 0 && memchr(client.address, '\0', sizeof(client.address)));
    require(!rest);
}

static void check_single_lines(const struct strlist *list)
{
    for (size_t i = 0; i < list->count; i++)
        require(!strpbrk(list->item[i], "\r\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *service_problem = NULL,
                      *other = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_haproxy_route struct haproxy_route route = {0};
    char *names[] = {"writes/n1", NULL};
    const struct strlist to_disconnect = {.count = 1, .item = names};
    char *backends[] = {"writes", NULL};
    const struct haproxy_primary primary = {.announcement = announcement, .state = size / 6 % 4};
    const struct haproxy_route_request request = {
        .primary = &primary,
        .all = &primary,
        .count = 1,
        .write_backends = &(struct strlist){.count = size % 2, .item = backends},
        .backend = "writes",
        .trigger = size % 3};
    bool is_pending;

    (void)haproxy_worker_pid(text);
    check_clients(text, &to_disconnect);
    if (haproxy_stat_read(text, &stat))
        return 0;
    service_problem = haproxy_service_problem(&stat, NULL, &is_pending);
    other = haproxy_service_problem(&stat, "writes", &is_pending);
    haproxy_route_plan(&stat, &request, &route);
    check_single_lines(&route.up);
    check_single_lines(&route.down);
    check_single_lines(&route.to_disconnect);
    check_clients(text, &route.to_disconnect);
    return 0;
}
