// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the cluster's settings and applies them to the watch. clients/endpoint_probes.c triggers
 * this whenever the CIB has changed.
 */
#include "agents/redis/watch/cluster/settings.h"

#include "agents/redis/watch/cluster/membership.h"
#include "agents/redis/watch/pacemaker/attributes.h"
#include "lib/base/log.h"

int cluster_settings_read(struct cluster_settings *settings, const struct watch *watch,
                          struct deadline deadline)
{
    struct ocf_context context = watch->context;
    cleanup_free char *error = nullptr;

    context.deadline = deadline;
    settings->address[0] = '\0';
    free(steal_pointer(&settings->risk.reason));
    (void)node_address(&context, watch->params.address, settings->address,
                       sizeof(settings->address), &error);
    settings->rc = cluster_risk(context.instance, deadline, &settings->risk);
    return settings->rc;
}

static void update_address(struct watch *watch, const char address[HOST_SIZE])
{
    struct redis_server *server = &watch->server;

    if (!*address || str_eq(address, server->address))
        return;
    /* A server that does not listen on the new address keeps the one that works. */
    if (!watch->proxy_owner &&
        (!server->conf || redis_conf_bind(server->conf, address) != REDIS_BIND_COVERED))
        return;
    log_notice("advertising %s as the new address of this node", address);
    snprintf(server->address, sizeof(server->address), "%s", address);
    if (!watch->proxy_owner)
        (void)redis_save_endpoint(server);
    membership_send_state(watch->membership);
}

void cluster_settings_apply(const struct cluster_settings *settings, struct watch *watch)
{
    watch->has_fencing = settings->risk.is_fenced;
    /* An outdated requires=quorum can end an epoch, but only the scheduler allows a promotion. */
    if (!settings->rc && !watch->proxy_owner) {
        watch->config.requires_quorum = settings->risk.requires_quorum;
        watch_signal_config(watch);
        attributes_set_warning(watch->attributes, WARNING_CLUSTER_SETTINGS, settings->risk.reason);
    }
    update_address(watch, settings->address);
}
