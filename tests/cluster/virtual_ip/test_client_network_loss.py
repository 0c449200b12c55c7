# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients have a dedicated network, and the node with the virtual IP loses its connection to it.

Corosync and replication use the lab's network and are not affected. The virtual IP must move.
"""

import json
import subprocess
import time

import pytest

from cluster.conftest import new_lab
from cluster.helpers.example import REDIS
from cluster.helpers.setup_steps import DOCUMENTED_VIP, run_setup
from cluster.deployment.test_setup import GUIDE, WITHOUT_HAPROXY, WITH_HAPROXY
from documents import commands
from observer import Observer

SUBNET, VIP = "198.51.100", "198.51.100.100"
UNVERIFIED = "No other node has been able to verify"
DROP_INCOMING = """table inet lost {{
    chain in {{ type filter hook input priority 0; iifname eth1 {} drop; }}
}}
"""


class ClientNetwork:
    """A second network, whose bridge is on the client's machine."""

    def __init__(self, lab):
        self.lab = lab
        lab.client.run(f"ip link add clients up type bridge && ip address add {SUBNET}.250/24 dev clients")
        for node in lab.nodes:
            lab.client.run(f"ip link add to-{node.name} up master clients type veth peer name eth1 netns {node.pid}")
            for args in (["address", "add", f"{SUBNET}.{node.name[1:]}/24", "dev", "eth1"],
                         ["link", "set", "eth1", "up"]):
                subprocess.run(["nsenter", "--net", "--target", str(node.pid), "ip", *args], check=True, timeout=10)

    def set_link(self, name, state):
        self.lab.client.run(f"ip link set to-{name} {state}")

    def block(self, name, match=""):
        self.lab.node(name).run("nft -f -", input=DROP_INCOMING.format(match))

    def unblock(self, name):
        self.lab.node(name).run("nft delete table inet lost")

    def vip_node(self):
        found = self.lab.node("n1").crm_mon().find("resources/resource[@id='floating-ip'][@active='true']/node")
        return found is not None and found.get("name")

    def wait_probed(self):
        """Waits until the status is OK and other nodes have reached the virtual IP. Returns the node that has it."""
        def probed_vip_node():
            name, status = self.vip_node(), self.lab.node("n1").output("redis-ha")
            return f"Clients connect to {VIP}, now on {name}." in status and UNVERIFIED not in status and name
        return self.lab.wait(probed_vip_node, 120, "the status is OK, and the virtual IP was probed")


@pytest.fixture(params=[WITH_HAPROXY, WITHOUT_HAPROXY], ids=["with HAProxy", "without HAProxy"])
def network(request, pytestconfig, tmp_path):
    (command,) = commands(GUIDE, request.param)
    with new_lab(pytestconfig, "client-network") as lab:
        network = ClientNetwork(lab)
        setup = run_setup(lab, command.replace(DOCUMENTED_VIP, f"{VIP}/24"))
        password = tmp_path / "password"
        password.write_text(f"{setup.password}\n")
        network.wait_probed()
        network.password = password
        yield network


@pytest.fixture
def writing_clients(network):
    """Yields the network, and clients that write to the virtual IP.

    They poll no server directly, because such a connection would show that clients can reach it.
    """
    lab = network.lab
    with Observer(lab.client, (VIP, REDIS), {}, network.password, patience=lab.patience) as observer:
        observer.wait_writes_after(0, 30)
        yield network, observer
        verdict = observer.finish()
    assert verdict.lost_acknowledged == []


def test_virtual_ip_leaves_a_node_that_clients_cannot_reach(writing_clients, report_figure, request):
    network, observer = writing_clients
    lab = network.lab

    def wait_vip_moves(old, fault):
        began = time.monotonic()
        new = lab.wait(lambda: (name := network.vip_node()) != old and name, 90, f"the virtual IP has left {old}")
        observer.wait_writes_after(time.monotonic(), 30)
        report_figure(f"{request.node.callspec.id}: {fault}; write downtime {time.monotonic() - began:.1f} s")
        return new

    # A firewall that blocks only the other nodes must not move the virtual IP, however many probes fail.
    old = network.wait_probed()
    network.block(old, f"ip saddr != {SUBNET}.250")
    for _ in range(6):
        lab.node(old).run("redis-ha", check=False)
    assert network.vip_node() == old
    network.unblock(old)

    # One of the other nodes has no carrier either, so the virtual IP must move to the third.
    unplugged, connected = [node.name for node in lab.nodes if node.name != old]
    network.set_link(unplugged, "down")
    network.set_link(old, "down")
    assert wait_vip_moves(old, "no carrier") == connected
    network.set_link(unplugged, "up")
    network.set_link(old, "up")
    if request.node.callspec.params["network"] == WITHOUT_HAPROXY:
        assert json.loads(lab.node("n1").output("redis-ha history --json"))["promotions"][0]["why"] == "unreached"
        # A planned switchover resets the limit of one such failover in ten minutes.
        lab.node("n1").run("redis-ha switchover")

    old = network.wait_probed()
    network.block(old)
    wait_vip_moves(old, "a switch port that drops everything")


def test_virtual_ip_moves_without_client_traffic_or_status_queries(network):
    old = network.wait_probed()
    network.block(old)
    network.lab.wait(lambda: network.vip_node() not in (old, False), 120, f"the virtual IP has left {old}", every=1)
