// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps a primary from acknowledging writes, so that a backup of it stays complete. A thread renews
 * a short CLIENT PAUSE, which expires by itself within three seconds if this process is killed.
 */
#ifndef RHA_CLI_SUPPORT_WRITE_PAUSE_H
#define RHA_CLI_SUPPORT_WRITE_PAUSE_H

#include "lib/redis/client.h"

struct write_pause;

/*
 * Returns once writes are paused, or NULL if they could not be paused. The endpoint is copied, but
 * its strings must outlive the pause. Only redis-inspect talks to a server that `is_foreign`.
 */
struct write_pause *write_pause_open(const struct redis_endpoint *endpoint, bool is_foreign);

/* Returns true if writes are paused now and have been without a gap. */
bool write_pause_is_intact(const struct write_pause *pause);

/*
 * Stops renewing the pause and sets *pause to NULL, which it may be already. Returns true if the
 * server may have accepted writes since the pause began.
 */
bool write_pause_close(struct write_pause **pause);

#endif
