// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Converts Corosync's ring IDs and error codes.
 */
#ifndef RHA_LIB_COROSYNC_PRIVATE_H
#define RHA_LIB_COROSYNC_PRIVATE_H

#include <corosync/corotypes.h>
#include <errno.h>
#include <stdint.h>

/*
 * Combines a ring ID into one number. A ring is the membership between two configuration changes.
 * Both sides of a network partition can have the same sequence number, but never the same
 * representative as well. The result is unique while `seq` is below 2^32. Corosync adds 4 per
 * change, so that outlasts the hardware.
 */
static inline uint64_t ring_number(uint32_t representative, uint64_t seq)
{
    return seq << 32 | representative;
}

[[nodiscard]] static inline int corosync_error(cs_error_t error)
{
    switch (error) {
    case CS_OK:
        return 0;
    case CS_ERR_TRY_AGAIN:
        return -EAGAIN;
    case CS_ERR_TIMEOUT:
        return -ETIMEDOUT;
    case CS_ERR_ACCESS:
    case CS_ERR_SECURITY:
        return -EACCES;
    case CS_ERR_NO_MEMORY:
    case CS_ERR_NO_RESOURCES:
        return -ENOMEM;
    case CS_ERR_NOT_EXIST:
        return -ENOENT;
    case CS_ERR_LIBRARY:
    case CS_ERR_BAD_HANDLE:
        return -ENOTCONN;
    default: /* The caller cannot act on any other error, including those added later. */
        return -EIO;
    }
}

#endif
