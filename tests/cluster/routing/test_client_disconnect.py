# SPDX-License-Identifier: GPL-2.0-or-later
"""Every planned change of the primary disconnects the clients of a colocated virtual IP.

Subscribers, blocked clients and idle clients send nothing, so they would not notice it otherwise.
"""

import subprocess
import sys
import time

from cluster.conftest import new_lab
from cluster.helpers.example import REDIS
from cluster.helpers.setup_steps import run_setup
from cluster.deployment.test_setup import GUIDE, WITHOUT_HAPROXY, status
from documents import TOP, commands
from observer import Observer

COMMANDS = {"subscriber": ["SUBSCRIBE", "news"], "blocked": ["BLPOP", "jobs", "0"], "idle": ["PING"]}
# The script sends one command, and prints the time at which its connection is closed.
PASSIVE_CLIENT = f"""
import sys, time
sys.path.insert(0, {str(TOP / "tests")!r})
from observer.resp import Connection, Refused
connection = Connection((sys.argv[1], int(sys.argv[2])), sys.stdin.readline().strip(), answer_within=None)
connection.send(*sys.argv[3:])
print("connected", flush=True)
try:
    while True:
        connection.read()
except (OSError, Refused):
    print(time.monotonic(), flush=True)
"""


class PassiveClients:
    """One client of each kind, connected to the given address."""

    def __init__(self, lab, address, password, port=REDIS):
        self.processes = {
            kind: lab.client.popen([sys.executable, "-c", PASSIVE_CLIENT, address, str(port), *command], text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            for kind, command in COMMANDS.items()}
        for process in self.processes.values():
            process.stdin.write(f"{password}\n")
            process.stdin.flush()
            assert process.stdout.readline() == "connected\n"

    def still_connected(self):
        return [kind for kind, process in self.processes.items() if process.poll() is None]

    def disconnect_times(self):
        """Returns the monotonic time at which each client was disconnected."""
        return {kind: float(process.stdout.readline()) for kind, process in self.processes.items()}


def test_planned_change_disconnects_all_clients(pytestconfig, tmp_path, report_figure):
    (command,) = commands(GUIDE, WITHOUT_HAPROXY)
    with new_lab(pytestconfig, "disconnect") as lab:
        setup = run_setup(lab, command)
        password = tmp_path / "password"
        password.write_text(f"{setup.password}\n")
        servers = {node.name: (node.address, REDIS) for node in lab.nodes}
        for move in ("redis-ha switchover", "pcs node standby {old}",
                     "pcs resource move redis-clone {other} --promoted"):
            old = lab.wait(lambda: status(lab)["primary"], 90, "the status is OK")
            clients = PassiveClients(lab, setup.address, setup.password)
            with Observer(lab.client, (setup.address, REDIS), servers, password, patience=lab.patience) as observer:
                observer.wait_writes_after(0, 30)
                began = time.monotonic()
                lab.node("n1").run(move.format(old=old, other="n2" if old == "n1" else "n1"))
                observer.wait_writes_after(time.monotonic(), 30)
                lab.wait(lambda: not clients.still_connected(), 5, f"{move}: all clients are disconnected")
                verdict = observer.finish()
            delays = ", ".join(f"{kind} {when - began:.2f} s" for kind, when in clients.disconnect_times().items())
            report_figure(f"{move}: write downtime {verdict.longest_gap('plain'):.2f} s, disconnected after: {delays}")
            assert verdict.lost_acknowledged == []
            lab.node("n1").run("pcs node unstandby --all")
