// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The types of the loss check in sim_loss.c, and the totals that a campaign adds up.
 */
#ifndef RHA_SIM_LOSS_H
#define RHA_SIM_LOSS_H

#include <stdint.h>

struct sim;

#define PROOF_INVARIANT "proven promotion loses nothing"

/* How a client learns that its write is safe. One write can be acknowledged in both modes. */
enum sim_mode {
    MODE_GATE, /* redis-gate has released the reply */
    MODE_WAIT, /* WAIT has confirmed it on a majority of the servers */
    MODES
};

enum sim_loss_class {
    LOSS_COPY_EXISTED, /* A server had the write when another was promoted without it */
    LOSS_NO_COPY,      /* It was in no server's memory or files by then */
    LOSS_FORCED,       /* An operator promoted a server, or gave up those that had the write */
    LOSS_CLASSES
};

/* The known defects that random schedules find. Each has a scenario that shows it. */
enum sim_defect {
    DEFECT_UNREPORTED_WRITES,
    DEFECT_PARTIAL_REMOVAL,
    DEFECTS
};

extern const char *const defect_names[DEFECTS], *const defect_invariants[DEFECTS];

/* The documented limits that a scenario can assert (sim_limit.c). */
enum sim_limit {
    LIMIT_NONE,
    LIMIT_UNSEALED_REPLICA,
    LIMIT_RESUMED_PRIMARY,
    LIMITS
};

extern const char *const limit_names[LIMITS];
bool limit_replaces(struct sim *sim, const char *invariant);
void limit_check_loss(struct sim *sim, uint32_t number);

struct sim_acknowledgment {
    uint64_t at;        /* 0 if there was none */
    uint64_t copied_at; /* When the last replica confirmed the write */
    unsigned holders;   /* Mask of the primary and the replicas that confirmed the write */
};

struct sim_mode_totals {
    uint64_t schedules, with_loss; /* Schedules with enough servers for the mode */
    uint64_t acknowledged;         /* Writes */
    struct {
        uint64_t schedules, writes;
    } lost[LOSS_CLASSES];
};

/* The results of one schedule, or the sum of many. */
struct sim_totals {
    uint64_t promotions, interim_rings;
    uint64_t ended_waits; /* Promotions at the end of startup_wait */
    uint64_t
        needed_operator; /* Schedules that an operator had to resume after all faults had ended */
    struct sim_mode_totals mode[MODES];
    uint64_t reached_limit;     /* Schedules that have shown their scenario's limit */
    uint64_t expected[DEFECTS]; /* Schedules with an expected failure */
};

void loss_record_acknowledgment(struct sim *sim, enum sim_mode mode, uint32_t number,
                                unsigned holders, uint64_t copied_at);
bool loss_must_recover_alone(const struct sim *sim);
void loss_record_write_off(struct sim *sim, int node);
void loss_record_decision(struct sim *sim, int node);
void loss_record_promotion(struct sim *sim, int node, bool by_operator);
void loss_check(struct sim *sim, int primary);

#endif
