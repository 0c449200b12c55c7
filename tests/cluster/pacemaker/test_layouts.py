# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters of various sizes in which only some nodes run Redis, and the others provide quorum votes.

Fencing is disabled, so a node that loses power stays off.

        n1 --- n2 --- n3 --- n4 --- n5
       Redis  Redis   (vote   vote   vote)
"""

import re
import time

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.labs import new_lab
from cluster.helpers.layouts import Layout, join_quorum_device, write_confirmed


def longest_write_gap(layout, primary):
    """Writes for ten seconds, and returns the longest gap between successful writes."""
    now = last = time.monotonic()
    end, longest = now + 10, 0.0
    while now < end:
        if layout.query(primary, "SET", "last", "written") == "OK":
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
        now = time.monotonic()
    return max(longest, now - last)


@pytest.mark.parametrize("nodes, servers", [(5, 2), (7, 3)])
def test_failover_after_the_primary_loses_power(pytestconfig, report_figure, nodes, servers):
    with new_lab(pytestconfig, "layout", nodes=nodes) as lab:
        layout = Layout(lab, servers)
        primary = write_confirmed(lab, layout, "kept")
        start = time.monotonic()
        lab.node(primary).power_off()
        successor = lab.wait(layout.writable, 60, "another server accepts writes", every=0.02)
        report_figure(f"{nodes} nodes, Redis on {servers}: write downtime {time.monotonic() - start:.1f} s")
        assert successor != primary
        assert layout.query(successor, "GET", "confirmed") == "kept"


@pytest.mark.parametrize("standby", [False, True])
def test_primary_survives_without_replicas_and_fails_over_to_a_returned_one(pytestconfig, report_figure, standby):
    with new_lab(pytestconfig, "layout") as lab:
        layout = Layout(lab, 2, standby)
        primary = write_confirmed(lab, layout, "first")
        replica = next(name for name in layout.servers if name != primary)
        lab.node(replica).power_off()
        report_figure(f"loss of the only replica: write downtime {longest_write_gap(layout, primary):.1f} s")
        lab.node(replica).power_on()
        assert write_confirmed(lab, layout, "second") == primary
        lab.node(primary).power_off()
        assert lab.wait(layout.writable, 60, "the replica takes over") == replica
        assert layout.query(replica, "GET", "confirmed") == "second"


@pytest.mark.parametrize("servers", [2, 3])
def test_min_replicas_to_write_is_respected(pytestconfig, servers):
    with new_lab(pytestconfig, "layout") as lab:
        layout = Layout(lab, servers, more=f"min-replicas-to-write {servers - 1}\n")
        primary = write_confirmed(lab, layout, "first")
        replica = next(name for name in layout.servers if name != primary)
        lab.node(replica).power_off()
        status_query = f"attrd_updater --query --name redis-status --node {primary}"
        lab.wait(
            lambda: not layout.writable() and 'value="paused"' in lab.node(primary).output(status_query),
            30,
            "the primary rejects writes and has the status paused",
        )


def test_single_server_recovers_its_data_after_a_power_loss(pytestconfig, report_figure):
    with new_lab(pytestconfig, "layout", nodes=3) as lab:
        layout = Layout(lab, 1)
        lab.wait(layout.writable, 60, "the server accepts writes")
        layout.query("n1", "SET", "kept", "here")
        assert layout.query("n1", "SAVE") == "OK"
        lab.node("n1").power_off()
        lab.wait(lambda: lab.online("n2") == ["n2", "n3"], 30, "n1 has left the cluster")
        start = time.monotonic()
        lab.node("n1").power_on()
        lab.wait(layout.writable, 60, "the server accepts writes again")
        report_figure(f"3 nodes, Redis on 1: writes resumed {time.monotonic() - start:.1f} s after power-on")
        assert layout.query("n1", "GET", "kept") == "here"


QUORUM_DEVICE = """provider: corosync_votequorum
    device {
        model: net
        votes: 1
        net {
            host: n3
            algorithm: ffsplit
            tls: off
        }
    }
"""


def set_up_quorum_device(lab):
    """Removes n3 from the cluster, and runs corosync-qnetd there as the quorum device of n1 and n2."""
    device, members = lab.nodes[2], lab.nodes[:2]
    for node in lab.nodes:
        node.cluster_stop()
    device.popen(["sh", "-c", "mkdir -p /run/corosync-qnetd; exec corosync-qnetd -f -s off"])
    conf = re.sub(r" *node \{[^}]*nodeid: 3\n[^}]*\}\n", "", members[0].read("/etc/corosync/corosync.conf"))
    for node in members:
        node.write("/etc/corosync/corosync.conf", conf.replace("provider: corosync_votequorum\n", QUORUM_DEVICE))
        node.cluster_start()
        join_quorum_device(node)
    lab.wait_online([node.name for node in members])


def test_two_nodes_with_a_quorum_device(pytestconfig, report_figure):
    """Each node is lost in turn, and the other one keeps quorum with the device's vote."""
    with new_lab(pytestconfig, "device") as lab:
        set_up_quorum_device(lab)
        layout = Layout(lab, 2, members=2)
        for value in ("first", "second"):
            primary = write_confirmed(lab, layout, value)
            start = time.monotonic()
            lab.node(primary).power_off()
            successor = lab.wait(layout.writable, 60, "the other node accepts writes", every=0.02)
            report_figure(f"two nodes and a quorum device: write downtime {time.monotonic() - start:.1f} s")
            assert successor != primary
            assert layout.query(successor, "GET", "confirmed") == value
            lab.node(primary).power_on()
            join_quorum_device(lab.node(primary))


def test_previous_primary_waits_for_the_node_that_had_the_device_vote(pytestconfig):
    """The other node may have accepted writes during the partition, so its data may be newer."""
    with new_lab(pytestconfig, "device") as lab:
        set_up_quorum_device(lab)
        layout = Layout(lab, 2, members=2)
        # With this policy the partitioned server keeps running, and keeps its data in memory.
        lab.nodes[0].run("pcs property set no-quorum-policy=freeze")
        previous = write_confirmed(lab, layout, "first")
        other = next(name for name in layout.servers if name != previous)
        lab.node(previous).cut()
        lab.wait(lambda: layout.query(other, "SET", "confirmed", "second") == "OK", 60, f"{other} accepts writes")
        lab.node(other).run(["redis-cli", "SAVE"])
        lab.node(other).power_off()
        lab.heal()
        lab.wait(
            lambda: f"{other} may have newer data" in lab.node(previous).read(WATCH_LOG),
            60,
            "the previous primary is waiting",
        )
        assert layout.writable() is None
        lab.node(other).power_on()
        join_quorum_device(lab.node(other))
        successor = lab.wait(layout.writable, 60, "a server accepts writes")
        assert layout.query(successor, "GET", "confirmed") == "second"
