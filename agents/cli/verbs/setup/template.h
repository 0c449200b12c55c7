// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A minimal template language in the style of Mustache, for `redis-ha setup`.
 *
 *     {{name}}               The value of a variable.
 *     {{#name}}...{{/name}}  A section, repeated for each value of the variable. Within it,
 *                            {{name}} is the current value.
 *     {{^name}}...{{/name}}  A section that appears only if the variable has no value.
 *
 * A section tag that is alone on its line produces no line of output. Sections can be nested if
 * their names differ. Values are inserted literally and are never expanded again.
 */
#ifndef RHA_CLI_VERBS_SETUP_TEMPLATE_H
#define RHA_CLI_VERBS_SETUP_TEMPLATE_H

#include "lib/base/strlist.h"
#include <stdio.h>

/* Adds a copy of `value` to the values of a variable. */
void template_add(struct strlist *variables, const char *name, const char *value);

/* Gives a variable one empty value if `condition` is true, which enables its sections. */
void template_add_flag(struct strlist *variables, const char *name, bool condition);

/*
 * Prints the expansion of `text`. Returns NULL on success. If a tag is malformed or a placeholder
 * has no value, returns a description that need not be freed; the output is then incomplete.
 */
const char *template_render(const char *text, const struct strlist *variables, FILE *out);

#endif
