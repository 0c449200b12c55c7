// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints `status` in the order in which an operator needs it: whether clients can write, the nodes,
 * and then each finding with its cause and what to do.
 */
#include "agents/cli/render/render.h"

#include <string.h>

#define STATE_WIDTH 10
#define MARGIN      2

static const struct finding *find_recent_failover(const struct findings *findings)
{
    for_each_finding (finding, findings) {
        if (finding->id == FINDING_RECENT_FAILOVER)
            return finding;
    }
    return NULL;
}

/* Prints a recent failover directly below the first line, since it is usually the main concern. */
static void print_failover_summary(FILE *out, const struct finding *failover)
{
    fprintf(out, "%*s%s.\n", STATE_WIDTH, "",
            fill_text(failover, finding_table[failover->id].brief));
    for_each_step (step, failover) {
        if (step->label != LABEL_LOST)
            continue;
        fprintf(out, "%-*s", STATE_WIDTH, finding_label_names[step->label]);
        print_wrapped(out, fill_text(failover, step->text), STATE_WIDTH);
    }
}

void print_headline(FILE *out, const struct view *view, const char *name)
{
    static const struct {
        const char *label;
        int color; /* An SGR code of ECMA-48. */
    } states[] = {
        [SERVICE_OK] = {"OK", 32},
        [SERVICE_DEGRADED] = {"DEGRADED", 33},
        [SERVICE_DOWN] = {"DOWN", 31},
        [SERVICE_UNKNOWN] = {"UNKNOWN", 35},
    };
    enum service_state state = findings_state(view->findings);
    const struct finding *failover = find_recent_failover(view->findings);
    const char *label =
        state == SERVICE_OK && facts_upstream(view->facts) ? "STANDBY" : states[state].label;

    if (isatty(fileno(out)))
        fprintf(out, "\033[%dm%s\033[0m", states[state].color, label);
    else
        fputs(label, out);
    fprintf(out, "%*s%s%s%s\n", STATE_WIDTH - (int)strlen(label), "", name, *name ? ": " : "",
            status_headline(view));
    if (failover)
        print_failover_summary(out, failover);
}

static void print_nodes(FILE *out, const struct view *view)
{
    const struct facts *facts = view->facts;
    bool is_marked[FACTS_NODES_MAX] = {0};

    if (!facts_are_current(facts) || findings_find(view->findings, FINDING_REDIS_DISABLED, NULL))
        return;
    for_each_finding (finding, view->findings) {
        const struct facts_node *node = facts_find(facts, finding_arg(finding, "node"));

        if (node && finding->id != FINDING_WATCH_UNAVAILABLE)
            is_marked[node - facts->nodes] = true;
    }
    /* Without a primary, what matters is which node has which data. */
    if (facts->watch == FACTS_RESPONDED && !facts_active_primary(facts) &&
        facts_upstream_lag_s(facts) < 0)
        print_datasets(out, facts, is_marked);
    else
        print_replication(out, facts, is_marked);
    print_proxies(out, facts, is_marked);
}

/* Returns true if the finding has the same advice as the previous one, which is printed once. */
static bool repeats_advice(const struct finding *finding, const struct finding *previous,
                           enum remedy_tool tool)
{
    if (!previous || previous->id != finding->id)
        return false;
    return str_eq(finding_remedy(finding, tool), finding_remedy(previous, tool));
}

static void print_finding(FILE *out, const struct finding *finding, const struct finding *previous,
                          enum remedy_tool tool)
{
    const struct finding_type *type = &finding_table[finding->id];
    enum finding_label last_label = LABEL_CAUSE;

    if (repeats_advice(finding, previous, tool)) {
        print_labelled(out, "Also", fill_text(finding, type->text), "");
        return;
    }
    fputc('\n', out);
    print_labelled(out, "Finding", type->id, "");
    print_labelled(out, finding_label_names[LABEL_CAUSE], fill_text(finding, type->text), "");
    for_each_step (step, finding) {
        if (step->label == LABEL_LOST)
            continue;
        print_labelled(out, step->label == last_label ? "" : finding_label_names[step->label],
                       fill_text(finding, step->text), step_commands(finding, step, tool));
        last_label = step->label;
    }
}

/* ---- The summary of a healthy cluster ---- */

/* Returns "Pacemaker and 3 Sentinels agree on n2. HAProxy is up on 3 nodes." */
static const char *describe_agreement(const struct facts *facts, const struct facts_node *primary)
{
    size_t sentinels = 0, proxies = 0;
    const char *text = text_format("Pacemaker has promoted %s.", primary->name);

    for_each_node (node, facts) {
        sentinels += *node->sentinel.status && str_eq(node->sentinel_primary, primary->name);
        proxies += str_eq(node->haproxy.status, "up");
    }
    if (sentinels)
        text = text_format("Pacemaker and %zu Sentinel%s agree on %s.", sentinels,
                           sentinels == 1 ? "" : "s", primary->name);
    if (proxies)
        text =
            text_format("%s HAProxy is up on %zu node%s.", text, proxies, proxies == 1 ? "" : "s");
    return text;
}

static void add_healthy_summary(const struct facts *facts, struct strlist *lines)
{
    const struct facts_node *primary = facts_primary(facts);

    if (primary->promoted)
        strlist_add(lines, xstrdup(describe_agreement(facts, primary)));
    for_each_endpoint (endpoint, facts) {
        const char *caveat = " No other node has been able to verify that yet.";

        if (*endpoint->ip && *endpoint->node)
            strlist_add(lines, xasprintf("Clients connect to %s, now on %s.%s", endpoint->ip,
                                         endpoint->node,
                                         facts_endpoint_is_reached(facts, endpoint) ? "" : caveat));
    }
}

/* Pacemaker's tools do not show the holder of a VRRP address, so it is named during faults too. */
static void add_vrrp_holders(const struct facts *facts, struct strlist *lines)
{
    for_each_endpoint (endpoint, facts) {
        const struct facts_node *holder = facts_find(facts, endpoint->node);
        bool has_one_holder = holder && !*endpoint->vrrp.duplicate_nodes;

        if (endpoint->vrrp.is_running && has_one_holder && !holder->redis.peer.stalls_ring)
            strlist_add(lines,
                        xasprintf("The virtual IP %s is now on %s.", endpoint->ip, endpoint->node));
    }
}

/* The states that are not mentioned here have a finding. */
static void add_synchronous_mode(const struct facts *facts, struct strlist *lines)
{
    enum synchronous_state state = facts_synchronous(facts);

    if (state == SYNCHRONOUS_ON)
        strlist_add(
            lines,
            xasprintf("Synchronous mode is on: replies wait until %u servers have the write %s.",
                      facts_active_gate(facts)->required + 1,
                      facts->report.is_durable ? "on disk" : "in memory"));
    else if (facts->wants_synchronous && facts->watch != FACTS_RESPONDED)
        strlist_add(lines,
                    xstrdup("Synchronous mode is configured, but this node cannot verify it."));
}

static void print_summary(FILE *out, const struct view *view)
{
    const struct facts *facts = view->facts;
    const struct report_promotion *last = facts_last_promotion(&facts->report);
    cleanup_strlist struct strlist lines = {0};

    if (!facts_active_primary(facts))
        return;
    if (findings_state(view->findings) == SERVICE_OK)
        add_healthy_summary(facts, &lines);
    else
        add_vrrp_holders(facts, &lines);
    add_synchronous_mode(facts, &lines);
    if (last->when_s && !find_recent_failover(view->findings))
        strlist_add(&lines,
                    xasprintf("Last change: %s, %s, %s.", format_time(last->when_s, facts->now_s),
                              format_role_change(last), format_cause(last)));
    if (lines.count)
        fputc('\n', out);
    for (size_t i = 0; i < lines.count; i++) {
        fprintf(out, "%*s", MARGIN, "");
        print_wrapped(out, lines.item[i], MARGIN);
    }
}

void print_details(FILE *out, const struct view *view)
{
    const struct finding *previous = NULL;

    print_nodes(out, view);
    for_each_finding (finding, view->findings) {
        print_finding(out, finding, previous, view->tool);
        previous = finding;
    }
    print_summary(out, view);
}
