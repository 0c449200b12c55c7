// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-watch INSTANCE NODE: the resident companion of ocf:redis-ha:redis, which launches, asks and
 * ends it. Each part (watch/core/watch.h) brings its events to watch_event(). The protocol answers with
 * effects, and the parts carry them out.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/process/proc.h"
#include <string.h>
#include <time.h>

static struct loop_timer *wake; /* gives the protocol the event that it asked for */

static void carry_out_effect(struct watch *watch, const struct protocol_effect *effect)
{
    switch (effect->kind) {
    case PROTOCOL_EFFECT_SEAL:
    case PROTOCOL_EFFECT_REPLICATE:
    case PROTOCOL_EFFECT_PROMOTE:
    case PROTOCOL_EFFECT_PAUSE:
    case PROTOCOL_EFFECT_RESUME:
    case PROTOCOL_EFFECT_MIN_REPLICAS:
    case PROTOCOL_EFFECT_DROP_CLIENTS:
        watch_order(watch, effect);
        watch_snapshot_ask_anew(watch); /* the INFO under way was asked before this order */
        break;
    case PROTOCOL_EFFECT_STOP:
    case PROTOCOL_EFFECT_CONTINUE:
    case PROTOCOL_EFFECT_KILL:
        watch_process_signal(watch, effect->kind);
        break;
    case PROTOCOL_EFFECT_POLL_SERVER:
        (void)watch_snapshot_ask(watch);
        break;
    case PROTOCOL_EFFECT_POLL_LINKS:
        watch_corosync_ask_links();
        break;
    case PROTOCOL_EFFECT_PING_SUSPECT:
        watch_witness_ask(watch, effect->node);
        break;
    case PROTOCOL_EFFECT_QUERY_SCHEDULER:
        watch_early_ask(watch, effect->number);
        break;
    case PROTOCOL_EFFECT_WRITE_FILE:
        watch_epochs_write_file(watch);
        break;
    case PROTOCOL_EFFECT_SEND_STATE:
        watch_corosync_tell(watch);
        break;
    case PROTOCOL_EFFECT_TICK:
        watch_tick();
        break;
    case PROTOCOL_EFFECT_SCORE:
        watch_failure_set_score(watch, effect->score);
        break;
    case PROTOCOL_EFFECT_REPLY:
        watch_agent_reply(watch, effect);
        break;
    }
}

static void take_event(struct watch *watch, struct protocol_event *event)
{
    struct protocol_effects effects;
    int64_t left;

    event->now_ms = (uint64_t)clock_ms();
    event->unix_s = (uint64_t)time(NULL);
    protocol_event(&watch->protocol, event, &effects);
    history_update(&watch->history, &watch->protocol);
    watch_status_update(watch);
    watch_failure_update(watch);
    watch_log_changes(watch);
    /* Before the effects: one may bring an event at once, which sets the timer to its own time. */
    left = effects.wake_ms == UINT64_MAX ? PROTOCOL_STATE_INTERVAL_MS
                                         : (int64_t)(effects.wake_ms - event->now_ms);
    loop_timer_start(wake, left > 0 ? left : 1);
    for (size_t i = 0; i < effects.count; i++)
        carry_out_effect(watch, &effects.effect[i]);
    watch_leader_update(watch);
    watch_epochs_update(watch);
    watch_corosync_update(watch);
    watch_early_update(watch);
}

static void wake_protocol(void *data)
{
    watch_event(data, &(struct protocol_event){.kind = PROTOCOL_EVENT_WAKE});
}

static int open_parts(void *data)
{
    struct watch *watch = data;
    const char *part = "the cluster's nodes";
    int rc = watch_config_open(watch);

    if (!rc) {
        part = "the agents' socket";
        rc = watch_agent_open(watch);
    }
    if (rc) {
        log_error("redis-watch cannot run: %s: %s", part, strerror(-rc));
        return rc;
    }
    wake = loop_timer_new(watch->loop, wake_protocol, watch);
    watch_nodes_open(watch);
    watch_status_open(watch);
    watch_failure_open(watch);
    watch_witness_open(watch);
    watch_server_open(watch);
    watch_certificates_open(watch);
    watch_early_open(watch);
    watch_corosync_open(watch);
    watch_ticks_open(watch);
    watch_leader_open(watch);
    watch_report_open(watch);
    return watch_epochs_open(watch);
}

int main(int argc, char **argv)
{
    static struct watch watch = {.event = take_event};
    int rc;

    if (!helper_init(argc, argv, "redis", &watch.context))
        return 2;
    if (helper_params_read(&watch.context, redis_param_table, &watch.params) < 0)
        return 1;
    redis_server_open(&watch.server, &watch.context, &watch.params);
    rc = helper_run(&watch.loop, open_parts, &watch);
    if (watch.begins_anew) { /* in the same process, since the agent knows its id */
        rc = proc_exec(RHA_LIBEXEC_DIR "/redis-watch", argv);
        log_error("redis-watch could not begin anew: %s", strerror(-rc));
    }
    return rc ? 1 : 0;
}
