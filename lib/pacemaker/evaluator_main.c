// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha-cib prints the effective configuration, or the attributes that an XPath expression
 * selects in it, one in each line. It honors CIB_file, and has the exit codes of Pacemaker's tools.
 * The caller enforces the deadline.
 *
 * It is a program of its own, so that agents need not load Pacemaker's libraries, and a failed
 * assertion in them cannot end a daemon. The election never waits for it. crm_resource would need
 * one run for each value, and does not show operations.
 */
#include "config.h"

#include "lib/base/str.h"
#include "lib/pacemaker/effective.h"
#include "lib/pacemaker/evaluator_private.h"
#include <crm/cib.h>
#include <errno.h>
#include <libxml/xpath.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

constexpr int NODE_NAME_MS = 5000;

/* Returns 0, or a negative error code of Pacemaker. */
static int read_cib(xmlNode **cib)
{
    cib_t *connection = cib_new();
    xmlNode *reply = nullptr;
    int rc;

    if (!connection)
        return -ENOTCONN;
    rc = connection->cmds->signon(connection, PACEMAKER_CLIENT, cib_query);
    if (rc)
        return rc;
    rc = connection->cmds->query(connection, nullptr, &reply, cib_sync_call);
    connection->cmds->signoff(connection);
    if (rc)
        return rc;
    *cib = reply;
    return reply ? 0 : -ENOMSG;
}

/* Returns the local node's name, which the caller frees, or NULL. Most have the host's name. */
static char *local_node_name(xmlDoc *document)
{
    static const char *const argv[] = {"crm_node", "--name", nullptr};
    struct utsname host = {};
    char *name = nullptr;

    (void)uname(&host);
    for_each_element (node, element_child(xmlDocGetRootElement(document), "nodes")) {
        if (str_eq(element_get(node, "uname"), host.nodename))
            return xstrdup(host.nodename);
    }
    if (run_tool(argv, deadline_in(NODE_NAME_MS), &name) == 0)
        name[strcspn(name, "\n")] = '\0';
    return name;
}

static int print_document(xmlDoc *document)
{
    if (xml_find(document, "//param/@node", nullptr, nullptr)) {
        cleanup_free char *name = local_node_name(document);

        if (!name) {
            printf("the name of this node is unknown: %s\n", tool_failure());
            return CRM_EX_ERROR;
        }
        element_set(xmlDocGetRootElement(document), "local-node", name);
    }
    return xmlDocDump(stdout, document) < 0 ? CRM_EX_IOERR : CRM_EX_OK;
}

static void print_match(xmlNode *match, void *unused)
{
    char *text = (char *)xmlNodeGetContent(match);

    if (!text)
        return;
    str_one_line(text);
    puts(text);
    xmlFree(text);
}

/* `xpath` is NULL for the whole document. Returns an exit code. */
static int answer(const char *xpath)
{
    xmlNode *cib = nullptr;
    xmlDoc *document;
    int rc;

    if (xpath && !xmlXPathCompile((const xmlChar *)xpath)) {
        puts("the XPath expression is invalid");
        return CRM_EX_USAGE;
    }
    rc = read_cib(&cib);
    if (rc) {
        printf("the CIB cannot be read: %s\n", pcmk_rc_str(pcmk_legacy2rc(rc)));
        return (int)pcmk_rc2exitc(pcmk_legacy2rc(rc));
    }
    document = evaluate_cib(cib);
    if (!document) {
        puts("Pacemaker's library rejects the CIB; see crm_verify --live-check");
        return CRM_EX_ERROR;
    }
    if (!xpath)
        return print_document(document);
    xml_index(document, EFFECTIVE_INDEXED);
    fputs(EFFECTIVE_MATCHES, stdout);
    xml_find(document, xpath, print_match, nullptr);
    return CRM_EX_OK;
}

int main(int argc, char **argv)
{
    const char *xpath = argc == 3 && str_eq(argv[1], "--xpath") ? argv[2] : nullptr;
    int code;

    if (argc == 2 && str_eq(argv[1], "--version")) {
        puts(EFFECTIVE_PROGRAM " " PACKAGE_VERSION);
        return CRM_EX_OK;
    }
    if (argc > 1 && !xpath) {
        fputs("usage: " EFFECTIVE_PROGRAM " [--xpath EXPRESSION]\n"
              "This program is started by the agents and redis-ha.\n",
              stderr);
        return CRM_EX_USAGE;
    }
    /* Callers read both streams as one, so the libraries' warnings would corrupt the answer. */
    if (!freopen("/dev/null", "w", stderr))
        return CRM_EX_IOERR;
    /* This initializes the libraries, and leaves all their logs disabled. */
    crm_log_preinit(PACEMAKER_CLIENT, argc, argv);
    code = answer(xpath);
    _exit(fflush(stdout) ? CRM_EX_IOERR : code);
}
