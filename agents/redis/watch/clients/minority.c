// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sockets are looked up for each notification, which costs nothing while the node is healthy.
 */
#include "agents/redis/watch/clients/minority.h"

#include "config.h"
#include "lib/base/clock.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/vrrp.h"

void minority_notify(bool is_vetoed, int64_t *sent_ms)
{
    if (!is_vetoed || clock_ms() < *sent_ms + VRRP_MINORITY_REPEAT_MS)
        return;
    *sent_ms = clock_ms();
    relay_send_to(VRRP_RUN_DIRS "*/" VRRP_MINORITY_SOCKET, "\n", 1);
    relay_send_to(RHA_RUN_DIR "/sentinel/*/" VRRP_MINORITY_SOCKET, "\n", 1);
}
