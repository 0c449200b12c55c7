# SPDX-License-Identifier: GPL-2.0-or-later
"""Invalid parameters and configurations of ocf:redis-ha:haproxy fail with the right code and change nothing."""

import os
import socket
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack

import pytest

import ocf
from haproxy_kit import LISTEN


@pytest.mark.parametrize(
    "params, code, fragments",
    [
        ({"binary": "/nowhere/haproxy"}, ocf.ERR_INSTALLED, ["binary", "/nowhere/haproxy", "expected"]),
        ({"config": "/nowhere/haproxy.cfg"}, ocf.ERR_INSTALLED, ["config", "/nowhere/haproxy.cfg", "expected"]),
        ({"config": "/usr"}, ocf.ERR_ARGS, ["config", "/usr", "*.cfg"]),
        ({"user": "nobody-at-all"}, ocf.ERR_INSTALLED, ["user", "nobody-at-all", "expected"]),
        ({"drain_timeout": "soon"}, ocf.ERR_ARGS, ["drain_timeout", "soon", "expected"]),
    ],
)
def test_bad_parameter(proxy, params, code, fragments):
    for action in ("validate-all", "start"):
        result = proxy.agent.must(action, code, **params)
        assert all(fragment in result.reason for fragment in fragments), result.reason
    assert proxy.agent.recorded_pid() is None and proxy.refuses()


@pytest.mark.parametrize(
    "params",
    [{"config": "/nowhere/haproxy.cfg"}, {"config": "x", "drain_timeout": "soon", "binary": "/nowhere/haproxy"}],
)
def test_stop_succeeds_with_invalid_parameters(proxy, params):
    proxy.agent.must("start")
    master = proxy.agent.recorded_pid()
    proxy.agent.must("stop", **params)
    assert not ocf.is_alive(master) and proxy.refuses()
    proxy.agent.must("stop", **params)


@pytest.mark.parametrize(
    "listen",
    [
        "listen away\n    bind 127.0.0.1:{}\n    server n3 n3.dc1.example:6379\n",
        "listen away\n    bind n3.dc1.example:{}\n    server n3 127.0.0.1:6379\n",
    ],
)
def test_unresolvable_name_is_a_soft_error(proxy, listen):
    """A DNS outage affects all nodes at once, and a hard error would outlast it."""
    proxy.write(listen.format(proxy.pick_port()))
    proxy.agent.inside = ["unshare", "--net"]
    for action in ("validate-all", "start"):
        assert str(proxy.file) in proxy.agent.must(action, ocf.ERR_GENERIC).reason


def test_a_config_needs_no_stats_socket(proxy):
    proxy.file.write_text(LISTEN.format(name="main", port=proxy.port, server=1, check=""))
    proxy.agent.must("start")
    proxy.agent.must("monitor")


@pytest.mark.gate
@pytest.mark.parametrize("bind", ["127.0.0.1:{}", "*:{}"])
def test_port_conflict_with_another_haproxy(proxy, spawn, directory, until, bind):
    """The kernel would let both bind the port, and split the connections between them."""
    other = directory / "other.cfg"
    other.write_text(
        proxy.file.read_text()
        .replace(str(proxy.socket), str(directory / "other"))
        .replace(f"127.0.0.1:{proxy.port}", bind.format(proxy.port))
    )
    process = spawn("haproxy", "-db", "-f", other)
    until(lambda: not proxy.refuses(), "the other HAProxy is listening")
    reason = proxy.agent.must("start", ocf.ERR_GENERIC).reason
    assert f"port {proxy.port} " in reason and f"(/usr/sbin/haproxy); stop it with: kill {process.pid}" in reason
    assert proxy.agent.recorded_pid() is None and process.poll() is None
    proxy.agent.must("monitor", ocf.NOT_RUNNING)


def test_another_program_on_the_port_gets_no_command_that_stops_it(proxy):
    with socket.create_server(("127.0.0.1", proxy.port), reuse_port=True):
        reason = proxy.agent.must("start", ocf.ERR_GENERIC).reason
    assert f"port {proxy.port} is in use by PID {os.getpid()} " in reason and "kill" not in reason


def test_listeners_that_another_process_opens_during_the_start_are_not_a_conflict(proxy):
    """Redis may start at the same time, and it binds its port once for IPv4 and once for IPv6."""
    with ExitStack() as listeners, ThreadPoolExecutor() as executor:

        def listen(port):
            return listeners.enter_context(socket.create_server(("127.0.0.1", port), reuse_port=True))

        other_port = listen(0).getsockname()[1]
        start = executor.submit(proxy.agent.must, "start")
        while wait([start], timeout=0.01).not_done:
            listen(other_port)
        start.result()


def test_sharded_listener_is_not_a_conflict(proxy):
    """A sharded listener has several sockets on the same port."""
    proxy.file.write_text(proxy.file.read_text().replace(f":{proxy.port}", f":{proxy.port} shards 2"))
    proxy.agent.must("start")


def test_ipv6_port_conflict_with_another_haproxy(proxy, spawn, directory, until):
    for path, socket_path in ((proxy.file, proxy.socket), (directory / "other.cfg", directory / "other")):
        path.write_text(
            proxy.file.read_text()
            .replace(str(proxy.socket), str(socket_path))
            .replace(f"127.0.0.1:{proxy.port}", f"[::1]:{proxy.port}")
        )
    spawn("haproxy", "-db", "-f", directory / "other.cfg")
    until((directory / "other").exists, "the other HAProxy is listening")
    assert f"port {proxy.port} " in proxy.agent.must("start", ocf.ERR_GENERIC).reason


def test_nonlocal_bind_address_requires_transparent(proxy):
    """The virtual IP starts only after HAProxy, so HAProxy cannot wait for it."""
    proxy.file.write_text(proxy.file.read_text().replace(f"127.0.0.1:{proxy.port}", f"192.0.2.10:{proxy.port}"))
    reason = proxy.agent.must("start", ocf.ERR_GENERIC).reason
    assert f"haproxy.cfg:{proxy.line_of('bind')}: add `transparent`" in reason and len(reason.encode()) < 140
    proxy.file.write_text(
        proxy.file.read_text().replace(f"192.0.2.10:{proxy.port}", f"192.0.2.10:{proxy.port} transparent")
    )
    proxy.agent.must("start")
