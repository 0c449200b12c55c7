# SPDX-License-Identifier: GPL-2.0-or-later
"""Starts the programs of this directory, collects their events, and requests their reports."""

import json
import queue
import subprocess
import threading
import time
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import dropwhile
from pathlib import Path

OBSERVE, VISIT, OLD_AND_NEW = (Path(__file__).with_name(name) for name in ("observe", "visit", "old_and_new"))
CROWD, POLL_READY = (Path(__file__).with_name(name) for name in ("crowd", "poll_ready"))
REPORT_TIMEOUT = 120.0  # `finish` reads all writes back, which takes a while.
RESUMPTION_S = 0.5  # All processes of a node have run within this time after a freeze.


class ObserverError(Exception):
    """The observer exited, did not respond, or did not see an expected event in time."""


@dataclass
class Verdict:
    """The outcome of all writes and reads of an observation."""

    acknowledged: int  # Writes that were acknowledged, of both writers
    confirmed: int  # Those that WAIT 1 also confirmed
    lost_acknowledged: list  # Acknowledged writes that are missing
    lost_confirmed: list  # Confirmed writes that are missing; must be empty
    two_at_once: list  # Pairs of servers that accepted writes at the same time; must be empty
    reads: int  # Successful reads
    oldest_read_s: float  # Age of the stalest read, or None without a reader
    times: dict  # {writer: times at which its writes succeeded, including any WAIT}
    errors: dict  # {writer: {error name: count}}

    def longest_gap(self, writer):
        """Returns the longest time in seconds between two successful writes of a writer."""
        times = self.times[writer]
        return max((late - early for early, late in zip(times, times[1:])), default=0.0)


class Program:
    """A program that runs on a lab member, and prints events and reports as lines of JSON."""

    def __init__(self, client, *argv):
        self.client, self.argv = client, [str(arg) for arg in argv]
        self.events = []  # All events, in the order received
        self._reports = queue.Queue()
        self._changed = threading.Condition()
        self._process = self._reader = None

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.end()

    def start(self):
        self._process = self.client.popen(
            self.argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        return self

    def end(self):
        """Stops the program. Calling it again has no effect."""
        if self._process is None:
            return
        self._process.stdin.close()
        try:
            self._process.wait(5)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait(5)
        self._reader.join(5)
        self._process.stdout.close()
        self._process.stderr.close()
        self._process = None

    def _read(self):
        for line in self._process.stdout:
            event = json.loads(line)
            with self._changed:
                if event["event"] == "report":
                    self._reports.put(event)
                else:
                    self._on_event(event)
                self._changed.notify_all()
        self._reports.put(None)

    def _on_event(self, event):
        self.events.append(event)

    def _request(self, command):
        try:
            self._process.stdin.write(command + "\n")
            self._process.stdin.flush()
            report = self._reports.get(timeout=REPORT_TIMEOUT)
        except (BrokenPipeError, queue.Empty):
            report = None
        if report is None:
            raise ObserverError(f"{Path(self.argv[0]).name} did not respond to '{command}': {self._exit_details()}")
        return report

    def _exit_details(self):
        if self._process.poll() is None:
            return "it is still running"
        return self._process.stderr.read().strip()[-500:] or f"exit {self._process.returncode}"


class Observer(Program):
    """Runs two writers, a poller for each server, and optionally a reader."""

    def __init__(
        self,
        client,
        write_to,
        servers,
        password_file=None,
        read_back_within=45.0,
        patience=0.0,
        read_from=None,
        timeout=None,
    ):
        """Describes an observation without starting it.

        read_from: the address for reads. Without it, there is no reader.
        patience: minimum timeout of all waits in seconds, for tests on busy machines.
        timeout: the writers' connect and reply timeout in seconds.
        """
        super().__init__(client, OBSERVE, "--write", _text(write_to), f"--read-back-within={read_back_within}")
        for name, where in servers.items():
            self.argv += ["--server", f"{name}={_text(where)}"]
        if read_from:
            self.argv += ["--read", _text(read_from)]
        if timeout:
            self.argv += [f"--connect-within={timeout}", f"--answer-within={timeout}"]
        if password_file:
            self.argv += ["--password-file", str(password_file)]
        self.patience = patience
        self.state = {}  # {server: latest state}
        self.verdict = None  # Set by finish()
        self._resumptions = []  # (server, began, ended)

    def _on_event(self, event):
        super()._on_event(event)
        if event["event"] == "server":
            self.state[event["server"]] = event["state"]

    def report(self):
        """Returns the current counts."""
        return self._request("report")

    def has_written_after(self, moment):
        """Returns true if both writers have had a write acknowledged after a time.monotonic() value."""
        writers = self.report()["writers"].values()
        return all(w["last_ok"] is not None and w["last_ok"] > moment for w in writers)

    def wait_writes_after(self, moment, within):
        """Waits until both writers have had a write acknowledged after `moment`."""
        within = max(within, self.patience)
        deadline = time.monotonic() + within
        while not self.has_written_after(moment):
            if time.monotonic() >= deadline:
                raise ObserverError(
                    f"no write was acknowledged within {within:g} s; servers: {self.state},"
                    f" last events: {self.events[-5:]}"
                )
            time.sleep(0.05)

    def states(self, server, since=0.0):
        """Returns the states that a server has entered since the given time, in order."""
        with self._changed:
            return [
                e["state"] for e in self.events if e["event"] == "server" and e["server"] == server and e["t"] >= since
            ]

    def first_answer_after_silence(self, server, since):
        """Returns the first state of a server after it was down or hung since `since`, or None."""
        silence = ("down", "hangs")
        states = dropwhile(lambda state: state not in silence, self.states(server, since))
        return next((state for state in states if state not in silence), None)

    def wait_event(self, within, match):
        """Returns the first past or future event for which match(event) is true."""
        within = max(within, self.patience)
        with self._changed:
            deadline = time.monotonic() + within
            seen = 0
            while True:
                for event in self.events[seen:]:
                    if match(event):
                        return event
                seen = len(self.events)
                if not self._changed.wait(max(0.0, deadline - time.monotonic())):
                    raise ObserverError(f"the event did not occur within {within:g} s; servers: {self.state}")

    @contextmanager
    def resuming(self, server):
        """Brackets the call that resumes an unfenced primary from a freeze of its whole node.

        Its Redis may run before its redis-watch, and accept a write. See docs/guarantees.md. An overlap
        that ends within RESUMPTION_S is therefore not in `two_at_once`. Confirmed writes count as always.
        """
        began = time.monotonic()
        yield
        self._resumptions.append((server, began, time.monotonic() + RESUMPTION_S))

    def _is_resumption(self, overlap):
        return any(
            server in overlap["servers"] and began <= overlap["from"] and overlap["to"] <= ended
            for server, began, ended in self._resumptions
        )

    def finish(self):
        """Stops writing, reads every acknowledged write back, and returns the Verdict."""
        report = self._request("finish")
        self.end()
        if report["unread"]:
            raise ObserverError(f"the writes could not be read back: {report['unread']}")
        writers, missing = report["writers"], report["missing"]
        self.verdict = Verdict(
            acknowledged=sum(w["acknowledged"] for w in writers.values()),
            confirmed=sum(w["confirmed"] for w in writers.values()),
            lost_acknowledged=[f"{name} {n}" for name, m in missing.items() for n in m["acknowledged"]],
            lost_confirmed=[n for m in missing.values() for n in m["confirmed"]],
            two_at_once=[overlap for overlap in report["two_at_once"] if not self._is_resumption(overlap)],
            reads=report["reads"],
            oldest_read_s=report["oldest_read_s"],
            times=report["times"],
            errors=report["errors"],
        )
        return self.verdict


class Visits(Program):
    """Runs clients with short-lived and with persistent connections, and a reader. See guests.py."""

    def __init__(self, client, writes, reads, password_file, **numbers):
        super().__init__(
            client,
            VISIT,
            "--write",
            _text(writes),
            "--read",
            _text(reads),
            "--password-file",
            password_file,
            *(f"--{name}={value}" for name, value in numbers.items()),
        )

    def report(self):
        """Returns {outcome: count} under "visitors", "guests" and "reader", and "oldest_read_s"."""
        return self._request("report")

    def finish(self):
        report = self._request("finish")
        self.end()
        return report

    def wait_served(self, more=20, within=60.0):
        """Waits until each kind of client has had `more` further successful requests."""
        expected = ("visitors", "served"), ("guests", "answered"), ("reader", "read")
        before, deadline = self.report(), time.monotonic() + within
        while True:
            now = self.report()
            if all(now[who].get(what, 0) >= before[who].get(what, 0) + more for who, what in expected):
                return now
            if time.monotonic() >= deadline:
                raise ObserverError(f"clients were not served within {within:g} s: {now}")
            time.sleep(0.05)


class OldAndNew(Program):
    """Runs a client that never gives up its connection, and one that connects for each write."""

    def __init__(self, client, write_to, password_file):
        super().__init__(client, OLD_AND_NEW, *write_to, password_file)

    def times(self):
        """Returns {"old" or "new": the times at which its writes succeeded}."""
        return self._request("report")["times"]

    def have_written_after(self, moment):
        return all(times and times[-1] > moment for times in self.times().values())


class Crowd(Program):
    """Keeps `count` idle clients connected."""

    def __init__(self, client, address, password_file, count):
        super().__init__(client, CROWD, *address, password_file, count)
        self.count = count

    def report(self):
        """Returns the number of clients that are "served", and how often one has been "closed"."""
        return self._request("report")

    def is_served(self):
        return self.report()["served"] == self.count


class Readiness(Program):
    """Polls the readiness check of each node."""

    def __init__(self, client, urls):
        super().__init__(client, POLL_READY, *(f"{name}={url}" for name, url in urls.items()))

    def changes(self, node):
        """Returns (time, answer) for the first answer of a node, and for each that differed from the one before."""
        with self._changed:
            return [(event["t"], event["answer"]) for event in self.events if event["node"] == node]

    def answers(self, node):
        return [answer for _, answer in self.changes(node)]


def _text(address):
    return f"{address[0]}:{address[1]}"
