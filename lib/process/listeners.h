// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the processes that listen on local TCP ports and Unix sockets, using /proc/net and
 * /proc/PID/fd. Finding an owner scans all processes, which is too expensive for a recurring
 * monitor.
 */
#ifndef RHA_LIB_PROCESS_LISTENERS_H
#define RHA_LIB_PROCESS_LISTENERS_H

#include "lib/process/proc.h"
#include <stddef.h>
#include <stdint.h>
#include <sys/un.h>

/* A listening socket. */
struct listener {
    uint64_t inode;
    unsigned uid; /* Owner of a TCP socket. */
    int port;     /* TCP port, or 0 for a Unix socket. */
    /* Numeric address or socket path. */
    char address[sizeof(((struct sockaddr_un *)0)->sun_path) + 1];
};

struct listeners {
    size_t count;
    struct listener *listener; /* Freed by listeners_clear(). */
};

/*
 * Lists all listening TCP sockets, IPv4 and IPv6. Returns 0 or a negative errno value. The caller
 * must always call listeners_clear().
 */
[[nodiscard]] int listeners_read(struct listeners *listeners);
void listeners_clear(struct listeners *listeners);
#define cleanup_listeners __attribute__((cleanup(listeners_clear)))
/* Returns true if one of the sockets has this inode number. */
bool listeners_contain(const struct listeners *listeners, uint64_t inode);

/*
 * Returns 0 if the process has one of these sockets open, -ENOENT if it does not, or another
 * negative errno value if that is unknown.
 */
[[nodiscard]] int listeners_check(const struct listeners *listeners, pid_t pid);
/* Removes the sockets that the process does not have open, or all of them if that is unknown. */
void listeners_keep(struct listeners *listeners, pid_t pid);
/*
 * Finds a process that has one of these sockets open, preferring one that runs `binary` (which may
 * be NULL). Returns 0, -ESRCH if no such process is visible, or another negative errno value.
 */
[[nodiscard]] int listeners_owner(const struct listeners *listeners, const char *binary,
                                  struct proc_id *id);

/*
 * These work like listeners_check() and listeners_owner() for a single endpoint: `unix_path`, or
 * the TCP port if that is NULL. A numeric `host` selects the sockets that could accept a connection
 * to it, while NULL or a name selects all. They also return -ENOENT if nothing listens there.
 */
[[nodiscard]] int listener_check(const char *unix_path, const char *host, int port, pid_t pid);
[[nodiscard]] int listener_owner(const char *unix_path, const char *host, int port,
                                 const char *binary, struct proc_id *id);

/*
 * Finds the owner of the listening socket that `fd` is connected to. Returns 0, -ENOENT if it is
 * not on this machine, or another negative errno value.
 */
[[nodiscard]] int listener_user(int fd, uid_t *uid);

#endif
