// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs redis-ha-cib. Agents link this file, so it uses neither libxml2 nor Pacemaker's libraries.
 */
#include "lib/pacemaker/effective.h"

#include "lib/base/str.h"
#include "lib/pacemaker/private.h"
#include <limits.h>
#include <string.h>
#include <unistd.h>

static char program[PATH_MAX] = RHA_LIBEXEC_DIR "/" EFFECTIVE_PROGRAM;

void effective_set_program(const char *path)
{
    snprintf(program, sizeof(program), "%s", path);
}

const char *effective_program(void)
{
    /* If the other helpers are installed, an error names the place where this one belongs. */
    bool is_installed =
        access(program, F_OK) == 0 || access(RHA_LIBEXEC_DIR "/redis-watch", F_OK) == 0;

    return is_installed ? program : EFFECTIVE_PROGRAM;
}

int effective_values(const char *xpath, struct deadline deadline, struct strlist *values)
{
    const char *const argv[] = {effective_program(), "--xpath", xpath, nullptr};
    cleanup_free char *output = nullptr;
    int rc = run_tool(argv, deadline, &output);

    if (rc)
        return rc;
    if (!str_starts(output, EFFECTIVE_MATCHES))
        return tool_reject_output(argv[0]);
    for (char *rest = output + strlen(EFFECTIVE_MATCHES); !str_is_empty(rest);)
        strlist_add(values, xstrdup(strsep(&rest, "\n")));
    return 0;
}

static int has_match(const char *xpath, struct deadline deadline, bool *matches)
{
    cleanup_strlist struct strlist found = {};
    int rc = effective_values(xpath, deadline, &found);

    *matches = found.count > 0;
    return rc;
}

int cib_is_managed(const char *node, const char *resource, struct deadline deadline, bool *managed)
{
    cleanup_free char *path = xasprintf("//primitive[@id='%s'][@managed='true']"
                                        "[not(//node[@uname='%s'][@maintenance='true'])]/@id",
                                        resource, node);

    return has_match(path, deadline, managed);
}

int cib_is_disabled(const char *resource, struct deadline deadline, bool *is_disabled)
{
    cleanup_free char *path = xasprintf("//primitive[@id='%s']/ancestor-or-self::*"
                                        "/meta[@name='target-role']/@keyword[.='stopped']",
                                        resource);

    return has_match(path, deadline, is_disabled);
}

int cib_node_attribute(const char *node, const char *name, struct deadline deadline, char **value)
{
    cleanup_free char *path =
        xasprintf("//node[@uname='%s']/*[@name='%s']/@value[.!='']", node, name);
    cleanup_strlist struct strlist values = {};
    int rc = effective_values(path, deadline, &values);

    *value = values.count ? xstrdup(values.item[0]) : nullptr;
    return rc;
}

/* ---- Virtual IPs ---- */

/*
 * These select the resources colocated with a primitive in either direction. They take its ID,
 * and a predicate on its role.
 */
#define NOT_NEGATIVE          "[not(starts-with(@score, '-'))]"
#define COLOCATION            "//rsc_colocation" NOT_NEGATIVE
#define COLOCATED(one, other) COLOCATION "[@" one " = " CIB_OWN_IDS "]%s/@" other
#define IN_SET                                                                                     \
    COLOCATION "[resource_set" NOT_NEGATIVE "[resource_ref/@id = " CIB_OWN_IDS                     \
               "]%s]/*/resource_ref/@id"
#define COLOCATED_IDS  COLOCATED("with-rsc", "rsc") " | " COLOCATED("rsc", "with-rsc") " | " IN_SET
#define GROUP_ID       CIB_PRIMITIVE "/parent::group/@id"
#define PROMOTED(role) (to_primary ? "[@" role "='Promoted' or @" role "='Master']" : "")

#define ENDPOINT_META "meta[@name='" CIB_ENDPOINT_META "']"
#define MAY_BE_ENDPOINT                                                                            \
    "[not(@provider='redis-ha') or @type='vrrp'][not(" ENDPOINT_META CIB_IS_FALSE ")]"
/* These are the IDs that `redis-ha setup` gives a virtual IP and its colocation constraint. */
#define MADE_BY_SETUP                                                                              \
    "((starts-with(@id, 'floating-ip') or @id = '%s-ip') and @id = "                               \
    "//rsc_colocation[@id = 'floating-ip-place' or @id = concat(@rsc, '-place')]/@rsc)"

char *cib_endpoints_xpath(const char *resource, bool to_primary)
{
    return xasprintf(CIB_PRIMITIVES_IN(COLOCATED_IDS " | " GROUP_ID) MAY_BE_ENDPOINT, resource,
                     PROMOTED("with-rsc-role"), resource, PROMOTED("rsc-role"), resource,
                     PROMOTED("role"), resource);
}

/* Appends the distinct addresses of those endpoints whose `ip` parameter matches a predicate. */
static int add_addresses(const char *resource, bool to_primary, const char *predicate,
                         struct deadline deadline, struct strlist *addresses)
{
    cleanup_free char *endpoints = cib_endpoints_xpath(resource, to_primary);
    cleanup_free char *path = xasprintf("%s/param[@name='ip'][%s]/@value", endpoints, predicate);
    cleanup_strlist struct strlist found = {};
    int rc = effective_values(path, deadline, &found);

    for (size_t i = 0; i < found.count; i++) {
        if (!strlist_contains(addresses, found.item[i]))
            strlist_add(addresses, xstrdup(found.item[i]));
    }
    return rc;
}

int cib_addresses_of(const char *resource, bool to_primary, struct deadline deadline,
                     struct strlist *addresses)
{
    return add_addresses(resource, to_primary, "true()", deadline, addresses);
}

int cib_addresses_on(const char *node, const char *resource, struct deadline deadline,
                     struct strlist *addresses)
{
    cleanup_free char *predicate = xasprintf("not(@node) or @node='%s'", node);

    return add_addresses(resource, false, predicate, deadline, addresses);
}

int cib_declared_addresses_of(const char *resource, struct deadline deadline,
                              struct strlist *addresses)
{
    cleanup_free char *predicate =
        xasprintf("parent::*[" ENDPOINT_META CIB_IS_TRUE " or " MADE_BY_SETUP "]", resource);

    return add_addresses(resource, true, predicate, deadline, addresses);
}

/* ---- Resources ---- */

int cib_resources_of(const char *agent, struct deadline deadline, struct strlist *ids)
{
    cleanup_free char *path =
        xasprintf("//resources//primitive[@provider='redis-ha' and @type='%s']/@id", agent);

    return effective_values(path, deadline_min(deadline, deadline_in(CIB_QUERY_MS)), ids);
}
