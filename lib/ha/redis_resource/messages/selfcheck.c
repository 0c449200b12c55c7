// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The checks run in a separate program because many of them can hang. In that case the program is
 * killed, and its output up to that point is used.
 */
#include "lib/ha/redis_resource/messages/selfcheck.h"

#include "lib/base/str.h"
#include "lib/process/run.h"
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define REPLY_HEADER "redis-ha-checked 1 "
/* The agent's validation functions print why a start would fail with this prefix. */
#define EXIT_REASON "ocf-exit-reason:"

/* ---- The records ---- */

static const char *const mark[] = {[true] = ""}; /* Such a line has no value. */

const struct field selfcheck_fields[] = {
#define FACT(type, member, name, ...) FIELD(name, struct selfcheck, member, __VA_ARGS__),
#include "lib/ha/redis_resource/messages/selfcheck.def"
#undef FACT
    {},
};

/* Versions of clang-format disagree about the colons of _Generic. */
// clang-format off
#define UNKNOWN_VALUE(type) _Generic((type)0, int64_t: -1, default: 0)
// clang-format on

static const struct selfcheck unknown = {
#define FACT(type, member, ...) .member = UNKNOWN_VALUE(type),
#include "lib/ha/redis_resource/messages/selfcheck.def"
#undef FACT
};

static const struct field *find_field(size_t fact)
{
    const struct field *field = selfcheck_fields;

    while (field->offset != fact)
        field++;
    return field;
}

void selfcheck_print(const struct selfcheck *check, size_t fact)
{
    const struct field *first = find_field(fact);

    printf("%s%s=", first->name, check->subject ? check->subject : "");
    for (const struct field *field = first; str_eq(field->name, first->name); field++) {
        cleanup_free char *value = field_format(field, (const char *)check + field->offset);

        if (!value)
            break;
        str_one_line(value);
        printf("%s%s", field == first ? "" : " ", value);
    }
    putchar('\n');
}

/* Returns the record of a subject, which is appended if necessary. */
static struct selfcheck *add_subject(struct selfcheck **list, const char *subject)
{
    while (*list && !str_eq((*list)->subject, subject))
        list = &(*list)->next;
    if (!*list) {
        *list = xcalloc(1, sizeof(**list));
        **list = unknown;
        (*list)->subject = xstrdup(subject);
    }
    return *list;
}

/* The rules add and multiply the numbers of other nodes, which must not overflow. */
static void bound_number(int64_t *number)
{
    *number = MAX(MIN(*number, SELFCHECK_NUMBER_MAX), -SELFCHECK_NUMBER_MAX);
}

static void parse_line(struct selfcheck **list, const char *line)
{
    cleanup_free char *name = xstrdup(line);
    char *rest = name;
    bool has_words = false;

    strsep(&rest, "=");
    for (const struct field *field = selfcheck_fields; field->name && rest; field++) {
        size_t length = strlen(field->name);
        const char *subject = nullptr;
        void *member;

        if (field->name[length - 1] == '.' && str_starts(name, field->name))
            subject = name + length;
        else if (!str_eq(name, field->name))
            continue;
        has_words |= str_eq(field[1].name, field->name);
        member = (char *)add_subject(list, subject) + field->offset;
        (void)field_parse(field, has_words ? strsep(&rest, " ") : rest, member);
        if (field->type == FIELD_TYPE_SIGNED)
            bound_number(member);
    }
}

struct selfcheck *selfcheck_parse(const struct strlist *facts)
{
    struct selfcheck *list = nullptr;

    if (facts->count)
        add_subject(&list, nullptr);
    for (size_t i = 0; i < facts->count; i++)
        parse_line(&list, facts->item[i]);
    return list;
}

void selfcheck_free(struct selfcheck *list)
{
    for (struct selfcheck *next; list; list = next) {
        next = list->next;
        fields_free(selfcheck_fields, list);
        free((void *)list->subject);
        free(list);
    }
}

const struct selfcheck *selfcheck_about(const struct selfcheck *list, const char *subject)
{
    while (list && !str_eq(list->subject, subject))
        list = list->next;
    return list ? list : &unknown;
}

bool selfcheck_knows(const struct selfcheck *check, size_t fact)
{
    return memcmp((const char *)check + fact, (const char *)&unknown + fact,
                  find_field(fact)->size) != 0;
}

/* ---- The messages ---- */

bool request_matches(const char *text, const char *command, const char *resource)
{
    char actual_command[32], actual_resource[256];

    if (sscanf(text, "%31s 1 %255s", actual_command, actual_resource) != 2)
        return false;
    return str_eq(actual_command, command) && str_eq(actual_resource, resource);
}

char *selfcheck_run(const char *resource, const char *node, bool is_background)
{
    const char *const argv[] = {SELFCHECK_PROGRAM, resource, node,
                                is_background ? SELFCHECK_BACKGROUND_OPTION : nullptr, nullptr};
    cleanup_run struct run_result result = {};

    (void)run_program(argv, deadline_in(SELFCHECK_MS), &result);
    return xasprintf(REPLY_HEADER "%s %s\n%.*s", resource, node, SELFCHECK_OUTPUT_MAX,
                     result.output ? result.output : "");
}

bool selfcheck_read(const void *bytes, size_t length, const char *resource,
                    char node[NODE_NAME_SIZE], struct strlist *facts)
{
    cleanup_free char *text = xstrndup(bytes, length);
    cleanup_free char *header = xasprintf(REPLY_HEADER "%s ", resource);
    char *rest = text, *line = strsep(&rest, "\n");

    if (!str_starts(line, header) || sscanf(line + strlen(header), NODE_NAME_SCAN, node) != 1)
        return false;
    while ((line = strsep(&rest, "\n"))) {
        str_one_line(line);
        if (str_starts(line, EXIT_REASON))
            strlist_assign(facts, xasprintf("start=%s", line + strlen(EXIT_REASON)));
        else if (strchr(line, '='))
            strlist_assign(facts, xstrdup(line));
    }
    return true;
}

void selfcheck_add_clock_bounds(struct strlist *facts, time_t started)
{
    int64_t remote_s;

    if (parse_int64(strlist_lookup(facts, "clock"), 0, INT64_MAX, &remote_s) < 0)
        return;
    strlist_assign(facts, xstrdup("clock-bounds=1"));
    strlist_assign(facts, xasprintf("clock-ahead-min=%" PRId64, remote_s - time(nullptr)));
    strlist_assign(facts, xasprintf("clock-ahead-max=%" PRId64, remote_s - started));
}

void selfcheck_write(FILE *out, const char *resource, const char *node, const struct strlist *facts)
{
    fprintf(out, REPLY_HEADER "%s %s\n", resource, node);
    for (size_t i = 0; i < facts->count; i++)
        fprintf(out, "%s\n", facts->item[i]);
    fputc('\n', out);
}
