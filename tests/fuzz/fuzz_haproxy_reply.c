// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the replies of HAProxy's stats socket. Parsing must stay within the input, and no command
 * that results from it may contain a line break.
 */
#include "fuzz.h"

#include "agents/haproxy/server/sessions.h"
#include "agents/haproxy/watch/own_backends.h"
#include "lib/base/memory.h"

static const struct route sample = {.resource = "redis",
                                    .epoch = 7,
                                    .state = ROUTE_OPEN,
                                    .count = 3,
                                    .server = {{.node = "n2", .host = "192.0.2.12", .port = 6379},
                                               {.node = "n1", .host = "192.0.2.11", .port = 6379},
                                               {.node = "n3", .host = "192.0.2.13", .port = 6379}}};

static void check_clients(const char *reply, const struct strlist *to_disconnect)
{
    cleanup_free char *copy = xstrdup(reply);
    char *rest = copy;
    struct session_client client;

    while (accepted("session", sessions_next_client(&rest, to_disconnect, &client)))
        require(client.fd >= 0 && memchr(client.address, '\0', sizeof(client.address)));
    require(!rest);
}

static void check_single_lines(const struct strlist *list)
{
    for (size_t i = 0; i < list->count; i++)
        require(!strpbrk(list->item[i], "\r\n"));
}

/* `variant` selects the route, and the kind of the generated backend. */
static void make_plan(struct plan *plan, const struct haproxy_stat *stat, size_t variant)
{
    static struct backends generated = {.backend = {{.name = "writes", .resource = "redis"}}};
    struct route route = sample;

    route.state = variant % 3;
    route.gate_port = variant / 3 % 2 ? 16379 : 0;
    generated.backend[0].kind = variant / 6 % 3;
    generated.count = variant / 18 % 2;
    for_each_backend (backend, &generated)
        plan_generated(plan, stat, backend, &route, (struct transition){"n3", variant / 36 % 2});
    if (route_primary(&route))
        own_backends_plan(plan, stat, &generated, &route, "n1");
    (void)own_backends_survey(stat, &generated, &route);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *service_problem = nullptr,
                      *other = nullptr;
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_plan struct plan plan = {};
    char *names[] = {"writes/n1", nullptr};
    const struct strlist to_disconnect = {.count = 1, .item = names};
    bool is_pending;

    (void)haproxy_worker_pid(text);
    check_clients(text, &to_disconnect);
    if (!accepted("stat", haproxy_stat_read(text, &stat) == 0))
        return 0;
    service_problem = haproxy_service_problem(&stat, nullptr, &is_pending);
    other = haproxy_service_problem(&stat, "writes", &is_pending);
    make_plan(&plan, &stat, size);
    check_single_lines(&plan.enable);
    check_single_lines(&plan.readdress);
    check_single_lines(&plan.disable);
    check_single_lines(&plan.to_disconnect);
    check_clients(text, &plan.to_disconnect);
    return 0;
}
