// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-gate SOCKET UID GID PORT ADDRESS... relays the clients of synchronous mode. redis-watch
 * starts it as root. It listens on PORT at each ADDRESS and on the Unix socket SOCKET, and becomes
 * the given user before it reads any input. Standard input is the watermark file.
 * Everything else arrives on that socket.
 *
 * The gate keeps serving while redis-watch restarts. Every poll carries all settings and
 * credentials, so there is nothing to resynchronize, and no need to read root's files. It uses
 * libevent directly, because lib/loop does not offer its buffers.
 */
#include "agents/redis/gate/poller.h"
#include "agents/redis/gate/responder.h"
#include "lib/base/log.h"
#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/process/child.h"
#include "lib/process/connections.h"
#include "lib/process/ports.h"
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/listener.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>

constexpr int LISTENERS_MAX = 17; /* Redis binds up to 16 addresses, and one is the Unix socket. */
/* Apart from the listeners, these are not available to clients. */
constexpr int OWN_DESCRIPTORS = 36;
constexpr int REQUEST_TIMEOUT_S = 5;
constexpr int KEEPALIVE_S = 60;
constexpr int BACKLOG = 65535; /* The kernel lowers this to net.core.somaxconn. */

struct gate {
    struct event_base *base;
    struct barrier barrier;
    struct gate_relay *relay;
    struct gate_poller *poller;
    struct gate_writer *writer;
    struct gate_responder *responder;
    struct evconnlistener *listener[LISTENERS_MAX]; /* The Unix socket is the last. */
    size_t listener_count;
    int port;
    bool refuses_clients;
};

/* ---- Clients ---- */

/* Connects to the address that the client used, so that `bind` and protected mode apply to it. */
static int connect_to_server(void *data, int client_fd)
{
    const struct gate *gate = data;
    char host[INET6_ADDRSTRLEN];
    int rc = connection_local_host(client_fd, host);

    return rc ? rc : fd_tcp_connect(host, gate_poller_server_port(gate->poller), false);
}

static bool divert_gate(void *data, int fd)
{
    const struct gate *gate = data;

    return gate_responder_adopt(gate->responder, fd);
}

static void on_client(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address,
                      int length, void *data)
{
    const struct gate *gate = data;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    /* The server's own keepalive can no longer detect a client whose machine is gone. */
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){KEEPALIVE_S}, sizeof(int));
    gate_relay_add(gate->relay, fd);
}

/*
 * Refuses connections for as long as the server does. That is how HAProxy recognizes a crash, and
 * holds new clients for the successor. Returns false if the port cannot be used again.
 */
static bool follow_server_port(struct gate *gate)
{
    if (gate->refuses_clients == gate_poller_is_server_down(gate->poller))
        return true;
    gate->refuses_clients = !gate->refuses_clients;
    for (size_t i = 0; i + 1 < gate->listener_count; i++) {
        int fd = evconnlistener_get_fd(gate->listener[i]);

        if (gate->refuses_clients) {
            (void)evconnlistener_disable(gate->listener[i]);
            (void)shutdown(fd, SHUT_RD); /* The socket stays bound. */
        } else if (listen(fd, BACKLOG) || evconnlistener_enable(gate->listener[i])) {
            log_error("cannot listen again: %s", strerror(errno));
            return false;
        }
    }
    return true;
}

/* ---- Requests of redis-watch, as in lib/ha/redis_resource/messages/gate_control.h ---- */

/* Returns the body of the request if it is complete, or NULL. The caller frees it. */
static char *complete_request(struct evbuffer *input)
{
    size_t received = evbuffer_get_length(input), length;
    cleanup_secret char *text = xstrndup((const char *)evbuffer_pullup(input, -1), received);
    const char *body = strchr(text, '\n');

    if (!body || sscanf(text, "%zu", &length) != 1 || strlen(body + 1) != length)
        return nullptr;
    return xstrdup(body + 1);
}

static void on_request(struct bufferevent *connection, void *data)
{
    const struct gate *gate = data;
    cleanup_secret char *body = complete_request(bufferevent_get_input(connection));
    struct gate_status status = {.port = gate->port};
    struct gate_settings values = {};
    struct strlist settings = {};
    cleanup_free char *reply = nullptr;

    if (!body)
        return;
    strlist_split(body, &settings);
    /* A malformed request has no epoch, so nothing is confirmed. */
    (void)fields_from_list(&settings, gate_setting_fields, &values);
    gate_writer_configure(gate->writer, &values);
    gate_responder_configure(gate->responder, values.key);
    gate_poller_configure(gate->poller, &values, &settings);
    gate_writer_describe(gate->writer, &status);
    gate_poller_describe(gate->poller, &status);
    gate_relay_describe(gate->relay, &status);
    reply = gate_status_write(&status);
    (void)send(bufferevent_getfd(connection), reply, strlen(reply), 0);
    bufferevent_free(connection);
}

static void on_request_failed(struct bufferevent *connection, short what, void *data)
{
    bufferevent_free(connection);
}

static void on_watch(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address,
                     int length, void *data)
{
    struct gate *gate = data;
    struct bufferevent *connection = bufferevent_socket_new(gate->base, fd, BEV_OPT_CLOSE_ON_FREE);

    if (!connection)
        abort();
    bufferevent_setcb(connection, on_request, nullptr, on_request_failed, gate);
    bufferevent_set_timeouts(connection, &(struct timeval){.tv_sec = REQUEST_TIMEOUT_S}, nullptr);
    bufferevent_enable(connection, EV_READ);
}

/* ---- Startup ---- */

/* Listens on a bound socket. `fd` may be a negative errno value, which is logged and returned. */
static int add_listener(struct gate *gate, int fd, const char *name, evconnlistener_cb on_accept)
{
    struct evconnlistener *listener = nullptr;

    if (fd >= 0)
        listener =
            evconnlistener_new(gate->base, on_accept, gate, LEV_OPT_CLOSE_ON_FREE, BACKLOG, fd);
    if (!listener) {
        int rc = fd < 0 ? fd : -errno;

        log_error("cannot listen on %s: %s", name, strerror(-rc));
        return rc;
    }
    gate->listener[gate->listener_count++] = listener;
    return 0;
}

static int open_listeners(struct gate *gate, char **argv)
{
    for (char **host = argv + GATE_FIRST_ADDRESS; *host; host++) {
        int rc = add_listener(gate, port_bind_shared(*host, gate->port), *host, on_client);

        if (rc)
            return rc;
    }
    return add_listener(gate, fd_unix_listen(argv[1], SOMAXCONN), argv[1], on_watch);
}

static int drop_privileges(const struct privileges *user)
{
    int rc = child_become_user(user);

    if (rc)
        log_error("cannot switch to user %u: %s", user->uid, strerror(-rc));
    return rc;
}

/* Raises the limit on open files, and returns the number of clients that it allows. */
static size_t find_client_limit(const struct gate *gate)
{
    size_t reserved = OWN_DESCRIPTORS + gate->listener_count;
    struct rlimit limit = {};

    (void)getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur > reserved ? (limit.rlim_cur - reserved) / 2 : 0;
}

static void on_signal(evutil_socket_t number, short what, void *base)
{
    event_base_loopbreak(base);
}

/*
 * Acts on a batch of events, so that one query or watermark serves many. Returns false if the gate
 * must exit. After a failed sync, only a new process with a new descriptor can try again.
 */
static bool update(struct gate *gate)
{
    int rc = gate_writer_update(gate->writer);

    if (rc) {
        log_error("cannot sync the AOF or write the watermark file: %s", strerror(-rc));
        return false;
    }
    barrier_on_watermark(&gate->barrier, gate_writer_confirm(gate->writer));
    gate_responder_update(gate->responder);
    gate_relay_update(gate->relay);
    gate_poller_update(gate->poller);
    return follow_server_port(gate);
}

/* Serves until SIGTERM. */
static void serve(struct gate *gate)
{
    struct event *terminate = evsignal_new(gate->base, SIGTERM, on_signal, gate->base);
    size_t clients_max = find_client_limit(gate);

    if (!terminate || evsignal_add(terminate, nullptr))
        abort();
    log_notice("listening on port %d for up to %zu clients", gate->port, clients_max);
    gate->relay = gate_relay_open(gate->base, &gate->barrier, clients_max, connect_to_server,
                                  divert_gate, gate);
    gate->writer = gate_writer_open(gate->base, &gate->barrier.orders, STDIN_FILENO);
    /* A client that is not relayed uses only one of its two descriptors. */
    gate->responder = gate_responder_open(gate->base, &gate->barrier.orders, gate->writer,
                                          gate_relay_spare(clients_max));
    gate->poller = gate_poller_open(gate->base, &gate->barrier, gate->relay, gate->writer);
    while (event_base_loop(gate->base, EVLOOP_ONCE) == 0 && !event_base_got_break(gate->base)) {
        if (!update(gate))
            break;
    }
    gate_poller_close(gate->poller);
    gate_relay_close(gate->relay);
    gate_responder_close(gate->responder);
    gate_writer_close(gate->writer);
    event_free(terminate);
}

static bool parse_arguments(int argc, char **argv, struct privileges *user, int *port)
{
    int64_t uid, gid, number;

    if (argc <= GATE_FIRST_ADDRESS || argc - GATE_FIRST_ADDRESS >= LISTENERS_MAX)
        return false;
    if (parse_int64(argv[2], 1, UINT32_MAX - 1, &uid) ||
        parse_int64(argv[3], 0, UINT32_MAX - 1, &gid))
        return false;
    if (parse_int64(argv[4], 1, UINT16_MAX, &number))
        return false;
    *user = (struct privileges){.uid = (uid_t)uid, .gid = (gid_t)gid};
    *port = (int)number;
    return true;
}

int main(int argc, char **argv)
{
    struct gate gate = {};
    struct privileges user;
    int rc;

    if (!parse_arguments(argc, argv, &user, &gate.port)) {
        fprintf(stderr, "usage: redis-gate SOCKET UID GID PORT ADDRESS...\n"
                        "This program is started by redis-watch in synchronous mode.\n");
        return 2;
    }
    log_open_daemon("redis-gate");
    signal(SIGPIPE, SIG_IGN);
    gate.base = event_base_new();
    if (!gate.base)
        abort();
    rc = open_listeners(&gate, argv);
    if (!rc)
        rc = drop_privileges(&user);
    if (!rc)
        serve(&gate);
    for (size_t i = 0; i < gate.listener_count; i++)
        evconnlistener_free(gate.listener[i]);
    event_base_free(gate.base);
    return rc ? 1 : 0;
}
