# SPDX-License-Identifier: GPL-2.0-or-later
"""All servers stop at once. Data that were only in memory are lost, and the cluster recovers from its files without
help. If a file is known to have held more than any server has loaded, there is no primary, and redis-ha names the node.

        n1 --- n2 --- n3      powered off and on at the same time
"""

import re
import time

import pytest

from cluster.helpers.data_files import DATA, hide_data_dir, restore_data_dir
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.status_screen import is_within, unwrapped, wait_for_screen

pytestmark = pytest.mark.profiles("standard")

RECORD_INTERVAL_S = 10  # How often the nodes persist the time of the last write


def fill(cluster, keys):
    cluster.via_vip_retrying("EVAL", f"for i = 1, {keys} do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()


def save(cluster):
    for node in cluster.lab.nodes:
        cluster.wait(lambda name=node.name: cluster.redis(name, "SAVE") == "OK", 30, "the data is saved")


def write_for(cluster, seconds):
    """Keeps writing data that are not saved. Returns the time of the first write."""
    started = time.time()
    while time.time() < started + seconds:
        cluster.via_vip_retrying("INCR", "unsaved")
        time.sleep(0.2)
    return started


def status_summary(cluster):
    """Returns the lines that redis-ha prints above its table of nodes."""
    return unwrapped(wait_for_screen(cluster, "n1", "recent-failover").split("\n\n")[0])


def after_a_failover(cluster):
    fill(cluster, 3000)
    old = cluster.promoted()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()


def after_flushall(cluster):
    cluster.via_vip_retrying("FLUSHALL")
    cluster.wait_replicated()


def with_all_keys_expired(cluster):
    script = "for i, k in ipairs(redis.call('KEYS', '*')) do redis.call('PEXPIRE', k, 1) end return 'OK'"
    cluster.via_vip_retrying("EVAL", script, 0)
    cluster.wait(lambda: cluster.redis(cluster.promoted(), "DBSIZE") == "0", 30, "all keys have expired")
    cluster.wait_replicated()


@pytest.mark.parametrize(
    "change, min_keys",
    [
        (after_a_failover, 2000),
        (after_flushall, 0),
        (with_all_keys_expired, 0),
    ],
    ids=["after a failover", "after FLUSHALL", "all keys expired"],
)
def test_writes_resume_after_a_power_failure_of_all_nodes(unfenced, persistence, change, min_keys):
    persistence("RDB")
    fill(unfenced, 2000)
    save(unfenced)
    change(unfenced)
    started = write_for(unfenced, 20)
    power_cycle_all(unfenced)
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= min_keys
    since = re.search(r"The writes from (\S+) to the outage, ", status_summary(unfenced))[1]
    assert is_within(since, started - 30, started + 1)


@pytest.mark.parametrize("is_late", [False, True], ids=["all boot at once", "it boots last"])
def test_the_server_that_saved_last_is_promoted(unfenced, persistence, is_late):
    """All servers had the same data in memory, but one replica has the most recent file."""
    persistence("RDB")
    fill(unfenced, 2000)
    save(unfenced)
    saver = next(node for node in unfenced.lab.nodes if node.name != unfenced.promoted())
    fill(unfenced, 3000)
    assert unfenced.redis(saver.name, "SAVE") == "OK"
    write_for(unfenced, RECORD_INTERVAL_S)
    for node in unfenced.lab.nodes:
        node.power_off()
    for node in unfenced.lab.nodes:
        if node is not saver or not is_late:
            node.power_on()
    if is_late:
        other = next(node for node in unfenced.lab.nodes if node is not saver)
        wait_for_screen(unfenced, other.name, "newest-data-unavailable", f"waiting for {saver.name}")
        saver.power_on()
    unfenced.lab.wait_online()
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= 3000


def test_without_persistence_the_service_resumes_empty(unfenced, persistence):
    persistence("neither")
    unfenced.via_vip_retrying("FLUSHALL")
    fill(unfenced, 2000)
    write_for(unfenced, RECORD_INTERVAL_S)
    power_cycle_all(unfenced)
    unfenced.wait_healthy()
    assert re.search(r"Lost The [^.]*, 2,\d\d\d keys", status_summary(unfenced))


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_a_volume_that_is_not_mounted(unfenced, persistence, kind):
    """If one node lacks its volume, no data is lost. If all do, there is no primary, and nothing is overwritten."""
    persistence(kind)
    fill(unfenced, 2000)
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    hide_data_dir(unfenced, ["n1"])
    unfenced.pcs("resource", "enable", "redis-clone")
    unfenced.wait_healthy()
    # The clients of a previous primary are disconnected after a promotion, so the query may have to be repeated.
    sizes = unfenced.wait(
        lambda: [unfenced.redis(node.name, "DBSIZE") for node in unfenced.lab.nodes], 30, "every server responds"
    )
    assert sizes == [unfenced.via_vip_retrying("DBSIZE")] * 3
    assert int(sizes[0]) >= 2000

    unfenced.node("n1").run(f"rm -rf {DATA}.away")
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    everywhere = [node.name for node in unfenced.lab.nodes]
    hide_data_dir(unfenced, everywhere)
    unfenced.pcs("resource", "enable", "redis-clone")
    wait_for_screen(
        unfenced, "n2", "data-files-missing", "held newer data than any server has now", f"volume of {DATA} is mounted"
    )
    assert unfenced.promoted() is None
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    restore_data_dir(unfenced, everywhere)
    unfenced.pcs("resource", "enable", "redis-clone")
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= 2000
