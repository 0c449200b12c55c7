# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the Sentinel clients in tests/clients, and evaluates their output."""

import subprocess
from pathlib import Path

from cluster.helpers.example import SENTINEL

PROGRAMS = Path(__file__).resolve().parents[2] / "clients"


class SentinelClient:
    """One client process. It writes continuously until end() is called."""

    def __init__(self, cluster, name, command, directory):
        self.name, self.cluster, self.path = name, cluster, Path(directory) / name
        self.key = f"client:{name}"
        sentinels = [f"{node.address}:{SENTINEL}" for node in cluster.lab.nodes]
        with open(self.path, "w") as out:
            self.process = cluster.lab.client.popen(
                [*command, "mymaster", cluster.example.password_file, self.key, *sentinels],
                stdin=subprocess.DEVNULL,
                stdout=out,
            )
        self.writes, self.failures = [], []
        self.confirmed = {}  # {write number: (reply time, server)} for writes confirmed by a replica
        self.acknowledged = []  # The numbers of all writes that got a reply
        self._read = self._number = 0

    def end(self):
        self.process.kill()
        self.process.wait()

    def poll(self):
        """Reads new output into `writes` (sent, replied, server) and `failures` (sent, replied,
        error).
        """
        with open(self.path) as records:
            records.seek(self._read)
            for line in iter(records.readline, ""):
                if not line.endswith("\n"):
                    break
                self._read += len(line.encode())
                self._number += 1
                self._record(*line.rstrip("\n").split(" ", 3))
        return self

    def _record(self, sent, replied, server, rest):
        if server == "-":
            self.failures.append((float(sent), float(replied), rest))
            return
        self.writes.append((float(sent), float(replied), server))
        self.acknowledged.append(self._number)
        if int(rest) > 0:
            self.confirmed[self._number] = float(replied), server

    def has_written(self, server, since):
        """Returns true if the server has accepted a write that was sent at or after `since`."""
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name} exited with code {self.process.returncode}")
        return any(sent >= since and target == server for sent, _, target in reversed(self.poll().writes[-500:]))

    def first_after(self, server, moment):
        return next((replied for _, replied, target in self.writes if target == server and replied >= moment), None)

    def pauses(self):
        """Returns the seconds between the last confirmed write on each primary and the first on the
        next.
        """
        records = list(self.confirmed.values())
        return [late - early for (early, old), (late, new) in zip(records, records[1:]) if new != old]

    def longest_pause(self, since):
        """Returns the most seconds between two acknowledgments, of which the second came after `since`."""
        times = [replied for _, replied, _ in self.writes]
        return max(late - early for early, late in zip(times, times[1:]) if late >= since)

    def lost(self, numbers=None):
        """Returns those of the given writes that are missing. The default is the confirmed ones."""
        numbers = list(self.confirmed if numbers is None else numbers)
        return [
            number for start in range(0, len(numbers), 1000) for number in self._missing(numbers[start : start + 1000])
        ]

    def _missing(self, numbers):
        found = self.cluster.via_vip_retrying("MGET", *(f"{self.key}:{number}" for number in numbers)).split("\n")
        return [number for number, value in zip(numbers, found + [""] * len(numbers)) if value != str(number)]
