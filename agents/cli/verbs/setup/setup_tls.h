// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds and tests the operator's certificates for `redis-ha setup --tls DIR`.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_TLS_H
#define RHA_CLI_VERBS_SETUP_SETUP_TLS_H

#include "agents/cli/verbs/setup/plan.h"

enum setup_tls_file {
    SETUP_TLS_CA,
    SETUP_TLS_CERTIFICATE,
    SETUP_TLS_KEY,
    SETUP_TLS_FILES
};

/* The contents of the operator's files. They are NULL without --tls. */
struct setup_tls {
    char *pem[SETUP_TLS_FILES];
};
void setup_tls_clear(struct setup_tls *tls);
#define cleanup_setup_tls __attribute__((cleanup(setup_tls_clear)))

/* Returns the name that a file has in ./files and in PLAN_TLS_DIR. */
const char *setup_tls_name(enum setup_tls_file file);

/*
 * Sets plan->wants_tls, and reads the files into *tls. `directory` is the value of --tls, or NULL.
 * The rest of the plan must be complete. Returns an exit code and prints the reason if it is not
 * CLI_DONE. The caller clears *tls in any case.
 */
int setup_tls_choose(struct plan *plan, const char *directory, struct setup_tls *tls);

#endif
