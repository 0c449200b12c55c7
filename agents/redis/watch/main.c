// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-watch INSTANCE NODE is the helper daemon of ocf:redis-ha:redis, which starts, queries and
 * stops it. This file opens the modules, passes their events to the protocol, and dispatches the
 * protocol's effects to them. On a proxy node, haproxy-watch starts it, and it opens only the
 * modules that need no server.
 */
#include "agents/redis/watch/api/agent_socket.h"
#include "agents/redis/watch/api/decision_log.h"
#include "agents/redis/watch/api/report_socket.h"
#include "agents/redis/watch/blackbox/trace.h"
#include "agents/redis/watch/clients/addresses.h"
#include "agents/redis/watch/clients/endpoint_probes.h"
#include "agents/redis/watch/clients/lost_nodes.h"
#include "agents/redis/watch/clients/minority.h"
#include "agents/redis/watch/clients/path_prober.h"
#include "agents/redis/watch/clients/reachability.h"
#include "agents/redis/watch/cluster/config.h"
#include "agents/redis/watch/cluster/heartbeats.h"
#include "agents/redis/watch/cluster/membership.h"
#include "agents/redis/watch/cluster/ticks.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/gate/mode.h"
#include "agents/redis/watch/gate/port_filter.h"
#include "agents/redis/watch/gate/replica_port.h"
#include "agents/redis/watch/monitor/certificates.h"
#include "agents/redis/watch/monitor/comparison.h"
#include "agents/redis/watch/monitor/config_saves.h"
#include "agents/redis/watch/monitor/poller.h"
#include "agents/redis/watch/monitor/repairs.h"
#include "agents/redis/watch/monitor/selfchecks.h"
#include "agents/redis/watch/monitor/snapshot.h"
#include "agents/redis/watch/pacemaker/attributes.h"
#include "agents/redis/watch/pacemaker/disconnected.h"
#include "agents/redis/watch/pacemaker/early_promotion.h"
#include "agents/redis/watch/pacemaker/epochs.h"
#include "agents/redis/watch/pacemaker/failure.h"
#include "agents/redis/watch/pacemaker/fencing.h"
#include "agents/redis/watch/routing/drain.h"
#include "agents/redis/watch/routing/publisher.h"
#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/disk_probe.h"
#include "agents/redis/watch/server/file_keeper.h"
#include "agents/redis/watch/server/oom_monitor.h"
#include "agents/redis/watch/server/process.h"
#include "agents/redis/watch/server/upstream.h"
#include "agents/redis/watch/server/witness.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/proxy_watch.h"
#include "lib/process/proc.h"
#include <errno.h>
#include <string.h>
#include <time.h>

struct daemon {
    struct watch watch; /* This must be first. */
    struct protocol machine;
};

/* Returns the state machine, which the modules can only read. */
static struct protocol *machine_of(struct watch *watch)
{
    return &((struct daemon *)watch)->machine;
}

static void apply_effect(struct watch *watch, const struct protocol_effect *effect)
{
    switch (effect->kind) {
    case PROTOCOL_EFFECT_SEAL:
    case PROTOCOL_EFFECT_REPLICATE:
    case PROTOCOL_EFFECT_PROMOTE:
    case PROTOCOL_EFFECT_PAUSE:
    case PROTOCOL_EFFECT_RESUME:
    case PROTOCOL_EFFECT_MIN_REPLICAS:
    case PROTOCOL_EFFECT_DROP_CLIENTS:
        drain_execute(watch->drain, effect);
        break;
    case PROTOCOL_EFFECT_STOP:
    case PROTOCOL_EFFECT_CONTINUE:
    case PROTOCOL_EFFECT_KILL:
        process_monitor_signal(watch->process_monitor, effect->kind);
        break;
    case PROTOCOL_EFFECT_POLL_SERVER:
        (void)snapshots_request(watch->snapshots);
        break;
    case PROTOCOL_EFFECT_POLL_LINKS:
        membership_poll_links(watch->membership);
        break;
    case PROTOCOL_EFFECT_PING_SUSPECT:
        witness_ping(watch->witness, effect->node);
        break;
    case PROTOCOL_EFFECT_QUERY_SCHEDULER:
        early_promotion_query(watch->early_promotion, effect->number);
        break;
    case PROTOCOL_EFFECT_WRITE_FILE:
        epoch_store_write(watch->epoch_store);
        break;
    case PROTOCOL_EFFECT_SET_ASIDE:
        file_keeper_set_aside(watch->file_keeper, effect->number);
        break;
    case PROTOCOL_EFFECT_PROBE_DISK:
        disk_probe_start(watch->disk_probe);
        break;
    case PROTOCOL_EFFECT_SEND_STATE:
        membership_send_state(watch->membership);
        break;
    case PROTOCOL_EFFECT_TICK:
        ticks_send(watch->ticks);
        break;
    case PROTOCOL_EFFECT_PROBE_RING:
        ticks_send_own(watch->ticks);
        break;
    case PROTOCOL_EFFECT_SEND_HEARTBEATS:
        heartbeats_send(watch->heartbeats);
        break;
    case PROTOCOL_EFFECT_SCORE:
        failure_reporter_set_score(watch->failure_reporter, effect->score);
        break;
    case PROTOCOL_EFFECT_REPLY:
        agent_socket_reply(watch->agent_socket, effect);
        break;
    }
}

static void schedule_wakeup(struct watch *watch, uint64_t now_ms, uint64_t wake_ms)
{
    int64_t delay_ms = PROTOCOL_STATE_INTERVAL_MS;

    if (wake_ms != UINT64_MAX)
        delay_ms = (int64_t)(wake_ms - now_ms);
    loop_timer_start(watch->wake_timer, delay_ms > 0 ? delay_ms : 1);
}

/* Requests a write or a message for the changes to the history that none has included so far. */
static void pass_on_requests(struct history *history, struct protocol *machine)
{
    if (history->needs_write)
        protocol_request_write(machine);
    protocol_request_send(machine, history->needs_send);
    history->needs_write = false;
    history->needs_send = PROTOCOL_SEND_PERIODIC;
}

/* These modules follow the effects, because they act on what the server has been told. */
static void update_after_effects(struct watch *watch)
{
    upstream_update(watch->upstream);
    port_filter_update(watch->port_filter);
    replica_port_update(watch->replica_port);
    gate_mode_update(watch->gate_mode);
    drain_update(watch->drain);
    route_publisher_update(watch->route_publisher);
    epoch_store_update(watch->epoch_store);
    disconnected_store_update(watch->disconnected_store);
    membership_update(watch->membership);
    if (early_promotion_is_confirmed(watch->early_promotion))
        protocol_confirm_promotion(machine_of(watch));
    early_promotion_update(watch->early_promotion);
    fencing_monitor_update(watch->fencing_monitor);
    lost_nodes_update(watch->lost_nodes);
}

static void dispatch_event(struct watch *watch, struct protocol_event *event)
{
    struct protocol_effects effects;

    event->now_ms = (uint64_t)clock_ms();
    event->unix_s = (uint64_t)time(nullptr);
    pass_on_requests(&watch->history, machine_of(watch));
    trace_event(event);
    protocol_event(machine_of(watch), event, &effects);
    trace_effects(watch->trace, &effects);

    minority_notify(protocol_vetoes_vip(watch->protocol), &watch->minority_sent_ms);
    history_update(&watch->history, watch->protocol);
    past_names_update(&watch->past_names, watch->protocol, &watch->history, &watch->nodes);
    lag_log_update(&watch->lag_log, watch->protocol);
    if (!watch->proxy_owner) {
        attributes_update_status(watch->attributes);
        failure_reporter_update(watch->failure_reporter);
    }
    decision_log_update(watch->decision_log);

    /* An effect can raise a nested event, whose later wakeup time must not be overwritten. */
    schedule_wakeup(watch, event->now_ms, effects.wake_ms);
    for (size_t i = 0; i < effects.count; i++)
        apply_effect(watch, &effects.effect[i]);

    if (watch->proxy_owner)
        route_publisher_update(watch->route_publisher);
    else
        update_after_effects(watch);
    verdict_publisher_update(watch->verdict_publisher);
}

static void on_wake_timer(void *watch)
{
    watch_signal_event(watch, PROTOCOL_EVENT_WAKE);
}

/* The file is removed, because it applies to only one start of the server. */
static void read_restore_file(struct watch *watch)
{
    cleanup_strlist struct strlist pairs = {};
    const char *paused;
    int64_t paused_ms;

    state_file_read_pairs(watch->context.run_dir, RESTORE_FILE, &pairs);
    paused = strlist_lookup(&pairs, RESTORE_PAUSED_FIELD);
    if (paused && parse_int64(paused, 0, clock_ms(), &paused_ms) == 0)
        history_expect_restore(&watch->history, (uint64_t)paused_ms);
    (void)state_file_write(watch->context.run_dir, RESTORE_FILE, nullptr);
}

static void open_server_modules(struct watch *watch)
{
    read_restore_file(watch);
    watch->commands = commands_open(watch);
    watch->attributes = attributes_open(watch);
    watch->failure_reporter = failure_reporter_open(watch);
    watch->disconnected_store = disconnected_store_open(watch);
    watch->oom_monitor = oom_monitor_open(watch);
    watch->disk_probe = disk_probe_open(watch);
    watch->file_keeper = file_keeper_open(watch);
    watch->witness = witness_open(watch);
    watch->process_monitor = process_monitor_open(watch);
    watch->snapshots = snapshots_open(watch);
    watch->poller = poller_open(watch);
    watch->certificate_monitor = certificate_monitor_open(watch);
    watch->early_promotion = early_promotion_open(watch);
    watch->fencing_monitor = fencing_monitor_open(watch);
    watch->drain = drain_open(watch);
    watch->upstream = upstream_open(watch);
    watch->lost_nodes = lost_nodes_open(watch);
    watch->port_filter = port_filter_open(watch);
    watch->replica_port = replica_port_open(watch);
}

/*
 * Opens all modules. No module raises an event before the loop runs, so all handles are set by the
 * first one.
 */
static int open_modules(void *data)
{
    struct watch *watch = data;
    int rc;

    watch->trace = trace_open(watch);
    rc = watch_config_load(watch);
    if (rc) {
        log_error("redis-watch cannot start: could not read the node list: %s",
                  rc == -EPERM && watch->proxy_owner ? "this is not a proxy node" : strerror(-rc));
        return rc;
    }
    watch->heartbeats = heartbeats_open(watch); /* This adds the session to the configuration. */
    protocol_init(machine_of(watch), &watch->config);
    rc = watch->proxy_owner ? helper_serve_pings(watch->loop, &watch->context)
                            : agent_socket_open(watch, &watch->agent_socket);
    if (rc) {
        log_error("redis-watch cannot start: could not open its socket: %s", strerror(-rc));
        return rc;
    }
    watch->wake_timer = loop_timer_new(watch->loop, on_wake_timer, watch);
    watch->decision_log = decision_log_open(watch);
    watch->node_map = node_map_open(watch);
    watch->helper_group = helper_group_open(watch->loop);
    if (watch->proxy_owner)
        snprintf(watch->server.address, sizeof(watch->server.address), "%s",
                 watch->nodes.node[watch->nodes.local].address);
    else
        open_server_modules(watch);
    watch->membership = membership_open(watch);
    watch->ticks = ticks_open(watch);
    watch->route_publisher = route_publisher_open(watch);
    watch->endpoint_probes = endpoint_probes_open(watch);
    watch->gate_mode = gate_mode_open(watch);
    watch->comparison = comparison_open(watch);
    watch->selfchecks = selfchecks_open(watch);
    if (!watch->proxy_owner)
        watch->config_saves = config_saves_open(watch);
    watch->repair_monitor = repair_monitor_open(watch);
    watch->path_prober = path_prober_open(watch);
    watch->verdict_publisher = verdict_publisher_open(watch);
    watch->report_socket = report_socket_open(watch);
    return watch->proxy_owner ? 0 : epoch_store_open(watch, &watch->epoch_store);
}

int main(int argc, char **argv)
{
    /* This is static because a blocked worker thread may still use it after main() returns. */
    static struct daemon self = {.watch = {.protocol = &self.machine, .dispatch = dispatch_event}};
    struct watch *watch = &self.watch;
    int rc;

    if (!helper_init(argc, argv, "redis", &watch->context))
        return 2;
    if (helper_params_read(&watch->context, redis_param_table, &watch->params) < 0)
        return 1;
    watch->proxy_owner = proxy_watch_owner(&watch->context);
    if (watch->proxy_owner)
        watch->server = (struct redis_server){.context = &watch->context, .params = &watch->params};
    else
        redis_server_open(&watch->server, &watch->context, &watch->params);
    rc = helper_run(&watch->loop, open_modules, watch);
    if (watch->must_restart) {
        /* The restart keeps the process ID, which the agent has recorded. */
        rc = proc_exec(RHA_LIBEXEC_DIR "/redis-watch", argv);
        log_error("redis-watch could not restart: %s", strerror(-rc));
    }
    address_monitor_close(watch->address_monitor);
    return rc ? 1 : 0;
}
