# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary's node is cut off from its peers while clients still reach every node. With fencing off what
keeps two servers from taking writes is the lease, and what keeps confirmed writes is the seal.

     client: reaches all three
        |           |           |
        n1   -/-    n2 -------- n3       -/-: cut
"""

import time

from .example import WATCH_LOG

SCRIPT = "local t = redis.call('TIME')[1] while redis.call('TIME')[1] - t < 8 do end"


def heal_partition(cluster, observed):
    """The other side took over, and both become one again. Pacemaker deletes attributes while it merges, so
    the role may move once more."""
    observed.wait_writes_after(time.monotonic(), 30)
    cluster.lab.heal()
    cluster.lab.wait_online()


def test_a_cut_off_primary_is_fenced(cluster, observed):
    old = cluster.wait_healthy()
    cluster.node(old).cut()
    new = cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} is fenced")
    cluster.lab.heal()
    cluster.lab.wait_online(["n1", "n2", "n3"])  # it boots
    assert cluster.wait_healthy() == new, "a node that comes back takes nothing over"


def test_a_cut_that_heals_around_the_promotion(unfenced, observed, random_delay):
    """Pacemaker 2.1 itself may stand still for a minute after such a merge: its controller waits for answers of
    the CIB that were lost with the other half."""
    unfenced.node(unfenced.wait_healthy()).cut()
    ends = time.monotonic() + random_delay(3.0, 6.0)
    unfenced.wait(lambda: time.monotonic() >= ends, 10, "the cut has lasted long enough", every=0.01)
    unfenced.lab.heal()
    observed.wait_writes_after(time.monotonic(), 240)
    unfenced.wait_healthy(deadline=240)


def test_configuration_that_is_changed_on_the_cut_off_side(unfenced, observed):
    """After the heal the side with more writes of the configuration wins whole."""
    old = unfenced.wait_healthy()
    unfenced.node(old).cut()
    for change in range(20):
        unfenced.node(old).run(["crm_attribute", "--lifetime", "forever", "--node", old, "--name", "cut-off",
                                "--update", change], timeout=30)
    unfenced.wait_promoted_elsewhere(old)
    heal_partition(unfenced, observed)


def test_a_long_script_runs_on_the_primary_when_its_node_is_cut_off(unfenced, observed):
    old = unfenced.wait_healthy()
    script = unfenced.lab.client.popen(
        ["redis-cli", "-h", unfenced.node(old).address, "EVAL", SCRIPT, "0"],
        env={"REDISCLI_AUTH": unfenced.example.password})
    unfenced.node(old).cut()
    unfenced.wait_promoted_elsewhere(old)
    script.wait(30)
    log = unfenced.node(old).read(WATCH_LOG)
    assert "ended by itself" not in log, log  # its watch may have killed it
    heal_partition(unfenced, observed)


def test_a_replica_outside_the_cluster_keeps_no_cut_off_primary_writing(unfenced, external_replica):
    """Clients that count it with WAIT may lose what it alone confirmed, so that is not looked at here."""
    old = unfenced.wait_healthy()
    with unfenced.observer() as observer:
        observer.wait_writes_after(0, 30)
        unfenced.node(old).cut()
        unfenced.wait_promoted_elsewhere(old)
        heal_partition(unfenced, observer)
        unfenced.wait_healthy()
        assert observer.finish().two_at_once == []


def test_corosync_on_the_primarys_node_stands_still_for_six_seconds(unfenced, observed):
    old = unfenced.wait_healthy()
    [corosync] = unfenced.processes(old, "corosync")
    unfenced.node(old).run(["sh", "-c", 'kill -STOP "$1"; sleep 6; kill -CONT "$1"', "sh", str(corosync)],
                           timeout=30)
    unfenced.lab.wait_online()
