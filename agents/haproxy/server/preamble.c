// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The section raises the connection limit of the stats sockets, because an exporter can exhaust the
 * default of 10. It also starts the first health checks at once, which HAProxy would spread over
 * their interval. The user's files can override both.
 */
#include "agents/haproxy/server/preamble.h"

#include "agents/haproxy/server/bypass.h"
#include "agents/haproxy/server/hold.h"
#include "lib/base/str.h"
#include <inttypes.h>
#include <pwd.h>
#include <string.h>

static char *user_directives(const char *user)
{
    const struct passwd *pw = user ? getpwnam(user) : nullptr;

    return pw ? xasprintf("    uid %u\n    gid %u\n", pw->pw_uid, pw->pw_gid) : xstrdup("");
}

/* Returns true if the line may make a worker connect to a Unix socket. A variable may name one. */
static bool may_connect_to_path(const struct strlist *line)
{
    const char *address =
        str_eq(line->item[0], "log") ? line->item[1] : bypass_server_address(line);

    return address && strpbrk(address, "/$");
}

/*
 * Without `chroot`, a worker of HAProxy 3.5 moves into an empty directory, where it can reach
 * neither /dev/log nor any other socket.
 */
static const char *chroot_directives(const struct haproxy_sections *sections)
{
    if (haproxy_has_global(sections, "chroot"))
        return "";
    for_each_section (section, sections)
        for_each_line (line, section)
            if (may_connect_to_path(line))
                return ".if version_atleast(3.5)\n    chroot /\n.endif\n";
    return "";
}

static char *lua_directives(const struct haproxy_sections *sections,
                            const struct backends *generated)
{
    cleanup_strlist struct strlist names = {};

    for_each_section (section, sections)
        if (haproxy_section_is_backend(section) && haproxy_section_holds_connections(section))
            strlist_add(&names, xstrdup(section->name));
    backends_list_holding(generated, &names);
    /* The master keeps its environment across a reload. */
    if (!names.count || !hold_precedes_config(sections))
        return xstrdup("    unsetenv " HOLD_VARIABLE "\n");
    return hold_directives(&names, hold_may_set_conversion(sections));
}

char *preamble_format(const struct haproxy_server *server, const struct haproxy_sections *sections,
                      const struct backends *generated)
{
    cleanup_free char *user = user_directives(server->params->user);
    cleanup_free char *lua = lua_directives(sections, generated);

    return xasprintf("global\n"
                     "    stats socket %s mode 600 level admin\n"
                     "    stats maxconn 100\n"
                     "    max-spread-checks 1\n"
                     "    mworker-max-reloads %" PRId64 "\n%s%s%s",
                     server->socket, server->params->max_old_workers, user,
                     chroot_directives(sections), lua);
}
