// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The gate gets all other servers regardless of their roles, so that it is ready for a promotion.
 */
#include "watch/gate/settings.h"

#include "common/redis/gate_control.h"
#include "gate/core/barrier.h"
#include "watch/core/node_map.h"

static void add_setting(struct strlist *settings, const char *name, const char *value)
{
    if (value)
        strlist_add(settings, xasprintf("%s=%s", name, value));
}

/*
 * Returns true if the member's last report of a running server still applies. Otherwise any user of
 * that node could listen on the server's port, obtain the password, and confirm writes.
 */
static bool has_running_server(const struct protocol_member *m)
{
    if (!m->in_ring || !m->has_state || m->left)
        return false;
    return m->last.server != MEMBER_SERVER_GONE && m->last.server != MEMBER_SERVER_STOPPED;
}

static void add_replicas(const struct watch *watch, struct strlist *settings)
{
    const struct protocol *p = &watch->protocol;
    size_t others = 0;

    for_each_member (p, m) {
        char host[REDIS_HOST_SIZE];
        int port;

        if (m->id == p->config.self || !node_map_runs_redis(watch->node_map, m))
            continue;
        if (has_running_server(m) && node_map_get_address(watch->node_map, m->id, host, &port) == 0)
            strlist_add(settings, xasprintf(GATE_SETTING_REPLICA "%zu=%s %d", others, host, port));
        others++;
    }
    /* Without the epoch file, absent servers would not be counted. */
    if (p->file.loaded)
        strlist_add(settings,
                    xasprintf(GATE_SETTING_REQUIRED "=%zu", barrier_confirmations(others + 1)));
}

static void add_certificates(const struct watch *watch, struct strlist *settings)
{
    const struct redis_tls_files *files = &watch->server.tls_files;
    struct redis_tls_copies copies = {0};

    redis_tls_copies_read(&watch->context, files, &copies);
    add_setting(settings, GATE_SETTING_AUTHORITIES, copies.authorities);
    /* This is set in any case, so that the password is never sent without TLS. */
    add_setting(settings, GATE_SETTING_IDENTITY, copies.identity ? copies.identity : "");
    add_setting(settings, GATE_SETTING_KEY_PASSWORD, files->key_password);
    redis_tls_copies_clear(&copies);
}

void gate_settings_collect(const struct watch *watch, struct strlist *settings)
{
    const struct redis_endpoint *local = &watch->server.endpoint;

    strlist_add(settings, xasprintf(GATE_SETTING_SERVER "=%s %d", local->host, local->port));
    strlist_add(settings, xasprintf(GATE_SETTING_OWNER "=%u", local->user->uid));
    add_setting(settings, GATE_SETTING_USERNAME, local->username);
    add_setting(settings, GATE_SETTING_PASSWORD, local->password);
    add_replicas(watch, settings);
    if (local->tls)
        add_certificates(watch, settings);
}
