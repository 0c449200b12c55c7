// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses redis.conf and sentinel.conf as the servers do. `include` supports globs, keys are
 * case-insensitive, and later lines override earlier ones. This module never writes a file.
 */
#ifndef RHA_LIB_REDIS_CONF_H
#define RHA_LIB_REDIS_CONF_H

#include "lib/base/privileges.h"
#include "lib/base/strlist.h"
#include <stddef.h>

struct redis_conf;

/*
 * Reads a file, its includes (up to 16 levels, 1000 files and 16 MiB), and its `aclfile`. Files are
 * opened with the privileges of the server's user, or with ours if `privileges` is NULL. As in the
 * server, a relative path starts at the last `dir`. Before the first `dir` it starts at "/", where
 * proc_start() starts a server.
 *
 * Returns 0, -ELOOP if includes are circular or too deep, -EINVAL for unbalanced quotes, a NUL byte
 * or a file that is not regular, or another negative errno value. On failure *problem names the
 * file, the line number and the cause, but never the contents of the line. The caller frees it.
 */
[[nodiscard]] int redis_conf_read(const char *path, const struct privileges *privileges,
                                  struct redis_conf **conf, char **problem);
void redis_conf_free(struct redis_conf **conf); /* Sets *conf to NULL. */
#define cleanup_redis_conf __attribute__((cleanup(redis_conf_free)))

/*
 * The files may use the grammar of any server. Returns the problem that one other than Valkey 9 or
 * later has with them, in the same form, or NULL. `conf` owns it.
 */
const char *redis_conf_problem_without_valkey_9(const struct redis_conf *conf);

/* Returns the name that stands for all aliases of a setting, in lower case. The caller frees it. */
char *redis_conf_canonical_key(const char *name);

/*
 * Returns the file, either `path` or one of its includes, that has `line` at line `number`. The
 * server reports errors by line number and text without naming the file. The result is `path` if no
 * file matches, and the caller frees it. `privileges` is as for redis_conf_read().
 */
char *redis_conf_file_of(const char *path, const struct privileges *privileges, int number,
                         const char *line);

/*
 * Returns "FILE line NUMBER" for the first use of a directive in `path` or its includes, or `path`
 * if there is none. The caller frees the result. `privileges` is as for redis_conf_read().
 */
char *redis_conf_place_of(const char *path, const struct privileges *privileges,
                          const char *directive);

/* A directive, or a line of the ACL file. It is valid only during the call. */
struct redis_conf_directive {
    const char *path;
    int number;
    const struct strlist *words; /* There is at least one. */
};
typedef void redis_conf_line_fn(const struct redis_conf_directive *line, void *data);

/*
 * Calls `visit` for each line in the order in which the server reads them, with each `include`
 * replaced by its lines. `privileges` and the result are as for redis_conf_read().
 */
[[nodiscard]] int redis_conf_walk(const char *path, const struct privileges *privileges,
                                  redis_conf_line_fn *visit, void *data);

/*
 * Returns the first argument of the last line with this key. Returns NULL if the key is unset or
 * set to "", which is the same to the server, or if `conf` is NULL. `conf` owns the result. Keys
 * are case-insensitive, and aliases such as `slaveof` and `replicaof`, or `masterauth` and
 * `primaryauth`, are the same key.
 */
const char *redis_conf_value(const struct redis_conf *conf, const char *key);
/*
 * Returns the value as a number, or `fallback` if it is unset or outside [min, max], or if `conf`
 * is NULL.
 */
int redis_conf_number(const struct redis_conf *conf, const char *key, int min, int max,
                      int fallback);
/* Returns true if AOF or RDB persistence is enabled. RDB snapshots are enabled by default. */
bool redis_conf_is_persistent(const struct redis_conf *conf);
/* Returns the save points of the `save` lines, as a value for CONFIG SET. The caller frees it. */
char *redis_conf_save_points(const struct redis_conf *conf);
/*
 * Returns the server's working directory after all `dir` lines, each of which may be relative to
 * the previous one. Without any, it is the directory in which an agent starts the server.
 */
const char *redis_conf_data_dir(const struct redis_conf *conf);
/* Returns the value as an absolute path, or NULL if it is unset. The caller frees the result. */
char *redis_conf_path(const struct redis_conf *conf, const char *key);
/* Returns true if the value equals `expected`, such as "yes", ignoring case. */
bool redis_conf_equals(const struct redis_conf *conf, const char *key, const char *expected);
/*
 * Returns argument `index`, counted from 0, of the last line with this key. Returns NULL if there
 * is no such argument or `conf` is NULL. A key without arguments yields "" at index 0.
 */
const char *redis_conf_argument(const struct redis_conf *conf, const char *key, size_t index);
/* Returns true if the last line with this key is in an included file or in the ACL file. */
bool redis_conf_is_included(const struct redis_conf *conf, const char *key);
/*
 * Returns true if the value may come from CONFIG REWRITE alone. That command leaves one line for
 * the key in the main file, and changes no included file.
 */
bool redis_conf_may_be_rewritten(const struct redis_conf *conf, const char *key);
/*
 * Returns the names of the first 10000 directives of the main file, in order and except for `user`
 * and `role`. Only `include` is followed by its argument, so the list has no secrets. `conf` owns
 * it.
 */
const struct strlist *redis_conf_outline(const struct redis_conf *conf);

/*
 * Returns the names from all `sentinel monitor` lines. `conf` owns them and may be NULL. Other
 * Sentinel directives are looked up by a two-part key, whose second part is also argument 0.
 */
const struct strlist *redis_conf_monitored_names(const struct redis_conf *conf);

/*
 * Returns the paths of all files in the order of reading: the main file, the included ones, and any
 * ACL file. `conf` owns this list and the next.
 */
const struct strlist *redis_conf_files(const struct redis_conf *conf);
/* Returns for each of those the argument of the `include` that has named it, or "". */
const struct strlist *redis_conf_includes(const struct redis_conf *conf);

struct redis_conf_line {
    size_t file; /* An index of redis_conf_files(). */
    int number;  /* The first line is 1, and 0 stands for none. */
};

/* Returns the place of the last line with this key. */
struct redis_conf_line redis_conf_last_line(const struct redis_conf *conf, const char *key);

/* Returns true if `path` is the main file, an included one or the ACL file. `conf` may be NULL. */
bool redis_conf_has_file(const struct redis_conf *conf, const char *path);

/* Returns the paths of all `loadmodule` lines as they are written. `conf` owns them. */
const struct strlist *redis_conf_modules(const struct redis_conf *conf);
/* Returns the absolute paths of all `logfile` lines. `conf` owns them. */
const struct strlist *redis_conf_logfiles(const struct redis_conf *conf);

/*
 * Appends "ID CHECKSUM", in decimal, for each setting that has a line and for each ACL user and
 * role. The checksum covers all lines for it, in order. It does not resist an attacker, so the list
 * must be kept as secret as the passwords. `conf` may be NULL.
 */
void redis_conf_checksums(const struct redis_conf *conf, struct strlist *checksums);
/* These return the ID in that list. The aliases of a setting share one. */
uint64_t redis_conf_setting_id(const char *key);
uint64_t redis_conf_user_id(const char *name);
uint64_t redis_conf_role_id(const char *name);

/* Returns true if `conf`, which may be NULL, defines this user other than `default`. */
bool redis_conf_has_user(const struct redis_conf *conf, const char *name);

/* Whether the last `bind` line makes the server listen on a given local address. */
enum redis_bind {
    /* It matches the address or a wildcard for its family, or there is no `bind`. */
    REDIS_BIND_COVERED,
    REDIS_BIND_MISSING, /* It lists only other addresses. */
    REDIS_BIND_UNKNOWN, /* It has no match, but lists names that cannot be resolved now. */
};
enum redis_bind redis_conf_bind(const struct redis_conf *conf, const char *address);
/* Returns true if `bind` names this address explicitly, and not only through a wildcard. */
bool redis_conf_bind_lists(const struct redis_conf *conf, const char *address);
/*
 * Returns the arguments of `bind` joined by spaces, or "" if it is unset. The caller frees the
 * result.
 */
char *redis_conf_bind_text(const struct redis_conf *conf);

/* Returns a size of redis.conf, such as "64mb", in bytes. Returns 0 if it is NULL or invalid. */
int64_t redis_conf_parse_size(const char *text);

/* Quotes and escapes a string for use in redis.conf. The caller frees the result. */
char *redis_conf_quote(const char *text);

/* Returns the default user's password, or NULL if there is none or only its hash is known. */
const char *redis_conf_default_password(const struct redis_conf *conf);
/* Returns true if the default user needs no password. */
bool redis_conf_is_passwordless(const struct redis_conf *conf);

#endif
