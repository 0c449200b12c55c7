// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Has HAProxy send clients to the Redis that leads from now on, and resets the connections of the
 * former leader's clients. route.c decides which. The news come on the loop, in the order of the
 * bus. HAProxy is told on a thread, of one promotion after the other.
 */
#include "haproxy/haproxy.h"

#include "lib/base/log.h"
#include "lib/corosync/bus.h"
#include <errno.h>
#include <string.h>

#define TELL_MS  1000 /* for each question to HAProxy */
#define QUIET_MS 2000 /* between two looks at backends whose checks do not ask for the role */

/* For the thread: one promotion, or all that were told before. */
struct turn {
    const struct haproxy_follow *follow; /* its first two fields */
    struct turn *next;
    bool is_quiet;
    size_t count;
    struct leader_news news[];
};

struct haproxy_follow {
    const struct ocf_context *context;
    const char *backend;
    struct worker *worker;
    struct turn *first; /* that wait */
    struct turn *now;   /* the thread's */
    bool was_mixed;     /* the thread's: at the last look */
    struct loop_timer *quiet;
    struct leader_known known;
};

/* ---- on the thread ---- */

/*
 * Clients of the former leader have to connect anew. `shutdown sessions` does not reach those whom
 * HAProxy holds back since that server refused them: it tries it again a second later, up to three
 * times. HAProxy 2.8 to 3.1 even forget them then, and never end the session. So the clients' own
 * connections are reset, which ends any session at once. Returns how many, or -errno.
 *
 * The worker says which connections those are, and of which process. So that must be one of
 * HAProxy's.
 */
static int disconnect_clients(const struct ocf_context *context, const char *socket,
                              const struct words *left, char *sessions)
{
    cleanup_free char *log = xasprintf("%s/haproxy.log", context->run_dir);
    const struct haproxy_server server = {.log_path = log};
    pid_t worker = haproxy_worker(sessions);
    struct haproxy_client client;
    int count = 0, failed = 0, rc = 0;

    while (worker && haproxy_is_ours(&server, worker) &&
           haproxy_route_client(&sessions, left, &client)) {
        rc = connection_reset(worker, client.fd, client.address);
        count += rc == 0;
        failed += rc == -ENOSYS || rc == -EPERM;
    }
    rc = 0;
    for (size_t i = 0; failed && !rc && i < left->count; i++) {
        cleanup_free char *end = xasprintf("shutdown sessions server %s", left->word[i]);
        cleanup_free char *answer = NULL;

        rc = haproxy_ask(socket, end, deadline_in(TELL_MS), &answer);
    }
    return rc ? rc : count;
}

static int tell(const struct turn *turn, const struct leader_news *news,
                struct haproxy_route *route)
{
    cleanup_free char *socket = haproxy_socket(turn->follow->context), *servers = NULL,
                      *answer = NULL;
    cleanup_free char *up = NULL, *down = NULL, *commands = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    int rc = haproxy_ask(socket, "show stat", deadline_in(TELL_MS), &servers);

    if (!rc)
        rc = haproxy_stat_read(servers, &stat);
    if (rc)
        return rc;
    haproxy_route_plan(&stat, news, turn->follow->backend, turn->is_quiet, route);
    if (!route->up.count && !route->down.count && !route->left.count)
        return 0;
    up = words_join((const char *const *)route->up.word, "", "");
    down = words_join((const char *const *)route->down.word, "", "");
    /* Its servers, and who is connected to the former leader then, in one question: clients wait.
     */
    commands = xasprintf("%s%sshow info;show sess", up, down);
    rc = haproxy_ask(socket, commands, deadline_in(TELL_MS), &answer);
    return rc ? rc : disconnect_clients(turn->follow->context, socket, &route->left, answer);
}

static void log_told(const struct leader_news *news, const struct haproxy_route *route, int rc)
{
    cleanup_free char *backends = words_join((const char *const *)route->backends.word, " ", " ");

    if (rc < 0)
        log_info("%s leads %s; HAProxy could not be told: %s", news->server[0].node, news->resource,
                 strerror(-rc));
    else
        log_info("%s leads %s; backends that follow: %s; clients disconnected: %d",
                 news->server[0].node, news->resource, *backends ? backends : "none", rc);
}

/* After a reload every server is up for a moment, so a backend is mixed if two looks say so. */
static int turn_run(void *data)
{
    struct haproxy_follow *follow = data;
    const struct turn *turn = follow->now;
    cleanup_free char *mixed = NULL, *fails = NULL, *serves = NULL;
    cleanup_words struct words resources = {0};
    bool is_known = true;

    for (const struct leader_news *news = turn->news; news < turn->news + turn->count; news++) {
        cleanup_haproxy_route struct haproxy_route route = {0};
        int rc = tell(turn, news, &route);

        if (!turn->is_quiet || rc > 0)
            log_told(news, &route, rc);
        if (route.mixed && !mixed)
            mixed = steal_pointer(&route.mixed);
        if (route.fails && !fails)
            fails = steal_pointer(&route.fails);
        if (route.serves)
            words_add(&resources, xstrdup(news->resource));
        is_known = is_known && rc >= 0;
    }
    if (!turn->is_quiet)
        return 0;
    serves = words_join((const char *const *)resources.word, " ", " ");
    if (*serves && is_known)
        (void)note_write(follow->context->run_dir, SERVES_NOTE, serves);
    (void)note_write(follow->context->run_dir, FAILS_NOTE, fails);
    (void)note_write(follow->context->run_dir, "mixed", follow->was_mixed ? mixed : NULL);
    follow->was_mixed = mixed;
    return 0;
}

/* ---- on the loop ---- */

static void start_next(void *data, int rc)
{
    struct haproxy_follow *follow = data;

    if (worker_busy(follow->worker))
        return;
    free(follow->now);
    follow->now = follow->first;
    if (!follow->now)
        return;
    follow->first = follow->now->next;
    (void)worker_start(follow->worker, turn_run, start_next);
}

/* `news`: as many as `count`. */
static void add_turn(struct haproxy_follow *follow, const struct leader_news *news, size_t count,
                     bool is_quiet)
{
    struct turn *turn = xcalloc(1, sizeof(*turn) + count * sizeof(*news)), **last = &follow->first;

    turn->follow = follow;
    turn->is_quiet = is_quiet;
    turn->count = count;
    memcpy(turn->news, news, count * sizeof(*news));
    while (*last)
        last = &(*last)->next;
    *last = turn;
    start_next(follow, 0);
}

static void message_came(void *data, struct bus_member from, const void *bytes, size_t length)
{
    struct haproxy_follow *follow = data;
    const struct leader_news *news = leader_hear(&follow->known, bytes, length);

    if (news)
        add_turn(follow, news, 1, false);
}

static void all_is_quiet(void *data)
{
    struct haproxy_follow *follow = data;

    if (follow->known.count && !worker_busy(follow->worker))
        add_turn(follow, follow->known.news, follow->known.count, true);
    loop_timer_start(follow->quiet, QUIET_MS);
}

void haproxy_follow_open(struct loop *loop, const struct ocf_context *context, const char *backend)
{
    static const struct bus_events events = {.message = message_came};
    struct haproxy_follow *follow = xcalloc(1, sizeof(*follow));

    follow->context = context;
    follow->backend = backend;
    follow->worker = worker_new(loop, follow);
    (void)bus_open(loop, LEADER_GROUP, &events, follow);
    follow->quiet = loop_timer_new(loop, all_is_quiet, follow);
    loop_timer_start(follow->quiet, QUIET_MS);
}
