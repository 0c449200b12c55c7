// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The parameters of ocf:redis-ha:haproxy. Parsing, validation, the meta-data and the man page are
 * all derived from this table.
 */
#include "haproxy/haproxy.h"

#define FIELD(name) offsetof(struct haproxy_params, name)

const struct param haproxy_param_table[] = {
    {
        .name = "binary",
        .type = PARAM_PATH,
        .offset = FIELD(binary),
        .default_shown = "the haproxy that is installed",
        .shortdesc = "HAProxy program",
        .longdesc = "Path of the HAProxy program.",
    },
    {
        .name = "config",
        .type = PARAM_PATH,
        .offset = FIELD(config),
        .default_text = "/etc/haproxy/haproxy.cfg",
        .unique_group = "config",
        .shortdesc = "Configuration, a file or a folder of files",
        .longdesc =
            "HAProxy's configuration: a file, or a folder whose *.cfg files HAProxy reads "
            "in the order of their names. The agent checks it before each start and reload, "
            "and never writes it. /etc/default/haproxy and haproxy.service do not count.",
    },
    {
        .name = "extra_config",
        .type = PARAM_PATH,
        .offset = FIELD(extra_config),
        .default_shown = "none",
        .shortdesc = "More configuration, a file or a folder of files",
        .longdesc = "A second file or folder, which HAProxy reads after config, as by a second "
                    "option -f.",
    },
    {
        .name = "environment",
        .type = PARAM_STRING,
        .offset = FIELD(environment),
        .default_shown = "none",
        .shortdesc = "Variables for the configuration: NAME=VALUE ...",
        .longdesc = "Variables that the configuration uses, such as REDIS_IP=192.0.2.10 for a line "
                    "with ${REDIS_IP}. Blanks separate them; quote a value that has some. "
                    "Everybody who may read the cluster's configuration sees them: for a password "
                    "write `setenv` into the global section instead.",
    },
    {
        .name = "user",
        .type = PARAM_STRING,
        .offset = FIELD(user),
        .default_shown = "the `user` of config",
        .shortdesc = "User to run as",
        .longdesc = "The system user that HAProxy's worker changes to once it listens, in the "
                    "place of the `user` in its configuration.",
    },
    {
        .name = "backend",
        .type = PARAM_STRING,
        .offset = FIELD(backend),
        .default_shown = "all",
        .shortdesc = "Backend whose usable servers count",
        .longdesc = "The backend (or listen section) that must have a usable server for this "
                    "HAProxy to count as up. Without it, any usable server counts. Backends "
                    "whose checks expect the primary role only ever lead to the elected primary. "
                    "So does this backend if its checks accept any role.",
    },
    {
        .name = "drain_timeout",
        .type = PARAM_SECONDS,
        .offset = FIELD(drain_timeout_s),
        .default_text = "10",
        .min = 0,
        .max = 86400,
        .reloadable = true,
        .shortdesc = "How long open sessions may go on at a stop (s)",
        .longdesc = "At a stop, HAProxy takes no new connection from the first moment; sessions "
                    "that are open may go on for so many seconds, but never beyond the stop "
                    "operation's own timeout.",
    },
    {
        .name = "max_old_workers",
        .type = PARAM_INTEGER,
        .offset = FIELD(max_old_workers),
        .default_text = "8",
        .min = 0,
        .max = 50,
        .reloadable = true,
        .shortdesc = "Old workers that may live on after a reload",
        .longdesc = "After a reload, the worker of the former configuration lives until its "
                    "sessions end, and checks no server any more. It is ended with its sessions "
                    "once HAProxy was reloaded more than so many times since. The "
                    "configuration's hard-stop-after limits its time.",
    },
    {
        .name = "reload_token",
        .type = PARAM_STRING,
        .offset = FIELD(reload_token),
        .reloadable = true,
        .shortdesc = "Any text; a new one reloads the configuration",
        .longdesc =
            "Any text, for example a date. When it changes, HAProxy loads its configuration "
            "anew on every node, after a check, without a lost connection. A configuration "
            "with an error leaves the running one as it is.",
    },
    {.name = NULL},
};
