// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Carries a finding through Pacemaker, as an exit reason that begins with "[id name=value]".
 * Pacemaker keeps only 128 bytes of a reason, so the tag comes first and has only the arguments
 * that rules and remedies need. In values, spaces, "]" and "%" are percent-encoded.
 *
 * The tag is no node attribute, so that it appears and disappears together with the result that it
 * explains, and triggers no transition.
 */
#include "lib/ha/findings/findings.h"

#include "lib/base/str.h"
#include <ctype.h>
#include <string.h>

static void print_encoded(FILE *out, const char *value)
{
    for (const unsigned char *c = (const unsigned char *)value; *c; c++) {
        if (*c <= ' ' || strchr("]%", *c))
            fprintf(out, "%%%02X", *c);
        else
            fputc(*c, out);
    }
}

/* Decodes in place. Control characters become spaces, because values are printed on a terminal. */
static void decode(char *text)
{
    char *out = text;

    for (const char *in = text; *in; in++) {
        bool is_escape =
            in[0] == '%' && isxdigit((unsigned char)in[1]) && isxdigit((unsigned char)in[2]);

        if (is_escape) {
            const char digits[] = {in[1], in[2], '\0'};

            *out++ = (char)strtol(digits, nullptr, 16);
            in += 2;
        } else {
            *out++ = *in;
        }
    }
    *out = '\0';
    str_one_line(text);
}

static struct strlist tag_names(const struct finding_type *type)
{
    struct strlist names = {};

    if (type->tag)
        strlist_split(type->tag, &names);
    return names;
}

char *finding_format_reason(enum finding_id id, const char *const *pairs)
{
    const struct finding_type *type = &finding_table[id];
    cleanup_strlist struct strlist args = {}, names = tag_names(type);
    cleanup_free char *text = nullptr;
    char *reason = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&reason, &size);

    for (; pairs[0]; pairs += 2)
        strlist_assign(&args, xasprintf("%s=%s", pairs[0], pairs[1] ? pairs[1] : ""));
    fprintf(out, "[%s", type->id);
    for (size_t i = 0; i < names.count; i++) {
        const char *value = strlist_lookup(&args, names.item[i]);

        fprintf(out, " %s=", names.item[i]);
        print_encoded(out, value ? value : "");
    }
    text = template_expand(type->reason, &args, TEMPLATE_TEXT);
    fprintf(out, "] %s", text);
    xclose_memstream(out);
    return reason;
}

/* Accepts exactly the arguments that the table declares, so that a tag cannot override others. */
static void read_tag_arguments(const struct finding_type *type, char *words, struct strlist *args)
{
    cleanup_strlist struct strlist found = {}, names = tag_names(type);
    char *state = nullptr;

    for (char *word = strtok_r(words, " ", &state); word; word = strtok_r(nullptr, " ", &state)) {
        decode(word);
        strlist_add(&found, xstrdup(word));
    }
    for (size_t i = 0; i < names.count; i++) {
        const char *value = strlist_lookup(&found, names.item[i]);

        strlist_assign(args, xasprintf("%s=%s", names.item[i], value ? value : ""));
    }
}

enum finding_id finding_parse_reason(const char *reason, struct strlist *args, const char **text)
{
    const char *end = strchr(reason, ']');
    cleanup_free char *tag = nullptr, *name = nullptr;
    enum finding_id id;

    *text = reason;
    if (reason[0] != '[' || !end)
        return FINDING_ID_COUNT;
    tag = xasprintf("%.*s", (int)(end - reason - 1), reason + 1);
    name = xasprintf("%.*s", (int)strcspn(tag, " "), tag);
    id = finding_lookup(name);
    if (id == FINDING_ID_COUNT || !finding_table[id].reason)
        return FINDING_ID_COUNT;
    if (args)
        read_tag_arguments(&finding_table[id], tag + strlen(name), args);
    *text = end + 1 + strspn(end + 1, " ");
    return id;
}

bool finding_reason_is(const char *reason, enum finding_id id)
{
    const char *text;

    return finding_parse_reason(reason, nullptr, &text) == id;
}
