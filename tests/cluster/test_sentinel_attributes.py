# SPDX-License-Identifier: GPL-2.0-or-later
"""What Sentinel says, as node attributes, compared with what it says when it is asked.

        n1                    n2                    n3
        Sentinel              Sentinel              Sentinel
           |  events, answers    |                     |
        sentinel-feed         sentinel-feed         sentinel-feed
           |                     |                     |
        sentinel-status, sentinel-master, sentinel-sentinels of each node
"""

import re

import pytest

from lab import LabError

NODES = ("n1", "n2", "n3")


def said_by_sentinel(cluster, name):
    """What the three attributes of a node have to be; None where its Sentinel gives no answer."""
    ask = ["redis-cli", "-p", "26379"]
    try:
        master = cluster.sentinel_master(name)
        quorum = cluster.node(name).output([*ask, "SENTINEL", "CKQUORUM", "mymaster"])
        info = cluster.node(name).output([*ask, "INFO", "sentinel"])
    except LabError:
        return None
    if not master or not info.startswith("# Sentinel"):
        return None
    flags, usable = master["flags"].split(","), re.search(r"(\d+) usable", quorum)
    status = next(status for status, applies in (
        ("tilt", "sentinel_tilt:1" in info), ("no-quorum", not quorum.startswith("OK")),
        ("odown", "o_down" in flags), ("sdown", "s_down" in flags), ("ok", True)) if applies)
    return {"status": status, "master": f"{master['ip']}:{master['port']}", "sentinels": usable[1] if usable else None}


def agreed(cluster):
    """Attributes are what Sentinel says, both before and after they were read; LabError: where they are not."""
    for node in cluster.lab.nodes_on():
        before = said_by_sentinel(cluster, node.name)
        shown = {what: cluster.attributes(f"sentinel-{what}").get(node.name)
                 for what in ("status", "master", "sentinels")}
        after = said_by_sentinel(cluster, node.name)
        if after is None or after != before or after != shown:
            raise LabError(f"{node.name}: Sentinel says {after}, the attributes {shown}")
    return True


def wait_attributes_match_sentinels(cluster):
    cluster.wait(lambda: agreed(cluster), 60, "attributes are what Sentinels say")


def sentinel_killed(cluster, name):
    cluster.signal(name, "redis-sentinel")


def sentinel_stopped(cluster, name):
    """Long enough to be told as unreachable; it finds itself in TILT when it goes on."""
    cluster.signal(name, "redis-sentinel", "STOP")
    cluster.wait(lambda: cluster.attributes("sentinel-status").get(name) == "unreachable", 30,
                 f"the Sentinel of {name} is told as unreachable")
    cluster.signal(name, "redis-sentinel", "CONT")


def feed_replaced(cluster, name, signal):
    """The agent's next monitor launches another."""
    old = cluster.processes(name, "sentinel-feed")
    cluster.signal(name, "sentinel-feed", signal)
    cluster.wait(lambda: cluster.processes(name, "sentinel-feed") not in ([], old), 30,
                 f"another sentinel-feed runs on {name}")


def feed_killed(cluster, name):
    feed_replaced(cluster, name, "KILL")


def feed_stopped(cluster, name):
    feed_replaced(cluster, name, "STOP")


@pytest.mark.parametrize("event", [sentinel_killed, sentinel_stopped, feed_killed, feed_stopped], ids=lambda event: event.__name__)
def test_attributes_are_what_sentinel_says_and_nothing_moves(cluster, event):
    """On the primary's node, whose server a wrong word could depose."""
    primary = cluster.wait_healthy()
    process = cluster.run_id(primary)
    event(cluster, primary)
    assert cluster.wait_healthy() == primary and cluster.run_id(primary) == process
    wait_attributes_match_sentinels(cluster)


def test_a_sentinel_that_its_peers_do_not_reach_is_counted_out(cluster):
    lonely = cluster.replicas()[0]

    def counted(number):
        shown = cluster.attributes("sentinel-sentinels")
        return all(shown.get(name) == number for name in NODES if name != lonely)

    # One that stalled before (TILT) calls nobody down for 30 s.
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    cluster.signal(lonely, "redis-sentinel", "STOP")
    cluster.wait(lambda: counted("2"), 30, "the others count on two")
    cluster.signal(lonely, "redis-sentinel", "CONT")
    cluster.wait(lambda: counted("3"), 30, "the others count on three")
    wait_attributes_match_sentinels(cluster)


def test_no_client_can_tell_sentinels_of_another_primary(cluster):
    """They would send all clients there, and Redis's password. Who has that password may publish at every server."""
    primary = cluster.wait_healthy()
    epoch = 2 ** 62
    for node in cluster.lab.nodes:
        hello = ("PUBLISH", "__sentinel__:hello",
                 f"{node.address},26379,{'a' * 40},{epoch},mymaster,{cluster.lab.client.address},6379,{epoch}")
        assert cluster.redis(node.name, *hello) == "3", "all Sentinels hear what is published there"
        for user in ("default", "redis-ha", "redis-ha-sentinels"):
            said = cluster.lab.client.output(["redis-cli", "-h", node.address, "-p", "26379", "--user", user, *hello],
                                             env={"REDISCLI_AUTH": cluster.example.password})
            assert "NOPERM" in said, (user, said)
    new = cluster.move_primary_to(cluster.replicas()[0])
    assert new != primary
    cluster.wait_sentinels_report(new)
