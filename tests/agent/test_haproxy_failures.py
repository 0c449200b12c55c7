# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the exit code and exit reason of each action of ocf:redis-ha:haproxy after various failures. A stop must
always succeed and leave no process behind."""

import os
import signal
import socket

import pytest

import ocf

NOT_RUN = "is not running"


@pytest.fixture
def inject_fault(proxy, spawn, until, request):
    """Returns a function that causes the named fault and returns the strings expected in the exit reason."""

    def port_in_use():
        other = socket.create_server(("127.0.0.1", proxy.port))
        request.addfinalizer(other.close)
        return [f"port {proxy.port} is in use by PID {os.getpid()} ", f"{proxy.file}:"]

    def bad_file():
        proxy.write("listen broken\n    bogus keyword\n")
        return [f"{proxy.file}:{proxy.line_of('bogus')}", "unknown keyword"]

    def foreign_record():
        other = spawn("sleep", "600")
        request.addfinalizer(lambda: check_alive(other))
        proxy.agent.run_dir.mkdir(parents=True)
        (proxy.agent.run_dir / "process").write_text(f"{other.pid} 1 /usr/sbin/haproxy\n")
        return []

    def no_worker():
        """A frozen master does not notice that its worker has died, and does not replace it."""
        proxy.agent.must("start")
        master = proxy.agent.recorded_pid()
        os.kill(master, signal.SIGSTOP)
        os.kill(proxy.worker, signal.SIGKILL)
        until(lambda: not ocf.children(master), "the worker is gone")
        return [str(master)]

    def killed_worker():
        """The master exits when its worker is killed."""
        proxy.agent.must("start")
        master = proxy.agent.recorded_pid()
        os.kill(proxy.worker, signal.SIGKILL)
        until(lambda: not ocf.is_alive(master), "the master exits")
        return [str(master), "exited unexpectedly"]

    found = {each.__name__: each for each in (port_in_use, bad_file, foreign_record, no_worker, killed_worker)}
    return lambda fault: found[fault]()


def check_alive(process):
    assert process.poll() is None, "an unrelated process was killed"


# Each row has the results of start, monitor and reload-agent: the exit code, and whether the exit reason names the
# cause (True), says that HAProxy is not running (NOT_RUN), or is absent (None).
OK, FAILED, ARGS, GONE = ocf.SUCCESS, ocf.ERR_GENERIC, ocf.ERR_ARGS, ocf.NOT_RUNNING
EXPECTED = {
    "port_in_use": [(FAILED, True), (GONE, None), (FAILED, NOT_RUN)],
    "bad_file": [(ARGS, True), (GONE, None), (FAILED, NOT_RUN)],
    "foreign_record": [(OK, None), (GONE, True), (FAILED, NOT_RUN)],
    "no_worker": [(FAILED, True), (FAILED, True), (OK, True)],
    "killed_worker": [(OK, None), (GONE, True), (FAILED, NOT_RUN)],
}
CASES = [
    (fault, action, *expected)
    for fault, line in EXPECTED.items()
    for action, expected in zip(("start", "monitor", "reload-agent"), line)
]


@pytest.mark.parametrize("fault, action, code, expected", CASES)
def test_exit_code_and_reason(proxy, inject_fault, fault, action, code, expected):
    fragments = inject_fault(fault)
    result = proxy.agent.must(action, code, interval=2000, reload_token="2")
    if expected is None:
        assert result.reason is None
    else:
        assert all(
            fragment in result.reason for fragment in (fragments if expected is True else [expected])
        ), result.reason


@pytest.mark.parametrize("fault", EXPECTED)
def test_stop_cleans_up(proxy, inject_fault, fault):
    inject_fault(fault)
    master = proxy.agent.recorded_pid()
    ours = [] if fault == "foreign_record" else [*ocf.children(master), master]
    proxy.agent.must("stop")
    assert not [pid for pid in ours if pid and ocf.is_alive(pid)]
    assert proxy.agent.recorded_pid() is None and (fault == "port_in_use" or proxy.refuses())
    proxy.agent.must("monitor", ocf.NOT_RUNNING)


def test_frozen_worker(proxy, until):
    """A hung worker cannot drain, so the stop must not wait for drain_timeout."""
    proxy.agent.must("start")
    master, worker = proxy.agent.recorded_pid(), proxy.worker
    os.kill(worker, signal.SIGSTOP)
    assert "timed out" in proxy.agent.must("monitor", ocf.ERR_GENERIC, timeout_ms=3000).reason
    stop = proxy.agent.begin("stop", drain_timeout=60, timeout_ms=120000)
    until(lambda: stop.poll() is not None, "the stop finishes before drain_timeout", 50)
    assert proxy.agent.finish(stop, "stop").code == ocf.SUCCESS
    assert not ocf.is_alive(master) and not ocf.is_alive(worker)


def test_frozen_master(proxy):
    proxy.agent.must("start")
    master, worker = proxy.agent.recorded_pid(), proxy.worker
    os.kill(master, signal.SIGSTOP)
    proxy.agent.must("stop", drain_timeout=2)
    assert not ocf.is_alive(master) and not ocf.is_alive(worker)


@pytest.mark.gate
def test_killed_master_leaves_no_worker_after_stop(proxy, until):
    proxy.agent.must("start")
    master, worker = proxy.agent.recorded_pid(), proxy.worker
    os.kill(worker, signal.SIGSTOP)  # This keeps it from noticing the master's death.
    os.kill(master, signal.SIGKILL)
    until(lambda: not ocf.is_alive(master), "the master is gone")
    try:
        proxy.agent.must("stop")
        assert not ocf.is_alive(worker)
    finally:
        ocf.end(worker)


@pytest.mark.gate
def test_password_in_a_rejected_line_is_not_disclosed(proxy):
    proxy.write("listen broken\n    option tcp-check\n    tcp-check send AUTH hunter2\n")
    for action in ("validate-all", "start"):
        result = proxy.agent.must(action, ocf.ERR_ARGS)
        assert f"{proxy.file}:{proxy.line_of('hunter2')}" in result.reason
        assert "hunter2" not in result.log + result.output
