# SPDX-License-Identifier: GPL-2.0-or-later
"""What a file was known to hold is missed, and what was in memory only is not. All servers end at once; with what their
disks have they go on by themselves, or nobody leads and redis-ha says whose files had more.

        n1 --- n2 --- n3      off at once, on at once
"""

import re
import time

import pytest

DATA = "/var/lib/redis"
NOTED_S = 10  # the nodes note so often until when clients wrote


def fill(cluster, keys):
    cluster.via_vip_retrying("EVAL", f"for i = 1, {keys} do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()


def save(cluster):
    for node in cluster.lab.nodes:
        cluster.wait(lambda name=node.name: cluster.redis(name, "SAVE") == "OK", 30, "it is on the disk")


def power_cycle_all(cluster):
    for node in cluster.lab.nodes:
        node.power_off()
    for node in cluster.lab.nodes:
        node.power_on()
    cluster.lab.wait_online()


def write_for(cluster, seconds):
    """What no file has. Returns when that began."""
    begun = time.time()
    while time.time() < begun + seconds:
        cluster.via_vip_retrying("INCR", "unsaved")
        time.sleep(0.2)
    return begun


def first_lines(cluster):
    """What redis-ha says before its table."""
    said = cluster.node("n1").run("redis-ha", check=False).stdout
    print(f"root@n1:~# redis-ha\n{said}")
    return " ".join(said.split("\n\n")[0].split())


def is_within(text, least, most):
    """The time of day that redis-ha names."""
    return text in [time.strftime("%T", time.localtime(second)) for second in range(int(least), int(most) + 1)]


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
    cluster.via_vip_retrying("EVAL", "for i, k in ipairs(redis.call('KEYS', '*')) do redis.call('PEXPIRE', k, 1) end return 'OK'", 0)
    cluster.wait(lambda: cluster.redis(cluster.promoted(), "DBSIZE") == "0", 30, "all keys have expired")
    cluster.wait_replicated()


@pytest.mark.parametrize("then, least", [(lambda cluster: fill(cluster, 3000), 2000), (after_a_failover, 2000),
                                         (after_flushall, 0), (with_all_keys_expired, 0)],
                         ids=["unsaved writes", "after a failover", "after FLUSHALL", "all keys expired"])
def test_writes_go_on_after_a_power_cut_of_all(unfenced, persistence, then, least):
    persistence("RDB")
    fill(unfenced, 2000)
    save(unfenced)
    then(unfenced)
    begun = write_for(unfenced, 20)
    power_cycle_all(unfenced)
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= least
    since = re.search(r"The writes from (\S+) to the outage, ", first_lines(unfenced))[1]
    assert is_within(since, begun - 30, begun + 1)


@pytest.mark.parametrize("is_late", [False, True], ids=["all boot at once", "it boots last"])
def test_who_saved_last_leads(unfenced, persistence, is_late):
    """All had the same data in memory. One replica has saved them since the others did."""
    persistence("RDB")
    fill(unfenced, 2000)
    save(unfenced)
    saver = next(node for node in unfenced.lab.nodes if node.name != unfenced.promoted())
    fill(unfenced, 3000)
    assert unfenced.redis(saver.name, "SAVE") == "OK"
    write_for(unfenced, NOTED_S)
    for node in unfenced.lab.nodes:
        node.power_off()
    for node in unfenced.lab.nodes:
        if node is not saver or not is_late:
            node.power_on()
    if is_late:
        other = next(node for node in unfenced.lab.nodes if node is not saver)
        unfenced.wait(lambda: f"All wait for {saver.name}" in other.run("redis-ha", check=False).stdout, 60,
                      "it is waited for")
        saver.power_on()
    unfenced.lab.wait_online()
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= 3000


def test_without_a_file_an_empty_database_goes_on(unfenced, persistence):
    persistence("neither")
    unfenced.via_vip_retrying("FLUSHALL")
    fill(unfenced, 2000)
    write_for(unfenced, NOTED_S)
    power_cycle_all(unfenced)
    unfenced.wait_healthy()
    assert re.search(r"Lost 2,\d\d\d keys", first_lines(unfenced))


def hide_data_dir(cluster, names):
    for name in names:
        cluster.node(name).run(f"mv {DATA} {DATA}.away && install -d -o redis -g redis -m 750 {DATA}")


def restore_data_dir(cluster, names):
    for name in names:
        cluster.node(name).run(f"rm -rf {DATA} && mv {DATA}.away {DATA}")


@pytest.mark.parametrize("kind", ["RDB", "AOF"])
def test_a_volume_that_is_not_mounted(unfenced, persistence, kind):
    """On one node the others go on with all data. On all nobody leads, and nothing is written over."""
    persistence(kind)
    fill(unfenced, 2000)
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    hide_data_dir(unfenced, ["n1"])
    unfenced.pcs("resource", "enable", "redis-clone")
    unfenced.wait_healthy()
    assert [unfenced.redis(node.name, "DBSIZE") for node in unfenced.lab.nodes] == [unfenced.via_vip_retrying("DBSIZE")] * 3
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= 2000

    unfenced.node("n1").run(f"rm -rf {DATA}.away")
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    everywhere = [node.name for node in unfenced.lab.nodes]
    hide_data_dir(unfenced, everywhere)
    unfenced.pcs("resource", "enable", "redis-clone")
    said = unfenced.wait(lambda: [text for text in [unfenced.node("n2").run("redis-ha", check=False).stdout]
                                  if "held more than any server has now" in text and f"the volume of {DATA} mounted" in text],
                         60, "redis-ha says which files had more")
    print(said[0])
    assert unfenced.promoted() is None
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    restore_data_dir(unfenced, everywhere)
    unfenced.pcs("resource", "enable", "redis-clone")
    unfenced.wait_healthy()
    assert int(unfenced.via_vip_retrying("DBSIZE")) >= 2000
