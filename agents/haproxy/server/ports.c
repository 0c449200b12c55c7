// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks HAProxy's listeners: no other process may share their ports, and they must cover the
 * virtual IPs.
 */
#include "agents/haproxy/server/ports.h"

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/ha/findings/findings.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/interfaces.h"
#include <dirent.h>
#include <string.h>

/* ---- other processes ---- */

/*
 * Returns true if the process is in our network namespace. A process in a container may use the
 * same paths, but it has its own ports.
 */
static bool is_in_our_network_namespace(pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/ns/net", (int)pid);

    return file_is_same(path, "/proc/self/ns/net");
}

/* Lists the processes for which `matches` returns true. The caller frees the member `id`. */
static struct haproxy_processes find_processes(const struct haproxy_server *server,
                                               bool (*matches)(const struct haproxy_server *server,
                                                               pid_t pid))
{
    struct haproxy_processes found = {};
    cleanup_closedir DIR *proc = opendir("/proc");
    const struct dirent *entry;

    while (proc && (entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10); /* This is 0 for other entries. */
        struct proc_id id;

        if (!pid || !matches(server, pid) || proc_identify(pid, &id))
            continue;
        found.id = xreallocarray(found.id, found.count + 1, sizeof(*found.id));
        found.id[found.count++] = id;
    }
    return found;
}

bool haproxy_is_ours(const struct haproxy_server *server, pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/fd/2", (int)pid);

    return file_is_same(path, server->log_path);
}

struct haproxy_processes haproxy_list_processes(const struct haproxy_server *server)
{
    return find_processes(server, haproxy_is_ours);
}

/*
 * Returns true if the process is another HAProxy with the same configuration. Only processes of
 * root are considered, because another user cannot share root's ports.
 */
static bool is_foreign_instance(const struct haproxy_server *server, pid_t pid)
{
    cleanup_strlist struct strlist arguments = {};
    struct proc_id id;

    if (proc_arguments(pid, &arguments) || !strlist_contains(&arguments, server->params->config))
        return false;
    if (strlist_contains(&arguments, "-c")) /* It only validates the configuration. */
        return false;
    if (!is_in_our_network_namespace(pid) || proc_identify(pid, &id))
        return false;
    return proc_runs_binary(&id, server->binary) && proc_is_owned_by(&id, 0);
}

char *haproxy_foreign_instance(const struct haproxy_server *server)
{
    cleanup_free struct proc_id *first = find_processes(server, is_foreign_instance).id;
    cleanup_free char *stop_command = nullptr;

    if (!first)
        return nullptr;
    stop_command = server_stop_command(first);
    return xasprintf("Another HAProxy (PID %d) uses this configuration; stop it with: %s",
                     (int)first->pid, stop_command);
}

/*
 * Returns true if the listener accepts connections to `address`. A listener on the IPv6 wildcard
 * address also accepts IPv4, unless it has the v6only option.
 */
static bool accepts_address(const struct listener *listener, const char *address)
{
    if (str_eq(listener->address, "::"))
        return true;
    if (str_eq(listener->address, "0.0.0.0"))
        return !strchr(address, ':');
    return haproxy_same_host(listener->address, address);
}

static bool listeners_overlap(const struct listener *a, const struct listener *b)
{
    /* The kernel only lets sockets of the same user share a port. */
    if (a->port != b->port || a->uid != b->uid)
        return false;
    return accepts_address(a, b->address) || accepts_address(b, a->address);
}

static char *describe_conflict(const struct haproxy_server *server, struct listener *other)
{
    const struct listeners single = {.count = 1, .listener = other};
    cleanup_free char *stop_command = nullptr;
    struct proc_id owner;

    if (listeners_owner(&single, nullptr, &owner))
        return xasprintf("port %d is in use by a process that could not be identified",
                         other->port);
    if (!proc_runs_binary(&owner, server->binary))
        return xasprintf("port %d is in use by PID %d (%s); expected a free port", other->port,
                         (int)owner.pid, owner.exe);
    stop_command = server_stop_command(&owner);
    return xasprintf("port %d is in use by PID %d (%s); stop it with: %s", other->port,
                     (int)owner.pid, owner.exe, stop_command);
}

char *haproxy_port_owner(const struct haproxy_server *server, int port)
{
    cleanup_listeners struct listeners all = {};

    (void)listeners_read(&all);
    for (size_t i = 0; i < all.count; i++)
        if (all.listener[i].port == port)
            return describe_conflict(server, &all.listener[i]);
    return nullptr;
}

char *haproxy_shared_port(const struct haproxy_server *server, const struct listeners *before)
{
    cleanup_listeners struct listeners now = {}, ours = {};

    if (listeners_read(&now) || listeners_read(&ours))
        return nullptr; /* A failure here must not prevent the start. */
    listeners_keep(&ours, server->worker);
    for (size_t i = 0; i < ours.count; i++) {
        for (size_t j = 0; j < before->count; j++) {
            struct listener *other = &before->listener[j];

            if (listeners_contain(&now, other->inode) &&
                listeners_overlap(&ours.listener[i], other))
                return describe_conflict(server, other);
        }
    }
    return nullptr;
}

/* ---- virtual IPs ---- */

/* Returns true if the listener's address belongs to neither this node nor any resource. */
static bool is_stale_listener(const struct listener *listener, const struct strlist *vips,
                              struct deadline deadline)
{
    cleanup_strlist struct strlist configured = {};
    const char *address = listener->address;

    if (str_eq(address, "::") || str_eq(address, "0.0.0.0"))
        return false;
    if (strlist_contains(vips, address) || address_is_local(address))
        return false;
    if (effective_values("//param[@name='ip']/@value", deadline, &configured))
        return false;
    return !strlist_contains(&configured, address);
}

static bool has_listener_for(const struct listeners *listeners, const char *address)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (accepts_address(&listeners->listener[i], address))
            return true;
    return false;
}

static void list_write_ports(const struct haproxy_server *server, struct strlist *pairs)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_free struct backends *backends = xcalloc(1, sizeof(*backends));

    haproxy_config_sections(server->params, &sections);
    backends_declare(backends, &sections);
    backends_list_ports(backends, &sections, PORTS_FOR_WRITES, pairs);
}

/* Returns true if writes are accepted on all IPv4 addresses, and yet on none of the virtual IPs. */
static bool writes_miss_ipv6(const struct haproxy_server *server, const struct listeners *listeners,
                             const struct strlist *vips)
{
    cleanup_strlist struct strlist write_ports = {};
    bool has_wildcard = false;

    for (size_t i = 0; i < vips->count; i++)
        if (!strchr(vips->item[i], ':'))
            return false;
    list_write_ports(server, &write_ports);
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->listener[i];
        cleanup_free char *port = xasprintf("%d", listener->port);

        if (!strlist_lookup(&write_ports, port))
            continue;
        for (size_t j = 0; j < vips->count; j++)
            if (accepts_address(listener, vips->item[j]))
                return false;
        has_wildcard |= str_eq(listener->address, "0.0.0.0");
    }
    return has_wildcard;
}

int haproxy_check_vips(const struct haproxy_server *server, char **unreachable, char **stale_bind)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(CIB_QUERY_MS));
    cleanup_strlist struct strlist vips = {};
    cleanup_listeners struct listeners ours = {};
    int rc = cib_addresses_on(server->context->node, server->context->instance, deadline, &vips);

    if (rc)
        return rc;
    rc = listeners_read(&ours);
    if (rc || !vips.count)
        return rc;
    listeners_keep(&ours, server->worker);
    if (writes_miss_ipv6(server, &ours, &vips))
        *unreachable = xstrdup(vips.item[0]);
    for (size_t i = 0; i < vips.count && !*unreachable; i++)
        if (!has_listener_for(&ours, vips.item[i]))
            *unreachable = xstrdup(vips.item[i]);
    for (size_t i = 0; i < ours.count && !*stale_bind; i++) {
        const struct listener *listener = &ours.listener[i];
        cleanup_free char *port = xasprintf("%d", listener->port);

        if (is_stale_listener(listener, &vips, deadline))
            *stale_bind = finding_reason(FINDING_HAPROXY_BIND_STALE, "port", port, "address",
                                         listener->address);
    }
    return 0;
}
