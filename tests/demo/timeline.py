# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds the timeline of a failover from the observer's events.

An entry consists of a time on the monotonic clock, a node name or "", and a description.
"""

import time


class Timeline:
    """The events after the primary was killed."""

    def __init__(self, observer, old):
        self.observer, self.old = observer, old
        self.killed = None  # When the observer saw the server go down
        self.promoted = None  # (node, time) of the latest promotion
        self._seen = len(observer.events)
        self._writing = set()
        self._last = time.monotonic()

    def new_entries(self, quiet):
        """Returns (ms since the kill, node, text) for each event since the previous call.

        After `quiet` seconds without an event, it returns a progress entry instead.
        """
        events = self.observer.events[self._seen :]
        self._seen += len(events)
        entries = [entry for event in events for entry in self._entries_for(event)]
        if entries:
            self._last = time.monotonic()
        elif self.killed and time.monotonic() - self._last > quiet:
            self._last = time.monotonic()
            states = ", ".join(f"{node} {state}" for node, state in sorted(self.observer.state.items()))
            entries = [(self._last, "", f"still waiting; server states: {states}")]
        return [((t - self.killed) * 1000, node, text) for t, node, text in sorted(entries)]

    def _entries_for(self, event):
        if event["event"] == "server":
            return self._server_entries(event["server"], event["state"], event["t"])
        if event["event"] == "writes" and self.killed:
            return self._write_entries(event)
        if event["event"] == "two-at-once":
            return [(event["t"], "", f"{' and '.join(event['servers'])} both accept writes")]
        return []

    def _server_entries(self, node, state, when):
        if self.killed is None and node == self.old and state in ("down", "hangs"):
            self.killed = when
            return [(when, node, "redis-server killed with -9")]
        if state == "primary" and (self.killed or node != self.old):
            self.killed = self.killed or when
            self.promoted = (node, when)
            return [(when, node, "promoted")]
        # The other replica is not shown, because it can change its primary between two polls.
        if state == "replica" and self.promoted and node == self.old:
            return [(when, node, f"restarted as a replica of {self.promoted[0]}")]
        return []

    def _write_entries(self, event):
        if not event["up"] or event["writer"] in self._writing:
            return []
        self._writing.add(event["writer"])
        texts = {"plain": "first write acknowledged", "confirmed": "first write confirmed by a replica"}
        return [(event["t"], "", texts[event["writer"]])]
