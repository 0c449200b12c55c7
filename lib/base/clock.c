// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Deadlines use CLOCK_MONOTONIC, which does not jump when the system time is set and is the same
 * for all processes until the next reboot.
 */
#include "lib/base/clock.h"

#include <errno.h>
#include <stdckdint.h>
#include <time.h>

int64_t clock_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int64_t clock_ms(void)
{
    return clock_us() / 1000;
}

struct deadline deadline_in(int64_t ms)
{
    int64_t at_ms;

    if (ckd_add(&at_ms, clock_ms(), ms))
        at_ms = ms < 0 ? INT64_MIN : INT64_MAX;
    return (struct deadline){.at_ms = at_ms};
}

struct deadline deadline_min(struct deadline a, struct deadline b)
{
    return a.at_ms <= b.at_ms ? a : b;
}

int64_t deadline_left_ms(struct deadline deadline)
{
    int64_t now = clock_ms();

    return deadline.at_ms > now ? deadline.at_ms - now : 0;
}

bool deadline_passed(struct deadline deadline)
{
    return deadline_left_ms(deadline) == 0;
}

bool deadline_sleep(struct deadline deadline, int64_t ms)
{
    struct deadline end = deadline_min(deadline, deadline_in(ms));
    struct timespec until = {
        .tv_sec = end.at_ms / 1000,
        .tv_nsec = end.at_ms % 1000 * 1000000,
    };

    /*
     * The wake-up time is absolute, so that an interruption by a signal does not extend the sleep.
     */
    if (!deadline_passed(end))
        while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, nullptr) == EINTR)
            ;
    return !deadline_passed(deadline);
}

void rate_limit_record(struct rate_limit *limit)
{
    limit->event_ms[limit->events++ % RATE_LIMIT_MAX] = clock_ms();
}

bool rate_limit_reached(const struct rate_limit *limit, size_t count, int64_t window_ms)
{
    if (limit->events < count)
        return false;
    return clock_ms() < limit->event_ms[(limit->events - count) % RATE_LIMIT_MAX] + window_ms;
}
