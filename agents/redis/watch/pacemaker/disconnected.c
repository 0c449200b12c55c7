// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The value has the primary's position, so a later observation overrules it. It is never deleted.
 */
#include "agents/redis/watch/pacemaker/disconnected.h"

#include "lib/base/fields.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <string.h>

#define ATTRIBUTE "%s-disconnected"

struct disconnected_store {
    struct watch *watch;
    struct worker *worker;
    struct loop_timer *timer;
    struct protocol_disconnected published; /* What was written or is being written. */
};

static const struct field value_fields[] = {
    FIELD("epoch", struct protocol_disconnected, epoch, .is_required = true),
    FIELD("offset", struct protocol_disconnected, offset, .is_required = true),
    FIELD_LIST("node", struct protocol_disconnected, node, count),
    {},
};

int disconnected_read(const char *resource, struct protocol_disconnected *latest)
{
    cleanup_free char *name = xasprintf(ATTRIBUTE, resource);
    cleanup_strlist struct strlist values = {};
    int rc = attr_get_all(name, deadline_in(CIB_PERMANENT_MS), &values);

    *latest = (struct protocol_disconnected){};
    for (size_t i = 0; i < values.count; i++) {
        struct protocol_disconnected value = {};

        if (fields_parse(values.item[i], value_fields, &value) || value.epoch < latest->epoch)
            continue;
        if (value.epoch > latest->epoch || value.offset > latest->offset)
            *latest = value;
    }
    return rc;
}

/* This runs on the worker's thread. */
static int write_attribute(void *data)
{
    const struct disconnected_store *store = data;
    cleanup_free char *name = xasprintf(ATTRIBUTE, store->watch->context.instance);
    cleanup_free char *value = fields_format(value_fields, &store->published);

    return attr_set_permanent(store->watch->context.node, name, value,
                              deadline_in(CIB_PERMANENT_MS));
}

static void on_attribute_written(void *data, int rc)
{
    struct disconnected_store *store = data;

    if (!rc)
        return;
    log_warning("could not record the disconnected servers in the CIB: %s", strerror(-rc));
    store->published = (struct protocol_disconnected){};
}

static bool is_outdated(const struct disconnected_store *store, struct protocol_disconnected *now)
{
    const struct protocol *p = store->watch->protocol;

    return protocol_may_publish_epoch(p) &&
           protocol_must_publish_disconnected(p, &store->published, now);
}

static void on_timer(void *data)
{
    struct disconnected_store *store = data;
    struct protocol_disconnected now;

    if (worker_busy(store->worker) || !is_outdated(store, &now))
        return;
    store->published = now;
    (void)worker_start(store->worker, write_attribute, on_attribute_written);
}

void disconnected_store_update(struct disconnected_store *store)
{
    struct protocol_disconnected now;

    if (!is_outdated(store, &now))
        loop_timer_stop(store->timer);
    else if (!loop_timer_is_running(store->timer))
        loop_timer_start(store->timer, PROTOCOL_DISCONNECTED_MS);
}

struct disconnected_store *disconnected_store_open(struct watch *watch)
{
    struct disconnected_store *store = xcalloc(1, sizeof(*store));

    store->watch = watch;
    store->worker = worker_new(watch->loop, store);
    store->timer = loop_timer_new(watch->loop, on_timer, store);
    return store;
}
