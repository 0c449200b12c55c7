// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A library for /etc/ld.so.preload that adds SKEW_S to time(), because namespaces share the wall
 * clock. Programs that are running already keep the right time.
 */
#include <time.h>

time_t time(time_t *result)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    if (result)
        *result = now.tv_sec + SKEW_S;
    return now.tv_sec + SKEW_S;
}
