// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests the table of findings, the rules and the renderers, over the scenarios of
 * finding_scenarios.h. Only the first line's fixed words and the JSON keys are compared as text.
 */
#include "agents/cli/render/render.h"
#include "agents/cli/rules/change.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "finding_scenarios.h"

static struct findings findings;
static const struct view view = {.facts = &facts, .findings = &findings, .tool = TOOL_PCS};

#define for_each_scenario(scenario)                                                                \
    for (const struct scenario *scenario = scenarios;                                              \
         scenario < scenarios + ARRAY_SIZE(scenarios); scenario++)

static void evaluate_again(void)
{
    facts.report.node_count = facts.watch == FACTS_RESPONDED ? facts.node_count : 0;
    for (size_t i = 0; i < facts.report.node_count; i++)
        facts.report.nodes[i] = facts.nodes[i].redis;
    findings_clear(&findings);
    rules_evaluate(&facts, &findings);
}

static void evaluate(void (*prepare)(void))
{
    text_free_all();
    reset_facts();
    prepare();
    evaluate_again();
}

static void print_status(FILE *out, const struct view *printed)
{
    print_headline(out, printed, "");
    print_details(out, printed);
    print_all_facts(out, printed->facts);
}

static void print_whole_check(FILE *out, const struct view *printed)
{
    struct view whole = *printed;

    whole.shows_all = true;
    print_check(out, &whole);
}

static void print_one_resource_metrics(FILE *out, const struct view *printed)
{
    print_metrics(out, printed, 1);
}

static void print_view_json(FILE *out, const struct view *printed)
{
    print_json(out, view_to_json(printed));
}

static const char *render(void (*print)(FILE *out, const struct view *printed))
{
    char *text = nullptr;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    print(out, &view);
    assert_int_equal(fclose(out), 0);
    return text_own(text);
}

static void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("'%s' is not in:\n%s", part, text);
}

/* ---- Rules ---- */

static bool has_expected_findings(const struct scenario *scenario)
{
    cleanup_strlist struct strlist words = {};
    const struct finding *finding = findings.first;

    strlist_split(scenario->findings, &words);
    for (size_t i = 0; i < words.count && finding; i++) {
        const char *word = words.item[i], *value = strchr(word, '=');

        if (str_eq(word, "|"))
            finding = finding->next;
        else if (!value && !str_eq(word, finding_table[finding->id].id))
            return false;
        else if (value &&
                 !str_eq(value + 1,
                         finding_arg(finding, text_format("%.*s", (int)(value - word), word))))
            return false;
    }
    if (!words.count)
        return !finding;
    return finding && !finding->next;
}

static size_t count_wrong_scenarios(void)
{
    size_t wrong = 0;

    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        if (findings_state(&findings) == scenario->state && has_expected_findings(scenario))
            continue;
        print_error("%s: expected %s, got state %d and", scenario->name, scenario->findings,
                    findings_state(&findings));
        for_each_finding (finding, &findings)
            print_error(" | %s node=%s", finding_table[finding->id].id,
                        finding_arg(finding, "node"));
        print_error("\n");
        wrong++;
    }
    return wrong;
}

static void each_scenario_has_its_findings(void **unused)
{
    assert_int_equal(count_wrong_scenarios(), 0);
}

static void every_finding_is_triggered_by_a_scenario(void **unused)
{
    bool is_triggered[FINDING_ID_COUNT] = {};

    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        for_each_finding (finding, &findings)
            is_triggered[finding->id] = true;
    }
    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
        if (!is_triggered[id])
            fail_msg("no scenario triggers %s", finding_table[id].id);
    }
}

/* The scenarios format their exit reasons from the table too, as the agents do. */
static void rewording_changes_no_finding_and_no_state(void **unused)
{
    static struct finding_type reworded[FINDING_ID_COUNT];
    const struct finding_type *original = finding_table;
    size_t wrong;

    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
        struct finding_type *type = &reworded[id];

        *type = original[id];
        type->text = type->brief = type->explanation = "lorem";
        type->headline = type->headline ? "ipsum" : nullptr;
        type->reason = type->reason ? "dolor" : nullptr;
        for (size_t i = 0; i < FINDING_STEPS_MAX; i++)
            type->steps[i].text = "amet";
    }
    finding_table = reworded;
    wrong = count_wrong_scenarios();
    finding_table = original;
    assert_int_equal(wrong, 0);
}

static void the_status_is_not_ok_while_check_has_an_error(void **unused)
{
    for_each_scenario (scenario) {
        size_t errors = 0;

        evaluate(scenario->prepare);
        for_each_finding (finding, &findings)
            errors += finding_severity(finding) == SEVERITY_ERROR;
        findings_reduce_to_status(&findings);
        assert_true(!errors || findings_state(&findings) != SERVICE_OK);
        for_each_finding (finding, &findings)
            errors -= finding_severity(finding) == SEVERITY_ERROR;
        assert_int_equal(errors, 0);
    }
}

static void a_change_is_refused_only_for_what_it_worsens(void **unused)
{
    static const struct {
        void (*prepare)(void);
        struct change change;
        enum change_effect effect;
    } cases[] = {
        {address_not_bound, {.restarted = "n3"}, CHANGE_WORSENS},
        {address_not_bound, {.restarted = CHANGE_ANY_NODE}, CHANGE_WORSENS},
        {address_not_bound, {.restarted = "n3", .runs_command = true}, CHANGE_WARNS},
        {address_not_bound, {.restarted = "n1"}, CHANGE_WARNS},
        {address_not_bound, {.promoted = "n3"}, CHANGE_WARNS},
        {bad_certificate, {.restarted = "n3"}, CHANGE_WORSENS},
        {appendonly_changed_at_run_time, {.restarted = "n3"}, CHANGE_WORSENS},
        {appendonly_changed_in_file, {.restarted = "n3"}, CHANGE_WARNS},
        {peer_password, {.restarted = "n3"}, CHANGE_WORSENS},
        {password_rejected_by_all, {.restarted = "n3"}, CHANGE_WORSENS},
        {peer_password, {.restarted = "n2"}, CHANGE_WARNS},
        {peer_silent, {.promoted = "n1"}, CHANGE_WORSENS},
        {all_peers_silent, {.promoted = "n1"}, CHANGE_WORSENS},
        {peer_silent, {.promoted = "n3"}, CHANGE_WARNS},
        {gate_firewalled, {.promoted = "n3"}, CHANGE_WORSENS},
        {failing_save, {.restarted = "n2", .promoted = CHANGE_ANY_NODE}, CHANGE_WORSENS},
        {slow_save, {.restarted = "n3"}, CHANGE_WORSENS},
        {slow_save, {.promoted = "n3"}, CHANGE_IGNORES},
        {unsaved_user, {.restarted = "n3"}, CHANGE_WORSENS},
        {unsaved_user, {.restarted = "n2"}, CHANGE_IGNORES},
        {unsaved_user, {.promoted = "n2"}, CHANGE_IGNORES},
        {users_not_listed, {.restarted = "n3"}, CHANGE_WARNS},
        {users_not_listed, {.restarted = "n3", .is_rolling_restart = true}, CHANGE_WORSENS},
        {unsaved_limit, {.restarted = "n3", .is_rolling_restart = true}, CHANGE_WORSENS},
        {unsaved_limit, {.restarted = CHANGE_ANY_NODE}, CHANGE_WARNS},
        {unsaved_limit, {.restarted = "n2", .is_rolling_restart = true}, CHANGE_IGNORES},
        {unsaved_frequency, {.restarted = "n3", .is_rolling_restart = true}, CHANGE_WARNS},
        {durability_removed_from_file, {.restarted = "n3"}, CHANGE_WORSENS},
        {durability_removed_from_file, {.restarted = "n1"}, CHANGE_IGNORES},
        {edited_limit, {.restarted = "n3", .is_rolling_restart = true}, CHANGE_WARNS},
        {unsaved_user_twice, {.restarted = "n2"}, CHANGE_IGNORES},
        {unsaved_user_twice, {.restarted = CHANGE_ANY_NODE}, CHANGE_WORSENS},
        {unsaved_similar_users, {.restarted = "n2"}, CHANGE_WORSENS},
        {running_settings, {.restarted = "n2"}, CHANGE_REVERTS},
        {user_only_on_replica, {.restarted = "n3"}, CHANGE_REVERTS},
        {user_only_on_replica, {.copies_settings = true}, CHANGE_IGNORES},
        {clock_ahead, {.promoted = "n3"}, CHANGE_WORSENS},
        {clock_behind, {.promoted = "n3"}, CHANGE_WORSENS},
        {clock_ahead, {.promoted = "n1"}, CHANGE_WARNS},
        {clock_ahead, {.restarted = CHANGE_ANY_NODE, .promoted = CHANGE_ANY_NODE}, CHANGE_WARNS},
        {local_clock_ahead, {.promoted = "n3"}, CHANGE_WARNS},
        {local_clock_ahead, {.restarted = "n3"}, CHANGE_WORSENS},
        {primary_clock_behind, {.promoted = "n3"}, CHANGE_WORSENS},
        {primary_clock_behind, {.restarted = "n2", .promoted = CHANGE_ANY_NODE}, CHANGE_WORSENS},
        {primary_clock_behind, {.restarted = "n3"}, CHANGE_WARNS},
        {old_certificate, {.promoted = "n3"}, CHANGE_WORSENS},
        {acl_rule_missing, {.promoted = "n3"}, CHANGE_WORSENS},
        {overcommit, {.promoted = "n3"}, CHANGE_WARNS},
        {overcommit, {.promoted = "n1"}, CHANGE_IGNORES},
        {run_directory_full, {.restarted = "n3"}, CHANGE_WORSENS},
        {replay_denied, {.restarted = "n3"}, CHANGE_WORSENS},
        {replica_awaits_disk, {.restarted = "n3"}, CHANGE_WORSENS},
        {node_not_listed, {.restarted = CHANGE_ANY_NODE, .promoted = "n3"}, CHANGE_WARNS},
        {awaited_node_offline, {.restarted = CHANGE_ANY_NODE, .promoted = "n1"}, CHANGE_IGNORES},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        evaluate(cases[i].prepare);
        if (change_effect_on(&cases[i].change, &facts, &findings, findings.first) !=
            cases[i].effect)
            fail_msg("case %zu: %s", i, finding_table[findings.first->id].id);
    }
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        for_each_finding (finding, &findings)
            assert_int_not_equal(change_effect_on(&(struct change){}, &facts, &findings, finding),
                                 CHANGE_WORSENS);
    }
}

/* ---- The table ---- */

static void every_entry_is_complete(void **unused)
{
    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
        const struct finding_type *type = &finding_table[id];

        assert_int_equal(finding_lookup(type->id), id);
        assert_int_equal(strspn(type->id, "abcdefghijklmnopqrstuvwxyz-"), strlen(type->id));
        assert_true(type->text && type->explanation);
        assert_true(type->severity != SEVERITY_ERROR || type->state != SERVICE_OK);
        assert_true(type->state == SERVICE_OK || type->brief || type->headline);
        for (const struct finding_step *step = type->steps; step < type->steps + FINDING_STEPS_MAX;
             step++) {
            if (!step->pcs != !step->crmsh || (step->crmsh && strstr(step->crmsh, "pcs ")))
                fail_msg("%s lacks a remedy for one of the tools", type->id);
            assert_false(step->run && (step->pcs || strstr(step->run, "pcs ")));
            if ((step->only || step->unless) && !finding_step_condition(step))
                fail_msg("%s has a step whose condition is not described", type->id);
        }
    }
    assert_non_null(finding_table[0].section);
}

/* Fails if a symptom is unknown, or if the chain of symptoms is longer than any without a circle.
 */
static void assert_symptoms_end(enum finding_id id, int depth)
{
    const struct finding_type *type = &finding_table[id];
    cleanup_strlist struct strlist symptoms = {};

    strlist_split(text_format("%s %s", type->explains ? type->explains : "",
                              type->explains_anywhere ? type->explains_anywhere : ""),
                  &symptoms);
    for (size_t i = 0; i < symptoms.count; i++) {
        enum finding_id symptom = finding_lookup(symptoms.item[i]);

        if (symptom == FINDING_ID_COUNT || depth > 8)
            fail_msg("%s explains %s", type->id, symptoms.item[i]);
        /* A cause takes over the first line, and must not hide a symptom from `status`. */
        if (finding_is_in_status(&finding_table[symptom]) &&
            !(type->brief && finding_is_in_status(type)))
            fail_msg("%s cannot stand for %s", type->id, symptoms.item[i]);
        assert_symptoms_end(symptom, depth + 1);
    }
}

static void causes_name_known_symptoms_without_a_circle(void **unused)
{
    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++)
        assert_symptoms_end(id, 0);
}

static void the_reference_shows_each_form_of_a_template(void **unused)
{
    const char *template = "{node} [[{is_off?}is off]][[has `{key}`]][[left at {time}]].[[ Wait.]]";
    const struct template_markup markup = {"`", "<", ">"};
    const char *forms[] = {"`NODE` is off. <Wait.>", "`NODE` has `KEY`. <Wait.>",
                           "`NODE` left at `TIME`. <Wait.>"};

    assert_int_equal(template_count_forms("a[[ {b}]] c[[ {d}]]"), 1);
    assert_int_equal(template_count_forms(template), ARRAY_SIZE(forms));
    for (size_t i = 0; i < ARRAY_SIZE(forms); i++)
        assert_string_equal(text_own(template_describe(template, i, &markup)), forms[i]);
}

static void every_placeholder_is_filled_and_both_remedies_exist(void **unused)
{
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        for_each_finding (finding, &findings) {
            const char *pcs = finding_remedy(finding, TOOL_PCS),
                       *crmsh = finding_remedy(finding, TOOL_CRMSH);
            const char *all =
                text_format("%s %s %s %s %s", status_headline(&view), finding_description(finding),
                            fill_text(finding, finding_table[finding->id].brief), pcs, crmsh);
            bool needs_no_remedy = finding_severity(finding) == SEVERITY_NOTE;

            if (strchr(all, '{') || strstr(all, "[[") || (!needs_no_remedy && (!*pcs || !*crmsh)))
                fail_msg("%s: %s", scenario->name, all);
        }
    }
}

static void a_tag_survives_truncation_of_its_text(void **unused)
{
    cleanup_free char *reason = DRIFT("dir", "/a b]%");
    cleanup_strlist struct strlist args = {};
    const char *text;

    strchr(reason, ']')[1] = '\0';
    assert_int_equal(finding_parse_reason(reason, &args, &text), FINDING_CONFIG_DRIFT);
    assert_string_equal(strlist_lookup(&args, "value"), "/a b]%");
    assert_int_equal(finding_parse_reason("[config-drift setting=d", nullptr, &text),
                     FINDING_ID_COUNT);
    assert_int_equal(finding_parse_reason("[findif] failed", nullptr, &text), FINDING_ID_COUNT);
    assert_string_equal(text, "[findif] failed");
}

/* ---- Renderers ---- */

static void the_first_line_promises_writes_only_where_they_work(void **unused)
{
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);

        const char *headline = status_headline(&view);

        if (scenario->state == SERVICE_OK)
            assert_true(
                str_starts(headline, facts_upstream(&facts) ? "Standby of" : "Clients can write"));
        if (scenario->state >= SERVICE_DOWN && strcasestr(headline, "can write"))
            fail_msg("%s: %s", scenario->name, headline);
    }
}

/* A member of haclient can become root on every node. */
static void no_step_advises_joining_haclient(void **unused)
{
    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
        for (size_t i = 0; i < FINDING_STEPS_MAX; i++) {
            const char *text = finding_table[id].steps[i].text;

            assert_false(text && strstr(text, "haclient"));
        }
    }
}

static size_t count_occurrences(const char *text, const char *part)
{
    size_t count = 0;

    for (; (text = strstr(text, part)); text++)
        count++;
    return count;
}

static void print_screen(FILE *out, const struct view *printed)
{
    print_headline(out, printed, "");
    print_details(out, printed);
}

static void print_whole_status(FILE *out, const struct view *printed)
{
    struct view whole = *printed;

    whole.shows_all = true;
    print_details(out, &whole);
}

static void the_status_fits_one_screen_and_begins_with_a_cause(void **unused)
{
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        findings_reduce_to_status(&findings);
        assert_true(!findings.first || !findings.first->cause);
        if (count_occurrences(render(print_screen), "\n") > 30)
            fail_msg("%s:\n%s", scenario->name, render(print_screen));
    }
}

static void settings_differ_on_two_replicas(void)
{
    differ(n1, REPORT_GROUP_SETTINGS, "maxmemory is 1 instead of 2");
    differ(n3, REPORT_GROUP_SETTINGS, "maxmemory is 1 instead of 2");
}

static void a_condition_about_two_nodes_names_either(void **unused)
{
    struct group group;

    evaluate(settings_differ_on_two_replicas);
    assert_true(group_of(&view, findings.first, &group));
    assert_string_equal(group_text(&group, "If {node} is right, or if {node} won. On {node}."),
                        "If n1 or n3 is right, or if n1 or n3 won. On n1 and n3.");
    assert_string_equal(group_text(&group, "A switchover to {node} waits until {node} is up."),
                        "A switchover to n1 or n3 waits until each of n1 and n3 is up.");
}

static void one_cause_on_two_nodes_is_one_finding(void **unused)
{
    evaluate(two_not_set_up);
    assert_int_equal(count_occurrences(render(print_screen), "  Finding "), 1);
    assert_contains(render(print_screen), "Each of n1 and n3 ");
    assert_contains(render(print_screen),
                    "--node n1\n                 crm_resource --cleanup --node n3\n");
    assert_contains(render(print_screen), "redis-failed, haproxy-degraded and sentinel-down\n");
    assert_contains(render(print_check), "1 error, 0 warnings");

    assert_int_equal(count_occurrences(render(print_whole_status), "  Finding "), 8);
    assert_int_equal(count_occurrences(render(print_view_json), "\"caused_by\": \"node-not-set-up"),
                     6);
}

static void a_cause_on_one_node_does_not_hide_a_fault_of_another(void **unused)
{
    evaluate(dead_disk);
    stop_redis(n1);
    strcpy(n1->redis_failure.reason, "config: a typo");
    evaluate_again();
    assert_contains(render(print_screen), "a typo");
    assert_null(findings_find(&findings, FINDING_REDIS_FAILED, "n1")->cause);
}

static const struct finding *cause_of_sentinel_status(const char *status)
{
    strcpy(n2->sentinel.status, status);
    evaluate_again();
    return findings_find(&findings, FINDING_SENTINEL_DEGRADED, "n2")->cause;
}

static void only_a_majority_in_standby_explains_a_sentinel_without_quorum(void **unused)
{
    evaluate(replica_in_standby);
    *n3->sentinel.status = '\0';
    assert_null(cause_of_sentinel_status("no-quorum"));
    stop_redis(n1);
    n1->standby = true;
    *n1->sentinel.status = '\0';
    assert_int_equal(cause_of_sentinel_status("no-quorum")->id, FINDING_NODE_STANDBY);
    assert_null(cause_of_sentinel_status("sdown"));
}

static void sync_both_replicas(void)
{
    n1->redis.status = n3->redis.status = PROTOCOL_STATUS_SYNCING;
    fail_second_port(6380, 6383, ECONNRESET);
}

static void block_read_port(void)
{
    fail_second_port(6380, 6381, ETIMEDOUT);
}

static void only_a_write_port_keeps_clients_from_writing(void **unused)
{
    evaluate(sync_both_replicas);
    assert_true(str_starts(status_headline(&view), "Clients can write"));
    assert_null(findings_find(&findings, FINDING_ENDPOINT_PORT_CLOSED, nullptr));
    assert_null(strstr(render(print_status), "firewall"));

    evaluate(block_read_port);
    assert_true(str_starts(status_headline(&view), "Clients can write"));
    assert_contains(status_headline(&view), "192.0.2.10:6381");
}

static void assert_fits_terminal(const char *name, const char *text)
{
    while (*text) {
        int length = (int)strcspn(text, "\n");
        bool is_command = strspn(text, " ") == 17;

        if (length > 80 && !is_command)
            fail_msg("%s: %d columns: %.*s", name, length, length, text);
        text += length + 1;
    }
}

static void only_commands_are_wider_than_the_terminal(void **unused)
{
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        assert_fits_terminal(scenario->name, render(print_status));
        assert_fits_terminal(scenario->name, render(print_check));
        assert_fits_terminal(scenario->name, render(print_whole_check));
    }
}

static void a_long_command_is_complete_and_on_one_line(void **unused)
{
    evaluate(awaited_node_offline);
    strcpy(n1->redis.name, "a-redis-01.production.eu-west.example.org");
    facts.is_one_of_several = true;
    evaluate_again();
    assert_contains(
        render(print_status),
        "  redis-ha force-promote a-redis-01.production.eu-west.example.org --resource redis\n");
}

static void arguments_of_commands_are_quoted(void **unused)
{
    evaluate(replica_cannot_be_fenced);
    strcpy(n3->name, "n3;id");
    evaluate_again();
    assert_contains(finding_remedy(findings.first, TOOL_PCS), "\npcs stonith confirm 'n3;id'\n");
    assert_contains(finding_remedy(findings.first, TOOL_CRMSH), "\ncrm node clearstate 'n3;id'\n");
    evaluate(hostile_path);
    assert_string_equal(finding_remedy(findings.first, TOOL_PCS),
                        "redis-ha append-config 'bind '\\'';id;'\\'''");
}

static void a_remedy_does_not_run_its_alternative(void **unused)
{
    evaluate(awaited_node_offline);
    assert_contains(finding_remedy(findings.first, TOOL_PCS), "\n#   redis-ha force-promote n1");
    evaluate(appendonly_changed_in_file);
    assert_null(strstr(finding_remedy(findings.first, TOOL_PCS), "append-config"));
}

/* test_ansible_nodes.py follows the guide that it names. */
static void the_advice_for_a_lost_node_does_not_leave_two_nodes(void **unused)
{
    const char *remedy;

    evaluate(replica_offline);
    remedy = finding_remedy(findings.first, TOOL_PCS);
    assert_contains(remedy, "\"Replace a node\" in docs/runbooks/operations.md");
    assert_null(strstr(remedy, "node remove"));
    assert_null(strstr(remedy, "node delete"));
}

static void each_form_of_maintenance_warns_against_stopping_corosync(void **unused)
{
    void (*const forms[])(void) = {started_by_hand, node_in_maintenance, resource_in_maintenance,
                                   unmanaged_without_primary};

    for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
        evaluate(forms[i]);
        assert_contains(render(print_status), "Stopping Corosync stops writes");
        assert_contains(render(print_whole_check), "Stopping Corosync stops writes");
        assert_contains(finding_remedy(findings.first, TOOL_PCS), "Stopping Corosync stops writes");
    }
}

static void json_has_an_info_value_only_if_it_is_valid(void **unused)
{
    static const char *const cases[][2] = {
        {"0", "0"},      {"4096", "4096"}, {"-0.25", "-0.25"}, {"", "null"},    {"1.", "null"},
        {"007", "null"}, {"nan", "null"},  {"4K", "null"},     {"0.1", "0.1,"}, {"true", "null"}};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        evaluate(started_by_hand);
        for_each_node (node, &facts)
            strcpy(node->redis.info.maxmemory, cases[i][0]);
        assert_contains(render(print_view_json), text_format("\"maxmemory\": %s", cases[i][1]));
    }
}

static void json_replaces_only_the_bytes_of_invalid_utf8(void **unused)
{
    static const char *const cases[][2] = {
        {"caf\xc3\xa9 \xf0\x9f\x98\x80", "caf\xc3\xa9 \xf0\x9f\x98\x80"},
        {"truncated \xe2\x82", "truncated ??"},
        {"/Latin\xe9/\"1\"\n", "/Latin?/\"1\"\n"},
        {"surrogate \xed\xa0\x80, overlong \xe0\x80\x80", "surrogate ???, overlong ???"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        json_auto_t *value = text_to_json(cases[i][0]);

        assert_non_null(value);
        assert_string_equal(json_string_value(value), cases[i][1]);
    }
}

static void json_keeps_its_keys(void **unused)
{
    static const char *const parts[] = {
        "{\"resource\": \"redis\", \"state\": \"degraded\", \"says\": \"Clients can write",
        "\"primary\": \"n2\", \"upstream\": null, \"replicas_linked\": 1, \"writes_off_since\": "
        "null, \"nodes\": ["
        "{\"name\": \"n1\", \"role\": \"replica\", \"link\": \"up\", \"behind_bytes\": 10, "
        "\"since\": \"2001-09-09T00:23:20Z\", \"behind_seconds\": 0, \"differences\": 0",
        "{\"name\": \"n2\", \"role\": \"primary\", \"link\": null, \"behind_bytes\": null, "
        "\"since\": \"2001-09-09T00:23:20Z\", \"behind_seconds\": null, \"differences\": null",
        "{\"name\": \"n3\", \"role\": \"replica\", \"link\": \"down\", \"behind_bytes\": 900, "
        "\"since\": \"2001-09-09T00:23:20Z\", \"behind_seconds\": 0, \"differences\": 0",
        "}], \"proxies\": [], \"findings\": [{\"id\": \"replica-link-down\", "
        "\"severity\": \"error\", \"applies\": \"now\", \"node\": \"n3\", \"caused_by\": null, "
        "\"text\": \"",
        "\", \"remedy\": \"",
        "\", \"remedy_pcs\": \"",
        "\", \"remedy_crmsh\": \"",
        "\"}]}",
    };

    evaluate(link_down);
    n1->redis.offset = 990;
    n3->redis.offset = 100;
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
        assert_contains(render(print_view_json), parts[i]);
}

static void proxies_are_listed_apart_from_the_servers(void **unused)
{
    evaluate(proxy_offline);
    assert_contains(render(print_view_json),
                    "\"proxies\": [{\"name\": \"p1\", \"state\": \"up\", \"virtual_ips\": "
                    "[\"192.0.2.10\"]}, {\"name\": \"p2\", \"state\": \"offline\", "
                    "\"virtual_ips\": []}]");
    assert_null(strstr(render(print_view_json), "\"name\": \"p1\", \"role\""));
    assert_contains(render(print_status), "  p1    proxy    up        192.0.2.10\n"
                                          "> p2    proxy    OFFLINE   -\n");
}

static void only_known_programs_of_this_redis_have_a_sample(void **unused)
{
    const char *text;

    evaluate(link_down);
    report(n3, "outdated.redis.redis=/usr/bin/redis-server\noutdated.redis-watch.redis=\n"
               "outdated.sentinel.sentinel=cannot read\noutdated.haproxy.web=/usr/sbin/haproxy");
    text = render(print_one_resource_metrics);
    assert_contains(text, "node=\"n3\",program=\"redis\",part_of=\"redis\"} 1\n");
    assert_contains(text, "node=\"n3\",program=\"redis-watch\",part_of=\"redis\"} 0\n");
    assert_null(strstr(text, "program=\"sentinel\""));
    assert_null(strstr(text, "program=\"haproxy\""));
    assert_null(strstr(text, "node=\"n1\",program="));
}

static void metrics_keep_their_names(void **unused)
{
    static const char *const parts[] = {
        "redis_ha_state{resource=\"redis\"} 1\n",
        "redis_ha_writes_off_seconds{resource=\"redis\"} 0\n",
        "redis_ha_last_change_writes_off_seconds{resource=\"redis\"} 0.312\n",
        "redis_ha_lost_bytes{resource=\"redis\"} 223\n",
        "# TYPE redis_ha_failovers_total counter\nredis_ha_failovers_total{resource=\"redis\"} 0\n",
        "redis_ha_switchovers_total{resource=\"redis\"} 40\n",
        "redis_ha_write_downtime_seconds_total{resource=\"redis\"} 18.25\n",
        "redis_ha_last_backup_time_seconds{resource=\"redis\"} 1000\n",
        "redis_ha_certificate_end_time_seconds{resource=\"redis\",file=\"/a b.crt\"} 2000\n",
        "redis_ha_primary{resource=\"redis\",node=\"n1\"} 0\n",
        "redis_ha_primary{resource=\"redis\",node=\"n2\"} 1\n",
        "redis_ha_replica_linked{resource=\"redis\",node=\"n1\"} 1\n",
        "redis_ha_replica_linked{resource=\"redis\",node=\"n3\"} 0\n",
        "redis_ha_replica_behind_bytes{resource=\"redis\",node=\"n1\"} 0\n",
        ("redis_ha_finding{resource=\"redis\",id=\"replica-link-down\",severity=\"error\","
         "node=\"n3\"} 1\n"),
        "redis_ha_says{resource=\"redis\",says=\"Clients can write",
        "redis-ha check\",finding=\"replica-link-down\"} 1\n",
    };

    evaluate(link_down);
    assert_null(strstr(render(print_one_resource_metrics), "_total{"));
    facts.report.has_totals = true;
    facts.report.totals = (struct redis_totals){.switchovers = 40, .downtime_ms = 18250};
    facts.backup_s = 1000;
    facts.report.certificate_s = 2000;
    strcpy(facts.report.certificate, "/a b.crt");
    facts.report.promotion_count = 3;
    promotion[0] = (struct report_promotion){.when_s = NOW_S - 3600, .lost = 1000};
    promotion[1] = (struct report_promotion){.when_s = NOW_S - 3599, .lost = 223};
    promotion[2] = (struct report_promotion){
        .when_s = NOW_S - 3500, .to = "n2", .downtime_ms = 312, .lost = -1};
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
        assert_contains(render(print_one_resource_metrics), parts[i]);
}

static void synchronous_mode_is_shown_as_on_only_if_it_is(void **unused)
{
    evaluate(synchronous_on);
    n2->redis.gate.held_us = 1500000;
    assert_contains(render(print_view_json), "\"synchronous\": true");
    assert_contains(render(print_one_resource_metrics),
                    "redis_ha_gate_held_seconds_total{resource=\"redis\",node=\"n2\"} 1.5\n");
    evaluate(haproxy_bypasses_gate);
    assert_contains(render(print_view_json), "\"synchronous\": false");
    evaluate(haproxy_bypasses_blocked_gate);
    assert_contains(render(print_view_json), "\"guarantee\": \"none\"");
    evaluate(gate_status_stale);
    assert_contains(render(print_view_json), "\"synchronous\": null");
    assert_null(strstr(render(print_one_resource_metrics), "\nredis_ha_synchronous"));
    assert_null(strstr(render(print_one_resource_metrics), "\nredis_ha_gate"));
}

static void copies_in_memory_are_called_a_risk(void **unused)
{
    evaluate(primary_does_not_sync);
    assert_contains(render(print_view_json), "can lose acknowledged writes");
    evaluate(replica_has_other_config);
    assert_null(strstr(render(print_view_json), "all nodes can lose acknowledged writes"));
}

static void the_time_of_a_sync_is_shown_only_where_one_was_timed(void **unused)
{
    evaluate(synchronous_on);
    assert_null(strstr(render(print_status), "A sync"));
    n1->redis.gate.syncs = 4;
    n1->redis.gate.synced_us = 10000;
    n1->redis.gate.recent_sync_us = 2140;
    assert_contains(render(print_status), "A sync to disk takes 2.1 ms on n1.");
    assert_contains(render(print_view_json), "\"sync_microseconds\": 2140}, {\"name\": \"n2\"");
    assert_contains(render(print_view_json), "\"sync_microseconds\": null}, {\"name\": \"n3\"");
    assert_contains(render(print_one_resource_metrics),
                    "redis_ha_disk_sync_seconds_total{resource=\"redis\",node=\"n1\"} 0.01\n#");
    assert_contains(render(print_one_resource_metrics),
                    "redis_ha_disk_syncs_total{resource=\"redis\",node=\"n1\"} 4\n#");
}

/* Prometheus's text format has no escape for a control character, and no null. */
static void the_metrics_of_each_scenario_can_be_parsed(void **unused)
{
    for_each_scenario (scenario) {
        evaluate(scenario->prepare);
        assert_null(strstr(render(print_one_resource_metrics), "\\u"));
        assert_null(strstr(render(print_one_resource_metrics), "\\t"));
        assert_null(strstr(render(print_one_resource_metrics), "\\r"));
        assert_null(strstr(render(print_one_resource_metrics), "=null"));
    }
}

/* An overflow would turn the suggested maxmemory negative, and the sanitizers would report it. */
static void extreme_numbers_of_a_node_do_not_overflow(void **unused)
{
    static const char *const extremes[] = {"9223372036854775807", "-9223372036854775808"};

    for (size_t i = 0; i < ARRAY_SIZE(extremes); i++) {
        evaluate(large_maxmemory);
        for (const struct field *field = selfcheck_fields; field->name; field++) {
            if (field->type == FIELD_TYPE_SIGNED)
                report(n1, text_format("%s=%s", field->name, extremes[i]));
        }
        evaluate_again();
        assert_int_equal(rules_maxmemory(facts_selfcheck(n1)->memory_bytes) > 0, i == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_scenario_has_its_findings),
        cmocka_unit_test(every_finding_is_triggered_by_a_scenario),
        cmocka_unit_test(rewording_changes_no_finding_and_no_state),
        cmocka_unit_test(the_status_is_not_ok_while_check_has_an_error),
        cmocka_unit_test(a_change_is_refused_only_for_what_it_worsens),
        cmocka_unit_test(every_entry_is_complete),
        cmocka_unit_test(causes_name_known_symptoms_without_a_circle),
        cmocka_unit_test(the_status_fits_one_screen_and_begins_with_a_cause),
        cmocka_unit_test(one_cause_on_two_nodes_is_one_finding),
        cmocka_unit_test(a_condition_about_two_nodes_names_either),
        cmocka_unit_test(a_cause_on_one_node_does_not_hide_a_fault_of_another),
        cmocka_unit_test(only_a_majority_in_standby_explains_a_sentinel_without_quorum),
        cmocka_unit_test(the_reference_shows_each_form_of_a_template),
        cmocka_unit_test(every_placeholder_is_filled_and_both_remedies_exist),
        cmocka_unit_test(a_tag_survives_truncation_of_its_text),
        cmocka_unit_test(no_step_advises_joining_haclient),
        cmocka_unit_test(the_first_line_promises_writes_only_where_they_work),
        cmocka_unit_test(only_a_write_port_keeps_clients_from_writing),
        cmocka_unit_test(only_commands_are_wider_than_the_terminal),
        cmocka_unit_test(a_long_command_is_complete_and_on_one_line),
        cmocka_unit_test(arguments_of_commands_are_quoted),
        cmocka_unit_test(a_remedy_does_not_run_its_alternative),
        cmocka_unit_test(the_advice_for_a_lost_node_does_not_leave_two_nodes),
        cmocka_unit_test(each_form_of_maintenance_warns_against_stopping_corosync),
        cmocka_unit_test(json_keeps_its_keys),
        cmocka_unit_test(json_replaces_only_the_bytes_of_invalid_utf8),
        cmocka_unit_test(proxies_are_listed_apart_from_the_servers),
        cmocka_unit_test(json_has_an_info_value_only_if_it_is_valid),
        cmocka_unit_test(only_known_programs_of_this_redis_have_a_sample),
        cmocka_unit_test(metrics_keep_their_names),
        cmocka_unit_test(synchronous_mode_is_shown_as_on_only_if_it_is),
        cmocka_unit_test(copies_in_memory_are_called_a_risk),
        cmocka_unit_test(the_time_of_a_sync_is_shown_only_where_one_was_timed),
        cmocka_unit_test(the_metrics_of_each_scenario_can_be_parsed),
        cmocka_unit_test(extreme_numbers_of_a_node_do_not_overflow),
    };

    setenv("TZ", "UTC0", 1);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
