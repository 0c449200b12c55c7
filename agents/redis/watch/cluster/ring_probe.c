// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Sends messages to itself through a CPG group of its own, because a replica has no other traffic
 * that would show a stalled ring.
 */
#include "agents/redis/watch/cluster/ring_probe.h"

#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "lib/corosync/cpg_group.h"
#include <errno.h>
#include <string.h>

constexpr int TIMEOUT_MS = 500;

/*
 * One message proves too little. It may return because the token rested on this node when another
 * was lost, or in a new ring that has not been reported yet.
 */
constexpr int ROUND_TRIPS = 2;

struct ring_probe {
    struct cpg_group *group;
    struct loop_timer *timeout; /* It runs while a probe is in progress. */
    ring_probe_fn done;
    void *data;
    struct cpg_group_member self;
    uint64_t ring;      /* The current ring, or 0 before the first is reported. */
    int64_t changed_ms; /* When it replaced another ring, or 0 if it is the first. */
    int64_t recent_ms;
    uint32_t serial; /* The content of the last message sent. */
    int round_trips_left;
};

static void finish(struct ring_probe *probe, bool is_changing)
{
    loop_timer_stop(probe->timeout);
    probe->done(probe->data, is_changing);
}

static void on_timeout(void *data)
{
    finish(data, true);
}

static void advance(struct ring_probe *probe)
{
    bool has_changed = probe->changed_ms && clock_ms() < probe->changed_ms + probe->recent_ms;
    int rc;

    if (has_changed || probe->round_trips_left == 0) {
        finish(probe, has_changed);
        return;
    }
    probe->round_trips_left--;
    probe->serial++;
    rc = cpg_group_send(probe->group, &probe->serial, sizeof(probe->serial));
    if (rc)
        finish(probe, rc == -EAGAIN);
}

static void on_connected(void *data, struct cpg_group_member self)
{
    struct ring_probe *probe = data;

    probe->self = self;
}

static void on_ring(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    struct ring_probe *probe = data;

    if (probe->ring && probe->ring != ring)
        probe->changed_ms = clock_ms();
    probe->ring = ring;
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct ring_probe *probe = data;
    bool is_own = from.node == probe->self.node && from.pid == probe->self.pid;
    bool is_latest = length == sizeof(probe->serial) && memcmp(bytes, &probe->serial, length) == 0;

    if (is_own && is_latest && loop_timer_is_running(probe->timeout))
        advance(probe);
}

void ring_probe_start(struct ring_probe *probe, int64_t recent_ms)
{
    probe->recent_ms = recent_ms;
    probe->round_trips_left = ROUND_TRIPS;
    loop_timer_start(probe->timeout, TIMEOUT_MS);
    advance(probe);
}

struct ring_probe *ring_probe_open(struct loop *loop, uint32_t node, ring_probe_fn done, void *data)
{
    static const struct cpg_group_events events = {
        .up = on_connected, .ring = on_ring, .message = on_message};
    struct ring_probe *probe = xcalloc(1, sizeof(*probe));
    cleanup_free char *group_name = xasprintf("redis-ha-3/probe/%u", node);

    *probe = (struct ring_probe){.done = done, .data = data};
    probe->timeout = loop_timer_new(loop, on_timeout, probe);
    probe->group = cpg_group_open(loop, group_name, &events, probe);
    return probe;
}
