// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * In synchronous mode, the servers of the write backends get the gate's port through the runtime
 * API. HAProxy then no longer shows the configured port, so REDIRECTS_FILE records both:
 *
 *     on|off RESOURCE BACKEND HOST:PORT GATE_PORT
 *
 * The script of startup.c applies the lines with "on". A line with "off" is kept for a while,
 * because a worker that was loading at the time may still have applied it.
 */
#include "haproxy/haproxy.h"

#include "lib/base/log.h"
#include <string.h>

#define INACTIVE_EXPIRY_MS 600000

/* These are columns of `show servers state` (HAProxy management guide, section 9.3). */
#define COLUMN_BACKEND    1
#define COLUMN_SERVER     3
#define COLUMN_CHECK_PORT 21

#define for_each_redirect(cursor, redirects)                                                       \
    for (struct haproxy_redirect *cursor = (redirects)->first; cursor; cursor = cursor->next)

/* ---- The list ---- */

static bool is_same(const struct haproxy_redirect *a, const struct haproxy_redirect *b)
{
    if (!str_eq(a->resource, b->resource) || !str_eq(a->backend, b->backend))
        return false;
    return str_eq(a->address, b->address) && a->gate_port == b->gate_port;
}

/* Appends a copy of `redirect`, or updates the entry that exists for it. */
static void put(struct haproxy_redirects *redirects, const struct haproxy_redirect *redirect)
{
    struct haproxy_redirect **slot = &redirects->first;

    while (*slot && !is_same(*slot, redirect))
        slot = &(*slot)->next;
    if (!*slot) {
        *slot = xcalloc(1, sizeof(**slot));
        **slot = *redirect;
        redirects->has_grown = true;
    }
    (*slot)->is_active = redirect->is_active;
}

void haproxy_redirects_load(const char *run_dir, struct haproxy_redirects *redirects)
{
    cleanup_free char *path = xasprintf("%s/" REDIRECTS_FILE, run_dir);
    cleanup_free char *text = state_file_read(run_dir, REDIRECTS_FILE);
    char *rest = text, *line;

    while ((line = strsep(&rest, "\n"))) {
        struct haproxy_redirect redirect = {.is_active = str_starts(line, "on ")};

        if (sscanf(line, "%*s %255s %255s %255s %5d", redirect.resource, redirect.backend,
                   redirect.address, &redirect.gate_port) != 4)
            continue;
        if (redirect.is_active || file_age_ms(path) < INACTIVE_EXPIRY_MS)
            put(redirects, &redirect);
    }
    redirects->has_grown = false;
}

int haproxy_redirects_save(const char *run_dir, const struct haproxy_redirects *redirects)
{
    cleanup_strlist struct strlist lines = {0};

    for_each_redirect (redirect, redirects)
        strlist_add(&lines, xasprintf("%s %s %s %s %d\n", redirect->is_active ? "on" : "off",
                                      redirect->resource, redirect->backend, redirect->address,
                                      redirect->gate_port));
    return state_file_write_lines(run_dir, REDIRECTS_FILE, &lines);
}

void haproxy_redirects_clear(struct haproxy_redirects *redirects)
{
    while (redirects->first) {
        cleanup_free struct haproxy_redirect *redirect = redirects->first;

        redirects->first = redirect->next;
    }
}

void haproxy_redirects_copy(const char *from_directory, const char *to_directory)
{
    cleanup_free char *text = state_file_read(from_directory, REDIRECTS_FILE);

    (void)state_file_write(to_directory, REDIRECTS_FILE, text);
}

/* ---- Planning ---- */

static bool has_gate_address(const struct haproxy_row *row, const struct haproxy_redirect *redirect)
{
    int port = 0, configured_port;
    cleanup_free char *host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &port);
    cleanup_free char *configured_host = haproxy_split_address(redirect->address, &configured_port);

    return port == redirect->gate_port && str_eq(host, configured_host);
}

/*
 * Returns the redirect that explains a server's address, or NULL. The backend decides between
 * resources that both use the closed port, but a reload may have renamed it.
 */
static const struct haproxy_redirect *find_applied(const struct haproxy_redirects *redirects,
                                                   const struct haproxy_row *row)
{
    const struct haproxy_redirect *found = NULL;

    for_each_redirect (redirect, redirects) {
        if (!has_gate_address(row, redirect))
            continue;
        if (str_eq(redirect->backend, row->field[HAPROXY_PROXY]))
            return redirect;
        if (redirect->is_active)
            found = redirect;
    }
    return found;
}

void haproxy_redirects_resolve(const struct haproxy_redirects *redirects, struct haproxy_stat *stat)
{
    for (struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        row->redirect = find_applied(redirects, row);
        if (row->redirect)
            row->field[HAPROXY_ADDRESS] = row->redirect->address;
    }
}

int haproxy_redirects_gate_port(const struct haproxy_redirects *redirects, const char *resource)
{
    for_each_redirect (redirect, redirects) {
        if (redirect->is_active && str_eq(redirect->resource, resource))
            return redirect->gate_port;
    }
    return 0;
}

/* Returns the gate's port, or 0 if the mode is off. Without an announcement, nothing changes. */
static int wanted_gate_port(const struct haproxy_redirects *redirects,
                            const struct haproxy_primary *primary)
{
    if (primary->state == PRIMARY_RESOURCE_DELETED)
        return 0;
    if (primary->was_announced)
        return primary->announcement.gate_port;
    return haproxy_redirects_gate_port(redirects, primary->announcement.resource);
}

static void activate(struct haproxy_redirects *redirects, const char *resource,
                     const struct haproxy_row *row, int gate_port)
{
    struct haproxy_redirect redirect = {.is_active = true, .gate_port = gate_port};

    snprintf(redirect.resource, sizeof(redirect.resource), "%s", resource);
    snprintf(redirect.backend, sizeof(redirect.backend), "%s", row->field[HAPROXY_PROXY]);
    snprintf(redirect.address, sizeof(redirect.address), "%s", row->field[HAPROXY_ADDRESS]);
    put(redirects, &redirect);
}

/* The sessions are shut down by the same request, so that none is left if this daemon dies. */
static void change_port(struct haproxy_route *changes, const struct haproxy_row *row,
                        const char *name, int gate_port)
{
    int port = 0;
    cleanup_free char *host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &port);

    if (gate_port)
        port = gate_port;
    log_notice("sending the clients of %s to port %d", name, port);
    strlist_add(&changes->up,
                xasprintf("set server %s addr %s port %d;shutdown sessions server %s;", name, host,
                          port, name));
    strlist_add(&changes->to_disconnect, xstrdup(name));
}

bool haproxy_redirects_plan(struct haproxy_redirects *redirects, const struct haproxy_stat *stat,
                            const struct haproxy_primary *primary, const struct strlist *writers,
                            struct haproxy_route *changes)
{
    const char *resource = primary->announcement.resource;
    int gate_port = wanted_gate_port(redirects, primary);
    bool has_bypass = false;

    for_each_redirect (redirect, redirects) {
        if (str_eq(redirect->resource, resource))
            redirect->is_active = false;
    }
    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        cleanup_free char *name = haproxy_row_name(row);
        bool is_redirected = row->redirect && str_eq(row->redirect->resource, resource);
        int current_port = row->redirect ? row->redirect->gate_port : 0;

        if (!is_redirected && !strlist_contains(writers, name))
            continue;
        if (gate_port)
            activate(redirects, resource, row, gate_port);
        if (current_port != gate_port)
            change_port(changes, row, name, gate_port);
        if (!current_port)
            has_bypass = true;
    }
    return gate_port && writers->count && !has_bypass;
}

static void plan_check(const struct haproxy_stat *stat, const char *backend, const char *server,
                       struct haproxy_route *changes)
{
    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        const char *const *field = row->field;

        if (!str_eq(field[HAPROXY_PROXY], backend) || !str_eq(field[HAPROXY_NAME], server))
            continue;
        if (row->redirect)
            strlist_add(&changes->up, xasprintf("set server %s/%s check-port %s;", backend, server,
                                                strrchr(field[HAPROXY_ADDRESS], ':') + 1));
    }
}

void haproxy_redirects_plan_checks(const struct haproxy_stat *stat, char *state,
                                   struct haproxy_route *changes)
{
    const char *line;

    while ((line = strsep(&state, "\n"))) {
        cleanup_strlist struct strlist columns = {0};

        strlist_split(line, &columns);
        if (columns.count > COLUMN_CHECK_PORT && str_eq(columns.item[COLUMN_CHECK_PORT], "0"))
            plan_check(stat, columns.item[COLUMN_BACKEND], columns.item[COLUMN_SERVER], changes);
    }
}

/* ---- Old workers ---- */

static int reset_connections(const struct haproxy_redirects *redirects, const char *resource,
                             pid_t pid)
{
    for_each_redirect (redirect, redirects) {
        if (!redirect->is_active || !str_eq(redirect->resource, resource))
            continue;

        int port = 0;
        cleanup_free char *host = haproxy_split_address(redirect->address, &port);
        cleanup_free char *peer = xasprintf("%s:%d", host, port);
        int rc = connections_reset(pid, peer);

        if (rc)
            return rc;
    }
    return 0;
}

int haproxy_redirects_reset_old_workers(const struct haproxy_redirects *redirects,
                                        const char *resource, const struct haproxy_server *server,
                                        pid_t worker)
{
    struct haproxy_processes processes = haproxy_list_processes(server);
    int rc = 0;

    for (size_t i = 0; i < processes.count && !rc; i++) {
        pid_t pid = processes.id[i].pid, child;
        bool is_master = proc_children(pid, &child, 1) && haproxy_is_ours(server, child);

        if (pid != worker && !is_master)
            rc = reset_connections(redirects, resource, pid);
    }
    free(processes.id);
    if (rc)
        log_warning("cannot close the connections of an old HAProxy worker: %s", strerror(-rc));
    return rc;
}
