# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the agent with a dead server that still holds its port, because the kernel is writing its core dump,
freeing its memory or waiting for a disk. A dump of this size takes at least a second, so the actions overlap with
it."""

import os
import re
import signal
import socketserver
import subprocess
import threading
from pathlib import Path

import pytest

import ocf
from valkey import SERVER

SIZE = 400_000_000


class Watch(socketserver.StreamRequestHandler):
    """Replies as redis-watch does while the role is moving."""

    def handle(self):
        self.rfile.readline()
        self.wfile.write(b"done moving\n")


@pytest.fixture
def watched(node):
    """A promoted clone instance with a stub in place of redis-watch."""
    one = node()
    one.must("start")
    one.call("REPLICAOF", "NO", "ONE")
    one.monitor(ocf.RUNNING_PROMOTED)
    with socketserver.ThreadingUnixStreamServer(str(one.agent.run_dir / "watch.sock"), Watch) as watch:
        threading.Thread(target=watch.serve_forever, daemon=True).start()
        yield one
        watch.shutdown()


@pytest.fixture
def freeze(until):
    """freeze(PID) simulates a hung disk: no signal can terminate the process until it is thawed."""
    group = Path(f"/sys/fs/cgroup/freezer/redis-ha-test-{os.getpid()}")
    if not group.parent.is_dir():
        pytest.skip("no cgroups of version 1 here")
    group.mkdir()

    def stop(pid):
        (group / "cgroup.procs").write_text(str(pid))
        (group / "freezer.state").write_text("FROZEN")
        until(lambda: (group / "freezer.state").read_text() == "FROZEN\n", "the process is frozen")

    yield stop
    (group / "freezer.state").write_text("THAWED")
    until(lambda: not (group / "cgroup.procs").read_text(), "it is gone")
    group.rmdir()


def is_dying(pid):
    return ocf.status(pid).get("CoreDumping") == "1"


def crash(one, until):
    """Makes the server dump core, as it would if an operator had enabled that. SIGQUIT is used because Redis
    handles the other fatal signals."""
    for key in ("one", "other"):
        one.call("SETRANGE", key, SIZE, "x")
    pid = one.pid
    subprocess.run(["runuser", "-u", SERVER, "--", "prlimit", f"--pid={pid}", "--core=unlimited:"], check=True)
    os.kill(pid, signal.SIGQUIT)
    until(lambda: is_dying(pid) or not ocf.is_alive(pid), "it dumps core")
    return pid


def test_dying_primary_is_demoted_immediately_and_restarted_as_a_replica(watched, until):
    pid = crash(watched, until)
    if not is_dying(pid):
        pytest.skip("this machine writes no core dumps")
    watched.must("demote")
    dying = is_dying(pid)
    watched.monitor()
    assert dying and watched.pid == pid, "no action waited for the process to exit"

    until(lambda: not ocf.is_alive(pid), "it is gone")
    watched.monitor()
    until(watched.is_open, "the new server responds")
    assert watched.role == "slave"
    assert (watched.agent.run_dir / "crashes").read_text().count("\n") == 1


def test_dying_server_delays_the_next_start_but_not_the_stop(watched, until):
    """The stop timeout is shorter than the core dump takes."""
    pid = crash(watched, until)
    watched.must("stop", timeout_ms=1000)
    watched.probe(ocf.NOT_RUNNING)
    watched.must("start", timeout_ms=60000)
    assert watched.pid != pid and watched.role == "slave"


def test_unkillable_server_fails_after_a_minute(watched, freeze):
    """The server is dead, so the role moves immediately. If it cannot exit for long, Pacemaker fences the node."""
    pid = watched.pid
    freeze(pid)
    os.kill(pid, signal.SIGKILL)
    watched.must("demote")
    watched.must("monitor", interval=10000)
    actions = watched.agent.run_dir / "actions"
    for seconds, code in ((20, ocf.DEGRADED), (40, ocf.ERR_GENERIC)):
        actions.write_text(
            re.sub(r"(?<=dying-since-ms=)\d+", lambda since: str(int(since[0]) - seconds * 1000), actions.read_text())
        )
        assert f"(pid {pid}) does not exit" in watched.must("monitor", code, interval=10000).reason
    assert "hangs in the kernel" in watched.must("stop", ocf.ERR_GENERIC, timeout_ms=3000).reason
