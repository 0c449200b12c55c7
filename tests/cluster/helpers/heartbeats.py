# SPDX-License-Identifier: GPL-2.0-or-later
"""Helpers for the tests of the heartbeats between the redis-watch daemons, and of failovers that depend on them."""

import time
from contextlib import contextmanager

from cluster.helpers.example import EPOCHS, REDIS, WATCH_LOG
from cluster.helpers.findings import report


def others(cluster, name):
    return [node.name for node in cluster.lab.nodes if node.name != name]


def count_in_logs(cluster, names, text):
    return sum(len(cluster.log_lines(name, WATCH_LOG, text)) for name in names)


def ring_changes(cluster, name):
    """Returns how many of corosync's rings the daemon on a node has seen."""
    return count_in_logs(cluster, [name], "nodes were in the previous ring")


def promotions(cluster, name):
    """Returns the epochs of the latest promotions that a node has recorded."""
    lines = cluster.node(name).read(EPOCHS).splitlines()
    epochs = [line.split()[1] for line in lines if line.startswith("timeline ")]
    assert epochs, lines
    return epochs


def keep_writing(observer, seconds):
    """Waits for a write that is acknowledged at least that long from now."""
    observer.wait_writes_after(time.monotonic() + seconds, seconds + 120)


def wait_ready(cluster):
    """Returns the primary once the cluster is healthy, Pacemaker is idle, and every daemon knows both replicas."""
    cluster.wait_healthy()
    cluster.settle()
    cluster.wait(
        lambda: all(report(cluster, name).get("replicas_linked") == 2 for name in cluster.names),
        60,
        "all daemons report two replicas",
    )
    return cluster.wait_healthy()


def set_token(cluster, seconds):
    """Changes corosync's token timeout. With a long one from the start, knet would be slow to bring its links up."""
    for node in cluster.lab.nodes:
        node.run(["sed", "-i", f"s/token: .*/token: {seconds * 1000}/", "/etc/corosync/corosync.conf"])
    cluster.node("n1").run("corosync-cfgtool -R")
    cluster.wait(
        lambda: all(
            node.output("corosync-cmapctl -g runtime.config.totem.token").endswith(f"= {seconds * 1000}")
            for node in cluster.lab.nodes
        ),
        30,
        "the token timeout is in effect",
    )


def transport(cluster):
    return cluster.lab.settings["transport"]


def direct_observer(cluster, primary):
    return cluster.observer(write_to=(cluster.host_of(primary), REDIS), timeout=60)


@contextmanager
def stays_primary(cluster, report_figure, what):
    """Yields the primary and its observer. Afterwards, no promotion may have taken place and no write may be lost."""
    primary = wait_ready(cluster)
    before = promotions(cluster, primary)
    with direct_observer(cluster, primary) as observer:
        keep_writing(observer, 0.5)
        yield primary, observer
        verdict = observer.finish()
    report_figure(f"{what}, {transport(cluster)}: longest gap between writes {verdict.longest_gap('plain'):.2f} s")
    assert promotions(cluster, primary) == before
    assert (verdict.lost_acknowledged, verdict.errors["plain"]) == ([], {})


@contextmanager
def port_closed(cluster, names, hooks=("input", "output"), ports=(REDIS,)):
    """Drops the heartbeats in the firewall of these nodes, in the directions of the given netfilter hooks."""
    rules = "".join(f"udp dport {port} drop; " for port in ports)
    chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; {rules}}}\n" for hook in hooks)
    for name in names:
        cluster.node(name).run(["nft", "-f", "-"], input=f"table inet heartbeats {{\n{chains}}}\n")
    try:
        yield
    finally:
        for name in names:
            if cluster.node(name).is_on:
                cluster.node(name).run("nft delete table inet heartbeats", check=False)


@contextmanager
def frozen(cluster, name):
    cluster.node(name).freeze()
    try:
        yield
    finally:
        cluster.node(name).thaw()


def thaw_deposed(cluster, observer, name):
    """Resumes a primary that was replaced while its node was frozen, and waits until it is a replica."""
    with observer.resuming(name):
        cluster.node(name).thaw()
    cluster.wait(lambda: cluster.info(name)["role"] == "slave", 20, f"{name} is a replica", every=0.05)


@contextmanager
def partitioned(cluster, name):
    cluster.node(name).cut()
    try:
        yield
    finally:
        cluster.lab.heal()


@contextmanager
def powered_off(cluster, name):
    cluster.node(name).power_off()
    try:
        yield
    finally:
        if not cluster.node(name).is_on:  # The fence device may have rebooted it.
            cluster.node(name).power_on()
