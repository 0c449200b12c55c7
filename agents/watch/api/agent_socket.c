// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The socket at which agents ask the watch, by the lines that common/redis/watch_client.h lists.
 * The protocol takes one request at a time. A ping is always answered at once. The operator's
 * give-up, force and move are checked here.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include <inttypes.h>
#include <string.h>

static void answer_ping(struct watch *watch, struct request *caller)
{
    char why[REQUEST_LINE_SIZE / 2];
    enum redis_watch_state state = watch_state(watch, why, sizeof(why));
    const char *refused = watch_refusal_text();
    cleanup_free char *line = NULL;

    if (refused && state < REDIS_WATCH_HUNG) {
        state = REDIS_WATCH_REJECTING;
        snprintf(why, sizeof(why), "%s", refused);
    }
    line = xasprintf("done %s %s", redis_watch_state_names[state], why);
    request_reply(caller, line);
}

/* Answers `failure INTERVAL_MS`. Returns false if the line is another request. */
static bool answer_failure(struct watch *watch, struct request *caller, const char *line)
{
    cleanup_free char *answer = NULL;
    int64_t interval_ms;

    if (sscanf(line, "failure %" SCNd64, &interval_ms) != 1)
        return false;
    answer =
        xasprintf("done %s", redis_failure_advice_names[watch_failure_advise(watch, interval_ms)]);
    request_reply(caller, answer);
    return true;
}

static struct request_server *callers;

static const struct {
    const char *word;
    enum protocol_request request;
} requests[] = {
    {"promote", PROTOCOL_REQUEST_PROMOTE},
    {"demote", PROTOCOL_REQUEST_DEMOTE},
    {"stop", PROTOCOL_REQUEST_STOP},
};

/* The marks of an agent that waits for the answer. */
#define WAITS          1
#define WAITS_FOR_ROLE 2

/* `WORD MS`. false: it is no such request. */
static bool take_agent_request(struct watch *watch, struct request *caller, const char *line)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_REQUEST};
    char word[32];
    int64_t ms;

    if (sscanf(line, "%31s %" SCNd64, word, &ms) != 2)
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
        if (!str_eq(word, requests[i].word))
            continue;
        event.request = requests[i].request;
        event.deadline_ms = (uint64_t)(clock_ms() + ms);
        event.fenced = watch->is_fenced;
        request_set_tag(caller, event.request == PROTOCOL_REQUEST_PROMOTE ? WAITS_FOR_ROLE : WAITS);
        watch_event(watch, &event);
        return true;
    }
    return false;
}

/* `kind` 0: only a question. `must_run`: the node's redis-watch is on the bus; else it is not. */
static const struct {
    const char *word;
    enum redis_message_kind kind;
    bool must_run;
} orders[] = {
    {"give-up", REDIS_MESSAGE_GIVE_UP, false},
    {"force", REDIS_MESSAGE_FORCE, true},
    {"move", REDIS_MESSAGE_MOVE, true},
    {"runs", 0, true},
};

/* The answer. Caller frees. */
static char *take_order(struct watch *watch, size_t i, const char *name)
{
    const struct node *node = nodes_find(&watch->nodes, name);
    int64_t id = 0;
    int rc = 0;

    if (!node && parse_int64(name, 1, UINT32_MAX, &id) < 0)
        return xasprintf("refused %s is no node of this cluster", name);
    id = node ? node->id : id;
    if (!protocol_quorate(&watch->protocol))
        return xstrdup("refused this partition has no quorum");
    const struct protocol_member *m = protocol_find_member(&watch->protocol, (uint32_t)id);
    if ((m && m->in_group) != orders[i].must_run)
        return xasprintf("refused %s is %s", name,
                         orders[i].must_run ? "not running Redis now"
                                            : "running Redis: stop it first");
    if (orders[i].kind)
        rc = watch_corosync_order(orders[i].kind, (uint32_t)id);
    return rc ? xasprintf("refused corosync takes no message: %s", strerror(-rc)) : xstrdup("done");
}

/*
 * `WORD NODE` of the operator's. A node is named, or is its number, since one that was taken out of
 * the cluster has no name any more. NULL: it is no such request. Caller frees.
 */
static char *take_operators_request(struct watch *watch, const char *line)
{
    size_t length = strcspn(line, " ");

    for (size_t i = 0; i < ARRAY_SIZE(orders); i++) {
        if (line[length] && strlen(orders[i].word) == length && str_starts(line, orders[i].word))
            return take_order(watch, i, line + length + 1);
    }
    return NULL;
}

/* sentinel-feed wants them to ask Sentinel again. false: they are right here. */
static bool drop_clients(struct watch *watch)
{
    if (protocol_is_primary(&watch->protocol))
        return false;
    watch_order(watch, &(struct protocol_effect){.kind = PROTOCOL_EFFECT_DROP_CLIENTS});
    return true;
}

static void line_came(void *data, struct request *caller, const char *line)
{
    struct watch *watch = data;
    cleanup_free char *answer = NULL;

    if (str_starts(line, "ping"))
        answer_ping(watch, caller);
    else if (str_eq(line, "reload"))
        request_reply(caller, watch_config_reload(watch) == 0
                                  ? "done"
                                  : "refused its parameters cannot be read; see its log");
    else if (str_eq(line, "drop"))
        request_reply(caller, drop_clients(watch) ? "done" : "refused the server here leads");
    else if ((answer = take_operators_request(watch, line)))
        request_reply(caller, answer);
    else if (!answer_failure(watch, caller, line) && !take_agent_request(watch, caller, line))
        request_reply(caller, "refused this watch does not know that request; is it older than the "
                              "agent?");
}

/* "refused WHY". An agent's exit reason ends with WHY. Caller frees. */
static char *refusal(const struct watch *watch)
{
    const struct protocol_member *leader = protocol_writable_primary(&watch->protocol);
    char why[REQUEST_LINE_SIZE / 2];

    if (watch_refusal_unfits() && watch_refusal_text())
        return xasprintf("refused %s", watch_refusal_text());
    (void)watch_state(watch, why, sizeof(why));
    if (!*why && leader)
        return xasprintf("refused %s leads", watch_node_name(watch, leader->id));
    return xasprintf("refused %s",
                     *why ? why : "not all that is needed came in time; see the watch's log");
}

void watch_agent_reply(const struct watch *watch, const struct protocol_effect *effect)
{
    cleanup_free char *text = effect->result == 0 ? xstrdup("done") : refusal(watch);
    struct request *caller = request_find(callers, effect->to_promote ? WAITS_FOR_ROLE : WAITS);

    if (caller)
        request_reply(caller, text);
}

int watch_agent_open(struct watch *watch)
{
    cleanup_free char *path = helper_path(&watch->context, "sock");

    return request_server_open(watch->loop, path, line_came, watch, &callers);
}
