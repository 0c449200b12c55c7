// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the prediction of whether a save fits in the stop timeout.
 */
#include "agents/cli/facts/save_fit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define BILLION "000000000"
#define MILLION "000000"
#define NEED    "save.needed=1 save.bytes="

static void verdicts(void **unused)
{
    static const struct {
        const char *reported;
        enum save_verdict verdict;
    } cases[] = {
        {"", SAVE_UNKNOWN},
        {"save.needed=1", SAVE_UNKNOWN},
        {NEED "lots", SAVE_UNKNOWN},
        {"save.needed=0 save.bytes=50" BILLION, SAVE_NOT_NEEDED},
        {NEED "1" MILLION " save.fails=1", SAVE_FAILS},
        /* No save was measured. */
        {NEED "500" MILLION, SAVE_FITS},
        {NEED "5" BILLION, SAVE_UNMEASURED},
        {NEED "1" MILLION " save.least-ms=100000", SAVE_TOO_SLOW},
        /* A save of the same size was measured. */
        {NEED "5" BILLION " save.last-s=60 save.last-bytes=5" BILLION, SAVE_FITS},
        {NEED "5" BILLION " save.last-s=100 save.last-bytes=5" BILLION, SAVE_TOO_SLOW},
        {NEED "1" MILLION " save.last-s=100 save.last-bytes=1" MILLION, SAVE_TOO_SLOW},
        /* The dataset has grown or shrunk since. */
        {NEED "9" BILLION " save.last-s=60 save.last-bytes=5" BILLION, SAVE_TOO_SLOW},
        {NEED "1" BILLION " save.last-s=200 save.last-bytes=5" BILLION, SAVE_FITS},
        {NEED "100" MILLION " save.last-s=40 save.last-bytes=10" MILLION, SAVE_TOO_SLOW},
        {NEED "500" MILLION " save.last-s=1 save.last-bytes=1" MILLION, SAVE_FITS},
        {NEED "5" BILLION " save.last-s=0 save.last-bytes=1" MILLION, SAVE_UNMEASURED},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_strlist struct strlist lines = {};
        struct facts_node node = {};
        struct save_fit fit;

        strlist_split(cases[i].reported, &lines);
        node.selfcheck = selfcheck_parse(&lines);
        fit = save_fit_evaluate(&node, 120000);
        if (fit.verdict != cases[i].verdict)
            fail_msg("'%s': verdict %d", cases[i].reported, fit.verdict);
        selfcheck_free(node.selfcheck);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
