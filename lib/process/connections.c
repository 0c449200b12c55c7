// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An open connection is reached through a duplicate of its descriptor, and a closed one through
 * sock_diag(7).
 */
#include "lib/process/connections.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/process/child.h"
#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/param.h>

constexpr int INITIAL_WINDOW = 14600; /* Bytes in TCP's initial congestion window (RFC 6928). */

/* ---- Open connections ---- */

static bool is_connected_to(int fd, const char *peer)
{
    char host[INET6_ADDRSTRLEN];
    cleanup_free char *found = nullptr;
    int port = 0;

    if (socket_get_address(fd, getpeername, host, &port) || !port)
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

int connection_copy(pid_t pid, int fd, const char *peer)
{
    cleanup_close int process = pidfd_of(pid);
    int copy = process < 0 ? process : pidfd_copy_fd(process, fd);

    if (copy < 0 || is_connected_to(copy, peer))
        return copy;
    close(copy);
    return -ESTALE;
}

int connection_reset(pid_t pid, int fd, const char *peer)
{
    cleanup_close int copy = connection_copy(pid, fd, peer);

    return copy < 0 ? copy : disconnect(copy);
}

int connections_reset(pid_t pid, const char *peer)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_closedir DIR *dir = opendir(directory);
    const struct dirent *entry;

    if (!dir)
        return errno == ENOENT ? 0 : -errno;
    while ((entry = readdir(dir))) {
        int fd = (int)parse_leading(entry->d_name, INT32_MAX);
        int rc = fd < 0 ? 0 : connection_reset(pid, fd, peer);
        bool is_gone = rc == -ESRCH || rc == -EBADF;

        if (rc && rc != -ESTALE && !is_gone)
            return rc;
    }
    return 0;
}

int connection_local_host(int fd, char host[INET6_ADDRSTRLEN])
{
    int port;

    return socket_get_address(fd, getsockname, host, &port);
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

    if (socket_get_address(connection->fd, getpeername, connection->peer_host, &peer_port) ||
        !peer_port)
        return false;
    if (socket_get_address(connection->fd, getsockname, connection->local_host,
                           &connection->local_port))
        return false;
    unmap(connection->peer_host);
    unmap(connection->local_host);
    return true;
}

int descriptors_visit(pid_t pid, descriptor_fn *visit, void *data)
{
    cleanup_free char *directory = xasprintf("/proc/%d/fd", (int)pid);
    cleanup_close int process = pidfd_of(pid);
    cleanup_closedir DIR *dir = process < 0 ? nullptr : opendir(directory);
    const struct dirent *entry;

    if (!dir)
        return process < 0 ? process : -errno;
    while ((entry = readdir(dir))) {
        int number = (int)parse_leading(entry->d_name, INT32_MAX);
        cleanup_close int fd = number < 0 ? -EBADF : pidfd_copy_fd(process, number);
        int rc = fd < 0 ? fd : visit(data, &fd);

        if (rc && rc != -EBADF) /* The process may have closed the descriptor meanwhile. */
            return rc;
    }
    return 0;
}

struct connection_visitor {
    tcp_connection_fn *visit;
    void *data;
};

static int visit_if_connection(void *data, int *fd)
{
    const struct connection_visitor *visitor = data;
    struct tcp_connection connection = {.fd = *fd};

    if (describe_connection(&connection))
        visitor->visit(visitor->data, &connection);
    *fd = connection.fd;
    return 0;
}

void connections_visit(pid_t pid, tcp_connection_fn *visit, void *data)
{
    (void)descriptors_visit(pid, visit_if_connection, &(struct connection_visitor){visit, data});
}

int64_t connection_idle_ms(int fd)
{
    struct tcp_info info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}))
        return -errno;
    return MIN(info.tcpi_last_data_recv, info.tcpi_last_data_sent);
}

/* The kernel also sets both times when the connection is established. */
int64_t connection_minimum_age_ms(int fd)
{
    struct tcp_info info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}))
        return 0;
    return MAX(info.tcpi_last_data_recv, info.tcpi_last_data_sent);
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

/* ---- Unsent data ---- */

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

static void add_unaccepted(void *sum, const struct inet_diag_msg *entry)
{
    *(size_t *)sum += entry->idiag_rqueue;
}

size_t port_unaccepted(int port)
{
    size_t sum = 0;

    (void)tcp_sockets_visit(AF_INET, 1U << TCP_LISTEN, port, add_unaccepted, &sum);
    (void)tcp_sockets_visit(AF_INET6, 1U << TCP_LISTEN, port, add_unaccepted, &sum);
    return sum;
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
