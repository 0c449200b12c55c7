// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A client for HAProxy's stats socket. `show info` returns one "Name: value" per line, and `show
 * stat` returns CSV with a header line (HAProxy Management Guide, sections 9.1 and 9.3). Columns
 * are looked up by name, because every release adds some.
 */
#include "agents/haproxy/server/stats.h"

#include "lib/base/socket.h"
#include "lib/base/str.h"
#include "lib/ha/findings/findings.h"
#include "lib/process/listeners.h"
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

constexpr int SPARE_DIVISOR = 128; /* As in hold.lua. */
/* `show sess` prints a line for each client. This is 1 kB for each of the template's 65,536. */
constexpr int REPLY_MAX = 64 * 1024 * 1024;
constexpr int CONNECT_WAIT_MS = 5; /* The retry interval while the socket's backlog is full. */

/* ---- the socket ---- */

/* Returns a non-blocking descriptor, -EPERM if an untrusted user owns the socket, or -errno. */
static int connect_trusted(const char *path, struct deadline deadline)
{
    int fd = fd_unix_connect(path);
    uid_t owner;

    while (fd == -EAGAIN || fd == -EINTR) {
        if (!deadline_sleep(deadline, CONNECT_WAIT_MS))
            return -ETIMEDOUT;
        fd = fd_unix_connect(path);
    }
    if (fd < 0)
        return fd;
    if (listener_user(fd, &owner) == 0 && (owner == 0 || owner == geteuid()))
        return fd;
    close(fd);
    return -EPERM;
}

int haproxy_request(const char *socket_path, const char *commands, struct deadline deadline,
                    char **reply)
{
    cleanup_free char *line = xasprintf("%s\n", commands);
    cleanup_close int fd = connect_trusted(socket_path, deadline);

    *reply = nullptr;
    return fd < 0 ? fd : fd_request(fd, line, REPLY_MAX, deadline, reply);
}

/* ---- show info ---- */

/* Returns the number that follows `prefix`, or 0 if the reply has no such line. */
static int info_number(const char *reply, const char *prefix)
{
    const char *line = strstr(reply, prefix);

    return line ? (int)strtol(line + strlen(prefix), nullptr, 10) : 0;
}

pid_t haproxy_worker_pid(const char *reply)
{
    return info_number(reply, "\nStopping: ") ? 0 : info_number(reply, "\nPid: ");
}

/* ---- show stat ---- */

static const char *const column_names[HAPROXY_COLUMNS] = {
    "pxname",   "svname", "status", "type", "check_status",
    "last_chk", "addr",   "scur",   "slim", "uweight"};

/*
 * Unquotes the next CSV field in place and returns it, or NULL at the end of the line. A quoted
 * field may contain commas, and a doubled quote stands for one. Carriage returns are dropped,
 * because fields become parts of commands.
 */
static char *csv_field(char **rest)
{
    char *field = *rest, *from = field, *to = field;
    bool quoted = false;

    if (!field)
        return nullptr;
    for (; *from && (quoted || *from != ','); from++) {
        if (*from == '"' && quoted && from[1] == '"')
            *to++ = *from++;
        else if (*from == '"')
            quoted = !quoted;
        else if (*from != '\r')
            *to++ = *from;
    }
    *rest = *from == ',' ? from + 1 : nullptr;
    *to = '\0';
    return field;
}

/* Stores the position of each column that we use. Returns false if one is missing. */
static bool parse_header(char *line, size_t positions[HAPROXY_COLUMNS])
{
    size_t found = 0;
    char *field;

    for (size_t position = 0; (field = csv_field(&line)); position++) {
        for (size_t i = 0; i < HAPROXY_COLUMNS; i++) {
            if (!str_eq(field, column_names[i]))
                continue;
            positions[i] = position;
            found++;
        }
    }
    return found == HAPROXY_COLUMNS;
}

/* Points the fields of *row into the line. Returns false if the line is too short. */
static bool parse_row(char *line, const size_t positions[HAPROXY_COLUMNS], struct haproxy_row *row)
{
    size_t found = 0;
    char *field;

    for (size_t position = 0; (field = csv_field(&line)); position++) {
        for (size_t i = 0; i < HAPROXY_COLUMNS; i++) {
            if (positions[i] != position)
                continue;
            row->field[i] = field;
            found++;
        }
    }
    return found == HAPROXY_COLUMNS;
}

int haproxy_stat_read(const char *reply, struct haproxy_stat *stat)
{
    const char *header = str_starts(reply, "# ") ? reply : strstr(reply, "\n# ");
    size_t positions[HAPROXY_COLUMNS], lines = 1;
    char *rest, *line;

    *stat = (struct haproxy_stat){};
    if (!header)
        return -EINVAL;
    rest = stat->text = xstrdup(strchr(header, '#') + 2);
    if (!parse_header(strsep(&rest, "\n"), positions))
        return -EINVAL;
    for (const char *c = rest; c && *c; c++)
        lines += *c == '\n';
    stat->row = xcalloc(lines, sizeof(*stat->row));
    while ((line = strsep(&rest, "\n")))
        if (*line && !parse_row(line, positions, &stat->row[stat->count++]))
            return -EINVAL; /* The reply is truncated, and missing servers would seem unusable. */
    return 0;
}

void haproxy_stat_clear(struct haproxy_stat *stat)
{
    free(stat->row);
    free(stat->text);
}

char *haproxy_row_name(const struct haproxy_row *row)
{
    return xasprintf("%s/%s", row->field[HAPROXY_PROXY], row->field[HAPROXY_NAME]);
}

bool haproxy_row_is_server(const struct haproxy_row *row)
{
    return str_eq(row->field[HAPROXY_TYPE], "2") && !haproxy_row_is_readiness(row);
}

bool haproxy_row_is_readiness(const struct haproxy_row *row)
{
    return str_eq(row->field[HAPROXY_NAME], HAPROXY_READINESS_SERVER);
}

bool haproxy_row_has_status(const struct haproxy_row *row, const char *prefix)
{
    return str_starts(row->field[HAPROXY_STATUS], prefix);
}

bool haproxy_row_is_up(const struct haproxy_row *row)
{
    return !haproxy_row_has_status(row, "DOWN") && !haproxy_row_has_status(row, "MAINT");
}

bool haproxy_row_may_have_sessions(const struct haproxy_row *row)
{
    const char *sessions = row->field[HAPROXY_SESSIONS];

    /* HAProxy leaves a field empty if it does not apply to the row. */
    return *sessions && parse_leading(sessions, INT32_MAX) != 0;
}

bool haproxy_row_is_frontend(const struct haproxy_row *row)
{
    return str_eq(row->field[HAPROXY_TYPE], "0");
}

/* ---- addresses ---- */

bool haproxy_same_host(const char *a, const char *b)
{
    struct in6_addr first, second;

    if (inet_pton(AF_INET6, a, &first) == 1 && inet_pton(AF_INET6, b, &second) == 1)
        return memcmp(&first, &second, sizeof(first)) == 0;
    return str_eq(a, b);
}

char *haproxy_split_address(const char *address, int *port)
{
    const char *colon = strrchr(address, ':');

    if (!colon)
        return nullptr;
    *port = (int)strtol(colon + 1, nullptr, 10);
    if (*address == '[')
        return xstrndup(address + 1, strcspn(address + 1, "]"));
    return xstrndup(address, (size_t)(colon - address));
}

bool haproxy_row_has_address(const struct haproxy_row *row, const char *host, int port)
{
    int row_port;
    cleanup_free char *row_host = haproxy_split_address(row->field[HAPROXY_ADDRESS], &row_port);

    return row_host && row_port == port && haproxy_same_host(row_host, host);
}

/* ---- health ---- */

/*
 * Servers in the states MAINT, DRAIN, NOLB and DOWN get no new connections. Like HAProxy, we treat
 * a server without checks as up.
 */
static bool is_usable(const struct haproxy_row *row)
{
    const char *status = row->field[HAPROXY_STATUS];

    return str_eq(status, "UP") || str_eq(status, "no check");
}

/* Returns true if the health check has no conclusive result for the server yet. */
static bool is_check_pending(const struct haproxy_row *row)
{
    const char *status = row->field[HAPROXY_STATUS], *check = row->field[HAPROXY_CHECK];

    if (str_starts(check, "* ")) /* A check is in progress. */
        check += strlen("* ");
    if (str_starts(status, "UP ")) /* "UP 1/3" means that the server is going down. */
        return true;
    /*
     * NOLB means that the server is busy with a script. Each HAProxy
     * notices that at a different time. The virtual IP would move to the last one, away from the
     * clients that wait for their replies.
     */
    if (str_starts(status, "NOLB"))
        return true;
    return str_eq(status, "UP") && (str_eq(check, "INI") || str_eq(check, "UNK"));
}

/* While clients are turned away, others come and go, so the count hovers just below the limit. */
static bool is_used_up(int connections, int limit)
{
    return connections >= limit - limit / 200;
}

int haproxy_limit_reached(const char *info, const struct haproxy_stat *stat)
{
    int limit = info_number(info, "\nMaxconn: ");

    for_each_row (row, stat) {
        int own = (int)parse_leading(row->field[HAPROXY_LIMIT], INT32_MAX);
        int sessions = (int)parse_leading(row->field[HAPROXY_SESSIONS], INT32_MAX);
        bool is_limited = own > 0 && (haproxy_row_is_frontend(row) || haproxy_row_is_server(row));

        if (is_limited && is_used_up(sessions, own))
            return own;
    }
    return is_used_up(info_number(info, "\nCurrConns: "), limit - limit / SPARE_DIVISOR) ? limit
                                                                                         : 0;
}

char *haproxy_service_problem(const struct haproxy_stat *stat, const char *backend,
                              bool *is_pending)
{
    const struct haproxy_row *last_closed = nullptr;
    size_t listeners = 0, closed = 0, servers = 0, usable = 0, pending = 0;
    bool found = !backend;

    for_each_row (row, stat) {
        if (haproxy_row_is_frontend(row)) {
            listeners++;
            if (!str_eq(row->field[HAPROXY_STATUS], "OPEN")) {
                closed++;
                last_closed = row;
            }
            continue;
        }
        if (backend && !str_eq(row->field[HAPROXY_PROXY], backend))
            continue;
        found = true;
        if (!haproxy_row_is_server(row))
            continue;
        servers++;
        if (is_check_pending(row))
            pending++;
        else
            usable += is_usable(row);
    }
    *is_pending = false;
    if (last_closed)
        return xasprintf("the frontend %s is %s: %zu of %zu listeners do not accept connections",
                         last_closed->field[HAPROXY_PROXY], last_closed->field[HAPROXY_STATUS],
                         closed, listeners);
    if (!found) {
        cleanup_free char *detail =
            xasprintf("backend: \"%s\" is not in the running configuration; expected a backend or "
                      "listen section",
                      backend);

        return finding_reason(FINDING_NODE_NOT_SET_UP, "detail", detail);
    }
    *is_pending = pending && !usable;
    if (usable || pending)
        return nullptr;
    if (!servers && !backend) /* This configuration does not use any servers. */
        return nullptr;

    cleanup_free char *count = xasprintf("%zu", servers);

    return finding_reason(FINDING_HAPROXY_NO_SERVER, "backend", backend ? backend : "any backend",
                          "count", count);
}
