# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests how the agent identifies its server. It adopts a process that runs its executable on its port, and does not
touch any other."""

import os
import shutil
import signal
import socket

import pytest

import ocf
from redis_kit import REDIS, freeze
from observer.resp import Refused
from valkey import named


@pytest.fixture
def other_redis(directory):
    """A copy of the executable, which counts as a different program."""
    copy = directory / "other-redis"
    shutil.copy(REDIS, copy)
    return copy


@pytest.fixture
def unresponsive_port(port):
    """The port of a program that accepts connections but never responds."""
    with socket.socket() as one:
        one.bind(("127.0.0.1", port()))
        one.listen()
        yield one.getsockname()[1]


# ---- Adoption ----


@pytest.mark.gate
@pytest.mark.parametrize(
    "role, args, code",
    [("master", (), ocf.RUNNING_PROMOTED), ("slave", ("--replicaof", "127.0.0.1", "9"), ocf.SUCCESS)],
)
def test_running_server_is_adopted_with_its_role(redis, spawn, until, role, args, code):
    one = redis()
    server = one.start_unmanaged(spawn, *args)
    until(one.is_open, "the server responds")
    one.probe(code)
    assert one.pid == server.pid and one.role == role
    one.monitor(code)
    one.must("start")
    assert one.pid == server.pid
    one.must("stop")
    assert server.wait(30) == 0


def test_frozen_server_is_identified_by_pid_file_and_port(redis, spawn, until):
    one = redis()
    one.conf.append(f"pidfile {one.directory}/pid")
    one.write()
    server = one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    until(lambda: (one.directory / "pid").exists() and (one.directory / "pid").read_text(), "it wrote its pid file")
    freeze(until, server.pid)
    result = one.probe(ocf.ERR_GENERIC, down_after=200)
    assert str(server.pid) in result.reason
    one.must("stop", down_after=200)
    assert server.wait(30) == -signal.SIGKILL


@pytest.mark.gate
def test_pid_file_alone_does_not_identify_a_server(redis, spawn, until):
    """The resource uses a copy of an unrelated server's configuration, with a different port."""
    theirs, one = redis(), redis()
    for each in (theirs, one):
        each.conf.append(f"pidfile {theirs.directory}/pid")
        each.write()
    server = theirs.start_unmanaged(spawn)
    until(theirs.is_open, "their server responds")
    until(lambda: (theirs.directory / "pid").exists(), "it wrote its pid file")
    one.probe(ocf.NOT_RUNNING)
    one.must("stop")
    assert server.poll() is None
    one.must("start")
    assert one.pid != server.pid
    one.must("stop")
    assert server.poll() is None


@pytest.mark.gate
def test_server_of_another_instance_is_not_taken_over(redis):
    theirs = redis()
    theirs.must("start")
    one = redis()
    one.conf.append(f"port {theirs.port}")
    one.write()
    one.probe(ocf.NOT_RUNNING)
    one.must("stop")
    theirs.monitor()


@pytest.mark.parametrize("state", ["busy", "full"])
def test_busy_or_full_server_is_adopted(redis, spawn, until, request, state):
    one = redis()
    server = one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    end_state = request.getfixturevalue(state)(one)
    one.probe(ocf.SUCCESS)
    assert server.poll() is None
    end_state()
    one.monitor(ocf.RUNNING_PROMOTED)
    assert one.pid == server.pid


# ---- Servers that other nodes cannot reach ----


@pytest.mark.gate
@pytest.mark.parametrize(
    "address, args, cause",
    [
        ("127.0.0.5", ("--bind", "127.0.0.1"), "does not listen on 127.0.0.5"),
        ("127.0.0.5", ("--bind", "127.0.0.1", "--replicaof", "127.0.0.1", "9"), "does not listen on 127.0.0.5"),
        ("127.0.0.5", ("--bind", "127.0.0.1", "--requirepass", "another"), "does not listen on 127.0.0.5"),
        ("127.0.0.5", ("--bind", "127.0.0.6"), "was not started by the cluster"),
        ("127.0.0.5", ("--bind", "127.0.0.5", "--dir", "/"), "was not started by the cluster"),
        ("127.0.0.1", ("--requirepass", ""), "lacks the cluster's password"),
    ],
)
def test_unreachable_server_is_named_but_not_adopted(node, spawn, until, address, args, cause):
    """It was started before redis.conf was replaced."""
    one = node("bind 127.0.0.1 127.0.0.5", "requirepass secret", address=address)
    pid_file = one.directory / "pid"
    one.conf.append(f"pidfile {pid_file}")
    one.write()
    server = one.start_unmanaged(spawn, *args)
    until(lambda: pid_file.exists() and pid_file.read_text(), "it wrote its pid file")
    one.probe(ocf.NOT_RUNNING)
    assert one.score in ("", "-INFINITY")
    reason = one.must("start", ocf.ERR_GENERIC).reason
    assert reason.startswith(f"[port-in-use owner={server.pid} ") and cause in reason
    one.must("stop")
    assert server.poll() is None


def test_no_server_starts_in_the_directory_of_one_on_the_gates_port(node, spawn, until, port):
    """The distribution's server keeps its port when redis.conf is replaced by that of the default cluster."""
    gate_port = port()
    one = node(gate_port=gate_port)
    pid_file = one.directory / "pid"
    server = one.start_unmanaged(spawn, "--port", gate_port, "--pidfile", pid_file)
    until(lambda: pid_file.exists() and pid_file.read_text(), "it wrote its pid file")
    reason = one.must("start", ocf.ERR_GENERIC).reason
    assert reason.startswith(f"[port-in-use owner={server.pid} ") and f"on port {gate_port} " in reason
    one.must("stop")
    assert server.poll() is None and not one.is_open()


def test_primary_with_a_replica_is_adopted_whatever_its_address(node, redis, spawn, until):
    """Otherwise the cluster would promote that replica while the primary is still serving."""
    one, two = node(address="127.0.0.5"), redis()
    one.start_unmanaged(spawn)
    two.start_unmanaged(spawn, "--replicaof", "127.0.0.1", one.port)
    until(lambda: two.is_open() and two.info()["master_link_status"] == "up", "the replica is linked")
    one.probe(ocf.RUNNING_PROMOTED)


# ---- Foreign processes ----


@pytest.mark.gate
def test_foreign_redis_is_not_touched(redis, spawn, until, other_redis):
    one = redis()
    server = one.start_unmanaged(spawn, binary=other_redis)
    until(one.is_open, "the server responds")
    one.probe(ocf.NOT_RUNNING)
    one.monitor(ocf.NOT_RUNNING)
    result = one.must("start", ocf.ERR_GENERIC)
    assert str(server.pid) in result.reason[:128] and str(one.port) in result.reason[:128]
    for action in ("promote", "demote"):
        assert one.agent(action).code in (ocf.ERR_GENERIC, ocf.NOT_RUNNING)
    one.must("stop")
    assert server.poll() is None and one.role == "master" and one.pid is None


@pytest.mark.parametrize("same_program", [False, True])
def test_foreign_redis_that_denies_access_is_not_touched(redis, spawn, until, other_redis, same_program):
    one = redis()
    server = one.start_unmanaged(spawn, "--requirepass", "theirs", binary=REDIS if same_program else other_redis)
    until(one.is_open, "the server responds")
    one.probe(ocf.NOT_RUNNING)
    result = one.must("start", ocf.ERR_GENERIC)
    assert str(server.pid) in result.reason[:128]
    one.must("stop")
    assert server.poll() is None


@pytest.mark.parametrize("state", ["busy", "full"])
def test_busy_or_full_foreign_redis_is_not_touched(redis, spawn, until, other_redis, request, state):
    one = redis()
    server = one.start_unmanaged(spawn, binary=other_redis)
    until(one.is_open, "the server responds")
    request.getfixturevalue(state)(one)
    one.probe(ocf.NOT_RUNNING)
    one.must("stop")
    assert server.poll() is None


def test_sentinel_on_the_port_is_not_adopted(redis, spawn, until):
    one = redis()
    (one.directory / "sentinel.conf").write_text(f"port {one.port}\n")
    sentinel = spawn(REDIS, one.directory / "sentinel.conf", "--sentinel", cwd=one.directory)
    until(one.is_open, "Sentinel responds")
    one.probe(ocf.NOT_RUNNING)
    one.must("stop")
    assert sentinel.poll() is None


def test_unresponsive_program_on_the_port_is_not_adopted(redis, unresponsive_port):
    one = redis(at=unresponsive_port, down_after=200)
    one.probe(ocf.NOT_RUNNING)
    reason = one.must("start", ocf.ERR_GENERIC).reason
    assert str(os.getpid()) in reason[:128] and "kill" not in reason
    one.must("stop")


def test_only_a_server_gets_a_command_that_stops_it(node, unresponsive_port):
    """Another program may be a container engine that forwards the port."""
    one = node(at=unresponsive_port, down_after=200)
    assert one.must("start", ocf.ERR_GENERIC).reason.startswith("[port-in-use owner= ")


def test_a_server_whose_process_is_hidden_gets_no_command_that_stops_it(redis, spawn, until):
    """The pid that a server in a container reports belongs to another process here, or to none."""
    one = redis()
    server = one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    one.agent.inside = ["unshare", "--pid", "--fork", "--mount-proc"]
    reason = one.must("start", ocf.ERR_GENERIC).reason
    assert f"a server responds on port {one.port}, but its process was not found" in reason
    assert "kill" not in reason and server.poll() is None


def test_server_bound_to_a_nonlocal_address_is_stopped(redis):
    """The address has moved away with its interface. Nothing listens locally, so the resource is not running."""
    one = redis("bind 192.0.2.1", down_after=200)
    one.probe(ocf.NOT_RUNNING)
    one.must("stop")


def test_changed_port_does_not_switch_to_another_server(redis, spawn, until):
    """redis.conf is edited while the server runs, and another server is using the new port."""
    one, theirs = redis(), redis()
    other = theirs.start_unmanaged(spawn)
    until(theirs.is_open, "their server responds")
    one.must("start")
    pid = one.pid
    one.conf.append(f"port {theirs.port}")
    one.write()
    try:
        one.monitor()
        one.monitor(port=theirs.port)
        assert one.pid == pid
        one.must("stop")
        assert not ocf.is_alive(pid) and other.poll() is None
    finally:
        if ocf.is_alive(pid):  # The fixture cannot clean it up without a record.
            ocf.end(pid)


# ---- The process record ----


@pytest.mark.gate
def test_reused_pid_is_not_mistaken_for_the_server(redis, spawn):
    one = redis()
    one.must("start")
    ours = one.pid
    other = spawn("sleep", "1000")
    record = one.agent.run_dir / "process"
    _, ticks, exe = record.read_text().split()
    one.must("stop")
    for text in (f"{other.pid} {ticks} {exe}\n", f"{other.pid} 1 /usr/bin/sleep\n"):
        record.write_text(text)
        one.monitor(ocf.NOT_RUNNING)
        one.must("stop")
        assert other.poll() is None
    assert not ocf.is_alive(ours)


def test_unreadable_record_is_not_mistaken_for_a_stopped_server(redis):
    one = redis()
    one.must("start")
    pid = one.pid
    os.kill(pid, signal.SIGKILL)
    record = one.agent.run_dir / "process"
    record.unlink()
    record.mkdir()
    try:
        results = [one.agent("stop"), one.agent("monitor", interval=10000)]
    finally:
        record.rmdir()
    assert all(result.code == ocf.ERR_GENERIC and str(record) in result.reason for result in results)


# ---- Invalid parameters ----


@pytest.mark.gate
def test_stop_with_an_invalid_port_ignores_the_default_port(redis, spawn, until):
    """The test runs in a network namespace in which an unrelated Redis has port 6379."""
    one = redis()
    with_network = [
        spawn("unshare", "--net", "sh", "-c", "ip link set lo up && exec redis-server --port 6379 --save '' --dir /tmp")
    ]
    inside = ["nsenter", "--net", "--target", str(with_network[0].pid)]

    def responds():
        return (
            ocf.subprocess.run([*inside, named("redis-cli"), "PING"], capture_output=True, text=True).stdout == "PONG\n"
        )

    until(responds, "their server responds")
    for config in (None, one.config, one.directory / "missing"):
        for action, expected in (("stop", ocf.SUCCESS), ("monitor", ocf.NOT_RUNNING)):
            environment = one.agent.environment({"port": "sixthousand", "config": config}, 0, None, 20000, {})
            done = ocf.subprocess.run(
                [*inside, ocf.agent_path("redis"), action], env=environment, capture_output=True, text=True, timeout=20
            )
            assert done.returncode == expected, done.stderr
            assert "port" in done.stderr
    assert responds()


@pytest.mark.gate
def test_stop_works_with_invalid_parameters(redis):
    one = redis()
    one.must("start")
    pid = one.pid
    one.must("stop", port="abc", config="relative", down_after="soon", binary="/nowhere")
    assert not ocf.is_alive(pid)


def test_stop_works_without_the_configuration_file(redis):
    one = redis()
    one.must("start")
    pid = one.pid
    one.config.unlink()
    one.must("stop")
    assert not ocf.is_alive(pid)


@pytest.mark.gate
def test_server_that_denies_access_is_degraded_and_can_be_stopped(redis, until):
    """The password of the resource's own server is changed at run time."""
    one = redis()
    one.must("start")
    one.call("CONFIG", "SET", "requirepass", "new")
    result = one.monitor(ocf.DEGRADED)
    assert "NOAUTH" in result.reason
    with pytest.raises(Refused):
        one.role
    pid = one.pid
    one.must("stop")
    assert not ocf.is_alive(pid)
