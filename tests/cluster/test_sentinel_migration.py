# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/how-to/migrate-from-sentinel.md, command by command: an installation in use becomes a cluster, fails over, and becomes
stand-alone again, while clients write.

     client: writers and pollers all the time
        |
     floating address, held by hand -> HAProxy -> the primary
        n1 Redis, Sentinel, HAProxy     n2 the same     n3 the same      started by Debian's units
        +---------- corosync and Pacemaker, with nothing to manage yet -----------+
"""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.example import NODE_COPY, WRITES
from cluster.standalone import MASTER, SERVICES, Standalone
from documents import commands, inline_command
from lab import LabError
from observer import Visits

GUIDE = "docs/how-to/migrate-from-sentinel.md"
SCRIPT = "cluster.pcs.sh"
EXPORT = "Prepare the shell"
USERS = {"n1": "100", "n2": "150", "n3": "200"}
GUESTS = 20
UNDER_WAY = 4  # of them may wait for an answer when the address leaves: they see an error, and the write is done


@pytest.fixture(scope="module")
def field(bare_cluster):
    return in_use(bare_cluster)


def in_use(seed):
    """For long: Sentinel has failed over from n1, and so rewritten each redis.conf."""
    field = Standalone(seed.lab, seed.example)
    field.deploy_standalone()
    for node in field.lab.nodes:
        node.write("/etc/redis-ha/auth", f"password {field.example.password}\n", 0o600)
    field.speed_up_sentinels()
    field.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)
    field.wait(lambda: field.is_healthy("n2"), 90, "Sentinel has promoted n2")
    assert "replicaof" in field.node("n1").read("/etc/redis/redis.conf")
    field.node("n2").run(f"echo 'slaveof {field.host_of('n1')} 6379' >>/etc/redis/redis.conf")  # long out of date
    return field


def typed(node, title, guide=GUIDE):
    """What stands below that title, typed on a node; what it said. It must succeed."""
    lines = ["set -eu", *commands(guide, EXPORT), *commands(guide, title)]
    return node.run("\n".join(lines), timeout=300).stdout


def everywhere(field, title, guide=GUIDE):
    for node in field.lab.nodes:
        typed(node, title, guide)


def listed(said):
    """The replicas' priorities that `grep -A 1` left of three Sentinels' answers; LabError unless all six are there."""
    numbers = [line for line in said.splitlines() if line.isdigit()]
    if len(numbers) != 6:
        raise LabError(f"not six priorities: {numbers}")
    return set(numbers)


def look_until_priorities(field, title, fit):
    """The operator looks again and again."""
    looks = commands(GUIDE, title)[-1:]
    lines = "\n".join([*commands(GUIDE, EXPORT), *looks])
    field.wait(lambda: fit(listed(field.node("n1").run(lines).stdout)), 30, f"Sentinel has seen the priorities: {title}")


def prepare(field, hold_pacemaker, guide=GUIDE):
    """Steps 1 to 5; the cluster of step 2 is there, perhaps in maintenance mode already."""
    n1 = field.node("n1")
    assert typed(n1, "1. Verify the current state", guide).count("OK 3 usable Sentinels") == 3
    everywhere(field, "3. Disable restarts by systemd", guide)
    assert n1.output(["systemctl", "is-active", *SERVICES]).split() == ["active"] * 3
    if hold_pacemaker:
        typed(n1, "4. Enter maintenance mode", guide)
    typed(n1, "5. Disable Sentinel failover", guide)
    look_until_priorities(field, "5. Disable Sentinel failover", lambda seen: seen == {"0"})
    assert "NOGOODSLAVE" in field.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER), "from here on, whoever asks"


def create(field, guide=GUIDE):
    """Steps 1 to 6, but for the last look, which is returned."""
    n1 = field.node("n1")
    prepare(field, True, guide)
    *lines, look = commands(guide, "6. Create the resources")
    n1.write(f"{NODE_COPY}/{SCRIPT}", field.example.text(SCRIPT))
    n1.run("\n".join(["set -eu", f"cd {NODE_COPY}", *lines]), timeout=900)
    return look


def take_over(field):
    """Steps 1 to 8."""
    let_go(field, create(field), "n2")


def replace_haproxy(field):
    """Step 8, with the address where it stands."""
    end, *lines = commands(GUIDE, "8. Hand over HAProxy and the virtual IP")
    here, second = field.vip_node(), lines.index(end)
    for node in field.lab.nodes:
        if node.name != here:
            node.run(end)
    way = field.example.vip, WRITES
    with Visits(field.lab.client, way, way, field.example.password_file, guests=GUESTS) as clients:
        clients.wait_served()
        for name, some in (("n1", lines[:second]), (here, [end]), ("n1", lines[second + 1:])):
            field.node(name).run("\n".join(["set -eu", *commands(GUIDE, EXPORT), *some])
                                 .replace("haproxy-clone n1", f"haproxy-clone {here}"), timeout=300)
            clients.wait_served()
        told = clients.finish()["guests"]
    assert told["cut"] <= GUESTS and told.get("lost", 0) <= UNDER_WAY, told
    assert field.vip_node() != here


def wait_seen(field, look, primary, stopped):
    """The last look of step 6, until it shows what the step tells: so many clones do not run yet."""
    def seen():
        said = field.node("n1").run(look).stdout
        assert field.persistent_failures() == [], said
        return (f"Promoted {primary} (unmanaged)" in said and said.count("Unpromoted n") == 2
                and said.count("Stopped: [") == stopped
                and sorted(field.attributes("redis-status").values()) == ["primary", "replica", "replica"]
                and field.attributes("master-redis")[primary] == "1000")
    field.wait(seen, 60, "Pacemaker and redis-watch have seen all of it")


def let_go(field, look, primary):
    """The last look of step 6, and steps 7 and 8."""
    n1 = field.node("n1")
    wait_seen(field, look, primary, stopped=2)
    typed(n1, "7. Leave maintenance mode")
    replace_haproxy(field)
    look = "\n".join([*commands(GUIDE, EXPORT), commands(GUIDE, "8. Hand over HAProxy and the virtual IP")[-1]])
    field.wait(lambda: n1.run(look).stdout.count("OK 3 usable Sentinels") == 3, 60, "the cluster's Sentinels know each other")
    field.wait_healthy()
    assert field.persistent_failures() == []
    field.is_managed = True


def once_more(field):
    """Steps 1, 3 and 5, 17, and the rest from the look of step 6 on; Sentinel has promoted n1 meanwhile."""
    prepare(field, hold_pacemaker=False)
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda node: typed(node, "17. Start the cluster"), field.lab.nodes))
    field.lab.wait_online()
    let_go(field, commands(GUIDE, "6. Create the resources")[-1], "n1")


def give_back(field):
    """Steps 9 to 16."""
    n1 = field.node("n1")
    typed(n1, "9. Enter maintenance mode again")
    everywhere(field, "10. Stop the helper daemons")
    everywhere(field, "11. Restore the server settings")
    look_until_priorities(field, "12. Wait for Sentinel to see the priorities", lambda seen: seen <= set(USERS.values()))
    everywhere(field, "13. Stop the cluster")
    everywhere(field, "14. Return the services to systemd")
    for node in field.lab.nodes:
        typed(node, "15. Start your own Sentinels")
        look = commands(GUIDE, "15. Start your own Sentinels")[-1]
        field.wait(lambda node=node: node.output(look).split() == [field.host_of("n3"), "6379"], 30, f"{node.name} names the primary")
    field.wait(lambda: typed(n1, "16. Verify the standalone installation").count("OK 3 usable Sentinels") == 3, 60, "yours know each other again")
    field.is_managed = False


def told(field, word):
    return [line for node in field.lab.nodes
            for line in node.output(["cat", "/var/log/redis/redis-sentinel.log"]).splitlines() if word in line]


def servers(field):
    """What goes on through all of it: process and run id."""
    return {name: found["redis"] for name, found in field.identities().items()}


def follows(field, name):
    """What redis.conf would have that server do at a boot."""
    words = [line.split() for line in field.node(name).read("/etc/redis/redis.conf").splitlines()]
    return [line[1] for line in words if line[:1] in (["replicaof"], ["slaveof"])]


def test_there_and_back_while_clients_write(field):
    before, promotions = servers(field), told(field, "+promoted-slave")
    with field.observer() as observer:
        observer.wait_writes_after(0, 30)
        take_over(field)
        observer.wait_writes_after(time.monotonic(), 30)
        assert servers(field) == before, "adopted, not started again"

        assert field.move_primary_to("n3") == "n3"
        observer.wait_writes_after(time.monotonic(), 30)

        give_back(field)
        assert servers(field) == before
        field.wait(lambda: field.is_healthy("n3"), 60, "all is whole, by itself")
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert told(field, "+promoted-slave") == promotions, "Sentinel promoted nobody meanwhile"
    assert {name: follows(field, name) for name in USERS} == {
        "n1": [field.host_of("n3")], "n2": [field.host_of("n3")], "n3": []}

    field.sentinel_command("n1", "SENTINEL", "FAILOVER", MASTER)
    field.wait(lambda: field.is_healthy("n1"), 90, "Sentinel promotes again, the lowest priority first")
    with field.observer() as observer:
        observer.wait_writes_after(0, 30)
        once_more(field)
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert servers(field) == before
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])


def test_what_was_taken_over_is_the_clusters(field):
    """Sentinel's settings are the resource's, and what systemd had started is the agents' to start again."""
    if not field.is_managed:  # the scenario before was left out
        take_over(field)
    identity, old = field.sentinel_command("n1", "SENTINEL", "MYID"), field.wait_healthy()
    field.node("n1").run(inline_command(GUIDE, "pcs resource update sentinel down_after=1000"))
    field.wait(lambda: {field.sentinel_master(name)["down-after-milliseconds"] for name in USERS} == {"1000"}, 30,
               "every Sentinel has the new value")

    with field.observer() as observer:
        observer.wait_writes_after(0, 30)
        field.kill_redis(old)
        field.wait_promoted_elsewhere(old)
        observer.wait_writes_after(time.monotonic(), 30)
        field.signal("n1", "redis-sentinel")
        field.wait(lambda: field.sentinel_master("n1")["num-other-sentinels"] == "2" and
                   field.sentinel_command("n1", "SENTINEL", "MYID") == identity, 60,
                   "the agent has started the same Sentinel there, and the others know it")
        before = set(field.processes("n1", "haproxy"))
        field.signal("n1", "haproxy")
        field.wait(lambda: not before & {*field.processes("n1", "haproxy")} and field.accepts_write_via("n1"), 60,
                   "another HAProxy serves there, with both files and the variable")
        field.wait_healthy()
        observer.wait_writes_after(time.monotonic(), 60)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    for name, unit in ((old, "redis-server"), ("n1", "redis-sentinel")):
        assert field.node(name).run(["systemctl", "is-active", unit], check=False).stdout != "active\n"
        field.wait(lambda name=name, unit=unit: len(field.processes(name, unit)) == 1, 30, f"{unit} runs on {name}")
