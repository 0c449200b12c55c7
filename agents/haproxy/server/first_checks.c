// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy's own means need lines in the user's sections: `load-server-state-from-file`, and since
 * 3.1 `init-state`. So the states are set through the runtime API.
 */
#include "agents/haproxy/server/first_checks.h"

#include "agents/haproxy/server/bypass.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/sessions.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int POLL_MS = 10;

struct step {
    struct first_checks *checks;
    const struct haproxy_stat *stat;
    const struct backends *backends;
    struct strlist commands, to_disconnect, decided;
    int pending;
};

static void step_clear(struct step *step)
{
    strlist_clear(&step->commands);
    strlist_clear(&step->to_disconnect);
    strlist_clear(&step->decided);
}

void first_checks_clear(struct first_checks *checks)
{
    haproxy_stat_clear(&checks->previous);
    strlist_clear(&checks->role_backends);
    strlist_clear(&checks->marked);
    strlist_clear(&checks->decided);
}

void first_checks_expect(struct first_checks *checks, const struct haproxy_server *server,
                         const char *statistics)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    checks->marks_servers = true;
    if (statistics && haproxy_stat_read(statistics, &checks->previous))
        checks->previous.count = 0;
    haproxy_config_sections(server->params, &sections);
    for_each_section (section, &sections)
        if (haproxy_section_is_backend(section) &&
            haproxy_section_checked_role(section) != HAPROXY_ROLE_ANY)
            strlist_add(&checks->role_backends, xstrdup(section->name));
}

/* ---- Servers ---- */

static const struct route_server *identify(const struct step *step, const struct haproxy_row *row)
{
    const struct route_table *routes = &step->backends->routes;
    const struct route_server *server = nullptr;

    for (size_t i = 0; i < routes->count && !server; i++)
        server = bypass_identify(&routes->route[i], row->field[HAPROXY_NAME],
                                 row->field[HAPROXY_ADDRESS]);
    return server;
}

/* The check identifies a Redis server even before a route has arrived, and outside a cluster. */
static bool is_own_redis(const struct step *step, const struct haproxy_row *row)
{
    const char *backend = row->field[HAPROXY_PROXY];

    if (!haproxy_row_is_server(row) || backends_find(step->backends, backend))
        return false;
    return strlist_contains(&step->checks->role_backends, backend) || identify(step, row);
}

static bool awaits_result(const struct haproxy_row *row)
{
    return strstr(row->field[HAPROXY_CHECK], "INI") && !haproxy_row_has_status(row, "MAINT");
}

static bool has_passed(const struct haproxy_row *row)
{
    return strstr(row->field[HAPROXY_CHECK], "OK");
}

static bool is_same(const struct haproxy_row *a, const struct haproxy_row *b,
                    enum haproxy_column column)
{
    return str_eq(a->field[column], b->field[column]);
}

/* Returns what the previous worker has shown for the same server at the same address, or NULL. */
static const struct haproxy_row *find_previous(const struct step *step,
                                               const struct haproxy_row *row)
{
    for_each_row (old, &step->checks->previous)
        if (is_same(old, row, HAPROXY_PROXY) && is_same(old, row, HAPROXY_NAME) &&
            is_same(old, row, HAPROXY_ADDRESS))
            return old;
    return nullptr;
}

static bool has_proven_sibling(const struct step *step, const struct haproxy_row *row)
{
    for_each_row (other, step->stat)
        if (is_same(other, row, HAPROXY_PROXY) && has_passed(other) && haproxy_row_is_up(other))
            return true;
    return false;
}

/* ---- A step ---- */

/*
 * A server keeps the previous worker's verdict. One without a verdict gets no clients during its
 * check, provided that another can take them.
 */
static void anticipate_result(struct step *step, const struct haproxy_row *row, const char *name)
{
    const struct haproxy_row *previous = find_previous(step, row);
    bool was_down = previous && haproxy_row_has_status(previous, "DOWN");
    bool was_up = previous && haproxy_row_is_up(previous);
    bool is_being_checked = str_starts(row->field[HAPROXY_CHECK], "* ");

    if (was_up || !haproxy_row_is_up(row))
        return;
    if (!was_down && !(is_being_checked && has_proven_sibling(step, row)))
        return;
    strlist_add(&step->commands, xasprintf("set server %s health down;", name));
    if (!strlist_contains(&step->checks->marked, name))
        strlist_add(&step->checks->marked, xstrdup(name));
    if (was_down)
        strlist_add(&step->to_disconnect, xstrdup(name));
}

/* As in HAProxy, the first result decides. A server that we have marked does not wait for `rise`.
 */
static void act_on_result(struct step *step, const struct haproxy_row *row, const char *name)
{
    const struct route_server *server = identify(step, row);
    bool is_incomplete = server && server->is_incomplete;

    if (!haproxy_row_has_status(row, "DOWN"))
        return;
    if (!has_passed(row))
        strlist_add(&step->to_disconnect, xstrdup(name));
    else if (strlist_contains(&step->checks->marked, name) && !is_incomplete)
        strlist_add(&step->commands, xasprintf("set server %s health up;", name));
}

static void plan_step(struct step *step)
{
    for_each_row (row, step->stat)
        step->pending += awaits_result(row) && is_own_redis(step, row);
    for_each_row (row, step->stat) {
        cleanup_free char *name = is_own_redis(step, row) ? haproxy_row_name(row) : nullptr;
        /* A server without a check of its own may track one that has no result yet. */
        bool is_final = *row->field[HAPROXY_CHECK] || !step->pending;

        if (!name || strlist_contains(&step->checks->decided, name))
            continue;
        if (awaits_result(row)) {
            if (step->checks->marks_servers)
                anticipate_result(step, row, name);
            continue;
        }
        if (is_final || haproxy_row_may_have_sessions(row))
            act_on_result(step, row, name);
        if (is_final)
            strlist_add(&step->decided, steal_pointer(&name));
    }
}

/* For a moment, the old and the new worker both accept connections to the stats socket. */
static int execute(const struct step *step, const struct haproxy_server *server)
{
    cleanup_free char *changes = strlist_join((const char *const *)step->commands.item, "", "");
    cleanup_free char *commands =
        xasprintf("%sshow info%s", changes, step->to_disconnect.count ? SESSIONS_QUERY : "");
    cleanup_free char *reply = nullptr;
    int64_t requested_ms = clock_ms();
    int rc;

    if (!*changes && !step->to_disconnect.count)
        return 0;
    rc = haproxy_request(server->socket, commands, deadline_in(HAPROXY_REQUEST_MS), &reply);
    if (rc)
        return rc;
    if (haproxy_worker_pid(reply) != server->worker)
        return -EAGAIN;
    rc = sessions_disconnect(server, &step->to_disconnect, reply, requested_ms);
    if (rc > 0)
        log_info("Closed %d connections that a new worker had sent to servers that are down", rc);
    return MIN(rc, 0);
}

int first_checks_step(struct first_checks *checks, const struct haproxy_server *server,
                      const struct haproxy_stat *stat, const struct backends *backends)
{
    __attribute__((cleanup(step_clear))) struct step step = {
        .checks = checks, .stat = stat, .backends = backends};
    int rc;

    if (checks->worker != server->worker) {
        checks->worker = server->worker;
        strlist_clear(&checks->marked);
        strlist_clear(&checks->decided);
    }
    plan_step(&step);
    rc = execute(&step, server);
    if (rc)
        return rc;
    for (size_t i = 0; i < step.decided.count; i++)
        strlist_add(&checks->decided, xstrdup(step.decided.item[i]));
    return step.pending;
}

/* ---- Following a new worker ---- */

static int read_and_step(struct first_checks *checks, const struct haproxy_server *server,
                         const struct backends *backends)
{
    cleanup_haproxy_stat struct haproxy_stat stat = {};
    cleanup_free char *reply = nullptr;
    int rc = haproxy_request(server->socket, "show info;show stat", deadline_in(HAPROXY_REQUEST_MS),
                             &reply);

    if (rc)
        return rc;
    if (haproxy_worker_pid(reply) != server->worker)
        return -EAGAIN;
    rc = haproxy_stat_read(reply, &stat);
    return rc ? rc : first_checks_step(checks, server, &stat, backends);
}

void first_checks_follow(struct first_checks *checks, const struct haproxy_server *server,
                         int64_t wait_ms)
{
    struct deadline deadline =
        deadline_in(MIN(wait_ms, deadline_left_ms(server->context->deadline) / 2));
    cleanup_free struct backends *backends = backends_load(server->context->run_dir);

    while (read_and_step(checks, server, backends) != 0) {
        if (proc_check(&server->process) == PROC_GONE || !deadline_sleep(deadline, POLL_MS))
            return;
    }
}
