// SPDX-License-Identifier: GPL-2.0-or-later
/* Passes the events of the CPG group to the modules that have subscribed to them. */
#include "agents/redis/watch/core/helper_group.h"

#include "lib/base/str.h"
#include "lib/ha/routing/route.h"
#include <string.h>
#include <sys/queue.h>

struct subscription {
    const char *prefix;
    helper_message_fn *on_message; /* Exactly one of the two functions is set. */
    loop_fn on_change;
    void *data;
    STAILQ_ENTRY(subscription) next;
};

struct helper_group {
    struct cpg_group *connection;
    STAILQ_HEAD(subscriptions, subscription) subscriptions;
};

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    const struct helper_group *group = data;
    const struct subscription *each;
    cleanup_free char *text = xstrndup(bytes, length);

    STAILQ_FOREACH (each, &group->subscriptions, next)
        if (each->on_message && str_starts(text, each->prefix))
            each->on_message(each->data, from, text);
}

static void on_members(void *data, const uint32_t *nodes, size_t count)
{
    const struct helper_group *group = data;
    const struct subscription *each;

    STAILQ_FOREACH (each, &group->subscriptions, next)
        if (each->on_change)
            each->on_change(each->data);
}

struct helper_group *helper_group_open(struct loop *loop)
{
    static const struct cpg_group_events events = {.message = on_message, .members = on_members};
    struct helper_group *group = xcalloc(1, sizeof(*group));

    STAILQ_INIT(&group->subscriptions);
    group->connection = cpg_group_open(loop, HELPER_CPG_GROUP, &events, group);
    return group;
}

static void add(struct helper_group *group, struct subscription subscription)
{
    struct subscription *copy = xcalloc(1, sizeof(*copy));

    *copy = subscription;
    STAILQ_INSERT_TAIL(&group->subscriptions, copy, next);
}

void helper_group_subscribe(struct helper_group *group, const char *prefix, helper_message_fn *fn,
                            void *data)
{
    add(group, (struct subscription){.prefix = prefix, .on_message = fn, .data = data});
}

void helper_group_on_change(struct helper_group *group, loop_fn fn, void *data)
{
    add(group, (struct subscription){.on_change = fn, .data = data});
}

int helper_group_send(struct helper_group *group, const char *text)
{
    return cpg_group_send(group->connection, text, strlen(text));
}
