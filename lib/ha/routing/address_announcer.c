// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A timer sends the message, so that a burst of changes causes only one.
 */
#include "lib/ha/routing/address_announcer.h"

#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/base/str.h"
#include "lib/process/interfaces.h"
#include <string.h>

constexpr int RETRY_MS = 200;

struct address_announcer {
    address_send_fn *send;
    void *data;
    struct loop_timer *timer;
    int events;
    struct loop_watch *reader;
    char *sent; /* The last message that every member has got, or NULL. */
};

static void send_if_changed(void *data)
{
    struct address_announcer *announcer = data;
    cleanup_strlist struct strlist addresses = {};
    cleanup_free char *list = nullptr, *text = nullptr;

    addresses_list(&addresses);
    list = strlist_join((const char *const *)addresses.item, " ", " ");
    text = xasprintf(ADDRESSES_HEADER "%s", list);
    if (str_eq(text, announcer->sent))
        return;
    if (announcer->send(announcer->data, text))
        loop_timer_start(announcer->timer, RETRY_MS);
    else
        str_replace(&announcer->sent, text);
}

static void ignore_event(void *data, const char *address, bool is_removed)
{
}

static void on_events(void *data)
{
    struct address_announcer *announcer = data;

    address_events_read(announcer->events, ignore_event, nullptr);
    loop_timer_start(announcer->timer, 0);
}

void address_announcer_repeat(struct address_announcer *announcer)
{
    free(steal_pointer(&announcer->sent));
    loop_timer_start(announcer->timer, 0);
}

struct address_announcer *address_announcer_open(struct loop *loop, address_send_fn *send,
                                                 void *data)
{
    struct address_announcer *announcer = xcalloc(1, sizeof(*announcer));
    int rc;

    *announcer =
        (struct address_announcer){.send = send,
                                   .data = data,
                                   .timer = loop_timer_new(loop, send_if_changed, announcer),
                                   .events = address_events_open()};
    rc = announcer->events;
    if (rc >= 0)
        rc = loop_watch_new(loop, announcer->events, POLLIN, on_events, announcer,
                            &announcer->reader);
    if (rc)
        log_warning("other nodes will not learn of a new address of this one: %s", strerror(-rc));
    return announcer;
}
