# SPDX-License-Identifier: GPL-2.0-or-later
"""A rolling upgrade from Debian 12 (Pacemaker 2.1, Redis 7) to Debian 13 (Pacemaker 3.0, Redis 8).

Clients write throughout, and the primary is killed after each node. The upgraded nodes use the system image of
`tests/on-debian trixie`, which takes several minutes to create the first time.
"""

import subprocess
import time
from pathlib import Path

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN
from demo.play import deploy
from demo.screen import Screen
from documents import commands

TOP = Path(__file__).resolve().parents[3]
TRIXIE_DIR = TOP / "build/debian/trixie"


@pytest.fixture
def next_debian():
    """The directory trees of Debian 13 and of our build for it, topmost first."""
    subprocess.run(["tests/on-debian", "trixie", "./quickstart", "demo"], cwd=TOP, check=True, timeout=1800)
    return TRIXIE_DIR / "build/root", TRIXIE_DIR / "system"


@pytest.fixture
def old_cluster(pytestconfig):
    lab = new_lab(pytestconfig, "upgrade", token=TOKEN)
    try:
        yield deploy(Screen(), lab, "standard")
    finally:
        lab.down()


def upgrade(cluster, name, systems):
    """Upgrades one node as described in docs/runbooks/operations.md."""
    node = cluster.node(name)
    node.run("\n".join(commands("docs/runbooks/operations.md", "Upgrade from Debian 12 to 13")), timeout=240)
    node.power_off()
    node.upgrade(*systems)
    node.power_on()
    cluster.lab.wait_online()
    cluster.wait(lambda: name in cluster.roles(), 90, f"Redis runs on {name} again")


def wait_primary(cluster):
    """Returns the primary's node. After a crash, Pacemaker shows the former one until its next monitor."""
    return cluster.wait_promoted_elsewhere(None, 90)


def test_rolling_upgrade_from_debian_12_to_13(next_debian, old_cluster):
    cluster = old_cluster
    primary = cluster.wait_healthy()
    with cluster.observer() as observer:
        for name in [*cluster.replicas(), primary]:
            if name == wait_primary(cluster):
                cluster.wait_healthy()  # Every server can sync from this one, which has the old version.
                cluster.node(name).run(["redis-ha", "switchover"])
            upgrade(cluster, name, next_debian)
            cluster.kill_redis(wait_primary(cluster))
            observer.wait_writes_after(time.monotonic(), 120)
        cluster.wait_healthy()
        verdict = observer.finish()
    assert {cluster.info(node.name, "server")["redis_version"][0] for node in cluster.lab.nodes} == {"8"}
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
