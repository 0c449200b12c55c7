# SPDX-License-Identifier: GPL-2.0-or-later
"""The conditions under which faults are injected. Each differs from Empty in one respect."""

import os
import re
import subprocess
from contextlib import contextmanager, suppress

from lab import LabError

VALUE_BYTES = 10 ** 6
BATCH = 32            # Values per batch; a replica that lags further would be disconnected
LOOPS = 8

# The lines that haproxy.cfg needs in order to work. Everything else is left at HAProxy's defaults.
NEEDED = re.compile(r"^(\S| +(stats socket|user|group|set-var|mode|timeout (connect|client|server)|option tcp-check"
                    r"|tcp-check|bind|server)\b)")


class Empty:
    """An empty dataset, the example's haproxy.cfg, and an idle machine."""

    title = "empty, quiet"

    def __init__(self, gigabytes):
        self.gigabytes = gigabytes

    def haproxy_cfg(self, text, own_backends):
        """Returns the haproxy.cfg to deploy, given that of the system, and one that lists the servers."""
        return text

    @contextmanager
    def around(self, system):
        """Establishes the condition for the duration of a run."""
        yield


class Data(Empty):
    """A dataset of the given size in GB."""

    title = "{:g} GB of data"

    @contextmanager
    def around(self, system):
        count, primary = int(self.gigabytes * 10 ** 9 / VALUE_BYTES), system.primary()
        if system.cluster.redis(primary, "EXISTS", f"data:{count - 1}") == "0":
            fill(system, system.lab.node(primary), count)
        for node in system.lab.nodes:  # Periodic saves would compete for the shared CPUs and disk.
            system.cluster.redis(node.name, "CONFIG", "SET", "save", "")
        save(system, primary)
        yield


def fill(system, primary, count):
    """Fills the primary with random values, and waits for both replicas after each batch."""
    value = os.urandom(VALUE_BYTES)
    pipe = system.lab.client.popen(["timeout", "600", "redis-cli", "-h", primary.address, "--pipe"],
                                   stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env={"REDISCLI_AUTH": system.example.password})
    with suppress(BrokenPipeError), pipe.stdin as stream:
        for number in range(count):
            key = b"data:%d" % number
            stream.write(b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n" % (len(key), key, VALUE_BYTES, value))
            if number % BATCH == 0:
                stream.write(b"WAIT 2 60000\r\n")
    pipe.wait(600)  # A primary that is too busy to read replica ACKs rejects some writes.
    if system.cluster.redis(primary.name, "EXISTS", f"data:{count - 1}") == "0":
        raise LabError(f"{primary.name}: the data could not be written")


def save(system, name):
    """Saves the dataset, so that a restarted server can resynchronize partially.

    This models a site where saves are more frequent than failovers.
    """
    def is_saving():
        return system.cluster.info(name, "persistence")["rdb_bgsave_in_progress"] != "0"
    system.lab.wait(lambda: not is_saving() and system.cluster.redis(name, "BGSAVE"), 120, f"{name} begins to save")
    system.lab.wait(lambda: not is_saving(), 120, f"{name} has saved")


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


CONDITIONS = {"empty": Empty, "data": Data, "plain-checks": PlainChecks, "busy": Busy}
