// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What `check` looks at on each node (Redis, memory, disk, systemd's units, clock, certificate),
 * with the limits, and the words for what is wrong there. redis-selfcheck.c finds the facts.
 */
#include "cli/check.h"

#include "cli/save_fit.h"
#include "common/redis/server.h"
#include <inttypes.h>
#include <string.h>

#define CERTIFICATE_S (14 * 86400)
#define CLOCK_OFF_S   2
#define DISK_PART     20 /* of a disk has to be free: a twentieth */

/* "redis-cli -p 6380", as it is typed on that node. */
const char *check_redis_cli(const struct check *check, const struct facts_node *node)
{
    const char *told = check_told(check, node, "cli");
    const char *cli = str_starts(told, "valkey-cli") ? "valkey-cli" : "redis-cli";
    const char *tls = told && strstr(told, " --tls") ? " --tls" : "";
    int64_t port = check_number(check, node, "port");

    return port > 0 && port != 6379 ? text_format("%s%s -p %" PRId64, cli, tls, port)
                                    : text_format("%s%s", cli, tls);
}

/* For the server that runs there, and for its next start. */
static const char *set_for_good(const struct check *check, const struct facts_node *node,
                                const char *name, const char *value)
{
    return text_format("%s CONFIG SET %s %s\n%s", check_redis_cli(check, node), name,
                       shell_quoted(value), check_setting(check, node, "%s %s", name, value));
}

/* A node may tell any text: in quotes it is no advice of ours. */
static const char *quote_told(const struct facts_node *node, const char *told)
{
    return text_format("%s says: %s", node->name, shell_quoted(told));
}

/* ---- whether it takes part ---- */

static bool look_presence(struct check *check, const struct facts_node *node)
{
    const char *name = node->name;

    if (!node->online)
        check_add(check, node, CHECK_WARNING, NULL, "%s is off, and was not asked.", name);
    else if (node->standby)
        check_add(check, node, CHECK_WARNING,
                  text_format("pcs node unstandby %s", shell_quoted(name)),
                  "%s is in standby: nothing runs there.", name);
    else if (cluster_status_has(
                 check->monitor,
                 "/all/pacemaker-result/nodes/node[@name='%s' and @maintenance='true']", name))
        check_add(check, node, CHECK_WARNING,
                  text_format("pcs node unmaintenance %s", shell_quoted(name)),
                  "%s is in maintenance: Pacemaker does nothing there.", name);
    else if (node->has_redis && !check_told(check, node, "same.redis-ha"))
        check_add(check, node, CHECK_WARNING,
                  text_format("ssh %s redis-ha check", shell_quoted(name)),
                  "%s gave no answer. Ask there.", name);
    else if (node->has_redis && !check_told(check, node, "end"))
        check_add(check, node, CHECK_WARNING, "redis-ha check",
                  "%s did not tell all in time. Ask again.", name);
    return true;
}

/* Of a node and a resource. */
#define FAILURE "/all/pacemaker-result/failures/failure[@node='%s' and starts-with(@op_key, '%s_')]"

static bool look_run(struct check *check, const struct facts_node *node)
{
    const char *id = check->facts->resource, *why = node->redis_trouble.why;

    if (!check_is_used(node) || check->facts->disabled)
        return false;
    if (!node->runs)
        check_add(check, node, CHECK_ERROR,
                  text_format("pcs resource cleanup %s", shell_quoted(id)),
                  "Redis does not run here%s%s. When that is mended:", *why ? ": " : "", why);
    return true;
}

/* A demotion settles the failure of a monitor that has on-fail=demote. This takes the resource. */
#define SETTLED_BY_DEMOTION                                                                        \
    "@exitcode=9 and not(/all/configuration//primitive[@id='%s']//op[@name='monitor']"             \
    "[@role='Promoted' or @role='Master'][not(@on-fail='demote')])"

/* 190 and 191 are no failures: the server runs, and something needs a look. */
static bool look_past(struct check *check, const struct facts_node *node)
{
    const char *id = check->facts->resource;

    if (!node->runs)
        return false;
    if (cluster_status_has(check->monitor,
                           FAILURE "[contains(@op_key, '_monitor_') and not(@exitcode >= 190)]"
                                   "[not(" SETTLED_BY_DEMOTION ")]",
                           node->name, id, id))
        check_add(check, node, CHECK_WARNING,
                  text_format("pcs resource cleanup %s", shell_quoted(id)),
                  "Pacemaker remembers that Redis failed here, and may restart it when the role "
                  "moves.");
    return true;
}

/* ---- Redis, at its next start and at the next failover ---- */

/* "chown root FILE" and "chmod 600 FILE"; NULL: no such file was given. */
static const char *own_auth_file(const struct check *check)
{
    const char *file = pacemaker_param(check->monitor, check->facts->resource, "auth_file");

    return file ? text_format("chown root %s\nchmod 600 %s", shell_quoted(file), shell_quoted(file))
                : NULL;
}

static bool look_start(struct check *check, const struct facts_node *node)
{
    const char *start = check_told(check, node, "start"), *bind = check_told(check, node, "bind");

    if (start && *start)
        check_add(check, node, CHECK_ERROR,
                  bind ? check_setting(check, node, "bind %s", bind)
                  : check_told(check, node, "auth-file") ? own_auth_file(check)
                                                         : NULL,
                  "Redis would not start again. %s", quote_told(node, start));
    return start;
}

/* The agents' words have the line of redis.conf between backticks. */
static bool look_restart(struct check *check, const struct facts_node *node)
{
    static const char *const settings[] = {"append", "dbfilename ", "dir ", "port ", "tls-port "};
    const char *told = check_told(check, node, "restart");
    const char *line = told ? strchr(told, '`') : NULL;

    for (size_t i = 0; line && i < ARRAY_SIZE(settings); i++) {
        if (str_starts(line + 1, settings[i]))
            check_add(check, node, CHECK_ERROR,
                      check_setting(check, node, "%.*s", (int)strcspn(line + 1, "`"), line + 1),
                      "A restart of Redis would change a setting. As it runs now:");
    }
    return told;
}

static bool look_shared(struct check *check, const struct facts_node *node)
{
    const char *told = check_told(check, node, "shared");

    if (told && *told)
        check_add(check, node, CHECK_WARNING, NULL, "Two Redis write one file. %s",
                  quote_told(node, told));
    return told;
}

/* "give user NAME RULE...: the server's words". A rule that the user has in a wider form is
 * refused, and so each is given alone. NULL: it is no matter of rules. */
static const char *rules_remedy(const char *told, const char *cli)
{
    char user[128], *state = NULL;
    const char *remedy = "";
    cleanup_free char *rules = NULL;
    int begin = 0;

    (void)sscanf(told, "give user %127s %n", user, &begin);
    if (!begin || !strstr(told + begin, ": "))
        return NULL;
    rules = strndup(told + begin, (size_t)(strstr(told + begin, ": ") - told - begin));
    if (!redis_permission_is_known(rules))
        return NULL;
    for (char *rule = strtok_r(rules, " ", &state); rule; rule = strtok_r(NULL, " ", &state))
        remedy = text_format("%s%s ACL SETUSER %s %s\n", remedy, cli, shell_quoted(user),
                             shell_quoted(rule));
    return remedy;
}

static bool look_right(struct check *check, const struct facts_node *node)
{
    const char *told = check_told(check, node, "right");
    const char *remedy = told ? rules_remedy(told, check_redis_cli(check, node)) : NULL;

    if (remedy)
        check_add(check, node, CHECK_ERROR, remedy,
                  "Redis refuses what a failover needs. Grant it, also in redis.conf:");
    else if (!str_is_empty(told))
        check_add(check, node, CHECK_ERROR, NULL, "Redis refuses what a failover needs. %s",
                  quote_told(node, told));
    return told;
}

/* As a replica of each other node. One finding is enough: the cause is mostly one. */
static bool look_way(struct check *check, const struct facts_node *node)
{
    bool is_told = false;

    for_each_node (other, check->facts) {
        const char *way = check_told(check, node, text_format("way.%s", other->name));
        const char *cli = check_redis_cli(check, other);
        char word[16], host[256], port[8];

        if (!check_is_used(node) || !way || !other->runs ||
            sscanf(way, "%15s %255s %7s", word, host, port) != 3)
            continue;
        is_told = true;
        if (str_eq(word, "open"))
            continue;
        if (str_eq(word, "refuses"))
            check_add(
                check, node, CHECK_ERROR, NULL,
                "Redis on %s refuses the password that replicas here would give. Write the "
                "same `requirepass` and `masterauth` into redis.conf of both, then, where you "
                "changed it: redis-ha restart NODE\nOf several such lines the last one counts.",
                other->name);
        else
            check_add(
                check, node, CHECK_ERROR,
                text_format("%.*s -h %s -p %s PING", (int)strcspn(cli, " "), cli,
                            shell_quoted(host), shell_quoted(port)),
                "Redis on %s %s, though the cluster hears it. This has to answer:", other->name,
                str_eq(word, "closed") ? "refuses connections from here" : "gives no answer here");
        return true;
    }
    return is_told;
}

/* With one replica less than now. */
static bool look_min_replicas(struct check *check, const struct facts_node *node)
{
    int64_t wanted = check_number(check, node, "min-replicas"), left = -2;

    for_each_node (other, check->facts)
        left += other->has_redis;
    left = left < 0 ? 0 : left;
    if (wanted > left)
        check_add(check, node, CHECK_WARNING,
                  set_for_good(check, node, "min-replicas-to-write", text_format("%" PRId64, left)),
                  "min-replicas-to-write is %" PRId64 ": after one failure nobody takes writes.",
                  wanted);
    return wanted >= 0;
}

static bool look_saves(struct check *check, const struct facts_node *node)
{
    int64_t saves = check_number(check, node, "saves");

    if (saves == 0)
        check_add(check, node, CHECK_WARNING,
                  set_for_good(check, node, "save", "3600 1 300 100 60 10000"),
                  "Redis saves nothing (save \"\", no append-only file). Stopping all servers, "
                  "even with `pcs resource restart`, loses all data. "
                  "Restart with `redis-ha restart`, or enable saving:");
    return saves >= 0;
}

static bool check_save_fits(struct check *check, const struct facts_node *node)
{
    const char *resource = check->facts->resource, *problem;
    struct save_fit fit;

    /* A node that did not answer at all has its own finding. */
    if (!save_fit_applies(node) || !check_told(check, node, "end"))
        return false;
    fit = save_fit_evaluate(&check->told[node - check->facts->nodes],
                            save_fit_stop_timeout_ms(check->monitor, resource));
    problem = save_fit_problem(&fit);
    if (problem)
        check_add(check, node, CHECK_WARNING,
                  save_fit_remedy(&fit, resource, check_redis_cli(check, node)),
                  "%s If all servers are stopped, writes since the last save may be lost.",
                  problem);
    return fit.verdict != SAVE_NOT_NEEDED;
}

/* Release 1.0.0 added every colocated address to `bind`, where it stays until Redis restarts. */
static bool check_foreign_bind(struct check *check, const struct facts_node *node)
{
    const struct facts *facts = check->facts;
    const char *running = check_told(check, node, "running-bind");
    cleanup_strlist struct strlist bound = {0}, own = {0}, foreign = {0};

    if (!running || !facts->foreign_count)
        return false;
    strlist_split(running, &bound);
    for (size_t i = 0; i < bound.count; i++) {
        const char *address = bound.item[i] + (bound.item[i][0] == '-');
        bool is_foreign = false;

        for (size_t j = 0; j < facts->foreign_count; j++)
            is_foreign = is_foreign || str_eq(address, facts->foreign[j].ip);
        strlist_add(is_foreign ? &foreign : &own, xstrdup(is_foreign ? address : bound.item[i]));
    }
    if (foreign.count)
        check_add(check, node, CHECK_WARNING,
                  text_format("%s CONFIG SET bind %s", check_redis_cli(check, node),
                              shell_quoted(
                                  text_own(strlist_join((const char *const *)own.item, " ", " ")))),
                  "The running server has %s in `bind`, which is not configured for Redis. Unless "
                  "Redis clients use it, remove it:",
                  text_own(strlist_join((const char *const *)foreign.item, ", ", " and ")));
    return true;
}

/* ---- the machine ---- */

static bool look_overcommit(struct check *check, const struct facts_node *node)
{
    int64_t value = check_number(check, node, "overcommit");

    if (value == 0)
        check_add(
            check, node, CHECK_WARNING,
            "echo vm.overcommit_memory=1 >/etc/sysctl.d/redis.conf\n"
            "sysctl -p /etc/sysctl.d/redis.conf",
            "vm.overcommit_memory is 0: Redis may be unable to save, or to copy its data to a "
            "replica.");
    return value >= 0;
}

/* Redis may need its data's memory twice while it saves: a forked process writes them. */
static bool look_memory(struct check *check, const struct facts_node *node)
{
    int64_t memory = check_number(check, node, "memory"), data = check_number(check, node, "data");
    int64_t limit = check_number(check, node, "limit"), half = memory / 2;
    const char *has = format_bytes(memory);

    if (memory <= 0 || data < 0)
        return false;
    if (limit > half)
        check_add(check, node, CHECK_WARNING,
                  set_for_good(check, node, "maxmemory", text_format("%" PRId64 "mb", half >> 20)),
                  "maxmemory is %s, and the node has %s: while Redis saves, it may need its data's "
                  "memory twice, and be killed.",
                  format_bytes(limit), has);
    else if (data > half)
        check_add(check, node, CHECK_WARNING, NULL,
                  "Redis has %s of data, and the node %s of memory: while Redis saves, it may need "
                  "twice as much, and be killed. Give the node more memory.",
                  format_bytes(data), has);
    return true;
}

/* Redis's user chooses the directory, so it is listed with that user's privileges. */
static const char *disk_usage_command(const struct check *check, const struct facts_node *node,
                                      const char *dir)
{
    const char *user = pacemaker_param(check->monitor, check->facts->resource, "user");

    if (!user)
        user = str_starts(check_told(check, node, "cli"), "valkey-cli") ? "valkey" : "redis";
    return text_format("runuser -u %s -- du -xah %s | sort -h | tail", shell_quoted(user),
                       shell_quoted(dir));
}

static bool look_disk(struct check *check, const struct facts_node *node)
{
    const char *disk = check_told(check, node, "disk");
    int64_t data = check_number(check, node, "data"), left, size;
    char dir[256] = "";

    if (!disk || sscanf(disk, "%" SCNd64 " %" SCNd64 " %255s", &left, &size, dir) != 3)
        return false;
    if (left < data || left < size / DISK_PART)
        check_add(check, node, CHECK_WARNING, disk_usage_command(check, node, dir),
                  "The disk of %s has %s left: Redis will soon be unable to save. What takes the "
                  "room:",
                  dir, format_bytes(left));
    return true;
}

/* From setup, beside other services: the unit may be theirs, with haproxy.cfg. */
#define HAS_OWN_FILE                                                                               \
    "/all/configuration//primitive[@provider='redis-ha' and @type='haproxy']"                      \
    "//nvpair[@name='config' and @value='/etc/haproxy/redis.cfg']"

static bool manages(const struct check *check, const char *type)
{
    return cluster_status_has(
        check->monitor, "/all/configuration//primitive[@provider='redis-ha' and @type='%s']", type);
}

/* A boot, or an update of the package, starts what is enabled or active. */
static bool look_units(struct check *check, const struct facts_node *node)
{
    static const char *const units[][2] = {
        {"redis-server", "redis"},      {"redis", "redis"},
        {"valkey-server", "redis"},     {"valkey", "redis"},
        {"redis-sentinel", "sentinel"}, {"valkey-sentinel", "sentinel"},
        {"haproxy", "haproxy"}};

    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        const char *name = units[i][0];

        if (check_told(check, node, text_format("unit.%s", name)) && manages(check, units[i][1]) &&
            !(str_eq(name, "haproxy") && cluster_status_has(check->monitor, HAS_OWN_FILE)))
            check_add(check, node, CHECK_ERROR,
                      text_format("systemctl mask %s", shell_quoted(name)),
                      "systemd may start or restart %s behind Pacemaker's back, at a boot or an "
                      "update.",
                      name);
    }
    return check_told(check, node, "same.redis-ha");
}

static bool look_clock(struct check *check, const struct facts_node *node)
{
    int64_t off = check_number(check, node, "clock-off");

    if (off > CLOCK_OFF_S)
        check_add(check, node, CHECK_WARNING, "timedatectl set-ntp true",
                  "The clock is %" PRId64 " s off: after a failover keys expire too early or late.",
                  off);
    return off >= 0;
}

/* Sentinel has the same, as a rule. */
static bool look_certificate(struct check *check, const struct facts_node *node)
{
    const char *told = check_told(check, node, "certificate-end");
    const char *unfit = check_told(check, node, "certificate-unfit");
    char file[256] = "";
    uint64_t until_s;

    if (!str_is_empty(unfit))
        check_add(check, node, CHECK_ERROR, NULL,
                  "The previous certificates are still in use. Correct the new files before "
                  "anything restarts; they are then loaded automatically. %s",
                  quote_told(node, unfit));
    if (!told || sscanf(told, "%" SCNu64 " %255s", &until_s, file) < 1)
        return false;
    if (until_s < check->facts->now_s + CERTIFICATE_S)
        check_add(check, node, CHECK_WARNING, NULL,
                  "The certificate %sends on %.10s. Nobody can connect after that. "
                  "Replace it: docs/how-to/tls.md",
                  *file ? text_format("%s ", shell_quoted(file)) : "", format_utc(until_s));
    return true;
}

static bool look_haproxy(struct check *check, const struct facts_node *node)
{
    const char *mixed = check_told(check, node, "mixed"), *at = mixed;
    const char *haproxy = mixed ? text_own(shell_next_word(&at, false)) : NULL;
    const char *backend = mixed ? text_own(shell_next_word(&at, false)) : NULL;

    if (backend)
        check_add(check, node, CHECK_ERROR,
                  text_format("pcs resource update %s %s", shell_quoted(haproxy),
                              shell_quoted(text_format("backend=%s", backend))),
                  "`%s` of HAProxy leads to replicas too, which refuse writes: its checks do not "
                  "ask for the primary. For the cluster to keep it there:",
                  shell_quoted(backend));
    return check_told(check, node, "same.redis-ha") && manages(check, "haproxy");
}

const struct check_item check_of_node[] = {
    {"the node takes part", look_presence},
    {"Redis runs", look_run},
    {"Pacemaker remembers no failure", look_past},
    {"Redis would start again", look_start},
    {"a restart would change nothing", look_restart},
    {"no other Redis writes its log or pid file", look_shared},
    {"Redis lets the cluster change its role", look_right},
    {"it could follow every other node", look_way},
    {"writes go on after one failure", look_min_replicas},
    {"Redis saves its data", look_saves},
    {"a save fits in the stop timeout", check_save_fits},
    {"Redis is not bound to another service's address", check_foreign_bind},
    {"vm.overcommit_memory", look_overcommit},
    {"there is memory to save", look_memory},
    {"there is room on the disk", look_disk},
    {"systemd leaves the servers to Pacemaker", look_units},
    {"the clock", look_clock},
    {"the certificate is good for two weeks", look_certificate},
    {"HAProxy tells the primary from replicas", look_haproxy},
    {NULL, NULL},
};
