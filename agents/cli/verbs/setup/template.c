// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The variables are a list of "NAME=VALUE" strings, in which a name can occur several times.
 */
#include "agents/cli/verbs/setup/template.h"

#include "lib/ha/text/format.h"
#include <string.h>

#define TAG_OPEN  "{{"
#define TAG_CLOSE "}}"
constexpr int DEPTH_MAX = 8;

enum tag_kind {
    TAG_PLACEHOLDER = 0,
    TAG_SECTION = '#',
    TAG_INVERTED = '^',
    TAG_END = '/',
};

struct tag {
    enum tag_kind kind;
    const char *name;
    const char *after; /* The text continues here. */
};

struct section {
    const char *name;
    const char *body;  /* The text after the opening tag. */
    const char *value; /* The current value; NULL if the section does not iterate. */
    size_t next;       /* The search for the next value starts at this variable. */
    bool is_hidden;
};

struct renderer {
    const struct strlist *variables;
    struct section sections[DEPTH_MAX]; /* The open sections, outermost first. */
    size_t depth;
};

void template_add(struct strlist *variables, const char *name, const char *value)
{
    strlist_add(variables, xasprintf("%s=%s", name, value));
}

void template_add_flag(struct strlist *variables, const char *name, bool condition)
{
    if (condition)
        template_add(variables, name, "");
}

/* Returns the first value of `name` at or after *index and advances *index, or returns NULL. */
static const char *next_value(const struct strlist *variables, const char *name, size_t *index)
{
    size_t length = strlen(name);

    while (*index < variables->count) {
        const char *variable = variables->item[(*index)++];

        if (str_starts(variable, name) && variable[length] == '=')
            return variable + length + 1;
    }
    return nullptr;
}

static const char *current_value(const struct renderer *renderer, const char *name)
{
    for (size_t i = 0; i < renderer->depth; i++) {
        if (str_eq(renderer->sections[i].name, name))
            return renderer->sections[i].value;
    }
    return strlist_lookup(renderer->variables, name);
}

static bool is_hidden(const struct renderer *renderer)
{
    return renderer->depth > 0 && renderer->sections[renderer->depth - 1].is_hidden;
}

/* Parses the tag at `start`, which is within `text`. Returns false if it is not terminated. */
static bool parse_tag(const char *text, const char *start, struct tag *tag)
{
    const char *name = start + strlen(TAG_OPEN), *end = strstr(name, TAG_CLOSE);
    bool starts_line = start == text || start[-1] == '\n';

    if (!end)
        return false;
    *tag = (struct tag){.kind = TAG_PLACEHOLDER, .after = end + strlen(TAG_CLOSE)};
    if (strchr("#^/", *name)) {
        tag->kind = (enum tag_kind)name[0];
        name++;
        if (starts_line && *tag->after == '\n')
            tag->after++;
    }
    tag->name = text_format("%.*s", (int)(end - name), name);
    return true;
}

static const char *open_section(struct renderer *renderer, const struct tag *tag)
{
    struct section section = {.name = tag->name, .body = tag->after};
    const char *value = next_value(renderer->variables, tag->name, &section.next);
    bool is_enabled = tag->kind == TAG_SECTION ? value != nullptr : value == nullptr;

    if (renderer->depth == DEPTH_MAX)
        return text_format("the section '%s' is nested too deeply", tag->name);
    section.is_hidden = is_hidden(renderer) || !is_enabled;
    if (!section.is_hidden)
        section.value = value;
    renderer->sections[renderer->depth++] = section;
    return nullptr;
}

/*
 * Handles the end tag of a section. If the innermost section has another value, moves tag->after
 * back to the start of its body.
 */
static const char *close_section(struct renderer *renderer, struct tag *tag)
{
    struct section *section = renderer->depth ? &renderer->sections[renderer->depth - 1] : nullptr;

    if (!section || !str_eq(section->name, tag->name))
        return text_format("the end of the section '%s' is misplaced", tag->name);
    if (section->value)
        section->value = next_value(renderer->variables, section->name, &section->next);
    if (section->value)
        tag->after = section->body;
    else
        renderer->depth--;
    return nullptr;
}

static const char *print_placeholder(const struct renderer *renderer, const char *name, FILE *out)
{
    const char *value = current_value(renderer, name);

    if (is_hidden(renderer))
        return nullptr;
    if (!value)
        return text_format("the placeholder '%s' has no value", name);
    fputs(value, out);
    return nullptr;
}

const char *template_render(const char *text, const struct strlist *variables, FILE *out)
{
    struct renderer renderer = {.variables = variables};
    const char *position = text, *start;

    while ((start = strstr(position, TAG_OPEN))) {
        const char *problem;
        struct tag tag;

        if (!is_hidden(&renderer))
            fprintf(out, "%.*s", (int)(start - position), position);
        if (!parse_tag(text, start, &tag))
            return "a tag is not terminated";
        if (tag.kind == TAG_PLACEHOLDER)
            problem = print_placeholder(&renderer, tag.name, out);
        else if (tag.kind == TAG_END)
            problem = close_section(&renderer, &tag);
        else
            problem = open_section(&renderer, &tag);
        if (problem)
            return problem;
        position = tag.after;
    }
    if (renderer.depth > 0)
        return text_format("the section '%s' has no end", renderer.sections[0].name);
    fputs(position, out);
    return nullptr;
}
