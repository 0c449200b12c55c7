// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Bounds a repair that is repeated while its fault persists. Each attempt costs something, such as
 * a fork, a full sync or a run of the scheduler, and one that has not helped so far rarely will.
 *
 * A repair is failing once it has been tried three times and for a minute. The pause between its
 * attempts then grows from 15 s to 5 min, and `redis-ha` reports it. A fault that returns within a
 * minute of an attempt counts as the same one, so that holds for a repair that is undone too.
 */
#ifndef RHA_LIB_HA_RESOURCE_REPAIR_H
#define RHA_LIB_HA_RESOURCE_REPAIR_H

#include "lib/ocf/ocf.h"

/* Nodes exchange these numbers as the bits of a set, so new kinds go at the end. */
enum repair_kind {
    REPAIR_LAST_FAILURE,
    REPAIR_ATTRIBUTES,
    REPAIR_DATA_FILE,
    REPAIR_AOF_GAP,
    REPAIR_LINK,
    REPAIR_ERROR_TABLE,
    REPAIR_SENTINEL,
    REPAIR_HAPROXY_SERVERS,
    REPAIR_SET_ASIDE,
    REPAIR_KINDS
};

/* What each repair does, such as "restoring the node attributes in the CIB". */
extern const char *const repair_descriptions[REPAIR_KINDS];

/* The attempts at one fault. It begins zeroed. The times are those of clock_ms(). */
struct repair {
    uint32_t attempts;
    int64_t first_ms, last_ms;
    bool is_withdrawn; /* No report is left, not even that of an earlier process. */
};

/* Says that the fault is present. Returns true, and counts an attempt, if one may be made now. */
[[nodiscard]] bool repair_try(struct repair *repair, const struct ocf_context *context,
                              enum repair_kind kind);

/* Says that the fault is absent. The caller repeats this for as long as it is. */
void repair_not_needed(struct repair *repair, const struct ocf_context *context,
                       enum repair_kind kind);

/*
 * Returns the repairs that are failing on this node, with bit 1 << KIND for each. It covers the
 * resource of `context`, and every HAProxy and Sentinel.
 */
uint32_t repairs_failing(const struct ocf_context *context);

#endif
