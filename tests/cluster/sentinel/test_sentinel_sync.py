# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha check` reports a Sentinel that is out of sync, and its remedy works."""

from cluster.helpers.example import REDIS, SENTINEL
from cluster.helpers.findings import wait_finding
from cluster.helpers.sentinels import (
    FINDING,
    NODES,
    apply_remedy,
    as_agent,
    identity,
    verify_ignored_hellos_are_reported,
    wait_in_sync,
)


def test_a_sentinel_that_would_ignore_the_next_promotion(cluster):
    verify_ignored_hellos_are_reported(cluster)


def test_sentinels_with_a_higher_epoch_before_and_after_they_miss_a_promotion(cluster):
    wait_in_sync(cluster)
    old = cluster.wait_healthy()
    sender = f"{cluster.node('n2').address},{SENTINEL},{identity(cluster, 'n2')[0]}"
    as_agent(
        cluster,
        "n1",
        "PUBLISH",
        "__sentinel__:hello",
        f"{sender},0,mymaster,{cluster.node(old).address},{REDIS},{2 ** 62}",
    )
    for name in NODES:
        wait_finding(cluster, "n1", FINDING, "check", on=name)

    new = cluster.move_primary_to(cluster.replicas()[0])
    finding = wait_finding(cluster, "n1", FINDING, "check")
    assert f"It announces {old}, which is not the primary." in finding["text"]
    apply_remedy(cluster, finding, "crmsh")
    assert cluster.wait_healthy() == new
    cluster.wait_sentinels_report(cluster.move_primary_to(old))
