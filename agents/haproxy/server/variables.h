// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds `bind` lines whose address is an unset variable, which HAProxy takes for all addresses.
 */
#ifndef RHA_AGENTS_HAPROXY_SERVER_VARIABLES_H
#define RHA_AGENTS_HAPROXY_SERVER_VARIABLES_H

#include "agents/haproxy/server/server.h"

/*
 * Returns "FILE:LINE: problem" for the first such line outside the inactive branches of `.if`, or
 * NULL. HAProxy must have accepted the files. The caller frees the text.
 */
char *haproxy_find_unset_variable(const struct haproxy_server *server, const struct strlist *files);

#endif
