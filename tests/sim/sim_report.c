// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints a failing schedule, followed by a minimal subset of its faults that fails the same way.
 * Also adds up and prints the losses of a campaign.
 */
#include "sim.h"

#include <inttypes.h>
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
    scenario_print(sim);
    printf("  %s violated, %s\n", sim->violation ? sim->violation : "nothing", sim->detail);
}

/* Reports a violation. `sim` must be in the state in which that seed's run left it. */
void report_violation(struct sim *sim, uint64_t seed, const struct sim_options *options)
{
    printf("seed %llu: %s violated, %s\n", (unsigned long long)seed, sim->violation, sim->detail);
    scenario_print(sim);
    minimize(sim, seed, options);
}

void totals_add(struct sim_totals *sum, const struct sim_totals *more)
{
    sum->promotions += more->promotions;
    sum->needed_operator += more->needed_operator;
    sum->interim_rings += more->interim_rings;
    sum->ended_waits += more->ended_waits;
    sum->reached_limit += more->reached_limit;
    for (int i = 0; i < DEFECTS; i++)
        sum->expected[i] += more->expected[i];
    for (int i = 0; i < MODES; i++) {
        sum->mode[i].schedules += more->mode[i].schedules;
        sum->mode[i].with_loss += more->mode[i].with_loss;
        sum->mode[i].acknowledged += more->mode[i].acknowledged;
        for (int j = 0; j < LOSS_CLASSES; j++) {
            sum->mode[i].lost[j].schedules += more->mode[i].lost[j].schedules;
            sum->mode[i].lost[j].writes += more->mode[i].lost[j].writes;
        }
    }
}

/* Prints the losses of each mode by class, and how often each defect in `expected` occurred. */
void report_losses(const struct sim_totals *totals, unsigned expected)
{
    static const char *const modes[MODES] = {"synchronous", "WAIT"};
    static const char *const classes[LOSS_CLASSES] = {"a copy still existed", "no copy was left",
                                                      "an operator forced it"};

    for (int i = 0; i < MODES; i++) {
        const struct sim_mode_totals *mode = &totals->mode[i];

        printf("%s: %" PRIu64 " writes acknowledged; losses in %" PRIu64 " of %" PRIu64
               " schedules\n",
               modes[i], mode->acknowledged, mode->with_loss, mode->schedules);
        for (int j = 0; j < LOSS_CLASSES; j++)
            printf("  %s: %" PRIu64 " writes in %" PRIu64 " schedules\n", classes[j],
                   mode->lost[j].writes, mode->lost[j].schedules);
    }
    printf("an operator was needed in %" PRIu64 " schedules\n", totals->needed_operator);
    for (int i = 0; i < DEFECTS; i++)
        if (expected >> i & 1)
            printf("expected failure %s: %" PRIu64 " schedules violate '%s'\n", defect_names[i],
                   totals->expected[i], defect_invariants[i]);
}
