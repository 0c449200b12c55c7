// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connects the protocol's network policies to the endpoint probes, the poller and HAProxy's agent.
 */
#include "watch/clients/reachability.h"

#include "common/state_file.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "watch/clients/endpoint_probes.h"
#include "watch/server/commands.h"
#include <inttypes.h>

#define STATE_FILE_EXPIRY_MS 2000

static void on_probe_round_done(struct watch *watch)
{
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_PROBED,
                                                .connectivity = watch->connectivity});
}

void reachability_start_probe(struct watch *watch)
{
    endpoint_probes_request(watch->endpoint_probes, on_probe_round_done);
}

void reachability_isolate_server(struct watch *watch, uint64_t silent_ms)
{
    log_error("the local primary is isolated: no other node can connect to it and no client is "
              "writing; starting a failover");
    watch->local.last_response_ms = clock_ms() - (int64_t)silent_ms;
    commands_disconnect(watch->commands);
}

void reachability_publish(const struct watch *watch, bool was_unreachable)
{
    cleanup_free char *contents = NULL;
    const char *reason;

    if (!watch->protocol.reachability.outage_ms)
        return;
    if (watch->connectivity.vips_have_no_carrier)
        reason = "this node's interface for clients has no carrier; check the cable";
    else
        reason = "no node can reach the virtual IP on this node; check the network and firewall";
    if (!was_unreachable)
        log_error("%s", reason);
    if (!watch->haproxy_run_dir)
        return;
    contents = xasprintf("%" PRId64 " %s", clock_ms() + STATE_FILE_EXPIRY_MS, reason);
    (void)state_file_write(watch->haproxy_run_dir, UNREACHABLE_FILE, contents);
}
