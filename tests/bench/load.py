# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the loads of tests/bench/durable, and runs the programs that generate them and that delay syncs."""

import json
import struct
from pathlib import Path
from typing import NamedTuple

import compiler

HERE = Path(__file__).resolve().parent
SOURCES = {"load": sorted(HERE.glob("generator/*.c")), "slow_syncs": [HERE / "slow_syncs.c"]}


class Group(NamedTuple):
    """Clients that each send `pipeline` requests at once, and then wait for all the replies."""

    clients: int
    pipeline: int
    write_percent: int


class Load(NamedTuple):
    title: str
    groups: list  # The figures are those of the first group.

    @property
    def writers(self):
        return sum(group.clients for group in self.groups if group.write_percent)

    @property
    def writes_in_flight(self):
        return sum(group.clients * group.pipeline for group in self.groups if group.write_percent)


LOADS = {
    "writer": Load("1 writer", [Group(1, 1, 100)]),
    "writers": Load("50 writers", [Group(50, 1, 100)]),
    "pipelines": Load("50 writers, pipelines of 16", [Group(50, 16, 100)]),
    "reader": Load("1 reader", [Group(1, 1, 0)]),
    "readers": Load("50 readers", [Group(50, 1, 0)]),
    "mix": Load("50 clients, 10 % writes", [Group(50, 1, 10)]),
    "beside": Load("1 reader beside 1 writer", [Group(1, 1, 0), Group(1, 1, 100)]),
}


class DelayMissing(Exception):
    """A system's writes have not waited for a delayed sync, so its figures would be too good."""


class Programs:
    """The compiled programs in a directory, which the lab's client must be able to see."""

    def __init__(self, directory):
        self.directory = Path(directory)
        self._counts = self.directory / "delayed-syncs"

    def build(self):
        for name, sources in SOURCES.items():
            compiler.program(self.directory / name, sources, "-O2", "-D_GNU_SOURCE")
        return self

    def load_command(self, protocol, address, load, value_bytes, seconds):
        groups = (":".join(map(str, group)) for group in load.groups)
        words = (self.directory / "load", protocol, *address, max(round(seconds * 1000), 1), value_bytes, *groups)
        return list(map(str, words))

    def delay_command(self, delay_ms):
        """Returns the words to put before a command, so that each sync of its descendants takes that much longer."""
        if not delay_ms:
            return []
        return [str(self.directory / "slow_syncs"), str(round(delay_ms * 1000)), str(self._counts)]

    def delayed_syncs(self):
        """Returns how many syncs the last such command has had so far, and their total delay in milliseconds."""
        count, nanoseconds = struct.unpack("qq", self._counts.read_bytes()) if self._counts.exists() else (0, 0)
        return count, nanoseconds / 1e6


def parse_figures(output):
    """Returns the generator's figures for each group."""
    return [json.loads(line) for line in output.splitlines()]


def check_delay(load, figures, delay_ms, delayed_syncs):
    """Raises DelayMissing unless every write can have waited for one of the delayed syncs.

    Latencies alone would prove nothing on a slow disk, and counts alone nothing about the writes.
    """
    writes = sum(group["writes"] for group in figures)
    if not delay_ms or not writes:
        return
    fastest = min(group["fastest_write_ms"] for group in figures if group["writes"])
    if fastest < delay_ms:
        raise DelayMissing(f"a write took {fastest} ms, although each sync should take {delay_ms:g} ms longer")
    if delayed_syncs * load.writes_in_flight < writes:
        raise DelayMissing(f"only {delayed_syncs} syncs were delayed during {writes} writes")
