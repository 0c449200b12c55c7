// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Where HAProxy listens: whether clients find it there, and nobody else.
 */
#include "haproxy/haproxy.h"
#include "lib/pacemaker/cib.h"
#include <dirent.h>
#include <errno.h>
#include <string.h>

#define CIB_MS 2000

/* ---- nobody else ---- */

/* A program in a container may have the same path, and other ports. */
static bool is_beside_us(pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/ns/net", (int)pid);

    return file_is_same(path, "/proc/self/ns/net");
}

/* The first process that fits. */
static bool find_process(const struct haproxy_server *server,
                         bool (*fits)(const struct haproxy_server *server, pid_t pid),
                         struct proc_id *id)
{
    const struct dirent *entry;
    DIR *proc = opendir("/proc");
    bool found = false;

    while (proc && !found && (entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10); /* 0: no process */

        found = pid && fits(server, pid) && proc_identify(pid, id) == 0;
    }
    if (proc)
        closedir(proc);
    return found;
}

bool haproxy_is_ours(const struct haproxy_server *server, pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/fd/2", (int)pid);

    return file_is_same(path, server->log_path);
}

bool haproxy_remains(const struct haproxy_server *server, struct proc_id *id)
{
    return find_process(server, haproxy_is_ours, id);
}

/* Only root's: what another user runs can have none of root's ports. */
static bool is_stranger(const struct haproxy_server *server, pid_t pid)
{
    cleanup_strlist struct strlist arguments = {0};
    struct proc_id id;

    return proc_arguments(pid, &arguments) == 0 &&
           strlist_contains(&arguments, server->params->config) &&
           !strlist_contains(&arguments, "-c") && is_beside_us(pid) &&
           proc_identify(pid, &id) == 0 && proc_runs_binary(&id, server->binary) &&
           proc_is_owned_by(&id, 0);
}

char *haproxy_stranger(const struct haproxy_server *server)
{
    cleanup_free char *way = NULL;
    struct proc_id id;

    if (!find_process(server, is_stranger, &id))
        return NULL;
    way = server_stop_command(&id);
    return xasprintf("another HAProxy runs with this configuration, process %d; end it: %s",
                     (int)id.pid, way);
}

/* A listener of all IPv6 addresses takes IPv4 too, unless it was told not to (v6only). */
static bool takes(const struct listener *listener, const char *address)
{
    return str_eq(listener->address, "::") ||
           (str_eq(listener->address, "0.0.0.0") && !strchr(address, ':')) ||
           haproxy_same_host(listener->address, address);
}

/* Only sockets of one user share a port. */
static bool meet(const struct listener *a, const struct listener *b)
{
    return a->port == b->port && a->uid == b->uid && (takes(a, b->address) || takes(b, a->address));
}

static char *sharing_text(struct listener *other)
{
    const struct listeners one = {.count = 1, .listener = other};
    cleanup_free char *way = NULL;
    struct proc_id holder;

    if (listeners_owner(&one, NULL, &holder))
        return xasprintf("port %d belongs to a process that cannot be seen", other->port);
    way = server_stop_command(&holder);
    return xasprintf("port %d belongs to process %d (%s); end it: %s", other->port, (int)holder.pid,
                     holder.exe, way);
}

static bool has(const struct listeners *listeners, const struct listener *listener)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->listener[i].inode == listener->inode)
            return true;
    return false;
}

char *haproxy_shared_port(const struct listeners *before)
{
    struct listeners now;
    char *problem = NULL;

    (void)listeners_read(&now); /* what cannot be read is no reason to refuse a start */
    for (size_t i = 0; i < now.count && !problem; i++)
        for (size_t j = 0; j < before->count && !problem; j++)
            if (!has(before, &now.listener[i]) && has(&now, &before->listener[j]) &&
                meet(&now.listener[i], &before->listener[j]))
                problem = sharing_text(&before->listener[j]);
    listeners_clear(&now);
    return problem;
}

/* ---- clients ---- */

static bool is_left_over(const struct listener *listener, const struct strlist *addresses,
                         struct deadline deadline)
{
    cleanup_strlist struct strlist all = {0};

    return !str_eq(listener->address, "::") && !str_eq(listener->address, "0.0.0.0") &&
           !strlist_contains(addresses, listener->address) &&
           !address_is_local(listener->address) &&
           !cib_values("//primitive//nvpair[@name='ip']", "nvpair", "value", deadline, &all) &&
           !strlist_contains(&all, listener->address);
}

int haproxy_find_clients(const struct haproxy_server *server, char **unreachable, char **left_over)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(CIB_MS));
    cleanup_strlist struct strlist addresses = {0};
    cleanup_listeners struct listeners ours = {0};
    int rc = cib_addresses_of(server->context->instance, false, deadline, &addresses);

    if (!rc)
        rc = listeners_read(&ours);
    listeners_keep(&ours, server->worker);
    for (size_t i = 0; !rc && !*unreachable && i < addresses.count; i++) {
        size_t k = 0;

        while (k < ours.count && !takes(&ours.listener[k], addresses.item[i]))
            k++;
        *unreachable = k < ours.count ? NULL : xstrdup(addresses.item[i]);
    }
    for (size_t i = 0; !rc && addresses.count && !*left_over && i < ours.count; i++)
        if (is_left_over(&ours.listener[i], &addresses, deadline))
            *left_over =
                xasprintf("clients are refused at %s port %d: %s still has %s there; change one of "
                          "them, then set a new reload_token",
                          addresses.item[0], ours.listener[i].port, server->params->config,
                          ours.listener[i].address);
    return rc;
}
