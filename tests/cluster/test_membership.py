# SPDX-License-Identifier: GPL-2.0-or-later
"""corosync's list of nodes grows and shrinks: nodes that only vote cost nothing, and Sentinels forget a node that
was taken out of the cluster.

        n1                    n2                    n3, taken out of corosync's list
        Sentinel <----------> Sentinel              (off)
           |  SENTINEL RESET, one after the other
        sentinel-feed         sentinel-feed
"""

import re
import time

from cluster.example import FEED_LOG, SENTINEL_LOG, WATCH_LOG
from cluster.test_sentinel_attributes import wait_attributes_match_sentinels
from cluster.test_soak import logged_at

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


def test_nodes_without_redis_cost_nothing(cluster, observed):
    """More of them than servers can take part: writes go on, and a server starts as before."""
    nodes = cluster.lab.nodes
    whole, net = nodes[0].read(CONF), nodes[0].address.removesuffix("1")
    head, begin, rest = whole.partition("nodelist {\n")
    more = "".join(ABSENT.format(number, net) for number in range(4, 41))
    try:
        for node in nodes:
            node.write(CONF, head + begin + more + rest)
        nodes[0].run(["corosync-cfgtool", "-R"])
        cluster.wait(lambda: all(cluster.log_lines(node.name, WATCH_LOG, "other nodes, 40 now") for node in nodes), 60,
                     "every redis-watch has read the new list")
        observed.wait_writes_after(time.monotonic(), 30)
        cluster.wait_healthy()
        cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
        cluster.pcs("resource", "enable", "redis-clone")
        cluster.wait_healthy()
        assert not [f for f in cluster.failures() if f[1].startswith("redis_start")]
        observed.wait_writes_after(time.monotonic(), 30)
        refuses_one_more(cluster, range(4, 18))
        observed.wait_writes_after(time.monotonic(), 30)
    finally:
        for node in nodes:
            node.write(CONF, whole)
        nodes[0].run(["corosync-cfgtool", "-R"])


def refuses_one_more(cluster, others):
    """A seventeenth server does not start, and the others go on. Their states in the CIB stand for those that are not there."""
    n1 = cluster.node("n1")
    cluster.move_primary_to("n1")
    cluster.pcs("resource", "ban", "redis-clone", "n3", "--wait=60")
    for number in others:
        n1.run(["cibadmin", "--modify", "--allow-create", "--scope", "status", "--xml-text", STATE.format(number)])
    cluster.pcs("resource", "clear", "redis-clone", "n3")
    cluster.wait(lambda: "set clone-max=16" in n1.output("crm_mon -1rf"), 60, "crm_mon says why")
    assert cluster.promoted() == "n1"
    for number in others:
        n1.run(["cibadmin", "--delete", "--scope", "status", "--xml-text", f"<node_state id='{number}'/>"])
    cluster.cleanup()
    cluster.wait_healthy()


def test_sentinels_forget_a_node_that_was_taken_out_of_the_cluster(cluster):
    """With its vote the majority would be out of reach as soon as one more is down."""
    if cluster.wait_healthy() == "n3":
        cluster.move_primary_to("n1")
    before = [line for node in cluster.lab.nodes for line in cluster.log_lines(node.name, FEED_LOG, "Sentinel forgets")]
    n3, left = cluster.node("n3"), [cluster.node("n1"), cluster.node("n2")]
    n3.cluster_stop()
    whole = left[0].read(CONF)
    try:
        for node in left:
            node.write(CONF, NODE_3.sub("", whole))
        left[0].run(["corosync-cfgtool", "-R"])
        left[0].run(["crm_node", "--force", "--remove", "n3"])
        n3.power_off()
        cluster.wait(lambda: cluster.sentinel_master_field("num-other-sentinels") == {"n1": "1", "n2": "1"}, 180,
                     "each Sentinel knows the other one only")
        cluster.wait(lambda: cluster.sentinel_master_field("num-slaves") == {"n1": "1", "n2": "1"}, 60, "and one replica")
        told = [line for node in left for line in cluster.log_lines(node.name, FEED_LOG, "Sentinel forgets")]
        assert len(told) == len(before) + 2
        for node in left:
            assert cluster.sentinel(node.name, "CKQUORUM", "mymaster").startswith("OK 2 usable")
            log = node.read(SENTINEL_LOG)
            assert "+try-failover" not in log.rpartition("+reset-master")[2]
            forgot = logged_at(cluster.log_lines(node.name, FEED_LOG, "Sentinel forgets")[-1])
            assert not [line for line in cluster.log_lines(node.name, FEED_LOG, "sentinel-status=no-quorum")
                        if forgot <= logged_at(line) < forgot + 2], "it was told of the others in the same breath"
        wait_attributes_match_sentinels(cluster)
    finally:
        for node in left:
            node.write(CONF, whole)
        left[0].run(["corosync-cfgtool", "-R"])
        n3.power_on()
    cluster.lab.wait_online()
    cluster.wait_healthy()
    cluster.wait(lambda: cluster.sentinel_master_field("num-other-sentinels") == dict.fromkeys(("n1", "n2", "n3"), "2"), 60,
                 "all know one another again")
