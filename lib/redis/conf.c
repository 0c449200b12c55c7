// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis.conf as the server reads it (config.c, loadServerConfig): lines trimmed, '#' comments only
 * at a line's beginning, words by sdssplitargs, `include` with a glob on the spot. Problems name
 * the file and the line and never the text, which may be a password. Also: whether `bind` covers an
 * address, and the default user's password.
 */
#include "lib/redis/conf.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <hiredis/sds.h>
#include <limits.h>
#include <netdb.h>
#include <search.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define INCLUDE_DEPTH 16
/* Of all files together: includes multiply. */
#define FILES_MAX    1000
#define NAMES_MAX    100000 /* names that are looked at for an include's pattern */
#define SETTINGS_MAX 10000
#define WORDS_MAX    4000 /* of one line */
#define TEXT_MAX     (16 * 1024 * 1024)

/* --- the settings that were read --- */

struct setting {
    char *key; /* as key_canonical makes it */
    sds *words;
    int count; /* of words, the key among them */
};

struct redis_conf {
    void *settings; /* each as its last line has it: a tree (tsearch(3)) */
    size_t count;
    struct strlist watched; /* by a Sentinel */
    struct strlist modules; /* The paths of all `loadmodule` lines. */
    char *directory;        /* that the server works in, and where a relative path begins */
};

/*
 * The name under which a key is stored: lower case, "replica" for "slave" (since 5.0), "masterauth"
 * and "masteruser" for Valkey's "primaryauth" and "primaryuser". No two settings differ in these
 * words alone.
 */
static char *key_canonical(const char *name)
{
    cleanup_free char *lower = xstrdup(name);
    const char *slave;

    for (char *c = lower; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (str_eq(lower, "primaryauth") || str_eq(lower, "primaryuser"))
        return xasprintf("master%s", lower + strlen("primary"));
    slave = strstr(lower, "slave");
    if (slave)
        return xasprintf("%.*sreplica%s", (int)(slave - lower), lower, slave + strlen("slave"));
    return steal_pointer(&lower);
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct setting *)a)->key, ((const struct setting *)b)->key);
}

/* Any of them may be a password. */
static void words_free(sds *words, int count)
{
    for (int i = 0; i < count; i++)
        explicit_bzero(words[i], sdslen(words[i]));
    sdsfreesplitres(words, count);
}

static void setting_free(void *data)
{
    struct setting *setting = data;

    words_free(setting->words, setting->count);
    free(setting->key);
    free(setting);
}

void redis_conf_free(struct redis_conf **conf)
{
    if (!*conf)
        return;
    tdestroy((*conf)->settings, setting_free);
    strlist_clear(&(*conf)->watched);
    strlist_clear(&(*conf)->modules);
    free((*conf)->directory);
    free(steal_pointer(conf));
}

const char *redis_conf_argument(const struct redis_conf *conf, const char *key, size_t index)
{
    cleanup_free char *canonical = key_canonical(key);
    struct setting *const *found =
        conf ? tfind(&(struct setting){.key = canonical}, &conf->settings, compare_keys) : NULL;

    if (found && index + 1 < (size_t)(*found)->count)
        return (*found)->words[index + 1];
    return found && !index ? "" : NULL;
}

const struct strlist *redis_conf_monitored_names(const struct redis_conf *conf)
{
    static const struct strlist none;

    return conf ? &conf->watched : &none;
}

const struct strlist *redis_conf_modules(const struct redis_conf *conf)
{
    return &conf->modules;
}

const char *redis_conf_value(const struct redis_conf *conf, const char *key)
{
    const char *value = redis_conf_argument(conf, key, 0);

    return str_is_empty(value) ? NULL : value;
}

int redis_conf_number(const struct redis_conf *conf, const char *key, int min, int max,
                      int fallback)
{
    int64_t value;

    return parse_int64(redis_conf_value(conf, key), min, max, &value) == 0 ? (int)value : fallback;
}

bool redis_conf_equals(const struct redis_conf *conf, const char *key, const char *word)
{
    const char *value = redis_conf_value(conf, key);

    return value && strcasecmp(value, word) == 0;
}

bool redis_conf_is_persistent(const struct redis_conf *conf)
{
    return redis_conf_equals(conf, "appendonly", "yes") || !redis_conf_argument(conf, "save", 0) ||
           redis_conf_value(conf, "save");
}

static char *path_in(const char *directory, const char *path)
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

    return name ? path_in(conf->directory, name) : NULL;
}

/* --- reading --- */

/* A file that is being read. */
struct source {
    const char *path;
    int line;
    int depth;
    bool is_acl; /* the aclfile */
};

struct reader {
    struct redis_conf *conf;
    char *problem;
    size_t files, text; /* how many, and their bytes */
    const char *wanted; /* the line that redis_conf_file_of() looks for; NULL: none */
    int wanted_number;
    char *found_in; /* the first file that has it there */
};

static int read_file(struct reader *reader, const char *path, const struct source *parent,
                     bool is_acl);

static int reader_fail(struct reader *reader, int rc, const struct source *source, const char *what)
{
    reader->problem = source->line > 0 ? xasprintf("%s:%d: %s", source->path, source->line, what)
                                       : xasprintf("%s: %s", source->path, what);
    return rc;
}

/* The problem names the line that includes the file, if there is one. */
static int reader_fail_file(struct reader *reader, int rc, const char *path,
                            const struct source *parent)
{
    const char *why = rc == -EFBIG    ? "more than 16 MiB in all files"
                      : rc == -EISDIR ? "is a folder; expected a file"
                      : rc == -EINVAL ? "is no regular file; expected one"
                                      : strerror(-rc);
    cleanup_free char *what = xasprintf("%s: %s", path, why);

    if (parent)
        return reader_fail(reader, rc, parent, what);
    reader->problem = steal_pointer(&what);
    return rc;
}

/* Takes over `words`, the key and what follows it. Of the users only `default` is kept:
 * an aclfile may have many. Sentinel's keys are of two words. */
static int reader_add(struct reader *reader, const struct source *source, sds *words, int count)
{
    struct redis_conf *conf = reader->conf;
    struct setting *setting, **place;

    if (!count ||
        (strcasecmp(words[0], "user") == 0 && count > 1 && !str_eq(words[1], "default"))) {
        words_free(words, count);
        return 0;
    }
    if (conf->count == SETTINGS_MAX || count > WORDS_MAX) {
        words_free(words, count);
        return reader_fail(reader, -EFBIG, source,
                           "more than 10000 settings in all files, or 4000 words in this one");
    }
    if (count > 2 && strcasecmp(words[0], "sentinel") == 0) {
        words[0] = sdscatfmt(words[0], " %s", words[1]);
        if (strcasecmp(words[1], "monitor") == 0)
            strlist_add(&conf->watched, xstrdup(words[2]));
    }
    if (count > 1 && strcasecmp(words[0], "loadmodule") == 0)
        strlist_add(&conf->modules, xstrdup(words[1]));
    setting = xcalloc(1, sizeof(*setting));
    *setting = (struct setting){.key = key_canonical(words[0]), .words = words, .count = count};
    place = tsearch(setting, &conf->settings, compare_keys);
    if (!place)
        abort();
    if (*place == setting)
        conf->count++;
    else
        setting_free(*place);
    *place = setting;
    return 0;
}

/* A folder's name as part of a pattern: its own wildcards mean themselves. */
static char *glob_escape(const char *text)
{
    char *escaped = xcalloc(2 * strlen(text) + 1, 1);
    char *to = escaped;

    for (; *text; text++) {
        if (strchr("*?[\\", *text))
            *to++ = '\\';
        *to++ = *text;
    }
    return escaped;
}

/* glob() tells its functions nothing but the folder. */
static __thread int names_left;

static void *directory_open(const char *path)
{
    return opendir(path);
}

static struct dirent *directory_read(void *directory)
{
    return names_left-- > 0 ? readdir(directory) : NULL;
}

static void directory_close(void *directory)
{
    closedir(directory);
}

/* A pattern that matches nothing is no error, as in Redis 7: conf.d may be empty. Folders, which
 * glob() marks by a slash, are left out. */
static int include_glob(struct reader *reader, const char *pattern, const struct source *source)
{
    cleanup_free char *directory = glob_escape(reader->conf->directory);
    cleanup_free char *whole = path_in(directory, pattern);
    glob_t found = {
        .gl_opendir = directory_open,
        .gl_readdir = directory_read,
        .gl_closedir = directory_close,
        .gl_stat = stat,
        .gl_lstat = lstat,
    };
    int rc = 0;

    names_left = NAMES_MAX;
    if (glob(whole, GLOB_ALTDIRFUNC | GLOB_MARK, NULL, &found) == GLOB_NOSPACE)
        abort();
    if (names_left < 0)
        rc = reader_fail(reader, -EFBIG, source,
                         "the include's pattern leads through more than 100000 names");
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
    cleanup_free char *path = NULL;

    if (strpbrk(name, "*?["))
        return include_glob(reader, name, source);
    path = path_in(reader->conf->directory, name);
    return read_file(reader, path, source, false);
}

/* The server enters the folder at once (setConfigDirOption), so later names begin there. It does
 * not start if the path is too long for the kernel. */
static void directory_change(struct redis_conf *conf, const char *dir)
{
    cleanup_free char *before = conf->directory;

    conf->directory = strlen(before) < PATH_MAX ? path_in(before, dir) : steal_pointer(&before);
}

/* The words of `bind` may be in one pair of quotes (MULTI_ARG_CONFIG). */
static sds *split_quoted_list(sds *words, int *count)
{
    cleanup_free char *line = NULL;
    sds *split;
    int split_count;

    if (*count != 2 || strcasecmp(words[0], "bind") != 0 || !strpbrk(words[1], " \t"))
        return words;
    line = xasprintf("%s %s", words[0], words[1]);
    split = sdssplitargs(line, &split_count);
    if (!split)
        return words;
    words_free(words, *count);
    *count = split_count;
    return split;
}

/* An aclfile has users alone, and no quotes: words end at blanks (ACLLoadFromFile). */
static int read_line(struct reader *reader, const char *line, const struct source *source)
{
    int count = 0, rc;
    sds *words = source->is_acl ? sdssplitlen(line, (int)strlen(line), " ", 1, &count)
                                : sdssplitargs(line, &count);

    if (source->line == reader->wanted_number && str_eq(line, reader->wanted) && !reader->found_in)
        reader->found_in = xstrdup(source->path);
    if (!words)
        return reader_fail(reader, -EINVAL, source, "unbalanced quotes");
    if (source->is_acl && (count < 2 || !str_eq(words[0], "user"))) {
        words_free(words, count);
        return reader_fail(reader, -EINVAL, source, "expected \"user NAME ...\"");
    }
    words = split_quoted_list(words, &count);
    if (count == 2 && strcasecmp(words[0], "include") == 0) {
        rc = include(reader, words[1], source);
        words_free(words, count);
        return rc;
    }
    if (count == 2 && strcasecmp(words[0], "dir") == 0)
        directory_change(reader->conf, words[1]);
    return reader_add(reader, source, words, count);
}

/* Cuts off the blanks at the end, and returns what follows those at the beginning. */
static char *line_trim(char *line)
{
    static const char blanks[] = " \t\r\n";
    size_t length;

    line += strspn(line, blanks);
    length = strlen(line);
    while (length > 0 && strchr(blanks, line[length - 1]))
        line[--length] = '\0';
    return line;
}

/* The text may have passwords, so it is wiped. */
static int read_file(struct reader *reader, const char *path, const struct source *parent,
                     bool is_acl)
{
    struct source source = {
        .path = path, .depth = parent ? parent->depth + 1 : 0, .is_acl = is_acl};
    cleanup_free char *text = NULL;
    char *rest, *line;
    size_t length;
    int rc;

    if (source.depth > INCLUDE_DEPTH)
        return reader_fail(reader, -ELOOP, parent, "includes in a circle, or more than 16 deep");
    if (reader->files++ == FILES_MAX)
        return reader_fail(reader, -EFBIG, parent, "includes more than 1000 files in all");
    rc = file_read(path, TEXT_MAX - reader->text, &text);
    if (rc)
        return reader_fail_file(reader, rc, path, parent);
    rest = text;
    length = strlen(text);
    reader->text += length;
    while (rc == 0 && (line = strsep(&rest, "\n"))) {
        source.line++;
        line = line_trim(line);
        if (line[0] != '\0' && line[0] != '#')
            rc = read_line(reader, line, &source);
    }
    explicit_bzero(text, length);
    return rc;
}

static int read_all(struct reader *reader, const char *path, const struct privileges *privileges)
{
    cleanup_privileges struct privileges before = privileges_assume(privileges);
    cleanup_free char *aclfile = NULL;
    int rc;

    reader->conf = xcalloc(1, sizeof(*reader->conf));
    reader->conf->directory = xstrdup("/"); /* where proc_start puts a server */
    rc = read_file(reader, path, NULL, false);
    aclfile = rc ? NULL : redis_conf_path(reader->conf, "aclfile");
    return aclfile ? read_file(reader, aclfile, &(struct source){.path = path}, true) : rc;
}

int redis_conf_read(const char *path, const struct privileges *privileges, struct redis_conf **conf,
                    char **problem)
{
    struct reader reader = {.conf = NULL};
    int rc = read_all(&reader, path, privileges);

    if (rc)
        redis_conf_free(&reader.conf);
    *conf = reader.conf;
    *problem = reader.problem;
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

/* --- addresses --- */

static void freeaddrinfop(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}
#define cleanup_addrinfo __attribute__((cleanup(freeaddrinfop)))

/* Names are looked up, as the server does at its start. NULL: there is no such address. */
static struct addrinfo *addresses_of(const char *host)
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;

    return getaddrinfo(host, NULL, &hints, &list) == 0 ? list : NULL;
}

/* An address of nothing but zeros is every one of its family. Redis's IPv6 sockets take no IPv4
 * (anet.c). */
static bool covers(const struct addrinfo *bound, const struct addrinfo *address)
{
    const struct sockaddr_storage all = {.ss_family = bound->ai_addr->sa_family};

    return bound->ai_family == address->ai_family &&
           (memcmp(bound->ai_addr, address->ai_addr, bound->ai_addrlen) == 0 ||
            memcmp(bound->ai_addr, &all, bound->ai_addrlen) == 0);
}

static enum redis_bind bind_covers(const char *word, const struct addrinfo *address)
{
    cleanup_addrinfo struct addrinfo *own = NULL;

    word += word[0] == '-'; /* "no error if that address is not there" */
    own = addresses_of(str_eq(word, "*") ? "0.0.0.0" : str_eq(word, "::*") ? "::" : word);
    for (const struct addrinfo *bound = own; bound && address; bound = bound->ai_next)
        if (covers(bound, address))
            return REDIS_BIND_COVERED;
    return own ? REDIS_BIND_MISSING : REDIS_BIND_UNKNOWN;
}

enum redis_bind redis_conf_bind(const struct redis_conf *conf, const char *address)
{
    cleanup_addrinfo struct addrinfo *number = NULL;
    enum redis_bind result = REDIS_BIND_MISSING, one;
    const char *word = redis_conf_argument(conf, "bind", 0);

    if (!word)
        return REDIS_BIND_COVERED;
    number = addresses_of(address);
    for (size_t i = 0; (word = redis_conf_argument(conf, "bind", i)); i++) {
        one = *word ? bind_covers(word, number) : REDIS_BIND_MISSING;
        if (one == REDIS_BIND_COVERED)
            return one;
        result = one == REDIS_BIND_UNKNOWN ? one : result;
    }
    return result;
}

bool redis_conf_bind_lists(const struct redis_conf *conf, const char *address)
{
    cleanup_addrinfo struct addrinfo *number = addresses_of(address);
    cleanup_addrinfo struct addrinfo *any = addresses_of(strchr(address, ':') ? "::" : "0.0.0.0");
    const char *word;

    for (size_t i = 0; (word = redis_conf_argument(conf, "bind", i)); i++) {
        if (!*word || bind_covers(word, number) != REDIS_BIND_COVERED)
            continue;
        if (bind_covers(word, any) != REDIS_BIND_COVERED) /* Only a wildcard covers `any`. */
            return true;
    }
    return false;
}

char *redis_conf_bind_text(const struct redis_conf *conf)
{
    cleanup_strlist struct strlist words = {0};
    const char *word;

    for (size_t i = 0; (word = redis_conf_argument(conf, "bind", i)); i++)
        strlist_add(&words, xstrdup(word));
    return strlist_join((const char *const *)words.item, " ", " ");
}

char *redis_conf_quote(const char *word)
{
    sds quoted = sdscatrepr(sdsempty(), word, strlen(word));
    char *copy = xstrdup(quoted);

    sdsfree(quoted);
    return copy;
}

/* --- users: whoever names none is `default` (acl.c, ACLSetUser) --- */

struct login {
    bool is_there; /* a line `user default` */
    bool is_open;  /* by any password */
    bool has_hash;
    const char *password; /* in clear; NULL */
};

static struct login read_default(const struct redis_conf *conf)
{
    struct login login = {.is_there = redis_conf_argument(conf, "user", 0)};
    const char *rule;

    for (size_t i = 1; (rule = redis_conf_argument(conf, "user", i)); i++) {
        bool opens = strcasecmp(rule, "nopass") == 0;

        if (opens || strcasecmp(rule, "resetpass") == 0 || strcasecmp(rule, "reset") == 0)
            login = (struct login){.is_there = true, .is_open = opens};
        else if (*rule == '>')
            login.password = rule + 1;
        else if (*rule == '<' && str_eq(rule + 1, login.password))
            login.password = NULL;
        login.has_hash = login.has_hash || *rule == '#';
        login.is_open = login.is_open && *rule != '>' && *rule != '#';
    }
    return login;
}

/* A line `user default` or an aclfile makes the server forget `requirepass`. CONFIG REWRITE writes
 * both: the line has the hash of that password then. */
const char *redis_conf_default_password(const struct redis_conf *conf)
{
    struct login login = read_default(conf);

    if (login.is_there && (login.password || !login.has_hash))
        return login.password;
    return redis_conf_value(conf, "aclfile") ? NULL : redis_conf_value(conf, "requirepass");
}

bool redis_conf_is_passwordless(const struct redis_conf *conf)
{
    struct login login = read_default(conf);

    return login.is_there ? login.is_open : !redis_conf_default_password(conf);
}
