# SPDX-License-Identifier: GPL-2.0-or-later
"""In synchronous mode, random faults lose no acknowledged write, and the history is linearizable.

client: 50 connections send pipelines, and never WAIT
   |
virtual IP -> HAProxy -> redis-gate -> primary      (the README's cluster)
"""

import random
import time
from collections import Counter

import pytest

from apps.systems import VirtualIp, deployed
from cluster.helpers.faults import crash, hang, partition
from cluster.helpers.set_history import (
    acknowledged,
    lost,
    operations_by_set,
    recording,
    recover,
    solve,
    switchover,
    wait_for_sets,
    with_lost_element,
)
from cluster.helpers.synchronous_kit import block_replication, gates, replace_gate, turn_on
from waits import PATIENCE

# With this seed, the control loses writes in its first fault, and each crash follows a power-off or a partition.
FAULTS, SEED = 16, 562
FENCE_DELAY_S = 2  # A deposed primary keeps running for this long.


def lag_and_power_off(cluster, primary):
    block_replication(cluster, primary)
    cluster.node(primary).power_off()
    cluster.wait_promoted_elsewhere(primary)


def pause(cluster, primary):
    """Pauses the primary's node, and resumes it as soon as it has a successor."""
    replicas = cluster.replicas()
    cluster.node(primary).freeze()
    cluster.wait(lambda: any(cluster.info(name)["role"] == "master" for name in replicas), 60, "a replica is promoted")
    cluster.node(primary).thaw()


def gate_killed(cluster, primary):
    replace_gate(cluster, primary, "KILL")


def gate_frozen(cluster, primary):
    replace_gate(cluster, primary, "STOP")


GATE_FAULTS = (gate_killed, gate_frozen)
KINDS = (crash, hang, lag_and_power_off, partition, pause, switchover, *GATE_FAULTS)


def fault_sequence():
    faults = [KINDS[number % len(KINDS)] for number in range(FAULTS)]
    random.Random(SEED).shuffle(faults)
    return faults


def inject(cluster, fault):
    """Injects a fault once the clients have filled a few more sets, which shows that they are writing."""
    primary = cluster.wait_healthy()
    wait_for_sets(cluster, primary)
    print(
        f"{time.monotonic():.3f} {fault.__name__}, primary {primary}, virtual IP on {cluster.vip_holders()}", flush=True
    )
    fault(cluster, primary)
    recover(cluster)


def summary(faults, by_set):
    kinds = ", ".join(f"{count} {name}" for name, count in sorted(Counter(fault.__name__ for fault in faults).items()))
    outcomes = Counter((action, kind) for operations in by_set.values() for action, _, _, kind, _ in operations)
    return (
        f"{kinds}: {sum(len(lost(operations)) for operations in by_set.values())} of {outcomes['add', 'ok']} "
        f"acknowledged writes lost; {outcomes['add', 'info']} unanswered writes, {outcomes['read', 'ok']} reads, "
        f"{len(by_set)} sets"
    )


@pytest.fixture
def readme(pytestconfig):
    with deployed(VirtualIp, pytestconfig.getoption("--install-dir"), pytestconfig.getoption("--evidence")) as system:
        system.lab.patience = PATIENCE
        system.lab.set_fencing(delay=FENCE_DELAY_S)
        yield system.cluster


def test_no_acknowledged_write_is_lost(readme, tmp_path, report_figure):
    path, faults = tmp_path / "history.edn", fault_sequence()
    turn_on(readme)
    with recording(readme, path, "--pipelined"):
        for fault in faults:
            readme.wait(lambda: all(gates(readme).values()), 60, "all gates run")
            inject(readme, fault)

    by_set = operations_by_set(path.read_text())
    report_figure(f"synchronous mode, {summary(faults, by_set)}; {path}")
    assert [element for operations in by_set.values() for element in lost(operations)] == []
    damaged = with_lost_element(min(acknowledged(by_set["0"])), by_set["0"])
    assert solve([damaged]) == ["unsat"], "the solver does not detect a lost write"
    assert dict(zip(by_set, solve(by_set.values()))) == dict.fromkeys(by_set, "sat")


def test_the_same_faults_lose_writes_in_asynchronous_mode(readme, tmp_path, report_figure):
    """This control shows that the clients and the solver can detect a loss. It stops at the first one."""
    path = tmp_path / "history.edn"
    for number, fault in enumerate(fault_sequence(), 1):
        if fault in GATE_FAULTS:
            continue
        readme.via_vip_retrying("FLUSHALL")
        with recording(readme, path, "--pipelined"):
            inject(readme, fault)
        by_set = operations_by_set(path.read_text())
        if damaged := [operations for operations in by_set.values() if lost(operations)]:
            report_figure(f"asynchronous mode, fault {number}, {summary([fault], by_set)}")
            assert set(solve(damaged)) == {"unsat"}
            return
    pytest.fail("no write was lost")
