# SPDX-License-Identifier: GPL-2.0-or-later
"""To a client, a role change looks like a closed connection, and never like UNBLOCKED or READONLY."""

from contextlib import contextmanager

import pytest

from cluster.helpers.heartbeats import count_in_logs
from cluster.helpers.role_change_clients import Clients, idle, late_reader, producer, reader_during_pause
from cluster.helpers.users import ADMIN

NODES = ("n1", "n2", "n3")
XREAD = ("XREAD", "BLOCK", 0, "STREAMS", "role-change:stream", "$")
MEGABYTE = 1 << 20


@pytest.fixture
def clients(cluster):
    with Clients(cluster) as result:
        yield result


def switch_over(cluster):
    """Returns the new primary, once every HAProxy sends writes to it."""
    old = cluster.promoted()
    cluster.node(old).run("redis-ha switchover", timeout=120)
    new = cluster.wait_promoted_elsewhere(old)
    wait_routed_to(cluster, new)
    return new


def wait_routed_to(cluster, primary):
    cluster.wait(
        lambda: all(cluster.usable_servers(node, "writes") == {primary} for node in NODES),
        30,
        f"every HAProxy sends writes to {primary}",
    )


@contextmanager
def denied(cluster, *commands):
    """Takes commands away from the user of redis-watch on all servers."""
    for node in NODES:
        cluster.redis(node, "ACL", "SETUSER", ADMIN, *(f"-{command}" for command in commands))
    yield
    for node in NODES:
        cluster.redis(node, "ACL", "SETUSER", ADMIN, "+@all")


def test_crash_closes_the_clients_of_a_replica_only_if_one_is_blocked(cluster, clients):
    old = cluster.wait_healthy()
    with_blocked, without_blocked = cluster.replicas()
    blocked = clients.blocked(clients.direct(with_blocked), with_blocked, *XREAD)
    reader = clients.start(idle, clients.direct(without_blocked), "PING")
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert (blocked.outcome(), reader.outcome()) == ("closed", "PONG")


@pytest.mark.release
def test_blocked_client_of_a_replica_that_stalls_during_the_election_is_closed(cluster, clients):
    """redis-watch cannot learn in time whether a client is blocked."""
    old = cluster.wait_healthy()
    stalled = cluster.replicas()[0]
    blocked = clients.blocked(clients.direct(stalled), stalled, *XREAD)
    seals = count_in_logs(cluster, [stalled], "sealing the server")
    cluster.signal(stalled, "redis-server", "STOP")
    try:
        cluster.kill_redis(old)
        cluster.wait(
            lambda: count_in_logs(cluster, [stalled], "sealing the server") > seals,
            30,
            "the order to seal was sent",
            every=0.02,
        )
    finally:
        cluster.signal(stalled, "redis-server", "CONT")
    cluster.wait_healthy()
    assert blocked.outcome() == "closed"


@pytest.mark.release
def test_switchover_closes_blocked_clients_and_producers_get_no_error(cluster, clients):
    """This covers the virtual IP, direct clients of the primary, and clients of replicas."""
    producers = [clients.start(producer, clients.vip, "INCR", "role-change:count") for _ in range(2)]
    for _ in range(3):
        old = cluster.wait_healthy()
        blocked = [
            clients.blocked(clients.vip, old, "BRPOP", "role-change:jobs", 0),
            clients.blocked(clients.direct(old), old, "BZPOPMIN", "role-change:set", 0),
            *(clients.blocked(clients.direct(node), node, *XREAD) for node in cluster.replicas()),
        ]
        switch_over(cluster)
        assert [client.outcome() for client in blocked] == ["closed"] * 4
    assert [client.outcome() for client in producers] == ["no error reply"] * 2


def test_job_that_a_slow_client_has_not_read_is_delivered(cluster, clients):
    """The client reads only after the switchover. Part of the job is then still in the old primary's socket."""
    old = cluster.wait_healthy()
    worker = clients.blocked(clients.vip, old, "BRPOP", "role-change:jobs", 0)
    cluster.via_vip(
        "EVAL", f"return redis.call('LPUSH', KEYS[1], string.rep('x', {2 * MEGABYTE}))", 1, "role-change:jobs"
    )
    cluster.node(old).run("redis-ha switchover", timeout=120)
    assert worker.outcome() == f"{2 * MEGABYTE} bytes, closed"


@pytest.mark.parametrize("commands", [("exec",), ("exec", "client|list")], ids=["listed", "without-client-list"])
def test_large_reply_is_delivered_before_the_client_is_closed(cluster, clients, commands):
    """The reply exceeds all socket buffers. The cluster's ACL user may lack EXEC and CLIENT LIST."""
    size = 20 * MEGABYTE
    cluster.wait_healthy()
    with denied(cluster, *commands):
        reader = clients.start(reader_during_pause, clients.vip, "EVAL", f"return string.rep('x', {size})", 0)
        switch_over(cluster)
    assert reader.outcome() == f"{size} bytes, closed"


def test_client_that_never_reads_does_not_prevent_a_switchover(cluster, clients):
    cluster.wait_healthy()
    reader = clients.start(late_reader, clients.vip, "EVAL", f"return string.rep('x', {40 * MEGABYTE})", 0)
    switch_over(cluster)
    assert reader.outcome() == "closed"


def test_hung_haproxy_watch_does_not_prevent_a_switchover(cluster, clients):
    """When it continues, it receives an outdated request to drain, which must leave no server drained."""
    old = cluster.wait_healthy()
    node = next(name for name in NODES if name != cluster.vip_node())
    blocked = clients.blocked(clients.vip, old, "BRPOP", "role-change:jobs", 0)
    cluster.signal(node, "haproxy-watch", "STOP")
    cluster.node(old).run("redis-ha switchover", timeout=120)
    cluster.signal(node, "haproxy-watch", "CONT")
    wait_routed_to(cluster, cluster.wait_promoted_elsewhere(old))
    assert blocked.outcome() == "closed"
