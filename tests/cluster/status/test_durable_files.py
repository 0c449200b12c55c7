# SPDX-License-Identifier: GPL-2.0-or-later
"""The servers of a durable cluster agree with their files, and a restart does not end its durability."""

import pytest

from cluster.helpers.findings import finding_ids

DIFFERENCES = {"settings-not-saved", "files-differ", "edits-not-applied", "config-not-durable"}


@pytest.mark.profiles("durable")
def test_a_restart_does_not_apply_an_edit_that_ends_durability(cluster):
    primary = cluster.wait_healthy()
    cluster.kill_redis(primary)
    cluster.wait_promoted_elsewhere(primary)
    cluster.wait_healthy()
    assert not DIFFERENCES & set(finding_ids(cluster, "n1", "check"))

    node, before = cluster.node(primary), cluster.server_processes()
    node.run("redis-ha append-config 'appendonly no'")
    try:
        refusal = node.run("redis-ha restart", check=False, timeout=300)
    finally:
        node.run("sed -i '$d' /etc/redis/redis.conf")
    assert refusal.returncode == 1 and "[config-not-durable]" in refusal.stderr
    assert cluster.server_processes() == before
