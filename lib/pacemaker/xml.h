// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and builds XML documents. This links libxml2, so an agent must not use it.
 */
#ifndef RHA_LIB_PACEMAKER_XML_H
#define RHA_LIB_PACEMAKER_XML_H

#include <libxml/tree.h>

/* Returns an attribute, which belongs to the element, or NULL. `element` may be NULL. */
const char *element_get(const xmlNode *element, const char *name);
/* Sets an attribute, unless `value` is NULL. */
void element_set(xmlNode *element, const char *name, const char *value);
/* Appends a child. The arguments after its name are pairs for element_set(), and then NULL. */
xmlNode *element_add(xmlNode *parent, const char *name, ...) __attribute__((sentinel));

/*
 * Calls `visit`, which may be NULL, with each node that an XPath expression finds, and returns how
 * many there are.
 *
 * Two forms take quadratic time in libxml2. It evaluates a search inside a predicate again for each
 * candidate, and compares all nodes with each other if `//` follows a step with several matches.
 */
int xml_find(xmlDoc *document, const char *path, void (*visit)(xmlNode *node, void *data),
             void *data);
/*
 * Lets XPath's id() find the elements that `path` selects, in constant time. No element may be
 * added or moved afterwards.
 */
void xml_index(xmlDoc *document, const char *path);
/* Serializes the elements that an XPath expression selects. The caller frees the text. */
char *xml_format(xmlDoc *document, const char *path);

#endif
