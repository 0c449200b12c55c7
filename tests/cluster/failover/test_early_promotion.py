# SPDX-License-Identifier: GPL-2.0-or-later
"""Early promotion: after a crash, the successor accepts writes before Pacemaker has promoted it, provided that
Pacemaker's scheduler has chosen it in advance.

     n1, primary          n2                              Pacemaker's scheduler
        crashes
                          is promoted early               is frozen
                                                          resumes, and promotes n2 or n3
                          stays, or switches over to n3
"""

import random
import shlex
import time
from contextlib import contextmanager

import pytest

from cluster.helpers.early_promotion import scheduler_frozen, wait_early_promotion, wait_successor_scheduled
from cluster.helpers.example import WATCH_LOG

pytestmark = pytest.mark.profiles("standard")

PREFERS = "pcs constraint location redis-clone rule id=prefers role=Promoted score=INFINITY '#uname' eq {}"
PROMOTED_EARLY = "promoting it early"
SIMULATE = "/usr/sbin/crm_simulate"


def change(cluster, command):
    cluster.lab.nodes_on()[0].run(shlex.split(command), timeout=90)


@contextmanager
def crm_simulate_missing(cluster):
    for node in cluster.lab.nodes_on():
        node.run(["mv", SIMULATE, SIMULATE + ".aside"])
    yield
    for node in cluster.lab.nodes_on():
        node.run(["mv", SIMULATE + ".aside", SIMULATE])


def test_the_prediction_stays_valid_when_promotion_scores_change(cluster, observed):
    """In a real failover, the score of the failed primary drops within milliseconds of the crash."""
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster), crm_simulate_missing(cluster):
        cluster.node(old).run(
            ["crm_attribute", "--node", old, "--name", "master-redis", "--lifetime", "reboot", "--update=-INFINITY"]
        )
        cluster.kill_redis(old)
        wait_early_promotion(cluster, old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()


def test_an_early_primary_switches_over_to_the_node_that_pacemaker_promotes(cluster, observed):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        other = next(node.name for node in cluster.lab.nodes if node.name not in (old, new))
        change(cluster, PREFERS.format(other))
    cluster.wait(lambda: cluster.promoted() == other, 60, f"{other} is promoted")
    assert cluster.wait_healthy() == other
    change(cluster, "pcs constraint delete prefers")


def test_an_early_primary_steps_down_when_it_is_banned(cluster, observed):
    """Pacemaker does not know of this primary, so it neither demotes it nor can promote another server beside it."""
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        change(cluster, f"pcs resource ban redis-clone {new} --promoted")
    cluster.wait(lambda: cluster.promoted() not in (None, old, new), 60, "another node is promoted")
    change(cluster, f"pcs resource clear redis-clone {new}")
    cluster.wait_healthy()


def test_another_replica_is_promoted_if_the_best_one_is_banned(cluster, observed):
    old = wait_successor_scheduled(cluster)
    best = min(name for name in cluster.replicas() if name != old)
    change(cluster, f"pcs resource ban redis-clone {best} --promoted")
    old = wait_successor_scheduled(cluster)
    cluster.kill_redis(old)
    cluster.wait(lambda: cluster.promoted() not in (None, old), 60, "another node is promoted")
    assert cluster.promoted() != best
    change(cluster, f"pcs resource clear redis-clone {best}")
    cluster.wait_healthy()


def test_a_recorded_failure_does_not_restart_a_new_primary(cluster, observed):
    """An old failure counts again if the scheduler runs between a replica's last monitor and its promotion."""
    old, flaky = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.kill_redis(flaky)
    cluster.wait(lambda: any(node == flaky for node, *_ in cluster.failures()), 30, "Pacemaker has the failure")
    cluster.wait_healthy()
    pid = cluster.pid(flaky)
    for target in (flaky, old) * 2:
        wait_successor_scheduled(cluster)
        cluster.node(old).run(["redis-ha", "switchover", target])
        assert cluster.wait_healthy() == target
    assert cluster.pid(flaky) == pid


def test_maintenance_mode_begins_before_pacemaker_has_moved_the_role(cluster, observed):
    old = wait_successor_scheduled(cluster)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        change(cluster, "pcs property set maintenance-mode=true")
    observed.wait_writes_after(time.monotonic() + 5, 30)
    assert cluster.info(new)["role"] == "master"
    change(cluster, "pcs property set maintenance-mode=false")
    assert cluster.wait_promoted_elsewhere(old) == new


# Each entry is a command that an operator runs during the failover, and the command that reverts it.
CHANGES = {
    "nothing": ("true", "true"),
    "a preference": (PREFERS, "pcs constraint delete prefers"),
    "a ban": ("pcs resource ban redis-clone {} --promoted", "pcs resource clear redis-clone {}"),
    "standby": ("pcs node standby {}", "pcs node unstandby {}"),
    "maintenance mode": ("pcs property set maintenance-mode=true", "pcs property set maintenance-mode=false"),
}


def test_crashes_while_an_operator_changes_the_cluster(cluster, observed, pytestconfig, report_figure):
    """Each change is made at a random time around a crash. The role must settle where Pacemaker wants it."""
    for _ in range(pytestconfig.getoption("--events")):
        old, name = wait_successor_scheduled(cluster), random.choice(list(CHANGES))
        node, after = random.choice(cluster.lab.nodes).name, random.uniform(-2, 0.5)
        print(f"{name} of {node}, {after:.2f} s after the crash of {old}", flush=True)
        apply, revert = (command.format(node) for command in CHANGES[name])
        process = cluster.lab.node("n1").popen(["sh", "-c", f"sleep {max(after, 0):.2f}; {apply}"])
        time.sleep(max(-after, 0))
        cluster.kill_redis(old)
        process.wait(90)
        if name != "maintenance mode":
            cluster.wait(cluster.promoted, 60, "a server is promoted")
        change(cluster, revert)
        cluster.wait_healthy()
        cluster.cleanup()  # A server that crashes three times within ten minutes would stay down.
    early = sum(len(lines) for lines in cluster.log_lines_by_node(WATCH_LOG, PROMOTED_EARLY).values())
    report_figure(f"{early} crashes were followed by an early promotion")
