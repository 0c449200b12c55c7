// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The CIB is read frequently after an event that puts attributes at risk. It is also read in
 * between, to learn which attributes exist, and because such an event can go unnoticed.
 *
 * This daemon's own values are corrected by attrd's elected writer, which keeps them in order. The
 * attributes of other programs can only be restored by a refresh, which can overwrite a score that
 * changes at the same moment. A refresh therefore requires a proven loss, and waits while the role
 * is moving.
 *
 * A node that has rejected the DC's copy of the CIB at its join lacks the other nodes' history. It
 * accepts a copy again after any change of the configuration. See docs/dev/pacemaker.md.
 */
#include "agents/redis/watch/pacemaker/attribute_repair.h"

#include "agents/redis/watch/core/stall.h"
#include "agents/redis/watch/pacemaker/markers.h"
#include "lib/base/log.h"
#include "lib/ha/resource/repair.h"
#include "lib/pacemaker/attr_readback.h"
#include "lib/pacemaker/cib.h"
#include <string.h>

/* Pacemaker deletes attributes for up to 2 s after a membership change. */
constexpr int AT_RISK_MS = 10000;
constexpr int AT_RISK_INTERVAL_MS = 500;
constexpr int QUIET_INTERVAL_MS = 10000;
constexpr int SHARED_REFRESH_MS = 400;
constexpr int JOIN_MS = 15000; /* A join or a refresh replaces the history within this time. */
constexpr int TOUCH_MS = 2000;

struct attribute_repair {
    struct watch *watch;
    struct attr_manager *manager;
    struct loop_timer *timer;
    struct worker *worker;
    struct deadline at_risk; /* The CIB is read frequently until this time. */
    bool has_loss;           /* The previous read found a lost attribute. */
    struct repair attempts;
    struct attr_readback readback; /* This belongs to the thread while it runs. */
    bool lacks_history;            /* So does this. */
    struct deadline next_touch;
    bool has_touched; /* Once is enough, because a node that runs nothing may have no history. */
};

/* A refresh writes every attribute of the cluster, so one serves all resources of this node. */
static void refresh(const struct attribute_repair *repair)
{
    const struct ocf_context *context = &repair->watch->context;

    if (protocol_role_is_moving(repair->watch->protocol))
        return;
    if (marker_is_set_by_another(context, MARKER_FAILOVER, SHARED_REFRESH_MS) ||
        marker_is_set_by_another(context, MARKER_REFRESH, SHARED_REFRESH_MS))
        return;
    marker_set(context, MARKER_REFRESH);
    attr_manager_refresh(repair->manager);
}

/* Returns true if the attributes should be written now. In a stalled ring, no write arrives. */
static bool is_write_due(struct attribute_repair *repair)
{
    const struct watch *watch = repair->watch;
    const struct attr_readback *readback = &repair->readback;

    if (!readback->lost && attr_manager_agrees(repair->manager, &readback->values)) {
        repair_not_needed(&repair->attempts, &watch->context, REPAIR_ATTRIBUTES);
        return false;
    }
    return !stall_is_in_progress(watch->protocol) &&
           repair_try(&repair->attempts, &watch->context, REPAIR_ATTRIBUTES);
}

static void apply_readback(struct attribute_repair *repair)
{
    const char *lost = repair->readback.lost;

    if (lost && !repair->has_loss) {
        log_notice("the CIB has lost the attribute %s; restoring this node's attributes", lost);
        repair->at_risk = deadline_in(AT_RISK_MS);
    }
    repair->has_loss = lost != nullptr;
    if (!is_write_due(repair))
        return;
    if (lost)
        refresh(repair);
    attr_manager_correct(repair->manager, &repair->readback.values);
}

static int read_run(void *data)
{
    struct attribute_repair *repair = data;

    repair->lacks_history = cib_lacks_history();
    return attr_readback_update(&repair->readback);
}

static void schedule_read(struct attribute_repair *repair)
{
    loop_timer_start(repair->timer,
                     deadline_passed(repair->at_risk) ? QUIET_INTERVAL_MS : AT_RISK_INTERVAL_MS);
}

static int touch_run(void *data)
{
    return cib_touch(deadline_in(TOUCH_MS));
}

static void touch_done(void *data, int rc)
{
    struct attribute_repair *repair = data;

    if (rc)
        log_warning("could not set last-lrm-refresh: %s", strerror(-rc));
    repair->has_touched = !rc;
    repair->next_touch = deadline_in(JOIN_MS);
    schedule_read(repair);
}

/* A write without quorum could make an outdated CIB win against that of the majority. */
static void repair_history(struct attribute_repair *repair)
{
    const struct protocol *p = repair->watch->protocol;
    bool may_write = protocol_quorate(p) && !stall_is_in_progress(p) && !protocol_role_is_moving(p);

    if (!repair->lacks_history)
        repair->has_touched = false;
    if (!repair->lacks_history || !may_write)
        repair->next_touch = deadline_in(JOIN_MS);
    if (repair->has_touched || !deadline_passed(repair->next_touch))
        return;
    log_notice(
        "the local CIB lacks a node's history; setting last-lrm-refresh to resynchronize it");
    (void)worker_start(repair->worker, touch_run, touch_done);
}

static void read_done(void *data, int rc)
{
    struct attribute_repair *repair = data;

    if (!rc)
        apply_readback(repair);
    repair_history(repair);
    schedule_read(repair);
}

static void on_timer(void *data)
{
    struct attribute_repair *repair = data;

    (void)worker_start(repair->worker, read_run, read_done);
}

void attribute_repair_expect_loss(struct attribute_repair *repair)
{
    repair->attempts = (struct repair){}; /* This loss would have a new cause. */
    repair->at_risk = deadline_in(AT_RISK_MS);
    loop_timer_start(repair->timer, AT_RISK_INTERVAL_MS);
}

static void on_controller_reconnected(void *repair)
{
    log_info("reconnected to the Pacemaker controller");
    attribute_repair_expect_loss(repair);
}

struct attribute_repair *attribute_repair_open(struct watch *watch, struct attr_manager *manager)
{
    struct attribute_repair *repair = xcalloc(1, sizeof(*repair));

    repair->watch = watch;
    repair->manager = manager;
    repair->readback.node = watch->context.node;
    repair->next_touch = deadline_in(JOIN_MS);
    repair->timer = loop_timer_new(watch->loop, on_timer, repair);
    repair->worker = worker_new(watch->loop, repair);
    controller_open(watch->loop, on_controller_reconnected, repair);
    loop_timer_start(repair->timer, AT_RISK_INTERVAL_MS);
    return repair;
}
