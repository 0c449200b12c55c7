// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * How a verdict is put into words, and the advice that several situations share: maintenance,
 * constraints, a disabled fence device, a node where Redis does not run.
 */
#include "cli/judge.h"

#include "common/redis/log_parser.h"
#include <string.h>

const char *const verdict_names[] = {"OK", "DEGRADED", "DOWN", "UNKNOWN"};

void verdict_begin(struct verdict *verdict, enum verdict_state state, const char *headline)
{
    verdict->state = state;
    verdict->headline = headline;
}

void verdict_add(struct verdict *verdict, const char *label, const char *text)
{
    if (verdict->said_count == VERDICT_SAID_MAX)
        return;
    verdict->said[verdict->said_count].label = label;
    verdict->said[verdict->said_count++].text = text;
}

const char *name_nodes(const struct facts *facts,
                       bool (*wanted)(const struct facts *facts, const struct facts_node *node))
{
    const char *names[FACTS_NODES_MAX + 1] = {0};
    size_t count = 0;

    for_each_node (node, facts)
        if (wanted(facts, node))
            names[count++] = node->name;
    return text_own(strlist_join(names, ", ", " and "));
}

const char *force_promote_command(const struct facts *facts, const char *node)
{
    if (!facts->is_one_of_several)
        return text_format("redis-ha force-promote %s", shell_quoted(node));
    return text_format("redis-ha force-promote %s --resource %s", shell_quoted(node),
                       shell_quoted(facts->resource));
}

/* Another node, and one where Redis runs, or is to, if there is any: it can tell more. */
void say_where_to_ask(const struct facts *facts, struct verdict *verdict)
{
    const struct facts_node *best = NULL;

    for_each_node (node, facts)
        if (!str_eq(node->name, facts->here) &&
            (!best || node->has_redis + node->runs > best->has_redis + best->runs))
            best = node;
    if (best)
        verdict_say(verdict, "Ask there", COMMAND "ssh %s redis-ha", shell_quoted(best->name));
}

/* Pacemaker would have made it a replica. */
static bool is_stray(const struct facts *facts, const struct facts_node *node)
{
    return node->redis.status == PROTOCOL_STATUS_PAUSED && !node->redis.hangs &&
           node != facts_primary(facts);
}

const char *manage_command(const struct facts *facts, const char *id, const char **why)
{
    if (facts->maintained) {
        *why = "The cluster is in maintenance mode.";
        return "pcs property set maintenance-mode=false";
    }
    if (*facts->maintained_node) {
        *why = text_format("The node %s is in maintenance.", facts->maintained_node);
        return text_format("pcs node unmaintenance %s", shell_quoted(facts->maintained_node));
    }
    if (*facts->maintained_id) {
        *why = text_format("%s is in maintenance.", facts->maintained_id);
        return text_format("pcs resource meta %s maintenance=", shell_quoted(facts->maintained_id));
    }
    *why =
        text_format("Pacemaker is told not to manage %s.", str_eq(id, facts->clone) ? "Redis" : id);
    return text_format("pcs resource manage %s", shell_quoted(id));
}

void say_manage(const struct facts *facts, struct verdict *verdict, const char *id)
{
    const char *strays = name_nodes(facts, is_stray), *why;
    const char *command = manage_command(facts, id, &why);

    if (*strays)
        verdict_say(verdict, "Mind",
                    "Somebody else has started Redis on %s as a primary. It takes no writes, since "
                    "its data are not known to be the newest.",
                    strays);
    verdict_add(verdict, "Why", why);
    verdict_say(verdict, "Do now", "If nobody is working on it:\n" COMMAND "%s", command);
    if (facts->maintained || *facts->maintained_node)
        verdict_say(verdict, "Do now", "That ends the maintenance of other services, too.");
}

/* It is stopped, and Redis with it. */
static void say_needed(const struct facts_plan *plan, struct verdict *verdict)
{
    const char *who = *plan->way ? plan->way : "Redis";

    verdict_say(verdict, "Why", "By a constraint %s needs %s, and that is %s.", who, plan->ahead,
                plan->ahead_is_disabled ? "switched off" : "stopped");
    if (plan->ahead_is_disabled)
        verdict_say(verdict, "Do now",
                    "If whoever looks after %s agrees:\n" COMMAND "pcs resource enable %s",
                    plan->ahead, shell_quoted(plan->ahead));
    else
        verdict_say(verdict, "Do now", "See why: crm_mon -1rf");
    verdict_say(verdict, "Or else",
                "If %s is to run without it:\n" COMMAND "pcs constraint delete %s", who,
                plan->rules);
}

void say_rules(const struct facts *facts, struct verdict *verdict)
{
    const struct facts_plan *plan = &facts->plan;

    if (*plan->ahead && plan->ahead_is_off) {
        say_needed(plan, verdict);
        return;
    }
    verdict_say(verdict, "Why", "Constraints keep %s off %s.",
                *plan->way    ? plan->way
                : *plan->node ? "Redis"
                              : "the role of primary",
                *plan->node ? plan->node : "the nodes that could have it");
    for_each_node (node, facts)
        if (node->has_redis && node->standby && !facts_primary(facts))
            verdict_say(verdict, "Why", "%s is in standby.", node->name);
    if (*plan->pinger) {
        verdict_say(verdict, "Why", "They ask for %s, which is 0. %s sets it by the answers of %s.",
                    plan->asks, plan->pinger, plan->pinged);
        verdict_say(verdict, "Do now",
                    "Repair the way there, or name a host that answers:\n" COMMAND
                    "pcs resource update %s "
                    "host_list=HOST",
                    shell_quoted(plan->pinger));
        verdict_say(verdict, "Or else",
                    "Go on without that guard:\n" COMMAND "pcs constraint delete %s", plan->rules);
        return;
    }
    if (*plan->asks)
        verdict_say(verdict, "Why", "They ask for the node attribute %s, which crm_mon -1A shows.",
                    plan->asks);
    verdict_say(verdict, "Do now",
                "Look at them: one may guard another service. Delete what is wrong:\n"
                "pcs constraint --full\n" COMMAND "pcs constraint delete %s",
                plan->rules);
    if (*plan->ahead && plan->may_follow && !*plan->way)
        verdict_say(verdict, "Do now",
                    "If %s is to follow the primary:\n" COMMAND
                    "pcs constraint colocation add %s with Promoted %s",
                    plan->ahead, shell_quoted(plan->ahead), shell_quoted(facts->clone));
}

void say_device(struct verdict *verdict, const struct facts_node *node)
{
    verdict_say(verdict, "Why", "Somebody has disabled %s, the fence device of %s.", node->device,
                node->name);
    verdict_say(verdict, "Do now",
                "If that device may work again:\n" COMMAND
                "pcs stonith enable %s; pcs stonith cleanup %s",
                shell_quoted(node->device), shell_quoted(node->device));
}

void say_held(const struct facts *facts, struct verdict *verdict)
{
    verdict_say(verdict, "Why", "`redis-ha restart` or `redis-ha restore` is at work on %s.",
                facts->locked_by);
    verdict_say(verdict, "Do now",
                "Wait for it. If it was killed, the cluster goes on in a minute.");
}

void say_mend(struct verdict *verdict, const struct facts_trouble *trouble)
{
    if (trouble->lasts) /* Redis saves by itself only when a `save` line is due */
        verdict_say(verdict, "Do now",
                    "Put that right%s. If that is done, wait: the cluster looks every %d s.",
                    str_starts(trouble->why, "[save-") ? ", then send that Redis BGSAVE" : "",
                    trouble->every_s);
    else
        verdict_say(verdict, "Do now", "Put that right, then: " COMMAND "pcs resource cleanup %s",
                    shell_quoted(trouble->resource));
}

void say_down(const struct facts *facts, struct verdict *verdict, const struct facts_node *node)
{
    const struct facts_plan *plan = &facts->plan;
    bool is_asked = plan->is_known && str_eq(plan->node, node->name);
    const char *why = node->redis_trouble.why;

    if (node->standby) {
        verdict_say(verdict, "Why", "%s is in standby.", node->name);
        verdict_say(verdict, "Do now", "When it may work again: " COMMAND "pcs node unstandby %s",
                    shell_quoted(node->name));
    } else if (node->leaves) {
        verdict_say(verdict, "Why", "%s is stopping: somebody takes it out of service.",
                    node->name);
        verdict_say(verdict, "Do now",
                    "When it may work again, on %s: " COMMAND "systemctl start pacemaker",
                    node->name);
    } else if (*facts->locked_by) {
        say_held(facts, verdict);
    } else if (node->joins || (is_asked && plan->comes)) {
        verdict_say(verdict, "Why", "%s%s is starting.", node->joins ? "" : "Redis on ",
                    node->name);
        verdict_say(verdict, "Do now", "Ask again in 10 s.");
    } else if (node->is_listed && !node->online) {
        verdict_say(verdict, "Why", "Pacemaker does not run on %s yet.", node->name);
        verdict_say(verdict, "Do now",
                    "Ask again in 10 s. If it says the same, on %s: " COMMAND
                    "systemctl start pacemaker",
                    node->name);
    } else if (is_asked && *plan->rules) {
        say_rules(facts, verdict);
    } else if (node->is_red && !*why) {
        verdict_say(verdict, "Why", "The health of %s is red, so Pacemaker runs nothing there.",
                    node->name);
        verdict_say(verdict, "Do now",
                    "Put right what is red here:\n" COMMAND "cibadmin --query | grep '#health'");
    } else {
        verdict_say(verdict, "Why", "Redis does not run on %s%s%s", node->name, *why ? ": " : ".",
                    why);
        verdict_say(verdict, "Do now",
                    *why ? "Put that right there.\nThen: " COMMAND "pcs resource cleanup %s"
                         : "Ask again in 10 s. If it says the same, see why: crm_mon -1rf",
                    shell_quoted(facts->clone));
    }
}
