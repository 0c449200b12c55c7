// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Asks redis-watch, gives it orders (promote, demote, stop, reload), and keeps it running.
 */
#include "common/redis/watch_client.h"

#include "common/redis/state_files.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>

#define REDIS_WATCH_PARAMS "watch.params"
#define HAND_OVER_MS       5000
#define FORCED_MS          5000 /* an operator waits for the answer */
#define PRIVILEGES_MS      500  /* a server that hangs needs its watch all the more */

/* *reason is NULL with REDIS_WATCH_DONE; caller frees. */
static enum redis_watch_reply ask_watch(const struct redis_server *server, const char *request,
                                        struct deadline deadline, char **reason)
{
    char line[REQUEST_LINE_SIZE] = "";
    int rc = helper_request(server->context, request, deadline, line);

    *reason = NULL;
    if (rc == -ETIMEDOUT)
        *reason = xstrdup("redis-watch does not respond");
    else if (rc)
        *reason = xasprintf("redis-watch is not running (%s)", strerror(-rc));
    if (rc)
        return REDIS_WATCH_ABSENT;
    if (str_starts(line, "done"))
        return REDIS_WATCH_DONE;
    *reason = xstrdup(str_starts(line, "refused ") ? line + strlen("refused ") : line);
    return REDIS_WATCH_REFUSED;
}

const char *const redis_watch_state_names[REDIS_WATCH_STATES] = {
    [REDIS_WATCH_NONE] = "",
    [REDIS_WATCH_OK] = "fine",
    [REDIS_WATCH_MOVING] = "moving",
    [REDIS_WATCH_PAUSED] = "paused",
    [REDIS_WATCH_NO_PRIMARY] = "leaderless",
    [REDIS_WATCH_CHOSEN] = "chosen",
    [REDIS_WATCH_HUNG] = "hung",
    [REDIS_WATCH_DEPOSED] = "deposed",
    [REDIS_WATCH_REJECTING] = "barred",
    [REDIS_WATCH_EARLY] = "follows",
};

/* The answer to a ping is `done STATE [WHY]`. */
void redis_watch_query(const struct redis_server *server, struct redis_watch_status *word)
{
    char line[REQUEST_LINE_SIZE] = "", name[16] = "";

    *word = (struct redis_watch_status){.state = REDIS_WATCH_NONE};
    if (!redis_server_is_watched(server) || !helper_ping(server->context, line) ||
        sscanf(line, "done %15s %511[^\n]", name, word->reason) < 1)
        return;
    word->state = REDIS_WATCH_OK; /* a newer watch may have states that this agent lacks */
    for (size_t i = REDIS_WATCH_OK; i < REDIS_WATCH_STATES; i++) {
        if (str_eq(name, redis_watch_state_names[i]))
            word->state = (enum redis_watch_state)i;
    }
}

const char *const redis_failure_advice_names[REDIS_FAILURE_ADVICES] = {
    [REDIS_FAILURE_MOVING] = "moving",
    [REDIS_FAILURE_WAIT] = "wait",
    [REDIS_FAILURE_REPORT] = "report",
    [REDIS_FAILURE_SKIP] = "skip",
};

enum redis_failure_advice redis_watch_query_failure(const struct redis_server *server,
                                                    struct deadline deadline)
{
    cleanup_free char *request = xasprintf("failure %lld", (long long)server->context->interval_ms);
    char line[REQUEST_LINE_SIZE] = "", name[16] = "";

    if (helper_request(server->context, request, deadline, line) ||
        sscanf(line, "done %15s", name) != 1)
        return REDIS_FAILURE_MOVING;
    for (size_t i = 0; i < REDIS_FAILURE_ADVICES; i++) {
        if (str_eq(name, redis_failure_advice_names[i]))
            return (enum redis_failure_advice)i;
    }
    return REDIS_FAILURE_MOVING;
}

void redis_watch_ensure_running(const struct redis_server *server, struct redis_watch_status *word)
{
    cleanup_free char *missing = NULL;

    redis_watch_query(server, word);
    if (word->state != REDIS_WATCH_NONE)
        return;
    missing = redis_missing_permission(server, deadline_in(PRIVILEGES_MS));
    if (missing) {
        word->state = REDIS_WATCH_REJECTING;
        snprintf(word->reason, sizeof(word->reason), "%s", missing);
        return;
    }
    if (!redis_has_saved_endpoint(server)) {
        log_error("cannot start redis-watch: this server's address is not known yet");
        return;
    }
    helper_launch(server->context, redis_param_table, server->params,
                  "this server cannot be promoted");
    redis_watch_query(server, word);
}

void redis_watch_reload(const struct redis_server *server)
{
    const char *run_dir = server->context->run_dir;
    cleanup_free char *text = helper_params_text(redis_param_table, server->params);
    cleanup_free char *other = xasprintf("%s\n", text); /* so that the next monitor asks again */
    cleanup_free char *before = state_file_read(run_dir, REDIS_WATCH_PARAMS), *reason = NULL;

    if (!server->context->params_valid || (!server->has_moved && str_eq(before, text)) ||
        state_file_write(run_dir, REDIS_WATCH_PARAMS, text) < 0 ||
        ask_watch(server, "reload", server->context->deadline, &reason) == REDIS_WATCH_DONE)
        return;
    log_warning("redis-watch keeps its previous parameters until the next monitor: %s", reason);
    (void)state_file_write(run_dir, REDIS_WATCH_PARAMS, other);
}

void redis_watch_announce_stop(const struct redis_server *server)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(HAND_OVER_MS));
    cleanup_free char *request = xasprintf("stop %lld", (long long)deadline_left_ms(deadline));
    cleanup_free char *reason = NULL;

    if (ask_watch(server, request, deadline, &reason) != REDIS_WATCH_DONE)
        log_warning("stopping without confirmation from redis-watch: %s", reason);
}

enum redis_watch_reply redis_watch_request(const struct redis_server *server, const char *action,
                                           char **reason)
{
    struct deadline deadline = server->context->is_forced
                                   ? deadline_min(server->context->deadline, deadline_in(FORCED_MS))
                                   : server->context->deadline;
    cleanup_free char *request = NULL;
    enum redis_watch_reply answer;
    struct redis_watch_status word;

    redis_watch_ensure_running(server, &word);
    request = xasprintf("%s %lld", action, (long long)deadline_left_ms(deadline) - 500);
    answer = ask_watch(server, request, deadline, reason);
    if (answer == REDIS_WATCH_ABSENT && word.state == REDIS_WATCH_REJECTING) {
        free(*reason);
        *reason = xstrdup(word.reason);
    }
    return answer;
}
