# SPDX-License-Identifier: GPL-2.0-or-later
"""A `fast` cache runs beside a `durable` queue, behind the same HAProxy, and neither disturbs the other.

Times are only reported.
"""

import time
from contextlib import ExitStack, contextmanager

import pytest

from cluster.helpers.example import WRITES
from cluster.helpers.partial_faults import BROKEN, broken, port_blocked, track_connections
from cluster.helpers.role_change_clients import Clients, idle
from cluster.helpers.topologies import (
    Ring,
    assert_no_layout_finding,
    describe_downtime,
    powered_off,
    wait_ok,
    wait_replaced,
    wait_writes,
)

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("cache")]

DEGRADED_S = 20  # HAProxy's monitor has reported a missing primary by then.


def wait_both_ok(cluster):
    for instance in (cluster.queue, cluster.cache):
        instance.wait_healthy()
        wait_ok(cluster, "--resource", instance.name)


def arrange(cluster, queue, cache, holder):
    wait_both_ok(cluster)
    cluster.queue.make_primary(queue)
    cluster.cache.make_primary(cache)
    cluster.move_vip_to(holder)
    wait_both_ok(cluster)


@contextmanager
def both_observed(cluster):
    """Yields {instance: observer}. Afterwards, both instances must recover and have kept their guarantees."""
    with ExitStack() as stack:
        observers = {instance: stack.enter_context(instance.observer()) for instance in (cluster.queue, cluster.cache)}
        for observer in observers.values():
            wait_writes(observer)
        yield observers
        wait_both_ok(cluster)
        for observer in observers.values():
            wait_writes(observer)
            verdict = observer.finish()
            assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert observers[cluster.queue].verdict.lost_acknowledged == []


def report_both(report_figure, what, observers, began, resumed):
    for instance, observer in observers.items():
        report_figure(f"two instances, {what}, {instance.name}: {describe_downtime(observer.verdict, began, resumed)}")


def test_each_instance_has_its_own_ports_and_the_status_is_ok(cluster):
    assert cluster.initial_failures == []
    assert cluster.queue.wait_healthy() != cluster.cache.wait_healthy()
    for instance, reads_port in ((cluster.queue, cluster.reads_port), (cluster.cache, cluster.cache.port + 2)):
        for port, role in ((instance.writes[1], "master"), (reads_port, "slave")):
            info = cluster.wait(
                lambda: instance.call(cluster.address, port, "INFO"), 30, f"port {port} is served"
            ).split()
            assert {f"tcp_port:{instance.port}", f"role:{role}"} <= set(info)
        assert_no_layout_finding(cluster, "--resource", instance.name)


def test_new_primary_prefers_the_node_without_one_and_does_not_fail_back(cluster):
    """Nobody writes, so that the replicas are equal. n1 would win the tie otherwise."""
    arrange(cluster, queue="n1", cache="n2", holder="n1")
    cluster.cache.crash("n2")
    cluster.wait(lambda: cluster.cache.promoted() not in (None, "n2"), 60, "the cache has a new primary")
    wait_both_ok(cluster)
    assert (cluster.queue.promoted(), cluster.cache.promoted()) == ("n1", "n3")

    cluster.cache.make_primary("n1")
    wait_both_ok(cluster)
    assert (cluster.queue.promoted(), cluster.cache.promoted()) == ("n1", "n1")


@pytest.mark.parametrize(
    "queue, cache",
    [pytest.param("n1", "n1", marks=pytest.mark.release), ("n2", "n3")],
    ids=["both primaries", "no primary"],
)
def test_both_survive_the_loss_of_the_node_with_the_virtual_ip(cluster, report_figure, queue, cache):
    arrange(cluster, queue, cache, holder="n1")
    with both_observed(cluster) as observers:
        ring, began = Ring(cluster, "n2"), time.monotonic()
        with powered_off(cluster, "n1"):
            for observer in observers.values():
                wait_writes(observer)
            resumed = time.monotonic()
            ring.assert_unchanged()
    report_both(
        report_figure,
        f"holder with {'both primaries' if queue == 'n1' else 'no primary'} lost",
        observers,
        began,
        resumed,
    )
    assert queue == "n1" or (cluster.queue.promoted(), cluster.cache.promoted()) == (queue, cache)


@pytest.mark.parametrize("name", ["queue", "cache"])
def test_crash_of_one_closes_no_client_of_the_other(cluster, report_figure, name):
    arrange(cluster, queue="n1", cache="n1", holder="n1")
    crashing, other = (cluster.queue, cluster.cache) if name == "queue" else (cluster.cache, cluster.queue)
    with Clients(cluster) as clients, both_observed(cluster) as observers:
        waiting, began = clients.start(idle, other.writes, "PING"), time.monotonic()
        crashing.crash("n1")
        wait_replaced(observers[crashing], "n1", began)
        resumed = time.monotonic()
        wait_both_ok(cluster)
        assert waiting.outcome() == "PONG"
    report_both(report_figure, f"crash of the {name}", observers, began, resumed)
    assert (observers[other].verdict.errors["plain"], other.promoted(), cluster.vip_node()) == ({}, "n1", "n1")


@pytest.mark.parametrize("fault", ["no-receive", "no-new"])
def test_half_broken_node_loses_both_primaries_and_the_virtual_ip(cluster, report_figure, fault):
    arrange(cluster, queue=BROKEN, cache=BROKEN, holder=BROKEN)
    track_connections(cluster.node(BROKEN))
    with both_observed(cluster) as observers:
        began = time.monotonic()
        with broken(cluster, fault):
            for observer in observers.values():
                wait_replaced(observer, BROKEN, began)
            cluster.wait(lambda: cluster.vip_node() not in (None, BROKEN), 60, "another node has the virtual IP")
            for observer in observers.values():
                wait_writes(observer)
            resumed = time.monotonic()
    report_both(report_figure, f"{fault} on the node with every job", observers, began, resumed)
    assert BROKEN not in (cluster.queue.promoted(), cluster.cache.promoted(), cluster.vip_node())


def test_blocked_port_of_the_cache_moves_only_its_primary(cluster):
    arrange(cluster, queue="n1", cache="n1", holder="n2")
    with both_observed(cluster) as observers:
        began = time.monotonic()
        with port_blocked(cluster.node("n1"), cluster.cache.port):
            wait_replaced(observers[cluster.cache], "n1", began)
    assert (observers[cluster.queue].verdict.errors["plain"], cluster.queue.promoted()) == ({}, "n1")


def test_virtual_ip_leaves_a_node_on_which_only_the_cache_is_blocked(cluster):
    arrange(cluster, queue="n2", cache="n3", holder="n1")
    with both_observed(cluster), port_blocked(cluster.node("n1"), cluster.cache.writes[1]):
        cluster.wait(lambda: cluster.vip_node() not in (None, "n1"), 60, "another node has the virtual IP")
        assert cluster.cache.wait_healthy() == "n3"
    assert cluster.queue.promoted() == "n2"


@pytest.mark.topologies("balancer-cache")
@pytest.mark.parametrize("target_role", ["Unpromoted", "Stopped"])
def test_instance_without_a_primary_does_not_fail_the_readiness_check(cluster, target_role):
    wait_both_ok(cluster)
    meta = ["crm_resource", "--resource", "cache-clone", "--meta"]
    with cluster.readiness() as readiness:
        cluster.node("n1").run([*meta, "--set-parameter", "target-role", "--parameter-value", target_role])
        cluster.wait(lambda: cluster.cache.promoted() is None, 60, "the cache has no primary")
        time.sleep(DEGRADED_S)
        assert [cluster.queue.call(node.address, WRITES, "SET", "key", "value") for node in cluster.lab.nodes] == [
            "OK"
        ] * 3
        cluster.node("n1").run([*meta, "--delete-parameter", "target-role"])
        wait_both_ok(cluster)
        assert {name: readiness.answers(name) for name in cluster.names} == dict.fromkeys(cluster.names, [200])
