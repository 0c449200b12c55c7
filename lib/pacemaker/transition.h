// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads a transition graph as `crm_simulate --save-graph` writes it. The graph lists every action
 * that the scheduler plans, with the actions that must finish first. Pacemaker has already resolved
 * groups, clones, resource sets, templates, rules and defaults in it, so none of them is
 * interpreted here. Resource ids are given without a clone number. No function does any I/O.
 */
#ifndef RHA_LIB_PACEMAKER_TRANSITION_H
#define RHA_LIB_PACEMAKER_TRANSITION_H

#include "lib/pacemaker/scheduler.h"
#include <libxml/tree.h>

/* Summarizes the recurring Promoted monitors of a resource that the graph starts, on any node. */
struct promoted_monitors transition_promoted_monitors(xmlDoc *graph, const char *resource);

/*
 * Returns NULL if the graph promotes the resource on that node, and orders no action of another
 * resource and no fencing before that promotion, directly or through other actions. Otherwise
 * returns a description of the obstacle for the log, which the caller frees.
 */
char *transition_promotion_obstacle(xmlDoc *graph, const char *resource, const char *node);

/*
 * Returns true if the graph promotes the resource on some node, fences no node, and does nothing to
 * other resources except monitor them.
 */
bool transition_only_moves_role(xmlDoc *graph, const char *resource);

#endif
