// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What crm_mon and cibadmin print, for redis-ha to search by XPath. Both tools run one after the
 * other: each takes some 20 ms, and gives no answer while Pacemaker hangs.
 */
#include "lib/pacemaker/cluster_status.h"

#include "lib/pacemaker/private.h"
#include <errno.h>
#include <libxml/parser.h>
#include <libxml/xpath.h>
#include <string.h>

int cluster_status_query(struct deadline deadline, struct cluster_status **monitor)
{
    static const char sections[] =
        "--include=none,summary,options,nodes,resources,attributes,failures,fencing,operations";
    static const char *const status[] = {"crm_mon",    "--one-shot", "--output-as=xml",
                                         "--inactive", sections,     "--fence-history=3",
                                         NULL};
    static const char *const configuration[] = {"cibadmin", "--query", "--scope", "configuration",
                                                NULL};
    cleanup_free char *first = NULL;
    cleanup_free char *second = NULL;
    int rc = run_tool(status, deadline, &first);

    if (!rc)
        rc = run_tool(configuration, deadline, &second);
    if (rc == -EREMOTEIO || rc == -ENODATA)
        return -ENOTCONN;
    return rc ? rc : cluster_status_parse(first, second, monitor);
}

/* Without the declaration, which can only stand at the beginning of a document. */
static const char *skip_declaration(const char *xml)
{
    const char *end = str_starts(xml, "<?xml") ? strstr(xml, "?>") : NULL;

    return end ? end + 2 : xml;
}

/* A monitor is the document itself. */
int cluster_status_parse(const char *status, const char *configuration,
                         struct cluster_status **monitor)
{
    cleanup_free char *text =
        xasprintf("<all>%s%s</all>", skip_declaration(status), skip_declaration(configuration));
    xmlDoc *document = xmlReadMemory(text, (int)strlen(text), NULL, NULL,
                                     XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);

    if (!document || xmlChildElementCount(xmlDocGetRootElement(document)) != 2) {
        xmlFreeDoc(document);
        return -EBADMSG;
    }
    *monitor = (struct cluster_status *)document;
    return 0;
}

void cluster_status_free(struct cluster_status **monitor)
{
    xmlFreeDoc((xmlDoc *)*monitor);
}

/* The five entities that XML has without a document type. crm_mon escapes the reasons of failures
 * twice. In place. */
static void decode_entities(char *text)
{
    static const char *const entities[][2] = {
        {"&lt;", "<"}, {"&gt;", ">"}, {"&quot;", "\""}, {"&apos;", "'"}, {"&amp;", "&"}};

    for (size_t i = 0; i < ARRAY_SIZE(entities); i++)
        for (char *at = text; (at = strstr(at, entities[i][0])); at++) {
            const char *rest = at + strlen(entities[i][0]);

            *at = *entities[i][1];
            memmove(at + 1, rest, strlen(rest) + 1);
        }
}

int xml_find(xmlDoc *document, const char *path, void (*visit)(xmlNode *node, void *data),
             void *data)
{
    xmlXPathContext *context = xmlXPathNewContext(document);
    xmlXPathObject *found = context ? xmlXPathEvalExpression((const xmlChar *)path, context) : NULL;
    int count = found && found->nodesetval ? found->nodesetval->nodeNr : 0;

    for (int i = 0; visit && i < count; i++)
        visit(found->nodesetval->nodeTab[i], data);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return count;
}

static void add_text(xmlNode *node, void *data)
{
    xmlChar *text = xmlNodeGetContent(node);
    char *copy = xstrdup(text ? (const char *)text : "");

    decode_entities(copy);
    strlist_add(data, copy);
    xmlFree(text);
}

int cluster_status_find(const struct cluster_status *monitor, struct strlist *texts, char *path)
{
    int count = xml_find((xmlDoc *)monitor, path, texts ? add_text : NULL, texts);

    free(path);
    return count;
}
