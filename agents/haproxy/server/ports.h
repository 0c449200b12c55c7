// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds HAProxy's processes, and checks their listeners.
 *
 * An HAProxy that was started outside the cluster is never adopted. Ours depends on variables that
 * only the agent sets, and on a stats socket in a directory of root's.
 */
#ifndef RHA_HAPROXY_SERVER_PORTS_H
#define RHA_HAPROXY_SERVER_PORTS_H

#include "agents/haproxy/server/server.h"
#include "lib/process/listeners.h"

/*
 * Checks for a port conflict. HAProxy binds with SO_REUSEPORT, so a port conflict does not fail:
 * the kernel splits the connections between the processes. Returns an exit reason if HAProxy now
 * shares a port with one of the listeners in `before`, or else NULL. The caller frees it.
 */
char *haproxy_shared_port(const struct haproxy_server *server, const struct listeners *before);
/*
 * Returns an exit reason if an HAProxy that we did not start is running with our configuration, or
 * else NULL. The caller frees it.
 */
char *haproxy_foreign_instance(const struct haproxy_server *server);
/*
 * Returns true if the process is a master or worker that we started. Such a process has our log
 * file, which only root can open, as its standard error.
 */
bool haproxy_is_ours(const struct haproxy_server *server, pid_t pid);
struct haproxy_processes {
    size_t count;
    struct proc_id *id;
};
/*
 * Lists the running masters and workers that we started. The caller frees the member `id`. A
 * process that is already exiting may be missing, because /proc no longer shows its standard error.
 */
struct haproxy_processes haproxy_list_processes(const struct haproxy_server *server);
/*
 * Compares the worker's listeners with the virtual IPs that the CIB colocates with this resource.
 * Sets *unreachable to the first VIP without a listener for clients. Sets *stale_bind to an exit
 * reason if HAProxy listens on an address that belongs to neither this node nor any resource, as
 * happens after a VIP is changed.
 *
 * Both must be NULL on entry, and the caller frees them. Returns 0 or -errno.
 */
[[nodiscard]] int haproxy_check_vips(const struct haproxy_server *server, char **unreachable,
                                     char **stale_bind);

/* Returns an exit reason that names who listens on the port, or NULL. The caller frees it. */
char *haproxy_port_owner(const struct haproxy_server *server, int port);

#endif
