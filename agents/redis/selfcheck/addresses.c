// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The vrrp agent finds its interface by the addresses, and IPaddr2 by the routes.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/ha/text/format.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/interfaces.h"
#include <errno.h>
#include <net/if.h>
#include <string.h>

#define PARAMETERS                                                                                 \
    "//resources//primitive[@type='IPaddr2' or @type='vrrp']"                                      \
    "/param[@name='ip' or @name='nic']/@value"

/* Returns the value of "subnet.IP", or NULL if the routes cannot be read. */
static const char *find_subnet(const char *ip, struct deadline deadline)
{
    const char *const argv[] = {
        "ip", "-o", strchr(ip, ':') ? "-6" : "-4", "route", "list", "match", ip, nullptr};
    cleanup_run struct run_result result = {};
    char address[INET6_ADDRSTRLEN];

    if (address_find_in_subnet(ip, (const char *const[]){ip, nullptr}, address))
        return "address";
    if (run_program(argv, deadline, &result) || result.exit_code)
        return nullptr;
    for (char *rest = result.output, *line; (line = strsep(&rest, "\n"));) {
        if (strstr(line, " dev ") && !strstr(line, " via ") && !str_starts(line, "default"))
            return "route";
    }
    return "none";
}

static void report_parameter(char *value, struct deadline deadline)
{
    const char *subnet;

    str_one_line(value);
    if (!address_is_numeric(value)) {
        /* IPaddr2 accepts a label after the name, as in eth0:1. */
        SELFCHECK_PRINT(interface_exists,
                        if_nametoindex(text_format("%.*s", (int)strcspn(value, ":"), value)) != 0,
                        .subject = value);
        return;
    }
    subnet = find_subnet(value, deadline);
    if (subnet)
        SELFCHECK_PRINT(subnet, subnet, .subject = value);
    else
        SELFCHECK_PRINT(addresses_failure, "`ip route list` has failed");
}

void report_addresses(struct deadline deadline)
{
    cleanup_strlist struct strlist values = {};
    int rc = effective_values(PARAMETERS, deadline, &values);

    /* Other findings say that Pacemaker is not running. */
    if (rc && rc != -ENOTCONN)
        SELFCHECK_PRINT(addresses_failure, tool_failure());
    for (size_t i = 0; i < values.count; i++)
        report_parameter(values.item[i], deadline);
}
