# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the loss of a node that is both the primary's and Pacemaker's DC, with a long token."""

import time

import pytest

from cluster.helpers.setup_cluster import tutorial_cluster

TOKEN = 10  # Seconds. Every monitor runs at least once while the ring is stalled.
LOG = "/var/log/pacemaker/pacemaker.log"
RESULT = "Result of monitor operation for redis on"


@pytest.fixture(scope="module")
def long_token(pytestconfig):
    with tutorial_cluster(pytestconfig, "lost-dc", fast=False, token=TOKEN) as cluster:
        yield cluster


def degraded_results(cluster, name, reason):
    return [line for line in cluster.log_lines(name, LOG, RESULT) if "rc=190" in line and reason in line]


def test_new_dc_does_not_wait_for_a_canceled_monitor(long_token, report_figure):
    """The new DC promotes at once, although the replicas have no link and were degraded before."""
    cluster = long_token
    dc = cluster.lab.dc()
    cluster.make_primary(dc)
    cluster.settle()
    replicas = cluster.replicas()
    cluster.configure("dbfilename other.rdb")  # The deep monitor reports that a restart would change this.
    cluster.wait(
        lambda: all(degraded_results(cluster, name, "dbfilename") for name in replicas),
        60,
        "the replicas are degraded while the ring is stable",
    )
    assert cluster.lab.dc() == dc

    began = time.monotonic()
    cluster.node(dc).power_off()
    new = cluster.wait_promoted_elsewhere(dc, 90)
    report_figure(
        f"lost DC and primary, token {TOKEN} s: promoted after {time.monotonic() - began:.1f} s,"
        f" of which corosync takes {2.2 * TOKEN:.0f} s"
    )

    new_dc = cluster.lab.dc(new)
    assert cluster.log_lines(new_dc, LOG, "Cancellation of redis_monitor_"), "Pacemaker no longer logs this"
    assert not [line for name in replicas for line in cluster.log_lines(name, LOG, "did not send cancel result")]
    (other,) = set(replicas) - {new}
    before = len(degraded_results(cluster, other, "dbfilename"))
    cluster.wait(
        lambda: len(degraded_results(cluster, other, "dbfilename")) > before,
        90,
        "the remaining problem is reported again",
    )
