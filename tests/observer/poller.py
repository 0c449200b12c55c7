# SPDX-License-Identifier: GPL-2.0-or-later
"""Polls each Redis server directly for its role, and tries to write to it.

The reported role is only used for the timeline. Split-brain is detected by writing: a server was a
second primary if it acknowledged writes both before and after another server did, and rejected none
in between.
"""

import threading
import time

from .resp import Connection, Refused, fields

INTERVAL = 0.02
TIMEOUT = 0.5


class SplitBrainDetector:
    """Detects overlapping periods in which servers accept writes, using request and reply times."""

    def __init__(self, emit):
        self.emit = emit
        self._overlaps = []  # [{"servers": sorted pair, "from": time, "to": time}]
        self._ongoing = {}  # {sorted pair: its overlap, until one of the two periods ends}
        self._since = {}  # {server: reply time of the first write in its current period}
        self._suspects = {}  # {server: {other server: reply time of a write that it accepted meanwhile}}
        self._lock = threading.Lock()

    def accepted(self, server, sent, replied):
        """Records that a server accepted a write at some time between `sent` and `replied`."""
        with self._lock:
            for other, when in self._suspects.pop(server, {}).items():
                if when <= sent:
                    self._overlap(server, other, when, sent)
                else:
                    self._suspects.setdefault(server, {})[other] = when
            for other, since in self._since.items():
                if other != server and since <= sent:
                    self._suspects.setdefault(other, {}).setdefault(server, replied)
            self._since.setdefault(server, replied)

    def refused(self, server):
        """Records that a server rejected a write or did not respond, which ends its current period."""
        with self._lock:
            self._since.pop(server, None)
            self._suspects.pop(server, None)
            self._ongoing = {pair: overlap for pair, overlap in self._ongoing.items() if server not in pair}

    def _overlap(self, server, other, start, end):
        pair = tuple(sorted((server, other)))
        if pair not in self._ongoing:
            self._ongoing[pair] = {"servers": pair, "from": start}
            self._overlaps.append(self._ongoing[pair])
            self.emit(event="two-at-once", servers=pair, t=end)
        self._ongoing[pair]["to"] = end

    def report(self):
        with self._lock:
            return [dict(overlap) for overlap in self._overlaps]


class Poller(threading.Thread):
    """Polls one server."""

    def __init__(self, server, address, password, detector, emit):
        super().__init__(name=server, daemon=True)
        self.address, self.password, self.detector, self.emit = address, password, detector, emit
        self.state = None
        self._stopping = threading.Event()
        self._connection = None
        self._count = 0

    def run(self):
        while not self._stopping.is_set():
            start = time.monotonic()
            self._set_state(self._poll())
            self._stopping.wait(max(0.0, INTERVAL - (time.monotonic() - start)))

    def stop(self):
        self._stopping.set()
        self.join(10)

    def _poll(self):
        """Returns "primary", "replica", "unlinked", "hangs", "down", or the code of an error reply."""
        try:
            if self._connection is None:
                self._connection = Connection(self.address, self.password, TIMEOUT, TIMEOUT)
            info = fields(self._connection.call("INFO", "replication"))
            self._try_write()
        except Refused as failure:
            self.detector.refused(self.name)
            return str(failure).split(" ")[0].lower()
        except OSError as failure:
            self._disconnect()
            return "hangs" if isinstance(failure, TimeoutError) else "down"
        if info.get("role") == "master":
            return "primary"
        return "replica" if info.get("master_link_status") == "up" else "unlinked"

    def _try_write(self):
        self._count += 1
        sent = time.monotonic()
        try:
            self._connection.call("SET", f"observer:probe:{self.name}", self._count)
        except Refused:
            self.detector.refused(self.name)
        else:
            self.detector.accepted(self.name, sent, time.monotonic())

    def _disconnect(self):
        """Closes the connection. A write without a reply has an unknown outcome, and proves nothing."""
        self.detector.refused(self.name)
        if self._connection:
            self._connection.close()
            self._connection = None

    def _set_state(self, state):
        if state != self.state:
            self.state = state
            self.emit(event="server", server=self.name, t=time.monotonic(), state=state)
