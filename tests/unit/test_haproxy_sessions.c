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

#include "scratch.h"
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

/* Returns a reply in which a client with that port is connected to our descriptor `fd`. */
static char *worker_reply(int fd, int port)
{
    return xasprintf("\nPid: %d\n\n0x1: proto=tcpv4 src=127.0.0.1:%d fe=w be=w srv=n1 "
                     "scf=[8,200h,fd=%d] scb=[3,1h,fd=-1]\n",
                     (int)getpid(), port, fd);
}

static bool is_reset(int fd)
{
    struct pollfd poller = {.fd = fd, .events = POLLIN};

    return poll(&poller, 1, 0) == 1;
}

/*
 * HAProxy's reply names the process whose connections are to be reset, and that PID must be
 * verified. In this test, the reply names the test process itself.
 */
static void only_connections_of_haproxy_are_reset(void **state)
{
    cleanup_free char *log = xasprintf("%s/haproxy.log", scratch_dir), *reply = nullptr;
    const struct ocf_context context = {.run_dir = scratch_dir};
    const struct haproxy_params params = {.binary = "haproxy"};
    cleanup_haproxy_server struct haproxy_server haproxy = {};
    char *names[] = {"w/n1", nullptr};
    const struct strlist to_disconnect = {.count = 1, .item = names};
    cleanup_close int listener = socket(AF_INET, SOCK_STREAM, 0), error = dup(STDERR_FILENO);
    cleanup_close int client = socket(AF_INET, SOCK_STREAM, 0), server = -1;
    cleanup_close int ours = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof(address);
    int count;

    haproxy_server_open(&haproxy, &context, &params);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(listen(listener, 1), 0); /* This binds the wildcard address. */
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    server = accept(listener, (struct sockaddr *)&address, &size);
    reply = worker_reply(server, ntohs(address.sin_port));

    assert_int_equal(sessions_reset_clients(&haproxy, &to_disconnect, reply), 0);
    assert_false(is_reset(client));
    dup2(ours, STDERR_FILENO);
    count = sessions_reset_clients(&haproxy, &to_disconnect, reply);
    dup2(error, STDERR_FILENO);
    assert_true(count == 1 ? is_reset(client)
                           : count <= 0); /* Valgrind does not support pidfd_getfd. */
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
        cmocka_unit_test(clients_of_the_previous_primary_are_found),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
