// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Extracts the cause of a failed start, save or replication link from the server's log.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_LOG_PARSER_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_LOG_PARSER_H

#include "lib/base/privileges.h"
#include "lib/ocf/ocf.h"
#include <stdint.h>
#include <time.h>

/* Valkey begins its message like this if it cannot run a command of its AOF. It hides the name. */
#define REDIS_LOG_AOF_COMMAND_ERROR "Error reading the append only file "

/* Returns the path of the file that receives the server's standard output. The caller frees it. */
char *redis_output_path(const struct ocf_context *context);

/*
 * Returns the end of `logfile`, which is read as `user`, or of the server's output if that is NULL.
 * The caller frees the text.
 */
char *redis_log_read_tail(const struct ocf_context *context, const struct privileges *user,
                          const char *logfile);

/* Returns true if the last save or AOF rewrite that failed was killed, or could not fork. */
bool redis_log_save_lost_its_fork(const char *log);

/*
 * Returns the reason why the server exited, as one line without passwords, or NULL if `log` does
 * not end with an error. `log` is the server's output or log, and is modified. `config` is the
 * redis.conf that the server was started with; it is read with `privileges`. *in_config is set if
 * the server rejected its configuration, and the reason then names the file and the line. The
 * caller frees the result.
 */
char *redis_log_exit_reason(char *log, const char *config, const struct privileges *privileges,
                            bool *in_config);

/*
 * Returns a replica's last warning about its replication link, or NULL if there is none. `log` is
 * modified. The caller frees the result.
 */
char *redis_log_link_error(char *log);
/* Returns true if such a warning, which may be NULL, says that the login was rejected. */
bool redis_log_is_auth_error(const char *error);

/*
 * Returns advice if the primary has recently aborted a full sync because the replica's output
 * buffer overflowed, or NULL otherwise. `memory` is the size of the dataset in bytes. The caller
 * frees the result.
 */
char *redis_log_aborted_sync(const char *log, time_t now, int64_t memory);

/*
 * Returns a short description if that reason shows that the data files are damaged, or NULL. It
 * omits the advice to run redis-check-aof --fix, which discards everything after the damage. The
 * caller frees the text.
 */
char *redis_log_describe_damage(const char *cause);

#endif
