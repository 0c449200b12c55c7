# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the monitor's result and the node attributes for each state of the server."""

import os
import signal

import pytest

import ocf
from redis_kit import freeze, kill, promoted


@pytest.mark.gate
def test_primary_and_linked_replica(pair):
    one, two = pair()
    assert one.monitor(ocf.RUNNING_PROMOTED).reason is None
    assert two.monitor().reason is None
    one.monitor(ocf.RUNNING_PROMOTED, level=10)
    two.monitor(level=10)
    assert (one.status, two.status) == ("primary", "replica")
    assert one.score == two.score == "-INFINITY", "no server may be promoted without redis-watch"


@pytest.mark.gate
def test_attributes_are_written_only_when_they_change(pair):
    one, two = pair()
    for each, code in ((one, ocf.RUNNING_PROMOTED), (two, ocf.SUCCESS)):
        each.monitor(code)
        before = each.attributes_file.read_text()
        each.monitor(code)
        each.monitor(code, level=10)
        assert each.attributes_file.read_text() == before


@pytest.mark.gate
def test_crashed_primary_loses_its_promotion_score(node, spawn, until):
    one = node()
    one.start_unmanaged(spawn)
    until(one.is_open, "the server responds")
    one.probe(ocf.RUNNING_PROMOTED)
    assert one.score == 1, "an adopted primary keeps its role until redis-watch has contacted the other nodes"
    kill(until, one.pid)
    one.monitor(ocf.FAILED_PROMOTED)
    assert one.score == "-INFINITY" and one.status == "down"


@pytest.mark.gate
def test_unresponsive_server(redis, until):
    one = promoted(redis)
    freeze(until, one.pid)
    result = one.monitor(ocf.FAILED_PROMOTED, down_after=200)
    assert str(one.pid) in result.reason and "200 ms" in result.reason[:128]
    os.kill(one.pid, signal.SIGCONT)
    one.monitor(ocf.RUNNING_PROMOTED)


def test_server_that_denies_access(pair):
    """Clients still have the password, and a restart would lose unsaved data."""
    one, two = pair()
    for each, code, status in ((one, ocf.DEGRADED_PROMOTED, "primary"), (two, ocf.DEGRADED, "replica")):
        each.call("CONFIG", "SET", "requirepass", "changed")
        assert "NOAUTH" in each.monitor(code).reason[:128]
        assert each.score == "-INFINITY" and each.status == status


@pytest.mark.gate
def test_busy_server(pair, busy):
    one, two = pair()
    scores = one.score, two.score
    for each, code, status in ((one, ocf.RUNNING_PROMOTED, "primary"), (two, ocf.SUCCESS, "replica")):
        end_script = busy(each)
        assert each.monitor(code).reason is None
        assert each.status == status
        each.must("demote", ocf.ERR_GENERIC)
        end_script()
    assert (one.score, two.score) == scores


@pytest.mark.gate
def test_server_at_maxclients(pair, full):
    """The server responds with an error, so it is alive. Its last known role is reported."""
    one, two = pair()
    scores, pids = (one.score, two.score), (one.pid, two.pid)
    for each, code, found, status in (
        (one, ocf.DEGRADED_PROMOTED, ocf.RUNNING_PROMOTED, "primary"),
        (two, ocf.DEGRADED, ocf.SUCCESS, "replica"),
    ):
        free_some = full(each)
        assert "maxclients" in each.monitor(code).reason[:128]
        each.monitor(code, level=10)
        assert each.probe(found).reason is None
        assert each.status == status
        each.must("promote", ocf.ERR_GENERIC)
        assert "maxclients" in each.must("demote", ocf.ERR_GENERIC).reason[:128]
        each.must("start")
        free_some()
    assert (one.score, two.score) == scores and (one.pid, two.pid) == pids
    one.monitor(ocf.RUNNING_PROMOTED)
    two.monitor()


def test_detached_replica(node, until, port):
    one = node()
    one.must("start")
    one.monitor()
    result = until(
        lambda: (result := one.agent("monitor", interval=10000)).code and result, "the grace period has passed"
    )
    assert result.code == ocf.DEGRADED and "is detached" in result.reason[:128]
    assert one.status == "waiting" and one.score == "-INFINITY"

    one.call("REPLICAOF", "127.0.0.1", str(port()))
    for _ in range(2):  # A monitor also succeeds once whenever the reason changes.
        assert one.monitor().reason is None, "the wait for a primary does not count against the link to it"
    result = until(lambda: (result := one.agent("monitor", interval=10000)).code and result, "the link is overdue")
    assert result.code == ocf.DEGRADED and result.reason.startswith("[replica-link-down]")


def test_replica_with_a_wrong_password(pair, until):
    one, two = pair()
    with one.client() as client:
        client.call("CONFIG", "SET", "requirepass", "changed")
        client.call("CLIENT", "KILL", "TYPE", "replica")
    until(
        lambda: int(two.info().get("master_link_down_since_seconds", "-1")) >= 5,
        "the link has been down for longer than a failover takes",
    )
    # After the rejection Redis falls back to SYNC, and briefly reports a sync in progress. A monitor also succeeds
    # once whenever the reason changes.
    result = until(
        lambda: (result := two.agent("monitor", interval=10000)).code == ocf.DEGRADED
        and result.reason.startswith("[replica-auth-failed]")
        and result,
        "a monitor runs between two attempts",
    )
    assert str(one.port) in result.reason[:128] and "masterauth" in result.reason[:128]
    assert two.status == "disconnected"


def test_link_to_a_frozen_primary_is_stale(pair, until):
    """Redis itself reports the link as up for a minute."""
    one, two = pair("repl-ping-replica-period 1")
    freeze(until, one.pid)
    until(lambda: int(two.info()["master_last_io_seconds_ago"]) > 4, "the link is idle")
    assert two.info()["master_link_status"] == "up"
    two.monitor()  # The primary is tolerated for down_after.
    assert "no traffic from the primary" in two.monitor(ocf.DEGRADED, down_after="2s").reason
    two.monitor(ocf.DEGRADED, level=10, down_after="2s")
    os.kill(one.pid, signal.SIGCONT)


def test_primary_that_rejects_writes(redis):
    one = promoted(redis)
    one.call("CONFIG", "SET", "min-replicas-to-write", "3")
    one.monitor(ocf.RUNNING_PROMOTED)
    assert "NOREPLICAS" in one.monitor(ocf.DEGRADED_PROMOTED, level=10).reason[:128]


def test_primary_whose_writes_are_paused(redis):
    one = promoted(redis)
    one.call("CLIENT", "PAUSE", "60000", "WRITE")
    one.monitor(ocf.RUNNING_PROMOTED)
    assert "CLIENT PAUSE" in one.monitor(ocf.DEGRADED_PROMOTED, level=10, down_after=3000).reason[:128]


def test_write_check_key_of_another_type_is_harmless(redis):
    one = promoted(redis)
    one.call("LPUSH", "redis-ha:write-check", "x")
    one.monitor(ocf.RUNNING_PROMOTED, level=10)
    one.call("CONFIG", "SET", "min-replicas-to-write", "3")
    assert "NOREPLICAS" in one.monitor(ocf.DEGRADED_PROMOTED, level=10).reason


@pytest.mark.gate
def test_write_check_leaves_no_key(redis):
    one = promoted(redis)
    one.monitor(ocf.RUNNING_PROMOTED, level=10)
    assert one.call("DBSIZE") == 0
