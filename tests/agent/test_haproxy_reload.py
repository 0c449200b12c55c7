# SPDX-License-Identifier: GPL-2.0-or-later
"""A reload of ocf:redis-ha:haproxy either applies the new configuration and keeps all sessions, or changes
nothing."""

import itertools
import os
import signal
import socket
import sys
import time
from collections import Counter
from contextlib import ExitStack

import pytest

import ocf
from haproxy_kit import LISTEN, echoes


@pytest.mark.gate
def test_reload_adds_a_listener_and_keeps_sessions(proxy, echo, until):
    proxy.write(server=echo)
    proxy.agent.must("start", reload_token="1")
    master, worker, second = proxy.agent.recorded_pid(), proxy.worker, proxy.pick_port()
    with proxy.connect() as client:
        assert echoes(client)
        proxy.write(LISTEN.format(name="more", port=second, server=echo, check=""), server=echo)
        proxy.agent.must("reload-agent", reload_token="2")
        assert proxy.agent.recorded_pid() == master
        until(lambda: proxy.worker != worker, "a new worker is running")
        assert not proxy.refuses(second)
        assert echoes(client, b"still here")
        assert sorted(ocf.children(master)) == sorted([worker, proxy.worker])
        proxy.agent.must("monitor")
    until(lambda: ocf.children(master) == [proxy.worker], "the old worker exits with its session")


@pytest.mark.gate
def test_reload_clears_the_mixed_backend_finding(proxy):
    """The reload may have fixed the backend, and a degraded result would stay in crm_mon until a cleanup."""
    proxy.agent.must("start", reload_token="1")
    (proxy.agent.run_dir / "diagnostics").write_text("mixed=writes")  # In a cluster, haproxy-watch writes this.
    reason = proxy.agent.must("monitor", ocf.DEGRADED, reload_token="1").reason
    assert reason.startswith("[haproxy-routes-to-replicas backend=writes]")
    proxy.agent.must("reload-agent", reload_token="2")
    proxy.agent.must("monitor", reload_token="2")


def test_reload_only_for_a_new_token(proxy, until):
    proxy.agent.must("start", reload_token="1")
    worker = proxy.worker
    proxy.agent.must("reload-agent", reload_token="1", drain_timeout=3)
    assert proxy.worker == worker
    proxy.agent.must("reload-agent", reload_token="2")
    until(lambda: proxy.worker != worker, "a new worker is running")


def test_monitor_performs_a_missed_reload(proxy, until):
    proxy.agent.must("start", reload_token="1")
    worker = proxy.worker
    proxy.agent.must("monitor", interval=5000, reload_token="2")
    until(lambda: proxy.worker != worker, "a new worker is running")
    worker, good = proxy.worker, proxy.file.read_text()
    proxy.agent.must("monitor", interval=5000, reload_token="2")
    proxy.write("listen broken\n    bogus keyword\n")
    proxy.agent.must("monitor", ocf.DEGRADED, interval=5000, reload_token="3")
    proxy.file.write_text(good)
    assert "not reloaded" in proxy.agent.must("monitor", ocf.DEGRADED, interval=5000, reload_token="3").reason
    assert proxy.worker == worker
    proxy.agent.must("monitor", interval=5000, reload_token="4")
    until(lambda: proxy.worker != worker, "a new worker is running")


@pytest.mark.gate
def test_reload_of_a_bad_file_changes_nothing(proxy, until):
    """Pacemaker would stop HAProxy after a failed reload, so the monitor reports the error instead."""
    proxy.agent.must("start", reload_token="1")
    worker, good = proxy.worker, proxy.file.read_text()
    proxy.write("listen broken\n    bogus keyword\n")
    for action, code in (("reload-agent", ocf.SUCCESS), ("monitor", ocf.DEGRADED), ("monitor", ocf.DEGRADED)):
        reason = proxy.agent.must(action, code, reload_token="2").reason
        assert f"{proxy.file}:{proxy.line_of('bogus')}" in reason and "not reloaded" in reason
        assert proxy.worker == worker and not proxy.refuses()
    proxy.file.write_text(good)
    proxy.agent.must("reload-agent", reload_token="3")
    until(lambda: proxy.worker != worker, "a new worker is running")
    proxy.agent.must("monitor", reload_token="3")


def test_reload_with_a_port_in_use_keeps_the_running_worker(proxy):
    proxy.agent.must("start", reload_token="1")
    worker, taken = proxy.worker, proxy.pick_port()
    with socket.socket() as other:
        other.bind(("127.0.0.1", taken))
        other.listen()
        proxy.write(LISTEN.format(name="more", port=taken, server=1, check=""))
        proxy.agent.must("reload-agent", reload_token="2")
    reason = proxy.agent.must("monitor", ocf.DEGRADED, reload_token="2").reason
    assert f"127.0.0.1:{taken}" in reason and "Address already in use" in reason
    assert proxy.worker == worker and not proxy.refuses()


def test_a_slow_reload_succeeds_without_a_log_server(proxy, directory):
    """The master prints an alert about the missing socket, long before the new worker responds."""
    (directory / "slow.lua").write_text(
        'core.register_init(function() core.Warning("slow") os.execute("sleep 2") end)\n'
    )
    proxy.write(extra=f"log {directory}/missing local0\n    lua-load {directory}/slow.lua")
    proxy.agent.must("start", reload_token="1")
    worker = proxy.worker
    assert proxy.agent.must("reload-agent", reload_token="2").reason is None
    assert "failed in logger" in (proxy.agent.run_dir / "haproxy.log").read_text()
    assert proxy.worker != worker
    proxy.agent.must("monitor", reload_token="2")


def test_deep_monitor_reports_a_changed_configuration(proxy):
    proxy.agent.must("start", reload_token="1")
    proxy.agent.must("monitor", level=10, reload_token="1")
    proxy.write("# a new line\n")
    proxy.agent.must("monitor", reload_token="1")
    reason = proxy.agent.must("monitor", ocf.DEGRADED, level=10, reload_token="1").reason
    assert str(proxy.file) in reason and "changed on disk" in reason and "reload_token" in reason
    proxy.agent.must("reload-agent", reload_token="2")
    proxy.agent.must("monitor", level=10, reload_token="2")


# ---- old workers ----


def test_number_of_old_workers_is_limited(proxy, echo, until):
    """An open session keeps each old worker alive. The oldest is terminated first."""
    proxy.write(server=echo)
    proxy.agent.must("start", reload_token="0")
    master = proxy.agent.recorded_pid()
    with ExitStack() as clients:
        sessions = []
        for token in range(1, 4):
            sessions.append((clients.enter_context(proxy.connect()), proxy.worker))
            assert echoes(sessions[-1][0])
            proxy.agent.must("reload-agent", reload_token=token, max_old_workers=2)
        first, _ = sessions.pop(0)
        assert first.recv(1) == b""
        assert all(echoes(client, b"still here") for client, _ in sessions)
        assert sorted(ocf.children(master)) == sorted([proxy.worker, *(each for _, each in sessions)])
        proxy.agent.must("stop", drain_timeout=0)
    assert not ocf.children(master) and not ocf.is_alive(master)


# ---- reloads in quick succession ----


def reload_manually(proxy, until):
    """HAProxy 2.6 loses a signal while it is finishing the previous reload. The signal is repeated only until it is
    logged, since another one would cause a second reload."""
    old, master, turn = proxy.worker, proxy.agent.recorded_pid(), itertools.count()

    def reloads_logged():
        return (proxy.agent.run_dir / "haproxy.log").read_text().count("Reloading HAProxy")

    before = reloads_logged()

    def is_new():
        if next(turn) % 25 == 0 and reloads_logged() == before:
            os.kill(master, signal.SIGUSR2)
        return proxy.worker != old

    until(is_new, "a new worker responds")


def test_a_lost_signal_is_sent_again(proxy, until):
    """The signal must closely follow another reload, so the slow `haproxy -c` is replaced by /bin/true."""
    proxy.agent.must("start", reload_token="0")
    for number in range(1, 11):
        reload_manually(proxy, until)
        result = proxy.agent.must("reload-agent", reload_token=number, binary="/bin/true")
        assert result.reason is None


# This client makes 50 sequential connections a second, and catches up after a delay. It prints the start time and
# outcome of each.
CLIENT = """
import itertools, os, signal, socket, sys, time
ended = []
signal.signal(signal.SIGTERM, lambda *_: ended.append(True))
begun = time.monotonic()
for number in itertools.takewhile(lambda _: not ended, itertools.count(1)):
    second = int(time.monotonic())
    try:
        with socket.create_connection(("127.0.0.1", sys.argv[1]), timeout=30) as client:
            client.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
            end = "served" if b" 200 " in client.recv(4096) else "lost"
    except OSError as error:
        end = repr(error)
    os.write(1, f"{second} {end}\\n".encode())
    time.sleep(max(0, begun + number / 50 - time.monotonic()))
"""
STATIC_FRONTEND = """
frontend static
    mode http
    bind 127.0.0.1:{port}
    http-request return status 200
"""
MIN_RATE = 200


def test_no_connection_is_refused_or_lost_during_reloads(proxy, until, spawn, directory):
    """Only reloads during which at least 200 clients connected per second count towards the ten."""
    port = proxy.pick_port()
    proxy.write(STATIC_FRONTEND.format(port=port))
    proxy.agent.must("start", reload_token="0")
    reloads = []

    def connections():
        return [line.split(maxsplit=1) for line in (directory / "connections").read_text().splitlines()]

    def reloads_under_load():
        per_second = Counter(int(second) for second, _ in connections())
        return [seconds for seconds in reloads if all(per_second[second] >= MIN_RATE for second in seconds)]

    def reload():
        begun = int(time.monotonic())
        proxy.agent.must("reload-agent", reload_token=len(reloads) + 1)
        reloads.append(range(begun, int(time.monotonic()) + 1))
        return len(reloads_under_load()) >= 10

    with (directory / "connections").open("a") as output:
        clients = [spawn(sys.executable, "-c", CLIENT, port, stdout=output) for _ in range(8)]
    until(reload, f"ten reloads while {MIN_RATE} clients connect each second", 300)
    for client in clients:
        client.terminate()
        client.wait()
    per_second, outcomes = (Counter(column) for column in zip(*connections()))
    print(
        f"{len(reloads_under_load())} of {len(reloads)} reloads; connections by the second: {list(per_second.values())}; {dict(outcomes)}"
    )
    assert list(outcomes) == ["served"]
