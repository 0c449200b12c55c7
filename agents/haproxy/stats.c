// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The stats socket and its answers: `show info` is one "Name: value" a line, `show stat` is CSV
 * whose first line names the columns (HAProxy management guide, 9.1 and 9.3). Columns are found by
 * name, as each release adds some. Each caller brings its own deadline. Also decides which servers
 * count as usable, and whether maxconn is reached.
 */
#include "haproxy/haproxy.h"

#include "findings/findings.h"
#include <errno.h>
#include <string.h>

#define ANSWER_MAX      (16 * 1024 * 1024)
#define CONNECT_WAIT_MS 5 /* between attempts while the socket's backlog is full */

/* --- the socket --- */

/* The descriptor, which does not block, or -errno. */
static int connect_in_time(const char *path, struct deadline deadline)
{
    int fd = fd_unix_connect(path);
    uid_t owner;

    while (fd == -EAGAIN || fd == -EINTR) {
        if (!deadline_sleep(deadline, CONNECT_WAIT_MS))
            return -ETIMEDOUT;
        fd = fd_unix_connect(path);
    }
    if (fd < 0 || (listener_user(fd, &owner) == 0 && (owner == 0 || owner == geteuid())))
        return fd;
    close(fd);
    return -EPERM;
}

int haproxy_ask(const char *socket_path, const char *commands, struct deadline deadline,
                char **answer)
{
    cleanup_free char *line = xasprintf("%s\n", commands);
    cleanup_close int fd = connect_in_time(socket_path, deadline);

    *answer = NULL;
    return fd < 0 ? fd : fd_request(fd, line, ANSWER_MAX, deadline, answer);
}

/* --- show info --- */

/* 0: there is no such line. */
static int info_number(const char *answer, const char *begin)
{
    const char *line = strstr(answer, begin);

    return line ? (int)strtol(line + strlen(begin), NULL, 10) : 0;
}

pid_t haproxy_worker(const char *answer)
{
    return info_number(answer, "\nStopping: ") ? 0 : info_number(answer, "\nPid: ");
}

/* --- show stat --- */

static const char *const column_names[HAPROXY_COLUMNS] = {
    "pxname", "svname", "status", "type", "check_status", "last_chk", "addr", "scur", "slim"};

/* The next field, in place; quotes hold commas, two quotes are one. NULL at the line's end. */
static char *csv_field(char **rest)
{
    char *field = *rest, *from = field, *to = field;
    bool quoted = false;

    if (!field)
        return NULL;
    for (; *from && (quoted || *from != ','); from++) {
        if (*from == '"' && quoted && from[1] == '"')
            *to++ = *from++;
        else if (*from == '"')
            quoted = !quoted;
        else
            *to++ = *from;
    }
    *rest = *from == ',' ? from + 1 : NULL;
    *to = '\0';
    return field;
}

/* Where each column is, by the heading; or, with `row`, what it has there. False where one is
 * missing. */
static bool line_read(char *line, size_t places[HAPROXY_COLUMNS], struct haproxy_row *row)
{
    size_t found = 0;
    char *field;

    for (size_t place = 0; (field = csv_field(&line)); place++)
        for (size_t i = 0; i < HAPROXY_COLUMNS; i++) {
            if (row ? places[i] != place : !str_eq(field, column_names[i]))
                continue;
            if (row)
                row->field[i] = field;
            places[i] = place;
            found++;
        }
    return found == HAPROXY_COLUMNS;
}

int haproxy_stat_read(const char *answer, struct haproxy_stat *stat)
{
    const char *begin = str_starts(answer, "# ") ? answer : strstr(answer, "\n# ");
    size_t places[HAPROXY_COLUMNS], lines = 1;
    char *rest, *line;

    *stat = (struct haproxy_stat){0};
    if (!begin)
        return -EINVAL;
    rest = stat->text = xstrdup(strchr(begin, '#') + 2);
    if (!line_read(strsep(&rest, "\n"), places, NULL))
        return -EINVAL;
    for (const char *c = rest; c && *c; c++)
        lines += *c == '\n';
    stat->row = xcalloc(lines, sizeof(*stat->row));
    while ((line = strsep(&rest, "\n")))
        if (*line && !line_read(line, places, &stat->row[stat->count++]))
            return -EINVAL; /* cut off: what is missing would count as unusable */
    return 0;
}

void haproxy_stat_clear(struct haproxy_stat *stat)
{
    free(stat->row);
    free(stat->text);
}

bool haproxy_row_is_server(const struct haproxy_row *row)
{
    return str_eq(row->field[HAPROXY_TYPE], "2");
}

bool haproxy_row_is_up(const struct haproxy_row *row)
{
    const char *status = row->field[HAPROXY_STATUS];

    return !str_starts(status, "DOWN") && !str_starts(status, "MAINT");
}

bool haproxy_row_is_frontend(const struct haproxy_row *row)
{
    return str_eq(row->field[HAPROXY_TYPE], "0");
}

/* --- what it means --- */

/* MAINT, DRAIN, NOLB and DOWN take no new connections; "no check" is taken for up, as HAProxy
 * itself does. */
static bool is_usable(const struct haproxy_row *row)
{
    const char *status = row->field[HAPROXY_STATUS];

    return str_eq(status, "UP") || str_eq(status, "no check");
}

/*
 * "UP 1/3" is on its way down; INI and UNK are checks without a result, "* " one that runs. L7OKC
 * is a server that answers, and is busy with a script. Each HAProxy hears that at another instant,
 * and the address would move to the last one, away from the client that waits for the script.
 */
static bool is_unsure_of(const struct haproxy_row *row)
{
    const char *status = row->field[HAPROXY_STATUS], *check = row->field[HAPROXY_CHECK];

    if (str_starts(check, "* "))
        check += strlen("* ");
    return str_starts(status, "UP ") || (str_starts(status, "NOLB") && str_eq(check, "L7OKC")) ||
           (str_eq(status, "UP") && (str_eq(check, "INI") || str_eq(check, "UNK")));
}

int haproxy_limit_reached(const char *info, const struct haproxy_stat *stat)
{
    int limit = info_number(info, "\nMaxconn: ");

    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++)
        if (haproxy_row_is_frontend(row) &&
            atoi(row->field[HAPROXY_SESSIONS]) >= atoi(row->field[HAPROXY_LIMIT]))
            return atoi(row->field[HAPROXY_LIMIT]);
    return info_number(info, "\nCurrConns: ") >= limit ? limit : 0;
}

char *haproxy_trouble(const struct haproxy_stat *stat, const char *backend, bool *is_unsure)
{
    size_t listeners = 0, closed = 0, servers = 0, usable = 0, unsure = 0;
    bool found = !backend;

    for (const struct haproxy_row *row = stat->row; row < stat->row + stat->count; row++) {
        if (haproxy_row_is_frontend(row)) {
            listeners++;
            closed += !str_eq(row->field[HAPROXY_STATUS], "OPEN");
        }
        if (haproxy_row_is_frontend(row) ||
            (backend && !str_eq(row->field[HAPROXY_PROXY], backend)))
            continue;
        found = true;
        if (!haproxy_row_is_server(row))
            continue;
        servers++;
        if (is_unsure_of(row))
            unsure++;
        else
            usable += is_usable(row);
    }
    *is_unsure = !closed && found && !usable && unsure;
    if (closed)
        return xasprintf("%zu of %zu listeners take no connections", closed, listeners);
    if (!found)
        return xasprintf(
            "backend: \"%s\" is not in the running configuration; expected the name of "
            "a backend or listen section",
            backend);
    if (usable || unsure || (!servers && !backend))
        return NULL;

    cleanup_free char *count = xasprintf("%zu", servers);

    return finding_reason(FINDING_HAPROXY_NO_SERVER, "backend", backend ? backend : "any backend",
                          "count", count);
}
