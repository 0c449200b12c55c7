// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The command line of the simulation. A campaign runs schedules until an invariant is violated, and
 * then prints a minimized version of that schedule.
 */
#include "sim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const mix_names[MIXES] = {"usual",   "single", "dense", "delays",
                                             "partial", "double", "outage"};

static const char *const profile_names[PROFILES] = {"asynchronous", "synchronous", "durable"};

/* Returns the mask for a comma-separated list of names, or 0 if one is not among `known`. */
static uint64_t parse_names(const char *names, const char *const *known, int count)
{
    uint64_t found = 0;

    for (size_t length; *names; names += length + (names[length] == ',')) {
        length = strcspn(names, ",");
        int index = sim_find_name(names, length, known, count);
        if (index < 0)
            return 0;
        found |= 1ULL << index;
    }
    return found;
}

static int usage(void)
{
    fputs("usage: sim --seeds FROM-TO [--jobs N] [--keep-going] [--hashes] [OPTION...]\n"
          "       sim --schedule SEED [OPTION...]\n"
          "options: --nodes 1-7|any [--voters N] [--proxies N],\n"
          "         --mix usual|single|dense|delays|partial|double|outage,\n"
          "         --mode asynchronous|synchronous|durable, --standby, --only-proofs,\n"
          "         --aim FAULT,..., --expect DEFECT,..., --scenario FILE\n",
          stderr);
    return 2;
}

/* Parses a range of the form FROM-TO. */
static bool parse_seeds(const char *text, struct sim_campaign *campaign)
{
    unsigned long long from, to;
    int end = -1;

    if (sscanf(text, "%llu-%llu%n", &from, &to, &end) == 2 && end >= 0 && !text[end]) {
        campaign->from = from;
        campaign->to = to;
        return from <= to;
    }
    return false;
}

static bool parse_number(const char *text, uint64_t *number)
{
    char *end;

    *number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end;
}

/* Parses the value of --jobs. Prints an error and returns false if it is invalid. */
static bool parse_jobs(const char *text, struct sim_campaign *campaign)
{
    uint64_t jobs;

    if (!parse_number(text, &jobs) || jobs < 1 || jobs > SIM_JOBS) {
        fprintf(stderr, "--jobs: '%s' is not a number from 1 to %d\n", text, SIM_JOBS);
        return false;
    }
    campaign->jobs = (int)jobs;
    return true;
}

/* Parses the value of --nodes. Returns false if it is invalid. */
static bool parse_nodes(const char *text, struct sim_options *options)
{
    if (strcmp(text, "any") == 0) {
        options->nodes = 0;
        return true;
    }
    options->nodes = text[0] - '0';
    return options->nodes >= 1 && options->nodes <= SIM_NODES && !text[1];
}

/* Parses the value of --voters or --proxies. Returns false unless a server remains. */
static bool parse_part(const char *text, const struct sim_options *options, int *count)
{
    *count = text[0] - '0';
    return *count >= 0 && options->voters + options->proxies < options->nodes && !text[1];
}

/* Runs one schedule and prints every step. */
static int run_schedule(uint64_t seed, const struct sim_options *options)
{
    static struct sim sim;

    sim_run(&sim, seed, options, nullptr, 0);
    if (sim.violation)
        report_violation(&sim, seed, options);
    return sim.violation ? 1 : 0;
}

/* Parses an option that has a value. Returns false if either is invalid. */
static bool parse_option(const char *name, const char *value, struct sim_campaign *campaign,
                         uint64_t *schedule)
{
    struct sim_options *options = &campaign->options;

    if (strcmp(name, "--seeds") == 0)
        return parse_seeds(value, campaign);
    if (strcmp(name, "--nodes") == 0)
        return parse_nodes(value, options);
    if (strcmp(name, "--voters") == 0)
        return parse_part(value, options, &options->voters);
    if (strcmp(name, "--proxies") == 0)
        return parse_part(value, options, &options->proxies);
    if (strcmp(name, "--jobs") == 0)
        return parse_jobs(value, campaign);
    if (strcmp(name, "--aim") == 0) {
        options->aim = parse_names(value, fault_names, FAULT_KINDS);
        return options->aim;
    }
    if (strcmp(name, "--expect") == 0) {
        options->expected = (unsigned)parse_names(value, defect_names, DEFECTS);
        return options->expected;
    }
    if (strcmp(name, "--scenario") == 0) {
        static struct sim_scenario scenario;

        options->scenario = &scenario;
        return scenario_load(value, &scenario);
    }
    if (strcmp(name, "--mix") == 0) {
        int mix = sim_find_name(value, strlen(value), mix_names, MIXES);

        options->mix = (enum sim_mix)mix;
        return mix >= 0;
    }
    if (strcmp(name, "--mode") == 0) {
        int profile = sim_find_name(value, strlen(value), profile_names, PROFILES);

        options->profile = (enum sim_profile)profile;
        return profile >= 0;
    }
    if (strcmp(name, "--schedule") != 0)
        return false;
    options->trace = true;
    return parse_number(value, schedule);
}

/* Runs a campaign, or traces a single schedule. */
int main(int argc, char **argv)
{
    struct sim_campaign campaign = {.from = 1, .to = 1000, .jobs = 1};
    uint64_t schedule = 0;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--keep-going") == 0)
            campaign.keep_going = true;
        else if (strcmp(argv[i], "--hashes") == 0)
            campaign.action_hash = true;
        else if (strcmp(argv[i], "--standby") == 0)
            campaign.options.standby = true;
        else if (strcmp(argv[i], "--only-proofs") == 0)
            campaign.options.checks_only_proofs = true;
        else if (i + 1 < argc && parse_option(argv[i], argv[i + 1], &campaign, &schedule))
            i++;
        else
            return usage();
    }
    return campaign.options.trace ? run_schedule(schedule, &campaign.options)
                                  : campaign_run(&campaign);
}
