# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the life cycle of a server and its role changes, mostly without a cluster, as when the agent is run by hand
or by ocf-tester."""

import socket
import threading
from contextlib import closing, suppress

import pytest

import ocf
from redis_kit import SLOW_LOADING, fill_slow_disk, kill, promoted
from observer.resp import Connection, Refused, fields


class Watcher(threading.Thread):
    """A client that keeps trying to write from the moment the port opens, and records each role that it sees."""

    def __init__(self, port):
        super().__init__()
        self.port, self.roles, self.written, self.replies, self.running = port, set(), 0, 0, True

    def run(self):
        while self.running:
            with suppress(OSError), closing(Connection(("127.0.0.1", self.port), None, 1, 1)) as connection:
                while self.running:
                    with suppress(Refused):
                        connection.call("SET", "written", "1")
                        self.written += 1
                    self.roles.add(fields(connection.call("INFO", "replication"))["role"])
                    self.replies += 1

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.running = False
        self.join()


@pytest.mark.gate
def test_life_cycle(redis):
    one = redis()
    one.must("validate-all")
    assert one.probe(ocf.NOT_RUNNING).reason is None
    one.must("start")
    pid = one.pid
    assert ocf.status(pid)["Uid"].split()[0] != "0"
    one.monitor()
    one.must("start")
    assert one.pid == pid
    one.must("promote")
    one.monitor(ocf.RUNNING_PROMOTED)
    one.monitor(ocf.RUNNING_PROMOTED, level=10)
    one.must("reload-agent", down_after=1500)
    one.must("demote")
    one.monitor()
    one.must("stop")
    assert not ocf.is_alive(pid) and one.pid is None
    assert one.monitor(ocf.NOT_RUNNING).reason is None
    one.must("stop")


@pytest.mark.gate
def test_server_never_accepts_writes_while_starting(redis, until):
    one = redis(*SLOW_LOADING, "key-load-delay 100")
    fill_slow_disk(one)
    with Watcher(one.port) as watcher:
        one.must("start")
        until(lambda: one.info()["loading"] == "0", "the dataset is loaded")
        seen = watcher.replies
        until(lambda: watcher.replies > seen, "the client has received another reply")
    assert watcher.roles == {"slave"} and watcher.written == 0


@pytest.mark.gate
def test_promote_and_demote_twice(redis):
    one = redis()
    one.must("start")
    for _ in range(2):
        one.must("promote")
        assert one.role == "master"
    one.call("SET", "kept", "yes")
    history = one.info()["master_replid"]
    for _ in range(2):
        one.must("demote")
        assert one.role == "slave"
    assert one.call("GET", "kept") == "yes"
    one.must("promote")
    assert one.info()["master_replid2"] == history


@pytest.mark.gate
def test_a_demoted_server_closes_its_clients_and_refuses_writes(redis):
    one = promoted(redis)
    with one.client() as client:
        client.call("SET", "a", "1")
        one.must("demote")
        with pytest.raises(ConnectionError):
            client.call("SET", "a", "2")
    with one.client() as client, pytest.raises(Refused, match="READONLY"):
        client.call("SET", "a", "2")


@pytest.mark.gate
def test_crashed_primary_is_reported_once_and_restarted_as_a_replica(redis, until):
    one = promoted(redis)
    pid = one.pid
    kill(until, pid)
    result = one.monitor(ocf.FAILED_PROMOTED)
    assert str(pid) in result.reason and "exited unexpectedly" in result.reason
    one.must("demote")
    assert one.role == "slave" and one.pid != pid
    one.monitor()


def test_crashed_primary_is_not_restarted_without_a_valid_configuration(redis, until):
    one = promoted(redis)
    pid = one.pid
    kill(until, pid)
    assert one.must("demote", ocf.NOT_RUNNING, port="abc").reason
    one.config.unlink()
    assert one.must("demote", ocf.NOT_RUNNING).reason
    assert not one.is_open()


def test_actions_on_a_stopped_resource_start_nothing(redis):
    one = redis()
    assert one.must("promote", ocf.ERR_GENERIC).reason
    one.must("demote")  # Pacemaker demotes after a failed start, and shows only the last failure.
    one.must("notify")
    assert not one.is_open() and one.pid is None


def test_server_without_a_port(redis):
    one = redis("port 0", "unixsocketperm 700")
    one.conf.append(f"unixsocket {one.directory}/redis.sock")
    one.write()
    one.must("start")
    one.must("promote")
    one.monitor(ocf.RUNNING_PROMOTED, level=10)
    pid = one.pid
    one.must("stop")
    assert not ocf.is_alive(pid)


def test_server_that_listens_on_ipv6_only(redis):
    one = redis("bind ::*")
    one.must("start")
    one.monitor()
    with socket.create_connection(("::1", one.port), timeout=5):
        pass
    one.must("stop")


def test_included_file_may_set_a_role_and_a_password(redis):
    one = redis()
    (one.directory / "more.conf").write_text("requirepass piece\nreplicaof 127.0.0.1 9\ndaemonize yes\n")
    one.conf.append(f"include {one.directory}/more.conf")
    one.write()
    before = one.config.read_bytes()
    one.must("start")
    one.must("promote")
    one.monitor(ocf.RUNNING_PROMOTED)
    assert one.info(password="piece")["role"] == "master"
    one.must("stop")
    assert one.config.read_bytes() == before


@pytest.mark.gate
def test_invalid_configuration_is_reported_with_its_line(redis):
    one = redis("maxmemory-policy sometimes")
    line = one.config.read_text().splitlines().index("maxmemory-policy sometimes") + 1
    result = one.must("start", ocf.ERR_ARGS)
    assert result.reason.startswith(f"config: {one.config} line {line}: argument(s) must be one of")
    one.monitor(ocf.NOT_RUNNING)


def test_exit_reason_ignores_old_log_entries(redis):
    one = redis()
    (one.directory / "log").write_text("1:M 01 Jan 2026 10:00:00.000 # something of last year\n")
    (one.directory / "log").chmod(0o666)
    (one.directory / "dump.rdb").write_text("this is no RDB file")
    result = one.must("start", ocf.ERR_GENERIC)
    assert str(one.port) in result.reason and "last year" not in result.reason
    assert "Fatal error loading the DB" in result.reason[:128]
    one.monitor(ocf.NOT_RUNNING)


def test_new_server_that_denies_access_is_stopped_again(redis, directory):
    one = redis("requirepass right", auth_file=directory / "auth")
    (directory / "auth").write_text("password wrong\n")
    (directory / "auth").chmod(0o600)
    result = one.must("start", ocf.ERR_GENERIC)
    assert result.reason.startswith(f"auth_file: WRONGPASS: the login in {directory / 'auth'} does not match")
    assert not one.is_open() and one.pid is None


def test_wrapper_script_is_rejected(redis, directory):
    """The process of a script does not have it as its executable, so the agent could not identify the server."""
    script = directory / "redis-server"
    script.write_text('#!/bin/sh\nexec redis-server "$@"\n')
    script.chmod(0o755)
    one = redis(binary=script)
    result = one.must("start", ocf.ERR_ARGS)
    assert result.reason.startswith(f'binary: "{script}" is a script; expected')
    assert not one.is_open()


# ---- A plain resource, which Pacemaker never promotes ----


def announced(one):
    return [one.call("CONFIG", "GET", f"replica-announce-{what}")[1] for what in ("ip", "port")]


def test_configured_replica_announce_settings_are_kept(node):
    """The user may know that the servers are reached through NAT or a proxy."""
    one = node("replica-announce-ip 127.0.0.5", "slave-announce-port 7005")
    one.must("start")
    assert announced(one) == ["127.0.0.5", "7005"]


@pytest.mark.gate
def test_plain_resource_has_the_role_of_its_configuration(node):
    one = node(clone=False)
    one.must("start")
    assert one.role == "master" and one.call("CONFIG", "GET", "replica-priority")[1] == "100"
    one.monitor()
    one.monitor(level=10)
    one.must("stop")


@pytest.mark.parametrize("adopted", [False, True])
def test_plain_resource_is_promoted_if_configured_as_detached(node, spawn, until, adopted):
    """The setting keeps a server that systemd starts from being a primary. A probe must not promote it, because
    Pacemaker may not want it on that node."""
    one = node("replicaof 127.0.0.1 1", clone=False)
    if adopted:
        one.start_unmanaged(spawn)
        until(one.is_open, "the server responds")
        one.probe(ocf.SUCCESS)
        assert one.role == "slave"
        one.monitor()
    else:
        one.must("start")
    assert one.role == "master"
    one.must("stop")


@pytest.mark.gate
@pytest.mark.parametrize("restarted", [False, True])
def test_plain_resource_is_not_promoted_after_a_takeover(node, restarted):
    """`take-over` sends this command to its upstream, and tells the operator to end redis.conf with it."""
    retire = "replicaof 127.0.0.1 2"
    one = node("replicaof 127.0.0.1 1", *[retire] * restarted, clone=False)
    one.must("start")
    if not restarted:
        one.call(*retire.split())
    one.monitor()
    assert one.role == "slave"


def test_plain_resource_replicates_from_its_configured_primary(node):
    other = node(clone=False)
    one = node(f"replicaof 127.0.0.1 {other.port}", clone=False)
    one.must("start")
    one.monitor()
    assert one.role == "slave"


def test_clone_that_is_not_promotable_is_refused(node):
    one = node()
    one.agent.extra.pop("OCF_RESKEY_CRM_meta_promoted_max")
    result = one.must("start", ocf.ERR_CONFIGURED)
    assert "promotable=true" in result.reason[:128]
    assert not one.is_open()
