# SPDX-License-Identifier: GPL-2.0-or-later
"""In the profile `durable`, overlapping faults lose no acknowledged write, and reads and writes are linearizable.

A power failure discards unsynced data here. `--events` sets the number of rounds.
"""

import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.helpers.faults import is_being_fenced
from cluster.helpers.findings import finding_ids, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.set_history import lost, operations_by_set, recording, recover, solve, wait_for_sets
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.synchronous_kit import force_promote, lagging, turn_off, wait_counted

SEED = 74
LAG_S = 0.5


def send_signal(node, name, program):
    if node.is_on:
        node.run(["pkill", f"-{name}", "-x", program], check=False)  # The node may be fenced at any moment.


# Each fault has a beginning and an end.
FAULTS = {
    "crash": (lambda node: send_signal(node, "KILL", "redis-server"), lambda node: None),
    "hang": (
        lambda node: send_signal(node, "STOP", "redis-server"),
        lambda node: send_signal(node, "CONT", "redis-server"),
    ),
    "daemons killed": (lambda node: send_signal(node, "KILL", "redis-(gate|watch)"), lambda node: None),
    "power failure": (lambda node: node.power_off(), lambda node: node.power_on()),
    "pause": (lambda node: node.freeze(), lambda node: node.thaw()),
    "partition": (lambda node: node.cut(), lambda node: None),
}


@pytest.fixture
def durable(pytestconfig):
    with new_lab(pytestconfig, "durable", token=TOKEN, data_disks=True) as lab:
        cluster = ProfileCluster(lab, "durable")
        lab.set_fencing(delay=2)
        cluster.pcs("property", "set", "stonith-action=off")
        wait_counted(cluster)
        yield cluster


def inject(cluster, primary, kinds, seconds):
    """Gives the faults to the primary, to the replica that confirms, and to the one that lags, in that order."""
    nodes = [cluster.node(name) for name in (primary, *cluster.replicas())]
    wait_for_sets(cluster, primary)
    print(f"{time.strftime('%T')} {dict(zip(nodes, kinds))} for {seconds:.1f} s", flush=True)
    with lagging(cluster, primary, nodes[-1].name), ThreadPoolExecutor() as pool:
        time.sleep(LAG_S)
        list(pool.map(lambda kind, node: FAULTS[kind][0](node), kinds, nodes))
        time.sleep(seconds)
        for kind, node in zip(kinds, nodes):
            FAULTS[kind][1](node)
        cluster.lab.heal()


def boot_fenced_nodes(cluster):
    """A lab node reboots in under a second. Pacemaker stays down on it if the result of its fencing arrives later."""
    fenced = [node for node in cluster.lab.nodes if not node.is_on]
    if fenced and not is_being_fenced(cluster):
        for node in fenced:
            node.power_on()


def lost_writes(by_set):
    return [element for operations in by_set.values() for element in lost(operations)]


def test_overlapping_faults_lose_nothing(durable, tmp_path, pytestconfig, report_figure):
    draw, path = random.Random(SEED), tmp_path / "history.edn"
    for number in range(pytestconfig.getoption("--events")):
        kinds = draw.choices(list(FAULTS), k=draw.choice([2, 3])) if number % 5 else ["power failure"] * 3
        durable.via_vip_retrying("FLUSHALL")
        with recording(durable, path, "--pipelined"):
            inject(durable, wait_counted(durable), kinds, draw.uniform(1, 8))
            recover(durable, lambda: boot_fenced_nodes(durable))
        by_set = operations_by_set(path.read_text())
        assert lost_writes(by_set) == []
        assert set(solve(by_set.values())) == {"sat"}
        assert "promotion-unproven" not in finding_ids(durable, "n1")
        report_figure(f"{', '.join(kinds)}: {sum(map(len, by_set.values()))} operations are linearizable")


def test_an_aof_without_the_gate_loses_writes_in_a_power_failure(durable, tmp_path, report_figure):
    """This control shows that the lab discards unsynced data."""
    path = tmp_path / "history.edn"
    turn_off(durable)
    primary = durable.wait_healthy()
    for name in durable.names:
        durable.redis(name, "CONFIG", "SET", "appendfsync", "no")
    with recording(durable, path, "--pipelined"):
        inject(durable, primary, ["power failure"] * 3, 1)
        wait_finding(durable, primary, "position-unknown")
        force_promote(durable, primary)
        recover(durable, lambda: boot_fenced_nodes(durable))
    missing = lost_writes(operations_by_set(path.read_text()))
    report_figure(f"without any sync, Redis has lost {len(missing)} acknowledged writes")
    assert missing
