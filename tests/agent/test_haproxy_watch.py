# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests haproxy-watch with a real HAProxy. The CIB is a file, so the daemon can see whether the resource is
managed, but cannot report a failure to Pacemaker."""

import os
import signal
import socket
import subprocess
from contextlib import ExitStack

import pytest

import ocf
from haproxy_kit import Proxy, Watch, echoes


@pytest.fixture
def watch(proxy, spawn, until):
    """Returns a function that starts haproxy-watch with the given maintenance mode, by default for `proxy`."""
    return lambda mode="false", of=proxy: Watch(of, spawn, until, mode)


@pytest.mark.gate
def test_restarts_haproxy_at_most_three_times_a_minute(proxy, watch, until):
    watch = watch()
    watch.kill(proxy.agent.recorded_pid())
    watch.kill(proxy.worker)
    watch.kill(proxy.worker, signal.SIGSTOP)
    assert watch.has_logged("is hung") and not watch.has_logged("3 times")
    os.kill(proxy.agent.recorded_pid(), signal.SIGKILL)
    assert watch.process.wait(60) == 0 and watch.has_logged("3 times within a minute") and watch.has_logged("Pacemaker")
    until(proxy.refuses, "HAProxy stays down")


def test_does_nothing_in_maintenance_mode(proxy, watch, until):
    watch = watch("true")
    os.kill(proxy.agent.recorded_pid(), signal.SIGKILL)
    assert watch.process.wait(60) == 0 and watch.has_logged("maintenance mode")
    until(proxy.refuses, "HAProxy stays down")


def test_reload_is_not_treated_as_a_failure(proxy, watch, until):
    watch = watch()
    for token in ("2", "3"):
        worker = proxy.worker
        proxy.agent.must("reload-agent", reload_token=token)
        until(lambda: not ocf.is_alive(worker), "the previous worker has exited")
    assert not watch.has_logged("error:")


def test_haproxy_survives_the_loss_of_the_daemon(proxy, watch):
    watch, master = watch(), proxy.agent.recorded_pid()
    watch.process.kill()
    watch.process.wait()
    proxy.agent.must("monitor")
    assert proxy.agent.recorded_pid() == master and not proxy.refuses()


def test_busy_stats_socket_is_not_treated_as_a_hang(proxy, watch):
    """By default, HAProxy accepts only ten connections on its stats sockets."""
    proxy.write(extra="stats timeout 10m")
    watch = watch()
    with ExitStack() as connections:
        for _ in range(20):
            connections.enter_context(socket.socket(socket.AF_UNIX)).connect(str(proxy.socket))
        proxy.agent.must("monitor", level=10, interval=5000, reload_token="1")
    assert not watch.has_logged("is hung")


def test_two_resources_on_a_node(proxy, watch, agent, directory, port, until):
    """Each resource has its own configuration and ports. Restarting or reloading one must not affect the other."""
    (directory / "second").mkdir()
    second = Proxy(agent, directory / "second", port)
    watches = {each: watch(of=each) for each in (proxy, second)}
    for one, other in ((proxy, second), (second, proxy)):
        before = other.agent.recorded_pid(), other.worker
        watches[one].kill(one.agent.recorded_pid())
        worker = one.worker
        one.agent.must("reload-agent", reload_token="2")
        until(lambda one=one, worker=worker: one.worker != worker, "a new worker is running")
        one.agent.must("monitor", level=10, interval=5000, reload_token="2")
        assert (other.agent.recorded_pid(), other.worker) == before
    proxy.agent.must("stop")
    assert proxy.refuses() and not second.refuses()


# ---- the machine shuts down: systemd sends SIGTERM to haproxy-watch, and Pacemaker stops HAProxy ----


def is_haproxy_running(proxy):
    """Returns whether any HAProxy process uses this configuration, even one that is still starting."""
    return subprocess.run(["pgrep", "--full", proxy.file], stdout=subprocess.DEVNULL).returncode == 0


def finish(proxy, watch, stop):
    """Waits for the stop, and checks that neither HAProxy nor haproxy-watch remains."""
    assert proxy.agent.finish(stop, "stop").code == ocf.SUCCESS
    assert watch.process.wait(60) == 0 and not is_haproxy_running(proxy)


def test_a_shutdown_drains_sessions(proxy, watch, echo, until):
    proxy.write(server=echo)
    watch = watch()
    with proxy.connect() as client:
        assert echoes(client)
        watch.process.terminate()
        stop = proxy.agent.begin("stop", drain_timeout=60, timeout_ms=60000)
        until(proxy.refuses, "new connections are refused")
        assert echoes(client, b"still connected") and stop.poll() is None
    finish(proxy, watch, stop)


def test_shutdown_during_a_restart(proxy, watch, until):
    """HAProxy receives SIGTERM first, and its replacement is slow to read the large configuration."""
    proxy.write(*(f"backend b{number}\n    server one 127.0.0.1:1\n" for number in range(20000)))
    watch = watch()
    os.kill(proxy.agent.recorded_pid(), signal.SIGTERM)
    until(
        lambda: watch.has_logged("exited unexpectedly") and is_haproxy_running(proxy), "haproxy-watch restarts HAProxy"
    )
    watch.process.terminate()
    finish(proxy, watch, proxy.agent.begin("stop"))
