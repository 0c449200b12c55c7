// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the comparison of two servers, and the reply of redis-inspect that carries its result.
 *
 * An input has up to six parts, separated by lines "--": the replies to INFO, ACL LIST and
 * CONFIG GET of the primary, and then those of the replica. Each line is an element of the reply,
 * and "nil" stands for a null element. The parser of the wire format has a target of its own.
 */
#include "fuzz.h"

#include "lib/ha/redis_resource/messages/differences.c"
#include "lib/ha/redis_resource/messages/inspect.h"

static void split_lines(char *text, struct strlist *reply)
{
    for (char *line; (line = strsep(&text, "\n"));)
        strlist_add(reply, str_eq(line, "nil") ? nullptr : xstrdup(line));
}

/* Returns the text up to the next separator, or NULL at the end of the input. */
static char *next_part(char **rest)
{
    char *part = *rest, *end = part ? strstr(part, "\n--\n") : nullptr;

    *rest = end ? end + strlen("\n--\n") : nullptr;
    if (end)
        *end = '\0';
    return part;
}

static void read_server(char **rest, struct running_config *config)
{
    for (const struct part *part = parts; part < parts + ARRAY_SIZE(parts); part++) {
        cleanup_strlist struct strlist reply = {};
        char *text = next_part(rest);

        if (!text) {
            config->unknown |= part->bit;
            continue;
        }
        if (part->parse == running_config_parse_info && !str_eq(text, "nil"))
            strlist_add(&reply, xstrdup(text));
        else
            split_lines(text, &reply);
        part->parse(&reply, config);
    }
}

/* Whatever the servers say, root must accept the reply that an intact redis-inspect gives. */
static void compare(const struct running_config *replica, const struct running_config *primary)
{
    cleanup_differences struct differences list = {};
    cleanup_strlist struct strlist reply = {};
    struct inspect_comparison written = {}, read;

    differences_find(replica, primary, nullptr, &list);
    differences_summarize(&list, &written.summary);
    for_each_difference(difference, &list)
    {
        for (const char *c = difference->text; *c; c++)
            if (*c < ' ' || *c > '~')
                abort();
    }
    inspect_write_comparison(&written, &reply);
    if (!inspect_read_comparison(&reply, &read))
        abort();
}

/* No `sync` could remove a difference between a server and itself. */
static void compare_with_itself(const struct running_config *config)
{
    cleanup_differences struct differences list = {};

    differences_find(config, config, nullptr, &list);
    if (list.first)
        abort();
}

/* Root reads the input as the reply of a redis-inspect that a server has taken over. */
static void read_as_reply(char *text)
{
    cleanup_strlist struct strlist reply = {};
    struct inspect_comparison result;

    for (char *line; (line = strsep(&text, "\n"));)
        strlist_add(&reply, xstrdup(line));
    if (accepted("reply", inspect_read_comparison(&reply, &result)) &&
        result.summary.unknown > REPORT_UNKNOWN_ALL)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = strndup((const char *)data, size), *copy = xstrdup(text);
    cleanup_running_config struct running_config primary = {}, replica = {};
    char *rest = text;

    read_server(&rest, &primary);
    read_server(&rest, &replica);
    accepted("servers", !primary.unknown && !replica.unknown);
    compare(&replica, &primary);
    compare(&primary, &replica);
    compare_with_itself(&primary);
    read_as_reply(copy);
    return 0;
}
