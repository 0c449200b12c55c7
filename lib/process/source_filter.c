// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The filter is a classic BPF program, as in socket(7). It sees each packet from its TCP header on.
 * Accepted connections inherit it, so it lets everything but a SYN pass at once.
 */
#include "lib/process/source_filter.h"

#include "lib/base/memory.h"
#include "lib/base/str.h"
#include "lib/process/connections.h"
#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <net/if_arp.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>

/* ---- The program ---- */

constexpr uint32_t PASS = UINT32_MAX; /* The number of bytes to keep. */
constexpr uint32_t DROP = 0;
constexpr uint32_t IP_HEADER = (uint32_t)SKF_NET_OFF;
constexpr int IPV6_WORDS = 4;

struct program {
    size_t length; /* This keeps counting when `code` is full. */
    struct sock_filter code[BPF_MAXINSNS];
};

static void add(struct program *program, struct sock_filter instruction)
{
    if (program->length < BPF_MAXINSNS)
        program->code[program->length] = instruction;
    program->length++;
}

static void add_step(struct program *program, uint16_t operation, uint32_t operand)
{
    add(program, (struct sock_filter)BPF_STMT(operation, operand));
}

static void add_skip_unless_equal(struct program *program, uint32_t value, uint8_t skipped)
{
    add(program, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, skipped));
}

static void add_pass_if_equal(struct program *program, uint32_t value)
{
    add_skip_unless_equal(program, value, 1);
    add_step(program, BPF_RET | BPF_K, PASS);
}

static void add_ipv4_sources(struct program *program, const struct strlist *hosts)
{
    struct in_addr address;

    add_step(program, BPF_LD | BPF_W | BPF_ABS, IP_HEADER + offsetof(struct iphdr, saddr));
    for (size_t i = 0; i < hosts->count; i++) {
        if (inet_pton(AF_INET, hosts->item[i], &address) == 1)
            add_pass_if_equal(program, ntohl(address.s_addr));
    }
    add_step(program, BPF_RET | BPF_K, DROP);
}

/* The source is copied once, because the kernel expands each load from the packet a lot. */
static void add_ipv6_sources(struct program *program, const struct strlist *hosts)
{
    struct in6_addr address;

    for (uint32_t word = 0; word < IPV6_WORDS; word++) {
        add_step(program, BPF_LD | BPF_W | BPF_ABS,
                 IP_HEADER + (uint32_t)offsetof(struct ip6_hdr, ip6_src) + 4 * word);
        add_step(program, BPF_ST, word);
    }
    for (size_t i = 0; i < hosts->count; i++) {
        if (inet_pton(AF_INET6, hosts->item[i], &address) != 1)
            continue;
        for (uint32_t word = 0; word < IPV6_WORDS; word++) {
            add_step(program, BPF_LD | BPF_MEM, word);
            add_skip_unless_equal(program, ntohl(address.s6_addr32[word]),
                                  (uint8_t)(2 * (IPV6_WORDS - word) - 1));
        }
        add_step(program, BPF_RET | BPF_K, PASS);
    }
    add_step(program, BPF_RET | BPF_K, DROP);
}

static int build(struct program *program, const struct strlist *hosts)
{
    size_t ipv4_start;

    add_step(program, BPF_LD | BPF_B | BPF_ABS, offsetof(struct tcphdr, th_flags));
    add_step(program, BPF_ALU | BPF_AND | BPF_K, TH_SYN);
    add_pass_if_equal(program, 0);
    add_step(program, BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_HATYPE));
    add_pass_if_equal(program, ARPHRD_LOOPBACK);

    add_step(program, BPF_LD | BPF_B | BPF_ABS, IP_HEADER);
    add_step(program, BPF_ALU | BPF_RSH | BPF_K, 4); /* This leaves the version. */
    add_skip_unless_equal(program, 6, 1);
    add_step(program, BPF_JMP | BPF_JA, 0);
    ipv4_start = program->length;
    add_ipv4_sources(program, hosts);
    program->code[ipv4_start - 1].k = (uint32_t)(program->length - ipv4_start);
    add_ipv6_sources(program, hosts);
    return program->length > BPF_MAXINSNS ? -E2BIG : 0;
}

/* ---- The listeners ---- */

/* Returns true for a TCP listener, and then sets *own. */
static bool is_listener(int fd, struct filtered_port *own)
{
    int listens = 0;

    (void)getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &(socklen_t){sizeof(listens)});
    return listens && socket_get_address(fd, getsockname, own->host, &own->port) == 0 && own->port;
}

/* Another program can have the same port at another address, as HAProxy has at a virtual IP. */
static bool is_filtered(const struct filtered_ports *ports, const struct tcp_connection *connection)
{
    for (size_t i = 0; i < ports->count; i++) {
        const struct filtered_port *own = &ports->item[i];
        const char *any = strchr(connection->local_host, ':') ? "::" : "0.0.0.0";

        if (own->port == connection->local_port &&
            (str_eq(own->host, any) || str_eq(own->host, connection->local_host)))
            return true;
    }
    return false;
}

struct attachment {
    struct sock_fprog program;
    struct filtered_ports *ports;
};

static int attach_if_listener(void *data, int *fd)
{
    struct attachment *attachment = data;
    struct filtered_ports *ports = attachment->ports;
    struct filtered_port own = {};

    if (!is_listener(*fd, &own))
        return 0;
    if (setsockopt(*fd, SOL_SOCKET, SO_ATTACH_FILTER, &attachment->program,
                   sizeof(attachment->program)))
        return -errno;
    if (ports->count == SOURCE_FILTER_PORTS_MAX)
        return -ERANGE;
    ports->item[ports->count++] = own;
    return 0;
}

int source_filter_attach(pid_t pid, const struct strlist *hosts, struct filtered_ports *ports)
{
    cleanup_free struct program *program = xcalloc(1, sizeof(*program));
    int rc = build(program, hosts);
    struct attachment attachment = {{(unsigned short)program->length, program->code}, ports};

    *ports = (struct filtered_ports){};
    if (!rc)
        rc = descriptors_visit(pid, attach_if_listener, &attachment);
    return !rc && !ports->count ? -ENOENT : rc;
}

static int detach_if_listener(void *data, int *fd)
{
    if (!is_listener(*fd, &(struct filtered_port){}) ||
        setsockopt(*fd, SOL_SOCKET, SO_DETACH_FILTER, &(int){}, sizeof(int)) == 0)
        return 0;
    return errno == ENOENT ? 0 : -errno;
}

int source_filter_detach(pid_t pid)
{
    return descriptors_visit(pid, detach_if_listener, nullptr);
}

struct fingerprint {
    uid_t uid;
    uint64_t sum;
};

static void add_listener(void *data, const struct inet_diag_msg *entry)
{
    struct fingerprint *fingerprint = data;

    /* The kernel counts inodes up, so sockets that replace others have a greater sum. */
    if (entry->idiag_uid == fingerprint->uid)
        fingerprint->sum += entry->idiag_inode;
}

uint64_t source_filter_fingerprint(uid_t uid)
{
    struct fingerprint fingerprint = {.uid = uid};

    (void)tcp_sockets_visit(AF_INET, 1U << TCP_LISTEN, 0, add_listener, &fingerprint);
    (void)tcp_sockets_visit(AF_INET6, 1U << TCP_LISTEN, 0, add_listener, &fingerprint);
    return fingerprint.sum;
}

/* ---- Connections from before the filter ---- */

struct sweep {
    const struct strlist *hosts;
    const struct filtered_ports *ports;
    bool has_found;
};

static bool is_admitted(const struct sweep *sweep, const struct tcp_connection *connection)
{
    const char *peer = connection->peer_host;

    if (!is_filtered(sweep->ports, connection))
        return true;
    if (str_eq(peer, connection->local_host) || str_starts(peer, "127."))
        return true;
    return strlist_contains(sweep->hosts, peer);
}

static void abort_unless_admitted(void *data, struct tcp_connection *connection)
{
    struct sweep *sweep = data;

    if (is_admitted(sweep, connection))
        return;
    connection_abort(connection->fd);
    sweep->has_found = true;
}

/* The kernel lists a socket without an inode until it has been accepted. */
static void find_unaccepted(void *data, const struct inet_diag_msg *entry)
{
    struct sweep *sweep = data;
    struct tcp_connection connection = {.local_port = ntohs(entry->id.idiag_sport)};

    inet_ntop(entry->idiag_family, entry->id.idiag_src, connection.local_host, INET6_ADDRSTRLEN);
    inet_ntop(entry->idiag_family, entry->id.idiag_dst, connection.peer_host, INET6_ADDRSTRLEN);
    sweep->has_found |= !entry->idiag_inode && !is_admitted(sweep, &connection);
}

/* The queue comes first, so that a connection cannot be missed while it is being accepted. */
int source_filter_close_others(pid_t pid, const struct strlist *hosts,
                               const struct filtered_ports *ports)
{
    constexpr uint32_t states = 1U << TCP_SYN_RECV | 1U << TCP_ESTABLISHED;
    struct sweep sweep = {.hosts = hosts, .ports = ports};
    int rc = tcp_sockets_visit(AF_INET, states, 0, find_unaccepted, &sweep);

    /* This fails on a kernel without IPv6. */
    (void)tcp_sockets_visit(AF_INET6, states, 0, find_unaccepted, &sweep);
    connections_visit(pid, abort_unless_admitted, &sweep);
    return sweep.has_found ? -EAGAIN : rc;
}
