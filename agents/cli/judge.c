// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The verdict of `status` where nobody leads (fencing, waiting for a node), or this node is cut off
 * or cannot tell. Each situation has a function with its words. judge_led.c has those in which
 * somebody leads.
 */
#include "cli/judge.h"

#define FENCE_S 60 /* after which fencing is stuck */
#define MOVE_S  10 /* and a change of the primary */

/* ---- the wrong node to ask ---- */

static bool is_other(const struct facts *facts, const struct facts_node *node)
{
    return !str_eq(node->name, facts->here);
}

static void say_start_pacemaker(const struct facts *facts, struct verdict *verdict)
{
    verdict_say(verdict, "Do now",
                "On %s: " COMMAND "systemctl start corosync pacemaker\nThe rest comes by itself.",
                facts->here);
}

/* Without a quorum. Its Redis was paused or detached within half a second. */
static void judge_apart(const struct facts *facts, struct verdict *verdict)
{
    const struct report_node *self = report_find(&facts->report, facts->here);
    bool writes = self && self->status == PROTOCOL_STATUS_PRIMARY;
    const char *others = name_nodes(facts, is_other);

    verdict_set(verdict, VERDICT_UNKNOWN, "%s is cut off%s%s. %s", facts->here,
                self && self->since_s ? " since " : "",
                self && self->since_s ? format_time(self->since_s, facts->now_s) : "",
                writes ? "Writes that it takes now may be lost." : "It takes no writes.");
    if (*others)
        verdict_say(verdict, "", "Do not judge the cluster from here: it cannot see %s.", others);
    say_where_to_ask(facts, verdict);
    if (!facts->corosync_runs)
        verdict_say(verdict, "Why", "corosync does not run on %s.", facts->here);
    if (facts->corosync_runs && !facts->led)
        verdict_say(verdict, "Do now", "Ask again in 10 s: Pacemaker is starting on %s.",
                    facts->here);
    else if (facts->corosync_runs)
        verdict_say(verdict, "Do now",
                    "Repair the network of %s, or start the other nodes. The rest comes by itself.",
                    facts->here);
    else
        say_start_pacemaker(facts, verdict);
    verdict_say(verdict, "Risk", "%s may be fenced, and restart, at any moment.", facts->here);
}

/* Neither a redis-watch nor Pacemaker tells anything. */
static void judge_nobody_tells(const struct facts *facts, struct verdict *verdict)
{
    if (facts->watch == FACTS_REFUSED) {
        verdict_set(verdict, VERDICT_UNKNOWN, "This user may not ask.");
        verdict_say(verdict, "Do now", "Ask as root.");
    } else if (!facts->in_cluster) {
        verdict_set(verdict, VERDICT_UNKNOWN, "%s is in no cluster.", facts->here);
        verdict_say(verdict, "Do now", "Ask on a node of the cluster.");
    } else {
        verdict_set(verdict, VERDICT_UNKNOWN, "%s %s on %s. Ask another node.",
                    facts->corosync_runs ? "Pacemaker" : "corosync",
                    facts->pacemaker == FACTS_SILENT ? "gives no answer" : "does not run",
                    facts->here);
        say_where_to_ask(facts, verdict);
        if (facts->pacemaker == FACTS_SILENT)
            verdict_say(verdict, "Do now", "On %s: systemctl status pacemaker", facts->here);
        else
            say_start_pacemaker(facts, verdict);
    }
}

/* ---- nobody leads ---- */

static void judge_disabled(const struct facts *facts, struct verdict *verdict)
{
    verdict_set(verdict, VERDICT_DOWN, "Redis is switched off on all nodes.");
    verdict_say(verdict, "Why", "An operator has disabled the resource.");
    verdict_say(verdict, "Do now", COMMAND "pcs resource enable %s", shell_quoted(facts->clone));
}

/* "Nobody takes writes since 02:47:31 (25 min).", or only what was noted before all were off. */
static const char *off_text(const struct facts *facts)
{
    uint64_t off_s = facts->report.down_since_s;

    if (!off_s || off_s > facts->now_s)
        return "Nobody takes writes.";
    if (!facts->report.saw_end)
        return text_format("Nobody takes writes since %s or later.",
                           format_time(off_s, facts->now_s));
    return text_format("Nobody takes writes since %s (%s).", format_time(off_s, facts->now_s),
                       format_age(facts->now_s - off_s));
}

static void judge_held(const struct facts *facts, struct verdict *verdict)
{
    verdict_set(verdict, VERDICT_DOWN, "%s redis-ha is at work on %s.", off_text(facts),
                facts->locked_by);
    say_held(facts, verdict);
}

static bool is_unclean(const struct facts *facts, const struct facts_node *node)
{
    return node->unclean;
}

static bool cannot_be_fenced(const struct facts *facts, const struct facts_node *node)
{
    return is_unclean(facts, node) && (node->fencing_failed || *node->device);
}

/* Pacemaker promotes nobody before it knows that the lost nodes are off. */
static void say_fencing(const struct facts *facts, struct verdict *verdict, const char *off,
                        bool fails)
{
    const char *lost = name_nodes(facts, is_unclean);
    const char *label = fails ? "Do now" : "Or else";

    verdict_set(verdict, VERDICT_DOWN, fails ? "%s %s cannot be fenced." : "%s %s is being fenced.",
                off, lost);
    verdict_say(verdict, "Why", "%s may still take writes, so the cluster switches it off first.",
                lost);
    for_each_node (node, facts) {
        if (!node->unclean || !*node->device)
            continue;
        say_device(verdict, node);
        label = "Or else";
    }
    if (!fails)
        verdict_say(verdict, "Do now", "Nothing, unless that takes more than a minute.");
    verdict_say(verdict, label, "Switch %s off yourself. Once it is surely off:", lost);
    for_each_node (node, facts)
        if (node->unclean)
            verdict_say(verdict, label, COMMAND "pcs stonith confirm %s", shell_quoted(node->name));
}

static void say_unrecovered(const struct facts *facts, struct verdict *verdict, const char *off)
{
    verdict_set(verdict, VERDICT_DOWN, "%s Manual intervention required.", off);
    verdict_say(
        verdict, "Why",
        "The primary on %s failed. Pacemaker does not recover it, because on-fail is block. "
        "If it hung, redis-watch has suspended the process (SIGSTOP): kill it before the cleanup.",
        facts->unrecovered);
    verdict_say(verdict, "Do now", "Let Pacemaker recover it: pcs resource cleanup %s",
                shell_quoted(facts->resource));
}

static void judge_moves(const struct facts *facts, struct verdict *verdict)
{
    const char *off = off_text(facts);
    const char *lost = name_nodes(facts, is_unclean);
    const char *stuck = name_nodes(facts, cannot_be_fenced);
    bool is_asked = facts->pacemaker == FACTS_ANSWERS;
    uint64_t age_s = facts_no_primary_s(facts);

    verdict->table = VERDICT_DATA;
    if (*facts->unrecovered && !facts->maintained) {
        say_unrecovered(facts, verdict, off);
    } else if (is_asked && !facts->managed) {
        verdict_set(verdict, VERDICT_DOWN, "%s Pacemaker promotes nobody.", off);
        say_manage(facts, verdict, facts->clone);
    } else if (*lost) {
        say_fencing(facts, verdict, off, *stuck || age_s > FENCE_S);
    } else if (*facts->plan.rules) {
        verdict_set(verdict, VERDICT_DOWN, "%s No server may be promoted.", off);
        say_rules(facts, verdict);
    } else if (age_s > MOVE_S) {
        verdict_set(verdict, VERDICT_DOWN, "%s No server is promoted.", off);
        verdict_say(verdict, "Do now", "See why: redis-ha check\n         crm_mon -1rf");
    } else {
        verdict_set(verdict, VERDICT_DOWN, "%s Another is being chosen.", off);
        verdict_say(verdict, "Do now",
                    "Nothing. It takes a second or two, after a power failure of all nodes some "
                    "more.");
    }
}

static bool is_awaited(const struct facts *facts, const struct facts_node *node)
{
    return node->redis.awaited;
}

/* Suggests the server that has loaded the most data, and says how much that is. */
static void say_force_promote(const struct facts *facts, struct verdict *verdict, const char *label,
                              const char *condition)
{
    const struct report_node *best = report_find_most_data(&facts->report);
    const char *outcome;

    if (!best) {
        verdict_say(verdict, label,
                    "Wait until the servers have loaded their data, and ask again.");
        return;
    }
    if (best->keys)
        outcome = text_format("Of the available servers, %s has the most data (%s).", best->name,
                              format_keys(best->keys));
    else
        outcome = "No available server has any keys, so the database would be EMPTY.";
    verdict_say(verdict, label,
                "%s\n" COMMAND "%s\n%s The command asks for confirmation before it discards data.",
                condition, force_promote_command(facts, best->name), outcome);
}

/* Whose data may be newer: they are off, or Redis does not run there. */
static void say_absent(const struct facts *facts, struct verdict *verdict, const char *awaited)
{
    const struct facts_node *node = facts_find((struct facts *)facts, awaited);
    bool is_on = node && node->redis.presence != REPORT_OFFLINE;

    verdict_say(verdict, "Why", "%s %s have newer data than the others.", awaited,
                is_on ? "may" : "is off, and may");
    if (is_on) {
        say_down(facts, verdict, node);
        verdict_say(
            verdict, "Do now",
            "Once Redis runs there the cluster goes on by itself, or says what is missing.");
    } else {
        verdict_say(verdict, "Do now", "Start %s. The cluster then goes on by itself.", awaited);
    }
    if (node && node->unclean)
        verdict_say(verdict, "Or else",
                    "If %s is surely off: " COMMAND
                    "pcs stonith confirm %s\nThe cluster does nothing before "
                    "it knows that.",
                    awaited, shell_quoted(awaited));
}

/* An unmounted volume, an older copy, a file that was cut. */
static void say_missing(const struct facts *facts, struct verdict *verdict, const char *node)
{
    const struct facts_node *about = facts_find((struct facts *)facts, node);
    char directory[FACTS_WHY_SIZE] = "";

    if (about) /* Pacemaker knows it some seconds later */
        (void)sscanf(about->redis_trouble.why, "[data-files-missing dir=/%158[^]]", directory);
    verdict_say(verdict, "Why", "The files of %s held more than any server has now.", node);
    verdict_say(
        verdict, "Do now",
        "Is %s%s mounted on %s? Stop Redis first, or it overwrites the files:\n" COMMAND
        "pcs resource disable %s --wait=60\nThen bring the files back, and start it:\n" COMMAND
        "pcs resource enable %s",
        *directory ? "the volume of /" : "their volume", directory, node,
        shell_quoted(facts->clone), shell_quoted(facts->clone));
}

static void say_reason(const struct facts *facts, struct verdict *verdict, const char *awaited)
{
    static const char *const why[] = {
        [RANK_REASON_AHEAD] = "It has newer data, and its Redis gives no answer or refuses orders.",
        [RANK_REASON_LAG] = "Every server lacks more than `max_lag` allows.",
        [RANK_REASON_UNRELATED_DATA] = "The nodes have data of different origins.",
        [RANK_REASON_NO_POSITION] = "Append only files do not tell whose data are the newest.",
        [RANK_REASON_NO_CANDIDATE] =
            "No server with the newest data may lead: see `replica-priority`.",
    };
    enum rank_reason reason = facts->report.reason;
    const struct facts_node *node = facts_find((struct facts *)facts, awaited);
    const char *label = "Or else", *when = "Accept the loss of any newer data:";

    if (reason < ARRAY_SIZE(why) && why[reason])
        verdict_say(verdict, "Why", "%s", why[reason]);
    if (reason == RANK_REASON_HOLDER_ABSENT) {
        say_absent(facts, verdict, awaited);
        when = text_format("If %s is lost for good:", awaited);
    } else if (reason == RANK_REASON_FILES_MISSING) {
        say_missing(facts, verdict, awaited);
        when = "If they are lost:";
    } else if (reason == RANK_REASON_AHEAD && node && node->redis_trouble.lasts) {
        verdict_say(verdict, "Do now", "Put this right on %s: %s", awaited,
                    node->redis_trouble.why);
    } else if (reason == RANK_REASON_AHEAD) {
        verdict_say(verdict, "Do now", "See why, on %s: crm_mon -1rf", awaited);
    } else {
        label = "Do now";
    }
    if (reason == RANK_REASON_UNRELATED_DATA || reason == RANK_REASON_NO_POSITION)
        when = "Choose the node whose data to keep, for example:";
    say_force_promote(facts, verdict, label, when);
}

static void judge_waits(const struct facts *facts, struct verdict *verdict)
{
    const char *off = off_text(facts);
    const char *awaited = name_nodes(facts, is_awaited);
    bool for_node = facts->report.reason == RANK_REASON_HOLDER_ABSENT ||
                    facts->report.reason == RANK_REASON_AHEAD;

    verdict_set(verdict, VERDICT_DOWN, "%s All wait for %s.", off, for_node ? awaited : "you");
    verdict->table = VERDICT_DATA;
    for_each_node (node, facts)
        verdict->is_about[node - facts->nodes] = for_node && node->redis.awaited;
    say_reason(facts, verdict, awaited);
}

/* ---- all ---- */

/* Returns true if nodes are in standby, and no other one is available to run Redis. */
static bool are_all_in_standby(const struct facts *facts)
{
    bool has_standby = false;

    for_each_node (node, facts) {
        if (node->online && !node->standby)
            return false;
        has_standby = has_standby || node->standby;
    }
    return has_standby;
}

/* Constraints, the first server that does not start, or nothing that Pacemaker knows. */
static void judge_leaderless(const struct facts *facts, struct verdict *verdict)
{
    const struct facts_node *node = NULL;
    bool starts = facts->plan.comes;

    verdict_set(verdict, VERDICT_DOWN, "Nobody is the primary, as far as Pacemaker knows.");
    verdict->table = VERDICT_LINKS;
    for_each_node (one, facts) {
        starts = starts && !one->runs;
        if (!node && *one->redis_trouble.why && !one->runs)
            node = one;
    }
    if (are_all_in_standby(facts)) {
        verdict_say(verdict, "Why", "All nodes are in standby.");
        verdict_say(verdict, "Do now", "When they may work again: pcs node unstandby --all");
    } else if (*facts->plan.rules) {
        say_rules(facts, verdict);
    } else if (node) {
        say_down(facts, verdict, node);
    } else if (starts) {
        verdict_set(verdict, VERDICT_DOWN, "Nobody is the primary yet: Redis is starting.");
        verdict_say(verdict, "Do now", "Ask again in 10 s.");
    } else {
        verdict_say(verdict, "Do now", "Ask there, or see why: crm_mon -1rf");
    }
}

/* No redis-watch was asked, so there is only what Pacemaker knows. */
static void judge_by_pacemaker(const struct facts *facts, struct verdict *verdict)
{
    if (!facts->led) {
        verdict_set(verdict, VERDICT_UNKNOWN, "Pacemaker is starting on %s. Ask another node.",
                    facts->here);
        verdict_say(verdict, "Do now", "If all nodes are starting, ask again in 10 s.");
        say_where_to_ask(facts, verdict);
        return;
    }
    if (!facts->quorate) {
        judge_apart(facts, verdict);
        return;
    }
    if (!*facts->resource) {
        verdict_set(verdict, VERDICT_UNKNOWN, "This cluster has no such ocf:redis-ha:redis.");
        if (*facts->heartbeat)
            verdict_say(verdict, "Why", "%s is run by ocf:heartbeat:redis. " FACTS_WAY_HERE,
                        facts->heartbeat);
        return;
    }
    if (facts_primary(facts))
        judge_led(facts, verdict);
    else
        judge_leaderless(facts, verdict);
    verdict_say(verdict, "", "No redis-watch answers on %s: this is what Pacemaker knows.",
                facts->here);
    say_where_to_ask(facts, verdict);
}

void judge(const struct facts *facts, struct verdict *verdict)
{
    *verdict = (struct verdict){.off_s = facts->report.down_since_s};
    if (facts->watch != FACTS_ANSWERS && facts->pacemaker != FACTS_ANSWERS) {
        judge_nobody_tells(facts, verdict);
    } else if (facts->pacemaker == FACTS_ANSWERS && facts->disabled && !facts_primary(facts)) {
        judge_disabled(facts, verdict);
    } else if (*facts->locked_by && !facts_primary(facts)) {
        judge_held(facts, verdict);
    } else if (facts->watch != FACTS_ANSWERS) {
        judge_by_pacemaker(facts, verdict);
    } else {
        switch (facts->report.state) {
        case REPORT_HAS_PRIMARY:
            judge_led(facts, verdict);
            break;
        case REPORT_ELECTING:
            judge_moves(facts, verdict);
            break;
        case REPORT_BLOCKED:
            judge_waits(facts, verdict);
            break;
        case REPORT_NO_QUORUM:
        case REPORT_STATES:
            judge_apart(facts, verdict);
            break;
        }
    }
}
