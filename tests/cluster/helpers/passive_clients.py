# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients that wait for the server, and so cannot notice a role change by themselves."""

import subprocess
import sys

from cluster.helpers.example import REDIS
from documents import TOP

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
            kind: lab.client.popen(
                [sys.executable, "-c", PASSIVE_CLIENT, address, str(port), *command],
                text=True,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
            for kind, command in COMMANDS.items()
        }
        for process in self.processes.values():
            process.stdin.write(f"{password}\n")
            process.stdin.flush()
            assert process.stdout.readline() == "connected\n"

    def still_connected(self):
        return [kind for kind, process in self.processes.items() if process.poll() is None]

    def disconnect_times(self):
        """Returns the monotonic time at which each client was disconnected."""
        return {kind: float(process.stdout.readline()) for kind, process in self.processes.items()}
