# SPDX-License-Identifier: GPL-2.0-or-later
"""A Sentinel on another node as the second witness of a hang; and what is no hang, whatever Sentinel says.

        n1                    n2                    n3
        Redis, watch          Redis, watch          Redis, watch
           ^                     |                     |
           |                  Sentinel              Sentinel
           '--- "down" ------ sentinel-feed         sentinel-feed
"""

import pytest

from cluster.example import WATCH_LOG
from cluster.harness import DEGRADED

NO_ANSWER = "the second witness has no answer from the server here"
NOTHING = "the second witness says nothing more of the server here"
WRITE_AND_RUN = ("redis.call('SET', KEYS[1], 1) local begun = redis.call('TIME')[1] "
                 "while redis.call('TIME')[1] - begun < 9 do end return 'ran'")


def said(cluster, name, words):
    """How often the watch of a node has said that."""
    return len(cluster.log_lines(name, WATCH_LOG, words))


def wait_said(cluster, name, words, before):
    cluster.wait(lambda: said(cluster, name, words) > before, 30, f"the watch of {name} says: {words}")


@pytest.fixture
def unmoved(cluster):
    """The primary, which is the same process afterwards, and no action has failed."""
    primary = cluster.wait_healthy()
    process = cluster.run_id(primary)
    yield primary
    assert cluster.wait_healthy() == primary
    assert cluster.run_id(primary) == process
    cluster.settle()
    assert [failure for failure in cluster.failures()
            if failure[1].startswith("redis_") and failure[2] not in DEGRADED] == []


@pytest.fixture
def alone(cluster):
    """The primary is the only server, so no other watch can be asked; every Sentinel runs."""
    primary = cluster.wait_healthy()
    for name in cluster.replicas():
        cluster.pcs("resource", "ban", "redis-clone", name)
    cluster.wait(lambda: sorted(cluster.roles()) == [primary], 60, f"the only server is that of {primary}")
    cluster.settle()
    yield primary
    cluster.pcs("resource", "clear", "redis-clone")


def test_where_no_other_watch_runs_sentinels_word_ends_a_hang(cluster, alone):
    process, before = cluster.run_id(alone), said(cluster, alone, NO_ANSWER)
    cluster.kill_redis(alone, "STOP")

    cluster.wait(lambda: cluster.run_id(alone) != process, 60, "another process answers")
    assert said(cluster, alone, NO_ANSWER) > before


def test_where_nobody_else_can_look_a_hang_ends_all_the_same(cluster, alone):
    """By a second connection of this node's own, after half a minute."""
    cluster.pcs("resource", "disable", "sentinel-clone", "--wait=60")
    try:
        process, before = cluster.run_id(alone), said(cluster, alone, NO_ANSWER)
        cluster.kill_redis(alone, "STOP")
        cluster.wait(lambda: cluster.run_id(alone) != process, 120, "another process answers")
        assert said(cluster, alone, NO_ANSWER) > before
    finally:
        cluster.pcs("resource", "enable", "sentinel-clone")


@pytest.fixture
def patient(cluster, unmoved):
    """A watch that believes in no hang for ten seconds, so that there is time to look at what it is told."""
    for value, shown in (("10000", "10000"), ("", "2000")):
        before = said(cluster, unmoved, f"from now on down_after is {shown} ms")
        cluster.pcs("resource", "update", "redis", f"down_after={value}")
        wait_said(cluster, unmoved, f"from now on down_after is {shown} ms", before)
        if value:
            yield unmoved


@pytest.mark.parametrize("signal", ["STOP", "KILL"])
def test_feeds_that_are_dead_or_stopped_leave_no_verdict_behind(cluster, patient, signal):
    """In maintenance no monitor runs, so nobody launches another feed."""
    told, forgotten = said(cluster, patient, NO_ANSWER), said(cluster, patient, NOTHING)
    with cluster.maintenance():
        cluster.kill_redis(patient, "STOP")
        try:
            wait_said(cluster, patient, NO_ANSWER, told)
            for name in cluster.replicas():
                cluster.signal(name, "sentinel-feed", signal)
            wait_said(cluster, patient, NOTHING, forgotten)
        finally:
            cluster.signal(patient, "redis-server", "CONT")


def test_a_long_script_on_the_primary_moves_nothing(cluster, unmoved):
    """Four times down_after, and longer than Redis waits by itself until it answers BUSY (5 s). It has
    written, so that Sentinel, to which BUSY is no answer, cannot end it."""
    command = ["redis-cli", "-h", cluster.host_of(unmoved), "EVAL", WRITE_AND_RUN, "1", "witness:script"]
    assert cluster.lab.client.output(command, env={"REDISCLI_AUTH": cluster.example.password}, timeout=60) == "ran"
