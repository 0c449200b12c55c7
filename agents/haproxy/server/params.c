// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:haproxy. Parsing, validation, the meta-data and the man page are
 * all derived from this table.
 */
#include "agents/haproxy/server/params.h"

#include <stddef.h>

#define OFFSET(name) offsetof(struct haproxy_params, name)

const struct param haproxy_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = OFFSET(binary),
        .default_description = "the installed haproxy",
        .shortdesc = "HAProxy executable",
        .longdesc = "Absolute path of the HAProxy executable. Set this only if HAProxy is "
                    "installed in a non-standard location.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = OFFSET(config),
        .default_text = "/etc/haproxy/haproxy.cfg",
        .unique_group = "config",
        .shortdesc = "Configuration file or directory",
        .longdesc =
            "Path of the HAProxy configuration file, or of a directory whose *.cfg files are "
            "loaded in lexical order. Each file, also of extra_config, may have up to 16 MiB. The "
            "agent validates the configuration before every start and "
            "reload, and never modifies it. Settings in /etc/default/haproxy and haproxy.service "
            "are not used; see extra_config and environment. For each defaults section with a name "
            "such as writes:primary-of:redis, the agent generates a backend with the servers of "
            "that "
            "Redis resource.",
    },
    {
        .name = "extra_config",
        .type = PARAM_PATH,
        .offset = OFFSET(extra_config),
        .default_description = "none",
        .shortdesc = "Additional configuration file or directory",
        .longdesc = "Path of a second file or directory to load after config. This is equivalent "
                    "to a second -f option on HAProxy's command line.",
    },
    {
        .name = "environment",
        .type = PARAM_STRING,
        .offset = OFFSET(environment),
        .default_description = "none",
        .shortdesc = "Environment variables (NAME=VALUE ...)",
        .longdesc = "Space-separated environment variables for use in the configuration, for "
                    "example REDIS_IP=192.0.2.10 for a line that contains ${REDIS_IP}. Quote "
                    "values that contain spaces. Anyone who can read the CIB can see these values, "
                    "so define passwords with setenv in the global section instead.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = OFFSET(user),
        .default_description = "the user set in the configuration",
        .shortdesc = "User to run as",
        .longdesc = "System user that the HAProxy worker switches to after binding its listeners. "
                    "Overrides the user directive in the configuration.",
    },
    {
        .name = "backend",
        .type = PARAM_STRING,
        .offset = OFFSET(backend),
        .default_description = "all",
        .shortdesc = "Backend that determines the status",
        .longdesc = "Name of the backend or listen section that must have a usable server for the "
                    "node attribute <resource>-status to be up. If not set, a usable server in any "
                    "backend is sufficient.",
    },
    {
        .name = "drain_timeout",
        .type = PARAM_SECONDS,
        .offset = OFFSET(drain_timeout_s),
        .default_text = "10",
        .min = 0,
        .max = 86400,
        .reloadable = true,
        .shortdesc = "Time allowed for draining sessions on stop (s)",
        .longdesc =
            "Maximum time, in seconds, that established sessions may continue when the resource is "
            "stopped. HAProxy stops accepting new connections immediately, unless it has a "
            "readiness backend: it then fails the checks of the load balancer for this long first. "
            "Draining always ends before the stop operation times out. Set to 0 to close all "
            "sessions at once.",
    },
    {
        .name = "max_old_workers",
        .type = PARAM_INTEGER,
        .offset = OFFSET(max_old_workers),
        .default_text = "8",
        .min = 0,
        .max = 50,
        .reloadable = true,
        .shortdesc = "Maximum number of old workers after reloads",
        .longdesc = "Number of reloads that an old worker may survive (HAProxy's "
                    "mworker-max-reloads). After a reload, the previous worker keeps serving its "
                    "established sessions but no longer runs health checks. Once it exceeds this "
                    "number, it is terminated and its sessions are closed. To limit its lifetime "
                    "as well, use hard-stop-after in the configuration.",
    },
    {
        .name = "reload_token",
        .type = PARAM_STRING,
        .offset = OFFSET(reload_token),
        .reloadable = true,
        .shortdesc = "Change this value to reload the configuration",
        .longdesc =
            "An arbitrary string, such as a timestamp. Changing it makes every node validate the "
            "configuration and reload HAProxy without dropping connections. If validation fails, "
            "the running configuration stays in effect and the monitor reports the error. "
            "Run redis-ha prepare-reload first, or the change may restart HAProxy.",
    },
    {.name = nullptr},
};
