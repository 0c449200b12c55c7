# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests this release beside 2.0.0, as after an upgrade that was wrongly done node by node."""

import json
import subprocess
import time
from pathlib import Path

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN
from demo.play import deploy
from demo.screen import Screen

REASON = "release 2.0.0 runs on"
PROGRAMS = ("redis-server", "redis-watch", "haproxy-watch", "vrrp-watch", "sentinel-feed")


@pytest.fixture
def trees(pytestconfig, package_2_0, tmp_path):
    """The installed files of 2.0.0, and those of this release."""
    subprocess.run(["dpkg-deb", "--extract", package_2_0, tmp_path / "old"], check=True)
    return tmp_path / "old", Path(pytestconfig.getoption("--install-dir")).resolve()


@pytest.fixture
def cluster(pytestconfig, trees):
    """A cluster that runs 2.0.0."""
    lab = new_lab(pytestconfig, "mixed", token=TOKEN, install_dir=trees[0])
    try:
        yield deploy(Screen(), lab, "fast")
    finally:
        lab.down()


def replace_release(cluster, name, tree):
    node = cluster.node(name)
    node.run("systemctl stop pacemaker && systemctl stop corosync", timeout=120)
    node.power_off()
    node.upgrade(tree, "/")
    node.power_on()
    cluster.lab.wait_online()


def redis_ha(cluster, name, verb):
    return json.loads(cluster.node(name).run(["redis-ha", verb, "--json"], check=False).stdout)


def wait_for_finding(cluster, name):
    cluster.wait(
        lambda: "releases-mixed" in [finding["id"] for finding in redis_ha(cluster, name, "status")["findings"]],
        30,
        f"redis-ha on {name} reports the mixed releases",
    )


def upgrade_too_early(cluster, name, tree):
    replace_release(cluster, name, tree)
    cluster.wait(lambda: REASON in (cluster.exit_reason(name, "start") or ""), 60, f"{name} refuses to start Redis")
    wait_for_finding(cluster, name)
    cluster.settle()
    assert [program for program in PROGRAMS if cluster.processes(name, program)] == []


def test_releases_stay_apart_and_the_service_continues(cluster, trees):
    old, new = trees
    first, (upgraded, last) = cluster.promoted(), cluster.replicas()
    with cluster.observer() as observer:
        upgrade_too_early(cluster, upgraded, new)
        cluster.kill_redis(first)
        assert cluster.wait_promoted_elsewhere(first) == last
        observer.wait_writes_after(time.monotonic(), 60)

        # The new nodes are now a majority.
        upgrade_too_early(cluster, first, new)
        assert cluster.via_vip_retrying("SET", "alone", "1") == "OK"  # No replica is left to confirm a write.
        assert cluster.roles() == {last: "Promoted"}
        promotions = redis_ha(cluster, last, "history")["promotions"]

        replace_release(cluster, last, new)
        cluster.pcs("resource", "cleanup")
        primary = cluster.wait_healthy()
        assert cluster.via_vip_retrying("GET", "alone") == "1"
        assert [entry for entry in promotions if entry not in redis_ha(cluster, last, "history")["promotions"]] == []

        # An old node now joins a cluster of new ones.
        latecomer, successor = cluster.replicas()
        replace_release(cluster, latecomer, old)
        cluster.wait(lambda: REASON in cluster.attributes("redis-warning").get(primary, ""), 60, "the primary warns")
        wait_for_finding(cluster, primary)
        cluster.kill_redis(primary)
        assert cluster.wait_promoted_elsewhere(primary) == successor
        observer.wait_writes_after(time.monotonic(), 60)

        # A daemon that the monitor starts again takes no part either.
        cluster.signal(primary, "redis-watch")
        cluster.wait(
            lambda: cluster.log_lines(primary, "/run/redis-ha/redis/redis/watch.log", "takes no part"),
            60,
            "redis-watch logs why it exits",
        )
        replace_release(cluster, latecomer, new)
        cluster.wait_healthy()
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
