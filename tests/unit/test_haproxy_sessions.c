// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests whose connections haproxy-watch resets.
 */
#include "agents/haproxy/server/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "lib/process/connections.h"
#include "scratch.h"
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#define STATISTICS "# pxname,svname,status,type,check_status,addr,scur,slim,last_chk,uweight\n"

/* The test process stands in for HAProxy's worker, which has the end `ours`. */
struct connection {
    int ours, theirs;
    int peer_port;
};

static void connection_close(struct connection *connection)
{
    close(connection->ours);
    close(connection->theirs);
}
#define cleanup_connection __attribute__((cleanup(connection_close)))

static struct connection connect_locally(void)
{
    cleanup_close int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct connection connection = {.ours = socket(AF_INET, SOCK_STREAM, 0)};
    socklen_t size = sizeof(address);

    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(connect(connection.ours, (struct sockaddr *)&address, size), 0);
    connection.theirs = accept(listener, nullptr, nullptr);
    connection.peer_port = ntohs(address.sin_port);
    return connection;
}

static bool is_reset(const struct connection *connection)
{
    struct pollfd poller = {.fd = connection->theirs};

    return poll(&poller, 1, 0) == 1;
}

/* Disconnects the clients of w/n1. HAProxy's processes are those that write to its log. */
static int reset_clients(const char *listing, bool is_haproxy, int64_t requested_ms)
{
    cleanup_free char *log = xasprintf("%s/haproxy.log", scratch_dir);
    cleanup_free char *reply = xasprintf("\nPid: %d\n\n%s", (int)getpid(), listing);
    const struct ocf_context context = {.run_dir = scratch_dir};
    const struct haproxy_params params = {.binary = "haproxy"};
    cleanup_haproxy_server struct haproxy_server haproxy = {};
    char *names[] = {"w/n1", nullptr};
    const struct strlist to_disconnect = {.count = 1, .item = names};
    cleanup_close int error = dup(STDERR_FILENO);
    cleanup_close int ours = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    int count;

    haproxy_server_open(&haproxy, &context, &params);
    dup2(is_haproxy ? ours : error, STDERR_FILENO);
    count = sessions_reset_clients(&haproxy, &to_disconnect, reply, requested_ms);
    dup2(error, STDERR_FILENO);
    return count;
}

/* Valgrind does not support pidfd_getfd. */
static bool can_copy(const struct connection *connection)
{
    cleanup_free char *peer = xasprintf("127.0.0.1:%d", connection->peer_port);
    cleanup_close int copy = connection_copy(getpid(), connection->ours, peer);

    return copy >= 0;
}

/* HAProxy's reply names the process whose connections are to be reset, which must be verified. */
static void only_connections_of_haproxy_are_reset(void **state)
{
    cleanup_connection struct connection client = connect_locally();
    cleanup_free char *listing = xasprintf("0x1: proto=tcpv4 src=127.0.0.1:%d fe=w be=w srv=n1 "
                                           "scf=[8,200h,fd=%d] scb=[3,1h,fd=-1]\n",
                                           client.peer_port, client.ours);
    bool expected = can_copy(&client);

    assert_int_equal(reset_clients(listing, false, clock_ms()), 0);
    assert_false(is_reset(&client));
    assert_int_equal(reset_clients(listing, true, clock_ms()), expected);
    assert_int_equal(is_reset(&client), expected);
}

/* Lists a session whose client has left. Another backend shows the same server with `status`. */
static char *list_server_side(const struct connection *server, const char *status)
{
    return xasprintf("0x1: proto=tcpv4 src=192.0.2.9:1 fe=w be=w srv=n1 scf=[8,200h,fd=999] "
                     "scb=[8,1h,fd=%d]\n\n" STATISTICS "w,n1,MAINT,2,,127.0.0.1:%d,1,,,1\n"
                     "other,n1,%s,2,,127.0.0.1:%d,0,,,1\n",
                     server->ours, server->peer_port, status, server->peer_port);
}

/* A health check can mark a server up right after the statistics have shown it down. */
static void a_connection_that_is_newer_than_the_listing_stays(void **state)
{
    int64_t requested_ms = clock_ms();
    cleanup_connection struct connection writer = connect_locally();
    cleanup_free char *listing = list_server_side(&writer, "DOWN");

    assert_int_equal(reset_clients(listing, true, requested_ms), 0);
    assert_false(is_reset(&writer));
}

/* The health backend keeps a lost primary up for 10 s, and TCP keeps sending to it. */
static void a_connection_to_a_silent_server_is_reset_while_it_sends(void **state)
{
    cleanup_connection struct connection lost = connect_locally();
    cleanup_free char *listing = list_server_side(&lost, "UP");
    bool expected = can_copy(&lost);

    while (connection_idle_ms(lost.ours) < 300)
        (void)deadline_sleep(deadline_in(10), 10);
    assert_int_equal(write(lost.ours, "PING\r\n", 6), 6);
    assert_int_equal(reset_clients(listing, true, clock_ms()), expected);
    assert_int_equal(is_reset(&lost), expected);
}

/*
 * The samples come from HAProxy 2.6, 2.4, 3.0 and 3.5. Of the two sessions from 3.0, the first is
 * stuck and the second is still sending a reply.
 */
static void clients_of_the_previous_primary_are_found(void **state)
{
    char sessions[] =
        "Name: HAProxy\nPid: 12\n\n"
        "0x1: proto=tcpv4 src=192.0.2.9:1 fe=w be=w srv=n1 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=11] scb=[3,1h,fd=-1] exp=0s rc=1 c_exp=0s\n"
        "0x2: proto=tcpv4 src=192.0.2.9:2 fe=w be=w srv=n1 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=12] scb=[8,1h,fd=13] exp=0s rc=1 c_exp=0s\n"
        "0x3: proto=tcpv4 src=192.0.2.9:3 fe=w be=w srv=n12 ts=00 rq[f=80c000h,i=0,an=00h] "
        "rp[f=80000060h,i=0] scf=[8,200h,fd=14] scb=[3,1h,fd=-1] exp=0s rc=1 c_exp=0s\n"
        "0x4: proto=unix_stream src=unix:1 fe=GLOBAL be=<NONE> srv=<none> ts=00 scf=[8,0h,fd=15] "
        "scb=[8,1h,fd=-1] exp=9s\n"
        "0x5: proto=tcpv6 src=2001:db8::9:5 fe=r be=r srv=n1 ts=00 s0=[8,80008h,fd=16,ex=] "
        "s1=[5,118h,fd=17,ex=] exp=\n"
        "0x6: proto=tcpv4 src=192.0.2.9:6 fe=w be=w srv=n1 ts=00 scf=[8,14200h,fd=18,rex=,wex=] "
        "scb=[10,30005h,fd=-1,rex=,wex=] exp=0s rc=1 c_exp=\n"
        "0x7: proto=tcpv4 src=192.0.2.9:7 fe=w be=w srv=n1 ts=00 scf=[8,14200h,fd=19,rex=,wex=59s] "
        "scb=[10,30005h,fd=-1,rex=,wex=] exp=59s rc=0 c_exp=\n"
        "0x8: proto=tcpv4 src=192.0.2.9:8 fe=w be=w srv=n1 ts=00 scf=[8,200h,fd=1/20,rex=1d,wex=] "
        "scb=[8,1h,fd=1/21,rex=1d,wex=] exp=1d rc=0 c_exp=\n"
        "0x9: proto=tcpv4 src=192.0.2.9:9 fe=w be=w srv=n1 ts=00 scf=[8,200h,fd=2/-1,rex=,wex=] "
        "scb=[8,1h,fd=2/22,rex=1d,wex=] exp=1d rc=0 c_exp=\n";
    char *names[] = {"w/n1", "r/n1", nullptr};
    const struct strlist to_disconnect = {.count = 2, .item = names};
    char *rest = sessions;
    struct session_client client;

    assert_true(sessions_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 11);
    assert_string_equal(client.address, "192.0.2.9:1");
    assert_true(sessions_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 12);
    assert_true(sessions_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 16);
    assert_string_equal(client.address, "2001:db8::9:5");
    assert_true(sessions_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 18);
    assert_true(sessions_next_client(&rest, &to_disconnect, &client));
    assert_int_equal(client.fd, 20);
    assert_int_equal(client.server_fd, 21);
    assert_false(sessions_next_client(&rest, &to_disconnect, &client));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_connections_of_haproxy_are_reset),
        cmocka_unit_test(a_connection_that_is_newer_than_the_listing_stays),
        cmocka_unit_test(a_connection_to_a_silent_server_is_reset_while_it_sends),
        cmocka_unit_test(clients_of_the_previous_primary_are_found),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
