// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The scratch server is polled with INFO on a Unix socket in its directory until it has loaded.
 */
#include "lib/ha/scratch/scratch.h"

#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/redis_resource/running/log_parser.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/redis_resource/settings/confinement.h"
#include "lib/process/memory.h"
#include "lib/process/run.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>
#include <unistd.h>

constexpr int LOAD_MS = 60 * 60 * 1000;
constexpr int START_MS = 1500;
constexpr int COMMANDS_MS = 500;
constexpr int ATTEMPTS = 3;
/* This many bytes of memory remain for the real server and the rest of the node. */
#define RESERVE (INT64_C(128) << 20)

struct scratch {
    const struct dump *dump;
    struct redis_endpoint endpoint;
    struct progress progress;
    struct scratch_result result;
    bool is_decided;
    bool tests_config; /* The server has no data. The question is whether the agent could use it. */
    bool replays_sample;           /* Such a server loads SCRATCH_AOF. */
    struct scratch_config *config; /* Otherwise this gets its users and settings. */
    bool converts, has_data;       /* See scratch_convert(). */
    bool is_saving;
};

static struct scratch_result not_verified(const char *reason)
{
    return (struct scratch_result){.outcome = SCRATCH_NOT_VERIFIED, .reason = reason};
}

static struct scratch_result failed(const char *reason)
{
    return (struct scratch_result){.outcome = SCRATCH_FAILED, .reason = reason};
}

/* Returns NULL if the dataset fits in memory with a margin of a quarter, and otherwise why not. */
static const char *check_memory(const struct rdb_summary *summary)
{
    int64_t dataset = MIN(MAX(summary->memory, summary->size), INT64_MAX / 2);
    int64_t needed = dataset + dataset / 4 + RESERVE;
    int64_t available = memory_available();

    if (available < 0)
        return "the amount of available memory is unknown";
    if (available < needed)
        return text_format("a scratch server needs about %s of memory, and %s is available",
                           format_bytes(needed), format_bytes(available));
    return nullptr;
}

/*
 * Makes the modules available in the scratch directory. Redis resolves a relative module path in
 * its working directory, and no option can override a `loadmodule` line. The first component of
 * such a path therefore gets a symbolic link to the real directory. Returns NULL, or why the
 * scratch server cannot load a module.
 */
static const char *link_modules(const struct redis_server *server, const char *directory)
{
    const struct strlist *modules = redis_conf_modules(server->conf);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    for (size_t i = 0; i < modules->count; i++) {
        const char *path = modules->item[i], *first, *target;

        if (*path == '/')
            continue;
        while (str_starts(path, "./"))
            path += 1 + strspn(path + 1, "/");
        first = text_format("%.*s", (int)strcspn(path, "/"), path);
        if (str_eq(first, ".."))
            return text_format("a scratch server needs an absolute path for the module %s", path);
        target = text_format("%s/%s", redis_conf_data_dir(server->conf), first);
        if (symlink(target, text_format("%s/%s", directory, first)) < 0 && errno != EEXIST)
            return text_format("the module %s cannot be linked: %s", path, strerror(errno));
    }
    return nullptr;
}

static bool needs_tls(const struct redis_server *server)
{
    if (server->params->tls || redis_conf_number(server->conf, "tls-port", 0, 65535, 0))
        return true;
    return redis_conf_equals(server->conf, "tls-replication", "yes");
}

/* `tls-replication yes` makes Redis load its TLS settings although it has no TLS port. */
static void add_tls_options(const struct redis_server *server, const char *directory,
                            struct strlist *argv)
{
    static const char *const paths[] = {REDIS_TLS_PATH_SETTINGS};

    strlist_add_pair(argv, "--tls-replication", "yes");
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        cleanup_free char *path = redis_conf_path(server->conf, paths[i]);

        strlist_add_pair(argv, text_format("--%s", paths[i]), path);
    }
    /* TLS replication requires a CA, but the real server may not need one. */
    if (!server->uses_tls && redis_conf_equals(server->conf, "tls-auth-clients", "no"))
        strlist_add_pair(argv, "--tls-ca-cert-dir", directory);
}

/* The server must load all of the AOF or fail, and no rewrite may keep it from saving. */
static void add_conversion_options(const struct redis_server *server, struct strlist *argv)
{
    strlist_add_pair(argv, "--auto-aof-rewrite-percentage", "0");
    for_each_aof_setting (setting) {
        if (setting->treatment == AOF_STRICT_LOAD && aof_setting_conflict(setting, server->conf))
            strlist_add_pair(argv, text_format("--%s", setting->name), setting->value);
    }
}

/* Options on the command line override redis.conf. */
static void build_command(const struct scratch *scratch, const char *directory,
                          struct strlist *argv)
{
    /* A server that was built without one of these features rejects its option. */
    static const char *const other_ports[] = {"tls-port", "rdma-port"};
    const struct redis_server *server = &scratch->dump->server;
    cleanup_free char *aclfile = redis_conf_path(server->conf, "aclfile");

    strlist_append(argv, server->binary, server->config, nullptr);
    strlist_append(argv, "--dir", directory, "--dbfilename", SCRATCH_RDB, nullptr);
    strlist_append(argv, "--port", "0", "--unixsocket", scratch->endpoint.unix_path, nullptr);
    strlist_append(argv, "--unixsocketperm", "700", nullptr);
    /* The agent starts a detached replica, which rejects PSYNC instead of starting a full sync. */
    if (scratch->tests_config)
        strlist_append(argv, "--replicaof", REDIS_DETACHED_HOST, REDIS_DETACHED_PORT, nullptr);
    else
        strlist_append(argv, "--replicaof", "no", "one", nullptr);
    strlist_add_pair(argv, "--appendonly",
                     scratch->replays_sample || scratch->converts ? "yes" : "no");
    if (scratch->converts)
        add_conversion_options(server, argv);
    strlist_append(argv, "--appendfilename", SCRATCH_AOF, "--pidfile", "", nullptr);
    strlist_append(argv, "--daemonize", "no", "--supervised", "no", nullptr);
    strlist_append(argv, "--logfile", "", "--syslog-enabled", "no", nullptr);
    /* A server without keys neither saves nor evicts, and is to show what the files say. */
    if (!scratch->config)
        strlist_append(argv, "--save", "", "--maxmemory-policy", "noeviction", nullptr);
    /* If memory runs out after all, the kernel must kill this server and not the real one. */
    strlist_append(argv, "--oom-score-adj", "absolute", nullptr);
    strlist_append(argv, "--oom-score-adj-values", "1000", "1000", "1000", nullptr);
    for (size_t i = 0; i < ARRAY_SIZE(other_ports); i++) {
        if (redis_conf_value(server->conf, other_ports[i]))
            strlist_add_pair(argv, text_format("--%s", other_ports[i]), "0");
    }
    if (scratch->tests_config && needs_tls(server))
        add_tls_options(server, directory, argv);
    else if (redis_conf_value(server->conf, "tls-replication"))
        strlist_add_pair(argv, "--tls-replication", "no");
    strlist_add_pair(argv, "--aclfile", aclfile); /* It may be relative to the real directory. */
}

static void query(const struct scratch *scratch, const char *const *command, struct strlist *reply)
{
    const char *problem;

    if (dump_command(&scratch->endpoint, command, reply, &problem))
        strlist_wipe(reply);
}

/*
 * Checks that the scratch server accepts the required commands. The agent's `start` fails if the
 * server rejects a command that a change of its role needs.
 */
static struct scratch_result test_commands(const struct scratch *scratch)
{
    struct redis_server server = scratch->dump->server;
    struct deadline deadline = deadline_in(COMMANDS_MS);
    const char *missing;

    server.endpoint = scratch->endpoint;
    query(scratch, (const char *const[]){"INFO", nullptr}, &scratch->config->info);
    query(scratch, (const char *const[]){"ACL", "LIST", nullptr}, &scratch->config->users);
    query(scratch, (const char *const[]){"CONFIG", "GET", "*", nullptr},
          &scratch->config->settings);
    missing = text_own(redis_missing_permission(&server, deadline));
    if (!missing)
        missing = text_own(redis_missing_replication_permission(&server, deadline));
    return (struct scratch_result){.outcome = missing ? SCRATCH_FAILED : SCRATCH_LOADED,
                                   .reason = missing};
}

static struct scratch_result credentials_rejected(const struct redis_server *server)
{
    const char *reason = "the server would reject the agent's credentials; expected a user and "
                         "password in auth_file that redis.conf or its ACL file accepts";

    if (!server->auth_file)
        reason = "the server would reject the agent, because `requirepass` is not a password of "
                 "the default user; correct redis.conf, or set auth_file";
    return failed(reason);
}

static struct scratch_result loaded(const struct redis_info *info)
{
    return (struct scratch_result){.outcome = SCRATCH_LOADED,
                                   .keys = info->keys,
                                   .load_errors = info->unexpected_errors,
                                   .memory = info->memory_used - info->memory_not_counted};
}

/* Takes the next step with a server that has loaded an AOF. Returns false once there is a result.
 */
static bool continue_conversion(struct scratch *scratch, const struct redis_info *info)
{
    const char *problem;

    if (scratch->is_saving && info->rdb_saving)
        return true;
    if (scratch->is_saving) {
        scratch->result = str_eq(info->rdb_save_status, "ok")
                              ? loaded(info)
                              : not_verified("the scratch server could not save the dataset");
    } else if (info->unexpected_errors > 0) {
        scratch->result = failed(text_format("it has rejected %s commands of the append-only file",
                                             format_number((uint64_t)info->unexpected_errors)));
    } else if (scratch->has_data && !info->aof_size) {
        scratch->result = failed("it has ignored the append-only file, which needs Redis 7");
    } else if (dump_command(&scratch->endpoint, (const char *const[]){"BGSAVE", nullptr}, nullptr,
                            &problem)) {
        scratch->result = not_verified(text_format("the scratch server cannot save: %s", problem));
    } else {
        scratch->is_saving = true;
        scratch->progress = progress_begin("Saving the dataset");
        return true;
    }
    return false;
}

static bool keep_waiting(struct scratch *scratch, const struct redis_info *info)
{
    bool is_known = info->loading && info->loading_bytes > 0;

    progress_update(&scratch->progress, is_known ? info->loaded_bytes : -1,
                    is_known ? info->loading_bytes : -1);
    return scratch->dump->should_continue(scratch->dump->data);
}

/* Checks whether the server has finished loading. Returns false to have it killed. */
static bool poll_server(void *data)
{
    struct scratch *scratch = data;
    struct redis_info info = {};
    int rc = dump_query_info(&scratch->endpoint, &info);

    if (scratch->tests_config && !scratch->replays_sample && (!rc || rc == -EREMOTEIO)) {
        scratch->result = test_commands(scratch);
    } else if (scratch->tests_config && rc == -EACCES) {
        scratch->result = credentials_rejected(&scratch->dump->server);
    } else if (!rc && !info.loading && scratch->converts) {
        if (continue_conversion(scratch, &info))
            return keep_waiting(scratch, &info);
    } else if (!rc && !info.loading) {
        scratch->result = loaded(&info);
    } else if (rc == -EACCES || rc == -EREMOTEIO) {
        scratch->result = not_verified("the scratch server rejects the resource's credentials");
    } else if (memory_available() < RESERVE / 2) {
        scratch->result = not_verified("memory ran low while the scratch server was loading it");
    } else {
        return scratch->tests_config || keep_waiting(scratch, &info);
    }
    scratch->is_decided = true;
    return false;
}

static const char *explain_exit(const struct redis_server *server, struct run_result *run)
{
    bool in_config;
    char *reason =
        redis_log_exit_reason(run->output, server->config, &server->privileges, &in_config);
    const char *hint = redis_sandbox_hint(server, reason);

    if (!reason)
        return text_format("%sthe server exited with code %d", hint, run->exit_code);
    str_one_line(reason);
    return text_format("%s%s", hint, text_own(reason));
}

static struct scratch_result run_server(struct scratch *scratch, const char *directory)
{
    const struct redis_server *server = &scratch->dump->server;
    cleanup_sandbox struct sandbox sandbox = SANDBOX_CLOSED;
    const struct run_options options = {.deadline =
                                            deadline_in(scratch->tests_config ? START_MS : LOAD_MS),
                                        .should_continue = poll_server,
                                        .data = scratch,
                                        .user = &server->privileges,
                                        .sandbox = &sandbox};
    cleanup_strlist struct strlist argv = {};
    cleanup_run struct run_result run = {};
    int rc = redis_sandbox_open_scratch(server, directory, &sandbox);

    if (rc)
        return not_verified(text_format("the sandbox cannot be prepared: %s", strerror(-rc)));
    build_command(scratch, directory, &argv);
    if (!scratch->tests_config)
        scratch->progress = progress_begin("Loading the file in a scratch server");
    rc = run_program_as(&options, (const char *const *)argv.item, &run);
    if (scratch->config) {
        scratch->config->has_started = scratch->is_decided;
        scratch->config->command = argv;
        argv = (struct strlist){};
    }
    if (scratch->is_decided)
        return scratch->result;
    if (!rc && run.exit_code == 128 + SIGKILL)
        return not_verified("the scratch server was killed, possibly for lack of memory");
    if (scratch->tests_config && rc)
        return not_verified(text_format("the scratch server did not start: %s", strerror(-rc)));
    return failed(rc ? strerror(-rc) : explain_exit(server, &run));
}

static struct scratch_result run_in(struct scratch *scratch, const char *directory)
{
    const char *obstacle = link_modules(&scratch->dump->server, directory);

    if (obstacle)
        return not_verified(obstacle);
    scratch->endpoint = scratch->dump->server.endpoint;
    scratch->endpoint.unix_path = text_format("%s/" SCRATCH_SOCKET, directory);
    scratch->endpoint.tls = nullptr;
    if (strlen(scratch->endpoint.unix_path) >= sizeof(((struct sockaddr_un *)nullptr)->sun_path))
        return not_verified("the path of the data directory is too long for a Unix socket");
    return run_server(scratch, directory);
}

struct scratch_result scratch_load(const struct dump *dump, const char *directory,
                                   const struct rdb_summary *summary)
{
    const char *obstacle = check_memory(summary);

    if (obstacle)
        return not_verified(obstacle);
    return run_in(&(struct scratch){.dump = dump}, directory);
}

/* The commands may add any amount of data, so only the polls can notice that memory runs low. */
struct scratch_result scratch_convert(const struct dump *dump, const char *directory,
                                      const struct rdb_summary *base, bool has_data)
{
    const char *obstacle = check_memory(base);

    if (obstacle)
        return not_verified(obstacle);
    return run_in(&(struct scratch){.dump = dump, .converts = true, .has_data = has_data},
                  directory);
}

int scratch_open_result(const struct dump *dump, const char *directory)
{
    cleanup_privileges struct privileges before = privileges_assume(&dump->server.privileges);
    int fd = open(text_format("%s/" SCRATCH_RDB, directory),
                  O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY);

    return fd < 0 ? -errno : fd;
}

/* The free space is checked first, because a full disk would disturb the running server. */
const char *scratch_make_directory(const struct dump *dump, const char *purpose, int64_t size,
                                   const char **path)
{
    const char *data = redis_conf_data_dir(dump->server.conf);
    cleanup_privileges struct privileges before = privileges_assume(&dump->server.privileges);
    struct statvfs disk;
    int64_t free_bytes;

    *path = text_format("%s/%s-%s.tmp", data, purpose, dump->context.instance);
    /* A command that was killed leaves it behind. */
    scratch_remove_directory(&dump->server, *path);
    if (statvfs(data, &disk) < 0)
        return text_format("%s: %s", data, strerror(errno));
    free_bytes = (int64_t)(disk.f_bavail * disk.f_frsize);
    if (disk.f_blocks && free_bytes < size)
        return text_format("not enough disk space in %s: the file needs %s, and %s is free", data,
                           format_bytes(size), format_bytes(free_bytes));
    return mkdir(*path, 0700) < 0 ? text_format("%s: %s", *path, strerror(errno)) : nullptr;
}

const char *scratch_make_trial_directory(const char **path)
{
    char directory[] = "/tmp/redis-ha-trial.XXXXXX";

    if (!mkdtemp(directory) || chmod(directory, 0711) < 0)
        return text_format("cannot create a directory for the test in /tmp: %s", strerror(errno));
    *path = text_format("%s", directory);
    return nullptr;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
    (void)remove(path);
    return 0;
}

void scratch_remove_directory(const struct redis_server *server, const char *directory)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    (void)nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/*
 * These are common writes in the form in which Redis logs them. Commands of the category @dangerous
 * are left out, because denying them is good practice, and they are rare in transactions.
 */
static const char sample_transaction[] =
    "MULTI,SELECT 0,SET a 1,SETNX a 1,MSET a 1,APPEND a 1,INCR a,INCRBY a 1,DECR a,DECRBY a 1,"
    "SETRANGE a 0 1,SETBIT a 0 1,PEXPIREAT a 9999999999999,PERSIST a,RENAME a b,DEL b,UNLINK b,"
    "HSET h f 1,HMSET h f 1,HSETNX h f 1,HINCRBY h f 1,HDEL h f,"
    "LPUSH l 1,RPUSH l 1,LSET l 0 1,LMOVE l l LEFT RIGHT,RPOPLPUSH l l,LTRIM l 0 1,LPOP l,RPOP l,"
    "LREM l 0 1,SADD s 1,SMOVE s t 1,SREM s 1,ZADD z 1 m,ZINCRBY z 1 m,ZREM z m,ZPOPMIN z,"
    "ZREMRANGEBYSCORE z 0 1,ZREMRANGEBYRANK z 0 1,XADD x 1-1 f 1,XGROUP CREATE x g 0,XACK x g 1-1,"
    "XDEL x 1-1,XTRIM x MAXLEN 0,PFADD p 1,GEOADD g 1 1 m,EXEC";

/* Writes SCRATCH_AOF as a single file, which every release can load. Returns 0 or -errno. */
static int write_sample(const struct redis_server *server, const char *directory)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *commands = xstrdup(sample_transaction);
    FILE *file = fopen(text_format("%s/" SCRATCH_AOF, directory), "wxe");

    if (!file)
        return -errno;
    for (char *rest = commands, *command; (command = strsep(&rest, ","));) {
        cleanup_strlist struct strlist arguments = {};

        strlist_split(command, &arguments);
        fprintf(file, "*%zu\r\n", arguments.count);
        for (size_t i = 0; i < arguments.count; i++)
            fprintf(file, "$%zu\r\n%s\r\n", strlen(arguments.item[i]), arguments.item[i]);
    }
    return fclose(file) == 0 ? 0 : -errno;
}

/* Redis's user creates and removes the directory, so root never follows a link in it. */
static struct scratch_result run_in_temporary_directory(struct scratch *scratch)
{
    const struct dump *dump = scratch->dump;
    char directory[] = "/tmp/redis-ha-check.XXXXXX";
    struct scratch_result result;
    int rc;

    {
        cleanup_privileges struct privileges before = privileges_assume(&dump->server.privileges);

        if (!mkdtemp(directory))
            return not_verified(
                text_format("cannot create a directory in /tmp: %s", strerror(errno)));
    }
    rc = scratch->replays_sample ? write_sample(&dump->server, directory) : 0;
    if (rc)
        result = not_verified(text_format("cannot write a file in /tmp: %s", strerror(-rc)));
    else
        result = run_in(scratch, directory);

    scratch_remove_directory(&dump->server, directory);
    return result;
}

void scratch_config_clear(struct scratch_config *config)
{
    strlist_clear(&config->command);
    strlist_clear(&config->info);
    strlist_wipe(&config->users);
    strlist_wipe(&config->settings);
}

struct scratch_result scratch_test_config(const struct dump *dump, struct scratch_config *config)
{
    return run_in_temporary_directory(
        &(struct scratch){.dump = dump, .tests_config = true, .config = config});
}

struct scratch_result scratch_try_config(const struct dump *dump, struct scratch_config *config)
{
    struct scratch_result result = {.outcome = SCRATCH_NOT_VERIFIED};

    for (int i = 0; i < ATTEMPTS && result.outcome == SCRATCH_NOT_VERIFIED; i++) {
        scratch_config_clear(config);
        result = scratch_test_config(dump, config);
    }
    return result;
}

struct scratch_result scratch_test_replay(const struct dump *dump)
{
    return run_in_temporary_directory(
        &(struct scratch){.dump = dump, .tests_config = true, .replays_sample = true});
}
