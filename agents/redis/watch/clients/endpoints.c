// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the client endpoints. Their addresses come only from the CIB, which is trusted, and never
 * from messages of other nodes.
 */
#include "agents/redis/watch/clients/endpoints.h"

#include "config.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/listeners.h"
#include <errno.h>
#include <glob.h>
#include <string.h>

constexpr int DISCOVERY_TIMEOUT_MS = 10000;

/* How well an HAProxy resource matches this Redis resource, in ascending order. */
enum haproxy_match {
    HAPROXY_UNRELATED,
    HAPROXY_RUNNING_UNASSIGNED, /* It is running and has not identified any Redis resource. */
    HAPROXY_STOPPED_ASSIGNED,   /* haproxy-watch has recorded that it serves this resource. */
    HAPROXY_RUNNING_ASSIGNED,
};

bool endpoint_is_other_service(const struct endpoint *endpoint)
{
    return endpoint->probe.error == EPROTO && !endpoint->probe.last_success_s &&
           !endpoint->is_generated;
}

bool endpoint_is_proven(const struct endpoint *endpoint)
{
    return endpoint->is_direct || endpoint->is_generated || endpoint->probe.last_success_s;
}

static void endpoint_list_add(struct endpoint_list *list, const char *host, int port,
                              bool is_direct)
{
    struct endpoint *endpoint = &list->endpoint[list->count++];

    *endpoint = (struct endpoint){.is_direct = is_direct, .probe.port = port};
    endpoint->probe.use = is_direct ? REPORT_PORT_WRITES : REPORT_PORT_UNKNOWN;
    snprintf(endpoint->probe.host, sizeof(endpoint->probe.host), "%.63s", host);
}

const struct endpoint *endpoint_list_find(const struct endpoint_list *list,
                                          const struct report_endpoint_probe *probe)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct endpoint *endpoint = &list->endpoint[i];

        if (str_eq(endpoint->probe.host, probe->host) && endpoint->probe.port == probe->port)
            return endpoint;
    }
    return nullptr;
}

static void add_client_endpoints(struct endpoint_list *list, const struct strlist *addresses,
                                 int port, bool is_direct)
{
    for (size_t i = 0; i < addresses->count && list->count < CLIENT_ENDPOINTS_MAX; i++)
        endpoint_list_add(list, addresses->item[i], port, is_direct);
}

static bool has_word(const char *text, const char *word)
{
    cleanup_strlist struct strlist words = {};

    strlist_split(text ? text : "", &words);
    return strlist_contains(&words, word);
}

static enum haproxy_match match_haproxy(const char *served, const char *resource, bool is_running)
{
    if (has_word(served, resource))
        return is_running ? HAPROXY_RUNNING_ASSIGNED : HAPROXY_STOPPED_ASSIGNED;
    if (!served && is_running)
        return HAPROXY_RUNNING_UNASSIGNED;
    return HAPROXY_UNRELATED;
}

/* Finds the best matching HAProxy on this node. The pid of *master is 0 unless it is running. */
static void find_haproxy(const char *resource, char id[REPORT_NAME_SIZE], struct proc_id *master)
{
    enum haproxy_match best = HAPROXY_UNRELATED;
    glob_t directories = {};

    (void)glob(HAPROXY_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        const struct ocf_context haproxy = {.run_dir = directories.gl_pathv[i]};
        cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics =
            haproxy_diagnostics_read(haproxy.run_dir);
        struct proc_id process;
        bool is_running = server_recorded(&haproxy, &process) == PROC_ALIVE;
        enum haproxy_match match = match_haproxy(diagnostics.resources, resource, is_running);

        if (match <= best)
            continue;
        best = match;
        *master = is_running ? process : (struct proc_id){};
        snprintf(id, REPORT_NAME_SIZE, "%s", haproxy.run_dir + strlen(HAPROXY_RUN_DIRS));
    }
    globfree(&directories);
}

/* Just after a start, only the ports show a resource from which no route has arrived yet. */
static bool serves_others(const struct haproxy_diagnostics *diagnostics, const char *resource)
{
    cleanup_strlist struct strlist pairs = {};

    strlist_split(diagnostics->ports ? diagnostics->ports : "", &pairs);
    for (size_t i = 0; i < pairs.count; i++) {
        const char *equals = strchr(pairs.item[i], '=');

        if (equals && !str_eq(equals + 1, resource))
            return true;
    }
    return diagnostics->resources && strchr(diagnostics->resources, ' ');
}

static enum report_port_use port_use(const struct haproxy_diagnostics *diagnostics,
                                     const char *pair)
{
    if (has_word(diagnostics->write_ports, pair))
        return REPORT_PORT_WRITES;
    return has_word(diagnostics->read_ports, pair) ? REPORT_PORT_READS : REPORT_PORT_UNKNOWN;
}

/*
 * Adds each port on which HAProxy's newest worker listens. The ports are the same on all nodes. If
 * it serves several Redis resources, a response would not show which of them a port leads to.
 */
static void add_haproxy_endpoints(struct endpoint_list *list, const struct strlist *addresses,
                                  pid_t master, const struct haproxy_diagnostics *diagnostics,
                                  const char *resource)
{
    cleanup_listeners struct listeners listeners = {};
    bool is_shared = serves_others(diagnostics, resource);
    pid_t workers[HAPROXY_WORKERS_MAX];
    size_t count = proc_children(master, workers, ARRAY_SIZE(workers));

    if (!count || listeners_read(&listeners))
        return;
    listeners_keep(&listeners, workers[count - 1]);
    for (size_t i = 0; i < listeners.count; i++) {
        int port = listeners.listener[i].port;
        cleanup_free char *pair = xasprintf("%d=%s", port, resource);
        bool is_generated = has_word(diagnostics->ports, pair);
        size_t first = list->count;

        if (is_generated || !is_shared)
            add_client_endpoints(list, addresses, port, false);
        for (size_t added = first; added < list->count; added++) {
            list->endpoint[added].is_generated = is_generated;
            list->endpoint[added].probe.use = port_use(diagnostics, pair);
        }
    }
}

static void discover_haproxy(struct endpoint_discovery *discovery, const char *resource,
                             pid_t master)
{
    struct endpoint_list *found = &discovery->found;
    cleanup_free char *run_dir = xasprintf(HAPROXY_RUN_DIRS "%s", found->haproxy);
    cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics =
        haproxy_diagnostics_read(run_dir);
    cleanup_strlist struct strlist own = {};

    found->is_balanced =
        diagnostics.has_readiness && !found->count && !discovery->haproxy_vips.count;
    found->readiness_port = diagnostics.readiness_port;
    strlist_add(&own, xstrdup(discovery->own_address));
    if (found->is_balanced || discovery->haproxy_vips.count)
        add_haproxy_endpoints(found, found->is_balanced ? &own : &discovery->haproxy_vips, master,
                              &diagnostics, resource);
}

void endpoint_discovery_prepare(struct endpoint_discovery *discovery, const struct watch *watch)
{
    discovery->redis_port = watch->server.port;
    memcpy(discovery->own_address, watch->server.address, sizeof(discovery->own_address));
    discovery->vips.config = watch->server.config;
    discovery->vips.privileges = watch->server.privileges;
    discovery->vips.server = watch->local.process.pid;
}

int endpoint_discovery_run(struct endpoint_discovery *discovery, const struct watch *watch)
{
    struct deadline deadline = deadline_in(DISCOVERY_TIMEOUT_MS);
    struct endpoint_list *found = &discovery->found;
    struct proc_id master = {};
    char haproxy[REPORT_NAME_SIZE] = "";
    int64_t cib_stamp = cib_change_stamp();
    int rc = 0;

    find_haproxy(watch->context.instance, haproxy, &master);
    if (cib_stamp != found->cib_stamp || !str_eq(haproxy, found->haproxy)) {
        int settings_rc = cluster_settings_read(&discovery->settings, watch, deadline);

        strlist_clear(&discovery->haproxy_vips);
        if (!watch->proxy_owner)
            rc = vip_list_query(&discovery->vips, watch->context.instance, deadline);
        if (!rc && *haproxy)
            rc = cib_addresses_of(haproxy, false, deadline, &discovery->haproxy_vips);
        found->cib_stamp = rc || settings_rc ? -1 : cib_stamp;
        memcpy(found->haproxy, haproxy, sizeof(haproxy));
    }

    found->count = 0;
    vip_list_classify(&discovery->vips);
    add_client_endpoints(found, &discovery->vips.configured, discovery->redis_port, true);
    for (size_t i = 0; i < found->count; i++)
        found->endpoint[i].may_bind = true;
    add_client_endpoints(found, &discovery->vips.covered, discovery->redis_port, true);
    found->is_balanced = false;
    if (master.pid)
        discover_haproxy(discovery, watch->context.instance, master.pid);
    return rc;
}
