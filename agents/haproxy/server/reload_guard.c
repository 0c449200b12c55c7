// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only what the running HAProxy has is required of the new configuration, so that a reload can
 * repair a broken one in several steps.
 */
#include "agents/haproxy/server/reload_guard.h"

#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/services.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/str.h"
#include "lib/pacemaker/effective.h"

/* Reads the configuration on disk. Returns its backends, which the caller frees. */
static struct backends *read_config(const struct haproxy_server *server,
                                    struct haproxy_sections *sections)
{
    struct backends *backends = backends_load(server->context->run_dir);

    haproxy_config_sections(server->params, sections);
    backends_declare(backends, sections);
    return backends;
}

char *reload_guard_describe(const struct haproxy_server *server)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *backends = read_config(server, &sections);

    return services_describe(&(struct service_config){&sections, backends});
}

static char *compare_with_statistics(const struct haproxy_server *server,
                                     const struct service_config *config)
{
    const char *backend = server->params->backend;
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_free char *reply = nullptr;
    bool had_listener = false, had_backend = false;
    bool is_known =
        haproxy_request(server->socket, "show stat", server->context->deadline, &reply) == 0 &&
        haproxy_stat_read(reply, &stat) == 0;

    for (size_t i = 0; is_known && i < stat.count; i++) {
        const struct haproxy_row *row = &stat.row[i];

        had_listener |= haproxy_row_is_frontend(row);
        had_backend |= haproxy_row_is_server(row) && str_eq(row->field[HAPROXY_PROXY], backend);
    }
    if ((had_listener || !is_known) && !services_have_listener(config))
        return xasprintf("config: \"%s\" has no listener", server->params->config);
    if (backend && (had_backend || !is_known) && !services_have_backend(config, backend))
        return xasprintf("backend: \"%s\" is missing from the new configuration, or has no server",
                         backend);
    return nullptr;
}

/* The CIB is read only if something is missing. If that fails, no resource counts as deleted. */
static char *compare_with_record(const struct haproxy_server *server, const char *loaded,
                                 const struct service_config *config)
{
    cleanup_strlist struct strlist served = {}, existing = {};
    cleanup_free char *problem = nullptr;

    if (!server->context->in_cluster)
        return services_find_loss(loaded, config, nullptr);
    services_list_resources(loaded, &served);
    problem = services_find_loss(loaded, config, &served);
    if (!problem || cib_resources_of("redis", server->context->deadline, &existing) < 0)
        return steal_pointer(&problem);
    return services_find_loss(loaded, config, &existing);
}

char *reload_guard_check(const struct haproxy_server *server)
{
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(server->context->run_dir);
    cleanup_free char *checksum = haproxy_config_checksum(server->params);
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *backends = read_config(server, &sections);
    const struct service_config config = {&sections, backends};
    char *problem;

    if (checksum && str_eq(checksum, instance.checksum))
        return nullptr;
    problem = compare_with_statistics(server, &config);
    if (!problem && instance.services)
        problem = compare_with_record(server, instance.services, &config);
    return problem;
}
