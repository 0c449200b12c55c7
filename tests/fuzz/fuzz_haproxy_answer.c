// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what HAProxy answers at its stats socket: nothing is read beyond them, and what it
 * is told because of them has one command after the other, and no other line.
 */
#include "replay.h"

#include "haproxy/haproxy.h"
#include "lib/base/util.h"

static const struct announcement news = {
    .resource = "redis",
    .epoch = 7,
    .count = 3,
    .previous = 1,
    .server = {{"n2", "192.0.2.12", 6379}, {"n1", "192.0.2.11", 6379}, {"n3", "192.0.2.13", 6379}}};

static void must(bool holds)
{
    if (!holds)
        abort();
}

static void check_clients(const char *answer, const struct strlist *left)
{
    cleanup_free char *copy = xstrdup(answer);
    char *rest = copy;
    struct haproxy_client client;

    while (haproxy_route_client(&rest, left, &client))
        must(client.fd >= 0 && memchr(client.address, '\0', sizeof(client.address)));
    must(!rest);
}

static void check_words(const struct strlist *words)
{
    for (size_t i = 0; i < words->count; i++)
        must(!strpbrk(words->item[i], "\r\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *trouble = NULL, *other = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_haproxy_route struct haproxy_route route = {0};
    char *names[] = {"writes/n1", NULL};
    const struct strlist left = {.count = 1, .item = names};
    char *backends[] = {"writes", NULL};
    const struct haproxy_primary primary = {.news = news, .state = size / 6 % 4};
    const struct haproxy_route_request request = {
        .primary = &primary,
        .all = &primary,
        .count = 1,
        .write_backends = &(struct strlist){.count = size % 2, .item = backends},
        .backend = "writes",
        .trigger = size % 3};
    bool is_unsure;

    (void)haproxy_worker(text);
    check_clients(text, &left);
    if (haproxy_stat_read(text, &stat))
        return 0;
    trouble = haproxy_trouble(&stat, NULL, &is_unsure);
    other = haproxy_trouble(&stat, "writes", &is_unsure);
    haproxy_route_plan(&stat, &request, &route);
    check_words(&route.up);
    check_words(&route.down);
    check_words(&route.left);
    check_clients(text, &route.left);
    return 0;
}
