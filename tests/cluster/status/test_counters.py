# SPDX-License-Identifier: GPL-2.0-or-later
"""The counters of `redis-ha metrics` see events that are over before the next sample."""

import re

import pytest

from cluster.helpers.setup_cluster import tutorial_cluster
from lua import busy_loop

FAILOVERS, SWITCHOVERS, DOWNTIME = "failovers", "switchovers", "write_downtime_seconds"


@pytest.fixture(scope="module")
def cluster(pytestconfig):
    with tutorial_cluster(pytestconfig, "counters") as cluster:
        cluster.initial_counters = wait_counters(cluster)
        yield cluster


def counters_of(cluster, name):
    text = cluster.node(name).run("redis-ha metrics", check=False).stdout
    return {key: float(value) for key, value in re.findall(r"^redis_ha_(\w+)_total\S* (\S+)$", text, re.M)}


def wait_counters(cluster, condition=lambda counters: True):
    """Returns the counters once all nodes agree on values that meet the condition."""

    def agreed():
        first, *others = [counters_of(cluster, name) for name in cluster.names]
        return len(first) == 3 and all(other == first for other in others) and condition(first) and first

    counters = cluster.wait(agreed, 60, "all nodes report the expected counters", every=0.5)
    print(counters)
    return counters


def test_counters_start_at_zero(cluster):
    """A counter that is absent at first would hide the first failover from the alert."""
    counters = cluster.initial_counters
    assert (counters[FAILOVERS], counters[SWITCHOVERS]) == (0, 0)


@pytest.mark.parametrize(
    "command",
    [
        ("CLIENT", "PAUSE", "7000", "WRITE"),
        # The script writes first, because Sentinel kills a script that has not.
        ("EVAL", f"redis.call('SET', 'written', 1) {busy_loop(7)}", "0"),
    ],
    ids=["pause", "script"],
)
def test_an_outage_without_a_change_of_primary_is_counted(cluster, report_figure, command):
    primary, before = cluster.wait_healthy(), wait_counters(cluster)
    cluster.redis(primary, *command)
    after = wait_counters(cluster, lambda counters: counters[DOWNTIME] > before[DOWNTIME] + 1)
    report_figure(f"{command[0]} for about 7 s was counted as {after[DOWNTIME] - before[DOWNTIME]:.1f} s")
    assert {**after, DOWNTIME: 0} == {**before, DOWNTIME: 0}


def test_a_switchover_and_a_crash_are_counted_once(cluster):
    before = wait_counters(cluster)
    old = cluster.wait_healthy()
    cluster.make_primary(next(name for name in cluster.names if name != old))
    moved = wait_counters(cluster, lambda counters: counters[DOWNTIME] > before[DOWNTIME])
    assert (moved[FAILOVERS], moved[SWITCHOVERS]) == (before[FAILOVERS], before[SWITCHOVERS] + 1)

    old = cluster.wait_healthy()
    cluster.node(old).run(["kill", "-KILL", str(cluster.pid(old))])
    crashed = wait_counters(cluster, lambda counters: counters[DOWNTIME] > moved[DOWNTIME])
    assert (crashed[FAILOVERS], crashed[SWITCHOVERS]) == (moved[FAILOVERS] + 1, moved[SWITCHOVERS])


def test_counters_survive_a_restart_of_the_cluster(cluster):
    cluster.wait_healthy()
    before = wait_counters(cluster)
    cluster.shell("n1", "pcs resource disable redis-clone --wait=120")
    cluster.shell("n1", "pcs resource enable redis-clone")
    cluster.wait_healthy()
    after = wait_counters(cluster, lambda counters: counters[DOWNTIME] > before[DOWNTIME])
    assert {**after, DOWNTIME: 0} == {**before, DOWNTIME: 0}
