// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Whether clients come to a primary that takes writes, and what `status` advises where a floating
 * address or HAProxy keeps them away. What the nodes have tried counts first. Where that never
 * worked, or there is no address to try, it is what Pacemaker knows.
 */
#include "cli/judge.h"

#include "common/state_file.h"
#include "findings/findings.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

enum way_state {
    WAY_OPEN,
    WAY_UNSURE, /* it moves, or one node alone says that it is closed */
    WAY_PARTLY, /* one of its ports is */
    WAY_CLOSED,
};

struct way_look {
    enum way_state state;
    bool is_placed;                        /* it leads to the primary, as far as Pacemaker knows */
    bool is_refused;                       /* on its own node, so that nobody listens there */
    bool is_reached;                       /* by HAProxy, or from another node */
    size_t failed;                         /* nodes that once came to a port, and do not now */
    const char *from[FACTS_NODES_MAX + 1]; /* those */
    const struct report_endpoint_probe *last; /* of those, who came through last */
};

/* HAProxy's attribute follows a change of the primary a second later. */
static bool is_placed(const struct facts *facts, const struct facts_endpoint *way, bool has_moved)
{
    const struct facts_node *node = facts_find((struct facts *)facts, way->node);

    if (!node || way->follows_role)
        return node && node == facts_primary(facts);
    return has_moved || !*node->haproxy || str_eq(node->haproxy, "up");
}

/* Who once came to that port, if nobody does now. What a node says of its own address is nothing:
 * clients are elsewhere. */
static size_t find_failed(const struct report *report, const struct facts_endpoint *way, int port,
                          const char **from)
{
    size_t count = 0;

    for (size_t i = 0; i < report->endpoint_count; i++) {
        const struct report_endpoint_probe *one = &report->endpoints[i];

        if (!str_eq(one->host, way->ip) || one->port != port || str_eq(one->node, way->node))
            continue;
        if (!one->error)
            return 0;
        if (one->open_s && count < FACTS_NODES_MAX)
            from[count++] = one->node;
    }
    return count;
}

static void look_at(const struct facts *facts, const struct facts_endpoint *way, bool has_moved,
                    struct way_look *look)
{
    *look = (struct way_look){.is_placed = is_placed(facts, way, has_moved)};
    for (size_t i = 0; i < facts->report.endpoint_count; i++) {
        const struct report_endpoint_probe *one = &facts->report.endpoints[i];
        const char *from[FACTS_NODES_MAX + 1] = {0};
        size_t failed = 0;

        if (!str_eq(one->host, way->ip))
            continue;
        if (str_eq(one->node, way->node))
            look->is_refused = way->follows_role && one->error == ECONNREFUSED && !has_moved;
        else if (!one->error)
            look->is_reached = true;
        else
            failed = find_failed(&facts->report, way, one->port, from);
        if (failed > look->failed || (failed && one->open_s > look->last->open_s)) {
            look->failed = failed;
            look->last = one;
            memcpy(look->from, from, sizeof(from));
        }
    }
    if (look->is_reached && (look->is_placed || !*way->node))
        look->state = look->failed ? WAY_PARTLY : WAY_OPEN;
    else if (look->failed > 1 || look->is_refused)
        look->state = WAY_CLOSED;
    else if (look->is_placed)
        look->state = look->failed ? WAY_UNSURE : WAY_OPEN;
    else
        look->state = way->is_sure ? WAY_CLOSED : WAY_UNSURE;
}

/* What is wrong with it, after the primary was named. */
static const char *trouble_text(const struct facts_endpoint *way, const struct way_look *look)
{
    const char *name = *way->ip ? way->ip : way->id;

    if (!*way->node)
        return text_format("%s is stopped%s", way->id, way->follows_role ? " there" : "");
    if (look->is_placed)
        return text_format("nobody %s %s", look->is_refused ? "listens at" : "reaches", name);
    return way->follows_role ? text_format("%s is on %s", name, way->node)
                             : text_format("HAProxy on %s serves no clients", way->node);
}

/* That HAProxy has no server to which it would send a client. Its own node knows why. */
static void explain_checks(const struct facts *facts, struct verdict *verdict,
                           const struct facts_node *node)
{
    const char *file = *facts->haproxy_file ? facts->haproxy_file : "/etc/haproxy/haproxy.cfg";
    const char *reload = text_format("pcs resource update %s reload_token=%" PRIu64,
                                     shell_quoted(facts->haproxy), facts->now_s);

    if (!str_eq(node->name, facts->here)) {
        verdict_say(verdict, "Ask there", "ssh %s redis-ha", shell_quoted(node->name));
        return;
    }
    if (!*facts->check_says) {
        verdict_say(verdict, "Do now",
                    "Ask again in 5 s, as root. If it says the same, see whether %s has "
                    "the primary, %s:%d, and whether somebody has disabled that server.",
                    file, facts_primary(facts)->redis.host, facts_primary(facts)->redis.port);
        return;
    }
    verdict_say(verdict, "Why", "HAProxy on %s takes the primary for down. Its check says: %s",
                node->name, facts->check_says);
    verdict_say(verdict, "Do now", "%s in %s, on all nodes. Then:\n%s",
                str_starts(facts->check_says, "L4")
                    ? "Open the way there. If that is the wrong address, mend it"
                    : "Mend the check, or the password that it sends,",
                file, reload);
    if (!str_starts(facts->check_says, "L4"))
        verdict_say(verdict, "Mind", "If you write the password into it: chmod 600 %s",
                    shell_quoted(file));
}

bool explain_haproxy(const struct facts *facts, struct verdict *verdict,
                     const struct facts_node *node)
{
    const struct facts_node *primary = facts_primary(facts);
    const char *why = node->haproxy_trouble.why;
    bool is_down = str_eq(node->haproxy, "down"), is_degraded = str_eq(node->haproxy, "degraded");
    bool is_cause = node->haproxy_trouble.lasts &&
                    (is_degraded ? !finding_reason_is(why, FINDING_HAPROXY_NO_SERVER)
                                 : finding_reason_is(why, FINDING_HAPROXY_MAXCONN_REACHED));

    if (!is_down && primary->redis_trouble.lasts &&
        finding_reason_is(primary->redis_trouble.why, FINDING_MAXCLIENTS_REACHED)) {
        verdict_say(verdict, "Why", "Redis on %s has reached `maxclients`, and refuses HAProxy.",
                    primary->name);
        verdict_say(
            verdict, "Do now",
            "End some of its clients. Then raise `maxclients` by CONFIG SET and in redis.conf.");
    } else if (*why && (is_down || is_cause)) {
        verdict_say(verdict, "Why", "HAProxy on %s: %s", node->name, why);
        say_mend(verdict, &node->haproxy_trouble);
        for_each_node (other, facts)
            if (other != node && str_eq(other->haproxy_trouble.why, why))
                verdict_say(verdict, "Also", "HAProxy on %s says the same.", other->name);
    } else if (is_degraded) {
        explain_checks(facts, verdict, node);
    } else {
        return false;
    }
    return true;
}

/* It is stopped, or not with the primary. */
static void explain_place(const struct facts *facts, struct verdict *verdict,
                          const struct facts_endpoint *way)
{
    bool is_asked = facts->plan.is_known && str_eq(facts->plan.way, way->id);

    if (facts->maintained || way->unmanaged) {
        say_manage(facts, verdict, way->id);
    } else if (*way->lock) {
        verdict_say(verdict, "Why", "shutdown-lock keeps %s for %s, which was shut down.", way->id,
                    way->lock);
        verdict_say(verdict, "Do now",
                    "Start %s, or:\ncrm_resource --refresh --resource %s --node %s", way->lock,
                    shell_quoted(way->id), shell_quoted(way->lock));
    } else if (is_asked && *facts->plan.rules) {
        say_rules(facts, verdict);
    } else if (is_asked && !facts->plan.comes && *way->node && !*way->failed) {
        verdict_say(verdict, "Why", "No constraint makes %s follow the primary.", way->id);
        verdict_say(verdict, "Do now", "pcs constraint colocation add %s with Promoted %s --force",
                    shell_quoted(way->id), shell_quoted(facts->clone));
    } else {
        verdict_say(verdict, "Do now",
                    is_asked && facts->plan.comes ? "Ask again in 5 s." : "See why: crm_mon -1rf");
    }
}

static void explain(const struct facts *facts, struct verdict *verdict,
                    const struct facts_endpoint *way, const struct way_look *look, bool has_moved)
{
    const char *from = text_own(strlist_join(look->from, ", ", " and "));
    const struct facts_node *proxy =
        way->follows_role ? NULL : facts_find((struct facts *)facts, way->node);

    if (look->last)
        verdict_say(verdict, "Tried", "%s:%d from %s: %s (since %s)", way->ip, look->last->port,
                    from, strerror(look->last->error),
                    format_time(look->last->open_s, facts->now_s));
    if (!*way->node && *way->failed)
        verdict_say(verdict, "Why", "%s %s%s%s", way->id, way->failed, *way->why ? ": " : " failed",
                    way->why);
    if (!*way->node && strstr(way->why, "[findif]")) /* ocf:heartbeat:IPaddr2 says no more */
        verdict_say(verdict, "Why",
                    "No interface there fits its `nic`, `ip` and `cidr_netmask`. Compare:\n"
                    "pcs resource config %s; ip -brief address",
                    shell_quoted(way->id));
    if (has_moved || look->state == WAY_UNSURE)
        verdict_say(verdict, "Do now", "Ask again in 5 s.");
    else if (!*way->node && way->disabled)
        verdict_say(verdict, "Do now", "pcs resource enable %s", shell_quoted(way->id));
    else if (!*way->node && *way->failed)
        verdict_say(verdict, "Do now", "Put that right, then: pcs resource cleanup %s",
                    shell_quoted(way->id));
    else if (look->is_refused) /* Redis skips an address that comes after it, but for the sysctl */
        verdict_say(
            verdict, "Do now",
            "On each node add -%s to `bind` in redis.conf, and set net.ipv%c.ip_nonlocal_bind=1 by "
            "sysctl and in /etc/sysctl.d. Then: redis-ha restart",
            way->ip, strchr(way->ip, ':') ? '6' : '4');
    else if (proxy && explain_haproxy(facts, verdict, proxy))
        return;
    else if (look->is_placed) /* the agents tell of a limit at their next monitor */
        verdict_say(verdict, "Do now",
                    "Ask again in 10 s. If it says the same, see to the network and the firewall "
                    "of %s. Look at the other nodes too: the address may move there.",
                    way->node);
    else
        explain_place(facts, verdict, way);
}

static bool is_every_haproxy_down(const struct facts *facts)
{
    size_t proxies = 0, usable = 0;

    for_each_node (node, facts) {
        proxies += *node->haproxy != '\0';
        usable += str_eq(node->haproxy, "up");
    }
    return proxies && !usable;
}

static void say_no_haproxy(const struct facts *facts, struct verdict *verdict, bool has_moved)
{
    const struct facts_node *here = facts_find((struct facts *)facts, facts->here);

    verdict_set(verdict, VERDICT_DOWN, "%s takes writes, but no HAProxy lets clients through.",
                facts_primary(facts)->name);
    if (facts->loose_is_disabled) {
        verdict_say(verdict, "Why", "An operator has disabled %s.", facts->loose);
        verdict_say(verdict, "Do now", "pcs resource enable %s", shell_quoted(facts->loose));
        return;
    }
    if (*facts->loose) {
        say_manage(facts, verdict, facts->loose);
        return;
    }
    if (!has_moved && here && explain_haproxy(facts, verdict, here))
        return;
    for_each_node (node, facts)
        if (!has_moved && explain_haproxy(facts, verdict, node))
            return;
    verdict_say(verdict, "Do now", "Ask again in 5 s.%s",
                has_moved ? "" : " If it says the same, see why: crm_mon -1rf");
}

/* A replica answers a try as the primary does, so only HAProxy's agent knows of this. */
static bool say_mixed(const struct facts *facts, struct verdict *verdict)
{
    for_each_node (node, facts) {
        const char *said = strstr(node->haproxy_trouble.why, "parameter backend=");

        if (!said || !node->haproxy_trouble.lasts)
            continue;
        verdict_set(verdict, VERDICT_DEGRADED,
                    "%s takes writes, but HAProxy may send them to a replica.",
                    facts_primary(facts)->name);
        verdict_say(verdict, "Why",
                    "Its checks on %s take a replica for as good. Clients get READONLY there.",
                    node->name);
        verdict_say(verdict, "Do now", "pcs resource update %s %s", shell_quoted(facts->haproxy),
                    shell_quoted(text_format("backend=%s", said + strlen("parameter backend="))));
        return true;
    }
    return false;
}

bool judge_ways(const struct facts *facts, struct verdict *verdict, bool has_moved, bool *reached)
{
    const char *primary = facts_primary(facts)->name;
    const struct facts_endpoint *way = NULL; /* the worst */
    const char *trouble;
    struct way_look look = {0};
    bool is_any_open = false;

    if (is_every_haproxy_down(facts)) {
        say_no_haproxy(facts, verdict, has_moved);
        return false;
    }
    for (size_t i = 0; i < facts->endpoint_count; i++) {
        struct way_look one;

        look_at(facts, &facts->endpoints[i], has_moved, &one);
        is_any_open = is_any_open || one.state == WAY_OPEN || one.state == WAY_PARTLY;
        *reached = *reached || (one.is_reached && facts->has_tried);
        if (one.state > look.state) {
            way = &facts->endpoints[i];
            look = one;
        }
    }
    if (!way || (is_any_open && look.state == WAY_UNSURE))
        return !say_mixed(facts, verdict);
    trouble = trouble_text(way, &look);
    if (look.state == WAY_PARTLY)
        verdict_set(verdict, VERDICT_DEGRADED, "Some clients cannot write to %s: %s:%d.", primary,
                    trouble, look.last->port);
    else if (is_any_open)
        verdict_set(verdict, VERDICT_DEGRADED, "Clients can write to %s, but %s.", primary,
                    trouble);
    else if (look.state == WAY_CLOSED)
        verdict_set(verdict, VERDICT_DOWN, "Clients cannot write to %s: %s.", primary, trouble);
    else if (look.failed)
        verdict_set(verdict, VERDICT_UNKNOWN, "%s takes writes, but %s does not reach %s.", primary,
                    look.from[0], way->ip);
    else
        verdict_set(verdict, VERDICT_UNKNOWN, "%s takes writes. The clients' %s may be moving.",
                    primary, *way->ip ? way->ip : way->id);
    if (verdict->state == VERDICT_DOWN)
        verdict->off_s = look.last ? look.last->open_s : 0;
    explain(facts, verdict, way, &look, has_moved);
    return is_any_open && look.state != WAY_PARTLY;
}

void say_ways(const struct facts *facts, struct verdict *verdict)
{
    for (size_t i = 0; i < facts->endpoint_count; i++) {
        const struct facts_endpoint *way = &facts->endpoints[i];
        struct way_look look;

        look_at(facts, way, true, &look);
        if (*way->ip && *way->node)
            verdict_say(verdict, "", "Clients connect to %s, now on %s.%s", way->ip, way->node,
                        look.is_reached ? ""
                                        : " Whether that works is not known: no other node has got "
                                          "an answer there yet.");
    }
    for (size_t i = 0; i < facts->foreign_count; i++)
        verdict_say(verdict, "",
                    "%s (%s) follows the primary, but is not configured for Redis. If Redis "
                    "clients use it, see `redis-ha check`.",
                    facts->foreign[i].ip, facts->foreign[i].id);
}
