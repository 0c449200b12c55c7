// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The script gets its backends twice: HAProxy 2.6 passes it no arguments, and `tune.lua.openlibs`
 * can take away its access to the environment.
 */
#include "agents/haproxy/server/hold.h"

#include "config.h"
#include "lib/base/str.h"

#define CONVERSION_KEYWORD "tune.lua.bool-sample-conversion"
#define CONVERSION_LINES   ".if version_atleast(3.1.2)\n" HOLD_CONVERSION_LINE "normal\n.endif\n"

bool hold_precedes_config(const struct haproxy_sections *sections)
{
    if (haproxy_has_global(sections, "tune.lua.openlibs") ||
        haproxy_has_global(sections, CONVERSION_KEYWORD))
        return false;
    for_each_section (section, sections)
        if (haproxy_section_holds_connections(section))
            return true;
    return false;
}

bool hold_may_set_conversion(const struct haproxy_sections *sections)
{
    return !haproxy_has_global(sections, CONVERSION_KEYWORD) &&
           !haproxy_has_global(sections, "lua-load") &&
           !haproxy_has_global(sections, "lua-load-per-thread");
}

char *hold_directives(const struct strlist *backends, bool sets_conversion)
{
    cleanup_free char *list = strlist_join((const char *const *)backends->item, ",", ",");
    cleanup_free char *arguments = strlist_join((const char *const *)backends->item, " ", " ");

    return xasprintf(".if feature(LUA)\n%s    setenv " HOLD_VARIABLE " %s\n" HOLD_LOAD_LINE
                     "%s/hold.lua %s\n.endif\n",
                     sets_conversion ? CONVERSION_LINES : "", list, RHA_DATA_DIR, arguments);
}
