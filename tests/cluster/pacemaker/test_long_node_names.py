# SPDX-License-Identifier: GPL-2.0-or-later
"""Node names may have 255 characters. These differ only in the last one."""

import pytest

from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster

PREFIX = "long" * 63 + "-"


@pytest.fixture
def long_named(pytestconfig):
    """The lab still calls the nodes n1 to n3."""
    with new_lab(pytestconfig, "long-names", token=TOKEN) as lab:
        for node in lab.nodes:
            node.cluster_stop()
            node.run(["sed", "-i", rf"s/ name: \(n[0-9]\)$/ name: {PREFIX}\1/", "/etc/corosync/corosync.conf"])
        for node in lab.nodes:
            node.cluster_start()
        lab.wait(
            lambda: lab.node("n1").run("crm_mon -1", check=False).stdout.partition("Online:")[2].count(PREFIX) == 3,
            90,
            "the renamed nodes are online",
        )
        cluster = ProfileCluster(lab, "fast")
        hosts = " ".join(PREFIX + name for name in cluster.names)
        cluster.pcs("stonith", "update", "fence-lab", f"pcmk_host_list={hosts}")
        yield cluster


def wait_ok(cluster, previous=None):
    """Returns the primary once all nodes report the same one, and no problem."""
    reports = []

    def find_primary():
        reports[:] = [report(cluster, name) for name in cluster.names]
        (state, primary), *others = {(each["state"], each.get("primary")) for each in reports}
        return state == "ok" and not others and primary != previous and primary

    try:
        return cluster.wait(find_primary, 120, "all nodes report OK", every=1)
    finally:
        print([[finding["text"] for finding in each["findings"]] for each in reports])


def test_status_switchover_and_failover(long_named):
    cluster, names = long_named, [PREFIX + name for name in long_named.names]
    first = wait_ok(cluster)
    assert sorted(node["name"] for node in report(cluster, "n1")["nodes"]) == names
    assert "node-not-checked" not in [finding["id"] for finding in report(cluster, "n1", "check")["findings"]]

    target = [name for name in names if name != first][-1]
    cluster.node("n1").run(["redis-ha", "switchover", target], timeout=120)
    assert wait_ok(cluster) == target
    assert target in cluster.node("n1").output("redis-ha history")

    cluster.kill_redis(target.removeprefix(PREFIX))
    cluster.wait(lambda: report(cluster, "n1").get("primary") not in (None, target), 60, "another node is primary")
    assert cluster.via_vip_retrying("SET", "key", "value") == "OK"
