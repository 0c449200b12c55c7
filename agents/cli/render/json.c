// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the JSON of `status` and `check`. Its keys and their values are an interface.
 */
#include "agents/cli/render/render.h"

#include <inttypes.h>
#include <string.h>

/* Returns the length of the UTF-8 sequence at `text`, or 0 if it is malformed or truncated. */
static int utf8_length(const unsigned char *text)
{
    int length = 0;

    if (*text < 0x80)
        return 1;
    if (*text < 0xc2 || *text > 0xf4)
        return 0;
    while (*text & (0x80 >> length))
        length++;
    for (int i = 1; i < length; i++) {
        if ((text[i] & 0xc0) != 0x80)
            return 0;
    }
    return length;
}

/*
 * Prints a JSON string, replacing invalid UTF-8. Pacemaker truncates an exit reason at a byte,
 * which may be in the middle of a character.
 */
static void print_string(FILE *out, const char *text)
{
    fputc('"', out);
    for (const unsigned char *c = (const unsigned char *)text; *c;) {
        int length = utf8_length(c);

        if (*c == '"' || *c == '\\')
            fprintf(out, "\\%c", *c);
        else if (*c == '\n')
            fputs("\\n", out);
        else if (*c < ' ')
            fprintf(out, "\\u%04x", *c);
        else if (length == 0)
            fputc('?', out);
        else
            fwrite(c, 1, (size_t)length, out);
        c += length ? length : 1;
    }
    fputc('"', out);
}

void print_json_text(FILE *out, const char *prefix, const char *text)
{
    fputs(prefix, out);
    if (str_is_empty(text))
        fputs("null", out);
    else
        print_string(out, text);
}

void print_json_number(FILE *out, const char *prefix, int64_t number)
{
    fputs(prefix, out);
    if (number < 0)
        fputs("null", out);
    else
        fprintf(out, "%" PRId64, number);
}

/* Prints a decimal number that is given as text, or null if JSON would not accept it as one. */
static void print_decimal(FILE *out, const char *prefix, const char *text)
{
    const char *digits = text + (*text == '-');
    size_t length = strspn(digits, "0123456789");
    size_t decimals = digits[length] == '.' ? strspn(digits + length + 1, "0123456789") : 0;
    bool has_whole_part = length == 1 || (length > 1 && *digits != '0');

    if (decimals)
        length += 1 + decimals;
    fprintf(out, "%s%s", prefix, has_whole_part && !digits[length] ? text : "null");
}

#define PRINT_NUMBER(field) print_decimal(out, ", \"" #field "\": ", values->field);
#define PRINT_TEXT(field)   print_json_text(out, ", \"" #field "\": ", values->field);

static void print_info_values(FILE *out, const struct info_values *values)
{
    INFO_VALUES(PRINT_NUMBER, PRINT_TEXT)
}

static void print_nodes(FILE *out, const struct facts *facts)
{
    const char *separator = "";

    fputs(", \"nodes\": [", out);
    for_each_node (node, facts) {
        if (!node->has_redis)
            continue;
        fputs(separator, out);
        print_json_text(out, "{\"name\": ", node->name);
        print_json_text(out, ", \"role\": ", facts_role(facts, node));
        print_json_text(out, ", \"link\": ", facts_link(facts, node));
        print_json_number(out, ", \"behind_bytes\": ", facts_lag_bytes(facts, node));
        print_json_text(out, ", \"since\": ", format_utc(node->redis.since_s));
        print_json_number(out, ", \"behind_seconds\": ", facts_lag_s(facts, node));
        print_json_number(out, ", \"differences\": ", facts_count_differences(node));
        print_info_values(out, &node->redis.info);
        fputc('}', out);
        separator = ", ";
    }
    fputc(']', out);
}

static void print_proxies_json(FILE *out, const struct facts *facts)
{
    const char *separator = "";

    fputs(", \"proxies\": [", out);
    for_each_node (node, facts) {
        const char *comma = "";

        if (!node->is_proxy)
            continue;
        fputs(separator, out);
        print_json_text(out, "{\"name\": ", node->name);
        print_json_text(out, ", \"state\": ", facts_proxy_state(facts, node));
        fputs(", \"virtual_ips\": [", out);
        for_each_endpoint (endpoint, facts) {
            if (!facts_holds_address(node, endpoint))
                continue;
            print_json_text(out, comma, endpoint->ip);
            comma = ", ";
        }
        fputs("]}", out);
        separator = ", ";
    }
    fputc(']', out);
}

static void print_synchronous(FILE *out, const struct facts *facts)
{
    enum synchronous_state state = facts_synchronous(facts);
    const struct gate_status *gate = facts_active_gate(facts);
    const char *copies = facts->report.is_durable ? "disk" : "memory";
    const char *is_on = state == SYNCHRONOUS_ON ? "true" : "false";

    fprintf(out, ", \"synchronous\": %s", state == SYNCHRONOUS_UNKNOWN ? "null" : is_on);
    print_json_text(out, ", \"synchronous_state\": ", synchronous_state_names[state]);
    print_json_text(out, ", \"copies\": ", gate ? copies : NULL);
    print_json_number(out, ", \"replicas_required\": ", gate ? (int64_t)gate->required : -1);
    print_json_number(out, ", \"replicas_confirming\": ", gate ? (int64_t)gate->linked : -1);
}

static void print_findings(FILE *out, const struct view *view)
{
    fputs(", \"findings\": [", out);
    for_each_finding (finding, view->findings) {
        const struct finding_type *type = &finding_table[finding->id];

        print_json_text(out, "{\"id\": ", type->id);
        print_json_text(out, ", \"severity\": ", finding_severity_names[finding_severity(finding)]);
        print_json_text(out, ", \"applies\": ", type->time == APPLIES_NOW ? "now" : "next-failure");
        print_json_text(out, ", \"node\": ", finding_arg(finding, "node"));
        print_json_text(
            out, ", \"caused_by\": ", finding->cause ? finding_table[finding->cause->id].id : NULL);
        print_json_text(out, ", \"text\": ", finding_description(finding));
        print_json_text(out, ", \"remedy\": ", finding_remedy(finding, view->tool));
        print_json_text(out, ", \"remedy_pcs\": ", finding_remedy(finding, TOOL_PCS));
        print_json_text(out, ", \"remedy_crmsh\": ", finding_remedy(finding, TOOL_CRMSH));
        fputs(finding->next ? "}, " : "}", out);
    }
    fputc(']', out);
}

void print_json(FILE *out, const struct view *view)
{
    static const char *const states[] = {[SERVICE_OK] = "ok",
                                         [SERVICE_DEGRADED] = "degraded",
                                         [SERVICE_DOWN] = "down",
                                         [SERVICE_UNKNOWN] = "unknown"};
    const struct facts *facts = view->facts;
    const struct facts_node *primary = facts_primary(facts);
    enum service_state state = findings_state(view->findings);

    print_json_text(out, "{\"resource\": ", facts->resource);
    print_json_text(out, ", \"state\": ",
                    state == SERVICE_OK && facts_upstream(facts) ? "standby" : states[state]);
    print_json_text(out, ", \"says\": ", status_headline(view));
    print_synchronous(out, facts);
    print_json_text(out, ", \"primary\": ", primary ? primary->name : NULL);
    print_json_text(out, ", \"upstream\": ", facts_upstream(facts));
    print_json_number(out, ", \"replicas_linked\": ", (int64_t)facts_count_linked(facts));
    print_json_text(out, ", \"writes_off_since\": ", format_utc(view->findings->down_since_s));
    print_nodes(out, facts);
    print_proxies_json(out, facts);
    print_findings(out, view);
    fputc('}', out);
}
