// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports the progress of a long step on standard output. A terminal gets a bar, which the next
 * output replaces. Anything else gets a line every few seconds.
 */
#ifndef RHA_LIB_HA_TEXT_PROGRESS_H
#define RHA_LIB_HA_TEXT_PROGRESS_H

#include <stdint.h>

struct progress {
    int64_t begun_ms, next_ms;
    int64_t first_ms, first_done; /* The rate is measured from this update. */
};

/* Prints the name of the step. */
struct progress progress_begin(const char *step);
/* Begins a step that the caller has announced, or that is usually too short to mention. */
struct progress progress_start(void);

/*
 * Prints the progress if that is due, so a short step prints none. Call this at least once a
 * second. `done` and `total` are bytes, and each is -1 if it is unknown.
 */
void progress_update(struct progress *progress, int64_t done, int64_t total);

#endif
