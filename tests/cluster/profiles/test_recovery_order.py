# SPDX-License-Identifier: GPL-2.0-or-later
"""Recovery does not wait for Pacemaker, Corosync or HAProxy's health checks.

These tests guard the speed of a failover without measuring it. Each holds the slow parts back, and
requires that clients write again before those have acted.
"""

import re
import time

import pytest

from cluster.helpers.early_promotion import scheduler_frozen, wait_early_promotion, wait_successor_scheduled
from cluster.helpers.example import HAPROXY_LOG
from cluster.helpers.heartbeats import frozen, others, set_token, wait_ready
from cluster.helpers.setup_cluster import PROFILES, TOKEN
from cluster.helpers.vrrp import idle_subscriber

pytestmark = [pytest.mark.gate, pytest.mark.profiles(*PROFILES)]

LONG_TOKEN = 30  # Seconds


def ring_id(cluster, name):
    return re.search(r"^Ring ID: +(\S+)", cluster.node(name).output("corosync-quorumtool -s"), re.M)[1]


def announcements(cluster, name):
    """Returns how often the haproxy-watch of a node has switched to each primary."""
    return {
        primary: len(cluster.log_lines(name, HAPROXY_LOG, f"{primary} is the primary of redis; route applied: open"))
        for primary in cluster.names
    }


@pytest.fixture
def rare_checks(cluster):
    """The write backend checks its servers when it is loaded, and then not for an hour."""
    config, count = re.subn("inter 1s fastinter 200ms", "inter 1h", cluster.example.text("haproxy.cfg"))
    assert count == 1
    with cluster.haproxy_config(config, "rare-checks"):
        yield


def test_writes_resume_after_a_crash_before_pacemaker_or_a_health_check(cluster, rare_checks, observed):
    old, holder = wait_successor_scheduled(cluster), cluster.vip_node()
    before = announcements(cluster, holder)
    with scheduler_frozen(cluster):
        cluster.kill_redis(old)
        new = wait_early_promotion(cluster, old)
        observed.wait_writes_after(time.monotonic(), 30)
        cluster.wait(lambda: announcements(cluster, holder)[new] > before[new], 30, "haproxy-watch was notified")
        assert cluster.promoted() == old
    assert cluster.wait_promoted_elsewhere(old) == new
    assert cluster.wait_healthy() == new


@pytest.mark.profiles("fast", "durable")
def test_writes_resume_after_a_lost_node_before_the_new_ring(cluster):
    """The node has both the primary and the virtual IP. It is frozen, so that it can return without a new ring."""
    old = cluster.move_primary_to(cluster.vip_node())
    survivor = others(cluster, old)[0]
    set_token(cluster, LONG_TOKEN)
    wait_ready(cluster)
    wait_successor_scheduled(cluster)
    ring = ring_id(cluster, survivor)
    with cluster.observer() as observer, idle_subscriber(cluster) as wait_reset:
        observer.wait_writes_after(0, 30)
        with frozen(cluster, old):
            lost_at = time.monotonic()
            observer.wait_event(LONG_TOKEN, lambda event: event["t"] > lost_at and event.get("state") == "primary")
            observer.wait_writes_after(time.monotonic(), LONG_TOKEN)
            wait_reset()
            assert ring_id(cluster, survivor) == ring
        cluster.wait_promoted_elsewhere(old)
        cluster.wait_healthy()
        verdict = observer.finish()
    set_token(cluster, TOKEN)
    assert (verdict.lost_acknowledged if cluster.profile == "durable" else verdict.lost_confirmed) == []
