// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests what happens to connections when their address is removed from the node or returns. The
 * tests need their own network namespace, which only root can create.
 */
#include "agents/redis/watch/clients/addresses.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "lib/base/socket.h"
#include "lib/process/connections.h"
#include "lib/process/interfaces.h"
#include "lib/process/ports.h"
#include "lib/process/run.h"
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>

#define ADDRESS "192.0.2.10/32"

static const struct protocol machine;
static struct watch watch = {.protocol = &machine};
static bool has_network;
static int changes;

static void ip(const char *object, const char *verb, const char *what)
{
    const char *const argv[] = {"ip", object, verb, what, "dev", "lo", nullptr};
    struct run_result result;

    assert_int_equal(run_program(argv, deadline_in(10000), &result), 0);
    assert_int_equal(result.exit_code, 0);
    run_clear(&result);
}

static void count_change(void *unused)
{
    changes++;
}

static int make_network(void **state)
{
    const char *const up[] = {"ip", "link", "set", "lo", "up", nullptr};
    struct run_result result;

    if (unshare(CLONE_NEWNET))
        return 0;
    has_network = run_program(up, deadline_in(10000), &result) == 0 && result.exit_code == 0;
    run_clear(&result);
    watch.loop = loop_new();
    watch.local.process.pid = getpid();
    return address_monitor_open(&watch, count_change, nullptr, &watch.address_monitor);
}

/* Connects a client to ADDRESS, and returns both sockets of the connection. */
static void connect_client(int *client, int *server)
{
    struct sockaddr_in self = {.sin_family = AF_INET}, other = self;
    cleanup_close int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof(other);

    inet_pton(AF_INET, "192.0.2.9", &self.sin_addr);
    *client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(*client, (struct sockaddr *)&self, sizeof(self)), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&other, &size), 0);
    inet_pton(AF_INET, "192.0.2.10", &other.sin_addr);
    assert_int_equal(connect(*client, (struct sockaddr *)&other, sizeof(other)), 0);
    *server = accept(listener, nullptr, nullptr);
    assert_true(*server >= 0);
}

static void stop(void *data)
{
    loop_stop(data);
}

static void run_for(int64_t ms)
{
    struct loop_timer *end = loop_timer_new(watch.loop, stop, watch.loop);

    loop_timer_start(end, ms);
    (void)loop_run(watch.loop);
    loop_timer_free(end);
}

static void removing_an_address_resets_its_clients(void **state)
{
    cleanup_close int client = -1, server = -1;
    char byte;

    if (!has_network)
        skip();
    ip("address", "add", "192.0.2.9/32");
    ip("address", "add", ADDRESS);
    connect_client(&client, &server);

    /* An address that returns at once, as when its resource is restarted, keeps its clients. */
    ip("address", "del", ADDRESS);
    ip("address", "add", ADDRESS);
    run_for(50);
    assert_int_equal(recv(client, &byte, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(changes, 4);

    ip("address", "del", ADDRESS);
    run_for(1200);
    assert_int_equal(recv(client, &byte, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, ECONNRESET);
}

static void count_event(void *count, const char *address, bool is_removed)
{
    ++*(int *)count;
}

/* Returns how many additions and removals of addresses the next message on `fd` reports. */
static int next_events(int fd)
{
    int count = 0;

    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 10000), 1);
    address_events_read(fd, count_event, &count);
    return count;
}

static void renewed_address_is_not_reported_as_added(void **state)
{
    cleanup_close int fd = address_events_open();

    if (!has_network)
        skip();
    ip("address", "add", "192.0.2.20/32");
    assert_int_equal(next_events(fd), 1);
    run_for(30); /* The kernel's time stamps count hundredths of a second. */
    ip("address", "change", "192.0.2.20/32");
    assert_int_equal(next_events(fd), 0);
    ip("address", "del", "192.0.2.20/32");
    assert_int_equal(next_events(fd), 1);
}

/* Returns a client that is connected to the listener on `port`, and its peer in `server`. */
static int connect_through(int listener, const char *host, int port, int *server)
{
    int client = fd_tcp_connect(host, port, false);

    assert_int_equal(poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, 10000), 1);
    *server = accept(listener, nullptr, nullptr);
    assert_true(*server >= 0);
    return client;
}

/* Closes `server`, and waits until the client has received and acknowledged the end. */
static void close_first(int *server, int client)
{
    cleanup_closep(server);
    assert_int_equal(poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, 10000), 1);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
}

static void closed_sockets_are_destroyed_unless_they_have_data(void **state)
{
    static const char *const hosts[] = {"127.0.0.2", "::1"};
    static const char reply[1 << 20];
    const int port = 6379;
    cleanup_close int listener = -1;

    if (!has_network)
        skip();
    listener = port_reserve(port); /* It accepts both families. */
    assert_int_equal(listen(listener, 4), 0);
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        cleanup_close int finished = -1, delivering = -1, open = -1;
        cleanup_close int first = connect_through(listener, hosts[i], port, &finished);
        cleanup_close int slow_reader = connect_through(listener, hosts[i], port, &delivering);
        cleanup_close int idle = connect_through(listener, hosts[i], port, &open);

        close_first(&finished, first);
        assert_true(send(delivering, reply, sizeof(reply), MSG_DONTWAIT) > 0);
        cleanup_closep(&delivering);
        assert_int_equal(shutdown(open, SHUT_WR), 0);
        assert_int_equal(closed_sockets_destroy("127.0.0.3"), 0);
        assert_int_equal(closed_sockets_destroy(hosts[i]), 1);
        assert_int_equal(closed_sockets_destroy(hosts[i]), 0);
        assert_true(port_unsent(port) > 0);
        assert_int_equal(recv(slow_reader, &(char){}, 1, 0), 1);
        assert_int_equal(send(idle, "x", 1, MSG_NOSIGNAL), 1);
        assert_int_equal(recv(open, &(char){}, 1, 0), 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(removing_an_address_resets_its_clients),
        cmocka_unit_test(renewed_address_is_not_reported_as_added),
        cmocka_unit_test(closed_sockets_are_destroyed_unless_they_have_data),
    };

    return cmocka_run_group_tests_name("addresses", tests, make_network, nullptr);
}
