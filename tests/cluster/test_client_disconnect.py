# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients of the address that follows the primary hear of each planned change, whatever they do: a subscriber, one that
waits for an element, and an idle one never send anything that could tell them."""

import subprocess
import sys
import time

from cluster.conftest import new_lab
from cluster.example import REDIS
from cluster.setup_steps import run_setup
from cluster.test_setup import GUIDE, WITHOUT_HAPROXY, status
from documents import TOP, commands
from observer import Observer

KINDS = {"subscriber": ["SUBSCRIBE", "news"], "blocked": ["BLPOP", "jobs", "0"], "idle": ["PING"]}
LISTEN = f"""
import sys, time
sys.path.insert(0, {str(TOP / "tests")!r})
from observer.resp import Connection, Refused
connection = Connection((sys.argv[1], int(sys.argv[2])), sys.stdin.readline().strip(), answer_within=None)
connection.send(*sys.argv[3:])
print("there", flush=True)
try:
    while True:
        connection.read()
except (OSError, Refused):
    print(time.monotonic(), flush=True)
"""


class PassiveClients:
    """One client of each kind, connected to that address."""

    def __init__(self, lab, address, password, port=REDIS):
        self.processes = {kind: lab.client.popen([sys.executable, "-c", LISTEN, address, str(port), *words], text=True,
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                          for kind, words in KINDS.items()}
        for process in self.processes.values():
            process.stdin.write(f"{password}\n")
            process.stdin.flush()
            assert process.stdout.readline() == "there\n"

    def still_connected(self):
        return [kind for kind, process in self.processes.items() if process.poll() is None]

    def disconnect_times(self):
        """When each did."""
        return {kind: float(process.stdout.readline()) for kind, process in self.processes.items()}


def test_all_clients_hear_of_a_planned_change(pytestconfig, tmp_path, report_figure):
    (command,) = commands(GUIDE, WITHOUT_HAPROXY)
    with new_lab(pytestconfig, "told") as lab:
        made = run_setup(lab, command)
        password = tmp_path / "password"
        password.write_text(f"{made.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        for move in ("redis-ha switchover", "pcs node standby {old}", "pcs resource move redis-clone {other} --promoted"):
            old = lab.wait(lambda: status(lab)["primary"], 90, "clients can write, and all is well")
            listeners = PassiveClients(lab, made.address, made.password)
            with Observer(lab.client, (made.address, REDIS), servers, password, patience=lab.patience) as observer:
                observer.wait_writes_after(0, 30)
                began = time.monotonic()
                lab.node("n1").run(move.format(old=old, other="n2" if old == "n1" else "n1"))
                observer.wait_writes_after(time.monotonic(), 30)
                lab.wait(lambda: not listeners.still_connected(), 5, f"{move}: all have heard")
                verdict = observer.finish()
            late = ", ".join(f"{kind} {when - began:.2f} s" for kind, when in listeners.disconnect_times().items())
            report_figure(f"{move}: no write for {verdict.longest_gap('plain'):.2f} s, heard after: {late}")
            assert verdict.lost_acknowledged == []
            lab.node("n1").run("pcs node unstandby --all")
