// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Rewrites the lines of redis.conf that have users and passwords. This is separate
 * from conf.h because it needs libcrypto, which an agent must not load.
 */
#ifndef RHA_LIB_REDIS_CONF_PASSWORD_H
#define RHA_LIB_REDIS_CONF_PASSWORD_H

#include "lib/redis/conf.h"

/*
 * The ACL rules of the users of credentials.h. Applications keep every command that writes data,
 * because Redis 7.0 replays an AOF with their permissions. SCRIPT DEBUG and MIGRATE, which is
 * logged as DEL, would freeze the server.
 */
#define ADMIN_RULES         "~* &* +@all"
#define CLIENT_RESTRICTIONS "-@admin -script|debug -migrate +role +lastsave +client|list"
#define MONITOR_RULES                                                                              \
    "resetchannels &__sentinel__:hello +info +ping +publish +subscribe +psubscribe "               \
    "+client|setname"

/*
 * Returns the password of MONITOR_USER, from which that of ADMIN_USER cannot be computed. The
 * caller frees it with secret_free().
 */
char *redis_monitor_password(const char *admin_password);

/* Returns the ACL rule "#HASH" that accepts this password. The caller frees it. */
char *redis_password_rule(const char *password);

/* Appends such a rule for each password that `conf` gives to the default user. */
void redis_conf_password_rules(const struct redis_conf *conf, struct strlist *rules);

/*
 * Returns the text of a redis.conf whose server logs in with `own`, and accepts exactly the
 * passwords of `rules`, which must include `own`. `conf` is the parsed form of `text`. Other lines
 * and the user's permissions stay as they are, and a file without a cleartext password gets none.
 * With a `masteruser`, the login for replication stays too.
 * The caller frees the result with secret_free().
 */
char *redis_conf_with_passwords(const char *text, const struct redis_conf *conf, const char *own,
                                const struct strlist *rules);

/* The functions below return a new text, which the caller frees with secret_free(). */

/*
 * Gives a user exactly the passwords of `rules`. If `text` does not define that user, a line with
 * `permissions` is added.
 */
char *redis_conf_with_user(const char *text, const char *name, const char *permissions,
                           const struct strlist *rules);
/* Makes the server replicate with this login. */
char *redis_conf_with_replication_login(const char *text, const char *name, const char *password);
/* Adds CLIENT_RESTRICTIONS to the default user, whose passwords stay. `conf` is the parsed text. */
char *redis_conf_with_restricted_default(const char *text, const struct redis_conf *conf);

/* Returns true if `text` itself, and not only a file that it includes, defines this user. */
bool redis_conf_text_has_user(const char *text, const char *name);

#endif
