// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps text by filling each line with as many words as fit.
 */
#include "lib/base/wrap.h"

#include <string.h>

void wrap_print(FILE *out, const char *text, struct wrap wrap)
{
    int start = wrap.column, column = start;

    while (*text) {
        int length = wrap.word_length ? wrap.word_length(text) : (int)strcspn(text, " ");

        if (column > start && column + 1 + length > wrap.width) {
            fprintf(out, "\n%*s", wrap.indent, "");
            column = start = wrap.indent;
        }
        column += fprintf(out, "%s%.*s", column > start ? " " : "", length, text);
        text += length;
        if (*text == '\n') {
            fprintf(out, "\n\n%*s", wrap.indent, "");
            column = start = wrap.indent;
        }
        if (*text)
            text++;
    }
    fputc('\n', out);
}
