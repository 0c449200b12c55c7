# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters whose settings let both sides of a cut take writes: that is said before it happens, and so is what it
cost after.

    client: writes to both          two_node in corosync.conf, no fencing
        |           |
        n1   -/-    n2 (n3)         -/-: cut
"""

import re
import time

import pytest

from .conftest import new_lab
from .test_layouts import Layout, write_confirmed

RISK = "without fencing: after a cut both(?: sides)? may take writes"
DROPPED = re.compile(r"writes were dropped: (\d+) bytes .* which (n\d) took from (.*) to (.*); the next")


def let_both_be_quorate(lab):
    """As in a cluster of two nodes that grew by hand."""
    for node in lab.nodes:
        node.run(["sed", "-i", "s/provider: corosync_votequorum/&\\n    two_node: 1/", "/etc/corosync/corosync.conf"])
        node.cluster_stop()
    for node in lab.nodes:
        node.cluster_start()
    lab.wait_online()


def warnings(lab):
    """The attribute of each node."""
    ask = ["attrd_updater", "--query", "--all", "--name", "redis-warning"]
    return re.findall(r'value="([^"]+)"', lab.nodes[0].run(ask, check=False).stdout)


def write_to(shape, name):
    """How many of fifty writes were acknowledged."""
    return [shape.query(name, "SET", f"{name}:{number}", "x" * 100) for number in range(50)].count("OK")


@pytest.mark.parametrize("nodes, policy, left", [(2, "stop", []), (3, "ignore", ["no-quorum-policy=ignore"])])
def test_both_sides_of_a_cut_take_writes_and_everybody_is_told(pytestconfig, nodes, policy, left):
    with new_lab(pytestconfig, "promises", nodes=nodes) as lab:
        if nodes > 2:
            let_both_be_quorate(lab)
        shape = Layout(lab, nodes)
        old = write_confirmed(lab, shape, "kept")
        first = lab.nodes[0]
        lab.wait(lambda: len(warnings(lab)) == nodes and all(re.search(RISK, told) for told in warnings(lab)), 60,
                 "each node warns of it")

        lab.node(old).cut()
        other = lab.wait(lambda: next((name for name in shape.servers if name != old
                                       and shape.query(name, "SET", "last", "written") == "OK"), None), 60,
                         "the other side takes writes too")
        began = time.time()
        assert write_to(shape, old) and write_to(shape, other)
        lab.heal()
        lab.wait_online()
        assert write_confirmed(lab, shape, "after") == other
        for node in lab.nodes:
            [told] = DROPPED.findall(node.output(["grep", "writes were dropped", "/run/redis-ha/redis/redis/watch.log"]))
            assert 50 * 100 < int(told[0]) < 50 * 200 and told[1] == old
            since, until = (time.mktime(time.strptime(f"{time.localtime(began).tm_year} {text}", "%Y %b %d %H:%M:%S"))
                            for text in told[2:])
            assert since <= began and since < until

        first.run(f"pcs stonith create fence fence_lab pcmk_host_list='{' '.join(shape.servers)}'")
        first.run(f"pcs property set stonith-enabled=true no-quorum-policy={policy}")
        lab.wait(lambda: [text.partition(":")[0] for text in warnings(lab)] == left * nodes, 90,
                 "the warning follows the cluster's settings")
