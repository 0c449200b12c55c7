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

/* The same in separate steps, for a verb that chooses the node to promote. */
struct preflight {
    struct gathered gathered;
    struct findings findings;
};

/* Runs the rules of `check`, as far as `change` needs them. The caller closes the preflight. */
void preflight_open(struct preflight *preflight, const char *resource, const struct change *change);
void preflight_close(struct preflight *preflight);
#define cleanup_preflight __attribute__((cleanup(preflight_close)))

/* Returns true if the change would worsen a finding. This prints nothing. */
bool preflight_objects(const struct preflight *preflight, const struct change *change);
/* Prints and returns what preflight_allows() does. */
bool preflight_decide(const struct preflight *preflight, const struct change *change,
                      unsigned flags);
/*
 * Returns true if the data is known to stay as it is when `node` replaces the primary: both were
 * checked, the change worsens nothing, and the replica keeps an exact copy.
 */
bool preflight_vouches_for(const struct preflight *preflight, const char *node);

/* Describes what is known to keep Pacemaker from promoting `node`. Returns NULL if nothing is. */
const char *preflight_explain_blocked_promotion(const char *resource, const char *node);

#endif
