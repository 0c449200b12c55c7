# SPDX-License-Identifier: GPL-2.0-or-later
"""Redis on some nodes of a cluster of any size. The others only vote. A node that loses its power stays off.

        n1 --- n2 --- n3 --- n4 --- n5
       Redis  Redis   (vote   vote   vote)
"""

import re
import time

import pytest

from lab import LabError

from .conftest import new_lab

PORT = "6379"
CONF = f"bind * -::*\nprotected-mode no\nport {PORT}\ndir /var/lib/redis\nsave 3600 1\n"


class Layout:
    """A cluster with Redis on its first `servers` nodes, without fencing; `members` are the nodes that it has. Redis.conf
    has `more`, and on the nodes in `own` that."""

    def __init__(self, lab, servers, standby=False, more="", members=None, own=()):
        self.lab = lab
        self.servers = [node.name for node in lab.nodes[:servers]]
        for node in lab.nodes[:servers]:
            node.write("/etc/redis/redis.conf", CONF + more + dict(own).get(node.name, ""), 0o640, "root:redis")
        first = lab.nodes[0]
        first.run("pcs property set stonith-enabled=false")
        first.run("pcs resource create redis ocf:redis-ha:redis config=/etc/redis/redis.conf"
                  " op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted"
                  f" promotable clone-max={servers} --disabled")
        for node in lab.nodes[servers:members]:
            first.run(f"pcs node standby {node.name}" if standby else
                      f"pcs constraint location redis-clone avoids {node.name}=INFINITY")
        first.run("pcs resource enable redis")

    def query(self, name, *words):
        """The answer of a node's server; None if there is none, or an error."""
        try:
            said = self.lab.client.output(["timeout", "0.5", "redis-cli", "-e", "-h", self.lab.node(name).address,
                                           "-p", PORT, *words], timeout=10)
        except LabError:
            return None
        return said

    def writable(self):
        """Who takes writes."""
        return next((name for name in self.servers if self.query(name, "SET", "last", "written") == "OK"), None)

    def linked(self, primary):
        return (self.query(primary, "INFO", "replication") or "").count("state=online")


def write_confirmed(lab, shape, value):
    """The primary, when every server has the value."""
    primary = lab.wait(shape.writable, 60, "somebody takes writes")
    lab.wait(lambda: shape.linked(primary) == len(shape.servers) - 1, 60, "all replicas are linked")
    shape.query(primary, "SET", "confirmed", value)
    lab.wait(lambda: all(shape.query(name, "GET", "confirmed") == value for name in shape.servers), 30, "all have it")
    return primary


def refused_for(shape, primary):
    """The longest time without a write in the next ten seconds."""
    now = last = time.monotonic()
    end, longest = now + 10, 0.0
    while now < end:
        if shape.query(primary, "SET", "last", "alone") == "OK":
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
        now = time.monotonic()
    return max(longest, now - last)


@pytest.mark.parametrize("nodes, servers", [(3, 2), (5, 2), (5, 3), (7, 3)])
def test_the_others_go_on(pytestconfig, report_figure, nodes, servers):
    with new_lab(pytestconfig, "shape", nodes=nodes) as lab:
        shape = Layout(lab, servers)
        primary = write_confirmed(lab, shape, "kept")
        began = time.monotonic()
        lab.node(primary).power_off()
        heir = lab.wait(shape.writable, 60, "another one takes writes", every=0.02)
        report_figure(f"{nodes} nodes, Redis on {servers}: writes were back {time.monotonic() - began:.1f} s after the power-off")
        assert heir != primary
        assert shape.query(heir, "GET", "confirmed") == "kept"


@pytest.mark.parametrize("standby", [False, True])
def test_a_lone_primary_goes_on_and_is_replaced_by_who_came_back(pytestconfig, report_figure, standby):
    with new_lab(pytestconfig, "shape") as lab:
        shape = Layout(lab, 2, standby)
        primary = write_confirmed(lab, shape, "first")
        replica = next(name for name in shape.servers if name != primary)
        lab.node(replica).power_off()
        report_figure(f"the only replica's node without power: the primary took no writes for {refused_for(shape, primary):.1f} s")
        lab.node(replica).power_on()
        assert write_confirmed(lab, shape, "second") == primary
        lab.node(primary).power_off()
        assert lab.wait(shape.writable, 60, "the replica takes over") == replica
        assert shape.query(replica, "GET", "confirmed") == "second"


@pytest.mark.parametrize("servers", [2, 3])
def test_a_primary_refuses_writes_where_the_user_wants_more_replicas(pytestconfig, servers):
    with new_lab(pytestconfig, "shape") as lab:
        shape = Layout(lab, servers, more=f"min-replicas-to-write {servers - 1}\n")
        primary = write_confirmed(lab, shape, "first")
        replica = next(name for name in shape.servers if name != primary)
        lab.node(replica).power_off()
        ask = f"attrd_updater --query --name redis-status --node {primary}"
        lab.wait(lambda: not shape.writable() and 'value="paused"' in lab.node(primary).output(ask), 30,
                 "it refuses writes, and its status says so")


def test_a_lone_server_comes_back_with_its_data(pytestconfig, report_figure):
    with new_lab(pytestconfig, "shape", nodes=3) as lab:
        shape = Layout(lab, 1)
        lab.wait(shape.writable, 60, "it takes writes alone")
        shape.query("n1", "SET", "kept", "here")
        assert shape.query("n1", "SAVE") == "OK"
        lab.node("n1").power_off()
        lab.wait(lambda: lab.online("n2") == ["n2", "n3"], 30, "the others miss it")
        began = time.monotonic()
        lab.node("n1").power_on()
        lab.wait(shape.writable, 60, "it takes writes again")
        report_figure(f"3 nodes, Redis on 1: writes were back {time.monotonic() - began:.1f} s after the power-on")
        assert shape.query("n1", "GET", "kept") == "here"


DEVICE = """provider: corosync_votequorum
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


def vote_by_device(lab):
    """n3 leaves the cluster. Its corosync-qnetd votes for one of the other two."""
    device, members = lab.nodes[2], lab.nodes[:2]
    for node in lab.nodes:
        node.cluster_stop()
    device.popen(["sh", "-c", "mkdir -p /run/corosync-qnetd; exec corosync-qnetd -f -s off"])
    conf = re.sub(r" *node \{[^}]*nodeid: 3\n[^}]*\}\n", "", members[0].read("/etc/corosync/corosync.conf"))
    for node in members:
        node.write("/etc/corosync/corosync.conf", conf.replace("provider: corosync_votequorum\n", DEVICE))
        node.cluster_start()
        join_quorum_device(node)
    lab.wait_online([node.name for node in members])


def join_quorum_device(node):
    """The device's daemon ends if corosync does not answer yet."""
    answers = "timeout 60 sh -c 'until corosync-cmapctl totem >/dev/null 2>&1; do sleep 0.2; done'"
    node.popen(["sh", "-c", f"mkdir -p /run/corosync-qdevice; {answers}; exec corosync-qdevice -f"])


def test_two_nodes_with_a_quorum_device(pytestconfig, report_figure):
    """Either is lost. The other one has the device's vote."""
    with new_lab(pytestconfig, "device") as lab:
        vote_by_device(lab)
        shape = Layout(lab, 2, members=2)
        for value in ("first", "second"):
            primary = write_confirmed(lab, shape, value)
            began = time.monotonic()
            lab.node(primary).power_off()
            heir = lab.wait(shape.writable, 60, "the other one takes writes", every=0.02)
            report_figure(f"two nodes and a quorum device: writes were back {time.monotonic() - began:.1f} s after the power-off")
            assert heir != primary
            assert shape.query(heir, "GET", "confirmed") == value
            lab.node(primary).power_on()
            join_quorum_device(lab.node(primary))


def test_the_device_let_the_other_node_go_on_alone(pytestconfig):
    """The former primary does not know what was written there, and waits for that node."""
    with new_lab(pytestconfig, "alone") as lab:
        vote_by_device(lab)
        shape = Layout(lab, 2, members=2)
        lab.nodes[0].run("pcs property set no-quorum-policy=freeze")  # so that the former primary keeps its data in memory
        former = write_confirmed(lab, shape, "first")
        other = next(name for name in shape.servers if name != former)
        lab.node(former).cut()
        lab.wait(lambda: shape.query(other, "SET", "confirmed", "second") == "OK", 60, "the other one takes writes")
        lab.node(other).run(["redis-cli", "SAVE"])
        lab.node(other).power_off()
        lab.heal()
        log = "/run/redis-ha/redis/redis/watch.log"
        lab.wait(lambda: f"{other} may have newer data" in lab.node(former).read(log), 60, "the former primary waits")
        assert shape.writable() is None
        lab.node(other).power_on()
        join_quorum_device(lab.node(other))
        heir = lab.wait(shape.writable, 60, "somebody takes writes")
        assert shape.query(heir, "GET", "confirmed") == "second"
