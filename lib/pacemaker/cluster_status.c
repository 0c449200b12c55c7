// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs crm_mon and redis-ha-cib side by side, and combines their output for XPath searches. Each
 * tool takes about 20 ms, and blocks while Pacemaker hangs.
 */
#include "lib/pacemaker/cluster_status.h"

#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include <errno.h>
#include <libxml/parser.h>
#include <pthread.h>
#include <string.h>

static bool is_valid_status(const char *xml)
{
    cleanup_cluster_status struct cluster_status *cluster = nullptr;

    return cluster_status_parse(xml, "<configuration/>", &cluster) == 0;
}

struct configuration_query {
    struct deadline deadline;
    char *xml;
    int rc;
    char failure[TOOL_FAILURE_SIZE]; /* The tool_failure() of the query's thread. */
};

static void *query_configuration(void *data)
{
    const char *const argv[] = {effective_program(), nullptr};
    struct configuration_query *query = data;

    query->rc = run_tool(argv, query->deadline, &query->xml);
    snprintf(query->failure, sizeof(query->failure), "%s", tool_failure());
    return nullptr;
}

int cluster_status_query(struct deadline deadline, struct cluster_status **cluster)
{
    static const char sections[] =
        "--include=none,summary,options,nodes,resources,attributes,failures,fencing,operations";
    static const char *const argv[] = {"crm_mon",    "--one-shot", "--output-as=xml",
                                       "--inactive", sections,     "--fence-history=3",
                                       nullptr};
    struct configuration_query query = {.deadline = deadline};
    cleanup_free char *status = nullptr, *configuration = nullptr;
    pthread_t thread;
    bool has_thread = pthread_create(&thread, nullptr, query_configuration, &query) == 0;
    int rc = run_tool(argv, deadline, &status);

    if (has_thread)
        (void)pthread_join(thread, nullptr);
    else if (!rc)
        (void)query_configuration(&query);
    configuration = query.xml;
    if (rc)
        return rc;
    if (query.rc) {
        tool_set_failure(query.failure);
        return query.rc;
    }
    if (cluster_status_parse(status, configuration, cluster))
        return tool_reject_output(is_valid_status(status) ? effective_program() : "crm_mon");
    if (cluster_status_has(*cluster, "/all/pacemaker-result/summary"))
        return 0;
    /*
     * Workaround for all versions (pcmk_status.c): crm_mon exits with 0 while Pacemaker starts or
     * ends, and if it cannot read the CIB.
     */
    cluster_status_free(cluster);
    *cluster = nullptr;
    tool_set_failure("crm_mon could not get the status of the cluster");
    return -ENOTCONN;
}

/* Skips the XML declaration, which is allowed only at the start of a document. */
static const char *skip_declaration(const char *xml)
{
    const char *end = str_starts(xml, "<?xml") ? strstr(xml, "?>") : nullptr;

    return end ? end + 2 : xml;
}

/* Pacemaker ignores the case of a target-role, and crm_mon prints it as it was typed. */
#define DISABLED_RESOURCES "//resource[translate(@target_role, 'STOPED', 'stoped')='stopped']"

static void mark_disabled(xmlNode *resource, void *unused)
{
    element_set(resource, "target_role", "Stopped");
}

/* struct cluster_status is an opaque alias for the XML document. */
int cluster_status_parse(const char *status, const char *configuration,
                         struct cluster_status **cluster)
{
    cleanup_free char *text =
        xasprintf("<all>%s%s</all>", skip_declaration(status), skip_declaration(configuration));
    xmlDoc *document = xmlReadMemory(text, (int)strlen(text), nullptr, nullptr,
                                     XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);

    if (!document ||
        !xml_find(document, "/all[pacemaker-result and configuration]", nullptr, nullptr)) {
        xmlFreeDoc(document);
        return -EBADMSG;
    }
    xml_find(document, DISABLED_RESOURCES, mark_disabled, nullptr);
    xml_index(document, EFFECTIVE_INDEXED);
    *cluster = (struct cluster_status *)document;
    return 0;
}

void cluster_status_free(struct cluster_status **cluster)
{
    xmlFreeDoc((xmlDoc *)*cluster);
}

/*
 * Workaround for all versions (failed_action_xml()): crm_mon escapes exit reasons twice. A parser
 * would reject the plain & of other values.
 */
static void decode_entities(char *text)
{
    static const char *const entities[][2] = {
        {"&lt;", "<"}, {"&gt;", ">"}, {"&quot;", "\""}, {"&apos;", "'"}, {"&amp;", "&"}};

    for (size_t i = 0; i < ARRAY_SIZE(entities); i++)
        for (char *cursor = text; (cursor = strstr(cursor, entities[i][0])); cursor++) {
            const char *rest = cursor + strlen(entities[i][0]);

            *cursor = *entities[i][1];
            memmove(cursor + 1, rest, strlen(rest) + 1);
        }
}

static void add_decoded(struct strlist *values, const char *text)
{
    char *copy = xstrdup(text ? text : "");

    decode_entities(copy);
    strlist_add(values, copy);
}

static void add_text(xmlNode *node, void *values)
{
    xmlChar *text = xmlNodeGetContent(node);

    add_decoded(values, (const char *)text);
    xmlFree(text);
}

struct column {
    const char *attribute;
    struct strlist values;
};

static void add_cell(xmlNode *element, void *data)
{
    struct column *column = data;

    add_decoded(&column->values, element_get(element, column->attribute));
}

struct strlist cluster_status_column(const struct cluster_status *cluster, const char *path,
                                     const char *attribute)
{
    struct column column = {.attribute = attribute};

    xml_find((xmlDoc *)cluster, path, add_cell, &column);
    return column.values;
}

int cluster_status_find(const struct cluster_status *cluster, struct strlist *values, char *path)
{
    int count = xml_find((xmlDoc *)cluster, path, values ? add_text : nullptr, values);

    free(path);
    return count;
}
