# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster of release 3.1.0 loses power, and boots with this build."""

import subprocess
from pathlib import Path

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.outages import NODES, assert_serves, save
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.stored import KEYS, KEYS_IN_BACKUP, back_up, history, live_through_failovers, restore

pytestmark = pytest.mark.release

WATCH = "usr/libexec/redis-ha/redis-watch"


def events(promotions):
    return [[promotion[key] for key in ("when", "from", "to", "why", "proven")] for promotion in promotions]


@pytest.mark.parametrize("name", ["fast", "durable"])
def test_keys_history_and_backups_survive(pytestconfig, stored_release, name):
    build = Path(pytestconfig.getoption("--install-dir"))
    with new_lab(pytestconfig, "stored", install_dir=stored_release, token=TOKEN, data_disks=True) as lab:
        cluster = ProfileCluster(lab, name)
        backup = live_through_failovers(cluster)
        before = events(history(cluster))
        for node in NODES if name == "fast" else ():
            save(cluster, node)

        for node in lab.nodes:
            node.power_off()
        for node in lab.nodes:
            subprocess.run(["cp", "-a", f"{build}/usr/.", node.on_disk("/usr")], check=True, timeout=60)
            assert node.on_disk(f"/{WATCH}").read_bytes() == (build / WATCH).read_bytes()
        for node in lab.nodes:
            node.power_on()

        assert_serves(cluster, KEYS)
        assert events(history(cluster))[-len(before) :] == before
        lab.wait(lambda: lab.node("n1").output("redis-ha"), 90, "the status is OK", every=1)

        restore(cluster, backup)
        assert_serves(cluster, KEYS_IN_BACKUP)
        old, second = back_up(cluster, "--keep", "2")
        assert old == backup
        assert back_up(cluster, "--keep", "2")[:-1] == [second]
