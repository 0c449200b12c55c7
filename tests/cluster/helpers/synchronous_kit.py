# SPDX-License-Identifier: GPL-2.0-or-later
"""Switches synchronous mode on and off, and injects the faults that concern it."""

import re
import time
from contextlib import contextmanager

from cluster.helpers.early_promotion import wait_successor_scheduled
from cluster.helpers.findings import report
from cluster.helpers.harness import HEALTHY_WITHIN

LAG_RULE = "table ip lag {{ chain output {{ type filter hook output priority 0; ip daddr {} tcp dport {} drop; }}; }}"


def gates(cluster):
    return {node.name: cluster.processes(node.name, "redis-gate") for node in cluster.lab.nodes}


def wait_counted(cluster, deadline=90):
    """Waits until the mode is on and every running replica confirms writes. Returns the primary."""

    def is_complete():
        status = report(cluster, "n1")
        if any(finding["id"] == "replica-not-counted" for finding in status["findings"]):
            return False
        return status.get("synchronous") and status["replicas_confirming"] == len(cluster.lab.nodes_on()) - 1

    cluster.wait_healthy(max(deadline, HEALTHY_WITHIN))
    cluster.wait(is_complete, deadline, "all replicas count", every=0.3)
    return cluster.wait_healthy()


def last_promotion(cluster):
    return report(cluster, "n1", "history")["promotions"][0]


def force_promote(cluster, name, check=True):
    others = [argument for other in cluster.names if other != name for argument in ("--give-up", other)]
    return cluster.node(name).run(["redis-ha", "force-promote", name, *others], check=check, timeout=120)


def replication_links(cluster, primary):
    """Returns {address: port} of the replicas' connections."""
    return dict(re.findall(r" addr=(\S+):(\d+)", cluster.redis(primary, "CLIENT", "LIST", "TYPE", "replica")))


@contextmanager
def lagging(cluster, primary, replica):
    """Drops the replication stream to one replica."""
    node, host = cluster.node(primary), cluster.host_of(replica)
    node.run(["nft", LAG_RULE.format(host, replication_links(cluster, primary)[host])])
    try:
        yield
    finally:
        if node.is_on:
            node.run("nft delete table ip lag", check=False)  # The node may have rebooted.


def turn_on(cluster):
    cluster.pcs("resource", "update", "redis", "synchronous=true")
    cluster.wait_attributes("haproxy-synchronous", {node.name: "redis" for node in cluster.lab.nodes}, 90)


def turn_off(cluster):
    """Waits until the gates have stopped. With gate_only they keep running, and only relay."""
    keeps_gates = cluster.is_filtered(cluster.node("n1"))
    cluster.pcs("resource", "update", "redis", "synchronous=false")

    def is_off():
        if any(cluster.attributes("haproxy-synchronous").values()):
            return False
        if keeps_gates:
            return all(report(cluster, node.name).get("guarantee") == "none" for node in cluster.lab.nodes)
        return not any(gates(cluster).values())

    cluster.wait(is_off, 90, "synchronous mode is off")


def replace_gate(cluster, name, signal):
    old = cluster.processes(name, "redis-gate")
    cluster.signal(name, "redis-gate", signal)
    cluster.wait(lambda: set(cluster.processes(name, "redis-gate")) - set(old), 60, "another gate runs")


def block_replication(cluster, primary):
    """Makes one replica lag, and then the next, until the table of LAG_RULE is deleted or the primary's node reboots.

    Only the replication stream is dropped. The replicas still respond to the gate, and report their links as up.
    """
    names = {node.address: node.name for node in cluster.lab.nodes}
    links = replication_links(cluster, primary)
    assert len(links) == len(names) - 1
    for host, port in links.items():
        cluster.node(primary).run(["nft", LAG_RULE.format(host, port)])
        cluster.wait(lambda: cluster.offset(primary) > cluster.offset(names[host]), 30, f"{names[host]} lags")


def crash_with_lagging_replicas(cluster):
    """Kills the primary under write load while it has unreplicated data. Returns the observer's Verdict.

    The test waits until a replica can be promoted early. On a starved machine, a durable primary may still restart
    first. Its AOF then has the most data, and it rightly wins. No other primary returns with that data.
    """
    primary = wait_successor_scheduled(cluster)
    before = last_promotion(cluster)["when"]
    may_return = cluster.info(primary, "persistence")["aof_enabled"] == "1"
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        block_replication(cluster, primary)
        cluster.kill_redis(primary)
        cluster.wait(lambda: last_promotion(cluster)["when"] != before, 30, "a server is promoted")
        if not may_return or last_promotion(cluster)["to"] != primary:
            cluster.wait_promoted_elsewhere(primary)
        cluster.node(primary).run("nft delete table ip lag")
        observer.wait_writes_after(time.monotonic(), 60)
        return observer.finish()
