// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests whose connections haproxy-watch resets, and when it updates HAProxy.
 */
#include "haproxy/updater.c"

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
    cleanup_free char *log = xasprintf("%s/haproxy.log", scratch_dir), *reply = NULL;
    const struct ocf_context context = {.run_dir = scratch_dir};
    char *names[] = {"w/n1", NULL};
    const struct strlist to_disconnect = {.count = 1, .item = names};
    cleanup_close int listener = socket(AF_INET, SOCK_STREAM, 0), error = dup(STDERR_FILENO);
    cleanup_close int client = socket(AF_INET, SOCK_STREAM, 0), server = -1;
    cleanup_close int ours = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof(address);
    int count;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(listen(listener, 1), 0); /* This binds the wildcard address. */
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    server = accept(listener, (struct sockaddr *)&address, &size);
    reply = worker_reply(server, ntohs(address.sin_port));

    assert_int_equal(disconnect_clients(&context, "", &to_disconnect, reply), 0);
    assert_false(is_reset(client));
    dup2(ours, STDERR_FILENO);
    count = disconnect_clients(&context, "", &to_disconnect, reply);
    dup2(error, STDERR_FILENO);
    assert_true(count == 1 ? is_reset(client)
                           : count <= 0); /* Valgrind does not support pidfd_getfd. */
}

/* Delivers Pacemaker's reply, and returns true if an update of HAProxy has been scheduled. */
static bool poll_schedules_update(struct haproxy_updater *updater, const char *node)
{
    updater->verify_runs = 0;
    updater->polls[0] = (struct poll){.resource = xstrdup("redis"), .node = xstrdup(node)};
    poll_done(updater, 0);
    return updater->verify_runs > 0;
}

static void a_primary_found_by_polling_is_applied_at_once(void **state)
{
    static struct haproxy_updater updater; /* As in the daemon, its loop is never freed. */
    const struct announcement announcement = {
        .resource = "redis",
        .count = 2,
        .server = {{"n1", "192.0.2.11", 6379}, {"n2", "192.0.2.12", 6379}}};

    updater.verify = loop_timer_new(loop_new(), on_verify_timer, &updater);
    assert_non_null(haproxy_primaries_announce(&updater.primaries, &announcement));
    haproxy_primaries_unconfirm(&updater.primaries, true);
    assert_false(poll_schedules_update(&updater, "n1"));
    assert_false(poll_schedules_update(&updater, "n1"));
    /* A change counts once two polls agree on it. */
    assert_false(poll_schedules_update(&updater, "n2"));
    assert_true(poll_schedules_update(&updater, "n2"));
    assert_false(poll_schedules_update(&updater, "n2"));
    assert_false(poll_schedules_update(&updater, NULL));
    assert_true(poll_schedules_update(&updater, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_connections_of_haproxy_are_reset),
        cmocka_unit_test(a_primary_found_by_polling_is_applied_at_once),
    };

    return cmocka_run_group_tests_name("haproxy_updater", tests, scratch_make, scratch_remove);
}
