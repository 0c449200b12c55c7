// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks that an address can become a virtual IP.
 */
#ifndef RHA_AGENTS_CLI_VERBS_SETUP_SETUP_ADDRESS_H
#define RHA_AGENTS_CLI_VERBS_SETUP_SETUP_ADDRESS_H

#include "agents/cli/verbs/setup/plan.h"

/*
 * Returns "first" or "last" if a numeric address is reserved as that one of its subnet, and
 * otherwise NULL.
 */
const char *setup_reserved_position(const char *ip, int prefix_length);

/*
 * Refuses the addresses that a surveyed plan adds if they are reserved, or in use. This takes up to
 * half a second for each. Returns an exit code.
 */
int setup_validate_new_addresses(const struct plan *plan);

#endif
