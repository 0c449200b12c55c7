# SPDX-License-Identifier: GPL-2.0-or-later
"""The rules in crm-examples/rules are added with pcs and with crmsh, and must react to the attributes.

n1 Sentinel                n2 Sentinel            n3 Sentinel
   no-quorum                  ok                     ok
primary ---- the role moves to one of these, the read-only virtual IP to the other
"""

import time

import pytest

from cluster.helpers.rules import TIMEOUT_S, add_rules, isolate_sentinels, read_ip_node, wait_read_ip_on_replica

CONSTRAINT_IDS = {"pcs": "location-redis-clone", "crmsh": "promoted-where-sentinel-is-well"}


@pytest.fixture(scope="module")
def cluster(bare_cluster):
    """Unlike in a profile, Redis listens on all addresses, as the read-only virtual IP needs."""
    bare_cluster.example.deploy("pcs")
    return bare_cluster


@pytest.fixture(params=["pcs", "crmsh"])
def with_rules(cluster, request):
    """Provides the cluster with the rules and the read-only virtual IP, deployed with each tool in turn."""
    cluster.wait_healthy()
    cluster.cleanup()
    cluster.settle()
    try:
        add_rules(cluster, request.param)
        wait_read_ip_on_replica(cluster)
        # A Sentinel that has stalled stays in TILT mode for 30 s, and its node gets no score until then.
        cluster.wait_attributes("sentinel-status", dict.fromkeys(cluster.roles(), "ok"), 60)
        yield cluster
    finally:
        cluster.lab.clear()
        for arguments in (
            ["resource", "clear", "redis-clone"],
            ["resource", "delete", "read-ip", "--force"],
            ["constraint", "delete", CONSTRAINT_IDS[request.param]],
        ):
            cluster.node("n1").run(["pcs", *arguments], check=False, timeout=TIMEOUT_S)
        cluster.wait_healthy()


def failed_role_changes(cluster):
    """Returns failed promotions and demotions. They occur if Pacemaker and redis-watch choose different nodes."""
    return [failure for failure in cluster.failures() if "mote_" in failure[1]]


def test_the_role_leaves_a_sentinel_without_quorum_and_stays_where_none_has_one(with_rules):
    old = with_rules.wait_healthy()
    with with_rules.observer() as observer:
        observer.wait_writes_after(0, 30)
        isolate_sentinels(with_rules, old)
        with_rules.wait_promoted_elsewhere(old, 60)
        with_rules.wait_attributes("sentinel-status", dict.fromkeys(with_rules.roles(), "ok") | {old: "no-quorum"}, 60)
        with_rules.settle()
        new = with_rules.wait_healthy()
        assert new != old
        with_rules.lab.clear()
        with_rules.wait_attributes("sentinel-status", dict.fromkeys(with_rules.roles(), "ok"), 60)
        with_rules.settle()
        assert with_rules.wait_healthy() == new, "the role must not move back"

        isolate_sentinels(with_rules, *with_rules.roles())
        with_rules.wait_attributes("sentinel-status", dict.fromkeys(with_rules.roles(), "no-quorum"), 60)
        with_rules.settle()
        with_rules.wait_healthy()
        observer.wait_writes_after(time.monotonic(), 30)
        verdict = observer.finish()
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])
    assert failed_role_changes(with_rules) == []


def test_the_read_only_virtual_ip_runs_only_on_replicas(with_rules):
    primary = with_rules.wait_healthy()
    first = wait_read_ip_on_replica(with_rules)
    (second,) = {*with_rules.roles()} - {primary, first}

    with_rules.pcs("resource", "ban", "redis-clone", first)
    with_rules.wait(lambda: read_ip_node(with_rules) == second, 60, f"the address has moved to {second}")
    wait_read_ip_on_replica(with_rules)

    with_rules.pcs("resource", "ban", "redis-clone", second)
    with_rules.wait(lambda: read_ip_node(with_rules) is None, 60, "the address is stopped for lack of a replica")
    with_rules.wait(
        lambda: with_rules.via_vip("SET", "probe:no-replicas", "1") == "OK", 30, "the primary accepts writes"
    )

    with_rules.pcs("resource", "clear", "redis-clone")
    with_rules.wait_healthy()
    holder = wait_read_ip_on_replica(with_rules)
    with_rules.move_primary_to(holder)
    assert wait_read_ip_on_replica(with_rules) != holder
