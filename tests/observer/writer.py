# SPDX-License-Identifier: GPL-2.0-or-later
"""A client that writes through the virtual IP and records which writes were acknowledged.

It uses one connection. After an error it reconnects immediately, and then every 20 ms. Each write
has its own key, so it can be verified later. With `confirm`, each write is followed by WAIT 1, and
counts as confirmed if at least one replica has it.
"""

import threading
import time

from .resp import Connection, Refused

INTERVAL = 0.005  # Seconds between successful writes
RETRY = 0.02  # Seconds between consecutive failures
WAIT_MS = 500  # Timeout of WAIT
BATCH = 500


class Writer(threading.Thread):
    """Writes until stop() is called. Other threads may read the counts at any time."""

    def __init__(self, name, address, password, confirm, emit, run, **timeouts):
        """`timeouts` are passed to Connection: connect_within and answer_within."""
        super().__init__(name=name, daemon=True)
        self.timeouts = timeouts
        self.address, self.password, self.confirm, self.emit = address, password, confirm, emit
        self.prefix = f"observer:{run}:{name}:"
        self.attempts = 0
        self.acknowledged = []  # Numbers of the acknowledged writes
        self.confirmed = []  # Numbers of those that a replica also confirmed
        self.last_ok = None  # Time of the last successful write
        self.times = []  # Times of all successful writes
        self.errors = {}  # {error name: count}
        self._stopping = threading.Event()
        self._connection = None
        self._last_error = None  # Error of the last write, if it failed

    def run(self):
        while not self._stopping.is_set():
            self.attempts += 1
            try:
                self._write(self.attempts)
                self._stopping.wait(INTERVAL)
            except (OSError, Refused) as failure:
                is_repeated = self._last_error is not None
                self._failed(failure)
                self._stopping.wait(RETRY if is_repeated else 0)
        self._drop()

    def stop(self):
        self._stopping.set()
        self.join(10)

    def _write(self, number):
        if self._connection is None:
            self._connection = Connection(self.address, self.password, **self.timeouts)
        self._connection.call("SET", f"{self.prefix}{number}", number)
        self.acknowledged.append(number)
        if self.confirm:
            if self._connection.call("WAIT", 1, WAIT_MS) < 1:
                raise Refused("WAIT 1 returned 0: no replica confirmed the write")
            self.confirmed.append(number)
        self._succeeded()

    def _succeeded(self):
        now = time.monotonic()
        if self._last_error or self.last_ok is None:
            self.emit(event="writes", writer=self.name, t=now, up=True, gap=now - self.last_ok if self.last_ok else 0.0)
        self.last_ok, self._last_error = now, None
        self.times.append(now)

    def _failed(self, failure):
        self._drop()
        why = str(failure) or type(failure).__name__
        error_name = why.split()[0] if isinstance(failure, Refused) else type(failure).__name__.removesuffix("Error")
        self.errors[error_name] = self.errors.get(error_name, 0) + 1
        if self._last_error != why:
            self._last_error = why
            self.emit(event="writes", writer=self.name, t=time.monotonic(), up=False, why=why)

    def _drop(self):
        if self._connection:
            self._connection.close()
            self._connection = None

    def report(self):
        return {"acknowledged": len(self.acknowledged), "confirmed": len(self.confirmed), "last_ok": self.last_ok}

    def missing(self, deadline):
        """Returns the numbers of the acknowledged writes that are missing, read through the same
        address.

        Raises OSError or Refused if they cannot be read before `deadline`, a time.monotonic()
        value.
        """
        lost, pending = [], list(self.acknowledged)
        while pending:
            batch = pending[:BATCH]
            try:
                values = self._read(batch)
            except (OSError, Refused):
                self._drop()
                if time.monotonic() >= deadline:
                    raise
                time.sleep(RETRY)
                continue
            lost += [n for n, value in zip(batch, values) if value != str(n)]
            del pending[:BATCH]
        self._drop()
        return lost

    def _read(self, numbers):
        if self._connection is None:
            self._connection = Connection(self.address, self.password, answer_within=5.0)
        return self._connection.call("MGET", *(f"{self.prefix}{n}" for n in numbers))
