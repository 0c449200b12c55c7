# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster on Debian 12 becomes one on Debian 13, node by node, under writers, with a crash of the primary after each
step. Pacemaker 2.1 becomes 3.0, and Redis 7 becomes 8.

The nodes get the programs of the system that `tests/on-debian trixie` keeps. Its first call makes it: some minutes.
"""

import subprocess
import time
from pathlib import Path

import pytest

from cluster.conftest import new_lab
from demo.play import deploy
from demo.screen import Screen
from documents import commands

TOP = Path(__file__).resolve().parents[2]
NEXT = TOP / "build/debian/trixie"


@pytest.fixture
def next_debian():
    """Folders with its programs, ours on top."""
    subprocess.run(["tests/on-debian", "trixie", "./quickstart", "demo"], cwd=TOP, check=True, timeout=1800)
    return NEXT / "build/root", NEXT / "system"


@pytest.fixture
def old_cluster(pytestconfig):
    lab = new_lab(pytestconfig, "upgrade")
    try:
        yield deploy(Screen(), lab)
    finally:
        lab.down()


def upgrade(cluster, name, systems):
    """As docs/how-to/upgrade.md has it."""
    node = cluster.node(name)
    node.run("\n".join(commands("docs/how-to/upgrade.md", "Upgrade from Debian 12 to 13")), timeout=240)
    node.power_off()
    node.upgrade(*systems)
    node.power_on()
    cluster.lab.wait_online()
    cluster.wait(lambda: name in cluster.roles(), 90, f"Redis runs on {name} again")


def test_debian_12_becomes_13_node_by_node(next_debian, old_cluster):
    cluster = old_cluster
    last = cluster.wait_healthy()
    with cluster.observer() as observer:
        for name in [*cluster.replicas(), last]:
            if name == cluster.promoted():
                cluster.node(name).run(["redis-ha", "switchover"])
            upgrade(cluster, name, next_debian)
            cluster.wait(cluster.promoted, 90, "somebody leads")
            cluster.kill_redis(cluster.promoted())
            observer.wait_writes_after(time.monotonic(), 120)
        cluster.wait_healthy()
        verdict = observer.finish()
    assert {cluster.info(node.name, "server")["redis_version"][0] for node in cluster.lab.nodes} == {"8"}
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
