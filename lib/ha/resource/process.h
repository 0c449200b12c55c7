// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Support for agents that manage one server process: the process record, checks of the executable
 * and the user, and access to the server's log.
 */
#ifndef RHA_LIB_HA_RESOURCE_PROCESS_H
#define RHA_LIB_HA_RESOURCE_PROCESS_H

#include "lib/base/privileges.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"
#include <sys/types.h>

/*
 * The time that a healthy local server may take for one response. It is well below the usual action
 * timeouts, so that the agent has time left to report a hang.
 */
#define SERVER_RESPONSE_MS 5000

/*
 * Returns the state of the process that was recorded when the server was started or adopted.
 * Without a record, the result is PROC_GONE and id->pid is 0.
 */
enum proc_state server_recorded(const struct ocf_context *context, struct proc_id *id);

/*
 * Returns true, and fills in *id, if the recorded process is dead but has not yet released its port
 * (see proc_is_dying()).
 */
bool server_is_dying(const struct ocf_context *context, struct proc_id *id);

/* Returns true if a process is recorded, which is the case from `start` until `stop`. */
bool server_has_record(const struct ocf_context *context);

/*
 * Returns the monitor's result for a server whose process is not PROC_ALIVE and sets the exit
 * reason if that is a failure. `label` precedes the pid in the reason, as in "Sentinel, pid".
 */
enum ocf_exit server_report_absence(const struct ocf_context *context, enum proc_state state,
                                    const struct proc_id *id, const char *label, const char *log);

/* Records the process as this resource's server. Returns 0 or -errno. */
[[nodiscard]] int server_record(const struct ocf_context *context, const struct proc_id *id);

/*
 * Removes the record once no server is running. The record of a dying process is kept, because the
 * next start has to wait for its port.
 */
void server_remove_record(const struct ocf_context *context);

/* Returns true if another instance of this agent has recorded the process as its server. */
bool server_is_claimed(const struct ocf_context *context, const struct proc_id *id);

/* Returns true if any instance of this agent, including this one, has recorded the process. */
bool server_is_managed(const struct ocf_context *context, const struct proc_id *id);

/*
 * Returns the systemd service whose main process is `pid`, and which may therefore restart it, or
 * NULL if there is none. The caller frees the name.
 */
char *server_unit(pid_t pid, struct deadline deadline);

/*
 * Returns the shell command that stops the process permanently. The caller frees it. Offer it only
 * for the program that the agent manages: another owner of a port may serve much more than that.
 */
char *server_stop_command(const struct proc_id *id);

/*
 * Returns OCF_SUCCESS if `path` is an executable, and otherwise sets the exit reason, in which
 * `expected` names the program. `path` is NULL if no program was found.
 */
enum ocf_exit server_check_program(const char *path, const char *expected);

/* Works like server_check_program() for a program that root runs, which only root may control. */
enum ocf_exit server_check_root_program(const char *path, const char *expected);

/* Returns OCF_SUCCESS if the user exists, and otherwise sets the exit reason. */
enum ocf_exit server_check_user(const char *user);

/* Works like access(2) on behalf of `user`. Returns 0, -EACCES or another -errno. */
[[nodiscard]] int server_user_access(const char *user, const char *path, int mode);

/*
 * Returns the privileges of the server's user. Root assumes them to open any file that this user
 * could have modified. `start` and probes look them up and save them for the other actions and for
 * the helper daemons. `param` and `binary` are the same as for server_user().
 */
struct privileges server_privileges(const struct ocf_context *context, const char *param,
                                    const char *binary);

/*
 * Creates a missing directory below /run, owned by `user` (root if NULL), provided that only root
 * can modify its parents. /run is empty after a boot, and distributions create a server's directory
 * only for their own service. A failure is only logged, since the server reports what it is
 * missing.
 */
void server_make_run_dir(const char *directory, const char *user);

/* Likewise for a directory anywhere, whose path no other user may have chosen. */
void server_make_dir(const char *directory, const char *user, mode_t mode);

/*
 * Returns the end of the exit reason of a program that has failed without a message. It points to
 * the audit log if SELinux is enforcing, which may have denied even the output, and is otherwise
 * empty.
 */
const char *server_audit_hint(void);

/* Returns the current size of the log in bytes, or 0 if it does not exist. */
off_t server_log_end(const char *path);

/* Returns up to 64 KiB of the log, starting at offset `from`. The caller frees the text. */
char *server_log_since(const char *path, off_t from);

/* Truncates a log that is larger than 8 MiB. This is safe because the server appends to it. */
void server_log_trim(const char *path);

/* The highest number of HAProxy workers that are considered, including those before a reload. */
#define HAPROXY_WORKERS_MAX 256

/* server_privileges() saves its result in this file in the run directory. */
#define PRIVILEGES_FILE "privileges"

#endif
