// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Dispatches an OCF action: reads the arguments and the environment, validates the parameters, runs
 * the action, and reports its exit code and exit reason.
 */
#include "lib/ocf/ocf.h"

#include "config.h"
#include "lib/base/fields.h"
#include "lib/base/log.h"
#include "lib/base/privileges.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

constexpr int STATE_FILE_MAX = 512;

static const char *run_root = RHA_RUN_DIR;
static const char *state_root = RHA_STATE_DIR;

static const char *env(const char *name)
{
    const char *value = getenv(name);

    return str_is_empty(value) ? nullptr : value;
}

static int64_t env_number(const char *name, int64_t min, int64_t max, int64_t fallback)
{
    const char *text = env(name);
    int64_t value;

    if (!text)
        return fallback;
    if (parse_int64(text, min, max, &value) == 0)
        return value;
    log_warning("%s: \"%s\" is not valid and is ignored; expected %" PRId64 " to %" PRId64, name,
                text, min, max);
    return fallback;
}

static bool env_bool(const char *name)
{
    bool value = false;

    return parse_bool(env(name), &value) == 0 && value;
}

static const char *param_from_env(const char *name, void *data)
{
    cleanup_free char *variable = xasprintf("OCF_RESKEY_%s", name);

    return getenv(variable);
}

static char **captured_reason;

void ocf_capture_reasons(char **reason)
{
    captured_reason = reason;
}

enum ocf_exit ocf_fail(enum ocf_exit code, const char *format, ...)
{
    cleanup_free char *text = nullptr;
    va_list args;

    va_start(args, format);
    text = xvasprintf(format, args);
    va_end(args);
    /* Pacemaker uses the rest of the line after the last prefix, truncated to 128 bytes. */
    str_one_line(text);
    if (captured_reason) {
        free(*captured_reason);
        *captured_reason = steal_pointer(&text);
        return code;
    }
    log_error("%s", text);
    fprintf(stderr, "ocf-exit-reason:%s\n", text);
    return code;
}

enum ocf_exit ocf_exit_from_errno(int error)
{
    switch (-error) {
    case ENOENT:
    case ENOTDIR:
    case ENOTSUP:
    case ESRCH:
        return OCF_ERR_INSTALLED;
    case EACCES:
    case EFBIG:
    case EINVAL:
    case EISDIR:
    case EKEYREJECTED:
    case ELOOP:
    case ENAMETOOLONG:
    case ENOKEY:
    case ENXIO:
    case EPERM:
        return OCF_ERR_ARGS;
    default:
        return OCF_ERR_GENERIC;
    }
}

static void print_usage(const struct ocf_agent *agent, FILE *out)
{
    fprintf(out, "usage: %s {", agent->name);
    for (const struct ocf_action *action = agent->actions; action->name; action++)
        if (ocf_action_find(agent, action->name) == action)
            fprintf(out, "%s|", action->name);
    fprintf(out, "meta-data|usage}\n"
                 "This is an OCF resource agent. It reads each parameter from OCF_RESKEY_<name>\n"
                 "and the resource name from OCF_RESOURCE_INSTANCE. Run the meta-data action\n"
                 "to list the parameters.\n");
}

static enum ocf_exit print_document(const struct ocf_agent *agent,
                                    void (*generate)(const struct ocf_agent *, FILE *))
{
    generate(agent, stdout);
    if (fflush(stdout) || ferror(stdout))
        return ocf_fail(OCF_ERR_GENERIC, "cannot write to standard output: %s", strerror(errno));
    return OCF_SUCCESS;
}

/*
 * Validates the instance name. It becomes a directory name, so it must be a single path component.
 */
static enum ocf_exit validate_instance(const char *instance)
{
    bool is_dot_entry = str_eq(instance, ".") || str_eq(instance, "..");

    if (!*instance || strchr(instance, '/') || is_dot_entry)
        return ocf_fail(
            OCF_ERR_ARGS,
            "OCF_RESOURCE_INSTANCE: \"%s\" is not a valid resource name; expected a name without /",
            instance);
    return OCF_SUCCESS;
}

/*
 * Returns the time reserved for reporting the result: a tenth of the timeout, clamped to between
 * 200 ms and 2 s, and never more than half of the timeout.
 */
static int64_t margin_ms(int64_t timeout_ms)
{
    int64_t margin = MAX(200, MIN(timeout_ms / 10, 2000));

    return MIN(margin, timeout_ms / 2);
}

static void read_context(struct ocf_context *context, const struct ocf_agent *agent,
                         const char *action)
{
    int64_t timeout = env_number("OCF_RESKEY_CRM_meta_timeout", 1, INT64_MAX, OCF_TIMEOUT_S * 1000);
    const char *id = env("OCF_RESKEY_CRM_meta_on_node_uuid");
    int64_t number;

    context->agent = agent->name;
    context->action = action;
    context->node = env("OCF_RESKEY_CRM_meta_on_node");
    context->in_cluster = context->node != nullptr;
    /* The ID of a Corosync member is a number, whereas the ID of any other node is its name. */
    context->is_remote = id && parse_int64(id, 0, UINT32_MAX, &number) < 0;
    context->is_clone = env("OCF_RESKEY_CRM_meta_clone") != nullptr;
    /* Pacemaker (checked with 2.1.5) marks a promotable clone by passing its promoted-max. */
    context->is_promotable = env_bool("OCF_RESKEY_CRM_meta_promotable") ||
                             env("OCF_RESKEY_CRM_meta_promoted_max") ||
                             env("OCF_RESKEY_CRM_meta_master_max");
    /* Pacemaker passes no interval at all to a probe. */
    context->interval_ms = env_number("OCF_RESKEY_CRM_meta_interval", 0, INT64_MAX, 0);
    context->is_probe = str_eq(action, "monitor") && context->interval_ms == 0;
    context->for_unpromoted = str_eq(env("OCF_RESKEY_CRM_meta_role"), "Unpromoted") ||
                              /* The legacy role name. */
                              str_eq(env("OCF_RESKEY_CRM_meta_role"), "Slave");
    context->check_level = (int)env_number("OCF_CHECK_LEVEL", 0, INT_MAX, 0);
    context->started_ms = clock_ms();
    context->deadline = deadline_in(timeout - margin_ms(timeout));
}

/*
 * Creates the runtime and state directories, except for validate-all. That action must not change
 * anything, because any user may run it and pcs runs it for a dummy instance named "test".
 */
static enum ocf_exit create_directories(const struct ocf_context *context)
{
    const char *const paths[] = {context->run_dir, context->state_dir};

    if (str_eq(context->action, "validate-all"))
        return OCF_SUCCESS;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        int rc = dir_make(paths[i], 0700);
        bool is_denied = rc == -EACCES || rc == -EPERM;

        if (rc)
            return ocf_fail(is_denied ? OCF_ERR_PERM : OCF_ERR_GENERIC, "cannot create %s: %s%s",
                            paths[i], strerror(-rc), is_denied ? "; agents must run as root" : "");
    }
    return OCF_SUCCESS;
}

/*
 * A failing file system shows as whichever step wrote first. Pacemaker uses the last exit reason,
 * so this one replaces that of the step.
 */
static void blame_failing_storage(const struct ocf_context *context)
{
    const char *const paths[] = {state_root, context->state_dir, run_root, context->run_dir};

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        int rc = dir_test_storage(paths[i]);

        if (rc) {
            (void)ocf_fail(OCF_ERR_GENERIC, OCF_STORAGE_REASON, paths[i], strerror(-rc));
            return;
        }
    }
}

static enum ocf_exit prepare_action(const struct ocf_context *context, bool must_be_valid,
                                    const char *problem)
{
    enum ocf_exit code;

    /*
     * A reloadable value can become invalid while servers are running. OCF_ERR_CONFIGURED would
     * then stop them on every node.
     */
    if (problem && must_be_valid)
        return ocf_fail(context->identity_params_valid ? OCF_ERR_ARGS : OCF_ERR_CONFIGURED, "%s",
                        problem);
    if (problem)
        log_warning("%s continues despite an invalid parameter: %s", context->action, problem);
    code = create_directories(context);
    /*
     * Stops and probes continue without the directories, so that a full or read-only disk does not
     * lead to fencing.
     */
    return must_be_valid ? code : OCF_SUCCESS;
}

/*
 * Turns the successful result of a monitor into a degraded one that reports an invalid parameter.
 *
 * Pacemaker passes an invalid reloadable value to reload-agent and then to every monitor. If one of
 * them failed, Pacemaker would stop the server, which could not be started again with that value.
 * Pacemaker 2.1.5 does so even if reload-agent returns OCF_DEGRADED. Therefore the reload succeeds
 * without changing anything (see run_action()), and the monitor reports the problem.
 */
static enum ocf_exit report_degraded(const char *problem, enum ocf_exit code)
{
    if (code == OCF_SUCCESS)
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    if (code == OCF_RUNNING_PROMOTED)
        return ocf_fail(OCF_DEGRADED_PROMOTED, "%s", problem);
    return code;
}

struct cluster_variables {
    char *node;
    bool is_clone, is_promotable;
};

static const struct field cluster_fields[] = {
    FIELD("node", struct cluster_variables, node, .is_required = true),
    FIELD("clone", struct cluster_variables, is_clone),
    FIELD("promotable", struct cluster_variables, is_promotable),
    {},
};

/*
 * Saves or restores the cluster's variables. `crm_resource --force-...` and manual runs invoke an
 * action on a cluster resource without the cluster's variables. Every action that Pacemaker runs
 * therefore saves them in a state file, and other actions restore them from it. A reboot empties
 * /run, but Pacemaker probes every resource afterwards. The caller frees *node after the action.
 */
static void sync_cluster_context(struct ocf_context *context, char **node)
{
    cleanup_free char *path = xasprintf("%s/cluster", context->run_dir);
    cleanup_free char *saved = nullptr;
    cleanup_free char *current = nullptr;
    struct cluster_variables variables = {};

    (void)file_read(path, STATE_FILE_MAX, &saved);
    if (!context->in_cluster) {
        if (fields_parse(saved, cluster_fields, &variables))
            return;
        context->node = *node = variables.node;
        context->in_cluster = context->is_forced = true;
        context->is_clone = variables.is_clone;
        context->is_promotable = variables.is_promotable;
        return;
    }
    variables = (struct cluster_variables){.node = (char *)context->node,
                                           .is_clone = context->is_clone,
                                           .is_promotable = context->is_promotable};
    current = fields_format(cluster_fields, &variables);
    if (!str_eq(current, saved))
        (void)file_write_atomic(path, current, 0600);
}

/*
 * OCF 1.1 lets a tool validate parameters on any machine. Without a level, as pcs and operators run
 * it on a node, the host is checked too.
 */
static bool validates_only_params(const struct ocf_context *context)
{
    return str_eq(context->action, "validate-all") &&
           env_number("OCF_CHECK_LEVEL", 0, INT_MAX, OCF_CHECK_LEVEL_DEEP) < OCF_CHECK_LEVEL_DEEP;
}

static enum ocf_exit run_action(const struct ocf_agent *agent, const struct ocf_action *action,
                                struct ocf_context *context)
{
    cleanup_free char *run_dir = xasprintf("%s/%s/%s", run_root, agent->name, context->instance);
    cleanup_free char *state_dir =
        xasprintf("%s/%s/%s", state_root, agent->name, context->instance);
    cleanup_free void *params = xcalloc(1, agent->params_size);
    cleanup_free char *problem = nullptr;
    cleanup_free char *node = nullptr;
    bool is_recurring_monitor = str_eq(context->action, "monitor") && !context->is_probe;
    enum ocf_exit code;
    int rc;

    context->run_dir = run_dir;
    context->state_dir = state_dir;
    rc = params_parse(agent->params, params, param_from_env, nullptr, &problem);
    context->params_valid = !rc;
    context->identity_params_valid = rc != -EINVAL;
    if (problem && str_eq(context->action, "reload-agent"))
        return ocf_fail(OCF_SUCCESS, "not reloaded, previous settings remain: %s", problem);
    code = prepare_action(context, action->needs_valid_params && !context->is_probe, problem);
    if (!code && validates_only_params(context))
        return agent->check_params ? agent->check_params(params) : OCF_SUCCESS;
    sync_cluster_context(context, &node);
    if (!code)
        code = action->run(context, params);
    if (code == OCF_ERR_GENERIC && str_eq(context->action, "start"))
        blame_failing_storage(context);
    if (problem && is_recurring_monitor)
        code = report_degraded(problem, code);
    if (agent->finish_monitor && is_recurring_monitor)
        return agent->finish_monitor(context, code);
    return code;
}

static enum ocf_exit dispatch_action(const struct ocf_agent *agent, const struct ocf_action *action)
{
    const char *variable = getenv("OCF_RESOURCE_INSTANCE"); /* Unset in a manual run. */
    const char *name = variable ? variable : agent->name;
    /* Pacemaker names an instance of an anonymous clone "redis:0". */
    cleanup_free char *instance = xasprintf("%.*s", (int)strcspn(name, ":"), name);
    cleanup_free char *tag = xasprintf("%s(%s)", agent->name, instance);
    struct ocf_context context = {.instance = instance};
    enum ocf_exit code;

    log_open(tag, env_bool("HA_debug"));
    read_context(&context, agent, action->name);
    code = validate_instance(instance);
    if (code)
        return code;
    return run_action(agent, action, &context);
}

void ocf_complete_path(void)
{
    static const char *const directories[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
                                              "/usr/bin",        "/sbin",          "/bin"};

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        const char *path = getenv("PATH");
        cleanup_free char *entry = xasprintf(":%s:", directories[i]);
        cleanup_free char *entries = xasprintf(":%s:", path ? path : "");
        cleanup_free char *longer =
            str_is_empty(path) ? xstrdup(directories[i]) : xasprintf("%s:%s", path, directories[i]);

        if (!strstr(entries, entry))
            (void)setenv("PATH", longer, 1);
    }
}

int ocf_main(const struct ocf_agent *agent, int argc, char **argv)
{
    const char *name = argc > 1 && argv ? argv[1] : nullptr;
    const struct ocf_action *action = name ? ocf_action_find(agent, name) : nullptr;

    log_open(agent->name, false);
    ocf_complete_path();
    signal(SIGPIPE, SIG_IGN);
    disable_core_dumps();
    /* If SIGCHLD were inherited as ignored, the exit codes of child processes would be lost. */
    signal(SIGCHLD, SIG_DFL);
    if (!name) {
        print_usage(agent, stderr);
        return OCF_ERR_ARGS;
    }
    /* These actions do not depend on the environment, so any user can run them anywhere. */
    if (str_eq(name, "meta-data"))
        return print_document(agent, ocf_print_metadata);
    if (str_eq(name, "usage"))
        return print_document(agent, print_usage);
    if (str_eq(name, "man"))
        return print_document(agent, ocf_print_man);
    if (str_eq(name, "markdown"))
        return print_document(agent, ocf_print_markdown);
    if (!action) {
        print_usage(agent, stderr);
        return OCF_ERR_UNIMPLEMENTED;
    }
    return dispatch_action(agent, action);
}
