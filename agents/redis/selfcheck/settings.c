// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the settings of Redis, HAProxy and the kernel that have to fit together.
 */
#include "agents/redis/selfcheck/settings.h"

#include "config.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/haproxy_sections.h"
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#define CONFIG_MAX (1024 * 1024)
#define PROC_MAX   4096
#define UNLIMITED  INT_MAX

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

/* Returns the `maxconn` that a section has or inherits, or UNLIMITED. */
static int maxconn_of(const struct haproxy_section *section)
{
    int maxconn = 0;

    if (!section)
        return UNLIMITED;
    for_each_line (line, section)
        if (str_eq(line->item[0], "maxconn") && line->count > 1)
            maxconn = atoi(line->item[1]);
    if (maxconn > 0)
        return maxconn;
    return str_eq(section->kind, "global") ? UNLIMITED : maxconn_of(section->defaults);
}

static bool leads_to_replicas(const struct haproxy_sections *sections,
                              const struct haproxy_section *frontend, const char *resource)
{
    for_each_line (line, frontend) {
        bool names_backend =
            str_eq(line->item[0], "default_backend") || str_eq(line->item[0], "use_backend");

        if (!names_backend || line->count < 2)
            continue;
        cleanup_free char *declaration = xasprintf("%s:replicas-of:%s", line->item[1], resource);

        for (const struct haproxy_section *other = sections->first; other; other = other->next)
            if (str_eq(other->name, declaration))
                return true;
    }
    return false;
}

/*
 * Returns how many clients the read port of a Redis resource admits, or UNLIMITED. The write port
 * follows maxclients by itself. With the user's own backends, the lowest limit counts, since a
 * higher one may be meant for another service.
 */
static int admitted_clients(const struct haproxy_sections *sections, const char *resource)
{
    int global = UNLIMITED, lowest = UNLIMITED, read_port = 0;

    for (const struct haproxy_section *section = sections->first; section;
         section = section->next) {
        int maxconn = maxconn_of(section);

        lowest = MIN(lowest, maxconn);
        if (str_eq(section->kind, "global"))
            global = MIN(global, maxconn);
        if (leads_to_replicas(sections, section, resource))
            read_port = MAX(read_port, maxconn);
    }
    return read_port ? MIN(read_port, global) : lowest;
}

struct haproxy_settings {
    struct haproxy_sections sections;
    int replica_idle_s; /* 0 if no health check limits it. */
};

/* Adds the lines of `text`, which it overwrites. */
static void scan_text(char *text, struct haproxy_settings *settings)
{
    for (const char *line; (line = strsep(&text, "\n"));) {
        const char *idle_check = strstr(line, IDLE_CHECK);
        cleanup_strlist struct strlist tokens = {0};

        for (char *token; (token = shell_next_word(&line, true));)
            strlist_add(&tokens, token);
        if (!tokens.count)
            continue;
        haproxy_sections_add_line(&settings->sections, &tokens);
        if (idle_check)
            settings->replica_idle_s = atoi(idle_check + strlen(IDLE_CHECK));
    }
}

static void scan_file(const char *path, struct haproxy_settings *settings)
{
    cleanup_free char *text = NULL;

    if (file_read(path, CONFIG_MAX, &text) >= 0)
        scan_text(text, settings);
}

/* Scans the argument of an option -f, which is a file or a directory. */
static void scan_path(const char *path, struct haproxy_settings *settings)
{
    cleanup_free char *pattern = xasprintf("%s/*.cfg", path);
    glob_t files = {0};

    scan_file(path, settings);
    (void)glob(pattern, 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        scan_file(files.gl_pathv[i], settings);
    globfree(&files);
}

static void report_configuration(pid_t master, const char *resource)
{
    cleanup_free char *path = xasprintf("/proc/%d/cmdline", (int)master), *argument = NULL;
    FILE *arguments = fopen(path, "re");
    struct haproxy_settings settings = {0};
    bool is_config = false;
    size_t size = 0;
    int maxconn;

    if (!arguments)
        return;
    while (getdelim(&argument, &size, '\0', arguments) > 0) {
        if (is_config)
            scan_path(argument, &settings);
        is_config = str_eq(argument, "-f");
    }
    fclose(arguments);
    maxconn = admitted_clients(&settings.sections, resource);
    haproxy_sections_clear(&settings.sections);
    if (maxconn != UNLIMITED)
        printf("haproxy.maxconn=%d\n", maxconn);
    if (settings.replica_idle_s)
        printf("haproxy.replica-idle-s=%d\n", settings.replica_idle_s);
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

void report_haproxy_limits(const char *id, const char *resource)
{
    cleanup_free char *run_dir = xasprintf(HAPROXY_RUN_DIRS "%s", id);
    const struct ocf_context haproxy = {.run_dir = run_dir};
    struct proc_id master;

    if (!*id || server_recorded(&haproxy, &master) != PROC_ALIVE)
        return;
    report_configuration(master.pid, resource);
    report_ports();
}
