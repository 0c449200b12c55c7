// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints a failing schedule, followed by a minimal subset of its faults that fails the same way.
 */
#include "sim.h"

#include <stdio.h>
#include <string.h>

/* Returns true if the same invariant is violated without the dropped faults. */
static bool still_fails(struct sim *sim, uint64_t seed, const struct sim_options *options,
                        const struct sim_fault *faults, size_t count, const char *invariant)
{
    sim_run(sim, seed, options, faults, count);
    return sim->violation && strcmp(sim->violation, invariant) == 0;
}

/* Drops faults one at a time as long as the same invariant is violated. */
static void minimize(struct sim *sim, uint64_t seed, const struct sim_options *options)
{
    struct sim_options quiet = *options;
    struct sim_fault faults[SIM_FAULTS];
    size_t count = sim->fault_count;
    const char *invariant = sim->violation;
    bool again = true;

    quiet.trace = false;
    memcpy(faults, sim->drawn, sizeof(faults));
    while (again) {
        again = false;
        for (size_t i = 0; i < count; i++) {
            if (faults[i].dropped)
                continue;
            faults[i].dropped = true;
            faults[i].dropped = still_fails(sim, seed, &quiet, faults, count, invariant);
            again = again || faults[i].dropped;
        }
    }
    still_fails(sim, seed, options, faults, count, invariant);
    printf("minimized:\n");
    fault_print(sim);
    printf("  %s violated, %s\n", sim->violation ? sim->violation : "nothing", sim->detail);
}

/* Reports a violation. `sim` must be in the state in which that seed's run left it. */
void report_violation(struct sim *sim, uint64_t seed, const struct sim_options *options)
{
    printf("seed %llu: %s violated, %s\n", (unsigned long long)seed, sim->violation, sim->detail);
    fault_print(sim);
    minimize(sim, seed, options);
}
