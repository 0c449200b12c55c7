// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Recognizes a valid RDB file that is only a part of a dataset. Redis would load it without a word.
 */
#ifndef RHA_LIB_HA_SCRATCH_OMISSION_H
#define RHA_LIB_HA_SCRATCH_OMISSION_H

#include "lib/ha/scratch/dump.h"

/*
 * Returns why loading a file would or might omit data, or NULL. The text need not be freed. `fd` is
 * the file or a copy, which `summary` describes, and `path` is the absolute path of the original.
 */
const char *omission_find(int fd, const char *path, const struct rdb_summary *summary);

#endif
