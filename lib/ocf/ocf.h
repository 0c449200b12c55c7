// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The framework for an OCF resource agent: the environment that Pacemaker passes to an action, the
 * action table, exit codes and the exit reason. It follows the OCF Resource Agent API 1.1 and
 * Pacemaker's extensions (OCF_RESKEY_CRM_meta_*). An agent's main() only calls ocf_main().
 *
 * Only `start` and `validate-all` may fail for an invalid parameter. A failed stop would lead to
 * fencing, and Pacemaker would record a failed reload as a failed start.
 */
#ifndef RHA_LIB_OCF_OCF_H
#define RHA_LIB_OCF_OCF_H

#include "lib/base/clock.h"
#include "lib/base/macros.h"
#include "lib/ocf/param.h"
#include <stdint.h>
#include <stdio.h>

/* The exit reason for a directory and its error. The tag is that of a finding of `redis-ha`. */
#define OCF_STORAGE_REASON "[storage-failed] %s: %s"

/* The exit codes of OCF 1.1, plus Pacemaker's two degraded codes (crm/common/results.h). */
enum ocf_exit {
    OCF_SUCCESS = 0,
    OCF_ERR_GENERIC = 1,
    OCF_ERR_ARGS = 2,
    OCF_ERR_UNIMPLEMENTED = 3,
    OCF_ERR_PERM = 4,
    OCF_ERR_INSTALLED = 5,
    OCF_ERR_CONFIGURED = 6,
    OCF_NOT_RUNNING = 7,
    OCF_RUNNING_PROMOTED = 8,
    OCF_FAILED_PROMOTED = 9,
    OCF_DEGRADED = 190,
    OCF_DEGRADED_PROMOTED = 191,
};

#define OCF_TIMEOUT_S 20 /* Default action timeout of Pacemaker and ocf-tester. */

/* The lowest OCF_CHECK_LEVEL for a deep monitor. Each agent defines its additional checks. */
#define OCF_CHECK_LEVEL_DEEP 10

/*
 * The context of an action, taken from the environment. The strings are valid until the action
 * returns.
 */
struct ocf_context {
    const char *agent;  /* Agent name, such as "redis". */
    const char *action; /* Action name, such as "monitor". */
    /*
     * OCF_RESOURCE_INSTANCE without the clone number ("redis" for "redis:0"), or the agent name if
     * the variable is unset, as in a manual run.
     */
    const char *instance;
    /* OCF_RESKEY_CRM_meta_on_node, or NULL outside a cluster (manual run, ocf-tester). */
    const char *node;
    bool in_cluster; /* `node` is set. */
    bool is_remote;  /* Pacemaker Remote node or bundle, where Corosync does not run. */
    /* The resource belongs to a cluster, but Pacemaker did not request this action. */
    bool is_forced;
    bool is_clone;       /* OCF_RESKEY_CRM_meta_clone is set. */
    bool is_promotable;  /* Meta attribute promotable, promoted_max or master_max is set. */
    bool is_probe;       /* Monitor with no interval or an interval of 0. */
    int64_t interval_ms; /* Interval of a recurring monitor, otherwise 0. */
    bool for_unpromoted; /* Monitor for the Unpromoted role only (OCF_RESKEY_CRM_meta_role). */
    int check_level;     /* OCF_CHECK_LEVEL, or 0 if unset. */
    bool params_valid;   /* If false, invalid values were replaced by their defaults. */
    bool identity_params_valid; /* All parameters that identify the server are valid. */
    int64_t started_ms;         /* The clock_ms() at which the action began. */
    struct deadline deadline;   /* Action timeout minus a margin for reporting the result. */
    /* /run/redis-ha/<agent>/<instance>, created by ocf_main() with mode 0700. */
    const char *run_dir;
    /* /var/lib/redis-ha/<agent>/<instance>, which is like `run_dir` but survives a reboot. */
    const char *state_dir;
};

struct ocf_action {
    const char *name;
    enum ocf_exit (*run)(const struct ocf_context *context, const void *params);
    /*
     * Selects how invalid parameters are handled. The first error becomes the exit reason.
     *
     * If true, the action fails without calling `run`. The exit code is OCF_ERR_ARGS if all invalid
     * parameters are reloadable, and OCF_ERR_CONFIGURED otherwise.
     *
     * If false, and for every probe, `run` gets the defaults in place of invalid values, and
     * run_dir and state_dir may not exist.
     *
     * A running server is never stopped because of an invalid value: reload-agent succeeds without
     * calling `run`, and a recurring monitor returns OCF_DEGRADED or OCF_DEGRADED_PROMOTED instead
     * of success.
     */
    bool needs_valid_params;
    /* These are advertised in the meta-data unless they are 0 or NULL. OCF requires the timeout. */
    int timeout_s, interval_s, depth;
    const char *role;
};

struct ocf_agent {
    const char *name;
    const char *shortdesc, *longdesc;
    const struct param *params;
    size_t params_size; /* Size of the struct that receives the parameter values. */
    /*
     * The table ends with a NULL name. A name such as "monitor" may occur more than once, in which
     * case the first entry's `run` is used. ocf_main() itself implements meta-data, usage, and the
     * hidden actions man and markdown.
     */
    const struct ocf_action *actions;
    /*
     * If set, this checks what the table of parameters cannot express, without looking at the host.
     * With an OCF_CHECK_LEVEL below 10, validate-all calls it in place of the action's `run`.
     */
    enum ocf_exit (*check_params)(const void *params);
    /* If set, this gets the result of every recurring monitor, and returns the one to report. */
    enum ocf_exit (*finish_monitor)(const struct ocf_context *context, enum ocf_exit result);
};

/*
 * Runs the action named in argv[1] and returns the exit code for the process. The actions
 * meta-data, usage, man and markdown need neither an environment nor root. SIGPIPE is ignored from
 * this call on.
 */
int ocf_main(const struct ocf_agent *agent, int argc, char **argv);

/*
 * Sets the exit reason, which is the line that crm_mon shows for a failure, and logs it as an
 * error. The text should state what failed, where, the offending value and the remedy. Pacemaker
 * uses the last reason that was set. Returns `code`, for use in a return statement.
 */
enum ocf_exit ocf_fail(enum ocf_exit code, const char *format, ...) PRINTF(2, 3);
/*
 * Makes ocf_fail() store its reason in *reason, which the caller frees, instead of printing and
 * logging it. NULL restores the normal behavior. This is for programs that are not agents.
 */
void ocf_capture_reasons(char **reason);

/*
 * Maps a negative errno value from a file access, program or name lookup to an exit code:
 *   - OCF_ERR_INSTALLED if something is missing on this node;
 *   - OCF_ERR_ARGS if something on this node is wrong until an operator fixes it;
 *   - OCF_ERR_GENERIC if a retry may succeed (slow disk, DNS failure, too many open files).
 */
enum ocf_exit ocf_exit_from_errno(int error);

/* Prints the agent's OCF 1.1 meta-data, with a prologue that ocf-tester accepts. */
void ocf_print_metadata(const struct ocf_agent *agent, FILE *out);
/* Prints the man page ocf_redis-ha_NAME(7) in roff. */
void ocf_print_man(const struct ocf_agent *agent, FILE *out);
/* Prints the agent's reference page in Markdown, with prose wrapped at 100 columns. */
void ocf_print_markdown(const struct ocf_agent *agent, FILE *out);

/* Returns the first action with this name, or NULL if there is none. */
const struct ocf_action *ocf_action_find(const struct ocf_agent *agent, const char *name);

/*
 * Appends the system's directories to PATH if it lacks them, as ocf-shellfuncs does. That of cron
 * has no sbin, where Pacemaker's tools are. ocf_main() calls this. Other programs must do so before
 * they start a thread.
 */
void ocf_complete_path(void);

#endif
