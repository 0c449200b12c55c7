// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads redis.conf and sentinel.conf as the servers do: quotes and escapes (hiredis's sdssplitargs,
 * the code that Redis itself uses), `include` with globs, keys in any case, later lines over
 * earlier ones. Never writes one.
 */
#ifndef RHA_LIB_REDIS_CONF_H
#define RHA_LIB_REDIS_CONF_H

#include "lib/base/privileges.h"
#include "lib/base/strlist.h"
#include "lib/base/util.h"
#include <stdbool.h>
#include <stddef.h>

struct redis_conf;

/*
 * Reads the file, what it includes (at most 16 deep, 1000 files, 16 MiB), and its `aclfile`, with
 * the rights of the user that the server runs as (NULL: as we are). As in the server, a
 * relative name begins at the folder of the last `dir` line. Before that it begins at "/", where
 * proc_start starts a server. 0; -ENOENT, -EACCES, -EISDIR and the like; -ELOOP: includes in a
 * circle, or too deep; -EINVAL: unbalanced quotes, or no regular file. On failure *problem names
 * the file, the line and what is wrong, but never the line's text (caller frees).
 */
int redis_conf_read(const char *path, const struct privileges *privileges, struct redis_conf **conf,
                    char **problem);
void redis_conf_free(struct redis_conf **conf); /* which is NULL then */
#define cleanup_redis_conf __attribute__((cleanup(redis_conf_free)))

/*
 * The file in which line `number` reads so: `path`, or one that it includes. The server tells its
 * errors by number and text, whatever file the line is in. `path` where none has it. `rights`: as
 * for redis_conf_read. Caller frees.
 */
char *redis_conf_file_of(const char *path, const struct privileges *privileges, int number,
                         const char *line);

/*
 * The first word of the key's last line; NULL: the key is not set, or set to nothing (""), which
 * is the same to the server. Owned by `conf`. Case does not matter in keys. Old and new names are
 * one key: `slaveof` and `replicaof`, `masterauth` and `primaryauth`, and the like. `conf` may be
 * NULL here, and has no key then.
 */
const char *redis_conf_value(const struct redis_conf *conf, const char *key);
/* That value as a number; `fallback` if it is not set or not within [min, max], and for a `conf` of
 * NULL. */
int redis_conf_number(const struct redis_conf *conf, const char *key, int min, int max,
                      int fallback);
/* The data outlive the server: an append only file, or saves, which are the default. */
bool redis_conf_is_persistent(const struct redis_conf *conf);
/* `dir`, or where an agent starts a server: the last of several may begin in the one before. */
const char *redis_conf_data_dir(const struct redis_conf *conf);
/* The value as the path of a file that the server opens. NULL: it is not set. Caller frees. */
char *redis_conf_path(const struct redis_conf *conf, const char *key);
/* The value is that word, such as "yes", in any case. */
bool redis_conf_equals(const struct redis_conf *conf, const char *key, const char *word);
/* Word `index` (0 is the first) of the key's last line; NULL past the end, and for a `conf` of
 * NULL. A key alone has the word "". */
const char *redis_conf_argument(const struct redis_conf *conf, const char *key, size_t index);

/* The names in the lines `sentinel monitor`. Owned by `conf`, which may be NULL. Other keys of
 * Sentinel have two words, of which the second is word 0, too. */
const struct strlist *redis_conf_monitored_names(const struct redis_conf *conf);

/* Returns the paths of all `loadmodule` lines as they are written. `conf` owns them. */
const struct strlist *redis_conf_modules(const struct redis_conf *conf);

/* Whether the server listens at an address of this node, by its last `bind` line. */
enum redis_bind {
    REDIS_BIND_COVERED, /* that address, or all of its family (*, 0.0.0.0; ::*, ::), or no line */
    REDIS_BIND_MISSING, /* other addresses only */
    REDIS_BIND_UNKNOWN, /* others, and names that cannot be looked up now */
};
enum redis_bind redis_conf_bind(const struct redis_conf *conf, const char *address);
/* Returns true if `bind` names this address explicitly, and not only through a wildcard. */
bool redis_conf_bind_lists(const struct redis_conf *conf, const char *address);
/* The `bind` line's words, joined by blanks, for a message; "" without one. Caller frees. */
char *redis_conf_bind_text(const struct redis_conf *conf);

/* A word as a line of redis.conf wants it: in double quotes, special characters escaped. Caller
 * frees. */
char *redis_conf_quote(const char *word);

/* The password of whoever names no user; NULL: none, or none in clear. */
const char *redis_conf_default_password(const struct redis_conf *conf);
/* Whoever names no user needs no password. */
bool redis_conf_is_passwordless(const struct redis_conf *conf);

#endif
