// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What redis-ha check says of each fault, to the letter.
 */
#include "cli/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants setjmp, stdarg and stddef before it
#include <cmocka.h>

#include "common/redis/report.h"
#include <string.h>

#define NODE(name, more) "<node name='" name "' online='true' type='member'" more "/>"
#define DEVICE           "<primitive id='pdu' class='stonith' type='fence_apc'/>"
#define HAPROXY(config)                                                                            \
    DEVICE "<primitive id='haproxy' provider='redis-ha' type='haproxy'><instance_attributes>"      \
           "<nvpair name='config' value='" config "'/></instance_attributes></primitive>"
#define PROMOTE "<op name='promote' on-fail='demote'/>"

/* What all three nodes tell. */
static const char healthy[] = "config=/etc/redis/redis.conf\ncli=redis-cli\nport=6379\n"
                              "start=\nrestart=\nshared=\nright=\nmin-replicas=0\nsaves=1\n"
                              "save.needed=1\nsave.bytes=1000000000\n"
                              "overcommit=1\nmemory=8000000000\ndata=1000000000\nlimit=0\n"
                              "disk=9000000000 50000000000 /var/lib/redis\n"
                              "clock-off=0\npriority=100\nring-change=6600 3000\nvirtual=1\n"
                              "same.version=7.0.15\nsame.redis-ha=1.0.0\nsame.maxmemory=0\n"
                              "way.n1=open 192.0.2.11 6379\nway.n2=open 192.0.2.12 6379\n"
                              "way.n3=open 192.0.2.13 6379\nend=\n";

/* NULL: as it should be. */
struct fault {
    const char *told; /* by n3, beside all that; "": n3 gives no answer */
    const char *all_told;
    const char *node; /* further attributes of n3 */
    const char *options, *device, *promote, *constraint, *rules, *risk;
    const char *said;
};

static const struct fault faults[] = {
    {.told = "",
     .said = "n3    WARNING  n3 gave no answer. Ask there.\n"
             "                 ssh n3 redis-ha check\n"},
    {.node = "off=''", .told = "", .said = "n3    WARNING  n3 is off, and was not asked.\n"},
    {.node = "standby='true'",
     .said = "n3    WARNING  n3 is in standby: nothing runs there.\n"
             "                 pcs node unstandby n3\n"},
    {.node = "maintenance='true'",
     .said = "n3    WARNING  n3 is in maintenance: Pacemaker does nothing there.\n"
             "                 pcs node unmaintenance n3\n"},
    {.node = "no-redis=''",
     .said = "n3    ERROR    Redis does not run here: the server ended. When that is mended:\n"
             "                 pcs resource cleanup redis\n"},
    {.told = "ocf-exit-reason:config: /etc/redis/redis.conf has `bind 127.0.0.1`; expected "
             "192.0.2.13 (or *) among them, since replicas on the other nodes connect to "
             "it\nbind=127.0.0.1 192.0.2.13\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'config:\n"
             "               /etc/redis/redis.conf has `bind 127.0.0.1`; expected 192.0.2.13\n"
             "               (or *) among them, since replicas on the other nodes connect to\n"
             "               it'\n"
             "                 redis-ha append-config 'bind 127.0.0.1 192.0.2.13'\n"},
    {.told = "start=auth_file: others may read it\nauth-file=\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'auth_file: others may read\n"
             "               it'\n"
             "                 chown root '/etc/ha auth'\n"
             "                 chmod 600 '/etc/ha auth'\n"},
    {.told = "restart=set `dir /data` in /etc/redis/redis.conf, as the server runs: a restart "
             "would change it\n",
     .said = "n3    ERROR    A restart of Redis would change a setting. As it runs now:\n"
             "                 redis-ha append-config 'dir /data'\n"},
    {.told = "shared=resource second has the same `pidfile /run/redis.pid`: set another pidfile in "
             "/etc/redis/redis.conf\n",
     .said = "n3    WARNING  Two Redis write one file. n3 says: 'resource second has the same\n"
             "               `pidfile /run/redis.pid`: set another pidfile in\n"
             "               /etc/redis/redis.conf'\n"},
    {.told = "right=give user ha +client|pause: NOPERM this user has no permissions\n",
     .said = "n3    ERROR    Redis refuses what a failover needs. Grant it, also in\n"
             "               redis.conf:\n"
             "                 redis-cli ACL SETUSER ha '+client|pause'\n"},
    {.told = "right=take `rename-command REPLICAOF` out of redis.conf: ERR unknown command\n",
     .said = "n3    ERROR    Redis refuses what a failover needs. n3 says: 'take\n"
             "               `rename-command REPLICAOF` out of redis.conf: ERR unknown\n"
             "               command'\n"},
    {.told = "way.n1=silent 192.0.2.11 6379\n",
     .said = "n3    ERROR    Redis on n1 gives no answer here, though the cluster hears it.\n"
             "               This has to answer:\n"
             "                 redis-cli -h 192.0.2.11 -p 6379 PING\n"},
    {.told = "way.n1=closed 192.0.2.11 6379\n",
     .said = "n3    ERROR    Redis on n1 refuses connections from here, though the cluster\n"
             "               hears it. This has to answer:\n"
             "                 redis-cli -h 192.0.2.11 -p 6379 PING\n"},
    {.told = "way.n2=refuses 192.0.2.12 6379\n",
     .said = "n3    ERROR    Redis on n2 refuses the password that replicas here would give.\n"
             "               Write the same `requirepass` and `masterauth` into redis.conf of\n"
             "               both, then, where you changed it: redis-ha restart NODE\n"
             "               Of several such lines the last one counts.\n"},
    {.told = "min-replicas=2\n",
     .said = "n3    WARNING  min-replicas-to-write is 2: after one failure nobody takes\n"
             "               writes.\n"
             "                 redis-cli CONFIG SET min-replicas-to-write 1\n"
             "                 redis-ha append-config 'min-replicas-to-write 1'\n"},
    {.told = "saves=0\nport=6380\n",
     .said = "n3    WARNING  Redis saves nothing (save \"\", no append-only file). Stopping all\n"
             "               servers, even with `pcs resource restart`, loses all data.\n"
             "               Restart with `redis-ha restart`, or enable saving:\n"
             "                 redis-cli -p 6380 CONFIG SET save '3600 1 300 100 60 10000'\n"
             "                 redis-ha append-config 'save 3600 1 300 100 60 10000'\n"},
    {.told = "save.needed=1\nsave.bytes=90000000\nsave.last-s=599\nsave.last-bytes=90000000\n",
     .said = "n3    WARNING  Saving the dataset (90 MB) takes about 10 min, which does not fit\n"
             "               safely in the stop timeout of 600 s. A stop would kill Redis\n"
             "               before it has saved. If all servers are stopped, writes since the\n"
             "               last save may be lost.\n"
             "                 pcs resource update redis op stop timeout=1260s\n"},
    {.told = "overcommit=0\n",
     .said = "n3    WARNING  vm.overcommit_memory is 0: Redis may be unable to save, or to\n"
             "               copy its data to a replica.\n"
             "                 echo vm.overcommit_memory=1 >/etc/sysctl.d/redis.conf\n"
             "                 sysctl -p /etc/sysctl.d/redis.conf\n"},
    {.told = "limit=6000000000\n",
     .said = "n3    WARNING  maxmemory is 6000 MB, and the node has 8000 MB: while Redis\n"
             "               saves, it may need its data's memory twice, and be killed.\n"
             "                 redis-cli CONFIG SET maxmemory 3814mb\n"
             "                 redis-ha append-config 'maxmemory 3814mb'\n"},
    {.told = "data=6000000000\n",
     .said = "n3    WARNING  Redis has 6000 MB of data, and the node 8000 MB of memory: while\n"
             "               Redis saves, it may need twice as much, and be killed. Give the\n"
             "               node more memory.\n"},
    {.told = "disk=900000000 50000000000 /var/lib/redis\n",
     .said = "n3    WARNING  The disk of /var/lib/redis has 900 MB left: Redis will soon be\n"
             "               unable to save. What takes the room:\n"
             "                 runuser -u redis -- du -xah /var/lib/redis | sort -h | tail\n"},
    {.told = "unit.redis-server=active\nunit.haproxy=active\n",
     .said = "n3    ERROR    systemd may start or restart redis-server behind Pacemaker's\n"
             "               back, at a boot or an update.\n"
             "                 systemctl mask redis-server\n"},
    {.told = "unit.haproxy=active\n",
     .device = HAPROXY("/etc/haproxy"),
     .said = "n3    ERROR    systemd may start or restart haproxy behind Pacemaker's back, at\n"
             "               a boot or an update.\n"
             "                 systemctl mask haproxy\n"},
    {.told = "unit.haproxy=active\n", .device = HAPROXY("/etc/haproxy/redis.cfg"), .said = ""},
    {.told = "clock-off=90\n",
     .said = "n3    WARNING  The clock is 90 s off: after a failover keys expire too early or\n"
             "               late.\n"
             "                 timedatectl set-ntp true\n"},
    {.told = "certificate-end=1000 /etc/redis/tls/redis.crt\n",
     .said = "n3    WARNING  The certificate /etc/redis/tls/redis.crt ends on 1970-01-01.\n"
             "               Nobody can connect after that. Replace it: docs/how-to/tls.md\n"},
    {.told = "certificate-unfit=TLS: key /etc/redis/tls/redis.crt.key: key values mismatch\n",
     .said = "n3    ERROR    The previous certificates are still in use. Correct the new files\n"
             "               before anything restarts; they are then loaded automatically. n3\n"
             "               says: 'TLS: key /etc/redis/tls/redis.crt.key: key values\n"
             "               mismatch'\n"},
    {.told = "mixed=haproxy writes\n",
     .said = "n3    ERROR    `writes` of HAProxy leads to replicas too, which refuse writes:\n"
             "               its checks do not ask for the primary. For the cluster to keep it\n"
             "               there:\n"
             "                 pcs resource update haproxy backend=writes\n"},
    {.options = "stonith-enabled='false'",
     .said = "all   WARNING  There is no fencing: a primary whose node freezes, and wakes up\n"
             "               later, may take writes that are lost.\n"
             "                 pcs property set stonith-enabled=true\n"},
    {.options = "stonith-enabled='false'",
     .device = "",
     .said = "all   WARNING  There is no fencing: a primary whose node freezes, and wakes up\n"
             "               later, may take writes that are lost. Which devices there are:\n"
             "                 pcs stonith list\n"},
    {.options = "stonith-enabled='false'",
     .device = "",
     .risk = "two nodes without fencing: after a cut both may take writes, and one side's are lost",
     .said = "all   ERROR    Two nodes without fencing: after a cut both may take writes, and\n"
             "               one side's are lost. Add fencing, or a quorum device. Which\n"
             "               devices there are:\n"
             "                 pcs stonith list\n"},
    {.risk = "no-quorum-policy=ignore: a node that is cut off keeps its addresses but takes no "
             "writes, and may fence the others",
     .said = "all   ERROR    no-quorum-policy=ignore: a node that is cut off keeps its\n"
             "               addresses but takes no writes, and may fence the others.\n"
             "                 pcs property set no-quorum-policy=demote\n"},
    {.device = "",
     .said = "all   ERROR    Fencing is on, and there is no fence device: Pacemaker starts\n"
             "               nothing. Which devices there are:\n"
             "                 pcs stonith list\n"},
    {.device = "<primitive id='gone' class='stonith' type='fence_apc'/>",
     .said = "all   ERROR    The fence device gone does not run. Without it nobody may take\n"
             "               over from a node that is lost.\n"
             "                 pcs stonith enable gone; pcs stonith cleanup gone\n"},
    {.device = "<primitive id='pdu' class='stonith' type='fence_ipmilan'/>",
     .said = "all   WARNING  Nodes are fenced by their own management boards only. If a node\n"
             "               loses its power, its board is dead too, and nobody takes over\n"
             "               until you type:\n"
             "                 pcs stonith confirm NODE\n"},
    {.all_told = "ring-change=2200 1000\n",
     .said = "all   WARNING  corosync's token is 1000 ms: a virtual machine that pauses longer\n"
             "               is fenced.\n"
             "                 pcs cluster config update totem token=3000\n"},
    {.told = "ticks=1040000 190\n",
     .said = "all   note     A lost node costs 6.9 s. In 12 days redis-watch's own ticks were\n"
             "               never later than 190 ms, so token=1000 would have given no false\n"
             "               alarm, and a lost node would cost 2.5 s:\n"
             "                 pcs cluster config update totem token=1000\n"
             "                 pcs cluster config update totem token_coefficient=0 consensus=\n"},
    {.told = "ticks=1040000 190\n",
     .all_told = "ring-change=12500 5000\n", /* consensus: 7500 */
     .said = "all   note     A lost node costs 12.8 s. In 12 days redis-watch's own ticks were\n"
             "               never later than 190 ms, so token=1000 would have given no false\n"
             "               alarm, and a lost node would cost 2.5 s:\n"
             "                 pcs cluster config update totem token=1000\n"
             "                 pcs cluster config update totem token_coefficient=0 consensus=\n"},
    {.all_told = "ring-change=8500 1000\n",
     .said = "all   WARNING  corosync's token is 1000 ms: a virtual machine that pauses longer\n"
             "               is fenced.\n"
             "                 pcs cluster config update totem token=3000\n"},
    {.told = "ticks=1040000 190\n", .all_told = "ring-change=2200 1000\n", .said = ""},
    {.options = "maintenance-mode='true'",
     .said = "all   ERROR    Pacemaker does not manage Redis: nobody takes over.\n"
             "                 pcs property set maintenance-mode=false\n"},
    {.constraint = "<rsc_location id='cli-ban-1' rsc='redis-clone'/><rsc_location id='cli-ban-2' "
                   "rsc='redis-clone'/>",
     .said = "all   WARNING  A move by hand has left a rule that holds redis-clone, or keeps\n"
             "               it away from a node.\n"
             "                 pcs resource clear redis-clone\n"},
    {.rules = "a b",
     .said = "all   ERROR    If the primary failed, constraints would let nobody take over.\n"
             "               Look at them (pcs constraint --full), and delete what is wrong:\n"
             "                 pcs constraint delete a b\n"},
    {.promote = "<op name='promote'/>",
     .said = "all   WARNING  If a promotion fails, Pacemaker restarts that Redis, and what it\n"
             "               had not saved is gone.\n"
             "                 pcs resource update redis op promote on-fail=demote timeout=30s\n"},
    {.device = DEVICE "<primitive id='sentinel' provider='redis-ha'><instance_attributes>"
                      "<nvpair name='parallel_syncs' value='1'/></instance_attributes></primitive>",
     .said = "all   WARNING  parallel_syncs is no parameter of sentinel any more, and does\n"
             "               nothing.\n"
             "                 pcs resource update sentinel parallel_syncs=\n"},
    {.told = "same.version=7.2.4\n",
     .said = "n3    WARNING  Redis is 7.2.4 here, and 7.0.15 on other nodes. Install the same\n"
             "               version on all.\n"},
    {.told = "same.maxmemory=2gb\n",
     .said = "n3    WARNING  maxmemory is 2gb here, and 0 on other nodes: a failover would\n"
             "               change it.\n"
             "                 redis-ha append-config 'maxmemory 0'\n"},
};

/* What redis can write into its configuration, or another node can say, is no command of root's. */
static const struct fault hostile[] = {
    {.told = "start=no bind\nbind=127.0.0.1 ';id;'\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'no bind'\n"
             "                 redis-ha append-config 'bind 127.0.0.1 '\\'';id;'\\'''\n"},
    {.told = "start=no bind\nbind=*\nconfig=/etc/cron.d/redis\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'no bind'\n"
             "                 redis-ha append-config 'bind *'\n"},
    {.told = "start=no bind\nfix=id\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'no bind'\n"},
    {.told = "restart=set `dir /$(id)` in it\n",
     .said = "n3    ERROR    A restart of Redis would change a setting. As it runs now:\n"
             "                 redis-ha append-config 'dir /$(id)'\n"},
    {.told = "restart=set `loadmodule /tmp/x.so` in it\n", .said = ""},
    {.told = "right=give user x;id +client|pause: NOPERM\n",
     .said = "n3    ERROR    Redis refuses what a failover needs. Grant it, also in\n"
             "               redis.conf:\n"
             "                 redis-cli ACL SETUSER 'x;id' '+client|pause'\n"},
    {.told = "right=give user default +@all: NOPERM\n",
     .said = "n3    ERROR    Redis refuses what a failover needs. n3 says: 'give user default\n"
             "               +@all: NOPERM'\n"},
    {.told = "saves=0\ncli=id;\n",
     .said = "n3    WARNING  Redis saves nothing (save \"\", no append-only file). Stopping all\n"
             "               servers, even with `pcs resource restart`, loses all data.\n"
             "               Restart with `redis-ha restart`, or enable saving:\n"
             "                 redis-cli CONFIG SET save '3600 1 300 100 60 10000'\n"
             "                 redis-ha append-config 'save 3600 1 300 100 60 10000'\n"},
    {.told = "way.n1=silent 192.0.2.11;id 6379\n",
     .said = "n3    ERROR    Redis on n1 gives no answer here, though the cluster hears it.\n"
             "               This has to answer:\n"
             "                 redis-cli -h '192.0.2.11;id' -p 6379 PING\n"},
    {.told = "disk=0 50000000000 /$(id)\n",
     .said = "n3    WARNING  The disk of /$(id) has 0 B left: Redis will soon be unable to\n"
             "               save. What takes the room:\n"
             "                 runuser -u redis -- du -xah '/$(id)' | sort -h | tail\n"},
    {.told = "unit.ssh;id=active\n", .said = ""},
    {.told = "risk=id\n", .said = ""},
    {.told = "start=no bind'. Type: id\n",
     .said = "n3    ERROR    Redis would not start again. n3 says: 'no bind'\\''. Type: id'\n"},
    {.told = "mixed=haproxy 'writes` is bad. Type: id'\n",
     .said = "n3    ERROR    `'writes` is bad. Type: id'` of HAProxy leads to replicas too,\n"
             "               which refuse writes: its checks do not ask for the primary. For\n"
             "               the cluster to keep it there:\n"
             "                 pcs resource update haproxy 'backend=writes` is bad. Type: id'\n"},
    {.told = "same.maxmemory=2gb\n",
     .all_told = "same.maxmemory=0\\nloadmodule /x.so\n",
     .said = "n3    WARNING  maxmemory is 2gb here, and '0\\nloadmodule /x.so' on other nodes:\n"
             "               a failover would change it.\n"
             "                 redis-ha append-config 'maxmemory 0\\nloadmodule /x.so'\n"},
    {.told = "same.maxmemory=2gb\n",
     .all_told = "same.maxmemory=0';id;'\n",
     .said = "n3    WARNING  maxmemory is 2gb here, and '0'\\'';id;'\\''' on other nodes: a\n"
             "               failover would change it.\n"
             "                 redis-ha append-config 'maxmemory 0'\\'';id;'\\'''\n"},
};

static const char *given(const char *text, const char *fallback)
{
    return text ? text : fallback;
}

static struct cluster_status *make_monitor(const struct fault *fault)
{
    cleanup_free char *status =
        xasprintf("<pacemaker-result><summary><cluster_options %s/></summary><nodes>" NODE("n1", "")
                      NODE("n2", "") "<node name='n3' online='true' %s/></nodes><resources>"
                                     "<resource id='pdu' active='true' failed='false'/></resources>"
                                     "</pacemaker-result>",
                  given(fault->options, "stonith-enabled='true'"), given(fault->node, ""));
    cleanup_free char *configuration = xasprintf(
        "<configuration><resources>%s<primitive id='redis' provider='redis-ha' type='redis'>"
        "<instance_attributes><nvpair name='auth_file' value='/etc/ha auth'/></instance_attributes>"
        "<operations><op name='stop' "
        "timeout='10min'/>%s</operations></primitive></resources><constraints>%s</constraints>"
        "</configuration>",
        given(fault->device, DEVICE), given(fault->promote, PROMOTE), given(fault->constraint, ""));
    struct cluster_status *monitor = NULL;

    assert_int_equal(cluster_status_parse(status, configuration, &monitor), 0);
    return monitor;
}

static void make_facts(const struct fault *fault, struct facts *facts)
{
    *facts = (struct facts){
        .resource = "redis", .clone = "redis-clone", .managed = true, .node_count = 3};
    for (size_t i = 0; i < 3; i++) {
        facts->nodes[i] = (struct facts_node){.has_redis = true, .online = true, .runs = true};
        snprintf(facts->nodes[i].name, sizeof(facts->nodes[i].name), "n%zu", i + 1);
    }
    if (fault->node) {
        facts->nodes[2].redis_trouble = (struct facts_trouble){.why = "the server ended"};
        facts->nodes[2].runs = !strstr(fault->node, "no-redis");
        facts->nodes[2].online = !strstr(fault->node, "off");
        facts->nodes[2].standby = strstr(fault->node, "standby");
    }
    facts->managed = !fault->options || !strstr(fault->options, "maintenance");
    facts->maintained = !facts->managed;
    facts->plan.is_known = true;
    snprintf(facts->plan.rules, sizeof(facts->plan.rules), "%s", given(fault->rules, ""));
}

/* What the command prints. Caller frees. */
static char *say(const struct fault *fault, bool all)
{
    static struct check check;
    cleanup_cluster_status struct cluster_status *monitor = make_monitor(fault);
    struct facts facts;
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    make_facts(fault, &facts);
    check = (struct check){.facts = &facts, .monitor = monitor, .all = all};
    check.risk = fault->risk ? xstrdup(fault->risk) : NULL;
    for (size_t i = 0; i < 3; i++) {
        const char *more = i == 2 ? given(fault->told, "") : "";
        cleanup_free char *answer = xasprintf("redis-ha-checked 1 redis n%zu\n%s%s%s", i + 1,
                                              healthy, given(fault->all_told, ""), more);
        char node[SELFCHECK_NODE_SIZE];

        if (i == 2 && fault->told && !*fault->told)
            continue;
        assert_true(selfcheck_read(answer, strlen(answer), "redis", node, &check.told[i]));
        assert_string_equal(node, facts.nodes[i].name);
    }
    (void)check_judge(&check, check_of_node, check_of_cluster, out);
    for (size_t i = 0; i < FACTS_NODES_MAX; i++)
        strlist_clear(&check.told[i]);
    free(check.risk);
    fclose(out);
    return text;
}

/* Without the nodes that are well, and the last line. */
static char *find(const struct fault *fault)
{
    cleanup_free char *text = say(fault, false);
    char *found = xstrdup(""), *state = NULL;

    for (char *line = strtok_r(text, "\n", &state); line; line = strtok_r(NULL, "\n", &state)) {
        cleanup_free char *before = found;

        assert_in_range(strlen(line), 1, 80);
        found = str_eq(line + 6, "ok") || strstr(line, " passed ")
                    ? xstrdup(before)
                    : xasprintf("%s%s\n", before, line);
    }
    return found;
}

static void assert_found(const struct fault *fault, size_t count)
{
    for (; count; count--, fault++) {
        cleanup_free char *found = find(fault);

        assert_string_equal(found, fault->said);
    }
}

static void each_fault_has_its_words(void **unused)
{
    assert_found(faults, ARRAY_SIZE(faults));
}

static void what_was_told_becomes_no_command(void **unused)
{
    assert_found(hostile, ARRAY_SIZE(hostile));
}

static void a_healthy_cluster_has_no_finding(void **unused)
{
    cleanup_free char *text = say(&(struct fault){0}, false);

    assert_string_equal(text, "n1    ok\nn2    ok\nn3    ok\nall   ok\n"
                              "0 errors, 0 warnings, 59 checks passed (--all lists them)\n");
}

static void strangers_are_not_heard(void **unused)
{
    cleanup_strlist struct strlist told = {0};
    char node[SELFCHECK_NODE_SIZE];

    assert_false(selfcheck_read("redis-ha-checked 1 other n1\n", 28, "redis", node, &told));
    assert_false(selfcheck_read("redis-ha-checked 1 redis \n", 26, "redis", node, &told));
    assert_false(selfcheck_read("", 0, "redis", node, &told));
    assert_true(selfcheck_read("redis-ha-checked 1 redis n1\na=\033[2J", 34, "redis", node, &told));
    assert_string_equal(strlist_lookup(&told, "a"), " [2J");
    assert_true(request_matches("redis-ha-check 1 redis\n", SELFCHECK_WORD, "redis"));
    assert_true(request_matches("redis-ha-check 1 redis later\n", SELFCHECK_WORD, "redis"));
    assert_false(request_matches("redis-ha-check 1 redis2\n", SELFCHECK_WORD, "redis"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_fault_has_its_words),
        cmocka_unit_test(what_was_told_becomes_no_command),
        cmocka_unit_test(a_healthy_cluster_has_no_finding),
        cmocka_unit_test(strangers_are_not_heard),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
