// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A helper daemon's persistent connection to the CIB. libcib has global state and is not
 * thread-safe, so all threads of a process share one connection and take turns.
 */
#include "lib/pacemaker/private.h"

#include "lib/base/str.h"
#include <crm/cib.h>
#include <crm/common/xml.h>
#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static cib_t *connection; /* NULL while disconnected. */

static void disconnect(void)
{
    connection->cmds->signoff(connection);
    cib_delete(steal_pointer(&connection));
}

/*
 * Workaround for 2.1.9 and later, seen in 3.0.0: Pacemaker attaches private data to every element
 * and attribute, which xmlFreeDoc() would leak. This frees a reply, and returns a copy of it.
 */
static xmlNode *to_plain_xml(xmlNode *reply)
{
    xmlDoc *copy = xmlCopyDoc(reply->doc, 1);

    free_xml(reply);
    return xmlDocGetRootElement(copy);
}

static xmlNode *query(const char *xpath, int options)
{
    xmlNode *root = nullptr;

    if (!connection) {
        connection = cib_new();
        if (!connection)
            return nullptr;
        if (connection->cmds->signon(connection, PACEMAKER_CLIENT, cib_query) != pcmk_ok) {
            disconnect();
            return nullptr;
        }
    }
    (void)connection->cmds->query(connection, xpath, &root, cib_sync_call | options);
    if (root)
        return to_plain_xml(root);
    disconnect();
    return nullptr;
}

xmlNode *cib_connection_read(const char *xpath, bool with_children)
{
    xmlNode *root;

    pthread_mutex_lock(&lock);
    root = query(xpath, (xpath ? cib_xpath : 0) | (with_children ? 0 : cib_no_children));
    pthread_mutex_unlock(&lock);
    return root;
}

bool cib_lacks_history(void)
{
    /* A query that selects nothing would be an error, so this one falls back to the root. */
    xmlNode *found = cib_connection_read(
        "(/cib | /cib/status/node_state[@join='member'][not(lrm)])[last()]", false);
    bool is_lacking = found && str_eq((const char *)found->name, "node_state");

    if (found)
        xmlFreeDoc(found->doc);
    return is_lacking;
}
