# SPDX-License-Identifier: GPL-2.0-or-later
"""With the documented constraint, the virtual IP leaves a node that has lost its default route."""

import pytest

from cluster.helpers.vrrp import wait_moved
from documents import commands

REMOTE = "203.0.113.1"  # The first host of the guide, here on the client's machine, which is also the router


@pytest.mark.profiles("fast", "standard")
def test_address_leaves_a_node_without_a_default_route(cluster):
    create, for_ipaddr2, for_vrrp = commands("docs/setup.md", "Clients behind a router")
    client = cluster.lab.client
    connect = [
        "python3",
        "-c",
        f"import socket; socket.create_connection(('{cluster.address}', 6379), 2, ('{REMOTE}', 0))",
    ]
    cluster.discard_after_test()
    client.run(f"ip address add {REMOTE}/32 dev lo")
    for node in cluster.lab.nodes:
        node.run(f"ip route replace default via {client.address}")
    cluster.node("n1").run(create, timeout=90)
    cluster.wait_attributes("pingd", dict.fromkeys(cluster.names, "1"), 90)
    cluster.node("n1").run(for_vrrp if cluster.uses_vrrp() else for_ipaddr2)
    client.run(connect)

    old = cluster.vip_node()
    cluster.node(old).run("ip route delete default")
    assert client.run(connect, check=False).returncode
    wait_moved(cluster, old)
    cluster.wait(lambda: client.run(connect), 30, "the routed client connects")
    cluster.node(old).run(f"ip route add default via {client.address}")
