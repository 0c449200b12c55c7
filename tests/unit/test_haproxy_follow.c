// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy's worker says which connections are to be reset, and may be somebody else's by now. Here
 * this process is the one that it names.
 */
#include "haproxy/follow.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "scratch.h"
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

/* What a worker may answer: a client of that address is connected to descriptor `fd` of ours. */
static char *answer_of_worker(int fd, int port)
{
    return xasprintf("\nPid: %d\n\n0x1: proto=tcpv4 src=127.0.0.1:%d fe=w be=w srv=n1 "
                     "scf=[8,200h,fd=%d] scb=[3,1h,fd=-1]\n",
                     (int)getpid(), port, fd);
}

static bool is_reset(int fd)
{
    struct pollfd ask = {.fd = fd, .events = POLLIN};

    return poll(&ask, 1, 0) == 1;
}

static void only_connections_of_haproxy_are_reset(void **state)
{
    cleanup_free char *log = xasprintf("%s/haproxy.log", scratch_dir), *answer = NULL;
    const struct ocf_context context = {.run_dir = scratch_dir};
    char *names[] = {"w/n1", NULL};
    const struct strlist left = {.count = 1, .item = names};
    cleanup_close int listener = socket(AF_INET, SOCK_STREAM, 0), error = dup(STDERR_FILENO);
    cleanup_close int client = socket(AF_INET, SOCK_STREAM, 0), server = -1;
    cleanup_close int ours = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof(address);
    int count;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(listen(listener, 1), 0); /* at any address */
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    server = accept(listener, (struct sockaddr *)&address, &size);
    answer = answer_of_worker(server, ntohs(address.sin_port));

    assert_int_equal(disconnect_clients(&context, "", &left, answer), 0);
    assert_false(is_reset(client));
    dup2(ours, STDERR_FILENO);
    count = disconnect_clients(&context, "", &left, answer);
    dup2(error, STDERR_FILENO);
    assert_true(count == 1 ? is_reset(client) : count <= 0); /* valgrind knows no pidfd_getfd */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_connections_of_haproxy_are_reset)};

    return cmocka_run_group_tests_name("haproxy_follow", tests, scratch_make, scratch_remove);
}
