// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests which differences between running servers are harmful, and that none reveals a secret.
 */
#include "lib/ha/redis_resource/messages/differences.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka.h requires setjmp.h, stdarg.h and stddef.h.
#include <cmocka.h>

static void users_are_compared_by_what_they_allow(void **state)
{
    static const struct {
        const char *replica, *primary, *phrase;
        bool is_harmful;
    } cases[] = {
        {"on #a ~* +@all", "on sanitize-payload #a ~* alldbs +@all", nullptr, false},
        {"on #a #b ~x ~y +get", "on #b #a ~y ~x +get", nullptr, false},
        {"on +@all -exec -client|list", "on +@all -client|list -exec", nullptr, false},
        {"on +@read +set -keys +del", "on +@read -keys +del +set", nullptr, false},
        {"on +get +acl -acl|save -acl|log", "on +acl -acl|log -acl|save +get", nullptr, false},
        {"on (~z -@all +set +get) (~y +del)", "on (~z -@all +get +set) (~y +del)", nullptr, false},
        {"on +set +get -keys", "on +set -@admin +get -keys", "has additional permissions", false},
        {"on (~z +set) (~y +get)", "on (~z +get) (~y +set)", "has other permissions", true},
        {"on +@all +acl|log -acl", "on +@all -acl +acl|log", "has other permissions", true},
        {"off #a ~* +@all", "on #a ~* +@all", "is disabled", true},
        {"on #a ~* +@all", "on #b ~* +@all", "has a different password", true},
        {"on #a ~* +@all", "on #a #b ~* +@all", "lacks a password", true},
        {"on nopass ~* +@all", "on #a ~* +@all", "has a different password", true},
        {"on #a ~x +@all", "on #a ~* +@all", "lacks permissions", true},
        {"on #a ~* resetchannels +@all", "on #a ~* &* +@all", "lacks permissions", true},
        {"on #a ~* +@all -keys", "on #a ~* +@all", "lacks permissions", true},
        {"on #a ~* -@all +get", "on #a ~* -@all +get +set", "lacks permissions", true},
        {"on #a ~* +@read -get", "on #a ~* -get +@read", "has other permissions", true},
        {"on #a ~* +get", "on #a ~* +get (~z -@all +set)", "lacks permissions", true},
        {"on #a ~* db=1 +get", "on #a ~* alldbs +get", "lacks permissions", true},
        {"on #a ~* resetdbs +get", "on #a ~* db=0 +get", "lacks permissions", true},
        {"on #a ~* db=0,1 +get", "on #a ~* db=1 +get", "has additional permissions", false},
        {"on #a ~* -@all", "on #a ~* -@all role=r", "lacks permissions", true},
        {"on #a (~x +get) role=r,s", "on #a (~x +get) role=s,r", nullptr, false},
        {"on #a role=r,s", "on #a role=s", "has additional permissions", false},
        {"on #a ~* +get", "on #a ~* future +get", "has other permissions", true},
        {"on #a ~* +@all", "on #a ~x +@all -keys", "has additional permissions", false},
        {"on #a ~* -@all +get +set", "on #a ~* -@all +set", "has additional permissions", false},
        {"on #a #b ~* +@all", "on #a ~* +@all", "has an additional password", false},
        {"on #a ~* +@all", "off #a ~* +@all", "is enabled", false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        bool is_harmful = false;
        const char *phrase =
            user_rules_compare(cases[i].replica, cases[i].primary, true, &is_harmful);

        if (!str_eq(phrase ? phrase : "", cases[i].phrase ? cases[i].phrase : ""))
            fail_msg("%s / %s: %s", cases[i].replica, cases[i].primary, phrase);
        assert_int_equal(is_harmful, cases[i].is_harmful);
    }
}

/* These are the rules that Redis 7.0 and Redis 8 print for the same line of redis.conf. */
static void command_rules_that_a_version_rewrites_are_not_harmful(void **state)
{
    static const char old[] = "on #a ~* +@all -@admin -swapdb -flushdb -flushall -sort -restore";
    bool is_harmful = true;

    assert_non_null(
        user_rules_compare(old, "on #a ~* +@all -@dangerous +info", false, &is_harmful));
    assert_false(is_harmful);
    assert_string_equal(user_rules_compare(old, "on #b ~* +@all -@dangerous", false, &is_harmful),
                        "has a different password");
    assert_true(is_harmful);
}

/* Compares two lists of NAME=VALUE, with users that cannot be read. */
static struct report_comparison compare_settings(const char *on_replica, const char *on_primary)
{
    cleanup_running_config struct running_config replica = {.unknown = REPORT_UNKNOWN_USERS};
    cleanup_running_config struct running_config primary = {};
    cleanup_differences struct differences list = {};
    struct report_comparison result = {};

    strlist_split(on_replica, &replica.settings);
    strlist_split(on_primary, &primary.settings);
    differences_find(&replica, &primary, nullptr, &list);
    differences_summarize(&list, &result);
    return result;
}

static void settings_are_harmful_if_the_replica_offers_less(void **state)
{
    static const struct {
        const char *replica, *primary, *harmful, *harmless;
    } cases[] = {
        {"maxmemory=5", "maxmemory=9", "maxmemory is 5 instead of 9", ""},
        {"maxmemory=5", "maxmemory=0", "maxmemory is 5 instead of 0", ""},
        {"maxmemory-clients=5%", "maxmemory-clients=9%", "maxmemory-clients is 5% instead of 9%",
         ""},
        {"maxclients=many", "maxclients=9", "maxclients has a different value", ""},
        {"databases=4", "databases=16", "databases is 4 instead of 16", ""},
        {"appendonly=no", "appendonly=yes", "appendonly is no instead of yes", ""},
        {"maxmemory=5 maxmemory-policy=allkeys-lru", "maxmemory-policy=noeviction",
         "maxmemory-policy is allkeys-lru instead of noeviction", ""},
        {"maxmemory=5 maxmemory-policy=allkeys-lru", "maxmemory-policy=allkeys-lfu", "",
         "maxmemory-policy is allkeys-lru instead of allkeys-lfu"},
        {"requirepass=123", "requirepass=456", "requirepass has a different value", ""},
        {"vault.pin=123 future=a", "vault.pin=456 future=b", "",
         "vault.pin has a different value; future has a different value"},
        {"lua-time-limit=1", "lua-time-limit=2", "", "lua-time-limit is 1 instead of 2"},
        {"busy-reply-threshold=1 lua-time-limit=1", "busy-reply-threshold=2 lua-time-limit=2", "",
         "busy-reply-threshold is 1 instead of 2"},
        {"commandlog-slow-execution-max-len=1 slowlog-max-len=1",
         "commandlog-slow-execution-max-len=2 slowlog-max-len=2", "",
         "slowlog-max-len is 1 instead of 2"},
        {"bind=a dir=/a masterauth=a min-slaves-to-write=0",
         "bind=b dir=/b masterauth=b min-slaves-to-write=1 only-here=1", "", ""},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct report_comparison result = compare_settings(cases[i].replica, cases[i].primary);

        assert_string_equal(result.groups[REPORT_GROUP_SETTINGS].text, cases[i].harmful);
        assert_string_equal(result.groups[REPORT_GROUP_HARMLESS].text, cases[i].harmless);
        assert_int_equal(result.unknown, REPORT_UNKNOWN_USERS);
    }
}

static void what_the_primary_lacks_is_a_surplus(void **state)
{
    static const struct {
        const char *replica, *primary;
        enum report_group group;
    } cases[] = {
        {"app on #a +get", nullptr, REPORT_GROUP_SURPLUS},
        {"app on #a #b +get", "app on #a +get", REPORT_GROUP_SURPLUS},
        {"app on #a +get +set", "app on #a +get", REPORT_GROUP_SURPLUS},
        {"app on #a +get", "app off #a +get", REPORT_GROUP_SURPLUS},
        {"app off #a +get", nullptr, REPORT_GROUP_HARMLESS},
        {"app on #a +get", "app on #b +get", REPORT_GROUP_USERS},
    };
    struct report_comparison result = compare_settings("maxmemory=0", "maxmemory=5");

    assert_string_equal(result.groups[REPORT_GROUP_SURPLUS].text, "maxmemory is 0 instead of 5");
    assert_int_equal(result.groups[REPORT_GROUP_SETTINGS].count, 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_running_config struct running_config replica = {}, primary = {};
        cleanup_differences struct differences list = {};

        strlist_add(&replica.users, xstrdup(cases[i].replica));
        if (cases[i].primary)
            strlist_add(&primary.users, xstrdup(cases[i].primary));
        differences_find(&replica, &primary, nullptr, &list);
        differences_summarize(&list, &result);
        for (enum report_group group = 0; group < REPORT_GROUPS; group++)
            assert_int_equal(result.groups[group].count, group == cases[i].group);
    }
}

/* The lines of ACL LIST are separated by semicolons. */
static void read_acl(const char *text, struct running_config *config)
{
    cleanup_free char *copy = xstrdup(text);
    cleanup_strlist struct strlist lines = {};

    for (char *rest = copy; rest;)
        strlist_add(&lines, xstrdup(strsep(&rest, ";")));
    running_config_parse_users(&lines, config);
}

#define HOLDER "user app on #a resetchannels -@all role=r"

static void roles_are_compared(void **state)
{
    static const struct {
        const char *replica, *primary, *text;
        enum report_group group;
    } cases[] = {
        {"role r ~* -@all +get;" HOLDER, "role r ~* -@all +get +set;" HOLDER,
         "role r lacks permissions", REPORT_GROUP_USERS},
        {"role r ~* db=0 +@all;" HOLDER, "role r ~* +@all;" HOLDER, "role r lacks permissions",
         REPORT_GROUP_USERS},
        {"role r ~* +@all;" HOLDER, "role r ~* -@all +get;" HOLDER,
         "role r has additional permissions", REPORT_GROUP_SURPLUS},
        {"user app on #a resetchannels -@all", "role r ~* +@all;" HOLDER,
         "role r is missing; user app lacks permissions", REPORT_GROUP_USERS},
        {"role old ~* +@all", "role new ~* +@all",
         "role new is missing; role old is not on the primary", REPORT_GROUP_HARMLESS},
        {"group g #a", "group g #b", "ACL LIST differs in lines that were not understood",
         REPORT_GROUP_HARMLESS},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cleanup_running_config struct running_config replica = {}, primary = {};
        cleanup_differences struct differences list = {};
        struct report_comparison result = {};

        read_acl(cases[i].replica, &replica);
        read_acl(cases[i].primary, &primary);
        differences_find(&replica, &primary, nullptr, &list);
        differences_summarize(&list, &result);
        for (enum report_group group = 0; group < REPORT_GROUPS; group++)
            assert_string_equal(result.groups[group].text,
                                group == cases[i].group ? cases[i].text : "");
    }
}

static void thousands_of_users_fit_in_the_report(void **state)
{
    cleanup_running_config struct running_config replica = {}, primary = {};
    cleanup_differences struct differences list = {};
    static struct report report = {.resource = "redis", .node = "n0", .node_count = 64}, parsed;
    const struct report_differences *users = &parsed.nodes[0].comparison.groups[REPORT_GROUP_USERS];
    cleanup_free char *text = nullptr;

    for (int i = 0; i < 5000; i++)
        strlist_add(&primary.users, xasprintf("u%04d\033 on #5ec4e7 ~* +@all", i));
    differences_find(&replica, &primary, nullptr, &list);
    for (size_t i = 0; i < report.node_count; i++) {
        snprintf(report.nodes[i].name, NODE_NAME_SIZE, "n%zu", i);
        strcpy(report.nodes[i].comparison.primary, "n0");
        differences_summarize(&list, &report.nodes[i].comparison);
    }
    text = report_write(&report);
    assert_true(strlen(text) < REPORT_TEXT_MAX);
    assert_null(strstr(text, "5ec4e7"));
    assert_int_equal(report_read(text, &parsed), 0);
    assert_true(str_starts(users->text, "user u0000? is missing; user u0001? is missing"));
    assert_non_null(strstr(users->text, "; and 4993 more"));
    assert_int_equal(parsed.nodes[63].comparison.groups[REPORT_GROUP_USERS].count, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(users_are_compared_by_what_they_allow),
        cmocka_unit_test(command_rules_that_a_version_rewrites_are_not_harmful),
        cmocka_unit_test(settings_are_harmful_if_the_replica_offers_less),
        cmocka_unit_test(what_the_primary_lacks_is_a_surplus),
        cmocka_unit_test(roles_are_compared),
        cmocka_unit_test(thousands_of_users_fit_in_the_report),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
