// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps findings in a linked list, so that a rule's pointer to one stays valid while others are
 * added.
 */
#include "lib/ha/findings/list.h"

#include "lib/base/str.h"
#include <string.h>

static void set_argument(struct finding *finding, const char *name, const char *value)
{
    char *assignment = xasprintf("%s=%s", name, value ? value : "");

    /* A value may come from another node and must not control the terminal or add a line. */
    str_one_line(assignment);
    strlist_assign(&finding->args, assignment);
}

void finding_set_pairs(struct finding *finding, const char *const *pairs)
{
    for (; pairs[0]; pairs += 2)
        set_argument(finding, pairs[0], pairs[1]);
}

const char *finding_arg(const struct finding *finding, const char *name)
{
    const char *value = strlist_lookup(&finding->args, name);

    return value ? value : "";
}

bool service_state_is_worse(enum service_state state, enum service_state than)
{
    static const int ranks[] = {
        [SERVICE_OK] = 0, [SERVICE_DEGRADED] = 1, [SERVICE_UNKNOWN] = 2, [SERVICE_DOWN] = 3};

    return ranks[state] > ranks[than];
}

void finding_escalate(struct finding *finding, enum service_state state)
{
    if (service_state_is_worse(state, finding->state))
        finding->state = state;
}

enum finding_severity finding_severity(const struct finding *finding)
{
    return finding->state == SERVICE_DOWN ? SEVERITY_ERROR : finding_table[finding->id].severity;
}

struct finding *findings_append(struct findings *findings, enum finding_id id,
                                const char *const *node_and_pairs)
{
    struct finding *finding = xcalloc(1, sizeof(*finding));
    struct finding **link = &findings->first;

    finding->id = id;
    finding->state = finding_table[id].state;
    for (size_t i = 0; i < findings->context.count; i++)
        strlist_add(&finding->args, xstrdup(findings->context.item[i]));
    set_argument(finding, "node", node_and_pairs[0]);
    finding_set_pairs(finding, node_and_pairs + 1);
    while (*link)
        link = &(*link)->next;
    *link = finding;
    findings->count++;
    return finding;
}

struct finding *findings_find(const struct findings *findings, enum finding_id id, const char *node)
{
    for_each_finding (finding, findings) {
        if (finding->id == id && str_eq(finding_arg(finding, "node"), node ? node : ""))
            return finding;
    }
    return nullptr;
}

static bool lists_id(const char *ids, enum finding_id id)
{
    cleanup_free char *word = xasprintf(" %s ", finding_table[id].id);
    cleanup_free char *words = xasprintf(" %s ", ids ? ids : "");

    return strstr(words, word);
}

/* A finding concerns its node and the peer that it names. One without a node concerns them all. */
static bool concerns(const struct finding *finding, const char *node)
{
    const char *own = finding_arg(finding, "node");

    return !*own || !*node || str_eq(own, node) || str_eq(finding_arg(finding, "peer"), node);
}

static bool explains(const struct finding *cause, const struct finding *symptom)
{
    const struct finding_type *type = &finding_table[cause->id];

    if (lists_id(type->explains_anywhere, symptom->id))
        return true;
    if (!lists_id(type->explains, symptom->id))
        return false;
    if (*finding_arg(cause, "serves_all") || *finding_arg(symptom, "depends_on_all"))
        return true;
    return concerns(symptom, finding_arg(cause, "node"));
}

/* The table has no circles, which a unit test verifies, so the recursion ends. */
static void link_symptom(struct findings *findings, struct finding *symptom, struct finding *effect)
{
    for_each_finding (cause, findings) {
        if (!explains(cause, effect))
            continue;
        finding_escalate(cause, symptom->state);
        /* The first cause that has no cause itself is kept. */
        if (!symptom->cause || symptom->cause == effect)
            symptom->cause = cause;
        link_symptom(findings, symptom, cause);
    }
}

void findings_link_causes(struct findings *findings)
{
    for_each_finding (symptom, findings) {
        link_symptom(findings, symptom, symptom);
        finding_set(symptom, "is_unexplained", finding_flag(!symptom->cause));
    }
}

static bool precedes(const struct finding *a, const struct finding *b)
{
    if (a->state != b->state)
        return service_state_is_worse(a->state, b->state);
    if (!a->cause != !b->cause)
        return !a->cause;
    return a->id < b->id;
}

/* This is an insertion sort, which keeps equal findings in the order of their nodes. */
void findings_sort(struct findings *findings)
{
    struct finding *unsorted = steal_pointer(&findings->first);

    while (unsorted) {
        struct finding *finding = unsorted;
        struct finding **link = &findings->first;

        unsorted = finding->next;
        while (*link && !precedes(finding, *link))
            link = &(*link)->next;
        finding->next = *link;
        *link = finding;
    }
}

enum service_state findings_state(const struct findings *findings)
{
    enum service_state worst = SERVICE_OK;

    for_each_finding (finding, findings) {
        if (service_state_is_worse(finding->state, worst))
            worst = finding->state;
    }
    return worst;
}

static void remove_finding(struct findings *findings, struct finding **link)
{
    struct finding *finding = *link;

    *link = finding->next;
    findings->count--;
    strlist_clear(&finding->args);
    free(finding);
}

void findings_reduce_to_status(struct findings *findings)
{
    for (struct finding **link = &findings->first; *link;) {
        if (finding_is_in_status(&finding_table[(*link)->id]))
            link = &(*link)->next;
        else
            remove_finding(findings, link);
    }
}

void findings_clear(struct findings *findings)
{
    while (findings->first)
        remove_finding(findings, &findings->first);
    strlist_clear(&findings->context);
    strlist_clear(&findings->passed);
    *findings = (struct findings){};
}
