// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What Pacemaker's scheduler would make of a CIB, and which constraints are in the way.
 *
 * The smallest set of constraints is wanted without which the scheduler does what it should. One
 * after the other is found by halves: the last one that is too much when those before it are there.
 */
#include "lib/pacemaker/cluster_status.h"

#include "lib/pacemaker/private.h"
#include <errno.h>
#include <glob.h>
#include <libxml/parser.h>
#include <string.h>

#define RULES_MAX   256
#define CONSTRAINTS "/cib/configuration/constraints/"
#define OUR_IDS     "//resources//primitive[@provider='redis-ha']/ancestor-or-self::*/@id"
#define NO_TIES     "*[self::rsc_location or not(descendant-or-self::*/@* = " OUR_IDS ")]"
#define DIRECTORY   "/tmp/redis-ha-XXXXXX"

/* ---- the scheduler ---- */

/* A crm_simulate that was killed leaves its own copy of the CIB. */
static void remove_copies(const char *directory)
{
    cleanup_free char *pattern = xasprintf("%s/shadow.*", directory);
    glob_t found = {0};

    if (glob(pattern, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            unlink(found.gl_pathv[i]);
    }
    globfree(&found);
}

static xmlDoc *read_result(const char *path)
{
    return xmlReadFile(path, NULL, XML_PARSE_NONET | XML_PARSE_NOERROR);
}

int simulate(const char *directory, const char *cib, struct deadline deadline,
             struct cluster_status **plan, xmlDoc **graph)
{
    cleanup_free char *input = xasprintf("%s/cib.xml", directory);
    cleanup_free char *output = xasprintf("%s/plan.xml", directory);
    cleanup_free char *graph_file = xasprintf("%s/graph.xml", directory);
    cleanup_free char *to = xasprintf("--output-to=%s", output);
    cleanup_free char *copies = xasprintf("CIB_shadow_dir=%s", directory);
    const char *const argv[] = {
        "env", copies,         "crm_simulate", "--simulate", "--xml-file", input, "--output-as=xml",
        to,    "--save-graph", graph_file,     NULL};
    cleanup_free char *printed = NULL;
    int rc = file_write_atomic(input, cib, 0600);

    if (!rc)
        rc = run_tool(argv, deadline, &printed);
    *plan = rc ? NULL : (struct cluster_status *)read_result(output);
    if (graph)
        *graph = *plan ? read_result(graph_file) : NULL;
    unlink(input);
    unlink(output);
    unlink(graph_file);
    remove_copies(directory);
    if (rc)
        return rc;
    return *plan && (!graph || *graph) ? 0 : -EBADMSG;
}

char *simulate_text(xmlDoc *cib)
{
    xmlChar *text = NULL;
    char *copy;
    int length;

    xmlDocDumpMemory(cib, &text, &length);
    copy = xstrdup(text ? (const char *)text : "");
    xmlFree(text);
    return copy;
}

void xml_set_value(xmlNode *nvpair, void *value)
{
    xmlSetProp(nvpair, (const xmlChar *)"value", value);
}

/* ---- constraints ---- */

struct search {
    const struct simulate_goal *wish;
    const char *directory;
    struct deadline deadline;
    xmlDoc *cib;
    xmlNode *parent; /* of the constraints */
    size_t count;
    xmlNode *rule[RULES_MAX];
    bool culprit[RULES_MAX];
    bool comes; /* with all of them: it runs, at least */
    int rc;     /* of the first question that had no answer */
};

static void add_rule(xmlNode *rule, void *data)
{
    struct search *search = data;

    search->parent = rule->parent;
    if (search->count < RULES_MAX)
        search->rule[search->count++] = rule;
    else
        search->rc = -E2BIG;
}

/* As the watches will set them. */
static void lose_primary(const struct search *search)
{
    const struct simulate_goal *wish = search->wish;
    cleanup_free char *score =
        xasprintf("//nvpair[@name='master-%s'][@value!='-INFINITY']", wish->resource);
    cleanup_free char *lost = xasprintf("//node_state[@uname='%s']%s", wish->lost, score);

    xml_find(search->cib, score, xml_set_value, "1000");
    xml_find(search->cib, lost, xml_set_value, "-INFINITY");
}

static void add_promotion_score(xmlNode *attributes, void *name)
{
    xmlNode *nvpair = xmlNewChild(attributes, NULL, (const xmlChar *)"nvpair", NULL);

    xmlSetProp(nvpair, (const xmlChar *)"id", (const xmlChar *)"redis-ha-simulated-score");
    xmlSetProp(nvpair, (const xmlChar *)"name", name);
    xml_set_value(nvpair, "1000");
}

/* Enables the resource, clears its fail counts, and gives only the wanted node a score. */
static void make_only_candidate(const struct search *search)
{
    const char *id = search->wish->resource;
    cleanup_free char *name = xasprintf("master-%s", id);
    cleanup_free char *scores = xasprintf("//nvpair[@name='%s']", name);
    cleanup_free char *node = xasprintf("//node_state[@uname='%s']", search->wish->node);
    cleanup_free char *own = xasprintf("%s%s", node, scores);
    cleanup_free char *unscored = xasprintf(
        "%s/transient_attributes/instance_attributes[not(nvpair/@name='%s')]", node, name);
    cleanup_free char *failures = xasprintf("//nvpair[starts-with(@name, 'fail-count-%s#')]", id);
    cleanup_free char *disabled = xasprintf(
        "//resources/*[.//primitive[@id='%s']]//nvpair[@name='target-role'][@value='Stopped']", id);

    xml_find(search->cib, scores, xml_set_value, "-INFINITY");
    xml_find(search->cib, own, xml_set_value, "1000");
    xml_find(search->cib, unscored, add_promotion_score, name);
    xml_find(search->cib, failures, xml_set_value, "0");
    xml_find(search->cib, disabled, xml_set_value, "Started");
}

/* How near the wish the scheduler comes: 0 is farthest. */
static int find_reach(const struct search *search, const struct cluster_status *plan)
{
    const char *id = search->wish->resource, *node = search->wish->node;

    if (search->wish->promotes)
        return cluster_status_has(plan, SIMULATED "[@active='true']/node[@name='%s']", id, id,
                                  node) +
               cluster_status_has(plan, SIMULATED_PROMOTED "/node[@name='%s']", id, id, node);
    if (node)
        return cluster_status_has(plan, SIMULATED "[@active='true']/node[@name='%s']", id, id,
                                  node);
    return cluster_status_has(plan, SIMULATED "[@active='true']", id, id) +
           cluster_status_has(plan, SIMULATED_PROMOTED "[@active='true']", id, id);
}

/* With the first `kept` constraints, but for the culprits. */
static int try_with(struct search *search, size_t text_own)
{
    cleanup_cluster_status struct cluster_status *plan = NULL;
    cleanup_free char *text = NULL;

    for (size_t i = 0; i < search->count; i++) {
        xmlUnlinkNode(search->rule[i]);
        if (i < text_own && !search->culprit[i])
            xmlAddChild(search->parent, search->rule[i]);
    }
    text = simulate_text(search->cib);
    if (!search->rc)
        search->rc = simulate(search->directory, text, search->deadline, &plan, NULL);
    return plan ? find_reach(search, plan) : 0;
}

static void find_culprits(struct search *search)
{
    int now = try_with(search, search->count), best = try_with(search, 0);

    search->comes = now;
    for (; !search->rc && now < best; now = try_with(search, search->count)) {
        size_t good = 0, bad = search->count;

        while (bad > good + 1) {
            size_t middle = (good + bad) / 2;

            if (try_with(search, middle) < best)
                bad = middle;
            else
                good = middle;
        }
        search->culprit[good] = true;
    }
}

static void take_culprits(const struct search *search, struct strlist *ids)
{
    for (size_t i = 0; i < search->count; i++) {
        xmlChar *id = xmlGetProp(search->rule[i], (const xmlChar *)"id");

        if (search->culprit[i] && !search->rc)
            strlist_add(ids, xstrdup(id ? (const char *)id : ""));
        xmlFree(id);
        xmlUnlinkNode(search->rule[i]);
        xmlFreeNode(search->rule[i]);
    }
}

int simulate_find_constraints(const struct simulate_goal *wish, struct deadline deadline,
                              bool *comes, struct strlist *ids)
{
    static const char *const query[] = {"cibadmin", "--query", NULL};
    struct search search = {.wish = wish, .deadline = deadline};
    cleanup_free char *text = NULL;
    char directory[] = DIRECTORY;
    int rc = run_tool(query, deadline, &text);

    if (rc)
        return rc;
    search.cib = xmlReadMemory(text, (int)strlen(text), NULL, NULL,
                               XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOBLANKS);
    if (!search.cib)
        return -EBADMSG;
    search.directory = mkdtemp(directory);
    if (!search.directory)
        search.rc = -errno;
    xml_find(search.cib, wish->keeps_ties ? CONSTRAINTS NO_TIES : CONSTRAINTS "*", add_rule,
             &search);
    if (wish->lost)
        lose_primary(&search);
    if (wish->promotes)
        make_only_candidate(&search);
    if (!search.rc)
        find_culprits(&search);
    *comes = search.comes && !search.rc;
    take_culprits(&search, ids);
    xmlFreeDoc(search.cib);
    (void)rmdir(directory);
    return search.rc;
}
