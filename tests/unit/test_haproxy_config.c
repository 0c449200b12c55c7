// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests that an exit reason keeps the location and cause of an HAProxy alert, but no configuration
 * values. The samples come from HAProxy 2.6.
 */
#include "agents/haproxy/server/alert.h"

#include "lib/base/memory.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#define ALERT "[NOTICE]   (7) : haproxy version is 2.6.12\n[ALERT]    (7) : config : "
#define MORE  "(see haproxy -c)"

static void alerts_omit_configuration_values(void **state)
{
    static const char *const samples[][2] = {
        {"Fatal errors found in configuration.", "Fatal errors found in configuration."},
        {"Starting proxy main: cannot bind socket (Address already in use) [127.0.0.1:80]",
         "Starting proxy main: cannot bind socket (Address already in use) [127.0.0.1:80]"},
        {"parsing [/e/h.cfg:2] : unknown keyword 'sentev' in 'global' section",
         "parsing [/e/h.cfg:2] : unknown keyword " MORE},
        {"parsing [/e/h.cfg:11] : 'tcp-check send' : expects 'comment' but got 'hunter2' as "
         "argument..",
         "parsing [/e/h.cfg:11] : " MORE},
        {"parsing [/e/h.cfg:5] : 'bind :1' in section 'listen' : inconsistencies between private "
         "key and certificate loaded '/e/a.pem'.",
         "inconsistencies between private key and certificate loaded '/e/a.pem'."},
        {"sendmsg()/writev() failed in logger #1: No such file or directory (errno=2)\n"
         "[ALERT]    (7) : config : parsing [/e/h.cfg:11] : no port",
         "parsing [/e/h.cfg:11] : no port"},
        {"parsing [/e/h.cfg:3] : user/uid already specified. Continuing.\n"
         "[ALERT]    (7) : config : parsing [/e/h.cfg:11] : no port",
         "parsing [/e/h.cfg:11] : no port"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        cleanup_free char *output =
            xasprintf(ALERT "%s\n[ALERT]    (7) : another\n", samples[i][0]);
        cleanup_free char *text = haproxy_alert(output, 7);

        assert_string_equal(text, samples[i][1]);
    }
}

static void warnings_and_other_processes_are_ignored(void **state)
{
    assert_null(haproxy_alert(ALERT "of process 7\n", 8));
    assert_null(haproxy_alert("[WARNING]  (7) : config : no alert\n", 0));
    assert_null(haproxy_alert("", 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alerts_omit_configuration_values),
        cmocka_unit_test(warnings_and_other_processes_are_ignored),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
