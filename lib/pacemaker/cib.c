// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Queries the CIB with cibadmin, and writes node attributes with attrd_updater and crm_attribute.
 * Agents link this file but rarely call it, so it loads libxml2 on first use.
 */
#include "lib/pacemaker/cib.h"

#include "lib/base/library.h"
#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include "lib/process/run.h"
#include <errno.h>
#include <inttypes.h>
#include <libxml/parser.h>
#include <libxml/xpath.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* ---- Running the tools, whose exit codes are defined in crm/common/results.h ---- */

enum tool_exit {
    TOOL_OK = 0,
    TOOL_DENIED = 4,       /* This user may not connect to the daemon. */
    TOOL_NOHOST = 68,      /* No such node (3.0). Version 2.1 returns TOOL_NOSUCH. */
    TOOL_CONFIG = 78,      /* attrd_updater found no value on that node. */
    TOOL_DISCONNECT = 102, /* The daemon is not running. */
    TOOL_NOSUCH = 105,     /* No such attribute or element. */
    TOOL_TIMEOUT = 124,
};

static int exit_error(int code)
{
    switch (code) {
    case TOOL_OK:
        return 0;
    case TOOL_DENIED:
        return geteuid() == 0 ? -EREMOTEIO : -EACCES;
    case TOOL_DISCONNECT:
        return -ENOTCONN;
    case TOOL_NOHOST:
    case TOOL_CONFIG:
    case TOOL_NOSUCH:
        return -ENODATA;
    case TOOL_TIMEOUT:
        return -ETIMEDOUT;
    default:
        return -EREMOTEIO;
    }
}

/* Each thread has its own text, because helper daemons also run tools on worker threads. */
static thread_local char failure[TOOL_FAILURE_SIZE];

const char *tool_failure(void)
{
    return failure;
}

void tool_set_failure(const char *text)
{
    snprintf(failure, sizeof(failure), "%s", text);
}

int tool_reject_output(const char *tool)
{
    snprintf(failure, sizeof(failure), "%s printed output that cannot be parsed", tool);
    return -EBADMSG;
}

int run_tool_program(const struct run_options *options, const char *const *argv,
                     struct run_result *result)
{
    int rc = run_program_as(options, argv, result);
    cleanup_free char *text =
        rc || result->exit_code ? run_describe_failure(argv[0], rc, result) : nullptr;

    tool_set_failure(text ? text : "");
    /* The errors of exec, such as ENOENT and EACCES, must not be taken for Pacemaker's replies. */
    return rc && rc != -ETIMEDOUT ? -ENOEXEC : rc;
}

int run_tool_as(const struct run_options *options, const char *const *argv, char **output)
{
    cleanup_run struct run_result result = {};
    int rc = run_tool_program(options, argv, &result);

    if (!rc)
        rc = exit_error(result.exit_code);
    *output = rc ? nullptr : steal_pointer(&result.output);
    return rc;
}

int run_tool(const char *const *argv, struct deadline deadline, char **output)
{
    return run_tool_as(&(struct run_options){.deadline = deadline}, argv, output);
}

/* ---- Reading their XML ---- */

// clang-format off
#define FUNCTIONS(USE)                                                                             \
    USE(xmlReadDoc) USE(xmlFreeDoc) USE(xmlXPathNewContext) USE(xmlXPathFreeContext)               \
    USE(xmlXPathEval) USE(xmlXPathFreeObject)
// clang-format on
static struct {
    FUNCTIONS(LIBRARY_MEMBER)
} libxml;
static struct library library = {
    .file = LIBXML_VERSION < 21400 ? "libxml2.so.2" : "libxml2.so.16",
    .names = LIBRARY_NAMES(FUNCTIONS),
    .functions = &libxml,
};

/*
 * Appends the values of the attributes that an XPath expression selects in a tool's output, and
 * returns false if that is not XML. Warnings may surround the document, and an exit reason may have
 * been truncated within a character, so the parser recovers from errors.
 */
static bool select_values(const char *output, const char *attributes, struct strlist *values)
{
    const int options =
        XML_PARSE_RECOVER | XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    const xmlChar *start = (const xmlChar *)strchr(output, '<');
    xmlDoc *document = start && library_load(&library)
                           ? libxml.xmlReadDoc(start, nullptr, nullptr, options)
                           : nullptr;
    xmlXPathContext *context;
    xmlXPathObject *found;

    if (!document)
        return false;
    context = libxml.xmlXPathNewContext(document);
    found = libxml.xmlXPathEval((const xmlChar *)attributes, context);
    for (int i = 0; found && i < xmlXPathNodeSetGetLength(found->nodesetval); i++) {
        const xmlNode *text = found->nodesetval->nodeTab[i]->children;

        strlist_add(values, xstrdup(text ? (const char *)text->content : ""));
    }
    libxml.xmlXPathFreeObject(found);
    libxml.xmlXPathFreeContext(context);
    libxml.xmlFreeDoc(document);
    return true;
}

/* Runs a tool, and applies select_values() to its output, if there is any. */
static int read_values(const char *const *argv, const char *attributes, struct deadline deadline,
                       struct strlist *values)
{
    cleanup_free char *output = nullptr;
    int rc = run_tool(argv, deadline, &output);

    if (rc || !*output)
        return rc;
    return select_values(output, attributes, values) ? 0 : tool_reject_output(argv[0]);
}

int cib_values(const char *xpath, const char *attributes, struct deadline deadline,
               struct strlist *values)
{
    const char *const argv[] = {"cibadmin", "--query", "--xpath", xpath, nullptr};
    int rc = read_values(argv, attributes, deadline, values);

    if (rc != -ENODATA)
        return rc;
    *failure = '\0';
    return 0;
}

/* ---- The operation history ---- */

int cib_last_failure(const char *node, const char *resource, struct deadline deadline, char **cause)
{
    cleanup_free char *path =
        xasprintf("//node_state[@uname='%s']//lrm_rsc_op[@id='%s_last_failure_0']"
                  "[@rc-code!=190 and @rc-code!=191]"
                  "[@interval!=0 or (@rc-code!=0 and @rc-code!=8)]",
                  node, resource);
    cleanup_strlist struct strlist causes = {};
    int rc = cib_values(path, "//@exit-reason[.!=''] | //*[not(@exit-reason!='')]/@operation_key",
                        deadline, &causes);

    *cause = causes.count ? steal_pointer(&causes.item[0]) : nullptr;
    return rc;
}

/* Takes a resource twice. It selects a last failure that no action has followed. */
#define CURRENT_FAILURE                                                                            \
    "lrm_rsc_op[@id='%s_last_failure_0'][not(@call-id < ../lrm_rsc_op[@id='%s_last_0']/@call-id)]"
#define RUNNING_PROBE                                                                              \
    CURRENT_FAILURE "[@operation='monitor' and @interval=0][@rc-code=0 or @rc-code=8]"

static int has_history_entry(const char *path, struct deadline deadline, bool *exists)
{
    cleanup_strlist struct strlist ids = {};
    int rc = cib_values(path, "//lrm_rsc_op/@id", deadline, &ids);

    if (!rc)
        *exists = ids.count;
    return rc;
}

int cib_is_monitor_lost(const char *node, const char *resource, int64_t interval_ms,
                        struct deadline deadline, bool *is_lost)
{
    /* If the first result was degraded, a pending entry (status -1) outlives the cancellation. */
    cleanup_free char *path = xasprintf("//node_state[@uname='%s']//" CURRENT_FAILURE
                                        "[@rc-code=190 or @rc-code=191][@interval=%" PRId64 "]"
                                        "[not(@operation_key = ../lrm_rsc_op[@op-status!=-1]/@id)]",
                                        node, resource, resource, interval_ms);

    return has_history_entry(path, deadline, is_lost);
}

int cib_find_probes(const char *resource, struct deadline deadline, struct strlist *nodes,
                    struct strlist *calls)
{
    cleanup_free char *path =
        xasprintf("//node_state[@join='member'][.//" RUNNING_PROBE "]", resource, resource);
    cleanup_free char *attributes =
        xasprintf("//node_state/@uname | //" RUNNING_PROBE "/@call-id", resource, resource);
    cleanup_strlist struct strlist values = {};
    int rc = cib_values(path, attributes, deadline, &values);

    if (values.count % 2)
        return tool_reject_output("cibadmin");
    for (size_t i = 0; i < values.count; i++)
        strlist_append(i % 2 ? calls : nodes, values.item[i], nullptr);
    return rc;
}

int cib_is_probe_marked(const char *node, const char *resource, const char *mark,
                        struct deadline deadline, bool *is_marked)
{
    cleanup_free char *path = xasprintf(
        "/cib/status/node_state[@uname='%s']//" RUNNING_PROBE
        "[@call-id = /cib/configuration/nodes/node[@uname='%s']//nvpair[@name='%s']/@value]",
        node, resource, resource, node, mark);

    return has_history_entry(path, deadline, is_marked);
}

/* ---- Fencing ---- */

int fencing_is_pending(const char *node, struct deadline deadline, bool *is_pending)
{
    const char *const argv[] = {"stonith_admin", "--history",       node,
                                "--verbose",     "--output-as=xml", nullptr};
    cleanup_strlist struct strlist states = {};
    int rc = read_values(argv, "//@status", deadline, &states);

    *is_pending = strlist_contains(&states, "pending");
    return rc;
}

int fencing_count_devices(const char *node, struct deadline deadline, int *count)
{
    const char *const argv[] = {"stonith_admin", "--list", node, "--output-as=xml", nullptr};
    cleanup_strlist struct strlist counts = {};
    int rc = read_values(argv, "//@count", deadline, &counts);

    if (rc)
        return rc;
    if (!counts.count || sscanf(counts.item[0], "%9d", count) != 1)
        return tool_reject_output(argv[0]);
    return 0;
}

/* ---- Node names: <node id="1" uname="n1"/>, where id is the Corosync node ID ---- */

int cib_name_nodes(struct nodes *nodes, struct deadline deadline)
{
    const char *const argv[] = {"cibadmin", "--query", "--xpath", "//nodes", nullptr};
    cleanup_free char *output = nullptr;
    int rc = nodes_lack_names(nodes) ? run_tool(argv, deadline, &output) : 0;

    if (str_is_empty(output))
        return rc;
    for (struct node *node = nodes->node; node < nodes->node + nodes->count; node++) {
        cleanup_free char *path = xasprintf("//node[@id='%" PRIu32 "']/@uname", node->id);
        cleanup_strlist struct strlist names = {};

        if (node->is_unnamed && !select_values(output, path, &names))
            return tool_reject_output(argv[0]);
        if (!names.count || strlen(names.item[0]) >= sizeof(node->name))
            continue;
        strcpy(node->name, names.item[0]);
        node->is_unnamed = false;
    }
    return 0;
}

/* ---- Changes ---- */

int cib_touch(struct deadline deadline)
{
    cleanup_free char *update = xasprintf("--update=%lld", (long long)time(nullptr));
    const char *const argv[] = {"crm_attribute", "--name=last-lrm-refresh", update, nullptr};
    cleanup_free char *output = nullptr;

    return run_tool(argv, deadline, &output);
}

int cib_delete_meta(const char *resource, const char *name, struct deadline deadline)
{
    cleanup_free char *path =
        xasprintf("//resources/*[.//primitive[@id='%s']]//meta_attributes/nvpair[@name='%s']",
                  resource, name);
    const char *const argv[] = {"cibadmin", "--delete-all", "--force", "--xpath", path, nullptr};
    cleanup_free char *output = nullptr;

    return run_tool(argv, deadline, &output);
}

/*
 * Workaround for all versions (based_io.c): Pacemaker rewrites this file on every configuration
 * change, but stops doing so after a write has failed. The stamp therefore also changes
 * periodically.
 */
#define CIB_FILE "/var/lib/pacemaker/cib/cib.xml"
constexpr int STAMP_PERIOD_MS = 600000;

int64_t cib_change_stamp(void)
{
    struct stat file = {};

    (void)stat(CIB_FILE, &file);
    return file.st_mtim.tv_sec * 1000000000 + file.st_mtim.tv_nsec + clock_ms() / STAMP_PERIOD_MS;
}

/* ---- Node attributes ---- */

/*
 * The value is passed as --option=VALUE, so that a leading '-' is not taken for an option. attrd
 * recognizes an increment only at a certain position (attrd_expand_value()), but none of our values
 * contains one anywhere.
 */
int attr_set(const char *name, const char *value, struct deadline deadline)
{
    cleanup_free char *name_option = xasprintf("--name=%s", name);
    cleanup_free char *update = value ? xasprintf("--update=%s", value) : xstrdup("--delete");
    const char *const argv[] = {"attrd_updater", name_option, update, "--delay=0", nullptr};
    cleanup_free char *output = nullptr;
    int rc;

    if (strstr(update, "++") || strstr(update, "+="))
        return -EINVAL;
    rc = run_tool(argv, deadline, &output);
    return !value && rc == -ENODATA ? 0 : rc;
}

int attr_set_dampened(const char *name, const char *value, unsigned dampening_ms,
                      struct deadline deadline)
{
    cleanup_free char *name_option = xasprintf("--name=%s", name);
    cleanup_free char *update = xasprintf("--update-both=%s", value);
    cleanup_free char *delay = xasprintf("--delay=%ums", dampening_ms);
    const char *const argv[] = {"attrd_updater", name_option, update, delay, nullptr};
    cleanup_free char *output = nullptr;

    return run_tool(argv, deadline, &output);
}

/* Parses lines of the form name="NAME" host="NODE" value="VALUE". Warnings may surround them. */
static int parse_attrd_reply(char *output, struct strlist *values)
{
    static const char key[] = " value=\"";
    bool is_understood = !*output;

    for (char *rest = output, *line; (line = strsep(&rest, "\n"));) {
        const char *value = strstr(line, key), *end = strrchr(line, '"');

        if (!value || end < value + strlen(key))
            continue;
        is_understood = true;
        value += strlen(key);
        if (end > value)
            strlist_add(values, xasprintf("%.*s", (int)(end - value), value));
    }
    return is_understood ? 0 : tool_reject_output("attrd_updater");
}

/*
 * Workaround for 2.1.5, fixed in 2.1.6 (160a6afc82): in the environment of a resource agent,
 * attrd_updater ignores --all.
 */
int attrd_query(const char *scope, const char *name, struct deadline deadline,
                struct strlist *values)
{
    cleanup_free char *name_option = xasprintf("--name=%s", name);
    const char *const argv[] = {"attrd_updater", "--query", scope, name_option, nullptr};
    cleanup_free char *output = nullptr;
    cleanup_strlist struct strlist environment = {};
    const struct run_options options = {.environment = &environment, .deadline = deadline};
    int rc;

    for (char **variable = environ; *variable; variable++)
        if (!str_starts(*variable, "OCF_"))
            strlist_add(&environment, xstrdup(*variable));
    rc = run_tool_as(&options, argv, &output);
    return rc ? rc : parse_attrd_reply(output, values);
}

int attr_is_anywhere(const char *name, const char *value, struct deadline deadline, bool *found)
{
    cleanup_strlist struct strlist values = {};
    int rc = attrd_query("--all", name, deadline, &values);

    *found = strlist_contains(&values, value);
    return rc;
}

/* The time is written first, because a fail count without it would never expire. */
int attr_add_failure(const char *resource, int64_t interval_ms, struct deadline deadline)
{
    cleanup_free char *operation = xasprintf("%s#monitor_%lld", resource, (long long)interval_ms);
    cleanup_free char *time_name = xasprintf("last-failure-%s", operation);
    cleanup_free char *now = xasprintf("%lld", (long long)time(nullptr));
    cleanup_free char *count_option = xasprintf("--name=fail-count-%s", operation);
    const char *const argv[] = {"attrd_updater", count_option, "--update=value++", nullptr};
    cleanup_free char *output = nullptr;
    int rc = attr_set(time_name, now, deadline);

    if (rc)
        return rc;
    return run_tool(argv, deadline, &output);
}

int attr_set_permanent(const char *node, const char *name, const char *value,
                       struct deadline deadline)
{
    cleanup_free char *node_option = xasprintf("--node=%s", node);
    cleanup_free char *name_option = xasprintf("--name=%s", name);
    cleanup_free char *update = value ? xasprintf("--update=%s", value) : xstrdup("--delete");
    const char *const argv[] = {"crm_attribute",      node_option, name_option,
                                "--lifetime=forever", update,      nullptr};
    cleanup_free char *output = nullptr;

    return run_tool(argv, deadline, &output);
}

/*
 * A permanent attribute takes precedence because the configuration precedes the status in the CIB.
 */
int attr_get(const char *node, const char *name, struct deadline deadline, char **value)
{
    cleanup_free char *path =
        xasprintf("//nvpair[@name='%s' and @value!=''][ancestor::*/@uname='%s']", name, node);
    cleanup_strlist struct strlist values = {};
    int rc = cib_values(path, "//nvpair/@value", deadline, &values);

    *value = values.count ? steal_pointer(&values.item[0]) : nullptr;
    return rc;
}

int attr_get_all(const char *name, struct deadline deadline, struct strlist *values)
{
    cleanup_free char *path =
        xasprintf("//nvpair[@name='%s' and @value!=''][ancestor::*/@uname]", name);

    return cib_values(path, "//nvpair/@value", deadline, values);
}

int attr_count_others(const char *node, const char *name, const char *ignored_value,
                      struct deadline deadline, size_t *count)
{
    cleanup_free char *path =
        xasprintf("//node_state[@uname!='%s']/transient_attributes/*/nvpair[@name='%s' and "
                  "@value!='' and @value!='%s']",
                  node, name, ignored_value);
    cleanup_strlist struct strlist values = {};
    int rc = cib_values(path, "//nvpair/@value", deadline, &values);

    *count = values.count;
    return rc;
}
