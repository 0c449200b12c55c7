// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs real servers as child processes of a test, so that they exit with it in any case. They log
 * to the scratch directory. Include this file after cmocka.h.
 */
#ifndef RHA_TEST_SERVER_RUN_H
#define RHA_TEST_SERVER_RUN_H

#include "lib/base/clock.h"
#include "lib/process/run.h"
#include "lib/redis/client.h"
#include "scratch.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>

/* The upper bound for any wait. It is generous, for slow machines. */
#define TEST_DEADLINE_MS 60000
#define ARGV_MAX         64
#define PORTS_FROM       12000
#define PORTS            20000

/* Waits for a condition, and fails the test on timeout. */
#define wait_for(condition)                                                                        \
    do {                                                                                           \
        struct deadline deadline_ = deadline_in(TEST_DEADLINE_MS);                                 \
        while (!(condition))                                                                       \
            if (!deadline_sleep(deadline_, 5))                                                     \
                fail_msg("timed out waiting for %s", #condition);                                  \
    } while (0)

static inline struct deadline test_deadline(void)
{
    return deadline_in(TEST_DEADLINE_MS);
}

/* Returns true if Valkey is requested (see tests/valkey.py), or if Redis is not installed. */
static inline bool tests_valkey(void)
{
    return str_eq(getenv("RHA_SERVER"), "valkey") ||
           (!run_find_program("redis-server") && run_find_program("valkey-server"));
}

/* Returns the name of a Redis program in the distribution under test. The caller frees it. */
static inline char *program_name(const char *name)
{
    return tests_valkey() && str_starts(name, "redis-")
               ? xasprintf("valkey%s", name + strlen("redis"))
               : xstrdup(name);
}

/* Starts argv[0], searched for in PATH, with its output in the scratch file `log`. */
static inline pid_t server_spawn(const char *const *argv)
{
    cleanup_free char *log = scratch_path("log"), *program = program_name(argv[0]);
    pid_t parent = getpid(), pid = fork();
    int fd;

    assert_true(pid >= 0);
    if (pid > 0)
        return pid;
    scratch_forget();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(127);
    fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    dup2(fd, STDOUT_FILENO);
    dup2(fd, STDERR_FILENO);
    execvp(program, (char *const *)argv);
    _exit(127);
}

/* Kills and reaps a server, even if it is stopped. */
static inline void server_kill(pid_t pid)
{
    kill(pid, SIGKILL);
    assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

/* Stops a server with SIGSTOP and waits until that has taken effect. */
static inline void server_freeze(pid_t pid)
{
    int status;

    kill(pid, SIGSTOP);
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    assert_true(WIFSTOPPED(status));
}

/*
 * Returns a different free port on each call. The ports are below Linux's ephemeral range, where an
 * outgoing connection could take one before the server binds to it. Concurrent test programs start
 * at different ports.
 */
static inline int port_free(void)
{
    static int calls;

    for (int tries = 0; tries < PORTS; tries++) {
        int port = PORTS_FROM + (getpid() * 64 + calls++) % PORTS;
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
        cleanup_close int fd = socket(AF_INET, SOCK_STREAM, 0);

        if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
            return port;
    }
    fail_msg("no port is free");
    return 0;
}

/* Creates a listening Unix socket. */
static inline int unix_listen(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(strlen(path) < sizeof(address.sun_path));
    memcpy(address.sun_path, path, strlen(path) + 1);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

#define FLOOD_DEADLINE_MS 200 /* Time for a client of unix_flood() to start waiting. */

/* Returns true if the process is stopped or has exited. */
static inline bool is_stopped_or_gone(pid_t pid)
{
    cleanup_free char *path = xasprintf("/proc/%d/stat", pid), *text = nullptr;
    const char *state = file_read(path, 4096, &text) ? nullptr : strrchr(text, ')');

    return !state || strchr("TZX", state[2]);
}

/*
 * Starts a fake server that stops its first client until the client's deadline has passed. The
 * client resumes with a socket that is full of `first` and a run of 'x', followed by the end of the
 * reply. A client that honors its deadline does not read that far.
 */
static inline pid_t unix_flood(const char *path, const char *first)
{
    char chunk[4096];
    struct ucred peer = {};
    socklen_t size = sizeof(peer);
    cleanup_close int listening = unix_listen(path);
    pid_t pid = fork();
    int fd;

    if (pid != 0)
        return pid;
    scratch_forget();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    fd = accept(listening, nullptr, nullptr);
    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size);
    if (recv(fd, chunk, sizeof(chunk), 0) <= 0) /* After the request, the client only waits. */
        _exit(1);
    kill(peer.pid, SIGSTOP);
    while (!is_stopped_or_gone(peer.pid))
        deadline_sleep(test_deadline(), 1);
    memset(chunk, 'x', sizeof(chunk));
    send(fd, first, strlen(first), MSG_NOSIGNAL);
    while (send(fd, chunk, sizeof(chunk), MSG_NOSIGNAL | MSG_DONTWAIT) > 0)
        ;
    deadline_sleep(test_deadline(), FLOOD_DEADLINE_MS + 1);
    close(fd);
    kill(peer.pid, SIGCONT);
    _exit(0);
}

/*
 * Starts a fake server that sends `text` to its first client and closes the connection, either
 * before or after reading a request. In the first case, the connection may close before the client
 * has sent anything.
 */
static inline pid_t unix_fake_server(const char *path, const char *text, bool reads_first)
{
    char request[256];
    cleanup_close int listening = unix_listen(path);
    pid_t pid = fork();
    int fd;

    if (pid != 0)
        return pid;
    scratch_forget();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    fd = accept(listening, nullptr, nullptr);
    if (reads_first && recv(fd, request, sizeof(request), 0) <= 0)
        _exit(1);
    if (send(fd, text, strlen(text), MSG_NOSIGNAL) < 0)
        _exit(1);
    _exit(0);
}

static inline bool redis_responds(const struct redis_endpoint *endpoint)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, test_deadline(), &client, &problem);

    return rc == 0 || redis_client_was_refused(rc);
}

/*
 * Starts a redis-server without automatic saves on the Unix socket `socket`. It has no TCP port
 * unless the NULL-terminated options set one. Returns once the server responds.
 */
static inline pid_t redis_spawn(const char *socket, ...)
{
    struct redis_endpoint endpoint = {.unix_path = socket};
    const char *argv[ARGV_MAX] = {"redis-server", "--port", "0", "--unixsocket", socket, "--dir",
                                  scratch_dir,    "--save", "",  "--appendonly", "no"};
    size_t argc = 11;
    va_list options;
    pid_t pid;

    va_start(options, socket);
    while (argc < ARGV_MAX - 1 && (argv[argc] = va_arg(options, const char *)))
        argc++;
    va_end(options);
    pid = server_spawn(argv);
    wait_for(redis_responds(&endpoint));
    return pid;
}

#endif
