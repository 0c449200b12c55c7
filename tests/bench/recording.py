# SPDX-License-Identifier: GPL-2.0-or-later
"""Records one run from the clients' point of view: write downtime, errors and lost writes.

A run begins with a healthy system and five seconds of writes. It ends when all running servers are healthy
again, or after a minute.
"""

import os
import time
from contextlib import contextmanager
from math import inf

from lab import LabTimeout
from observer import ObserverError

WARM_UP = 5.0  # Seconds of writes before the fault
RESUME_TIMEOUT = 120.0  # Seconds until the benchmark gives up and restores the system itself
HEALTHY_TIMEOUT = 60.0  # Seconds for the running servers to become healthy
REDUNDANT_TIMEOUT = 900.0  # Seconds for a failed server to be refilled
COOL_DOWN = 2.0  # Seconds of writes after that
AFTERMATH = 2.0  # Seconds after writes have resumed in which a further gap belongs to the failover
STEP = 0.1  # Resolution of the write rate curve, in seconds
SILENT = 2.0  # A writer that is idle this long at the end counts as not recovered
WRITERS = ("plain", "confirmed")
TIMEOUT = 5.0  # Timeout of the writers, typical of applications


class Recording:
    """One run. `result` is set when it has finished."""

    def __init__(self, system, observer):
        self.system, self.observer = system, observer
        self.started = self.injected = None  # Start and end of the fault injection
        self.settled = inf  # A gap that begins after this is not part of the failover.
        self.load = os.getloadavg()[0]
        self.back, self.moved = True, True
        self.boots = {node: node.pid for node in system.lab.nodes}
        self.redundant_s = self.result = None
        self.recorded_before_s = system.recorded_downtime_s()

    def warm_up(self, seconds):
        self.observer.wait_writes_after(time.monotonic(), 30)
        self.keep_writing(seconds)

    def fault(self, action):
        self.started = time.monotonic()
        action()
        self.injected = time.monotonic()

    def wait_writes_resume(self):
        """Waits until both writers have had a write acknowledged since the fault was injected."""
        try:
            self.system.lab.wait(
                lambda: self.observer.has_written_after(self.injected), RESUME_TIMEOUT, "writes resume"
            )
        except LabTimeout:
            self.back = False

    def wait_primary_changed(self, old):
        """Waits until a node other than `old` is the primary."""
        self.moved = self._wait(lambda: self.system.primary() not in (None, old), "the role moves")

    def wait_healthy(self):
        """Waits until the running servers are healthy. A timeout shows up in the other results."""
        lab, self.settled = self.system.lab, time.monotonic() + AFTERMATH

        def lacks_node():
            return not all(node.is_on for node in lab.nodes)

        if self.back and self.system.restarts_servers and not lacks_node():
            self.system.restart_servers()
            lab.wait(lambda: lacks_node() or self.system.is_redundant(), REDUNDANT_TIMEOUT, "redundancy", every=0.3)
            self.redundant_s = None if lacks_node() else round(time.monotonic() - self.started, 1)
        self._wait(lambda: self.system.health_problem() is None, "the system is healthy")
        self.keep_writing(COOL_DOWN)

    def _wait(self, condition, why):
        try:
            return self.system.lab.wait(
                condition, HEALTHY_TIMEOUT + self.system.ring_change_s, f"{self.system.title}: {why}", every=0.3
            )
        except LabTimeout:
            return False

    def until(self, seconds):
        """Waits until the given number of seconds has passed since the fault."""
        self.keep_writing(max(0.0, self.started + seconds - time.monotonic()))

    @staticmethod
    def keep_writing(seconds):
        """Lets the writers run for some seconds."""
        time.sleep(seconds)

    def finish(self):
        end = time.monotonic()
        if not self.back:
            self.system.restore()
        try:
            verdict = self.observer.finish()
        except ObserverError as failure:
            self.result = {"error": str(failure)}
        else:
            self.result = self._result(verdict, end)
        if not self.moved:
            self.result = {"error": f"the role did not move within {HEALTHY_TIMEOUT:g} s"}

    def _result(self, verdict, end):
        lost_plain = sum(name.startswith("plain ") for name in verdict.lost_acknowledged)
        lost = {"plain": lost_plain, "confirmed": len(verdict.lost_confirmed)}
        outage = {name: round(longest_gap(verdict.times[name], self.started, end), 3) for name in WRITERS}
        back = {name: has_recovered(verdict.times[name], self.started, end) for name in WRITERS}
        during, later = split_gaps(verdict.times["plain"], self.started, self.settled, end)
        before_s, after_s = self.recorded_before_s, self.system.recorded_downtime_s()
        return {
            "outage_s": outage,
            "failover_gap_s": round(during, 3),
            "later_gap_s": round(later, 3),
            "came_back": back,
            "lost": lost,
            "errors": verdict.errors["plain"],
            "acknowledged": {name: len(verdict.times[name]) for name in WRITERS},
            "reads": verdict.reads,
            "oldest_read_s": verdict.oldest_read_s,
            "two_primaries_s": round(sum(o["to"] - o["from"] for o in verdict.two_at_once), 3),
            "redundant_s": self.redundant_s,
            "nodes_lost": sum(node.pid != pid for node, pid in self.boots.items()),
            "recorded_s": None if None in (before_s, after_s) else round(after_s - before_s, 3),
            "load": round(self.load, 2),
            "curve": curve(verdict.times["plain"], self.started, end),
        }


@contextmanager
def recorded(system, write_to=None, warm_up=WARM_UP):
    """Yields a Recording with two warmed-up writers, and verifies all acknowledged writes afterwards."""
    with system.cluster.observer(write_to, timeout=TIMEOUT) as observer:
        record = Recording(system, observer)
        record.warm_up(warm_up)
        yield record
        record.finish()


def split_gaps(times, started, settled, end):
    """Returns the longest time without a write that begins before `settled`, and the longest that begins later.

    Both are from the last write before `started` until `end`.
    """
    before = [t for t in times if t <= started]
    moments = [*before[-1:], *(t for t in times if started < t <= end), end]
    gaps = [(earlier >= settled, later - earlier) for earlier, later in zip(moments, moments[1:])]
    return [max((gap for is_later, gap in gaps if is_later == wanted), default=0) for wanted in (False, True)]


def longest_gap(times, started, end):
    return max(split_gaps(times, started, inf, end))


def has_recovered(times, started, end):
    """Returns true if a writer resumed in time and kept writing. Writes after `end` may be due to our repair."""
    return longest_gap(times, started, end) < RESUME_TIMEOUT and any(end - SILENT < t <= end for t in times)


def curve(times, started, end):
    """Returns writes per second as {"from": seconds after the fault, "step": seconds, "rate": [...]}."""
    start = -int(WARM_UP / STEP)
    count = [0] * (int((end - started) / STEP) - start)
    for t in times:
        index = int((t - started) // STEP) - start
        if 0 <= index < len(count):
            count[index] += 1
    return {"from": start * STEP, "step": STEP, "rate": [round(n / STEP) for n in count]}
