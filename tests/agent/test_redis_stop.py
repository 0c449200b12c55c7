# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests `stop` for each state of the server. It succeeds only once the server is gone, and costs no more time or
data than necessary."""

import os
import shutil
import socket
import socketserver
import subprocess
import threading
from contextlib import closing, contextmanager, suppress

import pytest

import ocf
from lua import busy_loop
from redis_kit import SLOW_LOADING, fill_slow_disk, freeze, is_busy, promoted


class Relay(socketserver.BaseRequestHandler):
    """Forwards commands and replies between the agent and its server, one at a time."""

    def handle(self):
        with closing(socket.create_connection(self.server.to)) as server, suppress(OSError):
            while command := self.request.recv(65536):
                if b"SHUTDOWN" in command.upper():
                    self.server.shutdowns += 1
                    if self.server.shutdowns == 1:
                        return
                server.sendall(command)
                if not (reply := server.recv(1 << 20)):
                    return
                self.request.sendall(reply)


@contextmanager
def drops_the_first_shutdown(one, port):
    """Proxies the server on `port`, but closes the connection that sends the first SHUTDOWN."""
    relay = socketserver.ThreadingTCPServer(("127.0.0.1", port), Relay)
    relay.daemon_threads, relay.to, relay.shutdowns = True, ("127.0.0.1", one.port), 0
    threading.Thread(target=relay.serve_forever, daemon=True).start()
    yield relay
    relay.shutdown()
    relay.server_close()


def test_stop_reconnects_after_a_dropped_connection(redis, port):
    """Sentinel disconnects all clients of a server whose role it changes, so a closed connection does not prove an
    exit."""
    one = promoted(redis)
    pid, other = one.pid, port()
    endpoint = one.agent.run_dir / "server"
    endpoint.write_text(endpoint.read_text().replace(f"port={one.port}", f"port={other}"))
    with drops_the_first_shutdown(one, other) as relay:
        log = one.must("stop", timeout_ms=60000).log
    assert not ocf.is_alive(pid)
    assert relay.shutdowns >= 2 and "TERM" not in log


@pytest.mark.gate
def test_data_is_saved_as_configured(redis):
    one = promoted(redis, "save 900 1")
    one.call("SET", "kept", "yes")
    one.must("stop")
    one.must("start")
    assert one.call("GET", "kept") == "yes"


def test_slow_save_is_awaited_if_shutdown_is_renamed(redis):
    """SIGTERM also saves, and takes just as long."""
    one = promoted(redis, "save 900 1", "rdb-key-save-delay 30000", "rename-command SHUTDOWN ''")
    for number in range(100):
        one.call("SET", f"key{number}", "x")
    one.must("stop")
    one.conf.remove("rdb-key-save-delay 30000")
    one.write()
    one.must("start")
    assert one.call("DBSIZE") == 100


SCRIPT = f"redis.call('SET', 'first', 'yes') {busy_loop(5)} redis.call('SET', 'last', 'yes')"


def test_running_script_is_allowed_to_finish(redis, spawn, until):
    """SCRIPT KILL cannot stop a script that has written. This one runs for 5 s."""
    one = promoted(redis, "save 900 1", "busy-reply-threshold 50")
    spawn("redis-cli", "-p", one.port, "EVAL", SCRIPT, 0)
    until(lambda: is_busy(one), "the server is in the script")
    pid = one.pid
    one.must("stop")
    assert not ocf.is_alive(pid)
    one.must("start")
    assert one.call("MGET", "first", "last") == ["yes", "yes"]


def test_slow_command_is_allowed_to_finish(redis, spawn, until):
    """The server does not respond, not even with BUSY, but it is not hung."""
    one = promoted(redis, "save 900 1", "busy-reply-threshold 0")
    client = spawn("redis-cli", "-p", one.port, "EVAL", SCRIPT, 0)
    until(
        lambda: one.agent("monitor", interval=10000, down_after=200).code != ocf.RUNNING_PROMOTED,
        "the server is unresponsive",
    )
    one.must("stop", down_after=200)
    assert client.wait(30) is not None
    one.must("start")
    assert one.call("MGET", "first", "last") == ["yes", "yes"]


def test_server_that_cannot_save_is_still_stopped(redis):
    one = promoted(redis, "save 900 1")
    one.call("SET", "a", "1")
    one.directory.chmod(0o555)
    os.chown(one.directory, 0, 0)
    pid = one.pid
    stop = one.agent.begin("stop", timeout_ms=600000)
    assert one.agent.finish(stop, "stop", 60).code == ocf.SUCCESS, "the stop must not wait after a failed save"
    assert not ocf.is_alive(pid)


@pytest.mark.gate
def test_server_at_maxclients(redis, full):
    """SHUTDOWN needs a connection. SIGTERM does not, and also saves."""
    one = promoted(redis, "save 900 1")
    one.call("SET", "kept", "yes")
    full(one)
    pid = one.pid
    assert "TERM" in one.must("stop").log
    assert not ocf.is_alive(pid)
    one.must("start")
    assert one.call("GET", "kept") == "yes"


def test_loading_server(node):
    """`start` returns while the server is loading, `promote` fails until it has finished, and `stop` does not
    modify the RDB file."""
    one = node(*SLOW_LOADING)
    fill_slow_disk(one, keys=20000)  # With replies this slow, `start` alone takes 15 s.
    one.must("start")
    assert one.info()["loading"] == "1" and one.monitor().reason is None
    assert (one.status, one.score) == ("loading", "-INFINITY")
    one.must("promote", ocf.ERR_GENERIC)
    pid = one.pid
    before = (one.directory / "dump.rdb").read_bytes()
    one.must("stop")
    assert not ocf.is_alive(pid) and (one.directory / "dump.rdb").read_bytes() == before


@pytest.mark.gate
@pytest.mark.parametrize("down_after", ["200", "600s"])
def test_frozen_server_is_killed_in_time(redis, until, down_after):
    one = promoted(redis)
    pid = one.pid
    freeze(until, pid)
    one.must("stop", timeout_ms=10000, down_after=down_after)
    assert not ocf.is_alive(pid)
    assert one.monitor(ocf.NOT_RUNNING).reason is None


LOSSES = {
    "directory": "rm -r appendonlydir",
    "base": "rm appendonlydir/*.base.*",
    "incremental": "rm appendonlydir/*.incr.aof",
    "manifest": "rm appendonlydir/*.manifest",
    "truncated": "truncate --size 0 appendonlydir/*.incr.aof",
    "copied": "cp -a appendonlydir copy && rm -r appendonlydir && mv copy appendonlydir",
    "parent-copied": "cd .. && cp -a data copy && rm -r data && mv copy data",
}


def with_data_directory(redis, *conf):
    """Returns a primary with the key `kept`, and its data directory, which does not have its configuration."""
    one = redis(*conf)
    data = one.directory / "data"
    one.conf.append(f"dir {data}")
    one.write()
    data.mkdir()
    shutil.chown(data, one.directory.owner())
    one.must("start")
    one.must("promote")
    one.call("SET", "kept", "yes")
    return one, data


@pytest.mark.parametrize(
    "lost, conf",
    [
        pytest.param("directory", "", marks=pytest.mark.gate),
        *((lost, "") for lost in list(LOSSES)[1:]),
        ("incremental", "rename-command SHUTDOWN ''"),
    ],
)
def test_stop_saves_what_a_deleted_aof_had(redis, lost, conf):
    one, data = with_data_directory(redis, "appendonly yes", conf)
    subprocess.run(LOSSES[lost], shell=True, cwd=data, check=True)
    one.call("SET", "later", "yes")
    for _ in range(2):
        one.must("stop")
        one.must("start")
        assert one.call("MGET", "kept", "later") == ["yes", "yes"]


def test_stop_keeps_the_only_copy_elsewhere_if_the_directory_is_not_writable(redis):
    one, data = with_data_directory(redis, "appendonly yes")
    shutil.rmtree(data / "appendonlydir")
    data.chmod(0o500)
    assert "rescued.rdb" in one.must("stop").log
    data.chmod(0o700)
    shutil.copyfile(one.agent.state_dir / "rescued.rdb", data / "dump.rdb")
    one.must("start")
    assert one.call("GET", "kept") == "yes"


@pytest.mark.parametrize("persistence", ["appendonly yes", "save 900 1"])
@pytest.mark.parametrize("is_primary", [True, False], ids=["primary", "detached"])
def test_stop_saves_the_data_of_a_deleted_directory(redis, persistence, is_primary):
    one, data = with_data_directory(redis, persistence)
    if not is_primary:
        one.must("demote")
    shutil.rmtree(data)
    one.must("stop")
    one.must("start")
    assert one.call("GET", "kept") == "yes"
