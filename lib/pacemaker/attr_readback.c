// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * attrd cannot list its attributes, so their names are collected from earlier reads of the CIB. No
 * tool runs unless one of them has disappeared.
 */
#include "lib/pacemaker/attr_readback.h"

#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include <errno.h>
#include <string.h>

static void add_attribute(xmlNode *nvpair, void *data)
{
    struct attr_readback *readback = data;
    const char *name = element_get(nvpair, "name");
    const char *value = element_get(nvpair, "value");

    /*
     * Workaround: Pacemaker 2.1 leaves the element of a deleted attribute behind, without a value.
     * Its source does not explain that. 2.1.7 has rewritten the deletion (73b8c03387).
     */
    if (name && !str_is_empty(value)) {
        strlist_add(&readback->values, xasprintf("%s=%s", name, value));
        if (!strlist_contains(&readback->names, name))
            strlist_add(&readback->names, xstrdup(name));
    }
}

/* Returns 0 if attrd has a value, -ENODATA if it has none, or another error of run_tool(). */
static int query_attrd(const char *node, const char *name)
{
    cleanup_free char *node_option = xasprintf("--node=%s", node);
    cleanup_strlist struct strlist values = {};
    int rc = attrd_query(node_option, name, deadline_in(CIB_QUERY_MS), &values);

    return rc || values.count ? rc : -ENODATA;
}

/* Looks for a lost attribute, and forgets the names of those that were deleted on purpose. */
static void find_lost(struct attr_readback *readback)
{
    cleanup_strlist struct strlist names = readback->names;

    readback->names = (struct strlist){};
    for (size_t i = 0; i < names.count; i++) {
        const char *name = names.item[i];

        if (!readback->lost && !strlist_lookup(&readback->values, name)) {
            int rc = query_attrd(readback->node, name);

            if (rc == -ENODATA)
                continue;
            if (!rc)
                readback->lost = xstrdup(name);
        }
        strlist_add(&readback->names, xstrdup(name));
    }
}

int attr_readback_update(struct attr_readback *readback)
{
    cleanup_free char *path = xasprintf("/cib/status/node_state[@uname='%s']", readback->node);
    xmlNode *state = cib_connection_read(path, true);
    bool is_offline;

    strlist_clear(&readback->values);
    free(steal_pointer(&readback->lost));
    if (!state)
        return -ENOTCONN;
    /* Since Pacemaker 2.1.7, `crmd` is the time at which the controller came online, or 0. */
    is_offline =
        !xml_find(state->doc, "//node_state[@crmd='online' or @crmd > 0]", nullptr, nullptr);
    xml_find(state->doc, "//transient_attributes//nvpair", add_attribute, readback);
    xmlFreeDoc(state->doc);
    if (is_offline)
        return -ENOTCONN;
    find_lost(readback);
    return 0;
}
