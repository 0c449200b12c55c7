# SPDX-License-Identifier: GPL-2.0-or-later
"""The safety rules use the quorum that corosync has in force, also where nodes do not have one vote
each. Corosync's other settings are covered by tests/unit/test_nodes.c.
"""

import re

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import Layout, join_quorum_device, write_confirmed

COROSYNC_CONF = "/etc/corosync/corosync.conf"
LMS_DEVICE = """provider: corosync_votequorum
    device {
        model: net
        net {
            host: n4
            algorithm: lms
            tls: off
        }
    }
"""


def use_lms_device(lab):
    """Turns n4 into a quorum device with two votes, so that any single node can be quorate."""
    *members, device = lab.nodes
    for node in lab.nodes:
        node.cluster_stop()
    device.popen(["sh", "-c", "mkdir -p /run/corosync-qnetd; exec corosync-qnetd -f -s off"])
    conf = re.sub(r" *node \{[^}]*nodeid: 4\n[^}]*\}\n", "", members[0].read(COROSYNC_CONF))
    for node in members:
        node.write(COROSYNC_CONF, conf.replace("provider: corosync_votequorum\n", LMS_DEVICE))
        node.cluster_start()
        join_quorum_device(node)
    lab.wait_online([node.name for node in members])


def test_two_of_three_nodes_wait_for_the_one_that_the_device_let_continue(pytestconfig):
    """With algorithm=lms, two nodes are not a majority: the third may have accepted writes on its own."""
    with new_lab(pytestconfig, "lms", nodes=4) as lab:
        use_lms_device(lab)
        layout = Layout(lab, 3, members=3)
        lab.nodes[0].run("pcs property set no-quorum-policy=freeze")  # The servers keep running without quorum.
        primary = write_confirmed(lab, layout, "first")
        survivor, other = (name for name in layout.servers if name != primary)
        for name in (other, primary):
            lab.node(name).cut()
        lab.wait(
            lambda: layout.query(survivor, "SET", "confirmed", "second") == "OK", 90, "the last node accepts writes"
        )
        lab.node(survivor).run(["redis-cli", "SAVE"])
        lab.node(survivor).power_off()
        # The device refuses its vote to a new partition as long as it considers the old one connected.
        lab.wait(
            lambda: "Node ID" not in lab.node("n4").output("corosync-qnetd-tool -l"),
            60,
            "the device has dropped all nodes",
        )
        lab.heal()

        def waits():
            return f"{survivor} may have newer data" in lab.node(primary).read(WATCH_LOG)

        lab.wait(lambda: layout.writable() or waits(), 45, "the two nodes have decided")
        assert layout.writable() is None

        lab.node(survivor).power_on()
        join_quorum_device(lab.node(survivor))
        assert layout.query(lab.wait(layout.writable, 90, "a server accepts writes"), "GET", "confirmed") == "second"


def test_a_change_of_expected_votes_reaches_the_running_watch(pytestconfig):
    with new_lab(pytestconfig, "expected") as lab:
        layout = Layout(lab, 3)
        primary = write_confirmed(lab, layout, "kept")
        node = lab.node(primary)
        node.run("corosync-quorumtool -e 5", check=False)  # Its exit code also indicates whether the node is quorate.
        lab.wait(
            lambda: "a quorum needs at least 3 of 3 nodes" in node.read(WATCH_LOG), 30, "redis-watch has the new quorum"
        )
        lab.wait(lambda: layout.writable() == primary, 30, "the same primary accepts writes")
