# SPDX-License-Identifier: GPL-2.0-or-later
"""Switches synchronous mode on and off, and injects the faults that concern it."""

import re
import time

LAG_RULE = "table ip lag {{ chain output {{ type filter hook output priority 0; ip daddr {} tcp dport {} drop; }}; }}"


def gates(cluster):
    return {node.name: cluster.processes(node.name, "redis-gate") for node in cluster.lab.nodes}


def turn_on(cluster):
    cluster.pcs("resource", "update", "redis", "synchronous=true")
    cluster.wait_attributes("haproxy-synchronous", {node.name: "redis" for node in cluster.lab.nodes}, 90)


def turn_off(cluster):
    cluster.pcs("resource", "update", "redis", "synchronous=false")
    cluster.wait(lambda: not any(gates(cluster).values()) and not any(cluster.attributes("haproxy-synchronous").values()),
                 90, "the gates have stopped")


def replace_gate(cluster, name, signal):
    old = cluster.processes(name, "redis-gate")
    cluster.signal(name, "redis-gate", signal)
    cluster.wait(lambda: set(cluster.processes(name, "redis-gate")) - set(old), 60, "another gate runs")


def block_replication(cluster, primary):
    """Makes one replica lag, and then the next, until the table of LAG_RULE is deleted or the primary's node reboots.

    Only the replication stream is dropped. The replicas still respond to the gate, and report their links as up.
    """
    names = {node.address: node.name for node in cluster.lab.nodes}
    links = re.findall(r" addr=(\S+):(\d+)", cluster.redis(primary, "CLIENT", "LIST", "TYPE", "replica"))
    assert len(links) == len(names) - 1
    for host, port in links:
        cluster.node(primary).run(["nft", LAG_RULE.format(host, port)])
        cluster.wait(lambda: cluster.offset(primary) > cluster.offset(names[host]), 30, f"{names[host]} lags")


def crash_with_lagging_replicas(cluster):
    """Kills the primary under write load while it has unreplicated data. Returns the observer's Verdict."""
    primary = cluster.wait_healthy()
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        block_replication(cluster, primary)
        cluster.kill_redis(primary)
        cluster.wait_promoted_elsewhere(primary)
        cluster.node(primary).run("nft delete table ip lag")
        observer.wait_writes_after(time.monotonic(), 60)
        return observer.finish()
