// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The watermark file of a node in synchronous mode. In a durable epoch, redis-gate syncs a
 * watermark before it confirms anything. That makes two statements (docs/dev/protocol.md):
 *
 *     No write beyond this position was acknowledged with my help.
 *     My AOF has this position, if it still has this extent.
 *
 * A tentative watermark is synced at the same time as the AOF. If it reaches the disk alone, it has
 * confirmed nothing, and the next start retracts it.
 *
 * Root creates the file, and the gate writes it through a descriptor. It contains only numbers.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_WATERMARK_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_WATERMARK_H

#include <stdint.h>

/* These are in the state directory. */
#define WATERMARK_FILE            "watermark"
#define WATERMARK_UNREADABLE_FILE "watermark.unreadable"

/* All fields are 0 if there is no watermark. */
struct watermark {
    uint64_t sequence; /* This counts the writes. */
    uint64_t epoch, offset;
    uint64_t aof_base; /* The sequence number of the AOF's base file, or 0 if it is unknown. */
    uint64_t aof_size; /* The bytes of all its files, up to the end of a command. */
    /* The number of those files, unless the server syncs each before it begins the next. */
    uint64_t aof_files;
    bool is_tentative;
    bool is_retraction; /* It has replaced a tentative one, and repeats the one before that. */
    /* The file is damaged or from a later release, so what the node has confirmed is unknown. */
    bool is_unreadable;
};

/* Opens the file for writing. Returns a descriptor that the caller closes, or -errno. */
[[nodiscard]] int watermark_open(const char *state_dir, bool may_create);

/* Renames an unreadable file, so that a gate can begin another. None may be running. */
void watermark_keep_unreadable(const char *state_dir);

/* These return the last watermark that was written completely. One half of the file may be torn. */
struct watermark watermark_read(int fd);
struct watermark watermark_load(const char *state_dir);

/* Returns the one that directly precedes `last`, or all zeros if the file no longer has it. */
struct watermark watermark_read_previous(int fd, const struct watermark *last);

/*
 * Writes and syncs a watermark, whose `sequence` must follow that of the last, or equal it in a
 * retraction. Returns 0, -ESTALE if the file has been deleted, or another -errno.
 */
[[nodiscard]] int watermark_write(int fd, const struct watermark *mark);

/*
 * Tells a running gate to confirm nothing more in the epochs up to `ended`, and then reads *mark.
 * A later watermark of those epochs thus confirms nothing. Returns 0 or -errno.
 */
[[nodiscard]] int watermark_end_epochs(int fd, uint64_t ended, struct watermark *mark);

/* Returns the value of `ended` that a gate sees, or 0 if the file cannot be read. */
uint64_t watermark_load_ended(const char *state_dir);

/*
 * Returns a pointer to the present value of `ended`, which can be read without waiting for the
 * disk, or NULL if `fd` is no watermark file. It is valid until the process exits.
 */
const _Atomic uint64_t *watermark_map_ended(int fd);

#endif
