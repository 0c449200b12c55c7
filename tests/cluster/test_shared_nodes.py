# SPDX-License-Identifier: GPL-2.0-or-later
"""Two promotable Redis on the same nodes, both led from one of them.

        n1 Redis 6379, Redis 6390   n2 ...   n3 ...
           redis-watch of each
        +-- corosync, Pacemaker on each --+
"""

import json
import re
from collections import Counter

import pytest

from documents import commands

from .setup_steps import SETUP_DIR, extend_setup

PORT = 6390
CONFIG = "/etc/redis/sentinel.conf"
WATCH_LOG = "/run/redis-ha/redis/{}/watch.log"


@pytest.fixture
def second(cluster):
    """Another clone, made as docs/how-to/setup.md says, and promoted where the first is; the node's name."""
    (command,) = commands("docs/how-to/setup.md", "Add a second Redis instance")
    primary = cluster.wait_healthy()
    cluster.node("n1").run(["mkdir", "-p", SETUP_DIR])
    extend_setup(cluster.lab, command)
    try:
        cluster.wait(lambda: sorted(cluster.attributes("second-status").values()) == ["primary", "replica", "replica"], 60,
                     "the second has a primary and linked replicas")
        if cluster.roles("second-clone")[primary] != "Promoted":
            cluster.pcs("resource", "move", "second-clone", primary, "--promoted")
        cluster.wait(lambda: cluster.roles("second-clone").get(primary) == "Promoted", 60, f"both lead on {primary}")
        yield primary
    finally:
        cluster.pcs("resource", "delete", "second-clone")
        cluster.wait(lambda: len(cluster.processes(primary, "redis-watch")) == 1, 60, "the second is gone")


def requests(cluster, node):
    """How many requests to its group service corosync has counted of each redis-watch of that node."""
    counted = Counter()
    for pid, number in re.findall(r"service2\.(\d+)\.\S+\.requests \(u64\) = (\d+)",
                                  cluster.node(node).output(["corosync-cmapctl", "-m", "stats"])):
        counted[int(pid)] += int(number)
    return {pid: counted[pid] for pid in cluster.processes(node, "redis-watch")}


def pauses(cluster, node, name):
    log = cluster.node(node).output(["cat", WATCH_LOG.format(name)])
    return len(re.findall(r"reasons to pause writes: .*no lease", log))


def busiest(cluster, node):
    """(a watch that has sent 30 messages since now, messages of the others meanwhile): 3 s of ticks."""
    before = requests(cluster, node)

    def sent():
        now = {pid: number - before.get(pid, number) for pid, number in requests(cluster, node).items()}
        ticker = max(now, key=now.get)
        return now[ticker] >= 30 and (ticker, sum(now.values()) - now[ticker])

    return cluster.wait(sent, 30, "somebody ticks")


def only_ticker(cluster, node):
    """The one watch that ticks, when what a change has everybody say is said."""
    def alone():
        ticker, others = busiest(cluster, node)
        return others < 10 and ticker

    return cluster.wait(alone, 60, "one watch ticks, and no other")


def keeps_its_lease(cluster, node):
    """Whether the other watch has one all the time while the one that ticks is killed and comes back."""
    ticker = only_ticker(cluster, node)
    name = {pid: cluster.node(node).output(["cat", f"/proc/{pid}/cmdline"]).split("\0")[1]
            for pid in cluster.processes(node, "redis-watch")}
    [other] = set(name.values()) - {name[ticker]}
    before = pauses(cluster, node, other)
    cluster.node(node).run(["kill", "-KILL", str(ticker)])
    cluster.wait(lambda: len(cluster.processes(node, "redis-watch")) == 2, 30, "the killed watch is back")
    return pauses(cluster, node, other) == before


def test_one_of_a_nodes_watches_ticks_for_all(cluster, second):
    """A machine that stands still for half a second takes the lease as well, but not each time."""
    assert any(keeps_its_lease(cluster, second) for _ in range(3))
    only_ticker(cluster, second)
    assert cluster.wait_healthy() == second
    assert cluster.roles("second-clone")[second] == "Promoted"


def test_a_copied_redis_conf_takes_no_data_from_the_first(cluster, second):
    """Somebody forgot the line `dir`; and both are stopped, and started at once."""
    cluster.via_vip_retrying("SET", "mine", "kept")
    wrong = "sed -i 's,^dir .*,dir /var/lib/redis,' /etc/redis/second.conf"
    right = "sed -i 's,^dir .*,dir /var/lib/redis-second,' /etc/redis/second.conf"
    cluster.pcs("resource", "disable", "second-clone", "redis-clone", "--wait=60")
    try:
        for node in cluster.lab.nodes:
            node.run(wrong)
        cluster.pcs("resource", "enable", "second-clone", "redis-clone")
        cluster.wait(lambda: all("resource redis has the same `dir /var/lib/redis`" in
                                 node.output("crm_mon -1rf --exclude=none; true") for node in cluster.lab.nodes[:1]), 60,
                     "the second says whose data these are")
        cluster.wait_healthy()
        assert cluster.via_vip_retrying("GET", "mine") == "kept"
    finally:
        for node in cluster.lab.nodes:
            node.run(right)
        cluster.cleanup()
    cluster.wait(lambda: "Promoted" in cluster.roles("second-clone").values(), 60, "the second is back")


def test_redis_ha_tells_of_each(cluster, second):
    def asked(*words):
        return cluster.node("n1").output(["redis-ha", *words])
    primaries = {each["resource"]: each["primary"] for each in json.loads(asked("--json"))["resources"]}
    assert primaries == {"redis": second, "second": second}
    assert sorted(line.split()[:2] for line in asked().splitlines() if line.startswith("OK")) == [["OK", "redis:"], ["OK", "second:"]]
    assert json.loads(asked("--json", "--resource", "second"))["resource"] == "second"
    refused = cluster.node("n1").run(["redis-ha", "history"], check=False)
    assert refused.returncode == 1 and "Add --resource ID" in refused.stderr


def test_a_sentinel_added_to_two_redis_wants_to_know_which(cluster, second):
    """The one that was there before goes on with the only one of that time."""
    cluster.pcs("resource", "create", "another", "ocf:redis-ha:sentinel", "port=26390")
    try:
        cluster.wait(lambda: "redis: not given; expected the id" in cluster.node("n1").output(["crm_mon", "-1"]), 60, "it says so")
    finally:
        cluster.pcs("resource", "delete", "another")
    cluster.pcs("resource", "restart", "sentinel-clone")
    cluster.wait_sentinels_report(second)


def test_setup_gives_the_second_a_sentinel_of_its_own(cluster, second):
    extend_setup(cluster.lab, f"redis-ha setup --second second:{PORT} --sentinel >more.sh")
    try:
        address = ["redis-cli", "-p", "26390", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"]
        cluster.wait(lambda: cluster.node("n1").output(address).split() == [cluster.host_of(second), str(PORT)], 60,
                     "it names the second's primary")
    finally:
        cluster.pcs("resource", "delete", "sentinel-2-clone")


def test_one_sentinel_a_node_is_told_of_the_moves_of_both(cluster, second):
    """As Sentinel is meant to be used: its `config` has it watch the second primary too."""
    other = next(name for name in cluster.replicas() if name != second)

    def said():
        return {tuple(cluster.sentinel(node.name, "GET-MASTER-ADDR-BY-NAME", "second").splitlines()) for node in cluster.lab.nodes}
    for node in cluster.lab.nodes:
        node.write(CONFIG, f"sentinel monitor second {cluster.host_of(second)} {PORT} 2\n"
                           f"sentinel auth-pass second {cluster.example.password}\n", 0o640, "root:redis")
    cluster.pcs("resource", "update", "sentinel", f"config={CONFIG}")
    try:
        for node in cluster.lab.nodes:
            cluster.wait(lambda node=node: cluster.sentinel(node.name, "CKQUORUM", "second").startswith("OK 3 usable"), 60,
                         f"{node.name}'s Sentinel is let in by the second, and finds the others there")
        cluster.pcs("resource", "move", "second-clone", other, "--promoted")
        cluster.wait(lambda: said() == {(cluster.host_of(other), str(PORT))}, 60, "each Sentinel names the second's new primary")
        cluster.wait_sentinels_report(second)
    finally:
        cluster.pcs("resource", "update", "sentinel", "config=")
