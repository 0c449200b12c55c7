# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha check` reports a Sentinel that is out of sync, and its remedy works."""

from cluster.helpers.example import REDIS, SENTINEL
from cluster.helpers.findings import finding_ids, remedy_commands, wait_finding

FINDING = "sentinel-out-of-sync"
NODES = ("n1", "n2", "n3")


def identity(cluster, name):
    """Returns the ID of a node's Sentinel, and the password that the agent uses there."""
    return cluster.node(name).read("/var/lib/redis-ha/sentinel/sentinel/identity").split()[:2]


def as_agent(cluster, name, *args):
    cluster.lab.client.run(["redis-cli", "-e", "-h", cluster.node(name).address, "-p", SENTINEL, "--user", "redis-ha", *args],
                           env={"REDISCLI_AUTH": identity(cluster, name)[1]})


def wait_in_sync(cluster):
    cluster.wait_sentinels_report(cluster.wait_healthy())
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 90)
    cluster.wait_attributes("sentinel-out-of-sync", {}, 90)


def apply_remedy(cluster, finding, tool):
    (command,) = remedy_commands(finding, tool=tool)
    cluster.node("n1").run(command, timeout=300)
    wait_in_sync(cluster)
    assert FINDING not in finding_ids(cluster, "n1", "check")


def verify_ignored_hellos_are_reported(cluster):
    """The Sentinel of n3 has the right primary and epoch, and still receives the hellos of its peers."""
    wait_in_sync(cluster)
    as_agent(cluster, "n3", "ACL", "SETUSER", "redis-ha", "-publish")
    finding = wait_finding(cluster, "n1", FINDING, "check", on="n3")
    assert "which is not the primary" not in finding["text"]
    assert cluster.attributes("sentinel-out-of-sync") == {"n3": "true"}
    apply_remedy(cluster, finding, "pcs")


def test_a_sentinel_that_would_ignore_the_next_promotion(cluster):
    verify_ignored_hellos_are_reported(cluster)


def test_sentinels_with_a_higher_epoch_before_and_after_they_miss_a_promotion(cluster):
    wait_in_sync(cluster)
    old = cluster.wait_healthy()
    sender = f"{cluster.node('n2').address},{SENTINEL},{identity(cluster, 'n2')[0]}"
    as_agent(cluster, "n1", "PUBLISH", "__sentinel__:hello", f"{sender},0,mymaster,{cluster.node(old).address},{REDIS},{2 ** 62}")
    for name in NODES:
        wait_finding(cluster, "n1", FINDING, "check", on=name)

    new = cluster.move_primary_to(cluster.replicas()[0])
    finding = wait_finding(cluster, "n1", FINDING, "check")
    assert f"It announces {old}, which is not the primary." in finding["text"]
    apply_remedy(cluster, finding, "crmsh")
    assert cluster.wait_healthy() == new
    cluster.wait_sentinels_report(cluster.move_primary_to(old))
