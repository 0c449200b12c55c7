# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes that arrive faster than the replicas can sync them are slowed down, and nobody is disconnected."""

import time

import pytest

from cluster.helpers.load import burst, connect, crowd, downtime, full_syncs, slow_fsync

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]


@pytest.mark.parametrize("megabytes, clients", [(100, 50), (20, 500)])
def test_a_burst_disconnects_nobody(cluster, report_figure, megabytes, clients):
    syncs, primary = full_syncs(cluster), cluster.promoted()
    with slow_fsync(cluster.lab, 10), crowd(cluster, 10) as idle, cluster.observer(timeout=60) as bystander:
        bystander.wait_writes_after(0, 30)
        began = time.monotonic()
        errors = burst(cluster, megabytes, clients)
        report_figure(
            f"{megabytes} MB from {clients} clients took {time.monotonic() - began:.0f} s; {len(errors)} failed,"
            f" and a bystander waited {downtime(bystander):.2f} s"
        )
        assert (errors, idle.report()["closed"], bystander.verdict.errors["plain"]) == ([], 0, {})
    assert (full_syncs(cluster), cluster.promoted()) == (syncs, primary)
    cluster.via_vip("FLUSHALL")


@pytest.mark.parametrize("command", [("SET", "large"), ("EXISTS",)], ids=["write", "read"])
def test_a_request_that_is_larger_than_the_window_passes(cluster, observed, report_figure, command):
    with slow_fsync(cluster.lab, 10), connect(cluster) as connection:
        began = time.monotonic()
        connection.call(*command, "x" * 30 * 10**6)
        report_figure(f"{command[0]} with 30 MB took {time.monotonic() - began:.1f} s")
        connection.call("DEL", "large")
