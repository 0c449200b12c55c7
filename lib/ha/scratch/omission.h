// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Recognizes a valid RDB file that is only a part of a dataset. Redis would load it without a word.
 */
#ifndef RHA_LIB_HA_SCRATCH_OMISSION_H
#define RHA_LIB_HA_SCRATCH_OMISSION_H

#include "lib/ha/scratch/dump.h"

/*
 * These return why loading a file that no manifest lists would or might omit data, or NULL. The
 * text need not be freed. `fd` is the file or a copy, which `summary` describes.
 */
const char *omission_find_in_name(const char *path);
const char *omission_find(int fd, const struct rdb_summary *summary);

#endif
