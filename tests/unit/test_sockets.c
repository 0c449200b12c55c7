// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests finding the listener on a port or Unix socket, and resetting another process's connection.
 */
#include "lib/process/connections.h"
#include "lib/process/listeners.h"
#include "lib/process/ports.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/socket.h"
#include "server_run.h"

/* Listens on a free port of an IPv4 or IPv6 address. */
static int tcp_listen(bool is_v6, int port)
{
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(is_v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    six.sin6_addr = in6addr_loopback;
    four.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(is_v6 ? bind(fd, (struct sockaddr *)&six, sizeof(six))
                           : bind(fd, (struct sockaddr *)&four, sizeof(four)),
                     0);
    assert_int_equal(listen(fd, 1), 0);
    return fd;
}

static void assert_owned_by_this_process(const char *unix_path, int port)
{
    struct proc_id id;

    assert_int_equal(listener_check(unix_path, nullptr, port, getpid()), 0);
    assert_int_equal(listener_check(unix_path, nullptr, port, getppid()), -ENOENT);
    assert_int_equal(listener_owner(unix_path, nullptr, port, "/proc/self/exe", &id), 0);
    assert_int_equal(id.pid, getpid());
}

static void tcp_listener_is_found(void **state)
{
    for (int is_v6 = 0; is_v6 <= 1; is_v6++) {
        const char *address = is_v6 ? "::1" : "127.0.0.1";
        int port = port_free();
        cleanup_close int fd = tcp_listen(is_v6, port);
        struct listeners all;
        bool found = false;

        assert_true(fd >= 0);
        assert_owned_by_this_process(nullptr, port);
        assert_true(port_is_open(address, port));
        assert_int_equal(listener_check(nullptr, address, port, getpid()), 0);
        assert_int_equal(listener_check(nullptr, "192.0.2.1", port, getpid()), -ENOENT);
        assert_int_equal(listeners_read(&all), 0);
        for (size_t i = 0; i < all.count; i++)
            found |= all.listener[i].port == port && str_eq(all.listener[i].address, address);
        assert_true(found);
        listeners_keep(&all, getpid());
        assert_int_equal(all.count, 1);
        assert_int_equal(all.listener[0].port, port);
        listeners_keep(&all, getppid());
        assert_int_equal(all.count, 0);
        listeners_clear(&all);
    }
}

static void unix_listener_is_found(void **state)
{
    cleanup_free char *path = scratch_path("with a blank.sock");
    cleanup_close int fd = unix_listen(path);

    assert_true(fd >= 0);
    assert_owned_by_this_process(path, 0);
}

static void missing_listener_is_reported(void **state)
{
    cleanup_free char *path = scratch_path("none.sock");
    struct proc_id id;

    assert_int_equal(listener_owner(nullptr, nullptr, port_free(), nullptr, &id), -ENOENT);
    assert_false(port_is_open("127.0.0.1", port_free()));
    assert_int_equal(listener_owner(nullptr, nullptr, 0, nullptr, &id), -ENOENT);
    assert_int_equal(listener_owner(path, nullptr, 0, nullptr, &id), -ENOENT);
    assert_int_equal(listener_check(nullptr, nullptr, port_free(), getpid()), -ENOENT);
}

/*
 * The kernel keeps delivering queued data after the process has exited, as it does here after
 * close().
 */
static void unsent_bytes_are_counted_until_delivered(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int port = port_free(), few = 4096;
    cleanup_close int fd = tcp_listen(false, port);
    cleanup_close int reader = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    static char bytes[1 << 16];
    int writer;

    address.sin_port = htons((uint16_t)port);
    assert_int_equal(setsockopt(reader, SOL_SOCKET, SO_RCVBUF, &few, sizeof(few)), 0);
    assert_int_equal(connect(reader, (struct sockaddr *)&address, sizeof(address)), 0);
    wait_for(port_unaccepted(port) == 1);
    writer = accept(fd, nullptr, nullptr);
    assert_true(writer >= 0);
    assert_int_equal(port_unaccepted(port), 0);
    assert_true(port_unsent(port) == 0);
    while (send(writer, bytes, sizeof(bytes), MSG_DONTWAIT) > 0)
        ;
    assert_true(port_unsent(port) > 0);
    close(writer);
    assert_true(port_unsent(port) > 0);
    while (read(reader, bytes, sizeof(bytes)) > 0)
        ;
    wait_for(port_unsent(port) == 0);
}

/* Any user can listen on the same port at a different address. */
static void owner_of_the_matching_address_is_reported(void **state)
{
    const struct privileges nobody = {.uid = 65534, .gid = 65534};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f000002)};
    int port = port_free();
    cleanup_close int ours = tcp_listen(false, port), theirs = -1, accepted = -1;
    cleanup_close int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct privileges before;
    uid_t uid = 1;

    address.sin_port = htons((uint16_t)port);
    before = privileges_assume(&nobody);
    theirs = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    privileges_restore(&before);
    assert_int_equal(bind(theirs, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(theirs, 1), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listener_user(client, &uid), 0);
    assert_int_equal(uid, geteuid());
    accepted = accept(ours, nullptr, nullptr);
    close(ours);
    ours = -1;
    assert_int_equal(listener_user(client, &uid), -ENOENT);
}

/*
 * This covers the IPv4 wildcard, the dual-stack wildcard, and a socket bound to a device. The last
 * one is found only in /proc/net.
 */
static void owner_of_a_wildcard_listener_is_reported(void **state)
{
    const struct privileges nobody = {.uid = 65534, .gid = 65534};

    for (int kind = 0; kind < 3; kind++) {
        uint16_t port = htons((uint16_t)port_free());
        struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = port};
        struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = port};
        struct privileges before = privileges_assume(&nobody);
        cleanup_close int theirs = socket(kind == 1 ? AF_INET6 : AF_INET, SOCK_STREAM, 0);
        cleanup_close int client = socket(AF_INET, SOCK_STREAM, 0);
        uid_t uid = 1;

        privileges_restore(&before);
        if (kind == 2)
            assert_int_equal(setsockopt(theirs, SOL_SOCKET, SO_BINDTODEVICE, "lo", 3), 0);
        assert_int_equal(kind == 1 ? bind(theirs, (struct sockaddr *)&six, sizeof(six))
                                   : bind(theirs, (struct sockaddr *)&four, sizeof(four)),
                         0);
        assert_int_equal(listen(theirs, 1), 0);
        four.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        assert_int_equal(connect(client, (struct sockaddr *)&four, sizeof(four)), 0);
        assert_int_equal(listener_user(client, &uid), 0);
        assert_int_equal(uid, geteuid() ? geteuid() : nobody.uid);
    }
}

/* This process plays both roles, so that the sanitizers cover everything. */
static void connection_is_reset_on_both_sides(void **state)
{
    int port = port_free(), rc;
    cleanup_close int listener = tcp_listen(false, port);
    cleanup_close int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), server = -1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    socklen_t size = sizeof(address);
    cleanup_free char *peer = nullptr;
    char byte;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    server = accept(listener, (struct sockaddr *)&address, &size);
    peer = xasprintf("127.0.0.1:%d", ntohs(address.sin_port));

    rc = connection_reset(getpid(), server, "127.0.0.1:1");
    if (rc == -ENOSYS) { /* valgrind lacks pidfd_getfd, and then nothing is reset. */
        assert_int_equal(write(client, "x", 1), 1);
        assert_int_equal(read(server, &byte, 1), 1);
        return;
    }
    assert_int_equal(rc, -ESTALE);
    assert_int_equal(connection_reset(getpid(), listener, peer), -ESTALE);
    assert_int_equal(connection_reset(getpid(), 9999, peer), -EBADF);
    assert_int_equal(connection_reset(getpid(), server, peer), 0);
    assert_true(recv(client, &byte, 1, 0) < 0 && errno == ECONNRESET);
    assert_true(recv(server, &byte, 1, 0) < 0 && errno == ECONNRESET);
}

static int bound_port(int fd)
{
    struct sockaddr_in address = {};

    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &(socklen_t){sizeof(address)}),
                     0);
    return ntohs(address.sin_port);
}

static int probe_loopback(int port)
{
    int fd = port_probe_start("127.0.0.1", port);

    if (fd < 0)
        return fd;
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, 10000), 1);
    return port_probe_finish(fd);
}

static void probe_does_not_reach_the_program(void **state)
{
    int fd = tcp_listen(false, 0), port = bound_port(fd);

    assert_int_equal(probe_loopback(port), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0), 0);
    close(fd);
    assert_int_equal(probe_loopback(port), -ECONNREFUSED);
}

static void full_accept_queue_is_recognized(void **state)
{
    int fd = tcp_listen(false, 0), port = bound_port(fd);
    int64_t overflows = listen_overflows();
    cleanup_close int client = -1;

    assert_int_equal(listen(fd, 0), 0);
    assert_int_equal(port_drops("127.0.0.1", port), 0);
    client = fd_tcp_connect("127.0.0.1", port, false);
    assert_true(client >= 0);
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 10000), 1);
    assert_int_equal(port_probe_finish(port_probe_start("127.0.0.1", port)), -EINPROGRESS);
    assert_true(port_drops("127.0.0.1", port) > 0);
    assert_true(listen_overflows() > overflows);
    close(fd);
    assert_int_equal(port_drops("127.0.0.1", port), -ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tcp_listener_is_found),
        cmocka_unit_test(unix_listener_is_found),
        cmocka_unit_test(missing_listener_is_reported),
        cmocka_unit_test(unsent_bytes_are_counted_until_delivered),
        cmocka_unit_test(owner_of_the_matching_address_is_reported),
        cmocka_unit_test(owner_of_a_wildcard_listener_is_reported),
        cmocka_unit_test(connection_is_reset_on_both_sides),
        cmocka_unit_test(probe_does_not_reach_the_program),
        cmocka_unit_test(full_accept_queue_is_recognized),
    };

    return cmocka_run_group_tests_name("sockets", tests, scratch_make, scratch_remove);
}
