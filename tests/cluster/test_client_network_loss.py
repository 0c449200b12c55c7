# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients have a network of their own, and one node loses it. corosync and replication go on by the other.

     client --- clients' switch, 198.51.100.0/24: the address
                 |     |     |
                 n1 -- n2 -- n3      the lab's network
"""

import json
import subprocess
import time

import pytest

from cluster.conftest import new_lab
from cluster.example import REDIS
from cluster.setup_steps import DOCUMENTED_VIP, run_setup
from cluster.test_setup import GUIDE, WITHOUT_HAPROXY, WITH_HAPROXY
from documents import commands
from observer import Observer

NETWORK, ADDRESS = "198.51.100", "198.51.100.100"
DROP = """table inet lost {{
    chain in {{ type filter hook input priority 0; iifname eth1 {} drop; }}
}}
"""


class Network:
    """The switch is on the client's machine."""

    def __init__(self, lab):
        self.lab = lab
        lab.client.run(f"ip link add clients up type bridge && ip address add {NETWORK}.250/24 dev clients")
        for node in lab.nodes:
            lab.client.run(f"ip link add to-{node.name} up master clients type veth peer name eth1 netns {node.pid}")
            for words in (["address", "add", f"{NETWORK}.{node.name[1:]}/24", "dev", "eth1"], ["link", "set", "eth1", "up"]):
                subprocess.run(["nsenter", "--net", "--target", str(node.pid), "ip", *words], check=True, timeout=10)

    def cable(self, name, state):
        self.lab.client.run(f"ip link set to-{name} {state}")

    def drop(self, name, what=""):
        self.lab.node(name).run("nft -f -", input=DROP.format(what))

    def mend(self, name):
        self.lab.node(name).run("nft delete table inet lost")

    def holder(self):
        found = self.lab.node("n1").crm_mon().find("resources/resource[@id='floating-ip'][@active='true']/node")
        return found is not None and found.get("name")

    def wait_tried(self):
        """Until other nodes have come to the address where it is now, and all is well: its node."""
        def tried():
            holder, said = self.holder(), self.lab.node("n1").output("redis-ha")
            return f"Clients connect to {ADDRESS}, now on {holder}." in said and "Whether" not in said and holder
        return self.lab.wait(tried, 120, "all is well, and the clients' way was tried")


@pytest.fixture(params=[WITH_HAPROXY, WITHOUT_HAPROXY], ids=["with HAProxy", "with the role"])
def network(request, pytestconfig, tmp_path):
    (command,) = commands(GUIDE, request.param)
    with new_lab(pytestconfig, "unreached") as lab:
        network = Network(lab)
        made = run_setup(lab, command.replace(DOCUMENTED_VIP, f"{ADDRESS}/24"))
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        network.wait_tried()
        network.password = password
        yield network


@pytest.fixture
def served(network):
    """The network, and clients that write by it. They try no server directly: that would be a client who comes through."""
    with Observer(network.lab.client, (ADDRESS, REDIS), {}, network.password, patience=network.lab.patience) as observer:
        observer.wait_writes_after(0, 30)
        yield network, observer
        verdict = observer.finish()
    assert verdict.lost_acknowledged == []


def test_the_address_leaves_a_node_that_clients_do_not_reach(served, report_figure, request):
    network, observer = served
    lab = network.lab

    def leaves(old, harm):
        began = time.monotonic()
        new = lab.wait(lambda: (name := network.holder()) != old and name, 90, f"the address leaves {old}")
        observer.wait_writes_after(time.monotonic(), 30)
        report_figure(f"{request.node.callspec.id}: {harm}; clients wrote again after {time.monotonic() - began:.1f} s")
        return new

    # A firewall that keeps only the other nodes out moves nothing, however often they try.
    old = network.wait_tried()
    network.drop(old, f"ip saddr != {NETWORK}.250")
    for _ in range(6):
        lab.node(old).run("redis-ha", check=False)
    assert network.holder() == old
    network.mend(old)

    # Of the two others, one has no carrier: the address goes to the third.
    unplugged, sound = [node.name for node in lab.nodes if node.name != old]
    network.cable(unplugged, "down")
    network.cable(old, "down")
    assert leaves(old, "no carrier") == sound
    network.cable(unplugged, "up")
    network.cable(old, "up")
    if request.node.callspec.params["network"] == WITHOUT_HAPROXY:
        assert json.loads(lab.node("n1").output("redis-ha history --json"))["promotions"][0]["why"] == "unreached"
        lab.node("n1").run("redis-ha switchover")  # else no other could follow for ten minutes

    old = network.wait_tried()
    network.drop(old)
    leaves(old, "a switch port that drops everything")


def test_so_it_does_where_nobody_writes_and_nobody_asks(network):
    old = network.wait_tried()
    network.drop(old)
    network.lab.wait(lambda: network.holder() not in (old, False), 120, f"the address leaves {old}", every=1)
