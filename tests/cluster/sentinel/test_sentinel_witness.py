# SPDX-License-Identifier: GPL-2.0-or-later
"""A Sentinel on another node can be the second witness that confirms a hung primary.

The sentinel-feed of that node passes Sentinel's verdict to the primary's redis-watch. A primary
that is merely busy is not replaced, even if Sentinel considers it down.
"""

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.harness import DEGRADED
from lua import busy_loop

pytestmark = pytest.mark.profiles("standard")

# The monitors rightly report that these tests stall the primary.
STALLED, NO_TRAFFIC = "did not respond within", "no traffic from the primary"
HANG_CONFIRMED = "a second witness reports that the local server does not respond"
HANG_WITHDRAWN = "the second witness no longer reports the local server as unresponsive"
WRITE_AND_LOOP = f"redis.call('SET', KEYS[1], 1) {busy_loop(9)} return 'ran'"


def count_logged(cluster, name, text):
    """Returns the number of lines with that text in the log of redis-watch on a node."""
    return len(cluster.log_lines(name, WATCH_LOG, text))


def wait_logged(cluster, name, text, previous_count):
    cluster.wait(lambda: count_logged(cluster, name, text) > previous_count, 30, f"redis-watch on {name} logs: {text}")


def set_down_after(cluster, name, value, effective_ms):
    """Updates the parameter, and waits until redis-watch on a node has reloaded it."""
    message = f"reloaded parameters: down_after is {effective_ms} ms"
    before = count_logged(cluster, name, message)
    cluster.pcs("resource", "update", "redis", f"down_after={value}")
    wait_logged(cluster, name, message, before)


@pytest.fixture
def stable_primary(cluster):
    """Yields the primary's name. The test fails if it is replaced or restarted, or if an action fails."""
    primary = cluster.wait_healthy()
    run_id = cluster.run_id(primary)
    yield primary
    assert cluster.wait_healthy() == primary
    assert cluster.run_id(primary) == run_id
    cluster.settle()
    for name, operation, code, reason in cluster.failures():
        assert code in DEGRADED and (STALLED if name == primary else NO_TRAFFIC) in reason, (name, operation, reason)


@pytest.fixture
def sole_server(cluster):
    """Stops the replicas, so that no other redis-watch can be a witness. All Sentinels keep running."""
    primary = cluster.wait_healthy()
    for name in cluster.replicas():
        cluster.pcs("resource", "ban", "redis-clone", name)
    cluster.wait(lambda: sorted(cluster.roles()) == [primary], 60, f"Redis runs only on {primary}")
    cluster.settle()
    yield primary
    cluster.pcs("resource", "clear", "redis-clone")


@pytest.fixture
def tolerant_primary(cluster, stable_primary):
    """Raises down_after to 10 s, so that a test can observe the witnesses before a failover begins."""
    set_down_after(cluster, stable_primary, "10000", 10000)
    yield stable_primary
    set_down_after(cluster, stable_primary, "", 2000)


def assert_hung_server_is_restarted(cluster, name, deadline):
    run_id, before = cluster.run_id(name), count_logged(cluster, name, HANG_CONFIRMED)
    cluster.kill_redis(name, "STOP")
    cluster.wait(lambda: cluster.run_id(name) != run_id, deadline, "a new server responds")
    assert count_logged(cluster, name, HANG_CONFIRMED) > before


def test_sentinel_confirms_a_hang_when_no_other_redis_watch_runs(cluster, sole_server):
    assert_hung_server_is_restarted(cluster, sole_server, 60)


def test_hang_is_recovered_without_any_remote_witness(cluster, sole_server):
    """After half a minute, a second connection from the same node counts as the witness."""
    cluster.pcs("resource", "disable", "sentinel-clone", "--wait=60")
    try:
        assert_hung_server_is_restarted(cluster, sole_server, 120)
    finally:
        cluster.pcs("resource", "enable", "sentinel-clone")


@pytest.mark.parametrize("signal", ["STOP", "KILL"])
def test_verdict_of_a_dead_or_stopped_feed_expires(cluster, tolerant_primary, signal):
    """In maintenance mode no monitor runs, so sentinel-feed is not restarted."""
    confirmed = count_logged(cluster, tolerant_primary, HANG_CONFIRMED)
    withdrawn = count_logged(cluster, tolerant_primary, HANG_WITHDRAWN)
    with cluster.maintenance():
        cluster.kill_redis(tolerant_primary, "STOP")
        try:
            wait_logged(cluster, tolerant_primary, HANG_CONFIRMED, confirmed)
            for name in cluster.replicas():
                cluster.signal(name, "sentinel-feed", signal)
            wait_logged(cluster, tolerant_primary, HANG_WITHDRAWN, withdrawn)
        finally:
            cluster.signal(tolerant_primary, "redis-server", "CONT")


def test_long_script_on_the_primary_causes_no_failover(cluster, stable_primary):
    """The script runs for four times down_after, and beyond the 5 s after which Redis replies BUSY.

    Sentinel treats BUSY as no reply. It cannot kill the script, because that has already written.
    """
    command = ["redis-cli", "-h", cluster.host_of(stable_primary), "EVAL", WRITE_AND_LOOP, "1", "witness:script"]
    assert cluster.lab.client.output(command, env={"REDISCLI_AUTH": cluster.example.password}, timeout=60) == "ran"
