// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `status --json`: the facts and their verdict as JSON. A few flat fields: written by hand.
 */
#include "cli/judge.h"

#include <inttypes.h>

void print_json_text(FILE *out, const char *before, const char *text)
{
    fputs(before, out);
    if (str_is_empty(text)) {
        fputs("null", out);
        return;
    }
    fputc('"', out);
    for (const char *c = text; *c; c++) {
        if (*c == '"' || *c == '\\' || *c == '\n')
            fprintf(out, "\\%c", *c == '\n' ? 'n' : *c);
        else if ((unsigned char)*c < ' ')
            fprintf(out, "\\u%04x", *c);
        else
            fputc(*c, out);
    }
    fputc('"', out);
}

void print_json_number(FILE *out, const char *before, int64_t number)
{
    fputs(before, out);
    if (number < 0)
        fputs("null", out);
    else
        fprintf(out, "%" PRId64, number);
}

void print_json(FILE *out, const struct facts *facts, const struct verdict *verdict)
{
    static const char *const states[] = {"ok", "degraded", "down", "unknown"};
    const struct facts_node *primary = facts_primary(facts);
    const char *before = ", \"nodes\": [{\"name\": ";

    print_json_text(out, "{\"resource\": ", facts->resource);
    print_json_text(out, ", \"state\": ", states[verdict->state]);
    print_json_text(out, ", \"says\": ", verdict->headline);
    print_json_text(out, ", \"primary\": ", primary ? primary->name : NULL);
    print_json_number(out, ", \"replicas_linked\": ", (int64_t)facts_count_linked(facts));
    print_json_text(out, ", \"writes_off_since\": ", format_utc(verdict->off_s));
    for_each_node (node, facts) {
        if (!node->has_redis)
            continue;
        print_json_text(out, before, node->name);
        print_json_text(out, ", \"role\": ", facts_role(facts, node));
        print_json_text(out, ", \"link\": ", facts_link(facts, node));
        print_json_number(out, ", \"behind_bytes\": ", facts_lag_bytes(facts, node));
        print_json_text(out, ", \"since\": ", format_utc(node->redis.since_s));
        before = "}, {\"name\": ";
    }
    fputs(*before == '}' ? "}]}" : ", \"nodes\": []}", out);
}
