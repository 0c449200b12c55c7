// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Macros that every module may need.
 */
#ifndef RHA_LIB_BASE_MACROS_H
#define RHA_LIB_BASE_MACROS_H

#define ARRAY_SIZE(a)     (sizeof(a) / sizeof((a)[0]))
#define PRINTF(fmt, args) __attribute__((format(printf, fmt, args)))

/* The build clears all local variables. This exempts a large read buffer on a hot path. */
#define UNINITIALIZED __attribute__((uninitialized))

#endif
