// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Chooses the passwords of a new Redis resource.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_PASSWORDS_H
#define RHA_CLI_VERBS_SETUP_SETUP_PASSWORDS_H

#include "agents/cli/verbs/setup/plan.h"

/*
 * Fills in zeroed passwords, unless the plan adds no Redis. `client_auth` is the value of that
 * option, or NULL. `directory` may have the files of an earlier run. Returns an exit code, and has
 * printed the reason unless that is CLI_DONE. The caller clears the passwords in any case.
 */
int setup_passwords_choose(const struct plan *plan, const char *client_auth, const char *directory,
                           struct plan_passwords *passwords);
void setup_passwords_clear(struct plan_passwords *passwords);
#define cleanup_setup_passwords __attribute__((cleanup(setup_passwords_clear)))

#endif
