# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters whose settings allow split-brain. Every node warns of the risk beforehand, and logs the loss afterwards.

client: writes to both          two_node in corosync.conf, no fencing
    |           |
    n1   -/-    n2 (n3)         -/-: network partition
"""

import re
import time

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import Layout, write_confirmed

RISK = "without fencing: both sides of a network partition may accept writes"
UNTIL_COLON = re.compile(r"(?:\[.*?\] )?([^:]*)")  # This skips the finding's ID.
LOSS = re.compile(r"writes were lost: (\d+) bytes .* which (n\d) accepted from (.*) to (.*); the next")


def enable_two_node(lab):
    """Sets two_node, as if it had been left behind when a third node was added by hand."""
    for node in lab.nodes:
        node.run(["sed", "-i", "s/provider: corosync_votequorum/&\\n    two_node: 1/", "/etc/corosync/corosync.conf"])
        node.cluster_stop()
    for node in lab.nodes:
        node.cluster_start()
    lab.wait_online()


def warnings(lab):
    """Returns the values of redis-warning that are not empty."""
    query = ["attrd_updater", "--query", "--all", "--name", "redis-warning"]
    return re.findall(r'value="([^"]+)"', lab.nodes[0].run(query, check=False).stdout)


def write_to(layout, name):
    """Sends fifty writes, and returns how many were acknowledged."""
    return [layout.query(name, "SET", f"{name}:{number}", "x" * 100) for number in range(50)].count("OK")


@pytest.mark.parametrize("nodes, policy, remaining", [(2, "stop", []), (3, "ignore", ["no-quorum-policy=ignore"])])
def test_split_brain_is_predicted_and_its_loss_is_logged(pytestconfig, nodes, policy, remaining):
    with new_lab(pytestconfig, "split", nodes=nodes) as lab:
        if nodes > 2:
            enable_two_node(lab)
        layout = Layout(lab, nodes)
        old = write_confirmed(lab, layout, "kept")
        first = lab.nodes[0]
        lab.wait(
            lambda: len(warnings(lab)) == nodes and all(RISK in text for text in warnings(lab)),
            60,
            "each node warns of split-brain",
        )

        lab.node(old).cut()
        other = lab.wait(
            lambda: next(
                (
                    name
                    for name in layout.servers
                    if name != old and layout.query(name, "SET", "last", "written") == "OK"
                ),
                None,
            ),
            60,
            "the other side accepts writes too",
        )
        began = time.time()
        assert write_to(layout, old) and write_to(layout, other)
        lab.heal()
        lab.wait_online()
        assert write_confirmed(lab, layout, "after") == other
        for node in lab.nodes:
            [(size, writer, *period)] = LOSS.findall(node.read(WATCH_LOG))
            assert 50 * 100 < int(size) < 50 * 200 and writer == old
            since, until = (
                time.mktime(time.strptime(f"{time.localtime(began).tm_year} {text}", "%Y %b %d %H:%M:%S"))
                for text in period
            )
            assert since <= began and since < until

        first.run(f"pcs stonith create fence fence_lab pcmk_host_list='{' '.join(layout.servers)}'")
        first.run(f"pcs property set stonith-enabled=true no-quorum-policy={policy}")
        lab.wait(
            lambda: [UNTIL_COLON.match(text)[1] for text in warnings(lab)] == remaining * nodes,
            90,
            "the warning reflects the new settings",
        )
