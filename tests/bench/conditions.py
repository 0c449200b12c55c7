# SPDX-License-Identifier: GPL-2.0-or-later
"""The conditions under which faults are injected."""

import re
from contextlib import contextmanager

from cluster.helpers.load import VALUE_BYTES, crowd, fill

LOOPS = 8

# The lines that haproxy.cfg needs in order to work. Everything else is left at HAProxy's defaults.
NEEDED = re.compile(
    r"^(\S| +(stats socket|user|group|set-var|mode|timeout (connect|client|server)|option tcp-check"
    r"|tcp-check|bind|server)\b)"
)


class Empty:
    """An empty dataset, the example's haproxy.cfg, and an idle machine."""

    title = "empty, quiet"
    amount = None  # The default of a condition that is an axis
    axis = None  # Its label in a chart

    def __repr__(self):
        return self.title

    def prepare(self, lab):
        """Prepares the nodes before the system is deployed."""

    def haproxy_cfg(self, text, own_backends):
        """Returns the haproxy.cfg to deploy, given that of the system, and one that lists the servers."""
        return text

    @contextmanager
    def around(self, system):
        """Establishes the condition for the duration of a run."""
        yield


class Data(Empty):
    """A dataset of values of 1 kB."""

    title, amount, axis = "{:g} GB of data", 2, "Dataset, GB"

    @contextmanager
    def around(self, system):
        primary = system.primary()
        fill(system.cluster, primary, int(self.amount * 10**9 / VALUE_BYTES))
        for node in system.lab.nodes:  # Periodic saves would compete for the shared CPUs and disk.
            system.cluster.redis(node.name, "CONFIG", "SET", "save", "")
        save(system, primary)
        yield


def save(system, name):
    """Saves the dataset, so that a restarted server can resynchronize partially.

    This models a site where saves are more frequent than failovers.
    """

    def is_saving():
        return system.cluster.info(name, "persistence")["rdb_bgsave_in_progress"] != "0"

    system.lab.wait(lambda: not is_saving() and system.cluster.redis(name, "BGSAVE"), 120, f"{name} begins to save")
    system.lab.wait(lambda: not is_saving(), 120, f"{name} has saved")


class Connections(Empty):
    """Idle clients of the write port, which reconnect at once."""

    title, amount, axis = "{:,g} connections", 1000, "Connections"

    def around(self, system):
        return crowd(system.cluster, int(self.amount))


class Production(Data):
    """A dataset and idle clients at once."""

    title, amount, axis = "1 GB and 1,000 connections", 1, None

    @contextmanager
    def around(self, system):
        with super().around(system), crowd(system.cluster, Connections.amount):
            yield


class Fsync(Empty):
    """Disks that take longer for each sync."""

    title, amount, axis = "fsync +{:g} ms", 10, "Added to each fsync, ms"

    def prepare(self, lab):
        for node in lab.nodes:
            node.delay_fsync(self.amount)


class PlainChecks(Empty):
    """Typical health checks: one per second, with HAProxy's defaults."""

    title = "plain checks"

    def haproxy_cfg(self, text, own_backends):
        lines = [line for line in own_backends.splitlines(keepends=True) if NEEDED.match(line)]
        return "".join(lines).replace(" check\n", " check inter 1s\n")


class Busy(Empty):
    """A machine that is loaded by busy loops at nice 0."""

    title = "busy machine"

    @contextmanager
    def around(self, system):
        # Each loop gets its own session, because the kernel divides CPU time among sessions first.
        loops = [system.lab.client.popen("while :; do :; done", start_new_session=True) for _ in range(LOOPS)]
        try:
            yield
        finally:
            for loop in loops:
                loop.kill()
                loop.wait(10)


CONDITIONS = {
    "empty": Empty,
    "data": Data,
    "connections": Connections,
    "production": Production,
    "fsync": Fsync,
    "plain-checks": PlainChecks,
    "busy": Busy,
}


def parse_condition(text):
    """Returns the condition for NAME or, if that is an axis, NAME=AMOUNT. Raises ValueError otherwise."""
    name, _, amount = text.partition("=")
    if name not in CONDITIONS or (amount and not (CONDITIONS[name].axis and float(amount) > 0)):
        raise ValueError(text)
    condition = CONDITIONS[name]()
    condition.name = text
    condition.amount = float(amount) if amount else condition.amount
    condition.title = condition.title.format(condition.amount)
    return condition
