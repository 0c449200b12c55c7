// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Stores a short string crash-safely. An update needs a single sync and no free disk space, because
 * the file contains two copies and the older one is overwritten in place. A copy that was torn by a
 * power failure is ignored, so a reader gets either the new or the previous contents.
 */
#ifndef RHA_LIB_BASE_DUAL_FILE_H
#define RHA_LIB_BASE_DUAL_FILE_H

#include <sys/types.h>

#define DUAL_FILE_TEXT_MAX 8000 /* In bytes. */

/*
 * Stores `text`, creating the file if necessary. Concurrent writers are not supported. Returns 0 on
 * success, -EFBIG if the text exceeds DUAL_FILE_TEXT_MAX, or another negative errno value.
 */
[[nodiscard]] int dual_file_write(const char *path, const char *text, mode_t mode);
/*
 * Reads the newest intact copy into *text, which the caller frees. A file that is not in the dual
 * format is returned verbatim. Returns 0 on success, -EBADMSG if both copies are corrupt, -EFBIG if
 * the file is too large, or another negative errno value.
 */
[[nodiscard]] int dual_file_read(const char *path, char **text);

#endif
