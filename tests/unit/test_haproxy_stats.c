// SPDX-License-Identifier: GPL-2.0-or-later
/* Tests the stats socket client with sample replies, a real HAProxy, and unresponsive sockets. */
#include "agents/haproxy/server/stats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "server_run.h"

/* ---- sample replies ---- */

static void worker_pid_is_parsed(void **state)
{
    assert_int_equal(haproxy_worker_pid("Name: HAProxy\nPid: 4711\nStopping: 0\nNode: a\n"), 4711);
    assert_int_equal(haproxy_worker_pid("Name: HAProxy\nPid: 4711\nStopping: 1\nNode: a\n"), 0);
    assert_int_equal(haproxy_worker_pid("Unknown command.\n"), 0);
}

/* The columns are in an unusual order, to show that they are looked up by name. */
#define HEADER "# type,uweight,tracked,svname,status,last_chk,check_status,pxname,addr,scur,slim\n"
#define OPEN   "0,,,FRONTEND,OPEN,,,front,,,\n"
#define BACK   "1,,,BACKEND,UP,,,redis,,,\n"

struct sample {
    const char *rows, *backend, *service_problem;
    bool is_pending;
};

static const struct sample samples[] = {
    {OPEN, .service_problem = nullptr},
    {OPEN "2,,,a,UP,\"L7OK, \"\"fine\"\"\",L7OK,redis,,,\n2,,,b,DOWN,,L4CON,redis,,,\n" BACK,
     .service_problem = nullptr},
    {"2,,,a,no check,,,redis,,,\n", .service_problem = nullptr},
    {"2,,b/a,a,UP,,,redis,,,\n", .service_problem = nullptr}, /* It tracks another server. */
    {"2,,,a,UP,,* L7OK,redis,,,\n", .service_problem = nullptr},
    {"2,,,a,UP,,INI,redis,,,\n", .is_pending = true},
    {"2,,,a,UP,,* INI,redis,,,\n", .is_pending = true},
    {"2,,,a,UP,,UNK,redis,,,\n2,,,b,DOWN,,L7RSP,redis,,,\n", .is_pending = true},
    {"2,,,a,UP 1/3,,L7RSP,redis,,,\n", .is_pending = true},
    {"2,,,a,NOLB,,L7OKC,redis,,,\n2,,,b,DOWN,,L7RSP,redis,,,\n", .is_pending = true},
    {"2,,,a,NOLB,,* L7OKC,redis,,,\n", .is_pending = true},
    {"2,,,a,NOLB,,,redis,,,\n2,,,b,DOWN,,,redis,,,\n", .is_pending = true},
    {"2,,,a,UP 1/3,,L7RSP,redis,,,\n2,,,b,UP,,L7OK,redis,,,\n", .service_problem = nullptr},
    {"2,,,a,DOWN 1/2,,L7OK,redis,,,\n2,,,b,MAINT,,INI,redis,,,\n2,,,c,MAINT (via "
     "redis/b),,,redis,,,\n"
     "2,,,d,DRAIN,,L7OK,redis,,,\n2,,,e,DOWN,,,redis,,,\n",
     .service_problem = "[haproxy-no-server] no usable server in any backend: 0 of 5"},
    {"2,,,a,UP,,L7OK,other,,,\n2,,,a,DOWN,,L4CON,redis,,,\n" BACK, .backend = "redis",
     .service_problem = "[haproxy-no-server] no usable server in redis: 0 of 1"},
    {"2,,,a,UP,,L7OK,\"q\"\",\"\"\",,,\n", .backend = "q\",\""},
    {BACK, .backend = "redis",
     .service_problem = "[haproxy-no-server] no usable server in redis: 0 of 0"},
    {OPEN "2,,,a,UP,,L7OK,redis,,,\n", .backend = "front",
     .service_problem =
         "[node-not-set-up] backend: \"front\" is not in the running configuration; expected a "
         "backend or listen section"},
    {OPEN "0,,,FRONTEND,STOP,,,old,,,\n2,,,a,UP,,INI,redis,,,\n3,,,sock,OPEN,,,front,,,\n",
     .service_problem = "the frontend old is STOP: 1 of 2 listeners do not accept connections"},
};

static void service_problems_are_detected(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        cleanup_free char *reply = xasprintf("Name: HAProxy\n\n" HEADER "%s\n", samples[i].rows);
        cleanup_haproxy_stat struct haproxy_stat stat;
        cleanup_free char *service_problem = nullptr;
        bool is_pending;

        assert_int_equal(haproxy_stat_read(reply, &stat), 0);
        service_problem = haproxy_service_problem(&stat, samples[i].backend, &is_pending);
        if (!str_eq(service_problem, samples[i].service_problem) ||
            is_pending != samples[i].is_pending)
            fail_msg("%s: %s", samples[i].rows, service_problem ? service_problem : "no problem");
    }
}

static void reached_maxconn_is_detected(void **state)
{
    static const struct {
        int all, frontend, limit;
    } loads[] = {{0, 0, 0}, {29, 19, 0}, {20, 20, 20}, {30, 10, 30}};

    for (size_t i = 0; i < ARRAY_SIZE(loads); i++) {
        cleanup_free char *reply = xasprintf("Name: HAProxy\nMaxconn: 30\nCurrConns: %d\n\n" HEADER
                                             "0,,,FRONTEND,OPEN,,,front,,%d,20\n"
                                             "1,,,BACKEND,UP,,,redis,,9,2\n",
                                             loads[i].all, loads[i].frontend);
        cleanup_haproxy_stat struct haproxy_stat stat;

        assert_int_equal(haproxy_stat_read(reply, &stat), 0);
        assert_int_equal(haproxy_limit_reached(reply, &stat), loads[i].limit);
    }
}

static void malformed_statistics_are_rejected(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "Unknown command.\n",
                                      "type,svname,status,check_status,pxname,addr\n",
                                      "# svname,status,check_status,pxname,\n2,a,UP\n",
                                      HEADER "2,,,a,UP\n",
                                      HEADER OPEN "2,,,a",
                                      HEADER "2,,,a,\"UP,,,redis,,\n"};

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        cleanup_haproxy_stat struct haproxy_stat stat;

        if (haproxy_stat_read(bad[i], &stat) != -EINVAL)
            fail_msg("accepted as statistics: \"%s\"", bad[i]);
    }
}

/* ---- a real HAProxy ---- */

static const char config[] =
    "global\n"
    "    stats socket unix@%1$s/stats.sock mode 600 level admin\n"
    "defaults\n"
    "    mode tcp\n"
    "    timeout connect 1s\n"
    "    timeout client 1s\n"
    "    timeout server 1s\n"
    "frontend front\n"
    "    bind unix@%1$s/front.sock\n"
    "    default_backend redis\n"
    "backend redis\n"
    "    server up unix@%1$s/front.sock check inter 20ms rise 1 fall 1\n"
    "    server down unix@%1$s/absent.sock check inter 20ms rise 1 fall 1\n"
    "    server unchecked unix@%1$s/absent.sock\n"
    "    server off unix@%1$s/absent.sock disabled\n"
    "backend other\n"
    "    server one unix@%1$s/absent.sock\n";

static pid_t haproxy_spawn(void)
{
    cleanup_free char *text = xasprintf(config, scratch_dir);
    cleanup_free char *path = scratch_path("haproxy.cfg"), *socket = scratch_path("stats.sock");
    const char *const argv[] = {"haproxy", "-db", "-f", path, nullptr};
    pid_t pid;

    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(({
        cleanup_free char *reply = nullptr;

        haproxy_request(socket, "show info", test_deadline(), &reply) == 0;
    }));
    return pid;
}

static char *current_problem(const char *backend)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *reply = nullptr;
    cleanup_haproxy_stat struct haproxy_stat stat;
    bool is_pending;

    assert_int_equal(haproxy_request(socket, "show info;show stat", test_deadline(), &reply), 0);
    assert_int_equal(haproxy_stat_read(reply, &stat), 0);
    assert_int_not_equal(haproxy_worker_pid(reply), 0);
    return haproxy_service_problem(&stat, backend, &is_pending);
}

static bool has_problem(const char *backend, const char *text)
{
    cleanup_free char *service_problem = current_problem(backend);

    return service_problem && strstr(service_problem, text);
}

static void run_command(const char *command)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *reply = nullptr;

    assert_int_equal(haproxy_request(socket, command, test_deadline(), &reply), 0);
    assert_string_equal(reply, "\n"); /* An empty reply means success. */
}

static void state_of_a_real_haproxy_is_read(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *reply = nullptr;
    pid_t pid = haproxy_spawn();

    assert_int_equal(haproxy_request(socket, "show info", test_deadline(), &reply), 0);
    assert_int_equal(haproxy_worker_pid(reply), pid);
    assert_null(current_problem("redis"));
    assert_true(has_problem("absent", "absent"));
    run_command("set server redis/up state drain");
    run_command("set server redis/unchecked state maint");
    wait_for(has_problem("redis", "0 of 4")); /* The server `down` needs one check. */
    assert_null(current_problem(nullptr));
    run_command("disable frontend front");
    assert_true(has_problem("redis", "is PAUSED"));
    server_kill(pid);
}

static void absence_is_distinguished_from_a_timeout(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *reply = nullptr;
    char long_path[200];
    pid_t pid;

    memset(long_path, 'x', sizeof(long_path) - 1);
    long_path[sizeof(long_path) - 1] = '\0';
    assert_int_equal(haproxy_request(socket, "show info", test_deadline(), &reply), -ENOENT);
    assert_int_equal(haproxy_request(long_path, "show info", test_deadline(), &reply),
                     -ENAMETOOLONG);
    pid = haproxy_spawn();
    server_freeze(pid);
    assert_int_equal(haproxy_request(socket, "show info", deadline_in(50), &reply), -ETIMEDOUT);
    assert_int_equal(haproxy_request(socket, "show info", deadline_in(-1), &reply), -ETIMEDOUT);
    assert_null(reply);
    server_kill(pid);
    assert_int_equal(haproxy_request(socket, "show info", test_deadline(), &reply), -ECONNREFUSED);
}

static void deadline_applies_to_an_endless_reply(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock");
    pid_t flood = unix_flood(socket, "Name: "), client = fork();
    int status;

    if (client == 0) {
        char *reply;

        scratch_forget();
        _exit(haproxy_request(socket, "show info", deadline_in(FLOOD_DEADLINE_MS), &reply) ==
                      -ETIMEDOUT
                  ? 0
                  : 1);
    }
    assert_int_equal(waitpid(client, &status, 0), client);
    assert_int_equal(status, 0);
    server_kill(flood);
}

static void full_backlog_is_retried_until_the_deadline(void **state)
{
    cleanup_free char *path = scratch_path("stats.sock"), *reply = nullptr;
    cleanup_close int listening = unix_listen(path);
    int waiting[64];
    size_t count = 0;

    assert_int_equal(listen(listening, 0), 0);
    for (; count < ARRAY_SIZE(waiting); count++) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        memcpy(address.sun_path, path, strlen(path) + 1);
        waiting[count] = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
        if (connect(waiting[count], (struct sockaddr *)&address, sizeof(address)))
            break;
    }
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(haproxy_request(path, "show info", deadline_in(30), &reply), -ETIMEDOUT);
    for (size_t i = 0; i <= count; i++)
        close(waiting[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(worker_pid_is_parsed),
        cmocka_unit_test(service_problems_are_detected),
        cmocka_unit_test(reached_maxconn_is_detected),
        cmocka_unit_test(malformed_statistics_are_rejected),
        cmocka_unit_test_setup(state_of_a_real_haproxy_is_read, scratch_empty),
        cmocka_unit_test_setup(absence_is_distinguished_from_a_timeout, scratch_empty),
        cmocka_unit_test_setup(deadline_applies_to_an_endless_reply, scratch_empty),
        cmocka_unit_test_setup(full_backlog_is_retried_until_the_deadline, scratch_empty),
    };

    return cmocka_run_group_tests_name("haproxy_stats", tests, scratch_make, scratch_remove);
}
