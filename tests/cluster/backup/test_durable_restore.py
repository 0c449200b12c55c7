# SPDX-License-Identifier: GPL-2.0-or-later
"""In the profile `durable`, a restore is complete only when the servers confirm writes again."""

import pytest

from cluster.helpers.backup_kit import CONF, LONG
from cluster.helpers.outages import NODES, grow_to, start_empty
from cluster.helpers.stored import back_up
from cluster.helpers.synchronous_kit import wait_counted

pytestmark = pytest.mark.profiles("durable")


def test_a_restore_waits_for_the_first_aof_of_the_replicas(cluster):
    """The replicas take eight seconds to write their keys."""
    cluster.discard_after_test()
    wait_counted(cluster)
    start_empty(cluster)
    grow_to(cluster, 200)
    backup = back_up(cluster)[-1]
    for name in NODES[1:]:
        cluster.node(name).run(f"echo 'rdb-key-save-delay 40000' >>{CONF}")

    output = cluster.node("n1").output(["redis-ha", "restore", backup, "--force"], input="restore\n", timeout=LONG)
    rewrites = [cluster.info(name, "persistence")["aof_rewrite_in_progress"] for name in NODES]
    assert rewrites == ["0"] * 3
    assert "Restore complete" in output and "accepts writes" not in output and "not confirmed" not in output
