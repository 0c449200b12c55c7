# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the agent as an instance of a promotable clone without redis-watch, which cannot run because there is no
corosync. The agent must report that, and must not promote."""

import hashlib
import shutil
import socket
from pathlib import Path

import pytest

import ocf
from redis_kit import freeze, kill


@pytest.mark.gate
def test_start_creates_a_detached_replica_that_sentinel_cannot_promote(node):
    one = node()
    one.must("start")
    info = one.info()
    assert (info["role"], info["master_host"], info["master_port"]) == ("slave", "127.0.0.1", "1")
    assert [one.call("CONFIG", "GET", key)[1] for key in ("replica-priority", "repl-backlog-ttl")] == ["0", "0"]
    assert one.call("CONFIG", "GET", "replica-announce-ip")[1] == "127.0.0.1"
    assert (one.score, one.status) == ("-INFINITY", "waiting")
    one.must("stop")
    assert (one.score, one.status) == ("", "down")


def test_user_settings_survive_config_rewrite(node):
    """CONFIG REWRITE persists the priority of 0 that restrains Sentinel, and the min-replicas-to-write of 1 that
    protects a primary without redis-watch. A priority of 0 without repl-backlog-ttl 0 is the user's own, as is any
    other replica count. An unwanted count of 1 would block all writes to a primary without replicas."""
    one = node("slave-priority 150")
    ours = ["replica-priority 0", "repl-backlog-ttl 0"]
    for lines, priority, replicas in (
        (["slave-priority 150"], 150, 0),
        ([*ours, "min-replicas-to-write 1"], 150, 0),
        ([*ours, "min-slaves-to-write 2"], 150, 2),
        (["replica-priority 120", "min-replicas-to-write 1"], 120, 1),
        ([*ours, "min-replicas-to-write 1"], 120, 1),
        (["replica-priority 0"], 0, 0),
        (["repl-backlog-ttl 0", "min-replicas-to-write 1"], 100, 1),
        (["min-replicas-to-write 2", "min-replicas-max-lag 0"], 100, 0),
    ):
        one.conf = lines
        one.write()
        one.must("start")
        saved = [int((one.agent.state_dir / name).read_text()) for name in ("priority", "min-replicas")]
        assert saved == [priority, replicas], lines
        one.must("stop")


@pytest.mark.gate
def test_promotion_requires_redis_watch(node):
    one = node()
    one.must("start")
    assert "redis-watch" in one.must("promote", ocf.ERR_GENERIC).reason[:128]
    assert one.role == "slave" and one.score == "-INFINITY"


@pytest.mark.parametrize("clone", [True, False])
def test_promotable_clone_is_rejected_on_a_remote_node(node, clone):
    """On a remote node or in a bundle, the node ID equals the name. That error takes precedence over the invalid
    port."""
    one = node("port 0" if clone else "", clone=clone)
    one.agent.extra["OCF_RESKEY_CRM_meta_on_node_uuid"] = "n1"
    one.probe(ocf.NOT_RUNNING)
    if clone:
        assert "cannot run on remote nodes" in one.must("start", ocf.ERR_INSTALLED).reason[:128]
    else:
        one.must("start")


def test_redis_watch_keeps_the_last_valid_parameters(node):
    """While a parameter is invalid, the agent starts redis-watch with its last valid value."""
    one = node(down_after=3000)
    one.must("start")
    params = one.agent.run_dir / "watch.params"
    before = params.read_text()
    assert "down_after 3000\n" in before
    assert "redis-watch is not running" in one.monitor(ocf.DEGRADED, down_after="soon").log
    assert params.read_text() == before
    params.unlink()
    one.monitor(ocf.DEGRADED, down_after="soon")
    assert "down_after 2000\n" in params.read_text()
    one.agent("monitor", interval=10000)
    assert params.read_text() == before


# ---- Demotion ----


@pytest.mark.gate
def test_demotion_leaves_a_detached_replica_with_all_data(pair, until):
    one, _ = pair()
    with one.client() as client:
        for number in range(1000):
            client.call("SET", f"key{number}", number)
    one.must("demote")
    assert (one.role, one.info()["master_port"]) == ("slave", "1")
    assert one.call("DBSIZE") == 1000


@pytest.mark.parametrize("rules", [(), ("-client|kill",)], ids=["closed", "without-client-kill"])
def test_demotion_closes_blocked_clients_if_it_may(pair, until, rules):
    """They must not get the error UNBLOCKED. If the ACL forbids closing them, the demotion still succeeds."""
    one, _ = pair()
    one.call("ACL", "SETUSER", "default", *rules)
    with socket.create_connection(("127.0.0.1", one.port), timeout=30) as blocked:
        blocked.sendall(b"BRPOP jobs 0\r\n")
        until(lambda: one.info()["blocked_clients"] == "1", "the client is blocked")
        one.must("demote")
        assert blocked.recv(10) == (b"-UNBLOCKED" if rules else b"")
    assert one.role == "slave"


@pytest.mark.gate
def test_demotion_restarts_a_hung_primary_as_a_replica(pair, until):
    one, _ = pair()
    hung = one.pid
    freeze(until, hung)
    one.must("demote", down_after=300)
    assert not ocf.is_alive(hung), "it must not execute queued writes when it resumes"
    assert one.role == "slave" and one.pid != hung


def crash_as_primary(one, until):
    one.call("REPLICAOF", "NO", "ONE")
    one.monitor(ocf.RUNNING_PROMOTED)
    kill(until, one.pid)


@pytest.mark.gate
def test_monitor_runs_a_demotion_that_pacemaker_skipped(node, until):
    """After a reload-agent, Pacemaker forgets the promotion and may assume that the server is already demoted."""
    one = node()
    one.must("start")
    crash_as_primary(one, until)
    one.monitor(extra={"OCF_RESKEY_CRM_meta_role": "Unpromoted"})
    assert one.role == "slave"


@pytest.mark.gate
def test_demotion_stops_restarting_after_repeated_crashes(node, until):
    """migration-threshold can only count failures that are reported to Pacemaker."""
    one = node()
    one.must("start")
    for _ in range(2):
        crash_as_primary(one, until)
        one.must("demote")
    crash_as_primary(one, until)
    assert "3 times" in one.must("demote", ocf.NOT_RUNNING).reason[:128]

    one.must("stop")
    one.must("start")
    one.probe(ocf.SUCCESS)  # crm_resource --cleanup causes a probe.
    crash_as_primary(one, until)
    one.must("demote")


# ---- The replication user of auth_file ----


def password_file(directory):
    auth = directory / "auth"
    auth.write_text("password secret\nreplication_password secret\n")
    auth.chmod(0o600)
    return auth


def test_replication_password_is_set_again_after_a_crash(pair, directory, until):
    one, _ = pair("requirepass secret", auth_file=password_file(directory), password="secret")
    kill(until, one.pid)
    one.monitor(ocf.FAILED_PROMOTED)
    one.must("demote")
    assert one.call("CONFIG", "GET", "masterauth", password="secret")[1] == "secret"


def test_the_longest_password_with_line_breaks_logs_in_and_replicates(pair, directory):
    padding = "x" * (16384 - len(" a\r\nb "))
    auth, quoted = password_file(directory), rf'" a\r\nb{padding} "'
    auth.write_text(f"requirepass {quoted}\nmasterauth {quoted}\n")
    password = f" a\r\nb{padding} "
    user = f"user default on #{hashlib.sha256(password.encode()).hexdigest()} ~* &* +@all"
    _, two = pair(user, auth_file=auth, password=password)
    assert two.call("CONFIG", "GET", "masterauth", password=password)[1] == password


def test_adopted_replica_gets_the_replication_password(node, directory, spawn, until):
    two = node("requirepass secret", auth_file=password_file(directory))
    two.start_unmanaged(spawn, "--replicaof", "127.0.0.1", "1")
    until(two.is_open, "the server responds")
    two.probe(ocf.SUCCESS)
    assert two.call("CONFIG", "GET", "masterauth", password="secret")[1] == "secret"


def test_address_of_an_adopted_server_is_saved_even_if_it_denies_access(node, spawn, until):
    """redis-watch and Sentinel read the address from that state file."""
    one = node("bind 127.0.0.1 127.0.0.5", "requirepass secret", address="127.0.0.5")
    one.conf.append(f"pidfile {one.directory}/pid")
    one.write()
    one.start_unmanaged(spawn, "--requirepass", "another")
    until(one.is_open, "the server responds")
    until(lambda: (one.directory / "pid").exists() and (one.directory / "pid").read_text(), "it wrote its pid file")
    one.probe(ocf.SUCCESS)
    assert (one.agent.run_dir / "server").read_text().startswith(f"address=127.0.0.5 port={one.port} ")


@pytest.mark.parametrize(
    "lines, priority",
    [
        ("", 150),
        ("replica-priority 0", 0),
        ("slave-priority 100\nslave-priority 0", 0),
        ("include {other}", 0),
    ],
)
def test_a_priority_that_is_added_after_config_rewrite_is_the_users(node, directory, lines, priority):
    other = directory / "priority.conf"
    other.write_text("replica-priority 0\n")
    one = node("slave-priority 100", "slave-priority 150")
    one.must("start")
    config = Path(one.info()["config_file"])
    for path in config.parent, config:
        shutil.chown(path, "redis")
    one.call("CONFIG", "SET", "min-replicas-to-write", "1")  # As redis-watch does.
    one.call("CONFIG", "REWRITE")
    one.must("stop")
    assert "repl-backlog-ttl 0" in config.read_text()
    config.write_text(f"{config.read_text()}\n{lines.format(other=other)}\n")
    one.must("start")
    assert [int((one.agent.state_dir / name).read_text()) for name in ("priority", "min-replicas")] == [priority, 0]
