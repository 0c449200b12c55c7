# SPDX-License-Identifier: GPL-2.0-or-later
"""Failover and `redis-ha` while a silent node stalls Corosync's ring.

The token is so long that the ring stays stalled until the test lets the node return.
"""

import time
from contextlib import contextmanager

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.heartbeats import frozen, others, port_closed, set_token
from cluster.helpers.setup_cluster import cluster_from_setup, output_of

TOKEN_S = 30


@pytest.fixture(scope="module")
def _stalling(pytestconfig):
    with cluster_from_setup(pytestconfig, "stall", "With fast failover") as cluster:
        set_token(cluster, TOKEN_S)
        yield cluster


@pytest.fixture
def stalling(_stalling):
    """A healthy cluster with fast failover and Sentinel, whose virtual IP is on the first replica."""
    _stalling.wait_healthy()
    _stalling.move_vip_to(_stalling.replicas()[0])
    _stalling.settle()
    _stalling.wait(
        lambda: "node_down_after is in effect" in output_of(_stalling, "n1", "redis-ha check --all"),
        60,
        "node_down_after is in effect",
        every=1,
    )
    return _stalling


@contextmanager
def heartbeats_blocked(cluster, name):
    other = others(cluster, name)[0]
    with port_closed(cluster, [name], ["input"]):
        wait_finding(cluster, other, "heartbeats-blocked", "check")
        yield
    cluster.wait(lambda: "heartbeats-blocked" not in finding_ids(cluster, other, "check"), 60, "heartbeats work again")


@contextmanager
def node_down_after_off(cluster):
    def set_to(value):
        cluster.pcs("resource", "update", "redis", f"node_down_after={value}")
        cluster.settle()

    set_to(0)
    yield
    set_to(1000)


def counter(cluster, name, metric):
    lines = cluster.node(name).output("redis-ha metrics").splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"redis_ha_{metric}_total"))


def wait_routed_to(cluster, primary, names):
    address = cluster.node(primary).address
    cluster.wait(
        lambda: all(cluster.sentinel_master(name)["ip"] == address for name in names),
        20,
        f"the Sentinels name {primary}",
    )
    cluster.wait(
        lambda: all(list(cluster.usable_servers(name, "writes")) == [primary] for name in names),
        20,
        f"the HAProxies route to {primary}",
    )


def wait_replaced(cluster, old, seen_by):
    cluster.wait(lambda: report(cluster, seen_by)["primary"] not in (None, old), 20, f"{old} has been replaced")
    return report(cluster, seen_by)["primary"]


@pytest.mark.release
def test_silent_primary_is_replaced_before_corosync_notices(stalling, report_figure):
    old, survivors = stalling.promoted(), stalling.replicas()
    here = survivors[0]
    failovers = counter(stalling, here, "failovers")
    with stalling.observer() as observer:
        observer.wait_writes_after(0, 30)
        with frozen(stalling, old):
            new = wait_replaced(stalling, old, here)
            observer.wait_writes_after(time.monotonic(), 20)
            wait_routed_to(stalling, new, survivors)
            wait_finding(stalling, here, "node-silent", on=old, state="degraded")
            assert old in stalling.node(here).online(), "Pacemaker has not noticed the loss"
        stalling.wait(lambda: stalling.is_linked(old, new), 90, f"{old} replicates from {new}")
        assert stalling.wait_healthy() == new
        wait_routed_to(stalling, new, stalling.names)
        verdict = observer.finish()
    assert verdict.lost_confirmed == []
    assert counter(stalling, here, "failovers") == failovers + 1
    assert f"lost contact with {old}" in output_of(stalling, here, "redis-ha history")
    for text in ("have stopped", "entering an interim ring", "leaving the interim ring", "have resumed"):
        assert stalling.log_lines(here, WATCH_LOG, text)
    report_figure(f"frozen primary, token {TOKEN_S} s: {verdict.longest_gap('plain'):.2f} s without writes")


def test_partitioned_primary_does_not_claim_to_accept_writes(stalling):
    old, survivors = stalling.promoted(), stalling.replicas()
    stalling.node(old).cut()
    try:
        new = wait_replaced(stalling, old, survivors[0])
        wait_finding(stalling, old, "no-quorum", state="unknown")
        assert "accepts no writes" in report(stalling, old)["says"]
        assert stalling.node(old).online() == stalling.names
    finally:
        stalling.lab.heal()
    wait_routed_to(stalling, new, [old])
    stalling.wait(lambda: stalling.is_linked(old, new), 120, f"{old} replicates from {new}")


def test_changes_are_refused_while_a_replica_is_silent(stalling):
    primary, (other, lost) = stalling.promoted(), stalling.replicas()
    run_ids = {name: stalling.run_id(name) for name in stalling.names}
    with frozen(stalling, lost):
        for name in (primary, other):
            wait_finding(stalling, name, "node-silent", on=lost, state="degraded")
        for verb in (f"switchover {other}", "restart", f"force-promote {other}", "restore /tmp/x.rdb"):
            assert "Not done: Corosync is stalled" in output_of(stalling, primary, f"redis-ha {verb} 2>&1")
        assert finding_ids(stalling, primary, "check")[0] == "node-silent"
        assert set(finding_ids(stalling, primary)) <= {"node-silent", "recent-failover"}
    stalling.settle()
    assert stalling.wait_healthy() == primary
    assert {name: stalling.run_id(name) for name in stalling.names} == run_ids
    assert "node_down_after=" in wait_finding(stalling, primary, "longest-silence", "check")["remedy_pcs"]


def test_virtual_ip_on_a_silent_node_is_an_outage(stalling):
    primary, holder = stalling.promoted(), stalling.vip_node()
    with frozen(stalling, holder):
        assert stalling.address in wait_finding(stalling, primary, "node-silent", on=holder, state="down")["text"]


def test_silent_primary_is_an_outage_without_node_down_after(stalling):
    primary, here = stalling.promoted(), stalling.replicas()[0]
    with node_down_after_off(stalling):
        with frozen(stalling, primary):
            assert "failover waits" in wait_finding(stalling, here, "node-silent", on=primary, state="down")["text"]
        assert stalling.wait_healthy() == primary


def test_pause_in_maintenance_mode_does_not_depose_the_primary(stalling):
    primary, here = stalling.promoted(), stalling.replicas()[0]
    with stalling.maintenance():
        wait_finding(stalling, here, "node-down-after-ineffective", "check")
        with frozen(stalling, primary):
            wait_finding(stalling, here, "node-silent", "check")
            time.sleep(2.5)  # This outlasts node_down_after.
        stalling.wait(lambda: stalling.via_vip("SET", "resumed", "1") == "OK", 40, "the primary accepts writes again")
    assert stalling.wait_healthy() == primary


def test_check_names_a_closed_port(stalling):
    primary = stalling.promoted()
    with heartbeats_blocked(stalling, "n3"):
        stalling.wait(
            lambda: "UDP port 6379 do not get through between n1 and n3, and between n2 and n3"
            in output_of(stalling, "n1", "redis-ha check"),
            60,
            "check names the port and the nodes",
        )
        assert f"{TOKEN_S / 2} s" in wait_finding(stalling, "n1", "lease-depends-on-corosync", "check")["text"]
        assert "blocked" in wait_finding(stalling, "n1", "node-down-after-ineffective", "check")["text"]
    assert stalling.wait_healthy() == primary


def test_old_probes_do_not_vouch_for_the_virtual_ip_of_a_silent_node_without_heartbeats(stalling):
    primary, holder = stalling.promoted(), stalling.vip_node()
    with heartbeats_blocked(stalling, holder), frozen(stalling, holder):
        assert "Clients can write" not in report(stalling, primary)["says"]


def test_lost_dc_is_replaced_and_nothing_fails_during_the_whole_stall(stalling, report_figure):
    old = stalling.lab.dc()
    survivors = [name for name in stalling.names if name != old]
    if stalling.promoted() != old:
        stalling.node(old).run(["redis-ha", "switchover", old], timeout=90)
    stalling.move_vip_to(survivors[0])
    stalling.settle()
    failures = stalling.failures_except_crashes()
    with stalling.observer() as observer:
        observer.wait_writes_after(0, 30)
        stalling.node(old).power_off()
        new = wait_replaced(stalling, old, survivors[0])
        wait_routed_to(stalling, new, survivors)
        assert stalling.node(new).dc() == old
        # The restarted daemons must not be misled by the CIB, which still names the previous primary.
        for program in ("haproxy-watch", "sentinel-feed"):
            stalling.signal(survivors[0], program)
        stalling.wait(lambda: stalling.was_fenced(old) and stalling.node(old).is_on, 180, f"{old} has been rebooted")
        assert stalling.wait_healthy() == new
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert set(stalling.failures_except_crashes()) <= set(failures)
    switches = stalling.log_lines(survivors[0], "/run/redis-ha/haproxy/haproxy/watch.log", "primary")
    assert f"{new} is the primary" in switches[-1]
    times = verdict.times["plain"]
    second, first = sorted(later - earlier for earlier, later in zip(times, times[1:]))[-2:]
    report_figure(f"power-off of the primary and DC, token {TOKEN_S} s: longest gaps {first:.2f} s and {second:.2f} s")
