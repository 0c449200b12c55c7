// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha force-promote NODE: the way out when nobody is promoted because a node that may have
 * newer data never comes back, or because nobody can tell whose data are the newest. The operator
 * types the name of each node whose writes are lost: that cannot be typed by habit.
 */
#include "cli/cli.h"
#include "cli/judge.h"

#include "config.h"
#include <string.h>

#define BEGINS_MS  3000  /* a watch that has just been started hears the others */
#define MOVES_MS   15000 /* somebody is about to lead without our help */
#define LEADS_MS   60000 /* Pacemaker promotes within seconds */
#define FOLLOWS_MS 3000  /* a replica needs a moment to link up */
#define PAUSE_MS   200
#define WATCH_MS   5000
#define MONITOR_MS 10000

struct force {
    const struct cli_words *words;
    const char *resource;
    const char *node;    /* that is to lead */
    struct facts *facts; /* the last ones */
    bool changed;        /* something was given up, or forced */
};

/* As long as a node may be taking writes Pacemaker promotes nobody, and often starts nothing. */
static int refuse_unclean(void)
{
    cleanup_monitor struct monitor *monitor = NULL;
    const char *node;

    if (monitor_ask(deadline_in(MONITOR_MS), &monitor))
        return cli_refuse("Pacemaker gives no answer here. Ask on a node where it runs.");
    node = kept(monitor_text(monitor, "/all/pacemaker-result/nodes/node[@unclean='true']/@name"));
    return node ? cli_refuse("nobody knows whether %s is off. It may be taking writes.\n"
                             "Make sure that it is, then: pcs stonith confirm %s",
                             node, typed(node))
                : CLI_DONE;
}

/* An option --give-up names the node, or the operator types its name. */
static int ask_for(const struct force *force, const char *node)
{
    char line[256];

    if (words_have(&force->words->options, phrase("give-up=%s", node)))
        return CLI_DONE;
    printf("Type the name of the node whose writes you give up: ");
    fflush(stdout);
    if (!fgets(line, sizeof(line), stdin))
        line[0] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    return str_eq(line, node) ? CLI_DONE
                              : cli_end(force->changed, "that is another name. %s",
                                        force->changed ? "What you agreed to before stands."
                                                       : "Nothing is given up.");
}

static int order(struct force *force, const char *word, const char *node)
{
    const char *why = cli_order(force->resource, word, node);

    if (why)
        return cli_end(force->changed, "%s", why);
    force->changed = true;
    return CLI_DONE;
}

/* All wait for `node`, which does not run Redis: by Pacemaker's word, since a server may run
 * without its watch. */
static int give_up(struct force *force, const struct facts_node *node)
{
    struct facts *facts = force->facts;
    const struct facts_node *heir = facts_find(facts, force->node);
    int rc;

    if (node->runs)
        return cli_end(force->changed,
                       "Redis runs on %s, but its redis-watch tells nothing.\n"
                       "See " RHA_RUN_DIR "/redis/%s/watch.log there, or stop Redis there and ask "
                       "again:\npcs resource ban %s %s",
                       node->name, facts->resource, typed(facts->clone), typed(node->name));
    printf("This gives up writes that only %s has.\n\n", node->name);
    if (heir && heir->redis.until_s && facts->report.off_s) /* in between lies what may be lost */
        printf("  %s has all writes until %s. Others came until %s or later.\n", heir->name,
               words_time(heir->redis.until_s, facts->now_s),
               words_time(facts->report.off_s, facts->now_s));
    printf("  %s may have newer data than the nodes that run Redis now. If it comes back\n"
           "  it copies the new primary, and those writes are gone for good.\n\n",
           node->name);
    rc = ask_for(force, node->name);
    return rc ? rc : order(force, "give-up", node->name);
}

/* The operator may take minutes to answer. A server that has crashed since may be empty. */
static bool has_kept_its_data(const struct force *force)
{
    const struct report_node *shown = report_find(&force->facts->report, force->node), *node;
    struct report now;

    node = cli_ask_report(force->resource, &now) ? report_find(&now, force->node) : NULL;
    return shown && node && node->presence == REPORT_HEARD &&
           node->status != PROTOCOL_STATUS_DOWN && node->offset >= shown->offset &&
           node->keys >= shown->keys;
}

/* Nobody can tell whose data are the newest, or the newest are where nobody can get at them. */
static int lead_anyway(struct force *force)
{
    int rc = CLI_DONE;

    printf("This has %s lead with the data that it has.\n\n"
           "  The other nodes copy it, and writes that only they have are gone for good.\n\n",
           force->node);
    for_each_node (node, force->facts)
        if (!rc && node->redis.awaited && !str_eq(node->name, force->node))
            rc = ask_for(force, node->name);
    if (!rc && !has_kept_its_data(force))
        return cli_end(force->changed,
                       "Redis on %s gives no answer, or has less than when you asked.\n"
                       "See redis-ha status, and ask again.",
                       force->node);
    return rc ? rc : order(force, "force", force->node);
}

static int refuse_led(const char *primary, const char *node)
{
    if (str_eq(primary, node)) {
        printf("%s is the primary already.\n", primary);
        return CLI_DONE;
    }
    return cli_refuse("%s is the primary, and nobody waits.\n"
                      "To move the role: redis-ha switchover %s\n"
                      "To go back to a backup: redis-ha restore FILE",
                      primary, typed(node));
}

/* Whom all wait for, if that is somebody who is not here. */
static const struct facts_node *find_absent(const struct facts *facts)
{
    for_each_node (node, facts)
        if (facts->report.reason == RANK_REASON_HOLDER_ABSENT && node->redis.awaited)
            return node;
    return NULL;
}

static bool hands_on(const struct facts *facts, const char *name)
{
    const struct report_node *node = report_find(&facts->report, name);

    return node && node->hands_on && str_eq(facts->report.primary, name);
}

static int run(struct force *force)
{
    struct deadline deadline = deadline_in(MOVES_MS);
    const char *last = NULL; /* why all wait, and for whom: it is asked once */
    bool forced = false;
    int rc = CLI_DONE;

    do {
        cleanup_gathered struct gathered gathered = {0};
        const struct facts_node *absent;
        const char *question;
        const struct facts *facts;

        gather(force->resource, WATCH_MS, MONITOR_MS, &gathered);
        facts = force->facts = gathered.facts[0];
        if (facts->watch != FACTS_ANSWERS)
            return cli_end(force->changed,
                           "redis-watch gives no answer here. See redis-ha status.");
        if (facts->report.state == REPORT_LED && !hands_on(facts, force->node))
            return force->changed ? cli_tell_state(force->resource, FOLLOWS_MS)
                                  : refuse_led(facts->report.primary, force->node);
        if (facts->report.state == REPORT_LED && !forced) {
            forced = true; /* it has the newest data: nothing is given up */
            rc = order(force, "force", force->node);
        }
        if (facts->report.state == REPORT_APART)
            return cli_end(force->changed, "this node hears too few others for a quorum. Start "
                                           "more nodes, or ask on one that hears more.");
        question = phrase("%d %s", facts->report.reason, name_nodes(facts, is_awaited));
        if (!gathered.monitor || facts->report.state != REPORT_WAITS || str_eq(last, question))
            continue; /* it takes a moment to be heard by all */
        absent = find_absent(facts);
        rc = absent ? give_up(force, absent) : lead_anyway(force);
        last = question;
        deadline = deadline_in(LEADS_MS);
    } while (rc == CLI_DONE && deadline_pause(deadline, PAUSE_MS));
    return rc ? rc
              : cli_end(force->changed,
                        "nobody takes writes yet. See redis-ha check, and crm_mon -1rf.");
}

int cli_force_promote(const struct cli_words *words)
{
    struct force force = {.words = words, .resource = words->resource, .node = words->name};
    struct deadline begins = deadline_in(BEGINS_MS);
    const char *why;

    if (!force.node)
        return cli_refuse("name the node that is to lead");
    if (refuse_unclean() || (!force.resource && !(force.resource = cli_find_resource())))
        return CLI_NOT_DONE;
    while ((why = cli_order(force.resource, "runs", force.node))) {
        if (!deadline_pause(begins, PAUSE_MS))
            return cli_refuse("%s", why);
    }
    return run(&force);
}
