// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A short text on disk that is replaced in a single sync, and without any free space: its file
 * holds two copies, and the older one is written over. A copy that was being written when the power
 * failed is passed over, so a reader gets the new text or the one before.
 */
#ifndef RHA_LIB_BASE_DUAL_FILE_H
#define RHA_LIB_BASE_DUAL_FILE_H

#include <sys/types.h>

#define DUAL_FILE_TEXT_MAX 8000 /* bytes */

/* One writer at a time. The first write makes the file. 0; -EFBIG: the text is too long; -errno. */
int dual_file_write(const char *path, const char *text, mode_t mode);
/* A file with any other text is read as it is. Caller frees *text. 0; -EBADMSG: neither copy is
 * whole; -EFBIG; -errno. */
int dual_file_read(const char *path, char **text);

#endif
