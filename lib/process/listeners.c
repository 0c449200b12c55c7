// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Both /proc/net and /proc/PID/fd identify a socket by its inode, which links a port to a process.
 * The formats are described in proc(5).
 */
#include "lib/process/listeners.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

#define UNIX_ACCEPT 0x10000 /* __SO_ACCEPTCON */

/* ---- Socket tables in /proc/net ---- */

enum line {
    LINE_LISTENER, /* A listening socket. */
    LINE_OTHER,
    LINE_LAST, /* No more listeners follow, because the TCP tables list them first. */
};

typedef enum line line_parser(const char *line, struct listener *listener);

static enum line parse_tcp_line(const char *line, struct listener *listener)
{
    char address[33];
    unsigned port, state;
    /* The kernel prints an address as 32-bit numbers in host byte order. */
    uint32_t word[4] = {};
    int words;

    if (sscanf(line, " %*d: %32[0-9A-F]:%x %*s %x %*s %*s %*s %u %*s %" SCNu64, address, &port,
               &state, &listener->uid, &listener->inode) != 5)
        return LINE_OTHER; /* The header line. */
    if (state != TCP_LISTEN)
        return LINE_LAST;
    words = sscanf(address, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &word[0], &word[1],
                   &word[2], &word[3]);
    listener->port = (int)port;
    inet_ntop(words == 4 ? AF_INET6 : AF_INET, word, listener->address, sizeof(listener->address));
    return LINE_LISTENER;
}

static enum line parse_unix_line(const char *line, struct listener *listener)
{
    unsigned flags;
    int path = 0;

    if (sscanf(line, "%*s %*s %*s %x %*s %*s %" SCNu64 " %n", &flags, &listener->inode, &path) != 2)
        return LINE_OTHER;
    if (path == 0 || !(flags & UNIX_ACCEPT))
        return LINE_OTHER;
    snprintf(listener->address, sizeof(listener->address), "%s", line + path);
    return LINE_LISTENER;
}

static int read_table(const char *path, line_parser *parse, struct listeners *listeners)
{
    cleanup_fclose FILE *file = fopen(path, "re");
    cleanup_free char *line = nullptr;
    enum line kind = LINE_OTHER;
    size_t size = 0;

    if (!file)
        return errno == ENOENT ? 0 : -errno; /* The kernel may lack IPv6. */
    while (kind != LINE_LAST && getline(&line, &size, file) >= 0) {
        struct listener found = {};

        line[strcspn(line, "\n")] = '\0';
        kind = parse(line, &found);
        if (kind != LINE_LISTENER)
            continue;
        listeners->listener =
            xreallocarray(listeners->listener, listeners->count + 1, sizeof(found));
        listeners->listener[listeners->count++] = found;
    }
    return ferror(file) ? -EIO : 0;
}

int listeners_read(struct listeners *listeners)
{
    int rc;

    *listeners = (struct listeners){};
    rc = read_table(tcp_tables[0], parse_tcp_line, listeners);
    if (rc)
        return rc;
    return read_table(tcp_tables[1], parse_tcp_line, listeners);
}

void listeners_clear(struct listeners *listeners)
{
    free(listeners->listener);
    *listeners = (struct listeners){};
}

/*
 * Scores how specifically a listener matches an address. The kernel picks the highest score, and 0
 * means no match.
 */
static int match_score(const struct listener *listener, const char *host)
{
    if (str_eq(listener->address, host))
        return 3;
    if (!strchr(host, ':') && str_eq(listener->address, "0.0.0.0"))
        return 2;
    return str_eq(listener->address, "::");
}

/*
 * Returns true if the listener matches the address and port. An empty address matches every
 * listener on the port.
 */
static bool matches_tcp(const struct listener *listener, const char *address, int port)
{
    if (listener->port != port)
        return false;
    return !*address || match_score(listener, address) > 0;
}

/*
 * Lists the sockets that listen at an endpoint. Returns 0, -ENOENT if there are none, or another
 * negative errno value.
 */
static int find_listeners(const char *unix_path, const char *host, int port,
                          struct listeners *listeners)
{
    char address[INET6_ADDRSTRLEN] = ""; /* Canonical form, as in struct listener. */
    struct in6_addr number;
    size_t count = 0;
    int rc, family = host && strchr(host, ':') ? AF_INET6 : AF_INET;

    if (host && inet_pton(family, host, &number) == 1)
        inet_ntop(family, &number, address, sizeof(address));
    rc = unix_path ? read_table("/proc/net/unix", parse_unix_line, listeners)
                   : listeners_read(listeners);
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->listener[i];

        if (unix_path ? str_eq(listener->address, unix_path) : matches_tcp(listener, address, port))
            listeners->listener[count++] = *listener;
    }
    listeners->count = count;
    if (rc)
        return rc;
    return count > 0 ? 0 : -ENOENT;
}

/* ---- Socket owners ---- */

bool listeners_contain(const struct listeners *listeners, uint64_t inode)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->listener[i].inode == inode)
            return true;
    return false;
}

/*
 * Returns the socket inode for an entry of /proc/PID/fd, or UINT64_MAX if it is not a socket. 0
 * cannot serve for that, because the kernel reports it for a listener that is being closed.
 */
static uint64_t socket_inode(DIR *directory, const struct dirent *entry)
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
        if (listeners_contain(listeners, socket_inode(dir, entry)))
            return 0;
    return -ENOENT;
}

void listeners_keep(struct listeners *listeners, pid_t pid)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    const struct dirent *entry;
    cleanup_closedir DIR *dir = opendir(directory);
    size_t kept = 0;

    while (dir && kept < listeners->count && (entry = readdir(dir))) {
        uint64_t inode = socket_inode(dir, entry);

        for (size_t i = kept; i < listeners->count; i++) {
            struct listener candidate = listeners->listener[i];

            if (candidate.inode != inode)
                continue;
            listeners->listener[i] = listeners->listener[kept];
            listeners->listener[kept++] = candidate;
        }
    }
    listeners->count = kept;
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
        /* 0 for entries that are not processes. */
        pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10);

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
    cleanup_listeners struct listeners listeners = {};
    int rc = find_listeners(unix_path, host, port, &listeners);

    if (rc)
        return rc;
    return listeners_check(&listeners, pid);
}

int listener_owner(const char *unix_path, const char *host, int port, const char *binary,
                   struct proc_id *id)
{
    cleanup_listeners struct listeners listeners = {};
    int rc = find_listeners(unix_path, host, port, &listeners);

    if (rc)
        return rc;
    return listeners_owner(&listeners, binary, id);
}

/* ---- The other end of a connection ---- */

/*
 * Finds the owner of a listener through sock_diag(7), which uses the same lookup as an incoming
 * connection. Reading /proc/net/tcp instead walks all sockets, which takes a tenth of a monitor's
 * run time. Returns false if there is no such listener or the query fails.
 */
static bool query_sock_diag(const char *host, int port, uid_t *uid)
{
    struct diag_request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = strchr(host, ':') ? AF_INET6 : AF_INET,
                 .sdiag_protocol = IPPROTO_TCP,
                 .id = {.idiag_sport = htons((uint16_t)port),
                        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}},
    };
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } reply;
    cleanup_close int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return false;
    if (inet_pton(request.body.sdiag_family, host, request.body.id.idiag_src) != 1)
        return false;
    if (send(fd, &request, sizeof(request), 0) < 0)
        return false;
    /* The kernel queues the reply before send() returns. */
    if (recv(fd, &reply, sizeof(reply), MSG_DONTWAIT) != sizeof(reply))
        return false;
    if (reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
        return false;
    *uid = reply.body.idiag_uid;
    return true;
}

/* Finds the owner of a listener in /proc/net. For IPv4, the kernel prefers an IPv4 listener. */
static int find_owner_in_tables(const char *host, int port, uid_t *uid)
{
    cleanup_listeners struct listeners listeners = {};
    int best = 0;

    for (size_t table = strchr(host, ':') ? 1 : 0; table < ARRAY_SIZE(tcp_tables); table++) {
        int rc = read_table(tcp_tables[table], parse_tcp_line, &listeners);

        if (rc)
            return rc;
        for (size_t i = 0; i < listeners.count; i++) {
            const struct listener *listener = &listeners.listener[i];
            int score = listener->port == port ? match_score(listener, host) : 0;

            if (score > best) {
                best = score;
                *uid = listener->uid;
            }
        }
        if (best > 0)
            return 0;
    }
    return -ENOENT;
}

static int get_unix_peer_user(int fd, uid_t *uid)
{
    struct ucred peer;
    socklen_t size = sizeof(peer);

    *uid = 0;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0)
        return -errno;
    *uid = peer.uid;
    return 0;
}

int listener_user(int fd, uid_t *uid)
{
    char host[INET6_ADDRSTRLEN] = "";
    int port = 0;
    int rc = socket_get_address(fd, getpeername, host, &port);

    if (rc)
        return rc;
    if (port == 0)
        return get_unix_peer_user(fd, uid);
    if (query_sock_diag(host, port, uid))
        return 0;
    /* The kernel may lack inet_diag, or the listener may be bound to a device. */
    return find_owner_in_tables(host, port, uid);
}
