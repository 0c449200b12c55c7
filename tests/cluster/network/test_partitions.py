# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary's node is partitioned from its peers, while clients still reach every node. Without fencing, the lease
prevents split-brain, and the seal protects confirmed writes.

     client: reaches all three
        |           |           |
        n1   -/-    n2 -------- n3       -/-: network partition
"""

import time

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.faults import heal_partition
from cluster.helpers.setup_cluster import TOKEN
from lua import busy_loop

pytestmark = pytest.mark.profiles("standard")

NEW_RING_S = 2.2 * TOKEN  # Corosync waits for the token, and then for consensus.
SCRIPT = busy_loop(NEW_RING_S + 6)


def test_a_partitioned_primary_is_fenced(cluster, observed):
    old = cluster.wait_healthy()
    cluster.node(old).cut()
    new = cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} is fenced")
    cluster.lab.heal()
    cluster.lab.wait_online(["n1", "n2", "n3"])  # The fenced node reboots.
    assert cluster.wait_healthy() == new, "a returning node must not take the role back"


def test_a_partition_that_heals_around_the_promotion(unfenced, observed, random_delay):
    """Pacemaker 2.1 may stall for a minute after such a merge, because its controller waits for CIB replies that were
    lost in the partition."""
    unfenced.node(unfenced.wait_healthy()).cut()
    heal_at = time.monotonic() + NEW_RING_S + random_delay(0.8, 3.8)
    unfenced.wait(lambda: time.monotonic() >= heal_at, 10, "the partition has lasted long enough", every=0.01)
    unfenced.lab.heal()
    observed.wait_writes_after(time.monotonic(), 240)
    unfenced.wait_healthy(deadline=240)


def test_the_configuration_is_changed_in_the_minority(unfenced, observed):
    """When the partition heals, the CIB with more changes replaces the other one entirely."""
    old = unfenced.wait_healthy()
    unfenced.node(old).cut()
    for change in range(20):
        unfenced.node(old).run(
            ["crm_attribute", "--lifetime", "forever", "--node", old, "--name", "partitioned", "--update", change],
            timeout=30,
        )
    unfenced.wait_promoted_elsewhere(old)
    heal_partition(unfenced, observed)


def test_a_long_script_runs_on_the_primary_when_its_node_is_partitioned(unfenced, observed):
    old = unfenced.wait_healthy()
    script = unfenced.lab.client.popen(
        ["redis-cli", "-h", unfenced.node(old).address, "EVAL", SCRIPT, "0"],
        env={"REDISCLI_AUTH": unfenced.example.password},
    )
    unfenced.node(old).cut()
    unfenced.wait_promoted_elsewhere(old)
    script.wait(30)
    log = unfenced.node(old).read(WATCH_LOG)
    assert "exited unexpectedly" not in log, log  # A kill by redis-watch must not be logged as a crash.
    heal_partition(unfenced, observed)


def test_an_external_replica_does_not_keep_a_partitioned_primary_writable(unfenced, external_replica):
    """WAIT counts the external replica, so writes that only it confirmed may be lost. That is not checked here."""
    old = unfenced.wait_healthy()
    with unfenced.observer() as observer:
        observer.wait_writes_after(0, 30)
        unfenced.node(old).cut()
        unfenced.wait_promoted_elsewhere(old)
        heal_partition(unfenced, observer)
        unfenced.wait_healthy()
        assert observer.finish().two_at_once == []


@pytest.mark.release
def test_corosync_on_the_primarys_node_stalls_beyond_the_new_ring(unfenced, observed):
    old = unfenced.wait_healthy()
    [corosync] = unfenced.processes(old, "corosync")
    unfenced.node(old).run(
        ["sh", "-c", 'kill -STOP "$1"; sleep "$2"; kill -CONT "$1"', "sh", str(corosync), f"{NEW_RING_S + 4:.1f}"],
        timeout=30,
    )
    unfenced.lab.wait_online()
