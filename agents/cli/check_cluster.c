// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What `check` looks at once for the cluster: fencing, corosync's token, Pacemaker's configuration,
 * and what has to be alike on all nodes. To compare one more setting, add it to look_alike() here
 * and to tell_settings() in redis-selfcheck.c.
 */
#include "cli/check.h"

#include "cli/judge.h"
#include "lib/pacemaker/cib.h"
#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#define CONFIGURATION "/all/configuration"
#define PRIMITIVE     CONFIGURATION "//primitive"
#define TOKEN_MS      3000
#define CONSENSUS     2.2 /* a ring changes after token and consensus, by default 1.2 of it */
#define TAKEOVER_MS   300 /* after that */
#define SHORTEST_MS   1000
#define MARGIN        4 /* a token that is so much longer than corosync ever needed */
#define DAY_S         86400
#define DAYS_MIN      3
#define SET_TOTEM     "pcs cluster config update totem "

/* ---- fencing ---- */

static bool is_fenced(const struct check *check)
{
    return !cluster_status_has(check->monitor, PACEMAKER_UNFENCED);
}

static bool has_sbd(const struct check *check)
{
    return cluster_status_has(check->monitor, PACEMAKER_WATCHDOG);
}

/* What every node can tell; NULL: nobody does. */
static const char *find_told(const struct check *check, const char *name)
{
    const char *told = NULL;

    for_each_node (node, check->facts)
        told = str_is_empty(told) ? check_told(check, node, name) : told;
    return told;
}

/* The agents' own warning (common/risk.h) is about a cut; a node that freezes is another matter. */
static bool look_fencing(struct check *check, const struct facts_node *all)
{
    const char *risk = check->risk;
    bool has_device = cluster_status_has(check->monitor, PRIMITIVE "[@class='stonith']");
    const char *fix = has_device ? "pcs property set stonith-enabled=true" : "pcs stonith list";
    const char *which = has_device ? "" : " Which devices there are:";

    if (risk && strstr(risk, "no-quorum-policy"))
        check_add(check, all, CHECK_ERROR, "pcs property set no-quorum-policy=demote", "%s.", risk);
    else if (!is_fenced(check) && !str_is_empty(risk))
        check_add(check, all, CHECK_ERROR, fix, "%c%s. Add fencing, or a quorum device.%s",
                  toupper(*risk), risk + 1, which);
    else if (!is_fenced(check))
        check_add(check, all, CHECK_WARNING, fix,
                  "There is no fencing: a primary whose node freezes, and wakes up later, may take "
                  "writes that are lost.%s",
                  which);
    else if (!has_device && !has_sbd(check))
        check_add(check, all, CHECK_ERROR, fix,
                  "Fencing is on, and there is no fence device: Pacemaker starts nothing.%s",
                  which);
    return true;
}

static bool look_devices(struct check *check, const struct facts_node *all)
{
    cleanup_strlist struct strlist ids =
        cluster_status_all(check->monitor, PRIMITIVE "[@class='stonith']/@id");

    for (size_t i = 0; is_fenced(check) && i < ids.count; i++)
        if (!cluster_status_has(
                check->monitor,
                "/all/pacemaker-result/resources//resource[@id='%s' and @active='true' and "
                "@failed='false']",
                ids.item[i]))
            check_add(check, all, CHECK_ERROR,
                      text_format("pcs stonith enable %s; pcs stonith cleanup %s",
                                  shell_quoted(ids.item[i]), shell_quoted(ids.item[i])),
                      "The fence device %s does not run. Without it nobody may take over from a "
                      "node that is lost.",
                      ids.item[i]);
    return is_fenced(check);
}

/* Such a board has its power from the node that it is to switch off. */
#define ON_BOARD                                                                                   \
    "[starts-with(@type, 'fence_ipmi') or starts-with(@type, 'fence_ilo') or "                     \
    "starts-with(@type, 'fence_idrac') or starts-with(@type, 'fence_drac') or "                    \
    "starts-with(@type, 'fence_imm') or starts-with(@type, 'fence_redfish') or "                   \
    "starts-with(@type, 'external/ipmi')]"

static bool look_on_board(struct check *check, const struct facts_node *all)
{
    if (!is_fenced(check) || !cluster_status_has(check->monitor, PRIMITIVE "[@class='stonith']"))
        return false;
    if (!has_sbd(check) && !cluster_status_has(check->monitor, PRIMITIVE
                                               "[@class='stonith'][not(self::*" ON_BOARD ")]"))
        check_add(
            check, all, CHECK_WARNING, "pcs stonith confirm NODE",
            "Nodes are fenced by their own management boards only. If a node loses its power, "
            "its board is dead too, and nobody takes over until you type:");
    return true;
}

/* ---- corosync and Pacemaker ---- */

/* By what the nodes that have led saw in that time. False: that is too short to tell. */
static bool note_shorter_token(struct check *check, int token, int ring_change)
{
    int64_t longest_s = 0, latest_ms = 0, shorter;

    for_each_node (node, check->facts) {
        const char *ticks = check_told(check, node, "ticks");
        int64_t for_s = 0, late_ms = 0;

        if (!ticks || sscanf(ticks, "%" SCNd64 " %" SCNd64, &for_s, &late_ms) != 2)
            continue;
        longest_s = for_s > longest_s ? for_s : longest_s;
        latest_ms = late_ms > latest_ms ? late_ms : latest_ms;
    }
    shorter = (latest_ms * MARGIN + 499) / 500 * 500;
    if (shorter < SHORTEST_MS)
        shorter = SHORTEST_MS;
    if (longest_s < DAYS_MIN * DAY_S)
        return false;
    if (shorter * 3 / 2 > token)
        return true;
    check_add(
        check, CHECK_ALL, CHECK_NOTE,
        text_format(SET_TOTEM "token=%" PRId64 "\n" SET_TOTEM "token_coefficient=0 consensus=",
                    shorter),
        "A lost node costs %.1f s. In %" PRId64 " days redis-watch's own ticks were never "
        "later than %" PRId64 " ms, so token=%" PRId64 " would have given no false alarm, and "
        "a lost node would cost %.1f s:",
        ((double)ring_change + TAKEOVER_MS) / 1000, longest_s / DAY_S, latest_ms, shorter,
        ((double)shorter * CONSENSUS + TAKEOVER_MS) / 1000);
    return true;
}

/* A virtual machine may stand still for seconds: a backup, a migration. */
static bool look_token(struct check *check, const struct facts_node *all)
{
    const char *told = find_told(check, "ring-change");
    int ring_change, token;

    if (!told || sscanf(told, "%d %d", &ring_change, &token) != 2 || token <= 0)
        return false;
    if (!note_shorter_token(check, token, ring_change) && token < TOKEN_MS && is_fenced(check) &&
        find_told(check, "virtual"))
        check_add(check, all, CHECK_WARNING, text_format(SET_TOTEM "token=%d", TOKEN_MS),
                  "corosync's token is %d ms: a virtual machine that pauses longer is fenced.",
                  token);
    return true;
}

/* The first screen has the cause and the remedy. */
static bool look_now(struct check *check, const struct facts_node *all)
{
    if (check->outage)
        check_add(check, all, CHECK_ERROR, "redis-ha",
                  "%s This says why, and what to do:", check->outage);
    return check->outage;
}

static bool look_managed(struct check *check, const struct facts_node *all)
{
    const char *why, *command = manage_command(check->facts, check->facts->clone, &why);

    if (!check->facts->managed)
        check_add(check, all, CHECK_ERROR, command, "%s",
                  *check->facts->maintained_node
                      ? why
                      : "Pacemaker does not manage Redis: nobody takes over.");
    return true;
}

static bool look_leftovers(struct check *check, const struct facts_node *all)
{
    cleanup_strlist struct strlist held = cluster_status_all(
        check->monitor,
        CONFIGURATION "/constraints/rsc_location[starts-with(@id, 'cli-')]"
                      "[not(@rsc = preceding-sibling::rsc_location[starts-with(@id, 'cli-')]/@rsc)]"
                      "/@rsc");

    for (size_t i = 0; i < held.count; i++)
        check_add(check, all, CHECK_WARNING,
                  text_format("pcs resource clear %s", shell_quoted(held.item[i])),
                  "A move by hand has left a rule that holds %s, or keeps it away from a node.",
                  held.item[i]);
    return true;
}

static bool look_promote(struct check *check, const struct facts_node *all)
{
    const char *id = check->facts->resource;

    if (!cluster_status_has(check->monitor,
                            PRIMITIVE
                            "[@id='%s']/operations/op[@name='promote'][@on-fail='demote' or "
                            ".//nvpair[@name='on-fail' and @value='demote']]",
                            id))
        check_add(
            check, all, CHECK_WARNING,
            text_format("pcs resource update %s op promote on-fail=demote timeout=30s",
                        shell_quoted(id)),
            "If a promotion fails, Pacemaker restarts that Redis, and what it had not saved is "
            "gone.");
    return true;
}

static bool look_parameters(struct check *check, const struct facts_node *all)
{
    static const char *const names[] = {"authority", "failover_timeout", "parallel_syncs"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        cleanup_strlist struct strlist ids = cluster_status_all(
            check->monitor,
            PRIMITIVE "[@provider='redis-ha'][instance_attributes/nvpair/@name='%s']/@id",
            names[i]);

        for (size_t j = 0; j < ids.count; j++)
            check_add(
                check, all, CHECK_WARNING,
                text_format("pcs resource update %s %s=", shell_quoted(ids.item[j]), names[i]),
                "%s is no parameter of %s any more, and does nothing.", names[i], ids.item[j]);
    }
    return true;
}

/* If Redis has no other client endpoint, its clients may well be using this address. */
static bool check_foreign_addresses(struct check *check, const struct facts_node *all)
{
    const struct facts *facts = check->facts;

    for (size_t i = 0; i < facts->foreign_count; i++)
        check_add(check, all, facts->endpoint_count ? CHECK_NOTE : CHECK_WARNING,
                  text_format("pcs resource meta %s " CIB_ENDPOINT_META "=true",
                              shell_quoted(facts->foreign[i].id)),
                  "%s (%s) is colocated with the primary, but is not configured for Redis, so it "
                  "is neither added to `bind` nor monitored. If it belongs to another service, set "
                  "its meta attribute " CIB_ENDPOINT_META "=false. Only if Redis clients use it:",
                  facts->foreign[i].ip, facts->foreign[i].id);
    return facts->foreign_count > 0;
}

/* ---- what has to be alike ---- */

static bool look_successors(struct check *check, const struct facts_node *all)
{
    const struct facts_node *last = NULL;
    size_t successors = 0, told = 0;

    for_each_node (node, check->facts) {
        int64_t priority = check_number(check, node, "priority");

        told += priority >= 0;
        successors += priority > 0;
        last = priority == 0 ? node : last;
    }
    if (told > 1 && successors < 2)
        check_add(check, last, CHECK_ERROR, check_setting(check, last, "replica-priority 100"),
                  "replica-priority is 0 on all nodes but one: nobody could take over.");
    return told > 1;
}

static bool look_rules(struct check *check, const struct facts_node *all)
{
    const struct facts_plan *plan = &check->facts->plan;

    if (*plan->rules)
        check_add(check, all, CHECK_ERROR, text_format("pcs constraint delete %s", plan->rules),
                  "If the primary failed, constraints would let nobody take over. Look at them "
                  "(pcs constraint --full), and delete what is wrong:");
    return plan->is_known;
}

/* The value that most nodes have; of equally many, the first node's. */
static const char *find_common(const struct check *check, const char *name)
{
    const char *common = NULL;
    size_t most = 0;

    for_each_node (node, check->facts) {
        const char *value = check_told(check, node, name);
        size_t count = 0;

        for_each_node (other, check->facts)
            count += value && str_eq(value, check_told(check, other, name));
        if (count > most) {
            most = count;
            common = value;
        }
    }
    return common;
}

static void compare(struct check *check, const char *name, const char *what)
{
    const char *common = find_common(check, name);

    for_each_node (node, check->facts) {
        const char *value = check_told(check, node, name);

        if (!value || str_eq(value, common))
            continue;
        if (what)
            check_add(check, node, CHECK_WARNING, NULL,
                      "%s is %s here, and %s on other nodes. Install the same version on all.",
                      what, shell_quoted(value), shell_quoted(common));
        else
            check_add(check, node, CHECK_WARNING,
                      check_setting(check, node, "%s %s", name + strlen("same."), common),
                      "%s is %s here, and %s on other nodes: a failover would change it.",
                      name + strlen("same."), shell_quoted(value), shell_quoted(common));
    }
}

static bool look_alike(struct check *check, const struct facts_node *all)
{
    compare(check, "same.redis-ha", "redis-ha-agents");
    compare(check, "same.version", "Redis");
    compare(check, "same.maxmemory", NULL);
    compare(check, "same.maxmemory-policy", NULL);
    compare(check, "same.databases", NULL);
    return true;
}

const struct check_item check_of_cluster[] = {
    {"clients can write", look_now},
    {"fencing", look_fencing},
    {"fence devices run", look_devices},
    {"fencing does not depend on a node's power", look_on_board},
    {"corosync's token", look_token},
    {"Pacemaker manages Redis", look_managed},
    {"no rule is left of a move by hand", look_leftovers},
    {"a promotion that fails costs no data", look_promote},
    {"each parameter has an effect", look_parameters},
    {"addresses that follow the primary are configured for Redis", check_foreign_addresses},
    {"somebody could take over", look_successors},
    {"constraints let another node lead", look_rules},
    {"versions and settings are alike", look_alike},
    {NULL, NULL},
};
