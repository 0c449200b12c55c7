// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Who listens at a TCP port or a unix socket on this machine, as the kernel tells it (/proc/net and
 * /proc/PID/fd). To find an owner, all processes are looked at: too much work for each monitor.
 */
#ifndef RHA_LIB_PROCESS_SOCKETS_H
#define RHA_LIB_PROCESS_SOCKETS_H

#include "lib/process/proc.h"
#include <stddef.h>
#include <stdint.h>
#include <sys/un.h>

/* A socket that takes connections. */
struct listener {
    uint64_t inode;
    unsigned uid;                                                  /* of who opened it; TCP */
    int port;                                                      /* 0: a unix socket */
    char address[sizeof(((struct sockaddr_un *)0)->sun_path) + 1]; /* "0.0.0.0", "::1", a path */
};

struct listeners {
    size_t count;
    struct listener *listener; /* owned by this struct */
};

/*
 * Bytes that the sockets at this local TCP port have not delivered yet, those of a process that has
 * ended included; or -errno. What little is on its way counts as delivered.
 */
int64_t port_unsent(int port);

/* Whether this machine has the address, given as a number, now. */
bool address_is_local(const char *address);
/* There are interfaces in its network, and each has lost its carrier or was switched off. */
bool address_is_unplugged(const char *address);
/* Somebody takes connections there, which must be an address of this machine: known at once. */
bool port_is_open(const char *address, int port);

/* Every TCP socket that takes connections, IPv4 and IPv6. 0 or -errno; listeners_clear in any case.
 */
int listeners_read(struct listeners *listeners);
void listeners_clear(struct listeners *listeners);
#define cleanup_listeners __attribute__((cleanup(listeners_clear)))

/* Whether the process has one of these sockets open: 0; -ENOENT: no; -errno: could not find out. */
int listeners_check(const struct listeners *listeners, pid_t pid);
/* Leaves only those that the process has open: none if that could not be found out. */
void listeners_keep(struct listeners *listeners, pid_t pid);
/*
 * Finds a process that has one of these sockets open; if there are several, one that runs `binary`
 * (may be NULL). 0; -ESRCH: no such process can be seen; -errno.
 */
int listeners_owner(const struct listeners *listeners, const char *binary, struct proc_id *id);

/*
 * The same for who listens at the unix socket `unix_path`, or, where that is NULL, at the TCP port:
 * where a connection to the address `host` would come to, or, if that is NULL or a name, at any.
 * Also -ENOENT: nobody listens there.
 */
int listener_check(const char *unix_path, const char *host, int port, pid_t pid);
int listener_owner(const char *unix_path, const char *host, int port, const char *binary,
                   struct proc_id *id);

/* Whose process listens where `fd`, a connected socket, leads to: 0; -ENOENT: none on this machine;
 * -errno. */
int listener_user(int fd, uid_t *uid);

/*
 * Resets the TCP connection that another process has open as its descriptor `fd`: both ends see
 * that at once. `peer` is the other end, ADDRESS:PORT. 0; -ESTALE: that descriptor is another
 * connection's; -EPERM; -errno.
 */
int connection_reset(pid_t pid, int fd, const char *peer);

/*
 * Takes copies of all TCP connections that a process has by this local address, `most` of them: the
 * others are ended. They last until their copies are closed too, even if the process ends. Returns
 * how many; 0 also if they could not be found out.
 */
size_t connections_take(pid_t pid, const char *address, int *taken, size_t most);
/* Resets such a connection, and closes `fd`. The other end hears of it even if the local address
 * has left this machine. */
void connection_abort(int fd);

#endif
