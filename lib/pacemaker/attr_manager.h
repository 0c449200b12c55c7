// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Transient node attributes of this node for companions: over an open connection to Pacemaker's
 * attribute manager, in a fraction of what a program costs. It holds what is wanted, writes what
 * changed, and after a restart of the attribute manager writes all of it again. Where that
 * connection does not work, it runs attrd_updater on a thread instead.
 *
 * Works for root and group haclient only, and not on a Pacemaker Remote node's own.
 */
#ifndef RHA_LIB_PACEMAKER_ATTR_MANAGER_H
#define RHA_LIB_PACEMAKER_ATTR_MANAGER_H

#include "lib/loop/loop.h"

struct attr_manager;

/* On the loop. */
struct attr_manager_events {
    /*
     * Reports once that the connection does not work: -ETIMEDOUT if attrd does not respond, -EIO if
     * it refused a request, or another negative errno value. attrd_updater is used meanwhile.
     */
    void (*down)(void *data, int rc);
    /*
     * 0: the attribute manager took this value in. The others see it a moment later, the scheduler
     * after that. -EREMOTEIO: attrd_updater refused it too. A value that was replaced in the
     * meantime is not reported.
     */
    void (*written)(void *data, const char *name, const char *value, int rc);
};

/* Begins to connect, and goes on as long as the program runs. Nothing is called before this
 * returns. */
struct attr_manager *attr_manager_open(struct loop *loop, const struct attr_manager_events *events,
                                       void *data);
/*
 * From now on the attribute has this value; NULL: it does not exist. Written as soon as there is a
 * connection, and only if it differs from what was wanted before. Never blocks. `value` has neither
 * "++" nor "+=", which the attribute manager would take for a sum.
 *
 * The attribute manager waits for `gather_ms` after a change of the attribute on whatever node
 * before it writes them into the CIB, all at once ("dampening"): what several nodes set for one
 * reason then makes Pacemaker reckon once, not once for each. Whoever asks the attribute manager
 * has the value at once.
 */
void attr_manager_set(struct attr_manager *manager, const char *name, const char *value,
                      unsigned gather_ms);
/*
 * Writes everything that is wanted once more, and has the attribute manager write all that it knows
 * into the CIB. To be called some time after a node came (back) into the ring: seen with Pacemaker
 * 2.1.5, the controller of a node that was cut off has the CIB delete the attributes of all the
 * others, by a request that it made while alone and that is carried out everywhere after the heal;
 * the attribute manager takes them for written, and the same value set again changes nothing.
 */
void attr_manager_repeat(struct attr_manager *manager);

/* Calls `back` on the loop when this node's controller takes connections again. With its end the
 * other nodes have deleted this node's attributes from the CIB. */
void controller_open(struct loop *loop, void (*back)(void *data), void *data);

#endif
