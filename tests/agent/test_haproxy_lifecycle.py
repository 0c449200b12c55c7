# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests starting and stopping ocf:redis-ha:haproxy with real HAProxy processes."""

import shutil
import uuid
from pathlib import Path

import pytest

import ocf
from haproxy_kit import LISTEN, echoes


@pytest.mark.gate
def test_life_cycle(proxy):
    haproxy = proxy.agent
    haproxy.must("validate-all")
    assert haproxy.must("monitor", ocf.NOT_RUNNING, interval=0).reason is None
    haproxy.must("start")
    master = haproxy.recorded_pid()
    haproxy.must("monitor", interval=2000)
    assert ocf.children(master) == [proxy.worker]
    haproxy.must("start")
    assert haproxy.recorded_pid() == master
    haproxy.must("stop")
    assert not ocf.is_alive(master) and proxy.refuses()
    haproxy.must("stop")
    assert haproxy.must("monitor", ocf.NOT_RUNNING, interval=2000).reason is None


def test_configuration_directory(proxy, agent, directory, port):
    second = port()
    (directory / "conf").mkdir()
    (directory / "conf/10-base.cfg").write_text(proxy.file.read_text())
    (directory / "conf/20-more.cfg").write_text(LISTEN.format(name="more", port=second, server=1, check=""))
    (directory / "conf/ignored.txt").write_text("nonsense")
    agent("haproxy", config=directory / "conf").must("start")
    assert not proxy.refuses() and not proxy.refuses(second)


def test_creates_missing_directories_under_run(proxy):
    directory = Path("/run") / f"redis-ha-test-{uuid.uuid4().hex}"
    proxy.socket = directory / "deeper" / "admin.sock"
    proxy.write(
        LISTEN.format(name="more", port=proxy.pick_port(), server=1, check="")
        + f"    bind unix@{directory}/clients/redis.sock mode 666\n",
        extra=f"stats socket {directory}/second/exporter.sock\n    pidfile {directory}/pids/haproxy.pid\n"
        f"    chroot {directory}/empty",
    )
    try:
        proxy.agent.must("start")
        assert proxy.worker
        made = ("clients/redis.sock", "second/exporter.sock", "pids/haproxy.pid", "empty")
        assert all((directory / path).exists() for path in made)
    finally:
        proxy.agent("stop")
        shutil.rmtree(directory, ignore_errors=True)


def test_runs_as_user(proxy):
    proxy.write(extra="user root\n    group root")
    proxy.agent.must("start", user="nobody", reload_token="1")
    proxy.agent.must("reload-agent", user="nobody", reload_token="2")
    proxy.agent.must("monitor", user="nobody", reload_token="2")
    fields = ocf.status(proxy.worker)
    assert "0" not in fields["Uid"].split() + fields["Gid"].split()


# ---- stop ----


@pytest.mark.gate
def test_stop_drains(proxy, echo, until):
    proxy.write(server=echo)
    proxy.agent.must("start")
    with proxy.connect() as client:
        assert echoes(client)
        stop = proxy.agent.begin("stop", drain_timeout=60, timeout_ms=60000)
        until(proxy.refuses, "new connections are refused")
        assert echoes(client, b"still connected") and stop.poll() is None
    result = proxy.agent.finish(stop, "stop")
    assert result.code == ocf.SUCCESS and "terminating it" not in result.log


def test_stop_drains_old_workers_too(proxy, echo, until):
    proxy.write(server=echo)
    proxy.agent.must("start", reload_token="1")
    with proxy.connect() as client:
        assert echoes(client)
        proxy.agent.must("reload-agent", reload_token="2")
        stop = proxy.agent.begin("stop", drain_timeout=60, timeout_ms=60000)
        until(proxy.refuses, "new connections are refused")
        assert echoes(client, b"still connected") and stop.poll() is None
    assert proxy.agent.finish(stop, "stop").code == ocf.SUCCESS


@pytest.mark.parametrize("drain_timeout, timeout_ms", [(0, 20000), (1, 20000), (600, 8000)])
def test_stop_closes_sessions_before_its_timeout(proxy, echo, drain_timeout, timeout_ms):
    proxy.write(server=echo)
    proxy.agent.must("start")
    master = proxy.agent.recorded_pid()
    with proxy.connect() as client:
        assert echoes(client)
        proxy.agent.must("stop", drain_timeout=drain_timeout, timeout_ms=timeout_ms)
        assert not ocf.is_alive(master)
        assert client.recv(1) == b""


@pytest.mark.gate
def test_every_run_has_no_new_privs(proxy, directory):
    """Without it, SELinux would move HAProxy to a domain in which it cannot start."""
    wrapper = directory / "haproxy"
    wrapper.write_text('#!/bin/sh\ngrep -q "NoNewPrivs:.1" /proc/self/status && exec /usr/sbin/haproxy "$@"\n')
    wrapper.chmod(0o755)
    proxy.agent.must("validate-all", binary=wrapper)
    proxy.agent.must("start")
    assert ocf.status(proxy.agent.recorded_pid())["NoNewPrivs"].strip() == "1"
