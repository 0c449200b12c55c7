# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests a helper daemon's connections while corosync or attrd is stopped or restarted.

tests/cluster covers how the helper daemons react. These tests cover what is invisible there: the order of events, and
that the event loop stays responsive.

    n1 --- n2        a probe on each: CPG group, quorum, links, attributes
      \\    /
        n3
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS))

from lab import Lab  # noqa: E402 - sys.path must be set first
from waits import PATIENCE  # noqa: E402

PROGRAM = TESTS.parent / "build/plain/tests/probe/connection_probe"
GROUP = "redis-ha/probe"
LIMIT = 20  # Covers corosync's token (1 s) and consensus timeouts on a busy machine.
ON_NODES = "/usr/libexec/redis-ha/connection_probe"


class Probe:
    """Runs connection_probe on a node, sends it commands and collects its events."""

    def __init__(self, node, program):
        self.node = node
        self.lines = []
        self._seen = 0
        self._process = node.popen(
            [program, GROUP], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            self.lines.append(line.rstrip())

    def forget(self):
        """Discard the events received so far."""
        self._seen = len(self.lines)

    def events(self, start=""):
        """Return the events since the last forget() that begin with `start`."""
        return [line for line in self.lines[self._seen :] if line.startswith(start)]

    def send(self, command):
        self._process.stdin.write(command + "\n")
        self._process.stdin.flush()

    def expect(self, start, contains="", deadline=PATIENCE):
        """Wait for an event that begins with `start` and includes `contains`, and return it."""

        def found():
            return next((line for line in self.events(start) if contains in f"{line} "), None)

        return self.node.lab.wait(
            found,
            deadline,
            f"{self.node.name}'s probe prints '{start}...{contains}';" f" printed: {self.events()}",
            every=0.02,
        )

    def request(self, command, start, contains=""):
        """Send a command and wait for the resulting event."""
        self.forget()
        self.send(command)
        return self.expect(start, contains)

    def assert_responsive(self):
        """Assert that the event loop responds."""
        self.request("nothing", "did nothing")

    def quit(self):
        """Stop the probe. Return its exit code, -9 if it died with its node, or None if it hung."""
        hung = False
        if self._process.poll() is None:
            try:
                self.send("quit")
                self._process.wait(PATIENCE)
            except (BrokenPipeError, subprocess.TimeoutExpired):
                hung = self._process.poll() is None
                self._process.kill()
        code = self._process.wait()
        self._reader.join(PATIENCE)
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()
        self._process.stdout.close()
        return None if hung else code


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """Create a lab with the probe installed, because the nodes cannot see the host's /tmp."""
    tree = tmp_path_factory.mktemp("probe")
    (tree / ON_NODES[1:]).parent.mkdir(parents=True)
    shutil.copy(PROGRAM, tree / ON_NODES[1:])
    with Lab(nodes=3, name=f"probe-{os.getpid()}", install_dir=tree, patience=PATIENCE) as lab:
        yield lab


@pytest.fixture
def start(lab):
    """Return a function that starts a probe on a node. All probes must exit cleanly after the test."""
    probes = []

    def start_one(name):
        probes.append(Probe(lab.node(name), ON_NODES))
        return probes[-1]

    yield start_one
    codes = [probe.quit() for probe in probes]
    assert [code for code in codes if code not in (0, -9)] == []


@pytest.fixture
def probes(lab, start):
    """Start a probe on each node and wait for the group to form. Afterwards, wait for all nodes to be online."""
    started = [start(node.name) for node in lab.nodes]
    for probe in started:
        probe.expect("group members=1,2,3")
        probe.expect("quorum quorate=1", "nodes=3")
        probe.request("set probe-begins 1", "attributes written")
        probe.forget()
    yield started
    lab.wait_online()


def field(line, name):
    return re.search(rf"\b{name}=(\S*)", line).group(1)


def stream(probe):
    """Return the messages and membership changes in delivery order."""
    return [line for line in probe.events("group") if line.startswith(("group message", "group members"))]


def pid_of(node, name):
    return node.output(["pgrep", "-f", f"(^|/){name}( |$)"]).split()[0]


@contextlib.contextmanager
def stopped(node, name):
    pid = pid_of(node, name)
    node.run(["kill", "-STOP", pid])
    try:
        yield
    finally:
        node.run(["kill", "-CONT", pid], check=False)


def test_all_members_see_the_same_order(lab, probes):
    n1, n2, n3 = probes
    for number in range(40):
        n1.send(f"send a-{number}")
        n2.send(f"send b-{number}")
        if number == 20:
            n3.send("quit")
    for probe in (n1, n2):
        probe.expect("group members=1,2")
        lab.wait(lambda probe=probe: len(probe.events("group message")) == 80, LIMIT, "80 messages")
    assert stream(n1) == stream(n2)
    assert n1.events("group message from=1") == [f"group message from=1 text=a-{number}" for number in range(40)]
    assert n3.quit() == 0


def test_stopped_attrd_does_not_block_the_loop(lab, probes):
    n1 = probes[0]
    n1.forget()
    with stopped(lab.node("n1"), "pacemaker-attrd"):
        n1.send("set probe-late 1")
        assert n1.expect("attributes down") == "attributes down rc=-110"
        n1.send("set probe-late 2")
        n1.send("send meanwhile")
        n1.expect("group message from=1 text=meanwhile")
    n1.expect("attributes written probe-late=2 rc=0", deadline=LIMIT)


def test_connections_recover_after_corosync_is_killed(lab, probes):
    n1 = probes[0]
    assert n1.request("set probe-kept yes", "attributes written").startswith("attributes written probe-kept=yes rc=0")
    n1.forget()
    lab.node("n1").run(["kill", "-KILL", pid_of(lab.node("n1"), "corosync")])
    n1.expect("group down")
    n1.expect("quorum unknown")
    n1.expect("attributes down", deadline=LIMIT)
    assert field(n1.request("send lost", "did send"), "rc") == "-107"
    assert field(n1.request("links", "links rc"), "rc") != "0"
    n1.forget()
    lab.node("n1").cluster_stop()
    lab.node("n1").cluster_start()
    n1.expect("group up", deadline=60)
    n1.expect("group members=1,2,3", deadline=60)
    n1.expect("quorum quorate=1", "nodes=3", deadline=60)
    n1.expect("attributes written probe-kept=yes rc=0", deadline=60)
    assert n1.request("send back", "group message") == "group message from=1 text=back"
    lab.wait(lambda: field(n1.request("links", "links rc"), "up") == "1,2,3", LIMIT, "n1 reaches all", every=1)


def test_stopped_corosync_does_not_block_the_loop(lab, probes):
    n1, n2, _ = probes
    with stopped(lab.node("n1"), "corosync"):
        sent = n1.request("flood 1000", "flood sent")
        assert (field(sent, "sent"), field(sent, "rc")) == ("64", "-11")
        assert field(n1.request("links", "did links"), "rc") == "0"
        assert field(n1.request("links", "did links"), "rc") == "-16"
        n1.assert_responsive()
        n1.forget()
    for probe in (n1, n2):
        lab.wait(
            lambda probe=probe: len(probe.events("group message from=1 text=flood")) == 64,
            LIMIT,
            "all queued messages are delivered",
        )
    lab.wait(lambda: field(n1.request("links", "did links"), "rc") == "0", LIMIT, "the link query works again")


def test_startup_with_stopped_corosync_reports_a_timeout(lab, probes, start):
    with stopped(lab.node("n2"), "corosync"):
        late = start("n2")
        assert late.expect("group down") == "group down rc=-110"
        assert late.expect("quorum unknown") == "quorum unknown rc=-110"
        late.assert_responsive()
        late.forget()
    late.expect("group up", deadline=LIMIT)
    late.expect("quorum quorate=1", deadline=LIMIT)
