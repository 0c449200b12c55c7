// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The verdict of `status` where there is a primary: does it take writes, do clients come to it
 * (judge_ways.c), and who could take over? Also tells of replicas that do not follow, of Sentinel's
 * and HAProxy's state, and of the last failover. What stops writes counts first. Of several
 * troubles the first is told in full, the others in a line.
 */
#include "cli/judge.h"

#include "common/redis/log_parser.h"
#include "config.h"
#include "findings/findings.h"
#include "lib/pacemaker/cib.h"
#include <ctype.h>
#include <string.h>

#define RECENT_S 3600 /* a failover is what an operator comes for */
#define BRIEF_S  10   /* what lasts that long is no part of a change of the primary */

/* Addresses, HAProxy and Sentinel need a moment to follow. */
static bool has_just_moved(const struct facts *facts)
{
    return facts->now_s < facts_last_change(&facts->report)->when_s + BRIEF_S;
}

static bool is_replica(const struct facts *facts, const struct facts_node *node)
{
    return node->has_redis && node != facts_primary(facts);
}

/* "2 of 2 replicas follow it." */
static const char *followers_text(const struct facts *facts)
{
    size_t linked = facts_count_linked(facts), all = 0;

    for_each_node (node, facts)
        all += is_replica(facts, node);
    if (!all)
        return "It has no replica.";
    if (linked == all)
        return text_format("%zu of %zu replicas follow%s it.", linked, all, all == 1 ? "s" : "");
    if (!linked)
        return "No replica follows it.";
    return text_format("Only %zu of %zu replicas follow%s it.", linked, all,
                       linked == 1 ? "s" : "");
}

/* ---- a replica that does not follow ---- */

static bool is_missing(const struct facts *facts, const struct facts_node *node)
{
    return is_replica(facts, node) && !facts_is_replicating(node);
}

/* The first one. NULL: all follow. */
static const struct facts_node *find_missing(const struct facts *facts)
{
    for_each_node (node, facts)
        if (is_missing(facts, node))
            return node;
    return NULL;
}

/* What follows that mark in what its monitor tells Pacemaker now; NULL: it tells no such thing. */
static const char *told_after(const struct facts_node *node, const char *mark)
{
    const char *said = node->redis_trouble.lasts ? strstr(node->redis_trouble.why, mark) : NULL;

    return said ? said + strlen(mark) : NULL;
}

static void explain_copy(const struct facts *facts, struct verdict *verdict,
                         const struct facts_node *node)
{
    bool loads = node->redis.status == PROTOCOL_STATUS_LOADING;
    bool copies = node->redis.status == PROTOCOL_STATUS_SYNCING;
    const char *said = told_after(node, "Redis log: "), *name = node->name;

    verdict_say(verdict, "Why", "%s %s%s.", name,
                said     ? "gets no copy of the data. Redis there says: "
                : loads  ? "loads its data"
                : copies ? "gets a copy of all data"
                         : "does not follow",
                said ? said : "");
    if (said && strstr(said, "RDB format version"))
        verdict_say(verdict, "Do now",
                    "Install the primary's version of Redis on %s, then: redis-ha restart %s", name,
                    shell_quoted(name));
    else if (said)
        verdict_say(verdict, "Do now",
                    "Put that right on %s. A line of redis.conf counts after this:\n"
                    "redis-ha restart %s",
                    name, shell_quoted(name));
    else if (loads || copies)
        verdict_say(verdict, "Do now", "Nothing. It takes as long as the data take.");
    else if (facts->now_s < node->redis.since_s + BRIEF_S)
        verdict_say(verdict, "Do now", "Ask again in 10 s.");
    else
        verdict_say(verdict, "Do now", "See why, on %s: " RHA_RUN_DIR "/redis/%s/watch.log", name,
                    facts->resource);
}

/* Returns true if the node is up but Redis does not run there, as opposed to hanging. */
static bool is_stopped(const struct facts_node *node)
{
    if (node->redis.presence == REPORT_OFFLINE || node->redis.hangs)
        return false;
    return node->redis.presence == REPORT_SILENT || node->redis.status == PROTOCOL_STATUS_DOWN;
}

static void explain_replica(const struct facts *facts, struct verdict *verdict,
                            const struct facts_node *node, const struct facts_node *primary)
{
    const char *name = node->name, *said = told_after(node, "Redis log: ");
    const char *cuts =
        told_after(primary, "[full-sync-aborted mb="); /* it begins with the MB that it needs */

    if (node->standby || is_stopped(node)) {
        say_down(facts, verdict, node);
    } else if (node->redis.presence == REPORT_OFFLINE) {
        verdict_say(verdict, "Why", "%s is off, or cut off from the others.", name);
        verdict_say(verdict, "Do now", "Start %s, or repair its network. It catches up by itself.",
                    name);
        verdict_say(verdict, "Do now", "If it is on already, type there: pcs cluster start");
        verdict_say(verdict, "Or else",
                    "If %s is lost for good:\n" COMMAND
                    "pcs cluster node remove %s --skip-offline --force",
                    name, shell_quoted(name));
    } else if (node->redis.hangs) {
        verdict_say(verdict, "Why", "Redis on %s gives no answer.", name);
        verdict_say(verdict, "Do now", "See its log there, and: crm_mon -1rf");
    } else if (cuts && atoi(cuts)) {
        verdict_say(verdict, "Why", "%s needs a copy of all data, and %s cuts it off.", name,
                    primary->name);
        verdict_say(verdict, "Do now",
                    "On %s, set `client-output-buffer-limit replica %dmb %dmb 60` by CONFIG SET "
                    "and in redis.conf.",
                    primary->name, atoi(cuts), atoi(cuts));
        verdict->is_about[primary - facts->nodes] = true;
    } else if (node->redis.status == PROTOCOL_STATUS_DISCONNECTED && *primary->redis.host &&
               facts->now_s >= node->redis.since_s + BRIEF_S) {
        verdict_say(verdict, "Why", "%s has no link to %s at %s:%d, though the cluster hears both.",
                    name, primary->name, primary->redis.host, primary->redis.port);
        if (said)
            verdict_say(verdict, "Why", "Redis on %s says: %s", name, said);
        verdict_say(verdict, "Do now",
                    "redis-ha check\nIt says what is in the way. What you change in redis.conf of "
                    "%s counts after: redis-ha restart %s",
                    name, shell_quoted(name));
    } else if (node->redis.status == PROTOCOL_STATUS_PAUSED) {
        if (facts->pacemaker == FACTS_ANSWERS && !facts->managed)
            say_manage(facts, verdict, facts->clone);
        else
            verdict_say(verdict, "Do now", "Ask again in 10 s: %s is about to follow.", name);
    } else {
        explain_copy(facts, verdict, node);
    }
}

/* ---- clients cannot write ---- */

static void say_paused(const struct facts *facts, struct verdict *verdict,
                       const struct facts_node *primary)
{
    const char *why = primary->redis_trouble.why;
    const struct facts_node *missing = find_missing(facts);

    verdict_set(verdict, VERDICT_DOWN, "%s is the primary, and takes no writes since %s.",
                primary->name, format_time(primary->redis.since_s, facts->now_s));
    if (facts->now_s < primary->redis.since_s + BRIEF_S) {
        verdict_say(verdict, "Do now", "Ask again in 5 s: a change of the primary takes a moment.");
    } else if (primary->redis.is_interim) {
        verdict_say(verdict, "Why", "%s has the newest data, and leads only to hand them on.",
                    primary->name);
        if (missing)
            explain_replica(facts, verdict, missing, primary);
        verdict_say(verdict, "Meanwhile",
                    "If it has `replica-priority 0`, and is to take writes all the same:\n" COMMAND
                    "%s",
                    force_promote_command(facts, primary->name));
    } else if (missing && (!primary->redis_trouble.lasts || strstr(why, "NOREPLICAS"))) {
        verdict_say(verdict, "Why", "%s `min-replicas-to-write` of redis.conf %s more.",
                    followers_text(facts), primary->redis_trouble.lasts ? "demands" : "may demand");
        explain_replica(facts, verdict, missing, primary);
        verdict_say(verdict, "Meanwhile",
                    "Writes go on, with fewer copies, if you send Redis on %s:\nCONFIG SET "
                    "min-replicas-to-write %zu",
                    primary->name, facts_count_linked(facts));
    } else if (primary->redis_trouble.lasts) {
        verdict_say(verdict, "Why", "%s", why);
        if (strstr(why, "maxmemory"))
            verdict_say(
                verdict, "Do now",
                "Raise `maxmemory` on all nodes, by CONFIG SET and in redis.conf. `INFO "
                "memory` says what is used. Or delete keys. Writes then go on by themselves.");
        else
            say_mend(verdict, &primary->redis_trouble);
        for_each_node (node, facts)
            if (node != primary && node->redis_trouble.lasts)
                verdict_say(verdict, "Also", "On %s: %s", node->name, node->redis_trouble.why);
    } else {
        verdict_say(verdict, "Do now", "See why, on %s: " RHA_RUN_DIR "/redis/%s/watch.log",
                    primary->name, facts->resource);
    }
}

/* Its own watch gets no answer, or we do not. */
static void say_silent(const struct facts *facts, struct verdict *verdict,
                       const struct facts_node *primary)
{
    bool hangs = primary->redis.hangs || str_eq(primary->name, facts->here);

    verdict_set(verdict, primary->redis.hangs ? VERDICT_DOWN : VERDICT_UNKNOWN,
                hangs ? "Redis on %s, the primary, gives no answer."
                      : "Redis on %s, the primary, cannot be reached from %s.",
                primary->name, facts->here);
    if (facts->pacemaker == FACTS_ANSWERS && !facts->managed)
        say_manage(facts, verdict, facts->clone);
    else
        verdict_say(verdict, "Do now",
                    "Ask again in 5 s: if %s is lost, another server takes over.", primary->name);
}

/* The way from here to the primary has been closed for long. The cluster would have replaced a
 * primary that is lost. */
static bool is_known_to_be_unlinked(const struct facts *facts)
{
    const struct report_node *here = report_find(&facts->report, facts->here);

    return here && here->status == PROTOCOL_STATUS_DISCONNECTED &&
           facts->now_s >= here->since_s + BRIEF_S;
}

/* False: clients cannot write, and the verdict says why. */
static bool takes_writes(const struct facts *facts, struct verdict *verdict,
                         const struct facts_node *primary)
{
    bool reached = facts->reaches_primary || is_known_to_be_unlinked(facts);
    bool hangs = primary->is_heard && primary->redis.hangs;
    bool is_open = primary->redis.status == PROTOCOL_STATUS_PRIMARY;

    if (is_open && !hangs) {
        if (!judge_ways(facts, verdict, has_just_moved(facts), &reached))
            return false;
        if (reached || !primary->is_heard)
            return true;
    }
    if (is_open || hangs)
        say_silent(facts, verdict, primary);
    else
        say_paused(facts, verdict, primary);
    verdict->is_about[primary - facts->nodes] = true;
    return false;
}

/* ---- they can, and something needs a look ---- */

/* The first trouble is in the headline. Each later one has a line. */
static bool is_first(struct verdict *verdict, const struct facts_node *primary, const char *trouble)
{
    bool first = verdict->state == VERDICT_OK;

    if (first)
        verdict_set(verdict, VERDICT_DEGRADED, "Clients can write to %s, but %s.", primary->name,
                    trouble);
    else
        verdict_say(verdict, "Also", "%c%s.", toupper((unsigned char)*trouble), trouble + 1);
    return first;
}

static bool can_take_over(const struct facts *facts, const struct facts_node *node)
{
    return is_replica(facts, node) && facts_is_replicating(node) &&
           (!node->is_heard || node->redis.priority);
}

static void check_replicas(const struct facts *facts, struct verdict *verdict,
                           const struct facts_node *primary)
{
    const char *successors = name_nodes(facts, can_take_over);
    const char *followers = followers_text(facts);
    const struct facts_node *first = find_missing(facts);

    for_each_node (node, facts)
        verdict->is_about[node - facts->nodes] |= is_missing(facts, node);
    if (!first)
        return;
    verdict_set(verdict, VERDICT_DEGRADED, "Clients can write. Primary: %s. %s", primary->name,
                followers);
    explain_replica(facts, verdict, first, primary);
    for_each_node (node, facts)
        if (node != first && node->has_redis && node->standby)
            verdict_say(verdict, "Also",
                        "%s is in standby. When it may work again:\npcs node unstandby %s",
                        node->name, shell_quoted(node->name));
        else if (node != first && is_missing(facts, node))
            verdict_say(verdict, "Also", "%s may have another cause. Ask again when %s follows.",
                        node->name, first->name);
    verdict_say(verdict, "Risk", "Nobody%s%s can take over until then.", *successors ? " but " : "",
                successors);
}

/* A Sentinel that lags sends its clients to a replica. */
static void check_sentinels(const struct facts *facts, struct verdict *verdict,
                            const struct facts_node *primary)
{
    for_each_node (node, facts) {
        if (!*node->sentinel || !node->is_heard || !*node->named ||
            str_eq(node->named, primary->name))
            continue;
        if (!is_first(verdict, primary,
                      text_format("the Sentinel on %s sends %s to %s", node->name,
                                  verdict->state == VERDICT_OK ? "them" : "clients", node->named)))
            continue;
        verdict->is_about[node - facts->nodes] |= node != primary;
        verdict_say(verdict, "Do now",
                    "Ask again in 10 s: the cluster corrects it. If not:\n"
                    "pcs resource restart %s %s\n"
                    "That touches neither Redis nor the other Sentinels.",
                    shell_quoted(facts->sentinel), shell_quoted(node->name));
        verdict_say(verdict, "Risk", "Clients of that Sentinel are refused (READONLY).");
    }
}

/* The values of <haproxy>-status and <sentinel>-status. `tilt` ends by itself: the node stood still
 * for a moment. Its Sentinel names the same primary. */
static const struct {
    const char *state, *words; /* NULL: as it should be */
} states[] = {{"", NULL},
              {"ok", NULL},
              {"up", NULL},
              {"tilt", NULL},
              {"degraded", "serves no clients"},
              {"draining", "is stopping"},
              {"down", "is down"},
              {"sdown", "cannot reach the primary"},
              {"odown", "cannot reach the primary"},
              {"no-quorum", "hears too few others"},
              {"unreachable", "gives no answer"}};

static const char *state_words(const char *state)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        if (str_eq(states[i].state, state))
            return states[i].words;
    }
    return "is in a state that this redis-ha does not know";
}

static void check_part(const struct facts *facts, struct verdict *verdict, const char *part,
                       const struct facts_node *node, const char *state,
                       const struct facts_trouble *trouble)
{
    const char *words = state_words(state),
               *why = trouble->lasts || str_eq(state, "down") ? trouble->why : "";
    bool is_later = verdict->state != VERDICT_OK && *why;

    if (!words && trouble->lasts)
        words = "needs a look";
    if (!words || !is_first(verdict, facts_primary(facts),
                            text_format("%s on %s %s%s%s", part, node->name, words,
                                        is_later ? ": " : "", is_later ? why : "")))
        return;
    if (str_eq(state, "degraded") && explain_haproxy(facts, verdict, node))
        return;
    if (*why) {
        verdict_say(verdict, "Why", "%s", why);
        say_mend(verdict, trouble);
    } else {
        verdict_say(verdict, "Do now", "See why: crm_mon -1rf");
    }
}

static void check_parts(const struct facts *facts, struct verdict *verdict,
                        const struct facts_node *primary)
{
    for_each_node (node, facts) {
        /* It is starting or stopping, and so are its parts. */
        if (has_just_moved(facts) || !node->online || node->leaves || node->standby ||
            facts->now_s < node->redis.since_s + BRIEF_S)
            continue;
        if (node == primary ? !verdict->is_about[node - facts->nodes] : facts_is_replicating(node))
            check_part(facts, verdict, "Redis", node, "", &node->redis_trouble);
        if (!str_eq(node->haproxy, "up") ||
            !finding_reason_is(node->haproxy_trouble.why, FINDING_HAPROXY_NO_SERVER))
            check_part(facts, verdict, "HAProxy", node, node->haproxy, &node->haproxy_trouble);
        /* One that has failed, and was stopped for that, has no attribute. */
        check_part(facts, verdict, "the Sentinel", node,
                   *node->sentinel || !*node->sentinel_trouble.why ? node->sentinel : "down",
                   &node->sentinel_trouble);
    }
}

static bool is_lost_voter(const struct facts *facts, const struct facts_node *node)
{
    return node->is_listed && !node->online && !node->has_redis;
}

/* Whether anybody would take over. */
static void check_cluster(const struct facts *facts, struct verdict *verdict,
                          const struct facts_node *primary)
{
    const char *voters = name_nodes(facts, is_lost_voter);

    if (facts->pacemaker != FACTS_ANSWERS) {
        if (is_first(verdict, primary, text_format("Pacemaker on %s gives no answer", facts->here)))
            verdict_say(verdict, "Do now", "On %s: systemctl status pacemaker", facts->here);
        verdict_say(verdict, "Not asked", "HAProxy, Sentinel, and the clients' addresses.");
        return;
    }
    if (!facts->managed &&
        is_first(verdict, primary,
                 !facts->maintained && *facts->maintained_node &&
                         !str_eq(facts->maintained_node, primary->name)
                     ? text_format("%s would not take over from it", facts->maintained_node)
                     : "nobody would take over from it"))
        say_manage(facts, verdict, facts->clone);
    if (facts->plan.is_for_loss && *facts->plan.rules &&
        is_first(verdict, primary, "constraints would let nobody take over"))
        say_rules(facts, verdict);
    for_each_node (node, facts) {
        if (!*node->device)
            continue;
        if (is_first(verdict, primary, text_format("nothing would fence %s", node->name)))
            say_device(verdict, node);
        break;
    }
    if (*voters && is_first(verdict, primary, text_format("%s, which votes, is off", voters)))
        verdict_say(verdict, "Risk", "With too few votes nobody takes over, and writes stop.");
}

/* ---- what has happened ---- */

static bool is_failover(const struct report_promotion *promotion)
{
    return promotion->cause == REDIS_CAUSE_CRASHED || promotion->cause == REDIS_CAUSE_HUNG ||
           promotion->cause == REDIS_CAUSE_LOST || promotion->cause == REDIS_CAUSE_DETACHED ||
           promotion->cause == REDIS_CAUSE_UNREACHABLE || promotion->cause == REDIS_CAUSE_KILLED;
}

/* Describes a known loss in keys and in time. Returns NULL if none is known. */
static const char *name_lost(const struct facts *facts, const struct report_promotion *last)
{
    bool is_emptied = promotion_emptied_database(last);
    const char *lost =
        text_format(is_emptied ? "%s when last counted" : "at least %s", format_loss(last));

    if (last->lost <= 0 && !is_emptied)
        return NULL;
    if (last->until_s)
        return text_format("The writes from %s to the outage, %s.",
                           format_time(last->until_s, facts->now_s), lost);
    return text_format(is_emptied ? "%s." : "The last writes, %s.", lost);
}

/* For a change of the primary after which no loss is known. That does not mean there was none. */
static const char *describe_possible_loss(const struct facts *facts,
                                          const struct report_promotion *last)
{
    if (last->lost == 0)
        return "Nothing.";
    if (!last->until_s)
        return "Unknown. The last writes before the outage may be missing.";
    return text_format("Unknown. Writes after %s may be missing.",
                       format_time(last->until_s, facts->now_s));
}

/* The last primary has not been back since. It drops what it has when it follows. */
static bool may_have_lost(const struct facts *facts, const struct facts_node *from)
{
    return from && from->redis.presence == REPORT_OFFLINE &&
           from->redis.epoch < facts_primary(facts)->redis.epoch;
}

/* A backup has some of what was lost if it is younger than the data that are left. */
static void say_restore(const struct facts *facts, struct verdict *verdict,
                        const struct report_promotion *last)
{
    bool is_emptied = promotion_emptied_database(last), is_known = last->until_s || is_emptied;
    bool has_some = is_known && facts->backup_s > last->until_s && facts->backup_s < last->when_s;

    if (!is_emptied && (last->lost <= 0 || !has_some))
        verdict_say(verdict, "Do now", "No action needed.");
    else
        verdict_say(verdict, "Do now", "If the lost data matter: redis-ha restore FILE%s%s",
                    has_some ? ". The last backup is of " : "",
                    has_some ? format_time(facts->backup_s, facts->now_s) : "");
}

static void tell_failover(const struct facts *facts, struct verdict *verdict,
                          const struct report_promotion *last)
{
    const char *lost = name_lost(facts, last);
    uint64_t off_s = is_failover(last) || promotion_was_slow(last) ? last->downtime_ms / 1000 : 0;
    const char *when = format_time(last->when_s - off_s, facts->now_s);
    struct facts_node *from = facts_find((struct facts *)facts, last->from);
    bool is_news = verdict->state == VERDICT_OK;
    bool is_chosen = last->cause == REDIS_CAUSE_FORCED || last->cause == REDIS_CAUSE_MOVED;

    if (promotion_emptied_database(last) && is_news)
        verdict_set(verdict, VERDICT_DEGRADED, "Clients can write. The database is EMPTY since %s.",
                    format_time(last->when_s, facts->now_s));
    verdict->below = text_format("%s %s ago, %s%s%s.", is_failover(last) ? "Failover" : "Change",
                                 format_age(facts->now_s - last->when_s), format_role_change(last),
                                 last->downtime_ms ? ": writes were off for " : "",
                                 last->downtime_ms ? format_downtime(last) : "");
    if (!lost)
        verdict->lost = describe_possible_loss(facts, last);
    else if (may_have_lost(facts, from))
        verdict->lost = text_format("%s They may still be on %s.", lost, from->name);
    else
        verdict->lost = lost;
    if (!is_news)
        return;
    if (from)
        verdict->is_about[from - facts->nodes] = true;
    verdict_say(verdict, "Why", "%s, at %s.", format_cause(last), when);
    if (promotion_emptied_database(last) && !is_chosen)
        verdict_say(verdict, "Why", "All copies were lost.%s",
                    facts->keeps_nothing ? " Redis keeps nothing on disk here (save \"\")." : "");
    say_restore(facts, verdict, last);
    if (is_failover(last))
        verdict_say(verdict, "Tomorrow", "See why, on %s: journalctl --since %.5s", last->from,
                    when);
}

static void tell_last_change(const struct facts *facts, struct verdict *verdict)
{
    const struct report_promotion *last = facts_last_change(&facts->report);

    if (!last->when_s)
        return;
    if ((is_failover(last) || promotion_emptied_database(last) || last->lost > 0 ||
         promotion_was_slow(last)) &&
        facts->now_s < last->when_s + RECENT_S) {
        tell_failover(facts, verdict, last);
        return;
    }
    verdict_say(verdict, "", "Last change: %s, %s, %s.", format_time(last->when_s, facts->now_s),
                format_role_change(last), format_cause(last));
}

/* "Pacemaker and 3 Sentinels agree on n2. 3 HAProxies are up." */
static void tell_agreement(const struct facts *facts, struct verdict *verdict,
                           const struct facts_node *primary)
{
    size_t sentinels = 0, proxies = 0;
    const char *some = " agrees", *up = "";

    for_each_node (node, facts) {
        sentinels += str_eq(node->named, primary->name) && *node->sentinel;
        proxies += str_eq(node->haproxy, "up");
    }
    if (sentinels)
        some = text_format(" and %zu Sentinel%s agree", sentinels, sentinels == 1 ? "" : "s");
    if (proxies)
        up = text_format(" %zu HAProx%s up.", proxies, proxies == 1 ? "y is" : "ies are");
    if (primary->promoted)
        verdict_say(verdict, "", "Pacemaker%s on %s.%s", some, primary->name, up);
    say_ways(facts, verdict);
}

/*
 * Release 1.0.0 bound Redis to every colocated address. If Redis has no other client endpoint, its
 * clients may depend on such an address, so the operator has to say whose it is.
 */
static void check_undeclared_address(const struct facts *facts, struct verdict *verdict,
                                     const struct facts_node *primary)
{
    const struct facts_foreign *address = &facts->foreign[0];
    const char *command;

    if (facts->endpoint_count || !facts->foreign_count)
        return;
    command = text_format("pcs resource meta %s " CIB_ENDPOINT_META, shell_quoted(address->id));
    if (verdict->state == VERDICT_OK)
        verdict_set(verdict, VERDICT_DEGRADED,
                    "%s accepts writes, but %s is not configured for Redis.", primary->name,
                    address->ip);
    else
        verdict_say(verdict, "Also", "%s is not configured for Redis.", address->ip);
    verdict_say(verdict, "Action", "If Redis clients use that address:\n" COMMAND "%s=true",
                command);
    verdict_say(verdict, "", "If it belongs to another service:\n" COMMAND "%s=false", command);
}

void judge_led(const struct facts *facts, struct verdict *verdict)
{
    const struct facts_node *primary = facts_primary(facts);
    const char *followers = followers_text(facts);

    verdict->table = VERDICT_LINKS;
    verdict_set(verdict, VERDICT_OK, "Clients can write. Primary: %s. %s", primary->name,
                followers);
    if (!takes_writes(facts, verdict, primary))
        return;
    check_replicas(facts, verdict, primary);
    check_sentinels(facts, verdict, primary);
    check_parts(facts, verdict, primary);
    check_cluster(facts, verdict, primary);
    check_undeclared_address(facts, verdict, primary);
    if (verdict->state == VERDICT_OK)
        tell_agreement(facts, verdict, primary);
    tell_last_change(facts, verdict);
}
