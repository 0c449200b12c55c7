// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the files that read Pacemaker's XML share. No XPath is used outside this directory's files
 * to decide on a finding.
 */
#ifndef RHA_CLI_FACTS_PRIVATE_H
#define RHA_CLI_FACTS_PRIVATE_H

#include "agents/cli/facts/facts.h"
#include "lib/pacemaker/effective.h"

#define STATUS        "/all/pacemaker-result"
#define CONFIGURATION "/all/configuration"
#define PROPERTY      CONFIGURATION "/property"
/* Takes the type of one of our agents. */
#define OUR_PRIMITIVES CONFIGURATION "/resources//primitive[@provider='redis-ha' and @type='%s']"
/* Takes the ID of a primitive, group or clone, and selects the status of its instances. */
#define INSTANCES_OF STATUS "/resources//*[@id='%s']/descendant-or-self::resource"

/* Returns the first attribute that the XPath selects, or NULL. The result need not be freed. */
#define xpath_text(cluster, ...) text_own(cluster_status_text(cluster, __VA_ARGS__))

/* Copies a string into an array, truncating it if necessary. NULL is copied as an empty string. */
#define COPY_TEXT(array, text)          copy_text(array, sizeof(array), text)
#define COPY_XPATH(array, cluster, ...) COPY_TEXT(array, xpath_text(cluster, __VA_ARGS__))

static inline void copy_text(char *buffer, size_t size, const char *text)
{
    size_t length = 0;

    for (; text && text[length] && length + 1 < size; length++)
        buffer[length] = text[length];
    buffer[length] = '\0';
}

/* Returns a resource's parameter on a node, or NULL if it is not set. It need not be freed. */
static inline const char *pacemaker_param_on(const struct cluster_status *cluster, const char *node,
                                             const char *resource, const char *name)
{
    return xpath_text(cluster, CIB_PRIMITIVE "/param[@name='%s'][not(@node) or @node='%s']/@value",
                      resource, name, node);
}

/* ---- placement.c: all functions take the ID of a primitive ---- */

enum placement {
    PLACEMENT_ALLOWED,
    PLACEMENT_EXCLUDED, /* The configuration keeps the resource off the node permanently. */
    PLACEMENT_UNKNOWN,  /* It depends on a rule whose result may change by itself. */
};

enum placement placement_on(const struct cluster_status *cluster, const char *id, const char *node);
/* Returns true if a permanent ban keeps the resource, or its promoted role, off the node. */
bool placement_excludes_primary(const struct cluster_status *cluster, const char *id,
                                const char *node);
/* Returns true if the command `ban` has created a constraint for that node. */
bool placement_has_manual_ban(const struct cluster_status *cluster, const char *id,
                              const char *node);

/* ---- fencing.c ---- */

/* Sets `disabled_device` and `lacks_fence_device` of every node. */
void fencing_read_coverage(const struct cluster_status *cluster, struct facts *facts);
/* Fills in what `facts->config` has about the fence devices and the watchdog. */
void fencing_read_devices(const struct cluster_status *cluster, struct facts *facts);

/* ---- failures.c ---- */

/* One failed action of crm_mon. The strings belong to the text pool. */
struct failed_action {
    const char *resource; /* Without the number of a clone instance. */
    const char *action, *node, *reason;
    int interval_ms, call, exit_code; /* Each is -1 if it is unknown. */
};

struct failed_actions {
    size_t count;
    struct failed_action *items; /* In the order of crm_mon, which is the oldest first. */
};

struct failed_actions failed_actions_read(const struct cluster_status *cluster);
void failed_actions_clear(struct failed_actions *actions);

/* Returns the resource's last failed action on any node, or NULL. */
const struct failed_action *failed_actions_last(const struct failed_actions *actions,
                                                const char *resource);

/* Returns the degraded result or the failure of a resource on a node that has not been resolved. */
struct facts_failure failed_actions_current(const struct cluster_status *cluster,
                                            const struct failed_actions *actions,
                                            const char *resource, const char *node);

/* Returns true if a failed monitor of the resource on that node may still cause a restart. */
bool failed_actions_may_restart(const struct cluster_status *cluster,
                                const struct failed_actions *actions, const char *resource,
                                const char *node);

#endif
