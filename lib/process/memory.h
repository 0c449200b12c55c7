// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines how much memory a child process could use.
 */
#ifndef RHA_LIB_PROCESS_MEMORY_H
#define RHA_LIB_PROCESS_MEMORY_H

#include <stdint.h>

/*
 * Returns the bytes that can be allocated without swapping and without reaching the limit of one
 * of this process's control groups, or -1 if that is unknown.
 */
int64_t memory_available(void);

#endif
