// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds routes, configurations and statistics for the tests of haproxy-watch.
 */
#ifndef RHA_TEST_HAPROXY_SAMPLES_H
#define RHA_TEST_HAPROXY_SAMPLES_H

#include "agents/haproxy/watch/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "lib/base/memory.h"
#include <string.h>

/* This is the header of `show stat`, reduced to the columns that we use. */
#define HEAD "# pxname,svname,status,type,check_status,addr,scur,slim,last_chk,uweight\n"

/* Returns an open route of the resource "redis", with n2 as the primary of n1 and n3. */
static inline struct route sample_route(void)
{
    static const struct route route = {
        .resource = "redis",
        .epoch = 7,
        .serial = 100,
        .state = ROUTE_OPEN,
        .count = 3,
        .server = {{.node = "n2", .host = "192.0.2.12", .port = 6379},
                   {.node = "n1", .host = "192.0.2.11", .port = 6379},
                   {.node = "n3", .host = "192.0.2.13", .port = 6379}}};

    return route;
}

/*
 * Returns the backends of a configuration, with a route unless it is NULL. The caller frees them.
 */
static inline struct backends *sample_backends(const char *config, const struct route *route)
{
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    struct backends *backends = xcalloc(1, sizeof(*backends));

    haproxy_sections_add_text(&sections, config);
    backends_declare(backends, &sections);
    if (route)
        assert_non_null(route_table_update(&backends->routes, route, 0));
    return backends;
}

/* Compares a plan, in the order of its execution, with the expected text. */
static inline void assert_plan(const struct plan *plan, const char *expected)
{
    cleanup_free char *disable = strlist_join((const char *const *)plan->disable.item, "", "");
    cleanup_free char *enable = strlist_join((const char *const *)plan->enable.item, "", "");
    cleanup_free char *clients =
        strlist_join((const char *const *)plan->to_disconnect.item, " ", " ");
    cleanup_free char *readdress = strlist_join((const char *const *)plan->readdress.item, "", "");
    cleanup_free char *all =
        xasprintf("%s%s%s%s%s%s", disable, enable, *clients ? "disconnect " : "", clients,
                  *clients ? ";" : "", readdress);

    assert_string_equal(all, expected);
}

#endif
