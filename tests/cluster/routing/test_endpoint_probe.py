# SPDX-License-Identifier: GPL-2.0-or-later
"""The nodes probe the client endpoints, and replace a primary that no other machine can reach.

A client endpoint is the virtual IP in front of HAProxy, or any resource that is colocated with the
primary, such as a second virtual IP or the agent of a cloud load balancer.
"""

import re
import subprocess
import time

import pytest

from cluster.helpers.endpoint_probes import DROP_ADDRESS, wait_all_probes_succeeded, wait_status_contains
from cluster.helpers.example import REDIS, WRITES
from cluster.helpers.faults import block_replication
from cluster.helpers.setup_cluster import CONF
from cluster.helpers.users import ADMIN

pytestmark = pytest.mark.profiles("standard")


# These rules let only Corosync's packets pass, as if Corosync had a dedicated network.
COROSYNC_ONLY = """table inet isolated {
    chain in {
        type filter hook input priority 0; iifname eth0 udp dport != 5405 drop; iifname eth0 meta l4proto != udp drop;
    }
    chain out {
        type filter hook output priority 0; oifname eth0 udp dport != 5405 drop; oifname eth0 meta l4proto != udp drop;
    }
}
"""


@pytest.fixture
def create_endpoint(cluster):
    """Yields a function that creates the resource `endpoint` and colocates it with the primary."""

    def create(agent, *arguments):
        cluster.pcs("resource", "create", "endpoint", agent, *arguments)
        cluster.pcs("constraint", "colocation", "add", "endpoint", "with", "Promoted", "redis-clone")

    yield create
    cluster.lab.clear()
    cluster.pcs("resource", "delete", "endpoint", "--force")


@pytest.fixture
def restore_bind(cluster):
    """Removes the addresses that redis-watch adds to the running servers during the test."""
    before = {name: cluster.redis(name, "CONFIG", "GET", "bind").splitlines()[1] for name in cluster.names}
    yield
    for name, addresses in before.items():
        cluster.redis(name, "CONFIG", "SET", "bind", addresses)


def test_redis_binds_a_colocated_virtual_ip(cluster, restore_bind, create_endpoint, report_figure):
    address = cluster.example.vip.removesuffix("100") + "120"

    def accepts_write():
        return cluster._cli(address, REDIS, ("SET", "probe:endpoint", "1")) == "OK"

    create_endpoint("ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24", "meta", "redis-ha-endpoint=true")
    cluster.wait(accepts_write, 90, f"clients can write to {address}")
    old = cluster.wait_healthy()
    switchover = cluster.node("n1").run(["redis-ha", "switchover"])
    assert accepts_write(), "the switchover was reported as complete"
    downtime = re.search("Write downtime was (.*), and nothing was lost", switchover.stdout)[1]
    report_figure(f"write downtime of a switchover with a colocated virtual IP: {downtime}")
    primary = cluster.wait_healthy()
    assert primary != old
    wait_status_contains(cluster, old, f"Clients connect to {address}, now on {primary}.")

    cluster.pcs(
        "constraint",
        "location",
        "redis-clone",
        "rule",
        "constraint-id=prefer",
        "role=Promoted",
        "score=100",
        "#uname",
        "eq",
        primary,
    )
    cluster.node(primary).run("nft -f -", input=DROP_ADDRESS.format(address))
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait(accepts_write, 30, f"clients can write to {address} again")
    cluster.pcs("constraint", "delete", "prefer")
    cluster.node(primary).run("nft delete table ip shut")


def test_virtual_ip_in_a_colocation_set_is_an_endpoint(cluster):
    address = cluster.example.vip.removesuffix("100") + "121"
    cluster.pcs(
        "resource", "create", "endpoint", "ocf:heartbeat:IPaddr2", f"ip={address}", "cidr_netmask=24", "--disabled"
    )
    cluster.pcs(
        "constraint",
        "colocation",
        "set",
        "redis-clone",
        "role=Promoted",
        "set",
        "endpoint",
        "role=Started",
        "setoptions",
        "id=set",
        "score=500",
    )
    try:
        wait_status_contains(
            cluster, "n1", "but endpoint is disabled.", "Finding endpoint-disabled", "pcs resource enable endpoint"
        )
    finally:
        cluster.pcs("constraint", "delete", "set")
        cluster.pcs("resource", "delete", "endpoint")


def test_failed_load_balancer_agent_is_reported(cluster, create_endpoint):
    primary = cluster.wait_healthy()
    create_endpoint("ocf:heartbeat:azure-lb", "port=61000", "nc=/nowhere/nc")
    wait_status_contains(
        cluster,
        primary,
        f"DEGRADED Clients can write to {primary}, but endpoint has failed.",
        "Finding endpoint-failed",
        "its start on n",
        "pcs resource cleanup endpoint",
    )
    cluster.pcs("resource", "disable", "floating-ip")
    wait_status_contains(
        cluster,
        primary,
        f"DOWN Clients cannot write to {primary}:",
        "Finding endpoint-failed",
        "Finding endpoint-disabled",
    )
    cluster.pcs("resource", "enable", "floating-ip")


def test_firewall_that_blocks_one_port_is_reported(cluster):
    primary, vip_node, address = cluster.wait_healthy(), cluster.vip_node(), cluster.example.vip
    wait_all_probes_succeeded(cluster)
    cluster.pcs("resource", "unmanage", "floating-ip")
    cluster.node(vip_node).run("nft -f -", input=DROP_ADDRESS.format(f"{address} tcp dport {WRITES}"))
    try:
        wait_status_contains(
            cluster,
            vip_node,
            "Finding endpoint-port-closed",
            f"Some clients cannot write to {primary}: {address}:{WRITES} is unreachable.",
        )
        cluster.pcs("resource", "manage", "floating-ip")
        cluster.wait(lambda: cluster.vip_node() not in (vip_node, None), 30, f"the virtual IP has left {vip_node}")
    finally:
        cluster.node(vip_node).run("nft delete table ip shut")


def test_replication_port_without_a_replica_does_not_affect_writes(cluster):
    primary = cluster.wait_healthy()
    wait_all_probes_succeeded(cluster)
    cluster.redis(primary, "ACL", "SETUSER", ADMIN, "-psync", "-sync")
    try:
        cluster.redis(primary, "CLIENT", "KILL", "TYPE", "replica")
        cluster.wait(lambda: not cluster.usable_servers(cluster.vip_node(), "reads"), 60, "no replica is usable")
        status = cluster.node(primary).run("redis-ha", check=False).stdout
    finally:
        cluster.redis(primary, "ACL", "SETUSER", ADMIN, "+@all")
    assert "Some clients cannot write" not in status and "endpoint-port-closed" not in status


def test_unmanaged_haproxy_that_has_crashed_is_reported(cluster):
    cluster.wait_healthy()
    cluster.pcs("resource", "unmanage", "haproxy-clone")
    for node in cluster.lab.nodes:
        node.run("pkill -9 -x haproxy-watch; pkill -9 -x haproxy")
    wait_status_contains(
        cluster, "n1", "DOWN Clients cannot write", "Finding resource-unmanaged", "pcs resource manage haproxy-clone"
    )
    cluster.pcs("resource", "manage", "haproxy-clone")
    wait_status_contains(cluster, "n1", "OK Clients can write")


def test_disabled_haproxy_is_reported(cluster):
    cluster.pcs("resource", "disable", "haproxy-clone")
    wait_status_contains(
        cluster, "n1", "DOWN Clients cannot write", "Finding haproxy-disabled", "pcs resource enable haproxy-clone"
    )
    cluster.pcs("resource", "enable", "haproxy-clone")
    wait_status_contains(cluster, "n1", "OK Clients can write")


def test_isolated_primary_is_replaced(cluster, observed, report_figure):
    old = cluster.wait_healthy()
    node = cluster.node(old)
    node.run("nft -f -", input=COROSYNC_ONLY)
    try:
        began = time.monotonic()
        cluster.wait(lambda: cluster.promoted() != old, 60, f"{old} is no longer the primary")
        observed.wait_writes_after(time.monotonic(), 60)
        report_figure(f"write downtime when only Corosync reached the primary: {time.monotonic() - began:.1f} s")
    finally:
        node.run("nft delete table inet isolated")


@pytest.fixture
def set_redis_link(cluster):
    """Moves Redis to a network of its own, 198.51.100.0/24, whose bridge is on n3.

    Yields a function that sets the bridge port of a node "up" or "down".
    """
    bridge_node = cluster.node("n3")

    def ip(node, *arguments):
        subprocess.run(["nsenter", "--net", "--target", str(node.pid), "ip", *arguments], check=True, timeout=10)

    def address_of(name):
        return f"198.51.100.{name[1:]}"

    ip(bridge_node, "link", "add", "eth1", "type", "bridge")
    for node in cluster.lab.nodes:
        if node.name != bridge_node.name:
            ip(bridge_node, "link", "add", node.name, "type", "veth", "peer", "name", "eth1", "netns", str(node.pid))
            ip(bridge_node, "link", "set", node.name, "master", "eth1", "up")
        ip(node, "address", "add", f"{address_of(node.name)}/24", "dev", "eth1")
        ip(node, "link", "set", "eth1", "up")
        node.run(["sed", "-i", f"s/^bind .*/& -{address_of(node.name)}/", CONF])
        cluster.node("n1").run(
            ["crm_attribute", "--node", node.name, "--name", "redis-address", "--update", address_of(node.name)]
        )
    cluster.host_of = address_of
    cluster.pcs("resource", "restart", "redis-clone")
    cluster.wait_healthy()
    yield lambda name, state: ip(bridge_node, "link", "set", name, state)
    del cluster.host_of
    for node in cluster.lab.nodes:
        cluster.node("n1").run(["crm_attribute", "--node", node.name, "--name", "redis-address", "--delete"])
        ip(node, "link", "delete", "eth1")
        cluster.example.install(node)
    cluster.pcs("resource", "restart", "redis-clone")
    cluster.wait_healthy()


@pytest.mark.release
def test_primary_whose_interface_loses_carrier_is_replaced(cluster, set_redis_link, report_figure):
    cluster.move_primary_to("n1")
    set_redis_link("n1", "down")
    began = time.monotonic()
    try:
        cluster.wait(lambda: cluster.promoted() != "n1", 30, "n1 is no longer the primary")
        report_figure(f"the primary was replaced {time.monotonic() - began:.1f} s after its interface lost carrier")
    finally:
        set_redis_link("n1", "up")
    cluster.wait_healthy()


def test_firewall_between_all_nodes_causes_no_failover_while_clients_write(cluster):
    old = cluster.wait_healthy()
    block_replication(cluster)
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline:
        assert cluster._cli(cluster.node(old).address, REDIS, ("SET", "probe:direct", "1")) == "OK"
        time.sleep(0.2)
    assert cluster.promoted() == old
    cluster.lab.clear()
