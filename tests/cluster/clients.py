# SPDX-License-Identifier: GPL-2.0-or-later
"""Applications that ask Sentinel who is primary: the near end of the programs of tests/clients."""

import subprocess
from pathlib import Path

from .example import SENTINEL

PROGRAMS = Path(__file__).resolve().parents[1] / "clients"


class SentinelClient:
    """One of them. It writes from here to end(), whatever happens to the cluster."""

    def __init__(self, cluster, name, command, folder):
        self.name, self.cluster, self.path = name, cluster, Path(folder) / name
        self.key = f"client:{name}"
        sentinels = [f"{node.address}:{SENTINEL}" for node in cluster.lab.nodes]
        with open(self.path, "w") as out:
            self.process = cluster.lab.client.popen(
                [*command, "mymaster", cluster.example.password_file, self.key, *sentinels],
                stdin=subprocess.DEVNULL, stdout=out)
        self.writes, self.failures = [], []
        self.confirmed = {}  # number of a write that a replica has as well -> (answered, server)
        self._read = self._number = 0

    def end(self):
        self.process.kill()
        self.process.wait()

    def poll(self):
        """Takes in what it has told since: (sent, answered, server), and failures with why."""
        with open(self.path) as told:
            told.seek(self._read)
            for line in iter(told.readline, ""):
                if not line.endswith("\n"):
                    break
                self._read += len(line.encode())
                self._number += 1
                self._take(*line.rstrip("\n").split(" ", 3))
        return self

    def _take(self, sent, answered, server, rest):
        if server == "-":
            self.failures.append((float(sent), float(answered), rest))
            return
        self.writes.append((float(sent), float(answered), server))
        if int(rest) > 0:
            self.confirmed[self._number] = float(answered), server

    def has_written(self, server, since):
        """Whether a write that it sent after that moment was taken by that server."""
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name} has ended: exit {self.process.returncode}")
        return any(sent >= since and where == server for sent, _, where in reversed(self.poll().writes[-500:]))

    def first_after(self, server, moment):
        return next((answered for _, answered, where in self.writes if where == server and answered >= moment), None)

    def pauses(self):
        """Seconds from the last confirmed write on one server to the first on the next."""
        told = list(self.confirmed.values())
        return [late - early for (early, old), (late, new) in zip(told, told[1:]) if new != old]

    def lost(self):
        """Numbers of the writes that a replica had confirmed and that are not there."""
        numbers = list(self.confirmed)
        return [number for start in range(0, len(numbers), 1000) for number in self._gone(numbers[start:start + 1000])]

    def _gone(self, numbers):
        found = self.cluster.via_vip_retrying("MGET", *(f"{self.key}:{number}" for number in numbers)).split("\n")
        return [number for number, value in zip(numbers, found + [""] * len(numbers)) if value != str(number)]
