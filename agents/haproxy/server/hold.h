// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides how HAProxy loads hold.lua. HAProxy needs some Lua settings before the first script, and
 * a script before the first rule that uses it. So the script is normally loaded after the user's
 * files, together with the generated backends.
 */
#ifndef RHA_HAPROXY_SERVER_HOLD_H
#define RHA_HAPROXY_SERVER_HOLD_H

#include "lib/ha/routing/haproxy_sections.h"

/* A section uses the action only if this is defined, so that it is also valid without Lua. */
#define HOLD_VARIABLE "REDIS_HA_HOLD"

/* These begin the lines of hold_directives() that load the script, and that set the conversion. */
#define HOLD_LOAD_LINE       "    lua-load-per-thread "
#define HOLD_CONVERSION_LINE "    tune.lua.bool-sample-conversion "

/*
 * Returns true if the script must precede the user's files, because they use its action. If they
 * also have a setting that no script may precede, only the generated backends hold connections.
 */
bool hold_precedes_config(const struct haproxy_sections *sections);

/*
 * Returns true if the conversion of booleans concerns no script but ours, and the user has not set
 * it. HAProxy warns if nobody does.
 */
bool hold_may_set_conversion(const struct haproxy_sections *sections);

/*
 * Returns the lines of a `global` section that load the script for one or more backends. The caller
 * frees them.
 */
char *hold_directives(const struct strlist *backends, bool sets_conversion);

#endif
