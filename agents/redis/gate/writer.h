// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes the watermarks that the recorder asks for. A thread waits for the disk, so that the event
 * loop does not.
 */
#ifndef RHA_REDIS_GATE_WRITER_H
#define RHA_REDIS_GATE_WRITER_H

#include "agents/redis/gate/core/recorder.h"
#include "lib/ha/redis_resource/messages/gate_settings.h"
#include "lib/ha/redis_resource/messages/gate_status.h"
#include <event2/event.h>

struct gate_writer;

/*
 * `fd` is the watermark file. Without a valid one, the first write fails. The arguments must
 * outlive the writer. Closing it waits for a write that is in progress.
 */
struct gate_writer *gate_writer_open(struct event_base *base, const struct barrier_orders *orders,
                                     int fd);
void gate_writer_close(struct gate_writer *writer);

/* Applies the settings that say where the AOF and the server's process are. */
void gate_writer_configure(struct gate_writer *writer, const struct gate_settings *settings);

/* Asks for a watermark at `offset`, in the epoch of the orders. */
void gate_writer_request(struct gate_writer *writer, int64_t offset);
/* Likewise, but the offset is from a reply of the local server, which is not asked again. */
void gate_writer_request_known(struct gate_writer *writer, int64_t offset);

/* Returns true if the local server must be queried. */
bool gate_writer_needs_position(const struct gate_writer *writer);
/* Records its reply to a query that was sent at `asked_us`, or the lack of one. */
void gate_writer_on_position(struct gate_writer *writer, const struct barrier_position *position,
                             int64_t asked_us);

/* Begins a write if one is due. Returns 0, or the -errno of a write or sync that has ever failed.
 */
[[nodiscard]] int gate_writer_update(struct gate_writer *writer);

/* Returns true while a query or a write is outstanding that may raise the confirmed offset. */
bool gate_writer_is_busy(const struct gate_writer *writer);

/* Returns the result of recorder_confirm(). */
int64_t gate_writer_confirm(const struct gate_writer *writer);

/* Sets the fields of *status that are about watermarks and syncs. */
void gate_writer_describe(const struct gate_writer *writer, struct gate_status *status);

#endif
