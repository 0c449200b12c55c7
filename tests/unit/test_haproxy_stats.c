// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A real HAProxy asked on its stats socket, and answers of other releases and no answers at all.
 */
#include "haproxy/haproxy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

/* --- answers --- */

static void who_has_answered(void **state)
{
    assert_int_equal(haproxy_worker("Name: HAProxy\nPid: 4711\nStopping: 0\nNode: a\n"), 4711);
    assert_int_equal(haproxy_worker("Name: HAProxy\nPid: 4711\nStopping: 1\nNode: a\n"), 0);
    assert_int_equal(haproxy_worker("Unknown command.\n"), 0);
}

/* Columns in an order of their own: they are found by name. */
#define HEADER "# type,new,svname,status,last_chk,check_status,pxname,addr,scur,slim\n"
#define OPEN   "0,,FRONTEND,OPEN,,,front,,,\n"
#define BACK   "1,,BACKEND,UP,,,redis,,,\n"

struct sample {
    const char *rows, *backend, *trouble;
    bool is_unsure;
};

static const struct sample samples[] = {
    {OPEN, .trouble = NULL},
    {OPEN "2,,a,UP,\"L7OK, \"\"fine\"\"\",L7OK,redis,,,\n2,,b,DOWN,,L4CON,redis,,,\n" BACK,
     .trouble = NULL},
    {"2,,a,no check,,,redis,,,\n", .trouble = NULL},
    {"2,,a,UP,,,redis,,,\n", .trouble = NULL}, /* it follows another's checks */
    {"2,,a,UP,,* L7OK,redis,,,\n", .trouble = NULL},
    {"2,,a,UP,,INI,redis,,,\n", .is_unsure = true},
    {"2,,a,UP,,* INI,redis,,,\n", .is_unsure = true},
    {"2,,a,UP,,UNK,redis,,,\n2,,b,DOWN,,L7RSP,redis,,,\n", .is_unsure = true},
    {"2,,a,UP 1/3,,L7RSP,redis,,,\n", .is_unsure = true},
    {"2,,a,NOLB,,L7OKC,redis,,,\n2,,b,DOWN,,L7RSP,redis,,,\n", .is_unsure = true},
    {"2,,a,NOLB,,* L7OKC,redis,,,\n", .is_unsure = true},
    {"2,,a,UP 1/3,,L7RSP,redis,,,\n2,,b,UP,,L7OK,redis,,,\n", .trouble = NULL},
    {"2,,a,DOWN 1/2,,L7OK,redis,,,\n2,,b,MAINT,,INI,redis,,,\n2,,c,MAINT (via redis/b),,,redis,,,\n"
     "2,,d,DRAIN,,L7OK,redis,,,\n2,,e,NOLB,,L7OK,redis,,,\n",
     .trouble = "no usable server in any backend: 0 of 5"},
    {"2,,a,UP,,L7OK,other,,,\n2,,a,DOWN,,L4CON,redis,,,\n" BACK, .backend = "redis",
     .trouble = "no usable server in redis: 0 of 1"},
    {"2,,a,UP,,L7OK,\"q\"\",\"\"\",,,\n", .backend = "q\",\""},
    {BACK, .backend = "redis", .trouble = "no usable server in redis: 0 of 0"},
    {OPEN "2,,a,UP,,L7OK,redis,,,\n", .backend = "front",
     .trouble = "backend: \"front\" is not in the running configuration; expected the name of a "
                "backend or "
                "listen section"},
    {OPEN "0,,FRONTEND,STOP,,,old,,,\n2,,a,UP,,INI,redis,,,\n3,,sock,OPEN,,,front,,,\n",
     .trouble = "1 of 2 listeners take no connections"},
};

static void what_keeps_clients_from_a_server(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        cleanup_free char *answer = xasprintf("Name: HAProxy\n\n" HEADER "%s\n", samples[i].rows);
        cleanup_haproxy_stat struct haproxy_stat stat;
        cleanup_free char *trouble = NULL;
        bool is_unsure;

        assert_int_equal(haproxy_stat_read(answer, &stat), 0);
        trouble = haproxy_trouble(&stat, samples[i].backend, &is_unsure);
        if (!str_eq(trouble, samples[i].trouble) || is_unsure != samples[i].is_unsure)
            fail_msg("%s: %s", samples[i].rows, trouble ? trouble : "no trouble");
    }
}

static void a_limit_of_connections_that_is_reached(void **state)
{
    static const struct {
        int all, here, limit;
    } loads[] = {{0, 0, 0}, {29, 19, 0}, {20, 20, 20}, {30, 10, 30}};

    for (size_t i = 0; i < ARRAY_SIZE(loads); i++) {
        cleanup_free char *answer = xasprintf("Name: HAProxy\nMaxconn: 30\nCurrConns: %d\n\n" HEADER
                                              "0,,FRONTEND,OPEN,,,front,,%d,20\n"
                                              "1,,BACKEND,UP,,,redis,,9,2\n",
                                              loads[i].all, loads[i].here);
        cleanup_haproxy_stat struct haproxy_stat stat;

        assert_int_equal(haproxy_stat_read(answer, &stat), 0);
        assert_int_equal(haproxy_limit_reached(answer, &stat), loads[i].limit);
    }
}

static void statistics_that_are_none_are_refused(void **state)
{
    static const char *const bad[] = {"",
                                      "\n",
                                      "Unknown command.\n",
                                      "type,svname,status,check_status,pxname,addr\n",
                                      "# svname,status,check_status,pxname,\n2,a,UP\n",
                                      HEADER "2,,a,UP\n",
                                      HEADER OPEN "2,,a",
                                      HEADER "2,,a,\"UP,,,redis,,\n"};

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        cleanup_haproxy_stat struct haproxy_stat stat;

        if (haproxy_stat_read(bad[i], &stat) != -EINVAL)
            fail_msg("taken for statistics: \"%s\"", bad[i]);
    }
}

/* --- a real one --- */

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
    const char *const argv[] = {"haproxy", "-db", "-f", path, NULL};
    pid_t pid;

    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    pid = server_spawn(argv);
    wait_for(({
        cleanup_free char *answer = NULL;

        haproxy_ask(socket, "show info", patience(), &answer) == 0;
    }));
    return pid;
}

static char *trouble_of(const char *backend)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *answer = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat;
    bool is_unsure;

    assert_int_equal(haproxy_ask(socket, "show info;show stat", patience(), &answer), 0);
    assert_int_equal(haproxy_stat_read(answer, &stat), 0);
    assert_int_not_equal(haproxy_worker(answer), 0);
    return haproxy_trouble(&stat, backend, &is_unsure);
}

static bool has_trouble(const char *backend, const char *words)
{
    cleanup_free char *trouble = trouble_of(backend);

    return trouble && strstr(trouble, words);
}

static void order(const char *command)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *answer = NULL;

    assert_int_equal(haproxy_ask(socket, command, patience(), &answer), 0);
    assert_string_equal(answer, "\n"); /* no complaint */
}

static void haproxy_tells_of_itself(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *answer = NULL;
    pid_t pid = haproxy_spawn();

    assert_int_equal(haproxy_ask(socket, "show info", patience(), &answer), 0);
    assert_int_equal(haproxy_worker(answer), pid);
    assert_null(trouble_of("redis"));
    assert_true(has_trouble("absent", "absent"));
    order("set server redis/up state drain");
    order("set server redis/unchecked state maint");
    wait_for(has_trouble("redis", "0 of 4")); /* until `down` was checked */
    assert_null(trouble_of(NULL));
    order("disable frontend front");
    assert_true(has_trouble("redis", "listeners"));
    server_kill(pid);
}

static void nobody_there_is_told_from_no_answer(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock"), *answer = NULL;
    char far[200];
    pid_t pid;

    memset(far, 'x', sizeof(far) - 1);
    far[sizeof(far) - 1] = '\0';
    assert_int_equal(haproxy_ask(socket, "show info", patience(), &answer), -ENOENT);
    assert_int_equal(haproxy_ask(far, "show info", patience(), &answer), -ENAMETOOLONG);
    pid = haproxy_spawn();
    server_freeze(pid);
    assert_int_equal(haproxy_ask(socket, "show info", deadline_in(50), &answer), -ETIMEDOUT);
    assert_int_equal(haproxy_ask(socket, "show info", deadline_in(-1), &answer), -ETIMEDOUT);
    assert_null(answer);
    server_kill(pid);
    assert_int_equal(haproxy_ask(socket, "show info", patience(), &answer), -ECONNREFUSED);
}

static void deadline_holds_though_bytes_come(void **state)
{
    cleanup_free char *socket = scratch_path("stats.sock");
    pid_t flood = unix_flood(socket, "Name: "), client = fork();
    int status;

    if (client == 0) {
        char *answer;

        scratch_forget();
        _exit(haproxy_ask(socket, "show info", deadline_in(FLOOD_DEADLINE_MS), &answer) ==
                      -ETIMEDOUT
                  ? 0
                  : 1);
    }
    assert_int_equal(waitpid(client, &status, 0), client);
    assert_int_equal(status, 0);
    server_kill(flood);
}

static void full_backlog_is_waited_for(void **state)
{
    cleanup_free char *path = scratch_path("stats.sock"), *answer = NULL;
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
    assert_int_equal(haproxy_ask(path, "show info", deadline_in(30), &answer), -ETIMEDOUT);
    for (size_t i = 0; i <= count; i++)
        close(waiting[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_has_answered),
        cmocka_unit_test(what_keeps_clients_from_a_server),
        cmocka_unit_test(a_limit_of_connections_that_is_reached),
        cmocka_unit_test(statistics_that_are_none_are_refused),
        cmocka_unit_test_setup(haproxy_tells_of_itself, scratch_empty),
        cmocka_unit_test_setup(nobody_there_is_told_from_no_answer, scratch_empty),
        cmocka_unit_test_setup(deadline_holds_though_bytes_come, scratch_empty),
        cmocka_unit_test_setup(full_backlog_is_waited_for, scratch_empty),
    };

    return cmocka_run_group_tests_name("haproxy_stats", tests, scratch_make, scratch_remove);
}
