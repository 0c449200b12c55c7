// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Who listens where, resetting another process's connections, and whether an address is on this
 * node and has a carrier. The kernel's tables name a socket by its inode, and so does /proc/PID/fd:
 * that joins a port to a process. Formats: proc(5), /proc/net/tcp and /proc/net/unix.
 */
#include "lib/process/sockets.h"

#include "lib/base/util.h"
#include "lib/process/child.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <string.h>

#define TCP_LISTEN  0x0a
#define UNIX_ACCEPT 0x10000 /* __SO_ACCEPTCON */
#define AT_ONCE     14600   /* bytes that TCP sends without waiting for an answer (RFC 6928) */

/* --- the kernel's tables --- */

static const char *const tcp_tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};

enum line {
    LINE_LISTENER, /* of a socket that takes connections */
    LINE_OTHER,
    LINE_LAST, /* no more of them come: those of TCP are the first in their table */
};

typedef enum line line_parser(const char *line, struct listener *listener);

static enum line tcp_parse(const char *line, struct listener *listener)
{
    char address[33];
    unsigned port, state;
    uint32_t word[4] = {
        0}; /* the kernel prints 32 bits of an address as a number of this machine */
    int words;

    if (sscanf(line, " %*d: %32[0-9A-F]:%x %*s %x %*s %*s %*s %u %*s %" SCNu64, address, &port,
               &state, &listener->uid, &listener->inode) != 5)
        return LINE_OTHER; /* the heading */
    if (state != TCP_LISTEN)
        return LINE_LAST;
    words = sscanf(address, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &word[0], &word[1],
                   &word[2], &word[3]);
    listener->port = (int)port;
    inet_ntop(words == 4 ? AF_INET6 : AF_INET, word, listener->address, sizeof(listener->address));
    return LINE_LISTENER;
}

static enum line unix_parse(const char *line, struct listener *listener)
{
    unsigned flags;
    int path = 0;

    if (sscanf(line, "%*s %*s %*s %x %*s %*s %" SCNu64 " %n", &flags, &listener->inode, &path) !=
            2 ||
        path == 0 || !(flags & UNIX_ACCEPT))
        return LINE_OTHER;
    snprintf(listener->address, sizeof(listener->address), "%s", line + path);
    return LINE_LISTENER;
}

static int table_read(const char *path, line_parser *parse, struct listeners *listeners)
{
    cleanup_fclose FILE *file = fopen(path, "re");
    cleanup_free char *line = NULL;
    enum line kind = LINE_OTHER;
    size_t size = 0;

    if (!file)
        return errno == ENOENT ? 0 : -errno; /* a kernel without IPv6 */
    while (kind != LINE_LAST && getline(&line, &size, file) >= 0) {
        struct listener found = {0};

        line[strcspn(line, "\n")] = '\0';
        kind = parse(line, &found);
        if (kind != LINE_LISTENER)
            continue;
        listeners->listener =
            reallocarray(listeners->listener, listeners->count + 1, sizeof(found));
        if (!listeners->listener)
            abort();
        listeners->listener[listeners->count++] = found;
    }
    return ferror(file) ? -EIO : 0;
}

int listeners_read(struct listeners *listeners)
{
    int rc;

    *listeners = (struct listeners){0};
    rc = table_read(tcp_tables[0], tcp_parse, listeners);
    return rc ? rc : table_read(tcp_tables[1], tcp_parse, listeners);
}

/* "0: 0100007F:18EB 0100007F:C350 01 TX:RX": its TX if the local port is that one, else 0. What was
 * sent at once counts as delivered: the other side may take 40 ms to acknowledge it. */
static int64_t unsent_parse(const char *line, int port)
{
    unsigned local, unsent;

    if (sscanf(line, " %*d: %*[0-9A-F]:%x %*s %*x %x:", &local, &unsent) != 2 ||
        local != (unsigned)port || unsent <= AT_ONCE)
        return 0;
    return unsent;
}

int64_t port_unsent(int port)
{
    int64_t sum = 0;

    for (size_t i = 0; i < ARRAY_SIZE(tcp_tables); i++) {
        cleanup_fclose FILE *file = fopen(tcp_tables[i], "re");
        cleanup_free char *line = NULL;
        size_t size = 0;

        if (!file && errno != ENOENT)
            return -errno;
        while (file && getline(&line, &size, file) >= 0)
            sum += unsent_parse(line, port);
    }
    return sum;
}

void listeners_clear(struct listeners *listeners)
{
    free(listeners->listener);
    *listeners = (struct listeners){0};
}

/* How well a listener fits an address, as the kernel chooses among several; 0: not at all. */
static int fit(const struct listener *listener, const char *host)
{
    if (str_eq(listener->address, host))
        return 3;
    if (!strchr(host, ':') && str_eq(listener->address, "0.0.0.0"))
        return 2;
    return str_eq(listener->address, "::");
}

/* 0; -ENOENT: nobody listens there; -errno. */
static int listeners_find(const char *unix_path, const char *host, int port,
                          struct listeners *listeners)
{
    char address[INET6_ADDRSTRLEN] = ""; /* as the kernel's tables are read here */
    struct in6_addr number;
    size_t count = 0;
    int rc, family = host && strchr(host, ':') ? AF_INET6 : AF_INET;

    if (host && inet_pton(family, host, &number) == 1)
        inet_ntop(family, &number, address, sizeof(address));
    rc =
        unix_path ? table_read("/proc/net/unix", unix_parse, listeners) : listeners_read(listeners);
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->listener[i];

        if (unix_path ? str_eq(listener->address, unix_path)
                      : listener->port == port && (!*address || fit(listener, address)))
            listeners->listener[count++] = *listener;
    }
    listeners->count = count;
    return rc ? rc : count > 0 ? 0 : -ENOENT;
}

/* --- whose sockets they are --- */

static bool is_one_of(const struct listeners *listeners, uint64_t inode)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->listener[i].inode == inode)
            return true;
    return false;
}

/* Of the socket that a descriptor in /proc/PID/fd is. UINT64_MAX: it is none. The kernel shows 0
 * for a listener that is being closed. */
static uint64_t inode_of(DIR *directory, const struct dirent *entry)
{
    char link[64];
    ssize_t n = readlinkat(dirfd(directory), entry->d_name, link, sizeof(link) - 1);
    uint64_t inode;

    link[n > 0 ? n : 0] = '\0';
    return sscanf(link, "socket:[%" SCNu64 "]", &inode) == 1 ? inode : UINT64_MAX;
}

int listeners_check(const struct listeners *listeners, pid_t pid)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    const struct dirent *entry;
    cleanup_closedir DIR *dir = opendir(directory);

    if (!dir)
        return -errno;
    while ((entry = readdir(dir)))
        if (is_one_of(listeners, inode_of(dir, entry)))
            return 0;
    return -ENOENT;
}

void listeners_keep(struct listeners *listeners, pid_t pid)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    const struct dirent *entry;
    cleanup_closedir DIR *dir = opendir(directory);
    size_t text_own = 0;

    while (dir && text_own < listeners->count && (entry = readdir(dir))) {
        uint64_t inode = inode_of(dir, entry);

        for (size_t i = text_own; i < listeners->count; i++) {
            struct listener one = listeners->listener[i];

            if (one.inode != inode)
                continue;
            listeners->listener[i] = listeners->listener[text_own];
            listeners->listener[text_own++] = one;
        }
    }
    listeners->count = text_own;
}

int listeners_owner(const struct listeners *listeners, const char *binary, struct proc_id *id)
{
    const struct dirent *entry;
    struct proc_id found;
    bool runs_binary = false;
    cleanup_closedir DIR *proc = opendir("/proc");
    int rc = -ESRCH;

    if (!proc)
        return -errno;
    while (!runs_binary && (entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10); /* 0: no process */

        if (pid == 0 || listeners_check(listeners, pid) || proc_identify(pid, &found))
            continue;
        runs_binary = proc_runs_binary(&found, binary);
        if (rc || runs_binary)
            *id = found;
        rc = 0;
    }
    return rc;
}

int listener_check(const char *unix_path, const char *host, int port, pid_t pid)
{
    cleanup_listeners struct listeners listeners = {0};
    int rc = listeners_find(unix_path, host, port, &listeners);

    return rc ? rc : listeners_check(&listeners, pid);
}

int listener_owner(const char *unix_path, const char *host, int port, const char *binary,
                   struct proc_id *id)
{
    cleanup_listeners struct listeners listeners = {0};
    int rc = listeners_find(unix_path, host, port, &listeners);

    return rc ? rc : listeners_owner(&listeners, binary, id);
}

/* --- connections --- */

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

typedef int (*name_fn)(int fd, struct sockaddr *address, socklen_t *size);

/* One end of a connection, as getpeername() or getsockname() has it: 0 or -errno. *port is 0 for a
 * unix socket. */
static int end_of(int fd, name_fn name, char host[INET6_ADDRSTRLEN], int *port)
{
    union address address = {0};
    socklen_t size = sizeof(address);

    if (name(fd, &address.any, &size))
        return -errno;
    if (address.any.sa_family == AF_INET)
        inet_ntop(AF_INET, &address.v4.sin_addr, host, INET6_ADDRSTRLEN);
    else if (address.any.sa_family == AF_INET6)
        inet_ntop(AF_INET6, &address.v6.sin6_addr, host, INET6_ADDRSTRLEN);
    *port = address.any.sa_family == AF_UNIX ? 0 : ntohs(address.v4.sin_port); /* as in v6 */
    return 0;
}

/*
 * The kernel looks that one listener up as it would for a connection (sock_diag(7)). For its table
 * it goes through all sockets, which takes a tenth of a monitor's time. False: it finds none, or
 * cannot be asked.
 */
static bool look_up_user(const char *host, int port, uid_t *uid)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } question = {
        .head = {.nlmsg_len = sizeof(question),
                 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                 .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = strchr(host, ':') ? AF_INET6 : AF_INET,
                 .sdiag_protocol = IPPROTO_TCP,
                 .id = {.idiag_sport = htons((uint16_t)port),
                        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}},
    };
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } answer;
    cleanup_close int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    /* The answer is there when send() returns. */
    if (fd < 0 || inet_pton(question.body.sdiag_family, host, question.body.id.idiag_src) != 1 ||
        send(fd, &question, sizeof(question), 0) < 0 ||
        recv(fd, &answer, sizeof(answer), MSG_DONTWAIT) != sizeof(answer) ||
        answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY)
        return false;
    *uid = answer.body.idiag_uid;
    return true;
}

int listener_user(int fd, uid_t *uid)
{
    cleanup_listeners struct listeners listeners = {0};
    char host[INET6_ADDRSTRLEN] = "";
    int port = 0, best = 0, rc = end_of(fd, getpeername, host, &port);
    socklen_t size = sizeof(struct ucred);
    struct ucred owner;

    if (!rc && !port) {
        rc = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &owner, &size) < 0 ? -errno : 0;
        *uid = rc ? 0 : owner.uid;
        return rc;
    }
    if (!rc && look_up_user(host, port, uid))
        return 0;
    /* A kernel may lack inet_diag, or the listener be bound to a device. For an address of IPv4 the
     * kernel prefers a listener of IPv4. */
    for (size_t table = strchr(host, ':') ? 1 : 0; !rc && !best && table < 2; table++) {
        rc = table_read(tcp_tables[table], tcp_parse, &listeners);
        for (size_t i = 0; i < listeners.count; i++) {
            const struct listener *listener = &listeners.listener[i];
            int fits = listener->port == port ? fit(listener, host) : 0;

            *uid = fits > best ? listener->uid : *uid;
            best = fits > best ? fits : best;
        }
    }
    return rc ? rc : best ? 0 : -ENOENT;
}

static bool is_connected_to(int fd, const char *peer)
{
    char host[INET6_ADDRSTRLEN];
    cleanup_free char *found = NULL;
    int port = 0;

    if (end_of(fd, getpeername, host, &port) || !port)
        return false;
    found = xasprintf("%s:%d", host, port);
    return str_eq(found, peer);
}

/* connect(2): an address of no family dissolves the connection. */
static int dissolve(int fd)
{
    const struct sockaddr nobody = {.sa_family = AF_UNSPEC};

    return connect(fd, &nobody, sizeof(nobody)) ? -errno : 0;
}

int connection_reset(pid_t pid, int fd, const char *peer)
{
    cleanup_close int process = pidfd_of(pid), ours = -1;

    if (process < 0)
        return process;
    ours = pidfd_copy_fd(process, fd);
    if (ours < 0)
        return ours;
    if (!is_connected_to(ours, peer))
        return -ESTALE;
    return dissolve(ours);
}

/* A listener has no other end. */
static bool is_connected_by(int fd, const char *address)
{
    char host[INET6_ADDRSTRLEN];
    int port = 0;

    if (end_of(fd, getpeername, host, &port) || end_of(fd, getsockname, host, &port) || !port)
        return false;
    return str_eq(str_starts(host, "::ffff:") ? host + strlen("::ffff:") : host, address);
}

size_t connections_take(pid_t pid, const char *address, int *taken, size_t most)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_close int process = pidfd_of(pid);
    cleanup_closedir DIR *dir = process < 0 ? NULL : opendir(directory);
    const struct dirent *entry;
    size_t count = 0;

    while (dir && (entry = readdir(dir))) {
        int fd = pidfd_copy_fd(process, (int)strtol(entry->d_name, NULL, 10));

        if (fd >= 0 && !is_connected_by(fd, address))
            close(fd);
        else if (fd >= 0 && count < most)
            taken[count++] = fd;
        else if (fd >= 0)
            connection_abort(fd);
    }
    return count;
}

void connection_abort(int fd)
{
    int yes = 1, no = 0;

    /* Else the kernel sends nothing from an address that it does not have. The other process has
     * that socket too, and must not keep the right. */
    (void)setsockopt(fd, SOL_IP, IP_TRANSPARENT, &yes, sizeof(yes));
    (void)dissolve(fd);
    (void)setsockopt(fd, SOL_IP, IP_TRANSPARENT, &no, sizeof(no));
    close(fd);
}

/* Whether the interface has that address, or with `by_mask` one of the same network. */
static bool interface_has(const struct ifaddrs *one, int family, const uint8_t *address,
                          bool by_mask)
{
    size_t at = family == AF_INET6 ? offsetof(struct sockaddr_in6, sin6_addr)
                                   : offsetof(struct sockaddr_in, sin_addr);
    const uint8_t *own = (const uint8_t *)one->ifa_addr, *mask = (const uint8_t *)one->ifa_netmask;

    if (!own || !mask || one->ifa_addr->sa_family != family)
        return false;
    for (size_t i = 0; i < (family == AF_INET6 ? 16 : 4); i++)
        if ((own[at + i] ^ address[i]) & (by_mask ? mask[at + i] : 0xff))
            return false;
    return true;
}

/* What any such interface has, IFF_... ; -1: there is none. */
static int flags_at(const char *address, bool by_mask)
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET, flags = -1;
    struct ifaddrs *all = NULL;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return flags;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next)
        if (interface_has(one, family, wanted, by_mask))
            flags = (flags < 0 ? 0 : flags) | (int)one->ifa_flags;
    freeifaddrs(all);
    return flags;
}

bool address_is_local(const char *address)
{
    return flags_at(address, false) >= 0;
}

bool address_is_unplugged(const char *address)
{
    int flags = flags_at(address, true);

    return flags >= 0 && !(flags & IFF_RUNNING);
}

bool port_is_open(const char *address, int port)
{
    cleanup_close int fd = fd_tcp_connect(address, port, false);
    socklen_t size = sizeof(int);
    int refused = 1;

    /* Loopback has refused by the time that connect() returns, but says so afterwards. */
    return fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &refused, &size) == 0 && !refused;
}
