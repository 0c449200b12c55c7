// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis.conf read as the server reads it. Where its documentation does not say how that is, a real
 * server is asked.
 */
#include "lib/redis/conf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "server_run.h"

/* Writes a file below the scratch folder; caller frees its path. */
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
    cleanup_free char *problem = NULL;
    struct redis_conf *conf;

    if (redis_conf_read(path, NULL, &conf, &problem))
        fail_msg("refused: %s", problem);
    assert_null(problem);
    return conf;
}

/* A file that is refused, and how. `path` in the problem is written as "@". */
static void refused(const char *path, int rc, const char *expected)
{
    cleanup_free char *problem = NULL, *wanted = NULL;
    struct redis_conf *conf;
    const char *rest = strchr(expected, '@');

    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), rc);
    assert_null(conf);
    wanted = xasprintf("%s%s", path, rest ? rest + 1 : expected);
    assert_string_equal(problem, wanted);
}

static void last_line_counts_in_any_case(void **state)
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
    assert_null(redis_conf_value(conf, "appendonly")); /* a key without a value */
}

/* As a script leaves them that adds its lines each time that it runs. */
static void repeated_lines_have_no_bound(void **state)
{
    cleanup_free char *text = NULL;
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

static void names_of_old_and_of_valkey_are_one_key(void **state)
{
    static const char *const same[][2] = {
        {"replicaof", "slaveof"},
        {"masterauth", "primaryauth"},
        {"masteruser", "primaryuser"},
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

            for (size_t asked = 0; asked < 2; asked++) {
                assert_string_equal(redis_conf_value(conf, same[i][asked]), "three");
                assert_string_equal(redis_conf_argument(conf, same[i][asked], 1), "four");
            }
        }
}

static void settings_of_many_words_are_given_word_by_word(void **state)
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
    assert_int_equal(redis_conf_monitored_names(NULL)->count, 0);
}

/* What the server that reads the file has. Caller frees. */
static char *server_value(const struct redis_endpoint *endpoint, const char *key)
{
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    cleanup_strlist struct strlist reply = {0};

    assert_int_equal(redis_client_open(endpoint, patience(), &client, &problem), 0);
    assert_int_equal(redis_command_args(client, patience(), &reply, "CONFIG", "GET", key), 0);
    assert_int_equal(reply.count, 2);
    return steal_pointer(&reply.item[1]);
}

/* Both of a server and of us that read the same text. */
static void server_agrees(const char *key, const char *line)
{
    cleanup_free char *path = conf_file("redis.conf", line), *socket = scratch_path("redis.sock");
    cleanup_redis_conf struct redis_conf *conf = conf_of(line);
    const char *const argv[] = {"redis-server", path, "--port", "0", "--unixsocket", socket, NULL};
    struct redis_endpoint endpoint = {.unix_path = socket};
    cleanup_free char *theirs = NULL;
    pid_t pid = server_spawn(argv);

    wait_for(redis_answers(&endpoint));
    theirs = server_value(&endpoint, key);
    if (redis_conf_value(conf, key))
        assert_string_equal(redis_conf_value(conf, key), theirs);
    else
        assert_string_equal(theirs, ""); /* set to nothing is not set */
    server_kill(pid);
}

/* The server's own list of two names for one thing. */
static void server_takes_the_names_of_old_for_one_key(void **state)
{
    server_agrees("replica-priority", "replica-priority 8\nslave-priority 7\n");
    server_agrees("replica-announce-ip", "replica-announce-ip 10.0.0.1\nslave-announce-ip n2\n");
    server_agrees("replica-announce-port", "slave-announce-port 1\nreplica-announce-port 2\n");
    server_agrees("repl-ping-replica-period", "repl-ping-slave-period 3\n");
    server_agrees("min-replicas-to-write", "min-slaves-to-write 2\n");
}

static void quotes_and_escapes_are_the_servers(void **state)
{
    server_agrees("masterauth", "masterauth \"a b\\\"c\\x41\\t\\n'\"\n");
    server_agrees("masterauth", "masterauth 'a b\\'c\\x41\"'   \n");
    server_agrees("masterauth", "masterauth a#b\n");
    server_agrees("masterauth", "MasterAuth \"first\"\r\nslave-priority 7\nmasterauth \"\"\n");
    server_agrees("replica-priority", "slave-priority 7\nreplica-priority 8\n");
}

static void unbalanced_quotes_are_named_by_line_and_not_told(void **state)
{
    cleanup_free char *path = conf_file("redis.conf", "port 1\n\n# x\nrequirepass \"secret\n");

    refused(path, -EINVAL, "@:4: unbalanced quotes");
    assert_int_equal(file_write_atomic(path, "requirepass \"secret\"x\n", 0600), 0);
    refused(path, -EINVAL, "@:1: unbalanced quotes");
}

static void file_that_cannot_be_read_is_named(void **state)
{
    cleanup_free char *absent = scratch_path("absent");
    cleanup_free char *fifo = scratch_path("fifo");
    cleanup_free char *locked = conf_file("locked", "port 1\n");
    pid_t pid;
    int status;

    refused(absent, -ENOENT, "@: No such file or directory");
    refused(scratch_dir, -EISDIR, "@: is a directory; expected a file");
    assert_int_equal(mkfifo(fifo, 0600), 0);
    refused(fifo, -EINVAL, "@: is not a regular file");
    assert_int_equal(chmod(scratch_dir, 0755), 0);
    assert_int_equal(chmod(locked, 0), 0);
    pid = fork();
    if (pid == 0) {
        cleanup_free char *problem = NULL;
        struct redis_conf *conf;

        scratch_forget();
        if (geteuid() == 0 && setresuid(65534, 65534, 65534))
            _exit(1);
        _exit(redis_conf_read(locked, NULL, &conf, &problem) == -EACCES && strstr(problem, locked)
                  ? 0
                  : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void includes_are_read_on_the_spot(void **state)
{
    cleanup_free char *inner = conf_file("inner.conf", "port 2\nmaxclients 5\n");
    cleanup_free char *text = xasprintf("port 1\ninclude %s\nmaxclients 6\n", inner);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    assert_string_equal(redis_conf_value(conf, "port"), "2");
    assert_string_equal(redis_conf_value(conf, "maxclients"), "6");
    assert_null(redis_conf_argument(conf, "include", 0));
}

static void include_takes_a_pattern(void **state)
{
    cleanup_free char *directory = scratch_path("conf[1].d");
    cleanup_free char *text = xasprintf("dir %s\ninclude *.conf\ninclude none*.conf\n", directory);
    cleanup_redis_conf struct redis_conf *conf = NULL;

    assert_int_equal(dir_make(directory, 0700), 0);
    conf_write("conf[1].d/a.conf", "port 1\nmaxclients 7");
    conf_write("conf[1].d/b.conf", "port 2\n");
    conf_write("conf[1].d/c.other", "port 3\n");
    conf = conf_of(text);
    assert_string_equal(redis_conf_value(conf, "port"), "2");
    assert_string_equal(redis_conf_value(conf, "maxclients"), "7");
}

static void relative_names_follow_dir(void **state)
{
    cleanup_free char *directory = scratch_path("data");
    cleanup_free char *text = xasprintf("dir %s\ndir data\ninclude more.conf\n", scratch_dir);
    cleanup_redis_conf struct redis_conf *conf = NULL;

    assert_int_equal(dir_make(directory, 0700), 0);
    conf_write("data/more.conf", "aclfile users.acl\n");
    conf_write("data/users.acl", "user default on >pw ~* +@all\n");
    conf = conf_of(text);
    assert_string_equal(redis_conf_default_password(conf), "pw");
}

static void include_that_fails_is_named_by_its_line(void **state)
{
    cleanup_free char *text = xasprintf("\ninclude %s/absent.conf\n", scratch_dir);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *expected =
        xasprintf("@:2: %s/absent.conf: No such file or directory", scratch_dir);

    refused(path, -ENOENT, expected);
}

static void circle_of_includes_ends(void **state)
{
    cleanup_free char *text = xasprintf("include %s/b.conf\n", scratch_dir);
    cleanup_free char *back = xasprintf("port 1\ninclude %s/redis.conf\n", scratch_dir);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *problem = NULL;
    struct redis_conf *conf;

    conf_write("b.conf", back);
    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), -ELOOP);
    assert_non_null(strstr(problem, ".conf:"));
    assert_non_null(strstr(problem, ": includes are circular or nested more than 16 deep"));
}

static void depth_of_includes_is_bounded(void **state)
{
    cleanup_free char *path = NULL, *problem = NULL;
    struct redis_conf *conf;

    for (int i = 0; i <= 17; i++) {
        cleanup_free char *name = xasprintf("%d.conf", i);
        cleanup_free char *text = xasprintf("include %s/%d.conf\n", scratch_dir, i + 1);

        conf_write(name, i < 17 ? text : "port 1\n");
    }
    path = scratch_path("0.conf");
    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), -ELOOP);
    free(steal_pointer(&path));
    free(steal_pointer(&problem));
    path = scratch_path("1.conf");
    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), 0);
    assert_string_equal(redis_conf_value(conf, "port"), "1");
    redis_conf_free(&conf);
}

static void distributions_file_is_read(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = NULL;
    cleanup_free char *problem = NULL;
    const char *path = getenv("RHA_SERVER") ? "/etc/valkey/valkey.conf" : "/etc/redis/redis.conf";

    if (access(path, R_OK))
        skip();
    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), 0);
    assert_string_equal(redis_conf_value(conf, "port"), "6379");
    assert_non_null(redis_conf_value(conf, "dir"));
}

static enum redis_bind bind_of(const char *line, const char *address)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of(line);

    return redis_conf_bind(conf, address);
}

static void bind_tells_where_the_server_listens(void **state)
{
    assert_int_equal(bind_of("port 1\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 127.0.0.1 -::1\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind 127.0.0.1 -10.0.0.1\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 10.0.0.11\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind * -::*\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind 0.0.0.0\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind ::\n", "10.0.0.1"), REDIS_BIND_MISSING); /* IPv6 only */
    assert_int_equal(bind_of("bind ::\n", "fd00::1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind *\n", "fd00::1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind fd00:0:0::1\n", "fd00::1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind *\nbind 127.0.0.1\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind \"127.0.0.1 10.0.0.1\"\n", "10.0.0.1"), REDIS_BIND_COVERED);
    assert_int_equal(bind_of("bind \"\"\n", "10.0.0.1"), REDIS_BIND_MISSING); /* no TCP at all */
    assert_int_equal(bind_of("bind\n", "10.0.0.1"), REDIS_BIND_MISSING);
    assert_int_equal(bind_of("bind localhost\n", "127.0.0.1"), REDIS_BIND_COVERED);
}

static bool keeps(const char *text)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    return redis_conf_is_persistent(conf);
}

static void a_server_saves_unless_it_is_told_not_to(void **state)
{
    assert_true(keeps("port 1\n"));
    assert_true(keeps("save \"\"\nappendonly yes\n"));
    assert_false(keeps("save \"\"\n"));
    assert_false(keeps("save\n"));
}

static void bind_is_told_in_one_line(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of("bind *\nbind 127.0.0.1 -::1\n");
    cleanup_redis_conf struct redis_conf *none = conf_of("port 1\n");
    cleanup_free char *text = redis_conf_bind_text(conf), *empty = redis_conf_bind_text(none);

    assert_string_equal(text, "127.0.0.1 -::1");
    assert_string_equal(empty, "");
}

static void the_password_is_the_one_in_force(void **state)
{
    static const char *const rules[][2] = {
        {"default on >one >two ~* +@all", "two"},
        {"default on >one <one >two", "two"},
        {"default on >one resetpass", NULL},
        {"default on #5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8", "x"},
        {"default on >one NOPASS", NULL},
        {"default on nopass >one", "one"},
        {"default on \">a b\"", "a b"},
        {"default off", NULL},
        {"Default on >one", "x"},
        {"nobody on >one", "x"}};

    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        cleanup_free char *text = xasprintf("user %s\nrequirepass x\n", rules[i][0]);
        cleanup_redis_conf struct redis_conf *conf = conf_of(text);

        if (!str_eq(redis_conf_default_password(conf), rules[i][1]))
            fail_msg("user %s", rules[i][0]);
    }
}

/* The server lets in whoever names no user exactly as we say. */
static void server_agrees_who_may_log_in(const char *text)
{
    cleanup_free char *path = conf_file("redis.conf", text), *socket = scratch_path("redis.sock");
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);
    const char *const argv[] = {"redis-server", path, "--port", "0", "--unixsocket", socket, NULL};
    struct redis_endpoint endpoint = {.unix_path = socket};
    pid_t pid = server_spawn(argv);

    wait_for(redis_answers(&endpoint));
    for (int with_password = 0; with_password <= 1; with_password++) {
        cleanup_redis_client struct redis_client *client = NULL;
        cleanup_free char *problem = NULL;
        int rc = redis_client_open(&endpoint, patience(), &client, &problem);

        if (endpoint.password || redis_conf_is_passwordless(conf))
            assert_int_equal(rc, 0);
        else
            assert_int_equal(rc, -EACCES);
        assert_string_equal(redis_client_error_text(client), "");
        endpoint.password = redis_conf_default_password(conf);
    }
    server_kill(pid);
}

static void whoever_names_no_user_logs_in_as_the_server_has_it(void **state)
{
    cleanup_free char *empty = conf_file("empty.acl", "user a on >a ~* +@all\n");
    cleanup_free char *full = conf_file("full.acl", "user default on >new ~* +@all\n");
    cleanup_free char *open = xasprintf("requirepass old\naclfile %s\n", empty);
    cleanup_free char *closed = xasprintf("requirepass old\naclfile %s\n", full);

    server_agrees_who_may_log_in("port 1\n");
    server_agrees_who_may_log_in("requirepass old\n");
    server_agrees_who_may_log_in("requirepass old\nrequirepass \"\"\n");
    server_agrees_who_may_log_in("user default on >new ~* +@all\nrequirepass old\n");
    server_agrees_who_may_log_in("requirepass old\nuser default on >new nopass ~* +@all\n");
    server_agrees_who_may_log_in("user default on nopass >new ~* +@all\n");
    server_agrees_who_may_log_in(
        "requirepass old\nuser default on ~* +@all " /* CONFIG REWRITE's */
        "#cba06b5736faf67e54b07b561eae94395e774c517a7d910a54369e1263ccfbd4\n");
    server_agrees_who_may_log_in(open);
    server_agrees_who_may_log_in(closed);
}

static void line_that_the_server_refuses_is_found_in_its_file(void **state)
{
    cleanup_free char *inner = conf_file("inner.conf", "port 1\n\tmaxmemory 1 # byte \nport 2\n");
    cleanup_free char *text = xasprintf("port 2\nmaxmemory 2\ninclude %s\n", inner);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *first = redis_conf_file_of(path, NULL, 2, "maxmemory 2");
    cleanup_free char *second = redis_conf_file_of(path, NULL, 2, "maxmemory 1 # byte");
    cleanup_free char *none = redis_conf_file_of(path, NULL, 7, "maxmemory 2");

    assert_string_equal(first, path);
    assert_string_equal(second, inner);
    assert_string_equal(none, path);
}

/* Also where memory was given back. A sanitizer has a heap of its own, and nothing is found there.
 */
static bool heap_has(const char *text)
{
    cleanup_free char *maps = NULL;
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
    static char text[20000]; /* as long as a real one */
    struct redis_conf *conf;

    memset(text, '#', sizeof(text) / 2);
    snprintf(text + sizeof(text) / 2, sizeof(text) / 2, "\nrequirepass %s\n", password);
    conf = conf_of(text);
    redis_conf_free(&conf);
    assert_false(heap_has(password + sizeof(password) / 2)); /* free() uses the beginning */
}

static void names_of_files_begin_at_dir(void **state)
{
    cleanup_redis_conf struct redis_conf *conf =
        conf_of("logfile redis.log\ndir /var/lib/redis\npidfile /run/redis.pid\nunixsocket \"\"\n");
    cleanup_free char *log = redis_conf_path(conf, "logfile");
    cleanup_free char *pid = redis_conf_path(conf, "pidfile");

    assert_string_equal(log, "/var/lib/redis/redis.log");
    assert_string_equal(pid, "/run/redis.pid");
    assert_null(redis_conf_path(conf, "unixsocket"));
}

static void yes_is_yes_in_any_case(void **state)
{
    cleanup_redis_conf struct redis_conf *conf = conf_of("protected-mode NO\nappendonly \"Yes\"\n");

    assert_true(redis_conf_equals(conf, "protected-mode", "no"));
    assert_true(redis_conf_equals(conf, "appendonly", "yes"));
    assert_false(redis_conf_equals(conf, "appendonly", "no"));
    assert_false(redis_conf_equals(conf, "cluster-enabled", "no"));
}

static void acl_file_knows_no_quotes(void **state)
{
    cleanup_free char *users =
        conf_file("users.acl", "user default on >\"x ~*\r\n\nuser  default on >p\n");
    cleanup_free char *text = xasprintf("aclfile %s\n", users);
    cleanup_redis_conf struct redis_conf *conf = conf_of(text);

    /* Two blanks: the name of the second user is empty. */
    assert_string_equal(redis_conf_default_password(conf), "\"x");
}

static void acl_file_is_refused_like_the_server_does(void **state)
{
    cleanup_free char *users = scratch_path("users.acl");
    cleanup_free char *text = xasprintf("port 1\naclfile %s\n", users);
    cleanup_free char *path = conf_file("redis.conf", text);
    cleanup_free char *absent = xasprintf("@: %s: No such file or directory", users);
    cleanup_free char *problem = NULL;
    struct redis_conf *conf;

    refused(path, -ENOENT, absent);
    assert_int_equal(file_write_atomic(users, "user a on\nusr b >secret\n", 0600), 0);
    assert_int_equal(redis_conf_read(path, NULL, &conf, &problem), -EINVAL);
    assert_non_null(strstr(problem, "users.acl:2: expected \"user NAME ...\""));
    assert_null(strstr(problem, "secret"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(last_line_counts_in_any_case, scratch_empty),
        cmocka_unit_test_setup(repeated_lines_have_no_bound, scratch_empty),
        cmocka_unit_test_setup(names_of_old_and_of_valkey_are_one_key, scratch_empty),
        cmocka_unit_test_setup(server_takes_the_names_of_old_for_one_key, scratch_empty),
        cmocka_unit_test_setup(settings_of_many_words_are_given_word_by_word, scratch_empty),
        cmocka_unit_test_setup(quotes_and_escapes_are_the_servers, scratch_empty),
        cmocka_unit_test_setup(unbalanced_quotes_are_named_by_line_and_not_told, scratch_empty),
        cmocka_unit_test_setup(file_that_cannot_be_read_is_named, scratch_empty),
        cmocka_unit_test_setup(includes_are_read_on_the_spot, scratch_empty),
        cmocka_unit_test_setup(include_takes_a_pattern, scratch_empty),
        cmocka_unit_test_setup(relative_names_follow_dir, scratch_empty),
        cmocka_unit_test_setup(include_that_fails_is_named_by_its_line, scratch_empty),
        cmocka_unit_test_setup(circle_of_includes_ends, scratch_empty),
        cmocka_unit_test_setup(depth_of_includes_is_bounded, scratch_empty),
        cmocka_unit_test(distributions_file_is_read),
        cmocka_unit_test_setup(bind_tells_where_the_server_listens, scratch_empty),
        cmocka_unit_test_setup(a_server_saves_unless_it_is_told_not_to, scratch_empty),
        cmocka_unit_test_setup(bind_is_told_in_one_line, scratch_empty),
        cmocka_unit_test_setup(the_password_is_the_one_in_force, scratch_empty),
        cmocka_unit_test_setup(whoever_names_no_user_logs_in_as_the_server_has_it, scratch_empty),
        cmocka_unit_test_setup(line_that_the_server_refuses_is_found_in_its_file, scratch_empty),
        cmocka_unit_test_setup(no_password_stays_in_memory, scratch_empty),
        cmocka_unit_test_setup(names_of_files_begin_at_dir, scratch_empty),
        cmocka_unit_test_setup(yes_is_yes_in_any_case, scratch_empty),
        cmocka_unit_test_setup(acl_file_knows_no_quotes, scratch_empty),
        cmocka_unit_test_setup(acl_file_is_refused_like_the_server_does, scratch_empty),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests_name("redis_conf", tests, scratch_make, scratch_remove);
}
