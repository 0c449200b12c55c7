# SPDX-License-Identifier: GPL-2.0-or-later
"""The topologies in which the shared cluster can be deployed, and the measurements that their tests share."""

import time
from contextlib import contextmanager
from dataclasses import dataclass, field

from cluster.helpers.balancer import BalancedCluster
from cluster.helpers.faults import is_unclean, node_lost
from cluster.helpers.findings import report
from cluster.helpers.heartbeats import ring_changes
from cluster.helpers.load import SlowDiskCluster
from cluster.helpers.proxies import ProxyCluster
from cluster.helpers.second_instance import add_cache
from cluster.helpers.setup_cluster import OnePasswordCluster, ProfileCluster
from cluster.helpers.site_outage import DiskCluster

QUEUE, WORKERS, JOBS = "topologies:jobs", 4, 20
LAB_FINDINGS = ("overcommit-disabled",)  # The nodes cannot change the settings of the shared kernel.


@dataclass
class Topology:
    cluster_class: type
    lab_options: dict = field(default_factory=dict)
    has_cache: bool = False

    def deploy(self, lab, profile):
        """Starts the lab, and returns the healthy cluster."""
        cluster = self.cluster_class(lab.up(), profile)
        cluster.wait_healthy()
        if self.has_cache:
            add_cache(cluster)
        cluster.settle()
        return cluster


TOPOLOGIES = {
    "plain": Topology(ProfileCluster),
    "one-password": Topology(OnePasswordCluster),
    "proxies": Topology(ProxyCluster, {"proxies": 2}),
    "balancer": Topology(BalancedCluster, {"routed": True}),
    "balancer-proxies": Topology(BalancedCluster, {"routed": True, "proxies": 2}),
    "cache": Topology(ProfileCluster, has_cache=True),
    "balancer-cache": Topology(BalancedCluster, {"routed": True}, has_cache=True),
    "limited": Topology(ProfileCluster, {"memory_mb": 900}),
    "disks": Topology(DiskCluster, {"data_disks": True}),
    "slow-disks": Topology(SlowDiskCluster, {"data_disks": "stallable"}),
}


def wait_ok(cluster, *options):
    """Waits until Pacemaker is idle, and the status is OK."""
    last = {}

    def is_ok():
        last.update(report(cluster, "n2", "status", *options))
        return last["state"] == "ok"

    cluster.settle()
    try:
        cluster.wait(is_ok, 90, "the status is OK", every=0.5)
    finally:
        print(f"status: {last.get('state')}, {[finding['text'] for finding in last.get('findings', [])]}")


def assert_no_layout_finding(cluster, *options):
    """Asserts that the status is OK on every node, and that `check` warns of nothing but the lab's hosts."""
    wait_ok(cluster, *options)
    for name in cluster.names:
        status, check = (report(cluster, name, verb, *options) for verb in ("status", "check"))
        assert (name, status["state"]) == (name, "ok"), status["findings"]
        assert check["state"] != "unknown"
        found = [
            (name, each["id"], each["text"])
            for each in status["findings"] + check["findings"]
            if each["severity"] in ("warning", "error") and each["id"] not in LAB_FINDINGS
        ]
        assert not found, "\n".join(map(str, found))


def wait_writes(observer):
    """Waits for writes that were sent after the call. The reply to an earlier one may still be on its way."""
    for _ in range(2):
        observer.wait_writes_after(time.monotonic(), 60)


def wait_replaced(observer, old, since):
    """Waits until a server other than `old` has become the primary, and both writers are served."""
    observer.wait_event(
        60, lambda event: event.get("state") == "primary" and event["server"] != old and event["t"] > since
    )
    wait_writes(observer)


def downtime(times, began, ended):
    """Returns the longest time without a write that overlaps a period."""
    return max(late - early for early, late in zip(times, times[1:]) if late > began and early < ended)


def describe_downtime(verdict, began, resumed):
    plain, confirmed = (downtime(verdict.times[writer], began, resumed) for writer in ("plain", "confirmed"))
    return (
        f"{plain:.2f} s without writes, {confirmed:.2f} s with WAIT 1;"
        f" {downtime(verdict.times['plain'], resumed, float('inf')):.2f} s during the recovery"
    )


class Ring:
    """Corosync's current ring, as the daemon on one server has logged it."""

    def __init__(self, cluster, witness):
        self.cluster, self.witness = cluster, witness
        self.count = ring_changes(cluster, witness)
        assert self.count

    def assert_unchanged(self):
        """`standard` is exempt, because it waits for Corosync by design."""
        assert self.cluster.profile == "standard" or ring_changes(self.cluster, self.witness) == self.count


@contextmanager
def powered_off(cluster, name):
    """Fencing fails until Pacemaker has noticed the loss, unless the profile has to wait for it."""
    needs_fencing = cluster.profile == "standard"
    with node_lost(cluster, name, fails=not needs_fencing):
        yield
        cluster.wait(
            lambda: needs_fencing or is_unclean(cluster, name), 60, f"Pacemaker has noticed the loss of {name}"
        )


@contextmanager
def partitioned(cluster, name):
    """The partition ends when the fence device has rebooted the node."""
    node, old_pid = cluster.node(name), cluster.node(name).pid
    node.cut()
    yield
    cluster.wait(lambda: node.pid not in (None, old_pid), 90, f"{name} was fenced and is booting")
    cluster.lab.heal()
    cluster.lab.wait_online()


def start_workers(cluster, clients, address, primary):
    cluster.redis(primary, "DEL", QUEUE)
    return [clients.blocked(address, primary, "BLPOP", QUEUE, 0) for _ in range(WORKERS)]


def has_workers(cluster, primary):
    return " cmd=blpop " in cluster.redis(primary, "CLIENT", "LIST")


def assert_no_job_is_swallowed(cluster, primary):
    cluster.redis(primary, "RPUSH", QUEUE, *range(JOBS))
    assert int(cluster.redis(primary, "LLEN", QUEUE)) == JOBS
