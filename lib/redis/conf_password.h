// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Rewrites the lines of redis.conf that have the passwords of the default user. This is separate
 * from conf.h because it needs libcrypto, which an agent must not load.
 */
#ifndef RHA_LIB_REDIS_CONF_PASSWORD_H
#define RHA_LIB_REDIS_CONF_PASSWORD_H

#include "lib/redis/conf.h"

/* Returns the ACL rule "#HASH" that accepts this password. The caller frees it. */
char *redis_password_rule(const char *password);

/* Appends such a rule for each password that `conf` gives to the default user. */
void redis_conf_password_rules(const struct redis_conf *conf, struct strlist *rules);

/*
 * Returns the text of a redis.conf whose server logs in with `own`, and accepts exactly the
 * passwords of `rules`, which must include `own`. `conf` is the parsed form of `text`. Other lines
 * and the user's permissions stay as they are, and a file without a cleartext password gets none.
 * The caller frees the result with secret_free().
 */
char *redis_conf_with_passwords(const char *text, const struct redis_conf *conf, const char *own,
                                const struct strlist *rules);

#endif
