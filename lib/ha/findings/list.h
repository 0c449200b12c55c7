// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The findings of one Redis resource, as rules collect them and renderers read them.
 */
#ifndef RHA_LIB_HA_FINDINGS_LIST_H
#define RHA_LIB_HA_FINDINGS_LIST_H

#include "lib/ha/findings/findings.h"
#include <stdint.h>

struct finding {
    enum finding_id id;
    /* This starts as the state in the table. A rule raises it if the finding causes an outage. */
    enum service_state state;
    struct strlist args; /* NAME=VALUE. "node" is always set, and empty for the whole cluster. */
    const struct finding *cause; /* The finding that explains this one, or NULL. It has no cause. */
    struct finding *next;
};

struct findings {
    struct finding *first;
    size_t count;
    struct strlist context; /* The arguments that every new finding starts with. */
    uint64_t down_since_s;  /* The Unix time since which writes are unavailable; 0 if unknown. */
    struct strlist passed;  /* NODE=TITLE for each check that found nothing. NODE may be empty. */
};

#define for_each_finding(each, findings)                                                           \
    for (struct finding *each = (findings)->first; each; each = each->next)

/*
 * Appends a finding, which the list owns. The first variable argument is the name of the node, or
 * NULL for the cluster. It is followed by pairs of a name and a value, as for finding_set().
 */
#define findings_add(findings, id, ...)                                                            \
    findings_append(findings, id, (const char *const[]){__VA_ARGS__, nullptr})
struct finding *findings_append(struct findings *findings, enum finding_id id,
                                const char *const *node_and_pairs);

/* Returns the first finding with this ID on this node (NULL for the cluster), or NULL. */
struct finding *findings_find(const struct findings *findings, enum finding_id id,
                              const char *node);

/*
 * Links each symptom to a finding that the table lists as its cause, and raises the state of every
 * such finding to that of the symptom. The others get the argument "is_unexplained".
 */
void findings_link_causes(struct findings *findings);

/*
 * Orders the findings worst first: by their state, and then by their position in the table. Among
 * those of one state, the symptoms come last.
 */
void findings_sort(struct findings *findings);

/* Removes the findings that only `check` shows. This does not change the state. */
void findings_reduce_to_status(struct findings *findings);

/* Returns the worst state of all findings. DOWN is worse than UNKNOWN. */
enum service_state findings_state(const struct findings *findings);

void findings_clear(struct findings *findings);
#define cleanup_findings __attribute__((cleanup(findings_clear)))

/* Sets arguments from pairs of a name and a value. Values are copied, and NULL counts as empty. */
#define finding_set(finding, ...)                                                                  \
    finding_set_pairs(finding, (const char *const[]){__VA_ARGS__, nullptr})
void finding_set_pairs(struct finding *finding, const char *const *pairs);

/* Returns the value for a boolean argument, which templates can test. */
static inline const char *finding_flag(bool is_set)
{
    return is_set ? "yes" : "";
}

/* Returns the value of an argument, or "" if it is not set. */
const char *finding_arg(const struct finding *finding, const char *name);

/* Raises the finding's state, unless it is already worse. */
void finding_escalate(struct finding *finding, enum service_state state);

/* Returns the severity in the table, or SEVERITY_ERROR if the finding causes an outage. */
enum finding_severity finding_severity(const struct finding *finding);

bool service_state_is_worse(enum service_state state, enum service_state than);

#endif
