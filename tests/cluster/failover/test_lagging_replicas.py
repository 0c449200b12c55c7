# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary's node is lost for good while both replicas lack its latest writes."""

import time

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import PROFILES, ProfileCluster
from cluster.helpers.synchronous_kit import turn_on, wait_counted

BRIEF_LAG_S = 1.2  # The primary reports its offset every second, so the replicas learn that they lag.


def lose_primary_after_a_brief_lag(cluster, observer):
    """Fencing does not boot the node, because its return would end any wait for it."""
    old = cluster.wait_healthy()
    cluster.set_property("stonith-action", "off")
    cluster.settle()
    cluster.node(old).drop(cluster.redis_port)
    time.sleep(BRIEF_LAG_S)
    cluster.node(old).power_off()

    cluster.wait_promoted_elsewhere(old, deadline=90)
    observer.wait_writes_after(time.monotonic(), 60)
    cluster.wait(lambda: cluster.was_fenced(old), 60, f"{old} was fenced")
    assert not cluster.node(old).is_on
    cluster.lab.clear()
    cluster.node(old).power_on()
    cluster.lab.wait_online()
    cluster.set_property("stonith-action", "reboot")


@pytest.mark.release
@pytest.mark.profiles(*PROFILES)
def test_replicas_that_lagged_briefly_replace_a_lost_primary(cluster, observed):
    lose_primary_after_a_brief_lag(cluster, observed)


def test_a_long_token_does_not_count_as_lag_in_synchronous_mode(pytestconfig):
    with new_lab(pytestconfig, "lag", token=10) as lab:
        cluster = ProfileCluster(lab, "standard")
        cluster.wait_healthy()
        turn_on(cluster)
        wait_counted(cluster)
        with cluster.observer() as observer:
            observer.wait_writes_after(0, 30)
            lose_primary_after_a_brief_lag(cluster, observer)
            cluster.wait_healthy()
            assert observer.finish().lost_acknowledged == []
