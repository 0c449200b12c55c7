# SPDX-License-Identifier: GPL-2.0-or-later
"""A server that was stopped in order needs no full sync, and a failure during its restart loses nothing."""

import time

import pytest

from cluster.helpers.findings import wait_finding
from cluster.helpers.ledger import Ledger
from cluster.helpers.load import VALUE_BYTES, downtime, emulate_large_dataset, fill, full_syncs
from cluster.helpers.outages import save_in_background
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.site_outage import assert_nothing_lost, boot, kept, overwrite, power_failure, zero_middle
from cluster.helpers.topologies import wait_ok

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]
WRITES = 40
KEYS = 20_000


@pytest.fixture
def filled(cluster):
    fill(cluster, cluster.promoted(), KEYS)
    if cluster.profile != "durable":  # `redis-ha restart` refuses a large dataset whose save has never been timed.
        for name in cluster.names:
            save_in_background(cluster, name)
    wait_ok(cluster)


def stop(cluster, name):
    cluster.pcs("node", "standby", name, "--wait", timeout=180)


def wait_persistence(cluster, name, field, value="1"):
    cluster.wait(lambda: cluster.info(name, "persistence")[field] == value, 120, f"{name} has {field}:{value}")


def saving(cluster, name):
    cluster.pcs("node", "standby", name)
    wait_persistence(cluster, name, "rdb_bgsave_in_progress")


def loading(cluster, name):
    stop(cluster, name)
    cluster.pcs("node", "unstandby", name)
    wait_persistence(cluster, name, "loading")


def rewriting(cluster, name):
    loading(cluster, name)
    wait_persistence(cluster, name, "aof_rewrite_in_progress")
    cluster.wait(lambda: cluster.info(name)["master_link_status"] == "up", 30, f"{name} replicates")


def rewritten(cluster, name):
    rewriting(cluster, name)
    wait_persistence(cluster, name, "aof_rewrite_in_progress", "0")


@pytest.mark.profiles("fast")
def test_a_rolling_restart_needs_no_full_sync(cluster, filled, observed, report_figure):
    syncs, began = full_syncs(cluster), time.monotonic()
    cluster.node("n1").run("redis-ha restart", timeout=900)
    report_figure(f"{cluster.profile}, rolling restart of {time.monotonic() - began:.0f} s: {downtime(observed):.2f} s")
    assert full_syncs(cluster) == syncs


def test_a_reboot_needs_no_full_sync(cluster, filled, observed, report_figure):
    syncs = full_syncs(cluster)
    for node in map(cluster.node, [*cluster.replicas(), cluster.promoted()]):
        node.run("systemctl stop pacemaker corosync", timeout=180)
        node.power_off()
        node.power_on()
        cluster.wait_healthy()
        wait_ok(cluster)
    report_figure(f"{cluster.profile}, reboot of each node: {downtime(observed):.2f} s")
    assert full_syncs(cluster) == syncs


@pytest.mark.profiles("durable", "fast")
def test_a_stop_of_all_servers_needs_no_full_sync(cluster):
    ledger, syncs = Ledger(cluster), full_syncs(cluster)
    with ledger.writing():
        cluster.pcs("resource", "disable", "redis-clone", "--wait")
        cluster.pcs("resource", "enable", "redis-clone")
        ledger.wait_writes(WRITES)
    cluster.wait_healthy()
    ledger.verify()
    assert full_syncs(cluster) == syncs


@pytest.mark.parametrize(
    "change",
    [lambda path: overwrite(path, zero_middle(path.read_bytes())), lambda path: path.unlink()],
    ids=["damaged", "missing"],
)
def test_the_aof_is_loaded_if_the_snapshot_has_changed(cluster, change):
    ledger, name = Ledger(cluster), cluster.replicas()[0]
    ledger.write(WRITES)
    stop(cluster, name)
    change(cluster.node(name).on_disk(f"{DATA}/dump.rdb"))
    cluster.pcs("node", "unstandby", name)
    cluster.wait_healthy()
    ledger.verify()


def test_a_stop_waits_for_a_long_save(cluster):
    name, syncs = cluster.replicas()[0], full_syncs(cluster)
    cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", str(25 * 10**6 // int(cluster.redis(name, "DBSIZE"))))
    stop(cluster, name)
    cluster.pcs("node", "unstandby", name)
    cluster.wait_healthy()
    assert full_syncs(cluster) == syncs


def test_a_save_that_does_not_fit_the_stop_timeout_is_abandoned(cluster):
    name = cluster.replicas()[0]
    cluster.pcs("resource", "update", "redis", "op", "stop", "timeout=10s")
    cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", str(60 * 10**6))
    stop(cluster, name)
    assert "ended=saved" in cluster.node(name).read("/var/lib/redis-ha/redis/redis/data")
    cluster.pcs("node", "unstandby", name)


@pytest.mark.parametrize("stopped, crashed", [(1, 2), (1, 0), (0, 0)], ids=["replica", "primary", "successor"])
def test_a_save_gives_way_to_the_recovery_of_a_crashed_server(cluster, observed, report_figure, stopped, crashed):
    names = [cluster.promoted(), *cluster.replicas()]
    name = names[stopped]
    cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", str(60 * 10**6))
    saving(cluster, name)
    if stopped == 0:
        names[0] = cluster.wait(
            lambda: [other for other in names[1:] if cluster.info(other)["role"] == "master"], 30, "a successor"
        )[0]
    cluster.kill_redis(names[crashed])
    observed.wait_writes_after(time.monotonic() + 1, 45)  # The save would go on for 90 s.
    report_figure(f"a crash during the save of a stop: {downtime(observed):.2f} s")
    cluster.pcs("node", "unstandby", name)


def test_a_power_failure_at_any_point_of_a_restart_loses_nothing(cluster, pytestconfig):
    """The primary stays off, so the restarting server is needed for a majority."""
    ledger = Ledger(cluster)
    cluster.pcs("property", "set", "stonith-action=off")
    cluster.discard_after_test()
    fill(cluster, cluster.promoted(), max(200, pytestconfig.getoption("--megabytes")) * 10**6 // VALUE_BYTES)
    for reach in (saving, loading, rewriting, rewritten):
        wait_ok(cluster)
        primary, name = cluster.promoted(), cluster.replicas()[0]
        with ledger.writing():
            reach(cluster, name)
            power_failure(cluster.lab)
        boot(cluster.lab, absent=primary)
        cluster.lab.wait_online()
        cluster.pcs("node", "unstandby", name)
        cluster.wait_healthy()
        ledger.write(WRITES)
        assert_nothing_lost(cluster, ledger)
        assert not kept(cluster), reach.__name__


def test_a_crash_or_another_stop_before_the_aof_is_rewritten_loses_nothing(cluster):
    ledger, name = Ledger(cluster), cluster.replicas()[0]
    cluster.discard_after_test()
    emulate_large_dataset(cluster, cluster.promoted(), pass_s=7)
    with ledger.writing(1):
        syncs = full_syncs(cluster)
        rewriting(cluster, name)
        rewriting(cluster, name)
        assert full_syncs(cluster) == syncs
        cluster.kill_redis(name)
        wait_persistence(cluster, name, "loading")
        assert cluster.redis(name, "CONFIG", "GET", "appendonly").split()[1] == "yes"
        cluster.wait(
            lambda: "% of" in wait_finding(cluster, name, "replica-syncing")["text"], 30, "the progress is shown"
        )
        cluster.wait_healthy()
    ledger.verify()
    assert not kept(cluster)
