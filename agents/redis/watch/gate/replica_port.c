// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica announces its port when it connects. Its link is therefore closed once, which costs a
 * partial resynchronization.
 */
#include "agents/redis/watch/gate/replica_port.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/redis/conf.h"

#define SETTING "replica-announce-port"
constexpr int RETRY_MS = 5000;

struct replica_port {
    struct watch *watch;
    uint64_t checked_run; /* The process whose setting has been requested, or 0. */
    bool was_gate_only;   /* The parameter at that time. */
    int64_t retry_ms;
    bool must_reconnect;
};

static void on_setting(void *data, const struct redis_reply *reply)
{
    struct replica_port *module = data;
    const struct redis_server *server = &module->watch->server;
    int configured = redis_conf_number(server->conf, SETTING, 0, UINT16_MAX, 0);
    int wanted = server->params->gate_only ? gate_port_of(server) : configured;
    cleanup_free char *value = xasprintf("%d", wanted);
    int64_t running;

    if (reply->rc || reply->elements->count != 2) {
        module->checked_run = 0;
        module->retry_ms = clock_ms() + RETRY_MS;
        return;
    }
    running = parse_leading(reply->elements->item[1], UINT16_MAX);
    /* Without gate_only, any other value than the gate's port is the operator's. */
    if (running == wanted || (!server->params->gate_only && running != gate_port_of(server)))
        return;
    log_notice("setting " SETTING " to %d", wanted);
    commands_config_set(module->watch->commands, SETTING, value);
    module->must_reconnect = true;
}

/* A link that is being established may have announced the previous port, and is waited for. */
static void reconnect_if_linked(struct replica_port *module)
{
    const struct protocol *p = module->watch->protocol;

    if (protocol_is_primary(p))
        module->must_reconnect = false;
    else if (p->server.snapshot.link == MEMBER_LINK_UP)
        module->must_reconnect = commands_send(module->watch->commands, nullptr, nullptr,
                                               COMMAND("CLIENT", "KILL", "TYPE", "master")) != 0;
}

void replica_port_update(struct replica_port *module)
{
    const struct watch *watch = module->watch;
    const struct protocol *p = watch->protocol;
    bool is_checked = module->checked_run == p->server.snapshot.run &&
                      module->was_gate_only == watch->params.gate_only;

    if (!p->server.answered)
        return;
    if (module->must_reconnect)
        reconnect_if_linked(module);
    if (is_checked || clock_ms() < module->retry_ms)
        return;
    if (commands_send(watch->commands, on_setting, module, COMMAND("CONFIG", "GET", SETTING)))
        return;
    module->checked_run = p->server.snapshot.run;
    module->was_gate_only = watch->params.gate_only;
}

struct replica_port *replica_port_open(struct watch *watch)
{
    struct replica_port *module = xcalloc(1, sizeof(*module));

    module->watch = watch;
    return module;
}
