// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides what a planned change would do to each finding. This does no I/O.
 */
#ifndef RHA_CLI_RULES_CHANGE_H
#define RHA_CLI_RULES_CHANGE_H

#include "agents/cli/rules/rules.h"

/* This stands for all nodes, or for one that has not been chosen yet. */
#define CHANGE_ANY_NODE "*"

/* What a verb is about to do. A zeroed struct is a change that can worsen nothing. */
struct change {
    const char *restarted; /* The node whose server is stopped and started again, or NULL. */
    const char *promoted;  /* The node that becomes the primary, or NULL. */
    bool copies_settings;  /* The users and settings of one server replace the others'. */
    bool runs_command;     /* The operator's command runs while the server is stopped. */
    /* Nobody is asked to confirm the change after its warnings, which a restore does. */
    bool is_rolling_restart;
};

enum change_effect {
    CHANGE_IGNORES, /* The finding has nothing to do with the change. */
    CHANGE_WARNS,   /* The operator should know about it. */
    CHANGE_REVERTS, /* It is a difference, of which a restart keeps only what is in the files. */
    CHANGE_WORSENS, /* The change would turn it into a loss of data or of service. */
};

/* `finding` is one of `findings`. */
enum change_effect change_effect_on(const struct change *change, const struct facts *facts,
                                    const struct findings *findings, const struct finding *finding);

/* Returns the first finding that keeps Pacemaker from promoting `node`, or NULL. */
const struct finding *change_find_blocker(const struct findings *findings, const char *node);

#endif
