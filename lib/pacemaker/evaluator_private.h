// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Declarations shared by the files of redis-ha-cib, which turns the CIB into the document that
 * effective.h describes. They use only what is public in all of Pacemaker 2.1.5 to 3.0. The program
 * exits after one answer, and does not free its documents.
 */
#ifndef RHA_LIB_PACEMAKER_EVALUATOR_PRIVATE_H
#define RHA_LIB_PACEMAKER_EVALUATOR_PRIVATE_H

#include "lib/pacemaker/private.h"
#include <crm/crm.h>

#include <crm/common/xml.h>
#include <crm/pengine/complex.h>
#include <crm/pengine/rules.h>
#include <crm/pengine/status.h>

/*
 * Pacemaker has no numeric version macro, so the series is recognized by its constants. 215 stands
 * for 2.1.5 and 2.1.6, 217 for the rest of 2.1, and 300 for 3.0.
 */
#if !defined(PCMK_DEFAULT_ACTION_TIMEOUT_MS)
#define PACEMAKER_SERIES               215
#define PCMK_DEFAULT_ACTION_TIMEOUT_MS crm_get_msec(CRM_DEFAULT_OP_TIMEOUT_S)
typedef pe_node_t pcmk_node_t;
typedef pe_resource_t pcmk_resource_t;
#elif defined(CRM_DEFAULT_OP_TIMEOUT_S)
#define PACEMAKER_SERIES 217
#else
#define PACEMAKER_SERIES 300
#endif

struct evaluator {
    xmlNode *cib, *configuration;
    crm_time_t *now;
    pe_working_set_t *scheduler;
    GHashTable *primitives; /* Maps the ID of each valid primitive to a pcmk_resource_t. */
    GHashTable *nodes;      /* Maps the name of each cluster node to its pcmk_node_t. */
    GHashTable *elements;   /* The index behind element_by_id(). */
};

/* ---- evaluator.c ---- */

/*
 * Returns the effective configuration without `local-node`, or NULL if Pacemaker rejects the CIB.
 */
xmlDoc *evaluate_cib(xmlNode *cib);

/* ---- evaluator_unpack.c ---- */

/* Sets `scheduler`, `primitives` and `nodes`. Returns false if Pacemaker rejects the CIB. */
bool evaluator_unpack(struct evaluator *evaluator);

/* ---- evaluator_actions.c ---- */

/* Adds the actions of a primitive of the CIB to `out`, which must already name its agent. */
void evaluator_add_actions(const struct evaluator *evaluator, xmlNode *primitive, xmlNode *out);

/* ---- evaluator_values.c ---- */

#define for_each_element(child, parent)                                                            \
    for (xmlNode *child = xmlFirstElementChild(parent); child; child = xmlNextElementSibling(child))

bool element_is(const xmlNode *element, const char *name);
/* Returns the first child with that name, or NULL. `parent` may be NULL. */
xmlNode *element_child(xmlNode *parent, const char *name);
/* Sets `elements`. */
void elements_index(struct evaluator *evaluator);
/* Returns the template, operations or node_state with that ID, or NULL. `id` may be NULL. */
xmlNode *element_by_id(const struct evaluator *evaluator, const char *name, const char *id);
void element_set_flag(xmlNode *element, const char *name, bool value);
void element_set_number(xmlNode *element, const char *name, long long value);

/* Returns an empty table of names and values. The caller frees it, as it does the next two. */
GHashTable *values_new(void);
/* Evaluates the sets with that name in `parent`. Both `parent` and `agent` may be NULL. */
GHashTable *values_of_sets(const struct evaluator *evaluator, xmlNode *parent, const char *sets,
                           pe_rsc_eval_data_t *agent);
/* Returns a resource's meta attributes. Pacemaker includes its id, class, provider and type. */
GHashTable *values_of_meta(const struct evaluator *evaluator, pcmk_resource_t *resource);
/* Appends an element with the name `kind` and the attributes of a VALUE, and returns it. */
xmlNode *value_add(xmlNode *parent, const char *kind, const char *name, const char *value);
void values_add(xmlNode *parent, const char *kind, GHashTable *values);
/* Parses an interval, which may be NULL. Like Pacemaker, this takes an invalid one for 0. */
long long value_interval_ms(const char *text);

#endif
