// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha setup: generates the configuration for a new cluster, or for what an existing one lacks.
 *
 * The Pacemaker configuration goes to standard output, the files for the nodes to ./files, and the
 * instructions to standard error. The cluster itself is not changed.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/verbs/setup/setup_files.h"
#include "agents/cli/verbs/setup/setup_instructions.h"
#include "agents/cli/verbs/setup/setup_passwords.h"
#include "agents/cli/verbs/setup/setup_programs.h"
#include "agents/cli/verbs/setup/setup_request.h"
#include "agents/cli/verbs/setup/setup_tls.h"
#include <errno.h>
#include <string.h>

int cli_setup(const struct cli_args *args)
{
    struct plan plan = {};
    cleanup_setup_tls struct setup_tls tls = {};
    cleanup_setup_passwords struct plan_passwords passwords = {};
    cleanup_free char *configuration = nullptr;
    const char *lost_lines = "";
    bool has_files, has_steps;

    if (setup_make_plan(&plan, args) || setup_require_server_version(&plan))
        return CLI_NOT_DONE;
    if (setup_tls_choose(&plan, strlist_lookup(&args->options, "tls"), &tls) ||
        setup_require_tls_support(&plan))
        return CLI_NOT_DONE;
    if (setup_passwords_choose(&plan, strlist_lookup(&args->options, "client-auth"), OUTPUT_DIR,
                               &passwords))
        return CLI_NOT_DONE;
    plan.tracks_installation = setup_needs_files(&plan);
    has_files = setup_needs_files(&plan) || plan_replaces_haproxy_config(&plan);
    has_steps = has_files || plan_lacks_aof(&plan) || plan_lacks_gate_only(&plan);
    if (!plan_is_needed(&plan) && !has_steps && strlist_lookup(&args->options, "if-needed"))
        return CLI_DONE;
    if (!plan_is_needed(&plan) && !has_steps)
        return cli_refuse("nothing to add; the cluster already has everything that was requested.");
    if (plan_is_needed(&plan) &&
        setup_render(&plan, plan.uses_crmsh ? "cluster.crm" : "cluster.pcs", nullptr,
                     &configuration))
        return CLI_NOT_DONE;
    if (has_files && setup_write_files(&plan, &tls, &passwords, &lost_lines))
        return CLI_NOT_DONE;
    fputs(configuration ? configuration : "", stdout);
    if (fflush(stdout) || ferror(stdout))
        return cli_refuse("cannot write to standard output: %s", strerror(errno));
    setup_print_instructions(&plan, &passwords, lost_lines);
    return CLI_DONE;
}
