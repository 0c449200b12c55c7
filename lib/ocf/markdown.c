// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates an agent's reference page in Markdown from its parameter and action tables.
 */
#include "lib/ocf/ocf.h"

#include "lib/base/str.h"
#include "lib/base/wrap.h"
#include <string.h>

constexpr int WRAP_COLUMN = 100;

/* Escapes Markdown syntax outside of code spans. The caller frees the result. */
static char *escape(const char *text)
{
    char *escaped = xcalloc(2 * strlen(text) + 1, 1);
    char *out = escaped;
    bool in_code_span = false;

    for (const char *c = text; *c; c++) {
        if (*c == '`')
            in_code_span = !in_code_span;
        if (!in_code_span && strchr("\\*<[|", *c))
            *out++ = '\\';
        *out++ = *c;
    }
    return escaped;
}

/* Returns true if `word` could start a list, heading or quotation at the beginning of a line. */
static bool is_block_marker(const char *word)
{
    size_t digits = strspn(word, "0123456789");

    if (digits > 0)
        return str_eq(word + digits, ".") || str_eq(word + digits, ")");
    return *word == '>' || word[strspn(word, "-+#=")] == '\0';
}

/* Returns the length of the first word of `text`, including any block markers that follow it. */
static int unbreakable_length(const char *text)
{
    size_t length = strcspn(text, " ");

    while (text[length]) {
        const char *next = text + length + 1;
        cleanup_free char *word = xasprintf("%.*s", (int)strcspn(next, " "), next);

        if (!is_block_marker(word))
            break;
        length += 1 + strlen(word);
    }
    return (int)length;
}

/* Prints one line of prose, wrapped. The further lines of a list item are indented. */
static void print_prose(FILE *out, const char *text)
{
    cleanup_free char *escaped = escape(text);

    wrap_print(out, escaped,
               (struct wrap){.width = WRAP_COLUMN,
                             .indent = *text == '-' ? 2 : 0,
                             .word_length = unbreakable_length});
}

/*
 * Prints a description, preceded by an empty line. As in the man page, an empty line separates
 * paragraphs, and lines that start with a space are printed verbatim, as a code block.
 */
static void print_description(FILE *out, const char *text)
{
    enum line_kind {
        LINE_EMPTY,
        LINE_PROSE,
        LINE_CODE
    } previous = LINE_EMPTY;
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;

    while ((line = strsep(&rest, "\n"))) {
        enum line_kind kind = *line == ' ' ? LINE_CODE : LINE_PROSE;

        if (!*line) {
            previous = LINE_EMPTY;
            continue;
        }
        if (kind != previous)
            fputc('\n', out);
        if (kind == LINE_CODE)
            fprintf(out, "    %s\n", line + strspn(line, " "));
        else
            print_prose(out, line);
        previous = kind;
    }
}

/* Returns the default of a parameter, not yet escaped. The caller frees the result. */
static char *format_default(const struct param *param)
{
    if (param->default_description)
        return xstrdup(param->default_description);
    if (!str_is_empty(param->default_text))
        return xasprintf("`%s`", param->default_text);
    return xstrdup("none");
}

static const char *type_name(const struct param *param)
{
    static const char *const names[] = {
        [PARAM_STRING] = "string",   [PARAM_PATH] = "path",        [PARAM_INTEGER] = "integer",
        [PARAM_BOOLEAN] = "boolean", [PARAM_MS] = "duration",      [PARAM_SECONDS] = "duration",
        [PARAM_BYTES] = "size",      [PARAM_HOST_PORT] = "string",
    };

    return names[param->type];
}

static void print_summary(FILE *out, const struct param *params)
{
    fputs("\n| Name | Type | Default | Reloadable |\n|---|---|---|---|\n", out);
    for (const struct param *param = params; param->name; param++) {
        cleanup_free char *value = format_default(param);
        cleanup_free char *escaped = escape(value);

        fprintf(out, "| [`%s`](#%s) | %s | %s | %s |\n", param->name, param->name, type_name(param),
                escaped, param->reloadable ? "yes" : "no");
    }
}

static void print_property(FILE *out, const char *label, const char *value)
{
    cleanup_free char *item = xasprintf("- %s: %s", label, value);

    print_prose(out, item);
}

static void print_param(FILE *out, const struct param *param)
{
    cleanup_free char *expected = param_expected(param);
    cleanup_free char *value = format_default(param);

    fprintf(out, "\n### `%s`\n", param->name);
    print_description(out, param->longdesc);
    fputc('\n', out);
    print_property(out, "Allowed values", expected);
    print_property(out, "Default", value);
    if (param->unique_group)
        print_property(out, "Unique group", param->unique_group);
}

static void print_actions(FILE *out, const struct ocf_action *actions)
{
    fputs("\n## Actions\n\nThe timeouts are recommended minimums.\n\n"
          "| Action | Timeout | Interval | Role | `OCF_CHECK_LEVEL` |\n|---|---|---|---|---|\n",
          out);
    for (const struct ocf_action *action = actions; action->name; action++) {
        fprintf(out, "| `%s` | %d s |", action->name, action->timeout_s);
        if (action->interval_s)
            fprintf(out, " %d s", action->interval_s);
        fputs(" |", out);
        if (action->role)
            fprintf(out, " %s", action->role);
        fputs(" |", out);
        if (action->depth)
            fprintf(out, " %d", action->depth);
        fputs(" |\n", out);
    }
    fputs("| `meta-data` | 5 s | | | |\n", out);
}

void ocf_print_markdown(const struct ocf_agent *agent, FILE *out)
{
    fprintf(out, "# ocf:redis-ha:%s\n", agent->name);
    print_description(out, agent->shortdesc);
    fputs("\n## Description\n", out);
    print_description(out, agent->longdesc);
    fputs("\n## Parameters\n", out);
    print_summary(out, agent->params);
    for (const struct param *param = agent->params; param->name; param++)
        print_param(out, param);
    print_actions(out, agent->actions);
}
