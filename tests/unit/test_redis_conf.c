// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that redis.conf is parsed as the server parses it. Undocumented behavior is compared with
 * a real server.
 */
#include "lib/redis/conf.h"
#include "lib/redis/conf_password.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

/* Writes a file in the scratch directory. The caller frees the returned path. */
static char *conf_file(const char *name, const char *text)
{
    char *path = scratch_path(name);

    assert_int_equal(file_write_atomic(path, text, 0600), 0);
    return path;
}

static void conf_write(const char *name, const char *text)
{
    free(conf_file(name, text));
}

static struct redis_conf *conf_of(const char *text)
{
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *problem = nullptr;
    struct redis_conf *conf;

    if (redis_conf_read(path, nullptr, &conf, &problem))
        fail_msg("refused: %s", problem);
    assert_null(problem);
    return conf;
}

/* Asserts that a file is rejected. "@" in the expected problem stands for `path`. */
static void assert_rejected(const char *path, int rc, const char *expected)
{
    cleanup_free char *problem = nullptr, *wanted = nullptr;
    struct redis_conf *conf;
    const char *rest = strchr(expected, '@');

    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), rc);
    assert_null(conf);
    wanted = xasprintf("%s%s", path, rest ? rest + 1 : expected);
    assert_string_equal(problem, wanted);
}

static void last_line_wins_ignoring_case(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of("port 1\n"
                                                         "  PORT\t6380  \r\n"
                                                         "# port 5\n"
                                                         "   # port 6\n"
                                                         "\r\n"
                                                         "unixsocket /run/redis.sock\n"
                                                         "appendonly");

    assert_string_equal(redis_conf_value(conf, "port"), "6380");
    assert_string_equal(redis_conf_value(conf, "Port"), "6380");
    assert_string_equal(redis_conf_argument(conf, "port", 0), "6380");
    assert_null(redis_conf_argument(conf, "port", 1));
    assert_string_equal(redis_conf_value(conf, "unixsocket"), "/run/redis.sock");
    assert_null(redis_conf_value(conf, "tls-port"));
    assert_null(redis_conf_argument(conf, "tls-port", 0));
    assert_null(redis_conf_value(conf, "appendonly")); /* The key has no value. */
}

/* A script that appends its lines on every run produces such a file. */
static void repeated_lines_are_not_limited(void **state)
{
    cleanup_free char *text = nullptr;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    for (int i = 0; i < 20000; i++)
        fprintf(out, "hz %d\nrequirepass x\n", i);
    fputs("hz 20\nhz 10\nport 1\nslaveof a 1\nreplicaof b 1\nslaveof a 1\n", out);
    assert_int_equal(fclose(out), 0);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    assert_string_equal(redis_conf_value(conf, "hz"), "10");
    assert_string_equal(redis_conf_value(conf, "port"), "1");
    assert_string_equal(redis_conf_value(conf, "replicaof"), "a");
}

static void legacy_and_valkey_aliases_are_one_key(void **state)
{
    static const char *const same[][2] = {
        {"replicaof", "slaveof"},
        {"masterauth", "primaryauth"},
        {"masteruser", "primaryuser"},
        {"slowlog-max-len", "commandlog-slow-execution-max-len"},
        {"slowlog-log-slower-than", "commandlog-execution-slower-than"},
        {"server-cpulist", "server_cpulist"},
        {"replica-priority", "slave-priority"},
        {"min-replicas-to-write", "min-slaves-to-write"},
        {"min-replicas-max-lag", "min-slaves-max-lag"},
        {"repl-ping-replica-period", "repl-ping-slave-period"},
        {"replica-read-only", "slave-read-only"},
        {"replica-announce-ip", "SLAVE-announce-ip"},
        {"replica-announce-port", "slave-announce-port"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(same); i++)
        for (size_t first = 0; first < 2; first++) {
            const char *one = same[i][first], *other = same[i][!first];
            cleanup_free char *text = xasprintf("%s one two\n%s three four\n", one, other);
            cleanup_redis_conf struct redis_conf *conf = conf_of(text);

            for (size_t alias = 0; alias < 2; alias++) {
                assert_string_equal(redis_conf_value(conf, same[i][alias]), "three");
                assert_string_equal(redis_conf_argument(conf, same[i][alias], 1), "four");
            }
        }
}

static void arguments_are_returned_individually(void **state)
{
    cleanup_redis_conf struct redis_conf *conf =
        conf_of("port 0\nreplicaof no one\nrename-command CONFIG \"\"\nsave 900 1 300 10\n"
                "sentinel monitor one 10.0.0.1 6379 2\nSentinel MONITOR two 10.0.0.2 6379 2\n"
                "sentinel auth-pass mymaster \"a b\"\n");

    assert_string_equal(redis_conf_value(conf, "port"), "0");
    assert_string_equal(redis_conf_argument(conf, "replicaof", 0), "no");
    assert_string_equal(redis_conf_argument(conf, "replicaof", 1), "one");
    assert_string_equal(redis_conf_argument(conf, "rename-command", 1), "");
    assert_string_equal(redis_conf_argument(conf, "save", 3), "10");
    assert_string_equal(redis_conf_argument(conf, "sentinel auth-pass", 2), "a b");
    assert_int_equal(redis_conf_monitored_names(conf)->count, 2);
    assert_string_equal(redis_conf_monitored_names(conf)->item[0], "one");
    assert_string_equal(redis_conf_monitored_names(conf)->item[1], "two");
    assert_int_equal(redis_conf_monitored_names(nullptr)->count, 0);
}

/* Returns a setting from a server that has read the file. The caller frees it. */
static char *server_value(const struct redis_endpoint *endpoint, const char *key)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    cleanup_strlist struct strlist reply = {};

    assert_int_equal(redis_client_open(endpoint, test_deadline(), &client, &problem), 0);
    assert_int_equal(redis_command_args(client, test_deadline(), &reply, "CONFIG", "GET", key), 0);
    assert_int_equal(reply.count, 2);
    return steal_pointer(&reply.item[1]);
}

/* Returns a setting of a real server that is started with this file. The caller frees it. */
static char *value_after_start(const char *key, const char *text)
{
    cleanup_free char *path = conf_file("redis.conf", text), *socket = scratch_path("redis.sock");
    const char *const argv[] = {"redis-server", path,   "--port", "0",
                                "--unixsocket", socket, nullptr};
    struct redis_endpoint endpoint = {.unix_path = socket};
    pid_t pid = server_spawn(argv);
    char *value;

    wait_for(redis_responds(&endpoint));
    value = server_value(&endpoint, key);
    server_kill(pid);
    return value;
}

/* Asserts that a real server and our parser read the same value. */
static void assert_server_agrees(const char *key, const char *line)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of(line);
    cleanup_free char *actual = value_after_start(key, line);

    if (redis_conf_value(conf, key))
        assert_string_equal(redis_conf_value(conf, key), actual);
    else
        assert_string_equal(actual, ""); /* An empty value is the same as unset. */
}

static void save_points_match_the_server(void **state)
{
    static const char *const files[] = {
        "save 1 1\nsave 2 2\n",
        "save 1 1\nsave\n",
        "save \"1 1\"\nsave \"\"\nsave '2 2' \n",
        "save 1 1\ninclude empty.conf\nsave 2 2\nsave 3 3\n",
        "save 1 1\ninclude none*.conf\nsave 2 2\n",
        "save 1 1\ninclude saves.conf\n",
        "include saves.conf\nsave\n",
        "include empty.conf\nsave 1 1\ninclude saves.conf\n",
        "save 1 1\ninclude empty.conf\nsave 2 2\ninclude s*.conf\n",
    };

    conf_write("empty.conf", "");
    conf_write("saves.conf", "save 8 8\nsave 9 9\n");
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        cleanup_free char *text = xasprintf("dir %s\n%s", scratch_dir, files[i]);
        cleanup_redis_conf struct redis_conf *conf = conf_of(text);
        cleanup_free char *ours = redis_conf_save_points(conf);
        cleanup_free char *actual = value_after_start("save", text);

        assert_string_equal(ours, actual);
        assert_int_equal(redis_conf_is_persistent(conf), *actual != '\0');
    }
}

/* Valkey joins quoted parts since version 9.0, and has roles since 9.2. */
static void grammar_of_valkey_9_is_read(void **state)
{
    cleanup_free char *users = conf_file("users.acl", "role reader ~* +@read\nuser a on\n");
    cleanup_free char *text = xasprintf("requirepass \"a \\\"\"b'c d'\naclfile %s\n", users);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    assert_string_equal(redis_conf_value(conf, "requirepass"), "a \"bc d");
    assert_true(redis_conf_has_user(conf, "a"));
    assert_false(redis_conf_has_user(conf, "reader"));
    assert_non_null(strstr(redis_conf_problem_without_valkey_9(conf),
                           "redis.conf:1: expected a space after the closing quote"));
}

static void several_arguments_may_share_their_quotes(void **state)
{
    cleanup_redis_conf struct redis_conf *conf =
        conf_of("oom-score-adj-values \"0 200 800\"\nslaveof 'n1 6379'\n");

    assert_string_equal(redis_conf_argument(conf, "oom-score-adj-values", 0), "0");
    assert_string_equal(redis_conf_value(conf, "replicaof"), "n1");
}

/* The aliases are checked against a real server. */
static void aliases_match_the_server(void **state)
{
    assert_server_agrees("replica-priority", "replica-priority 8\nslave-priority 7\n");
    assert_server_agrees("replica-announce-ip",
                         "replica-announce-ip 10.0.0.1\nslave-announce-ip n2\n");
    assert_server_agrees("replica-announce-port",
                         "slave-announce-port 1\nreplica-announce-port 2\n");
    assert_server_agrees("repl-ping-replica-period", "repl-ping-slave-period 3\n");
    assert_server_agrees("min-replicas-to-write", "min-slaves-to-write 2\n");
}

static void quotes_and_escapes_match_the_server(void **state)
{
    assert_server_agrees("masterauth", "masterauth \"a b\\\"c\\x41\\t\\n'\"\n");
    assert_server_agrees("masterauth", "masterauth 'a b\\'c\\x41\"'   \n");
    assert_server_agrees("masterauth", "masterauth a#b\n");
    assert_server_agrees("masterauth",
                         "MasterAuth \"first\"\r\nslave-priority 7\nmasterauth \"\"\n");
    assert_server_agrees("replica-priority", "slave-priority 7\nreplica-priority 8\n");
}

static void unbalanced_quotes_are_reported_without_contents(void **state)
{
    cleanup_free char *path = conf_file("redis.conf", "port 1\n\n# x\nrequirepass \"secret\n");

    assert_rejected(path, -EINVAL, "@:4: unbalanced quotes");
    assert_int_equal(file_write_atomic(path, "requirepass \"secret\"x'\n", 0600), 0);
    assert_rejected(path, -EINVAL, "@:1: unbalanced quotes");
}

static void unreadable_file_is_named(void **state)
{
    cleanup_free char *absent = scratch_path("absent");
    cleanup_free char *fifo = scratch_path("fifo");
    cleanup_free char *locked = conf_file("locked", "port 1\n");
    pid_t pid;
    int status;

    assert_rejected(absent, -ENOENT, "@: No such file or directory");
    assert_rejected(scratch_dir, -EISDIR, "@: is a directory; expected a file");
    assert_int_equal(mkfifo(fifo, 0600), 0);
    assert_rejected(fifo, -EINVAL, "@: is a special file; expected a regular file");
    assert_int_equal(chmod(scratch_dir, 0755), 0);
    assert_int_equal(chmod(locked, 0), 0);
    pid = fork();
    if (pid == 0) {
        cleanup_free char *problem = nullptr;
        struct redis_conf *conf;

        scratch_forget();
        if (geteuid() == 0 && setresuid(65534, 65534, 65534))
            _exit(1);
        _exit(redis_conf_read(locked, nullptr, &conf, &problem) == -EACCES &&
                      strstr(problem, locked)
                  ? 0
                  : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void includes_are_expanded_in_place(void **state)
{
    cleanup_free char *inner = conf_file("inner.conf", "port 2\nmaxclients 5\n");
    cleanup_free char *text = xasprintf("port 1\ninclude %s\nmaxclients 6\n", inner);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    assert_string_equal(redis_conf_value(conf, "port"), "2");
    assert_string_equal(redis_conf_value(conf, "maxclients"), "6");
    assert_null(redis_conf_argument(conf, "include", 0));
}

static void include_accepts_a_pattern(void **state)
{
    cleanup_free char *directory = scratch_path("conf[1].d");
    cleanup_free char *text = xasprintf("dir %s\ninclude *.conf\ninclude none*.conf\n", directory);
    cleanup_redis_conf struct redis_conf *conf = nullptr;

    assert_int_equal(dir_make(directory, 0700), 0);
    conf_write("conf[1].d/a.conf", "port 1\nmaxclients 7");
    conf_write("conf[1].d/b.conf", "port 2\n");
    conf_write("conf[1].d/c.other", "port 3\n");
    conf = conf_of(text);
    assert_string_equal(redis_conf_value(conf, "port"), "2");
    assert_string_equal(redis_conf_value(conf, "maxclients"), "7");
}

static void relative_includes_start_at_dir(void **state)
{
    cleanup_free char *directory = scratch_path("data");
    cleanup_free char *text = xasprintf("dir %s\ndir data\ninclude more.conf\n", scratch_dir);
    cleanup_redis_conf struct redis_conf *conf = nullptr;

    assert_int_equal(dir_make(directory, 0700), 0);
    conf_write("data/more.conf", "aclfile users.acl\n");
    conf_write("data/users.acl", "user default on >pw ~* +@all\n");
    conf = conf_of(text);
    assert_string_equal(redis_conf_default_password(conf), "pw");
}

static void failed_include_is_reported_with_its_line(void **state)
{
    cleanup_free char *text = xasprintf("\ninclude %s/absent.conf\n", scratch_dir);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *expected =
        xasprintf("@:2: %s/absent.conf: No such file or directory", scratch_dir);

    assert_rejected(path, -ENOENT, expected);
}

static void circular_includes_are_detected(void **state)
{
    cleanup_free char *text = xasprintf("include %s/b.conf\n", scratch_dir);
    cleanup_free char *back = xasprintf("port 1\ninclude %s/redis.conf\n", scratch_dir);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *problem = nullptr;
    struct redis_conf *conf;

    conf_write("b.conf", back);
    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), -ELOOP);
    assert_non_null(strstr(problem, ".conf:"));
    assert_non_null(strstr(problem, ": includes are circular or nested more than 16 deep"));
}

static void include_depth_is_limited(void **state)
{
    cleanup_free char *path = nullptr, *problem = nullptr;
    struct redis_conf *conf;

    for (int i = 0; i <= 17; i++) {
        cleanup_free char *name = xasprintf("%d.conf", i);
        cleanup_free char *text = xasprintf("include %s/%d.conf\n", scratch_dir, i + 1);

        conf_write(name, i < 17 ? text : "port 1\n");
    }
    path = scratch_path("0.conf");
    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), -ELOOP);
    free(steal_pointer(&path));
    free(steal_pointer(&problem));
    path = scratch_path("1.conf");
    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), 0);
    assert_string_equal(redis_conf_value(conf, "port"), "1");
    redis_conf_free(&conf);
}

static void distribution_file_is_parsed(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = nullptr;
    cleanup_free char *problem = nullptr;
    const char *path = tests_valkey() ? "/etc/valkey/valkey.conf" : "/etc/redis/redis.conf";

    if (access(path, R_OK))
        skip();
    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), 0);
    assert_string_equal(redis_conf_value(conf, "port"), "6379");
    assert_non_null(redis_conf_value(conf, "dir"));
}

static enum redis_bind bind_of(const char *line, const char *address)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of(line);

    return redis_conf_bind(conf, address);
}

static void bind_determines_the_listening_addresses(void **state)
{
    assert_int_equal(bind_of("port 1\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 127.0.0.1 -::1\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind 127.0.0.1 -10.0.0.1\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 10.0.0.11\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind * -::*\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 0.0.0.0\n", "10.0.0.1"), REDIS_BIND_COVERED);
    /* This listens on IPv6 only. */
    assert_int_equal(bind_of("bind ::\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind ::\n", "fd00::1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind *\n", "fd00::1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind fd00:0:0::1\n", "fd00::1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind *\nbind 127.0.0.1\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind \"127.0.0.1 10.0.0.1\"\n", "10.0.0.1"), REDIS_BIND_COVERED);
    /* This disables TCP. */
    assert_int_equal(bind_of("bind \"\"\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind localhost\n", "127.0.0.1"), REDIS_BIND_COVERED);
}

static bool is_persistent(const char *text)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    return redis_conf_is_persistent(conf);
}

static void persistence_is_enabled_by_default(void **state)
{
    assert_true(is_persistent("port 1\n"));
    assert_true(is_persistent("save \"\"\nappendonly yes\n"));
    assert_false(is_persistent("save \"\"\n"));
    assert_false(is_persistent("save\n"));
}

static void bind_is_formatted_on_one_line(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of("bind *\nbind 127.0.0.1 -::1\n");
    cleanup_redis_conf struct redis_conf *none = conf_of("port 1\n");
    cleanup_free char *text = redis_conf_bind_text(conf), *empty = redis_conf_bind_text(none);

    assert_string_equal(text, "127.0.0.1 -::1");
    assert_string_equal(empty, "");
}

static void effective_password_is_returned(void **state)
{
    static const char *const rules[][2] = {
        {"default on >one >two ~* +@all", "two"},
        {"default on >one <one >two", "two"},
        {"default on >one resetpass", nullptr},
        {"default on #5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8", "x"},
        {"default on >one NOPASS", nullptr},
        {"default on nopass >one", "one"},
        {"default on \">a b\"", "a b"},
        {"default off", nullptr},
        {"Default on >one", "x"},
        {"nobody on >one", "x"}};

    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        cleanup_free char *text = xasprintf("user %s\nrequirepass x\n", rules[i][0]);
        cleanup_redis_conf struct redis_conf *conf = conf_of(text);

        if (!str_eq(redis_conf_default_password(conf), rules[i][1]))
            fail_msg("user %s", rules[i][0]);
    }
}

/* Asserts that a real server authenticates the default user exactly as we predict. */
static void assert_login_matches_server(const char *text)
{
    cleanup_free char *path = conf_file("redis.conf", text), *socket = scratch_path("redis.sock");
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);
    const char *const argv[] = {"redis-server", path,   "--port", "0",
                                "--unixsocket", socket, nullptr};
    struct redis_endpoint endpoint = {.unix_path = socket};
    pid_t pid = server_spawn(argv);

    wait_for(redis_responds(&endpoint));
    for (int with_password = 0; with_password <= 1; with_password++) {
        cleanup_redis_client struct redis_client *client = nullptr;
        cleanup_free char *problem = nullptr;
        int rc = redis_client_open(&endpoint, test_deadline(), &client, &problem);

        if (endpoint.password || redis_conf_is_passwordless(conf))
            assert_int_equal(rc, 0);
        else
            assert_int_equal(rc, -EACCES);
        assert_string_equal(redis_client_error_text(client), "");
        endpoint.password = redis_conf_default_password(conf);
    }
    server_kill(pid);
}

static void default_user_matches_the_server(void **state)
{
    cleanup_free char *empty = conf_file("empty.acl", "user a on >a ~* +@all\n");
    cleanup_free char *full = conf_file("full.acl", "user default on >new ~* +@all\n");
    cleanup_free char *open = xasprintf("requirepass old\naclfile %s\n", empty);
    cleanup_free char *closed = xasprintf("requirepass old\naclfile %s\n", full);

    assert_login_matches_server("port 1\n");
    assert_login_matches_server("requirepass old\n");
    assert_login_matches_server("requirepass old\nrequirepass \"\"\n");
    assert_login_matches_server("user default on >new ~* +@all\nrequirepass old\n");
    assert_login_matches_server("requirepass old\nuser default on >new nopass ~* +@all\n");
    assert_login_matches_server("user default on nopass >new ~* +@all\n");
    assert_login_matches_server(
        "requirepass old\nuser default on ~* +@all " /* CONFIG REWRITE writes this form. */
        "#cba06b5736faf67e54b07b561eae94395e774c517a7d910a54369e1263ccfbd4\n");
    assert_login_matches_server(open);
    assert_login_matches_server(closed);
}

static void rejected_line_is_traced_to_its_file(void **state)
{
    cleanup_free char *inner = conf_file("inner.conf", "port 1\n\tmaxmemory 1 # byte \nport 2\n");
    cleanup_free char *text = xasprintf("port 2\nmaxmemory 2\ninclude %s\n", inner);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *first = redis_conf_file_of(path, nullptr, 2, "maxmemory 2");
    cleanup_free char *second = redis_conf_file_of(path, nullptr, 2, "maxmemory 1 # byte");
    cleanup_free char *none = redis_conf_file_of(path, nullptr, 7, "maxmemory 2");

    assert_string_equal(first, path);
    assert_string_equal(second, inner);
    assert_string_equal(none, path);
}

/*
 * Searches the heap, including freed memory. This finds nothing under a sanitizer, which has its
 * own heap.
 */
static bool heap_has(const char *text)
{
    cleanup_free char *maps = nullptr;
    const char *line;
    char *from, *to;

    assert_int_equal(file_read("/proc/self/maps", 1 << 20, &maps), 0);
    line = strstr(maps, "[heap]");
    while (line && line > maps && line[-1] != '\n')
        line--;
    return line && sscanf(line, "%p-%p", (void **)&from, (void **)&to) == 2 &&
           memmem(from, (size_t)(to - from), text, strlen(text));
}

static void no_password_stays_in_memory(void **state)
{
    static const char password[] = "so-many-letters-that-nothing-else-in-memory-is-like-it";
    static char text[20000]; /* This is the size of a real file. */
    struct redis_conf *conf;

    memset(text, '#', sizeof(text) / 2);
    snprintf(text + sizeof(text) / 2, sizeof(text) / 2, "\nrequirepass %s\n", password);
    conf = conf_of(text);
    redis_conf_free(&conf);
    /* free() overwrites the start of the block. */
    assert_false(heap_has(password + sizeof(password) / 2));
}

static void relative_paths_start_at_dir(void **state)
{
    cleanup_redis_conf struct redis_conf *conf =
        conf_of("logfile redis.log\ndir /var/lib/redis\npidfile /run/redis.pid\nunixsocket \"\"\n");
    cleanup_free char *log = redis_conf_path(conf, "logfile");
    cleanup_free char *pid = redis_conf_path(conf, "pidfile");

    assert_string_equal(log, "/var/lib/redis/redis.log");
    assert_string_equal(pid, "/run/redis.pid");
    assert_null(redis_conf_path(conf, "unixsocket"));
}

static void values_are_compared_ignoring_case(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of("protected-mode NO\nappendonly \"Yes\"\n");

    assert_true(redis_conf_equals(conf, "protected-mode", "no"));
    assert_true(redis_conf_equals(conf, "appendonly", "yes"));
    assert_false(redis_conf_equals(conf, "appendonly", "no"));
    assert_false(redis_conf_equals(conf, "cluster-enabled", "no"));
}

static void acl_file_has_no_quoting(void **state)
{
    cleanup_free char *users =
        conf_file("users.acl", "user default on >\"x ~*\r\n\nuser  default on >p\n");
    cleanup_free char *text = xasprintf("aclfile %s\n", users);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    /* Because of the two spaces, the second user's name is empty. */
    assert_string_equal(redis_conf_default_password(conf), "\"x");
}

static void invalid_acl_file_is_rejected(void **state)
{
    cleanup_free char *users = scratch_path("users.acl");
    cleanup_free char *text = xasprintf("port 1\naclfile %s\n", users);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *absent = xasprintf("@: %s: No such file or directory", users);
    cleanup_free char *problem = nullptr;
    struct redis_conf *conf;

    assert_rejected(path, -ENOENT, absent);
    assert_int_equal(file_write_atomic(users, "user a on\nusr b >secret\n", 0600), 0);
    assert_int_equal(redis_conf_read(path, nullptr, &conf, &problem), -EINVAL);
    assert_non_null(strstr(problem, "users.acl:2: expected \"user NAME ...\""));
    assert_null(strstr(problem, "secret"));
}

static void only_the_passwords_are_rewritten(void **state)
{
    static const char *const cases[][3] = {
        {"# requirepass a\n REQUIREPASS a\nhz 5\n'primaryauth' a", "#1 #2",
         "# requirepass a\nhz 5\nrequirepass \"n\\\"\"\nmasterauth \"n\\\"\"\n"
         "user default on ~* &* +@all #1 #2"},
        {"requirepass a\nuser default on #0 ~* &* +@all\nuser app on >a\n", "#1",
         "requirepass \"n\\\"\"\nuser app on >a\n"},
        {"user default on >a ~* +@all -flushall\n", "#1",
         "requirepass \"n\\\"\"\nuser default on ~* +@all -flushall #1\n"},
        {"user default on #0 ~* &* +@all\n", "#1", "user default on ~* &* +@all #1\n"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_redis_conf struct redis_conf *conf = conf_of(cases[i][0]);
        cleanup_strlist struct strlist rules = {};
        cleanup_free char *text = nullptr;

        strlist_split(cases[i][1], &rules);
        text = redis_conf_with_passwords(cases[i][0], conf, "n\"", &rules);
        assert_string_equal(text, cases[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(last_line_wins_ignoring_case, scratch_empty),
        cmocka_unit_test_setup(repeated_lines_are_not_limited, scratch_empty),
        cmocka_unit_test_setup(legacy_and_valkey_aliases_are_one_key, scratch_empty),
        cmocka_unit_test_setup(aliases_match_the_server, scratch_empty),
        cmocka_unit_test_setup(save_points_match_the_server, scratch_empty),
        cmocka_unit_test_setup(grammar_of_valkey_9_is_read, scratch_empty),
        cmocka_unit_test_setup(several_arguments_may_share_their_quotes, scratch_empty),
        cmocka_unit_test_setup(arguments_are_returned_individually, scratch_empty),
        cmocka_unit_test_setup(quotes_and_escapes_match_the_server, scratch_empty),
        cmocka_unit_test_setup(unbalanced_quotes_are_reported_without_contents, scratch_empty),
        cmocka_unit_test_setup(unreadable_file_is_named, scratch_empty),
        cmocka_unit_test_setup(includes_are_expanded_in_place, scratch_empty),
        cmocka_unit_test_setup(include_accepts_a_pattern, scratch_empty),
        cmocka_unit_test_setup(relative_includes_start_at_dir, scratch_empty),
        cmocka_unit_test_setup(failed_include_is_reported_with_its_line, scratch_empty),
        cmocka_unit_test_setup(circular_includes_are_detected, scratch_empty),
        cmocka_unit_test_setup(include_depth_is_limited, scratch_empty),
        cmocka_unit_test(distribution_file_is_parsed),
        cmocka_unit_test_setup(bind_determines_the_listening_addresses, scratch_empty),
        cmocka_unit_test_setup(persistence_is_enabled_by_default, scratch_empty),
        cmocka_unit_test_setup(bind_is_formatted_on_one_line, scratch_empty),
        cmocka_unit_test_setup(effective_password_is_returned, scratch_empty),
        cmocka_unit_test_setup(default_user_matches_the_server, scratch_empty),
        cmocka_unit_test_setup(rejected_line_is_traced_to_its_file, scratch_empty),
        cmocka_unit_test_setup(no_password_stays_in_memory, scratch_empty),
        cmocka_unit_test_setup(relative_paths_start_at_dir, scratch_empty),
        cmocka_unit_test_setup(values_are_compared_ignoring_case, scratch_empty),
        cmocka_unit_test_setup(only_the_passwords_are_rewritten, scratch_empty),
        cmocka_unit_test_setup(acl_file_has_no_quoting, scratch_empty),
        cmocka_unit_test_setup(invalid_acl_file_is_rejected, scratch_empty),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests_name("redis_conf", tests, scratch_make, scratch_remove);
}
