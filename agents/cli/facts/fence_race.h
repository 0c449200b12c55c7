// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * When the two nodes of a cluster are partitioned, each fences the other. Pacemaker delays the
 * fencing of the node whose resources have the higher sum of priorities by priority-fencing-delay.
 * A promoted instance counts one more than its priority, unless that is 0.
 */
#ifndef RHA_CLI_FACTS_FENCE_RACE_H
#define RHA_CLI_FACTS_FENCE_RACE_H

#include <stdint.h>

/* The head start that we give the primary, in seconds. Many fence devices need 10 to 20 s. */
#define FENCE_RACE_HEAD_START_S 20

/* The settings that decide the race. */
struct fence_race {
    bool has_priority;      /* The Redis resource has a positive priority. */
    const char *rival;      /* A resource whose priority may count for the replica, or NULL. */
    bool has_delay;         /* priority-fencing-delay is set, possibly to 0. */
    int64_t delay_s;        /* Its value. */
    int64_t device_delay_s; /* The longest delay that a fence device may add to either side. */
};

/* Returns the value that priority-fencing-delay should have, in seconds. */
static inline int64_t fence_race_suggested_delay_s(const struct fence_race *race)
{
    return FENCE_RACE_HEAD_START_S + 2 * race->device_delay_s;
}

#endif
