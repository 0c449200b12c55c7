# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes are added to and removed from Corosync's node list. Nodes without Redis do not count against the limit of
servers, and the Sentinels forget a node that was removed.

        n1                    n2                    n3, removed from the node list
        Sentinel <----------> Sentinel              (off)
           |  SENTINEL RESET, one after the other
        sentinel-feed         sentinel-feed
"""

import re
import time

import pytest

from cluster.helpers.example import FEED_LOG, SENTINEL_LOG, WATCH_LOG
from cluster.helpers.faults import logged_at
from cluster.helpers.sentinels import wait_attributes_match_sentinels

pytestmark = pytest.mark.profiles("standard")

SENTINEL_RESET = "Resetting Sentinel to drop the Sentinels of removed nodes"
CONF = "/etc/corosync/corosync.conf"
NODE_3 = re.compile(r"    node \{\n        name: n3\n.*?\}\n", re.S)
ABSENT = """    node {{
        name: v{0}
        nodeid: {0}
        ring0_addr: {1}{0}
        quorum_votes: 0
    }}
"""
STATE = """<node_state id="{0}" uname="v{0}" in_ccm="false" crmd="offline" join="down" expected="down">
<transient_attributes id="{0}"><instance_attributes id="status-{0}">
<nvpair id="status-{0}-redis-status" name="redis-status" value="replica"/>
</instance_attributes></transient_attributes></node_state>"""


def test_nodes_without_redis_do_not_count_against_the_server_limit(cluster, observed):
    """With more nodes than the maximum number of servers, writes continue and servers still start."""
    nodes = cluster.lab.nodes
    original, net = nodes[0].read(CONF), nodes[0].address.removesuffix("1")
    head, begin, rest = original.partition("nodelist {\n")
    added = "".join(ABSENT.format(number, net) for number in range(4, 41))
    try:
        for node in nodes:
            node.write(CONF, head + begin + added + rest)
        nodes[0].run(["corosync-cfgtool", "-R"])
        cluster.wait(
            lambda: all(cluster.log_lines(node.name, WATCH_LOG, "(40 nodes)") for node in nodes),
            60,
            "every redis-watch has read the new list",
        )
        observed.wait_writes_after(time.monotonic(), 30)
        cluster.wait_healthy()
        cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
        cluster.pcs("resource", "enable", "redis-clone")
        cluster.wait_healthy()
        assert not [f for f in cluster.failures() if f[1].startswith("redis_start")]
        observed.wait_writes_after(time.monotonic(), 30)
        assert_17th_server_is_refused(cluster, range(4, 18))
        observed.wait_writes_after(time.monotonic(), 30)
    finally:
        for node in nodes:
            node.write(CONF, original)
        nodes[0].run(["corosync-cfgtool", "-R"])


def assert_17th_server_is_refused(cluster, others):
    """Simulates running servers on the absent nodes with entries in the CIB. The real ones must be unaffected."""
    n1 = cluster.node("n1")
    cluster.move_primary_to("n1")
    cluster.pcs("resource", "ban", "redis-clone", "n3", "--wait=60")
    for number in others:
        n1.run(["cibadmin", "--modify", "--allow-create", "--scope", "status", "--xml-text", STATE.format(number)])
    cluster.pcs("resource", "clear", "redis-clone", "n3")
    cluster.wait(lambda: "set clone-max=16" in n1.output("crm_mon -1rf"), 60, "crm_mon shows the reason")
    assert cluster.promoted() == "n1"
    for number in others:
        n1.run(["cibadmin", "--delete", "--scope", "status", "--xml-text", f"<node_state id='{number}'/>"])
    cluster.cleanup()
    cluster.wait_healthy()


def test_sentinels_forget_a_node_that_was_removed_from_the_cluster(cluster):
    """If its Sentinel still counted, the loss of one more would leave the others without a majority."""
    if cluster.wait_healthy() == "n3":
        cluster.move_primary_to("n1")
    before = [line for node in cluster.lab.nodes for line in cluster.log_lines(node.name, FEED_LOG, SENTINEL_RESET)]
    n3, remaining = cluster.node("n3"), [cluster.node("n1"), cluster.node("n2")]
    n3.cluster_stop()
    original = remaining[0].read(CONF)
    try:
        for node in remaining:
            node.write(CONF, NODE_3.sub("", original))
        remaining[0].run(["corosync-cfgtool", "-R"])
        remaining[0].run(["crm_node", "--force", "--remove", "n3"])
        n3.power_off()
        cluster.wait(
            lambda: cluster.sentinel_master_field("num-other-sentinels") == {"n1": "1", "n2": "1"},
            180,
            "each Sentinel knows the other one only",
        )
        cluster.wait(
            lambda: cluster.sentinel_master_field("num-slaves") == {"n1": "1", "n2": "1"},
            60,
            "each Sentinel knows one replica",
        )
        resets = [line for node in remaining for line in cluster.log_lines(node.name, FEED_LOG, SENTINEL_RESET)]
        assert len(resets) == len(before) + 2
        for node in remaining:
            assert cluster.sentinel(node.name, "CKQUORUM", "mymaster").startswith("OK 2 usable")
            log = node.read(SENTINEL_LOG)
            assert "+try-failover" not in log.rpartition("+reset-master")[2]
            reset_at = logged_at(cluster.log_lines(node.name, FEED_LOG, SENTINEL_RESET)[-1])
            assert not [
                line
                for line in cluster.log_lines(node.name, FEED_LOG, "sentinel-status=no-quorum")
                if reset_at <= logged_at(line) < reset_at + 2
            ], "the reset must not cost the quorum"
        wait_attributes_match_sentinels(cluster)
    finally:
        for node in remaining:
            node.write(CONF, original)
        remaining[0].run(["corosync-cfgtool", "-R"])
        n3.power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    expected = dict.fromkeys(("n1", "n2", "n3"), "2")
    cluster.wait(
        lambda: cluster.sentinel_master_field("num-other-sentinels") == expected,
        60,
        "all Sentinels know one another again",
    )
