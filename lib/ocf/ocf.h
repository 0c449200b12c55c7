// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The skeleton of an OCF resource agent: the environment that Pacemaker gives an action, the table
 * of actions, exit codes and the one exit reason. Sources: OCF Resource Agent API 1.1, and what
 * Pacemaker adds to it (OCF_RESKEY_CRM_meta_*). An agent's main is
 * `return ocf_main(&agent, argc, argv);`.
 */
#ifndef RHA_LIB_OCF_OCF_H
#define RHA_LIB_OCF_OCF_H

#include "lib/base/clock.h"
#include "lib/base/util.h"
#include "lib/ocf/param.h"
#include <stdbool.h>
#include <stdint.h>

/* Exit codes: OCF 1.1, and Pacemaker's two degraded ones (crm/common/results.h). */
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

#define OCF_TIMEOUT_S 20 /* of an action for which nobody set one: by Pacemaker and ocf-tester */

/* The lowest OCF_CHECK_LEVEL at which a monitor looks deeper. What that adds is up to the agent. */
#define OCF_CHECK_LEVEL_DEEP 10

/* What the environment tells an action. Strings live as long as the action. */
struct ocf_context {
    const char *agent;    /* "redis" */
    const char *action;   /* "monitor" */
    const char *instance; /* OCF_RESOURCE_INSTANCE without its clone number: "redis" of "redis:0";
                           * the agent's name where it is not given (by hand) */
    const char *node;     /* OCF_RESKEY_CRM_meta_on_node; NULL: no cluster (by hand, ocf-tester) */
    bool in_cluster;      /* node is known */
    bool is_remote;       /* a Pacemaker Remote node or a bundle: no corosync runs there */
    bool is_forced;       /* the cluster's resource, but Pacemaker did not ask for this action */
    bool is_clone;        /* OCF_RESKEY_CRM_meta_clone is given */
    bool is_promotable;   /* of a promotable clone: meta promotable, promoted_max or master_max */
    bool is_probe;        /* a monitor with interval 0 or none */
    int64_t interval_ms;  /* of a recurring monitor, else 0 */
    bool for_unpromoted;  /* a monitor of the role Unpromoted alone (OCF_RESKEY_CRM_meta_role) */
    int check_level;      /* OCF_CHECK_LEVEL, else 0 */
    bool params_valid;    /* false: the action goes on with defaults for bad values */
    bool params_name_server;  /* the parameters that say which server it is are good */
    struct deadline deadline; /* the action's timeout less a margin for answering */
    const char *run_dir;      /* /run/redis-ha/<agent>/<instance>: made by ocf_main, 0700 root */
    const char
        *state_dir; /* /var/lib/redis-ha/<agent>/<instance>: the same, but survives a reboot */
};

struct ocf_action {
    const char *name; /* matched whole */
    enum ocf_exit (*run)(const struct ocf_context *context, const void *params);
    /*
     * What bad parameters do. The first problem is the exit reason.
     *   true: the action fails before `run`, with OCF_ERR_CONFIGURED, or with OCF_ERR_ARGS if all
     *     bad ones are reloadable
     *   false, and always for probes: `run` gets the defaults of bad parameters; run_dir and
     *     state_dir may be missing
     * A running server goes on in any case: reload-agent refuses and succeeds without `run`, and a
     * recurring monitor ends with OCF_DEGRADED or OCF_DEGRADED_PROMOTED instead of success.
     */
    bool needs_valid_params;
    /* Advertised in meta-data. 0 or NULL: left out; but OCF wants a timeout of each action. */
    int timeout_s, interval_s, depth;
    const char *role;
};

struct ocf_agent {
    const char *name;
    const char *shortdesc, *longdesc;
    const struct param *params;
    size_t params_size; /* of the agent's struct of values */
    /* Ends with a name of NULL. The same name may come several times (monitors): `run` of the first
     * counts. meta-data, usage and the hidden `man` (the man page in roff) are ocf_main's own. */
    const struct ocf_action *actions;
};

/*
 * Runs one action and returns the process's exit code. `meta-data`, `usage` and `man` need neither
 * environment nor root. Ignores SIGPIPE from then on.
 */
int ocf_main(const struct ocf_agent *agent, int argc, char **argv);

/*
 * Tells the exit reason, the one line that `crm_mon` shows for a failure, and logs it as an error.
 * The text says what, where, the value seen and what to do. The last call counts. Returns `code`,
 * so that an action can end with it.
 */
enum ocf_exit ocf_fail(enum ocf_exit code, const char *format, ...) PRINTF(2, 3);
/*
 * From now on ocf_fail() stores its reason in *reason, which the caller frees, and neither prints
 * nor logs it. NULL ends that. This is for programs that are not agents.
 */
void ocf_capture_reasons(char **reason);

/*
 * Whose fault an error (-errno) of a file, a program or a look-up is. OCF_ERR_INSTALLED: it is not
 * on this node. OCF_ERR_ARGS: it is wrong on this node until somebody changes it. OCF_ERR_GENERIC:
 * the answer did not come, so another attempt may succeed: a slow disk, DNS, too many files.
 */
enum ocf_exit ocf_fault(int error);

/* Meta-data XML of the agent to `out` (lib/ocf/meta.c): OCF 1.1, with a prologue that the DTD of
 * ocf-tester accepts. */
void ocf_print_metadata(const struct ocf_agent *agent, FILE *out);
/* ocf_redis-ha_NAME(7) in roff to `out` (lib/ocf/man.c). */
void ocf_print_man(const struct ocf_agent *agent, FILE *out);
/* Prints the agent's reference page in Markdown, with prose wrapped at 100 columns. */
void ocf_print_markdown(const struct ocf_agent *agent, FILE *out);

/* The first row of that name; NULL: the agent has no such action. */
const struct ocf_action *ocf_action_find(const struct ocf_agent *agent, const char *name);

#endif
