# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults that leave a node alive but partly unreachable, for the tests and for tests/bench/partial."""

import time
from contextlib import contextmanager
from dataclasses import dataclass

from cluster.helpers.client_network import VIP, ClientNetwork
from cluster.helpers.findings import report
from cluster.helpers.setup_cluster import ProfileCluster
from observer import OldAndNew

BROKEN = "n1"  # It has the highest VRRP priority, and wins every tie.
ROLES = ("holder", "primary", "both", "neither")
COROSYNC = "udp dport 5405 accept"
# Connection tracking may take VRRP for established, if both nodes have held the address before.
ESTABLISHED = "meta l4proto != 112 ct state established,related accept"

# The hook and the nftables rules of each filter. REDIS and GATE stand for those ports.
FILTERS = {
    "no-receive": ("input", f"{COROSYNC}; drop"),
    "no-send": ("output", f"{COROSYNC}; drop"),
    "no-new": ("input", f"{COROSYNC}; {ESTABLISHED}; drop"),
    "rejects-new": ("input", f"{COROSYNC}; {ESTABLISHED}; reject"),
    "redis-port": ("input", "tcp dport REDIS tcp flags syn / syn,ack drop"),
    "gate-port": ("input", "tcp dport GATE drop"),
    "lossy": ("output", f"{COROSYNC}; numgen random mod 2 0 drop"),
    "no-connect": ("output", "tcp dport { REDIS, GATE } drop"),
}
FAULTS = (*FILTERS, "no-address")


def deploy(lab, profile, has_client_network=False):
    """Returns a healthy cluster in a running lab."""
    if has_client_network:
        ClientNetwork(lab)
    cluster = ProfileCluster(lab, profile, f"{VIP}/24") if has_client_network else ProfileCluster(lab, profile)
    cluster.wait_healthy()
    return cluster


def track_connections(node):
    """Starts connection tracking, so that a later filter knows the established flows, as after a reload."""
    node.run(
        ["nft", "table inet tracking { chain input { type filter hook input priority 0; ct state new accept; }; }"]
    )


@contextmanager
def filtered(node, fault, interface, cluster=None):
    """The filters that name a port need the cluster."""
    hook, rules = FILTERS[fault]
    if cluster:
        rules = rules.replace("REDIS", str(cluster.redis_port)).replace("GATE", str(cluster.gate_port))
    others = f"{hook[0]}ifname != {interface} accept; " if interface else ""
    node.run(
        ["nft", f"table inet partial {{ chain {hook} {{ type filter hook {hook} priority 0; {others}{rules}; }}; }}"]
    )
    try:
        yield
    finally:
        node.run("nft delete table inet partial", check=False)  # The node may have rebooted.


@contextmanager
def without_address(cluster, node, interface):
    (address,) = [
        a
        for a in node.output(f"ip -brief -4 address show dev {interface}").split()[2:]
        if not a.startswith(f"{cluster.address}/")
    ]
    node.run(f"ip address delete {address} dev {interface}")
    try:
        yield
    finally:
        if interface == "eth0":  # Corosync has lost the node, and the reboot restores its address.
            cluster.wait(lambda: cluster.was_fenced(node.name), 90, f"{node.name} is fenced")
            cluster.lab.wait_online(cluster.names)
        else:
            node.run(f"ip address add {address} dev {interface}")


def broken(cluster, fault, name=BROKEN, interface="eth0"):
    """Returns a context in which a node has one of the FAULTS. Without an interface, a filter covers loopback too."""
    node = cluster.node(name)
    if fault == "no-address":
        return without_address(cluster, node, interface)
    return filtered(node, fault, interface, cluster)


def wait_ok(cluster):
    cluster.wait(lambda: report(cluster, "n2")["state"] == "ok", 120, "the status is OK", every=0.5)


def arrange(cluster, role):
    """Gives BROKEN one of the ROLES."""
    primary = cluster.wait_healthy()
    if (primary == BROKEN) != (role in ("primary", "both")):
        wait_ok(cluster)
        cluster.node("n2").run(["redis-ha", "switchover", "n3" if primary == BROKEN else BROKEN], timeout=90)
    if (cluster.vip_node() == BROKEN) != (role in ("holder", "both")):
        cluster.move_vip_to("n2" if cluster.vip_node() == BROKEN else BROKEN)
    for node in cluster.lab.nodes:
        track_connections(node)
    cluster.settle()
    wait_ok(cluster)


def placement(cluster):
    """Returns the primary, its replication ID, which every promotion changes, and the holders."""
    primary = report(cluster, "n2")["primary"]
    if not primary:
        return None, None, cluster.vip_holders()
    query = f"timeout 3 redis-cli -p {cluster.redis_port} INFO replication"
    info = cluster.node(primary).output(query, env={"REDISCLI_AUTH": cluster.password})
    return primary, next(line for line in info.split() if line.startswith("master_replid:")), cluster.vip_holders()


@dataclass
class Outcome:
    """What one fault has caused. Times are those of time.monotonic()."""

    began: float
    healed: float
    ended: float
    before: tuple  # The placement() at each of those times
    during: tuple
    after: tuple
    status: dict  # The report of `redis-ha` just before the healing
    times: dict  # {client: times at which its writes succeeded}
    verdict: object


def observe_fault(cluster, fault, while_broken):
    """Calls while_broken(clients) inside the context `fault`, and waits for the recovery. Returns an Outcome."""
    clients = OldAndNew(cluster.lab.client, (cluster.address, cluster.writes_port), cluster.example.password_file)
    with cluster.observer() as observer, clients:
        observer.wait_writes_after(0, 30)
        cluster.wait(lambda: clients.have_written_after(0), 30, "old and new clients write")
        before, began = placement(cluster), time.monotonic()
        with fault:
            while_broken(clients)
            during, status, healed = placement(cluster), report(cluster, "n2"), time.monotonic()
        cluster.wait_healthy()
        wait_ok(cluster)
        after, ended = placement(cluster), time.monotonic()
        times, verdict = clients.times(), observer.finish()
    return Outcome(began, healed, ended, before, during, after, status, times | verdict.times, verdict)


@contextmanager
def port_blocked(node, port):
    node.run(
        [
            "nft",
            f"table inet port {{ chain input {{ type filter hook input priority 0;"
            f" iifname eth0 tcp dport {port} tcp flags syn / syn,ack drop; }}; }}",
        ]
    )
    try:
        yield
    finally:
        node.run("nft delete table inet port")
