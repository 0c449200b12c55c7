// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests parameter parsing: the defaults, valid values of each type, and the message for each
 * invalid value, which names the parameter, the value and what was expected.
 */
#include "sample_agent.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

struct given {
    const char *name, *text;
};

/* A parameter source, given as an array that ends with a NULL name. */
static const char *given_source(const char *name, void *data)
{
    for (const struct given *given = data; given->name; given++)
        if (str_eq(given->name, name))
            return given->text;
    return nullptr;
}

static const struct param *sample_param(const char *name)
{
    const struct param *param = sample_params;

    while (param->name && !str_eq(param->name, name))
        param++;
    assert_non_null(param->name);
    return param;
}

static void assert_defaults(const struct sample_params *params)
{
    assert_null(params->config);
    assert_null(params->token);
    assert_int_equal(params->port, 6379);
    assert_int_equal(params->down_after, 2000);
    assert_int_equal(params->drain, 10);
    assert_int_equal(params->max_lag, 0);
    assert_false(params->tls);
}

static void defaults_apply_to_unset_parameters(void **state)
{
    struct given given[] = {{"port", ""}, {"tls", ""}, {"config", ""}, {nullptr, nullptr}};
    struct sample_params params = {.config = nullptr};
    char *problems = nullptr;

    assert_int_equal(params_parse(sample_params, &params, given_source, given, &problems), 0);
    assert_null(problems);
    assert_defaults(&params);
}

static void valid_values_are_parsed(void **state)
{
    static const struct {
        const char *name, *text, *expected;
    } cases[] = {
        {"config", "/etc/a b.conf", "/etc/a b.conf"},
        {"token", "anything: \"at\" 'all' ü", "anything: \"at\" 'all' ü"},
        {"port", "1", "1"},
        {"port", "65535", "65535"},
        {"down_after", "100", "100"},
        {"down_after", "1500ms", "1500"},
        {"down_after", "3S", "3000"},
        {"down_after", "1m", "60000"},
        {"down_after", "2sec", "2000"},
        {"down_after", "1000msec", "1000"},
        {"down_after", "1MIN", "60000"},
        {"down_after", "250000us", "250"},
        {"down_after", "500000usec", "500"},
        {"drain", "5min", "300"},
        {"drain", "1hr", "3600"},
        {"drain", "2000ms", "2"},
        {"drain", "0", "0"},
        {"drain", "30s", "30"},
        {"drain", "2m", "120"},
        {"drain", "24h", "86400"},
        {"max_lag", "7b", "7"},
        {"max_lag", "1k", "1000"},
        {"max_lag", "2M", "2000000"},
        {"max_lag", "3g", "3000000000"},
        {"max_lag", "1kb", "1024"},
        {"max_lag", "10mb", "10485760"},
        {"max_lag", "3GB", "3221225472"},
        {"max_lag", "9223372036854775807", "9223372036854775807"},
        {"tls", "yes", "true"},
        {"tls", "Off", "false"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct given given[] = {{cases[i].name, cases[i].text}, {nullptr, nullptr}};
        struct sample_params params = {.config = nullptr};
        cleanup_free char *problems = nullptr;
        cleanup_free char *text = nullptr;

        assert_int_equal(params_parse(sample_params, &params, given_source, given, &problems), 0);
        assert_null(problems);
        text = param_text(sample_param(cases[i].name), &params);
        assert_string_equal(text, cases[i].expected);
    }
}

#define MS    "100 to 60000 milliseconds, or with a unit such as s or min"
#define S     "0 to 86400 whole seconds, or with a unit such as min or h"
#define BYTES "0 bytes or more, or with a unit such as kb or mb"

static void invalid_values_are_reported_and_keep_the_default(void **state)
{
    static const struct {
        const char *name, *text, *problem;
    } cases[] = {
        {"config", "etc/x", "config: \"etc/x\" is not valid; expected an absolute path"},
        {"config", "/a\nb", "config: \"/a?b\" is not valid; expected an absolute path"},
        {"token", "a\nb", "token: \"a?b\" is not valid; expected text without control characters"},
        {"port", "abc", "port: \"abc\" is not valid; expected 1 to 65535"},
        {"port", " 1", "port: \" 1\" is not valid; expected 1 to 65535"},
        {"port", "1s", "port: \"1s\" is not valid; expected 1 to 65535"},
        {"port", "0", "port: \"0\" is not valid; expected 1 to 65535"},
        {"port", "99999999999999999999",
         "port: \"99999999999999999999\" is not valid; expected 1 to 65535"},
        {"down_after", "99", "down_after: \"99\" is not valid; expected " MS},
        {"down_after", "2 s", "down_after: \"2 s\" is not valid; expected " MS},
        {"down_after", "ms", "down_after: \"ms\" is not valid; expected " MS},
        {"down_after", "1d", "down_after: \"1d\" is not valid; expected " MS},
        {"down_after", "9223372036854775807h",
         "down_after: \"9223372036854775807h\" is not valid; expected " MS},
        {"drain", "-1", "drain: \"-1\" is not valid; expected " S},
        {"drain", "100ms", "drain: \"100ms\" is not valid; expected " S},
        {"drain", "1-1", "drain: \"1-1\" is not valid; expected " S},
        {"max_lag", "1t", "max_lag: \"1t\" is not valid; expected " BYTES},
        {"max_lag", "-1k", "max_lag: \"-1k\" is not valid; expected " BYTES},
        {"max_lag", "17179869184g", "max_lag: \"17179869184g\" is not valid; expected " BYTES},
        {"tls", "maybe", "tls: \"maybe\" is not valid; expected true or false"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct given given[] = {{cases[i].name, cases[i].text}, {nullptr, nullptr}};
        struct sample_params params = {.config = nullptr};
        cleanup_free char *problems = nullptr;

        assert_true(params_parse(sample_params, &params, given_source, given, &problems) < 0);
        assert_string_equal(problems, cases[i].problem);
        assert_defaults(&params);
    }
}

static void first_problem_is_reported(void **state)
{
    struct given given[] = {{"tls", "perhaps"}, {"port", "x"}, {"drain", "5"}, {nullptr, nullptr}};
    struct sample_params params = {.config = nullptr};
    cleanup_free char *problems = nullptr;

    assert_int_equal(params_parse(sample_params, &params, given_source, given, &problems), -EINVAL);
    assert_string_equal(problems, "port: \"x\" is not valid; expected 1 to 65535");
    assert_int_equal(params.drain, 5); /* The valid value is still used. */
}

static void long_value_is_truncated_at_a_character_boundary(void **state)
{
    /* 47 bytes are followed by a two-byte character. */
    struct given given[] = {{"port", "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxüyyy"},
                            {nullptr, nullptr}};
    struct sample_params params = {.config = nullptr};
    cleanup_free char *problems = nullptr;

    assert_int_equal(params_parse(sample_params, &params, given_source, given, &problems), -EINVAL);
    assert_string_equal(problems, "port: \"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx...\" is "
                                  "not valid; expected 1 to 65535");
}

static void defaults_are_formatted(void **state)
{
    struct given given[] = {{nullptr, nullptr}};
    struct sample_params params = {.config = nullptr};
    cleanup_free char *problems = nullptr, *none = nullptr, *off = nullptr;

    assert_int_equal(params_parse(sample_params, &params, given_source, given, &problems), 0);
    none = param_text(sample_param("config"), &params);
    off = param_text(sample_param("tls"), &params);
    assert_string_equal(none, "");
    assert_string_equal(off, "false");
    assert_string_equal(param_ocf_type(sample_param("port")), "integer");
    assert_string_equal(param_ocf_type(sample_param("tls")), "boolean");
    /* "10s" is not an integer. */
    assert_string_equal(param_ocf_type(sample_param("drain")), "string");
}

static void booleans_accept_pacemaker_spellings(void **state)
{
    static const char *const yes[] = {"true", "TRUE", "yes", "Yes", "on", "y", "1", nullptr};
    static const char *const no[] = {"false", "False", "no", "off", "OFF", "n", "0", nullptr};
    static const char *const bad[] = {"", "2", "t", "yes ", "ja", "enabled", nullptr};
    bool value;

    for (size_t i = 0; yes[i]; i++) {
        value = false;
        assert_int_equal(parse_bool(yes[i], &value), 0);
        assert_true(value);
    }
    for (size_t i = 0; no[i]; i++) {
        value = true;
        assert_int_equal(parse_bool(no[i], &value), 0);
        assert_false(value);
    }
    for (size_t i = 0; bad[i]; i++)
        assert_int_equal(parse_bool(bad[i], &value), -EINVAL);
    assert_int_equal(parse_bool(nullptr, &value), -EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_apply_to_unset_parameters),
        cmocka_unit_test(valid_values_are_parsed),
        cmocka_unit_test(invalid_values_are_reported_and_keep_the_default),
        cmocka_unit_test(first_problem_is_reported),
        cmocka_unit_test(long_value_is_truncated_at_a_character_boundary),
        cmocka_unit_test(defaults_are_formatted),
        cmocka_unit_test(booleans_accept_pacemaker_spellings),
    };

    return cmocka_run_group_tests_name("param", tests, nullptr, nullptr);
}
