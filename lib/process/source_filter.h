// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restricts who can connect to the TCP listeners of another process. The filter belongs to each
 * listening socket, so unlike a firewall rule it cannot be reloaded away, and ends with the
 * process. Connections from the local machine always pass. Any other gets no answer.
 */
#ifndef RHA_LIB_PROCESS_SOURCE_FILTER_H
#define RHA_LIB_PROCESS_SOURCE_FILTER_H

#include "lib/base/strlist.h"
#include <netinet/in.h>
#include <stdint.h>
#include <sys/types.h>

#define SOURCE_FILTER_PORTS_MAX 64

/* The addresses and ports on which a process listens. */
struct filtered_ports {
    size_t count;
    struct filtered_port {
        char host[INET6_ADDRSTRLEN];
        int port;
    } item[SOURCE_FILTER_PORTS_MAX];
};

/*
 * Admits only the numeric addresses in `hosts`, which must be spelled as by inet_ntop(3), and sets
 * *ports. Returns 0, -ENOENT if the process has no TCP listener, -E2BIG or -ENOMEM for too many
 * addresses, -EPERM without CAP_SYS_PTRACE and CAP_NET_ADMIN, or another negative errno value.
 */
[[nodiscard]] int source_filter_attach(pid_t pid, const struct strlist *hosts,
                                       struct filtered_ports *ports);

/* Admits everybody again. Returns 0 or a negative errno value. */
[[nodiscard]] int source_filter_detach(pid_t pid);

/*
 * Resets the connections that the filter would not have admitted. Returns 0 if there was none, or a
 * negative errno value. That is -EAGAIN if there were some. The call must then be repeated, because
 * a connection cannot be reset before the process has accepted it.
 */
[[nodiscard]] int source_filter_close_others(pid_t pid, const struct strlist *hosts,
                                             const struct filtered_ports *ports);

/* Returns a number that changes when a user opens or closes a TCP listener. This is cheap. */
uint64_t source_filter_fingerprint(uid_t uid);

#endif
