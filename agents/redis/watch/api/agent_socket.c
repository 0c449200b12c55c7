// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses the requests on the control socket. A promote, demote or stop is passed to the protocol,
 * which handles one at a time and replies later. `ring` waits for a probe. All other requests get
 * an immediate reply.
 *
 * A reply begins with "done" or "refused". The agent appends the text after "refused" to its exit
 * reason.
 */
#include "agents/redis/watch/api/agent_socket.h"

#include "agents/redis/watch/api/decision_log.h"
#include "agents/redis/watch/cluster/config.h"
#include "agents/redis/watch/cluster/membership.h"
#include "agents/redis/watch/cluster/ring_probe.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/core/stall.h"
#include "agents/redis/watch/gate/mode.h"
#include "agents/redis/watch/pacemaker/failure.h"
#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/upstream.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include <inttypes.h>
#include <string.h>

#define REASON_SIZE (REQUEST_LINE_SIZE / 2)

/* These tags identify the requests that wait for their reply. */
constexpr int TAG_DEMOTE_OR_STOP = 1;
constexpr int TAG_PROMOTE = 2;
constexpr int TAG_RING = 3;

struct agent_socket {
    struct watch *watch;
    struct request_server *server;
    struct ring_probe *ring_probe;
};

static const struct {
    const char *keyword;
    enum protocol_request request;
} agent_actions[] = {
    {"promote", PROTOCOL_REQUEST_PROMOTE},
    {"demote", PROTOCOL_REQUEST_DEMOTE},
    {"stop", PROTOCOL_REQUEST_STOP},
};

struct operator_command {
    const char *keyword;
    enum redis_message_kind kind; /* 0 if the command only checks its precondition. */
    bool needs_watch;             /* Whether the node's watch must be running, or must not be. */
};

static const struct operator_command operator_commands[] = {
    {"give-up", REDIS_MESSAGE_GIVE_UP, false},
    {"force", REDIS_MESSAGE_FORCE, true},
    {"move", REDIS_MESSAGE_MOVE, true},
    {"runs", 0, true},
};

static void handle_ping(struct watch *watch, struct request *request)
{
    char reason[REASON_SIZE];
    enum redis_watch_state state = decision_log_state(watch->decision_log, reason, sizeof(reason));
    const char *rejection = commands_last_rejection(watch->commands);
    cleanup_free char *reply = nullptr;

    if (rejection && state < REDIS_WATCH_HUNG) {
        state = REDIS_WATCH_REJECTING;
        snprintf(reason, sizeof(reason), "%s", rejection);
    }
    reply = xasprintf("done %s %s", redis_watch_state_names[state], reason);
    request_reply(request, reply);
}

static bool has_passwords_of(const struct watch *watch, const struct credentials *files)
{
    const struct credentials *own = &watch->server.credentials;

    return str_eq(own->password, files->password) &&
           str_eq(own->replication_password, files->replication_password);
}

/*
 * Replies "done" only if this daemon and the gate have the password that is in the files. Other
 * edits of redis.conf are meant for the next start, so they alone cause no reload.
 */
static void handle_password(struct watch *watch, struct request *request)
{
    cleanup_redis_server struct redis_server files = {};

    redis_server_open(&files, &watch->context, &watch->params);
    if (!has_passwords_of(watch, &files.credentials) && redis_server_reload(&watch->server))
        log_notice("the server's password has changed; reloaded it");
    if (files.conf_error || files.auth_error || !has_passwords_of(watch, &files.credentials))
        request_reply(request, "refused because it cannot read the password");
    else if (!gate_mode_has_password(watch->gate_mode))
        request_reply(request, "refused because redis-gate has not confirmed the password");
    else
        request_reply(request, "done");
}

/* Works like handle_password(), and also logs our connection in again, as the administrator. */
static void handle_admin_password(struct watch *watch, struct request *request)
{
    const struct credentials *login = &watch->server.credentials;

    handle_password(watch, request);
    if (login->username && login->password)
        (void)commands_send(watch->commands, nullptr, nullptr,
                            COMMAND("AUTH", login->username, login->password));
}

static void handle_reload(struct watch *watch, struct request *request)
{
    if (watch_config_reload(watch)) {
        request_reply(request, "refused redis-watch cannot read its parameters; see its log");
        return;
    }
    gate_mode_reload(watch->gate_mode);
    request_reply(request, "done");
}

/*
 * Disconnects the clients of a replica on behalf of sentinel-feed, so that they query Sentinel
 * again.
 */
static void handle_drop(struct watch *watch, struct request *request)
{
    if (protocol_is_primary(watch->protocol)) {
        request_reply(request, "refused the local server is primary");
        return;
    }
    commands_execute(watch->commands,
                     &(struct protocol_effect){.kind = PROTOCOL_EFFECT_DROP_CLIENTS});
    request_reply(request, "done");
}

static void handle_recovery(const struct watch *watch, struct request *request)
{
    const struct protocol *p = watch->protocol;
    bool has_failed_peer =
        find_member(p, m,
                    m->id != p->config.self && m->in_group &&
                        (m->last.server == MEMBER_SERVER_GONE ||
                         (m->last.server == MEMBER_SERVER_HUNG && !m->last.awaits_disk)));

    request_reply(request,
                  has_failed_peer && watch->history.writes_unavailable ? "done urgent" : "done");
}

static void handle_upstream(struct watch *watch, struct request *request, const char *arguments)
{
    if (upstream_send_request(watch->upstream, arguments))
        request_reply(request, "refused could not send a message through corosync");
    else
        request_reply(request, "done");
}

/* Handles `failure INTERVAL_MS`. Returns false if the line is a different request. */
static bool handle_failure(struct watch *watch, struct request *request, const char *line)
{
    cleanup_free char *reply = nullptr;
    enum redis_failure_advice advice;
    int64_t interval_ms;

    if (sscanf(line, "failure %" SCNd64, &interval_ms) != 1)
        return false;
    advice = failure_reporter_advise(watch->failure_reporter, interval_ms);
    reply = xasprintf("done %s", redis_failure_advice_names[advice]);
    request_reply(request, reply);
    return true;
}

/* Handles `ring RECENT_MS`. Returns false if the line is a different request. */
static bool handle_ring(struct agent_socket *agents, struct request *request, const char *line)
{
    int32_t recent_ms;

    if (sscanf(line, "ring %" SCNd32, &recent_ms) != 1)
        return false;
    if (stall_is_in_progress(agents->watch->protocol)) {
        request_reply(request, "done changing");
        return true;
    }
    request_set_tag(request, TAG_RING);
    ring_probe_start(agents->ring_probe, recent_ms);
    return true;
}

static void on_ring_probed(void *data, bool is_changing)
{
    struct agent_socket *agents = data;
    struct request *request;

    while ((request = request_find(agents->server, TAG_RING)))
        request_reply(request, is_changing ? "done changing" : "done stable");
}

/* Handles `ACTION TIMEOUT_MS`. Returns false if the line is a different request. */
static bool handle_agent_action(struct watch *watch, struct request *request, const char *line)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};
    char keyword[32];
    int64_t timeout_ms;

    if (sscanf(line, "%31s %" SCNd64, keyword, &timeout_ms) != 2)
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(agent_actions); i++) {
        if (!str_eq(keyword, agent_actions[i].keyword))
            continue;
        event.request = agent_actions[i].request;
        event.deadline_ms = (uint64_t)(clock_ms() + timeout_ms);
        event.fenced = watch->has_fencing;
        request_set_tag(request, event.request == PROTOCOL_REQUEST_PROMOTE ? TAG_PROMOTE
                                                                           : TAG_DEMOTE_OR_STOP);
        watch_event(watch, &event);
        return true;
    }
    return false;
}

/*
 * Validates an operator's command and sends it to all watches. `name` may be a node ID, because a
 * node that was removed from the cluster no longer has a name. The caller frees the reply.
 */
static char *run_operator_command(struct watch *watch, const struct operator_command *command,
                                  const char *name)
{
    const struct node *node = nodes_find(&watch->nodes, name);
    const struct protocol_member *member;
    bool has_watch;
    int64_t id = 0;
    int rc = 0;

    if (node)
        id = node->id;
    else if (parse_int64(name, 1, UINT32_MAX, &id) < 0)
        return xasprintf("refused %s is not a node of this cluster", name);
    if (!protocol_quorate(watch->protocol))
        return xstrdup("refused this partition has no quorum");
    /* Corosync would queue the command, and deliver it when the situation has changed. */
    if (stall_is_in_progress(watch->protocol))
        return xstrdup("refused Corosync is waiting for a node that does not respond");

    member = protocol_find_member(watch->protocol, (uint32_t)id);
    has_watch = member && member->in_group;
    if (command->needs_watch && !has_watch)
        return xasprintf("refused %s is not running Redis", name);
    if (!command->needs_watch && has_watch)
        return xasprintf("refused %s is running Redis; stop it first", name);

    if (command->kind)
        rc = membership_send_request(watch->membership, command->kind, (uint32_t)id);
    if (rc)
        return xasprintf("refused could not send a message through corosync: %s", strerror(-rc));
    return xstrdup("done");
}

/* Handles `COMMAND NODE`. Returns false if the line is a different request. */
static bool handle_operator_command(struct watch *watch, struct request *request, const char *line)
{
    for (size_t i = 0; i < ARRAY_SIZE(operator_commands); i++) {
        const struct operator_command *command = &operator_commands[i];
        size_t length = strlen(command->keyword);
        cleanup_free char *reply = nullptr;

        if (!str_starts(line, command->keyword) || line[length] != ' ')
            continue;
        reply = run_operator_command(watch, command, line + length + 1);
        request_reply(request, reply);
        return true;
    }
    return false;
}

static void on_request(void *data, struct request *request, const char *line)
{
    struct agent_socket *agents = data;
    struct watch *watch = agents->watch;

    if (handle_ring(agents, request, line))
        return;
    if (str_starts(line, "ping"))
        handle_ping(watch, request);
    else if (str_eq(line, "reload"))
        handle_reload(watch, request);
    else if (str_eq(line, "password"))
        handle_password(watch, request);
    else if (str_eq(line, "admin-password"))
        handle_admin_password(watch, request);
    else if (str_eq(line, "drop"))
        handle_drop(watch, request);
    else if (str_eq(line, "recovery"))
        handle_recovery(watch, request);
    else if (str_eq(line, "source"))
        request_reply(request, protocol_has_source(watch->protocol) ? "done present" : "done");
    else if (str_starts(line, UPSTREAM_REQUEST " "))
        handle_upstream(watch, request, line + strlen(UPSTREAM_REQUEST " "));
    else if (!handle_operator_command(watch, request, line) &&
             !handle_failure(watch, request, line) && !handle_agent_action(watch, request, line))
        request_reply(request, "refused unknown request; redis-watch may be older than the agent");
}

/* Returns the reply to an action that the protocol has refused. The caller frees it. */
static char *format_refusal(const struct watch *watch)
{
    const struct protocol_member *primary = protocol_writable_primary(watch->protocol);
    const char *rejection = commands_last_rejection(watch->commands);
    char reason[REASON_SIZE];

    if (rejection && !commands_server_is_eligible(watch->commands))
        return xasprintf("refused %s", rejection);
    (void)decision_log_state(watch->decision_log, reason, sizeof(reason));
    if (*reason)
        return xasprintf("refused %s", reason);
    if (primary)
        return xasprintf("refused %s is primary", node_map_name(watch->node_map, primary->id));
    return xstrdup("refused the role change timed out; see the log of redis-watch");
}

void agent_socket_reply(struct agent_socket *agents, const struct protocol_effect *effect)
{
    struct request *request =
        request_find(agents->server, effect->to_promote ? TAG_PROMOTE : TAG_DEMOTE_OR_STOP);
    cleanup_free char *reply = nullptr;

    if (!request)
        return;
    reply = effect->result == 0 ? xstrdup("done") : format_refusal(agents->watch);
    request_reply(request, reply);
}

int agent_socket_open(struct watch *watch, struct agent_socket **result)
{
    struct agent_socket *agents = xcalloc(1, sizeof(*agents));
    cleanup_free char *path = helper_path(&watch->context, "sock");

    *result = agents;
    agents->watch = watch;
    agents->ring_probe =
        ring_probe_open(watch->loop, watch->protocol->config.self, on_ring_probed, agents);
    return request_server_open(watch->loop, path, on_request, agents, &agents->server);
}
