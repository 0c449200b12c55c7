// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lays out text for a terminal of 80 columns.
 */
#include "agents/cli/render/render.h"

#include "lib/base/wrap.h"
#include <string.h>
#include <sys/param.h>

constexpr int WIDTH = 80;
constexpr int LABEL_WIDTH = 13;
constexpr int COMMAND_INDENT = 2;
#define OR " ||" /* A shell continues on the next line after this. */

void print_wrapped(FILE *out, const char *text, int indent)
{
    wrap_print(out, text, (struct wrap){.width = WIDTH, .column = indent, .indent = indent});
}

void print_commands(FILE *out, const char *commands, int indent)
{
    while (*commands) {
        int length = (int)strcspn(commands, "\n");
        const char *alternative = memmem(commands, (size_t)length, OR " ", strlen(OR " "));

        if (alternative && indent + COMMAND_INDENT + length > WIDTH)
            length = (int)(alternative - commands) + (int)strlen(OR);
        fprintf(out, "%*s%.*s\n", indent + COMMAND_INDENT, "", length, commands);
        commands += length + (commands[length] != '\0');
    }
}

void print_labelled(FILE *out, const char *label, const char *text, const char *commands)
{
    fprintf(out, "%*s%-*s", TERMINAL_MARGIN, "", LABEL_WIDTH, label);
    print_wrapped(out, *text ? text : "Run:", TERMINAL_MARGIN + LABEL_WIDTH);
    print_commands(out, commands, TERMINAL_MARGIN + LABEL_WIDTH);
}

int node_column_width(const struct facts *facts)
{
    size_t width = strlen("NODE");

    for_each_node (node, facts)
        width = MAX(width, strlen(node->name));
    return (int)width;
}
