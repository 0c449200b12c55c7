# SPDX-License-Identifier: GPL-2.0-or-later
"""One broken link does not disable failover, and a synchronous primary must make progress.

tests/bench/links runs more combinations, and measures their cost.
"""

from contextlib import ExitStack

import pytest

from cluster.helpers.broken_links import (
    FAILOVER_S,
    LOOP_S,
    PRIMARY,
    arrange,
    assert_link_is_named,
    keeps_writing,
    link_broken,
    observe_broken_link,
    observe_large_packets,
)
from cluster.helpers.example import WATCH_LOG
from cluster.helpers.heartbeats import promotions
from lua import busy_loop

BUSY_S = 8  # The gate stalls after 4 s.


@pytest.fixture
def disposable(cluster):
    """Corosync's changing memberships leave Pacemaker with failures, and a resignation has a cooldown."""
    cluster.discard_after_test()
    return cluster


def assert_safe(outcome, profile):
    assert (outcome.duplicates, outcome.verdict.two_at_once, outcome.verdict.lost_confirmed) == ([], [], [])
    assert profile != "durable" or outcome.verdict.lost_acknowledged == []


@pytest.mark.parametrize(
    "profile, other, holder, crash_after",
    [
        ("fast", "n2", "n2", 2),
        pytest.param("fast", "n3", "n1", LOOP_S, marks=pytest.mark.release),
        pytest.param("durable", "n3", "n1", LOOP_S, marks=[pytest.mark.release, pytest.mark.other_profile]),
    ],
)
def test_primary_is_replaced_behind_a_broken_link(disposable, profile, other, holder, crash_after):
    assert_safe(observe_broken_link(disposable, (PRIMARY, other), holder, crash_after, checks_status=True), profile)


@pytest.mark.profiles("durable")
def test_broken_link_between_the_replicas(disposable, profile):
    """It stops no writes. If the primary crashes too, its failover may have to wait for Corosync."""
    assert_safe(observe_broken_link(disposable, ("n2", "n3"), "n2", LOOP_S, checks_status=True), profile)


def test_third_node_loses_its_haproxy_behind_a_broken_link(disposable):
    arrange(disposable, "n2")
    with link_broken(disposable, PRIMARY, "n3"):
        assert_link_is_named(disposable, (PRIMARY, "n3"))
        disposable.node("n2").run("mount --bind /bin/false $(command -v haproxy)")  # It would be restarted at once.
        disposable.signal("n2", "haproxy")
        disposable.wait(lambda: disposable.via_vip("SET", "moved", "yes") == "OK", FAILOVER_S, "clients can write")
    disposable.node("n2").run("umount $(command -v haproxy)")
    disposable.cleanup()


@pytest.mark.profiles("durable")
@pytest.mark.parametrize("kind", ["all", "tcp", "requests"])
def test_primary_whose_large_packets_vanish_is_replaced(disposable, profile, kind):
    assert_safe(observe_large_packets(disposable, kind), profile)


@pytest.mark.profiles("durable")
@pytest.mark.parametrize("busy", ["primary", "replicas"])
def test_script_is_no_reason_to_resign(cluster, observed, busy):
    primary = cluster.wait_healthy()
    before = promotions(cluster, primary)
    with ExitStack() as scripts:
        for name in [primary] if busy == "primary" else cluster.replicas():
            scripts.enter_context(
                cluster.lab.client.popen(
                    ["redis-cli", "-h", cluster.host_of(name), "EVAL", busy_loop(BUSY_S), "0"],
                    env={"REDISCLI_AUTH": cluster.password},
                )
            )
    keeps_writing(observed, BUSY_S)
    assert (promotions(cluster, primary), cluster.log_lines(primary, WATCH_LOG, "resigns")) == (before, [])


@pytest.mark.profiles("durable")
def test_firewall_that_drops_fragments_is_no_reason_to_resign(cluster, observed):
    """Neither TCP nor Corosync sends any."""
    node = cluster.node(cluster.wait_healthy())
    node.run(
        [
            "nft",
            "table ip fragments { chain c { type filter hook prerouting priority -450; ip frag-off & 0x1fff != 0 drop; }; }",
        ]
    )
    try:
        keeps_writing(observed, BUSY_S)
    finally:
        node.run("nft delete table ip fragments")
    assert cluster.log_lines(node.name, WATCH_LOG, "resigns") == []
