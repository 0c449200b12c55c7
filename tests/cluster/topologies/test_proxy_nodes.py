# SPDX-License-Identifier: GPL-2.0-or-later
"""Every profile keeps its guarantees with HAProxy and the virtual IP on two nodes of their own.

     client -> virtual IP -> HAProxy on n4 or n5 -> Redis on n1, n2 or n3

Only n1 to n3 have votes. The `observed` fixture verifies that no confirmed write is lost, and that there never were
two writers. Times are only reported.
"""

import time
from contextlib import contextmanager

import pytest

from cluster.helpers.faults import is_unclean, node_lost
from cluster.helpers.findings import wait_finding
from cluster.helpers.heartbeats import direct_observer, keep_writing, promotions
from cluster.helpers.partial_faults import broken, observe_fault, track_connections
from cluster.helpers.proxies import PROXIES, SERVERS
from cluster.helpers.role_change_clients import Clients
from cluster.helpers.setup_cluster import PROFILES
from cluster.helpers.topologies import (
    Ring,
    assert_no_job_is_swallowed,
    assert_no_layout_finding,
    describe_downtime,
    downtime,
    partitioned,
    powered_off,
    start_workers,
    wait_ok,
    wait_replaced,
    wait_writes,
)
from lab import LabError

pytestmark = pytest.mark.topologies("proxies")


@pytest.fixture
def primary(cluster):
    """The primary of an idle cluster. It does not have the virtual IP, even on three nodes."""
    wait_ok(cluster)
    if cluster.promoted() == cluster.vip_node():
        cluster.node("n1").run("redis-ha switchover", timeout=90)
        cluster.wait_healthy()
        wait_ok(cluster)
    return cluster.wait_healthy()


def proxy(cluster, job):
    """Returns the name of the "active" or of the "idle" proxy."""
    active = cluster.vip_node()
    (idle,) = set(PROXIES) - {active}
    return active if job == "active" else idle


def another_server(name):
    return next(other for other in SERVERS if other != name)


def finish(cluster, observed):
    cluster.wait_healthy()
    wait_writes(observed)
    return observed.finish()


@contextmanager
def crashed(cluster, name):
    cluster.kill_redis(name)
    yield


@contextmanager
def switched_over(cluster, name):
    cluster.node(name).run("redis-ha switchover", timeout=90)
    yield


@pytest.mark.profiles(*PROFILES)
def test_each_node_runs_only_its_services_and_the_status_is_ok(cluster):
    assert cluster.initial_failures == []
    assert (sorted(cluster.roles()), sorted(cluster.roles("haproxy-clone"))) == (list(SERVERS), list(PROXIES))
    assert sorted(cluster.roles("sentinel-clone")) == list(SERVERS)
    assert cluster.vip_holders() in (["n4"], ["n5"])
    assert_no_layout_finding(cluster)


@pytest.mark.parametrize(
    "profile, fault",
    [
        ("fast", partitioned),
        ("standard", switched_over),
        ("standard", powered_off),
        ("durable", crashed),
        ("durable", powered_off),
    ],
)
def test_primary_is_replaced_without_waiting_for_corosync(cluster, topology, primary, observed, report_figure, fault):
    ring, began = Ring(cluster, another_server(primary)), time.monotonic()
    with fault(cluster, primary):
        wait_replaced(observed, primary, began)
        resumed = time.monotonic()
        ring.assert_unchanged()
    verdict = finish(cluster, observed)
    report_figure(
        f"{topology}, {cluster.profile}, primary {fault.__name__}: {describe_downtime(verdict, began, resumed)}"
    )
    assert fault is not switched_over or verdict.lost_acknowledged == []


@pytest.mark.parametrize(
    "profile, fault",
    [
        pytest.param("fast", powered_off, marks=pytest.mark.release),
        pytest.param("standard", powered_off, marks=[pytest.mark.release, pytest.mark.other_profile]),
        pytest.param("durable", powered_off, marks=[pytest.mark.release, pytest.mark.other_profile]),
        ("fast", partitioned),
    ],
)
def test_loss_of_the_active_proxy_moves_only_the_virtual_ip(cluster, primary, observed, report_figure, fault):
    """The jobs are submitted as soon as clients are served again."""
    lost, survivor, before = (
        proxy(cluster, "active"),
        cluster.node(proxy(cluster, "idle")),
        promotions(cluster, primary),
    )
    with Clients(cluster) as clients:
        start_workers(cluster, clients, clients.vip, primary)
        ring, began = Ring(cluster, primary), time.monotonic()
        with fault(cluster, lost):
            cluster.wait(
                lambda: survivor.output(["ip", "-oneline", "address", "show", "to", cluster.address]),
                60,
                f"{survivor.name} has the virtual IP",
            )
            wait_writes(observed)
            resumed = time.monotonic()
            assert_no_job_is_swallowed(cluster, primary)
            ring.assert_unchanged()
    verdict = finish(cluster, observed)
    report_figure(
        f"proxies, {cluster.profile}, active proxy {fault.__name__}: {describe_downtime(verdict, began, resumed)}"
    )
    assert (promotions(cluster, primary), verdict.lost_acknowledged) == (before, [])


@pytest.mark.profiles("standard", "durable")
def test_planned_restart_of_the_active_proxy_moves_only_the_virtual_ip(cluster, primary, observed, report_figure):
    node, successor, before = (
        cluster.node(proxy(cluster, "active")),
        proxy(cluster, "idle"),
        promotions(cluster, primary),
    )
    began = time.monotonic()
    node.cluster_stop(120)
    wait_writes(observed)
    stopped = time.monotonic()
    node.power_off()
    node.power_on()
    cluster.lab.wait_online()
    verdict = finish(cluster, observed)
    report_figure(f"proxies, {cluster.profile}, active proxy restarted: {describe_downtime(verdict, began, stopped)}")
    assert (promotions(cluster, primary), cluster.vip_node(), verdict.lost_acknowledged) == (before, successor, [])


@pytest.mark.profiles("durable")
def test_loss_of_the_idle_proxy_closes_no_connection(cluster, primary, observed, report_figure):
    active, before, began = proxy(cluster, "active"), promotions(cluster, primary), time.monotonic()
    with powered_off(cluster, proxy(cluster, "idle")):
        wait_writes(observed)
    returned = time.monotonic()
    verdict = finish(cluster, observed)
    report_figure(f"proxies, {cluster.profile}, idle proxy powered_off: {describe_downtime(verdict, began, returned)}")
    assert (promotions(cluster, primary), cluster.vip_node()) == (before, active)
    assert (verdict.lost_acknowledged, verdict.errors["plain"]) == ([], {})


def test_loss_of_both_proxies_moves_no_primary(cluster, primary, observed, report_figure):
    """A client that is connected to the primary itself notices nothing."""
    before = promotions(cluster, primary)
    with direct_observer(cluster, primary) as direct:
        wait_writes(direct)
        with node_lost(cluster, *PROXIES, fails=True):
            cluster.wait(
                lambda: all(is_unclean(cluster, name) for name in PROXIES), 60, "Pacemaker has noticed the loss"
            )
            keep_writing(direct, 5)
        cluster.wait_healthy()
        verdict = direct.finish()
    report_figure(
        f"proxies, {cluster.profile}, both proxies lost: {verdict.longest_gap('plain'):.2f} s without direct writes"
    )
    assert (promotions(cluster, primary), verdict.lost_acknowledged, verdict.errors["plain"]) == (before, [], {})


@pytest.mark.profiles("fast", "standard")
def test_primary_that_is_partitioned_with_both_proxies_stops_writes(unfenced, primary, observed, report_figure):
    """Its side has three of the five nodes, and all clients of the virtual IP. Nothing fences it."""
    cluster, began = unfenced, time.monotonic()
    cluster.lab.cut(primary, *PROXIES)
    promotion = observed.wait_event(
        60, lambda event: event.get("state") == "primary" and event["server"] != primary and event["t"] > began
    )
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait(lambda: cluster.node(primary).online() == [], 60, "the three nodes have no quorum")
    with pytest.raises(LabError):
        cluster.redis(primary, "SET", "key", "value")
    healed = time.monotonic()
    cluster.lab.heal()
    cluster.lab.wait_online()
    last = max(moment for moment in finish(cluster, observed).times["plain"] if moment < healed)
    report_figure(
        f"proxies, {cluster.profile}, primary partitioned with both proxies: last write after {last - began:.2f} s,"
        f" successor after {promotion['t'] - began:.2f} s"
    )
    assert last < promotion["t"]


def test_replica_that_is_partitioned_with_both_proxies_is_not_promoted(unfenced, primary, observed):
    cluster, replica, before, began = unfenced, another_server(primary), promotions(unfenced, primary), time.monotonic()
    cluster.lab.cut(replica, *PROXIES)
    cluster.wait(
        lambda: cluster.node(replica).online() == [] and len(cluster.node(primary).online()) == 2,
        60,
        "only the two servers have a quorum",
    )
    with direct_observer(cluster, primary) as direct:
        keep_writing(direct, 3)
    assert (promotions(cluster, primary), "primary" in observed.states(replica, began)) == (before, False)
    cluster.lab.heal()
    cluster.lab.wait_online()


@pytest.mark.profiles("durable")
def test_primary_is_replaced_while_a_proxy_is_shut_down(cluster, primary, observed, report_figure):
    absent = cluster.node(proxy(cluster, "idle"))
    absent.cluster_stop()
    absent.power_off()
    cluster.lab.wait_online()
    cluster.settle()
    ring, began = Ring(cluster, another_server(primary)), time.monotonic()
    with powered_off(cluster, primary):
        wait_replaced(observed, primary, began)
        resumed = time.monotonic()
        ring.assert_unchanged()
    absent.power_on()
    cluster.lab.wait_online()
    report_figure(
        f"proxies, {cluster.profile}, primary powered_off while a proxy is shut down:"
        f" {describe_downtime(finish(cluster, observed), began, resumed)}"
    )


def test_primary_is_replaced_while_a_lost_proxy_cannot_be_fenced(cluster, primary, observed, report_figure):
    absent, witness = proxy(cluster, "idle"), another_server(primary)
    with node_lost(cluster, absent, fails=True):
        cluster.wait(lambda: is_unclean(cluster, absent), 60, f"Pacemaker has noticed the loss of {absent}")
        ring, began = Ring(cluster, witness), time.monotonic()
        with powered_off(cluster, primary):
            wait_replaced(observed, primary, began)
            resumed = time.monotonic()
            ring.assert_unchanged()
    report_figure(
        f"proxies, {cluster.profile}, primary powered_off while a proxy is unclean:"
        f" {describe_downtime(finish(cluster, observed), began, resumed)}"
    )


@pytest.mark.parametrize("profile, job", [("fast", "active"), ("standard", "active"), ("durable", "idle")])
def test_clients_get_past_a_firewall_reload_on_a_proxy(cluster, primary, report_figure, job):
    """The proxy keeps Corosync and its established connections, but accepts no new ones."""
    name, (other,) = proxy(cluster, job), set(PROXIES) - {proxy(cluster, job)}

    def while_broken(clients):
        wait_finding(cluster, "n2", "node-unreachable", on=name, state="degraded")
        cluster.wait(lambda: cluster.vip_holders() == [other], 60, f"only {other} has the virtual IP")
        moved = time.monotonic()
        cluster.wait(lambda: clients.have_written_after(moved), 30, "old and new clients write")

    track_connections(cluster.node(name))
    wait_ok(cluster)
    outcome = observe_fault(cluster, broken(cluster, "no-new", name), while_broken)
    old, new = (downtime(outcome.times[client], outcome.began, outcome.ended) for client in ("old", "new"))
    report_figure(
        f"proxies, {cluster.profile}, firewall reload on the {job} proxy: {old:.2f} s for old clients, {new:.2f} s for new ones"
    )
    assert outcome.before[:2] == outcome.during[:2] and outcome.after == outcome.during
    assert (outcome.verdict.lost_acknowledged, outcome.verdict.two_at_once) == ([], [])


def test_redis_watch_runs_on_a_proxy_exactly_as_long_as_haproxy(cluster, primary):
    """Pacemaker does not call stop for an unmanaged resource, so the monitor must end the daemon."""
    name = proxy(cluster, "idle")
    (old,) = cluster.processes(name, "redis-watch")
    cluster.signal(name, "redis-watch")
    cluster.wait(lambda: set(cluster.processes(name, "redis-watch")) - {old}, 30, "redis-watch was restarted")
    wait_ok(cluster)
    assert cluster.failures() == []

    cluster.discard_after_test()
    cluster.pcs("resource", "unmanage", "haproxy-clone")
    cluster.settle()
    for program in ("haproxy-watch", "haproxy"):
        cluster.signal(name, program)
    cluster.wait(lambda: not cluster.processes(name, "redis-watch"), 60, "redis-watch has exited")
    cluster.pcs("resource", "manage", "haproxy-clone")
