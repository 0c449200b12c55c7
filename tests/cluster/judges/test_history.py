# SPDX-License-Identifier: GPL-2.0-or-later
"""Jepsen's set test, which verifies that the operations of concurrent clients are linearizable.

     client: six processes add to sets, and read them
        |
     virtual IP -> HAProxy -> primary: killed, stopped, partitioned from the other nodes, or switched over

tests/clients/set_history records the history in Jepsen's format. The Z3 solver then searches for a linearization
point for each operation.
"""

import random
import re
import subprocess
import time
from contextlib import contextmanager

from cluster.helpers.clients import PROGRAMS

EVENTS, SEED = 12, 18
OPERATION = re.compile(r":time (\d+), :process (\d+), :type :(\w+), :f :(\w+), "
                       r":value \[(\d+) (?:#\{)?([\d ]*|nil)\}?\]")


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


def switchover(cluster, old):
    cluster.lab.nodes[0].run(["redis-ha", "switchover"])


@contextmanager
def recording(cluster, path, *options):
    """Runs the clients for the duration of the context, and writes their history to a file."""
    with open(path, "w") as out:
        program = cluster.lab.client.popen([PROGRAMS / "set_history", f"{cluster.example.vip}:{cluster.writes_port}",
                                            cluster.example.password_file, *options], stdin=subprocess.PIPE, stdout=out)
    try:
        yield
    finally:
        program.communicate(timeout=300)
    assert program.returncode == 0


def operations_by_set(history):
    """Returns (action, called, replied, type, value) for each operation, grouped by set."""
    pending, by_set = {}, {}
    for line in history.splitlines():
        point, process, kind, action, name, value = OPERATION.search(line).groups()
        if kind == "invoke":
            pending[process] = int(point)
        else:
            by_set.setdefault(name, []).append((action, pending.pop(process), int(point), kind, value))
    return by_set


def constraints(operations):
    """Yields the conditions for linearizability in SMT-LIB.

    Each operation takes effect between its call and its reply, or at any later time if its outcome is unknown. A read
    returns exactly the elements that were added before it.
    """
    added = {value: f"add{value}" for action, _, _, kind, value in operations if action == "add" and kind != "fail"}
    yield "(push)"
    for number, (action, called, replied, kind, value) in enumerate(operations):
        if action == "add" and kind != "fail":
            point = added[value]
        elif action == "read" and kind == "ok":
            point = f"read{number}"
        else:
            continue
        yield f"(declare-const {point} Int) (assert (< {called} {point}))"
        if kind == "ok":
            yield f"(assert (< {point} {replied}))"
    for number, (action, _, _, kind, value) in enumerate(operations):
        if action == "read" and kind == "ok":
            seen = set(value.split())
            order = [f"(< {point} read{number})" if element in seen else f"(< read{number} {point})"
                     for element, point in added.items()]
            yield f"(assert (and {str(seen <= set(added)).lower()} {' '.join(order)}))"
    yield "(check-sat) (pop)"


def solve(histories):
    """Returns Z3's result for each history: `sat` if it is linearizable, and `unsat` if not."""
    text = "\n".join(line for operations in histories for line in constraints(operations))
    return subprocess.check_output(["z3", "-in", "-T:600"], input=text, text=True).split()


def with_lost_element(element, operations):
    """Returns a copy of a history whose last read lacks an element."""
    *earlier, (action, called, replied, kind, value) = operations
    return [*earlier, (action, called, replied, kind, " ".join(set(value.split()) - {element}))]


def test_history_is_linearizable(unfenced, tmp_path, report_figure):
    cluster, path = unfenced, tmp_path / "history.edn"
    random.seed(SEED)
    events = [(crash, hang, partition, switchover)[number % 4] for number in range(EVENTS)]
    random.shuffle(events)
    cluster.wait_healthy()
    with recording(cluster, path):
        for event in events:
            time.sleep(random.uniform(0, 2))
            old = cluster.wait_healthy()
            cluster.cleanup()  # An old failure could make Pacemaker restart the successor.
            print(f"{time.monotonic():.3f} {event.__name__}, primary {old}", flush=True)
            event(cluster, old)
            cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()

    by_set = operations_by_set(path.read_text())
    confirmed = next(value for action, _, _, kind, value in by_set["0"] if (action, kind) == ("add", "ok"))
    assert solve([with_lost_element(confirmed, by_set["0"])]) == ["unsat"], "the solver does not detect a lost write"
    outcomes = [kind for operations in by_set.values() for _, _, _, kind, _ in operations]
    report_figure(f"{len(outcomes)} operations on {len(by_set)} sets during {EVENTS} events: "
                  f"{outcomes.count('ok')} confirmed, {outcomes.count('info')} unknown, "
                  f"{outcomes.count('fail')} rejected; {subprocess.getoutput('z3 --version')}; {path}")
    assert dict(zip(by_set, solve(by_set.values()))) == dict.fromkeys(by_set, "sat")
