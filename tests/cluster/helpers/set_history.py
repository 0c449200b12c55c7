# SPDX-License-Identifier: GPL-2.0-or-later
"""Records the history of Jepsen's set test, and checks with Z3 that it is linearizable."""

import re
import subprocess
from contextlib import contextmanager

from cluster.helpers.clients import PROGRAMS
from cluster.helpers.faults import is_being_fenced
from cluster.helpers.harness import CRASH_HISTORY, is_controller_idle

OPERATION = re.compile(
    r":time (\d+), :process (\d+), :type :(\w+), :f :(\w+), " r":value \[(\d+) (?:#\{)?([\d ]*|nil)\}?\]"
)


def switchover(cluster, old):
    cluster.lab.nodes[0].run(["redis-ha", "switchover"])


@contextmanager
def recording(cluster, path, *options):
    """Runs the clients for the duration of the context, and writes their history to a file."""
    with open(path, "w") as out:
        program = cluster.lab.client.popen(
            [
                PROGRAMS / "set_history",
                f"{cluster.example.vip}:{cluster.writes_port}",
                cluster.example.password_file,
                *options,
            ],
            stdin=subprocess.PIPE,
            stdout=out,
        )
    try:
        yield
    finally:
        program.communicate(timeout=300)
    assert program.returncode == 0


def wait_for_sets(cluster, primary):
    sets = int(cluster.redis(primary, "DBSIZE"))
    cluster.wait(lambda: int(cluster.redis(primary, "DBSIZE")) >= sets + 3, 60, "the clients are writing")


def recover(cluster, meanwhile=lambda: None):
    """Waits until all nodes are back, and clears the failures, whose number would otherwise keep a server stopped."""

    def has_recovered():
        meanwhile()
        cluster.settle()
        # Every node asks, and so through the ring. In a stall, the CIB still shows a healthy cluster.
        if not all(map(is_controller_idle, cluster.lab.nodes_on())):
            return False
        if is_being_fenced(cluster) or cluster.lab.nodes_on() != cluster.lab.nodes or cluster.health_problem():
            return False
        for node in cluster.lab.nodes:
            node.run(["rm", "-f", CRASH_HISTORY])
        if cluster.failures():
            cluster.node("n1").run(["crm_resource", "--cleanup"])
            cluster.settle()
        return True

    cluster.wait(has_recovered, 180, "the cluster has recovered", every=0.5)


def acknowledged(operations):
    return {value for action, _, _, kind, value in operations if (action, kind) == ("add", "ok")}


def lost(operations):
    """Returns the acknowledged elements that the final read of a set lacks."""
    action, _, _, kind, elements = operations[-1]
    assert (action, kind) == ("read", "ok")
    return acknowledged(operations) - set(elements.split())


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
            order = [
                f"(< {point} read{number})" if element in seen else f"(< read{number} {point})"
                for element, point in added.items()
            ]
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
