// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lets a helper daemon maintain the local node's transient attributes. It uses a persistent
 * connection to Pacemaker's attribute manager (attrd), which is much cheaper than running a
 * program. It stores the desired values, writes those that change, and rewrites all of them after
 * attrd restarts. If the connection does not work, it runs attrd_updater on a thread instead.
 *
 * This requires root or the haclient group, and does not work on a Pacemaker Remote node.
 */
#ifndef RHA_LIB_PACEMAKER_ATTR_MANAGER_H
#define RHA_LIB_PACEMAKER_ATTR_MANAGER_H

#include "lib/base/strlist.h"
#include "lib/loop/loop.h"

struct attr_manager;

/* These run on the loop. */
struct attr_manager_events {
    /*
     * Reports once that the connection does not work: -ETIMEDOUT if attrd does not respond, -EIO if
     * it refused or ignored a request, or another negative errno value. attrd_updater is used
     * meanwhile.
     */
    void (*down)(void *data, int rc);
    /*
     * Reports the result of a write. `rc` is 0 if attrd accepted the value; other nodes and then
     * the scheduler see it shortly afterwards. It is -EREMOTEIO if attrd_updater was refused too. A
     * value that has been replaced in the meantime is not reported.
     */
    void (*written)(void *data, const char *name, const char *value, int rc);
};

/*
 * Starts connecting. The manager lives until the process exits. No callback runs before this
 * function returns.
 */
struct attr_manager *attr_manager_open(struct loop *loop, const struct attr_manager_events *events,
                                       void *data);
/*
 * Sets the desired value of an attribute, or deletes it if `value` is NULL. This never blocks. A
 * changed value is written as soon as possible. It must not contain "++" or "+=", which attrd
 * treats as an increment.
 *
 * After a change on any node, attrd waits for `dampening_ms` and then writes the values of all
 * nodes to the CIB at once. Related changes on several nodes thus cause a single scheduler run. A
 * direct query to attrd returns the new value immediately.
 */
void attr_manager_set(struct attr_manager *manager, const char *name, const char *value,
                      unsigned dampening_ms);
/*
 * Returns true if `in_cib`, a list of NAME=VALUE, has the desired values. A value that was set very
 * recently is assumed to be on its way.
 */
bool attr_manager_agrees(const struct attr_manager *manager, const struct strlist *in_cib);
/* Has attrd's elected writer write the values that do not agree. */
void attr_manager_correct(struct attr_manager *manager, const struct strlist *in_cib);
/*
 * Makes the local attrd write the attributes of all nodes and programs to the CIB.
 *
 * Call this only if the CIB is known to have lost some. The local attrd writes beside the elected
 * writer, so if a value changes on any node at that moment, the older one can reach the CIB last.
 */
void attr_manager_refresh(struct attr_manager *manager);

/*
 * Calls `on_restart` on the loop whenever the local controller accepts connections again. When it
 * exited, the other nodes deleted this node's attributes from the CIB.
 */
void controller_open(struct loop *loop, void (*on_restart)(void *data), void *data);

#endif
