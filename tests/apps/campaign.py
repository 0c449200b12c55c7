# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs all applications through a series of events, and counts what happened to each."""

import math
import random
import re
import time
from collections import Counter
from dataclasses import dataclass

from .applications import APPLICATIONS, Supervised

EVENTS = {
    "switchover": "planned_switchover",
    "crash": "crash",
    "restart": "rolling_restart",
    "node-loss": "lose_node",
    "move": "move_address",
    "holder-loss": "lose_holder",
}
PLANNED = ("switchover", "restart")
ADDRESS_EVENTS = ("move", "holder-loss")  # These affect the virtual IP, and leave the primary alone.
MOVES_PER_LOST_JOB = 20
LATE_AFTER = 1.0  # Seconds after the recovery from which no job may be lost
START_WITHIN = 120.0
HANG_AFTER = 30.0  # Seconds without work, although there is a primary
ERROR_REPLY = re.compile(r"\b(UNBLOCKED|READONLY|NOREPLICAS|LOADING|NOSCRIPT|BUSY|MASTERDOWN|NOAUTH)\b")
COUNTS = ("accepted", "done", "lost", "late", "missed", "duplicated", "exits", "hangs")


@dataclass
class Event:
    """The time from just before an event until every application works again."""

    name: str
    start: float
    end: float
    recovered: float  # When the first job was accepted after the loss of the holder, or else infinity


class Campaign:
    """A context in which the applications run on the lab's client."""

    def __init__(self, system, endpoint, directory, applications=APPLICATIONS):
        self.system, self.events = system, []
        self.running = [Supervised(each, endpoint, system.lab.client, directory) for each in applications]

    def __enter__(self):
        try:
            self.require_work()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for each in self.running:
            each.stop()

    def idle_after(self, seconds):
        """Waits for every application to do a new job. Returns those that have not done so in time."""
        since = time.time()
        return _remaining(self.running, lambda each: each.has_worked_since(since), seconds)

    def require_work(self):
        idle = self.idle_after(START_WITHIN)
        assert not idle, f"no job was done; see the logs in {', '.join(str(each.directory) for each in idle)}"

    def run(self, name):
        """Causes an event, and waits until work resumes. An application that hangs is restarted."""
        if name in ADDRESS_EVENTS and self.system.is_primary_on_holder():
            self.run("switchover")
        start = self.events[-1].end if self.events else time.time()
        time.sleep(random.uniform(0.5, 1.0))  # Events must not be in step with the applications.
        lost_at = getattr(self.system, EVENTS[name])()
        for each in self.idle_after(HANG_AFTER):
            each.record("hang", name)
            each.restart()
        self.system.recover()
        self.require_work()
        recovered = self._first_accepted_after(lost_at) if name == "holder-loss" else math.inf
        self.events.append(Event(name, start, time.time(), recovered))

    def _first_accepted_after(self, since):
        return min(
            moment
            for each in self.running
            for moment, kind, _ in each.records()
            if kind == "accepted" and moment > since
        )

    def results(self):
        """Waits for outstanding jobs, and returns a row for each event and application."""
        end = self.events[-1].end

        def is_settled(each):
            # A job that is still queued behind a slow worker is not lost.
            is_overdue = time.time() > end + each.application.redelivery_s and each.has_worked_since(end)
            return is_overdue or set(each.values("accepted", until=end)) <= set(each.values("done"))

        _remaining(self.running, is_settled, START_WITHIN)
        return [tally(each, event) for event in self.events for each in self.running]


def _remaining(items, condition, seconds):
    """Returns the items for which the condition has not become true in time."""
    deadline = time.monotonic() + seconds
    while (items := [item for item in items if not condition(item)]) and time.monotonic() < deadline:
        time.sleep(0.2)
    return items


def tally(supervised, event):
    """Counts an application's records. A job belongs to the event during which it was accepted."""

    def during(kind):
        return supervised.values(kind, event.start, event.end)

    accepted, runs = during("accepted"), Counter(supervised.values("done"))
    undone = sum(job not in runs for job in accepted)
    late = sum(job not in runs for job in supervised.values("accepted", event.recovered + LATE_AFTER, event.end))
    is_pubsub = supervised.application.is_pubsub
    moments = sorted(
        moment for moment, kind, _ in supervised.records() if kind == "done" and event.start < moment <= event.end
    )
    return {
        "event": event.name,
        "start": event.start,
        "application": supervised.application.name,
        "accepted": len(accepted),
        "done": len(accepted) - undone,
        "lost": 0 if is_pubsub else undone,
        "late": 0 if is_pubsub else late,
        "missed": undone if is_pubsub else 0,
        "duplicated": sum(runs[job] > 1 for job in accepted),
        "exits": len(during("exit")),
        "hangs": len(during("hang")),
        "exceptions": dict(Counter(map(exception_type, during("error")))),
        "pause_s": round(max(b - a for a, b in zip([event.start, *moments], [*moments, event.end])), 2),
    }


def exception_type(text):
    """Returns Redis's error code if the text has one, and otherwise the class of the exception."""
    if "force unblock" in text:
        return "UNBLOCKED"
    if "read only replica" in text or "master is now a slave" in text:  # redis-py removes the code.
        return "READONLY"
    match = ERROR_REPLY.search(text)
    return match[1] if match else text.split(": ")[0]


def total(rows, field, **wanted):
    """Sums a field over the rows whose other fields have the wanted values."""
    return sum(row[field] for row in rows if wanted.items() <= row.items())


def missed_address_targets(rows):
    """Yields the targets for moves and losses of the holder that an application has missed."""
    rows = [row for row in rows if row["event"] in ADDRESS_EVENTS]
    for name in dict.fromkeys(row["application"] for row in rows):
        moves = sum((row["application"], row["event"]) == (name, "move") for row in rows)
        if (lost := total(rows, "lost", application=name, event="move")) > math.ceil(moves / MOVES_PER_LOST_JOB):
            yield f"{name}: {lost} jobs lost in {moves} moves of the virtual IP"
        if late := total(rows, "late", application=name):
            yield f"{name}: {late} jobs lost after the recovery from a lost holder"
        if hangs := total(rows, "hangs", application=name):
            yield f"{name}: {hangs} hangs after the virtual IP had moved"


def table(rows):
    """Formats rows as a Markdown table, with a line for each application and kind of event."""
    lines = [
        f"| Application | Events | {' | '.join(map(str.capitalize, COUNTS))} | Pause: median, maximum | Exceptions |",
        "|---" * (len(COUNTS) + 4) + "|",
    ]
    for name in dict.fromkeys(row["application"] for row in rows):
        for event in EVENTS:
            group = [row for row in rows if (row["application"], row["event"]) == (name, event)]
            if not group:
                continue
            pauses = sorted(row["pause_s"] for row in group)
            exceptions = sum((Counter(row["exceptions"]) for row in group), Counter())
            cells = (
                name,
                f"{len(group)} {event}",
                *(total(group, field) for field in COUNTS),
                f"{pauses[len(pauses) // 2]:.1f}, {pauses[-1]:.1f}",
                ", ".join(f"{count} {name}" for name, count in exceptions.most_common()),
            )
            lines.append(f"| {' | '.join(map(str, cells))} |")
    return "\n".join(lines)
