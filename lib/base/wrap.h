// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps text at spaces. Columns count bytes, and begin at 0.
 */
#ifndef RHA_LIB_BASE_WRAP_H
#define RHA_LIB_BASE_WRAP_H

#include <stdio.h>

struct wrap {
    int width;  /* A line is longer only if it has a single word. */
    int column; /* Where the cursor is at first. */
    int indent; /* Where each further line begins. */
    /*
     * Returns the length of what must stay on one line at the start of a text. If a newline follows
     * that, it begins a paragraph. With NULL, every space ends a word.
     */
    int (*word_length)(const char *text);
};

/* Prints the text and a final newline. */
void wrap_print(FILE *out, const char *text, struct wrap wrap);

#endif
