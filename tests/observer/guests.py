# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy clients that count connection failures and measure how stale their reads are.

The outcomes are counted under these keys, which appear in the report:

    served, answered, read   the request succeeded
    refused, no way          the connection was refused, or timed out
    cut at once, cut         the connection was closed before, or during, a request
    silence                  the reply timed out
    wrong server             the write was rejected, normally by a replica
    lost, not taken          a request without a reply had, or had not, been executed
"""

import threading
import time

from .resp import Connection, Refused

CONNECT_TIMEOUT, REPLY_TIMEOUT = 15.0, 15.0


class Client(threading.Thread):
    """Repeats step() until stop() is called, and counts the outcomes."""

    interval = 0.01  # Seconds between steps
    connect_within, answer_within = CONNECT_TIMEOUT, REPLY_TIMEOUT

    def __init__(self, name, address, password):
        super().__init__(name=name, daemon=True)
        self.address, self.password = address, password
        self.counts = {}
        self.connection = None
        self._stopping = threading.Event()

    def run(self):
        while not self._stopping.is_set():
            self.step()
            self._stopping.wait(self.interval)
        self.drop()

    def stop(self):
        self._stopping.set()
        self.join(3 * REPLY_TIMEOUT)

    def step(self):
        raise NotImplementedError

    def count(self, outcome):
        self.counts[outcome] = self.counts.get(outcome, 0) + 1

    def connect(self):
        """Connects if necessary, and returns true if there is a connection."""
        try:
            self.connection = self.connection or Connection(
                self.address, self.password, self.connect_within, self.answer_within
            )
        except ConnectionRefusedError:
            self.count("refused")
        except TimeoutError:
            self.count("no way")
        except (OSError, Refused):
            self.count("cut at once")  # No request had been sent yet.
        return self.connection is not None

    def drop(self):
        if self.connection:
            self.connection.close()
            self.connection = None


class Visitor(Client):
    """A client that opens a new connection for each write."""

    def step(self):
        if not self.connect():
            return
        try:
            self.connection.call("SET", "visitor", self.name)
            self.count("served")
        except Refused:
            self.count("wrong server")
        except OSError:
            self.count("cut")
        self.drop()


class Guest(Client):
    """A client with a persistent connection.

    Each request increments a private counter. Reading that counter after a reconnect shows whether
    a request without a reply was executed.
    """

    def __init__(self, name, address, password, run):
        super().__init__(name, address, password)
        self.key, self.value, self.in_doubt = f"guest:{run}:{name}", 0, False

    def step(self):
        if not self.connect():
            return
        try:
            if self.in_doubt:
                self._resolve_doubt()
            self.value = self.connection.call("INCR", self.key)
            self.count("answered")
        except (OSError, Refused) as failure:
            self.count("silence" if isinstance(failure, TimeoutError) else "cut")
            self.in_doubt = True
            self.drop()

    def _resolve_doubt(self):
        found = int(self.connection.call("GET", self.key) or 0)
        self.count("lost" if found > self.value else "not taken")
        self.value, self.in_doubt = found, False


class Clock(Client):
    """Keeps writing an increasing number, and records when each write was acknowledged."""

    interval = 0.02
    connect_within, answer_within = 0.3, 1.0

    def __init__(self, name, address, password, run):
        super().__init__(name, address, password)
        self.key, self.acknowledged_at = f"clock:{run}", []

    def step(self):
        if not self.connect():
            return
        try:
            self.connection.call("SET", self.key, len(self.acknowledged_at))
            self.acknowledged_at.append(time.monotonic())
        except (OSError, Refused):
            self.drop()


class Reader(Client):
    """Reads the Clock's key. A value's age is the time since the next value was acknowledged."""

    interval = 0.02

    def __init__(self, name, address, password, clock):
        super().__init__(name, address, password)
        self.clock, self.oldest = clock, 0.0

    def step(self):
        if not self.connect():
            return
        sent = time.monotonic()
        try:
            found = int(self.connection.call("GET", self.clock.key) or -1)
        except (OSError, Refused):
            self.count("cut")
            self.drop()
            return
        self.count("read")
        superseded = self.clock.acknowledged_at[found + 1 : found + 2]
        if superseded:
            self.oldest = max(self.oldest, sent - superseded[0])
