// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Renders the table of verbs as terminal help, as a man page, as Markdown and as input for the Bash
 * completion. The texts that do not belong to any one verb are here too.
 */
#include "agents/cli/help.h"

#include "config.h"
#include "lib/base/wrap.h"
#include <string.h>

constexpr int TERMINAL_WIDTH = 79;
constexpr int MARKDOWN_WIDTH = 100;
constexpr int OPTION_COLUMN = 22; /* The description of an option starts here in terminal help. */

static const char purpose[] = "inspect and operate a Redis cluster that Pacemaker manages";

static const char introduction[] =
    "`redis-ha` shows and changes the state of a cluster that runs the resource agent "
    "`ocf:redis-ha:redis`. Run it on any node. Without a verb it runs `status`, which responds "
    "immediately, or within three seconds if a node is down or a server hangs, and says which "
    "sources it could not query.\n"
    "`redis-ha VERB --help` and `redis-ha help VERB` describe one verb. `redis-ha --version` "
    "prints the version of the package. Neither needs root or a cluster.\n"
    "Verbs that change the cluster exit with 0 on success, with 1 if nothing was changed, and with "
    "2 if they failed after making a change.";

static const char socket_description[] =
    "The status socket of each resource's redis-watch. Root and the group haclient can query it. "
    "Only root can change anything.";

/* ---- Shared by all formats ---- */

/* Returns "--name" or "--name VALUE". */
static const char *option_syntax(const struct verb_option *option)
{
    if (option->value)
        return text_format("--%s %s", option->name, option->value);
    return text_format("--%s", option->name);
}

/* Returns everything that can follow the verb, with a leading space. */
static const char *argument_syntax(const struct verb *verb)
{
    const char *syntax = "";

    if (verb->operand)
        syntax = text_format(verb->requires_operand ? " %s" : " [%s]", verb->operand);
    for_each_verb_option (option, verb) {
        const char *repeat = option->is_repeatable ? "..." : "";

        syntax = text_format("%s [%s]%s", syntax, option_syntax(option), repeat);
    }
    return syntax;
}

/* Returns the length of the first word. A space in backticks or brackets does not end a word. */
static int word_length(const char *text)
{
    bool in_code = false, in_brackets = false;
    int length;

    for (length = 0; text[length] && text[length] != '\n'; length++) {
        char c = text[length];

        if (c == '`')
            in_code = !in_code;
        else if (c == '[' || c == ']')
            in_brackets = c == '[';
        else if (c == ' ' && !in_code && !in_brackets)
            break;
    }
    return length;
}

/* Prints `prefix` and then `text`, wrapped at `width` and indented by the length of the prefix. */
static void print_prefixed(const char *prefix, const char *text, int width)
{
    int indent = (int)strlen(prefix);

    fputs(prefix, stdout);
    wrap_print(stdout, text,
               (struct wrap){
                   .width = width, .column = indent, .indent = indent, .word_length = word_length});
}

/* ---- Terminal ---- */

void help_print_overview(void)
{
    printf("redis-ha - %s\n\n"
           "Usage: redis-ha [VERB] [ARGUMENT] [OPTION]...\n"
           "       redis-ha --version\n\n"
           "Verbs:\n",
           purpose);
    for_each_verb (verb)
        printf("  %-16s%s\n", verb->name, verb->summary);
    printf("\nThe default verb is %s. Run 'redis-ha VERB --help' for details.\n", verb_table->name);
}

static void print_terminal_option(const char *syntax, const char *help)
{
    print_prefixed(text_format("  %-*s  ", OPTION_COLUMN - 4, syntax), help, TERMINAL_WIDTH);
}

void help_print_verb(const struct verb *verb)
{
    const char *arguments = argument_syntax(verb);

    print_prefixed(text_format("Usage: redis-ha %s ", verb->name), arguments + (*arguments == ' '),
                   TERMINAL_WIDTH);
    printf("\n%s.\n\n", verb->summary);
    print_prefixed("", verb->description, TERMINAL_WIDTH);

    puts("\nOptions:");
    for_each_verb_option (option, verb)
        print_terminal_option(option_syntax(option), option->help);
    print_terminal_option("-h, --help", "Show this help.");

    puts("\nExit status:");
    for (int code = 0; code < VERB_EXIT_CODES; code++) {
        if (verb->exit_codes[code])
            print_prefixed(text_format("  %d  ", code), verb->exit_codes[code], TERMINAL_WIDTH);
    }
    printf("\nExample:\n  %s\n", verb->example);
}

/* ---- Man page ---- */

/* Prints a text as one line of roff per paragraph. Text in backticks becomes bold. */
static void print_roff(const char *text)
{
    bool is_bold = false;

    fputs("\\&", stdout); /* A leading dot or apostrophe would start a request. */
    for (; *text; text++) {
        switch (*text) {
        case '`':
            is_bold = !is_bold;
            fputs(is_bold ? "\\fB" : "\\fR", stdout);
            break;
        case '\n':
            fputs("\n.PP\n\\&", stdout);
            break;
        case '-':
            fputs("\\-", stdout);
            break;
        case '\'':
            fputs("\\(aq", stdout);
            break;
        case '\\':
            fputs("\\e", stdout);
            break;
        default:
            putchar(*text);
        }
    }
    putchar('\n');
}

static void print_roff_item(const char *tag, const char *text)
{
    puts(".TP");
    print_roff(text_format("`%s`", tag));
    print_roff(text);
}

static void print_man_verb(const struct verb *verb)
{
    puts(".SS");
    print_roff(verb->name);
    print_roff(text_format("%s.\n%s", verb->summary, verb->description));
    for_each_verb_option (option, verb)
        print_roff_item(option_syntax(option), option->help);
}

static void print_man_exit_codes(const struct verb *verb)
{
    puts(".TP");
    print_roff(text_format("`%s`", verb->name));
    for (int code = 0; code < VERB_EXIT_CODES; code++) {
        if (!verb->exit_codes[code])
            continue;
        print_roff(text_format("`%d`  %s", code, verb->exit_codes[code]));
        puts(".br");
    }
}

void help_print_man(void)
{
    printf(".\\\" Generated by redis-ha help --man. Do not edit.\n"
           ".TH REDIS\\-HA 8 \"\" \"redis\\-ha\\-agents " PACKAGE_VERSION
           "\" \"System Manager's Manual\"\n"
           ".nh\n.ad l\n.SH NAME\nredis\\-ha \\- %s\n.SH SYNOPSIS\n",
           purpose);
    for_each_verb (verb) {
        print_roff(text_format("`redis-ha %s`%s", verb->name, argument_syntax(verb)));
        puts(".br");
    }
    print_roff("`redis-ha help` [VERB]");
    puts(".br");
    print_roff("`redis-ha --version`");

    puts(".SH DESCRIPTION");
    print_roff(introduction);
    puts(".SH VERBS");
    for_each_verb (verb)
        print_man_verb(verb);
    puts(".SH EXIT STATUS");
    for_each_verb (verb)
        print_man_exit_codes(verb);
    puts(".SH FILES");
    print_roff_item(REPORT_SOCKET_DIRECTORY, socket_description);
    puts(".SH EXAMPLES\n.nf");
    for_each_verb (verb)
        print_roff(verb->example);
    puts(".fi\n.SH SEE ALSO\n.BR ocf_redis\\-ha_redis (7),\n.BR crm_mon (8)");
}

/* ---- Markdown ---- */

static void print_markdown_verb(const struct verb *verb)
{
    const char *arguments = argument_syntax(verb);

    printf("\n## redis-ha %s\n\n```text\n", verb->name);
    print_prefixed(text_format("redis-ha %s ", verb->name), arguments + (*arguments == ' '),
                   TERMINAL_WIDTH);
    puts("```\n");
    print_prefixed("", verb->description, MARKDOWN_WIDTH);

    if (verb->options[0].name)
        puts("\n| Option | Description |\n|---|---|");
    for_each_verb_option (option, verb)
        printf("| `%s` | %s |\n", option_syntax(option), option->help);

    puts("\n| Exit status | Meaning |\n|---|---|");
    for (int code = 0; code < VERB_EXIT_CODES; code++) {
        if (verb->exit_codes[code])
            printf("| %d | %s |\n", code, verb->exit_codes[code]);
    }
    printf("\nExample:\n\n```text\n%s\n```\n", verb->example);
}

void help_print_markdown(void)
{
    puts("# The redis-ha command\n\n"
         "<!-- Generated by redis-ha help --markdown. Do not edit. -->\n");
    print_prefixed("", introduction, MARKDOWN_WIDTH);
    puts("\n| Verb | Purpose |\n|---|---|");
    for_each_verb (verb)
        printf("| [`%s`](#redis-ha-%s) | %s |\n", verb->name, verb->name, verb->summary);
    for_each_verb (verb)
        print_markdown_verb(verb);
    puts("\n## Files\n");
    print_prefixed("", text_format("`" REPORT_SOCKET_DIRECTORY "`: %s", socket_description),
                   MARKDOWN_WIDTH);
}

/* ---- Bash completion ---- */

void help_print_completion(void)
{
    for_each_verb (verb) {
        printf("%s %s", verb->name, verb->operand ? verb->operand : "-");
        for_each_verb_option (option, verb) {
            printf(" --%s", option->name);
            if (option->value)
                printf("=%s", option->value);
        }
        puts(" --help");
    }
}
