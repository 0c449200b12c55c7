// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the settings of Redis, HAProxy and the kernel that have to fit together.
 */
#include "agents/redis/selfcheck/settings.h"

#include "config.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include <glob.h>
#include <string.h>

#define CONFIG_MAX (1024 * 1024)
#define PROC_MAX   4096

/* The health check of the read port in templates/haproxy.cfg.tmpl, up to its highest digit. */
#define IDLE_CHECK "master_last_io_seconds_ago:[0-"

void report_running_settings(struct redis_client *client, struct deadline deadline)
{
    static const char *const names[] = {"repl-backlog-size", "client-output-buffer-limit",
                                        "repl-timeout",      "repl-ping-replica-period",
                                        "replica-read-only", "replica-ignore-maxmemory",
                                        "maxclients"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        cleanup_strlist struct strlist reply = {0};

        if (redis_command_args(client, deadline, &reply, "CONFIG", "GET", names[i]) < 0)
            return;
        if (reply.count != 2)
            continue;
        str_one_line(reply.item[1]);
        printf("setting.%s=%s\n", names[i], reply.item[1]);
    }
}

/* What HAProxy's configuration sets. A value of 0 means that it is not set. */
struct haproxy_limits {
    int maxconn; /* The lowest, since a higher one may be meant for another service. */
    int replica_idle_s;
};

static void scan_line(const char *line, struct haproxy_limits *limits)
{
    const char *idle_check = strstr(line, IDLE_CHECK);
    int maxconn;

    if (line[strspn(line, " \t")] == '#')
        return;
    if (idle_check)
        limits->replica_idle_s = atoi(idle_check + strlen(IDLE_CHECK));
    if (sscanf(line, " maxconn %d", &maxconn) != 1 || maxconn <= 0)
        return;
    if (!limits->maxconn || maxconn < limits->maxconn)
        limits->maxconn = maxconn;
}

static void scan_file(const char *path, struct haproxy_limits *limits)
{
    cleanup_free char *text = NULL;

    if (file_read(path, CONFIG_MAX, &text) < 0)
        return;
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        scan_line(line, limits);
}

/* Scans the argument of an option -f, which is a file or a directory. */
static void scan_path(const char *path, struct haproxy_limits *limits)
{
    cleanup_free char *pattern = xasprintf("%s/*.cfg", path);
    glob_t files = {0};

    scan_file(path, limits);
    (void)glob(pattern, 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        scan_file(files.gl_pathv[i], limits);
    globfree(&files);
}

static void report_configuration(pid_t master)
{
    cleanup_free char *path = xasprintf("/proc/%d/cmdline", (int)master), *argument = NULL;
    FILE *arguments = fopen(path, "re");
    struct haproxy_limits limits = {0};
    bool is_config = false;
    size_t size = 0;

    if (!arguments)
        return;
    while (getdelim(&argument, &size, '\0', arguments) > 0) {
        if (is_config)
            scan_path(argument, &limits);
        is_config = str_eq(argument, "-f");
    }
    fclose(arguments);
    if (limits.maxconn)
        printf("haproxy.maxconn=%d\n", limits.maxconn);
    if (limits.replica_idle_s)
        printf("haproxy.replica-idle-s=%d\n", limits.replica_idle_s);
}

/* The kernel's IPv4 settings and its count of sockets in TIME_WAIT cover IPv6 as well. */
static void report_ports(void)
{
    cleanup_free char *reuse = NULL, *range = NULL, *sockets = NULL;
    int first, last, waiting;

    if (file_read("/proc/sys/net/ipv4/tcp_tw_reuse", PROC_MAX, &reuse) == 0)
        printf("ports.reuse=%d\n", atoi(reuse));
    if (file_read("/proc/sys/net/ipv4/ip_local_port_range", PROC_MAX, &range) == 0 &&
        sscanf(range, "%d %d", &first, &last) == 2)
        printf("ports.count=%d\n", last - first + 1);
    if (file_read("/proc/net/sockstat", PROC_MAX, &sockets) == 0 &&
        sscanf(sockets, "%*[^\n] TCP: inuse %*d orphan %*d tw %d", &waiting) == 1)
        printf("ports.time-wait=%d\n", waiting);
}

void report_haproxy_limits(const char *id)
{
    cleanup_free char *run_dir = xasprintf(HAPROXY_RUN_DIRS "%s", id);
    const struct ocf_context haproxy = {.run_dir = run_dir};
    struct proc_id master;

    if (!*id || server_recorded(&haproxy, &master) != PROC_ALIVE)
        return;
    report_configuration(master.pid);
    report_ports();
}
