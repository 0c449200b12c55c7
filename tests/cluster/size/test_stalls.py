# SPDX-License-Identifier: GPL-2.0-or-later
"""A disk, a node or a link that hesitates gets nothing killed, fenced or banned."""

import time
from contextlib import ExitStack, contextmanager, suppress
from functools import partial

import pytest

from cluster.helpers.broken_links import fenced_nodes, keeps_writing
from cluster.helpers.findings import wait_finding
from cluster.helpers.heartbeats import thaw_deposed
from cluster.helpers.load import disks_stalled, downtime, fail_counts, full_syncs, slow_fsync
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.topologies import wait_ok
from lab.errors import LabError
from lab.frost import frozen

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]
STATE = "/var/lib/redis-ha"
STALL_S = 20


@contextmanager
def file_systems_frozen(cluster, names):
    """Snapshots of a volume do this. Unlike a stalled device, it also blocks whatever could lead to a write."""
    with ExitStack() as stalls:
        for name in names:
            for directory in (DATA, STATE):
                stalls.enter_context(frozen(cluster.node(name).on_disk(directory)))
        yield


def demotions(cluster, names):
    return sum(
        (cluster.node(name).log_dir / "pacemaker/pacemaker.log")
        .read_text()
        .count(f"demote operation for redis on {name}:")
        for name in names
    )


@contextmanager
def no_failure(cluster):
    """Asserts that the cluster becomes OK by itself, with no fencing and no fail count."""
    fenced = fenced_nodes(cluster)
    yield
    cluster.wait_healthy()
    wait_ok(cluster)
    assert (fenced_nodes(cluster), fail_counts(cluster)) == (fenced, {}), cluster.failures()


@contextmanager
def no_harm(cluster):
    """Also asserts that the servers keep their processes, their roles and their data."""
    before = cluster.server_processes(), cluster.promoted(), full_syncs(cluster)
    with no_failure(cluster):
        yield
    assert (cluster.server_processes(), cluster.promoted(), full_syncs(cluster)) == before


@pytest.mark.parametrize(
    "profile, stalled, count",
    [
        ("fast", disks_stalled, 1),
        ("fast", file_systems_frozen, 3),
        ("durable", file_systems_frozen, 2),
        ("durable", disks_stalled, 3),
    ],
)
def test_a_stall_does_no_harm(cluster, observed, report_figure, stalled, count):
    with no_harm(cluster), stalled(cluster, [cluster.promoted(), *cluster.replicas()][-count:]):
        time.sleep(STALL_S)  # This is the fault's duration.
    report_figure(f"{cluster.profile}, {stalled.__name__} on {count} for {STALL_S} s: {downtime(observed):.2f} s")


def test_a_suspended_replica_is_left_alone(cluster, observed):
    node = cluster.node(cluster.replicas()[0])
    pid = cluster.pid(node.name)
    with no_harm(cluster):
        node.run(["kill", "-STOP", pid])
        keeps_writing(observed, 12)
        node.run(["kill", "-CONT", pid])


def test_a_suspended_replica_that_writes_wait_for_is_restarted(cluster, observed, report_figure):
    absent, hung = cluster.replicas()
    cluster.pcs("node", "standby", absent, "--wait")
    cluster.kill_redis(hung, "STOP")
    observed.wait_writes_after(time.monotonic() + 1, 30)
    report_figure(f"the only replica hangs: {downtime(observed):.2f} s")
    cluster.pcs("node", "unstandby", absent)


def test_a_slow_successor_replaces_a_stalled_primary(cluster, observed, report_figure):
    primary = cluster.promoted()
    with no_failure(cluster), disks_stalled(cluster, [primary]), slow_fsync(cluster.lab, 300):
        cluster.wait_promoted_elsewhere(primary)
    report_figure(f"the disks of the primary stall, and the others are slow: {downtime(observed):.2f} s")


def test_a_primary_whose_disk_alone_stalls_is_replaced(cluster, observed, report_figure):
    primary = cluster.promoted()
    with no_failure(cluster), disks_stalled(cluster, [primary]):
        cluster.wait_promoted_elsewhere(primary)
        keeps_writing(observed, STALL_S)
    report_figure(f"the disks of the primary stall: {downtime(observed):.2f} s")


def test_writes_that_bypass_the_gate_do_not_hide_a_stalled_disk(cluster, observed):
    primary = cluster.promoted()
    with no_failure(cluster), disks_stalled(cluster, [primary]):

        def has_moved():
            with suppress(LabError):
                cluster.redis(primary, "SET", "direct", "v" * 8192)
            return cluster.promoted() not in (primary, None)

        cluster.wait(has_moved, 20, "another server is promoted", every=0.1)
        keeps_writing(observed, 1)


def test_a_read_only_data_directory_is_named(cluster, observed):
    """ext4 does this after an error."""
    name = cluster.promoted()
    cluster.discard_after_test()
    cluster.node(name).run(f"mount -o remount,abort {DATA}")
    cluster.wait_promoted_elsewhere(name)
    keeps_writing(observed, 1)
    assert DATA in wait_finding(cluster, cluster.promoted(), "storage-failed", on=name)["text"]
    cluster.node(name).power_off()
    cluster.node(name).power_on()


@pytest.mark.profiles("durable", "fast")
def test_a_replica_that_cannot_persist_an_epoch_does_not_win(cluster, observed, report_figure):
    primary, (favorite, other) = cluster.promoted(), sorted(cluster.replicas())
    with disks_stalled(cluster, [favorite], STATE):
        cluster.kill_redis(primary)
        keeps_writing(observed, 1)
        assert cluster.wait_promoted_elsewhere(primary) == other
    report_figure(f"{cluster.profile}, a crash beside a stalled state directory: {downtime(observed):.2f} s")


def test_a_node_whose_disk_never_returns_is_fenced(cluster, observed):
    name = cluster.replicas()[0]
    cluster.discard_after_test()
    cluster.pcs("resource", "update", "redis", "op", "stop", "timeout=20s")
    with disks_stalled(cluster, [name]):
        cluster.wait(lambda: cluster.was_fenced(name), 180, f"{name} is fenced", every=2)
    cluster.lab.wait_online(cluster.names)


@pytest.mark.parametrize(
    "profile, fault, seconds, times", [("fast", "pause", 2, 5), ("fast", "link", 5, 2), ("durable", "link", 2, 2)]
)
def test_being_deposed_is_no_failure(unfenced, observed, report_figure, fault, seconds, times):
    node = unfenced.node(unfenced.promoted())
    thaw = partial(thaw_deposed, unfenced, observed, node.name)
    begin, end = (node.freeze, thaw) if fault == "pause" else (node.cut, unfenced.lab.heal)
    for _ in range(times):
        if unfenced.promoted() != node.name:
            node.run(["redis-ha", "switchover", node.name])
            wait_ok(unfenced)
        others = unfenced.replicas()
        demoted = demotions(unfenced, others)
        with no_failure(unfenced):
            begin()
            time.sleep(seconds)  # This is the fault's duration.
            end()
        assert unfenced.promoted() in others and demotions(unfenced, others) == demoted, "the successor keeps the role"
    report_figure(f"{unfenced.profile}, {fault} of {seconds} s: {downtime(observed):.2f} s")
