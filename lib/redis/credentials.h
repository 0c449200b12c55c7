// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the file named by the auth_file parameter, which keeps passwords out of the CIB. Each line
 * has the form `KEY VALUE`, and the value extends to the end of the line. Blank lines and lines
 * that start with '#' are ignored. Running clusters and HAProxy depend on that, so these lines have
 * no quoting. Instead, `password` and `replication_password` can be written as `requirepass` and
 * `masterauth`, with the quoting of redis.conf. Release 3.1.0 rejects those two keys, so we write
 * them only where necessary. password_input.h reads what a user gives to a command.
 */
#ifndef RHA_LIB_REDIS_CREDENTIALS_H
#define RHA_LIB_REDIS_CREDENTIALS_H

/*
 * In a cluster from `redis-ha setup`, applications are the user `default`. The cluster and the
 * operator are ADMIN_USER. Sentinel, which cannot know who listens on a port, is MONITOR_USER.
 */
#define ADMIN_USER       "redis-ha"
#define MONITOR_USER     "redis-ha-monitor"
#define AUTH_DIRECTORY   "/etc/redis-ha"
#define CLIENT_AUTH_FILE AUTH_DIRECTORY "/auth" /* It also has the password of MONITOR_USER. */
#define ADMIN_AUTH_FILE  AUTH_DIRECTORY "/admin-auth"

#define QUOTED_FORM "requirepass \"PASSWORD\"" /* For messages. */

/* In bytes. Redis accepts no longer argument from a client that has not logged in. */
#define PASSWORD_MAX 16384
/* In bytes. There is room for two of the longest passwords, with every byte escaped. */
#define CREDENTIALS_TEXT_MAX (256 << 10)

struct credentials { /* Fields that are not set are NULL. */
    char *username, *password;
    char *replication_username, *replication_password;
    char *sentinel_username, *sentinel_password;
    char *monitor_password; /* That of MONITOR_USER. */
};

/*
 * Reads an auth_file into *out, which the caller frees with credentials_clear(). Returns 0, -EPERM
 * if users other than root can access the file, -EINVAL if it is malformed, or another negative
 * errno value. On failure *out is empty, and *problem names the file and line but never a value.
 * The caller frees *problem.
 */
[[nodiscard]] int credentials_read(const char *path, struct credentials *out, char **problem);
void credentials_clear(struct credentials *credentials);

/*
 * Opens a file with the checks of credentials_read(). Returns a descriptor that the caller closes,
 * or fails like that function.
 */
[[nodiscard]] int credentials_open(const char *path, char **problem);
/*
 * Returns the field for a key of an auth_file, or NULL if there is no such key. *is_quoted says
 * whether the value needs credentials_unquote().
 */
char **credentials_find(struct credentials *credentials, const char *key, bool *is_quoted);
/*
 * Reads one argument of redis.conf into *value, which the caller frees with secret_free(). Returns
 * NULL, or a constant predicate for the subject "line N".
 */
const char *credentials_unquote(const char *text, char **value);

/* Returns true if a line without quoting can hold this value. */
bool credentials_is_literal(const char *value);
/* Returns the line for a password, without a newline. The caller frees it with secret_free(). */
char *credentials_password_line(const char *password);

/*
 * Returns the text of an auth_file with another value in its lines `password` and
 * `replication_password`. The caller frees it with secret_free().
 */
char *credentials_with_password(const char *text, const char *password);

/* Works likewise for the line `monitor_password`, which is added if it is missing. */
char *credentials_with_monitor_password(const char *text, const char *password);

struct redis_conf;
/* Fills in credentials that the auth_file omits from redis.conf. `conf` may be NULL. */
void credentials_complete(struct credentials *credentials, const struct redis_conf *conf);

#endif
