// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Changes settings, users and roles in the texts of a configuration: redis.conf, the files that it
 * includes, and its ACL file. A new line takes the place of the one that was in effect, or else
 * goes at the end of redis.conf or of the ACL file. All other lines stay as they are. Nothing here
 * does I/O, and the time is proportional to the length of the texts.
 */
#ifndef RHA_LIB_REDIS_CONF_EDIT_H
#define RHA_LIB_REDIS_CONF_EDIT_H

#include "lib/redis/conf.h"

struct conf_edit;

/* `conf` must outlive the result, which the caller frees. */
struct conf_edit *conf_edit_new(const struct redis_conf *conf);
void conf_edit_free(struct conf_edit **edit); /* Sets *edit to NULL. */
#define cleanup_conf_edit __attribute__((cleanup(conf_edit_free)))

/*
 * Adds a line, given as its words. Several lines for one setting all remain. A user or role without
 * rules is deleted. Returns false if the words have no value, or do not fit in an ACL file.
 */
bool conf_edit_add(struct conf_edit *edit, const struct strlist *words);

/*
 * Returns the new text of a file of redis_conf_files(), which the caller frees with secret_free().
 * Call this for each file, from the last to the first. It appends each line that it removes to
 * *changes with the prefix "-", and each new one with "+". These may have passwords.
 */
char *conf_edit_apply(struct conf_edit *edit, size_t file, const char *text,
                      struct strlist *changes);

/*
 * Returns the text of a file in which each `include` names the file's copy instead, and which the
 * caller frees with secret_free(). The copy of a file is DIRECTORY/INDEX.
 */
char *conf_edit_redirect(const struct redis_conf *conf, size_t file, const char *text,
                         const char *directory);

#endif
