// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Notices that the writer's commands have no effect, as with a release of HAProxy that has changed
 * its runtime API. The agent's monitor then returns OCF_DEGRADED with the reason.
 */
#ifndef RHA_HAPROXY_WATCH_OBEDIENCE_H
#define RHA_HAPROXY_WATCH_OBEDIENCE_H

#include "agents/haproxy/server/stats.h"
#include "lib/base/strlist.h"

/* All zero is the initial state. The members are private. */
struct obedience {
    struct strlist occupied; /* Each BACKEND/SERVER that has not been seen without its clients. */
    bool has_stayed;         /* One of them still had clients in the latest statistics. */
    int64_t failing_ms;      /* Since when each pass has had a problem, or 0. */
    bool is_reported;
};

/* Records that the clients of each BACKEND/SERVER have been disconnected. */
void obedience_expect_empty(struct obedience *obedience, const struct strlist *servers);

/* Forgets the servers that have no sessions any more, or may have new ones because they are up. */
void obedience_observe(struct obedience *obedience, const struct haproxy_stat *stat);

/*
 * Ends a pass with the result `rc`, and maintains `disobeyed` in haproxy_diagnostics.h. `ignored`
 * is a command that has had no effect, or NULL.
 */
void obedience_report(struct obedience *obedience, const char *run_dir, int rc,
                      const char *ignored);

#endif
