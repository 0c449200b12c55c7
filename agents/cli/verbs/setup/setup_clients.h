// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the clients that gate_only would disconnect from a running cluster.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_CLIENTS_H
#define RHA_CLI_VERBS_SETUP_SETUP_CLIENTS_H

#include "agents/cli/verbs/setup/plan.h"

/*
 * Appends the addresses other than those of nodes from which the servers have a connection to their
 * own ports now. Returns false if some server could not be asked.
 */
bool setup_list_direct_clients(const struct plan *plan, struct strlist *hosts);

#endif
