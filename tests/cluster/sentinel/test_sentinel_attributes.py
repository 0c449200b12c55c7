# SPDX-License-Identifier: GPL-2.0-or-later
"""The node attributes that sentinel-feed sets match what each Sentinel reports when it is queried.

The attributes are sentinel-status, sentinel-master and sentinel-sentinels.
"""

import pytest

from cluster.helpers.sentinels import sentinel_killed, sentinel_stopped, wait_attributes_match_sentinels

NODES = ("n1", "n2", "n3")


def replace_feed(cluster, name, signal):
    """Signals sentinel-feed, and waits until the agent's next monitor has started a new one."""
    old = cluster.processes(name, "sentinel-feed")
    cluster.signal(name, "sentinel-feed", signal)
    cluster.wait(
        lambda: cluster.processes(name, "sentinel-feed") not in ([], old), 30, f"a new sentinel-feed runs on {name}"
    )


def feed_killed(cluster, name):
    replace_feed(cluster, name, "KILL")


def feed_stopped(cluster, name):
    replace_feed(cluster, name, "STOP")


@pytest.mark.parametrize("fault", [sentinel_killed, sentinel_stopped, feed_killed, feed_stopped])
def test_attributes_recover_from_a_fault_without_a_failover(cluster, fault):
    """The fault is on the primary's node, where a false report could cause a failover."""
    primary = cluster.wait_healthy()
    run_id = cluster.run_id(primary)
    fault(cluster, primary)
    assert cluster.wait_healthy() == primary and cluster.run_id(primary) == run_id
    wait_attributes_match_sentinels(cluster)


def test_unreachable_sentinel_is_not_counted(cluster):
    stopped = cluster.replicas()[0]

    def others_count(number):
        actual = cluster.attributes("sentinel-sentinels")
        return all(actual.get(name) == number for name in NODES if name != stopped)

    # A Sentinel that an earlier test has put into TILT mode marks no peer as down for 30 s.
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    cluster.signal(stopped, "redis-sentinel", "STOP")
    cluster.wait(lambda: others_count("2"), 30, "the others count two usable Sentinels")
    cluster.signal(stopped, "redis-sentinel", "CONT")
    cluster.wait(lambda: others_count("3"), 30, "the others count three usable Sentinels")
    wait_attributes_match_sentinels(cluster)


@pytest.mark.release
@pytest.mark.profiles("fast", "durable")
def test_client_cannot_announce_another_primary_to_the_sentinels(cluster):
    """Anyone with Redis's password can publish a hello message on any server.

    A Sentinel that believed it would send all clients, and that password, to the announced address.
    """
    primary = cluster.wait_healthy()
    epoch = 2**62
    for node in cluster.lab.nodes:
        cluster.wait(
            lambda node=node: cluster.redis(node.name, "CLIENT", "LIST", "TYPE", "pubsub").count("name=sentinel-") == 3,
            30,
            f"all Sentinels have discovered {node.name}",
        )
        hello = (
            "PUBLISH",
            "__sentinel__:hello",
            f"{node.address},26379,{'a' * 40},{epoch},mymaster,{cluster.lab.client.address},6379,{epoch}",
        )
        assert cluster.redis(node.name, *hello) == "3", "all Sentinels are subscribed"
        for user in ("default", "redis-ha", "redis-ha-sentinels"):
            command = ["redis-cli", "-h", node.address, "-p", "26379", "--user", user, *hello]
            reply = cluster.lab.client.output(command, env={"REDISCLI_AUTH": cluster.example.password})
            assert "NOPERM" in reply, (user, reply)
    new = cluster.move_primary_to(cluster.replicas()[0])
    assert new != primary
    cluster.wait_sentinels_report(new)
