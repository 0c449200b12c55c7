// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps servers blocked and redirected across a start or reload of HAProxy. A new worker considers
 * every server up, and it accepts clients before haproxy-watch can send it a command. HAProxy's
 * server state file would close that gap, but only with a directive in the user's own sections. So
 * our `global` section loads a Lua script, which runs once, before the first client is accepted.
 *
 * That section also loads hold.lua if the configuration uses its action.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <string.h>

#define SCRIPT_FILE "block.lua"
#define HOLD_SCRIPT RHA_DATA_DIR "/hold.lua"
#define HAPROXY_MS  2000
#define CIB_MS      2000

/*
 * The script matches servers by address, so that a reload may rename them. Some versions of HAProxy
 * put an IPv6 address in brackets. An error in the script must not keep HAProxy from starting.
 */
#define SCRIPT                                                                                     \
    "local run_dir = [[%s]]\n"                                                                     \
    "local function bare(address) return (address:gsub('[][]', '')) end\n"                         \
    "local function block_servers()\n"                                                             \
    "    local blocked = {}\n"                                                                     \
    "    for line in io.lines(run_dir .. '/" BLOCKED_FILE "') do\n"                                \
    "        blocked[bare(line:match('[^ ]+ [^ ]+ ([^ ]+)'))] = true\n"                            \
    "    end\n"                                                                                    \
    "    for name in io.lines(run_dir .. '/" WRITE_BACKENDS_FILE "') do\n"                         \
    "        local backend = core.backends[name]\n"                                                \
    "        for _, server in pairs(backend and backend.servers or {}) do\n"                       \
    "            if blocked[bare(server:get_addr() or '')] then\n"                                 \
    "                server:check_disable()\n"                                                     \
    "                server:check_force_down()\n"                                                  \
    "            end\n"                                                                            \
    "        end\n"                                                                                \
    "    end\n"                                                                                    \
    "end\n"                                                                                        \
    "local function gets_writes(names, name, server)\n"                                            \
    "    if names[name] then return true end\n"                                                    \
    "    local backend, tracked = (server:get_stats().tracked or ''):match('(.*)/(.*)')\n"         \
    "    if not backend then return false end\n"                                                   \
    "    return gets_writes(names, backend, core.backends[backend].servers[tracked])\n"            \
    "end\n"                                                                                        \
    "local function redirect_servers()\n"                                                          \
    "    local ports, names = {}, {}\n"                                                            \
    "    for line in io.lines(run_dir .. '/" REDIRECTS_FILE "') do\n"                              \
    "        local name, address, port = line:match('^on [^ ]+ ([^ ]+) ([^ ]+) ([0-9]+)')\n"       \
    "        if name then names[name], ports[bare(address)] = true, port end\n"                    \
    "    end\n"                                                                                    \
    "    for name in io.lines(run_dir .. '/" WRITE_BACKENDS_FILE "') do names[name] = true end\n"  \
    "    for name, backend in pairs(core.backends) do\n"                                           \
    "        for _, server in pairs(backend.servers) do\n"                                         \
    "            local address = bare(server:get_addr() or '')\n"                                  \
    "            if ports[address] and gets_writes(names, name, server) then\n"                    \
    "                server:set_addr(address:match('(.*):'), ports[address])\n"                    \
    "            end\n"                                                                            \
    "        end\n"                                                                                \
    "    end\n"                                                                                    \
    "end\n"                                                                                        \
    "core.register_init(function() pcall(block_servers) pcall(redirect_servers) end)\n"

char *haproxy_write_backends_text(const struct haproxy_params *params)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {0};
    cleanup_strlist struct strlist names = {0};

    haproxy_config_sections(params, &sections);
    haproxy_write_backends(&sections, params->backend, &names);
    return strlist_join((const char *const *)names.item, "\n", "\n");
}

/*
 * Returns the directives that provide the hold action if it is used. The caller frees them. A
 * haproxy.cfg uses the action only if REDIS_HA_HOLD is defined, so that it is also valid without
 * the agent.
 */
static char *hold_directives(const struct haproxy_params *params)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {0};
    cleanup_strlist struct strlist names = {0};
    cleanup_free char *list = NULL;

    haproxy_config_sections(params, &sections);
    for (const struct haproxy_section *section = sections.first; section; section = section->next)
        if (haproxy_section_is_backend(section) && haproxy_section_holds_connections(section))
            strlist_add(&names, xstrdup(section->name));
    if (!names.count)
        return xstrdup("    unsetenv REDIS_HA_HOLD\n");
    list = strlist_join((const char *const *)names.item, ",", ",");
    return xasprintf("    setenv REDIS_HA_HOLD %s\n    lua-load-per-thread " HOLD_SCRIPT "\n",
                     list);
}

void haproxy_record_holding(const struct haproxy_server *server)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {0};
    cleanup_strlist struct strlist write_backends = {0}, names = {0};
    cleanup_free char *list = NULL;

    haproxy_config_sections(server->params, &sections);
    haproxy_write_backends(&sections, server->params->backend, &write_backends);
    for (const struct haproxy_section *section = sections.first; section; section = section->next) {
        bool is_write_backend =
            haproxy_section_is_backend(section) && strlist_contains(&write_backends, section->name);

        if (is_write_backend && !haproxy_section_holds_connections(section))
            strlist_add(&names, xstrdup(section->name));
    }
    list = strlist_join((const char *const *)names.item, ",", ",");
    (void)state_file_write(server->context->run_dir, NOT_HOLDING_FILE, *list ? list : NULL);
}

int haproxy_startup_prepare(const struct haproxy_server *server, char **directives)
{
    const char *run_dir = server->context->run_dir;
    cleanup_free char *backends = haproxy_write_backends_text(server->params);
    cleanup_free char *script = xasprintf(SCRIPT, run_dir);
    cleanup_free char *redirects = state_file_read(run_dir, REDIRECTS_FILE);
    bool needs_script = server->context->in_cluster && (*backends || redirects);
    cleanup_free char *block =
        needs_script ? xasprintf("    lua-load %s/" SCRIPT_FILE "\n", run_dir) : xstrdup("");
    cleanup_free char *hold = hold_directives(server->params);
    int rc = state_file_write(run_dir, SCRIPT_FILE, needs_script ? script : NULL);

    *directives = xasprintf(".if feature(LUA)\n%s%s.endif\n", block, hold);
    if (rc)
        return rc;
    return state_file_write(run_dir, WRITE_BACKENDS_FILE, backends);
}

/* Returns true if synchronous mode may have been turned on while this HAProxy was stopped. */
static bool lacks_redirects(const struct ocf_context *context, const char *resource,
                            struct deadline deadline)
{
    cleanup_free char *path = xasprintf("//primitive[@id='%s']" CIB_IS_SYNCHRONOUS, resource);
    cleanup_haproxy_redirects struct haproxy_redirects redirects = {0};
    cleanup_strlist struct strlist found = {0};

    haproxy_redirects_load(context->run_dir, &redirects);
    if (haproxy_redirects_gate_port(&redirects, resource))
        return false;
    return cib_values(path, "primitive", "id", deadline, &found) || found.count;
}

void haproxy_startup_restore(const struct ocf_context *context)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_MS));
    cleanup_free char *list = state_file_read(context->state_dir, SERVERS_FILE);
    cleanup_free char *resource = NULL, *primary = NULL;
    cleanup_strlist struct strlist lines = {0};
    struct blocked_server server;
    bool exists = true;
    char *rest = list;

    haproxy_redirects_copy(context->state_dir, context->run_dir);
    while (blocked_next(&rest, &server)) {
        if (!str_eq(server.resource, resource)) {
            free(resource);
            free(primary);
            resource = xstrdup(server.resource);
            /* If Pacemaker does not respond, all stay blocked until haproxy-watch knows more. */
            exists = cib_primary_of(resource, deadline, &primary) != -ENOENT;
            if (primary && lacks_redirects(context, resource, deadline))
                free(steal_pointer(&primary));
        }
        if (exists && !str_eq(server.node, primary))
            strlist_add(&lines, blocked_line(resource, server.node, server.address, server.name));
    }
    (void)state_file_write_lines(context->run_dir, BLOCKED_FILE, &lines);
}

void haproxy_release_servers(const struct ocf_context *context)
{
    if (blocked_release(context->run_dir, NULL, NULL, deadline_in(HAPROXY_MS)) <= 0)
        return;
    log_warning("haproxy-watch is not running; only HAProxy's health checks select the primary");
    (void)state_file_write(context->run_dir, BLOCKED_FILE, NULL);
}
