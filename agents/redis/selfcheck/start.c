// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether the next start would succeed, with the agent's validation and a scratch server.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/scratch/startable.h"
#include <errno.h>

/* Reports what the remedy needs if the agent's validation has failed for a known reason. */
static void report_remedy(const struct redis_server *server)
{
    if (server->auth_error == -EPERM) {
        /* The remedy is chown and chmod, which another user must not be able to redirect. */
        if (path_is_root_controlled(server->auth_file))
            SELFCHECK_PRINT(can_fix_auth_file, true);
    } else if (server->conf &&
               redis_conf_bind(server->conf, server->address) == REDIS_BIND_MISSING) {
        SELFCHECK_PRINT(
            needed_bind,
            text_format("%s %s", text_own(redis_conf_bind_text(server->conf)), server->address));
    }
}

/* The rules evaluate `start_unverified` only if `start_problem` is known and empty. */
void report_start_unverified(const char *reason)
{
    SELFCHECK_PRINT(start_unverified, reason);
    SELFCHECK_PRINT(start_problem, "");
}

/* Returns false, and reports why, if the address that the server would announce is not known. */
static bool locate_server(struct redis_server *server)
{
    cleanup_free char *problem = nullptr;
    int rc = str_eq(server->address, "127.0.0.1") ? redis_server_locate(server, &problem) : 0;

    /* A query of Pacemaker has failed. The agent would have more time for it than we have. */
    if (rc == -EIO)
        report_start_unverified(problem);
    else if (rc < 0)
        SELFCHECK_PRINT(start_problem, problem);
    return rc == 0;
}

/* Only a line `user default` can restrict the user with whose permissions an AOF is replayed. */
static void report_aof_replay(const struct dump *dump)
{
    struct scratch_result result;

    if (!redis_conf_value(dump->server.conf, "user") || !redis_data_uses_aof(&dump->server))
        return;
    result = scratch_test_replay(dump);
    if (result.outcome == SCRATCH_LOADED)
        SELFCHECK_PRINT(aof_replay_errors, result.load_errors);
    else
        SELFCHECK_PRINT(start_unverified,
                        text_format("the test with an append-only file failed: %s", result.reason));
}

/*
 * Tests redis.conf with a scratch server, because only redis-server knows all directives. Returns
 * false if that has failed before it showed its settings.
 */
static bool report_scratch_start(const struct dump *dump, const struct server_state *state)
{
    cleanup_scratch_config struct scratch_config config = {};
    struct scratch_result result = scratch_test_config(dump, &config);

    if (result.outcome == SCRATCH_NOT_VERIFIED)
        report_start_unverified(result.reason);
    else
        SELFCHECK_PRINT(start_problem, result.outcome == SCRATCH_FAILED ? result.reason : "");
    if (state->responds && result.outcome == SCRATCH_NOT_VERIFIED)
        SELFCHECK_PRINT(comparison_failure, result.reason);
    else if (state->responds && config.settings.count)
        report_file_differences(&dump->server, &config, state);
    else if (state->responds && result.outcome == SCRATCH_LOADED)
        SELFCHECK_PRINT(comparison_failure, "the scratch server did not show its settings");
    if (result.outcome == SCRATCH_LOADED)
        report_aof_replay(dump);
    return result.outcome != SCRATCH_FAILED || config.settings.count;
}

bool report_start(struct dump *dump, const struct server_state *state)
{
    struct redis_server *server = &dump->server;
    struct proc_id process;
    const char *obstacle;

    if (!locate_server(server))
        return false;
    /* This prints its exit reason, which selfcheck_read() takes as `start_problem`. */
    if (redis_server_validate(server) != OCF_SUCCESS) {
        report_remedy(server);
        return false;
    }
    SELFCHECK_PRINT(shared_file, text_own(redis_data_find_conflict(server, true)));
    obstacle = text_own(redis_data_find_conflict(server, false));
    if (!obstacle)
        obstacle = startable_check_system(server,
                                          server_recorded(server->context, &process) == PROC_ALIVE);
    if (!obstacle)
        return report_scratch_start(dump, state);
    SELFCHECK_PRINT(start_problem, obstacle);
    return false;
}
