// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the sample agent's meta-data, man page and Markdown reference. xmllint validates the
 * meta-data against our DTD and pcs's schema, and man renders the page.
 */
#include "sample_agent.h"
#include "scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#define RNG "/usr/share/pcs/data/ocf-1.1.rng"

enum {
    NO_SUCH_TOOL = 127
};

static char *xml, *page;

static char *printed(void (*print)(const struct ocf_agent *, FILE *))
{
    char *text = nullptr;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    assert_non_null(out);
    print(&sample_agent, out);
    assert_int_equal(fclose(out), 0);
    return text;
}

static void fd_open(int fd, const char *path, int flags)
{
    cleanup_close int file = open(path, flags, 0600);

    if (file < 0 || dup2(file, fd) < 0)
        _exit(NO_SUCH_TOOL);
}

static void tool_exec(const char *dir, const char *input, const char *output,
                      const char *const *argv)
{
    scratch_forget();
    fd_open(STDIN_FILENO, input, O_RDONLY);
    fd_open(STDOUT_FILENO, output, O_CREAT | O_TRUNC | O_WRONLY);
    dup2(STDOUT_FILENO, STDERR_FILENO);
    setenv("LC_ALL", "C.UTF-8", 1);
    setenv("MANWIDTH", "200", 1);
    if (chdir(dir) == 0)
        execvp(argv[0], (char *const *)argv);
    _exit(NO_SUCH_TOOL);
}

/* Runs a tool with `text` as its input. Returns its exit code, and its output in *printed_text. */
static int tool_run(const char *dir, const char *text, const char *const *argv, char **printed_text)
{
    cleanup_free char *input = scratch_path("input");
    cleanup_free char *output = scratch_path("output");
    pid_t pid;
    int status;

    assert_int_equal(file_write_atomic(input, text, 0600), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0)
        tool_exec(dir, input, output, argv);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    *printed_text = scratch_text("output");
    return WEXITSTATUS(status);
}

static void assert_tool_succeeds(const char *dir, const char *text, const char *const *argv)
{
    cleanup_free char *printed_text = nullptr;
    int code = tool_run(dir, text, argv, &printed_text);

    if (code == NO_SUCH_TOOL) {
        print_message("%s is not installed\n", argv[0]);
        skip();
    }
    if (code)
        fail_msg("%s: %d: %s", argv[0], code, printed_text);
}

static void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in:\n%s", part, text);
}

static void xml_is_valid_against_the_dtd(void **state)
{
    const char *source = getenv("srcdir");
    cleanup_free char *top = realpath(source ? source : ".", nullptr);
    cleanup_free char *path = xasprintf("%s/lib/ocf/resource-agent.dtd", top);
    const char *const argv[] = {"xmllint", "--noout", "--dtdvalid", path, "-", nullptr};

    assert_tool_succeeds("/", xml, argv);
}

static void xml_is_valid_against_the_pcs_schema(void **state)
{
    const char *const argv[] = {"xmllint", "--noout", "--relaxng", RNG, "-", nullptr};

    if (access(RNG, R_OK))
        skip();
    assert_tool_succeeds("/", xml, argv);
}

static void xml_names_agent_and_api(void **state)
{
    assert_contains(xml, "<resource-agent name=\"sample\" version=\"");
    assert_contains(xml, "\n  <version>1.1</version>\n");
    assert_contains(xml,
                    "<shortdesc lang=\"en\">A sample of &lt;everything&gt; - no more</shortdesc>");
    /* crmsh passes decoded text to its parser, which then rejects an encoding declaration. */
    assert_null(strstr(xml, "encoding"));
}

static void xml_escapes_text(void **state)
{
    assert_contains(xml, "A file with &quot;&lt;quotes&gt;&quot; &amp; C:\\backslashes.");
    assert_null(strstr(xml, "<quotes"));
}

static void xml_has_each_parameter(void **state)
{
    for (const struct param *param = sample_params; param->name; param++) {
        cleanup_free char *opening = xasprintf("<parameter name=\"%s\"", param->name);

        assert_contains(xml, opening);
    }
    assert_contains(xml, "<content type=\"integer\" default=\"6379\"/>");
    assert_contains(xml, "<content type=\"string\" default=\"2s\"/>");
    assert_contains(xml, "<content type=\"boolean\" default=\"false\"/>");
    assert_contains(xml, "Expected: 1 to 65535.</longdesc>");
    /* A description must not appear as a default value that a tool could set. */
    assert_contains(xml, "\nDefault: the distribution's sample.conf.</longdesc>");
    assert_null(strstr(xml, "default=\"the"));
}

static void xml_marks_unique_groups_and_reloadable(void **state)
{
    assert_contains(xml, "name=\"config\" unique-group=\"instance\" unique=\"0\" required=\"0\" "
                         "reloadable=\"0\"");
    assert_contains(xml, "name=\"port\" unique-group=\"instance\" unique=\"0\" required=\"0\" "
                         "reloadable=\"0\"");
    assert_contains(xml, "name=\"token\" unique-group=\"token\" unique=\"1\" required=\"0\" "
                         "reloadable=\"1\"");
    assert_contains(xml, "name=\"down_after\" unique=\"0\" required=\"0\" reloadable=\"1\"");
}

static void xml_lists_all_actions(void **state)
{
    assert_contains(xml,
                    "  <actions>\n"
                    "    <action name=\"start\" timeout=\"60s\"/>\n"
                    "    <action name=\"stop\" timeout=\"90s\"/>\n"
                    "    <action name=\"monitor\" timeout=\"20s\" interval=\"3s\" "
                    "role=\"Promoted\"/>\n"
                    "    <action name=\"monitor\" timeout=\"20s\" interval=\"4s\" "
                    "role=\"Unpromoted\"/>\n"
                    "    <action name=\"monitor\" timeout=\"30s\" interval=\"31s\" depth=\"10\" "
                    "role=\"Promoted\"/>\n"
                    "    <action name=\"promote\" timeout=\"20s\"/>\n"
                    "    <action name=\"reload-agent\" timeout=\"5s\"/>\n"
                    "    <action name=\"validate-all\" timeout=\"5s\"/>\n"
                    "    <action name=\"meta-data\" timeout=\"5s\"/>\n"
                    "  </actions>\n");
}

/* Returns the page as man renders it. Skips the test if man is not installed. */
static char *render_man_page(void)
{
    const char *const argv[] = {"man", "-l", "--warnings", "-E", "UTF-8", "-", nullptr};
    char *rendered = nullptr;
    int code = tool_run("/", page, argv, &rendered);

    if (code == NO_SUCH_TOOL) {
        free(rendered);
        print_message("man is not installed\n");
        skip();
    }
    assert_int_equal(code, 0);
    return rendered;
}

static void man_page_renders_without_warnings(void **state)
{
    cleanup_free char *rendered = render_man_page();

    assert_null(strstr(rendered, "warning"));
    assert_contains(rendered, "OCF_REDIS-HA_SAMPLE(7)");
    assert_contains(rendered, "ocf_redis-ha_sample - A sample of <everything> - no more\n");
}

static void man_page_preserves_special_characters(void **state)
{
    cleanup_free char *rendered = render_man_page();

    assert_contains(rendered, "A file with \"<quotes>\" & C:\\backslashes.\n");
    assert_contains(
        rendered,
        " .a line that begins with a dot 'and one with an apostrophe, ~ ^ ` -- and all.\n");
    assert_contains(rendered, "An agent for tests.\n\n");
    /* Except on Debian, an unescaped '-' is rendered as a hyphen. */
    assert_contains(page, "\\-\\- and all.");
    assert_contains(rendered, "  Its second paragraph has an & in it.\n");
}

static void man_page_lists_parameters_actions_and_exit_codes(void **state)
{
    cleanup_free char *rendered = render_man_page();

    assert_contains(rendered, "(integer: 1 to 65535; default: 6379; unique in group instance)\n");
    assert_contains(rendered, "default: 2s; reloadable)\n");
    assert_contains(rendered,
                    "default: the distribution's sample.conf; unique in group instance)\n");
    assert_contains(
        rendered, "Timeout: at least 30 s; interval: 31 s; role: Promoted; OCF_CHECK_LEVEL: 10.\n");
    assert_contains(rendered, "\n       190    The resource is running but degraded");
}

static void markdown_lists_parameters_and_actions(void **state)
{
    cleanup_free char *text = printed(ocf_print_markdown);

    assert_contains(text, "# ocf:redis-ha:sample\n\nA sample of \\<everything> - no more\n");
    assert_contains(text, "| [`port`](#port) | integer | `6379` | no |\n");
    assert_contains(text, "| [`down_after`](#down_after) | duration | `2s` | yes |\n");
    assert_contains(text, "\n### `port`\n\n");
    assert_contains(text, "\n\n- Allowed values: 1 to 65535\n- Default: `6379`\n");
    assert_contains(text, "| `start` | 60 s | | | |\n");
    assert_contains(text, "| `monitor` | 30 s | 31 s | Promoted | 10 |\n");
}

static void markdown_wraps_prose_but_not_code(void **state)
{
    cleanup_free char *description =
        xasprintf("%095d fits next\n\n%095d word - dash\n  %0120d `<a>`", 1, 2, 3);
    cleanup_free char *expected =
        xasprintf("\n\n%095d fits\nnext\n\n%095d\nword - dash\n\n    %0120d `<a>`\n\n", 1, 2, 3);
    struct ocf_agent agent = sample_agent;
    cleanup_free char *text = nullptr;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    assert_non_null(out);
    agent.longdesc = description;
    ocf_print_markdown(&agent, out);
    assert_int_equal(fclose(out), 0);
    assert_contains(text, expected);
}

static int group_set_up(void **state)
{
    if (scratch_make(state))
        return -1;
    xml = printed(ocf_print_metadata);
    page = printed(ocf_print_man);
    return 0;
}

static int group_tear_down(void **state)
{
    free(xml);
    free(page);
    return scratch_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(xml_is_valid_against_the_dtd),
        cmocka_unit_test(xml_is_valid_against_the_pcs_schema),
        cmocka_unit_test(xml_names_agent_and_api),
        cmocka_unit_test(xml_escapes_text),
        cmocka_unit_test(xml_has_each_parameter),
        cmocka_unit_test(xml_marks_unique_groups_and_reloadable),
        cmocka_unit_test(xml_lists_all_actions),
        cmocka_unit_test(man_page_renders_without_warnings),
        cmocka_unit_test(man_page_preserves_special_characters),
        cmocka_unit_test(man_page_lists_parameters_actions_and_exit_codes),
        cmocka_unit_test(markdown_lists_parameters_and_actions),
        cmocka_unit_test(markdown_wraps_prose_but_not_code),
    };

    return cmocka_run_group_tests_name("meta", tests, group_set_up, group_tear_down);
}
