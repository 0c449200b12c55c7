// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses redis.conf like loadServerConfig() in Redis's config.c: lines are trimmed, '#' starts a
 * comment only at the beginning of a line, and `include` is expanded in place. Error messages name
 * the file and line number but never the contents, which may include a password.
 */
#include "lib/redis/conf.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include "lib/base/units.h"
#include "lib/redis/conf_text.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <hiredis/sds.h>
#include <inttypes.h>
#include <limits.h>
#include <search.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

constexpr int INCLUDE_DEPTH = 16;
/* Limits for all files together, because nested includes multiply. */
constexpr int FILES_MAX = 1000;
constexpr int GLOB_ENTRIES_MAX = 100000; /* Directory entries examined for one include pattern. */
constexpr int SETTINGS_MAX = 10000;
constexpr int TOKENS_MAX = 4000; /* Per line. */
constexpr int TEXT_MAX = 16 * 1024 * 1024;

/* ---- Looking up settings ---- */

struct setting {
    char *key;             /* Normalized by redis_conf_canonical_key(). */
    struct strlist tokens; /* The first is the key. */
    struct redis_conf_line place;
    bool is_included;
    bool is_repeated;  /* It follows a line of the main file, or one with the same value. */
    uint64_t checksum; /* Of all lines with this key. */
};

struct user {
    uint64_t id, checksum;
};

struct redis_conf {
    void *settings; /* The last line for each key, in a tsearch(3) tree. */
    size_t count;
    struct strlist monitored; /* The names of all `sentinel monitor` lines. */
    struct strlist files;     /* The paths of all files that were read. */
    struct strlist includes;  /* For each of those, the argument of its `include`, or "". */
    struct strlist modules;   /* The paths of all `loadmodule` lines. */
    struct strlist logfiles;  /* The absolute paths of all `logfile` lines. */
    struct user *users;       /* One for each `role` and `user` line, except `default`. */
    size_t user_count;
    struct strlist outline;     /* See redis_conf_outline(). */
    struct strlist save_points; /* The arguments of the `save` lines that are in effect. */
    bool has_save_points;       /* They replace the server's default. */
    char *valkey_9_problem;     /* See redis_conf_problem_without_valkey_9(). */
    char *directory; /* The server's working directory, which is the base of relative paths. */
};

/* No two distinct settings differ only in "slave" and "replica", or "ziplist" and "listpack". */
char *redis_conf_canonical_key(const char *name)
{
    static const char *const aliases[][2] = {
        {"primaryauth", "masterauth"},
        {"primaryuser", "masteruser"},
        {"lua-time-limit", "busy-reply-threshold"},
        {"lua-enable-insecure-api", "lua-enable-deprecated-api"},
        {"commandlog-execution-slower-than", "slowlog-log-slower-than"},
        {"commandlog-slow-execution-max-len", "slowlog-max-len"},
        {"aof_rewrite_cpulist", "aof-rewrite-cpulist"},
        {"bgsave_cpulist", "bgsave-cpulist"},
        {"bio_cpulist", "bio-cpulist"},
        {"server_cpulist", "server-cpulist"},
    };
    cleanup_free char *lower = xstrdup(name);
    const char *slave, *ziplist;

    for (char *c = lower; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    for (size_t i = 0; i < ARRAY_SIZE(aliases); i++) {
        if (str_eq(lower, aliases[i][0]))
            return xstrdup(aliases[i][1]);
    }
    ziplist = strstr(lower, "ziplist");
    if (ziplist)
        return xasprintf("%.*slistpack%s", (int)(ziplist - lower), lower,
                         ziplist + strlen("ziplist"));
    slave = strstr(lower, "slave");
    if (slave)
        return xasprintf("%.*sreplica%s", (int)(slave - lower), lower, slave + strlen("slave"));
    return steal_pointer(&lower);
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct setting *)a)->key, ((const struct setting *)b)->key);
}

static bool has_same_value(const struct setting *a, const struct setting *b)
{
    return a->tokens.count == 2 && b->tokens.count == 2 &&
           str_eq(a->tokens.item[1], b->tokens.item[1]);
}

static void setting_free(void *data)
{
    struct setting *setting = data;

    strlist_wipe(&setting->tokens);
    free(setting->key);
    free(setting);
}

void redis_conf_free(struct redis_conf **conf)
{
    if (!*conf)
        return;
    tdestroy((*conf)->settings, setting_free);
    strlist_clear(&(*conf)->monitored);
    strlist_clear(&(*conf)->files);
    strlist_clear(&(*conf)->includes);
    strlist_clear(&(*conf)->modules);
    strlist_clear(&(*conf)->logfiles);
    free((*conf)->users);
    strlist_clear(&(*conf)->outline);
    strlist_clear(&(*conf)->save_points);
    free((*conf)->valkey_9_problem);
    free((*conf)->directory);
    free(steal_pointer(conf));
}

static const struct setting *find_setting(const struct redis_conf *conf, const char *key)
{
    cleanup_free char *canonical = redis_conf_canonical_key(key);
    struct setting *const *found =
        conf ? tfind(&(struct setting){.key = canonical}, &conf->settings, compare_keys) : nullptr;

    return found ? *found : nullptr;
}

const char *redis_conf_argument(const struct redis_conf *conf, const char *key, size_t index)
{
    const struct setting *setting = find_setting(conf, key);

    if (!setting)
        return nullptr;
    if (index + 1 < setting->tokens.count)
        return setting->tokens.item[index + 1];
    return index == 0 ? "" : nullptr;
}

bool redis_conf_is_included(const struct redis_conf *conf, const char *key)
{
    const struct setting *setting = find_setting(conf, key);

    return setting && setting->is_included;
}

struct redis_conf_line redis_conf_last_line(const struct redis_conf *conf, const char *key)
{
    const struct setting *setting = find_setting(conf, key);

    return setting ? setting->place : (struct redis_conf_line){};
}

bool redis_conf_may_be_rewritten(const struct redis_conf *conf, const char *key)
{
    const struct setting *setting = find_setting(conf, key);

    return setting && !setting->is_included && !setting->is_repeated;
}

const struct strlist *redis_conf_outline(const struct redis_conf *conf)
{
    return &conf->outline;
}

const struct strlist *redis_conf_monitored_names(const struct redis_conf *conf)
{
    static const struct strlist none;

    return conf ? &conf->monitored : &none;
}

const struct strlist *redis_conf_files(const struct redis_conf *conf)
{
    return &conf->files;
}

const struct strlist *redis_conf_includes(const struct redis_conf *conf)
{
    return &conf->includes;
}

bool redis_conf_has_file(const struct redis_conf *conf, const char *path)
{
    for (size_t i = 0; conf && i < conf->files.count; i++) {
        if (file_is_same(conf->files.item[i], path))
            return true;
    }
    return false;
}

const struct strlist *redis_conf_modules(const struct redis_conf *conf)
{
    return &conf->modules;
}

const struct strlist *redis_conf_logfiles(const struct redis_conf *conf)
{
    return &conf->logfiles;
}

uint64_t redis_conf_setting_id(const char *key)
{
    cleanup_free char *canonical = redis_conf_canonical_key(key);

    return str_hash(STR_HASH_START, canonical);
}

uint64_t redis_conf_user_id(const char *name)
{
    return str_hash(str_hash(STR_HASH_START, "user "), name);
}

uint64_t redis_conf_role_id(const char *name)
{
    return str_hash(str_hash(STR_HASH_START, "role "), name);
}

const char *redis_conf_problem_without_valkey_9(const struct redis_conf *conf)
{
    return conf->valkey_9_problem;
}

bool redis_conf_has_user(const struct redis_conf *conf, const char *name)
{
    for (size_t i = 0; conf && i < conf->user_count; i++) {
        if (conf->users[i].id == redis_conf_user_id(name))
            return true;
    }
    return false;
}

static uint64_t checksum_of(const struct redis_conf *conf, const char *key)
{
    const struct setting *setting = find_setting(conf, key);

    return setting ? setting->checksum : 0;
}

static void add_checksum(struct strlist *checksums, uint64_t id, uint64_t checksum)
{
    strlist_add(checksums, xasprintf("%" PRIu64 " %" PRIu64, id, checksum));
}

static void add_setting_checksum(const void *node, VISIT visit, void *checksums)
{
    const struct setting *setting = *(struct setting *const *)node;

    if (visit == postorder || visit == leaf)
        add_checksum(checksums, redis_conf_setting_id(setting->key), setting->checksum);
}

void redis_conf_checksums(const struct redis_conf *conf, struct strlist *checksums)
{
    uint64_t of_all_users = checksum_of(conf, "acl-pubsub-default");
    uint64_t of_default_user =
        checksum_of(conf, "user") + checksum_of(conf, "requirepass") + checksum_of(conf, "aclfile");

    if (!conf)
        return;
    twalk_r(conf->settings, add_setting_checksum, checksums);
    add_checksum(checksums, redis_conf_user_id("default"), of_default_user + of_all_users);
    for (size_t i = 0; i < conf->user_count; i++)
        add_checksum(checksums, conf->users[i].id, conf->users[i].checksum + of_all_users);
}

const char *redis_conf_value(const struct redis_conf *conf, const char *key)
{
    const char *value = redis_conf_argument(conf, key, 0);

    return str_is_empty(value) ? nullptr : value;
}

int redis_conf_number(const struct redis_conf *conf, const char *key, int min, int max,
                      int fallback)
{
    int64_t value;

    return parse_int64(redis_conf_value(conf, key), min, max, &value) == 0 ? (int)value : fallback;
}

bool redis_conf_equals(const struct redis_conf *conf, const char *key, const char *token)
{
    const char *value = redis_conf_value(conf, key);

    return value && strcasecmp(value, token) == 0;
}

bool redis_conf_is_persistent(const struct redis_conf *conf)
{
    cleanup_free char *save_points = redis_conf_save_points(conf);

    return *save_points || redis_conf_equals(conf, "appendonly", "yes");
}

char *redis_conf_save_points(const struct redis_conf *conf)
{
    if (!conf || !conf->has_save_points)
        return xstrdup("3600 1 300 100 60 10000"); /* See initServerConfig() in Redis. */
    return strlist_join((const char *const *)conf->save_points.item, " ", " ");
}

static char *resolve_path(const char *directory, const char *path)
{
    if (path[0] == '/')
        return xstrdup(path);
    return xasprintf("%s%s%s", directory, str_eq(directory, "/") ? "" : "/", path);
}

const char *redis_conf_data_dir(const struct redis_conf *conf)
{
    return conf->directory;
}

char *redis_conf_path(const struct redis_conf *conf, const char *key)
{
    const char *name = redis_conf_value(conf, key);

    return name ? resolve_path(conf->directory, name) : nullptr;
}

/* ---- Parsing ---- */

/* A file that is being read. */
struct source {
    const char *path;
    size_t file; /* Its index in `files`. */
    int line;
    int depth;
    const char *include; /* The argument of the `include` that is being read, or NULL. */
    bool is_acl;         /* The file is the aclfile. */
};

struct reader {
    struct redis_conf *conf;
    char *problem;
    size_t files, text; /* Number of files and bytes read so far. */
    const char *wanted; /* The line that redis_conf_file_of() searches for, or NULL. */
    int wanted_number;
    char *found_in;               /* The first file that has this line at that number. */
    const char *wanted_directive; /* The name that redis_conf_place_of() searches for, or NULL. */
    char *place;                  /* "FILE line NUMBER" of its first use. */
    bool is_after_include;        /* No file has been opened since the last `include` ended. */
    bool has_added_save_points;   /* There was a `save` line while that was false. */
    redis_conf_line_fn *visit;    /* See redis_conf_walk(). It may be NULL. */
    void *data;
};

static int read_file(struct reader *reader, const char *path, const struct source *parent,
                     bool is_acl);

static bool token_is(const char *token, const char *keyword)
{
    return strcasecmp(token, keyword) == 0;
}

static bool is_role(const struct strlist *tokens)
{
    return tokens->count > 1 && token_is(tokens->item[0], "role");
}

static bool is_non_default_user(const struct strlist *tokens)
{
    return tokens->count > 1 && token_is(tokens->item[0], "user") &&
           !str_eq(tokens->item[1], "default");
}

/* Records the first line that other servers reject. */
static void require_valkey_9(struct reader *reader, const struct source *source,
                             const char *message)
{
    if (!reader->conf->valkey_9_problem)
        reader->conf->valkey_9_problem =
            xasprintf("%s:%d: %s", source->path, source->line, message);
}

static int reader_fail(struct reader *reader, int rc, const struct source *source,
                       const char *message)
{
    reader->problem = source->line > 0 ? xasprintf("%s:%d: %s", source->path, source->line, message)
                                       : xasprintf("%s: %s", source->path, message);
    return rc;
}

static const char *describe_file_error(int rc)
{
    switch (-rc) {
    case EFBIG:
        return "the configuration exceeds 16 MiB in total";
    case EISDIR:
        return "is a directory; expected a file";
    case EINVAL:
        return "is a special file; expected a regular file";
    default:
        return strerror(-rc);
    }
}

/* Records that a file cannot be read, along with the line that includes it, if there is one. */
static int reader_fail_file(struct reader *reader, int rc, const char *path,
                            const struct source *parent)
{
    cleanup_free char *message = xasprintf("%s: %s", path, describe_file_error(rc));

    if (parent)
        return reader_fail(reader, rc, parent, message);
    reader->problem = steal_pointer(&message);
    return rc;
}

/*
 * The first `save` line replaces the default, and further ones add to it. But at the end of an
 * included file, Redis 7 and later believe that they have read all files. Until the next `include`,
 * each line then acts as CONFIG SET does, and replaces all earlier ones (setConfigSaveOption()).
 */
static void add_save_points(struct reader *reader, const struct strlist *tokens)
{
    struct redis_conf *conf = reader->conf;
    bool is_empty = tokens->count == 2 && !*tokens->item[1];

    if (is_empty || reader->is_after_include || !reader->has_added_save_points)
        strlist_clear(&conf->save_points);
    for (size_t i = 1; i < tokens->count && !is_empty; i++)
        strlist_append(&conf->save_points, tokens->item[i], nullptr);
    reader->has_added_save_points |= !reader->is_after_include;
    conf->has_save_points = true;
}

static uint64_t hash_arguments(uint64_t hash, const struct strlist *tokens)
{
    for (size_t i = 1; i < tokens->count; i++)
        hash = str_hash(str_hash(hash, tokens->item[i]), "\n");
    return hash;
}

static void add_user_or_role(struct redis_conf *conf, const struct strlist *tokens)
{
    const char *name = tokens->item[1];

    conf->users = xreallocarray(conf->users, conf->user_count + 1, sizeof(*conf->users));
    conf->users[conf->user_count++] =
        (struct user){.id = is_role(tokens) ? redis_conf_role_id(name) : redis_conf_user_id(name),
                      .checksum = hash_arguments(STR_HASH_START, tokens)};
}

/* Records the directives of which every line counts. Sentinel's keys consist of two tokens. */
static void add_to_lists(struct reader *reader, struct strlist *tokens)
{
    struct redis_conf *conf = reader->conf;
    char **item = tokens->item;

    if (tokens->count > 2 && token_is(item[0], "sentinel")) {
        cleanup_free char *key = xasprintf("%s %s", item[0], item[1]);

        str_replace(&item[0], key);
        if (token_is(item[1], "monitor"))
            strlist_add(&conf->monitored, xstrdup(item[2]));
    }
    if (tokens->count > 1 && token_is(item[0], "loadmodule"))
        strlist_add(&conf->modules, xstrdup(item[1]));
    if (tokens->count > 1 && token_is(item[0], "logfile") && *item[1])
        strlist_add(&conf->logfiles, resolve_path(conf->directory, item[1]));
    if (token_is(item[0], "save"))
        add_save_points(reader, tokens);
}

/*
 * Stores a setting, and empties `tokens` if it keeps them. Only the `default` user's rules are
 * kept, because an aclfile may define many users.
 */
static int reader_add(struct reader *reader, const struct source *source, struct strlist *tokens)
{
    struct redis_conf *conf = reader->conf;
    struct setting *setting, **slot;

    if (is_role(tokens) || is_non_default_user(tokens)) {
        add_user_or_role(conf, tokens);
        return 0;
    }
    if (conf->count == SETTINGS_MAX || tokens->count > TOKENS_MAX)
        return reader_fail(
            reader, -EFBIG, source,
            "more than 10000 settings in total, or more than 4000 arguments on this line");
    add_to_lists(reader, tokens);
    setting = xcalloc(1, sizeof(*setting));
    *setting = (struct setting){
        .key = redis_conf_canonical_key(tokens->item[0]),
        .tokens = *tokens,
        .place = {.file = source->file, .number = source->line},
        .is_included = source->depth > 0,
        .checksum = hash_arguments(STR_HASH_START + checksum_of(conf, tokens->item[0]), tokens)};
    *tokens = (struct strlist){};
    slot = tsearch(setting, &conf->settings, compare_keys);
    if (!slot)
        abort();
    if (*slot == setting) {
        conf->count++;
    } else {
        setting->is_repeated = !(*slot)->is_included || has_same_value(*slot, setting);
        setting_free(*slot);
    }
    *slot = setting;
    return 0;
}

/*
 * Escapes the wildcards in a directory name for use in a glob pattern. The caller frees the result.
 */
static char *glob_escape(const char *text)
{
    char *escaped = xcalloc(2 * strlen(text) + 1, 1);
    char *out = escaped;

    for (; *text; text++) {
        if (strchr("*?[\\", *text))
            *out++ = '\\';
        *out++ = *text;
    }
    return escaped;
}

/* This limit is thread-local because glob() passes no context to its callbacks. */
static thread_local int glob_entries_left;

static void *directory_open(const char *path)
{
    return opendir(path);
}

static struct dirent *directory_read(void *directory)
{
    return glob_entries_left-- > 0 ? readdir(directory) : nullptr;
}

static void directory_close(void *directory)
{
    closedir(directory);
}

/*
 * Reads the files that match an `include` pattern. As in Redis 7, a pattern that matches nothing is
 * not an error, so conf.d may be empty. Directories, which glob() marks with a slash, are skipped.
 */
static int include_glob(struct reader *reader, const char *pattern, const struct source *source)
{
    cleanup_free char *directory = glob_escape(reader->conf->directory);
    cleanup_free char *full_pattern = resolve_path(directory, pattern);
    glob_t found = {
        .gl_opendir = directory_open,
        .gl_readdir = directory_read,
        .gl_closedir = directory_close,
        .gl_stat = stat,
        .gl_lstat = lstat,
    };
    int rc = 0;

    glob_entries_left = GLOB_ENTRIES_MAX;
    if (glob(full_pattern, GLOB_ALTDIRFUNC | GLOB_MARK, nullptr, &found) == GLOB_NOSPACE)
        abort();
    if (glob_entries_left < 0)
        rc = reader_fail(reader, -EFBIG, source,
                         "the include pattern scans more than 100000 directory entries");
    for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];

        if (path[strlen(path) - 1] != '/')
            rc = read_file(reader, path, source, false);
    }
    globfree(&found);
    return rc;
}

static int include(struct reader *reader, const char *name, const struct source *source)
{
    cleanup_free char *path = resolve_path(reader->conf->directory, name);
    struct source parent = *source;
    int rc;

    parent.include = name;
    reader->is_after_include = false;
    rc = strpbrk(name, "*?[") ? include_glob(reader, name, &parent)
                              : read_file(reader, path, &parent, false);
    reader->is_after_include = true;
    return rc;
}

/*
 * Applies a `dir` directive. The server changes its directory immediately (setConfigDirOption()),
 * so later relative paths start there. A path beyond PATH_MAX is not extended further, since the
 * server would not start anyway.
 */
static void change_directory(struct redis_conf *conf, const char *dir)
{
    cleanup_free char *previous = conf->directory;

    conf->directory =
        strlen(previous) < PATH_MAX ? resolve_path(previous, dir) : steal_pointer(&previous);
}

/* The arguments of these directives may share one pair of quotes (MULTI_ARG_CONFIG). */
static void split_quoted_list(struct strlist *tokens)
{
    static const char *const keys[] = {"bind", "oom-score-adj-values", "replicaof", "save",
                                       nullptr};
    cleanup_free char *key = redis_conf_canonical_key(tokens->item[0]);
    struct strlist split = {};

    if (tokens->count != 2 || !str_is_one_of(key, keys) || !strpbrk(tokens->item[1], " \t"))
        return;
    strlist_append(&split, tokens->item[0], nullptr);
    if (redis_conf_split_line(tokens->item[1], &split) == REDIS_QUOTING_UNBALANCED) {
        strlist_clear(&split);
        return;
    }
    strlist_clear(tokens);
    *tokens = split;
}

static void add_to_outline(struct redis_conf *conf, const struct strlist *tokens)
{
    if (conf->outline.count == SETTINGS_MAX)
        return;
    if (tokens->count == 2 && token_is(tokens->item[0], "include"))
        strlist_add(&conf->outline, xasprintf("include %s", tokens->item[1]));
    else if (tokens->count > 1 && !token_is(tokens->item[0], "user") && !is_role(tokens))
        strlist_add(&conf->outline, xstrdup(tokens->item[0]));
}

/* The lines of an aclfile are split at spaces, without quoting (ACLLoadFromFile()). */
static int split_acl_line(struct reader *reader, const char *line, const struct source *source,
                          struct strlist *tokens)
{
    static const char problem[] = "expected \"user NAME ...\"";

    for (const char *word = line, *end; word; word = *end ? end + 1 : nullptr) {
        end = strchrnul(word, ' ');
        strlist_add(tokens, xstrndup(word, (size_t)(end - word)));
    }
    if (tokens->count > 1 && str_eq(tokens->item[0], "role"))
        require_valkey_9(reader, source, problem);
    else if (tokens->count < 2 || !str_eq(tokens->item[0], "user"))
        return reader_fail(reader, -EINVAL, source, problem);
    return 0;
}

static int split_line(struct reader *reader, const char *line, const struct source *source,
                      struct strlist *tokens)
{
    enum redis_quoting quoting = redis_conf_split_line(line, tokens);

    if (quoting == REDIS_QUOTING_UNBALANCED)
        return reader_fail(reader, -EINVAL, source, "unbalanced quotes");
    if (quoting == REDIS_QUOTING_JOINED)
        require_valkey_9(reader, source, "expected a space after the closing quote");
    return 0;
}

static int read_line(struct reader *reader, const char *line, const struct source *source)
{
    cleanup_secrets struct strlist tokens = {};
    int rc = source->is_acl ? split_acl_line(reader, line, source, &tokens)
                            : split_line(reader, line, source, &tokens);

    if (source->line == reader->wanted_number && str_eq(line, reader->wanted) && !reader->found_in)
        reader->found_in = xstrdup(source->path);
    if (rc || !tokens.count)
        return rc;
    if (reader->wanted_directive && !reader->place &&
        token_is(tokens.item[0], reader->wanted_directive))
        reader->place = xasprintf("%s line %d", source->path, source->line);
    split_quoted_list(&tokens);
    if (source->depth == 0)
        add_to_outline(reader->conf, &tokens);
    if (tokens.count == 2 && token_is(tokens.item[0], "include"))
        return include(reader, tokens.item[1], source);
    if (reader->visit)
        reader->visit(&(struct redis_conf_directive){source->path, source->line, &tokens},
                      reader->data);
    if (tokens.count == 2 && token_is(tokens.item[0], "dir"))
        change_directory(reader->conf, tokens.item[1]);
    return reader_add(reader, source, &tokens);
}

/* Trims whitespace from both ends of a line, in place. */
static char *trim_line(char *line)
{
    static const char whitespace[] = " \t\r\n";
    size_t length;

    line += strspn(line, whitespace);
    length = strlen(line);
    while (length > 0 && strchr(whitespace, line[length - 1]))
        line[--length] = '\0';
    return line;
}

/* Parses one file. Its contents are wiped afterwards, because they may include passwords. */
static int read_file(struct reader *reader, const char *path, const struct source *parent,
                     bool is_acl)
{
    struct source source = {
        .path = path, .depth = parent ? parent->depth + 1 : 0, .is_acl = is_acl};
    cleanup_free char *text = nullptr;
    char *rest, *line;
    size_t length;
    int rc;

    if (source.depth > INCLUDE_DEPTH)
        return reader_fail(reader, -ELOOP, parent,
                           "includes are circular or nested more than 16 deep");
    if (reader->files++ == FILES_MAX)
        return reader_fail(reader, -EFBIG, parent, "includes more than 1000 files in total");
    rc = redis_conf_read_text(path, TEXT_MAX - reader->text, &text, &source.line);
    if (rc == -EILSEQ)
        return reader_fail(reader, -EINVAL, &source, REDIS_CONF_NUL_PROBLEM);
    if (rc)
        return reader_fail_file(reader, rc, path, parent);
    source.file = reader->conf->files.count;
    strlist_append(&reader->conf->files, path, nullptr);
    strlist_append(&reader->conf->includes, parent && parent->include ? parent->include : "",
                   nullptr);
    rest = text;
    length = strlen(text);
    reader->text += length;
    while (rc == 0 && (line = strsep(&rest, "\n"))) {
        source.line++;
        line = trim_line(line);
        if (line[0] != '\0' && line[0] != '#')
            rc = read_line(reader, line, &source);
    }
    explicit_bzero(text, length);
    return rc;
}

static int read_all(struct reader *reader, const char *path, const struct privileges *privileges)
{
    cleanup_privileges struct privileges previous = privileges_assume(privileges);
    cleanup_free char *aclfile = nullptr;
    int rc;

    reader->conf = xcalloc(1, sizeof(*reader->conf));
    reader->conf->directory = xstrdup("/"); /* The default working directory of proc_start(). */
    rc = read_file(reader, path, nullptr, false);
    if (rc)
        return rc;
    aclfile = redis_conf_path(reader->conf, "aclfile");
    if (!aclfile)
        return 0;
    return read_file(reader, aclfile, &(struct source){.path = path}, true);
}

int redis_conf_read(const char *path, const struct privileges *privileges, struct redis_conf **conf,
                    char **problem)
{
    struct reader reader = {.conf = nullptr};
    int rc = read_all(&reader, path, privileges);

    if (rc)
        redis_conf_free(&reader.conf);
    *conf = reader.conf;
    *problem = reader.problem;
    return rc;
}

int redis_conf_walk(const char *path, const struct privileges *privileges,
                    redis_conf_line_fn *visit, void *data)
{
    struct reader reader = {.visit = visit, .data = data};
    int rc = read_all(&reader, path, privileges);

    redis_conf_free(&reader.conf);
    free(reader.problem);
    return rc;
}

char *redis_conf_file_of(const char *path, const struct privileges *privileges, int number,
                         const char *line)
{
    struct reader reader = {.wanted = line, .wanted_number = number};

    (void)read_all(&reader, path, privileges);
    redis_conf_free(&reader.conf);
    free(reader.problem);
    return reader.found_in ? reader.found_in : xstrdup(path);
}

char *redis_conf_place_of(const char *path, const struct privileges *privileges,
                          const char *directive)
{
    struct reader reader = {.wanted_directive = directive};

    (void)read_all(&reader, path, privileges);
    redis_conf_free(&reader.conf);
    free(reader.problem);
    return reader.place ? reader.place : xstrdup(path);
}

char *redis_conf_quote(const char *token)
{
    sds empty = sdsempty();
    sds quoted = empty ? sdscatrepr(empty, token, strlen(token)) : nullptr;
    char *copy = xstrdup(quoted);

    if (!copy)
        abort();
    sdsfree(quoted);
    return copy;
}

/* ---- The default user; see ACLSetUser() in Redis's acl.c ---- */

struct default_user {
    bool is_defined;      /* There is a `user default` line. */
    bool is_passwordless; /* Any password is accepted. */
    bool has_hash;
    const char *password; /* The cleartext password, or NULL. */
};

static struct default_user parse_default_user(const struct redis_conf *conf)
{
    struct default_user default_user = {.is_defined = redis_conf_argument(conf, "user", 0)};
    const char *rule;

    for (size_t i = 1; (rule = redis_conf_argument(conf, "user", i)); i++) {
        if (token_is(rule, "nopass")) {
            default_user = (struct default_user){.is_defined = true, .is_passwordless = true};
        } else if (token_is(rule, "resetpass") || token_is(rule, "reset")) {
            default_user = (struct default_user){.is_defined = true};
        } else if (*rule == '>') {
            default_user.password = rule + 1;
            default_user.is_passwordless = false;
        } else if (*rule == '#') {
            default_user.has_hash = true;
            default_user.is_passwordless = false;
        } else if (*rule == '<' && str_eq(rule + 1, default_user.password)) {
            default_user.password = nullptr;
        }
    }
    return default_user;
}

/*
 * A `user default` line or an aclfile overrides `requirepass`. CONFIG REWRITE writes both lines,
 * however, and the `user` line then has the hash of that same password.
 */
const char *redis_conf_default_password(const struct redis_conf *conf)
{
    struct default_user default_user = parse_default_user(conf);

    if (default_user.is_defined && (default_user.password || !default_user.has_hash))
        return default_user.password;
    return redis_conf_value(conf, "aclfile") ? nullptr : redis_conf_value(conf, "requirepass");
}

bool redis_conf_is_passwordless(const struct redis_conf *conf)
{
    struct default_user default_user = parse_default_user(conf);

    return default_user.is_defined ? default_user.is_passwordless
                                   : !redis_conf_default_password(conf);
}

int64_t redis_conf_parse_size(const char *text)
{
    int64_t bytes;

    return parse_size(text, &bytes) == 0 ? bytes : 0;
}
