# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients have a dedicated network, and the node with the virtual IP loses its connection to it.

Corosync and replication use the lab's network and are not affected. The virtual IP must move.
"""

import json
import time

import pytest

from cluster.helpers.client_network import SUBNET, VIP, ClientNetwork
from cluster.helpers.example import REDIS
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import GUIDE, WITHOUT_HAPROXY, WITH_HAPROXY
from cluster.helpers.setup_steps import DOCUMENTED_VIP, run_setup
from documents import commands
from observer import Observer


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

    # Firewalls that admit only the clients must not move the virtual IP, however many probes fail.
    old = network.wait_probed()
    for node in lab.nodes:
        network.block(node.name, f"ip saddr != {SUBNET}.250")
    for _ in range(6):
        lab.node(old).run("redis-ha", check=False)
    assert network.vip_node() == old
    for node in lab.nodes:
        network.unblock(node.name)

    # One of the other nodes has no carrier either, so the virtual IP must move to the third.
    unplugged, connected = [node.name for node in lab.nodes if node.name != old]
    network.set_link(unplugged, "down")
    network.set_link(old, "down")
    assert wait_vip_moves(old, "no carrier") == connected
    network.set_link(unplugged, "up")
    network.set_link(old, "up")
    if request.node.callspec.params["network"] == WITHOUT_HAPROXY:
        assert json.loads(lab.node("n1").output("redis-ha history --json"))["promotions"][0]["why"] == "unreached"

    old = network.wait_probed()
    network.block(old)
    wait_vip_moves(old, "a switch port that drops everything")


def test_virtual_ip_moves_without_client_traffic_or_status_queries(network):
    old = network.wait_probed()
    network.block(old)
    network.lab.wait(lambda: network.vip_node() not in (old, False), 120, f"the virtual IP has left {old}", every=1)
