# SPDX-License-Identifier: GPL-2.0-or-later
"""Jepsen's set test, which verifies that the operations of concurrent clients are linearizable.

     client: six processes add to sets, and read them
        |
     virtual IP -> HAProxy -> primary: killed, stopped, partitioned from the other nodes, or switched over

tests/clients/set_history records the history in Jepsen's format. The Z3 solver then searches for a linearization
point for each operation.
"""

import random
import subprocess
import time

import pytest

from cluster.helpers.set_history import operations_by_set, recording, solve, switchover, with_lost_element

pytestmark = pytest.mark.profiles("standard")

EVENTS, SEED = 8, 18


def crash(cluster, old):
    cluster.kill_redis(old)


def hang(cluster, old):
    cluster.kill_redis(old, "STOP")


def partition(cluster, old):
    """Partitions the primary until another node has been promoted. Clients can reach both sides."""
    cluster.node(old).cut()
    cluster.wait_promoted_elsewhere(old)
    cluster.lab.heal()
    cluster.lab.wait_online()


@pytest.fixture
def without_bans(unfenced):
    """Most of the four crashes and hangs can hit one node, which migration-threshold would then ban for minutes."""
    threshold = unfenced.node("n1").output(
        "crm_resource --resource redis-clone --meta --get-parameter migration-threshold"
    )
    unfenced.pcs("resource", "meta", "redis-clone", f"migration-threshold={EVENTS}")
    yield unfenced
    unfenced.cleanup()
    unfenced.pcs("resource", "meta", "redis-clone", f"migration-threshold={threshold}")


def test_history_is_linearizable(without_bans, tmp_path, report_figure):
    cluster, path = without_bans, tmp_path / "history.edn"
    random.seed(SEED)
    events = [(crash, hang, partition, switchover)[number % 4] for number in range(EVENTS)]
    random.shuffle(events)
    cluster.wait_healthy()
    with recording(cluster, path):
        for event in events:
            time.sleep(random.uniform(0, 2))
            old = cluster.wait_healthy()
            print(f"{time.monotonic():.3f} {event.__name__}, primary {old}", flush=True)
            event(cluster, old)
            cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()

    by_set = operations_by_set(path.read_text())
    confirmed = next(value for action, _, _, kind, value in by_set["0"] if (action, kind) == ("add", "ok"))
    assert solve([with_lost_element(confirmed, by_set["0"])]) == ["unsat"], "the solver does not detect a lost write"
    outcomes = [kind for operations in by_set.values() for _, _, _, kind, _ in operations]
    report_figure(
        f"{len(outcomes)} operations on {len(by_set)} sets during {EVENTS} events: "
        f"{outcomes.count('ok')} confirmed, {outcomes.count('info')} unknown, "
        f"{outcomes.count('fail')} rejected; {subprocess.getoutput('z3 --version')}; {path}"
    )
    assert dict(zip(by_set, solve(by_set.values()))) == dict.fromkeys(by_set, "sat")
