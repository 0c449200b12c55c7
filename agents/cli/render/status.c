// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints `status` in the order in which an operator needs it: whether clients can write, the nodes,
 * and then each finding with its cause and what to do.
 */
#include "agents/cli/render/render.h"

#include <string.h>
#include <unistd.h>

constexpr int STATE_WIDTH = 10;

constexpr int SCREEN_LINES = 30;
/* The list of the findings that did not fit has this many columns. */
constexpr int OMITTED_WIDTH = 45;

/* Returns "No primary since 02:47:31 (25 min)", or as much of that as is known. */
static const char *describe_outage(const struct facts *facts)
{
    uint64_t since_s = facts->report.down_since_s;
    const char *since = format_time(since_s, facts->now_s);

    if (!since_s || since_s > facts->now_s)
        return "No primary";
    /* After a full outage, only a time at which writes were still accepted is known. */
    if (!facts->report.is_down_since_exact)
        return text_format("No primary since %s or later", since);
    return text_format("No primary since %s (%s)", since, format_age(facts->now_s - since_s));
}

/* Returns the finding's own first line, or "" if its `brief` is to be used. */
static const char *own_headline(const struct finding *finding)
{
    const struct finding_type *type = &finding_table[finding->id];
    bool is_escalated = finding->state != type->state;

    if (!type->headline || (type->brief && is_escalated))
        return "";
    return fill_text(finding, type->headline);
}

/* The first line must not say "Clients can write" if a later finding says that some cannot. */
static const char *find_own_headline(const struct findings *findings)
{
    for_each_finding (finding, findings) {
        bool affects_writes = finding->id == FINDING_ENDPOINT_PORT_CLOSED ||
                              finding->id == FINDING_HAPROXY_ROUTES_TO_REPLICAS ||
                              finding->id == FINDING_MAXCLIENTS_REACHED;

        if (findings->first->state == SERVICE_DEGRADED && affects_writes && *own_headline(finding))
            return own_headline(finding);
    }
    return own_headline(findings->first);
}

static const char *standby_headline(const struct facts *facts)
{
    int64_t lag_s = facts_upstream_lag_s(facts);
    const char *line = text_format("Standby of %s, lag %s", facts_upstream(facts),
                                   lag_s < 0 ? "unknown" : format_age((uint64_t)lag_s));

    return text_format("%s. %zu of %zu connected.", line, facts_count_linked(facts),
                       facts_count_replicas(facts));
}

const char *status_headline(const struct view *view)
{
    const struct finding *worst = view->findings->first;
    const char *headline, *brief, *primary;
    struct group group;

    if (facts_upstream(view->facts))
        return standby_headline(view->facts);
    if (!worst || worst->state == SERVICE_OK)
        return text_own(
            template_expand(FINDING_HEADLINE_WRITABLE, &view->findings->context, TEMPLATE_TEXT));
    headline = find_own_headline(view->findings);
    if (*headline)
        return headline;
    (void)group_of(view, worst, &group);
    /* The space keeps the clause from being taken for the start of a sentence. */
    brief = group_text(&group, text_format(" %s", finding_table[worst->id].brief)) + 1;
    primary = finding_arg(worst, "primary");
    if (worst->state == SERVICE_UNKNOWN)
        return text_format("%s.", brief);
    if (worst->state == SERVICE_DEGRADED)
        return text_format("Clients can write to %s, but %s.", primary, brief);
    if (*primary)
        return text_format("Clients cannot write to %s: %s.", primary, brief);
    return text_format("%s: %s.", describe_outage(view->facts), brief);
}

static const struct finding *find_recent_failover(const struct findings *findings)
{
    for_each_finding (finding, findings) {
        if (finding->id == FINDING_RECENT_FAILOVER)
            return finding;
    }
    return nullptr;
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
    bool is_marked[NODES_MAX] = {};

    if (!facts_are_current(facts) || findings_find(view->findings, FINDING_REDIS_DISABLED, nullptr))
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

/* Commands that need neither pcs nor crmsh act on the node where they run. */
static const char *step_text(const struct group *group, const struct finding_step *step)
{
    if (!step->text && step->run && *group->nodes)
        return text_format("Run on %s:", group->nodes);
    return group_step_text(group, step);
}

/* These steps remain if the screen is short of room. */
static bool is_essential(const struct finding_type *type, const struct finding_step *step)
{
    return step->label == LABEL_ACTION ||
           (step->label == LABEL_ALTERNATIVE && type->state == SERVICE_DOWN);
}

static void print_group(FILE *out, const struct group *group, enum remedy_tool tool,
                        bool is_condensed)
{
    const struct finding_type *type = &finding_table[group->members[0]->id];
    enum finding_label last_label = LABEL_CAUSE;

    fputc('\n', out);
    print_labelled(out, "Finding", type->id, "");
    print_labelled(out, finding_label_names[LABEL_CAUSE], group_text(group, type->text), "");
    for_each_step (step, group->members[0]) {
        if (step->label == LABEL_LOST || (is_condensed && !is_essential(type, step)))
            continue;
        print_labelled(out, step->label == last_label ? "" : finding_label_names[step->label],
                       step_text(group, step), group_commands(group, step, tool));
        last_label = step->label;
    }
    if (*group->symptoms)
        print_labelled(out, "Related", group->symptoms, "");
}

/* A text that is held back until its length is known. */
struct draft {
    FILE *out;
    char *text;
    size_t size;
};

static FILE *draft_open(struct draft *draft)
{
    draft->out = xopen_memstream(&draft->text, &draft->size);
    return draft->out;
}

/* Returns the text, which belongs to the text pool. */
static const char *draft_close(struct draft *draft)
{
    xclose_memstream(draft->out);
    return text_own(draft->text);
}

static int count_lines(const char *text)
{
    int count = 0;

    for (; *text; text++)
        count += *text == '\n';
    return count;
}

static void print_findings(FILE *out, const struct view *view)
{
    struct group group;

    for_each_finding (finding, view->findings) {
        if (group_of(view, finding, &group))
            print_group(out, &group, view->tool, false);
    }
}

/* The findings of a screen that is short of room. */
struct condensed {
    const char *text;
    const char *omitted; /* The IDs of those that do not fit */
    size_t omitted_count;
};

/* Takes the first finding in full, and the essentials of the others that fit. */
static struct condensed condense(const struct view *view, int lines_left, bool is_spaced)
{
    struct condensed screen = {.text = "", .omitted = ""};
    struct group group;

    for_each_finding (finding, view->findings) {
        bool is_first = finding == view->findings->first;
        bool is_in_headline = finding->id == FINDING_RECENT_FAILOVER && !is_first;
        struct draft draft;
        const char *text;

        if (is_in_headline || !group_of(view, finding, &group))
            continue;
        print_group(draft_open(&draft), &group, view->tool, !is_first);
        text = draft_close(&draft);
        if (!is_spaced)
            text += strspn(text, "\n");
        /* The last line is needed for the list. */
        if (is_first || count_lines(text) < lines_left) {
            screen.text = text_format("%s%s", screen.text, text);
            lines_left -= count_lines(text);
            continue;
        }
        screen.omitted = text_format("%s%s; ", screen.omitted, finding_table[finding->id].id);
        screen.omitted_count++;
    }
    return screen;
}

/* An empty line precedes each finding, unless those lines would displace one. */
static void print_condensed_findings(FILE *out, const struct view *view, int lines_left)
{
    struct condensed screen = condense(view, lines_left, true);
    struct condensed tight = condense(view, lines_left, false);

    if (!str_eq(tight.omitted, screen.omitted))
        screen = tight;
    if (strlen(screen.omitted) > OMITTED_WIDTH)
        screen.omitted = text_format("%zu other findings; ", screen.omitted_count);
    fputs(screen.text, out);
    print_labelled(out, "More", text_format("%ssee `redis-ha --all`", screen.omitted), "");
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

/* Returns "Cluster shop, profile fast: Redis 7.0.15 with 1,200 keys in 3.1 MB." */
static const char *describe_cluster(const struct facts *facts, const struct facts_node *primary)
{
    const char *version = facts_server_version(&primary->redis);
    int64_t used = parse_leading(primary->redis.info.used_memory, INT64_MAX);
    const char *text =
        *facts->cluster_name ? text_format("Cluster %s", facts->cluster_name) : "Unnamed cluster";

    if (!facts_profile(facts))
        return text_format("%s.", text);
    text = text_format("%s, profile %s", text, facts_profile(facts));
    if (!version || used < 0)
        return text_format("%s.", text);
    return text_format("%s: %s with %s in %s.", text, version, format_keys(primary->redis.keys),
                       format_bytes(used));
}

static void add_healthy_summary(const struct facts *facts, struct strlist *lines)
{
    const struct facts_node *primary = facts_primary(facts);

    strlist_add(lines, xstrdup(describe_cluster(facts, primary)));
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

static const char *describe_guarantee(const struct facts *facts)
{
    const char *exception = facts_gates_cover_all(facts) ? "" : ", except past redis-gate";

    switch (facts_guarantee(facts)) {
    case GUARANTEE_ON_DISK:
        return text_format("No acknowledged write is lost, even if all nodes lose power%s.",
                           exception);
    case GUARANTEE_IN_MEMORY:
        return text_format("No acknowledged write is lost unless all nodes fail%s.", exception);
    case GUARANTEE_NONE:
        return "Replication is asynchronous, so a failure can lose acknowledged writes.";
    default:
        return facts->wants_synchronous
                   ? "Synchronous mode is configured, but this node cannot verify it."
                   : "It is unknown what a failure can lose.";
    }
}

/* The states that are not mentioned here have a finding. */
static void add_synchronous_mode(const struct facts *facts, struct strlist *lines)
{
    if (facts_synchronous(facts) == SYNCHRONOUS_ON)
        strlist_add(
            lines,
            xasprintf("Synchronous mode is on: replies wait until %u servers have the write %s.",
                      facts_active_gate(facts)->required + 1,
                      facts->report.is_durable ? "on disk" : "in memory"));
}

static void add_sync_times(const struct facts *facts, struct strlist *lines)
{
    cleanup_strlist struct strlist times = {};

    for_each_node (node, facts) {
        const struct gate_status *gate = facts_syncing_gate(node);

        if (gate)
            strlist_add(&times,
                        xasprintf("%.1f ms on %s", (double)gate->recent_sync_us / 1e3, node->name));
    }
    if (times.count)
        strlist_add(lines, xasprintf("A sync to disk takes %s.", format_list(&times)));
}

static void print_summary_line(FILE *out, const char *text)
{
    fprintf(out, "%*s", TERMINAL_MARGIN, "");
    print_wrapped(out, text, TERMINAL_MARGIN);
}

/* Returns true if it has printed anything. */
static bool print_summary(FILE *out, const struct view *view)
{
    const struct facts *facts = view->facts;
    const struct report_promotion *last = facts_last_promotion(&facts->report);
    cleanup_strlist struct strlist lines = {};

    if (!facts_active_primary(facts))
        return false;
    if (findings_state(view->findings) == SERVICE_OK)
        add_healthy_summary(facts, &lines);
    else
        add_vrrp_holders(facts, &lines);
    add_synchronous_mode(facts, &lines);
    add_sync_times(facts, &lines);
    if (last->when_s && !find_recent_failover(view->findings))
        strlist_add(&lines,
                    xasprintf("Last change: %s, %s, %s.", format_time(last->when_s, facts->now_s),
                              format_role_change(last), format_cause(last)));
    if (lines.count)
        fputc('\n', out);
    for (size_t i = 0; i < lines.count; i++)
        print_summary_line(out, lines.item[i]);
    return lines.count;
}

void print_details(FILE *out, const struct view *view)
{
    const char *headline, *nodes, *rest, *guarantee;
    struct draft draft;
    bool has_summary;
    int lines_left;

    print_headline(draft_open(&draft), view, "");
    headline = draft_close(&draft);
    print_nodes(draft_open(&draft), view);
    nodes = draft_close(&draft);
    print_findings(draft_open(&draft), view);
    has_summary = print_summary(draft.out, view);
    rest = draft_close(&draft);
    (void)draft_open(&draft);
    if (*view->facts->resource)
        print_summary_line(draft.out, describe_guarantee(view->facts));
    guarantee = draft_close(&draft);

    lines_left = SCREEN_LINES - count_lines(headline) - count_lines(nodes) - count_lines(guarantee);
    fputs(nodes, out);
    if (view->shows_all || count_lines(rest) + !has_summary <= lines_left)
        fprintf(out, "%s%s", rest, has_summary || !*guarantee ? "" : "\n");
    else
        print_condensed_findings(out, view, lines_left);
    fputs(guarantee, out);
}
