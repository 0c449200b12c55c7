// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Gives the real redis-ha-cib and Pacemaker's tools a CIB in a file, in place of a cluster.
 */
#ifndef RHA_TEST_CIB_FILE_H
#define RHA_TEST_CIB_FILE_H

#include "lib/ocf/ocf.h"
#include "lib/pacemaker/effective.h"
#include "lib/pacemaker/private.h"
#include "tests/unit/scratch.h"
#include <libxml/parser.h>

/* This is a cmocka group setup function. scratch_remove() is its counterpart. */
static inline int cib_file_setup(void **state)
{
    cleanup_free char *path = nullptr;

    if (scratch_make(state))
        return -1;
    path = scratch_path("cib.xml");
    ocf_complete_path();
    effective_set_program("lib/pacemaker/" EFFECTIVE_PROGRAM); /* Tests run in the build tree. */
    return setenv("CIB_file", path, 1);
}

static inline void cib_file_add_id(xmlNode *element, void *count)
{
    cleanup_free char *id = xasprintf("id-%d", ++*(int *)count);

    xmlSetProp(element, (const xmlChar *)"id", (const xmlChar *)id);
}

/* Writes a CIB with this content, and adds the IDs that it omits. Returns 0 or -errno. */
static inline int cib_file_write(const char *schema, const char *content)
{
    cleanup_free char *text =
        xasprintf("<cib validate-with='%s' crm_feature_set='3.16.1' admin_epoch='0' epoch='1' "
                  "num_updates='0' have-quorum='1' dc-uuid='1'>%s</cib>",
                  schema, content);
    xmlDoc *cib = xmlReadMemory(text, (int)strlen(text), nullptr, nullptr, 0);
    cleanup_free char *path = scratch_path("cib.xml"), *complete = nullptr;
    int count = 0;

    xml_find(cib, "/cib/*/*//*[not(@id or @id-ref or self::lrm_resources)]", cib_file_add_id,
             &count);
    complete = xml_format(cib, "/*");
    xmlFreeDoc(cib);
    return file_write_atomic(path, complete, 0600);
}

/* Combines the given output of crm_mon with the effective form of a <configuration>. */
static inline int cib_file_status(const char *status, const char *configuration,
                                  struct cluster_status **cluster)
{
    const char *const argv[] = {effective_program(), nullptr};
    cleanup_free char *effective = nullptr;
    int rc = cib_file_write("none", configuration);

    if (!rc)
        rc = run_tool(argv, deadline_in(60000), &effective);
    return rc ? rc : cluster_status_parse(status, effective, cluster);
}

#endif
