# SPDX-License-Identifier: GPL-2.0-or-later
"""Two promotable Redis resources, on ports 6379 and 6390, share the same nodes.

Each resource has its own redis-watch on every node. Both primaries start on the same node.
"""

import json
import re
from collections import Counter

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.heartbeats import port_closed
from cluster.helpers.labs import new_lab
from cluster.helpers.sentinels import as_agent
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.setup_steps import extend_setup
from documents import commands

PORT = 6390
CONFIG = "/etc/redis/sentinel.conf"
SAVED_CONFIG = "/var/lib/redis-ha/sentinel/sentinel/data/sentinel.conf"
WATCH_LOG = "/run/redis-ha/redis/{}/watch.log"


@pytest.fixture(scope="module")
def cluster(pytestconfig):
    """The nodes never forget the second resource, so these tests have their own lab."""
    with new_lab(pytestconfig, "shared-nodes", token=TOKEN) as lab:
        cluster = ProfileCluster(lab, "standard")
        cluster.wait_healthy()
        cluster.settle()
        extend_setup(lab, *commands("docs/setup.md", "Add a second Redis instance"))
        cluster.pcs("resource", "delete", "sentinel-2-clone")  # These tests configure the Sentinels themselves.
        yield cluster
        cluster.pcs("resource", "delete", "second-clone")
        cluster.wait(lambda: len(cluster.processes("n1", "redis-watch")) == 1, 60, "the second resource has stopped")


@pytest.fixture
def primary_node(cluster):
    """Yields the node that has both primaries."""
    primary = cluster.wait_healthy()
    cluster.wait(
        lambda: sorted(cluster.attributes("second-status").values()) == ["primary", "replica", "replica"],
        60,
        "the second resource has a primary and two replicas",
    )
    if cluster.roles("second-clone")[primary] != "Promoted":
        cluster.pcs("resource", "move", "second-clone", primary, "--promoted")
    cluster.wait(
        lambda: cluster.roles("second-clone").get(primary) == "Promoted", 60, f"both primaries are on {primary}"
    )
    cluster.wait(lambda: cluster.node("n1").run("redis-ha"), 60, "both resources are OK")
    yield primary
    cluster.wait_healthy()


def cpg_requests(cluster, node):
    """Returns the number of CPG requests that Corosync has counted for each redis-watch of a node, by PID."""
    counts = Counter()
    for pid, number in re.findall(
        r"service2\.(\d+)\.\S+\.requests \(u64\) = (\d+)",
        cluster.node(node).output(["corosync-cmapctl", "-m", "stats"]),
    ):
        counts[int(pid)] += int(number)
    return {pid: counts[pid] for pid in cluster.processes(node, "redis-watch")}


def count_lease_expiries(cluster, node, name):
    log = cluster.node(node).output(["cat", WATCH_LOG.format(name)])
    return len(re.findall(r"reasons to pause writes: .*no lease", log))


def busiest_sender(cluster, node):
    """Waits until one redis-watch has sent 30 messages, which is 3 s of lease renewals.

    Returns its PID, and the number of messages that the others have sent in that time.
    """
    before = cpg_requests(cluster, node)

    def sent():
        now = {pid: number - before.get(pid, number) for pid, number in cpg_requests(cluster, node).items()}
        sender = max(now, key=now.get)
        return now[sender] >= 30 and (sender, sum(now.values()) - now[sender])

    return cluster.wait(sent, 30, "one redis-watch renews the lease")


def wait_sole_sender(cluster, node):
    """Waits until the messages about the last change have subsided, and returns the PID that renews the lease."""

    def sole_sender():
        sender, others = busiest_sender(cluster, node)
        return others < 10 and sender

    return cluster.wait(sole_sender, 60, "only one redis-watch renews the lease")


def lease_survives_crash(cluster, node):
    """Kills the redis-watch that renews the lease. Returns whether the other one has kept its lease throughout."""
    sender = wait_sole_sender(cluster, node)
    name = {
        pid: cluster.node(node).output(["cat", f"/proc/{pid}/cmdline"]).split("\0")[1]
        for pid in cluster.processes(node, "redis-watch")
    }
    [other] = set(name.values()) - {name[sender]}
    before = count_lease_expiries(cluster, node, other)
    cluster.node(node).run(["kill", "-KILL", str(sender)])
    cluster.wait(lambda: len(cluster.processes(node, "redis-watch")) == 2, 30, "redis-watch was restarted")
    return count_lease_expiries(cluster, node, other) == before


@pytest.mark.release
def test_one_redis_watch_per_node_renews_the_lease_for_all(cluster, primary_node):
    """Ticks are frequent, and shared, only while the leases depend on them, so the heartbeats are dropped."""
    with port_closed(cluster, [primary_node], ports=(REDIS, PORT)):
        assert lease_survives_crash(cluster, primary_node)
        wait_sole_sender(cluster, primary_node)
    assert cluster.wait_healthy() == primary_node
    assert cluster.roles("second-clone")[primary_node] == "Promoted"


def test_second_resource_cannot_use_the_data_directory_of_the_first(cluster, primary_node):
    """`dir` was not changed in a copied redis.conf, and both resources start at the same time."""
    cluster.via_vip_retrying("SET", "mine", "kept")
    share_dir = "sed -i 's,^dir .*,dir /var/lib/redis,' /etc/redis/second.conf"
    separate_dir = "sed -i 's,^dir .*,dir /var/lib/redis-second,' /etc/redis/second.conf"
    cluster.pcs("resource", "disable", "second-clone", "redis-clone", "--wait=60")
    try:
        for node in cluster.lab.nodes:
            node.run(share_dir)
        cluster.pcs("resource", "enable", "second-clone", "redis-clone")
        cluster.wait(
            lambda: "resource redis also uses `dir /var/lib/redis`"
            in cluster.node("n1").output("crm_mon -1rf --exclude=none; true"),
            60,
            "the conflict is reported",
        )
        cluster.wait_healthy()
        assert cluster.via_vip_retrying("GET", "mine") == "kept"
    finally:
        for node in cluster.lab.nodes:
            node.run(separate_dir)
        cluster.cleanup()
    cluster.wait(lambda: "Promoted" in cluster.roles("second-clone").values(), 60, "the second resource runs again")


def test_status_reports_each_resource(cluster, primary_node):
    def redis_ha(*args):
        return cluster.node("n1").output(["redis-ha", *args])

    primaries = {each["resource"]: each["primary"] for each in json.loads(redis_ha("--json"))["resources"]}
    assert primaries == {"redis": primary_node, "second": primary_node}
    headlines = [line.split()[:2] for line in redis_ha().splitlines() if line.startswith("OK")]
    assert sorted(headlines) == [["OK", "redis:"], ["OK", "second:"]]
    assert json.loads(redis_ha("--json", "--resource", "second"))["resource"] == "second"
    result = cluster.node("n1").run(["redis-ha", "history"], check=False)
    assert result.returncode == 1 and "Select one with --resource ID" in result.stderr


def test_new_sentinel_must_name_its_redis_resource(cluster, primary_node):
    """The existing Sentinel keeps monitoring the resource that was the only one when it was created."""
    cluster.pcs("resource", "create", "another", "ocf:redis-ha:sentinel", "port=26390")
    try:
        cluster.wait(
            lambda: "redis: not set; expected the ID" in cluster.node("n1").output(["crm_mon", "-1"]),
            60,
            "the missing parameter is reported",
        )
    finally:
        cluster.pcs("resource", "delete", "another")
    cluster.pcs("resource", "restart", "sentinel-clone")
    cluster.wait_sentinels_report(primary_node)


def test_setup_adds_a_sentinel_for_the_second_resource(cluster, primary_node):
    extend_setup(cluster.lab, f"redis-ha setup --second second:{PORT} --sentinel >more.sh")
    try:
        query = ["redis-cli", "-p", "26390", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"]
        cluster.wait(
            lambda: cluster.node("n1").output(query).split() == [cluster.host_of(primary_node), str(PORT)],
            60,
            "the new Sentinel announces the second primary",
        )
    finally:
        cluster.pcs("resource", "delete", "sentinel-2-clone")


def test_one_sentinel_per_node_tracks_both_primaries(cluster, primary_node):
    """The file in its parameter `config` makes Sentinel monitor the second primary too, but not reconfigure it."""
    other = next(name for name in cluster.replicas() if name != primary_node)

    def announced():
        return {
            tuple(cluster.sentinel(node.name, "GET-MASTER-ADDR-BY-NAME", "second").splitlines())
            for node in cluster.lab.nodes
        }

    def renamed(name):
        return set(re.findall(r"rename-command second (SLAVEOF|CONFIG) ", cluster.node(name).read(SAVED_CONFIG)))

    for node in cluster.lab.nodes:
        node.write(
            CONFIG,
            f"sentinel monitor second {cluster.host_of(primary_node)} {PORT} 2\n"
            f"sentinel auth-pass second {cluster.example.password}\n",
            0o640,
            "root:redis",
        )
    cluster.pcs("resource", "update", "sentinel", f"config={CONFIG}")
    try:
        for node in cluster.lab.nodes:
            cluster.wait(
                lambda node=node: cluster.sentinel(node.name, "CKQUORUM", "second").startswith("OK 3 usable"),
                60,
                f"the Sentinel of {node.name} has found its peers through the second resource",
            )
        cluster.pcs("resource", "move", "second-clone", other, "--promoted")
        cluster.wait(
            lambda: announced() == {(cluster.host_of(other), str(PORT))},
            60,
            "every Sentinel announces the new primary of the second resource",
        )
        cluster.wait_sentinels_report(primary_node)
        assert all(renamed(name) == {"SLAVEOF", "CONFIG"} for name in cluster.names)
        # A Sentinel that has the newest epoch from its peers needs the names too.
        as_agent(cluster, other, "SENTINEL", "SET", "second", "rename-command", "SLAVEOF", "SLAVEOF")
        assert renamed(other) == {"CONFIG"}
        cluster.signal(other, "sentinel-feed")
        cluster.wait(lambda: renamed(other) == {"SLAVEOF", "CONFIG"}, 60, "a new sentinel-feed has set the names")
        cluster.cleanup()
    finally:
        cluster.pcs("resource", "update", "sentinel", "config=")
