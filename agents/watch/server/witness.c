// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server hangs if two say so: its own watch, and a second witness elsewhere. This watch is that
 * for other nodes' servers, by a PING. protocol/policy/hang.c gives the verdict.
 */
#include "watch/core/watch.h"

#include "lib/base/log.h"
#include <errno.h>

#define PING_MS  300
#define STALE_MS 3000 /* three rounds of a sentinel-feed: it has stopped */

static struct {
    struct loop_timer *stale; /* what a witness has said of the server here */
    struct redis_async *connection;
    uint32_t asked; /* the node that it leads to */
} witness;

static void tell(struct watch *watch, uint32_t node, enum member_answer answer)
{
    watch_event(watch, &(struct protocol_event){
                           .kind = PROTOCOL_EVENT_WITNESS, .of = node, .answer = answer});
}

/* ---- of the server here ---- */

static void take_word(struct watch *watch, enum member_answer answer)
{
    if (answer == watch->protocol.witness.sentinel)
        return;
    log_notice("the second witness %s the server here",
               answer == MEMBER_ANSWER_NO ? "has no answer from" : "says nothing more of");
    tell(watch, 0, answer);
}

static void word_is_stale(void *data)
{
    take_word(data, MEMBER_ANSWER_UNKNOWN);
}

void watch_witness_heard(struct watch *watch)
{
    loop_timer_start(witness.stale, STALE_MS);
    take_word(watch, MEMBER_ANSWER_NO);
}

/* ---- PING ---- */

/* A node that has no descriptor to spare, or only a name of the other one, is no witness. */
static enum member_answer answer_of(int rc)
{
    if (rc == -EAGAIN || rc == -EMFILE || rc == -ENFILE || rc == -ENOMEM || rc == -EINVAL)
        return MEMBER_ANSWER_UNKNOWN;
    return rc && !redis_client_was_refused(rc) ? MEMBER_ANSWER_NO : MEMBER_ANSWER_YES;
}

static void ping_ended(void *data, int rc, const char *text)
{
    struct watch *watch = data;

    redis_async_free(steal_pointer(&witness.connection));
    if (witness.asked != watch->protocol.config.self)
        tell(watch, witness.asked, answer_of(rc));
    else if (answer_of(rc) == MEMBER_ANSWER_NO)
        watch_witness_heard(watch);
}

void watch_witness_ask(struct watch *watch, uint32_t node)
{
    static const struct redis_async_events events = {.down = ping_ended};
    static const struct redis_tls_files no_files;
    char host[REDIS_HOST_SIZE];
    struct redis_endpoint endpoint = {.host = host,
                                      .tls = watch->server.uses_tls ? &no_files : NULL};
    int rc;

    if (witness.connection || watch_address_of(watch, node, host, &endpoint.port) < 0)
        return; /* the answer to the PING before is still to come */
    witness.asked = node;
    rc = redis_async_open(watch->loop, &endpoint, PING_MS, &events, watch, &witness.connection);
    if (rc)
        ping_ended(watch, rc, "");
}

void watch_witness_stand_in(struct watch *watch)
{
    const struct protocol *p = &watch->protocol;

    if (!find_member(p, m, m->in_group && m->id != p->config.self))
        watch_witness_ask(watch, p->config.self);
}

void watch_witness_open(struct watch *watch)
{
    witness.stale = loop_timer_new(watch->loop, word_is_stale, watch);
}
