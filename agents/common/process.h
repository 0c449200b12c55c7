// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A server's process, for agents that run one server: the record of it, checks of its program and
 * user, and its log.
 */
#ifndef RHA_COMMON_PROCESS_H
#define RHA_COMMON_PROCESS_H

#include "lib/base/privileges.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include <stdbool.h>
#include <sys/types.h>

/* Milliseconds that a healthy local server may take for one answer. They end well before an
 * action's usual time is up, so a hang can be reported. */
#define SERVER_RESPONSE_MS 5000

/* The state of the process that `start` or an adoption recorded. If none is recorded, PROC_GONE and
 * a pid of 0. */
enum proc_state server_recorded(const struct ocf_context *context, struct proc_id *id);
/* The recorded process is dying (proc_is_dying): dead, but its port is still taken. *id is its own
 * then. */
bool server_is_dying(const struct ocf_context *context, struct proc_id *id);
/* Whether a process is recorded: the server was started, and `stop` has not ended it. */
bool server_has_record(const struct ocf_context *context);
/* What a monitor says of a server whose process is not PROC_ALIVE. `who` stands before its number:
 * "Sentinel, pid". */
enum ocf_exit server_report_absence(const struct ocf_context *context, enum proc_state state,
                                    const struct proc_id *id, const char *who, const char *log);
/* 0 or -errno. */
int server_record(const struct ocf_context *context, const struct proc_id *id);
/* To be called when no server runs. The record of a dying process stays: its port is taken, which
 * the next start has to know. */
void server_forget(const struct ocf_context *context);
/* Another instance of this agent has recorded that process as its own. */
bool server_is_claimed(const struct ocf_context *context, const struct proc_id *id);

/* The service of systemd's whose main process that is: it may start another. NULL: none. Caller
 * frees. */
char *server_unit(pid_t pid, struct deadline deadline);
/* The command by which an operator ends a process for good. Caller frees. */
char *server_stop_command(const struct proc_id *id);

/* The path of that program, else of the other one, which may be NULL; NULL: neither is installed.
 * Valid until the next call. */
const char *server_find_program(const char *name, const char *other);
/* OCF_SUCCESS if `path` is a program here, else the reason is given. `path` may be NULL: none was
 * found. `expected` names the program in the reason. */
enum ocf_exit server_check_program(const char *path, const char *expected);
/* By the program's name; false for NULL. */
bool server_is_valkey(const char *binary);
/* The parameter `user`, else the one that Debian's package of this program makes, else the other's.
 * May ask a directory service, so a recurring monitor must not call it. */
const char *server_user(const char *param, const char *binary);
enum ocf_exit server_check_user(const char *user);
/* Whether that user has access to the path, `mode` being R_OK or X_OK. 0, -EACCES or -errno. */
int server_user_access(const char *user, const char *path, int mode);

/*
 * The rights of the user that the server runs as, by which root opens whatever that user can write.
 * `start` and a probe look them up, and note them for all other actions and for companions.
 * `param`, `binary`: as for server_user().
 */
struct privileges server_privileges(const struct ocf_context *context, const char *param,
                                    const char *binary);

/* Makes the folder, and gives it to `user` (NULL: root), if it is missing, below /run, and in a
 * folder of root's. A boot empties /run, and the distribution makes a server's folder there for its
 * own service only. A failure is logged: the server itself says what it misses. */
void server_make_run_dir(const char *directory, const char *user);

/* Where the log ends now. */
off_t server_log_end(const char *path);
/* What was written to the log since; at most 64 KiB. Caller frees. */
char *server_log_since(const char *path, off_t from);
/* Empties a log that has grown beyond 8 MiB. The server appends, so it goes on at the start. */
void server_log_trim(const char *path);

#endif
