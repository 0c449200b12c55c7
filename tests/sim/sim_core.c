// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Random numbers, the action hash, tracing and the recording of violations.
 */
#include "sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *const defect_names[DEFECTS] = {
    [DEFECT_UNREPORTED_WRITES] = "stalled-ring",
    [DEFECT_PARTIAL_REMOVAL] = "partial-removal",
};
const char *const defect_invariants[DEFECTS] = {
    [DEFECT_UNREPORTED_WRITES] = "newest data wins in a stalled ring",
    [DEFECT_PARTIAL_REMOVAL] = "removal restores a majority",
};

/* Returns the next number of the splitmix64 generator. */
uint64_t sim_random(struct sim *sim)
{
    uint64_t z = sim->random += 0x9e3779b97f4a7c15ULL;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ULL;
    z = (z ^ z >> 27) * 0x94d049bb133111ebULL;
    return z ^ z >> 31;
}

uint64_t sim_below(struct sim *sim, uint64_t limit)
{
    return limit ? sim_random(sim) % limit : 0;
}

bool sim_chance(struct sim *sim, unsigned percent)
{
    return sim_below(sim, 100) < percent;
}

uint64_t sim_delay(struct sim *sim, uint64_t low, uint64_t high)
{
    return low + sim_below(sim, high - low + 1);
}

/* Returns the index of the name that equals the first `length` bytes of `text`, or -1. */
int sim_find_name(const char *text, size_t length, const char *const *names, int count)
{
    for (int i = 0; i < count; i++)
        if (strlen(names[i]) == length && strncmp(names[i], text, length) == 0)
            return i;
    return -1;
}

/* Adds an action and its time to the hash by which two builds are compared. */
void sim_hash_action(struct sim *sim, int node, uint64_t kind, uint64_t number)
{
    uint64_t words[] = {sim->now, (uint64_t)node, kind, number};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        sim->action_hash = (sim->action_hash ^ words[i]) * 0x9e3779b97f4a7c15ULL;
        sim->action_hash ^= sim->action_hash >> 32;
    }
}

/* Prints a line with the simulated time if tracing is on. `node` is -1 for the cluster. */
void sim_trace(struct sim *sim, int node, const char *format, ...)
{
    va_list arguments;

    if (!sim->options.trace)
        return;
    printf("%10.3f ", (double)sim->now / 1e6);
    if (node >= 0)
        printf("n%d ", node + 1);
    else
        printf("   ");
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
}

/* Counts the violation and returns true if it is that of a defect which --expect names. */
static bool count_if_expected(struct sim *sim, const char *invariant)
{
    int defect = sim_find_name(invariant, strlen(invariant), defect_invariants, DEFECTS);

    if (defect < 0 || !(sim->options.expected >> defect & 1))
        return false;
    sim->totals.expected[defect] = 1;
    return true;
}

/* Records an invariant violation. Only the first counts, since others may be its consequence. */
void sim_violation(struct sim *sim, const char *invariant, const char *format, ...)
{
    va_list arguments;

    if (sim->options.checks_only_proofs && strcmp(invariant, PROOF_INVARIANT) != 0)
        return;
    if (limit_replaces(sim, invariant) || count_if_expected(sim, invariant) || sim->violation)
        return;
    sim->violation = invariant;
    int length = snprintf(sim->detail, sizeof(sim->detail), "at %.3f s: ", (double)sim->now / 1e6);
    va_start(arguments, format);
    vsnprintf(sim->detail + length, sizeof(sim->detail) - (size_t)length, format, arguments);
    va_end(arguments);
    sim_trace(sim, -1, "VIOLATION %s: %s", invariant, sim->detail);
}
