// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps the calls of libxml2 that need casts or several steps.
 */
#include "lib/pacemaker/xml.h"

#include "lib/base/memory.h"
#include <libxml/valid.h>
#include <libxml/xpath.h>

const char *element_get(const xmlNode *element, const char *name)
{
    const xmlAttr *attribute = xmlHasProp(element, (const xmlChar *)name);

    return attribute && attribute->children ? (const char *)attribute->children->content : nullptr;
}

void element_set(xmlNode *element, const char *name, const char *value)
{
    if (value)
        xmlSetProp(element, (const xmlChar *)name, (const xmlChar *)value);
}

xmlNode *element_add(xmlNode *parent, const char *name, ...)
{
    xmlNode *child = xmlNewChild(parent, nullptr, (const xmlChar *)name, nullptr);
    va_list args;

    va_start(args, name);
    for (const char *attribute; (attribute = va_arg(args, const char *));)
        element_set(child, attribute, va_arg(args, const char *));
    va_end(args);
    return child;
}

int xml_find(xmlDoc *document, const char *path, void (*visit)(xmlNode *node, void *data),
             void *data)
{
    xmlXPathContext *context = xmlXPathNewContext(document);
    xmlXPathObject *found =
        context ? xmlXPathEvalExpression((const xmlChar *)path, context) : nullptr;
    int count = found && found->nodesetval ? found->nodesetval->nodeNr : 0;

    for (int i = 0; visit && i < count; i++)
        visit(found->nodesetval->nodeTab[i], data);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return count;
}

static void register_id(xmlNode *element, void *unused)
{
    const char *id = element_get(element, "id");

    if (id)
        xmlAddID(nullptr, element->doc, (const xmlChar *)id,
                 xmlHasProp(element, (const xmlChar *)"id"));
}

void xml_index(xmlDoc *document, const char *path)
{
    xmlXPathOrderDocElems(document); /* Sorting a result would otherwise walk through siblings. */
    xml_find(document, path, register_id, nullptr);
}

static void append_xml(xmlNode *node, void *buffer)
{
    xmlNodeDump(buffer, node->doc, node, 0, 0);
}

char *xml_format(xmlDoc *document, const char *path)
{
    xmlBuffer *buffer = xmlBufferCreate();
    char *text;

    xml_find(document, path, append_xml, buffer);
    text = xstrdup((const char *)xmlBufferContent(buffer));
    xmlBufferFree(buffer);
    return text;
}
