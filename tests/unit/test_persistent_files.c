// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pins the name and format of each persistent file but the epoch file. An upgrade finds these files
 * on disk, so a sample may gain additions, but must not change otherwise. Writers and readers are
 * each compared with the sample, because a round trip would miss a change that is made to both.
 */
#include "scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "agents/cli/support/restart_progress.h"
#include "agents/redis/watch/gate/supervisor.c"         // NOLINT(bugprone-suspicious-include)
#include "agents/redis/watch/monitor/rejected_writes.c" // NOLINT(bugprone-suspicious-include)
#include "agents/sentinel/server/sentinel.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/running/probe.h"
#include <errno.h>

static struct ocf_context context = {.instance = "test", .action = "validate-all"};
static const struct redis_params redis_params = {};
static struct redis_server server = {.context = &context, .params = &redis_params};

/* Replaces each @ with the state directory, which also has the data. The caller frees the text. */
static char *expand(const char *text)
{
    cleanup_strlist struct strlist parts = {};
    cleanup_free char *copy = xstrdup(text);

    for (char *rest = copy; rest;)
        strlist_append(&parts, strsep(&rest, "@"), nullptr);
    return strlist_join((const char *const *)parts.item, context.state_dir, context.state_dir);
}

static void put(const char *name, const char *sample)
{
    cleanup_free char *text = expand(sample);

    assert_int_equal(state_file_write(context.state_dir, name, text), 0);
}

static void assert_file(const char *name, const char *sample)
{
    cleanup_free char *text = state_file_read(context.state_dir, name), *expected = expand(sample);

    assert_non_null(text);
    assert_string_equal(text, expected);
}

static void configure(const char *text)
{
    cleanup_free char *path = expand("@/redis.conf"), *problem = nullptr;

    put("redis.conf", text);
    redis_conf_free(&server.conf);
    assert_int_equal(redis_conf_read(path, &server.privileges, &server.conf, &problem), 0);
}

static int set_up(void **state)
{
    context.run_dir = context.state_dir = scratch_path("test");
    server.config = "redis.conf";
    server.binary = "/none";
    server.privileges = (struct privileges){.uid = geteuid(), .gid = getegid()};
    return dir_make(context.state_dir, 0700);
}

static int tear_down(void **state)
{
    free((char *)context.state_dir);
    redis_conf_free(&server.conf);
    return scratch_empty(state);
}

#define DATA_SETTINGS                                                                              \
    "dir=@\ndbfilename=d.rdb\nappendonly=yes\nappendfilename=a\nappenddirname=.\ndatabases=20\n"   \
    "aclfile=@/acl\nunixsocket=@/socket\nlogfile=@/log\npidfile=@/pid\n"

/* The AOF has the base 2, the last file 3, and 7 bytes. */
static void make_dataset(void)
{
    put("acl", "");
    configure("dir @\ndbfilename d.rdb\nappendonly yes\nappendfilename a\nappenddirname .\n"
              "databases 20\naclfile @/acl\nunixsocket @/socket\nlogfile @/log\npidfile @/pid\n");
    put("d.rdb", "REDIS");
    put("a.manifest", "file a.2 seq 2 type b\nfile a.3 seq 3 type i\n");
    put("a.2", "123");
    put("a.3", "4567");
}

static struct redis_stored start_from(const char *sample)
{
    cleanup_strlist struct strlist options = {};

    if (sample)
        put("data", sample);
    assert_int_equal(redis_data_prepare(&server, false, &options), OCF_SUCCESS);
    return redis_stored_load(&context);
}

static void data_is_written(void **state)
{
    const struct redis_view view = {.state = REDIS_PRIMARY};

    make_dataset();
    (void)start_from(nullptr);
    redis_data_record_shutdown(&server, &view, 0);
    assert_file("data", DATA_SETTINGS "newest=aof\nextent=2 3 7\ntwins=no\nended=saved");
    redis_conf_free(&server.conf);
    redis_data_record(&server, &view);
    assert_file("data", DATA_SETTINGS "newest=aof\nextent=2 3 7\ntwins=no\nended=no");
}

static void data_is_read(void **state)
{
    make_dataset();
    assert_int_equal(start_from(DATA_SETTINGS "extent=2 3 7\nended=saved").files,
                     PROTOCOL_FILES_CLEAN);
    assert_int_equal(start_from(DATA_SETTINGS "extent=2 3 7\nended=no").files,
                     PROTOCOL_FILES_UNCLEAN);
    assert_int_equal(start_from(DATA_SETTINGS "extent=2 3 8\nended=saved").files,
                     PROTOCOL_FILES_TRUNCATED);
    assert_true(start_from(DATA_SETTINGS "newest=aof\nended=saved").from_aof);
    assert_false(start_from(DATA_SETTINGS "newest=rdb\nextent=2 3 7\nended=saved").from_aof);
    assert_file("data", DATA_SETTINGS "newest=rdb\nextent=2 3 7\nended=saved");
}

static void user_settings(void **state)
{
    configure("replica-priority 0\nmin-replicas-to-write 1\nrepl-backlog-ttl 0\n");
    server.priority = 70;
    server.min_replicas = 12;
    assert_int_equal(redis_save_endpoint(&server), 0);
    assert_file("priority", "70\n");
    assert_file("min-replicas", "12\n");
    redis_load_user_settings(&server);
    assert_int_equal(server.priority, 70);
    assert_int_equal(server.min_replicas, 12);
}

static void rejected_writes(void **state)
{
    static struct watch watch;
    struct rejected_writes tracker = {.watch = &watch,
                                      .saved = {.run = 0xa1,
                                                .errors = 12,
                                                .rejecting_run = 0xb3,
                                                .complete_offset = 14,
                                                .backlog_start = 15,
                                                .backlog_size = 16}};

    watch.context = context;
    assert_int_equal(write_record(&tracker), 0);
    assert_file("rejected-writes", "a1 12 b3 14 15 16\n");
    read_record(&watch, &tracker.record);
    assert_memory_equal(&tracker.record, &tracker.saved, sizeof(tracker.saved));
}

static void damaged_record_of_rejected_writes_is_not_a_complete_dataset(void **state)
{
    static struct watch watch;
    struct rejected_writes tracker = {.watch = &watch};

    watch.context = context;
    put("rejected-writes", "a1 12 ");
    read_record(&watch, &tracker.record);
    assert_int_not_equal(tracker.record.rejecting_run, 0);
    assert_int_equal(tracker.record.complete_offset, 0);
    assert_int_equal(write_record(&tracker), -EBADMSG);
    assert_file("rejected-writes", "a1 12 ");
}

static void synchronous_mode(void **state)
{
    struct gate_supervisor supervisor;

    gate_supervisor_open(&supervisor, &context);
    assert_false(awaits_haproxy(&supervisor));
    put("synchronous-postponed", "");
    assert_true(awaits_haproxy(&supervisor));
    assert_true(accept_layout(&supervisor, &(struct gate_task){.is_in_use = true}));
    assert_file("synchronous", "");
    assert_true(accept_layout(&supervisor, &(struct gate_task){}));
}

static void set_aside(void **state)
{
    assert_int_equal(set_aside_mark_done(&server, "request-1"), 0);
    assert_file("set-aside", "request-1");
}

static void restart_progress(void **state)
{
    cleanup_free char *real_path = restart_progress_path("cache"), *path = expand("@/restart");
    cleanup_strlist struct strlist written = {}, nodes = {};

    assert_string_equal(real_path, "/var/lib/redis-ha/redis/cache/restart");
    strlist_append(&written, "n1", "n2", nullptr);
    assert_int_equal(restart_progress_write(path, "apt upgrade", &written), 0);
    assert_file("restart", "apt upgrade\nn1\nn2\n");
    assert_int_equal(restart_progress_read(path, "apt upgrade", &nodes), 0);
    assert_int_equal(nodes.count, 2);
    assert_string_equal(nodes.item[1], "n2");
    assert_int_equal(restart_progress_read(path, "another command", &nodes), 0);
    put("restart", "apt upgrade\nn1\nn");
    assert_int_equal(restart_progress_read(path, "apt upgrade", &nodes), -EBADMSG);
    put("restart", "");
    assert_int_equal(restart_progress_read(path, "apt upgrade", &nodes), -EBADMSG);
    assert_int_equal(nodes.count, 2);
}

static void sentinel_files(void **state)
{
    static const struct sentinel_params params = {.binary = "/none", .user = "root"};
    cleanup_sentinel_server struct sentinel_server sentinel = {};
    const char *identity = "a1 b2 c3 192.0.2.1 >d4 >e5\n";

    put("identity", identity);
    put("redis", "cache");
    sentinel_server_open(&sentinel, &context, &params);
    assert_string_equal(sentinel.redis, "cache");
    assert_string_equal(sentinel.self.id, "a1");
    assert_string_equal(sentinel.self.secret, "b2");
    assert_string_equal(sentinel.self.key, "c3");
    assert_string_equal(sentinel.self.address, "192.0.2.1");
    assert_string_equal(sentinel.self.peer_keys, " >d4 >e5");
    assert_string_equal(sentinel.conf_path + strlen(context.state_dir), "/data/sentinel.conf");
    assert_int_equal(state_file_write(context.state_dir, "identity", nullptr), 0);
    assert_int_equal(sentinel_identity_write(&sentinel), 0);
    assert_file("identity", identity);
}

/* No hard link can lead to /proc, so that file is copied. */
static void files_of_a_running_server_are_kept_once(void **state)
{
    cleanup_free char *dir = expand("dir=@"), *elsewhere = expand("@/log.aof");
    cleanup_strlist struct strlist settings = {};

    put("unrelated", "file");
    strlist_append(&settings, dir, "dbfilename=dump.rdb", "appenddirname=logs",
                   "appendfilename=log.aof", nullptr);
    assert_int_equal(set_aside_links(nullptr, &settings, "before-epoch-7"), -ENODATA);
    put("dump.rdb", "newer");
    assert_int_equal(symlink("/proc/sys/kernel/ostype", elsewhere), 0);
    assert_int_equal(set_aside_links(nullptr, &settings, "before-epoch-7"), 0);
    assert_file("dump.rdb", "newer");
    put("dump.rdb", "replaced");
    assert_int_equal(set_aside_links(nullptr, &settings, "before-epoch-7"), 0);
    assert_file("before-epoch-7/dump.rdb", "newer");
    assert_file("before-epoch-7/log.aof", "Linux\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(data_is_written, set_up, tear_down),
        cmocka_unit_test_setup_teardown(data_is_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(user_settings, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rejected_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(damaged_record_of_rejected_writes_is_not_a_complete_dataset,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(synchronous_mode, set_up, tear_down),
        cmocka_unit_test_setup_teardown(set_aside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_of_a_running_server_are_kept_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(restart_progress, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sentinel_files, set_up, tear_down),
    };

    return cmocka_run_group_tests_name("persistent_files", tests, scratch_make, scratch_remove);
}
