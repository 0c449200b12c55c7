// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the JSON of `status` and `check`. Its keys and their values are an interface.
 */
#include "agents/cli/render/render.h"

#include <float.h>
#include <string.h>

constexpr int UTF8_LENGTH_MAX = 4;

/* ---- Values ---- */

/* Returns the length of the character at `text`, or 0 if it is not valid UTF-8. */
static size_t character_length(const char *text)
{
    for (size_t length = 1; length <= strnlen(text, UTF8_LENGTH_MAX); length++) {
        json_auto_t *character = json_stringn(text, length);

        if (character)
            return length;
    }
    return 0;
}

/*
 * Jansson rejects invalid UTF-8. A path can have any bytes, and Pacemaker truncates an exit reason
 * at a byte, which may be in the middle of a character.
 */
json_t *text_to_json(const char *text)
{
    cleanup_free char *valid = xstrdup(text);

    if (str_is_empty(text))
        return json_null();
    for (char *c = valid; *c; c += character_length(c)) {
        if (!character_length(c))
            *c = '?';
    }
    return json_string(valid);
}

void object_add_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, text_to_json(text));
}

void object_add_number(json_t *object, const char *key, int64_t number)
{
    json_object_set_new(object, key, number < 0 ? json_null() : json_integer(number));
}

json_t *object_add_array(json_t *object, const char *key)
{
    json_t *array = json_array();

    json_object_set_new(object, key, array);
    return array;
}

/* Adds a number that is given as text, or null if JSON would not accept it as one. */
static void object_add_decimal(json_t *object, const char *key, const char *text)
{
    json_auto_t *value = json_loads(text, JSON_DECODE_ANY, nullptr);

    json_object_set(object, key, json_is_number(value) ? value : json_null());
}

/* With more than DBL_DIG digits, 0.1 would be printed as 0.10000000000000001. */
void print_json(FILE *out, json_t *document)
{
    json_dumpf(document, out, JSON_REAL_PRECISION(DBL_DIG));
    fputc('\n', out);
    json_decref(document);
}

/* ---- The status ---- */

#define ADD_NUMBER(field) object_add_decimal(object, #field, node->redis.info.field);
#define ADD_TEXT(field)   object_add_text(object, #field, node->redis.info.field);

static json_t *server_to_json(const struct facts *facts, const struct facts_node *node)
{
    const struct gate_status *gate = facts_syncing_gate(node);
    json_t *object = json_object();

    object_add_text(object, "name", node->name);
    object_add_text(object, "role", facts_role(facts, node));
    object_add_text(object, "link", facts_link(facts, node));
    object_add_number(object, "behind_bytes", facts_lag_bytes(facts, node));
    object_add_text(object, "since", format_utc(node->redis.since_s));
    object_add_number(object, "behind_seconds", facts_lag_s(facts, node));
    object_add_number(object, "differences", facts_count_differences(node));
    INFO_VALUES(ADD_NUMBER, ADD_TEXT)
    object_add_number(object, "sync_microseconds", gate ? (int64_t)gate->recent_sync_us : -1);
    return object;
}

static json_t *proxy_to_json(const struct facts *facts, const struct facts_node *node)
{
    json_t *object = json_object(), *virtual_ips;

    object_add_text(object, "name", node->name);
    object_add_text(object, "state", facts_proxy_state(facts, node));
    virtual_ips = object_add_array(object, "virtual_ips");
    for_each_endpoint (endpoint, facts) {
        if (facts_holds_address(node, endpoint))
            json_array_append_new(virtual_ips, text_to_json(endpoint->ip));
    }
    return object;
}

static json_t *finding_to_json(const struct finding *finding, enum remedy_tool tool)
{
    const struct finding_type *type = &finding_table[finding->id];
    json_t *object = json_object();

    object_add_text(object, "id", type->id);
    object_add_text(object, "severity", finding_severity_names[finding_severity(finding)]);
    object_add_text(object, "applies", type->time == APPLIES_NOW ? "now" : "next-failure");
    object_add_text(object, "node", finding_arg(finding, "node"));
    object_add_text(object, "caused_by",
                    finding->cause ? finding_table[finding->cause->id].id : nullptr);
    object_add_text(object, "text", finding_description(finding));
    object_add_text(object, "remedy", finding_remedy(finding, tool));
    object_add_text(object, "remedy_pcs", finding_remedy(finding, TOOL_PCS));
    object_add_text(object, "remedy_crmsh", finding_remedy(finding, TOOL_CRMSH));
    return object;
}

static void add_synchronous(json_t *object, const struct facts *facts)
{
    enum synchronous_state state = facts_synchronous(facts);
    const struct gate_status *gate = facts_active_gate(facts);
    const char *copies = facts->report.is_durable ? "disk" : "memory";

    json_object_set_new(object, "synchronous",
                        state == SYNCHRONOUS_UNKNOWN ? json_null()
                                                     : json_boolean(state == SYNCHRONOUS_ON));
    object_add_text(object, "synchronous_state", synchronous_state_names[state]);
    object_add_text(object, "profile", facts_profile(facts));
    object_add_text(object, "guarantee", guarantee_names[facts_guarantee(facts)]);
    object_add_text(object, "copies", gate ? copies : nullptr);
    object_add_number(object, "replicas_required", gate ? (int64_t)gate->required : -1);
    object_add_number(object, "replicas_confirming", gate ? (int64_t)gate->linked : -1);
}

static void add_lists(json_t *object, const struct view *view)
{
    json_t *servers = object_add_array(object, "nodes");
    json_t *proxies = object_add_array(object, "proxies");
    json_t *findings = object_add_array(object, "findings");

    for_each_node (node, view->facts) {
        if (node->has_redis)
            json_array_append_new(servers, server_to_json(view->facts, node));
        if (node->is_proxy)
            json_array_append_new(proxies, proxy_to_json(view->facts, node));
    }
    for_each_finding (finding, view->findings)
        json_array_append_new(findings, finding_to_json(finding, view->tool));
}

json_t *view_to_json(const struct view *view)
{
    static const char *const states[] = {[SERVICE_OK] = "ok",
                                         [SERVICE_DEGRADED] = "degraded",
                                         [SERVICE_DOWN] = "down",
                                         [SERVICE_UNKNOWN] = "unknown"};
    const struct facts *facts = view->facts;
    const struct facts_node *primary = facts_primary(facts);
    enum service_state state = findings_state(view->findings);
    json_t *object = json_object();

    object_add_text(object, "resource", facts->resource);
    object_add_text(object, "state",
                    state == SERVICE_OK && facts_upstream(facts) ? "standby" : states[state]);
    object_add_text(object, "says", status_headline(view));
    add_synchronous(object, facts);
    object_add_text(object, "primary", primary ? primary->name : nullptr);
    object_add_text(object, "upstream", facts_upstream(facts));
    object_add_number(object, "replicas_linked", (int64_t)facts_count_linked(facts));
    object_add_text(object, "writes_off_since", format_utc(view->findings->down_since_s));
    add_lists(object, view);
    return object;
}
