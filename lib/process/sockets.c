// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Inspects local sockets and addresses, and resets other processes' connections. Both /proc/net and
 * /proc/PID/fd identify a socket by its inode, which links a port to a process. The formats are
 * described in proc(5).
 */
#include "lib/process/sockets.h"

#include "lib/base/file.h"
#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/process/child.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>
#include <sys/param.h>

#define TCP_FIN_WAIT1 0x04
#define TCP_FIN_WAIT2 0x05
#define TCP_TIME_WAIT 0x06
#define TCP_LAST_ACK  0x09
#define TCP_LISTEN    0x0a
#define TCP_CLOSING   0x0b
constexpr int DUMP_SIZE = 32768;      /* Bytes in the largest part of a netlink dump. */
#define UNIX_ACCEPT 0x10000           /* __SO_ACCEPTCON */
constexpr int INITIAL_WINDOW = 14600; /* Bytes in TCP's initial congestion window (RFC 6928). */

/* ---- Socket tables in /proc/net ---- */

static const char *const tcp_tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};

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

    *listeners = (struct listeners){};
    rc = read_table(tcp_tables[0], parse_tcp_line, listeners);
    if (rc)
        return rc;
    return read_table(tcp_tables[1], parse_tcp_line, listeners);
}

/*
 * Returns how much of a send queue counts as unsent. Data within the initial window counts as
 * delivered, because the peer may delay its acknowledgement by 40 ms.
 */
static int64_t count_unsent(uint32_t queued)
{
    return queued > INITIAL_WINDOW ? queued : 0;
}

/* Sums the send queues in lines such as "0: 0100007F:18EB 0100007F:C350 01 TX:RX". */
static int64_t read_unsent(const char *table, int port)
{
    cleanup_fclose FILE *file = fopen(table, "re");
    cleanup_free char *line = nullptr;
    unsigned local, queued;
    int64_t sum = 0;
    size_t size = 0;

    if (!file)
        return errno == ENOENT ? 0 : -errno;
    while (getline(&line, &size, file) >= 0) {
        if (sscanf(line, " %*d: %*[0-9A-F]:%x %*s %*x %x:", &local, &queued) != 2)
            continue;
        if (local == (unsigned)port)
            sum += count_unsent(queued);
    }
    return sum;
}

struct diag_request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

int tcp_sockets_visit(uint8_t family, uint32_t states, int port, tcp_socket_fn *visit, void *data)
{
    const struct diag_request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        .body = {.sdiag_family = family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .idiag_ext = states == 1U << TCP_LISTEN ? 1U << (INET_DIAG_SKMEMINFO - 1) : 0,
                 .idiag_states = states,
                 .id = {.idiag_sport = htons((uint16_t)port)}},
    };
    struct nlmsghdr replies[DUMP_SIZE / sizeof(struct nlmsghdr)];
    cleanup_close int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    ssize_t left;

    if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    /* The kernel produces each part of the reply during the preceding call. */
    while ((left = recv(fd, replies, sizeof(replies), MSG_DONTWAIT)) > 0) {
        for (struct nlmsghdr *reply = replies; NLMSG_OK(reply, (size_t)left);
             reply = NLMSG_NEXT(reply, left)) {
            /* Both of these messages begin with 0 or a negative errno value. */
            if (reply->nlmsg_type == NLMSG_DONE || reply->nlmsg_type == NLMSG_ERROR)
                return *(const int *)NLMSG_DATA(reply);
            if (reply->nlmsg_type != SOCK_DIAG_BY_FAMILY)
                return -EIO;
            visit(data, NLMSG_DATA(reply));
        }
    }
    return -EIO;
}

static void add_unsent(void *sum, const struct inet_diag_msg *entry)
{
    *(int64_t *)sum += count_unsent(entry->idiag_wqueue);
}

/* Sums the send queues in a tenth of the time of read_unsent(). Returns -1 if the query fails. */
static int64_t query_unsent(uint8_t family, int port)
{
    uint32_t states = ~(1U << TCP_LISTEN | 1U << TCP_TIME_WAIT);
    int64_t sum = 0;

    return tcp_sockets_visit(family, states, port, add_unsent, &sum) ? -1 : sum;
}

int64_t port_unsent(int port)
{
    static const uint8_t families[] = {AF_INET, AF_INET6}; /* In the order of tcp_tables. */
    int64_t sum = 0;

    for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
        int64_t unsent = query_unsent(families[i], port);

        if (unsent < 0) /* The kernel may lack inet_diag. */
            unsent = read_unsent(tcp_tables[i], port);
        if (unsent < 0)
            return unsent;
        sum += unsent;
    }
    return sum;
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

/* ---- Connections ---- */

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

typedef int (*name_fn)(int fd, struct sockaddr *address, socklen_t *size);

/*
 * Gets one address of a socket, using getpeername() or getsockname(). *port is 0 for a Unix socket.
 * Returns 0 or a negative errno value.
 */
static int get_address(int fd, name_fn name, char host[INET6_ADDRSTRLEN], int *port)
{
    union address address = {};
    socklen_t size = sizeof(address);

    if (name(fd, &address.any, &size))
        return -errno;
    if (address.any.sa_family == AF_INET)
        inet_ntop(AF_INET, &address.v4.sin_addr, host, INET6_ADDRSTRLEN);
    else if (address.any.sa_family == AF_INET6)
        inet_ntop(AF_INET6, &address.v6.sin6_addr, host, INET6_ADDRSTRLEN);
    /* sin6_port has the same offset. */
    *port = address.any.sa_family == AF_UNIX ? 0 : ntohs(address.v4.sin_port);
    return 0;
}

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
    int rc = get_address(fd, getpeername, host, &port);

    if (rc)
        return rc;
    if (port == 0)
        return get_unix_peer_user(fd, uid);
    if (query_sock_diag(host, port, uid))
        return 0;
    /* The kernel may lack inet_diag, or the listener may be bound to a device. */
    return find_owner_in_tables(host, port, uid);
}

static bool is_connected_to(int fd, const char *peer)
{
    char host[INET6_ADDRSTRLEN];
    cleanup_free char *found = nullptr;
    int port = 0;

    if (get_address(fd, getpeername, host, &port) || !port)
        return false;
    found = xasprintf("%s:%d", host, port);
    return str_eq(found, peer);
}

/*
 * Resets a TCP connection. Connecting to an AF_UNSPEC address resets the connection; see
 * connect(2).
 */
static int disconnect(int fd)
{
    const struct sockaddr unspecified = {.sa_family = AF_UNSPEC};

    return connect(fd, &unspecified, sizeof(unspecified)) ? -errno : 0;
}

int connection_reset(pid_t pid, int fd, const char *peer)
{
    cleanup_close int process = pidfd_of(pid), copy = -1;

    if (process < 0)
        return process;
    copy = pidfd_copy_fd(process, fd);
    if (copy < 0)
        return copy;
    if (!is_connected_to(copy, peer))
        return -ESTALE;
    return disconnect(copy);
}

int connections_reset(pid_t pid, const char *peer)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_closedir DIR *dir = opendir(directory);
    const struct dirent *entry;

    if (!dir)
        return errno == ENOENT ? 0 : -errno;
    while ((entry = readdir(dir))) {
        int rc = connection_reset(pid, (int)strtol(entry->d_name, nullptr, 10), peer);
        bool is_gone = rc == -ESRCH || rc == -EBADF;

        if (rc && rc != -ESTALE && !is_gone)
            return rc;
    }
    return 0;
}

int connection_local_host(int fd, char host[INET6_ADDRSTRLEN])
{
    int port;

    return get_address(fd, getsockname, host, &port);
}

/* Removes the prefix that an IPv4 address has on a socket that accepts both families. */
static void unmap(char host[INET6_ADDRSTRLEN])
{
    size_t length = strlen("::ffff:");

    if (str_starts(host, "::ffff:"))
        memmove(host, host + length, strlen(host + length) + 1);
}

/* Returns false unless the descriptor is a TCP connection. A listener has no peer. */
static bool describe_connection(struct tcp_connection *connection)
{
    int peer_port = 0;

    if (get_address(connection->fd, getpeername, connection->peer_host, &peer_port) || !peer_port)
        return false;
    if (get_address(connection->fd, getsockname, connection->local_host, &connection->local_port))
        return false;
    unmap(connection->peer_host);
    unmap(connection->local_host);
    return true;
}

void connections_visit(pid_t pid, tcp_connection_fn *visit, void *data)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_close int process = pidfd_of(pid);
    cleanup_closedir DIR *dir = process < 0 ? nullptr : opendir(directory);
    const struct dirent *entry;

    while (dir && (entry = readdir(dir))) {
        struct tcp_connection connection = {
            .fd = pidfd_copy_fd(process, (int)strtol(entry->d_name, nullptr, 10))};

        if (connection.fd >= 0 && describe_connection(&connection))
            visit(data, &connection);
        cleanup_closep(&connection.fd);
    }
}

int64_t connection_idle_ms(int fd)
{
    struct tcp_info info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}))
        return -errno;
    return MIN(info.tcpi_last_data_recv, info.tcpi_last_data_sent);
}

void connection_abort(int fd)
{
    int enabled = 1, disabled = 0;

    /*
     * Without IP_TRANSPARENT, the kernel does not send from an address that is no longer local. The
     * option is cleared again because the other process shares the socket and must not keep this
     * privilege.
     */
    (void)setsockopt(fd, SOL_IP, IP_TRANSPARENT, &enabled, sizeof(enabled));
    (void)disconnect(fd);
    (void)setsockopt(fd, SOL_IP, IP_TRANSPARENT, &disabled, sizeof(disabled));
}

/*
 * Returns true if the interface has this address or, with `by_subnet`, an address in the same
 * subnet.
 */
static bool interface_has(const struct ifaddrs *interface, int family, const uint8_t *address,
                          bool by_subnet)
{
    size_t offset = family == AF_INET6 ? offsetof(struct sockaddr_in6, sin6_addr)
                                       : offsetof(struct sockaddr_in, sin_addr);
    const uint8_t *assigned = (const uint8_t *)interface->ifa_addr,
                  *mask = (const uint8_t *)interface->ifa_netmask;

    if (!assigned || !mask || interface->ifa_addr->sa_family != family)
        return false;
    for (size_t i = 0; i < (family == AF_INET6 ? 16 : 4); i++)
        if ((assigned[offset + i] ^ address[i]) & (by_subnet ? mask[offset + i] : 0xff))
            return false;
    return true;
}

/* Returns the union of the IFF_* flags of all matching interfaces, or -1 if none matches. */
static int interface_flags(const char *address, bool by_subnet)
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET, flags = -1;
    struct ifaddrs *all = nullptr;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return flags;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next)
        if (interface_has(interface, family, wanted, by_subnet))
            flags = (flags < 0 ? 0 : flags) | (int)interface->ifa_flags;
    freeifaddrs(all);
    return flags;
}

bool address_is_local(const char *address)
{
    return interface_flags(address, false) >= 0;
}

bool address_has_no_carrier(const char *address)
{
    int flags = interface_flags(address, true);

    return flags >= 0 && !(flags & IFF_RUNNING);
}

bool address_find_in_subnet(const char *address, const char *const *excluded,
                            char found[INET6_ADDRSTRLEN])
{
    uint8_t wanted[sizeof(struct in6_addr)];
    int family = strchr(address, ':') ? AF_INET6 : AF_INET;
    struct ifaddrs *all = nullptr;
    bool is_found = false;

    if (inet_pton(family, address, wanted) != 1 || getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *interface = all; interface; interface = interface->ifa_next) {
        char host[INET6_ADDRSTRLEN] = "";

        if (!interface_has(interface, family, wanted, true))
            continue;
        if (getnameinfo(interface->ifa_addr, sizeof(union address), host, sizeof(host), nullptr, 0,
                        NI_NUMERICHOST))
            continue;
        /* The kernel lists the oldest IPv4 address first, and the oldest IPv6 address last. */
        if (str_is_one_of(host, excluded) || (is_found && family == AF_INET))
            continue;
        memcpy(found, host, sizeof(host));
        is_found = true;
    }
    freeifaddrs(all);
    return is_found;
}

int address_events_open(void)
{
    const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
                                       .nl_groups =
                                           RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_LINK};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

    if (fd < 0)
        return -errno;
    return bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) ? close_with_errno(fd) : fd;
}

/*
 * Extracts the address from a netlink message. On a point-to-point interface, IFA_ADDRESS is the
 * peer's address and IFA_LOCAL the local one.
 */
static void parse_address(const struct nlmsghdr *message, char address[INET6_ADDRSTRLEN])
{
    const struct ifaddrmsg *header = NLMSG_DATA(message);
    int left = (int)IFA_PAYLOAD(message);

    *address = '\0';
    for (const struct rtattr *attr = IFA_RTA(header); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        bool is_fallback = attr->rta_type == IFA_ADDRESS && !*address;

        if (attr->rta_type == IFA_LOCAL || is_fallback)
            inet_ntop(header->ifa_family, RTA_DATA(attr), address, INET6_ADDRSTRLEN);
    }
}

/* Returns true if the message only renews the lifetime of an address, as DHCP and SLAAC do. */
static bool is_renewal(const struct nlmsghdr *message)
{
    int left = (int)IFA_PAYLOAD(message);

    for (const struct rtattr *attr = IFA_RTA(NLMSG_DATA(message)); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        const struct ifa_cacheinfo *times = RTA_DATA(attr);

        if (attr->rta_type == IFA_CACHEINFO && RTA_PAYLOAD(attr) >= sizeof(*times))
            return times->tstamp != times->cstamp;
    }
    return false;
}

void address_events_read(int fd, address_event_fn *visit, void *data)
{
    alignas(struct nlmsghdr) char bytes[16384];
    ssize_t length = recv(fd, bytes, sizeof(bytes), 0);
    ssize_t left = length < 0 ? 0 : length; /* An error means that messages were dropped. */

    for (const struct nlmsghdr *message = (const struct nlmsghdr *)bytes; NLMSG_OK(message, left);
         message = NLMSG_NEXT(message, left)) {
        bool is_removed = message->nlmsg_type == RTM_DELADDR;
        char address[INET6_ADDRSTRLEN];

        if (!is_removed && (message->nlmsg_type != RTM_NEWADDR || is_renewal(message)))
            continue;
        parse_address(message, address);
        visit(data, address, is_removed);
    }
}

bool port_is_open(const char *address, int port)
{
    cleanup_close int fd = fd_tcp_connect(address, port, false);
    socklen_t size = sizeof(int);
    int error = 1;

    /* A loopback connection is refused before connect() returns, but only SO_ERROR reports it. */
    return fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && !error;
}

/* ---- Probing a port ---- */

static void set_option(int fd, int level, int name, bool value)
{
    (void)setsockopt(fd, level, name, &(int){value}, sizeof(int));
}

/* Returns false unless `host` is a numeric address and `port` is in range. */
static bool make_address(const char *host, int port, union address *address)
{
    int family = strchr(host, ':') ? AF_INET6 : AF_INET;
    void *bytes =
        family == AF_INET6 ? (void *)&address->v6.sin6_addr : (void *)&address->v4.sin_addr;

    *address = (union address){
        .v6 = {.sin6_family = (sa_family_t)family, .sin6_port = htons((uint16_t)port)}};
    return port <= UINT16_MAX && inet_pton(family, host, bytes) == 1;
}

struct port_search {
    union address address;
    int64_t drops;
};

/* Returns the drop counter from the attributes that follow a listener's entry in its message. */
static uint32_t read_drops(const struct inet_diag_msg *entry)
{
    const struct nlmsghdr *message = (const struct nlmsghdr *)entry - 1;
    int left = (int)NLMSG_PAYLOAD(message, sizeof(*entry));

    for (const struct rtattr *attr = (const struct rtattr *)(entry + 1); RTA_OK(attr, left);
         attr = RTA_NEXT(attr, left)) {
        if (attr->rta_type == INET_DIAG_SKMEMINFO &&
            RTA_PAYLOAD(attr) > SK_MEMINFO_DROPS * sizeof(uint32_t))
            return ((const uint32_t *)RTA_DATA(attr))[SK_MEMINFO_DROPS];
    }
    return 0;
}

static void record_listener(void *data, const struct inet_diag_msg *entry)
{
    struct port_search *search = data;
    const union address *wanted = &search->address;
    const uint32_t *bound = entry->id.idiag_src;
    bool is_specific = wanted->any.sa_family == AF_INET
                           ? bound[0] == wanted->v4.sin_addr.s_addr
                           : memcmp(bound, &wanted->v6.sin6_addr, sizeof(in6addr_any)) == 0;

    if (is_specific || memcmp(bound, &in6addr_any, sizeof(in6addr_any)) == 0)
        search->drops = (search->drops < 0 ? 0 : search->drops) + read_drops(entry);
}

int64_t port_drops(const char *address, int port)
{
    struct port_search search = {.drops = -ENOENT};

    if (!make_address(address, port, &search.address))
        return -ENOENT;
    if (search.address.any.sa_family == AF_INET)
        (void)tcp_sockets_visit(AF_INET, 1U << TCP_LISTEN, port, record_listener, &search);
    /* An IPv6 wildcard may accept IPv4 connections too. */
    (void)tcp_sockets_visit(AF_INET6, 1U << TCP_LISTEN, port, record_listener, &search);
    return search.drops;
}

/* The file begins with a line of TCP's counter names, followed by a line of their values. */
int64_t listen_overflows(void)
{
    cleanup_free char *text = nullptr;
    int rc = file_read("/proc/net/netstat", DUMP_SIZE, &text);
    char *values = text, *names = strsep(&values, "\n");

    while (names && values) {
        const char *name = strsep(&names, " "), *value = strsep(&values, " ");

        if (str_eq(name, "ListenOverflows"))
            return strtoll(value, nullptr, 10);
    }
    return rc ? rc : -ENOENT;
}

int port_probe_start(const char *address, int port)
{
    const struct linger reset_on_close = {.l_onoff = 1};
    union address peer;
    int fd;

    if (!make_address(address, port, &peer))
        return -EAFNOSUPPORT;
    fd = socket(peer.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    set_option(fd, IPPROTO_TCP, TCP_QUICKACK, false); /* This delays the handshake's last ACK. */
    if (peer.any.sa_family == AF_INET)
        set_option(fd, SOL_IP, IP_RECVERR, true);
    else
        set_option(fd, SOL_IPV6, IPV6_RECVERR, true);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof(reset_on_close));
    if (connect(fd, &peer.any, sizeof(peer)) < 0 && errno != EINPROGRESS)
        return close_with_errno(fd);
    return fd;
}

int port_probe_finish(int fd)
{
    union address peer;
    int error = 0;

    (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
    if (!error && getpeername(fd, &peer.any, &(socklen_t){sizeof(peer)}) < 0)
        error = EINPROGRESS;
    /* A closed port answers with RST, so an ICMP error is from a firewall. Linux 5.8 queues it. */
    if (error == ECONNREFUSED && recv(fd, nullptr, 0, MSG_ERRQUEUE) >= 0)
        error = EACCES;
    close(fd);
    return -error;
}

/* ---- Destroying closed sockets ---- */

struct destruction {
    const char *address;
    int fd;
    int result; /* The number of destroyed sockets, or a negative errno value. */
};

/* The entry's cookie ensures that a newer socket with the same addresses is not destroyed. */
static int destroy_socket(int fd, const struct inet_diag_msg *entry)
{
    const struct diag_request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = SOCK_DESTROY,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK},
        .body = {.sdiag_family = entry->idiag_family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .id = entry->id},
    };
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } reply;

    if (send(fd, &request, sizeof(request), 0) < 0 ||
        recv(fd, &reply, sizeof(reply), MSG_DONTWAIT) < 0)
        return -errno;
    return reply.body.error;
}

static void destroy_if_delivered(void *data, const struct inet_diag_msg *entry)
{
    struct destruction *destruction = data;
    char host[INET6_ADDRSTRLEN] = "";
    int rc;

    /* A socket with an inode is only half closed, and its process may still receive. */
    if (destruction->result < 0 || entry->idiag_inode || count_unsent(entry->idiag_wqueue) > 0)
        return;
    inet_ntop(entry->idiag_family, entry->id.idiag_src, host, sizeof(host));
    unmap(host);
    if (!str_eq(host, destruction->address))
        return;
    rc = destroy_socket(destruction->fd, entry);
    if (rc == 0)
        destruction->result++;
    else if (rc != -ENOENT) /* The socket may have expired meanwhile. */
        destruction->result = rc;
}

int closed_sockets_destroy(const char *address)
{
    const uint32_t states = 1U << TCP_FIN_WAIT1 | 1U << TCP_FIN_WAIT2 | 1U << TCP_CLOSING |
                            1U << TCP_LAST_ACK | 1U << TCP_TIME_WAIT;
    cleanup_close int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    struct destruction destruction = {.address = address, .fd = fd};
    int rc;

    if (fd < 0)
        return -errno;
    rc = tcp_sockets_visit(AF_INET, states, 0, destroy_if_delivered, &destruction);
    /* The kernel may lack IPv6. */
    (void)tcp_sockets_visit(AF_INET6, states, 0, destroy_if_delivered, &destruction);
    return rc ? rc : destruction.result;
}

/* ---- Sharing a port ---- */

/* The kernel lets sockets with SO_REUSEPORT share a port only if they belong to the same user. */
static int bind_shared(const char *host, int port, bool is_dual_stack)
{
    union address address;
    int fd;

    if (!make_address(host, port, &address))
        return -EINVAL;
    fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, true);
    set_option(fd, SOL_SOCKET, SO_REUSEPORT, true);
    set_option(fd, SOL_IP, IP_FREEBIND, true);
    if (address.any.sa_family == AF_INET6)
        set_option(fd, SOL_IPV6, IPV6_V6ONLY, !is_dual_stack);
    return bind(fd, &address.any, sizeof(address)) ? close_with_errno(fd) : fd;
}

int port_bind_shared(const char *address, int port)
{
    return bind_shared(address, port, false);
}

int port_reserve(int port)
{
    int fd = bind_shared("::", port, true);

    if (fd == -EAFNOSUPPORT)
        fd = bind_shared("0.0.0.0", port, false);
    /* SO_REUSEADDR was needed to bind beside old connections, but would now admit any user. */
    if (fd >= 0)
        set_option(fd, SOL_SOCKET, SO_REUSEADDR, false);
    return fd;
}
