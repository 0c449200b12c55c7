// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The flight recorder: a ring buffer of text in libqb's blackbox format, and its dumps. A process
 * has only one. No function waits for a disk, and a failure is only logged.
 */
#ifndef RHA_REDIS_WATCH_BLACKBOX_BLACKBOX_H
#define RHA_REDIS_WATCH_BLACKBOX_BLACKBOX_H

#include "lib/loop/loop.h"
#include "lib/ocf/ocf.h"

/*
 * Starts recording the log of this thread, and dumps the buffer at a crash and on SIGTRAP. This
 * must precede the creation of any thread. `context` must live until the process exits.
 */
struct blackbox *blackbox_open(struct loop *loop, const struct ocf_context *context);

/* Adds an entry, which is cut at about 400 bytes. Only the loop may call this. Never pass a secret.
 */
void blackbox_record(const char *format, ...) PRINTF(1, 2);

/* Dumps what has been recorded so far as the record of a failover. */
void blackbox_dump_failover(struct blackbox *blackbox);

#endif
