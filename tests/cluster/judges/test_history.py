# SPDX-License-Identifier: GPL-2.0-or-later
"""Jepsen's set test: is there one order of all operations that explains what every client was told?

     client: six processes add to sets, and read them
        |
     floating address -> HAProxy -> the primary: killed, stopped, cut off while clients reach it, moved

The history is Jepsen's (tests/clients/set_history). The judge is the solver Z3: it gets the definition of
linearizability, and looks for a moment for each operation.
"""

import random
import re
import subprocess
import time

from ..clients import PROGRAMS
from ..example import WRITES

EVENTS, SEED = 12, 18
OPERATION = re.compile(r":time (\d+), :process (\d+), :type :(\w+), :f :(\w+), :value \[(\d+) (?:#\{)?([\d ]*|nil)\}?\]")


def crash(cluster, old):
    cluster.kill_redis(old)


def hang(cluster, old):
    cluster.kill_redis(old, "STOP")


def cut(cluster, old):
    """Until another has been promoted, and a moment on: clients reach both sides."""
    cluster.node(old).cut()
    cluster.wait_promoted_elsewhere(old)
    cluster.lab.heal()
    cluster.lab.wait_online()


def switchover(cluster, old):
    cluster.lab.nodes[0].run(["redis-ha", "switchover"])


def sets(history):
    """set -> [(action, called, answered, type, element or elements)] of its operations."""
    open_, found = {}, {}
    for line in history.splitlines():
        moment, process, kind, action, name, value = OPERATION.search(line).groups()
        if kind == "invoke":
            open_[process] = int(moment)
        else:
            found.setdefault(name, []).append((action, open_.pop(process), int(moment), kind, value))
    return found


def definition(operations):
    """In SMT-LIB. Each operation takes place at a moment between its call and its answer, or later where nobody knows
    whether it did; a read has what was added before that moment, and nothing else."""
    added = {value: f"add{value}" for action, _, _, kind, value in operations if action == "add" and kind != "fail"}
    yield "(push)"
    for number, (action, called, answered, kind, value) in enumerate(operations):
        if action == "add" and kind != "fail":
            moment = added[value]
        elif action == "read" and kind == "ok":
            moment = f"read{number}"
        else:
            continue
        yield f"(declare-const {moment} Int) (assert (< {called} {moment}))"
        if kind == "ok":
            yield f"(assert (< {moment} {answered}))"
    for number, (action, _, _, kind, value) in enumerate(operations):
        if action == "read" and kind == "ok":
            seen = set(value.split())
            order = [f"(< {moment} read{number})" if element in seen else f"(< read{number} {moment})"
                     for element, moment in added.items()]
            yield f"(assert (and {str(seen <= set(added)).lower()} {' '.join(order)}))"
    yield "(check-sat) (pop)"


def judge(histories):
    """Z3's word for each: sat, it can be explained, or unsat."""
    text = "\n".join(line for operations in histories for line in definition(operations))
    return subprocess.run(["z3", "-in", "-T:600"], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.split()


def without(element, operations):
    """The same history, had its last read missed that one."""
    *most, (action, called, answered, kind, value) = operations
    return [*most, (action, called, answered, kind, " ".join(set(value.split()) - {element}))]


def test_every_history_can_be_explained(unfenced, tmp_path, report_figure):
    cluster, path = unfenced, tmp_path / "history.edn"
    random.seed(SEED)
    events = [(crash, hang, cut, switchover)[number % 4] for number in range(EVENTS)]
    random.shuffle(events)
    cluster.wait_healthy()
    with open(path, "w") as out:
        program = cluster.lab.client.popen([PROGRAMS / "set_history", f"{cluster.example.vip}:{WRITES}",
                                            cluster.example.password_file], stdin=subprocess.PIPE, stdout=out)
        for event in events:
            time.sleep(random.uniform(0, 2))
            old = cluster.wait_healthy()
            cluster.cleanup()  # for a failure of before Pacemaker may restart who takes over
            print(f"{time.monotonic():.3f} {event.__name__}, {old} leads", flush=True)
            event(cluster, old)
            cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        program.communicate(timeout=120)
    assert program.returncode == 0

    found = sets(path.read_text())
    confirmed = next(value for action, _, _, kind, value in found["0"] if (action, kind) == ("add", "ok"))
    assert judge([without(confirmed, found["0"])]) == ["unsat"], "the judge misses a lost write"
    told = [kind for operations in found.values() for _, _, _, kind, _ in operations]
    report_figure(f"{len(told)} operations on {len(found)} sets through {EVENTS} events: {told.count('ok')} confirmed, "
         f"{told.count('info')} in doubt, {told.count('fail')} refused; {subprocess.getoutput('z3 --version')}; {path}")
    assert dict(zip(found, judge(found.values()))) == dict.fromkeys(found, "sat")
