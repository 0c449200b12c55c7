// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The check that every verb runs before it changes the cluster. It consults the findings of
 * `redis-ha check`, and cli/rules/change.h decides which of them matter.
 */
#ifndef RHA_CLI_VERBS_SAFEGUARDS_PREFLIGHT_H
#define RHA_CLI_VERBS_SAFEGUARDS_PREFLIGHT_H

#include "agents/cli/rules/change.h"

enum preflight_flags {
    PREFLIGHT_FORCED = 1,   /* The operator accepts what the change would worsen. */
    PREFLIGHT_REPEATED = 2, /* The warnings have been printed before. */
};

/*
 * Prints warnings on standard error, and any finding that the change would worsen with its remedy.
 * Returns false if there is such a finding and it is not accepted. The caller then reports what was
 * not done. This changes nothing, needs no local redis-watch, and usually takes less than a second.
 */
bool preflight_allows(const char *resource, const struct change *change, unsigned flags);

/* Describes what is known to keep Pacemaker from promoting `node`. Returns NULL if nothing is. */
const char *preflight_explain_blocked_promotion(const char *resource, const char *node);

#endif
