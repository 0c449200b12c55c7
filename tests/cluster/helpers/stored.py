# SPDX-License-Identifier: GPL-2.0-or-later
"""Gives a cluster a past, so that its nodes store what those of a user would, and upgrades its nodes."""

import json
import subprocess

from cluster.helpers.backup_kit import BACKUPS, LONG
from cluster.helpers.outages import grow_to

KEYS_IN_BACKUP, KEYS = 100, 150


def install_build(node, build):
    """Renames each new file over the old one, as dpkg does."""
    archive = subprocess.run(["tar", "--create", "--directory", build, "usr"], capture_output=True, check=True).stdout
    with node.popen(["tar", "--extract", "--no-overwrite-dir", "--directory", "/"], stdin=subprocess.PIPE) as tar:
        tar.communicate(archive, timeout=120)
    assert tar.returncode == 0


def history(cluster):
    """Returns the promotions, newest first."""
    return json.loads(cluster.lab.nodes_on()[0].output("redis-ha history --json"))["promotions"]


def crash_primary(cluster):
    old = cluster.wait_healthy()
    cluster.kill_redis(old)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    cluster.cleanup()


def switch_over_to(cluster, name):
    if cluster.wait_healthy() != name:
        cluster.settle()
        cluster.node(name).run(["redis-ha", "switchover", name], timeout=LONG)
    assert cluster.wait_healthy() == name


def back_up(cluster, *options):
    """Makes a backup on n1, and returns the paths of all that are there, oldest first."""
    cluster.node("n1").run(["redis-ha", "backup", BACKUPS, *options], timeout=LONG)
    return cluster.node("n1").output(f"ls {BACKUPS}/*.rdb").split()


def restore(cluster, path):
    cluster.node("n1").run(["redis-ha", "restore", path], input="restore\n", timeout=LONG)
    cluster.wait_healthy()


def live_through_failovers(cluster):
    """Leaves n1 as the primary with KEYS keys. Returns the path there of a backup with KEYS_IN_BACKUP."""
    cluster.wait_healthy()
    grow_to(cluster, KEYS_IN_BACKUP)
    (backup,) = back_up(cluster)
    restore(cluster, backup)
    crash_primary(cluster)
    switch_over_to(cluster, "n3")
    crash_primary(cluster)
    switch_over_to(cluster, "n1")
    grow_to(cluster, KEYS)
    return backup
