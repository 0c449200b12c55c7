// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Progress lines are frequent during a step's first minute, and less frequent after it.
 */
#include "lib/ha/text/progress.h"

#include "lib/ha/text/format.h"

constexpr int EARLY_INTERVAL_MS = 2000;
constexpr int LATE_INTERVAL_MS = 15000;
constexpr int EARLY_MS = 60000;

struct progress progress_begin(const char *step)
{
    int64_t now = clock_ms();

    printf("%s ...\n", step);
    fflush(stdout);
    return (struct progress){.begun_ms = now, .next_ms = now + EARLY_INTERVAL_MS};
}

void progress_update(struct progress *progress, int64_t done, int64_t total)
{
    int64_t now = clock_ms(), elapsed = now - progress->begun_ms;
    const char *time;

    if (now < progress->next_ms)
        return;
    progress->next_ms = now + (elapsed < EARLY_MS ? EARLY_INTERVAL_MS : LATE_INTERVAL_MS);
    time = format_duration((uint64_t)elapsed);
    if (done < 0)
        printf("  still in progress after %s\n", time);
    else if (total <= 0)
        printf("  %s after %s\n", format_bytes(done), time);
    else
        printf("  %s of %s (%d %%) after %s\n", format_bytes(done), format_bytes(total),
               (int)(100 * done / total), time);
    fflush(stdout);
}
