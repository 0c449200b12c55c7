# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds out on which disks the acknowledged writes are, by loading the files of nodes that are off."""

import itertools
import shutil
import subprocess
import tempfile
import threading
import time
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from cluster.helpers.setup_cluster import DATA
from observer.resp import Connection, Refused
from ports import unused_port
from valkey import PROGRAM, named
from waits import until

PAUSE_S = 0.01


class SetWriter:
    """Adds numbers to one set through the virtual IP, so that a slow save takes no longer for it."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged = []  # (number, time of sending, value of the key `dataset` at that write)

    def _write(self, connection, number):
        sent = time.monotonic()
        script = "redis.call('SADD', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[2])"
        self.acknowledged.append((number, sent, connection.call("EVAL", script, 2, "written", "dataset", number)))

    def _write_until(self, stop):
        numbers, address = itertools.count(), (self.cluster.address, self.cluster.writes_port)
        while not stop.wait(PAUSE_S):
            with suppress(OSError, Refused):
                with self.cluster.lab.client.network():
                    connection = Connection(address, self.cluster.password, 1, 5)
                with closing(connection):
                    while not stop.wait(PAUSE_S):
                        self._write(connection, next(numbers))

    @contextmanager
    def writing(self):
        stop = threading.Event()
        thread = threading.Thread(target=self._write_until, args=(stop,))
        thread.start()
        try:
            yield self
        finally:
            stop.set()
            thread.join()

    def wait_writes(self, count=10):
        goal = len(self.acknowledged) + count
        self.cluster.wait(lambda: len(self.acknowledged) >= goal, 120, "writes are acknowledged", every=PAUSE_S)


def numbers_on_disk(node):
    """Returns the numbers of a SetWriter that a server would load from the AOF of a node that is off."""
    aof, port = node.on_disk(named(DATA)) / "appendonlydir", unused_port()

    def load():
        assert server.poll() is None, f"the AOF of {node.name} cannot be loaded"
        with suppress(OSError, Refused), closing(Connection(("127.0.0.1", port), None, 5, 30)) as connection:
            return [connection.call("SMEMBERS", "written")]

    if not (aof / "appendonly.aof.manifest").exists():
        return set()
    with tempfile.TemporaryDirectory(prefix="redis-ha-disk-") as directory:
        shutil.copytree(aof, Path(directory, aof.name))
        options = ["--port", str(port), "--bind", "127.0.0.1", "--dir", directory, "--appendonly", "yes"]
        with subprocess.Popen([PROGRAM, *options], stdout=subprocess.DEVNULL) as server:
            try:
                return set(map(int, until(load, "the copy is loaded")[0]))
            finally:
                server.kill()


def assert_on_most_disks(lab, numbers):
    disks = [numbers_on_disk(node) for node in lab.nodes]
    lacking = [number for number in numbers if 2 * sum(number in disk for disk in disks) <= len(disks)]
    print(f"{len(numbers)} acknowledged writes; each disk lacks {[len(set(numbers) - disk) for disk in disks]}")
    assert not lacking, f"{len(lacking)} of {len(numbers)} acknowledged writes are on too few disks"
