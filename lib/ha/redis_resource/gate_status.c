// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The line has the state, the numbers, a colon and the problem. A later release may add numbers
 * before the colon.
 */
#include "lib/ha/redis_resource/gate_status.h"

#include "lib/base/util.h"
#include <inttypes.h>
#include <string.h>

const char *const gate_state_names[] = {
    [GATE_OFF] = "off",         [GATE_REFUSED] = "refused", [GATE_STARTING] = "starting",
    [GATE_FAILED] = "failed",   [GATE_STANDBY] = "standby", [GATE_OPEN] = "open",
    [GATE_STALLED] = "stalled",
};

char *gate_status_write(const struct gate_status *status)
{
    return xasprintf("%s %d %" PRIu32 " %" PRIu32 " %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64
                     " %" PRIu64 " %" PRIu64 " %d %" PRIu64 " %" PRIu64 " %" PRIu64 " :%.*s",
                     gate_state_names[status->state], status->port, status->required,
                     status->linked, status->clients, status->oldest_held_us, status->holds,
                     status->held_us, status->unanswered, status->age_ms, status->misses_primary,
                     status->ended, status->released_epoch, status->released_offset,
                     (int)strcspn(status->problem, "\n"), status->problem);
}

bool gate_status_read(const char *line, struct gate_status *status)
{
    const char *problem = strchr(line, ':');
    struct gate_status parsed = {0};
    char state[16];
    int misses_primary = 0;
    int fields = sscanf(line,
                        "%15s %5d %" SCNu32 " %" SCNu32 " %" SCNu32 " %" SCNu64 " %" SCNu64
                        " %" SCNu64 " %" SCNu64 " %" SCNu64 " %1d %" SCNu64 " %" SCNu64 " %" SCNu64,
                        state, &parsed.port, &parsed.required, &parsed.linked, &parsed.clients,
                        &parsed.oldest_held_us, &parsed.holds, &parsed.held_us, &parsed.unanswered,
                        &parsed.age_ms, &misses_primary, &parsed.ended, &parsed.released_epoch,
                        &parsed.released_offset);

    if (fields != 14 || !problem)
        return false;
    while (parsed.state < GATE_STATES && !str_eq(state, gate_state_names[parsed.state]))
        parsed.state++;
    if (parsed.state == GATE_STATES)
        return false;

    /* The text reaches root's terminal, so it ends at the first unprintable character. */
    (void)sscanf(problem, ":%159[ -~]", parsed.problem);
    parsed.misses_primary = misses_primary;
    *status = parsed;
    return true;
}
