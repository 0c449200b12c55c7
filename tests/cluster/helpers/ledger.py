# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes through the virtual IP in several ways, and knows what each server must and must not have afterwards."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress

from observer.resp import Connection, Refused

VALUE = "v" * 100
PAUSE_S = 0.02
SCRIPT = "for _, key in ipairs(KEYS) do redis.call('APPEND', key, ARGV[1]) end"
# Each write creates two keys at once. APPEND shows if it was applied twice.
WRITES = (
    lambda a, b: [("MSET", a, VALUE, b, VALUE)],
    lambda a, b: [("MULTI",), ("APPEND", a, VALUE), ("APPEND", b, VALUE), ("EXEC",)],
    lambda a, b: [("EVAL", SCRIPT, 2, a, b, VALUE)],
)
PRESENT, ABSENT = {(VALUE, VALUE)}, {(None, None)}
EITHER = PRESENT | ABSENT


def keys(number):
    return f"ledger:{number}:a", f"ledger:{number}:b"


class Ledger:
    def __init__(self, cluster, user="default"):
        self.cluster, self.user = cluster, user
        self.allowed = {}  # The values that the keys of each write may have
        self.times = []  # When each write was acknowledged
        self._numbers = itertools.count()
        self._stock = []  # The writes that the writers delete while the memory is full
        self.flush()

    @contextmanager
    def connection(self, host, **timeouts):
        with self.cluster.lab.client.network():
            connection = Connection((host, self.cluster.node_port), **timeouts)
        with closing(connection):
            connection.call("AUTH", self.user, self.cluster.password)
            yield connection

    def _send(self, connection, number, commands, outcome):
        self.allowed[number] = EITHER
        connection.send_pipeline(commands)
        for _ in commands:
            connection.read()
        self.allowed[number] = outcome
        self.times.append(time.monotonic())

    def _write_until(self, stop):
        while not stop.wait(PAUSE_S):
            with suppress(OSError, Refused), self.connection(self.cluster.address) as connection:
                while not stop.wait(PAUSE_S):
                    if self._stock:
                        number = self._stock.pop()
                        self._send(connection, number, [("DEL", *keys(number))], ABSENT)
                    else:
                        number = next(self._numbers)
                        self._send(connection, number, WRITES[number % len(WRITES)](*keys(number)), PRESENT)

    @contextmanager
    def writing(self, clients=4):
        stop = threading.Event()
        with ThreadPoolExecutor(clients) as pool:
            writers = [pool.submit(self._write_until, stop) for _ in range(clients)]
            try:
                yield
            finally:
                stop.set()
        for writer in writers:
            writer.result()

    def wait_writes(self, count):
        goal = len(self.times) + count
        self.cluster.wait(
            lambda: len(self.times) >= goal, 60, "writes are acknowledged without an operator", every=PAUSE_S
        )

    def write(self, count):
        with self.writing():
            self.wait_writes(count)

    def flush(self):
        """Runs FLUSHALL. No writer may be running."""
        self.cluster.via_vip_retrying("FLUSHALL")
        self.allowed = dict.fromkeys(self.allowed, ABSENT)

    @contextmanager
    def memory_full(self, maxmemory):
        """Exceeds maxmemory on all servers. Redis then accepts no writes but deletions, so the writers send those."""
        self._stock = list(itertools.islice(self._numbers, 2000))
        self.cluster.via_vip_retrying(
            "MSET", *(part for number in self._stock for key in keys(number) for part in (key, VALUE))
        )
        self.allowed.update(dict.fromkeys(self._stock, PRESENT))
        self.cluster.via_vip_retrying("SETRANGE", "ballast", maxmemory, "x")
        assert self.cluster.via_vip_retrying("SET", "refused", 1).startswith("OOM")
        yield
        self._stock = []
        self.cluster.via_vip_retrying("DEL", "ballast")

    def verify(self):
        """Asserts that each running server has all acknowledged writes, and the same whole ones of the others."""
        self.cluster.wait_replicated()
        for node in self.cluster.servers_on():
            with self.connection(node.address, connect_within=30, answer_within=30) as connection:
                values = connection.call("MGET", *(key for number in self.allowed for key in keys(number)))
            found = dict(zip(self.allowed, zip(values[::2], values[1::2])))
            wrong = [number for number, pair in found.items() if pair not in self.allowed[number]]
            assert not wrong, f"{node.name} has lost or changed {len(wrong)} of {len(found)} writes: {wrong[:10]}"
            self.allowed = {number: {pair} for number, pair in found.items()}
