# SPDX-License-Identifier: GPL-2.0-or-later
"""What redis-ha reports as lost after a change of the primary, compared with what a client really lost.

client: writes to the primary without WAIT
   |
   n1 - - n2 - - n3      replication is blocked, then the primary fails; fencing is off
"""

import json
import re
import time

import pytest

from cluster.helpers.faults import block_replication
from cluster.helpers.status_screen import is_within, unwrapped, wait_for_screen
from cluster.helpers.synchronous_kit import block_replication as block_stream
from cluster.helpers.synchronous_kit import wait_counted

pytestmark = pytest.mark.profiles("standard")

CRASH, POWER_FAILURE = "crash", "power failure"


def fail(cluster, name, fault):
    if fault == CRASH:
        cluster.kill_redis(name)
    else:
        cluster.node(name).power_off()


def report(cluster, name):
    """Returns the status on one line, and the last entry of the history."""
    node = cluster.node(name)
    status = wait_for_screen(cluster, name, None, "Clients can write")
    return unwrapped(status), json.loads(node.output("redis-ha history --json"))["promotions"][0]


@pytest.mark.parametrize("fault, lag_s", [(POWER_FAILURE, 0), (CRASH, 0), (CRASH, 5)])
def test_lost_writes_are_within_the_reported_period(unfenced, fault, lag_s):
    old = unfenced.wait_healthy()
    unfenced.via_vip_retrying("DEL", "unreplicated")
    unfenced.wait_replicated()
    block_replication(unfenced)
    unfenced.redis(old, "INCR", "unreplicated")
    first_lost = time.time()
    unfenced.wait(
        lambda: time.time() >= first_lost + lag_s or not unfenced.redis(old, "INCR", "unreplicated"),
        30,
        "the replicas have lagged long enough",
    )
    fail(unfenced, old, fault)
    new = unfenced.wait_promoted_elsewhere(old, 60)
    unfenced.lab.clear()
    assert unfenced.redis(new, "GET", "unreplicated") == ""

    status, change = report(unfenced, new)
    assert "Lost Nothing" not in status and change["lost_bytes"] != 0
    if start := re.search(r"(?:The writes from|Writes after) (\S+)", status):
        assert is_within(start[1], first_lost - 600, first_lost)
    assert start or "Lost Unknown." in status
    if fault == POWER_FAILURE:
        unfenced.node(old).power_on()
        unfenced.lab.wait_online()


@pytest.mark.release
@pytest.mark.profiles("durable")
def test_a_proven_failover_says_nothing_of_writes_that_bypassed_the_gate(cluster):
    old = wait_counted(cluster)
    cluster.via_vip("MSET", "through", "the gate", "direct", "before")
    block_stream(cluster, old)
    assert cluster.redis(old, "SET", "direct", "acknowledged") == "OK"
    cluster.kill_redis(old)
    new = cluster.wait_promoted_elsewhere(old)
    cluster.node(old).run("nft delete table ip lag")
    assert cluster.via_vip_retrying("MGET", "through", "direct").splitlines() == ["the gate", "before"]

    status, change = report(cluster, new)
    assert (change["proven"], change["lost_bytes"]) == (True, None)
    assert "Lost No write that redis-gate acknowledged. Any that went to Redis's own port" in status
    history = cluster.node(new).output("redis-ha history")
    assert "none via gate" in history.splitlines()[1] and "own port may be lost" in history
    assert not re.search(r"^redis_ha_lost_bytes\S* 0$", cluster.node(new).output("redis-ha metrics"), re.M)

    wait_counted(cluster)
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        assert "nothing was lost" in cluster.node(new).output("redis-ha switchover")
    change = report(cluster, new)[1]
    assert (change["proven"], change["lost_bytes"]) == (True, 0)


@pytest.mark.release
def test_only_a_switchover_is_known_to_lose_nothing(cluster):
    """The cluster is idle, so the crash loses nothing either, but the surviving nodes cannot know that."""
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    new = cluster.wait_promoted_elsewhere(old)
    status, change = report(cluster, new)
    assert "Lost Unknown." in status and change["lost_bytes"] is None
    assert not re.search(r"^redis_ha_lost_bytes\S* 0$", cluster.node(new).output("redis-ha metrics"), re.M)

    cluster.wait_healthy()
    assert "nothing was lost" in cluster.node(new).output("redis-ha switchover")
    assert report(cluster, new)[1]["lost_bytes"] == 0
