// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs Pacemaker's scheduler on a CIB, and finds the constraints that block a goal.
 *
 * The search looks for a minimal set of constraints whose removal achieves the goal. It finds them
 * one at a time by bisection: the shortest prefix of the constraint list that blocks the goal ends
 * with a culprit.
 */
#include "lib/pacemaker/cluster_status.h"

#include "lib/base/file.h"
#include "lib/pacemaker/effective.h"
#include "lib/pacemaker/private.h"
#include <errno.h>
#include <glob.h>
#include <libxml/parser.h>
#include <string.h>

#define CONSTRAINTS "/cib/configuration/constraints/"
/* These resources are what a virtual IP depends on. */
#define OUR_IDS                                                                                    \
    "//resources//primitive[@provider='redis-ha' and @type!='vrrp']/ancestor-or-self::*/@id"
/* Takes a list of IDs, separated by spaces. */
#define UNRELATED_CONSTRAINTS                                                                      \
    "*[self::rsc_location or "                                                                     \
    "not(descendant-or-self::*/@*[contains(' %s ', concat(' ', ., ' '))])]"
#define TEMP_DIRECTORY "/tmp/redis-ha-XXXXXX"

/* ---- Running the scheduler ---- */

/* Removes the shadow CIBs that a killed crm_simulate leaves behind. */
static void remove_shadow_files(const char *directory)
{
    cleanup_free char *pattern = xasprintf("%s/shadow.*", directory);
    glob_t found = {};

    if (glob(pattern, 0, nullptr, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            unlink(found.gl_pathv[i]);
    }
    globfree(&found);
}

static xmlDoc *read_result(const char *path)
{
    return xmlReadFile(path, nullptr, XML_PARSE_NONET | XML_PARSE_NOERROR);
}

int simulate(const char *directory, const char *cib, struct deadline deadline,
             struct cluster_status **plan, xmlDoc **graph)
{
    cleanup_free char *input = xasprintf("%s/cib.xml", directory);
    cleanup_free char *output = xasprintf("%s/plan.xml", directory);
    cleanup_free char *graph_file = xasprintf("%s/graph.xml", directory);
    cleanup_free char *output_option = xasprintf("--output-to=%s", output);
    const char *const argv[] = {"crm_simulate", "--simulate",      "--xml-file",
                                input,          "--output-as=xml", output_option,
                                "--save-graph", graph_file,        nullptr};
    cleanup_strlist struct strlist environment = {};
    const struct run_options options = {.environment = &environment, .deadline = deadline};
    cleanup_free char *printed = nullptr;
    int rc = file_write_atomic(input, cib, 0600);

    for (char **variable = environ; variable && *variable; variable++)
        strlist_add(&environment, xstrdup(*variable));
    strlist_assign(&environment, xasprintf("CIB_shadow_dir=%s", directory));
    if (!rc)
        rc = run_tool_as(&options, argv, &printed);
    *plan = rc ? nullptr : (struct cluster_status *)read_result(output);
    if (graph)
        *graph = *plan ? read_result(graph_file) : nullptr;
    unlink(input);
    unlink(output);
    unlink(graph_file);
    remove_shadow_files(directory);
    if (rc)
        return rc;
    return *plan && (!graph || *graph) ? 0 : tool_reject_output(argv[0]);
}

void xml_set_value(xmlNode *nvpair, void *value)
{
    element_set(nvpair, "value", value);
}

/* ---- Finding blocking constraints ---- */

struct constraint {
    xmlNode *element;
    bool is_culprit;
};

struct search {
    const struct simulate_goal *goal;
    const char *directory;
    struct deadline deadline;
    xmlDoc *cib;
    xmlNode *parent; /* The <constraints> element. */
    size_t count;
    struct constraint *constraints;
    bool will_run; /* The resource runs with all constraints in place. */
    int rc;        /* The first error. */
};

static void add_constraint(xmlNode *constraint, void *data)
{
    struct search *search = data;

    search->parent = constraint->parent;
    search->constraints =
        xreallocarray(search->constraints, search->count + 1, sizeof(*search->constraints));
    search->constraints[search->count++] = (struct constraint){.element = constraint};
}

static void add_unrelated_constraints(struct search *search)
{
    cleanup_strlist struct strlist ours = {};
    int rc = effective_values(OUR_IDS, search->deadline, &ours);
    cleanup_free char *ids = strlist_join((const char *const *)ours.item, " ", " ");
    cleanup_free char *path = xasprintf(CONSTRAINTS UNRELATED_CONSTRAINTS, ids);

    if (rc)
        search->rc = rc;
    else
        xml_find(search->cib, path, add_constraint, search);
}

/* Sets the promotion scores as redis-watch would after the primary has failed. */
static void simulate_primary_failure(const struct search *search)
{
    const struct simulate_goal *goal = search->goal;
    cleanup_free char *score =
        xasprintf("//nvpair[@name='master-%s'][@value!='-INFINITY']", goal->resource);
    cleanup_free char *lost = xasprintf("//node_state[@uname='%s']%s", goal->failed_primary, score);

    xml_find(search->cib, score, xml_set_value, "1000");
    xml_find(search->cib, lost, xml_set_value, "-INFINITY");
}

static void add_promotion_score(xmlNode *attributes, void *name)
{
    element_add(attributes, "nvpair", "id", "redis-ha-simulated-score", "name", name, "value",
                "1000", nullptr);
}

/* Adds a target-role that outranks whatever the resource sets or inherits. */
static void enable_resource(xmlNode *resource, void *unused)
{
    const char *id = element_get(resource, "id");
    cleanup_free char *set_id = xasprintf("redis-ha-simulated-meta-%s", id);
    cleanup_free char *role_id = xasprintf("redis-ha-simulated-role-%s", id);
    xmlNode *set =
        element_add(resource, "meta_attributes", "id", set_id, "score", "INFINITY", nullptr);

    element_add(set, "nvpair", "id", role_id, "name", "target-role", "value", "Started", nullptr);
}

/* Enables the resource, clears its fail counts, and gives only the wanted node a score. */
static void make_only_candidate(struct search *search)
{
    const char *id = search->goal->resource;
    cleanup_free char *name = xasprintf("master-%s", id);
    cleanup_free char *scores = xasprintf("//nvpair[@name='%s']", name);
    cleanup_free char *node = xasprintf("//node_state[@uname='%s']", search->goal->node);
    cleanup_free char *own = xasprintf("%s%s", node, scores);
    cleanup_free char *unscored = xasprintf(
        "%s/transient_attributes/instance_attributes[not(nvpair/@name='%s')]", node, name);
    cleanup_free char *failures = xasprintf("//nvpair[starts-with(@name, 'fail-count-%s#')]", id);
    cleanup_free char *levels =
        xasprintf("//resources//*[descendant-or-self::primitive[@id='%s']]", id);
    bool is_disabled = false;

    xml_find(search->cib, scores, xml_set_value, "-INFINITY");
    xml_find(search->cib, own, xml_set_value, "1000");
    xml_find(search->cib, unscored, add_promotion_score, name);
    xml_find(search->cib, failures, xml_set_value, "0");
    if (!search->rc)
        search->rc = cib_is_disabled(id, search->deadline, &is_disabled);
    if (is_disabled)
        xml_find(search->cib, levels, enable_resource, nullptr);
}

/* Scores how close a plan comes to the goal, from 0 (not running) upwards. */
static int score_plan(const struct search *search, const struct cluster_status *plan)
{
    const char *id = search->goal->resource, *node = search->goal->node;

    if (search->goal->promotes)
        return cluster_status_has(plan, SIMULATED "[@active='true']/node[@name='%s']", id, id,
                                  node) +
               cluster_status_has(plan, SIMULATED_PROMOTED "/node[@name='%s']", id, id, node);
    if (node)
        return cluster_status_has(plan, SIMULATED "[@active='true']/node[@name='%s']", id, id,
                                  node);
    return cluster_status_has(plan, SIMULATED "[@active='true']", id, id) +
           cluster_status_has(plan, SIMULATED_PROMOTED "[@active='true']", id, id);
}

/* Returns the score of a plan that reaches the goal. */
static int full_score(const struct simulate_goal *goal)
{
    return goal->node && !goal->promotes ? 1 : 2;
}

/*
 * Simulates the first `count` constraints, except for known culprits, and returns the plan's score.
 */
static int score_prefix(struct search *search, size_t count)
{
    cleanup_cluster_status struct cluster_status *plan = nullptr;
    cleanup_free char *text = nullptr;

    for (size_t i = 0; i < search->count; i++) {
        const struct constraint *constraint = &search->constraints[i];

        xmlUnlinkNode(constraint->element);
        if (i < count && !constraint->is_culprit)
            xmlAddChild(search->parent, constraint->element);
    }
    text = xml_format(search->cib, "/*");
    if (!search->rc)
        search->rc = simulate(search->directory, text, search->deadline, &plan, nullptr);
    return plan ? score_plan(search, plan) : 0;
}

static void find_culprits(struct search *search)
{
    int current = score_prefix(search, search->count);
    /* Without constraints, other resources may move, and the scheduler is slow to simulate that. */
    int best = current == full_score(search->goal) ? current : score_prefix(search, 0);

    search->will_run = current;
    for (; !search->rc && current < best; current = score_prefix(search, search->count)) {
        size_t good = 0, bad = search->count;

        while (bad > good + 1) {
            size_t middle = (good + bad) / 2;

            if (score_prefix(search, middle) < best)
                bad = middle;
            else
                good = middle;
        }
        search->constraints[good].is_culprit = true;
    }
}

static void collect_culprits(const struct search *search, struct strlist *ids)
{
    for (size_t i = 0; i < search->count; i++) {
        const struct constraint *constraint = &search->constraints[i];
        const char *id = element_get(constraint->element, "id");

        if (constraint->is_culprit && !search->rc)
            strlist_add(ids, xstrdup(id ? id : ""));
        xmlUnlinkNode(constraint->element);
        xmlFreeNode(constraint->element);
    }
}

int simulate_find_constraints(const struct simulate_goal *goal, struct deadline deadline,
                              bool *will_run, struct strlist *ids)
{
    static const char *const query[] = {"cibadmin", "--query", nullptr};
    struct search search = {.goal = goal, .deadline = deadline};
    cleanup_free char *text = nullptr;
    char directory[] = TEMP_DIRECTORY;
    int rc = run_tool(query, deadline, &text);

    if (rc)
        return rc;
    search.cib = xmlReadMemory(text, (int)strlen(text), nullptr, nullptr,
                               XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOBLANKS);
    if (!search.cib)
        return tool_reject_output(query[0]);
    search.directory = mkdtemp(directory);
    if (!search.directory)
        search.rc = -errno;
    if (goal->keeps_dependencies)
        add_unrelated_constraints(&search);
    else
        xml_find(search.cib, CONSTRAINTS "*", add_constraint, &search);
    if (goal->failed_primary)
        simulate_primary_failure(&search);
    if (goal->promotes)
        make_only_candidate(&search);
    if (!search.rc)
        find_culprits(&search);
    *will_run = search.will_run && !search.rc;
    collect_culprits(&search, ids);
    free(search.constraints);
    xmlFreeDoc(search.cib);
    (void)rmdir(directory);
    return search.rc;
}
