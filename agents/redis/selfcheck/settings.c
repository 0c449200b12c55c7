// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the settings of Redis, HAProxy and the kernel that have to fit together.
 */
#include "agents/redis/selfcheck/private.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/haproxy_files.h"
#include "lib/ha/routing/haproxy_sections.h"
#include <limits.h>
#include <string.h>
#include <sys/param.h>

constexpr int PROC_MAX = 4096;
#define UNLIMITED INT_MAX

void report_running_settings(struct redis_client *client, struct deadline deadline)
{
    for (const struct field *field = selfcheck_fields; field->name; field++) {
        cleanup_strlist struct strlist reply = {};

        if (!str_starts(field->name, SELFCHECK_SETTING))
            continue;
        if (redis_command_args(client, deadline, &reply, "CONFIG", "GET",
                               field->name + strlen(SELFCHECK_SETTING)) < 0)
            return;
        if (reply.count != 2)
            continue;
        str_one_line(reply.item[1]);
        printf("%s=%s\n", field->name, reply.item[1]);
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
            maxconn = (int)parse_leading(line->item[1], INT32_MAX);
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

static void report_configuration(pid_t master, const char *resource)
{
    cleanup_free char *path = xasprintf("/proc/%d/cmdline", (int)master), *argument = nullptr;
    FILE *arguments = fopen(path, "re");
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    cleanup_strlist struct strlist files = {};
    bool is_config = false;
    size_t size = 0;
    int maxconn;

    if (!arguments)
        return;
    while (getdelim(&argument, &size, '\0', arguments) > 0) {
        if (is_config)
            (void)haproxy_expand_path(argument, &files);
        is_config = str_eq(argument, "-f");
    }
    fclose(arguments);
    haproxy_sections_add_files(&sections, &files);
    maxconn = admitted_clients(&sections, resource);
    if (maxconn != UNLIMITED)
        SELFCHECK_PRINT(haproxy_maxconn, maxconn);
}

int64_t kernel_setting(const char *name)
{
    cleanup_free char *text = nullptr;

    if (file_read(text_format("/proc/sys/%s", name), PROC_MAX, &text))
        return -1;
    return parse_leading(text, INT64_MAX);
}

/*
 * The kernel's IPv4 settings and its count of sockets in TIME_WAIT cover IPv6 as well.
 *
 * HAProxy closes first, so those sockets are on its side, and haproxy.cfg has no substitute for
 * tcp_tw_reuse. `option nolinger` loses the reply for a client that has shut down its sending side.
 * A port range in `source` works only with the node's own address, and after a reload new
 * connections fail on the ports that the old worker still uses.
 */
static void report_ports(void)
{
    int64_t reuse = kernel_setting("net/ipv4/tcp_tw_reuse");
    cleanup_free char *range = nullptr, *sockets = nullptr;
    int first, last, waiting;

    if (reuse >= 0)
        SELFCHECK_PRINT(port_reuse, reuse);
    if (file_read("/proc/sys/net/ipv4/ip_local_port_range", PROC_MAX, &range) == 0 &&
        sscanf(range, "%d %d", &first, &last) == 2)
        SELFCHECK_PRINT(port_count, last - first + 1);
    if (file_read("/proc/net/sockstat", PROC_MAX, &sockets) == 0 &&
        sscanf(sockets, "%*[^\n] TCP: inuse %*d orphan %*d tw %d", &waiting) == 1)
        SELFCHECK_PRINT(ports_waiting, waiting);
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
