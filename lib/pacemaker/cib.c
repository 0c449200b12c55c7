// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Queries the CIB with cibadmin, and writes node attributes with attrd_updater and crm_attribute.
 * cibadmin prints each element's attributes within a single tag, so no XML parser is needed.
 */
#include "lib/pacemaker/cib.h"

#include "lib/base/util.h"
#include "lib/pacemaker/private.h"
#include "lib/process/run.h"
#include <errno.h>
#include <inttypes.h>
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
static _Thread_local char failure[TOOL_FAILURE_SIZE];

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
        rc || result->exit_code ? run_describe_failure(argv[0], rc, result) : NULL;

    tool_set_failure(text ? text : "");
    /* The errors of exec, such as ENOENT and EACCES, must not be taken for Pacemaker's replies. */
    return rc && rc != -ETIMEDOUT ? -ENOEXEC : rc;
}

int run_tool_as(const struct run_options *options, const char *const *argv, char **output)
{
    cleanup_run struct run_result result = {0};
    int rc = run_tool_program(options, argv, &result);

    if (!rc)
        rc = exit_error(result.exit_code);
    *output = rc ? NULL : steal_pointer(&result.output);
    return rc;
}

int run_tool(const char *const *argv, struct deadline deadline, char **output)
{
    return run_tool_as(&(struct run_options){.deadline = deadline}, argv, output);
}

/* ---- cibadmin ---- */

/*
 * Runs an XPath query. *xml, which the caller frees, is "" if nothing matches and NULL on failure.
 */
static int query(const char *xpath, struct deadline deadline, char **xml)
{
    const char *const argv[] = {"cibadmin", "--query", "--xpath", xpath, NULL};
    int rc = run_tool(argv, deadline, xml);

    if (!rc && **xml && !strchr(*xml, '<')) {
        free(steal_pointer(xml));
        return tool_reject_output(argv[0]);
    }
    if (rc != -ENODATA)
        return rc;
    *failure = '\0';
    *xml = xstrdup("");
    return 0;
}

/*
 * Returns the value of an attribute in the tag that starts at `tag`, or NULL. The caller frees it.
 */
static char *tag_value(const char *tag, const char *name)
{
    cleanup_free char *tag_text = strndup(tag, strcspn(tag, ">"));
    cleanup_free char *prefix = xasprintf(" %s=\"", name);
    const char *found = strstr(tag_text, prefix);

    return found ? strndup(found + strlen(prefix), strcspn(found + strlen(prefix), "\"")) : NULL;
}

void xml_decode_entities(char *text)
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

int cib_values(const char *xpath, const char *element, const char *attribute,
               struct deadline deadline, struct strlist *values)
{
    cleanup_free char *prefix = xasprintf("<%s ", element);
    cleanup_free char *xml = NULL;
    int rc = query(xpath, deadline, &xml);

    for (const char *tag = xml; tag && (tag = strstr(tag, prefix)); tag++) {
        char *value = tag_value(tag, attribute);

        if (value)
            strlist_add(values, value);
    }
    return rc;
}

/* ---- The operation history ---- */

int cib_last_failure(const char *node, const char *resource, struct deadline deadline, char **cause)
{
    cleanup_free char *path =
        xasprintf("//node_state[@uname='%s']//lrm_rsc_op[@id='%s_last_failure_0']"
                  "[@rc-code!=190 and @rc-code!=191]"
                  "[@interval!=0 or (@rc-code!=0 and @rc-code!=8)]",
                  node, resource);
    cleanup_free char *xml = NULL, *reason = NULL;
    int rc = query(path, deadline, &xml);
    const char *tag = rc ? NULL : strstr(xml, "<lrm_rsc_op ");

    *cause = NULL;
    if (!tag)
        return rc;
    reason = tag_value(tag, "exit-reason");
    if (str_is_empty(reason)) {
        *cause = tag_value(tag, "operation_key");
        return 0;
    }
    xml_decode_entities(reason);
    *cause = steal_pointer(&reason);
    return 0;
}

int cib_delete_canceled_monitor(const char *node, const char *resource, int64_t interval_ms,
                                struct deadline deadline)
{
    /* If the first result was degraded, a pending entry (status -1) outlives the cancellation. */
    cleanup_free char *path =
        xasprintf("//node_state[@uname='%s']//lrm_rsc_op[@id='%s_last_failure_0']"
                  "[@rc-code=190 or @rc-code=191][@interval=%" PRId64 "]"
                  "[not(@operation_key = ../lrm_rsc_op[@op-status!=-1]/@id)]"
                  "[not(@call-id < ../lrm_rsc_op[@id='%s_last_0']/@call-id)]",
                  node, resource, interval_ms, resource);
    const char *const argv[] = {"cibadmin", "--delete", "--xpath", path, NULL};
    cleanup_free char *xml = NULL, *output = NULL;
    /* A query is answered locally, whereas a deletion has to wait for Corosync. */
    int rc = query(path, deadline, &xml);

    if (rc)
        return rc;
    return *xml ? run_tool(argv, deadline, &output) : -ENODATA;
}

/* ---- Fencing ---- */

int fencing_is_pending(const char *node, struct deadline deadline, bool *is_pending)
{
    const char *const argv[] = {"stonith_admin", "--history",       node,
                                "--verbose",     "--output-as=xml", NULL};
    cleanup_free char *xml = NULL;
    int rc = run_tool(argv, deadline, &xml);

    *is_pending = xml && strstr(xml, " status=\"pending\"");
    return rc;
}

int fencing_count_devices(const char *node, struct deadline deadline, int *count)
{
    const char *const argv[] = {"stonith_admin", "--list", node, "--output-as=xml", NULL};
    cleanup_free char *xml = NULL;
    int rc = run_tool(argv, deadline, &xml);
    const char *attribute = rc ? NULL : strstr(xml, " count=\"");

    if (rc)
        return rc;
    if (!attribute || sscanf(attribute, " count=\"%9d", count) != 1)
        return tool_reject_output(argv[0]);
    return 0;
}

/* ---- Node names: <node id="1" uname="n1"/>, where id is the Corosync node ID ---- */

void cib_parse_node_names(const char *xml, struct nodes *nodes)
{
    for (; (xml = strstr(xml, "<node ")); xml++) {
        cleanup_free char *id = tag_value(xml, "id");
        cleanup_free char *name = tag_value(xml, "uname");
        int64_t number;

        /* Remote nodes have non-numeric IDs. */
        if (!name || parse_int64(id, 1, UINT32_MAX, &number))
            continue;
        for (struct node *node = nodes->node; node < nodes->node + nodes->count; node++) {
            if (!node->is_unnamed || node->id != number || strlen(name) >= sizeof(node->name))
                continue;
            strcpy(node->name, name);
            node->is_unnamed = false;
        }
    }
}

int cib_name_nodes(struct nodes *nodes, struct deadline deadline)
{
    cleanup_free char *xml = NULL;
    int rc = nodes_lack_names(nodes) ? query("//nodes/node", deadline, &xml) : 0;

    if (xml)
        cib_parse_node_names(xml, nodes);
    return rc;
}

/* ---- Changes ---- */

int cib_touch(struct deadline deadline)
{
    cleanup_free char *update = xasprintf("--update=%lld", (long long)time(NULL));
    const char *const argv[] = {"crm_attribute", "--name=last-lrm-refresh", update, NULL};
    cleanup_free char *output = NULL;

    return run_tool(argv, deadline, &output);
}

int cib_delete_meta(const char *resource, const char *name, struct deadline deadline)
{
    cleanup_free char *path =
        xasprintf("//resources/*[.//primitive[@id='%s']]//meta_attributes/nvpair[@name='%s']",
                  resource, name);
    const char *const argv[] = {"cibadmin", "--delete-all", "--force", "--xpath", path, NULL};
    cleanup_free char *output = NULL;

    return run_tool(argv, deadline, &output);
}

/*
 * Pacemaker rewrites this file on every configuration change, but stops doing so after a write has
 * failed. The stamp therefore also changes periodically.
 */
#define CIB_FILE        "/var/lib/pacemaker/cib/cib.xml"
#define STAMP_PERIOD_MS 600000

int64_t cib_change_stamp(void)
{
    struct stat file = {0};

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
    const char *const argv[] = {"attrd_updater", name_option, update, "--delay=0", NULL};
    cleanup_free char *output = NULL;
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
    const char *const argv[] = {"attrd_updater", name_option, update, delay, NULL};
    cleanup_free char *output = NULL;

    return run_tool(argv, deadline, &output);
}

/*
 * The tool prints one line for each node: name="NAME" host="NODE" value="VALUE". In the environment
 * of a resource agent, version 2.1.5 ignores --all and prints only the local node.
 */
int attr_is_anywhere(const char *name, const char *value, struct deadline deadline, bool *found)
{
    cleanup_free char *name_option = xasprintf("--name=%s", name);
    cleanup_free char *field = xasprintf(" value=\"%s\"", value);
    const char *const argv[] = {"attrd_updater", "--query", "--all", name_option, NULL};
    cleanup_free char *output = NULL;
    cleanup_strlist struct strlist environment = {0};
    const struct run_options options = {.environment = &environment, .deadline = deadline};
    int rc;

    for (char **variable = environ; *variable; variable++)
        if (!str_starts(*variable, "OCF_"))
            strlist_add(&environment, xstrdup(*variable));
    rc = run_tool_as(&options, argv, &output);
    *found = output && strstr(output, field);
    return rc;
}

/* The time is written first, because a fail count without it would never expire. */
int attr_add_failure(const char *resource, int64_t interval_ms, struct deadline deadline)
{
    cleanup_free char *operation = xasprintf("%s#monitor_%lld", resource, (long long)interval_ms);
    cleanup_free char *time_name = xasprintf("last-failure-%s", operation);
    cleanup_free char *now = xasprintf("%lld", (long long)time(NULL));
    cleanup_free char *count_option = xasprintf("--name=fail-count-%s", operation);
    const char *const argv[] = {"attrd_updater", count_option, "--update=value++", NULL};
    cleanup_free char *output = NULL;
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
                                "--lifetime=forever", update,      NULL};
    cleanup_free char *output = NULL;

    return run_tool(argv, deadline, &output);
}

/*
 * A permanent attribute takes precedence because the configuration precedes the status in the CIB.
 */
int attr_get(const char *node, const char *name, struct deadline deadline, char **value)
{
    cleanup_free char *path =
        xasprintf("//*[@uname='%s']//nvpair[@name='%s' and @value!='']", node, name);
    cleanup_strlist struct strlist values = {0};
    int rc = cib_values(path, "nvpair", "value", deadline, &values);

    *value = values.count ? steal_pointer(&values.item[0]) : NULL;
    return rc;
}

int attr_get_all(const char *name, struct deadline deadline, struct strlist *values)
{
    cleanup_free char *path = xasprintf("//*[@uname]//nvpair[@name='%s' and @value!='']", name);

    return cib_values(path, "nvpair", "value", deadline, values);
}

int attr_count_others(const char *node, const char *name, const char *ignored_value,
                      struct deadline deadline, size_t *count)
{
    cleanup_free char *path = xasprintf("//node_state[@uname!='%s']//nvpair[@name='%s' and "
                                        "@value!='' and @value!='%s']",
                                        node, name, ignored_value);
    cleanup_strlist struct strlist values = {0};
    int rc = cib_values(path, "nvpair", "value", deadline, &values);

    *count = values.count;
    return rc;
}
